//! A write does what it says or is refused, and a harmless one gets no warning.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{Got, json};

fn write(node: &TestNode, request: &str, body: &Value) -> Got {
    json(node, request, &body.to_string())
}

#[track_caller]
fn ok(node: &TestNode, request: &str, body: &Value) -> Value {
    let got = write(node, request, body);
    assert!(got.status < 300, "{request}: {}", got.text);
    serde_json::from_str(&got.text).unwrap_or_default()
}

#[track_caller]
fn publish(node: &TestNode, kind: &str, payload: &Value) -> Value {
    ok(node, "POST /v1/publish", &json!({ "type": kind, "payload": payload }))
}

fn read(node: &TestNode, path: &str) -> Value {
    json(node, &format!("GET {path}"), "").json()
}

fn with_approved_policy() -> TestNode {
    let node = TestNode::start();
    ok(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    publish(&node, "policy_start", &json!({ "policy_id": "A", "start_date": "2090-04-01" }));
    ok(&node, "POST /v1/policies/A/approve", &json!({}));
    node
}

#[test]
fn only_an_approval_that_was_not_asked_for_gets_a_warning() {
    let node = with_approved_policy();

    let draft = json!({ "policy_id": "B", "start_date": "2090-04-01", "fasti:review": "draft" });
    let proposal = json!({ "policy_id": "A", "limit": 1, "fasti:review": "proposal" });
    for (kind, payload) in [("policy_start", draft), ("policy_update", proposal)] {
        let written = publish(&node, kind, &payload);
        assert_eq!(written["pending"], true, "{written}");
        assert_eq!(written["warnings"], Value::Null, "{written}");
    }

    let written = publish(&node, "policy_update", &json!({ "policy_id": "A", "limit": 2 }));
    assert_eq!(written["warning_codes"], json!(["pending"]), "{written}");
    assert!(written["warnings"][0].is_string(), "{written}");
}

#[test]
fn a_retry_gets_the_same_codes() {
    let node = with_approved_policy();
    let data = json!({ "policy_id": "A", "limit": 2 });
    let event = json!({ "specversion": "1.0", "id": "1", "source": "/erp", "type": "policy_update", "data": data });

    ok(&node, "POST /v1/publish", &event);
    let retry = ok(&node, "POST /v1/publish", &event);
    assert_eq!(retry["replayed"], true, "{retry}");
    assert_eq!(retry["warning_codes"], json!(["pending"]), "{retry}");
}

#[test]
fn an_approval_with_a_misspelled_member_approves_nothing() {
    let node = with_approved_policy();
    publish(&node, "policy_start", &json!({ "policy_id": "B", "start_date": "2091-04-01" }));

    let typo = json!({ "supercedes": ["A"] });
    write(&node, "POST /v1/policies/B/approve", &typo).assert_problem(
        400,
        "malformed",
        "supercedes",
    );
    assert_eq!(read(&node, "/v1/policies/B")["approved"], json!([]));

    // Null says nothing, and every route honors a flag that is off.
    let approved =
        ok(&node, "POST /v1/policies/B/approve?dry_run=false", &json!({ "comment": null }));
    assert_eq!(approved["state"], "approved");
}
