//! A request's work follows its own subject, and not the size of the network. The tests count rows and bytes.

use std::ops::Range;

use fasti_test_node::TestNode;
use jiff::ToSpan as _;
use jiff::civil::date;
use serde_json::{Value, json};

use crate::common::user::User;
use crate::documents::upload;

const FEW: usize = 6;
const MANY: usize = 10 * FEW;

const RANGE: &str = r#"<c:time-range start="20360401T000000Z" end="20360408T000000Z"/>"#;
const NAMESPACES: &str = r#"xmlns:d="DAV:" xmlns:c="urn:ietf:params:xml:ns:caldav""#;

/// Adds an event with a conflict, a booked room, and a policy with a document and a pending change. All are called `name`.
fn add_subjects(node: &TestNode, calendar: &str, names: &[String]) {
    let office = User::office(node);
    for name in names {
        let event = json!({
            "uid": name, "title": "Draft", "start": "2036-04-01T09:00:00", "duration": "PT1H",
            "timeZone": "Etc/UTC", "fasti:calendar": calendar,
        });
        office.ok("POST /v1/resources", json!({ "name": name }));
        office.ok("POST /v1/bookings", json!({ "resource": name, "uid": name, "event": event }));

        let document = upload(node, "rules.txt", name).json();
        office.publish(name, json!({ "start_date": "2036-04-01", "fasti:documents": [document] }));
        office.ok(&format!("POST /v1/policies/{name}/approve"), Value::Null);
        office.publish(name, json!({ "title": "Revised" }));
    }

    let mut boston = node.boston();
    for name in names {
        office.ok(&format!("PATCH /v1/events/{name}"), json!({ "color": "red" }));
        boston.patch(name, &json!({ "color": "blue" }));
    }
}

fn add_others(node: &TestNode, numbers: Range<usize>) {
    let names: Vec<String> = numbers.map(|number| format!("other-{number}")).collect();
    add_subjects(node, "default", &names);
}

/// The requests about the subjects that are called `own`, each with its body.
fn requests_for_one() -> Vec<(String, String)> {
    let paths = [
        "/v1/events/own",
        "/v1/events/own/history",
        "/v1/events?calendar=team",
        "/v1/events?calendar=team&export=true",
        "/v1/events?calendar=team&from=2036-04-01&to=2036-04-07",
        "/v1/events?calendar=team&from=2036-04-01&to=2036-04-07&expand=true",
        "/v1/status?policy=own",
        "/v1/conflicts?uid=own",
        "/v1/conflicts?uid=policy-own",
        "/v1/bookings?uid=own",
        "/v1/bookings?resource=own",
        "/v1/resources/own/free?from=2036-04-01T00:00:00Z&to=2036-04-02T00:00:00Z",
        "/v1/policies/own",
        "/v1/policies/own/terms",
        "/v1/policies/own/versions/1",
        "/v1/policies/own/review",
        "/v1/policies/own/compare?from=adopted&to=working",
        "/v1/policies/own/documents",
        "/v1/report?policy=own",
        "/v1/deliveries?uid=policy-own",
        "/v1/users/ann/credentials",
        "/dav/calendars/team/",
        "/dav/calendars/team/own.ics",
    ];
    let etag = "<d:prop><d:getetag/></d:prop>";
    let filter = format!(
        r#"<c:filter><c:comp-filter name="VCALENDAR"><c:comp-filter name="VEVENT">{RANGE}</c:comp-filter></c:comp-filter></c:filter>"#
    );
    let href = "<d:href>/dav/calendars/team/own.ics</d:href>";
    let reports = [
        ("PROPFIND", "d:propfind", etag.to_owned()),
        ("REPORT", "c:calendar-query", format!("{etag}{filter}")),
        ("REPORT", "c:calendar-multiget", format!("{etag}{href}")),
        ("REPORT", "c:free-busy-query", RANGE.to_owned()),
        ("REPORT", "d:sync-collection", format!("<d:sync-token/>{etag}")),
    ];

    let gets = paths.map(|path| (format!("GET {path}"), String::new()));
    let reports = reports.map(|(method, root, content)| {
        (
            format!("{method} /dav/calendars/team/"),
            format!("<{root} {NAMESPACES}>{content}</{root}>"),
        )
    });
    gets.into_iter().chain(reports).collect()
}

