//! The rights in a policy's response predict the node's answers, at every kind of office.
#![allow(clippy::unwrap_used)]

use fasti_tests::{Cluster, fasti};
use serde_json::json;

#[test]
fn only_a_policys_creator_and_approver_offices_are_offered_a_stay() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = &cluster.nodes[..] else { unreachable!() };
    for (creator, id) in [(core, "OURS"), (denver, "THEIRS")] {
        let payload = json!({ "policy_id": id, "start_date": "2090-01-01" });
        let publication = json!({ "type": "policy_start", "payload": payload });
        creator.api().send("POST", "/v1/publish", &publication).unwrap();
    }
    cluster.wait_until_equal().unwrap();

    // Only Core is an approver.
    for (node, id, expected) in [
        (denver, "OURS", false),
        (denver, "THEIRS", true),
        (core, "OURS", true),
        (core, "THEIRS", true),
    ] {
        let policy = node.api().get(&format!("/v1/policies/{id}")).unwrap();
        assert_eq!(policy["rights"]["suspend"], expected, "{id}");

        let payload =
            json!({ "policy_id": id, "fasti:from": "2090-06-01", "fasti:suspended": true });
        let stay = json!({ "type": "policy_update", "payload": payload }).to_string();
        let headers = [("content-type", "application/json")];
        let answer = node.api().ask("POST", "/v1/publish?dry_run=true", &headers, &stay).unwrap();
        assert_eq!(answer.status == 403, !expected, "{id}: {}", answer.body);
    }
}
