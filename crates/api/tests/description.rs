//! Every operation once, as the API's description has it: `common` compares the answers.

#![allow(clippy::unwrap_used, reason = "a test that can't go on has failed")]

use crate::common;

use std::collections::BTreeSet;

use common::description::check;
use common::{Got, ask, json};
use fasti_replication::log::entry::Signer;
use fasti_replication::statement::{KeyRequest, Succeed};
use fasti_test_node::TestNode;
use serde_json::{Value, json};

/// Those that can't be answered here, and where they are.
const ELSEWHERE: [(&str, &str); 7] = [
    ("submitDraft", "its body is binary: tests/drafts.rs"),
    ("followAutomerge", "it is a WebSocket: tests/automerge_sync.rs"),
    ("validatePublisher", "it needs a header: tests/cloud_events.rs"),
    ("signOn", "it leads elsewhere: tests/sign_on.rs"),
    ("signedOn", "it comes from there"),
    ("followEvents", "it doesn't end: tests/stream.rs"),
    (
        "setFaults",
        "only a node that was started for it makes faults: tests/tests/offices/faults.rs",
    ),
];

/// Asks for things that have to be done, and remembers what did them.
struct Tour {
    node: TestNode,
    seen: BTreeSet<&'static str>,
}

impl Tour {
    #[track_caller]
    fn ask(&mut self, request: &str, body: Value) -> Got {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let got = json(&self.node, request, &body);
        assert!((200..300).contains(&got.status), "{request}: {} {}", got.status, got.text);
        let (method, path) = request.split_once(' ').unwrap();
        self.seen.extend(check(method, path, &got));
        got
    }

    #[track_caller]
    fn get(&mut self, path: &str) -> Got {
        self.ask(&format!("GET {path}"), Value::Null)
    }
}

#[test]
fn every_operation_answers_as_it_is_described() {
    let node = TestNode::start_with(|guard| guard.sign_on.proxy = Some("known".into()));
    let mut tour = Tour { node, seen: BTreeSet::new() };
    events(&mut tour);
    policies(&mut tour);
    imports(&mut tour);
    bookings(&mut tour);
    systems(&mut tour);
    callers(&mut tour);
    for path in ["/healthz", "/readyz", "/metrics"] {
        tour.get(path);
    }
    tour.node.set_backup(vec![Ok(b"all of it".to_vec())]);
    tour.get("/v1/backup");
    tour.ask("POST /v1/restore/skip-catch-up", Value::Null);
    members(&mut tour);

    let description = tour.get("/v1/openapi.json").json();
    let paths = description["paths"].as_object().unwrap().values();
    let operations = paths.flat_map(|path| path.as_object().unwrap().values());
    let operations = operations.filter_map(|it| it["operationId"].as_str());
    let unseen: BTreeSet<&str> = operations.filter(|it| !tour.seen.contains(it)).collect();
    assert_eq!(unseen, ELSEWHERE.map(|(operation, _)| operation).into());
}

#[test]
fn references_resolve_and_every_response_has_a_body_or_needs_none() {
    fn check(root: &Value, value: &Value) {
        if let Some(reference) = value["$ref"].as_str() {
            assert!(root.pointer(&reference[1..]).is_some(), "{reference}");
            // The generator numbers schemas whose names collide.
            assert!(!reference.ends_with(char::is_numeric), "{reference} needs a unique name");
        }
        match value {
            Value::Object(object) => object.values().for_each(|value| check(root, value)),
            Value::Array(items) => items.iter().for_each(|value| check(root, value)),
            _ => {}
        }
    }
    let root: Value = serde_json::from_str(fasti_api::openapi_description()).unwrap();
    check(&root, &root);

    // This catches a `Doc` that explains a status which its handler cannot return.
    let paths = root["paths"].as_object().unwrap().values();
    for operation in paths.flat_map(|path| path.as_object().unwrap().values()) {
        for (status, response) in operation["responses"].as_object().unwrap() {
            let has_body = response["content"].is_object() || response["$ref"].is_string();
            let is_empty = ["101", "204", "303", "304"].contains(&status.as_str());
            assert_ne!(has_body, is_empty, "{} {status}", operation["operationId"]);
        }
    }
}

