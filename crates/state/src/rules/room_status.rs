//! Compares an event with its bookings, for the notes about rooms that calendars show ([`RoomNotes`]).
//!
//! | The event | Its note |
//! |---|---|
//! | Has booked rooms, and no location | The rooms' names, as its location |
//! | Lacks a room for some occurrences: a [shortage] | A *label* before its title, such as `[Room taken]` |
//! | Is a policy's meeting, for which this office chose its own rooms | Those rooms' names, in place of the policy's room |
//! | Is a policy's meeting, whose room was renamed | The room's present name |
//!
//! A room's [`ResourceBookings`] has all its bookings.

mod shortage;

use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::ResourceBookings;
use fasti_events::overrides;
use fasti_events::parsed::Event;
use fasti_events::privacy::is_redacted;
use fasti_model::Rsvp;
use fasti_policy::parts;
use fasti_replication::bodies::resource::ResourceKind;
use jiff::civil::Date;

use self::shortage::{Expected, Shortage};
use super::bookings::local_time;
use super::collisions::occupancy::is_taken;
use super::collisions::{self, contests};
use super::invitations::{self, claimed_occurrences};
use super::invited::Invited;
use super::meeting_rooms;
use crate::State;
use crate::present::{ROOM_SEPARATOR, RoomNotes, has_location};

/// The responses of the invited resources, followed by the notes, which are stored in the same form.
pub(crate) fn responses(state: State<'_>, uid: &str, event: &Event) -> Vec<Rsvp> {
    let mut responses = invitations::responses(state, uid, event);
    responses.extend(notes(state, uid, event, None).into_responses());
    responses
}

/// The notes for this office's calendars or, with `only`, for one room's calendar.
pub fn notes(state: State<'_>, uid: &str, event: &Event, only: Option<ResourceId>) -> RoomNotes {
    let is_meeting = parts::is_meeting(uid);
    let mut rooms = match only {
        Some(room) => rooms_among(state, [room]),
        None if is_meeting => chosen_rooms(state, uid),
        None => rooms_among(state, state.calendars.bookings().of_event(uid)),
    };

    // A policy's meeting already has the policy's room as its location. Any other room replaces that.
    let mut location = None;
    if is_meeting && rooms.is_empty() {
        rooms = rooms_among(state, parts::room(event.object()));
        location = rooms.first().and_then(|room| new_name(*room, event));
    } else if is_meeting {
        let names: Vec<&str> = rooms.iter().map(|room| &*room.description().name).collect();
        location = Some(names.join(ROOM_SEPARATOR));
    }
    if event.is_canceled() {
        rooms.clear();
    }

    // A policy's meeting, and any event in a room's own calendar, is known to take place in that room.
    let is_room_implied = is_meeting || only.is_some();
    let expected = if is_room_implied { Expected::Always } else { Expected::WhereNamed };
    let has_place = is_room_implied || event.policy().is_some() || has_location(event.object());
    let shows_rooms = !has_place && !is_redacted(event.object());

    let mut shortages = Vec::new();
    let mut names = Vec::new();
    for &room in &rooms {
        let shortage = Shortage::find(state, room, uid, event, expected);
        if shows_rooms && is_for_whole_event(state, room, uid, event, shortage.as_ref()) {
            names.push(room.description().name.as_str());
        }
        shortages.extend(shortage);
    }
    names.sort_unstable();
    let booked = (!names.is_empty()).then(|| names.join(ROOM_SEPARATOR));

    // A room can also be taken for an occurrence that has no claim on it.
    let is_typed = shortages.is_empty();
    if !event.is_canceled() {
        let is_shown = |id| !is_room_implied || rooms.iter().any(|room| room.id == id);
        let days = contests::taken_days(state, uid, event, is_shown);
        shortages.extend(Shortage::of_unclaimed(event, days));
    }

    let label = shortages.into_iter().reduce(Shortage::join).map(Shortage::label);
    RoomNotes { is_typed: is_typed && label.is_some(), label, location, booked }
}

