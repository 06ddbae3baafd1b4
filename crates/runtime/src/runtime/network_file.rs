//! The database of the network's Automerge document. It is a file of its own, so that it never delays a write and is in no backup.

use std::collections::BTreeMap;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use fasti_api::internal::NetworkStore;
use redb::backends::FileBackend;
use redb::{Database, ReadableDatabase as _, TableDefinition};

const FILE_NAME: &str = "automerge-network.redb";
const ROWS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("rows");
/// Enough for the inner pages of a large document.
const CACHE_BYTES: usize = 1 << 20;

pub(super) struct NetworkFile {
    path: PathBuf,
    /// `None` before the first use and after an error.
    database: Option<Database>,
}

impl NetworkFile {
    pub(super) fn new(dir: &Path) -> Self {
        Self { path: dir.join(FILE_NAME), database: None }
    }

    fn with_database<T>(
        &mut self,
        work: impl FnOnce(&Database) -> Result<T, redb::Error>,
    ) -> io::Result<T> {
        let database = match self.database.take() {
            Some(database) => database,
            None => self.open().map_err(io::Error::other)?,
        };
        let result = work(&database).map_err(io::Error::other)?;
        self.database = Some(database);
        Ok(result)
    }

    fn open(&self) -> Result<Database, redb::Error> {
        let mut options = fs::File::options();
        options.read(true).write(true).create(true).truncate(false).mode(0o600);
        let backend = FileBackend::new(options.open(&self.path)?)?;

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
            let rows = database.begin_read()?.open_table(ROWS)?;
            Ok(rows.get(key)?.map(|row| row.value().to_vec()))
        })
    }

    fn put(&mut self, rows: BTreeMap<Vec<u8>, Vec<u8>>) -> io::Result<()> {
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
