//! Each duty goes to the users who can act on it, until it is done.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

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
    let booking = json!({ "resource": "Hall", "event": event });
    users[0].ok("POST /v1/bookings", booking.clone());
    users[1].ok("POST /v1/bookings?confirm=true", booking);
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
    assert_eq!(ann.first()["summary"], "kim (Denver) discarded the proposed change.");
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
    for state in ["published", "approved"] {
        // The second round submits the same change again.
        for _ in 0..2 {
            ann.publish_again("P", json!({ "fee": 2, "fasti:review": "proposal" }));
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

/// Without the time and the signatures, which an undo renews.
fn open_work(office: &User<'_>, id: &str) -> Value {
    let policy = office.ok(&format!("GET /v1/policies/{id}"), Value::Null);
    let (content, terms) = (&policy["content"], &policy["terms"]);
    let is_proposed = !policy["proposed"].as_array().unwrap().is_empty();
    let fee = &content["fasti:policy"]["payload"]["fee"];
    json!([
        fee,
        content["status"],
        policy["changed"],
        is_proposed,
        terms["standing"],
        terms["payload"]["fee"]
    ])
}

fn discard_change(user: &User<'_>) {
    let conflicts = user.ok("GET /v1/conflicts", Value::Null);
    let id = conflicts["conflicts"][0]["id"].as_str().unwrap();
    user.ok(&format!("POST /v1/conflicts/{id}/resolve"), json!({ "keep": "restore" }));
}

/// Each kind of work, each way to end it, and each way to undo that.
#[test]
fn authors_learn_of_ended_work_and_either_user_can_undo_the_ending() {
    let node = TestNode::start();
    let office = User::office(&node);
    let (ann, kim) = (office.add("ann", "editor"), office.add("kim", "approver"));
    let cases = [
        ("new", "draft", "cancel", "draft_discarded"),
        ("new", "submitted", "retract", "retracted"),
        ("new", "submitted", "retract cancel", "draft_discarded"),
        ("new", "proposal", "retract", "retracted"),
        ("published", "proposal", "retract", "retracted"),
        ("published", "proposal", "restore", "change_discarded"),
        ("approved", "proposal", "restore", "change_discarded"),
        ("approved", "edit", "restore", "change_discarded"),
    ];
    let runs = cases.into_iter().flat_map(|case| [(case, true), (case, false)]);
    for (number, (case @ (base, work, actions, ended), by_author)) in runs.enumerate() {
        let (id, bob) = (format!("P{number}"), office.add(&format!("bob{number}"), "editor"));
        let post = |user: &User<'_>, action: &str| {
            user.ok(&format!("POST /v1/policies/{id}/{action}"), json!({}))
        };
        let mut change = json!({ "fee": 2 });
        if base == "new" {
            change["start_date"] = json!("2020-01-01");
        } else {
            office.publish(&id, json!({ "start_date": "2020-01-01", "fee": 1 }));
        }
        if base == "approved" {
            post(&kim, "approve");
        }
        if work != "edit" {
            change["fasti:review"] = json!(if work == "proposal" { work } else { "draft" });
        }
        ann.publish(&id, change);
        if work == "submitted" {
            post(&ann, "propose");
        }
        let before = open_work(&office, &id);
        for action in actions.split(' ') {
            match action {
                "retract" => drop(post(&bob, "retract")),
                "restore" => discard_change(&bob),
                _ => {
                    let body = json!({ "type": "policy_cancel", "payload": { "policy_id": id } });
                    bob.ok("POST /v1/publish", body);
                }
            }
        }
        assert_ne!(open_work(&office, &id), before, "{case:?}");
        assert_eq!(
            [ann.duties(), bob.duties()],
            [format!("revise {id}"), String::new()],
            "{case:?}"
        );
        assert_eq!(ann.first()["ended"], ended, "{case:?}");
        assert_eq!(ann.first()["by"], format!("bob{number} (Denver)"));

        if by_author {
            post(&ann, "reinstate");
        } else {
            let period =
                json!({ "since": "2020-01-01T00:00:00Z", "until": "2090-01-01T00:00:00Z" });
            let undone = bob.ok("POST /v1/undo", period);
            assert_eq!(undone["events"][0]["problem"], Value::Null, "{case:?}");
        }
        assert_eq!(open_work(&office, &id), before, "{case:?}, by the author: {by_author}");
        assert_eq!(ann.duties(), "", "{case:?}, by the author: {by_author}");
        let again = ann.send(&format!("POST /v1/policies/{id}/reinstate"), json!({}));
        assert!(again.status >= 400 && again.text.contains("has no draft"), "{}", again.text);
        // Only the next case has a pending change.
        post(&kim, "approve?confirm=true");
    }
}

#[test]
fn an_author_cannot_approve_their_change_after_another_user_brings_it_back() {
    let node = TestNode::start();
    let office = User::office(&node);
    let [ann, kim] = ["ann", "kim"].map(|name| office.add(name, "approver"));
    let bob = office.add("bob", "editor");
    office.publish("P", json!({ "start_date": "2020-01-01", "fee": 1 }));
    kim.ok("POST /v1/policies/P/approve", json!({}));
    ann.publish("P", json!({ "fee": 2, "fasti:review": "proposal" }));
    discard_change(&bob);
    bob.ok("POST /v1/policies/P/reinstate", json!({}));

    let refusal = ann.send("POST /v1/policies/P/approve", json!({}));
    assert!(refusal.text.contains("four-eyes"), "{}", refusal.text);
    kim.ok("POST /v1/policies/P/approve", json!({}));
}

#[test]
fn a_discard_stays_listed_while_others_work_and_each_author_reinstates_their_own_change() {
    let node = TestNode::start();
    let office = User::office(&node);
    let users = ["ann", "cal", "bob"].map(|name| office.add(name, "editor"));
    let (kim, [ann, cal, bob]) = (office.add("kim", "operator"), &users);
    let amend = |user: &User<'_>, day: &str| {
        user.publish("P", json!({ "fasti:from": day, "fee": day, "fasti:review": "proposal" }));
    };
    office.publish("P", json!({ "start_date": "2020-01-01" }));
    amend(ann, "2021-01-01");
    amend(cal, "2022-01-01");
    discard_change(bob);
    let id = ann.first()["id"].clone();
    amend(bob, "2023-01-01");
    kim.ok("POST /v1/policies/P/approve?confirm=true", json!({}));
    assert_eq!(users.each_ref().map(User::duties), ["revise P", "revise P", ""]);
    assert_eq!(ann.first()["id"], id);

    let policy = ann.ok("POST /v1/policies/P/reinstate", json!({}));
    let [change] = &policy["pending_changes"].as_array().unwrap()[..] else { panic!("{policy}") };
    assert_eq!([&change["name"], &change["by"][0]["person"]], ["2021-01-01/fee", "ann"]);
    assert_eq!([ann, cal].map(User::duties), ["", "revise P"]);

    // An author who may no longer edit policies leaves the duty to operators.
    assert!(!kim.duties().contains("revise"));
    office.ok("PATCH /v1/users/cal", json!({ "role": "staff" }));
    assert_eq!(cal.duties(), "");
    assert!(kim.duties().starts_with("revise P"), "{}", kim.duties());
}

