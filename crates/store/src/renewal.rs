//! Rewrites the database into a new file, while commits and reads continue.
//!
//! This reclaims the space of deleted rows and purges their content. redb itself only marks pages as free, and keeps
//! their content until it reuses them.
//!
//! The rows are copied from a snapshot. Concurrent commits are recorded and replayed into the new file, and commits
//! wait only while the last of them are replayed.

use std::fs::File;
use std::ops::Bound;
use std::path::Path;
use std::time::{Duration, Instant};

use fasti_base::disk::{DiskError, Table};
use redb::{CompactionMode, Database, Durability, ReadableTable as _};

use crate::change::{Change, put_settings};
use crate::checksum::strip_checksum;
use crate::error::{CommitError, ReadError};
use crate::opening::{self, Check};
use crate::reopenable::Reopenable;
use crate::snapshot::Snapshot;
use crate::tables::{self, rows_of};

/// Bytes that are copied in a transaction.
const BATCH_BYTES: usize = 8 * 1024 * 1024;

/// Once a round has at most this many commits to replay, the next round is the last, and blocks new commits.
const LAST_CHANGES: usize = 8;

/// How long readers of the old file may take to finish.
const READERS_WAIT_MAX: Duration = Duration::from_secs(300);

/// The extension of the new file until it replaces the old one.
const SUFFIX: &str = "renewed";

/// Removes the file of an interrupted renewal, unless the store is in use and may be writing it.
/// Call it before opening the store, which may need the disk space.
pub(crate) fn clear_if_abandoned(path: &Path) {
    let new = path.with_extension(SUFFIX);
    if new.exists() {
        // Opening the store reports a missing or locked database.
        let _ = opening::while_locked(path, |_| std::fs::remove_file(new));
    }
}

/// Removes the file of an interrupted renewal.
fn clear(path: &Path) {
    let _ = std::fs::remove_file(path.with_extension(SUFFIX));
}

/// Copies the database into a new file, and switches to that.
pub(crate) fn renew(disk: &Reopenable, cache_bytes: usize) -> Result<(), CommitError> {
    clear(disk.path());
    let result = replace(disk, &disk.path().with_extension(SUFFIX), cache_bytes);
    if result.is_err() {
        disk.stop_recording();
        clear(disk.path());
    }
    result
}

fn replace(disk: &Reopenable, new: &Path, cache_bytes: usize) -> Result<(), CommitError> {
    let old = disk.start_recording()?;
    let failed = |error| CommitError::storage(redb::Error::Io(error));
    // Only its owner may read it.
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.read(true).write(true).create_new(true).open(new).map_err(failed)?;
    let mut database =
        opening::builder(cache_bytes, Check::None).create(new).map_err(CommitError::storage)?;
    copy(&old, &database)?;
    drop(old);

    loop {
        let changes = disk.take_recorded();
        let is_last = changes.len() <= LAST_CHANGES;
        replay(&database, &changes)?;
        if is_last {
            break;
        }
    }
    database.compact(CompactionMode::Balanced).map_err(CommitError::storage)?;
    let retired = disk.switch_to(database, new, replay)?;
    let end = Instant::now() + READERS_WAIT_MAX;
    while retired.has_readers() && Instant::now() < end {
        std::thread::sleep(Duration::from_millis(50));
    }
    Ok(())
}

fn copy(old: &Snapshot, new: &Database) -> Result<(), CommitError> {
    let meta = tables::read_meta(old.txn()).map_err(DiskError::from)?;
    opening::transact(new, |txn| {
        tables::create_tables(txn, &meta)?;
        let settings = tables::read_settings(old.txn()).map_err(DiskError::from)?;
        settings.iter().try_for_each(|(name, value)| put_settings(txn, &[(name, value)]))
    })?;
    for table in Table::ALL {
        copy_table(old, new, table)?;
    }
    Ok(())
}

fn copy_table(old: &Snapshot, new: &Database, table: Table) -> Result<(), CommitError> {
    let read_failed = |error| CommitError::from(DiskError::from(ReadError::storage(error)));
    let rows = old.txn().open_table(rows_of(table)).map_err(CommitError::storage)?;

    // The key at which the next transaction continues.
    let mut next_batch: Option<Vec<u8>> = Some(Vec::new());
    while let Some(first) = next_batch.take() {
        let mut txn = new.begin_write().map_err(CommitError::storage)?;
        // An unfinished copy is discarded, so only the final commit must be durable.
        txn.set_durability(Durability::None).map_err(CommitError::storage)?;
        {
            let mut copied = txn.open_table(rows_of(table)).map_err(CommitError::storage)?;
            // The rows are sorted, so a cursor can append them without a search for each.
            let mut end =
                copied.upper_bound_mut(Bound::<&[u8]>::Unbounded).map_err(CommitError::storage)?;
            let mut bytes = 0;
            for item in rows.range(&first[..]..).map_err(read_failed)? {
                let (key, value) = item.map_err(read_failed)?;
                strip_checksum(key.value(), value.value()).map_err(DiskError::from)?;
                if bytes > BATCH_BYTES {
                    next_batch = Some(key.value().to_vec());
                    break;
                }
                bytes += key.value().len() + value.value().len();
                end.insert_before(key.value(), value.value()).map_err(CommitError::storage)?;
            }
            end.close().map_err(CommitError::storage)?;
        }
        txn.commit().map_err(CommitError::storage)?;
    }
    Ok(())
}

fn replay(new: &Database, changes: &[Change]) -> Result<(), CommitError> {
    opening::transact(new, |txn| changes.iter().try_for_each(|change| change.apply(txn)))
}
