//! Commands that propose, approve and withdraw policies.
//!
//! An approval contains the content that it approves, so it can be shown and proved after any edit.

use std::collections::BTreeSet;

use super::events::write;
use crate::approvals::{Approval, Approve, FourEyes, Propose, SUPERSEDED_MAX, Withdraw, content};
use crate::error::{CommandError, Condition, Object, invalid};
use crate::interpret::{Change, check_condition};
use crate::rules::permissions::{
    check_admin, check_approver, check_four_eyes, check_public, check_withdrawal,
};
use crate::rules::policies;
use crate::state::working_copy::WorkingCopy;
use crate::transaction::Transaction;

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
    let mut superseded = BTreeSet::new();
    for other in supersedes {
        let other = policies::find(tx.log(), tx.calendars(), other)?.uid;
        if other == policy.uid {
            return Err(invalid("supersedes", "a policy can't take the place of itself"));
        }
        superseded.insert(other);
    }
    if superseded.len() > SUPERSEDED_MAX {
        let problem = format!("an approval supersedes at most {SUPERSEDED_MAX} policies");
        return Err(invalid("supersedes", problem));
    }
    sign(tx, policy, superseded)
}

pub(crate) fn withdraw(tx: &mut Transaction<'_>, id: &str) -> Result<(), CommandError> {
    let uid = policies::find(tx.log(), tx.calendars(), id)?.uid;
    check_withdrawal(tx.log(), tx.calendars(), tx.actor(), &uid)?;
    tx.append(Approval::Withdraw(Withdraw { uid })).map(drop)
}

pub(crate) fn set_four_eyes(
    tx: &mut Transaction<'_>,
    setting: FourEyes,
) -> Result<(), CommandError> {
    check_admin(tx.log(), "say whether policies take four eyes")?;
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
    tx.append(Approval::Approve(Approve { uid, content, supersedes })).map(drop)
}
