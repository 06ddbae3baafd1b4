//! Finds the rooms that an event's occurrences are in.
//!
//! An event can book a room, or only name it as its location. Either way it has a [`Need`] for that room. A room's *register* has
//! its bookings, and a [`Key`] names one claim in it. A policy's meeting can be several series, whose UIDs share a *base UID*.

use std::collections::BTreeSet;

use fasti_base::ids::{OfficeIdentity, ResourceId};
use fasti_booking::{Key, ResourceBookings, Span};
use fasti_calendar::Zone;
use fasti_events::overrides;
use fasti_events::parsed::Event;
use fasti_events::place::says_when;
use fasti_events::privacy::is_shared;
use fasti_policy::parts;
use fasti_replication::bodies::resource::ResourceKind;
use fasti_replication::replica::Replica;
use jiff::Timestamp;

use super::{Subject, places};
use crate::model::{BookingState, Candidate};
use crate::state::CalendarState;
use crate::state::calendars::located::{Basis, Rank};
use crate::state::rules::bookings::state;
use crate::state::rules::invitations::Invited;
use crate::state::rules::meeting_rooms::{base_uid, chosen};
use crate::state::rules::{history, room_zones};

/// An event's need for one room.
pub(super) struct Need<'a> {
    pub(super) room: ResourceBookings<'a>,
    /// `None` if the event only names the room.
    booking: Option<Booking>,
    /// The event's locations that stand for the room, in lowercase.
    names: BTreeSet<String>,
    /// The zone in which an all-day or floating occurrence is in the room, unless the event has one for its bookings.
    pub(super) zone: Option<Zone>,
}

/// The occurrences for which an event books a room, or is about to.
enum Booking {
    /// Those that invite it.
    Invited(Invited),
    /// All but these, whose bookings a user canceled.
    AllBut(BTreeSet<String>),
}

/// An occurrence in a room.
pub(super) struct NeededTime {
    /// Its position among the occurrences that were checked.
    pub(super) position: usize,
    pub(super) span: Span,
    /// Its event's claim for all of that time, which may be displaced.
    pub(super) claim: Option<Key>,
}

/// The rooms that an event books or names.
pub(super) fn needs<'a>(calendars: &'a CalendarState, subject: &Subject<'_>) -> Vec<Need<'a>> {
    let bookings = calendars.bookings();
    if bookings.registers().next().is_none() {
        return Vec::new();
    }

    let mut needs = booked(calendars, subject);
    let Some(office) = subject.offices.first() else { return needs };
    // Other offices know which rooms a private event books, but not for which occurrences it names them.
    let is_private = calendars.private().contains(subject.uid);
    for name in location_names(subject.uid, subject.event) {
        let Some(room) = named(calendars, *office, &name) else { continue };
        match needs.iter_mut().find(|need| need.room.id == room.id) {
            Some(need) if is_private && need.has_claims(subject.uid) => {}
            Some(need) => drop(need.names.insert(name)),
            None => {
                let zone = room_zones::of_room(calendars, room).and_then(Zone::iana);
                needs.push(Need { room, booking: None, names: [name].into(), zone });
            }
        }
    }
    needs
}

/// The form in which locations and rooms' names are compared.
pub(super) fn folded(name: &str) -> String {
    name.trim().to_lowercase()
}

pub(super) fn is_room(register: ResourceBookings<'_>) -> bool {
    register.description().kind == ResourceKind::Room
}

/// The Unix time in milliseconds of an event's last edit, or 0 if it has none.
pub(super) fn edited_at(event: &Event) -> i64 {
    let updated = event.object().get("updated").and_then(|time| time.as_str()?.parse().ok());
    updated.map_or(0, Timestamp::as_millisecond)
}

