//! Nodes with their journal, beside nodes that commit everything to redb.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use fasti_tests::{Cluster, Fasti};
use serde_json::{Value, json};

use crate::network::{self, PUBLISHES};
use crate::traffic::written;

const ROUNDS: usize = 5;
/// A round ends when no node has written for this long.
const QUIET: Duration = Duration::from_secs(2);
const QUIET_CHECKS_MAX: usize = 10;

const FIGURES: [&str; 5] = ["p50_ms", "p99_ms", "cpu_ms", "written_kb", "burst_per_second"];

/// The medians of alternating rounds. CPU time and written bytes are per publication and node.
pub(crate) fn compare(fasti: &Fasti, receivers: usize) -> anyhow::Result<Value> {
    let mut rounds = [Vec::new(), Vec::new()];
    for _ in 0..ROUNDS {
        for (has_journal, rounds) in [true, false].into_iter().zip(&mut rounds) {
            rounds.push(measure(fasti, receivers, has_journal)?);
        }
    }
    let mut figures = json!({ "receivers": receivers });
    for (side, rounds) in ["on", "off"].into_iter().zip(rounds) {
        for (at, name) in FIGURES.into_iter().enumerate() {
            figures[side][name] = network::spread(rounds.iter().map(|round| round[at]).collect());
        }
    }
    Ok(figures)
}

fn measure(fasti: &Fasti, receivers: usize, has_journal: bool) -> anyhow::Result<[f64; 5]> {
    let cluster = start(fasti, receivers, has_journal)?;
    let bytes = || cluster.nodes.iter().map(written).sum::<anyhow::Result<u64>>();
    let before = bytes()?;
    let single = network::propagate_in(&cluster)?;
    // Receipts follow their publications, later in a larger network.
    let mut after = bytes()?;
    for _ in 0..QUIET_CHECKS_MAX {
        std::thread::sleep(QUIET);
        if std::mem::replace(&mut after, bytes()?) == after {
            break;
        }
    }
    let written = (after - before) as f64;
    for node in &cluster.nodes {
        let is_on = node.dir().join("fasti.journal").is_file();
        ensure!(is_on == has_journal, "the journal could not be switched");
    }
    drop(cluster);
    let burst = network::burst_in(&start(fasti, receivers, has_journal)?)?;
    let number = |value: &Value| value.as_f64().context("a measurement is missing");
    let commits = (PUBLISHES as usize * (receivers + 1)) as f64;
    Ok([
        number(&single["everywhere_ms"]["p50"])?,
        number(&single["everywhere_ms"]["p99"])?,
        number(&single["cpu_seconds_all_nodes"])? * 1e3 / commits,
        written / 1e3 / commits,
        number(&burst["events_per_second"])?,
    ])
}

/// A node that cannot create its journal commits to redb, so a directory under that name switches the journal off.
fn start(fasti: &Fasti, receivers: usize, has_journal: bool) -> anyhow::Result<Cluster> {
    let mut cluster = network::cluster(fasti, receivers)?;
    for node in &mut cluster.nodes {
        node.stop()?;
        if !has_journal {
            std::fs::create_dir(node.dir().join("fasti.journal"))?;
        }
        node.start()?;
    }
    cluster.wait_until_linked()?;
    cluster.wait_until_equal()?;
    Ok(cluster)
}
