//! A write without a base warns if it overwrites another user's change.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

/// A publisher token has published policy A.
struct Office<'a> {
    operator: User<'a>,
    core: User<'a>,
    ann: User<'a>,
    kim: User<'a>,
}

fn record() -> Value {
    json!({ "start_date": "2020-01-01", "title": "Meals", "limit": 50, "fasti:deadlines": { "Audit": "2090-01-01" }, "fasti:suspended": false })
}

/// What each warning about overwriting says before the office, and the fields. A dry run must have the same.
#[track_caller]
fn send(user: &User<'_>, kind: &str, mut payload: Value, headers: &[(&str, &str)]) -> String {
    payload["policy_id"] = json!("A");
    let body = json!({ "type": kind, "payload": payload }).to_string();
    let [predicted, actual] = ["?dry_run=true", ""].map(|query| {
        let headers = [&[("content-type", "application/json")], headers].concat();
        let got = user.request(&format!("POST /v1/publish{query}"), &headers, &body);
        assert!(got.status < 300, "{}", got.text);
        got.json()["warnings"].take()
    });
    assert_eq!(predicted, actual);
    let summary = |warning: &Value| {
        let (start, rest) = warning.as_str()?.split_once(" to \"A\", made at ")?;
        let fields = rest.split_once(": ")?.1.split_once(';')?.0;
        Some(format!("{}: {fields}", start.replace("this overwrites another user's ", "")))
    };
    Vec::from_iter(actual.as_array().into_iter().flatten().filter_map(summary)).join(" | ")
}

#[track_caller]
fn update(user: &User<'_>, payload: Value) -> String {
    send(user, "policy_update", payload, &[])
}

impl<'a> Office<'a> {
    fn new(node: &'a TestNode) -> Self {
        let operator = User::office(node);
        let added = operator.ok("POST /v1/tokens", json!({ "name": "core", "scope": "publisher" }));
        let core =
            User { node, authorization: format!("Bearer {}", added["token"].as_str().unwrap()) };
        let [ann, kim] =
            [("ann", "editor"), ("kim", "approver")].map(|(name, role)| operator.add(name, role));
        let office = Self { operator, core, ann, kim };
        assert_eq!(office.resend(), "");
        office
    }

    fn resend(&self) -> String {
        send(&self.core, "policy_start", record(), &[])
    }

    fn approve(&self) {
        self.kim.ok("POST /v1/policies/A/approve", json!({}));
    }
}

#[test]
fn a_resend_names_the_approved_or_pending_change_that_it_undoes() {
    let node = TestNode::start();
    let office = Office::new(&node);
    for (kind, change, label) in [
        ("policy_update", json!({ "start_date": "2020-02-01" }), "First day"),
        ("policy_update", json!({ "limit": null }), "limit"),
        ("policy_update", json!({ "fasti:deadlines": { "Audit": null } }), "Deadlines"),
        ("policy_cancel", json!({}), "Cancellation"),
    ] {
        send(&office.ann, kind, change.clone(), &[]);
        assert_eq!(office.resend(), format!("pending change: {label}"));
        send(&office.ann, kind, change, &[]);
        office.approve();
        assert_eq!(office.resend(), format!("change: {label}"));
        assert_eq!(office.resend(), "");
    }
    let amendment = json!({ "fasti:from": "2020-07-01", "limit": 75, "citation": "Act 12", "fasti:suspended": true });
    assert_eq!(update(&office.ann, amendment), "");
    office.approve();
    assert_eq!(office.resend(), "change: Suspended for from 2020-07-01, limit from 2020-07-01");
    let removal = json!({ "fasti:amendments": { "2020-07-01": null } });
    assert!(update(&office.core, removal).contains("citation from 2020-07-01"));
    let again = json!({ "fasti:from": "2020-07-01", "citation": "Act 12", "note": "New" });
    assert_eq!(update(&office.ann, again), "if approved, change: citation from 2020-07-01");
}

#[test]
fn own_values_new_fields_proposals_and_preconditions_get_no_warning() {
    let node = TestNode::start();
    let office = Office::new(&node);
    let Office { operator, core, ann, kim } = &office;
    let reject = || kim.ok("POST /v1/policies/A/reject", json!({ "reason": "No" }));
    assert_eq!(update(ann, json!({ "end_date": "2090-12-31", "note": "New" })), "");
    office.approve();
    // Proposing a new value is no overwriting, even for a second time.
    for _ in 0..2 {
        assert_eq!(update(kim, json!({ "note": "Mine" })), "");
        reject();
    }
    assert_eq!(update(ann, json!({ "note": "Newer", "limit": 60 })), "");
    reject();
    assert_eq!(update(core, json!({ "limit": 55, "start_date": "2020-03-01" })), "");

    let etag = ann.send("GET /v1/events/policy-A", Value::Null).header("etag").to_owned();
    assert_eq!(send(ann, "policy_update", json!({ "limit": 70 }), &[("if-match", &etag)]), "");
    assert_eq!(send(operator, "policy_cancel", json!({}), &[]), "");
}

#[test]
fn a_publisher_warns_of_an_approved_value_behind_a_pending_one() {
    let node = TestNode::start();
    let office = Office::new(&node);
    update(&office.ann, json!({ "limit": 75 }));
    office.approve();
    update(&office.operator, json!({ "limit": 50 }));
    assert_eq!(office.resend(), "change: limit");
}

#[test]
fn a_proposal_warns_only_if_it_resends_its_authors_outdated_value() {
    let node = TestNode::start();
    let office = Office::new(&node);
    let Office { operator, ann, .. } = &office;
    let approved = |user: &User<'_>, payload: Value| {
        assert_eq!(update(user, payload), "");
        office.approve();
    };
    approved(ann, json!({ "limit": 60, "note": "Old" }));
    approved(operator, json!({ "limit": 75 }));
    approved(operator, json!({ "fasti:from": "2020-07-01", "note": "New" }));

    let resend = update(ann, json!({ "limit": 60, "note": "Old" }));
    assert_eq!(resend, "if approved, change: limit, note from 2020-07-01");
}
