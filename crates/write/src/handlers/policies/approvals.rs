//! Commands that propose, approve and revoke policies, and retract proposals.
//!
//! An approval contains the content that it approves, so it can be shown and proved after any edit.
//!
//! A [`selection`] limits a decision to some of the pending changes, each of which has a key.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::policy_terms::Policy;
use fasti_model::{Approve, SeenPolicy};
use fasti_policy::fields::REVIEW;
use fasti_policy::marks;
use fasti_policy::selection::{combine, covers, key_of};
use fasti_replication::bodies::approval::{
    Approval, FourEyes, Propose, REASON_BYTES_MAX, Reject, SUPERSEDED_MAX, Withdraw, content,
};
use fasti_replication::statement::Role;
use fasti_state::calendars::working_copy::{WorkingCopy, remove_derived};
use fasti_state::rules::conflicts::outdated::{self, Outdated};
use fasti_state::rules::conflicts::rejected;
use fasti_state::rules::four_eyes::{self, take_over};
use fasti_state::rules::permissions::{
    check_admin, check_approver, check_public, check_revocation, check_withdrawal,
    withdraws_as_proposer,
};
use fasti_state::rules::record::{PolicyRecord, pending};
use fasti_state::rules::{effective, policies, requests};

use super::selection::{self, check_order, keys};
use super::unasked;
use crate::handlers::adoption::carry;
use crate::handlers::adoption::submission::{ENTRY_OVERHEAD, predecessor, sign};
use crate::handlers::events::write;
use crate::handlers::rooms::claims;
use crate::interpret::{Change, Interpretation, check_condition, check_not_part};
use crate::transaction::Transaction;

/// With an ETag, the user has seen the text. The proposal then takes over other users' rejected edits.
pub fn propose(
    tx: &mut Transaction<'_>,
    id: &str,
    condition: &Condition,
) -> Result<(), CommandError> {
    let WorkingCopy { uid, event, .. } = find_public(tx, id, condition)?;
    let has_etag = matches!(condition, Condition::Matches(_));
    if has_etag && !take_over::offered(&tx.policy(&uid), tx.actor()).is_empty() {
        let salt = take_over::mark(tx.salt());
        tx.set_next_salt(Some(salt));
    }
    tx.append(Approval::Propose(Propose { uid, content: content(event.object()) })).map(drop)
}

/// Approves the working copy, or the adopted version with only some of the pending changes.
///
/// An ETag shows that the approver has seen the terms. Without one, more than a [single request](requests) needs a confirmation.
pub fn approve(
    tx: &mut Transaction<'_>,
    Approve { policy: id, supersedes, condition }: &Approve,
    only: Option<&[String]>,
) -> Result<(), CommandError> {
    check_approver(tx.log(), tx.actor(), "approve policies")?;
    let uid = find_public(tx, id, condition)?.uid;
    let record = tx.policy(&uid);
    let selected = only.map(|names| selection::resolve(&record, names)).transpose()?;
    let selected = selected.as_deref();

    four_eyes::check(&record, tx.actor(), selected)?;
    check_unblocked(&record, &outdated::with_waiting(record.scope, &uid), selected)?;
    check_order(&record, selected.unwrap_or_default())?;

    let version = version_with(&record, selected)?;
    let has_etag = matches!(condition, Condition::Matches(_));
    let mut effects = Vec::new();
    if !has_etag && !requests::is_single(&record, only) {
        effects.extend(unasked::changes(&record, &version));
    }
    if only.is_none() {
        effects.extend(unasked::retraction(&record));
    }
    tx.require_confirmation(effects)?;

    sign_version(tx, &uid, version, supersedes)
}

/// Refuses to approve a value that undoes a concurrent change, or that may have rejected passages.
pub(crate) fn check_unblocked(
    record: &PolicyRecord<'_>,
    outdated: &[Outdated],
    selected: Option<&[&pending::Change]>,
) -> Result<(), CommandError> {
    let is_approved = |path: &str| match (selected, key_of(path)) {
        (Some(changes), Some(part)) => changes.iter().any(|change| covers(&part, &change.key)),
        // The approval includes every field if there is no selection, and bookkeeping fields always.
        _ => true,
    };
    let rejected = rejected::find(record.scope, &record.uid);

    let problem = if let Some(found) = outdated.iter().find(|found| is_approved(&found.path())) {
        found.problem()
    } else if let Some(found) = rejected.iter().find(|found| is_approved(&found.path)) {
        found.problem(&record.uid)
    } else {
        return Ok(());
    };
    Err(CommandError::NotAllowed(format!(
        "{problem}; resolve that conflict before you approve, or approve one of its sides"
    )))
}

