//! The words with which a policy spreadsheet says whether a policy is current, and a list of events whether one takes place.
//!
//! A status can be a cell's text, such as "Repealed by Act 12", or a Yes or No under a header such as "Archived". A text that could
//! mean two things has no status, and its row is refused until the user chooses one.

use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::dates::Written;

/// The meaning of a value in a status column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Status {
    /// The policy's dates decide whether it is in force. An event is `confirmed`.
    #[serde(alias = "confirmed")]
    Current,
    /// It has not been adopted. An event is `tentative`.
    #[serde(alias = "tentative")]
    Draft,
    /// It was repealed, or has expired. An event is `canceled`.
    #[serde(alias = "canceled", alias = "cancelled")]
    Ended,
    /// The row is not imported.
    Skip,
}

/// The ways to write one status.
struct Wording {
    status: Status,
    /// Single words, separated by spaces.
    words: &'static str,
    /// The phrases that decide the status as the whole value, separated by `|`.
    phrases: &'static str,
}

const CURRENT: Wording = Wording {
    status: Status::Current,
    words: "active current effective adopted approved enacted passed valid final published issued signed operative amended revised \
            updated codified upcoming aktiv gültig vigente actif",
    phrases: "in force|in effect|live|new|ongoing|in kraft|en vigor|en vigueur",
};
const DRAFT: Wording = Wording {
    status: Status::Draft,
    words: "draft drafts proposed proposal introduced unapproved entwurf brouillon projet borrador",
    phrases: "pending|pending approval|awaiting approval|in development|under development|in progress|not adopted|not approved|tabled|\
              change pending|rejected proposal|revoked proposal|revoked with edits",
};
const ENDED: Wording = Wording {
    status: Status::Ended,
    words: "repealed rescinded revoked superseded superceded replaced expired retired withdrawn obsolete archive archived inactive ended \
            terminated canceled cancelled void lapsed discontinued deleted abolished vetoed rejected denied failed aufgehoben abgelaufen \
            abrogé abrogée expiré expirée derogado derogada",
    phrases: "not in force|not in effect|no longer in force|no longer in effect|no longer active|not active|außer kraft",
};
const WORDINGS: [Wording; 3] = [CURRENT, DRAFT, ENDED];

/// Those of the words for an end that say that the policy was never in force.
const NEVER_ADOPTED: &str = "vetoed rejected denied failed";

const CONFIRMED_EVENT: &str =
    "confirmed scheduled active held completed bestätigt confirmé confirmado";
const TENTATIVE_EVENT: &str = "tentative provisional vorläufig provisoire";
const CANCELED_EVENT: &str = "canceled cancelled abgesagt annulé annulée cancelado cancelada";

/// Words that only introduce a day or a version, as in "Adopted on 3 May 2026".
const CONNECTIVES: &str = "and as of on from since v version";
/// Words that can turn the others around, as in "repealed in part".
const QUALIFIERS: &str =
    "not no non part partly partial partially except pending be tbd nicht teilweise";
/// A longer value is prose.
const WHOLE_BYTES_MAX: usize = 80;

/// What a column asks if its name is itself a status.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Question {
    /// Such as Active.
    IsCurrent,
    /// Such as Approved.
    IsAdopted,
    /// Such as Draft.
    IsDraft,
    /// Such as Archived or Superseded Date.
    HasEnded,
    /// Such as Superseded By.
    EndedBy,
}

impl Question {
    /// `key` is a column's name in lowercase, without spaces and punctuation.
    pub(crate) fn of(key: &str) -> Option<Self> {
        const CURRENT_NAMES: &str =
            "active current enabled valid inforce ineffect inuse aktiv gültig actif vigente";
        const ENDED_NAMES: &str = "repealed rescinded revoked retired superseded superceded replaced withdrawn expired inactive archived \
                                   obsolete canceled cancelled terminated deleted discontinued abolished aufgehoben abrogé derogado";
        // "Is Active" and "Date Repealed" ask the same as "Active" and "Repealed".
        let stem = ["is", "date"].iter().find_map(|word| key.strip_prefix(word)).unwrap_or(key);
        let ends_with =
            |end: &str| stem.strip_suffix(end).is_some_and(|word| has(ENDED_NAMES, word));

        if has(CURRENT_NAMES, stem) {
            Some(Self::IsCurrent)
        } else if has("approved adopted enacted", stem) {
            Some(Self::IsAdopted)
        } else if stem == "draft" {
            Some(Self::IsDraft)
        } else if ends_with("by") {
            Some(Self::EndedBy)
        } else {
            ["", "on", "date"].into_iter().any(ends_with).then_some(Self::HasEnded)
        }
    }

