//! This node's change feed: a numbered sequence of changes, which streams and CalDAV sync tokens follow.
//!
//! Each change names the events that one log entry affected. It is queued until the end of the step, when it gets the next number
//! and is stored. The numbers are local, so another node may give the same entry a different one.

use std::collections::BTreeSet;
use std::ops::Range;

use fasti_base::disk::{Pages, Table};
use fasti_replication::log::graph::Index;

use super::rows::{CHANGES, ChangeRow, LAST_NUMBER, SKIPPED_NUMBERS, change_place};

/// The change feed, which numbers each entry that changed events.
#[derive(Clone)]
pub struct Changes {
    pages: Pages,
    last: u64,
    /// The changes of this step, which have no numbers yet.
    pending: Vec<Change>,
}

/// An entry, and the events that changed because of it.
#[derive(Clone)]
pub(crate) struct Change {
    pub(crate) entry: Index,
    pub(crate) uids: Vec<String>,
    /// Whether the entry is an edit of the one event in `uids`. The stored change then omits the UID, which is in the entry's
    /// body, so that erasing the body removes it.
    is_edit: bool,
}

impl Changes {
    pub(super) fn open(pages: Pages) -> Self {
        let last = pages.read_as(Table::Meta, LAST_NUMBER.as_bytes()).unwrap_or_default();
        Self { pages, last, pending: Vec::new() }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// The number of the last stored change.
    pub fn last(&self) -> u64 {
        self.last
    }

    /// After a restore or a repair, continues above any number that this node may have used on the lost disk. Otherwise a client
    /// that had read up to 900 would miss the new changes 801 to 900 after the restore of a backup that ends at 800.
    ///
    /// `now` is a Unix time in milliseconds. The numbers continue from that time in microseconds, which grows faster than any
    /// node makes changes. It is capped so that the numbers stay below 2^53.
    pub fn skip_used_numbers(&mut self, now: i64) {
        let clock = u64::try_from(now).unwrap_or_default().saturating_mul(1000).min(1 << 52);
        // Rounding up starts a new row, because a change's offset in its row follows from its number.
        let last = clock.max(self.last).next_multiple_of(CHANGES as u64);

        let key = SKIPPED_NUMBERS.as_bytes();
        let mut skipped: Vec<Range<u64>> = self.pages.read_as(Table::Meta, key).unwrap_or_default();
        skipped.push(self.last + 1..last + 1);
        self.pages.put_as(Table::Meta, key, &skipped);

        self.last = last;
        self.store_without_entry(Vec::new());
    }

    /// Reports that an entry changed these events without editing them.
    pub fn add(&mut self, entry: Index, uids: Vec<String>) {
        self.pending.push(Change { entry, uids, is_edit: false });
    }

    pub(super) fn add_edit(&mut self, entry: Index, uid: &str) {
        self.pending.push(Change { entry, uids: vec![uid.to_owned()], is_edit: true });
    }

    /// Adds one change for those of `uids` that are not yet in a pending change, if there are any.
    pub(crate) fn add_unnamed(&mut self, entry: Index, uids: BTreeSet<String>) {
        let uids = self.unnamed(uids);
        if !uids.is_empty() {
            self.add(entry, uids.into_iter().collect());
        }
    }

    /// The subset of `uids` that is not yet in a pending change.
    pub(crate) fn unnamed(&self, mut uids: BTreeSet<String>) -> BTreeSet<String> {
        if !uids.is_empty() {
            for uid in self.pending.iter().flat_map(|change| &change.uids) {
                uids.remove(uid);
            }
        }
        uids
    }

    /// The entry of the last pending change.
    pub(crate) fn last_cause(&self) -> Option<Index> {
        self.pending.last().map(|change| change.entry)
    }

    /// Stores a change that no entry caused, such as a peer's preview. Returns its number.
    pub fn store_without_entry(&mut self, uids: Vec<String>) -> u64 {
        self.store([ChangeRow { entry: None, uids: Some(uids) }].into_iter());
        self.last
    }

    /// Stores the pending changes, and returns them with their numbers.
    pub(crate) fn store_pending(&mut self) -> Vec<(u64, Change)> {
        let first = self.last + 1;
        let pending = std::mem::take(&mut self.pending);
        if !pending.is_empty() {
            self.store(pending.iter().map(|change| ChangeRow {
                entry: Some(change.entry),
                uids: (!change.is_edit).then(|| change.uids.clone()),
            }));
        }
        (first..).zip(pending).collect()
    }

    fn store(&mut self, new: impl Iterator<Item = ChangeRow>) {
        let mut new = new.peekable();
        while new.peek().is_some() {
            let (key, offset) = change_place(self.last + 1);
            let mut rows: Vec<ChangeRow> = match offset {
                0 => Vec::new(),
                _ => self.pages.read_as(Table::Changes, &key).unwrap_or_default(),
            };
            let before = rows.len();
            rows.extend(new.by_ref().take(CHANGES - offset));
            self.last += (rows.len() - before) as u64;
            self.pages.put_as(Table::Changes, &key, &rows);
        }
        self.pages.put_as(Table::Meta, LAST_NUMBER.as_bytes(), &self.last);
    }
}
