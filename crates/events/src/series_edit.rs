//! The changes to overrides that an edit of their series implies.
//!
//! Overrides are stored under their recurrence IDs, so if the series moves from 9:00 to 10:00, those for 9:00 must move too. One
//! that is left behind becomes an orphan, and is hidden until a user keeps or discards it.
//!
//! An event is a [`Flat`] map from field paths to values, and [`FieldEdits`] maps paths to new values, or to `None` for a removal.
//! The mark [`ADDED`] tells an override that deliberately adds an occurrence from an orphan.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::ADDED;
use serde_json::Value;

use super::event::{self, FieldEdits, Flat, Leaf};
use super::overrides::{self, OVERRIDES};
use super::responses::is_response;
use super::series_move::Move;
use super::status::Status;
use super::time_fields::{self, ALL_DAY, START, TIME_ZONE};

/// Completes an edit of a series. Overrides follow a new start, and occurrences that the edit adds
/// with changes are marked, because they would otherwise look like orphans.
pub fn complete(before: &Flat, after: &mut Object, edits: &mut FieldEdits) {
    if !after.contains_key(OVERRIDES) {
        return;
    }
    if follow_move(before, edits) {
        *after = event::unflatten(&event::edited(before.clone(), edits));
    }

    for id in fasti_calendar::added(&event::unflatten(before), after) {
        after[OVERRIDES][&id][ADDED] = Value::Bool(true);
        let path = overrides::prefix(&id) + ADDED;
        if before.contains_key(&path) {
            // An app that does not know the mark removes it.
            edits.remove(&path);
        } else {
            edits.insert(path, Some(Leaf::Bool(true)));
        }
    }
}

/// Adds the edits that keep overrides with a series that moves. Returns whether there are any.
pub fn follow_move(before: &Flat, edits: &mut FieldEdits) -> bool {
    if !edits.contains_key(START) {
        return false;
    }
    let after = event::edited(before.clone(), edits);
    let moves = Move::between(before, &after).map(|moved| moved.follow(&after)).unwrap_or_default();
    let has_moves = !moves.is_empty();
    edits.extend(moves);
    has_moves
}

/// Turns edits of an earlier version into edits of the current one, if either side moved the series and the other
/// changed something else. Merged as concurrent edits, they would leave changed occurrences behind.
///
/// For example, `current` has moved the series from 9:00 to 10:00, and `edits` rename the occurrence of March 2 at 9:00. The
/// result renames the one at 10:00. `None` means that the edits must be merged as concurrent ones.
pub fn combine(base: &Flat, current: &Flat, edits: &FieldEdits) -> Option<FieldEdits> {
    if let Some(moved) = Move::between(base, current) {
        // Responses answer the old time.
        if edits.keys().any(|path| is_response(path)) {
            return None;
        }
        // With the base's overrides at their new times, the move does not count as a change of each of them.
        let moved_base = event::edited(base.clone(), &moved.follow(base));
        let rebased = moved.rebase(edits);
        let since_base = event::replace(&moved_base, current);
        return can_combine(&since_base, &rebased).then_some(rebased);
    }

    let edited = event::edited(base.clone(), edits);
    let edits_move_series = Move::between(base, &edited).is_some();
    if !edits_move_series {
        return None;
    }
    let since_base = event::replace(base, current);
    can_combine(&since_base, edits).then(|| edits.clone())
}

/// A warning if an edit leaves changed occurrences that the series no longer has.
pub fn warn_of_orphans(before: &Flat, edits: &FieldEdits) -> Option<Warning> {
    let changes_schedule = edits.keys().any(|path| time_fields::is_of_series(path));
    if !changes_schedule {
        return None;
    }
    let has_overrides = before.keys().chain(edits.keys()).any(|path| path.starts_with(OVERRIDES));
    if !has_overrides {
        return None;
    }

    let mut after = event::edited(before.clone(), edits);
    after.retain(|path, _| !is_response(path));
    let orphans = fasti_calendar::lost(&event::unflatten(&after));
    Some(Warning::new(
        WarningKind::Conflict,
        format!(
            "the series no longer has {} of its changed occurrences, first {}; keep or discard them in the list of conflicts",
            orphans.len(),
            orphans.first()?
        ),
    ))
}

/// Whether two sets of edits are independent, and one of them changes an occurrence.
fn can_combine(ours: &FieldEdits, theirs: &FieldEdits) -> bool {
    let our_subjects = subjects(ours);
    let their_subjects = subjects(theirs);
    let changes_occurrence =
        our_subjects.union(&their_subjects).any(|subject| subject.starts_with(OVERRIDES));

    // These fields change the meaning of the other side's edits.
    let mut decisive = Status::FIELDS.iter().chain(&[TIME_ZONE, ALL_DAY]);
    let changes_meaning =
        decisive.any(|name| ours.contains_key(*name) || theirs.contains_key(*name));
    our_subjects.is_disjoint(&their_subjects) && changes_occurrence && !changes_meaning
}

/// The subjects of edits: the series' schedule, single occurrences, and other members.
fn subjects(edits: &FieldEdits) -> BTreeSet<String> {
    let is_content = |path: &&String| !is_response(path) && !event::is_kept(path);
    let subject = |path: &String| match overrides::recurrence_id(path) {
        Some(id) => Some(overrides::prefix(id)),
        None if time_fields::is_of_series(path) => Some(START.to_owned()),
        None => event::keys(path).next().filter(|name| name != "sequence"),
    };
    edits.keys().filter(is_content).filter_map(subject).collect()
}
