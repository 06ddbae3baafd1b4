//! `fasti resource`: the rooms, vehicles and people that can be booked. Each is owned by one office, which settles its bookings.

use std::fmt::Write as _;

use fasti_api::path_segment;
use fasti_model::command::FreeView;
use fasti_replication::bodies::resource::Terms;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::booking::span;
use super::member;
use super::office_zone;
use super::room_zone::{Resource, Resources};
use crate::args::{Duration, FreeArgs, Local, ResourceCall, TermsArgs};
use crate::cli::client::{Client, read};
use crate::cli::print::{Cell, DIM, YELLOW, cell, pretty, render, render_write, styled, table};

pub(crate) fn call(client: &Client, call: ResourceCall, json: bool) -> anyhow::Result<String> {
    match call {
        ResourceCall::Add { name, terms, owner } => {
            let body = request_body(client, Some(name), &terms, owner)?;
            let response = client.post("/v1/resources", &body)?;
            render(&response, json, |resource| describe(&[resource]))
        }
        ResourceCall::List => render(&client.get("/v1/resources")?, json, list),
        ResourceCall::Edit { resource, name, terms, retired, owner } => {
            let mut body = request_body(client, name, &terms, owner)?;
            if let Some(retired) = retired {
                body["retired"] = json!(retired);
            }
            let path = format!("/v1/resources/{}", path_segment(&resource));
            render_write(&client.patch(&path, &body)?, json, |resource| describe(&[resource]))
        }
        ResourceCall::Free(args) => free(client, &args, json),
    }
}

/// The fields that the options set.
fn request_body(
    client: &Client,
    name: Option<String>,
    terms: &TermsArgs,
    owner: Option<String>,
) -> anyhow::Result<Value> {
    let mut body = Map::new();
    if let Some(kind) = &terms.kind {
        body.insert("kind".into(), json!(kind));
    }
    if let Some(capacity) = terms.capacity {
        body.insert("capacity".into(), json!(capacity));
    }
    if let Some(buffer) = terms.buffer {
        body.insert("before_s".into(), json!(buffer.seconds()));
        body.insert("after_s".into(), json!(buffer.seconds()));
    }
    if let Some(name) = name {
        body.insert("name".into(), json!(name));
    }
    if let Some(owner) = owner {
        body.insert("owner".into(), json!(member::find(client, &owner)?.office));
    }
    Ok(Value::Object(body))
}

fn list(Resources { resources }: Resources) -> String {
    match resources.is_empty() {
        true => "no resources; add one with fasti resource add NAME\n".into(),
        false => describe(&resources),
    }
}

fn describe(resources: &[Resource]) -> String {
    let names = ["NAME", "KIND", "CAPACITY", "BUFFER", "OWNER", "", "TIME ZONE", "INVITE AS", "ID"];
    table(names, resources.iter().map(row).collect())
}

fn row(resource: &Resource) -> [Cell; 9] {
    let Terms { capacity, before, after } = resource.terms;
    let buffer = match before.max(after) {
        0 => String::new(),
        seconds => Duration::from_seconds(u64::from(seconds)).to_string(),
    };
    let owner_note = match resource.owner.member {
        true => cell(""),
        false => styled("is no longer a member: set another --owner", YELLOW),
    };
    [
        cell(&resource.name),
        if resource.retired {
            styled(format!("retired {}", resource.kind), DIM)
        } else {
            cell(&resource.kind)
        },
        cell(capacity.to_string()),
        cell(buffer),
        cell(&resource.owner.name),
        owner_note,
        cell(resource.time_zone.as_deref().unwrap_or("unknown")),
        cell(&resource.address),
        cell(&resource.id),
    ]
}

#[derive(Deserialize)]
struct FreePeriods {
    free: Vec<FreeView>,
}

fn free(client: &Client, args: &FreeArgs, json: bool) -> anyhow::Result<String> {
    let zone = office_zone::choose(client, args.time_zone.as_ref());
    let rules = zone.rules();
    let today = || Local::from(rules.to_datetime(Timestamp::now()).date());
    let from = args.from.clone().unwrap_or_else(today);
    let to = args.to.as_ref().unwrap_or(&from).end(&rules)?.to_string();
    let from = from.start(&rules)?.to_string();
    let path = format!(
        "/v1/resources/{}/free?from={}&to={}",
        path_segment(&args.resource),
        path_segment(&from),
        path_segment(&to)
    );
    let response = client.get(&path)?;
    if json {
        return Ok(pretty(&response));
    }

    let FreePeriods { free } = read(&response)?;
    if free.is_empty() {
        return Ok("it is fully booked in that period; extend it with --to\n".into());
    }
    let mut out = String::new();
    for period in free {
        let _ = writeln!(out, "{}", span(&period.start, &period.end, &rules));
    }
    let _ = writeln!(out, "{DIM}times in {}{DIM:#}", zone.as_str());
    Ok(out)
}
