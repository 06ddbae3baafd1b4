//! The storage interface: tables of rows, sorted by the bytes of their keys.
//!
//! The core reads rows through [`Disk`] and returns its writes with each step. `fasti-store` implements the interface
//! with redb, and [`Memory`] implements it for tests, the simulator and the verification of reports.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::{Arc, PoisonError, RwLock};

use serde::Serialize;
use serde::de::DeserializeOwned;

pub use crate::person::Viewer;

/// A table of the database. The module that writes a table defines its keys and rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Table {
    /// Single values, by name.
    Meta,
    /// The entries' positions in the log's graph, by block number.
    Entries,
    /// The entries' bodies, by block number.
    Bodies,
    /// The bodies of the entries in the last block, by local index.
    Young,
    /// The branches of the offices' logs, by number. A branch is a linear chain of entries.
    Branches,
    /// The entries of each branch.
    Chains,
    /// Entries by hash prefix.
    Hashes,
    /// The entries that a node reads at startup, and the rows of `fasti-booking`.
    Statements,
    /// The entries about each event, in order of arrival.
    Past,
    /// The merged state of each event.
    Events,
    /// Events in the form that readers see.
    Views,
    /// The change feed, by the node's own sequence numbers.
    Changes,
    /// Events by calendar and name.
    Places,
    /// The events that left a calendar, by sequence number.
    Departures,
    /// Events by time.
    Times,
    /// The private details of events, which only this office has, by UID.
    Own,
    /// The queue of events that must be merged again.
    Refolds,
    /// Events that a new node shows as a peer sent them, before it has verified them against the log.
    Unverified,
    /// Conflicts between concurrent edits.
    Conflicts,
    /// The latest notices.
    Notices,
    /// Subscriptions of external systems.
    Subscriptions,
    /// The queue of pending deliveries to external systems.
    Owed,
    /// The deliveries that external systems confirmed.
    Confirmed,
    /// The last version of each event on which the node and an external system agreed.
    Agreed,
    /// Events that were announced to external systems and are not final yet.
    Watched,
    /// The position up to which all offices are known to have held each log.
    Held,
}

impl Table {
    /// Every table.
    pub const ALL: [Self; 26] = [
        Self::Meta,
        Self::Entries,
        Self::Bodies,
        Self::Young,
        Self::Branches,
        Self::Chains,
        Self::Hashes,
        Self::Statements,
        Self::Past,
        Self::Events,
        Self::Views,
        Self::Changes,
        Self::Places,
        Self::Departures,
        Self::Times,
        Self::Own,
        Self::Refolds,
        Self::Unverified,
        Self::Conflicts,
        Self::Notices,
        Self::Subscriptions,
        Self::Owed,
        Self::Confirmed,
        Self::Agreed,
        Self::Watched,
        Self::Held,
    ];

    /// The table's name on disk.
    pub fn name(self) -> &'static str {
        match self {
            // The store has a `meta` of its own.
            Self::Meta => "values",
            Self::Entries => "entries",
            Self::Bodies => "bodies",
            Self::Young => "young",
            Self::Branches => "branches",
            Self::Chains => "chains",
            Self::Hashes => "hashes",
            Self::Statements => "statements",
            Self::Past => "past",
            Self::Events => "events",
            Self::Views => "views",
            Self::Changes => "changes",
            Self::Places => "places",
            Self::Departures => "departures",
            Self::Times => "times",
            Self::Own => "own",
            Self::Refolds => "refolds",
            Self::Unverified => "unverified",
            Self::Conflicts => "conflicts",
            Self::Notices => "notices",
            Self::Subscriptions => "subscriptions",
            Self::Owed => "owed",
            Self::Confirmed => "confirmed",
            Self::Agreed => "agreed",
            Self::Watched => "watched",
            Self::Held => "held",
        }
    }
}

impl Table {
    /// Whether the table's rows are large and rarely read, which makes them worth compressing.
    pub fn is_compressed(self) -> bool {
        matches!(self, Self::Entries | Self::Bodies)
    }
}

/// Inserts, replaces or deletes one row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// The row's table.
    pub table: Table,
    /// The row's key.
    pub key: Vec<u8>,
    /// The new value, or `None` to delete the row.
    pub value: Option<Vec<u8>>,
}

