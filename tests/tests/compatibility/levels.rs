//! Feature levels on real nodes.
#![allow(clippy::unwrap_used)]

use std::path::Path;

use fasti_base::level::Level;
use fasti_tests::{Cluster, Fasti, Node, fasti, refuses, says, wait_for};
use serde_json::{Value, json};

use crate::common::files::unpack;
use crate::compatibility::upgrade::releases;

const NEWEST: u16 = Level::NEWEST.0;
const ACTIVATE: [&str; 2] = ["member", "activate-level"];
const FORCE: [&str; 4] = ["member", "activate-level", "--force", "--yes"];

fn status(node: &Node) -> Value {
    node.api().get("/v1/status").unwrap()
}

fn start(program: &Fasti, dir: &Path) -> Node {
    let mut node = Node::new(program, &dir.display().to_string(), dir);
    node.start().unwrap();
    node
}

fn invite(admin: &Node, name: &str) -> String {
    admin.call(&["member", "invite", "--office", name]).unwrap()
}

fn wait_for_outdated(node: &Node, names: &[&str]) {
    let is_listed = || {
        let offices = status(node)["level"]["waiting_for"].take();
        Ok(offices.as_array().unwrap().iter().map(|office| &office["name"]).eq(names))
    };
    wait_for(&format!("the upgrade to wait for {names:?}"), is_listed).unwrap();
}

#[test]
fn a_new_network_starts_at_the_newest_level_and_keeps_it_after_a_restore() {
    let mut cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let expected = json!({ "active": NEWEST, "supported": NEWEST, "waiting_for": [] });
    for node in &cluster.nodes {
        assert_eq!(status(node)["level"], expected);
    }
    let (backup, restored) = (cluster.root().join("backup"), cluster.folder_of("Restored"));
    cluster.nodes[0].call(&["backup", backup.to_str().unwrap()]).unwrap();
    cluster.nodes.clear();
    says(&restored, &["restore", backup.to_str().unwrap()]);
    assert_eq!(status(&start(&fasti(), &restored))["level"], expected);
}

#[test]
fn an_admin_is_warned_before_leaving_an_office_behind() {
    let home = tempfile::tempdir().unwrap();
    // Its only office is Denver, at level 2.
    unpack(&releases().join("levels/2-namesakes.tar.gz"), home.path());
    let (dir, other) = (home.path().join("denver"), home.path().join("boston"));
    let denver = start(&fasti(), &dir);
    assert!(says(&dir, &["status"]).contains(&format!("level {NEWEST} is ready")));
    says(&other, &["join", &invite(&denver, "Boston")]);
    assert!(says(&dir, &["status"]).contains("waiting for Boston (version unknown)"));
    refuses(&dir, &ACTIVATE, &format!("level {NEWEST}: Boston"));

    for (args, exit_status, level) in [(&FORCE[..3], 2, 2), (&FORCE[..], 0, NEWEST)] {
        let output = fasti().says(&dir, args).unwrap();
        assert!(output.err.contains("no later changes, including removals"), "{output:?}");
        assert_eq!(output.status, exit_status);
        assert_eq!(status(&denver)["level"]["active"], level);
    }
    let _boston = start(&fasti(), &other);
    wait_for_outdated(&denver, &[]);
    refuses(&dir, &["member", "activate-level", "1"], "cannot return");
}
