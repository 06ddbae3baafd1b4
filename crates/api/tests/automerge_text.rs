//! Text URLs, and the values of conflicts.

use std::collections::BTreeSet;

use automerge::transaction::Transactable as _;
use automerge::{ChangeHash, ROOT, ReadDoc as _};
use fasti_api::testing::TestNode;
use serde_json::{Value, json};

use crate::automerge_edits::{office, terms};
use crate::common::editor::Editor;
use crate::common::user::User;

const PAY: &str = "Pay 100 per day. Keep receipts. Ask HR.";

fn start(node: &TestNode) -> (User<'_>, [Editor; 2]) {
    let office = office(node);
    office.ok("PUT /v1/level", json!({ "level": 5, "force": true }));
    office.publish("A", json!({ "description": PAY }));
    let editors = ["kim", "lee"].map(|name| {
        let user = office.add(name, "editor");
        Editor::with(&user, user.ok("POST /v1/automerge/urls?edit=true&text=true", Value::Null))
    });
    (office, editors)
}

/// Like `updateText`, with a slow clock.
fn replace(editor: &mut Editor, name: &str, old: &str, new: &str) -> ChangeHash {
    let mut tx = editor.copy.transaction();
    let id = ["policies", "A", "terms", name]
        .into_iter()
        .fold(ROOT, |map, key| tx.get(map, key).unwrap().unwrap().1);
    tx.update_text(&id, tx.text(&id).unwrap().replace(old, new)).unwrap();
    tx.commit_with(automerge::transaction::CommitOptions::default().with_time(1)).0.unwrap()
}

/// The policies once the node no longer waits for more typing, which shows when it resets an invalid value.
fn after_pause(editor: &mut Editor) -> Value {
    editor.edit(json!({ "policy_id": "Other" }));
    editor.wait(|document| document["policies"]["A"]["terms"]["policy_id"] == "A")["policies"]
        .take()
}

#[test]
fn a_text_url_has_its_own_document_and_replaces_no_other_kind() {
    let node = TestNode::start();
    let kim = office(&node).add("kim", "editor");
    let add = |query: &str| kim.send(&format!("POST /v1/automerge/urls?{query}"), Value::Null);
    let [scalar, text, phone] =
        ["edit=true", "edit=true&text=true", "edit=true&text=true&name=phone"]
            .map(|query| add(query).json());
    assert!(scalar["document"] != text["document"] && text["document"] == phone["document"]);
    assert_eq!((&text["warnings"], add("text=true").status), (&Value::Null, 422));
    assert_eq!(
        text["document"],
        format!("automerge:{}", Editor::with(&kim, phone).client.document)
    );
}

#[test]
fn concurrent_edits_of_one_sentence_are_a_conflict_whose_other_value_is_listed() {
    let node = TestNode::start();
    let (office, [mut kim, mut lee]) = start(&node);
    let changes = [
        replace(&mut kim, "description", "100", "200"),
        replace(&mut lee, "description", "100", "150"),
    ];
    assert_eq!(
        kim.answer(changes[0])["outcomes"],
        json!([{ "policy": "A", "field": "description", "outcome": "applied" }])
    );
    assert_eq!(lee.outcomes(changes[1]), json!({ "description": "conflict" }));
    assert_eq!(terms(&office, "")["description"], PAY.replace("100", "150"));
    for editor in [&mut kim, &mut lee, &mut Editor::new(&office)] {
        editor.wait(|document| document["policies"]["A"]["terms"] == terms(&office, ""));
        assert_eq!(
            editor.policy()["conflict_values"],
            json!({ "description": [PAY.replace("100", "200")] })
        );
    }
}

#[test]
fn a_conflict_lists_its_other_day_and_no_pending_value() {
    let node = TestNode::start();
    let (office, [mut kim, mut lee]) = start(&node);
    let change = lee.set(json!({ "limit": 2, "start_date": "2020-06-01", "limits/meals": 60 }));
    office.publish("A", json!({ "start_date": "2020-05-01", "limits": { "meals": 50 } }));
    kim.edit(json!({ "limit": "Zanzibar", "fasti:review": "proposal" }));
    lee.answer(change);
    assert_eq!(
        lee.policy()["conflict_values"],
        json!({ "start_date": ["2020-05-01"], "limits/meals": [50] })
    );
    assert!(!lee.history_has("Zanzibar"));
}

