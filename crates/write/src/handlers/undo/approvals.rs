//! Undoes one user's proposals, retractions and approvals, and leaves other users' decisions in force.
//!
//! The log cannot retract an approval, so the version that it replaced is approved again. If Ana approved version 1 and Bo
//! approved version 2, undoing Bo's changes approves version 1 again. If there is no earlier version, the policy is revoked.
//!
//! [`plan`] picks the one statement to write:
//!
//! | In force and selected | Without it | Statement |
//! |---|---|---|
//! | An approval | Another version would be approved | Approve that version again |
//! | An approval | Only a published version would be left | Approve that version |
//! | An approval | No version would be left | Revoke the policy |
//! | An approval | The decisions would be in dispute | None: the undo is refused |
//! | Only a proposal | | Retract the proposal |
//!
//! [`reopening`] covers the opposite case. If Bo retracted a proposal, undoing his changes must propose it again.
//!
//! - A [`Policy`] has the valid statements about one policy in `accepted`, by log index. Its `proposals` and `decisions` are
//!   those still in force. There are several decisions in a dispute, as after a concurrent approval and revocation.
//! - A published version took effect without an approval, and an edit that is held back awaits one.
//! - `is_selected` says whether an entry is one that the user wants undone.
//! - An [`Approval::Withdraw`] from an approving office revokes the policy. From any other office, it only ends a proposal.

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_model::decisions::{Policy, StatementKind};
use fasti_replication::bodies::approval::{Approval, Approve, Withdraw, content, version};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::Role;
use fasti_state::rules::adoption::{Scope, approvals_in, matching};
use fasti_state::rules::permissions::check_approver;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::endings::{self, Kind, Loss};

use crate::transaction::Transaction;

/// The statement that ends the selected acts, and its effect in words.
pub(super) struct Reversal {
    pub(super) statement: Approval,
    pub(super) effect: String,
}

/// `None` if no selected act is in force.
pub(super) fn plan(
    tx: &Transaction<'_>,
    uid: &str,
    is_selected: &dyn Fn(Index) -> bool,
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
    end_proposal(tx, uid, policy, *proposal).map(Some)
}

/// The statement that ends a proposal without revoking the policy.
fn end_proposal(
    tx: &Transaction<'_>,
    uid: &str,
    policy: &Policy,
    proposal: Index,
) -> Result<Reversal, CommandError> {
    let log = tx.log();
    let withdraw = Withdraw { uid: uid.to_owned() };
    if !log.is_own_key(&policy.accepted[&proposal].by) {
        return Err(refusal(
            "the proposal has this office's former key; an approver can reject it",
        ));
    }

    // An approving office's withdrawal would also revoke the policy.
    let statement = if log.has_role(Role::Approver) {
        Approval::Retract(withdraw)
    } else {
        Approval::Withdraw(withdraw)
    };
    Ok(Reversal { statement, effect: "only the proposal ends".into() })
}

/// The work that awaits approval again once a user's retractions and discards are undone.
#[derive(Default)]
pub(super) struct Reopening {
    /// Whether the undo restores a pending change, which must not take effect like a published one.
    pub(super) needs_review: bool,
    /// Whether the user ended a proposal, which must be made again.
    pub(super) needs_proposal: bool,
}

/// Compares the policy with how it would be without the user's proposals, retractions and `edits`.
pub(super) fn reopening(
    tx: &Transaction<'_>,
    uid: &str,
    edits: &[Index],
    is_selected: &dyn Fn(Index) -> bool,
) -> Reopening {
    let now = tx.policy(uid);
    if now.statements.accepted.is_empty() && now.lifecycle.held_back().is_empty() {
        return Reopening::default();
    }

    let is_undone = |kind: &StatementKind| {
        matches!(kind, StatementKind::Proposed(_) | StatementKind::Retracted)
    };
    let statements = matching(&now.statements, is_undone).filter(|at| is_selected(*at));
    let undone = Vec::from_iter(statements.chain(edits.iter().copied()));
    // `before` is the policy without those entries. A loss of `Kind::Content` means that they discarded a pending change.
    endings::without(&now, &undone, |before: &PolicyRecord<'_>| Reopening {
        needs_review: now.lifecycle.was_only_published()
            && Loss::between(before, &now).kind() == Kind::Content,
        needs_proposal: now.view().proposed.is_empty() && !before.view().proposed.is_empty(),
    })
}

