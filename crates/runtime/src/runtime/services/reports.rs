//! Compliance reports and proof bundles, built from the stored entries.

use std::io;
use std::sync::Arc;

use fasti_api::services::{ByteStream, Reports, ServiceError};
use fasti_model::command::ReportView;
use fasti_model::evidence::Evidence;
use fasti_reports::past;
use fasti_store::{Store, stream_bundle};
use tokio::sync::Mutex;

use super::streams;

pub(super) struct ReportService {
    store: Arc<Store>,
    /// Locked while a bundle is built, which reads the whole log.
    running: Arc<Mutex<()>>,
    /// Locked while a report is built, so that concurrent requests do not multiply its memory.
    reporting: Mutex<()>,
}

impl ReportService {
    pub(super) fn new(store: Arc<Store>) -> Self {
        Self { store, running: Arc::default(), reporting: Mutex::default() }
    }
}

impl Reports for ReportService {
    fn report(&self, evidence: &Evidence) -> io::Result<ReportView> {
        let _guard = self.reporting.blocking_lock();
        let snapshot = self.store.snapshot().map_err(io::Error::other)?;
        past::report(evidence, Arc::new(snapshot)).map_err(io::Error::other)
    }

    fn bundle(&self, evidence: Box<Evidence>) -> Result<ByteStream, ServiceError> {
        let Ok(guard) = Arc::clone(&self.running).try_lock_owned() else {
            return Err("another bundle export is in progress; try again when it finishes".into());
        };
        let store = Arc::clone(&self.store);
        Ok(streams::begin("the bundle export", guard, move |sink| {
            stream_bundle(&*store, &evidence, sink)?;
            tracing::info!("exported a report bundle");
            Ok(())
        }))
    }
}
