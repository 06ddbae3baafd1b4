//! Reports about events: `calendar-query`, `calendar-multiget` and `free-busy-query` (RFC 4791, section 7).

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Write as _;

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use fasti_calendar::ical::{self, components_of};
use fasti_calendar::{Kind, Occurrence, Zone};
use fasti_core::reader::ItemHead;
use fasti_core::{DiskError, Reader};
use jiff::Timestamp;

use super::event::Event;
use super::filter::{BadFilter, CompFilter, TimeRange, time_range, with_edges};
use super::multistatus::error;
use super::path::Target;
use super::properties::TIME_ZONE;
use super::request::{Asked, Refusal};
use super::view::{Resource, View};
use super::xml::{CALDAV, DAV, Element, Name};
use crate::listing;
use crate::listing::Listing;
use crate::piecewise::Rest;

/// Most occurrences that are looked at for a free-busy answer.
const BUSY_MAX: usize = 20_000;

impl From<BadFilter> for Refusal {
    fn from(bad: BadFilter) -> Self {
        let (name, detail) = match bad {
            BadFilter::Malformed(detail) => ("c:valid-filter", detail),
            BadFilter::UnsupportedCollation(collation) => {
                let detail = format!("there is no collation {collation} here");
                ("c:supported-collation", detail)
            }
            BadFilter::UnsupportedData => {
                ("c:supported-calendar-data", "events are given as text/calendar 2.0".to_owned())
            }
        };
        Self::Answer(Box::new(error(StatusCode::FORBIDDEN, name, "", &detail)))
    }
}

/// The zone in which events without one are looked at: that of the request, of the calendar, or UTC.
pub(crate) async fn zone_of(
    asked: &Asked,
    body: &Element,
    target: &Target,
) -> Result<Zone, Refusal> {
    let told = body.child(CALDAV, "timezone").map(Element::text);
    let text = match (told, target.clone()) {
        (Some(told), _) => Some(told),
        (None, Target::Calendar(id)) => {
            let about = asked.read(move |view| Ok(view.reader.calendar(&id)?)).await?;
            about.and_then(|it| listing::text(&it, TIME_ZONE).map(str::to_owned))
        }
        _ => None,
    };
    Ok(text.and_then(|it| zone_in(&it)).unwrap_or_else(Zone::utc))
}

/// The time zone that a calendar with a VTIMEZONE defines.
pub(crate) fn zone_in(text: &str) -> Option<Zone> {
    let calendars = components_of(text.as_bytes());
    let definition =
        calendars.iter().flat_map(|it| &it.components).find(|it| it.name == "VTIMEZONE");
    ical::zone(definition?)
}

/// Which events a report looks at.
enum Candidates {
    /// All that are there.
    Listed(Listing),
    /// The uids of these, as far as they are where was asked.
    Near(VecDeque<String>),
}

/// One of them.
enum Candidate {
    Listed(String, ItemHead),
    Near(String),
}

impl Candidates {
    fn of(view: &View<'_>, target: &Target, filter: &CompFilter) -> Result<Self, DiskError> {
        let reader = view.reader;
        // What asks for a time of one kind is answered by the index.
        let time = match filter.comps.as_slice() {
            [only] => only.time.as_ref().map(|range| (range, only.name == "VTODO")),
            _ => None,
        };
        let calendars = match (target, time) {
            (Target::Object(id, name), _) => {
                let found = reader.item(id, name)?;
                return Ok(Self::Near(found.into_iter().map(|it| it.uid).collect()));
            }
            (_, Some((range, true))) => {
                let mut uids = reader.near(&with_edges(range))?;
                uids.extend(reader.undated()?);
                return Ok(Self::Near(uids.into()));
            }
            (_, Some((range, false))) => return Ok(Self::Near(reader.near(range)?.into())),
            (Target::Calendar(id), None) => vec![id.clone()],
            (_, None) => view.calendars()?,
        };
        Ok(Self::Listed(Listing::new(calendars, String::new())))
    }

    fn next(&mut self, reader: Reader<'_>) -> Result<Option<Candidate>, DiskError> {
        Ok(match self {
            Self::Listed(all) => all.next(reader)?.map(|(id, head)| Candidate::Listed(id, head)),
            Self::Near(uids) => uids.pop_front().map(Candidate::Near),
        })
    }
}

/// An event with what these properties need, if it is where was asked, and fits.
fn fitting(
    view: &View<'_>,
    candidate: Candidate,
    target: &Target,
    filter: &CompFilter,
    names: &[Name],
) -> Result<Option<Resource>, DiskError> {
    let uid = match candidate {
        Candidate::Listed(calendar, head) => match filter.fits_listed(head.kind) {
            Some(true) => return view.listed(calendar, head, Some(names)),
            Some(false) => return Ok(None),
            None => head.uid,
        },
        Candidate::Near(uid) => uid,
    };
    let event = view.reader.item_of(&uid)?.map(Event::from);
    let is_shown =
        |it: &Event| is_inside(it, target) && !view.asked.hidden.contains(&it.place.calendar);
    let event = event.filter(|it| is_shown(it) && filter.fits(it, &view.asked.zone));
    Ok(event.map(Resource::from))
}

fn is_inside(event: &Event, target: &Target) -> bool {
    match target {
        Target::Calendar(id) => event.place.calendar == *id,
        Target::Object(..) => event.target() == *target,
        Target::Home => true,
        _ => false,
    }
}