#[test]
fn approvers_who_each_wrote_a_change_are_asked_about_the_other_one() {
    let node = TestNode::start();
    let office = User::office(&node);
    let approvers = ["ann", "kim"].map(|name| office.add(name, "approver"));
    let [ann, kim] = &approvers;
    let all = || approvers.each_ref().map(User::duties);
    office.publish("P", json!({ "start_date": "2020-01-01", "fee": 1, "limit": 1 }));
    kim.ok("POST /v1/policies/P/approve", json!({}));

    ann.publish("P", json!({ "fee": 2 }));
    assert_eq!(all(), ["", "approve P"]);

    kim.publish("P", json!({ "limit": 2 }));
    assert_eq!(all(), ["approve P", "approve P"]);
    assert_eq!([&ann.first()["by"], &kim.first()["by"]], ["kim (Denver)", "ann (Denver)"]);
    let summary = kim.first()["summary"].as_str().unwrap().to_lowercase();
    assert!(summary.contains("\"fee\". approve it separately"), "{summary}");

    kim.ok("POST /v1/policies/P/approve", json!({ "only": ["fee"] }));
    assert_eq!(all(), ["approve P", ""]);
    ann.ok("POST /v1/policies/P/approve", json!({}));
    assert_eq!(all(), ["", ""]);
}

#[test]
fn a_change_that_builds_on_an_approvers_own_reaches_them_after_that_decision() {
    let node = TestNode::start();
    let office = User::office(&node);
    let approvers = ["ann", "kim"].map(|name| office.add(name, "approver"));
    let [ann, kim] = &approvers;
    let all = || approvers.each_ref().map(User::duties);
    office.publish("P", json!({ "start_date": "2020-01-01", "description": "Clubs may apply." }));
    kim.ok("POST /v1/policies/P/approve", json!({}));

    let february = "Clubs may apply. Grants cover travel.";
    ann.publish("P", json!({ "fasti:from": "2090-02-01", "description": february }));
    let march = format!("{february} Reports are due monthly.");
    kim.publish("P", json!({ "fasti:from": "2090-03-01", "description": march }));
    assert_eq!(all(), ["", "approve P"]);

    kim.ok("POST /v1/policies/P/approve", json!({ "only": ["2090-02-01"] }));
    assert_eq!(all(), ["approve P", ""]);
}

