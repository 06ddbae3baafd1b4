//! Finds the events that a step must store again, and computes their new versions.
//!
//! Most events change through an edit, but some change without one: an approval adopts a policy, a new day begins an amendment, or
//! a room declines a booking. The events that a policy generates change with it.
//!
//! Each change in the node's change feed names the events that one log entry affected. An event is *unnamed* while no change of
//! this step names it.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::mutation::{Mutation, is};
use fasti_policy::{self as policy, parts};
use fasti_replication::replica::Replica;

use super::effective::{self, Projected};
use super::room_news::{self, Announcement, OutdatedRooms};
use super::{last_entry, rivals};
use crate::calendars::documents::Changed;
use crate::calendars::working_copy::WorkingCopy;
use crate::rules::record::recent::RecentRecords;
use crate::rules::{bookings, meeting_rooms};
use crate::{CalendarState, State};

/// The events that a step stores or checks, by UID.
pub(super) struct Affected {
    pub(super) edited: Vec<Edited>,
    /// The new versions of the events that changed without an edit.
    pub(super) unedited: BTreeMap<String, Projected>,
    /// The events whose bookings must be checked again.
    pub(super) rebooked: BTreeSet<String>,
    /// The policies that may have become disputed or got a pending change, or ceased to.
    pub(super) stale_policies: BTreeSet<String>,
}

/// An event whose merged edits or private details changed.
pub(super) struct Edited {
    pub(super) uid: String,
    pub(super) changed: Changed,
    pub(super) versions: Projected,
}

/// The events whose change streams or subscriptions must not take for an ordinary one.
#[derive(Default)]
pub(super) struct Quiet {
    /// They changed only in how calendars show them.
    pub(super) redisplayed: BTreeSet<String>,
    /// Only calendar apps get them, at their next sync. They are not in [`Affected::unedited`].
    pub(super) unannounced: BTreeMap<String, WorkingCopy>,
}

/// Collects the events that the step's components have marked.
///
/// `rechecked` is `Some` in the first step after an upgrade, which checks all stored versions. It has the policies that are
/// computed again only for that reason.
pub(super) fn find(
    log: &Replica,
    calendars: &mut CalendarState,
    records: &mut RecentRecords,
    rechecked: Option<BTreeSet<String>>,
) -> (Affected, Quiet) {
    let mut edits = save_documents(log, calendars);
    note_booking_changes(log, calendars);
    add_private_changes(log, calendars, &mut edits);

    let rebooked = calendars.conflicts_mut().take_stale_bookings();
    let edited = Vec::from_iter(edits.into_iter().map(|(uid, changed)| {
        let versions = effective::edited_versions(State::new(log, calendars), records, &uid);
        Edited { uid, changed, versions }
    }));

    let stale_policies = calendars.conflicts_mut().take_stale_policies();
    let mut unedited =
        changed_policies_and_parts(log, calendars, records, &stale_policies, &edited);

    // A change can also alter the labels of other events in the same room.
    let edited_versions = edited.iter().map(|event| (&event.uid, &event.versions));
    let changed: BTreeMap<&String, &Projected> = edited_versions.chain(&unedited).collect();
    let mut candidates = &rebooked | &rivals::of(log, calendars, &changed, &rebooked);
    candidates.retain(|uid| !changed.contains_key(uid));

    let state = State::new(log, calendars);
    let outdated_rooms = room_news::find(state, &candidates);
    let quiet = add_outdated_rooms(state, outdated_rooms, rechecked, &mut unedited);
    (Affected { edited, unedited, rebooked, stale_policies }, quiet)
}

/// Stores the merged edits, and returns the UIDs of their events with what changed in each.
pub(super) fn save_documents(
    log: &Replica,
    calendars: &mut CalendarState,
) -> Vec<(String, Changed)> {
    let mut edits = calendars.documents_mut().save();
    // Parts come from their policies, whatever another office writes under their UIDs.
    edits.retain(|(uid, _)| !parts::is_part(uid));
    for (uid, _) in &edits {
        calendars.documents_mut().store_footprints(log.graph(), uid);
    }
    edits
}

/// Marks the events whose bookings changed for another check, and names them in a change. An entry about a resource can change
/// other events' bookings without naming them.
fn note_booking_changes(log: &Replica, calendars: &mut CalendarState) {
    let uids = calendars.bookings_mut().take_changed(log.graph());

    // An office's choice of a room shows in all series of a meeting.
    let meetings = uids.iter().filter(|uid| parts::is_meeting(uid));
    let series: Vec<String> =
        meetings.flat_map(|uid| meeting_rooms::series(calendars, uid)).collect();
    calendars.conflicts_mut().recheck_bookings(uids.iter().cloned().chain(series));

    // Calendars show a booked room's name, and label the bookings that exceed its capacity.
    for id in calendars.bookings_mut().take_redescribed() {
        let register = calendars.bookings().register(&id);
        let booked = register.map(|register| bookings::upcoming(calendars, register));
        calendars.conflicts_mut().recheck_bookings(booked.unwrap_or_default());
    }

    // Only the simulator enables this mutation, to show that it detects the omission.
    if let Some(cause) = calendars.changes().last_cause()
        && !is(Mutation::Untold)
    {
        calendars.changes_mut().add_unnamed(cause, uids);
    }
}

