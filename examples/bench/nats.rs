//! Propagation and burst throughput beside NATS JetStream with SQLite receivers (`nats_baseline.py`), in alternating rounds.

use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::Context as _;
use fasti_tests::{Fasti, free_port, wait_for};
use serde_json::{Value, json};

use crate::floor;
use crate::network::{self, round};

const ROUNDS: usize = 7;

struct Broker(Child);

impl Drop for Broker {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub(crate) fn compare(fasti: &Fasti, receivers: usize) -> anyhow::Result<Value> {
    let number = |value: &Value| value.as_f64().context("a measurement is missing");
    let (mut rounds, mut latencies, mut rates) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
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

/// The medians, over alternating rounds, of both systems' latency percentiles.
pub(crate) fn latency(fasti: &Fasti, receivers: usize) -> anyhow::Result<Value> {
    let mut rounds = Vec::new();
    for _ in 0..ROUNDS {
        let nats = baseline(receivers, &["--no-burst"])?;
        rounds.push(json!({ "nats": nats, "fasti": network::propagate(fasti, receivers)? }));
    }
    let median_of = |pointer: &str| {
        let values: Option<Vec<f64>> =
            rounds.iter().map(|figures| figures.pointer(pointer)?.as_f64()).collect();
        values.map(median).context("a measurement is missing")
    };
    Ok(json!({
        "receivers": receivers,
        "p50_ms": { "fasti": median_of("/fasti/everywhere_ms/p50")?, "nats": median_of("/nats/p50_ms")? },
        "p99_ms": { "fasti": median_of("/fasti/everywhere_ms/p99")?, "nats": median_of("/nats/p99_ms")? },
        "rounds": rounds,
    }))
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    round(values[values.len() / 2])
}

fn baseline(receivers: usize, flags: &[&str]) -> anyhow::Result<Value> {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("bench");
    let home = sources.join("../../target/tmp/nats-baseline");
    let python = fasti_python::environment(&home, &sources.join("requirements.txt"));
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
    let output = Command::new(python.join("bin/python"))
        .arg(sources.join("nats_baseline.py"))
        .arg(format!("nats://127.0.0.1:{port}"))
        .arg(directory.path())
        .arg(receivers.to_string())
        .args(flags)
        .stderr(Stdio::inherit())
        .output()?;
    anyhow::ensure!(output.status.success(), "the baseline failed: {}", output.status);
    Ok(serde_json::from_slice(&output.stdout)?)
}
