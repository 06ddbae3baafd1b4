//! Figures of real networks: processes on this machine, linked over loopback.

use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use fasti_tests::{Api, Cluster, Fasti, Node};
use serde_json::{Value, json};

pub(crate) const PUBLISHES: u64 = 300;
pub(crate) const BURST: u64 = 10_000;
/// Publications in one request of a burst.
pub(crate) const BATCH: u64 = 100;

/// p50 and p99 in milliseconds.
pub(crate) fn percentiles(times: &mut [Duration]) -> Value {
    times.sort();
    let at = |percent: usize| {
        let index = (times.len() * percent / 100).min(times.len().saturating_sub(1));
        times.get(index).map_or(0.0, |time| (time.as_secs_f64() * 1e6).round() / 1e3)
    };
    json!({ "p50": at(50), "p99": at(99) })
}

/// The median and the range of repeated measurements.
pub(crate) fn spread(mut values: Vec<f64>) -> Value {
    values.sort_by(f64::total_cmp);
    let [min, median, max] = [0, values.len() / 2, values.len() - 1].map(|at| round(values[at]));
    json!({ "median": median, "range": [min, max] })
}

pub(crate) fn cluster(fasti: &Fasti, receivers: usize) -> anyhow::Result<Cluster> {
    let names: Vec<String> = (0..=receivers).map(|at| format!("Office {at}")).collect();
    let cluster = Cluster::of(fasti, &names.iter().map(String::as_str).collect::<Vec<_>>())?;
    cluster.wait_until_equal()?;
    Ok(cluster)
}

/// The times at which changes to events become durable on each node but the first.
pub(crate) fn arrivals(cluster: &Cluster) -> anyhow::Result<mpsc::Receiver<Instant>> {
    let (arrived, arrivals) = mpsc::channel();
    for node in &cluster.nodes[1..] {
        let mut stream = node.api().follow("?entries_only=true")?;
        let arrived = arrived.clone();
        std::thread::spawn(move || {
            while let Ok(entry) = stream.next_entry() {
                if entry["uids"].as_array().is_some_and(|uids| !uids.is_empty()) {
                    let _ = arrived.send(Instant::now());
                }
            }
        });
    }
    Ok(arrivals)
}

/// One publication at a time; each counts until the last of the other nodes has told a follower
/// that it is durable there.
pub(crate) fn propagate(fasti: &Fasti, receivers: usize) -> anyhow::Result<Value> {
    propagate_in(&cluster(fasti, receivers)?)
}

pub(crate) fn propagate_in(cluster: &Cluster) -> anyhow::Result<Value> {
    let (receivers, arrivals) = (cluster.nodes.len() - 1, arrivals(cluster)?);
    let core = cluster.nodes[0].api();
    let before = used(&cluster.nodes);
    let mut answers = Vec::new();
    let mut everywhere = Vec::new();
    for number in 0..PUBLISHES {
        let start = Instant::now();
        core.send("POST", "/v1/publish", &policy(number))?;
        answers.push(start.elapsed());
        let mut last = start;
        for _ in 0..receivers {
            last = last.max(
                arrivals
                    .recv_timeout(Duration::from_secs(30))
                    .context("a change did not arrive")?,
            );
        }
        everywhere.push(last - start);
    }
    // Their positions show whether slow publications coincide with checkpoints.
    let mut slowest: Vec<(usize, u128)> =
        everywhere.iter().map(Duration::as_millis).enumerate().collect();
    slowest.sort_by_key(|(_, milliseconds)| std::cmp::Reverse(*milliseconds));
    slowest.truncate(5);
    Ok(json!({
        "slowest_positions_and_ms": slowest,
        "receivers": receivers,
        "answered_ms": percentiles(&mut answers),
        "everywhere_ms": percentiles(&mut everywhere),
        "cpu_seconds_all_nodes": round(used(&cluster.nodes).0 - before.0),
    }))
}

