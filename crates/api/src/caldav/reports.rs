//! Reports about events: `calendar-query` and `calendar-multiget` (RFC 4791, section 7).

use std::collections::{BTreeSet, VecDeque};

use axum::http::StatusCode;
use axum::response::Response;
use fasti_base::disk::DiskError;
use fasti_calendar::Zone;
use fasti_calendar::ical::{self, components_of};
use fasti_query::{ItemHead, Reader};

use super::event::Event;
use super::filter::{BadFilter, CompFilter, with_edges};
use super::path::DavPath;
use super::properties::TIME_ZONE;
use super::request::{Context, Refusal};
use super::view::{Resource, View};
use super::xml::{CALDAV, DAV, Element, Name};
use crate::client::Rest;
use crate::listing;
use crate::listing::Listing;

/// The longest definition of a time zone. One with a zone's whole history has less than half of that.
pub(crate) const ZONE_BYTES_MAX: usize = 128 << 10;

impl From<BadFilter> for Refusal {
    fn from(bad: BadFilter) -> Self {
        let (name, detail) = match bad {
            BadFilter::Malformed(detail) => ("c:valid-filter", detail),
            BadFilter::UnsupportedCollation(collation) => {
                let detail = format!("unsupported collation {collation}");
                ("c:supported-collation", detail)
            }
            BadFilter::UnsupportedData => {
                ("c:supported-calendar-data", "only text/calendar 2.0 is supported".to_owned())
            }
        };
        Self::forbidden(name, &detail)
    }
}

/// The time zone for events that have none: the report's, or else the calendar's, or else the node's.
pub(crate) async fn zone_of(
    context: &Context,
    body: &Element,
    target: &DavPath,
) -> Result<Zone, Refusal> {
    let requested = body.child(CALDAV, "timezone").and_then(|element| zone_in(&element.text()));
    match (requested, target.clone()) {
        (Some(zone), _) => Ok(zone),
        (None, DavPath::Calendar(id) | DavPath::Object(id, _)) => {
            context.read(move |view| Ok(zone_of_calendar(view, &id)?)).await
        }
        _ => Ok(context.zone.clone()),
    }
}

/// The zone that a calendar names, or else that of the request.
fn zone_of_calendar(view: &View<'_>, id: &str) -> Result<Zone, DiskError> {
    let named = zone_named_by_calendar(view, id)?;
    Ok(named.unwrap_or_else(|| view.context.zone.clone()))
}

pub(crate) fn zone_named_by_calendar(view: &View<'_>, id: &str) -> Result<Option<Zone>, DiskError> {
    let group = view.reader.calendar(id)?;
    Ok(group.and_then(|group| zone_in(listing::text(&group, TIME_ZONE)?)))
}

/// The time zone that the first VTIMEZONE in an iCalendar text defines.
pub(crate) fn zone_in(text: &str) -> Option<Zone> {
    if text.len() > ZONE_BYTES_MAX {
        return None;
    }
    let calendars = components_of(text.as_bytes());
    let mut components = calendars.iter().flat_map(|calendar| &calendar.components);
    ical::zone(components.find(|component| component.name == "VTIMEZONE")?)
}

/// The events that a query tests against its filter.
enum Candidates {
    /// Every event of some calendars.
    Listed(Listing),
    /// Events by UID, usually from the time index. They may be in calendars outside the target.
    Uids(VecDeque<String>),
    /// The messages of an inbox.
    Messages(VecDeque<DavPath>),
}

enum Candidate {
    /// A calendar's ID, and an event's entry in its list.
    Listed(String, ItemHead),
    Uid(String),
    Message(DavPath),
}

impl Candidates {
    fn of(view: &View<'_>, target: &DavPath, filter: &CompFilter) -> Result<Self, DiskError> {
        let reader = view.reader;
        if let DavPath::Inbox(_) = target {
            return Ok(Self::Messages(view.members(target)?.into()));
        }
        if let DavPath::Object(id, name) = target {
            let found = reader.item(id, name)?;
            return Ok(Self::Uids(found.into_iter().map(|item| item.uid).collect()));
        }

        // The time index answers a filter for one kind of component in a range.
        if let [only] = filter.comps.as_slice()
            && let Some(range) = &only.time
        {
            let mut uids = match only.name.as_str() {
                "VTODO" => [reader.near(&with_edges(range))?, reader.undated()?].concat(),
                _ => reader.near(range)?,
            };
            if let DavPath::Calendar(id) = target {
                reader.narrow_to(id, &mut uids)?;
            }
            return Ok(Self::Uids(uids.into()));
        }

        let calendars = match target {
            DavPath::Calendar(id) => vec![id.clone()],
            _ => view.calendars()?,
        };
        Ok(Self::Listed(Listing::new(calendars, String::new())))
    }

