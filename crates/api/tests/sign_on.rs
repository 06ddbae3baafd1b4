//! People whom somebody else knows: an identity provider, or the proxy that they come through. Real providers are signed on with
//! in a browser: crates/web/tests/sign-on.spec.ts.

#![allow(clippy::unwrap_used, reason = "a test that can't go on has failed")]

use std::sync::{Arc, Mutex};
use std::time::Duration;

use common::{Got, ask, json, send};
use data_encoding::BASE64;
use fasti_api::{Answered, Departure, Guard, Identity, Provider};
use fasti_base::person::PersonRole;
use fasti_test_node::TestNode;
use serde_json::json;
use ureq::http::Request;

use crate::common;

const JSON: (&str, &str) = ("content-type", "application/json");
const OWN: (&str, &str) = ("sec-fetch-site", "same-origin");

/// Lets whoever it is told come back.
struct Door(Arc<Mutex<Identity>>);

impl Provider for Door {
    fn leave(&self, back: String) -> Answered<(String, Departure)> {
        let to = format!("https://login.example.org/?back={back}");
        let [state, nonce, verifier] = ["state", "nonce", "verifier"].map(str::to_owned);
        Box::pin(async { Ok((to, Departure { state, nonce, verifier })) })
    }

    fn identify(&self, _: String, code: String, left: Departure) -> Answered<Identity> {
        let who = self.0.lock().unwrap().clone();
        Box::pin(async move {
            match (code.as_str(), left.verifier.as_str()) {
                ("right", "verifier") => Ok(who),
                _ => Err("the code is wrong".into()),
            }
        })
    }
}

fn identity(subject: &str, name: &str, groups: &[&str]) -> Identity {
    let groups = groups.iter().map(|it| (*it).to_owned()).collect();
    Identity { subject: subject.into(), name: name.into(), groups, groups_unknown: false }
}

/// A node with a provider, and whom that lets in next.
fn start(change: impl FnOnce(&mut Guard)) -> (TestNode, Arc<Mutex<Identity>>) {
    let who = Arc::new(Mutex::new(identity("1", "kim", &["finance"])));
    let door = Door(Arc::clone(&who));
    let node = TestNode::start_with(|guard| {
        guard.sign_on.provider = Some(Arc::new(door));
        change(guard);
    });
    (node, who)
}

/// As a browser asks that goes wherever it is sent, but not farther than this node.
fn browse(node: &TestNode, path: &str, cookie: &str) -> Got {
    let config = ureq::config::Config::builder().http_status_as_error(false).max_redirects(0);
    let agent: ureq::Agent = config.max_redirects_will_error(false).build().into();
    let request = Request::get(format!("http://{}{path}", node.address)).header("cookie", cookie);
    let mut response = agent.run(request.body(()).unwrap()).unwrap();
    let text = response.body_mut().read_to_string().unwrap();
    Got { status: response.status().as_u16(), headers: response.headers().clone(), text }
}

/// Signs on; gives the answer, and the session's cookie if there is one.
fn sign_on(node: &TestNode) -> (Got, String) {
    let away = browse(node, "/sign-on", "");
    assert_eq!(away.status, 303, "{}", away.text);
    let back = format!("back=http://{}/sign-on/done", node.address);
    assert!(away.header("location").ends_with(&back), "{}", away.header("location"));
    let cookie = away.header("set-cookie");
    assert!(cookie.contains("HttpOnly") && cookie.contains("SameSite=Lax"), "{cookie}");
    let cookie = cookie.split(';').next().unwrap();
    let done = browse(node, "/sign-on/done?code=right&state=state", cookie);
    let session = done.header("set-cookie").split(';').next().unwrap().to_owned();
    (done, session)
}

fn role(node: &TestNode, cookie: &str) -> serde_json::Value {
    ask(node, "GET /v1/session", &[("cookie", cookie), OWN], "").json()["role"].clone()
}

fn basic(name: &str, password: &str) -> String {
    format!("Basic {}", BASE64.encode(format!("{name}:{password}").as_bytes()))
}

