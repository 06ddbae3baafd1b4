//! Branches: chains of entries of one log. An entry is found by its place there, and by its date. Most of it is on the disk,
//! in rows of [`Table::Chains`].

use std::collections::BTreeSet;
use std::ops::{Range, RangeInclusive};

use fasti_base::disk::Table;
use fasti_base::ids::{EntryHash, LogId};
use serde::{Deserialize, Serialize};

use crate::log::block::{Clock, Index};
use crate::log::graph::{Graph, Line};

/// Entries of a branch in a row of [`Table::Chains`].
pub(super) const CHAIN: u32 = if cfg!(test) { 4 } else { 64 };

/// A chain of entries of one log; also a row in [`Table::Branches`], by its number.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Branch {
    pub log: LogId,
    /// Its first entry, and the one that this follows in the log.
    pub(super) first: Index,
    pub(super) after: Option<Index>,
    /// The first one's place in the log.
    pub(super) seq: u64,
    pub(super) count: u32,
    /// Its last entry.
    pub(super) last: Index,
    pub(super) hash: EntryHash,
    /// Those that are in no row of [`Table::Chains`] yet, and between which dates they are.
    pub(super) latest: Vec<Index>,
    pub(super) dates: Dates,
    /// Between which dates all are.
    pub(super) all_dates: Dates,
}

/// The earliest and the latest date of some entries, in milliseconds since 1970: so that finding one by its date reads few.
/// Clocks are corrected, so dates may go back.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(in crate::log) struct Dates(i64, i64);

impl Dates {
    fn add(&mut self, date: i64) {
        *self = Self(self.0.min(date), self.1.max(date));
    }

    fn may_have(self, dates: &RangeInclusive<i64>) -> bool {
        self.0 <= *dates.end() && self.1 >= *dates.start()
    }
}

impl Default for Dates {
    fn default() -> Self {
        Self(i64::MAX, i64::MIN)
    }
}

/// A row of [`Table::Chains`].
#[derive(Default, Serialize, Deserialize)]
struct Chain {
    dates: Dates,
    /// Its entries, each as the distance from the one before.
    steps: Vec<u32>,
}

impl Branch {
    pub(super) fn line(&self) -> Line {
        Line { log: self.log, seq: self.seq + u64::from(self.count) - 1, hash: self.hash }
    }
}

impl Graph {
    /// An entry by its place in a branch.
    pub fn nth(&self, branch: u32, nth: u32) -> Option<Index> {
        let Branch { count, latest, .. } = &self.branches[branch as usize];
        match nth.checked_sub(count - latest.len() as u32) {
            Some(place) => latest.get(place as usize).copied(),
            None => self.chain(branch, nth / CHAIN).get((nth % CHAIN) as usize).copied(),
        }
    }

    /// Some entries of a branch that follow each other.
    pub(super) fn chain(&self, branch: u32, number: u32) -> Vec<Index> {
        let Branch { count, latest, .. } = &self.branches[branch as usize];
        if number >= (count - latest.len() as u32) / CHAIN {
            return latest.clone();
        }
        let all = self.row(branch, number).steps.into_iter().scan(0_u32, |last, it| {
            *last = last.wrapping_add(it);
            Some(*last)
        });
        all.filter(|at| *at < self.length).collect()
    }

    fn row(&self, branch: u32, number: u32) -> Chain {
        self.pages.read_as(Table::Chains, &chain_key(branch, number)).unwrap_or_default()
    }

    /// Of what a clock counts the last entry of each history. Which one goes on in a branch that forks is a matter of what came
    /// first, and makes no difference here.
    pub fn ends(&self, clock: &Clock) -> Vec<Index> {
        let there = clock.iter().filter(|it| *it.1 > 0);
        let followed: BTreeSet<Index> =
            there.clone().filter_map(|it| self.branches[*it.0 as usize].after).collect();
        let last = there.filter_map(|(branch, count)| self.nth(*branch, count - 1));
        last.filter(|at| !followed.contains(at)).collect()
    }

    /// The last entry of a branch that has one of these dates.
    pub fn last_dated(&self, branch: u32, dates: &RangeInclusive<i64>) -> Option<u32> {
        self.chains_dated(branch, dates).rev().find_map(|it| self.dated(branch, it, dates).pop())
    }

    /// The first one.
    pub fn first_dated(&self, branch: u32, dates: &RangeInclusive<i64>) -> Option<u32> {
        let mut chains = self.chains_dated(branch, dates);
        chains.find_map(|it| self.dated(branch, it, dates).first().copied())
    }

    fn chains_dated(&self, branch: u32, dates: &RangeInclusive<i64>) -> Range<u32> {
        let Branch { count, all_dates, .. } = &self.branches[branch as usize];
        0..if all_dates.may_have(dates) { count / CHAIN + 1 } else { 0 }
    }

    /// Those of a chain, by their places in the branch.
    fn dated(&self, branch: u32, number: u32, dates: &RangeInclusive<i64>) -> Vec<u32> {
        let Branch { count, latest, dates: of_latest, .. } = &self.branches[branch as usize];
        let is_latest = number >= (count - latest.len() as u32) / CHAIN;
        let of_chain = if is_latest { *of_latest } else { self.row(branch, number).dates };
        let all = if of_chain.may_have(dates) { self.chain(branch, number) } else { Vec::new() };
        let places = (number * CHAIN..).zip(all);
        places.filter(|it| dates.contains(&self.node(it.1).time)).map(|it| it.0).collect()
    }

    pub(super) fn extend(&mut self, number: u32, index: Index, hash: EntryHash, time: i64) {
        let branch = &mut self.branches[number as usize];
        (branch.last, branch.hash, branch.count) = (index, hash, branch.count + 1);
        branch.latest.push(index);
        branch.dates.add(time);
        branch.all_dates.add(time);
        if branch.latest.len() as u32 == CHAIN {
            let (mut last, all) = (0, std::mem::take(&mut branch.latest).into_iter());
            let row = Chain {
                dates: std::mem::take(&mut branch.dates),
                steps: all.map(|it| it - std::mem::replace(&mut last, it)).collect(),
            };
            let key = chain_key(number, (branch.count - 1) / CHAIN);
            self.pages.put_as(Table::Chains, &key, &row);
        }
        self.grown.insert(number);
    }
}

fn chain_key(branch: u32, number: u32) -> [u8; 8] {
    let mut key = [0; 8];
    key[..4].copy_from_slice(&branch.to_be_bytes());
    key[4..].copy_from_slice(&number.to_be_bytes());
    key
}