impl Need<'_> {
    /// Whether the event books the room, or is about to.
    pub(super) fn is_booking(&self) -> bool {
        self.booking.is_some()
    }

    /// Calendars show no room for an invitation that the room has declined. The event may still name it.
    pub(super) fn ignore_unbooked_invitation(&mut self, uid: &str) {
        if !parts::is_meeting(uid) && !self.has_claims(uid) {
            self.booking = None;
        }
    }

    /// Those of an event's occurrences that are in the room, sorted by start.
    pub(super) fn times(&self, uid: &str, occurrences: &[Candidate]) -> Vec<NeededTime> {
        let room = self.room;
        let mut times = Vec::new();
        for (position, occurrence) in occurrences.iter().enumerate() {
            let span = occurrence.span_in(self.zone.as_ref());
            if span.start < span.end && self.includes(occurrence) {
                times.push(NeededTime { position, span, claim: None });
            }
        }
        times.sort_by_key(|time| time.span);

        for key in room.live(uid, |_| true) {
            let claimed = room.span(key);
            let first = times.partition_point(|time| time.span.start < claimed.start);
            for time in times[first..].iter_mut().take_while(|time| time.span.start < claimed.end) {
                let is_better = time.claim.is_none() || state(room, key) == BookingState::Settled;
                if time.span.end <= claimed.end && is_better {
                    time.claim = Some(key);
                }
            }
        }
        times
    }

    /// The rank of the event's occurrences that have no claim.
    pub(super) fn rank(
        &self,
        log: &Replica,
        calendars: &CalendarState,
        subject: &Subject<'_>,
    ) -> Rank {
        let Subject { uid, event, .. } = *subject;
        let room = self.room;
        let first_booked = room.live(uid, |_| true).map(|key| room.book(key.book).time).min();
        let furthest = room.live(uid, |_| true).max_by_key(|key| room.span(*key));
        let is_waiting = furthest.is_some_and(|key| state(room, key) == BookingState::Displaced);

        let (basis, since) = match first_booked {
            Some(time) if is_waiting => (Basis::Waiting, time),
            Some(time) => (Basis::Booked, time),
            None if self.is_booking() => (Basis::Booked, edited_at(event)),
            None if calendars.private().contains(uid) => (Basis::NamedPrivately, 0),
            None => (Basis::Named, placed_at(log, calendars, uid)),
        };
        Rank { basis, since, uid: uid.into() }
    }

    fn includes(&self, occurrence: &Candidate) -> bool {
        let id = &occurrence.recurrence_id;
        let is_booked = match &self.booking {
            Some(Booking::Invited(invited)) => invited.includes(self.room.id, id),
            Some(Booking::AllBut(released)) => !released.contains(id),
            None => false,
        };
        is_booked || occurrence.places.iter().any(|place| self.names.contains(&folded(place)))
    }

    fn has_claims(&self, uid: &str) -> bool {
        self.room.live(uid, |_| true).next().is_some()
    }
}

/// The rooms that an event books. Those of a policy's meeting are the one that it names, and those that its offices chose.
fn booked<'a>(calendars: &'a CalendarState, subject: &Subject<'_>) -> Vec<Need<'a>> {
    let Subject { uid, event, offices, .. } = *subject;
    let bookings = calendars.bookings();
    let is_meeting = parts::is_meeting(uid);
    let invited = Invited::of(calendars, uid, event).ids();

    let mut ids: BTreeSet<ResourceId> = BTreeSet::new();
    if is_meeting {
        let base = base_uid(uid);
        ids.extend(parts::room(event.object()));
        ids.extend(offices.iter().flat_map(|office| chosen(calendars, &base, &office.first_key())));
    } else {
        ids.extend(bookings.of_event(uid).filter(|id| bookings.is_booked(id, uid)));
        ids.extend(&invited);
    }

    let mut needs = Vec::new();
    for room in ids.iter().filter_map(|id| bookings.register(id)) {
        // An ordinary event's vehicles and people are not checked.
        if !is_meeting && !is_room(room) {
            continue;
        }

        let booking = if invited.contains(&room.id) {
            Booking::Invited(Invited::of(calendars, uid, event))
        } else {
            Booking::AllBut(&room.given_up(uid, |_| true) - &room.occurrences(uid, |_| true))
        };
        // An event that was booked without a zone is booked in UTC.
        let zone = if bookings.is_booked(&room.id, uid) {
            Some(Zone::utc())
        } else {
            room_zones::of_room(calendars, room).and_then(Zone::iana)
        };
        needs.push(Need { room, booking: Some(booking), names: BTreeSet::new(), zone });
    }
    needs
}

/// The room that a location stands for in an office's event: its own with that name, or else the network's only one.
fn named<'a>(
    calendars: &'a CalendarState,
    office: OfficeIdentity,
    name: &str,
) -> Option<ResourceBookings<'a>> {
    let has_name =
        |room: &ResourceBookings<'_>| is_room(*room) && folded(&room.description().name) == name;
    let rooms: Vec<_> = calendars.bookings().registers().filter(has_name).collect();
    match rooms[..] {
        [only] => Some(only),
        _ => rooms.iter().copied().find(|room| room.owner() == office.first_key()),
    }
}

/// The locations of all occurrences, in lowercase. Empty for a policy and for its meetings, which book the room that they name.
fn location_names(uid: &str, event: &Event) -> BTreeSet<String> {
    if parts::is_part(uid) || event.policy().is_some() {
        return BTreeSet::new();
    }

    let mut all = places(event.object()).unwrap_or_default();
    for (id, patch) in overrides::all(event.object()) {
        let Some(patch) = patch.as_object() else { continue };
        if patch.keys().any(|path| path.starts_with("locations")) {
            all.extend(places_of_occurrence(event, id).unwrap_or_default());
        }
    }
    all.iter().map(|place| folded(place)).collect()
}

fn places_of_occurrence(event: &Event, recurrence_id: &str) -> Option<Vec<String>> {
    let series = event.series().ok()?;
    places(&series.instance(recurrence_id.parse().ok()?))
}

/// The Unix time in milliseconds at which an event last got a time or a location. A new title does not cost it its rank.
fn placed_at(log: &Replica, calendars: &CalendarState, uid: &str) -> i64 {
    let is_placement = |path: &str| {
        let is_time = says_when(path) && is_shared(path);
        is_time || path.contains("locations")
    };
    let edit = history::last_writer(log, calendars, uid, is_placement);
    edit.map_or(i64::MAX, |at| log.graph().node(at).time)
}
