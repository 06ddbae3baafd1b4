//! Checks and compacts the database file.
//!
//! A daily integrity check finds damage while good backups still exist. Compaction copies the data to a new file. It
//! runs when the file has doubled in size, so that all copying costs about as much as the original writes. It also runs
//! after an erasure, to remove the erased data from the file, and from the files that a repair has kept.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use fasti_state::backup;
use fasti_store::{ReadError, Store};

use super::services::Background;
use crate::folder::{self, damaged, settings};

/// How often the thread decides whether a compaction is due.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// How often the integrity check runs.
const CHECK_INTERVAL: Duration = Duration::from_secs(86_400);

/// A file up to this size is compacted only after an erasure.
const SMALL_BYTES_MAX: u64 = 64 << 20;

/// A compaction is followed by a pause this many times as long, so that frequent deletions cannot keep the disk busy.
const PAUSE_FACTOR: u32 = 10;

/// The thread that checks and compacts the database.
pub(super) struct Renewal {
    store: Arc<Store>,
    stop: mpsc::Sender<()>,
    thread: JoinHandle<()>,
}

impl Renewal {
    pub(super) fn start(
        store: &Arc<Store>,
        dir: &Path,
        results: &Arc<Background>,
    ) -> io::Result<Self> {
        let shared = Arc::clone(store);
        let dir = dir.to_owned();
        let results = Arc::clone(results);
        let span = tracing::Span::current();
        let (stop, stopped) = mpsc::channel();
        let thread = std::thread::Builder::new()
            .name("renewal".into())
            .spawn(move || span.in_scope(|| run(&shared, &dir, &results, &stopped)))?;
        Ok(Self { store: Arc::clone(store), stop, thread })
    }

    /// Waits for the thread, which compacts a small database once more if that is due. A large one is closed first: that
    /// aborts its compaction, which the next start repeats.
    pub(super) fn stop(self) {
        drop(self.stop);
        if self.store.bytes() > SMALL_BYTES_MAX {
            self.store.close();
        }
        let _ = self.thread.join();
    }
}

fn run(store: &Store, dir: &Path, results: &Background, stopped: &mpsc::Receiver<()>) {
    // Sleeps, and returns false as soon as the node stops.
    let is_running_after = |pause| stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout);
    let mut checked: Option<Instant> = None;
    let mut was_catching_up = false;
    // Reading a large file would slow down the first requests.
    let mut pause = if store.bytes() > SMALL_BYTES_MAX { POLL_INTERVAL } else { Duration::ZERO };
    while is_running_after(pause) {
        let is_check_due = checked.is_none_or(|last| last.elapsed() >= CHECK_INTERVAL);
        if is_check_due {
            checked = check(store, results).or(checked);
        }
        // Erasures often arrive while a repaired node catches up, and their removals wait for that.
        let is_catching_up = backup::is_catching_up(store).unwrap_or_default();
        if is_check_due || was_catching_up {
            damaged::retry_removals(dir, store);
        }
        was_catching_up = is_catching_up;

        damaged::remove_returned_documents(dir, store);
        let began = Instant::now();
        let error = compact_if_due(store, dir).err().map(|error| format!("{error:#}"));
        pause = if store.bytes() > SMALL_BYTES_MAX {
            POLL_INTERVAL.max(began.elapsed() * PAUSE_FACTOR)
        } else {
            POLL_INTERVAL
        };
        // A shutdown also makes a compaction fail.
        if is_running_after(Duration::ZERO) {
            let is_new_result = results.record_compaction(error.clone());
            if is_new_result && let Some(error) = error {
                tracing::warn!(error, "database compaction failed");
            }
        }
    }

    // A small file is quick to compact, so erased data need not stay in it while the node is stopped.
    if store.bytes() <= SMALL_BYTES_MAX
        && let Err(error) = compact_if_due(store, dir)
    {
        tracing::warn!(error = format!("{error:#}"), "database compaction failed");
    }
}

/// Runs the integrity check and records its result. Returns when it ended, or `None` if the database was closed meanwhile,
/// because the node stops or reopens it.
fn check(store: &Store, results: &Background) -> Option<Instant> {
    let result = on_own_thread(|| store.check());
    if matches!(result, Err(ReadError::Closed)) {
        return None;
    }
    let ended = Instant::now();
    let error = result.err().map(|error| format!("{:#}", anyhow::Error::from(error)));
    if let Some(error) = &error {
        tracing::error!(error, "database integrity check failed");
    }
    results.record_check(error);
    Some(ended)
}

/// When the thread ends, the allocator returns its memory, which is far more than the node otherwise needs.
fn on_own_thread<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|threads| match threads.spawn(work).join() {
        Ok(done) => done,
        Err(panic) => std::panic::resume_unwind(panic),
    })
}

fn compact_if_due(store: &Store, dir: &Path) -> anyhow::Result<()> {
    let size_after_last = store.setting(settings::RENEWED)?;
    let size_after_last =
        size_after_last.and_then(|bytes| Some(u64::from_be_bytes(bytes.try_into().ok()?)));
    let before = store.bytes();
    let has_doubled = before > SMALL_BYTES_MAX + 2 * size_after_last.unwrap_or_default();

    // The core's counter changes whenever it destroys data. The setting has its value at the last compaction.
    let destroyed = fasti_state::calendars::cleanup::destroyed(store)?.to_be_bytes();
    let destroyed_at_last = store.setting(settings::DESTROYED)?.unwrap_or_else(|| vec![0; 8]);
    let has_erased_data = destroyed_at_last != destroyed;
    if !has_erased_data && !has_doubled {
        return Ok(());
    }

    let began = Instant::now();
    on_own_thread(|| store.renew())?;
    // Record the new file, or the next start would take it for a copy.
    if let Some(identity) = folder::store_identity(dir) {
        store.set(settings::FILE, identity.as_bytes())?;
    }
    let after = store.bytes();
    store.set(settings::RENEWED, &after.to_be_bytes())?;
    if has_erased_data {
        damaged::remove_erased(dir, store);
    }
    store.set(settings::DESTROYED, &destroyed)?;
    tracing::info!(before, after, seconds = began.elapsed().as_secs(), "compacted the database");
    Ok(())
}
