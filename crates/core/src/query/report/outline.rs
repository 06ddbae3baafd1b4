//! Reads policies' days and duties at this office, for an index that follows the change feed.

use std::sync::Arc;

use jiff::civil::Date;

use super::compliance::Audit;
use crate::base::disk::Disk;
use crate::base::error::{CommandError, Object};
use crate::model::DutyView;
use crate::model::read_plan::{PolicyCalendarPlan, PolicyOutline};
use crate::policy::duties::Request;
use crate::policy::fields::TITLE;
use crate::policy::timeline::Period;
use crate::policy::{self, Standing, amendments};
use crate::state::policy_versions::{Listing, PolicyVersions};
use crate::state::rules::adoption::Scope;
use crate::state::rules::audience::Additions;
use crate::state::rules::policies;
use crate::state::rules::timelines::Adopted;

impl PolicyCalendarPlan {
    /// The requested policies and their predecessors, by ID. `None` stands for a missing or private event, or one that is no policy.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub fn outlines(
        &self,
        disk: &Arc<dyn Disk>,
    ) -> Result<Vec<(String, Option<PolicyOutline>)>, CommandError> {
        self.plan.open(disk, false, None)?.finish(|log, calendars| {
            let scope = Scope::now(log, calendars);
            let ids = self.plan.uids.iter().filter_map(|uid| policy::candidate_id(uid));
            Ok(ids.map(|id| (id.to_owned(), outline(scope, &policy::uid(id)))).collect())
        })
    }
}

fn outline(scope: Scope<'_>, uid: &str) -> Option<PolicyOutline> {
    let Scope { log, calendars, .. } = scope;
    let id = policies::id_of(log, calendars, uid).filter(|_| !calendars.private().contains(uid))?;
    let (copy, today) = (calendars.event(log, uid)?, calendars.today());
    let adopted = Adopted::of(scope, uid, copy.event.object(), today);
    let decided = policies::has_approvals(calendars, uid)
        .then(|| policies::state(log, calendars, uid, &copy.event, &copy.etag));
    let title = amendments::values(adopted.content(), &TITLE)
        .filter(|(from, _)| *from <= today.max(adopted.timeline.first))
        .filter_map(|(_, title)| title.as_str())
        .last();
    Some(PolicyOutline {
        title: title.unwrap_or(id).to_owned(),
        disputed: decided.as_ref().is_some_and(|view| view.disputed),
        spans: spans(&adopted.timeline.periods(&log.origin())),
        duties: duties(scope, uid, &adopted, copy.event.object()),
        changed: decided.as_ref().is_some_and(|view| view.changed),
        discarded: decided
            .as_ref()
            .is_some_and(|view| !policies::discarded(scope, view, &adopted.adoption).is_empty()),
        rejection: decided
            .filter(|view| !adopted.timeline.is_draft || view.proposed.is_empty())
            .and_then(|mut view| view.rejected.pop())
            .map(|rejection| (rejection.by, rejection.reason)),
    })
}

fn spans(periods: &[Period]) -> Vec<(Date, Option<Date>)> {
    periods
        .chunk_by(|a, b| a.standing == b.standing)
        .filter_map(|run| run.first().zip(run.last()))
        .filter(|(first, _)| first.standing == Standing::InForce && first.from > Date::MIN)
        .map(|(first, last)| (first.from, last.until))
        .collect()
}

fn duties(
    scope: Scope<'_>,
    uid: &str,
    adopted: &Adopted<'_>,
    working_copy: &Object,
) -> Vec<DutyView> {
    let (log, requests) = (scope.log, Request::all(adopted.content()));
    if requests.is_empty() || adopted.timeline.is_draft {
        return Vec::new();
    }
    let versions = PolicyVersions::of(scope, uid, &adopted.adoption, Listing::Newest(working_copy));
    let (origin, all) = (log.origin(), versions.sign_offs.iter());
    let own = Vec::from_iter(
        all.filter(|signed| log.is_accepted(signed.at) && log.origin_of(signed.at) == origin),
    );
    let added = Additions::new(scope, uid, adopted).day(&origin);
    let audit = Audit { scope, uid, adopted, versions: &versions, day: scope.calendars.today() };
    requests.iter().map(|request| audit.duty(&origin, &own, request, added)).collect()
}