/// A read failed or returned corrupt data.
#[derive(Clone, Debug, thiserror::Error)]
#[error("cannot read the database")]
pub struct DiskError(#[source] pub Arc<dyn std::error::Error + Send + Sync>);

impl DiskError {
    /// The error for a row that cannot be decoded.
    pub fn damaged(table: Table) -> Self {
        let what = format!(
            "the database is damaged (unreadable row in {:?}); stop the node and run `fasti repair`, or restore the data \
             directory from a backup",
            table.name()
        );
        Self(Arc::from(Box::<dyn std::error::Error + Send + Sync>::from(what)))
    }
}

/// A visitor that receives each row's key and value, and returns whether to continue.
pub type Each<'a> = dyn FnMut(&[u8], &[u8]) -> bool + 'a;

/// A read-only view of the database. All reads see one consistent state, unless the view's owner writes between them.
pub trait Disk: Send + Sync {
    /// The value under a key, if there is one.
    ///
    /// # Errors
    /// [`DiskError`] if the read fails.
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError>;

    /// Visits a table's rows in key order, starting at `from`, until `each` returns false.
    ///
    /// # Errors
    /// [`DiskError`] if a read fails.
    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError>;
}

/// Temporary storage for verifying a bundle that is larger than memory.
pub trait Scratch: Disk {
    /// Applies writes. They need not be durable.
    ///
    /// # Errors
    /// [`DiskError`]
    fn store(&self, writes: &[Write]) -> Result<(), DiskError>;
}

/// Decodes a row. The error names `table` as damaged.
pub fn decoded<T: DeserializeOwned>(table: Table, row: &[u8]) -> Result<T, DiskError> {
    postcard::from_bytes_exact(row).map_err(|_| DiskError::damaged(table))
}

/// Reads and decodes the row under a key, if there is one.
pub fn read<T: DeserializeOwned>(
    disk: &dyn Disk,
    table: Table,
    key: &[u8],
) -> Result<Option<T>, DiskError> {
    disk.get(table, key)?.map(|row| decoded(table, &row)).transpose()
}

/// Visits the rows under a prefix, from the key `prefix + from` on, until `visit` returns false or fails. Keys lose the prefix.
pub fn scan(
    disk: &dyn Disk,
    table: Table,
    prefix: &[u8],
    from: &[u8],
    mut visit: impl FnMut(&[u8], &[u8]) -> Result<bool, DiskError>,
) -> Result<(), DiskError> {
    let mut result = Ok(true);
    disk.range(table, &[prefix, from].concat(), &mut |key, row| {
        result = key.strip_prefix(prefix).map_or(Ok(false), |key| visit(key, row));
        matches!(result, Ok(true))
    })?;
    result.map(drop)
}

/// Decodes a UID or a name from a key or a part of one. Invalid UTF-8 is replaced.
pub fn key_text(key: &[u8]) -> String {
    String::from_utf8_lossy(key).into_owned()
}

type Rows = BTreeMap<(Table, Vec<u8>), Vec<u8>>;

/// An in-memory disk. A clone is an independent copy.
#[derive(Debug, Default)]
pub struct Memory(RwLock<Rows>);

impl Memory {
    /// Applies a step's writes atomically.
    pub fn commit(&self, writes: &[Write]) {
        let mut rows = self.0.write().unwrap_or_else(PoisonError::into_inner);
        for Write { table, key, value } in writes {
            match value {
                Some(value) => drop(rows.insert((*table, key.clone()), value.clone())),
                None => drop(rows.remove(&(*table, key.clone()))),
            }
        }
    }
}

impl Scratch for Memory {
    fn store(&self, writes: &[Write]) -> Result<(), DiskError> {
        self.commit(writes);
        Ok(())
    }
}

impl Clone for Memory {
    fn clone(&self) -> Self {
        Self(RwLock::new(self.0.read().unwrap_or_else(PoisonError::into_inner).clone()))
    }
}

impl Disk for Memory {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        let rows = self.0.read().unwrap_or_else(PoisonError::into_inner);
        Ok(rows.get(&(table, key.to_vec())).cloned())
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        let rows = self.0.read().unwrap_or_else(PoisonError::into_inner);
        for ((of, key), value) in rows.range((table, from.to_vec())..) {
            if *of != table || !each(key, value) {
                break;
            }
        }
        Ok(())
    }
}

