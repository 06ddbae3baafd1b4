//! Decides which removals are effective, and which entries of a removed member stay accepted. Other membership
//! statements depend on their ancestors. This decision depends on all stored removals, but not on their order of
//! arrival:
//!
//! - A removed member's entry stays accepted if it is an ancestor of an effective removal, so that the remover knew it.
//!   All others are *cut*, because nodes cannot tell whether they were written before or after the removal.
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

use crate::log::graph::{Index, Node};
use crate::membership::roles::Rank;
use crate::membership::roster::{Context, Proposal, Roster};
use crate::statement::Statement;

/// Membership statements in order of arrival, accepted or not.
pub(crate) type Statements = [(Index, Statement)];

/// The effective removals, demotions and replacements, with the keys that each replacement revokes.
type Effective = BTreeMap<Index, Vec<OfficeId>>;

/// The roster that results from these statements.
pub(crate) fn decide(context: &Context<'_>, statements: &Statements) -> Roster {
    let removals: Vec<&(Index, Statement)> =
        statements.iter().filter(|(_, statement)| statement.revokes()).collect();
    // An office can leave as a non-admin while, in another history, it is promoted and demotes the other admins.
    // Without amendments or replacements the check is skipped, so that the result is that of Fasti 0.1.
    let needs_admin_check = statements
        .iter()
        .any(|(_, statement)| matches!(statement, Statement::Amend(_) | Statement::Replace(_)));
    let (mut counting, mut decided) = (Effective::new(), BTreeSet::new());
    let (mut roster, mut has_kept_last_admin) = (fold(context, statements, &counting), false);
    loop {
        let open = removals.iter().filter(|(at, _)| !decided.contains(at));
        let open: Vec<((bool, Rank), Index)> = open
            .filter_map(|(at, statement)| Some((rank(context, &roster, *at, statement)?, *at)))
            .collect();
        let hash = |at: Index| context.graph.node(at).hash;
        let first = |of: &mut dyn Iterator<Item = &((bool, Rank), Index)>| {
            let order = |(rank, at): &&((bool, Rank), Index)| (*rank, hash(*at));
            let found =
                if is(Mutation::JuniorStays) { of.max_by_key(order) } else { of.min_by_key(order) };
            found.map(|it| it.1)
        };
        let Some(mut next) = first(&mut open.iter()) else {
            roster.has_kept_last_admin = has_kept_last_admin;
            return roster;
        };
        let is_below =
            |at: Index, next: Index| at != next && context.graph.is_ancestor(at, &[next]);
        while let Some(at) = first(&mut open.iter().filter(|it| is_below(it.1, next))) {
            next = at;
        }
        // Undecided removals among its ancestors never become effective.
        decided.extend(removals.iter().map(|it| it.0).filter(|at| is_below(*at, next)));
        decided.insert(next);
        let revoked = match removals.iter().find(|(at, _)| *at == next) {
            Some((_, Statement::Replace(replace))) => {
                roster.revoked_by(context.graph, replace, next)
            }
            _ => Some(Vec::new()),
        };
        let Some(revoked) = revoked else { continue };
        counting.insert(next, revoked);
        let result = fold(context, statements, &counting);
        if needs_admin_check && !result.has_admin() {
            counting.remove(&next);
            has_kept_last_admin = true;
        } else {
            roster = result;
        }
    }
}

/// The roster, given the removals decided so far.
fn fold(context: &Context<'_>, statements: &Statements, counting: &Effective) -> Roster {
    let mut roster = Roster::default();
    for (at, statement) in statements.iter().filter(|(at, _)| counting.contains_key(at)) {
        match statement {
            Statement::Remove(remove) => roster.cut(remove.office, &context.graph.clock([*at])),
            Statement::Amend(amend) => roster.demote(amend, *at),
            Statement::Replace(_) => {
                let known = context.graph.clock([*at]);
                for key in &counting[at] {
                    roster.cut(*key, &known);
                }
            }
            _ => {}
        }
    }
    for (at, statement) in statements {
        let node = context.graph.node(*at);
        let proposal = proposal(context, &node, statement);
        let counts = if statement.revokes() {
            counting.contains_key(at)
        } else {
            roster.judge_held(context, &proposal, *at).is_ok()
        };
        if counts {
            roster.fold(context.graph, &proposal, *at);
        }
        for key in counting.get(at).into_iter().flatten() {
            roster.remove(&proposal, *key, *at);
        }
    }
    roster
}

/// A removal's priority: admins come first, by seniority. `None` if its author may not write it.
fn rank(
    context: &Context<'_>,
    roster: &Roster,
    at: Index,
    statement: &Statement,
) -> Option<(bool, Rank)> {
    let node = context.graph.node(at);
    let proposal = proposal(context, &node, statement);
    roster.judge_held(context, &proposal, at).ok()?;
    // A non-admin that leaves must not influence which admin stays, not even through its choice of ancestors.
    let is_admin = roster.is_admin(context.graph, &proposal);
    Some((!is_admin, roster.rank(context.graph, &proposal)?))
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
