//! Reads the values of one write from a document: those before it, those after it, and the others that its author had.
//!
//! A write comes from a *run*: consecutive changes of one client. The *terms* are a policy's editable fields. Among them
//! can be two *directives*, `fasti:from` and `fasti:review`, which say how to write the others. An edit with
//! `fasti:from` is *dated*: it amends the policy from that day.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use automerge::{Automerge, ChangeHash, ReadDoc as _};
use serde_json::{Map, Value};

use crate::json::{self, NotJson};
use crate::outcomes::Answer;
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

/// The fields whose last edit did not enter today's terms, because it was refused or dated. Each has that edit's value,
/// and the last one before such edits. It is not stored: after a restart, correcting such a value is a conflict.
#[derive(Clone, Default)]
pub(crate) struct Unwritten(BTreeMap<(String, String), Arc<[Value; 2]>>);

impl Unwritten {
    /// The value itself, or the last written one if this one was not written.
    pub(crate) fn written(&self, policy: &str, name: &str, value: Value) -> Value {
        match self.0.get(&(policy.to_owned(), name.to_owned())).map(|values| &**values) {
            Some([unwritten, written]) if *unwritten == value => written.clone(),
            _ => value,
        }
    }

    /// Remembers a field's edit if it was not written, and otherwise forgets the field.
    pub(crate) fn note(&mut self, edit: &Edit, name: &str, is_written: bool) {
        let base = edit.base.get(name).cloned().unwrap_or_default();
        let value = edit.terms.get(name).cloned().unwrap_or_default();
        let values = [value, self.written(&edit.policy, name, base)];
        let key = (edit.policy.clone(), name.to_owned());
        self.0.remove(&key);
        if !is_written && values.iter().all(|value| json::size(value) <= UNWRITTEN_BYTES_MAX) {
            if self.0.len() == UNWRITTEN_MAX {
                self.0.pop_first();
            }
            self.0.insert(key, Arc::new(values));
        }
    }
}

/// The heads of the versions that a run of changes involves.
pub(crate) struct Versions<'a> {
    pub(crate) document: &'a Automerge,
    pub(crate) before: &'a [ChangeHash],
    pub(crate) after: &'a [ChangeHash],
    /// The node's document, as far as the author had it.
    pub(crate) node: &'a [ChangeHash],
}

impl Versions<'_> {
    /// Reads the `touched` fields, or all if the run replaced the terms.
    pub(crate) fn edit<'n>(
        &self,
        id: &str,
        touched: impl Iterator<Item = &'n String>,
        is_replaced: bool,
    ) -> Edit {
        let Self { document, before, after, node } = *self;
        let terms = |heads| json::map_at(document, &[POLICIES, id, TERMS], Some(heads));
        let (old, new) = (terms(before), terms(after));
        let mut edit = Edit { policy: id.to_owned(), is_new: self.is_new(id), ..Edit::default() };
        let mut names = BTreeSet::from_iter(touched.cloned().chain(DIRECTIVES.map(String::from)));
        if edit.is_new || is_replaced {
            names.extend(old.iter().flat_map(|map| document.keys_at(map, before)));
            names.extend(new.iter().flat_map(|map| document.keys_at(map, after)));
        }
        for name in names {
            let read = |map: &Option<_>, heads| json::member(document, map.as_ref()?, &name, heads);
            if !DIRECTIVES.contains(&name.as_str()) {
                let base = read(&old, before).and_then(Result::ok);
                edit.base.extend(base.map(|value| (name.clone(), value)));
            }
            match read(&new, after) {
                Some(Ok(value)) => drop(edit.terms.insert(name, value)),
                Some(Err(NotJson)) => _ = edit.not_json.insert(name),
                None => {}
            }
        }
        let read = |path: &[&str]| {
            json::read(document, path, node).and_then(Result::ok).unwrap_or_default()
        };
        if edit.terms.keys().any(|name| name.starts_with("fasti:")) {
            edit.timeline = read(&[POLICIES, id, "timeline"]);
        }
        edit.today = read(&[TODAY]).as_str().map(String::from);
        edit
    }

    /// A text document also keeps a refused policy for a moment, with nothing but its terms.
    pub(crate) fn is_new(&self, id: &str) -> bool {
        json::read(self.document, &[POLICIES, id, STANDING], self.node).is_none()
    }

    pub(crate) fn pending_fields(&self, id: &str) -> Vec<Value> {
        let names = json::read(self.document, &[POLICIES, id, "pending"], self.node);
        if let Some(Ok(Value::Array(names))) = names { names } else { Vec::new() }
    }

    /// The values that the author saw reported as pending, and the size of all answers.
    pub(crate) fn pending_values(&self) -> (PendingValues, usize) {
        let all = json::read(self.document, &[EDITS], self.before)
            .and_then(Result::ok)
            .unwrap_or_default();
        let entries = all.as_object().into_iter().flat_map(Map::values);
        let mut answers =
            Vec::from_iter(entries.filter_map(|entry| serde::Deserialize::deserialize(entry).ok()));
        answers.sort_by_key(|answer: &Answer| std::cmp::Reverse(answer.number));
        let mut values = PendingValues::new();
        for outcome in
            answers.into_iter().flat_map(|answer| answer.outcomes).filter(|outcome| outcome.pending)
        {
            let known = values.entry(outcome.policy.unwrap_or_default()).or_default();
            if known.len() < PENDING_VALUES_MAX
                && let Some(value) = outcome.value
            {
                known.push((outcome.field, value));
            }
        }
        (values, json::size(&all))
    }
}
