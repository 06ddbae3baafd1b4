//! A data directory, a backup and bundles of release 0.5.0, with merged texts, conflicts, revocations and a closed office.

use std::fs;
use std::path::PathBuf;

use fasti_tests::{Cluster, Node, fasti, says, wait_for};
use serde_json::{Value, json};

use super::{
    OFFICES, RELEASE, Round, conflict_of, conflicts, items, join, policy, publish, released_binary,
    start, unpack, verify,
};
use crate::compatibility::compat::policies::evidence;
use crate::compatibility::upgrade::{does, releases, still_says, tar};

/// Each proof's file name and query.
const PROOFS: [(&str, &str); 7] = [
    ("all.bundle", "format=bundle"),
    ("approved-merge.bundle", "format=bundle&policy=APPROVED-date"),
    ("open-conflict.bundle", "format=bundle&policy=MERGED-number"),
    ("resolved-conflict.bundle", "format=bundle&policy=APPROVED-number"),
    ("closed-office.bundle", "format=bundle&policy=REGIONAL"),
    ("revocation.bundle", "format=bundle&policy=REVOKED"),
    ("revocation.receipts", "format=receipts&policy=REVOKED"),
];

/// The policies outside the rounds. Their audience includes the office that closes.
const OTHER_POLICIES: [&str; 3] = ["REGIONAL", "REVOKED", "REVOKED-unapproved"];

#[test]
fn bundles_verify_with_their_recorded_results() {
    let (home, recorded) = unpack(&archive());
    for (name, _) in PROOFS {
        let (then, now) = (&recorded["proofs"][name], verify(&fasti(), &home.path().join(name)));
        still_says(then, &now, name);
        // Unlike an API response, an old bundle's report gains no fields.
        assert_eq!(now["report"], then["report"], "{name}");
    }
}

#[test]
fn values_conflicts_and_approvals_survive_an_upgrade_and_an_activation() {
    let (home, recorded) = unpack(&archive());
    let path = |name: &str| home.path().join(name);
    let assert_kept = |node: &Node| still_says(&recorded["state"], &state(node), &node.name);
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    assert_kept(&start("restored", &path("restored")));
    let hub = start("Hub", &path("hub"));
    assert_kept(&hub);
    // Erie is not running.
    does(&hub, "member activate-level --force --yes");
    assert_kept(&hub);
    assert_kept(&join(&hub));
}

#[test]
#[ignore = "writes the fixture if it is missing; needs the 0.5 binary"]
fn record_this_release_texts() {
    if archive().exists() {
        return;
    }
    let program = released_binary();
    let mut cluster = Cluster::of(&program, &OFFICES).unwrap();
    write_merges(&cluster);
    write_revocations(&cluster);
    does(&cluster.nodes[0], "member remove Waco --yes");
    cluster.nodes.truncate(2);
    cluster.wait_until_equal().unwrap();

    let (hub, root) = (&cluster.nodes[0], cluster.root().to_owned());
    let mut recorded = json!({ "state": state(hub) });
    for (name, query) in PROOFS {
        let file = root.join(name);
        fs::write(&file, hub.api().bytes(&format!("/v1/report?{query}")).unwrap()).unwrap();
        recorded["proofs"][name] = verify(&program, &file);
    }
    fs::write(root.join("answers.json"), recorded.to_string()).unwrap();
    hub.call(&["backup", root.join("backup").to_str().unwrap()]).unwrap();
    cluster.nodes[0].stop().unwrap();
    let mut names = vec!["hub", "backup", "answers.json"];
    names.extend(PROOFS.map(|(name, _)| name));
    tar("-czf", &archive(), &root, &names);
}

/// Leaves one round as it merged. In the other, approves the clean merges and one resolved conflict.
fn write_merges(cluster: &Cluster) {
    let (hub, erie) = (&cluster.nodes[0], &cluster.nodes[1]);
    Round::merge(cluster, "MERGED").assert_merged(hub, 4);
    let round = Round::merge(cluster, "APPROVED");
    let open = conflicts(erie);
    let conflict = conflict_of(&open, "APPROVED-number").unwrap();
    let [id, older] =
        [&conflict["id"], &conflict["values"][1]["value"]].map(|text| text.as_str().unwrap());
    erie.call(&["conflicts", "resolve", id, "--keep", older]).unwrap();
    cluster.wait_until_equal().unwrap();
    does(hub, "policy approve APPROVED-number");
    round.approve(cluster);
    round.assert_approved(hub);
}

/// Writes [`OTHER_POLICIES`]. Both approved ones have a pending change, and Waco never receives the revocations.
fn write_revocations(cluster: &Cluster) {
    let [hub, erie, waco] = &cluster.nodes[..] else { unreachable!() };
    for id in OTHER_POLICIES {
        let payload =
            json!({ "start_date": "2020-01-01", "budget": 12000, "fasti:offices": OFFICES });
        publish(erie, "policy_start", id, payload);
    }
    cluster.wait_until_equal().unwrap();
    for id in ["REGIONAL", "REVOKED"] {
        does(hub, &format!("policy approve {id}"));
        cluster.wait_until_equal().unwrap();
        does(waco, &format!("policy sign-off {id} --note Posted"));
        wait_for("the receipts", || Ok(evidence(hub, id) == [3, 0, 1])).unwrap();
        publish(erie, "policy_update", id, json!({ "start_date": "2020-02-01", "budget": 1 }));
    }
    cluster.wait_until_equal().unwrap();
    cluster.divide(&[&[0, 1], &[2]]).unwrap();
    for id in ["REVOKED", "REVOKED-unapproved"] {
        does(hub, &format!("policy revoke {id} --reason Unfunded"));
    }
}

/// The values, approvals and conflicts, without wording and without fields that depend on the reader or the day.
fn state(node: &Node) -> Value {
    let pick = |object: &Value, names: &[&str]| {
        Value::from_iter(names.iter().map(|name| (*name, object[name].clone())))
    };
    let open = conflicts(node);
    let mut state = json!({ "open_conflicts": items(&open).count() });
    let cases = ["MERGED", "APPROVED"].into_iter().flat_map(|prefix| Round::named(prefix).cases);
    for id in cases.map(|(id, _)| id).chain(OTHER_POLICIES.map(String::from)) {
        let fields = ["state", "version", "changed", "content", "approved"];
        state[&id] = pick(&policy(node, &id), &fields);
        if let Some(conflict) = conflict_of(&open, &id) {
            let sides =
                items(&conflict["values"]).map(|side| pick(side, &["entry", "office", "value"]));
            state[&id]["conflict"] = pick(conflict, &["id", "kind", "path"]);
            state[&id]["conflict"]["values"] = sides.collect();
        }
    }
    state
}

fn archive() -> PathBuf {
    releases().join(format!("merges/{RELEASE}.tar.gz"))
}
