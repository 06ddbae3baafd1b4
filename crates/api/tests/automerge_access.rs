//! Who can edit the Automerge document, and what keeps or ends their edits.

use async_tungstenite::tungstenite::Message;
use fasti_api::testing::TestNode;
use fasti_core::CommandError;
use fasti_core::command::EditTerms;
use serde_json::{Value, json};

use crate::automerge_edits::{office, terms};
use crate::common::editor::Editor;
use crate::common::user::User;

fn document_url(office: &User<'_>) -> String {
    office.send("GET /v1/automerge", Value::Null).header("fasti-document").to_owned()
}

fn history(office: &User<'_>) -> Vec<Value> {
    office.get("/v1/events/policy-A/history")["edits"].as_array().unwrap().clone()
}

#[test]
fn an_edit_runs_as_its_user_with_their_current_role_and_is_audited() {
    let node = TestNode::start();
    let office = office(&node);
    let refused =
        office.add("rita", "reader").send("POST /v1/automerge/urls?edit=true", Value::Null);
    assert_eq!(refused.status, 403, "{}", refused.text);
    let mut editor = Editor::new(&office.add("kim", "editor"));
    node.audited();
    assert_eq!(editor.edit(json!({ "limit": 1 })), json!({ "limit": "applied" }));
    assert_eq!(history(&office).iter().filter(|edit| edit["person"] == "kim").count(), 1);

    office.ok("PATCH /v1/users/kim", json!({ "role": "reader" }));
    assert_eq!(editor.edit(json!({ "limit": 2 })), json!({ "limit": "not_applied" }));
    assert_eq!([&terms(&office, "")["limit"], &editor.policy()["terms"]["limit"]], [1, 1]);
    let record =
        node.audited().into_iter().find(|record| record.request == "GET /automerge").unwrap();
    assert_eq!((record.person.as_deref(), &*record.from), (Some("kim"), "127.0.0.1"));
    assert_eq!(record.did, r#"sent Automerge edits for the policies ["A"]"#);
}

#[test]
fn a_read_only_url_stays_read_only_and_the_doctor_names_a_client_that_edits() {
    let node = TestNode::start();
    let office = office(&node);
    let kim = office.add("kim", "editor");
    let mut reader = Editor::with(&kim, kim.ok("POST /v1/automerge/urls", Value::Null));
    let mut editor = Editor::new(&kim);
    let check = || {
        let checks = office.get("/v1/doctor")["checks"].take();
        checks
            .as_array()
            .unwrap()
            .iter()
            .find(|check| check["id"] == "automerge_edits")
            .unwrap()
            .to_string()
    };
    editor.edit(json!({ "title": "Trips" }));
    reader.wait(|document| document["policies"]["A"]["terms"]["title"] == "Trips");
    assert!(check().contains("No Automerge client"), "{}", check());

    reader.set(json!({ "limit": 1 }));
    reader.send();
    editor.edit(json!({ "title": "Tours" }));
    reader.wait(|document| document["policies"]["A"]["terms"]["title"] == "Tours");
    assert_eq!(terms(&office, "")["limit"], 100);
    let id = reader.url["id"].as_str().unwrap();
    assert!(
        check().contains(&format!("{id} of kim")) && check().contains("warning"),
        "{}",
        check()
    );
    office.ok(&format!("DELETE /v1/feeds/{id}"), Value::Null);
    assert!(check().contains("No Automerge client"), "{}", check());
}

#[test]
fn a_read_only_client_is_told_that_its_edit_is_not_saved_and_can_move_to_an_editing_url() {
    let node = TestNode::start();
    let office = office(&node);
    let kim = office.add("kim", "editor");
    let url = kim.ok("POST /v1/automerge/urls", Value::Null);
    let [mut writer, mut reader] = [(); 2].map(|()| Editor::with(&kim, url.clone()));
    let mut editor = Editor::new(&kim);
    let earlier = editor.set(json!({ "title": "Trips" }));
    editor.answer(earlier);

    let change = writer.set(json!({ "limit": 1 }));
    let shown = writer.wait(|document| !document["edits"].is_null());
    assert!(shown["edits"]["stopped"]["reason"].as_str().unwrap().contains("read-only"));
    assert_eq!(terms(&office, "")["limit"], 100);

    writer.url = editor.url.clone();
    writer.reconnect(&kim);
    assert_eq!(writer.outcomes(change), json!({ "limit": "applied" }));
    assert_eq!(writer.outcomes(earlier), json!({ "title": "applied" }));
    let shown = reader.wait(|document| document["policies"]["A"]["terms"]["limit"] == 1);
    assert_eq!(shown.get("edits"), None);
}

#[test]
fn an_edit_is_written_once_whichever_write_of_its_batch_fails() {
    for failing in 0..2 {
        let node = TestNode::start();
        let office = office(&node);
        let mut editor = Editor::new(&office);
        let changes = [1, 2].map(|limit| {
            editor.message = Some(format!("Write {limit}"));
            editor.set(json!({ "limit": limit }))
        });
        node.fail_write_after(failing, CommandError::Unavailable("the disk is full".into()));
        assert_eq!(
            changes.map(|change| editor.outcomes(change)),
            [(); 2].map(|()| json!({ "limit": "applied" }))
        );
        assert_eq!((history(&office).len(), &terms(&office, "")["limit"]), (3, &json!(2)));
    }
}

#[test]
fn only_an_erasure_that_may_concern_the_document_replaces_it() {
    let node = TestNode::start();
    let office = office(&node);
    let erase = |uid: &str| office.ok("POST /v1/erasures", json!({ "events": [uid] }));
    office.publish("B", json!({ "start_date": "2020-01-01" }));
    office.ok("PUT /v1/events/lunch", json!({ "title": "Lunch", "start": "2030-01-01T12:00:00" }));
    let first = document_url(&office);
    erase("lunch");
    assert_eq!(document_url(&office), first);

    // The document's history still has a policy that no longer applies here.
    office.publish("B", json!({ "fasti:offices": ["Boston"] }));
    assert_eq!(document_url(&office), first);
    erase("policy-B");
    let second = document_url(&office);
    assert_ne!(second, first);

    // Only the branch has a refused value.
    let mut editor = Editor::new(&office);
    assert_eq!(
        editor.edit(json!({ "start_date": "Ask Kim Lee" })),
        json!({ "start_date": "not_applied" })
    );
    assert!(Editor::new(&office).history_has("Ask Kim Lee"));
    office.ok("POST /v1/erasures/people", json!({ "person": "Kim Lee" }));
    assert_ne!(document_url(&office), second);
    assert!(!Editor::new(&office).history_has("Kim Lee"));
}

#[test]
fn a_written_edit_keeps_its_outcome_if_its_user_loses_their_role_before_the_answer() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office.add("kim", "editor"));
    let changes = [1, 2].map(|limit| {
        editor.message = Some(format!("Write {limit}"));
        editor.set(json!({ "limit": limit }))
    });
    node.fail_write_after(1, CommandError::Unavailable("the disk is full".into()));
    editor.send();
    while !node.audited().iter().any(|record| record.request == "GET /automerge") {}
    office.ok("PATCH /v1/users/kim", json!({ "role": "reader" }));
    let [first, second] = changes.map(|change| editor.outcomes(change)["limit"].take());
    assert_eq!(first, "applied");
    // The retry can precede the demotion.
    assert_eq!(terms(&office, "")["limit"], if second == "applied" { 2 } else { 1 });
}

