//! The HTTP API over real connections, with a core behind it.

#![allow(clippy::unwrap_used, reason = "a test that can't go on has failed")]

use crate::common;

use common::{json, send};
use fasti_base::error::CommandError;
use fasti_replication::membership::ticket::Ticket;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

const START: &str =
    r#"{"type":"policy_start","payload":{"policy_id":"YSP-2024","start_date":"2024-04-01"}}"#;

#[test]
fn a_policy_is_published_and_read_back() {
    let node = TestNode::start();
    let published = json(&node, "POST /v1/publish", START);
    assert_eq!(published.status, 201);
    let written = published.json();
    assert_eq!(written["uid"], "policy-YSP-2024");
    assert_eq!(written["entry"].as_str().unwrap().len(), 64);
    assert_eq!(published.header("etag"), format!("\"{}\"", written["etag"].as_str().unwrap()));

    let read = send(&node, "GET /v1/events/policy-YSP-2024", &[], "");
    assert_eq!(read.status, 200);
    assert_eq!(read.header("content-type"), "application/jscalendar+json;type=event");
    assert_eq!(read.header("etag"), published.header("etag"));
    assert_eq!(read.json()["start"], "2024-04-01T00:00:00");

    // Again, and it is updated: 201 all the same, as publishers expect of a publication.
    let update = r#"{"type":"policy_update","payload":{"policy_id":"YSP-2024","title":"Youth"}}"#;
    assert_eq!(json(&node, "POST /v1/publish", update).status, 201);
    let unknown = r#"{"type":"policy_end","payload":{"policy_id":"X","end_date":"2024-12-31"}}"#;
    json(&node, "POST /v1/publish", unknown).assert_problem(404, "unknown-event", "policy-X");
}

#[test]
fn cloud_events_are_taken_structured_and_binary() {
    let node = TestNode::start();
    let data = r#"{"policy_id":"A","start_date":"2024-04-01"}"#;
    let event = format!(
        r#"{{"specversion":"1.0","id":"1","source":"/erp","type":"policy_start","data":{data}}}"#
    );
    for media_type in ["application/cloudevents+json; charset=utf-8", "application/json"] {
        let got = send(&node, "POST /v1/publish", &[("content-type", media_type)], &event);
        assert_eq!(got.status, 201, "{}", got.text);
    }
    let binary = [
        ("ce-specversion", "1.0"),
        ("ce-id", "2"),
        ("ce-source", "/erp"),
        ("ce-type", "policy_start"),
        ("content-type", "application/json"),
    ];
    assert_eq!(send(&node, "POST /v1/publish", &binary, data).json()["uid"], "policy-A");
    let without_id = [binary[0], binary[4]];
    send(&node, "POST /v1/publish", &without_id, data).assert_problem(422, "invalid", "id");
    assert_eq!(send(&node, "POST /v1/publish", &binary[..4], data).status, 201);
    // A foreign page can send a body without a type, but no ce- header.
    send(&node, "POST /v1/publish", &[], &event).assert_problem(415, "media-type", "no type");
}

