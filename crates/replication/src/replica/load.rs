//! Loads a stored log at startup, and rebuilds the state that lives only in memory.
//!
//! The results of edits are stored, so a start reads only the entries that `startup` lists: the statements to apply again,
//! the deferred entries that an earlier release could not interpret, and those whose bodies are missing. The roster is
//! built first, because other statements depend on it.

use fasti_base::disk::Table;
use fasti_base::ids::{LogId, OfficeId};

use super::erasures::Erasures;
use super::partial::ReappliedEntries;
use super::startup::Startup;
use super::state_machine::{StateMachine, Update};
use super::{EARLIER_KEYS, Replica};
use crate::log::graph::Index;
use crate::log::row::Verdict;
use crate::log::writer::INCARNATION;
use crate::membership::roster::Context;

impl Replica {
    /// Reads the graph and replays every statement whose result is not stored.
    ///
    /// # Errors
    /// A description of the damage.
    pub fn load(&mut self, state: &mut dyn StateMachine, now: i64) -> Result<(), String> {
        self.writer.opened = now;
        let incarnation = self.pages.read_as(Table::Meta, INCARNATION.as_bytes());
        self.writer.own =
            incarnation.map(|incarnation| LogId { author: self.office(), incarnation });
        self.graph.load(self.limits.cached_entries)?;
        self.earlier_keys = self
            .pages
            .collect(Table::Meta, EARLIER_KEYS, |key, _| key.try_into().ok().map(OfficeId));
        self.erasures = Erasures::load(&self.pages);

        self.startup = Startup::open(&self.pages);
        if !self.startup.is_current(&self.graph) {
            self.notify(state, Update::Reindexing);
        }
        let indexed = self.startup.entries(&self.graph, &mut self.pages);
        let ReappliedEntries { of_roster, others } = self.sort_out(state, indexed);

        // The roster is complete before the other statements are replayed.
        let Self { graph, network, verifier, membership, .. } = self;
        let context = Context { graph, network, verifier: &**verifier };
        membership.load(&context, of_roster, |at| graph.node(at).verdict == Verdict::Accepted);
        for at in others {
            self.replay(state, at);
        }
        self.notify(state, Update::Loaded);
        self.retry_deferred(state);
        Ok(())
    }

    /// Returns the listed entries that must be replayed, and records those that are deferred or lack a body.
    fn sort_out(&mut self, state: &dyn StateMachine, indexed: Vec<Index>) -> ReappliedEntries {
        let mut of_roster = Vec::new();
        let mut others = Vec::new();
        for at in indexed {
            let verdict = self.graph.node(at).verdict;
            if verdict == Verdict::Deferred {
                self.graph.deferred.insert(at);
            } else if let Some(statement) = self.statement(at) {
                self.membership.roster.note_named(statement.admits());
                if verdict.is_void() {
                    continue;
                }
                if statement.is_of_roster() {
                    of_roster.push((at, statement));
                } else {
                    others.push(at);
                }
            } else if let Some(stored) = self.graph.said(at) {
                self.request_body(state, at, &stored.about);
            }
        }
        ReappliedEntries { of_roster, others }
    }
}
