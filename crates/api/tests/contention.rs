//! Work on one policy's history holds up no other user.

use std::thread;

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

/// Only the policy's earlier versions have it.
const OLD_WORDING: &str = "by carrier pigeon";

/// The reads behind another user's calendar, duties and lists.
const EVERYDAY_READS: [&str; 6] = [
    "/v1/events?expand=true&from=2020-01-01&to=2020-01-03",
    "/v1/events?expand=true&from=2020-01-01&to=2020-02-01",
    "/v1/policy-spans?from=2020-01-01&to=2020-02-01",
    "/v1/duties",
    "/v1/policies",
    "/v1/report?schedule=true&format=csv",
];

#[test]
fn other_users_are_served_while_a_history_is_being_read() {
    let node = TestNode::start();
    let office = User::office(&node);
    let [ann, bob, lee] = ["ann", "bob", "lee"].map(|name| office.add(name, "editor"));
    let kim = office.add("kim", "approver");
    let old_text = format!("Claims are sent {OLD_WORDING}.");
    let text = "Claims are sent by mail.";

    ann.publish("P", json!({ "start_date": "2020-01-01", "description": old_text }));
    ann.publish("P", json!({ "description": text }));
    kim.ok("POST /v1/policies/P/approve?confirm=true", json!({}));
    // Bob discards Ann's change. Only the history shows that, and her duties must tell her.
    ann.publish("P", json!({ "description": old_text }));
    bob.publish("P", json!({ "description": text }));
    // The duties' index passes over the new entries once.
    assert_eq!(lee.duties(), "");

    let history_reads =
        ["/v1/duties", "/v1/events/policy-P/history", "/v1/report", "/v1/report?format=html"];
    for (number, path) in history_reads.into_iter().enumerate() {
        thread::scope(|scope| {
            let pause = node.pause_read_of(OLD_WORDING);
            let paused = scope.spawn(|| status(&ann, path));
            assert!(pause.wait(), "{path} reads no earlier version");

            // A new policy makes the next request update the duties' index, under its lock.
            lee.publish(&format!("NEW-{number}"), json!({ "start_date": "2020-01-01" }));
            for other in EVERYDAY_READS {
                assert_eq!([status(&lee, other), status(&kim, other)], [200; 2], "{other}");
            }

            assert!(!paused.is_finished(), "{path}");
            drop(pause);
            assert_eq!(paused.join().unwrap(), 200, "{path}");
        });
    }
    assert_eq!(ann.duties(), "revise P");
}

fn status(user: &User<'_>, path: &str) -> u16 {
    user.send(&format!("GET {path}"), Value::Null).status
}
