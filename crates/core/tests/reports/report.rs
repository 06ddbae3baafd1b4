//! What was approved, who wrote it, and who held it: now, at a moment, and as far as some entries say.
#![allow(missing_docs, clippy::unwrap_used)]

use common::World;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_core::Input;
use fasti_model::command::{
    Approve, AsOf, PolicyReport, PolicyState, ReportQuery, ReportView, Reported,
};
use serde_json::json;

use crate::common;

fn report(world: &mut World, at: OfficeId, as_of: AsOf) -> ReportView {
    let query = ReportQuery { policy: Some("A".into()), as_of, after: None };
    match world.ask(at, query).unwrap() {
        Reported::Report(report) => report,
        other => panic!("{other:?}"),
    }
}

fn only(report: &ReportView) -> &PolicyReport {
    assert_eq!(report.policies.len(), 1);
    &report.policies[0]
}

fn holders(report: &ReportView) -> Vec<(&str, bool, bool)> {
    let view = |it: &fasti_model::command::HolderView| it.since.is_some();
    only(report).holders.iter().map(|it| (it.name.as_str(), view(it), it.entry.is_some())).collect()
}

fn approve(world: &mut World, at: OfficeId) {
    let (policy, condition) = ("A".into(), world.reviewed(at, "A"));
    world.ask(at, Approve { policy, supersedes: Vec::new(), condition }).unwrap();
}

#[test]
fn a_report_says_what_was_approved_when_by_whom_and_who_had_it() {
    let (mut world, ids) = World::of(3);
    let [founder, second, third] = ids[..] else { unreachable!() };
    world.publish(second, "A", "2024-04-01");
    world.settle();
    world.patch(third, "policy-A", json!({"description": "by the third"}));
    world.settle();
    let drafted = world.wall();
    world.sleep(60);
    // The third office is away while it is approved.
    world.cut(third, founder);
    world.cut(third, second);
    approve(&mut world, founder);
    world.settle();
    world.sleep(60);
    let approved = world.wall();
    let heads = report(&mut world, founder, AsOf::Now).heads;
    world.sleep(60);
    world.publish(second, "B", "2024-05-01");
    world.patch(second, "policy-A", json!({"title": "Moved"}));
    world.settle();

    let now = report(&mut world, founder, AsOf::Now);
    let policy = only(&now);
    assert_eq!((policy.policy.state, policy.policy.changed), (PolicyState::Approved, true));
    assert_eq!(policy.policy.approved[0].content["title"], "A");
    let who: Vec<_> = policy.written.iter().map(|it| (it.by.office, it.fields.len() > 2)).collect();
    assert_eq!(who, [(second, true), (third, false)]);
    assert_eq!(policy.written[1].fields, ["description", "fasti:policy/payload/description"]);
    let by_name = |name: &str, report: &ReportView| {
        holders(report).into_iter().find(|it| it.0 == name).map(|it| (it.1, it.2)).unwrap()
    };
    // The founder wrote it, the second has written upon it; of the third nothing is known.
    let names: Vec<String> = policy.holders.iter().map(|it| it.name.clone()).collect();
    let name_of =
        |id: OfficeId| policy.holders.iter().find(|it| it.office == id).unwrap().name.clone();
    assert_eq!(names.len(), 3);
    let [first, other, away] = [founder, second, third].map(name_of);
    assert_eq!(by_name(&first, &now), (true, true));
    assert_eq!(by_name(&other, &now), (true, true));
    assert_eq!(by_name(&away, &now), (false, false));

    let before = report(&mut world, founder, AsOf::Time(drafted));
    assert_eq!(only(&before).policy.state, PolicyState::Published);
    assert!(only(&before).policy.content.contains_key("description"));
    let then = report(&mut world, founder, AsOf::Time(approved));
    assert_eq!(
        (only(&then).policy.state, only(&then).policy.changed),
        (PolicyState::Approved, false)
    );
    assert_eq!(only(&then).policy.title, "A");
    // As far as entries say: the same for everybody who holds them, whatever they hold besides.
    let entries = report(&mut world, founder, AsOf::Entries(heads.clone()));
    assert_eq!(only(&entries).policy, only(&then).policy);
    let elsewhere = report(&mut world, second, AsOf::Entries(heads.clone()));
    assert_eq!(elsewhere.policies, entries.policies);
    let missing =
        world.ask(third, ReportQuery { policy: None, as_of: AsOf::Entries(heads), after: None });
    assert!(missing.is_err(), "it holds no such entry: {missing:?}");

    // It comes back, and its receipt proves that it holds all.
    world.link(third, founder);
    world.settle();
    let later = report(&mut world, founder, AsOf::Now);
    assert_eq!(by_name(&away, &later), (true, true));
    let then = report(&mut world, founder, AsOf::Time(approved));
    assert_eq!(by_name(&away, &then), (false, false), "not by then");
}

