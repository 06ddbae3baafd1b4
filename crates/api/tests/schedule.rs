//! A schedule that is longer than one batch of policies.

use fasti_model::command::PLANNED_POLICIES_MAX;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::timeline::{get, send};

const COUNT: usize = 2 * PLANNED_POLICIES_MAX + 2;

fn id(number: usize) -> String {
    format!("P{number:03}")
}

/// Only the last policy has a long title, and only it was in force in 2019.
fn publication(number: usize) -> Value {
    let mut payload =
        json!({ "policy_id": id(number), "title": "Parks", "start_date": "2020-01-01" });
    if number == COUNT - 1 {
        payload["title"] = json!("Parks and recreation");
        payload["start_date"] = json!("2019-01-01");
    }
    json!({ "type": "policy_start", "payload": payload })
}

#[test]
fn a_streamed_schedule_has_one_heading_and_each_policy_once() {
    let node = TestNode::start();
    send(&node, "POST /v1/publish", &(0..COUNT).map(publication).collect());
    let schedule = |query: &str| get(&node, &format!("/v1/report?schedule=true&{query}"));
    let all = Vec::from_iter((0..COUNT).map(id));

    let csv = schedule("format=csv");
    assert_eq!(csv.header("transfer-encoding"), "chunked");
    assert_eq!(Vec::from_iter(csv.text.lines().skip(1).map(|line| &line[..4])), all);

    let text = schedule("format=text").text;
    let mut table = text.lines().skip_while(|line| !line.starts_with("POLICY"));
    let column = table.next().unwrap().find("FIRST DAY").unwrap();
    assert!(table.clone().all(|line| line[column..].starts_with("20")), "{text}");
    assert_eq!(Vec::from_iter(table.map(|line| &line[..4])), all);

    let sparse = schedule("format=csv&on=2019-06-01").text;
    assert_eq!(Vec::from_iter(sparse.lines().skip(1).map(|line| &line[..4])), [id(COUNT - 1)]);
    let empty = schedule("format=text&on=2018-06-01").text;
    assert!(empty.ends_with("\n\nNo approved or published policy applies.\n"), "{empty}");
}