/// One table's buffered writes, by key. `None` deletes a row.
type BufferedRows = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

/// A write buffer over a [`Disk`]. Reads include the writes of the current step.
///
/// A failed read appears as a missing row, so that callers need not handle errors. The buffer records the failure, and
/// [`Self::take`] returns it. The step must then be discarded, so that its results are never visible.
#[derive(Clone)]
pub struct Pages {
    disk: Arc<dyn Disk>,
    written: BTreeMap<Table, BufferedRows>,
    failed: RefCell<Option<DiskError>>,
}

impl Pages {
    /// An empty buffer over `disk`.
    pub fn new(disk: Arc<dyn Disk>) -> Self {
        Self { disk, written: BTreeMap::new(), failed: RefCell::new(None) }
    }

    /// The underlying disk, without the buffered writes.
    pub fn disk(&self) -> Arc<dyn Disk> {
        Arc::clone(&self.disk)
    }

    /// The first read error of this step, if any.
    pub fn failed(&self) -> Option<DiskError> {
        self.failed.borrow().clone()
    }

    /// The number of buffered writes, including deletions.
    #[expect(clippy::len_without_is_empty, reason = "this counts buffered writes, not rows")]
    pub fn len(&self) -> usize {
        self.written.values().map(BufferedRows::len).sum()
    }

    /// Ends the step, and returns its writes for the caller to commit.
    ///
    /// # Errors
    /// The step's first read error. This clears the error but not the buffered writes, so the caller must discard the
    /// buffer.
    pub fn take(&mut self) -> Result<Vec<Write>, DiskError> {
        if let Some(error) = self.failed.take() {
            return Err(error);
        }
        let mut writes = Vec::with_capacity(self.len());
        for (table, rows) in std::mem::take(&mut self.written) {
            writes.extend(rows.into_iter().map(|(key, value)| Write { table, key, value }));
        }
        Ok(writes)
    }

    /// Buffers a row, replacing any row under its key.
    pub fn put(&mut self, table: Table, key: &[u8], value: Vec<u8>) {
        self.written.entry(table).or_default().insert(key.to_vec(), Some(value));
    }

    /// Like [`Self::put`], for a value to encode with postcard.
    pub fn put_as(&mut self, table: Table, key: &[u8], value: &impl Serialize) {
        self.put(table, key, postcard::to_vec(value).unwrap_or_default());
    }

    /// Buffers the deletion of a row.
    pub fn remove(&mut self, table: Table, key: &[u8]) {
        self.written.entry(table).or_default().insert(key.to_vec(), None);
    }

    /// Buffers the deletion of all rows under a prefix.
    pub fn remove_all(&mut self, table: Table, prefix: &[u8]) {
        let keys = self.collect(table, prefix, |key, _| Some([prefix, key].concat()));
        keys.iter().for_each(|key| self.remove(table, key));
    }

    /// The row under a key. `None` if it is absent or the read fails, which fails the step.
    pub fn read(&self, table: Table, key: &[u8]) -> Option<Vec<u8>> {
        self.noted(self.get(table, key)).flatten()
    }

    /// Reads and decodes a row. A row that cannot be decoded fails the step.
    pub fn read_as<T: DeserializeOwned>(&self, table: Table, key: &[u8]) -> Option<T> {
        let bytes = self.read(table, key)?;
        self.noted(decoded(table, &bytes))
    }

    /// Visits a table's rows in key order, starting at `from`, until `each` returns false. A read error fails the step.
    pub fn each(&self, table: Table, from: &[u8], mut each: impl FnMut(&[u8], &[u8]) -> bool) {
        self.noted(self.range(table, from, &mut each));
    }

    /// Filters and maps all rows under a prefix. Keys lose the prefix.
    pub fn collect<T>(
        &self,
        table: Table,
        prefix: &[u8],
        mut item: impl FnMut(&[u8], &[u8]) -> Option<T>,
    ) -> Vec<T> {
        let mut items = Vec::new();
        self.each(table, prefix, |key, row| {
            let Some(key) = key.strip_prefix(prefix) else { return false };
            items.extend(item(key, row));
            true
        });
        items
    }

    /// Like [`Self::each`], for the keys below `to`. Rows that were removed beyond it cost nothing.
    pub fn each_between(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        mut each: impl FnMut(&[u8], &[u8]) -> bool,
    ) {
        self.noted(self.range_until(table, from, Some(to), &mut each));
    }