/// The rows that a request reads when it is repeated. The first time also finishes the work of earlier writes.
///
/// The count includes the node's periodic tasks. One of them can coincide with a repetition, so this takes the lower of two.
fn rows_read(user: &User<'_>, (request, body): &(String, String)) -> u64 {
    let node = user.node;
    let [_, second, third] = [(); 3].map(|()| {
        node.take_rows_read();
        let headers = [("depth", "1"), ("content-type", "application/xml")];
        let got = user.request(request, &headers, body);
        assert!(got.status < 300, "{request}: {}", got.text);
        node.take_rows_read()
    });
    second.min(third)
}

#[test]
fn a_request_for_one_item_or_calendar_does_not_read_the_others() {
    let node = TestNode::start();
    let office = User::office(&node);
    office.ok("PUT /v1/four-eyes", json!({ "on": false }));
    office.add("ann", "editor");
    assert_eq!(office.request("MKCALENDAR /dav/calendars/team/", &[], "").status, 201);
    add_subjects(&node, "team", &["own".into()]);
    let requests = requests_for_one();

    add_others(&node, 0..FEW);
    let among_few: Vec<u64> = requests.iter().map(|request| rows_read(&office, request)).collect();
    add_others(&node, FEW..MANY);

    let mut growing = Vec::new();
    for (request, few) in requests.iter().zip(among_few) {
        let many = rows_read(&office, request);
        // A scan would read at least one row for each new item.
        if many >= few + (MANY - FEW) as u64 / 2 {
            growing.push(format!("{request:?}: {few} rows, and then {many}"));
        }
    }
    assert!(growing.is_empty(), "{growing:#?}");

    for uid in ["own", "policy-own"] {
        let conflicts = office.get(&format!("/v1/conflicts?uid={uid}"))["conflicts"].take();
        assert_eq!(conflicts.as_array().unwrap().len(), 1, "{conflicts}");
        assert_eq!(conflicts[0]["uid"], uid);
    }
}

fn rows_of_get(user: &User<'_>, path: &str) -> u64 {
    rows_read(user, &(format!("GET {path}"), String::new()))
}

#[test]
fn a_policys_status_counts_only_its_own_conflicts() {
    let node = TestNode::start();
    let office = User::office(&node);
    office.ok("PUT /v1/four-eyes", json!({ "on": false }));
    let ann = office.add("ann", "editor");
    add_subjects(&node, "default", &["own".into()]);
    let alone = rows_of_get(&ann, "/v1/status?policy=own");
    add_others(&node, 0..2 * FEW);

    let among_others = rows_of_get(&ann, "/v1/status?policy=own");
    assert!(among_others < alone + 2 * FEW as u64, "{alone} rows, and then {among_others}");
    let status = ann.get("/v1/status?policy=own");
    assert_eq!([&status["conflicts"], &status["to_decide"]], [1, 1]);
    assert_eq!(ann.get("/v1/status")["conflicts"], 2 * (1 + 2 * FEW));
}

#[test]
fn a_calendars_list_has_exactly_its_events() {
    let node = TestNode::start();
    let office = User::office(&node);
    let ann = office.add("ann", "editor");
    // The other calendar's events are earlier, so they would fill a short agenda.
    for (uid, calendar, hour) in
        [("a", "team", 12), ("b", "other", 10), ("c", "team", 13), ("d", "other", 11)]
    {
        let event =
            json!({ "start": format!("2036-04-01T{hour}:00:00"), "fasti:calendar": calendar });
        office.ok(&format!("PUT /v1/events/{uid}"), event);
    }
    ann.publish("A", json!({ "start_date": "2036-04-01", "fasti:review": "draft" }));
    let uids = |query: &str| {
        let events = ann.get(&format!("/v1/events?{query}"))["events"].take();
        Value::from_iter(events.as_array().unwrap().iter().map(|view| view["uid"].clone()))
    };

    let day = "from=2036-04-01&to=2036-04-01";
    for version in ["effective", "working"] {
        let team = format!("calendar=team&version={version}");
        assert_eq!(uids(&team), json!(["a", "c"]));
        assert_eq!(uids(&format!("{team}&limit=1")), json!(["a"]));
        assert_eq!(uids(&format!("{team}&after=a")), json!(["c"]));
        assert_eq!(uids(&format!("{team}&{day}")), json!(["a", "c"]));
        assert_eq!(uids(&format!("{team}&{day}&expand=true&limit=2")), json!(["a", "c"]));
    }
    assert_eq!(uids("calendar=policies"), json!([]));
    assert_eq!(uids("calendar=policies&version=working"), json!(["policy-A"]));
    assert_eq!(uids("calendar=unknown"), json!([]));
}

fn event_in(calendar: &str, uid: &str) -> Value {
    json!({ "uid": uid, "start": "2036-04-01T09:00:00", "fasti:calendar": calendar })
}

