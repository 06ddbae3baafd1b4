//! `Idempotency-Key`, CloudEvent IDs and `If-Match` on creating requests.
#![allow(clippy::unwrap_used)]

use fasti_base::error::CommandError;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{Got, send};

fn post(node: &TestNode, path: &str, headers: &[(&str, &str)], body: &Value) -> Got {
    let headers = [headers, &[("content-type", "application/json")]].concat();
    send(node, &format!("POST {path}"), &headers, &body.to_string())
}

fn keyed(node: &TestNode, path: &str, key: &str, body: &Value) -> Got {
    post(node, path, &[("idempotency-key", key)], body)
}

fn get(node: &TestNode, path: &str) -> Value {
    send(node, &format!("GET {path}"), &[], "").json()
}

fn count(node: &TestNode, list: &str) -> usize {
    get(node, &format!("/v1/{list}"))[list].as_array().unwrap().len()
}

fn start(day: &str) -> Value {
    json!({"type": "policy_start", "payload": {"policy_id": "YSP", "start_date": day}})
}

fn first_day(node: &TestNode) -> Value {
    get(node, "/v1/events/policy-YSP")["fasti:policy"]["start"].clone()
}

fn meeting() -> Value {
    json!({"start": "2036-04-01T09:00:00", "duration": "PT1H", "timeZone": "Etc/UTC"})
}

#[test]
fn concurrent_retries_create_one_object_and_get_the_same_response() {
    let node = TestNode::start();
    for (list, body) in [
        ("events", meeting()),
        ("resources", json!({"name": "Hall"})),
        ("bookings", json!({"resource": "Hall", "uid": "b", "event": meeting()})),
        ("erasures", json!({"events": ["b"]})),
        // A backlog would change its counts between requests.
        (
            "subscriptions",
            json!({"name": "CRM", "callback_url": "https://crm.example", "start": "now"}),
        ),
    ] {
        let path = format!("/v1/{list}");
        let request = || {
            let got = keyed(&node, &path, list, &body);
            assert!([201, 202].contains(&got.status), "{list}: {} {}", got.status, got.text);
            let mut response = got.json();
            // An erasure's state advances between requests.
            response
                .as_object_mut()
                .unwrap()
                .retain(|name, _| name != "replayed" && name != "state");
            response
        };
        let responses = std::thread::scope(|scope| {
            [(); 4].map(|()| scope.spawn(request)).map(|thread| thread.join().unwrap())
        });
        assert!(responses.iter().all(|response| *response == responses[0]), "{responses:?}");
        assert_eq!(count(&node, list), 1, "{list}");
    }
}

#[test]
fn a_retry_does_not_create_a_second_credential() {
    let node = TestNode::start();
    for (path, body) in [
        ("/v1/feeds", json!({"calendar": "default"})),
        ("/v1/users", json!({"name": "ann"})),
        ("/v1/invite", json!({"name": "Reno"})),
    ] {
        assert!(keyed(&node, path, path, &json!({})).status >= 400);
        assert_eq!(keyed(&node, path, path, &body).status, 201);
        keyed(&node, path, path, &body).assert_problem(409, "already-processed", "only once");
        keyed(&node, path, path, &json!({})).assert_problem(
            422,
            "idempotency-key-reused",
            "new key",
        );
    }
    assert_eq!(count(&node, "feeds"), 1);
}

#[test]
fn a_key_belongs_to_the_first_request_that_succeeds() {
    let node = TestNode::start();
    let unknown = json!({"type": "policy_cancel", "payload": {"policy_id": "YSP"}});
    assert_eq!(keyed(&node, "/v1/publish", "k", &unknown).status, 404);
    assert_eq!(keyed(&node, "/v1/publish", "k", &start("2024-04-01")).status, 201);
    let reordered = json!({"payload": {"start_date": "2024-04-01", "policy_id": "YSP"}, "type": "policy_start"});
    assert_eq!(keyed(&node, "/v1/publish", "\"k\"", &reordered).json()["replayed"], true);
    for (path, body) in [
        ("/v1/publish", start("2024-05-01")),
        ("/v1/publish", json!([start("2024-05-01")])),
        ("/v1/events", meeting()),
    ] {
        keyed(&node, path, "k", &body).assert_problem(
            422,
            "idempotency-key-reused",
            "different request",
        );
    }
    for key in ["", &"k".repeat(256)] {
        keyed(&node, "/v1/events", key, &meeting()).assert_problem(400, "malformed", "1 to 255");
    }
    assert_eq!((first_day(&node), count(&node, "events")), (json!("2024-04-01"), 1));
}

#[test]
fn a_retry_finishes_an_interrupted_batch() {
    let node = TestNode::start();
    let batch = json!(vec![meeting(); 5]);
    node.fail_after(3, CommandError::Unavailable("stopping".into()));
    assert_eq!(keyed(&node, "/v1/events", "k", &batch).status, 207);
    node.mend();
    assert!((1..5).contains(&count(&node, "events")));
    assert_eq!(keyed(&node, "/v1/events", "k", &batch).status, 201);
    assert_eq!(count(&node, "events"), 5);
}

const ERASE_PERSON: &str = "/v1/erasures/people";