    /// Converts a result to an option. An error fails the step.
    pub fn noted<T>(&self, found: Result<T, DiskError>) -> Option<T> {
        match found {
            Ok(found) => Some(found),
            Err(error) => {
                self.failed.borrow_mut().get_or_insert(error);
                None
            }
        }
    }

    /// Passes on a value that must exist. `None` fails the step, and reports `table` as damaged.
    pub fn sound<T>(&self, table: Table, found: Option<T>) -> Option<T> {
        self.noted(found.ok_or_else(|| DiskError::damaged(table)))
    }

    /// Like [`Self::read`], but returns a read error instead of failing the step.
    pub fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        match self.written.get(&table).and_then(|rows| rows.get(key)) {
            Some(written) => Ok(written.clone()),
            None => self.disk.get(table, key),
        }
    }

    /// See [`Disk::range`].
    pub(crate) fn range(
        &self,
        table: Table,
        from: &[u8],
        each: &mut Each<'_>,
    ) -> Result<(), DiskError> {
        self.range_until(table, from, None, each)
    }

    /// Merges the buffered writes with the stored rows, in key order. A buffered deletion hides its row.
    fn range_until(
        &self,
        table: Table,
        from: &[u8],
        to: Option<&[u8]>,
        each: &mut Each<'_>,
    ) -> Result<(), DiskError> {
        let is_inside = |key: &[u8]| to.is_none_or(|to| key < to);
        let bounds = (Bound::Included(from), Bound::Unbounded);
        let written = self.written.get(&table).map(|rows| rows.range::<[u8], _>(bounds));
        let mut written = written
            .unwrap_or_default()
            .map(|(key, row)| (key.as_slice(), row))
            .take_while(|(key, _)| is_inside(key))
            .peekable();
        let mut wants_more = true;
        self.disk.range(table, from, &mut |key, value| {
            if !is_inside(key) {
                return false;
            }
            while wants_more && let Some((new, row)) = written.next_if(|(new, _)| *new < key) {
                wants_more = row.as_ref().is_none_or(|row| each(new, row));
            }
            // A buffered write shadows the stored row.
            if wants_more && written.peek().is_none_or(|(new, _)| *new != key) {
                wants_more = each(key, value);
            }
            wants_more
        })?;
        while wants_more && let Some((new, row)) = written.next() {
            wants_more = row.as_ref().is_none_or(|row| each(new, row));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(pages: &Pages, from: &[u8]) -> String {
        let mut found = String::new();
        pages.each(Table::Views, from, |key, value| {
            found += &format!("{}{} ", String::from_utf8_lossy(key), value[0]);
            true
        });
        found
    }

    #[test]
    fn what_was_written_is_read_before_it_is_stored() {
        let disk = Arc::new(Memory::default());
        let row = |key: &str, value| Write {
            table: Table::Views,
            key: key.into(),
            value: Some(vec![value]),
        };
        disk.commit(&[row("b", 1), row("d", 1), row("e", 1)]);
        let mut pages = Pages::new(disk.clone());
        for key in ["a", "b", "c", "f"] {
            pages.put(Table::Views, key.as_bytes(), vec![2]);
        }
        pages.remove(Table::Views, b"d");
        pages.put(Table::Times, b"c", vec![3]);
        assert_eq!(keys(&pages, b""), "a2 b2 c2 e1 f2 ");
        assert_eq!(keys(&pages, b"c"), "c2 e1 f2 ");
        assert_eq!(pages.read(Table::Views, b"d"), None);
        let writes = pages.take().unwrap();
        disk.commit(&writes);
        assert_eq!(keys(&pages, b""), "a2 b2 c2 e1 f2 ");
        pages.remove_all(Table::Views, b"e");
        assert_eq!(keys(&pages, b""), "a2 b2 c2 f2 ");
    }

    #[test]
    fn a_row_that_can_not_be_read_keeps_the_step_from_being_stored() {
        let mut pages = Pages::new(Arc::new(Memory::default()));
        pages.put(Table::Meta, b"number", vec![0xff]);
        assert_eq!(pages.read_as::<u64>(Table::Meta, b"number"), None);
        let error = pages.take().unwrap_err();
        assert!(std::error::Error::source(&error).unwrap().to_string().contains("restore"));
    }
}
