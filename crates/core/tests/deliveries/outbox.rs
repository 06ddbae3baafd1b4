//! Stories of external systems, and what they are told.
#![allow(missing_docs, clippy::unwrap_used)]

mod retries;

use std::collections::BTreeSet;

use common::World;
use common::systems::{answer, confirm_all, sent, taken};
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::command::{
    self, Approve, BookRequest, DeliveriesQuery, DeliveryStatus, DeliveryView, EditSubscription,
    NewResource, Reach, Replay, Replayed, Revoke, SubscriptionView, Subscriptions, SystemStatus,
    Unsubscribe,
};
use fasti_model::systems::{
    Attempt, DeliveryState, NewSubscription, Outcome, Secret, Start, SubscriptionEdit, Target,
};
use fasti_replication::bodies::resource::{Description, ResourceKind, Slot, Terms};
use fasti_replication::notice::systems::{Filter, SystemState};
use fasti_replication::statement::{Remove, Role};
use serde_json::json;

use crate::common;

const DAY_S: u64 = 86_400;

fn new(name: &str) -> NewSubscription {
    NewSubscription {
        name: name.into(),
        target: Target { url: format!("https://{name}.example/hook"), options: "{}".into() },
        filter: Filter::default(),
        start: Start::Now,
        secret: Secret(vec![7; 32]),
    }
}

fn subscribe(world: &mut World, at: OfficeId, new: NewSubscription) -> SubscriptionView {
    world.ask(at, new).unwrap()
}

fn edit(world: &mut World, at: OfficeId, system: &str, edit: SubscriptionEdit) -> SubscriptionView {
    world.ask(at, EditSubscription { system: system.into(), edit }).unwrap()
}

fn shown(world: &mut World, at: OfficeId, system: &str) -> SubscriptionView {
    let all = world.ask(at, Subscriptions).unwrap();
    all.into_iter().find(|it| it.name == system).unwrap()
}

fn replay(world: &mut World, at: OfficeId, system: &str, what: Replayed) -> u64 {
    world.ask(at, Replay { system: system.into(), what }).unwrap()
}

fn deliveries(world: &mut World, at: OfficeId, query: DeliveriesQuery) -> Vec<DeliveryView> {
    world.ask(at, DeliveriesQuery { limit: 1000, ..query }).unwrap().0
}

fn failed(reason: &str) -> Outcome {
    Outcome::Failed { reason: reason.into(), retry_after: None }
}

fn told(attempts: &[Attempt]) -> Vec<(&str, DeliveryState)> {
    attempts.iter().map(|it| (it.delivery.uid.as_str(), it.delivery.state)).collect()
}

#[test]
fn a_system_is_told_of_a_policy_and_again_once_all_offices_hold_it() {
    let (mut world, offices) = World::of(3);
    let [denver, boston, _] = offices[..] else { unreachable!() };
    subscribe(&mut world, denver, new("crm"));
    world.publish(denver, "YSP", "2030-04-01");
    let first = sent(&mut world).remove(0);
    let delivery = &first.delivery;
    assert_eq!(delivery.uid, "policy-YSP");
    assert_eq!((delivery.kind.as_str(), delivery.attempt), ("policy_start", 1));
    assert_eq!(delivery.state, DeliveryState::Tentative);
    assert_eq!(delivery.event["start"], "2030-04-01T00:00:00");
    assert_eq!(
        delivery.policy.clone().map(serde_json::Value::Object),
        Some(json!({"policy_id": "YSP", "start_date": "2030-04-01", "title": "YSP"}))
    );
    let status = world.status(denver);
    assert_eq!((status.deliveries.pending, status.deliveries.dead), (1, 0));
    answer(&mut world, denver, &first, taken());
    assert_eq!(world.status(denver).deliveries.pending, 0);
    // The others acknowledge it.
    let then = confirm_all(&mut world, denver);
    assert_eq!(told(&then), [("policy-YSP", DeliveryState::Settled)]);
    assert!(then[0].delivery.version > delivery.version);
    // What another office writes is told as well.
    world.patch(boston, "policy-YSP", json!({"title": "Youth sports"}));
    let then = confirm_all(&mut world, denver);
    assert_eq!(then[0].delivery.event["title"], "Youth sports");
    assert_eq!(then.last().unwrap().delivery.state, DeliveryState::Settled);
    world.patch(denver, "policy-YSP", json!({"status": "cancelled"}));
    let then = confirm_all(&mut world, denver);
    assert_eq!(told(&then), [("policy-YSP", DeliveryState::Cancelled)]);
    assert_eq!(then[0].delivery.kind, "policy_cancel");
}