fn add_other_events(office: &User<'_>) {
    add_events(office, "other", 0..MANY);
}

fn add_events(office: &User<'_>, calendar: &str, numbers: Range<usize>) {
    let events = numbers.map(|number| event_in(calendar, &format!("{calendar}-{number}")));
    office.ok("POST /v1/events", events.collect());
}

/// The request for the changes in the calendar `team`, with its body.
fn sync(token: &str) -> (String, String) {
    let content = format!("<d:sync-token>{token}</d:sync-token><d:prop><d:getetag/></d:prop>");
    let body = format!("<d:sync-collection {NAMESPACES}>{content}</d:sync-collection>");
    ("REPORT /dav/calendars/team/".to_owned(), body)
}

fn answer(user: &User<'_>, (request, body): &(String, String)) -> String {
    user.request(request, &[("depth", "1"), ("content-type", "application/xml")], body).text
}

fn current_sync_token(user: &User<'_>) -> String {
    let listed = answer(user, &sync(""));
    let (_, rest) = listed.split_once("<d:sync-token>").unwrap();
    let (token, _) = rest.split_once('<').unwrap();
    token.to_owned()
}

#[test]
fn a_calendars_sync_does_not_read_the_changes_of_others() {
    let node = TestNode::start();
    let office = User::office(&node);
    let events = ["edited", "moved", "same"].map(|uid| event_in("team", uid));
    office.ok("POST /v1/events", json!(events));
    let token = current_sync_token(&office);

    add_other_events(&office);
    office.ok("PATCH /v1/events/edited", json!({ "title": "Edited" }));
    office.ok("PATCH /v1/events/moved", json!({ "fasti:calendar": "other" }));

    let rows = rows_read(&office, &sync(&token));
    let of_first = rows_read(&office, &sync(""));
    assert!(rows < of_first + MANY as u64 / 2, "{rows} rows, and {of_first} for the first sync");
    let news = answer(&office, &sync(&token));
    assert_eq!(news.matches(".ics<").count(), 2, "{news}");
    assert!(news.contains("edited.ics</d:href><d:propstat>"), "{news}");
    assert!(news.contains("moved.ics</d:href><d:status>HTTP/1.1 404"), "{news}");
}

#[test]
fn a_large_calendars_sync_reads_neither_all_its_events_nor_the_changes_of_others() {
    const EVENTS: usize = 1000;
    let node = TestNode::start();
    let office = User::office(&node);
    add_events(&office, "team", 0..EVENTS);
    let token = current_sync_token(&office);

    add_events(&office, "other", 0..EVENTS);
    office.ok("PATCH /v1/events/team-1", json!({ "title": "Edited" }));
    let rows = rows_read(&office, &sync(&token));
    assert!(rows < EVENTS as u64, "{rows} rows");

    add_events(&office, "other", EVENTS..EVENTS + 200);
    office.ok("PATCH /v1/events/team-2", json!({ "fasti:calendar": "other" }));
    let news = answer(&office, &sync(&token));
    assert_eq!(news.matches(".ics<").count(), 2, "{news}");
    assert!(news.contains("team-1.ics</d:href><d:propstat>"), "{news}");
    assert!(news.contains("team-2.ics</d:href><d:status>HTTP/1.1 404"), "{news}");
}

#[test]
fn a_search_reads_few_events_that_lack_its_word() {
    const SEARCH: &str = "/v1/search?words=zoo";
    const OTHERS: u64 = 1000;
    let node = TestNode::start();
    let office = User::office(&node);
    let event = |title: String| json!({ "title": title, "start": "2036-04-01T09:00:00" });
    office.ok("POST /v1/events", event("Visit to the zoo".into()));
    let alone = rows_of_get(&office, SEARCH);

    let others = (0..OTHERS).map(|number| event(format!("Quarterly budget review {number:06}")));
    office.ok("POST /v1/events", others.collect());
    let among_others = rows_of_get(&office, SEARCH);
    // An event that passes the index by chance costs two rows.
    assert!(among_others < alone + OTHERS / 5, "{alone} rows, and then {among_others}");
    assert_eq!(office.get(SEARCH)["events"].as_array().unwrap().len(), 1);
}

