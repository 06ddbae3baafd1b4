//! Resources that an event invites, and what they answer. An answer is no entry: it follows from the bookings, so nobody can forge
//! it, and it is never in conflict. Leaves to `edit::invite` what an invitation books.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_calendar::{Occurrence, Series, Zone};
use jiff::Timestamp;
use serde_json::Value;

use super::Ledger;
use crate::booking::resource::CLAIMS_MAX;
use crate::booking::{Key, ResourceBookings, State};
use crate::disk::Table;
use crate::error::Object;
use crate::events::zone::zone_of;
use crate::events::{address, event};
use crate::ids::ResourceId;
use crate::model::{Attendance, BookingState, EventView, Rsvp};
use crate::state::rows::Stored;

/// Most resources that an event invites: each is looked for with every change of it.
pub(crate) const INVITED_MAX: usize = 32;
/// How many days an answer names on which a series doesn't have a resource.
const DAYS_NAMED: usize = 3;

/// The resources among an event's participants.
#[derive(Default)]
pub(crate) struct Invited {
    /// Addresses, by the recurrence ids of overrides that change participants; those of the event under the empty one.
    addresses: BTreeMap<String, BTreeSet<String>>,
    /// What each of them means.
    pub(crate) resources: BTreeMap<String, Option<ResourceId>>,
    /// There are more than [`INVITED_MAX`].
    pub(crate) is_cut: bool,
}

impl Invited {
    pub(crate) fn ids(&self) -> BTreeSet<ResourceId> {
        self.resources.values().flatten().copied().collect()
    }

    /// Whether an occurrence invites a resource.
    pub(crate) fn has(&self, resource: ResourceId, occurrence: &str) -> bool {
        let addresses = self.addresses.get(occurrence).or_else(|| self.addresses.get(""));
        let mut its = self.resources.iter().filter(|it| *it.1 == Some(resource));
        addresses.is_some_and(|all| its.any(|it| all.contains(it.0)))
    }
}

/// An occurrence, and the best claim for exactly its time.
type Wanted = (Occurrence, Option<Key>);

impl Ledger {
    pub(crate) fn invited(&self, uid: &str, event: &Object) -> Invited {
        let addresses = addresses(event);
        let all: BTreeSet<&String> = addresses.values().flatten().collect();
        let is_cut = all.len() > INVITED_MAX;
        let found =
            all.into_iter().take(INVITED_MAX).map(|it| (it.clone(), self.addressed(uid, it)));
        Invited { resources: found.collect(), addresses, is_cut }
    }

    /// The resource that an address means to an event. What that has booked stays invited under a former name.
    fn addressed(&self, uid: &str, address: &str) -> Option<ResourceId> {
        let fits = |name: &str, id: &ResourceId| {
            [None, Some(id)].into_iter().any(|id| address::of_resource(name, id) == address)
        };
        let booked = self.bookings.of_event(uid).filter_map(|id| self.bookings.register(&id));
        let mut booked = booked.filter(|it| it.books(Some(uid)).next().is_some());
        let mut named = self.bookings.registers().filter(|it| fits(&it.description().name, &it.id));
        let known = booked.find(|it| it.names().any(|name| fits(name, &it.id)));
        known.or_else(|| named.next().filter(|_| named.next().is_none())).map(|it| it.id)
    }

    /// Events that show answers which their bookings no longer bear out.
    pub(super) fn answered_anew(&self) -> BTreeMap<String, EventView> {
        let anew = |uid: &String| {
            let stored: Stored = self.pages.read_as(Table::Views, uid.as_bytes())?;
            let event = (!stored.rsvps.is_empty()).then(|| stored.object())?;
            let gist = |it: Rsvp| (it.occurrence, it.attendance, it.reason);
            let now = self.rsvps(uid, &event).into_iter().map(gist);
            let Stored { rsvps, etag, office, .. } = stored;
            let view = EventView { uid: uid.clone(), etag, office, event };
            now.ne(rsvps.into_iter().map(gist)).then(|| (uid.clone(), view))
        };
        self.conflicts.booked.iter().filter_map(anew).collect()
    }

    /// What the resources answer that an event invites: each to the whole, and to its overrides.
    pub(super) fn rsvps(&self, uid: &str, event: &Object) -> Vec<Rsvp> {
        let invited = self.invited(uid, event);
        let mut all = Vec::new();
        for (address, id) in &invited.resources {
            let register = id.and_then(|id| self.bookings.register(&id));
            let declined = |reason: &str| Rsvp {
                address: address.clone(),
                occurrence: String::new(),
                resource: register.map(|it| (it.description().name.clone(), it.description().kind)),
                attendance: Attendance::Declined,
                reason: reason.to_owned(),
                next_free: None,
            };
            let Some(register) = register else {
                all.push(declined("nothing has this address"));
                continue;
            };
            if event::takes_no_place(event) {
                all.push(declined("the event is cancelled"));
            } else if register.live(uid, |_| true).next().is_none() {
                all.push(declined(match register.books(Some(uid)).next() {
                    Some(_) => "given up",
                    None if self.own(uid).is_some_and(|it| it.is_alone) => {
                        "a confidential event books nothing: make it private"
                    }
                    None => "not booked",
                }));
            } else {
                let mut wanted = self.wanted(register, uid, event);
                wanted.retain(|it| invited.has(register.id, &it.0.recurrence_id.to_string()));
                all.push(answer(register, &wanted, declined("")));
                for one in wanted.iter().filter(|it| it.0.is_override) {
                    let to = Rsvp { occurrence: one.0.recurrence_id.to_string(), ..declined("") };
                    all.push(answer(register, std::slice::from_ref(one), to));
                }
            }
        }
        all
    }

