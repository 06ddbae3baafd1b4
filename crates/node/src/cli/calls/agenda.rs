//! `fasti agenda`

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use fasti_api::path_segment;
use fasti_core::command::{ConflictKind, DatedPolicy, StageView, Version};
use jiff::civil::{Date, DateTime};
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

use crate::args::{AgendaArgs, Zone};
use crate::cli::calls::conflicts;
use crate::cli::client::{Client, read};
use crate::cli::print::{BOLD, DIM, GREEN, PLAIN, RED, YELLOW, clean, pretty, word};

/// Where the output is no terminal.
const WIDTH: usize = 100;
/// Times are told on days up to this one after the first.
const DAYS: i64 = 6;
/// The most that the node gives at a time.
const LIMIT: usize = 10_000;

pub(crate) fn agenda(client: &Client, args: &AgendaArgs, json: bool) -> anyhow::Result<String> {
    let zone = Zone::or_here(args.time_zone.as_ref());
    let today = zone.rules().to_datetime(Timestamp::now()).date();
    let from = args.from.as_ref().map_or_else(|| today.into(), |from| from.in_zone(&zone.rules()));
    let first = from.day();
    let to = match &args.to {
        Some(to) => to.in_zone(&zone.rules()),
        None => first.checked_add(DAYS.days())?.into(),
    };
    let (from, to, zone) = (from.as_str(), to.as_str(), zone.as_str());
    let (all, more) = occurrences(client, from, to, zone, Version::Effective)?;
    let is_selected = super::calendar::selector(client, args.calendar.as_deref())?;
    let is_wanted = |it: &&Value| is_selected(it["event"].get("fasti:calendar"));
    let all: Vec<&Value> = all.iter().filter(is_wanted).collect();
    if json {
        let facts =
            json!({ "zone": zone, "from": from, "to": to, "occurrences": all, "more": more });
        return Ok(pretty(&facts));
    }
    let marks = Marks::of(client)?;
    let width = terminal_size::terminal_size().map_or(WIDTH, |(width, _)| usize::from(width.0));
    let mut out = days(&all, first, &marks, width);
    if out.is_empty() {
        let _ = writeln!(out, "no events from {from} to {to}");
    }
    if more {
        let _ = writeln!(out, "more events follow; request fewer days");
    }
    let _ = writeln!(out, "{DIM}times in {}{DIM:#}", clean(zone));
    Ok(out)
}

/// What takes place in a span of time, each with its event as it has it; and whether there is more than an answer holds.
pub(crate) fn occurrences(
    client: &Client,
    from: &str,
    to: &str,
    zone: &str,
    version: Version,
) -> anyhow::Result<(Vec<Value>, bool)> {
    let mut query = format!("/v1/events?expand=true&limit={LIMIT}&version={}", word(version));
    for (name, value) in [("from", from), ("to", to), ("zone", zone)] {
        let _ = write!(query, "&{name}={}", path_segment(value));
    }
    let mut answer = client.get(&query)?;
    let events = answer["events"].take();
    let mut collisions: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    let key = |item: &Value| json!([item["uid"], item["recurrence_id"]]).to_string();
    for found in answer["collisions"].as_array().into_iter().flatten() {
        let mark = json!({ "kind": found["kind"], "name": found["name"] });
        collisions.entry(key(found)).or_default().push(mark);
    }
    let events = events.as_array().into_iter().flatten();
    let events: BTreeMap<Option<&str>, &Value> =
        events.map(|it| (it["uid"].as_str(), it)).collect();
    let Value::Array(mut all) = answer["occurrences"].take() else {
        return Ok((Vec::new(), false));
    };
    for it in &mut all {
        let Some(series) = events.get(&it["uid"].as_str()).copied() else { continue };
        let etag = series["etag"].clone();
        if it.get("event").is_none() {
            it["event"] = instance(&series["event"], &it["recurrence_id"]);
        }
        it["etag"] = etag;
        if let Some(approval) = series.get("approval") {
            it["approval"] = approval.clone();
        }
        if let Some(found) = collisions.remove(&key(it)) {
            it["collisions"] = found.into();
        }
    }
    Ok((all, answer["more"] == true))
}

/// An occurrence that is as its series says (RFC 8984, 4.3.5).
fn instance(series: &Value, id: &Value) -> Value {
    let mut event = series.clone();
    if let (Value::Object(event), Value::String(_)) = (&mut event, id) {
        for rules in ["recurrenceRules", "excludedRecurrenceRules", "recurrenceOverrides"] {
            event.shift_remove(rules);
        }
        event.extend(["start", "recurrenceId"].map(|name| (name.to_owned(), id.clone())));
    }
    event
}

/// What is to be seen of events besides when they are.
struct Marks {
    conflicts: BTreeSet<String>,
    stages: BTreeMap<String, StageView>,
}

