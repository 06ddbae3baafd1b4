//! The web page and its sessions: how they begin and end, and that no other page can use them.

#![allow(clippy::unwrap_used, reason = "a test that can't go on has failed")]

use crate::common;

use std::io::{Read as _, Write as _};
use std::sync::Arc;

use common::{ask, json, send};
use fasti_test_node::TestNode;
use serde_json::json;
use tokio_rustls::rustls;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;

const JSON: (&str, &str) = ("content-type", "application/json");
const OWN: (&str, &str) = ("sec-fetch-site", "same-origin");
const START: &str =
    r#"{"type":"policy_start","payload":{"policy_id":"A","start_date":"2024-04-01"}}"#;

/// Logs in; gives the cookie as a browser sends it.
fn log_in(node: &TestNode, shown: &serde_json::Value) -> String {
    let got = ask(node, "POST /v1/session", &[JSON, OWN], &shown.to_string());
    assert_eq!(got.status, 201, "{}", got.text);
    let set = got.header("set-cookie");
    for part in ["; Path=/", "; HttpOnly", "; SameSite=Strict", "; Max-Age="] {
        assert!(set.contains(part), "{set}");
    }
    assert_eq!(got.header("cache-control"), "no-store");
    set.split(';').next().unwrap().to_owned()
}

fn ann(node: &TestNode) -> serde_json::Value {
    let got = json(node, "POST /v1/users", &json!({ "name": "ann", "role": "editor" }).to_string());
    json!({ "name": "ann", "password": got.json()["password"] })
}

fn as_whom(node: &TestNode, cookie: &str) -> serde_json::Value {
    ask(node, "GET /v1/session", &[("cookie", cookie), OWN], "").json()["role"].clone()
}

#[test]
fn a_name_signs_in_in_any_letter_case_unless_that_is_ambiguous() {
    let node = TestNode::start();
    let add = |name: &str| {
        let added =
            json(&node, "POST /v1/users", &json!({ "name": name, "role": "editor" }).to_string());
        added.json()["password"].as_str().unwrap().to_owned()
    };
    // The web UI's form and a calendar app must agree.
    let signed_in_as = |name: &str, password: &str| {
        let form = json!({ "name": name, "password": password }).to_string();
        let by_form = ask(&node, "POST /v1/session", &[JSON, OWN], &form).json()["name"].clone();
        let encoded = data_encoding::BASE64.encode(format!("{name}:{password}").as_bytes());
        let basic = format!("Basic {encoded}");
        let by_app = ask(&node, "GET /v1/session", &[("authorization", basic.as_str())], "");
        assert_eq!(by_app.json()["name"], by_form, "{name}");
        by_form
    };

    let first = add("ève");
    for typed in ["ève", "Ève", "ÈVE", "Ève "] {
        assert_eq!(signed_in_as(typed, &first), "ève");
    }
    assert!(signed_in_as("Ève", "another password").is_null());

    let second = add("Ève");
    assert_eq!(signed_in_as("ève", &first), "ève");
    assert_eq!(signed_in_as("Ève", &second), "Ève");
    assert!(signed_in_as("Ève", &first).is_null());
    assert!(signed_in_as("ÈVE", &first).is_null());
}

#[test]
fn a_person_logs_in_reads_writes_and_logs_out() {
    let node = TestNode::start();
    let ann = ann(&node);
    // Strangers learn nothing from it.
    assert_eq!(
        ask(&node, "GET /v1/session", &[], "").json(),
        json!({ "role": null, "office_name": "Denver" })
    );
    let cookie = log_in(&node, &ann);
    let session = ask(&node, "GET /v1/session", &[("cookie", &cookie)], "").json();
    assert_eq!((&session["role"], &session["name"]), (&json!("editor"), &json!("ann")));
    let with = [("cookie", &*cookie), JSON, OWN];
    assert_eq!(ask(&node, "POST /v1/publish", &with, START).status, 201);
    assert_eq!(ask(&node, "GET /v1/events/policy-A", &with, "").status, 200);
    ask(&node, "GET /v1/users", &with, "").assert_problem(403, "operator-only", "operators");
    let out = ask(&node, "DELETE /v1/session", &with, "");
    assert_eq!(out.status, 204);
    assert!(out.header("set-cookie").contains("Max-Age=0"));
    assert_eq!(as_whom(&node, &cookie), json!(null));
    ask(&node, "GET /v1/events", &with, "").assert_problem(401, "unauthorized", "node.json");
}

