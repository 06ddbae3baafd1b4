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
fn an_office_that_is_on_utc_only_by_default_is_warned() {
    let mut cluster = Cluster::of(&on_utc(), &["Honolulu", "Hilo"]).unwrap();
    cluster.nodes[0].call(&["resource", "add", "Hall"]).unwrap();
    assert_eq!(book_day(&cluster.nodes[0], "course", 0), Value::Null);
    assert_eq!(check(&cluster.nodes[0], "office_zone")["status"], "ok");

    // The network's zone shows that UTC is probably wrong, also to another office.
    cluster.nodes[0].call(&["policy", "time-zone", HONOLULU]).unwrap();
    cluster.wait_until_equal().unwrap();
    let hilo = &cluster.nodes[1];
    let room_zone = || hilo.api().get("/v1/resources").unwrap()["resources"][0]["time_zone"].take();
    becomes(hilo, room_zone, "UTC");
    assert!(text(&book_day(hilo, "fair", 2)[0]).contains("its office has not set a time zone"));
    cluster.wait_until_equal().unwrap();
    let node = &mut cluster.nodes[0];
    assert_eq!(check(node, "office_zone")["status"], "warning");
    assert!(text(&check(node, "booking_zones")["summary"]).contains("\"course\""));

    restart_in(node, "UTC");
    assert_eq!(book_day(node, "audit", 4), Value::Null);
    for id in ["office_zone", "booking_zones"] {
        assert_eq!(check(node, id)["status"], "ok");
    }

    // Settled bookings keep their hours in the right zone, and the doctor lists them.
    let bookings = |node: &Node| node.api().get("/v1/bookings?state=settled").unwrap();
    becomes(node, || bookings(node)["bookings"].as_array().unwrap().len(), 3);
    let before = bookings(node);
    restart_in(node, HONOLULU);
    assert_eq!(bookings(node), before);
    assert_eq!(check(node, "office_zone")["status"], "ok");
    let listed = text(&check(node, "booking_zones")["summary"]);
    assert!(["course", "fair", "audit"].iter().all(|uid| listed.contains(uid)), "{listed}");

    let log = std::fs::read_to_string(node.log()).unwrap();
    assert!(log.lines().any(|line| line.contains("ready") && line.contains(HONOLULU)), "{log}");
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
            .send("POST", "/v1/bookings", &json!({ "resource": "Hall", "event": event }))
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

#[test]
fn the_command_line_warns_only_if_it_reads_a_time_in_another_zone_than_the_offices() {
    let cluster = honolulu();
    let node = &cluster.nodes[0];
    let run = |zone: &str, command: &str| {
        let args: Vec<&str> = command.split(' ').collect();
        let said = fasti().with_env("TZ", zone).says(node.dir(), &args).unwrap();
        assert_eq!(said.status, 0, "{said:?}");
        said.err.contains("was read in this machine's zone")
    };
    let event = "event add --title Review --start";
    let meeting = "policy publish policy_start --policy A --start 2090-01-02 --meeting FREQ=WEEKLY --meeting-time 09:00";
    for command in [
        format!("{event} 2090-01-02T09:00").as_str(),
        "booking add Hall --title Review --start 2090-01-02T09:00",
        meeting,
    ] {
        assert!(run("UTC", command), "{command}");
        assert!(!run("Etc/GMT+10", command), "{command}");
    }
    write(node, "PUT", "day", json!({ "start": "2090-01-02T00:00:00", "showWithoutTime": true }));
    assert!(run("UTC", "event edit day start=09:00"));

    for command in [
        format!("{event} 2090-01-02").as_str(),
        format!("{event} 2090-01-02T09:00-10:00").as_str(),
        format!("{event} 2090-01-02T09:00 --time-zone UTC").as_str(),
        format!("{meeting} --meeting-zone UTC").as_str(),
        "event edit day start=10:00",
        "agenda",
    ] {
        assert!(!run("UTC", command), "{command}");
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
