//! Reads the values of one write from a document: those before it, those after it, and the others that its author had.
//!
//! A write comes from consecutive changes of one client, a `ChangeGroup`. The terms can include two directives,
//! `fasti:from` and `fasti:review`. An edit with `fasti:from` amends the policy from that day.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use automerge::{Automerge, ChangeHash, ReadDoc as _};
use serde::Deserialize as _;
use serde_json::{Map, Value};

use super::outcomes::Answer;
use crate::json::{self, NotJson};
use crate::paths::{DIRECTIVES, EDITS, FROM, POLICIES, STANDING, TERMS, TODAY};
use crate::unfinished;

/// The limit on the latest pending values that count as seen in one policy.
const PENDING_VALUES_MAX: usize = 256;

/// The limit on the parts of a refused write. Each has a copy of the timeline.
const PARTS_MAX: usize = 64;

/// The limits on the fields in [`Unwritten`], and on their values. No policy can have a larger one.
const UNWRITTEN_MAX: usize = 16;
const UNWRITTEN_BYTES_MAX: usize = 256 << 10;

/// The paths and values that answers have reported as pending, by policy.
pub(crate) type PendingValues = BTreeMap<String, Vec<(String, Value)>>;

/// One write to one policy.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Edit {
    /// Identifies the write across restarts.
    pub key: String,
    /// The policy ID.
    pub policy: String,
    /// The touched fields as their author saw them, or all fields of a new policy.
    pub base: Map<String, Value>,
    /// The same fields afterward, and the directives in the terms.
    pub terms: Map<String, Value>,
    /// Other values that the author had, by path: the node's, and the author's own pending or unanswered ones.
    pub seen: Vec<(String, Value)>,
    /// The timeline that the author had, if the edit has a field of Fasti's.
    pub timeline: Value,
    /// The day of the author's copy.
    pub today: Option<String>,
    /// Whether the node's document lacked the policy, as far as the author had it.
    pub is_new: bool,
    /// The author's time, as Unix time in seconds.
    pub time: Option<i64>,
    /// The message of its changes, or an empty string.
    pub message: Arc<str>,
    /// The fields that separate changes touched.
    pub(crate) groups: Vec<BTreeSet<String>>,
    /// The fields whose new values are not JSON. `terms` lacks them.
    pub(crate) not_json: BTreeSet<String>,
}

impl Edit {
    /// Why it must be refused without an attempt to write it.
    pub fn problem(&self) -> Option<String> {
        if let Some(name) = self.not_json.first() {
            return Some(format!(
                "{name}: expected a JSON value, and not a date, counter, byte array or infinite number"
            ));
        }
        let name = unfinished::field(&self.base, &self.terms)?;
        Some(format!("{name}: the day is unfinished, because its year is below 1000"))
    }

    /// The writes to try if it is refused, so that one change's mistake does not refuse the changes that were folded with
    /// it. Empty if it cannot be divided.
    pub fn parts(&self) -> Vec<Self> {
        if !(2..=PARTS_MAX).contains(&self.groups.len()) {
            return Vec::new();
        }
        self.groups.iter().enumerate().map(|(index, group)| self.part(index, group)).collect()
    }

    /// The same write with only one group of fields, and the directives.
    fn part(&self, index: usize, group: &BTreeSet<String>) -> Self {
        let names = || group.iter().map(String::as_str).chain(DIRECTIVES);
        let select = |values: &Map<_, _>| {
            names().filter_map(|name| Some((name.to_owned(), values.get(name).cloned()?))).collect()
        };
        let seen = self.seen.iter().filter(|(path, _)| group.contains(&json::first_key(path)));
        let not_json = names().filter(|name| self.not_json.contains(*name));
        Self {
            key: format!("{} {index}", self.key),
            policy: self.policy.clone(),
            base: select(&self.base),
            terms: select(&self.terms),
            seen: seen.cloned().collect(),
            timeline: self.timeline.clone(),
            today: self.today.clone(),
            message: Arc::clone(&self.message),
            groups: Vec::new(),
            not_json: not_json.map(String::from).collect(),
            ..*self
        }
    }

    pub(crate) fn is_dated(&self) -> bool {
        self.terms.get(FROM).is_some_and(|day| !day.is_null())
    }

    /// The names of the fields whose values differ, without the directives unless nothing else differs.
    pub(crate) fn changed_fields(&self) -> impl Iterator<Item = &str> {
        let names =
            BTreeSet::from_iter(self.base.keys().chain(self.terms.keys()).map(String::as_str));
        let changed = names.into_iter().filter(|name| {
            self.base.get(*name) != self.terms.get(*name) && !self.not_json.contains(*name)
        });

        let (directives, fields): (Vec<_>, Vec<_>) =
            changed.partition(|name| DIRECTIVES.contains(name));
        let names = if fields.is_empty() && self.not_json.is_empty() { directives } else { fields };
        self.not_json.iter().map(String::as_str).chain(names)
    }

    /// The user's value at a path, or null for a removal. `None` if it is not JSON.
    pub(crate) fn value(&self, path: &str) -> Option<Value> {
        let name = json::first_key(path);
        if self.not_json.contains(&name) {
            return None;
        }
        let rest = path.find('/').map_or("", |at| &path[at..]);
        let value = self.terms.get(&name).and_then(|value| value.pointer(rest));
        Some(value.cloned().unwrap_or_default())
    }

    /// The approximate memory for its values.
    pub(crate) fn size(&self) -> usize {
        let seen = self.seen.iter().map(|(_, value)| value);
        self.base
            .values()
            .chain(self.terms.values())
            .chain(seen)
            .chain([&self.timeline])
            .map(json::size)
            .sum()
    }
}