#[test]
fn where_nobody_else_writes_all_is_settled_at_once() {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, new("crm"));
    world.publish(denver, "YSP", "2030-04-01");
    assert_eq!(told(&confirm_all(&mut world, denver)), [("policy-YSP", DeliveryState::Settled)]);
}

#[test]
fn a_newer_state_replaces_a_failed_one_and_overtakes_none() {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, new("crm"));
    world.publish(denver, "YSP", "2030-04-01");
    let first = sent(&mut world).remove(0);
    // While it is on its way the event changes twice.
    world.patch(denver, "policy-YSP", json!({"title": "Two"}));
    world.patch(denver, "policy-YSP", json!({"title": "Three"}));
    assert!(sent(&mut world).is_empty());
    answer(&mut world, denver, &first, failed("503"));
    let next = sent(&mut world).remove(0);
    assert_eq!(next.delivery.event["title"], "Three");
    assert_eq!(next.delivery.attempt, 1);
    // Of what is no longer the newest a confirmation says nothing, nor does a repeated one.
    answer(&mut world, denver, &first, taken());
    assert_eq!(world.status(denver).deliveries.pending, 1);
    answer(&mut world, denver, &next, taken());
    answer(&mut world, denver, &next, taken());
    assert_eq!(world.status(denver).deliveries.pending, 0);
    assert!(confirm_all(&mut world, denver).is_empty());
}

#[test]
fn downtime_alone_makes_no_delivery_dead() {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, new("crm"));
    world.publish(denver, "YSP", "2030-04-01");
    assert_eq!(sent(&mut world).len(), 1);
    world.pass(7 * 86_400_000);
    world.restart(denver);
    world.settle_for(1);
    assert_eq!(world.status(denver).deliveries.dead, 0);
    let attempts = sent(&mut world);
    assert_eq!(attempts.len(), 1);
    answer(&mut world, denver, &attempts[0], failed("connection refused"));
    assert_eq!(world.status(denver).deliveries.dead, 1);
}

#[test]
fn what_fails_is_tried_again_ever_more_rarely_and_labeled_dead_after_days() {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, new("crm"));
    world.publish(denver, "YSP", "2030-04-01");
    let (mut attempts, begin) = (Vec::new(), world.wall());
    while world.wall() < begin + 6 * DAY_S as i64 * 1000 {
        for attempt in sent(&mut world) {
            attempts.push(world.wall() - begin);
            answer(&mut world, denver, &attempt, failed("connection refused"));
        }
        world.settle_for(if attempts.len() < 5 { 1 } else { 60 });
    }
    let pauses: Vec<i64> = attempts.windows(2).map(|it| it[1] - it[0]).collect();
    assert!((250..1500).contains(&pauses[0]), "{pauses:?}");
    assert!(pauses.iter().all(|it| *it <= 3_661_000), "{pauses:?}");
    assert!((100..400).contains(&attempts.len()), "{}", attempts.len());
    let dead = deliveries(&mut world, denver, DeliveriesQuery::default());
    assert_eq!(dead.len(), 1);
    assert_eq!(dead[0].status, DeliveryStatus::Dead);
    assert!(attempts.last().is_some_and(|last| world.wall() - begin - last < 3_661_000));
    assert_eq!(dead[0].problem.as_deref(), Some("connection refused"));
    assert_eq!(world.status(denver).deliveries.dead, 1);
    assert_eq!(shown(&mut world, denver, "crm").state, SystemState::Failing);
    // A system that is back gets the new policy, and then the dead one at once.
    world.publish(denver, "OTHER", "2030-05-01");
    let all = confirm_all(&mut world, denver);
    let events: BTreeSet<&str> = all.iter().map(|attempt| &*attempt.delivery.uid).collect();
    assert_eq!(events, ["policy-OTHER", "policy-YSP"].into());
    assert_eq!(world.status(denver).deliveries, Default::default());
}

