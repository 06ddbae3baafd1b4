//! One request changes or deletes the occurrences that its user chose, with their room, and one request undoes it.

mod generated;

use std::sync::LazyLock;

use fasti_calendar::Zone;
use fasti_model::command::Status;
use fasti_test_node::TestNode;
use jiff::civil::Date;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

use crate::common::Got;
use crate::common::user::User;

/// A Friday. The next ones are January 13, 20 and 27.
const START: &str = "2090-01-06T10:00:00";
const THIRD: &str = "2090-01-20T10:00:00";

fn weekly() -> Value {
    json!({
        "title": "Talk", "start": START, "duration": "PT1H", "timeZone": "UTC",
        "recurrenceRules": [{ "frequency": "weekly", "until": "2090-01-27T23:59:59" }],
    })
}

/// A local time some days from the day on which the tests began.
fn in_days(days: i64, time: &str) -> String {
    static TODAY: LazyLock<Date> = LazyLock::new(|| Zone::utc().to_local(Timestamp::now()).date());
    format!("{}T{time}:00", *TODAY + days.days())
}

/// Four weekly meetings that are near enough to be booked.
fn upcoming() -> Value {
    let mut event = weekly();
    event["start"] = json!(in_days(1, "10:00"));
    event["recurrenceRules"] = json!([{ "frequency": "weekly", "count": 4 }]);
    event
}

fn with_guest(mut event: Value, address: &str) -> Value {
    event["replyTo"] = json!({ "imip": "mailto:ann@denver.fasti.invalid" });
    event["participants"] = json!({ "guest": { "sendTo": { "imip": format!("mailto:{address}") }, "roles": { "attendee": true } } });
    event
}

fn edit(user: &User<'_>, uid: &str, body: Value) -> Value {
    user.ok(&format!("POST /v1/events/{uid}/edit"), body)
}

fn from(recurrence_id: &str, scope: &str, patch: Value) -> Value {
    json!({ "recurrence_id": recurrence_id, "scope": scope, "patch": patch })
}

fn undo(user: &User<'_>, edited: &Value) -> Got {
    user.send(&format!("POST /v1/edits/{}/undo", edited["undo"].as_str().unwrap()), Value::Null)
}

/// The member `parts` of a request whose author has just read one other part, and saw no room there.
fn seen_part(user: &User<'_>, uid: &str) -> Value {
    let response = user.send(&format!("GET /v1/events/{uid}"), Value::Null);
    json!({ uid: { "etag": response.header("etag").trim_matches('"') } })
}

/// Each occurrence that takes place, with its local start.
fn occurrences(user: &User<'_>) -> Vec<(String, Value)> {
    let agenda = user.get("/v1/events?expand=true&from=2090-01-01&to=2090-04-30&zone=UTC");
    let mut found = Vec::new();
    for occurrence in agenda["occurrences"].as_array().unwrap() {
        let events = agenda["events"].as_array().unwrap();
        let series = events.iter().find(|view| view["uid"] == occurrence["uid"]).unwrap();
        let event = occurrence.get("event").unwrap_or(&series["event"]);
        if event["status"] != "cancelled" {
            found.push((occurrence["start"].as_str().unwrap().to_owned(), event.clone()));
        }
    }
    found
}

/// Such as `01-06T10 01-13T10`.
fn starts(user: &User<'_>) -> String {
    let all: Vec<String> =
        occurrences(user).iter().map(|(start, _)| start[5..13].to_owned()).collect();
    all.join(" ")
}

/// One value of each occurrence, by its JSON Pointer.
fn values(user: &User<'_>, pointer: &str) -> String {
    let text =
        |event: &Value| event.pointer(pointer).and_then(Value::as_str).unwrap_or("-").to_owned();
    let all: Vec<String> = occurrences(user).iter().map(|(_, event)| text(event)).collect();
    all.join(" ")
}

