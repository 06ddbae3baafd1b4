//! `fasti system`

use std::fmt::Write as _;

use anyhow::{Context as _, anyhow};
use fasti_api::path_segment;
use fasti_core::OfficeId;
use fasti_core::command::{
    DeliveryStatus, DeliveryView, NodeSummary, PlannedAction, PlannedChange, SubscriptionView,
    SyncPreview, UnconfirmedView,
};
use fasti_core::outbox::{Filter, SystemState, TargetKind};
use jiff::Timestamp;
use serde_json::{Map, Value, json};

use super::{attempts, member};
use crate::args::{
    DeliveriesArgs, FilterArgs, Moment, ReplayArgs, Secret, Status, SystemArgs, SystemCall,
};
use crate::cli::ask;
use crate::cli::client::{Client, parameters, read};
use crate::cli::print::{
    BOLD, Cell, DIM, GREEN, PLAIN, RED, YELLOW, ago, card, cell, clean, plain, pretty, styled,
    table, time, warning, warnings, word,
};

fn add(client: &Client, args: SystemArgs, json: bool) -> anyhow::Result<String> {
    let mut body = wanted(client, &args.filter)?;
    body.insert("name".into(), json!(args.name));
    body.insert("callback_url".into(), json!(args.url));
    body.insert("approved".into(), json!(args.approved));
    body.insert("room".into(), json!(args.room));
    body.insert("start".into(), json!(args.from.as_str()));
    if let Some(Secret(secret)) = args.secret {
        let secret = if secret == "-" { ask::line()?.trim().to_owned() } else { secret };
        body.insert("secret".into(), json!(secret));
    }
    if args.dry_run {
        let answer = client.post("/v1/sync-preview", &Value::Object(body))?;
        return Ok(if json { pretty(&answer) } else { previewed(&read(&answer)?) });
    }
    let answer = client.post("/v1/subscriptions", &Value::Object(body))?;
    warnings(&answer);
    if json { Ok(pretty(&answer)) } else { with_secret(&answer) }
}

fn previewed(preview: &SyncPreview) -> String {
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

/// What filters and options come to in a request.
fn wanted(client: &Client, args: &FilterArgs) -> anyhow::Result<Map<String, Value>> {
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
    if options != json!({}) {
        body.insert("options".into(), options);
    }
    Ok(body)
}

/// Which way events flow, as a phrase that the URL completes.
fn direction(subscription: &Value) -> &'static str {
    match subscription["direction"].as_str() {
        Some("send") => "sends events to",
        Some("receive") => "imports events from",
        Some("both") => "syncs both ways with",
        // A 0.1 node does not say.
        _ => "connects to",
    }
}

fn resolved(answer: &Value, keep: &str, dry_run: bool) -> anyhow::Result<String> {
    let uids: Vec<String> = read(&answer["uids"])?;
    if uids.is_empty() {
        return Ok("no changes are held\n".into());
    }
    let outcome = match keep {
        _ if dry_run => "held (dry run)",
        "fasti" => "queued to be written back to the calendar",
        _ => "updated from the calendar",
    };
    let mut out = format!("{} {outcome}:\n", member::counted(uids.len() as u64, "event", "events"));
    for uid in &uids {
        let _ = writeln!(out, "  {}", clean(uid));
    }
    Ok(out)
}

fn with_secret(answer: &Value) -> anyhow::Result<String> {
    let SubscriptionView { name, url, filter, .. } = read(answer)?;
    let mut out = format!("{}: {} {}\n", clean(&name), direction(answer), clean(&url));
    if !filter.calendars.is_empty() {
        let _ = writeln!(out, "calendars: {}", clean(&Vec::from_iter(filter.calendars).join(", ")));
    }
    out.push_str(&missing_note(answer));
    // Others have a log-in of their own, and check no signatures.
    if TargetKind::from_scheme(&url) == Some(TargetKind::Webhook) && answer["kind"] != "feed" {
        let secret = plain(&answer["secret"]);
        let _ = writeln!(out, "secret (shown only once):\n{secret}");
    }
    Ok(out)
}

/// The line about the policies that a new or edited subscription does not get. Empty if there are none.
fn missing_note(subscription: &Value) -> String {
    match subscription["missing"]["message"].as_str() {
        Some(message) => format!("{YELLOW}{}{YELLOW:#}\n", clean(message)),
        None => String::new(),
    }
}

fn remove(client: &Client, name: &str, json: bool) -> anyhow::Result<String> {
    let path = format!("/v1/subscriptions/{}", path_segment(name));
    let subscription: SubscriptionView = read(&client.get(&path)?)?;
    client.ask("DELETE", &path, None, None)?;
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
        let _ = writeln!(
            out,
            "dropped {}",
            member::counted(dropped, "queued delivery", "queued deliveries")
        );
    }
    Ok(out)
}

