//! Whoever removes a guest from a meeting learns whether the guest is told.

use fasti_model::systems::{NewSubscription, Secret, Start, Target};
use fasti_replication::notice::systems::Filter;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

const ANN: &str = "ann@denver.fasti.invalid";
const BOB: &str = "bob@denver.fasti.invalid";
const EVE: &str = "eve@example.org";
const THIRD_DAY: &str = "2090-01-04T09:00:00";

fn meeting() -> Value {
    let guest = |address: &str| json!({ "sendTo": { "imip": format!("mailto:{address}") }, "roles": { "attendee": true } });
    json!({
        "title": "Talk", "start": "2090-01-02T09:00:00", "duration": "PT1H", "timeZone": "UTC",
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "daily", "count": 5 }],
        "replyTo": { "imip": format!("mailto:{ANN}") },
        "participants": { "bob": guest(BOB), "eve": guest(EVE) },
    })
}

fn without_guests() -> Value {
    json!({ "participants": { "bob": null, "eve": null } })
}

/// Ann organizes the meetings.
fn organizer(node: &TestNode) -> User<'_> {
    let operator = User::office(node);
    operator.ok("PUT /v1/privacy", json!({ "visibility": "user" }));
    operator.add("bob", "editor");
    operator.add("ann", "editor")
}

/// The node of these tests delivers nothing.
fn add_mail(node: &TestNode) {
    let target = Target { url: "smtp://127.0.0.1:1".into(), options: "{}".into() };
    let mail = NewSubscription {
        name: "Mail".into(),
        target,
        filter: Filter::default(),
        start: Start::Now,
        secret: Secret(vec![7; 32]),
    };
    node.ask(mail).unwrap();
}

/// The guests that a response tells its reader to inform.
fn untold(response: &Value) -> String {
    let warnings = response["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str);
    warnings.filter_map(|warning| Some(warning.split_once("tell them yourself: ")?.1)).collect()
}

/// Creates a meeting and patches it. The dry run must name the same guests.
#[track_caller]
fn untold_after(user: &User<'_>, event: Value, patch: Value) -> String {
    let uid = user.ok("POST /v1/events", event)["uid"].take();
    let request = format!("PATCH /v1/events/{}", uid.as_str().unwrap());
    let predicted = untold(&user.ok(&format!("{request}?dry_run=true"), patch.clone()));
    assert_eq!(untold(&user.ok(&request, patch)), predicted);
    predicted
}

#[test]
fn the_guests_without_mail_are_named_for_any_privacy_and_extent() {
    let node = TestNode::start();
    let ann = organizer(&node);
    let occurrence =
        json!({ "participants": { "ann": { "sendTo": { "imip": format!("mailto:{ANN}") } } } });
    let from_one = json!({ "recurrenceOverrides": { THIRD_DAY: occurrence } });

    for (has_mail, expected) in [(false, format!("{BOB}, {EVE}")), (true, BOB.to_owned())] {
        if has_mail {
            add_mail(&node);
        }
        for privacy in ["public", "private", "secret"] {
            let mut event = meeting();
            event["privacy"] = json!(privacy);
            for patch in [without_guests(), from_one.clone()] {
                assert_eq!(untold_after(&ann, event.clone(), patch), expected, "{privacy}");
            }

            let uid = ann.ok("POST /v1/events", event)["uid"].take();
            let request = format!("POST /v1/events/{}/split", uid.as_str().unwrap());
            let split = json!({ "recurrence_id": THIRD_DAY, "patch": without_guests() });
            assert_eq!(untold(&ann.ok(&request, split)), expected, "{privacy}");
        }
    }

    // Fasti never invited this guest, so it mails her no cancellation.
    let mut event = meeting();
    event["participants"]["eve"]["scheduleAgent"] = json!("client");
    assert_eq!(untold_after(&ann, event, json!({ "participants": { "eve": null } })), EVE);
}

#[test]
fn a_change_that_leaves_no_guest_expecting_a_meeting_names_none() {
    let node = TestNode::start();
    let ann = organizer(&node);
    let with = |member: &str, value: Value| {
        let mut event = meeting();
        event[member] = value;
        event
    };

    for event in [
        with("start", json!("2020-01-02T09:00:00")),
        with("status", json!("cancelled")),
        with("fasti:invite", json!(false)),
    ] {
        let mut patch = without_guests();
        patch["fasti:invite"] = event["fasti:invite"].clone();
        let operator = User::office(&node);
        assert_eq!(untold_after(&operator, event, patch), "");
    }

    let mut declined = meeting();
    declined["participants"]["eve"]["participationStatus"] = json!("declined");
    assert_eq!(untold_after(&ann, declined, json!({ "participants": { "eve": null } })), "");

    // Bob already misses one occurrence, which moves with the series.
    let overrides = json!({ THIRD_DAY: { "participants/bob": null } });
    for patch in [json!({ "title": "Walk" }), json!({ "start": "2090-01-02T10:00:00" })] {
        assert_eq!(untold_after(&ann, with("recurrenceOverrides", overrides.clone()), patch), "");
    }
}

#[test]
fn an_app_that_continues_a_series_without_a_guest_gets_a_note() {
    let node = TestNode::start();
    let ann = organizer(&node);
    let eve = format!("ATTENDEE:mailto:{EVE}\n");
    let both = format!("{eve}ATTENDEE:mailto:{BOB}\n");

    save(&ann, "talk", "20900102", &format!("RRULE:FREQ=DAILY\n{both}"));
    save(&ann, "talk", "20900102", &format!("RRULE:FREQ=DAILY;UNTIL=20900103T090000Z\n{both}"));
    save(&ann, "later", "20900104", &format!("RRULE:FREQ=DAILY\n{eve}"));
    let later = copy(&ann, "later");
    assert!(later.contains(&format!("tell them yourself: {BOB}.")), "{later}");
}

#[test]
fn only_the_organizers_app_gets_a_note() {
    let node = TestNode::start();
    let ann = organizer(&node);
    let carl = User::office(&node).add("carl", "editor");

    let guests = format!("ATTENDEE:mailto:{BOB}\nATTENDEE;SCHEDULE-AGENT=CLIENT:mailto:{EVE}\n");
    save(&ann, "talk", "20900102", &guests);
    assert!(!copy(&ann, "talk").contains("[Fasti]"));

    // The app itself tells Eve.
    save(&ann, "talk", "20900102", "");
    let [own, others] = [&ann, &carl].map(|user| copy(user, "talk"));
    assert!(own.contains(&format!("tell them yourself: {BOB}.")), "{own}");
    assert!(others.contains("SUMMARY:Talk") && !others.contains(BOB), "{others}");
}

/// Saves Ann's meeting as a calendar app does.
#[track_caller]
fn save(user: &User<'_>, uid: &str, day: &str, lines: &str) {
    let text = format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:{uid}\nDTSTART:{day}T090000Z\nDURATION:PT1H\n\
         SUMMARY:Talk\nORGANIZER:mailto:{ANN}\n{lines}END:VEVENT\nEND:VCALENDAR\n"
    );
    let request = format!("PUT /dav/calendars/default/{uid}.ics");
    let saved = user.request(&request, &[("content-type", "text/calendar")], &text);
    assert!(saved.status < 300, "{}", saved.text);
}

/// The event as a user's app gets it, with its lines unfolded.
fn copy(user: &User<'_>, uid: &str) -> String {
    let got = user.send(&format!("GET /dav/calendars/default/{uid}.ics"), Value::Null);
    got.text.replace("\r\n ", "")
}