/// The rooms of the settled bookings, by time.
fn rooms(user: &User<'_>) -> String {
    let mut list = user.get("/v1/bookings?state=settled");
    let bookings = list["bookings"].as_array_mut().unwrap();
    bookings.sort_by_key(|booking| booking["start"].to_string());
    let names: Vec<&str> =
        bookings.iter().map(|booking| booking["resource_name"].as_str().unwrap()).collect();
    names.join(" ")
}

#[test]
fn a_new_weekday_reaches_every_part_and_no_cut_off_day_returns() {
    let node = TestNode::start();
    let user = User::office(&node);
    user.ok("PUT /v1/events/talk", weekly());
    edit(&user, "talk", from(THIRD, "following", json!({ "title": "Walk" })));

    let mut rules = user.get("/v1/events/talk")["recurrenceRules"].take();
    rules[0]["byDay"] = json!([{ "day": "tu" }, { "day": "fr" }]);
    edit(&user, "talk", from(START, "all", json!({ "recurrenceRules": rules })));
    assert_eq!(starts(&user), "01-06T10 01-10T10 01-13T10 01-17T10 01-20T10 01-24T10 01-27T10");

    // A new end is that of the whole series.
    for (until, expected) in [
        ("2090-01-31T23:59:59", "Talk Talk Talk Talk Walk Walk Walk Walk"),
        ("2090-01-10T23:59:59", "Talk Talk"),
    ] {
        rules[0]["until"] = json!(until);
        edit(&user, "talk", from(START, "all", json!({ "recurrenceRules": rules })));
        assert_eq!(values(&user, "/title"), expected);
    }
}

#[test]
fn a_move_rewrites_the_rule_or_is_refused() {
    let mondays_and_fridays =
        json!({ "frequency": "weekly", "count": 4, "byDay": [{ "day": "mo" }, { "day": "fr" }] });
    let first_fridays =
        json!({ "frequency": "monthly", "count": 3, "byDay": [{ "day": "fr", "nthOfPeriod": 1 }] });
    for (rule, chosen, start, expected) in [
        // The Fridays pass the Mondays, and the Monday before the series does not join it.
        (&mondays_and_fridays, START, "2090-01-01T10:00:00", "01-01T10 01-08T10 01-09T10 01-16T10"),
        // The Fridays would fall on the Mondays.
        (&mondays_and_fridays, START, "2090-01-09T10:00:00", ""),
        (
            &first_fridays,
            "2090-02-03T10:00:00",
            "2090-02-14T11:00:00",
            "01-10T11 02-14T11 03-14T11",
        ),
        (
            &json!({ "frequency": "monthly", "count": 3 }),
            START,
            "2090-01-28T10:00:00",
            "01-28T10 02-28T10 03-28T10",
        ),
    ] {
        let node = TestNode::start();
        let user = User::office(&node);
        let mut event = weekly();
        event["recurrenceRules"] = json!([rule]);
        user.ok("PUT /v1/events/talk", event);

        let response =
            user.send("POST /v1/events/talk/edit", from(chosen, "all", json!({ "start": start })));
        if expected.is_empty() {
            response.assert_problem(422, "invalid", "cannot repeat that way");
        } else {
            assert_eq!(starts(&user), expected, "{}", response.text);
        }
    }
}

