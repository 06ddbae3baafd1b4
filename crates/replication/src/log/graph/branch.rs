//! Branches, searchable by position and by time. Most of a branch is on disk, in [`Table::Chains`].
//!
//! An office's log is one branch, unless its author forked it. A branch lists the local indexes of its entries. Each
//! [`CHAIN`] of them are stored in one row of that table. The remainder, `latest`, stays in the [`Branch`] itself.

use std::collections::BTreeSet;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use fasti_base::disk::Table;
use fasti_base::ids::{EntryHash, LogId};
use serde::{Deserialize, Serialize};

use crate::log::block::{Clock, Index};
use crate::log::graph::Graph;

/// The number of entries in a row of [`Table::Chains`].
pub(super) const CHAIN: u32 = if cfg!(test) { 4 } else { 64 };

/// The number of cached rows. Binary searches of a branch read the same ones again.
pub(super) const CACHED_CHAINS: usize = 128;

/// A linear chain of entries within one log. It is also a row in [`Table::Branches`], keyed by its number.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Branch {
    /// The log that it belongs to.
    pub log: LogId,
    /// Its first entry.
    pub(super) first: Index,
    /// The entry from which it forks. `None` if it starts its log.
    pub(super) after: Option<Index>,
    /// The first entry's sequence number.
    pub(super) seq: u64,
    /// The number of its entries.
    pub(super) count: u32,
    /// Its last entry.
    pub(super) last: Index,
    /// The hash of its last entry.
    pub(super) hash: EntryHash,
    /// The entries that are not in [`Table::Chains`] yet.
    pub(super) latest: Vec<Index>,
    /// The time range of `latest`.
    pub(super) dates: Dates,
    /// The time range of all its entries.
    pub(super) all_dates: Dates,
}

/// The earliest and latest time of some entries, in Unix milliseconds, so that a search by time reads few rows. Times
/// can decrease, because clocks get corrected.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(in crate::log) struct Dates {
    earliest: i64,
    latest: i64,
}

impl Dates {
    fn add(&mut self, date: i64) {
        self.earliest = self.earliest.min(date);
        self.latest = self.latest.max(date);
    }

    fn overlaps(self, dates: &RangeInclusive<i64>) -> bool {
        self.earliest <= *dates.end() && self.latest >= *dates.start()
    }
}

impl Default for Dates {
    /// The empty range, which the first added time replaces.
    fn default() -> Self {
        Self { earliest: i64::MAX, latest: i64::MIN }
    }
}

/// A row of [`Table::Chains`].
#[derive(Default, Serialize, Deserialize)]
struct Chain {
    dates: Dates,
    /// The delta-encoded indexes of its entries.
    steps: Vec<u32>,
}

impl Branch {
    /// Whether a stored branch is consistent with a graph of this many entries.
    pub(super) fn is_sound(&self, graph_length: Index) -> bool {
        let in_chains = (self.count as usize).checked_sub(self.latest.len());
        let has_full_chains = in_chains.is_some_and(|count| (count as u32).is_multiple_of(CHAIN));
        let ends = [self.first, self.last].into_iter().chain(self.after);
        let mut entries = ends.chain(self.latest.iter().copied());
        self.count > 0 && has_full_chains && entries.all(|at| at < graph_length)
    }

    /// The number of its entries that are stored in chains.
    fn chained(&self) -> u32 {
        self.count - self.latest.len() as u32
    }
}

impl Graph {
    /// The entry at a position in a branch.
    pub fn nth(&self, branch: u32, nth: u32) -> Option<Index> {
        let stored = &self.branches[branch as usize];
        match nth.checked_sub(stored.chained()) {
            Some(place) => stored.latest.get(place as usize).copied(),
            None => self.full_chain(branch, nth / CHAIN).get((nth % CHAIN) as usize).copied(),
        }
    }

    /// Like [`Self::chain`], through a cache, for a chain that is stored and so never changes.
    fn full_chain(&self, branch: u32, number: u32) -> Arc<[Index]> {
        let cache = &mut *self.chains.borrow_mut();
        cache.get(&[branch, number]).cloned().unwrap_or_else(|| {
            let entries = Arc::<[Index]>::from(self.chain(branch, number));
            // A failed read gives fewer.
            if entries.len() == CHAIN as usize {
                cache.put([branch, number], Arc::clone(&entries));
            }
            entries
        })
    }

