//! Amendments as rows of a spreadsheet.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use super::sources::missing;
use super::{import, messages};
use crate::common::json;

const ORIGINAL: &str = "A,,2020-01-01,50,";

fn list(node: &TestNode, rows: &[&str]) -> Value {
    let file = format!("ID,Amended from,Start,Limit,Suspended for\n{}", rows.join("\n"));
    import(node, "policies?source=a&cancel_missing=true", file.as_bytes())
}

fn publish(node: &TestNode, mut payload: Value) {
    payload["policy_id"] = json!("A");
    let body = json!({ "type": "policy_update", "payload": payload });
    assert!(json(node, "POST /v1/publish", &body.to_string()).status < 300);
}

/// The original limit and the amendments.
fn terms(node: &TestNode) -> Value {
    let terms = &json(node, "GET /v1/events/policy-A", "").json()["fasti:policy"];
    json!([terms["payload"]["limit"], terms["amendments"]])
}

#[test]
fn each_row_changes_only_its_own_period() {
    for day in ["2020-01-01", "2021-01-01", "2090-01-01"] {
        let node = TestNode::start();
        for (original, cells, expected) in [
            ("50", "75,", json!({ "limit": "75" })),
            ("55", "75,", json!({ "limit": "75" })),
            ("55", "80,All", json!({ "limit": "80", "fasti:suspended": true })),
            ("55", "(removed),None", json!({ "limit": null, "fasti:suspended": false })),
            ("55", ",None", json!({ "fasti:suspended": false })),
        ] {
            let rows = [&*format!("A,{day},,{cells}"), &ORIGINAL.replace("50", original)];
            let report = list(&node, &rows);
            assert_eq!(terms(&node), json!([original, { day: expected }]), "{report}");
            let again = list(&node, &rows);
            assert_eq!([&again["updated"], &again["changed"], &again["kept"]], [2, 0, 0]);
        }
    }
}

#[test]
fn an_outdated_row_keeps_a_later_edit_or_removal() {
    let (node, rows) = (TestNode::start(), [ORIGINAL, "A,2021-01-01,,75,"]);
    list(&node, &rows);
    for amendment in [json!({ "limit": 80 }), Value::Null] {
        publish(&node, json!({ "fasti:amendments": { "2021-01-01": amendment } }));
        assert_eq!(messages(&list(&node, &rows)), ["kept later edits of limit"]);
        assert_eq!(terms(&node)[1]["2021-01-01"], amendment);
    }
}

#[test]
fn a_missing_amendment_is_removed_unless_its_policy_is_missing_too() {
    let node = TestNode::start();
    list(&node, &[ORIGINAL, "A,2021-01-01,,75,"]);
    for (old, new) in [("2021-01-01", "2022-01-01"), ("2022-01-01", "2021-01-01")] {
        let report = list(&node, &[ORIGINAL, &format!("A,{new},,75,")]);
        assert_eq!(missing(&report), json!([format!("A, amendment from {old}")]));
        assert_eq!(terms(&node), json!(["50", { new: { "limit": "75" } }]));
    }
    list(&node, &[ORIGINAL, "A,2021-01-01,,75,", "B,,2020-01-01,,"]);
    assert_eq!(missing(&list(&node, &["B,,2020-01-01,,"])), json!(["A"]));
    assert_eq!(terms(&node)[1]["2021-01-01"]["limit"], "75");
}

#[test]
fn a_file_without_the_column_corrects_todays_terms_and_numbers_stay_numbers() {
    let node = TestNode::start();
    list(&node, &[ORIGINAL]);
    publish(&node, json!({ "limit": 50 }));
    list(&node, &[ORIGINAL, "A,2021-01-01,2020-01-01,75,"]);
    for (cell, expected) in [(50, 75), (75, 75), (80, 80)] {
        import(&node, "policies", format!("ID,Start,Limit\nA,2020-01-01,{cell}").as_bytes());
        assert_eq!(terms(&node), json!([50, { "2021-01-01": { "limit": expected } }]));
    }
}

#[test]
fn rows_that_cannot_be_amendments_are_reported() {
    let node = TestNode::start();
    for (row, problem) in [
        ("B,2021-01-01,,75,", "no such policy to amend"),
        ("B,,2020-01-01,,All", "needs its own row"),
        ("A,2021-01-01,2020-02-02,75,", "cannot change this date"),
        ("A,soon,,75,", "not a valid date"),
        ("A,2021-01-01,,,", "has no values"),
    ] {
        let report = list(&node, &[ORIGINAL, row]);
        assert!(messages(&report).concat().contains(problem), "{report}");
        assert_eq!(terms(&node), json!(["50", null]));
    }
}

#[test]
fn under_required_approval_each_change_is_reported_as_pending() {
    let node = TestNode::start();
    list(&node, &[ORIGINAL, "B,,2020-01-01,,"]);
    json(&node, "PATCH /v1/policy-settings", r#"{"require_approval": true}"#);
    let report = list(&node, &[ORIGINAL, "A,2021-01-01,,75,", "C,,2020-01-01,,"]);
    assert_eq!(messages(&report).concat().matches("is pending").count(), 3, "{report}");
    assert_eq!([&report["canceled"], &report["pending_cancellations"]], [0, 1]);
}

#[test]
fn an_unknown_office_is_refused_with_the_valid_names() {
    let node = TestNode::start();
    for (name, hint) in [("denver", "did you mean \"Denver\"?"), ("Reno", "the offices are \"")] {
        let file = format!("ID,Start,Offices\nA,2020-01-01,{name}");
        let message = messages(&import(&node, "policies", file.as_bytes())).concat();
        assert!(message.starts_with("\"offices\": ") && message.contains(hint), "{message}");
    }
}
