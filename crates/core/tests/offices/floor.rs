//! A stored network below feature level 5 is read-only until an admin activates that level.
#![allow(clippy::unwrap_used)]

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_booking::BookingState;
use fasti_model::command::{
    ActivateLevel, BookRequest, BookingsQuery, Call, EvidenceQuery, IdempotencyKey, ImportEdit,
    NewResource, Put, Request as _, SkipCatchUp, WriteOptions,
};
use fasti_model::systems::{NewSubscription, Secret, Start, SubscriptionId, Target};
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use fasti_replication::notice::systems::Filter;
use fasti_replication::statement::{Remove, Role};
use serde_json::json;

use crate::common::World;
use crate::common::records::{heal, isolate, old, period, set};
use crate::common::systems::confirm_all;

/// Restarts all offices with this release's floor.
fn upgrade(world: &mut World) {
    world.floor = Level::FLOOR;
    for office in world.offices.keys().copied().collect::<Vec<_>>() {
        world.restart(office);
    }
    heal(world);
}

fn activate(world: &mut World, admin: OfficeId) {
    world.ask(admin, ActivateLevel { level: Level::FLOOR, force: true }).unwrap();
    world.settle();
}

fn talk() -> Put {
    let event = json!({"title": "Talk", "start": "2030-04-01T09:00:00"});
    let event = event.as_object().unwrap().clone();
    Put { uid: "talk".into(), event, condition: Default::default() }
}

fn subscribe(world: &mut World, at: OfficeId, url: &str) -> SubscriptionId {
    let new = NewSubscription {
        name: "system".into(),
        target: Target { url: url.into(), options: "{}".into() },
        filter: Filter::default(),
        start: Start::Now,
        secret: Secret(vec![7; 32]),
    };
    world.ask(at, new).unwrap().id
}

#[test]
fn an_edit_is_refused_at_every_old_level_and_succeeds_after_the_activation() {
    for level in (1..=4).map(Level) {
        let (mut world, ids) = World::of_at_level(2, level);
        world.join_as(ids[0], 3, &[Role::Admin]);
        upgrade(&mut world);
        let entries = world.status(ids[1]).entries;

        let refusal = world.ask(ids[1], talk()).unwrap_err().to_string();
        let remedy = "run `fasti member activate-level 5` at Core or Office 3";
        assert!(refusal.contains(remedy) && refusal.contains("backup"), "{refusal}");
        assert_eq!(world.status(ids[1]).entries, entries);

        activate(&mut world, ids[0]);
        world.ask(ids[1], talk()).unwrap();
    }
}

#[test]
fn older_work_still_syncs_and_is_delivered_and_a_member_can_be_removed() {
    let (mut world, ids) = World::of_at_level(3, Level(4));
    subscribe(&mut world, ids[1], "https://crm.example/hook");
    isolate(&mut world, ids[0]);
    world.publish(ids[0], "A", "2030-04-01");
    upgrade(&mut world);

    let delivered = confirm_all(&mut world, ids[1]);
    assert_eq!(delivered[0].delivery.uid, "policy-A");
    world.ask(ids[0], Remove { office: ids[2] }).unwrap();
    world.settle();
    assert_eq!(world.status(ids[1]).members.len(), 2);
}

#[test]
fn a_bundle_needs_level_2() {
    for (level, is_exported) in [(1, false), (2, true)] {
        let (mut world, office) = World::at_level(Level(level));
        upgrade(&mut world);
        let query = EvidenceQuery { policy: None, as_of: fasti_model::command::AsOf::Now };
        assert_eq!(world.ask(office, query).is_ok(), is_exported);
    }
}

#[test]
fn a_retry_of_a_write_from_before_the_upgrade_gets_its_result() {
    let (mut world, office) = World::at_level(Level(4));
    let key = IdempotencyKey::new("key", "put", &json!({}));
    let options = WriteOptions { key: Some(key), ..WriteOptions::default() };
    let call = || Call::with_options(talk(), options.clone());
    let first = Put::from_reply(world.call(office, call())).unwrap();
    upgrade(&mut world);
    assert_eq!(Put::from_reply(world.call(office, call())).unwrap().entry, first.entry);
}

