//! Feature levels: activation, its validity, and offices that are left behind.
#![allow(clippy::unwrap_used)]

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_base::level::{Activate, Level};
use fasti_core::Input;
use fasti_model::command::ActivateLevel;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{About, Erased, Link, Run};
use fasti_replication::log::row::Verdict;
use fasti_replication::notice::Presence;
use fasti_replication::statement::{Remove, Role, Statement};

use crate::common::World;
use crate::common::mallory::Mallory;

const ACTIVATE: ActivateLevel = ActivateLevel { level: Level(2), force: false };
const FORCE: ActivateLevel = ActivateLevel { level: Level(2), force: true };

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

/// The founder, a second admin and an office, linked in a line in that order.
fn two_admins() -> (World, [OfficeId; 3]) {
    let (mut world, founder) = World::at_level(Level::BASE);
    let admin = world.join_as(founder, 2, &[Role::Admin]);
    world.link(founder, admin);
    world.settle();
    let office = world.join(admin, 3, "Office 3");
    world.link(admin, office);
    world.settle();
    (world, [founder, admin, office])
}

#[test]
fn activation_waits_for_outdated_and_silent_members() {
    let (mut world, ids) = World::of_at_level(3, Level::BASE);
    install(&mut world, ids[0], 2);
    install(&mut world, ids[1], 1);
    let entries = world.status(ids[0]).entries;
    let offices = vec!["Office 2".into(), "Office 3".into()];
    assert_eq!(
        world.ask(ids[0], ACTIVATE),
        Err(CommandError::OfficesOutdated { level: Level(2), offices })
    );
    install(&mut world, ids[2], 2);
    assert_eq!(waiting(&mut world, ids[0]), ["Office 2"]);
    install(&mut world, ids[1], 2);
    assert!(waiting(&mut world, ids[0]).is_empty());
    // A downgrade withdraws the support.
    install(&mut world, ids[2], 1);
    assert_eq!(waiting(&mut world, ids[0]), ["Office 3"]);
    install(&mut world, ids[2], 2);
    assert_eq!(world.status(ids[0]).entries, entries);

    world.ask(ids[0], ACTIVATE).unwrap();
    world.ask(ids[0], ACTIVATE).unwrap();
    world.settle();
    for id in ids {
        world.restart(id);
        assert_eq!((active(&mut world, id), world.status(id).entries), (2, entries + 1));
    }
}

#[test]
fn lower_and_unsupported_levels_are_refused() {
    let (mut world, founder) = World::at_level(Level::BASE);
    world.ask(founder, ACTIVATE).unwrap();
    for level in [0, 1, Level::NEWEST.0 + 1] {
        let result = world.ask(founder, ActivateLevel { level: Level(level), force: true });
        assert!(matches!(result, Err(CommandError::Invalid { .. })), "{level}: {result:?}");
    }
}

#[test]
fn an_office_admitted_after_activation_is_not_outdated() {
    let (mut world, founder) = World::at_level(Level::BASE);
    world.join(founder, 2, "Before");
    world.ask(founder, ActivateLevel { level: Level::NEWEST, force: true }).unwrap();
    world.join(founder, 3, "After");
    assert_eq!(waiting(&mut world, founder), ["Before"]);
}

#[test]
fn an_office_left_behind_catches_up_when_upgraded() {
    let (mut world, ids) = World::of_at_level(2, Level::BASE);
    install(&mut world, ids[1], 1);
    world.ask(ids[0], FORCE).unwrap();
    world.publish(ids[0], "NEW", "2024-04-01");
    world.settle();
    world.publish(ids[1], "OLD", "2024-04-01");
    world.settle();
    assert!(world.event(ids[0], "policy-OLD").is_some());
    assert!(world.event(ids[1], "policy-NEW").is_none());
    install(&mut world, ids[1], 2);
    assert!(world.event(ids[1], "policy-NEW").is_some());
    world.assert_agreed();
}

#[test]
fn concurrent_activations_agree() {
    let (mut world, ids @ [founder, admin, _]) = two_admins();
    world.cut(founder, admin);
    world.ask(founder, FORCE).unwrap();
    world.ask(admin, FORCE).unwrap();
    world.link(founder, admin);
    world.settle();
    for id in ids {
        let status = world.status(id);
        assert_eq!((status.level.active, status.deferred, status.rejected), (Level(2), 0, 0));
    }
    world.assert_agreed();
}

