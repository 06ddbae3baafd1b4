//! Shows this office's sign-off requests in its agenda, feeds and calendar apps.
//!
//! Each request is a part of its policy that no effective version lists, stored under a change without an entry.
//! Sync tokens therefore follow it, and streams and subscriptions do not.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fasti_base::error::Object;
use fasti_policy::duties::Request;
use fasti_policy::{self as policy, parts};
use fasti_replication::log::row::Release;
use fasti_replication::replica::Replica;
use jiff::civil::Date;

use crate::state::CalendarState;
use crate::state::calendars::rows::Effective;
use crate::state::calendars::working_copy::{WorkingCopy, add_derived, remove_derived};
use crate::state::present::Audience;
use crate::state::rules::effective;
use crate::state::rules::record::PolicyRecord;

/// The events for one policy's requests.
#[derive(Default)]
struct Shown {
    /// By UID.
    events: BTreeMap<String, Object>,
    /// The days on which they stay the same. `None` if the policy has no requests.
    validity: Option<Range<Date>>,
}

/// Updates the outdated events, after [`super::finish_step`]. `now` is a Unix time in milliseconds.
pub(crate) fn update(log: &Replica, calendars: &mut CalendarState, now: i64) {
    let mut changed = BTreeMap::new();
    for uid in outdated(log, calendars) {
        // The merge leads here again.
        if calendars.awaits_merge(log, &uid) {
            continue;
        }
        let copy = calendars.projection().working_copy(&uid);
        let creator = copy.as_ref().and_then(|copy| copy.creator);
        let record = copy
            .filter(|_| log.may_write() && !calendars.private().contains(&uid))
            .map(|copy| PolicyRecord::of(log, calendars, copy));
        let Shown { events, validity } =
            record.and_then(|record| shown(&record)).unwrap_or_default();
        calendars.dated_mut().set_sign_off_validity(&uid, validity.as_ref());
        changed.extend(stored(calendars, &uid).into_iter().map(|part| (part, None)));
        for (part, mut event) in events {
            let mut before =
                calendars.projection().working_copy(&part).map(|copy| copy.event.into_object());
            let created = before.as_ref().and_then(|before| before.get("created").cloned());
            before.iter_mut().for_each(remove_derived);
            if before.as_ref() == Some(&event) {
                changed.remove(&part);
            } else {
                add_derived(&mut event, &part, created, now);
                let copy = WorkingCopy::new(&part, creator, event);
                changed.insert(part, Some((copy, Effective::default())));
            }
        }
    }
    if !changed.is_empty() {
        let number = calendars.changes_mut().store_without_entry(changed.keys().cloned().collect());
        for (part, versions) in changed {
            super::store(log, calendars, &part, versions, number);
        }
    }
}

/// The UIDs of the policies whose requests may have changed for this office.
fn outdated(log: &Replica, calendars: &mut CalendarState) -> BTreeSet<String> {
    let (mut uids, signed) = calendars.dated_mut().take_stale_sign_offs();
    let own = signed.into_iter().filter(|(at, _)| log.origin_of(*at) == log.origin());
    uids.extend(own.map(|(_, uid)| uid));
    // An office's due dates depend on when it joined.
    let admissions = log.roster().known(&log.office()).map(|member| member.admissions().count());
    let premises = (Release::THIS, log.office(), log.may_write(), admissions);
    if calendars.dated_mut().set_sign_off_premises(&premises) {
        uids.extend(calendars.projection().policy_uids());
    }
    uids.retain(|uid| policy::candidate_id(uid).is_some());
    uids
}

fn stored(calendars: &CalendarState, policy: &str) -> Vec<String> {
    let (prefix, mut uids) = (parts::sign_off_prefix(policy), Vec::new());
    calendars.projection().each_uid(&prefix, |uid| {
        let is_inside = uid.starts_with(&prefix);
        uids.extend(is_inside.then_some(uid));
        is_inside
    });
    uids
}

fn shown(record: &PolicyRecord<'_>) -> Option<Shown> {
    let uid = &record.uid;
    let today = record.today;
    let terms = record.version(Audience::Agenda)?;
    let requests = Request::all(terms);
    let id = policy::id_in(uid, terms)?;
    if requests.is_empty() || record.timeline().is_draft {
        return None;
    }
    let (office, timeline) = (record.scope.log.origin(), record.timeline());
    let content = effective::unlabeled(record);
    let title = record.title_in(terms, today).unwrap_or(id);
    let mut days: BTreeSet<Date> = timeline.amendments.clone();
    for period in timeline.periods(&office) {
        days.insert(period.from);
        days.extend(period.until.and_then(|last| last.tomorrow().ok()));
    }
    days.extend(timeline.cancellations.keys());
    let mut events = BTreeMap::new();
    for request in requests {
        let duty = record.duty(office, &request, today);
        let due: Date = duty.due.parse().ok()?;
        days.extend(due.tomorrow().ok());
        events.extend(parts::sign_off(
            uid,
            &content,
            title,
            &Request { due, ..request },
            duty.state,
        ));
    }
    let start = days.range(..=today).next_back().copied().unwrap_or(Date::MIN);
    let end = days.into_iter().find(|day| *day > today).unwrap_or(Date::MAX);
    Some(Shown { events, validity: Some(start..end) })
}
