//! The directory, free/busy as JSON, and password resets.

use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{self, Got};

fn add_user(node: &TestNode, name: &str) -> Value {
    common::json(node, "POST /v1/users", &json!({ "name": name, "role": "editor" }).to_string())
        .json()
}

fn ask_as(node: &TestNode, user: &Value, request: &str, body: &str) -> Got {
    let pair = format!("{}:{}", user["name"].as_str().unwrap(), user["password"].as_str().unwrap());
    let authorization = format!("Basic {}", BASE64.encode(pair.as_bytes()));
    let headers = [("authorization", &*authorization), ("content-type", "application/json")];
    common::ask(node, request, &headers, body)
}

#[test]
fn the_directory_finds_users_by_any_word() {
    let node = TestNode::start();
    let ann = add_user(&node, "Ann Lee");
    add_user(&node, "bob@example.org");
    let find = |words: &str| {
        ask_as(&node, &ann, &format!("GET /v1/people?words={words}"), "").json()["people"].clone()
    };
    let address = &ask_as(&node, &ann, "GET /v1/me", "").json()["address"];
    assert_eq!(&find("LEE+ann")[0]["address"], address);
    assert_eq!(find("example")[0]["name"], "bob@example.org");
    assert_eq!(find("").as_array().unwrap().len(), 2);
    assert_eq!(find("invalid"), json!([]));
}

#[test]
fn free_busy_gives_times_only_and_can_ignore_one_event() {
    let node = TestNode::start();
    let (ann, bob) = (add_user(&node, "ann@example.org"), add_user(&node, "bob@example.org"));
    let event = json!({
        "@type": "Event", "uid": "visit", "title": "Doctor", "privacy": "private",
        "start": "2030-04-01T09:00:00", "timeZone": "America/Denver", "duration": "PT1H",
    });
    assert_eq!(ask_as(&node, &ann, "POST /v1/events", &event.to_string()).status, 201);
    let busy = |query: &str| {
        let addresses = "addresses=Ann@example.org,stranger@example.org";
        ask_as(&node, &bob, &format!("GET /v1/people/busy?{addresses}&{query}"), "")
    };
    let day = "from=2030-04-01T00:00:00Z&to=2030-04-02T00:00:00Z";
    let period = json!({ "start": "2030-04-01T15:00:00Z", "end": "2030-04-01T16:00:00Z", "tentative": false });
    assert_eq!(
        busy(day).json(),
        json!({ "people": [{ "address": "ann@example.org", "busy": [period] }] })
    );
    assert_eq!(busy(&format!("{day}&except=visit")).json()["people"][0]["busy"], json!([]));
    for wrong in ["from=today&to=tomorrow", "from=2030-04-01T00:00:00Z&to=2040-04-01T00:00:00Z"] {
        assert_eq!(busy(wrong).status, 400, "{wrong}");
    }
}

#[test]
fn a_reset_replaces_the_password_and_keeps_the_settings() {
    let node = TestNode::start();
    let old = add_user(&node, "ann");
    assert_eq!(ask_as(&node, &old, "PATCH /v1/me", r#"{"sync_only_mine":true}"#).status, 200);
    let new = common::json(&node, "POST /v1/users/ann/password", "").json();
    assert_eq!(ask_as(&node, &new, "GET /v1/me", "").json()["sync_only_mine"], true);
    assert_eq!(ask_as(&node, &old, "GET /v1/me", "").status, 401);
    common::json(&node, "POST /v1/users/bob/password", "").assert_problem(
        404,
        "unknown-user",
        "user not found",
    );
}
