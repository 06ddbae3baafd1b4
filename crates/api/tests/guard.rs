//! Who gets in and who doesn't: tokens, people with app passwords, guesses, foreign pages, slow clients.

#![allow(clippy::unwrap_used, reason = "a test that can't go on has failed")]

use crate::common;

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use common::{Got, json, send};
use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::json;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;

const START: &str =
    r#"{"type":"policy_start","payload":{"policy_id":"A","start_date":"2024-04-01"}}"#;
const JSON: (&str, &str) = ("content-type", "application/json");

fn add(node: &TestNode, name: &str) -> String {
    let got = json(node, "POST /v1/users", &json!({ "name": name, "role": "editor" }).to_string());
    assert_eq!(got.status, 201, "{}", got.text);
    got.json()["password"].as_str().unwrap().to_owned()
}

fn basic(name: &str, password: &str) -> String {
    format!("Basic {}", BASE64.encode(format!("{name}:{password}").as_bytes()))
}

/// As whoever has these credentials, from an address that a proxy tells.
fn from(node: &TestNode, source: &str, request: &str, authorization: &str) -> Got {
    let headers = [("authorization", authorization), ("x-forwarded-for", source), JSON];
    send(node, request, &headers, START)
}

/// Guesses until there is a wait, and says how often that took.
fn guess_until_told_to_wait(node: &TestNode, source: &str, authorization: &str) -> usize {
    for guesses in 0..50 {
        let got = from(node, source, "GET /v1/status", authorization);
        if got.status == 429 {
            got.assert_problem(429, "too-many-attempts", "try again in");
            let wait: u64 = got.header("retry-after").parse().unwrap();
            assert!((1..=300).contains(&wait), "{wait}");
            return guesses;
        }
        got.assert_problem(401, "unauthorized", "node.json");
    }
    panic!("nobody stops guesses");
}

#[test]
fn a_person_edits_and_no_more_unless_told_otherwise() {
    let node = TestNode::start();
    let ann = basic("ann", &add(&node, "ann"));
    let as_ann = |request: &str| {
        let body = if request.starts_with("GET") { "" } else { START };
        send(&node, request, &[("authorization", &ann), JSON], body)
    };
    assert_eq!(as_ann("POST /v1/publish").status, 201);
    for path in ["events", "events/policy-A", "members", "status", "conflicts", "openapi.json"] {
        assert_eq!(as_ann(&format!("GET /v1/{path}")).status, 200, "{path}");
    }
    for request in [
        "GET /v1/users",
        "POST /v1/users",
        "DELETE /v1/users/ann",
        "POST /v1/invite",
        "PUT /v1/faults",
    ] {
        as_ann(request).assert_problem(403, "operator-only", "only operators");
    }
    let edit = |role: &str| {
        let body = json!({ "role": role }).to_string();
        json(&node, "PATCH /v1/users/ann", &body)
    };
    assert_eq!(edit("reader").json()["role"], "reader");
    as_ann("POST /v1/publish").assert_problem(403, "editor-only", "only editors");
    assert_eq!(edit("operator").status, 200);
    assert_eq!(as_ann("GET /v1/users").status, 200, "with the same password");
    edit("admin").assert_problem(400, "malformed", "approver");
    json(&node, "PATCH /v1/users/bob", r#"{"role":"reader"}"#).assert_problem(
        404,
        "unknown-user",
        "fasti user list",
    );
    let users = send(&node, "GET /v1/users", &[], "").json();
    assert_eq!(users["users"][0]["name"], "ann");
    assert!(users["users"][0]["added"].is_i64());
    let fields = Vec::from_iter(users["users"][0].as_object().unwrap().keys().cloned());
    let expected = "id name author authors addresses calendar_addresses ambiguous disabled expires last_used responsible removed role added passwords signed_on";
    assert_eq!(fields.join(" "), expected);
}

