//! Applies a publication without a base. One with a time or an ETag gets an outcome for each field.

use serde_json::Value;

use super::{events, sender};
use crate::base::error::{CommandError, Condition, Object, Written};
use crate::events::event::unflatten;
use crate::events::status::Status;
use crate::policy::fields::SUSPENDED;
use crate::policy::outcomes::OutcomeKind::{Applied, Pending};
use crate::policy::sender_time::{self, Sender};
use crate::policy::write_back::record_of;
use crate::policy::{PolicyEvent, STATUS, amendments, paths};
use crate::state::rules::meetings;
use crate::write::interpret::Change;
use crate::write::transaction::Transaction;

/// Writes the fields that no later publication of the same source has set.
pub(crate) fn publish(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
) -> Result<Written, CommandError> {
    let untimed = || matches!(request.condition, Condition::Matches(_)).then(Sender::default);
    let Some(mut sender) = sender::load(tx, request, None).or_else(untimed) else {
        return events::publish(tx, request);
    };
    let (uid, today, first_new) = (request.uid(), tx.calendars().today(), tx.log().graph().len());
    meetings::check_visible(tx.log(), tx.calendars(), tx.actor(), &uid)?;
    let event = tx.event(&uid).map(|copy| copy.event.into_object()).unwrap_or_default();
    let (mut kind, mut fields) = (request.kind, paths::flatten(request.fields())?);
    let (from, begun) = (paths::from_day(&fields), amendments::begun(&event, today));
    // Without a day, a stay begins today, and another field corrects the amendment that supplies it.
    let aliases = |path: &str| {
        let supplier = begun.iter().rfind(|(_, amendment)| amendments::sets(amendment, path));
        let day = if path == SUSPENDED.name { Some(today) } else { supplier.map(|(day, _)| *day) };
        vec![paths::target(path, from), paths::target(path, from.or(day))]
    };
    let mut outcomes = match event.is_empty() {
        true => Vec::new(),
        false => sender_time::drop_superseded(&mut kind, &mut fields, &event, &sender, &aliases),
    };
    let mut written = if outcomes.is_empty() {
        events::publish(tx, request)?
    } else if sender_time::is_empty(kind, &fields) {
        let nothing = events::write(tx, &uid, Change::Fields([].into()), &request.condition)?;
        Written { pending: false, warnings: request.warnings.clone(), ..nothing }
    } else {
        let rest = request.with_fields(kind, &fields)?;
        events::publish(tx, &PolicyEvent { warnings: request.warnings.clone(), ..rest })?
    };
    // A field that only repeats the adopted value does not wait with the others.
    let record = tx.policy(&uid);
    let terms = |event: &Object| {
        let mut terms = unflatten(&record_of(&amendments::on(event, from.unwrap_or(today)), event));
        terms.insert(STATUS.into(), Status::has_cancellation(event).into());
        Value::Object(terms)
    };
    let versions =
        record.protected().map(|adopted| [adopted, record.working().event.object()].map(terms));
    for path in sender_time::set_by(kind, &fields) {
        sender.record(&aliases(path));
        let pointer = format!("/{path}");
        let differs = |[old, new]: &[Value; 2]| old.pointer(&pointer) != new.pointer(&pointer);
        let is_pending = versions.as_ref().map_or(written.pending, differs);
        outcomes.push(if is_pending { Pending } else { Applied }.of(path, None));
    }
    drop(record);
    sender::store(tx, &uid, sender, first_new);
    tx.report(outcomes, false, &mut written.warnings);
    Ok(written)
}
