//! Staff read what readers do, book rooms and manage their own events. They change nothing else.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::Got;
use crate::common::user::User;

const SAM: &str = "mailto:sam@denver.fasti.invalid";
const BOB: &str = "mailto:bob@denver.fasti.invalid";

/// A weekly series that begins in two days.
fn series(title: &str, hour: u8) -> Value {
    json!({
        "title": title, "start": format!("{}T{hour:02}:00:00", day(2)), "timeZone": "Etc/UTC",
        "duration": "PT1H", "recurrenceRules": [{ "frequency": "weekly", "count": 4 }],
    })
}

fn day(ahead: i64) -> String {
    let time = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(24 * ahead);
    time.strftime("%Y-%m-%d").to_string()
}

fn meeting(organizer: &str, attendee: &str) -> Value {
    let mut event = series("Review", 15);
    event["replyTo"] = json!({ "imip": organizer });
    event["participants"] =
        json!({ "1": { "sendTo": { "imip": attendee }, "roles": { "attendee": true } } });
    event
}

fn icalendar(uid: &str, title: &str) -> String {
    let event = format!("UID:{uid}\r\nDTSTART:20900401T090000Z\r\nSUMMARY:{title}");
    format!("BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\n{event}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n")
}

fn dav(user: &User<'_>, request: &str, destination: &str, body: &str) -> Got {
    let headers = [("content-type", "text/calendar"), ("destination", destination)];
    user.request(request, &headers[..1 + usize::from(!destination.is_empty())], body)
}

/// Every event, policy, booking and calendar.
fn everything(office: &User<'_>) -> [Value; 4] {
    ["events?version=working", "policies", "bookings", "calendars"]
        .map(|list| office.ok(&format!("GET /v1/{list}"), Value::Null))
}

#[test]
fn staff_book_rooms_and_manage_their_own_events() {
    let node = TestNode::start();
    let office = User::office(&node);
    let (sam, bob) = (office.add("sam", "staff"), office.add("bob", "editor"));
    office.ok("POST /v1/resources", json!({ "name": "Hall" }));
    let hall = sam.ok("GET /v1/resources", Value::Null)["resources"][0].clone();
    assert_eq!(hall["may"], json!(["book"]));

    let booking = json!({ "resource": "Hall", "uid": "own", "event": series("Huddle", 9) });
    assert_eq!(sam.ok("POST /v1/bookings", booking)["bookings"][0]["may"], json!(["cancel"]));
    sam.ok("PATCH /v1/events/own", json!({ "title": "Stand-up" }));
    // An editor's change does not take the event from its creator.
    bob.ok("PATCH /v1/events/own", json!({ "description": "Agenda" }));
    let split = json!({ "recurrence_id": format!("{}T09:00:00", day(16)), "uid": "later" });
    sam.ok("POST /v1/events/own/split", split);
    sam.ok("DELETE /v1/bookings/later?resource=Hall", Value::Null);
    sam.ok("DELETE /v1/events/later", Value::Null);
    sam.ok("PUT /v1/events/invitation", meeting(SAM, BOB));
    bob.ok("PUT /v1/events/delegated", meeting(SAM, BOB));
    sam.ok("PATCH /v1/events/delegated", json!({ "title": "Mine to run" }));
    bob.ok("PUT /v1/events/bobs", meeting(BOB, SAM));
    sam.ok("POST /v1/events/bobs/rsvp", json!({ "response": "accepted" }));

    let agenda = format!("GET /v1/events?expand=true&from={}&to={}", day(0), day(5));
    assert_eq!(sam.ok(&agenda, Value::Null)["editable"], json!(["delegated", "invitation", "own"]));
    assert_eq!(bob.ok(&agenda, Value::Null)["editable"], Value::Null);

    let (path, moved) = ("/dav/calendars/default/app.ics", "/dav/calendars/default/moved.ics");
    assert_eq!(dav(&sam, &format!("PUT {path}"), "", &icalendar("app", "Lunch")).status, 201);
    assert_eq!(dav(&sam, &format!("PUT {path}"), "", &icalendar("app", "Brunch")).status, 204);
    assert_eq!(dav(&sam, &format!("MOVE {path}"), moved, "").status, 201);
    assert_eq!(dav(&sam, &format!("DELETE {moved}"), "", "").status, 204);
}

