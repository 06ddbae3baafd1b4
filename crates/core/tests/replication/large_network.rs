//! Above 30 offices, each office links only with a few others.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use fasti_base::ids::{Digest, EntryHash, OfficeId};
use fasti_core::Input;
use fasti_model::command::{Erase, Erasures, Reach};
use fasti_model::systems::{DeliveryState, NewSubscription, Secret, Start, Target};
use fasti_replication::gossip::message::Message;
use fasti_replication::gossip::overlay::Overlay;
use fasti_replication::notice::systems::Filter;
use fasti_replication::notice::{SignedNotice, Topic};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::common::World;
use crate::common::records::{isolate, old, period, set};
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
    // With its poll, an edit costs each office at most 7 kB. A round costs each about 29 kB.
    assert!(bytes < 7000 * 32, "{:?}", world.bytes);
    assert!(offices.iter().all(|office| world.event(*office, "call").is_some()));
    assert_eq!(away(&mut world, observer), []);
    // The round settles the event, which systems are told and confirm.
    for _ in 0..2 {
        traffic(&mut world, |world| world.settle_for(ROUND_SECONDS));
    }
    assert_eq!((acknowledged(&mut world, observer), confirmed(&mut world, "call")), (32, 32));

    traffic(&mut world, |world| drop(world.publish(author, "YSP", "2030-04-01")));
    assert_eq!(held_and_confirmed(&mut world, observer, "YSP"), (32, 32));
    // Only the acknowledgments of its receipts wait for a round.
    world.settle_for(ROUND_SECONDS);
    assert_eq!(acknowledged(&mut world, observer), 32);
}

/// A network with one webhook per office, whose next round is at least five minutes away.
fn polling_network() -> (World, Vec<OfficeId>) {
    let (mut world, offices) = network();
    for office in &offices {
        subscribe(&mut world, *office);
    }
    world.settle();
    world.settle_for(ROUND_SECONDS - (world.wall() / 1000) as u64 % ROUND_SECONDS + 30);
    (world, offices)
}

fn put_call(world: &mut World, at: OfficeId, uid: &str) -> EntryHash {
    world.put(at, uid, json!({"title": "Call", "start": "2030-01-01T09:00:00"}));
    world.offices[&at].disk.rows().last().unwrap().hash
}

/// Confirms all deliveries for some seconds, and counts those that settle an event.
fn settled_within(world: &mut World, seconds: u64, uid: &str) -> usize {
    let mut settled = 0;
    for _ in 0..seconds {
        world.settle_for(1);
        for (office, attempt) in std::mem::take(&mut world.attempts) {
            let delivery = &attempt.delivery;
            settled += usize::from(delivery.uid == uid && delivery.state == DeliveryState::Settled);
            answer(world, office, &attempt, taken());
        }
    }
    settled
}

fn held_and_confirmed(world: &mut World, at: OfficeId, uid: &str) -> (u64, u64) {
    let reach = world.ask(at, Reach { policy: uid.into() }).unwrap();
    (reach.held_by, reach.confirmed_by)
}

#[test]
fn an_author_collects_confirmations_and_a_round_replaces_an_absent_author() {
    let (mut world, offices) = polling_network();
    let (author, slow) = (offices[1], offices[2]);

    // A slow system delays only its own confirmation.
    put_call(&mut world, author, "call");
    world.deliver();
    let position = world.attempts.iter().position(|(office, _)| *office == slow).unwrap();
    let late = world.attempts.remove(position).unwrap();
    assert_eq!(settled_within(&mut world, 10, "call"), 31);
    assert_eq!(held_and_confirmed(&mut world, author, "call"), (32, 31));
    world.attempts.push_back(late);
    assert_eq!(settled_within(&mut world, 10, "call"), 1);
    assert_eq!(held_and_confirmed(&mut world, author, "call"), (32, 32));

    // The author leaves before the replies arrive.
    put_call(&mut world, author, "orphan");
    world.deliver();
    isolate(&mut world, author);
    assert_eq!(settled_within(&mut world, 20, "orphan"), 0);
    assert_eq!(settled_within(&mut world, ROUND_SECONDS, "orphan"), 31);

    // An absent office blocks `settled` until it returns.
    put_call(&mut world, slow, "blocked");
    assert_eq!(settled_within(&mut world, 20, "blocked"), 0);
    assert_eq!(held_and_confirmed(&mut world, slow, "blocked"), (31, 31));
    for neighbor in Overlay::new(offices.iter(), &author).neighbours {
        world.link(author, neighbor);
    }
    assert_eq!(settled_within(&mut world, 20, "blocked"), 32);

    world.bytes.clear();
    world.publish(author, "YSP", "2030-04-01");
    world.settle_for(1);
    assert_eq!(world.bytes.get("poll"), None, "policies have receipts instead");
}

