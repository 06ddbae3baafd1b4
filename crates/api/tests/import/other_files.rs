//! Files that list events which another file created.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use super::revisions::assert_warns;
use super::sources::{member, missing};
use super::{events, import, upload};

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
fn a_row_without_a_uid_or_a_source_warns_when_it_changes_an_event() {
    let node = TestNode::start();
    for _ in 0..2 {
        assert_eq!(clinics(&node, "", "Location", "North South")["warnings"], json!([]));
    }
    assert_warns(&clinics(&node, "", "Location", "South"), "by position");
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
