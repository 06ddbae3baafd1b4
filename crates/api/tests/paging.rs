//! Every list can be paged and hides other users' private events, and no long list occupies the core.

use std::collections::BTreeSet;

use data_encoding::BASE64;
use fasti_api::path_segment;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{ask, json, send};

/// Routes whose responses have an array, but that describe one thing.
const NOT_LISTS: [&str; 12] = [
    "/v1/people/busy",
    "/v1/doctor",
    "/v1/status",
    "/v1/members/{office}/addresses",
    "/v1/members/{office}/removal",
    "/v1/me",
    "/v1/policies/{id}",
    "/v1/policies/{id}/compare",
    "/v1/policies/{id}/review",
    "/v1/policies/{id}/terms",
    "/v1/session",
    "/v1/subscriptions/{name}",
];

/// For each list: its route, a request that finds several items, and the field that has them.
const LISTS: &[(&str, &str, &str)] = &[
    ("/v1/import/source", "/v1/import/source?subject=events&source=plan&", "rows"),
    ("/v1/people", "/v1/people?", "people"),
    ("/v1/report/overview", "/v1/report/overview?", "policies"),
    ("/v1/events", "/v1/events?", "events"),
    ("/v1/events/{uid}/history", "/v1/events/event-0/history?", "edits"),
    ("/v1/search", "/v1/search?words=standup&", "events"),
    ("/v1/changes", "/v1/changes?", "changes"),
    ("/v1/calendars", "/v1/calendars?", "calendars"),
    ("/v1/duties", "/v1/duties?", "duties"),
    ("/v1/conflicts", "/v1/conflicts?", "conflicts"),
    ("/v1/policies", "/v1/policies?", "policies"),
    ("/v1/policies", "/v1/policies?from=2036-03-01&to=2036-05-01&", "policies"),
    ("/v1/policy-spans", "/v1/policy-spans?from=2036-03-01&to=2036-05-01&", "spans"),
    ("/v1/report", "/v1/report?", "policies"),
    ("/v1/resources", "/v1/resources?", "resources"),
    (
        "/v1/resources/{id}/free",
        "/v1/resources/Room/free?from=DAYT00:00:00Z&to=DAYT23:00:00Z&",
        "free",
    ),
    ("/v1/bookings", "/v1/bookings?", "bookings"),
    ("/v1/passwords", "/v1/passwords?", "passwords"),
    ("/v1/members/former", "/v1/members/former?", "members"),
    ("/v1/offices", "/v1/offices?", "offices"),
    ("/v1/users", "/v1/users?", "users"),
    ("/v1/users/{name}/credentials", "/v1/users/kim/credentials?", "credentials"),
    ("/v1/tickets", "/v1/tickets?", "tickets"),
    ("/v1/tokens", "/v1/tokens?", "tokens"),
    ("/v1/feeds", "/v1/feeds?", "feeds"),
    ("/v1/subscriptions", "/v1/subscriptions?", "subscriptions"),
    ("/v1/systems", "/v1/systems?", "systems"),
    ("/v1/deliveries", "/v1/deliveries?system=system-0&", "deliveries"),
    ("/v1/erasures", "/v1/erasures?", "erasures"),
    ("/v1/erasures/people", "/v1/erasures/people?", "people"),
    ("/v1/records", "/v1/records?person=pat@example.org&", "records"),
];

/// Appears only in one user's private titles and confidential UIDs.
const SECRET: &str = "interview";

/// Checked separately, before its items become former members.
const MEMBERS: &str = "/v1/members";

/// A `TestNode` makes no attempts, so tests/tests/subscriptions/attempts.rs checks this list's pages and privacy.
const ATTEMPTS: &str = "/v1/subscriptions/{name}/attempts";

/// It needs uploads, so documents.rs checks this list's pages and privacy.
const DOCUMENTS: &str = "/v1/policies/{id}/documents";

/// An operator asks it for confidential UIDs, so holds.rs checks this list's pages and privacy.
const PRIVATE_EVENTS: &str = "/v1/users/{name}/private-events";

/// A user who has signed on, as app passwords require.
const KIM: [(&str, &str); 4] = [
    ("remote-user", "kim"),
    ("fasti-proxy", "secret"),
    ("content-type", "application/json"),
    ("sec-fetch-site", "same-origin"),
];

#[track_caller]
fn write(node: &TestNode, request: &str, body: &Value) {
    let got = json(node, request, &body.to_string());
    assert!(got.status < 300, "{request}: {}", got.text);
}

#[track_caller]
fn get(node: &TestNode, path: &str) -> Value {
    get_as(node, &format!("Bearer {}", TestNode::TOKEN), path)
}

