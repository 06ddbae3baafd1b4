//! Creates and opens a store, commits writes and reads the latest state.
//!
//! A [`Store`] wraps a [`Reopenable`], which holds the open database. [`Store::renew`] copies the database while
//! commits continue, so each write also passes a [`Change`] for it to replay. A write that passes `None` makes a
//! running renewal fail.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError, Each, Table, Write};
use fasti_base::ids::OfficeId;
use redb::backends::FileBackend;
use redb::{Database, ReadableTable as _, StorageBackend};

use crate::change::{Change, apply, put_settings};
use crate::checksum::{ChecksummedRow, strip_checksum};
use crate::condition::Condition;
use crate::error::{CommitError, CreateError, OpenError, ReadError};
use crate::journal::Location;
use crate::opening::{self, CACHE_BYTES, Check};
use crate::reopenable::Reopenable;
use crate::snapshot::Snapshot;
use crate::tables::{self, Meta, SETTINGS};
use crate::{integrity, renewal};

/// The file in the node's folder.
pub(crate) const FILE: &str = "fasti.redb";

/// A node's database.
///
/// As a [`Disk`], it always reads the latest commit. Calls block on disk I/O, so asynchronous programs should make them
/// on a separate thread.
///
/// Dropping the store closes the file. A remaining [`Snapshot`] then fails as soon as a read needs the file.
pub struct Store {
    disk: Reopenable,
    meta: Meta,
    cache_bytes: usize,
}

impl Store {
    /// Creates a store with initial settings and rows, and its directory if necessary. After a crash, the store is
    /// either complete or absent.
    ///
    /// # Errors
    /// [`CreateError`] if the directory already has a store, or the new one cannot be written or opened.
    pub fn create(
        folder: &Path,
        meta: &Meta,
        settings: &[(&str, &[u8])],
        writes: &[Write],
    ) -> Result<Self, CreateError> {
        let path = folder.join(FILE);
        let io_error = |source| CreateError::Io { path: path.clone(), source };
        std::fs::create_dir_all(folder).map_err(io_error)?;
        if path.try_exists().map_err(io_error)? {
            return Err(CreateError::Exists { path });
        }
        Location::beside(&path).remove_position().map_err(io_error)?;

        // Filled under another name, so that no crash leaves half a store. Only its owner may read it.
        let file =
            tempfile::Builder::new().prefix("fasti.redb.").tempfile_in(folder).map_err(io_error)?;
        let backend = FileBackend::new(file.reopen().map_err(io_error)?);
        fill(backend, &path, meta, settings, writes)?;
        file.persist_noclobber(&path).map_err(|error| match error.error.kind() {
            io::ErrorKind::AlreadyExists => CreateError::Exists { path: path.clone() },
            _ => io_error(error.error),
        })?;

        // A new name is durable once its directory is synced. Windows cannot open directories, and does not need to.
        if cfg!(unix) {
            let sync = |folder: &Path| File::open(folder).and_then(|folder| folder.sync_all());
            sync(folder).map_err(io_error)?;
            // The parent may be unreadable. It matters only if this call created the directory.
            let _ = folder.parent().map(sync);
        }
        Ok(Self::open(folder, CACHE_BYTES)?)
    }

    /// Opens the store in a directory. After an unclean shutdown, it reads the whole file to check and repair it.
    ///
    /// `cache_bytes` is the size of redb's page cache. [`CACHE_BYTES`] is the default.
    ///
    /// # Errors
    /// See [`OpenError`]. Each message includes the remedy.
    pub fn open(folder: &Path, cache_bytes: usize) -> Result<Self, OpenError> {
        renewal::clear_if_abandoned(&folder.join(FILE));
        Self::over(Reopenable::open_file(folder.join(FILE), cache_bytes, Check::None)?, cache_bytes)
    }

    /// Like [`Store::open`], but always verifies every page first, including redb's own.
    ///
    /// # Errors
    /// As for [`Store::open`].
    pub fn open_verified(folder: &Path, cache_bytes: usize) -> Result<Self, OpenError> {
        Self::over(Reopenable::open_file(folder.join(FILE), cache_bytes, Check::All)?, cache_bytes)
    }

    /// Like [`Store::create`] on any backend, for tests with failing disks. `make` is called once to initialize the
    /// storage, and again to open it.
    ///
    /// # Errors
    /// As for [`Store::create`], except that it does not check whether the backend already has a store.
    pub fn create_on<B: StorageBackend>(
        make: impl Fn() -> io::Result<B> + Send + Sync + 'static,
        meta: &Meta,
        settings: &[(&str, &[u8])],
        writes: &[Write],
    ) -> Result<Self, CreateError> {
        let path = PathBuf::from("(backend)");
        let backend = make().map_err(|source| CreateError::Io { path: path.clone(), source })?;
        fill(backend, &path, meta, settings, writes)?;
        Ok(Self::open_on(make)?)
    }

