//! A data directory, backups and a bundle of level 5, with merged texts, a carried conflict, a choice and a revoked token.

use std::fs;

use fasti_node::NodeFile;
use fasti_tests::{Cluster, Node, fasti, fasti_with_faults, says, wait_for};
use serde_json::{Value, json};

use super::{
    OFFICES, Round, conflict_of, conflicts, items, join, policy, publish, start, unpack, verify,
};
use crate::compatibility::upgrade::{does, releases, tar};

const FIXTURE: &str = "levels/5.tar.gz";

/// A clean merge whose text differs at level 4.
const APPROVED: &str = "MERGED-two-headings";

#[test]
fn merges_conflicts_choices_and_approvals_are_kept() {
    let (home, recorded) = unpack(&releases().join(FIXTURE));
    let path = |name: &str| home.path().join(name);
    let result = verify(&fasti(), &path("bundle"));
    assert_eq!([&result["rejected"], &result["deferred"]], [0, 0]);
    assert_eq!(result["report"], recorded["report"]);
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    assert_kept(&start("restored", &path("restored")));
    let hub = start("Hub", &path("hub"));
    assert_kept(&hub);
    assert_kept(&join(&hub));
}

#[test]
fn a_logged_revocation_reaches_an_earlier_backup() {
    let (home, recorded) = unpack(&releases().join(FIXTURE));
    let path = |name: &str| home.path().join(name);
    says(&path("erie"), &["restore", path("erie-backup").to_str().unwrap()]);
    let erie = start("Erie", &path("erie"));
    let read_status = |name: &str| {
        let header = format!("Bearer {}", recorded["tokens"][name].as_str().unwrap());
        erie.api().without_token("/v1/events", Some(&header)).unwrap().status
    };
    assert_eq!(["revoked", "kept"].map(read_status), [503, 503]);
    let hub = start("Hub", &path("hub"));
    does(&erie, &format!("member address Hub {}", NodeFile::read(hub.dir()).unwrap().listen[0]));
    wait_for("the catch-up", || Ok(read_status("revoked") != 503)).unwrap();
    assert_eq!(["revoked", "kept"].map(read_status), [401, 200]);
}

#[test]
#[ignore = "writes the fixture if it is missing"]
fn record_this_release_level_5() {
    let archive = releases().join(FIXTURE);
    if archive.exists() {
        return;
    }
    let mut cluster = Cluster::of(&fasti_with_faults(), &OFFICES).unwrap();
    let (hub, root) = (&cluster.nodes[0], cluster.root().to_owned());
    assert_eq!(hub.api().get("/v1/status").unwrap()["level"]["active"], 5);
    let tokens = write_revocation(&cluster);
    Round::merge(&cluster, "MERGED");
    does(hub, &format!("policy approve {APPROVED}"));
    write_edited_conflicts(&cluster);
    cluster.nodes.iter().for_each(assert_kept);

    let bundle = root.join("bundle");
    fs::write(&bundle, hub.api().bytes("/v1/report?format=bundle").unwrap()).unwrap();
    let recorded = json!({ "tokens": tokens, "report": verify(&fasti(), &bundle)["report"] });
    fs::write(root.join("answers.json"), recorded.to_string()).unwrap();
    hub.call(&["backup", root.join("backup").to_str().unwrap()]).unwrap();
    cluster.nodes[0].stop().unwrap();
    tar("-czf", &archive, &root, &["hub", "backup", "erie-backup", "bundle", "answers.json"]);
}

/// Erie backs up two tokens, and then revokes one. Returns both by name.
fn write_revocation(cluster: &Cluster) -> Value {
    let erie = &cluster.nodes[1];
    let tokens = ["kept", "revoked"].map(|name| {
        let added = does(erie, &format!("token add {name} --scope read --json"));
        (name, serde_json::from_str::<Value>(&added).unwrap()["token"].take())
    });
    erie.call(&["backup", cluster.root().join("erie-backup").to_str().unwrap()]).unwrap();
    let before = erie.api().frontier().unwrap();
    does(erie, "token remove revoked");
    wait_for("the log entry", || Ok(erie.api().frontier()? != before)).unwrap();
    Value::from_iter(tokens)
}

/// Erie and Waco disagree on the rate in two policies. Hub edits the deadline of CARRIED, and keeps Waco's rate in CHOSEN.
fn write_edited_conflicts(cluster: &Cluster) {
    let hub = &cluster.nodes[0];
    let [base, older, newer] = [50, 60, 70].map(|rate| travel(rate, "May"));
    let case = json!({ "base": base, "older": older, "newer": newer });
    let round = Round { cases: vec![("CARRIED".into(), case.clone()), ("CHOSEN".into(), case)] };
    round.publish(cluster);
    // The edits then form a pending change, which lists its authors.
    does(hub, "policy approve CHOSEN");
    cluster.wait_until_equal().unwrap();
    cluster.divide(&[&[0, 1], &[2]]).unwrap();
    round.edit_and_heal(cluster);

    publish(hub, "policy_update", "CARRIED", json!({ "description": travel(70, "June") }));
    let open = field_conflicts(hub);
    let id = conflict_of(&open, "CHOSEN").unwrap()["id"].as_str().unwrap();
    hub.call(&["conflicts", "resolve", id, "--keep", &older]).unwrap();
    cluster.wait_until_equal().unwrap();
}

fn assert_kept(node: &Node) {
    println!("office {}", node.name);
    Round::named("MERGED").assert_merged(node, 5);
    let merged = policy(node, APPROVED);
    assert_eq!(json!([merged["state"], merged["changed"]]), json!(["approved", false]));
    assert_eq!(merged["approved"][0]["content"]["description"], merged["content"]["description"]);

    // Both values have Hub's deadline, and keep their authors.
    let open = field_conflicts(node);
    let sides = items(&conflict_of(&open, "CARRIED").unwrap()["values"]);
    let sides: Value = sides.map(|side| json!([side["name"], side["value"]])).collect();
    assert_eq!(sides, json!([["Erie", travel(70, "June")], ["Waco", travel(60, "June")]]));

    // Choosing is not writing.
    let chosen = policy(node, "CHOSEN");
    assert_eq!(chosen["content"]["description"], travel(60, "May"));
    assert_eq!(conflict_of(&open, "CHOSEN"), None);
    let is_author = |name: &str| items(&chosen["changed_by"]).any(|author| author["name"] == name);
    assert_eq!(OFFICES.map(is_author), [false, true, true]);
}

fn field_conflicts(node: &Node) -> Value {
    items(&conflicts(node)).filter(|conflict| conflict["kind"] == "field").cloned().collect()
}

fn travel(rate: u8, deadline: &str) -> String {
    format!("Meals are ${rate} per day.\n\nKeep all receipts.\n\nSubmit claims by {deadline} 15.")
}
