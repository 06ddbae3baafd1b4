//! The work that keeps the calendar state in line with the log, apart from applying single entries.
//!
//! A *step* is one batch of the node's work. At its end, the log's new entries become numbered *changes*, which feeds and calendar apps
//! follow, and the changed events are written to the *projection*, from which readers get them. The projection has each event's
//! *working copy*, with all edits, and its *effective version*, which calendars show. A policy's *parts* are the events that it
//! generates, such as meetings.

pub(crate) mod destroy;
mod effective;
mod people;
pub(crate) mod preview;
mod remarks;
mod rivals;
pub(crate) mod sign_offs;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::mutation::{Mutation, is};
use fasti_policy::parts;
use fasti_replication::log::entry::Run;
use fasti_replication::replica::Replica;

use self::effective::Projected;
use crate::model::{Appended, Rsvp};
use crate::state::CalendarState;
use crate::state::calendars::changes::Change;
use crate::state::calendars::documents::Changed;
use crate::state::calendars::merge_queue::Job;
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::present::RoomNotes;
use crate::state::rules::collisions::typed;
use crate::state::rules::conflicts::{detect, moved};
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::{bookings, history, meeting_rooms, room_status};

/// The results of a step.
#[derive(Default)]
pub(crate) struct Finished {
    /// Local runs to push to peers.
    pub(crate) runs: Vec<Run>,
    pub(crate) appended: Vec<Appended>,
    /// The events that changed only in how calendars show them, as after an upgrade.
    pub(crate) redisplayed: BTreeSet<String>,
    pub(crate) alarms: Vec<String>,
}

/// Merges one batch of the queued events.
pub(crate) fn merge_queued(log: &mut Replica, calendars: &mut CalendarState) {
    for (uid, job) in calendars.merge_queue_mut().take_batch() {
        merge(log, calendars, uid, job);
    }
}

/// Merges one event ahead of the queue, if it waits there.
pub(crate) fn merge_now(log: &mut Replica, calendars: &mut CalendarState, uid: &str) {
    if let Some(job) = calendars.merge_queue_mut().take(uid) {
        merge(log, calendars, uid.to_owned(), job);
    }
}

fn merge(log: &mut Replica, calendars: &mut CalendarState, uid: String, job: Job) {
    if job.from_scratch {
        log.revalidate_edits(calendars, &calendars.documents().about(&uid));
        calendars.documents_mut().rebuild(log.graph(), &uid);
    } else {
        calendars.documents_mut().catch_up(log.graph(), &uid);
    }
    calendars.note_edited(&uid);
    calendars.changes_mut().add(job.cause, vec![uid]);
}

