//! The command line and the schedule show a system that lacks a policy, and a meeting that lacks its room.
#![allow(clippy::unwrap_used)]

use fasti_tests::mocks::WebhookSink;
use fasti_tests::{Cluster, Node, fasti, wait_for};
use serde_json::json;

fn run(node: &Node, line: &str) -> String {
    node.call(&Vec::from_iter(line.split(' '))).unwrap()
}

/// Waits until a command prints these words, whatever the width of its columns.
#[track_caller]
pub(crate) fn shows(node: &Node, line: &str, words: &str) {
    let printed = || Vec::from_iter(run(node, line).split_whitespace()).join(" ");
    let found = wait_for(words, || Ok(printed().contains(words)));
    assert!(found.is_ok(), "expected {words:?} in {}", printed());
}

#[test]
fn a_system_that_starts_now_is_named_until_its_replay() {
    let cluster = Cluster::of(&fasti(), &["Core", "Austin"]).unwrap();
    let [core, austin] = &cluster.nodes[..] else { unreachable!() };
    let [first, late] = [(); 2].map(|()| WebhookSink::start().unwrap());
    run(austin, &format!("subscription add First {} --kind webhook", first.url()));
    run(core, "policy publish policy_start --policy P --start 2020-01-01");
    // Received, confirmed and signed off. Core has no system.
    shows(core, "report --schedule", "2 of 2 1 of 1 -");

    run(austin, &format!("subscription add Ann's {} --kind webhook --from now", late.url()));
    let remedy = r"fasti subscription replay 'Ann'\''s' --since beginning";
    for node in [core, austin] {
        shows(node, "status --policy P", "1 of 2 systems missing: Ann's at Austin");
        shows(node, "status --policy P", remedy);
        shows(node, "report --schedule", "2 of 2 0 of 1 - a replay is needed for Ann's at Austin");
    }

    assert_eq!(
        run(austin, "subscription replay Ann's --since beginning"),
        "delivering 1 event again"
    );
    shows(core, "status --policy P", "2 of 2 systems stage: published");
    shows(core, "report --schedule", "2 of 2 1 of 1 -");
    assert_eq!(late.latest()["policy-P"]["start_date"], "2020-01-01");

    run(austin, "subscription pause First");
    run(austin, "policy publish policy_start --policy Q --start 2020-01-01");
    assert!(run(austin, "subscription remove First").ends_with("dropped 1 queued delivery"));
}

#[test]
fn a_system_whose_filter_leaves_out_a_change_is_named_until_its_replay() {
    let cluster = Cluster::of(&fasti(), &["Core", "Austin"]).unwrap();
    let [core, austin] = &cluster.nodes[..] else { unreachable!() };
    let [all, starts] = [(); 2].map(|()| WebhookSink::start().unwrap());
    run(austin, &format!("subscription add All {} --kind webhook", all.url()));
    run(
        austin,
        &format!("subscription add Starts {} --kind webhook --types policy_start", starts.url()),
    );
    run(core, "policy publish policy_start --policy P --start 2090-04-01");
    shows(core, "status --policy P", "2 of 2 systems");

    run(core, "policy publish policy_update --policy P --start 2090-08-01");
    let remedy = "subscription replay Starts --event policy-P";
    for node in [core, austin] {
        shows(node, "status --policy P", "1 of 2 systems missing: Starts at Austin was not sent");
        shows(node, "status --policy P", remedy);
    }
    shows(austin, "subscription deliveries", "Starts policy-P policy_start behind");
    assert_eq!(starts.latest()["policy-P"]["start_date"], "2090-04-01");

    run(austin, remedy);
    shows(core, "status --policy P", "2 of 2 systems stage: published");
    assert_eq!(starts.latest()["policy-P"]["start_date"], "2090-08-01");
}

#[test]
fn an_event_that_leaves_a_subscriptions_calendars_is_removed_there() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    run(core, &format!("subscription add Board {} --kind webhook --calendars board", system.url()));
    let save = |calendar: &str| {
        let event =
            json!({"title": "Vote", "start": "2090-04-01T09:00:00", "fasti:calendar": calendar});
        core.api().send("PUT", "/v1/events/vote", &event).unwrap();
    };

    let is_held = || Some(system.latest().get("vote")?["state"] != "cancelled");
    for (calendar, should_hold) in [("board", true), ("staff", false), ("board", true)] {
        save(calendar);
        wait_for(calendar, || Ok(is_held() == Some(should_hold))).unwrap();
        shows(core, "subscription deliveries", "all deliveries are confirmed");
    }
}

