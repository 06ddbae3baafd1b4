//! Adds an entry to the causal graph, and changes an entry's verdict.
//!
//! An entry continues the branch of the previous one in its author's log. If another entry already does, the log has forked,
//! and the entry starts a new branch. *Tips* are the graph's heads if deferred entries are ignored. They become the parents of
//! this node's next entry.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Table;
use fasti_base::ids::LogId;

use super::branch::{Branch, Dates};
use super::{Graph, block_key};
use crate::log::block::{BLOCK, Index, Node, Position};
use crate::log::row::{Header, Verdict};

impl Graph {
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
        self.extend_branch(branch, index, hash, time);

        let summary = self.logs.entry(log).or_default();
        summary.length = summary.length.max(seq);
        let starts_branch = seq == 1 || prev.is_some_and(|prev| self.node(prev).branch != branch);
        if starts_branch {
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
        let position = |at| {
            let node = self.node(at);
            Position { branch: node.branch, nth: node.nth }
        };
        let clock = |at| self.block(at / BLOCK).clock(at);
        let ancestry = self.last.ancestry_of_next(&node.parents, position, clock);
        Arc::make_mut(&mut self.last).push(node, ancestry);
        self.length += 1;
    }

    /// Records a fork if several entries follow `prev`. `new` is one that does, and `seq` is their sequence number.
    pub(super) fn note_fork(&mut self, log: LogId, seq: u64, prev: Option<Index>, new: Index) {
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
}
