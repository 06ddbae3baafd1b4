//! Rewrites the database into a new file, while commits and reads continue.
//!
//! This reclaims the space of deleted rows and purges their content. redb itself only marks pages as free, and keeps
//! their content until it reuses them.
//!
//! The rows are copied from a snapshot. Concurrent commits are recorded and replayed into the new file, and commits
//! wait only while the last of them are replayed.

use std::fs::File;
use std::path::Path;
use std::time::{Duration, Instant};

use fasti_core::{DiskError, Table};
use redb::{Database, Durability};

use crate::change::{Change, put_settings};
use crate::error::{CommitError, ReadError};
use crate::reopenable::{self, Check, Reopenable};
use crate::sealed::unseal;
use crate::snapshot::Snapshot;
use crate::tables::{self, rows_of};

/// Bytes that are copied in a transaction.
const COPIED_AT_ONCE: usize = 8 * 1024 * 1024;

/// Changes that may be left when commits are made to wait.
const LAST_CHANGES: usize = 8;

/// Readers of the old file have so long to end.
const PATIENCE: Duration = Duration::from_secs(300);

/// The new file until it takes the old one's place.
const SUFFIX: &str = "renewed";

/// Removes the file of an interrupted renewal, unless the store is in use and may be writing it.
/// Call it before opening the store, which may need the disk space.
pub(crate) fn clear_if_abandoned(path: &Path) {
    let new = path.with_extension(SUFFIX);
    if new.exists() {
        // Opening the store reports a missing or locked database.
        let _ = reopenable::while_locked(path, |_| std::fs::remove_file(new));
    }
}

/// Removes what a renewal left that was cut short.
fn clear(path: &Path) {
    let _ = std::fs::remove_file(path.with_extension(SUFFIX));
}

/// Makes a new file of what is in the one at `path`, and goes on in that.
pub(crate) fn renew(disk: &Reopenable, cache_bytes: usize) -> Result<(), CommitError> {
    clear(disk.path());
    let result = replace(disk, &disk.path().with_extension(SUFFIX), cache_bytes);
    if result.is_err() {
        disk.stop_noting();
        clear(disk.path());
    }
    result
}

fn replace(disk: &Reopenable, new: &Path, cache_bytes: usize) -> Result<(), CommitError> {
    let old = disk.note_changes()?;
    let failed = |error| CommitError::storage(redb::Error::Io(error));
    // Only its owner may read it.
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.read(true).write(true).create_new(true).open(new).map_err(failed)?;
    let mut database =
        reopenable::builder(cache_bytes, Check::None).create(new).map_err(CommitError::storage)?;
    copy(&old, &database)?;
    drop(old);
    loop {
        let changes = disk.take_noted();
        let is_last = changes.len() <= LAST_CHANGES;
        make_up(&database, &changes)?;
        if is_last {
            break;
        }
    }
    database.compact().map_err(CommitError::storage)?;
    let retired = disk.go_on_in((database, new), make_up)?;
    // Whoever reads the old one may finish.
    let end = Instant::now() + PATIENCE;
    while retired.is_read() && Instant::now() < end {
        std::thread::sleep(Duration::from_millis(50));
    }
    Ok(())
}

fn copy(old: &Snapshot, new: &Database) -> Result<(), CommitError> {
    let unread = |error| CommitError::from(DiskError::from(ReadError::storage(error)));
    let meta = tables::read_meta(old.txn()).map_err(DiskError::from)?;
    reopenable::transact(new, |txn| {
        tables::create_tables(txn, &meta)?;
        let settings = tables::read_settings(old.txn()).map_err(DiskError::from)?;
        settings.iter().try_for_each(|(name, value)| put_settings(txn, &[(name, value)]))
    })?;
    for table in Table::ALL {
        let rows = old.txn().open_table(rows_of(table)).map_err(CommitError::storage)?;
        let mut from: Option<Vec<u8>> = Some(Vec::new());
        while let Some(first) = from.take() {
            let mut txn = new.begin_write().map_err(CommitError::storage)?;
            // All of it counts with the last one, or not at all.
            txn.set_durability(Durability::None).map_err(CommitError::storage)?;
            {
                let mut copied = txn.open_table(rows_of(table)).map_err(CommitError::storage)?;
                let mut bytes = 0;
                for item in rows.range::<&[u8]>(&first[..]..).map_err(unread)? {
                    let (key, value) = item.map_err(unread)?;
                    unseal(key.value(), value.value()).map_err(DiskError::from)?;
                    if bytes > COPIED_AT_ONCE {
                        from = Some(key.value().to_vec());
                        break;
                    }
                    bytes += key.value().len() + value.value().len();
                    copied.insert(key.value(), value.value()).map_err(CommitError::storage)?;
                }
            }
            txn.commit().map_err(CommitError::storage)?;
        }
    }
    Ok(())
}

fn make_up(new: &Database, changes: &[Change]) -> Result<(), CommitError> {
    reopenable::transact(new, |txn| changes.iter().try_for_each(|change| change.apply(txn)))
}