#[test]
fn a_new_system_or_url_gets_what_has_not_ended_unless_it_starts_now() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let [late, moved, fresh] = [(); 3].map(|()| WebhookSink::start().unwrap());
    run(core, "policy publish policy_start --policy Running --start 2020-01-01");
    run(core, "policy publish policy_start --policy Ended --start 2020-01-01 --end 2020-06-30");
    let receives = |system: &WebhookSink, uid: &str| {
        wait_for(uid, || Ok(system.latest().contains_key(uid))).unwrap();
        shows(core, "subscription deliveries", "all deliveries are confirmed");
        assert!(system.latest().keys().eq([uid]), "{:?}", system.latest());
    };

    let wanted = json!({ "name": "CRM", "callback_url": late.url() });
    let added = core.api().send("POST", "/v1/subscriptions", &wanted).unwrap();
    assert!(added["warnings"].is_null(), "{added}");
    receives(&late, "policy-Running");

    run(core, &format!("subscription edit CRM --url {}", moved.url()));
    receives(&moved, "policy-Running");

    run(core, &format!("subscription edit CRM --url {} --from now", fresh.url()));
    run(core, "policy publish policy_start --policy Next --start 2090-01-01");
    receives(&fresh, "policy-Next");
}

#[test]
fn a_policy_that_is_moved_out_of_its_calendar_is_removed_without_content() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    run(
        core,
        &format!("subscription add CRM {} --kind webhook --calendars policies", system.url()),
    );
    run(core, "policy publish policy_start --policy P --start 2090-04-01");
    shows(core, "status --policy P", "1 of 1 system");

    let moved = json!({"fasti:calendar": "default", "title": "Fees"});
    core.api().send("PATCH", "/v1/events/policy-P", &moved).unwrap();
    wait_for("the removal", || Ok(system.latest()["policy-P"]["state"] == "cancelled")).unwrap();
    assert!(!system.latest()["policy-P"].to_string().contains("Fees"));
}

#[test]
fn removing_a_subscription_returns_the_number_of_dropped_deliveries() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    let api = core.api();
    let (address, token) = api.address();

    for queued in [0, 2] {
        run(core, &format!("subscription add CRM {} --kind webhook", system.url()));
        run(core, "subscription pause CRM");
        for number in 0..queued {
            run(
                core,
                &format!("policy publish policy_start --policy P{number} --start 2020-01-01"),
            );
        }

        let request = ureq::delete(format!("{address}/v1/subscriptions/CRM"));
        let response = request.header("authorization", format!("Bearer {token}")).call().unwrap();
        let dropped = response.headers()["fasti-dropped-deliveries"].to_str().unwrap();
        assert_eq!(dropped, queued.to_string());
    }
}

#[test]
fn systems_and_the_schedule_follow_a_meetings_room() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    run(core, &format!("subscription add CRM {} --kind webhook", system.url()));
    run(core, "resource add Hall");
    let publish = |policy: &str, time: &str, path: &str| {
        let meeting = json!({"time": time, "timeZone": "UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO", "room": "Hall"});
        let payload =
            json!({"policy_id": policy, "start_date": "2020-01-01", "fasti:meeting": meeting});
        core.api()
            .send("POST", path, &json!({"type": "policy_start", "payload": payload}))
            .unwrap();
    };
    let has_conflict =
        || system.latest().get("policy-B").is_some_and(|data| data["fasti:conflict"] == true);

    publish("A", "09:00", "/v1/publish");
    publish("B", "09:00", "/v1/publish?confirm=true");
    wait_for("the conflict", || Ok(has_conflict())).unwrap();
    shows(core, "report --schedule --policy B", "its meeting lacks its room");
    assert!(!run(core, "report --schedule --policy A").contains("room"));

    publish("B", "11:00", "/v1/publish");
    wait_for("the room", || Ok(!has_conflict())).unwrap();
    assert!(!run(core, "report --schedule").contains("room"));
}