/// The adopted version with the selected changes. Without a selection, the working copy.
pub(crate) fn version_with(
    record: &PolicyRecord<'_>,
    selected: Option<&[&pending::Change]>,
) -> Result<Object, CommandError> {
    let working = record.working().event.object();
    match (selected, record.version_to_restore()) {
        (Some(changes), Some(adopted)) if changes.len() < record.pending().changes.len() => {
            combine(adopted, working, &keys(changes))
        }
        _ => Ok(working.clone()),
    }
}

/// Approves a version. It supersedes the policy that it names, and those with these IDs.
pub(crate) fn sign_version(
    tx: &mut Transaction<'_>,
    uid: &str,
    approved: Object,
    supersedes: &[String],
) -> Result<(), CommandError> {
    let mut superseded = BTreeSet::from_iter(predecessor(tx, uid, &approved)?);
    for other in supersedes {
        let other = policies::find(tx.state(), other)?.uid;
        if other == uid {
            return Err(invalid("supersedes", "a policy cannot supersede itself"));
        }
        superseded.insert(other);
    }
    if superseded.len() > SUPERSEDED_MAX {
        let problem = format!("an approval can supersede at most {SUPERSEDED_MAX} policies");
        return Err(invalid("supersedes", problem));
    }

    let before = effective::scheduled(tx.state(), uid);
    sign(tx, uid, approved, superseded, before)
}

/// A conflict's choice `withdraw`. It retracts the actor's proposal if they have one, and otherwise revokes the policy.
pub(crate) fn withdraw(tx: &mut Transaction<'_>, id: &str) -> Result<(), CommandError> {
    let uid = policies::find(tx.state(), id)?.uid;
    check_withdrawal(tx.state(), tx.actor(), &uid)?;
    // A plain withdrawal from an approving office would count as an approver's decision.
    let retracts =
        tx.log().has_role(Role::Approver) && withdraws_as_proposer(tx.state(), tx.actor(), &uid);
    let statement = if retracts { Approval::Retract } else { Approval::Withdraw };
    tx.append(statement(Withdraw { uid: uid.clone() }))?;
    warn_if_still_pending(tx, &uid);
    Ok(())
}

/// Ends this office's proposal, and nothing else.
pub fn retract(tx: &mut Transaction<'_>, id: &str) -> Result<(), CommandError> {
    let state = tx.state();
    let uid = policies::find(state, id)?.uid;
    if !withdraws_as_proposer(state, tx.actor(), &uid) {
        return Err(CommandError::NotAllowed(format!(
            "you have no open proposal for policy {id:?}"
        )));
    }
    tx.append(Approval::Retract(Withdraw { uid: uid.clone() }))?;
    warn_if_still_pending(tx, &uid);
    Ok(())
}

/// A retraction ends a proposal, but leaves a change to an adopted policy in the working copy.
fn warn_if_still_pending(tx: &mut Transaction<'_>, uid: &str) {
    if tx.policy(uid).view().changed {
        let id = policies::label(tx.state(), uid);
        tx.warn(Warning::new(WarningKind::Remainder, format!(
            "the change to {id:?} still awaits approval; to discard it, restore the adopted version in the list of conflicts"
        )));
    }
}

/// Withdraws the policy, even if it has an open proposal.
pub fn revoke(tx: &mut Transaction<'_>, id: &str) -> Result<(), CommandError> {
    check_approver(tx.log(), tx.actor(), "revoke policies")?;
    let uid = find_public(tx, id, &Condition::Always)?.uid;
    check_revocation(&tx.policy(&uid), tx.actor())?;
    tx.append(Approval::Withdraw(Withdraw { uid })).map(drop)
}

/// Rejects the working copy, or only some of the pending changes. What is rejected returns to the adopted version, if any.
pub fn reject(
    tx: &mut Transaction<'_>,
    fasti_model::Reject { policy: id, reason, condition }: &fasti_model::Reject,
    only: Option<&[String]>,
) -> Result<(), CommandError> {
    check_approver(tx.log(), tx.actor(), "reject policies")?;
    let reason = reason.trim().to_owned();
    if !(1..=REASON_BYTES_MAX).contains(&reason.len()) {
        let problem = format!("expected an explanation of 1 to {REASON_BYTES_MAX} bytes");
        return Err(invalid("reason", problem));
    }

    let WorkingCopy { uid, event, .. } = find_public(tx, id, condition)?;
    let record = tx.policy(&uid);
    let selected = only.map(|names| selection::resolve(&record, names)).transpose()?;
    check_rejectable(&record)?;
    let Rejection { content, restored } =
        Rejection::of(&record, event.object(), selected.as_deref())?;

    // The revert cannot be taken back, so the rejection must be known to fit first.
    if content.len() + uid.len() + reason.len() + ENTRY_OVERHEAD > tx.log().capacity().bytes {
        return Err(CommandError::NotAllowed(format!(
            "the change to policy {:?} is too large to record in a rejection; restore the approved version in the conflict list",
            record.view().policy
        )));
    }

    if let Some(restored) = restored {
        revert(tx, &uid, restored)?;
    }
    tx.append(Approval::Reject(Reject { uid, content, reason })).map(drop)
}