#[test]
fn an_office_gets_no_approval_that_it_cannot_give() {
    let node = TestNode::start();
    let office = User::office(&node);
    office.publish("P", json!({ "start_date": "2020-01-01", "fee": 1 }));
    office.publish("P", json!({ "fee": 2, "fasti:review": "proposal" }));
    assert_eq!(office.duties(), "", "the four-eyes rule leaves no one to approve it");
    let kim = office.add("kim", "approver");
    assert_eq!([office.duties(), kim.duties()], ["", "approve P"]);
    assert_eq!(office.send("POST /v1/policies/P/approve", json!({})).status, 403);
    kim.publish("Q", json!({ "start_date": "2020-01-01", "fasti:review": "proposal" }));
    assert_eq!([office.duties(), kim.duties()], ["approve Q", "approve P"]);

    let members = office.ok("GET /v1/members", Value::Null);
    let mut members = members["members"].as_array().unwrap().iter();
    let key = members.find(|member| member["self"] == true).unwrap()["office"].as_str().unwrap();
    office.ok(&format!("PATCH /v1/members/{key}"), json!({ "approver": false }));
    assert_eq!([office.duties(), kim.duties()], ["", ""]);
}

#[test]
fn operators_get_the_conflicts_that_a_former_editor_can_no_longer_resolve() {
    let node = TestNode::start();
    let office = User::office(&node);
    let (ann, kim) = (office.add("ann", "editor"), office.add("kim", "operator"));
    let event = json!({ "title": "One", "start": "2090-04-01T09:00:00" });
    ann.ok("PUT /v1/events/own", event.clone());
    office.ok("PUT /v1/events/shared", event);
    let mut boston = node.boston();
    for uid in ["own", "shared"] {
        ann.ok(&format!("PATCH /v1/events/{uid}"), json!({ "title": "Two" }));
        boston.patch(uid, &json!({ "title": "Three" }));
    }
    assert_eq!([&ann, &kim].map(|user| user.duties().matches("resolve").count()), [2, 0]);
    office.ok("PATCH /v1/users/ann", json!({ "role": "staff" }));
    assert_eq!([&ann, &kim].map(|user| user.duties().matches("resolve").count()), [1, 1]);
    assert_eq!([&ann, &kim].map(|user| user.first()["conflict"]["uid"].take()), ["own", "shared"]);
}

#[test]
fn operators_learn_of_a_tokens_expiry_before_and_after_it() {
    let node = TestNode::start();
    let office = User::office(&node);
    let (operator, editor) = (office.add("kim", "operator"), office.add("ann", "editor"));
    let add = |name: &str, ttl_s: Option<u32>| {
        office
            .ok("POST /v1/tokens", json!({ "name": name, "scope": "integration", "ttl_s": ttl_s }));
    };
    let check = || {
        let checks = office.get("/v1/doctor")["checks"].take();
        checks.as_array().unwrap().iter().find(|check| check["id"] == "tokens").unwrap().clone()
    };
    add("forever", None);
    add("later", Some(22 * 86_400));
    assert_eq!((check()["status"].take(), operator.duties()), (json!("ok"), String::new()));
    add("soon", Some(20 * 86_400));
    assert_eq!(check()["status"], "warning");
    assert_eq!([operator.duties(), editor.duties()], ["repair token:soon", ""]);
    add("crm", Some(1));
    while check()["status"] != "error" {
        std::thread::sleep(std::time::Duration::from_millis(100));
    }
    assert!(check()["summary"].as_str().unwrap().contains("crm expired on"));
    assert_eq!(operator.duties(), "repair token:crm, repair token:soon");
    assert!(operator.first()["summary"].as_str().unwrap().contains("refused"));
    for name in ["crm", "soon"] {
        office.ok(&format!("DELETE /v1/tokens/{name}"), Value::Null);
    }
    assert_eq!((check()["status"].take(), operator.duties()), (json!("ok"), String::new()));
}

#[test]
fn an_author_learns_that_her_pending_value_was_replaced_but_not_that_it_was_extended() {
    let node = TestNode::start();
    let office = User::office(&node);
    let [ann, bob] = ["ann", "bob"].map(|name| office.add(name, "editor"));
    office.publish("P", json!({ "start_date": "2020-01-01", "fee": 1, "description": "Ask HR." }));
    office.add("kim", "approver").ok("POST /v1/policies/P/approve", json!({}));

    ann.publish("P", json!({ "fee": 2, "description": "Ask HR. Keep receipts." }));
    bob.publish("P", json!({ "description": "Ask HR. Keep receipts. Fly coach." }));
    assert_eq!(ann.duties(), "");

    bob.publish("P", json!({ "fee": 3 }));
    let notice = ann.first();
    assert_eq!(notice["summary"], "bob (Denver) chose \"3\" instead of your \"2\" (fee).");
    let dismiss = format!("DELETE /v1/duties/{}", notice["id"].as_str().unwrap());
    assert_eq!(ann.send(&dismiss, Value::Null).status, 204);
    assert_eq!([ann.duties(), bob.duties()], ["", ""]);
}