#[test]
fn people_are_approvers_if_whoever_runs_the_node_says_so() {
    let node = TestNode::start();
    let ann = json(&node, "POST /v1/users", r#"{"name":"ann","role":"approver"}"#).json();
    assert_eq!(ann["role"], "approver");
    let (ann, bob) =
        (basic("ann", ann["password"].as_str().unwrap()), basic("bob", &add(&node, "bob")));
    json(&node, "POST /v1/users", r#"{"name":"eve","role":"admin"}"#).assert_problem(
        400,
        "malformed",
        "approver",
    );
    let users = send(&node, "GET /v1/users", &[], "").json();
    let roles: Vec<_> = (0..2).map(|at| users["users"][at]["role"].clone()).collect();
    assert_eq!(roles, [json!("approver"), json!("editor")]);
    let operator = format!("Bearer {}", TestNode::TOKEN);
    for (who, role) in [(&ann, "approver"), (&bob, "editor"), (&operator, "operator")] {
        let said = send(&node, "GET /v1/session", &[("authorization", who)], "").json();
        assert_eq!((&said["role"], &said["writes"]), (&json!(role), &json!(true)), "{said}");
    }
}

/// One tap on a phone must not empty everybody's calendar, whosever phone it is.
#[test]
fn no_app_deletes_a_calendar_with_its_events() {
    let node = TestNode::start();
    let event = r#"{"start":"2030-04-01T09:00:00","fasti:calendar":"team"}"#;
    assert_eq!(json(&node, "PUT /v1/events/a", event).status, 201);
    let ann = json(&node, "POST /v1/users", r#"{"name":"ann","role":"operator"}"#).json();
    let ann = basic("ann", ann["password"].as_str().unwrap());
    let delete =
        |headers: &[(&str, &str)]| send(&node, "DELETE /dav/calendars/team/", headers, "").status;
    let status = || send(&node, "GET /v1/events/a", &[], "").json()["status"].clone();
    assert_eq!(delete(&[("authorization", &ann)]), 204);
    assert_ne!(status(), "cancelled", "it is hidden from her apps, and no more");
    assert_eq!(delete(&[]), 204, "whoever has the token means it");
    assert_eq!(status(), "cancelled");
}

#[test]
fn passwords_are_typed_as_people_type_them() {
    let node = TestNode::start();
    let (ann, zoe) = (add(&node, "ann"), add(&node, "Zoë Müller"));
    let status = |name: &str, password: &str| {
        send(&node, "GET /v1/status", &[("authorization", &basic(name, password))], "").status
    };
    assert_eq!(status("ann", &ann), 200);
    assert_eq!(status("ann", &ann.replace('-', " ").to_uppercase()), 200);
    assert_eq!(status("Zoë Müller", &zoe), 200);
    assert_eq!(status("ann", &zoe), 401);
    assert_eq!(status("Ann", &ann), 200);
    assert_eq!(status("Anne", &ann), 401);
    assert_eq!(status("", ""), 401);
}

#[test]
fn a_password_that_was_taken_back_ends_at_once() {
    let node = TestNode::start();
    let ann = basic("ann", &add(&node, "ann"));
    let bob = basic("bob", &add(&node, "bob"));
    let status = |who: &str| send(&node, "GET /v1/status", &[("authorization", who)], "").status;
    assert_eq!((status(&ann), status(&bob)), (200, 200));
    let mut stream = TcpStream::connect(node.address).unwrap();
    write!(stream, "GET /v1/stream HTTP/1.1\r\nhost: localhost\r\nauthorization: {ann}\r\n\r\n")
        .unwrap();
    let mut first = [0; 12];
    stream.read_exact(&mut first).unwrap();
    assert_eq!(&first, b"HTTP/1.1 200");

    assert_eq!(send(&node, "DELETE /v1/users/ann", &[], "").json()["name"], "ann");
    assert_eq!((status(&ann), status(&bob)), (401, 200));
    // The end of a body in chunks.
    let mut text = String::new();
    stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    while !text.ends_with("\r\n0\r\n\r\n") {
        let mut some = [0; 512];
        let length = stream.read(&mut some).unwrap();
        assert!(length > 0, "cut off: {text}");
        text.push_str(&String::from_utf8_lossy(&some[..length]));
    }

    send(&node, "DELETE /v1/users/ann", &[], "").assert_problem(404, "unknown-user", "list");
    assert_ne!(basic("ann", &add(&node, "ann")), ann);
    assert_eq!(status(&ann), 401);
}

#[test]
fn names_that_cannot_be_sent_or_are_taken_are_refused() {
    let node = TestNode::start();
    add(&node, "ann");
    json(&node, "POST /v1/users", r#"{"name":"ann","role":"editor"}"#).assert_problem(
        409,
        "exists",
        "reset-password",
    );
    for name in ["", " ann", "ann ", "a:b", "a\nb", &"a".repeat(65)] {
        let body = json!({ "name": name }).to_string();
        json(&node, "POST /v1/users", &body).assert_problem(422, "invalid", "1 to 64 bytes");
    }
    json(&node, "POST /v1/users", r#"{"name":"bob","password":"1234"}"#).assert_problem(
        400,
        "malformed",
        "password",
    );
}

#[test]
fn guesses_are_told_to_wait_and_whoever_is_right_is_not() {
    let node = TestNode::start_with(|guard| guard.behind_proxy = true);
    let ann = basic("ann", &add(&node, "ann"));
    let status = |source: &str, who: &str| from(&node, source, "GET /v1/status", who).status;

    // What was made up before the proxy's own word is no other source.
    let guesses =
        guess_until_told_to_wait(&node, "198.51.100.7, 203.0.113.9", &basic("ann", "guess"));
    assert!(guesses >= 5, "people mistype: {guesses}");
    for wrong in [basic("ann", "guess"), basic("nobody", "guess"), "Bearer guess".into()] {
        assert_eq!(status("198.51.100.8, 203.0.113.9", &wrong), 429, "{wrong}");
        assert_eq!(status("203.0.113.10", &wrong), 401, "{wrong}");
    }
    // Nobody can be locked out, by whoever shares an address with them or knows their name.
    for right in [&ann, &format!("Bearer {}", TestNode::TOKEN)] {
        assert_eq!(status("203.0.113.9", right), 200);
    }
    assert!(guess_until_told_to_wait(&node, "203.0.113.40", "Bearer guess") >= 5);
}

#[test]
fn a_forwarded_address_may_have_a_port() {
    let node = TestNode::start_with(|guard| guard.behind_proxy = true);
    for (address, with_port) in
        [("203.0.113.9", "203.0.113.9:50123"), ("2001:db8::9", "[2001:db8::9]:50123")]
    {
        guess_until_told_to_wait(&node, address, "Bearer guess");
        assert_eq!(from(&node, with_port, "GET /v1/status", "Bearer guess").status, 429);
    }
}

#[test]
fn without_a_proxy_nobody_says_where_they_are() {
    let node = TestNode::start();
    guess_until_told_to_wait(&node, "203.0.113.9", "Bearer guess");
    assert_eq!(from(&node, "203.0.113.10", "GET /v1/status", "Bearer guess").status, 429);
    assert_eq!(send(&node, "GET /v1/status", &[], "").status, 200);
}

#[test]
fn a_foreign_page_changes_nothing() {
    let node = TestNode::start_with(|guard| guard.names = vec!["calendar.example.org".into()]);
    let own = format!("http://{}", node.address);
    let publish = |headers: &[(&str, &str)]| {
        send(&node, "POST /v1/publish", &[headers, &[JSON]].concat(), START)
    };
    for headers in [
        &[("origin", "https://evil.example")][..],
        &[("origin", "null")],
        &[("origin", "http://localhost:1")],
        &[("origin", "http://calendar.example.org.evil.example")],
        &[("origin", "ftp://calendar.example.org")],
        &[("sec-fetch-site", "cross-site")],
        &[("sec-fetch-site", "same-site")],
        &[("sec-fetch-site", "cross-site"), ("origin", &own)],
    ] {
        publish(headers).assert_problem(403, "foreign-origin", "--http-name");
    }
    assert_eq!(send(&node, "GET /v1/status", &[], "").json()["events"], 0);
    for headers in [
        &[("origin", own.as_str())][..],
        &[("origin", "https://calendar.example.org")],
        &[("origin", "https://CALENDAR.example.org"), ("host", "calendar.example.org")],
        &[("sec-fetch-site", "same-origin"), ("origin", &own)],
        &[("sec-fetch-site", "none")],
    ] {
        assert_eq!(publish(headers).status, 201, "{headers:?}");
    }
    // Links lead here from everywhere.
    let link = [("sec-fetch-site", "cross-site"), ("origin", "https://evil.example")];
    let got = send(&node, "GET /v1/status", &link, "");
    assert_eq!(got.status, 200);
    assert!(got.headers.keys().all(|name| !name.as_str().starts_with("access-control-")));
    let preflight = [link[1], ("access-control-request-method", "POST")];
    let got = send(&node, "OPTIONS /v1/publish", &preflight, "");
    got.assert_problem(400, "malformed", "WebHook-Request-Origin");
    assert!(got.headers.keys().all(|name| !name.as_str().starts_with("access-control-")));
}

#[test]
fn a_name_that_was_made_to_lead_here_is_refused() {
    let node = TestNode::start_with(|guard| {
        guard.names = vec!["calendar.example.org".into(), "intra:8080".into()];
    });
    let status = |host: &str| send(&node, "GET /healthz", &[("host", host)], "").status;
    for host in [
        "localhost:8377",
        "LOCALHOST",
        "127.0.0.1:1",
        "[::1]:8377",
        "calendar.example.org",
        "calendar.example.org:443",
        "intra:8080",
    ] {
        assert_eq!(status(host), 200, "{host}");
    }
    for host in ["evil.example", "localhost.evil.example:8377", "127.0.0.1.evil.example", "intra"] {
        assert_eq!(status(host), 421, "{host}");
    }
    send(&node, "GET /v1/status", &[("host", "evil.example")], "").assert_problem(
        421,
        "unknown-host",
        "--http-name",
    );
}

#[test]
fn every_answer_carries_what_browsers_need_to_know() {
    let node = TestNode::start();
    for (request, headers, status) in [
        ("GET /v1/status", &[][..], 200),
        ("GET /healthz", &[], 200),
        ("GET /nothing", &[], 404),
        ("DELETE /v1/status", &[], 405),
        ("GET /v1/status", &[("authorization", "Bearer no")], 401),
        ("GET /v1/status", &[("host", "evil.example")], 421),
    ] {
        let got = send(&node, request, headers, "");
        assert_eq!(got.status, status, "{request}");
        assert_eq!(got.header("x-content-type-options"), "nosniff", "{request}");
        assert_eq!(got.header("referrer-policy"), "no-referrer", "{request}");
        let policy = got.header("content-security-policy");
        assert!(policy.contains("default-src 'self'"), "{policy}");
        assert!(policy.contains("frame-ancestors 'none'"), "{policy}");
        if [200, 401].contains(&status) && request.contains("/v1/") {
            assert_eq!(got.header("cache-control"), "no-store", "{request}");
        }
    }
    let refused = send(&node, "GET /v1/status", &[("authorization", "")], "");
    let asked: Vec<_> = refused.headers.get_all("www-authenticate").iter().collect();
    assert_eq!(asked, ["Bearer realm=\"fasti\"", "Basic realm=\"fasti\", charset=\"UTF-8\""]);
}

/// More than there are places: they say nothing, and nobody waits for them.
#[test]
fn those_who_connect_and_say_nothing_lock_nobody_out() {
    request_past_idle_connections();
}

#[test]
#[ignore = "benchmark"]
fn measure_time_to_respond_past_idle_connections() {
    let took = request_past_idle_connections();
    println!("{took:?}");
    assert!(took < Duration::from_secs(5));
}

fn request_past_idle_connections() -> Duration {
    let node = TestNode::start();
    let silent: Vec<TcpStream> =
        (0..600).map(|_| TcpStream::connect(node.address).unwrap()).collect();
    let start = Instant::now();
    assert_eq!(send(&node, "GET /v1/status", &[], "").status, 200);
    let took = start.elapsed();
    let is_open = |stream: &&TcpStream| {
        stream.set_nonblocking(true).unwrap();
        stream.peek(&mut [0]).is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    };
    let open = silent.iter().filter(is_open).count();
    assert!(open > silent.len() / 2, "the response waited for idle connections to time out");
    took
}

/// A server with TLS: those who connect and say nothing, or nonsense, are let go.
#[test]
fn whoever_is_slow_at_tls_is_let_go() {
    stall_tls_handshakes();
}

#[test]
#[ignore = "benchmark"]
fn measure_time_to_drop_a_stalled_tls_handshake() {
    let took = stall_tls_handshakes();
    println!("{took:?}");
    assert!(took < Duration::from_secs(30));
}

fn stall_tls_handshakes() -> Duration {
    let rcgen::CertifiedKey { cert, signing_key } =
        rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let key = PrivateKeyDer::Pkcs8(signing_key.serialize_der().into());
    #[expect(deprecated, reason = "ring lacks post-quantum algorithms; see docs/upstream.md")]
    let provider = Arc::new(tokio_rustls::rustls::crypto::ring::default_provider());
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![cert.der().clone()], key)
        .unwrap();
    let node = TestNode::start_with(|guard| guard.tls = Some(Arc::new(config)));

    let mut plain = TcpStream::connect(node.address).unwrap();
    let mut silent = TcpStream::connect(node.address).unwrap();
    for stream in [&plain, &silent] {
        stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    }
    let start = Instant::now();
    write!(plain, "GET /healthz HTTP/1.1\r\nhost: localhost\r\n\r\n").unwrap();
    let mut answer = Vec::new();
    let assert_closed = |result: std::io::Result<usize>| {
        if let Err(error) = result {
            assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset, "still open");
        }
    };
    assert_closed(plain.read_to_end(&mut answer));
    assert!(!answer.starts_with(b"HTTP"), "answered in clear");
    // A record that is never finished.
    silent.write_all(&[0x16, 3, 1]).unwrap();
    assert_closed(silent.read_to_end(&mut answer));
    start.elapsed()
}