#[test]
fn a_batch_is_published_as_far_as_it_can_be() {
    let node = TestNode::start();
    let good = json(&node, "POST /v1/publish", &format!("[{START},{START}]"));
    assert_eq!(good.status, 201);
    assert_eq!(good.json().as_array().unwrap().len(), 2);

    let update = r#"{"type":"policy_update","payload":{"policy_id":"none"}}"#;
    let mixed = format!(r#"[{{"type":"nonsense"}},{START},{update}]"#);
    let mixed = json(&node, "POST /v1/publish", &mixed);
    assert_eq!(mixed.status, 207);
    let items = mixed.json();
    let statuses: Vec<&Value> =
        items.as_array().unwrap().iter().map(|item| &item["status"]).collect();
    assert_eq!(statuses, [422, 201, 404]);
    assert_eq!(items[0]["path"], "type");
    assert_eq!(items[1]["uid"], "policy-YSP-2024");

    let batch = [("content-type", "application/cloudevents-batch+json")];
    send(&node, "POST /v1/publish", &batch, START).assert_problem(400, "malformed", "array");
    node.fail_next(CommandError::Storage("disk full".into()));
    json(&node, "POST /v1/publish", &format!("[{START}]")).assert_problem(507, "storage", "full");
}

#[test]
fn what_of_a_batch_was_published_is_told_even_if_the_disk_fills_up() {
    let node = TestNode::start();
    node.fail_after(1, CommandError::Storage("disk full".into()));
    let got = json(&node, "POST /v1/publish", &format!("[{START},{START}]"));
    assert_eq!(got.status, 207);
    let items = got.json();
    assert_eq!([&items[0]["status"], &items[1]["status"]], [201, 507]);
}

#[test]
fn lost_updates_are_refused() {
    let node = TestNode::start();
    let path = "/v1/events/retreat%2F1";
    let put = |headers: &[(&str, &str)], body: &str| {
        let json = [("content-type", "application/json")];
        send(&node, &format!("PUT {path}"), &[headers, &json].concat(), body)
    };
    let day = r#"{"start":"2024-04-01T00:00:00","title":"Retreat"}"#;
    let first = put(&[("if-none-match", "*")], day);
    assert_eq!((first.status, first.json()["uid"].clone()), (201, json!("retreat/1")));
    put(&[("if-none-match", "*")], "{}").assert_problem(412, "precondition-failed", "ETag is now");
    let etag = first.header("etag");

    let red = r#"{"start":"2024-04-01T00:00:00","title":"Retreat","color":"red"}"#;
    let second = put(&[("if-match", etag)], red);
    assert_eq!(second.status, 200);
    let stale = put(&[("if-match", etag)], "{}");
    stale.assert_problem(412, "precondition-failed", "fetch it again");
    assert_eq!(stale.json()["etag"], second.json()["etag"]);
    put(&[("if-match", "unquoted")], "{}").assert_problem(400, "malformed", "double quotes");

    let merge = [("content-type", "application/merge-patch+json"), ("if-match", "*")];
    let patched = send(&node, &format!("PATCH {path}"), &merge, r#"{"color":null}"#);
    assert_eq!(patched.status, 200);
    let none = send(&node, "PATCH /v1/events/none", &merge, "{}");
    none.assert_problem(404, "unknown-event", "none");

    let fresh = [("if-none-match", patched.header("etag"))];
    let read = send(&node, &format!("GET {path}"), &fresh, "");
    assert_eq!((read.status, read.text.as_str()), (304, ""));

    let cancelled = send(&node, &format!("DELETE {path}"), &[], "");
    assert_eq!(cancelled.status, 200);
    assert_eq!(cancelled.json()["status"], "cancelled");
    assert_eq!(cancelled.json().get("color"), None);
    send(&node, "DELETE /v1/events/none", &[], "").assert_problem(404, "unknown-event", "none");
}

#[test]
fn events_are_created_with_a_uid_of_their_own_or_a_random_one() {
    let node = TestNode::start();
    let random = json(&node, "POST /v1/events", r#"{"start":"2024-04-01T00:00:00"}"#);
    assert_eq!(random.status, 201);
    let uid = random.json()["uid"].as_str().unwrap().to_owned();
    assert_eq!(random.header("location"), format!("/v1/events/{uid}"));
    assert_eq!(send(&node, &format!("GET {}", random.header("location")), &[], "").status, 200);

    let own = r#"{"uid":"b","start":"2024-04-01T00:00:00"}"#;
    assert_eq!(json(&node, "POST /v1/events", own).status, 201);
    json(&node, "POST /v1/events", own).assert_problem(409, "exists", "PATCH");
    json(&node, "POST /v1/events", r#"{"uid":7}"#).assert_problem(422, "invalid", "uid");
}

#[test]
fn events_are_listed_in_pages() {
    let node = TestNode::start();
    for (uid, start) in
        [("a", "2024-04-01T09:00:00"), ("b", "2024-04-30T09:00:00"), ("c", "2024-06-01T00:00:00")]
    {
        json(&node, "POST /v1/events", &json!({ "uid": uid, "start": start }).to_string());
    }
    let uids = |query: &str| -> (Vec<String>, Value) {
        let page = send(&node, &format!("GET /v1/events{query}"), &[], "").json();
        let uid = |event: &Value| event["uid"].as_str().unwrap().to_owned();
        (page["events"].as_array().unwrap().iter().map(uid).collect(), page["next"].clone())
    };
    assert_eq!(uids(""), (vec!["a".into(), "b".into(), "c".into()], Value::Null));
    assert_eq!(uids("?limit=2"), (vec!["a".into(), "b".into()], json!("b")));
    assert_eq!(uids("?limit=2&after=b"), (vec!["c".into()], Value::Null));
    assert_eq!(uids("?from=2024-04-02&to=2024-04-30").0, ["b"]);
    assert_eq!(uids("?to=2024-04-30T09:00:00").0, ["a"]);
    let agenda = "GET /v1/events?expand=true&from=2024-04-30&to=2024-06-01&zone=America/Denver";
    let agenda = send(&node, agenda, &[], "").json();
    let starts: Vec<_> =
        agenda["occurrences"].as_array().unwrap().iter().map(|it| &it["start"]).collect();
    assert_eq!(starts, ["2024-04-30T09:00:00", "2024-06-01T00:00:00"]);
    assert_eq!((&agenda["events"][1]["uid"], &agenda["more"]), (&json!("c"), &json!(false)));
    for (query, words) in [
        ("?from=tomorrow", "2024-04-01"),
        ("?limit=0", "1 to 1000"),
        ("?expand=true&from=2024-04-01", "requires from and to"),
        ("?expand=true&from=2024-04-01&to=2024-04-30&limit=10001", "1 to 10000"),
        ("?zone=UTC", "expand=true"),
        ("?form=2024-04-01", "form"),
    ] {
        let got = send(&node, &format!("GET /v1/events{query}"), &[], "");
        got.assert_problem(400, "malformed", words);
    }
}

#[test]
fn nobody_comes_in_without_the_token() {
    let node = TestNode::start();
    for authorization in
        ["", "Bearer", "Bearer wrong", "Basic dGVzdC10b2tlbg==", "Bearer test-token2"]
    {
        let got = send(&node, "GET /v1/status", &[("authorization", authorization)], "");
        got.assert_problem(401, "unauthorized", "node.json");
        assert!(got.header("www-authenticate").starts_with("Bearer"));
    }
    let lower = [("authorization", "bearer test-token")];
    assert_eq!(send(&node, "GET /v1/status", &lower, "").status, 200);
    let none = [("authorization", "")];
    assert_eq!(send(&node, "GET /healthz", &none, "").status, 200);
    assert_eq!(send(&node, "GET /readyz", &none, "").status, 200);
    assert_eq!(send(&node, "GET /metrics", &none, "").status, 401);
    node.set_ready(false);
    let got = send(&node, "GET /readyz", &none, "");
    got.assert_problem(503, "not-ready", "being read");
    assert_eq!(got.header("retry-after"), "1");
}

#[test]
fn bodies_are_limited_in_type_and_size() {
    let node = TestNode::start();
    let form = [("content-type", "application/x-www-form-urlencoded")];
    for request in ["POST /v1/publish", "POST /v1/events", "PUT /v1/events/a", "PATCH /v1/events/a"]
    {
        send(&node, request, &form, START).assert_problem(415, "media-type", "application/json");
        json(&node, request, "{").assert_problem(400, "malformed", "JSON");
        let long = format!(r#"{{"title":"{}"}}"#, "x".repeat(4 << 20));
        json(&node, request, &long).assert_problem(413, "too-large", "4194304 bytes");
    }
    json(&node, "PUT /v1/events/a", "[]").assert_problem(400, "malformed", "object");
    // 400 KiB: too long for a CloudEvent, not for a batch.
    let items = vec![START; 5_000].join(",");
    assert_eq!(json(&node, "POST /v1/publish", &format!("[{items}]")).status, 201);
    let one = [("content-type", "application/cloudevents+json")];
    let got = send(&node, "POST /v1/publish", &one, &format!("[{items}]"));
    got.assert_problem(413, "too-large", "262144");
}

#[test]
fn what_the_core_refuses_is_told_with_its_remedy() {
    let node = TestNode::start();
    let expected = [
        (CommandError::Invalid { path: "start".into(), problem: "no".into() }, 422, "invalid"),
        (CommandError::TooLarge { size: 9, max: 8 }, 413, "too-large"),
        (CommandError::NotAllowed("ask an admin".into()), 403, "not-allowed"),
        (CommandError::Ticket("expired"), 403, "ticket-not-valid"),
        (CommandError::Storage("full".into()), 507, "storage"),
        (CommandError::NotYetMember("Denver".into()), 503, "not-yet-member"),
        (CommandError::Clock { ahead: 7_200_000, offices: 4 }, 503, "clock"),
        (CommandError::Unavailable("busy".into()), 503, "unavailable"),
    ];
    for (error, status, name) in expected {
        let words = error.to_string();
        node.fail_next(error);
        let got = json(&node, "PUT /v1/events/a", "{}");
        got.assert_problem(status, name, &words);
        assert_eq!(got.header("retry-after"), if status == 503 { "1" } else { "" });
    }
    send(&node, "GET /v2", &[], "").assert_problem(404, "unknown-path", "openapi");
    let got = send(&node, "DELETE /v1/status", &[], "");
    got.assert_problem(405, "method-not-allowed", "Allow");
    assert_eq!(got.header("allow"), "GET,HEAD");
}

#[test]
fn an_invitation_is_a_ticket_to_this_node() {
    let node = TestNode::start();
    let body = r#"{"name":"Reno","roles":["office","admin","office"],"ttl_s":60}"#;
    let got = json(&node, "POST /v1/invite", body);
    assert_eq!(got.status, 201);
    let ticket = Ticket::from_text(got.json()["ticket"].as_str().unwrap()).unwrap();
    assert_eq!(ticket.name, "Reno");
    assert_eq!(ticket.network, node.network());
    assert_eq!(ticket.addresses, ["/ip4/127.0.0.1/udp/4001/quic-v1"]);
    assert_eq!(got.json()["expires"], ticket.expires);
    let other = json(&node, "POST /v1/invite", body).json();
    assert_ne!(Ticket::from_text(other["ticket"].as_str().unwrap()).unwrap().id(), ticket.id());

    json(&node, "POST /v1/invite", r#"{"roles":[]}"#).assert_problem(400, "malformed", "name");
    let forever = r#"{"name":"B","ttl_s":99999999}"#;
    json(&node, "POST /v1/invite", forever).assert_problem(422, "invalid", "ttl_s");
}

#[test]
fn the_node_tells_how_it_stands() {
    let node = TestNode::start();
    let status = send(&node, "GET /v1/status", &[], "").json();
    assert_eq!(status["office"], json!(node.office()));
    assert_eq!(status["network"], json!(node.network()));
    assert_eq!(status["frontier"].as_str().unwrap().len(), 64);
    assert_eq!(status["deliveries"], json!({ "pending": 0, "dead": 0 }));
    let members = send(&node, "GET /v1/members", &[], "").json();
    let names = |list: &Value| -> Vec<Value> {
        list["members"].as_array().unwrap().iter().map(|it| it["name"].clone()).collect()
    };
    assert_eq!(names(&members), names(&status));
    let of = |name: &str| {
        let mut all = members["members"].as_array().unwrap().iter();
        all.find(|it| it["name"] == name).unwrap()
    };
    let [denver, boston, austin] = ["Denver", "Boston", "Austin"].map(of);
    assert_eq!(status["peers"], json!([austin["office"]]));
    assert_eq!((&denver["behind"], &boston["behind"]), (&json!(0), &status["entries"]));
    let linked = [denver, boston, austin].map(|it| &it["connected"]);
    assert_eq!(linked, [true, false, true]);
    let metrics = send(&node, "GET /metrics", &[], "");
    assert!(metrics.text.contains("\nfasti_events 0\n"), "{}", metrics.text);
    let entries = format!("\nfasti_entries {}\n", status["entries"]);
    assert!(metrics.text.contains(&entries), "{}", metrics.text);
}

#[test]
fn a_conflict_is_decided_once() {
    let node = TestNode::start();
    let event = r#"{"uid":"a","title":"One","start":"2024-04-01T00:00:00"}"#;
    json(&node, "POST /v1/events", event);
    let mut boston = node.boston();
    json(&node, "PATCH /v1/events/a", r#"{"title":"Two"}"#);
    boston.patch("a", &json!({ "title": "Three" }));
    let conflicts = send(&node, "GET /v1/conflicts", &[], "").json();
    let conflict = &conflicts["conflicts"][0];
    assert_eq!((&conflict["kind"], &conflict["path"]), (&json!("field"), &json!("title")));
    let names: Vec<_> = (0..2).map(|at| conflict["values"][at]["name"].as_str().unwrap()).collect();
    assert!(names.contains(&"Boston") && names.contains(&"Denver"), "{names:?}");
    let resolve = format!("POST /v1/conflicts/{}/resolve", conflict["id"].as_str().unwrap());
    json(&node, &resolve, "{}").assert_problem(422, "invalid", "keep");
    assert_eq!(json(&node, &resolve, r#"{"keep":"Two"}"#).json()["uid"], "a");
    assert_eq!(send(&node, "GET /v1/events/a", &[], "").json()["title"], "Two");
    json(&node, &resolve, r#"{"keep":null}"#).assert_problem(404, "unknown-conflict", "conflict");
}

#[test]
fn a_backup_is_streamed_to_whoever_has_the_token() {
    let node = TestNode::start();
    node.set_backup(vec![Ok(b"one ".to_vec()), Ok(b"two".to_vec())]);
    let stranger = send(&node, "GET /v1/backup", &[("authorization", "Bearer no")], "");
    stranger.assert_problem(401, "unauthorized", "the token");
    let got = send(&node, "GET /v1/backup", &[], "");
    assert_eq!((got.status, got.text.as_str()), (200, "one two"));
    send(&node, "GET /v1/backup", &[], "").assert_problem(503, "unavailable", "stopping");

    let broken = || Err(std::io::Error::other("the disk is gone"));
    node.set_backup(vec![broken()]);
    send(&node, "GET /v1/backup", &[], "").assert_problem(507, "storage", "the disk is gone");
    // What fails later breaks off, so that no client takes the answer for a whole one.
    node.set_backup(vec![Ok(b"one ".to_vec()), broken()]);
    let request = ureq::http::Request::builder()
        .uri(format!("http://{}/v1/backup", node.address))
        .header("authorization", format!("Bearer {}", TestNode::TOKEN))
        .body(())
        .unwrap();
    let read = common::agent().run(request).and_then(|mut answer| answer.body_mut().read_to_vec());
    assert!(read.is_err(), "{read:?}");
}

#[test]
fn a_path_is_refused_as_a_property_name() {
    let node = TestNode::start();
    let write = |request: &str, body: &Value| json(&node, request, &body.to_string());
    let series =
        json!({"start": "2030-03-25T09:00:00", "recurrenceRules": [{"frequency": "weekly"}]});
    assert_eq!(write("PUT /v1/events/a", &series).status, 201);
    let private = json!({"privacy": "private", "title": "Dentist"});
    let occurrence = r#"{"recurrenceOverrides": {"2030-04-01T09:00:00": ...}}"#;
    for (name, nested) in [
        ("recurrenceOverrides/2030-04-01T09:00:00", occurrence),
        ("/recurrenceOverrides/2030-04-01T09:00:00", occurrence),
        ("recurenceOverrides/2030-04-01T09:00:00", occurrence),
        (
            "recurrenceOverrides/2030-04-01T09:00:00/locations/1",
            r#"{"recurrenceOverrides": {"2030-04-01T09:00:00": {"locations/1": ...}}}"#,
        ),
        (
            "participants/a@example.org/name",
            r#"{"participants": {"a@example.org": {"name": ...}}}"#,
        ),
    ] {
        let mut whole = series.clone();
        whole[name] = private.clone();
        write("PATCH /v1/events/a", &json!({name: private})).assert_problem(422, "invalid", nested);
        write("PUT /v1/events/a", &whole).assert_problem(422, "invalid", nested);
    }
    let patch = json!({"recurrenceOverrides": {"2030-04-01T09:00:00": private}});
    assert_eq!(write("PATCH /v1/events/a?confirm=true", &patch).status, 200);
    assert_eq!(send(&node, "GET /v1/events/a", &[], "").json()["privacy"], "private");
}
