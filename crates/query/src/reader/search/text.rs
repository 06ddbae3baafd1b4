//! The parts of an event that a search looks at.

use std::collections::BTreeMap;

use fasti_base::names::compose;
use fasti_events::people::identifiers;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use unicode_normalization::UnicodeNormalization as _;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Searchable {
    pub(super) title: String,
    pub(super) start: String,
    description: String,
    locations: BTreeMap<String, Named>,
    participants: Value,
    #[serde(rename = "fasti:policy")]
    policy: Named,
    #[serde(rename = "recurrenceRules")]
    rules: Vec<IgnoredAny>,
    #[serde(rename = "recurrenceOverrides")]
    overrides: Option<BTreeMap<String, Value>>,
    /// The booked rooms that calendars show as its location. The stored event lacks them.
    #[serde(skip)]
    pub(super) rooms: Option<String>,
}

/// A location, which has a `name`, or a policy's terms, which have an `id` and a `payload`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Named {
    name: String,
    id: String,
    payload: Value,
}

/// Where an event has all words of a search.
pub(super) enum Match {
    InTitle,
    /// At least one word is only in another text.
    Elsewhere,
}

impl Searchable {
    pub(super) fn parse(json: &str) -> Self {
        serde_json::from_str(json).unwrap_or_default()
    }

    pub(super) fn is_recurring(&self) -> bool {
        !self.rules.is_empty()
    }

    /// The texts other than the title.
    pub(super) fn details(&self) -> impl Iterator<Item = &str> {
        let places = self.locations.values().map(|place| &*place.name);
        let places = places.chain(self.rooms.as_deref());
        let people = members(&self.participants).flat_map(identifiers);
        let overrides = self.overrides.iter().flat_map(BTreeMap::values);
        let overridden = overrides.flat_map(|patch| [&patch["title"], &patch["description"]]);

        // The payload's copy of the description can be outdated.
        let payload = self.policy.payload.as_object().into_iter().flatten();
        let payload =
            payload.filter(|(name, _)| *name != "description" || self.description.is_empty());

        let values = payload.map(|(_, value)| value).chain(overridden);
        let fixed = [&*self.policy.id, &self.description];
        fixed.into_iter().chain(places).chain(people).chain(values.filter_map(Value::as_str))
    }

    /// `None` if the event lacks one of the words.
    pub(super) fn find(&self, words: &[String]) -> Option<Match> {
        let title = plain(&self.title);
        let mut missing: Vec<&String> =
            words.iter().filter(|word| !title.contains(*word)).collect();
        if missing.is_empty() {
            return Some(Match::InTitle);
        }

        for text in self.details().map(plain) {
            missing.retain(|word| !text.contains(*word));
        }
        missing.is_empty().then_some(Match::Elsewhere)
    }
}

/// The form in which searches compare text: without case, punctuation and Latin accents.
///
/// "standup" finds "Stand-up", and "cafe" finds "Café". The web UI's `matches.ts` has the same rule.
pub fn plain(text: &str) -> String {
    let is_kept = |letter: &char| letter.is_alphanumeric() || letter.is_whitespace();
    let mut plain = String::with_capacity(text.len());
    for letter in compose(text).chars() {
        // Unicode's case mapping takes several times as long, and most letters are ASCII.
        if !letter.is_ascii() {
            plain.extend(letter.to_lowercase().filter(is_kept).map(fold));
        } else if is_kept(&letter) {
            plain.push(letter.to_ascii_lowercase());
        }
    }
    plain
}

/// A lowercase letter without its Latin accents. In other scripts, a mark makes another letter: "が" is not "か".
fn fold(letter: char) -> char {
    if letter.is_ascii() {
        return letter;
    }
    match std::iter::once(letter).nfd().next().unwrap_or(letter) {
        base @ 'a'..='z' => base,
        // Unicode does not decompose these.
        'đ' => 'd',
        'ħ' => 'h',
        'ı' => 'i',
        'ł' => 'l',
        'ø' => 'o',
        // Both are the lowercase of "Σ".
        'ς' => 'σ',
        _ => letter,
    }
}

fn members(object: &Value) -> impl Iterator<Item = &Value> {
    object.as_object().into_iter().flat_map(serde_json::Map::values)
}
