//! The rooms of a policy's meetings: the one that the policy names, and those that offices choose for themselves.
//!
//! A meeting can be several series, which come and go with amendments. Each has its own bookings. An office's choice is
//! recorded under the meeting's *base UID*, with which the UIDs of all its series begin.

use std::collections::BTreeSet;

use fasti_base::ids::{OfficeId, ResourceId};
use fasti_policy::{self as policy, parts};

use super::adoption::Scope;
use super::effective;
use super::succession::all_successors;
use crate::{CalendarState, State};

/// The base UID, given the UID of a policy or of one of its parts.
pub fn base_uid(uid: &str) -> String {
    parts::family(uid) + "-meeting"
}

/// The base UID of the meeting that a booking request names: by a series' UID, or by its policy's UID or ID.
pub fn find(state: State<'_>, name: &str) -> Option<String> {
    if parts::is_part(name) {
        return parts::is_meeting(name).then(|| base_uid(name));
    }
    if state.event(name).is_none() {
        let uid = policy::uid(name);
        return state.event(&uid).map(|_| base_uid(&uid));
    }

    // The name is an event's UID. It needs to be a policy's, and that policy needs a meeting.
    policy::candidate_id(name)?;
    let base = base_uid(name);
    if series(state.calendars, &base).is_empty() { None } else { Some(base) }
}

/// The UIDs of a meeting's series, as the engine last indexed them.
pub fn series(calendars: &CalendarState, base: &str) -> Vec<String> {
    let mut uids = Vec::new();
    calendars.projection().each_uid(base, |uid| {
        let is_series = uid.starts_with(base);
        if is_series {
            uids.push(uid);
        }
        is_series
    });
    uids
}

/// The UID of a meeting's policy, given its base UID or that of a series at any office.
pub fn policy_of(calendars: &CalendarState, meeting: &str) -> Option<String> {
    let first = series(calendars, &base_uid(meeting)).into_iter().next()?;
    Some(effective::source(calendars, &first))
}

/// The base UIDs of the meetings of a policy, its predecessors and its successors. When one supersedes another, its
/// meeting can take over the booked times.
pub fn succession(state: State<'_>, policy: &str) -> BTreeSet<String> {
    let mut uids = all_successors(Scope::now(state), policy);
    uids.insert(policy.to_owned());
    uids.extend(state.calendars.approvals().all_predecessors(&uids));
    uids.iter().map(|uid| base_uid(uid)).collect()
}

/// The resources that an office has chosen for a meeting.
pub fn chosen(state: State<'_>, base: &str, office: &OfficeId) -> Vec<ResourceId> {
    let bookings = state.calendars.bookings();
    let is_chosen = |id: &ResourceId| {
        bookings.register(id).is_some_and(|register| register.is_adopted(base, office))
    };
    bookings.of_event(base).filter(is_chosen).collect()
}