#[test]
fn the_operator_logs_in_with_the_token_or_a_link_that_is_good_once() {
    let node = TestNode::start();
    let cookie = log_in(&node, &json!({ "token": TestNode::TOKEN }));
    assert_eq!(as_whom(&node, &cookie), json!("operator"));
    let link = json(&node, "POST /v1/session/link", "").json();
    let code = link["path"].as_str().unwrap().strip_prefix("/#/login/").unwrap();
    let cookie = log_in(&node, &json!({ "code": code }));
    let users = ask(&node, "GET /v1/users", &[("cookie", &cookie), OWN], "");
    assert_eq!(users.status, 200);
    let again = ask(&node, "POST /v1/session", &[JSON], &json!({ "code": code }).to_string());
    again.assert_problem(401, "link-not-valid", "fasti login");
    let ann = log_in(&node, &ann(&node));
    let hers = ask(&node, "POST /v1/session/link", &[("cookie", &ann), OWN, JSON], "");
    hers.assert_problem(403, "operator-only", "operators");
}

#[test]
fn who_is_not_known_gets_no_session_and_guesses_are_counted() {
    let node = TestNode::start();
    ann(&node);
    for wrong in [json!({}), json!({ "name": "ann" }), json!({ "token": "x", "name": "ann" })] {
        let got = ask(&node, "POST /v1/session", &[JSON], &wrong.to_string());
        got.assert_problem(400, "malformed", "password");
    }
    for wrong in
        [json!({ "token": "x" }), json!({ "code": "x" }), json!({ "name": "ann", "password": "x" })]
    {
        let wrong = wrong.to_string();
        let guess = |_: &usize| ask(&node, "POST /v1/session", &[JSON], &wrong).status == 429;
        assert!((0..50).find(guess).is_some(), "nobody stops guesses of {wrong}");
    }
}

#[test]
fn a_session_ends_with_the_password_that_began_it_even_if_there_is_another() {
    let node = TestNode::start();
    let cookie = log_in(&node, &ann(&node));
    let stream = ureq::http::Request::builder()
        .uri(format!("http://{}/v1/stream", node.address))
        .header("cookie", &cookie)
        .body(())
        .unwrap();
    let mut stream = common::agent().run(stream).unwrap();
    assert_eq!(stream.status(), 200);
    assert_eq!(send(&node, "DELETE /v1/users/ann", &[], "").status, 200);
    // It ends, as otherwise this would never return.
    stream.body_mut().as_reader().read_to_end(&mut Vec::new()).unwrap();
    assert_eq!(as_whom(&node, &cookie), json!(null));
    ann(&node);
    assert_eq!(as_whom(&node, &cookie), json!(null));
}

#[test]
fn a_stream_ends_when_its_session_does() {
    let node = TestNode::start();
    let cookie = log_in(&node, &json!({ "token": TestNode::TOKEN }));
    let stream = ureq::http::Request::builder()
        .uri(format!("http://{}/v1/stream", node.address))
        .header("cookie", &cookie)
        .body(())
        .unwrap();
    let mut stream = common::agent().run(stream).unwrap();
    assert_eq!(ask(&node, "DELETE /v1/session", &[("cookie", &cookie), OWN], "").status, 204);
    stream.body_mut().as_reader().read_to_end(&mut Vec::new()).unwrap();
}

