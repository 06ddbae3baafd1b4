//! Finds the occurrences that a resource's owner must claim before it grants a later request for their time.
//!
//! For example, a weekly meeting has booked the Hall, and has claims for 400 days. A gala then asks for that hour in 14 months. The
//! owner first claims that one occurrence for the weekly meeting, so the gala waits.

use std::collections::{BTreeMap, BTreeSet};

use fasti_booking::{ResourceBookings, Span};
use fasti_policy::parts;
use fasti_replication::bodies::resource::Slot;

use super::{is_same_event, meetings, occupancy, rooms, unclaimed};
use crate::State;
use crate::calendars::located::{Basis, Rank};
use crate::rules::{bookings, effective, meeting_rooms};

/// An event's occurrences that have the resource by an earlier booking, but no claim yet.
pub struct EarlierEvent {
    /// The event's UID, or the base UID of a policy's meeting.
    pub uid: String,
    /// Sorted.
    pub slots: Vec<Slot>,
}

/// The events that come before the request of the event `uid` for some times, in their order. `now` is a Unix time in milliseconds.
pub fn than(
    state: State<'_>,
    room: ResourceBookings<'_>,
    uid: &str,
    requested: &[Span],
    now: i64,
) -> Vec<EarlierEvent> {
    let mut occupants = occupancy::unclaimed_during(state, room, requested);
    occupants.retain(|other| {
        let has_booked = matches!(other.rank.basis, Basis::Booked | Basis::Waiting);
        has_booked && other.span.end > now.div_euclid(1000) && &*other.rank.uid != uid
    });
    if occupants.is_empty() {
        return Vec::new();
    }

    let mut related = BTreeSet::new();
    let mut indexed_as = uid.to_owned();
    if let Some(policy) = policy_of_meeting(state, uid) {
        related = meeting_rooms::succession(state, &policy);
        indexed_as = policy;
    }

    // A series that only books its next occurrence keeps its place in the line. Any other request is the last.
    let own_uses = unclaimed::of_event(state, &indexed_as).unwrap_or_default();
    let own_rank = own_uses.iter().find(|used| used.room == room.id).map(|used| &used.rank);

    let mut times: BTreeMap<Rank, BTreeSet<Span>> = BTreeMap::new();
    for other in occupants {
        let is_ahead = own_rank.is_none_or(|own| other.rank < *own);
        if is_ahead && !is_same_event(uid, &related, &other.rank.uid) {
            times.entry(other.rank).or_default().insert(other.span);
        }
    }

    let events = times.into_iter().map(|(rank, spans)| EarlierEvent {
        uid: rank.uid.to_string(),
        slots: unclaimed_slots(state, room, &rank.uid, &spans),
    });
    events.filter(|event| !event.slots.is_empty()).collect()
}

/// An event's occurrences at these times. The index may not show yet that the event has moved, or has claimed them.
fn unclaimed_slots(
    state: State<'_>,
    room: ResourceBookings<'_>,
    uid: &str,
    spans: &BTreeSet<Span>,
) -> Vec<Slot> {
    let mut events = match policy_of_meeting(state, uid) {
        Some(policy) => meetings::at_any_office(state, &policy),
        None => Vec::from_iter(effective::scheduled(state, uid)),
    };
    events.retain(|event| !event.is_canceled());

    let mut slots = Vec::new();
    for span in spans.iter().filter(|span| !is_claimed(room, uid, **span)) {
        let mut found = events.iter().flat_map(|event| bookings::slots_during(event, *span));
        slots.extend(found.find(|slot| Span::of(slot) == *span));
    }

    // An occurrence whose booking was canceled may still have the room as its location.
    let canceled = rooms::canceled_occurrences(room, uid);
    slots.retain(|slot| !canceled.contains(&slot.occurrence));
    slots
}

/// Whether an event has a claim for exactly this time. Any series of a policy's meeting counts for its base UID.
fn is_claimed(room: ResourceBookings<'_>, uid: &str, span: Span) -> bool {
    room.overlapping(span).into_iter().any(|(key, claimed)| {
        let booking = room.book(key.book);
        let is_own_series = parts::is_meeting(uid) && booking.uid.starts_with(uid);
        let is_own = booking.uid == uid || is_own_series;
        claimed == span && is_own && booking.counts && !room.is_given_up(key)
    })
}

fn policy_of_meeting(state: State<'_>, uid: &str) -> Option<String> {
    if !parts::is_meeting(uid) {
        return None;
    }
    meeting_rooms::policy_of(state.calendars, uid)
}
