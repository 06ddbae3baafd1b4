//! From the floor up, an admin's node activates levels by itself.
#![allow(clippy::unwrap_used)]

use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_core::Input;
use fasti_model::command::SkipCatchUp;
use fasti_replication::statement::{Remove, Role};

use crate::common::World;
use crate::common::records::{heal, isolate};

/// Two admins and an office, whose release supports only level 5, as 0.8 does.
fn network() -> (World, [OfficeId; 3]) {
    network_at(5)
}

fn network_at(level: u16) -> (World, [OfficeId; 3]) {
    let (mut world, founder) = World::at_level(Level(level));
    world.level = Level(level);
    world.automatic_from = Level::FLOOR;
    let admin = world.join_as(founder, 2, &[Role::Admin]);
    let ids = [founder, admin, world.join(founder, 3, "Boston")];
    for office in ids {
        install(&mut world, office, level);
    }
    heal(&mut world);
    (world, ids)
}

/// Restarts an office with a release that supports this level, and lets it advertise that.
fn install(world: &mut World, office: OfficeId, level: u16) {
    world.level = Level(level);
    world.restart(office);
    world.input(office, Input::Listening(Vec::new()));
    world.settle();
}

fn active(world: &mut World, office: OfficeId) -> u16 {
    world.status(office).level.active.0
}

fn waiting(world: &mut World, office: OfficeId) -> Vec<String> {
    world.status(office).level.waiting_for.into_iter().map(|office| office.name).collect()
}

#[test]
fn level_6_activates_once_the_last_office_has_upgraded() {
    let (mut world, ids @ [founder, admin, boston]) = network();
    install(&mut world, founder, 6);
    install(&mut world, admin, 6);
    assert_eq!(ids.map(|office| active(&mut world, office)), [5; 3]);
    assert_eq!(waiting(&mut world, founder), ["Boston"]);
    world.publish(founder, "A", "2030-04-01");
    world.settle();
    assert!(world.event(boston, "policy-A").is_some());

    install(&mut world, boston, 6);
    assert_eq!(ids.map(|office| active(&mut world, office)), [6; 3]);
    world.assert_agreed();
    let audits = ids.map(|office| world.offices[&office].audits.concat());
    assert!(audits.concat().contains("activated feature level 6"), "{audits:?}");
}

/// Only one level is above the floor, so this test lowers the level from which activation is automatic.
#[test]
fn the_level_follows_the_member_that_supports_least() {
    let (mut world, ids @ [founder, admin, boston]) = network_at(4);
    world.automatic_from = Level(4);
    install(&mut world, founder, 6);
    install(&mut world, admin, 6);
    assert_eq!(active(&mut world, founder), 4);

    for level in [5, 6] {
        install(&mut world, boston, level);
        assert_eq!(ids.map(|office| active(&mut world, office)), [level; 3]);
        world.assert_agreed();
    }
}

#[test]
fn the_step_to_the_floor_stays_a_command() {
    let (mut world, ids) = network_at(4);
    for office in ids {
        install(&mut world, office, 6);
    }
    assert!(waiting(&mut world, ids[0]).is_empty());
    assert_eq!(active(&mut world, ids[0]), 4);
}

#[test]
fn a_networks_only_office_does_not_wait() {
    let (mut world, office) = World::at_level(Level(5));
    world.automatic_from = Level::FLOOR;
    install(&mut world, office, 6);
    assert_eq!(active(&mut world, office), 6);
}

#[test]
fn an_offline_member_holds_the_level_back_until_it_is_removed() {
    let (mut world, [founder, admin, boston]) = network();
    isolate(&mut world, boston);
    for office in [boston, founder, admin] {
        install(&mut world, office, 6);
    }
    assert_eq!(active(&mut world, founder), 5);
    assert_eq!(waiting(&mut world, founder), ["Boston"]);

    world.ask(founder, Remove { office: boston }).unwrap();
    world.settle();
    assert_eq!(active(&mut world, admin), 6);
}

#[test]
fn only_admins_activate_and_two_may_do_so_at_once() {
    let (mut world, ids @ [founder, admin, boston]) = network();
    install(&mut world, founder, 6);
    install(&mut world, admin, 6);
    world.cut(founder, admin);
    // Both admins catch up with Boston and then wait for each other. Boston leaves before it can relay an activation.
    world.restart(boston);
    world.input(boston, Input::Listening(Vec::new()));
    world.settle_for(2);
    isolate(&mut world, boston);
    world.settle();
    assert_eq!(ids.map(|office| active(&mut world, office)), [6, 6, 5]);
    heal(&mut world);

    let is_activation = |kind| kind == 18;
    let rows = world.offices[&boston].disk.rows();
    let activations = rows.iter().filter(|row| is_activation(row.entry.link.kind));
    // The first one founded the network at level 5.
    let mut authors: Vec<_> = activations.skip(1).map(|row| row.entry.log.author).collect();
    authors.sort();
    assert_eq!(authors, [founder.min(admin), founder.max(admin)]);
    assert_eq!(ids.map(|office| active(&mut world, office)), [6; 3]);
    world.assert_agreed();
}

/// The founder's backup says that the others support level 6. After that backup, an office with an older release joins.
#[test]
fn a_restored_admin_first_hears_from_a_peer() {
    for skips_catch_up in [false, true] {
        let (mut world, [founder, admin, boston]) = network();
        install(&mut world, admin, 6);
        install(&mut world, boston, 6);
        let backup = world.offices[&founder].disk.restored();
        world.level = Level(5);
        let austin = world.join(admin, 4, "Austin");
        heal(&mut world);

        isolate(&mut world, founder);
        world.level = Level(6);
        world.restore(founder, backup);
        if skips_catch_up {
            world.ask(founder, SkipCatchUp).unwrap();
        }
        install(&mut world, founder, 6);
        assert_eq!(active(&mut world, founder), 5);

        heal(&mut world);
        assert_eq!(active(&mut world, founder), 5);
        assert_eq!(waiting(&mut world, founder), ["Austin"]);
        install(&mut world, austin, 6);
        assert_eq!(active(&mut world, founder), 6);
    }
}

#[test]
fn an_admin_that_was_cut_off_first_learns_of_new_members() {
    let (mut world, [founder, admin, boston]) = network();
    install(&mut world, founder, 6);
    install(&mut world, boston, 6);
    isolate(&mut world, founder);
    world.level = Level(5);
    let austin = world.join(admin, 4, "Austin");
    world.link(admin, austin);
    install(&mut world, admin, 6);

    heal(&mut world);
    assert_eq!(active(&mut world, founder), 5);
    assert_eq!(waiting(&mut world, founder), ["Austin"]);
}
