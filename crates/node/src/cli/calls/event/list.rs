//! `fasti event list`: events by their start in the office's time zone. With both `--from` and `--to`, each occurrence of a series
//! has its own row.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_calendar::Series;
use fasti_model::command::Version;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::{each, start_text, status, unadopted};
use crate::args::{Local, Zone};
use crate::cli::calls::occurrences;
use crate::cli::calls::office_zone;
use crate::cli::client::Client;
use crate::cli::print::{DIM, JsonList, cell, table};
use crate::cli::response::{EventFields, ListedEvent, Whole};

/// The members of an event that decide the moment of its start.
const START_MEMBERS: [&str; 3] = ["start", "timeZone", "timeZones"];

/// The little that is kept of each event until all are sorted.
struct Row {
    /// In the list's zone.
    start: Option<String>,
    /// Whether the start depends on that zone.
    is_zoned: bool,
    uid: String,
    title: String,
    is_all_day: bool,
    status: Option<String>,
    is_reviewed: bool,
    /// Only for `--json`: the whole item.
    json: String,
}

impl Row {
    fn new(listed: ListedEvent, zone: &TimeZone) -> Self {
        let local_start = local_start(&listed.event, zone);
        let event = EventFields::of(&listed.event);
        let written_start = event.start.map(str::to_owned);
        Self {
            start: local_start.map(|local| local.to_string()).or(written_start),
            is_zoned: local_start.is_some(),
            title: event.title.unwrap_or_default().to_owned(),
            is_all_day: event.is_all_day,
            status: event.status.map(str::to_owned),
            is_reviewed: listed.is_reviewed(),
            json: String::new(),
            uid: listed.uid,
        }
    }

    fn with_json(listed: Whole<ListedEvent>, zone: &TimeZone) -> Self {
        Self { json: format!("{:#}", listed.json), ..Self::new(listed.fields, zone) }
    }
}

pub(super) fn list(
    client: &Client,
    from: Option<Local>,
    to: Option<Local>,
    version: Version,
    json: bool,
) -> anyhow::Result<String> {
    let zone = match office_zone::find(client) {
        Some(zone) => zone,
        // Programs get the same times on every machine.
        None if json => "UTC".parse().map_err(anyhow::Error::msg)?,
        None => Zone::or_here(None),
    };
    let rules = zone.rules();
    let from = from.map(|time| time.in_zone(&rules));
    let to = to.map(|time| time.in_zone(&rules));

    let lister = if json { client } else { &client.without_texts() };
    let mut rows = Vec::new();
    if let (Some(from), Some(to)) = (&from, &to) {
        let found =
            occurrences::fetch(lister, from.as_str(), to.as_str(), zone.as_str(), version, None)?;
        anyhow::ensure!(!found.more, "too many results; request fewer days");
        for listed in found.items {
            rows.push(if json {
                Row::with_json(listed, &rules)
            } else {
                Row::new(listed.fields, &rules)
            });
        }
    } else if json {
        each(lister, from.as_ref(), to.as_ref(), version, |listed| {
            rows.push(Row::with_json(listed, &rules));
            Ok(())
        })?;
    } else {
        each(lister, from.as_ref(), to.as_ref(), version, |listed| {
            rows.push(Row::new(listed, &rules));
            Ok(())
        })?;
    }
    rows.sort_by(|one, other| one.start.cmp(&other.start));

    if json {
        let mut list = JsonList::new("events");
        rows.iter().try_for_each(|row| list.add(&row.json))?;
        list.end()?;
        return Ok(String::new());
    }
    if rows.is_empty() {
        return Ok("no events\n".into());
    }

    let has_reviewed = rows.iter().any(|row| row.is_reviewed);
    let needs_caveats = version == Version::Working && has_reviewed;
    let caveats = if needs_caveats { unadopted::all(client)? } else { BTreeMap::new() };
    let cells = rows.iter().map(|row| {
        [
            cell(start_text(row.start.as_deref(), row.is_all_day)),
            cell(&row.title),
            status(row.status.as_deref(), caveats.get(&row.uid)),
            cell(&row.uid),
        ]
    });
    let mut text = table(["DATE", "TITLE", "STATUS", "UID"], cells.collect());
    if rows.iter().any(|row| row.is_zoned) {
        let _ = writeln!(text, "{DIM}times in {}{DIM:#}", zone.as_str());
    }
    Ok(text)
}

/// An event's start on the clocks of a zone. `None` if it is the same everywhere, as for a whole day.
fn local_start(event: &Value, zone: &TimeZone) -> Option<DateTime> {
    let fields = EventFields::of(event);
    if fields.is_all_day || fields.time_zone.is_none() {
        return None;
    }

    // The event may define its own zone, which only `Series` resolves. Without its rules, it has one occurrence.
    let members = START_MEMBERS
        .iter()
        .filter_map(|name| Some(((*name).to_owned(), event.get(*name)?.clone())));
    let single = Series::new(Arc::new(Object::from_iter(members))).ok()?;
    // In any zone, that occurrence is within two days of the same time in UTC.
    let near: Timestamp = TimeZone::UTC.to_timestamp(fields.start?.parse().ok()?).ok()?;
    let margin = SignedDuration::from_hours(48);
    let range = near.checked_sub(margin).ok()?..near.checked_add(margin).ok()?;
    let found = single.occurrences(range, &fasti_calendar::Zone::utc(), 1);
    let first =
        found.occurrences.first().filter(|first| first.anchor == fasti_calendar::Anchor::Zone)?;
    Some(zone.to_datetime(first.starts_at))
}
