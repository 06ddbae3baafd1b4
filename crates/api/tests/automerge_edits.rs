//! What an Automerge client's edit does to a policy, and what the client is told.

use fasti_api::testing::TestNode;
use serde_json::{Value, json};

use crate::common::editor::Editor;
use crate::common::user::User;

const TEXT: &str = "Meals are covered. Taxis are covered. Hotels need approval.";

/// An office at level 4 with the policy `A`.
pub(crate) fn office(node: &TestNode) -> User<'_> {
    let office = User::office(node);
    office.ok("PUT /v1/level", json!({ "level": 4, "force": true }));
    office.publish("A", json!({
        "start_date": "2020-04-01", "end_date": "2090-12-31", "title": "Travel", "description": TEXT, "limit": 100,
        "steps": ["Ask", "Pay"], "limits": { "meals": 40, "taxis": 20 },
    }));
    office
}

pub(crate) fn terms(office: &User<'_>, query: &str) -> Value {
    office.get(&format!("/v1/policies/A/terms{query}"))["payload"].take()
}

fn conflicts(office: &User<'_>) -> usize {
    let all = office.get("/v1/conflicts")["conflicts"].take();
    all.as_array()
        .unwrap()
        .iter()
        .filter(|conflict| conflict["kind"] != "policy" && conflict["kind"] != "unapproved")
        .count()
}

#[test]
fn each_kind_of_value_is_written_and_the_client_ends_equal_to_the_node() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office.add("kim", "editor"));
    let outcomes = editor.edit(json!({
        "start_date": "2020-05-01", "end_date": null, "description": "New.", "steps": ["Pay"], "limits/meals": null,
        "limits/a~b": 1, "limit": { "day": 5 }, "fasti:offices": ["Denver"], "fasti:deadlines": { "Report": "2021-01-01" },
    }));
    assert!(
        outcomes.as_object().unwrap().values().all(|outcome| outcome == "applied"),
        "{outcomes}"
    );
    assert_eq!(outcomes.as_object().unwrap().len(), 9, "{outcomes}");
    let mut terms = terms(&office, "");
    assert_eq!(editor.policy()["terms"], terms);
    assert_eq!(terms["fasti:offices"].take()[0]["name"], "Denver");
    let expected = json!({
        "policy_id": "A", "title": "Travel", "start_date": "2020-05-01", "description": "New.", "steps": ["Pay"],
        "limits": { "taxis": 20, "a~b": 1 }, "limit": { "day": 5 }, "fasti:offices": null, "fasti:deadlines": { "Report": "2021-01-01" },
    });
    assert_eq!(terms, expected);
}

#[test]
fn an_offline_edit_merges_by_sentence_and_item() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office);
    editor.clock = -3600;
    let change = editor.set(
        json!({ "description": TEXT.replace("Meals", "Lunches"), "steps": ["Ask", "Pay", "File"] }),
    );
    office.publish("A", json!({ "description": TEXT.replace("Hotels", "Flights"), "steps": ["Plan", "Ask", "Pay"], "limit": 7 }));
    assert_eq!(editor.outcomes(change), json!({ "description": "applied", "steps": "applied" }));
    let terms = &editor.policy()["terms"];
    assert_eq!(
        terms["description"],
        "Lunches are covered. Taxis are covered. Flights need approval."
    );
    assert_eq!(
        [&terms["steps"], &terms["limit"]],
        [&json!(["Plan", "Ask", "Pay", "File"]), &json!(7)]
    );
    assert_eq!(conflicts(&office), 0);
}

#[test]
fn where_both_sides_changed_a_field_the_newer_change_wins() {
    for (clock, outcome, limit, names) in
        [(-3600, "not_applied", 200, json!([])), (60, "conflict", 150, json!(["limit"]))]
    {
        let node = TestNode::start();
        let office = office(&node);
        let mut editor = Editor::new(&office);
        editor.clock = clock;
        let change = editor.set(json!({ "limit": 150, "title": "Trips" }));
        office.publish("A", json!({ "limit": 200 }));
        assert_eq!(editor.outcomes(change), json!({ "limit": outcome, "title": "applied" }));
        let policy = editor.policy();
        assert_eq!([&policy["terms"]["limit"], &policy["conflicts"]], [&json!(limit), &names]);
        assert_eq!(conflicts(&office), names.as_array().unwrap().len());
        for conflict in office.get("/v1/conflicts")["conflicts"].as_array().unwrap() {
            let line = format!("POST /v1/conflicts/{}/resolve", conflict["id"].as_str().unwrap());
            office.ok(&line, json!({ "keep": conflict["choices"][0]["keep"] }));
        }
        editor.wait(|document| document["policies"]["A"]["conflicts"] == json!([]));
    }
}

