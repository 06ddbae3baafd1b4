//! Write latency and memory while many browsers load a list at once.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use fasti_tests::{Api, Node, wait_for};
use serde_json::{Value, json};

use crate::large::memory;
use crate::network::percentiles;

pub(crate) const BROWSERS: usize = 20;
/// The longest list that a page loads.
pub(crate) const APPROVED_POLICIES: &str = "/v1/policies?approved=true";
/// Enough for a stable p99, which a checkpoint of the journal every few hundred writes would otherwise decide.
const IDLE_WRITES: usize = 3_000;
/// Longer than the five seconds between a node's checks for a due compaction.
const COMPACTION_CHECK: Duration = Duration::from_secs(7);

/// Compares an idle node with the same node under load.
pub(crate) fn measure(node: &Node, path: &str) -> anyhow::Result<Value> {
    // After a restart without peers, the first write waits for them.
    write(node.api())?;
    let mut idle =
        (0..IDLE_WRITES).map(|_| write(node.api())).collect::<anyhow::Result<Vec<Duration>>>()?;
    let mut figures = under_load(node, path)?;
    figures["idle_write_ms"] = percentiles(&mut idle);
    Ok(figures)
}

/// Starts the load together with a compaction, which must be due.
pub(crate) fn during_compaction(node: &Node, path: &str) -> anyhow::Result<Value> {
    write(node.api())?;
    wait_for("a compaction", || Ok(is_compacting(node)))?;
    under_load(node, path)
}

/// Waits until no compaction is running or due.
pub(crate) fn wait_until_compacted(node: &Node) -> anyhow::Result<()> {
    let mut last_seen = Instant::now();
    let is_over = || {
        if is_compacting(node) {
            last_seen = Instant::now();
        }
        Ok(last_seen.elapsed() > COMPACTION_CHECK)
    };
    wait_for("compactions to end", is_over).map(drop)
}

fn is_compacting(node: &Node) -> bool {
    node.dir().join("fasti.renewed").exists()
}

pub(crate) fn write(api: &Api) -> anyhow::Result<Duration> {
    let (began, event) = (Instant::now(), json!({ "start": "2040-01-01T09:00:00" }));
    api.send("POST", "/v1/events", &event).map(|_| began.elapsed())
}

fn under_load(node: &Node, path: &str) -> anyhow::Result<Value> {
    let api = node.api();
    let mut times = writes_during(api, Duration::ZERO, || {
        thread::scope(|scope| {
            let load = || api.bytes(path).map(drop);
            let readers: Vec<_> = (0..BROWSERS).map(|_| scope.spawn(load)).collect();
            readers.into_iter().try_for_each(join)
        })
    })?;
    Ok(json!({ "write_ms": percentiles(&mut times), "peak_rss_bytes": memory(node)?.1 }))
}

/// Times one write after another, with a pause between them, for as long as a load runs.
pub(crate) fn writes_during(
    api: &Api,
    pause: Duration,
    load: impl FnOnce() -> anyhow::Result<()>,
) -> anyhow::Result<Vec<Duration>> {
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let mut times = vec![write(api)?];
            while !is_done.load(Ordering::Relaxed) {
                thread::sleep(pause);
                times.push(write(api)?);
            }
            Ok(times)
        });
        let loaded = load();
        is_done.store(true, Ordering::Relaxed);
        loaded.and(join(writer))
    })
}

/// Waits for a thread, and passes on its panic.
pub(crate) fn join<T>(thread: thread::ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
