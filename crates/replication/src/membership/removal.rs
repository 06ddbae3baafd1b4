//! Decides which removals are effective, and which entries of a removed member stay accepted. Other membership
//! statements depend on their ancestors. This decision depends on all stored removals, but not on their order of
//! arrival:
//!
//! - A removed member's entry stays accepted if it is an ancestor of an effective removal, so that the remover knew it. All
//!   others are cut off, because nodes cannot tell whether they were written before or after the removal.
//! - An office that a removed member admitted with another admin's ticket stays, because the ticket proves the
//!   invitation.
//! - Removals are decided one at a time: the most senior admin's first, but each after its ancestors. A removal that an
//!   earlier decision cuts is not effective.
//!
//! One admin therefore always remains, however admins remove each other: the author of the last removal decided. A
//! removal of that admin would have been decided earlier. Its own removal would then have to be an ancestor of that
//! one, and would have been decided earlier still. (No admin can remove itself.)
//!
//! Demotions are decided in the same sequence, and `roles` applies them. So are key replacements: each removes the keys that
//! its office has when its turn comes.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::OfficeId;
use fasti_base::mutation::{Mutation, is};

use crate::log::graph::{Graph, Index, Node};
use crate::membership::roles::Rank;
use crate::membership::roster::{Context, Proposal, Roster};
use crate::statement::Statement;

/// Membership statements in order of arrival, accepted or not.
pub(crate) type Statements = [(Index, Statement)];

/// The effective removals, demotions and replacements, with the keys that each replacement revokes.
type Effective = BTreeMap<Index, Vec<OfficeId>>;

/// An undecided removal whose author may write it.
struct Candidate {
    at: Index,
    priority: Priority,
}

/// The lowest value is decided first: admins before other authors, and then the senior one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    is_by_non_admin: bool,
    seniority: Rank,
}

/// The roster that results from these statements.
///
/// Each round chooses one removal, makes it effective, and rebuilds the roster. For example, London (senior) and Boston remove
/// each other concurrently. London's removal is decided first, and cuts Boston's, which is then no longer a candidate.
pub(crate) fn decide(context: &Context<'_>, statements: &Statements) -> Roster {
    let graph = context.graph;
    let removals: Vec<&(Index, Statement)> =
        statements.iter().filter(|(_, statement)| statement.revokes()).collect();
    // An office can leave as a non-admin while, in another history, it is promoted and demotes the other admins.
    // Without amendments or replacements the check is skipped, so that the result is that of Fasti 0.1.
    let needs_admin_check = statements
        .iter()
        .any(|(_, statement)| matches!(statement, Statement::Amend(_) | Statement::Replace(_)));

    let mut effective = Effective::new();
    let mut decided = BTreeSet::new();
    let mut roster = build_roster(context, statements, &effective);
    let mut has_kept_last_admin = false;
    loop {
        let undecided = removals.iter().filter(|(at, _)| !decided.contains(at));
        let candidates = Vec::from_iter(undecided.filter_map(|(at, statement)| {
            Some(Candidate { at: *at, priority: priority(context, &roster, *at, statement)? })
        }));
        let Some(next) = choose_next(graph, &candidates) else { break };

        // Undecided removals among its ancestors never become effective.
        decided.extend(removals.iter().map(|(at, _)| *at).filter(|at| precedes(graph, *at, next)));
        decided.insert(next);

        let revoked_keys = match removals.iter().find(|(at, _)| *at == next) {
            Some((_, Statement::Replace(replace))) => roster.revoked_by(graph, replace, next),
            _ => Some(Vec::new()),
        };
        // A replacement can lose to an earlier decision.
        let Some(revoked_keys) = revoked_keys else { continue };

        effective.insert(next, revoked_keys);
        let result = build_roster(context, statements, &effective);
        if needs_admin_check && !result.has_admin() {
            effective.remove(&next);
            has_kept_last_admin = true;
        } else {
            roster = result;
        }
    }
    roster.has_kept_last_admin = has_kept_last_admin;
    roster
}

/// The removal to decide next: the one with the best priority, or first the best among its ancestors, and so on.
fn choose_next(graph: &Graph, candidates: &[Candidate]) -> Option<Index> {
    let mut next = best(graph, candidates.iter())?;
    loop {
        let ancestors = candidates.iter().filter(|candidate| precedes(graph, candidate.at, next));
        match best(graph, ancestors) {
            Some(ancestor) => next = ancestor,
            None => return Some(next),
        }
    }
}

/// The candidate with the best priority. Its entry's hash breaks a tie.
fn best<'a>(graph: &Graph, candidates: impl Iterator<Item = &'a Candidate>) -> Option<Index> {
    let order = |candidate: &&Candidate| (candidate.priority, graph.node(candidate.at).hash);
    // A mutation is a deliberate fault, which only tests enable.
    let best = if is(Mutation::JuniorStays) {
        candidates.max_by_key(order)
    } else {
        candidates.min_by_key(order)
    };
    best.map(|candidate| candidate.at)
}

/// Whether one entry is a strict ancestor of another.
fn precedes(graph: &Graph, earlier: Index, later: Index) -> bool {
    earlier != later && graph.is_ancestor(earlier, &[later])
}

/// The roster, given the removals decided so far.
fn build_roster(context: &Context<'_>, statements: &Statements, effective: &Effective) -> Roster {
    // The cuts and demotions come first, because they decide which of the statements are valid.
    let mut roster = Roster::default();
    for (at, statement) in statements.iter().filter(|(at, _)| effective.contains_key(at)) {
        match statement {
            Statement::Remove(remove) => roster.cut(remove.office, &context.graph.clock([*at])),
            Statement::Amend(amend) => roster.demote(amend, *at),
            Statement::Replace(_) => {
                let known = context.graph.clock([*at]);
                for key in &effective[at] {
                    roster.cut(*key, &known);
                }
            }
            _ => {}
        }
    }

    for (at, statement) in statements {
        let node = context.graph.node(*at);
        let proposal = proposal(context, &node, statement);
        let is_valid = if statement.revokes() {
            effective.contains_key(at)
        } else {
            roster.check_stored(context, &proposal, *at).is_ok()
        };
        if is_valid {
            roster.apply(context.graph, &proposal, *at);
        }
        // A key replacement also removes the office's old keys.
        for key in effective.get(at).into_iter().flatten() {
            roster.remove(&proposal, *key, *at);
        }
    }
    roster
}

/// A removal's priority. `None` if its author may not write it.
fn priority(
    context: &Context<'_>,
    roster: &Roster,
    at: Index,
    statement: &Statement,
) -> Option<Priority> {
    let node = context.graph.node(at);
    let proposal = proposal(context, &node, statement);
    roster.check_stored(context, &proposal, at).ok()?;
    // A non-admin that leaves must not influence which admin stays, not even through its choice of ancestors.
    let is_admin = roster.is_admin(context.graph, &proposal);
    Some(Priority { is_by_non_admin: !is_admin, seniority: roster.rank(context.graph, &proposal)? })
}

/// The [`Proposal`] for a stored entry.
pub(crate) fn proposal<'a>(
    context: &Context<'_>,
    node: &'a Node,
    statement: &'a Statement,
) -> Proposal<'a> {
    let author = context.graph.log_of(node).author;
    Proposal { author, hash: node.hash, parents: &node.parents, time: node.time, statement }
}
