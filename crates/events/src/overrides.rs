//! Overrides of a recurring event's occurrences (RFC 8984, section 4.3.5).
//!
//! An override becomes an orphan if a concurrent edit moved the series, or an edit removed that day. It is then hidden
//! until a user decides, because the occurrence would otherwise take place twice.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_calendar::ical::KEPT;
use fasti_calendar::lost;
use serde_json::{Value, json};

use super::event::{self, Flat};
use super::status::Status;

/// The member of an event that maps recurrence IDs to their overrides.
pub const OVERRIDES: &str = "recurrenceOverrides";

/// The prefix of an override's fields.
pub fn prefix(recurrence_id: &str) -> String {
    format!("{OVERRIDES}/{recurrence_id}/")
}

/// The recurrence ID of the override that a field belongs to.
pub fn recurrence_id(path: &str) -> Option<&str> {
    path.strip_prefix(OVERRIDES)?.strip_prefix('/')?.split('/').next()
}

/// A field's path inside its override.
pub fn field_of(path: &str) -> Option<&str> {
    Some(path.strip_prefix(OVERRIDES)?.strip_prefix('/')?.split_once('/')?.1)
}

/// An event's overrides, by recurrence ID.
pub fn all(event: &Object) -> impl Iterator<Item = (&String, &Value)> {
    event.get(OVERRIDES).and_then(Value::as_object).into_iter().flatten()
}

/// Whether an override removes its occurrence from the series.
pub fn is_excluded(patch: &Value) -> bool {
    patch["excluded"] == true
}

/// The recurrence IDs among `ids` that neither the event's start nor its rules generate.
pub fn not_in_rules<'a>(event: &Object, ids: impl Iterator<Item = &'a str>) -> BTreeSet<String> {
    // Give each ID a dummy override, and see which ones are orphaned.
    let changes: Object = ids.map(|id| (id.to_owned(), json!({ "title": "" }))).collect();
    if changes.is_empty() {
        return BTreeSet::new();
    }
    let others = event.iter().filter(|(name, _)| ![OVERRIDES, KEPT].contains(&name.as_str()));
    let mut probe: Object = others.map(|(name, value)| (name.clone(), value.clone())).collect();
    probe.insert(OVERRIDES.into(), changes.into());
    lost(&probe).into_iter().collect()
}

/// Removes the orphaned overrides, and the whole member if that empties it.
pub fn remove_orphans(event: &mut Object) {
    let orphans: BTreeSet<String> = lost(event).into_iter().collect();
    if let Some(Value::Object(overrides)) = event.get_mut(OVERRIDES) {
        overrides.retain(|id, _| !orphans.contains(id));
        if overrides.is_empty() && !orphans.is_empty() {
            event.shift_remove(OVERRIDES);
        }
    }
}

/// Like [`remove_orphans`], for flattened fields.
pub fn without_orphans(mut fields: Flat) -> Flat {
    let start = format!("{OVERRIDES}/");
    if fields.range(start.clone()..).next().is_some_and(|(path, _)| path.starts_with(&start)) {
        let orphans: BTreeSet<String> = lost(&event::unflatten(&fields)).into_iter().collect();
        let is_of_orphan = |path: &str| recurrence_id(path).is_some_and(|id| orphans.contains(id));
        fields.retain(|path, _| field_of(path).is_none() || !is_of_orphan(path));
    }
    fields
}

/// The recurrence IDs of the excluded and the canceled occurrences.
pub fn dropped(event: &Object) -> BTreeSet<&String> {
    let is_dropped = |patch: &Value| {
        is_excluded(patch) || patch.as_object().is_some_and(Status::has_cancellation)
    };
    all(event).filter(|(_, patch)| is_dropped(patch)).map(|(id, _)| id).collect()
}
