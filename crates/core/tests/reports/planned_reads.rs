//! Policies, reports and histories that are read from snapshots, and conflicts that are described in pieces.
#![allow(missing_docs, clippy::unwrap_used)]

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use fasti_base::disk::{Disk, DiskError, Each, Table};
use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{
    Act, Approve, AsOf, Call, Command, ConflictsQuery, Erase, PlanRead, Policies, PolicyRange,
    PolicyState, Propose, Put, ReadScope, Request, Resolve, Revoke, SignOff,
};
use fasti_model::lists::{Batch, ListConflicts};
use fasti_query::Reader;
use fasti_replication::statement::Remove;
use fasti_reports::planned;
use serde_json::json;

use crate::common::World;
use crate::common::planned::{assert_snapshot_agrees, disk, plan};

/// Counts the rows that are read, and fails after a limit.
struct Metered {
    disk: Arc<dyn Disk>,
    rows: AtomicUsize,
    limit: usize,
}

impl Metered {
    fn new(disk: Arc<dyn Disk>, limit: usize) -> Arc<Self> {
        Arc::new(Self { disk, rows: AtomicUsize::new(0), limit })
    }
}

impl Disk for Metered {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        if self.rows.fetch_add(1, Ordering::Relaxed) >= self.limit {
            return Err(DiskError::damaged(table));
        }
        self.disk.get(table, key)
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        self.disk.range(table, from, &mut |key, value| {
            self.rows.fetch_add(1, Ordering::Relaxed);
            each(key, value)
        })
    }
}

fn approve(world: &mut World, at: OfficeId, policy: &str, supersedes: &[&str]) {
    let supersedes = supersedes.iter().map(|id| (*id).to_owned()).collect();
    world
        .ask(at, Approve { policy: policy.into(), supersedes, condition: Condition::Always })
        .unwrap();
}

fn first(limit: usize) -> ReadScope {
    ReadScope::Range(PolicyRange { limit, ..PolicyRange::default() })
}

#[test]
fn a_snapshot_agrees_with_the_core_in_every_approval_state() {
    let (mut world, ids) = World::of(3);
    let [admin, second, third] = ids[..] else { unreachable!() };
    for id in ["A", "B", "C", "D", "E", "F", "G"] {
        world.publish(second, id, "2036-04-01");
    }
    world.put(second, "agenda", json!({ "title": "Agenda", "start": "2036-04-01T09:00:00" }));
    world.settle();
    world.pass(1000);
    let published = AsOf::Time(world.wall());
    world.pass(1000);
    for policy in ["agenda", "B"] {
        world.ask(second, Propose { policy: policy.into(), condition: Condition::Always }).unwrap();
    }
    for id in ["A", "C", "D"] {
        approve(&mut world, admin, id, &[]);
    }
    approve(&mut world, admin, "F", &["A"]);
    world.ask(admin, Revoke { policy: "D".into() }).unwrap();
    world.patch(third, "policy-C", json!({ "title": "Changed" }));
    world.ask(admin, Erase { uids: ["policy-G".to_owned()].into(), keep: false }).unwrap();
    world.settle();
    let points = [AsOf::Now, published];
    ids.iter().for_each(|at| assert_snapshot_agrees(&mut world, *at, &points));

    let (policies, _) =
        planned::policies(&plan(&mut world, admin, first(100)), &disk(&world, admin)).unwrap();
    let states: Vec<_> = policies.iter().map(|view| (view.policy.as_str(), view.state)).collect();
    let expected = [
        ("agenda", PolicyState::Proposed),
        // Its successor starts in 2036.
        ("A", PolicyState::Approved),
        ("B", PolicyState::Proposed),
        ("C", PolicyState::Approved),
        ("D", PolicyState::Withdrawn),
        ("E", PolicyState::Published),
        ("F", PolicyState::Approved),
    ];
    assert_eq!(states, expected);

    world.ask(admin, Remove { office: third }).unwrap();
    world.settle();
    assert_snapshot_agrees(&mut world, admin, &points);
}

