//! The Automerge WebSocket's access rules and limits. The end-to-end tests use the JavaScript client.

use std::time::Duration;

use async_tungstenite::tungstenite::Message;
use automerge::sync::{self, SyncDoc as _};
use automerge::transaction::Transactable as _;
use automerge::{AutoCommit, ROOT};
use data_encoding::BASE64;
use fasti_api::testing::TestNode;
use serde_json::{Value, json};

use crate::common::socket::Client;
use crate::common::{ask, json, send};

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
    let node = TestNode::start();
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
    let node = TestNode::start();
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
    let node = TestNode::start();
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

#[test]
fn an_invalid_message_ends_its_connection() {
    let node = TestNode::start();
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
        (Message::binary(vec![0; 257 << 10]), 1009),
    ] {
        let mut client = Client::join(&node, &url).unwrap();
        // The node may close the connection before a large message is sent.
        let _ = client.socket.send(message);
        assert_eq!(client.receive().err(), Some(code));
    }
}

#[test]
fn connections_are_limited_for_each_url_and_in_all() {
    let (node, mut clients) = (TestNode::start(), Vec::new());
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
fn too_much_history_starts_a_new_document() {
    let node = TestNode::start();
    let url = add_url(&node);
    let mut client = Client::join(&node, &url).unwrap();
    // Each version has 50 kB, and the limit is a little over 2 MiB.
    let replaced_at = (10..70).position(|version| {
        let payload = json!({ "policy_id": "A", "start_date": "2024-04-01", "rates": version.to_string().repeat(25_000) });
        let written = json(&node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }).to_string());
        assert!(written.status < 300, "{}", written.text);
        url["document"] != json(&node, "GET /v1/automerge", "").header("fasti-document")
    });
    assert!(matches!(replaced_at, Some(40..50)), "{replaced_at:?}");
    assert_eq!(client.receive().err(), Some(1012));
    assert_ne!(Client::join(&node, &url).unwrap().document, client.document);
}

#[test]
fn a_rejected_handshake_gets_an_error_message() {
    let node = TestNode::start();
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