/// Creates a meeting with a participant, and returns a test of whether it still names them.
fn invite<'a>(node: &'a TestNode, name: &'a str) -> impl Fn() -> bool + 'a {
    let mut event = meeting();
    event["participants"] = json!({"p": {"name": name}});
    let uid = post(node, "/v1/events", &[], &event).json()["uid"].as_str().unwrap().to_owned();
    move || get(node, &format!("/v1/events/{uid}")).to_string().contains(name)
}

#[test]
fn a_late_retry_of_a_person_erasure_changes_nothing() {
    let (node, kim) = (TestNode::start(), json!({"person": "Kim Lee"}));
    let (names_kim, names_eva) = (invite(&node, "Kim Lee"), invite(&node, "Eva Novak"));
    let preview = json!({"person": "Eva Novak", "dry_run": true});
    assert_eq!(keyed(&node, ERASE_PERSON, "k", &preview).status, 200);
    let first = keyed(&node, ERASE_PERSON, "k", &kim).json();
    assert!(!names_kim() && first.get("replayed").is_none());

    let later_names_kim = invite(&node, "Kim Lee");
    let retry = keyed(&node, ERASE_PERSON, "k", &kim);
    assert_eq!((retry.status, &retry.json()["replayed"]), (202, &json!(true)));
    assert_eq!(retry.json()["request"]["entry"], first["request"]["entry"]);
    keyed(&node, ERASE_PERSON, "k", &json!({"person": "Eva Novak"})).assert_problem(
        422,
        "idempotency-key-reused",
        "different request",
    );
    assert!(later_names_kim() && names_eva());
    assert_eq!(get(&node, "/v1/erasures")["people"].as_array().unwrap().len(), 1);
}

#[test]
fn a_retry_finishes_an_interrupted_person_erasure() {
    for commands in 0.. {
        let (node, kim) = (TestNode::start(), json!({"person": "Kim Lee"}));
        let names_kim = invite(&node, "Kim Lee");
        node.fail_after(commands, CommandError::Unavailable("stopping".into()));
        let first = keyed(&node, ERASE_PERSON, "k", &kim);
        node.mend();
        assert_eq!(keyed(&node, ERASE_PERSON, "k", &kim).status, 202);
        assert!(!names_kim(), "after {commands} commands");
        assert_eq!(get(&node, "/v1/erasures")["people"].as_array().unwrap().len(), 1);
        if first.status == 202 {
            assert!(commands > 0);
            break;
        }
    }
}

#[test]
fn cloud_events_are_recognized_by_source_and_id_in_every_mode() {
    let node = TestNode::start();
    let event = |source: &str, day: &str| json!({"specversion": "1.0", "source": source, "id": "e 1", "type": "policy_start", "data": start(day)["payload"]});
    let publish = |body: &Value| post(&node, "/v1/publish", &[], body).json();
    let first = event("/core", "2024-04-01");
    let entry = publish(&first)["entry"].clone();
    assert_eq!(publish(&event("/other", "2024-05-01")).get("warnings"), None);

    let binary = [
        ("ce-specversion", "1.0"),
        ("ce-source", "/core"),
        ("ce-id", "e%201"),
        ("ce-type", "policy_start"),
    ];
    assert_eq!(post(&node, "/v1/publish", &binary, &first["data"]).json()["entry"], entry);
    assert_eq!(publish(&json!([first]))[0]["entry"], entry);
    assert_eq!(first_day(&node), "2024-05-01");

    let reused = publish(&event("/core", "2024-06-01"));
    assert!(reused["warnings"][0].as_str().unwrap().contains("different event"));
    assert_eq!(publish(&first)["replayed"], true);
    assert_eq!(first_day(&node), "2024-06-01");
}

#[test]
fn publishing_honors_preconditions() {
    let node = TestNode::start();
    let publish = |headers: &[(&str, &str)], day| post(&node, "/v1/publish", headers, &start(day));
    assert_eq!(publish(&[("if-match", "*")], "2024-04-01").status, 412);
    let first = publish(&[("if-none-match", "*")], "2024-04-01");
    let unchanged = ("if-match", first.header("etag"));
    // The retry succeeds although its own write changed the ETag.
    for _ in 0..2 {
        assert_eq!(publish(&[unchanged, ("idempotency-key", "k")], "2024-05-01").status, 201);
    }
    assert_eq!(publish(&[unchanged], "2024-06-01").status, 412);
    let batch = json!([start("2024-06-01")]);
    post(&node, "/v1/publish", &[unchanged], &batch).assert_problem(400, "malformed", "batch");
    assert_eq!(first_day(&node), "2024-05-01");
}

#[test]
fn editing_a_subscription_keeps_its_format() {
    let node = TestNode::start();
    let new = json!({"name": "CRM", "callback_url": "https://crm.example"});
    assert_eq!(post(&node, "/v1/subscriptions", &[], &new).json()["format"], "cloudevents");
    for (edit, expected) in [
        (json!({"format": "plain"}), "plain"),
        (json!({"options": {"timeout_s": 5}}), "plain"),
        (json!({"format": "cloudevents"}), "cloudevents"),
    ] {
        let got = crate::common::json(&node, "PATCH /v1/subscriptions/CRM", &edit.to_string());
        assert_eq!(got.json()["format"], expected);
    }
}
