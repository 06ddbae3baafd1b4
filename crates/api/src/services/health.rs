//! Readiness and metrics.

use std::collections::BTreeMap;
use std::time::Duration;

use fasti_base::ids::OfficeId;

/// Reports the node's condition to operators.
pub trait Health: Send + Sync + 'static {
    /// The reason that the node is not ready, or `None` if it is.
    fn unready(&self) -> Option<String>;

    /// The reason that no member admits this office any more, or `None` while it is a member.
    fn not_admitted(&self) -> Option<String>;

    /// The node's metrics. Those with the same name are adjacent.
    fn metrics(&self) -> Vec<Metric>;

    /// The state of the node's machine. Blocks.
    fn host(&self) -> HostFacts {
        HostFacts::default()
    }

    /// The bytes that each database file takes on its disk, by its name. Blocks.
    fn file_sizes(&self) -> BTreeMap<String, u64> {
        BTreeMap::new()
    }

    /// The last dial error of each office that has not connected since. Never waits for the disk.
    fn dial_errors(&self) -> BTreeMap<OfficeId, String> {
        BTreeMap::new()
    }

    /// The value of [`fasti_state::calendars::cleanup::destroyed`] at the last compaction, or `None` for a store that needs none. Blocks.
    fn compacted(&self) -> Option<u64> {
        None
    }

    /// The results of background work. Never waits for the disk.
    fn background(&self) -> BackgroundFacts {
        BackgroundFacts::default()
    }
}

/// The results of background work, including failures that no request would report.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BackgroundFacts {
    /// The first damage that was found in the database.
    pub damage: Option<String>,
    /// When the last integrity check ended (Unix milliseconds).
    pub checked: Option<i64>,
    /// The error of that check.
    pub check_error: Option<String>,
    /// The error of the last compaction.
    pub compaction_error: Option<String>,
    /// How long the current write has waited, if that is too long.
    pub stalled: Option<Duration>,
    /// Whether the database or its journal was deleted or moved.
    pub is_deleted: bool,
    /// The incomplete journal records that were discarded since startup.
    pub torn_records: u64,
    /// The log lines that could not be written since startup.
    pub dropped_log_lines: u64,
}

impl BackgroundFacts {
    /// The failure that stops service, if any.
    pub fn unready(&self) -> Option<String> {
        let reason = match self {
            Self { stalled: Some(_), .. } => "the disk does not respond",
            Self { is_deleted: true, .. } => "a database file was deleted or moved",
            Self { damage: Some(_), .. } => "the database is damaged",
            _ => return None,
        };
        Some(format!("{reason}; run `fasti doctor`"))
    }
}

/// The files that a repair has left in the data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RepairRecord {
    /// The name of their directory.
    pub directory: String,
    /// The number of affected events that the node still lacks.
    pub absent_events: usize,
}

/// The state of a node's machine, for [`crate::doctor`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostFacts {
    /// The error that keeps the database from being written, if any.
    pub write_error: Option<String>,
    /// The space available in the data directory.
    pub free_bytes: Option<u64>,
    /// The space that the database takes.
    pub database_bytes: u64,
    /// The latest manual and scheduled backups.
    pub backups: Vec<BackupRecord>,
    /// When the first certificate in the HTTPS chain expires (Unix milliseconds).
    pub certificate_expires: Option<i64>,
    /// The repairs whose files remain.
    pub repairs: Vec<RepairRecord>,
    /// The paths of the files with Automerge edits that an earlier release acknowledged, but never wrote.
    pub unwritten_edits: Vec<String>,
    /// The last dial error of each office that has not connected since.
    pub dial_errors: BTreeMap<OfficeId, String>,
}

/// A backup that was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackupRecord {
    /// Unix milliseconds.
    pub time: i64,
    /// Whether it was written to the data directory's file system.
    pub is_on_data_disk: bool,
}

/// One sample of a Prometheus metric.
#[derive(Clone, Debug, PartialEq)]
pub struct Metric {
    /// Such as `fasti_events`; `[a-z_]` only.
    pub name: &'static str,
    /// One sentence.
    pub help: &'static str,
    /// The metric's type.
    pub kind: MetricKind,
    /// The labels that distinguish samples with the same name.
    pub labels: Vec<(&'static str, String)>,
    /// The number, in base units (seconds, bytes).
    pub value: f64,
}

impl Metric {
    /// Creates a gauge, whose value can rise and fall.
    pub fn gauge(name: &'static str, help: &'static str, value: f64) -> Self {
        Self { name, help, kind: MetricKind::Gauge, labels: Vec::new(), value }
    }

    /// Creates a counter, whose value only rises until the node restarts.
    pub fn counter(name: &'static str, help: &'static str, value: f64) -> Self {
        Self { kind: MetricKind::Counter, ..Self::gauge(name, help, value) }
    }
}

/// How a [`Metric`] behaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricKind {
    /// Only rises.
    Counter,
    /// Rises and falls.
    Gauge,
}
