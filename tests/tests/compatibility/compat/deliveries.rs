//! An upgrade sends what was queued and what a system lacks, and nothing that a system already has.

use std::collections::BTreeSet;

use fasti_tests::mocks::{SmtpSink, WebhookSink};
use fasti_tests::{Cluster, Node, fasti, wait_for};
use serde_json::{Value, json};

use super::Release;
use super::policies::POLICIES;
use super::subscriptions::move_receivers;
use crate::compatibility::upgrade::{activate_floor, does, upgrade_to_level_5};

/// Waits until a subscription has confirmed everything, and returns the number of deliveries since the node started.
pub(super) fn drain(node: &Node, system: &str) -> Value {
    let state = || node.api().get(&format!("/v1/subscriptions/{system}"));
    let is_drained = || {
        let state = state()?;
        Ok(state["pending"] == 0 && state["dead"] == 0 && state["backlog"] == false)
    };
    wait_for("the queue to drain", is_drained).unwrap();
    state().unwrap()["confirmed"].take()
}

fn queued(node: &Node, system: &str) -> Vec<String> {
    let list = node.api().get(&format!("/v1/deliveries?system={system}")).unwrap();
    let deliveries = list["deliveries"].as_array().unwrap().iter();
    deliveries.map(|delivery| delivery["uid"].as_str().unwrap().into()).collect()
}

fn publish(node: &Node, kind: &str, payload: &Value) {
    node.api().send("POST", "/v1/publish", &json!({ "type": kind, "payload": payload })).unwrap();
}

/// The deliveries that were queued in a release's fixture, and the corrections that it needs.
///
/// [`upgrade::record`] paused CRM before it published PENDING, and the others before CONFIRMED too.
fn expected_queue(release: &Release, system: &str) -> Vec<&'static str> {
    let mut expected = match system {
        "Approved" => vec![],
        "CRM" => vec!["policy-PENDING"],
        _ => vec!["policy-CONFIRMED", "policy-PENDING"],
    };
    expected.extend(match (release.0.as_str(), system) {
        // Fasti 0.2 left these systems with a wrong status.
        ("0347fd25", "Approved") => Some("policy-SUPERSEDED"),
        ("0347fd25", "Plain" | "ERP") => Some("policy-WITHDRAWN"),
        _ => None,
    });
    expected.sort_unstable();
    expected
}

/// The policies that a system lacks, or holds with other terms than the adopted ones.
fn expected_additions(release: &Release, system: &str) -> Vec<&'static str> {
    match system {
        // Every system is newer than YSP.
        _ if release.is_first() => vec!["policy-YSP"],
        "Approved" | "Effective" => vec!["policy-YSP"],
        // The working copy lacks the last day that its successor sets.
        "Plain" => vec!["policy-YSP", "policy-SUPERSEDED"],
        // As a CloudEvent, it is not canceled by a revocation either.
        "ERP" => vec!["policy-YSP", "policy-SUPERSEDED", "policy-WITHDRAWN"],
        _ => vec![
            "policy-YSP",
            "policy-PUBLISHED",
            "policy-APPROVED",
            "policy-SUPERSEDED",
            "policy-SUCCESSOR",
        ],
    }
}

#[test]
fn each_releases_queue_and_corrections_are_delivered_once_and_nothing_else() {
    for release in Release::with_data() {
        let (home, sink) = (tempfile::tempdir().unwrap(), WebhookSink::start().unwrap());
        crate::common::files::unpack(&release.fixture("tar.gz"), home.path());
        let all = ["CRM", "Approved", "Effective", "ERP", "Plain"];
        let systems = if release.is_first() { &all[..1] } else { &all[..] };
        let dir = home.path().join("denver");
        move_receivers(&dir, |system| systems.contains(&system).then(|| sink.url()));

        let mut node = Node::new(&fasti(), "Denver", &dir);
        node.start().unwrap();
        node.kill().unwrap();
        node.start().unwrap();
        for system in systems {
            let queue = expected_queue(&release, system);
            let resumed = queued(&node, system);
            assert!(
                queue.iter().all(|uid| resumed.contains(&uid.to_string())),
                "{system}: {resumed:?}"
            );

            does(&node, &format!("system resume {system}"));
            let expected =
                BTreeSet::from_iter(queue.into_iter().chain(expected_additions(&release, system)));
            assert_eq!(drain(&node, system), expected.len(), "{system}");
            does(&node, &format!("system pause {system}"));
        }

        activate_floor(&node);
        // A publication without a change has each row compared. CRM never got the revoked policy.
        for (id, _) in POLICIES.iter().filter(|_| !release.is_first()) {
            publish(&node, "policy_update", &json!({ "policy_id": id }));
        }
        for system in &systems[1..] {
            assert_eq!(queued(&node, system), [""; 0], "{system}");
        }
    }
}