/// Ends a step: signs local entries, numbers the changes, detects conflicts and updates the projection.
pub(crate) fn finish_step(log: &mut Replica, calendars: &mut CalendarState) -> Finished {
    let mut finished = Finished { runs: log.seal(), ..Finished::default() };
    let log = &*log;
    effective::add_missing(log, calendars);
    let mut rechecked = effective::resume(log, calendars);
    people::backfill(log, calendars);
    let mut edited = calendars.documents_mut().save();
    // Parts come from their policies, whatever another office writes under their UIDs.
    edited.retain(|(uid, _)| !parts::is_part(uid));
    for (uid, _) in &edited {
        calendars.documents_mut().store_footprints(log.graph(), uid);
    }
    note_booking_changes(log, calendars);
    note_private_changes(log, calendars, &mut edited);
    let rebooked = calendars.conflicts_mut().take_stale_bookings();
    let affected = &rebooked | &rivals::of(log, calendars, &rebooked);
    let responded = changed_responses(log, calendars, &affected, &edited);
    let edited: Vec<(String, Changed, Projected)> = edited
        .into_iter()
        .map(|(uid, changed)| {
            let versions = effective::versions(log, calendars, calendars.build_event(log, &uid));
            (uid, changed, versions)
        })
        .collect();
    let stale_policies = calendars.conflicts_mut().take_stale_policies();
    let mut unedited = changed_unedited(log, calendars, &stale_policies, &edited);
    let (mut relocated, mut completed) = (BTreeSet::new(), BTreeMap::new());
    let unnamed = calendars.changes().unnamed(responded.keys().cloned().collect());
    for (uid, (copy, news)) in responded {
        if unnamed.contains(&uid) && !unedited.contains_key(&uid) {
            match news {
                RoomNews::TypedRoom if rechecked.is_none() => drop(relocated.insert(uid.clone())),
                RoomNews::FirstLocation | RoomNews::TypedRoom => {
                    completed.insert(uid, copy);
                    continue;
                }
                RoomNews::OtherLocation => drop(relocated.insert(uid.clone())),
                RoomNews::Responses => {}
            }
        }
        unedited.entry(uid).or_insert_with_key(|uid| {
            // Another release stored other responses and labels for the same bookings.
            if let Some(rechecked) = &mut rechecked {
                rechecked.insert(uid.clone());
            }
            effective::versions(log, calendars, Some(copy))
        });
    }
    finished.redisplayed = calendars.changes().unnamed(rechecked.unwrap_or_default());
    finished.redisplayed.extend(relocated);
    store_unannounced(log, calendars, completed);
    // Apps fetch only the events that a change names.
    let last_entry = log.graph().len().saturating_sub(1);
    calendars.changes_mut().add_unnamed(last_entry, unedited.keys().cloned().collect());
    let remarked = remarks::drop_decided_notes(log, calendars, &stale_policies);
    finished.redisplayed.extend(calendars.changes().unnamed(remarked.clone()));
    calendars.changes_mut().add_unnamed(last_entry, remarked);

    let mut numbers = BTreeMap::new();
    for (number, Change { entry, uids, .. }) in calendars.changes_mut().store_pending() {
        numbers.extend(uids.iter().map(|uid| (uid.clone(), number)));
        let (node, author) = (log.graph().node(entry), log.graph().author(entry));
        let (hash, time, person) = (node.hash, node.time, log.person_of(entry).unwrap_or_default());
        finished.appended.push(Appended { number, hash, author, time, person, uids });
    }
    let last_number = calendars.changes().last();
    let number_of = |uid: &str| numbers.get(uid).copied().unwrap_or(last_number);

    let stored = edited.iter().map(|(uid, ..)| uid).chain(unedited.keys()).chain(&stale_policies);
    let policies: BTreeSet<String> = stored
        .filter(|uid| fasti_policy::candidate_id(uid).is_some() && calendars.required().is_loaded())
        .cloned()
        .collect();
    calendars.projection_mut().vacate_moved(edited.iter().map(|(uid, ..)| uid.as_str()), number_of);
    for (uid, changed, versions) in edited {
        project(log, calendars, &uid, &changed, versions, number_of(&uid));
        if let Some(problem) = calendars.documents().problem(log.graph(), &uid)
            && calendars.merge_queue_mut().mark_failed(&uid, last_entry)
        {
            finished.alarms.push(format!(
                "this version cannot merge event {uid:?}, which is left unchanged; please report this: {problem}"
            ));
        }
    }
    for (uid, versions) in unedited {
        store(log, calendars, &uid, versions, number_of(&uid));
        if !rebooked.contains(&uid) {
            note_rebooking(log, calendars, &uid);
        }
    }
    invalidate_meetings(calendars, &policies);
    for uid in calendars.projection_mut().take_resent() {
        calendars.projection_mut().renumber(&uid, number_of(&uid));
    }
    for uid in stale_policies {
        let contest = PolicyRecord::now(log, calendars, &uid).contest();
        calendars.conflicts_mut().set_policy(uid, contest);
    }
    for uid in rebooked {
        for (mark, is_set) in moved::detect(log, calendars, &uid) {
            calendars.conflicts_mut().set(&uid, &mark, is_set);
        }
        note_rebooking(log, calendars, &uid);
    }
    calendars.backfill_imports();
    calendars.documents_mut().close();
    calendars.renew_reader_caches(log);
    finished
}

/// Stores events for apps' next sync. Streams and subscriptions do not hear of them.
fn store_unannounced(
    log: &Replica,
    calendars: &mut CalendarState,
    copies: BTreeMap<String, WorkingCopy>,
) {
    if copies.is_empty() {
        return;
    }
    let number = calendars.changes_mut().store_without_entry(copies.keys().cloned().collect());
    for (uid, copy) in copies {
        let versions = effective::versions(log, calendars, Some(copy));
        store(log, calendars, &uid, versions, number);
    }
}

