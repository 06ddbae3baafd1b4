//! Pauses one request in the middle of its reading, so that a test can show which others still finish.

use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fasti_base::disk::{Disk, DiskError, Each, Memory, Table};

/// Only a failing test waits this long.
const PATIENCE: Duration = Duration::from_secs(120);

/// The result of [`TestNode::pause_read_of`](super::TestNode::pause_read_of). Dropping it lets the read continue.
pub struct PausedRead {
    reached: Receiver<()>,
    _release: Sender<()>,
}

impl PausedRead {
    /// Waits until a request has paused. Returns false if none reads the text.
    pub fn wait(&self) -> bool {
        self.reached.recv_timeout(PATIENCE).is_ok()
    }
}

/// The pause that no read has reached yet, if any.
#[derive(Clone, Default)]
pub(super) struct NextPause(Arc<Mutex<Option<Pause>>>);

struct Pause {
    text: String,
    reached: Sender<()>,
    release: Receiver<()>,
}

impl NextPause {
    pub(super) fn set(&self, text: &str) -> PausedRead {
        let (announce, reached) = mpsc::channel();
        let (hold, release) = mpsc::channel();
        let pause = Pause { text: text.to_owned(), reached: announce, release };
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(pause);
        PausedRead { reached, _release: hold }
    }

    fn take_for(&self, row: &[u8]) -> Option<Pause> {
        let mut next = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        next.take_if(|pause| String::from_utf8_lossy(row).contains(&pause.text))
    }
}

/// A snapshot that obeys a [`NextPause`].
pub(super) struct PausingDisk {
    pub(super) snapshot: Arc<Memory>,
    pub(super) pause: NextPause,
}

impl Disk for PausingDisk {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        let row = self.snapshot.get(table, key)?;

        // The thread that keeps the Automerge document reads snapshots too, outside the server's runtime.
        let is_request = tokio::runtime::Handle::try_current().is_ok();
        if is_request
            && matches!(table, Table::Young | Table::Bodies)
            && let Some(pause) = row.as_ref().and_then(|row| self.pause.take_for(row))
        {
            let _ = pause.reached.send(());
            let _ = pause.release.recv();
        }
        Ok(row)
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        self.snapshot.range(table, from, each)
    }
}
