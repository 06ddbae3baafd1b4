//! Turns a write-back into edits of its policy's fields.
//!
//! If the write-back replaces a value that its system has not seen, the edit gets an overwrite mark for that field, which keeps
//! the replaced value as a conflict.
//!
//! For example, a system gets a limit of 50, and a user then raises it to 60. The system writes back 55. The policy has 55, and
//! a conflict offers 60.

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_events::event::{FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::overwrite;
use fasti_events::time_fields::{FIRST_DAY, LAST_DAY};
use fasti_policy::write_back::{MergedValue, WriteBack};
use fasti_policy::{amendments, marks, paths};
use fasti_replication::statement::annotation::{FieldNote, FieldNotes};
use fasti_state::State;
use fasti_state::calendars::conflicts::ConflictHint;
use fasti_state::calendars::documents::undecided;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::lasting::TextEdit;

use super::target::EditTarget;
use super::{publication, seen};

/// Returns the edits with their marks, and the notes on the values that were merged.
pub(super) fn edits(
    state: State<'_>,
    target: &EditTarget<'_>,
    write_back: &WriteBack,
) -> Result<(FieldEdits, FieldNotes), CommandError> {
    let WriteBack { publication, collisions, cleared_parents, periods, is_repeat, merges } =
        write_back;
    let uid = target.uid();
    let edits_of = |fields| publication::write_back_edits(state, target, fields, periods);
    let mut edits = edits_of(publication)?;

    // The colliding days are added separately, because one day alone may be out of order with the stored other one.
    let mut undated = collisions.clone();
    undated.start = None;
    undated.end = None;
    let mut colliding: BTreeSet<String> = edits_of(&undated)?.into_keys().collect();
    if collisions.start.is_some() {
        colliding.insert(FIRST_DAY.to_owned());
    }
    if collisions.end.is_some() {
        colliding.insert(LAST_DAY.to_owned());
    }

    let scope = Scope::now(state);
    if *is_repeat {
        // The system has still not seen what its earlier write-back overwrote.
        let history = state.calendars.documents().edits(state.log.graph(), uid);
        let open = history.overwritten().into_keys().chain(undecided::paths(&history));
        colliding.extend(open.filter(|path| !stays_open_unmarked(scope, uid, path, &edits)));
    }

    let mut notes = FieldNotes::new();
    for (path, leaf) in edits.iter().filter(|(path, _)| !seen::is_derived(path, &edits)) {
        let Some(merge) = merges.iter().find(|merge| is_result_of(merge, path, leaf.as_ref()))
        else {
            continue;
        };

        // The merge has only the value that shows, so an open conflict stays open, with all of its values.
        let is_open = has_open_conflict(state, uid, path);
        if is_open && !stays_open_unmarked(scope, uid, path, &edits) {
            colliding.insert(path.clone());
        }
        let rival = if is_open { None } else { merge.rival.clone() };
        notes.insert(path.clone(), FieldNote { time: None, own: Some(merge.own.clone()), rival });
    }

    colliding.retain(|path| edits.contains_key(path) && !seen::is_derived(path, &edits));
    collide_with_clears(cleared_parents, &mut edits, &mut colliding);
    let stored = state.calendars.local_fields(state.log.graph(), uid);
    collide_with_removals(&stored, target, &edits, &mut colliding);

    edits.extend(colliding.iter().map(|path| (overwrite::mark(path), None)));
    Ok((edits, notes))
}

/// Whether a text's conflict outlasts the edits without an overwrite mark, because they change only other passages.
fn stays_open_unmarked(scope: Scope<'_>, uid: &str, path: &str, edits: &FieldEdits) -> bool {
    let new_value = edits.get(path).and_then(Option::as_ref);
    let Some(edit) = TextEdit::new(scope, uid, path, new_value) else { return false };
    edit.between_values(None).is_some_and(|conflict| !conflict.is_narrowed)
}

/// Whether an edit writes the result of merging the system's change to a value with Fasti's.
fn is_result_of(merge: &MergedValue, path: &str, written: Option<&Leaf>) -> bool {
    amendments::locate(path).is_some_and(|(_, name)| name == merge.name)
        && written.is_some_and(|written| written.means(&merge.result))
}

fn has_open_conflict(state: State<'_>, uid: &str, path: &str) -> bool {
    let conflicts = state.calendars.conflicts();
    conflicts.has(uid, &ConflictHint::Field(path.to_owned()))
        || conflicts.has(uid, &ConflictHint::Overwritten(path.to_owned()))
}

/// Makes a new object collide with the clear of the plain value that it replaces. That clear wrote `budget`, and not
/// `budget/amount`, so the edit removes `budget` again.
fn collide_with_clears(
    cleared: &BTreeSet<String>,
    edits: &mut FieldEdits,
    colliding: &mut BTreeSet<String>,
) {
    for member in colliding.clone() {
        let mut parents = member.match_indices('/').map(|(end, _)| &member[..end]);
        let is_cleared =
            |parent: &&str| paths::of_stored(parent).is_some_and(|name| cleared.contains(&name));
        if let Some(parent) = parents.find(is_cleared) {
            edits.insert(parent.to_owned(), None);
            colliding.insert(parent.to_owned());
        }
    }
}

/// Makes an edit of a removed amendment collide with the removal itself. `stored` includes the records of removals.
fn collide_with_removals(
    stored: &Flat,
    target: &EditTarget<'_>,
    edits: &FieldEdits,
    colliding: &mut BTreeSet<String>,
) {
    for day in marks::marked(stored, marks::REMOVED) {
        let prefix = amendments::path_in(day, "");
        let is_in_amendment = |path: &String| path.starts_with(&prefix);

        let is_hidden = marks::under(target.fields(), &prefix).next().is_none();
        let collides = if is_hidden {
            // Its values are hidden, so one conflict with the removal takes the place of those in its fields.
            colliding.extract_if(.., is_in_amendment).count() > 0
        } else {
            edits.iter().any(|(path, leaf)| is_in_amendment(path) && leaf.is_some())
        };
        if collides {
            colliding.insert(amendments::path_in(day, marks::REMOVED));
        }
    }
}
