//! What the status says about contact with other offices, in a hub with branches that cannot reach each other.
#![allow(clippy::unwrap_used)]

use fasti_base::ids::OfficeId;
use fasti_core::Input;
use fasti_model::command::{MemberView, StatusWithoutConflicts};
use fasti_replication::gossip::message::Message;

use crate::common::World;

const HOUR_S: u64 = 3600;

fn hub_and_branches() -> (World, [OfficeId; 3]) {
    let (mut world, hub) = World::new();
    assert!(!world.ask(hub, StatusWithoutConflicts).unwrap().isolated, "a network of one");
    let [erie, waco] = [(2, "Erie"), (3, "Waco")].map(|(seed, name)| world.join(hub, seed, name));
    world.link(hub, erie);
    world.link(hub, waco);
    world.settle();
    (world, [hub, erie, waco])
}

fn member(world: &mut World, at: OfficeId, office: OfficeId) -> MemberView {
    world
        .ask(at, StatusWithoutConflicts)
        .unwrap()
        .members
        .into_iter()
        .find(|member| member.office == office)
        .unwrap()
}

/// A minute between saves, and the heartbeats around it.
#[track_caller]
fn assert_shortly_before(time: Option<i64>, expected: i64) {
    assert!((0..100_000).contains(&(expected - time.unwrap())), "{time:?} for {expected}");
}

#[test]
fn an_isolated_branch_knows_its_last_contacts_after_a_restart() {
    let (mut world, [hub, erie, waco]) = hub_and_branches();
    // An idle office signs nothing, so only the hub can vouch for it.
    world.settle_for(600);
    let status = world.ask(erie, StatusWithoutConflicts).unwrap();
    assert!(!status.isolated && status.members.iter().all(|member| member.up_to_date));
    assert_shortly_before(member(&mut world, erie, waco).last_seen, world.wall());

    let waco_left = world.wall();
    world.cut(hub, waco);
    world.settle_for(600);
    assert!(
        !world.ask(erie, StatusWithoutConflicts).unwrap().isolated
            && !member(&mut world, erie, waco).up_to_date
    );
    let erie_left = world.wall();
    world.cut(hub, erie);
    world.sleep(HOUR_S);
    for _ in 0..2 {
        let status = world.ask(erie, StatusWithoutConflicts).unwrap();
        assert!(status.isolated);
        assert_shortly_before(status.last_contact, erie_left);
        for (office, left) in [(hub, erie_left), (waco, waco_left)] {
            let member = member(&mut world, erie, office);
            assert!(member.acknowledged && !member.up_to_date);
            assert_shortly_before(member.last_seen, left);
        }
        world.restart(erie);
    }
}

#[test]
fn a_short_contact_after_a_long_absence_survives_a_restart() {
    let (mut world, [hub, erie, waco]) = hub_and_branches();
    world.cut(hub, erie);
    world.cut(hub, waco);
    world.sleep(91 * 24 * HOUR_S);

    // Both return within a minute. Erie leaves again, and Waco is still linked when the hub stops.
    world.link(hub, erie);
    world.settle_for(5);
    world.cut(hub, erie);
    let erie_left = world.wall();
    world.link(hub, waco);
    world.deliver();
    let disk_at_stop = world.offices[&hub].disk.restored();
    world.cut(hub, waco);
    world.restore(hub, disk_at_stop);

    assert_shortly_before(member(&mut world, hub, waco).last_seen, erie_left);
    assert_shortly_before(member(&mut world, hub, erie).last_seen, erie_left);
}

#[test]
fn the_last_contact_over_a_lost_link_survives_a_restart() {
    let (mut world, [hub, erie, _]) = hub_and_branches();
    for policy in ["A", "B"] {
        world.settle_for(20);
        world.publish(erie, policy, "2030-04-01");
        world.deliver();
        world.cut(hub, erie);
        world.restart(hub);
        assert_eq!(member(&mut world, hub, erie).last_seen, Some(world.wall()));
        world.link(hub, erie);
    }
}

#[test]
fn a_relayed_notice_counts_for_the_time_of_its_signature() {
    let (mut world, [hub, erie, waco]) = hub_and_branches();
    world.cut(hub, erie);
    world.sleep(HOUR_S);
    world.publish(waco, "P", "2030-04-01");
    world.settle();
    let waco_left = world.wall();
    world.cut(hub, waco);
    world.sleep(HOUR_S);
    world.link(hub, erie);
    world.settle();
    assert_shortly_before(member(&mut world, erie, waco).last_seen, waco_left);
}

#[test]
fn a_new_office_does_not_vouch_for_one_that_is_down() {
    let (mut world, [hub, _, waco]) = hub_and_branches();
    let waco_left = world.wall();
    world.cut(hub, waco);
    world.sleep(HOUR_S);
    let fargo = world.join(hub, 4, "Fargo");
    world.link(hub, fargo);
    world.settle_for(60);
    let seen = member(&mut world, hub, waco).last_seen;
    assert_shortly_before(seen, waco_left + 1000);
}

#[test]
fn a_returning_start_shows_a_duplicate_node_until_one_of_the_two_stops() {
    let (mut world, [hub, erie, waco]) = hub_and_branches();
    for _ in 0..3 {
        let backup = world.offices[&erie].disk.restored();
        world.publish(hub, &format!("P{}", world.wall()), "2030-04-01");
        world.settle();
        world.restore(erie, backup);
        world.settle();
        assert!(
            !member(&mut world, hub, erie).duplicate && !member(&mut world, erie, erie).duplicate
        );
    }
    world.cut(hub, erie);
    let frontier = world.ask(hub, StatusWithoutConflicts).unwrap().frontier;
    for boot in [1, 2, 1] {
        let hello = Message::Hello { boot, time: world.wall(), frontier, notices: [0; 16] };
        world.input(hub, Input::Connected(erie));
        world.input(hub, Input::Received(erie, hello.encode()));
        world.input(hub, Input::Disconnected(erie));
    }
    assert!(member(&mut world, hub, erie).duplicate && !member(&mut world, hub, waco).duplicate);
    world.link(hub, erie);
    world.settle_for(300);
    assert!(!member(&mut world, hub, erie).duplicate);
}
