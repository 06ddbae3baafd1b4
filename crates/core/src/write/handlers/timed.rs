//! Applies a publication that has a time and no base.

use super::events;
use super::sender::Sender;
use crate::base::error::{CommandError, Written};
use crate::policy::fields::SUSPENDED;
use crate::policy::outcomes::OutcomeKind;
use crate::policy::sender_time::{self, Order as _};
use crate::policy::{PolicyEvent, amendments, paths};
use crate::state::rules::meetings;
use crate::write::interpret::Change;
use crate::write::transaction::Transaction;

/// Writes the fields that no later publication of the same source has set.
pub(crate) fn publish(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
) -> Result<Written, CommandError> {
    let Some(mut sender) = Sender::of(tx, request, None) else {
        return events::publish(tx, request);
    };
    let (uid, today) = (request.uid(), tx.calendars().today());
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
    let is_whole = outcomes.is_empty();
    for path in sender_time::set_by(kind, &fields) {
        sender.record(&aliases(path));
        outcomes.push(OutcomeKind::Applied.of(path, None));
    }
    let stamps = sender.into_stamps();
    let mut written = if is_whole {
        events::publish(tx, request)?
    } else if sender_time::is_empty(kind, &fields) {
        let nothing = events::write(tx, &uid, Change::Fields([].into()), &request.condition)?;
        Written { pending: false, warnings: request.warnings.clone(), ..nothing }
    } else {
        let rest = request.with_fields(kind, &fields)?;
        events::publish(tx, &PolicyEvent { warnings: request.warnings.clone(), ..rest })?
    };
    stamps.store(tx);
    tx.report(outcomes, &mut written);
    Ok(written)
}