/// The fields whose last edit did not enter today's terms, because it was refused or dated. The key is the policy ID and the
/// field's name.
///
/// A user changes a day from `2027-03-01` to the invalid `2027-03-`, and then to `2027-03-15`. The policy never had the second
/// value, so the last edit replaces the first. This is not stored: after a restart, that edit would be a conflict.
#[derive(Clone, Default)]
pub(crate) struct Unwritten(BTreeMap<(String, String), Arc<UnwrittenField>>);

struct UnwrittenField {
    /// The value of the field's last edit.
    unwritten: Value,
    /// The field's value before the first of its unwritten edits.
    written: Value,
}

impl Unwritten {
    /// The value itself, or the last written one if this one was not written.
    pub(crate) fn written(&self, policy: &str, name: &str, value: Value) -> Value {
        match self.0.get(&(policy.to_owned(), name.to_owned())) {
            Some(field) if field.unwritten == value => field.written.clone(),
            _ => value,
        }
    }

    /// Remembers a field's edit if it was not written, and otherwise forgets the field.
    pub(crate) fn note(&mut self, edit: &Edit, name: &str, is_written: bool) {
        let base = edit.base.get(name).cloned().unwrap_or_default();
        let written = self.written(&edit.policy, name, base);
        let unwritten = edit.terms.get(name).cloned().unwrap_or_default();

        let key = (edit.policy.clone(), name.to_owned());
        self.0.remove(&key);

        let fits = |value: &Value| json::size(value) <= UNWRITTEN_BYTES_MAX;
        if !is_written && fits(&unwritten) && fits(&written) {
            if self.0.len() == UNWRITTEN_MAX {
                self.0.pop_first();
            }
            self.0.insert(key, Arc::new(UnwrittenField { unwritten, written }));
        }
    }
}

/// The heads of the versions that a group of changes involves.
pub(crate) struct Versions<'a> {
    pub(crate) document: &'a Automerge,
    pub(crate) before: &'a [ChangeHash],
    pub(crate) after: &'a [ChangeHash],
    /// The node's document, as far as the author had it.
    pub(crate) node: &'a [ChangeHash],
}

impl Versions<'_> {
    /// Reads the `touched` fields, or all if the group replaced the terms.
    pub(crate) fn edit<'n>(
        &self,
        id: &str,
        touched: impl Iterator<Item = &'n String>,
        is_replaced: bool,
    ) -> Edit {
        let Self { document, before, after, .. } = *self;
        let old_terms = json::map_at(document, &[POLICIES, id, TERMS], Some(before));
        let new_terms = json::map_at(document, &[POLICIES, id, TERMS], Some(after));
        let mut edit = Edit { policy: id.to_owned(), is_new: self.is_new(id), ..Edit::default() };

        let mut names = BTreeSet::from_iter(touched.cloned().chain(DIRECTIVES.map(String::from)));
        if edit.is_new || is_replaced {
            names.extend(old_terms.iter().flat_map(|terms| document.keys_at(terms, before)));
            names.extend(new_terms.iter().flat_map(|terms| document.keys_at(terms, after)));
        }

        for name in names {
            // A directive has no base, because it applies whether or not this group has set it.
            if !DIRECTIVES.contains(&name.as_str())
                && let Some(terms) = &old_terms
                && let Some(Ok(base)) = json::member(document, terms, &name, before)
            {
                edit.base.insert(name.clone(), base);
            }

            let Some(terms) = &new_terms else { continue };
            match json::member(document, terms, &name, after) {
                Some(Ok(value)) => {
                    edit.terms.insert(name, value);
                }
                Some(Err(NotJson)) => {
                    edit.not_json.insert(name);
                }
                None => {}
            }
        }

        if edit.terms.keys().any(|name| name.starts_with("fasti:")) {
            edit.timeline = self.value_at(&[POLICIES, id, "timeline"], self.node);
        }
        edit.today = self.value_at(&[TODAY], self.node).as_str().map(String::from);
        edit
    }

    /// Whether the node's document lacked a policy. The test is its `standing`, which only the node writes, because a text
    /// document also keeps a refused policy for a while, with nothing but its terms.
    pub(crate) fn is_new(&self, id: &str) -> bool {
        json::read(self.document, &[POLICIES, id, STANDING], self.node).is_none()
    }

    /// The names of the fields that the author's document listed as awaiting approval.
    pub(crate) fn pending_fields(&self, id: &str) -> Vec<Value> {
        match self.value_at(&[POLICIES, id, "pending"], self.node) {
            Value::Array(names) => names,
            _ => Vec::new(),
        }
    }

    /// The values that the author saw reported as pending, the latest first, and the size of all answers that this has read.
    pub(crate) fn pending_values(&self) -> (PendingValues, usize) {
        let all = self.value_at(&[EDITS], self.before);
        let entries = all.as_object().into_iter().flat_map(Map::values);
        let mut answers =
            Vec::from_iter(entries.filter_map(|entry| Answer::deserialize(entry).ok()));
        answers.sort_by_key(|answer| Reverse(answer.number));

        let mut values = PendingValues::new();
        for outcome in answers.into_iter().flat_map(|answer| answer.outcomes) {
            if !outcome.pending {
                continue;
            }
            let of_policy = values.entry(outcome.policy.unwrap_or_default()).or_default();
            if of_policy.len() < PENDING_VALUES_MAX
                && let Some(value) = outcome.value
            {
                of_policy.push((outcome.field, value));
            }
        }
        (values, json::size(&all))
    }

    /// Null if the value is absent or not JSON.
    fn value_at(&self, path: &[&str], heads: &[ChangeHash]) -> Value {
        json::read(self.document, path, heads).and_then(Result::ok).unwrap_or_default()
    }
}
