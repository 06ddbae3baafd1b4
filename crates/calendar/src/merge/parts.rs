//! Divides an event into the parts that an import merges independently.
//!
//! A part is usually one member, such as `title`. The members of the schedule form one part, and each override,
//! participant and group of preserved lines is a part of its own, such as `participants/anna`.
//!
//! Each group of preserved lines in [`KEPT`] is `[original iCalendar lines, lines that Fasti generates]`.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::ical::{KEPT, occurrence_of_lines};
use crate::object::{ADDED, Object, without};

/// The part that holds [`SCHEDULE_MEMBERS`], which depend on each other.
pub(super) const SCHEDULE: &str = "schedule";
pub(super) const OVERRIDES: &str = "recurrenceOverrides";

const SCHEDULE_MEMBERS: [&str; 8] = [
    "start",
    "due",
    "duration",
    "timeZone",
    "showWithoutTime",
    "recurrenceId",
    "recurrenceRules",
    "excludedRecurrenceRules",
];
/// Members in which each entry is a part, named `member/key`.
const MAPS: [&str; 3] = [OVERRIDES, "participants", KEPT];
const IGNORED: [&str; 4] = ["uid", "created", "updated", "fasti:invite"];
/// Preserved lines that describe the export, not the event.
const VOLATILE_LINES: [&str; 4] = ["#DTSTAMP", "#LAST-MODIFIED", "#CREATED", "#UID"];

/// An event's parts by name.
pub(super) struct Parts<'a>(BTreeMap<Cow<'a, str>, Cow<'a, Value>>);

impl<'a> Parts<'a> {
    pub(super) fn of(event: &'a Object) -> Self {
        let mut parts = BTreeMap::new();
        let schedule = json!(SCHEDULE_MEMBERS.map(|name| event.get(name)));
        parts.insert(Cow::Borrowed(SCHEDULE), Cow::Owned(schedule));
        for (name, value) in event {
            match (name.as_str(), value) {
                (name, _) if IGNORED.contains(&name) || SCHEDULE_MEMBERS.contains(&name) => {}
                (super::PRIVACY, Value::Null) => {}
                (name, Value::Object(entries)) if MAPS.contains(&name) => {
                    let entries = entries
                        .iter()
                        .filter(|(key, lines)| name != KEPT || is_content(key, lines));
                    for (key, value) in entries {
                        parts.insert(Cow::Owned([name, "/", key].concat()), without_mark(value));
                    }
                }
                _ => drop(parts.insert(Cow::Borrowed(name.as_str()), Cow::Borrowed(value))),
            }
        }
        Self(parts)
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(|name| &**name)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.0.iter().map(|(name, value)| (&**name, &**value))
    }

    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        self.0.get(name).map(Cow::as_ref)
    }

    /// Whether a part is one of Fasti's extension members.
    pub(super) fn is_own(name: &str) -> bool {
        name.starts_with("fasti:") && !name.starts_with(KEPT)
    }

    /// The recurrence ID, if the part is an override.
    pub(super) fn occurrence(name: &str) -> Option<&str> {
        name.strip_prefix(OVERRIDES)?.strip_prefix('/')
    }

    /// A part's name in messages.
    pub(super) fn label(name: &str) -> String {
        match Self::occurrence(name) {
            Some(id) => format!("occurrence {id}"),
            None => entry(name).map_or(name, |(member, _)| member).to_owned(),
        }
    }
}

/// A value without the [`ADDED`] mark, which Fasti puts on overrides and a file may lack.
pub(super) fn comparable(value: &Value) -> Value {
    without_mark(value).into_owned()
}

fn without_mark(value: &Value) -> Cow<'_, Value> {
    match value {
        Value::Object(patch) if patch.contains_key(ADDED) => {
            Cow::Owned(Value::Object(without(patch, &[ADDED])))
        }
        _ => Cow::Borrowed(value),
    }
}

/// Makes one part of `to` equal to that of `from`.
pub(super) fn copy(name: &str, from: &Object, to: &mut Object) {
    if name == SCHEDULE {
        SCHEDULE_MEMBERS.iter().for_each(|name| set(to, name, from.get(*name).cloned()));
    } else if let Some((member, key)) = entry(name) {
        set_entry(to, member, key, from.get(member).and_then(|entries| entries.get(key)).cloned());
    } else {
        set(to, name, from.get(name).cloned());
    }
}

/// Sets or removes an entry of a map, and removes the map once it is empty.
pub(super) fn set_entry(event: &mut Object, member: &str, key: &str, value: Option<Value>) {
    let Value::Object(entries) = event.entry(member).or_insert_with(|| json!({})) else { return };
    set(entries, key, value);
    if entries.is_empty() {
        event.shift_remove(member);
    }
}

/// Takes the file's spelling of its lines, except for the overrides among the `kept` parts.
pub(super) fn adopt_lines(file: &Object, kept: &[&str], event: &mut Object) {
    let Some(Value::Object(lines)) = file.get(KEPT) else { return };
    let Value::Object(stored) = event.entry(KEPT).or_insert_with(|| json!({})) else { return };
    let ids: BTreeSet<&str> = kept.iter().filter_map(|name| Parts::occurrence(name)).collect();
    let stays = |key: &str, lines: &Value| {
        is_content(key, lines) || occurrence_of_lines(key).is_some_and(|id| ids.contains(id))
    };
    stored.retain(|key, lines| stays(key, lines));
    for (key, lines) in lines.iter().filter(|(key, lines)| !stays(key, lines)) {
        stored.entry(key).or_insert_with(|| lines.clone());
    }
}

/// Splits a part such as `participants/anna` into its member and key.
fn entry(name: &str) -> Option<(&str, &str)> {
    name.split_once('/').filter(|(member, _)| MAPS.contains(member))
}

fn set(object: &mut Object, name: &str, value: Option<Value>) {
    match value {
        Some(value) => object.insert(name.to_owned(), value),
        None => object.shift_remove(name),
    };
}

/// Whether preserved lines hold data that no member has. The others only record a spelling.
fn is_content(key: &str, lines: &Value) -> bool {
    let has_original = lines[0][0].is_string();
    let has_generated = !lines[1][0].is_null();
    has_original
        && !has_generated
        && !key.starts_with("calendar#")
        && !VOLATILE_LINES.iter().any(|suffix| key.ends_with(suffix))
}
