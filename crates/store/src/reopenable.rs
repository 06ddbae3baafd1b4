//! The open database, with one writer and the latest snapshot for readers. It recovers from a disk failure by closing
//! and reopening the file. `store` and `snapshot` handle its content.
//!
//! A small commit is appended to the *journal*, a write-ahead log. A *checkpoint* is a redb transaction that moves the
//! journal's rows into their tables, and advances the *mark*, which names the journal records that still apply. A *flush*
//! copies most of those rows beforehand, on another thread. A *renewal* rewrites the database into a new file, and
//! replays the commits that were recorded meanwhile.

use std::cell::Cell;
use std::fs::File;
use std::io;
use std::ops::Bound;
use std::panic::{self, AssertUnwindSafe};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError, RwLock};

use fasti_core::{DiskError, Write};
use redb::backends::FileBackend;
use redb::{
    BackendError, Builder, Database, DatabaseError, StorageBackend, StorageError, WriteTransaction,
};

use crate::change::{Change, apply};
use crate::condition::Condition;
use crate::error::{CommitError, OpenError, ReadError, is_full};
use crate::flush::Flush;
use crate::journal::{Journal, JournaledRows, Location};
use crate::pages::{PageFile, Pointer};
use crate::snapshot::Snapshot;
use crate::tables::{self, FORMAT, MetaRows, OLDEST_FORMAT};

/// The default size of redb's page cache, of which up to half buffers writes. It fits the upper B-tree pages for a
/// million events, and the changes of one core step.
pub const CACHE_BYTES: usize = 16 * 1024 * 1024;

/// Opens the database. It is called again for each reopening.
type Opener = Box<dyn Fn(Check) -> Result<Database, OpenError> + Send + Sync>;

type Repair = Box<dyn Fn() -> Result<(), OpenError> + Send + Sync>;

/// Whether to verify all pages when a file is opened. After an unclean shutdown, redb always does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    None,
    All,
}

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

struct Open {
    /// Comes first, so that it ends before the database closes.
    flush: Option<Flush>,
    database: Arc<Database>,
    /// `None` for a backend that is not a named file.
    inode: Option<u64>,
    /// Until a checkpoint has raised the format, commits bypass the journal.
    has_old_format: bool,
    condition: Arc<Condition>,
    journal: Option<Journal>,
    /// The first commit creates the journal. If that fails, as on a full disk, commits go to the database.
    may_create_journal: bool,
    /// Whether a commit has failed. redb then refuses most writes, but not all: the failure of a write that it can do without
    /// may go unnoticed. All commits are therefore refused until the database is reopened.
    failed: bool,
    /// The commits that a running renewal has yet to replay.
    recorded: Option<Vec<Change>>,
    /// Each snapshot holds a clone, so the reference count shows whether any remain.
    readers: Arc<()>,
}

impl Open {
    fn new(database: Database, file: &Path, condition: &Arc<Condition>) -> Self {
        Self {
            flush: None,
            database: Arc::new(database),
            inode: inode(file).ok(),
            has_old_format: false,
            condition: Arc::clone(condition),
            journal: None,
            may_create_journal: true,
            failed: false,
            recorded: None,
            readers: Arc::default(),
        }
    }

    fn snapshot(&self) -> Result<Snapshot, ReadError> {
        Snapshot::take(&self.database, Arc::clone(&self.readers), Arc::clone(&self.condition))
    }

    fn begin_journal(&mut self, location: &Location) {
        if self.journal.is_none() && std::mem::take(&mut self.may_create_journal) {
            self.journal = Journal::create(location).ok();
            if self.journal.is_none() {
                let _ = location.remove();
            }
        }
    }

    /// Whether the open file still has this name, and was not deleted or replaced.
    fn is_at(&self, path: &Path) -> bool {
        self.inode.is_none_or(|own| match inode(path) {
            Ok(found) => found == own,
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        })
    }

    /// Makes writes durable in the journal. Returns false if they need a checkpoint instead, which also follows a flush.
    fn append(&mut self, writes: &[Write]) -> Result<bool, CommitError> {
        let is_flushed = self.flush.as_mut().map_or(Ok(false), Flush::poll)?;
        if self.has_old_format || is_flushed {
            return Ok(false);
        }
        let Some(journal) = &mut self.journal else { return Ok(false) };
        if self.flush.is_none() && journal.needs_flush() {
            let database = Arc::clone(&self.database);
            let rows = journal.rows().clone();
            let position = journal.position();
            let copy = move || {
                transact(&database, |txn| {
                    apply(txn, &rows.to_writes())?;
                    tables::put_flushed(txn, &position)
                })
            };
            // Without a thread, the checkpoint of a full journal copies the rows.
            self.flush = Flush::start(copy).ok();
        }

        let is_appended =
            journal.append(writes).map_err(|error| CommitError::storage(redb::Error::Io(error)))?;
        if is_appended && let Some(flush) = &mut self.flush {
            flush.add_later(writes);
        }
        Ok(is_appended)
    }

