//! What the status says while entries do not move, move slowly, or move over several links.
#![allow(clippy::unwrap_used)]

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_core::Input;
use fasti_model::command::{MemberView, StatusWithoutConflicts};
use serde_json::json;

use crate::common::World;

fn member(world: &mut World, at: OfficeId, office: OfficeId) -> MemberView {
    let members = world.ask(at, StatusWithoutConflicts).unwrap().members;
    members.into_iter().find(|member| member.office == office).unwrap()
}

/// Fully linked offices that have announced their features, as a running node does together with its addresses.
fn network(count: u8) -> (World, Vec<OfficeId>) {
    let (mut world, all) = World::of(count);
    all.iter().for_each(|office| world.input(*office, Input::Listening(Vec::new())));
    world.settle_for(60);
    (world, all)
}

/// Leaves exactly these links.
fn rewire(world: &mut World, all: &[OfficeId], links: &[(usize, usize)]) {
    for first in 0..all.len() {
        for second in first + 1..all.len() {
            match links.contains(&(first, second)) {
                true => world.link(all[first], all[second]),
                false => world.cut(all[first], all[second]),
            }
        }
    }
}

/// A link that comes up, carries the greetings, and is closed after eight silent seconds.
fn stall_once(world: &mut World, hub: OfficeId, branch: OfficeId) {
    world.link(hub, branch);
    world.deliver_one();
    world.deliver_one();
    world.sleep(8);
    world.cut(hub, branch);
}

#[test]
fn a_stalling_link_is_reported_at_both_ends_until_one_holds() {
    let (mut world, all) = network(2);
    let [hub, branch] = all[..] else { unreachable!() };
    let seen = |world: &mut World| {
        [member(world, hub, branch).stalled, member(world, branch, hub).stalled]
    };
    world.cut(hub, branch);
    world.publish(hub, "A", "2030-04-01");
    world.deliver();
    for _ in 0..3 {
        assert_eq!(seen(&mut world), [false; 2]);
        stall_once(&mut world, hub, branch);
    }

    for _ in 0..20 {
        // The longest pause between two dials.
        world.settle_for(30);
        assert_eq!(seen(&mut world), [true; 2]);
        world.link(hub, branch);
        assert_eq!(seen(&mut world), [true; 2]);
        assert!(!member(&mut world, branch, branch).up_to_date);
        stall_once(&mut world, hub, branch);
    }

    world.link(hub, branch);
    world.settle_for(45);
    assert_eq!(seen(&mut world), [false; 2]);
    assert!(member(&mut world, branch, branch).up_to_date);
}

#[test]
fn restarts_and_outages_are_not_stalls() {
    let (mut world, all) = network(2);
    let [hub, branch] = all[..] else { unreachable!() };
    for _ in 0..5 {
        world.restart(branch);
        world.settle_for(5);
        assert!(!member(&mut world, hub, branch).stalled);
    }

    (0..3).for_each(|_| stall_once(&mut world, hub, branch));
    assert!(member(&mut world, hub, branch).stalled);
    world.settle_for(75);
    let gone = member(&mut world, hub, branch);
    assert!(!gone.stalled && !gone.connected);
}

#[test]
fn a_new_office_reports_a_stalling_link_before_it_has_the_members() {
    let (mut world, hub) = World::new();
    let branch = world.join(hub, 2, "Erie");
    (0..3).for_each(|_| stall_once(&mut world, hub, branch));
    let status = world.ask(branch, StatusWithoutConflicts).unwrap();
    assert!(status.members.is_empty());
    assert_eq!(status.stalled_names(), [hub.to_string()]);
}

#[test]
fn a_lagging_branch_does_not_blame_its_hub() {
    let (mut world, all) = network(2);
    let [hub, branch] = all[..] else { unreachable!() };
    world.cut(hub, branch);
    for number in 0..20 {
        world.publish(hub, &format!("P{number}"), "2030-04-01");
    }
    world.settle();

    // The hub holds everything throughout. Check after each message, until the entries arrive.
    let held = world.status(branch).entries;
    let mut knew_of_lag = false;
    world.link(hub, branch);
    while world.deliver_one() && world.status(branch).entries == held {
        let of_hub = member(&mut world, branch, hub);
        assert_eq!(of_hub.behind, 0);
        if world.status(branch).awaited > 0 {
            assert!(of_hub.ahead && !member(&mut world, branch, branch).up_to_date);
            knew_of_lag = true;
        }
        assert!(member(&mut world, hub, branch).behind >= 20);
    }
    assert!(knew_of_lag);

    world.settle();
    let members = world.ask(branch, StatusWithoutConflicts).unwrap().members;
    assert!(members.iter().all(|member| member.up_to_date && !member.ahead));
}

/// Every layout of five offices, each reached from the previous one, so that lost routes must be withdrawn too.
#[test]
fn an_office_is_reachable_exactly_if_links_lead_to_it() {
    let (mut world, all) = network(5);
    let pairs: Vec<_> =
        (0..5).flat_map(|first| (first + 1..5).map(move |it| (first, it))).collect();
    for number in 0..1024 {
        // An odd factor permutes the layouts, and changes several links at once.
        let layout = number * 167 % 1024;
        let chosen = pairs.iter().enumerate().filter(|(bit, _)| layout >> bit & 1 == 1);
        let links: Vec<_> = chosen.map(|(_, pair)| *pair).collect();
        rewire(&mut world, &all, &links);
        world.settle_for(3);

        let mut group: Vec<usize> = (0..5).collect();
        for &(first, second) in &links {
            let (kept, merged) = (group[first], group[second]);
            group.iter_mut().filter(|it| **it == merged).for_each(|it| *it = kept);
        }
        for (at, office) in all.iter().enumerate() {
            for seen in world.ask(*office, StatusWithoutConflicts).unwrap().members {
                let other = all.iter().position(|office| *office == seen.office).unwrap();
                assert_eq!(seen.connected, group[at] == group[other], "{at}, {other}: {links:?}");
            }
        }
    }
}

const TWO_HUBS: [(usize, usize); 3] = [(0, 1), (0, 2), (1, 3)];

#[test]
fn an_idle_branch_of_another_hub_stays_in_contact() {
    let (mut world, all) = network(4);
    rewire(&mut world, &all, &TWO_HUBS);
    world.settle_for(600);
    let far = member(&mut world, all[2], all[3]);
    assert!(far.connected && far.up_to_date);
    assert!(world.wall() - far.last_seen.unwrap() < 60_000);
}

#[test]
fn a_full_mesh_sends_no_routes() {
    let (world, _) = network(4);
    assert_eq!(world.bytes.get("routes"), None);
}

#[test]
fn a_new_office_compares_its_clock_with_its_first_greetings() {
    const AHEAD: i64 = 3 * 86_400_000;
    let (mut world, all) = network(3);
    world.publish(all[0], "A", "2030-04-01");
    let new = world.join(all[0], 4, "Waco");
    world.settle();
    world.clock_offsets.insert(new, AHEAD);
    world.restart(new);

    // No time passes, so no heartbeat repeats a greeting.
    for office in &all {
        world.link(*office, new);
        world.deliver();
    }
    let refusal = world.try_patch(new, "policy-A", json!({ "title": "Early" })).unwrap_err();
    assert_eq!(refusal, CommandError::Clock { ahead: AHEAD, offices: 3 });
}
