//! Reads a policy's earlier versions, and predicts the sign-offs that its next approval would request.

use std::sync::Arc;

use super::Cut;
use super::offices::Offices;
use crate::base::disk::Disk;
use crate::base::error::CommandError;
use crate::events::status::Status;
use crate::model::read_plan::{ReadPlan, ReadScope};
use crate::model::{AsOf, NumberedVersion, OwedSignOff, PolicyReview, PolicyView};
use crate::policy::DutyState;
use crate::policy::duties::{Request, renews_request};
use crate::policy::timeline::Timeline;
use crate::query::views;
use crate::state::policy_versions::{Listing, PolicyVersions};
use crate::state::rules::adoption::Scope;
use crate::state::rules::audience::Additions;
use crate::state::rules::permissions::check_public;
use crate::state::rules::timelines::Adopted;

impl ReadPlan {
    /// A version of the policy in scope. `None` if its report does not list that number.
    ///
    /// # Errors
    /// If the disk cannot be read, or the policy is unknown or private.
    pub fn version(
        &self,
        disk: &Arc<dyn Disk>,
        number: u64,
    ) -> Result<Option<NumberedVersion>, CommandError> {
        self.with_policy(disk, |scope, PolicyView { uid, content, .. }| {
            // An ordinary event has no versions to report until it is approved.
            let is_policy = crate::policy::id_in(uid, content).is_some();
            let all = PolicyVersions::of(scope, uid, &scope.adoption(uid), Listing::All);
            let mut numbered = all.numbers(scope).into_iter().zip(all.listed);
            let (_, version) = numbered.find(|(found, _)| *found == number)?;
            (is_policy || version.is_approved).then_some(NumberedVersion {
                number,
                version: version.digest,
                content: version.content,
            })
        })
    }

    /// The effect of approving the policy in scope today.
    ///
    /// # Errors
    /// As for [`Self::version`].
    pub fn review(&self, disk: &Arc<dyn Disk>) -> Result<PolicyReview, CommandError> {
        self.with_policy(disk, |scope, policy| PolicyReview {
            version: policy.version.clone(),
            sign_offs: owed_after_approval(scope, policy),
        })
    }

    fn with_policy<T>(
        &self,
        disk: &Arc<dyn Disk>,
        read: impl FnOnce(Scope<'_>, &PolicyView) -> T,
    ) -> Result<T, CommandError> {
        let ReadScope::One(id) = &self.scope else {
            return Err(CommandError::UnknownPolicy(String::new()));
        };
        self.open(disk, false, None)?.finish(|log, calendars| {
            let policy = views::policies::one(log, calendars, &self.actor, id)?;
            check_public(calendars, &policy.uid)?;
            Ok(read(Scope::now(log, calendars), &policy))
        })
    }
}

fn owed_after_approval(scope: Scope<'_>, policy: &PolicyView) -> Vec<OwedSignOff> {
    let (Scope { log, calendars, .. }, PolicyView { uid, content, .. }) = (scope, policy);
    if Status::has_cancellation(content) {
        return Vec::new();
    }
    let today = calendars.today();
    let mut adopted = Adopted::of(scope, uid, content, today);
    let mut timeline = Timeline::of(content);
    timeline.successors = std::mem::take(&mut adopted.timeline.successors);
    let versions = PolicyVersions::of(scope, uid, &adopted.adoption, Listing::All);
    let additions = Additions::new(scope, uid, &adopted);
    let is_renewed = renews_request(adopted.content(), content);
    let cut = Cut::of(log.graph(), log.graph().now(), &AsOf::Now);
    let offices = Offices::new(log, calendars, &cut, today);
    let mut owed = Vec::new();
    for request in Request::all(content) {
        let answers = versions.sign_offs.iter().filter(|signed| {
            log.is_accepted(signed.at)
                && signed.retraction.is_none()
                && (signed.requests.is_some() || !is_renewed)
                && versions.answers(signed, &request)
        });
        let answered = Vec::from_iter(answers.map(|signed| log.origin_of(signed.at)));
        for office in offices
            .members()
            .filter(|office| !office.is_auditor && !answered.contains(&office.origin))
        {
            let request =
                request.extended(additions.day_with(&office.origin, Some((today, &timeline))));
            let state = request.state(&timeline, &office.origin, today, None);
            if matches!(state, DutyState::Open | DutyState::Overdue) {
                owed.push(OwedSignOff {
                    name: log.name_of(&office.newest_key),
                    request: request.name(),
                    due: request.due.to_string(),
                    overdue: state == DutyState::Overdue,
                });
            }
        }
    }
    owed
}
