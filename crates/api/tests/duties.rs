//! Each duty goes to the users who can act on it, until it is done.

use data_encoding::BASE64;
use fasti_api::testing::TestNode;
use serde_json::{Value, json};

use crate::common::{Got, send};

struct User<'a> {
    node: &'a TestNode,
    authorization: String,
}

impl<'a> User<'a> {
    fn office(node: &'a TestNode) -> Self {
        let office = Self { node, authorization: format!("Bearer {}", TestNode::TOKEN) };
        office.ok("PUT /v1/level", json!({ "level": 3, "force": true }));
        office
    }

    fn add(&self, name: &str, role: &str) -> Self {
        let user = self.ok("POST /v1/users", json!({ "name": name, "role": role }));
        let login = format!("{name}:{}", user["password"].as_str().unwrap());
        Self {
            node: self.node,
            authorization: format!("Basic {}", BASE64.encode(login.as_bytes())),
        }
    }

    fn send(&self, request: &str, body: Value) -> Got {
        let headers =
            [("authorization", &*self.authorization), ("content-type", "application/json")];
        let body = if body.is_null() { String::new() } else { body.to_string() };
        send(self.node, request, &headers, &body)
    }

    #[track_caller]
    fn ok(&self, request: &str, body: Value) -> Value {
        let got = self.send(request, body);
        assert!(got.status < 300, "{request}: {}", got.text);
        if got.status == 204 { Value::Null } else { got.json() }
    }

    fn publish(&self, id: &str, mut payload: Value) {
        let kind = if payload["start_date"].is_null() { "policy_update" } else { "policy_start" };
        payload["policy_id"] = json!(id);
        self.ok("POST /v1/publish", json!({ "type": kind, "payload": payload }));
    }

    fn first(&self) -> Value {
        self.ok("GET /v1/duties", Value::Null)["duties"][0].clone()
    }

    /// Reads one duty per page, so that every test also covers the cursor.
    fn duties(&self) -> String {
        let (mut all, mut next) = (Vec::new(), Some(String::new()));
        while let Some(after) = next {
            let page = self.ok(&format!("GET /v1/duties?limit=1&after={after}"), Value::Null);
            for duty in page["duties"].as_array().unwrap() {
                all.push(format!("{} {}", duty["kind"], duty["subject"]).replace('"', ""));
            }
            next = page["next"].as_str().map(str::to_owned);
        }
        all.join(", ")
    }
}

#[test]
fn sign_offs_go_to_the_responsible_users_or_else_to_approvers() {
    let node = TestNode::start();
    let office = User::office(&node);
    let users = ["reader", "editor", "approver"].map(|role| office.add(role, role));
    let all = || users.each_ref().map(User::duties);
    let due = |day: &str| json!({ "start_date": "2020-01-01", "fasti:implement_by": day });
    office.publish("A", due("2090-01-01"));
    office.publish("B", due("2020-02-01"));
    office.publish(
        "B",
        json!({ "fasti:from": "2090-01-01", "fasti:implement_by": "2090-02-01", "fee": 2 }),
    );
    let mut elsewhere = due("2020-02-01");
    elsewhere["fasti:offices"] = json!(["Boston"]);
    office.publish("C", elsewhere);
    assert_eq!(all(), ["", "", "sign_off B, sign_off A"]);
    let first = office.first();
    assert_eq!([&first["due"], &first["link"]], ["2020-02-01", "/#/policies/B/sign-off/original"]);
    assert!(first["days_left"].as_i64().unwrap() < 0);

    let named = json!({ "responsible": true });
    office.send("PATCH /v1/users/reader", named.clone()).assert_problem(422, "invalid", "editor");
    office.ok("PATCH /v1/users/editor", named);
    assert_eq!(all(), ["", "sign_off B, sign_off A", ""]);
    users[1].ok("POST /v1/policies/B/sign-off", json!({}));
    assert_eq!(users[1].duties(), "sign_off A");
    users[1].ok("POST /v1/policies/B/sign-off/retract", json!({}));
    office.publish("A", json!({ "fasti:suspended": true }));
    assert_eq!(users[1].duties(), "sign_off B");

    assert_eq!(users[2].send("GET /v1/duties?user=editor", Value::Null).status, 403);
    assert_eq!(office.send("GET /v1/duties?user=nobody", Value::Null).status, 404);
    office.ok("PATCH /v1/users/editor", json!({ "name": "dana" }));
    assert_eq!(office.ok("GET /v1/duties?user=dana", Value::Null)["duties"][0]["subject"], "B");
    office.ok("PATCH /v1/users/dana", json!({ "disabled": true }));
    assert_eq!(users[2].duties(), "sign_off B");
    office.ok("DELETE /v1/users/approver", Value::Null);
    assert_eq!([office.add("lee", "editor").duties(), users[0].duties()], ["sign_off B", ""]);
}

