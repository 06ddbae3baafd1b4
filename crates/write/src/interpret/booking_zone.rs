//! Adds the time zone of an all-day or floating event's room to the edit that books it.
//!
//! Neither kind of event has a zone of its own. A booking needs exact hours, so the event records its room's zone in the field
//! `ZONE`. For example, an all-day event books a room in Denver from midnight to midnight there.
//!
//! The zone is recorded once, so that all offices compute the same hours even if the room's office changes its zone. Releases up
//! to 0.6 recorded none, and booked in UTC. Such a *legacy* booking stays in UTC until its event moves, because a zone would shift
//! it, perhaps into another event's hours.

use fasti_base::error::CommandError;
use fasti_base::warning::Warning;
use fasti_booking::ResourceBookings;
use fasti_calendar::{Kind, Zone};
use fasti_events::event::{self, Leaf};
use fasti_events::parsed::Event;
use fasti_events::place::says_when;
use fasti_events::schedule::ZONE;
use fasti_events::time_fields::START;
use fasti_state::State;
use fasti_state::rules::{room_zones, wanted};

use super::target::{EditTarget, Resolved};
use super::{Channel, Request};

/// Adds the zone if the edit needs one. Returns a warning if it books a room at hours that are not the room's own.
///
/// # Errors
/// If a program invites a room, and no zone is known. A calendar app or a file gets the room's refusal as its response.
pub(super) fn record(
    request: Request<'_>,
    target: &EditTarget<'_>,
    resolved: &mut Resolved,
) -> Result<Option<Warning>, CommandError> {
    let Request { state, channel, time, .. } = request;
    let calendars = state.calendars;
    let (Resolved::Current(edits) | Resolved::Concurrent { edits, .. }) = resolved else {
        return Ok(None);
    };
    // Only an app's save books its rooms even if it changes nothing.
    if edits.is_empty() && !channel.is_app() {
        return Ok(None);
    }
    let uid = target.uid();
    let has_bookings = calendars.bookings().of_event(uid).next().is_some();
    if !has_bookings && !target.may_have_participants(edits) {
        return Ok(None);
    }

    let times = event::each_edited(target.fields(), edits).filter(|(path, _)| says_when(path));
    if !room_zones::has_floating_time(&Event::new(event::unflatten(times))) {
        return Ok(None);
    }

    let before = target.current().map(|copy| &copy.event);
    let mut after = Event::new(event::unflatten(&event::edited(target.fields().clone(), edits)));
    if after.is_canceled() || after.kind() != Kind::Event {
        return Ok(None);
    }
    // Of several rooms, one decides: a booked one, or else an invited one.
    let Some(room) = wanted::first_room(calendars, uid, &after) else { return Ok(None) };

    if target.fields().contains_key(ZONE) {
        // A program that replaces the whole event need not know this field.
        if edits.get(ZONE) == Some(&None) {
            edits.remove(ZONE);
            let Some(zone) = target.fields()[ZONE].as_str() else { return Ok(None) };
            after = room_zones::in_zone(&after, zone);
        }
    } else if !edits.contains_key(ZONE)
        && books_new_hours(state, room, uid, before, &after)
        && let Some(zone) =
            room_zones::of_room(calendars, room).or_else(|| booked_zone(room, uid, before?))
    {
        edits.insert(ZONE.into(), Some(Leaf::Text(zone.into())));
        after = room_zones::in_zone(&after, zone);
    }

    // Only the rooms that this edit adds get a warning. Reinstating a canceled event adds all of its rooms.
    let invited_before = wanted::invited_unless_canceled(state, uid, before).ids();
    let invited = wanted::invited_unless_canceled(state, uid, Some(&after)).ids();
    let mut added =
        invited.difference(&invited_before).filter_map(|id| calendars.bookings().register(id));
    if matches!(channel, Channel::Api) {
        added.clone().try_for_each(|room| room_zones::check(calendars, room, uid, &after))?;
    }
    Ok(added.find_map(|room| room_zones::warning(calendars, room, &after, time)))
}

/// The IANA zone of an event that has booked a room. If the event becomes an all-day one, its booking can follow in that zone.
fn booked_zone<'a>(room: ResourceBookings<'_>, uid: &str, event: &'a Event) -> Option<&'a str> {
    let zone = event.schedule().time_zone().filter(|name| Zone::iana(name).is_some())?;
    room.books(uid).next().map(|_| zone)
}

/// Whether an edit asks for new hours. A new title does not, even if the room's owner has canceled the booking.
fn books_new_hours(
    state: State<'_>,
    room: ResourceBookings<'_>,
    uid: &str,
    before: Option<&Event>,
    after: &Event,
) -> bool {
    if room_zones::keeps_legacy_utc_booking(state.calendars, uid, before, after) {
        return false;
    }
    // A new event asks for new hours, and so does one that had exact times.
    let Some(before) = before.filter(|event| room_zones::has_floating_time(event)) else {
        return true;
    };

    let is_moved = before.object().get(START) != after.object().get(START);
    let was_invited =
        wanted::invited_unless_canceled(state, uid, Some(before)).ids().contains(&room.id);
    let was_never_booked = room.books(uid).next().is_none();
    is_moved || !was_invited || was_never_booked
}
