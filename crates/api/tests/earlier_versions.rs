//! Reading an event as it was, as far as privacy and erasure allow.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

/// The response for each entry in an event's history, as the node's token lists it.
fn versions(office: &User<'_>, reader: &User<'_>, uid: &str) -> Vec<(u16, String)> {
    let history = office.get(&format!("/v1/events/{uid}/history"));
    let read = |edit: &Value| {
        let entry = edit["entry"].as_str().unwrap();
        let got = reader.send(&format!("GET /v1/events/{uid}?as_of={entry}"), Value::Null);
        (
            got.status,
            got.json()["title"]
                .as_str()
                .filter(|_| got.status == 200)
                .unwrap_or_default()
                .to_owned(),
        )
    };
    history["edits"].as_array().unwrap().iter().map(read).collect()
}

fn found(titles: &[&str]) -> Vec<(u16, String)> {
    titles.iter().map(|title| (200, (*title).to_owned())).collect()
}

#[test]
fn every_version_is_readable_until_it_is_private_or_erased() {
    let node = TestNode::start();
    let office = User::office(&node);
    let (kim, rita) = (office.add("kim", "editor"), office.add("rita", "reader"));
    kim.ok("PUT /v1/events/a", json!({ "title": "First", "start": "2030-04-01T09:00:00" }));
    node.boston().patch("a", &json!({ "title": "Second" }));
    kim.ok("PATCH /v1/events/a", json!({ "title": "Third" }));
    assert_eq!(versions(&office, &rita, "a"), found(&["First", "Second", "Third"]));
    assert_eq!(rita.get("/v1/events/a?as_of=2999-01-01"), rita.get("/v1/events/a"));
    for (query, status) in [
        ("2001-01-01", 422),
        (&*"0".repeat(64), 422),
        ("soon", 400),
        ("2999-01-01&version=effective", 400),
    ] {
        assert_eq!(
            rita.send(&format!("GET /v1/events/a?as_of={query}"), Value::Null).status,
            status
        );
    }

    let first = office.get("/v1/events/a/history")["edits"][0]["entry"].take();
    let request = format!("GET /v1/events/a?as_of={}", first.as_str().unwrap());
    for (privacy, status) in [("private", 403), ("secret", 404), ("public", 200)] {
        kim.ok("PATCH /v1/events/a", json!({ "privacy": privacy }));
        let statuses = [&rita, &kim, &office].map(|user| user.send(&request, Value::Null).status);
        assert_eq!(statuses, [status, 200, 200], "{privacy}");
    }
    office.ok("POST /v1/erasures", json!({ "events": ["a"], "keep_present": true }));
    office.send(&request, Value::Null).assert_problem(422, "invalid", "erased");
    assert_eq!(versions(&office, &rita, "a"), found(&["Third"]));
    office.ok("POST /v1/erasures", json!({ "events": ["a"] }));
    assert_eq!(office.send("GET /v1/events/a?as_of=2999-01-01", Value::Null).status, 404);
}

#[test]
fn private_details_and_drafts_stay_hidden() {
    let node = TestNode::start();
    let office = User::office(&node);
    let (kim, rita) = (office.add("kim", "editor"), office.add("rita", "reader"));
    kim.ok(
        "PUT /v1/events/a",
        json!({ "title": "Dentist", "start": "2030-04-01T09:00:00", "privacy": "private" }),
    );
    kim.ok("PATCH /v1/events/a", json!({ "title": "Out", "privacy": "public" }));
    assert_eq!(versions(&office, &rita, "a"), found(&["Busy", "Out"]));

    kim.publish(
        "P",
        json!({ "start_date": "2130-01-01", "title": "Rough", "fasti:review": "draft" }),
    );
    kim.publish("P", json!({ "title": "Final" }));
    office.ok("POST /v1/policies/P/approve?confirm=true", json!({}));
    assert_eq!(versions(&office, &kim, "policy-P"), found(&["Rough", "Final", "Final"]));
    let hidden = (422, String::new());
    assert_eq!(
        versions(&office, &rita, "policy-P"),
        [hidden.clone(), hidden, (200, "Final".into())]
    );
}
