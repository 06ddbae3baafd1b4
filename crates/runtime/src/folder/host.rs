//! Facts about the data directory's disk and backups, whether or not the node is running.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::Path;

use fasti_api::services::{BackupRecord, HostFacts};
use fasti_base::ids::OfficeId;
use serde::{Deserialize, Serialize};

use super::{STORE, write_private};

/// The file that records the last backup on the data's file system, and the last one elsewhere.
const LAST_BACKUP: &str = "last-backup.json";

/// The least free space that derived data leaves.
const RESERVED_BYTES_MIN: u64 = 64 << 20;

#[derive(Serialize, Deserialize)]
struct LastBackup {
    /// The key in the backup. After a rotation, peers refuse it.
    office: OfficeId,
    time: i64,
    is_on_data_disk: bool,
}

/// The free space, and the recorded backups that have this office's key.
pub fn facts(dir: &Path, office: Option<OfficeId>) -> HostFacts {
    let backups = last_backups(dir).into_iter().filter(|last| Some(last.office) == office);
    let record =
        |last: LastBackup| BackupRecord { time: last.time, is_on_data_disk: last.is_on_data_disk };
    HostFacts {
        free_bytes: free_bytes(dir),
        database_bytes: used_bytes(&dir.join(STORE)),
        backups: backups.map(record).collect(),
        ..HostFacts::default()
    }
}

/// The disk space that a file takes, or 0 if it is missing.
pub(crate) fn used_bytes(path: &Path) -> u64 {
    fs::metadata(path).map_or(0, |file| file.blocks() * 512)
}

/// Fails unless derived data can take this many bytes, and leave the database room for its writes and for a compaction's copy.
pub(crate) fn require_spare_space(dir: &Path, bytes: u64) -> io::Result<()> {
    let reserved = RESERVED_BYTES_MIN.max(used_bytes(&dir.join(STORE)));
    match free_bytes(dir) {
        Some(free) if free < reserved + bytes => {
            let message = format!(
                "the disk is too full; its last {} MiB are kept for the calendar's own writes",
                reserved.div_ceil(1 << 20)
            );
            Err(io::Error::new(io::ErrorKind::StorageFull, message))
        }
        _ => Ok(()),
    }
}

/// Records a backup that was written to `destination`. `time` is in Unix milliseconds.
pub fn note_backup(
    dir: &Path,
    office: OfficeId,
    time: i64,
    destination: &Metadata,
) -> io::Result<()> {
    let last = LastBackup { office, time, is_on_data_disk: is_on_data_disk(dir, destination) };
    let other =
        last_backups(dir).into_iter().find(|other| other.is_on_data_disk != last.is_on_data_disk);
    let records: Vec<LastBackup> = other.into_iter().chain([last]).collect();
    write_private(dir, LAST_BACKUP, &serde_json::to_string(&records)?)
}

fn last_backups(dir: &Path) -> Vec<LastBackup> {
    let bytes = fs::read(dir.join(LAST_BACKUP)).unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_default()
}

pub(crate) fn is_on_data_disk(dir: &Path, other: &Metadata) -> bool {
    fs::metadata(dir).is_ok_and(|dir| dir.dev() == other.dev())
}

/// Tests whether the database could grow by this many bytes, without touching it.
pub(crate) fn probe_space(dir: &Path, bytes: usize) -> io::Result<()> {
    let file: File = tempfile::tempfile_in(dir)?;
    // Writing at the database's length also detects a file size limit. The gap takes no space.
    let end = fs::metadata(dir.join(STORE))?.len();
    // Random, because a compressing file system stores zeros without using space.
    let mut block = vec![0; 64 * 1024];
    for offset in (0..bytes).step_by(block.len()) {
        getrandom::fill(&mut block)?;
        file.write_all_at(&block, end + offset as u64)?;
    }
    file.sync_data()
}

#[cfg(target_os = "linux")]
fn free_bytes(dir: &Path) -> Option<u64> {
    let stats = rustix::fs::statvfs(dir).ok()?;
    Some(stats.f_bavail.saturating_mul(stats.f_frsize))
}

#[cfg(not(target_os = "linux"))]
fn free_bytes(_: &Path) -> Option<u64> {
    None
}
