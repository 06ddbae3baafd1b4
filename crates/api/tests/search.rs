//! Search results, their order, and how they follow changes.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{json, send};

#[track_caller]
fn write(node: &TestNode, request: &str, body: &Value) {
    let got = json(node, request, &body.to_string());
    assert!(got.status < 300, "{request}: {}", got.text);
}

#[track_caller]
fn uids(node: &TestNode, query: &str) -> Vec<String> {
    let page = send(node, &format!("GET /v1/search?words={query}"), &[], "").json();
    let events = page["events"].as_array().unwrap();
    events.iter().map(|view| view["uid"].as_str().unwrap().to_owned()).collect()
}

fn event(uid: &str, title: &str, year: u32) -> Value {
    json!({ "uid": uid, "title": title, "start": format!("{year}-04-01T09:00:00") })
}

/// Enough other events that the index follows changes instead of being rebuilt.
fn node_with_lunches() -> TestNode {
    let node = TestNode::start();
    let lunches = (0..40).map(|number| event(&format!("lunch-{number}"), "Lunch", 2100));
    write(&node, "POST /v1/events", &lunches.collect());
    node
}

#[test]
fn titles_come_first_then_upcoming_events_then_the_most_recent() {
    let node = node_with_lunches();
    let mut in_notes = event("notes", "Planning", 2090);
    in_notes["description"] = json!("Bring the budget.");
    let mut weekly = event("weekly", "Budget", 2001);
    weekly["recurrenceRules"] = json!([{ "@type": "RecurrenceRule", "frequency": "weekly" }]);
    let events = json!([
        in_notes,
        event("old", "Budget", 2002),
        event("recent", "BUDGETS", 2003),
        event("late", "Re-budgeting", 2102),
        event("soon", "Budget review", 2101),
        weekly,
    ]);
    write(&node, "POST /v1/events", &events);
    assert_eq!(uids(&node, "budget"), ["weekly", "soon", "late", "recent", "old", "notes"]);
    assert_eq!(uids(&node, "budget&limit=2&after=4"), ["old", "notes"]);
    assert_eq!(uids(&node, "plan+budget"), ["notes"]);
    assert_eq!(uids(&node, "budget+lunch"), [""; 0]);
}

#[test]
fn short_words_other_scripts_long_notes_and_attendees_are_found() {
    let node = node_with_lunches();
    let mut long = event("long", "Minutes", 2100);
    let filler: Vec<String> = (0..20_000).map(|number| format!("{number:x}")).collect();
    long["description"] = json!(format!("{} zebra", filler.join(" ")));
    let mut meeting = event("meeting", "Kickoff", 2100);
    meeting["participants"] = json!({ "a": {
        "@type": "Participant", "name": "Pat O'Neil", "email": "pat@example.org", "roles": { "attendee": true },
    }});
    let events =
        json!([event("q3", "Q3", 2100), event("ja", "予算会議 Übergabe", 2100), long, meeting]);
    write(&node, "POST /v1/events", &events);
    for (words, uid) in [
        ("q3", "q3"),
        ("%E7%AE%97", "ja"),
        ("%C3%BCber", "ja"),
        ("zebra", "long"),
        ("oneil", "meeting"),
        ("pat@example.org", "meeting"),
    ] {
        assert_eq!(uids(&node, words), [uid], "{words}");
    }
}

#[test]
fn results_follow_edits_at_any_office_and_erasure() {
    let node = node_with_lunches();
    assert_eq!(uids(&node, "picnic"), [""; 0]);
    write(&node, "POST /v1/events", &event("new", "Picnic", 2101));
    assert_eq!(uids(&node, "picnic"), ["new"]);
    write(&node, "PATCH /v1/events/lunch-1", &json!({ "title": "Picnic" }));
    assert_eq!(uids(&node, "picnic"), ["lunch-1", "new"]);
    write(&node, "PATCH /v1/events/lunch-1", &json!({ "start": "2102-04-01T09:00:00" }));
    assert_eq!(uids(&node, "picnic"), ["new", "lunch-1"]);
    node.boston().patch("new", &json!({ "title": "Barbecue" }));
    assert_eq!(uids(&node, "barbecue"), ["new"]);
    write(&node, "POST /v1/erasures", &json!({ "events": ["lunch-1"] }));
    assert_eq!(uids(&node, "picnic"), [""; 0]);
}

