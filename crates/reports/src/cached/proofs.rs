//! Tells whether a cached row of the schedule still has the right numbers of offices that received and confirmed its policy.
//!
//! Those numbers change without an entry about the policy, so its stamp does not cover them. They follow from *proofs* that an
//! office has one of the policy's entries: a receipt that names it, a later entry of that office, or a kept acknowledgment.
//!
//! A row stores only how many proofs there were. That suffices because proofs are never lost while a cache lives:
//!
//! - A report that uses the cache covers the log up to some length, and the log only grows.
//! - An office's later entry descends from its earlier ones, and a kept acknowledgment is replaced only by one that covers more.
//! - A removal or an erasure can void a proof, but the engine then [drops the cache](fasti_model::read_cache).
//!
//! So of any two reports, one has all the other's proofs, and equal counts mean equal proofs. For example, a row is cached with 3
//! proofs, and Boston's receipt makes them 4. The count could return to 3 only if another proof disappeared.

use fasti_model::read_cache::{Receipts, SourceEntry};
use fasti_replication::log::graph::{Clock, Index};
use fasti_state::State;
use fasti_state::calendars::acknowledgments::stored_heads;

use crate::Cut;

/// The proofs that one report can see.
pub(super) struct Proofs<'a> {
    state: State<'a>,
    /// The report covers the entries before this one, because its heads were once this node's.
    pub(super) length: Index,
    /// The entries that each history's last entry, and each office's last kept acknowledgment, prove it to have.
    holdings: Vec<Clock>,
}

impl<'a> Proofs<'a> {
    pub(super) fn new(state: State<'a>, cut: &Cut) -> Self {
        let graph = state.log.graph();
        let mut holdings =
            Vec::from_iter(graph.ends(&cut.inside).into_iter().map(|last| graph.clock([last])));
        let notices = state
            .log
            .roster()
            .offices()
            .filter_map(|key| state.calendars.acknowledgments().last(key));
        holdings.extend(notices.map(|notice| graph.clock(stored_heads(graph, &notice))));

        Self { state, length: cut.inside.values().sum(), holdings }
    }

    /// The evidence to cache with a row that counts the offices that have these entries.
    pub(super) fn of_entries(&self, entries: Vec<Index>) -> Receipts {
        let source = |at: Index| {
            let node = self.state.log.graph().node(at);
            SourceEntry { at, branch: node.branch, nth: node.nth }
        };
        let sources = Vec::from_iter(entries.into_iter().map(source));
        Receipts { count: self.count(&sources), sources }
    }

    /// Whether a cached row was made from the same proofs.
    pub(super) fn are_same(&self, cached: &Receipts) -> bool {
        cached.count == self.count(&cached.sources)
    }

    fn count(&self, sources: &[SourceEntry]) -> usize {
        sources.iter().map(|entry| self.count_holdings(entry) + self.count_receipts(entry)).sum()
    }

    fn count_holdings(&self, SourceEntry { branch, nth, .. }: &SourceEntry) -> usize {
        let has_entry = |clock: &&Clock| clock.get(branch).is_some_and(|length| length > nth);
        self.holdings.iter().filter(has_entry).count()
    }

    fn count_receipts(&self, entry: &SourceEntry) -> usize {
        let receipts = self.state.calendars.receipts().naming_at_all(entry.at);
        receipts.iter().filter(|receipt| **receipt < self.length).count()
    }
}
