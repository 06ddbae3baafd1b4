//! The causal graph: the stored entries and their parents, and the frontier, heads and ancestry that follow from them.
//! Local indexes follow the order of arrival, with parents before children. The graph does not interpret bodies.
//!
//! An *entry* is a signed record in one office's *log*, and its *parents* are the newest entries that its author held.
//! *Heads* are the entries without children. The *frontier* has the last entry of each log. An entry's *verdict* is
//! accepted, rejected or, if this release cannot interpret it, *deferred*.
//!
//! Each log is a chain. If its author signed several histories, it forks into several *branches*. Each entry has a
//! vector clock over the branches (C. Fidge, 1988; F. Mattern, 1989), so an ancestry test takes one lookup. A block
//! stores these clocks compactly.
//!
//! Only the branches and the latest entries stay in memory. Other entries are read from disk through a cache, so memory
//! use does not grow with their number.

pub mod bodies;
mod branch;
#[cfg(any(test, feature = "testing"))]
pub mod generated;
#[cfg(test)]
mod tests;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;
use std::num::NonZeroUsize;
use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError, Memory, Pages, Table, Write};
use fasti_base::ids::{Digest, EntryHash, Incarnation, LogId, OfficeId};
use lru::LruCache;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::log::block::{At, BLOCK, Block, raise};
pub use crate::log::block::{Clock, Index, Node};
use crate::log::graph::bodies::Said;
pub use crate::log::graph::branch::Branch;
use crate::log::graph::branch::{CHAIN, Dates};
use crate::log::hashes::Hashes;
use crate::log::row::{Header, Verdict};

/// One line of a frontier: the last entry of a log, or of one history of a forked log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// The log.
    pub log: LogId,
    /// Its last sequence number.
    pub seq: u64,
    /// The hash of that entry.
    pub hash: EntryHash,
}

/// A summary of one log.
#[derive(Clone, Debug, Default)]
struct Log {
    branches: Vec<u32>,
    /// The highest sequence number.
    length: u64,
}

/// The graph's remaining state for startup, in [`Table::Meta`].
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Stored {
    pub(super) length: Index,
    heads: BTreeSet<Index>,
    tips: BTreeSet<Index>,
    rejected: u64,
    open: BTreeSet<u32>,
    /// See [`Hashes::stored`].
    hashes: Index,
}

pub(crate) const GRAPH: &str = "graph";

/// A graph's in-memory hash index. With it, opening a later snapshot need not read the recent entries.
#[derive(Clone, Debug)]
pub struct RecentHashes {
    hashes: Hashes,
    length: Index,
}

impl RecentHashes {
    /// The number of entries that the graph had.
    pub fn length(&self) -> Index {
        self.length
    }
}

/// Full blocks that a graph has decoded, by number. A snapshot of its disk can use them while no verdict has changed.
#[derive(Clone, Default)]
pub struct SharedBlocks(Vec<(u32, Arc<Block>)>);

/// The directed acyclic graph of a node's entries, with their bodies and verdicts.
#[derive(Clone)]
pub struct Graph {
    /// The graph's tables.
    pages: Pages,
    length: Index,
    /// The block of the last entry.
    last: Arc<Block>,
    cache: RefCell<LruCache<u32, Arc<Block>>>,
    /// Sorted. Only a snapshot has any.
    borrowed: SharedBlocks,
    /// Full rows of [`Table::Chains`], which never change, by branch and number.
    chains: RefCell<LruCache<[u32; 2], Arc<[Index]>>>,
    hashes: Hashes,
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
    digest: Cell<Option<Digest>>,
    /// Branches that grew since the last step.
    grown: BTreeSet<u32>,
    /// The branches whose last entry before the last block is unsigned: see `bodies`.
    open: BTreeSet<u32>,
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
    /// An empty graph. `room` is the number of entries to cache, which trades memory for speed.
    pub(crate) fn new(disk: Arc<dyn Disk>, room: usize) -> Self {
        Self {
            pages: Pages::new(disk),
            length: 0,
            last: Arc::default(),
            cache: row_cache((room / BLOCK as usize).max(4)),
            borrowed: SharedBlocks::default(),
            chains: row_cache(branch::CACHED_CHAINS),
            hashes: Hashes::new(room, 0, 0),
            branches: Vec::new(),
            logs: BTreeMap::new(),
            forks: BTreeMap::new(),
            heads: BTreeSet::new(),
            tips: BTreeSet::new(),
            deferred: BTreeSet::new(),
            rejected: 0,
            digest: Cell::new(None),
            grown: BTreeSet::new(),
            open: BTreeSet::new(),
            bodies: row_cache(bodies::CACHED_BLOCKS),
            revision: 0,
        }
    }

