//! The changes to overrides that an edit of their series implies.

use std::collections::BTreeSet;

use fasti_base::error::Object;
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
pub fn combine(base: &Flat, current: &Flat, edits: &FieldEdits) -> Option<FieldEdits> {
    let (base, edits) = match Move::between(base, current) {
        // These answer the old time.
        Some(_) if edits.keys().any(|path| is_response(path)) => return None,
        Some(moved) => (event::edited(base.clone(), &moved.follow(base)), moved.rebase(edits)),
        None => {
            Move::between(base, &event::edited(base.clone(), edits))?;
            (base.clone(), edits.clone())
        }
    };
    let sides = [&event::replace(&base, current), &edits];
    // These change the meaning of the other side's edits.
    let is_decisive = |name: &&str| sides.iter().any(|side| side.contains_key(*name));
    let [ours, theirs] = sides.map(subjects);
    let is_independent = ours.is_disjoint(&theirs)
        && ours.union(&theirs).any(|subject| subject.starts_with(OVERRIDES))
        && !Status::FIELDS.iter().chain(&[TIME_ZONE, ALL_DAY]).any(is_decisive);
    is_independent.then_some(edits)
}

/// A warning if an edit leaves changed occurrences that the series no longer has.
pub fn warn_of_orphans(before: &Flat, edits: &FieldEdits) -> Option<String> {
    edits.keys().find(|path| time_fields::is_of_series(path))?;
    before.keys().chain(edits.keys()).find(|path| path.starts_with(OVERRIDES))?;
    let mut after = event::edited(before.clone(), edits);
    after.retain(|path, _| !is_response(path));
    let orphans = fasti_calendar::lost(&event::unflatten(&after));
    Some(format!(
        "the series no longer has {} of its changed occurrences, first {}; keep or discard them with `fasti conflicts`",
        orphans.len(),
        orphans.first()?
    ))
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
