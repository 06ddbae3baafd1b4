//! `fasti member edit`, and role changes in stored data.
#![allow(clippy::unwrap_used)]

use std::fs;

use fasti_tests::{Cluster, Node, fasti, refuses, says};
use serde_json::{Value, json};

use crate::common::files::unpack;
use crate::compatibility::upgrade::{releases, tar};

const FIXTURE: &str = "levels/2-roles.tar.gz";

fn roles(node: &Node, name: &str) -> Value {
    let members = node.api().get("/v1/members").unwrap();
    let mut members = members["members"].as_array().unwrap().iter();
    members.find(|member| member["name"] == name).unwrap()["roles"].clone()
}

/// Denver is promoted, approves a policy, is renamed to Aurora, and demotes the founder.
fn hand_over() -> Cluster {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let step = |office: usize, args: &[&str]| {
        let output = says(cluster.nodes[office].dir(), args);
        cluster.wait_until_equal().unwrap();
        output
    };
    refuses(
        cluster.nodes[1].dir(),
        &["member", "edit", "Denver", "--role", "admin"],
        "only admins",
    );
    refuses(
        cluster.nodes[0].dir(),
        &["member", "edit", "Core", "--role", "office"],
        "own admin role",
    );
    cluster.nodes[0].api().publish("YSP", "2090-04-01", "Youth sports").unwrap();
    let promoted = step(0, &["member", "edit", "Denver", "--role", "admin", "--approver"]);
    assert_eq!(promoted, "Denver: admin,approver,office\n");
    step(1, &["policy", "approve", "YSP"]);
    step(1, &["member", "edit", "Denver", "--name", "Aurora", "--no-approver"]);
    step(1, &["member", "edit", "Core", "--role", "auditor"]);
    cluster
}

fn assert_handed_over(node: &Node) {
    assert_eq!(roles(node, "Aurora"), json!(["admin", "office"]));
    assert_eq!(roles(node, "Core"), json!(["auditor"]));
    assert_eq!(node.api().get("/v1/policies/YSP").unwrap()["state"], "approved");
}

#[test]
fn an_admin_hands_over_and_duplicate_names_need_a_confirmation() {
    let cluster = hand_over();
    cluster.nodes.iter().for_each(assert_handed_over);
    let [core, aurora] = &cluster.nodes[..] else { unreachable!() };
    refuses(core.dir(), &["member", "invite", "--office", "Reno"], "auditor");
    let path = format!("/v1/members/{}", core.office);
    for bad in [json!({ "name": "" }), json!({ "approver": true })] {
        let headers = [("content-type", "application/json")];
        assert_eq!(
            aurora.api().ask("PATCH", &path, &headers, &bad.to_string()).unwrap().status,
            422
        );
    }

    for args in [
        ["member", "invite", "--office", "core"].as_slice(),
        &["member", "edit", "Core", "--name", "Aurora"],
    ] {
        let output = fasti().says(aurora.dir(), args).unwrap();
        assert!(output.status != 0 && output.err.contains("is already named"), "{output:?}");
        assert!(!says(aurora.dir(), &["member", "list"]).contains("--name NAME"));
        says(aurora.dir(), &[args, &["--yes"]].concat());
    }
    // Both offices can still be edited.
    aurora.api().send("PATCH", &path, &json!({ "name": "Aurora" })).unwrap();
    for args in [["status"].as_slice(), &["member", "list"], &["doctor"]] {
        let output = says(aurora.dir(), args);
        assert!(output.contains("fasti member edit ID --name NAME"), "{output}");
    }
}

#[test]
fn joining_again_reports_the_existing_name_and_role() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Boston"]).unwrap();
    cluster.nodes[1].stop().unwrap();
    let dir = cluster.folder_of("Again");
    fs::create_dir(&dir).unwrap();
    fs::copy(cluster.nodes[1].dir().join("office.key"), dir.join("office.key")).unwrap();
    let ticket = cluster.nodes[0]
        .call(&["member", "invite", "--office", "Cambridge", "--role", "admin"])
        .unwrap();
    let output = says(&dir, &["join", &ticket]);
    assert!(output.contains("already belongs to Boston (office)"), "{output}");
    assert!(!output.contains("Cambridge") && output.contains("fasti member edit"), "{output}");
}

#[test]
fn the_data_directory_backup_and_bundle_open() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    unpack(&releases().join(FIXTURE), home.path());
    let report = says(home.path(), &["report", "verify", path("bundle").to_str().unwrap()]);
    assert!(report.contains("Aurora") && report.contains("approved"), "{report}");
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    for name in ["denver", "restored"] {
        let mut node = Node::new(&fasti(), name, &path(name));
        node.start().unwrap();
        assert_handed_over(&node);
    }
}

#[test]
#[ignore = "writes the fixture if it is missing"]
fn record_this_release_roles() {
    let archive = releases().join(FIXTURE);
    if archive.exists() {
        return;
    }
    let mut cluster = hand_over();
    let (denver, root) = (&cluster.nodes[1], cluster.root().to_owned());
    // A bundle for one policy omits most bodies, but needs those of the role changes.
    fs::write(
        root.join("bundle"),
        denver.api().bytes("/v1/report?policy=YSP&format=bundle").unwrap(),
    )
    .unwrap();
    denver.call(&["backup", root.join("backup").to_str().unwrap()]).unwrap();
    cluster.nodes[1].stop().unwrap();
    tar("-czf", &archive, &root, &["denver", "backup", "bundle"]);
}
