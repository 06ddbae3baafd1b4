//! Changes to single occurrences.
//!
//! An override is *orphaned* when a concurrent edit moves its series, so that its occurrence no
//! longer exists. It is hidden until a user decides, or the occurrence would take place twice.

use fasti_calendar::{ADDED, lost};
use serde_json::Value;

use super::event::{self, FieldEdits, Flat, Leaf};
use super::exclusions;
use super::time_fields::START;
use crate::error::Object;

pub(crate) const OVERRIDES: &str = "recurrenceOverrides";

/// The prefix of an override's fields.
pub(crate) fn prefix(recurrence_id: &str) -> String {
    format!("{OVERRIDES}/{recurrence_id}/")
}

/// The recurrence ID of the override that a field belongs to.
pub(crate) fn recurrence_id(path: &str) -> Option<&str> {
    path.strip_prefix(OVERRIDES)?.strip_prefix('/')?.split('/').next()
}

/// A field's path inside its override.
pub(crate) fn field_of(path: &str) -> Option<&str> {
    Some(path.strip_prefix(OVERRIDES)?.strip_prefix('/')?.split_once('/')?.1)
}

pub(crate) fn remove_orphans(event: &mut Object) {
    let orphans = lost(event);
    if let Some(Value::Object(overrides)) = event.get_mut(OVERRIDES) {
        overrides.retain(|id, _| !orphans.contains(id));
        if overrides.is_empty() && !orphans.is_empty() {
            event.shift_remove(OVERRIDES);
        }
    }
}

/// Like [`remove_orphans`], for flattened fields.
pub(crate) fn without_orphans(mut fields: Flat) -> Flat {
    let start = format!("{OVERRIDES}/");
    if fields.range(start.clone()..).next().is_some_and(|(path, _)| path.starts_with(&start)) {
        for id in lost(&event::unflatten(&fields)) {
            let prefix = prefix(&id);
            fields.retain(|path, _| !path.starts_with(&prefix));
        }
    }
    fields
}

/// Completes an edit of a series. Exclusions follow a new start, and occurrences that the edit adds
/// with changes are marked, because they would otherwise look like orphans.
pub(crate) fn mark_added(before: &Flat, after: &mut Object, edits: &mut FieldEdits) {
    if !after.contains_key(OVERRIDES) {
        return;
    }
    if edits.contains_key(START) {
        let fields = event::edited(before.clone(), edits);
        let moves = exclusions::follow_move(before, &fields);
        if !moves.is_empty() {
            *after = event::unflatten(&event::edited(fields, &moves));
            edits.extend(moves);
        }
    }
    for id in fasti_calendar::added(&event::unflatten(before), after) {
        after[OVERRIDES][&id][ADDED] = Value::Bool(true);
        let path = prefix(&id) + ADDED;
        if before.contains_key(&path) {
            // An app that does not know the mark removes it.
            edits.remove(&path);
        } else {
            edits.insert(path, Some(Leaf::Bool(true)));
        }
    }
}
