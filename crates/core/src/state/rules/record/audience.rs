//! When an office was added to a policy, which starts its 30 days for signing off.
//!
//! A policy's *audience* is the offices to which it applies. An office is added when it joins the network (its
//! *admission*), or when it enters the audience, whichever is later.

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
use crate::state::rules::adoption::{Scope, approvals_in};

/// An adopted version, as far as it concerns the audience.
pub(super) struct Version {
    entry: Index,
    /// An approval's is read on first use, because there can be hundreds.
    timeline: OnceCell<Timeline>,
}

impl Version {
    fn timeline(&self, record: &PolicyRecord<'_>) -> &Timeline {
        self.timeline.get_or_init(|| match &record.statements.said[&self.entry].what {
            What::Approved(content) => Timeline::of(&content.object(record.scope.log.graph())),
            _ => record.timeline().clone(),
        })
    }
}

/// See [`PolicyRecord::added`].
pub(super) fn added(
    record: &PolicyRecord<'_>,
    versions: &[Version],
    office: &OfficeIdentity,
) -> Option<Date> {
    let scope = record.scope;
    let assumed = record.is_assumed.then(|| record.timeline());
    let Some(first) = versions.first() else {
        return first_covered(assumed?, office, None).filter(|day| *day > Date::MIN);
    };

    let member = scope.log.roster().known(&office.first_key())?;
    let admissions = member.admissions().filter(|at| (scope.includes)(*at));
    let admission = admissions.min_by_key(|at| scope.rank(*at));
    let late_admission = admission.filter(|at| !scope.precedes(*at, first.entry));
    let joined = late_admission.map(|at| scope.day_of(at));

    // An audience that was replaced before the office joined does not count.
    let at_admission = late_admission.and_then(|admission| {
        versions.iter().rposition(|version| scope.precedes(version.entry, admission))
    });
    let mut entered = versions[at_admission.unwrap_or(0)..].iter().find_map(|version| {
        let covered = first_covered(version.timeline(record), office, joined)?;
        // A version from June that adds Denver as of January gives it 30 days from June.
        let adopted =
            if version.entry == first.entry { Date::MIN } else { scope.day_of(version.entry) };
        Some(covered.max(adopted))
    });
    if entered.is_none()
        && let Some(assumed) = assumed
    {
        entered = first_covered(assumed, office, joined).map(|day| day.max(record.today));
    }

    joined.max(entered.filter(|day| *day > Date::MIN))
}

/// The first adopted version, and each later one that may have another audience.
pub(super) fn versions(record: &PolicyRecord<'_>) -> Vec<Version> {
    let scope = record.scope;
    let mut fields = Flat::new();
    let mut versions = Vec::<Version>::new();

    let may_matter = scope.prefilter(&record.uid, |edit| edit.paths().any(is_relevant));
    for entry in record.published_edits() {
        let edit = if may_matter(entry) { edit_of(scope.log.graph(), entry) } else { None };
        let mut edits = edit.map(|edit| edit.fields).unwrap_or_default();
        edits.retain(|(path, _)| is_relevant(path));
        let changes_audience = edits.iter().any(|(path, _)| is_audience(path));
        fields = event::edited(fields, &edits.into_iter().collect());

        if versions.is_empty() || changes_audience {
            let timeline = Timeline::of(&event::unflatten(&marks::visible(fields.clone())));
            versions.push(Version { entry, timeline: timeline.into() });
        }

        // Once every office has been in the audience, no later version can add one.
        let covers_all =
            versions.last().is_some_and(|last| last.timeline(record).some_office().is_none());
        if covers_all && follows_all_admissions(scope, entry) {
            return versions;
        }
    }

    let approvals = approvals_in(&record.statements);
    versions.extend(approvals.map(|entry| Version { entry, timeline: OnceCell::new() }));
    versions.sort_by_cached_key(|version| scope.rank(version.entry));
    versions
}

fn is_relevant(path: &str) -> bool {
    is_audience(path) || marks::is_mark(path) || is_first_day(path)
}

fn is_audience(path: &str) -> bool {
    amendments::locate(path).is_some_and(|(_, name)| name == OFFICES.name)
}

fn is_first_day(path: &str) -> bool {
    Term::at(path).is_some_and(|term| term.name == START.name)
}

fn follows_all_admissions(scope: Scope<'_>, entry: Index) -> bool {
    let members = scope.log.roster().members().values();
    members.flat_map(|member| member.admissions()).all(|admission| scope.precedes(admission, entry))
}

/// The day on which an office enters a version's audience. `Date::MIN` if it is there from the policy's first day, and
/// `None` if it never is.
///
/// `joined` is the day of the office's admission, or `None` if that preceded the first adopted version. Periods that ended
/// before that day do not count.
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
