//! Typed members stand beside each label and sentence that a program would otherwise have to read.

use fasti_test_node::TestNode;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

use crate::common::user::User;

const AGENDA: &str = "/v1/events?expand=true&from=2090-04-01&to=2090-04-30&zone=UTC";

fn without_labels(user: &User<'_>, path: &str) -> Value {
    let prefer = [("prefer", "omit-attachments, omit-labels")];
    let got = user.request(&format!("GET {path}"), &prefer, "");
    assert_eq!(got.status, 200, "{path}: {}", got.text);
    got.json()
}

/// The listed event with this title.
#[track_caller]
fn titled<'a>(list: &'a Value, title: &str) -> &'a Value {
    let mut events = list["events"].as_array().unwrap().iter();
    let found = events.find(|view| view["event"]["title"] == title);
    found.unwrap_or_else(|| panic!("no {title:?} in {list}"))
}

#[test]
fn a_proposals_label_and_notes_are_apart_from_its_text_on_request() {
    let node = TestNode::start();
    let office = User::office(&node);
    let text = "Book early.\n\nLink: https://example.org/own";
    let terms = |title: &str| {
        json!({
            "title": title, "start_date": "2090-04-01", "description": text, "form": "https://example.org/form",
            "fasti:deadlines": { "Report": "2090-04-20" },
        })
    };
    office.ok("PATCH /v1/policy-settings", json!({ "require_approval": true }));
    office.publish("A", terms("Travel"));
    office.ok("PATCH /v1/policy-settings", json!({ "require_approval": false }));
    // An author may type the same words.
    office.publish("B", terms("[Proposed] Merger"));

    let for_calendars = office.get(AGENDA);
    let shown = titled(&for_calendars, "[Proposed] Travel");
    let description = shown["event"]["description"].as_str().unwrap();
    assert!(description.starts_with("[Fasti]") && description.ends_with("/form"), "{description}");
    assert_eq!(shown["labels"], Value::Null);

    let proposed = json!({ "review": "proposed" });
    for path in [AGENDA, "/v1/events", "/v1/search?words=early"] {
        let list = without_labels(&office, path);
        for (title, labels) in [("Travel", &proposed), ("[Proposed] Merger", &Value::Null)] {
            let view = titled(&list, title);
            assert_eq!(view["labels"], *labels, "{path}: {view}");
            assert_eq!(view["event"]["description"], text, "{path}: {view}");
        }
    }
    assert_eq!(titled(&without_labels(&office, AGENDA), "Report: Travel")["labels"], proposed);
    assert_eq!(without_labels(&office, "/v1/events/policy-A?version=effective")["title"], "Travel");
}

#[test]
fn a_rooms_label_has_its_days() {
    let node = TestNode::start();
    let office = User::office(&node);
    office.ok("POST /v1/resources", json!({ "name": "Hall" }));
    // A series is booked only for the near future.
    let first = Timestamp::now().to_zoned_datetime(TimeZone::UTC).date() + 30.days();
    let daily = |title: &str, hour: u8, count: u8| {
        json!({
            "title": title, "start": format!("{first}T{hour}:00:00"), "timeZone": "Etc/UTC", "duration": "PT1H",
            "recurrenceRules": [{ "frequency": "daily", "count": count }],
        })
    };
    for (title, hour, held, wanted) in [("All", 10, 2, 2), ("Two", 12, 2, 6), ("Five", 14, 5, 6)] {
        let holder = json!({ "resource": "Hall", "event": daily("First", hour, held) });
        office.ok("POST /v1/bookings", holder);
        let second = json!({ "resource": "Hall", "event": daily(title, hour, wanted) });
        office.ok("POST /v1/bookings?confirm=true", second);
    }

    let agenda = without_labels(
        &office,
        &format!("/v1/events?expand=true&from={first}&to={first}&zone=UTC"),
    );
    let days = [0, 1, 2].map(|later: i32| (first + later.days()).to_string());
    for (title, days, more) in
        [("All", &days[..0], false), ("Two", &days[..2], false), ("Five", &days[..], true)]
    {
        let room = json!({ "taken": true, "days": days, "more": more });
        assert_eq!(titled(&agenda, title)["labels"], json!({ "room": room }));
    }
    assert_eq!(titled(&agenda, "First")["labels"], Value::Null);
}

#[test]
fn changes_and_decisions_have_codes() {
    let node = TestNode::start();
    let office = User::office(&node);
    office.ok("PUT /v1/four-eyes", json!({ "on": false }));
    office.publish("A", json!({ "start_date": "2020-01-01", "description": "Old." }));
    office.ok("POST /v1/policies/A/approve", json!({}));
    let amendment =
        json!({ "fasti:from": "2090-07-01", "description": "New.", "fasti:review": "proposal" });
    office.publish("A", amendment);

    let term = &office.get("/v1/policies/A")["changed_terms"][0];
    let members = json!([term["field"], term["from"], term["until"]]);
    assert_eq!(members, json!(["description", "2090-07-01", null]));

    let sides = &office.get("/v1/conflicts")["conflicts"][0]["values"];
    assert_eq!(json!([sides[0]["decision"], sides[1]["decision"]]), json!([null, "approved"]));

    let revoked = office.ok("POST /v1/policies/A/revoke", json!({}));
    let mut effects = revoked["effects"].as_array().unwrap().iter();
    let standing = effects.find(|effect| effect["kind"] == "standing").unwrap();
    assert_eq!(standing["codes"], json!(["in_force", "revoked"]));
}
