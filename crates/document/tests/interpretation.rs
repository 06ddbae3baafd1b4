//! The writes that changes become, and the answers to them.

use automerge::transaction::Transactable as _;
use automerge::{ObjType, ROOT, ReadDoc as _, ScalarValue};
use fasti_document::{FieldResult, OutcomeKind, Strings, WriteResult};
use serde_json::{Value, json};

use crate::support::{Client, Node, object, put_text};

fn start() -> (Node, Client) {
    let mut node = Node::new();
    let client = Client::new("kim", &mut node);
    (node, client)
}

/// Each write's base, terms and time.
fn writes(node: &Node) -> Value {
    node.log.iter().map(|edit| json!([edit.base, edit.terms, edit.time])).collect()
}

#[test]
fn keystrokes_become_one_write_and_each_has_its_outcome() {
    let (mut node, mut client) = start();
    let hashes = [(100, "T"), (101, "Tr"), (104, "Trips")]
        .map(|(time, text)| client.set(time, "title", text));
    client.settle(&mut node);
    assert_eq!(writes(&node), json!([[{ "title": "Meals" }, { "title": "Trips" }, 104]]));
    let folded = json!([{ "policy": "A", "field": "title", "outcome": "applied", "folded_into": hashes[2].to_string() }]);
    assert_eq!([client.outcomes(hashes[0]), client.outcomes(hashes[1])], [folded.clone(), folded]);
    assert_eq!(
        client.outcomes(hashes[2]),
        json!([{ "policy": "A", "field": "title", "outcome": "applied", "value": "Trips" }])
    );
    client.assert_equals(&node);
}

#[test]
fn each_field_of_a_scalar_document_is_written_once_with_the_time_of_its_last_change() {
    let (mut node, mut client) = start();
    client.set(0, "owner", "Kim");
    client.set(50, "note", "First");
    client.set(60, "end_date", "2031-01-01");
    client.set(100, "title", "Trips");
    client.set(398, "start_date", "2030-01-01");
    client.set(400, "note", "Second");
    client.settle(&mut node);
    let expected = json!([
        [{}, { "owner": "Kim" }, null],
        [{ "title": "Meals" }, { "title": "Trips" }, 100],
        [{}, { "note": "Second", "start_date": "2030-01-01", "end_date": "2031-01-01" }, 400],
    ]);
    assert_eq!(writes(&node), expected);
    client.assert_equals(&node);
}

#[test]
fn typing_offline_is_one_write_however_long_it_takes() {
    for (strings, keys) in [(Strings::Scalar, 300), (Strings::Text, 2500)] {
        let mut node = Node::merging(strings, "Rules.");
        let mut client = Client::new("kim", &mut node);
        let typed = String::from_iter(" Trips need a plan.".chars().cycle().take(keys));
        let mut last = None;
        for (time, (at, key)) in (1..).zip(typed.char_indices()) {
            last = Some(client.edit(time, |tx, terms| {
                match object(tx, &["policies", "A", "terms", "x"]) {
                    Some(text) => tx.splice_text(text, 6 + at, 0, &key.to_string()).unwrap(),
                    None => tx.put(terms, "x", format!("Rules.{}", &typed[..=at])).unwrap(),
                }
            }));
        }

        client.settle(&mut node);
        let text = format!("Rules.{typed}");
        assert_eq!(writes(&node), json!([[{ "x": "Rules." }, { "x": text }, keys]]));
        assert_eq!(client.outcomes(last.unwrap())[0]["outcome"], "applied");
    }
}

#[test]
fn the_base_is_what_the_author_saw() {
    let (mut node, mut client) = start();
    client.edit(1, |tx, terms| put_text(tx, terms, "title", "Offline"));
    node.policies.get_mut("A").unwrap()["title"] = json!("Elsewhere");
    node.update();
    client.settle(&mut node);
    assert_eq!(writes(&node), json!([[{ "title": "Meals" }, { "title": "Offline" }, 1]]));
    assert_eq!(node.log[0].seen, [("title".to_owned(), json!("Meals"))]);
}

#[test]
fn a_directive_applies_from_the_change_that_sets_it_until_it_is_removed() {
    let (mut node, mut client) = start();
    client.set(1, "title", "Now");
    client.set(1, "fasti:from", "2031-01-01");
    client.set(1, "note", "Later");
    client.edit(1, |tx, terms| {
        tx.delete(terms, "fasti:from").unwrap();
        tx.put(terms, "limit", 5).unwrap();
    });
    client.settle(&mut node);
    let terms = Value::from_iter(node.log.iter().map(|edit| json!(edit.terms)));
    assert_eq!(
        terms,
        json!([{ "title": "Now" }, { "fasti:from": "2031-01-01", "note": "Later" }, { "limit": 5 }])
    );
    client.assert_equals(&node);
}

#[test]
fn a_value_that_is_not_json_refuses_its_whole_write() {
    let (mut node, mut client) = start();
    for value in [
        ScalarValue::Timestamp(1),
        ScalarValue::Bytes(vec![1]),
        ScalarValue::F64(f64::NAN),
        ScalarValue::counter(1),
    ] {
        let hash = client.edit(1, |tx, terms| {
            tx.put(terms, "fasti:from", value).unwrap();
            tx.put(terms, "limit", 5).unwrap();
        });
        client.settle(&mut node);
        let outcomes = client.outcomes(hash);
        assert_eq!(
            [&outcomes[1]["field"], &outcomes[1]["outcome"], &outcomes[1]["value"]],
            [&json!("limit"), &json!("not_applied"), &json!(5)]
        );
        assert!(
            outcomes[1]["reason"]
                .as_str()
                .unwrap()
                .starts_with("fasti:from: expected a JSON value")
        );
    }
    assert_eq!(writes(&node), json!([]));
    client.assert_equals(&node);
}

