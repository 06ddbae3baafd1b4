//! Finds the events whose notes on edits are outdated.
//!
//! A calendar app cannot show that an edit awaits approval, so the editor's copy of the event has an edit note that says so. The
//! edited event is a policy, or one of the meetings that a policy generates.

use std::collections::BTreeSet;

use fasti_base::person::Tag;
use fasti_policy::meeting_edit::has_same_meetings;
use fasti_replication::replica::Replica;

use crate::calendars::{awaited_changes, copies};
use crate::rules::adoption::Scope;
use crate::rules::effective;
use crate::rules::record::PolicyRecord;
use crate::{CalendarState, State};

/// Removes the notes on edits that no longer await approval. Returns their events.
pub(super) fn drop_decided_notes(
    log: &Replica,
    calendars: &mut CalendarState,
    policies: &BTreeSet<String>,
) -> BTreeSet<String> {
    let mut uids = BTreeSet::new();
    if policies.is_empty() {
        return uids;
    }

    for (editor, note) in copies::pending_notes(calendars.people().pages()) {
        let policy = effective::source(calendars, &note.uid);
        if policies.contains(&policy)
            && is_decided(State::new(log, calendars), &policy, editor, &note.uid)
        {
            let pages = calendars.people_mut().pages_mut();
            copies::set_note(pages, editor, &note.uid, None);
            awaited_changes::set(pages, editor, &note.uid, &BTreeSet::new());
            calendars.projection_mut().relist_after_step(&note.uid);
            uids.insert(note.uid);
        }
    }
    uids
}

/// Whether a user's edit of an event no longer awaits approval. The event is `policy` or one of its parts.
fn is_decided(state: State<'_>, policy: &str, editor: Tag, uid: &str) -> bool {
    // The stored working copy lacks this step's edits.
    let record = PolicyRecord::at(Scope::now(state), policy, state.calendars.today());
    let awaited = awaited_changes::of_note(state.calendars.people().pages(), editor, uid);
    if record.lifecycle.shows_proposal() {
        return false;
    }

    if !awaited.is_empty() {
        return record.pending().changes.iter().all(|change| !awaited.contains(&change.key));
    }

    // The note names no changes, so the whole policy or all its meetings must be adopted.
    if uid == policy {
        !record.view().changed
    } else {
        has_same_meetings(&effective::unlabeled(&record), record.working().event.object())
    }
}
