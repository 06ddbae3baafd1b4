//! A joining office shows a peer's events until the log arrives that proves them.
//!
//! These *previews* exist only in the projection, where they are marked as unverified. They are never merged, and the office
//! cannot edit them because it is not a member yet.

use fasti_events::event;
use fasti_policy::parts;
use fasti_replication::replica::Replica;

use crate::CalendarState;
use crate::calendars::rows::Effective;
use crate::calendars::working_copy::WorkingCopy;

/// The limit on previews. A peer can send any number.
const EVENTS_MAX: u64 = 100_000;

/// Shows events, given as UID and JSON.
pub fn show(calendars: &mut CalendarState, events: Vec<(String, String)>) {
    let number = calendars.changes().last() + 1;
    let mut shown = Vec::new();
    let projection = calendars.projection_mut();
    for (uid, json) in events {
        if projection.unverified() >= EVENTS_MAX
            || !event::is_uid(&uid)
            || parts::is_part(&uid)
            || projection.row(&uid).is_some()
        {
            continue;
        }

        // Accepts only what an edit could have written.
        let object = serde_json::from_str(&json).ok();
        let Some(fields) = object.and_then(|object| event::flatten(&object).ok()) else { continue };
        let copy = WorkingCopy::new(&uid, None, event::unflatten(&fields));
        projection.store(&uid, number, Some((copy, Effective::default())), Vec::new());
        projection.mark_unverified(&uid);
        shown.push(uid);
    }
    calendars.changes_mut().store_without_entry(shown);
}

/// Once the log has arrived and is merged, queues the removal of previews that no entry confirmed.
pub fn drop_unconfirmed(log: &Replica, calendars: &mut CalendarState) {
    if calendars.projection().unverified() == 0
        || log.is_newcomer()
        || calendars.merge_queue().is_pending()
    {
        return;
    }

    // Rebuilding an event from its entries removes it if it has none.
    let cause = super::last_entry(log);
    for uid in calendars.projection().unverified_uids() {
        calendars.projection_mut().mark_verified(&uid);
        calendars.merge_queue_mut().rebuild(&uid, cause);
    }
}