/// Fasti 0.1 stored no label for a displaced booking. The label is not part of the event that a webhook gets.
#[test]
fn a_room_label_that_an_upgrade_adds_reaches_only_calendars() {
    const DISPLACED: &str = "ba8e7a6f-59dc-4691-b1d4-4da116eab4ca";
    /// The version that 0.1 queued last, for another event.
    const LAST_VERSION: u64 = 1_798_198_888_035_000;
    let home = tempfile::tempdir().unwrap();
    crate::common::files::unpack(&Release::first().fixture("tar.gz"), home.path());
    let mut node = Node::new(&fasti(), "Denver", &home.path().join("denver"));
    node.start().unwrap();
    let get = |path: String| node.api().get(&path).unwrap();
    let title = || get(format!("/v1/events/{DISPLACED}?version=effective"))["title"].take();
    wait_for("the label", || Ok(title() == "[Room taken] Visit")).unwrap();
    let delivery =
        get(format!("/v1/deliveries?system=Hall&uid={DISPLACED}"))["deliveries"][0].take();
    assert_eq!(delivery["state"], "displaced");
    assert!(delivery["version"].as_u64().unwrap() > LAST_VERSION, "{delivery}");
    assert_eq!(queued(&node, "CRM"), ["policy-PENDING"]);
}

/// The recorded data has neither a stay, which shortens a policy's event, nor an erasure after a cancellation.
#[test]
#[ignore = "needs older releases; run .ci/compat data"]
fn an_older_releases_stays_and_removed_deadlines_are_not_sent_again() {
    let mut cluster = Cluster::found(&Release("9dd289c2".into()).binary(), "Denver").unwrap();
    let (node, sink) = (&mut cluster.nodes[0], WebhookSink::start().unwrap());
    does(node, &format!("system add Plain {} --format plain --option effective=true", sink.url()));
    does(node, &format!("system add ERP {}", sink.url()));
    let deliver = |kind: &str, payload: Value| {
        publish(node, kind, &payload);
        drop([drain(node, "Plain"), drain(node, "ERP")]);
    };
    let stay = json!({ "2090-06-01": { "fasti:suspended": true } });
    deliver(
        "policy_start",
        json!({ "policy_id": "A", "start_date": "2090-01-01", "end_date": "2091-01-01", "fasti:amendments": stay }),
    );
    deliver(
        "policy_start",
        json!({ "policy_id": "B", "start_date": "2090-01-01", "fasti:deadlines": { "File": "2090-02-01" } }),
    );
    deliver("policy_update", json!({ "policy_id": "B", "fasti:deadlines": { "File": null } }));
    let erasure = json!({ "events": ["policy-B"], "keep_present": true });
    node.api().send("POST", "/v1/erasures", &erasure).unwrap();
    for system in ["Plain", "ERP"] {
        drain(node, system);
        does(node, &format!("system pause {system}"));
    }
    upgrade_to_level_5(&mut cluster);
    let node = &cluster.nodes[0];
    publish(node, "policy_update", &json!({ "policy_id": "B", "title": "Filing" }));
    assert_eq!(queued(node, "ERP"), ["policy-B"]);
    // ERP would get the stay's marker, whose time of update follows every publication.
    publish(node, "policy_update", &json!({ "policy_id": "A" }));
    assert_eq!(queued(node, "Plain"), ["policy-B"]);
}

#[test]
#[ignore = "needs older releases; run .ci/compat data"]
fn a_typed_room_of_an_older_release_is_labeled_without_mail_or_webhooks() {
    let mut cluster = Cluster::found(&Release("c7d52bc9".into()).binary(), "Denver").unwrap();
    let (node, mail) = (&mut cluster.nodes[0], SmtpSink::start().unwrap());
    let hooks = [(); 2].map(|()| WebhookSink::start().unwrap());
    let addresses = "--option from=calendar@example.org --option to=ann@example.org";
    does(node, &format!("system add Mail {} {addresses}", mail.url()));
    does(node, &format!("system add ERP {}", hooks[0].url()));
    does(node, &format!("system add Effective {} --option effective=true", hooks[1].url()));
    does(node, "resource add Hall");
    let event = |uid: &str| json!({ "uid": uid, "title": uid, "start": "2090-05-01T09:00:00", "timeZone": "Etc/UTC", "duration": "PT1H" });
    let messages = |uid: &str| {
        let mailed = mail.invitations().iter().filter(|text| text.contains(uid)).count();
        [mailed, hooks[0].requests(uid), hooks[1].requests(uid)]
    };
    let deliver = |node: &Node, uid: &str, path: &str, body: Value| {
        node.api().send("POST", path, &body).unwrap();
        let is_settled = |hook: &WebhookSink| {
            hook.latest().get(uid).is_some_and(|data| data["state"] == "settled")
        };
        wait_for(uid, || Ok(!messages(uid).contains(&0) && hooks.iter().all(is_settled))).unwrap();
        for system in ["Mail", "ERP", "Effective"] {
            drain(node, system);
        }
    };
    let title = |node: &Node| {
        node.api().get("/v1/events/Budget?version=effective").unwrap()["title"].take()
    };

    let mut typed = event("Budget");
    typed["locations"] = json!({ "1": { "@type": "Location", "name": "Hall" } });
    deliver(node, "Budget", "/v1/events", typed);
    deliver(node, "Visit", "/v1/bookings", json!({ "resource": "Hall", "event": event("Visit") }));
    assert_eq!(title(node), "Budget");
    let before = ["Budget", "Visit"].map(messages);

    upgrade_to_level_5(&mut cluster);
    let node = &cluster.nodes[0];
    wait_for("the label", || Ok(title(node) == "[Room taken] Budget")).unwrap();
    // A later event shows that each subscription works, and has sent all that the upgrade queued.
    deliver(node, "Later", "/v1/events", event("Later"));
    assert_eq!(["Budget", "Visit"].map(messages), before);
}
