//! The resources that an event invites, and their responses.
//!
//! An event *invites* a room, vehicle or person that can be booked by listing its address among the participants. The resource's
//! *register* has its bookings, each of which *claims* the times of some occurrences. A [`Key`] names one claim.
//!
//! A response is derived from the bookings and is never an entry, so it cannot be forged or conflict.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::ResourceId;
use fasti_booking::{Key, ResourceBookings};
use fasti_calendar::{Occurrence, Zone};
use fasti_events::event::{edited, flatten, unflatten};
use fasti_events::meeting::Meeting;
use fasti_events::parsed::Event;
use fasti_events::participant::{PARTICIPANTS, Participant, Response};
use fasti_events::responses::Slot;
use fasti_events::{address, overrides};
use fasti_replication::bodies::resource::CLAIMS_MAX;
use jiff::Timestamp;

use super::bookings::{is_live, state, timestamp};
use crate::model::{Attendance, BookingState, Rsvp};
use crate::state::CalendarState;

/// The limit on the resources of one event. Each is looked up whenever the event changes.
pub(crate) const INVITED_MAX: usize = 32;
/// How many unavailable days a response lists.
const DAYS_LISTED: usize = 3;

/// The resources among an event's participants.
#[derive(Default)]
pub(crate) struct Invited {
    /// The addresses of each occurrence that changes participants. The series has the empty ID.
    addresses: BTreeMap<String, BTreeSet<String>>,
    /// The resource that each address names, if any.
    resources: BTreeMap<String, Option<ResourceId>>,
    is_truncated: bool,
}

/// An occurrence that takes place.
pub(super) struct Claimed {
    pub(super) occurrence: Occurrence,
    /// The best claim for exactly its time.
    pub(super) claim: Option<Key>,
}

impl Invited {
    pub(crate) fn of(calendars: &CalendarState, uid: &str, event: &Event) -> Self {
        let resources_among = |participants: &[Participant]| -> BTreeSet<String> {
            let resources = participants.iter().filter(|participant| participant.is_resource());
            resources.filter_map(|resource| Some(resource.address()?.to_owned())).collect()
        };
        let mut addresses =
            BTreeMap::from([(String::new(), resources_among(event.participants()))]);
        for (id, participants) in Participant::of_overrides(event.object()) {
            addresses.insert(id.to_owned(), resources_among(&participants));
        }

        let all: BTreeSet<&String> = addresses.values().flatten().collect();
        let is_truncated = all.len() > INVITED_MAX;
        let resolved = |address: &String| (address.clone(), resolve(calendars, uid, address));
        let resources = all.into_iter().take(INVITED_MAX).map(resolved).collect();
        Self { addresses, resources, is_truncated }
    }

    /// Whether there are more than [`INVITED_MAX`].
    pub(crate) fn is_truncated(&self) -> bool {
        self.is_truncated
    }

    pub(crate) fn ids(&self) -> BTreeSet<ResourceId> {
        self.resources.values().flatten().copied().collect()
    }

    pub(crate) fn address_of(&self, resource: ResourceId) -> Option<&str> {
        self.resources.iter().find(|(_, id)| **id == Some(resource)).map(|(address, _)| &**address)
    }

    /// Whether an occurrence invites a resource.
    pub(crate) fn includes(&self, resource: ResourceId, occurrence: &str) -> bool {
        let Some(invited) = self.addresses.get(occurrence).or_else(|| self.addresses.get(""))
        else {
            return false;
        };
        self.resources
            .iter()
            .any(|(address, id)| *id == Some(resource) && invited.contains(address))
    }
}

/// Each invited resource's response to the event, and to each of its overrides.
pub(crate) fn responses(calendars: &CalendarState, uid: &str, event: &Event) -> Vec<Rsvp> {
    let invited = Invited::of(calendars, uid, event);
    let mut responses = Vec::new();
    for (address, id) in &invited.resources {
        let register = id.and_then(|id| calendars.bookings().register(&id));
        let description = register.map(ResourceBookings::description);
        let declined = |reason: &str| Rsvp {
            address: address.clone(),
            occurrence: String::new(),
            resource: description.map(|resource| (resource.name.clone(), resource.kind)),
            attendance: Attendance::Declined,
            reason: reason.to_owned(),
            next_free: None,
        };

        let Some(register) = register else {
            responses.push(declined("no resource has this address"));
            continue;
        };
        match reason_without_claims(calendars, register, uid, event) {
            Some(reason) => responses.push(declined(reason)),
            None => {
                responses.extend(booked_responses(register, &invited, uid, event, &declined("")));
            }
        }
    }
    responses
}