/// Returns the user's `Authorization` header.
fn add_user(node: &TestNode, name: &str, role: &str) -> String {
    let user = json(node, "POST /v1/users", &json!({ "name": name, "role": role }).to_string());
    let credentials = format!("{name}:{}", user.json()["password"].as_str().unwrap());
    format!("Basic {}", BASE64.encode(credentials.as_bytes()))
}

/// Adds confidential events that sort between the others, and a private event whose booking is displaced.
fn add_secrets(node: &TestNode, owner: &str, day: &str) {
    let write = |request: &str, body: Value| {
        let headers = [("authorization", owner), ("content-type", "application/json")];
        let got = send(node, request, &headers, &body.to_string());
        assert!(got.status < 300, "{request}: {}", got.text);
    };
    let event = |privacy: &str| {
        json!({
            "title": format!("Stand-up {SECRET}"), "privacy": privacy,
            "start": format!("{day}T10:00:00"), "duration": "PT1H", "timeZone": "Etc/UTC",
        })
    };
    for prefix in ["a", "event-0", "event-1", "event-2", "z"] {
        write(&format!("PUT /v1/events/{prefix}-{SECRET}"), event("secret"));
    }
    write(
        "POST /v1/bookings?confirm=true",
        json!({ "resource": "Room", "event": event("private") }),
    );
    write("PUT /v1/events/was-public", json!({ "start": "2036-04-01T09:00:00" }));
    write("PUT /v1/events/was-public", event("secret"));
}

#[track_caller]
fn get_as(node: &TestNode, user: &str, path: &str) -> Value {
    let user = [("authorization", user)];
    let headers = if path.starts_with("/v1/passwords") { &KIM[..] } else { &user };
    let got = ask(node, &format!("GET {path}"), headers, "");
    assert_eq!(got.status, 200, "{path}: {}", got.text);
    got.json()
}

fn publish(node: &TestNode, count: usize, title: &str) {
    let publication = |number: usize| {
        let payload = json!({ "policy_id": format!("P{number:03}"), "start_date": "2036-04-01", "title": title });
        json!({ "type": "policy_start", "payload": payload })
    };
    write(node, "POST /v1/publish", &(0..count).map(publication).collect());
}

/// The fields that identify an item. Others can depend on the time of the request.
fn identity(item: &Value) -> String {
    if item.is_array() {
        return item.to_string();
    }
    let names = [
        "id", "uid", "entry", "name", "office", "start", "number", "said", "time", "policy",
        "address",
    ];
    json!(names.map(|name| &item[name])).to_string()
}

#[track_caller]
fn assert_pages_cover(node: &TestNode, user: &str, path: &str, field: &str) {
    let get = |path: &str| {
        let page = get_as(node, user, path);
        assert!(!page.to_string().contains(SECRET), "{path}: {page}");
        page
    };
    let items = |page: &Value| Vec::from_iter(page[field].as_array().unwrap().iter().map(identity));
    let whole = get(path);
    let mut expected = items(&whole);
    assert!(expected.len() >= 2 && whole["next"].is_null(), "{path}: {whole}");
    // Three pages at most, because checking a response against the description is slow.
    let limit = expected.len().div_ceil(3);
    let (mut found, mut after) = (Vec::new(), String::new());
    loop {
        let page = get(&format!("{path}limit={limit}{after}"));
        assert!((1..=limit).contains(&items(&page).len()), "{path}: {page}");
        found.extend(items(&page));
        let Some(next) = page["next"].as_str() else { break };
        assert!(found.len() < expected.len(), "{path} does not end");
        after = format!("&after={}", path_segment(next));
    }
    expected.sort();
    found.sort();
    assert_eq!(found, expected, "{path}");
}

/// Whether a schema is an object with an array among its fields.
fn has_array(description: &Value, schema: &Value) -> bool {
    if let Some(reference) = schema["$ref"].as_str() {
        return has_array(description, description.pointer(&reference[1..]).unwrap());
    }
    let mut parts = ["anyOf", "oneOf", "allOf"]
        .into_iter()
        .filter_map(|name| schema[name].as_array())
        .flatten();
    let mut fields =
        schema["properties"].as_object().into_iter().flat_map(|fields| fields.values());
    fields.any(|field| field["type"] == "array") || parts.any(|part| has_array(description, part))
}

