//! `fasti subscription`: adds, edits, tests and removes subscriptions. A subscription connects this office to an external system,
//! such as a webhook or a synced calendar, to which the node delivers changes.

mod deliveries;
pub(super) mod health;
mod subscription;

use std::fmt::Write as _;

use anyhow::{Context as _, anyhow, bail};
use fasti_api::path_segment;
use fasti_model::command::{PlannedAction, PlannedChange, SyncPreview};
use fasti_model::systems::TargetKind;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use self::subscription::{Subscription, Subscriptions};
use super::attempts;
use super::member::{self, counted};
use crate::args::{FilterArgs, Secret, SystemArgs, SystemCall};
use crate::cli::ask;
use crate::cli::client::{Client, read};
use crate::cli::print::{
    self, DIM, YELLOW, cell, clean, optional_time, pretty, render, styled, table, warning, warnings,
};

pub(crate) fn call(client: &Client, call: SystemCall, json: bool) -> anyhow::Result<String> {
    match call {
        SystemCall::Add(args) => add(client, *args, json),
        SystemCall::List => render(&client.get("/v1/subscriptions")?, json, Subscriptions::table),
        SystemCall::Deliveries(args) => deliveries::call(client, &args, json),
        SystemCall::Attempts { name, event, errors, limit } => {
            attempts::list(client, &name, event.as_deref(), errors, limit, json)
        }
        SystemCall::Replay(args) => deliveries::replay(client, &args, json),
        SystemCall::Resolve { name, keep, dry_run } => resolve(client, &name, &keep, dry_run, json),
        SystemCall::Show { name } => render(&client.get(&path(&name))?, json, Subscription::card),
        SystemCall::Edit { name, new_name, url, filter, approved, from, keep_options: _ } => {
            let mut patch = request_body(client, &filter)?;
            address_options_by_path(&mut patch, &filter);
            if let Some(new_name) = new_name {
                patch.insert("name".into(), json!(new_name));
            }
            if let Some(url) = url {
                patch.insert("callback_url".into(), json!(url));
            }
            if let Some(approved) = approved {
                patch.insert("approved".into(), json!(approved));
            }
            if let Some(from) = from {
                patch.insert("start".into(), json!(from.as_str()));
            }
            edit(client, &name, &Value::Object(patch), json)
        }
        SystemCall::Pause { name } => edit(client, &name, &json!({ "paused": true }), json),
        SystemCall::Resume { name } => edit(client, &name, &json!({ "paused": false }), json),
        SystemCall::Remove { name } => remove(client, &name, json),
        SystemCall::Test { name } => test(client, &name, json),
        SystemCall::Check { name } => check(client, &name, json),
        SystemCall::Rotate { name } => rotate(client, &name, json),
    }
}

fn path(name: &str) -> String {
    format!("/v1/subscriptions/{}", path_segment(name))
}

fn add(client: &Client, args: SystemArgs, json: bool) -> anyhow::Result<String> {
    check_kind(&args)?;
    let mut body = request_body(client, &args.filter)?;
    body.insert("name".into(), json!(args.name));
    body.insert("callback_url".into(), json!(args.url));
    body.insert("approved".into(), json!(args.approved));
    body.insert("room".into(), json!(args.room));
    if let Some(from) = &args.from {
        body.insert("start".into(), json!(from.as_str()));
    }
    if let Some(Secret(secret)) = args.secret {
        let secret = if secret == "-" { ask::line()?.trim().to_owned() } else { secret };
        body.insert("secret".into(), json!(secret));
    }
    let body = Value::Object(body);

    if args.dry_run {
        let response = client.post("/v1/sync-preview", &body)?;
        return render(&response, json, |preview| first_sync(&preview));
    }
    let response = client.post("/v1/subscriptions", &body)?;
    warnings(&response);
    render(&response, json, Subscription::with_secret)
}