#[test]
fn a_failing_target_gets_one_attempt_at_a_time() {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, new("down"));
    subscribe(&mut world, denver, new("up"));
    for policy in 0..100 {
        world.publish(denver, &format!("P{policy}"), "2030-04-01");
    }
    let (mut tries, mut good) = (0, 0);
    for _ in 0..600 {
        let attempts = sent(&mut world);
        for attempt in attempts {
            if attempt.subscription.name == "up" {
                good += 1;
                answer(&mut world, denver, &attempt, taken());
            } else {
                tries += 1;
                answer(&mut world, denver, &attempt, failed("500"));
            }
        }
        world.settle_for(1);
    }
    assert_eq!(good, 100);
    // Each policy gets its first attempt, and then the breaker spaces the retries.
    assert!((100..140).contains(&tries), "{tries}");
    let down = shown(&mut world, denver, "down");
    assert_eq!((down.state, down.pending), (SystemState::Failing, 100));
    // One success, and all goes on.
    world.settle_for(700);
    let all = confirm_all(&mut world, denver);
    let events: BTreeSet<&str> = all.iter().map(|it| it.delivery.uid.as_str()).collect();
    assert_eq!(events.len(), 100);
    assert_eq!(shown(&mut world, denver, "down").state, SystemState::Active);
}

#[test]
fn a_target_that_was_away_for_a_moment_is_told_soon() {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, new("crm"));
    for policy in 0..100 {
        world.publish(denver, &format!("P{policy}"), "2030-04-01");
    }
    // All that was under way when it broke fails, and is one outage.
    let lost = sent(&mut world);
    assert!(lost.len() > 20, "{}", lost.len());
    for attempt in lost {
        answer(&mut world, denver, &attempt, failed("connection reset"));
    }
    world.settle_for(5);
    let all = confirm_all(&mut world, denver);
    let events: BTreeSet<&str> = all.iter().map(|it| it.delivery.uid.as_str()).collect();
    assert_eq!(events.len(), 100);
}

#[test]
fn who_asks_for_a_pause_gets_it_and_who_is_gone_is_left_alone() {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, new("crm"));
    world.publish(denver, "YSP", "2030-04-01");
    let first = sent(&mut world).remove(0);
    let minute = Outcome::Failed { reason: "429".into(), retry_after: Some(60_000_000) };
    answer(&mut world, denver, &first, minute);
    world.settle_for(55);
    assert!(sent(&mut world).is_empty());
    world.settle_for(10);
    let again = sent(&mut world).remove(0);
    assert_eq!(again.delivery.attempt, 2);
    answer(&mut world, denver, &again, Outcome::Gone { reason: "410".into() });
    let view = shown(&mut world, denver, "crm");
    assert_eq!((view.state, view.problem.as_deref()), (SystemState::Gone, Some("410")));
    world.settle_for(DAY_S);
    assert!(sent(&mut world).is_empty());
    edit(&mut world, denver, "crm", SubscriptionEdit { paused: Some(true), ..Default::default() });
    assert_eq!(shown(&mut world, denver, "crm").state, SystemState::Paused);
    world.patch(denver, "policy-YSP", json!({"title": "New"}));
    assert!(sent(&mut world).is_empty());
    edit(&mut world, denver, "crm", SubscriptionEdit { paused: Some(false), ..Default::default() });
    let all = confirm_all(&mut world, denver);
    assert_eq!(told(&all), [("policy-YSP", DeliveryState::Settled)]);
    assert_eq!(all[0].delivery.event["title"], "New");
}

#[test]
fn nothing_owed_is_lost_when_the_node_stops() {
    let (mut world, offices) = World::of(2);
    let denver = offices[0];
    subscribe(&mut world, denver, new("crm"));
    world.publish(denver, "A", "2030-04-01");
    world.publish(denver, "B", "2030-04-02");
    let before = sent(&mut world);
    answer(&mut world, denver, &before[0], taken());
    answer(&mut world, denver, &before[1], failed("503"));
    world.restart(denver);
    let after = confirm_all(&mut world, denver);
    let events: Vec<&str> = after.iter().map(|it| it.delivery.uid.as_str()).collect();
    // B is tried again, and both are told to be settled.
    assert!(events.contains(&"policy-A") && events.contains(&"policy-B"), "{events:?}");
    let last = |uid: &str| after.iter().rfind(|it| it.delivery.uid == uid).unwrap();
    assert_eq!(last("policy-A").delivery.state, DeliveryState::Settled);
    assert_eq!(last("policy-B").delivery.state, DeliveryState::Settled);
    let versions: Vec<u64> = before.iter().chain(&after).map(|it| it.delivery.version).collect();
    assert!(last("policy-A").delivery.version > versions[0]);
    // Once told, once confirmed, it is over.
    world.restart(denver);
    assert!(confirm_all(&mut world, denver).is_empty());
    // The clock is set back; versions rise all the same.
    world.pass(-10 * DAY_S as i64 * 1000);
    world.patch(denver, "policy-A", json!({"title": "Later"}));
    let later = confirm_all(&mut world, denver);
    assert!(later[0].delivery.version > *versions.iter().max().unwrap());
}

