//! A malformed value is refused on every route, and changes nothing. A harmless one gets no warning.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

const EVENT: &str = "/v1/events/policy-A";

fn with_policy(node: &TestNode) -> User<'_> {
    let operator = User::office(node);
    let terms = json!({
        "start_date": "2020-01-01",
        "end_date": "2090-12-31",
        "title": "Travel",
        "description": "Fly coach.",
    });
    operator.publish("A", terms);
    operator
}

fn publication(kind: &str, mut payload: Value) -> Value {
    payload["policy_id"] = json!("A");
    json!({ "type": kind, "payload": payload })
}

fn terms(user: &User<'_>) -> Value {
    user.get("/v1/policies/A/terms")["payload"].take()
}

/// Checks that a request gets 422 with these words, and leaves the policy as it was.
#[track_caller]
fn assert_refused(user: &User<'_>, request: &str, body: &Value, words: &str) {
    let before = user.get(EVENT);

    let got = user.send(request, body.clone());

    assert_eq!(got.status, 422, "{request} {body}: {}", got.text);
    assert!(got.text.contains(words), "{request} {body}: {}", got.text);
    assert_eq!(user.get(EVENT), before, "{request} {body}");
}

/// Fields that would not do what their sender means, each with words of its refusal.
fn malformed_fields() -> Vec<(Value, &'static str)> {
    let days = ["endDate", "End Date", "end-date", "end_dat", "end_dtae", "date_end", "end"];
    let terms = ["fasti:reveiw", "fasti:implementBy", "Fasti:Offices", "fasti_meeting"];
    let huge: Value = serde_json::from_str("123456789012345678901234567890").unwrap();

    let mut fields = vec![
        (json!({ "startDate": "6/1/2089" }), "start_date"),
        (json!({ "Title": "Trips" }), "rename it"),
        (json!({ "description": { "en": "Fly." } }), "expected a string"),
        (json!({ "description": 5 }), "expected a string"),
        (json!({ "account": huge }), "as a string"),
        (json!({ "accounts": [{ "number": huge }] }), "as a string"),
    ];
    fields.extend(days.map(|name| (json!({ name: "2089-06-30" }), "end_date")));
    fields.extend(terms.map(|name| (json!({ name: "draft" }), "fasti:review")));
    fields
}

#[test]
fn a_malformed_field_is_refused_in_a_publication_an_amendment_and_a_patch() {
    let node = TestNode::start();
    let operator = with_policy(&node);

    for (fields, words) in malformed_fields() {
        let mut dated = fields.clone();
        dated["fasti:from"] = json!("2080-01-01");
        let listed = json!({ "fasti:amendments": { "2080-01-01": fields } });
        for payload in [fields.clone(), dated, listed] {
            let body = publication("policy_update", payload);
            assert_refused(&operator, "POST /v1/publish", &body, words);
        }

        let patch = json!({ "fasti:policy": { "payload": fields } });
        assert_refused(&operator, &format!("PATCH {EVENT}"), &patch, words);
    }
}

#[test]
fn a_misspelled_review_creates_no_policy_and_spares_the_rest_of_its_batch() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let mistyped = json!({ "policy_id": "A", "start_date": "2020-01-01", "fasti:reveiw": "draft" });
    let correct = json!({ "policy_id": "B", "start_date": "2020-01-01" });
    let batch =
        [mistyped, correct].map(|payload| json!({ "type": "policy_start", "payload": payload }));

    let got = operator.send("POST /v1/publish", json!(batch));

    assert!(got.text.contains("fasti:reveiw"), "{}", got.text);
    assert_eq!(operator.send("GET /v1/policies/A", Value::Null).status, 404);
    assert_eq!(operator.get("/v1/policies/B/terms")["standing"], "in_force");
}

#[test]
fn a_custom_field_that_only_resembles_a_term_is_stored_without_a_warning() {
    let node = TestNode::start();
    let operator = with_policy(&node);

    for fields in [
        json!({ "end": "Roof", "start": "09:00", "end_rate": 5, "tile": "Ceramic", "id": 7 }),
        json!({ "send_date": "2089-06-30", "due_date": "2089-06-30", "fasting": true }),
        json!({ "endDate": "2090-12-31", "end_date": "2090-12-31" }),
        json!({ "account": i64::MAX, "rate": 1e15 }),
    ] {
        let written = operator.ok("POST /v1/publish", publication("policy_update", fields.clone()));

        assert_eq!(written["warnings"], Value::Null, "{fields}");
        let stored = terms(&operator);
        for (name, value) in fields.as_object().unwrap() {
            assert_eq!(stored[name], *value, "{name}");
        }
    }
}

#[test]
fn null_clears_the_last_day_and_the_title_but_not_the_first_day() {
    let node = TestNode::start();
    let operator = with_policy(&node);

    let cleared = publication("policy_update", json!({ "end_date": null, "title": null }));
    let written = operator.ok("POST /v1/publish", cleared);

    assert_eq!(written["warnings"], Value::Null);
    assert_eq!(operator.get("/v1/policies/A/terms?on=2095-01-01")["standing"], "in_force");
    assert_eq!(operator.get(EVENT)["title"], "A");

    let no_start = publication("policy_update", json!({ "start_date": null, "limit": 5 }));
    assert_refused(&operator, "POST /v1/publish", &no_start, "needs a first day");
}