const YEAR: i64 = 365 * 86_400_000;

/// An office edits the policy while its clock is that far off.
fn edit_at(world: &mut World, at: OfficeId, off: i64) {
    world.pass(off);
    let text = format!("{off} at {}", world.wall());
    world.patch(at, "policy-A", json!({"description": text}));
    world.pass(-off);
    world.settle_for(2);
}

#[test]
fn one_office_whose_clock_is_wrong_moves_nobody_elses_dates() {
    for off in [YEAR, -YEAR] {
        let (mut world, ids) = World::of(3);
        let [founder, second, third] = ids[..] else { unreachable!() };
        world.publish(second, "A", "2024-04-01");
        world.settle_for(60);
        let drafted = world.wall();
        world.sleep(60);
        world.patch(second, "policy-A", json!({"title": "Moved"}));
        world.settle_for(60);
        edit_at(&mut world, third, off);
        // The last honest time before the approval is that of the second office's receipt for this edit.
        let rows = world.offices[&founder].disk.rows();
        let receipt = rows.iter().rfind(|row| row.entry.log.author == second).unwrap();
        let received = receipt.entry.link.time;
        approve(&mut world, founder);
        world.settle_for(60);
        edit_at(&mut world, third, off);
        world.patch(second, "policy-A", json!({"title": "Moved again"}));
        world.settle_for(60);
        let approved = world.wall();
        world.sleep(3600);
        for _ in 0..2 {
            let state =
                |world: &mut World, at| only(&report(world, founder, AsOf::Time(at))).policy.state;
            assert_eq!(state(&mut world, drafted), PolicyState::Published, "{off}");
            assert_eq!(state(&mut world, approved), PolicyState::Approved, "{off}");
            let now = report(&mut world, founder, AsOf::Now);
            let by = &only(&now).policy.approved[0].by[0];
            assert!(!by.impossible, "{by:?}");
            assert_eq!(by.not_before, Some(received), "{by:?}");
            let wrong: Vec<_> = only(&now).written.iter().filter(|it| it.by.impossible).collect();
            assert_eq!(wrong.len(), 1, "{off}: {wrong:?}");
            assert_eq!(wrong[0].by.office, third);
            // Also once the year has passed.
            world.sleep(2 * YEAR as u64 / 1000);
        }
    }
}

#[test]
fn who_is_linked_with_three_and_far_from_them_writes_nothing_until_its_clock_is_set() {
    let (mut world, ids) = World::of(4);
    let edit = |world: &mut World| world.try_patch(ids[0], "policy-A", json!({"title": "B"}));
    world.publish(ids[1], "A", "2024-04-01");
    world.settle_for(60);
    assert!(world.status(ids[0]).clock.is_some_and(|it| it.offices == 3 && !it.off));
    // Somebody sets it wrong, and it greets the others, whose clocks are right.
    world.clock_offsets.insert(ids[0], YEAR);
    world.input(ids[0], Input::Tick);
    world.deliver();
    let refused = edit(&mut world).unwrap_err();
    assert_eq!(refused, CommandError::Clock { ahead: YEAR, offices: 3 });
    let told = world.alarms(ids[0]).last().unwrap();
    assert!(told.contains("is 365 days ahead of the median"), "{told}");
    world.clock_offsets.clear();
    edit(&mut world).unwrap();
}

#[test]
fn a_clock_that_was_reset_once_moves_no_approval_into_the_past() {
    let (mut world, id) = World::new();
    world.publish(id, "A", "2024-04-01");
    world.settle_for(60);
    let drafted = world.wall();
    world.sleep(86_400);
    approve(&mut world, id);
    world.settle_for(60);
    world.pass(-YEAR);
    world.put(id, "other", json!({"title": "x", "start": "2027-01-04T09:00:00"}));
    world.pass(YEAR);
    world.sleep(86_400);
    world.put(id, "other", json!({"title": "y", "start": "2027-01-04T09:00:00"}));
    let report = report(&mut world, id, AsOf::Time(drafted));
    assert_eq!(only(&report).policy.state, PolicyState::Published);
    // Who has it is said of what nobody approved as well.
    assert!(only(&report).holders.iter().all(|it| it.since.is_some()));
}
