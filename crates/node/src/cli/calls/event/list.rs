//! `fasti event list`

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use fasti_calendar::Series;
use fasti_core::command::{Object, Version};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::{all, start, status, unadopted};
use crate::args::{Local, Zone};
use crate::cli::calls::agenda::occurrences;
use crate::cli::client::Client;
use crate::cli::print::{DIM, cell, plain, pretty, table};

/// The members of an event that decide the moment of its start.
const START_MEMBERS: [&str; 3] = ["start", "timeZone", "timeZones"];

pub(super) fn list(
    client: &Client,
    range: [Option<Local>; 2],
    json: bool,
) -> anyhow::Result<String> {
    // Programs get the same times on every machine.
    let zone = if json { "UTC".parse().map_err(anyhow::Error::msg)? } else { Zone::or_here(None) };
    let rules = zone.rules();
    let events = match range.map(|time| time.map(|time| time.in_zone(&rules))) {
        // Each occurrence is an event.
        [Some(from), Some(to)] => {
            let (all, more) =
                occurrences(client, from.as_str(), to.as_str(), zone.as_str(), Version::Working)?;
            anyhow::ensure!(!more, "too many results; request fewer days");
            all
        }
        [from, to] => all(client, from, to)?,
    };
    let mut events =
        Vec::from_iter(events.into_iter().map(|view| (local_start(&view["event"], &rules), view)));
    let shown_start = |(local, view): &(Option<DateTime>, Value)| {
        local.map_or_else(|| view["event"]["start"].clone(), |local| json!(local.to_string()))
    };
    events.sort_by_cached_key(|item| shown_start(item).as_str().map(str::to_owned));
    if json {
        let events = Vec::from_iter(events.into_iter().map(|(_, view)| view));
        return Ok(pretty(&json!({ "events": events })));
    }
    if events.is_empty() {
        return Ok("no events\n".into());
    }
    let has_reviewed = events.iter().any(|(_, view)| view["approval"].is_object());
    let marks = if has_reviewed { unadopted::all(client)? } else { BTreeMap::new() };
    let row = |item: &(Option<DateTime>, Value)| {
        let (view, event) = (&item.1, &item.1["event"]);
        let when =
            json!({ "start": shown_start(item), "showWithoutTime": event["showWithoutTime"] });
        let title = cell(event["title"].as_str().unwrap_or_default());
        let uid = plain(&view["uid"]);
        [cell(start(&when)), title, status(event, marks.get(&uid)), cell(uid)]
    };
    let mut text = table(["DATE", "TITLE", "STATUS", "UID"], events.iter().map(row).collect());
    if events.iter().any(|(local, _)| local.is_some()) {
        let _ = writeln!(text, "{DIM}times in {}{DIM:#}", zone.as_str());
    }
    Ok(text)
}

/// An event's start on the clocks of a zone. `None` if it is the same everywhere, as for a whole day.
fn local_start(event: &Value, zone: &TimeZone) -> Option<DateTime> {
    if event["showWithoutTime"] == true || !event["timeZone"].is_string() {
        return None;
    }
    let members = START_MEMBERS
        .iter()
        .filter_map(|name| Some(((*name).to_owned(), event.get(*name)?.clone())));
    let single = Series::new(Arc::new(Object::from_iter(members))).ok()?;
    let near: Timestamp =
        TimeZone::UTC.to_timestamp(event["start"].as_str()?.parse().ok()?).ok()?;
    let margin = SignedDuration::from_hours(48);
    let range = near.checked_sub(margin).ok()?..near.checked_add(margin).ok()?;
    let found = single.occurrences(range, &fasti_calendar::Zone::utc(), 1);
    let first = found.occurrences.first().filter(|it| it.anchor == fasti_calendar::Anchor::Zone)?;
    Some(zone.to_datetime(first.starts_at))
}
