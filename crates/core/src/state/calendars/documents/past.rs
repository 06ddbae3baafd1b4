//! The list of an event's entries: its edits and approvals, with any verdict, in order of arrival.
//!
//! The latest are stored in the event's own row, so that adding one writes no extra page. Older ones are in rows of [`ROW`] entries.
//!
//! An edit's *counter* numbers its operations, and continues from those of its ancestors. A *branch* of the graph is a run of entries
//! in which each descends from the previous one.

use std::collections::BTreeMap;

use fasti_base::disk::{Pages, Table, decoded};
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use serde::{Deserialize, Serialize};

/// Entries in a row of [`Table::Past`].
const ROW: usize = if cfg!(test) { 4 } else { 64 };

/// One entry in the list.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Noted {
    pub(super) at: Index,
    /// The number of its last operation, or 0 if it has none.
    pub(super) counter: u32,
    /// Its branch, and its position there.
    branch: u32,
    nth: u32,
}

/// For each branch, the position and the counter of each edit. Both ascend.
type Numbers = BTreeMap<u32, Vec<(u32, u32)>>;

/// All entries about one event.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Past {
    pub(super) count: u32,
    /// The highest counter, and an entry that has it.
    highest: (u32, Index),
    latest: Vec<Noted>,
    /// A cache, built at the first edit that does not descend from the one with the highest counter.
    #[serde(skip)]
    numbers: Option<Numbers>,
}

fn key(about: &About, row: u32) -> [u8; 20] {
    let mut key = [0; 20];
    key[..16].copy_from_slice(&about.0);
    key[16..].copy_from_slice(&row.to_be_bytes());
    key
}

impl Past {
    pub(super) fn add(
        &mut self,
        pages: &mut Pages,
        graph: &Graph,
        about: &About,
        (at, counter): (Index, u32),
    ) {
        let new = {
            let node = graph.node(at);
            Noted { at, counter, branch: node.branch, nth: node.nth }
        };
        if self.latest.len() == ROW {
            let row = self.count / ROW as u32 - 1;
            pages.put_as(Table::Past, &key(about, row), &std::mem::take(&mut self.latest));
        }
        self.latest.push(new);
        self.count += 1;
        if counter >= self.highest.0 {
            self.highest = (counter, at);
        }
        if counter > 0
            && let Some(numbers) = &mut self.numbers
        {
            numbers.entry(new.branch).or_default().push((new.nth, counter));
        }
    }

    /// The entry that arrived last.
    pub(super) fn last(&self) -> Option<Index> {
        self.latest.last().map(|noted| noted.at)
    }

    /// Those after the first so many.
    pub(super) fn after(&self, pages: &Pages, about: &About, count: u32) -> Vec<Noted> {
        let before = self.count - self.latest.len() as u32;
        let mut all = Vec::new();
        if count < before {
            let first_row = count / ROW as u32;
            let skipped = count as usize % ROW;
            pages.each(Table::Past, &key(about, first_row), |key, row| {
                let is_of_event = key.starts_with(&about.0);
                if is_of_event {
                    let entries = pages.noted(decoded::<Vec<Noted>>(Table::Past, row));
                    all.extend(entries.into_iter().flatten());
                }
                is_of_event
            });
            all.drain(..skipped.min(all.len()));
        }
        all.extend(self.latest.iter().skip(count.saturating_sub(before) as usize));
        all
    }

    pub(super) fn all(&self, pages: &Pages, about: &About) -> Vec<Noted> {
        self.after(pages, about, 0)
    }

    /// The highest counter among `parents` and their ancestors.
    pub(super) fn highest_under(
        &mut self,
        pages: &Pages,
        graph: &Graph,
        about: &About,
        parents: &[Index],
    ) -> u32 {
        let (highest, at) = self.highest;
        if self.count == 0 || graph.is_ancestor(at, parents) {
            return highest;
        }

        if self.numbers.is_none() {
            let mut numbers = Numbers::new();
            for edit in self.all(pages, about).into_iter().filter(|entry| entry.counter > 0) {
                numbers.entry(edit.branch).or_default().push((edit.nth, edit.counter));
            }
            self.numbers = Some(numbers);
        }
        let Some(numbers) = &self.numbers else { return highest };

        // The clock has the number of ancestors in each branch. The last edit among them has that branch's highest counter.
        let clock = graph.clock(parents.iter().copied());
        let highest_in = |branch: &u32| {
            let edits = numbers.get(branch)?;
            let ancestors = *clock.get(branch)?;
            let known = edits.partition_point(|(nth, _)| *nth < ancestors);
            edits[..known].last().map(|(_, counter)| *counter)
        };

        // Go through the smaller of the two maps.
        let found = if numbers.len() < clock.len() {
            numbers.keys().filter_map(highest_in).max()
        } else {
            clock.keys().filter_map(highest_in).max()
        };
        found.unwrap_or(0)
    }
}
