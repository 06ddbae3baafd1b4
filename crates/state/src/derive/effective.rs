//! Finds the events whose effective versions changed in a step, and the parts that changed with them.
//!
//! A policy's parts are here the events that it generates, such as meetings and deadlines. The projection stores those for readers
//! too, and is brought up to date after each step.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::Zone;
use fasti_model::{PolicyStage, PolicyState};
use fasti_policy::{self as policy, parts};
use fasti_replication::replica::Replica;

use crate::calendars::rows::Effective;
use crate::calendars::working_copy::WorkingCopy;
use crate::rules::record::PolicyRecord;
use crate::rules::record::recent::RecentRecords;
use crate::rules::{bookings, effective};
use crate::{CalendarState, State};

/// An event's versions, ready to be stored. `None` removes the event.
pub(super) type Projected = Option<(WorkingCopy, Effective)>;

/// Pairs a working copy with its effective version.
pub(super) fn versions(state: State<'_>, copy: Option<WorkingCopy>) -> Projected {
    copy.map(|copy| {
        let effective = effective::of(state, &copy);
        (copy, effective)
    })
}

/// The versions of an event that this step has edited.
pub(super) fn edited_versions(
    state: State<'_>,
    records: &mut RecentRecords,
    uid: &str,
) -> Projected {
    records.forget(uid);
    let copy = state.calendars.build_event(state.log, uid)?;
    let effective = derive_and_keep(state, records, &copy);
    Some((copy, effective))
}

/// Like [`effective::of`]. A policy's record is kept, because the step needs it again.
fn derive_and_keep(state: State<'_>, records: &mut RecentRecords, copy: &WorkingCopy) -> Effective {
    if parts::is_part(&copy.uid) {
        return effective::of(state, copy);
    }
    let Some(record) = PolicyRecord::of_policy(state, copy) else {
        return Effective::default();
    };

    let effective = effective::of_record(&record);
    records.keep(record);
    effective
}

/// Those of these unedited policies whose stored effective version is outdated.
pub(super) fn outdated<'a>(
    log: &Replica,
    calendars: &mut CalendarState,
    records: &mut RecentRecords,
    uids: impl Iterator<Item = &'a String>,
) -> BTreeMap<String, Projected> {
    let mut outdated = BTreeMap::new();
    for uid in uids {
        let Some(copy) = calendars.projection().working_copy(uid) else { continue };
        if calendars.awaits_merge(log, uid) {
            continue;
        }

        let effective = derive_and_keep(State::new(log, calendars), records, &copy);
        let is_current = calendars.projection().has_effective(uid, &effective)
            && !calendars.dated().has_expired(uid);
        calendars.dated_mut().set_validity(uid, Some(&effective));

        let versions = Some((copy, effective));
        if !is_current || !changed_parts(calendars, uid, &versions).is_empty() {
            outdated.insert(uid.clone(), versions);
        }
    }
    outdated
}

/// The parts that storing these versions creates, changes or removes.
pub(super) fn changed_parts(
    calendars: &CalendarState,
    uid: &str,
    versions: &Projected,
) -> BTreeMap<String, Projected> {
    if policy::candidate_id(uid).is_none() {
        return BTreeMap::new();
    }

    // Start by removing every stored part. Then keep or replace those that the policy still has.
    let projection = calendars.projection();
    let mut changed: BTreeMap<String, Projected> =
        projection.parts_of(uid).into_iter().map(|part| (part, None)).collect();
    let Some((_, effective)) = versions else { return changed };
    for part in &effective.parts {
        let is_hidden = effective.is_hidden;
        let is_current = projection.row(&part.uid).is_some_and(|row| row.etag == part.etag)
            && projection.is_hidden(&part.uid) == is_hidden;
        if is_current {
            changed.remove(&part.uid);
        } else {
            let versions = (part.clone(), Effective { is_hidden, ..Effective::default() });
            changed.insert(part.uid.clone(), Some(versions));
        }
    }
    changed
}

