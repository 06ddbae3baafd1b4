//! Legal holds, as calendar apps meet them.

use fasti_api::testing::TestNode;
use serde_json::json;

use crate::common::{json, send};

#[test]
fn deleting_a_calendar_that_is_held_by_its_title_leaves_its_events() {
    let node = TestNode::start();
    let event = json!({"start": "2030-04-01T09:00:00", "fasti:calendar": "bids"});
    assert_eq!(send(&node, "MKCALENDAR /dav/calendars/bids/", &[], "").status, 201);
    for (request, body) in [
        ("PUT /v1/events/a", event),
        ("PUT /v1/retention", json!({"calendar": "Procurement", "hold": "case 5"})),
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
