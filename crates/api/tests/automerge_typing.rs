//! A user keeps editing while the answers to earlier edits, and a colleague's changes, are on their way.

use automerge::transaction::Transactable as _;
use automerge::{ChangeHash, ObjId, ROOT, ReadDoc as _};
use fasti_api::testing::TestNode;
use serde_json::{Value, json};

use crate::automerge_edits::{office, terms};
use crate::common::editor::Editor;
use crate::common::user::User;

fn field<'a>(editor: &'a Editor, name: &str) -> (automerge::Value<'a>, ObjId) {
    let get = |map: ObjId, key: &str| editor.copy.get(map, key).unwrap().unwrap();
    get(["policies", "A", "terms"].into_iter().fold(ROOT, |map, key| get(map, key).1), name)
}

fn description(editor: &Editor) -> String {
    let (value, id) = field(editor, "description");
    value.into_string().unwrap_or_else(|_| editor.copy.text(id).unwrap())
}

fn append(editor: &mut Editor, key: char) -> ChangeHash {
    editor.set(json!({ "description": format!("{}{key}", description(editor)) }))
}

fn push(editor: &mut Editor, step: &str) -> ChangeHash {
    let list = field(editor, "steps").1;
    let mut tx = editor.copy.transaction();
    tx.insert(&list, tx.length(&list), step).unwrap();
    tx.commit().0.unwrap()
}

/// Receives until a change is answered, and sends nothing.
fn receive_answer(editor: &mut Editor, change: ChangeHash) {
    while json!(automerge::AutoSerde::from(&editor.copy))["edits"][change.to_string()].is_null() {
        editor.receive();
    }
}

/// Publishes terms as a colleague, and lets the editor receive them without sending anything.
fn cross(office: &User<'_>, editor: &mut Editor, mut terms: Value) {
    let limit = editor.policy()["terms"]["limit"].as_i64().unwrap() + 1;
    terms["limit"] = json!(limit);
    office.publish("A", terms);
    while editor.policy()["terms"]["limit"] != limit {
        editor.receive();
    }
}

#[test]
fn keys_and_pushes_are_published_in_order_however_a_colleagues_changes_cross_them() {
    let run = |level: u8, crossings: u8| {
        let node = TestNode::start();
        let office = office(&node);
        office.ok("PUT /v1/level", json!({ "level": level, "force": true }));
        office.publish("A", json!({ "description": "Keep receipts. Ask HR. The limit is 1" }));
        let (mut editor, mut unanswered) = (Editor::new(&office), None);
        let mut first = "Keep receipts".to_owned();
        for (number, key) in "2500".chars().enumerate() {
            push(&mut editor, &format!("Mine {number}"));
            let change = append(&mut editor, key);
            // Each answer arrives after the next key.
            unanswered
                .replace(change)
                .into_iter()
                .for_each(|last| receive_answer(&mut editor, last));
            if crossings >> number & 1 == 1 {
                let mut current = terms(&office, "");
                let text = current["description"].as_str().unwrap().replace("Keep", "Keep all");
                first = first.replace("Keep", "Keep all");
                current["steps"].as_array_mut().unwrap().push(json!(format!("Theirs {number}")));
                cross(
                    &office,
                    &mut editor,
                    json!({ "description": text, "steps": current["steps"] }),
                );
            }
            editor.send();
        }
        editor.answer(unanswered.unwrap());
        let terms = terms(&office, "");
        assert_eq!(
            terms["description"],
            format!("{first}. Ask HR. The limit is 12500"),
            "{crossings}"
        );
        let mut steps = vec!["Ask".to_owned(), "Pay".to_owned()];
        for number in 0..4 {
            steps.extend((crossings >> number & 1 == 1).then(|| format!("Theirs {number}")));
            steps.push(format!("Mine {number}"));
        }
        assert_eq!(terms["steps"], json!(steps), "{crossings}");
        assert_eq!(
            [&editor.policy()["terms"], &editor.policy()["conflicts"]],
            [&terms, &json!([])]
        );
    };
    for level in [4, 5] {
        std::thread::scope(|scope| {
            (0..16).for_each(|crossings| _ = scope.spawn(move || run(level, crossings)));
        });
    }
}

#[test]
fn an_edit_that_drops_a_hidden_key_is_a_conflict() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office);
    editor.edit(json!({ "description": "Keep receipts. Ask HR. The limit is 1" }));
    append(&mut editor, '2');
    cross(&office, &mut editor, json!({ "title": "Trips" }));
    cross(&office, &mut editor, json!({ "description": "Keep bills. Ask HR. The limit is 1" }));
    assert_eq!(description(&editor), "Keep bills. Ask HR. The limit is 1");
    let outcomes = editor.edit(json!({ "description": "Keep bills. Ask HR. The cap is 1" }));
    assert_eq!(outcomes, json!({ "description": "conflict" }));
}

