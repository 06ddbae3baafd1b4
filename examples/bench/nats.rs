//! Propagation and burst throughput beside NATS JetStream with SQLite receivers (`nats_baseline.py`), in alternating rounds.

use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::Context as _;
use fasti_tests::{Fasti, Node, free_port, wait_for};
use serde_json::{Value, json};

use crate::floor;
use crate::network::{self, round};

struct Broker(Child);

impl Drop for Broker {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub(crate) fn compare(fasti: &Fasti, receivers: usize, round_count: u8) -> anyhow::Result<Value> {
    let number = |value: &Value| value.as_f64().context("a measurement is missing");
    let (mut rounds, mut latencies, mut rates) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..round_count {
        let nats = baseline(receivers, &[])?;
        let p50 = number(&network::propagate(fasti, receivers)?["everywhere_ms"]["p50"])?;
        let rate = number(&network::burst(fasti, receivers)?["events_per_second"])?;
        latencies.push(p50 / number(&nats["p50_ms"])?);
        rates.push(rate / number(&nats["events_per_second"])?);
        rounds.push(json!({
            "fasti": { "p50_ms": p50, "events_per_second": rate },
            "nats": nats,
            "floor": { "p50_ms": floor::relay(receivers)?, "burst": floor::burst(receivers)? },
        }));
    }
    Ok(json!({
        "receivers": receivers,
        "median_latency_ratio": median(latencies),
        "median_throughput_ratio": median(rates),
        "rounds": rounds,
    }))
}

/// The latency until every other node has a publication, and until every office's system has committed it. Each figure is
/// the median of alternating rounds, and each ratio the median of the rounds' ratios.
/// Several versions take turns within each round, and each gets its own result.
pub(crate) fn latency(
    versions: &[Fasti],
    receivers: usize,
    round_count: u8,
) -> anyhow::Result<Vec<Value>> {
    let mut results = vec![Vec::new(); versions.len()];
    for _ in 0..round_count {
        let (nats, floor) = (baseline(receivers, &["--no-burst"])?, floor::relay(receivers)?);
        for (fasti, rounds) in versions.iter().zip(&mut results) {
            let nodes = network::propagate(fasti, receivers)?["everywhere_ms"].take();
            rounds.push(json!({
                "nats": nats,
                "nodes": { "p50_ms": nodes["p50"], "p99_ms": nodes["p99"] },
                "systems": webhooks(fasti, receivers)?,
                "floor": { "p50_ms": floor },
            }));
        }
    }
    results.iter().map(|rounds| summarize(rounds, receivers)).collect()
}

fn summarize(rounds: &[Value], receivers: usize) -> anyhow::Result<Value> {
    let column = |side: &str, percentile: &str| {
        let values = rounds.iter().map(|round| round[side][percentile].as_f64());
        values.collect::<Option<Vec<f64>>>().context("a measurement is missing")
    };
    let mut figures = json!({ "receivers": receivers });
    for percentile in ["p50_ms", "p99_ms"] {
        let nats = column("nats", percentile)?;
        for side in ["nodes", "systems"] {
            let times = column(side, percentile)?;
            let ratios = times.iter().zip(&nats).map(|(time, nats)| time / nats).collect();
            figures[percentile][format!("{side}_ratio")] = json!(median(ratios));
            figures[percentile][side] = json!(median(times));
        }
        figures[percentile]["nats"] = json!(median(nats));
    }
    figures["p50_ms"]["floor"] = json!(median(column("floor", "p50_ms")?));
    figures["rounds"] = json!(rounds);
    Ok(figures)
}

fn webhooks(fasti: &Fasti, receivers: usize) -> anyhow::Result<Value> {
    let (cluster, directory) = (network::cluster(fasti, receivers)?, tempfile::tempdir()?);
    let nodes = cluster.nodes.iter().map(Node::dir);
    output(python("webhooks.py").arg(directory.path()).args(nodes))
}

fn python(script: &str) -> Command {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("bench");
    let home = sources.join("../../target/tmp/nats-baseline");
    let environment = fasti_python::environment(&home, &sources.join("requirements.txt"));
    let mut command = Command::new(environment.join("bin/python"));
    command.arg("-B").arg(sources.join(script));
    command
}

fn output(script: &mut Command) -> anyhow::Result<Value> {
    let output = script.stderr(Stdio::inherit()).output()?;
    anyhow::ensure!(output.status.success(), "{script:?} failed: {}", output.status);
    Ok(serde_json::from_slice(&output.stdout)?)
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    round(values[values.len() / 2])
}

fn baseline(receivers: usize, flags: &[&str]) -> anyhow::Result<Value> {
    let (directory, port) = (tempfile::tempdir()?, free_port()?);
    let spawn = |program: &str| {
        Command::new(program)
            .args([
                "--jetstream",
                "--addr",
                "127.0.0.1",
                "--port",
                &port.to_string(),
                "--store_dir",
            ])
            .arg(directory.path())
            .stderr(Stdio::null())
            .spawn()
    };
    let broker = spawn("nats-server").or_else(|_| spawn("/usr/sbin/nats-server"));
    let _broker =
        Broker(broker.context("cannot start nats-server; install it with `.ci/setup nats`")?);
    wait_for("nats-server", || Ok(TcpStream::connect(("127.0.0.1", port)).is_ok()))?;
    let url = format!("nats://127.0.0.1:{port}");
    let mut script = python("nats_baseline.py");
    output(script.arg(url).arg(directory.path()).arg(receivers.to_string()).args(flags))
}
