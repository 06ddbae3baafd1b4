//! A description and its formatted twin change together.

use fasti_calendar::ical;
use fasti_events::scheduling::{remove_edit_notes, set_edit_note};
use fasti_tests::mocks::CalendarServer;
use fasti_tests::{Cluster, fasti};
use serde_json::json;

use super::originals::{connect, replace, with_event};
use super::{becomes, event, hour, text_of, write};

/// In both, only the twin has the link, and only the plain text has a colon before "Agenda".
const TWINS: [&str; 2] = [
    "DESCRIPTION;ALTREP=\"data:text/html,%3Ca%20href%3D%22joinme%22%3EAgenda%3C%2Fa%3E\":Agenda\n",
    "DESCRIPTION:Agenda\nX-ALT-DESC;FMTTYPE=text/html:<html><BODY lang=en><!-- a > b --><a href=\"joinme\">Agenda</a></BODY></html>\n",
];

#[test]
fn a_note_is_in_both_forms_of_each_occurrence_and_leaves_no_trace() {
    for twin in TWINS {
        let second = hour(1, 9).strftime("%Y%m%dT%H%M%SZ");
        let lines = format!(
            "RRULE:FREQ=DAILY\n{twin}END:VEVENT\nBEGIN:VEVENT\nUID:e\nRECURRENCE-ID:{second}\nDTSTART:{second}\nSUMMARY:Other\n{twin}"
        );
        let read = |text: &str| ical::read(text.as_bytes()).events.remove(0).1;
        let original = read(&text_of("e", "Budget", hour(0, 9), &lines));
        let mut noted = original.clone();
        set_edit_note(&mut noted, "was undone");
        set_edit_note(&mut noted, "hit \"R&D; <script>, 100% Zoë\"");

        let shown = ical::write(&[noted]).replace("\r\n ", "");
        let counts =
            ["joinme", "script", "<script", "undone"].map(|part| shown.matches(part).count());
        assert_eq!(counts, [2, 4, 0, 0], "{shown}");

        let mut saved = read(&shown);
        remove_edit_notes(&mut saved);
        assert_eq!(ical::changed(&original, &saved), [].into(), "{saved:?}");
    }
}

#[test]
fn a_proposals_note_is_in_both_forms_and_is_not_stored() {
    for twin in TWINS {
        let (cluster, own, other) = two_calendars(twin);
        let node = &cluster.nodes[0];
        node.call(&["policy", "propose", "e"]).unwrap();
        let notes = || text(&other).replace("%20", " ").matches("has not been approved").count();
        becomes(node, notes, 2_usize);
        becomes(node, || text(&own).contains("has not been approved"), true);

        let reword = |copy: &str| {
            Some(copy.replace("\r\n ", "").replace("\n ", "").replace("Agenda", "Minutes"))
        };
        own.edit("e.ics", reword).unwrap();
        becomes(node, || text(&other).matches("Minutes").count(), 2_usize);
        assert!(text(&other).contains("joinme"), "{}", text(&other));
        // A stored note would show beside the added one.
        assert_eq!(notes(), 2, "{}", text(&other));
    }
}

#[test]
fn rewording_the_plain_text_drops_the_twin() {
    for twin in TWINS {
        let (cluster, own, other) = two_calendars(twin);
        replace(&own, ":Agenda", ":Minutes");
        becomes(&cluster.nodes[0], || text(&other).contains("Minutes"), true);
        assert!(!text(&other).contains("Agenda"), "{}", text(&other));
    }
}

#[test]
fn rewording_through_the_api_drops_the_twin() {
    for twin in TWINS {
        let (cluster, own, _other) = two_calendars(twin);
        write(&cluster.nodes[0], "PATCH", "e", json!({ "description": "Minutes" }));
        becomes(&cluster.nodes[0], || text(&own).contains("Minutes"), true);
        assert!(!text(&own).contains("Agenda"), "{}", text(&own));
    }
}

#[test]
fn rewording_the_twin_replaces_the_plain_text() {
    for twin in TWINS {
        let (cluster, own, other) = two_calendars(twin);
        let node = &cluster.nodes[0];
        replace(&own, "joinme", "newlink");
        becomes(node, || text(&other).contains("newlink"), true);
        assert_eq!(event(node, "e")["description"], "Agenda");

        own.edit("e.ics", |text| {
            Some(text.replace("Agenda", "Minutes").replace(":Minutes", ":Agenda"))
        })
        .unwrap();
        becomes(node, || text(&other).contains(":Minutes"), true);
        assert!(text(&other).contains("newlink"), "{}", text(&other));
    }
}

/// An office, the calendar that an event with these lines came from, and one with its copy.
fn two_calendars(lines: &str) -> (Cluster, CalendarServer, CalendarServer) {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let own = with_event(lines);
    let other = CalendarServer::start().unwrap();
    connect(&cluster.nodes[0], "Other", &other, &[]);
    connect(&cluster.nodes[0], "Own", &own, &[]);
    assert!(text(&other).contains("joinme"));
    (cluster, own, other)
}

fn text(server: &CalendarServer) -> String {
    server.resources().concat().replace('\r', "").replace("\n ", "")
}
