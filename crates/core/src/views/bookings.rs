//! What a node answers about resources and bookings. All of it follows from the entries that are held.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde_json::json;

use super::title;
use crate::booking::{Key, OPEN_MAX, ResourceBookings, Span, State, Why};
use crate::error::CommandError;
use crate::events::address;
use crate::events::zone::zone_of;
use crate::ids::{OfficeId, ResourceId};
use crate::ledger::Ledger;
pub(crate) use crate::ledger::invited::state;
use crate::model::conflict_id;
use crate::model::{
    Act, BookingState, BookingView, BookingsQuery, ChoiceView, ConflictKind, ConflictView,
    FreeView, OwnerView, ResourceView, WinnerView,
};
use crate::person::PersonRole;
use crate::systems::RoomTaken;

/// Most bookings on one page.
pub(crate) const BOOKINGS_MAX: usize = 1000;
/// How many winners, and how many free times, a displaced booking names.
const NAMED_MAX: usize = 3;

pub(crate) fn resource(ledger: &Ledger, id: &ResourceId) -> Result<ResourceView, CommandError> {
    let register = ledger.bookings.register(id);
    let register = register.ok_or_else(|| CommandError::UnknownResource(id.to_string()))?;
    Ok(resource_view(ledger, register, &shared_addresses(ledger)))
}

/// All resources, by name.
pub(crate) fn resources(ledger: &Ledger) -> Vec<ResourceView> {
    let shared = shared_addresses(ledger);
    let mut all: Vec<ResourceView> = ledger
        .bookings
        .registers()
        .map(|register| resource_view(ledger, register, &shared))
        .collect();
    all.sort_by(|a, b| (&a.description.name, a.id).cmp(&(&b.description.name, b.id)));
    all
}

/// Addresses that follow from the names of several resources.
fn shared_addresses(ledger: &Ledger) -> BTreeSet<String> {
    let mut seen = BTreeSet::new();
    let all =
        ledger.bookings.registers().map(|it| address::of_resource(&it.description().name, None));
    all.filter(|it| !seen.insert(it.clone())).collect()
}

fn resource_view(
    ledger: &Ledger,
    register: &ResourceBookings,
    shared: &BTreeSet<String>,
) -> ResourceView {
    let (id, description) = (register.id, register.description().clone());
    let is_own = register.owner() == ledger.origin();
    let may = ledger.acts([
        (Act::Edit, PersonRole::Editor, is_own),
        (Act::Assign, PersonRole::Operator, is_own || ledger.check_admin("").is_ok()),
        (Act::Book, PersonRole::Editor, true),
    ]);
    let is_shared = shared.contains(&address::of_resource(&description.name, None));
    let address = address::of_resource(&description.name, is_shared.then_some(&id));
    ResourceView { id, description, address, owner: owner(ledger, &register.owner()), may }
}

/// An office that owns something.
pub(crate) fn owner(ledger: &Ledger, office: &OfficeId) -> OwnerView {
    let member = ledger.roster().has_member(office);
    OwnerView { office: *office, name: ledger.name_of(office), member }
}

/// A page of bookings, and whether there are more.
pub(crate) fn bookings(
    ledger: &Ledger,
    only: Option<ResourceId>,
    query: &BookingsQuery,
) -> (Vec<BookingView>, bool) {
    let limit = query.limit.clamp(1, BOOKINGS_MAX);
    let (mut page, mut titles) = (Vec::new(), Titles::new());
    let registers = ledger.bookings.registers().filter(|it| only.is_none_or(|only| only == it.id));
    for register in registers {
        let is_wanted = |key: &Key| {
            let slot = register.slot(*key);
            query.from.is_none_or(|from| slot.end > from)
                && query.to.is_none_or(|to| slot.start < to)
                && query.state.is_none_or(|it| it == state(register, *key))
        };
        let books = register.books(query.uid.as_deref());
        let mut keys: Vec<Key> =
            books.flat_map(|book| register.keys(book)).filter(is_wanted).collect();
        keys.sort_by_key(|key| (register.slot(*key), register.id(*key)));
        for key in keys {
            if page.len() == limit {
                return (page, true);
            }
            page.push(booking(ledger, register, key, &mut titles));
        }
    }
    (page, false)
}

