//! No request gets plain success for a change that was dropped, and the sender's time decides among changes.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{Got, agent, json, send};

const JSON: (&str, &str) = ("content-type", "application/json");

fn post(node: &TestNode, path: &str, body: &Value) -> Value {
    let got = json(node, &format!("POST {path}"), &body.to_string());
    assert!(got.status < 300, "{path}: {}", got.json());
    got.json()
}

fn publication(kind: &str, mut payload: Value) -> Value {
    payload["policy_id"] = json!("A");
    json!({ "type": kind, "payload": payload })
}

fn with_policy(mut fields: Value) -> TestNode {
    let node = TestNode::start();
    fields["start_date"] = json!("2090-04-01");
    post(&node, "/v1/publish", &publication("policy_start", fields));
    node
}

fn policy(node: &TestNode) -> Value {
    json(node, "GET /v1/events/policy-A?version=working", "").json()
}

fn warnings(got: &Got) -> String {
    let body = serde_json::from_str::<Value>(&got.text).unwrap_or_default();
    format!("{} {}", got.header("fasti-warning"), body["warnings"])
}

/// Objects that the description does not close, by their paths in a request.
fn open_objects(schemas: &Value, schema: &Value, path: &str, found: &mut Vec<String>) {
    if let Some(name) = schema["$ref"].as_str().and_then(|name| name.rsplit('/').next()) {
        // Events and publications store their members, or have their own tests.
        if !["Event", "PolicyEvent"].contains(&name) {
            open_objects(schemas, &schemas[name], path, found);
        }
        return;
    }
    let is_open =
        schema["additionalProperties"].is_null() && schema["unevaluatedProperties"].is_null();
    found.extend((schema["properties"].is_object() && is_open).then(|| path.to_owned()));
    for (name, inner) in schema["properties"].as_object().into_iter().flatten() {
        open_objects(schemas, inner, &format!("{path}/{name}"), found);
    }
    let variants = ["anyOf", "oneOf", "allOf"].map(|name| schema[name].as_array());
    for inner in variants.into_iter().flatten().flatten().chain(schema.get("items")) {
        open_objects(schemas, inner, &format!("{path}/"), found);
    }
}

#[test]
fn every_write_route_refuses_an_unknown_member() {
    let description: Value = serde_json::from_str(fasti_api::openapi_description()).unwrap();
    let (node, mut refused, mut nested) = (with_policy(json!({})), Vec::new(), Vec::new());
    post(&node, "/v1/users", &json!({ "name": "A", "role": "reader" }));
    for (path, methods) in description["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            if ["get", "options"].contains(&method.as_str()) {
                continue;
            }
            let (content, mut open) = (&operation["requestBody"]["content"], Vec::new());
            let schema = &content["application/json"]["schema"];
            open_objects(&description["components"]["schemas"], schema, "", &mut open);
            nested.extend(open.iter().filter(|at| !at.is_empty()).map(|at| format!("{path}{at}")));
            let id = if path.starts_with("/v1/events") { "policy-A" } else { "A" };
            let segments =
                path.split('/').map(|part| if part.starts_with('{') { id } else { part });
            let url = format!("http://{}{}", node.address, Vec::from_iter(segments).join("/"));
            let known = if path == "/v1/four-eyes" { r#""on":false,"# } else { "" };
            let bodies = [
                format!("{{{known}\"unknown\":1}}"),
                format!("{{{}}}", known.trim_end_matches(',')),
            ];
            for (query, body) in ["", "?unknown=1"].into_iter().zip(bodies) {
                let request = ureq::http::Request::builder()
                    .method(&*method.to_uppercase())
                    .uri(format!("{url}{query}"))
                    .header("authorization", format!("Bearer {}", TestNode::TOKEN))
                    .header(JSON.0, JSON.1);
                let mut response = agent().run(request.body(body).unwrap()).unwrap();
                let text = response.body_mut().read_to_string().unwrap();
                assert!(!response.status().is_success(), "{method} {path}{query}: {text}");
                if text.contains(r#"\"unknown\": unknown in"#) {
                    refused.push(format!("{method} {path}{query}"));
                }
            }
        }
    }
    for route in
        ["post /v1/policies/{id}/propose", "put /v1/four-eyes", "patch /v1/events/{uid}?unknown=1"]
    {
        assert!(refused.iter().any(|refused| refused == route), "{route}: {refused:#?}");
    }
    // Only a body's own members are checked, so inner objects must refuse others. This one is ignored whole, with a warning.
    nested.retain(|at| {
        !at.starts_with("/v1/import/finish/mapping/") || !at.contains("other_sources")
    });
    assert_eq!(nested, [""; 0]);
}

