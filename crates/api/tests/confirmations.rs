//! A write that rewrites a policy's past is refused until it has `confirm=true`, on every route.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

const OLD_DUE: &str = "2020-06-01";
const NEW_DUE: &str = "2090-06-01";

/// Policy A has applied since 2020, and its sign-off is overdue. Yesterday, its due date was first [`NEW_DUE`], and then corrected.
fn start() -> TestNode {
    let node = TestNode::start_yesterday();
    let office = User::office(&node);
    office.publish("A", json!({ "start_date": "2020-01-01", "fasti:implement_by": NEW_DUE }));
    office.publish("A", json!({ "fasti:implement_by": OLD_DUE }));
    node.begin_today();
    node
}

fn update(mut payload: Value) -> Value {
    payload["policy_id"] = json!("A");
    json!({ "type": "policy_update", "payload": payload })
}

fn extension() -> Value {
    update(json!({ "fasti:implement_by": NEW_DUE }))
}

fn terms(user: &User<'_>) -> Value {
    user.get("/v1/policies/A/terms")["payload"].take()
}

/// Checks that a request changes nothing until it is confirmed, and then extends the due date without a warning.
#[track_caller]
fn assert_needs_confirmation(user: &User<'_>, request: &str, body: &Value) {
    let office = User::office(user.node);
    let history = || office.get("/v1/events/policy-A/history");
    let before = history();
    for query in ["", "?confirm=false"] {
        let refused = user.send(&format!("{request}{query}"), body.clone());
        refused.assert_problem(409, "needs-confirmation", "overdue since 2020-06-01");
        assert_eq!(refused.json()["warning_codes"], json!(["duty_cleared"]));
    }
    assert_eq!(history(), before);

    let confirmed = user.ok(&format!("{request}?confirm=true"), body.clone());
    assert_eq!(confirmed["warnings"], Value::Null);
    assert_eq!(terms(&office)["fasti:implement_by"], NEW_DUE);
}

#[test]
fn every_route_refuses_to_clear_an_overdue_mark_until_it_is_confirmed() {
    type Body = fn(&User<'_>) -> Value;
    let routes: [(&str, Body); 4] = [
        ("POST /v1/publish", |_| extension()),
        ("PATCH /v1/events/policy-A", |_| json!({ "fasti:policy": { "implementBy": NEW_DUE } })),
        ("PUT /v1/events/policy-A", |office| {
            let mut event = office.get("/v1/events/policy-A");
            event["fasti:policy"]["implementBy"] = json!(NEW_DUE);
            event
        }),
        (
            "POST /v1/events/policy-A/restore",
            |office| json!({ "as_of": office.get("/v1/events/policy-A/history")["edits"][0]["entry"] }),
        ),
    ];
    for (request, body) in routes {
        let node = start();
        let office = User::office(&node);
        assert_needs_confirmation(&office, request, &body(&office));
    }
}

#[test]
fn a_publisher_token_needs_the_confirmation_too() {
    let node = start();
    let office = User::office(&node);
    let token = office.ok("POST /v1/tokens", json!({ "name": "core", "scope": "publisher" }));
    let authorization = format!("Bearer {}", token["token"].as_str().unwrap());

    // The working copy has the date already, so the publisher writes only an approval.
    let proposal = update(json!({ "fasti:implement_by": NEW_DUE, "fasti:review": "proposal" }));
    office.ok("POST /v1/publish?confirm=true", proposal);
    let publisher = User { node: &node, authorization };
    assert_needs_confirmation(&publisher, "POST /v1/publish", &extension());
}

#[test]
fn an_undo_needs_the_confirmation_that_its_preview_lists() {
    let node = TestNode::start_yesterday();
    let office = User::office(&node);
    office.publish("A", json!({ "start_date": "2020-01-01", "fasti:implement_by": NEW_DUE }));
    let ann = office.add("ann", "editor");
    ann.publish("A", json!({ "fasti:implement_by": OLD_DUE }));
    node.begin_today();

    let since = "2020-01-01T00:00:00Z";
    let preview = ann.ok("POST /v1/undo", json!({ "since": since, "preview": true }));
    assert_eq!(preview["warning_codes"], json!(["duty_cleared"]));
    assert_eq!(preview["events"][0]["uid"], "policy-A");
    assert_needs_confirmation(&ann, "POST /v1/undo", &json!({ "since": since }));
}

#[test]
fn a_dry_run_predicts_the_refusal_or_lists_the_confirmed_effects() {
    let node = start();
    let office = User::office(&node);
    let refused = office.send("POST /v1/publish?dry_run=true", extension());
    refused.assert_problem(409, "needs-confirmation", "clears a late, overdue or missed mark");

    let predicted = office.ok("POST /v1/publish?confirm=true&dry_run=true", extension());
    assert_eq!(predicted["effects"][0]["after"], NEW_DUE);
    assert_eq!(terms(&office)["fasti:implement_by"], OLD_DUE);
}

#[test]
fn a_confirmed_retry_of_a_batch_reuses_its_key_and_writes_only_the_refused_item() {
    let node = start();
    let office = User::office(&node);
    let batch = json!([update(json!({ "limit": 5 })), extension()]).to_string();
    let post = |query: &str| {
        let headers = [("content-type", "application/json"), ("idempotency-key", "night-1")];
        office.request(&format!("POST /v1/publish{query}"), &headers, &batch)
    };

    let first = post("");
    let items = first.json();
    assert_eq!(
        json!([first.status, items[0]["status"], items[1]["status"]]),
        json!([207, 201, 409])
    );
    assert_eq!(items[1]["warning_codes"], json!(["duty_cleared"]));
    assert_eq!(terms(&office)["fasti:implement_by"], OLD_DUE);

    let items = post("?confirm=true").json();
    assert_eq!(json!([items[0]["replayed"], items[1]["replayed"]]), json!([true, null]));
    assert_eq!(terms(&office)["fasti:implement_by"], NEW_DUE);
}

#[test]
fn an_unreadable_confirmation_is_refused() {
    let node = start();
    let office = User::office(&node);
    for query in ["confirm", "confirm=no", "confirm=true&confirm=false"] {
        let refused = office.send(&format!("POST /v1/publish?{query}"), extension());
        refused.assert_problem(400, "malformed", "true or false");
    }
    assert_eq!(terms(&office)["fasti:implement_by"], OLD_DUE);
}
