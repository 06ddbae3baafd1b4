//! The network's Automerge document at a large size: policies of 20 kB in three versions, with real JavaScript clients.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::ensure;
use fasti_tests::{Cluster, Fasti, Node};
use serde_json::{Value, json};

use crate::large::memory;
use crate::network::{self, round};
use crate::network_document::{cpu_seconds, editing_url, restart, wait_until_idle};

const CLIENT: &str = include_str!("large_document.mjs");
const VERSIONS: u64 = 3;
const TEXT_BYTES: usize = 20_000;
/// Each version rewrites one sentence in this many.
const SENTENCES_PER_REWRITE: u64 = 40;
const POLICIES_PER_REQUEST: usize = 50;

const WORDS: &str = "the a each any every staff club office district manager board school parent coach applicant must may shall will \
    not submit approve review pay claim report keep return inspect sign publish funding grant receipt invoice permit equipment travel \
    record budget deadline within before after for from under with without and or unless if days weeks dollars percent annual written";

/// `beside` is the baseline: an earlier release, which writes the log and derives its own document from it.
pub(crate) fn measure(
    fasti: &Fasti,
    beside: Option<&Fasti>,
    policies: u64,
) -> anyhow::Result<Value> {
    let mut cluster = Cluster::found(beside.unwrap_or(fasti), "Core")?;
    let node = &mut cluster.nodes[0];
    populate(node, policies)?;
    let mut figures = json!({ "policies": policies });

    if beside.is_some() {
        figures["beside_build"] = rebuild(node, None)?;
    }
    figures["build"] = rebuild(node, Some(fasti))?;

    for task in ["download", "stock_sync", "sync_and_drafts"] {
        eprintln!("large-document: {task}");
        restart(node)?;
        wait_until_idle(node)?;
        figures[task] = run_client(node, task, policies)?;
    }
    Ok(figures)
}

fn populate(node: &Node, policies: u64) -> anyhow::Result<()> {
    let numbers: Vec<u64> = (0..policies).collect();
    for version in 0..VERSIONS {
        for batch in numbers.chunks(POLICIES_PER_REQUEST) {
            let publications = batch.iter().map(|number| {
                let mut publication = network::policy(*number);
                publication["payload"]["description"] = json!(text(*number, version));
                publication
            });
            node.api().send("POST", "/v1/publish", &publications.collect())?;
        }
    }
    Ok(())
}

/// Paragraphs of five sentences.
fn text(policy: u64, version: u64) -> String {
    let words: Vec<&str> = WORDS.split_whitespace().collect();
    let mut text = String::new();
    for number in 0.. {
        if text.len() >= TEXT_BYTES {
            break;
        }
        let rewritten_in = number % SENTENCES_PER_REWRITE;
        let is_rewritten = (1..=version).contains(&rewritten_in);

        text += &sentence(&words, (policy << 32) + (number << 1) + u64::from(is_rewritten));
        text += if number % 5 == 4 { "\n\n" } else { " " };
    }
    text.trim_end().to_owned()
}

fn sentence(words: &[&str], seed: u64) -> String {
    let mut state = seed;
    let mut sentence = String::from("Then");
    for _ in 0..14 {
        // Knuth's linear congruential generator.
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        sentence += " ";
        sentence += words[(state >> 33) as usize % words.len()];
    }
    sentence + "."
}

/// Derives the document from the log again, after an upgrade to `program` if there is one.
fn rebuild(node: &mut Node, program: Option<&Fasti>) -> anyhow::Result<Value> {
    node.stop()?;
    if let Some(program) = program {
        node.upgrade_to(program);
    }
    let _ = std::fs::remove_file(node.dir().join("automerge-network.redb"));
    node.start()?;

    wait_until_idle(node)?;
    Ok(json!({
        "state": node.api().get("/v1/status")?["automerge"]["state"],
        "cpu_seconds": round(cpu_seconds(node)?),
        "peak_mb": memory(node)?.1 / 1_000_000,
    }))
}

/// Runs one of the tasks in `large_document.mjs`.
fn run_client(node: &Node, task: &str, policies: u64) -> anyhow::Result<Value> {
    let (http, token) = node.api().address();
    let url = editing_url(node)?;
    let input =
        json!({ "task": task, "http": http, "token": token, "url": url, "policyCount": policies });

    let began = Instant::now();
    let cpu_before = cpu_seconds(node)?;
    let output = Command::new("node")
        .args(["--input-type=module", "--eval", CLIENT])
        .env("FASTI_BENCH_TASK", input.to_string())
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("javascript"))
        .stderr(Stdio::inherit())
        .output()?;
    ensure!(output.status.success(), "the client failed in {task}");

    Ok(json!({
        "seconds": round(began.elapsed().as_secs_f64()),
        "node_cpu_seconds": round(cpu_seconds(node)? - cpu_before),
        "node_peak_mb": memory(node)?.1 / 1_000_000,
        "client": serde_json::from_slice::<Value>(&output.stdout)?,
    }))
}