/// Publications as fast as one publisher can hand them in, each its own signed change.
pub(crate) fn burst(fasti: &Fasti, receivers: usize) -> anyhow::Result<Value> {
    burst_in(&cluster(fasti, receivers)?)
}

pub(crate) fn burst_in(cluster: &Cluster) -> anyhow::Result<Value> {
    let (receivers, before) = (cluster.nodes.len() - 1, used(&cluster.nodes));
    let start = Instant::now();
    publish_many(cluster.nodes[0].api(), 0..BURST)?;
    let answered = start.elapsed();
    for node in &cluster.nodes {
        // Not entries: receipts are entries too, and a stored entry may not be merged yet.
        wait_for_count(node.api(), "events", BURST)?;
    }
    let took = start.elapsed();
    cluster.wait_until_equal()?;
    let after = used(&cluster.nodes);
    Ok(json!({
        "receivers": receivers,
        "events_per_second": (BURST as f64 / took.as_secs_f64()).round(),
        "answered_per_second": (BURST as f64 / answered.as_secs_f64()).round(),
        "cpu_seconds_all_nodes": round(after.0 - before.0),
        "peak_rss_bytes_largest_node": after.1,
    }))
}

fn publish_many(api: &Api, numbers: std::ops::Range<u64>) -> anyhow::Result<()> {
    let mut next = numbers.start;
    while next < numbers.end {
        let end = (next + BATCH).min(numbers.end);
        let batch: Vec<Value> = (next..end).map(policy).collect();
        let answers = api.send("POST", "/v1/publish", &Value::Array(batch))?;
        let refused =
            answers.as_array().into_iter().flatten().find(|answer| answer["entry"].is_null());
        anyhow::ensure!(refused.is_none(), "refused: {refused:?}");
        next = end;
    }
    Ok(())
}

/// A publication as programs make them: it becomes an event of some 12 fields.
pub(crate) fn policy(number: u64) -> Value {
    json!({"type": "policy_start", "payload": {
        "policy_id": format!("YSP-{number}"), "start_date": "2024-04-01", "end_date": "2024-12-31",
        "title": format!("Youth Sports Funding {number}"), "region": "west", "budget_eur": 250_000 + number
    }})
}

/// The numbers of `/metrics` that begin so, summed up.
pub(crate) fn metric(api: &Api, prefix: &str) -> anyhow::Result<f64> {
    let text = api.text("/metrics")?;
    let lines = text.lines().filter(|line| line.starts_with(prefix));
    Ok(lines.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum())
}

/// A count from the status. A scrape of `/metrics` can wait half a second for the overdue policies, which would distort a time.
fn count(api: &Api, name: &str) -> anyhow::Result<u64> {
    api.get("/v1/status")?[name].as_u64().with_context(|| format!("the status has no {name}"))
}

pub(crate) fn wait_for_entries(api: &Api, target: u64) -> anyhow::Result<()> {
    wait_for_count(api, "entries", target)
}

fn wait_for_count(api: &Api, name: &str, target: u64) -> anyhow::Result<()> {
    let start = Instant::now();
    while count(api, name)? < target {
        anyhow::ensure!(
            start.elapsed() < Duration::from_secs(300),
            "not all entries came within five minutes"
        );
        std::thread::sleep(Duration::from_millis(2));
    }
    Ok(())
}

/// A node's resident memory and its peak, in bytes.
pub(crate) fn memory(node: &Node) -> anyhow::Result<(u64, u64)> {
    let pid = node.pid().context("not running")?;
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).context("no VmRSS")?;
    let kib: u64 = line.trim().trim_end_matches(" kB").parse()?;
    Ok((kib * 1024, node.usage().context("no usage")?.1))
}

fn used(nodes: &[Node]) -> (f64, u64) {
    let usage = nodes.iter().filter_map(Node::usage);
    usage.fold((0.0, 0), |(cpu, peak), (more, other)| (cpu + more, peak.max(other)))
}

pub(crate) fn round(value: f64) -> f64 {
    (value * 1000.0).round() / 1000.0
}
