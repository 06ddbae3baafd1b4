//! The results of work that no request waits for: integrity checks, compaction and logging.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fasti_api::services::BackgroundFacts;
use fasti_store::Store;
use jiff::Timestamp;

/// A write that takes longer counts as stalled.
const STALLED_AFTER: Duration = Duration::from_secs(10);

pub(crate) struct Background {
    pub(super) store: Arc<Store>,
    recorded: Mutex<BackgroundFacts>,
    is_deleted: AtomicBool,
    dropped_log_lines: Arc<AtomicU64>,
}

impl Background {
    pub(super) fn new(store: Arc<Store>, dropped_log_lines: Arc<AtomicU64>) -> Self {
        Self {
            store,
            recorded: Mutex::default(),
            is_deleted: AtomicBool::default(),
            dropped_log_lines,
        }
    }

    pub(crate) fn record_check(&self, error: Option<String>) {
        let mut facts = self.recorded();
        facts.checked = Some(Timestamp::now().as_millisecond());
        facts.check_error = error;
    }

    /// Returns whether the result differs from the previous one.
    pub(crate) fn record_compaction(&self, error: Option<String>) -> bool {
        let mut facts = self.recorded();
        std::mem::replace(&mut facts.compaction_error, error) != facts.compaction_error
    }

    /// Checks that the store's files still exist. Blocks.
    pub(crate) fn check_files(&self) {
        let is_deleted = self.store.is_deleted();
        if !self.is_deleted.swap(is_deleted, Relaxed) && is_deleted {
            tracing::error!("{}", fasti_store::CommitError::Deleted);
        }
    }

    pub(crate) fn is_deleted(&self) -> bool {
        self.is_deleted.load(Relaxed)
    }

    pub(super) fn facts(&self) -> BackgroundFacts {
        let condition = self.store.condition();
        let mut facts = self.recorded().clone();
        facts.damage = condition.damage().map(str::to_owned);
        facts.stalled = condition.current_write().filter(|time| *time >= STALLED_AFTER);
        facts.is_deleted = self.is_deleted();
        facts.torn_records = condition.torn_records();
        facts.dropped_log_lines = self.dropped_log_lines.load(Relaxed);
        facts
    }

    fn recorded(&self) -> MutexGuard<'_, BackgroundFacts> {
        self.recorded.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