#[test]
fn a_large_calendars_week_loads_no_event_of_others() {
    let node = TestNode::start();
    let office = User::office(&node);
    let past = (0..2 * MANY).map(|number| {
        json!({ "uid": format!("past-{number}"), "start": "2030-01-01T09:00:00", "fasti:calendar": "team" })
    });
    office.ok("POST /v1/events", past.collect());
    office.ok("POST /v1/events", event_in("team", "own"));
    let filter = format!(
        r#"<c:filter><c:comp-filter name="VCALENDAR"><c:comp-filter name="VEVENT">{RANGE}</c:comp-filter></c:comp-filter></c:filter>"#
    );
    let week = (
        "REPORT /dav/calendars/team/".to_owned(),
        format!(
            "<c:calendar-query {NAMESPACES}><d:prop><d:getetag/></d:prop>{filter}</c:calendar-query>"
        ),
    );
    let alone = rows_read(&office, &week);

    add_other_events(&office);
    let among_others = rows_read(&office, &week);
    // Each costs two index rows, and the row with its place.
    assert!(among_others < alone + 4 * MANY as u64, "{alone} rows, and then {among_others}");
    let found = answer(&office, &week);
    assert_eq!(found.matches(".ics<").count(), 1, "{found}");
}

#[test]
fn a_calendars_working_copies_are_listed_without_reading_other_events() {
    const LIST: &str = "/v1/events?calendar=team&version=working";
    let node = TestNode::start();
    let office = User::office(&node);
    office.ok("POST /v1/events", event_in("team", "own"));
    let alone = rows_of_get(&office, LIST);

    add_other_events(&office);
    let among_others = rows_of_get(&office, LIST);
    assert!(among_others < alone + MANY as u64 / 2, "{alone} rows, and then {among_others}");
}

#[test]
fn the_status_reads_nothing_about_items_without_conflicts() {
    let node = TestNode::start();
    let office = User::office(&node);
    let add = |numbers: Range<usize>| {
        for name in numbers.map(|number| format!("item-{number}")) {
            let mut event = event_in("default", &name);
            event["duration"] = json!("PT1H");
            event["timeZone"] = json!("Etc/UTC");
            office.ok("POST /v1/resources", json!({ "name": name }));
            office
                .ok("POST /v1/bookings", json!({ "resource": name, "uid": name, "event": event }));
            office.publish(&name, json!({ "start_date": "2036-04-01" }));
        }
    };
    add(0..FEW);
    let few = rows_of_get(&office, "/v1/status");
    add(FEW..MANY);

    let many = rows_of_get(&office, "/v1/status");
    assert!(many < few + (MANY - FEW) as u64 / 2, "{few} rows, and then {many}");
}

#[test]
fn the_inbox_reads_one_index_row_for_each_meeting_of_others() {
    let node = TestNode::start();
    let office = User::office(&node);
    let ann = office.add("ann", "editor");
    let address = ann.get("/v1/me")["address"].take();
    let person = |address: &str, role: &str| json!({ "sendTo": { "imip": format!("mailto:{address}") }, "roles": { role: true } });
    let meeting = |uid: &str, guest: &str| {
        let participants = json!({ "host": person("kim@example.org", "owner"), "guest": person(guest, "attendee") });
        json!({ "uid": uid, "start": "2036-04-01T09:00:00", "participants": participants })
    };
    office.ok("POST /v1/events", meeting("own", address.as_str().unwrap()));
    let inbox = ("PROPFIND /dav/principals/ann/inbox/".to_owned(), String::new());
    let alone = rows_read(&ann, &inbox);

    let others = (0..MANY).map(|number| meeting(&format!("other-{number}"), "bob@example.org"));
    office.ok("POST /v1/events", others.collect());
    let among_others = rows_read(&ann, &inbox);
    assert!(among_others < alone + 2 * MANY as u64, "{alone} rows, and then {among_others}");
    let listed = ann.request(&inbox.0, &[("depth", "1")], "").text;
    assert_eq!(listed.matches(".ics<").count(), 1, "{listed}");
}

#[test]
fn an_import_of_policies_does_not_read_a_large_event_for_each_row() {
    const LARGE: usize = 50_000;
    let rows: String = (0..MANY).map(|row| format!("\nROW{row},2090-01-01")).collect();
    let file = format!("ID,Start{rows}");

    let [beside_small, beside_large] = [1, LARGE].map(|length| {
        let node = TestNode::start();
        // Its UID sorts right after those of the policies.
        let mut event = event_in("default", "series");
        event["description"] = json!("x".repeat(length));
        User::office(&node).ok("POST /v1/events", event);

        node.take_bytes_read();
        let report = crate::import::upload(&node, "policies", file.as_bytes()).json();
        assert_eq!(report["created"], MANY, "{report}");
        node.take_bytes_read()
    });
    assert!(
        beside_large < beside_small + (LARGE * MANY / 2) as u64,
        "{beside_small} bytes, and then {beside_large}"
    );
}

