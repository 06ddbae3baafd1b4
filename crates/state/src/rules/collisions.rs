//! Finds what events collide with, for the refusals and warnings of writes and the notes in agendas. It also has the rule behind rooms' labels.
//!
//! | A future occurrence collides with | If |
//! |---|---|
//! | A room | It books or names the room, and [`occupancy`] finds that taken |
//! | A meeting | It is timed and busy, and a policy in force requires that meeting of its office |
//!
//! Each occurrence (a [`Candidate`]) of one event (the [`CheckedEvent`]) is checked. An event belongs to the office that created
//! it.
//!
//! A policy's meeting can be several series, whose UIDs all begin with the meeting's base UID. It does not collide with itself, nor
//! with the meeting of a policy that it replaces or that replaces it.

pub mod added;
pub mod availability;
pub(crate) mod contests;
pub mod earlier;
pub mod meetings;
pub mod occupancy;
mod room_names;
mod rooms;
pub mod unclaimed;
pub mod warnings;

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_booking::Span;
use fasti_calendar::{Anchor, Kind, Occurrence, Zone};
use fasti_events::parsed::Event;
use fasti_events::schedule::is_all_day;
use fasti_events::status::Status;
use fasti_model::{Candidate, CandidateEvent, Collision, CollisionKind, CollisionQuery};
use fasti_policy::fields::REPLACES;
use fasti_policy::parts;
use fasti_replication::replica::Replica;
use jiff::Timestamp;
use serde_json::Value;

use super::bookings::{occurrence_id, timestamp};
use super::record::PolicyRecord;
use super::{effective, meeting_rooms};
use crate::State;
use crate::present::BOOKED;

/// The limit on an occurrence's locations that are compared with rooms.
const PLACES_MAX: usize = 8;
/// For how long a series' rooms are checked: 20 years, in seconds.
const ROOM_HORIZON: i64 = 20 * 365 * 86_400;
/// The limit on one series' occurrences that are checked, which is eleven years of a daily one.
const OCCURRENCES_MAX: usize = 4000;

/// The collisions with which an agenda marks its occurrences. `now` is a Unix time in milliseconds.
pub fn in_agenda(state: State<'_>, query: CollisionQuery, now: i64) -> Vec<Collision> {
    let mut collisions = Vec::new();
    if !can_collide(state) {
        return collisions;
    }

    let now = now.div_euclid(1000);
    for candidate in query.events {
        let found = of_candidate(state, &candidate, now);
        for (position, kind, name) in found {
            let id = &candidate.occurrences[position].recurrence_id;
            let recurrence_id = (!id.is_empty()).then(|| id.clone());
            collisions.push(Collision {
                uid: candidate.uid.clone(),
                recurrence_id,
                kind,
                name,
                _non_exhaustive: (),
            });
        }
    }
    collisions
}

/// The names of an occurrence's own locations. `None` unless it is an event that takes place.
pub fn places(event: &Object) -> Option<Vec<String>> {
    if Kind::of(event) != Kind::Event || Status::of(event) == Status::Canceled {
        return None;
    }

    let places = event.get("locations").and_then(Value::as_object).into_iter().flatten();
    // A location with this mark was added to show a booked room.
    let own = places.filter(|(_, place)| place.get(BOOKED).is_none());
    let names = own.filter_map(|(_, place)| Some(place.get("name")?.as_str()?.to_owned()));
    Some(names.take(PLACES_MAX).collect())
}

/// Whether an occurrence keeps people from a meeting. An all-day or free one does not, although it occupies its room.
pub fn is_busy(event: &Object) -> bool {
    !is_all_day(event) && Status::blocks_time(event)
}

/// The office that created an event. A confidential event is this office's.
pub fn office_of(state: State<'_>, uid: &str) -> OfficeIdentity {
    let State { log, calendars } = state;
    let graph = log.graph();
    let Some(hash_prefix) = calendars.documents().created(graph, uid) else { return log.origin() };
    if calendars.private().is_secret(uid) {
        return log.origin();
    }
    office_of_creator(log, graph.index_by_prefix(&hash_prefix).map(|at| graph.author(at)))
}

