//! Lists that an earlier release imported.

use std::fmt::Write as _;
use std::fs;

use fasti_tests::{Cluster, Fasti, Node, fasti, says, wait_for};
use serde_json::Value;

use super::Release;
use crate::compatibility::upgrade::{activate_floor, releases};

/// Each list's subject, header and length. The events need more than one step of indexing.
const LISTS: [(&str, &str, u64); 2] =
    [("event", "UID,Title,Date,Private", 520), ("policy", "ID,Title,Start,Internal", 40)];

/// The fixture is a backup after [`import_all`] with the prefix `old`.
#[test]
fn imported_lists_do_not_double_after_an_upgrade() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    crate::common::files::unpack(&releases().join("imports/9dd289c2.tar.gz"), home.path());
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    let mut node = Node::new(&fasti(), "Denver", &path("restored"));
    node.start().unwrap();
    activate_floor(&node);
    assert_recognized(&node);
}

#[test]
#[ignore = "needs the previous release; run .ci/compat"]
fn lists_of_the_previous_release_do_not_double() {
    let previous = Release::previous().binary();
    let mut cluster = Cluster::found(&previous, "Denver").unwrap();
    let node = &mut cluster.nodes[0];
    import_all(&previous, node, "old");
    node.stop().unwrap();
    node.upgrade_to(&fasti());
    node.start().unwrap();
    assert_recognized(node);
}

fn assert_recognized(node: &Node) {
    for list @ (subject, _, count) in LISTS {
        // An import has no report while the node is indexing.
        wait_for("the index", || Ok(import(&fasti(), node, list, "new", &["--dry-run"]).is_some()))
            .unwrap();
        let report = import(&fasti(), node, list, "new", &[]).unwrap();
        assert_eq!(report["created"], 0, "{subject}");
        assert!(report["problems"].to_string().contains("--changed-ids keep"), "{report}");
        let report = import(&fasti(), node, list, "new", &["--changed-ids", "keep"]).unwrap();
        assert_eq!([&report["created"], &report["updated"]], [0, count], "{subject}");
    }
}

fn import_all(program: &Fasti, node: &Node, prefix: &str) -> [Value; 2] {
    LISTS.map(|list| {
        let report = import(program, node, list, prefix, &[]).unwrap();
        assert_eq!(report["created"], list.2, "{report}");
        report
    })
}

/// Imports rows that all have one start. Every tenth event is private.
fn import(
    program: &Fasti,
    node: &Node,
    (subject, header, count): (&str, &str, u64),
    prefix: &str,
    flags: &[&str],
) -> Option<Value> {
    let (file, mut text) = (node.dir().with_file_name(format!("{subject}.csv")), header.to_owned());
    for number in 0..count {
        let mark = if number % 10 == 0 { "yes" } else { "no" };
        write!(text, "\n{prefix}-{number},Item {number},2090-01-01,{mark}").unwrap();
    }
    fs::write(&file, text).unwrap();
    let args = [&[subject, "import", file.to_str().unwrap(), "--json"], flags].concat();
    serde_json::from_slice(&program.output(node.dir(), &args).unwrap().stdout).ok()
}
