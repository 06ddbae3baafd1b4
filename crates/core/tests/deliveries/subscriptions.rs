//! Which deliveries a subscription gets for a sequence of publications.
#![allow(clippy::unwrap_used)]

use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{
    Approve, Call, Cancel, Command, DeliveriesQuery, DeliveryStatus, Discard, Erase, Propose, Put,
    Reach, Replay, Replayed, Resolve, Revoke,
};
use fasti_model::systems::{
    Delivery, DeliveryState, NewSubscription, Outcome, Secret, Start, Target,
};
use fasti_policy::PolicyEvent;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::systems::{answer, confirm_all, sent, taken};

const PLAIN: &str = "plain";
const CLOUD_EVENTS: &str = "cloudevents";

/// Subscribes to working copies.
fn subscribe(world: &mut World, at: OfficeId, format: &str, filter: Filter, start: Start) {
    let target = Target {
        url: "https://crm.example".into(),
        options: json!({"format": format, "effective": false}).to_string().into(),
    };
    let secret = Secret(vec![7; 32]);
    world.ask(at, NewSubscription { name: "crm".into(), target, filter, start, secret }).unwrap();
}

fn only(kind: &str) -> Filter {
    Filter { types: [kind.to_owned()].into(), ..Filter::default() }
}

fn publication(kind: &str, mut payload: Value) -> Command {
    payload["policy_id"] = json!("YSP");
    PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap().into()
}

fn start(day: &str) -> Command {
    publication("policy_start", json!({"start_date": day}))
}

fn retitle(title: &str) -> Command {
    publication("policy_update", json!({"title": title}))
}

fn approve() -> Command {
    Approve { policy: "YSP".into(), supersedes: Vec::new(), condition: Condition::Always }.into()
}

fn replay(what: Replayed) -> Command {
    Replay { system: "crm".into(), what }.into()
}

/// Runs the commands in one step, and returns the deliveries that follow at that office.
fn run<const N: usize>(world: &mut World, at: OfficeId, commands: [Command; N]) -> Vec<Delivery> {
    run_calls(world, at, commands.map(Call::new))
}

fn run_calls<const N: usize>(world: &mut World, at: OfficeId, calls: [Call; N]) -> Vec<Delivery> {
    for reply in world.call_at_once(at, calls) {
        reply.unwrap();
    }
    world.settle();
    confirm_all(world, at).into_iter().map(|attempt| attempt.delivery).collect()
}

fn kinds(deliveries: &[Delivery]) -> Vec<&str> {
    deliveries.iter().map(|delivery| delivery.kind.as_str()).collect()
}

fn two_offices() -> (World, OfficeId, OfficeId) {
    let (world, offices) = World::of(2);
    (world, offices[0], offices[1])
}

#[test]
fn a_start_survives_coalescing_and_is_not_repeated_for_later_updates() {
    for format in [PLAIN, CLOUD_EVENTS] {
        let (mut world, denver) = World::new();
        subscribe(&mut world, denver, format, only("policy_start"), Start::Now);
        assert_eq!(kinds(&run(&mut world, denver, [start("2030-04-01")])), ["policy_start"]);
        // This second start leaves the stored type as it is.
        let got = run(&mut world, denver, [start("2030-05-01"), retitle("New")]);
        assert_eq!(kinds(&got), ["policy_start"]);
        assert_eq!(
            json!(got[0].payload),
            json!({"policy_id": "YSP", "start_date": "2030-05-01", "title": "New"})
        );
        world.restart(denver);
        assert_eq!(run(&mut world, denver, [retitle("Newer")]), []);
        assert_eq!(
            kinds(&run(&mut world, denver, [replay(Replayed::Since(i64::MIN))])),
            ["policy_start"]
        );
    }
}