#[test]
fn another_page_can_not_use_a_session() {
    let node = TestNode::start();
    let cookie = log_in(&node, &json!({ "token": TestNode::TOKEN }));
    let here = format!("http://{}", node.address);
    let own = ("origin", &*here);
    let other = ("origin", "http://127.0.0.1:1");
    let post = |more: &[(&str, &str)]| {
        ask(&node, "POST /v1/publish", &[&[("cookie", &*cookie), JSON], more].concat(), START)
    };
    for theirs in [
        // Says nothing: no browser, or a very old one.
        &[][..],
        &[("sec-fetch-site", "none")],
        &[("sec-fetch-site", "same-site")],
        &[("sec-fetch-site", "cross-site")],
        &[other],
        &[OWN, other],
        &[("sec-fetch-site", "same-site"), own],
        &[("origin", "null")],
    ] {
        post(theirs).assert_problem(403, "foreign-origin", "web UI");
    }
    for ours in [&[OWN][..], &[own], &[OWN, own]] {
        assert_eq!(post(ours).status, 201, "{ours:?}");
    }
    let get = |more: &[(&str, &str)]| {
        ask(&node, "GET /v1/events", &[&[("cookie", &*cookie)], more].concat(), "")
    };
    for theirs in [("sec-fetch-site", "same-site"), ("sec-fetch-site", "cross-site"), other] {
        get(&[theirs]).assert_problem(403, "foreign-origin", "web UI");
    }
    for ours in [&[][..], &[OWN], &[("sec-fetch-site", "none")]] {
        assert_eq!(get(ours).status, 200, "{ours:?}");
    }
    // Nor can it log someone in.
    let shown = json!({ "token": TestNode::TOKEN }).to_string();
    for theirs in [("sec-fetch-site", "cross-site"), other] {
        let got = ask(&node, "POST /v1/session", &[JSON, theirs], &shown);
        got.assert_problem(403, "foreign-origin", "web UI");
    }
}

#[test]
fn a_proxy_with_tls_gets_a_cookie_for_tls() {
    let node = TestNode::start();
    let https = format!("https://{}", node.address);
    let headers = [JSON, ("origin", &*https)];
    let shown = json!({ "token": TestNode::TOKEN }).to_string();
    let got = ask(&node, "POST /v1/session", &headers, &shown);
    let set = got.header("set-cookie");
    assert!(set.starts_with("__Host-fasti-") && set.contains("; Secure"), "{set}");
    assert_eq!(as_whom(&node, set.split(';').next().unwrap()), json!("operator"));
}

