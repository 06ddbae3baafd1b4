//! Files from other programs, imported through the API. The expected times follow RFC 5545, RFC 5546 and each
//! author's intent, and are in UTC.
#![allow(clippy::unwrap_used)]

mod amendments;
mod changed_ids;
mod confirmations;
mod other_files;
mod registers;
mod revisions;
mod sources;

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{Got, agent, description, json};

const MONDAYS: &str = "07 09:00-10:00, 14 09:00-10:00, 21 09:00-10:00";
const MOVED: &str = "07 09:00-10:00, 15 09:00-10:00, 21 09:00-10:00";
const ONCE: &str = "07 09:00-10:00";
const BERLIN: &str = "07 07:00-08:00";
const NEW_YORK: &str = "07 13:00-14:00";

/// A file or a pair of files, its occurrences in June 2027, and part of the one message that it causes.
const CASES: &[(&str, &str, &str)] = &[
    ("zone-commas.ics", BERLIN, ""),
    ("zone-windows-defined.ics", BERLIN, ""),
    ("zone-windows-undefined.ics", BERLIN, ""),
    ("zone-offset.ics", NEW_YORK, ""),
    ("zone-est-defined.ics", NEW_YORK, ""),
    ("zone-of-calendar.ics", "07 14:00-15:00", ""),
    ("zone-unknown.ics", ONCE, "time zone \"Europe/Berlim\" was not recognized"),
    ("update-one-?.ics", MOVED, ""),
    ("cancel-one-?.ics", "07 09:00-10:00, 21 09:00-10:00", ""),
    ("cancel-nostatus-?.ics", "", ""),
    ("reply-?.ics", MONDAYS, "b@example.org, who is not an attendee"),
    ("older-?.ics", "09 09:00-10:00", "SEQUENCE 1"),
    ("uid-clash-?.ics", "07 09:00-10:00, 05 all day", "both are kept"),
    ("no-uid-again-?.ics", ONCE, ""),
    ("same-uid.ics", "07 all day, 07 09:00-10:00", "both are kept"),
    ("allday-until-utc.ics", "07 all day, 14 all day, 21 all day", ""),
    ("allday-exdate-utc.ics", "07 all day, 21 all day", ""),
    ("allday-microsoft-flag.ics", "07 all day", ""),
    ("moved-by-date.ics", MOVED, ""),
    ("rrule-both.ics", MONDAYS, ""),
    ("rrule-x.ics", MONDAYS, ""),
    ("duration-no-t.ics", ONCE, ""),
    ("end-before.ics", "07 22:00-22:00", "is before DTSTART"),
    ("uid-long.ics", ONCE, ""),
    ("takeout.zip", MONDAYS, ""),
    ("outlook.csv", "17 09:00-10:00", ""),
];

fn case(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/../../tests/cases/import/{name}", env!("CARGO_MANIFEST_DIR")))
        .unwrap()
}

fn text(name: &str) -> String {
    String::from_utf8(case(name)).unwrap()
}

#[track_caller]
pub(crate) fn upload(node: &TestNode, route: &str, file: &[u8]) -> Got {
    let path = format!("/v1/import/{route}");
    let request = agent().post(format!("http://{}{path}", node.address));
    let request = request.header("authorization", format!("Bearer {}", TestNode::TOKEN));
    let mut response = request.content_type("application/octet-stream").send(file).unwrap();
    let text = response.body_mut().read_to_string().unwrap();
    let got = Got { status: response.status().as_u16(), headers: response.headers().clone(), text };
    description::check("POST", &path, &got);
    if got.status == 200 {
        assert_readable_without_options(&got.json());
    }
    got
}

/// The web UI has no command line, so a message that names an option has a code for its remedy, or names its field.
fn assert_readable_without_options(report: &Value) {
    for list in ["problems", "warnings", "unconfirmed"] {
        for message in report[list].as_array().into_iter().flatten() {
            let shown = message["advice"]["cause"].as_str().or(message["reason"].as_str());
            let is_replaced = message["path"] == "ID" || message["path"] == "owner";
            assert!(is_replaced || !shown.unwrap().contains(" --"), "{message}");
        }
    }
}

