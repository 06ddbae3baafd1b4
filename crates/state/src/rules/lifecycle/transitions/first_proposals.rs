//! Finds the first proposals, which put a whole policy up for approval, and not just a change to it.
//!
//! A first proposal takes a published policy out of force. So only the policy's author can make one, and only until others rely on
//! the policy. If Ben proposes Ana's published policy, or Ana does after Denver has signed it off, it stays published while
//! approvers decide.

use fasti_base::person::is_author;
use fasti_model::decisions::StatementKind;
use fasti_policy as policy;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::is_sign_off;

use super::{Entries, edits, stored};
use crate::rules::adoption::{matching, proposals_in, rejections_in, withdrawals_in};
use crate::rules::history;

/// The first proposals that were not retracted, whether they are open or decided.
pub(in crate::rules::lifecycle) fn all(entries: &Entries<'_>) -> Vec<Index> {
    proposals_in(entries.statements)
        .filter(|proposal| !is_retracted(entries, *proposal))
        .filter(|proposal| is_first_proposal(entries, *proposal))
        .collect()
}

fn is_first_proposal(entries: &Entries<'_>, proposal: Index) -> bool {
    let is_ordinary_event = policy::candidate_id(entries.uid).is_none();
    if is_ordinary_event || stored::concerns_whole_policy(entries.scope, proposal) {
        return true;
    }

    is_by_creator(entries, proposal)
        && !was_established_before(entries, proposal)
        && !edits::requires_approval(entries.scope, proposal)
}

/// Whether a proposal has the office and the user of the policy's first edit.
fn is_by_creator(entries: &Entries<'_>, proposal: Index) -> bool {
    let log = entries.scope.state.log;
    let Some(&first_edit) = entries.scope.edits(entries.uid).first() else { return false };

    let creator = log.person_of(first_edit).unwrap_or_default();
    let proposer = log.person_of(proposal).unwrap_or_default();
    log.origin_of(first_edit) == log.origin_of(proposal) && is_author(&creator, &proposer)
}

/// Whether a sign-off, a proposed change or a revocation had already treated the policy as adopted.
fn was_established_before(entries: &Entries<'_>, proposal: Index) -> bool {
    let scope = entries.scope;
    let graph = scope.state.log.graph();

    let mut acts = history::entries(scope.state.calendars, entries.uid);
    acts.retain(|at| is_sign_off(graph.node(*at).kind));
    acts.extend(entries.held_back);

    // Revocations count since release 0.4. A report bundle of an earlier release must verify without them.
    if scope.rules.has_selections {
        acts.extend(withdrawals_in(entries.statements));
    }

    acts.into_iter().any(|act| scope.precedes(act, proposal))
}

/// Whether the proposer's office retracted a proposal before any approver refused it.
fn is_retracted(entries: &Entries<'_>, proposal: Index) -> bool {
    let statements = &entries.statements.accepted;
    let retractions = matching(entries.statements, |kind| matches!(kind, StatementKind::Retracted));

    retractions
        .filter(|retraction| statements[retraction].acts_for(&statements[&proposal]))
        .filter(|retraction| entries.scope.precedes(proposal, *retraction))
        .any(|retraction| precedes_refusals(entries, retraction, proposal))
}

/// Whether a retraction precedes every rejection or revocation that follows the proposal.
///
/// A retraction cannot undo a refusal. If Ana retracts her proposal while Boston rejects it, it is rejected.
fn precedes_refusals(entries: &Entries<'_>, retraction: Index, proposal: Index) -> bool {
    let refusals = rejections_in(entries.statements).chain(withdrawals_in(entries.statements));
    refusals
        .filter(|refusal| entries.scope.precedes(proposal, *refusal))
        .all(|refusal| entries.scope.precedes(retraction, refusal))
}
