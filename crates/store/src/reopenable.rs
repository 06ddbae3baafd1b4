//! The open database, with one writer and the latest snapshot for readers. It recovers from a disk failure by closing
//! and reopening the file. `open` has the writer's state, and `store` and `snapshot` handle the content.
//!
//! A small commit is appended to the journal. A checkpoint is one redb transaction, which also advances the `JournalId` that
//! names the journal records that still apply. `flush` copies most of the journal's rows beforehand, on another thread.
//! `renewal` rewrites the database into a new file, and replays the commits that were recorded meanwhile.

mod open;

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use fasti_base::disk::{DiskError, Write};
use redb::{Database, StorageBackend, WriteTransaction};

use self::open::Open;
use crate::change::{Change, apply};
use crate::condition::Condition;
use crate::error::{CommitError, OpenError, ReadError};
use crate::journal::{Journal, JournaledRows, Location};
use crate::opening::{
    CACHE_BYTES, Check, builder, guarded, io_error, open_error, open_file, read_error, rewrite,
};
use crate::pages::{PageFile, Pointer};
use crate::snapshot::Snapshot;
use crate::tables::{self, FORMAT, OLDEST_FORMAT};

/// Opens the database. It is called again for each reopening.
type Opener = Box<dyn Fn(Check) -> Result<Database, OpenError> + Send + Sync>;

type Repair = Box<dyn Fn() -> Result<(), OpenError> + Send + Sync>;

/// A database that can be closed and opened again while others read it.
pub(crate) struct Reopenable {
    /// Locked by the writer; none while it is closed.
    open: Mutex<Option<Open>>,
    /// Taken after each commit, so that a read needs no new transaction. It delays the reuse of freed pages by only one commit.
    latest: RwLock<Option<Snapshot>>,
    opener: Opener,
    /// Run before reopening, after a failure: see [`rewrite`].
    repair: Repair,
    path: PathBuf,
    journal: Location,
    pub(crate) condition: Arc<Condition>,
}

/// The last commit's pages in the database's file.
pub(crate) struct PinnedPages {
    /// Keeps the commit's pages from being reused.
    pub(crate) snapshot: Snapshot,
    pub(crate) file: PageFile,
    /// The commit's list of tables, or `None` if the header is damaged.
    pub(crate) commit: Option<Pointer>,
}

/// A database that a renewal has replaced. Dropping it closes it.
pub(crate) struct Retired(Open);

impl Retired {
    pub(crate) fn has_readers(&self) -> bool {
        Arc::strong_count(&self.0.readers) > 1
    }
}

impl Reopenable {
    /// Opens the file at `path`.
    pub(crate) fn open_file(
        path: PathBuf,
        cache_bytes: usize,
        first: Check,
    ) -> Result<Self, OpenError> {
        let path_to_repair = path.clone();
        let repair = move || rewrite(&path_to_repair);
        let path_to_open = path.clone();
        let opener = move |check| open_file(&path_to_open, cache_bytes, check);
        let journal = Location::beside(&path);
        Self::open(path, Box::new(opener), Box::new(repair), journal, first)
    }

    /// Opens the backend that `make` returns. `path` is only used in messages.
    pub(crate) fn open_backend<B: StorageBackend>(
        path: PathBuf,
        make: impl Fn() -> io::Result<B> + Send + Sync + 'static,
        journal: Location,
    ) -> Result<Self, OpenError> {
        let name = path.clone();
        let opener = move |check| {
            let backend = make().map_err(|source| io_error(&name, source))?;
            if backend.len().map_err(|source| io_error(&name, source.into()))? == 0 {
                return Err(OpenError::Missing { path: name.clone() });
            }
            let database = builder(CACHE_BYTES, check).create_with_backend(backend);
            database.map_err(|error| open_error(&name, error))
        };
        Self::open(path, Box::new(opener), Box::new(|| Ok(())), journal, Check::None)
    }

    fn open(
        path: PathBuf,
        opener: Opener,
        repair: Repair,
        journal: Location,
        first: Check,
    ) -> Result<Self, OpenError> {
        let disk = Self {
            open: Mutex::default(),
            latest: RwLock::default(),
            opener,
            repair,
            path,
            journal,
            condition: Arc::default(),
        };
        let (new, snapshot) = match guarded(|| disk.load(first)) {
            // A full check describes the damage better, and may repair it.
            None | Some(Err(OpenError::Damaged { .. })) => {
                let Some(checked) = guarded(|| disk.load(Check::All)) else {
                    let what = "its pages are inconsistent".into();
                    return Err(OpenError::Damaged { path: disk.path, what });
                };
                checked?
            }
            Some(loaded) => loaded?,
        };

        disk.set_latest(Some(snapshot));
        *disk.writer() = Some(new);
        Ok(disk)
    }

