//! Keeps a running list from bringing back the records that an erasure or retention destroyed.
//!
//! A calendar's retention period makes its events *expire* some months after they end. A list that still has such a row would
//! create the event again at each import, so the row is skipped. So is the row of an item that a user erased, whatever its dates.

use fasti_base::error::Object;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::parsed::Event;
use fasti_events::policy_terms::Policy;
use fasti_policy::fields::START;
use fasti_policy::parse_day;
use fasti_state::rules::{expiry, history};
use serde_json::Value;

use crate::transaction::Transaction;

const EXPIRED: &str = "skipped: it has expired and was destroyed; --overwrite imports it again if no retention period forbids that";
const PAST_PERIOD: &str = "skipped: its calendar's retention period has already passed";
const ERASED: &str =
    "skipped: it was erased; remove it from the file, or give a new record another ID";
const RETURNS: &str = "it was erased, and this import brings it back";

/// The reason to skip an event, which the import would write under this UID.
pub(super) fn event_refusal(
    tx: &Transaction<'_>,
    uid: &str,
    event: &Object,
    overwrite: bool,
) -> Option<&'static str> {
    let event = Event::new(event.clone());
    let expired_at = expired_at(tx, uid);
    let is_new = expired_at.is_some() || tx.working_copy(uid).is_none();
    // The date decides too, because another office, or a new UID, does not find the destroyed event.
    if is_new
        && !event.object().contains_key(Policy::FIELD)
        && expiry::is_past_period(tx.state(), uid, &event, tx.time() / 1000)
    {
        return Some(PAST_PERIOD);
    }
    if overwrite {
        return None;
    }

    if is_erased_by_user(tx, uid) {
        return Some(ERASED);
    }

    // A list may reuse the UID for a later event.
    let expiry_second = expired_at? / 1000;
    let last_second = event.series().ok()?.last_second()?;
    (last_second <= expiry_second).then_some(EXPIRED)
}

/// The reason to skip a policy's row. A register may reuse an expired policy's ID for a later one.
pub(super) fn policy_refusal(
    tx: &Transaction<'_>,
    uid: &str,
    cells: &Object,
    overwrite: bool,
) -> Option<&'static str> {
    if overwrite {
        return None;
    }

    if is_erased_by_user(tx, uid) {
        return Some(ERASED);
    }

    let expired_at = expired_at(tx, uid)?;
    let day = tx.policy(uid).scope.day_at(expired_at);
    let start = cells.get(START.name).and_then(Value::as_str).and_then(parse_day);
    start.is_none_or(|start| start < day).then_some(EXPIRED)
}

/// The warning for a row that is imported although its item was erased.
pub(super) fn warning(tx: &Transaction<'_>, uid: &str) -> Option<Warning> {
    history::is_destroyed(tx.state(), uid).then(|| Warning::new(WarningKind::Other, RETURNS))
}

fn is_erased_by_user(tx: &Transaction<'_>, uid: &str) -> bool {
    history::is_destroyed(tx.state(), uid) && !history::has_expired(tx.state(), uid)
}

/// When an event expired, as a Unix time in milliseconds. A confidential event has no erasure that could tell it, so its time is now.
fn expired_at(tx: &Transaction<'_>, uid: &str) -> Option<i64> {
    let log = tx.log();
    if !history::has_expired(tx.state(), uid) {
        return None;
    }
    let erasure = history::erasures(tx.state(), uid).pop();
    Some(erasure.map_or(tx.time(), |at| log.graph().node(at).time))
}
