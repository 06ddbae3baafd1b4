//! Answers whether one log entry descends from another, with vector clocks (C. Fidge, 1988; F. Mattern, 1989).
//!
//! `nth` is an entry's position in its branch. An entry descends from all earlier ones in its branch, so a set of entries with
//! their ancestors is fully described by a count for each branch: a [`Clock`]. For example, `{0: 5, 2: 1}` includes the first
//! five entries of branch 0, and the first one of branch 2.
//!
//! An ancestor always has a lower [`Index`] than its descendants.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::OfficeId;

use super::Graph;
use crate::log::block::{BLOCK, Clock, Index, Node, merge_clock};
use crate::log::row::Verdict;

impl Graph {
    /// The number of a branch's entries that are `at` or its ancestors.
    fn clock_component(&self, at: Index, branch: u32) -> u32 {
        self.block(at / BLOCK).clock_component(at, branch)
    }

    /// Whether `old` is one of these entries or an ancestor of one.
    pub fn is_ancestor(&self, old: Index, tips: &[Index]) -> bool {
        if tips.iter().all(|tip| *tip < old) {
            return false;
        }
        let node = self.node(old);
        tips.iter().any(|tip| self.clock_component(*tip, node.branch) > node.nth)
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
            merge_clock(&mut clock, &self.block(head / BLOCK).clock(head));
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
        let Node { branch, nth, .. } = *self.node(at);
        let descends = move |entry: Index| entry >= at && self.clock_component(entry, branch) > nth;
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
}
