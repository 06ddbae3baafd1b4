//! Dry runs of retention changes and erasures.

use super::retention::{self, Resolution};
use crate::base::error::CommandError;
use crate::model::command::{KeepEdit, PlanErasure};
use crate::model::{ErasurePlan, KeepReason, RetentionPreview};
use crate::policy::parts;
use crate::query::views;
use crate::state::present::Access;
use crate::state::retention::{Kept, Rules};
use crate::state::rules::expiry::{Expiry, assess};
use crate::state::rules::{hold_aliases, holds, meetings, permissions, policies};
use crate::write::transaction::Transaction;

/// Events per page. Other requests run between pages.
const PAGE: usize = 128;
const TITLE_CHARS_MAX: usize = 80;

pub(crate) fn retention(
    tx: &Transaction<'_>,
    edit: KeepEdit,
    only: Option<&String>,
    after: &str,
) -> Result<(RetentionPreview, Option<String>), CommandError> {
    let (log, calendars, clock) = (tx.log(), tx.calendars(), tx.time().div_euclid(1000));
    let (name, changes_hold) = (edit.what.clone(), edit.hold.is_some());
    let Resolution { statements, matched, released, warnings } =
        retention::resolve(tx, edit, only)?;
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
    changed.holds.retain(|what, _| changes_hold && (*what == name || matched.contains(what)));
    let is_counted = |uid: &str| match meetings::access(log, calendars, tx.actor(), uid) {
        Access::Full => !parts::is_part(uid),
        // The count must not reveal another user's private calendar.
        Access::Busy => !matched.is_empty(),
        Access::None => false,
    };
    let mut uids = calendars.projection().events_after(after, PAGE);
    let ids = matched.iter().map(|(Kept::Calendar(id) | Kept::Event(id))| id.clone());
    let (mut plan, mut held) = (ErasurePlan::default(), 0);
    for uid in &uids {
        if !holds::on_event(log, calendars, &changed, uid).is_empty() && is_counted(uid) {
            held += 1;
        }
        match assess(log, calendars, &rules, uid, clock) {
            Expiry::Distant => {}
            Expiry::Kept(reason) => add_kept(&mut plan, tx, uid, reason),
            Expiry::At { second, .. } if second > clock => {
                add_kept(&mut plan, tx, uid, KeepReason::ExpiresSoon);
            }
            Expiry::At { .. } => add_erased(&mut plan, tx, uid),
            // A new rule makes the office decide again.
            Expiry::Requested => add_kept(&mut plan, tx, uid, KeepReason::Private),
        }
    }
    Ok((
        RetentionPreview { plan, matched: ids.collect(), held, released, warnings },
        uids.pop_last(),
    ))
}

pub(crate) fn erasure(
    tx: &Transaction<'_>,
    request: &PlanErasure,
) -> Result<ErasurePlan, CommandError> {
    permissions::check_erasure(tx.log(), tx.calendars(), &request.uids)?;
    let mut plan = ErasurePlan::default();
    request.uids.iter().for_each(|uid| add_erased(&mut plan, tx, uid));
    Ok(plan)
}

pub(super) fn add_erased(plan: &mut ErasurePlan, tx: &Transaction<'_>, uid: &str) {
    plan.erased.add(uid, title(tx, uid));
    if policies::has_signatures(tx.log(), tx.calendars(), uid) {
        plan.approvals.push(uid.to_owned());
    }
}

pub(super) fn add_kept(
    plan: &mut ErasurePlan,
    tx: &Transaction<'_>,
    uid: &str,
    reason: KeepReason,
) {
    plan.kept.entry(reason).or_default().add(uid, title(tx, uid));
}

pub(super) fn title(tx: &Transaction<'_>, uid: &str) -> String {
    views::title(tx.log(), tx.calendars(), tx.actor(), uid).chars().take(TITLE_CHARS_MAX).collect()
}
