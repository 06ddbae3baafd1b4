//! The responses about resources and bookings. They follow from the entries that this node holds.
//!
//! A resource's *register* ([`ResourceBookings`]) has all its bookings. A booking entry makes one *claim* for each occurrence's
//! time, and a [`Key`] names a claim. A [`BookingView`] describes one claim. It is *displaced* if other claims hold its time.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_base::person::{PUBLIC, UserRole};
use fasti_booking::{Key, OPEN_MAX, ResourceBookings, Span, State, Why};
use fasti_events::address;
use fasti_policy::parts;
use fasti_replication::bodies::resource::Slot;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use jiff::Timestamp;
use serde_json::json;

use super::choices::conflict_value;
use super::title;
use crate::model::command::Free;
use crate::model::lists::{Batch, ListBookings, Page};
use crate::model::systems::RoomTaken;
use crate::model::{
    Act, BookingState, BookingView, BookingsQuery, ChoiceView, ConflictKind, ConflictView,
    FreeView, OwnerView, ResourceView, WinnerView, conflict_id,
};
use crate::query::viewer::Context;
use crate::state::CalendarState;
use crate::state::rules::bookings::{self, state};
use crate::state::rules::collisions::warnings;
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::{meeting_rooms, meetings, permissions, staff};

/// The maximum number of bookings on one page.
const BOOKINGS_MAX: usize = 1000;
/// The number of resources and bookings after which a slice ends. Each takes about 10 µs.
const SLICE_SIZE: usize = 20;
/// How many winners, and how many free times, a displaced booking names.
const NAMED_MAX: usize = 3;

pub(crate) fn resource(cx: Context<'_>, id: &ResourceId) -> Result<ResourceView, CommandError> {
    let register = bookings::register(cx.calendars, id)?;
    Ok(resource_view(cx, register, &shared_addresses(cx.calendars)))
}

/// All resources, by name.
pub(crate) fn resources(cx: Context<'_>) -> Vec<ResourceView> {
    let shared = shared_addresses(cx.calendars);
    let registers = cx.calendars.bookings().registers();
    let mut all: Vec<_> = registers.map(|register| resource_view(cx, register, &shared)).collect();
    all.sort_by(|a, b| (&a.description.name, a.id).cmp(&(&b.description.name, b.id)));
    all
}

/// Addresses that follow from the names of several resources.
fn shared_addresses(calendars: &CalendarState) -> BTreeSet<String> {
    let mut seen = BTreeSet::new();
    let registers = calendars.bookings().registers();
    let all = registers.map(|register| address::of_resource(&register.description().name, None));
    all.filter(|address| !seen.insert(address.clone())).collect()
}

fn resource_view(
    Context { log, actor, .. }: Context<'_>,
    register: ResourceBookings<'_>,
    shared: &BTreeSet<String>,
) -> ResourceView {
    let id = register.id;
    let description = register.description().clone();
    let is_own = register.owner() == log.origin().first_key();
    let may = permissions::actions(
        log,
        actor,
        [
            (Act::Edit, UserRole::Editor, is_own),
            (Act::Assign, UserRole::Operator, is_own || log.has_role(Role::Admin)),
            (Act::Book, UserRole::Staff, true),
        ],
    );

    let is_shared = shared.contains(&address::of_resource(&description.name, None));
    let address = address::of_resource(&description.name, is_shared.then_some(&id));
    ResourceView { id, description, address, owner: owner(log, &register.owner()), may }
}

/// The office that owns a resource.
fn owner(log: &Replica, office: &OfficeId) -> OwnerView {
    let member = log.roster().has_member(office);
    OwnerView { office: *office, name: log.current_name(office), member }
}

