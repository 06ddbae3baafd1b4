//! Reads from snapshots, which must agree with what the core answers from memory.

use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::ids::OfficeId;
use fasti_model::command::{
    AsOf, PlanRead, Policies, PolicyRange, PolicyView, ReadPlan, ReadScope, ReportQuery,
    ReportView, Reported,
};
use fasti_reports::{past, planned};

use super::World;

pub fn plan(world: &mut World, at: OfficeId, scope: ReadScope) -> Box<ReadPlan> {
    world.ask(at, PlanRead { scope }).unwrap()
}

pub fn disk(world: &World, at: OfficeId) -> Arc<dyn Disk> {
    world.offices[&at].disk.0.clone()
}

/// The rest of a list, in batches of the range's limit.
pub fn policies(world: &mut World, at: OfficeId, mut range: PolicyRange) -> Vec<PolicyView> {
    let mut all = Vec::new();
    loop {
        let plan = plan(world, at, ReadScope::Range(range.clone()));
        let (batch, next) = planned::policies(&plan, &disk(world, at)).unwrap();
        all.extend(batch);
        let Some(next) = next else { return all };
        range.after = next;
    }
}

/// A whole report, from batches of one policy.
pub fn report(world: &mut World, at: OfficeId, policy: Option<&str>, as_of: &AsOf) -> ReportView {
    let range = |after| ReadScope::Range(PolicyRange { after, limit: 1, ..PolicyRange::default() });
    let scope = policy.map_or(range(String::new()), |id| ReadScope::One(id.into()));
    let disk = disk(world, at);
    let mut whole = planned::report(&plan(world, at, scope), &disk, as_of.clone(), None).unwrap();
    while let Some(after) = whole.next.take() {
        let plan = plan(world, at, range(after));
        let part = planned::report(&plan, &disk, as_of.clone(), Some(&whole.heads)).unwrap();
        whole.policies.extend(part.policies);
        whole.next = part.next;
    }
    whole
}

/// For fewer than 100 policies.
#[track_caller]
pub fn assert_snapshot_agrees(world: &mut World, at: OfficeId, points: &[AsOf]) {
    for (proposed, approved) in [(false, false), (true, false), (false, true)] {
        let expected =
            world.ask(at, Policies { after: String::new(), proposed, approved }).unwrap();
        let range = PolicyRange { after: String::new(), limit: 1, proposed, approved };
        assert_eq!(policies(world, at, range), expected);
    }
    for as_of in points {
        let query = ReportQuery { policy: None, as_of: as_of.clone(), after: None };
        let expected = match world.ask(at, query).unwrap() {
            Reported::Report(report) => report,
            Reported::Evidence(evidence) => past::report(&evidence, disk(world, at)).unwrap(),
        };
        assert_eq!(report(world, at, None, as_of), expected);
    }
}
