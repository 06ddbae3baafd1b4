//! The responses about bookings. They follow from the entries that this node holds.
//!
//! A booking entry (a `book` in [`ResourceBookings`]) makes one claim for each occurrence, and a [`Key`] names a claim. A
//! [`BookingView`] describes one claim.
//!
//! If Denver and Boston book one room for 10:00 during a partition, only one claim can hold that time. The other is displaced.

mod conflict;
mod pages;
mod resources;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_base::person::PersonRole;
use fasti_booking::{
    BookingState, ClaimState, Key, OPEN_MAX, ResourceBookings, Span, Why, booking_state,
};
use fasti_events::parsed::Event;
use fasti_model::command::{Availability, AvailabilityView, Free};
use fasti_model::lists::{Batch, ListBookings};
use fasti_model::systems::RoomTaken;
use fasti_model::{Act, BookingView, BookingsQuery, FreeView, OwnerView, WinnerView, conflict_id};
use fasti_replication::bodies::resource::Slot;
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::rules::collisions::meetings::booked_uids;
use fasti_state::rules::collisions::{self, occupancy, warnings};
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{bookings, meetings, permissions, staff};
use jiff::Timestamp;

pub(crate) use self::conflict::{displaced, displaced_occurrence};
pub use self::pages::list;
pub use self::resources::{resource, resources};
use super::title;
use crate::viewer::Context;

/// The maximum number of bookings on one page.
const BOOKINGS_MAX: usize = 1000;
/// How many winners, and how many free times, a displaced booking names.
const NAMED_MAX: usize = 3;

/// The office that owns a resource.
fn owner(log: &Replica, office: &OfficeId) -> OwnerView {
    let member = log.roster().has_member(office);
    OwnerView { office: *office, name: log.current_name(office), member }
}

/// All of an event's bookings, including canceled ones.
pub fn all_of_event(cx: Context<'_>, uid: String) -> Vec<BookingView> {
    let query = BookingsQuery { uid: Some(uid), limit: BOOKINGS_MAX, ..BookingsQuery::default() };
    let Ok(Batch::Last(page)) = list(cx, ListBookings::new(query)) else { return Vec::new() };
    page.items
}

/// Warnings about the rooms that a policy needs while they are taken.
pub fn clashes(cx: Context<'_>, uid: &str) -> Result<Vec<String>, CommandError> {
    meetings::check_visible(cx.state, cx.actor, uid)?;
    let record = PolicyRecord::now(cx.state, uid).existing();
    Ok(record.map(|record| warnings::of_rooms(&record, cx.now)).unwrap_or_default())
}

/// When a resource is free.
pub fn free(state: State<'_>, query: &Free) -> Result<(ResourceId, Vec<FreeView>), CommandError> {
    let id = bookings::find(state.calendars, &query.resource)?;
    let start = query.from;
    let end = query.to;
    // The limit on a slot's length also bounds the response.
    if !(Slot { start, end, occurrence: String::new() }).is_sound() {
        return Err(invalid("to", "to must be after from, by at most 367 days"));
    }
    let register = bookings::register(state.calendars, &id)?;
    let spans = occupancy::free(state, register, Span { start, end });
    Ok((id, spans.iter().map(free_view).collect()))
}

/// The occurrences of an event for which a resource is taken.
pub fn availability(
    cx: Context<'_>,
    query: Availability,
) -> Result<AvailabilityView, CommandError> {
    let id = bookings::find(cx.state.calendars, &query.resource)?;
    let register = bookings::register(cx.state.calendars, &id)?;
    let event = Event::new(query.event);
    if event.series().is_err() {
        return Err(invalid("event", "expected an event with a start such as 2024-04-01T09:00:00"));
    }

    let uid = query.uid.unwrap_or_default();
    Ok(collisions::availability::of(cx.state, register, &uid, &event, cx.now))
}

