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
use serde_json::{Value, json};

use super::{all, start_text, status, unadopted};
use crate::args::{Local, Zone};
use crate::cli::calls::occurrences;
use crate::cli::calls::office_zone;
use crate::cli::client::Client;
use crate::cli::print::{DIM, cell, pretty, table};
use crate::cli::response::{EventFields, ListedEvent, Whole};

/// The members of an event that decide the moment of its start.
const START_MEMBERS: [&str; 3] = ["start", "timeZone", "timeZones"];

/// An event, with its start in the list's zone.
struct Row {
    listed: Whole<ListedEvent>,
    /// `None` if the start is the same in every zone.
    local_start: Option<DateTime>,
}

impl Row {
    fn start(&self) -> Option<String> {
        match self.local_start {
            Some(local) => Some(local.to_string()),
            None => EventFields::of(&self.listed.fields.event).start.map(str::to_owned),
        }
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
    let events: Vec<Whole<ListedEvent>> = match (&from, &to) {
        (Some(from), Some(to)) => {
            let found =
                occurrences::fetch(client, from.as_str(), to.as_str(), zone.as_str(), version)?;
            anyhow::ensure!(!found.more, "too many results; request fewer days");
            found.items
        }
        _ => all(client, from.as_ref(), to.as_ref(), version)?,
    };

    let mut rows = Vec::from_iter(events.into_iter().map(|listed| {
        let local_start = local_start(&listed.fields.event, &rules);
        Row { listed, local_start }
    }));
    rows.sort_by_cached_key(Row::start);
    if json {
        let events = Vec::from_iter(rows.into_iter().map(|row| row.listed));
        return Ok(pretty(&json!({ "events": events })));
    }
    if rows.is_empty() {
        return Ok("no events\n".into());
    }

    let has_reviewed = rows.iter().any(|row| row.listed.fields.is_reviewed());
    let needs_caveats = version == Version::Working && has_reviewed;
    let caveats = if needs_caveats { unadopted::all(client)? } else { BTreeMap::new() };
    let cells = rows.iter().map(|row| {
        let ListedEvent { uid, event, .. } = &row.listed.fields;
        let event = EventFields::of(event);
        [
            cell(start_text(row.start().as_deref(), event.is_all_day)),
            cell(event.title.unwrap_or_default()),
            status(event.status, caveats.get(uid)),
            cell(uid),
        ]
    });
    let mut text = table(["DATE", "TITLE", "STATUS", "UID"], cells.collect());
    if rows.iter().any(|row| row.local_start.is_some()) {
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
