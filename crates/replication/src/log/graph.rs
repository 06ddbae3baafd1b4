//! The causal graph: the stored entries and their parents. This module defines it, and looks up entries and logs.
//!
//! Each office appends its entries to its own *log*. The graph has each entry's index and verdict, and does not interpret
//! bodies.
//!
//! Each log is a chain, numbered by `seq`. If its author signed several *histories*, for example after restoring a backup, it
//! forks into several branches. The history that arrived first continues the old branch:
//!
//! ```text
//! seq        1 - 2 - 3 - 4      branch 0, positions 0 to 3
//!                 \
//!                  - 3 - 4      branch 1, positions 0 and 1
//! ```
//!
//! Only the branches and the latest entries stay in memory. Other entries are read from disk through a cache, so memory
//! use does not grow with their number.
//!
//! | Module | Job |
//! |---|---|
//! | `append` | Adds entries, and changes verdicts |
//! | `ancestry` | Tests ancestry in one lookup, with a vector clock over the branches |
//! | `frontier` | Summarizes the logs for peers, and resolves their requests |
//! | `branch` | Finds a branch's entries by position and by time |
//! | `storage`, [`bodies`] | Store the entries' headers and their bodies |

mod ancestry;
mod append;
pub mod bodies;
mod branch;
mod frontier;
#[cfg(any(test, feature = "testing"))]
pub mod generated;
mod storage;
#[cfg(test)]
mod tests;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;
use std::num::NonZeroUsize;
use std::sync::Arc;

use fasti_base::disk::{Disk, Memory, Pages};
use fasti_base::ids::{Digest, EntryHash, Incarnation, LogId, OfficeId};
use lru::LruCache;

use self::bodies::Said;
pub use self::bodies::SharedBodies;
pub use self::branch::Branch;
use self::branch::CHAIN;
pub use self::frontier::{Line, Wanted};
pub(super) use self::storage::{GRAPH, StoredState};
pub use self::storage::{RecentHashes, SharedBlocks};
use crate::log::block::{BLOCK, Block};
pub use crate::log::block::{Clock, Index, Node};
use crate::log::hashes::Hashes;

/// A summary of one log.
#[derive(Clone, Debug, Default)]
struct Log {
    branches: Vec<u32>,
    /// The highest sequence number.
    length: u64,
}

/// The directed acyclic graph of a node's entries, with their bodies and verdicts.
#[derive(Clone)]
pub struct Graph {
    /// The graph's tables.
    pages: Pages,
    length: Index,
    /// The block of the last entry.
    last: Arc<Block>,
    /// Earlier blocks, by number.
    cache: RefCell<LruCache<u32, Arc<Block>>>,
    /// The live graph's blocks, sorted by number. Only a read-only snapshot has any.
    borrowed: SharedBlocks,
    /// Bodies that another snapshot has read. Only a read-only snapshot has any.
    borrowed_bodies: SharedBodies,
    /// Full rows of `Table::Chains`, which never change, by branch and number.
    chains: RefCell<LruCache<[u32; 2], Arc<[Index]>>>,
    /// Finds an entry's index by its hash.
    hashes: Hashes,
    /// All branches. A branch's number is its position here.
    branches: Vec<Branch>,
    logs: BTreeMap<LogId, Log>,
    /// For each forked log, by sequence number, the entries that share a predecessor.
    forks: BTreeMap<LogId, BTreeMap<u64, BTreeSet<Index>>>,
    /// Entries without children.
    heads: BTreeSet<Index>,
    /// The heads when deferred entries are ignored. They are the parents of the next local entry.
    tips: BTreeSet<Index>,
    /// The deferred entries.
    pub deferred: BTreeSet<Index>,
    /// The number of rejected entries.
    pub rejected: u64,
    /// The cached result of [`Self::digest`].
    digest: Cell<Option<Digest>>,
    /// The branches that grew since the last [`Self::save`].
    unsaved_branches: BTreeSet<u32>,
    /// The branches whose last entry before the last block is unsigned: see `bodies`.
    unsigned_branches: BTreeSet<u32>,
    /// The most recently read blocks of bodies.
    bodies: RefCell<LruCache<u32, Arc<[Said]>>>,
    /// See [`Self::revision`].
    revision: u64,
}

impl Default for Graph {
    fn default() -> Self {
        Self::new(Arc::new(Memory::default()), usize::MAX)
    }
}

/// A cache of decoded rows. Evictions follow the order of use and never that of hashes, so reads are deterministic.
fn row_cache<K: Hash + Eq, V>(rows: usize) -> RefCell<LruCache<K, V>> {
    // A bounded cache allocates its table in advance, so a huge limit has to mean none.
    const BOUNDED_ROWS_MAX: usize = 1 << 20;
    let cache = match NonZeroUsize::new(rows) {
        Some(limit) if rows <= BOUNDED_ROWS_MAX => LruCache::new(limit),
        _ => LruCache::unbounded(),
    };
    RefCell::new(cache)
}

fn block_key(number: u32) -> [u8; 4] {
    number.to_be_bytes()
}

