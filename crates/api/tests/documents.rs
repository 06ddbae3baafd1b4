//! A policy's documents: those stored by hash, and the inline attachments of release 0.2.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{Got, json, send};

/// The SHA-256 of "abc", from FIPS 180-2, appendix B.1.
const ABC: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
const BYTES: (&str, &str) = ("content-type", "application/octet-stream");

pub(crate) fn upload(node: &TestNode, name: &str, content: &str) -> Got {
    send(node, &format!("POST /v1/documents?name={name}"), &[BYTES], content)
}

fn without_four_eyes() -> TestNode {
    let node = TestNode::start();
    assert_eq!(json(&node, "PUT /v1/four-eyes", r#"{"on":false}"#).status, 204);
    node
}

fn publish(node: &TestNode, id: &str, mut payload: Value) -> Got {
    (payload["policy_id"], payload["start_date"]) = (json!(id), json!("2024-04-01"));
    json(
        node,
        "POST /v1/publish",
        &json!({ "type": "policy_start", "payload": payload }).to_string(),
    )
}

#[test]
fn an_approval_signs_the_hash_and_every_version_stays_available() {
    let node = without_four_eyes();
    let get = |path: &str| json(&node, &format!("GET {path}"), "");
    let [old, new] =
        ["abc", "abd"].map(|content| upload(&node, "r%C3%A8gles.html", content).json());
    assert_eq!(old, json!({ "name": "règles.html", "sha256": ABC, "size": 3 }));
    assert_eq!(publish(&node, "A", json!({ "fasti:documents": [old] })).status, 201);
    let approved = json(&node, "POST /v1/policies/A/approve", "").json();
    assert_eq!(approved["approved"][0]["content"]["fasti:policy"]["documents"], json!([old]));

    // Only the hash differs.
    assert_eq!(publish(&node, "A", json!({ "fasti:documents": [new] })).json()["pending"], true);
    assert_eq!(get("/v1/policies/A/terms").json()["payload"]["fasti:documents"], json!([old]));
    assert_eq!(json(&node, "POST /v1/policies/A/approve", "").status, 200);
    assert_eq!(get("/v1/policies/A/terms").json()["payload"]["fasti:documents"], json!([new]));
    assert!(get("/dav/calendars/policies/policy-A.ics").text.contains("Document: règles.html"));

    let first = get("/v1/policies/A/documents?limit=1").json();
    let rest =
        get(&format!("/v1/policies/A/documents?limit=1&after={}", first["next"].as_str().unwrap()))
            .json();
    assert_eq!(
        [&first, &rest].map(|page| &page["documents"][0]["sha256"]),
        [&old["sha256"], &new["sha256"]]
    );
    assert!(rest["next"].is_null());
    assert_eq!(get("/v1/status").json()["documents"]["stored"], 2);
    let download = get(&format!("/v1/documents/{ABC}"));
    assert_eq!((&*download.text, download.header("content-type")), ("abc", BYTES.1));
    assert_eq!(
        download.header("content-disposition"),
        "attachment; filename*=UTF-8''r%C3%A8gles.html"
    );
}

#[test]
fn bad_uploads_and_references_are_refused() {
    let node = without_four_eyes();
    upload(&node, "..%2Fa", "abc").assert_problem(422, "invalid", "file name");
    upload(&node, "a", "").assert_problem(422, "invalid", "empty");
    upload(&node, "a", &"x".repeat((25 << 20) + 1)).assert_problem(413, "too-large", "25 MiB");
    let good = upload(&node, "a", "abc").json();
    for (list, words) in [
        (json!([{ "name": "a", "sha256": "0".repeat(64), "size": 3 }]), "upload it first"),
        (json!([{ "name": "a", "sha256": ABC, "size": 4 }]), "3 bytes, not 4"),
        (json!([{ "name": "a/b", "sha256": ABC, "size": 3 }]), "file name"),
        (json!([good, good]), "two documents"),
        (json!(["a.pdf"]), "expected a list"),
        (good, "expected a list"),
    ] {
        publish(&node, "A", json!({ "fasti:documents": list }))
            .assert_problem(422, "invalid", words);
    }
}

#[test]
fn every_route_refuses_a_document_that_was_never_uploaded() {
    let node = without_four_eyes();
    publish(&node, "A", json!({}));
    let stored = json(&node, "GET /v1/events/policy-A", "").json();

    let requests = |document: &Value| {
        let patch = json!({ "fasti:policy": { "documents": [document] } });
        let amended = json!({ "2024-06-01": { "fasti:documents": [document] } });
        let mut event = stored.clone();
        event["fasti:policy"]["documents"] = json!([document]);
        let added = json!({ "fasti:documents": { "add": [document] } });
        [
            ("PUT /v1/events/policy-A", event),
            ("PATCH /v1/events/policy-A?dry_run=true", patch.clone()),
            ("PATCH /v1/events/policy-A", patch.clone()),
            ("PATCH /v1/events/policy-A", json!({ "fasti:policy": { "amendments": amended } })),
            ("POST /v1/policies/A/save", json!({ "patch": patch })),
            ("POST /v1/policies/A/save", json!({ "terms": added })),
        ]
    };
    let document = json!({ "name": "a", "sha256": ABC, "size": 3 });
    for (request, body) in requests(&document) {
        json(&node, request, &body.to_string()).assert_problem(422, "invalid", "upload it first");
    }
    assert_eq!(json(&node, "GET /v1/events/policy-A", "").json(), stored);

    upload(&node, "a", "abc");
    for (request, body) in requests(&document) {
        let response = json(&node, request, &body.to_string());
        assert_eq!(response.status, 200, "{request}: {}", response.text);
    }
}

#[test]
fn readers_get_neither_uploads_nor_the_documents_of_drafts() {
    let node = without_four_eyes();
    let user = json(&node, "POST /v1/users", r#"{"name":"reader","role":"reader"}"#).json();
    let credentials = format!("reader:{}", user["password"].as_str().unwrap());
    let reader = format!("Basic {}", data_encoding::BASE64.encode(credentials.as_bytes()));
    let statuses = || {
        [format!("GET /v1/documents/{ABC}"), "GET /v1/policies/A/documents".into()]
            .map(|request| send(&node, &request, &[("authorization", &reader)], "").status)
    };
    let document = upload(&node, "a", "abc").json();
    assert_eq!(statuses(), [404; 2]);
    let draft = json!({ "fasti:documents": [document], "fasti:review": "draft", "fasti:offices": ["Boston"] });
    assert_eq!(publish(&node, "A", draft).status, 201);
    assert_eq!(statuses(), [404; 2]);
    assert_eq!(json(&node, "POST /v1/policies/A/approve", "").status, 200);
    assert_eq!(statuses(), [200; 2]);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn lists_of_large_policies_are_complete() {
    let node = without_four_eyes();
    let ids = ["A", "B", "C", "D", "E"];
    for id in ids {
        assert_eq!(publish(&node, id, json!({ "text": id.repeat(550_000) })).status, 201);
    }
    for id in ["A", "D", "E"] {
        assert_eq!(json(&node, &format!("POST /v1/policies/{id}/approve"), "").status, 200);
    }
    let listed = |path: &str| -> String {
        let list = json(&node, &format!("GET {path}"), "").json();
        list["policies"]
            .as_array()
            .unwrap()
            .iter()
            .map(|policy| policy["policy"].as_str().unwrap())
            .collect()
    };
    assert_eq!(listed("/v1/policies?approved=true"), "ADE");
    assert_eq!(listed("/v1/report/overview"), "ABCDE");
    let released =
        fasti_model::command::Policies { after: String::new(), proposed: false, approved: true };
    assert_eq!(node.ask(released).unwrap().len(), 3);
}

#[test]
fn the_largest_upload_is_approved_and_reaches_apps_but_lists_can_omit_it() {
    let node = TestNode::start();
    let policy = json!({ "policy_id": "A", "start_date": "2024-04-01" });
    let publication = json!({ "type": "policy_start", "payload": policy });
    assert_eq!(json(&node, "POST /v1/publish", &publication.to_string()).status, 201);
    // 750,000 bytes.
    let data = "QUJD".repeat(250_000);
    let href = format!("data:application/pdf;base64,{data}");
    let link = json!({ "@type": "Link", "href": href, "rel": "enclosure", "title": "rules.pdf" });
    let patch = json!({ "links": { "rules": link } }).to_string();
    assert_eq!(json(&node, "PATCH /v1/events/policy-A", &patch).status, 200);
    assert_eq!(json(&node, "PUT /v1/four-eyes", r#"{"on":false}"#).status, 204);
    assert_eq!(json(&node, "POST /v1/policies/A/approve?confirm=true", "").status, 200);

    let list = json(&node, "GET /v1/policies", "").json();
    assert!(list["policies"][0]["approved"][0]["content"]["links"]["rules"] == link);
    let for_apps = send(&node, "GET /dav/calendars/policies/policy-A.ics", &[], "");
    assert_eq!(for_apps.status, 200, "{}", for_apps.text);
    assert!(for_apps.text.replace("\r\n ", "").contains(&data));

    let agenda = "/v1/events?expand=true&version=effective&from=2024-04-01&to=2024-04-02";
    for path in ["/v1/policies?approved=true", "/v1/report", agenda] {
        let short = send(&node, &format!("GET {path}"), &[("prefer", "omit-attachments")], "");
        assert!(short.text.contains("rules.pdf") && short.text.len() < 20_000, "{path}");
    }
}

/// The web UI writes occurrences of these back from the agenda.
#[test]
fn ordinary_events_keep_their_attachments_in_the_agenda() {
    let node = TestNode::start();
    let links = json!({ "notes": { "@type": "Link", "href": "data:text/plain;base64,QUJD" } });
    let event = json!({ "start": "2024-04-01T09:00:00", "links": links });
    assert_eq!(json(&node, "POST /v1/events", &event.to_string()).status, 201);
    let request = "GET /v1/events?expand=true&from=2024-04-01&to=2024-04-02";
    let agenda = send(&node, request, &[("prefer", "omit-attachments")], "").json();
    assert_eq!(agenda["events"][0]["event"]["links"], links);
}

#[test]
fn a_direction_override_is_refused_in_a_name_and_never_reaches_a_file_name() {
    let node = without_four_eyes();
    upload(&node, "rules%E2%80%AEfdp.exe", "abc").assert_problem(422, "invalid", "direction");
    let mut document = upload(&node, "%D7%97%D7%95%D7%A7.pdf", "abc").json();
    assert_eq!(document["name"], "חוק.pdf");
    assert_eq!(publish(&node, "A", json!({ "fasti:documents": [document] })).status, 201);
    document["name"] = json!("rules\u{202e}fdp.exe");
    publish(&node, "B", json!({ "fasti:documents": [document] })).assert_problem(
        422,
        "invalid",
        "direction",
    );
    for (query, name) in
        [("", "%D7%97%D7%95%D7%A7.pdf"), ("?name=rules%E2%80%AEfdp.exe", "rules_fdp.exe")]
    {
        let saved = json(&node, &format!("GET /v1/documents/{ABC}{query}"), "");
        assert_eq!(
            saved.header("content-disposition"),
            format!("attachment; filename*=UTF-8''{name}")
        );
    }
}
