//! `fasti subscription test` with a listener that knows only policies.
#![allow(clippy::unwrap_used)]

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use fasti_tests::mocks::Responder;
use fasti_tests::{Cluster, Node, fasti, refuses, says};
use serde_json::Value;

use super::missing::shows;

/// Reads `payload["policy_id"]`, and responds with 500 if that fails, as Flask does.
struct Listener {
    /// The first day in each payload that it stored.
    stored: Arc<Mutex<Vec<Value>>>,
    is_broken: Arc<AtomicBool>,
    _server: Responder,
}

impl Listener {
    fn subscribe(node: &Node, filter: &[&str]) -> Self {
        let stored = Arc::<Mutex<Vec<Value>>>::default();
        let is_broken = Arc::<AtomicBool>::default();
        let (table, fails) = (Arc::clone(&stored), Arc::clone(&is_broken));
        let server = Responder::start(move |_, request| {
            let payload = serde_json::from_str::<Value>(request).unwrap()["payload"].take();
            if payload["policy_id"].is_null() || fails.load(Ordering::Relaxed) {
                return (500, "Internal Server Error".into());
            }
            table.lock().unwrap().push(payload["start_date"].clone());
            (200, "ok".into())
        })
        .unwrap();

        let add = ["subscription", "add", "CRM", &server.url(), "--format", "plain"];
        says(node.dir(), &[&add, filter].concat());
        Self { stored, is_broken, _server: server }
    }
}

fn run(node: &Node, line: &str) -> String {
    node.call(&line.split(' ').collect::<Vec<_>>()).unwrap()
}

fn state(node: &Node) -> Value {
    node.api().get("/v1/subscriptions/CRM").unwrap()["state"].take()
}

#[test]
fn a_listener_that_needs_a_policy_fails_its_test_only_if_it_is_broken() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let listener = Listener::subscribe(node, &[]);
    assert!(run(node, "subscription test CRM").contains("no real delivery"));
    assert_eq!(state(node), "active");

    run(node, "policy publish policy_start --policy P --start 2090-04-01");
    shows(node, "status --policy P", "1 of 1 system");
    assert!(run(node, "subscription test CRM").contains("confirmation of a real delivery"));
    run(node, "subscription check CRM");
    assert_eq!(state(node), "active");
    assert_eq!(*listener.stored.lock().unwrap(), ["2090-04-01"; 3]);

    listener.is_broken.store(true, Ordering::Relaxed);
    refuses(node.dir(), &["subscription", "test", "CRM"], "a real delivery failed too");
    assert_eq!(state(node), "failing");

    listener.is_broken.store(false, Ordering::Relaxed);
    run(node, "subscription test CRM");
    assert_eq!(state(node), "active");
}

#[test]
fn a_test_sends_no_change_that_the_filter_left_out() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let listener = Listener::subscribe(node, &["--types", "policy_start"]);
    run(node, "policy publish policy_start --policy P --start 2090-04-01");
    shows(node, "status --policy P", "1 of 1 system");
    run(node, "policy publish policy_update --policy P --start 2090-08-01");
    shows(node, "subscription deliveries", "behind");

    run(node, "subscription test CRM");
    assert_eq!(*listener.stored.lock().unwrap(), ["2090-04-01"]);
}

#[test]
fn a_test_repeats_no_event_that_the_subscription_has_stopped_taking() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let requests = Arc::<Mutex<Vec<Value>>>::default();
    let log = Arc::clone(&requests);
    let server = Responder::start(move |_, request| {
        let kind = serde_json::from_str::<Value>(request).unwrap()["type"].take();
        let status = if kind == "fasti_test" { 500 } else { 200 };
        log.lock().unwrap().push(kind);
        (status, String::new())
    })
    .unwrap();
    run(
        node,
        &format!("subscription add CRM {} --format plain --types event_update", server.url()),
    );
    let lunch = serde_json::json!({ "title": "Lunch", "start": "2090-04-01T12:00:00" });
    node.api().send("PUT", "/v1/events/lunch", &lunch).unwrap();
    shows(node, "subscription deliveries --status confirmed", "CRM lunch");

    run(node, "subscription edit CRM --types policy_start");
    run(node, "subscription test CRM");
    assert_eq!(*requests.lock().unwrap(), ["event_update", "fasti_test"]);
}
