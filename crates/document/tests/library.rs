//! Each user's document has its own history, and is in memory only while it is used.

use automerge::Automerge;
use fasti_document::{Error, Strings};

use crate::support::{Client, Node};

const KINDS: [Strings; 2] = [Strings::Scalar, Strings::Text];

fn long_text(version: usize) -> String {
    format!("Version {version}. {}", "Keep receipts. ".repeat(2000))
}

fn stored_bytes(node: &Node) -> usize {
    node.machine.chunks.iter().map(|(_, chunk)| chunk.len()).sum()
}

#[test]
fn colleagues_saves_never_replace_an_offline_users_document() {
    for strings in KINDS {
        let mut node = Node::of(strings);
        let mut kim = Client::new("kim", &mut node);
        let (id, shared) = (node.id("kim"), node.library.shared_id().to_owned());
        let change = kim.set(1, "title", "Offline");
        for version in 0..150 {
            node.publish("x", long_text(version));
            node.wait(1000);
        }
        assert_ne!(node.library.shared_id(), shared);
        assert_eq!((node.id("kim"), node.library.memory()), (id, 0));
        assert!(stored_bytes(&node) < 3 << 20);
        node.restart();
        kim.reconnect();
        kim.settle(&mut node);
        assert_eq!(kim.outcomes(change)[0]["outcome"], "applied");
        kim.assert_equals(&node);
    }
}

#[test]
fn a_text_documents_history_grows_with_the_edit() {
    let mut node = Node::merging(Strings::Text, long_text(0));
    let [mut kim, mut lee] = ["kim", "lee"].map(|user| Client::new(user, &mut node));
    let heads = [&kim, &lee].map(|client| client.copy.get_heads());
    kim.update_text(&long_text(1));
    kim.settle(&mut node);
    lee.sync(&mut node);
    assert_eq!(lee.text(), long_text(1));
    assert!(
        kim.copy.save_after(&heads[0]).len() < 1000 && lee.copy.save_after(&heads[1]).len() < 200
    );
}

#[test]
fn a_first_sync_takes_many_steps_between_which_other_users_are_answered() {
    let mut node = Node::of(Strings::Text);
    let mut kim = Client::new("kim", &mut node);
    let terms = node.policies["A"].clone();
    node.policies.extend((0..200).map(|number| (format!("Q{number}"), terms.clone())));
    node.update();
    kim.sync(&mut node);

    let mut lee = Client::unsynced("lee");
    let request = lee.generate();
    assert!(node.exchange(&mut lee, request).is_none());
    let change = kim.set(1, "note", "Meanwhile");
    kim.settle(&mut node);
    assert_eq!(kim.outcomes(change)[0]["outcome"], "applied");

    for _ in 0..3 {
        assert!(node.exchange(&mut lee, None).is_none() && lee.connection.is_preparing());
    }
    let response = (0..100).find_map(|_| node.exchange(&mut lee, None)).unwrap();
    // An app never sees a part of the policies.
    lee.receive(response);
    lee.assert_equals(&node);
}

#[test]
fn a_full_document_finishes_its_changes_within_a_bound_and_only_it_is_replaced() {
    let mut node = Node::new();
    let [mut kim, _] = ["kim", "lee"].map(|user| Client::new(user, &mut node));
    let id = node.id("kim");
    // These are refused, so the shared document does not grow. Each round is 3.4 MB, with its answer and its removal.
    let mut send = |node: &mut Node, round: usize| {
        let text = |number| format!("refused {round} {number}{}", "x".repeat(200_000));
        let hashes = Vec::from_iter((0..15).map(|number| kim.set(1, "note", &text(number))));
        kim.sync(node);
        node.wait(5000);
        assert_eq!(node.id("kim"), id, "it has unanswered changes");
        kim.settle(node);
        !kim.outcomes(hashes[14]).is_null()
    };
    assert!((0..9).all(|round| send(&mut node, round)));
    node.wait(5000);
    assert_eq!((9..).find(|round| !send(&mut node, *round)), Some(17), "56 MiB are 17.3 rounds");
    assert!(kim.connection.holds_changes() && !node.has_backlog());
    node.wait(5000);
    assert!(node.id("kim") != id && node.id("lee") == id);
    assert!(stored_bytes(&node) < 10_000);
    Client::new("kim", &mut node).assert_equals(&node);
}

#[test]
fn a_download_of_a_newer_shared_document_replaces_its_users_document() {
    let mut node = Node::new();
    let mut kim = Client::new("kim", &mut node);
    while node.library.shared_id() == node.library.id(&node.owner("kim")).unwrap() {
        node.publish("x", long_text(node.machine.chunks.len()));
        node.wait(1);
    }
    let shared = node.library.shared_id().to_owned();
    kim.copy = Automerge::load(&node.library.shared.save()).unwrap();
    let change = kim.set(1, "title", "Trips");
    node.library.note_other_copy(&node.owner("kim"), &shared);
    node.wait(2000);
    assert_eq!(node.id("kim"), shared);
    kim.reconnect();
    kim.settle(&mut node);
    assert_eq!(kim.outcomes(change)[0]["outcome"], "applied");
}

#[test]
fn editors_beyond_the_limit_on_memory_are_refused_until_others_leave() {
    for strings in KINDS {
        let mut node = Node::merging(strings, long_text(0));
        node.library.memory_max = 400_000;
        let join = |node: &mut Node, user: u32| {
            node.with(&user.to_string(), |editor, source| editor.current(source).map(drop))
        };
        let refused = (0..20).find(|user| join(&mut node, *user).is_err()).unwrap();
        assert!(refused > 1 && node.library.memory() <= 400_000);
        assert!(matches!(join(&mut node, refused), Err(Error::Memory)));
        join(&mut node, 0).unwrap();
        node.wait(61_000);
        join(&mut node, refused).unwrap();
    }
}

#[test]
fn a_damaged_document_gets_a_new_id_and_spares_the_others() {
    for strings in KINDS {
        let mut node = Node::of(strings);
        let [mut lee, mut kim] = ["lee", "kim"].map(|user| Client::new(user, &mut node));
        let id = node.id("kim");
        kim.set(1, "title", "Trips");
        kim.settle(&mut node);
        node.machine.chunks.pop();
        node.restart();
        assert!(matches!(node.with("kim", |_, _| Ok(())), Err(Error::Damaged)));
        assert_ne!(node.id("kim"), id);
        lee.reconnect();
        lee.sync(&mut node);
        lee.assert_equals(&node);
    }
}

#[test]
fn a_stored_document_keeps_its_name() {
    let mut node = Node::new();
    let names = ["kimberly", "kim", "kim.lee"].map(String::from);
    assert_eq!(node.library.user(&names, Strings::Scalar).user, "kimberly");
    Client::new("kim", &mut node);
    node.restart();
    assert_eq!(node.library.user(&names, Strings::Scalar).user, "kim");
}