impl Graph {
    /// An empty graph. `cached_entries` is the number of entries to cache, which trades memory for speed.
    pub(crate) fn new(disk: Arc<dyn Disk>, cached_entries: usize) -> Self {
        Self {
            pages: Pages::new(disk),
            length: 0,
            last: Arc::default(),
            cache: row_cache((cached_entries / BLOCK as usize).max(4)),
            borrowed: SharedBlocks::default(),
            borrowed_bodies: SharedBodies::default(),
            chains: row_cache(branch::CACHED_CHAINS),
            hashes: Hashes::new(cached_entries, 0, 0),
            branches: Vec::new(),
            logs: BTreeMap::new(),
            forks: BTreeMap::new(),
            heads: BTreeSet::new(),
            tips: BTreeSet::new(),
            deferred: BTreeSet::new(),
            rejected: 0,
            digest: Cell::new(None),
            unsaved_branches: BTreeSet::new(),
            unsigned_branches: BTreeSet::new(),
            bodies: row_cache(bodies::CACHED_BLOCKS),
            revision: 0,
        }
    }

    /// The number of entries, which is also the next index.
    #[expect(clippy::len_without_is_empty, reason = "the result is an index")]
    pub fn len(&self) -> Index {
        self.length
    }

    /// A number that changes whenever a stored entry gets another verdict, or loses or regains its body. Until then, any
    /// result that was computed from stored entries is still valid.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Whether a read has failed since the last [`Self::save`].
    pub fn has_failed(&self) -> bool {
        self.pages.failed().is_some()
    }

    /// The hash index stores only a few bytes of each hash, so its candidates must be checked.
    fn find(&self, prefix: &[u8]) -> Option<Index> {
        let found = self.hashes.find(&self.pages, prefix).into_iter();
        found.filter(|at| *at < self.length).find(|at| self.node(*at).hash.0.starts_with(prefix))
    }

    /// An entry's local index, if it is stored.
    pub fn index(&self, hash: &EntryHash) -> Option<Index> {
        self.find(&hash.0)
    }

    /// The entry whose hash has this prefix.
    pub fn index_by_prefix(&self, prefix: &[u8; 16]) -> Option<Index> {
        self.find(prefix)
    }

    /// The first entries of the histories that fork at this sequence number.
    pub fn histories_at(&self, log: &LogId, seq: u64) -> Vec<Index> {
        let at = self.forks.get(log).and_then(|forks| forks.get(&seq));
        at.into_iter().flatten().copied().collect()
    }

    /// The number of branches in all logs.
    pub fn histories(&self) -> usize {
        self.branches.len()
    }

    /// The length of a log's longest history.
    pub(crate) fn length(&self, log: &LogId) -> u64 {
        self.logs.get(log).map_or(0, |log| log.length)
    }

    /// The log that contains an entry.
    pub fn log_of(&self, node: &Node) -> LogId {
        self.branches[node.branch as usize].log
    }

    /// The key that wrote an entry.
    pub fn author(&self, at: Index) -> OfficeId {
        self.log_of(&self.node(at)).author
    }

    /// The last entry of a log, if it has one history.
    pub fn last(&self, log: &LogId) -> Option<Line> {
        match self.logs.get(log)?.branches[..] {
            [branch] => Some(Line::of(&self.branches[branch as usize])),
            _ => None,
        }
    }

    /// The lowest sequence number at which a log forks.
    pub fn first_fork(&self, log: &LogId) -> Option<u64> {
        self.forks.get(log)?.first_key_value().map(|(seq, _)| *seq)
    }

    /// Each fork's log and sequence number.
    pub fn forks(&self) -> impl Iterator<Item = (LogId, u64)> {
        self.forks.iter().flat_map(|(log, at)| at.keys().map(|seq| (*log, *seq)))
    }

    pub(crate) fn is_forked(&self, log: &LogId) -> bool {
        self.forks.contains_key(log)
    }

    /// The indexes of an entry's parents, if all are stored. Its predecessor in its log comes first.
    pub(crate) fn parents_of(
        &self,
        seq: u64,
        prev: &EntryHash,
        parents: &[EntryHash],
    ) -> Option<Box<[Index]>> {
        let own = (seq > 1).then_some(prev);
        own.into_iter().chain(parents).map(|hash| self.index(hash)).collect()
    }

    fn branches_of(&self, office: OfficeId) -> impl Iterator<Item = u32> {
        let log = |incarnation| LogId { author: office, incarnation: Incarnation(incarnation) };
        let logs = self.logs.range(log(0)..=log(u64::MAX));
        logs.flat_map(|(_, log)| &log.branches).copied()
    }

    /// The last entry of each of a key's branches. With their ancestors, they include all of its entries.
    pub fn last_of(&self, office: OfficeId) -> impl Iterator<Item = Index> {
        self.branches_of(office).map(|branch| self.branches[branch as usize].last)
    }

    /// All entries of a key, branch by branch.
    pub fn entries_of(&self, office: OfficeId) -> impl Iterator<Item = Index> {
        self.branches_of(office).flat_map(move |branch| {
            let chains = 0..=self.branches[branch as usize].count / CHAIN;
            chains.flat_map(move |number| self.chain(branch, number))
        })
    }

    /// Whether `prev` already has a successor in its log. Without `prev`, whether the log has an entry.
    pub(crate) fn is_followed(&self, log: &LogId, prev: Option<Index>) -> bool {
        match prev.map(|prev| self.node(prev)) {
            Some(prev) => self.branches[prev.branch as usize].count != prev.nth + 1,
            None => self.logs.contains_key(log),
        }
    }

    /// Heads as hashes, sorted.
    pub fn heads(&self) -> Vec<EntryHash> {
        let mut heads: Vec<_> = self.heads.iter().map(|index| self.node(*index).hash).collect();
        heads.sort();
        heads
    }

    /// The parents of the next local entry: the heads when deferred entries are ignored.
    pub fn tips(&self) -> impl Iterator<Item = Index> {
        self.tips.iter().copied()
    }
}