/// Why a resource declines the whole event. `None` if its claims decide.
fn reason_without_claims(
    calendars: &CalendarState,
    register: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
) -> Option<&'static str> {
    if event.is_canceled() {
        return Some("the event is canceled");
    }
    if register.live(uid, |_| true).next().is_some() {
        return None;
    }

    Some(if register.books(uid).next().is_some() {
        "booking canceled"
    } else if calendars.private().is_secret(uid) {
        "a confidential event cannot book a resource; make it private instead"
    } else if event.series().ok().and_then(fasti_calendar::unknown_zone).is_some() {
        "the event's time zone is unknown: choose another one"
    } else {
        "not booked"
    })
}

/// A booked resource's response to the event, and then to each override. `base` names the resource.
fn booked_responses(
    register: ResourceBookings<'_>,
    invited: &Invited,
    uid: &str,
    event: &Event,
    base: &Rsvp,
) -> Vec<Rsvp> {
    let mut claimed = claimed_occurrences(register, uid, event);
    claimed.retain(|one| invited.includes(register.id, &one.occurrence.recurrence_id.to_string()));

    let mut to_event = respond(register, &claimed, base.clone());
    // A long series is booked only some way ahead.
    if to_event.attendance == Attendance::Accepted
        && let Some(last) = claimed.last()
        && is_invited_after(event, invited, register.id, &last.occurrence)
    {
        to_event.attendance = Attendance::Partly;
        to_event.reason = format!("booked through {}", last.occurrence.start.date());
    }

    let mut responses = vec![to_event];
    for one in claimed.iter().filter(|one| one.occurrence.is_override) {
        let base = Rsvp { occurrence: one.occurrence.recurrence_id.to_string(), ..base.clone() };
        responses.push(respond(register, std::slice::from_ref(one), base));
    }
    responses
}

/// Writes the resources' responses into a copy of the event.
pub(crate) fn show_responses(
    calendars: &CalendarState,
    uid: &str,
    event: &Event,
    copy: &mut Object,
) {
    let all = responses(calendars, uid, event);
    if all.is_empty() {
        return;
    }
    let Ok(mut fields) = flatten(copy) else { return };

    let meeting = Meeting::of(copy);
    // `None` stands for the series.
    for occurrence in meeting.occurrences().map(Some).chain([None]) {
        for participant in meeting.at(occurrence) {
            let Some(response) = response_of(&all, participant.address(), occurrence) else {
                continue;
            };
            let edits = Slot::new(occurrence, participant.id()).set(&fields, response);
            fields = edited(fields, &edits);
        }
    }

    let has_responses = |name: &str| name == PARTICIPANTS || name == overrides::OVERRIDES;
    copy.extend(unflatten(&fields).into_iter().filter(|(name, _)| has_responses(name)));
}

/// Whether a series still needs a resource after an occurrence.
fn is_invited_after(
    event: &Event,
    invited: &Invited,
    resource: ResourceId,
    last: &Occurrence,
) -> bool {
    event.series().is_ok_and(|series| {
        // Only an override can cancel an occurrence or change its resources.
        let limit = overrides::all(event.object()).count() + 1;
        let later = series.occurrences(last.ends_at..Timestamp::MAX, &last.zone, limit);
        later.occurrences.iter().any(|next| {
            is_live(series, next) && invited.includes(resource, &next.recurrence_id.to_string())
        })
    })
}

/// A resource's response to an occurrence, or else to the series, as a participation status.
fn response_of(all: &[Rsvp], address: Option<&str>, occurrence: Option<&str>) -> Option<Response> {
    let address = address?;
    let find = |id: &str| all.iter().find(|rsvp| rsvp.occurrence == id && rsvp.address == address);
    let rsvp = occurrence.and_then(find).or_else(|| find(""))?;
    Some(match rsvp.attendance {
        Attendance::Accepted => Response::Accepted,
        Attendance::Waiting => Response::NeedsAction,
        Attendance::Partly => Response::Tentative,
        Attendance::Declined => Response::Declined,
    })
}

/// The resource with an address. `None` if there are none or several.
fn resolve(calendars: &CalendarState, uid: &str, address: &str) -> Option<ResourceId> {
    let bookings = calendars.bookings();
    // An address can include the resource's ID.
    let matches = |name: &str, id: &ResourceId| {
        address::of_resource(name, None) == address
            || address::of_resource(name, Some(id)) == address
    };

    // A resource that the event has booked also answers to its former names.
    let booked = bookings
        .of_event(uid)
        .filter_map(|id| bookings.register(&id))
        .filter(|register| register.books(uid).next().is_some())
        .find(|register| register.was_named(|name| matches(name, &register.id)));
    if let Some(register) = booked {
        return Some(register.id);
    }

    let mut named =
        bookings.registers().filter(|register| matches(&register.description().name, &register.id));
    let first = named.next()?;
    named.next().is_none().then_some(first.id)
}

