//! Commands that propose, approve and withdraw policies.
//!
//! An approval contains the content that it approves, so it can be shown and proved after any edit.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::level::Feature;
use fasti_events::policy_terms::Policy;
use fasti_policy::fields::REVIEW;
use fasti_policy::selection::{combine, covers, key_of};
use fasti_policy::{TIMELINES, marks};
use fasti_replication::statement::Role;

use super::selection::{Selection, check_order, keys};
use crate::model;
use crate::state::approvals::{
    Approval, FourEyes, Propose, REASON_BYTES_MAX, REJECTIONS, Reject, SUPERSEDED_MAX, Withdraw,
    content,
};
use crate::state::calendars::working_copy::{WorkingCopy, remove_derived};
use crate::state::rules::conflicts::{outdated, rejected};
use crate::state::rules::permissions::{
    check_admin, check_approver, check_public, check_withdrawal, withdraws_as_proposer,
};
use crate::state::rules::{effective, four_eyes, policies};
use crate::write::handlers::adoption::carry;
use crate::write::handlers::adoption::submission::{ENTRY_OVERHEAD, predecessor, sign};
use crate::write::handlers::events::write;
use crate::write::handlers::rooms::claims;
use crate::write::interpret::{Change, Interpretation, check_condition, check_not_part};
use crate::write::transaction::Transaction;

pub(crate) fn propose(
    tx: &mut Transaction<'_>,
    id: &str,
    condition: &Condition,
) -> Result<(), CommandError> {
    let WorkingCopy { uid, event, .. } = find_public(tx, id, condition)?;
    tx.append(Approval::Propose(Propose { uid, content: content(event.object()) })).map(drop)
}

/// Approves the working copy, or the adopted version with only some of the pending changes.
pub(crate) fn approve(
    tx: &mut Transaction<'_>,
    model::Approve { policy: id, supersedes, condition }: &model::Approve,
    only: Option<Selection<'_>>,
) -> Result<(), CommandError> {
    check_approver(tx.log(), tx.actor(), "approve policies")?;
    let uid = find_public(tx, id, condition)?.uid;
    let record = tx.policy(&uid);
    let selected = only.map(|only| only.resolve(&record)).transpose()?;
    four_eyes::check(&record, tx.actor(), selected.as_deref())?;
    let keys = selected.as_deref().map(keys);
    let is_decided = |path: &str| {
        keys.as_ref()
            .zip(key_of(path))
            .is_none_or(|(keys, part)| keys.iter().any(|key| covers(&part, key)))
    };
    let outdated = outdated::with_waiting(record.scope, &uid)
        .into_iter()
        .map(|found| (found.problem(), found.path()));
    let rejected = rejected::find(record.scope, &uid)
        .into_iter()
        .map(|found| (found.problem(&uid), found.path));
    if let Some((problem, _)) = outdated.chain(rejected).find(|(_, path)| is_decided(path)) {
        return Err(CommandError::NotAllowed(format!(
            "{problem}; ask its author to resolve that conflict before you approve"
        )));
    }
    check_order(&record, selected.as_deref().unwrap_or_default())?;
    let partial = keys.filter(|keys| keys.len() < record.pending().changes.len());
    let approved = match partial.zip(record.protected()) {
        Some((keys, adopted)) => combine(adopted, record.working().event.object(), &keys)?,
        None => record.working().event.object().clone(),
    };
    let mut superseded = BTreeSet::from_iter(predecessor(tx, &uid, &approved)?);
    for other in supersedes {
        let other = policies::find(tx.log(), tx.calendars(), other)?.uid;
        if other == uid {
            return Err(invalid("supersedes", "a policy cannot supersede itself"));
        }
        superseded.insert(other);
    }
    if superseded.len() > SUPERSEDED_MAX {
        let problem = format!("an approval can supersede at most {SUPERSEDED_MAX} policies");
        return Err(invalid("supersedes", problem));
    }
    let before = effective::scheduled(tx.log(), tx.calendars(), &uid);
    sign(tx, &uid, approved, superseded, before)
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
    check_approver(tx.log(), tx.actor(), "revoke policies")?;
    let uid = find_public(tx, id, &Condition::Always)?.uid;
    let record = tx.policy(&uid);
    if record.lifecycle.is_refused() {
        let problem = match record.stage() {
            model::PolicyStage::Proposed => {
                "is only proposed again; reject that proposal instead".into()
            }
            stage => format!("is already {stage}"),
        };
        return Err(CommandError::NotAllowed(format!("policy {id:?} {problem}")));
    }
    if !record.lifecycle.was_approved() {
        tx.log().levels().require(
            tx.log().graph(),
            Feature { name: "revoking unapproved policies", ..TIMELINES },
        )?;
    }
    tx.append(Approval::Withdraw(Withdraw { uid })).map(drop)
}

/// Rejects the working copy, or only some of the pending changes. What is rejected returns to the adopted version, if any.
pub(crate) fn reject(
    tx: &mut Transaction<'_>,
    model::Reject { policy: id, reason, condition }: &model::Reject,
    only: Option<Selection<'_>>,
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
    let keys = only.map(|only| only.resolve(&record)).transpose()?.as_deref().map(keys);
    let policy = record.view();
    if !policy.can_be_rejected() {
        return Err(CommandError::NotAllowed(format!(
            "policy {:?} has no proposal or pending change to reject",
            policy.policy
        )));
    }
    let working = event.object();
    let partial = keys.filter(|keys| keys.len() < record.pending().changes.len());
    let (content, restored) = match partial.zip(record.protected()) {
        None => (content(working), record.protected().filter(|_| policy.changed).cloned()),
        Some((keys, adopted)) => {
            let mut rest = combine(working, adopted, &keys)?;
            remove_derived(&mut rest);
            // As a published edit, the revert could change the published terms of a partly rejected amendment.
            if record.lifecycle.was_only_published() {
                rest[Policy::FIELD][REVIEW.name] = marks::PROPOSAL.into();
            }
            (content(&combine(adopted, working, &keys)?), Some(rest))
        }
    };
    // The revert cannot be taken back, so the rejection must be known to fit first.
    if content.len() + uid.len() + reason.len() + ENTRY_OVERHEAD > tx.log().capacity().bytes {
        return Err(CommandError::NotAllowed(format!(
            "the change to policy {:?} is too large to record in a rejection; restore the approved version in the conflict list",
            policy.policy
        )));
    }
    // Unlike other edits, the revert does not propose the changes that remain.
    if let Some(restored) = restored
        && let Interpretation::Edit(edit) =
            tx.interpret(&uid, Change::Revert(restored), &Condition::Always)?
    {
        let (_, effect) = carry::commit(tx, *edit)?;
        claims::follow_edit(tx, &uid, effect.before.as_ref(), &effect.after)?;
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
pub(crate) fn approve_again(
    tx: &mut Transaction<'_>,
    uid: &str,
    content: Object,
) -> Result<(), CommandError> {
    check_approver(tx.log(), tx.actor(), "approve policies")?;
    check_public(tx.calendars(), uid)?;
    write(tx, uid, Change::Revert(content), &Condition::Always)?;
    let policy = policies::find(tx.log(), tx.calendars(), uid)?;
    let before = effective::scheduled(tx.log(), tx.calendars(), uid);
    sign(tx, uid, policy.event.into_object(), BTreeSet::new(), before)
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
