//! Finds the events whose notes on edits are outdated.

use std::collections::BTreeSet;

use fasti_policy::meeting_edit::has_same_meetings;
use fasti_replication::replica::Replica;

use crate::state::CalendarState;
use crate::state::calendars::{copies, open_edits};
use crate::state::rules::adoption::Scope;
use crate::state::rules::effective;
use crate::state::rules::record::PolicyRecord;

/// Removes the notes on edits that no longer await approval. Returns their events.
pub(super) fn drop_decided_notes(
    log: &Replica,
    calendars: &mut CalendarState,
    policies: &BTreeSet<String>,
) -> BTreeSet<String> {
    let mut uids = BTreeSet::new();
    let notes = (!policies.is_empty()).then(|| copies::pending_notes(calendars.people().pages()));
    for (editor, note) in notes.into_iter().flatten() {
        let policy = effective::source(calendars, &note.uid);
        let is_decided = policies.contains(&policy) && {
            // The stored working copy lacks this step's edits.
            let record = PolicyRecord::at(Scope::now(log, calendars), &policy, calendars.today());
            let awaited = open_edits::awaited(calendars.people().pages(), editor, &note.uid);
            let is_adopted = || match note.uid == policy {
                _ if !awaited.is_empty() => {
                    record.pending().changes.iter().all(|change| !awaited.contains(&change.key))
                }
                true => !record.view().changed,
                false => has_same_meetings(
                    &effective::unlabeled(&record),
                    record.working().event.object(),
                ),
            };
            !record.lifecycle.shows_proposal() && is_adopted()
        };
        if is_decided {
            let pages = calendars.people_mut().pages_mut();
            copies::set_note(pages, editor, &note.uid, None);
            open_edits::set_awaited(pages, editor, &note.uid, &BTreeSet::new());
            calendars.projection_mut().note_resent(&note.uid);
            uids.insert(note.uid);
        }
    }
    uids
}