#[test]
fn results_follow_a_policys_effective_version() {
    let node = node_with_lunches();
    write(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    let publish = |title: &str| {
        let payload = json!({ "policy_id": "P1", "start_date": "2100-04-01", "title": title });
        write(&node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
    };
    let counts = || {
        ["soccer&version=working", "chess&version=working", "soccer", "chess"]
            .map(|query| uids(&node, query).len())
    };
    publish("Soccer");
    write(&node, "POST /v1/policies/P1/approve", &json!({}));
    assert_eq!(counts(), [1, 0, 1, 0]);
    publish("Chess");
    assert_eq!(counts(), [0, 1, 1, 0]);
    write(&node, "POST /v1/policies/P1/approve", &json!({}));
    assert_eq!(counts(), [0, 1, 0, 1]);
}

#[test]
fn a_rooms_name_finds_its_bookings_until_they_are_released() {
    let node = node_with_lunches();
    write(&node, "POST /v1/resources", &json!({ "name": "Aspen" }));
    let mut review = event("review", "Review", 2100);
    review["duration"] = json!("PT1H");
    review["timeZone"] = json!("UTC");
    write(&node, "POST /v1/events", &review);
    assert_eq!(uids(&node, "aspen"), [""; 0]);

    write(&node, "POST /v1/bookings", &json!({ "resource": "Aspen", "uid": "review" }));
    assert_eq!(uids(&node, "aspen+review"), ["review"]);
    write(&node, "PATCH /v1/resources/Aspen", &json!({ "name": "Birch" }));
    assert_eq!(uids(&node, "birch"), ["review"]);
    assert_eq!(send(&node, "DELETE /v1/bookings/review?resource=Birch", &[], "").status, 200);
    assert_eq!(uids(&node, "birch"), [""; 0]);
}

#[test]
fn a_result_has_its_next_date_in_the_readers_zone() {
    let node = TestNode::start();
    let mut call = event("call", "Tokyo call", 2100);
    call["timeZone"] = json!("Asia/Tokyo");
    let mut series = event("series", "Tokyo day", 2001);
    series["showWithoutTime"] = json!(true);
    series["start"] = json!("2001-04-01T00:00:00");
    series["duration"] = json!("P1D");
    series["recurrenceRules"] = json!([{ "frequency": "yearly", "interval": 100 }]);
    write(&node, "POST /v1/events", &json!([call, series, event("past", "Tokyo trip", 2002)]));

    let page = send(&node, "GET /v1/search?words=tokyo&zone=America/Phoenix", &[], "").json();
    let occurrences = page["occurrences"].as_array().unwrap();
    let starts = Vec::from_iter(occurrences.iter().map(|one| one["start"].as_str().unwrap()));
    assert_eq!(starts, ["2101-04-01T00:00:00", "2100-03-31T17:00:00", "2002-04-01T09:00:00"]);
    assert_eq!(send(&node, "GET /v1/search?words=tokyo&zone=Mars", &[], "").status, 422);
}

#[test]
fn composed_and_decomposed_letters_match_each_other() {
    let node = TestNode::start();
    let events = json!([event("a", "M\u{fc}ller", 2100), event("b", "Mu\u{308}ller", 2101)]);
    write(&node, "POST /v1/events", &events);
    for query in ["M%C3%BCller", "Mu%CC%88ller"] {
        assert_eq!(uids(&node, query), ["a", "b"]);
    }
}

/// Publishes and approves a policy.
fn adopt(node: &TestNode, id: &str, text: &str) {
    let payload = json!({ "policy_id": id, "start_date": "2020-04-01", "title": "Rule", "description": text });
    write(node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
    write(node, &format!("POST /v1/policies/{id}/approve"), &json!({}));
}

fn encoded(words: &str) -> String {
    let bytes: Vec<String> = words.bytes().map(|byte| format!("%{byte:02X}")).collect();
    bytes.concat()
}

fn overview_count(node: &TestNode, words: &str) -> usize {
    let request = format!("GET /v1/report/overview?words={}", encoded(words));
    send(node, &request, &[], "").json()["policies"].as_array().unwrap().len()
}

#[test]
fn both_searches_ignore_latin_accents_but_not_the_marks_of_other_scripts() {
    let node = TestNode::start();
    write(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    adopt(&node, "P1", "Café resume Mu\u{308}ller Łódź İzmir Việt courier’s ガス мой ΟΔΟΣ");

    let latin = ["cafe", "CAFÉ", "résumé", "muller", "lodz", "izmir", "viet", "courier's"];
    for words in latin.into_iter().chain(["\"cafe - lodz\"", "ガス", "мой", "οδος"]) {
        assert_eq!(uids(&node, &encoded(words)).len(), 1, "{words}");
        assert_eq!(overview_count(&node, words), 1, "{words}");
    }
    for words in ["カス", "мои", "cafe tea"] {
        assert_eq!(uids(&node, &encoded(words)), [""; 0], "{words}");
        assert_eq!(overview_count(&node, words), 0, "{words}");
    }
}

#[test]
fn the_overview_finds_a_symbol_only_where_it_occurs() {
    let node = TestNode::start();
    write(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    adopt(&node, "P1", "See § 4.");
    assert_eq!(overview_count(&node, "§"), 1);
    assert_eq!(overview_count(&node, "€"), 0);
}
