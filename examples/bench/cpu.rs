//! A node's CPU time, and its response times on a machine that other programs keep busy. It needs Linux.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::Context as _;
use fasti_tests::Node;

/// The other programs stop after this time, so that a starved read ends too.
const BUSY_MAX: Duration = Duration::from_secs(5);
const BUSY_THREADS_PER_PROCESSOR: usize = 2;

/// The CPU time of each of a node's threads, in milliseconds. The process's own figure has only hundredths of a second.
pub(crate) struct CpuClock(BTreeMap<OsString, f64>);

impl CpuClock {
    pub(crate) fn read(node: &Node) -> anyhow::Result<Self> {
        let pid = node.pid().context("it has stopped")?;
        let mut times = BTreeMap::new();
        for thread in fs::read_dir(format!("/proc/{pid}/task"))? {
            let thread = thread?;
            // An idle reader may have just ended.
            let Ok(stat) = fs::read_to_string(thread.path().join("schedstat")) else { continue };
            let nanoseconds: f64 = stat.split(' ').next().unwrap_or_default().parse()?;
            times.insert(thread.file_name(), nanoseconds / 1e6);
        }
        anyhow::ensure!(!times.is_empty(), "this kernel has no scheduler statistics");
        Ok(Self(times))
    }

    /// The milliseconds that the node has spent since this reading.
    pub(crate) fn elapsed(&self, node: &Node) -> anyhow::Result<f64> {
        let Self(now) = Self::read(node)?;
        Ok(now.iter().map(|(thread, time)| time - self.0.get(thread).unwrap_or(&0.0)).sum())
    }
}

/// Sends a GET, and returns the body unless it is an error.
pub(crate) fn read(node: &Node, path: &str) -> anyhow::Result<Vec<u8>> {
    let body = node.api().bytes(path)?;
    let start = String::from_utf8_lossy(&body[..body.len().min(500)]);
    anyhow::ensure!(!start.contains("urn:fasti:problem"), "{path}: {start}");
    Ok(body)
}

/// The milliseconds that some work takes while threads of normal priority spin on every processor.
pub(crate) fn time_when_busy(work: impl FnOnce() -> anyhow::Result<()>) -> anyhow::Result<f64> {
    let spinners = thread::available_parallelism()?.get() * BUSY_THREADS_PER_PROCESSOR;
    let is_done = AtomicBool::new(false);
    let began = Instant::now();
    let spin = || {
        while !is_done.load(Ordering::Relaxed) && began.elapsed() < BUSY_MAX {
            std::hint::spin_loop();
        }
    };

    thread::scope(|scope| {
        for _ in 0..spinners {
            scope.spawn(spin);
        }
        let result = work();
        is_done.store(true, Ordering::Relaxed);
        result.map(|()| began.elapsed().as_secs_f64() * 1e3)
    })
}
