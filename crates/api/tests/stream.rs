//! The event stream and the server's limits, over real connections.

#![allow(clippy::unwrap_used, reason = "a test that can't go on has failed")]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use common::{agent, json as send_json, send};
use fasti_model::command::Put;
use fasti_policy::PolicyEvent;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common;

/// A client of the stream.
struct Client {
    lines: Box<dyn Iterator<Item = std::io::Result<String>> + Send>,
    last_id: Option<u64>,
}

impl Client {
    fn open(node: &TestNode, query: &str, last_event_id: Option<u64>) -> Self {
        let mut request = agent()
            .get(format!("http://{}/v1/stream{query}", node.address))
            .header("authorization", format!("Bearer {}", TestNode::TOKEN));
        if let Some(id) = last_event_id {
            request = request.header("last-event-id", id.to_string());
        }
        let response = request.call().unwrap();
        assert_eq!(response.headers()["content-type"], "text/event-stream");
        let reader = BufReader::new(response.into_body().into_reader());
        Self { lines: Box::new(reader.lines()), last_id: last_event_id }
    }

    /// The next message about an event or an entry: its name and its data; none at the end.
    fn message(&mut self) -> Option<(String, Value)> {
        loop {
            let (name, data) = self.any_message()?;
            if name != "conflicts" {
                return Some((name, data));
            }
        }
    }

    /// What is said of conflicts next.
    fn conflicts(&mut self) -> Value {
        loop {
            let (name, data) = self.any_message().expect("the stream goes on");
            if name == "conflicts" {
                return data;
            }
        }
    }

    fn any_message(&mut self) -> Option<(String, Value)> {
        let (mut name, mut data) = (String::new(), None);
        loop {
            let line = self.lines.next()?.ok()?;
            match line.split_once(':') {
                Some(("event", text)) => name = text.trim().into(),
                Some(("data", text)) => data = Some(serde_json::from_str(text).unwrap()),
                Some(("id", text)) => self.last_id = Some(text.trim().parse().unwrap()),
                _ if line.is_empty() && data.is_some() => return data.map(|data| (name, data)),
                _ => {}
            }
        }
    }

    /// The number of the next change.
    fn entry(&mut self) -> u64 {
        loop {
            let (name, data) = self.message().expect("the stream goes on");
            if name == "entry" {
                assert_eq!(self.last_id, data["number"].as_u64());
                return data["number"].as_u64().unwrap();
            }
        }
    }
}

#[test]
fn a_follower_gets_a_change_to_a_policy_only_when_it_is_approved() {
    let node = TestNode::start();
    let office = common::user::User::office(&node);
    let mut by_default = Client::open(&node, "", None);
    let mut editor = Client::open(&node, "?version=working", None);
    let next_title = |client: &mut Client| loop {
        let (name, mut data) = client.message().expect("the stream goes on");
        if name == "event" {
            break data["event"]["title"].take();
        }
    };

    office.publish("A", json!({ "start_date": "2090-01-01", "title": "Adopted" }));
    assert_eq!([next_title(&mut by_default), next_title(&mut editor)], ["Adopted", "Adopted"]);
    office.publish(
        "B",
        json!({ "start_date": "2090-01-01", "title": "Draft", "fasti:review": "draft" }),
    );
    assert_eq!(next_title(&mut editor), "Draft");
    office.publish("A", json!({ "title": "Pending", "fasti:review": "proposal" }));
    assert_eq!(next_title(&mut editor), "Pending");

    add(&node, "mark", "Before the approval");
    let mut titles = std::iter::repeat_with(|| next_title(&mut by_default));
    assert_eq!(titles.find(|title| title != "Adopted").unwrap(), "Before the approval");
    office.add("kim", "approver").ok("POST /v1/policies/A/approve", json!({}));
    assert_eq!(titles.next().unwrap(), "Pending");
}

/// Changes that founding the network, activating its level and admitting its members took.
const FOUNDED: u64 = 6;

/// Publishes so many policies, with one change each.
fn publish(node: &TestNode, name: &str, count: usize) {
    let policy = |at| {
        let payload = json!({ "policy_id": format!("{name}{at}"), "start_date": "2024-04-01" });
        PolicyEvent::from_json(json!({ "type": "policy_start", "payload": payload })).unwrap()
    };
    for at in 0..count {
        node.ask(policy(at)).unwrap();
    }
}

fn add(node: &TestNode, uid: &str, title: &str) -> Value {
    let event = json!({ "uid": uid, "title": title, "start": "2024-04-01T00:00:00" });
    send_json(node, "POST /v1/events", &event.to_string()).json()
}

