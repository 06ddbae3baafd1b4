//! `fasti subscription attempts`: the node's recent attempts to deliver events to one external system.

use std::fmt::Write as _;

use fasti_api::path_segment;
use serde::Deserialize;

use crate::cli::client::{Client, parameters};
use crate::cli::print::{Cell, DIM, GREEN, RED, YELLOW, cell, render, styled, table, time};

#[derive(Deserialize)]
struct Attempts {
    attempts: Vec<Attempt>,
    next: Option<String>,
}

#[derive(Deserialize)]
struct Attempt {
    time: i64,
    uid: Option<String>,
    #[serde(rename = "type")]
    kind: String,
    version: u64,
    status: String,
    http_status: Option<u16>,
    duration_ms: u64,
    error: Option<String>,
    /// Whether the system has confirmed the event since.
    resolved: bool,
}

pub(super) fn list(
    client: &Client,
    name: &str,
    event: Option<&str>,
    errors: bool,
    limit: usize,
    json: bool,
) -> anyhow::Result<String> {
    let name = path_segment(name);
    let of_event = parameters(&[("uid", event)]);
    let path = format!("/v1/subscriptions/{name}/attempts?errors={errors}&limit={limit}{of_event}");
    render(&client.get(&path)?, json, describe)
}

fn describe(Attempts { attempts, next }: Attempts) -> String {
    if attempts.is_empty() {
        return "no matching attempts; the log has recent ones since the node started\n".into();
    }
    let columns = ["TIME", "EVENT", "TYPE", "VERSION", "STATUS", "HTTP", "DURATION", ""];
    let mut out = table(columns, attempts.iter().map(row).collect());
    if next.is_some() {
        let _ = writeln!(out, "{DIM}older attempts follow; raise --limit{DIM:#}");
    }
    out
}

fn row(attempt: &Attempt) -> [Cell; 8] {
    let style = match attempt.status.as_str() {
        "confirmed" => GREEN,
        "failed" => RED,
        _ => YELLOW,
    };
    let error = attempt.error.as_deref().unwrap_or_default();
    let note = if attempt.resolved { " (confirmed since)" } else { "" };
    [
        cell(time(attempt.time)),
        cell(attempt.uid.as_deref().unwrap_or("(removed or confidential)")),
        cell(&attempt.kind),
        cell(attempt.version.to_string()),
        styled(&attempt.status, style),
        cell(attempt.http_status.map(|status| status.to_string()).unwrap_or_default()),
        cell(format!("{} ms", attempt.duration_ms)),
        cell(format!("{error}{note}")),
    ]
}
