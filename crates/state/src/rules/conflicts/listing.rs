//! Lists the open conflicts, whole or in slices that are cheap enough to run between writes.
//!
//! The list has four sections, which a [`Position`] orders: conflicts within events, disputed policies, displaced bookings, and
//! forks. Conflict hints are updated at the end of each step, so they lack the current step's edits.

use std::collections::{BTreeMap, BTreeSet};

use fasti_booking::{Key, ResourceBookings};
use fasti_model::{Conflict, Position};

use super::detection::detect;
use super::{conflict_of, from_hint};
use crate::State;
use crate::calendars::documents::Changed;

/// How long a displaced booking remains a conflict after its time: 30 days, in seconds.
const DISPLACED_LISTED: i64 = 30 * 86_400;

/// The open conflicts at a Unix time in milliseconds.
pub fn open<'a>(state: State<'a>, now: i64) -> impl Iterator<Item = Conflict> + 'a {
    open_from(state, Position::default(), now)
}

/// The open conflicts from a position on, until their total [`cost`] reaches `budget`. Also returns the position at which
/// to continue, or `None` at the end of the list.
pub fn slice(
    state: State<'_>,
    from: Position,
    budget: usize,
    now: i64,
) -> (Vec<Conflict>, Option<Position>) {
    let mut found = Vec::new();
    let mut total = 0;
    for conflict in open_from(state, from, now) {
        if total >= budget {
            // Several conflicts can share a position, so a slice ends only between positions.
            let position = Some(Position::of(&conflict));
            if position != found.last().map(Position::of) {
                return (found, position);
            }
        }
        total += cost(&conflict);
        found.push(conflict);
    }
    (found, None)
}

/// The [`open`] conflicts about one event: within it, about its approval, and of its bookings.
pub fn about(state: State<'_>, uid: &str, now: i64) -> Vec<Conflict> {
    let mut found: Vec<Conflict> = of_event(state, uid).collect();
    if state.calendars.conflicts().policies().contains_key(uid) {
        found.push(Conflict::Policy { uid: uid.to_owned() });
    }

    let registers = state.calendars.bookings().registers_with_displaced();
    for register in registers.filter(|register| register.books(uid).next().is_some()) {
        let own =
            displaced_in(state, register, now).filter(|key| register.book(key.book).uid == uid);
        found.extend(own.map(|key| Conflict::Booking { resource: register.id, key }));
    }
    found
}

/// The conflicts within one event, as of the last step.
pub fn of_event<'a>(state: State<'a>, uid: &'a str) -> impl Iterator<Item = Conflict> + 'a {
    state.calendars.conflicts().hints_of(uid).filter_map(move |hint| from_hint(state, uid, hint))
}

/// The listed conflicts between an event's edits, without those that the current step has ended.
pub fn within(state: State<'_>, uid: &str) -> Vec<Conflict> {
    let mut listed = Vec::from_iter(of_event(state, uid));
    listed.retain(|found| !matches!(found, Conflict::Moved { .. }));
    if !listed.is_empty() && state.calendars.documents().is_changed(uid) {
        let current = unsettled(state, uid);
        listed.retain(|found| current.contains(found));
    }
    listed
}

/// An event's conflicts after the entries so far, including those that wait for a wider one. Reads its history.
pub fn unsettled(state: State<'_>, uid: &str) -> Vec<Conflict> {
    let event = state.event(uid).map(|copy| copy.event);
    // This change makes the detection assume that any field may be different.
    let changed = Changed { is_rebuilt: true, overwrites: true, ..Changed::default() };

    let mut hints = Vec::from_iter(state.calendars.conflicts().hints_of(uid));
    for (hint, is_set) in detect(state, uid, &changed, event.as_ref()) {
        hints.retain(|other| *other != hint);
        if is_set {
            hints.push(hint);
        }
    }
    hints.into_iter().filter_map(|hint| conflict_of(state, uid, hint)).collect()
}

/// Whether [`open`] lists a conflict.
pub fn is_open(state: State<'_>, conflict: &Conflict, now: i64) -> bool {
    if let Conflict::Policy { uid } = conflict {
        return state.calendars.conflicts().policies().contains_key(uid);
    }
    if let Some(uid) = conflict.event() {
        return of_event(state, uid).any(|other| other == *conflict);
    }
    if let Conflict::Booking { resource, key } = conflict {
        let Some(register) = state.calendars.bookings().register(resource) else { return false };
        return register.is_displaced(*key, displaced_since(now))
            && displaced_claims(register, *key, now).first() == Some(key)
            && state.log.roster().has_member(&register.author(*key));
    }
    open_from(state, Position::Forks, now).any(|other| other == *conflict)
}

