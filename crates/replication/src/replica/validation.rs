//! Computes an entry's *verdict*: accepted, rejected, or *deferred* if this release cannot interpret it yet.
//!
//! A verdict depends on the entry, its ancestors, and the known removals and erasures, but never on the order of arrival.
//! An entry's *subject* is a hash of the UID of the event that it concerns. An edit's *counter* is the number of its last
//! CRDT operation on that event. An *activation* raises the network's feature level.

use fasti_base::ids::OfficeId;
use fasti_base::level::{Activate, Level};

use super::erasures::is_erased;
use super::levels::Levels;
use super::state_machine::StateMachine;
use crate::log::entry::{About, BODY_BYTES_MAX, Body, COUNTER_STEP_MAX, Capacity, Erased};
use crate::log::graph::Index;
use crate::log::row::{Rejection, Verdict};
use crate::membership::Membership;
use crate::membership::removal::{decide, proposal};
use crate::membership::roster::{Context, Proposal};
use crate::statement::{ACTIVATE, AMEND, EDIT, NEWEST, REPLACE, Role, Statement, Unreadable};

/// The header fields that classify an entry even when its body is erased.
#[derive(Clone, Copy, Debug)]
pub(super) struct Position {
    pub(super) kind: u16,
    pub(super) about: About,
    pub(super) counter: u32,
}

/// Computes verdicts without changing the log.
pub(super) struct Validator<'a> {
    context: Context<'a>,
    membership: &'a Membership,
    levels: &'a Levels,
    /// The newest supported merge rules.
    rules: u8,
}

impl<'a> Validator<'a> {
    pub(super) fn new(
        context: Context<'a>,
        membership: &'a Membership,
        levels: &'a Levels,
        rules: u8,
    ) -> Self {
        Self { context, membership, levels, rules }
    }

    /// An entry's statement or the reason to reject it. `None` if the entry must be deferred.
    pub(super) fn decode(
        &self,
        author: OfficeId,
        rules: u8,
        position: Position,
        body: &Result<Body, Erased>,
        parents: &[Index],
    ) -> Option<Result<Statement, Rejection>> {
        let graph = self.context.graph;
        let kind = position.kind;
        if rules > self.rules || parents.iter().any(|at| graph.deferred.contains(at)) {
            return None;
        }
        self.levels.require_kind(graph, kind, parents).ok()?;

        if kind == ACTIVATE {
            let statement = Statement::decode(kind, &body.as_ref().ok()?.statement).ok()?;
            let Statement::Activate(activate) = statement else { return None };
            let is_valid = self.is_valid_activation(activate, author, position, parents);
            return is_valid.then_some(Ok(statement));
        }
        if matches!(kind, AMEND | REPLACE) {
            // An erasure of the subject would destroy the body, and nodes would then disagree.
            if position.about != About::NOTHING {
                return Some(Err(Rejection::Malformed));
            }
            // The verdicts of its descendants depend on it, so they wait until the body has been fetched.
            body.as_ref().ok()?;
        }

        let Ok(body) = body else {
            return (kind <= NEWEST).then_some(Err(Rejection::Erased));
        };
        let size = body.statement.len();
        if size > BODY_BYTES_MAX && size > self.levels.capacity(graph, kind, parents).bytes {
            return Some(Err(Rejection::Malformed));
        }

        match Statement::decode_annotated(kind, &body.statement) {
            Ok((_, Some(annotation)))
                if self.levels.at(graph, parents) < annotation.cause.level() =>
            {
                Some(Err(Rejection::Malformed))
            }
            Ok((statement, _)) if matches!(kind, EDIT | AMEND) && !statement.is_well_formed() => {
                Some(Err(Rejection::Malformed))
            }
            Ok((statement, _)) => Some(Ok(statement)),
            Err(Unreadable::Malformed | Unreadable::Erased) => Some(Err(Rejection::Malformed)),
            Err(Unreadable::Unknown) => None,
        }
    }

    /// The first verdict of an entry. That of a removal is provisional: see [`Self::revalidate`].
    pub(super) fn validate(
        &self,
        state: &mut dyn StateMachine,
        position: Position,
        parents: &[Index],
        decoded: Result<Proposal<'_>, &Rejection>,
    ) -> Verdict {
        let Some(operations) = self.allowed_operations(state, position, parents) else {
            return Verdict::Rejected(Rejection::Misnumbered);
        };

        let proposal = match decoded {
            Ok(proposal) => proposal,
            Err(why) => return Verdict::Rejected(*why),
        };
        let statement = proposal.statement;
        let subject = statement.subject(self.context.network);
        if subject != position.about || statement.operations() > operations {
            return Verdict::Rejected(Rejection::Malformed);
        }
        match self.authorize(state, &proposal, None) {
            Ok(()) => Verdict::Accepted,
            Err(why) => Verdict::Rejected(why),
        }
    }

