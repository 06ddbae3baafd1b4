//! One hub, and branches that are linked only with it.
#![allow(clippy::unwrap_used)]

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_core::Input;
use fasti_model::command::{FormerAddresses, StatusWithoutConflicts};
use fasti_replication::statement::{Remove, Role};
use serde_json::json;

use crate::common::World;

const DAYS_400: i64 = 400 * 86_400_000;

/// The hub comes first. The first branch is an admin.
fn network(branches: u8) -> (World, Vec<OfficeId>) {
    let (mut world, hub) = World::new();
    let mut all = vec![hub];
    for seed in 2..2 + branches {
        let branch =
            world.join_as(hub, seed, &[if seed == 2 { Role::Admin } else { Role::Office }]);
        world.link(hub, branch);
        all.push(branch);
    }
    world.publish(hub, "A", "2024-04-01");
    world.settle();
    // An office advertises its features together with its addresses.
    all.iter().for_each(|office| world.input(*office, Input::Listening(Vec::new())));
    world.settle();
    (world, all)
}

fn set_clock(world: &mut World, office: OfficeId, ahead: i64) {
    world.clock_offsets.insert(office, ahead);
    world.input(office, Input::Tick);
    world.deliver();
}

fn edit(world: &mut World, office: OfficeId) -> Result<(), CommandError> {
    world.try_patch(office, "policy-A", json!({ "title": office.to_string() })).map(drop)
}

#[test]
fn the_hub_names_a_branch_with_a_wrong_clock_which_then_refuses_writes() {
    for ahead in [DAYS_400, -DAYS_400] {
        let (mut world, all) = network(4);
        let (hub, wrong) = (all[0], all[4]);
        set_clock(&mut world, wrong, ahead);
        assert_eq!(edit(&mut world, wrong), Err(CommandError::Clock { ahead, offices: 4 }));
        let differences = world.ask(hub, StatusWithoutConflicts).unwrap().clock_differences();
        assert!(matches!(&differences[..], [text] if text.contains("Office 5 is 400 days")));
        assert!(world.alarms(hub).last().unwrap().contains("the clock of Office 5"));
        all[..4].iter().for_each(|office| edit(&mut world, *office).unwrap());

        // Two other peers are too few.
        world.cut(hub, all[1]);
        world.deliver();
        assert!(world.status(wrong).clock.is_some_and(|clock| clock.off && !clock.stops));
        world.link(hub, all[1]);
        world.deliver();
        assert!(edit(&mut world, wrong).is_err());

        set_clock(&mut world, wrong, 0);
        edit(&mut world, wrong).unwrap();
        assert!(world.ask(hub, StatusWithoutConflicts).unwrap().clock_differences().is_empty());
    }
}

#[test]
fn branches_name_a_hub_with_a_wrong_clock_and_keep_writing() {
    let (mut world, all) = network(4);
    set_clock(&mut world, all[0], DAYS_400);
    assert!(matches!(edit(&mut world, all[0]), Err(CommandError::Clock { .. })));
    for branch in &all[1..] {
        let status = world.ask(*branch, StatusWithoutConflicts).unwrap();
        assert!(status.clock.is_some_and(|clock| !clock.off), "{:?}", status.clock);
        assert!(status.clock_differences()[0].contains("Core is 400 days ahead"));
        edit(&mut world, *branch).unwrap();
    }
}

#[test]
fn a_branch_looks_for_its_removed_hub_only_while_an_admin_is_unreachable() {
    let (mut world, all) = network(2);
    let [hub, admin, branch] = all[..] else { unreachable!() };
    let address = "/dns/hub.example.org/tcp/8378".to_owned();
    world.input(hub, Input::Listening(vec![address.clone()]));
    world.link(admin, branch);
    world.settle();
    world.ask(admin, Remove { office: hub }).unwrap();
    world.settle();
    assert!(world.ask(branch, FormerAddresses).unwrap().is_empty());
    world.cut(admin, branch);
    world.cut(hub, branch);
    world.restart(branch);
    assert_eq!(world.ask(branch, FormerAddresses).unwrap(), [(hub, vec![address])].into());
}
