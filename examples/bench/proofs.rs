//! Reports and proofs for one policy in a log with many unrelated entries, before and after a removal.

use std::path::Path;
use std::process::Stdio;
use std::time::Instant;

use anyhow::Context as _;
use fasti_tests::{Cluster, Fasti, Node};
use serde_json::{Map, Value, json};

use crate::decades::{OFFICES, Past};
use crate::large::memory;
use crate::network::round;

/// Approved before and after all unrelated entries.
const POLICIES: [&str; 2] = ["Old", "New"];

pub(crate) fn measure(fasti: &Fasti, edits: u64) -> anyhow::Result<Value> {
    let mut cluster = Cluster::found(fasti, "Core")?;
    cluster.nodes[0].stop()?;
    let mut past = Past::of(cluster.nodes[0].dir())?;
    past.approve(POLICIES[0])?;
    past.grow(edits)?;
    past.approve(POLICIES[1])?;
    let removed = past.first_office();
    drop(past);
    let file = cluster.root().join("report.fasti");
    let node = &mut cluster.nodes[0];
    node.start()?;

    let mut figures = Map::new();
    let mut note = |name: &str, value: Value| {
        eprintln!("{name}: {value}");
        figures.insert(name.into(), value);
    };
    note("entries", node.api().get("/v1/status")?["entries"].clone());
    note("now", queries(node, "")?);
    let before = jiff::Timestamp::now();
    node.call(&["member", "remove", &removed.to_string(), "--yes"])?;
    note("after_removal", queries(node, "")?);
    note("as_of_before_removal", queries(node, &format!("&as_of={before}"))?);
    note("peak_rss_bytes", json!(memory(node)?.1));

    let began = Instant::now();
    let mut export =
        fasti.command(node.dir(), &["report", "--policy", POLICIES[0], "--format", "bundle"]);
    anyhow::ensure!(export.stdout(std::fs::File::create(&file)?).status()?.success(), "no bundle");
    let (seconds, bytes) = (round(began.elapsed().as_secs_f64()), file.metadata()?.len());
    note(
        "bundle",
        json!({ "seconds": seconds, "bytes": bytes, "peak_rss_bytes": memory(node)?.1 }),
    );
    node.stop()?;
    note("verify", verify(fasti, node.dir(), &file)?);
    Ok(Value::Object(figures))
}

/// The slowest report and the slowest short proof.
fn queries(node: &Node, as_of: &str) -> anyhow::Result<Value> {
    let (mut report_ms, mut proof_ms, mut proof_bytes) = (0.0_f64, 0.0_f64, 0);
    for policy in POLICIES {
        let path = format!("/v1/report?policy={policy}{as_of}");
        let began = Instant::now();
        let report = node.api().get(&path)?;
        report_ms = report_ms.max(began.elapsed().as_secs_f64() * 1e3);
        let offices =
            report["policies"][0]["versions"][0]["offices"].as_array().context("no version")?;
        let received = offices.iter().filter(|office| !office["received"].is_null()).count();
        anyhow::ensure!(received == usize::from(OFFICES) + 1, "{report}");

        let began = Instant::now();
        let bytes = node.api().bytes(&format!("{path}&format=receipts"))?;
        proof_ms = proof_ms.max(began.elapsed().as_secs_f64() * 1e3);
        proof_bytes = proof_bytes.max(bytes.len());
        let proven = fasti_model::receipt_proof::ReceiptProof::decode(&bytes)?.verify()?;
        anyhow::ensure!(proven.entries[0].claims.len() == usize::from(OFFICES), "{proven:?}");
    }
    Ok(
        json!({ "report_ms": round(report_ms), "proof_ms": round(proof_ms), "proof_bytes": proof_bytes }),
    )
}

/// Runs `fasti report verify`, and samples its peak memory until it exits.
fn verify(fasti: &Fasti, dir: &Path, file: &Path) -> anyhow::Result<Value> {
    let began = Instant::now();
    let mut child =
        fasti.command(dir, &["report", "verify"]).arg(file).stdout(Stdio::null()).spawn()?;
    let mut peak_kib = 0_u64;
    let status = loop {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", child.id())).unwrap_or_default();
        let peak =
            status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.split_whitespace().next());
        peak_kib = peak.and_then(|kib| kib.parse().ok()).unwrap_or(peak_kib);
        if let Some(status) = child.try_wait()? {
            break status;
        }
        std::thread::sleep(std::time::Duration::from_millis(20));
    };
    anyhow::ensure!(status.success(), "the bundle does not verify");
    Ok(
        json!({ "seconds": round(began.elapsed().as_secs_f64()), "peak_rss_bytes": peak_kib * 1024 }),
    )
}