    /// Reads the branches and the latest entries. The caller must then fill [`Self::deferred`].
    ///
    /// # Errors
    /// A description of the inconsistency.
    pub(crate) fn load(&mut self, room: usize) -> Result<(), String> {
        if let Some(stored) = self.load_branches()? {
            self.index_hashes(Hashes::new(room, stored, self.length), stored);
        }
        Ok(())
    }

    /// Like [`Self::load`], with the hash index of an earlier state of the same disk.
    pub(crate) fn load_with(&mut self, recent: &RecentHashes) -> Result<(), String> {
        self.load_branches()?;
        if self.length < recent.length {
            return Err("the snapshot is older than the request".into());
        }
        self.index_hashes(recent.hashes.clone(), recent.length);
        Ok(())
    }

    /// A copy of the in-memory hash index, which shares its memory.
    pub fn recent_hashes(&self) -> RecentHashes {
        RecentHashes { hashes: self.hashes.clone(), length: self.length }
    }

    /// The cached blocks, which share their memory.
    pub fn shared_blocks(&self) -> SharedBlocks {
        let cache = self.cache.borrow();
        SharedBlocks(cache.iter().map(|(number, block)| (*number, Arc::clone(block))).collect())
    }

    pub(crate) fn borrow_blocks(&mut self, blocks: &SharedBlocks) {
        self.borrowed = blocks.clone();
        self.borrowed.0.sort_unstable_by_key(|(number, _)| *number);
    }

    fn index_hashes(&mut self, hashes: Hashes, first: Index) {
        self.hashes = hashes;
        for at in first..self.length {
            self.hashes.add(self.node(at).hash, at);
        }
    }

