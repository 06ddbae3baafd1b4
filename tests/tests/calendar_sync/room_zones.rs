//! All-day and floating events hold a room in the time zone of its office.

use fasti_tests::mocks::CalendarServer;
use fasti_tests::{Cluster, Dav, Node, fasti};
use serde_json::{Value, json};

use super::originals::{connect, replace};
use super::sides::text;
use super::{becomes, conflicts, day, event, write};

/// Ten hours ahead of UTC all year.
const BRISBANE: &str = "Australia/Brisbane";
const HALL: &str = "ATTENDEE;CUTYPE=ROOM:mailto:hall@fasti.invalid\n";

#[test]
fn another_office_books_the_rooms_day_on_the_command_line() {
    let mut cluster = offices();
    // A restarted node still knows the zone of an office that is down.
    cluster.nodes[0].stop().unwrap();
    restart_in(&mut cluster.nodes[1], "Etc/GMT+5");
    let lima = &cluster.nodes[1];
    assert!(lima.call(&["resource", "list"]).unwrap().contains(BRISBANE));

    write(lima, "PUT", "e", all_day(0));
    lima.call(&["booking", "add", "Hall", "--event", "e"]).unwrap();
    let next = day(1).to_string();
    lima.call(&[
        "booking",
        "add",
        "Hall",
        "--title",
        "Fair",
        "--start",
        &next,
        "--duration",
        "24h",
    ])
    .unwrap();
    assert_eq!(claims(lima), [local_day(0), local_day(1)]);

    // The first room decides, also after a program has replaced the event without its zone.
    write(lima, "PUT", "e", all_day(0));
    assert!(lima.call(&["resource", "add", "Annex"]).unwrap().contains("Etc/GMT+5"));
    let booked = book(lima, "Annex", "e");
    assert_eq!(
        booked["warnings"],
        json!(["Annex is booked in Australia/Brisbane, but its office is in Etc/GMT+5"])
    );
}

#[test]
fn a_rooms_calendar_at_another_office_books_the_rooms_day() {
    let cluster = offices();
    let lima = &cluster.nodes[1];
    let calendar = CalendarServer::start().unwrap();
    calendar.add("e.ics", all_day_text("e", 0, ""));
    connect(lima, "Hall", &calendar, &["--room", "Hall"]);
    assert_eq!(claims(lima), [local_day(0)]);

    replace(&calendar, &date_line(0), &date_line(3));
    becomes(lima, || claims(lima), [local_day(3)]);
    assert!(conflicts(lima).is_empty());
}

#[test]
fn a_booked_meeting_that_loses_its_zone_gets_the_rooms() {
    let cluster = offices();
    let lima = &cluster.nodes[1];
    let start = format!("{}T12:00:00", day(0));
    write(lima, "PUT", "e", json!({ "start": start, "duration": "PT1H", "timeZone": "Etc/UTC" }));
    book(lima, "Hall", "e");
    assert_eq!(event(lima, "e")["fasti:zone"], Value::Null);

    write(lima, "PATCH", "e", json!({ "timeZone": null }));
    becomes(lima, || claims(lima), [format!("{0}T02:00:00Z {0}T03:00:00Z", day(0))]);
}

#[test]
fn a_series_that_is_split_in_a_synced_calendar_keeps_its_days() {
    let cluster = offices();
    let brisbane = &cluster.nodes[0];
    let calendar = CalendarServer::start().unwrap();
    calendar.add("e.ics", all_day_text("e", 0, "RRULE:FREQ=WEEKLY;COUNT=4\n"));
    connect(brisbane, "Team", &calendar, &[]);
    book(brisbane, "Hall", "e");
    super::delivers_all(brisbane);

    replace(&calendar, "COUNT=4", "COUNT=2");
    calendar.add("next.ics", all_day_text("next", 14, "RRULE:FREQ=WEEKLY;COUNT=2\n"));
    becomes(brisbane, || event(brisbane, "next")["fasti:zone"].take(), BRISBANE);
    becomes(brisbane, || claims(brisbane), [0, 7, 14, 21].map(local_day));
}

#[test]
fn a_rooms_calendar_books_a_refused_day_once_the_rooms_office_has_a_zone() {
    // This system zone has no IANA name.
    let mut cluster =
        Cluster::of(&fasti().with_env("TZ", "AEST-10"), &["Brisbane", "Lima"]).unwrap();
    let [brisbane, lima] = &mut cluster.nodes[..] else { unreachable!() };
    let lima = &*lima;
    brisbane.call(&["resource", "add", "Hall"]).unwrap();
    becomes(lima, || lima.api().text("/v1/resources").unwrap().contains("Hall"), true);
    let calendar = CalendarServer::start().unwrap();
    calendar.add("e.ics", all_day_text("e", 0, ""));
    connect(lima, "Hall", &calendar, &["--room", "Hall"]);

    let is_refused = || {
        let status = lima.api().text("/v1/subscriptions/Hall").unwrap();
        status.contains("Hall's office has no time zone")
    };
    becomes(lima, is_refused, true);
    assert!(claims(lima).is_empty());

    // Neither the item changes, nor does the node that syncs it restart.
    restart_in(brisbane, BRISBANE);
    becomes(lima, || claims(lima), [local_day(0)]);
    becomes(lima, is_refused, false);
}

