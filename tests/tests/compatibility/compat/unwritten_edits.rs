//! A directory of release 0.8 with URLs of the office's own Automerge document, and edits that it never wrote.
//!
//! The node was killed right after it had acknowledged two changes to the policy A. Bob added a sentence through a text URL, and
//! Eva set the limit to 250. Ann's earlier change of the limit to 100 was written. The policy B has the title "Zanzibar".

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use async_tungstenite::tungstenite::{self, Error};
use automerge::{Automerge, ObjId, ROOT, ReadDoc as _};
use fasti_tests::{Node, fasti, has, wait_for};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::compatibility::upgrade::releases;

const DATABASE: &str = "automerge.redb";
const FOLDER: &str = "unwritten-edits";

/// The node is not started yet.
fn unpack() -> (TempDir, Node) {
    let home = tempfile::tempdir().unwrap();
    crate::common::files::unpack(&releases().join("automerge/0.8.0.tar.gz"), home.path());
    let node = Node::new(&fasti(), "Denver", &home.path().join("denver"));
    (home, node)
}

/// Sorted by user.
fn saved_files(node: &Node) -> Vec<PathBuf> {
    let paths = fs::read_dir(node.dir().join(FOLDER)).unwrap().map(|file| file.unwrap().path());
    let mut paths =
        Vec::from_iter(paths.filter(|path| path.extension().is_some_and(|it| it == "automerge")));
    paths.sort();
    paths
}

/// `None` if the doctor has no such check.
fn finding(node: &Node) -> Option<Value> {
    let checks = node.api().get("/v1/doctor").unwrap()["checks"].take();
    checks.as_array().unwrap().iter().find(|check| check["id"] == "unwritten_edits").cloned()
}

fn terms_in(document: &Automerge) -> ObjId {
    let keys = ["policies", "A", "terms"].into_iter();
    keys.fold(ROOT, |map, key| document.get(map, key).unwrap().unwrap().1)
}

#[track_caller]
fn assert_edits_are_saved(node: &Node) {
    let files = saved_files(node);
    let [bobs, evas] = &files[..] else { panic!("{files:?}") };
    let finding = finding(node).unwrap();
    assert_eq!(finding["status"], "warning");
    for (user, file) in [("bob", bobs), ("eva", evas)] {
        assert!(file.file_name().unwrap().to_str().unwrap().starts_with(user), "{file:?}");
        assert!(finding["summary"].as_str().unwrap().contains(file.to_str().unwrap()), "{finding}");
    }

    let bobs = Automerge::load(&fs::read(bobs).unwrap()).unwrap();
    let (_, description) = bobs.get(terms_in(&bobs), "description").unwrap().unwrap();
    assert_eq!(bobs.text(description).unwrap(), "Meals are covered. Taxis are too.");
    let evas = Automerge::load(&fs::read(evas).unwrap()).unwrap();
    let (limit, _) = evas.get(terms_in(&evas), "limit").unwrap().unwrap();
    assert_eq!(limit.as_i64(), Some(250));
    assert!(!node.dir().join(DATABASE).exists());
}

#[test]
fn acknowledged_edits_are_private_files_that_the_doctor_names_until_they_are_deleted() {
    let (_home, mut node) = unpack();
    node.start().unwrap();

    assert_edits_are_saved(&node);
    assert_eq!(node.api().get("/v1/policies/A/terms").unwrap()["payload"]["limit"], 100);
    for path in saved_files(&node).into_iter().chain([node.dir().join(FOLDER)]) {
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o077, 0, "{path:?}");
    }

    saved_files(&node).into_iter().for_each(|file| fs::remove_file(file).unwrap());
    assert_eq!(finding(&node), None);
    wait_for("the directory's removal", || Ok(!node.dir().join(FOLDER).exists())).unwrap();
}

