//! The machine runs on UTC and the office is far from it. Every output with a time uses the office's zone.

use fasti_tests::mocks::SmtpSink;
use fasti_tests::{Cluster, Dav, Fasti, Node, Said, Service, StandIn, fasti, wait_for};
use mail_parser::MessageParser;
use serde_json::{Value, json};

use super::sides::{Side as _, text};
use super::{OFTEN, becomes, day, hour, tmp, write};

/// Ten hours behind UTC all year.
const HONOLULU: &str = "Pacific/Honolulu";

#[test]
fn a_new_network_counts_its_days_in_its_founders_zone() {
    let days = |node: &Node| node.api().get("/v1/policy-settings").unwrap()["time_zone"].take();
    assert_eq!(days(&honolulu().nodes[0]), HONOLULU);
    let of_machine = Cluster::found(&fasti().with_env("TZ", "America/Denver"), "Denver").unwrap();
    assert_eq!(days(&of_machine.nodes[0]), "America/Denver");

    // A server is set up without a zone, and gets one before the network is used.
    let mut cluster = Cluster::found(&on_utc(), "Tokyo").unwrap();
    assert_eq!(days(&cluster.nodes[0]), "UTC");
    restart_in(&mut cluster.nodes[0], "asia/tokyo");
    assert_eq!(days(&cluster.nodes[0]), "Asia/Tokyo");
    restart_in(&mut cluster.nodes[0], HONOLULU);
    assert_eq!(days(&cluster.nodes[0]), "Asia/Tokyo");

    // A network that is in use keeps its days, at any office.
    let mut cluster = Cluster::of(&on_utc(), &["Honolulu", "Hilo"]).unwrap();
    for node in &mut cluster.nodes {
        restart_in(node, HONOLULU);
        assert_eq!(days(node), "UTC");
    }
}

#[test]
fn a_room_whose_office_has_no_zone_refuses_whole_days() {
    let mut cluster = Cluster::of(&on_utc(), &["Honolulu", "Hilo"]).unwrap();
    cluster.nodes[0].call(&["resource", "add", "Hall"]).unwrap();
    assert_eq!(check(&cluster.nodes[0], "office_zone")["status"], "ok");
    // Neither the network's zone nor the booking office's says where the room is.
    cluster.nodes[0].call(&["policy", "time-zone", HONOLULU]).unwrap();
    cluster.wait_until_equal().unwrap();
    restart_in(&mut cluster.nodes[1], "Asia/Tokyo");
    assert_eq!(check(&cluster.nodes[0], "office_zone")["status"], "warning");

    let hall = json!({ "@type": "Participant", "roles": { "attendee": true }, "sendTo": { "imip": "mailto:hall@fasti.invalid" } });
    let all_day = json!({ "title": "Fair", "start": format!("{}T00:00:00", day(0)), "duration": "P1D", "showWithoutTime": true });
    let floating = json!({ "title": "Talk", "start": at_nine(), "duration": "PT1H" });
    let shell = fasti().with_env("TZ", "America/Denver");
    for node in &cluster.nodes {
        let mut refusals = Vec::new();
        for mut event in [all_day.clone(), floating.clone()] {
            let booking = json!({ "resource": "Hall", "event": event });
            refusals
                .push(node.api().send("POST", "/v1/bookings", &booking).unwrap_err().to_string());
            event["participants"] = json!({ "hall": hall });
            refusals.push(node.api().send("POST", "/v1/events", &event).unwrap_err().to_string());
        }
        let args = ["booking", "add", "Hall", "--title", "Fair", "--start", &day(0).to_string()];
        refusals.push(shell.says(node.dir(), &args).unwrap().err);

        for refusal in refusals {
            assert!(refusal.contains("Hall's office has no time zone"), "{refusal}");
        }
        assert!(node.titles().is_empty());
    }

    // A calendar app's event is saved, and the room declines.
    let node = &mut cluster.nodes[0];
    let date = day(0).strftime("%Y%m%d");
    let event = format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:a\nDTSTART;VALUE=DATE:{date}\nDURATION:P1D\n\
         ATTENDEE:mailto:hall@fasti.invalid\nEND:VEVENT\nEND:VCALENDAR\n"
    );
    Dav::of(node, "ann").unwrap().write("a.ics", &event).unwrap();
    assert_eq!(node.api().get("/v1/bookings").unwrap()["bookings"], json!([]));

    // A request can name the zone.
    let booking = json!({ "resource": "Hall", "event": all_day, "zone": "pacific/honolulu" });
    let booked = node.api().send("POST", "/v1/bookings", &booking).unwrap()["bookings"][0].take();
    assert_eq!(booked["start"], hour(0, 10).to_string());
    assert_eq!(super::event(node, &text(&booked["uid"]))["fasti:zone"], HONOLULU);
}