/// A policy's meetings also depend on its successors.
fn invalidate_meetings(calendars: &mut CalendarState, policies: &BTreeSet<String>) {
    for uid in calendars.approvals().all_predecessors(policies).union(policies) {
        let has_meeting =
            || calendars.projection().parts_of(uid).iter().any(|part| parts::is_meeting(part));
        if calendars.required().contains(uid) || has_meeting() {
            calendars.required_mut().invalidate(uid);
        }
    }
}

/// Lists the events that a start and the daily check must look at, so that they need not read all bookings.
fn note_rebooking(log: &Replica, calendars: &mut CalendarState, uid: &str) {
    // The merge of a queued event leads here again.
    if !calendars.merge_queue().contains(uid) {
        let until = bookings::rebook_until(log, calendars, uid);
        calendars.bookings_mut().set_rebooking(uid, until);
    }
}

/// An entry about a resource can change other events' bookings without naming them.
fn note_booking_changes(log: &Replica, calendars: &mut CalendarState) {
    let uids = calendars.bookings_mut().take_changed(log.graph());
    // An office's choice of a room shows in all series of a meeting.
    let meetings = uids.iter().filter(|uid| parts::is_meeting(uid));
    let series: Vec<String> =
        meetings.flat_map(|uid| meeting_rooms::series(calendars, uid)).collect();
    calendars.conflicts_mut().recheck_bookings(uids.iter().cloned().chain(series));
    for id in calendars.bookings_mut().take_renamed() {
        let register = calendars.bookings().register(&id);
        let booked = register.map(|register| bookings::upcoming(calendars, register));
        calendars.conflicts_mut().recheck_bookings(booked.unwrap_or_default());
    }
    if let Some(cause) = calendars.changes().last_cause()
        && !is(Mutation::Untold)
    {
        calendars.changes_mut().add_unnamed(cause, uids);
    }
}

/// A change to private details has no entry, so it is attributed to this office's last one.
fn note_private_changes(
    log: &Replica,
    calendars: &mut CalendarState,
    edited: &mut Vec<(String, Changed)>,
) {
    let mut uids = calendars.private_mut().take_changed();
    if log.graph().len() > 0 {
        let salvaged = calendars.private_mut().take_unprojected();
        // The others are projected when their entries arrive.
        uids.extend(salvaged.into_iter().filter(|uid| {
            calendars.private().is_secret(uid) || calendars.projection().row(uid).is_some()
        }));
    }
    if uids.is_empty() {
        return;
    }
    let known: BTreeSet<String> = edited.iter().map(|(uid, _)| uid.clone()).collect();
    edited.extend(uids.difference(&known).map(|uid| (uid.clone(), Changed::default())));
    let last_local = log.last_local().and_then(|hash| log.graph().index(&hash));
    let cause = last_local.unwrap_or_else(|| log.graph().len().saturating_sub(1));
    calendars.changes_mut().add_unnamed(cause, uids);
}

/// How an event's stored responses and notes are outdated.
enum RoomNews {
    /// They only lack the booked room. Unless a booking has just changed, an earlier release stored them.
    FirstLocation,
    /// They only name another room, as after a renaming.
    OtherLocation,
    /// They only differ in the label for a typed room. An upgrade delivers that to no system.
    TypedRoom,
    Responses,
}

/// The unedited events whose resources now respond differently.
fn changed_responses(
    log: &Replica,
    calendars: &CalendarState,
    rebooked: &BTreeSet<String>,
    edited: &[(String, Changed)],
) -> BTreeMap<String, (WorkingCopy, RoomNews)> {
    let mut unedited: BTreeSet<&String> = rebooked.iter().collect();
    for (uid, _) in edited {
        unedited.remove(uid);
    }
    let gist = |rsvp: &Rsvp| (rsvp.occurrence.clone(), rsvp.attendance, rsvp.reason.clone());
    let changed = |uid: &String| {
        let (copy, before) = calendars.projection().with_rsvps(uid)?;
        let now =
            responses(log, calendars, &effective::versions(log, calendars, Some(copy.clone())));
        let [(new_room, now), (old_room, before)]: [(Vec<Rsvp>, Vec<Rsvp>); 2] =
            [now, before].map(|all| all.into_iter().partition(RoomNotes::is_booked_room));
        let [(new_label, now), (old_label, before)]: [(Vec<Rsvp>, Vec<Rsvp>); 2] =
            [now, before].map(|all| all.into_iter().partition(RoomNotes::is_typed_room));
        let differs = |a: &[Rsvp], b: &[Rsvp]| a.iter().map(gist).ne(b.iter().map(gist));
        let news = match (differs(&now, &before), differs(&new_room, &old_room)) {
            (true, _) => RoomNews::Responses,
            _ if differs(&new_label, &old_label) => RoomNews::TypedRoom,
            (false, true) if old_room.is_empty() => RoomNews::FirstLocation,
            (false, true) => RoomNews::OtherLocation,
            (false, false) => return None,
        };
        Some((uid.clone(), (copy, news)))
    };
    unedited.into_iter().filter_map(changed).collect()
}

