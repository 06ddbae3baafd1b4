//! Finds the events whose remarks in calendars are outdated: notes on edits, and a room's next free time.

use std::collections::BTreeSet;

use crate::policy::meeting_edit::has_same_meetings;
use crate::replication::replica::Replica;
use crate::state::CalendarState;
use crate::state::calendars::copies;
use crate::state::rules::adoption::Scope;
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::{effective, room_status};

/// How many of a resource's next displaced bookings follow its changes. This bounds the cost of a write.
const WAITING_MAX: usize = 32;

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
            !record.is_proposal()
                && has_same_meetings(&record.shown(), record.working().event.object())
        };
        if is_decided {
            copies::set_note(calendars.people_mut().pages_mut(), editor, &note.uid, None);
            calendars.projection_mut().note_resent(&note.uid);
            uids.insert(note.uid);
        }
    }
    uids
}

/// The displaced events that want the same resources as these.
pub(super) fn waiting(calendars: &CalendarState, rebooked: &BTreeSet<String>) -> BTreeSet<String> {
    if rebooked.is_empty() {
        return BTreeSet::new();
    }
    let (bookings, since) = (calendars.bookings(), room_status::start_of_today(calendars));
    let resources = BTreeSet::from_iter(rebooked.iter().flat_map(|uid| bookings.of_event(uid)));
    let registers = resources.iter().filter_map(|id| bookings.register(id));
    let uids = registers.flat_map(|register| {
        let keys = register.displaced(since).into_iter().take(WAITING_MAX);
        keys.map(move |key| register.book(key.book).uid.clone())
    });
    uids.collect()
}
