//! The latency, CPU time and lost messages of Fasti and gossipsub.

use std::collections::VecDeque;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::ensure;
use rustix::process::Signal;

use crate::measure::{self, Outcome, Work, finished, over_limit, policy, publish_many};
use crate::network::{Broadcast, Network, TIMEOUT, wait_until};

/// Enough for Fasti's last notices after joining, and for gossipsub's heartbeat to adjust the mesh.
const WARM_UP: Duration = Duration::from_millis(1_500);
/// Twice as long as gossipsub's message cache lasts.
const OUTAGE: Duration = Duration::from_secs(10);
/// Longer than gossipsub caches or queues a message by default.
const SILENCE: Duration = Duration::from_secs(6);
/// Nodes that together use less than this share of a core have no backlog.
const IDLE_CORES: f64 = 0.2;
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// The cause of an outage. Each needs its own network: a resumed gossipsub node would pass its backlog on to a restarted one.
#[derive(Clone, Copy)]
pub enum Outage {
    /// The process is stopped, and its connections stay open.
    Pause,
    /// The process is killed, and a new one replaces it.
    Restart,
}

/// Keeps the work of forming a network out of the measurements.
pub fn warm_up(network: &dyn Network) -> anyhow::Result<()> {
    sleep(WARM_UP);
    wait_until_idle(network)
}

/// [`measure::propagate`], with the CPU time of all nodes.
pub fn propagate(network: &mut dyn Broadcast, work: &Work) -> anyhow::Result<Outcome> {
    let before = cpu_seconds(network)?;
    let outcome = measure::propagate(network, work)?;
    wait_for_background_work(network, Instant::now())?;
    let Outcome::Finished(figures) = outcome else { return Ok(outcome) };
    let cpu = (cpu_seconds(network)? - before) * 1e3 / work.publications as f64;
    Ok(finished(figures.into_iter().chain([("cpu_ms_per_publication", cpu)])))
}

/// Publications as fast as one publisher can submit them, until every node has them all or traffic stops.
pub fn burst(network: &mut dyn Broadcast, work: &Work) -> anyhow::Result<Outcome> {
    let first = network.policies(0)?;
    let total = first + work.changes;
    let before = cpu_seconds(network)?;
    let start = Instant::now();
    let deadline = start + work.limit;
    if !publish_many(network, first..total, deadline)? {
        return over_limit(network, "publishing");
    }
    let Some(last_arrival) = wait_for_traffic(network, total, deadline)? else {
        return over_limit(network, "still arriving");
    };
    wait_for_background_work(network, last_arrival)?;
    let cpu = (cpu_seconds(network)? - before) * 1e3 / work.changes as f64;
    let mut lacking = Vec::new();
    for node in 1..network.processes().len() {
        lacking.push(total.saturating_sub(network.policies(node)?));
    }
    Ok(finished([
        ("seconds", (last_arrival - start).as_secs_f64()),
        ("cpu_ms_per_publication", cpu),
        ("refused", network.refused() as f64),
        ("lost", total.saturating_sub(network.policies_everywhere()?) as f64),
        ("lost_by_worst_receiver", lacking.into_iter().max().unwrap_or(0) as f64),
    ]))
}

/// One receiver is away for [`OUTAGE`], while publications continue at an even pace.
pub fn outage(
    network: &mut dyn Broadcast,
    outage: Outage,
    missed: usize,
    limit: Duration,
) -> anyhow::Result<Outcome> {
    let away = 1;
    network.processes()[away].signal(match outage {
        Outage::Pause => Signal::STOP,
        Outage::Restart => Signal::KILL,
    })?;
    let start = Instant::now();
    for number in 0..missed {
        network.publish(&policy(number))?;
        sleep_until(start + OUTAGE.mul_f64((number + 1) as f64 / missed as f64));
    }
    let back = Instant::now();
    match outage {
        Outage::Pause => network.processes()[away].signal(Signal::CONT)?,
        Outage::Restart => network.restart(away)?,
    }
    let Some(last_arrival) = wait_for_traffic(network, missed, back + limit)? else {
        return over_limit(network, "still arriving");
    };
    Ok(finished([
        ("seconds", (last_arrival - back).as_secs_f64()),
        ("refused", network.refused() as f64),
        ("lost", missed.saturating_sub(network.policies(away)?) as f64),
    ]))
}

/// Waits until every node has `total` policies, or until none has arrived for [`SILENCE`] and the nodes are idle. Returns the time
/// of the last arrival, or `None` if the deadline came first.
fn wait_for_traffic(
    network: &dyn Network,
    total: usize,
    deadline: Instant,
) -> anyhow::Result<Option<Instant>> {
    // One node at a time, because Fasti's answers count toward its CPU time.
    let mut incomplete: VecDeque<_> =
        (0..network.processes().len()).map(|node| (node, 0)).collect();
    let mut last_arrival = Instant::now();
    while let Some((node, before)) = incomplete.pop_front() {
        if Instant::now() >= deadline {
            return Ok(None);
        }
        let policies = network.policies(node)?;
        if policies > before {
            last_arrival = Instant::now();
        } else if last_arrival.elapsed() > SILENCE && is_idle(network)? {
            break;
        }
        if policies < total {
            incomplete.push_back((node, policies));
            sleep(POLL_INTERVAL);
        }
    }
    Ok(Some(last_arrival))
}

/// A receipt is due within 0.5 seconds plus 0.1 per node, and Fasti acknowledges it about a second later.
fn wait_for_background_work(network: &dyn Network, last_arrival: Instant) -> anyhow::Result<()> {
    let nodes = network.processes().len() as u64;
    sleep_until(last_arrival + Duration::from_millis(1_500 + 100 * nodes));
    wait_until_idle(network)
}

fn wait_until_idle(network: &dyn Network) -> anyhow::Result<()> {
    let is_quiet = wait_until(Instant::now() + TIMEOUT, || is_idle(network))?;
    ensure!(is_quiet, "the nodes did not become idle");
    Ok(())
}

fn is_idle(network: &dyn Network) -> anyhow::Result<bool> {
    let (before, sample) = (cpu_seconds(network)?, Duration::from_millis(500));
    sleep(sample);
    Ok(cpu_seconds(network)? - before < IDLE_CORES * sample.as_secs_f64())
}

fn cpu_seconds(network: &dyn Network) -> anyhow::Result<f64> {
    network.processes().iter().map(|process| process.cpu_seconds()).sum()
}

fn sleep_until(time: Instant) {
    sleep(time.saturating_duration_since(Instant::now()));
}
