//! The attempt log, in the API, the CLI and `doctor`.
#![allow(missing_docs, clippy::unwrap_used)]

use std::sync::{Arc, Mutex};

use fasti_tests::mocks::Responder;
use fasti_tests::{Cluster, Dav, Node, closed_origin, fasti, refuses, says, wait_for};
use serde_json::{Value, json};

const PATH: &str = "/v1/subscriptions/CRM/attempts";
const PLAIN: &[&str] = &["--format", "plain"];
const ACCEPTS_ERRORS: &[&str] = &["--format", "plain", "--option", "accept_errors=true"];

/// Subscribes a receiver that gives these responses, and then 200. Also returns the versions that it was sent.
fn subscribe(
    node: &Node,
    options: &[&str],
    responses: &'static [(u16, &str)],
) -> (Responder, Arc<Mutex<Vec<Value>>>) {
    let versions = Arc::<Mutex<Vec<Value>>>::default();
    let received = Arc::clone(&versions);
    let receiver = Responder::start(move |_, request| {
        let mut received = received.lock().unwrap();
        let (status, body) = responses.get(received.len()).unwrap_or(&(200, r#"{"status": "ok"}"#));
        received.push(serde_json::from_str::<Value>(request).unwrap()["version"].take());
        (*status, (*body).to_owned())
    })
    .unwrap();
    let add = ["system", "add", "CRM", &receiver.url(), "--kind", "webhook"];
    node.call(&[&add, options].concat()).unwrap();
    (receiver, versions)
}

fn attempts(node: &Node, query: &str) -> Vec<Value> {
    serde_json::from_value(node.api().get(&format!("{PATH}?{query}")).unwrap()["attempts"].take())
        .unwrap()
}

fn wait_for_confirmations(node: &Node, count: u64) {
    let confirmed =
        || Ok(node.api().get("/v1/subscriptions/CRM")?["confirmed"].as_u64() >= Some(count));
    wait_for("confirmations", confirmed).unwrap();
}

fn diagnosis(node: &Node) -> Value {
    let report = node.api().get("/v1/doctor").unwrap();
    let mut checks = report["checks"].as_array().unwrap().iter();
    checks.find(|check| check["id"] == "flagged_deliveries").unwrap().clone()
}

#[test]
fn each_attempt_is_listed_with_its_result() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let node = &cluster.nodes[1];
    let (_receiver, versions) =
        subscribe(node, PLAIN, &[(500, ""), (200, r#"{"applied": 1}"#), (204, "")]);
    cluster.nodes[0].api().publish("A", "2090-04-01", "Youth").unwrap();
    wait_for_confirmations(node, 1);
    let log = attempts(node, "uid=policy-A");
    let column =
        |name: &str| log.iter().rev().map(|attempt| attempt[name].clone()).collect::<Value>();
    assert_eq!(column("status"), json!(["failed", "failed", "confirmed"]));
    assert_eq!(column("http_status"), json!([500, 200, 204]));
    assert_eq!(
        column("error"),
        json!(["Internal Server Error", "the system reports an older version", null])
    );
    assert_eq!(column("version"), json!(*versions.lock().unwrap()));
    assert!(log[2]["time"].as_i64() < log[0]["time"].as_i64() && log[0]["duration_ms"].is_u64());
    assert_eq!(diagnosis(node)["status"], "ok");

    let first = node.api().get(&format!("{PATH}?limit=2")).unwrap();
    assert_eq!(first["attempts"], json!(log[..2]));
    // The log outlives an edit, and new attempts do not shift the next page.
    node.call(&["system", "edit", "CRM", "--url", &closed_origin(), "--from", "now"]).unwrap();
    node.api().publish("B", "2090-04-01", "Seniors").unwrap();
    wait_for("a failure", || Ok(!attempts(node, "uid=policy-B").is_empty())).unwrap();
    assert_eq!(attempts(node, "")[0]["error"], "connection refused");
    assert_eq!(attempts(node, &format!("after={}", first["next"].as_str().unwrap())), log[2..]);

    let table = says(node.dir(), &["system", "attempts", "CRM", "--errors", "--event", "policy-A"]);
    assert_eq!(table.lines().count(), 3, "{table}");
    assert!(table.contains("Internal Server Error (confirmed since)"), "{table}");
    assert!(
        says(node.dir(), &["system", "attempts", "CRM", "--limit", "1"]).contains("raise --limit")
    );
    node.call(&["system", "remove", "CRM"]).unwrap();
    refuses(node.dir(), &["system", "attempts", "CRM"], "CRM");
}

#[test]
fn an_error_in_a_2xx_response_is_retried_unless_the_version_is_applied() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let responses = &[
        (200, r#"{"status": "error", "message": "database is locked"}"#),
        (200, r#"{"status": "ERROR", "applied": 1}"#),
        (200, r#"{"status": "error", "applied": "9007199254740991"}"#),
    ];
    let _receiver = subscribe(node, PLAIN, responses);
    node.api().publish("A", "2090-04-01", "Youth").unwrap();
    wait_for_confirmations(node, 1);

    let log = attempts(node, "");
    let statuses: Vec<&Value> = log.iter().rev().map(|attempt| &attempt["status"]).collect();
    assert_eq!(statuses, ["failed", "failed", "confirmed"]);
    assert_eq!(log[2]["error"], "the response body reports an error");
}

#[test]
fn a_sign_in_page_is_retried_until_the_receiver_answers() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let _receiver = subscribe(node, PLAIN, &[(200, "<!DOCTYPE html><title>Sign in</title>")]);
    node.api().publish("A", "2090-04-01", "Youth").unwrap();
    wait_for_confirmations(node, 1);

    let log = attempts(node, "");
    assert_eq!([&log[1]["status"], &log[0]["status"]], ["failed", "confirmed"]);
    assert_eq!(log[1]["error"], "the response body is a web page or a feed");
    assert_eq!(log[1]["http_status"], 200);
}

#[test]
fn an_accepted_error_is_flagged_until_the_event_is_confirmed() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let _receiver = subscribe(node, ACCEPTS_ERRORS, &[(200, r#"{"status": "error"}"#)]);
    node.api().publish("A", "2090-04-01", "Youth").unwrap();
    wait_for_confirmations(node, 1);
    let start = |number| json!({ "type": "policy_start", "payload": { "policy_id": format!("P{number}"), "start_date": "2090-04-01" } });
    node.api().send("POST", "/v1/publish", &(0..120).map(start).collect()).unwrap();
    wait_for_confirmations(node, 121);

    let log = attempts(node, "");
    assert_eq!(log.len(), 101);
    assert_eq!([&log[100]["uid"], &log[100]["status"]], ["policy-A", "flagged"]);
    let warning = diagnosis(node);
    assert!(
        warning["status"] == "warning" && warning["summary"].to_string().contains("CRM"),
        "{warning}"
    );

    node.call(&["system", "replay", "CRM", "--since", "beginning"]).unwrap();
    wait_for("the warning to end", || Ok(diagnosis(node)["status"] == "ok")).unwrap();
    assert_eq!(attempts(node, "errors=true")[0]["resolved"], true);
}

#[test]
fn nothing_of_an_erased_event_is_listed() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let _receiver = subscribe(
        node,
        ACCEPTS_ERRORS,
        &[(422, "no Kim"), (200, r#"{"status": "error", "applied": "Kim"}"#)],
    );
    node.api().publish("Kim", "2090-04-01", "Leave for Kim").unwrap();
    wait_for_confirmations(node, 1);
    assert_eq!(attempts(node, "")[0]["title"], "Leave for Kim");
    node.call(&["event", "erase", "policy-Kim", "--yes"]).unwrap();
    wait_for_confirmations(node, 2);
    let log = json!(attempts(node, "")).to_string();
    assert!(log.contains("flagged") && !log.contains("Kim"), "{log}");
}

#[test]
fn other_users_see_neither_confidential_events_nor_private_titles() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let _receiver = subscribe(node, &["--option", "private=true"], &[]);
    let [ann, bob] = ["ann", "bob"].map(|name| Dav::of(node, name).unwrap());
    for (uid, class) in [("hearing", "CONFIDENTIAL"), ("visit", "PRIVATE")] {
        let event = format!(
            "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:{uid}\r\nCLASS:{class}\r\nSUMMARY:Lawyer\r\n\
             DTSTART:20900401T090000Z\r\nRRULE:FREQ=WEEKLY\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
        );
        ann.write(&format!("{uid}.ics"), &event).unwrap();
    }
    wait_for_confirmations(node, 2);
    let read = |user: &Dav, query: &str| user.at(PATH).request("GET", query, &[], "").unwrap().body;
    assert!(read(&ann, "?uid=hearing").contains("Lawyer"));
    let assert_hidden = || {
        let log = read(&bob, "");
        assert!(
            log.contains("visit") && !log.contains("hearing") && !log.contains("Lawyer"),
            "{log}"
        );
        assert_eq!(log, read(&bob, "?uid=visit"));
        assert_eq!(read(&bob, "?uid=hearing"), read(&bob, "?uid=unknown"));
    };
    assert_hidden();
    ann.delete("hearing.ics").unwrap();
    assert_hidden();
}