/// What an event has or wants of a resource, without what was given up.
pub(crate) fn of_event(ledger: &Ledger, uid: &str, resource: ResourceId) -> Vec<BookingView> {
    let Some(register) = ledger.bookings.register(&resource) else { return Vec::new() };
    let keys = register.books(Some(uid)).flat_map(|book| register.keys(book));
    let mut keys: Vec<Key> =
        keys.filter(|key| state(register, *key) != BookingState::Cancelled).collect();
    keys.sort_by_key(|key| (register.slot(*key), register.id(*key)));
    let mut titles = Titles::new();
    keys.into_iter().map(|key| booking(ledger, register, key, &mut titles)).collect()
}

/// What an event wants of a resource after a moment (seconds since 1970), and doesn't have.
pub(crate) fn taken(
    ledger: &Ledger,
    uid: &str,
    resource: &ResourceId,
    after: i64,
) -> Option<RoomTaken> {
    let register = ledger.bookings.register(resource)?;
    let is_lost = |key: &Key| {
        register.slot(*key).end > after && state(register, *key) == BookingState::Displaced
    };
    let lost: Vec<Key> = register.live(uid, |_| true).filter(is_lost).collect();
    let first = *lost.iter().min_by_key(|key| register.slot(**key))?;
    let next_free = register.next_free(first).next().map(|it| it.start);
    Some(RoomTaken { count: lost.len(), start: register.slot(first).start, next_free })
}

/// The states of the bookings of events; those that were given up are left out.
pub(crate) fn states<'a>(
    ledger: &Ledger,
    uids: impl Iterator<Item = &'a String>,
) -> BTreeMap<&'a str, BTreeSet<BookingState>> {
    let mut states: BTreeMap<&str, BTreeSet<BookingState>> = BTreeMap::new();
    for uid in uids {
        let resources = ledger.bookings.of_event(uid);
        for register in resources.filter_map(|id| ledger.bookings.register(&id)) {
            let keys = register.books(Some(uid)).flat_map(|book| register.keys(book));
            let of_event = keys.map(|key| state(register, key));
            for state in of_event.filter(|it| *it != BookingState::Cancelled) {
                states.entry(uid).or_default().insert(state);
            }
        }
    }
    states
}

/// Of events, by uid: each is read once, as a series has many bookings.
type Titles = BTreeMap<String, String>;

fn booking(
    ledger: &Ledger,
    register: &ResourceBookings,
    key: Key,
    titles: &mut Titles,
) -> BookingView {
    let booked = register.book(key.book);
    let title = titles.entry(booked.uid.clone()).or_insert_with(|| title(ledger, &booked.uid));
    let slot = register.slot(key);
    let state = state(register, key);
    let waits = state != BookingState::Cancelled && register.state(key).is_none();
    let (mut displaced_by, mut reason, mut next_free) = (Vec::new(), String::new(), Vec::new());
    if state == BookingState::Displaced {
        displaced_by = winners(ledger, register, key);
        reason = why(ledger, register, key);
        next_free = fits(register, key);
    }
    let is_ours = [booked.author, register.owner()].contains(&ledger.origin());
    let is_live = state != BookingState::Cancelled;
    let may = ledger.acts([(Act::Cancel, PersonRole::Editor, is_ours && is_live)]);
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
        name: ledger.name_of(&booked.author),
        entry: booked.hash,
        state,
        waits_for: waits.then(|| owner(ledger, &register.owner())),
        displaced_by,
        reason,
        next_free,
    }
}