#[test]
fn a_proposal_passes_between_its_author_and_the_other_approvers() {
    let node = TestNode::start();
    let office = User::office(&node);
    let users = [("ann", "approver"), ("bob", "editor"), ("kim", "approver")];
    let users = users.map(|(name, role)| office.add(name, role));
    let ([ann, bob, kim], all) = (&users, || users.each_ref().map(User::duties));
    let reject = || kim.ok("POST /v1/policies/P/reject", json!({ "reason": "Too high" }));
    ann.publish("P", json!({ "start_date": "2020-01-01", "fasti:review": "draft" }));
    assert_eq!(all(), ["", "", ""]);
    ann.ok("POST /v1/policies/P/propose", json!({}));
    assert_eq!(all(), ["", "", "approve P"]);
    reject();
    assert_eq!(all(), ["revise P", "", ""]);
    assert_eq!(ann.first()["reason"], "Too high");
    ann.publish("P", json!({ "fee": 1, "fasti:review": "proposal" }));
    assert_eq!(all(), ["", "", "approve P"]);
    kim.ok("POST /v1/policies/P/approve", json!({}));

    // An edit of an approved policy awaits approval with or without a proposal.
    for change in [json!({ "fee": 2 }), json!({ "fee": 3, "fasti:review": "proposal" })] {
        bob.publish("P", change);
        assert_eq!(all(), ["approve P", "", "approve P"]);
        reject();
        assert_eq!(all(), ["", "revise P", ""]);
        let dismiss = format!("DELETE /v1/duties/{}", bob.first()["id"].as_str().unwrap());
        assert_eq!([ann, bob].map(|user| user.send(&dismiss, Value::Null).status), [404, 204]);
        assert_eq!(bob.duties(), "");
    }
}

#[test]
fn a_displaced_booking_goes_to_its_owner_and_then_to_operators() {
    let node = TestNode::start();
    let office = User::office(&node);
    let users = [("ann", "editor"), ("bob", "editor"), ("kim", "operator")];
    let users = users.map(|(name, role)| office.add(name, role));
    office.ok("POST /v1/resources", json!({ "name": "Hall" }));
    let start = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(48);
    let start = start.strftime("%Y-%m-%dT09:00:00").to_string();
    let event =
        json!({ "title": "Review", "start": start, "timeZone": "Etc/UTC", "duration": "PT1H" });
    for user in &users[..2] {
        user.ok("POST /v1/bookings", json!({ "resource": "Hall", "event": event }));
    }
    let conflict = office.duties();
    assert!(conflict.starts_with("resolve "), "{conflict}");
    assert_eq!(users.each_ref().map(User::duties), ["", conflict.as_str(), ""]);
    office.ok("DELETE /v1/users/bob", Value::Null);
    assert_eq!(users[2].duties(), conflict);
}

