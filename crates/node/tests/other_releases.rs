//! The real binary as a client of nodes of the previous and the next release.
//!
//! A server replays the responses that release 0.8 recorded in `tests/releases`. For routes without a recording, the responses are
//! written out here as it sent them, and never produced from today's types.
#![allow(clippy::unwrap_used, reason = "a test that can't go on has failed")]

use std::fs::File;
use std::process::Command;

use axum::http::{StatusCode, Uri};
use axum::{Json, Router};
use fasti_node::NodeFile;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::runtime::Runtime;

/// 2024-04-01 00:00 UTC, in Unix milliseconds.
const APRIL_FIRST: i64 = 1_711_929_600_000;

/// A data directory whose `node.json` names a server with fixed responses.
struct ReplayedNode {
    dir: TempDir,
    _server: Runtime,
}

impl ReplayedNode {
    /// `responses` maps each path to its response, for any method and query.
    fn start(responses: Value) -> Self {
        let respond = move |uri: Uri| {
            let not_found = (StatusCode::NOT_FOUND, Json(json!({ "detail": "not found" })));
            let response = responses.get(uri.path()).cloned().map(Json).ok_or(not_found);
            async move { response }
        };
        let server = Runtime::new().unwrap();
        let listener = server.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let node = NodeFile {
            http: format!("http://{}", listener.local_addr().unwrap()),
            socket: None,
            address: None,
            certificate: None,
            token: "token".into(),
            listen: Vec::new(),
            pid: std::process::id(),
        };
        server.spawn(axum::serve(listener, Router::new().fallback(respond)).into_future());

        let dir = tempfile::tempdir().unwrap();
        node.write(dir.path()).unwrap();
        Self { dir, _server: server }
    }

    fn run(&self, command: &str) -> std::process::Output {
        let mut fasti = Command::new(env!("CARGO_BIN_EXE_fasti"));
        fasti.args(command.split(' ')).arg("--dir").arg(self.dir.path());
        fasti.env("TZ", "UTC").output().unwrap()
    }

    #[track_caller]
    fn output(&self, command: &str) -> String {
        let output = self.run(command);
        assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    #[track_caller]
    fn json(&self, command: &str) -> Value {
        serde_json::from_str(&self.output(&format!("{command} --json"))).unwrap()
    }

    /// Asserts that the command prints these words on one line, with any spaces between them.
    #[track_caller]
    fn prints(&self, command: &str, words: &str) {
        let output = self.output(command);
        let has_words =
            |line: &str| Vec::from_iter(line.split_whitespace()).join(" ").contains(words);
        assert!(output.lines().any(has_words), "{command}: no {words:?} in\n{output}");
    }
}

/// The responses of release 0.8, by path.
fn previous_responses() -> Value {
    let path = fasti_tests::tests_dir().join("releases/0.8.0.tar.gz");
    let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(File::open(path).unwrap()));
    let mut files = archive.entries().unwrap().map(Result::unwrap);
    let file = files.find(|file| file.path().unwrap().ends_with("answers.json")).unwrap();
    let mut responses: Value = serde_json::from_reader(file).unwrap();
    fill_in_unrecorded_fields(&mut responses);

    let key = "ab".repeat(32);
    responses["/v1/policies"] = json!({ "policies": [responses["/v1/policies/YSP"]] });
    responses["/v1/resources"] = json!({ "resources": [] });
    responses["/v1/users"] = json!({
        "users": [{
            "id": "24d4b96f58da6d4a8512313b", "name": "ana", "author": "ana", "authors": ["ana"],
            "addresses": [], "calendar_addresses": ["ana@denver.fasti.invalid"],
            "ambiguous": false, "disabled": false, "responsible": false,
            "expires": null, "last_used": null, "removed": null,
            "role": "editor", "added": APRIL_FIRST, "passwords": 2, "signed_on": null,
        }],
    });
    responses["/v1/status"] = json!({
        "office": key, "name": "Denver", "network": key, "frontier": key,
        "events": 5, "entries": 90, "awaited": 0, "merging": 0, "missing": 0, "unverified": 0,
        "time_zone": "Etc/UTC", "time_zone_unset": true, "private_visibility": "user",
        "level": { "active": 5, "supported": 5, "waiting_for": [] },
        "stalled_peers": [], "isolated": false, "last_contact": null, "disputes": [],
        "kept": [], "four_eyes": false, "clock": null, "peers": [], "members": [],
        "conflicts": 2, "to_decide": 2, "deferred": 0, "rejected": 0, "forks": 0, "elsewhere": 0,
        "deliveries": { "pending": 3, "dead": 0 },
        "systems": [{
            "office": key, "office_name": "Denver", "name": "Hall", "kind": "caldav", "state": "paused",
            "pending": 3, "dead": 0, "unconfirmed_since": null,
        }],
        "not_admitted": null, "not_ready": null, "catching_up": false, "backups": null,
    });
    responses
}

