//! One subscription in the network mails a meeting's attendees.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_model::command::Erase;
use fasti_model::systems::{NewSubscription, Secret, Start, Target};
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::systems::{answer, taken};

fn add_mail(world: &mut World, office: OfficeId, options: Value, filter: Filter) {
    let target = Target { url: "smtp://mail.example".into(), options: options.to_string().into() };
    let (start, secret) = (Start::Beginning, Secret(vec![7; 32]));
    world
        .ask(office, NewSubscription { name: "Mail".into(), target, filter, start, secret })
        .unwrap();
}

fn add_attendee_mail(world: &mut World, office: OfficeId) {
    add_mail(world, office, json!({}), Filter::default());
    world.settle_for(10);
}

fn meeting() -> Value {
    json!({
        "@type": "Event", "title": "Budget", "start": "2036-03-10T16:00:00",
        "participants": { "guest": { "sendTo": { "imip": "mailto:out@partner.example" } } },
    })
}

/// Confirms all deliveries, and returns the offices that were asked to send mail.
fn senders(world: &mut World) -> Vec<OfficeId> {
    let mut senders = BTreeSet::new();
    for _ in 0..3 {
        world.settle_for(15);
        while let Some((office, attempt)) = world.attempts.pop_front() {
            if attempt.delivery.event.get("fasti:invite") != Some(&json!(false)) {
                senders.insert(office);
            }
            answer(world, office, &attempt, taken());
        }
    }
    senders.into_iter().collect()
}

#[test]
fn the_creating_office_mails_if_it_can_and_otherwise_the_oldest_subscription() {
    let (mut world, ids) = World::of(3);
    add_attendee_mail(&mut world, ids[1]);
    add_attendee_mail(&mut world, ids[0]);
    for (creator, sender) in [(0, 0), (1, 1), (2, 1)] {
        let uid = format!("meeting-{creator}");
        world.put(ids[creator], &uid, meeting());
        assert_eq!(senders(&mut world), [ids[sender]]);
        for editor in &ids {
            world.patch(*editor, &uid, json!({ "title": editor.to_string() }));
            assert_eq!(senders(&mut world), [ids[sender]]);
        }
    }
}

#[test]
fn an_admin_who_erases_history_does_not_take_over_a_meeting() {
    let (mut world, ids) = World::of(2);
    add_attendee_mail(&mut world, ids[0]);
    add_attendee_mail(&mut world, ids[1]);
    world.put(ids[1], "meeting", meeting());
    assert_eq!(senders(&mut world), [ids[1]]);
    world.ask(ids[0], Erase { uids: ["meeting".into()].into(), keep: true }).unwrap();
    assert!(!senders(&mut world).contains(&ids[0]));
    world.patch(ids[0], "meeting", json!({ "title": "Plans" }));
    assert_eq!(senders(&mut world), [ids[1]]);
}

#[test]
fn a_new_subscription_does_not_take_over_a_meeting() {
    let (mut world, ids) = World::of(2);
    add_attendee_mail(&mut world, ids[0]);
    world.put(ids[1], "meeting", meeting());
    assert_eq!(senders(&mut world), [ids[0]]);
    add_attendee_mail(&mut world, ids[1]);
    assert_eq!(senders(&mut world), []);
    world.patch(ids[1], "meeting", json!({ "title": "Plans" }));
    assert_eq!(senders(&mut world), [ids[0]]);
}

#[test]
fn subscriptions_added_at_the_same_time_agree() {
    for creator in 0..2 {
        let (mut world, ids) = World::of(2);
        for office in &ids {
            add_mail(&mut world, *office, json!({}), Filter::default());
        }
        world.put(ids[creator], "meeting", meeting());
        assert_eq!(senders(&mut world).len(), 1);
    }
}

#[test]
fn a_subscription_added_during_a_partition_mails_alone() {
    let (mut world, ids) = World::of(2);
    add_attendee_mail(&mut world, ids[0]);
    world.cut(ids[0], ids[1]);
    add_attendee_mail(&mut world, ids[1]);
    world.put(ids[1], "meeting", meeting());
    assert_eq!(senders(&mut world), [ids[1]]);
    world.link(ids[0], ids[1]);
    // The event is delivered again when it settles.
    assert_eq!(senders(&mut world), [ids[1]]);
    assert!(world.event(ids[0], "meeting").is_some());
}

#[test]
fn lists_and_subscriptions_to_other_calendars_are_not_candidates() {
    let (mut world, ids) = World::of(3);
    add_mail(&mut world, ids[0], json!({ "to": "staff@example.org" }), Filter::default());
    let policies = Filter { calendars: ["policies".to_owned()].into(), ..Filter::default() };
    add_mail(&mut world, ids[1], json!({}), policies);
    world.settle_for(10);
    add_attendee_mail(&mut world, ids[2]);
    world.put(ids[1], "meeting", meeting());
    // The list gets its own copy.
    assert_eq!(BTreeSet::from_iter(senders(&mut world)), BTreeSet::from([ids[0], ids[2]]));
}

#[test]
fn an_office_does_not_uninvite_the_attendees_of_a_meeting_that_becomes_private() {
    let (mut world, ids) = World::of(2);
    add_attendee_mail(&mut world, ids[0]);
    world.put(ids[1], "meeting", meeting());
    assert_eq!(senders(&mut world), [ids[0]]);
    world.patch(ids[1], "meeting", json!({ "privacy": "private" }));
    assert_eq!(senders(&mut world), []);
}