#[test]
fn every_response_with_a_conflict_has_its_passages() {
    let node = TestNode::start();
    let text = |rate: u8| json!({ "description": format!("Intro. Scope: clubs.\nRate: {rate}. Ask HR. End.") });
    send_json(&node, "POST /v1/events", r#"{"uid":"a","start":"2024-04-01T00:00:00"}"#);
    send_json(&node, "PATCH /v1/events/a", &text(5).to_string());
    let mut boston = node.boston();
    send_json(&node, "PATCH /v1/events/a", &text(6).to_string());
    send_json(&node, "PATCH /v1/events/a", r#"{"title":"Two"}"#);
    boston.patch("a", &json!({ "title": "Three", "description": text(7)["description"] }));

    let listed = send(&node, "GET /v1/conflicts", &[], "").json()["conflicts"].take();
    let [description, title] = [&listed[0], &listed[1]];
    let rate = |at: usize| {
        if description["values"][at]["name"] == "Boston" { "Rate: 7." } else { "Rate: 6." }
    };
    let passage =
        json!({ "before": "Scope: clubs.", "after": "Ask HR.", "values": [rate(0), rate(1)] });
    assert_eq!(description["passages"], json!([passage]));
    assert_eq!(description["card"]["passages"], json!([passage]));
    for (uid, expected) in [("a", &listed), ("b", &json!([]))] {
        assert_eq!(
            send(&node, &format!("GET /v1/conflicts?uid={uid}"), &[], "").json()["conflicts"],
            *expected
        );
    }
    assert_eq!((&title["path"], title.get("passages")), (&json!("title"), None));

    assert_eq!(Client::open(&node, "", None).conflicts()["changed"], listed);
    let duties = send(&node, "GET /v1/duties", &[], "").json()["duties"].take();
    assert!(
        duties.as_array().unwrap().iter().any(|duty| duty["conflict"] == *description),
        "{duties}"
    );
}

#[test]
fn conflicts_are_told_at_the_beginning_and_whenever_they_change() {
    let node = TestNode::start();
    add(&node, "a", "One");
    let mut boston = node.boston();
    let edit = |patch: &str| send_json(&node, "PATCH /v1/events/a", patch);
    edit(r#"{"title":"Two"}"#);
    boston.patch("a", &json!({ "title": "Three" }));
    let mut client = Client::open(&node, "", None);
    let told = client.conflicts();
    let title = told["open"][0].as_str().unwrap();
    assert_eq!(told["changed"][0]["path"], "title");
    // Else the other conflict would be told again, with the event's new title.
    let shown = &told["changed"][0]["title"];
    edit(r#"{"color":"red"}"#);
    boston.patch("a", &json!({ "color": "blue" }));
    let told = client.conflicts();
    assert_eq!(told["open"].as_array().unwrap().len(), 2);
    assert_eq!(told["changed"].as_array().unwrap().len(), 1, "what was told is not told again");
    let colour = told["changed"][0]["id"].as_str().unwrap();
    // An edit that changes nothing about them says nothing of them; a decision does.
    edit(r#"{"description":"D"}"#);
    let decide = |id: &str| {
        let path = format!("POST /v1/conflicts/{id}/resolve");
        let decision = json!({ "keep": shown }).to_string();
        assert_eq!(send_json(&node, &path, &decision).status, 200);
    };
    decide(title);
    assert_eq!(client.conflicts(), json!({ "open": [colour], "changed": [] }));
    // Who comes again knows what is open now, whatever was decided in between.
    drop(client);
    decide(colour);
    let mut again = Client::open(&node, "", Some(1));
    assert_eq!(again.conflicts(), json!({ "open": [], "changed": [] }));
}

#[test]
fn a_change_is_shown_as_it_stands_then_its_entry() {
    let node = TestNode::start();
    add(&node, "a", "Before");
    let mut client = Client::open(&node, "", None);
    let written = add(&node, "b", "After");
    let (name, shown) = client.message().unwrap();
    assert_eq!((name.as_str(), &shown["event"]["title"]), ("event", &"After".into()));
    for field in ["uid", "etag", "entry"] {
        assert_eq!(shown[field], written[field]);
    }
    let (name, entry) = client.message().unwrap();
    assert_eq!(name, "entry");
    assert_eq!(entry["entry"], written["entry"]);
    assert_eq!(entry["office"], json!(node.office()));
    assert_eq!((&entry["number"], &entry["uids"][0]), (&(FOUNDED + 2).into(), &"b".into()));
    assert_eq!(client.last_id, Some(FOUNDED + 2));
}

#[test]
fn a_client_resumes_where_it_was_cut_off() {
    let node = TestNode::start();
    publish(&node, "before", 1000);
    let mut cut = Client::open(&node, "?from=990", None);
    assert_eq!((cut.entry(), cut.entry()), (990, 991));
    let mut resumed = Client::open(&node, "", cut.last_id);
    // Live changes come while it still reads the disk.
    (0..5).for_each(|at| publish(&node, &format!("live{at}-"), 100));
    let last = FOUNDED + 1500;
    for number in 992..=last {
        assert_eq!(resumed.entry(), number);
    }
    // Cut off before anything happened: the first message says where that was.
    let mut idle = Client::open(&node, "", None);
    publish(&node, "after", 1);
    assert_eq!(idle.entry(), last + 1);
    // An id from another node: everything of this one, from the entry that founded the network on.
    assert_eq!(Client::open(&node, "", Some(1_000_000)).entry(), 1);
    let wrong = send(&node, "GET /v1/stream", &[("last-event-id", "x")], "");
    wrong.assert_problem(400, "malformed", "Last-Event-ID");
}

#[test]
fn a_client_is_told_where_it_begins() {
    let node = TestNode::start();
    let mut client = Client::open(&node, "", None);
    let lines: Vec<String> = client.lines.by_ref().take(2).map(Result::unwrap).collect();
    assert!(lines.contains(&format!("id: {FOUNDED}")), "{lines:?}");
    assert!(lines.contains(&"retry: 1000".into()), "{lines:?}");
}

#[test]
fn who_comes_again_hears_of_an_event_once_however_often_it_was_edited() {
    const EDITS: usize = 300;
    let node = TestNode::start();
    add(&node, "a", "One");
    add(&node, "b", "Other");
    for at in 0..EDITS {
        send_json(&node, "PATCH /v1/events/a", &json!({ "title": format!("{at}") }).to_string());
    }
    let mut client = Client::open(&node, "", Some(FOUNDED));
    let messages: Vec<_> = (0..EDITS + 4).map(|_| client.message().unwrap()).collect();
    let events = messages.iter().enumerate().filter(|it| it.1.0 == "event");
    let events: Vec<_> = events.map(|(at, it)| (at, &it.1["event"]["title"])).collect();
    // Each before the entry that changed it last.
    assert_eq!(events, [(1, &json!("Other")), (EDITS + 2, &json!(format!("{}", EDITS - 1)))]);
}

#[test]
fn a_client_that_lags_gets_everything_a_little_later() {
    /// Large ones, more than the sockets' buffers hold; and then more than there is room for among the live changes.
    const EVENTS: [u64; 2] = [150, 1100];
    let node = TestNode::start();
    let mut slow = Client::open(&node, "", None);
    let last = EVENTS[0] + EVENTS[1];
    for at in 0..last {
        let title = "x".repeat(if at < EVENTS[0] { 100_000 } else { 1 });
        let event = json!({ "title": title, "start": "2024-04-01T00:00:00" });
        let event = event.as_object().unwrap().clone();
        let condition = Default::default();
        node.ask(Put { uid: format!("e{at}"), event, condition }).unwrap();
    }
    for at in 0..last {
        let (name, shown) = slow.message().unwrap();
        assert_eq!((name.as_str(), &shown["uid"]), ("event", &json!(format!("e{at}"))));
        assert_eq!(slow.entry(), FOUNDED + 1 + at);
    }
    publish(&node, "live", 1);
    assert_eq!(slow.entry(), FOUNDED + 1 + last);
}

#[test]
fn streams_end_when_the_server_stops() {
    stop_with_an_open_stream();
}

#[test]
#[ignore = "benchmark"]
fn measure_time_to_stop_with_an_open_stream() {
    let took = stop_with_an_open_stream();
    println!("{took:?}");
    assert!(took < Duration::from_secs(4));
}

fn stop_with_an_open_stream() -> Duration {
    let mut node = TestNode::start();
    let mut client = Client::open(&node, "", None);
    publish(&node, "a", 1);
    client.entry();
    let (done, stopped) = mpsc::channel();
    let start = Instant::now();
    std::thread::spawn(move || {
        node.stop();
        done.send(()).unwrap();
    });
    // A stream that the stop timeout cuts off ends with a read error instead.
    let rest: Vec<_> = client.lines.map(|line| line.expect("the stream ends cleanly")).collect();
    client.lines = Box::new(rest.into_iter().map(Ok));
    assert!(client.message().is_none());
    stopped.recv_timeout(Duration::from_secs(60)).expect("the server stops");
    start.elapsed()
}

#[test]
fn a_head_that_never_ends_is_cut_off() {
    let node = TestNode::start();
    let mut endless = TcpStream::connect(node.address).unwrap();
    write!(endless, "GET /healthz HTTP/1.1\r\n").unwrap();
    let mut sent = 0;
    let line = [b"x: ".as_slice(), &[b'y'; 8000], b"\r\n"].concat();
    // The server answers 431 or hangs up; either way it reads no more than its limit.
    while endless.write_all(&line).is_ok() {
        sent += line.len();
        // Far more than the limit and the socket buffers together.
        assert!(sent < 256 << 20, "it reads for ever");
    }
    let mut answer = Vec::new();
    let _ = endless.read_to_end(&mut answer);
    assert_eq!(send(&node, "GET /healthz", &[], "").status, 200);
}
