//! The hashes of an event's parts at its last import.
//!
//! Each part, such as the title or one override, merges independently. Its hash lets the next import tell which side
//! changed it. An override that a scheduling message wrote has a second entry, with that message's sequence.
//!
//! The hashes are stored as one text of `name=value` pairs among the preserved lines, where they are neither exported
//! nor shown as conflicts.

use std::collections::BTreeMap;

use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::parts::{SCHEDULE, set_entry};
use crate::ical::KEPT;
use crate::object::Object;

const KEY: &str = "imported";

/// Value hashes by name hash.
#[derive(Default)]
pub(super) struct Baseline(BTreeMap<String, String>);

/// The last message that changed an occurrence.
pub(super) struct Message {
    pub(super) sequence: u64,
    hash: String,
}

impl Message {
    /// Whether the override still is as the message left it.
    pub(super) fn wrote(&self, patch: Option<&Value>) -> bool {
        patch.is_some_and(|patch| hash(patch) == self.hash)
    }
}

impl Baseline {
    pub(super) fn of(event: &Object) -> Self {
        let text = event.get(KEPT).and_then(|kept| kept.get(KEY)?.as_str()).unwrap_or_default();
        let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
        Self(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    /// Whether the event as a whole was ever imported.
    pub(super) fn is_known(&self) -> bool {
        self.0.contains_key(&key(SCHEDULE))
    }

    /// Whether the last import had this value, or lacked the part too.
    pub(super) fn has(&self, name: &str, value: Option<&Value>) -> bool {
        self.0.get(&key(name)) == value.map(hash).as_ref()
    }

    pub(super) fn record(&mut self, name: &str, value: Option<&Value>) {
        match value {
            Some(value) => self.0.insert(key(name), hash(value)),
            None => self.0.remove(&key(name)),
        };
    }

    pub(super) fn message(&self, name: &str) -> Option<Message> {
        let (sequence, hash) = self.0.get(&key(&format!("message {name}")))?.split_once('-')?;
        Some(Message { sequence: sequence.parse().ok()?, hash: hash.to_owned() })
    }

    pub(super) fn record_message(&mut self, name: &str, sequence: u64, patch: &Value) {
        self.0.insert(key(&format!("message {name}")), format!("{sequence}-{}", hash(patch)));
    }

    /// Policies get none, because their own versions decide what changes.
    pub(super) fn store(&self, event: &mut Object) {
        if !event.contains_key("fasti:policy") {
            let pairs: Vec<String> = self
                .0
                .iter()
                .map(|(name, value)| [name.as_str(), "=", value.as_str()].concat())
                .collect();
            set_entry(event, KEPT, KEY, Some(pairs.join(" ").into()));
        }
    }
}

fn key(name: &str) -> String {
    digest(name.as_bytes())
}

fn hash(value: &Value) -> String {
    let mut sorted = value.clone();
    sorted.sort_all_objects();
    digest(&serde_json::to_vec(&sorted).unwrap_or_default())
}

fn digest(bytes: &[u8]) -> String {
    hex::encode(&Sha256::digest(bytes)[..4])
}
