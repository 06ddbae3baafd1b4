//! Finds the rooms that an event's occurrences are in.
//!
//! An event can book a room, or only name it as its location. Either way it has a [`Need`] for that room. A [`Key`] names one
//! claim in a room's register. A policy's meeting can be several series, whose UIDs all begin with its base UID.

use std::collections::BTreeSet;

use fasti_base::ids::ResourceId;
use fasti_booking::{BookingState, Key, ResourceBookings, Span, booking_state};
use fasti_calendar::Zone;
use fasti_events::parsed::Event;
use fasti_events::place::says_when;
use fasti_events::privacy::is_shared;
use fasti_events::time_fields;
use fasti_model::Candidate;
use fasti_policy::fields::MEETING;
use fasti_policy::parts;
use jiff::Timestamp;

use super::CheckedEvent;
use super::room_names::{folded, is_room, location_names, named};
use crate::calendars::located::{Basis, Rank};
use crate::rules::invited::Invited;
use crate::rules::meeting_rooms::{base_uid, chosen};
use crate::rules::{history, room_zones};
use crate::{CalendarState, State};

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
#[derive(Default)]
struct Booking {
    /// If the event invites the room, only the occurrences that do. Otherwise all.
    invited: Option<Invited>,
    /// Except these, whose bookings a user canceled.
    canceled: BTreeSet<String>,
}

/// An occurrence in a room.
pub(super) struct NeededTime {
    /// Its position among the occurrences that were checked.
    pub(super) position: usize,
    pub(super) span: Span,
    /// Its event's claim for all of that time, which may be displaced.
    pub(super) claim: Option<Key>,
}

/// The rooms that an event books or names. An ordinary event gets no label or mark for its vehicles and people.
pub(super) fn needs<'a>(state: State<'a>, subject: &CheckedEvent<'_>) -> Vec<Need<'a>> {
    let mut needs = all_needs(state, subject);
    needs.retain(|need| is_room(need.room) || parts::is_meeting(subject.uid));
    needs
}

/// The resources that an event books, and the rooms that it names.
pub(super) fn all_needs<'a>(state: State<'a>, subject: &CheckedEvent<'_>) -> Vec<Need<'a>> {
    let calendars = state.calendars;
    let bookings = calendars.bookings();
    if bookings.registers().next().is_none() {
        return Vec::new();
    }

    let mut needs = booked(state, subject);
    let Some(office) = subject.offices.first() else { return needs };

    let is_private = calendars.private().contains(subject.uid);
    for name in location_names(subject.uid, subject.event) {
        let Some(room) = named(calendars, *office, &name) else { continue };
        match needs.iter_mut().find(|need| need.room.id == room.id) {
            // Other offices know which rooms a private event books, but not for which occurrences it names them.
            Some(need) if is_private && need.has_claims(subject.uid) => {}
            Some(need) => {
                need.names.insert(name);
            }
            None => {
                let zone = zone_of(calendars, room);
                needs.push(Need { room, booking: None, names: [name].into(), zone });
            }
        }
    }
    needs
}

/// The Unix time in milliseconds of an event's last edit, or 0 if it has none.
pub(super) fn edited_at(event: &Event) -> i64 {
    let updated = event.object().get("updated").and_then(|time| time.as_str()?.parse().ok());
    updated.map_or(0, Timestamp::as_millisecond)
}

impl<'a> Need<'a> {
    /// The need of an event that a request is about to book a resource for. Without a zone of its own, it is booked in UTC.
    pub(super) fn requested(room: ResourceBookings<'a>) -> Self {
        let booking = Some(Booking::default());
        Self { room, booking, names: BTreeSet::new(), zone: Some(Zone::utc()) }
    }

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
        let mut times = Vec::new();
        for (position, occurrence) in occurrences.iter().enumerate() {
            let span = occurrence.span_in(self.zone.as_ref());
            if span.start < span.end && self.includes(occurrence) {
                times.push(NeededTime { position, span, claim: None });
            }
        }
        times.sort_by_key(|time| time.span);

