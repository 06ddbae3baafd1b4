//! Every route that takes a calendar accepts its title, and none creates a twin.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::Got;
use crate::common::user::User;

/// Names that a user may type, and the calendar that each means.
const NAMES: [(&str, &str); 6] = [
    ("City Council", "council"),
    ("city council", "council"),
    ("COUNCIL", "council"),
    ("council", "council"),
    ("Calendar", "default"),
    ("Policies", "policies"),
];

type Write = fn(&User<'_>, &str, &str) -> Got;

/// Each way to put the event with a UID into a named calendar.
const WRITES: [Write; 7] = [
    |user, uid, name| user.send("POST /v1/events", event(uid, name)),
    |user, uid, name| user.send("POST /v1/events", json!([event(uid, name)])),
    |user, uid, name| user.send(&format!("PUT /v1/events/{uid}"), event(uid, name)),
    |user, uid, name| {
        user.ok("POST /v1/events", json!({ "uid": uid, "start": "2090-04-01T09:00:00" }));
        user.send(&format!("PATCH /v1/events/{uid}"), json!({ "fasti:calendar": name }))
    },
    |user, uid, name| {
        let series = json!({ "start": "2090-04-01T09:00:00", "recurrenceRules": [{ "frequency": "daily", "count": 4 }] });
        user.ok(&format!("PUT /v1/events/old-{uid}"), series);
        let split = json!({ "recurrence_id": "2090-04-03T09:00:00", "uid": uid, "patch": { "fasti:calendar": name } });
        user.send(&format!("POST /v1/events/old-{uid}/split"), split)
    },
    |user, uid, name| {
        user.ok("POST /v1/resources", json!({ "name": uid }));
        user.send("POST /v1/bookings", json!({ "resource": uid, "event": event(uid, name) }))
    },
    |user, uid, name| {
        let lines = format!("UID:{uid}\r\nDTSTART:20900401T090000Z\r\nSUMMARY:{uid}");
        let file = format!(
            "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\n{lines}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
        );
        let request = format!("POST /v1/import/events?calendar={}", name.replace(' ', "%20"));
        user.request(&request, &[("content-type", "text/calendar")], &file)
    },
];

fn event(uid: &str, calendar: &str) -> Value {
    json!({
        "uid": uid, "start": "2090-04-01T09:00:00", "duration": "PT1H", "timeZone": "Etc/UTC",
        "fasti:calendar": calendar,
    })
}

fn with_council(node: &TestNode) -> User<'_> {
    let office = User::office(node);
    office.ok("PATCH /v1/calendars/council", json!({ "title": "City Council" }));
    office
}

fn ids(user: &User<'_>) -> Value {
    let list = user.get("/v1/calendars");
    list["calendars"].as_array().unwrap().iter().map(|calendar| calendar["id"].clone()).collect()
}

fn calendar_of(user: &User<'_>, uid: &str) -> Value {
    user.get(&format!("/v1/events/{uid}"))["fasti:calendar"].clone()
}

#[test]
fn every_write_finds_a_calendar_by_any_of_its_names() {
    let node = TestNode::start();
    let office = with_council(&node);
    for (route, write) in WRITES.iter().enumerate() {
        for (number, (name, id)) in NAMES.into_iter().enumerate() {
            let uid = format!("event-{route}-{number}");
            let got = write(&office, &uid, name);
            assert!(got.status < 300, "{uid}: {}", got.text);
            assert_eq!(calendar_of(&office, &uid), id, "{uid}");
            assert!(
                !got.text.contains("warning_codes") && !got.text.contains("\"code\""),
                "{uid}: {}",
                got.text
            );
        }
    }
    assert_eq!(ids(&office), json!(["council", "default", "policies"]));

    let repeat = || office.ok("PUT /v1/events/again", event("again", "City Council"));
    assert_eq!(repeat()["entry"], repeat()["entry"]);
    office.ok("POST /v1/events", json!([event("first", "Board"), event("second", "board")]));
    assert_eq!(calendar_of(&office, "second"), "Board");
}

#[test]
fn an_exact_id_wins_with_a_warning_and_an_unclear_name_is_refused() {
    let node = TestNode::start();
    let office = with_council(&node);
    for (id, title, privacy) in [
        ("Parks", "Gardens", "public"),
        ("recreation", "Parks", "public"),
        ("east", "Team", "public"),
        ("west", "Team", "public"),
        ("health", "Doctors", "private"),
    ] {
        office.ok(
            &format!("PATCH /v1/calendars/{id}?confirm=true"),
            json!({ "title": title, "privacy": privacy }),
        );
    }
    let before = ids(&office);
    for (route, write) in WRITES.iter().enumerate() {
        let uid = format!("exact-{route}");
        let got = write(&office, &uid, "Parks");
        assert!(got.text.contains("also the title of \\\"recreation\\\""), "{uid}: {}", got.text);
        assert_eq!(calendar_of(&office, &uid), "Parks");
        for name in ["Team", "Doctors"] {
            let got = write(&office, &format!("{name}-{route}"), name);
            assert!(got.text.contains("use the exact ID"), "{name} {route}: {}", got.text);
        }
    }
    assert_eq!(ids(&office), before);
}

#[test]
fn the_routes_of_a_calendar_and_its_retention_accept_its_title() {
    let node = TestNode::start();
    let office = with_council(&node);
    let edited = office.ok("PATCH /v1/calendars/City%20Council", json!({ "description": "Votes" }));
    assert_eq!([&edited["id"], &edited["description"]], ["council", "Votes"]);
    let refused = office.send("PATCH /v1/calendars/Council", json!({ "title": "Youth Council" }));
    assert!(refused.status == 422 && refused.text.contains("use that ID"), "{}", refused.text);
    let ann = office.add("ann", "staff");
    let hidden = ann.ok("PUT /v1/calendars/City%20Council/hidden", json!({ "hidden": true }));
    assert_eq!(hidden["id"], "council");
    assert_eq!(ids(&office), json!(["council", "default"]));

    let keep = |name: &str, months: Value| {
        let query = if name == "Legal" { "?confirm=true" } else { "" };
        office.ok(
            &format!("PUT /v1/retention{query}"),
            json!({ "calendar": name, "months": months }),
        );
        let status = office.get("/v1/status");
        let rules = status["kept"].as_array().into_iter().flatten();
        Value::from_iter(rules.map(|rule| json!([rule["calendar"], rule["months"]])))
    };
    assert_eq!(keep("City Council", json!(84)), json!([["council", 84]]));
    assert_eq!(keep("city council", Value::Null), json!([]));
    // A stored rule keeps its meaning when a calendar gets its name as a title.
    keep("Legal", json!(12));
    office.ok("PATCH /v1/calendars/council", json!({ "title": "Legal" }));
    assert_eq!(keep("Legal", json!(1)), json!([["Legal", 1]]));
}

#[test]
fn staff_create_no_calendar() {
    let node = TestNode::start();
    let office = with_council(&node);
    let sam = office.add("sam", "staff");
    for (route, write) in WRITES[..5].iter().enumerate() {
        for name in ["Policies", "policies", "Picnics"] {
            let got = write(&sam, &format!("{name}-{route}"), name);
            assert!(got.text.contains("editor"), "{name} {route}: {}", got.text);
        }
        let uid = format!("own-{route}");
        write(&sam, &uid, "City Council");
        assert_eq!(calendar_of(&sam, &uid), "council");
    }
    assert_eq!(ids(&office), json!(["council", "default"]));
}
