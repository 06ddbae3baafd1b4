//! Writes a step's changed events to the projection, and updates the indexes that depend on them.
//!
//! Each event is stored with the number of its last change in the node's change feed, by which calendar apps find it at their
//! next sync.
//!
//! An event's `versions` are its working copy and its effective version. They are `None` if the event is gone.

use std::collections::{BTreeMap, BTreeSet};

use fasti_policy::{self as policy, parts};
use fasti_replication::replica::Replica;

use super::affected::{Affected, Edited};
use super::effective::{self, Projected};
use super::{ChangeNumbers, last_entry, people, room_news};
use crate::calendars::documents::Changed;
use crate::calendars::working_copy::WorkingCopy;
use crate::rules::conflicts::{detect, moved};
use crate::rules::record::recent::RecentRecords;
use crate::rules::{bookings, history};
use crate::{CalendarState, State};

/// Stores the affected events, and updates their conflicts. Returns the alarms about events that cannot be merged.
pub(super) fn store_affected(
    log: &Replica,
    calendars: &mut CalendarState,
    records: &mut RecentRecords,
    affected: Affected,
    numbers: &ChangeNumbers,
) -> Vec<String> {
    let policies = policies_to_invalidate(calendars, &affected);
    let Affected { edited, unedited, rebooked, stale_policies } = affected;

    // Free the moved events' old names first, so that two events can swap theirs.
    let edited_uids = edited.iter().map(|event| event.uid.as_str());
    calendars.projection_mut().vacate_moved(edited_uids, |uid| numbers.of(uid));

    let mut alarms = Vec::new();
    for Edited { uid, changed, versions } in edited {
        store_edited(log, calendars, &uid, &changed, versions, numbers.of(&uid));
        alarms.extend(note_merge_failure(log, calendars, &uid));
    }
    for (uid, versions) in unedited {
        store(log, calendars, &uid, versions, numbers.of(&uid));
        // The rebooked events follow below.
        if !rebooked.contains(&uid) {
            note_rebooking(log, calendars, &uid);
        }
    }

    invalidate_meetings(calendars, &policies);
    for uid in calendars.projection_mut().take_to_relist() {
        calendars.projection_mut().relist(&uid, numbers.of(&uid));
    }

    // These conflicts are computed from the stored events, so they come last.
    for uid in stale_policies {
        let contest =
            records.read(State::new(log, calendars), &uid, |record| record.contest()).flatten();
        calendars.conflicts_mut().set_policy(uid, contest);
    }
    for uid in rebooked {
        for (hint, is_set) in moved::detect(State::new(log, calendars), &uid) {
            calendars.conflicts_mut().set(&uid, &hint, is_set);
        }
        note_rebooking(log, calendars, &uid);
    }
    alarms
}

/// Stores events for apps' next sync. Streams and subscriptions do not hear of them.
pub(super) fn store_unannounced(
    log: &Replica,
    calendars: &mut CalendarState,
    copies: BTreeMap<String, WorkingCopy>,
) {
    if copies.is_empty() {
        return;
    }

    let number = calendars.changes_mut().store_without_entry(copies.keys().cloned().collect());
    for (uid, copy) in copies {
        let versions = effective::versions(State::new(log, calendars), Some(copy));
        store(log, calendars, &uid, versions, number);
    }
}

/// Stores one event with its rooms' responses, or removes it, as part of the change `number`.
pub(super) fn store(
    log: &Replica,
    calendars: &mut CalendarState,
    uid: &str,
    versions: Projected,
    number: u64,
) {
    if versions.is_none() {
        people::purge_if_final(log, calendars, uid);
    }

    // Only a policy, or an event with approvals, can change with the day.
    if calendars.needs_receipts(uid) {
        let effective = versions.as_ref().map(|(_, effective)| effective);
        calendars.dated_mut().set_validity(uid, effective);
    }

    let rsvps = room_news::current_rsvps(State::new(log, calendars), &versions);
    calendars.projection_mut().store(uid, number, versions, rsvps);
}

