//! Legal holds, as operators, other users and calendar apps meet them.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;
use crate::common::{json, send};

#[test]
fn deleting_a_calendar_that_is_held_by_its_title_leaves_its_events() {
    let node = TestNode::start();
    let event = json!({"start": "2030-04-01T09:00:00", "fasti:calendar": "bids"});
    assert_eq!(send(&node, "MKCALENDAR /dav/calendars/bids/", &[], "").status, 201);
    for (request, body) in [
        ("PUT /v1/events/a", event),
        ("PUT /v1/retention?confirm=true", json!({"calendar": "Procurement", "hold": "case 5"})),
        ("PATCH /v1/calendars/bids", json!({"title": "Procurement"})),
    ] {
        let got = json(&node, request, &body.to_string());
        assert!(got.status < 300, "{request}: {}", got.text);
    }
    let read = |request| send(&node, request, &[], "").json();
    assert_eq!(read("GET /v1/status")["kept"].as_array().unwrap().len(), 1, "not yet copied");
    let before = read("GET /v1/events/a");
    let refused = send(&node, "DELETE /dav/calendars/bids/", &[], "");
    assert!(refused.status == 403 && refused.text.contains("legal hold"), "{}", refused.text);
    assert_eq!(read("GET /v1/events/a"), before);
}

#[test]
fn an_operator_holds_a_confidential_event_without_reading_it() {
    const EVENTS: &str = "/v1/users/kim/private-events";
    let node = TestNode::start();
    let token = User::office(&node);
    let kim = token.add("kim", "editor");
    let lee = token.add("lee", "editor");
    let olga = token.add("olga", "operator");
    kim.ok("PATCH /v1/calendars/k1", json!({ "title": "Hearings", "privacy": "secret" }));
    for (user, uid, privacy, start) in [
        (&kim, "a", "private", "2090-04-01T09:00:00"),
        (&kim, "b", "secret", "2020-04-01T09:00:00"),
        (&kim, "c", "public", "2090-04-02T09:00:00"),
        (&lee, "d", "secret", "2090-04-03T09:00:00"),
    ] {
        let event = json!({ "title": "Hearing", "start": start, "timeZone": "Asia/Tokyo", "privacy": privacy });
        user.ok(&format!("PUT /v1/events/{uid}"), event);
    }

    let listed = |uid: &str, start: &str| json!([{ "uid": uid, "start": start, "time_zone": "Asia/Tokyo", "all_day": false, "recurs": false }]);
    let first = olga.get(&format!("{EVENTS}?limit=1"));
    assert_eq!(first["events"], listed("b", "2020-04-01T09:00:00"));
    let rest = olga.get(&format!("{EVENTS}?after={}", first["next"].as_str().unwrap()));
    assert_eq!(rest, json!({ "events": listed("a", "2090-04-01T09:00:00") }));
    assert!(node.audited().iter().any(|record| record.did == r#"listed private events ["b"]"#));
    assert_eq!(lee.send(&format!("GET {EVENTS}"), Value::Null).status, 403);

    olga.ok("PUT /v1/retention", json!({ "event": "b", "hold": "case 5" }));
    let overwrite = kim.send(
        "PUT /v1/events/b",
        json!({ "title": "Lunch", "privacy": "secret", "start": "2020-04-01T09:00:00" }),
    );
    assert!(overwrite.text.contains("legal hold"), "{}", overwrite.text);

    let release = json!({ "event": "b", "release": "case 5", "dry_run": true });
    let plan = olga.ok("PUT /v1/retention", release);
    assert!(!plan.to_string().contains("Hearing"), "{plan}");
    assert_eq!(olga.send("GET /v1/events/b", Value::Null).status, 404);

    token.ok("DELETE /v1/users/kim", Value::Null);
    assert_eq!(olga.get(EVENTS)["events"].as_array().unwrap().len(), 2);
}

#[test]
fn every_operator_places_the_same_hold() {
    for is_named in [false, true] {
        let node = TestNode::start();
        let token = User::office(&node);
        let (kim, olga) = (token.add("kim", "editor"), token.add("olga", "operator"));
        kim.ok("PATCH /v1/calendars/k1", json!({ "title": "HR cases", "privacy": "secret" }));
        for (uid, id) in [("case", "k1"), ("own", "default")] {
            let event = json!({ "start": "2030-04-01T09:00:00", "fasti:calendar": id, "privacy": "secret" });
            kim.ok(&format!("PUT /v1/events/{uid}"), event);
        }
        let operator = if is_named { &olga } else { &token };
        for (name, id) in [("HR cases", "k1"), ("default", "default")] {
            let mut hold = json!({ "calendar": name, "hold": "case 5" });
            operator.ok("PUT /v1/retention", hold.clone());
            hold["dry_run"] = json!(true);
            let plan = operator.ok("PUT /v1/retention", hold);
            assert_eq!(
                json!([plan["matched"], plan["held"], plan["warnings"]]),
                json!([[id], 1, []])
            );
        }
        assert!(!operator.get("/v1/doctor").to_string().contains("the hold on"));
        kim.ok("PATCH /v1/calendars/k1", json!({ "title": "Recipes" }));
        let refused = kim.send("DELETE /dav/calendars/k1/case.ics", Value::Null);
        assert!(refused.status == 403 && refused.text.contains("legal hold"), "{}", refused.text);
    }
}

#[test]
fn held_and_erased_ids_stay_hidden() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let (kim, rita) = (operator.add("kim", "editor"), operator.add("rita", "reader"));
    kim.ok("PATCH /v1/calendars/zebra-calendar", json!({ "title": "Cases", "privacy": "secret" }));
    kim.ok(
        "PUT /v1/events/zebra-event",
        json!({ "start": "2030-04-01T09:00:00", "privacy": "secret" }),
    );
    for id in ["zebra-held", "zebra-erased", "public"] {
        let mut payload = json!({ "policy_id": id, "start_date": "2130-01-01" });
        if id != "public" {
            payload["fasti:review"] = json!("draft");
        }
        kim.ok("POST /v1/publish", json!({ "type": "policy_start", "payload": payload }));
    }
    let last = operator.get("/v1/changes")["last"].take();
    operator.ok("POST /v1/erasures", json!({ "events": ["policy-zebra-erased", "policy-public"] }));
    for (kind, name) in [
        ("calendar", "Cases"),
        ("calendar", "default"),
        ("event", "zebra-event"),
        ("event", "zebra-held"),
        ("event", "zebra-at-another-office"),
    ] {
        let query = if name == "zebra-at-another-office" { "?confirm=true" } else { "" };
        operator.ok(&format!("PUT /v1/retention{query}"), json!({ kind: name, "hold": "case 5" }));
    }
    let rules = |by: &User<'_>| by.get("/v1/status")["kept"].as_array().unwrap().len();
    assert_eq!([&operator.add("olga", "operator"), &kim, &rita].map(rules), [5, 4, 1]);
    for path in ["/v1/status", "/v1/changes"] {
        let (hidden, shown) = (rita.get(path).to_string(), kim.get(path).to_string());
        assert!(!hidden.contains("zebra") && shown.contains("policy-zebra-held"), "{hidden}");
    }
    let since = |by: &User<'_>| by.get(&format!("/v1/changes?after={last}")).to_string();
    assert!(since(&rita).contains("policy-public") && since(&kim).contains("policy-zebra-erased"));
}