#[test]
fn a_system_begins_where_it_wants() {
    let (mut world, denver) = World::new();
    for policy in 0..300 {
        world.publish(denver, &format!("P{policy:03}"), "2030-04-01");
    }
    world.settle_for(100);
    let middle = world.wall();
    world.publish(denver, "LATE", "2030-04-01");
    world.settle_for(10);
    subscribe(&mut world, denver, new("now"));
    subscribe(&mut world, denver, NewSubscription { start: Start::Time(middle), ..new("since") });
    subscribe(&mut world, denver, NewSubscription { start: Start::Beginning, ..new("all") });
    let attempts = confirm_all(&mut world, denver);
    let of = |name: &str| {
        let of = attempts.iter().filter(|it| it.subscription.name == name);
        of.map(|it| it.delivery.uid.clone()).collect::<Vec<_>>()
    };
    assert_eq!(of("now"), [""; 0]);
    assert_eq!(of("since"), ["policy-LATE"]);
    assert_eq!(of("all").len(), 301);
    assert_eq!(of("all").into_iter().collect::<BTreeSet<_>>().len(), 301);
    // The newest state of one, or of all since then, again.
    assert_eq!(replay(&mut world, denver, "now", Replayed::Event("policy-P007".into())), 1);
    let one = confirm_all(&mut world, denver);
    assert_eq!(one[0].delivery.uid, "policy-P007");
    replay(&mut world, denver, "now", Replayed::Since(middle));
    let since = confirm_all(&mut world, denver);
    assert_eq!(
        told(&since),
        ["policy-LATE", "policy-P007"].map(|uid| (uid, DeliveryState::Settled))
    );
    let unknown = Replayed::Event("nowhere".into());
    let unknown = Replay { system: "now".into(), what: unknown };
    let unknown = world.ask(denver, unknown).unwrap_err();
    assert!(matches!(unknown, CommandError::UnknownEvent(_)), "{unknown}");
}

#[test]
fn a_long_backlog_is_owed_a_part_at_a_time() {
    let (mut world, denver) = World::new();
    for policy in 0..1500 {
        world.publish(denver, &format!("P{policy:04}"), "2030-04-01");
    }
    subscribe(&mut world, denver, NewSubscription { start: Start::Beginning, ..new("slow") });
    world.settle_for(5);
    let view = shown(&mut world, denver, "slow");
    assert!(view.backlog && (1000..1200).contains(&view.pending), "{view:?}");
    world.attempts.clear();
    world.restart(denver);
    let all = confirm_all(&mut world, denver);
    let events: BTreeSet<&str> = all.iter().map(|it| it.delivery.uid.as_str()).collect();
    assert_eq!(events.len(), 1500);
    assert!(!shown(&mut world, denver, "slow").backlog);
}

#[test]
fn systems_are_told_what_they_ask_for() {
    let (mut world, offices) = World::of(2);
    let [denver, boston] = offices[..] else { unreachable!() };
    let filtered = |name: &str, filter: Filter| NewSubscription { filter, ..new(name) };
    let set = |it: &str| BTreeSet::from([it.to_owned()]);
    let starts = Filter { types: set("policy_start"), ..Filter::default() };
    let holidays = Filter { calendars: set("holidays"), ..Filter::default() };
    let bostons = Filter { offices: BTreeSet::from([boston]), ..Filter::default() };
    subscribe(&mut world, denver, filtered("starts", starts));
    subscribe(&mut world, denver, filtered("holidays", holidays));
    subscribe(&mut world, denver, filtered("bostons", bostons));
    world.publish(denver, "YSP", "2030-04-01");
    world.put(denver, "labor", json!({"title": "Labor Day", "start": "2030-09-02T00:00:00", "showWithoutTime": true, "fasti:calendar": "holidays"}));
    world.settle_for(2);
    world.patch(boston, "policy-YSP", json!({"title": "By Boston"}));
    world.settle_for(2);
    world.patch(denver, "policy-YSP", json!({"status": "cancelled"}));
    let attempts = confirm_all(&mut world, denver);
    let of = |name: &str| {
        let of = attempts.iter().filter(|it| it.subscription.name == name);
        of.map(|it| it.delivery.uid.as_str()).collect::<BTreeSet<_>>()
    };
    assert_eq!(of("starts"), BTreeSet::from(["policy-YSP"]));
    assert_eq!(of("holidays"), BTreeSet::from(["labor"]));
    assert_eq!(of("bostons"), BTreeSet::from(["policy-YSP"]));
}