#[test]
fn an_office_can_choose_utc_and_its_bookings_survive_another_choice() {
    let mut cluster =
        Cluster::found(&on_utc().with_env("FASTI_TIME_ZONE", "UTC"), "Accra").unwrap();
    let node = &mut cluster.nodes[0];
    node.call(&["resource", "add", "Hall"]).unwrap();
    node.call(&["policy", "time-zone", HONOLULU]).unwrap();
    assert_eq!(book_day(node, "audit", 4), Value::Null);
    for id in ["office_zone", "booking_zones"] {
        assert_eq!(check(node, id)["status"], "ok");
    }

    // Settled bookings keep their hours, and the doctor lists them.
    let bookings = |node: &Node| node.api().get("/v1/bookings?state=settled").unwrap();
    let before = bookings(node);
    assert_eq!(before["bookings"][0]["start"], hour(4, 0).to_string());
    restart_in(node, HONOLULU);
    assert_eq!(bookings(node), before);
    assert!(text(&check(node, "booking_zones")["summary"]).contains("\"audit\""));

    let log = std::fs::read_to_string(node.log()).unwrap();
    assert!(log.lines().any(|line| line.contains("ready") && line.contains(HONOLULU)), "{log}");
}

#[test]
fn the_api_lists_the_offices_day() {
    let cluster = honolulu();
    let node = &cluster.nodes[0];
    // In UTC, this evening is on the next day.
    let evening = format!("{}T20:00:00", day(0));
    write(node, "PUT", "e", json!({ "start": evening, "timeZone": HONOLULU, "duration": "PT1H" }));

    let agenda =
        node.api().get(&format!("/v1/events?expand=true&from={0}&to={0}", day(0))).unwrap();
    assert_eq!(agenda["occurrences"][0]["start"], evening);
}

#[test]
fn a_zone_is_stored_in_its_canonical_letter_case() {
    let cluster = honolulu();
    let node = &cluster.nodes[0];
    let second = format!("{}T09:00:00", day(1));
    let series = json!({
        "start": at_nine(), "timeZone": "america/denver", "duration": "PT1H",
        "recurrenceRules": [{ "frequency": "daily" }], "recurrenceOverrides": { &second: { "timeZone": "ASIA/TOKYO" } },
    });
    write(node, "PUT", "e", series);
    let stored = super::event(node, "e");
    assert_eq!(stored["timeZone"], "America/Denver");
    assert_eq!(stored["recurrenceOverrides"][&second]["timeZone"], "Asia/Tokyo");
    write(node, "PATCH", "e", json!({ "timeZone": "america/denver" }));
    assert_eq!(super::event(node, "e"), stored);

    let meeting = json!({ "time": "09:00", "timeZone": "europe/berlin", "duration": "PT1H", "rule": "FREQ=WEEKLY" });
    let payload = json!({ "policy_id": "A", "start_date": "2090-01-02", "fasti:meeting": meeting });
    node.api()
        .send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
        .unwrap();
    let terms = node.api().get("/v1/policies/A/terms").unwrap();
    assert_eq!(terms["payload"]["fasti:meeting"]["timeZone"], "Europe/Berlin");

    let settings = json!({ "time_zone": "pacific/auckland" });
    let settings = node.api().send("PATCH", "/v1/policy-settings", &settings).unwrap();
    assert_eq!(settings["time_zone"], "Pacific/Auckland");
}

