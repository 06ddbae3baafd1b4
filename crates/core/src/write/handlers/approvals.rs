//! Commands that propose, approve and withdraw policies.
//!
//! An approval contains the content that it approves, so it can be shown and proved after any edit.

use std::collections::BTreeSet;

use super::claims;
use super::events::write;
use super::submission::{ENTRY_OVERHEAD, predecessor};
use crate::base::error::{CommandError, Condition, Object, invalid};
use crate::base::level::Feature;
use crate::policy::TIMELINES;
use crate::replication::statement::Role;
use crate::state::approvals::{
    Approval, Approve, FourEyes, Propose, REASON_BYTES_MAX, REJECTIONS, Reject, SUPERSEDED_MAX,
    Withdraw, content,
};
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::rules::adoption::{Basis, Scope};
use crate::state::rules::conflicts::outdated;
use crate::state::rules::permissions::{
    check_admin, check_approver, check_four_eyes, check_public, check_withdrawal,
    withdraws_as_proposer,
};
use crate::state::rules::{effective, policies};
use crate::write::interpret::{Change, check_condition, check_not_part};
use crate::write::transaction::Transaction;

pub(crate) fn propose(
    tx: &mut Transaction<'_>,
    id: &str,
    condition: &Condition,
) -> Result<(), CommandError> {
    let WorkingCopy { uid, event, .. } = find_public(tx, id, condition)?;
    tx.append(Approval::Propose(Propose { uid, content: content(event.object()) })).map(drop)
}

pub(crate) fn approve(
    tx: &mut Transaction<'_>,
    id: &str,
    supersedes: &[String],
    condition: &Condition,
) -> Result<(), CommandError> {
    check_approver(tx.log(), tx.actor(), "approve policies")?;
    let policy = find_public(tx, id, condition)?;
    check_four_eyes(tx.log(), tx.calendars(), tx.actor(), &policy.uid)?;
    if let Some(found) = outdated::open(Scope::now(tx.log(), tx.calendars()), &policy.uid).first() {
        return Err(CommandError::NotAllowed(format!(
            "{}; ask its author to resolve that conflict before you approve",
            found.problem()
        )));
    }
    let mut superseded = BTreeSet::from_iter(predecessor(tx, &policy.uid, policy.event.object())?);
    for other in supersedes {
        let other = policies::find(tx.log(), tx.calendars(), other)?.uid;
        if other == policy.uid {
            return Err(invalid("supersedes", "a policy cannot supersede itself"));
        }
        superseded.insert(other);
    }
    if superseded.len() > SUPERSEDED_MAX {
        let problem = format!("an approval can supersede at most {SUPERSEDED_MAX} policies");
        return Err(invalid("supersedes", problem));
    }
    sign(tx, policy, superseded)
}

pub(crate) fn withdraw(tx: &mut Transaction<'_>, id: &str) -> Result<(), CommandError> {
    let uid = policies::find(tx.log(), tx.calendars(), id)?.uid;
    check_withdrawal(tx.log(), tx.calendars(), tx.actor(), &uid)?;
    // A plain withdrawal from an approving office would count as an approver's decision.
    let retracts = tx.log().has_role(Role::Approver)
        && withdraws_as_proposer(tx.log(), tx.calendars(), tx.actor(), &uid);
    let statement = if retracts { Approval::Retract } else { Approval::Withdraw };
    tx.append(statement(Withdraw { uid })).map(drop)
}

/// Ends this office's proposal, and nothing else.
pub(crate) fn retract(tx: &mut Transaction<'_>, id: &str) -> Result<(), CommandError> {
    let (log, calendars) = (tx.log(), tx.calendars());
    let uid = policies::find(log, calendars, id)?.uid;
    log.levels().require(log.graph(), REJECTIONS)?;
    if !withdraws_as_proposer(log, calendars, tx.actor(), &uid) {
        return Err(CommandError::NotAllowed(format!(
            "you have no open proposal for policy {id:?}"
        )));
    }
    tx.append(Approval::Retract(Withdraw { uid })).map(drop)
}

