//! `fasti subscription deliveries` and `fasti subscription replay`: list deliveries, and send them again.

use std::fmt::Write as _;

use fasti_api::path_segment;
use fasti_base::ids::OfficeId;
use fasti_replication::notice::systems::SystemState;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};

use super::health::{Systems, since, state};
use crate::args::{DeliveriesArgs, Moment, ReplayArgs, Status};
use crate::cli::calls::member::counted;
use crate::cli::client::{Client, parameters, read};
use crate::cli::print::{
    BOLD, Cell, DIM, GREEN, PLAIN, RED, YELLOW, cell, pretty, render, styled, table, word,
};
use crate::cli::response::Open;

pub(super) fn call(client: &Client, args: &DeliveriesArgs, json: bool) -> anyhow::Result<String> {
    if let Some(office) = &args.office {
        return of_office(client, office, json);
    }
    if args.body
        && let (Some(system), Some(event)) = (&args.system, &args.event)
    {
        let path = format!("/v1/deliveries/{}/{}", path_segment(system), path_segment(event));
        return render(&client.get(&path)?, json, body);
    }
    list(client, args, json)
}

#[derive(Deserialize)]
struct Deliveries {
    deliveries: Vec<Delivery>,
    next: Option<IgnoredAny>,
}

#[derive(Deserialize)]
struct Delivery {
    system: String,
    uid: String,
    #[serde(rename = "type")]
    kind: String,
    status: String,
    state: String,
    attempts: u32,
    since: Option<i64>,
    confirmed_at: Option<i64>,
    problem: Option<String>,
}

/// This office's deliveries.
fn list(client: &Client, args: &DeliveriesArgs, json: bool) -> anyhow::Result<String> {
    let status = args.status.map(|status| match status {
        Status::Pending => "pending",
        Status::Confirmed => "confirmed",
        Status::Dead => "dead",
        Status::Behind => "behind",
    });
    let filters = parameters(&[
        ("system", args.system.as_deref()),
        ("uid", args.event.as_deref()),
        ("status", status),
    ]);
    let response = client.get(&format!("/v1/deliveries?limit={}{filters}", args.limit))?;
    if json {
        return Ok(pretty(&response));
    }

    let Deliveries { deliveries, next } = read(&response)?;
    if deliveries.is_empty() && args.status.is_none() && args.event.is_none() {
        return Ok("all deliveries are confirmed at this office; list them with --status confirmed, or use --office NAME\n".into());
    }
    let columns = ["SYSTEM", "EVENT", "TYPE", "STATUS", "ATTEMPTS", "WHEN", ""];
    let mut out = table(columns, deliveries.iter().map(row).collect());
    if next.is_some() {
        let _ = writeln!(out, "{DIM}more deliveries follow; raise --limit{DIM:#}");
    }
    Ok(out)
}

fn row(delivery: &Delivery) -> [Cell; 7] {
    let style = match delivery.status.as_str() {
        "confirmed" => GREEN,
        "dead" => RED,
        "behind" => YELLOW,
        _ => PLAIN,
    };
    // The state describes the event, and not its delivery.
    let kind = match delivery.state.as_str() {
        state @ ("tentative" | "displaced") => format!("{} ({state})", delivery.kind),
        _ => delivery.kind.clone(),
    };
    [
        styled(&delivery.system, BOLD),
        cell(&delivery.uid),
        cell(kind),
        styled(&delivery.status, style),
        cell(delivery.attempts.to_string()),
        cell(since(delivery.confirmed_at.or(delivery.since))),
        styled(delivery.problem.as_deref().unwrap_or_default(), YELLOW),
    ]
}

#[derive(Deserialize)]
struct DeliveryBody {
    body: String,
}

/// The body that the system gets, indented if it is JSON.
fn body(DeliveryBody { body }: DeliveryBody) -> String {
    match serde_json::from_str::<Value>(&body) {
        Ok(json) => pretty(&json),
        Err(_) => body,
    }
}

/// The unconfirmed deliveries that an office last reported.
#[derive(Deserialize)]
struct OfficeDeliveries {
    deliveries: Vec<Unconfirmed>,
    /// The number of others, which it did not list.
    more: u64,
}

#[derive(Deserialize)]
struct Unconfirmed {
    office: OfficeId,
    system: String,
    state: Open<SystemState>,
    uid: Option<String>,
    since: i64,
}

fn of_office(client: &Client, office: &str, json: bool) -> anyhow::Result<String> {
    let response = client.get(&format!("/v1/deliveries?office={}", path_segment(office)))?;
    if json {
        return Ok(pretty(&response));
    }
    let OfficeDeliveries { deliveries, more } = read(&response)?;
    if deliveries.is_empty() {
        return Ok("all deliveries are confirmed, according to its node\n".into());
    }

    let systems: Systems = client.fetch("/v1/status")?;
    let rows = deliveries.iter().map(|delivery| unconfirmed_row(delivery, &systems));
    let mut out = table(["SYSTEM", "EVENT", "STATE", "UNCONFIRMED"], rows.collect());
    if more > 0 {
        let _ = writeln!(out, "{DIM}and {more} more that its node does not list{DIM:#}");
    }
    Ok(out)
}

fn unconfirmed_row(delivery: &Unconfirmed, systems: &Systems) -> [Cell; 4] {
    let event = delivery.uid.as_deref().unwrap_or("not stored here; ask that office");
    let health = match systems.dead_counts(delivery.office, &delivery.system) {
        Some(counts) => styled(format!("{} ({counts})", word(&delivery.state)), RED),
        None => state(&delivery.state),
    };
    [cell(&delivery.system), cell(event), health, cell(since(Some(delivery.since)))]
}

#[derive(Deserialize)]
struct Replayed {
    /// The number of deliveries that were queued at once.
    replayed: u64,
    /// The events that `--since` selects.
    events: Option<EventCount>,
}

#[derive(Deserialize)]
struct EventCount {
    count: u64,
    /// Whether the node stopped counting.
    more: bool,
}

pub(super) fn replay(client: &Client, args: &ReplayArgs, json: bool) -> anyhow::Result<String> {
    anyhow::ensure!(
        args.from.as_ref().is_none_or(|from| from.as_str() != "beginning"),
        "--from selects failed deliveries by time; to deliver all events again, use --since beginning"
    );

    let mut body = Map::new();
    for (name, value) in [
        ("uid", args.event.as_deref()),
        ("since", args.since.as_ref().map(Moment::as_str)),
        ("from", args.from.as_ref().map(Moment::as_str)),
        ("to", args.to.as_ref().map(Moment::as_str)),
    ] {
        if let Some(value) = value {
            body.insert(name.into(), json!(value));
        }
    }
    if args.cancel_unknown {
        body.insert("cancel_unknown".into(), json!(true));
    }

    let path = format!("/v1/subscriptions/{}/replay", path_segment(&args.system));
    let response = client.post(&path, &Value::Object(body))?;
    render(&response, json, |Replayed { replayed, events }| {
        if let Some(events) = events {
            format!("delivering {} again\n", amount(events))
        } else if args.cancel_unknown {
            "queued a cancellation; this node cannot verify the UID, so check the system\n".into()
        } else {
            format!("retrying {}\n", counted(replayed, "delivery", "deliveries"))
        }
    })
}

fn amount(EventCount { count, more }: EventCount) -> String {
    if more { format!("{count} or more events") } else { counted(count, "event", "events") }
}