#[test]
fn staff_change_no_policy_and_no_other_users_event() {
    let node = TestNode::start();
    let office = User::office(&node);
    let (sam, bob) = (office.add("sam", "staff"), office.add("bob", "editor"));
    office.ok("POST /v1/resources", json!({ "name": "Hall" }));
    let terms = json!({ "time": "07:00", "duration": "PT1H", "timeZone": "Etc/UTC", "rule": "FREQ=WEEKLY;BYDAY=MO" });
    office.publish("P", json!({ "start_date": day(-9), "fasti:meeting": terms }));
    bob.ok("POST /v1/bookings", json!({ "resource": "Hall", "uid": "P" }));
    bob.ok(
        "POST /v1/bookings",
        json!({ "resource": "Hall", "uid": "bobs", "event": series("Bob", 9) }),
    );
    bob.ok("PUT /v1/events/invited", meeting(BOB, SAM));
    office.ok("PUT /v1/events/programs", series("Program", 11));
    sam.ok("PUT /v1/events/own", series("Own", 13));
    sam.ok("PUT /v1/events/approved", series("Approved", 14));
    office.ok("POST /v1/policies/approved/approve", json!({}));
    let before = everything(&office);

    let events = before[0]["events"].as_array().unwrap().iter();
    let uids = Vec::from_iter(events.map(|view| view["uid"].as_str().unwrap()));
    assert!(uids.len() > 6, "the policy's meeting is listed too: {uids:?}");
    let mut refused = Vec::new();
    for uid in uids.iter().filter(|uid| **uid != "own") {
        let split = json!({ "recurrence_id": format!("{}T09:00:00", day(9)) });
        refused.extend([
            (format!("PUT /v1/events/{uid}"), series("Taken", 9)),
            (format!("PATCH /v1/events/{uid}"), json!({ "replyTo": { "imip": SAM } })),
            (format!("DELETE /v1/events/{uid}"), Value::Null),
            (format!("POST /v1/events/{uid}/split"), split),
            (format!("POST /v1/events/{uid}/restore"), json!({ "as_of": "2090-01-01T00:00:00Z" })),
            ("POST /v1/bookings".into(), json!({ "resource": "Hall", "uid": uid })),
            (format!("DELETE /v1/bookings/{uid}"), Value::Null),
            (format!("DELETE /v1/bookings/{uid}?resource=Hall"), Value::Null),
        ]);
    }
    refused.extend([
        ("POST /v1/bookings".into(), json!({ "resource": "Hall", "uid": "P" })),
        ("DELETE /v1/bookings/P".into(), Value::Null),
        ("PUT /v1/events/policy-NEW".into(), series("New", 9)),
        ("PUT /v1/events/forged".into(), meeting(BOB, SAM)),
        ("PATCH /v1/events/own".into(), json!({ "fasti:calendar": "policies" })),
        ("PATCH /v1/events/own".into(), json!({ "replyTo": { "imip": BOB } })),
    ]);
    for (request, body) in refused {
        let got = sam.send(&request, body);
        assert!(got.status == 403 && got.text.contains("editor-only"), "{request}: {}", got.text);
    }
    let mut item = series("Batch", 9);
    item["uid"] = json!("policy-NEW");
    assert_eq!(sam.ok("POST /v1/events", json!([item]))[0]["status"], 403);

    let (own, bobs) = ("/dav/calendars/default/own.ics", "/dav/calendars/default/bobs.ics");
    for (request, destination, body) in [
        (format!("PUT {bobs}"), "", icalendar("bobs", "Taken")),
        (format!("DELETE {bobs}"), "", String::new()),
        (format!("MOVE {bobs}"), "/dav/calendars/default/moved.ics", String::new()),
        (format!("MOVE {own}"), bobs, String::new()),
        (format!("COPY {own}"), "/dav/calendars/policies/own.ics", String::new()),
        ("PUT /dav/calendars/policies/new.ics".into(), "", icalendar("new", "Rule")),
        ("DELETE /dav/calendars/policies/policy-P.ics".into(), "", String::new()),
        ("MKCALENDAR /dav/calendars/mine/".into(), "", String::new()),
    ] {
        let got = dav(&sam, &request, destination, &body);
        assert!(
            got.status == 403 && got.text.contains("need-privileges"),
            "{request}: {}",
            got.text
        );
    }
    let rename = r#"<propertyupdate xmlns="DAV:"><set><prop><displayname>Mine</displayname></prop></set></propertyupdate>"#;
    assert_eq!(sam.request("PROPPATCH /dav/calendars/default/", &[], rename).status, 403);
    assert_eq!(everything(&office), before);

    let bookings = sam.ok("GET /v1/bookings", Value::Null);
    assert!(bookings["bookings"].as_array().unwrap().iter().all(|one| one["may"] == json!([])));
    let query = r#"<propfind xmlns="DAV:"><prop><current-user-privilege-set/></prop></propfind>"#;
    let may_add =
        |path: &str| sam.request(&format!("PROPFIND {path}"), &[], query).text.contains(":bind");
    let paths = ["/dav/calendars/", "/dav/calendars/default/", "/dav/calendars/policies/"];
    assert_eq!(paths.map(may_add), [false, true, false]);
}