/// The statement that puts the decisions back as they would be without the selected approvals.
fn reverse_decisions(
    tx: &Transaction<'_>,
    uid: &str,
    policy: &Policy,
    is_selected: &dyn Fn(Index) -> bool,
) -> Result<Option<Reversal>, CommandError> {
    let is_undone = |at: Index| match &policy.accepted[&at].kind {
        StatementKind::Approved(_) => is_selected(at),
        // The approval of a successor is also a decision about this policy. It stays if another approval of the successor does.
        StatementKind::Superseded(successor) => {
            is_selected(at) && !has_other_approval(tx, successor, is_selected)
        }
        _ => false,
    };
    if !policy.decisions.iter().any(|at| is_undone(*at)) {
        return Ok(None);
    }

    // Replay the other statements, to find the versions that would be approved.
    let mut without = Policy::default();
    for (at, statement) in policy.accepted.iter().filter(|(at, _)| !is_undone(**at)) {
        without.add(tx.log().graph(), statement.clone(), *at);
    }
    let current = approved(tx, policy);
    let earlier = approved(tx, &without);

    if let Some(content) = earlier.first() {
        if current == earlier {
            return Ok(None);
        }
        let has_other_decision = without.approvals().count() < without.decisions.len();
        if earlier.len() > 1 || has_other_decision {
            return Err(refusal(
                "the approval settled a dispute; approve another version or revoke the policy",
            ));
        }
        return Ok(Some(approve_again(uid, content.clone(), "approved")));
    }

    // No approved version is left to return to. If none is approved now either, the undone decision was a successor's approval.
    if current.is_empty() {
        return Err(refusal("the policy stays superseded until it is approved"));
    }

    // If every approval is undone, the first may have replaced a published version.
    if approvals_in(&without).next().is_none()
        && let Some(first) = approvals_in(policy).min()
        && let Some(content) = published_before(tx, uid, first, is_selected)
        && !current.contains(&content)
    {
        return Ok(Some(approve_again(uid, content, "published")));
    }

    Ok(Some(Reversal {
        statement: Approval::Withdraw(Withdraw { uid: uid.to_owned() }),
        effect: "no other approval stands, so calendars show the policy as canceled".into(),
    }))
}

/// Whether a policy has an approval that the undo does not select.
fn has_other_approval(
    tx: &Transaction<'_>,
    uid: &str,
    is_selected: &dyn Fn(Index) -> bool,
) -> bool {
    let Some(policy) = tx.calendars().approvals().policy(uid) else { return false };
    policy.accepted.iter().any(|(at, statement)| {
        matches!(statement.kind, StatementKind::Approved(_)) && !is_selected(*at)
    })
}

/// `stage` says how the content was first adopted.
fn approve_again(uid: &str, content: Vec<u8>, stage: &str) -> Reversal {
    Reversal {
        effect: format!("the earlier {stage} version {} is in force again", version(&content)),
        statement: Approval::Approve(Approve {
            uid: uid.to_owned(),
            content,
            supersedes: Vec::new(),
        }),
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
    if is_intact { before.version_to_restore().map(content) } else { None }
}

/// The contents of the current approvals.
fn approved(tx: &Transaction<'_>, policy: &Policy) -> BTreeSet<Vec<u8>> {
    let content = |at| match &policy.accepted[at].kind {
        StatementKind::Approved(content) => Some(content.bytes(tx.log().graph()).into_owned()),
        _ => None,
    };
    policy.decisions.iter().filter_map(content).collect()
}

fn refusal(problem: &str) -> CommandError {
    CommandError::NotAllowed(problem.into())
}