#[test]
fn users_see_and_correct_their_own_pending_values_until_the_decision() {
    for decision in ["approve", "reject"] {
        let node = TestNode::start();
        let (office, [mut kim, mut lee]) = start(&node);
        office.ok("PATCH /v1/policy-settings", json!({ "require_approval": true }));
        replace(&mut kim, "description", "HR.", "HR. Taxis up to 500.");
        kim.set(json!({ "fasti:offices": ["Denver"] }));
        let change = kim.assign(
            &json!({ "B": { "terms": { "start_date": "2021-01-01", "title": "Parking" } } }),
        );
        kim.answer(change);
        let change = replace(&mut lee, "description", "receipts", "Zanzibar");
        lee.answer(change);
        let policies = after_pause(&mut kim);
        assert_eq!(policies["A"]["terms"]["description"], format!("{PAY} Taxis up to 500."));
        assert_eq!(policies["A"]["terms"]["fasti:offices"], json!(["Denver"]));
        assert_eq!(
            [&policies["B"]["standing"], &policies["B"]["terms"]["title"]],
            ["draft", "Parking"]
        );
        let changes = [
            replace(&mut kim, "description", "500", "40"),
            kim.assign(&json!({ "B/terms/title": "Garages" })),
        ];
        assert_eq!(
            changes.map(|change| kim.outcomes(change)),
            [json!({ "description": "pending" }), json!({ "title": "pending" })]
        );
        assert!(
            !kim.history_has("Zanzibar")
                && !lee.history_has("Taxis up")
                && !lee.history_has("Parking")
        );

        let ann = office.add("ann", "approver");
        for id in ["A", "B"] {
            ann.ok(&format!("POST /v1/policies/{id}/{decision}"), json!({ "reason": "Reviewed" }));
        }
        let policies = after_pause(&mut kim);
        let expected = match decision {
            "approve" => {
                json!(["Pay 100 per day. Keep Zanzibar. Ask HR. Taxis up to 40.", "in_force"])
            }
            _ => json!([PAY, null]),
        };
        assert_eq!(
            json!([policies["A"]["terms"]["description"], policies["B"]["standing"]]),
            expected
        );
        assert_eq!(policies["A"]["terms"], terms(&office, ""));
    }
}

#[test]
fn a_date_can_be_typed_slowly_and_an_empty_field_stays() {
    let node = TestNode::start();
    let (office, [mut kim, _]) = start(&node);
    kim.edit(json!({ "note": "" }));
    for (old, new, outcome) in [("-04-", "-0-", "not_applied"), ("-0-", "-05-", "applied")] {
        let change = replace(&mut kim, "start_date", old, new);
        assert_eq!(kim.outcomes(change), json!({ "start_date": outcome }));
    }
    after_pause(&mut kim);
    let change = replace(&mut kim, "note", "", "New");
    assert_eq!(kim.outcomes(change), json!({ "note": "applied" }));
    assert_eq!(
        [&terms(&office, "")["start_date"], &terms(&office, "")["note"]],
        ["2020-05-01", "New"]
    );
}

#[test]
fn a_line_without_a_stop_is_unfinished_while_users_type_and_a_heading_in_an_old_edit() {
    for (clock, outcome) in [(0, "applied"), (-3600, "conflict")] {
        let node = TestNode::start();
        let (office, [mut kim, _]) = start(&node);
        let text = "Meals are paid.\n\nTaxis are paid.\n\nAsk HR.";
        kim.edit(json!({ "description": text }));
        office.publish("A", json!({ "description": format!("{text}\n\nKeep receipts.") }));
        kim.clock = clock;
        let outcomes =
            kim.edit(json!({ "description": text.replace("Taxis", "Not for\n\nTaxis") }));
        assert_eq!(outcomes, json!({ "description": outcome }));
    }
}

