//! The network's Automerge document of earlier releases' logs.

use std::path::Path;

use fasti_tests::{Node, fasti, wait_for};
use serde_json::{Value, json};

use crate::compatibility::upgrade::releases;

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