    fn next(&mut self, reader: Reader<'_>) -> Result<Option<Candidate>, DiskError> {
        Ok(match self {
            Self::Listed(all) => all.next(reader)?.map(|(id, head)| Candidate::Listed(id, head)),
            Self::Messages(all) => all.pop_front().map(Candidate::Message),
            Self::Uids(uids) => uids.pop_front().map(Candidate::Uid),
        })
    }
}

/// Loads a candidate if it is in the target and matches the filter. It reads only as much as the properties in `names` need.
fn load_if_matching(
    view: &View<'_>,
    candidate: Candidate,
    target: &DavPath,
    filter: &CompFilter,
    names: &[Name],
) -> Result<Option<Resource>, DiskError> {
    let matches = |event: &Event| filter.matches(event, &view.context.zone);
    let uid = match candidate {
        Candidate::Listed(calendar, head) => match filter.matches_kind(head.kind) {
            Some(true) => return view.listed(calendar, head, Some(names)),
            Some(false) => return Ok(None),
            None => head.uid,
        },
        Candidate::Uid(uid) => uid,
        Candidate::Message(target) => {
            return Ok(view.find(&target)?.filter(|message| message.event().is_some_and(matches)));
        }
    };

    let Some(event) = view.reader.item_of(&uid)?.map(Event::from) else { return Ok(None) };
    let is_hidden = view.context.hidden.contains(&event.place.calendar);
    let is_result = is_inside(&event, target) && !is_hidden && matches(&event);
    Ok(is_result.then(|| Resource::from(event)))
}

/// Whether the target is the event, or contains it.
pub(crate) fn is_inside(event: &Event, target: &DavPath) -> bool {
    match target {
        DavPath::Calendar(id) => event.place.calendar == *id,
        DavPath::Object(..) => event.target() == *target,
        DavPath::Home => true,
        _ => false,
    }
}

pub(crate) async fn query(
    context: &Context,
    target: DavPath,
    body: Element,
) -> Result<Response, Refusal> {
    let names = context.names_in(&body)?;
    let filter = match body.child(CALDAV, "filter") {
        Some(filter) => CompFilter::read(filter)?,
        None => return Err(BadFilter::Malformed("calendar-query requires a filter".into()).into()),
    };

    let mut candidates = None;
    context
        .stream(move |view, answer| {
            let candidates = match &mut candidates {
                Some(candidates) => candidates,
                None => candidates.insert(Candidates::of(view, &target, &filter)?),
            };
            let Some(next) = candidates.next(view.reader)? else { return Ok(Rest::Nothing) };
            if let Some(found) = load_if_matching(view, next, &target, &filter, &names)? {
                view.write_properties(answer, &found, &names);
            }
            Ok(Rest::More)
        })
        .await
}

pub(crate) async fn multiget(
    context: &Context,
    target: DavPath,
    body: Element,
) -> Result<Response, Refusal> {
    let names = context.names_in(&body)?;

    // Without duplicates, so that a short request cannot have an arbitrarily long response.
    let mut seen = BTreeSet::new();
    let hrefs = body.children(DAV, "href").map(Element::text);
    let hrefs: Vec<String> = hrefs.filter(|href| seen.insert(href.trim().to_owned())).collect();

    let mut hrefs = hrefs.into_iter();
    context
        .stream(move |view, answer| {
            let Some(href) = hrefs.next() else { return Ok(Rest::Nothing) };
            let found = match DavPath::of(href.trim()) {
                Some(requested) if can_fetch(&target, &requested) => view.find(&requested)?,
                _ => None,
            };
            match found {
                Some(found) => view.write_properties(answer, &found, &names),
                // The client looks for the URL as it spelled it.
                None => answer.status(href.trim(), StatusCode::NOT_FOUND, None),
            }
            Ok(Rest::More)
        })
        .await
}

/// Whether a multiget that was sent to `target` may return `requested`.
fn can_fetch(target: &DavPath, requested: &DavPath) -> bool {
    match (target, requested) {
        (DavPath::Calendar(id), DavPath::Object(calendar, _)) => id == calendar,
        (DavPath::Object(..), DavPath::Object(..)) => target == requested,
        (DavPath::Home, DavPath::Object(..)) | (DavPath::Inbox(_), DavPath::Message(..)) => true,
        _ => false,
    }
}
