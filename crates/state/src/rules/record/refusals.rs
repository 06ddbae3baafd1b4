//! Questions about a policy that an approver has *refused*: rejected as a whole, or revoked.
//!
//! The log calls a revocation a withdrawal.

use fasti_model::decisions::Policy;
use fasti_replication::log::graph::Index;

use super::PolicyRecord;
use super::adopted::Adopted;
use crate::rules::adoption::withdrawals_in;

/// The revocations that ended the last version, oldest first. Empty unless the policy is revoked.
pub(super) fn revocations(record: &PolicyRecord<'_>) -> Vec<Index> {
    if !record.lifecycle.shows_revocation() {
        return Vec::new();
    }
    let scope = record.scope;

    // A policy can be revoked, approved again and revoked again. The first revocation ended an earlier version.
    let mut revocations = Vec::from_iter(withdrawals_in(&record.statements));
    if let Some(approval) = record.adopted().and_then(Adopted::approval) {
        revocations.retain(|at| scope.precedes(approval, *at));
    }

    revocations.sort_by_key(|at| (scope.state.log.graph().node(*at).time, scope.rank(*at)));
    revocations
}

/// Whether work has continued since the refusal: a proposal is open, or an edit exists that no refusing approver had received.
pub(super) fn has_later_work(record: &PolicyRecord<'_>) -> bool {
    let Policy { proposals, decisions, rejections, .. } = &*record.statements;
    if !proposals.is_empty() {
        return true;
    }

    let refusals = Vec::from_iter(decisions | rejections);
    let edits = record.scope.edits(&record.uid);
    edits.iter().any(|edit| !record.scope.state.log.graph().is_ancestor(*edit, &refusals))
}
