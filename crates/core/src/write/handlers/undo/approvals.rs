//! Undoes one user's proposals, retractions and approvals, and leaves other users' decisions in force.
//!
//! The log cannot retract an approval, so the version that it replaced is approved again.

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::Role;

use crate::state::approvals::{
    Approval, Approve, Policy, REJECTIONS, What, Withdraw, content, version,
};
use crate::state::rules::adoption::{Scope, approvals_in, matching};
use crate::state::rules::permissions::check_approver;
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::record::endings::{self, Kind, Loss};
use crate::write::transaction::Transaction;

/// The statement that ends the selected acts, and its effect in words.
pub(super) struct Reversal {
    pub(super) statement: Approval,
    pub(super) effect: String,
}

/// `None` if no selected act is in force. `is_canceled` says that the undo cancels the event anyway.
pub(super) fn plan(
    tx: &Transaction<'_>,
    uid: &str,
    is_selected: &dyn Fn(Index) -> bool,
    is_canceled: bool,
) -> Result<Option<Reversal>, CommandError> {
    let Some(policy) = tx.calendars().approvals().policy(uid) else { return Ok(None) };
    // A decision also ends the proposals.
    if let Some(reversal) = reverse_decisions(tx, uid, policy, is_selected)? {
        check_approver(tx.log(), tx.actor(), "undo approvals")?;
        return Ok(Some(reversal));
    }
    let Some(proposal) = policy.proposals.iter().find(|at| is_selected(**at)) else {
        return Ok(None);
    };
    let (log, withdraw) = (tx.log(), Withdraw { uid: uid.to_owned() });
    if !log.acts_for(&policy.said[proposal].by) {
        return Err(refusal(
            "the proposal has this office's former key; an approver can reject it",
        ));
    }
    let statement = if !log.has_role(Role::Approver) {
        Approval::Withdraw(withdraw)
    } else if log.levels().active() >= REJECTIONS.level {
        Approval::Retract(withdraw)
    } else if is_canceled && policy.decisions.is_empty() {
        Approval::Withdraw(withdraw)
    } else {
        return Err(refusal(
            "the proposal is not retracted, because at feature level 1 that would revoke the policy",
        ));
    };
    Ok(Some(Reversal { statement, effect: "only the proposal ends".into() }))
}

/// The work that awaits approval again once a user's retractions and discards are undone.
#[derive(Default)]
pub(super) struct Reopening {
    /// Whether the undo restores a pending change, which must not take effect like a published one.
    pub(super) needs_review: bool,
    pub(super) needs_proposal: bool,
}

/// `edits` are the selected edits.
pub(super) fn reopening(
    tx: &Transaction<'_>,
    uid: &str,
    edits: &[Index],
    is_selected: &dyn Fn(Index) -> bool,
) -> Reopening {
    let now = tx.policy(uid);
    if now.statements.said.is_empty() && now.lifecycle.held_back().is_empty() {
        return Reopening::default();
    }
    let is_undone = |what: &What| matches!(what, What::Proposed(_) | What::TakenBack);
    let statements = matching(&now.statements, is_undone).filter(|at| is_selected(*at));
    let undone = Vec::from_iter(statements.chain(edits.iter().copied()));
    endings::without(&now, &undone, |before: &PolicyRecord<'_>| Reopening {
        needs_review: now.lifecycle.was_only_published()
            && Loss::between(before, &now).kind() == Kind::Content,
        needs_proposal: now.view().proposed.is_empty() && !before.view().proposed.is_empty(),
    })
}

fn reverse_decisions(
    tx: &Transaction<'_>,
    uid: &str,
    policy: &Policy,
    is_selected: &dyn Fn(Index) -> bool,
) -> Result<Option<Reversal>, CommandError> {
    let is_approved_by_others = |successor: &str| {
        let mut all =
            tx.calendars().approvals().policy(successor).into_iter().flat_map(|all| &all.said);
        all.any(|(at, said)| matches!(said.what, What::Approved(_)) && !is_selected(*at))
    };
    let is_undone = |at: Index| match &policy.said[&at].what {
        What::Approved(_) => is_selected(at),
        What::Superseded(successor) => is_selected(at) && !is_approved_by_others(successor),
        _ => false,
    };
    if !policy.decisions.iter().any(|at| is_undone(*at)) {
        return Ok(None);
    }
    let mut without = Policy::default();
    for (at, said) in policy.said.iter().filter(|(at, _)| !is_undone(**at)) {
        without.add(tx.log().graph(), said.clone(), *at);
    }
    let (current, earlier, uid) = (approved(tx, policy), approved(tx, &without), uid.to_owned());
    let replaced_publication = || {
        let first = approvals_in(policy).min().filter(|_| !current.is_empty())?;
        if approvals_in(&without).next().is_some() {
            return None;
        }
        published_before(tx, &uid, first, is_selected).filter(|content| !current.contains(content))
    };
    match earlier.first().cloned().or_else(replaced_publication) {
        None if current.is_empty() => {
            Err(refusal("the policy stays superseded until it is approved"))
        }
        None => Ok(Some(Reversal {
            statement: Approval::Withdraw(Withdraw { uid }),
            effect: "no other approval stands, so calendars show the policy as canceled".into(),
        })),
        Some(_) if current == earlier => Ok(None),
        Some(_)
            if earlier.len() > 1
                || !earlier.is_empty() && without.approvals().count() < without.decisions.len() =>
        {
            Err(refusal(
                "the approval settled a dispute; approve another version or revoke the policy",
            ))
        }
        Some(content) => Ok(Some(Reversal {
            effect: format!(
                "the earlier {} version {} is in force again",
                if earlier.is_empty() { "published" } else { "approved" },
                version(&content)
            ),
            statement: Approval::Approve(Approve { uid, content, supersedes: Vec::new() }),
        })),
    }
}

/// The published version that a first approval replaced with a pending change, unless the undo also reverts part of it.
fn published_before(
    tx: &Transaction<'_>,
    uid: &str,
    approval: Index,
    is_selected: &dyn Fn(Index) -> bool,
) -> Option<Vec<u8>> {
    let now = tx.policy(uid);
    let includes = |at: Index| at != approval && now.scope.precedes(at, approval);
    let before = PolicyRecord::at(Scope { includes: &includes, ..now.scope }, uid, now.today);
    let is_intact = before.lifecycle.was_only_published()
        && !before.published_edits().into_iter().any(is_selected);
    before.protected().filter(|_| is_intact).map(content)
}

/// The contents of the current approvals.
fn approved(tx: &Transaction<'_>, policy: &Policy) -> BTreeSet<Vec<u8>> {
    let content = |at| match &policy.said[at].what {
        What::Approved(content) => Some(content.bytes(tx.log().graph()).into_owned()),
        _ => None,
    };
    policy.decisions.iter().filter_map(content).collect()
}

fn refusal(problem: &str) -> CommandError {
    CommandError::NotAllowed(problem.into())
}
