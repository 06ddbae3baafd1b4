//! `fasti resource`

use std::fmt::Write as _;

use fasti_api::path_segment;
use fasti_core::OfficeId;
use fasti_core::command::FreeView;
use fasti_core::resource::{Description, Terms};
use jiff::Timestamp;
use serde_json::{Map, Value, json};

use super::booking::span;
use super::member;
use super::room_zone::Resource;
use crate::args::{Duration, FreeArgs, Local, ResourceCall, TermsArgs, Zone};
use crate::cli::client::{Client, read};
use crate::cli::print::{DIM, YELLOW, cell, pretty, styled, table, word};

pub(crate) fn call(client: &Client, call: ResourceCall, json: bool) -> anyhow::Result<String> {
    let told = |answer: Value| {
        anyhow::Ok(if json { pretty(&answer) } else { resources(&[read(&answer)?]) })
    };
    match call {
        ResourceCall::Add { name, terms, owner } => {
            let mut body = wanted(&terms);
            body.insert("name".into(), json!(name));
            if let Some(owner) = owner {
                body.insert("owner".into(), json!(office(client, &owner)?));
            }
            told(client.post("/v1/resources", &Value::Object(body))?)
        }
        ResourceCall::List => {
            let answer = client.get("/v1/resources")?;
            if json {
                return Ok(pretty(&answer));
            }
            let all: Vec<Resource> = read(&answer["resources"])?;
            Ok(match all.is_empty() {
                true => "no resources; add one with fasti resource add NAME\n".into(),
                false => resources(&all),
            })
        }
        ResourceCall::Edit { resource, name, terms, owner } => {
            let mut body = wanted(&terms);
            if let Some(name) = name {
                body.insert("name".into(), json!(name));
            }
            if let Some(owner) = owner {
                body.insert("owner".into(), json!(office(client, &owner)?));
            }
            let path = format!("/v1/resources/{}", path_segment(&resource));
            let (answer, _) = client.ask("PATCH", &path, None, Some(&Value::Object(body)))?;
            told(answer)
        }
        ResourceCall::Free(args) => free(client, &args, json),
    }
}

fn wanted(terms: &TermsArgs) -> Map<String, Value> {
    let buffer = terms.buffer.map(|it| json!(it.seconds()));
    let named = [
        ("kind", terms.kind.as_ref().map(|it| json!(it))),
        ("capacity", terms.capacity.map(|it| json!(it))),
        ("before_s", buffer.clone()),
        ("after_s", buffer),
    ];
    named.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

/// The id of an office that people name.
fn office(client: &Client, name: &str) -> anyhow::Result<OfficeId> {
    Ok(member::find(client, name)?.office)
}

fn resources(all: &[Resource]) -> String {
    let row = |Resource { view: it, time_zone }: &Resource| {
        let Description { name, kind, terms: Terms { capacity, before, after } } = &it.description;
        let buffer = match before.max(after) {
            0 => String::new(),
            seconds => Duration::from_seconds(u64::from(*seconds)).to_string(),
        };
        [
            cell(name),
            cell(word(kind)),
            cell(capacity.to_string()),
            cell(buffer),
            cell(&it.owner.name),
            match it.owner.member {
                true => cell(""),
                false => styled("is no longer a member: set another --owner", YELLOW),
            },
            cell(time_zone.as_deref().unwrap_or("unknown")),
            cell(&it.address),
            cell(it.id.to_string()),
        ]
    };
    let names = ["NAME", "KIND", "CAPACITY", "BUFFER", "OWNER", "", "TIME ZONE", "INVITE AS", "ID"];
    table(names, all.iter().map(row).collect())
}

fn free(client: &Client, args: &FreeArgs, json: bool) -> anyhow::Result<String> {
    let zone = Zone::or_here(args.time_zone.as_ref());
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
    let answer = client.get(&path)?;
    if json {
        return Ok(pretty(&answer));
    }
    let all: Vec<FreeView> = read(&answer["free"])?;
    if all.is_empty() {
        return Ok("it is fully booked in that period; extend it with --to\n".into());
    }
    let mut out = String::new();
    for it in all {
        let _ = writeln!(out, "{}", span(&it.start, &it.end, &rules));
    }
    let _ = writeln!(out, "{DIM}times in {}{DIM:#}", zone.as_str());
    Ok(out)
}