    /// Returns the number of entries whose hashes are indexed on disk, unless the log is empty.
    fn load_branches(&mut self) -> Result<Option<Index>, String> {
        let stored: Stored = self.pages.read_as(Table::Meta, GRAPH.as_bytes()).unwrap_or_default();
        let Stored { length, heads, tips, rejected, open, hashes } = stored;
        let mut branches: Vec<Branch> = Vec::new();
        let mut is_sound = hashes <= length;
        self.pages.each(Table::Branches, &[], |_, row| {
            let branch = postcard::from_bytes::<Branch>(row).ok();
            let branch = branch.filter(|branch| branch.is_sound(length));
            is_sound &= branch.is_some();
            branches.extend(branch);
            is_sound
        });
        let in_branches: u64 = branches.iter().map(|branch| u64::from(branch.count)).sum();
        is_sound &= in_branches == u64::from(length);
        is_sound &= heads.iter().chain(&tips).all(|at| *at < length);
        if !is_sound {
            return Err("the log's metadata is inconsistent".into());
        }
        if length == 0 {
            return Ok(None);
        }

        self.length = length;
        self.heads = heads;
        self.tips = tips;
        self.rejected = rejected;
        self.open = open;
        for (number, branch) in (0..).zip(&branches) {
            let log = self.logs.entry(branch.log).or_default();
            log.branches.push(number);
            log.length = log.length.max(branch.seq + u64::from(branch.count) - 1);
        }
        self.branches = branches;
        self.last = self.read((length - 1) / BLOCK)?;

        let forked = self.logs.values().filter(|log| log.branches.len() > 1);
        for number in forked.flat_map(|log| log.branches.clone()).collect::<Vec<_>>() {
            let Branch { log, seq, after, first, .. } = self.branches[number as usize];
            self.note_fork(log, seq, after, first);
        }
        Ok(Some(hashes))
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

    // ---- Blocks ----

    fn last_block(&self) -> u32 {
        self.last.first() / BLOCK
    }

    fn read(&self, number: u32) -> Result<Arc<Block>, String> {
        let row = self.pages.read(Table::Entries, &block_key(number));
        let first = number * BLOCK;
        let block = row.and_then(|row| Block::decode(first, &row));
        let length = BLOCK.min(self.length - first);
        let is_whole = |block: &Block| {
            let is_known = |node: &Node| (node.branch as usize) < self.branches.len();
            block.len() == length && block.nodes().iter().all(is_known)
        };
        let block = block.filter(is_whole);
        block.map(Arc::new).ok_or_else(|| format!("cannot read the entries starting at {first}"))
    }

    fn block(&self, number: u32) -> Arc<Block> {
        if number == self.last_block() {
            return Arc::clone(&self.last);
        }
        if let Ok(position) = self.borrowed.0.binary_search_by_key(&number, |(known, _)| *known) {
            return Arc::clone(&self.borrowed.0[position].1);
        }
        if let Some(block) = self.cache.borrow_mut().get(&number) {
            return Arc::clone(block);
        }
        let block = self.read(number).unwrap_or_else(|_| {
            // The noted error fails the step, so no result of the placeholder becomes visible.
            self.pages.noted::<()>(Err(DiskError::damaged(Table::Entries)));
            Arc::new(Block::unreadable(number * BLOCK))
        });
        self.cache.borrow_mut().put(number, Arc::clone(&block));
        block
    }

    /// An entry's vertex. Panics if the index is out of range.
    pub fn node(&self, index: Index) -> At {
        let block = self.block(index / BLOCK);
        let Some(node) = block.at(index) else { unreachable!("entry {index} is missing") };
        node
    }

    /// Stores the full last block, and starts a new one.
    fn close_block(&mut self) {
        let number = self.last_block();
        let full = std::mem::replace(&mut self.last, Arc::new(Block::new(self.length)));
        self.pages.put(Table::Entries, &block_key(number), full.encode());
        self.cache.borrow_mut().put(number, full);
        self.bind(number);
    }

    /// The rows to commit since the last call.
    ///
    /// # Errors
    /// A failed read, after which nothing may be committed.
    pub fn save(&mut self) -> Result<Vec<Write>, DiskError> {
        if !self.grown.is_empty() {
            let number = self.last_block();
            self.pages.put(Table::Entries, &block_key(number), self.last.encode());
            self.hashes.save(&mut self.pages, self.length);
        }
        for number in std::mem::take(&mut self.grown) {
            let branch = &self.branches[number as usize];
            self.pages.put_as(Table::Branches, &number.to_be_bytes(), branch);
        }
        if self.pages.len() > 0 {
            let stored = Stored {
                length: self.length,
                heads: self.heads.clone(),
                tips: self.tips.clone(),
                rejected: self.rejected,
                open: self.open.clone(),
                hashes: self.hashes.stored(),
            };
            self.pages.put_as(Table::Meta, GRAPH.as_bytes(), &stored);
        }
        self.pages.take()
    }

    /// How many rows wait to be stored.
    pub fn unstored(&self) -> usize {
        self.pages.len()
    }

    // ---- Finding entries ----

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
            [branch] => Some(self.branches[branch as usize].line()),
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

    // ---- Adding entries ----

    /// Adds an entry whose parents are stored. Its predecessor in its log must be the first parent.
    pub fn append(&mut self, header: &Header, parents: Box<[Index]>) -> Index {
        if self.last.len() == BLOCK {
            self.close_block();
        }
        let index = self.length;
        let Header { hash, log, seq, time, rules, kind, counter, verdict, .. } = *header;

        // It continues its predecessor's branch, unless another entry already does.
        let prev = if seq > 1 { parents.first().copied() } else { None };
        let branch = match prev {
            Some(prev) if !self.is_followed(&log, Some(prev)) => self.node(prev).branch,
            _ => self.start_branch(header, index, prev),
        };
        let nth = self.branches[branch as usize].count;
        self.extend(branch, index, hash, time);
        let known = self.logs.entry(log).or_default();
        known.length = known.length.max(seq);
        if seq == 1 || prev.is_some_and(|prev| self.node(prev).branch != branch) {
            self.note_fork(log, seq, prev, index);
        }

        for parent in &parents {
            self.heads.remove(parent);
        }
        self.heads.insert(index);
        self.hashes.add(hash, index);

        let depths = parents.iter().map(|parent| self.node(*parent).depth.saturating_add(1));
        let depth = depths.max().unwrap_or(0);
        self.push_node(Node {
            hash,
            branch,
            nth,
            seq,
            depth,
            parents,
            time,
            rules,
            kind,
            counter,
            verdict,
        });
        self.count_verdict(index, verdict);
        self.make_tip(index);
        self.digest.set(None);
        index
    }

    /// Adds an empty branch for the entry that is about to get this index, and returns its number.
    fn start_branch(&mut self, header: &Header, index: Index, prev: Option<Index>) -> u32 {
        self.branches.push(Branch {
            log: header.log,
            first: index,
            after: prev,
            seq: header.seq,
            count: 0,
            last: index,
            hash: header.hash,
            latest: Vec::new(),
            dates: Dates::default(),
            all_dates: Dates::default(),
        });
        let number = self.branches.len() as u32 - 1;
        self.logs.entry(header.log).or_default().branches.push(number);
        number
    }

    /// Adds a vertex to the last block, with the ancestry that it gets from its parents.
    fn push_node(&mut self, node: Node) {
        let place = |at| {
            let node = self.node(at);
            (node.branch, node.nth)
        };
        let clock = |at| self.block(at / BLOCK).clock(at);
        let (inside, outside) = self.last.below(&node.parents, place, clock);
        Arc::make_mut(&mut self.last).push(node, inside, outside);
        self.length += 1;
    }

    /// Records a fork if several entries follow `prev`.
    fn note_fork(&mut self, log: LogId, seq: u64, prev: Option<Index>, new: Index) {
        // Each either starts a branch, or follows `prev` in its branch.
        let branches =
            self.logs[&log].branches.iter().map(|number| &self.branches[*number as usize]);
        let starting_here = branches.filter(|branch| branch.seq == seq && branch.after == prev);
        let firsts = starting_here.map(|branch| branch.first);
        let next = prev.and_then(|prev| {
            let node = self.node(prev);
            self.nth(node.branch, node.nth + 1)
        });
        let all: BTreeSet<Index> = firsts.chain(next).chain([new]).collect();
        if all.len() > 1 {
            self.forks.entry(log).or_default().entry(seq).or_default().extend(all);
        }
    }

    /// Changes an entry's verdict.
    pub fn set_verdict(&mut self, index: Index, verdict: Verdict) {
        self.revision += 1;
        self.borrowed.0.clear();
        let before = self.node(index).verdict;
        let number = index / BLOCK;
        if number == self.last_block() {
            Arc::make_mut(&mut self.last).set_verdict(index, verdict);
            self.pages.put(Table::Entries, &block_key(number), self.last.encode());
        } else {
            let mut block = self.block(number);
            Arc::make_mut(&mut block).set_verdict(index, verdict);
            self.pages.put(Table::Entries, &block_key(number), block.encode());
            self.cache.borrow_mut().put(number, block);
        }
        match before {
            Verdict::Deferred => {
                self.deferred.remove(&index);
            }
            Verdict::Rejected(_) => self.rejected -= 1,
            Verdict::Accepted => {}
        }
        self.count_verdict(index, verdict);
        // Its descendants are still deferred, so it becomes a tip.
        if before == Verdict::Deferred {
            self.make_tip(index);
        }
    }

    /// Adds an entry to the deferred or the rejected ones.
    fn count_verdict(&mut self, index: Index, verdict: Verdict) {
        match verdict {
            Verdict::Deferred => {
                self.deferred.insert(index);
            }
            Verdict::Rejected(_) => self.rejected += 1,
            Verdict::Accepted => {}
        }
    }

    /// Makes an entry a tip in place of its parents, unless it is deferred.
    fn make_tip(&mut self, index: Index) {
        let node = self.node(index);
        if node.verdict != Verdict::Deferred {
            for parent in &node.parents {
                self.tips.remove(parent);
            }
            self.tips.insert(index);
        }
    }

    // ---- Ancestry ----

    /// One component of an entry's vector clock.
    fn knows(&self, at: Index, branch: u32) -> u32 {
        self.block(at / BLOCK).knows(at, branch)
    }

    /// Whether `old` is one of these entries or an ancestor of one.
    pub fn is_ancestor(&self, old: Index, tips: &[Index]) -> bool {
        if tips.iter().all(|tip| *tip < old) {
            return false;
        }
        let node = self.node(old);
        tips.iter().any(|tip| self.knows(*tip, node.branch) > node.nth)
    }

    /// Whether two entries were written in one transaction.
    ///
    /// Entries have no transaction ID. A node gives all entries of a transaction one time, so equal authors and times
    /// identify it. Two transactions of one node in the same millisecond count as one.
    pub fn is_same_transaction(&self, first: Index, second: Index) -> bool {
        self.node(first).time == self.node(second).time && self.author(first) == self.author(second)
    }

    /// The current values of a multi-value register: those whose entries are accepted and have no accepted descendant
    /// in `written`.
    pub fn standing<'a, T>(&self, written: &'a BTreeMap<Index, T>) -> Vec<&'a T> {
        let accepted =
            written.iter().filter(|(at, _)| self.node(**at).verdict == Verdict::Accepted);
        let accepted: Vec<(Index, &'a T)> = accepted.map(|(at, value)| (*at, value)).collect();
        let is_replaced =
            |at: Index| accepted.iter().any(|(new, _)| *new != at && self.is_ancestor(at, &[*new]));
        accepted.iter().filter(|(at, _)| !is_replaced(*at)).map(|(_, value)| *value).collect()
    }

