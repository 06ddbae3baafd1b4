//! Stored data with merged values, authors' times and reasons.

use std::fs;

use fasti_tests::{Cluster, Node, fasti, says, wait_for};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::{publish, terms};
use crate::common::files::unpack;
use crate::compatibility::upgrade::{does, releases, tar};

const FIXTURE: &str = "levels/4.tar.gz";
const REASON: &str = "New rates";

#[test]
fn the_data_directory_backup_and_bundle_keep_their_merges() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    let start = |name: &str| {
        let mut node = Node::new(&fasti(), name, &path(name));
        node.start().unwrap();
        node
    };
    unpack(&releases().join(FIXTURE), home.path());
    let report =
        says(home.path(), &["report", "verify", "--json", path("bundle").to_str().unwrap()]);
    assert!(report.contains(REASON) && report.contains("2090-06-01"), "{report}");
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    assert_merged(&start("restored"));
    let hub = start("hub");
    assert_merged(&hub);

    // A new office has no stored views, so it merges the entries with today's code.
    says(&path("waco"), &["join", &does(&hub, "member invite --office Waco")]);
    let waco = start("waco");
    let has_merged = || {
        Ok(waco.api().frontier()? == hub.api().frontier()?
            && waco.api().get("/v1/status")?["merging"] == 0)
    };
    wait_for("the new office", has_merged).unwrap();
    assert_merged(&waco);
}

#[test]
#[ignore = "writes the fixture if it is missing"]
fn record_this_release_merges() {
    let archive = releases().join(FIXTURE);
    if archive.exists() {
        return;
    }
    let program = fasti().with_env("FASTI_FAULTS", "1");
    let mut cluster = Cluster::of(&program, &["Hub", "Erie"]).unwrap();
    let [hub, erie] = [&cluster.nodes[0], &cluster.nodes[1]];
    publish(hub, "policy_start", payload("2090-04-01", "Pay 5. Ask HR.", &["a", "b"]));
    cluster.wait_until_equal().unwrap();

    // Erie's edit is older than Hub's, but reaches its node later.
    let queued = json!({
        "type": "policy_update", "time": Timestamp::now().to_string(), "reason": REASON,
        "payload": payload("2090-05-01", "Pay 7. Ask Legal.", &["b"]),
    });
    cluster.divide(&[&[0], &[1]]).unwrap();
    publish(hub, "policy_update", payload("2090-06-01", "Pay 6. Ask HR.", &["a", "b", "c"]));
    erie.api().send("POST", "/v1/publish", &queued).unwrap();
    cluster.divide(&[&[0, 1]]).unwrap();
    cluster.wait_until_equal().unwrap();
    cluster.nodes.iter().for_each(assert_merged);

    let root = cluster.root().to_owned();
    let bundle = hub.api().bytes("/v1/report?policy=A&format=bundle").unwrap();
    fs::write(root.join("bundle"), bundle).unwrap();
    hub.call(&["backup", root.join("backup").to_str().unwrap()]).unwrap();
    cluster.nodes[0].stop().unwrap();
    tar("-czf", &archive, &root, &["hub", "backup", "bundle"]);
}

fn payload(start: &str, text: &str, tags: &[&str]) -> Value {
    json!({"policy_id": "A", "start_date": start, "description": text, "tags": tags})
}

/// The texts are the example in `docs/events.md`.
fn assert_merged(node: &Node) {
    let terms = terms(node, "2090-06-01");
    assert_eq!(
        json!([terms["start_date"], terms["description"], terms["tags"]]),
        json!(["2090-06-01", "Pay 6. Ask Legal.", ["b", "c"]]),
        "{}",
        node.name
    );
    let conflicts = node.api().get("/v1/conflicts").unwrap().to_string();
    for rival in ["Pay 7. Ask Legal.", "2090-05-01"] {
        assert!(conflicts.contains(rival), "{}: {conflicts}", node.name);
    }
    let history = node.api().get("/v1/events/policy-A/history").unwrap();
    let mut edits = history["edits"].as_array().unwrap().iter();
    assert_eq!(edits.find(|edit| edit["name"] == "Erie").unwrap()["reason"], REASON);
}
