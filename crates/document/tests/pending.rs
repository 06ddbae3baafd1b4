//! A text document shows its user's own values: while they are typed, and while they await approval.

use automerge::ObjType;
use automerge::transaction::Transactable as _;
use fasti_document::Strings;
use serde_json::{Value, json};

use crate::support::{Client, Node, history_has, object, put_text};

const TEXT: &str = "Meals cost 40. Keep receipts. Ask HR.";

fn start() -> (Node, [Client; 2]) {
    let mut node = Node::merging(Strings::Text, TEXT);
    node.needs_approval = true;
    let clients = ["kim", "lee"].map(|user| Client::new(user, &mut node));
    (node, clients)
}

/// The text after the pause.
fn shown(client: &mut Client, node: &mut Node) -> String {
    pause(client, node);
    client.text()
}

fn pause(client: &mut Client, node: &mut Node) {
    client.settle(node);
    node.update();
    node.wait(5000);
    client.sync(node);
}

#[test]
fn a_pending_sentence_can_be_corrected_after_a_restart_and_stays_private() {
    let (mut node, [mut kim, mut lee]) = start();
    kim.update_text(&format!("{TEXT} Taxis up to 500."));
    assert_eq!(shown(&mut kim, &mut node), format!("{TEXT} Taxis up to 500."));
    lee.update_text(&TEXT.replace("Meals", "Lunch"));
    assert_eq!(shown(&mut lee, &mut node), TEXT.replace("Meals", "Lunch"));
    node.restart();
    kim.reconnect();
    let text = shown(&mut kim, &mut node);
    kim.update_text(&text.replace("500", "40"));
    assert_eq!(shown(&mut kim, &mut node), format!("{TEXT} Taxis up to 40."));
    assert!(!history_has(&kim.copy, "Lunch") && !history_has(&lee.copy, "Taxis"));
    node.policies = std::mem::take(&mut node.machine.working);
    assert_eq!(shown(&mut kim, &mut node), "Lunch cost 40. Keep receipts. Ask HR. Taxis up to 40.");
}

#[test]
fn a_decision_on_one_users_passage_leaves_the_others() {
    let [mine, theirs] = [TEXT.replace("HR", "Legal"), TEXT.replace("40", "60")];
    for is_approved in [false, true] {
        let (mut node, [mut kim, mut lee]) = start();
        for (client, text) in [(&mut kim, &mine), (&mut lee, &theirs)] {
            client.update_text(text);
            shown(client, &mut node);
        }
        if is_approved {
            node.publish("x", &*theirs);
            assert_eq!(shown(&mut kim, &mut node), mine.replace("40", "60"));
        } else {
            node.machine.working.get_mut("A").unwrap()["x"] = json!(mine);
            assert_eq!(shown(&mut kim, &mut node), mine);
        }
        shown(&mut lee, &mut node);
        lee.assert_equals(&node);
    }
}

#[test]
fn a_sentence_that_is_rejected_while_its_author_types_elsewhere_leaves_her_copy() {
    for has_colleague in [false, true] {
        let (mut node, [mut kim, mut lee]) = start();
        kim.update_text(&TEXT.replace("40.", "40. Wine is free."));
        shown(&mut kim, &mut node);
        kim.update_text(&format!("{} Laundry", kim.text()));
        kim.settle(&mut node);

        node.machine.working.clear();
        if has_colleague {
            lee.update_text(&TEXT.replace("receipts", "Zanzibar"));
            lee.settle(&mut node);
        }
        // Her next keys arrive before her copy has changed.
        kim.update_text(&format!("{} is paid.", kim.text()));
        assert_eq!(shown(&mut kim, &mut node), format!("{TEXT} Laundry is paid."));
        assert!(!history_has(&kim.copy, "Zanzibar"));
    }
}

#[test]
fn a_typed_office_stays_while_the_working_copy_lists_it() {
    let [core, denver, erie] = ["Core", "Denver", "Erie"]
        .map(|name| json!({ "name": name, "office": format!("key of {name}") }));
    let mut node = Node::merging(Strings::Text, json!([denver]));
    node.needs_approval = true;
    let mut kim = Client::new("kim", &mut node);
    kim.edit(1, |tx, _| {
        let list = object(tx, &["policies", "A", "terms", "x"]).unwrap();
        let item = tx.insert_object(list, 1, ObjType::Text).unwrap();
        tx.splice_text(item, 0, 0, "Core").unwrap();
    });
    pause(&mut kim, &mut node);
    for (working, expected) in [
        (json!([denver, core, erie]), json!([denver, "Core"])),
        (json!([core]), json!([denver, "Core"])),
        (json!([denver, erie]), json!([denver])),
    ] {
        node.machine.working.get_mut("A").unwrap()["x"] = working;
        pause(&mut kim, &mut node);
        assert_eq!(kim.field("x"), expected);
    }
}