#[test]
fn a_snapshot_lists_the_actions_of_the_user_who_asked() {
    let (mut world, admin) = World::new();
    world.publish(admin, "A", "2036-04-01");
    for (role, may_approve) in [(PersonRole::Editor, false), (PersonRole::Approver, true)] {
        let by = |command: Command| Call::by(Person { name: "kim".into(), role }, command);
        let plan = PlanRead::from_reply(world.call(admin, by(PlanRead { scope: first(9) }.into())));
        let (policies, _) = planned::policies(&plan.unwrap(), &disk(&world, admin)).unwrap();
        assert_eq!(policies[0].may.as_ref().unwrap().contains(&Act::Approve), may_approve);
        let all = Policies { after: String::new(), proposed: false, approved: false };
        assert_eq!(policies, Policies::from_reply(world.call(admin, by(all.into()))).unwrap());
    }
}

#[test]
fn writes_between_the_plan_and_the_snapshot_are_seen_whole() {
    let (mut world, admin) = World::new();
    world.publish(admin, "A", "2036-04-01");
    approve(&mut world, admin, "A", &[]);
    let (early, old_disk) = (plan(&mut world, admin, first(9)), world.offices[&admin].disk.clone());
    world.patch(admin, "policy-A", json!({ "title": "Second version" }));
    approve(&mut world, admin, "A", &[]);
    world.publish(admin, "B", "2036-04-01");
    approve(&mut world, admin, "B", &[]);

    let (policies, _) = planned::policies(&early, &disk(&world, admin)).unwrap();
    let states: Vec<_> = policies.iter().map(|view| (view.state, view.changed)).collect();
    assert_eq!(states, [(PolicyState::Approved, false); 2]);
    let report = planned::report(&early, &disk(&world, admin), AsOf::Now, None).unwrap();
    assert_eq!(report.policies[0].versions.last().unwrap().title, "Second version");

    let old_disk: Arc<dyn Disk> = old_disk.0;
    let error = planned::policies(&plan(&mut world, admin, first(9)), &old_disk).unwrap_err();
    assert!(error.to_string().contains("older than the request"), "{error}");
}

#[test]
fn a_report_keeps_its_heads_through_later_edits_and_removals() {
    let (mut world, ids) = World::of(2);
    for id in ["A", "B"] {
        world.publish(ids[1], id, "2036-04-01");
    }
    world.settle();
    let disk = disk(&world, ids[0]);
    let whole =
        planned::report(&plan(&mut world, ids[0], first(9)), &disk, AsOf::Now, None).unwrap();
    let start =
        planned::report(&plan(&mut world, ids[0], first(1)), &disk, AsOf::Now, None).unwrap();
    approve(&mut world, ids[0], "B", &[]);
    world.ask(ids[0], Remove { office: ids[1] }).unwrap();
    let rest = PolicyRange { after: start.next.unwrap(), limit: 9, ..PolicyRange::default() };
    let rest = plan(&mut world, ids[0], ReadScope::Range(rest));
    let rest = planned::report(&rest, &disk, AsOf::Now, Some(&start.heads)).unwrap();
    assert_eq!([start.policies, rest.policies].concat(), whole.policies);
}

#[test]
fn small_reads_do_not_grow_with_the_history() {
    let (mut world, admin) = World::new();
    let mut costs = Vec::new();
    for numbers in [0..20, 20..200] {
        for number in numbers {
            let id = format!("P{number:03}");
            world.publish(admin, &id, "2036-04-01");
            approve(&mut world, admin, &id, &[]);
            let event = json!({ "start": "2036-04-01T09:00:00" }).as_object().unwrap().clone();
            let put = |nth: usize| {
                let uid = format!("event-{number}-{nth}");
                Command::from(Put { uid, event: event.clone(), condition: Condition::Always })
            };
            assert!(
                world
                    .ask_at_once(admin, std::array::from_fn::<_, 4, _>(put))
                    .iter()
                    .all(Result::is_ok)
            );
        }
        let metered = Metered::new(disk(&world, admin), usize::MAX);
        let disk: Arc<dyn Disk> = metered.clone();
        let cost = || metered.rows.swap(0, Ordering::Relaxed);
        let page = plan(&mut world, admin, first(10));
        let one = plan(&mut world, admin, ReadScope::One("policy-P003".into()));
        costs.push([
            planned::policies(&page, &disk).map(|_| cost()).unwrap(),
            planned::report(&page, &disk, AsOf::Now, None).map(|_| cost()).unwrap(),
            planned::report(&one, &disk, AsOf::Now, None).map(|_| cost()).unwrap(),
            planned::history_page(&one, &disk, None, 10).map(|_| cost()).unwrap(),
        ]);
    }
    // Reports find receipts by binary search.
    assert!(costs[0].iter().zip(costs[1]).all(|(small, large)| large < 2 * small), "{costs:?}");
}

