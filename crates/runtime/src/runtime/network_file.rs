//! The database of the network's Automerge document. It is a file of its own, so that it never delays a write and is in no backup.
//!
//! Nothing unverified is read from it: redb checks the whole file when it opens it, and [`VerifiedFile`] checks each later read.

mod verified;

use std::collections::BTreeMap;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use fasti_api::internal::NetworkStore;
use redb::backends::FileBackend;
use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};

use self::verified::VerifiedFile;
use crate::folder::host;

pub(super) const FILE_NAME: &str = "automerge-network.redb";
const ROWS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("rows");
/// Enough for the inner pages of a large document.
const CACHE_BYTES: usize = 1 << 20;
/// Besides its own bytes, a row can take a copy of a leaf and of an inner page.
const ROW_OVERHEAD_BYTES: u64 = 2 * 4096;
/// The pages that redb writes for itself in a commit, or in a new file.
const COMMIT_OVERHEAD_BYTES: u64 = 2 << 20;

pub(super) struct NetworkFile {
    dir: PathBuf,
    path: PathBuf,
    /// `None` before the first use and after an error.
    database: Option<Database>,
}

impl NetworkFile {
    pub(super) fn new(dir: &Path) -> Self {
        Self { dir: dir.into(), path: dir.join(FILE_NAME), database: None }
    }

    fn with_database<T>(
        &mut self,
        work: impl FnOnce(&Database) -> Result<T, redb::Error>,
    ) -> io::Result<T> {
        let database = match self.database.take() {
            Some(database) => database,
            None => self.open().map_err(classify)?,
        };
        let result = work(&database).map_err(classify)?;
        self.database = Some(database);
        Ok(result)
    }

    fn open(&self) -> Result<Database, redb::Error> {
        let mut options = fs::File::options();
        options.read(true).write(true).create(true).truncate(false).mode(0o600);
        let backend = VerifiedFile::new(FileBackend::new(options.open(&self.path)?));

        let mut builder = Database::builder();
        builder.set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true);
        Ok(builder.create_with_backend(backend)?)
    }
}

impl NetworkStore for NetworkFile {
    fn get(&mut self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        if self.database.is_none() && !self.path.exists() {
            return Ok(None);
        }
        self.with_database(|database| {
            let rows = match database.begin_read()?.open_table(ROWS) {
                // The first write has failed.
                Err(redb::TableError::TableDoesNotExist(_)) => return Ok(None),
                rows => rows?,
            };
            Ok(rows.get(key)?.map(|row| row.value().to_vec()))
        })
    }

    fn put(&mut self, rows: BTreeMap<Vec<u8>, Vec<u8>>) -> io::Result<()> {
        host::require_spare_space(&self.dir, space_for(&rows))?;
        self.with_database(|database| {
            let transaction = database.begin_write()?;
            let mut table = transaction.open_table(ROWS)?;
            for (key, row) in &rows {
                table.insert(&key[..], &row[..])?;
            }
            drop(table);
            Ok(transaction.commit()?)
        })
    }

    fn destroy(&mut self) -> io::Result<()> {
        self.database = None;
        match fs::remove_file(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }
}

/// The most disk space that storing these rows takes. A page's size is a power of two, so it can be twice its row's.
fn space_for(rows: &BTreeMap<Vec<u8>, Vec<u8>>) -> u64 {
    let row_bytes: u64 = rows.values().map(|row| 2 * row.len() as u64 + ROW_OVERHEAD_BYTES).sum();
    row_bytes + COMMIT_OVERHEAD_BYTES
}

/// Reports every error as damage, except for a shortage or a restriction that a new file would meet as well.
fn classify(error: redb::Error) -> io::Error {
    use io::ErrorKind::{
        FileTooLarge, OutOfMemory, QuotaExceeded, ReadOnlyFilesystem, StorageFull,
    };
    /// `ENFILE` and `EMFILE`, which have no kind of their own.
    const OUT_OF_DESCRIPTORS: [Option<i32>; 2] = [Some(23), Some(24)];

    let kind = match &error {
        redb::Error::Io(cause) => match cause.kind() {
            kind @ (StorageFull | QuotaExceeded | FileTooLarge | ReadOnlyFilesystem
            | OutOfMemory) => kind,
            _ if OUT_OF_DESCRIPTORS.contains(&cause.raw_os_error()) => io::ErrorKind::Other,
            _ => io::ErrorKind::InvalidData,
        },
        _ => io::ErrorKind::InvalidData,
    };
    io::Error::new(kind, error)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use std::os::unix::fs::FileExt as _;
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

    /// Small and large rows, which together exceed the cache.
    fn rows(version: u8) -> Rows {
        let row = |number: u32| {
            let length = if number.is_multiple_of(20) { 60_000 } else { 40 };
            (number.to_be_bytes().to_vec(), vec![version; length])
        };
        (0..600).map(row).collect()
    }

    /// Whether the store reports damage. Until it does, each row must be the expected one.
    fn finds_damage(file: &mut NetworkFile, expected: &Rows) -> bool {
        for (key, row) in expected {
            // The document's thread takes a panic for damage too.
            let Ok(result) = catch_unwind(AssertUnwindSafe(|| file.get(key))) else { return true };
            match result {
                Ok(actual) => assert!(actual.as_ref() == Some(row), "a wrong row under {key:?}"),
                Err(error) => {
                    assert_eq!(error.kind(), io::ErrorKind::InvalidData, "{error}");
                    return true;
                }
            }
        }
        false
    }

    /// Half of the positions are at the start of a page, which has its keys and its pointers to other pages.
    #[test]
    fn a_flipped_bit_in_an_open_file_is_reported_or_harmless() {
        let dir = tempfile::tempdir().unwrap();
        let mut file = NetworkFile::new(dir.path());
        let expected = rows(2);
        let mut found = 0;

        for seed in 0..200_u64 {
            if file.database.is_none() {
                file.destroy().unwrap();
                file.put(rows(1)).unwrap();
                file.put(expected.clone()).unwrap();
            }

            let raw = fs::File::options().read(true).write(true).open(&file.path).unwrap();
            let random = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 16;
            let mut position = random % raw.metadata().unwrap().len();
            if seed.is_multiple_of(2) {
                position -= position % 4096 / 64 * 64;
            }
            let mut byte = [0];
            raw.read_exact_at(&mut byte, position).unwrap();
            raw.write_all_at(&[byte[0] ^ (1 << (seed % 8))], position).unwrap();

            found += u32::from(finds_damage(&mut file, &expected));
        }
        assert!(found > 10, "only {found} positions were in use");
    }
}
