//! A *take-over*: a proposal by which a user adopts other users' rejected edits as their own.
//!
//! Ana proposes a new policy, and Ben corrects a word and rejects it. Unlike the rejection of a change, that reverts nothing, so
//! both remain authors. Ana then reads Ben's correction, and proposes the policy with the ETag that she was shown. She is now its
//! only author, and Ben can approve it.
//!
//! No other proposal does this. Otherwise Ben could add a fine, reject the policy, and approve the next publication by Ana's
//! system, which never saw the fine.
//!
//! The log has one kind of proposal, so a take-over is marked in its entry's salt.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::{Actor, is_user_name};
use fasti_base::person::PersonRole;
use fasti_model::PolicyStage;
use fasti_model::decisions::StatementKind;
use fasti_replication::log::graph::Index;

use super::{applies, authors, is_among, unreviewed};
use crate::rules::adoption::{approvals_in, matching, proposals_in, rejections_in};
use crate::rules::record::PolicyRecord;

/// The start of a take-over's salt. The other 96 bits stay random.
const SALT_PREFIX: &[u8] = b"over";

/// Turns a random salt into that of a take-over.
pub fn mark(mut salt: [u8; 16]) -> [u8; 16] {
    salt[..SALT_PREFIX.len()].copy_from_slice(SALT_PREFIX);
    salt
}

/// The other users' rejected entries that the actor would take over. Empty if a take-over would free no author.
///
/// It includes those that the actor took over earlier, so that a second round shows all of the others' work.
pub fn offered(record: &PolicyRecord<'_>, actor: &Actor) -> BTreeSet<Index> {
    let scope = record.scope;
    let rejections = Vec::from_iter(rejections_in(&record.statements));
    let may_take_over = actor.has_role(PersonRole::Editor) && actor.name().is_some_and(is_reader);
    // Rejecting a change to an approved policy reverts it, which already leaves no authors.
    let needs_take_over = !rejections.is_empty() && record.stage() != PolicyStage::Approved;
    if !may_take_over || !needs_take_over || !applies(scope, actor) {
        return BTreeSet::new();
    }

    let is_offered = |at: &Index| {
        let is_rejected = scope.state.log.graph().is_ancestor(*at, &rejections);
        is_rejected && !is_among(scope, actor, &authors(scope, [*at].into()))
    };
    let written = unreviewed(record, None);
    let mut offered = apply(record, written.clone());
    offered.retain(is_offered);
    if !offered.is_empty() {
        offered.extend(written.into_iter().filter(is_offered));
    }
    offered
}

/// The edits that another user has taken over, each with that user's proposal. After several rounds, the last one counts.
pub fn of_edits(record: &PolicyRecord<'_>) -> BTreeMap<Index, Index> {
    let scope = record.scope;
    let graph = scope.state.log.graph();
    let mut take_overs = Vec::from_iter(proposals_in(&record.statements));
    take_overs.retain(|proposal| is_take_over(record, *proposal));
    // The order of arrival differs between nodes.
    take_overs.sort_by_key(|at| (graph.node(*at).counter, graph.node(*at).hash));

    let mut found = BTreeMap::new();
    for proposal in take_overs {
        let is_earlier = |at: &Index| scope.precedes(*at, proposal);
        let rejections = Vec::from_iter(rejections_in(&record.statements).filter(is_earlier));
        let approvals = Vec::from_iter(approvals_in(&record.statements).filter(is_earlier));
        for edit in scope.edits(&record.uid) {
            if graph.is_ancestor(edit, &rejections) && !graph.is_ancestor(edit, &approvals) {
                found.insert(edit, proposal);
            }
        }
    }

    found.retain(|edit, proposal| authors(scope, [*edit, *proposal].into()).len() > 1);
    found
}

/// Replaces the entries that were taken over with the proposals that took them over.
pub(super) fn apply(record: &PolicyRecord<'_>, mut entries: BTreeSet<Index>) -> BTreeSet<Index> {
    let scope = record.scope;
    let graph = scope.state.log.graph();

    let mut rejections = Vec::from_iter(rejections_in(&record.statements));
    rejections.retain(|rejection| entries.iter().any(|at| scope.precedes(*at, *rejection)));

    let mut take_overs = Vec::from_iter(proposals_in(&record.statements));
    take_overs.retain(|proposal| {
        let follows_rejection = rejections.iter().any(|at| scope.precedes(*at, *proposal));
        follows_rejection && is_take_over(record, *proposal)
    });
    rejections.retain(|rejection| graph.is_ancestor(*rejection, &take_overs));

    // A take-over counts even after another proposal has ended it, or its user could approve their own text alone.
    entries.extend(take_overs);
    entries.retain(|at| !graph.is_ancestor(*at, &rejections));
    entries
}

/// Whether a proposal has the prefix, and was not retracted.
fn is_take_over(record: &PolicyRecord<'_>, proposal: Index) -> bool {
    let scope = record.scope;
    let statements = &record.statements.accepted;
    let mut retractions =
        matching(&record.statements, |kind| matches!(kind, StatementKind::Retracted));
    let is_retracted = retractions
        .any(|at| scope.precedes(proposal, at) && statements[&at].acts_for(&statements[&proposal]));

    let Some(body) = scope.state.log.graph().body(proposal) else { return false };
    !is_retracted && body.salt.starts_with(SALT_PREFIX) && is_reader(&body.person)
}

/// Whether an author is a user or the command line. A program with a named token sends an ETag without reading the text.
fn is_reader(name: &str) -> bool {
    name.is_empty() || is_user_name(name)
}
