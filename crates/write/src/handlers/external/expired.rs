//! Tells a record that retention destroyed from a later one with the same UID. A file or a feed may reuse UIDs.

use fasti_events::parsed::Event;
use fasti_state::rules::history;

use crate::transaction::Transaction;

/// When an event expired, as a Unix time in milliseconds. A confidential event has no erasure that could tell it, so its time is now.
pub(super) fn expired_at(tx: &Transaction<'_>, uid: &str) -> Option<i64> {
    let log = tx.log();
    if !history::has_expired(tx.state(), uid) {
        return None;
    }
    let erasure = history::erasures(tx.state(), uid).pop();
    Some(erasure.map_or(tx.time(), |at| log.graph().node(at).time))
}

/// Whether an event with this UID has expired, and `event` had ended by then.
pub(super) fn is_expired_event(tx: &Transaction<'_>, uid: &str, event: &Event) -> bool {
    let Some(expired_at) = expired_at(tx, uid) else { return false };
    let last_second = event.series().ok().and_then(|series| series.last_second());
    last_second.is_some_and(|second| second <= expired_at / 1000)
}
