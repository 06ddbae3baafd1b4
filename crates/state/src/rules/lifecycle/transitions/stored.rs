//! The meaning of proposals, rejections and withdrawals that were written below feature level 3.
//!
//! Level 3 introduced timelines, and an entry keeps the meaning that it had at its own level.

use fasti_base::mutation::{Mutation, is};
use fasti_model::decisions::Policy;
use fasti_replication::log::graph::Index;

use crate::rules::adoption::{Scope, proposals_in};

/// Whether a proposal or rejection is too old to concern only a change to a published policy.
pub(super) fn concerns_whole_policy(scope: Scope<'_>, statement: Index) -> bool {
    !scope.has_timelines(statement) && !is(Mutation::OldProposalsAreChanges)
}

/// Whether a withdrawal only retracts its author's proposals, instead of revoking the policy.
///
/// Feature level 1 has no statement for a retraction, so an approver ends their own proposal with a plain withdrawal.
pub(super) fn is_retraction(scope: Scope<'_>, statements: &Policy, withdrawal: Index) -> bool {
    if scope.has_timelines(withdrawal) || is(Mutation::OldRetractionsRevoke) {
        return false;
    }

    let mut earlier = Vec::from_iter(proposals_in(statements));
    earlier.retain(|proposal| scope.precedes(*proposal, withdrawal));

    let author = |at: Index| (scope.state.log.graph().author(at), scope.state.log.person_of(at));
    !earlier.is_empty() && earlier.iter().all(|proposal| author(*proposal) == author(withdrawal))
}
