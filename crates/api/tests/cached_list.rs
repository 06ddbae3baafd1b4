//! The list of policies is cached for all users together, and still agrees with each policy's own route.

use fasti_api::testing::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

/// A single policy is never cached, and only it has these members.
const UNLISTED: [&str; 3] = ["reasons", "created_by", "collisions"];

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
    kim.ok("POST /v1/policies/NEW/revoke", json!({}));
    assert_lists_agree(&everyone);
}
