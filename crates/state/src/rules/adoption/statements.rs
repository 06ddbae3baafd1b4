//! Finds a policy's statements by kind: the log entries that propose, approve, reject, revoke, retract or supersede it.
//!
//! [`Policy::accepted`] has the valid statements. [`Policy::decisions`] has the approvals, revocations and supersessions that no
//! later statement has ended.

use fasti_model::decisions::{Policy, Quoted, StatementKind};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

/// All approvals, including those that have ended.
pub fn approvals_in(policy: &Policy) -> impl Iterator<Item = Index> {
    matching(policy, |kind| matches!(kind, StatementKind::Approved(_)))
}

/// All proposals, including those that have ended.
pub(crate) fn proposals_in(policy: &Policy) -> impl Iterator<Item = Index> {
    matching(policy, |kind| matches!(kind, StatementKind::Proposed(_)))
}

/// All rejections, of the policy or of a change to it.
pub(crate) fn rejections_in(policy: &Policy) -> impl Iterator<Item = Index> {
    matching(policy, |kind| matches!(kind, StatementKind::Rejected { .. }))
}

/// All revocations, which the log calls withdrawals, including those that an approval has followed.
pub(crate) fn withdrawals_in(policy: &Policy) -> impl Iterator<Item = Index> {
    matching(policy, |kind| matches!(kind, StatementKind::Revoked))
}

/// All approvals, rejections, revocations and supersessions, including those that have ended.
pub(crate) fn decisions_in(policy: &Policy) -> impl Iterator<Item = Index> {
    matching(policy, |kind| !matches!(kind, StatementKind::Proposed(_) | StatementKind::Retracted))
}

/// The latest approval and its content, even if it has ended. Every node picks the same one.
pub fn last_approval<'a>(log: &Replica, policy: &'a Policy) -> Option<(Index, &'a Quoted)> {
    // A single current decision descends from all others.
    if policy.decisions.len() == 1
        && let Some(at) = policy.decisions.first()
        && let StatementKind::Approved(content) = &policy.accepted[at].kind
    {
        return Some((*at, content));
    }

    // Find the approvals that no other approval descends from.
    let mut latest: Vec<(Index, &Quoted)> = Vec::new();
    for (at, statement) in &policy.accepted {
        if let StatementKind::Approved(content) = &statement.kind {
            latest.retain(|(old, _)| !log.graph().is_ancestor(*old, &[*at]));
            latest.push((*at, content));
        }
    }

    // Among concurrent approvals, the one that calendars show, or showed last, comes first. `false` sorts before `true`,
    // and the last three keys only break ties.
    let withdrawals = Vec::from_iter(withdrawals_in(policy));
    latest.into_iter().min_by_key(|(at, content)| {
        let has_ended = !policy.decisions.contains(at);
        let is_revoked = log.graph().is_ancestor(*at, &withdrawals);
        let node = log.graph().node(*at);
        (has_ended, is_revoked, content.version(), node.time, node.hash)
    })
}

/// The statements whose kind passes a test, ancestors first.
pub fn matching(policy: &Policy, test: fn(&StatementKind) -> bool) -> impl Iterator<Item = Index> {
    policy.accepted.iter().filter(move |(_, statement)| test(&statement.kind)).map(|(at, _)| *at)
}
