//! Merged texts keep their values, conflicts and approvals in later releases and at later feature levels.

mod level_five;
mod stored;

use std::fs;
use std::path::Path;

use fasti_tests::{Cluster, Fasti, Node, fasti, says, tests_dir, wait_for};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::Release;
use crate::compatibility::upgrade::does;

/// Release 0.5.0, whose newest level is 4.
const RELEASE: &str = "c7d52bc9";

/// The approver, the author of each newer edit, and the author of each older one.
const OFFICES: [&str; 3] = ["Hub", "Erie", "Waco"];

/// One policy for each case in `cases/merge-levels.json`, with IDs such as `PREFIX-date`.
///
/// A case has a base, two concurrent edits, and their values at each level. More than one value is a conflict. The values of
/// level 4 are those of release 0.5.0, including its wrong merges.
struct Round {
    cases: Vec<(String, Value)>,
}

impl Round {
    fn named(prefix: &str) -> Self {
        let cases = read_json(&tests_dir().join("cases/merge-levels.json"));
        let cases = cases.as_object().unwrap().iter();
        Self {
            cases: cases.map(|(name, case)| (format!("{prefix}-{name}"), case.clone())).collect(),
        }
    }

    /// Publishes the bases, and edits them on both sides of a partition.
    fn merge(cluster: &Cluster, prefix: &str) -> Self {
        let round = Self::named(prefix);
        round.publish_and_partition(cluster);
        round.edit_and_heal(cluster);
        round
    }

    fn publish(&self, cluster: &Cluster) {
        for (id, case) in &self.cases {
            let payload = json!({ "start_date": "2020-01-01", "description": case["base"] });
            publish(&cluster.nodes[1], "policy_start", id, payload);
        }
        cluster.wait_until_equal().unwrap();
    }

    fn publish_and_partition(&self, cluster: &Cluster) {
        self.publish(cluster);
        cluster.divide(&[&[0, 1], &[2]]).unwrap();
    }

    fn edit_and_heal(&self, cluster: &Cluster) {
        for (node, side) in [(&cluster.nodes[2], "older"), (&cluster.nodes[1], "newer")] {
            for (id, case) in &self.cases {
                publish(node, "policy_update", id, json!({ "description": case[side] }));
            }
        }
        cluster.divide(&[&[0, 1, 2]]).unwrap();
        cluster.wait_until_equal().unwrap();
    }

    /// The ID and text of each policy that level 4 merges without a conflict.
    fn clean_merges(&self) -> impl Iterator<Item = (&String, &Value)> {
        let clean = self.cases.iter().filter(|(_, case)| case["level_4"][1].is_null());
        clean.map(|(id, case)| (id, &case["level_4"][0]))
    }

    fn approve(&self, cluster: &Cluster) {
        for (id, _) in self.clean_merges() {
            does(&cluster.nodes[0], &format!("policy approve {id}"));
        }
        cluster.wait_until_equal().unwrap();
    }

    #[track_caller]
    fn assert_approved(&self, node: &Node) {
        for (id, text) in self.clean_merges() {
            let policy = policy(node, id);
            let approved = &policy["approved"][0]["content"]["description"];
            let actual = json!([policy["state"], policy["changed"], approved]);
            assert_eq!(actual, json!(["approved", false, text]), "{id} at {}", node.name);
        }
    }

    #[track_caller]
    fn assert_merged(&self, node: &Node, level: u16) {
        let conflicts = conflicts(node);
        for (id, case) in &self.cases {
            let expected = &case[format!("level_{level}")];
            let shown = policy(node, id)["content"]["description"].take();
            assert_eq!(shown, expected[0], "{id} at {}", node.name);
            let values = match conflict_of(&conflicts, id) {
                Some(conflict) => items(&conflict["values"]).map(|side| &side["value"]).collect(),
                None => vec![&shown],
            };
            assert_eq!(&json!(values), expected, "{id} at {}", node.name);
        }
    }
}

fn released_binary() -> Fasti {
    Release(RELEASE.into()).binary().with_env("FASTI_FAULTS", "1")
}

fn publish(node: &Node, kind: &str, id: &str, mut payload: Value) {
    payload["policy_id"] = json!(id);
    node.api().send("POST", "/v1/publish", &json!({ "type": kind, "payload": payload })).unwrap();
}

fn policy(node: &Node, id: &str) -> Value {
    node.api().get(&format!("/v1/policies/{id}")).unwrap()
}

fn conflicts(node: &Node) -> Value {
    let mut page = node.api().get("/v1/conflicts").unwrap();
    assert!(page["next"].is_null(), "the conflicts need more than one page");
    page["conflicts"].take()
}

fn conflict_of<'a>(conflicts: &'a Value, id: &str) -> Option<&'a Value> {
    let uid = format!("policy-{id}");
    items(conflicts).find(|conflict| conflict["uid"] == uid.as_str())
}

fn start(name: &str, dir: &Path) -> Node {
    let mut node = Node::new(&fasti(), name, dir);
    node.start().unwrap();
    node
}

/// Adds an office. It has no stored views, so it merges every entry with today's code.
fn join(admin: &Node) -> Node {
    let dir = admin.dir().with_file_name("reno");
    says(&dir, &["join", &does(admin, "member invite --office Reno")]);
    let node = start("Reno", &dir);
    let has_merged = || {
        Ok(node.api().frontier()? == admin.api().frontier()?
            && node.api().get("/v1/status")?["merging"] == 0)
    };
    wait_for("the new office", has_merged).unwrap();
    node
}

/// Verifies a bundle or a proof of receipt, and returns the result without its fixed disclaimer.
fn verify(program: &Fasti, file: &Path) -> Value {
    let args = ["report", "verify", "--json", file.to_str().unwrap()];
    let output = program.prints(file.parent().unwrap(), &args);
    let mut result: Value = serde_json::from_str(&output).unwrap();
    result.as_object_mut().unwrap().remove("not_proven");
    result
}

/// Returns a fixture's files and its recorded answers.
fn unpack(archive: &Path) -> (TempDir, Value) {
    let home = tempfile::tempdir().unwrap();
    crate::common::files::unpack(archive, home.path());
    let recorded = read_json(&home.path().join("answers.json"));
    (home, recorded)
}

fn read_json(file: &Path) -> Value {
    serde_json::from_slice(&fs::read(file).unwrap()).unwrap()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().unwrap().iter()
}