/// An event's bookings of one resource, except canceled ones.
pub fn of_event(cx: Context<'_>, uid: &str, resource: ResourceId) -> Vec<BookingView> {
    let Some(register) = cx.state.calendars.bookings().register(&resource) else {
        return Vec::new();
    };
    let uids = booked_uids(cx.state, uid);
    let keys = uids.iter().flat_map(|uid| register.books(uid)).flat_map(|book| register.keys(book));
    let mut keys: Vec<Key> =
        keys.filter(|key| booking_state(register, *key) != BookingState::Cancelled).collect();
    keys.sort_by_cached_key(|key| (register.slot(*key), register.id(*key)));

    let mut events = BookedEvents::new();
    keys.into_iter().map(|key| booking(cx, register, key, &mut events)).collect()
}

/// An event's displaced claims on a resource that end after a Unix time in seconds. `None` if there are none.
pub fn taken(state: State<'_>, uid: &str, resource: &ResourceId, after: i64) -> Option<RoomTaken> {
    let register = state.calendars.bookings().register(resource)?;
    let is_lost = |key: &Key| {
        register.slot(*key).end > after && booking_state(register, *key) == BookingState::Displaced
    };
    let lost: Vec<Key> = register.live(uid, |_| true).filter(is_lost).collect();
    let first = *lost.iter().min_by_key(|key| register.slot(**key))?;
    let next_free = occupancy::next_free(state, register, first, 1).pop().map(|free| free.start);
    Some(RoomTaken { count: lost.len(), start: register.slot(first).start, next_free })
}

/// The states of each event's bookings, except canceled ones. An event without any is omitted.
pub fn states<'a>(
    state: State<'_>,
    uids: impl Iterator<Item = &'a String>,
) -> BTreeMap<&'a str, BTreeSet<BookingState>> {
    let mut states: BTreeMap<&str, BTreeSet<BookingState>> = BTreeMap::new();
    for uid in uids {
        let resources = state.calendars.bookings().of_event(uid);
        for register in resources.filter_map(|id| state.calendars.bookings().register(&id)) {
            let keys = register.books(uid).flat_map(|book| register.keys(book));
            let of_event = keys.map(|key| booking_state(register, key));
            for status in of_event.filter(|status| *status != BookingState::Cancelled) {
                states.entry(uid).or_default().insert(status);
            }
        }
    }
    states
}

/// The events of the bookings that were described so far, by UID. Each is read once, because a series has many bookings.
type BookedEvents = BTreeMap<String, BookedEvent>;

struct BookedEvent {
    title: String,
    /// Whether the actor may change the event. Staff can change only their own.
    may_change: bool,
}

fn booking(
    cx: Context<'_>,
    register: ResourceBookings<'_>,
    key: Key,
    events: &mut BookedEvents,
) -> BookingView {
    let Context { state, actor, .. } = cx;
    let log = state.log;
    let booked = register.book(key.book);
    let event = events.entry(booked.uid.clone()).or_insert_with(|| {
        let may_change = staff::check_target(state, actor, &booked.uid).is_ok();
        BookedEvent { title: title(state, actor, &booked.uid), may_change }
    });

    let slot = register.slot(key);
    let status = booking_state(register, key);
    let is_live = status != BookingState::Cancelled;
    let is_displaced = status == BookingState::Displaced;
    // The register has no state for a claim until the resource's owner has decided on it.
    let awaits_grant = is_live && register.state(key).is_none();

    // The office that booked can cancel, and so can the resource's owner.
    let is_ours = [booked.author, register.owner()].contains(&log.origin().first_key());
    let may = permissions::actions(
        log,
        actor,
        [(Act::Cancel, PersonRole::Staff, is_ours && is_live && event.may_change)],
    );
    BookingView {
        may,
        id: id(register, key),
        resource: register.id,
        resource_name: register.description().name.clone(),
        uid: booked.uid.clone(),
        title: event.title.clone(),
        occurrence: slot.occurrence.clone(),
        start: utc(slot.start),
        end: utc(slot.end),
        office: booked.author,
        name: log.current_name(&booked.author),
        entry: booked.hash,
        state: status,
        waits_for: awaits_grant.then(|| owner(log, &register.owner())),
        displaced_by: if is_displaced { winners(log, register, key) } else { Vec::new() },
        reason: if is_displaced { displacement_reason(log, register, key) } else { String::new() },
        next_free: if is_displaced { free_times(state, register, key) } else { Vec::new() },
    }
}