#[test]
fn unfinished_inputs_stay_and_publish_nothing_until_they_are_complete() {
    let node = TestNode::start();
    let (office, [mut kim, _]) = start(&node);
    let before = terms(&office, "");
    kim.assign(&json!({ "B": { "terms": { "title": "Parking" } } }));
    assert_eq!(kim.edit(json!({ "title": "" })), json!({ "title": "not_applied" }));
    assert_eq!(
        kim.edit(json!({ "start_date": "2095-01-01" })),
        json!({ "start_date": "not_applied" })
    );
    assert_eq!(after_pause(&mut kim)["A"]["terms"]["title"], "");
    assert_eq!(terms(&office, ""), before);

    kim.assign(&json!({ "B/terms/start_date": "2021-01-01" }));
    let outcomes = kim.edit(json!({ "title": "Trips", "end_date": "2096-01-01" }));
    assert_eq!(
        outcomes,
        json!({ "title": "applied", "start_date": "applied", "end_date": "applied" })
    );
    assert_eq!(terms(&office, "")["start_date"], "2095-01-01");
    assert_eq!(office.get("/v1/policies/B/terms")["payload"]["title"], "Parking");
}

/// The first user changes the rate to 200, and the second concurrently to 150.
fn clash(editors: &mut [Editor; 2]) {
    let first = replace(&mut editors[0], "description", "100", "200");
    let second = replace(&mut editors[1], "description", "100", "150");
    editors[0].answer(first);
    assert_eq!(editors[1].outcomes(second), json!({ "description": "conflict" }));
}

#[test]
fn a_conflict_keeps_the_colleagues_words_while_both_type_in_its_sentence() {
    let node = TestNode::start();
    let (office, mut editors) = start(&node);
    clash(&mut editors);
    let (mut colleagues, turns) = (json!(PAY.replace("100", "200")), [(1, "off"), (0, "out")]);
    for (typist, word) in turns {
        let editor = &mut editors[typist];
        for key in format!(" {word}").chars() {
            let change = replace(editor, "description", ". Keep", &format!("{key}. Keep"));
            editor.answer(change);
            let listed = editor.policy()["conflict_values"]["description"].take();
            assert!(
                listed.as_array().is_some_and(|all| all.contains(&colleagues)),
                "{word}, {key:?}: {listed}"
            );
        }
        colleagues = terms(&office, "")["description"].take();
        assert!(colleagues.as_str().unwrap().contains(word), "{colleagues}");
    }
}

#[test]
fn a_lasting_conflict_shows_no_pending_or_rejected_passage() {
    let node = TestNode::start();
    let (office, mut editors) = start(&node);
    clash(&mut editors);
    let [mut kim, mut lee] = editors;
    office.ok("PATCH /v1/policy-settings", json!({ "require_approval": true }));
    let change = replace(&mut lee, "description", "HR", "Zanzibar");
    assert_eq!(lee.outcomes(change), json!({ "description": "pending" }));
    let policy = after_pause(&mut kim)["A"].take();
    assert_eq!(
        json!([policy["conflicts"], policy["conflict_values"]]),
        json!([["description"], {}])
    );

    office.add("ann", "approver").ok("POST /v1/policies/A/reject", json!({ "reason": "No" }));
    assert_eq!(after_pause(&mut kim)["A"].get("conflict_values"), None);
    assert!(!kim.history_has("Zanzibar"));
}

#[test]
fn a_half_typed_year_is_not_published() {
    let node = TestNode::start();
    let (office, [text, _]) = start(&node);
    office.publish("A", json!({ "start_date": "2088-07-01" }));
    for (mut editor, year) in [(text, "2089"), (Editor::new(&office), "2087")] {
        let before = terms(&office, "");
        editor.wait(|document| document["policies"]["A"]["terms"] == before);
        for day in ["0002-07-01", "0020-07-01", "0999-07-01"] {
            let outcomes = editor.edit(json!({ "start_date": day }));
            assert_eq!(outcomes, json!({ "start_date": "not_applied" }));
            assert_eq!(terms(&office, ""), before);
        }
        let outcomes = editor.edit(json!({ "start_date": format!("{year}-07-01") }));
        assert_eq!(outcomes, json!({ "start_date": "applied" }));

        for unfinished in [
            json!({ "fasti:deadlines": { "Report": "0020-07-01" } }),
            json!({ "fasti:from": "0020-07-01", "limit": 5 }),
        ] {
            let change = editor.set(unfinished);
            let reason = editor.answer(change)["outcomes"][0]["reason"].to_string();
            assert!(reason.contains("unfinished"), "{reason}");
        }
    }
}

