//! The words with which registers say whether a policy is current.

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

/// For each status: its words, and the phrases that decide it as the whole value. A current value starts with one of these.
const WORDS: [(Status, &str, &str); 3] = [
    (
        Status::Current,
        "active current effective adopted approved enacted passed valid final published issued signed operative amended revised \
         updated codified upcoming aktiv gültig vigente actif",
        "in force|in effect|live|new|ongoing|in kraft|en vigor|en vigueur",
    ),
    (
        Status::Draft,
        "draft proposed proposal introduced unapproved entwurf brouillon projet borrador",
        "pending|pending approval|awaiting approval|in development|under development|in progress|not adopted|not approved|tabled|\
         change pending|rejected proposal|revoked proposal|revoked with edits",
    ),
    (
        Status::Ended,
        "repealed rescinded revoked superseded superceded replaced expired retired withdrawn obsolete archived inactive ended \
         terminated canceled cancelled void lapsed discontinued deleted abolished vetoed rejected failed aufgehoben abgelaufen \
         abrogé abrogée expiré expirée derogado derogada",
        "not in force|not in effect|no longer in force|no longer in effect|no longer active|not active|außer kraft",
    ),
];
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
        const CURRENT: &str =
            "active current enabled valid inforce ineffect inuse aktiv gültig actif vigente";
        const ENDED: &str = "repealed rescinded revoked retired superseded superceded replaced withdrawn expired inactive archived \
                             obsolete aufgehoben abrogé derogado";
        let has = |words: &str, word: &str| words.split(' ').any(|known| known == word);
        let stem = ["is", "date"].iter().find_map(|word| key.strip_prefix(word)).unwrap_or(key);
        let ends_with = |end: &str| stem.strip_suffix(end).is_some_and(|word| has(ENDED, word));

        if has(CURRENT, stem) {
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
        let whole =
            WORDS.iter().find(|(.., phrases)| phrases.split('|').any(|known| known == phrase));
        if let Some((status, ..)) = whole {
            return Some(*status);
        }

        let has = |list: &str| list.split(' ').any(|word| words.contains(&word));
        if has(QUALIFIERS) {
            return None;
        }

        let [(_, current, current_phrases), (_, draft, _), (_, ended, _)] = WORDS;
        let mut starts = current.split(' ').chain(current_phrases.split('|'));
        let is_current = starts.any(|start| format!("{phrase} ").starts_with(&format!("{start} ")));
        match (is_current, has(ended)) {
            // "In force (replaced A-1)" and "Adopted, since replaced" have the same form.
            (true, true) => None,
            (false, true) => Some(Self::Ended),
            (_, false) if has(draft) => Some(Self::Draft),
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

        let mut known =
            WORDS.iter().flat_map(|(_, words, phrases)| words.split(' ').chain(phrases.split('|')));
        if known.any(|known| known == phrase) { Self::of(value) } else { None }
    }
}

impl FromStr for Status {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::deserialize(serde::de::value::StrDeserializer::new(&text.to_lowercase()))
    }
}
