//! Dry runs of retention changes and erasures: lists the events that each would erase or keep, and writes nothing.
//!
//! [`Rules`] is a snapshot of the retention periods and legal holds. A hold that is stored under a title or a policy ID applies to
//! the IDs that this matches: see `rules::stored::hold_aliases`.

use fasti_base::error::CommandError;
use fasti_base::person::PersonRole;
use fasti_events::place::is_calendar;
use fasti_model::command::{KeepEdit, PlanErasure};
use fasti_model::lists::Page;
use fasti_model::{ErasureAction, KeepReason, ListedPlan, PlannedEvent, RetentionPreview};
use fasti_policy::parts;
use fasti_query::views;
use fasti_replication::bodies::retention::{Keep, Kept};
use fasti_state::retention::Rules;
use fasti_state::rules::expiry::{Expiry, assess};
use fasti_state::rules::stored::hold_aliases;
use fasti_state::rules::{holds, permissions, policies};

use super::retention::{self, Resolution};
use crate::transaction::Transaction;

/// Events per page. Other requests run between pages.
const PAGE: usize = 128;
/// Bounds a page of a plan. Ordinary titles are far shorter.
const TITLE_CHARS_MAX: usize = 1000;

/// Previews an edit for one page of events: those whose UIDs follow `after`. A release ends the hold with the reason `only`, or else all.
pub fn retention(
    tx: &Transaction<'_>,
    edit: KeepEdit,
    only: Option<&String>,
    after: &str,
) -> Result<(RetentionPreview, Page<PlannedEvent>), CommandError> {
    let state = tx.state();
    let clock = tx.time().div_euclid(1000);
    let name = edit.what.clone();
    let changes_hold = edit.hold.is_some();
    let Resolution { statements, matched, released, warnings } =
        retention::resolve(tx, edit, only)?;

    let rules = rules_after(tx, &statements);
    let is_edited = |id: &Kept| *id == name || matched.contains(id);
    let mut edited_holds = with_new_holds(tx, &statements);
    edited_holds.holds.retain(|id, _| changes_hold && is_edited(id));

    let mut uids = state.calendars.projection().events_after(after, PAGE);
    let mut plan = ListedPlan::default();
    let mut held = 0;
    for uid in &uids {
        // Count the events that the edit's holds cover. A policy's meetings and dates (its *parts*) are not events of their own.
        if !holds::on_event(state, &edited_holds, uid).is_empty() && !parts::is_part(uid) {
            held += 1;
        }
        match assess(state, &rules, uid, clock) {
            Expiry::Distant => {}
            Expiry::Kept(reason) => add_kept(&mut plan, tx, uid, reason),
            Expiry::At { second, .. } if second > clock => {
                add_kept(&mut plan, tx, uid, KeepReason::ExpiresSoon);
            }
            Expiry::At { .. } => add_erased(&mut plan, tx, planned(tx, uid, ErasureAction::Erase)),
            // The office of a private event has asked for its erasure. A new rule makes that office decide again.
            Expiry::Requested => add_kept(&mut plan, tx, uid, KeepReason::Private),
        }
    }

    let ids = matched.iter().map(|(Kept::Calendar(id) | Kept::Event(id))| id.clone());
    let etag = retention::etag(tx);
    Ok((
        RetentionPreview {
            plan: plan.summary,
            matched: ids.collect(),
            held,
            released,
            etag,
            warnings,
        },
        Page { items: plan.events, next: uids.pop_last() },
    ))
}

/// The rules as they would be after these statements.
fn rules_after(tx: &Transaction<'_>, statements: &[Keep]) -> Rules {
    let mut rules = tx.calendars().retention().stored_rules(tx.log());
    for statement in statements {
        rules.apply(statement.clone());
    }

    // Aliases can put a hold back on a released ID, so the statements are applied again.
    let mut rules = hold_aliases::apply(tx.state(), rules);
    for statement in statements {
        rules.apply(statement.clone());
    }
    rules
}

/// The current rules with the holds that these statements place. A hold that they end stays, so that its events can be counted.
fn with_new_holds(tx: &Transaction<'_>, statements: &[Keep]) -> Rules {
    let mut rules = holds::rules(tx.state());
    for statement in statements.iter().filter(|statement| statement.hold.is_some()) {
        rules.apply(statement.clone());
    }
    rules
}

/// Lists what an erasure would remove, without writing. Only an operator may ask.
pub fn erasure(tx: &Transaction<'_>, request: &PlanErasure) -> Result<ListedPlan, CommandError> {
    tx.actor().require(PersonRole::Operator, "erase events")?;
    permissions::check_erasure(tx.state(), &request.uids)?;
    let mut plan = ListedPlan::default();
    for uid in &request.uids {
        add_erased(&mut plan, tx, planned(tx, uid, ErasureAction::Erase));
    }
    Ok(plan)
}

/// Lists an event that loses its entries, and notes if that voids approvals.
pub(super) fn add_erased(plan: &mut ListedPlan, tx: &Transaction<'_>, event: PlannedEvent) {
    if policies::has_signatures(tx.state(), &event.uid) {
        plan.summary.approvals.push(event.uid.clone());
    }
    plan.add(event);
}

pub(super) fn add_kept(plan: &mut ListedPlan, tx: &Transaction<'_>, uid: &str, reason: KeepReason) {
    plan.add(PlannedEvent { reason: Some(reason), ..planned(tx, uid, ErasureAction::Keep) });
}

/// Describes an event for a plan. Every operator gets the date and the calendar, which decide retention. The title may be
/// private to another user.
pub(super) fn planned(tx: &Transaction<'_>, uid: &str, action: ErasureAction) -> PlannedEvent {
    let title = views::title(tx.state(), tx.actor(), uid);
    let event = if is_calendar(uid) { None } else { tx.working_copy(uid) };
    let span = event.as_ref().and_then(|event| event.schedule().local_span());
    PlannedEvent {
        uid: uid.to_owned(),
        title: title.chars().take(TITLE_CHARS_MAX).collect(),
        date: span.map(|(start, _)| start.date().to_string()),
        calendar: event.map(|event| event.calendar().to_owned()),
        action,
        reason: None,
        _non_exhaustive: (),
    }
}
