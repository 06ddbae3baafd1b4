//! Automerge exports, as the JavaScript library reads them.
#![allow(clippy::unwrap_used)]

mod network;
mod scripts;
mod shared_heads;

use std::path::Path;
use std::process::Command;

use fasti_tests::{Cluster, fasti, says, tests_dir};
use serde_json::{Value, json};

#[test]
#[ignore = "needs Node.js and @automerge/automerge"]
fn two_exports_of_one_calendar_merge_in_javascript() {
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let (node, folder) = (cluster.nodes[0].dir(), tempfile::tempdir().unwrap());
    let add = |title: &str| {
        let args = ["event", "add", "--title", title, "--start", "2030-05-06T09:00"];
        says(node, &args).split_whitespace().next().unwrap().to_owned()
    };
    let export = |name: &str| {
        let file = folder.path().join(name).to_str().unwrap().to_owned();
        says(node, &["event", "export", "--format", "automerge", "--output", &file]);
        file
    };
    let review = add("Review");
    let first = export("first.automerge");
    says(node, &["event", "edit", &review, "title=Planning"]);
    let visit = add("Visit");
    let second = export("second.automerge");

    let output = Command::new("node")
        .arg(tests_dir().join("automerge/merge.mjs"))
        .args([first, second])
        .current_dir(Path::new(env!("CARGO_TARGET_TMPDIR")).join("automerge"))
        .output()
        .expect("run `.ci/setup automerge` first");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let titles: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(titles, json!({ review: ["Planning", "Review"], visit: ["Visit"] }));
}