#[test]
fn a_cancellation_with_a_new_later_last_day_is_refused() {
    let node = TestNode::start();
    let operator = with_policy(&node);

    let later = publication("policy_cancel", json!({ "end_date": "2089-06-30" }));
    assert_refused(&operator, "POST /v1/publish", &later, "policy_end");
    let patch = json!({ "status": "cancelled", "fasti:policy": { "end": "2089-06-30" } });
    assert_refused(&operator, &format!("PATCH {EVENT}"), &patch, "policy_end");

    let whole_record = publication("policy_cancel", terms(&operator));
    operator.ok("POST /v1/publish", whole_record);
    assert_eq!(operator.get("/v1/policies/A/terms")["standing"], "cancelled");
}

#[test]
fn a_status_is_refused_unless_the_policy_has_it() {
    let node = TestNode::start();
    let operator = with_policy(&node);
    let with_status = |kind, status: &str| publication(kind, json!({ "fasti:status": status }));

    for (status, remedy) in [("cancelled", "policy_cancel"), ("suspended", "fasti:suspended")] {
        let body = with_status("policy_update", status);
        assert_refused(&operator, "POST /v1/publish", &body, remedy);
    }

    for kind in ["policy_cancel", "policy_update"] {
        let written = operator.ok("POST /v1/publish", with_status(kind, "cancelled"));
        assert_eq!(written["warnings"], Value::Null, "{kind}");
    }
}

#[test]
fn an_unreadable_time_or_a_field_beside_the_payload_is_refused() {
    let node = TestNode::start();
    let operator = with_policy(&node);

    for (name, value, words) in [
        ("time", json!("yesterday"), "RFC 3339"),
        ("time", json!("2027-03-01T09:00:00"), "RFC 3339"),
        ("time", json!(1_800_000_000), "RFC 3339"),
        ("end_date", json!("2089-06-30"), "belong in"),
        ("fasti:review", json!("proposal"), "belong in"),
        ("amendments", json!({ "2080-01-01": { "limit": 1 } }), "belong in"),
    ] {
        let mut body = publication("policy_update", json!({ "limit": 5 }));
        body[name] = value;
        assert_refused(&operator, "POST /v1/publish", &body, words);
    }
}

#[test]
fn an_edit_of_the_event_cannot_put_a_term_where_nothing_reads_it() {
    let node = TestNode::start();
    let operator = with_policy(&node);

    for (members, words) in [
        (json!({ "end_date": "2089-06-30" }), "unknown member"),
        (json!({ "payload": { "end_date": "2089-06-30" } }), "set fasti:policy/end"),
    ] {
        let patch = json!({ "fasti:policy": members });
        assert_refused(&operator, &format!("PATCH {EVENT}"), &patch, words);
    }
}

/// RFC 8984, section 4.4.6: `email` is contact information, and `sendTo` is the address for scheduling.
#[test]
fn a_guest_who_is_asked_to_respond_needs_an_address_for_scheduling() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let contact = json!({ "email": "bob@example.org", "roles": { "attendee": true } });
    let meeting = json!({
        "title": "Talk", "start": "2090-01-02T09:00:00", "duration": "PT1H", "timeZone": "UTC",
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "daily", "count": 5 }],
        "participants": { "bob": contact },
    });
    let uid = operator.ok("POST /v1/events", meeting.clone())["uid"].take();
    let event = format!("/v1/events/{}", uid.as_str().unwrap());
    let (patch, rsvp) = (format!("PATCH {event}"), format!("POST {event}/rsvp"));
    let before = operator.get(&event);

    let mut whole = meeting;
    whole["participants"]["bob"]["expectReply"] = json!(true);
    let of_series = json!({ "participants": { "bob": { "expectReply": true } } });
    let of_occurrence = json!({
        "recurrenceOverrides": { "2090-01-03T09:00:00": { "participants/bob/expectReply": true } },
    });
    for (request, body) in
        [("POST /v1/events", whole), (patch.as_str(), of_series), (patch.as_str(), of_occurrence)]
    {
        let got = operator.send(request, body);
        assert_eq!(got.status, 422, "{request}: {}", got.text);
        assert!(got.text.contains("participants/bob/sendTo"), "{}", got.text);
        assert!(got.text.contains("mailto:bob@example.org"), "{}", got.text);
    }
    assert_eq!(operator.get(&event), before);

    let acceptance = json!({ "response": "accepted", "attendee": "bob@example.org" });
    let refusal = operator.send(&rsvp, acceptance.clone());
    assert!(refusal.text.contains("has no sendTo"), "{}", refusal.text);

    let guest = json!({ "expectReply": true, "sendTo": { "imip": "mailto:bob@example.org" } });
    operator.ok(&patch, json!({ "participants": { "bob": guest } }));
    operator.ok(&rsvp, acceptance);
}
