//! The Automerge WebSocket's access rules and limits. The end-to-end tests use the JavaScript client.

use std::time::Duration;

use async_tungstenite::tungstenite::Message;
use automerge::sync::{self, SyncDoc as _};
use automerge::transaction::{CommitOptions, Transactable as _};
use automerge::{AutoCommit, ROOT};
use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::socket::Client;
use crate::common::user::User;
use crate::common::{ask, json, send};

fn start() -> TestNode {
    let node = TestNode::start();
    User::office(&node);
    node
}

fn add_url(node: &TestNode) -> Value {
    json(node, "POST /v1/automerge/urls", "").json()
}

fn add_reader(node: &TestNode, name: &str) -> String {
    let user =
        json(node, "POST /v1/users", &json!({ "name": name, "role": "reader" }).to_string()).json();
    format!(
        "Basic {}",
        BASE64.encode(format!("{name}:{}", user["password"].as_str().unwrap()).as_bytes())
    )
}

#[test]
fn a_revoked_url_loses_its_open_sockets_and_no_other_url_does() {
    let node = start();
    let [kim, lee] = ["kim", "lee"].map(|name| add_reader(&node, name));
    let by = |user: &str, request: &str| send(&node, request, &[("authorization", user)], "");
    let operator = format!("Bearer {}", TestNode::TOKEN);
    let mut other = Client::join(&node, &by(&lee, "POST /v1/automerge/urls").json()).unwrap();
    assert_eq!(by(&lee, "GET /v1/me").json()["has_feed"], false);
    assert_eq!(
        [by(&lee, "POST /v1/me/feed").status, by(&lee, "DELETE /v1/me/feed").status],
        [201, 204]
    );
    for (user, revoke) in [
        (&kim, "DELETE /v1/automerge/urls/ID"),
        (&kim, "POST /v1/automerge/urls"),
        (&operator, "DELETE /v1/feeds/ID"),
        (&operator, "DELETE /v1/users/kim"),
    ] {
        let url = by(&kim, "POST /v1/automerge/urls").json();
        let id = url["id"].as_str().unwrap();
        assert_eq!(by(&lee, &format!("DELETE /v1/automerge/urls/{id}")).status, 404);
        let mut client = Client::join(&node, &url).unwrap();
        assert!(by(user, &revoke.replace("ID", id)).status < 300, "{revoke}");
        assert_eq!(client.receive().err(), Some(1001), "{revoke}");
        assert!(Client::join(&node, &url).is_err(), "{revoke}");
    }
    other.document = "unknown".into();
    other.send("request", Vec::new());
    assert_eq!(other.receive().unwrap().r#type, "doc-unavailable");
}

#[test]
fn a_secret_opens_only_its_own_kind_of_url() {
    let node = start();
    let path = |url: Value| url["path"].as_str().unwrap().to_owned();
    let feed = path(json(&node, "POST /v1/feeds", r#"{"calendar":"default"}"#).json());
    let as_socket = json!({ "path": feed.replace("/feeds/default.ics", "/automerge") });
    assert_eq!(Client::join(&node, &as_socket).err(), Some(404));
    let socket = path(add_url(&node));
    assert_eq!(ask(&node, &format!("GET /feeds/%2F{}", &socket[1..]), &[], "").status, 404);
    // These are not failed logins, which would soon get 429.
    assert!((0..8).all(|_| ask(&node, "GET /automerge", &[], "").status == 400));
    let plain = ask(&node, &format!("GET {socket}"), &[], "");
    assert!(plain.status == 400 && plain.text.contains("WebSocket"), "{}", plain.text);
}

#[test]
fn changes_from_a_client_are_never_loaded() {
    let node = start();
    let url = add_url(&node);
    let mut own = AutoCommit::new();
    own.put(ROOT, "policies", "none").unwrap();
    let heads = [vec![], vec![own.save()], vec![b"not a change".to_vec()]].map(|changes| {
        let mut client = Client::join(&node, &url).unwrap();
        let mut message = own.sync().generate_sync_message(&mut sync::State::new()).unwrap();
        message.changes = changes.into();
        client.send("sync", message.encode());
        sync::Message::decode(&client.receive().unwrap().data).unwrap().heads
    });
    assert_eq!([&heads[1], &heads[2]], [&heads[0]; 2]);
}

/// Syncs a new copy, makes one change in it, and answers the node until that has been sent.
fn offer_change(node: &TestNode, url: &Value, message: &str) {
    let mut client = Client::join(node, url).unwrap();
    let mut copy = AutoCommit::new();
    let mut state = sync::State::new();
    let mut is_changed = false;
    loop {
        if let Some(message) = copy.sync().generate_sync_message(&mut state) {
            let has_change = !message.changes.is_empty();
            client.send("sync", message.encode());
            if has_change {
                break;
            }
        }
        let answer = sync::Message::decode(&client.receive().unwrap().data).unwrap();
        copy.sync().receive_sync_message(&mut state, answer).unwrap();

        if !is_changed && !copy.get_heads().is_empty() {
            copy.put(ROOT, "budget", 777).unwrap();
            copy.commit_with(CommitOptions::default().with_message(message));
            is_changed = true;
        }
    }

    // The node takes messages in order, so this answer shows that it has read the change.
    client.document = "unknown".into();
    client.send("request", Vec::new());
    while client.receive().unwrap().r#type != "doc-unavailable" {}
}

#[test]
fn the_doctor_names_the_url_of_a_client_that_edits_its_copy_but_not_of_one_that_relays() {
    let node = TestNode::start();
    let office = User::office(&node);
    office.publish("A", json!({ "start_date": "2020-01-01" }));
    let [relay, editor] = ["relay", "laptop"]
        .map(|name| office.ok(&format!("POST /v1/automerge/urls?name={name}"), Value::Null));
    let finding = || {
        let checks = office.get("/v1/doctor")["checks"].take();
        let mut checks = checks.as_array().unwrap().iter();
        checks.find(|check| check["id"] == "automerge_edits").map(Value::to_string)
    };

    offer_change(&node, &relay, r#"{"policy":"A","entry":"00","office":"Denver"}"#);
    offer_change(&node, &relay, r#"{"policy":"A","merges":["00"]}"#);
    assert_eq!(finding(), None);

    offer_change(&node, &editor, "Act 12");
    let found = finding().unwrap();
    assert!(found.contains("(laptop)") && !found.contains("relay"), "{found}");

    office.ok(&format!("DELETE /v1/feeds/{}", editor["id"].as_str().unwrap()), Value::Null);
    assert_eq!(finding(), None);
}

#[test]
fn an_invalid_message_ends_its_connection() {
    let node = start();
    let url = add_url(&node);
    let with_bloom =
        |bloom: &[u8]| [&[0x42, 0, 0, 1, 0, bloom.len() as u8][..], bloom, &[0]].concat();
    for (data, code) in [
        (b"no sync message".to_vec(), Some(1002)),
        (with_bloom(&[1, 0, 7]), Some(1002)),
        (with_bloom(&[1, 8, 0xff, 0x7f, 0]), Some(1002)),
        (with_bloom(&[1, 8, 7, 0]), None),
    ] {
        let mut client = Client::join(&node, &url).unwrap();
        client.send("sync", data);
        assert_eq!(client.receive().err(), code);
    }
    let nested = [&[0xa1, 0x61, b'x'][..], &[0x81; 50_000]].concat();
    for (message, code) in [
        (Message::text("hello"), 1002),
        (Message::binary(nested), 1002),
        (Message::binary(vec![0; (4 << 20) + 1]), 1009),
    ] {
        let mut client = Client::join(&node, &url).unwrap();
        // The node may close the connection before a large message is sent.
        let _ = client.socket.send(message);
        assert_eq!(client.receive().err(), Some(code));
    }
}

#[test]
fn connections_are_limited_for_each_url_and_in_all() {
    let (node, mut clients) = (start(), Vec::new());
    for _ in 0..4 {
        let url = add_url(&node);
        clients.extend((0..32).map(|_| Client::join(&node, &url).unwrap()));
        assert_eq!(Client::join(&node, &url).err(), Some(503));
    }
    let url = add_url(&node);
    assert_eq!(Client::join(&node, &url).err(), Some(503));
    clients.pop();
    assert!((0..600).any(|_| {
        std::thread::sleep(Duration::from_millis(100));
        Client::join(&node, &url).is_ok()
    }));
}

#[test]
fn a_rejected_handshake_gets_an_error_message() {
    let node = start();
    let url = add_url(&node);
    for first in [
        json!({ "type": "join", "senderId": "app", "supportedProtocolVersions": ["2"] }),
        json!({ "type": "sync", "senderId": "app" }),
        json!("no map"),
    ] {
        let mut client = Client::open(&node, &url).unwrap();
        client
            .socket
            .send(Message::binary(cbor4ii::serde::to_vec(Vec::new(), &first).unwrap()))
            .unwrap();
        let error = client.receive().unwrap();
        assert!(error.r#type == "error" && error.message.contains("version 1"), "{first}");
        assert_eq!(client.receive().err(), Some(1002));
    }
}

#[test]
fn each_device_has_its_own_url_and_a_replacement_is_reported() {
    let node = TestNode::start();
    let office = User::office(&node);
    let [kim, lee] = ["kim", "lee"].map(|name| office.add(name, "editor"));
    let add = |user: &User<'_>, query: &str| {
        user.send(&format!("POST /v1/automerge/urls?edit=true{query}"), Value::Null)
    };
    let queries = ["", "&name=laptop", "&name=phone"];
    let urls = queries.map(|query| add(&kim, query).json());
    for (query, url) in queries.into_iter().zip(urls) {
        let others = [&lee, &office].map(|user| add(user, query).json());
        assert!(others.iter().chain([&url]).all(|url| url["warnings"].is_null()));
        assert!(Client::join(&node, &url).is_ok());
        let warnings = add(&kim, query).json()["warnings"].to_string();
        assert!(warnings.contains(url["id"].as_str().unwrap()), "{warnings}");
        assert!(Client::join(&node, &url).is_err());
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

#[test]
fn a_plain_url_opens_the_networks_document_and_the_removed_routes_name_their_successors() {
    let node = TestNode::start();
    let office = User::office(&node);
    let document = office.send("GET /v1/automerge/network", Value::Null);
    for query in ["", "?network=true", "?network=false", "?edit=true&text=false"] {
        let url = office.ok(&format!("POST /v1/automerge/urls{query}"), Value::Null);
        assert_eq!(url["document"], document.header("fasti-document"), "{query}");
    }

    let text_url = office.send("POST /v1/automerge/urls?edit=true&text=true", Value::Null);
    text_url.assert_problem(410, "document-removed", "drafts");
    let download = office.send("GET /v1/automerge", Value::Null);
    download.assert_problem(410, "document-removed", "/v1/automerge/network");
}