#[test]
fn a_publication_names_the_members_that_it_ignores() {
    let node = with_policy(json!({ "title": "Travel", "end_date": "2091-01-01" }));
    let amendments = json!({ "2090-06-01": { "limit": 1 } });
    let cloud = json!({ "specversion": "1.0", "id": "1", "source": "/erp", "data": { "policy_id": "A" }, "payload": null });
    for (envelope, payload, expected) in [
        (json!({ "limit": 5 }), json!({}), "\\\"limit\\\": ignored"),
        (json!({ "title": "Travel" }), json!({ "title": "Travel" }), "\\\"title\\\": ignored"),
        (
            json!({ "source": "/fasti/n/o", "id": "1", "version": 1, "event": {}, "amendments": amendments }),
            json!({ "fasti:status": "proposed" }),
            "",
        ),
        (cloud, json!({}), ""),
    ] {
        let mut body = publication("policy_update", payload);
        body.as_object_mut().unwrap().extend(envelope.as_object().unwrap().clone());
        let got = json(&node, "POST /v1/publish", &body.to_string());
        assert_eq!(got.status, 201, "{body}");
        assert!(warnings(&got).contains(expected), "{body}: {}", warnings(&got));
        assert_eq!(got.json()["warnings"].is_null(), expected.is_empty(), "{body}");
    }
}

