//! The node's readiness and metrics.
//!
//! The engine records each commit and failure in the [`Monitor`]. The API reads it, through the trait [`Health`], for its readiness
//! probe, `/metrics` and `fasti doctor`, so those work even while the engine is stuck.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use fasti_api::services::{
    BackgroundFacts, BackupRecord, BackupSource as _, Backups, Health, HostFacts, Metric,
};
use fasti_base::ids::OfficeId;
use fasti_net as net;

use super::background::Background;
use super::backups::BackupService;
use crate::folder::{damaged, host};
use crate::runtime::certificate::Certificate;
use crate::runtime::network_file;
use crate::stored::unwritten_edits;

/// Where to find the facts about the node's machine.
pub(crate) struct Host {
    pub(crate) dir: PathBuf,
    pub(crate) office: OfficeId,
    pub(crate) certificate: Option<Arc<Certificate>>,
}

pub(crate) struct Monitor {
    net: net::Handle,
    backups: Arc<BackupService>,
    pub(crate) background: Arc<Background>,
    ready: AtomicBool,
    /// The error of the last step, until the engine has recovered.
    failure: Mutex<Option<String>>,
    /// Why the other offices refuse this office's key.
    not_admitted: Mutex<Option<String>>,
    /// Why the core refuses all writes for now.
    write_blocker: Mutex<Option<String>>,
    host: OnceLock<Host>,
    entries: AtomicU64,
    commits: AtomicU64,
    commit_micros: AtomicU64,
    failures: AtomicU64,
}

impl Monitor {
    pub(super) fn new(
        net: net::Handle,
        backups: Arc<BackupService>,
        background: Arc<Background>,
    ) -> Self {
        Self {
            net,
            backups,
            background,
            ready: AtomicBool::default(),
            failure: Mutex::default(),
            not_admitted: Mutex::default(),
            write_blocker: Mutex::default(),
            host: OnceLock::new(),
            entries: AtomicU64::default(),
            commits: AtomicU64::default(),
            commit_micros: AtomicU64::default(),
            failures: AtomicU64::default(),
        }
    }

    pub(crate) fn set_ready(&self) {
        self.ready.store(true, Relaxed);
    }

    pub(crate) fn set_host(&self, host: Host) {
        self.host.get_or_init(|| host);
    }

    pub(crate) fn set_write_blocker(&self, reason: Option<String>) {
        *self.write_blocker.lock().unwrap_or_else(PoisonError::into_inner) = reason;
    }

    pub(crate) fn set_entries(&self, entries: u64) {
        self.entries.store(entries, Relaxed);
    }

    pub(crate) fn set_not_admitted(&self, reason: Option<String>) {
        *self.not_admitted.lock().unwrap_or_else(PoisonError::into_inner) = reason;
    }

    pub(crate) fn record_commit(&self, duration: Duration) {
        self.commits.fetch_add(1, Relaxed);
        self.commit_micros.fetch_add(duration.as_micros() as u64, Relaxed);
    }

    pub(crate) fn record_failure(&self, error: &str) {
        self.failures.fetch_add(1, Relaxed);
        *self.failure.lock().unwrap_or_else(PoisonError::into_inner) = Some(error.to_owned());
    }

