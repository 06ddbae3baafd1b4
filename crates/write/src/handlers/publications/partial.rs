//! Writes what is left of a publication after some of its fields were dropped, and finds the outcomes of the written ones.

use fasti_base::error::{CommandError, Object, Written};
use fasti_events::event::{Flat, unflatten};
use fasti_events::status::Status;
use fasti_policy::outcomes::OutcomeKind::{Applied, Pending};
use fasti_policy::write_back::record_of;
use fasti_policy::{FieldOutcome, PolicyEvent, PolicyKind, STATUS, amendments, paths, sender_time};
use jiff::civil::Date;
use serde_json::Value;

use super::applying;
use crate::handlers::events;
use crate::interpret::Change;
use crate::transaction::Transaction;

/// A policy's terms on one day, as in a payload.
struct Terms {
    adopted: Value,
    /// With the changes that await approval.
    working: Value,
}

/// Writes these fields in place of the request's. If there are none, its condition is still checked.
pub(super) fn apply(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
    kind: PolicyKind,
    fields: &Flat,
) -> Result<Written, CommandError> {
    let warnings = request.warnings.clone();
    if sender_time::is_empty(kind, fields) {
        let no_change = Change::Fields([].into());
        let unchanged = events::write(tx, &request.uid(), no_change, &request.condition)?;
        return Ok(Written { pending: false, warnings, ..unchanged });
    }

    let rest = request.with_fields(kind, fields)?;
    applying::apply(tx, &PolicyEvent { warnings, ..rest })
}

/// The outcome of each written field. One that only repeats the adopted value does not wait with the others.
pub(super) fn outcomes(
    tx: &Transaction<'_>,
    written: &Written,
    kind: PolicyKind,
    fields: &Flat,
) -> Vec<FieldOutcome> {
    let day = paths::from_day(fields).unwrap_or(tx.calendars().today());
    let terms = adopted_and_working_terms(tx, &written.uid, day);

    // A draft or a revoked policy binds no office, so even a value that was only repeated awaits approval.
    let record = tx.policy(&written.uid);
    let is_unadopted = record.lifecycle.is_hidden() || record.lifecycle.is_refused();

    let outcome_of = |path: &str| {
        let pointer = format!("/{path}");
        let is_pending = match &terms {
            Some(Terms { adopted, working }) => {
                adopted.pointer(&pointer) != working.pointer(&pointer)
            }
            None => written.pending || is_unadopted,
        };
        let outcome = if is_pending { Pending } else { Applied };
        outcome.of(path, None)
    };
    sender_time::set_by(kind, fields).map(outcome_of).collect()
}

/// `None` if the policy has no adopted version that is kept apart from its working copy.
fn adopted_and_working_terms(tx: &Transaction<'_>, uid: &str, day: Date) -> Option<Terms> {
    let record = tx.policy(uid);
    let adopted = terms_on(record.version_to_restore()?, day);
    let working = terms_on(record.working().event.object(), day);
    Some(Terms { adopted, working })
}

fn terms_on(event: &Object, day: Date) -> Value {
    let mut terms = unflatten(&record_of(&amendments::on(event, day), event));
    terms.insert(STATUS.into(), Status::has_cancellation(event).into());
    Value::Object(terms)
}
