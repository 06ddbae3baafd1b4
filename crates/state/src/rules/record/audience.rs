//! When an office was added to a policy, which starts its 30 days for signing off.
//!
//! An office is *added* when it joins the network, or when it enters the audience, whichever is later. One that was in both from
//! the policy's first version was never added.
//!
//! Each adopted version's timeline says which offices it covers on each day.

use std::cell::OnceCell;

use fasti_base::ids::OfficeIdentity;
use fasti_events::event::{self, Flat};
use fasti_model::decisions::StatementKind;
use fasti_policy::fields::{OFFICES, START, Term};
use fasti_policy::timeline::Timeline;
use fasti_policy::{Standing, amendments, marks};
use fasti_replication::log::graph::Index;
use jiff::civil::Date;

use super::PolicyRecord;
use crate::calendars::documents::edit_of;
use crate::rules::adoption::{Scope, approvals_in};

/// In place of the day on which an office entered the audience: it has been there from the policy's first day.
///
/// It is earlier than any real day, so `max` prefers a real one.
const FROM_THE_START: Date = Date::MIN;

/// An adopted version, as far as it concerns the audience.
pub(super) struct Version {
    /// The published edit, or the approval.
    entry: Index,
    /// Filled at once for an edit. For an approval it is read on first use, because there can be hundreds.
    timeline: OnceCell<Timeline>,
}

impl Version {
    fn timeline(&self, record: &PolicyRecord<'_>) -> &Timeline {
        self.timeline.get_or_init(|| match &record.statements.accepted[&self.entry].kind {
            StatementKind::Approved(content) => {
                Timeline::of(&content.object(record.scope.state.log.graph()))
            }
            _ => record.timeline().clone(),
        })
    }
}

/// The day on which an office was added. `None` if it was there from the start. `versions` is the result of [`versions`].
pub(super) fn added(
    record: &PolicyRecord<'_>,
    versions: &[Version],
    office: &OfficeIdentity,
) -> Option<Date> {
    let scope = record.scope;

    // The preview of an approval has one more version, which is not in the log.
    let previewed = record.assumes_approval.then(|| record.timeline());
    let Some(first) = versions.first() else {
        return first_covered(previewed?, office, None).filter(|day| *day > FROM_THE_START);
    };

    // Joining counts only if it did not precede the first version.
    let member = scope.state.log.roster().known(&office.first_key())?;
    let admissions = member.admissions().filter(|at| (scope.includes)(*at));
    let admission = admissions.min_by_key(|at| scope.rank(*at));
    let late_admission = admission.filter(|at| !scope.precedes(*at, first.entry));
    let joined = late_admission.map(|at| scope.day_of(at));

    // An audience that was replaced before the office joined does not count.
    let version_at_admission = late_admission.and_then(|admission| {
        versions.iter().rposition(|version| scope.precedes(version.entry, admission))
    });

    let mut entered = None;
    for version in &versions[version_at_admission.unwrap_or(0)..] {
        let Some(covered) = first_covered(version.timeline(record), office, joined) else {
            continue;
        };

        // A later version from June that adds Denver as of January gives it 30 days from June.
        let is_first = version.entry == first.entry;
        entered = Some(if is_first { covered } else { covered.max(scope.day_of(version.entry)) });
        break;
    }
    if entered.is_none()
        && let Some(previewed) = previewed
    {
        entered = first_covered(previewed, office, joined).map(|day| day.max(record.today));
    }

    let entered_late = entered.filter(|day| *day > FROM_THE_START);
    joined.max(entered_late)
}

/// The first adopted version, and each later one that may have another audience.
pub(super) fn versions(record: &PolicyRecord<'_>) -> Vec<Version> {
    let scope = record.scope;
    let mut fields = Flat::new();
    let mut versions = Vec::<Version>::new();

    // Replay the published edits, but only the fields that decide the audience.
    let may_matter = scope.prefilter(&record.uid, |edit| edit.paths().any(is_relevant));
    for entry in record.published_edits() {
        let edit = if may_matter(entry) { edit_of(scope.state.log.graph(), entry) } else { None };
        let mut edits = edit.map(|edit| edit.fields).unwrap_or_default();
        edits.retain(|(path, _)| is_relevant(path));
        let changes_audience = edits.iter().any(|(path, _)| is_audience(path));
        fields = event::edited(fields, &edits.into_iter().collect());

        if versions.is_empty() || changes_audience {
            let timeline = Timeline::of(&event::unflatten(&marks::visible(fields.clone())));
            versions.push(Version { entry, timeline: timeline.into() });
        }

        // Once every office has been in the audience, no later version can add one.
        // A timeline that names no office applies to all.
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

/// Whether a field can change who is in the audience, or from when. A *mark* can hide a term that was removed.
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
    let members = scope.state.log.roster().members().values();
    members.flat_map(|member| member.admissions()).all(|admission| scope.precedes(admission, entry))
}

/// The day on which an office enters a version's audience, or [`FROM_THE_START`]. `None` if it never does.
///
/// `joined` is the day of the office's admission, or `None` if that preceded the first adopted version. Periods that ended
/// before that day do not count.
fn first_covered(
    timeline: &Timeline,
    office: &OfficeIdentity,
    joined: Option<Date>,
) -> Option<Date> {
    if joined.is_none() && timeline.standing(office, timeline.first) != Standing::NotApplicable {
        return Some(FROM_THE_START);
    }

    for period in timeline.periods(office) {
        let ended_before_joining = period.until.is_some_and(|until| Some(until) < joined);
        if period.standing == Standing::NotApplicable || ended_before_joining {
            continue;
        }
        return Some(if period.from > timeline.first { period.from } else { FROM_THE_START });
    }
    None
}