#[test]
fn a_former_editor_undoes_only_their_own_events_and_sees_no_draft() {
    let node = TestNode::start();
    let office = User::office(&node);
    let sam = office.add("sam", "editor");
    office.ok("PUT /v1/events/shared", series("Shared", 9));
    sam.ok("PATCH /v1/events/shared", json!({ "title": "Edited" }));
    sam.publish("D", json!({ "start_date": day(1), "title": "Layoffs", "fasti:review": "draft" }));
    sam.ok("POST /v1/policies/D/propose", json!({}));
    office.ok("PATCH /v1/users/sam", json!({ "role": "staff" }));
    sam.ok("PUT /v1/events/own", series("Own", 13));

    let period = json!({ "since": "2020-01-01T00:00:00Z", "until": "2090-01-01T00:00:00Z" });
    let undone = sam.ok("POST /v1/undo", period);
    assert_eq!(undone["warnings"], json!(["these cannot be undone: changes to policies"]));
    let [own, shared] = &undone["events"].as_array().unwrap()[..] else { panic!("{undone}") };
    assert_eq!(own["made"], true);
    assert!(shared["problem"].as_str().unwrap().contains("only editors"), "{shared}");
    assert_eq!(office.ok("GET /v1/policies/D", Value::Null)["state"], "proposed");

    for list in [
        "events?version=working",
        "policies",
        "search?words=Layoffs&version=working",
        "report",
        "export/policies",
    ] {
        let request = format!("GET /v1/{list}");
        let got = sam.send(&request, Value::Null);
        assert!(got.status == 200 && !got.text.contains("Layoffs"), "{list}: {}", got.text);
    }
    for path in ["events/policy-D", "events/policy-D/history", "policies/D", "policies/D/terms"] {
        assert_eq!(sam.send(&format!("GET /v1/{path}"), Value::Null).status, 404, "{path}");
    }
}

#[test]
fn staff_get_and_resolve_the_conflicts_of_their_own_bookings() {
    let node = TestNode::start();
    let office = User::office(&node);
    let users = ["ann", "sam"].map(|name| office.add(name, "staff"));
    let kim = office.add("kim", "operator");
    office.ok("POST /v1/resources", json!({ "name": "Hall" }));
    let mut event = series("Review", 9);
    event.as_object_mut().unwrap().remove("recurrenceRules");
    let booking = json!({ "resource": "Hall", "event": event });
    users[0].ok("POST /v1/bookings", booking.clone());
    users[1].ok("POST /v1/bookings?confirm=true", booking);
    let ([ann, sam], conflict) = (&users, office.duties());
    assert!(conflict.starts_with("resolve "), "{conflict}");
    assert_eq!([ann, sam, &kim].map(User::duties), ["", conflict.as_str(), ""]);
    let resolve = format!("POST /v1/conflicts/{}/resolve", sam.first()["id"].as_str().unwrap());
    assert_eq!(ann.send(&resolve, json!({ "keep": "cancel" })).status, 403);
    sam.ok(&resolve, json!({ "keep": "cancel" }));
    assert_eq!(office.duties(), "");
}

