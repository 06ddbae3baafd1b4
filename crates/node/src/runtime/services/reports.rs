//! Compliance reports and proof bundles, built from the stored entries.

use std::io;
use std::sync::Arc;

use fasti_api::services::{ByteStream, Reports, ServiceError};
use fasti_core::command::ReportView;
use fasti_core::proof::Evidence;
use fasti_store::{Store, write_bundle};
use tokio::sync::Mutex;

use super::streams;

pub(super) struct ReportService {
    store: Arc<Store>,
    /// Locked while a report is built, which needs as much memory as the core.
    running: Arc<Mutex<()>>,
}

impl ReportService {
    pub(super) fn new(store: Arc<Store>) -> Self {
        Self { store, running: Arc::default() }
    }
}

impl Reports for ReportService {
    fn report(&self, evidence: &Evidence) -> io::Result<ReportView> {
        let _guard = self.running.blocking_lock();
        let bundle = write_bundle(&*self.store, evidence, io::sink()).map_err(io::Error::other)?;
        Ok(bundle.report)
    }

    fn bundle(&self, evidence: Box<Evidence>) -> Result<ByteStream, ServiceError> {
        let Ok(guard) = Arc::clone(&self.running).try_lock_owned() else {
            return Err("another bundle is being made: try again when it is done".into());
        };
        let store = Arc::clone(&self.store);
        Ok(streams::begin("a bundle", guard, move |sink| {
            let bundle = write_bundle(&*store, &evidence, sink)?;
            tracing::info!(entries = bundle.entries, "gave a bundle");
            Ok(())
        }))
    }
}