#[test]
fn a_start_after_a_crash_or_a_failure_finishes_the_migration() {
    let (_home, mut node) = unpack();
    let database = node.dir().join(DATABASE);
    let original = fs::read(&database).unwrap();

    // A file is in the directory's way.
    fs::write(node.dir().join(FOLDER), "").unwrap();
    node.start().unwrap();
    assert!(finding(&node).unwrap()["summary"].as_str().unwrap().contains(DATABASE));
    node.kill().unwrap();
    fs::remove_file(node.dir().join(FOLDER)).unwrap();
    node.start().unwrap();
    assert_edits_are_saved(&node);

    // The crash came while the second file was written, or just before the database was deleted.
    for is_half_written in [true, false] {
        node.kill().unwrap();
        fs::write(&database, &original).unwrap();
        if is_half_written {
            let file = saved_files(&node).pop().unwrap();
            fs::remove_file(&file).unwrap();
            fs::write(file.with_added_extension("new"), "half").unwrap();
        }
        node.start().unwrap();
        assert_edits_are_saved(&node);
    }
}

#[test]
fn only_the_erasure_of_a_policy_or_a_person_deletes_the_files() {
    for (route, erasure) in [
        ("/v1/erasures", json!({ "events": ["policy-B"] })),
        ("/v1/erasures?confirm=true", json!({ "events": ["policy-B"], "keep_present": true })),
        ("/v1/erasures/people", json!({ "person": "Kim Lee" })),
    ] {
        let (_home, mut node) = unpack();
        node.start().unwrap();
        node.api().send("POST", "/v1/erasures", &json!({ "events": ["lunch"] })).unwrap();
        // A start checks for erasures before the node is ready.
        node.stop().unwrap();
        node.start().unwrap();
        assert_edits_are_saved(&node);

        node.api().send("POST", route, &erasure).unwrap();
        wait_for("the files' deletion", || Ok(!node.dir().join(FOLDER).exists())).unwrap();
    }
}

#[test]
fn text_that_was_erased_before_the_migration_is_not_saved() {
    let (home, mut node) = unpack();
    let database = node.dir().join(DATABASE);
    let aside = home.path().join(DATABASE);
    fs::rename(&database, &aside).unwrap();
    node.start().unwrap();
    node.call(&["event", "erase", "policy-B", "--yes"]).unwrap();
    wait_for("the text's destruction", || Ok(!has(node.dir(), "Zanzibar"))).unwrap();
    node.stop().unwrap();

    fs::rename(&aside, &database).unwrap();
    assert!(has(node.dir(), "Zanzibar"));
    node.start().unwrap();
    assert!(!has(node.dir(), "Zanzibar"));
    assert!(!node.dir().join(FOLDER).exists());
}

#[test]
fn a_damaged_database_is_deleted() {
    let (_home, mut node) = unpack();
    let database = node.dir().join(DATABASE);
    fs::write(&database, &fs::read(&database).unwrap()[..5000]).unwrap();
    node.start().unwrap();
    assert!(!database.exists());
}

#[test]
fn stored_urls_of_the_offices_document_name_the_remedy_and_can_be_removed() {
    let (home, mut node) = unpack();
    let urls = fs::read(home.path().join("urls.json")).unwrap();
    let urls: Value = serde_json::from_slice(&urls).unwrap();
    node.start().unwrap();
    let origin = node.api().address().0.to_owned();
    let path = |kind: &str| urls[kind]["path"].as_str().unwrap();
    let connect = |kind: &str| {
        let refusal = tungstenite::connect(origin.replacen("http", "ws", 1) + path(kind)).err()?;
        let Error::Http(response) = refusal else { panic!("{refusal}") };
        Some(response.status().as_u16())
    };
    let is_listed_as_gone = |id: &str| {
        let list = node.call(&["feed", "list"]).unwrap();
        list.lines().find(|line| line.contains(id)).unwrap().contains("gone")
    };

    for kind in ["reader", "office", "text"] {
        let id = urls[kind]["id"].as_str().unwrap();
        assert!(is_listed_as_gone(id), "{kind}");
        assert_eq!(connect(kind), Some(410), "{kind}");
        let submit = node.api().send("POST", &path(kind).replace('?', "/submit?"), &Value::Null);
        let refusal = format!("{:#}", submit.unwrap_err());
        assert!(refusal.contains("create a new one with fasti feed automerge"), "{refusal}");

        node.call(&["feed", "remove", id]).unwrap();
        assert_eq!(connect(kind), Some(404), "{kind}");
    }
    assert_eq!(connect("network"), None);
    assert!(!is_listed_as_gone(urls["network"]["id"].as_str().unwrap()));
}
