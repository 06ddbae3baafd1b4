//! How each interface refuses an edit in a network below feature level 5.

use fasti_base::level::Level;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;
use crate::common::{self, Got};

const REMEDY: &str = "run `fasti member activate-level 5` at Denver";
const TALK: &str = "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Test//EN\r\nBEGIN:VEVENT\r\nUID:talk\r\n\
    DTSTAMP:20240101T000000Z\r\nDTSTART:20900401T090000Z\r\nSUMMARY:Talk\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";

pub(crate) fn activate(node: &TestNode) {
    assert_eq!(common::json(node, "PUT /v1/level", r#"{"level":5,"force":true}"#).status, 204);
}

#[test]
fn a_refused_request_succeeds_unchanged_after_the_activation() {
    let node = TestNode::start_at_level(Level(4));
    let office = User::office(&node);
    let payload = json!({ "policy_id": "A", "start_date": "2090-04-01" });
    let publication = json!({ "type": "policy_start", "payload": payload });
    let json = |request: &'static str, body: Value| (request, "application/json", body.to_string());
    let requests = [
        json("POST /v1/publish", publication),
        json("PUT /v1/events/lunch", json!({ "start": "2090-04-01T12:00:00" })),
        json("POST /v1/policies/A/propose", json!({})),
        ("POST /v1/publish", "application/cloudevents-batch+json", batch()),
    ];
    let send = |number: usize| -> Got {
        let (request, kind, body) = &requests[number];
        let key = number.to_string();
        office.request(request, &[("content-type", kind), ("idempotency-key", &key)], body)
    };

    for number in 0..requests.len() {
        send(number).assert_problem(409, "feature-inactive", REMEDY);
    }
    activate(&node);
    for number in 0..requests.len() {
        let got = send(number);
        assert!(got.status < 300, "{number}: {}", got.text);
    }
}

fn batch() -> String {
    let data = json!({ "policy_id": "B", "start_date": "2090-04-01" });
    let event = json!({ "specversion": "1.0", "id": "1", "source": "crm", "type": "policy_start", "data": data });
    json!([event]).to_string()
}

#[test]
fn an_import_fails_as_a_whole_and_skips_no_row() {
    let node = TestNode::start_at_level(Level(4));
    let refused = crate::import::upload(&node, "events?source=file", TALK.as_bytes());
    refused.assert_problem(409, "feature-inactive", REMEDY);
}

/// DAVx5 treats a 409 like a 412, and replaces its user's edit with the server's version.
#[test]
fn a_calendar_app_is_told_to_retry() {
    let node = TestNode::start_at_level(Level(4));
    let ann = User::office(&node).add("ann", "editor");
    let headers = [("content-type", "text/calendar")];
    let save = || ann.request("PUT /dav/calendars/default/talk.ics", &headers, TALK);
    save().assert_problem(503, "unavailable", REMEDY);
    activate(&node);
    assert_eq!(save().status, 201);
}

#[test]
fn the_doctor_names_the_admin_and_the_offices_to_upgrade() {
    let node = TestNode::start_at_level(Level(4));
    let office = User::office(&node);
    let versions = || {
        let checks = office.get("/v1/doctor")["checks"].take();
        checks.as_array().unwrap().iter().find(|check| check["id"] == "versions").unwrap().clone()
    };
    let check = versions().to_string();
    for words in ["error", "At Denver, run `fasti member activate-level 5`", "Austin", "Boston"] {
        assert!(check.contains(words), "{check}");
    }
}

#[test]
fn an_activation_is_refused_for_outdated_offices_and_unknown_levels() {
    let node = TestNode::start_at_level(Level(4));
    let refused = common::json(&node, "PUT /v1/level", r#"{"level":5}"#);
    refused.assert_problem(409, "offices-outdated", "Boston");
    let unknown = common::json(&node, "PUT /v1/level", r#"{"level":999}"#);
    unknown.assert_problem(422, "invalid", "not 999");
}
