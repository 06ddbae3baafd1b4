//! Every transition between a policy's stages.
//!
//! | Stage | Act | New stage |
//! |---|---|---|
//! | None | Publish | Published, or proposed if the network requires approval |
//! | None | Save a draft | Draft |
//! | None, draft, rejected, or revoked and never adopted | Propose | Proposed |
//! | Published | Its author [proposes it as a whole](Entries::is_first_proposal) | Proposed |
//! | Proposed | Retract | The stage before the proposal, or draft if there was none |
//! | Proposed | Reject | Rejected |
//! | Any | Approve | Approved |
//! | Any | Revoke | Revoked |
//! | Published, approved, or revoked after either | Propose, retract or reject a change | The same |
//! | Published or approved | Cancel or supersede | The same: only the standing changes |
//!
//! Offices receive concurrent acts in different orders. So the stage is not updated act by act, but worked out from all
//! entries and their ancestry. "Adoption" in `docs/protocol.md` specifies the rules.
//!
//! In the log, a revocation is [`What::Withdrawn`] and a retraction is [`What::TakenBack`].

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::person::is_author;
use fasti_events::event::{self, Flat};
use fasti_policy as policy;
use fasti_policy::days::{self, Authority};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::is_sign_off;

use super::{Basis, Lifecycle, Refusal, Revocation, Stage, Visibility};
use crate::state::approvals::{Policy, What};
use crate::state::calendars::dated::Notable;
use crate::state::rules::adoption::{
    Scope, approvals_in, last_approval, matching, proposals_in, rejections_in, withdrawals_in,
};
use crate::state::rules::history;

pub(super) fn lifecycle(
    scope: Scope<'_>,
    uid: &str,
    statements: &Policy,
    notable: &BTreeMap<Index, Notable>,
) -> Lifecycle {
    let Edits { origin, held_back } = sort_edits(scope, uid, notable);
    let entries = Entries { scope, uid, statements, held_back: &held_back };

    let stage = match (last_approval(scope.log, statements), origin) {
        (Some((_, content)), _) => entries.after_approval(content.object(scope.log.graph())),
        (None, Origin::Publication) => entries.after_publication(),
        (None, Origin::Proposal) => entries.before_adoption(Visibility::Shown),
        (None, Origin::Draft) => entries.before_adoption(Visibility::Hidden),
    };
    Lifecycle { stage, held_back }
}

/// The entries that decide one policy's stage.
pub(super) struct Entries<'a> {
    pub(super) scope: Scope<'a>,
    pub(super) uid: &'a str,
    pub(super) statements: &'a Policy,
    pub(super) held_back: &'a BTreeSet<Index>,
}

