//! Cancels a policy whose row has the status "ended", and reinstates it if that status is corrected or a missing row returns.
//!
//! A row's baseline gets the [`ENDED`] marker when the row's status cancels the policy. So an import cancels a policy only once,
//! and undoes only its own cancellation, never a user's.

use fasti_base::error::{CommandError, Object};
use fasti_base::person::Tag;
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::reader::Remedy;
use fasti_events::status::Status;
use fasti_model::{ItemContext, RowStatus, SourceOutcome};
use fasti_policy::timeline::{Standing, Timeline};
use fasti_policy::{self as policy, PolicyEvent, PolicyKind};
use serde_json::Value;

use super::row::PolicyRow;
use crate::handlers::external::file_import::notes::Notes;
use crate::handlers::external::file_import::store;
use crate::interpret::Change;
use crate::transaction::Transaction;

/// In a row's baseline, records that its status canceled the policy.
const ENDED: &str = "fasti:ended";

const CANCELED: &str = "this policy is canceled, and an import does not reinstate it";
const CANCELING: &str = "this policy's cancellation is pending, and an import does not retract it";
const REINSTATE: &str = "to keep the policy, publish a policy_start for it with its --start";
const REPEALED: &str =
    "canceled from today, because its status says that it has ended and it has no past last day";
const REINSTATED: &str = "its status says that it has ended, but it was reinstated in Fasti";

/// Applies the row's status to the policy with this `id`, after the row's cells were written with this `outcome`.
pub(super) fn follow(
    tx: &mut Transaction<'_>,
    row: &mut PolicyRow<'_>,
    id: Value,
    outcome: &mut SourceOutcome,
    warnings: &mut Vec<Warning>,
) -> Result<(), CommandError> {
    if has_returned(tx, row) {
        reinstate_policy(tx, &row.recorded.uid, warnings)?;
        note_status_change(outcome);
    }

    let marker = Tag::of(ENDED);
    match row.source.context.status {
        Some(RowStatus::Ended) if is_running(tx, row) => {
            if row.recorded.baseline.contains_key(&marker) {
                warnings.push(Warning::new(WarningKind::ValueKept, REINSTATED));
                return Ok(());
            }

            let is_canceled = store::cancel_policy(tx, row.source, &row.recorded, id, warnings)?;
            if is_canceled {
                warnings.push(Warning::new(WarningKind::FileReading, REPEALED));
                row.recorded.baseline.insert(marker, marker);
                note_status_change(outcome);
            }
        }
        Some(RowStatus::Current) if *outcome != SourceOutcome::Unchanged => {
            let was_canceled_by_status = row.recorded.baseline.remove(&marker).is_some();
            if was_canceled_by_status {
                reinstate_policy(tx, &row.recorded.uid, warnings)?;
            }
        }
        _ => {}
    }
    Ok(())
}

/// The warning for a row whose policy is canceled, unless the row shows that its author knows.
pub(super) fn cancellation_warning(
    tx: &Transaction<'_>,
    context: &ItemContext,
    uid: &str,
    outcome: &SourceOutcome,
    notes: &mut Notes,
) -> Option<Warning> {
    let is_marked = context.exported.as_deref().is_some_and(policy::cells::is_marked_canceled);
    let repeats_export = is_marked && *outcome == SourceOutcome::Unchanged;
    if context.status == Some(RowStatus::Ended) || repeats_export {
        return None;
    }
    if !tx.working_copy(uid)?.is_canceled() {
        return None;
    }

    // The cancellation awaits approval if the adopted version does not have it.
    let record = tx.policy(uid);
    let is_pending =
        record.version_to_restore().is_some_and(|event| Status::of(event) != Status::Canceled);
    let cause = if is_pending { CANCELING } else { CANCELED };
    Some(Warning::new(WarningKind::ValueKept, notes.advise(cause, Remedy::Reinstate, REINSTATE)))
}

/// Whether the policy is canceled because an earlier file lacked this row, as a truncated export does.
fn has_returned(tx: &Transaction<'_>, row: &PolicyRow<'_>) -> bool {
    let was_missing = row.recorded.is_canceled && row.recorded.amendment.is_none();
    let has_ended = row.source.context.status == Some(RowStatus::Ended);
    let is_canceled = || tx.working_copy(&row.recorded.uid).is_some_and(|copy| copy.is_canceled());
    was_missing && !has_ended && is_canceled()
}

fn note_status_change(outcome: &mut SourceOutcome) {
    if *outcome == SourceOutcome::Unchanged {
        *outcome = SourceOutcome::Changed(vec!["status".into()]);
    }
}

/// Whether the policy would go on without a cancellation.
fn is_running(tx: &Transaction<'_>, row: &PolicyRow<'_>) -> bool {
    let was_ended = matches!(row.standing_before, Some(Standing::Cancelled | Standing::Superseded));
    if row.has_ended || was_ended {
        return false;
    }

    let Some(stored) = tx.working_copy(&row.recorded.uid) else { return false };
    let today = tx.calendars().today();
    !stored.is_canceled() && Timeline::of(stored.object()).last.is_none_or(|last| last >= today)
}

/// Publishes a canceled policy's start again.
fn reinstate_policy(
    tx: &mut Transaction<'_>,
    uid: &str,
    warnings: &mut Vec<Warning>,
) -> Result<(), CommandError> {
    let mut payload = store::original_terms(tx, uid).unwrap_or_default();
    payload.retain(|name, _| name == "policy_id" || name == "start_date");
    let publication = PolicyEvent::new(PolicyKind::Start, payload)?;
    store::write(tx, uid, Change::Publish(&publication), Object::clone, warnings)?;
    Ok(())
}