/// One step of a page: reads a few resources.
pub(crate) fn list(
    cx: Context<'_>,
    ListBookings { query, from }: ListBookings,
) -> Result<Batch<ListBookings, BookingView>, CommandError> {
    let Context { log, calendars, .. } = cx;
    let only = query.resource.as_ref().map(|name| bookings::find(calendars, name)).transpose()?;
    let uids = query.uid.as_ref().map(|uid| meeting_rooms::booked_uids(log, calendars, uid));

    // Later steps start at the resource `from`, and keep the cursor only in case the page ends there.
    let after = match (&query.after, from) {
        (Some(cursor), None) => Some(position(log, calendars, cursor)?),
        _ => None,
    };
    let first = after.map(|(resource, _)| resource).or(from);
    let registers = calendars.bookings().registers().filter(|register| {
        only.is_none_or(|only| only == register.id)
            && first.is_none_or(|first| first <= register.id)
    });

    let limit = query.limit.min(BOOKINGS_MAX);
    let cursor = |items: &[BookingView]| {
        items.last().map(BookingView::cursor).or_else(|| query.after.clone())
    };
    let mut items = Vec::new();
    let mut titles = Titles::new();
    for (resources_read, register) in registers.enumerate() {
        // One event's bookings are few, and must be consistent across resources.
        if query.uid.is_none() && resources_read + items.len() >= SLICE_SIZE {
            let query =
                BookingsQuery { limit: limit - items.len(), after: cursor(&items), ..query };
            return Ok(Batch::Partial(items, ListBookings { query, from: Some(register.id) }));
        }

        let last = after.filter(|(resource, _)| *resource == register.id).map(|(_, key)| key);
        for key in matching(register, &query, uids.as_deref(), last) {
            if items.len() == limit {
                let next = Some(cursor(&items).unwrap_or_default());
                return Ok(Batch::Last(Page { items, next }));
            }
            items.push(booking(cx, register, key, &mut titles));
        }
    }
    Ok(Batch::Last(Page { items, next: None }))
}

/// The claims on one resource that pass a query's filters and follow `last`, in order. Their bookings are read lazily.
fn matching(
    register: ResourceBookings<'_>,
    query: &BookingsQuery,
    uids: Option<&[String]>,
    last: Option<Key>,
) -> impl Iterator<Item = Key> {
    let wanted = Span { start: query.from.unwrap_or(i64::MIN), end: query.to.unwrap_or(i64::MAX) };
    // All later claims end after the start of the last one.
    let start = last.map_or(wanted.start, |last| register.span(last).start.max(wanted.start));

    let with_span = |key| (key, register.span(key));
    let claims: Vec<(Key, Span)> = match uids {
        Some(uids) => {
            let books = uids.iter().flat_map(|uid| register.books(uid));
            books.flat_map(|book| register.keys(book)).map(with_span).collect()
        }
        None if query.state == Some(BookingState::Displaced) => {
            register.displaced(start).into_iter().map(with_span).collect()
        }
        None => register.overlapping(Span { start, ..wanted }),
    };

    let mut by_span: BTreeMap<Span, Vec<Key>> = BTreeMap::new();
    for (key, span) in claims.into_iter().filter(|(_, span)| span.overlaps(wanted)) {
        by_span.entry(span).or_default().push(key);
    }

    // Claims with the same time are ordered by their occurrence and then their ID.
    let order = move |key: &Key| (register.slot(*key), register.id(*key));
    let last = last.as_ref().map(order);
    by_span.into_values().flat_map(move |mut keys| {
        keys.retain(|key| {
            register.book(key.book).counts
                && query.state.is_none_or(|wanted| wanted == state(register, *key))
                && last.as_ref().is_none_or(|last| order(key) > *last)
        });
        keys.sort_by_cached_key(order);
        keys
    })
}

/// The claim behind a [`BookingView::cursor`].
fn position(
    log: &Replica,
    calendars: &CalendarState,
    cursor: &str,
) -> Result<(ResourceId, Key), CommandError> {
    let find = || {
        let (entry, claim) = cursor.split_once('.')?;
        let entry = entry.parse().ok()?;
        calendars.bookings().registers().find_map(|register| {
            let mut keys = register.keys(register.book_in(log.graph(), &entry)?);
            Some((register.id, keys.find(|key| id(register, *key) == claim)?))
        })
    };
    find().ok_or_else(|| invalid("after", "expected the value of `next` from the previous page"))
}

/// All of an event's bookings, including canceled ones.
pub(crate) fn all_of_event(cx: Context<'_>, uid: String) -> Vec<BookingView> {
    let query = BookingsQuery { uid: Some(uid), limit: BOOKINGS_MAX, ..BookingsQuery::default() };
    let Ok(Batch::Last(page)) = list(cx, ListBookings::new(query)) else { return Vec::new() };
    page.items
}

