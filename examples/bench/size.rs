//! The CPU time and memory of the list and the schedule with many policies, for one or two binaries in alternating rounds.
//!
//! The older binary writes the data once, and each binary starts on a copy. It needs Linux.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use fasti_tests::{Fasti, Node};
use serde_json::{Value, json};

use crate::age::prose;
use crate::cpu::{self, CpuClock};
use crate::growth::in_parallel;
use crate::large::memory;
use crate::network::{round, spread};

/// About 2 kB.
const SENTENCES: usize = 28;
/// One policy in this many is approved.
const APPROVED_EVERY: u32 = 5;
const PUBLICATIONS_AT_ONCE: u32 = 200;
/// The number of policies that change before each round.
const EDITS_PER_ROUND: u32 = 20;
const ROUNDS: u32 = 7;
/// Five seconds after its start, a node checks a large database and may compact it. That is not the cost of a read.
const UNTIL_INTEGRITY_CHECK: Duration = Duration::from_secs(6);

/// The schedule comes first, so that it cannot reuse the memory that the list has freed.
const READS: [(&str, &str); 2] =
    [("schedule", "/v1/report?schedule=true&format=csv"), ("list", "/v1/policies")];

/// The cost of one request.
struct Cost {
    cpu_ms: f64,
    /// The peak of resident memory, above that before the request.
    added_mb: f64,
    response_mb: f64,
}

/// One binary's node.
struct Side {
    node: Node,
    /// By task, the first read after the start, which is an upgrade for the newer binary.
    first: BTreeMap<&'static str, Cost>,
    rounds: BTreeMap<&'static str, Vec<Cost>>,
}

/// The figures of each binary. The data in `kept` is written only if it is missing.
pub(crate) fn measure(
    versions: &[Fasti],
    policies: u32,
    kept: Option<&Path>,
) -> anyhow::Result<Vec<Value>> {
    // The Automerge document follows in the background, which would blur the times.
    let quiet = |fasti: &Fasti| fasti.clone().with_env("FASTI_NO_AUTOMERGE", "true");
    let versions = Vec::from_iter(versions.iter().map(quiet));
    let scratch = tempfile::tempdir()?;
    let original = kept.unwrap_or(scratch.path()).join(format!("policies-{policies}"));
    if !original.exists() {
        write_policies(versions.last().context("no binary")?, &original, policies)?;
    }

    let mut sides = Vec::new();
    for (number, fasti) in versions.iter().enumerate() {
        let copy = scratch.path().join(format!("copy-{number}"));
        copy_dir(&original, &copy)?;
        sides.push(Side::start(Node::new(fasti, "Core", &copy))?);
    }
    for round in 0..ROUNDS {
        for side in &mut sides {
            side.measure_round(round, policies)?;
        }
    }

    let mut figures = Vec::from_iter(sides.iter().map(|side| side.figures(policies)));
    if let [this, beside] = &sides[..] {
        this.add_ratios(beside, &mut figures[0]);
    }
    let mut node = sides.swap_remove(0).node;
    node.stop()?;
    for (task, cost) in Side::start(node)?.first {
        figures[0][task]["after_restart_cpu_ms"] = json!(round(cost.cpu_ms));
        figures[0][task]["after_restart_added_mb"] = json!(round(cost.added_mb));
    }
    Ok(figures)
}

impl Side {
    fn start(mut node: Node) -> anyhow::Result<Self> {
        node.start()?;
        std::thread::sleep(UNTIL_INTEGRITY_CHECK);
        wait_until_idle(&node)?;

        let mut first = BTreeMap::new();
        for (task, path) in READS {
            first.insert(task, Cost::of(&node, path)?);
        }
        Ok(Self { node, first, rounds: BTreeMap::new() })
    }

