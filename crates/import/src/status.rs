//! The words with which a policy spreadsheet says whether a policy is current.
//!
//! A status can be a cell's text, such as "Repealed by Act 12", or a Yes or No under a header such as "Archived". A text that could
//! mean two things has no status, and the import warns the user about it.

use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The meaning of a value in a policy's status column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Status {
    /// The policy's dates decide whether it is in force.
    Current,
    /// It has not been adopted.
    Draft,
    /// It was repealed, or has expired.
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
    words: "draft proposed proposal introduced unapproved entwurf brouillon projet borrador",
    phrases: "pending|pending approval|awaiting approval|in development|under development|in progress|not adopted|not approved|tabled|\
              change pending|rejected proposal|revoked proposal|revoked with edits",
};
const ENDED: Wording = Wording {
    status: Status::Ended,
    words: "repealed rescinded revoked superseded superceded replaced expired retired withdrawn obsolete archived inactive ended \
            terminated canceled cancelled void lapsed discontinued deleted abolished vetoed rejected failed aufgehoben abgelaufen \
            abrogé abrogée expiré expirée derogado derogada",
    phrases: "not in force|not in effect|no longer in force|no longer in effect|no longer active|not active|außer kraft",
};
const WORDINGS: [Wording; 3] = [CURRENT, DRAFT, ENDED];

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
                                   obsolete aufgehoben abrogé derogado";
        let has = |words: &str, word: &str| words.split(' ').any(|known| known == word);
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
    /// `None` if the value is unknown, or could mean two things.
    pub(crate) fn of(value: &str) -> Option<Self> {
        let value = value.to_lowercase();
        let words = Vec::from_iter(
            value.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()),
        );
        let phrase = words.join(" ");
        let is_whole = |wording: &&Wording| wording.phrases.split('|').any(|known| known == phrase);
        if let Some(wording) = WORDINGS.iter().find(is_whole) {
            return Some(wording.status);
        }

        let has = |list: &str| list.split(' ').any(|word| words.contains(&word));
        if has(QUALIFIERS) {
            return None;
        }

        // A value is current only if it starts with such a word. The other statuses' words count anywhere.
        let mut starts = CURRENT.terms();
        let is_current = starts.any(|start| format!("{phrase} ").starts_with(&format!("{start} ")));
        match (is_current, has(ENDED.words)) {
            // "In force (replaced A-1)" and "Adopted, since replaced" have the same form.
            (true, true) => None,
            (false, true) => Some(Self::Ended),
            (_, false) if has(DRAFT.words) => Some(Self::Draft),
            (true, false) => Some(Self::Current),
            (false, false) => None,
        }
    }

    /// Like [`Self::of`], but the value may say nothing else, except when or by what, as "Repealed by Act 12" does.
    pub(crate) fn of_whole(value: &str) -> Option<Self> {
        if value.len() > WHOLE_BYTES_MAX {
            return None;
        }
        let lowercase = value.to_lowercase();
        let words = lowercase.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
        let before_details = words.take_while(|word| !["by", "on", "as", "since"].contains(word));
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
}

impl FromStr for Status {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::deserialize(serde::de::value::StrDeserializer::new(&text.to_lowercase()))
    }
}
