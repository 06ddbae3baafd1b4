//! The list of policies is cached for all users together, and still agrees with each policy's own route.

use std::collections::BTreeMap;

use fasti_model::command::PLANNED_POLICIES_MAX;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

/// A single policy is never cached, and only it has these members.
const UNLISTED: [&str; 5] = ["reasons", "created_by", "collisions", "revision", "rights"];

#[track_caller]
fn assert_lists_agree(users: &[&User<'_>]) {
    for user in users {
        let mut expected = Vec::new();
        for id in ["DRAFT", "NEW", "OLD"] {
            let got = user.send(&format!("GET /v1/policies/{id}"), Value::Null);
            if got.status == 200 {
                let mut policy = got.json();
                policy.as_object_mut().unwrap().retain(|name, _| !UNLISTED.contains(&&**name));
                expected.push(policy);
            }
        }
        assert_eq!(user.get("/v1/policies")["policies"], json!(expected));
    }
}

#[test]
fn each_user_gets_the_current_policies_with_their_own_actions() {
    let node = TestNode::start();
    let office = User::office(&node);
    let reader = office.add("sam", "reader");
    let editor = office.add("bob", "editor");
    let [ann, kim] = ["ann", "kim"].map(|name| office.add(name, "approver"));
    let everyone = [&office, &reader, &editor, &ann, &kim];
    let may_approve = |user: &User<'_>| {
        let list = user.get("/v1/policies?proposed=true");
        list["policies"][0]["may"].as_array().unwrap().contains(&json!("approve"))
    };

    ann.publish("OLD", json!({ "start_date": "2020-01-01", "fee": 1 }));
    ann.publish("DRAFT", json!({ "start_date": "2020-01-01", "fasti:review": "draft" }));
    assert_lists_agree(&everyone);

    kim.ok("POST /v1/policies/OLD/approve", json!({}));
    ann.publish("NEW", json!({ "start_date": "2021-01-01", "fasti:review": "proposal" }));
    assert_lists_agree(&everyone);
    assert_eq!([&editor, &ann, &kim].map(may_approve), [false, false, true]);

    office.ok("PUT /v1/four-eyes", json!({ "on": false }));
    assert_eq!([&editor, &ann, &kim].map(may_approve), [false, true, true]);

    // The predecessor changes without an entry of its own.
    kim.ok("POST /v1/policies/NEW/approve", json!({ "supersedes": ["OLD"] }));
    assert_lists_agree(&everyone);
    ann.publish("NEW", json!({ "start_date": "2022-01-01" }));
    assert_lists_agree(&everyone);
    kim.ok("POST /v1/policies/NEW/approve", json!({}));
    assert_lists_agree(&everyone);
    kim.ok("POST /v1/policies/NEW/revoke?confirm=true", json!({}));
    assert_lists_agree(&everyone);
}

/// Checks the whole list, its pages of seven and the schedule against the titles by policy ID.
#[track_caller]
fn assert_titles(office: &User<'_>, titles: &BTreeMap<String, String>) {
    let titles_in = |list: &Value| {
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let policies = list["policies"].as_array().unwrap().iter();
        Vec::from_iter(policies.map(|policy| (text(&policy["policy"]), text(&policy["title"]))))
    };
    let expected = Vec::from_iter(titles.clone());
    assert_eq!(titles_in(&office.get("/v1/policies")), expected);

    let mut after = String::new();
    for wanted in expected.chunks(7) {
        let page = office.get(&format!("/v1/policies?limit=7&after={after}"));
        assert_eq!(titles_in(&page), wanted);
        after = page["next"].as_str().unwrap_or_default().to_owned();
    }

    let schedule = office.send("GET /v1/report?schedule=true&format=csv", Value::Null).text;
    let rows = Vec::from_iter(schedule.lines().skip(1));
    assert_eq!(rows.len(), expected.len());
    for (row, (id, title)) in rows.iter().zip(&expected) {
        assert!(row.starts_with(&format!("{id},")) && row.contains(title), "{row}");
    }
}

#[test]
fn a_long_list_shows_the_policies_that_were_added_or_edited_since_its_first_read() {
    let node = TestNode::start();
    let office = User::office(&node);
    let mut titles = BTreeMap::new();
    let mut publish = |numbers: Vec<usize>, title: &str| {
        let mut publications = Vec::new();
        for number in numbers {
            let id = format!("P{number:03}");
            let payload = json!({ "policy_id": id, "title": title, "start_date": "2020-01-01" });
            publications.push(json!({ "type": "policy_start", "payload": payload }));
            titles.insert(id, title.to_owned());
        }
        office.ok("POST /v1/publish", publications.into());
        assert_titles(&office, &titles);
    };

    // Even numbers, for more than two batches.
    let end = 4 * PLANNED_POLICIES_MAX + 10;
    publish((2..end).step_by(2).collect(), "Parks");
    // New policies: the first, the last, and some around the end of the first batch.
    let boundary = 2 * PLANNED_POLICIES_MAX;
    publish(vec![1, boundary - 1, boundary + 1, end + 1], "Travel");
    // More edits than a batch has policies.
    publish((1..boundary + 50).collect(), "Fees");
}
