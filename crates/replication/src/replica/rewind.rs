//! Opens a stored log as it was at an earlier point, without replaying all of it.
//!
//! The point is a vector [`Clock`], which includes some entries and their ancestors. Stored verdicts reflect everything known
//! today, so they are computed again. For example, an edit that its author's later removal has rejected is accepted again if
//! the clock excludes that removal.
//!
//! Verdicts change only in this replica's write buffer, which must never be committed.

use std::collections::BTreeSet;

use super::partial::ReappliedEntries;
use super::{Replica, StateMachine};
use crate::log::graph::{Clock, Index};
use crate::log::row::Verdict;
use crate::membership::Membership;
use crate::statement::Statement;

impl Replica {
    /// Like [`Self::load`], but applies only those of the given statements that the clock includes. They must include
    /// all membership statements, activations and erasures. Other entries need [`Self::refresh_verdict`].
    pub fn load_as_of(
        &mut self,
        state: &mut dyn StateMachine,
        inside: &Clock,
        statements: &BTreeSet<Index>,
    ) -> Result<(), String> {
        self.graph.load(self.limits.cached_entries)?;
        self.apply_as_of(state, inside, statements);
        Ok(())
    }

    /// Like [`Self::load_as_of`], for a replica whose graph is already open.
    pub fn apply_as_of(
        &mut self,
        state: &mut dyn StateMachine,
        inside: &Clock,
        statements: &BTreeSet<Index>,
    ) {
        let is_readable = |at: &Index| {
            let verdict = self.graph.node(*at).verdict;
            self.graph.is_in(*at, inside) && verdict != Verdict::Deferred && !verdict.is_void()
        };
        let stored = statements.iter().copied().filter(|at| *at < self.graph.len());
        let ReappliedEntries { of_roster, mut others } =
            self.split_roster(stored.filter(is_readable));
        self.membership = Membership::decided(&self.context(), of_roster);

        // Erasures go first (`false` sorts first), because their verdicts affect earlier entries.
        others.sort_by_cached_key(|at| {
            !matches!(self.statement_unless_large(*at), Some(Statement::Erase(_)))
        });
        for at in others {
            self.refresh_verdict(state, at);
            self.replay(state, at);
        }
    }

    /// Validates a stored entry against the current roster, without updating derived state.
    pub fn refresh_verdict(&mut self, state: &dyn StateMachine, at: Index) {
        if let Some((verdict, _)) = self.validator().revalidate(state, at) {
            self.graph.set_verdict(at, verdict);
        }
    }
}