#[test]
fn responses_and_reminders_survive_a_split_and_return_with_an_undo() {
    const RESPONSE: &str = "/participants/guest/participationStatus";
    const REMINDER: &str = "/alerts/own/trigger/offset";
    const ANSWERS: &str = "accepted accepted accepted declined";

    for privacy in ["public", "private"] {
        let node = TestNode::start();
        let operator = User::office(&node);
        let ann = operator.add("ann", "staff");
        let bob = operator.add("bob", "staff");
        let mut event = with_guest(weekly(), "bob@denver.fasti.invalid");
        event["privacy"] = json!(privacy);
        ann.ok("PUT /v1/events/talk", event);
        bob.ok("POST /v1/events/talk/rsvp", json!({ "response": "accepted" }));
        bob.ok(
            "POST /v1/events/talk/rsvp",
            json!({ "response": "declined", "recurrence_id": "2090-01-27T10:00:00" }),
        );
        let alert =
            json!({ "@type": "Alert", "trigger": { "@type": "OffsetTrigger", "offset": "-PT5M" } });
        bob.ok("PATCH /v1/events/talk", json!({ "alerts": { "own": alert } }));

        let moved = json!({ "start": "2090-01-20T11:00:00" });
        for (request, answers) in [
            (from(THIRD, "following", json!({ "title": "Walk" })), ANSWERS),
            (
                from(THIRD, "following", moved.clone()),
                "accepted accepted needs-action needs-action",
            ),
            (from(THIRD, "one", moved.clone()), "accepted accepted needs-action declined"),
            (from(THIRD, "all", moved), "needs-action needs-action needs-action needs-action"),
            (
                json!({ "recurrence_id": THIRD, "scope": "following", "delete": true }),
                "accepted accepted",
            ),
        ] {
            let edited = edit(&ann, "talk", request.clone());
            assert_eq!(values(&ann, RESPONSE), answers, "{privacy} {request}");
            assert!(
                values(&bob, REMINDER).split(' ').all(|offset| offset == "-PT5M"),
                "{privacy} {request}"
            );

            undo(&bob, &edited).assert_problem(422, "invalid", "no such edit");
            assert_eq!(undo(&ann, &edited).status, 200, "{privacy} {request}");
            assert_eq!(starts(&ann), "01-06T10 01-13T10 01-20T10 01-27T10", "{privacy} {request}");
            assert_eq!(values(&ann, RESPONSE), ANSWERS, "{privacy} {request}");
        }
    }
}

#[test]
fn rooms_change_with_their_occurrences_and_return_with_an_undo() {
    let node = TestNode::start();
    let user = User::office(&node);
    let third = in_days(15, "10:00");
    for name in ["Gym", "Lawn", "Hall"] {
        user.ok("POST /v1/resources", json!({ "name": name }));
    }
    user.ok("POST /v1/bookings", json!({ "resource": "Gym", "uid": "talk", "event": upcoming() }));
    let to = |room: &str, scope: &str| json!({ "recurrence_id": third, "scope": scope, "release": "Gym", "book": room });
    let delete = |scope: &str| json!({ "recurrence_id": third, "scope": scope, "delete": true });

    for (request, expected) in [
        (to("Lawn", "one"), "Gym Gym Lawn Gym"),
        (to("Lawn", "following"), "Gym Gym Lawn Lawn"),
        (to("Lawn", "all"), "Lawn Lawn Lawn Lawn"),
        (from(&third, "following", json!({ "start": in_days(15, "10:30") })), "Gym Gym Gym Gym"),
        (delete("one"), "Gym Gym Gym"),
        (delete("following"), "Gym Gym"),
        (delete("all"), ""),
    ] {
        let edited = edit(&user, "talk", request.clone());
        assert_eq!(rooms(&user), expected, "{request}");
        let undone = undo(&user, &edited);
        assert_eq!(rooms(&user), "Gym Gym Gym Gym", "{request}: {}", undone.text);
    }

    let later = edit(&user, "talk", to("Lawn", "following"))["uid"].take();
    let to_hall = json!({ "recurrence_id": in_days(1, "10:00"), "scope": "all", "release": "Gym", "book": "Hall" });
    let mut unaware = to_hall.clone();
    unaware["parts"] = seen_part(&user, later.as_str().unwrap());
    assert_eq!(user.send("POST /v1/events/talk/edit", unaware).status, 412);
    edit(&user, "talk", to_hall);
    assert_eq!(rooms(&user), "Hall Hall Hall Hall");

    // A room that a colleague has released since stays free.
    let renamed = edit(&user, "talk", json!({ "patch": { "title": "Walk" } }));
    user.ok("DELETE /v1/bookings/talk?resource=Hall", Value::Null);
    assert_eq!(undo(&user, &renamed).status, 200);
    assert_eq!(rooms(&user), "Hall Hall");
}

