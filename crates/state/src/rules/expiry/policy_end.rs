//! When a policy has ended, so that its retention period can begin.
//!
//! A policy that runs through December 31, with sign-offs due on January 15, ends on January 15. One without a last day ends only
//! when it is canceled, revoked or superseded for every office. All times are Unix times in seconds.

use fasti_events::parsed::Event;
use fasti_events::policy_terms::Policy;
use fasti_policy::duties::Request;
use fasti_policy::parts;
use fasti_replication::log::graph::Index;
use jiff::civil::Date;

use super::written_at;
use crate::State;
use crate::rules::adoption::Scope;
use crate::rules::record::PolicyRecord;

/// The end of a policy's last day, or of a later due date. `None` if it has no end.
pub(super) fn policy_end(record: &PolicyRecord<'_>, version: &Event) -> Option<i64> {
    let last_day = version.policy().and_then(Policy::end);
    let end =
        last_day.and_then(|day| end_of_day(record.scope, day)).or_else(|| retired_at(record))?;
    Some(due_times(record.scope, version).fold(end, i64::max))
}

/// A policy's deadlines and its due dates for sign-offs, which can follow its last day.
fn due_times(scope: Scope<'_>, version: &Event) -> impl Iterator<Item = i64> {
    let deadlines = parts::deadlines(version.object()).into_iter().map(|(_, day)| day);
    let days =
        deadlines.chain(Request::all(version.object()).into_iter().map(|request| request.due));
    days.map(move |day| end_of_day(scope, day).unwrap_or(i64::MAX))
}

/// The last second of a day in the network's time zone.
fn end_of_day(scope: Scope<'_>, day: Date) -> Option<i64> {
    let zone = scope.state.calendars.settings().zone(scope.state.log.graph(), scope.includes);
    Some(zone.to_timestamp(day.at(23, 59, 59, 0))?.as_second())
}

/// When a policy stopped binding every office for good, or its last edit or decision if that is later. `None` if it still binds.
fn retired_at(record: &PolicyRecord<'_>) -> Option<i64> {
    let scope = record.scope;
    let uid = &record.uid;
    let State { log, calendars } = scope.state;

    let tips: Vec<Index> = log.graph().tips().collect();
    let offices =
        log.roster().members().keys().map(|key| log.roster().origin(log.graph(), *key, &tips));

    let mut timeline = record.timeline().clone();
    // A draft or proposal lasts until it is canceled, and a pending change may remove the last day.
    timeline.is_draft = false;
    timeline.last = None;
    let retired_from = timeline.retired_from(&Vec::from_iter(offices))?;

    let entries = scope.edits(uid).into_iter().chain(calendars.approvals().last(uid));
    let last_entry = entries.map(|at| written_at(log, at)).max();
    let last_day_end = retired_from.yesterday().ok().and_then(|day| end_of_day(scope, day));
    last_entry.max(last_day_end)
}