/// Yesterday's policies, and a webhook with default settings that has confirmed none of them.
fn with_newer_webhook(policies: usize) -> TestNode {
    let node = TestNode::start_yesterday();
    let office = User::office(&node);
    for number in 0..policies {
        office.publish(&format!("P{number}"), json!({ "start_date": "2020-01-01" }));
    }
    node.begin_today();
    let webhook = json!({ "name": "HR", "callback_url": "https://hr.example.org/hook" });
    office.ok("POST /v1/subscriptions", webhook);
    office.publish("P0", json!({ "title": "Revised" }));
    node
}

#[test]
fn the_list_of_systems_reads_no_policy_with_default_settings() {
    let [few, many] = [FEW, MANY].map(|policies| {
        let node = with_newer_webhook(policies);
        let office = User::office(&node);
        assert_eq!(office.get("/v1/systems")["systems"][0]["condition"], "sending");
        rows_of_get(&office, "/v1/systems")
    });
    assert!(many < few + (MANY - FEW) as u64 / 2, "{few} rows, and then {many}");
}

#[test]
fn the_schedule_reads_no_history_to_judge_a_default_webhook() {
    const SCHEDULE: &str = "/v1/report?schedule=true&format=csv";
    let node = with_newer_webhook(MANY);
    let office = User::office(&node);
    let with_webhook = rows_of_get(&office, SCHEDULE);
    office.ok("DELETE /v1/subscriptions/HR", Value::Null);
    let without = rows_of_get(&office, SCHEDULE);

    // A policy's stored versions and its last edit take a few rows.
    assert!(
        with_webhook <= without + 6 * MANY as u64,
        "{with_webhook} rows, and {without} without it"
    );
}

#[test]
fn a_month_of_a_series_with_500_changed_dates_is_complete_and_small() {
    let component = |day: &str, lines: &str| {
        format!(
            "BEGIN:VEVENT\r\nUID:daily\r\nDTSTART:{day}T090000Z\r\nDURATION:PT1H\r\n{lines}END:VEVENT\r\n"
        )
    };
    let mut file = "BEGIN:VCALENDAR\r\nVERSION:2.0\r\n".to_owned();
    file += &component("20360101", "RRULE:FREQ=DAILY\r\n");
    for day in date(2036, 1, 1).series(1.day()).take(500) {
        let day = day.strftime("%Y%m%d").to_string();
        let lines = format!(
            "RECURRENCE-ID:{day}T090000Z\r\nSUMMARY:Topic {day}\r\nX-NOTE:{}\r\n",
            "x".repeat(500)
        );
        file += &component(&day, &lines);
    }
    file += "END:VCALENDAR\r\n";

    let node = TestNode::start();
    let office = User::office(&node);
    let headers = [("content-type", "text/calendar")];
    assert_eq!(office.request("PUT /dav/calendars/default/daily.ics", &headers, &file).status, 201);

    let month =
        office.send("GET /v1/events?expand=true&from=2036-03-01&to=2036-03-31", Value::Null);
    assert!(month.text.len() < 2 * file.len(), "{} bytes", month.text.len());
    let month = month.json();
    assert_eq!(month["occurrences"].as_array().unwrap().len(), 31);
    assert_eq!(month["occurrences"][30]["event"]["title"], "Topic 20360331");
    assert_eq!(month["more"], false);
}

#[test]
fn lists_leave_out_every_text_on_request() {
    let node = TestNode::start();
    let office = User::office(&node);
    office.ok("PUT /v1/four-eyes", json!({ "on": false }));
    let text = |version: &str| format!("The {version} wording.");
    office.publish(
        "A",
        json!({ "start_date": "2036-04-01", "title": "Travel", "description": text("first") }),
    );
    office.publish("A", json!({ "fasti:from": "2036-05-01", "description": text("amended") }));
    office.ok("POST /v1/policies/A/approve?confirm=true", Value::Null);
    office.publish("A", json!({ "fasti:from": "2036-06-01", "description": text("pending") }));

    for path in [
        "/v1/policies",
        "/v1/policies?on=2036-05-02",
        "/v1/events",
        "/v1/events?expand=true&from=2036-04-01&to=2036-06-30",
    ] {
        let request = format!("GET {path}");
        assert!(office.request(&request, &[], "").text.contains("wording"), "{path}");
        let short = office.request(&request, &[("prefer", "omit-texts")], "").text;
        assert!(short.contains("Travel"), "{short}");
        assert!(!short.contains("wording"), "{short}");
    }
}