    /// Opens and validates the database, and recovers its journal if a crash left one.
    fn load(&self, check: Check) -> Result<(Open, Snapshot), OpenError> {
        let mut new = Open::new((self.opener)(check)?, &self.path, &self.condition);
        let snapshot = new.snapshot().map_err(|error| read_error(&self.path, error))?;
        new.has_old_format = check_format(&snapshot, &self.path)? < FORMAT;
        tables::read_meta(snapshot.txn()).map_err(|error| read_error(&self.path, error))?;

        let journal_id = tables::read_journal_id(snapshot.txn())
            .map_err(|error| read_error(&self.path, error))?;
        // The position file shows how far commits were acknowledged, so it reveals a database that was rolled back.
        if self.journal.position().is_some_and(|position| !position.allows(journal_id)) {
            let what = "it lacks acknowledged commits; if you put back an older copy on purpose, delete fasti.position".into();
            return Err(OpenError::Damaged { path: self.path.clone(), what });
        }

        let recover = |journal_id| {
            let flushed = tables::read_flushed(snapshot.txn())?;
            Journal::recover(&self.journal, journal_id, flushed.as_deref(), &self.condition)
        };
        let journal = journal_id.map(recover).transpose();
        new.journal = journal.map_err(|error| read_error(&self.path, error))?;
        let Some(journal) = &new.journal else {
            let _ = self.journal.remove();
            return Ok((new, snapshot));
        };
        let snapshot = snapshot.with_journaled(journal.rows());
        Ok((new, snapshot))
    }

    /// Closes the database and opens it again. Waits for a commit that is under way; readers wait meanwhile.
    pub(crate) fn reopen(&self) -> Result<(), OpenError> {
        let mut open = self.writer();
        let mut latest = self.latest.write().unwrap_or_else(PoisonError::into_inner);
        *latest = None;
        let old = open.take();
        guarded(|| drop(old));
        (self.repair)()?;
        let (new, snapshot) = self.load(Check::All).inspect_err(|error| {
            if let OpenError::Damaged { what, .. } = error {
                self.condition.note_damage(what);
            }
        })?;
        *latest = Some(snapshot);
        *open = Some(new);
        Ok(())
    }

    // ---- Switching to a new file: see `renewal` ----

    /// Starts recording commits, and returns a snapshot of the state before them.
    pub(crate) fn start_recording(&self) -> Result<Snapshot, CommitError> {
        let mut before = None;
        // Deleted rows must leave their tables first, or the copy's free pages would keep them.
        let checkpoint = |open: &mut Open| {
            let latest = open.checkpoint(|_| Ok(()))?;
            before = Some(latest.clone());
            open.recorded = Some(Vec::new());
            Ok(latest)
        };
        self.with_writer(checkpoint, || Some(Change::Rows(Vec::new())))?;
        before.ok_or(CommitError::NotReopened)
    }

    /// The commits that were recorded since the last call.
    pub(crate) fn take_recorded(&self) -> Vec<Change> {
        let mut open = self.writer();
        let recorded = open.as_mut().and_then(|open| open.recorded.as_mut());
        recorded.map(std::mem::take).unwrap_or_default()
    }

    pub(crate) fn stop_recording(&self) {
        if let Some(open) = self.writer().as_mut() {
            open.recorded = None;
        }
    }

    /// Replays the last recorded commits into `database`, and renames its file over the current one. Commits wait meanwhile.
    pub(crate) fn switch_to(
        &self,
        database: Database,
        file: &Path,
        replay: impl FnOnce(&Database, &[Change]) -> Result<(), CommitError>,
    ) -> Result<Retired, CommitError> {
        let mut open = self.writer();
        // The recording ends if the database is reopened, or if a write cannot be replayed.
        let recorded =
            open.as_mut().filter(|open| !open.failed).and_then(|open| open.recorded.take());
        let Some(recorded) = recorded else { return Err(CommitError::NotReopened) };
        let _writing = self.condition.begin_write();
        replay(&database, &recorded)?;

        let mut new = Open::new(database, file, &self.condition);
        let snapshot = new.snapshot().map_err(DiskError::from)?;
        let failed = |error| CommitError::storage(redb::Error::Io(error));
        self.journal.remove_position().map_err(failed)?;
        std::fs::rename(file, &self.path).map_err(failed)?;

        // The old file has no name now, so there is no way back. If the rename may not be durable, commits are refused
        // until the database is reopened.
        if cfg!(unix)
            && let Some(folder) = self.path.parent()
        {
            new.failed = File::open(folder).and_then(|folder| folder.sync_all()).is_err();
        }
        let Some(mut old) = open.replace(new) else { return Err(CommitError::NotReopened) };
        self.set_latest(Some(snapshot));
        old.flush = None;
        old.journal = None;
        self.journal.remove().map_err(failed)?;
        Ok(Retired(old))
    }

    /// Closes the database, and with it the lock on the file, even if snapshots of it are still held.
    pub(crate) fn close(&self) {
        let open = self.writer().take();
        self.set_latest(None);
        // Closing reads and writes. What fails is left to the next start, which then checks all of it.
        guarded(|| {
            if let Some(mut open) = open.filter(|open| !open.failed && open.is_at(&self.path))
                && self.journal.remove_position().is_ok()
                && open.end_journal().is_ok()
            {
                let _ = self.journal.remove();
            }
        });
    }