#[test]
fn with_tls_only_a_cookie_for_tls_is_given_and_taken() {
    let rcgen::CertifiedKey { cert, signing_key } =
        rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let key = PrivateKeyDer::Pkcs8(signing_key.serialize_der().into());
    #[expect(deprecated, reason = "ring lacks post-quantum algorithms; see docs/upstream.md")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let server = rustls::ServerConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![cert.der().clone()], key)
        .unwrap();
    let mut roots = rustls::RootCertStore::empty();
    roots.add(cert.der().clone()).unwrap();
    let client = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let client = Arc::new(client);
    let node = TestNode::start_with(|guard| guard.tls = Some(Arc::new(server)));
    let say = |request: String| {
        let name = "localhost".try_into().unwrap();
        let connection = rustls::ClientConnection::new(Arc::clone(&client), name).unwrap();
        let stream = std::net::TcpStream::connect(node.address).unwrap();
        let mut stream = rustls::StreamOwned::new(connection, stream);
        stream.write_all(request.as_bytes()).unwrap();
        let mut answer = Vec::new();
        // Not every server says goodbye; what it said before counts.
        let _ = stream.read_to_end(&mut answer);
        String::from_utf8(answer).unwrap()
    };
    let shown = json!({ "token": TestNode::TOKEN }).to_string();
    let answer = say(format!(
        "POST /v1/session HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\
         content-type: application/json\r\ncontent-length: {}\r\n\r\n{shown}",
        shown.len()
    ));
    let set = answer.lines().find_map(|line| line.strip_prefix("set-cookie: ")).unwrap();
    assert!(set.starts_with("__Host-fasti-") && set.contains("; Secure"), "{set}");
    let cookie = set.split(';').next().unwrap();
    let who = |cookie: &str| {
        say(format!(
            "GET /v1/session HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncookie: {cookie}\r\n\r\n"
        ))
    };
    assert!(who(cookie).contains(r#""role":"operator""#));
    // Anybody on the way can set cookies without that mark.
    assert!(who(cookie.strip_prefix("__Host-").unwrap()).contains(r#""role":null"#));
}

#[test]
fn the_page_is_served_to_anyone_and_asked_for_again_only_if_it_changed() {
    let node = TestNode::start();
    let page = ask(&node, "GET /", &[], "");
    assert_eq!(page.status, 200);
    assert_eq!(page.header("content-type"), "text/html; charset=utf-8");
    let policy = page.header("content-security-policy");
    assert!(policy.contains("default-src 'self'") && !policy.contains("unsafe"), "{policy}");
    assert!(!page.text.contains("<style") && !page.text.contains("://"), "{}", page.text);
    for part in page.text.split(['"', '\'']).filter(|part| part.starts_with("/assets/")) {
        let file = ask(&node, &format!("GET {part}"), &[], "");
        assert_eq!(file.status, 200, "{part}");
        let fresh = [("if-none-match", file.header("etag"))];
        assert_eq!(ask(&node, &format!("GET {part}"), &fresh, "").status, 304);
        let packed = ask(&node, &format!("HEAD {part}"), &[("accept-encoding", "br, gzip")], "");
        assert_eq!(packed.header("content-encoding"), "gzip", "{part}");
    }
    ask(&node, "GET /assets/none", &[], "").assert_problem(404, "unknown-path", "none");
    // Pages within the page are behind the #: whatever else isn't there is no page.
    ask(&node, "GET /calendar", &[], "").assert_problem(404, "unknown-path", "openapi");
}

#[test]
fn a_page_that_is_not_known_is_not_asked_by_the_browser_itself() {
    let node = TestNode::start();
    let challenge = |headers: &[(&str, &str)]| {
        let got = ask(&node, "GET /v1/events", headers, "");
        assert_eq!(got.status, 401);
        got.headers
            .get_all("www-authenticate")
            .iter()
            .any(|it| it.to_str().unwrap().starts_with("Basic"))
    };
    assert!(challenge(&[]), "a calendar app needs it");
    assert!(!challenge(&[("sec-fetch-mode", "cors")]));
    assert!(!challenge(&[("x-requested-with", "fasti")]));
    let page = [JSON, ("x-requested-with", "fasti")];
    let wrong = json!({ "name": "ann", "password": "x" }).to_string();
    let got = ask(&node, "POST /v1/session", &page, &wrong);
    assert_eq!((got.status, got.header("www-authenticate")), (401, "Bearer realm=\"fasti\""));
}

#[test]
fn a_calendar_app_that_is_made_of_a_browser_is_asked_for_a_password() {
    let node = TestNode::start();
    let here = format!("http://{}", node.address);
    let challenge = |request: &str, site: &str, origin: &str| {
        let headers =
            [("sec-fetch-mode", "no-cors"), ("sec-fetch-site", site), ("origin", origin), JSON];
        let got = ask(&node, request, &headers, "");
        let all = got.headers.get_all("www-authenticate").iter();
        let is_basic = all.map(|it| it.to_str().unwrap()).any(|it| it.starts_with("Basic"));
        (got.status, is_basic)
    };
    // As Thunderbird sends it.
    for request in
        ["PROPFIND /", "PROPFIND /dav/", "GET /dav/calendars/default/1.ics", "PUT /dav/x"]
    {
        assert_eq!(challenge(request, "same-origin", &here), (401, true), "{request}");
    }
    // No page of others makes a browser ask people for their password here, and ours has a form for that.
    assert_eq!(challenge("GET /dav/", "cross-site", "https://evil.example"), (401, false));
    assert_eq!(challenge("PROPFIND /dav/", "same-site", "http://127.0.0.1:1"), (403, false));
    assert_eq!(challenge("GET /v1/events", "same-origin", &here), (401, false));
}