pub(crate) fn id(register: &ResourceBookings, key: Key) -> String {
    let claim = register.id(key);
    conflict_id(&claim.entry.to_string(), &claim.slot.to_string())
}

/// Who holds a time that a claim wants, first those who came first.
fn holders(register: &ResourceBookings, key: Key) -> Vec<(Key, Span)> {
    let Some(claimed) = register.held().claims.get(&key) else { return Vec::new() };
    let mut holders: Vec<(Key, Span)> = register.held().holding.overlapping(claimed.span).collect();
    holders.sort_by_key(|it| register.held().claims[&it.0].nth);
    holders.truncate(NAMED_MAX);
    holders
}

fn winners(ledger: &Ledger, register: &ResourceBookings, key: Key) -> Vec<WinnerView> {
    let winner = |(key, span): (Key, Span)| {
        let booked = register.book(key.book);
        WinnerView {
            uid: booked.uid.clone(),
            office: booked.author,
            name: ledger.name_of(&booked.author),
            entry: booked.hash,
            start: utc(span.start),
            end: utc(span.end),
        }
    };
    holders(register, key).into_iter().map(winner).collect()
}

fn why(ledger: &Ledger, register: &ResourceBookings, key: Key) -> String {
    match register.state(key) {
        Some(State::Waits) => "the time was booked before; it gets it if it becomes free".into(),
        Some(State::Out(Why::TooMany)) => {
            format!("its office has {OPEN_MAX} bookings of this resource, which is the most")
        }
        Some(State::Out(Why::Crowded)) => {
            "too many wait for this time already; book another one".into()
        }
        Some(State::Held | State::Released) => String::new(),
        None => {
            let owner = ledger.name_of(&register.owner());
            format!(
                "it was settled by an office that didn't know that the resource is {owner}'s now; it waits for \
                 {owner}"
            )
        }
    }
}

fn fits(register: &ResourceBookings, key: Key) -> Vec<FreeView> {
    register.next_free(key).take(NAMED_MAX).map(|it| free_view(&it)).collect()
}

pub(crate) fn free_view(span: &Span) -> FreeView {
    FreeView { start: utc(span.start), end: utc(span.end) }
}

/// A displaced booking as a conflict: who holds the time comes first, who wants it last.
pub(crate) fn displaced(ledger: &Ledger, register: &ResourceBookings, key: Key) -> ConflictView {
    let resource = &register.description().name;
    let value = |of: Key| {
        let booked = register.book(of.book);
        let span = register.span(of);
        let value = json!({
            "title": title(ledger, &booked.uid), "uid": booked.uid,
            "start": utc(span.start), "end": utc(span.end),
        });
        let what = if of == key { "displaced" } else { "holds the time" };
        ledger.conflict_value(booked.at, value, what)
    };
    let sides = holders(register, key).into_iter().map(|it| it.0).chain([key]);
    let booked = register.book(key.book);
    let name = ledger.name_of(&booked.author);
    let mut choices = Vec::new();
    if can_move(ledger, register, key) {
        choices.extend(fits(register, key).into_iter().map(|free| ChoiceView {
            does: format!("{name} moves the event there, and books {resource} for it (for {name})"),
            keep: json!(free.start),
            may: true,
        }));
    }
    choices.push(ChoiceView {
        keep: json!("cancel"),
        does: format!(
            "{resource} is given up for this time; the event stays (for {name}, and the owner of {resource})"
        ),
        may: true,
    });
    ConflictView {
        id: id(register, key),
        kind: ConflictKind::Booking,
        problem: format!("{resource}: {}", why(ledger, register, key)),
        title: title(ledger, &booked.uid),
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
fn can_move(ledger: &Ledger, register: &ResourceBookings, key: Key) -> bool {
    let event = ledger.event(&register.book(key.book).uid);
    event.is_some_and(|view| {
        let event = &view.event;
        event.get("showWithoutTime") != Some(&json!(true)) && zone_of(event).is_some()
    })
}