/// Warnings about the rooms that a policy needs while they are taken.
pub(crate) fn clashes(cx: Context<'_>, uid: &str) -> Result<Vec<String>, CommandError> {
    meetings::check_visible(cx.log, cx.calendars, cx.actor, uid)?;
    let record = PolicyRecord::now(cx.log, cx.calendars, uid).existing();
    Ok(record.map(|record| warnings::of_rooms(&record, cx.now)).unwrap_or_default())
}

/// When a resource is free.
pub(crate) fn free(
    calendars: &CalendarState,
    query: &Free,
) -> Result<(ResourceId, Vec<FreeView>), CommandError> {
    let id = bookings::find(calendars, &query.resource)?;
    let start = query.from;
    let end = query.to;
    // The limit on a slot's length also bounds the response.
    if !(Slot { start, end, occurrence: String::new() }).is_sound() {
        return Err(invalid("to", "to must be after from, by at most 367 days"));
    }
    let spans = bookings::register(calendars, &id)?.free(Span { start, end });
    Ok((id, spans.iter().map(free_view).collect()))
}

/// An event's bookings of one resource, except canceled ones.
pub(crate) fn of_event(cx: Context<'_>, uid: &str, resource: ResourceId) -> Vec<BookingView> {
    let Some(register) = cx.calendars.bookings().register(&resource) else { return Vec::new() };
    let uids = meeting_rooms::booked_uids(cx.log, cx.calendars, uid);
    let keys = uids.iter().flat_map(|uid| register.books(uid)).flat_map(|book| register.keys(book));
    let mut keys: Vec<Key> =
        keys.filter(|key| state(register, *key) != BookingState::Cancelled).collect();
    keys.sort_by_cached_key(|key| (register.slot(*key), register.id(*key)));
    let mut titles = Titles::new();
    keys.into_iter().map(|key| booking(cx, register, key, &mut titles)).collect()
}

/// An event's displaced claims on a resource that end after a Unix time in seconds. `None` if there are none.
pub(crate) fn taken(
    calendars: &CalendarState,
    uid: &str,
    resource: &ResourceId,
    after: i64,
) -> Option<RoomTaken> {
    let register = calendars.bookings().register(resource)?;
    let is_lost = |key: &Key| {
        register.slot(*key).end > after && state(register, *key) == BookingState::Displaced
    };
    let lost: Vec<Key> = register.live(uid, |_| true).filter(is_lost).collect();
    let first = *lost.iter().min_by_key(|key| register.slot(**key))?;
    let next_free = register.next_free(first, 1).pop().map(|free| free.start);
    Some(RoomTaken { count: lost.len(), start: register.slot(first).start, next_free })
}

/// The states of each event's bookings, except canceled ones. An event without any is omitted.
pub(crate) fn states<'a>(
    calendars: &CalendarState,
    uids: impl Iterator<Item = &'a String>,
) -> BTreeMap<&'a str, BTreeSet<BookingState>> {
    let mut states: BTreeMap<&str, BTreeSet<BookingState>> = BTreeMap::new();
    for uid in uids {
        let resources = calendars.bookings().of_event(uid);
        for register in resources.filter_map(|id| calendars.bookings().register(&id)) {
            let keys = register.books(uid).flat_map(|book| register.keys(book));
            let of_event = keys.map(|key| state(register, key));
            for state in of_event.filter(|state| *state != BookingState::Cancelled) {
                states.entry(uid).or_default().insert(state);
            }
        }
    }
    states
}

/// Each event's title, and whether the actor may change it. It is read once, because a series has many bookings.
type Titles = BTreeMap<String, (String, bool)>;

