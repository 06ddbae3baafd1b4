//! The entries about an event, edits and approvals, in the order in which they came, whether they count or not. The latest lie with the event, so
//! that to note another one costs no page more; the others, some together, in rows of their own.

use std::collections::BTreeMap;

use fasti_base::disk::{Pages, Table, decoded};
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use serde::{Deserialize, Serialize};

/// Entries in a row of [`Table::Past`].
const ROW: usize = if cfg!(test) { 4 } else { 64 };

/// One of them.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Noted {
    pub(super) at: Index,
    /// The highest number of its operations; 0 if it has none.
    pub(super) counter: u32,
    /// Where it is in the graph.
    branch: u32,
    nth: u32,
}

/// The numbers of all of them, by branch and place there: both ascend.
type Numbers = BTreeMap<u32, Vec<(u32, u32)>>;

/// All of them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Past {
    pub(super) count: u32,
    /// The highest number of all, and an entry that has it.
    highest: (u32, Index),
    latest: Vec<Noted>,
    /// Found once the event is edited by somebody who did not know all of them.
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
        if let (Some(numbers), 1..) = (&mut self.numbers, counter) {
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
            let (first, skipped) = (count / ROW as u32, count as usize % ROW);
            pages.each(Table::Past, &key(about, first), |key, row| {
                let is_of_it = key.starts_with(&about.0);
                if is_of_it {
                    all.extend(
                        pages.noted(decoded::<Vec<Noted>>(Table::Past, row)).into_iter().flatten(),
                    );
                }
                is_of_it
            });
            all.drain(..skipped.min(all.len()));
        }
        all.extend(self.latest.iter().skip(count.saturating_sub(before) as usize));
        all
    }

    pub(super) fn all(&self, pages: &Pages, about: &About) -> Vec<Noted> {
        self.after(pages, about, 0)
    }

    /// The highest number of operations of those that are below these.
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
            for it in self.all(pages, about).into_iter().filter(|it| it.counter > 0) {
                numbers.entry(it.branch).or_default().push((it.nth, it.counter));
            }
            self.numbers = Some(numbers);
        }
        let Some(numbers) = &self.numbers else { return highest };
        let clock = graph.clock(parents.iter().copied());
        // Of each branch the last one that is below.
        let last = |of: &Vec<(u32, u32)>, count: u32| {
            let below = of.partition_point(|(nth, _)| *nth < count);
            below.checked_sub(1).map_or(0, |last| of[last].1)
        };
        let found = match numbers.len() < clock.len() {
            true => numbers.iter().filter_map(|it| Some(last(it.1, *clock.get(it.0)?))).max(),
            false => clock.iter().filter_map(|it| Some(last(numbers.get(it.0)?, *it.1))).max(),
        };
        found.unwrap_or(0)
    }
}
