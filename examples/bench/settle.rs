//! How soon a lone edit is settled and confirmed in a large network with one webhook per office, and the bytes that it takes.

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use fasti_sim::{Scenario, measure_settling};
use fasti_tests::{Cluster, Fasti, Node, System, wait_for};
use serde_json::{Value, json};

use crate::network::{metric, policy, round};

const OFFICES: usize = 40;
const ROUND_SECONDS: i64 = 15 * OFFICES as i64;
const EDITS: usize = 3;
/// Long enough for receipts and for the notices that do not wait for a round.
const WINDOW: Duration = Duration::from_secs(20);
/// Heartbeats take less than this in five seconds.
const QUIET_BYTES: f64 = 5_000.0;

/// Simulated offices with 40 ms links.
pub(crate) fn simulated(offices: usize) -> anyhow::Result<Value> {
    let file = "../crates/sim/scenarios/large/settle.toml";
    let mut scenario = Scenario::load(&Path::new(env!("CARGO_MANIFEST_DIR")).join(file))?;
    scenario.offices = offices;
    let rings = measure_settling(&scenario, 1)?;
    scenario.faults.hidden = 1.0;
    Ok(json!({ "offices": offices, "rings": rings, "one_hub": measure_settling(&scenario, 1)? }))
}

/// Real nodes. Bytes include heartbeats, and exclude TCP and Noise framing.
pub(crate) fn real(fasti: &Fasti) -> anyhow::Result<Value> {
    let mut cluster = Cluster::found(&fasti.clone().with_env("FASTI_FAULTS", "1"), "Office 0")?;
    // Admitted before any of them starts, so that they do not acknowledge each admission.
    for number in 1..OFFICES {
        let node = cluster.admit(&format!("Office {number}"))?;
        cluster.nodes.push(node);
    }
    for node in &mut cluster.nodes[1..] {
        node.start()?;
    }
    cluster.wait_until_equal()?;
    let without_webhooks = publication(&cluster, 0)?;
    let systems: Vec<System> = (0..OFFICES).map(|_| System::start(0)).collect::<Result<_, _>>()?;
    for (node, system) in cluster.nodes.iter().zip(&systems) {
        subscribe(fasti, node, system)?;
    }
    let measure = |number: u64| {
        let edits = (1..=EDITS)
            .map(|author| edit(&cluster, &systems, author, &format!("call-{number}-{author}")));
        let edits = edits.collect::<anyhow::Result<Vec<Value>>>()?;
        let figures =
            json!({ "edits": edits, "publication_bytes": publication(&cluster, number)? });
        eprintln!("{figures}");
        anyhow::Ok(figures)
    };
    let rings = measure(1)?;
    cut_branches_apart(&cluster)?;
    Ok(json!({
        "offices": OFFICES,
        "publication_bytes_without_webhooks": without_webhooks,
        "rings": rings,
        "one_hub": measure(2)?,
    }))
}

/// Leaves each office with one link, to the founder.
fn cut_branches_apart(cluster: &Cluster) -> anyhow::Result<()> {
    let branches: Vec<[usize; 1]> = (1..OFFICES).map(|at| [at]).collect();
    cluster.divide(&branches.iter().map(|branch| &branch[..]).collect::<Vec<_>>())?;
    wait_for("all branches to connect to the hub", || {
        sleep(Duration::from_secs(1));
        let status = cluster.nodes[0].api().get("/v1/status")?;
        Ok(status["peers"].as_array().context("the status has no peers")?.len() == OFFICES - 1)
    })?;
    Ok(())
}

/// Null if the edit is not settled and confirmed within the window.
fn edit(cluster: &Cluster, systems: &[System], author: usize, uid: &str) -> anyhow::Result<Value> {
    let api = cluster.nodes[author].api();
    let (before, began) = (wait_until_quiet(cluster)?, Instant::now());
    let event = json!({ "title": "Call", "start": "2030-01-01T09:00:00" });
    api.send("PUT", &format!("/v1/events/{uid}"), &event)?;
    let is_settled = |system: &System| {
        system.taken().events.get(uid).is_some_and(|(_, state, _)| state == "settled")
    };
    while !systems.iter().all(is_settled)
        || api.get(&format!("/v1/status?policy={uid}"))?["policy"]["confirmed_by"] != OFFICES
    {
        if began.elapsed() > WINDOW {
            return Ok(Value::Null);
        }
        sleep(Duration::from_millis(100));
    }
    Ok(json!({
        "seconds": round(began.elapsed().as_secs_f64()),
        "bytes_per_office": ((sent(cluster)? - before) / OFFICES as f64).round(),
    }))
}

fn publication(cluster: &Cluster, number: u64) -> anyhow::Result<f64> {
    let before = wait_until_quiet(cluster)?;
    cluster.nodes[0].api().send("POST", "/v1/publish", &policy(number))?;
    sleep(WINDOW);
    Ok(sent(cluster)? - before)
}

/// Waits until only heartbeats are sent and no round is near. Returns the bytes sent so far.
fn wait_until_quiet(cluster: &Cluster) -> anyhow::Result<f64> {
    let mut before = sent(cluster)?;
    for _ in 0..60 {
        sleep(Duration::from_secs(5));
        let (now, second) = (sent(cluster)?, jiff::Timestamp::now().as_second() % ROUND_SECONDS);
        if now - before < QUIET_BYTES && (5..ROUND_SECONDS - 25).contains(&second) {
            return Ok(now);
        }
        before = now;
    }
    anyhow::bail!("the network did not become quiet in five minutes")
}

fn sent(cluster: &Cluster) -> anyhow::Result<f64> {
    cluster.nodes.iter().map(|node| metric(node.api(), "fasti_bytes_out_total")).sum()
}

fn subscribe(fasti: &Fasti, node: &Node, system: &System) -> anyhow::Result<()> {
    let args = [
        "system",
        "add",
        "Schedule",
        &system.url,
        "--kind",
        "webhook",
        "--secret",
        system.secret(),
    ];
    fasti.call(node.dir(), &args).map(drop)
}