/// An event whose occurrences are checked.
#[derive(Clone, Copy)]
struct CheckedEvent<'s> {
    uid: &'s str,
    event: &'s Event,
    /// The event's office. For a policy's meeting, the offices that attend it.
    offices: &'s [OfficeIdentity],
    /// For a policy's meeting: its base UID, and those of the meetings that it replaces or that replace it.
    related: &'s BTreeSet<String>,
}

impl CheckedEvent<'_> {
    fn includes(&self, uid: &str) -> bool {
        is_same_event(self.uid, self.related, uid)
    }
}

/// Some occurrences of an event that take place.
#[derive(Default)]
struct Occurrences {
    all: Vec<Occurrence>,
    /// The same ones, in the form that is checked.
    candidates: Vec<Candidate>,
}

impl Occurrences {
    /// The zone in which the occurrence at this position is in a room.
    fn zone_in<'z>(&'z self, need: &'z rooms::Need<'_>, position: usize) -> &'z Zone {
        match &need.zone {
            Some(zone) if self.candidates[position].floating.is_some() => zone,
            _ => &self.all[position].zone,
        }
    }
}

/// Visits an event as the office that created it has it.
fn with_event<T>(
    state: State<'_>,
    uid: &str,
    event: &Event,
    visit: impl FnOnce(&CheckedEvent<'_>) -> T,
) -> T {
    let offices = [office_of(state, uid)];
    visit(&CheckedEvent { uid, event, offices: &offices, related: &BTreeSet::new() })
}

/// Visits a record's effective version, and the series of its meeting at all offices. A draft has none.
fn each_event(record: &PolicyRecord<'_>, mut visit: impl FnMut(&CheckedEvent<'_>)) {
    let state = record.scope.state;
    if record.shown_timeline().is_draft {
        return;
    }
    let shown = Event::new(effective::unlabeled(record).into_owned());
    with_event(state, &record.uid, &shown, &mut visit);

    let meeting_series = meetings::of(record);
    if meeting_series.is_empty() {
        return;
    }

    let mut related = meeting_rooms::succession(state, &record.uid);
    related.extend(meeting_to_replace(record));

    for meetings::AttendedSeries { uid, event, offices } in &meeting_series {
        visit(&CheckedEvent { uid, event, offices, related: &related });
    }
}

/// The base UID of the meeting of the policy that a proposal replaces. The two are linked only at the approval.
fn meeting_to_replace(record: &PolicyRecord<'_>) -> Option<String> {
    let id = REPLACES.value(record.working().event.object())?.as_str()?;
    Some(meeting_rooms::base_uid(&fasti_policy::uid(id)))
}

/// A Unix time in seconds, as messages show it in a zone.
fn local_text(second: i64, zone: &Zone) -> String {
    zone.to_local(timestamp(second)).strftime("%Y-%m-%d %H:%M").to_string()
}

/// Whether `other` is this event, or one of its `related` meetings. Those do not collide with it.
fn is_same_event(uid: &str, related: &BTreeSet<String>, other: &str) -> bool {
    other == uid || related.iter().any(|base| other.starts_with(base))
}

/// False if the network has neither resources nor policies' meetings. Also brings the cache of those meetings up to date.
fn can_collide(state: State<'_>) -> bool {
    meetings::refresh(state) || state.calendars.bookings().registers().next().is_some()
}

