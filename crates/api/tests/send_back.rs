//! Two approvers at one office get a policy approved that both wrote, and neither can adopt their own text alone.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

const DEADLOCK: &str = "no approver can approve this version of";

#[test]
fn an_approver_who_corrects_a_new_policy_is_warned_and_sends_it_back() {
    let node = TestNode::start();
    let [ana, ben] = approvers(&node);
    let first =
        propose(&ana, json!({ "start_date": "2090-01-01", "description": "Work remotly." }));
    assert!(!first.contains(DEADLOCK), "{first}");

    let correction = json!({ "policy_id": "P", "description": "Work remotely." });
    let correction = json!({ "type": "policy_update", "payload": correction });
    let preview = ben.ok("POST /v1/publish?dry_run=true", correction.clone());
    assert!(preview["warnings"].to_string().contains("send it back"), "{preview}");
    ben.ok("POST /v1/publish", correction);
    for approver in [&ana, &ben] {
        assert_eq!(approver.duties(), "approve P");
        assert_eq!(approver.first()["send_back"], true);
    }

    reject(&ben);
    assert_eq!([ana.duties(), ben.duties()], ["revise P", ""]);
    let offer = ana.get("/v1/policies/P")["take_over"].take();
    assert_eq!(offer["authors"][0]["person"], "ben");
    let expected = json!([{ "label": "Text", "field": "description", "before": "Work remotly.", "after": "Work remotely." }]);
    assert_eq!(offer["changes"], expected);

    take_over(&ana);
    assert_eq!([ana.duties(), ben.duties()], ["", "approve P"]);
    assert!(ben.first()["send_back"].is_null());
    assert_eq!([may_approve(&ana), may_approve(&ben)], [false, true]);
}

#[test]
fn a_draft_that_the_other_approver_proposed_goes_back_to_its_writer() {
    let node = TestNode::start();
    let [ana, ben] = approvers(&node);
    ana.publish("P", json!({ "start_date": "2090-01-01", "fasti:review": "draft" }));
    assert!(propose(&ben, json!({ "fine": 1 })).contains(DEADLOCK));
    reject(&ben);
    assert_eq!([ana.duties(), ben.duties()], ["revise P", ""]);
}

#[test]
fn only_a_proposal_with_the_current_etag_takes_a_fine_over() {
    let node = TestNode::start();
    let [ana, ben] = approvers(&node);
    propose(&ana, json!({ "start_date": "2090-01-01" }));
    let before_fine = etag(&ana);
    propose(&ben, json!({ "fine": 500 }));
    reject(&ben);

    let stale = ana.request("POST /v1/policies/P/propose", &[("if-match", &before_fine)], "");
    assert_eq!(stale.status, 412);
    ana.ok("POST /v1/policies/P/propose", json!({}));
    assert_eq!(ana.request("POST /v1/policies/P/propose", &[("if-match", "*")], "").status, 200);

    let payload = json!({ "policy_id": "P", "title": "Fines", "fasti:review": "proposal" });
    let publication = json!({ "type": "policy_update", "payload": payload }).to_string();
    let headers = [("content-type", "application/json"), ("if-match", &etag(&ana))];
    let published = ana.request("POST /v1/publish", &headers, &publication);
    assert!(published.text.contains("take over the others' edits"), "{}", published.text);

    let token =
        User::office(&node).ok("POST /v1/tokens", json!({ "name": "hr", "scope": "integration" }));
    take_over(&User {
        node: &node,
        authorization: format!("Bearer {}", token["token"].as_str().unwrap()),
    });
    assert_eq!([may_approve(&ana), may_approve(&ben)], [false, false]);
}

#[test]
fn a_take_over_clears_no_edit_after_the_rejection() {
    let node = TestNode::start();
    let [ana, ben] = sent_back(&node);
    ben.publish("P", json!({ "fine": 900 }));
    take_over(&ana);
    assert_eq!([may_approve(&ana), may_approve(&ben)], [false, false]);

    reject(&ben);
    take_over(&ana);
    assert_eq!([may_approve(&ana), may_approve(&ben)], [false, true]);
    ben.publish("P", json!({ "fine": 1000 }));
    assert!(!may_approve(&ben));
}

#[test]
fn the_user_who_takes_over_stays_an_author_however_the_proposal_ends() {
    let node = TestNode::start();
    let [ana, ben] = sent_back(&node);
    let offer = ben.get("/v1/policies/P")["take_over"].take();
    assert_eq!(offer["whole"], true);
    let changes = offer["changes"].to_string();
    assert!(changes.contains("First day") && !changes.contains("Event "), "{changes}");
    take_over(&ben);
    assert_eq!([may_approve(&ana), may_approve(&ben)], [true, false]);

    let eve = User::office(&node).add("eve", "editor");
    eve.ok("POST /v1/policies/P/propose", json!({}));
    assert!(!may_approve(&ben));
    reject(&ben);
    assert!(!may_approve(&ben));
}

#[test]
fn the_report_says_who_took_over_an_approvers_edit() {
    let node = TestNode::start();
    let [ana, ben] = sent_back(&node);
    take_over(&ana);
    ben.ok("POST /v1/policies/P/approve?confirm=true", json!({}));

    let report = ben.get("/v1/report?policy=P")["policies"][0].take();
    let edits = report["written"].as_array().unwrap();
    for edit in edits {
        let taken_by = &report["compliance"]["taken_over"][edit["entry"].as_str().unwrap()];
        let expected = if edit["person"] == "ben" { json!("ana") } else { Value::Null };
        assert_eq!(taken_by["person"], expected, "{edit}");
    }
    assert!(edits.iter().any(|edit| edit["person"] == "ben"));

    let html = ben.request("GET /v1/report?policy=P&format=html", &[], "").text;
    assert!(html.contains("fine; taken over by ana (Denver)"), "{html}");
}