#[test]
fn every_true_type_reaches_a_node_that_was_down_and_a_late_subscriber() {
    for kind in ["policy_start", "policy_update", "policy_end", "policy_cancel"] {
        for is_late in [false, true] {
            let (mut world, denver, boston) = two_offices();
            if !is_late {
                subscribe(&mut world, boston, CLOUD_EVENTS, only(kind), Start::Now);
            }
            world.cut(denver, boston);
            let end = publication("policy_end", json!({"end_date": "2030-12-31"}));
            let cancel = publication("policy_cancel", json!({}));
            run(
                &mut world,
                denver,
                [start("2030-04-01"), end, cancel, start("2030-05-01"), retitle("New")],
            );
            world.restart(boston);
            world.link(denver, boston);
            world.settle();
            if is_late {
                subscribe(&mut world, boston, CLOUD_EVENTS, only(kind), Start::Beginning);
            }
            let last = run(&mut world, boston, []).pop();
            // The policy is in force again, so its cancellation would be false.
            let expected = (kind != "policy_cancel").then_some((kind, DeliveryState::Settled));
            assert_eq!(last.as_ref().map(|last| (last.kind.as_str(), last.state)), expected);
        }
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_large_catch_up_delivers_each_start_once() {
    let (mut world, denver, boston) = two_offices();
    subscribe(&mut world, boston, PLAIN, Filter::default(), Start::Now);
    world.cut(denver, boston);
    for number in 0..1500 {
        for (kind, day) in [("policy_start", "2030-04-01"), ("policy_update", "2030-05-01")] {
            let payload = json!({"policy_id": format!("HB {number}"), "start_date": day});
            world
                .ask(
                    denver,
                    PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap(),
                )
                .unwrap();
        }
    }
    world.link(denver, boston);
    let got = run(&mut world, boston, []);
    let mut starts: Vec<&str> =
        got.iter().filter(|got| got.kind == "policy_start").map(|got| got.uid.as_str()).collect();
    assert_eq!(starts.len(), 1500);
    starts.sort_unstable();
    starts.dedup();
    assert_eq!(starts.len(), 1500);
}

#[test]
fn a_subscription_from_now_skips_earlier_starts_and_a_replay_finds_erased_ones() {
    let (mut world, denver) = World::new();
    run(&mut world, denver, [start("2030-04-01")]);
    subscribe(&mut world, denver, PLAIN, only("policy_start"), Start::Now);
    assert_eq!(run(&mut world, denver, [retitle("New")]), []);
    run(&mut world, denver, [Erase { uids: ["policy-YSP".into()].into(), keep: true }.into()]);
    assert_eq!(
        kinds(&run(&mut world, denver, [replay(Replayed::Since(i64::MIN))])),
        ["policy_start"]
    );
}

#[test]
fn an_office_filter_sees_a_publication_that_another_office_followed() {
    let (mut world, denver, boston) = two_offices();
    run(&mut world, denver, [start("2030-04-01")]);
    run(&mut world, boston, [retitle("New")]);
    let filter = Filter { offices: [denver].into(), ..Filter::default() };
    subscribe(&mut world, boston, CLOUD_EVENTS, filter, Start::Beginning);
    assert_eq!(kinds(&run(&mut world, boston, [])), ["policy_update"]);
}

#[test]
fn the_status_lists_a_system_that_still_lacks_a_coalesced_start() {
    let (mut world, denver, boston) = two_offices();
    subscribe(&mut world, boston, PLAIN, only("policy_start"), Start::Now);
    world.settle_for(5);
    assert!(
        world.ask_at_once(denver, [start("2030-04-01"), retitle("New")]).iter().all(Result::is_ok)
    );
    world.settle_for(5);
    let reach = world.ask(denver, Reach { policy: "YSP".into() }).unwrap();
    assert_eq!((reach.confirmed_by, reach.systems), (0, 1));
    run(&mut world, boston, []);
    world.settle_for(5);
    assert_eq!(world.ask(denver, Reach { policy: "YSP".into() }).unwrap().confirmed_by, 1);
}

#[test]
fn the_plain_format_makes_one_call_per_publication_or_decision() {
    let (mut world, denver, _) = two_offices();
    subscribe(&mut world, denver, PLAIN, Filter::default(), Start::Now);
    assert_eq!(kinds(&run(&mut world, denver, [start("2030-04-01")])), ["policy_start"]);
    world.restart(denver);
    world.put(denver, "meeting", json!({"start": "2030-04-01T09:00:00"}));
    let erase = |uid: &str| Erase { uids: [uid.into()].into(), keep: false }.into();
    assert_eq!(run(&mut world, denver, [erase("meeting")]), []);
    assert_eq!(kinds(&run(&mut world, denver, [approve()])), ["policy_update"]);

    // The update arrives while the start is in flight.
    world.ask(denver, start("2030-05-01")).unwrap();
    assert_eq!(
        kinds(&run(&mut world, denver, [retitle("New")])),
        ["policy_start", "policy_update"]
    );

    let got = run(&mut world, denver, [erase("policy-YSP")]);
    assert_eq!(
        (kinds(&got), json!(got[0].payload)),
        (vec!["policy_cancel"], json!({"policy_id": "YSP"}))
    );
}

#[test]
fn payloads_come_back_as_published() {
    for extra in [
        json!({}),
        json!({"title": "YSP", "end_date": "9999-12-31"}),
        json!({"title": null, "end_date": null, "a": {"b": null}, "c": {}, "d/~": [null, 1.5]}),
        json!({"note": "", "approval": "granted", "state": "Colorado", "version": 2}),
    ] {
        let (mut world, denver, boston) = two_offices();
        subscribe(&mut world, boston, PLAIN, Filter::default(), Start::Now);
        let mut payload = extra;
        payload["policy_id"] = json!("YSP");
        payload["start_date"] = json!("2030-04-01");
        world.ask(denver, publication("policy_start", payload.clone())).unwrap();
        assert_eq!(json!(run(&mut world, boston, [])[0].payload), payload);
    }
}

#[test]
fn approved_subscriptions_never_get_unapproved_content() {
    for format in [PLAIN, CLOUD_EVENTS] {
        let (mut world, denver, boston) = two_offices();
        let again = || replay(Replayed::Event("policy-YSP".into()));
        let funded = |day: &str, budget: &str| {
            publication("policy_start", json!({"start_date": day, "budget": budget}))
        };
        let propose = Propose { policy: "YSP".into(), condition: Condition::Always };
        run(&mut world, denver, [funded("2030-04-01", "small"), propose.into()]);
        let filter = Filter { approved: true, ..Filter::default() };
        subscribe(&mut world, denver, format, filter, Start::Beginning);
        assert_eq!(run(&mut world, denver, [again()]), []);

        let mut got = run(&mut world, denver, [approve()]);
        for edit in [funded("2030-06-01", "huge"), publication("policy_cancel", json!({}))] {
            world.ask(boston, edit).unwrap();
            got.extend(run(&mut world, denver, []));
            got.extend(run(&mut world, denver, [again()]));
        }
        assert!(
            got.len() >= 3 && kinds(&got).iter().all(|kind| *kind == "policy_start"),
            "{got:?}"
        );

        let withdrawn = run(&mut world, denver, [Revoke { policy: "YSP".into() }.into()]);
        assert_eq!(
            (withdrawn[0].kind.as_str(), withdrawn[0].state),
            ("policy_cancel", DeliveryState::Cancelled)
        );
        for delivery in got.iter().chain(&withdrawn) {
            let text = format!("{delivery:?}");
            assert!(
                text.contains("small") && !text.contains("huge") && !text.contains("2030-06"),
                "{text}"
            );
        }
    }
}

#[test]
fn an_approval_delivers_the_start_that_it_covers() {
    let (mut world, denver) = World::new();
    run(&mut world, denver, [start("2030-04-01"), retitle("New")]);
    let filter = Filter { approved: true, ..only("policy_start") };
    subscribe(&mut world, denver, CLOUD_EVENTS, filter, Start::Now);
    assert_eq!(kinds(&run(&mut world, denver, [approve()])), ["policy_start"]);
    assert_eq!(run(&mut world, denver, [retitle("Newer"), approve()]), []);
    let withdrawn = run(&mut world, denver, [Revoke { policy: "YSP".into() }.into()]);
    assert_eq!(withdrawn[0].state, DeliveryState::Cancelled);
}

#[test]
fn deliveries_flag_a_conflict_until_it_is_resolved() {
    for format in [PLAIN, CLOUD_EVENTS] {
        let (mut world, denver, boston) = two_offices();
        subscribe(&mut world, denver, format, Filter::default(), Start::Now);
        run(&mut world, denver, [start("2030-04-01")]);
        world.cut(denver, boston);
        world.ask(boston, retitle("Boston")).unwrap();
        assert!(!run(&mut world, denver, [retitle("Denver")]).pop().unwrap().conflict);
        world.link(denver, boston);
        assert!(run(&mut world, denver, []).pop().unwrap().conflict);
        let conflict = world.conflicts(denver).remove(0);
        let resolve = Resolve { conflict: conflict.id, keep: conflict.values[0].value.clone() };
        assert!(!run(&mut world, denver, [resolve.into()]).pop().unwrap().conflict);
    }
}

#[test]
fn a_receiver_that_reports_an_older_version_is_behind_and_retried() {
    let (mut world, denver, boston) = two_offices();
    subscribe(&mut world, denver, PLAIN, Filter::default(), Start::Now);
    world.ask(denver, start("2030-04-01")).unwrap();
    let attempt = sent(&mut world).remove(0);
    let applied = Some((attempt.delivery.version - 1).to_string());
    answer(
        &mut world,
        denver,
        &attempt,
        Outcome::Confirmed { applied: applied.clone(), receipt: Vec::new() },
    );
    world.restart(denver);
    for status in [DeliveryStatus::Behind, DeliveryStatus::Pending] {
        let query =
            DeliveriesQuery { status: Some(status), limit: 10, ..DeliveriesQuery::default() };
        let listed = world.ask(denver, query).unwrap().0.remove(0);
        assert_eq!((listed.status, &listed.applied), (DeliveryStatus::Behind, &applied));
    }
    let confirmed = |world: &mut World| {
        world.settle_for(5);
        world.ask(boston, Reach { policy: "YSP".into() }).unwrap().confirmed_by
    };
    assert_eq!(confirmed(&mut world), 0);
    let retry = sent(&mut world).remove(0);
    assert_eq!(retry.delivery.version, attempt.delivery.version);
    answer(&mut world, denver, &retry, taken());
    assert_eq!(confirmed(&mut world), 1);
}

#[test]
fn a_plain_callback_gets_a_start_before_its_end_and_no_end_that_was_undone() {
    for approved in [false, true] {
        let (mut world, denver) = World::new();
        subscribe(&mut world, denver, PLAIN, Filter { approved, ..Filter::default() }, Start::Now);
        let end = |kind, day: &str| publication(kind, json!({"end_date": day}));
        let got = run(
            &mut world,
            denver,
            [start("2030-04-01"), end("policy_end", "2030-12-31"), approve()],
        );
        assert_eq!(kinds(&got), ["policy_start", "policy_end"]);
        assert!(got[0].version < got[1].version);
        for extension in ["2031-12-31", "9999-12-31", ""] {
            let got = run(
                &mut world,
                denver,
                [end("policy_end", "2030-06-30"), end("policy_update", extension), approve()],
            );
            assert_eq!(
                (kinds(&got), &json!(got[0].payload)["end_date"]),
                (vec!["policy_update"], &json!(Some(extension).filter(|day| !day.is_empty())))
            );
        }
        assert_eq!(
            kinds(&run(&mut world, denver, [replay(Replayed::Since(i64::MIN))])),
            ["policy_start"]
        );
    }
}

#[test]
fn an_unwanted_update_does_not_repeat_a_start_in_flight() {
    let (mut world, denver, _) = two_offices();
    subscribe(&mut world, denver, PLAIN, only("policy_start"), Start::Now);
    world.ask(denver, start("2030-04-01")).unwrap();
    assert_eq!(kinds(&run(&mut world, denver, [retitle("New")])), ["policy_start"]);
}

#[test]
fn a_subscription_from_a_date_gets_later_approvals_of_earlier_publications() {
    let (mut world, denver) = World::new();
    run(&mut world, denver, [start("2030-04-01"), retitle("New")]);
    let since = Start::Time(world.wall());
    run(&mut world, denver, [approve()]);
    subscribe(&mut world, denver, PLAIN, Filter { approved: true, ..only("policy_start") }, since);
    assert_eq!(kinds(&run(&mut world, denver, [])), ["policy_start"]);
}

fn by_kim(request: impl Into<Command>) -> Call {
    let person = Person { name: "kim".into(), role: PersonRole::Editor };
    Call::by(person, request)
}

fn put_event(uid: &str, mut event: Value) -> Call {
    event["start"] = json!("2030-04-01T09:00:00");
    by_kim(Put {
        uid: uid.into(),
        event: event.as_object().cloned().unwrap(),
        condition: Condition::Always,
    })
}

fn in_calendar(id: &str) -> Filter {
    Filter { calendars: [id.to_owned()].into(), ..Filter::default() }
}

#[test]
fn a_confidential_event_follows_the_filter_and_the_private_option() {
    let events = || Filter {
        types: ["event_update", "event_cancel"].map(String::from).into(),
        ..Filter::default()
    };
    for (format, private, filter, is_sent) in [
        (PLAIN, true, events(), true),
        (PLAIN, false, events(), false),
        (PLAIN, true, Filter::default(), false),
        (CLOUD_EVENTS, true, in_calendar("default"), true),
        (CLOUD_EVENTS, true, in_calendar("team"), false),
        (CLOUD_EVENTS, false, Filter::default(), false),
        (CLOUD_EVENTS, true, only("policy_start"), false),
        (CLOUD_EVENTS, false, Filter { approved: true, ..Filter::default() }, false),
    ] {
        let (mut world, denver) = World::new();
        let options = json!({"format": format, "private": private}).to_string();
        let case = format!("{options} {filter:?}");
        let (target, secret) = (
            Target { url: "https://crm.example".into(), options: options.into() },
            Secret(vec![7; 32]),
        );
        world
            .ask(
                denver,
                NewSubscription { name: "crm".into(), target, filter, start: Start::Now, secret },
            )
            .unwrap();
        let put = |uid, title| put_event(uid, json!({"title": title, "privacy": "secret"}));
        for (command, kind, title) in [
            (put("a", "Interview"), "event_update", Some("Interview")),
            (put("a", "Offer"), "event_update", Some("Offer")),
            (
                by_kim(Cancel { uid: "a".into(), condition: Condition::Always }),
                "event_cancel",
                None,
            ),
            (put("b", "Review"), "event_update", Some("Review")),
            (
                by_kim(Discard { uid: "b".into(), condition: Condition::Always }),
                "event_cancel",
                None,
            ),
        ] {
            let got = run_calls(&mut world, denver, [command]);
            assert_eq!(kinds(&got), Vec::from_iter(is_sent.then_some(kind)), "{case}");
            if let Some(title) = title.filter(|_| is_sent) {
                assert_eq!(got[0].event["title"], title, "{case}");
            }
        }
    }
}

#[test]
fn the_default_calendar_has_the_events_that_name_none() {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, CLOUD_EVENTS, in_calendar("default"), Start::Now);
    let others =
        [put_event("other", json!({"fasti:calendar": "team"})), Call::new(start("2030-04-01"))];
    assert_eq!(run_calls(&mut world, denver, others), []);
    assert_eq!(
        kinds(&run_calls(&mut world, denver, [put_event("a", json!({}))])),
        ["event_update"]
    );
    let discard = |uid: &str| by_kim(Discard { uid: uid.into(), condition: Condition::Always });
    assert_eq!(run_calls(&mut world, denver, [discard("other")]), []);
    assert_eq!(kinds(&run_calls(&mut world, denver, [discard("a")])), ["event_cancel"]);
}

#[test]
fn a_private_events_erasure_is_delivered_while_another_office_is_offline() {
    let (mut world, denver, boston) = two_offices();
    subscribe(&mut world, denver, CLOUD_EVENTS, in_calendar("default"), Start::Now);
    run_calls(
        &mut world,
        denver,
        [put_event("a", json!({"title": "Interview", "privacy": "private"}))],
    );
    world.cut(denver, boston);
    let erase = Erase { uids: ["a".to_owned()].into(), keep: false };
    assert_eq!(kinds(&run(&mut world, denver, [erase.into()])), ["event_cancel"]);
}
