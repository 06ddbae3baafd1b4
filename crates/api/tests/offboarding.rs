//! Account expiry, last use, and cleaning up after a departure or a leaked token.

use std::time::Duration;

use fasti_base::person::PersonRole;
use fasti_test_node::TestNode;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::common::user::User;
use crate::common::{agent, ask};

const OWN: (&str, &str) = ("sec-fetch-site", "same-origin");

fn now() -> i64 {
    Timestamp::now().as_millisecond()
}

fn add_token<'a>(by: &User<'a>, name: &str, scope: &str) -> User<'a> {
    let added = by.ok("POST /v1/tokens", json!({ "name": name, "scope": scope }));
    User { node: by.node, authorization: format!("Bearer {}", added["token"].as_str().unwrap()) }
}

/// The names of the paused subscriptions.
fn paused(operator: &User<'_>) -> Vec<String> {
    let list = operator.get("/v1/subscriptions");
    let all = list["subscriptions"].as_array().unwrap().iter();
    let paused = all.filter(|subscription| subscription["state"] == "paused");
    paused.map(|subscription| subscription["name"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn an_expiry_ends_every_kind_of_access() {
    let node = TestNode::start_with(|guard| guard.sign_on.proxy = Some("secret".into()));
    let operator = User::office(&node);
    let added = operator.ok(
        "POST /v1/users",
        json!({ "name": "dana", "role": "operator", "expires": now() + 3_600_000 }),
    );
    let login = json!({ "name": "dana", "password": added["password"] }).to_string();
    let session =
        ask(&node, "POST /v1/session", &[("content-type", "application/json"), OWN], &login);
    let cookie = [("cookie", session.header("set-cookie").split(';').next().unwrap()), OWN];
    let pair = format!("dana:{}", added["password"].as_str().unwrap());
    let dana = User {
        node: &node,
        authorization: format!("Basic {}", data_encoding::BASE64.encode(pair.as_bytes())),
    };
    let feeds = [
        dana.ok("POST /v1/me/feed", Value::Null),
        dana.ok("POST /v1/feeds", json!({ "calendar": "default" })),
    ];
    dana.ok("POST /v1/invite", json!({ "name": "Reno" }));
    let signed_on = [("fasti-proxy", "secret"), ("remote-user", "kim")];
    let are_admitted = || {
        let feed =
            |feed: &Value| ask(&node, &format!("GET {}", feed["path"].as_str().unwrap()), &[], "");
        let responses = [
            dana.send("GET /v1/me", Value::Null),
            ask(
                &node,
                "PROPFIND /dav/",
                &[("authorization", &dana.authorization), ("depth", "0")],
                "",
            ),
            ask(&node, "GET /v1/me", &cookie, ""),
            ask(&node, "GET /v1/me", &signed_on, ""),
            feed(&feeds[0]),
            feed(&feeds[1]),
        ];
        responses.map(|response| response.status < 300)
    };
    assert_eq!(are_admitted(), [true; 6]);
    operator
        .send("PATCH /v1/users/dana", json!({ "expires": now() - 1 }))
        .assert_problem(422, "invalid", "future");

    for name in ["kim", "dana"] {
        // On a busy machine, the time can pass before the request arrives.
        let expire = || {
            operator.send(&format!("PATCH /v1/users/{name}"), json!({ "expires": now() + 1000 }))
        };
        while expire().status == 422 {}
    }
    let stream = agent()
        .get(format!("http://{}/v1/stream", node.address))
        .header("authorization", &dana.authorization);
    stream.call().unwrap().body_mut().read_to_string().unwrap();
    assert_eq!(are_admitted()[..5], [false; 5]);
    let is_recorded = |record: &fasti_api::Record| {
        record.did.contains("\"dana\"") && record.did.contains("has expired")
    };
    while !node.audited().iter().any(is_recorded) {
        std::thread::sleep(Duration::from_millis(50));
    }
    assert_eq!(are_admitted(), [false; 6]);
    assert_eq!(operator.get("/v1/tickets")["tickets"], json!([]));

    let enabled = operator.ok("PATCH /v1/users/kim", json!({ "disabled": false }));
    assert_eq!(json!([enabled["disabled"], enabled["expires"]]), json!([false, null]));
    assert_eq!(are_admitted(), [false, false, false, true, false, false]);
}

#[test]
fn users_app_passwords_and_tokens_show_their_last_use() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let (ann, crm) = (operator.add("ann", "editor"), add_token(&operator, "crm", "read"));
    let times = || {
        [
            ("/v1/users", "users"),
            ("/v1/users/ann/credentials", "credentials"),
            ("/v1/tokens", "tokens"),
        ]
        .map(|(path, list)| operator.get(path)[list][0]["last_used"].as_i64())
    };
    let wrong = format!("Basic {}", data_encoding::BASE64.encode(b"ann:wrong"));
    assert_eq!(
        User { node: &node, authorization: wrong }.send("GET /v1/me", Value::Null).status,
        401
    );
    assert_eq!(times(), [None; 3]);
    for _ in 0..2 {
        let before = now();
        assert_eq!(
            ask(
                &node,
                "PROPFIND /dav/",
                &[("authorization", &ann.authorization), ("depth", "0")],
                ""
            )
            .status,
            207
        );
        crm.get("/v1/events");
        let during = before..=now();
        assert!(times().iter().all(|time| during.contains(&time.unwrap())), "{:?}", times());
    }
}

#[test]
fn disabling_a_user_pauses_their_subscriptions_and_lists_what_they_set_up() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let (dana, olga) = (operator.add("dana", "operator"), operator.add("olga", "operator"));
    for (by, name) in
        [(&dana, "hers"), (&olga, "redirected"), (&olga, "paused"), (&dana, "removed")]
    {
        // The test node delivers nothing.
        let hook = json!({ "name": name, "kind": "webhook", "callback_url": "https://hr.example.org/key", "options": { "private": true } });
        by.ok("POST /v1/subscriptions", hook);
    }
    dana.ok(
        "PATCH /v1/subscriptions/redirected",
        json!({ "kind": "webhook", "callback_url": "https://dana.example.org/" }),
    );
    dana.ok("PATCH /v1/subscriptions/paused", json!({ "paused": true }));
    olga.ok("PATCH /v1/subscriptions/hers", json!({ "name": "renamed" }));
    olga.ok("DELETE /v1/subscriptions/removed", Value::Null);
    dana.add("spare", "operator");
    olga.add("reset", "reader");
    dana.ok("POST /v1/users/reset/password", Value::Null);

    let refusal = olga.send("PATCH /v1/users/dana", json!({ "disabled": true }));
    refusal.assert_problem(409, "needs-confirmation", "dana.example.org");
    assert_eq!(refusal.json()["warning_codes"], json!(["systems_stopped", "systems_stopped"]));
    assert_eq!(paused(&olga), ["paused"]);

    let disabled = olga.ok("PATCH /v1/users/dana?confirm=true", json!({ "disabled": true }));
    assert_eq!(paused(&olga), ["paused", "redirected", "renamed"]);
    assert_eq!(olga.duties(), "repair redirected, repair renamed");
    let set_up = disabled["set_up"].as_array().unwrap();
    let names = Vec::from_iter(set_up.iter().map(|item| item["name"].as_str().unwrap()));
    assert_eq!(names, ["redirected", "renamed", "reset", "spare"]);
    let destination = set_up[1]["detail"].as_str().unwrap();
    assert!(destination.contains("private=true") && !destination.contains("key"), "{destination}");
    assert_eq!(set_up[3], json!({ "kind": "user", "name": "spare", "detail": "operator" }));
    assert!(names[2..].iter().all(|name| disabled["warnings"].to_string().contains(name)));

    // Olga has checked this one, so Dana's removal neither asks about it nor pauses it again.
    olga.ok("PATCH /v1/subscriptions/renamed", json!({ "paused": false }));
    assert_eq!(olga.ok("DELETE /v1/users/dana", Value::Null)["set_up"], json!(set_up[2..]));
    assert_eq!(paused(&olga), ["paused", "redirected"]);
    assert_eq!(olga.duties(), "repair redirected");
}

#[test]
fn a_departure_ends_the_tokens_that_the_user_created() {
    for (request, body) in [
        ("PATCH /v1/users/dana", json!({ "disabled": true })),
        ("DELETE /v1/users/dana", Value::Null),
    ] {
        let node = TestNode::start();
        let operator = User::office(&node);
        let dana = operator.add("dana", "operator");
        let olga = operator.add("olga", "operator");
        let tokens = [(&dana, "crm"), (&olga, "erp"), (&operator, "hr")]
            .map(|(by, name)| add_token(by, name, "integration"));

        olga.send(request, body.clone()).assert_problem(409, "needs-confirmation", "\"crm\"");
        dana.get("/v1/events");
        tokens[0].get("/v1/events");

        let departed = olga.ok(&format!("{request}?confirm=true"), body);
        assert_eq!(departed["expired_tokens"], json!(["crm"]));
        assert!(!departed["warnings"].to_string().contains("crm"), "{departed}");
        let statuses = tokens.map(|token| token.send("GET /v1/events", Value::Null).status);
        assert_eq!(statuses, [401, 200, 200], "{request}");

        add_token(&olga, "crm", "integration").get("/v1/events");
    }
}

#[test]
fn leaving_all_groups_ends_the_users_tokens_and_subscriptions() {
    let node = TestNode::start_with(|guard| {
        guard.sign_on.proxy = Some("secret".into());
        guard.sign_on.roles = [("it".to_owned(), PersonRole::Operator)].into();
    });
    let kim = |group| {
        let json = ("content-type", "application/json");
        [("fasti-proxy", "secret"), ("remote-user", "kim"), ("remote-groups", group), json, OWN]
    };
    let added = ask(&node, "POST /v1/tokens", &kim("it"), r#"{"name":"crm","scope":"read"}"#);
    let authorization = format!("Bearer {}", added.json()["token"].as_str().unwrap());
    let crm = User { node: &node, authorization };
    crm.get("/v1/events");
    // The test node delivers nothing.
    let hook = r#"{"name":"hers","callback_url":"https://kim.example.org/"}"#;
    assert_eq!(ask(&node, "POST /v1/subscriptions", &kim("it"), hook).status, 201);

    assert_eq!(ask(&node, "GET /v1/me", &kim("alumni"), "").status, 403);
    assert_eq!(crm.send("GET /v1/events", Value::Null).status, 401);
    assert_eq!(paused(&User::office(&node)), ["hers"]);
}

#[test]
fn a_leaked_token_is_traced_and_undone_under_either_name() {
    for scope in ["publisher", "integration"] {
        let node = TestNode::start();
        let operator = User::office(&node);
        let leaked = add_token(&operator, "pb", scope);
        let author = if scope == "publisher" { "publisher:pb" } else { "token:pb" };
        let policy = json!({ "type": "policy_start", "payload": { "policy_id": "P", "start_date": "2130-01-01" } });
        leaked.ok("POST /v1/publish", policy);
        node.audited();
        for path in [
            "/v1/events",
            "/v1/events/policy-P",
            "/v1/report",
            "/v1/automerge/network",
            "/v1/events",
        ] {
            assert_eq!(leaked.send(&format!("GET {path}"), Value::Null).status, 200);
        }
        operator.ok("DELETE /v1/tokens/token:pb", Value::Null);
        assert_eq!(leaked.send("GET /v1/status", Value::Null).status, 401);
        let records =
            node.audited().into_iter().filter(|record| record.person.as_deref() == Some(author));
        assert_eq!(
            Vec::from_iter(records.map(|record| record.request)),
            ["GET /v1/events", "GET /v1/report", "GET /v1/automerge/network", "GET /v1/status"]
        );
        for name in ["token:pb", "publisher:pb"] {
            let undo = json!({ "person": name, "since": "2020-01-01T00:00:00Z", "preview": true });
            assert_eq!(
                operator.ok("POST /v1/undo", undo)["events"][0]["uid"],
                "policy-P",
                "{name}"
            );
            assert_eq!(
                operator.get(&format!("/v1/records?person={name}"))["records"][0]["person"],
                author
            );
        }
    }
}