#[test]
fn line_ends_show_as_line_feeds_and_an_edit_beside_them_is_no_conflict() {
    for [first, second] in [["\r\n", "\r\n"], ["\n", "\r\n"], ["\r", "\r"]] {
        let node = TestNode::start();
        let (office, [mut kim, _]) = start(&node);
        let text =
            format!("Meals: 30 dollars.{first}Hotels: 120 dollars.{second}Taxis: 40 dollars.");
        let with_line_feeds = |text: &str| text.replace("\r\n", "\n").replace('\r', "\n");
        office.publish("A", json!({ "description": text, "steps": ["Ask\r\nfirst", "Pay"] }));
        let shown = with_line_feeds(&text);
        kim.wait(|document| document["policies"]["A"]["terms"]["description"] == shown);
        assert_eq!(kim.policy()["terms"]["steps"], json!(["Ask\nfirst", "Pay"]));

        for (old, new) in [("40", "55"), ("120", "150")] {
            let change = replace(&mut kim, "description", old, new);
            assert_eq!(kim.outcomes(change), json!({ "description": "applied" }), "{text:?}");
        }
        let outcomes = kim.edit(json!({ "steps": ["Ask\nfirst!", "Pay"] }));
        assert_eq!(outcomes, json!({ "steps": "applied" }));

        let stored = terms(&office, "");
        let expected = shown.replace("40", "55").replace("120", "150");
        assert_eq!(with_line_feeds(stored["description"].as_str().unwrap()), expected);
        assert_eq!(stored["steps"], json!(["Ask\nfirst!", "Pay"]));
    }
}

#[test]
fn a_policy_without_a_text_has_an_empty_one_to_type_into() {
    for (needs_approval, outcome) in [(false, "applied"), (true, "pending")] {
        let node = TestNode::start();
        let (office, [mut kim, _]) = start(&node);
        office.publish("A", json!({ "description": null }));
        office.ok("PATCH /v1/policy-settings", json!({ "require_approval": needs_approval }));
        kim.wait(|document| document["policies"]["A"]["terms"]["description"] == "");
        assert_eq!(terms(&office, "")["description"], Value::Null);

        let change = replace(&mut kim, "description", "", "Use marked bays.");
        assert_eq!(kim.outcomes(change), json!({ "description": outcome }));
        assert_eq!(office.get("/v1/events/policy-A")["description"], "Use marked bays.");
        assert_eq!(after_pause(&mut kim)["A"]["terms"]["description"], "Use marked bays.");
    }
}

#[test]
fn typing_in_a_list_item_keeps_a_colleagues_tick_on_offer() {
    let node = TestNode::start();
    let (office, [mut kim, mut lee]) = start(&node);
    let steps =
        |text: &str, done: bool| json!([{ "text": "Book" }, { "text": text, "done": done }]);
    office.publish("A", json!({ "steps": steps("Keep receipts", false) }));
    for editor in [&mut kim, &mut lee] {
        editor.wait(|document| document["policies"]["A"]["terms"]["steps"][0]["text"] == "Book");
    }

    let mut change = kim.set(json!({ "steps": steps("Keep receipts for", false) }));
    lee.edit(json!({ "steps": steps("Keep receipts", true) }));
    for words in ["for meals", "for meals and taxis"] {
        kim.answer(change);
        change = kim.set(json!({ "steps": steps(&format!("Keep receipts {words}"), false) }));
    }
    kim.answer(change);

    let choices = office.get("/v1/conflicts")["conflicts"][0]["choices"].take();
    let mut choices = choices.as_array().unwrap().iter();
    assert!(choices.any(|choice| choice["keep"] == steps("Keep receipts", true)));
}

#[test]
fn two_nodes_share_no_actor_for_users_of_one_name() {
    let [mut first, mut second] = [1, 2].map(|_| {
        let node = TestNode::start();
        let (_, [mut kim, _]) = start(&node);
        // The node resets this value under one of its low actors.
        kim.edit(json!({ "fasti:from": "2030-01-01", "limit": 5 }));
        kim.copy
    });

    let actors = |copy: &automerge::Automerge| {
        let changes = copy.get_changes(&[]);
        BTreeSet::from_iter(changes.iter().map(|change| change.actor_id().to_string()))
    };
    assert!(actors(&first).iter().any(|actor| actor.starts_with("00000000fa57100d")));
    assert!(actors(&first).is_disjoint(&actors(&second)));
    first.merge(&mut second).unwrap();
}