    /// The entries in one chain of a branch. The number after the last stored chain stands for `latest`.
    pub(super) fn chain(&self, branch: u32, number: u32) -> Vec<Index> {
        let stored = &self.branches[branch as usize];
        if number >= stored.chained() / CHAIN {
            return stored.latest.clone();
        }
        let all = self.row(branch, number).steps.into_iter().scan(0_u32, |last, step| {
            *last = last.wrapping_add(step);
            Some(*last)
        });
        all.filter(|at| *at < self.length).collect()
    }

    fn row(&self, branch: u32, number: u32) -> Chain {
        self.pages.read_as(Table::Chains, &chain_key(branch, number)).unwrap_or_default()
    }

    /// The last entry of each history within a clock. The result does not depend on the order of arrival, which decides
    /// the history that continues a forked branch.
    pub fn ends(&self, clock: &Clock) -> Vec<Index> {
        let included = clock.iter().filter(|(_, count)| **count > 0);
        // An entry from which an included branch starts ends no history.
        let followed: BTreeSet<Index> = included
            .clone()
            .filter_map(|(branch, _)| self.branches[*branch as usize].after)
            .collect();
        let last = included.filter_map(|(branch, count)| self.nth(*branch, count - 1));
        last.filter(|at| !followed.contains(at)).collect()
    }

    /// The position of a branch's last entry with a time in this range.
    pub fn last_dated(&self, branch: u32, dates: &RangeInclusive<i64>) -> Option<u32> {
        self.chains_to_search(branch, dates)
            .rev()
            .find_map(|chain| self.positions_dated(branch, chain, dates).pop())
    }

    /// The position of a branch's first entry with a time in this range.
    pub fn first_dated(&self, branch: u32, dates: &RangeInclusive<i64>) -> Option<u32> {
        let mut chains = self.chains_to_search(branch, dates);
        chains.find_map(|chain| self.positions_dated(branch, chain, dates).first().copied())
    }

    /// The numbers of the rows to search for these times: all of a branch's, or none.
    fn chains_to_search(&self, branch: u32, dates: &RangeInclusive<i64>) -> Range<u32> {
        let Branch { count, all_dates, .. } = &self.branches[branch as usize];
        if all_dates.overlaps(dates) { 0..count / CHAIN + 1 } else { 0..0 }
    }

    /// The positions of one row's entries with a time in this range.
    fn positions_dated(&self, branch: u32, number: u32, dates: &RangeInclusive<i64>) -> Vec<u32> {
        let stored = &self.branches[branch as usize];
        let is_latest = number >= stored.chained() / CHAIN;
        let chain_dates = if is_latest { stored.dates } else { self.row(branch, number).dates };
        if !chain_dates.overlaps(dates) {
            return Vec::new();
        }

        let positions = (number * CHAIN..).zip(self.chain(branch, number));
        let matching = positions.filter(|(_, at)| dates.contains(&self.node(*at).time));
        matching.map(|(position, _)| position).collect()
    }

    /// Adds an entry to the end of a branch, and stores `latest` as a chain once it is full.
    pub(super) fn extend_branch(&mut self, number: u32, index: Index, hash: EntryHash, time: i64) {
        let branch = &mut self.branches[number as usize];
        branch.last = index;
        branch.hash = hash;
        branch.count += 1;
        branch.latest.push(index);
        branch.dates.add(time);
        branch.all_dates.add(time);

        if branch.latest.len() as u32 == CHAIN {
            let entries = std::mem::take(&mut branch.latest).into_iter();
            let mut previous = 0;
            let row = Chain {
                dates: std::mem::take(&mut branch.dates),
                steps: entries.map(|at| at - std::mem::replace(&mut previous, at)).collect(),
            };
            let key = chain_key(number, (branch.count - 1) / CHAIN);
            self.pages.put_as(Table::Chains, &key, &row);
        }
        self.unsaved_branches.insert(number);
    }
}

fn chain_key(branch: u32, number: u32) -> [u8; 8] {
    let mut key = [0; 8];
    key[..4].copy_from_slice(&branch.to_be_bytes());
    key[4..].copy_from_slice(&number.to_be_bytes());
    key
}
