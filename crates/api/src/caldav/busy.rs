//! Computes and formats busy times, for `free-busy-query` (RFC 4791, section 7.10).

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use axum::http::header;
use axum::response::{IntoResponse, Response};
use fasti_calendar::ical::{Component, Line};
use fasti_calendar::{Kind, Object, Occurrence, Zone};
use fasti_events::schedule::Schedule;
use fasti_events::status::Status;
use jiff::Timestamp;

use super::event::Event;
use super::filter::{BadFilter, TimeRange, time_range};
use super::path::DavPath;
use super::reports::{is_inside, zone_named_by_calendar};
use super::request::{Context, Refusal};
use super::view::View;
use super::xml::{CALDAV, Element};

/// The most occurrences that one response examines.
const BUSY_MAX: usize = 20_000;

/// A busy period. Periods sort by `is_tentative` first, which [`merge_overlapping`] relies on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Busy {
    pub(crate) is_tentative: bool,
    pub(crate) start: Timestamp,
    pub(crate) end: Timestamp,
}

pub(crate) async fn query(
    context: &Context,
    target: DavPath,
    body: Element,
) -> Result<Response, Refusal> {
    let Some(range) = body.child(CALDAV, "time-range") else {
        return Err(BadFilter::Malformed("free-busy-query requires a time-range".into()).into());
    };
    let range = time_range(range)?;
    context
        .read(move |view| {
            let mut uids = view.reader.near(&range)?;
            if let DavPath::Calendar(id) | DavPath::Object(id, _) = &target {
                view.reader.narrow_to(id, &mut uids)?;
            }
            let busy = periods(view, &target, uids, &range, &view.context.zone, |_| true)?;
            let content_type = [(header::CONTENT_TYPE, "text/calendar; charset=utf-8")];
            Ok((content_type, to_icalendar(&range, busy, None)).into_response())
        })
        .await
}

/// The busy periods within `range` of those events in `uids` that are in `target`. `counts` selects the occurrences.
///
/// An event without a time zone is in that of its booking, or else of its calendar, or else in `office_zone`.
pub(crate) fn periods(
    view: &View<'_>,
    target: &DavPath,
    uids: Vec<String>,
    range: &TimeRange,
    office_zone: &Zone,
    counts: impl Fn(&Object) -> bool,
) -> Result<Vec<Busy>, Refusal> {
    let mut busy = Vec::new();
    let mut calendar_zones = BTreeMap::new();
    for uid in uids {
        let Some(event) = view.reader.item_of(&uid)?.map(Event::from) else { continue };
        if !is_inside(&event, target) || event.kind() != Kind::Event {
            continue;
        }
        let Some(series) = event.series() else { continue };

        let calendar_zone = match calendar_zones.entry(event.place.calendar.clone()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(zone_named_by_calendar(view, &event.place.calendar)?),
        };
        let booking_zone = Schedule::of(&event.object).booking_zone().and_then(Zone::iana);
        let zone = booking_zone.as_ref().or(calendar_zone.as_ref()).unwrap_or(office_zone);

        let found = series.occurrences(range.clone(), zone, BUSY_MAX - busy.len());
        if found.is_partial {
            let detail = "too many results; request a shorter range";
            return Err(Refusal::forbidden("d:number-of-matches-within-limits", detail));
        }

        for Occurrence { recurrence_id, starts_at, ends_at, .. } in found.occurrences {
            let instance = series.is_recurring().then(|| series.instance(recurrence_id));
            let instance = instance.as_ref().unwrap_or(&event.object);
            let start = starts_at.max(range.start);
            let end = ends_at.min(range.end);
            if Status::blocks_time(instance) && start < end && counts(instance) {
                let is_tentative = Status::of(instance) == Status::Tentative;
                busy.push(Busy { is_tentative, start, end });
            }
        }
    }
    Ok(busy)
}

/// Merges periods that overlap or touch, keeping tentative and firm ones apart. The result is sorted by start.
fn merge_overlapping(mut busy: Vec<Busy>) -> Vec<Busy> {
    busy.sort();
    let mut merged: Vec<Busy> = Vec::new();
    for next in busy {
        match merged.last_mut() {
            Some(last) if last.is_tentative == next.is_tentative && next.start <= last.end => {
                last.end = last.end.max(next.end);
            }
            _ => merged.push(next),
        }
    }
    merged.sort_by_key(|period| period.start);
    merged
}

/// Writes a calendar with one VFREEBUSY. For a scheduling reply, `reply` has its UID, ORGANIZER and ATTENDEE lines.
pub(crate) fn to_icalendar(range: &TimeRange, busy: Vec<Busy>, reply: Option<Vec<Line>>) -> String {
    let utc = |at: Timestamp| Zone::utc().to_local(at).strftime("%Y%m%dT%H%M%SZ").to_string();
    let mut calendar = Component::new("VCALENDAR");
    calendar.put("VERSION", "2.0");
    calendar.put("PRODID", "-//Fasti//Fasti//EN");

    let mut times = Component::new("VFREEBUSY");
    if let Some(lines) = reply {
        calendar.put("METHOD", "REPLY");
        times.lines = lines;
    }
    times.put("DTSTAMP", &utc(Timestamp::now()));
    times.put("DTSTART", &utc(range.start));
    times.put("DTEND", &utc(range.end));
    for Busy { is_tentative, start, end } in merge_overlapping(busy) {
        let kind = [("FBTYPE", if is_tentative { "BUSY-TENTATIVE" } else { "" })];
        times.lines.push(Line::new("FREEBUSY", &kind, &format!("{}/{}", utc(start), utc(end))));
    }

    calendar.components.push(times);
    calendar.text()
}