    /// The journal's rows that are not in their tables. Waits for a flush.
    fn take_unflushed(&mut self) -> Result<Vec<Write>, CommitError> {
        match self.flush.take() {
            Some(flush) => flush.finish(),
            None => {
                Ok(self.journal.iter().flat_map(|journal| journal.rows().to_writes()).collect())
            }
        }
    }

    /// Commits the journal's rows and a change in one transaction.
    fn checkpoint(
        &mut self,
        change: impl FnOnce(&WriteTransaction) -> Result<(), CommitError>,
    ) -> Result<Snapshot, CommitError> {
        let rows = self.take_unflushed()?;
        transact(&self.database, |txn| {
            apply(txn, &rows)?;
            change(txn)?;
            tables::put_mark(txn, self.journal.as_ref().map(Journal::next_mark))
        })?;
        self.has_old_format = false;
        self.journal.iter_mut().for_each(Journal::reset);
        Ok(self.snapshot().map_err(DiskError::from)?)
    }

    /// Leaves a database that is whole without its journal.
    fn end_journal(&mut self) -> Result<(), CommitError> {
        let rows = self.take_unflushed()?;
        if self.journal.take().is_none() {
            return Ok(());
        }
        transact(&self.database, |txn| {
            apply(txn, &rows)?;
            tables::put_mark(txn, None)
        })
    }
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
            if backend.len().map_err(|source| io_error(&name, source))? == 0 {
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

        let mark =
            tables::read_mark(snapshot.txn()).map_err(|error| read_error(&self.path, error))?;
        if self.journal.position().is_some_and(|position| !position.allows(mark)) {
            let what = "it lacks acknowledged commits; if you put back an older copy on purpose, delete fasti.position".into();
            return Err(OpenError::Damaged { path: self.path.clone(), what });
        }

        let recover = |mark| {
            let flushed = tables::read_flushed(snapshot.txn())?;
            Journal::recover(&self.journal, mark, flushed.as_deref(), &self.condition)
        };
        let journal = mark.map(recover).transpose();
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
            // Only a commit with a mark has a recorded position.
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

fn inode(path: &Path) -> io::Result<u64> {
    #[cfg(unix)]
    return std::fs::metadata(path).map(|file| std::os::unix::fs::MetadataExt::ino(&file));
    #[cfg(not(unix))]
    return std::fs::metadata(path).map(|_| 0);
}

fn check_format(latest: &Snapshot, path: &Path) -> Result<u32, OpenError> {
    match tables::read_format(latest.txn()).map_err(|error| read_error(path, error))? {
        Some(found @ OLDEST_FORMAT..=FORMAT) => Ok(found),
        None => Err(OpenError::Foreign { path: path.to_owned() }),
        Some(found) if found > FORMAT => Err(OpenError::Newer { found, known: FORMAT }),
        Some(found) => Err(OpenError::Older { found, known: FORMAT }),
    }
}

/// Runs one durable transaction, with redb's defaults: `Durability::Immediate`, one phase and one sync.
///
/// Two phases would cost a second sync, to guard against peers that forge 128-bit checksums of pages which they never see.
/// Quick repair would cost one too, to skip a scan that [`builder`] asks for anyway.
pub(crate) fn transact(
    database: &Database,
    change: impl FnOnce(&WriteTransaction) -> Result<(), CommitError>,
) -> Result<(), CommitError> {
    let txn = database.begin_write().map_err(CommitError::storage)?;
    change(&txn)?;
    txn.commit().map_err(CommitError::storage)
}

/// How every database is opened.
pub(crate) fn builder(cache_bytes: usize, check: Check) -> Builder {
    let mut builder = Database::builder();
    builder.set_cache_size(cache_bytes).set_check_integrity_on_open(check == Check::All);
    builder
}

/// Returns `None` if `read` panics. redb trusts the pages of a cleanly closed file, and may panic on damaged ones.
pub(crate) fn guarded<T>(read: impl FnOnce() -> T) -> Option<T> {
    thread_local! {
        static GUARDED: Cell<bool> = const { Cell::new(false) };
    }
    static HOOK: Once = Once::new();
    // The panic's message is suppressed, because the caller reports the damage in its own terms.
    HOOK.call_once(|| {
        let previous_hook = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !GUARDED.get() {
                previous_hook(info);
            }
        }));
    });
    let before = GUARDED.replace(true);
    let done = panic::catch_unwind(AssertUnwindSafe(read)).ok();
    GUARDED.set(before);
    done
}

/// Writes a file's blocks over themselves and syncs, so that all readable data is really on the disk.
///
/// After a failed sync, Linux may keep serving pages that it never wrote. The database would look intact, and lose them at
/// the next power failure (Rebello et al., "Can Applications Recover from fsync Failures?", 2020).
///
/// A crash halfway is no worse than a crash in the failed commit. Blocks of zeros are skipped, because they hold no data,
/// and those that were never written would need disk space.
fn rewrite(path: &Path) -> Result<(), OpenError> {
    // Locked against other processes: old blocks must not be written over theirs.
    while_locked(path, rewrite_blocks)
}