#[test]
fn a_slow_clock_loses_no_edit_of_a_value_that_its_user_has_seen() {
    let node = TestNode::start();
    let mut editor = Editor::new(&office(&node));
    for (clock, limit) in [(0, 1), (-3600, 2), (-7200, 3)] {
        editor.clock = clock;
        assert_eq!(editor.edit(json!({ "limit": limit })), json!({ "limit": "applied" }));
    }
}

#[test]
fn a_pending_value_stays_private_and_correcting_it_is_no_conflict() {
    let node = TestNode::start();
    let office = office(&node);
    office.ok("PATCH /v1/policy-settings", json!({ "require_approval": true }));
    let [mut kim, mut lee] = ["kim", "lee"].map(|name| Editor::new(&office.add(name, "editor")));
    let edits = [
        json!({ "title": "Zanzibar", "steps": ["Ask", "Pay", "File"] }),
        json!({ "title": "Timbuktu", "steps": ["Plan", "Ask", "Pay"] }),
    ];
    for edit in edits {
        assert_eq!(kim.edit(edit), json!({ "steps": "pending", "title": "pending" }));
        assert_eq!(kim.policy()["terms"]["title"], "Travel");
        kim.clock -= 60;
    }
    lee.wait(|document| document["policies"]["A"]["pending"] == json!(["steps", "title"]));
    assert!(!lee.history_has("Zanzibar") && !lee.history_has("Timbuktu"));
    assert_eq!(lee.policy()["conflicts"], json!([]));

    office.add("ann", "approver").ok("POST /v1/policies/A/approve", json!({}));
    let terms = kim.wait(|document| document["policies"]["A"]["pending"] == json!([]))["policies"]
        ["A"]["terms"]
        .take();
    assert_eq!(
        [&terms["title"], &terms["steps"]],
        [&json!("Timbuktu"), &json!(["Plan", "Ask", "Pay", "File"])]
    );
}

#[test]
fn another_users_pending_value_is_not_replaced_in_silence() {
    let node = TestNode::start();
    let office = office(&node);
    office.ok("PATCH /v1/policy-settings", json!({ "require_approval": true }));
    let [mut kim, mut lee] = ["kim", "lee"].map(|name| Editor::new(&office.add(name, "editor")));
    kim.edit(json!({ "limit": 150 }));
    lee.wait(|document| document["policies"]["A"]["pending"] == json!(["limit"]));
    lee.clock += 5;
    let change = lee.set(json!({ "limit": 200 }));
    let outcome = json!({ "policy": "A", "field": "limit", "outcome": "conflict", "value": 200, "pending": true });
    assert_eq!(lee.answer(change)["outcomes"], json!([outcome]));
    assert_eq!(
        [&lee.policy()["terms"]["limit"], &lee.policy()["conflicts"]],
        [&json!(100), &json!(["limit"])]
    );
}

#[test]
fn an_amendment_conflicts_only_with_one_that_its_author_has_not_seen() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office);
    let amend = |limit: u32, text: String| json!({ "fasti:from": "2080-01-01", "limit": limit, "description": text });
    for edit in [
        amend(150, TEXT.replace("Meals", "Lunches")),
        amend(175, TEXT.replace("Hotels", "Flights")),
    ] {
        assert_eq!(editor.edit(edit), json!({ "description": "applied", "limit": "applied" }));
        assert_eq!(editor.policy()["terms"], terms(&office, ""));
    }
    let amended = terms(&office, "?on=2080-01-01");
    assert_eq!([&terms(&office, "")["limit"], &amended["limit"]], [100, 175]);
    assert_eq!(
        amended["description"],
        "Lunches are covered. Taxis are covered. Flights need approval."
    );

    let change = editor.set(json!({ "fasti:from": "2080-01-01", "limit": 190 }));
    office.publish("A", json!({ "fasti:from": "2080-01-01", "limit": 180 }));
    assert_eq!(editor.outcomes(change), json!({ "limit": "conflict" }));
    assert_eq!(
        editor.edit(json!({ "fasti:from": "2081-01-01" })),
        json!({ "fasti:from": "not_applied" })
    );
    let removal = editor.set(json!({ "fasti:amendments": { "2080-01-01": null } }));
    assert_eq!(editor.outcomes(removal), json!({ "fasti:amendments/2080-01-01": "applied" }));
    assert_eq!(terms(&office, "?on=2080-01-01")["limit"], 100);
}

