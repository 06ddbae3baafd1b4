//! Compares an event with its bookings, for the notes about rooms that calendars show ([`RoomNotes`]).
//!
//! An event without a location shows its booked rooms there. One that lacks a room gets a *label* before its title, such as
//! `[Room taken]`. A booking *claims* each occurrence's time, and a [`Key`] names one claim. A policy's meeting uses the room that
//! the policy names, unless this office *chose* its own.

use std::collections::BTreeSet;

use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::{Key, ResourceBookings};
use fasti_calendar::{Occurrence, Series};
use fasti_events::overrides;
use fasti_events::parsed::Event;
use fasti_events::privacy::is_redacted;
use fasti_events::room_label::{self, TAKEN, UNBOOKED};
use fasti_policy::parts;
use fasti_replication::bodies::resource::ResourceKind;
use fasti_replication::replica::Replica;
use jiff::civil::Date;
use serde_json::Value;

use super::bookings::{local_time, occurrence_id, state};
use super::collisions::typed;
use super::conflicts::moved;
use super::invitations::{self, Claimed, Invited, claimed_occurrences};
use super::meeting_rooms;
use crate::model::{BookingState, Rsvp};
use crate::state::CalendarState;
use crate::state::present::{ROOM_SEPARATOR, RoomNotes, has_location};

/// The responses of the invited resources, and the notes in their stored form.
pub(crate) fn responses(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    event: &Event,
) -> Vec<Rsvp> {
    let mut responses = invitations::responses(calendars, uid, event);
    responses.extend(notes(log, calendars, uid, event, None).into_responses());
    responses
}

/// The notes for this office's calendars or, with `only`, for one room's calendar.
pub(crate) fn notes(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    event: &Event,
    only: Option<ResourceId>,
) -> RoomNotes {
    let is_meeting = parts::is_meeting(uid);
    let mut rooms = match only {
        Some(room) => rooms_among(calendars, [room]),
        None if is_meeting => chosen_rooms(log, calendars, uid),
        None => rooms_among(calendars, calendars.bookings().of_event(uid)),
    };
    let mut location = None;
    if is_meeting && rooms.is_empty() {
        rooms = rooms_among(calendars, parts::room(event.object()));
    } else if is_meeting {
        let names: Vec<&str> = rooms.iter().map(|room| &*room.description().name).collect();
        location = Some(names.join(ROOM_SEPARATOR));
    }
    if event.is_canceled() {
        rooms.clear();
    }

    let is_shown_there = is_meeting || only.is_some();
    let has_place = is_shown_there || event.policy().is_some() || has_location(event.object());
    let shows_rooms = !has_place && !is_redacted(event.object());

    let mut first_label = None;
    let mut names = Vec::new();
    for room in rooms {
        let label =
            shortage(log, calendars, room, uid, event, is_shown_there).map(|found| found.label);
        if shows_rooms && is_for_whole_event(calendars, room, uid, event, label.as_deref()) {
            names.push(room.description().name.as_str());
        }
        first_label = first_label.or(label);
    }
    names.sort_unstable();
    let booked = (!names.is_empty()).then(|| names.join(ROOM_SEPARATOR));

    // A room that the event only names as its location can be taken too.
    let may_be_typed = first_label.is_none() && only.is_none();
    let typed = if may_be_typed { typed::label(log, calendars, uid, event) } else { None };
    RoomNotes { is_typed: typed.is_some(), label: first_label.or(typed), location, booked }
}

/// Whether a policy's meeting lacks its room at this office, today or on a later day.
pub(crate) fn meeting_lacks_room(log: &Replica, calendars: &CalendarState, policy: &str) -> bool {
    let all_series = meeting_rooms::series(calendars, &meeting_rooms::base_uid(policy));
    all_series
        .iter()
        .any(|uid| last_day_without_room(log, calendars, uid) >= Some(calendars.today()))
}

/// An event as of the last step, if calendars label it as lacking a room.
pub(crate) fn labeled(calendars: &CalendarState, uid: &str) -> Option<Event> {
    let (copy, responses) = calendars.projection().with_rsvps(uid)?;
    RoomNotes::among(&responses).label.is_some().then_some(copy.event)
}

/// The last day on which one series of a policy's meeting lacks its room.
fn last_day_without_room(log: &Replica, calendars: &CalendarState, uid: &str) -> Option<Date> {
    let event = labeled(calendars, uid)?;
    let mut rooms = chosen_rooms(log, calendars, uid);
    if rooms.is_empty() {
        rooms = rooms_among(calendars, parts::room(event.object()));
    }

    let shortages =
        rooms.into_iter().filter_map(|room| shortage(log, calendars, room, uid, &event, true));
    shortages.map(|found| found.last_day).max()
}

