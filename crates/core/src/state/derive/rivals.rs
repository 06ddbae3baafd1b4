//! Finds the events whose room labels depend on other events' bookings.
//!
//! Calendars put a *label* before the title of an event that does not have its room. So a change to one event's bookings can change
//! the label of another, which only *typed* the room's name as its location, or whose *claim* on the room awaits the owner's answer.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::ResourceId;
use fasti_booking::Span;
use fasti_replication::replica::Replica;

use crate::model::BookingState;
use crate::state::CalendarState;
use crate::state::rules::bookings::{start_of_today, state};
use crate::state::rules::collisions::typed;

/// The events that name a room, or await its owner's answer, at a time that a `rebooked` event holds or has held.
pub(super) fn of(
    log: &Replica,
    calendars: &mut CalendarState,
    rebooked: &BTreeSet<String>,
) -> BTreeSet<String> {
    let mut uids = BTreeSet::new();
    if std::mem::take(&mut calendars.located_mut().has_changed_rooms) {
        uids.extend(typed::index(log, calendars).events().keys().cloned());
    }
    if !rebooked.is_empty() {
        let today = start_of_today(calendars);
        calendars.located_mut().index_mut().drop_ended(today);
    }

    let bookings = calendars.bookings();
    for (id, times) in allocated_times(calendars, rebooked) {
        let Some(room) = bookings.register(&id) else { continue };
        uids.extend(typed::during(log, calendars, room, &times).into_iter().map(|(uid, _)| uid));
        if !bookings.is_asked() {
            continue;
        }

        // The room stays free for some time before and after each booking.
        let terms = &room.description().terms;
        let buffer = i64::from(terms.before) + i64::from(terms.after);
        for Span { start, end } in times {
            let claims =
                room.overlapping(Span { start: start - buffer, end: end + buffer }).into_iter();
            let waiting = claims.filter(|(key, _)| state(room, *key) == BookingState::Tentative);
            uids.extend(waiting.map(|(key, _)| room.book(key.book).uid.clone()));
        }
    }

    calendars.save_located();
    uids
}

/// The times from today on for which the owners have answered these events' claims.
fn allocated_times(
    calendars: &CalendarState,
    uids: &BTreeSet<String>,
) -> BTreeMap<ResourceId, Vec<Span>> {
    let bookings = calendars.bookings();
    let mut times: BTreeMap<ResourceId, Vec<Span>> = BTreeMap::new();
    for uid in uids {
        let today = start_of_today(calendars);
        for room in bookings.of_event(uid).filter_map(|id| bookings.register(&id)) {
            let claims = room.books(uid).flat_map(|book| room.keys(book));
            let claims =
                claims.filter(|key| room.span(*key).end > today && room.state(*key).is_some());
            times.entry(room.id).or_default().extend(claims.map(|key| room.span(key)));
        }
    }

    for spans in times.values_mut() {
        spans.sort_by_key(|span| (span.start, span.end));
        spans.dedup();
    }
    times
}