#[test]
fn an_edit_that_was_read_before_an_erasure_is_not_written() {
    let node = TestNode::start();
    let mut request = EditTerms::default();
    (request.policy, request.is_new, request.erasures) = ("A".into(), true, Some(0));
    request.terms.insert("start_date".into(), json!("2020-01-01"));
    node.ask(request.clone()).unwrap();
    User::office(&node).ok("POST /v1/erasures", json!({ "events": ["policy-A"] }));
    assert!(matches!(node.ask(request), Err(CommandError::Unavailable(_))));
}

#[test]
fn a_client_whose_backlog_exceeds_a_message_is_told_and_keeps_following() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office);
    editor.set(json!({ "limit": 1 }));
    // The node may close the connection before the whole message is sent.
    let _ = editor.client.socket.send(Message::binary(vec![0; 5 << 20]));
    while editor.client.socket.read().is_ok_and(|message| !message.is_close()) {}
    office.publish("A", json!({ "title": "Trips" }));
    editor.reconnect(&office);
    let document = editor.wait(|document| document["policies"]["A"]["terms"]["title"] == "Trips");
    assert_eq!(document["edits"]["stopped"]["reason"], "the unsent changes exceed 4194304 bytes");
}

#[test]
fn a_renamed_user_keeps_editing_and_no_edit_is_repeated() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office.add("kim", "editor"));
    editor.edit(json!({ "limit": 1 }));
    office.publish("A", json!({ "limit": 2 }));
    for (old, new) in [("kim", "kim.lee"), ("kim.lee", "kim.park")] {
        let change = editor.set(json!({ "title": new }));
        office.ok(&format!("PATCH /v1/users/{old}"), json!({ "name": new }));
        editor.reconnect(&office);
        assert_eq!(editor.outcomes(change), json!({ "title": "applied" }));
    }
    assert_eq!((history(&office).len(), &terms(&office, "")["limit"]), (5, &json!(2)));
    assert!(history(&office).iter().any(|edit| edit["person"] == "kim.park"));
}

