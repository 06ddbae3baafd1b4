//! A name in another letter case creates no second policy, calendar, office or room unasked.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::Got;
use crate::common::user::User;

fn start(id: &str, first_day: &str) -> Value {
    json!({ "type": "policy_start", "payload": { "policy_id": id, "start_date": first_day } })
}

fn names(user: &User<'_>, list: &str, member: &str) -> Value {
    let page = user.get(&format!("/v1/{list}"));
    page[list].as_array().unwrap().iter().map(|item| item[member].clone()).collect()
}

#[track_caller]
fn assert_asks(got: &Got, existing: &str) {
    got.assert_problem(409, "needs-confirmation", &format!("{existing:?}"));
    assert_eq!(got.json()["warning_codes"], json!(["duplicate_name"]));
}

#[test]
fn a_policy_id_in_another_case_needs_a_confirmation_and_both_then_work() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let token = operator.ok("POST /v1/tokens", json!({ "name": "core", "scope": "publisher" }));
    let authorization = format!("Bearer {}", token["token"].as_str().unwrap());
    let publisher = User { node: &node, authorization };

    for (user, first, second) in [(&operator, "ÖB1", "öb1"), (&publisher, "HR-1", "Hr-1")] {
        user.ok("POST /v1/publish", start(first, "2090-01-01"));
        let before = names(&operator, "policies", "policy");
        assert_asks(&user.send("POST /v1/publish", start(second, "2090-02-01")), first);
        assert_eq!(names(&operator, "policies", "policy"), before);

        user.ok("POST /v1/publish?confirm=true", start(second, "2090-02-01"));
        for (id, day) in [(first, "2090-03-01"), (second, "2090-04-01")] {
            let moved = user.ok("POST /v1/publish", start(id, day));
            assert!(moved["warnings"][0].is_null(), "{moved}");
        }
    }
    assert_eq!(names(&operator, "policies", "policy"), json!(["HR-1", "Hr-1", "ÖB1", "öb1"]));
    operator.ok("POST /v1/publish", start("hr-10", "2090-01-01"));
}

#[test]
fn a_batch_does_not_create_one_policy_in_two_spellings() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let batch = json!([start("HR-1", "2090-01-01"), start("hr-1", "2090-02-01")]);
    let got = operator.send("POST /v1/publish", batch);
    assert!(got.text.contains("needs-confirmation"), "{}", got.text);
    assert_eq!(names(&operator, "policies", "policy"), json!(["HR-1"]));
}

#[test]
fn a_calendar_gets_another_ones_name_only_on_purpose() {
    let node = TestNode::start();
    let operator = User::office(&node);
    operator.ok("PATCH /v1/calendars/sales", json!({ "title": "Sales Team" }));
    let before = names(&operator, "calendars", "id");

    for title in ["sales team", "SALES"] {
        assert_asks(&operator.send("PATCH /v1/calendars/new", json!({ "title": title })), "sales");
    }
    let made = operator.request("MKCALENDAR /dav/calendars/Sales/", &[], "");
    assert!((400..500).contains(&made.status), "{} {}", made.status, made.text);
    assert_eq!(names(&operator, "calendars", "id"), before);

    operator.ok("PATCH /v1/calendars/new?confirm=true", json!({ "title": "sales team" }));
    // A form sends the title again with each change.
    operator.ok("PATCH /v1/calendars/sales", json!({ "title": "Sales Team", "color": "#1a73e8" }));
}

#[test]
fn a_room_in_another_case_is_refused() {
    let node = TestNode::start();
    let operator = User::office(&node);
    operator.ok("POST /v1/resources", json!({ "name": "Hall" }));
    let second = operator.send("POST /v1/resources", json!({ "name": "hall" }));
    second.assert_problem(422, "invalid", "\"Hall\" already exists");

    operator.ok("PATCH /v1/resources/Hall", json!({ "name": "HALL" }));
    assert_eq!(names(&operator, "resources", "name"), json!(["HALL"]));
}