    /// The number of operations that an entry's counter allows, or `None` if the counter is invalid. This needs no body, so
    /// nodes agree on it after an erasure.
    fn allowed_operations(
        &self,
        state: &mut dyn StateMachine,
        Position { kind, about, counter }: Position,
        parents: &[Index],
    ) -> Option<u32> {
        if kind != EDIT {
            return (counter == 0).then_some(0);
        }

        let graph = self.context.graph;
        let highest = state.highest_counter(graph, &about, parents);
        // Few edits need the level, which costs a search of the ancestors.
        operations(counter, highest).or_else(|| {
            let Capacity { fields, .. } = self.levels.capacity(graph, kind, parents);
            counter.checked_sub(highest).filter(|step| (1..=fields).contains(step))
        })
    }

    /// The new verdict and the statement of a stored entry, if the verdict has changed.
    pub(super) fn revalidate(
        &self,
        state: &dyn StateMachine,
        at: Index,
    ) -> Option<(Verdict, Statement)> {
        let graph = self.context.graph;
        let roster = &self.membership.roster;
        let node = graph.node(at);
        let before = node.verdict;
        if before == Verdict::Deferred || before.is_void() {
            return None;
        }

        // Most edits of a removed office stay rejected, which needs no read of their bodies.
        if node.kind == EDIT
            && before == Verdict::Rejected(Rejection::Removed)
            && roster.is_cut(graph, &graph.author(at), at)
        {
            return None;
        }

        let statement = Statement::read(graph, at)?;
        let result = self.authorize(state, &proposal(&self.context, &node, &statement), Some(at));
        let is_removal = statement.revokes();
        let verdict = match result {
            // The roster decides which removals count, even against a later removal of the author.
            _ if is_removal && roster.is_effective(at) => Verdict::Accepted,
            Ok(()) if is_removal => Verdict::Rejected(Rejection::Removed),
            Ok(()) => Verdict::Accepted,
            Err(why) => Verdict::Rejected(why),
        };
        (verdict != before).then_some((verdict, statement))
    }

    /// `stored` is the entry's index if it is already in the graph.
    fn authorize(
        &self,
        state: &dyn StateMachine,
        proposal: &Proposal<'_>,
        stored: Option<Index>,
    ) -> Result<(), Rejection> {
        let Proposal { author, parents, statement, .. } = proposal;
        if let Statement::Activate(_) = statement {
            // `decode` defers invalid activations, and no removal cuts off a valid one.
            return Ok(());
        }

        let graph = self.context.graph;
        let roster = &self.membership.roster;
        roster.judge(&self.context, proposal)?;
        state.validate(graph, roster, proposal)?;
        if let Some(at) = stored {
            roster.judge_held(&self.context, proposal, at)?;
        } else if roster.removed().contains_key(author) {
            // The entry is new, so it is not an ancestor of its author's removal.
            let is_exempt = matches!(statement, Statement::Admit(_))
                && !roster.is_removed_under(graph, author, parents);
            if !is_exempt {
                return Err(Rejection::Removed);
            }
        }

        if statement.is_void_after_erasure()
            && is_erased(graph, state, &statement.subject(self.context.network), parents)
        {
            return Err(Rejection::Erased);
        }
        Ok(())
    }

    /// Whether an activation is well-formed, supported, and written by an admin.
    ///
    /// The roster is computed from the entry's ancestors only. A concurrent removal of the admin must not lower the
    /// level, because other offices may already have used its features.
    fn is_valid_activation(
        &self,
        Activate { level }: Activate,
        author: OfficeId,
        position: Position,
        parents: &[Index],
    ) -> bool {
        let is_supported = Level::BASE < level && level <= self.levels.supported();
        if !is_supported || position.about != About::NOTHING || position.counter != 0 {
            return false;
        }

        let is_ancestor =
            |(at, _): &&(Index, Statement)| self.context.graph.is_ancestor(*at, parents);
        let ancestors: Vec<_> =
            self.membership.statements().iter().filter(is_ancestor).cloned().collect();
        let roster = decide(&self.context, &ancestors);
        roster.member(&author).is_some_and(|member| member.roles.contains(&Role::Admin))
    }
}

/// The number of operations that an edit's counter allows, given the highest counter among its
/// ancestors. `None` if its author could not have chosen this counter at feature level 1.
pub fn operations(counter: u32, highest: u32) -> Option<u32> {
    counter.checked_sub(highest).filter(|step| (1..=COUNTER_STEP_MAX).contains(step))
}
