//! Stored rejections, retractions, receipts, sign-offs, meetings and merged text.

use std::fs;

use fasti_tests::{Cluster, Node, fasti, says, wait_for};
use serde_json::json;

use crate::common::files::unpack;
use crate::compatibility::upgrade::{releases, tar};

const FIXTURE: &str = "levels/2-policies.tar.gz";
const AGENDA: [&str; 7] =
    ["agenda", "--time-zone", "UTC", "--from", "2090-04-01", "--to", "2090-04-09"];

fn assert_whole(office: &Node) {
    let api = office.api();
    let policy = api.get("/v1/policies/YSP").unwrap();
    assert_eq!((&policy["state"], &policy["changed"]), (&json!("approved"), &json!(false)));
    assert_eq!(
        (&policy["rejected"][0]["reason"], &policy["proposed"]),
        (&json!("Too late"), &json!([]))
    );
    assert_eq!(policy["content"]["description"], "One\n\nTwo");
    let report = api.get("/v1/report?policy=YSP").unwrap();
    let versions = report["policies"][0]["versions"].as_array().unwrap();
    let totals = &versions.iter().find(|version| version["current"] == true).unwrap()["totals"];
    assert_eq!((&totals["received"], &totals["signed_off"]), (&json!(2), &json!(1)));
    let agenda = office.call(&AGENDA).unwrap();
    assert!(agenda.contains("09:00 - 10:00  Youth sports"), "{agenda}");
    assert_eq!(api.get("/v1/status").unwrap()["deferred"], 0);
}

#[test]
fn the_data_directory_backup_bundle_and_proof_open() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    unpack(&releases().join(FIXTURE), home.path());
    for name in ["bundle", "receipts"] {
        let text = says(home.path(), &["report", "verify", path(name).to_str().unwrap()]);
        assert!(text.contains("\"Posted\""), "{text}");
    }
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    for name in ["denver", "restored"] {
        let mut node = Node::new(&fasti(), name, &path(name));
        node.start().unwrap();
        assert_whole(&node);
    }
}

#[test]
#[ignore = "writes the fixture if it is missing"]
fn record_this_release_policies() {
    let archive = releases().join(FIXTURE);
    if archive.exists() {
        return;
    }
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let run = |cluster: &Cluster, office: usize, args: &[&str]| {
        cluster.nodes[office].call(args).unwrap();
    };
    let step = |cluster: &Cluster, office: usize, args: &[&str]| {
        run(cluster, office, args);
        cluster.wait_until_equal().unwrap();
    };
    let update = ["policy", "publish", "policy_update", "--policy", "YSP"];
    let meeting = ["--meeting", "FREQ=WEEKLY", "--meeting-time", "09:00", "--meeting-zone", "UTC"];
    step(&cluster, 0, &["policy", "four-eyes", "off"]);
    cluster.nodes[1].api().publish("YSP", "2090-04-01", "Youth sports").unwrap();
    step(&cluster, 1, &[&update[..], &meeting].concat());
    step(&cluster, 1, &["event", "edit", "policy-YSP", "description=one\n\ntwo"]);
    cluster.nodes[1].stop().unwrap();
    run(&cluster, 0, &["event", "edit", "policy-YSP", "description=One\n\ntwo"]);
    cluster.nodes[0].stop().unwrap();
    cluster.nodes[1].start().unwrap();
    run(&cluster, 1, &["event", "edit", "policy-YSP", "description=one\n\nTwo"]);
    cluster.nodes[0].start().unwrap();
    cluster.wait_until_equal().unwrap();
    step(&cluster, 0, &["policy", "approve", "YSP"]);
    step(&cluster, 1, &["policy", "sign-off", "YSP", "--note", "Posted"]);
    step(&cluster, 1, &[&update[..], &["--start", "2090-05-01"]].concat());
    step(&cluster, 0, &["policy", "reject", "YSP", "--reason", "Too late"]);
    step(&cluster, 0, &["policy", "propose", "YSP"]);
    step(&cluster, 0, &["policy", "revoke", "YSP"]);

    let (denver, root) = (&cluster.nodes[1], cluster.root().to_owned());
    let proof = || denver.api().bytes("/v1/report?policy=YSP&format=receipts");
    wait_for("Denver's receipt", || {
        fs::write(root.join("receipts"), proof()?)?;
        let text = denver.call(&["report", "verify", root.join("receipts").to_str().unwrap()])?;
        Ok(text.contains("received"))
    })
    .unwrap();
    assert_whole(denver);
    fs::write(root.join("bundle"), denver.api().bytes("/v1/report?format=bundle").unwrap())
        .unwrap();
    denver.call(&["backup", root.join("backup").to_str().unwrap()]).unwrap();
    cluster.nodes[1].stop().unwrap();
    tar("-czf", &archive, &root, &["denver", "backup", "bundle", "receipts"]);
}
