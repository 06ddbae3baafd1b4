//! The database of the office's own Automerge documents. It is a file of its own, so that it never delays a write and is in no backup.
//!
//! The API's document thread uses it through [`DocumentStore`]. Each document is a number and a sequence of opaque chunks. The row
//! `"checkpoint"` describes them all, and each write replaces it.
//!
//! ```text
//! "checkpoint"                   the list of documents, and their position in the change feed
//! "file"                         the identity of the file in which they were written
//! "D" | document u64 | index u64 one chunk of a document
//! "chunk" | index u64            one chunk of releases 0.4 and 0.5, which counts as the document 0
//! ```

use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;
use std::{fs, io};

use fasti_api::DocumentStore;
use redb::backends::FileBackend;
use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};

pub(super) const FILE_NAME: &str = "automerge.redb";
const ROWS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("document");
const CHECKPOINT: &[u8] = b"checkpoint";
const FILE: &[u8] = b"file";
/// A document is read only when it is loaded.
const CACHE_BYTES: usize = 256 << 10;

type Rows<'a> = redb::Table<'a, &'static [u8], &'static [u8]>;

pub(super) struct DocumentFile {
    path: PathBuf,
    /// `None` before the first use and after an error.
    database: Option<Database>,
}

impl DocumentFile {
    pub(super) fn new(dir: &Path) -> Self {
        Self { path: dir.join(FILE_NAME), database: None }
    }

    /// Takes the open database, or opens the file. The caller puts it back only on success, so an error closes it.
    fn take_database(&mut self) -> Result<Database, redb::Error> {
        if let Some(database) = self.database.take() {
            return Ok(database);
        }
        let file = fs::File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o600)
            .open(&self.path)?;
        let mut builder = Database::builder();
        Ok(builder
            .set_cache_size(CACHE_BYTES)
            .set_check_integrity_on_open(true)
            .create_with_backend(FileBackend::new(file))?)
    }

    /// Differs in a copy. A copy must not continue the document, because clients may have later changes.
    fn identity(&self) -> io::Result<String> {
        let metadata = self.path.metadata()?;
        let created = metadata.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        Ok(format!("{}:{}", metadata.ino(), created.unwrap_or_default().as_nanos()))
    }

    /// Visits a document's chunks, and returns the checkpoint. `None` if nothing is stored, or the file is a copy.
    fn read_rows(
        &mut self,
        document: u64,
        visit: &mut dyn FnMut(&[u8]),
    ) -> Result<Option<Vec<u8>>, redb::Error> {
        let database = self.take_database()?;
        let identity = self.identity()?;
        let rows = database.begin_read()?.open_table(ROWS)?;
        let is_original = rows.get(FILE)?.is_some_and(|file| file.value() == identity.as_bytes());
        let Some(checkpoint) = rows.get(CHECKPOINT)? else { return Ok(None) };
        if !is_original {
            return Ok(None);
        }
        for row in rows.range(&chunk_key(document, 0)[..]..&chunk_key(document, u64::MAX)[..])? {
            visit(row?.1.value());
        }
        self.database = Some(database);
        Ok(Some(checkpoint.value().to_vec()))
    }

    fn write_rows(
        &mut self,
        write: impl FnOnce(&mut Rows<'_>) -> Result<(), redb::StorageError>,
    ) -> Result<(), redb::Error> {
        let database = self.take_database()?;
        let transaction = database.begin_write()?;
        let mut rows = transaction.open_table(ROWS)?;
        rows.insert(FILE, self.identity()?.as_bytes())?;
        write(&mut rows)?;
        drop(rows);
        transaction.commit()?;
        self.database = Some(database);
        Ok(())
    }
}

impl DocumentStore for DocumentFile {
    fn load(&mut self, visit: &mut dyn FnMut(&[u8])) -> io::Result<Option<Vec<u8>>> {
        if self.path.exists() {
            self.read_rows(0, visit).map_err(io::Error::other)
        } else {
            Ok(None)
        }
    }

    fn write(&mut self, checkpoint: &[u8], first: usize, chunks: &[Vec<u8>]) -> io::Result<()> {
        self.append(
            checkpoint,
            first,
            &Vec::from_iter(chunks.iter().map(|chunk| (0, chunk.clone()))),
        )
    }

    fn append(
        &mut self,
        checkpoint: &[u8],
        first: usize,
        chunks: &[(u64, Vec<u8>)],
    ) -> io::Result<()> {
        let written = self.write_rows(|rows| {
            for (index, (document, chunk)) in (first as u64..).zip(chunks) {
                rows.insert(&chunk_key(*document, index)[..], &chunk[..])?;
            }
            rows.insert(CHECKPOINT, checkpoint).map(drop)
        });
        written.map_err(io::Error::other)
    }

    fn load_document(&mut self, document: u64, visit: &mut dyn FnMut(&[u8])) -> io::Result<()> {
        if self.path.exists() {
            self.read_rows(document, visit).map(drop).map_err(io::Error::other)
        } else {
            Ok(())
        }
    }

    fn remove_document(&mut self, document: u64) -> io::Result<()> {
        let first = chunk_key(document, 0);
        let end = chunk_key(document, u64::MAX);
        self.write_rows(|rows| rows.retain_in(&first[..]..&end[..], |_, _| false))
            .map_err(io::Error::other)
    }

    fn destroy(&mut self) -> io::Result<()> {
        self.database = None;
        match fs::remove_file(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }
}

fn chunk_key(document: u64, index: u64) -> Vec<u8> {
    match document {
        0 => [&b"chunk"[..], &index.to_be_bytes()].concat(),
        _ => [&b"D"[..], &document.to_be_bytes(), &index.to_be_bytes()].concat(),
    }
}
