//! Every transition between a policy's stages.
//!
//! | Stage | Act | New stage |
//! |---|---|---|
//! | None | Publish | Published, or proposed if the network requires approval |
//! | None | Save a draft | Draft |
//! | None, draft, rejected, or revoked and never adopted | Propose | Proposed |
//! | Published | Its author [proposes it as a whole](first_proposals) | Proposed |
//! | Proposed | Retract | The stage before the proposal, or draft if there was none |
//! | Proposed | Reject | Rejected |
//! | Any | Approve | Approved |
//! | Any | Revoke | Revoked |
//! | Published, approved, or revoked after either | Propose, retract or reject a change | The same |
//! | Published or approved | Cancel or supersede | The same: only the standing changes |
//!
//! A refusal is an approver's rejection of the whole policy, or a revocation, which the log calls a withdrawal. One entry
//! *precedes* another if the second one's office had received it.
//!
//! Offices receive concurrent acts in different orders. So the stage is not updated act by act, but worked out from all entries:
//!
//! 1. [`edits`] finds the edits that are held back.
//! 2. The policy is in one of three cases: it was approved, it was only published, or all its edits are held back.
//! 3. That case's method of [`Entries`] applies the proposals and refusals.
//!
//! "Adoption" in `docs/protocol.md` specifies the rules.

mod edits;
pub(super) mod first_proposals;
mod stored;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_events::event;
use fasti_model::decisions::{Policy, StatementKind};
use fasti_replication::log::graph::Index;

use self::edits::{Beginning, Edits};
use super::{Adoption, Lifecycle, Refusal, Revocation, Stage, Visibility};
use crate::calendars::dated::Notable;
use crate::rules::adoption::{
    Scope, approvals_in, last_approval, proposals_in, rejections_in, withdrawals_in,
};

/// Works out a policy's lifecycle. `notable` has the edits in the scope that ask for a review or change the status.
pub(super) fn lifecycle(
    scope: Scope<'_>,
    uid: &str,
    statements: &Policy,
    notable: &BTreeMap<Index, Notable>,
) -> Lifecycle {
    let Edits { origin, held_back } = edits::classify(scope, uid, notable);
    let entries = Entries { scope, uid, statements, held_back: &held_back };

    let stage = match (last_approval(scope.state.log, statements), origin) {
        (Some((_, content)), _) => entries.after_approval(content.object(scope.state.log.graph())),
        (None, Beginning::Publication) => entries.after_publication(),
        (None, Beginning::Proposal) => entries.before_adoption(Visibility::Shown),
        (None, Beginning::Draft) => entries.before_adoption(Visibility::Hidden),
    };
    Lifecycle { stage, held_back }
}

/// The entries that decide one policy's stage.
pub(super) struct Entries<'a> {
    pub(super) scope: Scope<'a>,
    pub(super) uid: &'a str,
    /// The proposals and decisions.
    pub(super) statements: &'a Policy,
    /// The edits that cannot take effect without an approval.
    pub(super) held_back: &'a BTreeSet<Index>,
}

impl Entries<'_> {
    /// The stage of a policy that was approved at least once.
    fn after_approval(&self, content: Object) -> Stage {
        let graph = self.scope.state.log.graph();
        let withdrawals = Vec::from_iter(withdrawals_in(self.statements));

        // A revocation ends only the approvals that its author had received. If Denver revokes the policy while Boston
        // approves a change, the policy stays approved, and is disputed.
        let is_revoked =
            approvals_in(self.statements).all(|approval| graph.is_ancestor(approval, &withdrawals));

        Stage::Adopted {
            adoption: Adoption::Approved(content),
            revocation: is_revoked.then(|| self.revocation()),
        }
    }

    /// The stage of a policy that was published, and never approved.
    fn after_publication(&self) -> Stage {
        let first_proposals = first_proposals::all(self);
        let is_rejected = rejections_in(self.statements)
            .any(|rejection| self.rejects_whole_policy(rejection, &first_proposals));
        let is_refused = is_rejected || self.has_revocation();

        // Ana publishes a policy and then proposes it. She wants it approved first, so it no longer counts as published.
        // Such a proposal, which is not about a change, is a first proposal.
        if !first_proposals.is_empty() {
            if is_refused {
                return self.after_refusal(Visibility::Shown);
            }
            if self.has_open_proposal() {
                return Stage::Proposed { visibility: Visibility::Shown, follows_refusal: false };
            }
        }

        let adoption = match edits::published_fields(self.scope, self.uid, self.held_back) {
            Some(fields) => Adoption::PublishedInPart(event::unflatten(&fields)),
            None => Adoption::Published,
        };
        Stage::Adopted { adoption, revocation: is_refused.then(|| self.revocation()) }
    }

    /// The stage of a policy whose edits are all held back.
    fn before_adoption(&self, visibility: Visibility) -> Stage {
        let is_rejected = rejections_in(self.statements).next().is_some();
        if is_rejected || self.has_revocation() {
            return self.after_refusal(visibility);
        }

        // Where the network requires approval, a new policy awaits a decision even if no entry proposes it.
        let was_ever_proposed = proposals_in(self.statements).next().is_some();
        let is_implied_proposal = visibility == Visibility::Shown && !was_ever_proposed;

        if self.has_open_proposal() || is_implied_proposal {
            Stage::Proposed { visibility, follows_refusal: false }
        } else {
            Stage::Draft { visibility }
        }
    }

    /// The stage of a policy that was rejected or revoked before any version was adopted.
    fn after_refusal(&self, visibility: Visibility) -> Stage {
        if self.is_proposed_again() {
            return Stage::Proposed { visibility, follows_refusal: true };
        }

        // The last refusal names the stage. Of two concurrent ones, the revocation does.
        let is_rejection_last = rejections_in(self.statements).any(|rejection| {
            withdrawals_in(self.statements)
                .all(|withdrawal| self.scope.precedes(withdrawal, rejection))
        });
        let refusal = if is_rejection_last { Refusal::Rejected } else { Refusal::Revoked };
        Stage::Refused { visibility, refusal }
    }

    /// Whether a revoked policy has been proposed again.
    fn revocation(&self) -> Revocation {
        if self.is_proposed_again() { Revocation::ProposedAgain } else { Revocation::Unchallenged }
    }

    fn has_open_proposal(&self) -> bool {
        !self.statements.proposals.is_empty()
    }

    /// Whether a refused policy awaits a new decision. One that has been superseded since does not.
    fn is_proposed_again(&self) -> bool {
        let Policy { decisions, accepted, .. } = self.statements;
        let is_superseded =
            decisions.iter().any(|at| matches!(accepted[at].kind, StatementKind::Superseded(_)));
        self.has_open_proposal() && !is_superseded
    }

    /// Whether a rejection ends a published policy, and not only a change to it.
    fn rejects_whole_policy(&self, rejection: Index, first_proposals: &[Index]) -> bool {
        let answers_first_proposal =
            first_proposals.iter().any(|proposal| self.scope.precedes(*proposal, rejection));
        answers_first_proposal || stored::concerns_whole_policy(self.scope, rejection)
    }

    fn has_revocation(&self) -> bool {
        withdrawals_in(self.statements)
            .any(|withdrawal| !stored::is_retraction(self.scope, self.statements, withdrawal))
    }
}
