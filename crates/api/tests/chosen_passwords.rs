//! Passwords that users choose for the web UI.

use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{Got, ask, json};

const JSON: (&str, &str) = ("content-type", "application/json");
const OWN: (&str, &str) = ("sec-fetch-site", "same-origin");
const CHOSEN: &str = "seven green teapots";

fn add_ann(node: &TestNode) -> String {
    password_in(&json(node, "POST /v1/users", r#"{"name":"ann","role":"approver"}"#))
}

fn password_in(response: &Got) -> String {
    response.json()["password"].as_str().unwrap().to_owned()
}

fn sign_in(node: &TestNode, password: &str) -> Got {
    let body = json!({ "name": "ann", "password": password }).to_string();
    ask(node, "POST /v1/session", &[JSON, OWN], &body)
}

#[track_caller]
fn cookie_in(response: &Got) -> String {
    assert!(response.status < 300, "{}", response.text);
    response.header("set-cookie").split(';').next().unwrap().to_owned()
}

fn in_session(node: &TestNode, cookie: &str, request: &str, body: &str) -> Got {
    ask(node, request, &[("cookie", cookie), JSON, OWN], body)
}

fn change(node: &TestNode, cookie: &str, current: &str, new: &str) -> Got {
    let body = json!({ "current": current, "new": new }).to_string();
    in_session(node, cookie, "PUT /v1/me/password", &body)
}

/// Returns the cookie of the new session.
fn choose(node: &TestNode, generated: &str) -> String {
    cookie_in(&change(node, &cookie_in(&sign_in(node, generated)), generated, CHOSEN))
}

fn session_role(node: &TestNode, cookie: &str) -> Value {
    in_session(node, cookie, "GET /v1/session", "").json()["role"].clone()
}

fn basic_role(node: &TestNode, password: &str) -> Value {
    let basic = format!("Basic {}", BASE64.encode(format!("ann:{password}").as_bytes()));
    ask(node, "GET /v1/session", &[("authorization", &basic)], "").json()["role"].clone()
}

#[test]
fn a_chosen_password_is_for_the_web_ui_and_the_generated_one_is_left_for_apps() {
    let node = TestNode::start();
    let generated = add_ann(&node);
    let elsewhere = cookie_in(&sign_in(&node, &generated));
    let cookie = choose(&node, &generated);
    assert_eq!(session_role(&node, &cookie), "approver");
    assert_eq!(session_role(&node, &elsewhere), Value::Null);
    assert_eq!(in_session(&node, &cookie, "GET /v1/me", "").json()["has_chosen_password"], true);

    assert_eq!(sign_in(&node, &generated).status, 401);
    assert_eq!(sign_in(&node, &CHOSEN.to_uppercase()).status, 401);
    assert_eq!(basic_role(&node, CHOSEN), Value::Null);
    assert_eq!(basic_role(&node, &generated), "editor");

    let elsewhere = cookie_in(&sign_in(&node, CHOSEN));
    let cookie = cookie_in(&change(&node, &cookie, CHOSEN, "eight blue saucers"));
    assert_eq!(session_role(&node, &cookie), "approver");
    assert_eq!(session_role(&node, &elsewhere), Value::Null);
    assert_eq!(sign_in(&node, CHOSEN).status, 401);
}

#[test]
fn a_change_needs_the_current_password_and_a_long_new_one() {
    let node = TestNode::start();
    let generated = add_ann(&node);
    let cookie = cookie_in(&sign_in(&node, &generated));
    change(&node, &cookie, "wrong", CHOSEN).assert_problem(403, "wrong-password", "incorrect");
    for new in ["é".repeat(14), "x".repeat(257), generated.clone()] {
        change(&node, &cookie, &generated, &new).assert_problem(422, "invalid", "15 to 256");
    }
    let body = json!({ "current": "", "new": CHOSEN }).to_string();
    json(&node, "PUT /v1/me/password", &body).assert_problem(403, "people-only", "token");

    // An app password cannot replace the chosen one.
    let cookie = choose(&node, &generated);
    assert_eq!(change(&node, &cookie, &generated, "eight blue saucers").status, 403);
}

#[test]
fn app_passwords_are_replaced_after_choosing_a_password() {
    let node = TestNode::start();
    let generated = add_ann(&node);
    let add =
        |cookie: &str| in_session(&node, cookie, "POST /v1/passwords", r#"{"label":"phone"}"#);
    add(&cookie_in(&sign_in(&node, &generated))).assert_problem(403, "sign-on-only", "change");
    let cookie = choose(&node, &generated);
    let first = in_session(&node, &cookie, "GET /v1/passwords", "").json();
    let phone = password_in(&add(&cookie));
    let revoke = format!("DELETE /v1/passwords/{}", first["passwords"][0]["id"].as_str().unwrap());
    assert_eq!(in_session(&node, &cookie, &revoke, "").status, 200);
    assert_eq!(basic_role(&node, &generated), Value::Null);
    assert_eq!(basic_role(&node, &phone), "editor");
    assert_eq!(session_role(&node, &cookie), "approver");
}

#[test]
fn a_reset_or_removal_ends_the_chosen_password() {
    let node = TestNode::start();
    let cookie = choose(&node, &add_ann(&node));
    let generated = password_in(&json(&node, "POST /v1/users/ann/password", ""));
    assert_eq!(session_role(&node, &cookie), Value::Null);
    assert_eq!(sign_in(&node, CHOSEN).status, 401);
    assert_eq!(basic_role(&node, &generated), "approver");

    let cookie = choose(&node, &generated);
    assert_eq!(json(&node, "DELETE /v1/users/ann", "").status, 200);
    add_ann(&node);
    assert_eq!(session_role(&node, &cookie), Value::Null);
    assert_eq!(sign_in(&node, CHOSEN).status, 401);
}

#[test]
fn after_wrong_guesses_even_the_right_password_has_to_wait() {
    let node = TestNode::start();
    let generated = add_ann(&node);
    let cookie = choose(&node, &generated);
    // The delay can end just before the right password arrives, which starts the count again.
    let refusal = (0..5).find_map(|_| {
        let is_throttled = |_: &u32| sign_in(&node, "wrong").text.contains("for this user");
        assert!((0..20).find(is_throttled).is_some_and(|guesses| guesses >= 5));
        Some(sign_in(&node, CHOSEN)).filter(|response| response.status != 201)
    });
    let refusal = refusal.unwrap();
    refusal.assert_problem(429, "too-many-attempts", "for this user");
    assert!(refusal.header("retry-after").parse::<u64>().unwrap() > 0);
    assert_eq!(session_role(&node, &cookie), "approver");
    assert_eq!(basic_role(&node, &generated), "editor");
}