/// The claims that a displaced one shares its conflict with, earliest first. The conflict is listed under the first.
///
/// Each date of a series is a conflict of its own, because it can move to a free time. A retired resource has no free time, so one
/// decision covers all the dates that an office has booked for the event.
pub fn displaced_claims(register: ResourceBookings<'_>, key: Key, now: i64) -> Vec<Key> {
    if !register.is_retired() {
        return vec![key];
    }
    let booked = register.book(key.book);
    let mut keys: Vec<Key> =
        register.live(&booked.uid, |author| *author == booked.author).collect();
    keys.retain(|other| register.is_displaced(*other, displaced_since(now)));
    sort_by_time(register, &mut keys);
    keys
}

/// The claims under which a resource's conflicts are listed: see [`displaced_claims`].
fn listed_claims(register: ResourceBookings<'_>, now: i64) -> Vec<Key> {
    let mut keys = register.displaced(displaced_since(now));
    if register.is_retired() {
        sort_by_time(register, &mut keys);
        let mut listed = BTreeSet::new();
        keys.retain(|key| {
            let booked = register.book(key.book);
            listed.insert((booked.uid.clone(), booked.author))
        });
    }
    keys
}

/// The order is the same at every office, unlike that of the keys.
fn sort_by_time(register: ResourceBookings<'_>, keys: &mut [Key]) {
    keys.sort_by_cached_key(|key| (register.slot(*key), register.id(*key)));
}

/// The relative time that it takes to check a user's permissions, which reads the event for most kinds.
fn cost(conflict: &Conflict) -> usize {
    match conflict {
        Conflict::Policy { .. } => 1,
        Conflict::Booking { .. } => 2,
        _ => 4,
    }
}

/// The four sections in order, without the conflicts before a position.
fn open_from<'a>(
    state: State<'a>,
    from: Position,
    now: i64,
) -> impl Iterator<Item = Conflict> + 'a {
    let index = state.calendars.conflicts();

    // The UID at which each of the first two sections starts. `None` skips the section.
    let first_event = match &from {
        Position::Event(uid) => Some(uid.clone()),
        Position::Policy(_) | Position::Resource(_) | Position::Forks => None,
    };
    let first_policy = match &from {
        Position::Event(_) => Some(String::new()),
        Position::Policy(uid) => Some(uid.clone()),
        Position::Resource(_) | Position::Forks => None,
    };

    let hints = first_event.into_iter().flat_map(|uid| index.hints_from(uid));
    let of_events = hints.filter_map(move |(uid, hint)| from_hint(state, uid, hint));

    let policies = first_policy.into_iter().flat_map(|uid| index.policies().range(uid..));
    let policies = policies.map(|(uid, _)| Conflict::Policy { uid: uid.clone() });

    let bookings = displaced_bookings(state, from, now);
    of_events.chain(policies).chain(bookings).chain(unreviewed_forks(state))
}

/// The displaced bookings of the resources from a position on.
fn displaced_bookings<'a>(
    state: State<'a>,
    from: Position,
    now: i64,
) -> impl Iterator<Item = Conflict> + 'a {
    let registers = state.calendars.bookings().registers_with_displaced();
    let registers = registers.filter(move |register| Position::Resource(register.id) >= from);

    registers.flat_map(move |register| {
        displaced_in(state, register, now)
            .map(move |key| Conflict::Booking { resource: register.id, key })
    })
}

/// The claims on one resource that are conflicts.
fn displaced_in<'a>(
    state: State<'a>,
    register: ResourceBookings<'a>,
    now: i64,
) -> impl Iterator<Item = Key> + 'a {
    // The bookings of a removed office need no decision. Each office is looked up once.
    let mut is_member = BTreeMap::new();
    listed_claims(register, now).into_iter().filter(move |key| {
        let author = register.author(*key);
        *is_member.entry(author).or_insert_with(|| state.log.roster().has_member(&author))
    })
}

/// The forks in members' logs that have a history which was not reviewed.
fn unreviewed_forks<'a>(state: State<'a>) -> impl Iterator<Item = Conflict> + 'a {
    let log = state.log;
    let forks = log.graph().forks().filter(move |(forked, seq)| {
        let mut histories = log.graph().histories_at(forked, *seq).into_iter();
        log.roster().member(&forked.author).is_some()
            && histories
                .any(|at| !state.calendars.conflicts().is_reviewed(&log.graph().node(at).hash))
    });
    forks.map(|(log, seq)| Conflict::Fork { log, seq })
}

/// The Unix time in seconds before which displaced bookings are no longer listed.
fn displaced_since(now: i64) -> i64 {
    now.div_euclid(1000) - DISPLACED_LISTED
}