#[test]
fn who_wants_what_is_approved_is_told_that_and_nothing_else() {
    let (mut world, denver) = World::new();
    let filter = Filter { approved: true, ..Filter::default() };
    subscribe(&mut world, denver, NewSubscription { filter, ..new("ledger") });
    world.publish(denver, "YSP", "2030-04-01");
    assert!(confirm_all(&mut world, denver).is_empty());
    let approve = |policy: &str| Approve {
        policy: policy.into(),
        supersedes: Vec::new(),
        condition: Default::default(),
    };
    world.ask(denver, approve("YSP")).unwrap();
    let told_first = confirm_all(&mut world, denver);
    assert_eq!(told(&told_first), [("policy-YSP", DeliveryState::Settled)]);
    assert_eq!(told_first[0].delivery.event["title"], "YSP");
    assert_eq!(
        told_first[0].delivery.approval,
        Some(json!({"state": "approved", "changed": false}))
    );
    world.patch(denver, "policy-YSP", json!({"title": "Not approved"}));
    assert!(confirm_all(&mut world, denver).is_empty());
    replay(&mut world, denver, "ledger", Replayed::Event("policy-YSP".into()));
    let again = confirm_all(&mut world, denver);
    assert_eq!(again[0].delivery.event["title"], "YSP");
    world.ask(denver, Revoke { policy: "YSP".into() }).unwrap();
    assert_eq!(told(&confirm_all(&mut world, denver)), [("policy-YSP", DeliveryState::Cancelled)]);
}

#[test]
fn who_wants_what_is_approved_is_told_when_a_policy_that_was_cut_off_is_there_again() {
    let (mut world, founder) = World::new();
    let denver = world.join_as(founder, 2, &[Role::Admin, Role::Office]);
    let boston = world.join_as(founder, 3, &[Role::Office]);
    world.link(founder, denver);
    world.link(founder, boston);
    world.settle();
    let filter = Filter { approved: true, ..Filter::default() };
    subscribe(&mut world, founder, NewSubscription { filter, ..new("ledger") });
    world.cut(founder, denver);
    world.publish(boston, "YSP", "2030-04-01");
    world.settle();
    let approve =
        Approve { policy: "YSP".into(), supersedes: Vec::new(), condition: Default::default() };
    world.ask(founder, approve).unwrap();
    assert_eq!(confirm_all(&mut world, founder)[0].delivery.event["title"], "YSP");
    // Denver has never heard of the policy, so that it goes with who wrote it.
    world.ask(denver, Remove { office: boston }).unwrap();
    world.link(founder, denver);
    world.settle();
    assert_eq!(told(&confirm_all(&mut world, founder)), [("policy-YSP", DeliveryState::Cancelled)]);
    world.publish(founder, "YSP", "2030-05-01");
    let again = confirm_all(&mut world, founder);
    assert_eq!(again[0].delivery.event["start"], "2030-04-01T00:00:00", "as it was approved");
}

/// A hall that belongs to an office.
fn add_hall(world: &mut World, at: OfficeId) {
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    world.ask(at, NewResource { description, owner: None }).unwrap();
    world.settle();
}

/// Books the hall, always for the same hour.
fn book(world: &mut World, at: OfficeId, uid: &str) {
    let event = json!({"title": uid, "start": "2030-01-01T09:00:00", "timeZone": "Etc/UTC"});
    let start = 1_893_456_000 + 9 * 3600;
    let slots = vec![Slot { start, end: start + 3600, occurrence: String::new() }];
    let request = BookRequest {
        resource: "Hall".into(),
        uid: uid.into(),
        event: event.as_object().cloned(),
        slots,
        zone: None,
    };
    world.ask(at, request).unwrap();
}