/// Like [`store`], after updating the event's hints and the record of its people.
fn store_edited(
    log: &Replica,
    calendars: &mut CalendarState,
    uid: &str,
    changed: &Changed,
    versions: Projected,
    number: u64,
) {
    let event = versions.as_ref().map(|(copy, _)| &copy.event);
    for (hint, is_set) in detect(State::new(log, calendars), uid, changed, event) {
        calendars.conflicts_mut().set(uid, &hint, is_set);
    }

    if let Some(event) = event {
        // An event's first edit writes `@type`. An unverified event was only a peer's preview so far.
        let is_new = changed.paths.contains("@type") || calendars.projection().is_unverified(uid);
        let finds_author = is_new || changed.is_rebuilt;
        people::update(log, calendars, uid, event, finds_author);

        // An event that is written again after an erasure has its own reminders already.
        let may_be_new_part = is_new && event.object().contains_key("relatedTo");
        if may_be_new_part && !history::was_erased(State::new(log, calendars), uid) {
            people::inherit_personal(log, calendars, uid);
        }
    } else {
        purge_erased_details(log, calendars, uid);
    }

    store(log, calendars, uid, versions, number);
    calendars.projection_mut().mark_verified(uid);
}

/// Destroys an erased event's private details. They stay while an erasure is *open*, because a legal hold or an office's removal
/// can still overturn it.
fn purge_erased_details(log: &Replica, calendars: &mut CalendarState, uid: &str) {
    let erasures = history::erasures(State::new(log, calendars), uid);
    if calendars.private().contains(uid)
        && !erasures.is_empty()
        && erasures.iter().all(|at| !log.erasures().open().contains(at))
    {
        calendars.private_mut().purge(uid);
        calendars.cleanup_mut().note_destroyed();
    }
}

/// Leaves an event that this release cannot merge for the next release. Returns an alarm, but only the first time.
fn note_merge_failure(log: &Replica, calendars: &mut CalendarState, uid: &str) -> Option<String> {
    let problem = calendars.documents().problem(log.graph(), uid)?;
    let is_first_failure = calendars.merge_queue_mut().mark_failed(uid, last_entry(log));
    is_first_failure.then(|| {
        format!(
            "this version cannot merge event {uid:?}, which is left unchanged; please report this: {problem}"
        )
    })
}

/// The affected policies, for [`invalidate_meetings`]. Empty until the cache of required meetings is first used.
fn policies_to_invalidate(calendars: &CalendarState, affected: &Affected) -> BTreeSet<String> {
    if !calendars.required().is_loaded() {
        return BTreeSet::new();
    }

    let edited = affected.edited.iter().map(|event| &event.uid);
    let uids = edited.chain(affected.unedited.keys()).chain(&affected.stale_policies);
    uids.filter(|uid| policy::candidate_id(uid).is_some()).cloned().collect()
}

/// Drops the cached meetings of these policies and of their predecessors, because a policy's meetings also depend on its
/// successors.
fn invalidate_meetings(calendars: &mut CalendarState, policies: &BTreeSet<String>) {
    for uid in calendars.approvals().all_predecessors(policies).union(policies) {
        let has_meeting =
            || calendars.projection().parts_of(uid).iter().any(|part| parts::is_meeting(part));
        if calendars.required().contains(uid) || has_meeting() {
            calendars.required_mut().invalidate(uid);
        }
    }
}

/// Records until when an event may need rebooking without another edit, as a series does. A start and the daily check look only
/// at those events, so that they need not read all bookings.
fn note_rebooking(log: &Replica, calendars: &mut CalendarState, uid: &str) {
    // The merge of a queued event leads here again.
    if !calendars.merge_queue().contains(uid) {
        let until = bookings::rebook_until(State::new(log, calendars), uid);
        calendars.bookings_mut().set_rebooking(uid, until);
    }
}