#[test]
fn a_restored_node_does_not_ask_for_an_activation_that_it_may_only_lack() {
    let (mut world, ids) = World::of_at_level(2, Level(4));
    upgrade(&mut world);
    isolate(&mut world, ids[1]);
    world.restore(ids[1], world.offices[&ids[1]].disk.restored());
    assert_eq!(world.ask(ids[1], talk()), Err(CommandError::CatchingUp));
    world.ask(ids[1], SkipCatchUp).unwrap();
    assert!(matches!(world.ask(ids[1], talk()), Err(CommandError::BelowFloor { .. })));
}

#[test]
fn an_edit_in_a_synced_calendar_is_imported_after_the_activation() {
    let (mut world, office) = World::at_level(Level(4));
    let subscription = subscribe(&mut world, office, "microsoft://ana");
    upgrade(&mut world);
    let import = || ImportEdit {
        subscription,
        uid: "talk".into(),
        event: Some(talk().event),
        before: None,
        calendar: None,
        receipt: vec![1],
        owner: Default::default(),
    };
    assert!(matches!(world.ask(office, import()), Err(CommandError::BelowFloor { .. })));

    activate(&mut world, office);
    assert_eq!(world.ask(office, import()), Ok(true));
    assert_eq!(world.event(office, "talk").unwrap().event["title"], "Talk");
}

#[test]
fn retention_waits_for_the_activation() {
    let (mut world, office) = World::at_level(Level(4));
    let ended = json!({"title": "Kickoff", "start": "2023-11-01T09:00:00"});
    world.put(office, "kickoff", ended);
    world.put(office, "ancient", old("Ancient", "default", "public"));
    set(&mut world, office, period("default", 1));
    world.settle_for(600);
    assert!(world.event(office, "ancient").is_none());
    upgrade(&mut world);

    world.sleep(60 * 86_400);
    world.settle_for(600);
    assert!(world.event(office, "kickoff").is_some());

    activate(&mut world, office);
    world.settle_for(600);
    assert!(world.event(office, "kickoff").is_none());
}

#[test]
fn a_grant_and_a_rebooking_wait_for_the_activation() {
    let (mut world, ids) = World::of_at_level(2, Level(4));
    let [owner, booker] = ids[..] else { unreachable!() };
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    world.ask(owner, NewResource { description, owner: None }).unwrap();
    for (uid, day) in [("asked", "01"), ("moved", "02")] {
        let start = format!("2030-01-{day}T09:00:00");
        world.put(booker, uid, json!({"start": start, "duration": "PT1H", "timeZone": "Etc/UTC"}));
    }
    let book = |uid: &str| BookRequest {
        resource: "Hall".into(),
        uid: uid.into(),
        event: None,
        slots: Vec::new(),
        zone: None,
    };
    world.settle();
    world.ask(booker, book("moved")).unwrap();
    world.settle();

    // Each office hears of the other's act only after the upgrade.
    isolate(&mut world, owner);
    world.ask(booker, book("asked")).unwrap();
    world.patch(owner, "moved", json!({"start": "2030-01-03T09:00:00"}));
    upgrade(&mut world);
    let held_days = |world: &mut World| {
        let query = BookingsQuery { limit: 10, ..BookingsQuery::default() };
        let bookings = world.ask(owner, query).unwrap().0;
        let held = bookings.iter().filter(|booking| booking.state == BookingState::Settled);
        held.map(|booking| booking.start[..10].to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(held_days(&mut world), ["2030-01-02"]);

    upgrade(&mut world);
    activate(&mut world, owner);
    assert_eq!(held_days(&mut world), ["2030-01-01", "2030-01-03"]);
    world.assert_agreed();
}