pub(crate) fn check_rejectable(record: &PolicyRecord<'_>) -> Result<(), CommandError> {
    let policy = record.view();
    if policy.can_be_rejected() {
        return Ok(());
    }
    Err(CommandError::NotAllowed(format!(
        "policy {:?} has no proposal or pending change to reject",
        policy.policy
    )))
}

/// Takes changes out of the working copy. Unlike other edits, this does not propose the changes that remain.
pub(super) fn revert(
    tx: &mut Transaction<'_>,
    uid: &str,
    restored: Object,
) -> Result<(), CommandError> {
    let interpretation = tx.interpret(uid, Change::Revert(restored), &Condition::Always)?;
    let Interpretation::Edit(edit) = interpretation else { return Ok(()) };
    let (_, effect) = carry::commit(tx, *edit)?;
    claims::follow_edit(tx, uid, effect.before.as_ref(), &effect.after)
}

/// Prepares a working copy that still has some of its pending changes for [`revert`].
pub(super) fn keep_pending(record: &PolicyRecord<'_>, mut rest: Object) -> Object {
    remove_derived(&mut rest);
    // As a published edit, the revert could change the published terms of a partly reverted amendment.
    if record.lifecycle.was_only_published() {
        rest[Policy::FIELD][REVIEW.name] = marks::PROPOSAL.into();
    }
    rest
}

/// The two versions that a rejection writes.
struct Rejection {
    /// The rejected version, encoded.
    content: Vec<u8>,
    /// The working copy without the rejected changes. `None` if it stays as it is.
    restored: Option<Object>,
}

impl Rejection {
    fn of(
        record: &PolicyRecord<'_>,
        working: &Object,
        selected: Option<&[&pending::Change]>,
    ) -> Result<Self, CommandError> {
        // Without a selection, with all changes selected or without an adopted version, the whole working copy is rejected.
        let partial = selected.map(keys).filter(|keys| keys.len() < record.pending().changes.len());
        let Some((keys, adopted)) = partial.zip(record.version_to_restore()) else {
            let restored =
                if record.view().changed { record.version_to_restore().cloned() } else { None };
            return Ok(Self { content: content(working), restored });
        };

        // `combine` takes the selected parts from its second argument, and all others from its first.
        let rest = keep_pending(record, combine(working, adopted, &keys)?);
        let rejected = combine(adopted, working, &keys)?;
        Ok(Self { content: content(&rejected), restored: Some(rest) })
    }
}

/// Turns the rule on or off that users cannot approve their own changes.
pub fn set_four_eyes(tx: &mut Transaction<'_>, setting: FourEyes) -> Result<(), CommandError> {
    check_admin(tx.log(), "change the four-eyes rule")?;
    if tx.calendars().approvals().is_four_eyes_on(tx.log().graph()) != setting.on {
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
    check_public(tx.state(), uid)?;
    write(tx, uid, Change::Revert(content), &Condition::Always)?;
    let policy = policies::find(tx.state(), uid)?;
    let before = effective::scheduled(tx.state(), uid);
    sign(tx, uid, policy.event.into_object(), BTreeSet::new(), before)
}

/// Refuses a request if the policy is not as its author saw it.
pub fn check_seen(tx: &Transaction<'_>, seen: &SeenPolicy) -> Result<(), CommandError> {
    check_tag(tx, &seen.condition, &policies::find(tx.state(), &seen.policy)?)
}

/// A condition on a policy can name its ETag or its revision.
fn check_tag(
    tx: &Transaction<'_>,
    condition: &Condition,
    policy: &WorkingCopy,
) -> Result<(), CommandError> {
    if condition.holds(Some(&policies::revision(tx.calendars(), policy))) {
        return Ok(());
    }
    check_condition(condition, Some(policy))
}

/// The working copy of a policy that can be decided on, if it meets the request's condition.
pub(crate) fn find_public(
    tx: &Transaction<'_>,
    id: &str,
    condition: &Condition,
) -> Result<WorkingCopy, CommandError> {
    let policy = policies::find(tx.state(), id)?;
    check_not_part(tx.state(), &policy.uid)?;
    check_tag(tx, condition, &policy)?;
    check_public(tx.state(), &policy.uid)?;
    Ok(policy)
}