    /// The vector clock of these entries and their ancestors.
    pub fn clock(&self, heads: impl IntoIterator<Item = Index>) -> Clock {
        let mut clock = Clock::new();
        for head in heads {
            raise(&mut clock, &self.block(head / BLOCK).clock(head));
        }
        clock
    }

    /// The vector clock of all stored entries.
    pub fn now(&self) -> Clock {
        (0..).zip(self.branches.iter().map(|branch| branch.count)).collect()
    }

    /// The heads among the entries in a clock.
    pub fn heads_of(&self, clock: &Clock) -> Vec<Index> {
        let last = |(branch, count): (&u32, &u32)| self.nth(*branch, count.checked_sub(1)?);
        let last: Vec<Index> = clock.iter().filter_map(last).collect();

        // The branches whose last entry is an ancestor of another branch's.
        let mut covered = BTreeSet::new();
        for at in &last {
            let own = self.node(*at).branch;
            for (branch, count) in self.clock([*at]) {
                if branch != own && clock.get(&branch) == Some(&count) {
                    covered.insert(branch);
                }
            }
        }
        last.into_iter().filter(|at| !covered.contains(&self.node(*at).branch)).collect()
    }

    /// Whether a clock includes an entry.
    pub fn is_in(&self, at: Index, clock: &Clock) -> bool {
        let node = self.node(at);
        clock.get(&node.branch).is_some_and(|count| *count > node.nth)
    }