#[test]
fn a_pending_meeting_merges_with_the_adopted_one_unless_a_schedule_changed() {
    const MEETING: &str = "fasti:meeting";
    let meeting = |changes: &[(&str, &str)]| {
        let mut meeting = json!({ "title": "Review", "time": "09:00", "duration": "PT1H" });
        for &(key, value) in changes {
            meeting[key] = json!(value);
        }
        meeting
    };
    let [time, duration, title, room] =
        [("time", "11:00"), ("duration", "PT2H"), ("title", "Audit"), ("room", "Aspen")];
    for (own, adopted, expected) in [
        (duration, time, meeting(&[duration])),
        (title, time, meeting(&[title])),
        (time, title, meeting(&[time])),
        (room, title, meeting(&[room, title])),
    ] {
        for is_crossing in [false, true] {
            let mut node = Node::of(Strings::Text);
            node.publish(MEETING, meeting(&[]));
            node.needs_approval = true;
            let mut kim = Client::new("kim", &mut node);
            node.publish(MEETING, meeting(&[adopted]));
            if is_crossing {
                // Another device brings the adopted meeting into the document before the edit arrives.
                Client::new("kim", &mut node);
            }
            kim.edit(1, |tx, _| {
                let map = object(tx, &["policies", "A", "terms", MEETING]).unwrap();
                put_text(tx, &map, own.0, own.1);
            });
            kim.settle(&mut node);
            node.machine.working.get_mut("A").unwrap()[MEETING].clone_from(&expected);
            pause(&mut kim, &mut node);
            assert_eq!(kim.field(MEETING), expected, "crossing: {is_crossing}");
        }
    }
}

#[test]
fn two_removals_do_not_merge_to_an_audience_of_all_offices() {
    const OFFICES: &str = "fasti:offices";
    let [denver, erie] = ["Denver", "Erie"].map(|name| json!({ "name": name, "office": name }));
    let mut node = Node::of(Strings::Text);
    node.publish(OFFICES, json!([denver, erie]));
    node.needs_approval = true;
    let mut kim = Client::new("kim", &mut node);
    node.publish(OFFICES, json!([erie]));
    kim.edit(1, |tx, _| {
        let list = object(tx, &["policies", "A", "terms", OFFICES]).unwrap();
        tx.delete(list, 1_usize).unwrap();
    });
    pause(&mut kim, &mut node);
    assert_eq!(kim.field(OFFICES), json!([denver]));
}

#[test]
fn an_invalid_value_stays_while_it_is_typed_and_then_gives_way_to_the_pending_one() {
    let (mut node, [mut kim, _]) = start();
    for text in ["First", "refused", "refused again", "Second", "refused"] {
        kim.update_text(text);
        kim.settle(&mut node);
        assert_eq!(kim.text(), text);
    }
    assert_eq!(node.values, [(json!("First"), false), (json!("Second"), false)]);
    assert_eq!(shown(&mut kim, &mut node), "Second");
}

#[test]
fn a_refused_deletion_of_the_policy_keeps_the_pending_value() {
    let (path, text) = (["policies", "A", "terms"], TEXT.replace("40", "60"));
    for (depth, key) in path.into_iter().enumerate() {
        for is_answered in [false, true] {
            let (mut node, [mut kim, _]) = start();
            kim.update_text(&text);
            if is_answered {
                pause(&mut kim, &mut node);
            }
            let deletion = kim.edit(2, |tx, _| {
                let parent = object(tx, &path[..depth]).unwrap();
                tx.delete(parent, key).unwrap();
            });
            pause(&mut kim, &mut node);
            assert_eq!(kim.outcomes(deletion)[0]["outcome"], "not_applied");
            assert_eq!(kim.field("x"), json!(text), "{key}, answered: {is_answered}");
        }
    }
}

#[test]
fn a_refused_title_or_day_stays_for_a_minute() {
    for field in ["title", "end_date"] {
        let mut node = Node::of(Strings::Text);
        let mut kim = Client::new("kim", &mut node);
        kim.edit(1, |tx, terms| put_text(tx, terms, field, "refused"));
        kim.settle(&mut node);
        let heads = kim.copy.get_heads();
        node.wait(50_000);
        kim.sync(&mut node);
        assert_eq!(kim.copy.get_heads(), heads, "{field}");
        node.wait(11_000);
        kim.sync(&mut node);
        assert_ne!(kim.copy.get_heads(), heads, "{field}");
        kim.assert_equals(&node);
    }
}

#[test]
fn a_proposed_policy_stays_with_its_directive() {
    let (mut node, [mut kim, mut lee]) = start();
    kim.edit(1, |tx, _| {
        let policy = tx.put_object(object(tx, &["policies"]).unwrap(), "B", ObjType::Map).unwrap();
        let terms = tx.put_object(policy, "terms", ObjType::Map).unwrap();
        put_text(tx, &terms, "title", "Parking");
        put_text(tx, &terms, "fasti:review", "proposal");
    });
    shown(&mut kim, &mut node);
    shown(&mut lee, &mut node);
    let policy = kim.json()["policies"]["B"].take();
    assert_eq!(
        policy["terms"],
        json!({ "policy_id": "B", "title": "Parking", "description": "", "fasti:review": "proposal" })
    );
    assert_eq!(
        [&policy["standing"], &lee.json()["policies"]["B"]],
        [&json!("draft"), &Value::Null]
    );
    node.policies.append(&mut node.machine.working);
    shown(&mut kim, &mut node);
    kim.assert_equals(&node);
}