fn booking(
    cx: Context<'_>,
    register: ResourceBookings<'_>,
    key: Key,
    titles: &mut Titles,
) -> BookingView {
    let Context { log, calendars, actor, .. } = cx;
    let booked = register.book(key.book);
    let (title, may_change) = titles.entry(booked.uid.clone()).or_insert_with(|| {
        let may_change = staff::check_target(log, calendars, actor, &booked.uid).is_ok();
        (title(log, calendars, actor, &booked.uid), may_change)
    });

    let slot = register.slot(key);
    let state = state(register, key);
    let is_live = state != BookingState::Cancelled;
    let is_displaced = state == BookingState::Displaced;
    let awaits_grant = is_live && register.state(key).is_none();

    let is_ours = [booked.author, register.owner()].contains(&log.origin().first_key());
    let may = permissions::actions(
        log,
        actor,
        [(Act::Cancel, UserRole::Staff, is_ours && is_live && *may_change)],
    );
    BookingView {
        may,
        id: id(register, key),
        resource: register.id,
        resource_name: register.description().name.clone(),
        uid: booked.uid.clone(),
        title: title.clone(),
        occurrence: slot.occurrence.clone(),
        start: utc(slot.start),
        end: utc(slot.end),
        office: booked.author,
        name: log.current_name(&booked.author),
        entry: booked.hash,
        state,
        waits_for: awaits_grant.then(|| owner(log, &register.owner())),
        displaced_by: if is_displaced { winners(log, register, key) } else { Vec::new() },
        reason: if is_displaced { displacement_reason(log, register, key) } else { String::new() },
        next_free: if is_displaced { free_times(register, key) } else { Vec::new() },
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
        Some(State::Waits) => {
            "an earlier booking has this time; this one is on the waiting list".into()
        }
        Some(State::Out(Why::TooMany)) => {
            format!("its office has reached the limit of {OPEN_MAX} bookings of this resource")
        }
        Some(State::Out(Why::Crowded)) => {
            "the waiting list for this time is full; book another time".into()
        }
        Some(State::Held | State::Released) => String::new(),
        None => {
            let owner = log.current_name(&register.owner());
            format!("a previous owner granted it, and {owner} has not confirmed it yet")
        }
    }
}

fn free_times(register: ResourceBookings<'_>, key: Key) -> Vec<FreeView> {
    register.next_free(key, NAMED_MAX).iter().map(free_view).collect()
}

fn free_view(span: &Span) -> FreeView {
    FreeView { start: utc(span.start), end: utc(span.end) }
}

/// A displaced claim as a conflict. Its values are the claims that hold the time, and then the displaced one.
pub(crate) fn displaced(cx: Context<'_>, register: ResourceBookings<'_>, key: Key) -> ConflictView {
    let Context { log, calendars, actor, .. } = cx;
    let resource = &register.description().name;
    let value = |of: Key| {
        let booked = register.book(of.book);
        let span = register.span(of);
        let value = json!({
            "title": title(log, calendars, actor, &booked.uid), "uid": booked.uid,
            "start": utc(span.start), "end": utc(span.end),
        });
        let label = if of == key { "displaced" } else { "has the booking" };
        let mut side = conflict_value(log, booked.at, value, label);
        // Colleagues may know whose private event it is.
        if actor.name() == Some(PUBLIC) && meetings::restricted(calendars, &booked.uid).is_some() {
            side.person = None;
        }
        side
    };
    let sides = holders(register, key).into_iter().map(|(holder, _)| holder).chain([key]);

    let booked = register.book(key.book);
    let name = log.current_name(&booked.author);
    let mut choices = Vec::new();
    if can_move(cx, &booked.uid) {
        choices.extend(free_times(register, key).into_iter().map(|free| ChoiceView {
            does: format!("move the event to this time and book {resource} ({name} only)"),
            keep: json!(free.start),
            may: true,
        }));
    }
    choices.push(ChoiceView {
        keep: json!("cancel"),
        does: format!(
            "cancel this booking of {resource} and keep the event ({name} or the owner of {resource})"
        ),
        may: true,
    });
    ConflictView {
        id: id(register, key),
        kind: ConflictKind::Booking,
        problem: format!("{resource}: {}", displacement_reason(log, register, key)),
        title: title(log, calendars, actor, &booked.uid),
        uid: booked.uid.clone(),
        path: String::new(),
        resource: resource.clone(),
        values: sides.map(value).collect(),
        choices,
    }
}

fn utc(seconds: i64) -> String {
    Timestamp::from_second(seconds).unwrap_or(Timestamp::UNIX_EPOCH).to_string()
}

/// Whether a displaced claim can be moved by moving its event.
fn can_move(Context { log, calendars, .. }: Context<'_>, uid: &str) -> bool {
    // A policy's meeting moves for all offices, and only with the policy.
    !parts::is_part(uid)
        && calendars.event(log, uid).is_some_and(|copy| {
            let schedule = copy.event.schedule();
            !schedule.is_all_day() && schedule.zone().is_some()
        })
}
