//! A policy's documents, which the web UI stores as inline attachments.

use fasti_api::testing::TestNode;
use serde_json::json;

use crate::common::{json, send};

#[test]
fn the_largest_upload_is_approved_and_reaches_apps_but_lists_can_omit_it() {
    let node = TestNode::start();
    assert!(json(&node, "PUT /v1/level", r#"{"level":2,"force":true}"#).status < 300);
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
    assert_eq!(json(&node, "POST /v1/policies/A/approve", "").status, 200);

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
