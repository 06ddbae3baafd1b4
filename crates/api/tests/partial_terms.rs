//! A publication that gives a part of a term changes only that part. It neither adopts nor drops a colleague's pending one.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;
use crate::documents::upload;

fn start(user: &User<'_>, documents: Value) {
    let meeting = json!({ "rule": "FREQ=DAILY", "time": "09:00", "timeZone": "America/Denver", "duration": "PT1H" });
    user.publish("A", json!({ "start_date": "2090-01-01", "fasti:meeting": meeting, "fasti:documents": documents }));
}

fn terms_on(user: &User<'_>, day: &str) -> Value {
    user.get(&format!("/v1/policies/A/terms?on={day}"))["payload"].take()
}

fn document_names(user: &User<'_>, day: &str) -> Value {
    let terms = terms_on(user, day);
    terms["fasti:documents"].as_array().unwrap().iter().map(|file| file["name"].clone()).collect()
}

fn skip(day: &str) -> Value {
    json!({ "except": { "add": [day] } })
}

#[test]
fn a_new_document_leaves_a_colleagues_pending() {
    let node = TestNode::start();
    let office = User::office(&node);
    let [ana, bo, kim] = ["ana", "bo", "kim"].map(|name| office.add(name, "approver"));
    let [rules, annex, form, july] =
        ["rules", "annex", "form", "july"].map(|name| upload(&node, name, name).json());
    start(&office, json!([rules]));
    office
        .publish("A", json!({ "fasti:from": "2090-07-01", "fasti:documents": { "add": [july] } }));

    ana.publish("A", json!({ "fasti:documents": { "add": [annex] }, "fasti:review": "proposal" }));
    bo.publish("A", json!({ "fasti:documents": { "add": [form] } }));
    assert_eq!(document_names(&office, "2090-01-01"), json!(["rules", "form"]));
    assert!(!document_names(&office, "2090-07-01").to_string().contains("annex"));

    // Ana is still the author of the pending document.
    let approve = "POST /v1/policies/A/approve?confirm=true";
    assert_eq!(ana.send(approve, json!({})).status, 403);
    kim.ok(approve, json!({}));
    assert_eq!(document_names(&office, "2090-01-01"), json!(["rules", "annex", "form"]));
    assert_eq!(document_names(&office, "2090-07-01").as_array().unwrap().len(), 4);
}

#[test]
fn a_skipped_day_leaves_a_colleagues_pending() {
    let node = TestNode::start();
    let office = User::office(&node);
    let [ana, bo, kim] = ["ana", "bo", "kim"].map(|name| office.add(name, "approver"));
    let skipped = || terms_on(&office, "2090-01-01")["fasti:meeting"]["except"].take();
    start(&office, json!([]));

    ana.publish("A", json!({ "fasti:meeting": skip("2090-01-05"), "fasti:review": "proposal" }));
    bo.publish("A", json!({ "fasti:meeting": skip("2090-01-09") }));
    assert_eq!(skipped(), json!(["2090-01-09"]));

    let changes = office.get("/v1/policies/A")["pending_changes"].take();
    assert_eq!(changes[0]["by"][0]["person"], "ana", "{changes}");
    kim.ok("POST /v1/policies/A/approve?confirm=true", json!({}));
    assert_eq!(skipped(), json!(["2090-01-05", "2090-01-09"]));
}

#[test]
fn a_day_is_skipped_in_the_period_that_has_its_meeting() {
    let node = TestNode::start();
    let office = User::office(&node);
    start(&office, json!([]));
    office
        .publish("A", json!({ "fasti:from": "2090-07-01", "fasti:meeting": { "time": "10:00" } }));

    office.publish("A", json!({ "fasti:meeting": skip("2090-07-04") }));
    let meeting = |day| terms_on(&office, day)["fasti:meeting"].take();
    assert_eq!(meeting("2090-01-01")["except"], Value::Null);
    assert_eq!(meeting("2090-07-01")["except"], json!(["2090-07-04"]));
    assert_eq!(meeting("2090-07-01")["time"], "10:00");
}

#[test]
fn a_part_that_cannot_apply_is_refused() {
    let node = TestNode::start();
    let office = User::office(&node);
    let rules = upload(&node, "rules", "rules").json();
    start(&office, json!([rules]));
    let missing = json!({ "name": "other", "sha256": "00".repeat(32), "size": 1 });

    for (field, value, words) in [
        ("fasti:documents", json!({ "remove": ["ruels"] }), "no document \"ruels\""),
        ("fasti:documents", json!({ "add": [], "drop": ["rules"] }), "drop"),
        ("fasti:documents", json!({ "add": [missing] }), "other"),
        ("fasti:meeting", skip("2089-01-01"), "no meeting on 2089-01-01"),
        ("fasti:meeting", json!({ "except": { "remove": ["2090-01-05"] } }), "days to add"),
    ] {
        let body =
            json!({ "type": "policy_update", "payload": { "policy_id": "A", field: value } });
        office.send("POST /v1/publish", body).assert_problem(422, "invalid", words);
    }
    assert_eq!(document_names(&office, "2090-01-01"), json!(["rules"]));
}
