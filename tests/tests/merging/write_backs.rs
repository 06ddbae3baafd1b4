//! Deliveries that are posted back to the API, and loops among publications without a base.
#![allow(clippy::unwrap_used)]

use std::sync::mpsc;
use std::time::Duration;

use fasti_tests::mocks::Responder;
use fasti_tests::{Cluster, fasti};
use serde_json::{Value, json};

fn publication(kind: &str, mut payload: Value) -> Value {
    payload["policy_id"] = json!("A");
    json!({ "type": kind, "payload": payload })
}

#[test]
fn a_delivery_in_either_format_can_be_posted_back() {
    for (format, record) in
        [("plain", "/payload"), ("cloudevents", "/data"), ("cloudevents", "/data/fasti:payload")]
    {
        let cluster = Cluster::found(&fasti(), "Denver").unwrap();
        let (node, (sender, deliveries)) = (&cluster.nodes[0], mpsc::channel());
        let receiver = Responder::start(move |_, body| {
            let _ = sender.send(serde_json::from_str::<Value>(body).unwrap());
            (200, String::new())
        })
        .unwrap();
        node.call(&[
            "system",
            "add",
            "CRM",
            &receiver.url(),
            "--kind",
            "webhook",
            "--format",
            format,
        ])
        .unwrap();
        let post = |body: &Value| node.api().send("POST", "/v1/publish", body).unwrap();
        let terms = || node.api().event("policy-A").unwrap().unwrap()["fasti:policy"].take();
        let fields = json!({"start_date": "2090-04-01", "budget": 1, "state": "Colorado"});
        post(&publication("policy_start", fields));
        let mut delivery = deliveries.recv_timeout(Duration::from_secs(60)).unwrap();
        let mut raised = post(&publication("policy_update", json!({"budget": 2})));
        // An echo has the same result, but no effects.
        raised.as_object_mut().unwrap().remove("effects").unwrap();
        assert_eq!(post(&delivery), raised);

        crate::calendar_sync::delivers_all(node);
        for day in ["2090-05-01", "2090-06-01", "2090-04-01"] {
            delivery.pointer_mut(record).unwrap()["start_date"] = json!(day);
            // The system has confirmed a newer delivery, so a return to this one's value may be a stale record.
            match (day, &post(&delivery)["warnings"]) {
                ("2090-04-01", warnings) => assert!(warnings.to_string().contains("this undid")),
                (_, warnings) => assert_eq!(*warnings, Value::Null),
            }
            assert_eq!(terms()["start"], day);
            assert_eq!(terms()["payload"], json!({"budget": 2, "state": "Colorado"}));
        }
        let event = if format == "plain" { "/event" } else { "/data/event" };
        delivery.pointer_mut(event).unwrap()["title"] = json!("Edited");
        assert!(post(&delivery)["warnings"].to_string().contains("read-only"));
        delivery["base"] = json!("unknown");
        let headers = [("content-type", "application/json")];
        let refused =
            node.api().ask("POST", "/v1/publish", &headers, &delivery.to_string()).unwrap();
        assert_eq!((refused.status, &refused.body["path"]), (422, &json!("fasti:base")));
    }
}

#[test]
fn policy_show_lists_the_changes_to_a_revoked_policy() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let publish = |budget: u8| {
        let body =
            publication("policy_start", json!({"start_date": "2090-04-01", "budget": budget}));
        node.api().send("POST", "/v1/publish", &body).unwrap();
    };
    let run = |command: &str| node.call(&["policy", command, "A"]).unwrap();
    node.call(&["policy", "four-eyes", "off"]).unwrap();
    publish(1);
    run("approve");
    assert!(!run("revoke").contains("changed"));
    publish(8);
    for shown in ["show", "propose"].map(run) {
        assert!(shown.contains("budget: adopted 1, now 8"), "{shown}");
    }
}

#[test]
fn a_loop_without_bases_is_named_in_the_response_and_by_doctor() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let api = cluster.nodes[0].api();
    let warns = |month: u8| {
        let day = format!("2090-{month:02}-01");
        let body = publication("policy_start", json!({ "start_date": day }));
        let response = api.send("POST", "/v1/publish", &body).unwrap();
        assert_eq!(api.event("policy-A").unwrap().unwrap()["fasti:policy"]["start"], day);
        response["warnings"].to_string().contains("sync loop")
    };
    let check = || {
        let report = api.get("/v1/doctor").unwrap();
        let mut checks = report["checks"].as_array().unwrap().iter();
        checks.find(|check| check["id"] == "sync_loops").unwrap().clone()
    };
    // Neither many changes nor repeats without effect are a loop.
    assert!(!(1..=8).chain([8; 6]).any(warns));
    assert_eq!(check()["status"], "ok");
    assert_eq!([7, 8, 7, 8].map(warns), [false, false, false, true]);
    assert_eq!(check()["status"], "warning");
    assert!(check()["summary"].as_str().unwrap().ends_with(": A."));
}

#[test]
fn the_proposer_of_a_change_to_a_superseded_policy_is_not_listed_as_its_signer() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let publish = |mut payload: Value| {
        payload["fasti:review"] = json!("proposal");
        let body = json!({"type": "policy_start", "payload": payload});
        cluster.wait_until_equal().unwrap();
        cluster.nodes[1].api().send("POST", "/v1/publish", &body).unwrap();
        cluster.wait_until_equal().unwrap();
    };
    let run = |args: &[&str]| cluster.nodes[0].call(args).unwrap();
    publish(json!({"policy_id": "A", "start_date": "2020-01-01"}));
    run(&["policy", "approve", "A"]);
    publish(json!({"policy_id": "B", "start_date": "2090-01-01", "fasti:replaces": "A"}));
    run(&["policy", "approve", "B"]);
    publish(json!({"policy_id": "A", "start_date": "2020-02-01"}));
    let list = run(&["policy", "list"]);
    assert!(list.contains("approved, change pending") && !list.contains("Boston"), "{list}");
}
