//! Dry runs of retention changes and erasures.

use fasti_base::error::CommandError;
use fasti_base::person::UserRole;
use fasti_events::place::is_calendar;
use fasti_policy::parts;

use super::retention::{self, Resolution};
use crate::model::command::{KeepEdit, PlanErasure};
use crate::model::lists::Page;
use crate::model::{ErasureAction, KeepReason, ListedPlan, PlannedEvent, RetentionPreview};
use crate::query::views;
use crate::state::retention::{Kept, Rules};
use crate::state::rules::expiry::{Expiry, assess};
use crate::state::rules::{hold_aliases, holds, permissions, policies};
use crate::write::transaction::Transaction;

/// Events per page. Other requests run between pages.
const PAGE: usize = 128;
/// Bounds a page of a plan. Ordinary titles are far shorter.
const TITLE_CHARS_MAX: usize = 1000;

pub(crate) fn retention(
    tx: &Transaction<'_>,
    edit: KeepEdit,
    only: Option<&String>,
    after: &str,
) -> Result<(RetentionPreview, Page<PlannedEvent>), CommandError> {
    let log = tx.log();
    let calendars = tx.calendars();
    let clock = tx.time().div_euclid(1000);
    let name = edit.what.clone();
    let changes_hold = edit.hold.is_some();
    let Resolution { statements, matched, released, warnings } =
        retention::resolve(tx, edit, only)?;

    // The rules as they would be after the edit.
    let apply = |mut rules: Rules| {
        statements.iter().for_each(|statement| rules.apply(statement.clone()));
        rules
    };
    let stored = apply(calendars.retention().stored_rules(log.graph()));
    // The second pass ends the aliases of released IDs.
    let rules = apply(hold_aliases::apply(log, calendars, stored));

    // The holds that the edit places or releases.
    let mut changed = holds::rules(log, calendars);
    for statement in statements.iter().filter(|statement| statement.hold.is_some()) {
        changed.apply(statement.clone());
    }
    if changes_hold {
        changed.holds.retain(|id, _| *id == name || matched.contains(id));
    } else {
        changed.holds.clear();
    }

    let mut uids = calendars.projection().events_after(after, PAGE);
    let mut plan = ListedPlan::default();
    let mut held = 0;
    for uid in &uids {
        if !holds::on_event(log, calendars, &changed, uid).is_empty() && !parts::is_part(uid) {
            held += 1;
        }
        match assess(log, calendars, &rules, uid, clock) {
            Expiry::Distant => {}
            Expiry::Kept(reason) => add_kept(&mut plan, tx, uid, reason),
            Expiry::At { second, .. } if second > clock => {
                add_kept(&mut plan, tx, uid, KeepReason::ExpiresSoon);
            }
            Expiry::At { .. } => add_erased(&mut plan, tx, planned(tx, uid, ErasureAction::Erase)),
            // A new rule makes the office decide again.
            Expiry::Requested => add_kept(&mut plan, tx, uid, KeepReason::Private),
        }
    }

    let ids = matched.iter().map(|(Kept::Calendar(id) | Kept::Event(id))| id.clone());
    Ok((
        RetentionPreview { plan: plan.summary, matched: ids.collect(), held, released, warnings },
        Page { items: plan.events, next: uids.pop_last() },
    ))
}

pub(crate) fn erasure(
    tx: &Transaction<'_>,
    request: &PlanErasure,
) -> Result<ListedPlan, CommandError> {
    tx.actor().require(UserRole::Operator, "erase events")?;
    permissions::check_erasure(tx.log(), tx.calendars(), &request.uids)?;
    let mut plan = ListedPlan::default();
    for uid in &request.uids {
        add_erased(&mut plan, tx, planned(tx, uid, ErasureAction::Erase));
    }
    Ok(plan)
}

pub(super) fn add_erased(plan: &mut ListedPlan, tx: &Transaction<'_>, event: PlannedEvent) {
    if policies::has_signatures(tx.log(), tx.calendars(), &event.uid) {
        plan.summary.approvals.push(event.uid.clone());
    }
    plan.add(event);
}

pub(super) fn add_kept(plan: &mut ListedPlan, tx: &Transaction<'_>, uid: &str, reason: KeepReason) {
    plan.add(PlannedEvent { reason: Some(reason), ..planned(tx, uid, ErasureAction::Keep) });
}

/// Every operator gets the date and the calendar, which decide retention. The title may be private to another user.
pub(super) fn planned(tx: &Transaction<'_>, uid: &str, action: ErasureAction) -> PlannedEvent {
    let title = views::title(tx.log(), tx.calendars(), tx.actor(), uid);
    let event = if is_calendar(uid) { None } else { tx.working_copy(uid) };
    let span = event.as_ref().and_then(|event| event.schedule().local_span());
    PlannedEvent {
        uid: uid.to_owned(),
        title: title.chars().take(TITLE_CHARS_MAX).collect(),
        date: span.map(|(start, _)| start.date().to_string()),
        calendar: event.map(|event| event.calendar().to_owned()),
        action,
        reason: None,
    }
}
