//! The receipts for amendments and endings, beside nodes of release 0.7, which has none.

use std::fs;
use std::path::Path;

use fasti_tests::mocks::{SmtpSink, WebhookSink};
use fasti_tests::{Cluster, Fasti, Node, fasti, wait_for};
use serde_json::{Value, json};

use super::Release;
use crate::compatibility::upgrade::does;

/// The number of policies whose log is measured.
const POLICIES: usize = 5;

#[test]
#[ignore = "needs the binaries of earlier releases; run .ci/compat"]
fn the_previous_release_runs_beside_the_receipts_for_periods() {
    let old = Release("0.7.0".into()).binary();
    let (mut cluster, _systems) = network(&old);
    let core = &cluster.nodes[0];
    for policy in ["A", "B"] {
        core.api().publish(policy, "2020-04-01", "Meals").unwrap();
        does(core, &format!("policy approve {policy}"));
        await_row(core, policy, "", "3 of 3 2 of 2");
    }
    does(core, "policy revoke B");
    await_row(core, "B", "", "which 3 of 3 offices received");
    let heads = core.api().get("/v1/report").unwrap()["heads"].take();
    let heads: Vec<String> = serde_json::from_value(heads).unwrap();
    let before_upgrade = format!("&as_of={}", heads.join(","));

    let bundle = cluster.root().join("old.fasti");
    fs::write(&bundle, core.api().bytes("/v1/report?format=bundle").unwrap()).unwrap();
    for options in [&[][..], &["--json"]] {
        assert_eq!(verify(&fasti(), &bundle, options), verify(&old, &bundle, options));
    }

    for node in &mut cluster.nodes[..2] {
        node.stop().unwrap();
        node.upgrade_to(&fasti());
        node.start().unwrap();
    }
    cluster.wait_until_linked().unwrap();
    let [core, _, boston] = &cluster.nodes[..] else { unreachable!() };

    // Denver signs once for what its system holds. Boston's receipt for an unamended version still counts.
    await_row(core, "B", "", "1 of 1, 1 not recorded");
    await_row(core, "A", "", "3 of 3 2 of 2");
    await_row(core, "B", &before_upgrade, "not recorded for Boston, Denver");

    does(core, "policy revoke A");
    await_row(core, "A", "", "1 of 1, 1 not recorded");
    fs::write(&bundle, core.api().bytes("/v1/report?format=bundle&policy=A").unwrap()).unwrap();
    let proven = words(&verify(&fasti(), &bundle, &[]));
    let revocation = proven.split_once("revocation from").unwrap().1;
    assert!(revocation.contains("confirmed by Denver at"), "{proven}");
    assert!(revocation.contains("not recorded for Boston"), "{proven}");

    // The old node accepts the added receipts, and reads the same evidence for each version.
    let versions = |node: &Node| {
        let report = node.api().get("/v1/report").unwrap();
        json!([0, 1].map(|nth| &report["policies"][nth]["versions"]))
    };
    wait_for("the same evidence", || Ok(versions(boston) == versions(core))).unwrap();
    let status = boston.api().get("/v1/status").unwrap();
    assert_eq!([&status["deferred"], &status["rejected"]], [0, 0]);
}

#[test]
#[ignore = "needs the binaries of earlier releases; run .ci/compat"]
fn a_list_is_missing_a_custom_field_that_the_previous_release_did_not_mail() {
    let mut cluster = Cluster::of(&Release("0.7.0".into()).binary(), &["Core"]).unwrap();
    let core = &mut cluster.nodes[0];
    let server = SmtpSink::start().unwrap();
    let options = "--option from=fasti@example.org --option to=staff@example.org";
    does(core, &format!("subscription add Staff {} {options}", server.url()));
    let publish = |kind: &str, payload: Value| {
        let publication = json!({ "type": kind, "payload": payload });
        core.api().send("POST", "/v1/publish", &publication).unwrap();
        let is_done = || Ok(core.api().get("/v1/deliveries")?["deliveries"] == json!([]));
        wait_for("the delivery", is_done).unwrap();
    };
    for (id, change) in [("A", "meals"), ("B", "title")] {
        let start = json!({ "policy_id": id, "start_date": "2090-04-01", "meals": "30" });
        publish("policy_start", start);
        publish("policy_update", json!({ "policy_id": id, change: "40" }));
    }
    assert_eq!(server.count(), 3);

    core.stop().unwrap();
    core.upgrade_to(&fasti());
    core.start().unwrap();
    await_row(core, "A", "", "a replay is needed for Staff at Core");
    await_row(core, "B", "", "1 of 1 1 of 1");
    assert_eq!(server.count(), 3);

    does(core, "subscription replay Staff --event policy-A");
    await_row(core, "A", "", "1 of 1 1 of 1");
    assert!(server.invitations()[3].replace("\r\n ", "").contains("meals: 40"));
}