#[test]
fn a_booking_follows_in_its_events_zone_if_the_rooms_office_has_none() {
    let cluster = Cluster::found(&fasti().with_env("TZ", "UTC"), "Brisbane").unwrap();
    let node = &cluster.nodes[0];
    node.call(&["resource", "add", "Hall"]).unwrap();
    let start = format!("{}T12:00:00", day(0));
    write(node, "PUT", "e", json!({ "start": start, "duration": "PT1H", "timeZone": BRISBANE }));
    book(node, "Hall", "e");

    write(node, "PUT", "e", all_day(0));
    becomes(node, || claims(node), [local_day(0)]);
}

#[test]
fn a_booking_in_another_zone_keeps_its_hours_until_it_is_booked_again() {
    let mut cluster = Cluster::found(&fasti().with_env("TZ", "UTC"), "Brisbane").unwrap();
    let node = &mut cluster.nodes[0];
    node.call(&["resource", "add", "Hall"]).unwrap();
    write(node, "PUT", "course", all_day(0));
    node.call(&["booking", "add", "Hall", "--event", "course", "--time-zone", "UTC"]).unwrap();

    restart_in(node, BRISBANE);
    write(node, "PATCH", "course", json!({ "title": "First aid" }));
    book(node, "Hall", "course");
    let user =
        node.api().send("POST", "/v1/users", &json!({ "name": "ann", "role": "editor" })).unwrap();
    let app = Dav::new(
        &format!("{}/dav/calendars/default/", node.api().address().0),
        "ann",
        &text(&user["password"]),
    );
    app.write("course.ics", &all_day_text("course", 0, HALL)).unwrap();
    let utc_day = |after| format!("{}T00:00:00Z {}T00:00:00Z", day(after), day(after + 1));
    assert_eq!(claims(node), [0].map(utc_day));
    let summary = text(&doctor(node)["summary"]);
    assert!(
        summary.contains(
            "\"course\" (Hall is booked in UTC, but its office is in Australia/Brisbane)"
        ),
        "{summary}"
    );

    node.call(&["booking", "add", "Hall", "--event", "course", "--time-zone", BRISBANE]).unwrap();
    assert_eq!(claims(node), [local_day(0)]);
    assert_eq!(doctor(node)["status"], "ok");
}

/// Brisbane owns the Hall. Both machines have Lima's zone.
fn offices() -> Cluster {
    let mut cluster =
        Cluster::of(&fasti().with_env("TZ", "America/Lima"), &["Brisbane", "Lima"]).unwrap();
    restart_in(&mut cluster.nodes[0], BRISBANE);
    cluster.nodes[0].call(&["resource", "add", "Hall"]).unwrap();
    let lima = &cluster.nodes[1];
    becomes(
        lima,
        || lima.api().get("/v1/resources").unwrap()["resources"][0]["time_zone"].clone(),
        BRISBANE,
    );
    cluster
}

fn restart_in(node: &mut Node, zone: &str) {
    node.stop().unwrap();
    node.run_with(&["--http", "127.0.0.1:0", "--time-zone", zone]);
    node.start().unwrap();
}

fn all_day(after: i64) -> Value {
    json!({ "title": "Course", "start": format!("{}T00:00:00", day(after)), "duration": "P1D", "showWithoutTime": true })
}

fn all_day_text(uid: &str, after: i64, lines: &str) -> String {
    let start = date_line(after);
    format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:{uid}\nSUMMARY:Course\n{start}\nDURATION:P1D\n{lines}END:VEVENT\nEND:VCALENDAR\n"
    )
}

fn date_line(after: i64) -> String {
    day(after).strftime("DTSTART;VALUE=DATE:%Y%m%d").to_string()
}

/// A day in Brisbane, in the form of [`claims`].
fn local_day(after: i64) -> String {
    format!("{}T14:00:00Z {}T14:00:00Z", day(after - 1), day(after))
}

fn book(node: &Node, room: &str, uid: &str) -> Value {
    node.api().send("POST", "/v1/bookings", &json!({ "resource": room, "uid": uid })).unwrap()
}

/// The start and end of each booking of the Hall.
fn claims(node: &Node) -> Vec<String> {
    let list = node.api().get("/v1/bookings?resource=Hall").unwrap();
    let live = list["bookings"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|booking| booking["state"] != "cancelled");
    live.map(|booking| format!("{} {}", text(&booking["start"]), text(&booking["end"]))).collect()
}

fn doctor(node: &Node) -> Value {
    let report = node.api().get("/v1/doctor").unwrap();
    report["checks"]
        .as_array()
        .unwrap()
        .iter()
        .find(|check| check["id"] == "booking_zones")
        .unwrap()
        .clone()
}
