//! The runbook "Recover with only the key" in docs/restore.md.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::{Path, PathBuf};

use fasti_node::NodeFile;
use fasti_tests::{Cluster, Fasti, Node, fasti, refuses, says, wait_for};
use serde_json::json;

use crate::compatibility::compat::Release;

/// A node's peer address as `HOST:PORT`.
fn address(node: &Node) -> String {
    let listen = NodeFile::read(node.dir()).unwrap().listen;
    format!("127.0.0.1:{}", listen[0].split('/').nth(4).unwrap())
}

fn directory_with_key(cluster: &Cluster, key: &[u8]) -> PathBuf {
    let dir = cluster.folder_of("Recovered");
    fs::create_dir_all(&dir).unwrap();
    fs::write(dir.join("office.key"), key).unwrap();
    dir
}

fn key(dir: &Path) -> Vec<u8> {
    fs::read(dir.join("office.key")).unwrap()
}

fn recover_the_only_admin(peers: &Fasti) {
    let mut cluster = Cluster::of(peers, &["Core", "Denver", "Boston"]).unwrap();
    cluster.nodes[0].api().publish("A", "2090-04-01", "Before the loss").unwrap();
    cluster.nodes[0].call(&["resource", "add", "Room 1"]).unwrap();
    cluster.nodes[0].call(&["user", "add", "ann", "--role", "editor"]).unwrap();
    cluster.wait_until_equal().unwrap();
    let (saved, office) = (key(cluster.nodes[0].dir()), cluster.nodes[0].office.clone());
    cluster.nodes[0].kill().unwrap();
    fs::remove_dir_all(cluster.nodes[0].dir()).unwrap();

    let dir = directory_with_key(&cluster, &saved);
    let network = cluster.nodes[2].api().get("/v1/status").unwrap()["network"].take();
    let output = says(
        &dir,
        &["recover", &address(&cluster.nodes[2]), "--network", network.as_str().unwrap()],
    );
    for lost in ["users", "subscriptions", "private events", "audit log"] {
        assert!(output.contains(lost), "{output}");
    }
    cluster.nodes[0] = Node::new(&fasti(), "Core", &dir);
    cluster.nodes[0].start().unwrap();
    let core = &cluster.nodes[0];
    wait_for("readiness", || Ok(core.api().ask("GET", "/readyz", &[], "")?.status == 200)).unwrap();
    cluster.wait_until_linked().unwrap();

    let status = core.api().get("/v1/status").unwrap();
    assert_eq!((&status["office"], &status["name"]), (&json!(office), &json!("Core")));
    assert_eq!(core.api().get("/v1/events/policy-A").unwrap()["title"], "Before the loss");
    assert!(!core.call(&["user", "list"]).unwrap().contains("ann"));
    let booking = core.call(&[
        "booking",
        "add",
        "Room 1",
        "--start",
        "2090-05-06T09:00",
        "--duration",
        "1h",
        "--title",
        "Round",
    ]);
    assert!(booking.unwrap().contains("settled"));
    cluster.join("Reno").unwrap();
    cluster.wait_until_equal().unwrap();
    for node in &cluster.nodes {
        let status = node.api().get("/v1/status").unwrap();
        assert_eq!(
            ["forks", "rejected", "elsewhere"].map(|name| status[name].clone()),
            [0; 3],
            "{}",
            node.name
        );
    }

    cluster.nodes[0].stop().unwrap();
    cluster.nodes[0].start().unwrap();
    let backup = says(&dir, &["backup", cluster.root().join("backup").to_str().unwrap()]);
    assert!(backup.contains("Core ("), "{backup}");
}

#[test]
fn the_only_admin_recovers_from_its_key() {
    recover_the_only_admin(&fasti());
}

