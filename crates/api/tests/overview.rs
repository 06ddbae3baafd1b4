//! The paged overview of policies by office.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common;

#[track_caller]
fn send(node: &TestNode, request: &str, body: &Value) -> Value {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let got = common::json(node, request, &body);
    assert!((200..300).contains(&got.status), "{request}: {}", got.text);
    if got.text.is_empty() { Value::Null } else { got.json() }
}

fn publish(node: &TestNode, id: &str, mut payload: Value) {
    (payload["policy_id"], payload["start_date"]) = (json!(id), json!("2020-04-01"));
    send(node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
}

fn overview(node: &TestNode, query: &str) -> Value {
    send(node, &format!("GET /v1/report/overview?{query}"), &Value::Null)
}

#[test]
fn a_row_describes_the_approved_version_and_its_sign_offs() {
    let node = TestNode::start();
    send(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    let terms = json!({ "title": "Sports", "fasti:implement_by": "2020-05-01", "fasti:deadlines": { "Budget": "2020-06-30" } });
    publish(&node, "YSP", terms);
    send(&node, "POST /v1/policies/YSP/approve", &Value::Null);
    send(&node, "PATCH /v1/events/policy-YSP", &json!({ "title": "Renamed" }));
    let report = send(&node, "GET /v1/report", &Value::Null);
    let heads: Vec<&str> =
        report["heads"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
    send(&node, "POST /v1/policies/YSP/sign-off", &Value::Null);

    for (query, is_signed) in [(String::new(), true), (format!("as_of={}", heads.join(",")), false)]
    {
        let page = overview(&node, &query);
        let offices = page["offices"].as_array().unwrap();
        let own =
            json!(offices.iter().position(|office| office["office"] == report["office"]).unwrap());
        let row = &page["policies"][0];
        assert_eq!((&row["title"], &row["changed"]), (&json!("Sports"), &json!(true)));
        assert_eq!(
            (&row["start"], &row["implement_by"]),
            (&json!("2020-04-01"), &json!("2020-05-01"))
        );
        assert_eq!(row["deadlines"], json!({ "Budget": "2020-06-30" }));
        let lists = ["applies_to", "received", "confirmed", "signed_off", "overdue"];
        let has_own = lists.map(|list| row[list].as_array().unwrap().contains(&own));
        assert_eq!(has_own, [true, true, false, is_signed, !is_signed], "{page}");
    }
    assert_eq!(overview(&node, "as_of=2001-01-01")["policies"], json!([]));
}

#[test]
fn pages_list_each_policy_once_as_of_the_first_page() {
    let node = TestNode::start();
    let ids: Vec<String> = (0..130).map(|number| format!("P.{number:03}")).collect();
    ids.iter().for_each(|id| publish(&node, id, json!({})));
    assert_eq!(overview(&node, "")["policies"].as_array().unwrap().len(), 130);

    let first = overview(&node, "limit=110");
    publish(&node, "Z", json!({}));
    let second = overview(&node, &format!("limit=110&after={}", first["next"].as_str().unwrap()));
    let rows = [&first, &second].map(|page| page["policies"].as_array().unwrap().clone()).concat();
    assert_eq!(rows.iter().map(|row| row["policy"].as_str().unwrap()).collect::<Vec<_>>(), ids);
    assert_eq!(second["next"], Value::Null);

    for (query, word) in [("limit=0", "limit"), ("after=x", "after"), ("as_of=soon", "as_of")] {
        let got = common::json(&node, &format!("GET /v1/report/overview?{query}"), "");
        assert!(got.status == 400 && got.text.contains(word), "{query}: {}", got.text);
    }
}