pub(crate) async fn query(
    asked: &Asked,
    target: Target,
    body: Element,
) -> Result<Response, Refusal> {
    let names = asked.names_in(&body)?;
    let filter = match body.child(CALDAV, "filter") {
        Some(filter) => CompFilter::read(filter)?,
        None => return Err(BadFilter::Malformed("a calendar-query has a filter".into()).into()),
    };
    let mut candidates = None;
    asked
        .tell(move |view, answer| {
            let candidates = match &mut candidates {
                Some(candidates) => candidates,
                None => candidates.insert(Candidates::of(view, &target, &filter)?),
            };
            let Some(next) = candidates.next(view.reader)? else { return Ok(Rest::Nothing) };
            let found = fitting(view, next, &target, &filter, &names)?;
            found.iter().for_each(|it| view.tell(answer, it, &names));
            Ok(Rest::More)
        })
        .await
}

pub(crate) async fn multiget(
    asked: &Asked,
    target: Target,
    body: Element,
) -> Result<Response, Refusal> {
    let names = asked.names_in(&body)?;
    // Each once: a short question must not have an answer of any length.
    let mut seen = BTreeSet::new();
    let hrefs = body.elements().filter(|it| it.is(DAV, "href")).map(Element::text);
    let hrefs: Vec<String> = hrefs.filter(|it| seen.insert(it.trim().to_owned())).collect();
    let mut hrefs = hrefs.into_iter();
    asked
        .tell(move |view, answer| {
            let Some(href) = hrefs.next() else { return Ok(Rest::Nothing) };
            let is_here = |found: &Target| match (found, &target) {
                (Target::Object(id, _), Target::Calendar(own)) => id == own,
                (Target::Object(..), Target::Object(..)) => *found == target,
                (Target::Object(..), _) => true,
                _ => false,
            };
            let found = match Target::of(href.trim()).filter(is_here) {
                Some(found) => view.find(&found)?,
                None => None,
            };
            match found {
                Some(found) => view.tell(answer, &found, &names),
                // In the client's own words: it looks for these.
                None => answer.status(href.trim(), StatusCode::NOT_FOUND, None),
            }
            Ok(Rest::More)
        })
        .await
}

/// A span of time that is taken: whether only tentatively, from when and until when.
type Busy = (bool, Timestamp, Timestamp);

pub(crate) async fn free_busy(
    asked: &Asked,
    target: Target,
    body: Element,
) -> Result<Response, Refusal> {
    let Some(range) = body.child(CALDAV, "time-range") else {
        return Err(BadFilter::Malformed("a free-busy-query has a time-range".into()).into());
    };
    let range = time_range(range)?;
    asked
        .read(move |view| {
            let mut busy = Vec::new();
            for uid in view.reader.near(&range)? {
                let event = view.reader.item_of(&uid)?.map(Event::from);
                let event = event.filter(|it| is_inside(it, &target) && it.kind() == Kind::Event);
                if event.is_some_and(|it| !add_busy(&mut busy, &it, &range, &view.asked.zone)) {
                    let detail = "there is more in this range than one answer holds: ask for less";
                    let name = "d:number-of-matches-within-limits";
                    return Ok(error(StatusCode::FORBIDDEN, name, "", detail));
                }
            }
            let content_type = [(header::CONTENT_TYPE, "text/calendar; charset=utf-8")];
            Ok((StatusCode::OK, content_type, written(&range, busy)).into_response())
        })
        .await
}

/// Adds when an event takes time; false if that is too much.
fn add_busy(busy: &mut Vec<Busy>, event: &Event, range: &TimeRange, zone: &Zone) -> bool {
    let Some(series) = event.series() else { return true };
    let found = series.occurrences(range.clone(), zone, BUSY_MAX - busy.len());
    for Occurrence { recurrence_id, starts_at, ends_at, .. } in found.occurrences {
        let instance = series.is_recurring().then(|| series.instance(recurrence_id));
        let text = |name| listing::text(instance.as_ref().unwrap_or(&event.object), name);
        let is_free = text("freeBusyStatus") == Some("free") || text("status") == Some("cancelled");
        let (start, end) = (starts_at.max(range.start), ends_at.min(range.end));
        if !is_free && start < end {
            busy.push((text("status") == Some("tentative"), start, end));
        }
    }
    !found.is_partial
}

/// VFREEBUSY, with what overlaps joined.
fn written(range: &TimeRange, mut busy: Vec<Busy>) -> String {
    busy.sort();
    let mut joined: Vec<Busy> = Vec::new();
    for it in busy {
        match joined.last_mut() {
            Some(last) if last.0 == it.0 && it.1 <= last.2 => last.2 = last.2.max(it.2),
            _ => joined.push(it),
        }
    }
    joined.sort_by_key(|it| it.1);
    let utc = |at: Timestamp| Zone::utc().to_local(at).strftime("%Y%m%dT%H%M%SZ").to_string();
    let mut text = String::from(
        "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Fasti//Fasti//EN\r\nBEGIN:VFREEBUSY\r\n",
    );
    // When it was asked is when it ends, to a client that has no use for it; but it must be there.
    let _ = write!(text, "DTSTAMP:{}\r\n", utc(Timestamp::now()));
    let _ = write!(text, "DTSTART:{}\r\nDTEND:{}\r\n", utc(range.start), utc(range.end));
    for (is_tentative, start, end) in joined {
        let kind = if is_tentative { ";FBTYPE=BUSY-TENTATIVE" } else { "" };
        let _ = write!(text, "FREEBUSY{kind}:{}/{}\r\n", utc(start), utc(end));
    }
    text.push_str("END:VFREEBUSY\r\nEND:VCALENDAR\r\n");
    text
}