#[test]
fn mail_gives_the_offices_time_and_names_its_zone() {
    let sink = SmtpSink::start().unwrap();
    let cluster = honolulu();
    let node = &cluster.nodes[0];
    let options = ["--option=from=calendar@example.org", "--option=notices=desk@example.org"];
    node.call(&[&["subscription", "add", "Mail", &sink.url()], &options[..]].concat()).unwrap();
    for title in ["First", "Second"] {
        let event =
            json!({ "title": title, "start": at_nine(), "timeZone": HONOLULU, "duration": "PT1H" });
        node.api()
            .send(
                "POST",
                "/v1/bookings?confirm=true",
                &json!({ "resource": "Hall", "event": event }),
            )
            .unwrap();
    }

    let messages = || sink.messages_to("desk@example.org");
    wait_for("the notice", || Ok(!messages().is_empty())).unwrap();
    let raw = messages().remove(0);
    let body = MessageParser::default().parse(&raw).unwrap().body_text(0).unwrap().into_owned();
    let date = day(0).strftime("%a, %b %-d");
    assert!(body.contains(&format!("First, {date}, 09:00 {HONOLULU}")), "{body}");
    assert!(body.contains(&format!("Next available: {date}, 10:00 {HONOLULU}")), "{body}");
}

#[test]
fn a_users_floating_appointment_is_busy_in_the_offices_hours() {
    let cluster = honolulu();
    let ann = Dav::of(&cluster.nodes[0], "ann").unwrap();
    let date = day(0).strftime("%Y%m%d");
    let event = format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:a\nDTSTART:{date}T090000\nDURATION:PT1H\nEND:VEVENT\nEND:VCALENDAR\n"
    );
    ann.write("a.ics", &event).unwrap();
    let range = format!("<c:time-range start=\"{date}T000000Z\" end=\"{date}T235959Z\"/>");
    let busy = ann.ask("REPORT", "1", "c:free-busy-query", &range).unwrap();
    assert_eq!(busy.count(&format!("{date}T190000Z/{date}T200000Z")), 1, "{busy:?}");
}

#[test]
fn a_day_off_is_the_day_of_the_users_office_whoever_asks() {
    let mut cluster = honolulu();
    cluster.join("Tokyo").unwrap();
    cluster.wait_until_equal().unwrap();
    restart_in(&mut cluster.nodes[1], "Asia/Tokyo");
    let sue = Dav::of(&cluster.nodes[1], "sue").unwrap();
    let date = day(1).strftime("%Y%m%d");
    let event = format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:a\nDTSTART;VALUE=DATE:{date}\nEND:VEVENT\nEND:VCALENDAR\n"
    );
    sue.write("a.ics", &event).unwrap();

    // Tokyo is nine hours ahead of UTC all year. The range ends before that day begins in Honolulu.
    let range = format!("from={}&to={}", hour(0, 0), hour(1, 9));
    let path = format!("/v1/people/busy?addresses=sue@tokyo.fasti.invalid&{range}");
    let expected = json!([{ "start": hour(0, 15).to_string(), "end": hour(1, 9).to_string(), "tentative": false }]);
    for node in &cluster.nodes {
        becomes(
            node,
            || node.api().get(&path).unwrap()["people"][0]["busy"].take(),
            expected.clone(),
        );
    }
}

#[test]
fn an_invitation_names_the_booked_room_and_the_link() {
    let sink = SmtpSink::start().unwrap();
    let cluster = honolulu();
    let node = &cluster.nodes[0];
    let from = "--option=from=calendar@example.org";
    node.call(&["subscription", "add", "Mail", &sink.url(), from]).unwrap();
    let event = json!({
        "title": "Review", "start": at_nine(), "timeZone": HONOLULU, "duration": "PT1H",
        "virtualLocations": { "1": { "@type": "VirtualLocation", "uri": "https://meet.example/7" } },
        "participants": {
            "ann": { "@type": "Participant", "roles": { "owner": true }, "sendTo": { "imip": "mailto:ann@example.org" } },
            "gus": { "@type": "Participant", "roles": { "attendee": true }, "sendTo": { "imip": "mailto:gus@outside.example" } },
        },
    });
    node.api()
        .send("POST", "/v1/bookings", &json!({ "resource": "Hall", "event": event }))
        .unwrap();

    let messages = || sink.messages_to("gus@outside.example");
    wait_for("the invitation", || Ok(!messages().is_empty())).unwrap();
    let raw = messages().remove(0);
    let message = MessageParser::default().parse(&raw).unwrap();
    let body = message.body_text(0).unwrap();
    let places: Vec<&str> = body.lines().skip(2).take(2).collect();
    assert_eq!(places, ["Hall", "https://meet.example/7"], "{body}");
    let has_location = |part: mail_parser::MessagePart<'_>| {
        part.text().is_some_and(|text| text.contains("LOCATION:Hall"))
    };
    assert!(message.parts().any(has_location));
}

for_both_services!(a_floating_event_arrives_at_the_offices_time);