#[test]
fn a_retracted_take_over_frees_no_author() {
    let node = TestNode::start();
    let [ana, ben] = sent_back(&node);
    take_over(&ana);
    ana.ok("POST /v1/policies/P/retract", json!({}));
    assert_eq!([may_approve(&ana), may_approve(&ben)], [false, false]);
}

#[test]
fn a_change_to_the_other_approvers_published_policy_can_be_sent_back() {
    let node = TestNode::start();
    let [ana, ben] = approvers(&node);
    ana.publish("P", json!({ "start_date": "2020-01-01", "fine": 1 }));
    assert!(propose(&ben, json!({ "fine": 2 })).contains(DEADLOCK));
    assert_eq!(ana.first()["send_back"], true);

    reject(&ana);
    ben.publish_again("P", json!({ "fine": 2, "fasti:review": "proposal" }));
    take_over(&ben);
    assert_eq!([may_approve(&ana), may_approve(&ben)], [true, false]);
}

#[test]
fn a_new_account_with_an_authors_address_cannot_approve() {
    let node = TestNode::start();
    let [ana, ben] = approvers(&node);
    let office = User::office(&node);
    office.ok("PATCH /v1/users/ana", json!({ "addresses": ["ana@example.org"] }));
    propose(&ana, json!({ "start_date": "2090-01-01" }));

    office.ok("DELETE /v1/users/ana", Value::Null);
    let ana_again = office.add("a.lopez", "approver");
    office.ok(
        "PATCH /v1/users/a.lopez",
        json!({ "addresses": ["ana@example.org"], "reuse_addresses": true }),
    );
    assert_eq!([may_approve(&ana_again), may_approve(&ben)], [false, true]);
}

#[test]
fn there_is_no_warning_while_another_approver_can_decide() {
    let node = TestNode::start();
    let [ana, ben] = approvers(&node);
    let office = User::office(&node);
    office.add("cy", "approver");
    propose(&ana, json!({ "start_date": "2090-01-01" }));
    assert!(!propose(&ben, json!({ "fine": 1 })).contains(DEADLOCK));
    assert_eq!(ben.duties(), "");

    office.ok("PATCH /v1/users/cy", json!({ "disabled": true }));
    assert_eq!(ben.first()["send_back"], true);
}

#[test]
fn a_retraction_that_leaves_a_change_pending_says_so_to_its_author_and_the_approver() {
    let node = TestNode::start();
    let [ana, ben] = approvers(&node);
    propose(&ana, json!({ "start_date": "2090-01-01" }));
    let ended = ana.ok("POST /v1/policies/P/retract", json!({}));
    assert!(ended["warnings"].is_null() && ben.duties().is_empty(), "{ended}");
    ben.ok("POST /v1/policies/P/approve", json!({}));

    // A second proposal clears the first retraction.
    for fine in [0, 1] {
        propose(&ana, json!({ "fine": fine }));
        assert!(ben.get("/v1/policies/P")["retracted_by"].is_null());
        let answer = ana.ok("POST /v1/policies/P/retract", json!({}));
        assert!(answer["warnings"].to_string().contains("still awaits approval"), "{answer}");

        assert_eq!(ben.get("/v1/policies/P")["retracted_by"]["person"], "ana");
        assert!(ben.first()["summary"].as_str().unwrap().starts_with("ana (Denver) retracted"));
        let refused = ben.send("POST /v1/policies/P/approve", json!({}));
        refused.assert_problem(409, "needs-confirmation", "ana had retracted");
    }
}

fn approvers(node: &TestNode) -> [User<'_>; 2] {
    let office = User::office(node);
    ["ana", "ben"].map(|name| office.add(name, "approver"))
}

/// Ana proposes a new policy, and Ben adds a fine and rejects it.
fn sent_back(node: &TestNode) -> [User<'_>; 2] {
    let [ana, ben] = approvers(node);
    propose(&ana, json!({ "start_date": "2090-01-01" }));
    propose(&ben, json!({ "fine": 500 }));
    reject(&ben);
    [ana, ben]
}

/// Returns the warnings.
fn propose(user: &User<'_>, mut payload: Value) -> String {
    let kind = if payload["start_date"].is_null() { "policy_update" } else { "policy_start" };
    payload["policy_id"] = json!("P");
    payload["fasti:review"] = json!("proposal");
    user.ok("POST /v1/publish", json!({ "type": kind, "payload": payload }))["warnings"].to_string()
}

fn reject(user: &User<'_>) {
    user.ok("POST /v1/policies/P/reject", json!({ "reason": "Please propose it again" }));
}

fn etag(user: &User<'_>) -> String {
    user.get("/v1/policies/P")["etag"].to_string()
}

fn take_over(user: &User<'_>) {
    let got = user.request("POST /v1/policies/P/propose", &[("if-match", &etag(user))], "");
    assert_eq!(got.status, 200, "{}", got.text);
}

/// Also checks that the policy offers exactly that.
fn may_approve(user: &User<'_>) -> bool {
    let got = user.send("POST /v1/policies/P/approve?dry_run=true&confirm=true", json!({}));
    assert!([200, 403].contains(&got.status), "{}", got.text);
    let is_offered = user.get("/v1/policies/P")["may"].to_string().contains("approve");
    assert_eq!(is_offered, got.status == 200);
    is_offered
}