impl Entries<'_> {
    /// The stage of a policy that was approved at least once.
    fn after_approval(&self, content: Object) -> Stage {
        let graph = self.scope.log.graph();
        let withdrawals = Vec::from_iter(withdrawals_in(self.statements));

        // A revocation ends only the approvals that its author had received. If Denver revokes the policy while Boston
        // approves a change, the policy stays approved, and is disputed.
        let is_revoked =
            approvals_in(self.statements).all(|approval| graph.is_ancestor(approval, &withdrawals));

        Stage::Adopted {
            basis: Basis::Approved(content),
            revocation: is_revoked.then(|| self.revocation()),
        }
    }

    /// The stage of a policy that was published, and never approved.
    fn after_publication(&self) -> Stage {
        let first_proposals = self.first_proposals();
        let is_rejected = rejections_in(self.statements)
            .any(|rejection| self.rejects_whole_policy(rejection, &first_proposals));
        let is_refused = is_rejected || self.has_revocation();

        // Ana publishes a policy and then proposes it. She wants it approved first, so it no longer counts as published.
        if !first_proposals.is_empty() {
            if is_refused {
                return self.after_refusal(Visibility::Shown);
            }
            if self.has_open_proposal() {
                return Stage::Proposed { visibility: Visibility::Shown, follows_refusal: false };
            }
        }

        let basis = match self.published_fields() {
            Some(fields) => Basis::PublishedInPart(event::unflatten(&fields)),
            None => Basis::Published,
        };
        Stage::Adopted { basis, revocation: is_refused.then(|| self.revocation()) }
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

    fn revocation(&self) -> Revocation {
        if self.is_proposed_again() { Revocation::ProposedAgain } else { Revocation::Unchallenged }
    }

    fn has_open_proposal(&self) -> bool {
        !self.statements.proposals.is_empty()
    }

    /// Whether a refused policy awaits a new decision. One that has been superseded since does not.
    fn is_proposed_again(&self) -> bool {
        let Policy { decisions, said, .. } = self.statements;
        let is_superseded = decisions.iter().any(|at| matches!(said[at].what, What::Superseded(_)));
        self.has_open_proposal() && !is_superseded
    }

    /// Whether a rejection ends a published policy, and not only a change to it. Below feature level 3, every one does.
    fn rejects_whole_policy(&self, rejection: Index, first_proposals: &[Index]) -> bool {
        let answers_first_proposal =
            first_proposals.iter().any(|proposal| self.scope.precedes(*proposal, rejection));
        answers_first_proposal || !self.scope.has_timelines(rejection)
    }

    fn has_revocation(&self) -> bool {
        withdrawals_in(self.statements).any(|withdrawal| !self.is_old_retraction(withdrawal))
    }

    /// Feature level 1 has no statement for a retraction, so an approver ends their own proposal with a plain withdrawal.
    fn is_old_retraction(&self, withdrawal: Index) -> bool {
        if self.scope.has_timelines(withdrawal) {
            return false;
        }

        let log = self.scope.log;
        let author = |at: Index| (log.graph().author(at), log.person_of(at));
        let mut earlier = Vec::from_iter(proposals_in(self.statements));
        earlier.retain(|proposal| self.scope.precedes(*proposal, withdrawal));

        !earlier.is_empty()
            && earlier.iter().all(|proposal| author(*proposal) == author(withdrawal))
    }

    /// See [`Lifecycle::first_proposals`].
    pub(super) fn first_proposals(&self) -> Vec<Index> {
        proposals_in(self.statements)
            .filter(|proposal| !self.is_retracted(*proposal))
            .filter(|proposal| self.is_first_proposal(*proposal))
            .collect()
    }

    /// Whether a proposal puts the whole policy up for approval, which takes a published one out of force.
    ///
    /// Only the policy's author can do that, and only until others rely on it. If Ben proposes Ana's published policy, or
    /// Ana does after Denver has signed it off, it stays published while approvers decide.
    fn is_first_proposal(&self, proposal: Index) -> bool {
        let is_ordinary_event = policy::candidate_id(self.uid).is_none();
        if is_ordinary_event || !self.scope.has_timelines(proposal) {
            return true;
        }

        self.is_by_creator(proposal)
            && !self.was_established_before(proposal)
            && !requires_approval(self.scope, proposal)
    }

    fn is_by_creator(&self, proposal: Index) -> bool {
        let log = self.scope.log;
        let Some(&first_edit) = self.scope.edits(self.uid).first() else { return false };

        let creator = log.person_of(first_edit).unwrap_or_default();
        let proposer = log.person_of(proposal).unwrap_or_default();
        log.origin_of(first_edit) == log.origin_of(proposal) && is_author(&creator, &proposer)
    }

    /// Whether a sign-off, a proposed change or a revocation had already treated the policy as adopted.
    fn was_established_before(&self, proposal: Index) -> bool {
        let graph = self.scope.log.graph();

        let mut acts = history::entries(self.scope.calendars, self.uid);
        acts.retain(|at| is_sign_off(graph.node(*at).kind));
        acts.extend(self.held_back);
        if self.scope.rules.has_selections {
            acts.extend(withdrawals_in(self.statements));
        }

        acts.into_iter().any(|act| self.scope.precedes(act, proposal))
    }

    fn is_retracted(&self, proposal: Index) -> bool {
        let said = &self.statements.said;
        matching(self.statements, |what| matches!(what, What::TakenBack))
            .filter(|retraction| said[retraction].acts_for(&said[&proposal]))
            .filter(|retraction| self.scope.precedes(proposal, *retraction))
            .any(|retraction| self.precedes_refusals(retraction, proposal))
    }

    /// A retraction cannot undo a refusal. If Ana retracts her proposal while Boston rejects it, it is rejected.
    fn precedes_refusals(&self, retraction: Index, proposal: Index) -> bool {
        rejections_in(self.statements)
            .chain(withdrawals_in(self.statements))
            .filter(|refusal| self.scope.precedes(proposal, *refusal))
            .all(|refusal| self.scope.precedes(retraction, refusal))
    }

    /// The fields of a published policy without the edits that are held back. `None` if there are no such edits.
    fn published_fields(&self) -> Option<Flat> {
        if self.held_back.is_empty() {
            return None;
        }

        let days_disagree = |fields: &Flat| days::disagree(self.uid, &event::unflatten(fields));
        let published = self.scope.fields(self.uid, |at| !self.held_back.contains(&at))?;
        if !days_disagree(&published) {
            return Some(published);
        }

        // A disagreement that the working copy has too is a conflict, which a user settles.
        let working = self.scope.fields(self.uid, |_| true)?;
        if days_disagree(&working) {
            return Some(published);
        }

        // Ana proposes a new first day, and Ben then publishes a new last day. His edit counts the event's duration from
        // her pending day, so the duration is derived again from the published terms.
        days::repair(self.uid, &published, Authority::Terms).or(Some(published))
    }
}