/// A claim's ID, which is also that of its conflict if it is displaced.
pub(crate) fn id(register: ResourceBookings<'_>, key: Key) -> String {
    let claim = register.id(key);
    conflict_id(&claim.entry.to_string(), &claim.slot.to_string())
}

/// The other claims that hold a claim's time, earliest first.
fn holders(register: ResourceBookings<'_>, key: Key) -> Vec<(Key, Span)> {
    let mut holders = register.holders(key);
    holders.retain(|(holder, _)| !register.is_part_of(*holder, key));
    holders.truncate(NAMED_MAX);
    holders
}

fn winners(log: &Replica, register: ResourceBookings<'_>, key: Key) -> Vec<WinnerView> {
    let winner = |(key, span): (Key, Span)| {
        let booked = register.book(key.book);
        WinnerView {
            uid: booked.uid.clone(),
            office: booked.author,
            name: log.current_name(&booked.author),
            entry: booked.hash,
            start: utc(span.start),
            end: utc(span.end),
        }
    };
    holders(register, key).into_iter().map(winner).collect()
}

fn displacement_reason(log: &Replica, register: ResourceBookings<'_>, key: Key) -> String {
    match register.state(key) {
        Some(ClaimState::Waits) => {
            format!("{}; this one is on the waiting list", waiting_cause(log, register, key))
        }
        Some(ClaimState::Out(Why::Retired)) => {
            "the resource was retired before this booking; book another one".into()
        }
        Some(ClaimState::Out(Why::TooMany)) => {
            format!("its office has reached the limit of {OPEN_MAX} bookings of this resource")
        }
        Some(ClaimState::Out(Why::Crowded)) => {
            "the waiting list for this time is full; book another time".into()
        }
        Some(ClaimState::Held | ClaimState::Released) => String::new(),
        None => {
            let owner = log.current_name(&register.owner());
            format!("a previous owner granted it, and {owner} has not confirmed it yet")
        }
    }
}

/// Why a waiting claim does not have its time.
fn waiting_cause(log: &Replica, register: ResourceBookings<'_>, key: Key) -> String {
    // It would not get its time even if the holder released that.
    if register.is_retired() {
        return "the resource is retired".into();
    }

    let own = register.book(key.book);
    let holders = holders(register, key).into_iter().map(|(holder, _)| register.book(holder.book));
    // An extension stands for an earlier booking, however late it was made.
    let later: Vec<_> =
        holders.filter(|holder| holder.time > own.time && !holder.is_extension()).collect();
    if later.is_empty() {
        return "an earlier booking has this time".into();
    }
    if later.iter().all(|holder| log.graph().is_ancestor(own.at, &[holder.at])) {
        return "another booking has this time".into();
    }

    let owner = log.current_name(&register.owner());
    format!(
        "a later booking has this time, which was made without knowing of this one, as during a partition or after {owner} was restored"
    )
}

fn free_times(state: State<'_>, register: ResourceBookings<'_>, key: Key) -> Vec<FreeView> {
    occupancy::next_free(state, register, key, NAMED_MAX).iter().map(free_view).collect()
}

fn free_view(span: &Span) -> FreeView {
    FreeView { start: utc(span.start), end: utc(span.end) }
}

/// A Unix time in seconds, in RFC 3339.
fn utc(seconds: i64) -> String {
    Timestamp::from_second(seconds).unwrap_or(Timestamp::UNIX_EPOCH).to_string()
}