/// Imports a file, after checking that a dry run changes nothing and predicts the result.
#[track_caller]
fn import(node: &TestNode, route: &str, file: &[u8]) -> Value {
    let before = events(node);
    let separator = if route.contains('?') { '&' } else { '?' };
    let predicted = upload(node, &format!("{route}{separator}dry_run=true"), file);
    assert_eq!(events(node), before);
    let got = upload(node, route, file);
    assert_eq!((got.status, &got.text), (200, &predicted.text));
    got.json()
}

fn messages(report: &Value) -> Vec<&str> {
    let all =
        ["problems", "warnings"].into_iter().flat_map(|list| report[list].as_array().unwrap());
    all.map(|message| message["reason"].as_str().unwrap()).collect()
}

fn events(node: &TestNode) -> Vec<Value> {
    let page = json(node, "GET /v1/events?version=working&include_private=true", "").json();
    page["events"].as_array().unwrap().iter().map(|view| view["event"].clone()).collect()
}

fn agenda(node: &TestNode) -> String {
    agenda_in(node, 2027)
}

/// June and July. Tests of missing rows need a distant year, because past meetings are never missing.
fn agenda_in(node: &TestNode, year: u16) -> String {
    let request = format!("GET /v1/events?expand=true&from={year}-06-01&to={year}-07-31&zone=UTC");
    let agenda = json(node, &request, "").json();
    let describe = |occurrence: &Value| {
        let series = agenda["events"]
            .as_array()
            .unwrap()
            .iter()
            .find(|view| view["uid"] == occurrence["uid"]);
        let event = &series.unwrap()["event"];
        let [start, end] = ["start", "end"].map(|name| occurrence[name].as_str().unwrap());
        (event["status"] != "cancelled").then(|| match event["showWithoutTime"] == true {
            true => format!("{} all day", &start[8..10]),
            false => format!("{} {}-{}", &start[8..10], &start[11..16], &end[11..16]),
        })
    };
    agenda["occurrences"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(describe)
        .collect::<Vec<_>>()
        .join(", ")
}

#[test]
fn each_case_has_its_occurrences_and_importing_it_again_changes_nothing() {
    for (pattern, expected, message) in CASES {
        let node = TestNode::start();
        let mut files = vec![pattern.replace('?', "1"), pattern.replace('?', "2")];
        files.dedup();
        let reports: Vec<Value> =
            files.iter().map(|name| import(&node, "events", &case(name))).collect();
        assert_eq!(agenda(&node), *expected, "{pattern}");
        let told: Vec<&str> = reports.iter().flat_map(messages).collect();
        let is_expected = if message.is_empty() {
            told.is_empty()
        } else {
            told.len() == 1 && told[0].contains(message)
        };
        assert!(is_expected, "{pattern}: {told:?}");
        let before = events(&node);
        for name in &files {
            let again = upload(&node, "events", &case(name)).json();
            assert_eq!((&again["created"], &again["changed"]), (&json!(0), &json!(0)), "{name}");
            assert_eq!(events(&node), before, "{name}");
        }
    }
}

/// vCalendar 1.0 has its own syntax for rules, and gives the zone of local times in the calendar's `TZ`.
#[test]
fn a_vcalendar_event_is_imported_with_its_true_times_or_refused() {
    let recurring = text("old.vcs");
    let single = recurring.replace("RRULE:W1 MO #3", "LOCATION:Hall");
    let with_zone = single.replace("PRODID", "TZ:+01:00\r\nPRODID");
    let local = with_zone.replace("0000Z", "0000");

    for (file, route, times, refusal) in [
        (&recurring, "events", "", Some("recurrence rules")),
        (&single, "events", ONCE, None),
        (&with_zone, "events", ONCE, None),
        (&local, "events", "", Some("time zones")),
        (&local, "events?time_zone=Europe/Berlin", BERLIN, None),
    ] {
        let node = TestNode::start();
        let report = import(&node, route, file.as_bytes());
        assert_eq!(agenda(&node), times, "{file}");
        match refusal {
            Some(cause) => assert!(report["problems"].to_string().contains(cause), "{report}"),
            None => assert_eq!(messages(&report), [""; 0]),
        }
    }
}

#[test]
fn text_is_decoded_or_refused_with_the_option_that_helps() {
    for (name, route, title, message) in [
        ("text-windows-1252.ics", "events", "Mayor’s budget – 5 €", Some("windows-1252")),
        ("text-quoted-printable.ics", "events", "Bürgerbüro", None),
        ("text-backslash.ics", "events", "See S:\\Policies\\2027", None),
        ("text-utf16.ics", "events", "Budget hearing", None),
        ("text-gbk.ics", "events?encoding=gbk", "预算会议", None),
        ("text-gbk.ics", "events", "预算会议", Some("GBK")),
    ] {
        let node = TestNode::start();
        let report = import(&node, route, &case(name));
        assert_eq!(events(&node)[0]["title"], title);
        let told = messages(&report).join("\n");
        assert!(message.map_or(told.is_empty(), |part| told.contains(part)), "{name}: {told}");
    }
    let node = TestNode::start();
    let mixed = b"Subject,Date\nCaf\xc3\xa9,2027-06-07\nCaf\xe9,2027-06-08";
    upload(&node, "events", mixed).assert_problem(422, "invalid", "line 3 is not UTF-8");
    upload(&node, "events", &case("policies.csv")).assert_problem(
        422,
        "invalid",
        "list of policies",
    );
    upload(&node, "events", b"Subject,Start Date\nFair,6/7/2027").assert_problem(
        422,
        "invalid",
        "date_order",
    );
    import(&node, "events?date_order=mdy", b"Subject,Start Date\nFair,6/7/2027");
    assert_eq!(agenda(&node), "07 all day");
}

#[test]
fn a_later_edit_survives_until_the_user_overwrites_it() {
    let (node, file) = (TestNode::start(), text("update-one-1.ics"));
    import(&node, "events", file.as_bytes());
    node.boston().patch("a@example.org", &json!({ "title": "Budget vote" }));
    let report = import(&node, "events", file.replace("COUNT=3", "COUNT=1").as_bytes());
    assert_eq!(messages(&report), ["kept later edits of title"]);
    assert_eq!(report["changes"][0]["reason"], "changes recurrenceRules");
    assert_eq!((agenda(&node).as_str(), &events(&node)[0]["title"]), (ONCE, &json!("Budget vote")));
    import(&node, "events?overwrite=true", file.as_bytes());
    assert_eq!(
        (agenda(&node).as_str(), &events(&node)[0]["title"]),
        (MONDAYS, &json!("Budget hearing"))
    );
}

#[test]
fn the_same_uid_in_two_calendars_gives_two_events_that_are_updated_separately() {
    let node = TestNode::start();
    import(&node, "events?calendar=council", &case("uid-clash-1.ics"));
    import(&node, "events?calendar=holidays", &case("uid-clash-2.ics"));
    import(
        &node,
        "events?calendar=holidays",
        text("uid-clash-2.ics").replace("0705", "0706").as_bytes(),
    );
    assert_eq!(agenda(&node), "07 09:00-10:00, 06 all day");
}

#[test]
fn an_event_that_release_0_1_imported_without_a_uid_is_not_doubled() {
    use sha2::{Digest as _, Sha256};
    let node = TestNode::start();
    let lines =
        "DTSTAMP:20270101T000000Z\nSUMMARY:Budget hearing\nDTSTART:20270607T090000Z\nDURATION:PT1H";
    let uid = format!("{}@no-uid", hex::encode(&Sha256::digest(lines)[..4]));
    let event = json!({ "uid": uid, "title": "Budget hearing", "start": "2027-06-07T09:00:00", "timeZone": "Etc/UTC", "duration": "PT1H" });
    json(&node, "POST /v1/events", &event.to_string());
    import(&node, "events", &case("no-uid-again-1.ics"));
    import(&node, "events", &case("no-uid-again-2.ics"));
    assert_eq!(agenda(&node), ONCE);
}

#[test]
fn imported_meetings_send_no_invitations_and_a_reply_changes_only_the_status() {
    let node = TestNode::start();
    let invitation =
        text("reply-1.ics").replace("DURATION", "ATTENDEE:mailto:B@example.org\r\nDURATION");
    import(&node, "events", invitation.as_bytes());
    assert_eq!(events(&node)[0]["fasti:invite"], false);
    json(&node, "PATCH /v1/events/a@example.org", r#"{"fasti:invite": null}"#);
    import(&node, "events", invitation.as_bytes());
    assert_eq!(events(&node)[0].get("fasti:invite"), None, "an unchanged event was marked");
    import(&node, "events", &case("reply-2.ics"));
    let event = &events(&node)[0];
    let attendee = event["participants"].as_object().unwrap().values().next().unwrap();
    assert_eq!(attendee["participationStatus"], "accepted");
    assert_eq!(
        (&event["title"], &event["fasti:invite"]),
        (&json!("Budget hearing"), &json!(false))
    );
    assert_eq!(agenda(&node), MONDAYS);
}

#[test]
fn the_api_applies_clear_values_and_names_the_others() {
    let create = |event: &str| {
        let node = TestNode::start();
        let got = json(&node, "POST /v1/events", event);
        assert_eq!(got.status, 201, "{}", got.text);
        (agenda(&node), got.json()["warnings"][0].as_str().unwrap_or_default().to_owned())
    };
    assert!(create(&text("api-zone.json")).1.contains("\"Europe/Berlim\""));
    assert_eq!(
        create(&text("api-rule.json")),
        ("07 09:00-09:00, 14 09:00-09:00, 21 09:00-09:00".into(), String::new())
    );
    let with_rule = |rule: Value| {
        let event = json!({ "start": "2027-06-07T11:00:00", "timeZone": "W. Europe Standard Time", "duration": "PT1H", "recurrenceRules": [rule] });
        create(&event.to_string())
    };
    for rule in [
        json!({ "frequency": "weekly", "until": "2027-06-21" }),
        json!({ "frequency": "weekly", "until": "2027-06-21T09:00:00Z" }),
        json!({ "frequency": "daily", "byDay": ["mo"], "count": "3" }),
        json!({ "frequency": "weekly", "count": 9, "until": "2027-06-22T00:00:00" }),
        json!({ "frequency": "weekly", "byMonth": [6], "count": 3, "until": "2028-01-01" }),
    ] {
        assert_eq!(with_rule(rule.clone()), (MONDAYS.into(), String::new()), "{rule}");
    }

    let unclear =
        json!({ "start": "2027-06-07T11:00:00", "recurrenceRules": [{ "frequency": "biweekly" }] });
    let refused = json(&TestNode::start(), "POST /v1/events", &unclear.to_string());
    refused.assert_problem(422, "invalid", "\"weekly\"");
}

#[test]
fn a_room_is_booked_in_the_real_zone_and_never_in_a_guessed_one() {
    let node = TestNode::start();
    json(&node, "POST /v1/resources", r#"{"name":"Hall"}"#);
    let book = |mut request: Value| {
        request["resource"] = json!("Hall");
        json(&node, "POST /v1/bookings", &request.to_string())
    };
    import(&node, "events", &case("zone-unknown.ics"));
    book(json!({ "uid": "a@example.org", "zone": "UTC" })).assert_problem(
        422,
        "invalid",
        "Europe/Berlim",
    );
    let event = |zone: &str| json!({ "event": { "start": "2027-06-07T09:00:00", "duration": "PT1H", "timeZone": zone } });
    book(event("Europe/Berlim")).assert_problem(422, "invalid", "Europe/Berlim");
    import(&node, "events", &case("zone-commas.ics"));
    assert_eq!(book(json!({ "uid": "a@example.org" })).json()["bookings"][0]["state"], "settled");
    let mut rival = event("Europe/Berlin");
    rival["resource"] = json!("Hall");
    let waiting = json(&node, "POST /v1/bookings?confirm=true", &rival.to_string());
    assert_eq!(waiting.json()["bookings"][0]["state"], "displaced");
}

#[test]
fn spreadsheets_create_and_update_policies_and_reinstate_none() {
    let node = TestNode::start();
    assert_eq!(import(&node, "policies", &case("policies.xlsx"))["created"], 1);
    let report = import(&node, "policies", &case("policies.csv"));
    assert_eq!([&report["created"], &report["updated"], &report["changed"]], [1, 1, 0]);
    let days = |event: &Value| {
        [&event["title"], &event["fasti:policy"]["start"], &event["fasti:policy"]["end"]]
            .map(Value::clone)
    };
    let expected =
        json!([["Youth sports", "2027-04-01", "2027-12-31"], ["Libraries", "2027-05-01", null]]);
    assert_eq!(json!(events(&node).iter().map(days).collect::<Vec<_>>()), expected);

    json(
        &node,
        "POST /v1/publish",
        r#"{"type": "policy_cancel", "payload": {"policy_id": "P-2", "budget": 12}}"#,
    );
    let before = events(&node);
    import(&node, "policies", &case("policies.csv"));
    import(&node, "policies", b"Policy ID,Title,Budget\nP-2,Libraries,12");
    assert_eq!(events(&node), before);
    let report =
        import(&node, "policies", text("policies.csv").replace("Libraries", "Archives").as_bytes());
    assert_eq!(report["changes"], json!([{ "line": 3, "item": "P-2", "reason": "changes title" }]));
    assert_eq!(events(&node)[1]["status"], "cancelled");
}

#[test]
fn a_policy_that_ends_in_9999_is_shown() {
    let node = TestNode::start();
    assert_eq!(json(&node, "POST /v1/publish", &text("open-end.json")).status, 201);
    let agenda = json(&node, "GET /v1/events?expand=true&from=2027-04-01&to=2027-04-01", "").json();
    assert_eq!(agenda["occurrences"][0]["uid"], "policy-Q");
}

#[test]
fn a_dry_run_predicts_further_messages_about_one_uid() {
    let message = |method: &str, uid: &str, lines: &str| {
        format!(
            "BEGIN:VCALENDAR\nMETHOD:{method}\nBEGIN:VEVENT\nUID:{uid}@example.org\nDTSTAMP:20270101T000000Z\n\
             ORGANIZER:mailto:ann@example.org\n{lines}\nEND:VEVENT\nEND:VCALENDAR\n"
        )
    };
    let request = |uid: &str, sequence: u8, title: &str| {
        let lines = format!(
            "SEQUENCE:{sequence}\nSUMMARY:{title}\nDTSTART:20270607T090000Z\nRRULE:FREQ=WEEKLY;COUNT=3\n\
             ATTENDEE:mailto:bob@example.org\nBEGIN:VALARM\nACTION:DISPLAY\nTRIGGER:-PT5M\nEND:VALARM"
        );
        message("REQUEST", uid, &lines)
    };
    let later = [
        request("a", 1, "Budget"),
        request("a", 2, "Hearing"),
        request("a", 0, "Draft"),
        message("REPLY", "a", "SEQUENCE:2\nATTENDEE;PARTSTAT=ACCEPTED:mailto:bob@example.org"),
        message("CANCEL", "a", "SEQUENCE:3\nRECURRENCE-ID:20270614T090000Z"),
        message("CANCEL", "a", "SEQUENCE:4"),
        message("CANCEL", "a", "SEQUENCE:4"),
    ];
    // The API gives the core 200 items at a time.
    for others in [0, 210] {
        let between: String = (0..others).map(|n| request(&n.to_string(), 0, "Other")).collect();
        let file = request("a", 1, "Budget") + &between + &later.concat();
        let report = import(&TestNode::start(), "events", file.as_bytes());
        let counts = ["created", "updated", "changed", "skipped"].map(|name| &report[name]);
        assert_eq!(counts, [others + 1, 6, 4, 1], "{report}");
    }
}

#[test]
fn a_dry_run_predicts_two_items_about_one_policy() {
    let item = |line: u8, title: &str| json!({ "line": line, "content": { "policy_id": "P-1", "start_date": "2027-06-07", "title": title } });
    let (node, items) =
        (TestNode::start(), json!([item(1, "Parks"), item(2, "Pools")]).to_string());
    let run = |dry_run: bool| {
        json(&node, &format!("POST /v1/import/items?subject=policies&dry_run={dry_run}"), &items)
            .json()
    };
    let (predicted, real) = (run(true), run(false));
    assert_eq!(predicted, real);
    assert_eq!([&real["created"], &real["changed"]], [1, 1]);
}
