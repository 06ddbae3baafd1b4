//! The port between the core and its disk: tables of rows under keys that sort as bytes. The core reads rows, and
//! gives what is to be written with each step. There are two implementations: `fasti-store` keeps the rows in redb, and
//! [`Memory`] keeps them for tests, the simulator and reports that are checked.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::codec::exactly;
pub use crate::person::Viewer;

/// The tables. Their names and keys are in [`Table::name`] and where each is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Table {
    /// Single values by their names.
    Meta,
    /// Where entries lie, by the number of their block.
    Entries,
    /// What they say, by the same.
    Bodies,
    /// The same of those in the last block, by local index.
    Young,
    /// Histories of logs, by number.
    Branches,
    /// The entries of each.
    Chains,
    /// Entries by the beginning of their hashes.
    Hashes,
    /// Entries that a start has to read (`replica::startup`), and bookings (`booking::rows`).
    Statements,
    /// The entries about each event, in the order in which they came.
    Past,
    /// Events as they are merged.
    Events,
    /// Events as people read them.
    Views,
    /// What changed, by the node's own numbers.
    Changes,
    /// Events by calendar and name.
    Places,
    /// What left a calendar, by number.
    Departures,
    /// Events by when they take place.
    Times,
    /// What events say to this office alone, by uid.
    Own,
    /// Events that are to be merged anew.
    Refolds,
    /// Events that a newcomer shows on another's word.
    Unverified,
    /// What was edited two ways.
    Conflicts,
    /// The latest notices.
    Notices,
    /// Subscriptions of external systems.
    Subscriptions,
    /// What is owed to them.
    Owed,
    /// What they confirmed.
    Confirmed,
    /// How both sides had an event last.
    Agreed,
    /// Events that were told of and are not final.
    Watched,
    /// How far all offices are known to have held each log.
    Held,
}

impl Table {
    /// All of them.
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

    /// Its name on the disk.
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
    /// Whether its rows are large and seldom read, so that it is worth it to compress them.
    pub fn is_compressed(self) -> bool {
        matches!(self, Self::Entries | Self::Bodies)
    }
}

/// A row that is to be there, in place of the one before under its key, or (`None`) to be there no more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// Where.
    pub table: Table,
    /// Under which key.
    pub key: Vec<u8>,
    /// What.
    pub value: Option<Vec<u8>>,
}

