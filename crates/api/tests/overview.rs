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

/// A row's course at the office with this name.
fn course_at<'a>(page: &'a Value, row: &'a Value, name: &str) -> Option<&'a Value> {
    let offices = page["offices"].as_array().unwrap();
    let index = json!(offices.iter().position(|office| office["name"] == name)?);
    let mut courses = row["office_courses"].as_array().unwrap().iter();
    courses.find(|course| course["offices"].as_array().unwrap().contains(&index))
}

/// Such as `2020-04-01 in_force`.
fn standings(course: &Value) -> Vec<String> {
    let describe = |period: &Value| format!("{} {}", period["from"], period["standing"]);
    let periods = course["periods"].as_array().unwrap().iter();
    periods.map(|period| describe(period).replace('"', "")).collect()
}

#[test]
fn a_row_has_each_offices_standings_over_time_and_the_deadlines_that_apply() {
    let node = TestNode::start();
    send(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    let deadlines = json!({ "Audit": "2090-03-15", "Budget": "2091-03-01" });
    publish(&node, "A", json!({ "fasti:deadlines": deadlines }));
    for (day, stay) in [("2090-03-01", json!(["Boston"])), ("2090-04-01", json!(false))] {
        let payload = json!({ "policy_id": "A", "fasti:from": day, "fasti:suspended": stay });
        let update = json!({ "type": "policy_update", "payload": payload });
        send(&node, "POST /v1/publish?confirm=true", &update);
    }
    send(&node, "POST /v1/policies/A/approve?confirm=true", &json!({}));
    let payload = json!({ "policy_id": "B", "start_date": "2091-01-01" });
    send(&node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
    send(&node, "POST /v1/policies/B/approve?confirm=true", &json!({ "supersedes": ["A"] }));

    let page = overview(&node, "");
    let row = &page["policies"][0];
    let boston = course_at(&page, row, "Boston").unwrap();
    assert_eq!(
        standings(boston),
        [
            "2020-04-01 in_force",
            "2090-03-01 suspended",
            "2090-04-01 in_force",
            "2091-01-01 superseded"
        ]
    );
    assert_eq!(boston["periods"][3]["superseded_by"], "B");
    assert_eq!(boston["deadlines"], json!({}));

    let denver = course_at(&page, row, "Denver").unwrap();
    assert_eq!(standings(denver)[1], "2090-03-01 in_force");
    assert_eq!(denver["deadlines"], json!({ "Audit": "2090-03-15" }));
    assert_eq!(standings(&row["course"]), standings(denver));

    let successor = &page["policies"][1];
    assert_eq!(successor["office_courses"].as_array().unwrap().len(), 1);
}
