//! Opens a snapshot of the log with only some of its statements applied, for reading on another thread.
//!
//! Such a replica cannot sign for its office, and its write buffers must never be committed.
//!
//! The caller opens the graph with [`Replica::open_snapshot`], and passes the entries that its query needs to
//! [`Replica::apply_stored`]. Their statements are reapplied to the derived state, with the verdicts that they have.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::{Disk, Table};
use fasti_base::ids::{NetworkId, OfficeId};

use super::{Limits, Replica, StateMachine};
use crate::log::entry::{Ed25519, Signer};
use crate::log::graph::{Index, RecentHashes, SharedBlocks, SharedBodies};
use crate::log::row::Verdict;
use crate::statement::{Statement, may_be_large};

/// The size of a reader's entry cache.
const CACHED_ENTRIES: usize = 16 * 1024;

/// The stored entries to apply again.
pub(super) struct ReappliedEntries {
    /// The membership statements, which are applied first and together.
    pub(super) of_roster: Vec<(Index, Statement)>,
    /// The other entries. Their statements are read one at a time, because together they may not fit in memory.
    pub(super) others: Vec<Index>,
}

impl Replica {
    /// Opens the graph and applies no statements. `hashes` must be older than the snapshot.
    pub fn open_snapshot(
        network: NetworkId,
        office: OfficeId,
        limits: Limits,
        disk: Arc<dyn Disk>,
        hashes: &RecentHashes,
    ) -> Result<Self, String> {
        let limits = Limits { cached_entries: CACHED_ENTRIES, ..limits };
        let signer = Signer::from_seed(&[0; 32]);
        let mut log = Self::new(network, signer, Arc::new(Ed25519), disk, [0; 32], limits);
        log.writer.office = office;
        log.graph.load_with(hashes)?;
        Ok(log)
    }

    /// Reads entries from the blocks of the replica that wrote the snapshot. No verdict may have changed since.
    pub fn borrow_blocks(&mut self, blocks: &SharedBlocks) {
        self.graph.borrow_blocks(blocks);
    }

    /// The bodies of these entries, except the kinds that quote an event.
    pub fn small_bodies(&self, entries: &BTreeSet<Index>) -> SharedBodies {
        let is_small = |at: &Index| !may_be_large(self.graph.node(*at).kind);
        self.graph.shared_bodies(entries.iter().copied().filter(is_small))
    }

    /// Reads these bodies from memory. None of them may have been erased since another snapshot read them.
    pub fn borrow_bodies(&mut self, bodies: &SharedBodies) {
        self.graph.borrow_bodies(bodies);
    }

    /// The settings with which this replica was opened.
    pub fn limits(&self) -> Limits {
        self.limits
    }

    /// The entries from this index on that a start would replay.
    pub fn replayed_from(&self, first: Index) -> Vec<Index> {
        let mut entries = Vec::new();
        self.pages.each(Table::Statements, &first.to_be_bytes(), |key, _| {
            entries.extend(key.try_into().ok().map(Index::from_be_bytes));
            true
        });
        entries.retain(|at| *at < self.graph.len());
        entries
    }

    /// Applies statements with their stored verdicts. They must include all membership statements and activations.
    pub fn apply_stored(&mut self, state: &mut dyn StateMachine, entries: &BTreeSet<Index>) {
        let is_readable = |at: &Index| {
            let verdict = self.graph.node(*at).verdict;
            verdict != Verdict::Deferred && !verdict.is_void()
        };
        let readable = entries.iter().copied().filter(is_readable);
        let ReappliedEntries { of_roster, others } = self.split_roster(readable);
        let mut membership = std::mem::take(&mut self.membership);
        membership.load(&self.context(), of_roster, |at| self.is_accepted(at));
        self.membership = membership;
        for at in others {
            self.replay(state, at);
        }
    }

    /// Reads the statements about membership, and lists the other entries.
    pub(super) fn split_roster(&self, entries: impl Iterator<Item = Index>) -> ReappliedEntries {
        let mut of_roster = Vec::new();
        let mut others = Vec::new();
        for at in entries {
            match self.statement_unless_large(at).filter(Statement::is_of_roster) {
                Some(statement) => of_roster.push((at, statement)),
                None => others.push(at),
            }
        }
        ReappliedEntries { of_roster, others }
    }

    /// An entry's statement, unless it is of a kind that quotes an event. That spares a search for other kinds the large bodies.
    pub(super) fn statement_unless_large(&self, at: Index) -> Option<Statement> {
        if may_be_large(self.graph.node(at).kind) { None } else { self.statement(at) }
    }

    /// Applies a stored statement.
    pub(super) fn replay(&mut self, state: &mut dyn StateMachine, at: Index) {
        if let Some(statement) = self.statement(at) {
            self.apply(state, at, 0, statement, false);
        }
    }
}
