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

#[test]
fn a_malformed_rule_is_refused() {
    let node = TestNode::start();
    let rules = |frequency: &str| json!({ "start": "2090-04-03T09:00:00", "recurrenceRules": [{ "frequency": frequency }] });

    write(&node, "PUT /v1/events/a", &rules("weakly")).assert_problem(422, "invalid", "frequency");
    assert_eq!(json(&node, "GET /v1/events/a", "").status, 404);

    ok(&node, "PUT /v1/events/a", &rules("weekly"));
    let patch = json!({ "recurrenceRules": [{ "frequency": "weakly" }] });
    write(&node, "PATCH /v1/events/a", &patch).assert_problem(422, "invalid", "frequency");
    let split = json!({ "recurrence_id": "2090-04-10T09:00:00", "patch": patch });
    write(&node, "POST /v1/events/a/split", &split).assert_problem(422, "invalid", "frequency");
    assert_eq!(read(&node, "/v1/events/a")["recurrenceRules"][0]["frequency"], "weekly");
}

#[test]
fn a_private_occurrence_hides_a_public_series_only_after_a_confirmation() {
    let node = TestNode::start();
    let series =
        json!({ "start": "2090-04-03T09:00:00", "recurrenceRules": [{ "frequency": "weekly" }] });
    ok(&node, "PUT /v1/events/a", &series);
    let patch =
        json!({ "recurrenceOverrides": { "2090-04-10T09:00:00": { "privacy": "private" } } });

    let refused = write(&node, "PATCH /v1/events/a", &patch);
    assert_eq!(refused.json()["warning_codes"], json!(["series_hidden"]), "{}", refused.text);
    assert_eq!(read(&node, "/v1/events/a")["privacy"], Value::Null);

    let confirmed = ok(&node, "PATCH /v1/events/a?confirm=true", &patch);
    assert_eq!(confirmed["warnings"], Value::Null);
    assert_eq!(read(&node, "/v1/events/a")["privacy"], "private");
}

#[test]
fn an_edit_of_a_policys_meeting_applies_whole_or_not_at_all() {
    let node = TestNode::start();
    let meeting = json!({ "time": "09:00", "timeZone": "Etc/UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO" });
    let payload = json!({ "policy_id": "A", "start_date": "2090-04-01", "fasti:meeting": meeting });
    publish(&node, "policy_start", &payload);
    let events = read(&node, "/v1/events?from=2090-04-01&to=2090-05-01");
    let mut uids =
        events["events"].as_array().unwrap().iter().filter_map(|event| event["uid"].as_str());
    let uid = uids.find(|uid| fasti_policy::parts::is_meeting(uid)).unwrap();
    let request = format!("PATCH /v1/events/{uid}");
    let before = read(&node, "/v1/policies/A")["etag"].take();

    // The terms can hold the new duration, but an event cannot change their title.
    let refused = write(&node, &request, &json!({ "duration": "PT2H", "title": "Drill" }));
    assert_eq!(refused.status, 403, "{}", refused.text);
    assert_eq!(read(&node, "/v1/policies/A")["etag"], before);

    ok(&node, &request, &json!({ "duration": "PT2H" }));
    assert_ne!(read(&node, "/v1/policies/A")["etag"], before);
}

/// Returns the codes of a refusal that a confirmation would end.
#[track_caller]
fn needs_confirmation(node: &TestNode, request: &str, body: &Value) -> Value {
    let got = write(node, request, body);
    assert_eq!(got.status, 409, "{request}: {}", got.text);
    got.json()["warning_codes"].take()
}

#[test]
fn a_mistyped_hold_or_period_needs_a_confirmation() {
    let node = with_approved_policy();
    let rules = || read(&node, "/v1/status")["kept"].as_array().map_or(0, Vec::len);
    let mistyped = [
        json!({ "calendar": "polices", "hold": "case 5" }),
        json!({ "calendar": "defualt", "months": 84 }),
        json!({ "event": "B", "hold": "case 5" }),
    ];

    for (stored, rule) in mistyped.iter().enumerate() {
        assert_eq!(needs_confirmation(&node, "PUT /v1/retention", rule), json!(["rule_unmatched"]));
        assert_eq!(rules(), stored);

        // The name may be that of another office's private calendar. Repeating it is then no mistake.
        ok(&node, "PUT /v1/retention?confirm=true", rule);
        ok(&node, "PUT /v1/retention", rule);
        assert_eq!(rules(), stored + 1);
    }
}

#[test]
fn releasing_several_holds_at_once_needs_a_confirmation() {
    let node = with_approved_policy();
    let holds = || read(&node, "/v1/status")["kept"][0]["holds"].clone();
    for reason in ["case 1", "case 2"] {
        let placed =
            write(&node, "PUT /v1/retention", &json!({ "calendar": "policies", "hold": reason }));
        assert_eq!((placed.status, placed.header("fasti-warning").is_empty()), (204, true));
    }

    let release = json!({ "calendar": "policies", "hold": null });
    assert_eq!(needs_confirmation(&node, "PUT /v1/retention", &release), json!(["holds_released"]));
    assert_eq!(holds(), json!(["case 1", "case 2"]));
    ok(&node, "PUT /v1/retention?confirm=true", &release);
    assert_eq!(holds(), Value::Null);
}
