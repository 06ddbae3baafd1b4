//! Database access outside the engine: snapshots, users, tokens, sessions and feeds.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use fasti_api::services::{AccessStore, Storage};
use fasti_base::disk::{Disk, DiskError};
use fasti_model::Appended;
use fasti_query::Reader;
use fasti_store::Store;

use super::health::Monitor;
use crate::folder::settings;

pub(crate) struct Database {
    store: Arc<Store>,
    monitor: Arc<Monitor>,
    last_change: AtomicU64,
}

impl Database {
    pub(super) fn new(store: Arc<Store>, monitor: Arc<Monitor>) -> Result<Self, DiskError> {
        let last_change = AtomicU64::new(Reader::office(&*store).last_number()?);
        Ok(Self { store, monitor, last_change })
    }

    pub(crate) fn record_changes(&self, changes: &[Appended]) {
        if let Some(last) = changes.last() {
            self.last_change.store(last.number, Relaxed);
        }
    }
}

impl Storage for Database {
    fn snapshot(&self) -> io::Result<Arc<dyn Disk>> {
        match self.store.snapshot() {
            Ok(snapshot) => Ok(Arc::new(snapshot)),
            // After a failed commit the store only reports that it is closed.
            Err(error) => {
                Err(io::Error::other(self.monitor.failure().unwrap_or_else(|| error.to_string())))
            }
        }
    }

    fn last_change(&self) -> u64 {
        self.last_change.load(Relaxed)
    }
}

impl AccessStore for Database {
    fn load_users(&self) -> io::Result<Option<Vec<u8>>> {
        self.store.setting(settings::USERS).map_err(io::Error::other)
    }

    fn save_users(&self, users: &[u8]) -> io::Result<()> {
        self.store.set(settings::USERS, users).map_err(io::Error::other)
    }

    fn load_tokens(&self) -> io::Result<Option<Vec<u8>>> {
        self.store.setting(settings::TOKENS).map_err(io::Error::other)
    }

    fn save_tokens(&self, tokens: &[u8]) -> io::Result<()> {
        self.store.set(settings::TOKENS, tokens).map_err(io::Error::other)
    }

    fn load_sessions(&self) -> io::Result<Option<Vec<u8>>> {
        self.store.setting(settings::SESSIONS).map_err(io::Error::other)
    }

    fn save_sessions(&self, sessions: &[u8]) -> io::Result<()> {
        self.store.set(settings::SESSIONS, sessions).map_err(io::Error::other)
    }

    fn load_feeds(&self) -> io::Result<Option<Vec<u8>>> {
        self.store.setting(settings::FEEDS).map_err(io::Error::other)
    }

    fn save_feeds(&self, feeds: &[u8]) -> io::Result<()> {
        self.store.set(settings::FEEDS, feeds).map_err(io::Error::other)
    }
}