#[test]
fn an_edit_corrects_the_amendment_that_supplies_the_value() {
    let node = TestNode::start();
    let office = office(&node);
    office.publish("A", json!({ "fasti:from": "2021-01-01", "limit": 150 }));
    assert_eq!(Editor::new(&office).edit(json!({ "limit": 160 })), json!({ "limit": "applied" }));
    assert_eq!(
        [&terms(&office, "?on=2020-12-31")["limit"], &terms(&office, "")["limit"]],
        [100, 160]
    );
}

#[test]
fn a_refused_write_says_why_and_its_correction_is_no_conflict() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office);
    let typo = editor.set(json!({ "start_date": "2020-13-01", "limit": 5 }));
    // A message makes it a write of its own.
    editor.message = Some("Correct the month".into());
    let correction = editor.set(json!({ "start_date": "2020-12-01" }));
    for outcome in editor.answer(typo)["outcomes"].as_array().unwrap() {
        assert_eq!(outcome["outcome"], "not_applied");
        assert!(outcome["reason"].as_str().unwrap().contains("expected a valid date"), "{outcome}");
    }
    assert_eq!(editor.outcomes(correction), json!({ "start_date": "applied" }));
    assert_eq!((&editor.policy()["terms"]["limit"], conflicts(&office)), (&json!(100), 0));
}

#[test]
fn no_change_of_the_terms_goes_without_an_outcome() {
    let node = TestNode::start();
    let office = office(&node);
    let (mut editor, before) = (Editor::new(&office), terms(&office, ""));
    let document = json!([{ "name": "rules.pdf", "sha256": "ab".repeat(32), "size": 5 }]);
    for (name, value) in [
        ("policy_id", json!("B")),
        ("policy_id", Value::Null),
        ("fasti:status", json!("cancelled")),
        ("fasti:base", json!("00")),
        ("fasti:payload", json!({ "title": "Other" })),
        ("title", Value::Null),
        ("start_date", Value::Null),
        ("note", json!("")),
        ("end_date", json!("2019-01-01")),
        ("fasti:review", json!("proposal")),
        ("fasti:documents", document),
    ] {
        let change = editor.set(json!({ name: value }));
        let answer = editor.answer(change);
        let [outcome] = &answer["outcomes"].as_array().unwrap()[..] else {
            panic!("{name}: {answer}")
        };
        assert_eq!(
            [&outcome["field"], &outcome["outcome"], &outcome["value"]],
            [&json!(name), &json!("not_applied"), &value]
        );
        assert!(outcome["reason"].is_string());
        assert_eq!([&editor.policy()["terms"], &terms(&office, "")], [&before; 2], "{name}");
    }
}

#[test]
fn a_new_policy_takes_only_an_unused_id() {
    let node = TestNode::start();
    let office = office(&node);
    office.publish(
        "FAR",
        json!({ "start_date": "2020-01-01", "title": "Boston's", "fasti:offices": ["Boston"] }),
    );
    let mut editor = Editor::new(&office.add("kim", "editor"));
    let taken = editor.assign(&json!({ "FAR": { "terms": { "start_date": "2021-01-01" } } }));
    assert!(
        editor.answer(taken)["outcomes"][0]["reason"]
            .as_str()
            .unwrap()
            .contains("already has this ID")
    );
    assert_eq!(office.get("/v1/policies/FAR/terms")["payload"]["start_date"], "2020-01-01");

    // The policy lacks its first day at first. Each change has its own message, and so its own write.
    let changes = [
        json!({ "B": { "terms": { "title": "Parking" } } }),
        json!({ "B/terms/start_date": "2021-01-01" }),
        json!({ "B/terms/title": "Garages" }),
    ];
    let changes = changes.map(|values| {
        editor.message = Some(values.to_string());
        editor.assign(&values)
    });
    let expected = [
        json!({ "title": "not_applied" }),
        json!({ "start_date": "applied", "title": "applied" }),
        json!({ "title": "applied" }),
    ];
    assert_eq!(changes.map(|change| editor.outcomes(change)), expected);
    assert_eq!(
        editor.wait(|_| true)["policies"]["B"]["terms"],
        json!({ "policy_id": "B", "start_date": "2021-01-01", "title": "Garages" })
    );
}

