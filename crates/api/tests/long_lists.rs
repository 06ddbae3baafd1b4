//! Lists that are longer than one page: paging, streaming and compression.

use std::io::Read as _;

use fasti_test_node::TestNode;
use flate2::read::GzDecoder;
use serde_json::{Value, json};

use crate::common::{agent, json, send};

fn get(node: &TestNode, path: &str) -> Value {
    let got = send(node, &format!("GET {path}"), &[], "");
    assert_eq!(got.status, 200, "{}", got.text);
    got.json()
}

fn post(node: &TestNode, path: &str, body: &Value) {
    let got = json(node, &format!("POST {path}"), &body.to_string());
    assert!(got.status < 300, "{}", got.text);
}

/// One member of every item, following `next`.
fn paged(node: &TestNode, list: &str, query: &str, member: &str) -> Vec<String> {
    let (mut values, mut after) = (Vec::new(), String::new());
    loop {
        let page = get(node, &format!("/v1/{list}?{query}{after}"));
        let items = page[list].as_array().unwrap();
        values.extend(items.iter().map(|item| item[member].as_str().unwrap().to_owned()));
        let Some(next) = page["next"].as_str() else { return values };
        after = format!("&after={next}");
    }
}

fn publish(node: &TestNode, count: usize) -> Vec<String> {
    let ids: Vec<String> = (0..count).map(|number| format!("P{number:03}")).collect();
    let publication = |id| json!({"type": "policy_start", "payload": {"policy_id": id, "start_date": "2036-04-01"}});
    post(node, "/v1/publish", &ids.iter().map(publication).collect());
    ids
}

#[test]
fn pages_of_bookings_cover_every_room_once() {
    let node = TestNode::start();
    let daily = json!([{"@type": "RecurrenceRule", "frequency": "daily", "count": 360}]);
    let today = jiff::tz::TimeZone::UTC.to_datetime(jiff::Timestamp::now()).date();
    let [first, second] = [1, 2].map(|days| today + jiff::Span::new().days(days));
    for room in ["A", "B", "C"] {
        post(&node, "/v1/resources", &json!({"name": room}));
        let event = json!({
            "start": format!("{first}T09:00:00"), "duration": "PT1H", "timeZone": "Etc/UTC", "recurrenceRules": daily,
        });
        post(&node, "/v1/bookings", &json!({"resource": room, "uid": room, "event": event}));
    }
    let event =
        json!({"start": format!("{second}T09:30:00"), "duration": "PT1H", "timeZone": "Etc/UTC"});
    json(
        &node,
        "POST /v1/bookings?confirm=true",
        &json!({"resource": "B", "uid": "late", "event": event}).to_string(),
    );

    assert_eq!(get(&node, "/v1/bookings")["more"], true);
    let mut ids = paged(&node, "bookings", "limit=1000", "id");
    assert_eq!(ids, paged(&node, "bookings", "limit=360", "id"));
    ids.sort();
    ids.dedup();
    assert_eq!(ids.len(), 3 * 360 + 1);
    let hour = format!("from={second}T09:59:59Z&to={second}T11:00:00Z&limit=1");
    let mut uids = paged(&node, "bookings", &hour, "uid");
    uids.sort();
    assert_eq!(uids, ["A", "B", "C", "late"]);
    let between = format!("from={first}T10:00:00Z&to={second}T09:00:00Z");
    assert_eq!(get(&node, &format!("/v1/bookings?{between}"))["bookings"], json!([]));
    assert_eq!(paged(&node, "bookings", "state=displaced", "uid"), ["late"]);
    send(&node, "GET /v1/bookings?after=x", &[], "").assert_problem(
        422,
        "invalid",
        "previous page",
    );
}

#[test]
fn the_list_of_policies_is_complete_or_paged() {
    let node = TestNode::start();
    assert_eq!(get(&node, "/v1/policies"), json!({"policies": []}));
    let ids = publish(&node, 200);
    // This UID sorts before the policies and the next one among them, but neither is one.
    for uid in ["agenda", "policy-P100%20notes"] {
        json(&node, &format!("PUT /v1/events/{uid}"), r#"{"start": "2036-04-01T09:00:00"}"#);
    }
    for query in ["", "limit=100", "limit=7", "limit=1000"] {
        assert_eq!(paged(&node, "policies", query, "policy"), ids, "{query}");
    }
    for id in ["agenda", "P150"] {
        post(&node, &format!("/v1/policies/{id}/propose"), &json!({}));
    }
    assert_eq!(paged(&node, "policies", "proposed=true&limit=1", "policy"), ["agenda", "P150"]);
    assert_eq!(paged(&node, "policies", "limit=100", "policy").len(), 201);
}

#[test]
fn large_responses_are_compressed_on_request() {
    let node = TestNode::start();
    publish(&node, 200);
    let fetch = |path: &str| {
        let request = agent().get(format!("http://{}{path}", node.address));
        let token = format!("Bearer {}", TestNode::TOKEN);
        request.header("authorization", token).header("accept-encoding", "gzip").call().unwrap()
    };
    for path in ["/v1/policies", "/v1/events"] {
        let mut response = fetch(path);
        assert_eq!(response.headers()["content-encoding"], "gzip");
        let (packed, mut text) = (response.body_mut().read_to_vec().unwrap(), String::new());
        GzDecoder::new(&packed[..]).read_to_string(&mut text).unwrap();
        assert!(packed.len() * 3 < text.len());
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), get(&node, path));
    }
    for path in ["/v1/members", "/v1/stream"] {
        assert!(!fetch(path).headers().contains_key("content-encoding"), "{path}");
    }
}

#[test]
fn a_large_response_keeps_its_length_without_a_common_encoding() {
    let node = TestNode::start();
    publish(&node, 200);
    let plain = send(&node, "GET /v1/events", &[], "");
    assert!(plain.text.len() > 32 * 1024);
    let got = send(&node, "GET /v1/events", &[("accept-encoding", "br")], "");
    assert_eq!(got.header("content-length"), plain.text.len().to_string());
    assert_eq!(got.text, plain.text);
}