/// Restores the conflicts of policies after a start. Computing every effective version again would dominate the startup
/// time, so the stored ones are trusted unless another release or office wrote them.
///
/// Returns the policies that are computed again only for calendars, or `None` if the stored versions are trusted.
pub(super) fn resume(log: &Replica, calendars: &mut CalendarState) -> Option<BTreeSet<String>> {
    let mut uids = calendars.conflicts_mut().take_replayed_policies()?;
    let needs_check = calendars.projection_mut().begin_effective_check(log.origin().first_key());
    if !needs_check {
        restore_conflicts(log, calendars, uids);
        return None;
    }

    calendars.located_mut().has_changed_rooms = true;
    calendars.conflicts_mut().recheck_policies(uids.iter().cloned());
    recheck_booked_events(calendars);
    uids.retain(|uid| !has_outdated_revocation(State::new(log, calendars), uid));
    Some(uids)
}

/// Finds the contested ones among these policies: those that are disputed or have a pending change.
fn restore_conflicts(log: &Replica, calendars: &mut CalendarState, uids: BTreeSet<String>) {
    for uid in uids {
        if calendars.projection().is_contested(&uid) || calendars.awaits_merge(log, &uid) {
            let contest = PolicyRecord::now(State::new(log, calendars), &uid).contest();
            if contest.is_none() {
                // Release 0.2 counted an unchanged publication as a pending change.
                calendars.conflicts_mut().recheck_policies([uid.clone()]);
            }
            calendars.conflicts_mut().set_policy(uid, contest);
        }
    }
}

fn recheck_booked_events(calendars: &mut CalendarState) {
    // Rebooking checks these in a later step, where a missing label would count as a change.
    let midnight = Zone::utc().to_timestamp(calendars.today().into());
    let mut booked = bookings::to_rebook(calendars, midnight.map_or(0, |time| time.as_second()));

    // Earlier releases did not store the booked room.
    let registers = calendars.bookings().registers();
    booked.extend(registers.flat_map(|register| bookings::upcoming(calendars, register)));

    calendars.conflicts_mut().recheck_bookings(booked);
}

/// Whether a revoked policy has a proposal or edited terms. Releases up to 0.5 delivered those, so systems need a correction.
fn has_outdated_revocation(state: State<'_>, uid: &str) -> bool {
    let record = PolicyRecord::now(state, uid);
    if record.stage() != PolicyStage::Revoked {
        return false;
    }
    record.lifecycle.awaits_readoption() || record.is_edited()
}

/// Stores the effective versions that release 0.1 lacked, without delivering the policies again.
/// Those whose approval changes what calendars show are left to the step, which delivers them to calendars.
pub(super) fn add_missing(
    log: &Replica,
    calendars: &mut CalendarState,
    records: &mut RecentRecords,
) {
    if !calendars.projection_mut().begin_effective_versions() {
        return;
    }

    let mut uids = calendars.projection().policy_uids();
    uids.extend(calendars.approvals().policies().map(|(uid, _)| uid.clone()));
    let policies = uids.iter().filter(|uid| !parts::is_part(uid));
    let mut missing = outdated(log, calendars, records, policies);
    missing.retain(|uid, versions| {
        let Some((_, effective)) = versions else { return false };
        let has_successor = PolicyRecord::now(State::new(log, calendars), uid).has_successor();
        effective.approval.is_none_or(|status| {
            let is_open = status.changed || status.disputed;
            status.state == PolicyState::Approved && !is_open && !has_successor
        })
    });
    for (uid, versions) in missing.clone() {
        missing.extend(changed_parts(calendars, &uid, &versions));
    }
    if missing.is_empty() {
        return;
    }

    let number = calendars.changes_mut().store_without_entry(missing.keys().cloned().collect());
    for (uid, versions) in missing {
        let rsvps = calendars.projection().row(&uid).map(|row| row.rsvps).unwrap_or_default();
        calendars.projection_mut().store(&uid, number, versions, rsvps);
    }
}
