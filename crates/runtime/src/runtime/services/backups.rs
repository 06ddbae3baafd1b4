//! Backups of a running node, read from one snapshot, and the status of scheduled backups.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

use fasti_api::services::{BackupSource, Backups, ByteStream, ServiceError};
use fasti_store::{ReadError, Store};
use tokio::sync::OwnedMutexGuard;

use super::streams;
use crate::folder::audit::AuditLog;
use crate::folder::backup;

pub(crate) struct BackupService {
    store: Arc<Store>,
    audit: Arc<AuditLog>,
    /// Locked while a backup is taken.
    running: Arc<tokio::sync::Mutex<()>>,
    schedule: Mutex<Option<Backups>>,
    /// Set by the schedule, so that checks and metrics never wait for a hung backup mount.
    pub(crate) is_on_data_disk: AtomicBool,
}

impl BackupService {
    pub(super) fn new(store: Arc<Store>, audit: Arc<AuditLog>) -> Self {
        Self {
            store,
            audit,
            running: Arc::default(),
            schedule: Mutex::default(),
            is_on_data_disk: AtomicBool::default(),
        }
    }

    /// Waits until no other backup is running.
    pub(crate) async fn lock(&self) -> OwnedMutexGuard<()> {
        Arc::clone(&self.running).lock_owned().await
    }

    pub(crate) fn update_schedule(&self, update: impl FnOnce(&mut Backups)) {
        let mut schedule = self.schedule.lock().unwrap_or_else(PoisonError::into_inner);
        update(schedule.get_or_insert_default());
    }
}

impl BackupSource for BackupService {
    fn stream(&self) -> Result<ByteStream, ServiceError> {
        let Ok(guard) = Arc::clone(&self.running).try_lock_owned() else {
            return Err("another backup is in progress; try again when it finishes".into());
        };
        if let Some(what) = self.store.condition().damage() {
            return Err(ReadError::Damaged { what: what.into() }.into());
        }
        let snapshot = self.store.snapshot()?;
        let files = backup::attachments(&self.audit).map_err(|error| format!("{error:#}"))?;
        Ok(streams::begin("the backup", guard, move |sink| {
            let contents = backup::take(&snapshot, &files, sink)?;
            tracing::info!(entries = contents.head.entries, "exported a backup");
            Ok(())
        }))
    }

    fn schedule(&self) -> Option<Backups> {
        self.schedule.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
