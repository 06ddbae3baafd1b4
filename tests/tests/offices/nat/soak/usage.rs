//! The requirement on resources: a node's memory, descriptors and log stay bounded.

use std::fs;

use super::network::Host;

/// A node may keep its caches and the network's document, which grow with the log.
const MEMORY_BASE_KB: u64 = 200_000;
const MEMORY_PER_ENTRY_KB: u64 = 20;
const DESCRIPTORS_MAX: u64 = 100;
/// The lines that a node may log from one fault's start to the next one's.
const LINES_PER_FAULT_MAX: u64 = 150;

#[derive(Clone, Copy, Default)]
pub(super) struct Usage {
    /// The process's peak resident memory.
    pub(super) memory_kb: u64,
    pub(super) descriptors: u64,
    /// Across restarts.
    pub(super) log_lines: u64,
}

impl Usage {
    /// Returns `None` while the node does not run.
    pub(super) fn measure(host: &Host) -> Option<Self> {
        let process = format!("/proc/{}", host.pid()?);
        let status = fs::read_to_string(format!("{process}/status")).ok()?;
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
        Some(Self {
            memory_kb: peak.trim_end_matches("kB").trim().parse().unwrap(),
            descriptors: fs::read_dir(format!("{process}/fd")).ok()?.count() as u64,
            log_lines: host.office.log().lines().count() as u64,
        })
    }

    pub(super) fn max(self, other: Self) -> Self {
        Self {
            memory_kb: self.memory_kb.max(other.memory_kb),
            descriptors: self.descriptors.max(other.descriptors),
            log_lines: self.log_lines.max(other.log_lines),
        }
    }

    /// The bounds that a node with this many entries has passed since the usage `before` a fault.
    pub(super) fn excesses(self, before: Self, entries: u64) -> Vec<String> {
        let bounds = [
            ("kB of memory", self.memory_kb, MEMORY_BASE_KB + MEMORY_PER_ENTRY_KB * entries),
            ("descriptors", self.descriptors, DESCRIPTORS_MAX),
            ("new log lines", self.log_lines - before.log_lines, LINES_PER_FAULT_MAX),
        ];
        let passed = bounds.into_iter().filter(|(_, used, bound)| used > bound);
        passed.map(|(unit, used, bound)| format!("{used} {unit}, over {bound}")).collect()
    }
}

impl std::fmt::Display for Usage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { memory_kb, descriptors, log_lines } = self;
        write!(f, "{} MB, {descriptors} descriptors, {log_lines} log lines", memory_kb / 1000)
    }
}