/// A request may take a minute to arrive. Whoever is shown the door meanwhile has done nothing more with it.
#[test]
fn a_request_that_was_begun_by_somebody_who_is_removed_does_nothing() {
    let node = TestNode::start();
    let ann = json(&node, "POST /v1/users", r#"{"name":"ann","role":"operator"}"#).json();
    let ann = basic("ann", ann["password"].as_str().unwrap());
    let mut stream = TcpStream::connect(node.address).unwrap();
    let body = r#"{"name":"helpdesk","role":"operator"}"#;
    write!(
        stream,
        "POST /v1/users HTTP/1.1\r\nhost: localhost\r\nauthorization: {ann}\r\nconnection: close\r\n\
         content-type: application/json\r\nexpect: 100-continue\r\ncontent-length: {}\r\n\r\n",
        body.len()
    )
    .unwrap();
    // It is let in: now somebody waits for the body.
    let mut go_on = [0; 25];
    stream.read_exact(&mut go_on).unwrap();
    assert_eq!(&go_on, b"HTTP/1.1 100 Continue\r\n\r\n");
    assert_eq!(send(&node, "DELETE /v1/users/ann", &[], "").status, 200);
    write!(stream, "{body}").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 401"), "{answer}");
    assert_eq!(send(&node, "GET /v1/users", &[], "").json()["users"], json!([]));
}
