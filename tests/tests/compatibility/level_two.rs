//! The statement kinds of feature level 2 in stored data.
#![allow(clippy::unwrap_used)]

mod policies;

use std::fs;

use fasti_tests::{Cluster, Node, fasti, has, says, wait_for};
use serde_json::json;

use crate::common::files::unpack;
use crate::compatibility::upgrade::{releases, tar};

const FIXTURE: &str = "levels/2.tar.gz";
const KEEP: [&str; 4] = ["keep", "default", "7y", "--yes"];
const ERASE_PERSON: [&str; 5] = ["event", "erase", "--person", "Kim Lee", "--yes"];

/// One private event that is due to expire, and one that names the person to erase.
fn add_private_events(node: &Node) {
    for (uid, year, name) in [("old", 2010, "Ann Ortega"), ("visit", 2090, "Kim Lee")] {
        let event = json!({
            "title": "Checkup", "start": format!("{year}-04-01T09:00:00"), "privacy": "private",
            "participants": { "1": { "name": name } },
        });
        node.api().send("PUT", &format!("/v1/events/{uid}"), &event).unwrap();
    }
}

fn assert_cleaned_up(office: &Node) {
    wait_for("the expiry", || Ok(office.api().event("old")?.is_none())).unwrap();
    wait_for("every result", || Ok(office.call(&["event", "erase"])?.contains("complete")))
        .unwrap();
    let is_clean = || Ok(!has(office.dir(), "Kim Lee") && !has(office.dir(), "Ann Ortega"));
    wait_for("a clean directory", is_clean).unwrap();
    assert_eq!(office.api().get("/v1/events/visit").unwrap()["title"], "Checkup");
    let status = office.api().get("/v1/status").unwrap();
    assert_eq!((&status["level"]["active"], &status["deferred"]), (&json!(2), &json!(0)));
    // By default the command shows seven days, and the fixture ages.
    assert!(office.call(&["audit", "--from", "2020-01-01"]).unwrap().contains("[\"old\"]"));
}

#[test]
fn the_data_directory_backup_and_bundle_open() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    unpack(&releases().join(FIXTURE), home.path());
    says(home.path(), &["report", "verify", path("bundle").to_str().unwrap()]);
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    for name in ["denver", "restored"] {
        let mut node = Node::new(&fasti(), name, &path(name));
        node.start().unwrap();
        assert_cleaned_up(&node);
    }
}

#[test]
#[ignore = "writes the fixture if it is missing"]
fn record_this_release_level() {
    let archive = releases().join(FIXTURE);
    if archive.exists() {
        return;
    }
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = &cluster.nodes[..] else { unreachable!() };
    add_private_events(denver);
    core.api().publish("YSP", "2090-04-01", "Youth sports").unwrap();
    cluster.wait_until_equal().unwrap();
    core.call(&KEEP).unwrap();
    core.call(&ERASE_PERSON).unwrap();
    assert_cleaned_up(denver);
    let root = cluster.root().to_owned();
    let bundle = denver.api().bytes("/v1/report?format=bundle").unwrap();
    fs::write(root.join("bundle"), bundle).unwrap();
    denver.call(&["backup", root.join("backup").to_str().unwrap()]).unwrap();
    cluster.nodes[1].stop().unwrap();
    fs::create_dir_all(archive.parent().unwrap()).unwrap();
    tar("-czf", &archive, &root, &["denver", "backup", "bundle"]);
}