        for claim in self.claims(uid) {
            self.assign_claim(claim, &mut times);
        }
        times
    }

    /// The rank of the event's occurrences that have no claim, such as those beyond the end of its bookings.
    pub(super) fn rank(&self, state: State<'_>, subject: &CheckedEvent<'_>) -> Rank {
        let CheckedEvent { uid, event, .. } = *subject;
        let room = self.room;
        let furthest = self.claims(uid).max_by_key(|claim| room.span(*claim));
        let is_waiting =
            furthest.is_some_and(|claim| booking_state(room, claim) == BookingState::Displaced);

        let (basis, since) = match self.booked_at(state, subject) {
            Some(time) if is_waiting => (Basis::Waiting, time),
            Some(time) => (Basis::Booked, time),
            // It is about to book the room.
            None if self.is_booking() => (Basis::Booked, edited_at(event)),
            None if state.calendars.private().contains(uid) => (Basis::NamedPrivately, 0),
            None => (Basis::Named, placed_at(state, uid)),
        };
        Rank { basis, since, uid: uid.into() }
    }

    /// The Unix time in milliseconds since which an event has asked for the room at its present times. A move is a new request.
    fn booked_at(&self, state: State<'_>, subject: &CheckedEvent<'_>) -> Option<i64> {
        let uid = subject.uid;
        let room = self.room;
        if !parts::is_meeting(uid) {
            let first_booking = self.claims(uid).map(|claim| room.book(claim.book).time).min()?;
            let last_move = written_at(state, uid, time_fields::is_of_series);
            return Some(first_booking.max(last_move.unwrap_or(0)));
        }

        // A meeting keeps its rank when an amendment or a stay begins another series.
        let is_schedule = |path: &str| {
            path == "start" || path.contains(MEETING.name) || path.starts_with(&MEETING.path())
        };
        let scheduled = written_at(state, parts::parent(subject.event.object())?, is_schedule);
        let first_booking = room.books(&base_uid(uid)).map(|book| room.book(book).time).min();
        first_booking.max(scheduled)
    }

    /// Gives a claim to the times that lie within it. Only a settled claim replaces another. `times` are sorted by start.
    fn assign_claim(&self, claim: Key, times: &mut [NeededTime]) {
        let claimed = self.room.span(claim);
        let first = times.partition_point(|time| time.span.start < claimed.start);
        let starting_within =
            times[first..].iter_mut().take_while(|time| time.span.start < claimed.end);

        for time in starting_within.filter(|time| time.span.end <= claimed.end) {
            if time.claim.is_none() || booking_state(self.room, claim) == BookingState::Settled {
                time.claim = Some(claim);
            }
        }
    }

    fn includes(&self, occurrence: &Candidate) -> bool {
        let id = &occurrence.recurrence_id;
        let is_booked = self.booking.as_ref().is_some_and(|Booking { invited, canceled }| {
            let is_invited = |invited: &Invited| invited.includes(self.room.id, id);
            invited.as_ref().is_none_or(is_invited) && !canceled.contains(id)
        });
        is_booked || occurrence.places.iter().any(|place| self.names.contains(&folded(place)))
    }

    fn has_claims(&self, uid: &str) -> bool {
        self.claims(uid).next().is_some()
    }

    /// An event's unreleased claims on the room, by any office.
    fn claims(&self, uid: &str) -> impl Iterator<Item = Key> {
        self.room.live(uid, |_| true)
    }
}

/// The resources that an event books, or is about to.
fn booked<'a>(state: State<'a>, subject: &CheckedEvent<'_>) -> Vec<Need<'a>> {
    let calendars = state.calendars;
    let CheckedEvent { uid, event, .. } = *subject;
    let bookings = calendars.bookings();
    let is_meeting = parts::is_meeting(uid);
    let invited = Invited::of(calendars, uid, event).ids();

    let mut ids = BTreeSet::new();
    if is_meeting {
        ids.extend(rooms_of_meeting(state, subject));
    } else {
        ids.extend(bookings.of_event(uid).filter(|id| bookings.is_booked(id, uid)));
        ids.extend(&invited);
    }

    let mut needs = Vec::new();
    for room in ids.iter().filter_map(|id| bookings.register(id)) {
        let is_booked = bookings.is_booked(&room.id, uid);
        let is_invited = invited.contains(&room.id);
        // An invitation without claims may ask for all of its occurrences again.
        let is_renewed = is_invited && !is_booked;
        let booking = Booking {
            invited: is_invited.then(|| Invited::of(calendars, uid, event)),
            canceled: if is_renewed { BTreeSet::new() } else { canceled_occurrences(room, uid) },
        };
        // An event that was booked without a zone is booked in UTC.
        let zone = if is_booked { Some(Zone::utc()) } else { zone_of(calendars, room) };
        needs.push(Need { room, booking: Some(booking), names: BTreeSet::new(), zone });
    }
    needs
}

/// The room that a policy's meeting names, and those that its offices chose.
fn rooms_of_meeting(state: State<'_>, meeting: &CheckedEvent<'_>) -> Vec<ResourceId> {
    let base = base_uid(meeting.uid);
    let mut ids = Vec::from_iter(parts::room(meeting.event.object()));
    for office in meeting.offices {
        ids.extend(chosen(state, &base, &office.first_key()));
    }
    ids
}

/// The occurrences whose bookings a user canceled, and that no office holds a claim for.
pub(super) fn canceled_occurrences(room: ResourceBookings<'_>, uid: &str) -> BTreeSet<String> {
    let canceled = room.given_up(uid, |_| true);
    let claimed = room.occurrences(uid, |_| true);
    &canceled - &claimed
}

/// The time zone of a room's office.
fn zone_of(calendars: &CalendarState, room: ResourceBookings<'_>) -> Option<Zone> {
    room_zones::of_room(calendars, room).and_then(Zone::iana)
}

/// The Unix time in milliseconds at which an event last got a time or a location. A new title does not cost it its rank.
fn placed_at(state: State<'_>, uid: &str) -> i64 {
    let is_placement = |path: &str| {
        let is_time = says_when(path) && is_shared(path);
        is_time || path.contains("locations")
    };
    written_at(state, uid, is_placement).unwrap_or(i64::MAX)
}

/// The Unix time in milliseconds of the last edit of the selected fields.
fn written_at(state: State<'_>, uid: &str, selects: impl Fn(&str) -> bool) -> Option<i64> {
    let edit = history::last_writer(state, uid, selects)?;
    Some(state.log.graph().node(edit).time)
}