    fn measure_round(&mut self, round: u32, policies: u32) -> anyhow::Result<()> {
        let edit = |nth: u32| {
            let number = (nth * policies / EDITS_PER_ROUND + round) % policies;
            let payload = json!({ "policy_id": id(number), "limit": round });
            json!({ "type": "policy_update", "payload": payload })
        };
        self.node.api().send("POST", "/v1/publish", &(0..EDITS_PER_ROUND).map(edit).collect())?;
        wait_until_idle(&self.node)?;

        for (task, path) in READS {
            self.rounds.entry(task).or_default().push(Cost::of(&self.node, path)?);
        }
        Ok(())
    }

    fn figures(&self, policies: u32) -> Value {
        let mut figures = json!({ "policies": policies });
        for (&task, costs) in &self.rounds {
            let first = &self.first[task];
            figures[task] = json!({
                "cpu_ms": spread(costs.iter().map(|cost| cost.cpu_ms).collect()),
                "added_mb": spread(costs.iter().map(|cost| cost.added_mb).collect()),
                "first_cpu_ms": round(first.cpu_ms),
                "first_added_mb": round(first.added_mb),
                "response_mb": round(first.response_mb),
            });
        }
        figures
    }

    /// Adds how many times as much CPU time the other binary takes.
    fn add_ratios(&self, other: &Self, figures: &mut Value) {
        for (&task, costs) in &self.rounds {
            let pairs = costs.iter().zip(&other.rounds[task]);
            figures[task]["speedup"] =
                spread(pairs.map(|(own, other)| other.cpu_ms / own.cpu_ms).collect());
            figures[task]["first_speedup"] =
                json!(round(other.first[task].cpu_ms / self.first[task].cpu_ms));
        }
    }
}

impl Cost {
    fn of(node: &Node, path: &str) -> anyhow::Result<Self> {
        // This resets the peak of resident memory.
        fs::write(format!("/proc/{}/clear_refs", node.pid().context("it has stopped")?), "5")?;
        let (resident, _) = memory(node)?;

        let clock = CpuClock::read(node)?;
        let body = cpu::read(node, path)?;
        let cpu_ms = clock.elapsed(node)?;

        let (_, peak) = memory(node)?;
        let added_mb = peak.saturating_sub(resident) as f64 / 1e6;
        Ok(Self { cpu_ms, added_mb, response_mb: body.len() as f64 / 1e6 })
    }
}

/// Leaves a stopped node's data directory at `target`.
fn write_policies(fasti: &Fasti, target: &Path, policies: u32) -> anyhow::Result<()> {
    let mut cluster = fasti_tests::Cluster::found(fasti, "Core")?;
    let node = &mut cluster.nodes[0];
    node.call(&["policy", "four-eyes", "off"])?;

    for first in (0..policies).step_by(PUBLICATIONS_AT_ONCE as usize) {
        let numbers = first..policies.min(first + PUBLICATIONS_AT_ONCE);
        node.api().send("POST", "/v1/publish", &numbers.map(publication).collect())?;
    }
    in_parallel(0..policies / APPROVED_EVERY, |nth| {
        let path = format!("/v1/policies/{}/approve", id(nth * APPROVED_EVERY));
        node.api().send("POST", &path, &json!({})).map(drop)
    })?;

    wait_until_idle(node)?;
    node.stop()?;
    copy_dir(node.dir(), target)
}

fn id(number: u32) -> String {
    format!("P{number}")
}

fn publication(number: u32) -> Value {
    let payload = json!({
        "policy_id": id(number),
        "title": format!("Travel expenses, part {number}"),
        "start_date": "2024-04-01",
        "description": prose(number.into(), &[10; SENTENCES]),
    });
    json!({ "type": "policy_start", "payload": payload })
}

/// Waits for the work that follows a start, an upgrade or a write.
fn wait_until_idle(node: &Node) -> anyhow::Result<()> {
    const IDLE_CPU_MS: f64 = 10.0;
    loop {
        let clock = CpuClock::read(node)?;
        std::thread::sleep(Duration::from_secs(1));
        if clock.elapsed(node)? < IDLE_CPU_MS {
            return Ok(());
        }
    }
}

fn copy_dir(from: &Path, to: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_dir(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(fs::set_permissions(to, fs::metadata(from)?.permissions())?)
}
