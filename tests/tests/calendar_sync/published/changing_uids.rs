//! Feeds that give their events new UIDs in each response.

use fasti_tests::{Cluster, Node, fasti, wait_for};

use super::{Server, titles};
use crate::calendar_sync::becomes;

/// A title, a day in July 2036, and further lines.
type Course = (&'static str, u8, &'static str);

const COURSES: [Course; 5] = [
    ("Audit", 1, ""),
    ("Budget", 2, ""),
    ("Drill", 3, "LOCATION:East\n"),
    ("Drill", 3, "LOCATION:West\n"),
    ("Ethics", 4, "STATUS:CANCELLED\n"),
];

/// Publishes the courses under new UIDs, and waits until the node has imported them.
fn publish(server: &Server, courses: &[Course]) {
    // The node asks for the second response only after it has imported the first.
    for _ in 0..2 {
        let round = server.sent();
        let events = courses.iter().enumerate().map(|(number, (title, day, lines))| {
            format!(
                "BEGIN:VEVENT\nUID:{round}-{number}\nDTSTAMP:20260101T0000{round:02}Z\n\
                 DTSTART;VALUE=DATE:203607{day:02}\nSUMMARY:{title}\n{lines}END:VEVENT\n"
            )
        });
        server
            .answer_with(format!("BEGIN:VCALENDAR\n{}END:VCALENDAR\n", events.collect::<String>()));
        wait_for("a poll", || Ok(server.sent() > round)).unwrap();
    }
}

/// Each stored event's title, day and UID, including the canceled ones.
fn stored(node: &Node) -> Vec<[String; 3]> {
    let list = node.api().get("/v1/events").unwrap();
    let views = list["events"].as_array().unwrap().iter();
    let rows = views.map(|view| [&view["event"]["title"], &view["event"]["start"], &view["uid"]]);
    let mut rows: Vec<_> =
        rows.map(|row| row.map(|value| value.as_str().unwrap().to_owned())).collect();
    rows.sort();
    rows
}

#[test]
fn events_are_recognized_under_new_uids() {
    let server = Server::start();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    node.call(&["system", "add", "courses", &server.url, "--option", "look_every_s=1"]).unwrap();
    becomes(node, || server.sent() > 0, true);
    publish(&server, &COURSES);
    let mut expected = stored(node);
    assert_eq!(titles(node), ["Audit", "Budget", "Drill", "Drill"]);

    let frontier = node.api().frontier().unwrap();
    let mut courses = COURSES;
    courses.reverse();
    publish(&server, &courses);
    assert_eq!(node.api().frontier().unwrap(), frontier, "an unchanged feed writes nothing");

    let mut courses = COURSES;
    courses[1].1 = 20;
    publish(&server, &courses);
    expected[1][1] = "2036-07-20T00:00:00".into();
    assert_eq!(stored(node), expected);

    node.call(&["event", "erase", &expected.remove(0)[2], "--yes"]).unwrap();
    publish(&server, &courses);
    assert_eq!(stored(node), expected, "an erased event does not return");

    courses[1].0 = "Finance";
    publish(&server, &courses);
    assert_eq!(titles(node), ["Drill", "Drill", "Finance"]);
}
