//! Avoids searching and showing the same amendment many times.
//!
//! Each proposal and decision has a copy of the whole policy in its entry, with all amendments so far. The number of copies
//! therefore grows with the square of the number of amendments. A search reads each distinct amendment once, and a page of
//! records shows it once.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher as _};

use fasti_base::error::Object;
use fasti_base::names::Names;
use fasti_events::people::{Search, participants};
use fasti_events::policy_terms::Policy;
use fasti_policy::fields::AMENDMENTS;
use serde_json::Value;

/// The amendments that earlier records have quoted, as hashes of the event's UID, the amendment's day and its terms.
#[derive(Default)]
pub(super) struct Quoted(BTreeSet<u64>);

impl Quoted {
    /// Removes the amendments that were quoted earlier from a record, and lists their days under `repeated_amendments`.
    pub(super) fn omit_repeats(&mut self, record: &mut Value) {
        let event = hash(&record["event"]);
        let mut repeated = Vec::new();
        let Some(amendments) = amendments(record) else { return };
        amendments.retain(|day, terms| {
            let is_new = self.0.insert(hash(&(event, day, &*terms)));
            if !is_new {
                repeated.push(day.clone());
            }
            is_new
        });
        if !repeated.is_empty() {
            record["repeated_amendments"] = repeated.into();
        }
    }
}

/// Decides whether records mention a person, and remembers the result for each amendment.
pub(super) struct Mentions<'a> {
    person: &'a Names,
    /// Whether an amendment mentions the person, by the hash of the record's participants and the amendment's terms.
    known: BTreeMap<u64, bool>,
}

impl<'a> Mentions<'a> {
    pub(super) fn new(person: &'a Names) -> Self {
        Self { person, known: BTreeMap::new() }
    }

    /// Whether a record mentions the person. The amendments are taken out to search them separately, and then put back, so the
    /// record ends up unchanged.
    pub(super) fn is_in(&mut self, record: &mut Value) -> bool {
        // The participants decide which names in a text are the person's.
        let context = hash(&participants(record));
        let search = Search::new(self.person, record);
        let quoted = amendments(record).map(std::mem::take).unwrap_or_default();
        let in_amendment = |terms: &Value| {
            *self.known.entry(hash(&(context, terms))).or_insert_with(|| search.mentions(terms))
        };
        let is_found = search.mentions(record) || quoted.values().any(in_amendment);
        if let Some(amendments) = amendments(record) {
            *amendments = quoted;
        }
        is_found
    }
}

/// The amendments that a record quotes, by day. `None` unless it is a proposal, an approval or a rejection that has any.
fn amendments(record: &mut Value) -> Option<&mut Object> {
    let is_quote = |key: &str| ["proposed", "approved", "rejected"].contains(&key);
    let (_, content) = record.as_object_mut()?.iter_mut().find(|(key, _)| is_quote(key))?;
    content.get_mut(Policy::FIELD)?.get_mut(AMENDMENTS.member)?.as_object_mut()
}

fn hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
