//! Editing users, and ending their credentials.

use std::time::Duration;

use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{Got, agent, ask, json};

const JSON: (&str, &str) = ("content-type", "application/json");
const OWN: (&str, &str) = ("sec-fetch-site", "same-origin");

#[track_caller]
fn ok(node: &TestNode, request: &str, body: &str) -> Value {
    let got = json(node, request, body);
    assert!(got.status < 300, "{request}: {}", got.text);
    got.json()
}

fn through_proxy(node: &TestNode, name: &str, request: &str, body: &str) -> Got {
    ask(node, request, &[("fasti-proxy", "secret"), ("remote-user", name), JSON, OWN], body)
}

fn open_stream(node: &TestNode, headers: &[(&str, &str)]) -> ureq::Body {
    let request = agent().get(format!("http://{}/v1/stream", node.address));
    let response = headers
        .iter()
        .fold(request, |request, (name, value)| request.header(*name, *value))
        .call()
        .unwrap();
    assert_eq!(response.status(), 200);
    response.into_body()
}

fn feed_status(node: &TestNode, feed: &Value) -> u16 {
    ask(node, &format!("GET {}", feed["path"].as_str().unwrap()), &[], "").status
}

#[test]
fn every_credential_is_listed_and_ends_by_revocation_disabling_or_removal() {
    let node = TestNode::start();
    for name in ["revoked", "disabled", "removed"] {
        let added =
            ok(&node, "POST /v1/users", &json!({ "name": name, "role": "operator" }).to_string());
        let password = added["password"].as_str().unwrap();
        let basic = format!("Basic {}", BASE64.encode(format!("{name}:{password}").as_bytes()));
        let send = |request, body| ask(&node, request, &[("authorization", &basic), JSON], body);
        let session = ask(
            &node,
            "POST /v1/session",
            &[JSON, OWN],
            &json!({ "name": name, "password": password }).to_string(),
        );
        let cookie = session.header("set-cookie").split(';').next().unwrap();
        let feeds = [
            send("POST /v1/me/feed", "").json(),
            send("POST /v1/feeds", r#"{"calendar":"default"}"#).json(),
        ];
        send("POST /v1/invite", r#"{"name":"Reno"}"#);
        let mut stream = open_stream(&node, &[("authorization", &basic)]);
        let listed =
            ok(&node, &format!("GET /v1/users/{name}/credentials"), "")["credentials"].take();
        let listed = listed.as_array().unwrap();
        let kinds: Vec<&str> = listed.iter().map(|one| one["kind"].as_str().unwrap()).collect();
        assert_eq!(kinds, ["feed", "feed", "password", "session", "stream", "ticket"]);
        let revoke = |one: &Value| {
            drop(ok(&node, &format!("DELETE /v1/credentials/{}", one["id"].as_str().unwrap()), ""));
        };
        match name {
            "revoked" => listed.iter().filter(|one| one["kind"] != "password").for_each(revoke),
            "disabled" => drop(ok(&node, "PATCH /v1/users/disabled", r#"{"disabled":true}"#)),
            _ => drop(ok(&node, "DELETE /v1/users/removed", "")),
        }
        assert!(node.audited().last().unwrap().did.contains("ticket-"));
        stream.read_to_string().unwrap();
        assert_eq!(ask(&node, "GET /v1/me", &[("cookie", cookie), OWN], "").status, 401);
        assert!(feeds.iter().all(|feed| [404, 429].contains(&feed_status(&node, feed))));
        assert_eq!(ok(&node, "GET /v1/tickets", "")["tickets"], json!([]));
        assert_eq!(send("GET /v1/me", "").status == 200, name == "revoked");
    }
}

#[test]
fn a_lapse_ends_streams_and_feeds_and_so_does_a_password_reset() {
    for lapse in [2, 3600].map(Duration::from_secs) {
        let node = TestNode::start_with(|guard| {
            (guard.sign_on.proxy, guard.sign_on.lapse) = (Some("secret".into()), lapse);
        });
        let mut stream = open_stream(&node, &[("fasti-proxy", "secret"), ("remote-user", "kim")]);
        let feed = through_proxy(&node, "kim", "POST /v1/me/feed", "").json();
        if lapse.as_secs() > 2 {
            assert_eq!(feed_status(&node, &feed), 200);
            ok(&node, "POST /v1/users/kim/password", "");
        }
        stream.read_to_string().unwrap();
        assert_eq!(feed_status(&node, &feed), 404);
    }
}

#[test]
fn another_spelling_evades_neither_four_eyes_nor_a_block_and_removal_raises_no_role() {
    let node = TestNode::start_with(|guard| guard.sign_on.proxy = Some("secret".into()));
    let policy = r#"{"type":"policy_start","payload":{"policy_id":"P","start_date":"2036-04-01"}}"#;
    through_proxy(&node, "Kim", "GET /v1/me", "");
    ok(&node, "PATCH /v1/users/Kim", r#"{"role":"editor"}"#);
    assert_eq!(through_proxy(&node, "Kim", "POST /v1/publish", policy).status, 201);
    for (name, status) in [("kim", 403), ("lee", 200)] {
        through_proxy(&node, name, "GET /v1/me", "");
        ok(&node, &format!("PATCH /v1/users/{name}"), r#"{"role":"approver"}"#);
        assert_eq!(through_proxy(&node, name, "POST /v1/policies/P/approve", "{}").status, status);
    }
    ok(&node, "PATCH /v1/users/lee", r#"{"disabled":true,"role":"reader","name":"former"}"#);
    for name in ["lee", "LEE"] {
        through_proxy(&node, name, "GET /v1/me", "").assert_problem(403, "disabled", "enable");
    }
    ok(&node, "DELETE /v1/users/former", "");
    ok(&node, "PATCH /v1/users/former", r#"{"disabled":false}"#);
    assert_eq!(through_proxy(&node, "lee", "GET /v1/session", "").json()["role"], "reader");
}

#[test]
fn a_removed_user_cannot_sign_on_until_enabled() {
    let node = TestNode::start_with(|guard| guard.sign_on.proxy = Some("secret".into()));
    assert_eq!(through_proxy(&node, "kim", "GET /v1/me", "").status, 200);
    assert_eq!(ok(&node, "DELETE /v1/users/kim", "")["warnings"], json!([]));
    for name in ["kim", "Kim"] {
        through_proxy(&node, name, "GET /v1/me", "").assert_problem(403, "disabled", "removed");
    }

    let promotion = json(&node, "PATCH /v1/users/kim", r#"{"disabled":false,"role":"editor"}"#);
    promotion.assert_problem(422, "invalid", "only be enabled");
    ok(&node, "PATCH /v1/users/kim", r#"{"disabled":false}"#);
    assert_eq!(through_proxy(&node, "kim", "GET /v1/session", "").json()["role"], "staff");
}

#[test]
fn a_new_user_is_staff_and_cannot_publish() {
    let node = TestNode::start_with(|guard| guard.sign_on.proxy = Some("secret".into()));
    let added = ok(&node, "POST /v1/users", r#"{"name":"intern"}"#);
    let signed_on = through_proxy(&node, "kim", "GET /v1/session", "").json();
    assert_eq!([&added["role"], &signed_on["role"]], ["staff", "staff"]);

    let policy = r#"{"type":"policy_start","payload":{"policy_id":"P","start_date":"2036-04-01"}}"#;
    assert_eq!(through_proxy(&node, "kim", "POST /v1/publish", policy).status, 403);
}

#[test]
fn a_refused_edit_changes_nothing() {
    let node = TestNode::start();
    ok(&node, "POST /v1/users", r#"{"name":"ann","role":"editor","addresses":["ann@a.example"]}"#);
    ok(&node, "POST /v1/users", r#"{"name":"bob","role":"reader"}"#);
    let before = ok(&node, "GET /v1/users", "");
    for (body, status) in [
        (json!({}), 422),
        (json!({ "name": "" }), 422),
        (json!({ "name": "ann" }), 409),
        (json!({ "name": "rob", "addresses": ["ANN@a.example"] }), 409),
        (json!({ "addresses": ["ann@denver.fasti.invalid"], "reuse_addresses": true }), 409),
        (json!({ "addresses": ["ann@a.example", "bob"], "reuse_addresses": true }), 422),
        (json!({ "addresses": ["a@a.example, b@a.example"] }), 422),
        (json!({ "addresses": ["room@fasti.invalid"] }), 422),
    ] {
        assert_eq!(json(&node, "PATCH /v1/users/bob", &body.to_string()).status, status, "{body}");
    }
    for to in ["ann", "bob", "nobody@a.example"] {
        assert_eq!(
            json(&node, "POST /v1/users/ann/hand-over", &json!({ "to": to }).to_string()).status,
            422,
            "{to}"
        );
    }
    assert_eq!(ok(&node, "GET /v1/users", ""), before);
}

#[test]
fn a_hand_over_covers_every_upcoming_event_that_the_user_created() {
    let node = TestNode::start_with(|guard| guard.sign_on.proxy = Some("secret".into()));
    let send = |name, request: &str, body: &Value| {
        let got = through_proxy(&node, name, request, &body.to_string());
        assert!(got.status < 300, "{request}: {}", got.text);
        got.json()
    };
    for name in ["dana", "sam"] {
        through_proxy(&node, name, "GET /v1/me", "");
        ok(&node, &format!("PATCH /v1/users/{name}"), r#"{"role":"staff"}"#);
    }
    ok(&node, "POST /v1/resources", r#"{"name":"Room 1"}"#);
    // A series is booked only for its next occurrences.
    let now = jiff::Timestamp::now();
    let start_in = |days: i64| {
        let time = now + jiff::SignedDuration::from_hours(24 * days);
        time.strftime("%Y-%m-%dT09:00:00").to_string()
    };
    for (uid, days, field, value) in [
        ("solo", 7, "recurrenceRules", json!([{ "frequency": "weekly", "count": 4 }])),
        ("visit", 7, "replyTo", json!({ "imip": "mailto:pat@partner.example" })),
        ("past", -7, "description", json!("Ended")),
    ] {
        let start = start_in(days);
        let mut event = json!({ "uid": uid, "title": uid, "start": start, "timeZone": "Etc/UTC", "duration": "PT1H" });
        event[field] = value;
        send("dana", "POST /v1/events", &event);
    }
    send("dana", "POST /v1/bookings", &json!({ "resource": "Room 1", "uid": "solo" }));
    let is_taken = |days| {
        let event = json!({ "title": "Rival", "start": start_in(days), "timeZone": "Etc/UTC", "duration": "PT1H" });
        let booking = json!({ "resource": "Room 1", "event": event }).to_string();
        through_proxy(&node, "sam", "POST /v1/bookings", &booking).text.contains("room_taken")
    };

    let disabled = ok(&node, "PATCH /v1/users/dana", r#"{"disabled":true}"#);
    assert!(disabled["warnings"].to_string().contains("this user: 2"), "{disabled}");
    assert_eq!(through_proxy(&node, "sam", "DELETE /v1/events/solo", "").status, 403);
    let hand_over =
        || ok(&node, "POST /v1/users/dana/hand-over", r#"{"to":"sam"}"#)["events"].take();
    let events = hand_over();
    assert_eq!([&events[0]["uid"], &events[0]["outcome"]], ["solo", "transferred"], "{events}");
    assert_eq!([&events[1]["uid"], &events[1]["outcome"]], ["visit", "kept"], "{events}");
    assert!(events[1]["reason"].as_str().unwrap().contains("an editor can"), "{events}");
    assert_eq!(hand_over(), json!([events[1]]));

    assert!(is_taken(14));
    assert!(through_proxy(&node, "sam", "DELETE /v1/events/solo", "").status < 300);
    assert!(!is_taken(21));
}