fn a_floating_event_arrives_at_the_offices_time(service: Service) {
    let calendar = StandIn::start(service, 1000, tmp()).unwrap();
    let cluster = honolulu();
    let node = &cluster.nodes[0];
    calendar.add_to(node, &OFTEN).unwrap();
    write(node, "PUT", "e", json!({ "title": "Review", "start": at_nine(), "duration": "PT1H" }));
    becomes(node, || calendar.titles().len(), 1);

    let start = calendar.list("").unwrap()[0]["start"].take();
    let start = text(&start["dateTime"]);
    // Outlook answers in UTC, and Google with an offset.
    let start: jiff::Timestamp = start.parse().or_else(|_| format!("{start}Z").parse()).unwrap();
    assert_eq!(start, hour(0, 19));
    assert!(node.api().text("/v1/subscriptions").unwrap().contains(HONOLULU));
}

for_both_services!(a_floating_time_does_not_stand_in_for_an_unknown_zone);

fn a_floating_time_does_not_stand_in_for_an_unknown_zone(service: Service) {
    let calendar = StandIn::start(service, 1000, tmp()).unwrap();
    let cluster = honolulu();
    let node = &cluster.nodes[0];
    calendar.add_to(node, &OFTEN).unwrap();
    write(
        node,
        "PUT",
        "e",
        json!({ "title": "Review", "start": at_nine(), "timeZone": "America/Newtown" }),
    );

    let deliveries = || node.call(&["subscription", "deliveries"]).unwrap();
    becomes(node, || deliveries().contains("does not know the time zone"), true);
    assert!(calendar.titles().is_empty());
    let agenda = node.call(&["agenda", "--from", &day(0).to_string()]).unwrap();
    assert!(agenda.contains("unknown zone America/Newtown"), "{agenda}");
}

#[test]
fn the_command_line_reads_times_in_the_offices_zone() {
    let cluster = honolulu();
    let node = &cluster.nodes[0];
    let meeting = "--meeting FREQ=WEEKLY --meeting-time 09:00";
    for (shell, date) in [("UTC", "2090-01-02"), ("Asia/Tokyo", "2089-01-03")] {
        write(
            node,
            "PUT",
            date,
            json!({ "start": format!("{date}T00:00:00"), "showWithoutTime": true }),
        );
        for command in [
            format!(
                "policy publish policy_start --policy P{date} --start {date} --end {date} {meeting}"
            ),
            format!("event add --title Review --start {date}T10:00 --duration 1h"),
            format!("booking add Hall --title Talk --start {date}T11:00"),
            format!("event edit {date} start=12:00"),
            format!("agenda --from {date}"),
            format!("booking list --from {date}"),
            format!("resource free Hall --from {date}"),
        ] {
            let said = run(node, shell, &command);
            assert!(said.out.contains(&format!("times in {HONOLULU}")), "{command}: {said:?}");
            assert_eq!(said.err, "", "{command}");
        }

        let agenda =
            node.api().get(&format!("/v1/events?expand=true&from={date}&to={date}")).unwrap();
        let starts =
            agenda["occurrences"].as_array().unwrap().iter().map(|one| text(&one["starts_at"]));
        let starts: Vec<String> = starts.collect();
        for hour in 19..=22 {
            assert!(starts.contains(&format!("{date}T{hour}:00:00Z")), "{hour}: {starts:?}");
        }
    }

    let said = run(
        node,
        "UTC",
        "event add --title Call --start 2091-01-02T09:00 --time-zone Europe/Berlin",
    );
    assert!(said.out.contains("times in Europe/Berlin"), "{said:?}");
}

#[test]
fn a_point_in_history_is_the_offices() {
    let cluster = honolulu();
    let node = &cluster.nodes[0];
    write(node, "PUT", "e", json!({ "title": "Review", "start": at_nine() }));
    let exists = |point: String| {
        let args = ["event", "show", "e", "--as-of", &point];
        on_utc().says(node.dir(), &args).unwrap().status == 0
    };

    // Read in UTC, Honolulu's current time would be ten hours ago.
    let now = jiff::Timestamp::now().in_tz(HONOLULU).unwrap().datetime();
    assert!(exists(now.strftime("%FT%R").to_string()));
    assert!(!exists(now.strftime("%FT%RZ").to_string()));
    assert!(exists(now.date().to_string()));
}

