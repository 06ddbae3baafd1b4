//! The resources that an event invites, and their responses.
//!
//! An event invites a resource by listing its address among the participants. The resource's response follows from the claims of
//! the event's bookings:
//!
//! | The occurrences' claims | Response |
//! |---|---|
//! | One is missing, or awaits the grant of the resource's office | Waiting |
//! | All are granted | Accepted |
//! | Some are taken by another event or canceled, or the series outlasts them | Partly |
//! | All are taken or canceled, or the event has none | Declined |
//!
//! A response is never a log entry, so it cannot be forged or conflict. Occurrences are named by their recurrence IDs, and the
//! empty ID stands for the event as a whole.

mod claimed;

use fasti_base::error::Object;
use fasti_base::ids::ResourceId;
use fasti_booking::{BookingState, ResourceBookings, booking_state};
use fasti_calendar::Occurrence;
use fasti_events::event::{edited, flatten, unflatten};
use fasti_events::meeting::Meeting;
use fasti_events::overrides;
use fasti_events::parsed::Event;
use fasti_events::participant::{PARTICIPANTS, Response};
use fasti_events::responses::Slot;
use fasti_model::{Attendance, Rsvp};
use jiff::Timestamp;

pub(super) use self::claimed::{Claimed, claimed_occurrences, is_ahead};
use super::bookings::{is_live, timestamp};
use super::collisions::occupancy;
use super::invited::Invited;
use crate::State;

/// How many unavailable days a response lists.
const DAYS_LISTED: usize = 3;

/// Each invited resource's response to the event, and to each of its overrides.
pub(crate) fn responses(state: State<'_>, uid: &str, event: &Event) -> Vec<Rsvp> {
    let invited = Invited::of(state.calendars, uid, event);
    let mut responses = Vec::new();
    for (address, id) in &invited.resources {
        let register = id.and_then(|id| state.calendars.bookings().register(&id));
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
        match reason_without_claims(state, register, uid, event) {
            Some(reason) => responses.push(declined(reason)),
            None => {
                let base = declined("");
                responses.extend(booked_responses(state, register, &invited, uid, event, &base));
            }
        }
    }
    responses
}

/// Why a resource declines the whole event. `None` if its claims decide.
fn reason_without_claims(
    state: State<'_>,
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
    } else if state.calendars.private().is_secret(uid) {
        "a confidential event cannot book a resource; make it private instead"
    } else if event.series().ok().and_then(fasti_calendar::unknown_zone).is_some() {
        "the event's time zone is unknown: choose another one"
    } else if super::room_zones::lacks_zone(state.calendars, register, uid, event) {
        "its office has no time zone: give the event a start and an end in a zone"
    } else {
        "not booked"
    })
}

/// A booked resource's response to the event, and then to each override. `base` names the resource.
fn booked_responses(
    state: State<'_>,
    register: ResourceBookings<'_>,
    invited: &Invited,
    uid: &str,
    event: &Event,
    base: &Rsvp,
) -> Vec<Rsvp> {
    let mut claimed = claimed_occurrences(register, uid, event);
    claimed.retain(|one| invited.includes(register.id, &one.occurrence.recurrence_id.to_string()));

    let mut to_event = respond(state, register, &claimed, base.clone());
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
        responses.push(respond(state, register, std::slice::from_ref(one), base));
    }
    responses
}

/// Writes the resources' responses into a copy of the event.
pub fn show_responses(state: State<'_>, uid: &str, event: &Event, copy: &mut Object) {
    let all = responses(state, uid, event);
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

/// The response to these occurrences, by the table at the top of this file. `base` names the resource.
fn respond(
    state: State<'_>,
    register: ResourceBookings<'_>,
    claimed: &[Claimed],
    base: Rsvp,
) -> Rsvp {
    let state_of = |one: &Claimed| {
        let key = one.claim?;
        // A lower capacity leaves a booking settled, but without its room.
        let status = booking_state(register, key);
        let is_excess = status == BookingState::Settled && register.exceeds_capacity(key);
        Some(if is_excess { BookingState::Displaced } else { status })
    };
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
    let next_free = displaced.and_then(|one| next_free_time(state, register, one));
    let cause = match displaced {
        Some(_) if register.is_retired() => "retired",
        Some(_) => "taken",
        None => "booking canceled",
    };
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
fn next_free_time(
    state: State<'_>,
    register: ResourceBookings<'_>,
    displaced: &Claimed,
) -> Option<String> {
    let free = occupancy::next_free(state, register, displaced.claim?, 1).pop()?;
    let zone = &displaced.occurrence.zone;
    let time = zone.to_local(timestamp(free.start));
    Some(format!("{} {}", time.strftime("%Y-%m-%d %H:%M"), zone.name()))
}
