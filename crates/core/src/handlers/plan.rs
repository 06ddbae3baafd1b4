//! Dry runs of retention changes and erasures.

use super::expiry::{Expiry, assess};
use crate::command::{PlanErasure, PlanRetention};
use crate::error::CommandError;
use crate::ledger::Ledger;
use crate::model::{ErasurePlan, KeepReason};

/// Events per page. Other requests run between pages.
const PAGE: usize = 128;
const TITLE_CHARS_MAX: usize = 80;

/// `clock` is a Unix time in milliseconds.
pub(crate) fn retention(
    ledger: &Ledger,
    PlanRetention { edit, after }: PlanRetention,
    clock: i64,
) -> Result<(ErasurePlan, Option<String>), CommandError> {
    let (mut rules, clock) = (ledger.retention_rules(), clock.div_euclid(1000));
    rules.apply(ledger.keep_statement(edit)?);
    let mut uids = ledger.events_after(&after, PAGE);
    let mut plan = ErasurePlan::default();
    for uid in &uids {
        match assess(ledger, &rules, uid, clock) {
            Expiry::Distant => {}
            Expiry::Kept(reason) => add_kept(&mut plan, ledger, uid, reason),
            Expiry::At { second, .. } if second > clock => {
                add_kept(&mut plan, ledger, uid, KeepReason::ExpiresSoon);
            }
            Expiry::At { .. } => add_erased(&mut plan, ledger, uid),
            // A new rule makes the office decide again.
            Expiry::Requested => add_kept(&mut plan, ledger, uid, KeepReason::Private),
        }
    }
    Ok((plan, uids.pop_last()))
}

pub(crate) fn erasure(ledger: &Ledger, request: &PlanErasure) -> Result<ErasurePlan, CommandError> {
    ledger.check_erasable(&request.uids)?;
    let mut plan = ErasurePlan::default();
    request.uids.iter().for_each(|uid| add_erased(&mut plan, ledger, uid));
    Ok(plan)
}

pub(super) fn add_erased(plan: &mut ErasurePlan, ledger: &Ledger, uid: &str) {
    plan.erased.add(uid, title(ledger, uid));
    if has_approvals(ledger, uid) {
        plan.approvals.push(uid.to_owned());
    }
}

pub(super) fn add_kept(plan: &mut ErasurePlan, ledger: &Ledger, uid: &str, reason: KeepReason) {
    plan.kept.entry(reason).or_default().add(uid, title(ledger, uid));
}

pub(super) fn has_approvals(ledger: &Ledger, uid: &str) -> bool {
    ledger.approvals.policies.get(uid).is_some_and(|policy| !policy.said.is_empty())
}

fn title(ledger: &Ledger, uid: &str) -> String {
    let view = ledger.event(uid);
    let title = view.as_ref().and_then(|view| view.event.get("title")?.as_str());
    title.unwrap_or_default().chars().take(TITLE_CHARS_MAX).collect()
}
