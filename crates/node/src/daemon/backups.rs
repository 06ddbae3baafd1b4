//! Backups of a running node, read from one view of the store.

use std::io;
use std::path::PathBuf;

use fasti_store::Snapshot;
use tokio::sync::{OwnedMutexGuard, mpsc};

use super::streams;
use crate::folder::backup;

/// Begins one. `turn` is given back when it is done. For callers inside of a runtime.
pub(crate) fn stream(
    snapshot: Snapshot,
    audit: Vec<PathBuf>,
    turn: OwnedMutexGuard<()>,
) -> mpsc::Receiver<io::Result<Vec<u8>>> {
    streams::begin("a backup", turn, move |sink| {
        let contents = backup::take(&snapshot, &audit, sink)?;
        tracing::info!(entries = contents.head.entries, "gave a backup");
        Ok(())
    })
}
