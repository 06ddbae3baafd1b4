//! Finds what events collide with, for the warnings of writes and the marks in agendas. Nothing is stored.
//!
//! | A future, timed, busy occurrence collides with | If |
//! |---|---|
//! | A room that other bookings hold | It books the room, or names a room of its office as its location |
//! | A meeting | A policy in force requires that meeting of its office |
//!
//! A [`Finder`] checks each occurrence (a [`Candidate`]) of one event (the [`Subject`]). An event's *office* is the one that
//! created it. An event's *effective version* is the one that calendars show.
//!
//! A policy's meeting can be several recurring events, whose UIDs begin with one *base UID*. It does not collide with itself, nor
//! with the meeting of a policy that it replaces or that replaces it.

mod meetings;
mod rooms;
pub(crate) mod typed;
pub(crate) mod warnings;

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_booking::Span;
use fasti_calendar::{Kind, Occurrence, Zone};
use fasti_events::parsed::Event;
use fasti_events::schedule::is_all_day;
use fasti_events::status::Status;
use fasti_policy::parts;
use fasti_replication::bodies::resource::CLAIMS_MAX;
use fasti_replication::replica::Replica;
use serde_json::Value;

use self::rooms::{BookedRoom, NamedRooms};
use super::bookings::{occurrence_id, timestamp};
use super::{effective, meeting_rooms};
use crate::model::{Candidate, CandidateEvent, Collision, CollisionKind, CollisionQuery};
use crate::state::CalendarState;
use crate::state::present::BOOKED;

/// The limit on the meetings that are named for one occurrence.
const MEETINGS_MAX: usize = 5;
/// The limit on an occurrence's locations that are compared with rooms.
const PLACES_MAX: usize = 8;

/// The collisions with which an agenda marks its occurrences. `now` is a Unix time in milliseconds.
pub(crate) fn marks(
    log: &Replica,
    calendars: &CalendarState,
    query: CollisionQuery,
    now: i64,
) -> Vec<Collision> {
    let Some(mut finder) = Finder::new(log, calendars, now) else { return Vec::new() };
    let mut marks = Vec::new();
    for CandidateEvent { uid, creator, may_lack_room, occurrences } in query.events {
        let is_meeting = parts::is_meeting(&uid);
        // An agenda has this office's version of a policy's meeting.
        let office = if is_meeting { log.origin() } else { office_of_creator(log, creator) };
        let offices = [office];
        let related = if is_meeting {
            meeting_rooms::succession(log, calendars, &effective::source(calendars, &uid))
        } else {
            BTreeSet::new()
        };

        let mut subject =
            Subject { uid: &uid, offices: &offices, related: &related, rooms: vec![] };
        if may_lack_room && let Some(event) = effective::scheduled(log, calendars, &uid) {
            subject.rooms = rooms::booked(calendars, &uid, &event, &offices, &related, now);
        }

        for occurrence in occurrences {
            let recurrence_id = Some(&occurrence.recurrence_id).filter(|id| !id.is_empty());
            for (kind, name) in finder.find(&subject, &occurrence) {
                marks.push(Collision {
                    uid: uid.clone(),
                    recurrence_id: recurrence_id.cloned(),
                    kind,
                    name,
                });
            }
        }
    }
    marks
}

/// The names of an occurrence's own locations. `None` unless it is timed and busy.
pub(crate) fn places(event: &Object) -> Option<Vec<String>> {
    if Kind::of(event) != Kind::Event || is_all_day(event) || !Status::blocks_time(event) {
        return None;
    }

    let places = event.get("locations").and_then(Value::as_object).into_iter().flatten();
    // A location with this mark was added to show a booked room.
    let own = places.filter(|(_, place)| place.get(BOOKED).is_none());
    let names = own.filter_map(|(_, place)| Some(place.get("name")?.as_str()?.to_owned()));
    Some(names.take(PLACES_MAX).collect())
}

/// The office that created an event. A confidential event is this office's.
fn office_of(log: &Replica, calendars: &CalendarState, uid: &str) -> OfficeIdentity {
    let graph = log.graph();
    let Some(hash_prefix) = calendars.documents().created(graph, uid) else { return log.origin() };
    if calendars.private().is_secret(uid) {
        return log.origin();
    }
    office_of_creator(log, graph.index_by_prefix(&hash_prefix).map(|at| graph.author(at)))
}

/// The office with an event's creating key. A confidential event has none, and is this office's.
fn office_of_creator(log: &Replica, creator: Option<OfficeId>) -> OfficeIdentity {
    creator.map_or_else(|| log.origin(), |key| log.roster().identity(&key))
}