/// Refuses an HTTP URL that could be a feed's, because the API takes a `callback_url` for a webhook and sends it events.
fn check_kind(args: &SystemArgs) -> anyhow::Result<()> {
    let is_declared = args.filter.kind.is_some() || args.filter.format.is_some();
    if TargetKind::from_url(&args.url) == Some(TargetKind::Webhook) && !is_declared {
        bail!(
            "this URL could be a webhook or a feed; add --kind webhook to send this office's events to it, or --kind feed to import its events"
        );
    }
    Ok(())
}

/// The changes that the first sync with a calendar would make.
fn first_sync(preview: &SyncPreview) -> String {
    let label = |action| match action {
        PlannedAction::Delete => "delete remotely",
        PlannedAction::Update => "update remotely",
        PlannedAction::Create => "create remotely",
        PlannedAction::Import => "import",
        PlannedAction::Skip => "skip",
    };
    let row = |change: &PlannedChange| {
        let attendees = if change.has_attendees { "its attendees may be notified" } else { "" };
        let note = styled(change.problem.as_deref().unwrap_or(attendees), YELLOW);
        [cell(label(change.action)), cell(&change.title), cell(&change.uid), note]
    };

    if preview.counts.is_empty() {
        return "dry run: the first sync would change nothing\n".into();
    }
    let mut out = table(["ACTION", "TITLE", "UID", ""], preview.changes.iter().map(row).collect());
    let counts =
        preview.counts.iter().map(|(action, count)| format!("{count} to {}", label(*action)));
    let _ = writeln!(out, "dry run: {}", counts.collect::<Vec<_>>().join(", "));
    let unlisted =
        preview.counts.values().sum::<u64>().saturating_sub(preview.changes.len() as u64);
    if unlisted > 0 {
        let _ = writeln!(out, "{DIM}{unlisted} of them are not listed{DIM:#}");
    }
    out
}

/// The fields that adding and editing a subscription have in common: its filter, its format and its options.
fn request_body(client: &Client, args: &FilterArgs) -> anyhow::Result<Map<String, Value>> {
    let mut body = Map::new();
    for (name, values) in [("types", &args.types), ("calendars", &args.calendars)] {
        if let Some(values) = values {
            body.insert(name.into(), json!(values));
        }
    }
    if let Some(offices) = &args.offices {
        let ids = offices.iter().map(|name| Ok(member::find(client, name)?.office));
        body.insert("offices".into(), json!(ids.collect::<anyhow::Result<Vec<_>>>()?));
    }
    body.extend(args.format.as_ref().map(|format| ("format".to_owned(), json!(format))));
    body.extend(args.kind.as_ref().map(|kind| ("kind".to_owned(), json!(kind))));
    body.extend(args.direction.as_ref().map(|way| ("direction".to_owned(), json!(way))));

    let options = options(args)?;
    if options != json!({}) {
        body.insert("options".into(), options);
    }
    Ok(body)
}

/// The connector's options, including those that are read from files.
fn options(args: &FilterArgs) -> anyhow::Result<Value> {
    let mut options = args.options().map_err(|error| anyhow!(error))?;
    let pem_files =
        [("ca", &args.ca), ("client_cert", &args.client_cert), ("client_key", &args.client_key)];
    for (option, file) in pem_files {
        let Some(file) = file else { continue };
        let pem = std::fs::read_to_string(file);
        options[option] = json!(pem.with_context(|| format!("cannot read {}", file.display()))?);
    }
    if let Some(file) = &args.oauth {
        let text =
            std::fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
        options["oauth"] = serde_json::from_slice(&text)
            .with_context(|| format!("{} is not valid JSON", file.display()))?;
    }
    Ok(options)
}

/// Turns a patch's `options` into `set_options`, whose keys can be paths.
fn address_options_by_path(patch: &mut Map<String, Value>, args: &FilterArgs) {
    let Some(Value::Object(mut options)) = patch.remove("options") else { return };

    // A nested option is sent as a path, such as `headers/X-Key`, so that setting one header keeps the others.
    for option in args.options.iter().filter(|option| option.path.len() > 1) {
        let parent = &option.path[0];
        let is_parent_from_file = parent == "oauth" && args.oauth.is_some();
        if !is_parent_from_file {
            options.shift_remove(parent);
        }
        options.insert(option.path.join("/"), option.value.clone());
    }
    patch.insert("set_options".into(), Value::Object(options));
}

