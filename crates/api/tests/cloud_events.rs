//! Encoded CloudEvents and the webhook handshake. The end-to-end suite has the official SDK's forms.

use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{Got, ask, json, send};

fn payload(day: &str) -> Value {
    json!({ "policy_id": "A", "start_date": day })
}

fn event(id: &str, payload: &str) -> Value {
    let data = BASE64.encode(payload.as_bytes());
    json!({ "specversion": "1.0", "id": id, "source": "/erp", "type": "gov.example.policy_start", "data_base64": data })
}

fn publish(node: &TestNode, body: &Value) -> Got {
    json(node, "POST /v1/publish", &body.to_string())
}

#[test]
fn a_retry_is_recognized_by_its_decoded_data() {
    let node = TestNode::start();
    let start_after = |body: Value| {
        assert_eq!(publish(&node, &body).status, 201);
        json(&node, "GET /v1/events/policy-A", "").json()["start"].take()
    };
    let encoded = |id, day| event(id, &payload(day).to_string());
    let batch = json!([encoded("1", "2090-04-01"), encoded("2", "2090-05-01")]);
    assert_eq!(start_after(batch), "2090-05-01T00:00:00");
    let mut retry = encoded("1", "2090-04-01");
    (retry["data_base64"], retry["data"]) = (Value::Null, payload("2090-04-01"));
    assert_eq!(start_after(retry), "2090-05-01T00:00:00");
    assert_eq!(start_after(encoded("1", "2090-06-01")), "2090-06-01T00:00:00");
}

/// HTTP Protocol Binding, section 3.2.3.
#[test]
fn a_structured_event_may_repeat_its_attributes_in_headers() {
    let headers = [("content-type", "application/cloudevents+json"), ("ce-specversion", "1.0")];
    let body = event("1", &payload("2090-04-01").to_string()).to_string();
    assert_eq!(send(&TestNode::start(), "POST /v1/publish", &headers, &body).status, 201);
}

#[test]
fn errors_name_the_invalid_attribute() {
    let node = TestNode::start();
    for (name, value, expected) in [
        ("specversion", "2.0", "0.3"),
        ("type", "gov.example.invoice.cancel", "does not end in .policy_start"),
        ("type", "gov.example.no_policy_cancel", "does not end in"),
        ("type", "gov.example.policy_cancel.rejected", "does not end in"),
        ("data_base64", "*", "expected Base64"),
        ("data_base64", "PGEvPg==", "as a JSON object"),
        ("data", "[]", "expected an object"),
    ] {
        let mut body = event("1", &payload("2090-04-01").to_string());
        body[name] = json!(value);
        publish(&node, &body).assert_problem(422, "invalid", expected);
    }
}

#[test]
fn encoded_payloads_share_the_memory_limit_of_their_batch() {
    let item = event("1", &format!("[{}[]]", "[],".repeat(100_000)));
    let results = publish(&TestNode::start(), &json!(vec![item; 8])).json();
    assert_eq!([&results[0]["status"], &results[7]["status"]], [422, 413]);
}

#[test]
fn the_handshake_consents_and_grants_no_access() {
    let node = TestNode::start();
    let headers = [("webhook-request-origin", "sender.example"), ("webhook-request-rate", "120")];
    let response = ask(&node, "OPTIONS /v1/publish", &headers, "");
    assert_eq!(response.status, 200);
    for (name, value) in [
        ("webhook-allowed-origin", "*"),
        ("webhook-allowed-rate", "*"),
        ("allow", "POST, OPTIONS"),
        ("access-control-allow-origin", ""),
    ] {
        assert_eq!(response.header(name), value);
    }
    assert_eq!(ask(&node, "POST /v1/publish", &headers, "{}").status, 401);
}

fn cloud_event(id: &str, kind: &str, data: &Value) -> Value {
    json!({ "specversion": "1.0", "id": id, "source": "/erp", "type": kind, "data": data })
}

fn publish_batch(node: &TestNode, events: &[&Value]) -> Got {
    let headers = [("content-type", "application/cloudevents-batch+json")];
    send(node, "POST /v1/publish", &headers, &json!(events).to_string())
}

/// HTTP 1.1 Web Hooks for Event Delivery, section 2.2: a 2xx status means that the delivery was accepted.
#[test]
fn a_batch_with_an_early_update_fails_until_its_policy_has_arrived() {
    let node = TestNode::start();
    let other = json!({ "policy_id": "B", "start_date": "2090-04-01" });
    let other = cloud_event("1", "policy_start", &other);
    let update = cloud_event("3", "policy_update", &json!({ "policy_id": "A", "title": "Travel" }));

    publish_batch(&node, &[&update]).assert_problem(404, "unknown-event", "0 of 1 accepted");
    publish_batch(&node, &[&other, &update]).assert_problem(404, "unknown-event", "item 2");
    assert_eq!(json(&node, "GET /v1/events/policy-B", "").status, 200);

    let start = cloud_event("2", "policy_start", &payload("2090-04-01"));
    assert_eq!(publish_batch(&node, &[&start]).status, 201);
    let retry = publish_batch(&node, &[&other, &update]);
    assert_eq!(retry.status, 201, "{}", retry.text);
    assert_eq!(retry.json()[0]["replayed"], true);
    assert_eq!(json(&node, "GET /v1/events/policy-A", "").json()["title"], "Travel");
}

#[test]
fn a_batch_gets_the_error_that_a_retry_can_cure() {
    let node = TestNode::start();
    let start = cloud_event("1", "policy_start", &payload("2090-04-01"));
    let invalid = cloud_event("2", "gov.example.invoice", &payload("2090-04-01"));
    let early = cloud_event("3", "policy_update", &json!({ "policy_id": "B", "title": "Travel" }));

    publish_batch(&node, &[&start, &invalid]).assert_problem(422, "invalid", "item 2");
    publish_batch(&node, &[&invalid, &early]).assert_problem(404, "unknown-event", "item 2");
}

fn publish_binary(node: &TestNode, id: &str) -> Got {
    let headers = [
        ("ce-specversion", "\"1.0\""),
        ("ce-source", "\"/erp\""),
        ("ce-type", "\"policy_start\""),
        ("ce-id", id),
    ];
    send(node, "POST /v1/publish", &headers, &payload("2090-04-01").to_string())
}

/// HTTP Protocol Binding, section 3.1.3.2. An event counts as a retry only if its header decodes to the earlier event's ID.
#[test]
fn headers_are_unquoted_and_then_percent_decoded_once() {
    let node = TestNode::start();
    for (header, id) in [
        (r#""a b""#, "a b"),
        (r#""a \"b\" \\c""#, r#"a "b" \c"#),
        (r#""Euro%20%e2%82%AC""#, "Euro €"),
        ("%22d%22", r#""d""#),
        ("%2541", "%41"),
        (r"e\f", r"e\f"),
        (r#"12" pipes"#, r#"12" pipes"#),
    ] {
        let structured = cloud_event(id, "policy_start", &payload("2090-04-01"));
        assert_eq!(publish(&node, &structured).status, 201);
        assert_eq!(publish_binary(&node, header).json()["replayed"], true, "{header}");
    }
}

/// The example is from the same section.
#[test]
fn a_header_with_percent_encoded_bytes_that_are_not_utf_8_is_refused() {
    publish_binary(&TestNode::start(), "a%C0%A0").assert_problem(422, "invalid", "ce-id");
}
