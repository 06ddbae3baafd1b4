//! Opens and locks a redb file, with the settings and safeguards that every use of one needs, and converts redb's errors.
//!
//! The safeguards deal with a failing disk. redb may panic on a damaged page ([`guarded`]), it may discard a commit that
//! was already acknowledged ([`may_roll_back`]), and Linux may hide a failed write ([`rewrite`]).

use std::cell::Cell;
use std::fs::File;
use std::io;
use std::ops::Bound;
use std::panic::{self, AssertUnwindSafe};
use std::path::Path;
use std::sync::Once;

use redb::backends::FileBackend;
use redb::{
    BackendError, Builder, Database, DatabaseError, StorageBackend as _, StorageError,
    WriteTransaction,
};

use crate::error::{CommitError, OpenError, ReadError, is_full};
use crate::journal::Location;
use crate::pages::PageFile;
use crate::tables::{FORMAT, MetaRows};

/// The default size of redb's page cache, of which up to half buffers writes. Any long read fills it, and a page that is missing
/// costs only a copy from the operating system's cache.
pub const CACHE_BYTES: usize = 4 * 1024 * 1024;

/// Whether to verify all pages when a file is opened. After an unclean shutdown, redb always does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    None,
    All,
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
pub(crate) fn rewrite(path: &Path) -> Result<(), OpenError> {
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
    let backend = FileBackend::new(file);
    match backend.try_lock_range(Bound::Unbounded, Bound::Unbounded) {
        Ok(true) | Err(BackendError::Unsupported) => {}
        Ok(false) => return Err(OpenError::InUse { path: path.to_owned() }),
        Err(error) => return Err(io_error(path, error.into())),
    }
    let result = work(&backend);
    backend.close().map_err(io::Error::from).and(result).map_err(|source| io_error(path, source))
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
    Ok(backend.sync_data()?)
}

pub(crate) fn open_file(
    path: &Path,
    cache_bytes: usize,
    check: Check,
) -> Result<Database, OpenError> {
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
/// stay in the file for `fasti repair`, so a rollback is allowed only if the commit before the last has every
/// acknowledged checkpoint, according to `fasti.position`.
fn may_roll_back(path: &Path) -> bool {
    let previous_journal_id = || {
        let mut file = PageFile::open(path).ok()?;
        let previous = *file.commits().get(1)?;
        let tables = file.tables(previous)?;
        MetaRows::read(&mut file, &tables).journal_id()
    };
    Location::beside(path).position().is_none_or(|position| position.allows(previous_journal_id()))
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