    /// The error of a flush that has failed since the last call, or else [`CommitError::NotReopened`] after any failure.
    pub(crate) fn failure(&self) -> Option<CommitError> {
        let mut open = self.writer();
        let open = open.as_mut()?;
        let error = open.flush.as_mut().and_then(|flush| flush.poll().err());
        open.failed |= error.is_some();
        error.or(open.failed.then_some(CommitError::NotReopened))
    }

    /// Whether the database or its journal was deleted or moved.
    pub(crate) fn is_deleted(&self) -> bool {
        self.writer().as_ref().is_some_and(|open| {
            let is_journal_deleted = || open.journal.is_some() && self.journal.is_missing();
            !open.is_at(&self.path) || is_journal_deleted()
        })
    }

    /// Pins the last commit for a check of its pages. `None` if the database is not a file at its path.
    pub(crate) fn pin_pages(&self) -> Result<Option<PinnedPages>, ReadError> {
        let mut open = self.writer();
        let open = open.as_mut().filter(|open| !open.failed).ok_or(ReadError::Closed)?;
        if let Some(flush) = &mut open.flush {
            let _writing = self.condition.begin_write();
            if !flush.wait() {
                return Err(ReadError::Closed);
            }
        }
        if open.inode.is_none() || !open.is_at(&self.path) {
            return Ok(None);
        }
        let mut file = PageFile::open(&self.path)
            .map_err(|error| ReadError::storage(redb::Error::Io(error)))?;
        let commit = file.commits().first().copied();
        Ok(Some(PinnedPages { snapshot: open.snapshot()?, file, commit }))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// A snapshot of the last commit.
    pub(crate) fn latest(&self) -> Result<Snapshot, ReadError> {
        let latest = self.latest.read().unwrap_or_else(PoisonError::into_inner);
        latest.clone().ok_or(ReadError::Closed)
    }

    fn set_latest(&self, latest: Option<Snapshot>) {
        *self.latest.write().unwrap_or_else(PoisonError::into_inner) = latest;
    }

    /// Runs `change` in a durable transaction, which later reads see.
    ///
    /// `as_change` describes it for a running renewal to replay. If it returns `None`, that renewal fails.
    pub(crate) fn write(
        &self,
        change: impl FnOnce(&WriteTransaction) -> Result<(), CommitError>,
        as_change: impl FnOnce() -> Option<Change>,
    ) -> Result<(), CommitError> {
        let commit = |open: &mut Open| {
            // Only a commit with a journal ID has a recorded position.
            open.begin_journal(&self.journal);
            open.checkpoint(change)
        };
        self.with_writer(commit, as_change)
    }

    /// Like [`Self::write`] for the core's rows, which go into the journal if they fit.
    pub(crate) fn commit(&self, writes: &[Write]) -> Result<(), CommitError> {
        let commit = |open: &mut Open| {
            if open.append(writes)?
                && let Some(journal) = &mut open.journal
            {
                return Ok(self.publish_journaled(journal, writes).map_err(DiskError::from)?);
            }
            open.begin_journal(&self.journal);
            open.checkpoint(|txn| apply(txn, writes))
        };
        self.with_writer(commit, || Some(Change::Rows(writes.to_vec())))
    }

    /// Makes durable writes visible. The latest snapshot first releases the journal's rows, so that they need no copy.
    fn publish_journaled(
        &self,
        journal: &mut Journal,
        writes: &[Write],
    ) -> Result<Snapshot, ReadError> {
        let mut latest = self.latest.write().unwrap_or_else(PoisonError::into_inner);
        let tables =
            latest.take().ok_or(ReadError::Closed)?.with_journaled(&JournaledRows::default());
        journal.add_rows(writes);
        Ok(latest.insert(tables.with_journaled(journal.rows())).clone())
    }

    /// Runs a commit, and publishes the snapshot that it returns.
    fn with_writer(
        &self,
        commit: impl FnOnce(&mut Open) -> Result<Snapshot, CommitError>,
        as_change: impl FnOnce() -> Option<Change>,
    ) -> Result<(), CommitError> {
        let mut open = self.writer();
        let Some(open) = open.as_mut().filter(|open| !open.failed) else {
            return Err(CommitError::NotReopened);
        };
        // This stays set if the commit fails or panics.
        open.failed = true;
        let _writing = self.condition.begin_write();
        let latest = commit(open)?;
        if let Some(recorded) = &mut open.recorded {
            match as_change() {
                Some(change) => recorded.push(change),
                None => open.recorded = None,
            }
        }
        self.set_latest(Some(latest));
        open.failed = false;
        Ok(())
    }

    fn writer(&self) -> MutexGuard<'_, Option<Open>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The store's format, if this release supports it.
fn check_format(latest: &Snapshot, path: &Path) -> Result<u32, OpenError> {
    match tables::read_format(latest.txn()).map_err(|error| read_error(path, error))? {
        Some(found @ OLDEST_FORMAT..=FORMAT) => Ok(found),
        None => Err(OpenError::Foreign { path: path.to_owned() }),
        Some(found) if found > FORMAT => Err(OpenError::Newer { found, known: FORMAT }),
        Some(found) => Err(OpenError::Older { found, known: FORMAT }),
    }
}