#[test]
fn the_command_line_uses_its_shells_zone_if_the_office_has_none() {
    let cluster = Cluster::found(&on_utc(), "Core").unwrap();
    let said =
        run(&cluster.nodes[0], "Asia/Tokyo", "event add --title Call --start 2091-01-02T09:00");
    assert!(said.out.contains("times in Asia/Tokyo"), "{said:?}");
}

#[test]
fn a_policys_day_is_the_networks_and_the_command_line_says_when_it_begins() {
    // These zones are 25 hours apart, so they never have the same date.
    let office = on_utc().with_env("FASTI_TIME_ZONE", "Pacific/Kiritimati");
    let cluster = Cluster::found(&office, "Kiritimati").unwrap();
    let node = &cluster.nodes[0];
    let shell = "Pacific/Kiritimati";
    run(node, shell, "policy publish policy_start --policy A --start 2020-01-01");
    assert!(!run(node, shell, "policy terms A").out.contains("midnight"));

    run(node, shell, "policy time-zone Pacific/Pago_Pago");
    run(node, shell, "policy publish policy_start --policy B --start today --end 2090-01-01");
    assert_eq!(node.api().get("/v1/policies/B/terms").unwrap()["standing"], "in_force");
    for command in ["policy terms B", "policy show B", "policy list", "agenda"] {
        let Said { out, .. } = run(node, shell, command);
        assert!(out.contains("days begin at midnight in Pacific/Pago_Pago"), "{out}");
        assert!(out.contains("01:00 in Pacific/Kiritimati"), "{out}");
    }
}

#[test]
fn the_command_line_ignores_the_systems_zone_database() {
    // In this database, Honolulu is on UTC. The file has version 1 of RFC 8536, with one type and no changes.
    let database = tempfile::tempdir().unwrap();
    let counts = [0_u32, 0, 0, 0, 1, 4].map(u32::to_be_bytes).concat();
    let file = [&b"TZif"[..], &[0; 16], &counts[..], &[0; 6], b"UTC\0"].concat();
    std::fs::create_dir(database.path().join("Pacific")).unwrap();
    std::fs::write(database.path().join(HONOLULU), file).unwrap();

    let cluster = honolulu();
    let node = &cluster.nodes[0];
    let user =
        fasti().with_env("TZ", HONOLULU).with_env("TZDIR", database.path().to_str().unwrap());
    let args = ["booking", "add", "Hall", "--title", "Review", "--start", &at_nine()];
    let Said { out, .. } = user.says(node.dir(), &args).unwrap();
    assert!(out.contains(&format!("{} 09:00 - 10:00", day(0))), "{out}");
}

/// Runs a command in a shell with this zone.
fn run(node: &Node, shell: &str, command: &str) -> Said {
    let args: Vec<&str> = command.split(' ').collect();
    let said = fasti().with_env("TZ", shell).says(node.dir(), &args).unwrap();
    assert_eq!(said.status, 0, "{command}: {said:?}");
    said
}

fn on_utc() -> Fasti {
    fasti().with_env("TZ", "UTC")
}

/// One office, which owns the Hall.
fn honolulu() -> Cluster {
    let cluster =
        Cluster::found(&on_utc().with_env("FASTI_TIME_ZONE", HONOLULU), "Honolulu").unwrap();
    cluster.nodes[0].call(&["resource", "add", "Hall"]).unwrap();
    cluster
}

fn restart_in(node: &mut Node, zone: &str) {
    node.stop().unwrap();
    node.run_with(&["--http", "127.0.0.1:0", "--time-zone", zone]);
    node.start().unwrap();
}

fn at_nine() -> String {
    format!("{}T09:00:00", day(0))
}

/// Books the Hall for a whole day, and returns the warnings.
fn book_day(node: &Node, uid: &str, after: i64) -> Value {
    let start = format!("{}T00:00:00", day(after));
    write(node, "PUT", uid, json!({ "start": start, "duration": "P1D", "showWithoutTime": true }));
    let booking = json!({ "resource": "Hall", "uid": uid });
    let warnings = node.api().send("POST", "/v1/bookings", &booking).unwrap()["warnings"].take();
    if warnings == json!([]) { Value::Null } else { warnings }
}

fn check(node: &Node, id: &str) -> Value {
    let report = node.api().get("/v1/doctor").unwrap();
    report["checks"].as_array().unwrap().iter().find(|check| check["id"] == id).unwrap().clone()
}