#[test]
fn a_new_policy_that_awaits_approval_can_be_corrected_and_is_not_in_the_document() {
    for directive in [None, Some("draft"), Some("proposal")] {
        let node = TestNode::start();
        let office = office(&node);
        office.ok("PATCH /v1/policy-settings", json!({ "require_approval": directive.is_none() }));
        let mut editor = Editor::new(&office.add("kim", "editor"));
        for title in ["Parking", "Garages"] {
            let change = editor.assign(&json!({ "B": { "terms": { "start_date": "2021-01-01", "title": title, "fasti:review": directive } } }));
            assert_eq!(
                editor.outcomes(change),
                json!({ "start_date": "pending", "title": "pending" }),
                "{directive:?}"
            );
            assert_eq!(editor.wait(|_| true)["policies"]["B"], Value::Null);
        }
        assert_eq!(office.get("/v1/events/policy-B?version=working")["title"], "Garages");
    }
}

#[test]
fn an_edit_gets_the_warnings_of_any_write() {
    let node = TestNode::start();
    let mut editor = Editor::new(&office(&node));
    editor.clock = 86_400;
    let change = editor.set(json!({ "endDate": "2030-01-01" }));
    let warnings = editor.answer(change)["warnings"].to_string();
    assert!(
        warnings.contains("Did you mean") && warnings.contains("ahead of this node's clock"),
        "{warnings}"
    );
}

#[test]
fn an_edit_that_crosses_an_answer_is_no_conflict() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office);
    let first = editor.set(json!({ "title": "T" }));
    editor.send();
    while terms(&office, "")["title"] != "T" {}
    // The user types on while the answer is on its way.
    editor.set(json!({ "title": "Tr" }));
    while json!(automerge::AutoSerde::from(&editor.copy))["edits"].is_null() {
        editor.receive();
    }
    assert_eq!(editor.edit(json!({ "title": "Trips" })), json!({ "title": "applied" }));
    assert_eq!((editor.outcomes(first), conflicts(&office)), (json!({ "title": "applied" }), 0));
}

#[test]
fn a_merge_with_another_users_pending_passage_does_not_count_as_seen() {
    let node = TestNode::start();
    let office = office(&node);
    office.ok("PATCH /v1/policy-settings", json!({ "require_approval": true }));
    office.publish("A", json!({ "description": TEXT.replace("Taxis", "Buses") }));
    let mut editor = Editor::new(&office.add("kim", "editor"));
    for (old, new, outcome) in [("Meals", "Lunches", "pending"), ("Taxis", "Trains", "conflict")] {
        assert_eq!(
            editor.edit(json!({ "description": TEXT.replace(old, new) })),
            json!({ "description": outcome })
        );
    }
}

#[test]
fn a_valid_change_applies_beside_an_invalid_one_of_the_same_second() {
    let node = TestNode::start();
    let mut editor = Editor::new(&office(&node));
    let changes = [json!({ "description": "Good." }), json!({ "end_date": "31/12/2027" })]
        .map(|terms| editor.set(terms));
    assert_eq!(
        changes.map(|change| editor.outcomes(change)),
        [json!({ "description": "applied" }), json!({ "end_date": "not_applied" })]
    );

    // Neither day would be valid alone.
    let changes = [json!({ "start_date": "2095-01-01" }), json!({ "end_date": "2096-01-01" })]
        .map(|terms| editor.set(terms));
    assert_eq!(
        changes.map(|change| editor.outcomes(change)),
        [json!({ "start_date": "applied" }), json!({ "end_date": "applied" })]
    );
}
