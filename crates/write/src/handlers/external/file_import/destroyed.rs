//! Keeps a running list from bringing back the records that an erasure or retention destroyed.
//!
//! A calendar's retention period makes its events *expire* some months after they end. A list that still has such a row would
//! create the event again at each import, so the row is skipped. So is the row of an item that a user erased, whatever its dates.
//! `--overwrite` imports both after a confirmation, because its user may only mean to replace later edits.

use fasti_base::error::{CommandError, Object};
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::reader::Remedy;
use fasti_events::parsed::Event;
use fasti_events::policy_terms::Policy;
use fasti_policy::fields::START;
use fasti_policy::parse_day;
use fasti_state::rules::{expiry, history};
use serde_json::Value;

use super::notes::Notes;
use super::source::Source;
use crate::handlers::external::expired::{expired_at, is_expired_event};
use crate::transaction::Transaction;

const EXPIRED: &str = "skipped: it has expired and was destroyed";
const IMPORT_AGAIN: &str = "--overwrite imports it again if no retention period forbids that";
const PAST_PERIOD: &str = "skipped: its calendar's retention period has already passed";
const ERASED: &str =
    "skipped: it was erased; remove it from the file, or give a new record another ID";
const RETURNS: &str = "it was erased, and this import brings it back";

/// A file's row, and the UID under which the import would write it.
#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    pub(super) source: &'a Source<'a>,
    pub(super) key: &'a str,
    pub(super) uid: &'a str,
}

/// The reason to skip an event that is not stored, or that has expired.
pub(super) fn event_refusal(
    tx: &Transaction<'_>,
    row: Row<'_>,
    event: &Event,
    overwrite: bool,
    notes: &mut Notes,
) -> Result<Option<String>, CommandError> {
    let uid = row.uid;

    // The date decides too, because another office, or a new UID, does not find the destroyed event.
    if !event.object().contains_key(Policy::FIELD)
        && expiry::is_past_period(tx.state(), uid, event, tx.time() / 1000)
    {
        return Ok(Some(PAST_PERIOD.into()));
    }

    let is_expired = is_expired_event(tx, uid, event);
    refusal(tx, row, is_expired, overwrite, notes)
}

/// The reason to skip a policy's row. A register may reuse an expired policy's ID for a later one.
pub(super) fn policy_refusal(
    tx: &Transaction<'_>,
    row: Row<'_>,
    cells: &Object,
    overwrite: bool,
    notes: &mut Notes,
) -> Result<Option<String>, CommandError> {
    let uid = row.uid;
    let is_expired = expired_at(tx, uid).is_some_and(|expired_at| {
        let day = tx.policy(uid).scope.day_at(expired_at);
        let start = cells.get(START.name).and_then(Value::as_str).and_then(parse_day);
        start.is_none_or(|start| start < day)
    });
    refusal(tx, row, is_expired, overwrite, notes)
}

/// `is_expired` says whether the row is the record that retention destroyed.
fn refusal(
    tx: &Transaction<'_>,
    row: Row<'_>,
    is_expired: bool,
    overwrite: bool,
    notes: &mut Notes,
) -> Result<Option<String>, CommandError> {
    let reason = if is_erased(tx, row) {
        ERASED.to_owned()
    } else if is_expired {
        notes.advise(EXPIRED, Remedy::Overwrite, IMPORT_AGAIN)
    } else {
        return Ok(None);
    };
    if !overwrite {
        return Ok(Some(reason));
    }

    tx.require_confirmation(vec![Warning::new(WarningKind::RestoresErased, RETURNS)])?;
    Ok(None)
}

/// A row may have been stored under another UID than a new one gets, as after its list was renumbered.
fn is_erased(tx: &Transaction<'_>, Row { source, key, uid }: Row<'_>) -> bool {
    if history::is_erased_by_user(tx.state(), uid) {
        return true;
    }
    source.is_row_erased(tx, key) && !tx.state().has_event(uid)
}
