//! The receipts for amendments and endings: their size, and the copies from release 0.7, which signed none.

use fasti_tests::mocks::{SmtpSink, WebhookSink};
use fasti_tests::{Cluster, Node, fasti, wait_for};
use serde_json::{Value, json};

use super::Release;
use crate::compatibility::upgrade::does;

/// The number of policies whose log is measured.
const POLICIES: usize = 5;

#[test]
#[ignore = "needs older releases; run .ci/compat data"]
fn a_list_is_missing_a_custom_field_that_an_older_release_did_not_mail() {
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
#[ignore = "a measurement: .ci/test --benchmarks runs it"]
fn measure_the_growth_of_the_log() {
    let (cluster, _systems) = network();
    let core = &cluster.nodes[0];
    let policies: Vec<String> = (0..POLICIES).map(|number| format!("P{number}")).collect();
    let empty = settled_log(&cluster);

    for policy in &policies {
        let payload = json!({ "policy_id": policy, "title": "Meals", "start_date": "2020-04-01" });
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

    let [approval, revocation] = [approved - empty, revoked - approved].map(|all| all / POLICIES);
    println!("{approval} bytes for each approved policy, {revocation} for each revocation");
}

/// Core has no system. Denver and Boston have one each.
fn network() -> (Cluster, [WebhookSink; 2]) {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver", "Boston"]).unwrap();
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

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
