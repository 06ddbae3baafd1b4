//! Validates edits to a policy's terms and amendments, and resolves the names in them.
//!
//! A value's *stored form* is the validated and normalized one that goes into the log. For example, the office name "Denver" is
//! stored with that office's first key.

mod values;

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, invalid};
use fasti_base::level::Level;
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_policy::amendments::AMENDMENTS_MAX;
use fasti_policy::fields::{AMENDMENTS, DEADLINES, Kind, MOVES, Term};
use fasti_policy::marks;
use fasti_policy::parts::{DEADLINES_MAX, MOVES_MAX};
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::rules::{office_names, permissions};
use serde_json::Value;

pub(super) use self::values::stay;
use self::values::{ROOM_POINTER, validate};
use super::target::EditTarget;

/// Validates the edits and returns them in their stored form, without those that only repeat a stored value. `fields` is
/// the event before them.
pub(super) fn resolve(
    state: State<'_>,
    fields: &Flat,
    mut edits: FieldEdits,
) -> Result<FieldEdits, CommandError> {
    // Another spelling of the same value is no change.
    edits.retain(|path, new| match (fields.get(path), new) {
        (Some(old), Some(new)) => !old.means(new),
        _ => true,
    });

    let mut written = Vec::new();
    for (path, leaf) in &edits {
        if has_stored_form(path)
            && let Some(leaf) = leaf
        {
            written.push((path.clone(), leaf.clone()));
        }
    }
    if written.is_empty() {
        return Ok(edits);
    }

    for (path, leaf) in written {
        let stored = validate(state, &path, leaf, fields.get(&path))?;
        if is_unchanged(state.log, &path, fields.get(&path), stored.as_ref()) {
            edits.remove(&path);
        } else {
            edits.insert(path, stored);
        }
    }

    check_counts(fields, &edits)?;
    Ok(edits)
}

/// Returns the stored form of a value from a payload, or null if the value removes the field. `None` if it is invalid.
pub(crate) fn stored_form(state: State<'_>, path: &str, leaf: Leaf) -> Option<Value> {
    let stored = validate(state, path, leaf, None).ok()?;
    Some(stored.map_or(Value::Null, |leaf| leaf.to_json()))
}

/// Refuses a change to a stay that this office may not make.
pub(super) fn check_stay(
    state: State<'_>,
    target: &EditTarget<'_>,
    edits: &FieldEdits,
) -> Result<(), CommandError> {
    let is_stay = |path: &String| Term::at(path).is_some_and(|term| term.kind == Kind::Stay);
    if !edits.keys().any(is_stay) {
        return Ok(());
    }
    permissions::check_stay(state, target.uid())
}

/// Whether a path's values are validated and converted. The terms of feature level 1 are stored as they are.
fn has_stored_form(path: &str) -> bool {
    path.starts_with(event::AMENDMENTS)
        || marks::is_mark(path)
        || Term::at(path).is_some_and(|term| term.level > Level::BASE)
}

/// Whether two stored forms mean the same. They can name the same offices or the same room differently, as after a renaming.
fn is_unchanged(log: &Replica, path: &str, old: Option<&Leaf>, new: Option<&Leaf>) -> bool {
    let names_offices =
        Term::at(path).is_some_and(|term| matches!(term.kind, Kind::Offices | Kind::Stay));
    let is_meeting = Term::at(path).is_some_and(|term| term.kind == Kind::Meeting);
    match (old, new) {
        _ if old == new => true,
        (Some(old), Some(new)) if is_meeting => without_room_name(old) == without_room_name(new),
        (Some(old), Some(new)) if names_offices => {
            office_names::is_repeat(log, &old.to_json(), &new.to_json())
        }
        _ => false,
    }
}

/// A stored meeting in which only its ID identifies the room.
fn without_room_name(meeting: &Leaf) -> Value {
    let mut list = meeting.to_json();
    if let Some(room) = list.pointer_mut(ROOM_POINTER).and_then(Value::as_object_mut) {
        room.shift_remove("name");
    }
    list
}

/// Refuses too many deadlines, moves or amendments. A policy that is already over a limit, as after a merge, stays editable.
fn check_counts(before: &Flat, edits: &FieldEdits) -> Result<(), CommandError> {
    let limits = [(DEADLINES, DEADLINES_MAX), (MOVES, MOVES_MAX), (AMENDMENTS, AMENDMENTS_MAX)];
    for (term, max) in limits {
        let after = event::each_edited(before, edits).map(|(path, _)| path);
        if count_members(after, &term) > count_members(before.keys(), &term).max(max) {
            let problem = format!("a policy has at most {max} {}", term.label.to_lowercase());
            return Err(invalid(&term.path(), problem));
        }
    }
    Ok(())
}

/// The number of deadlines, moves or amendments, each of which can have several fields.
fn count_members<'a>(paths: impl Iterator<Item = &'a String>, term: &Term) -> usize {
    let keys = paths.filter_map(|path| term.rest_of(path)?.split('/').nth(1));
    BTreeSet::from_iter(keys).len()
}
