//! The network's Automerge document of earlier releases' logs, and beside their nodes.

use std::path::Path;

use fasti_tests::{Cluster, Node, fasti, fasti_with_faults, wait_for};
use serde_json::{Value, json};

use super::Release;
use crate::compatibility::upgrade::{does, releases};

/// Nodes of different releases must derive the same bytes. **If this test fails, raise the document's format number.**
#[test]
fn recorded_logs_keep_their_id_and_heads() {
    let pinned = std::fs::read_to_string(releases().join("network-documents.json")).unwrap();
    let pinned: Value = serde_json::from_str(&pinned).unwrap();

    let mut found = json!({});
    for name in pinned.as_object().unwrap().keys() {
        let (archive, folder) = name.split_once(' ').unwrap();
        found[name] = document_of(&releases().join(archive), folder);
    }
    assert_eq!(found, pinned, "found {found:#}");
}

#[test]
#[ignore = "needs the binaries of earlier releases; run .ci/compat"]
fn the_previous_release_accepts_the_added_receipts() {
    let old = Release("0.6.0".into()).binary().with_env("FASTI_FAULTS", "1");
    let mut cluster = Cluster::of(&old, &["Denver", "Boston", "Austin"]).unwrap();
    for node in &mut cluster.nodes[..2] {
        node.stop().unwrap();
        node.upgrade_to(&fasti_with_faults());
        node.start().unwrap();
    }
    cluster.wait_until_linked().unwrap();
    let [denver, boston, austin] = &cluster.nodes[..] else { unreachable!() };

    // A retraction and a rejection get no ordinary receipt, so only an added one joins them.
    does(denver, "member edit Boston --approver");
    does(denver, "policy four-eyes off");
    denver.api().publish("A", "2090-04-01", "Meals").unwrap();
    does(denver, "policy propose A");
    let first = same_document(&cluster, [denver, boston]);

    cluster.divide(&[&[0, 2], &[1]]).unwrap();
    does(denver, "policy retract A");
    does(boston, "policy reject A --reason No");
    cluster.divide(&[&[0, 1, 2]]).unwrap();
    let merged = same_document(&cluster, [denver, boston]);
    assert_eq!(merged["document"], first["document"]);
    assert_ne!(merged["heads"], first["heads"]);

    // No other office gets this policy before it is erased, so Denver names its own entry.
    cluster.divide(&[&[0], &[1, 2]]).unwrap();
    denver.api().publish("B", "2090-04-01", "A mistake").unwrap();
    does(denver, "event erase policy-B --yes");
    let has_new_id = || {
        let document = denver.api().get("/v1/status")?["automerge"]["document"].take();
        Ok(document.is_string() && document != first["document"])
    };
    wait_for("the receipt for the erased entry", has_new_id).unwrap();
    cluster.divide(&[&[0, 1, 2]]).unwrap();
    same_document(&cluster, [denver, boston]);

    let status = |node: &Node| node.api().get("/v1/status").unwrap();
    assert_eq!(status(austin)["deferred"], 0);
    assert_eq!(status(austin)["rejected"], 1, "only the erased edit");
    assert_eq!(status(denver)["rejected"], 1);
}

/// Waits until all nodes have the same entries, and these two have derived the same document from them.
fn same_document(cluster: &Cluster, nodes: [&Node; 2]) -> Value {
    let mut document = Value::Null;
    wait_for("the same document", || {
        cluster.wait_until_equal()?;
        document = nodes[0].api().get("/v1/status")?["automerge"].take();
        let other = nodes[1].api().get("/v1/status")?["automerge"].take();
        Ok(document["state"] == "current" && document == other)
    })
    .unwrap();
    document
}

fn document_of(archive: &Path, folder: &str) -> Value {
    let home = tempfile::tempdir().unwrap();
    crate::common::files::unpack(archive, home.path());
    let mut node = Node::new(&fasti(), folder, &home.path().join(folder));
    node.start().unwrap();

    let mut status = Value::Null;
    wait_for("the document", || {
        status = node.api().get("/v1/status")?["automerge"].take();
        Ok(status["state"] == "current")
    })
    .unwrap();
    json!({ "format": status["format"], "document": status["document"], "heads": status["heads"] })
}