    /// The occurrences that an answer is about. Of a series those from when it booked last, as far as it did: no clock is asked.
    fn wanted(&self, register: &ResourceBookings, uid: &str, event: &Object) -> Vec<Wanted> {
        let Ok(series) = Series::new(Arc::new(event.clone())) else { return Vec::new() };
        let mut keys: Vec<Key> =
            register.books(Some(uid)).flat_map(|it| register.keys(it)).collect();
        // Of several claims for one time the last stays.
        keys.sort_by_key(|key| match state(register, *key) {
            BookingState::Cancelled => 0,
            BookingState::Displaced => 1,
            BookingState::Tentative => 2,
            BookingState::Settled => 3,
        });
        let timed = |key: &Key| ((register.slot(*key).start, register.slot(*key).end), *key);
        let claims: BTreeMap<(i64, i64), Key> = keys.iter().map(timed).collect();
        let mut range = Timestamp::MIN..Timestamp::MAX;
        if series.is_recurring() {
            let books = register.books(Some(uid)).map(|it| register.book(it));
            let times =
                books.filter(|it| !it.slots.is_empty()).map(|it| self.graph.node(it.at).time);
            let from = times.max().unwrap_or_default().div_euclid(1000);
            let until = claims.keys().map(|it| it.1).max().unwrap_or(from);
            range = moment(from.min(until - 1))..moment(until);
        }
        let zone = zone_of(event).unwrap_or_else(Zone::utc);
        let claimed = |it: Occurrence| {
            let claim = claims.get(&(it.starts_at.as_second(), it.ends_at.as_second())).copied();
            (it, claim)
        };
        series.occurrences(range, &zone, CLAIMS_MAX).occurrences.into_iter().map(claimed).collect()
    }
}

/// Fills in an answer to these occurrences.
fn answer(register: &ResourceBookings, wanted: &[Wanted], to: Rsvp) -> Rsvp {
    let is = |it: &Wanted, so| it.1.is_some_and(|key| state(register, key) == so);
    let waiting = |reason| Rsvp { attendance: Attendance::Waiting, reason, ..to.clone() };
    if wanted.is_empty() || wanted.iter().any(|it| it.1.is_none()) {
        return waiting("still booked for another time".into());
    }
    if wanted.iter().any(|it| is(it, BookingState::Tentative)) {
        return waiting("waits for its office".into());
    }
    let lost: Vec<&Wanted> = wanted.iter().filter(|it| !is(it, BookingState::Settled)).collect();
    if lost.is_empty() {
        return Rsvp { attendance: Attendance::Accepted, ..to };
    }
    let displaced = lost.iter().find(|it| is(it, BookingState::Displaced));
    let next_free = displaced.and_then(|(Occurrence { zone, .. }, key)| {
        let at = zone.to_local(moment(register.next_free((*key)?).next()?.start));
        Some(format!("{} {}", at.strftime("%Y-%m-%d %H:%M"), zone.name()))
    });
    let why = if displaced.is_some() { "taken" } else { "given up" };
    if lost.len() == wanted.len() {
        return Rsvp { attendance: Attendance::Declined, reason: why.into(), next_free, ..to };
    }
    let mut days: Vec<String> =
        lost.iter().take(DAYS_NAMED).map(|it| it.0.start.date().to_string()).collect();
    days.extend((lost.len() > DAYS_NAMED).then(|| format!("and {} more", lost.len() - DAYS_NAMED)));
    let reason = format!("{why} on {}", days.join(", "));
    Rsvp { attendance: Attendance::Partly, reason, next_free, ..to }
}

/// What a claim is to people.
pub(crate) fn state(register: &ResourceBookings, key: Key) -> BookingState {
    if register.is_given_up(key) {
        return BookingState::Cancelled;
    }
    match register.state(key) {
        Some(State::Held) => BookingState::Settled,
        Some(State::Waits | State::Out(_)) => BookingState::Displaced,
        Some(State::Released) => BookingState::Cancelled,
        None if register.is_lapsed(key.book) => BookingState::Displaced,
        None => BookingState::Tentative,
    }
}

/// See [`Invited::addresses`].
fn addresses(event: &Object) -> BTreeMap<String, BTreeSet<String>> {
    let of = |object: &Object| {
        let all = address::participants(object).map(|it| it.0);
        all.filter(|it| address::is_of_resource(it)).collect()
    };
    let mut found = BTreeMap::from([(String::new(), of(event))]);
    let overrides = event.get("recurrenceOverrides").and_then(Value::as_object);
    for (id, patch) in overrides.into_iter().flatten() {
        let patch = patch.as_object().into_iter().flatten();
        let patch = patch.filter(|it| it.0.starts_with("participants"));
        let patch: Object = patch.map(|(path, it)| (path.clone(), it.clone())).collect();
        if !patch.is_empty() {
            let all = event.get("participants").map(|it| ("participants".to_owned(), it.clone()));
            let mut one = Object::from_iter(all);
            if fasti_calendar::apply_patch(&mut one, &patch).is_ok() {
                found.insert(id.clone(), of(&one));
            }
        }
    }
    found
}

fn moment(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap_or(Timestamp::MAX)
}
