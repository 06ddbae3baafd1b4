//! A request that asks for a dry run never writes, wherever it has the flag.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{agent, json, send};

const JSON: (&str, &str) = ("content-type", "application/json");

/// The places in which the manual offers a flag.
const SUPPORTED: [(&str, &str, &str); 32] = [
    ("/v1/publish", "query", "dry_run"),
    ("/v1/events", "query", "dry_run"),
    ("/v1/events/{uid}", "query", "dry_run"),
    ("/v1/events/{uid}/restore", "query", "dry_run"),
    ("/v1/bookings", "query", "dry_run"),
    ("/v1/conflicts/{id}/resolve", "query", "dry_run"),
    ("/v1/conflicts/{id}/approve", "query", "dry_run"),
    ("/v1/policies/{id}/save", "query", "dry_run"),
    ("/v1/policies/{id}/discard", "query", "dry_run"),
    ("/v1/policies/{id}/propose", "query", "dry_run"),
    ("/v1/policies/{id}/approve", "query", "dry_run"),
    ("/v1/policies/{id}/reject", "query", "dry_run"),
    ("/v1/policies/{id}/retract", "query", "dry_run"),
    ("/v1/policies/{id}/reinstate", "query", "dry_run"),
    ("/v1/policies/{id}/revoke", "query", "dry_run"),
    ("/v1/policies/{id}/sign-off", "query", "dry_run"),
    ("/v1/import/events", "query", "dry_run"),
    ("/v1/import/events", "query", "preview"),
    ("/v1/import/policies", "query", "dry_run"),
    ("/v1/import/policies", "query", "preview"),
    ("/v1/import/items", "query", "dry_run"),
    ("/v1/import/finish", "query", "dry_run"),
    ("/v1/events/{uid}/split", "body", "dry_run"),
    ("/v1/undo", "body", "preview"),
    ("/v1/users/{name}/hand-over", "body", "dry_run"),
    ("/v1/subscriptions/{name}/resolve", "body", "dry_run"),
    ("/v1/erasures", "body", "dry_run"),
    ("/v1/erasures/people", "body", "dry_run"),
    ("/v1/retention", "body", "dry_run"),
    // These take their write's body, and never write.
    ("/v1/erasures/plan", "body", "dry_run"),
    ("/v1/erasures/people/plan", "body", "dry_run"),
    ("/v1/retention/plan", "body", "dry_run"),
];

/// Skips the schema check of `send`, which is too slow for hundreds of requests.
fn is_refused(node: &TestNode, method: &str, path: &str, place: &str, flag: &str) -> bool {
    let needs_subject = ["/v1/import/items", "/v1/import/finish"].contains(&path);
    let mut query = Vec::from_iter(needs_subject.then(|| "subject=events".to_owned()));
    query.extend((place == "query").then(|| format!("{flag}=true")));
    let id = "1".repeat(64);
    let segments = path.split('/').map(|part| if part.starts_with('{') { &*id } else { part });
    let path = Vec::from_iter(segments).join("/");
    let request = ureq::http::Request::builder()
        .method(&*method.to_uppercase())
        .uri(format!("http://{}{path}?{}", node.address, query.join("&")))
        .header("authorization", format!("Bearer {}", TestNode::TOKEN))
        .header(JSON.0, JSON.1)
        .header(flag, (place == "header").to_string());
    let body = if place == "body" { json!({ flag: true }) } else { json!({}) };
    let mut response = agent().run(request.body(body.to_string()).unwrap()).unwrap();
    let text = response.body_mut().read_to_string().unwrap();
    // This route refuses the token before it reads the body.
    if path == "/v1/passwords" && place == "body" {
        return response.status() == 403 && text.contains("sign-on-only");
    }
    response.status() == 400 && text.contains("so nothing was changed")
}

#[test]
fn every_write_route_reads_a_flag_or_refuses_it() {
    let node = TestNode::start();
    let description: Value = serde_json::from_str(fasti_api::openapi_description()).unwrap();
    let (mut routes, mut wrong) = (0, Vec::new());
    for (path, methods) in description["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            if ["get", "options"].contains(&method.as_str()) {
                continue;
            }
            routes += 1;
            assert!(operation["responses"]["400"].is_object(), "{method} {path}");
            let content = &operation["requestBody"]["content"];
            let is_file = content.get("application/octet-stream").is_some();
            for place in ["query", "header"].into_iter().chain((!is_file).then_some("body")) {
                for flag in ["dry_run", "preview"] {
                    let is_supported = SUPPORTED.contains(&(path.as_str(), place, flag));
                    if is_refused(&node, method, path, place, flag) == is_supported {
                        wrong.push(format!("{method} {path}: {flag} in the {place}"));
                    }
                }
            }
        }
    }
    assert!(routes > 60 && wrong.is_empty(), "{routes} routes: {wrong:#?}");
}

#[test]
fn a_misplaced_flag_changes_nothing() {
    let node = TestNode::start();
    let event = r#"{"title":"Talk","start":"2030-04-01T09:00:00"}"#;
    assert_eq!(json(&node, "PUT /v1/events/a", event).status, 201);
    let events = || send(&node, "GET /v1/events", &[], "").json()["events"].clone();
    let (before, erase) = (events(), r#"{"events":["a"]}"#);
    let policy = json!({"policy_id": "P", "start_date": "2030-04-01", "preview": true});
    let publication = json!({"type": "policy_start", "payload": policy, "preview": "A summary"});
    let mut flagged = publication.clone();
    flagged["dry_run"] = json!(true);
    let batch = json!([publication, 7, flagged]).to_string();
    for (request, body, hint) in [
        ("POST /v1/erasures?dry_run=true", erase, r#""dry_run": true in the body"#),
        ("POST /v1/erasures?a=b&dry%5Frun", erase, "in the body"),
        ("POST /v1/erasures?dryRun=All", erase, "in the body"),
        ("DELETE /v1/events/a?dry-run=1", "", "?dry_run=true in the query"),
        ("DELETE /v1/events/a", "dry_run=true", "?dry_run=true in the query"),
        ("DELETE /dav/calendars/default/a.ics?dry_run=true", "", "no dry run"),
        ("POST /v1/publish", batch.as_str(), "?dry_run=true in the query"),
    ] {
        json(&node, request, body).assert_problem(400, "malformed", hint);
    }
    assert_eq!(send(&node, "POST /v1/erasures", &[JSON, ("x-dry-run", "1")], erase).status, 400);
    assert_eq!(events(), before);

    // A policy's own fields are content, and a flag that is off asks for the write.
    assert_eq!(json(&node, "POST /v1/publish", &publication.to_string()).status, 201);
    assert_eq!(json(&node, "POST /v1/erasures?dry_run=false", erase).status, 202);
    assert_ne!(events(), before);
}