/// The zone of a floating event: that of its bookings, or else this office's if it has set one, or else the network's.
fn zone_of(log: &Replica, calendars: &CalendarState, event: &Event) -> Zone {
    let office = log.origin().first_key();
    let directory = calendars.directory();
    let own = if directory.is_zone_unset(&office) { None } else { directory.zone_of(&office) };
    let known = event.schedule().booking_zone().or(own).and_then(Zone::iana);
    known.unwrap_or_else(|| calendars.settings().zone(log.graph(), &|_| true))
}

/// The timed and busy occurrences within a span, up to as many as a booking covers. Each is also given in the form that
/// [`Finder::find`] takes.
fn occurrences(
    log: &Replica,
    calendars: &CalendarState,
    event: &Event,
    within: Span,
) -> Vec<(Occurrence, Candidate)> {
    let Ok(series) = event.series() else { return Vec::new() };
    let range = timestamp(within.start)..timestamp(within.end);
    let all = series.occurrences(range, &zone_of(log, calendars, event), CLAIMS_MAX).occurrences;

    let mut found = Vec::new();
    for occurrence in all {
        let Occurrence { recurrence_id, starts_at, ends_at, is_override, .. } = occurrence;
        // An occurrence that was edited by itself can have its own locations and status.
        let edited = is_override.then(|| series.instance(recurrence_id));
        let Some(places) = places(edited.as_ref().unwrap_or(event.object())) else { continue };

        let candidate = Candidate {
            recurrence_id: occurrence_id(series, &occurrence),
            span: Span { start: starts_at.as_second(), end: ends_at.as_second() },
            places,
        };
        found.push((occurrence, candidate));
    }
    found
}

/// Checks occurrences against one state.
struct Finder<'a> {
    log: &'a Replica,
    calendars: &'a CalendarState,
    /// Unix time in milliseconds.
    now: i64,
    /// A cache of the rooms that each location stands for.
    named: NamedRooms<'a>,
}

/// An event whose occurrences are checked.
struct Subject<'a, 's> {
    uid: &'s str,
    /// The event's office. For a policy's meeting, the offices that attend it.
    offices: &'s [OfficeIdentity],
    /// For a policy's meeting: its base UID, and those of the meetings that it replaces or that replace it.
    related: &'s BTreeSet<String>,
    /// The rooms that it books.
    rooms: Vec<BookedRoom<'a>>,
}

impl Subject<'_, '_> {
    /// Whether an event is this one, or one of its `related` meetings. Those do not collide with it.
    fn includes(&self, uid: &str) -> bool {
        uid == self.uid || self.related.iter().any(|base| uid.starts_with(base))
    }
}

impl<'a> Finder<'a> {
    /// `None` if the network has neither resources nor required meetings.
    fn new(log: &'a Replica, calendars: &'a CalendarState, now: i64) -> Option<Self> {
        let has_meetings = meetings::refresh(log, calendars, now);
        if !has_meetings && calendars.bookings().registers().next().is_none() {
            return None;
        }
        Some(Self { log, calendars, now, named: NamedRooms::default() })
    }

    /// The names of the rooms and the IDs of the policies that an occurrence collides with.
    fn find(
        &mut self,
        subject: &Subject<'a, '_>,
        occurrence: &Candidate,
    ) -> BTreeSet<(CollisionKind, String)> {
        // Only the part that is still to come counts.
        let start = occurrence.span.start.max(self.now.div_euclid(1000));
        let span = Span { start, ..occurrence.span };
        let mut found = BTreeSet::new();
        if span.start >= span.end {
            return found;
        }

        // Required meetings. The search goes on while the closure returns true.
        self.calendars.required().each_overlapping(span, |meeting| {
            let attends = |office| meeting.offices.binary_search(office).is_ok();
            if !subject.includes(&meeting.uid) && subject.offices.iter().any(attends) {
                found.insert((CollisionKind::Meeting, meeting.policy_id.clone()));
            }
            found.len() < MEETINGS_MAX
        });

        // Rooms that the event books.
        let is_own = |uid: &str| subject.includes(uid);
        for room in &subject.rooms {
            if room.is_for(&occurrence.recurrence_id)
                && let Some(name) = room.name_if_taken(span, &is_own)
            {
                found.insert((CollisionKind::Room, name.to_owned()));
            }
        }

        // Rooms that it names as its location. The location of a policy's meeting is the room that it books.
        if let [office] = subject.offices
            && !parts::is_meeting(subject.uid)
        {
            for place in &occurrence.places {
                let taken = self.named.name_if_taken(self.calendars, *office, place, span, &is_own);
                found.extend(taken.map(|name| (CollisionKind::Room, name.to_owned())));
            }
        }
        found
    }
}
