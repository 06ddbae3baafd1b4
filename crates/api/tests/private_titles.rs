//! The node's token gets a user's private text only if it reads the event by its UID, over CalDAV, or with `include_private`.

use fasti_test_node::TestNode;
use serde_json::json;

use crate::common::user::User;

const SECRET: &str = "Biopsy";

#[test]
fn conflicts_and_statuses_hide_a_private_title_from_the_nodes_token() {
    let node = TestNode::start();
    let office = User::office(&node);
    let kim = office.add("kim", "editor");
    let series = json!({
        "title": SECRET, "privacy": "private", "start": "2090-01-02T09:00:00", "timeZone": "Etc/UTC",
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly" }],
    });
    kim.ok("PUT /v1/events/visit", series);

    // Boston moves the series away from the occurrence that Kim changes.
    let mut boston = node.boston();
    let occurrence = json!({ "title": format!("{SECRET} result"), "start": "2090-01-09T14:00:00" });
    let patch = json!({ "recurrenceOverrides": { "2090-01-09T09:00:00": occurrence } });
    kim.ok("PATCH /v1/events/visit", patch);
    boston.patch("visit", &json!({ "start": "2090-01-03T10:00:00" }));

    let own = &kim.get("/v1/conflicts")["conflicts"][0];
    assert_eq!([&own["kind"], &own["title"]], ["occurrence", SECRET]);
    assert_eq!(own["values"][0]["value"]["title"], occurrence["title"]);

    for path in ["/v1/conflicts", "/v1/status?policy=visit"] {
        let text = office.get(path).to_string();
        assert!(text.contains("Busy") && !text.contains(SECRET), "{text}");
    }
    assert!(!office.get("/v1/duties").to_string().contains(SECRET));

    for path in [
        "/v1/events/visit",
        "/v1/events?include_private=true",
        "/dav/calendars/default/",
        "/dav/calendars/default/visit.ics",
    ] {
        let got = office.request(&format!("GET {path}"), &[], "");
        assert!(got.text.contains(SECRET), "{path}: {}", got.text);
    }
}
