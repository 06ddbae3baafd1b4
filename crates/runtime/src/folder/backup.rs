//! Selects a backup's contents and writes them to a file.
//!
//! `fasti backup` fetches everything except the office's key from the running node over HTTP, or uses this module
//! directly if the node is stopped. Scheduled backups include the key.

use std::io::{self, Write};
use std::path::PathBuf;

use fasti_store::{BackupError, Contents, Snapshot, seal};
use jiff::Timestamp;

use super::settings::OF_THIS_MACHINE;

/// The files that a backup has beside the database: the audit log and policies' documents. Take the snapshot first.
pub fn attachments(audit: &super::audit::AuditLog) -> anyhow::Result<Vec<PathBuf>> {
    Ok([audit.files()?, super::documents::files(audit.data_dir())?].concat())
}

/// Writes a backup without the office's key. Sets aside the damaged documents that it finds, so that the node reports them.
pub fn take(
    snapshot: &Snapshot,
    files: &[PathBuf],
    sink: impl Write,
) -> Result<Contents, BackupError> {
    let now = Timestamp::now().as_millisecond();
    let contents =
        snapshot.back_up(sink, now, env!("CARGO_PKG_VERSION"), &OF_THIS_MACHINE, files)?;
    if let Err(error) = super::documents::Verified::of_backup(&contents).set_aside_among(files) {
        tracing::warn!(%error, "cannot set aside a damaged document");
    }
    Ok(contents)
}

/// Writes a backup with the office's key.
pub fn take_with_key(
    snapshot: &Snapshot,
    files: &[PathBuf],
    key: [u8; 32],
    sink: impl Write,
) -> Result<Contents, BackupError> {
    let (reader, writer) = io::pipe().map_err(BackupError::Write)?;
    std::thread::scope(|scope| {
        let taking = scope.spawn(|| take(snapshot, files, writer));
        let sealed = seal(reader, key, sink);
        // Report the cause. If one side of the pipe fails, the other only sees a truncated or closed stream.
        match (taking.join(), sealed) {
            (Ok(Err(error)), Err(BackupError::Short)) => Err(error),
            (_, sealed) => sealed,
        }
    })
}
