//! Files that list events which another file created.

use fasti_api::path_segment;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use super::revisions::assert_warns;
use super::sources::{member, missing};
use super::{events, import, upload};
use crate::common::json;

fn clinics(node: &TestNode, source: &str, header: &str, rows: &str) -> Value {
    let rows = String::from_iter(rows.split(' ').map(|row| format!("\nClinic,2087-06-14,{row}")));
    import(
        node,
        &format!("events?whole_office=true&source={source}"),
        format!("Title,Date,{header}{rows}").as_bytes(),
    )
}

#[test]
fn only_a_row_that_says_so_makes_a_private_event_public() {
    let node = TestNode::start();
    clinics(&node, "a", "Private", "Yes");
    upload(
        &node,
        "events?source=c",
        b"Title,Date,Priv.\nClinic,2087-06-14,Yes\nFair,2087-06-15,Yes",
    )
    .assert_problem(422, "invalid", "--column");
    for (source, header, cell) in [
        ("b", "Notes", "Secret"),
        ("c&mapping=%7B%22columns%22:%7B%22C%22:%22auto%22%7D%7D", "Priv.", "Yes"),
        ("d&overwrite=true", "Notes", "Other"),
        ("a", "Private", ""),
        ("a", "Private", "N/A"),
    ] {
        assert_warns(&clinics(&node, source, header, cell), "stays private");
        assert_eq!(member(&node, "/privacy"), json!(["private"]), "{source}");
    }
    assert_warns(&clinics(&node, "a", "Private", "No"), "from private to public");
    assert_eq!(events(&node)[0].get("privacy"), None);
    assert_eq!(clinics(&node, "a", "Private", "No")["changed"], 0);
    clinics(&node, "a", "Private", "Yes");
    assert_eq!(member(&node, "/privacy"), json!(["private"]));
}

#[test]
fn a_calendar_file_without_class_keeps_an_event_secret() {
    for first in ["", "RECURRENCE-ID:20270614T090000Z\n"] {
        let node = TestNode::start();
        let send = |lines: &str| {
            let file = format!(
                "BEGIN:VEVENT\nUID:a@example.org\nSUMMARY:Review\nDTSTART:20270614T090000Z\n{lines}\nEND:VEVENT\n"
            );
            import(&node, "events?whole_office=true", file.as_bytes());
            member(&node, "/privacy")
        };
        send(&format!("{first}CLASS:CONFIDENTIAL"));
        assert_eq!(send("RRULE:FREQ=DAILY\nSEQUENCE:1"), json!(["secret"]));
        assert_eq!(send("RRULE:FREQ=DAILY\nSEQUENCE:2\nCLASS:PUBLIC"), json!(["public"]));
    }
}

#[test]
fn a_possible_copy_of_a_private_event_is_private() {
    let node = TestNode::start();
    clinics(&node, "a", "Location,Private", "North,Yes");
    assert_warns(&clinics(&node, "b&calendar=other", "Location", "North"), "stays private");
    assert_warns(&clinics(&node, "c", "Location", "South"), "stays private");
    assert_eq!(member(&node, "/privacy"), json!(["private", "private", "private"]));
}

/// Makes the event with this title and location private or confidential in Fasti.
fn hide(node: &TestNode, title: &str, location: &str, privacy: &str) {
    let is_it =
        |event: &Value| event["title"] == title && event["locations"]["1"]["name"] == location;
    let event = events(node).into_iter().find(is_it).unwrap();
    let request = format!("PATCH /v1/events/{}", path_segment(event["uid"].as_str().unwrap()));
    let got = json(node, &request, &json!({ "privacy": privacy }).to_string());
    assert_eq!(got.status, 200, "{}", got.text);
}

/// The sorted descriptions of the events that have this privacy.
fn notes_of(node: &TestNode, privacy: &str) -> String {
    let mut events = events(node);
    events.retain(|event| event["privacy"].as_str().unwrap_or("public") == privacy);
    let mut notes: Vec<&str> =
        events.iter().map(|event| event["description"].as_str().unwrap()).collect();
    notes.sort_unstable();
    notes.join(" ")
}

fn agenda_file(rows: &str) -> Vec<u8> {
    format!("Title,Date,Location,Notes\nFair,2087-06-01,Park,a\nGala,2087-06-02,Park,b\n{rows}")
        .into_bytes()
}

#[test]
fn a_private_row_stays_private_under_a_new_title_or_start() {
    for (first, second, privacy) in
        [("a", "a", "private"), ("a", "b", "secret"), ("", "", "private")]
    {
        // Each keeps one cell.
        for (revised, notes) in [
            ("Hearing of J. Doe,2087-06-14,Court,y", "x y"),
            ("Hearing,2087-06-21,Court,y", "x y"),
            ("Hearing of J. Doe,2087-06-21,Annex,y", "x y"),
            ("Hearing of J. Doe,2087-06-21,Court,x", "x x"),
        ] {
            let node = TestNode::start();
            // The public twin takes over the private row's position.
            let twin = "Hearing,2087-06-14,Hall,c";
            let file = agenda_file(&format!("Hearing,2087-06-14,Annex,x\n{twin}"));
            import(&node, &format!("events?source={first}"), &file);
            hide(&node, "Hearing", "Annex", privacy);

            let file = agenda_file(&format!("{twin}\n{revised}\nTour,2087-07-01,Park,d"));
            let route = format!("events?source={second}");
            assert_warns(&import(&node, &route, &file), "revision of a private event");
            let report = import(&node, &format!("{route}&whole_office=true"), &file);
            assert_warns(&report, "stays private");

            let found = [notes_of(&node, "public"), notes_of(&node, privacy)];
            assert_eq!(found, ["a b c d", notes], "{first} {second} {revised}");
        }
    }
}

