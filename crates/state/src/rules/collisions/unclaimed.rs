//! The times at which events use a room without a claim on it.
//!
//! An event has such times if a user only typed "Board Room" as its location, or if it is a series that runs for longer than it
//! is booked. A policy's meeting has them on the days on which the room's office does not attend.
//!
//! The results depend on the log and not on the clock, so that offices agree. An index finds the events by room, and is updated
//! at the end of each step of the node.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_events::parsed::Event;
use fasti_policy::parts;
use jiff::Timestamp;

use super::room_names::{folded, is_room};
use super::rooms::{self, edited_at};
use super::{CheckedEvent, ROOM_HORIZON, occurrences, offices_of};
use crate::calendars::located::{RoomUse, UsedTime};
use crate::rules::bookings::{self, timestamp};
use crate::rules::{effective, room_zones};
use crate::{CalendarState, State};

/// An event's uses as of the last step, or `None` if it has none.
pub(crate) fn of_event(state: State<'_>, uid: &str) -> Option<Arc<[RoomUse]>> {
    state.calendars.located().uses(uid, || {
        let Some(copy) = state.calendars.projection().working_copy(uid) else { return Vec::new() };
        let shown = effective::of(state, &copy).event.unwrap_or(copy);
        compute(state, uid, &shown.event)
    })
}

/// The uses of the version of an event that calendars show, from its last edit or booking on.
pub(crate) fn compute(state: State<'_>, uid: &str, event: &Event) -> Vec<RoomUse> {
    let is_event = parts::is_meeting(uid) || event.policy().is_none();
    if !is_event || event.is_canceled() || !may_have_room(state, uid, event) {
        return Vec::new();
    }

    let offices = offices_of(state, uid);
    let subject = CheckedEvent { uid, event, offices: &offices, related: &BTreeSet::new() };
    let mut uses = Vec::new();
    for mut need in rooms::needs(state, &subject) {
        need.ignore_unbooked_invitation(uid);
        let room = need.room;
        if !is_room(room) {
            continue;
        }

        let bookings = room.live(uid, |_| true).map(|key| room.book(key.book).time);
        let start = bookings.fold(edited_at(event), i64::max).div_euclid(1000);
        let found = occurrences(state, event, start, ROOM_HORIZON);

        let unclaimed = need.times(uid, &found.candidates).into_iter();
        let unclaimed = unclaimed.filter(|time| time.claim.is_none());
        let times: Vec<UsedTime> = unclaimed
            .map(|time| UsedTime { span: time.span, day: found.all[time.position].start.date() })
            .collect();
        if !times.is_empty() {
            uses.push(RoomUse { room: room.id, rank: need.rank(state, &subject), times });
        }
    }
    uses
}

/// Each room with its office's time zone, which decides when an all-day event is there.
pub(crate) fn rooms_with_zones(calendars: &CalendarState) -> BTreeSet<String> {
    let rooms = calendars.bookings().registers().filter(|room| is_room(*room));
    let describe = |room| {
        let zone = room_zones::of_room(calendars, room).unwrap_or_default();
        format!("{} {zone}", room.id)
    };
    rooms.map(describe).collect()
}

/// The UIDs of the events that may use a room without a claim after a Unix time in seconds.
pub(crate) fn search(calendars: &CalendarState, since: i64) -> BTreeSet<String> {
    // A search of each event's stored JSON avoids parsing most of them. It needs the names with JSON's escapes.
    let rooms = calendars.bookings().registers().filter(|room| is_room(*room));
    let quoted: Vec<String> =
        rooms.map(|room| serde_json::json!(folded(&room.description().name)).to_string()).collect();
    if quoted.is_empty() {
        return BTreeSet::new();
    }
    let may_name_room = |json: &str| {
        let Some(start) = json.find("\"locations") else { return false };
        let rest = json[start..].to_lowercase();
        quoted.iter().any(|name| rest.contains(name.trim_matches('"')))
    };

    let range = timestamp(since)..Timestamp::MAX;
    let named = calendars.projection().near(range, usize::MAX, may_name_room);
    named.into_iter().chain(bookings::to_rebook(calendars, since)).collect()
}

/// Most networks have no resources, and most events neither a location nor a booking.
fn may_have_room(state: State<'_>, uid: &str, event: &Event) -> bool {
    let bookings = state.calendars.bookings();
    if bookings.registers().next().is_none() {
        return false;
    }
    parts::is_meeting(uid)
        || event.object().contains_key("locations")
        || event.schedule().has_overrides()
        || bookings.of_event(uid).next().is_some()
}
