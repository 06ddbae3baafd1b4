//! Computes an entry's verdict.
//!
//! A verdict depends on the entry, its ancestors, and the known removals and erasures, but never on the order of arrival.
//! An edit's *counter* is the number of its last CRDT operation on its event. An activation is an entry that raises the
//! network's feature level.
//!
//! A new entry passes `Validator::decode` and then `Validator::validate`. When a removal or an erasure arrives later,
//! `Validator::revalidate` runs. A rejection that no other entry can reverse, such as that of a malformed body, is called
//! void. A [`Proposal`] is a statement with its author and parents.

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
pub(super) struct Classification {
    pub(super) kind: u16,
    pub(super) about: About,
    pub(super) counter: u32,
}

/// An entry's statement, or the reason for which its body is rejected.
pub(super) type Decoded = Result<Statement, Rejection>;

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
        classification: Classification,
        body: &Result<Body, Erased>,
        parents: &[Index],
    ) -> Option<Decoded> {
        let graph = self.context.graph;
        let kind = classification.kind;

        // Later rules, a deferred parent and a kind whose feature level is not active all defer an entry.
        if rules > self.rules || parents.iter().any(|at| graph.deferred.contains(at)) {
            return None;
        }
        self.levels.require_kind(graph, kind, parents).ok()?;

        if kind == ACTIVATE {
            return self.decode_activation(author, classification, body, parents).map(Ok);
        }
        if matches!(kind, AMEND | REPLACE) {
            // An erasure of the subject would destroy the body, and nodes would then disagree.
            if classification.about != About::NOTHING {
                return Some(Err(Rejection::Malformed));
            }
            // The verdicts of its descendants depend on it, so they wait until the body has been fetched.
            if body.is_err() {
                return None;
            }
        }

        match body {
            Ok(body) => self.decode_body(kind, &body.statement, parents),
            Err(_) if kind <= NEWEST => Some(Err(Rejection::Erased)),
            // The kind belongs to a later release.
            Err(_) => None,
        }
    }

    /// A valid activation's statement. `None` for any other, which is deferred and never rejected, as on older nodes.
    fn decode_activation(
        &self,
        author: OfficeId,
        classification: Classification,
        body: &Result<Body, Erased>,
        parents: &[Index],
    ) -> Option<Statement> {
        let body = body.as_ref().ok()?;
        let statement = Statement::decode(ACTIVATE, &body.statement).ok()?;
        let Statement::Activate(activate) = statement else { return None };
        self.is_valid_activation(activate, author, classification, parents).then_some(statement)
    }

    /// Checks a body's size and format by the feature level of its ancestors. `None` if its kind is unknown.
    fn decode_body(&self, kind: u16, bytes: &[u8], parents: &[Index]) -> Option<Decoded> {
        const MALFORMED: Option<Decoded> = Some(Err(Rejection::Malformed));
        let graph = self.context.graph;
        let size = bytes.len();
        if size > BODY_BYTES_MAX && size > self.levels.capacity(graph, kind, parents).bytes {
            return MALFORMED;
        }

        let (statement, annotation) = match Statement::decode_annotated(kind, bytes) {
            Ok(decoded) => decoded,
            Err(Unreadable::Malformed | Unreadable::Erased) => return MALFORMED,
            Err(Unreadable::Unknown) => return None,
        };
        let needed_level = annotation.map(|annotation| annotation.cause.level());
        if needed_level.is_some_and(|needed| self.levels.at(graph, parents) < needed) {
            return MALFORMED;
        }
        // The form of other kinds is checked with their authors' roles.
        if matches!(kind, EDIT | AMEND) && !statement.is_well_formed() {
            return MALFORMED;
        }
        Some(Ok(statement))
    }

    /// The first verdict of an entry. That of a removal is provisional: see [`Self::revalidate`].
    pub(super) fn validate(
        &self,
        state: &mut dyn StateMachine,
        classification: Classification,
        parents: &[Index],
        decoded: Result<Proposal<'_>, &Rejection>,
    ) -> Verdict {
        let Some(operations) = self.allowed_operations(state, classification, parents) else {
            return Verdict::Rejected(Rejection::Misnumbered);
        };

        let proposal = match decoded {
            Ok(proposal) => proposal,
            Err(why) => return Verdict::Rejected(*why),
        };
        let statement = proposal.statement;
        let subject = statement.subject(self.context.network);
        if subject != classification.about || statement.operations() > operations {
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
        Classification { kind, about, counter }: Classification,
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

    /// Checks the author's role, the state machine's rules, removals and erasures, in this order. The first failure is the
    /// reason in the verdict. `stored` is the entry's index if it is already in the graph.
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
        roster.check_statement(&self.context, proposal)?;
        state.validate(graph, roster, proposal)?;
        if let Some(at) = stored {
            roster.check_stored(&self.context, proposal, at)?;
        } else if roster.removed().contains_key(author) {
            // The entry is new, so it is not an ancestor of its author's removal. Only an admission survives a concurrent
            // one, because its ticket proves the invitation.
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
        classification: Classification,
        parents: &[Index],
    ) -> bool {
        let is_supported = Level::BASE < level && level <= self.levels.supported();
        if !is_supported || classification.about != About::NOTHING || classification.counter != 0 {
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
