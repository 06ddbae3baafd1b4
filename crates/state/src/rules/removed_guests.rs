//! Finds the guests whom an edit takes out of a meeting that they still expect to attend.
//!
//! Their calendars show no sign of it: a public meeting stays there, and a private one disappears or turns into "Busy".

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_calendar::{Zone, ical};
use fasti_events::address;
use fasti_events::meeting::Meeting;
use fasti_events::origin::is_invited_elsewhere;
use fasti_events::parsed::Event;
use fasti_events::participant::Response;
use fasti_events::scheduling::is_left_to_server;
use jiff::Timestamp;

use crate::CalendarState;

/// The most future occurrences whose own guests are compared.
const COMPARED_MAX: usize = 1000;

/// The removed guests by address, each with the program that invited them.
pub type RemovedGuests = BTreeMap<String, Inviter>;

/// The program that is responsible for a guest's messages (RFC 6638, section 7.1).
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Inviter {
    /// This node, through a mail subscription.
    Fasti,
    /// The organizer's calendar app, or none at all.
    Other,
}

/// The guests who lose the series or a future occurrence, and had not declined it. `now` is a Unix time in milliseconds.
pub fn between(
    calendars: &CalendarState,
    before: &Event,
    after: &Event,
    now: i64,
) -> RemovedGuests {
    let old = Meeting::of(before.object());
    if old.attendees().next().is_none() || is_invited_elsewhere(after.object()) {
        return RemovedGuests::new();
    }
    let new = Meeting::of(after.object());
    let now = Timestamp::from_millisecond(now).unwrap_or_default();
    // A series that moves gives its occurrences new IDs, so only those in both versions are compared.
    let future_ids =
        LazyCell::new(|| &future(before, now, COMPARED_MAX) & &future(after, now, COMPARED_MAX));

    let mut removed = BTreeSet::new();
    // `None` stands for the series.
    let scopes: BTreeSet<_> = old.occurrences().chain(new.occurrences()).map(Some).collect();
    for scope in scopes.into_iter().chain([None]) {
        let stays = |address: &str| {
            let aliases = calendars.directory().addresses_of(address).iter().map(String::as_str);
            aliases.chain([address]).any(|address| new.find(scope, address).is_some())
        };
        let guests = old.at(scope).iter().filter(|one| old.is_attendee(one));
        let expecting = guests.filter(|one| one.response() != Response::Declined);
        let gone: Vec<&str> =
            expecting.filter_map(|one| one.address()).filter(|address| !stays(address)).collect();

        let is_ahead = || match scope {
            Some(id) => future_ids.contains(id),
            None => !future(after, now, 1).is_empty(),
        };
        if !gone.is_empty() && is_ahead() {
            removed.extend(gone);
        }
    }
    if removed.is_empty() {
        return RemovedGuests::new();
    }

    let of_others = invited_by_others(before.object());
    let inviter =
        |address| if of_others.contains(address) { Inviter::Other } else { Inviter::Fasti };
    removed.into_iter().map(|address| (address.to_owned(), inviter(address))).collect()
}

/// The recurrence IDs of an event's next occurrences. A canceled event has none.
fn future(event: &Event, now: Timestamp, limit: usize) -> BTreeSet<String> {
    let Ok(series) = event.series() else { return BTreeSet::new() };
    if event.is_canceled() {
        return BTreeSet::new();
    }
    let found = series.occurrences(now..Timestamp::MAX, &Zone::utc(), limit);
    found.occurrences.iter().map(|one| one.recurrence_id.to_string()).collect()
}

/// The addresses whose schedule agent is not the server, in the JSCalendar member or in a preserved iCalendar line.
fn invited_by_others(event: &Object) -> BTreeSet<String> {
    let mut addresses = BTreeSet::new();
    for (address, fields) in address::participants(event) {
        if fields["scheduleAgent"].as_str().is_some_and(|agent| agent != "server") {
            addresses.insert(address);
        }
    }

    let calendars = ical::components_of(ical::write(std::slice::from_ref(event)).as_bytes());
    let components = calendars.iter().flat_map(|calendar| &calendar.components);
    let lines = components.flat_map(|component| component.lines_of("ATTENDEE"));
    let of_others = lines.filter(|line| !is_left_to_server(line));
    addresses.extend(of_others.map(|line| address::in_uri(&line.value)));
    addresses
}