/// The position of each colliding occurrence, with what it collides with. `now` is a Unix time in seconds.
fn of_candidate(
    state: State<'_>,
    candidate: &CandidateEvent,
    now: i64,
) -> BTreeSet<(usize, CollisionKind, String)> {
    let CandidateEvent { uid, creator, may_lack_room, occurrences } = candidate;
    // An agenda has this office's version of a policy's meeting.
    let (office, related) = if parts::is_meeting(uid) {
        let policy = effective::source(state.calendars, uid);
        (state.log.origin(), meeting_rooms::succession(state, &policy))
    } else {
        (office_of_creator(state.log, *creator), BTreeSet::new())
    };
    let offices = [office];

    let mut found = BTreeSet::new();
    let is_own = |other: &str| is_same_event(uid, &related, other);
    for (position, occurrence) in occurrences.iter().enumerate() {
        let policies = meetings::overlapping(state, occurrence, &offices, &is_own, now);
        found.extend(policies.into_iter().map(|id| (position, CollisionKind::Meeting, id)));
    }

    if *may_lack_room && let Some(event) = effective::scheduled(state, uid) {
        let subject = CheckedEvent { uid, event: &event, offices: &offices, related: &related };
        for need in rooms::needs(state, &subject) {
            let name = &need.room.description().name;
            let contests = contests::of_need(&need, state, &subject, occurrences, now).into_iter();
            let taken = contests.filter(|contest| contest.is_taken);
            found.extend(taken.map(|one| (one.time.position, CollisionKind::Room, name.clone())));
        }
    }
    found
}

/// The offices of a stored event. This office has its own version of a policy's meeting.
fn offices_of(state: State<'_>, uid: &str) -> [OfficeIdentity; 1] {
    [if parts::is_part(uid) { state.log.origin() } else { office_of(state, uid) }]
}

/// See [`CheckedEvent::related`].
fn related_meetings(state: State<'_>, uid: &str, event: &Event) -> BTreeSet<String> {
    match parts::parent(event.object()) {
        Some(policy) if parts::is_meeting(uid) => meeting_rooms::succession(state, policy),
        _ => BTreeSet::new(),
    }
}

/// The office with an event's creating key. A confidential event has none, and is this office's.
fn office_of_creator(log: &Replica, creator: Option<OfficeId>) -> OfficeIdentity {
    creator.map_or_else(|| log.origin(), |key| log.roster().identity(&key))
}

/// The zone of a floating event: that of its bookings, or else this office's if it has set one, or else the network's.
fn zone_of(state: State<'_>, event: &Event) -> Zone {
    let office = state.log.origin().first_key();
    let own = state.calendars.directory().zone_of(&office);
    let known = event.schedule().booking_zone().or(own).and_then(Zone::iana);
    known.unwrap_or_else(|| state.calendars.settings().zone(state.log.graph(), &|_| true))
}

/// The occurrences that end after a Unix time in seconds, for `length` seconds from the first of them.
fn occurrences(state: State<'_>, event: &Event, after: i64, length: i64) -> Occurrences {
    let mut found = Occurrences::default();
    let Ok(series) = event.series() else { return found };
    let has_booking_zone = event.schedule().booking_zone().and_then(Zone::iana).is_some();
    let zone = zone_of(state, event);

    let next = series.occurrences(timestamp(after)..Timestamp::MAX, &zone, 1).occurrences.pop();
    let Some(next) = next else { return found };
    let range = timestamp(after)..timestamp(next.starts_at.as_second().max(after) + length);

    for occurrence in series.occurrences(range, &zone, OCCURRENCES_MAX).occurrences {
        // An occurrence that was edited by itself can have its own locations and status.
        let edited = occurrence.is_override.then(|| series.instance(occurrence.recurrence_id));
        let instance = edited.as_ref().unwrap_or(event.object());
        let Some(places) = places(instance) else { continue };

        let Occurrence { start, end, starts_at, ends_at, .. } = occurrence;
        let has_no_zone = matches!(occurrence.anchor, Anchor::Floating) && !has_booking_zone;
        found.candidates.push(Candidate {
            recurrence_id: occurrence_id(series, &occurrence),
            span: Span { start: starts_at.as_second(), end: ends_at.as_second() },
            places,
            is_busy: is_busy(instance),
            floating: has_no_zone.then_some(start..end),
        });
        found.all.push(occurrence);
    }
    found
}
