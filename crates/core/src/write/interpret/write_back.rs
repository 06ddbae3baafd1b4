//! Turns a write-back into edits of its policy's fields.
//!
//! A *write-back* is a publication in which a subscribed system changes a version that was delivered to it. If it
//! overwrites a value that the system has not seen, its edits include a *mark*, which keeps that value as a conflict.

use fasti_base::error::CommandError;
use fasti_events::event::{FieldEdits, Flat, LeafExt as _};
use fasti_events::overwrite;
use fasti_events::time_fields::{FIRST_DAY, LAST_DAY};
use fasti_policy::write_back::{MergedValue, WriteBack};
use fasti_policy::{amendments, marks};
use fasti_replication::replica::Replica;
use fasti_replication::statement::annotation::{FieldNote, FieldNotes};

use super::target::Target;
use super::{publication, seen};
use crate::state::CalendarState;
use crate::state::calendars::conflicts::Mark;
use crate::state::calendars::documents::undecided;
use crate::state::rules::adoption::Scope;
use crate::state::rules::conflicts::lasting::TextEdit;

/// Returns the edits with their marks, and the notes on the values that were merged.
pub(super) fn edits(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    write_back: &WriteBack,
) -> Result<(FieldEdits, FieldNotes), CommandError> {
    let WriteBack { publication, collisions, periods, is_repeat, merges } = write_back;
    let periods = target.current().map(|copy| periods.select(copy.event.object()));
    let edits_of = |fields| publication::edits(log, calendars, target, fields, periods.as_ref());
    let mut edits = edits_of(publication)?;

    // The keys of `unseen` are the paths whose current value the system has not seen. The days are added separately,
    // because one day alone may be out of order.
    let mut undated = collisions.clone();
    undated.start = None;
    undated.end = None;
    let mut unseen = edits_of(&undated)?;
    if collisions.start.is_some() {
        unseen.insert(FIRST_DAY.to_owned(), None);
    }
    if collisions.end.is_some() {
        unseen.insert(LAST_DAY.to_owned(), None);
    }

    // A conflict about other passages needs no mark.
    let lasts = |path: &str| {
        let new = edits.get(path).and_then(Option::as_ref);
        let edit = TextEdit::new(Scope::now(log, calendars), target.uid(), path, new);
        edit.and_then(|edit| edit.between_values(None)).is_some_and(|found| !found.is_narrowed)
    };
    if *is_repeat {
        // The system has still not seen what its earlier write-back overwrote.
        let history = calendars.documents().edits(log.graph(), target.uid());
        let open = history.overwritten().into_keys().chain(undecided::paths(&history));
        unseen.extend(open.filter(|path| !lasts(path)).map(|path| (path, None)));
    }

    let mut notes = FieldNotes::new();
    for (path, leaf) in edits.iter().filter(|(path, _)| !seen::is_derived(path, &edits)) {
        let is_result = |merge: &&MergedValue| {
            amendments::locate(path).is_some_and(|(_, name)| name == merge.name)
                && leaf.as_ref().is_some_and(|leaf| leaf.means(&merge.result))
        };
        let Some(MergedValue { own, rival, .. }) = merges.iter().find(is_result) else { continue };
        // The merge has only the value that shows, so an open conflict stays open, with all of its values.
        let is_open = [Mark::Field, Mark::Overwritten]
            .iter()
            .any(|mark| calendars.conflicts().has(target.uid(), &mark(path.clone())));
        if is_open && !lasts(path) {
            unseen.insert(path.clone(), None);
        }
        let rival = if is_open { None } else { rival.clone() };
        notes.insert(path.clone(), FieldNote { time: None, own: Some(own.clone()), rival });
    }

    unseen.retain(|path, _| edits.contains_key(path) && !seen::is_derived(path, &edits));
    let stored = calendars.local_fields(log.graph(), target.uid());
    collide_with_removals(&stored, target, &edits, &mut unseen);
    edits.extend(unseen.keys().map(|path| (overwrite::mark(path), None)));
    Ok((edits, notes))
}

/// A removed amendment's values are hidden, so an edit of it conflicts with the removal itself.
fn collide_with_removals(
    stored: &Flat,
    target: &Target<'_>,
    edits: &FieldEdits,
    unseen: &mut FieldEdits,
) {
    for day in marks::marked(stored, marks::REMOVED) {
        let prefix = amendments::path_in(day, "");
        let is_within = |path: &String| path.starts_with(&prefix);
        let is_hidden = marks::under(target.fields(), &prefix).next().is_none();
        let collides = match is_hidden {
            true => unseen.extract_if(.., |path, _| is_within(path)).count() > 0,
            false => edits.iter().any(|(path, leaf)| is_within(path) && leaf.is_some()),
        };
        if collides {
            unseen.insert(amendments::path_in(day, marks::REMOVED), None);
        }
    }
}