    /// Like [`Store::open`] on any backend, without a journal. [`Store::reopen`] calls `make` again.
    ///
    /// # Errors
    /// As for [`Store::open`].
    pub fn open_on<B: StorageBackend>(
        make: impl Fn() -> io::Result<B> + Send + Sync + 'static,
    ) -> Result<Self, OpenError> {
        Self::over(Reopenable::open_backend("(backend)".into(), make, Location::None)?, CACHE_BYTES)
    }

    /// Like [`Store::open_on`], with a journal whose capacity is the length of the `journal` backend.
    ///
    /// # Errors
    /// As for [`Store::open`].
    pub fn open_on_with_journal<B: StorageBackend>(
        make: impl Fn() -> io::Result<B> + Send + Sync + 'static,
        journal: impl StorageBackend,
    ) -> Result<Self, OpenError> {
        let journal = Location::Backend(Arc::new(journal));
        Self::over(Reopenable::open_backend("(backend)".into(), make, journal)?, CACHE_BYTES)
    }

    fn over(disk: Reopenable, cache_bytes: usize) -> Result<Self, OpenError> {
        let meta = disk.latest().and_then(|latest| tables::read_meta(latest.txn()));
        let meta = meta.map_err(|error| opening::read_error(disk.path(), error))?;
        Ok(Self { disk, meta, cache_bytes })
    }

    /// The network and office that the store belongs to.
    pub fn meta(&self) -> &Meta {
        &self.meta
    }

    /// Returns a view of the latest commit, which any thread can read while commits continue.
    ///
    /// # Errors
    /// [`ReadError::Closed`] if the store was closed or could not be reopened.
    pub fn snapshot(&self) -> Result<Snapshot, ReadError> {
        self.disk.latest()
    }

    /// Stores all writes in one atomic, durable transaction. Each commit syncs the disk, so combine the writes of
    /// waiting steps into one call.
    ///
    /// # Errors
    /// See [`CommitError`]. To recover, call [`Store::reopen`], and then reload the core from the store.
    pub fn commit(&self, writes: &[Write]) -> Result<(), CommitError> {
        if writes.is_empty() {
            return Ok(());
        }
        self.disk.commit(writes)
    }