/// Whether an office's booking of a resource is for a policy's meeting that this office holds somewhere else.
pub fn is_for_other_offices(
    state: State<'_>,
    uid: &str,
    resource: ResourceId,
    booker: OfficeId,
) -> bool {
    if !parts::is_meeting(uid) {
        return false;
    }
    let office = state.log.origin().first_key();
    if meeting_rooms::chosen(state, &meeting_rooms::base_uid(uid), &office).contains(&resource) {
        return false;
    }

    let of_policy = state.event(uid).and_then(|copy| parts::room(copy.event.object()));
    if of_policy == Some(resource) {
        return !chosen_rooms(state, uid).is_empty();
    }
    // Past meetings keep a room that this office has since given up.
    booker != office
}

/// Whether a policy's meeting lacks its room at this office, today or on a later day.
pub fn meeting_lacks_room(state: State<'_>, policy: &str) -> bool {
    let all_series = meeting_rooms::series(state.calendars, &meeting_rooms::base_uid(policy));
    all_series.iter().any(|uid| last_day_without_room(state, uid) >= Some(state.calendars.today()))
}

/// An event as the engine last indexed it, if calendars label it as lacking a room.
pub fn labeled(state: State<'_>, uid: &str) -> Option<Event> {
    let (copy, responses) = state.calendars.projection().with_rsvps(uid)?;
    RoomNotes::among(&responses).label.is_some().then_some(copy.event)
}

/// The last day on which one series of a policy's meeting lacks its room.
fn last_day_without_room(state: State<'_>, uid: &str) -> Option<Date> {
    let event = labeled(state, uid)?;
    let mut rooms = chosen_rooms(state, uid);
    if rooms.is_empty() {
        rooms = rooms_among(state, parts::room(event.object()));
    }

    let shortages = rooms
        .into_iter()
        .filter_map(|room| Shortage::find(state, room, uid, &event, Expected::Always));
    shortages.flat_map(|found| found.days).max()
}

/// A room's name, if a policy's meeting has an earlier one. The policy's terms keep the name that they were adopted with.
fn new_name(room: ResourceBookings<'_>, meeting: &Event) -> Option<String> {
    let name = &room.description().name;
    let is_shown = collisions::places(meeting.object())?.contains(name);
    (!is_shown).then(|| name.clone())
}

/// The rooms that this office uses for a policy's meeting, in place of the policy's own.
fn chosen_rooms<'a>(state: State<'a>, uid: &str) -> Vec<ResourceBookings<'a>> {
    let office = state.log.origin().first_key();
    rooms_among(state, meeting_rooms::chosen(state, &meeting_rooms::base_uid(uid), &office))
}

/// The rooms among some resources, which can also be vehicles or people.
fn rooms_among(
    state: State<'_>,
    ids: impl IntoIterator<Item = ResourceId>,
) -> Vec<ResourceBookings<'_>> {
    let registers = ids.into_iter().filter_map(|id| state.calendars.bookings().register(&id));
    registers.filter(|register| register.description().kind == ResourceKind::Room).collect()
}

/// Whether a room can be shown as the event's location. A series has one location, so each occurrence must have the room unless
/// the label names its day.
fn is_for_whole_event(
    state: State<'_>,
    room: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
    shortage: Option<&Shortage>,
) -> bool {
    let lacks_room = shortage.is_some_and(|shortage| shortage.is_total);
    if lacks_room || room.live(uid, |_| true).all(|key| is_taken(room, key)) {
        return false;
    }

    let invited = Invited::of(state.calendars, uid, event);
    if invited.ids().contains(&room.id) {
        // The empty ID stands for all occurrences without an override.
        let overridden = overrides::all(event.object()).map(|(id, _)| id.as_str());
        return overridden.chain([""]).all(|id| invited.includes(room.id, id));
    }

    // The room was booked without an invitation. No occurrence may have had its booking canceled.
    let released = &room.given_up(uid, |_| true) - &room.occurrences(uid, |_| true);
    if released.is_empty() {
        return true;
    }
    let occurrences = claimed_occurrences(room, uid, event);
    occurrences.iter().all(|one| !released.contains(&local_time(one.occurrence.recurrence_id)))
}