#[test]
fn a_new_row_that_revises_no_private_one_is_public() {
    for (day, location, rows) in [
        // The private row is still there.
        ("2087-06-14", "Hall", "Board,2087-06-14,Hall,x\nTour,2087-06-14,Hall,c"),
        // It has taken place.
        ("2020-06-14", "Hall", "Board,2087-06-14,Hall,c"),
        ("2020-06-14", "Hall", "Tour,2087-06-14,Hall,c"),
        // Public rows have its location too.
        ("2087-06-14", "Park", "Tour,2087-07-01,Park,c"),
    ] {
        let node = TestNode::start();
        import(&node, "events?source=a", &agenda_file(&format!("Board,{day},{location},x")));
        hide(&node, "Board", location, "private");
        assert_eq!(import(&node, "events?source=a", &agenda_file(rows))["created"], 1);

        // Another list has nothing to do with it.
        let other = format!("Title,Date,Notes\nSale,{day},d");
        import(&node, "events?source=b", other.as_bytes());
        assert_eq!(notes_of(&node, "public"), "a b c d", "{rows}");
    }
}

#[test]
fn another_file_updates_only_the_event_at_its_location() {
    let node = TestNode::start();
    for (source, rows, expected) in [
        ("a", "North,1 South,2", "North,1 South,2"),
        ("b", "South,2", "North,1 South,2"),
        ("c", "South,3 North,1", "North,1 South,3"),
        ("d", "East,4", "East,4 North,1 South,3"),
        ("e", "West,5 East,6", "East,6 North,1 South,3 West,5"),
        ("b", "Annex,3", "Annex,3 East,6 North,1 West,5"),
    ] {
        clinics(&node, source, "Location,Notes", rows);
        let mut found = Vec::from_iter(events(&node).iter().map(|event| {
            format!("{},{}", event["locations"]["1"]["name"], event["description"]).replace('"', "")
        }));
        found.sort();
        assert_eq!(found.join(" "), expected, "{source}");
    }
    let report = clinics(&node, "e", "Location,Notes", "East,6");
    assert_eq!(missing(&report), json!(["Clinic, 2087-06-14T00:00:00, West"]));
}

#[test]
fn descriptions_decide_between_events_at_one_location() {
    let node = TestNode::start();
    clinics(&node, "a", "Location,Notes", "Hall,1 Hall,2");
    let report = clinics(&node, "b", "Location,Notes", "Hall,2 Hall,3");
    assert_eq!([&report["created"], &report["changed"]], [1, 0]);
    assert_warns(&report, "both are kept");
}

#[test]
fn a_renamed_file_matches_an_event_whose_location_was_edited() {
    let node = TestNode::start();
    clinics(&node, "a", "Location", "North");
    let edit = json!({ "locations": { "1": { "@type": "Location", "name": "Annex" } } });
    node.boston().patch(events(&node)[0]["uid"].as_str().unwrap(), &edit);
    clinics(&node, "b", "Location", "North");
    assert_eq!(member(&node, "/locations/1/name"), json!(["Annex"]));
}

#[test]
fn rows_without_a_uid_or_a_source_match_by_location() {
    let node = TestNode::start();
    for (rows, expected) in [
        ("North,1 South,2", "1 2"),
        ("South,2 North,1", "1 2"),
        ("South,3", "1 3"),
        ("East,4", "1 3 4"),
    ] {
        assert_eq!(clinics(&node, "", "Location,Notes", rows)["warnings"], json!([]));
        assert_eq!(notes_of(&node, "public"), expected, "{rows}");
    }
}

#[test]
fn two_lists_that_number_their_rows_keep_their_own_events() {
    for second in ["Book sale,2027-06-14", "Cleanup,2028-06-13"] {
        let node = TestNode::start();
        let send = |source: &str, row: &str| {
            let file = format!("UID,Title,Date,Private\n21,{row}");
            import(&node, &format!("events?whole_office=true&source={source}"), file.as_bytes())
        };
        send("parks", "Cleanup,2027-06-14,Yes");
        assert_warns(&send("library", &format!("{second},")), "both are kept");
        assert_eq!(member(&node, "/privacy"), json!(["private", "private"]));
        assert_eq!(send("library", "Reading,2029-01-01,")["changed"], 1);
        assert_eq!(send("parks-v2", "Cleanup,2027-06-14,Yes")["changed"], 0);
        assert_eq!(send("parks-v3&overwrite=true", "Cleanup,2027-06-15,Yes")["changed"], 1);
        let mut titles: Vec<String> = serde_json::from_value(member(&node, "/title")).unwrap();
        titles.sort();
        assert_eq!(titles, ["Cleanup", "Reading"]);
    }
}