#[test]
fn a_failed_read_is_an_error_and_not_a_shorter_list() {
    let (mut world, admin) = World::new();
    world.publish(admin, "A", "2036-04-01");
    approve(&mut world, admin, "A", &[]);
    let plan = plan(&mut world, admin, first(9));
    let expected = planned::policies(&plan, &disk(&world, admin)).unwrap();
    let read = |limit| {
        let disk: Arc<dyn Disk> = Metered::new(disk(&world, admin), limit);
        planned::policies(&plan, &disk).ok()
    };
    assert_eq!(read(0), None);
    assert_eq!((0..1000).find_map(read), Some(expected));
}

#[test]
fn a_conflict_that_is_resolved_after_its_selection_is_not_described() {
    let (mut world, ids) = World::of(2);
    for uid in ["a", "b"] {
        world.put(ids[0], uid, json!({ "title": "Old", "start": "2036-04-01T09:00:00" }));
    }
    world.settle();
    world.cut(ids[0], ids[1]);
    for (at, title) in ids.iter().zip(["One", "Two"]) {
        for uid in ["a", "b"] {
            world.patch(*at, uid, json!({ "title": title }));
        }
    }
    world.link(ids[0], ids[1]);
    world.settle();
    let conflicts = world.ask(ids[0], ConflictsQuery::default()).unwrap();
    let list = ListConflicts::new(ConflictsQuery::default(), 9);
    let Batch::Partial(_, selected) = world.ask(ids[0], list).unwrap() else {
        panic!("the first step only selects");
    };
    let [resolved, open] = [0, 1].map(|nth| conflicts[nth].id.clone());
    world.ask(ids[0], Resolve { conflict: resolved, keep: json!("One") }).unwrap();
    let described = match world.ask(ids[0], selected).unwrap() {
        Batch::Partial(..) => panic!("one step describes two conflicts"),
        Batch::Last(page) => page.items,
    };
    assert_eq!(Vec::from_iter(described.into_iter().map(|view| view.id)), [open]);
}

#[test]
fn edits_decisions_and_sign_offs_affect_only_their_own_policies() {
    let (mut world, ids) = World::of(2);
    let [admin, second] = ids[..] else { unreachable!() };
    for id in ["A", "B", "C", "D"] {
        world.publish(second, id, "2036-04-01");
    }
    world.settle();
    let known = Reader::office(&*disk(&world, admin)).last_number().unwrap();
    world.publish(second, "A", "2036-05-01");
    approve(&mut world, admin, "B", &[]);
    world.ask(second, SignOff { policy: "C".into(), version: None, note: String::new() }).unwrap();
    world.put(second, "lunch", json!({ "title": "Lunch", "start": "2036-04-01T12:00:00" }));
    world.settle();
    world.pass(60_000);
    let disk = disk(&world, admin);
    let affected = |after| Reader::office(&*disk).policy_ids_affected(after).unwrap();
    assert_eq!(Vec::from_iter(affected(known).unwrap()), ["A", "B", "C"]);
    assert_eq!(affected(0), None, "a new member affects every policy");
}

#[test]
fn history_lists_no_edit_before_one_that_its_author_had_seen() {
    let (mut world, ids) = World::of(2);
    let [punctual, slow] = ids[..] else { unreachable!() };
    world.publish(punctual, "A", "2036-04-01");
    world.settle();
    world.pass(60_000);
    world.clock_offsets.insert(slow, -20_000);
    for (number, at) in [punctual, slow, punctual, slow].into_iter().enumerate() {
        world.patch(at, "policy-A", json!({ "title": format!("Version {number}") }));
        world.settle_for(1);
        world.pass(1000);
    }

    for at in ids {
        let plan = plan(&mut world, at, ReadScope::One("policy-A".into()));
        let edits = planned::history_page(&plan, &disk(&world, at), None, 4).unwrap().items;
        assert!(!edits.is_sorted_by_key(|edit| edit.by.time));
        let authors = Vec::from_iter(edits.iter().map(|edit| edit.by.office));
        assert_eq!(authors, [punctual, slow, punctual, slow]);
    }
}