/// Runs `work` with the lock that an open database holds, without opening the database.
pub(crate) fn while_locked<T>(
    path: &Path,
    work: impl FnOnce(&FileBackend) -> io::Result<T>,
) -> Result<T, OpenError> {
    let open = File::options().read(true).write(true).open(path);
    let file = open.map_err(|source| io_error(path, source))?;
    let backend = FileBackend::new(file).map_err(|error| open_error(path, error))?;
    match backend.try_lock_range(Bound::Unbounded, Bound::Unbounded) {
        Ok(true) | Err(BackendError::Unsupported) => {}
        Ok(false) => return Err(OpenError::InUse { path: path.to_owned() }),
        Err(error) => return Err(io_error(path, error.into())),
    }
    let result = work(&backend);
    backend.close().and(result).map_err(|source| io_error(path, source))
}

fn rewrite_blocks(backend: &FileBackend) -> io::Result<()> {
    const BLOCK: u64 = 4096;
    let length = backend.len()?;
    let mut buffer = vec![0; 256 * BLOCK as usize];
    for offset in (0..length).step_by(buffer.len()) {
        let piece = &mut buffer[..(length - offset).min(256 * BLOCK) as usize];
        backend.read(offset, piece)?;
        for (at, block) in (offset..).step_by(BLOCK as usize).zip(piece.chunks(BLOCK as usize)) {
            if block.iter().any(|byte| *byte != 0) {
                backend.write(at, block)?;
            }
        }
    }
    backend.sync_data()
}

fn open_file(path: &Path, cache_bytes: usize, check: Check) -> Result<Database, OpenError> {
    let length = std::fs::metadata(path).map_err(|source| io_error(path, source))?.len();
    if length == 0 {
        return Err(OpenError::Foreign { path: path.to_owned() });
    }
    // redb reports a newer format as damage.
    PageFile::open(path).map_err(|source| io_error(path, source))?.check_format(FORMAT)?;
    let mut builder = builder(cache_bytes, check);
    if !may_roll_back(path) {
        builder.set_repair_callback(|session| {
            // redb reports 0.3 only before it abandons its last commit.
            if (0.2..0.4).contains(&session.progress()) {
                session.abort();
            }
        });
    }
    builder.open(path).map_err(|error| open_error(path, error))
}

/// After a crash, redb takes a damaged last commit for an interrupted one and discards it. An acknowledged commit must
/// stay in the file for `fasti repair`.
fn may_roll_back(path: &Path) -> bool {
    let previous_mark = || {
        let mut file = PageFile::open(path).ok()?;
        let previous = *file.commits().get(1)?;
        let tables = file.tables(previous)?;
        MetaRows::read(&mut file, &tables).mark()
    };
    Location::beside(path).position().is_none_or(|position| position.allows(previous_mark()))
}

pub(crate) fn open_error(path: &Path, error: DatabaseError) -> OpenError {
    let path_buf = path.to_owned();
    match error {
        DatabaseError::DatabaseAlreadyOpen | DatabaseError::LockProtocolMismatch => {
            OpenError::InUse { path: path_buf }
        }
        DatabaseError::RepairAborted => {
            OpenError::Damaged { path: path_buf, what: "a page has a wrong checksum".into() }
        }
        DatabaseError::UpgradeRequired(_) => OpenError::Older { found: 0, known: FORMAT },
        DatabaseError::Storage(StorageError::Io(source)) => io_error(path, source),
        error => OpenError::Damaged { path: path_buf, what: error.to_string() },
    }
}

pub(crate) fn read_error(path: &Path, error: ReadError) -> OpenError {
    let path_buf = path.to_owned();
    match error {
        ReadError::Damaged { what } => OpenError::Damaged { path: path_buf, what },
        ReadError::Failed(error) => match *error {
            redb::Error::Io(source) => io_error(path, source),
            error => OpenError::Damaged { path: path_buf, what: error.to_string() },
        },
        ReadError::Closed => OpenError::Damaged { path: path_buf, what: "closed".into() },
    }
}

pub(crate) fn io_error(path: &Path, source: io::Error) -> OpenError {
    let path = path.to_owned();
    match source.kind() {
        _ if is_full(&source) => OpenError::Full { path, source },
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => OpenError::Missing { path },
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
            OpenError::Denied { path, source }
        }
        // What redb says of a file without its magic number.
        io::ErrorKind::InvalidData => OpenError::Foreign { path },
        // A file that ends before its header says.
        io::ErrorKind::UnexpectedEof => OpenError::Damaged { path, what: "truncated".into() },
        _ => OpenError::Io { path, source },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_rewritten_only_where_nobody_else_writes() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file.redb");
        let database = builder(CACHE_BYTES, Check::None).create(&path).unwrap();
        assert!(matches!(rewrite(&path), Err(OpenError::InUse { .. })));
        drop(database);

        let before = std::fs::read(&path).unwrap();
        rewrite(&path).unwrap();
        assert!(std::fs::read(&path).unwrap() == before);
        drop(builder(CACHE_BYTES, Check::All).open(&path).unwrap());
    }
}