#[test]
fn every_described_list_takes_limit_and_after_and_is_tested_here() {
    let description: Value = serde_json::from_str(fasti_api::openapi_description()).unwrap();
    let mut lists = BTreeSet::new();
    for (path, methods) in description["paths"].as_object().unwrap() {
        let schema = &methods["get"]["responses"]["200"]["content"]["application/json"]["schema"];
        if has_array(&description, schema) && !NOT_LISTS.contains(&path.as_str()) {
            lists.insert(path.as_str());
        }
    }
    assert_eq!(
        lists,
        LISTS
            .iter()
            .map(|(route, ..)| *route)
            .chain([MEMBERS, ATTEMPTS, DOCUMENTS, PRIVATE_EVENTS])
            .collect()
    );
    for path in lists {
        let parameters = description["paths"][path]["get"]["parameters"].as_array().unwrap();
        for name in ["limit", "after"] {
            assert!(
                parameters.iter().any(|parameter| parameter["name"] == name),
                "{path} lacks {name}"
            );
        }
    }
}

#[test]
fn a_second_user_gets_each_item_of_every_list_once_and_no_secrets() {
    let node = TestNode::start_with(|guard| guard.sign_on.proxy = Some("secret".into()));
    let today = jiff::tz::TimeZone::UTC.to_datetime(jiff::Timestamp::now()).date();
    let day = (today + jiff::Span::new().days(2)).to_string();
    for (number, room) in ["Room 2", "Room", "Annex"].into_iter().enumerate() {
        let system = json!({
            "name": format!("system-{number}"), "callback_url": "https://hr.example.org/hook", "options": { "private": true },
        });
        write(&node, "POST /v1/subscriptions", &system);
        write(&node, "POST /v1/resources", &json!({ "name": room }));
    }
    write(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    publish(&node, 3, "Budget");
    for number in 0..3 {
        let pat = json!({ "@type": "Participant", "email": "pat@example.org", "roles": { "attendee": true } });
        let event = json!({
            "title": "Stand-up", "start": format!("{day}T1{}:00:00", number * 2), "duration": "PT1H",
            "timeZone": "Etc/UTC", "participants": { "pat": pat },
        });
        let uid = format!("event-{number}");
        write(
            &node,
            "POST /v1/bookings",
            &json!({ "resource": "Room", "uid": uid, "event": event }),
        );
        write(&node, "PATCH /v1/events/event-0", &json!({ "priority": number + 1 }));
        write(&node, &format!("POST /v1/policies/P00{number}/approve"), &json!({}));
        write(
            &node,
            &format!("PATCH /v1/calendars/team-{number}"),
            &json!({ "title": format!("Team {number}") }),
        );
        write(&node, "POST /v1/users", &json!({ "name": format!("user{number}") }));
        write(
            &node,
            "POST /v1/tokens",
            &json!({ "name": format!("token{number}"), "scope": "read" }),
        );
        write(&node, "POST /v1/invite", &json!({ "name": format!("Office {number}") }));
        write(&node, "POST /v1/feeds", &json!({ "calendar": "default" }));
        write(
            &node,
            &format!("PUT /v1/events/old-{number}"),
            &json!({ "start": "2020-01-01T09:00:00" }),
        );
        write(&node, "POST /v1/erasures", &json!({ "events": [format!("old-{number}")] }));
        let added = ask(&node, "POST /v1/passwords", &KIM, r#"{"label":"Phone"}"#);
        assert_eq!(added.status, 201, "{}", added.text);
    }
    publish(&node, 3, "Budget, revised");
    let [owner, reader, operator] =
        ["editor", "reader", "operator"].map(|role| add_user(&node, &format!("test-{role}"), role));
    add_secrets(&node, &owner, &day);
    let headers = [("authorization", operator.as_str()), ("content-type", "text/csv")];
    let rows = "Subject,Start Date\nAudit,2036-06-01\nFair,2036-06-02\nGala,2036-06-03";
    assert_eq!(send(&node, "POST /v1/import/events?source=plan", &headers, rows).status, 200);
    assert_pages_cover(&node, &reader, &format!("{MEMBERS}?"), "members");
    for member in get(&node, MEMBERS)["members"].as_array().unwrap() {
        if member["name"] != "Denver" {
            write(
                &node,
                &format!("DELETE {MEMBERS}/{}", member["office"].as_str().unwrap()),
                &json!({}),
            );
        }
    }
    for number in 0..3 {
        write(&node, "POST /v1/erasures/people", &json!({ "person": format!("Guest {number}") }));
    }
    // The previous test checks `LISTS` against the route table.
    let description: Value = serde_json::from_str(fasti_api::openapi_description()).unwrap();
    for &(route, path, field) in LISTS {
        let role = &description["paths"][route]["get"]["security"][1]["password"][0];
        // Readers have no duties.
        let user = if role == "reader" && field != "duties" { &reader } else { &operator };
        assert_pages_cover(&node, user, &path.replace("DAY", &day), field);
    }
    for path in [
        "/v1/events",
        "/v1/search?words=standup",
        "/v1/bookings",
        "/v1/conflicts",
        "/v1/deliveries",
        &format!("/v1/deliveries?uid=a-{SECRET}"),
        &format!("/v1/events?expand=true&from={day}&to={day}"),
    ] {
        let sees = |user: &String| get_as(&node, user, path).to_string().contains(SECRET);
        assert_eq!([&owner, &reader].map(sees), [true, false], "{path}");
    }
    let history =
        send(&node, "GET /v1/events/was-public/history", &[("authorization", &reader)], "");
    assert_eq!(history.status, 404, "{}", history.text);
}

#[test]
fn a_page_continues_after_its_last_item_is_removed() {
    let node = TestNode::start();
    for name in ["ann", "bob", "cat"] {
        write(&node, "POST /v1/users", &json!({ "name": name, "role": "editor" }));
    }
    let first = get(&node, "/v1/users?limit=1");
    write(&node, "DELETE /v1/users/ann", &json!({}));
    let rest = get(&node, &format!("/v1/users?after={}", first["next"].as_str().unwrap()));
    assert_eq!([&rest["users"][0]["name"], &rest["users"][1]["name"]], ["bob", "cat"]);
}

#[test]
fn bad_paging_parameters_are_refused_by_name() {
    let node = TestNode::start();
    for (path, words) in [
        ("/v1/members?limit=0", "limit must be from 1 to 1000"),
        ("/v1/report?limit=1001", "limit must be from 1 to 1000"),
        ("/v1/search?words=a&limit=51", "limit must be from 1 to 50"),
        ("/v1/members?after=!", "previous page"),
        ("/v1/search?words=a&after=x", "previous page"),
        ("/v1/report?format=csv&limit=1", "format=json"),
    ] {
        send(&node, &format!("GET {path}"), &[], "").assert_problem(400, "malformed", words);
    }
}

#[test]
fn long_lists_are_complete_and_barely_occupy_the_core() {
    let node = TestNode::start();
    publish(&node, 140, "Budget");
    for number in 0..140 {
        let (policy, condition) = (format!("P{number:03}"), fasti_base::error::Condition::Always);
        node.ask(fasti_model::command::Approve { policy, supersedes: Vec::new(), condition })
            .unwrap();
    }
    publish(&node, 140, "Budget, revised");
    // The first commands after a write finish its work.
    get(&node, "/v1/status");
    node.take_most_rows_read();
    node.ask(fasti_model::command::Policy { policy: "P001".into() }).unwrap();
    let of_one = node.take_most_rows_read();

    for (path, field, count) in [
        ("/v1/policies", "policies", 140),
        ("/v1/policies?approved=true&limit=130", "policies", 130),
        ("/v1/report", "policies", 140),
        ("/v1/report?policy=P001", "policies", 1),
        ("/v1/events/policy-P001/history", "edits", 3),
    ] {
        assert_eq!(get(&node, path)[field].as_array().unwrap().len(), count, "{path}");
        let rows = node.take_most_rows_read();
        assert!(rows <= of_one, "{path} read {rows} rows in the core, and one policy {of_one}");
    }
    let csv = send(&node, "GET /v1/report?format=csv", &[], "").text;
    assert!(csv.contains("P000") && csv.contains("P139"));
    assert!(node.take_most_rows_read() <= of_one);

    get(&node, "/v1/conflicts?limit=10");
    let of_ten = node.take_most_rows_read();
    assert_eq!(get(&node, "/v1/conflicts")["conflicts"].as_array().unwrap().len(), 140);
    let rows = node.take_most_rows_read();
    assert!(rows < 2 * of_ten, "{rows} rows in one command, and {of_ten} for ten conflicts");
}

#[test]
fn search_finds_text_that_only_the_effective_version_has() {
    let node = TestNode::start();
    write(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    publish(&node, 1, "Youth \"sports\"");
    write(&node, "POST /v1/policies/P000/approve", &json!({}));
    publish(&node, 1, "Senior chess");
    let count = |query: &str| {
        get(&node, &format!("/v1/search?{query}"))["events"].as_array().unwrap().len()
    };
    assert_eq!(count("words=youth+sports"), 1);
    assert_eq!(count("words=chess"), 0);
    assert_eq!(count("words=youth+sports&version=working"), 0);
    assert_eq!(count("words=chess&version=working"), 1);
}
