//! Above 30 offices, each office links only with a few others.
#![allow(clippy::unwrap_used)]

use fasti_core::OfficeId;
use fasti_core::command::Reach;
use fasti_core::outbox::{Filter, NewSubscription, Secret, Start, Target};
use fasti_core::overlay::Overlay;
use serde_json::json;

use crate::common::World;
use crate::common::systems::{answer, taken};

/// 15 seconds for each of 32 offices.
const ROUND_SECONDS: u64 = 480;

fn network() -> (World, Vec<OfficeId>) {
    let (mut world, founder) = World::new();
    let mut offices = vec![founder];
    offices.extend((2..=32).map(|seed| world.join(founder, seed, &format!("Office {seed}"))));
    for office in &offices[1..] {
        world.link(founder, *office);
        world.deliver();
        world.cut(founder, *office);
    }
    for office in &offices {
        for neighbor in Overlay::new(offices.iter(), office).neighbours {
            world.link(*office, neighbor);
        }
    }
    world.settle();
    (world, offices)
}

fn away(world: &mut World, at: OfficeId) -> Vec<OfficeId> {
    let members = world.status(at).members.into_iter();
    members.filter(|member| !member.connected).map(|member| member.office).collect()
}

#[test]
fn only_an_office_that_is_cut_off_shows_as_away() {
    let (mut world, offices) = network();
    let (observer, neighbors) = (offices[1], Overlay::new(offices.iter(), &offices[1]).neighbours);
    assert_eq!(away(&mut world, observer), []);
    world.restart(observer);
    neighbors.iter().for_each(|neighbor| world.link(observer, *neighbor));
    world.settle();
    assert_eq!(away(&mut world, observer), []);

    let near = *neighbors.first().unwrap();
    let far = *offices[2..].iter().find(|office| !neighbors.contains(office)).unwrap();
    for office in &offices {
        world.cut(near, *office);
        world.cut(far, *office);
    }
    assert_eq!(away(&mut world, observer), [near]);
    world.put(observer, "call", json!({"title": "Call", "start": "2030-01-01T09:00:00"}));
    world.settle_for(ROUND_SECONDS + 30);
    world.sleep(180);
    assert_eq!(away(&mut world, observer), [near.min(far), near.max(far)]);
}

fn subscribe(world: &mut World, at: OfficeId) {
    let target = Target { url: "https://crm.example/hook".into(), options: "{}".into() };
    let (filter, secret) = (Filter::default(), Secret(vec![7; 32]));
    world
        .ask(at, NewSubscription { name: "crm".into(), target, filter, start: Start::Now, secret })
        .unwrap();
}

fn acknowledged(world: &mut World, at: OfficeId) -> usize {
    world.status(at).members.iter().filter(|member| member.acknowledged).count()
}

/// The bytes that all offices send during `act` and the next half minute, while their systems confirm everything.
fn traffic(world: &mut World, act: impl FnOnce(&mut World)) -> usize {
    world.bytes.clear();
    act(world);
    for _ in 0..3 {
        for (office, attempt) in std::mem::take(&mut world.attempts) {
            answer(world, office, &attempt, taken());
        }
        world.settle_for(10);
    }
    world.bytes.values().sum()
}

#[test]
fn ordinary_edits_are_acknowledged_in_rounds_and_policies_at_once() {
    let (mut world, offices) = network();
    for office in &offices {
        subscribe(&mut world, *office);
    }
    world.settle();
    // Just after a round.
    world.settle_for(ROUND_SECONDS - (world.wall() / 1000) as u64 % ROUND_SECONDS + 30);
    let (author, observer) = (offices[1], offices[2]);
    let confirmed = |world: &mut World, uid: &str| {
        world.ask(observer, Reach { policy: uid.into() }).unwrap().confirmed_by
    };

    let call = json!({"title": "Call", "start": "2030-01-01T09:00:00"});
    let bytes = traffic(&mut world, |world| drop(world.put(author, "call", call)));
    assert!(bytes < 150_000 * 32 / 40, "{:?}", world.bytes);
    assert!(offices.iter().all(|office| world.event(*office, "call").is_some()));
    assert_eq!(away(&mut world, observer), []);
    // The round settles the event, which systems are told and confirm.
    for _ in 0..2 {
        traffic(&mut world, |world| world.settle_for(ROUND_SECONDS));
    }
    assert_eq!((acknowledged(&mut world, observer), confirmed(&mut world, "call")), (32, 32));

    traffic(&mut world, |world| drop(world.publish(author, "YSP", "2030-04-01")));
    assert_eq!((acknowledged(&mut world, observer), confirmed(&mut world, "YSP")), (32, 32));
}