/// Announces, in the format of docs/protocol.md, that all `writers` have an entry.
fn announce(
    world: &mut World,
    (author, to): (OfficeId, OfficeId),
    entry: EntryHash,
    head: EntryHash,
    writers: &[OfficeId],
) {
    let mut sha = Sha256::new_with_prefix(b"fasti/writers/1\0");
    BTreeSet::from_iter(writers).into_iter().for_each(|office| sha.update(office.0));
    let body = (entry, false, Some((entry, vec![head], Digest(sha.finalize().into()))));
    let poll =
        SignedNotice::new(&world.offices[&author].signer, Topic::Poll, world.wall() as u64, &body);
    world.input(to, Input::Received(author, Message::Poll(poll).encode()));
}

#[test]
fn an_announcement_settles_only_its_authors_edits_and_never_an_erasure() {
    // The rules for announcements are the same in a mesh.
    let (mut world, offices) = World::of(4);
    let [author, observer, other, absent] = offices[..] else { unreachable!() };
    put_call(&mut world, author, "erased");
    world.settle();
    subscribe(&mut world, observer);
    isolate(&mut world, absent);
    world.ask(author, Erase { uids: BTreeSet::from(["erased".into()]), keep: false }).unwrap();
    let entry = put_call(&mut world, author, "call");
    world.deliver();

    for (why, by, head, writers) in [
        ("not its edit", other, entry, &offices[..]),
        ("a concurrent entry is missing", author, EntryHash([9; 32]), &offices[..]),
        ("a member was not counted", author, entry, &offices[..3]),
    ] {
        announce(&mut world, (by, observer), entry, head, writers);
        assert_eq!(settled_within(&mut world, 3, "call"), 0, "{why}");
    }
    announce(&mut world, (author, observer), entry, entry, &offices);
    assert_eq!(settled_within(&mut world, 3, "call"), 1);
    assert_eq!(held_and_confirmed(&mut world, observer, "call").0, 3);
    assert_eq!(world.ask(observer, Erasures).unwrap()[0].waits_for.len(), 1);
}

/// An office that the founder has no link with.
fn far_from_founder(offices: &[OfficeId]) -> OfficeId {
    let neighbors = Overlay::new(offices.iter(), &offices[0]).neighbours;
    *offices[1..].iter().find(|office| !neighbors.contains(office)).unwrap()
}

/// Reconnects the office that moved the event `moved` to 2030. The event `left` had the same date.
fn assert_only_the_moved_event_stays(world: &mut World, offices: &[OfficeId], mover: OfficeId) {
    for neighbor in Overlay::new(offices.iter(), &mover).neighbours {
        world.link(mover, neighbor);
    }
    // All offices report a policy at once, and the next daily scan follows.
    world.publish(offices[0], "RETURN", "2090-01-01");
    world.settle();
    world.sleep(86_400);
    world.settle();

    for at in [offices[0], mover] {
        assert_eq!(world.event(at, "moved").unwrap().event["start"], "2030-04-01T09:00:00");
        assert!(world.event(at, "left").is_none());
    }
}

#[test]
fn a_new_period_waits_for_the_move_of_an_office_that_is_cut_off() {
    let (mut world, offices) = network();
    let (founder, far) = (offices[0], far_from_founder(&offices));
    for uid in ["moved", "left"] {
        world.put(founder, uid, old("Review", "default", "public"));
    }
    world.settle();

    isolate(&mut world, far);
    world.patch(far, "moved", json!({"start": "2030-04-01T09:00:00"}));
    set(&mut world, founder, period("default", 12));

    assert_only_the_moved_event_stays(&mut world, &offices, far);
}

#[test]
fn an_expiry_waits_for_the_move_of_an_office_that_was_cut_off_the_day_before() {
    const HOUR: u64 = 3600;
    let (mut world, offices) = network();
    let (founder, far) = (offices[0], far_from_founder(&offices));
    for uid in ["moved", "left"] {
        world.put(founder, uid, json!({"title": "Review", "start": "2023-10-25T09:00:00"}));
    }
    set(&mut world, founder, period("default", 1));

    // Every office reports 12 hours before the events expire.
    let expiry = world.status(founder).kept[0].next.unwrap();
    world.sleep((expiry - world.wall()).unsigned_abs() / 1000 - 12 * HOUR);
    world.publish(founder, "LAST", "2090-01-01");
    world.settle();

    isolate(&mut world, far);
    world.patch(far, "moved", json!({"start": "2030-04-01T09:00:00"}));
    world.sleep(25 * HOUR);
    world.settle();

    assert_only_the_moved_event_stays(&mut world, &offices, far);
}
