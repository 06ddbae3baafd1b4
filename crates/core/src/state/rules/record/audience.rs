//! When an office was added to a policy, which starts its 30 days for signing off.

use std::cell::OnceCell;

use fasti_base::ids::OfficeIdentity;
use fasti_events::event::{self, Flat};
use fasti_policy::amendments;
use fasti_policy::fields::{OFFICES, START, Term};
use fasti_policy::timeline::Timeline;
use fasti_policy::{Standing, marks};
use fasti_replication::log::graph::Index;
use jiff::civil::Date;

use super::PolicyRecord;
use crate::state::approvals::What;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::approvals_in;

/// An entry, and the timeline that it left. An approval's is read on first use, because there can be hundreds.
pub(super) type Version = (Index, OnceCell<Timeline>);

/// See [`PolicyRecord::added`].
pub(super) fn added(
    record: &PolicyRecord<'_>,
    versions: &[Version],
    origin: &OfficeIdentity,
) -> Option<Date> {
    let scope = record.scope;
    let pending = record.is_assumed.then(|| record.timeline());
    let Some(&(first, _)) = versions.first() else {
        return first_covered(pending?, origin, None).filter(|day| *day > Date::MIN);
    };
    let admissions = scope
        .log
        .roster()
        .known(&origin.first_key())?
        .admissions()
        .filter(|at| (scope.includes)(*at));
    let joined =
        admissions.min_by_key(|at| scope.rank(*at)).filter(|at| !scope.precedes(*at, first));
    // An audience from before the office joined does not count.
    let current =
        joined.and_then(|joined| versions.iter().rposition(|(at, _)| scope.precedes(*at, joined)));
    let joined = joined.map(|at| scope.day_of(at));
    let entered = versions[current.unwrap_or(0)..].iter().find_map(|(at, timeline)| {
        let timeline = timeline.get_or_init(|| match &record.statements.said[at].what {
            What::Approved(content) => Timeline::of(&content.object(scope.log.graph())),
            _ => record.timeline().clone(),
        });
        let adopted = if *at == first { Date::MIN } else { scope.day_of(*at) };
        Some(first_covered(timeline, origin, joined)?.max(adopted))
    });
    let entered =
        entered.or_else(|| Some(first_covered(pending?, origin, joined)?.max(record.today)));
    joined.max(entered.filter(|day| *day > Date::MIN))
}

/// The first adopted version, and each later one that may have another audience.
pub(super) fn versions(record: &PolicyRecord<'_>) -> Vec<Version> {
    let (scope, mut fields, mut versions) = (record.scope, Flat::new(), Vec::<Version>::new());
    let is_audience =
        |path: &str| amendments::locate(path).is_some_and(|(_, name)| name == OFFICES.name);
    for at in record.published_edits() {
        let mut edits = edit_of(scope.log.graph(), at).map(|edit| edit.fields).unwrap_or_default();
        edits.retain(|(path, _)| {
            is_audience(path)
                || marks::is_mark(path)
                || Term::at(path).is_some_and(|term| term.name == START.name)
        });
        let is_relevant = versions.is_empty() || edits.iter().any(|(path, _)| is_audience(path));
        fields = event::edited(fields, &edits.into_iter().collect());
        if is_relevant {
            let timeline = Timeline::of(&event::unflatten(&marks::visible(fields.clone())));
            versions.push((at, timeline.into()));
        }
        // Every office has been in the audience now.
        let last = versions.last().and_then(|(_, timeline)| timeline.get());
        if last.is_some_and(|timeline| timeline.some_office().is_none())
            && scope
                .log
                .roster()
                .members()
                .values()
                .flat_map(|member| member.admissions())
                .all(|admission| scope.precedes(admission, at))
        {
            return versions;
        }
    }
    versions.extend(approvals_in(&record.statements).map(|at| (at, OnceCell::new())));
    versions.sort_by_key(|(at, _)| scope.rank(*at));
    versions
}

/// The day on which an office enters a version's audience. `Date::MIN` if it is there from the policy's first day.
fn first_covered(
    timeline: &Timeline,
    origin: &OfficeIdentity,
    joined: Option<Date>,
) -> Option<Date> {
    if joined.is_none() && timeline.standing(origin, timeline.first) != Standing::NotApplicable {
        return Some(Date::MIN);
    }
    let period = timeline.periods(origin).into_iter().find(|period| {
        period.standing != Standing::NotApplicable
            && period.until.is_none_or(|until| Some(until) >= joined)
    })?;
    Some(if period.from > timeline.first { period.from } else { Date::MIN })
}
