//! Bytes on the network and on disk for one change.

use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use anyhow::Context as _;
use fasti_sim::{Options, Scenario, Stats};
use fasti_tests::{Cluster, Fasti, Node};
use serde_json::{Value, json};

use crate::network::policy;

const OFFICES: usize = 40;
const PUBLICATIONS: u32 = 1_000;

/// Bytes per ordinary edit in a simulated network, with one edit every 30 seconds for two round intervals. Includes
/// the rounds of acknowledgments, and excludes what the network sends without edits.
pub(crate) fn simulated(offices: usize) -> anyhow::Result<Value> {
    let (busy, idle) = simulate(edits_among(offices)?, Options::default())?;
    let bytes = (busy.bytes - idle.bytes) / busy.edits;
    Ok(json!({
        "offices": offices,
        "edits": busy.edits,
        "bytes_per_edit": bytes,
        "bytes_per_edit_and_office": bytes / offices as u64,
        "of_which_notices": (busy.notices - idle.notices) / busy.edits,
    }))
}

/// The bytes of one edit with a round of acknowledgments to itself. Their first copies are a lower bound for any routing that
/// gives every office every other one's acknowledgment in this format.
pub(crate) fn lone_edit() -> anyhow::Result<Value> {
    let mut scenario = edits_among(OFFICES)?;
    // After the round that follows startup.
    scenario.clients.from_second = scenario.seconds * 3 / 4;
    scenario.clients.edits_max = 1;
    let (busy, idle) = simulate(scenario, Options { measure: true, ..Options::default() })?;
    anyhow::ensure!(busy.edits == 1, "the simulator made {} edits", busy.edits);
    let (bytes, notices) = (busy.bytes - idle.bytes, busy.notices - idle.notices);
    let first_copies = busy.first_notice_bytes - idle.first_notice_bytes;
    Ok(json!({
        "offices": OFFICES,
        "bytes": bytes,
        "edit_and_poll": bytes - notices,
        "first_copies_of_acknowledgments": first_copies,
        "further_copies_and_frames": notices - first_copies,
    }))
}

/// A scenario that lasts two round intervals.
fn edits_among(offices: usize) -> anyhow::Result<Scenario> {
    let file = "../crates/sim/scenarios/large/edits.toml";
    let mut scenario = Scenario::load(&Path::new(env!("CARGO_MANIFEST_DIR")).join(file))?;
    let interval = 15 * offices as u64;
    (scenario.offices, scenario.seconds) = (offices, 2 * interval);
    scenario.heal_seconds = interval + 300;
    Ok(scenario)
}

/// Runs a scenario, then runs it for the same time without edits.
fn simulate(mut scenario: Scenario, options: Options) -> anyhow::Result<(Stats, Stats)> {
    let run = |scenario: &Scenario| -> anyhow::Result<Stats> {
        let outcome = fasti_sim::run(scenario, 1, options);
        outcome.result.map_err(|failure| anyhow::anyhow!("{failure}"))?;
        Ok(outcome.stats)
    };
    let busy = run(&scenario)?;
    scenario.seconds = busy.simulated_us / 1_000_000;
    scenario.clients.edit_every_ms = 0;
    Ok((busy, run(&scenario)?))
}

/// Bytes that a publisher and a receiver write to disk, including checkpoints, receipts and the audit log.
pub(crate) fn disk(fasti: &Fasti) -> anyhow::Result<Value> {
    let cluster = Cluster::of(fasti, &["Core", "Denver"])?;
    let before = [written(&cluster.nodes[0])?, written(&cluster.nodes[1])?];
    for number in 0..PUBLICATIONS {
        cluster.nodes[0].api().send("POST", "/v1/publish", &policy(number.into()))?;
        // Otherwise the receiver would share commits.
        sleep(Duration::from_millis(10));
    }
    cluster.wait_until_equal()?;
    let each = |at: usize| {
        anyhow::Ok((written(&cluster.nodes[at])? - before[at]) / u64::from(PUBLICATIONS))
    };
    Ok(
        json!({ "publisher_bytes_per_publication": each(0)?, "receiver_bytes_per_publication": each(1)? }),
    )
}

/// The bytes that a process has caused to be written to storage, in whole pages.
pub(crate) fn written(node: &Node) -> anyhow::Result<u64> {
    let counters =
        std::fs::read_to_string(format!("/proc/{}/io", node.pid().context("not running")?))?;
    let bytes = counters.lines().find_map(|line| line.strip_prefix("write_bytes: "));
    Ok(bytes.context("the system does not count written bytes")?.parse()?)
}