/// The disk can't be read, or holds what nobody wrote.
#[derive(Clone, Debug, thiserror::Error)]
#[error("cannot read the database")]
pub struct DiskError(#[source] pub Arc<dyn std::error::Error + Send + Sync>);

impl DiskError {
    /// A row that can't be decoded.
    pub fn damaged(table: Table) -> Self {
        let what = format!(
            "the database is damaged (unreadable row in {:?}); stop the node and run `fasti repair`, or restore the data \
             directory from a backup",
            table.name()
        );
        Self(Arc::from(Box::<dyn std::error::Error + Send + Sync>::from(what)))
    }
}

/// What is called for each row of a range: its key and its value. Says whether to go on.
pub type Each<'a> = dyn FnMut(&[u8], &[u8]) -> bool + 'a;

/// A state of the disk. What is read of one value of this type was there at one time, unless whoever has it writes
/// meanwhile.
pub trait Disk: Send + Sync {
    /// A row.
    ///
    /// # Errors
    /// [`DiskError`]; likewise below.
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError>;

    /// Gives the rows from this key on, in order, until there are no more or `each` has enough.
    ///
    /// # Errors
    /// [`DiskError`]
    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError>;

    /// The user for whom the released [`crate::Reader`] reads, or `None` for the whole office.
    /// [`crate::query::Reader`] ignores it.
    fn viewer(&self) -> Option<&Viewer> {
        None
    }
}

/// Temporary storage for verifying a bundle that is larger than memory.
pub trait Scratch: Disk {
    /// Applies writes. They need not be durable.
    ///
    /// # Errors
    /// [`DiskError`]
    fn store(&self, writes: &[Write]) -> Result<(), DiskError>;
}

/// What a row says.
pub fn decoded<T: DeserializeOwned>(table: Table, row: &[u8]) -> Result<T, DiskError> {
    exactly(row).map_err(|_| DiskError::damaged(table))
}

/// What the row under a key says, if there is one.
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

/// A key, or a part of one, that is a UID or a name.
pub fn key_text(key: &[u8]) -> String {
    String::from_utf8_lossy(key).into_owned()
}

type Rows = BTreeMap<(Table, Vec<u8>), Vec<u8>>;

/// A disk in memory. A clone is another disk, with the same rows.
#[derive(Debug, Default)]
pub struct Memory(RwLock<Rows>);

impl Memory {
    /// Takes a step's writes, all at once.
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

/// The disk as the core sees it: with what it has written since the last step. Reading goes on after an error as if
/// nothing were there; but then the step is not to be persisted, and nobody ever sees what came of that.
#[derive(Clone)]
pub struct Pages {
    disk: Arc<dyn Disk>,
    written: BTreeMap<(Table, Vec<u8>), Option<Vec<u8>>>,
    failed: RefCell<Option<DiskError>>,
}

impl Pages {
    pub fn new(disk: Arc<dyn Disk>) -> Self {
        Self { disk, written: BTreeMap::new(), failed: RefCell::new(None) }
    }

    /// The disk itself, without what waits to be stored.
    pub fn disk(&self) -> Arc<dyn Disk> {
        Arc::clone(&self.disk)
    }

    /// Why the disk could not be read, if so.
    pub fn failed(&self) -> Option<DiskError> {
        self.failed.borrow().clone()
    }

    /// How many rows wait to be stored.
    pub fn len(&self) -> usize {
        self.written.len()
    }

    /// What is to be stored; or why it must not be.
    pub fn take(&mut self) -> Result<Vec<Write>, DiskError> {
        if let Some(error) = self.failed.take() {
            return Err(error);
        }
        let written = std::mem::take(&mut self.written).into_iter();
        Ok(written.map(|((table, key), value)| Write { table, key, value }).collect())
    }

    pub fn put(&mut self, table: Table, key: &[u8], value: Vec<u8>) {
        self.written.insert((table, key.to_vec()), Some(value));
    }

    pub fn put_as(&mut self, table: Table, key: &[u8], value: &impl Serialize) {
        self.put(table, key, postcard::to_stdvec(value).unwrap_or_default());
    }

    pub fn remove(&mut self, table: Table, key: &[u8]) {
        self.written.insert((table, key.to_vec()), None);
    }

    /// Removes all rows whose keys begin so.
    pub fn remove_all(&mut self, table: Table, prefix: &[u8]) {
        let keys = self.collect(table, prefix, |key, _| Some([prefix, key].concat()));
        keys.iter().for_each(|key| self.remove(table, key));
    }

    pub fn read(&self, table: Table, key: &[u8]) -> Option<Vec<u8>> {
        self.noted(self.get(table, key)).flatten()
    }

    pub fn read_as<T: DeserializeOwned>(&self, table: Table, key: &[u8]) -> Option<T> {
        let bytes = self.read(table, key)?;
        self.noted(decoded(table, &bytes))
    }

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

    /// Remembers what went wrong.
    pub fn noted<T>(&self, found: Result<T, DiskError>) -> Option<T> {
        match found {
            Ok(found) => Some(found),
            Err(error) => {
                self.failed.borrow_mut().get_or_insert(error);
                None
            }
        }
    }

    /// The same where it was found out whether a row can be read.
    pub fn sound<T>(&self, table: Table, found: Option<T>) -> Option<T> {
        self.noted(found.ok_or_else(|| DiskError::damaged(table)))
    }

    /// See [`Disk::get`].
    pub fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        match self.written.get(&(table, key.to_vec())) {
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

    fn range_until(
        &self,
        table: Table,
        from: &[u8],
        to: Option<&[u8]>,
        each: &mut Each<'_>,
    ) -> Result<(), DiskError> {
        let is_inside = |key: &[u8]| to.is_none_or(|to| key < to);
        let written = self.written.range((table, from.to_vec())..);
        let mut written = written.take_while(|it| it.0.0 == table && is_inside(&it.0.1)).peekable();
        let mut goes_on = true;
        self.disk.range(table, from, &mut |key, value| {
            if !is_inside(key) {
                return false;
            }
            while goes_on && let Some(((_, new), row)) = written.next_if(|it| &*it.0.1 < key) {
                goes_on = row.as_ref().is_none_or(|row| each(new, row));
            }
            // What was written over it stands for it.
            if goes_on && written.peek().is_none_or(|it| it.0.1 != key) {
                goes_on = each(key, value);
            }
            goes_on
        })?;
        while goes_on && let Some(((_, new), row)) = written.next() {
            goes_on = row.as_ref().is_none_or(|row| each(new, row));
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