#[test]
fn typing_through_an_invalid_date_is_no_conflict() {
    let node = TestNode::start();
    let mut editor = Editor::new(&office(&node));
    // A message of its own makes each key a write.
    let changes = ["2020-04-02", "2020-04-0", "2020-04-", "2020-04-1", "2020-04-15"].map(|day| {
        editor.message = Some(format!("Type {day}"));
        editor.set(json!({ "start_date": day }))
    });
    let outcomes = changes.map(|change| editor.outcomes(change)["start_date"].take());
    assert_eq!(outcomes, ["applied", "not_applied", "not_applied", "not_applied", "applied"]);
}

#[test]
fn pending_pushes_keep_their_order() {
    let node = TestNode::start();
    let office = office(&node);
    office.ok("PATCH /v1/policy-settings", json!({ "require_approval": true }));
    let mut editor = Editor::new(&office.add("kim", "editor"));
    for step in ["File", "Sign", "Keep"] {
        let change = push(&mut editor, step);
        assert_eq!(editor.outcomes(change), json!({ "steps": "pending" }));
    }
    office.add("ann", "approver").ok("POST /v1/policies/A/approve", json!({}));
    assert_eq!(terms(&office, "")["steps"], json!(["Ask", "Pay", "File", "Sign", "Keep"]));
}

#[test]
fn a_doubled_pending_sentence_is_quoted_only_to_its_author() {
    let node = TestNode::start();
    let office = office(&node);
    office.publish("A", json!({ "description": "Keep receipts." }));
    office.ok("PATCH /v1/policy-settings", json!({ "require_approval": true }));
    let [mut kim, mut lee] = ["kim", "lee"].map(|name| Editor::new(&office.add(name, "editor")));
    let add = |editor: &mut Editor, sentence: &str| {
        let change = editor.set(json!({ "description": format!("Keep receipts. {sentence}") }));
        editor.answer(change)["warnings"].to_string()
    };
    assert!(!add(&mut kim, "Taxis up to 500.").contains("earlier changes"));
    let warnings = add(&mut kim, "Taxis up to 40.");
    assert!(
        warnings.contains("Taxis up to 500.") && warnings.contains("Taxis up to 40."),
        "{warnings}"
    );
    assert!(add(&mut lee, "Book early.").contains("also keeps earlier changes"));
    assert!(!lee.history_has("Taxis up to"));
}

#[test]
fn a_burst_of_saves_is_written_and_keeps_its_document() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office);
    let text = |version: usize| format!("Version {version}. {}", "Keep receipts. ".repeat(5000));
    for version in 1..=40 {
        let mut tx = editor.copy.transaction();
        let path = ["policies", "A", "terms"];
        let terms = path.into_iter().fold(ROOT, |map, key| tx.get(map, key).unwrap().unwrap().1);
        tx.put(terms, "rules", text(version)).unwrap();
        tx.commit();
    }
    editor.answer(editor.copy.get_heads()[0]);
    assert!(terms(&office, "")["rules"] == text(40));
    assert_eq!(editor.edit(json!({ "limit": 1 })), json!({ "limit": "applied" }));
}

#[test]
fn an_offline_edit_and_a_download_both_outlast_the_shared_documents_replacement() {
    let node = TestNode::start();
    let office = office(&node);
    let kim = office.add("kim", "editor");
    let mut editor = Editor::new(&kim);
    let download = || {
        let request = ureq::get(format!("http://{}/v1/automerge", node.address));
        let mut response =
            request.header("authorization", format!("Bearer {}", TestNode::TOKEN)).call().unwrap();
        let url = response.headers()["fasti-document"].to_str().unwrap().to_owned();
        (url, automerge::Automerge::load(&response.body_mut().read_to_vec().unwrap()).unwrap())
    };
    office.publish("A", json!({ "steps": ["Ask"] }));
    editor.edit(json!({ "limit": 1 }));
    editor.copy = download().1;
    let change = push(&mut editor, "File");
    for version in 10..30 {
        office.publish(
            "B",
            json!({ "start_date": "2020-01-01", "rates": version.to_string().repeat(60_000) }),
        );
        if version == 10 {
            editor.reconnect(&kim);
            assert_eq!(editor.outcomes(change), json!({ "steps": "applied" }));
            editor.set(json!({ "title": "Offline" }));
        }
        download();
    }
    let (url, newer) = download();
    assert_ne!(editor.url["document"], url);
    editor.reconnect(&kim);
    assert_eq!(editor.outcomes(editor.copy.get_heads()[0]), json!({ "title": "applied" }));

    // A stock client offers the download under its own ID.
    editor.copy = newer;
    let change = push(&mut editor, "Sign");
    editor.reconnect(&kim);
    editor.client.document = url.replace("automerge:", "");
    editor.send();
    assert_eq!(editor.client.receive().err(), Some(1012));
    editor.reconnect(&kim);
    editor.answer(change);
    assert_eq!(editor.policy()["terms"]["steps"], json!(["Ask", "File", "Sign"]));
}