/// The node sends these fields, but a recording omits them because they depend on the time or the caller.
fn fill_in_unrecorded_fields(responses: &mut Value) {
    for subscription in responses["/v1/subscriptions"]["subscriptions"].as_array_mut().unwrap() {
        for counter in ["pending", "dead", "confirmed", "failed"] {
            subscription[counter] = json!(0);
        }
    }
    for conflict in responses["/v1/conflicts"]["conflicts"].as_array_mut().unwrap() {
        fill_in_conflict(conflict);
        if let Some(card) = conflict.get_mut("card") {
            fill_in_conflict(card);
        }
    }
    if let Some(terms) = responses["/v1/policies/YSP"].get_mut("terms") {
        terms["office"] = json!("Denver");
        terms["on"] = json!("2024-04-01");
    }
}

fn fill_in_conflict(conflict: &mut Value) {
    conflict["problem"] = json!("two offices disagree");
    for choice in conflict["choices"].as_array_mut().unwrap() {
        choice["may"] = json!(true);
    }
}

#[test]
fn the_responses_of_the_previous_release_are_shown() {
    let responses = previous_responses();
    let node = ReplayedNode::start(responses.clone());

    node.prints("event list", "2090-05-01 15:00 doctor confirmed doctor");
    node.prints("event show round", "when 2090-05-01 09:00 (America/Denver)");
    node.prints("event history round", "Denver description");
    node.prints("policy show YSP", "stage approved");
    node.prints("booking list", "Hall 2090-05-02 09:00 - 10:00 Visit Boston displaced");
    node.prints("conflicts", "--keep Boston Boston");
    node.prints("subscription list", "Hall paused");
    node.prints("status", "calendar 5 events, 90 entries");
    node.prints("status", "Hall Denver caldav paused 3 0");
    node.prints("user list", "ana editor 2024-04-01 00:00:00Z 2 active");

    for (command, path) in [
        ("policy show YSP", "/v1/policies/YSP"),
        ("booking list", "/v1/bookings"),
        ("conflicts", "/v1/conflicts"),
        ("subscription list", "/v1/subscriptions"),
    ] {
        assert_eq!(node.json(command), responses[path], "{command}");
    }
}

#[test]
fn unknown_fields_and_words_of_a_newer_node_are_tolerated_and_reach_programs() {
    let mut responses = previous_responses();
    let cases = [
        ("status", "/v1/status", "systems", "state"),
        ("booking list", "/v1/bookings", "bookings", "state"),
        ("subscription list", "/v1/subscriptions", "subscriptions", "state"),
        ("user list", "/v1/users", "users", "role"),
    ];
    for (_, path, list, field) in cases {
        responses[path][list][0][field] = json!("novel");
        responses[path][list][0]["later"] = json!({ "nested": [1] });
    }
    responses["/v1/conflicts"]["conflicts"][0]["kind"] = json!("novel");
    responses["/v1/events"]["events"][0]["later"] = json!(true);
    let node = ReplayedNode::start(responses.clone());

    for (command, path, ..) in cases {
        node.prints(command, "novel");
        assert_eq!(node.json(command), responses[path], "{command}");
    }
    node.prints("conflicts", "--keep Boston Boston");
    let events = node.json("event list");
    assert!(events["events"].as_array().unwrap().contains(&responses["/v1/events"]["events"][0]));
}

#[test]
fn a_response_of_the_wrong_shape_is_an_error_that_names_the_problem() {
    let node = ReplayedNode::start(json!({
        "/v1/users": { "users": "ana" },
        "/v1/feeds": { "feeds": [{ "id": "f1", "added": APRIL_FIRST }] },
        "/v1/session/link": ["/login", "/logout"],
    }));
    for (command, problem) in [
        ("user list", "invalid type: string \"ana\", expected a sequence"),
        ("feed list", "missing field `calendar`"),
        ("login", "invalid length 2"),
    ] {
        let output = node.run(command);
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(1), "{error}");
        assert!(error.starts_with("error: cannot read the node's response"), "{error}");
        assert!(error.contains(problem), "{error}");
    }
    assert_eq!(node.json("user list"), json!({ "users": "ana" }));
}