pub(crate) fn call(client: &Client, call: SystemCall, json: bool) -> anyhow::Result<String> {
    let path = |name: &str| format!("/v1/subscriptions/{}", path_segment(name));
    let edited = |name: &str, body: Map<String, Value>| {
        let (answer, _) = client.ask("PATCH", &path(name), None, Some(&Value::Object(body)))?;
        warnings(&answer);
        if json { Ok(pretty(&answer)) } else { shown(&answer) }
    };
    match call {
        SystemCall::Add(args) => add(client, *args, json),
        SystemCall::List => list(client, json),
        SystemCall::Deliveries(args) => deliveries(client, &args, json),
        SystemCall::Attempts { name, event, errors, limit } => {
            attempts::list(client, &name, event.as_deref(), errors, limit, json)
        }
        SystemCall::Replay(args) => replay(client, &args, json),
        SystemCall::Resolve { name, keep, dry_run } => {
            let body = json!({ "keep": keep, "dry_run": dry_run });
            let answer = client.post(&format!("{}/resolve", path(&name)), &body)?;
            if json { Ok(pretty(&answer)) } else { resolved(&answer, &keep, dry_run) }
        }
        SystemCall::Show { name } => {
            let answer = client.get(&path(&name))?;
            if json { Ok(pretty(&answer)) } else { shown(&answer) }
        }
        SystemCall::Edit { name, new_name, url, filter, approved, keep_options } => {
            let mut body = wanted(client, &filter)?;
            if keep_options && let Some(Value::Object(mut options)) = body.remove("options") {
                // Send paths, so that setting one header keeps the others.
                for option in filter.options.iter().filter(|option| option.path.len() > 1) {
                    if option.path[0] != "oauth" || filter.oauth.is_none() {
                        options.shift_remove(&option.path[0]);
                    }
                    options.insert(option.path.join("/"), option.value.clone());
                }
                body.insert("set_options".into(), Value::Object(options));
            }
            let others = [
                ("name", new_name.map(|it| json!(it))),
                ("callback_url", url.map(|it| json!(it))),
                ("approved", approved.map(|it| json!(it))),
            ];
            let others = others.into_iter().filter_map(|(field, it)| Some((field.into(), it?)));
            body.extend(others);
            edited(&name, body)
        }
        SystemCall::Pause { name } => {
            edited(&name, Map::from_iter([("paused".into(), json!(true))]))
        }
        SystemCall::Resume { name } => {
            edited(&name, Map::from_iter([("paused".into(), json!(false))]))
        }
        SystemCall::Remove { name } => remove(client, &name, json),
        SystemCall::Test { name } => {
            let answer = client.post(&format!("{}/test", path(&name)), &json!({}))?;
            if answer["delivered"] != json!(true) {
                return Err(anyhow!("not delivered: {}", plain(&answer["problem"])));
            }
            let text =
                format!("delivered; the response was {}\n", clean(&plain(&answer["answer"])));
            Ok(if json { pretty(&answer) } else { text })
        }
        SystemCall::Check { name } => {
            checked(&client.post(&format!("{}/check", path(&name)), &json!({}))?, json)
        }
        SystemCall::Rotate { name } => {
            let answer = client.post(&format!("{}/rotate", path(&name)), &json!({}))?;
            if json {
                return Ok(pretty(&answer));
            }
            let until = answer["old_secret_until"].as_i64().map(time).unwrap_or_default();
            Ok(format!("the old secret is valid until {until}\n{}", with_secret(&answer)?))
        }
    }
}

fn checked(answer: &Value, json: bool) -> anyhow::Result<String> {
    let mut out = String::new();
    for it in answer["steps"].as_array().into_iter().flatten() {
        let step = clean(&plain(&it["step"]));
        let _ = match it["problem"].as_str() {
            Some(problem) => writeln!(out, "FAILED  {step}: {}", clean(problem)),
            None => writeln!(out, "ok      {step}"),
        };
    }
    let out = if json { pretty(answer) } else { out };
    if answer["passed"] == true {
        return Ok(out);
    }
    crate::cli::print::out(&out)?;
    Err(anyhow!("some checks failed"))
}

fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let answer = client.get("/v1/subscriptions")?;
    if json {
        return Ok(pretty(&answer));
    }
    let all: Vec<SubscriptionView> = read(&answer["subscriptions"])?;
    if all.is_empty() {
        return Ok(
            "no subscriptions at this office; add one with fasti subscription add NAME URL\n"
                .into(),
        );
    }
    let row = |(index, it): (usize, &SubscriptionView)| {
        [
            cell(&it.name),
            state(it.state),
            cell(it.pending.to_string()),
            dead(it.dead),
            cell(since(it.unconfirmed_since)),
            cell(&it.url),
            cell(answer["subscriptions"][index]["direction"].as_str().unwrap_or_default()),
            styled(it.problem.as_deref().unwrap_or_default(), YELLOW),
        ]
    };
    let names = ["NAME", "STATE", "PENDING", "DEAD", "UNCONFIRMED", "URL", "DIRECTION", ""];
    Ok(table(names, all.iter().enumerate().map(row).collect()))
}

pub(crate) fn state(state: SystemState) -> Cell {
    let style = match state {
        SystemState::Active => GREEN,
        SystemState::Failing | SystemState::Gone => RED,
        SystemState::Paused => YELLOW,
    };
    styled(word(state), style)
}

pub(crate) fn dead(count: u64) -> Cell {
    styled(count.to_string(), if count > 0 { RED } else { PLAIN })
}

/// How long ago; nothing if never.
pub(crate) fn since(milliseconds: Option<i64>) -> String {
    milliseconds.map(|it| ago(it, Timestamp::now())).unwrap_or_default()
}

fn shown(answer: &Value) -> anyhow::Result<String> {
    let it: SubscriptionView = read(answer)?;
    let Filter { types, calendars, offices, approved, room } = &it.filter;
    let listed = |values: Vec<String>| {
        cell(if values.is_empty() { "all".into() } else { values.join(", ") })
    };
    let target =
        fasti_core::outbox::Target { url: it.url.clone(), options: answer["options"].to_string() };
    let versions = match (target.shows_effective(), answer["options"]["proposals"] == false) {
        _ if *approved => "approved versions only",
        (true, true) => "adopted terms only",
        (true, false) => "effective versions and first proposals",
        (false, true) => "every edit of adopted policies, approved or not",
        (false, false) => "every edit, approved or not",
    };
    let mut facts = vec![
        ("state", state(it.state)),
        ("url", cell(&it.url)),
        ("direction", cell(format!("{} this URL", direction(answer)))),
        ("types", listed(types.iter().cloned().collect())),
        ("calendars", listed(calendars.iter().cloned().collect())),
        ("offices", listed(offices.iter().map(ToString::to_string).collect())),
        ("policies", cell(versions)),
        ("pending", cell(it.pending.to_string())),
        ("dead", dead(it.dead)),
        ("confirmed", cell(format!("{} since the node started", it.confirmed))),
        ("failed", cell(format!("{} attempts since the node started", it.failed))),
        // What they mean is for who delivers to say.
        ("options", cell(answer["options"].to_string())),
        ("id", cell(it.id.to_string())),
    ];
    if answer["format"] == "plain" {
        facts.insert(2, ("format", cell("plain")));
    }
    if let Some(room) = room {
        facts.push(("room", cell(room.to_string())));
    }
    if it.backlog {
        facts.push(("backlog", cell("existing events are still being queued")));
    }
    if let Some(problem) = &it.problem {
        facts.push(("problem", styled(problem, YELLOW)));
    }
    Ok(card(&it.name, facts) + &missing_note(answer))
}

fn deliveries(client: &Client, args: &DeliveriesArgs, json: bool) -> anyhow::Result<String> {
    if let Some(office) = &args.office {
        return of_office(client, office, json);
    }
    if let (true, Some(system), Some(event)) = (args.body, &args.system, &args.event) {
        let (system, event) = (path_segment(system), path_segment(event));
        let answer = client.get(&format!("/v1/deliveries/{system}/{event}"))?;
        return Ok(if json { pretty(&answer) } else { body(&answer) });
    }
    let mut query = format!("?limit={}", args.limit);
    let status = args.status.map(|it| match it {
        Status::Pending => "pending",
        Status::Confirmed => "confirmed",
        Status::Dead => "dead",
        Status::Behind => "behind",
    });
    let wanted =
        [("system", args.system.as_deref()), ("uid", args.event.as_deref()), ("status", status)];
    query += &parameters(&wanted);
    let answer = client.get(&format!("/v1/deliveries{query}"))?;
    if json {
        return Ok(pretty(&answer));
    }
    let deliveries: Vec<DeliveryView> = read(&answer["deliveries"])?;
    if deliveries.is_empty() && args.status.is_none() && args.event.is_none() {
        return Ok("all deliveries are confirmed at this office; list them with --status confirmed, or use --office NAME\n".into());
    }
    let mut out = table(
        ["SYSTEM", "EVENT", "TYPE", "STATUS", "STATE", "ATTEMPTS", "WHEN", ""],
        deliveries.iter().map(row).collect(),
    );
    if !answer["next"].is_null() {
        let _ = writeln!(out, "{DIM}more deliveries follow; raise --limit{DIM:#}");
    }
    Ok(out)
}