impl Marks {
    fn of(client: &Client) -> anyhow::Result<Self> {
        let policies: Vec<DatedPolicy> = read(&client.get("/v1/policies")?["policies"])?;
        let conflicts = conflicts::all(client)?;
        // Of a policy that was edited since it was approved just that is said.
        let conflicts = conflicts.into_iter().filter(|it| it.kind != ConflictKind::Approval);
        Ok(Self {
            conflicts: conflicts.map(|it| it.uid).collect(),
            stages: policies
                .iter()
                .map(|dated| (dated.policy.uid.clone(), dated.stage_view()))
                .collect(),
        })
    }
}

/// Occurrences under the days on which they begin; what began before, under the first.
fn days(all: &[&Value], first: Date, marks: &Marks, width: usize) -> String {
    let mut by_day: BTreeMap<Date, Vec<(bool, &Value)>> = BTreeMap::new();
    for it in all {
        let start = local(&it["start"]).map_or(first, |at| at.date());
        let is_of_days = it["event"]["showWithoutTime"] == true;
        by_day.entry(start.max(first)).or_default().push((!is_of_days, it));
    }
    let mut out = String::new();
    for (day, mut all) in by_day {
        // Whole days first; the rest is in its order already.
        all.sort_by_key(|(has_time, _)| *has_time);
        let _ = writeln!(out, "{BOLD}{}{BOLD:#}", day.strftime("%A, %B %-d, %Y"));
        for (_, it) in all {
            out.push_str(&line(it, day, marks, width));
        }
        out.push('\n');
    }
    out
}

fn line(it: &Value, day: Date, marks: &Marks, width: usize) -> String {
    let event = &it["event"];
    let uid = it["uid"].as_str().unwrap_or_default();
    let when = when(it, day);
    let text = |name: &str| clean(event[name].as_str().unwrap_or_default());
    let collisions = it["collisions"].as_array().into_iter().flatten();
    let collisions = Vec::from_iter(collisions.map(collision));
    let stage = marks.stages.get(uid);
    let stage_words = stage.map(StageView::to_string);
    let mut notes: Vec<(&str, _)> = Vec::new();
    match event["status"].as_str() {
        // The status only reflects the stage: a revoked policy is a canceled event.
        _ if stage.is_some_and(|view| !view.stage.is_adopted()) => {}
        Some("cancelled") => notes.push(("cancelled", RED)),
        Some("tentative") => notes.push(("tentative", YELLOW)),
        _ => {}
    }
    if event["@type"] == "Task" {
        notes.push((if event["progress"] == "completed" { "done" } else { "to do" }, PLAIN));
    }
    if let (Some(view), Some(words)) = (stage, &stage_words) {
        let is_settled = view.stage.is_adopted() && !view.pending && !view.disputed;
        notes.push((words, if is_settled { GREEN } else { YELLOW }));
    }
    if marks.conflicts.contains(uid) {
        notes.push(("conflict", RED));
    }
    notes.extend(collisions.iter().map(|note| (note.as_str(), YELLOW)));
    let length: usize = notes.iter().map(|(note, _)| note.chars().count() + 2).sum();
    // A terminal too narrow for notes beside the title has them below it.
    let room = width.saturating_sub(17 + length);
    let below = room < 12 && length > 0;
    let title = shortened(&text("title"), if below { width.saturating_sub(17) } else { room });
    let mut out = format!("  {when:<13}  {title}");
    let place = event["locations"].as_object().and_then(|it| it.values().next());
    let place = place.and_then(|it| it["name"].as_str()).map(clean).unwrap_or_default();
    let used = 17 + title.chars().count() + length;
    if !place.is_empty() && used + place.chars().count() + 2 <= width {
        let _ = write!(out, "  {DIM}{place}{DIM:#}");
    }
    if below {
        let _ = write!(out, "\n               ");
    }
    for (note, style) in notes {
        let _ = write!(out, "  {style}{note}{style:#}");
    }
    out.push('\n');
    out
}

fn collision(found: &Value) -> String {
    let name = clean(found["name"].as_str().unwrap_or_default());
    match found["kind"].as_str() {
        Some("room") => format!("{name} is taken"),
        Some("meeting") => format!("overlaps meeting of {name}"),
        _ => format!("collides with {name}"),
    }
}

/// From when to when, as far as it is on this day.
fn when(it: &Value, day: Date) -> String {
    let (Some(start), Some(end)) = (local(&it["start"]), local(&it["end"])) else {
        return String::new();
    };
    let midnight = day.to_datetime(jiff::civil::Time::midnight());
    if it["event"]["showWithoutTime"] == true {
        let last = end.checked_sub(1.second()).map_or(day, |at| at.date());
        return match last > day {
            true => format!("until {}", last.strftime("%b %-d")),
            false => "all day".into(),
        };
    }
    let from = if start < midnight { "...".into() } else { start.strftime("%H:%M").to_string() };
    match (start == end, end.date() == day) {
        (true, _) => from,
        (false, true) => format!("{from} - {}", end.strftime("%H:%M")),
        (false, false) => format!("{from} - ..."),
    }
}

fn shortened(text: &str, room: usize) -> String {
    match text.chars().count() > room {
        true => text.chars().take(room.saturating_sub(3)).chain("...".chars()).collect(),
        false => text.to_owned(),
    }
}

fn local(value: &Value) -> Option<DateTime> {
    value.as_str()?.parse().ok()
}