    /// In each of a key's histories, the first entry that is `at` or descends from it.
    pub fn first_descendant(&self, office: OfficeId, at: Index) -> impl Iterator<Item = Index> {
        let (branch, nth) = {
            let node = self.node(at);
            (node.branch, node.nth)
        };
        let descends = move |entry: Index| entry >= at && self.knows(entry, branch) > nth;
        self.branches_of(office).filter_map(move |own| {
            let first = self.search_branch(own, descends)?;
            // The order of arrival decides which history continues a branch and which starts one, and must not affect
            // the result. So a branch's first entry does not count if its predecessor in the log already descends.
            let node = self.node(first);
            let predecessor = if node.seq > 1 { node.parents.first() } else { None };
            predecessor.is_none_or(|entry| !descends(*entry)).then_some(first)
        })
    }

    /// A binary search for a branch's first entry that passes a test, which all later ones must pass too.
    fn search_branch(&self, branch: u32, test: impl Fn(Index) -> bool) -> Option<Index> {
        let mut low = 0;
        let mut high = self.branches[branch as usize].count;
        while low < high {
            let middle = low + (high - low) / 2;
            if self.nth(branch, middle).is_some_and(&test) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        self.nth(branch, low)
    }

    /// The digest of the frontier: SHA-256 over its lines, sorted by log.
    pub fn digest(&self) -> Digest {
        if let Some(digest) = self.digest.get() {
            return digest;
        }
        let mut sha = Sha256::new();
        sha.update(b"fasti/frontier/1\0");
        for Line { log, seq, hash } in self.lines_since(0) {
            sha.update(log.author.0);
            sha.update(log.incarnation.0.to_be_bytes());
            sha.update(seq.to_be_bytes());
            sha.update(hash.0);
        }
        let digest = Digest(sha.finalize().into());
        self.digest.set(Some(digest));
        digest
    }

    /// The lines of the logs that grew from this index on: one for each history. Sorted by log, then by
    /// sequence number, then by hash.
    pub(crate) fn lines_since(&self, index: Index) -> Vec<Line> {
        let grown = self.branches.iter().filter(|branch| branch.last >= index);
        let mut lines: Vec<_> = grown.map(Branch::line).collect();
        lines.sort_by_key(|line| (line.log, line.seq, line.hash));
        lines
    }

    /// Resolves a request for logs, each from a sequence number on, within the first `end` entries.
    pub(crate) fn wanted(&self, from: &[(LogId, u64)], end: Index) -> Wanted {
        let mut wanted = Wanted { first: end, end: end.min(self.length), from: Clock::new() };
        for (log, seq) in from {
            for branch in self.logs.get(log).into_iter().flat_map(|log| &log.branches) {
                let begins = self.branches[*branch as usize].seq;
                let nth = u32::try_from(seq.saturating_sub(begins)).unwrap_or(u32::MAX);
                let Some(first) = self.nth(*branch, nth).filter(|at| *at < end) else { continue };
                wanted.first = wanted.first.min(first);
                let known = wanted.from.entry(*branch).or_insert(nth);
                *known = nth.min(*known);
            }
        }
        wanted
    }
}

/// The part of the local log that a peer requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wanted {
    /// The lowest index.
    pub(super) first: Index,
    /// The exclusive upper bound on indexes.
    pub(super) end: Index,
    /// The first requested position in each branch.
    pub(super) from: Clock,
}

impl Wanted {
    /// Whether no entry is requested.
    pub fn is_empty(&self) -> bool {
        self.from.is_empty()
    }

    /// Drops one branch from the request. The simulator uses this to inject a fault.
    pub fn skip_one(&mut self) {
        self.from.pop_first();
    }
}
