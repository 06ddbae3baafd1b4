//! The work of `propagate` and `burst` in examples/bench/network.rs, and a new node's join, for either system.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::network::{Network, wait_until};

/// Publications in one request of a burst.
const BATCH: usize = 100;
/// Both systems keep working after they show a change, so peak memory is read this much later.
const BACKGROUND_WORK: Duration = Duration::from_secs(1);

pub struct Work {
    pub publications: usize,
    /// The pause after each publication of `propagate`.
    pub gap: Duration,
    pub changes: usize,
    pub limit: Duration,
}

pub type Figures = BTreeMap<&'static str, f64>;

pub enum Outcome {
    Finished(Figures),
    /// The time limit passed during `phase`, when the slowest node showed `policies`.
    OverLimit {
        phase: &'static str,
        policies: usize,
    },
}

impl Outcome {
    pub fn figures(&self) -> Option<&Figures> {
        match self {
            Self::Finished(figures) => Some(figures),
            Self::OverLimit { .. } => None,
        }
    }

    pub fn to_json(&self) -> Value {
        match self {
            Self::Finished(figures) => json!(figures),
            Self::OverLimit { phase, policies } => {
                json!({ "over_limit_while": phase, "policies_on_slowest_node": policies })
            }
        }
    }
}

/// One publication at a time, each until the last receiver reports it.
pub fn propagate(network: &mut dyn Network, work: &Work) -> anyhow::Result<Outcome> {
    let receivers = network.processes().len() - 1;
    let arrivals = network.arrivals()?;
    let deadline = Instant::now() + work.limit;
    let mut times = Vec::new();
    for number in 0..work.publications {
        let start = Instant::now();
        network.publish(&policy(number))?;
        let mut last = start;
        for _ in 0..receivers {
            match arrivals.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(arrived) if arrived < deadline => last = last.max(arrived),
                _ => return over_limit(network, "propagating"),
            }
        }
        times.push((last - start).as_secs_f64() * 1e3);
        std::thread::sleep(work.gap);
    }
    Ok(finished([("p50_ms", percentile(&mut times, 50)), ("p99_ms", percentile(&mut times, 99))]))
}

/// Publications as fast as one publisher can submit them, until every node shows them all.
pub fn burst(network: &mut dyn Network, work: &Work) -> anyhow::Result<Outcome> {
    let start = Instant::now();
    let deadline = start + work.limit;
    if !publish_many(network, 0..work.changes, deadline)? {
        return over_limit(network, "publishing");
    }
    for node in 0..network.processes().len() {
        if !wait_until(deadline, || Ok(network.policies(node)? >= work.changes))? {
            return over_limit(network, "propagating");
        }
    }
    let rate = work.changes as f64 / start.elapsed().as_secs_f64();
    std::thread::sleep(BACKGROUND_WORK);
    let mut peak = 0.0_f64;
    for process in network.processes() {
        peak = peak.max(process.peak_megabytes()?);
    }
    Ok(finished([("per_second", rate), ("peak_mb_largest_node", peak)]))
}

/// A new node fetches everything from the only other one. The limit includes publishing, but the reported time does not.
pub fn join(network: &mut dyn Network, work: &Work) -> anyhow::Result<Outcome> {
    let deadline = Instant::now() + work.limit;
    if !publish_many(network, 0..work.changes, deadline)? {
        return over_limit(network, "publishing");
    }
    let start = network.add_receiver()?;
    if !wait_until(deadline, || Ok(network.policies(1)? >= work.changes))? {
        return over_limit(network, "joining");
    }
    let seconds = start.elapsed().as_secs_f64();
    std::thread::sleep(BACKGROUND_WORK);
    Ok(finished([("seconds", seconds), ("peak_mb", network.processes()[1].peak_megabytes()?)]))
}

pub fn percentile(values: &mut [f64], percent: usize) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() * percent / 100]
}

/// Returns whether all batches were submitted before the deadline.
pub fn publish_many(
    network: &mut dyn Network,
    numbers: Range<usize>,
    deadline: Instant,
) -> anyhow::Result<bool> {
    for first in numbers.clone().step_by(BATCH) {
        if Instant::now() >= deadline {
            return Ok(false);
        }
        network.publish(&(first..numbers.end.min(first + BATCH)).map(policy).collect())?;
    }
    Ok(true)
}

/// The same publication as in examples/bench/network.rs.
pub fn policy(number: usize) -> Value {
    json!({"type": "policy_start", "payload": {
        "policy_id": format!("YSP-{number}"), "start_date": "2024-04-01", "end_date": "2024-12-31",
        "title": format!("Youth Sports Funding {number}"), "region": "west", "budget_eur": 250_000 + number
    }})
}

pub fn finished(figures: impl IntoIterator<Item = (&'static str, f64)>) -> Outcome {
    let rounded = figures.into_iter().map(|(name, value)| (name, (value * 1e3).round() / 1e3));
    Outcome::Finished(rounded.collect())
}

pub fn over_limit(network: &dyn Network, phase: &'static str) -> anyhow::Result<Outcome> {
    let mut policies = usize::MAX;
    for node in 0..network.processes().len() {
        policies = policies.min(network.policies(node)?);
    }
    Ok(Outcome::OverLimit { phase, policies })
}