/// The result of a policy's edits alone, before any proposal or decision is considered.
#[derive(Default)]
struct Edits {
    origin: Origin,
    held_back: BTreeSet<Index>,
}

/// How the policy began. `Proposal` and `Draft` mean that every edit is held back.
#[derive(Clone, Copy, Default)]
enum Origin {
    /// At least one edit took effect at once.
    #[default]
    Publication,
    Proposal,
    Draft,
}

/// Separates the edits that take effect at once from those that need an approval.
fn sort_edits(scope: Scope<'_>, uid: &str, notable: &BTreeMap<Index, Notable>) -> Edits {
    let asks_for_review = |at: &Index| notable.get(at).is_some_and(|edit| *edit != Notable::Status);

    // Most events can have no edit that is held back, which spares reading their history.
    let was_ever_required = scope.calendars.settings().requirements().next().is_some();
    let may_hold_back = was_ever_required || notable.keys().any(asks_for_review);
    if policy::candidate_id(uid).is_none() || !may_hold_back {
        return Edits::default();
    }
    let edits = scope.edits(uid);
    if !history::declares_policy(scope.log, uid, &edits) {
        return Edits::default();
    }

    let mut published = Vec::new();
    let mut held_back = BTreeSet::new();
    for edit in edits {
        // A plain edit of a draft or a first proposal belongs to it: fixing a draft's typo publishes nothing.
        let is_ancestor = |earlier: &Index| scope.precedes(*earlier, edit);
        let continues_unadopted =
            !published.iter().any(is_ancestor) && held_back.iter().any(is_ancestor);

        if asks_for_review(&edit) || continues_unadopted || requires_approval(scope, edit) {
            held_back.insert(edit);
        } else {
            published.push(edit);
        }
    }

    let origin = if !published.is_empty() || held_back.is_empty() {
        Origin::Publication
    } else if notable.values().any(|edit| *edit == Notable::Draft) {
        Origin::Draft
    } else {
        Origin::Proposal
    };
    Edits { origin, held_back }
}

/// Whether the network required approval, as far as the entry's office knew when it wrote the entry.
fn requires_approval(scope: Scope<'_>, entry: Index) -> bool {
    let was_known = |setting| scope.precedes(setting, entry);
    scope.calendars.settings().requires_approval(scope.log.graph(), &was_known)
}
