//! Makes a [`ReadPlan`] from the engine's state.
//!
//! Writes wait while the engine works. So it answers a long read only with a read plan, which lists the log entries that the read
//! needs. A reader reapplies them in `planned`.
//!
//! Every plan lists the statements about membership and settings, and adds the proposals and decisions about its own policies.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_model::decisions::Policy;
use fasti_model::network_document::{NetworkPlan, PlanNetworkDocument};
use fasti_model::read_plan::{
    Opaque, PLANNED_POLICIES_MAX, PolicyCalendarPlan, PolicyRange, ReadPlan, ReadScope, full_batch,
};
use fasti_policy as policy;
use fasti_query::viewer::Context;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::approvals::Approvals;
use fasti_state::caching::is_caching;

use crate::head_start::HeadStart;

/// Plans a read of one event, or of the next batch of a range of policies.
pub fn of_scope(cx: Context<'_>, mut scope: ReadScope) -> ReadPlan {
    let uids = match &mut scope {
        // The request can have a policy's ID or an event's UID.
        ReadScope::One(id) => vec![policy::uid(id), id.clone()],
        ReadScope::Range(range) => plan_batch(cx.state.calendars.approvals(), range),
    };
    of_events(cx, scope, uids)
}

/// Plans a read of these policies and their predecessors.
pub fn of_calendar(cx: Context<'_>, ids: &[String]) -> PolicyCalendarPlan {
    let mut uids: BTreeSet<String> = ids.iter().map(|id| policy::uid(id)).collect();
    // A policy's timeline depends on its successors.
    let predecessors = cx.state.calendars.approvals().all_predecessors(&uids);
    uids.extend(predecessors);

    let scope = ReadScope::Range(PolicyRange::default());
    PolicyCalendarPlan { plan: of_events(cx, scope, Vec::from_iter(uids)) }
}

/// Plans a read for the network's Automerge document of adopted policies.
pub fn of_network_document(cx: Context<'_>, query: &PlanNetworkDocument) -> NetworkPlan {
    let graph = cx.state.log.graph();
    let erasures = cx.state.log.erasures();
    let uids = query.policies.iter().map(|id| policy::uid(id)).collect();

    NetworkPlan {
        length: graph.len(),
        first_missing_body: erasures.missing().first().copied(),
        deferred: graph.deferred.range(..query.position).count() as u64,
        erasures: erasures.all().len() as u64,
        plan: of_events(cx, ReadScope::Range(PolicyRange::default()), uids),
    }
}

fn of_events(cx: Context<'_>, scope: ReadScope, uids: Vec<String>) -> ReadPlan {
    let Context { state, actor, now: time } = cx;
    let State { log, calendars } = state;
    let approvals = calendars.approvals();
    let Decisions { folded, entries } = decisions(approvals, &uids);
    let statements = (log.membership().statements().iter().map(|(at, _)| *at))
        .chain(log.levels().activations())
        .chain(approvals.four_eyes_settings())
        .chain(calendars.settings().entries())
        .chain(entries)
        .collect();

    ReadPlan {
        scope,
        actor: actor.clone(),
        network: log.network(),
        office: log.admitted_key(),
        limits: log.limits(),
        time,
        hashes: log.graph().recent_hashes(),
        statements,
        folded,
        erasures: log.erasures().all().iter().copied().collect(),
        uids,
        caches: calendars.reader_caches(log),
        head_start: HeadStart::of(state).map(Opaque::new),
    }
}

/// The first policies in a range that have statements, and one more if the list continues. Lowers the range's limit to the number
/// of policies that fit in one batch.
fn plan_batch(approvals: &Approvals, range: &mut PolicyRange) -> Vec<String> {
    range.limit = range.limit.clamp(1, PLANNED_POLICIES_MAX);
    let later = approvals.policies_after(&range.after);
    let matching = later.filter(|(_, policy)| range.matches(policy));
    let found = Vec::from_iter(matching.take(range.limit + 1));

    // Each statement quotes a whole version, so a batch of large policies is shorter.
    let sizes = found.iter().map(|(_, policy)| policy.quoted_bytes());
    if let Some(limit_by_size) = full_batch(sizes) {
        range.limit = range.limit.min(limit_by_size);
    }
    found.into_iter().map(|(uid, _)| uid.clone()).take(range.limit + 1).collect()
}

/// The proposals and decisions that a reader needs, in the two forms in which it can get them.
struct Decisions {
    /// The engine's own, already decoded statements about each policy, by UID.
    folded: BTreeMap<String, Arc<Policy>>,
    /// The entries that the reader replays itself.
    entries: BTreeSet<Index>,
}

/// The decisions about these policies, and the other statements that a reader needs to judge them.
fn decisions(approvals: &Approvals, uids: &[String]) -> Decisions {
    // Tests turn the caches off, to show that replaying everything gives the same result.
    if !is_caching() {
        return Decisions { folded: BTreeMap::new(), entries: approvals.entries_for(uids.iter()) };
    }

    // If P-2 supersedes P-1, the standing of P-1 also depends on the decisions about P-2, which may be outside the plan. So the
    // reader replays the statements that link policies, and those about successors.
    let in_succession = Vec::from_iter(uids.iter().filter(|uid| approvals.is_in_succession(uid)));
    let mut entries = approvals.entries_for(in_succession.iter().copied());
    for at in in_succession.iter().flat_map(|uid| approvals.entries_only_for(uid)) {
        entries.remove(&at);
    }

    let shared = |uid: &String| Some((uid.clone(), approvals.share(uid)?));
    Decisions { folded: uids.iter().filter_map(shared).collect(), entries }
}