/// Prints the figures in `docs/measured.md`.
#[test]
#[ignore = "needs the binaries of earlier releases; run .ci/compat"]
fn the_log_grows_little_beside_that_of_the_previous_release() {
    let [before, after] = [Release("0.7.0".into()).binary(), fasti()].map(|binary| {
        let (cluster, _systems) = network(&binary);
        let core = &cluster.nodes[0];
        let policies: Vec<String> = (0..POLICIES).map(|number| format!("P{number}")).collect();
        let empty = settled_log(&cluster);

        for policy in &policies {
            let payload =
                json!({ "policy_id": policy, "title": "Meals", "start_date": "2020-04-01" });
            let publication = json!({ "type": "policy_start", "payload": payload });
            core.api().send("POST", "/v1/publish", &publication).unwrap();
            does(core, &format!("policy approve {policy}"));
            settled_log(&cluster);
        }
        let approved = settled_log(&cluster);

        for policy in &policies {
            does(core, &format!("policy revoke {policy}"));
            settled_log(&cluster);
        }
        let revoked = settled_log(&cluster);

        let [approval, revocation] =
            [approved - empty, revoked - approved].map(|all| all / POLICIES);
        println!("{approval} bytes for each approved policy, {revocation} for each revocation");
        approval + revocation
    });
    assert!(after < 2 * before, "{before} bytes grew to {after}");
}

/// Core has no system. Denver and Boston have one each.
fn network(binary: &Fasti) -> (Cluster, [WebhookSink; 2]) {
    let cluster = Cluster::of(binary, &["Core", "Denver", "Boston"]).unwrap();
    does(&cluster.nodes[0], "policy four-eyes off");
    let systems = [1, 2].map(|nth| {
        let system = WebhookSink::start().unwrap();
        does(
            &cluster.nodes[nth],
            &format!("subscription add Rota {} --kind webhook", system.url()),
        );
        system
    });
    (cluster, systems)
}

/// The size of a bundle of the whole log, once no receipt is due.
fn settled_log(cluster: &Cluster) -> usize {
    // Three offices sign their receipts within 0.8 seconds.
    const QUIET: std::time::Duration = std::time::Duration::from_millis(1500);
    let api = cluster.nodes[0].api();

    let mut heads = Value::Null;
    wait_for("the last receipt", || {
        std::thread::sleep(QUIET);
        let earlier = std::mem::replace(&mut heads, api.get("/v1/report")?["heads"].take());
        Ok(earlier == heads)
    })
    .unwrap();
    api.bytes("/v1/report?format=bundle").unwrap().len()
}

fn await_row(node: &Node, policy: &str, query: &str, expected: &str) {
    let path = format!("/v1/report?schedule=true&format=text&policy={policy}{query}");
    let row = || words(&String::from_utf8(node.api().bytes(&path).unwrap()).unwrap());
    let found = wait_for(expected, || Ok(row().contains(expected)));
    assert!(found.is_ok(), "expected {expected:?} in {}", row());
}

fn verify(binary: &Fasti, bundle: &Path, options: &[&str]) -> String {
    let arguments = [&["report", "verify", bundle.to_str().unwrap()], options].concat();
    binary.call(&bundle.with_file_name("none"), &arguments).unwrap()
}

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