#[test]
fn a_restore_brings_back_one_deletion_with_its_status_and_rooms() {
    let delete = |day: i64, scope: &str| json!({ "recurrence_id": in_days(day, "10:00"), "scope": scope, "delete": true });
    for privacy in ["public", "private", "secret"] {
        let node = TestNode::start();
        let office = User::office(&node);
        let ann = office.add("ann", "editor");
        let mut event = upcoming();
        event["privacy"] = json!(privacy);
        event["status"] = json!("tentative");
        ann.ok("PUT /v1/events/talk", event);
        // A secret event has no room, and no history with its status.
        let is_secret = privacy == "secret";
        if !is_secret {
            office.ok("POST /v1/resources", json!({ "name": "Gym" }));
            ann.ok("POST /v1/bookings", json!({ "resource": "Gym", "uid": "talk" }));
        }

        let split = |uid: &str, day: i64, title: &str| {
            let request = from(&in_days(day, "10:00"), "following", json!({ "title": title }));
            edit(&ann, uid, request)["uid"].as_str().unwrap().to_owned()
        };
        let second = split("talk", 8, "Walk");
        let third = split(&second, 22, "Hike");
        let statuses = || {
            let status = |uid: &str| ann.get(&format!("/v1/events/{uid}"))["status"].take();
            json!([status("talk"), status(&second), status(&third)])
        };
        let expect_rooms = |expected: &str| {
            assert_eq!(rooms(&ann), if is_secret { "" } else { expected }, "{privacy}");
        };

        edit(&ann, &third, delete(22, "following"));
        expect_rooms("Gym Gym Gym");
        edit(&ann, "talk", delete(1, "all"));
        expect_rooms("");

        let restored = edit(&ann, &second, json!({ "restore": true }));
        let status = if is_secret { "confirmed" } else { "tentative" };
        assert_eq!(statuses(), json!([status, status, "cancelled"]), "{privacy}");
        expect_rooms("Gym Gym Gym");

        assert_eq!(undo(&ann, &restored).status, 200, "{privacy}");
        assert_eq!(statuses(), json!(["cancelled", "cancelled", "cancelled"]), "{privacy}");
        expect_rooms("");
    }
}

#[test]
fn an_edit_of_several_parts_is_conditional_on_each() {
    let node = TestNode::start();
    let user = User::office(&node);
    user.ok("PUT /v1/events/talk", weekly());
    let edited = edit(&user, "talk", from(THIRD, "following", json!({ "title": "Walk" })));
    let later = edited["uid"].as_str().unwrap();
    let outdated = seen_part(&user, later);
    user.ok(&format!("PATCH /v1/events/{later}"), json!({ "title": "Hike" }));

    let send = |uid: &str, mut body: Value, parts: &Value| {
        body["parts"] = parts.clone();
        user.send(&format!("POST /v1/events/{uid}/edit"), body).status
    };
    let rename = |id: &str, scope: &str| from(id, scope, json!({ "title": "Run" }));
    let delete = json!({ "recurrence_id": START, "scope": "all", "delete": true });
    for body in [rename(START, "all"), rename("2090-01-13T10:00:00", "following"), delete] {
        assert_eq!(send("talk", body.clone(), &outdated), 412, "{body}");
        assert_eq!(send("talk", body.clone(), &json!({})), 412, "{body}");
    }
    assert_eq!(values(&user, "/title"), "Talk Talk Hike Hike");

    // A part outside the scope does not count.
    assert_eq!(send(later, rename(THIRD, "following"), &json!({})), 200);
    assert_eq!(send("talk", rename(START, "all"), &seen_part(&user, later)), 200);
    assert_eq!(values(&user, "/title"), "Run Run Run Run");
}

