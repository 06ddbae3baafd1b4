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

/// For each status: the words that decide it anywhere in a value, and the phrases that decide it as the whole value.
const WORDS: [(Status, &str, &str); 3] = [
    (
        Status::Current,
        "active current effective adopted approved enacted passed valid final published issued signed operative amended revised \
         updated codified upcoming aktiv gültig vigente vigueur actif",
        "in force|in effect|live|new|ongoing|in kraft|en vigor",
    ),
    (
        Status::Draft,
        "draft proposed proposal introduced unapproved entwurf brouillon projet borrador",
        "pending|pending approval|awaiting approval|in development|under development|in progress|not adopted|not approved|tabled",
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
    "not no non part partly partial partially except pending be nicht teilweise";

impl Status {
    /// `None` if the value is unknown, or could mean two things.
    pub(crate) fn of(value: &str) -> Option<Self> {
        let value = value.to_lowercase();
        let words = Vec::from_iter(
            value.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()),
        );
        let (phrase, has) =
            (words.join(" "), |list: &str| list.split(' ').any(|word| words.contains(&word)));
        let whole =
            WORDS.iter().find(|(.., phrases)| phrases.split('|').any(|known| known == phrase));
        let mut found = WORDS.iter().rev().filter(|(_, list, _)| has(list));
        // In "Repealed effective May 1" and "Revised draft", the word that keeps the row out of force decides.
        let decided = found
            .next()
            .filter(|_| !(has(QUALIFIERS) || has("active current") && found.next().is_some()));
        whole.or(decided).map(|(status, ..)| *status)
    }
}

impl FromStr for Status {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::deserialize(serde::de::value::StrDeserializer::new(&text.to_lowercase()))
    }
}
