//! A policy's review label, which releases up to 0.8 stored only as a prefix of its title.

use fasti_tests::{Cluster, Node, fasti};
use serde_json::{Value, json};

use super::Release;
use super::policies::POLICIES;
use crate::compatibility::upgrade::{activate_floor, does};

/// The title and the review label of each of a policy's events, for a program that shows labels in its own words.
fn titles_and_labels(node: &Node, id: &str) -> Value {
    let list = node.api().ask("GET", "/v1/events", &[("prefer", "omit-labels")], "").unwrap().body;
    let is_of_policy =
        |view: &&Value| view["event"]["title"].as_str().is_some_and(|title| title.ends_with(id));
    let views = list["events"].as_array().unwrap().iter().filter(is_of_policy);
    views
        .map(|view| (view["event"]["title"].as_str().unwrap(), view["labels"]["review"].clone()))
        .collect()
}

fn propose(node: &Node, id: &str) {
    let payload = json!({
        "policy_id": id, "start_date": "2090-04-01", "fasti:deadlines": { "Report": "2090-04-20" },
    });
    let publication = json!({ "type": "policy_start", "payload": payload });
    node.api().send("POST", "/v1/publish", &publication).unwrap();
    does(node, &format!("policy propose {id}"));
}

/// The fixtures have no open proposal or dispute.
#[test]
fn an_upgraded_store_labels_only_its_proposals() {
    for release in ["0.8.0", "format-11"] {
        let home = tempfile::tempdir().unwrap();
        crate::common::files::unpack(&Release(release.into()).fixture("tar.gz"), home.path());
        let mut node = Node::new(&fasti(), "Denver", &home.path().join("denver"));
        node.start().unwrap();
        for (id, _) in POLICIES {
            assert_eq!(titles_and_labels(&node, id), json!({ id: null }), "{release}");
        }

        if node.api().get("/v1/status").unwrap()["level"]["active"].as_u64() < Some(5) {
            activate_floor(&node);
        }
        propose(&node, "TRAVEL");
        let expected = json!({ "TRAVEL": "proposed", "Report: TRAVEL": "proposed" });
        assert_eq!(titles_and_labels(&node, "TRAVEL"), expected, "{release}");
    }
}

#[test]
#[ignore = "needs the previous release; run .ci/compat"]
fn a_proposal_of_the_previous_release_keeps_its_label() {
    let mut cluster = Cluster::of(&Release::previous().binary(), &["Core"]).unwrap();
    let core = &mut cluster.nodes[0];
    propose(core, "TRAVEL");

    core.stop().unwrap();
    core.upgrade_to(&fasti());
    core.start().unwrap();

    let expected = json!({ "TRAVEL": "proposed", "Report: TRAVEL": "proposed" });
    assert_eq!(titles_and_labels(core, "TRAVEL"), expected);
}