    /// Reads a setting of this node, or returns `None` if it is not set.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn setting(&self, name: &str) -> Result<Option<Vec<u8>>, ReadError> {
        let latest = self.disk.latest()?;
        let settings = latest.txn().open_table(SETTINGS).map_err(ReadError::storage)?;
        let value = settings.get(name).map_err(ReadError::storage)?;
        value
            .map(|checksummed| Ok(strip_checksum(name.as_bytes(), checksummed.value())?.to_vec()))
            .transpose()
    }

    /// Stores a setting of this node, replacing any previous value.
    ///
    /// # Errors
    /// As for [`Store::commit`], and [`CommitError::Deleted`] if the database or its journal is gone.
    pub fn set(&self, name: &str, value: &[u8]) -> Result<(), CommitError> {
        if self.is_deleted() {
            return Err(CommitError::Deleted);
        }
        let for_renewal = || Some(Change::Setting(name.into(), value.into()));
        self.disk.write(|txn| put_settings(txn, &[(name, value)]), for_renewal)
    }

    /// Assigns the store to the office's new key after a key change, and stores `settings` in the same transaction. The
    /// new key begins a new log.
    ///
    /// # Errors
    /// As for [`Store::commit`].
    pub fn succeed(
        &mut self,
        office: OfficeId,
        settings: &[(&str, &[u8])],
    ) -> Result<(), CommitError> {
        let meta = Meta { office, ..self.meta.clone() };
        self.disk.write(
            |txn| {
                tables::put_meta(txn, &meta)?;
                put_settings(txn, settings)?;
                apply(txn, &fasti_state::backup::begin_anew())
            },
            || None,
        )?;
        self.meta = meta;
        Ok(())
    }

    /// Rewrites the database into a new file, to reclaim the space of deleted rows and purge their content.
    ///
    /// Commits and reads can continue meanwhile. The call checks and copies the whole file, and then waits up to five
    /// minutes for readers of the old one.
    ///
    /// # Errors
    /// As for [`Store::set`], and [`CommitError::Read`] if the store is damaged. The rows are then unchanged.
    pub fn renew(&self) -> Result<(), CommitError> {
        if self.is_deleted() {
            return Err(CommitError::Deleted);
        }
        // A copy would give damaged pages valid checksums.
        if let Some(what) = self.condition().damage() {
            return Err(DiskError::from(ReadError::Damaged { what: what.into() }).into());
        }
        self.check().map_err(DiskError::from)?;
        renewal::renew(&self.disk, self.cache_bytes)
    }

    /// Verifies the checksums of all rows and their pages, while commits and reads continue. It takes seconds per
    /// gigabyte.
    ///
    /// # Errors
    /// [`ReadError::Damaged`] if it finds damage, or another [`ReadError`] if the store cannot be read.
    pub fn check(&self) -> Result<(), ReadError> {
        integrity::check(&self.disk).inspect_err(|error| self.condition().note(error))
    }

    /// The store's health: detected damage, and the duration of the current write.
    pub fn condition(&self) -> &Condition {
        &self.disk.condition
    }

    /// Whether the database or the journal was deleted or moved away, so that commits would not survive a restart.
    pub fn is_deleted(&self) -> bool {
        self.disk.is_deleted()
    }

    /// Raises the format to [`crate::FORMAT`], as any write does. Older releases then refuse the store.
    /// Returns whether it had an older format.
    ///
    /// # Errors
    /// As for [`Store::commit`].
    pub fn upgrade(&self) -> Result<bool, CommitError> {
        let format = self.disk.latest().and_then(|latest| tables::read_format(latest.txn()));
        if format.map_err(DiskError::from)? == Some(tables::FORMAT) {
            return Ok(false);
        }
        self.disk.commit(&[]).map(|()| true)
    }

    /// Returns the names and values of all settings, sorted by name.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn settings(&self) -> Result<Vec<(String, Vec<u8>)>, ReadError> {
        tables::read_settings(self.disk.latest()?.txn())
    }

    /// Stores keys and values exactly as another file has them.
    pub(crate) fn put_checksummed(
        &self,
        table: Table,
        rows: &[ChecksummedRow],
    ) -> Result<(), CommitError> {
        let put = |txn: &redb::WriteTransaction| {
            let mut table = txn.open_table(tables::rows_of(table)).map_err(CommitError::storage)?;
            for ChecksummedRow { key, value } in rows {
                table.insert(&key[..], &value[..]).map_err(CommitError::storage)?;
            }
            Ok(())
        };
        self.disk.write(put, || None)
    }

    /// Closes the file, as dropping the store does, even if other references keep the store alive. Unless a write has
    /// failed, the next start then needs no repair.
    pub fn close(&self) {
        self.disk.close();
    }

    /// The database file's disk usage in bytes, or 0 if it is unknown. On Unix this counts allocated blocks, because
    /// the end of the file may never have been written.
    pub fn bytes(&self) -> u64 {
        let file = std::fs::metadata(self.disk.path());
        #[cfg(unix)]
        return file.map_or(0, |metadata| std::os::unix::fs::MetadataExt::blocks(&metadata) * 512);
        #[cfg(not(unix))]
        return file.map_or(0, |metadata| metadata.len());
    }

    /// Whether a write has failed, on any thread, so that the store needs [`Store::reopen`].
    pub fn has_failed(&self) -> bool {
        self.failure().is_some()
    }

    /// Returns an error if a write has failed, so that the store needs [`Store::reopen`].
    ///
    /// The cause of a failed background write is returned only once, and [`Store::has_failed`] also consumes it. In all
    /// other cases, the error is [`CommitError::NotReopened`].
    pub fn failure(&self) -> Option<CommitError> {
        self.disk.failure()
    }

    /// Changes the office's name in [`Meta`].
    ///
    /// # Errors
    /// As for [`Store::commit`].
    pub fn rename(&mut self, name: String) -> Result<(), CommitError> {
        let meta = Meta { name, ..self.meta.clone() };
        self.disk.write(|txn| tables::put_meta(txn, &meta), || None)?;
        self.meta = meta;
        Ok(())
    }

    /// Closes and reopens the file, to recover from a failed commit. The failed transaction is then either completely
    /// stored or absent, and a read shows which.
    ///
    /// # Errors
    /// As for [`Store::open`]. The store then stays closed, and the call can be retried.
    pub fn reopen(&self) -> Result<(), OpenError> {
        self.disk.reopen()
    }
}

impl Disk for Store {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        self.snapshot()?.get(table, key)
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        self.snapshot()?.range(table, from, each)
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        self.disk.close();
    }
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Store").field("path", &self.disk.path()).field("meta", &self.meta).finish()
    }
}

/// Writes a new database's tables and initial content, and closes it.
fn fill(
    backend: impl StorageBackend,
    path: &Path,
    meta: &Meta,
    settings: &[(&str, &[u8])],
    writes: &[Write],
) -> Result<(), CreateError> {
    let database: Database = opening::builder(CACHE_BYTES, Check::None)
        .create_with_backend(backend)
        .map_err(|error| opening::open_error(path, error))?;
    opening::transact(&database, |txn| {
        tables::create_tables(txn, meta)?;
        put_settings(txn, settings)?;
        apply(txn, writes)
    })?;
    // Closing writes too, so that the next open needs no repair; if it fails, that one repairs.
    drop(database);
    Ok(())
}
