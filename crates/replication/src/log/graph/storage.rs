//! Loads the causal graph from the disk, reads its entries through a cache, and saves its changes.
//!
//! Entries' headers are stored by index, in blocks of [`BLOCK`]. The last block and the branches stay in memory. Writes
//! collect in `pages` until [`Graph::save`] returns them for the caller to commit.
//!
//! A *snapshot* is a second, read-only graph on the same disk, for another thread. It opens quickly, because it borrows the
//! live graph's [`RecentHashes`] and [`SharedBlocks`].

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::{DiskError, Table, Write};
use serde::{Deserialize, Serialize};

use super::{Branch, Graph, block_key};
use crate::log::block::{At, BLOCK, Block, Index, Node};
use crate::log::hashes::Hashes;

/// The fields of [`Graph`] that a start cannot derive from the branches. They are one row in [`Table::Meta`].
#[derive(Debug, Default, Serialize, Deserialize)]
pub(in crate::log) struct StoredState {
    pub(in crate::log) length: Index,
    heads: BTreeSet<Index>,
    tips: BTreeSet<Index>,
    rejected: u64,
    /// [`Graph::unsigned_branches`].
    open: BTreeSet<u32>,
    /// See [`Hashes::stored`].
    hashes: Index,
}

/// The key of [`StoredState`].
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
pub struct SharedBlocks(pub(super) Vec<(u32, Arc<Block>)>);

impl Graph {
    /// Reads the branches and the latest entries. The caller must then fill [`Self::deferred`].
    ///
    /// # Errors
    /// A description of the inconsistency.
    pub(crate) fn load(&mut self, cached_entries: usize) -> Result<(), String> {
        if let Some(stored) = self.load_branches()? {
            self.index_hashes(Hashes::new(cached_entries, stored, self.length), stored);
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

    /// Lets a snapshot use the blocks that the live graph has already decoded.
    pub(crate) fn borrow_blocks(&mut self, blocks: &SharedBlocks) {
        self.borrowed = blocks.clone();
        self.borrowed.0.sort_unstable_by_key(|(number, _)| *number);
    }

    /// Installs a hash index that covers the entries before `first`, and adds the others.
    fn index_hashes(&mut self, hashes: Hashes, first: Index) {
        self.hashes = hashes;
        for at in first..self.length {
            self.hashes.add(self.node(at).hash, at);
        }
    }

    /// Reads and checks the state that stays in memory, except for the hash index. Returns the number of entries whose
    /// hashes are indexed on disk, unless the log is empty.
    fn load_branches(&mut self) -> Result<Option<Index>, String> {
        let stored: StoredState =
            self.pages.read_as(Table::Meta, GRAPH.as_bytes()).unwrap_or_default();
        let StoredState { length, heads, tips, rejected, open, hashes } = stored;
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
        self.unsigned_branches = open;
        for (number, branch) in (0..).zip(&branches) {
            let log = self.logs.entry(branch.log).or_default();
            log.branches.push(number);
            log.length = log.length.max(branch.seq + u64::from(branch.count) - 1);
        }
        self.branches = branches;
        self.last = self.read_block((length - 1) / BLOCK)?;

        let forked = self.logs.values().filter(|log| log.branches.len() > 1);
        for number in forked.flat_map(|log| log.branches.clone()).collect::<Vec<_>>() {
            let Branch { log, seq, after, first, .. } = self.branches[number as usize];
            self.note_fork(log, seq, after, first);
        }
        Ok(Some(hashes))
    }

    pub(super) fn last_block(&self) -> u32 {
        self.last.first() / BLOCK
    }

    /// Decodes a block from the disk, and checks that it is complete and names only known branches.
    fn read_block(&self, number: u32) -> Result<Arc<Block>, String> {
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

    /// A block by its number, from memory if possible.
    pub(super) fn block(&self, number: u32) -> Arc<Block> {
        if number == self.last_block() {
            return Arc::clone(&self.last);
        }
        if let Ok(position) = self.borrowed.0.binary_search_by_key(&number, |(known, _)| *known) {
            return Arc::clone(&self.borrowed.0[position].1);
        }
        if let Some(block) = self.cache.borrow_mut().get(&number) {
            return Arc::clone(block);
        }
        let block = self.read_block(number).unwrap_or_else(|_| {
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
    pub(super) fn close_block(&mut self) {
        let number = self.last_block();
        let full = std::mem::replace(&mut self.last, Arc::new(Block::new(self.length)));
        self.pages.put(Table::Entries, &block_key(number), full.encode());
        self.cache.borrow_mut().put(number, full);
        self.pack_bodies(number);
    }

    /// The rows to commit since the last call.
    ///
    /// # Errors
    /// A failed read, after which nothing may be committed.
    pub fn save(&mut self) -> Result<Vec<Write>, DiskError> {
        if !self.unsaved_branches.is_empty() {
            let number = self.last_block();
            self.pages.put(Table::Entries, &block_key(number), self.last.encode());
            self.hashes.save(&mut self.pages, self.length);
        }
        for number in std::mem::take(&mut self.unsaved_branches) {
            let branch = &self.branches[number as usize];
            self.pages.put_as(Table::Branches, &number.to_be_bytes(), branch);
        }
        if self.pages.len() > 0 {
            let stored = StoredState {
                length: self.length,
                heads: self.heads.clone(),
                tips: self.tips.clone(),
                rejected: self.rejected,
                open: self.unsigned_branches.clone(),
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
}