/// Who books for the hall lost its disk, and what it had booked: it signs two histories.
#[test]
fn a_settled_booking_that_is_displaced_after_all_is_told_to_be() {
    let (mut world, offices) = World::of(2);
    let [denver, boston] = offices[..] else { unreachable!() };
    add_hall(&mut world, denver);
    subscribe(&mut world, boston, new("crm"));
    let backup = world.offices[&denver].disk.clone();
    // What builds upon less comes first.
    world.publish(denver, "YSP", "2030-01-01");
    book(&mut world, denver, "first");
    let first = confirm_all(&mut world, boston);
    assert!(told(&first).contains(&("first", DeliveryState::Settled)));
    world.cut(denver, boston);
    world.restore(denver, backup);
    book(&mut world, denver, "second");
    world.link(denver, boston);
    let then = confirm_all(&mut world, boston);
    assert!(told(&then).contains(&("first", DeliveryState::Displaced)), "{:?}", told(&then));
    world.restart(boston);
    assert!(confirm_all(&mut world, boston).is_empty());
}

/// Boston asks for an hour that Denver, whose hall it is, has booked.
#[test]
fn a_booking_that_is_displaced_is_told_to_be() {
    let (mut world, offices) = World::of(2);
    let [denver, boston] = offices[..] else { unreachable!() };
    add_hall(&mut world, denver);
    for (at, name) in [(denver, "denver's"), (boston, "boston's")] {
        subscribe(&mut world, at, new(name));
    }
    world.cut(denver, boston);
    for (at, uid) in [(denver, "d"), (boston, "b")] {
        book(&mut world, at, uid);
    }
    let mut last = std::collections::BTreeMap::new();
    let mut tell = |world: &mut World| {
        for _ in 0..10 {
            world.settle_for(1);
            for attempt in sent(world) {
                let (system, uid) = (&attempt.subscription.name, &attempt.delivery.uid);
                last.insert((system.clone(), uid.clone()), attempt.delivery.state);
                for at in [denver, boston] {
                    answer(world, at, &attempt, taken());
                }
            }
        }
        last.iter().map(|((system, uid), state)| (format!("{system} {uid}"), *state)).collect()
    };
    let states = |all: &[(&str, DeliveryState)]| -> Vec<(String, DeliveryState)> {
        all.iter().map(|(what, state)| ((*what).to_owned(), *state)).collect()
    };
    let told: Vec<_> = tell(&mut world);
    use DeliveryState::{Displaced, Settled, Tentative};
    assert_eq!(told, states(&[("boston's b", Tentative), ("denver's d", Settled)]));
    world.link(denver, boston);
    let told: Vec<_> = tell(&mut world);
    let of_boston = [("boston's b", Displaced), ("boston's d", Settled)];
    let of_denver = [("denver's b", Displaced), ("denver's d", Settled)];
    assert_eq!(told, states(&[of_boston, of_denver].concat()));
}

#[test]
fn secrets_are_shown_to_who_delivers_alone_and_rotate() {
    let (mut world, denver) = World::new();
    let target =
        Target { url: "amqp://bob:hush@mq.example/%2f?key=hush".into(), options: "{}".into() };
    let view = subscribe(&mut world, denver, NewSubscription { target, ..new("mq") });
    assert_eq!(view.url, "amqp://bob@mq.example/%2f");
    assert!(!format!("{view:?}").contains("hush"));
    let until = world.wall() + 1000;
    let secret = Some((Secret(vec![8; 32]), until));
    edit(&mut world, denver, "mq", SubscriptionEdit { secret, ..Default::default() });
    let it = world.ask(denver, command::Target { system: "mq".into() }).unwrap();
    assert!(!format!("{it:?}").contains("hush"));
    assert_eq!(it.secrets(until - 1), [Secret(vec![8; 32]), Secret(vec![7; 32])]);
    assert_eq!(it.secrets(until), [Secret(vec![8; 32])]);
}

#[test]
fn names_are_one_of_a_kind_and_what_is_removed_is_owed_nothing() {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, new("crm"));
    let twice = world.ask(denver, new("crm")).unwrap_err();
    assert!(twice.to_string().contains("already"), "{twice}");
    let bad = world.ask(denver, new(" crm")).unwrap_err();
    assert!(bad.to_string().contains("1 to 64 bytes"), "{bad}");
    world.publish(denver, "YSP", "2030-04-01");
    let on_its_way = sent(&mut world).remove(0);
    world.ask(denver, Unsubscribe { system: "crm".into() }).unwrap();
    answer(&mut world, denver, &on_its_way, taken());
    assert_eq!(world.status(denver).deliveries, Default::default());
    let gone = world.ask(denver, Unsubscribe { system: "crm".into() }).unwrap_err();
    assert!(matches!(gone, CommandError::UnknownSystem(_)), "{gone}");
    for at in 0..64 {
        subscribe(&mut world, denver, new(&format!("s{at}")));
    }
    let full = world.ask(denver, new("one more")).unwrap_err();
    assert!(full.to_string().contains("64"), "{full}");
}