#[test]
fn a_changes_message_is_the_reason_of_only_that_change() {
    let node = TestNode::start();
    let office = office(&node);
    let mut editor = Editor::new(&office);
    let long = "x".repeat(2001);
    let messages = [(1, Some("Act 12")), (2, None), (3, Some("Act 13")), (4, Some(&*long))];
    let [.., last] = messages.map(|(limit, message)| {
        editor.message = message.map(String::from);
        editor.set(json!({ "limit": limit }))
    });
    assert!(editor.answer(last)["warnings"].to_string().contains("at most 2000 bytes"));
    let history = history(&office);
    let mut reasons = Vec::from_iter(history.iter().filter_map(|edit| edit["reason"].as_str()));
    reasons.sort_unstable();
    assert_eq!(reasons, ["Act 12", "Act 13"]);
    assert_eq!((history.len(), &terms(&office, "")["limit"]), (5, &json!(4)));
}

#[test]
fn each_device_has_its_own_url_and_a_replacement_is_reported() {
    let node = TestNode::start();
    let office = office(&node);
    let [kim, lee] = ["kim", "lee"].map(|name| office.add(name, "editor"));
    let add = |user: &User<'_>, query: &str| {
        user.send(&format!("POST /v1/automerge/urls?edit=true{query}"), Value::Null)
    };
    let queries = ["", "&name=laptop", "&name=phone"];
    let urls = queries.map(|query| add(&kim, query).json());
    for (query, url) in queries.into_iter().zip(urls) {
        let others = [&lee, &office].map(|user| add(user, query).json());
        assert!(others.iter().chain([&url]).all(|url| url["warnings"].is_null()));
        let mut editor = Editor::with(&kim, url.clone());
        assert_eq!(editor.edit(json!({ "title": url["id"] })), json!({ "title": "applied" }));
        let warnings = add(&kim, query).json()["warnings"].to_string();
        assert!(warnings.contains(url["id"].as_str().unwrap()), "{warnings}");
        assert!(crate::common::socket::Client::join(&node, &url).is_err());
    }
    let feeds = office.get("/v1/feeds")["feeds"].take();
    assert_eq!(feeds.as_array().unwrap().iter().filter(|feed| feed["name"] == "phone").count(), 3);
    assert_eq!(
        queries.map(|query| add(&office, query).json()["warnings"].is_null()),
        [true, false, false]
    );

    let status = |name: &str| add(&kim, &format!("&name={name}")).status;
    assert_eq!(["a%0Ab", &"x".repeat(101)].map(status), [422; 2]);
    assert!((3..=16).all(|number| status(&number.to_string()) == 201));
    assert_eq!(["17", "phone"].map(status), [422, 201]);
}
