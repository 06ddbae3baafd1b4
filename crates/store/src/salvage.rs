//! Copies the readable rows of a damaged store into a new one. The damaged files are only read.
//!
//! `fasti repair` uses this. redb refuses a file with any damaged page, so [`PageFile`] reads it instead. The file's header has
//! a slot for each of the last two commits, and the newer readable one is copied. The commits that are still only in the
//! journal are applied afterward.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use fasti_base::disk::Table;
use fasti_base::ids::{NetworkId, OfficeId};

use crate::checksum::{ChecksummedRow, strip_checksum};
use crate::error::{CommitError, CreateError, OpenError};
use crate::journal::{self, Location};
use crate::opening;
use crate::pages::{PageFile, Pointer};
use crate::store::{FILE, Store};
use crate::tables::{FORMAT, Meta, MetaRows, OLDEST_FORMAT};

/// The bytes that one transaction copies.
const BATCH_BYTES: usize = 8 << 20;

/// The result of [`Store::salvage`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Salvaged {
    /// The new store with the readable rows. Unless [`Self::is_complete`] is true, the rows may contradict each other,
    /// and a node must not run on them.
    pub store: Store,
    /// The tables that lost rows.
    pub damaged_tables: BTreeSet<Table>,
    /// Whether settings were lost.
    pub lost_settings: bool,
    /// Whether acknowledged commits may be missing, so that any row can be missing or out of date.
    pub lost_commits: bool,
    /// Whether the store's [`Meta`] was lost. The copy then has all-zero IDs and an empty name.
    pub lost_meta: bool,
    /// The number of pages in which one flipped bit was corrected.
    pub corrected_pages: u64,
}

impl Salvaged {
    /// Whether the copy has all acknowledged data.
    pub fn is_complete(&self) -> bool {
        self.damaged_tables.is_empty()
            && !(self.lost_settings || self.lost_commits || self.lost_meta)
    }
}

impl Store {
    /// The names of a store's files. Only the first exists after a clean shutdown.
    pub const FILES: [&'static str; 3] = [FILE, "fasti.journal", "fasti.position"];

    /// Runs `work` while no process can open the store in `folder`, which may be damaged.
    ///
    /// # Errors
    /// [`OpenError`] if the database is missing, in use or cannot be opened for writing.
    pub fn while_locked<T>(folder: &Path, work: impl FnOnce() -> T) -> Result<T, OpenError> {
        opening::while_locked(&folder.join(FILE), |_| Ok(work()))
    }

    /// Creates a store in `target` from the readable rows of the closed store in `folder`, whose files do not change.
    /// Returns `None` if the list of tables is unreadable.
    ///
    /// # Errors
    /// [`CreateError`] if the damaged file cannot be opened or has an unsupported format, or the copy cannot be
    /// created.
    pub fn salvage(folder: &Path, target: &Path) -> Result<Option<Salvaged>, CreateError> {
        let path = folder.join(FILE);
        let unreadable = |source: io::Error| opening::io_error(&path, source);
        let mut file = PageFile::open(&path).map_err(unreadable)?.correcting();
        file.check_format(FORMAT)?;
        let commits = file.commits();
        let mut newest_first = commits.iter().enumerate();
        let found = newest_first.find_map(|(age, root)| Some((age, file.tables(*root)?)));
        let Some((age, tables)) = found else { return Ok(None) };

        let rows = MetaRows::read(&mut file, &tables);
        match rows.format() {
            Some(found) if found > FORMAT => Err(OpenError::Newer { found, known: FORMAT }),
            Some(found) if found < OLDEST_FORMAT => Err(OpenError::Older { found, known: FORMAT }),
            _ => Ok(()),
        }?;

        let unknown =
            Meta { network: NetworkId([0; 32]), office: OfficeId([0; 32]), name: String::new() };
        let store = Self::create(target, &rows.meta().unwrap_or(unknown), &[], &[])?;
        let mut damaged_tables = BTreeSet::new();
        for table in Table::ALL {
            if let Some(root) = tables.get(table.name())
                && !copy_table(&mut file, *root, table, &store)?
            {
                damaged_tables.insert(table);
            }
        }
        let lost_settings = match tables.get("settings") {
            Some(root) => !copy_settings(&mut file, *root, &store)?,
            None => false,
        };

        let location = Location::beside(&path);
        let journaled = journal::salvage(&location, rows.journal_id(), rows.flushed());
        store.commit(&journaled.writes)?;

        // An unreadable commit slot may have had a later commit. With a position, the journal's check rules that out.
        let is_newest_of_both_slots = age == 0 && commits.len() == 2;
        let is_newest = is_newest_of_both_slots || location.position().is_some();
        Ok(Some(Salvaged {
            store,
            damaged_tables,
            lost_settings,
            lost_commits: !(journaled.is_complete && is_newest),
            lost_meta: rows.meta().is_none(),
            corrected_pages: file.corrected,
        }))
    }
}

/// Returns whether the table is intact.
fn copy_table(
    file: &mut PageFile,
    root: Pointer,
    table: Table,
    store: &Store,
) -> Result<bool, CommitError> {
    let mut batch = Vec::new();
    let mut bytes = 0;
    let mut previous = Vec::new();
    let mut has_all_rows = true;
    let mut result = Ok(());
    let has_all_pages = file.walk(root, &mut |key, checksummed| {
        // A compressed row is stored in pieces, and those after a lost one are useless.
        let is_piece = match table {
            Table::Young => crate::young::as_piece(key).is_some(),
            _ => table.is_compressed(),
        };
        let is_orphan = is_piece && !crate::packed::may_follow(&previous, key);
        if is_orphan || strip_checksum(key, checksummed).is_err() {
            has_all_rows = false;
            return true;
        }

        key.clone_into(&mut previous);
        batch.push(ChecksummedRow { key: key.to_vec(), value: checksummed.to_vec() });
        bytes += key.len() + checksummed.len();
        if bytes > BATCH_BYTES {
            result = store.put_checksummed(table, &std::mem::take(&mut batch));
            bytes = 0;
        }
        result.is_ok()
    });
    result?;
    store.put_checksummed(table, &batch)?;
    Ok(has_all_pages && has_all_rows)
}

/// Returns whether all settings are intact.
fn copy_settings(file: &mut PageFile, root: Pointer, store: &Store) -> Result<bool, CommitError> {
    let mut has_all_rows = true;
    let mut result = Ok(());
    let has_all_pages = file.walk(root, &mut |name, checksummed| {
        match (str::from_utf8(name), strip_checksum(name, checksummed)) {
            (Ok(name), Ok(value)) => result = store.set(name, value),
            _ => has_all_rows = false,
        }
        result.is_ok()
    });
    result.map(|()| has_all_pages && has_all_rows)
}