#[test]
fn invalid_requests_get_described_errors() {
    let node = TestNode::start();
    json(&node, "GET /v1/conflicts?to_decide=maybe", "").assert_problem(400, "malformed", "");
    json(&node, "GET /v1/resources?from=noon", "").assert_problem(400, "malformed", "together");
    json(&node, "POST /v1/resources", r#"{"name":"Room 1"}"#);
    let backward = "GET /v1/resources?from=2124-04-02T00:00:00Z&to=2124-04-01T00:00:00Z";
    json(&node, backward, "").assert_problem(422, "invalid", "");
    json(&node, "GET /v1/records?person=x", "").assert_problem(422, "invalid", "person");
    json(&node, "PUT /v1/retention", "{}").assert_problem(422, "invalid", "calendar");

    let policy = r#"{"type":"policy_start","payload":{"policy_id":"A","start_date":"2024-04-01"}}"#;
    json(&node, "POST /v1/publish", policy);
    json(&node, "PUT /v1/events/A", r#"{"start":"2024-04-01T09:00:00"}"#);
    // An event never shadows a policy.
    assert_eq!(json(&node, "GET /v1/policies/A", "").json()["uid"], "policy-A");
    assert_eq!(json(&node, "GET /v1/status?policy=A", "").json()["policy"]["uid"], "policy-A");
}

fn imports(tour: &mut Tour) {
    let files = [("events", "Subject,Start Date\nFair,2027-06-07"), ("policies", "id,start\nI,x")];
    for (subject, file) in files {
        let (path, csv) = (format!("/v1/import/{subject}"), [("content-type", "text/csv")]);
        let got = common::send(&tour.node, &format!("POST {path}"), &csv, file);
        assert_eq!(got.status, 200, "{}", got.text);
        tour.seen.extend(check("POST", &path, &got));
    }
    let item = json!({ "content": { "policy_id": "I", "start_date": "2027-06-07" } });
    tour.ask("POST /v1/import/items?subject=policies", json!([item]));
    tour.ask("GET /v1/import/source?subject=policies&source=a", Value::Null);
    tour.ask("POST /v1/import/finish?subject=policies&source=a", json!({ "missing": [] }));
    tour.ask("GET /v1/export/policies", Value::Null);
}

fn events(tour: &mut Tour) {
    let event = json!({
        "uid": "round", "title": "Round", "start": "2024-04-01T09:00:00", "duration": "PT1H",
        "timeZone": "America/Denver", "locations": { "1": { "@type": "Location", "name": "Hall" } },
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly", "count": 3 }],
        "recurrenceOverrides": { "2024-04-08T09:00:00": { "title": "Long round" } },
    });
    tour.ask("POST /v1/events", event);
    tour.ask("POST /v1/events", json!([{ "start": "2024-04-02T09:00:00" }, { "start": "noon" }]));
    let task = json!({ "@type": "Task", "title": "Prepare", "due": "2024-04-01T09:00:00" });
    tour.ask("PUT /v1/events/task", task);
    tour.get("/v1/events/task");
    let mut boston = tour.node.boston();
    boston.patch("round", &json!({ "title": "Circle" }));
    tour.ask("PATCH /v1/events/round", json!({ "title": "Ring" }));
    tour.get("/v1/events/round");
    let edits = tour.get("/v1/events/round/history").json();
    let first = &edits["edits"][0]["entry"];
    tour.ask("POST /v1/events/round/restore", json!({ "as_of": first, "fields": ["title"] }));
    tour.ask("POST /v1/events/round/split", json!({ "recurrence_id": "2024-04-15T09:00:00" }));
    let edited =
        tour.ask("POST /v1/events/task/edit", json!({ "patch": { "title": "Plan" } })).json();
    tour.ask(&format!("POST /v1/edits/{}/undo", edited["undo"].as_str().unwrap()), Value::Null);
    tour.get("/v1/events?limit=1");
    tour.get("/v1/search?words=ring");
    tour.get("/v1/changes?after=1");
    tour.get("/v1/events?expand=true&from=2024-04-01&to=2024-04-30");
    tour.ask("DELETE /v1/events/round", Value::Null);
    tour.ask("POST /v1/undo", json!({ "since": "2024-04-01T00:00:00Z", "preview": true }));
    tour.ask("POST /v1/undo", json!({ "person": "", "since": "2024-04-01T00:00:00Z" }));

    tour.ask("PATCH /v1/calendars/default", json!({ "title": "Office", "color": "#1a73e8" }));
    tour.ask("PATCH /v1/calendars/doctors", json!({ "privacy": "private" }));
    tour.get("/v1/calendars");
}

fn policies(tour: &mut Tour) {
    for policy in ["YSP-2023", "YSP-2024"] {
        let payload = json!({ "policy_id": policy, "start_date": "2024-04-01", "budget": 12000 });
        tour.ask("POST /v1/publish", json!({ "type": "policy_start", "payload": payload }));
    }
    tour.ask("POST /v1/publish", json!([{ "type": "nonsense" }]));
    tour.ask("POST /v1/policies/YSP-2023/propose", Value::Null);
    tour.ask("PUT /v1/four-eyes", json!({ "on": false }));
    tour.ask("POST /v1/policies/YSP-2023/approve", Value::Null);
    tour.ask("POST /v1/policies/YSP-2024/approve", json!({ "supersedes": ["YSP-2023"] }));
    tour.ask("PATCH /v1/events/policy-YSP-2024", json!({ "title": "Youth" }));
    tour.get("/v1/policies");
    tour.get("/v1/policies?proposed=true");
    tour.get("/v1/policies?from=2024-04-01&to=2024-04-30");
    tour.get("/v1/policies/YSP-2023");
    tour.get("/v1/status?policy=YSP-2024");
    for query in ["", "?as_of=2024-04-01", "?format=csv", "?format=text", "?format=html"] {
        tour.get(&format!("/v1/report{query}"));
    }

    tour.ask(
        "POST /v1/merge",
        json!({ "field": "steps", "base": ["a", "b"], "sides": [["a", "c"], ["a", "d"]] }),
    );

    // That a policy was edited since it was approved needs somebody who decides it.
    let open = tour.get("/v1/conflicts").json();
    let open = open["conflicts"].as_array().unwrap();
    let conflict = open.iter().find(|it| it["kind"] == "approval").unwrap();
    let resolve = format!("POST /v1/conflicts/{}/resolve", conflict["id"].as_str().unwrap());
    tour.ask(&resolve, json!({ "keep": conflict["choices"][0]["keep"] }));

    let mut boston = tour.node.boston();
    let budget = |amount: u32| json!({ "fasti:policy": { "payload": { "budget": amount } } });
    json(&tour.node, "PATCH /v1/events/policy-YSP-2024", &budget(1).to_string());
    boston.patch("policy-YSP-2024", &budget(2));
    let open = tour.get("/v1/conflicts?uid=policy-YSP-2024").json();
    let approve =
        format!("POST /v1/conflicts/{}/approve", open["conflicts"][0]["id"].as_str().unwrap());
    tour.ask(&approve, json!({ "keep": 2 }));
    tour.ask("POST /v1/policies/YSP-2024/revoke?confirm=true", Value::Null);
}

fn evidence(tour: &mut Tour) {
    let payload = json!({ "policy_id": "YSP-2025", "start_date": "2025-04-01" });
    tour.ask("POST /v1/publish", json!({ "type": "policy_start", "payload": payload }));
    tour.ask("POST /v1/policies/YSP-2025/approve", Value::Null);
    tour.ask("POST /v1/policies/YSP-2025/sign-off", json!({ "note": "Posted at the front desk" }));
    tour.ask("PATCH /v1/events/policy-YSP-2025", json!({ "title": "Youth" }));
    tour.ask("POST /v1/policies/YSP-2025/reject", json!({ "reason": "The title is too vague" }));
    let save = json!({ "terms": { "title": "Youth sports" }, "then": "propose" });
    tour.ask("POST /v1/policies/YSP-2025/save", save);
    tour.ask("POST /v1/policies/YSP-2025/discard", Value::Null);
    tour.get("/v1/report?policy=YSP-2025");
    tour.get("/v1/report/overview");
}

fn timeline(tour: &mut Tour) {
    tour.ask("PATCH /v1/policy-settings", json!({ "time_zone": "America/Denver" }));
    tour.get("/v1/policy-settings");
    tour.get("/v1/policy-spans?from=2020-01-01&to=2090-01-01");
    let uploaded = crate::documents::upload(&tour.node, "rules.txt", "abc");
    tour.seen.extend(check("POST", "/v1/documents?name=rules.txt", &uploaded));
    tour.get(&format!("/v1/documents/{}", uploaded.json()["sha256"].as_str().unwrap()));
    tour.get("/v1/policies/YSP-2025/documents");
    tour.ask("POST /v1/policies/YSP-2025/sign-off/retract", json!({ "note": "Wrong policy" }));
    let payload = json!({ "policy_id": "YSP-2025", "fasti:from": "2090-01-01", "budget": 1, "fasti:review": "proposal" });
    tour.ask("POST /v1/publish", json!({ "type": "policy_update", "payload": payload }));
    tour.get("/v1/policies/YSP-2025/terms?on=2090-01-01&office=Boston");
    tour.get("/v1/policies/YSP-2025/versions/1");
    tour.get("/v1/policies/YSP-2025/review");
    tour.get("/v1/policies/YSP-2025/compare");
    let office = common::user::User::office(&tour.node);
    office.add("ravi", "editor").ok("POST /v1/policies/YSP-2025/retract", Value::Null);
    tour.ask("POST /v1/policies/YSP-2025/reinstate", Value::Null);
    tour.ask("POST /v1/policies/YSP-2025/retract", Value::Null);
    tour.ask("POST /v1/policies/YSP-2025/revoke", Value::Null);
}

fn bookings(tour: &mut Tour) {
    tour.ask("POST /v1/resources", json!({ "name": "Room 1" }));
    tour.ask("PATCH /v1/resources/Room%201", json!({ "after_s": 600 }));
    tour.get("/v1/resources");
    tour.get("/v1/resources?from=2124-04-01T00:00:00Z&to=2124-04-02T00:00:00Z");
    for (uid, request) in [("one", "POST /v1/bookings"), ("two", "POST /v1/bookings?confirm=true")]
    {
        let event = json!({ "uid": uid, "start": "2124-04-01T09:00:00", "duration": "PT1H" });
        tour.ask(request, json!({ "resource": "Room 1", "event": event }));
    }
    tour.get("/v1/bookings");
    tour.get("/v1/resources/Room%201/free?from=2124-04-01T00:00:00Z&to=2124-04-02T00:00:00Z");
    let wanted = json!({ "start": "2124-04-01T09:00:00", "duration": "PT1H", "timeZone": "UTC" });
    tour.ask("POST /v1/availability", json!({ "event": wanted }));
    tour.ask("DELETE /v1/bookings/one", Value::Null);
}

fn systems(tour: &mut Tour) {
    let system = json!({ "name": "hr", "callback_url": "https://hr.example.org/fasti", "start": "beginning" });
    tour.ask("POST /v1/subscriptions", system);
    let calendar = json!({ "name": "town", "callback_url": "caldavs://cloud.example.org", "start": "beginning" });
    tour.ask("POST /v1/sync-preview", calendar);
    tour.ask("PATCH /v1/subscriptions/hr", json!({ "types": ["event_update"] }));
    tour.get("/v1/subscriptions");
    tour.get("/v1/subscriptions/hr");
    tour.get("/v1/subscriptions/hr/attempts");
    tour.ask("POST /v1/subscriptions/hr/rotate", Value::Null);
    tour.ask("POST /v1/subscriptions/hr/test", Value::Null);
    tour.ask("POST /v1/subscriptions/hr/check", Value::Null);
    tour.ask("PUT /v1/events/owed", json!({ "start": "2024-04-01T09:00:00" }));
    tour.ask("POST /v1/subscriptions/hr/replay", json!({ "uid": "owed" }));
    tour.ask("POST /v1/subscriptions/hr/resolve", json!({ "keep": "fasti" }));
    tour.get("/v1/systems");
    tour.get("/v1/deliveries");
    tour.get("/v1/deliveries?office=Denver");
    tour.get("/v1/deliveries/hr/owed");
    tour.get("/v1/status");
    tour.ask("DELETE /v1/subscriptions/hr", Value::Null);
}

fn duties(tour: &mut Tour) {
    let user = tour.ask("POST /v1/users", json!({ "name": "lee", "role": "editor" })).json();
    let login = format!("lee:{}", user["password"].as_str().unwrap());
    let basic = format!("Basic {}", data_encoding::BASE64.encode(login.as_bytes()));
    let as_lee = [("authorization", &*basic), ("content-type", "application/json")];
    let payload =
        json!({ "policy_id": "FEES", "start_date": "2090-01-01", "fasti:review": "proposal" });
    let proposal = json!({ "type": "policy_start", "payload": payload }).to_string();
    ask(&tour.node, "POST /v1/publish", &as_lee, &proposal);
    tour.ask("POST /v1/policies/FEES/reject", json!({ "reason": "Too high" }));
    let duties = tour.ask("GET /v1/duties?user=lee", Value::Null).json();
    let duty = format!("/v1/duties/{}", duties["duties"][0]["id"].as_str().unwrap());
    let dismissed = ask(&tour.node, &format!("DELETE {duty}"), &as_lee, "");
    assert_eq!(dismissed.status, 204, "{}", dismissed.text);
    tour.seen.extend(check("DELETE", &duty, &dismissed));
}

fn callers(tour: &mut Tour) {
    tour.ask("POST /v1/users", json!({ "name": "ann", "role": "approver" }));
    tour.get("/v1/users");
    tour.ask("POST /v1/tokens", json!({ "name": "crm", "scope": "read", "ttl_s": 60 }));
    tour.get("/v1/tokens");
    tour.ask("DELETE /v1/tokens/crm", Value::Null);
    tour.get("/v1/people?words=ann");
    let range = "from=2024-04-01T00:00:00Z&to=2024-04-02T00:00:00Z";
    tour.get(&format!("/v1/people/busy?addresses=ann@example.org&{range}"));
    let current = tour.ask("POST /v1/users/ann/password", Value::Null).json()["password"].clone();
    let basic =
        data_encoding::BASE64.encode(format!("ann:{}", current.as_str().unwrap()).as_bytes());
    let as_ann =
        [("authorization", &*format!("Basic {basic}")), ("content-type", "application/json")];
    let change = json!({ "current": current, "new": "seven green teapots" }).to_string();
    let changed = ask(&tour.node, "PUT /v1/me/password", &as_ann, &change);
    assert_eq!(changed.status, 204, "{}", changed.text);
    tour.seen.extend(check("PUT", "/v1/me/password", &changed));
    tour.ask(
        "POST /v1/users",
        json!({ "name": "bob", "role": "editor", "addresses": ["bob@example.org"] }),
    );
    tour.ask("POST /v1/users/ann/hand-over", json!({ "to": "bob" }));
    tour.ask("GET /v1/users/bob/private-events", Value::Null);
    let held = tour.ask("GET /v1/users/bob/credentials", Value::Null).json();
    tour.ask(
        &format!("DELETE /v1/credentials/{}", held["credentials"][0]["id"].as_str().unwrap()),
        Value::Null,
    );
    tour.ask("PATCH /v1/users/ann", json!({ "role": "reader" }));
    tour.ask("DELETE /v1/users/ann", Value::Null);

    let as_kim = [
        ("fasti-proxy", "known"),
        ("remote-user", "kim"),
        ("sec-fetch-site", "same-origin"),
        ("content-type", "application/json"),
    ];
    let mut ask_as_kim = |request: &str, body: &str| {
        let got = ask(&tour.node, request, &as_kim, body);
        assert!((200..300).contains(&got.status), "{request}: {}", got.text);
        let (method, path) = request.split_once(' ').unwrap();
        tour.seen.extend(check(method, path, &got));
        if got.status == 204 { Value::Null } else { got.json() }
    };
    ask_as_kim("PUT /v1/calendars/default/hidden", r#"{"hidden":true}"#);
    let me = ask_as_kim("GET /v1/me", "");
    let kim =
        json!({ "sendTo": { "imip": format!("mailto:{}", me["address"].as_str().unwrap()) } });
    let lunch = json!({ "start": "2024-04-02T12:00:00", "participants": { "k": kim } });
    ask_as_kim("PUT /v1/events/lunch", &lunch.to_string());
    ask_as_kim("POST /v1/events/lunch/rsvp", r#"{"response":"accepted"}"#);
    ask_as_kim("PATCH /v1/me", r#"{"sync_only_mine":true}"#);
    ask_as_kim("POST /v1/me/feed", "");
    ask_as_kim("DELETE /v1/me/feed", "");
    ask_as_kim("POST /v1/passwords", r#"{"label":"phone"}"#);
    let passwords = ask_as_kim("GET /v1/passwords", "");
    let id = passwords["passwords"][0]["id"].as_str().unwrap();
    ask_as_kim(&format!("DELETE /v1/passwords/{id}"), "");

    tour.ask("PUT /v1/privacy", json!({ "visibility": "office" }));
    let feed = tour.ask("POST /v1/feeds", json!({ "calendar": "default" })).json();
    tour.ask("OPTIONS /automerge/submit", Value::Null);
    tour.get("/v1/feeds");
    tour.get(feed["path"].as_str().unwrap());
    tour.ask(&format!("DELETE /v1/feeds/{}", feed["id"].as_str().unwrap()), Value::Null);

    tour.ask("PUT /v1/retention", json!({ "calendar": "default", "months": 84, "hold": "audit" }));
    tour.ask("PUT /v1/retention", json!({ "calendar": "default", "hold": Value::Null }));
    tour.get("/v1/status");
    tour.ask("PUT /v1/events/erased", json!({ "start": "2024-04-02T09:00:00", "title": "Kim" }));
    tour.get("/v1/records?person=Kim&from=2024-01-01");
    tour.ask("PUT /v1/retention", json!({ "calendar": "default", "months": 1, "dry_run": true }));
    tour.ask("POST /v1/erasures", json!({ "events": ["erased"], "dry_run": true }));
    tour.ask("POST /v1/retention/plan", json!({ "calendar": "default", "months": 1 }));
    tour.ask("POST /v1/erasures/plan", json!({ "events": ["erased"] }));
    tour.ask("POST /v1/erasures/people/plan", json!({ "person": "Kim" }));
    tour.ask("POST /v1/erasures/people", json!({ "person": "Kim", "dry_run": true }));
    tour.ask("POST /v1/erasures", json!({ "events": ["erased"] }));
    tour.get("/v1/erasures");
    tour.get("/v1/report");

    tour.ask("POST /v1/session/link", Value::Null);
    tour.ask("POST /v1/session", json!({ "token": TestNode::TOKEN }));
    tour.get("/v1/session");
    tour.ask("DELETE /v1/session", Value::Null);
    assert_eq!(
        ask(&tour.node, "GET /v1/session", &[], "").json(),
        json!({ "role": null, "office_name": "Denver" })
    );
    ask(&tour.node, "GET /v1/users", &[], "").assert_problem(401, "unauthorized", "token");
}

/// Last, as the office goes on under another key.
fn members(tour: &mut Tour) {
    tour.ask("POST /v1/invite", json!({ "name": "Reno", "roles": ["office"], "ttl_s": 60 }));
    let unused = tour.ask("GET /v1/tickets", Value::Null).json();
    tour.ask(
        &format!("DELETE /v1/tickets/{}", unused["tickets"][0]["id"].as_str().unwrap()),
        Value::Null,
    );
    tour.ask("PUT /v1/level", json!({ "level": fasti_base::level::Level::NEWEST }));
    tour.get("/v1/automerge/network");
    let url = tour.ask("POST /v1/automerge/urls", Value::Null).json();
    tour.get("/v1/feeds");
    tour.ask(&format!("DELETE /v1/automerge/urls/{}", url["id"].as_str().unwrap()), Value::Null);
    evidence(tour);
    timeline(tour);
    duties(tour);
    tour.ask(
        "PUT /v1/events/talk",
        json!({ "start": "2024-04-02T09:00:00", "participants": { "1": { "name": "Pat" } } }),
    );
    tour.ask("POST /v1/erasures/people", json!({ "person": "Pat", "void_approvals": [] }));
    tour.get("/v1/erasures/people");
    tour.get("/v1/erasures");
    let members = tour.get("/v1/members").json();
    let mut members = members["members"].as_array().unwrap().iter();
    let boston = members.find(|it| it["name"] == "Boston").unwrap()["office"].as_str().unwrap();
    tour.ask(&format!("PUT /v1/members/{boston}/addresses"), json!({ "addresses": [] }));
    tour.get(&format!("/v1/members/{boston}/addresses"));
    let change = json!({ "name": "Cambridge", "role": "admin", "approver": true });
    tour.ask(&format!("PATCH /v1/members/{boston}"), change);
    tour.get("/v1/doctor");
    tour.get(&format!("/v1/members/{boston}/removal"));
    tour.ask(&format!("DELETE /v1/members/{boston}"), Value::Null);
    tour.get("/v1/members/former");
    let request = KeyRequest::new(boston.parse().unwrap(), &Signer::from_seed(&[77; 32]));
    tour.ask(&format!("POST /v1/members/{boston}/key"), json!({ "request": request.to_text() }));
    tour.get("/v1/offices");
    let new = Signer::from_seed(&[1; 32]);
    let proof = Succeed::new(&tour.node.network(), &tour.node.office(), &new).proof.to_bytes();
    tour.ask("POST /v1/successor", json!({ "office": new.office(), "proof": hex::encode(proof) }));
}
