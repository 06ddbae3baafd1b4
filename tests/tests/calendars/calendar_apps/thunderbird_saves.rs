//! A save in Thunderbird keeps a description's formatting, and Fasti's seal.

use std::path::Path;

use fasti_tests::{Cluster, Node, Radicale, fasti, wait_for};
use serde_json::json;

use super::{App, require};
use crate::calendar_sync::{OFTEN, delivers_all};

const AGENDA: &str = "<b>Agenda</b> <a href=\"https://example.org/join\">Join here</a>";
const REMINDER: &str = "BEGIN:VALARM\r\nACTION:DISPLAY\r\nDESCRIPTION:Soon\r\nTRIGGER:-P1D\r\nEND:VALARM\r\nEND:VEVENT";

#[test]
#[ignore = "needs Thunderbird"]
fn a_note_keeps_the_links_in_fastis_calendar() {
    require("/usr/bin/thunderbird");
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    a_note_keeps_the_links(node, App::thunderbird(folder.path(), node, "ann"));
}

#[test]
#[ignore = "needs Thunderbird and Radicale"]
fn a_note_keeps_the_links_in_a_synced_calendar() {
    let folder = tempfile::tempdir().unwrap();
    let (radicale, thunderbird) = thunderbird_with_radicale(folder.path());
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    connect(&cluster.nodes[0], &radicale);
    a_note_keeps_the_links(&cluster.nodes[0], thunderbird);
}

/// Boston finds Denver's write in their shared calendar before it has the entries behind it.
#[test]
#[ignore = "needs Thunderbird and Radicale"]
fn a_reminder_does_not_make_another_offices_write_an_edit() {
    let folder = tempfile::tempdir().unwrap();
    let (radicale, mut thunderbird) = thunderbird_with_radicale(folder.path());
    let mut cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let denver = &cluster.nodes[0];
    denver.call(&["policy", "four-eyes", "off"]).unwrap();
    denver.api().publish("T", "2090-05-10", "Travel").unwrap();
    denver.call(&["policy", "approve", "T"]).unwrap();
    cluster.wait_until_equal().unwrap();
    cluster.nodes.iter().for_each(|node| connect(node, &radicale));

    let [denver, boston] = &mut cluster.nodes[..] else { unreachable!() };
    boston.stop().unwrap();
    let postpone = |day| {
        denver
            .call(&["policy", "publish", "policy_update", "--policy", "T", "--start", day])
            .unwrap()
    };
    postpone("2090-05-20");
    denver.call(&["policy", "approve", "T"]).unwrap();
    postpone("2090-05-30");
    delivers_all(denver);
    denver.stop().unwrap();

    thunderbird.wait_to_read("policy-T", &["DTSTART;VALUE=DATE:20900520", "[Fasti]"]);
    thunderbird.does(&["edit", "policy-T", "END:VEVENT", REMINDER]);
    let (_, saved) = radicale.read("policy-T.ics").unwrap().unwrap();
    assert_eq!(saved.matches("X-FASTI-COPY").count(), 1, "{saved}");

    boston.start().unwrap();
    // The poll that finds the second event begins after the first one's has ended.
    for uid in ["first", "second"] {
        thunderbird.does(&["add", &appointment(uid)]);
        wait_for("a poll", || Ok(boston.api().event(uid)?.is_some())).unwrap();
    }
    denver.start().unwrap();
    cluster.wait_until_equal().unwrap();

    let api = cluster.nodes[0].api();
    assert_eq!(api.event("policy-T").unwrap().unwrap()["start"], "2090-05-30T00:00:00");
    let open = api.get("/v1/conflicts").unwrap()["conflicts"].take();
    assert!(open.as_array().unwrap().iter().all(|item| item["kind"] == "approval"), "{open}");
    let history = api.get("/v1/events/policy-T/history").unwrap().to_string();
    assert!(!history.contains("Boston"), "{history}");
}

/// Booking a room that another event has as its location causes a note, which lasts until the meeting moves.
fn a_note_keeps_the_links(node: &Node, mut thunderbird: App) {
    node.call(&["resource", "add", "Hall"]).unwrap();
    let choir = json!({
        "title": "Choir", "start": "2090-05-10T09:00:00", "timeZone": "Etc/UTC", "duration": "PT1H",
        "locations": { "1": { "name": "Hall" } },
    });
    node.api().send("PUT", "/v1/events/choir", &choir).unwrap();
    let stored_with = |part: &str| {
        let stored = || node.api().event("budget").unwrap().unwrap_or_default();
        wait_for(part, || Ok(stored().to_string().contains(part))).unwrap();
        delivers_all(node);
        stored()
    };

    thunderbird.does(&["add", &appointment("budget")]);
    thunderbird.does(&["format", "budget", "", AGENDA]);
    thunderbird.does(&[
        "edit",
        "budget",
        "END:VEVENT",
        "ATTENDEE;CUTYPE=ROOM:mailto:hall@fasti.invalid\r\nEND:VEVENT",
    ]);
    wait_for_html(&mut thunderbird, |html| {
        html.starts_with("<p>[Fasti]") && html.ends_with(AGENDA)
    });

    thunderbird.does(&["format", "budget", "Agenda", "Topics"]);
    let stored = stored_with("Topics");
    assert_eq!(stored["description"], "Topics Join here");
    assert!(!stored.to_string().contains("Choir"), "the note is stored: {stored}");

    let moved = json!({ "start": "2090-05-11T09:00:00" });
    node.api().send("PATCH", "/v1/events/budget", &moved).unwrap();
    wait_for_html(&mut thunderbird, |html| html == AGENDA.replace("Agenda", "Topics"));

    node.api().send("PATCH", "/v1/events/budget", &json!({ "description": "Minutes" })).unwrap();
    wait_for_html(&mut thunderbird, |html| html == "Minutes");
}

#[track_caller]
fn wait_for_html(thunderbird: &mut App, is_expected: impl Fn(&str) -> bool) {
    let mut html = String::new();
    let waited = wait_for("the description", || {
        html = thunderbird.try_to(&["html", "budget"]).unwrap_or_default();
        Ok(is_expected(&html))
    });
    assert!(waited.is_ok(), "{html}");
}

fn appointment(uid: &str) -> String {
    format!(
        "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:{uid}\r\nSUMMARY:Budget\r\n\
         DTSTART:20900510T090000Z\r\nDTEND:20900510T100000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
    )
}

fn thunderbird_with_radicale(folder: &Path) -> (Radicale, App) {
    require("/usr/bin/thunderbird");
    let radicale =
        Radicale::start(&folder.join("radicale"), Path::new(env!("CARGO_TARGET_TMPDIR"))).unwrap();
    let rename = "<propertyupdate xmlns=\"DAV:\"><set><prop><displayname>Calendar</displayname></prop></set></propertyupdate>";
    radicale.dav().request("PROPPATCH", "", &[], rename).unwrap();
    let [server, name, password] = radicale.account();
    (radicale, App::thunderbird_at(&folder.join("thunderbird"), &server, &name, &password))
}

fn connect(node: &Node, radicale: &Radicale) {
    let url = radicale.target();
    node.call(&[&["system", "add", "Team", &url, "--from", "beginning"][..], &OFTEN].concat())
        .unwrap();
    delivers_all(node);
}