    /// The status that Yes or No states.
    pub(crate) fn answer(self, is_yes: bool) -> Status {
        let (yes, no) = match self {
            Self::IsCurrent => (Status::Current, Status::Ended),
            Self::IsAdopted => (Status::Current, Status::Draft),
            Self::IsDraft => (Status::Draft, Status::Current),
            Self::HasEnded | Self::EndedBy => (Status::Ended, Status::Current),
        };
        if is_yes { yes } else { no }
    }
}

impl Status {
    /// A policy's status. `None` if the value is unknown, or could mean two things.
    pub(crate) fn of(value: &str) -> Option<Self> {
        let words = words(value);
        let phrase = words.join(" ");
        let is_whole = |wording: &&Wording| wording.phrases.split('|').any(|known| known == phrase);
        let has_any = |list: &str| words.iter().any(|word| has(list, word));
        if value.contains('?') {
            return None;
        }
        if let Some(wording) = WORDINGS.iter().find(is_whole) {
            return Some(wording.status);
        }
        if has_any(QUALIFIERS) {
            return None;
        }

        // The word must come first: "Sections 2 and 3 repealed" and "In force (replaced A-1)" end no policy.
        if has_any(ENDED.words) {
            return ENDED.rest_of(&phrase).map(|_| Self::Ended);
        }

        // "Revised draft" is a draft.
        let after_current = CURRENT.rest_of(&phrase);
        let (status, rest) = match DRAFT.rest_of(after_current.unwrap_or(&phrase)) {
            Some(rest) => (Self::Draft, rest),
            None => (Self::Current, after_current?),
        };

        // Anything else may change the meaning, as in "Active, on hold" and "Proposed repeal".
        let names_author = rest.starts_with("by ")
            && !value.contains([',', ';', '(', ':'])
            && !value.contains(" - ");
        (names_author || rest.split_whitespace().all(is_neutral)).then_some(status)
    }

    /// An event's status. A cancellation can have a reason, as in "Canceled - no quorum".
    pub(crate) fn of_event(value: &str) -> Option<Self> {
        let mut words = words(value);
        words.retain(|word| !has("meeting event", word));
        match &words[..] {
            _ if value.contains('?') => None,
            [word, ..] if has(CANCELED_EVENT, word) => Some(Self::Ended),
            [word] if has(TENTATIVE_EVENT, word) => Some(Self::Draft),
            [word] if has(CONFIRMED_EVENT, word) => Some(Self::Current),
            _ => None,
        }
    }

    /// Like [`Self::of`], but the value may say nothing else, except when or by what, as "Repealed by Act 12" does.
    pub(crate) fn of_whole(value: &str) -> Option<Self> {
        if value.len() > WHOLE_BYTES_MAX {
            return None;
        }
        let before_details =
            words(value).into_iter().take_while(|word| !has("by on as since", word));
        let phrase = Vec::from_iter(before_details).join(" ");

        let mut known = WORDINGS.into_iter().flat_map(Wording::terms);
        if known.any(|known| known == phrase) { Self::of(value) } else { None }
    }
}

impl Wording {
    /// Its words and phrases.
    fn terms(self) -> impl Iterator<Item = &'static str> {
        self.words.split(' ').chain(self.phrases.split('|'))
    }

    /// The rest of a phrase that starts with one of its terms.
    fn rest_of(self, phrase: &str) -> Option<&str> {
        let mut rests = self.terms().filter_map(|term| phrase.strip_prefix(term));
        rests.find(|rest| rest.is_empty() || rest.starts_with(' ')).map(str::trim_start)
    }
}

impl FromStr for Status {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::deserialize(serde::de::value::StrDeserializer::new(&text.to_lowercase()))
    }
}

/// Whether a value such as "Vetoed" says that its policy was never in force.
pub(crate) fn denies_adoption(value: &str) -> bool {
    words(value).first().is_some_and(|word| has(NEVER_ADOPTED, word))
}

/// In lowercase, without numbers and punctuation.
fn words(value: &str) -> Vec<String> {
    let words = value.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
    words.map(str::to_lowercase).collect()
}

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

/// Whether a word leaves the status before it as it is.
fn is_neutral(word: &str) -> bool {
    let is_month = || Written::parse(&format!("1 {word} 2000")).is_some();
    has(CONNECTIVES, word) || has(CURRENT.words, word) || is_month()
}