#[test]
fn a_drafts_id_gets_the_same_answers_as_an_unknown_id() {
    let node = TestNode::start();
    let office = User::office(&node);
    let users = ["staff", "reader"].map(|role| office.add(role, role));
    office.ok("POST /v1/resources", json!({ "name": "Hall" }));
    office.publish("LAYOFFS", json!({ "start_date": day(1), "fasti:review": "draft" }));
    office.publish("OPEN", json!({ "start_date": day(1) }));
    users[0].ok("PUT /v1/events/own", series("Own", 13));
    let mut secret = series("Secret", 9);
    secret["privacy"] = json!("secret");
    office.add("bob", "editor").ok("PUT /v1/events/case-LAYOFFS", secret);

    let answers = |user: &User<'_>, id: &str| {
        let uid = format!("policy-{id}");
        let split = json!({ "recurrence_id": format!("{}T13:00:00", day(9)), "uid": uid });
        let mut requests = vec![
            (format!("PUT /v1/events/{uid}"), series("New", 9)),
            ("POST /v1/events/own/split".into(), split.clone()),
            (format!("GET /v1/report?policy=case-{id}"), Value::Null),
        ];
        for name in [id, uid.as_str()] {
            let event = format!("/v1/events/{name}");
            requests.extend([
                (format!("GET {event}"), Value::Null),
                (format!("GET {event}/history"), Value::Null),
                (format!("PATCH {event}"), json!({ "title": "Taken" })),
                (format!("DELETE {event}"), Value::Null),
                (format!("POST {event}/split"), split.clone()),
                (format!("POST {event}/restore"), json!({ "as_of": "2090-01-01T00:00:00Z" })),
                (format!("POST {event}/rsvp"), json!({ "response": "accepted" })),
                ("POST /v1/bookings".into(), json!({ "resource": "Hall", "uid": name })),
                (format!("DELETE /v1/bookings/{name}"), Value::Null),
                (format!("DELETE /v1/bookings/{name}?resource=Hall"), Value::Null),
                (format!("GET /v1/policies/{name}"), Value::Null),
                (format!("GET /v1/report?policy={name}"), Value::Null),
                (format!("GET /v1/deliveries/Payroll/{name}"), Value::Null),
            ]);

            let policy = ["terms", "versions/1", "review", "compare", "documents"];
            let policy = policy.map(|part| format!("policies/{name}/{part}"));
            let filtered = [
                "status?policy",
                "report/overview?policy",
                "report?format=csv&policy",
                "policies/OPEN/compare?against",
                "conflicts?uid",
                "changes?uid",
                "bookings?uid",
                "deliveries?uid",
                "search?words",
            ];
            let paths = policy.into_iter().chain(filtered.map(|path| format!("{path}={name}")));
            requests.extend(paths.map(|path| (format!("GET /v1/{path}"), Value::Null)));
        }
        let send = |(request, body): (String, Value)| (user.send(&request, body), request);
        let mut all = Vec::from_iter(requests.into_iter().map(send));
        let upload = format!("PUT /dav/calendars/default/{id}.ics");
        all.push((dav(user, &upload, "", &icalendar(&uid, "New")), upload));
        let describe = |(got, request): (Got, String)| {
            format!("{request}: {} {}", got.status, got.text).replace(id, "ID")
        };
        Vec::from_iter(all.into_iter().map(describe))
    };
    for user in &users {
        for (draft, unknown) in answers(user, "LAYOFFS").iter().zip(&answers(user, "UNKNOWN")) {
            assert_eq!(draft, unknown);
        }
    }
}

#[test]
fn an_event_with_a_drafts_id_as_its_uid_does_not_reveal_the_draft() {
    let node = TestNode::start();
    let office = User::office(&node);
    let sam = office.add("sam", "staff");
    let draft = json!({ "title": "Job cuts", "start_date": day(1), "fasti:review": "draft" });
    office.publish("LAYOFFS", draft);
    office.publish("OPEN", json!({ "start_date": day(1) }));
    let ids = ["LAYOFFS", "UNKNOWN"];
    for id in ids {
        sam.ok(&format!("PUT /v1/events/{id}"), series("Guess", 9));
    }

    for path in [
        "events/ID",
        "events/ID/history",
        "policies/ID",
        "policies/ID/terms",
        "policies/ID/versions/1",
        "policies/ID/review",
        "policies/ID/compare",
        "policies/ID/documents",
        "policies/OPEN/compare?against=ID",
        "status?policy=ID",
        "report?policy=ID",
        "report?policy=ID&format=bundle",
        "report?policy=ID&format=receipts",
        "report?policy=ID&schedule=true&format=csv",
        "report/overview?policy=ID",
    ] {
        let [draft, unknown] =
            ids.map(|id| sam.send(&format!("GET /v1/{}", path.replace("ID", id)), Value::Null));
        assert_eq!(draft.status, unknown.status, "{path}: {}", draft.text);
        assert!(!draft.text.contains("Job cuts"), "{path}: {}", draft.text);
        if draft.status >= 400 {
            assert_eq!(draft.text.replace("LAYOFFS", "UNKNOWN"), unknown.text, "{path}");
        }
    }
}
