//! Reads entries without a [`Replica`](crate::replica::Replica), on any thread and from any disk.
//!
//! Headers are stored in blocks of consecutive entries, and bodies separately. [`Said`] is an entry's signature,
//! subject and body.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError, Table, decoded, read};
use fasti_base::ids::{EntryHash, LogId};

use crate::log::block::{At, BLOCK, Block, Clock, Index, Node};
use crate::log::entry::{Entry, Link};
use crate::log::graph::bodies::{self, Said};
use crate::log::graph::{Branch, GRAPH, StoredState, Wanted};
use crate::log::row::{Row, Verdict};

/// The number of cached blocks. An entry's parents are usually shortly before it.
const BLOCKS: usize = 64;

/// Reads a disk's entries by local index. Indexes are stable, so the disk may change between reads.
pub struct Entries<'a> {
    disk: &'a dyn Disk,
    blocks: BTreeMap<u32, Arc<Block>>,
    /// The last block of bodies that was read, with its number.
    bodies: Option<(u32, Arc<[Said]>)>,
    /// The log of each branch that was looked up.
    logs: BTreeMap<u32, LogId>,
}

/// The number of entries on a disk.
///
/// # Errors
/// [`DiskError`]
pub fn count(disk: &dyn Disk) -> Result<u32, DiskError> {
    let stored: Option<StoredState> = read(disk, Table::Meta, GRAPH.as_bytes())?;
    Ok(stored.map_or(0, |stored| stored.length))
}

/// A counter that changes whenever the body of a stored entry does.
pub fn replaced_bodies(disk: &dyn Disk) -> Result<u64, DiskError> {
    Ok(read(disk, Table::Meta, bodies::REPLACED)?.unwrap_or_default())
}

/// An entry of the local log, by its index.
///
/// # Errors
/// [`DiskError`], also if the entry does not exist.
pub fn row(disk: &dyn Disk, index: u32) -> Result<Row, DiskError> {
    Entries::new(disk).row(index)
}

impl Wanted {
    /// All entries in a range of local indexes.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn all(disk: &dyn Disk, range: Range<u32>) -> Result<Self, DiskError> {
        let mut from = Clock::new();
        disk.range(Table::Branches, &[], &mut |_, _| {
            from.insert(from.len() as u32, 0);
            true
        })?;
        Ok(Self { first: range.start, end: range.end.min(count(disk)?), from })
    }
}

impl<'a> Entries<'a> {
    /// Reads nothing yet.
    pub fn new(disk: &'a dyn Disk) -> Self {
        Self { disk, blocks: BTreeMap::new(), bodies: None, logs: BTreeMap::new() }
    }

    /// An entry's vertex in the causal graph.
    pub fn node(&mut self, at: Index) -> Result<At, DiskError> {
        let number = at / BLOCK;
        // The last block may have grown since it was cached.
        if let Some(node) = self.blocks.get(&number).and_then(|block| Arc::clone(block).at(at)) {
            return Ok(node);
        }
        let damaged = || DiskError::damaged(Table::Entries);
        let row = self.disk.get(Table::Entries, &number.to_be_bytes())?.ok_or_else(damaged)?;
        let block = Arc::new(Block::decode(number * BLOCK, &row).ok_or_else(damaged)?);
        if self.blocks.len() >= BLOCKS {
            self.blocks.pop_first();
        }
        self.blocks.insert(number, Arc::clone(&block));
        block.at(at).ok_or_else(damaged)
    }

    /// Whether a clock includes an entry.
    pub fn is_in(&mut self, at: Index, clock: &Clock) -> Result<bool, DiskError> {
        let node = self.node(at)?;
        Ok(clock.get(&node.branch).is_some_and(|count| *count > node.nth))
    }

    /// Whether an entry is in one of these branches, at or after the given position.
    pub(crate) fn is_from(&mut self, at: Index, from: &Clock) -> Result<bool, DiskError> {
        let node = self.node(at)?;
        Ok(from.get(&node.branch).is_some_and(|first| *first <= node.nth))
    }

    /// An entry's hash and verdict. `None` if the entry does not exist.
    pub fn verdict(&mut self, index: u32) -> Result<Option<(EntryHash, Verdict)>, DiskError> {
        if index >= count(self.disk)? {
            return Ok(None);
        }
        let node = self.node(index)?;
        Ok(Some((node.hash, node.verdict)))
    }

    fn log(&mut self, branch: u32) -> Result<LogId, DiskError> {
        if let Some(log) = self.logs.get(&branch) {
            return Ok(*log);
        }
        let row: Option<Branch> = read(self.disk, Table::Branches, &branch.to_be_bytes())?;
        let log = row.ok_or_else(|| DiskError::damaged(Table::Branches))?.log;
        self.logs.insert(branch, log);
        Ok(log)
    }

    /// An entry's signature, subject and body. They are in its block's row, or else in a row of their own.
    fn read_body(&mut self, at: Index) -> Result<Said, DiskError> {
        let number = at / BLOCK;
        let place = (at % BLOCK) as usize;
        let damaged = || DiskError::damaged(Table::Bodies);
        loop {
            if let Some((known, all)) = &self.bodies
                && *known == number
            {
                return all.get(place).cloned().ok_or_else(damaged);
            }
            if let Some(row) = self.disk.get(Table::Bodies, &number.to_be_bytes())? {
                self.bodies = Some((number, bodies::decode(&row).ok_or_else(damaged)?));
                continue;
            }
            if let Some(row) = self.disk.get(Table::Young, &at.to_be_bytes())? {
                return decoded(Table::Young, &row);
            }
            // A concurrent commit may have just moved it into the block's row.
            if self.disk.get(Table::Bodies, &number.to_be_bytes())?.is_none() {
                return Err(damaged());
            }
        }
    }

    /// An entry with its signature and verdict.
    ///
    /// # Errors
    /// [`DiskError`], also if the entry does not exist.
    pub fn row(&mut self, index: u32) -> Result<Row, DiskError> {
        let node = self.node(index)?;
        let Said { signature, about, body } = self.read_body(index)?;
        let mut parents = Vec::with_capacity(node.parents.len());
        for parent in &node.parents {
            parents.push(self.node(*parent)?.hash);
        }

        // The founding entry follows nothing, and each other log follows it. A later entry follows its first parent.
        let prev = match (node.seq, index) {
            (1, 0) => EntryHash([0; 32]),
            (1, _) => self.node(0)?.hash,
            _ if parents.is_empty() => return Err(DiskError::damaged(Table::Entries)),
            _ => parents.remove(0),
        };
        let Node { rules, time, kind, counter, .. } = *node;
        let link = Link { rules, parents, time, kind, about, counter, body };
        let entry = Entry { log: self.log(node.branch)?, seq: node.seq, prev, link };
        Ok(Row { hash: node.hash, signature, verdict: node.verdict, entry })
    }
}