    pub(crate) fn record_recovery(&self) {
        *self.failure.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    pub(super) fn failure(&self) -> Option<String> {
        self.failure.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Health for Monitor {
    fn unready(&self) -> Option<String> {
        self.background
            .facts()
            .unready()
            .or_else(|| self.failure())
            .or_else(|| self.not_admitted())
            .or_else(|| self.write_blocker.lock().unwrap_or_else(PoisonError::into_inner).clone())
            .or_else(|| (!self.ready.load(Relaxed)).then(|| "the node is starting".into()))
    }

    fn not_admitted(&self) -> Option<String> {
        self.not_admitted.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn dial_errors(&self) -> BTreeMap<OfficeId, String> {
        let errors = self.net.dial_errors().into_iter();
        errors.map(|(key, error)| (OfficeId(key.0), error)).collect()
    }

    fn compacted(&self) -> Option<u64> {
        let stored =
            self.background.store.setting(crate::folder::settings::DESTROYED).ok().flatten();
        Some(stored.and_then(|bytes| bytes.try_into().ok()).map_or(0, u64::from_be_bytes))
    }

    fn background(&self) -> BackgroundFacts {
        self.background.facts()
    }

    fn file_sizes(&self) -> BTreeMap<String, u64> {
        let Some(Host { dir, .. }) = self.host.get() else { return BTreeMap::new() };
        let names = [crate::folder::STORE, network_file::FILE_NAME];
        names.into_iter().map(|name| (name.into(), host::used_bytes(&dir.join(name)))).collect()
    }

    fn host(&self) -> HostFacts {
        let Some(Host { dir, office, certificate }) = self.host.get() else {
            return HostFacts::default();
        };
        let mut facts = host::facts(dir, Some(*office));
        facts.repairs = damaged::repairs(dir, &*self.background.store);
        facts.unwritten_edits = unwritten_edits::files(dir);
        facts.dial_errors = self.dial_errors();
        facts.write_error = self.failure();
        facts.certificate_expires =
            certificate.as_ref().and_then(|certificate| certificate.expires());
        if let Some(time) = self.backups.schedule().and_then(|schedule| schedule.last) {
            let is_on_data_disk = self.backups.is_on_data_disk.load(Relaxed);
            facts.backups.push(BackupRecord { time, is_on_data_disk });
        }
        facts
    }

    fn metrics(&self) -> Vec<Metric> {
        let counters = self.net.counters();

        let mut metrics = vec![
            Metric::gauge(
                "fasti_entries",
                "Entries in the log.",
                self.entries.load(Relaxed) as f64,
            ),
            Metric::counter(
                "fasti_commits_total",
                "Transactions.",
                self.commits.load(Relaxed) as f64,
            ),
            Metric::counter(
                "fasti_commit_seconds_total",
                "Time spent in commits.",
                self.commit_micros.load(Relaxed) as f64 / 1e6,
            ),
            Metric::counter(
                "fasti_commit_failures_total",
                "Failed commits.",
                self.failures.load(Relaxed) as f64,
            ),
            Metric::gauge(
                "fasti_admitted",
                "0 if all members refuse this office's key.",
                f64::from(u8::from(self.not_admitted().is_none())),
            ),
            Metric::gauge("fasti_links", "Connected offices.", counters.links as f64),
            Metric::counter(
                "fasti_dials_total",
                "Outbound connection attempts.",
                counters.dials as f64,
            ),
            Metric::counter(
                "fasti_dial_failures_total",
                "Failed outbound connection attempts.",
                counters.dial_failures as f64,
            ),
            Metric::counter("fasti_refused_total", "Connections refused.", counters.refused as f64),
            Metric::counter(
                "fasti_bad_frames_total",
                "Invalid frames received.",
                counters.bad_frames as f64,
            ),
            Metric::counter(
                "fasti_dropped_pushes_total",
                "Dropped pushes, which anti-entropy repairs.",
                counters.dropped_pushes as f64,
            ),
        ];
        if let Some(backups) = self.backups.schedule() {
            metrics.extend(backup_metrics(&backups));
        }
        metrics.extend(lane_metrics([("push", counters.push), ("sync", counters.sync)]));
        metrics
    }
}

/// The traffic on each *lane* of the links: `push` for new entries, and `sync` for bulk data.
fn lane_metrics(lanes: [(&str, net::LaneCounters); 2]) -> Vec<Metric> {
    type Number = fn(&net::LaneCounters) -> u64;
    let definitions: [(&str, &str, Number); 4] = [
        ("fasti_frames_out_total", "Frames sent.", |lane| lane.frames_out),
        ("fasti_frames_in_total", "Frames received.", |lane| lane.frames_in),
        ("fasti_bytes_out_total", "Bytes of frames sent.", |lane| lane.bytes_out),
        ("fasti_bytes_in_total", "Bytes of frames received.", |lane| lane.bytes_in),
    ];
    let mut metrics = Vec::new();
    for (name, help, number) in definitions {
        metrics.extend(lanes.iter().map(|(lane, counters)| Metric {
            labels: vec![("lane", (*lane).to_owned())],
            ..Metric::counter(name, help, number(counters) as f64)
        }));
    }
    metrics
}

fn backup_metrics(backups: &Backups) -> [Metric; 3] {
    [
        Metric::gauge(
            "fasti_backup_last_timestamp_seconds",
            "Time of the last verified scheduled backup; 0 if there is none.",
            backups.last.unwrap_or_default() as f64 / 1000.0,
        ),
        Metric::gauge(
            "fasti_backup_interval_seconds",
            "Interval between scheduled backups.",
            backups.every_s as f64,
        ),
        Metric::counter(
            "fasti_backup_failures_total",
            "Backups that failed or did not pass verification.",
            backups.failures as f64,
        ),
    ]
}
