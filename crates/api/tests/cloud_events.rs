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
