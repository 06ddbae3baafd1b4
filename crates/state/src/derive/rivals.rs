//! Updates the index of rooms' unclaimed uses, and finds the events whose labels depend on the events that changed.
//!
//! Calendars put a label before the title of an event that does not have its room. So a change to one event's time, location or
//! bookings can change the label of another in the same room. See [`occupancy`] for the rule.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::ResourceId;
use fasti_booking::Span;
use fasti_events::parsed::Event;
use fasti_policy::parts;
use fasti_replication::replica::Replica;

use super::effective::Projected;
use crate::calendars::located::Basis;
use crate::rules::bookings::start_of_today;
use crate::rules::collisions::{occupancy, unclaimed};
use crate::rules::{effective, meeting_rooms};
use crate::{CalendarState, State};

/// How long after its end an event still counts, in seconds. An office that was offline then gives it the same label as the others.
const KEPT: i64 = 90 * 86_400;

/// The times at which each room's occupants may have changed.
type ChangedTimes = BTreeMap<ResourceId, BTreeSet<Span>>;

/// The UIDs of the events whose labels must be checked. `changed` has the new versions of the events that this step stores.
pub(super) fn of(
    log: &Replica,
    calendars: &mut CalendarState,
    changed: &BTreeMap<&String, &Projected>,
    rebooked: &BTreeSet<String>,
) -> BTreeSet<String> {
    let since = start_of_today(calendars) - KEPT;
    calendars.located_mut().written.clear();
    calendars.located_mut().trim_cache();
    let mut uids = rebuild_index_if_outdated(log, calendars, since);

    let mut times = ChangedTimes::new();
    for (uid, versions) in changed {
        let shown =
            versions.as_ref().map(|(copy, effective)| effective.event.as_ref().unwrap_or(copy));
        reindex(log, calendars, uid, shown.map(|copy| &copy.event), &mut times);
    }
    for uid in rebooked {
        if !changed.contains_key(uid) {
            reindex_stored(log, calendars, uid, &mut times);
        }
        add_claimed_times(calendars, uid, since, &mut times);
    }

    // A policy's uses depend on the series of its meeting, and on their claims.
    let meetings = rebooked.iter().chain(changed.keys().copied());
    let meetings = meetings.filter(|uid| parts::is_meeting(uid));
    let policies: BTreeSet<String> =
        meetings.filter_map(|uid| meeting_rooms::policy_of(calendars, uid)).collect();
    for policy in policies.iter().filter(|policy| !changed.contains_key(policy)) {
        reindex_stored(log, calendars, policy, &mut times);
    }

    if !times.is_empty() {
        uids.extend(calendars.located_mut().drop_ended(since));
    }
    calendars.save_located();

    for (room, spans) in times {
        uids.extend(dependents(State::new(log, calendars), room, &Vec::from_iter(spans)));
    }
    uids
}

/// Returns the UIDs of the events that the index had before or has now. Empty if no room and no time zone has changed.
fn rebuild_index_if_outdated(
    log: &Replica,
    calendars: &mut CalendarState,
    since: i64,
) -> BTreeSet<String> {
    let has_changed_rooms = std::mem::take(&mut calendars.located_mut().has_changed_rooms);
    // This is also the case after each start.
    let has_new_zones = calendars.directory_mut().take_new_zones();
    if !has_changed_rooms && !has_new_zones {
        return BTreeSet::new();
    }
    let rooms = unclaimed::rooms_with_zones(calendars);
    if !has_changed_rooms && calendars.located().is_built_for(&rooms) {
        return BTreeSet::new();
    }

    let mut uids = BTreeSet::from_iter(calendars.located_mut().reset(rooms));
    for uid in unclaimed::search(calendars, since) {
        let mut times = ChangedTimes::new();
        reindex_stored(log, calendars, &uid, &mut times);
        if !times.is_empty() {
            uids.insert(uid);
        }
    }
    uids
}

fn reindex_stored(
    log: &Replica,
    calendars: &mut CalendarState,
    uid: &str,
    times: &mut ChangedTimes,
) {
    // The merge of a queued event indexes it.
    if !calendars.merge_queue().contains(uid) {
        let event = effective::scheduled(State::new(log, calendars), uid);
        reindex(log, calendars, uid, event.as_ref(), times);
    }
}

/// Indexes an event's unclaimed uses, and adds their old and new times to `times`.
fn reindex(
    log: &Replica,
    calendars: &mut CalendarState,
    uid: &str,
    event: Option<&Event>,
    times: &mut ChangedTimes,
) {
    let old = calendars.located().spans(uid);
    let uses = event.map(|event| unclaimed::compute(State::new(log, calendars), uid, event));
    calendars.located_mut().set(uid, uses.unwrap_or_default());

    for (room, span) in old.into_iter().chain(calendars.located().spans(uid)) {
        times.entry(room).or_default().insert(span);
    }
}

/// Adds the times that an event claims or has claimed.
fn add_claimed_times(calendars: &CalendarState, uid: &str, since: i64, times: &mut ChangedTimes) {
    let bookings = calendars.bookings();
    for room in bookings.of_event(uid).filter_map(|id| bookings.register(&id)) {
        let claims = room.books(uid).flat_map(|book| room.keys(book));
        let spans = claims.map(|key| room.reach(key)).filter(|span| span.end > since);
        times.entry(room.id).or_default().extend(spans);
    }
}

/// The events in a room at these times, except those that hold it whatever others do.
fn dependents(state: State<'_>, room: ResourceId, times: &[Span]) -> BTreeSet<String> {
    let Some(room) = state.calendars.bookings().register(&room) else { return BTreeSet::new() };
    let mut uids = BTreeSet::new();
    for occupant in occupancy::during(state, room, times).into_iter().flatten() {
        let is_safe = occupant.rank.basis == Basis::Held
            && occupant.claim.is_some_and(|key| !room.had_more_capacity(key));
        if !is_safe {
            uids.insert(occupant.rank.uid);
        }
    }

    // A meeting is in the room under another UID than those of this office's series.
    let meetings = uids.iter().filter(|uid| parts::is_meeting(uid));
    let series = meetings
        .flat_map(|uid| meeting_rooms::series(state.calendars, &meeting_rooms::base_uid(uid)));
    series.chain(uids.iter().map(ToString::to_string)).collect()
}
