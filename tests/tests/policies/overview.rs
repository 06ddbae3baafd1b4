//! The overview's rows say what qualifies their lists of offices, as the schedule's do.
#![allow(clippy::unwrap_used)]

use fasti_tests::mocks::WebhookSink;
use fasti_tests::{Cluster, Node, fasti, wait_for};
use serde_json::{Value, json};

use crate::compatibility::upgrade::does;

#[test]
fn a_row_names_sign_offs_on_another_version_and_unapproved_values() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    does(core, &format!("subscription add CRM {}", system.url()));
    does(core, "policy four-eyes off");
    publish(core, "policy_start", json!({"start_date": "2020-01-01", "limit": 50}));
    does(core, "policy sign-off P");
    does(core, "policy approve P");
    let row = await_row(core, "confirmed", &json!([0]));
    assert_eq!(row["signed_off"], json!([0]));
    assert!(row["signed_other_version"].is_null() && row["unapproved_at"].is_null(), "{row}");

    publish(core, "policy_update", json!({"limit": 60}));
    let row = await_row(core, "unapproved_at", &json!(["Core"]));
    assert!(row["signed_other_version"].is_null(), "{row}");
    assert!(does(core, "report --schedule").contains("holds unapproved values at Core"));

    does(core, "policy approve P");
    let row = await_row(core, "signed_other_version", &json!(["Core"]));
    assert_eq!(row["signed_off"], json!([0]));
    assert!(row["unapproved_at"].is_null(), "{row}");
    assert!(does(core, "report --schedule").contains("Core signed off on another version"));

    does(core, "policy sign-off P");
    await_row(core, "signed_other_version", &Value::Null);
}

#[test]
fn todays_confirmation_does_not_cover_an_amendment_that_has_not_begun() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    does(core, &format!("subscription add CRM {} --option effective=true", system.url()));
    publish(core, "policy_start", json!({"start_date": "2020-01-01", "title": "Fees"}));
    publish(core, "policy_update", json!({"fasti:from": "2090-07-01", "title": "Higher fees"}));
    await_row(core, "confirmed", &json!([0]));

    for (day, title, confirmed) in
        [("2090-06-30", "Fees", json!([0])), ("2090-07-01", "Higher fees", json!([]))]
    {
        let row = row(core, &format!("?on={day}"));
        assert_eq!((&row["title"], &row["confirmed"]), (&json!(title), &confirmed), "{day}");
        assert_eq!(row["received"], json!([0]), "{day}");
    }
}

fn publish(node: &Node, kind: &str, mut payload: Value) {
    payload["policy_id"] = json!("P");
    node.api().send("POST", "/v1/publish", &json!({"type": kind, "payload": payload})).unwrap();
}

fn row(node: &Node, query: &str) -> Value {
    node.api().get(&format!("/v1/report/overview{query}")).unwrap()["policies"][0].take()
}

/// Today's row, once one of its fields has a value.
#[track_caller]
fn await_row(node: &Node, field: &str, expected: &Value) -> Value {
    let found = wait_for(field, || Ok(row(node, "")[field] == *expected));
    let row = row(node, "");
    assert!(found.is_ok(), "expected {field} to be {expected} in {row}");
    row
}
