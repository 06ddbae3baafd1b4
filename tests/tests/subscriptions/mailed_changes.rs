//! Each recipient of a policy or a meeting is mailed its changes.
#![allow(clippy::unwrap_used)]

use fasti_tests::mocks::SmtpSink;
use fasti_tests::{Cluster, Node, fasti, wait_for};
use serde_json::{Value, json};

fn subscribe(node: &Node, options: &[&str]) -> SmtpSink {
    let server = SmtpSink::start().unwrap();
    let add = ["subscription", "add", "Mail", &server.url(), "--option", "from=fasti@example.org"];
    node.call(&[&add, options].concat()).unwrap();
    server
}

/// Waits until the last of this many messages has these words.
fn wait_for_mail(server: &SmtpSink, count: usize, words: &str) {
    wait_for(words, || Ok(server.count() >= count)).unwrap();
    let all = server.invitations();
    assert_eq!(all.len(), count, "{all:?}");
    let unfolded = all[count - 1].replace("\r\n ", "").replace("\n ", "");
    assert!(unfolded.contains(words), "expected {words:?} in {unfolded}");
}

#[test]
fn a_list_follows_a_policy_that_has_no_last_day() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let server = subscribe(&cluster.nodes[1], &["--option", "to=staff@example.org"]);
    let publish = |kind: &str, payload: Value| {
        let body = json!({ "type": kind, "payload": payload });
        cluster.nodes[0].api().send("POST", "/v1/publish", &body).unwrap();
    };

    let ended = json!({ "policy_id": "OLD", "start_date": "2020-01-01", "end_date": "2020-12-31" });
    publish("policy_start", ended);
    publish("policy_start", json!({ "policy_id": "TRV", "start_date": "2020-01-01", "meals": 30 }));
    wait_for_mail(&server, 1, "meals: 30");
    publish("policy_update", json!({ "policy_id": "TRV", "meals": 40 }));
    wait_for_mail(&server, 2, "meals: 40");
    publish("policy_update", json!({ "policy_id": "TRV", "description": "Keep receipts." }));
    wait_for_mail(&server, 3, "Keep receipts.");
    publish("policy_cancel", json!({ "policy_id": "TRV" }));
    wait_for_mail(&server, 4, "METHOD:CANCEL");
}

#[test]
fn a_list_learns_that_an_ended_policy_never_applied_to_its_office() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let server = subscribe(&cluster.nodes[1], &["--option", "to=staff@example.org"]);
    let publish = |kind: &str, payload: Value| {
        let body = json!({ "type": kind, "payload": payload });
        cluster.nodes[0].api().send("POST", "/v1/publish", &body).unwrap();
    };

    publish("policy_start", json!({ "policy_id": "TRV", "start_date": "2020-01-01" }));
    wait_for_mail(&server, 1, "METHOD:REQUEST");
    publish("policy_update", json!({ "policy_id": "TRV", "end_date": "2020-12-31" }));
    wait_for_mail(&server, 2, "DTEND;VALUE=DATE:20210101");
    publish("policy_update", json!({ "policy_id": "TRV", "fasti:offices": ["Core"] }));
    wait_for_mail(&server, 3, "METHOD:CANCEL");
}

#[test]
fn guests_learn_that_their_series_has_ended() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let node = &cluster.nodes[0];
    let server = subscribe(node, &[]);
    let save = |rule: Value| {
        let guest = json!({ "sendTo": { "imip": "mailto:kim@example.org" }, "roles": { "attendee": true } });
        let event = json!({
            "title": "Standup", "start": "2020-01-06T09:00:00", "timeZone": "America/Denver", "duration": "PT1H",
            "recurrenceRules": [rule], "participants": { "kim": guest },
        });
        node.api().send("PUT", "/v1/events/standup", &event).unwrap();
    };

    save(json!({ "frequency": "weekly" }));
    wait_for_mail(&server, 1, "FREQ=WEEKLY");
    save(json!({ "frequency": "weekly", "count": 3 }));
    wait_for_mail(&server, 2, "COUNT=3");
}
