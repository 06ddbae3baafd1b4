//! Feature level 4 on real nodes: merged values, the author's time, and rejected passages.
#![allow(clippy::unwrap_used)]

mod stored;

use std::sync::mpsc;
use std::time::Duration;

use fasti_tests::mocks::Responder;
use fasti_tests::{Cluster, Node, fasti, wait_for};
use jiff::Timestamp;
use serde_json::{Value, json};

fn publish(node: &Node, kind: &str, mut payload: Value) {
    payload["policy_id"] = json!("A");
    node.api().send("POST", "/v1/publish", &json!({"type": kind, "payload": payload})).unwrap();
}

fn terms(node: &Node, day: &str) -> Value {
    node.api().get(&format!("/v1/policies/A/terms?on={day}")).unwrap()["payload"].take()
}

#[test]
fn a_write_back_that_waited_in_a_queue_merges_and_loses_only_what_clashes() {
    let mut cluster = Cluster::of(&fasti(), &["Hub", "Erie"]).unwrap();
    let (sender, deliveries) = mpsc::channel();
    let receiver = Responder::start(move |_, body| {
        let _ = sender.send(serde_json::from_str::<Value>(body).unwrap());
        (200, String::new())
    })
    .unwrap();
    let subscribe =
        ["subscription", "add", "CRM", &receiver.url(), "--kind", "webhook", "--format", "plain"];
    cluster.nodes[1].call(&subscribe).unwrap();
    let next = || deliveries.recv_timeout(Duration::from_secs(60)).unwrap();
    let first = json!({"start_date": "2090-04-01", "description": "Pay 5. Ask HR.", "tags": ["a"]});
    publish(&cluster.nodes[0], "policy_start", first);
    let mut record = next();
    cluster.wait_until_equal().unwrap();

    // Erie's system edits while its node is down, and Hub edits later.
    cluster.nodes[1].stop().unwrap();
    let edited = Timestamp::now();
    for (name, value) in [
        ("start_date", json!("2090-05-01")),
        ("description", json!("Pay 6. Ask HR.")),
        ("tags", json!(["a", "b"])),
    ] {
        record["payload"][name] = value;
    }
    record["time"] = json!(edited.to_string());
    wait_for("a later millisecond", || {
        Ok(Timestamp::now().as_millisecond() > edited.as_millisecond())
    })
    .unwrap();
    let newer =
        json!({"start_date": "2090-06-01", "description": "Pay 5. Ask Legal.", "tags": ["a", "c"]});
    publish(&cluster.nodes[0], "policy_update", newer);
    cluster.nodes[0].stop().unwrap();
    cluster.nodes[1].start().unwrap();
    // A queue forwards only the record and its time.
    let queued = json!({"type": "policy_update", "payload": record["payload"], "base": record["base"], "time": record["time"]});
    cluster.nodes[1].api().send("POST", "/v1/publish", &queued).unwrap();
    let own = std::iter::repeat_with(next).find(|one| one["payload"]["start_date"] == "2090-05-01");
    let changed: Timestamp = own.unwrap()["changed"].as_str().unwrap().parse().unwrap();
    assert_eq!(changed.as_microsecond(), edited.as_microsecond());
    cluster.nodes[0].start().unwrap();
    cluster.wait_until_equal().unwrap();

    for node in &cluster.nodes {
        let terms = terms(node, "2090-06-01");
        assert_eq!(
            json!([terms["start_date"], terms["description"], terms["tags"]]),
            json!(["2090-06-01", "Pay 6. Ask Legal.", ["a", "c", "b"]])
        );
        let conflicts = node.api().get("/v1/conflicts").unwrap()["conflicts"].take();
        assert_eq!(
            Vec::from_iter(conflicts.as_array().unwrap().iter().map(|one| &one["kind"])),
            ["time"]
        );
    }
}

#[test]
fn a_rejected_passage_does_not_come_into_force_with_a_later_amendment() {
    let cluster = Cluster::of(&fasti(), &["Hub", "Boston"]).unwrap();
    let [hub, boston] = [&cluster.nodes[0], &cluster.nodes[1]];
    publish(
        hub,
        "policy_start",
        json!({"start_date": "2090-01-01", "description": "Meals: $50. Mileage: 60 cents."}),
    );
    hub.call(&["policy", "four-eyes", "off"]).unwrap();
    hub.call(&["policy", "approve", "A"]).unwrap();
    cluster.wait_until_equal().unwrap();
    let amended = |text: &str| json!({"description": text});
    let maria = json!({"2090-03-01": amended("Meals: $50. Mileage: 70 cents.")});
    // Like the web UI, Dana's edit carries her change into Maria's amendment.
    let dana = json!({"2090-02-01": amended("Meals: $60. Mileage: 60 cents."), "2090-03-01": amended("Meals: $60. Mileage: 70 cents.")});
    for amendments in [maria, dana] {
        publish(boston, "policy_update", json!({"fasti:amendments": amendments}));
    }
    cluster.wait_until_equal().unwrap();
    hub.call(&["policy", "reject", "A", "--only", "2090-02-01", "--reason", "Over budget"])
        .unwrap();
    hub.call(&["policy", "approve", "A", "--yes"]).unwrap();
    cluster.wait_until_equal().unwrap();
    assert_eq!(terms(boston, "2090-03-01")["description"], "Meals: $50. Mileage: 70 cents.");
}
