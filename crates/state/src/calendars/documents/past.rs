//! The list of an event's entries: its edits and approvals, with any verdict, in order of arrival.
//!
//! The latest are stored in the event's own row, so that adding one writes no extra page. Older ones are in rows of
//! [`ENTRIES_PER_ROW`]. With 130 entries, rows 0 and 1 have 64 each, and the event's row has the last two.
//!
//! An edit's counter numbers its operations, and continues from those of its ancestors. Writing or validating an edit therefore
//! needs the highest counter among its ancestors, which [`Past::highest_under`] finds.

use std::collections::BTreeMap;

use fasti_base::disk::{Pages, Table, decoded};
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use serde::{Deserialize, Serialize};

/// Entries in a row of [`Table::Past`].
const ENTRIES_PER_ROW: usize = if cfg!(test) { 4 } else { 64 };

/// One entry in the list.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct PastEntry {
    pub(super) at: Index,
    /// The number of its last operation, or 0 if it has none.
    pub(super) counter: u32,
    /// Its branch, and its position there.
    branch: u32,
    nth: u32,
}

/// The edits in each branch. Their positions and their counters ascend.
type EditsByBranch = BTreeMap<u32, Vec<BranchEdit>>;

#[derive(Clone, Debug)]
struct BranchEdit {
    /// Its position in the branch.
    nth: u32,
    counter: u32,
}

/// All entries about one event.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Past {
    pub(super) count: u32,
    /// The highest counter, and an entry that has it.
    highest: (u32, Index),
    /// The entries after those in [`Table::Past`]. Empty only if there are none at all.
    latest: Vec<PastEntry>,
    /// A cache, built at the first edit that does not descend from the one with the highest counter.
    #[serde(skip)]
    edits_by_branch: Option<EditsByBranch>,
}

impl Past {
    pub(super) fn add(
        &mut self,
        pages: &mut Pages,
        graph: &Graph,
        about: &About,
        at: Index,
        counter: u32,
    ) {
        let new = {
            let node = graph.node(at);
            PastEntry { at, counter, branch: node.branch, nth: node.nth }
        };

        if self.latest.len() == ENTRIES_PER_ROW {
            let row = self.count / ENTRIES_PER_ROW as u32 - 1;
            pages.put_as(Table::Past, &key(about, row), &std::mem::take(&mut self.latest));
        }
        self.latest.push(new);
        self.count += 1;

        let (highest, _) = self.highest;
        if counter >= highest {
            self.highest = (counter, at);
        }
        if let Some(by_branch) = &mut self.edits_by_branch {
            add_if_edit(by_branch, new);
        }
    }

    /// The entry that arrived first.
    pub(super) fn first(&self, pages: &Pages, about: &About) -> Option<Index> {
        if self.count as usize == self.latest.len() {
            return self.latest.first().map(|entry| entry.at);
        }
        let oldest: Vec<PastEntry> = pages.read_as(Table::Past, &key(about, 0))?;
        oldest.first().map(|entry| entry.at)
    }

    /// The entry that arrived last.
    pub(super) fn last(&self) -> Option<Index> {
        self.latest.last().map(|entry| entry.at)
    }

    /// The entries after the first `count`.
    pub(super) fn after(&self, pages: &Pages, about: &About, count: u32) -> Vec<PastEntry> {
        let in_full_rows = self.count - self.latest.len() as u32;
        let mut all = Vec::new();
        if count < in_full_rows {
            let first_row = count / ENTRIES_PER_ROW as u32;
            let skipped = count as usize % ENTRIES_PER_ROW;
            pages.each(Table::Past, &key(about, first_row), |key, row| {
                let is_of_event = key.starts_with(&about.0);
                if is_of_event {
                    let entries = pages.noted(decoded::<Vec<PastEntry>>(Table::Past, row));
                    all.extend(entries.into_iter().flatten());
                }
                is_of_event
            });
            all.drain(..skipped.min(all.len()));
        }
        all.extend(self.latest.iter().skip(count.saturating_sub(in_full_rows) as usize));
        all
    }

    pub(super) fn all(&self, pages: &Pages, about: &About) -> Vec<PastEntry> {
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
        // Usually, the new edit descends from the one with the highest counter.
        let (highest, at) = self.highest;
        if self.count == 0 || graph.is_ancestor(at, parents) {
            return highest;
        }

        if self.edits_by_branch.is_none() {
            let mut by_branch = EditsByBranch::new();
            for entry in self.all(pages, about) {
                add_if_edit(&mut by_branch, entry);
            }
            self.edits_by_branch = Some(by_branch);
        }
        let Some(by_branch) = &self.edits_by_branch else { return highest };

        // The clock has the number of ancestors in each branch. The last edit among them has that branch's highest counter.
        let clock = graph.clock(parents.iter().copied());
        let highest_in = |branch: &u32| {
            let edits = by_branch.get(branch)?;
            let ancestors = *clock.get(branch)?;
            let known = edits.partition_point(|edit| edit.nth < ancestors);
            edits[..known].last().map(|edit| edit.counter)
        };

        // Go through the smaller of the two maps.
        let found = if by_branch.len() < clock.len() {
            by_branch.keys().filter_map(highest_in).max()
        } else {
            clock.keys().filter_map(highest_in).max()
        };
        found.unwrap_or(0)
    }
}

fn add_if_edit(by_branch: &mut EditsByBranch, entry: PastEntry) {
    let PastEntry { branch, nth, counter, .. } = entry;
    if counter > 0 {
        by_branch.entry(branch).or_default().push(BranchEdit { nth, counter });
    }
}

fn key(about: &About, row: u32) -> [u8; 20] {
    let mut key = [0; 20];
    key[..16].copy_from_slice(&about.0);
    key[16..].copy_from_slice(&row.to_be_bytes());
    key
}