#[test]
fn who_signs_on_has_a_session_and_makes_passwords_that_edit_at_most() {
    let (node, _) =
        start(|it| it.sign_on.roles = [("finance".into(), PersonRole::Approver)].into());
    assert_eq!(
        ask(&node, "GET /v1/session", &[], "").json(),
        json!({"role": null, "office_name": "Denver", "sign_on": true})
    );
    let (done, cookie) = sign_on(&node);
    assert_eq!((done.status, done.header("location")), (303, "/"));
    let session = ask(&node, "GET /v1/session", &[("cookie", &cookie), OWN], "").json();
    assert_eq!((&session["role"], &session["by"]), (&json!("approver"), &json!("sign-on")));

    let with = [("cookie", &*cookie), JSON, OWN];
    let made = ask(&node, "POST /v1/passwords", &with, r#"{"label":"phone"}"#).json();
    let phone = basic("kim", made["password"].as_str().unwrap());
    let with_phone = [("authorization", &*phone), JSON];
    let told = send(&node, "GET /v1/session", &with_phone, "").json();
    assert_eq!(told["role"], "editor", "it lies in a phone");
    send(&node, "POST /v1/passwords", &with_phone, r#"{"label":"more"}"#).assert_problem(
        403,
        "sign-on-only",
        "signed in",
    );
    ask(&node, "POST /v1/passwords", &with, r#"{"label":""}"#)
        .assert_problem(422, "invalid", "label");
    let id = ask(&node, "GET /v1/passwords", &with, "").json()["passwords"][0]["id"].clone();
    let path = format!("DELETE /v1/passwords/{}", id.as_str().unwrap());
    assert_eq!(ask(&node, &path, &with, "").status, 200);
    ask(&node, &path, &with, "").assert_problem(404, "unknown-password", "not found");
    send(&node, "GET /v1/events", &with_phone, "").assert_problem(401, "unauthorized", "password");
    let records: Vec<String> = node.audited().into_iter().map(|it| it.did).collect();
    assert!(records.iter().any(|it| it == "signed in to the web UI with SSO"), "{records:?}");
}

#[test]
fn nobody_ends_what_another_browser_began() {
    let (node, _) = start(|_| ());
    for (query, cookie) in [
        ("code=right&state=state", ""),
        ("code=right&state=other", "state.nonce.verifier"),
        ("code=right", "state.nonce.verifier"),
    ] {
        let office = &node.office().to_string()[..16];
        let cookie = format!("fasti-{office}-away={cookie}");
        let done = browse(&node, &format!("/sign-on/done?{query}"), &cookie);
        assert_eq!(done.status, 400, "{query}");
        assert!(done.text.contains("try again") && done.header("set-cookie").is_empty());
    }
    let wrong =
        browse(&node, "/sign-on/done?error=access_denied&error_description=%3Cscript%3E", "");
    assert_eq!(wrong.status, 403);
    assert!(wrong.text.contains("&lt;script&gt;"), "{}", wrong.text);
}

#[test]
fn a_group_can_map_to_staff_and_app_passwords_gain_nothing() {
    let (node, who) = start(|it| {
        it.sign_on.roles =
            [("finance".into(), PersonRole::Editor), ("all".into(), PersonRole::Staff)].into();
    });
    *who.lock().unwrap() = identity("1", "kim", &["all", "finance"]);
    let (_, cookie) = sign_on(&node);
    assert_eq!(role(&node, &cookie), "editor");
    let with = [("cookie", &*cookie), JSON, OWN];
    let made = ask(&node, "POST /v1/passwords", &with, r#"{"label":"phone"}"#).json();
    let phone = basic("kim", made["password"].as_str().unwrap());

    *who.lock().unwrap() = identity("1", "kim", &["all"]);
    sign_on(&node);
    assert_eq!(role(&node, &cookie), "staff");
    let session = ask(&node, "GET /v1/session", &[("authorization", &phone)], "").json();
    assert_eq!(session["role"], "staff");
}

#[test]
fn who_is_in_no_group_any_more_is_out_everywhere() {
    let roles =
        || [("finance".to_owned(), PersonRole::Approver), ("staff".to_owned(), PersonRole::Reader)];
    let (node, who) = start(|it| it.sign_on.roles = roles().into());
    let (_, cookie) = sign_on(&node);
    let with = [("cookie", &*cookie), JSON, OWN];
    let made = ask(&node, "POST /v1/passwords", &with, r#"{"label":"phone"}"#).json();
    let phone = basic("kim", made["password"].as_str().unwrap());

    // Another name there is the same person, who keeps the one that histories have.
    *who.lock().unwrap() = identity("1", "kim.lee", &["staff"]);
    let (_, again) = sign_on(&node);
    let session = ask(&node, "GET /v1/session", &[("cookie", &again), OWN], "").json();
    assert_eq!((&session["role"], &session["name"]), (&json!("reader"), &json!("kim")));
    assert_eq!(role(&node, &cookie), "reader", "also where they signed on before");

    *who.lock().unwrap() = identity("1", "kim", &["visitors"]);
    let (refused, _) = sign_on(&node);
    assert_eq!(refused.status, 403);
    assert!(refused.text.contains("group"), "{}", refused.text);
    assert_eq!(role(&node, &cookie), json!(null));
    let with_phone = [("authorization", &*phone)];
    send(&node, "GET /v1/events", &with_phone, "").assert_problem(401, "unauthorized", "password");
}

#[test]
fn a_name_is_one_person_s() {
    let (node, who) = start(|_| ());
    json(&node, "POST /v1/users", r#"{"name":"kim","role":"operator"}"#);
    let (refused, _) = sign_on(&node);
    assert_eq!(refused.status, 409);
    assert!(refused.text.contains("fasti user rename"), "{}", refused.text);
    *who.lock().unwrap() = identity("2", "lee", &[]);
    assert_eq!(role(&node, &sign_on(&node).1), "staff");
    *who.lock().unwrap() = identity("3", "lee", &[]);
    assert_eq!(sign_on(&node).0.status, 409, "another one of this name");
}

#[test]
fn passwords_lapse_when_their_person_signs_on_no_more() {
    let (node, _) = start(|it| it.sign_on.lapse = Duration::from_secs(2));
    let (_, cookie) = sign_on(&node);
    let with = [("cookie", &*cookie), JSON, OWN];
    let made = ask(&node, "POST /v1/passwords", &with, r#"{"label":"phone"}"#).json();
    let phone = basic("kim", made["password"].as_str().unwrap());
    let read = || send(&node, "GET /v1/events", &[("authorization", &phone)], "");
    while read().status == 200 {
        std::thread::sleep(Duration::from_millis(100));
    }
    read().assert_problem(401, "lapsed", "sign in");
}

#[test]
fn only_the_proxy_names_people() {
    let node = TestNode::start_with(|guard| guard.sign_on.proxy = Some("secret".into()));
    let kim = [("remote-user", "kim"), ("remote-groups", "finance, staff")];
    let through = |more: &[(&'static str, &'static str)]| [&kim[..], more].concat();
    let told = ask(&node, "GET /v1/session", &through(&[("fasti-proxy", "secret")]), "").json();
    assert_eq!((&told["name"], &told["by"]), (&json!("kim"), &json!("proxy")));
    assert!(node.audited().iter().any(|it| it.did.contains("through the proxy")));

    ask(&node, "GET /v1/events", &kim, "").assert_problem(401, "unauthorized", "no token");
    ask(&node, "GET /v1/events", &through(&[("fasti-proxy", "guess")]), "").assert_problem(
        401,
        "unauthorized",
        "--sign-on-proxy",
    );
    let twice = through(&[("fasti-proxy", "secret"), ("remote-user", "boss")]);
    ask(&node, "GET /v1/events", &twice, "").assert_problem(400, "malformed", "must replace");

    // The proxy knows a browser again, whichever page asks.
    let event = r#"{"start":"2024-04-01T09:00:00"}"#;
    let post = |more| {
        let with = through(&[("fasti-proxy", "secret"), JSON, more]);
        ask(&node, "POST /v1/events", &with, event)
    };
    assert_eq!(post(OWN).status, 201);
    post(("sec-fetch-site", "cross-site")).assert_problem(403, "foreign-origin", "origin");
    post(("accept", "*/*")).assert_problem(403, "foreign-origin", "web UI");
}

#[test]
fn unknown_groups_keep_a_role_only_until_the_last_checked_sign_in_lapses() {
    let (node, who) = start(|settings| {
        settings.sign_on.roles = [("finance".into(), PersonRole::Approver)].into();
        settings.sign_on.lapse = Duration::from_millis(200);
    });
    assert_eq!(sign_on(&node).0.status, 303);
    *who.lock().unwrap() = Identity { groups_unknown: true, ..identity("1", "kim", &[]) };
    // Sign-ins with unknown groups must not postpone the lapse.
    let pause = || std::thread::sleep(Duration::from_millis(20));
    let refused = (0..500).map(|_| (pause(), sign_on(&node).0).1).find(|done| done.status != 303);
    assert!(refused.unwrap().text.contains("too many groups"));
    assert!(json(&node, "GET /v1/users", "").text.contains("approver"));
}