/// The occurrences that take place, with their claims. For a series, the range is that of its last booking, so that the result
/// needs no clock.
pub(super) fn claimed_occurrences(
    register: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
) -> Vec<Claimed> {
    let Ok(series) = event.series() else { return Vec::new() };
    let mut keys: Vec<Key> = register.books(uid).flat_map(|book| register.keys(book)).collect();
    // Of several claims for one time, the last in this order wins.
    keys.sort_by_key(|key| match state(register, *key) {
        BookingState::Cancelled => 0,
        BookingState::Displaced => 1,
        BookingState::Tentative => 2,
        BookingState::Settled => 3,
    });
    let by_time = |key: Key| {
        let span = register.span(key);
        ((span.start, span.end), key)
    };
    let claims: BTreeMap<(i64, i64), Key> = keys.iter().copied().map(by_time).collect();

    let mut range = Timestamp::MIN..Timestamp::MAX;
    if series.is_recurring() {
        let books = register.books(uid).map(|book| register.book(book));
        let times = books.filter(|book| !book.claims.is_empty()).map(|book| book.time);
        let last_booked = times.max().unwrap_or_default().div_euclid(1000);
        let until = claims.keys().map(|(_, end)| *end).max().unwrap_or(last_booked);
        range = timestamp(last_booked.min(until - 1))..timestamp(until);
    }

    let zone = event.schedule().zone().unwrap_or_else(Zone::utc);
    let mut claimed = Vec::new();
    for occurrence in series.occurrences(range, &zone, CLAIMS_MAX).occurrences {
        if is_live(series, &occurrence) {
            let time = (occurrence.starts_at.as_second(), occurrence.ends_at.as_second());
            claimed.push(Claimed { occurrence, claim: claims.get(&time).copied() });
        }
    }
    separate_shared_claims(register, &keys, &mut claimed);
    claimed
}

/// Two occurrences at the same time cannot share a claim, so each gets the last of `keys` that was made for it.
fn separate_shared_claims(register: ResourceBookings<'_>, keys: &[Key], claimed: &mut [Claimed]) {
    let groups = claimed.chunk_by_mut(|a, b| a.claim.is_some() && a.claim == b.claim);
    for Claimed { occurrence, claim } in groups.filter(|group| group.len() > 1).flatten() {
        let id = occurrence.recurrence_id.to_string();
        let span = claim.map(|key| register.span(key));
        let is_own =
            |key: &Key| Some(register.span(*key)) == span && register.slot(*key).occurrence == id;
        *claim = keys.iter().copied().rfind(is_own);
    }
}

/// Completes a response to these occurrences.
fn respond(register: ResourceBookings<'_>, claimed: &[Claimed], base: Rsvp) -> Rsvp {
    let state_of = |one: &Claimed| one.claim.map(|key| state(register, key));
    if claimed.is_empty() || claimed.iter().any(|one| one.claim.is_none()) {
        let reason = "still booked for another time".into();
        return Rsvp { attendance: Attendance::Waiting, reason, ..base };
    }
    if claimed.iter().any(|one| state_of(one) == Some(BookingState::Tentative)) {
        let reason = "waiting for the resource's office".into();
        return Rsvp { attendance: Attendance::Waiting, reason, ..base };
    }

    let lost: Vec<&Claimed> =
        claimed.iter().filter(|one| state_of(one) != Some(BookingState::Settled)).collect();
    if lost.is_empty() {
        return Rsvp { attendance: Attendance::Accepted, ..base };
    }

    let displaced = lost.iter().find(|one| state_of(one) == Some(BookingState::Displaced));
    let next_free = displaced.and_then(|one| next_free_time(register, one));
    let cause = if displaced.is_some() { "taken" } else { "booking canceled" };
    if lost.len() == claimed.len() {
        return Rsvp { attendance: Attendance::Declined, reason: cause.into(), next_free, ..base };
    }

    let listed = lost.iter().take(DAYS_LISTED);
    let mut days: Vec<String> = listed.map(|one| one.occurrence.start.date().to_string()).collect();
    if lost.len() > DAYS_LISTED {
        days.push(format!("and {} more", lost.len() - DAYS_LISTED));
    }
    let reason = format!("{cause} on {}", days.join(", "));
    Rsvp { attendance: Attendance::Partly, reason, next_free, ..base }
}

/// The start of the resource's next free time that fits an occurrence, in that occurrence's zone.
fn next_free_time(register: ResourceBookings<'_>, displaced: &Claimed) -> Option<String> {
    let free = register.next_free(displaced.claim?, 1).pop()?;
    let zone = &displaced.occurrence.zone;
    let time = zone.to_local(timestamp(free.start));
    Some(format!("{} {}", time.strftime("%Y-%m-%d %H:%M"), zone.name()))
}