/// What is sent, fit to be read.
fn body(answer: &Value) -> String {
    let body = plain(&answer["body"]);
    match serde_json::from_str::<Value>(&body) {
        Ok(body) => pretty(&body),
        Err(_) => body,
    }
}

/// Describes the queue of an office's system, if it has dead deliveries.
pub(super) fn dead_counts(status: &NodeSummary, office: OfficeId, name: &str) -> Option<String> {
    let system =
        status.systems.iter().find(|system| system.office == office && system.name == name)?;
    (system.dead > 0)
        .then(|| format!("system has {} dead, {} pending", system.dead, system.pending))
}

fn of_office(client: &Client, office: &str, json: bool) -> anyhow::Result<String> {
    let answer = client.get(&format!("/v1/deliveries?office={}", path_segment(office)))?;
    if json {
        return Ok(pretty(&answer));
    }
    let deliveries: Vec<UnconfirmedView> = read(&answer["deliveries"])?;
    if deliveries.is_empty() {
        return Ok("all deliveries are confirmed, according to its node\n".into());
    }
    let status: NodeSummary = read(&client.get("/v1/status")?)?;
    let row = |it: &UnconfirmedView| {
        let event = it.uid.as_deref().unwrap_or("not stored here; ask that office");
        let health = match dead_counts(&status, it.office, &it.system) {
            Some(counts) => styled(format!("{} ({counts})", word(it.state)), RED),
            None => state(it.state),
        };
        [cell(&it.system), cell(event), health, cell(since(Some(it.since)))]
    };
    let mut out =
        table(["SYSTEM", "EVENT", "STATE", "UNCONFIRMED"], deliveries.iter().map(row).collect());
    match answer["more"].as_u64() {
        Some(0) | None => {}
        Some(more) => {
            let _ = writeln!(out, "{DIM}and {more} more that its node does not list{DIM:#}");
        }
    }
    Ok(out)
}

fn row(it: &DeliveryView) -> [Cell; 8] {
    let style = match it.status {
        DeliveryStatus::Confirmed => GREEN,
        DeliveryStatus::Dead => RED,
        DeliveryStatus::Pending => PLAIN,
        DeliveryStatus::Behind => YELLOW,
    };
    [
        styled(&it.system, BOLD),
        cell(&it.uid),
        cell(&it.kind),
        styled(word(it.status), style),
        cell(word(it.state)),
        cell(it.attempts.to_string()),
        cell(since(it.confirmed_at.or(it.since))),
        styled(it.problem.as_deref().unwrap_or_default(), YELLOW),
    ]
}

fn replay(client: &Client, args: &ReplayArgs, json: bool) -> anyhow::Result<String> {
    anyhow::ensure!(
        args.from.as_ref().is_none_or(|from| from.as_str() != "beginning"),
        "--from selects dead deliveries by time; to deliver all events again, use --since beginning"
    );
    let wanted = [
        ("uid", args.event.as_deref()),
        ("since", args.since.as_ref().map(Moment::as_str)),
        ("from", args.from.as_ref().map(Moment::as_str)),
        ("to", args.to.as_ref().map(Moment::as_str)),
    ];
    let wanted = wanted.into_iter().filter_map(|(name, it)| Some((name.to_owned(), json!(it?))));
    let wanted =
        wanted.chain(args.cancel_unknown.then(|| ("cancel_unknown".to_owned(), json!(true))));
    let path = format!("/v1/subscriptions/{}/replay", path_segment(&args.system));
    let answer = client.post(&path, &Value::Object(wanted.collect()))?;
    if json {
        return Ok(pretty(&answer));
    }
    Ok(match answer["replayed"].as_u64() {
        _ if args.since.is_some() => replayed_events(read(&answer["events"])?),
        _ if args.cancel_unknown => {
            "queued a cancellation; this node cannot verify the UID, so check the system\n".into()
        }
        Some(1) => "retrying 1 delivery\n".into(),
        count => format!("retrying {} deliveries\n", count.unwrap_or(0)),
    })
}

#[derive(serde::Deserialize)]
struct EventCount {
    count: u64,
    more: bool,
}

fn replayed_events(events: Option<EventCount>) -> String {
    let amount = match events {
        Some(EventCount { count, more: true }) => format!("{count} or more events"),
        Some(EventCount { count, .. }) => member::counted(count, "event", "events"),
        // Nodes up to release 0.6 do not count them.
        None => "the changed events".to_owned(),
    };
    format!("delivering {amount} again\n")
}
