//! A stored network below feature level 5 is read-only until its admin activates that level.
#![allow(clippy::unwrap_used)]

use std::path::Path;

use fasti_tests::{Node, fasti, refuses, says};
use serde_json::{Value, json};

use crate::common::files::unpack;
use crate::compatibility::upgrade::{activate_floor, releases};

/// Each fixture below the floor that has an admin's data directory, with that directory, the office and the level.
const ADMINS: [(&str, &str, &str, u16); 17] = [
    ("0.1.0", "denver", "Denver", 1),
    ("5b6e864", "denver", "Denver", 1),
    ("0.2.0", "denver", "Denver", 2),
    ("0347fd25", "denver", "Denver", 2),
    ("levels/2-meetings", "denver", "Denver", 2),
    ("levels/2-namesakes", "denver", "Denver", 2),
    ("levels/2-roles", "denver", "Aurora", 2),
    ("0.3.0", "denver", "Denver", 3),
    ("9dd289c2", "denver", "Denver", 3),
    ("0.4.0", "denver", "Denver", 3),
    ("a6880ee3", "crashed", "Denver", 3),
    ("format-9", "denver", "Denver", 3),
    ("c7d52bc9", "denver", "Denver", 4),
    ("format-10", "denver", "Denver", 4),
    ("levels/4", "hub", "Hub", 4),
    ("merges/c7d52bc9", "hub", "Hub", 4),
    ("revoked/c7d52bc9", "core", "Core", 4),
];

fn start(home: &Path, fixture: &str, directory: &str) -> Node {
    println!("{fixture}");
    unpack(&releases().join(format!("{fixture}.tar.gz")), home);
    let mut node = Node::new(&fasti(), directory, &home.join(directory));
    node.start().unwrap();
    node
}

#[track_caller]
fn assert_refuses_a_write(node: &Node, admin: &str) {
    let payload = json!({ "policy_id": "LATER", "start_date": "2091-01-01" });
    let body = json!({ "type": "policy_start", "payload": payload }).to_string();
    let headers = [("content-type", "application/json")];
    let refused = node.api().ask("POST", "/v1/publish", &headers, &body).unwrap();
    assert_eq!(refused.status, 409);

    let remedy = format!("run `fasti member activate-level 5` at {admin}");
    refuses(node.dir(), &["resource", "add", "Atrium"], &remedy);
    assert_eq!(node.api().event("policy-LATER").unwrap(), None);
}

fn events(node: &Node) -> Value {
    node.api().get("/v1/events?version=working&include_private=true").unwrap()["events"].take()
}

#[test]
fn each_old_fixture_reads_and_takes_a_write_once_it_is_activated() {
    for (fixture, directory, admin, level) in ADMINS {
        let home = tempfile::tempdir().unwrap();
        let node = start(home.path(), fixture, directory);
        assert_eq!(node.api().get("/v1/status").unwrap()["level"]["active"], level);
        let before = events(&node);
        assert_ne!(before, json!([]));
        assert_refuses_a_write(&node, admin);

        assert!(node.call(&["status"]).unwrap().contains("read-only"));
        node.call(&["backup", home.path().join("new-backup").to_str().unwrap()]).unwrap();
        node.api().get("/v1/report").unwrap();
        if level == 1 {
            let refused = node.api().ask("GET", "/v1/report?format=bundle", &[], "").unwrap();
            assert_eq!(refused.status, 409);
        } else {
            node.api().bytes("/v1/report?format=bundle").unwrap();
        }

        activate_floor(&node);
        assert_eq!(events(&node), before);
        node.api().publish("LATER", "2091-01-01", "After the activation").unwrap();
        assert!(node.api().event("policy-LATER").unwrap().is_some());
        let file = home.path().join("new-bundle");
        std::fs::write(&file, node.api().bytes("/v1/report?format=bundle").unwrap()).unwrap();
        says(home.path(), &["report", "verify", file.to_str().unwrap()]);
    }
}

/// These fixtures have only a branch's data directory.
#[test]
fn a_branch_names_the_admin_and_cannot_activate() {
    for fixture in ["levels/2", "levels/2-policies", "levels/3"] {
        let home = tempfile::tempdir().unwrap();
        let node = start(home.path(), fixture, "denver");
        assert_ne!(events(&node), json!([]));
        assert_refuses_a_write(&node, "Core");
        refuses(node.dir(), &["member", "activate-level", "5", "--force", "--yes"], "only admins");
    }
}
