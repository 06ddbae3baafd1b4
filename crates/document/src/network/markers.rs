//! A stored index from entries to values, which answers "which values do this entry's ancestors have?"
//!
//! Each branch of the log has a list of its marked entries. An entry's ancestors are a prefix of every branch, so a binary search
//! finds their end. Entries without a marker, such as those about ordinary events, take no space. A [`Clock`] names an entry's
//! ancestors.

use std::collections::BTreeMap;
use std::marker::PhantomData;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::log::{Clock, Place};
use super::rows::Rows;
use crate::error::Error;

/// The part of the index that stays in memory.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Markers<T> {
    /// The first byte of its rows' keys.
    prefix: u8,
    /// By branch.
    lists: BTreeMap<u32, List>,
    #[serde(skip)]
    value: PhantomData<T>,
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
struct List {
    length: u32,
    /// The number of the branch's entries up to and including its last marked one.
    end: u32,
}

#[derive(Serialize, Deserialize)]
struct Marker<T> {
    /// See [`Place::nth`].
    nth: u32,
    value: T,
}

impl<T: Serialize + DeserializeOwned> Markers<T> {
    pub(super) fn new(prefix: u8) -> Self {
        Self { prefix, lists: BTreeMap::new(), value: PhantomData }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lists.is_empty()
    }

    /// Marks an entry, which must not precede the last marked one of its branch.
    pub(super) fn add(&mut self, rows: &mut Rows<'_>, place: Place, value: T) -> Result<(), Error> {
        let list = self.lists.entry(place.branch).or_default();
        let number = list.length;
        *list = List { length: number + 1, end: place.nth + 1 };

        rows.put(self.key(place.branch, number), &Marker { nth: place.nth, value })
    }

    /// The value of each branch's last marked entry in a clock.
    pub(super) fn last_in(&self, rows: &mut Rows<'_>, clock: &Clock) -> Result<Vec<T>, Error> {
        let mut values = Vec::new();
        for branch in self.lists.keys().copied() {
            if let Some(number) = self.count_in(rows, branch, clock)?.checked_sub(1) {
                values.push(self.read(rows, branch, number)?.value);
            }
        }
        Ok(values)
    }

    /// The values of the entries that are in `clock` but not in `excluded`.
    pub(super) fn between(
        &self,
        rows: &mut Rows<'_>,
        excluded: &Clock,
        clock: &Clock,
    ) -> Result<Vec<T>, Error> {
        let mut values = Vec::new();
        for branch in self.lists.keys().copied() {
            let first = self.count_in(rows, branch, excluded)?;
            let end = self.count_in(rows, branch, clock)?;
            for number in first..end {
                values.push(self.read(rows, branch, number)?.value);
            }
        }
        Ok(values)
    }

    /// How many of a branch's markers a clock includes.
    fn count_in(&self, rows: &mut Rows<'_>, branch: u32, clock: &Clock) -> Result<u32, Error> {
        let list = self.lists.get(&branch).copied().unwrap_or_default();
        let included = clock.get(&branch).copied().unwrap_or_default();
        if included >= list.end {
            return Ok(list.length);
        }

        let mut low = 0;
        let mut high = list.length;
        while low < high {
            let middle = low.midpoint(high);
            if self.read(rows, branch, middle)?.nth < included {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        Ok(low)
    }

    fn read(&self, rows: &mut Rows<'_>, branch: u32, number: u32) -> Result<Marker<T>, Error> {
        rows.require(&self.key(branch, number))
    }

    fn key(&self, branch: u32, number: u32) -> Vec<u8> {
        [&[self.prefix][..], &branch.to_be_bytes(), &number.to_be_bytes()].concat()
    }
}
