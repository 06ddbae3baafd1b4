//! The times at which events use a room without a claim on it.
//!
//! An event has such times if a user only typed "Board Room" as its location, or if it is a series that runs for longer than it
//! is booked. A meeting that has moved has them until its booking follows.
//!
//! Each office has its own series of a policy's meeting, whose uses only decide its label. Other events go by the policy's uses,
//! which have the meetings of all offices.
//!
//! The results depend on the log and not on the clock, so that offices agree. An index finds the events by room, and is updated
//! at the end of each step of the node. Until then, the events that the step's commands wrote are read directly, so that the
//! items of a batch see each other.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::ids::ResourceId;
use fasti_booking::Span;
use fasti_events::parsed::Event;
use fasti_policy::parts;
use jiff::Timestamp;

use super::meetings::{self, AttendedSeries};
use super::room_names::{folded, is_room};
use super::rooms::{self, edited_at};
use super::{CheckedEvent, ROOM_HORIZON, occurrences, offices_of};
use crate::calendars::located::{Rank, RoomUse, UsedTime};
use crate::rules::bookings::{self, timestamp};
use crate::rules::meeting_rooms::base_uid;
use crate::rules::record::PolicyRecord;
use crate::rules::{effective, room_zones};
use crate::{CalendarState, State};

/// Records that a command has written an event or its bookings, for the later commands of this step.
pub fn note_written(calendars: &mut CalendarState, uid: &str) {
    if calendars.bookings().registers().next().is_some() {
        calendars.located_mut().written.insert(uid.to_owned(), OnceCell::new());
    }
}

/// The present uses of each event that may be in a room during a span.
pub(super) fn near(state: State<'_>, room: ResourceId, span: Span) -> Vec<Arc<[RoomUse]>> {
    let located = state.calendars.located();
    let is_current = |uid: &&String| !parts::is_meeting(uid) && !located.written.contains_key(*uid);
    let indexed = located.near(room, span).filter(is_current);

    let mut all: Vec<_> = indexed.filter_map(|uid| of_event(state, uid)).collect();
    for (uid, uses) in &located.written {
        let read = || effective::scheduled(state, uid).map(|event| compute(state, uid, &event));
        all.push(Arc::clone(uses.get_or_init(|| read().unwrap_or_default().into())));
    }
    all
}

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
    if state.calendars.bookings().registers().next().is_none() {
        return Vec::new();
    }
    if !parts::is_meeting(uid) && event.policy().is_some() {
        return of_policy(state, uid, event);
    }
    if event.is_canceled() || !may_have_room(state, uid, event) {
        return Vec::new();
    }

    let offices = offices_of(state, uid);
    of_subject(state, &CheckedEvent { uid, event, offices: &offices, related: &BTreeSet::new() })
}

/// The uses of a policy's meeting at any office, under its base UID. A time that several offices share counts once.
fn of_policy(state: State<'_>, uid: &str, policy: &Event) -> Vec<RoomUse> {
    if !meetings::has_meeting(policy.object()) {
        return Vec::new();
    }
    // The projection does not have this step's edits yet.
    let Some(copy) = state.calendars.build_event(state.log, uid) else { return Vec::new() };
    let all_series = meetings::of(&PolicyRecord::of(state, copy));
    let base = base_uid(uid);

    // An office may have claimed the time under the UID of another office's series.
    let bookings = state.calendars.bookings();
    let mut counted = BTreeSet::new();
    for uid in all_series.iter().map(|series| &series.uid).chain([&base]) {
        for room in bookings.of_event(uid).filter_map(|id| bookings.register(&id)) {
            counted.extend(room.live(uid, |_| true).map(|key| (room.id, room.span(key))));
        }
    }

    let mut uses = Vec::new();
    for AttendedSeries { uid, event, offices } in &all_series {
        let subject = CheckedEvent { uid, event, offices, related: &BTreeSet::new() };
        for RoomUse { room, rank, mut times } in of_subject(state, &subject) {
            times.retain(|time| counted.insert((room, time.span)));
            if !times.is_empty() {
                uses.push(RoomUse {
                    room,
                    rank: Rank { uid: base.as_str().into(), ..rank },
                    times,
                });
            }
        }
    }
    uses
}

fn of_subject(state: State<'_>, subject: &CheckedEvent<'_>) -> Vec<RoomUse> {
    let CheckedEvent { uid, event, .. } = *subject;
    let mut uses = Vec::new();
    for mut need in rooms::all_needs(state, subject) {
        need.ignore_unbooked_invitation(uid);
        let room = need.room;

        let bookings = room.live(uid, |_| true).map(|key| room.book(key.book).time);
        let start = bookings.fold(edited_at(event), i64::max).div_euclid(1000);
        let found = occurrences(state, event, start, ROOM_HORIZON);

        let unclaimed = need.times(uid, &found.candidates).into_iter();
        let unclaimed = unclaimed.filter(|time| time.claim.is_none());
        let times: Vec<UsedTime> = unclaimed
            .map(|time| UsedTime { span: time.span, day: found.all[time.position].start.date() })
            .collect();
        if !times.is_empty() {
            uses.push(RoomUse { room: room.id, rank: need.rank(state, subject), times });
        }
    }
    uses
}

/// Each room with its office's time zone, which decides when an all-day event is there.
pub(crate) fn rooms_with_zones(calendars: &CalendarState) -> BTreeSet<String> {
    let rooms = calendars.bookings().registers().filter(|room| is_room(*room));
    let describe = |room| {
        let zone = room_zones::of_room(calendars, room).unwrap_or_default();
        format!("{} in {zone}", room.id)
    };
    rooms.map(describe).collect()
}

/// The UIDs of the events that may use a room without a claim after a Unix time in seconds.
pub(crate) fn search(calendars: &CalendarState, since: i64) -> BTreeSet<String> {
    // A search of each event's stored JSON avoids parsing most of them. It needs the names with JSON's escapes.
    let rooms = calendars.bookings().registers().filter(|room| is_room(*room));
    let quoted: Vec<String> =
        rooms.map(|room| serde_json::json!(folded(&room.description().name)).to_string()).collect();
    if calendars.bookings().registers().next().is_none() {
        return BTreeSet::new();
    }
    let may_name_room = |json: &str| {
        let Some(start) = json.find("\"locations") else { return false };
        let rest = json[start..].to_lowercase();
        quoted.iter().any(|name| rest.contains(name.trim_matches('"')))
    };

    let range = timestamp(since)..Timestamp::MAX;
    let named = calendars.projection().near(range, usize::MAX, may_name_room);
    let booked = bookings::to_rebook(calendars, since);
    let policies = booked.iter().map(|uid| effective::source(calendars, uid));
    named.into_iter().chain(policies).chain(booked.iter().cloned()).collect()
}

/// Most events have neither a location nor a booking.
fn may_have_room(state: State<'_>, uid: &str, event: &Event) -> bool {
    let bookings = state.calendars.bookings();
    parts::is_meeting(uid)
        || event.object().contains_key("locations")
        || event.schedule().has_overrides()
        || bookings.of_event(uid).next().is_some()
}
