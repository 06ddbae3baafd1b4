//! Collisions in writes, dry runs, reviews and agendas, and the booked room as a location. March 20, 2090 is a Monday.

use fasti_policy::part_family;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

const AGENDA: &str = "/v1/events?expand=true&version=effective&from=2090-03-20&to=2090-03-31";

/// `start` is like `21T09:00`.
fn hour(title: &str, start: &str) -> Value {
    json!({"title": title, "start": format!("2090-03-{start}:00"), "duration": "PT1H", "timeZone": "America/Denver"})
}

fn in_hall(mut event: Value) -> Value {
    event["locations"] = json!({"1": {"@type": "Location", "name": "Hall"}});
    event
}

/// The Hall is booked on Tuesday the 28th, and FIT requires a meeting there on Mondays.
fn office(node: &TestNode) -> User<'_> {
    let office = User::office(node);
    office.ok("POST /v1/resources", json!({"name": "Hall"}));
    office.ok(
        "POST /v1/bookings",
        json!({"resource": "Hall", "uid": "board", "event": hour("Board", "28T09:00")}),
    );
    let meeting = json!({"time": "09:00", "timeZone": "America/Denver", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO", "room": "Hall"});
    office.publish(
        "FIT",
        json!({"start_date": "2090-03-20", "end_date": "2090-04-02", "fasti:meeting": meeting}),
    );
    office
}

/// The warnings of a write, which its dry run must have too.
#[track_caller]
fn warnings(user: &User<'_>, request: &str, body: Value) -> Value {
    let predicted = user.ok(&format!("{request}?dry_run=true"), body.clone())["warnings"].take();
    assert_eq!(user.ok(request, body)["warnings"], predicted, "{request}");
    predicted
}

/// Like [`warnings`], for a write that is refused for its room until it is confirmed.
#[track_caller]
fn confirmed(user: &User<'_>, request: &str, body: Value) -> Value {
    for query in ["?dry_run=true", ""] {
        let refusal = user.send(&format!("{request}{query}"), body.clone());
        assert_eq!(refusal.status, 409, "{request}: {}", refusal.text);
        assert_eq!(refusal.json()["warning_codes"], json!(["room_taken"]), "{request}");
        assert!(refusal.text.contains("it is free from"), "{}", refusal.text);
    }
    user.ok(&format!("{request}?confirm=true"), body)["warnings"].take()
}

#[test]
fn availability_predicts_the_refusal_for_every_date_of_a_series() {
    let node = TestNode::start();
    let office = office(&node);
    let hall = |body: Value| office.ok("POST /v1/availability", body)["resources"][0].take();

    // The Board has the Hall on the 28th, and the policy's meeting on Mondays, without a claim.
    for (start, frequency, taken) in [
        ("21T09:30", None, 0),
        ("21T09:30", Some("weekly"), 1),
        ("21T10:00", Some("daily"), 0),
        ("19T08:30", Some("daily"), 3),
        ("27T09:00", None, 1),
    ] {
        let mut event = hour("A", start);
        if let Some(frequency) = frequency {
            event["recurrenceRules"] = json!([{ "frequency": frequency, "count": 20 }]);
        }
        assert_eq!(hall(json!({ "event": event }))["taken_count"], taken, "{event}");
        let write = office.send("PUT /v1/events/a?dry_run=true", in_hall(event));
        assert_eq!(write.status == 409, taken > 0, "{}", write.text);
    }

    let other = hall(json!({ "event": hour("A", "28T09:30") }));
    let taken =
        json!({ "start": "2090-03-28T15:30:00Z", "by": "Denver", "until": "2090-03-28T16:00:00Z" });
    assert_eq!(other["taken"], json!([taken]));
    assert_eq!(other["next_free"], "2090-03-28T16:00:00Z");

    let own = hall(json!({ "event": hour("Board", "28T09:00"), "uid": "board" }));
    assert_eq!(own["booked"], true);
    assert_eq!(own["taken_count"], 0);

    let undated = office.send("POST /v1/availability", json!({ "event": { "start": "soon" } }));
    assert_eq!(undated.status, 422, "{}", undated.text);
}

#[test]
fn each_write_of_an_event_or_a_booking_names_its_collisions() {
    let node = TestNode::start();
    let office = office(&node);
    let sam = office.add("sam", "staff");
    let room = json!(["Hall is taken at 2090-03-28 09:30 America/Denver"]);
    let meeting =
        json!(["it overlaps a required meeting of policy FIT at 2090-03-27 09:30 America/Denver"]);
    assert_eq!(confirmed(&sam, "PUT /v1/events/a", in_hall(hour("A", "28T09:30"))), room);
    // The policy's meeting is in the Hall, although it is too far ahead to be booked.
    assert_eq!(
        confirmed(&sam, "PATCH /v1/events/a", json!({"start": "2090-03-27T09:30:00"})),
        json!(["Hall is taken at 2090-03-27 09:30 America/Denver", meeting[0]])
    );
    let first = sam.get("/v1/events/a/history")["edits"][0]["entry"].take();
    assert_eq!(confirmed(&sam, "POST /v1/events/a/restore", json!({"as_of": first})), room);
    assert_eq!(warnings(&sam, "POST /v1/events", hour("B", "21T09:30")), Value::Null);

    let booking = json!({"resource": "Hall", "uid": "c", "event": hour("C", "28T09:30")});
    assert_eq!(
        sam.ok("POST /v1/bookings?dry_run=true&confirm=true", booking.clone())["dry_run"],
        true
    );
    assert_eq!(sam.get("/v1/bookings?uid=c")["bookings"], json!([]));
    let typed = "another event has Hall as its location, without a booking, at 2090-03-28 09:30 America/Denver";
    assert_eq!(confirmed(&sam, "POST /v1/bookings", booking), json!([room[0], typed]));

    let mut daily = hour("Daily", "24T14:00");
    daily["recurrenceRules"] = json!([{"frequency": "daily", "count": 4}]);
    sam.ok("PUT /v1/events/daily", daily);
    for dry_run in [true, false] {
        let patch = json!({"start": "2090-03-26T09:30:00"});
        let split =
            json!({"recurrence_id": "2090-03-26T14:00:00", "patch": patch, "dry_run": dry_run});
        assert_eq!(sam.ok("POST /v1/events/daily/split", split)["warnings"], meeting);
    }

    let event =
        "UID:app\r\nDTSTART;TZID=America/Denver:20900328T093000\r\nDURATION:PT1H\r\nLOCATION:Hall";
    let text =
        format!("BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\n{event}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n");
    let calendar = [("content-type", "text/calendar")];
    let saved = sam.request("PUT /dav/calendars/default/app.ics", &calendar, &text);
    assert!(saved.header("fasti-warning").contains("Hall is taken"), "{:?}", saved.headers);
    assert_eq!(saved.header("fasti-warning-codes"), "collision");
    for (query, status) in [("?dry_run=true", 409), ("", 409), ("?confirm=true", 200)] {
        let file = text.replace("UID:app", "UID:file@example.org\r\nSUMMARY:File");
        let report = office.request(&format!("POST /v1/import/events{query}"), &calendar, &file);
        assert_eq!(report.status, status, "{}", report.text);
        assert!(report.text.contains(room[0].as_str().unwrap()), "{}", report.text);
    }
}

#[test]
fn each_item_of_a_batch_is_refused_for_the_earlier_ones() {
    let node = TestNode::start();
    let office = office(&node);
    let items = [("first", "22T09:00"), ("second", "22T09:30"), ("third", "22T10:00")].map(
        |(uid, start)| {
            let mut event = in_hall(hour(uid, start));
            event["uid"] = json!(uid);
            event
        },
    );
    let answer = office.send("POST /v1/events", json!(items));
    assert!(answer.text.contains("room_taken"), "{}", answer.text);

    let status = |uid| office.send(&format!("GET /v1/events/{uid}"), Value::Null).status;
    assert_eq!(["first", "second", "third"].map(status), [200, 404, 200]);
}

#[test]
fn the_approver_sees_a_pending_moves_collisions_before_signing() {
    let node = TestNode::start();
    let office = office(&node);
    let (ann, bob) = (office.add("ann", "approver"), office.add("bob", "editor"));
    assert_eq!(warnings(&ann, "POST /v1/policies/FIT/approve", json!({})), Value::Null);
    let taken = "Hall is taken at 2090-03-28 09:00 America/Denver";
    let moved =
        json!({"recurrenceOverrides": {"2090-03-27T09:00:00": {"start": "2090-03-28T09:00:00"}}});
    let request = format!("PATCH /v1/events/{}-meeting", part_family("policy-FIT"));
    let warned = confirmed(&bob, &request, moved);
    assert!(
        warned.as_array().unwrap().contains(&json!(format!("if approved, {taken}"))),
        "{warned}"
    );
    for path in ["/v1/policies/FIT", "/v1/policies/FIT/review"] {
        assert_eq!(ann.get(path)["collisions"], json!([taken]), "{path}");
    }
    assert_eq!(ann.get(AGENDA)["collisions"], Value::Null);
    assert_eq!(warnings(&ann, "POST /v1/policies/FIT/approve", json!({})), json!([taken]));
    assert_eq!(ann.get("/v1/policies/FIT")["collisions"], Value::Null);
}

#[test]
fn marks_disclose_no_private_event_and_change_nothing() {
    let node = TestNode::start();
    let office = office(&node);
    let (sam, bob) = (office.add("sam", "staff"), office.add("bob", "editor"));
    for (uid, privacy) in [("private", "private"), ("secret", "secret"), ("open", "public")] {
        let mut event = in_hall(hour("Doctor", "22T09:00"));
        event["privacy"] = json!(privacy);
        sam.ok(&format!("PUT /v1/events/{uid}"), event);
    }
    let open = || bob.send("GET /v1/events/open?version=effective", Value::Null);
    let before = open();
    let mut holder = hour("Interview", "22T09:00");
    holder["privacy"] = json!("private");
    confirmed(
        &bob,
        "POST /v1/bookings",
        json!({"resource": "Hall", "uid": "holder", "event": holder}),
    );
    let mark = |uid| json!({"uid": uid, "recurrence_id": null, "kind": "room", "name": "Hall"});
    assert_eq!(sam.get(AGENDA)["collisions"], json!(["open", "private", "secret"].map(mark)));
    assert_eq!(bob.get(AGENDA)["collisions"], json!([mark("open")]));
    let labeled = before.text.replace("Doctor", "[Room taken] Doctor");
    assert_eq!((open().header("etag"), &open().text), (before.header("etag"), &labeled));
    let private = bob.get("/v1/events/private?version=effective").to_string();
    assert!(!private.contains("Room") && !private.contains("Hall"), "{private}");
    let holder =
        |user: &User<'_>| user.get("/v1/events/holder?version=effective")["locations"].take();
    assert_eq!((&holder(&bob)["1"]["name"], holder(&sam)), (&json!("Hall"), Value::Null));
}

#[test]
fn the_booked_room_is_no_edit_in_a_save_or_an_imported_feed() {
    let node = TestNode::start();
    let office = office(&node);
    let stored = || office.get("/v1/events/board")["locations"].take();
    let mut shown = office.get("/v1/events/board?version=effective");
    assert_eq!(
        shown["locations"]["1"],
        json!({"@type": "Location", "name": "Hall", "fasti:booked": true})
    );
    shown["title"] = json!("Board meeting");
    office.ok("PUT /v1/events/board", shown.clone());
    assert_eq!(stored(), Value::Null);

    let path = office.ok("POST /v1/feeds", json!({"calendar": "default"}))["path"].take();
    let feed = office.send(&format!("GET {}", path.as_str().unwrap()), Value::Null).text;
    assert!(feed.contains("\r\nLOCATION:Hall\r\n"), "{feed}");
    let edited = feed.replace("Board meeting", "Annual meeting");
    let calendar = [("content-type", "text/calendar")];
    let report = office.request("POST /v1/import/events?overwrite=true", &calendar, &edited);
    assert_eq!(office.get("/v1/events/board")["title"], "Annual meeting", "{}", report.text);
    assert_eq!(stored(), Value::Null);

    shown["locations"]["1"]["name"] = json!("Garden");
    office.ok("PUT /v1/events/board", shown);
    assert_eq!(stored(), json!({"1": {"@type": "Location", "name": "Garden"}}));
}

#[test]
fn a_write_reads_no_more_rows_with_more_required_meetings() {
    let node = TestNode::start();
    let office = office(&node);
    let rows = |uid: &str| {
        // The first write reads the policies that have changed.
        office.ok(&format!("PUT /v1/events/first-{uid}"), hour("A", "23T09:00"));
        let rows_of_write = |attempt: u8| {
            node.take_most_rows_read();
            office.ok(&format!("PUT /v1/events/{uid}-{attempt}"), hour("A", "23T09:00"));
            node.take_most_rows_read()
        };
        // One of the server's periodic commands can run during a write, and only adds rows.
        rows_of_write(1).min(rows_of_write(2))
    };
    let few = rows("few");
    let meeting = json!({"time": "09:00", "timeZone": "America/Denver", "duration": "PT1H", "rule": "FREQ=DAILY"});
    for number in 0..40 {
        let terms = json!({"start_date": "2090-03-20", "fasti:meeting": meeting});
        office.publish(&format!("P{number:02}"), terms);
    }
    let many = rows("many");
    assert!(many < few + 20, "{few} rows, then {many}");
    let warned = warnings(&office, "PUT /v1/events/late", hour("Late", "24T09:00"));
    assert_eq!(warned.as_array().unwrap().len(), 5, "{warned}");
}