#[test]
fn every_office_hears_which_systems_confirmed_a_policy_and_which_have_not() {
    let (mut world, offices) = World::of(3);
    let [denver, boston, austin] = offices[..] else { unreachable!() };
    subscribe(&mut world, denver, new("crm"));
    subscribe(&mut world, boston, new("rooms"));
    let filter = Filter { calendars: BTreeSet::from(["holidays".into()]), ..Filter::default() };
    subscribe(&mut world, boston, NewSubscription { filter, ..new("holidays") });
    world.settle_for(5);
    let reach = |world: &mut World, at| world.ask(at, Reach { policy: "YSP".into() }).unwrap();
    assert!(world.ask(austin, Reach { policy: "YSP".into() }).is_err());
    world.publish(denver, "YSP", "2030-04-01");
    let now = reach(&mut world, denver);
    assert_eq!((now.held_by, now.confirmed_by, now.systems), (1, 0, 2));
    // Denver's is told and confirms; Boston's takes none of it.
    for _ in 0..10 {
        world.settle_for(1);
        for attempt in sent(&mut world) {
            match attempt.subscription.name.as_str() {
                "crm" => answer(&mut world, denver, &attempt, taken()),
                _ => answer(&mut world, boston, &attempt, failed("503")),
            }
        }
    }
    for at in [denver, boston, austin] {
        let now = reach(&mut world, at);
        assert_eq!((now.held_by, now.confirmed_by, now.systems), (3, 1, 2), "{now:?}");
        let of = |name: &str| {
            let mut all = now.offices.iter().flat_map(|it| &it.systems);
            all.find(|it| it.name == name).unwrap()
        };
        assert_eq!(of("crm").status, SystemStatus::Confirmed);
        assert_eq!(of("rooms").status, SystemStatus::Pending);
        assert!(of("rooms").since.is_some());
    }
    // It is known to all, and outlives a restart; and once Boston's has it, that is known as well.
    world.restart(austin);
    assert_eq!(reach(&mut world, austin).confirmed_by, 1);
    let systems = world.status(austin).systems;
    let named: Vec<_> = systems.iter().map(|it| (it.name.as_str(), it.pending)).collect();
    assert!(named.contains(&("rooms", 1)) && named.contains(&("holidays", 0)), "{named:?}");
    for _ in 0..10 {
        world.settle_for(10);
        for attempt in sent(&mut world) {
            answer(&mut world, boston, &attempt, taken());
        }
    }
    let now = reach(&mut world, austin);
    assert_eq!((now.held_by, now.confirmed_by, now.systems), (3, 2, 2), "{now:?}");
    // What is changed is to be confirmed again, and nobody claims to know what was not said.
    world.cut(denver, austin);
    world.cut(boston, austin);
    world.patch(austin, "policy-YSP", json!({"title": "Alone"}));
    let now = reach(&mut world, austin);
    assert_eq!((now.held_by, now.confirmed_by, now.systems), (1, 0, 2), "{now:?}");
}

#[test]
fn a_delivered_event_that_leaves_the_filter_is_removed() {
    let (mut world, denver) = World::new();
    let filter = Filter { calendars: BTreeSet::from(["holidays".into()]), ..Filter::default() };
    subscribe(&mut world, denver, NewSubscription { filter, ..new("crm") });
    for (uid, calendar) in [("labor", "holidays"), ("picnic", "staff")] {
        world.put(
            denver,
            uid,
            json!({"title": uid, "start": "2030-09-02T00:00:00", "fasti:calendar": calendar}),
        );
    }
    assert!(!confirm_all(&mut world, denver).is_empty());
    assert_eq!(deliveries(&mut world, denver, DeliveriesQuery::default()), []);
    world.patch(denver, "labor", json!({"fasti:calendar": "staff"}));
    assert_eq!(told(&confirm_all(&mut world, denver)), [("labor", DeliveryState::Cancelled)]);
    assert_eq!(deliveries(&mut world, denver, DeliveriesQuery::default()), []);
}
