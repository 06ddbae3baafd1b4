//! Makes a [`ReadPlan`] from the engine's state.

use super::viewer::Context;
use crate::model::read_plan::{PLANNED_POLICIES_MAX, PolicyRange, ReadPlan, ReadScope};
use crate::policy;
use crate::state::approvals::Policy;

impl PolicyRange {
    pub(crate) fn is_filtered(&self) -> bool {
        self.proposed || self.approved
    }

    pub(crate) fn matches(&self, policy: &Policy) -> bool {
        (!self.proposed || !policy.proposals.is_empty())
            && (!self.approved || policy.approvals().next().is_some())
    }
}

impl ReadPlan {
    pub(crate) fn new(cx: Context<'_>, mut scope: ReadScope) -> Self {
        let Context { log, calendars, actor, now: time } = cx;
        let approvals = calendars.approvals();
        let uids: Vec<String> = match &mut scope {
            ReadScope::One(id) => vec![policy::uid(id), id.clone()],
            ReadScope::Range(range) => {
                range.limit = range.limit.clamp(1, PLANNED_POLICIES_MAX);
                let later = approvals.policies_after(&range.after);
                let matching = later.filter(|(_, policy)| range.matches(policy));
                matching.map(|(uid, _)| uid.clone()).take(range.limit + 1).collect()
            }
        };
        let statements = (log.membership().statements().iter().map(|(at, _)| *at))
            .chain(log.levels().activations())
            .chain(approvals.four_eyes_settings())
            .chain(calendars.settings().entries())
            .chain(approvals.entries_for(uids.iter()))
            .collect();
        Self {
            scope,
            actor: actor.clone(),
            network: log.network(),
            office: log.office(),
            limits: log.limits(),
            time,
            hashes: log.graph().recent_hashes(),
            statements,
            erasures: log.erasures().all().iter().copied().collect(),
            uids,
        }
    }
}