#[test]
fn an_undo_names_what_it_cannot_undo() {
    let node = with_policy(json!({}));
    json(&node, "PUT /v1/four-eyes", r#"{"on":false}"#);
    let undo = || {
        post(
            &node,
            "/v1/undo",
            &json!({ "since": "2000-01-01T00:00:00Z", "until": "2100-01-01T00:00:00Z", "preview": true }),
        )
    };
    let has_warning = |text: &str| undo()["warnings"].to_string().contains(text);
    assert!(!has_warning("cannot be undone"));
    for action in ["approve", "revoke"] {
        post(&node, &format!("/v1/policies/A/{action}"), &json!({}));
    }
    assert!(has_warning("these cannot be undone: revocations"));
}

#[test]
fn a_pending_change_to_a_revoked_policy_leaves_its_past_alone() {
    let node = TestNode::start();
    let first = json!({ "start_date": "2020-01-01", "limit": 1 });
    post(&node, "/v1/publish", &publication("policy_start", first));
    post(&node, "/v1/policies/A/revoke", &json!({}));
    let change = publication("policy_update", json!({ "limit": 2 }));
    assert_eq!(post(&node, "/v1/publish", &change)["pending"], true);
    let terms = json(&node, "GET /v1/policies/A/terms?on=2020-06-01", "").json();
    assert_eq!(terms["payload"]["limit"], 1);
}

#[test]
fn another_spelling_of_a_value_is_no_change() {
    let node =
        with_policy(json!({ "budget": 12000, "rates": [1, 2.5], "description": "One\nTwo" }));
    json(&node, "PUT /v1/four-eyes", r#"{"on":false}"#);
    post(&node, "/v1/policies/A/approve", &json!({}));
    let same = json!({ "budget": 12000.0, "rates": [1.0, 2.5], "description": "One\r\nTwo" });
    let is_pending = |fields| {
        post(&node, "/v1/publish", &publication("policy_update", fields))["pending"] == true
    };
    assert!(!is_pending(same.clone()));
    let patch = json!({ "description": "One\r\nTwo", "fasti:policy": { "payload": { "budget": 12000.0 } } });
    assert_eq!(
        json(&node, "PATCH /v1/events/policy-A", &patch.to_string()).json()["pending"],
        Value::Null
    );
    assert!(is_pending(json!({ "budget": 12000.5, "description": "One" })));
    assert!(!is_pending(same));
}

#[test]
fn a_delayed_start_does_not_reinstate_a_policy_that_was_canceled_after_it() {
    for source in ["/erp", "/other"] {
        let node = TestNode::start();
        let mut start = publication("policy_start", json!({ "start_date": "2090-04-01" }));
        start["time"] = json!("2019-12-01T00:00:00Z");
        post(&node, "/v1/publish", &start);
        let cancel = json!({
            "specversion": "1.0", "id": "2", "source": "/erp", "type": "policy_cancel",
            "time": "2020-01-01T12:00:00+01:00", "data": { "policy_id": "A" },
        });
        post(&node, "/v1/publish", &cancel);
        let headers = [
            JSON,
            ("ce-specversion", "1.0"),
            ("ce-id", "1"),
            ("ce-source", source),
            ("ce-type", "policy_start"),
            ("ce-time", "2020-01-01T10:00:00Z"),
        ];
        let data = r#"{"policy_id":"A","start_date":"2090-05-01"}"#;
        let got = send(&node, "POST /v1/publish", &headers, data);
        assert_eq!(got.status, 201);
        assert!(warnings(&got).contains("not applied"), "{source}: {}", got.text);
        let policy = policy(&node);
        assert_eq!(
            [&policy["status"], &policy["fasti:policy"]["start"]],
            ["cancelled", "2090-05-01"]
        );
        assert_eq!(policy["fasti:policy"].get("sent"), None);
    }
}

#[test]
fn only_its_own_source_keeps_an_older_time_from_replacing_a_pending_change() {
    let node = with_policy(json!({}));
    json(&node, "PUT /v1/four-eyes", r#"{"on":false}"#);
    post(&node, "/v1/policies/A/approve", &json!({}));
    let token = post(&node, "/v1/tokens", &json!({ "name": "erp", "scope": "integration" }));
    let timed = |limit: u32, time: &str| {
        let mut body = publication("policy_update", json!({ "limit": limit }));
        body["time"] = json!(time);
        body
    };
    let outcome = |written: Value| written["outcomes"][0]["outcome"].clone();
    assert_eq!(outcome(post(&node, "/v1/publish", &timed(2, "2020-01-02T00:00:00Z"))), "pending");
    let earlier = timed(1, "2020-01-01T00:00:00Z");
    // A dry run stores no time.
    post(&node, "/v1/publish?dry_run=true", &timed(3, "2020-01-09T00:00:00Z"));
    assert_eq!(outcome(post(&node, "/v1/publish", &timed(4, "2020-01-03T00:00:00Z"))), "pending");
    assert_eq!(outcome(post(&node, "/v1/publish", &earlier)), "not_applied");
    let authorization = format!("Bearer {}", token["token"].as_str().unwrap());
    let headers = [JSON, ("authorization", authorization.as_str())];
    let got = crate::common::ask(&node, "POST /v1/publish", &headers, &earlier.to_string());
    assert_eq!(outcome(got.json()), "pending");
}

#[test]
fn a_retry_in_binary_mode_may_have_a_new_time() {
    let node = with_policy(json!({}));
    let replayed = ["2020-01-01T10:00:00Z", "2020-01-01T10:00:05Z"].map(|time| {
        let headers = [
            ("idempotency-key", "first"),
            ("ce-specversion", "1.0"),
            ("ce-id", "1"),
            ("ce-source", "/erp"),
            ("ce-type", "policy_cancel"),
            ("ce-time", time),
        ];
        send(&node, "POST /v1/publish", &headers, r#"{"policy_id":"A"}"#).json()["replayed"] == true
    });
    assert_eq!(replayed, [false, true]);
}

#[test]
fn a_conditional_save_has_an_outcome_for_each_change() {
    let node = with_policy(json!({ "title": "Travel", "end_date": "2091-01-01", "limit": 1 }));
    json(&node, "PUT /v1/four-eyes", r#"{"on":false}"#);
    let save = |line: &str, version: &str, body: Value| {
        let seen = json(&node, &format!("GET /v1/events/policy-A?version={version}"), "");
        let got = send(&node, line, &[JSON, ("if-match", seen.header("etag"))], &body.to_string());
        let outcomes = got.json()["outcomes"].as_array().cloned().unwrap_or_default();
        let text = |one: &Value| format!("{} {}", one["field"], one["outcome"]).replace('"', "");
        (Vec::from_iter(outcomes.iter().map(text)), warnings(&got).contains("replaced a pending"))
    };
    let patch = |version, body| save("PATCH /v1/events/policy-A", version, body);
    let same_limit = json!({ "title": "Trips", "fasti:policy": { "payload": { "limit": 1.0 } } });
    assert_eq!(patch("working", same_limit), (vec!["title applied".into()], false));
    post(&node, "/v1/policies/A/approve?confirm=true", &json!({}));
    let change =
        publication("policy_update", json!({ "title": "Tours", "end_date": "2092-01-01" }));
    let pending = vec!["end_date pending".into(), "title pending".into()];
    assert_eq!(save("POST /v1/publish", "working", change), (pending, false));

    // The editor of the effective version does not see the pending title and last day.
    let later = json!({ "start": "2090-04-02T00:00:00", "duration": "P275D" });
    assert_eq!(patch("effective", later), (vec!["fasti:policy/start pending".into()], false));
    assert_eq!(policy(&node)["fasti:policy"]["end"], "2092-01-01");
    let title = json!({ "title": "Journeys" });
    assert_eq!(patch("effective", title), (vec!["title conflict".into()], true));
}

#[test]
fn an_event_names_the_times_that_it_cannot_set() {
    let (node, old) = (TestNode::start(), "2001-01-01T00:00:00Z");
    let event = json!({ "uid": "a", "start": "2090-01-01T09:00:00", "created": old });
    let write = |line: &str, body: &Value| json(&node, line, &body.to_string()).json();
    let ignored = |name: &str| {
        json!([format!("{name:?}: ignored, because Fasti takes this time from the event's edits")])
    };
    assert_eq!(write("POST /v1/events", &event)["warnings"], ignored("created"));
    let patched = write("PATCH /v1/events/a", &json!({ "updated": old }));
    assert_eq!(patched["warnings"], ignored("updated"));
    assert_eq!(patched["outcomes"][0]["outcome"], "not_applied");
    let mut read = json(&node, "GET /v1/events/a", "").json();
    read["title"] = json!("Lunch");
    assert_eq!(write("PUT /v1/events/a", &read)["warnings"], Value::Null);
}

#[test]
fn an_import_names_the_members_of_its_mapping_that_it_ignores() {
    let node = TestNode::start();
    let finish = |mapping: Value| {
        let path = "/v1/import/finish?subject=policies&source=list";
        post(&node, path, &json!({ "mapping": mapping }))["warnings"].to_string()
    };
    assert!(!finish(json!({ "name": "list", "columns": { "A": "skip" } })).contains("ignored"));
    let said = finish(json!({ "name": "other", "other_sources": [{ "unknown": 1 }] }));
    assert!(said.contains("mapping/name") && said.contains("mapping/other_sources"), "{said}");

    let table = "Subject,Start Date\nLunch,2090-01-31\n";
    let calendar = "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:a\nDTSTART:20900401T090000Z\nEND:VEVENT\nEND:VCALENDAR\n";
    for (kind, file, reads_header) in
        [("text/csv", table, true), ("text/calendar", calendar, false)]
    {
        let line = "POST /v1/import/events?mapping=%7B%22header_row%22:1,%22lender%22:%22x%22%7D";
        let said =
            send(&node, line, &[("content-type", kind)], file).json()["warnings"].to_string();
        assert!(said.contains("mapping/lender"), "{said}");
        assert_eq!(said.contains("mapping/header_row"), !reads_header, "{said}");
    }
}

#[test]
fn an_undo_names_confidential_events_and_continues_past_events_without_a_result() {
    let node = TestNode::start();
    let event = |uid: String, privacy: &str| json!({ "uid": uid, "start": "2090-01-01T09:00:00", "privacy": privacy });
    let undo = |since: &str| {
        post(&node, "/v1/undo", &json!({ "since": since, "until": "2100-01-01T00:00:00Z" }))
    };
    post(&node, "/v1/events", &event("doctor".into(), "secret"));
    let warned = json!(["these cannot be undone: edits of private events"]);
    assert_eq!(undo("2000-01-01T00:00:00Z")["warnings"], warned);
    assert_eq!(undo("2099-01-01T00:00:00Z")["warnings"], Value::Null);

    let private = (0..100).map(|number| event(format!("a{number}"), "private"));
    post(&node, "/v1/events", &private.chain([event("z".into(), "public")]).collect());
    assert_eq!(undo("2000-01-01T00:00:00Z")["events"][0]["uid"], "z");
}

#[test]
fn a_retry_has_the_outcomes_of_its_first_attempt() {
    let timed = |limit: u32, time: &str| {
        let mut body =
            publication("policy_update", json!({ "limit": limit, "title": format!("At {time}") }));
        body["time"] = json!(time);
        body
    };
    let (new, old) = (timed(2, "2020-01-02T00:00:00Z"), timed(1, "2020-01-01T00:00:00Z"));
    let event = json!({
        "specversion": "1.0", "id": "1", "source": "erp", "type": "policy_update", "time": new["time"], "data": new["payload"],
    });
    let key = [JSON, ("idempotency-key", "first")];
    for (headers, body, pointer, expected) in [
        (&key[..], new.clone(), "/outcomes", "applied"),
        (&key, json!([new, old]), "/1/outcomes", "not_applied"),
        (&key, event.clone(), "/outcomes", "applied"),
        (&[JSON], event, "/outcomes", "applied"),
    ] {
        let node = TestNode::start();
        let mut start = publication("policy_start", json!({ "start_date": "2090-04-01" }));
        start["time"] = json!("2019-01-01T00:00:00Z");
        post(&node, "/v1/publish", &start);
        let [first, retry] =
            [(); 2].map(|()| send(&node, "POST /v1/publish", headers, &body.to_string()).json());
        let outcomes = json!(["limit", "title"].map(|field| [field, expected]));
        let stated = retry.pointer(pointer).and_then(Value::as_array).into_iter().flatten();
        assert_eq!(
            Value::from_iter(stated.map(|field| json!([field["field"], field["outcome"]]))),
            outcomes,
            "{retry}"
        );
        assert_eq!(first.pointer(pointer), retry.pointer(pointer));
        assert_eq!(retry.pointer(&pointer.replace("outcomes", "replayed")), Some(&json!(true)));
    }
}
