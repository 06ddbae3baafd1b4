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
    does(
        core,
        &format!("subscription add CRM {} --kind webhook --option effective=false", system.url()),
    );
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
fn an_office_with_a_missing_system_is_named_and_not_counted() {
    let cluster = Cluster::of(&fasti(), &["Core", "Austin"]).unwrap();
    let [core, austin] = &cluster.nodes[..] else { unreachable!() };
    let [first, late] = [(); 2].map(|()| WebhookSink::start().unwrap());
    does(austin, &format!("subscription add First {} --kind webhook", first.url()));
    publish(core, "policy_start", json!({"start_date": "2020-01-01"}));
    let count_confirmed = |query| row(core, query)["confirmed"].as_array().map(Vec::len);
    wait_for("the confirmation", || Ok(count_confirmed("") == Some(1))).unwrap();

    does(austin, &format!("subscription add Late {} --kind webhook --from now", late.url()));
    let today = await_row(core, "missing_at", &json!(["Austin"]));
    assert_eq!(today["confirmed"], json!([]));
    assert_eq!(count_confirmed("?on=2090-01-01"), Some(0));
    assert!(row(core, "?office=Core")["missing_at"].is_null());

    // The past depends only on the log, which has Austin's receipt.
    let past = row(core, &format!("?as_of={}", jiff::Timestamp::now()));
    assert!(past["missing_at"].is_null(), "{past}");
    assert_eq!(past["confirmed"].as_array().unwrap().len(), 1);

    does(austin, "subscription replay Late --since beginning");
    wait_for("the replay", || Ok(count_confirmed("") == Some(1))).unwrap();
    assert!(row(core, "")["missing_at"].is_null());
}

#[test]
fn todays_confirmation_does_not_cover_an_amendment_that_has_not_begun() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    does(
        core,
        &format!("subscription add CRM {} --kind webhook --option effective=true", system.url()),
    );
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
