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
fn a_late_system_is_named_until_its_replay() {
    let cluster = Cluster::of(&fasti(), &["Core", "Austin"]).unwrap();
    let [core, austin] = &cluster.nodes[..] else { unreachable!() };
    let [first, late] = [(); 2].map(|()| WebhookSink::start().unwrap());
    run(austin, &format!("subscription add First {}", first.url()));
    run(core, "policy publish policy_start --policy P --start 2020-01-01");
    // Received, confirmed and signed off. Core has no system.
    shows(core, "report --schedule", "2 of 2 1 of 1 0 of 2");

    let added = run(austin, &format!("subscription add Ann's {}", late.url()));
    let remedy = r"fasti subscription replay 'Ann'\''s' --since beginning";
    assert!(added.contains("will not get 1 policy") && added.contains(remedy), "{added}");
    for node in [core, austin] {
        shows(node, "status --policy P", "1 of 2 systems missing: Ann's at Austin");
        shows(node, "status --policy P", remedy);
        shows(
            node,
            "report --schedule",
            "2 of 2 0 of 1 0 of 2 a replay is needed for Ann's at Austin",
        );
    }

    assert_eq!(
        run(austin, "subscription replay Ann's --since beginning"),
        "delivering 1 event again"
    );
    shows(core, "status --policy P", "2 of 2 systems stage: published");
    shows(core, "report --schedule", "2 of 2 1 of 1 0 of 2");
    assert_eq!(late.latest()["policy-P"]["start_date"], "2020-01-01");

    let moved = run(austin, &format!("subscription edit First --url {}", late.url()));
    assert!(moved.contains("will not get 1 policy"), "{moved}");
    run(austin, "subscription pause First");
    run(austin, "policy publish policy_start --policy Q --start 2020-01-01");
    assert!(run(austin, "subscription remove First").ends_with("dropped 1 queued delivery"));
}

#[test]
fn a_system_whose_filter_leaves_out_a_change_is_named_until_its_replay() {
    let cluster = Cluster::of(&fasti(), &["Core", "Austin"]).unwrap();
    let [core, austin] = &cluster.nodes[..] else { unreachable!() };
    let [all, starts] = [(); 2].map(|()| WebhookSink::start().unwrap());
    run(austin, &format!("subscription add All {}", all.url()));
    run(austin, &format!("subscription add Starts {} --types policy_start", starts.url()));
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
fn an_event_that_leaves_a_subscriptions_calendars_is_behind() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    run(core, &format!("subscription add Board {} --calendars board", system.url()));
    let save = |calendar: &str| {
        let event =
            json!({"title": "Vote", "start": "2090-04-01T09:00:00", "fasti:calendar": calendar});
        core.api().send("PUT", "/v1/events/vote", &event).unwrap();
    };

    save("board");
    shows(core, "subscription deliveries --status confirmed", "Board vote");
    save("staff");
    shows(core, "subscription deliveries", "behind");
    save("board");
    shows(core, "subscription deliveries", "all deliveries are confirmed");
}

#[test]
fn only_settings_that_give_a_system_other_terms_warn() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let api = cluster.nodes[0].api();
    let system = WebhookSink::start().unwrap();
    let office = api.get("/v1/status").unwrap()["office"].take();

    let cases = [
        (json!({}), "set the option effective=true"),
        (
            json!({"approved": true, "types": ["policy_start", "policy_end"]}),
            "out policy_update, policy_cancel,",
        ),
        (json!({"approved": true, "offices": [office]}), "other offices' changes"),
        (json!({"types": ["event_update"]}), "out event_cancel,"),
        (json!({"calendars": ["default"]}), "changes to an event that moves to another calendar"),
        (json!({"approved": true, "calendars": ["policies", "default"]}), "another calendar"),
        (json!({"types": ["event_cancel"], "calendars": ["default"], "offices": [office]}), ""),
        (json!({"approved": true, "format": "plain"}), ""),
        (json!({"options": {"effective": true}, "calendars": ["policies"]}), ""),
        (json!({"types": ["event_update", "event_cancel"]}), ""),
    ];
    for (number, (mut settings, words)) in cases.into_iter().enumerate() {
        settings["name"] = json!(format!("System {number}"));
        settings["callback_url"] = json!(system.url());
        let added = api.send("POST", "/v1/subscriptions", &settings).unwrap();

        let warnings = added["warnings"].as_array().cloned().unwrap_or_default();
        assert_eq!(warnings.len(), usize::from(!words.is_empty()), "{settings}: {warnings:?}");
        assert!(added["warnings"].to_string().contains(words), "{settings}: {warnings:?}");
    }
}

#[test]
fn only_an_edit_that_narrows_a_filter_warns_of_outdated_copies() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    run(core, &format!("subscription add CRM {} --approved", system.url()));

    let edits = [
        (json!({"calendars": ["policies", "default"]}), 1),
        (json!({"name": "CRM"}), 0),
        (json!({"calendars": ["policies"]}), 1),
        (json!({"calendars": []}), 0),
        (json!({"types": ["event_update", "event_cancel"]}), 1),
        (json!({"types": []}), 0),
        // The plain format has only policies by default.
        (json!({"format": "plain"}), 1),
    ];
    for (edit, expected) in edits {
        let edited = core.api().send("PATCH", "/v1/subscriptions/CRM", &edit).unwrap();
        let warnings = edited["warnings"].to_string();
        assert_eq!(warnings.matches("an outdated version").count(), expected, "{edit}: {warnings}");
    }
}

#[test]
fn a_policy_that_is_moved_out_of_its_calendar_is_missing() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    run(core, &format!("subscription add CRM {} --calendars policies", system.url()));
    run(core, "policy publish policy_start --policy P --start 2090-04-01");
    shows(core, "status --policy P", "1 of 1 system");

    let moved = json!({"fasti:calendar": "default", "title": "Fees"});
    core.api().send("PATCH", "/v1/events/policy-P", &moved).unwrap();
    shows(core, "status --policy P", "missing: CRM at Core");
}

#[test]
fn removing_a_subscription_returns_the_number_of_dropped_deliveries() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    let api = core.api();
    let (address, token) = api.address();

    for queued in [0, 2] {
        run(core, &format!("subscription add CRM {}", system.url()));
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
    run(core, &format!("subscription add CRM {}", system.url()));
    run(core, "resource add Hall");
    let publish = |policy: &str, time: &str| {
        let meeting = json!({"time": time, "timeZone": "UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO", "room": "Hall"});
        let payload =
            json!({"policy_id": policy, "start_date": "2020-01-01", "fasti:meeting": meeting});
        core.api()
            .send("POST", "/v1/publish", &json!({"type": "policy_start", "payload": payload}))
            .unwrap();
    };
    let has_conflict =
        || system.latest().get("policy-B").is_some_and(|data| data["fasti:conflict"] == true);

    publish("A", "09:00");
    publish("B", "09:00");
    wait_for("the conflict", || Ok(has_conflict())).unwrap();
    shows(core, "report --schedule --policy B", "its meeting lacks its room");
    assert!(!run(core, "report --schedule --policy A").contains("room"));

    publish("B", "11:00");
    wait_for("the room", || Ok(!has_conflict())).unwrap();
    assert!(!run(core, "report --schedule").contains("room"));
}
