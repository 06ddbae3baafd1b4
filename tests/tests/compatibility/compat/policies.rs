//! Policies in every state, with subscriptions and evidence, as an earlier release leaves them.

use fasti_tests::mocks::WebhookSink;
use fasti_tests::{Cluster, Node, wait_for};
use serde_json::{Value, json};

use super::deliveries::drain;
use crate::compatibility::upgrade::does;

/// Each policy's ID and final state.
pub(crate) const POLICIES: [(&str, &str); 5] = [
    ("PUBLISHED", "published"),
    ("APPROVED", "approved"),
    ("WITHDRAWN", "withdrawn"),
    // Its successor starts in 2090.
    ("SUPERSEDED", "approved"),
    ("SUCCESSOR", "approved"),
];

/// The third hold names a policy ID instead of a UID, which Fasti 0.2 stores as typed.
const HOLDS: [(&str, &str); 3] = [
    ("default", "audit"),
    ("--event policy-APPROVED", "lawsuit"),
    ("--event WITHDRAWN", "inquiry"),
];

/// Adds an unfiltered webhook named ERP.
pub(crate) fn subscribe(node: &Node) -> WebhookSink {
    let sink = WebhookSink::start().unwrap();
    let webhook = json!({ "name": "ERP", "callback_url": sink.url() });
    node.api().send("POST", "/v1/subscriptions", &webhook).unwrap();
    sink
}

/// The second office publishes [`POLICIES`], and the first decides on them.
pub(crate) fn publish_and_decide(cluster: &Cluster) {
    let (approver, author) = (&cluster.nodes[0], &cluster.nodes[1]);
    for (month, (id, _)) in (1..).zip(POLICIES) {
        author.api().publish(id, &format!("2090-{month:02}-01"), id).unwrap();
    }
    cluster.wait_until_equal().unwrap();
    for decision in [
        "approve APPROVED",
        "approve WITHDRAWN",
        "approve SUPERSEDED",
        "revoke WITHDRAWN",
        "approve SUCCESSOR --supersedes SUPERSEDED",
    ] {
        does(approver, &format!("policy {decision}"));
    }
    cluster.wait_until_equal().unwrap();
}

/// Waits until ERP has confirmed everything, including a new event that follows all earlier work.
pub(crate) fn wait_until_delivered(node: &Node, sink: &WebhookSink) {
    let marker = node.api().send("POST", "/v1/events", &json!({ "start": "2090-01-01T09:00:00" }));
    let marker = marker.unwrap()["uid"].as_str().unwrap().to_owned();
    let is_delivered = || {
        let latest = sink.latest();
        let queue = node.api().get("/v1/subscriptions/ERP")?;
        Ok(latest.contains_key(&marker)
            && latest.values().all(|data| data["state"] != "tentative")
            && queue["pending"] == 0
            && queue["backlog"] == false)
    };
    wait_for("settled deliveries", is_delivered).unwrap();
}

/// How many offices received, confirmed and signed off on a policy's current version.
pub(crate) fn evidence(node: &Node, id: &str) -> [Value; 3] {
    let report = node.api().get(&format!("/v1/report?policy={id}")).unwrap();
    let mut versions = report["policies"][0]["versions"].as_array().into_iter().flatten();
    let current = versions.find(|version| version["current"] == true).unwrap_or(&Value::Null);
    ["received", "confirmed", "signed_off"].map(|name| current["totals"][name].clone())
}

/// Writes the records of feature level 2 in a network of two offices. Leaves all subscriptions paused.
pub(crate) fn write_records(cluster: &Cluster) {
    let admin = &cluster.nodes[0];
    let (sink, other) = (subscribe(admin), WebhookSink::start().unwrap());
    let variants = [
        ("Plain", "--format plain"),
        ("Effective", "--option effective=true"),
        ("Approved", "--approved"),
    ];
    for (name, flags) in variants {
        does(admin, &format!("system add {name} {} --kind webhook {flags}", other.url()));
    }
    publish_and_decide(cluster);
    for node in &cluster.nodes {
        does(node, "policy sign-off APPROVED --note Posted");
    }
    does(admin, "keep default 7y --yes");
    for (subject, reason) in HOLDS {
        does(admin, &format!("keep {subject} --hold {reason}"));
    }
    wait_until_delivered(admin, &sink);
    wait_for("the receipts", || Ok(evidence(admin, "APPROVED") == [2, 1, 2])).unwrap();
    for name in variants.map(|(name, _)| name).into_iter().chain(["ERP"]) {
        drain(admin, name);
        does(admin, &format!("system pause {name}"));
    }
    assert_records(admin);
}

/// Checks the replicated part of [`write_records`].
pub(crate) fn assert_records(node: &Node) {
    for (id, state) in POLICIES {
        assert_eq!(node.api().get(&format!("/v1/policies/{id}")).unwrap()["state"], state, "{id}");
    }
    assert_eq!(evidence(node, "APPROVED"), [2, 1, 2], "{}", node.name);
    let status = node.api().get("/v1/status").unwrap();
    let kept = status["kept"].as_array().unwrap();
    let [calendar, event, _] = HOLDS.map(|(_, reason)| {
        kept.iter().find(|rule| rule["holds"] == json!([reason])).expect(reason)
    });
    assert!(calendar["calendar"] == "default" && calendar["months"] == 84, "{calendar}");
    assert_eq!(event["event"], "policy-APPROVED");
    assert_eq!(status["deferred"], 0);
}