/// The rooms that this office uses for a policy's meeting, in place of the policy's own.
fn chosen_rooms<'a>(
    log: &Replica,
    calendars: &'a CalendarState,
    uid: &str,
) -> Vec<ResourceBookings<'a>> {
    let office = log.origin().first_key();
    rooms_among(calendars, meeting_rooms::chosen(calendars, &meeting_rooms::base_uid(uid), &office))
}

fn rooms_among(
    calendars: &CalendarState,
    ids: impl IntoIterator<Item = ResourceId>,
) -> Vec<ResourceBookings<'_>> {
    let registers = ids.into_iter().filter_map(|id| calendars.bookings().register(&id));
    registers.filter(|register| register.description().kind == ResourceKind::Room).collect()
}

/// Whether a room can be shown as the event's location. A series has one location, so each occurrence must have the room unless
/// the label names its day.
fn is_for_whole_event(
    calendars: &CalendarState,
    room: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
    label: Option<&str>,
) -> bool {
    // A label without days applies to all occurrences.
    let lacks_room = [TAKEN, UNBOOKED]
        .iter()
        .any(|opening| label == Some(room_label::label(opening, &[]).as_str()));
    if lacks_room || room.live(uid, |_| true).all(|key| is_taken(room, key)) {
        return false;
    }

    let invited = Invited::of(calendars, uid, event);
    if invited.ids().contains(&room.id) {
        let changed = overrides::all(event.object()).map(|(id, _)| id.as_str());
        return changed.chain([""]).all(|id| invited.includes(room.id, id));
    }

    let released = &room.given_up(uid, |_| true) - &room.occurrences(uid, |_| true);
    released.is_empty()
        || claimed_occurrences(room, uid, event)
            .iter()
            .all(|one| !released.contains(&local_time(one.occurrence.recurrence_id)))
}

/// Whether a claim lost its time to another, or will once the owner grants it.
fn is_taken(room: ResourceBookings<'_>, key: Key) -> bool {
    match state(room, key) {
        BookingState::Displaced => true,
        BookingState::Tentative => !room.fits(room.span(key), |other| room.is_given_up(other)),
        BookingState::Settled | BookingState::Cancelled => false,
    }
}

/// The occurrences of an event that lack a room.
struct Shortage {
    /// The prefix of the title, such as `[Room taken]`.
    label: String,
    last_day: Date,
}

/// The occurrences for which a room is taken or no longer booked. A booking that only awaits a grant, or is about to follow its
/// event, is no shortage. With `is_shown_there`, all occurrences count as naming the room.
fn shortage(
    log: &Replica,
    calendars: &CalendarState,
    room: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
    is_shown_there: bool,
) -> Option<Shortage> {
    let is_taken = |key: Key| is_taken(room, key);
    let bookers: BTreeSet<OfficeId> =
        room.live(uid, |_| true).map(|key| room.author(key)).collect();
    // The event moved, and a user must decide whether its booking follows.
    let is_moved =
        bookers.iter().any(|office| moved::may_await_user(log, calendars, room, uid, office));
    let given_up = room.given_up(uid, |_| true);
    if !is_moved && given_up.is_empty() && !room.live(uid, |_| true).any(is_taken) {
        return None;
    }

    let series = event.series().ok()?;
    let invited = Invited::of(calendars, uid, event);
    let booked = room.occurrences(uid, |_| true);
    let claimed = claimed_occurrences(room, uid, event);

    let mut days = Vec::new();
    let mut opening = TAKEN;
    for Claimed { occurrence, claim } in &claimed {
        if let Some(key) = claim.filter(|key| !room.is_given_up(*key)) {
            if is_taken(key) {
                days.push(occurrence.start.date());
            }
            continue;
        }

        let id = occurrence_id(series, occurrence);
        let is_released = given_up.contains(&id) && !booked.contains(&id);
        // After a user cancels the booking, the room is missed only if the occurrence still names it.
        let is_missed = if bookers.is_empty() || is_released {
            is_shown_there
                || invited.includes(room.id, &id)
                || is_location(room, series, occurrence)
        } else {
            is_moved
        };
        if is_missed {
            opening = UNBOOKED;
            days.push(occurrence.start.date());
        }
    }

    let listed = if days.len() == claimed.len() { &[][..] } else { &days };
    let last_day = *days.iter().max()?;
    Some(Shortage { label: room_label::label(opening, listed), last_day })
}

/// Whether an occurrence has the room's exact name as a location.
fn is_location(room: ResourceBookings<'_>, series: &Series, occurrence: &Occurrence) -> bool {
    let instance = series.instance(occurrence.recurrence_id);
    let mut places = instance.get("locations").and_then(Value::as_object).into_iter().flatten();
    places.any(|(_, place)| place["name"] == room.description().name)
}