#[test]
fn everything_outside_the_terms_is_refused_and_restored() {
    for path in [
        &["today"][..],
        &["policies"],
        &["policies", "A"],
        &["policies", "A", "standing"],
        &["policies", "A", "terms"],
    ] {
        for deletes in [false, true] {
            let (mut node, mut client) = start();
            let (before, (key, parents)) = (node.json(), path.split_last().unwrap());
            let hash = client.edit(1, |tx, _| {
                let map = object(tx, parents).unwrap();
                if deletes { tx.delete(map, *key) } else { tx.put(map, *key, 7) }.unwrap();
            });
            client.settle(&mut node);
            assert_eq!(client.outcomes(hash)[0]["outcome"], "not_applied", "{path:?}");
            assert_eq!((node.json(), writes(&node)), (before, json!([])));
            client.assert_equals(&node);
        }
    }
}

#[test]
fn a_client_may_delete_its_answers() {
    let (mut node, mut client) = start();
    let first = client.set(1, "title", "Trips");
    client.settle(&mut node);
    let tidy = client
        .edit(2, |tx, _| tx.delete(object(tx, &["edits"]).unwrap(), first.to_string()).unwrap());
    client.settle(&mut node);
    assert_eq!([client.outcomes(first), client.outcomes(tidy)], [Value::Null, Value::Null]);
    assert_eq!(client.json()["edits"], json!({}));
    client.edit(3, |tx, _| drop(tx.put_object(ROOT, "edits", ObjType::List)));
    let last = client.set(3, "title", "Tours");
    client.settle(&mut node);
    assert_eq!(client.outcomes(last)[0]["outcome"], "applied");
    client.assert_equals(&node);
}

#[test]
fn the_rewrite_is_numbered_above_the_clients_operations() {
    let (mut node, mut client) = start();
    let hash = client.edit(1, |tx, terms| put_text(tx, terms, "title", &"long ".repeat(200)));
    client.settle(&mut node);
    let terms = object(&client.copy, &["policies", "A", "terms"]).unwrap();
    let automerge::ObjId::Id(counter, ..) = client.copy.get(terms, "title").unwrap().unwrap().1
    else {
        unreachable!()
    };
    assert!(counter > client.copy.get_change_by_hash(&hash).unwrap().max_op());
}

#[test]
fn a_long_backlog_is_answered_in_order_and_only_the_last_answers_stay() {
    let (mut node, mut client) = start();
    let hashes = Vec::from_iter(
        (0..1500).map(|number| client.set(1 + number / 20, "title", &number.to_string())),
    );
    client.reconnect();
    // A Bloom filter's false positive costs one round.
    assert!(client.sync(&mut node) < 20);
    assert!(node.has_backlog());
    client.settle(&mut node);
    assert!(!node.has_backlog());
    assert_eq!(node.json()["policies"]["A"]["terms"]["title"], "1499");
    assert!(node.log.is_sorted_by_key(|edit| edit.time));
    let edits = client.json()["edits"].take();
    assert_eq!(edits.as_object().unwrap().len(), 1000);
    assert!(
        edits[hashes[499].to_string()].is_null() && edits[hashes[500].to_string()]["number"] == 501
    );
    client.assert_equals(&node);
}

#[test]
fn the_outcomes_of_a_run_grow_with_its_changes_and_not_with_their_square() {
    let (mut node, mut client) = start();
    let add = |number: usize| {
        client.edit(1, |tx, terms| {
            tx.put(tx.get(terms, "limits").unwrap().unwrap().1, number.to_string(), 1).unwrap();
        })
    };
    let hashes = Vec::from_iter((0..200).map(add));
    client.sync(&mut node);
    let mut batch = node.with("kim", |editor, _| Ok(editor.unanswered())).unwrap().unwrap();
    let result = |number| FieldResult {
        field: format!("limits/{number}"),
        outcome: if number == 7 { OutcomeKind::Conflict } else { OutcomeKind::Applied },
        reason: None,
    };
    let written = WriteResult::Written {
        fields: (0..200).map(result).collect(),
        is_pending: false,
        warnings: Vec::new(),
    };
    batch.record(written);
    node.with("kim", |editor, source| editor.answer(source, batch)).unwrap();
    node.update();
    client.sync(&mut node);
    let folded = json!([{ "policy": "A", "field": "limits", "outcome": "conflict", "folded_into": hashes[199].to_string() }]);
    assert_eq!(client.outcomes(hashes[0]), folded);
    assert_eq!(client.outcomes(hashes[199]).as_array().unwrap().len(), 200);
}

#[test]
fn a_refused_change_takes_along_only_the_changes_of_its_own_fields() {
    let (mut node, mut client) = start();
    let title = client.set(1, "title", "Trips");
    let both = client.edit(1, |tx, terms| {
        ["note", "owner"].iter().for_each(|name| tx.put(terms, *name, "Kim").unwrap());
    });
    client.set(1, "note", "refused");
    let date = client.edit(1, |tx, terms| tx.put(terms, "due", ScalarValue::Timestamp(1)).unwrap());
    client.settle(&mut node);
    assert_eq!(writes(&node), json!([[{ "title": "Meals" }, { "title": "Trips" }, 1]]));
    let outcomes = [title, both, date].map(|hash| client.outcomes(hash)[0]["outcome"].take());
    assert_eq!(outcomes, ["applied", "not_applied", "not_applied"]);
}
