//! Shows this office's sign-off requests in its agenda, feeds and calendar apps.
//!
//! Each request is an event that its policy generates but no effective version lists. The projection stores it under a change
//! without a log entry. Sync tokens therefore follow it, and streams and subscriptions do not.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fasti_base::error::Object;
use fasti_base::ids::OfficeId;
use fasti_policy::duties::Request;
use fasti_policy::{self as policy, parts};
use fasti_replication::log::row::Release;
use fasti_replication::replica::Replica;
use jiff::civil::Date;

use super::effective::Projected;
use super::storing;
use crate::calendars::dated::StaleSignOffs;
use crate::calendars::rows::Effective;
use crate::calendars::working_copy::{WorkingCopy, add_derived, remove_derived};
use crate::present::Outlet;
use crate::rules::effective;
use crate::rules::record::PolicyRecord;
use crate::rules::record::recent::RecentRecords;
use crate::{CalendarState, State};

/// The events for one policy's requests.
#[derive(Default)]
struct Shown {
    /// By UID.
    events: BTreeMap<String, Object>,
    /// The days on which they stay the same. `None` if the policy has no requests.
    validity: Option<Range<Date>>,
    /// The policy's creator, which is theirs too.
    creator: Option<OfficeId>,
}

/// Updates the outdated events, after [`super::finish_step`]. `now` is a Unix time in milliseconds.
pub fn update(log: &Replica, calendars: &mut CalendarState, records: &mut RecentRecords, now: i64) {
    let mut changed = BTreeMap::new();
    for uid in outdated(log, calendars) {
        // A policy that awaits its merge becomes outdated again afterward.
        if !calendars.awaits_merge(log, &uid) {
            add_changes(log, calendars, records, &uid, now, &mut changed);
        }
    }
    if changed.is_empty() {
        return;
    }

    let number = calendars.changes_mut().store_without_entry(changed.keys().cloned().collect());
    for (part, versions) in changed {
        storing::store(log, calendars, &part, versions, number);
    }
}

/// Adds the events of one policy's requests that must be stored or removed.
fn add_changes(
    log: &Replica,
    calendars: &mut CalendarState,
    records: &mut RecentRecords,
    uid: &str,
    now: i64,
    changed: &mut BTreeMap<String, Projected>,
) {
    let can_sign_off = log.may_write() && !calendars.private().contains(uid);
    let found = if can_sign_off {
        records.read(State::new(log, calendars), uid, shown).flatten()
    } else {
        None
    };
    let Shown { events, validity, creator } = found.unwrap_or_default();
    calendars.dated_mut().set_sign_off_validity(uid, validity.as_ref());

    // Start by removing every stored event. Then keep or replace those that are still shown.
    changed.extend(stored(calendars, uid).into_iter().map(|part| (part, None)));
    for (part, mut event) in events {
        let mut before =
            calendars.projection().working_copy(&part).map(|copy| copy.event.into_object());
        let created = before.as_ref().and_then(|before| before.get("created").cloned());
        if let Some(before) = &mut before {
            remove_derived(before);
        }

        if before.as_ref() == Some(&event) {
            changed.remove(&part);
        } else {
            add_derived(&mut event, &part, created, now);
            let copy = WorkingCopy::new(&part, creator, event);
            changed.insert(part, Some((copy, Effective::default())));
        }
    }
}

/// The UIDs of the policies whose requests may have changed for this office.
fn outdated(log: &Replica, calendars: &mut CalendarState) -> BTreeSet<String> {
    let StaleSignOffs { policies: mut uids, signed } = calendars.dated_mut().take_stale_sign_offs();
    let own = signed.into_iter().filter(|(at, _)| log.origin_of(*at) == log.origin());
    uids.extend(own.map(|(_, uid)| uid));

    // All requests are outdated if one of these premises changed. An office's due dates depend on when it joined.
    let admissions = log.roster().known(&log.office()).map(|member| member.admissions().count());
    let premises = (Release::THIS, log.office(), log.may_write(), admissions);
    if calendars.dated_mut().set_sign_off_premises(&premises) {
        uids.extend(calendars.projection().policy_uids());
    }
    uids.retain(|uid| policy::candidate_id(uid).is_some());
    uids
}

/// The UIDs of the stored events for a policy's requests.
fn stored(calendars: &CalendarState, policy: &str) -> Vec<String> {
    let prefix = parts::sign_off_prefix(policy);
    let mut uids = Vec::new();
    calendars.projection().each_uid(&prefix, |uid| {
        let is_inside = uid.starts_with(&prefix);
        if is_inside {
            uids.push(uid);
        }
        is_inside
    });
    uids
}

fn shown(record: &PolicyRecord<'_>) -> Option<Shown> {
    let uid = &record.uid;
    let today = record.today;
    let terms = record.version(Outlet::Agenda)?;
    let requests = Request::all(terms);
    let id = policy::id_in(uid, terms)?;
    if requests.is_empty() || record.timeline().is_draft {
        return None;
    }

    let office = record.scope.state.log.origin();
    let timeline = record.timeline();
    let content = effective::unlabeled(record);
    let title = record.title_in(terms, today).unwrap_or(id);

    // The days on which an event can change, without any edit.
    let mut change_days: BTreeSet<Date> = timeline.amendments.clone();
    for period in timeline.periods(&office) {
        change_days.insert(period.from);
        change_days.extend(period.until.and_then(|last| last.tomorrow().ok()));
    }
    change_days.extend(timeline.cancellations.keys());

    let mut events = BTreeMap::new();
    for request in requests {
        let duty = record.duty(office, &request, today);
        let due: Date = duty.due.parse().ok()?;
        change_days.extend(due.tomorrow().ok());

        let own_request = Request { due, ..request };
        events.extend(parts::sign_off(uid, &content, title, &own_request, duty.state));
    }

    let start = change_days.range(..=today).next_back().copied().unwrap_or(Date::MIN);
    let end = change_days.into_iter().find(|day| *day > today).unwrap_or(Date::MAX);
    Some(Shown { events, validity: Some(start..end), creator: record.working().creator })
}