fn edit(client: &Client, name: &str, patch: &Value, json: bool) -> anyhow::Result<String> {
    let response = client.patch(&path(name), patch)?;
    warnings(&response);
    render(&response, json, Subscription::card)
}

fn rotate(client: &Client, name: &str, json: bool) -> anyhow::Result<String> {
    let response = client.post(&format!("{}/rotate", path(name)), &json!({}))?;
    render(&response, json, |subscription: Subscription| {
        let until = optional_time(subscription.old_secret_until);
        format!("the old secret is valid until {until}\n{}", subscription.with_secret())
    })
}

fn remove(client: &Client, name: &str, json: bool) -> anyhow::Result<String> {
    let path = path(name);
    let subscription: Subscription = client.fetch(&path)?;
    client.delete(&path)?;
    if subscription.url.starts_with("smtp") {
        warning(
            "no other subscription can cancel the invitations that this one sent; tell those guests if you remove them or cancel a meeting",
        );
    }

    let dropped = subscription.pending + subscription.dead;
    if json {
        return Ok(pretty(&json!({ "name": name, "dropped": dropped })));
    }
    let mut out = format!("removed subscription {}\n", clean(name));
    if dropped > 0 {
        let _ =
            writeln!(out, "dropped {}", counted(dropped, "queued delivery", "queued deliveries"));
    }
    Ok(out)
}

/// The events with held changes: changes in a synced calendar that look like an accident, and wait for an operator.
#[derive(Deserialize)]
struct HeldChanges {
    uids: Vec<String>,
}

/// `keep` names the side whose version wins.
fn resolve(
    client: &Client,
    name: &str,
    keep: &str,
    dry_run: bool,
    json: bool,
) -> anyhow::Result<String> {
    let body = json!({ "keep": keep, "dry_run": dry_run });
    let response = client.post(&format!("{}/resolve", path(name)), &body)?;
    if json {
        return Ok(pretty(&response));
    }

    let HeldChanges { uids } = read(&response)?;
    if uids.is_empty() {
        return Ok("no changes are held\n".into());
    }
    let outcome = match keep {
        _ if dry_run => "held (dry run)",
        "fasti" => "queued to be written back to the calendar",
        _ => "updated from the calendar",
    };
    let mut out = format!("{} {outcome}:\n", counted(uids.len() as u64, "event", "events"));
    for uid in &uids {
        let _ = writeln!(out, "  {}", clean(uid));
    }
    Ok(out)
}

#[derive(Deserialize)]
struct TestResult {
    delivered: bool,
    /// The system's response, if the test was delivered.
    answer: Option<String>,
    /// The error, if it was not.
    problem: Option<String>,
}

fn test(client: &Client, name: &str, json: bool) -> anyhow::Result<String> {
    let response = client.post(&format!("{}/test", path(name)), &json!({}))?;
    let result: TestResult = read(&response)?;
    if !result.delivered {
        bail!("not delivered: {}", result.problem.unwrap_or_default());
    }
    if json {
        return Ok(pretty(&response));
    }
    Ok(format!("delivered; the response was {}\n", clean(&result.answer.unwrap_or_default())))
}

#[derive(Deserialize)]
struct CheckResult {
    passed: bool,
    steps: Vec<CheckStep>,
}

#[derive(Deserialize)]
struct CheckStep {
    step: String,
    problem: Option<String>,
}

/// Prints all steps, and fails if any of them did.
fn check(client: &Client, name: &str, json: bool) -> anyhow::Result<String> {
    let response = client.post(&format!("{}/check", path(name)), &json!({}))?;
    let CheckResult { passed, steps } = read(&response)?;
    let out = if json { pretty(&response) } else { steps.iter().map(step_line).collect() };
    if passed {
        return Ok(out);
    }
    print::out(&out)?;
    bail!("some checks failed")
}

fn step_line(CheckStep { step, problem }: &CheckStep) -> String {
    match problem {
        Some(problem) => format!("FAILED  {}: {}\n", clean(step), clean(problem)),
        None => format!("ok      {}\n", clean(step)),
    }
}