#[test]
fn the_only_reachable_office_recovers_when_a_branch_dials_in() {
    let mut cluster = Cluster::of(&fasti(), &["Hub", "Erie"]).unwrap();
    cluster.nodes[0].call(&["member", "edit", "Erie", "--role", "admin"]).unwrap();
    cluster.nodes[0].api().publish("A", "2090-04-01", "Before the loss").unwrap();
    cluster.wait_until_equal().unwrap();
    let [hub, erie] = &mut cluster.nodes[..] else { unreachable!() };
    let status = erie.api().get("/v1/status").unwrap();
    let (network, dir) = (status["network"].as_str().unwrap(), hub.dir().to_owned());
    for has_key in [true, false] {
        let saved = key(&dir);
        let cursor = hub.api().get("/v1/changes").unwrap()["last"].take();
        hub.kill().unwrap();
        fs::remove_dir_all(&dir).unwrap();
        if has_key {
            fs::create_dir(&dir).unwrap();
            fs::write(dir.join("office.key"), saved).unwrap();
            refuses(
                &dir,
                &["recover", "--wait-for", &hub.office, "--network", network],
                "another office",
            );
        } else {
            let request = hub.call(&["key", "replace", "--office", &hub.office]).unwrap();
            erie.call(&["member", "replace-key", "Hub", &request, "--yes"]).unwrap();
        }
        for incomplete in [&["recover"][..], &["recover", "--wait-for", &erie.office]] {
            assert_eq!(fasti().says(&dir, incomplete).unwrap().status, 2);
        }
        // The hub gets no address, so only the branch can dial.
        says(&dir, &["recover", "--wait-for", &erie.office, "--network", network]);
        hub.start().unwrap();
        wait_for("readiness", || Ok(hub.api().ask("GET", "/readyz", &[], "")?.status == 200))
            .unwrap();
        assert_eq!(hub.api().get("/v1/events/policy-A").unwrap()["title"], "Before the loss");
        let changes = hub.api().text(&format!("/v1/changes?after={cursor}")).unwrap();
        assert!(changes.contains("policy-A"), "an earlier cursor skips a change: {changes}");
        hub.api().publish(&has_key.to_string(), "2090-04-01", "After").unwrap();
        wait_for("the new policy", || {
            Ok(erie.api().event(&format!("policy-{has_key}"))?.is_some())
        })
        .unwrap();
    }
}

#[test]
#[ignore = "needs the previous release; run .ci/compat"]
fn previous_release_serves_a_recovering_office() {
    recover_the_only_admin(&Release::previous().binary());
}

#[test]
fn failed_attempts_explain_themselves_and_can_be_repeated() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let (core, denver) = (address(&cluster.nodes[0]), address(&cluster.nodes[1]));
    cluster.nodes[1].stop().unwrap();
    let saved = key(cluster.nodes[1].dir());
    refuses(cluster.nodes[1].dir(), &["recover", &core], "already belongs");
    refuses(&cluster.folder_of("Empty"), &["recover", &core], "has no office.key");

    let dir = directory_with_key(&cluster, "11".repeat(32).as_bytes());
    refuses(&dir, &["recover", &core], "does not admit this key");
    directory_with_key(&cluster, &saved);
    refuses(&dir, &["run"], "fasti recover");
    assert_eq!(fasti().says(&dir, &["recover", "denver"]).unwrap().status, 2);
    refuses(&dir, &["recover", &denver], "cannot reach a node");
    refuses(&dir, &["recover", &core, "--network", &"ab".repeat(32)], "is in network");
    says(&dir, &["recover", &NodeFile::read(cluster.nodes[0].dir()).unwrap().listen[0]]);

    // Without a peer the node has none of the log, and says so.
    cluster.nodes[0].stop().unwrap();
    let mut node = Node::new(&fasti(), "Denver", &dir);
    let backups = cluster.root().join("backups");
    fs::create_dir(&backups).unwrap();
    node.run_with(&["--http", "127.0.0.1:0", "--backup-dir", backups.to_str().unwrap()]);
    node.start().unwrap();
    let ready = node.api().ask("GET", "/readyz", &[], "").unwrap();
    assert!(
        ready.status == 503 && ready.body.to_string().contains("still fetching"),
        "{}",
        ready.body
    );

    // The first scheduled backup waits for the log.
    cluster.nodes[0].start().unwrap();
    wait_for("a backup", || Ok(!node.api().get("/v1/status")?["backups"]["last"].is_null()))
        .unwrap();
    let backup = fs::read_dir(&backups).unwrap().next().unwrap().unwrap().path();
    let checked = says(&dir, &["restore", "--check", backup.to_str().unwrap()]);
    assert!(checked.contains(" entries") && !checked.contains(" 0 entries"), "{checked}");
}
