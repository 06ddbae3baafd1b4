//! Looks after the store's file. It is read once a day, so that damage is known while there are good backups. And the node goes on
//! in a new one when it has grown to twice what it was after the last time, so that all copying costs about as much as
//! writing did; and when something was erased, so that the file doesn't hold it any more.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use fasti_store::{ReadError, Store};

use crate::folder::{self, settings};

/// How often the file is looked at.
const EVERY: Duration = Duration::from_secs(5);

/// How often all of it is read.
const CHECKED_EVERY: Duration = Duration::from_secs(86_400);

/// A file of so many bytes may be as it is.
const SMALL: u64 = 64 << 20;

/// The thread that checks and compacts the database.
pub(super) struct Renewal {
    stop: mpsc::Sender<()>,
    thread: JoinHandle<()>,
}

impl Renewal {
    pub(super) fn start(store: &Arc<Store>, dir: &Path) -> io::Result<Self> {
        let (store, dir, span) = (Arc::clone(store), dir.to_owned(), tracing::Span::current());
        let (stop, stopped) = mpsc::channel();
        let thread = std::thread::Builder::new()
            .name("renewal".into())
            .spawn(move || span.in_scope(|| run(&store, &dir, &stopped)))?;
        Ok(Self { stop, thread })
    }

    /// Waits for the thread. Close the store first: that aborts a compaction, which the next start repeats.
    pub(super) fn stop(self) {
        drop(self.stop);
        let _ = self.thread.join();
    }
}

fn run(store: &Store, dir: &Path, stopped: &mpsc::Receiver<()>) {
    let is_running = || stopped.recv_timeout(EVERY) == Err(RecvTimeoutError::Timeout);
    let mut checked: Option<Instant> = None;
    let mut failure: Option<anyhow::Error> = None;
    while is_running() {
        // Logged one round late, because a shutdown also makes a compaction fail.
        if let Some(error) = failure {
            tracing::warn!(error = %format!("{error:#}"), "database compaction failed");
        }
        if checked.is_none_or(|last| last.elapsed() >= CHECKED_EVERY) {
            checked = Some(Instant::now());
            match apart(|| store.check()) {
                // The node stops.
                Ok(()) | Err(ReadError::Closed) => {}
                Err(error) => tracing::error!(%error, "database integrity check failed"),
            }
        }
        failure = look(store, dir).err();
    }
}

/// In a thread of its own: with its end the allocator gives back what it needed, which is far more than this node needs else.
fn apart<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|threads| match threads.spawn(work).join() {
        Ok(done) => done,
        Err(panic) => std::panic::resume_unwind(panic),
    })
}

fn look(store: &Store, dir: &Path) -> anyhow::Result<()> {
    let after_last = store.setting(settings::RENEWED)?;
    let after_last = after_last.and_then(|it| Some(u64::from_be_bytes(it.try_into().ok()?)));
    let before = store.bytes();
    let destroyed = fasti_core::destroyed(store)?.to_be_bytes();
    let is_clean = store.setting(settings::DESTROYED)?.unwrap_or_else(|| vec![0; 8]) == destroyed;
    if is_clean && before <= SMALL + 2 * after_last.unwrap_or_default() {
        return Ok(());
    }
    let began = Instant::now();
    apart(|| store.renew())?;
    // It is no copy of the one before.
    if let Some(identity) = folder::store_identity(dir) {
        store.set(settings::FILE, identity.as_bytes())?;
    }
    let after = store.bytes();
    store.set(settings::RENEWED, &after.to_be_bytes())?;
    store.set(settings::DESTROYED, &destroyed)?;
    tracing::info!(before, after, seconds = began.elapsed().as_secs(), "compacted the database");
    Ok(())
}