#[test]
fn a_concurrent_removal_of_the_admin_does_not_lower_the_level() {
    let (mut world, [founder, admin, office]) = two_admins();
    world.cut(founder, admin);
    world.ask(founder, Remove { office: admin }).unwrap();
    world.ask(admin, FORCE).unwrap();
    world.publish(admin, "CUT", "2024-04-01");
    world.settle();
    world.publish(office, "KEPT", "2024-04-01");
    world.cut(admin, office);
    // The founder receives the activation after the removal, and the office before it.
    world.link(founder, office);
    world.settle();
    for id in [founder, office, founder, office] {
        assert_eq!((active(&mut world, id), world.status(id).rejected), (2, 1));
        assert!(world.event(id, "policy-KEPT").is_some());
        assert!(world.event(id, "policy-CUT").is_none());
        world.restart(id);
    }
}

#[test]
fn a_restored_office_learns_the_level_again() {
    let (mut world, ids) = World::of_at_level(2, Level::BASE);
    let backup = world.offices[&ids[0]].disk.clone();
    world.ask(ids[0], FORCE).unwrap();
    world.settle();
    world.restore(ids[0], backup);
    assert_eq!(active(&mut world, ids[0]), 1);
    world.settle();
    assert_eq!(active(&mut world, ids[0]), 2);
}

#[test]
fn an_invalid_activation_hides_no_work_from_outdated_offices() {
    type Change = fn(&mut Link);
    let cases: [(Role, u16, Change, u16); 7] = [
        (Role::Admin, 2, |_| {}, 2),
        (Role::Office, 2, |_| {}, 1),
        (Role::Admin, 1, |_| {}, 1),
        (Role::Admin, Level::NEWEST.0 + 1, |_| {}, 1),
        (Role::Admin, 2, |link| link.counter = 1, 1),
        (Role::Admin, 2, |link| link.about = About([1; 16]), 1),
        (Role::Admin, 2, |link| link.body.as_mut().unwrap().statement.push(0), 1),
    ];
    for (case, (role, level, change, expected)) in cases.into_iter().enumerate() {
        let (mut world, mut ids) = World::of_at_level(2, Level::BASE);
        ids.push(world.join_as(ids[0], 3, &[role]));
        world.link(ids[0], ids[2]);
        world.publish(ids[0], "A", "2024-04-01");
        install(&mut world, ids[1], 1);
        let mut author = Mallory::in_world_of(&mut world, &ids);
        let mut link = author.saying(&Statement::Activate(Activate { level: Level(level) }));
        change(&mut link);
        author.write(&mut world, ids[0], link);
        install(&mut world, ids[0], 2);
        world.publish(ids[0], "LATER", "2024-04-01");
        world.settle();
        assert_eq!(active(&mut world, ids[0]), expected, "case {case}");
        assert_eq!(world.event(ids[1], "policy-LATER").is_some(), expected == 1, "case {case}");
    }
}

#[test]
fn the_body_of_an_activation_is_fetched_if_a_relay_omits_it() {
    for restart in [false, true] {
        let (mut world, ids) = World::of_at_level(2, Level::BASE);
        world.ask(ids[0], FORCE).unwrap();
        world.lose_mail();
        let row = world.offices[&ids[0]].disk.rows().pop().unwrap();
        let (entry, signature) = (row.entry, row.signature.unwrap());
        let body = entry.link.body.as_ref().unwrap();
        // The encoding in docs/protocol.md.
        assert_eq!((entry.link.kind, &body.statement[..]), (18, &[2][..]));
        let links = vec![Link { body: Err(Erased(body.commitment())), ..entry.link }];
        let run = Run { log: entry.log, first: entry.seq, prev: entry.prev, links, signature };
        world.input(ids[1], Input::Received(ids[0], Message::Push(vec![run]).encode()));
        assert_eq!(world.offices[&ids[1]].disk.rows().pop().unwrap().verdict, Verdict::Deferred);
        if restart {
            world.restart(ids[1]);
        }
        world.publish(ids[0], "LATER", "2024-04-01");
        world.settle();
        assert_eq!(active(&mut world, ids[1]), 2);
        world.assert_agreed();
    }
}

#[test]
fn a_different_time_zone_database_causes_one_warning() {
    let (mut world, ids) = World::of_at_level(3, Level::BASE);
    // The second office runs Fasti 0.1, which reports none.
    for (office, tzdb, level) in
        [(0, Some("2026b"), 2), (1, None, 1), (2, Some("2025a"), 2), (1, None, 2)]
    {
        world.version = tzdb.map_or("0.1.0".into(), |tzdb| Presence::tag_tzdb("0.2.0", tzdb));
        install(&mut world, ids[office], level);
    }
    let [warning] = world.alarms(ids[0]) else { panic!("{:?}", world.alarms(ids[0])) };
    assert!(warning.starts_with("Office 3") && warning.contains("2025a"), "{warning}");
    assert!(world.alarms(ids[1]).is_empty());
    let members = world.status(ids[0]).members;
    let third = members.iter().find(|member| member.office == ids[2]).unwrap();
    assert_eq!((third.version.as_deref(), third.tzdb.as_deref()), (Some("0.2.0"), Some("2025a")));
}