#[test]
fn a_refused_edit_writes_nothing_and_a_retry_writes_once() {
    let node = TestNode::start();
    let user = User::office(&node);
    let third = in_days(15, "10:00");
    for name in ["Gym", "Lawn"] {
        user.ok("POST /v1/resources", json!({ "name": name }));
    }
    user.ok("POST /v1/bookings", json!({ "resource": "Gym", "uid": "talk", "event": upcoming() }));
    user.ok(
        "POST /v1/bookings",
        json!({ "resource": "Lawn", "uid": "rival", "event": upcoming() }),
    );
    let etag = || user.send("GET /v1/events/talk", Value::Null).header("etag").to_owned();
    let stale = etag();
    user.ok("PATCH /v1/events/talk", json!({ "description": "A colleague's" }));
    let current = etag();

    let send = |etag: &str, more: Value| {
        let mut body = from(&third, "following", json!({ "title": "Walk" }));
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let headers =
            [("content-type", "application/json"), ("if-match", etag), ("idempotency-key", "once")];
        user.request("POST /v1/events/talk/edit", &headers, &body.to_string())
    };
    let entries = || node.ask(Status).unwrap().entries;
    let before = entries();
    assert_eq!(send(&stale, json!({})).status, 412);
    assert_eq!(send(&current, json!({ "release": "Lawn" })).status, 412);
    assert_eq!(send(&current, json!({ "book": "Lawn" })).status, 412);
    assert_eq!(send(&current, json!({ "release": "Gym", "book": "Lawn" })).status, 409);
    assert_eq!(send(&current, json!({ "recurrence_id": in_days(16, "10:00") })).status, 422);
    assert_eq!(entries(), before);

    let edited = send(&current, json!({})).json();
    assert_eq!(send(&current, json!({})).json(), edited);

    // An undo would lose a colleague's change to the new part, but not one to the old part.
    let new_part = format!("PATCH /v1/events/{}", edited["uid"].as_str().unwrap());
    user.ok(&new_part, json!({ "title": "Hike" }));
    assert_eq!(undo(&user, &edited).status, 412);
    user.ok(&new_part, json!({ "title": "Walk" }));
    user.ok("PATCH /v1/events/talk", json!({ "description": "Later" }));
    assert_eq!(undo(&user, &edited).status, 200);
    assert_eq!(user.get("/v1/events/talk")["description"], "Later");
}

#[test]
fn a_confidential_event_books_no_room() {
    let node = TestNode::start();
    let user = User::office(&node);
    user.ok("POST /v1/resources", json!({ "name": "Gym" }));
    let mut event = weekly();
    event["privacy"] = json!("secret");
    user.ok("PUT /v1/events/talk", event.clone());

    for (request, body) in [
        ("POST /v1/bookings", json!({ "resource": "Gym", "uid": "new", "event": event })),
        ("POST /v1/bookings", json!({ "resource": "Gym", "uid": "talk" })),
        ("POST /v1/events/talk/edit", json!({ "book": "Gym" })),
    ] {
        user.send(request, body).assert_problem(422, "invalid", "cannot book a room");
    }
    assert_eq!(rooms(&user), "");
}

#[test]
fn a_private_event_invites_no_user_of_another_office() {
    let node = TestNode::start();
    let ann = User::office(&node).add("ann", "staff");
    for privacy in ["private", "secret"] {
        let mut event = weekly();
        event["privacy"] = json!(privacy);
        let invitation = with_guest(event.clone(), "eve@boston.fasti.invalid");
        let request = format!("PUT /v1/events/{privacy}");

        ann.send(&request, invitation.clone()).assert_problem(422, "invalid", "cannot invite eve@");
        ann.ok(&request, event);
        ann.send(&request, invitation).assert_problem(422, "invalid", "cannot invite eve@");
    }
}
