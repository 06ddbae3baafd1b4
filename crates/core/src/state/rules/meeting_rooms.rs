//! The rooms of a policy's meetings: the one that the policy names, and those that offices choose for themselves.
//!
//! A meeting can be several series, which come and go with amendments. Each has its own bookings. An office's choice is
//! recorded under the meeting's *base UID*, with which the UIDs of all its series begin.

use std::collections::BTreeSet;

use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::{Key, Span};
use fasti_policy::fields::REPLACES;
use fasti_policy::{self as policy, parts};
use fasti_replication::replica::Replica;

use super::adoption::Scope;
use super::bookings::{Times, timestamp};
use super::effective;
use crate::state::CalendarState;

/// The base UID, given the UID of a policy or of one of its parts.
pub(crate) fn base_uid(uid: &str) -> String {
    parts::family(uid) + "-meeting"
}

/// The base UID of the meeting that a booking request names: by a series' UID, or by its policy's UID or ID.
pub(crate) fn find(log: &Replica, calendars: &CalendarState, name: &str) -> Option<String> {
    if parts::is_part(name) {
        return parts::is_meeting(name).then(|| base_uid(name));
    }
    if calendars.event(log, name).is_none() {
        let uid = policy::uid(name);
        return calendars.event(log, &uid).map(|_| base_uid(&uid));
    }
    let base = policy::candidate_id(name).map(|_| base_uid(name));
    base.filter(|base| !series(calendars, base).is_empty())
}

/// The UIDs of a meeting's series, as of the last step.
pub(crate) fn series(calendars: &CalendarState, base: &str) -> Vec<String> {
    let mut uids = Vec::new();
    calendars.projection().each_uid(base, |uid| {
        let is_series = uid.starts_with(base);
        uids.extend(is_series.then_some(uid));
        is_series
    });
    uids
}

/// The base UIDs of the meetings of a policy, its predecessors and its successors. They pass time to each other.
pub(crate) fn succession(
    log: &Replica,
    calendars: &CalendarState,
    policy: &str,
) -> BTreeSet<String> {
    let mut uids = Scope::now(log, calendars).all_successors(policy);
    uids.insert(policy.to_owned());
    uids.extend(calendars.approvals().all_predecessors(&uids));
    uids.iter().map(|uid| base_uid(uid)).collect()
}

/// The UIDs whose bookings a request about this name concerns.
pub(crate) fn booked_uids(log: &Replica, calendars: &CalendarState, name: &str) -> Vec<String> {
    let base = find(log, calendars, name);
    let mut uids = base.map(|base| series(calendars, &base)).unwrap_or_default();
    if !uids.iter().any(|uid| uid == name) {
        uids.push(name.to_owned());
    }
    uids
}

/// The resources that an office has chosen for a meeting.
pub(crate) fn chosen(calendars: &CalendarState, base: &str, office: &OfficeId) -> Vec<ResourceId> {
    let bookings = calendars.bookings();
    let is_chosen = |id: &ResourceId| {
        bookings.register(id).is_some_and(|register| register.is_adopted(base, office))
    };
    bookings.of_event(base).filter(is_chosen).collect()
}

/// A warning for each room that the effective version of an event, or its meeting, needs while it is taken.
pub(crate) fn clashes(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    now: i64,
) -> Vec<String> {
    let bookings = calendars.bookings();
    let Some(copy) = bookings.registers().next().and_then(|_| calendars.event(log, uid)) else {
        return Vec::new();
    };
    let (base, effective) = (base_uid(uid), effective::of(log, calendars, &copy));
    let meetings = effective.parts.iter().filter(|part| parts::is_meeting(&part.uid));
    let mut related = succession(log, calendars, uid);
    // A proposal's predecessor is linked only at the approval.
    let replaced = REPLACES.value(copy.event.object()).and_then(|id| id.as_str());
    related.extend(replaced.map(|id| base_uid(&policy::uid(id))));
    let mut warnings = Vec::new();
    for copy in meetings.chain([effective.event.as_ref().unwrap_or(&copy)]) {
        let own_room = parts::room(copy.event.object());
        for register in bookings.registers().filter(|_| !copy.event.is_canceled()) {
            let is_needed = if copy.uid == uid {
                bookings.is_booked(&register.id, uid)
            } else {
                own_room == Some(register.id) || register.is_adopted_by_any(&base)
            };
            let Some(Ok(times)) = is_needed.then(|| Times::live(&copy.event, now)) else {
                continue;
            };
            let is_own = |key: Key| {
                let holder = &register.book(key.book).uid;
                holder == uid || parts::is_meeting(holder) && related.contains(&base_uid(holder))
            };
            let unbooked = unbooked_meetings(calendars, register.id, &base, &related, now);
            let mut slots = times.into_parts().0;
            slots.retain(|slot| {
                let span = Span::of(slot);
                let rivals = unbooked.iter().filter(|other| other.overlaps(span)).count();
                !register.fits(span, is_own)
                    || rivals >= register.description().terms.capacity as usize
            });
            warnings.extend(slots.first().map(|first| {
                format!(
                    "{} is taken for {} of this meeting's times, first at {}; see `fasti conflicts`",
                    register.description().name, slots.len(), timestamp(first.start)
                )
            }));
        }
    }
    warnings
}

/// The times of other policies' meetings that the room's owner is about to book.
fn unbooked_meetings(
    calendars: &CalendarState,
    room: ResourceId,
    except: &str,
    related: &BTreeSet<String>,
    now: i64,
) -> Vec<Span> {
    let bookings = calendars.bookings();
    bookings
        .recent_meetings()
        .take_while(|uid| !uid.starts_with(except))
        .filter(|uid| !bookings.is_booked(&room, uid) && !related.contains(&base_uid(uid)))
        .filter_map(|uid| Some(calendars.projection().working_copy(uid)?.event))
        .filter(|event| !event.is_canceled() && parts::room(event.object()) == Some(room))
        .filter_map(|event| Times::live(&event, now).ok())
        .flat_map(|times| times.into_parts().0)
        .map(|slot| Span::of(&slot))
        .collect()
}