/// The events that change without an edit of their own: through a decision, or their policy.
fn changed_unedited(
    log: &Replica,
    calendars: &mut CalendarState,
    stale_policies: &BTreeSet<String>,
    edited: &[(String, Changed, Projected)],
) -> BTreeMap<String, Projected> {
    let zone = calendars.settings().zone(log.graph(), &|_| true);
    let due = calendars.dated_mut().take_due(zone.name());
    let predecessors = calendars.approvals().all_predecessors(stale_policies);
    let mut decided: BTreeSet<&String> =
        stale_policies.iter().chain(&predecessors).chain(&due).collect();
    for (uid, ..) in edited {
        decided.remove(uid);
    }
    let affected = decided.iter().copied().chain(edited.iter().map(|(uid, ..)| uid));
    calendars.dated_mut().recheck_sign_offs(affected);
    let mut changed = effective::outdated(log, calendars, decided.into_iter());
    let policies = edited.iter().map(|(uid, _, versions)| (uid, versions)).chain(&changed);
    let parts: Vec<_> = policies
        .flat_map(|(uid, versions)| effective::changed_parts(calendars, uid, versions))
        .collect();
    changed.extend(parts);
    for uid in changed.keys() {
        if parts::is_meeting(uid) {
            calendars.bookings_mut().request_following(uid);
        } else {
            calendars.bookings_mut().note_edited(uid);
        }
    }
    changed
}

fn project(
    log: &Replica,
    calendars: &mut CalendarState,
    uid: &str,
    changed: &Changed,
    versions: Projected,
    number: u64,
) {
    let event = versions.as_ref().map(|(copy, _)| &copy.event);
    for (mark, is_set) in detect(log, calendars, uid, changed, event) {
        calendars.conflicts_mut().set(uid, &mark, is_set);
    }
    if let Some(event) = event {
        let projection = calendars.projection();
        let is_new = changed.paths.contains("@type") || projection.is_unverified(uid);
        people::update(log, calendars, uid, event, is_new || changed.is_rebuilt);
    } else {
        // Private details stay while a hold or a removal can still overturn the erasure.
        let erasures = history::erasures(log, calendars, uid);
        if calendars.private().contains(uid)
            && !erasures.is_empty()
            && erasures.iter().all(|at| !log.erasures().open().contains(at))
        {
            calendars.private_mut().purge(uid);
            calendars.cleanup_mut().note_destroyed();
        }
    }
    store(log, calendars, uid, versions, number);
    calendars.projection_mut().mark_verified(uid);
}

fn store(
    log: &Replica,
    calendars: &mut CalendarState,
    uid: &str,
    versions: Projected,
    number: u64,
) {
    if versions.is_none() {
        people::purge_if_final(log, calendars, uid);
    }
    if calendars.needs_receipts(uid) {
        let validity = versions.as_ref().and_then(|(_, effective)| effective.validity.as_ref());
        calendars.dated_mut().set_validity(uid, validity);
    }
    let shown =
        versions.as_ref().map(|(copy, effective)| &effective.event.as_ref().unwrap_or(copy).event);
    typed::update(calendars.located_mut().index_mut(), uid, shown);
    calendars.save_located();
    let rsvps = responses(log, calendars, &versions);
    calendars.projection_mut().store(uid, number, versions, rsvps);
}

fn responses(log: &Replica, calendars: &CalendarState, versions: &Projected) -> Vec<Rsvp> {
    let Some((copy, effective)) = versions else { return Vec::new() };
    room_status::responses(
        log,
        calendars,
        &copy.uid,
        &effective.event.as_ref().unwrap_or(copy).event,
    )
}
