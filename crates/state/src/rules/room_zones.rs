//! The time zone in which an all-day or floating event holds its rooms.
//!
//! A room's day is that of its office. An event's first booking records that zone in the event, so that all offices
//! compute the same times, even after the office changes its zone or hands the room over. If the office has no zone, and the
//! request names none, the event gets no booking.

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::ResourceId;
use fasti_base::warning::{Warning, WarningKind};
use fasti_booking::ResourceBookings;
use fasti_events::overrides;
use fasti_events::parsed::Event;
use fasti_events::schedule::ZONE;
use fasti_events::time_fields::{START, TIME_ZONE};
use serde_json::Value;

use super::bookings::Times;
use crate::CalendarState;

/// The zone of a resource's office, if that has announced one.
pub fn of_room<'a>(calendars: &'a CalendarState, room: ResourceBookings<'_>) -> Option<&'a str> {
    calendars.directory().zone_of(&room.owner())
}

/// Whether the event or one of its occurrences has no time zone.
pub fn has_floating_time(event: &Event) -> bool {
    let mut patches = overrides::all(event.object());
    let has_floating_occurrence =
        patches.any(|(_, patch)| patch.get(TIME_ZONE).is_some_and(Value::is_null));
    let is_floating = event.schedule().is_floating() || has_floating_occurrence;
    event.schedule().has_start() && is_floating
}

/// Whether an event must stay without a zone because it is already booked in UTC, as releases up to 0.6 did.
///
/// A zone would shift its claims, perhaps into another event's hours. A move needs new hours anyway.
pub fn keeps_legacy_utc_booking(
    calendars: &CalendarState,
    uid: &str,
    before: Option<&Event>,
    after: &Event,
) -> bool {
    let Some(before) = before else { return false };
    let was_in_utc = has_floating_time(before) && before.schedule().booking_zone().is_none();
    let is_moved = before.object().get(START) != after.object().get(START);
    was_in_utc && !is_moved && !booked(calendars, uid).is_empty()
}

/// Whether an event's first booking of a resource would have to guess a zone. Stored bookings without one stay in UTC.
pub fn lacks_zone(
    calendars: &CalendarState,
    room: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
) -> bool {
    let has_zone = event.schedule().booking_zone().is_some() || of_room(calendars, room).is_some();
    !has_zone && has_floating_time(event) && room.books(uid).next().is_none()
}

/// Refuses a booking that [lacks a zone](lacks_zone).
pub fn check(
    calendars: &CalendarState,
    room: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
) -> Result<(), CommandError> {
    if lacks_zone(calendars, room, uid, event) {
        return Err(invalid("zone", missing_zone(room)));
    }
    Ok(())
}

/// Explains why a booking that [lacks a zone](lacks_zone) is refused.
pub fn missing_zone(room: ResourceBookings<'_>) -> String {
    format!(
        "{}'s office has no time zone, so an all-day or floating event has no definite hours there; \
         name the booking's zone, or set that office's with `fasti run --time-zone`",
        room.description().name
    )
}

/// Says that an event's booking has other hours than in the room's zone. `now` is a Unix time in milliseconds.
pub fn warning(
    calendars: &CalendarState,
    room: ResourceBookings<'_>,
    event: &Event,
    now: i64,
) -> Option<Warning> {
    let local = of_room(calendars, room)?;
    let used = event.schedule().booking_zone().unwrap_or("UTC");
    if used == local || !has_floating_time(event) {
        return None;
    }

    // Two names, such as America/Toronto and America/New_York, can give the same hours.
    let differs = Times::live(event, now).ok() != Times::live(&in_zone(event, local), now).ok();
    let name = &room.description().name;
    differs.then(|| {
        let text = format!("{name} is booked in {used}, but its office is in {local}");
        Warning::new(WarningKind::TimeZone, text)
    })
}

/// The event with this zone for its bookings.
pub fn in_zone(event: &Event, zone: &str) -> Event {
    let mut object = event.object().clone();
    object.insert(ZONE.into(), zone.into());
    Event::new(object)
}

/// The resources that an event has booked.
pub(super) fn booked(calendars: &CalendarState, uid: &str) -> Vec<ResourceId> {
    let bookings = calendars.bookings();
    bookings.of_event(uid).filter(|resource| bookings.is_booked(resource, uid)).collect()
}