#[test]
fn each_author_learns_of_a_rejected_or_discarded_change() {
    let node = TestNode::start();
    let office = User::office(&node);
    let (authors, kim) =
        (["ann", "bob"].map(|name| office.add(name, "editor")), office.add("kim", "approver"));
    let ([ann, bob], all) = (&authors, || authors.each_ref().map(User::duties));
    let amend = |user: &User<'_>, day: &str| {
        user.publish("P", json!({ "fasti:from": day, "fee": day, "fasti:review": "proposal" }));
    };
    let discard = |user: &User<'_>| {
        let path = format!("POST /v1/conflicts/{}/resolve", office.first()["id"].as_str().unwrap());
        user.ok(&path, json!({ "keep": "restore" }));
    };
    office.publish("P", json!({ "start_date": "2020-01-01" }));
    kim.ok("POST /v1/policies/P/approve", json!({}));
    amend(ann, "2021-01-01");
    amend(bob, "2022-01-01");
    kim.ok("POST /v1/policies/P/reject", json!({ "reason": "Too high" }));
    assert_eq!(all(), ["revise P", "revise P"]);
    amend(ann, "2021-02-01");
    assert_eq!(all(), ["", "revise P"]);
    amend(bob, "2022-02-01");
    discard(bob);
    assert_eq!(all(), ["revise P", ""]);
    amend(ann, "2021-03-01");
    assert_eq!(all(), ["", ""]);
    discard(&kim);
    assert_eq!(ann.first()["summary"], "kim, Denver discarded the proposed change.");
}

#[test]
fn only_the_author_of_a_separately_rejected_change_learns_of_it() {
    let node = TestNode::start();
    let office = User::office(&node);
    let authors = ["ann", "bob", "cal"].map(|name| office.add(name, "editor"));
    let kim = office.add("kim", "approver");
    office.publish("P", json!({ "start_date": "2020-01-01" }));
    kim.ok("POST /v1/policies/P/approve", json!({}));
    for (user, day) in authors.iter().zip(["2021-01-01", "2022-01-01", "2023-01-01"]) {
        user.publish("P", json!({ "fasti:from": day, "fee": day, "fasti:review": "proposal" }));
    }
    kim.ok("POST /v1/policies/P/approve", json!({ "only": ["2023-01-01"] }));
    let policy =
        kim.ok("POST /v1/policies/P/reject", json!({ "reason": "No", "only": ["2021-01-01"] }));
    assert_eq!(authors.each_ref().map(User::duties), ["revise P", "", ""]);
    let [change] = &policy["pending_changes"].as_array().unwrap()[..] else { panic!("{policy}") };
    assert_eq!([&change["name"], &change["by"][0]["person"]], ["2022-01-01/fee", "bob"]);
    assert!(kim.duties().starts_with("approve"), "{}", kim.duties());
    assert_eq!(policy["effects"], Value::Null, "a rejection changes no term");

    kim.ok("POST /v1/policies/P/approve", json!({}));
    assert_eq!(authors.each_ref().map(User::duties), ["revise P", "", ""]);
    authors[0].publish("P", json!({ "fasti:from": "2021-01-01", "fee": "less" }));
    assert_eq!(authors[0].duties(), "");
}

#[test]
fn a_discarded_change_awaits_no_approval() {
    let node = TestNode::start();
    let office = User::office(&node);
    let (ann, kim) = (office.add("ann", "editor"), office.add("kim", "approver"));
    let get = |path: &str| office.ok(&format!("GET /v1/{path}"), Value::Null);
    office.publish("P", json!({ "start_date": "2020-01-01", "fee": 1 }));
    for state in ["draft", "approved"] {
        // The second round submits the same change again.
        for _ in 0..2 {
            ann.publish("P", json!({ "fee": 2, "fasti:review": "proposal" }));
            assert_eq!(get("policies?proposed=true")["policies"][0]["policy"], "P");
            let path =
                format!("POST /v1/conflicts/{}/resolve", kim.first()["id"].as_str().unwrap());
            kim.ok(&path, json!({ "keep": "restore" }));
            let policy = get("policies/P");
            for view in [&policy, &get("report")["policies"][0]] {
                assert_eq!(json!([view["state"], view["proposed"]]), json!([state, []]));
            }
            assert_eq!(policy["discarded"][0]["content"]["fasti:policy"]["payload"]["fee"], 2);
            assert_eq!(get("report/overview")["policies"][0]["state"], state);
            assert_eq!(get("policies?proposed=true")["policies"], json!([]));
            assert_eq!(
                [&ann, &kim, &office].map(|user| user.duties().contains("approve")),
                [false; 3]
            );
            assert_eq!(ann.duties(), "revise P");
        }
        office.add(state, "approver").ok("POST /v1/policies/P/approve", json!({}));
    }
}