/// Adds the events whose private details changed to `edits`, and names them in a change.
fn add_private_changes(
    log: &Replica,
    calendars: &mut CalendarState,
    edits: &mut Vec<(String, Changed)>,
) {
    let mut uids = calendars.private_mut().take_changed();
    if log.graph().len() > 0 {
        // A repair salvaged these details. Those whose events are still missing are stored when their entries arrive.
        let salvaged = calendars.private_mut().take_unprojected();
        uids.extend(salvaged.into_iter().filter(|uid| {
            calendars.private().is_secret(uid) || calendars.projection().row(uid).is_some()
        }));
    }
    if uids.is_empty() {
        return;
    }

    let known: BTreeSet<String> = edits.iter().map(|(uid, _)| uid.clone()).collect();
    edits.extend(uids.difference(&known).map(|uid| (uid.clone(), Changed::default())));

    // A change to private details has no entry, so it is attributed to this office's last one.
    let last_local = log.last_local().and_then(|hash| log.graph().index(&hash));
    let cause = last_local.unwrap_or_else(|| last_entry(log));
    calendars.changes_mut().add_unnamed(cause, uids);
}

/// The new versions of the unedited policies that changed, and of the parts that changed with any policy.
fn changed_policies_and_parts(
    log: &Replica,
    calendars: &mut CalendarState,
    records: &mut RecentRecords,
    stale_policies: &BTreeSet<String>,
    edited: &[Edited],
) -> BTreeMap<String, Projected> {
    // A policy can change through a decision about it or its successor, or with the day.
    let zone = calendars.settings().zone(log.graph(), &|_| true);
    let due = calendars.dated_mut().take_due(zone.name());
    let predecessors = calendars.approvals().all_predecessors(stale_policies);
    let mut candidates: BTreeSet<&String> =
        stale_policies.iter().chain(&predecessors).chain(&due).collect();
    for event in edited {
        candidates.remove(&event.uid);
    }

    let with_requests = edited.iter().filter(|event| may_change_sign_offs(calendars, event));
    let with_requests: Vec<&String> = with_requests.map(|event| &event.uid).collect();
    calendars.dated_mut().recheck_sign_offs(candidates.iter().copied().chain(with_requests));

    let mut changed = effective::outdated(log, calendars, records, candidates.into_iter());
    let policies = edited.iter().map(|event| (&event.uid, &event.versions)).chain(&changed);
    let parts: Vec<_> = policies
        .flat_map(|(uid, versions)| effective::changed_parts(calendars, uid, versions))
        .collect();

    // A stay can change only the other offices' meetings, for which the room's owner books too.
    let policies = edited.iter().map(|event| (&event.uid, &event.versions)).chain(&changed);
    for (uid, versions) in policies {
        let Some((_, effective)) = versions else { continue };
        if effective.parts.iter().any(|part| parts::is_meeting(&part.uid)) {
            calendars.bookings_mut().request_following(&meeting_rooms::base_uid(uid));
        }
    }
    changed.extend(parts);

    // Bookings follow their events. A policy's meeting may also need its first booking.
    for uid in changed.keys() {
        if parts::is_meeting(uid) {
            calendars.bookings_mut().request_following(uid);
        } else {
            calendars.bookings_mut().note_edited(uid);
        }
    }
    changed
}

/// Most policies ask for no sign-off, before or after an edit. That spares deriving them a second time.
fn may_change_sign_offs(calendars: &CalendarState, event: &Edited) -> bool {
    if policy::candidate_id(&event.uid).is_none() {
        return false;
    }
    let Some((_, effective)) = &event.versions else { return true };
    effective.requests_sign_off || calendars.dated().has_sign_offs(&event.uid)
}

/// Adds the events with outdated room data to `unedited`, or to the result's `unannounced`. See [`find`] for `rechecked`.
fn add_outdated_rooms(
    state: State<'_>,
    outdated: BTreeMap<String, OutdatedRooms>,
    mut rechecked: Option<BTreeSet<String>>,
    unedited: &mut BTreeMap<String, Projected>,
) -> Quiet {
    let mut quiet = Quiet::default();
    let is_upgrade = rechecked.is_some();
    let unnamed = state.calendars.changes().unnamed(outdated.keys().cloned().collect());

    for (uid, OutdatedRooms { copy, news }) in outdated {
        // An event that a change already names is announced in any case.
        if unnamed.contains(&uid) {
            match news.announcement(is_upgrade) {
                Announcement::Ordinary => {}
                Announcement::Redisplay => {
                    quiet.redisplayed.insert(uid.clone());
                }
                Announcement::Silent => {
                    quiet.unannounced.insert(uid, copy);
                    continue;
                }
            }
        }

        // Another release stored other responses and labels for the same bookings.
        if let Some(rechecked) = &mut rechecked {
            rechecked.insert(uid.clone());
        }
        unedited.insert(uid, effective::versions(state, Some(copy)));
    }

    quiet.redisplayed.extend(state.calendars.changes().unnamed(rechecked.unwrap_or_default()));
    quiet
}