/// Withdraws the policy, even if it has an open proposal.
pub(crate) fn revoke(tx: &mut Transaction<'_>, id: &str) -> Result<(), CommandError> {
    check_approver(tx.log(), tx.actor(), "withdraw policies")?;
    let uid = find_public(tx, id, &Condition::Always)?.uid;
    let record = tx.policy(&uid);
    if record.is_revoked {
        return Err(CommandError::NotAllowed(format!("policy {id:?} is already withdrawn")));
    }
    if record.basis != Basis::Approved {
        tx.log().levels().require(
            tx.log().graph(),
            Feature { name: "withdrawing unapproved policies", ..TIMELINES },
        )?;
    }
    tx.append(Approval::Withdraw(Withdraw { uid })).map(drop)
}

/// Rejects the working copy. If a version is adopted, the working copy returns to it.
pub(crate) fn reject(
    tx: &mut Transaction<'_>,
    id: &str,
    reason: &str,
    condition: &Condition,
) -> Result<(), CommandError> {
    check_approver(tx.log(), tx.actor(), "reject policies")?;
    tx.log().levels().require(tx.log().graph(), REJECTIONS)?;
    let reason = reason.trim().to_owned();
    if !(1..=REASON_BYTES_MAX).contains(&reason.len()) {
        let problem = format!("expected an explanation of 1 to {REASON_BYTES_MAX} bytes");
        return Err(invalid("reason", problem));
    }
    let WorkingCopy { uid, event, .. } = find_public(tx, id, condition)?;
    let record = tx.policy(&uid);
    let policy = record.view();
    if !policy.can_be_rejected() {
        return Err(CommandError::NotAllowed(format!(
            "policy {:?} has no proposal or pending change to reject",
            policy.policy
        )));
    }
    let content = content(event.object());
    // The revert cannot be taken back, so the rejection must be known to fit first.
    if content.len() + uid.len() + reason.len() + ENTRY_OVERHEAD > tx.log().capacity().bytes {
        return Err(CommandError::NotAllowed(format!(
            "the change to policy {:?} is too large to record in a rejection; restore the approved version in the conflict list",
            policy.policy
        )));
    }
    if let Some(approved) = record.protected().filter(|_| policy.changed).cloned() {
        write(tx, &uid, Change::Revert(approved), &Condition::Always)?;
    }
    tx.append(Approval::Reject(Reject { uid, content, reason })).map(drop)
}

pub(crate) fn set_four_eyes(
    tx: &mut Transaction<'_>,
    setting: FourEyes,
) -> Result<(), CommandError> {
    check_admin(tx.log(), "change the four-eyes rule")?;
    if tx.calendars().approvals().take_four_eyes(tx.log().graph()) != setting.on {
        tx.append(setting)?;
    }
    Ok(())
}

/// Restores one of several approved versions, and approves it alone.
pub(super) fn approve_again(
    tx: &mut Transaction<'_>,
    uid: &str,
    content: Object,
) -> Result<(), CommandError> {
    check_approver(tx.log(), tx.actor(), "approve policies")?;
    check_public(tx.calendars(), uid)?;
    write(tx, uid, Change::Revert(content), &Condition::Always)?;
    let policy = policies::find(tx.log(), tx.calendars(), uid)?;
    sign(tx, policy, BTreeSet::new())
}

fn find_public(
    tx: &Transaction<'_>,
    id: &str,
    condition: &Condition,
) -> Result<WorkingCopy, CommandError> {
    let policy = policies::find(tx.log(), tx.calendars(), id)?;
    check_not_part(tx.calendars(), &policy.uid)?;
    check_condition(condition, Some(&policy))?;
    check_public(tx.calendars(), &policy.uid)?;
    Ok(policy)
}

fn sign(
    tx: &mut Transaction<'_>,
    WorkingCopy { uid, event, .. }: WorkingCopy,
    supersedes: BTreeSet<String>,
) -> Result<(), CommandError> {
    let (content, supersedes) = (content(event.object()), supersedes.into_iter().collect());
    let before = effective::scheduled(tx.log(), tx.calendars(), &uid);
    tx.append(Approval::Approve(Approve { uid: uid.clone(), content, supersedes }))?;
    claims::follow_change(tx, &uid, before.as_ref(), &event)
}
