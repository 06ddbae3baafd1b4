//! A room's calendar in an office's own system.

use fasti_tests::mocks::{CalendarServer, SmtpSink};
use fasti_tests::{Cluster, Node, Radicale, Service, StandIn, fasti_with_faults, has};
use serde_json::json;

use super::sides::{Edit, Side, text};
use super::{OFTEN, becomes, conflicts, day, delivers_all, event, hour, text_of, tmp};

const ROOM: [&str; 4] = ["--room", "Room 1", OFTEN[0], OFTEN[1]];

fn bookings(node: &Node) -> Vec<String> {
    let all = node.api().get("/v1/bookings").unwrap();
    let all = all["bookings"].as_array().unwrap().iter().filter(|it| it["state"] != "cancelled");
    let mut all: Vec<String> =
        all.map(|it| format!("{} {}", text(&it["title"]), text(&it["state"]))).collect();
    all.sort();
    all
}

fn titles(side: &dyn Side) -> Vec<String> {
    let mut all: Vec<String> = side.titles().into_iter().map(|it| it.1).collect();
    all.sort();
    all
}

#[test]
#[ignore = "needs Radicale and more from PyPI: .ci/test has it"]
fn two_offices_that_are_cut_off_book_one_room_in_two_systems() {
    let home = tempfile::tempdir().unwrap();
    let radicale = Radicale::start(home.path(), tmp()).unwrap();
    let outlook = StandIn::start(Service::Microsoft, 50, tmp()).unwrap();
    let cluster = Cluster::of(&fasti_with_faults(), &["Denver", "Boston"]).unwrap();
    let (denver, boston) = (&cluster.nodes[0], &cluster.nodes[1]);
    denver.call(&["resource", "add", "Room 1"]).unwrap();
    cluster.wait_until_equal().unwrap();
    outlook.add_to(denver, &ROOM).unwrap();
    boston.call(&[&["system", "add", "Room", &radicale.target()][..], &ROOM].concat()).unwrap();
    denver.add("Elsewhere", hour(0, 9), false);

    cluster.divide(&[&[0], &[1]]).unwrap();
    outlook.add("Budget", hour(0, 9), false);
    radicale.add("Visit", hour(0, 9), false);
    becomes(denver, || bookings(denver), ["Budget settled"]);
    becomes(boston, || bookings(boston), ["Visit tentative"]);
    cluster.divide(&[&[0, 1]]).unwrap();
    let mark = format!("[Room taken: free {} 10:00 Etc/UTC] Visit", day(0));
    becomes(boston, || titles(&radicale), ["Budget", &mark]);
    becomes(denver, || titles(&outlook), ["Budget", &mark]);

    // Boston can't clear the room of what Denver holds.
    assert!(radicale.edit(&radicale.find("Budget").unwrap(), &Edit::Delete));
    becomes(boston, || titles(&radicale), ["Budget", &mark]);

    // The mark is no part of the event, and goes when it is moved to where there is room.
    assert!(radicale.edit("Visit.ics", &Edit::Title(format!("{mark} of the mayor"))));
    becomes(boston, || bookings(denver), ["Budget settled", "Visit of the mayor displaced"]);
    becomes(boston, || radicale.edit("Visit.ics", &Edit::Move(hour(0, 10))), true);
    becomes(boston, || bookings(boston), ["Budget settled", "Visit of the mayor settled"]);
    becomes(boston, || titles(&radicale), ["Budget", "Visit of the mayor"]);
    becomes(denver, || titles(&outlook), ["Budget", "Visit of the mayor"]);

    // The owner can: the event stays, also when somebody tidies up what is left of it.
    assert!(outlook.edit(&outlook.find("Visit").unwrap(), &Edit::Delete));
    becomes(boston, || titles(&radicale), ["Budget"]);
    delivers_all(boston);
    assert!(radicale.edit("Visit.ics", &Edit::Delete));
    radicale.add("Lunch", hour(0, 10), false);
    becomes(boston, || bookings(boston), ["Budget settled", "Lunch settled"]);
    assert!(radicale.edit("Lunch.ics", &Edit::Delete));
    becomes(denver, || event(denver, "Lunch")["status"].take(), "cancelled");
    assert_eq!((event(denver, "Visit")["status"].take(), conflicts(denver)), (json!(null), vec![]));
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn a_confidential_meeting_goes_from_room_to_room_whichever_is_read_first() {
    let home = tempfile::tempdir().unwrap();
    let radicale = Radicale::start(home.path(), tmp()).unwrap();
    let cluster = Cluster::found(&fasti_with_faults(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let [a, b, c] = ["A", "B", "C"].map(|name| {
        let (dav, target) = (
            radicale.dav().at(&format!("/anna/{name}/")),
            radicale.target().replace("office", name),
        );
        dav.request("MKCALENDAR", "", &[], "").unwrap();
        node.call(&["resource", "add", name]).unwrap();
        node.call(&["system", "add", name, &target, "--room", name, OFTEN[0], OFTEN[1]]).unwrap();
        dav
    });
    let rooms = || {
        let all = node.api().get("/v1/bookings?state=settled").unwrap();
        let mut all: Vec<_> = all["bookings"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| text(&it["resource_name"]))
            .collect();
        all.sort();
        all.concat()
    };
    let meeting = text_of("m", "Hearing", hour(0, 9), "CLASS:CONFIDENTIAL\n");
    for (room, is_put_in, held) in
        [(&a, true, "A"), (&b, true, "AB"), (&a, false, "B"), (&b, false, ""), (&c, true, "C")]
    {
        if is_put_in { room.write("m.ics", &meeting) } else { room.delete("m.ics") }.unwrap();
        becomes(node, rooms, held);
        delivers_all(node);
    }
    assert_eq!(event(node, "m")["privacy"], "private");
}

#[test]
fn a_lost_room_is_labeled_in_mail_files_and_synced_calendars() {
    let cluster = Cluster::found(&fasti_with_faults(), "Denver").unwrap();
    let (node, folder) = (&cluster.nodes[0], tempfile::tempdir().unwrap());
    let (mail, calendar) = (SmtpSink::start().unwrap(), CalendarServer::start().unwrap());
    let addresses = ["--option", "from=calendar@example.org", "--option", "to=ann@example.org"];
    for (name, url, options) in [
        ("Mail", mail.url(), &addresses[..]),
        ("Files", format!("file://{}", folder.path().display()), &[][..]),
        ("Calendar", calendar.url(), &OFTEN[..]),
    ] {
        node.call(&[&["system", "add", name, &url][..], options].concat()).unwrap();
    }
    node.call(&["resource", "add", "Hall"]).unwrap();
    for (uid, path) in [("First", "/v1/bookings"), ("Second", "/v1/bookings?confirm=true")] {
        node.add(uid, hour(0, 9), false);
        node.api().send("POST", path, &json!({ "resource": "Hall", "uid": uid })).unwrap();
    }
    let outputs = |title: &str| {
        let [mailed, synced] =
            [mail.invitations(), calendar.resources()].map(|texts| texts.concat().contains(title));
        [mailed, has(folder.path(), title), synced]
    };
    becomes(node, || outputs("[Room taken] Second"), [true; 3]);
    delivers_all(node);
    assert_eq!(outputs("] First"), [false; 3]);
    calendar.edit("Second.ics", |text| Some(text.replace("] Second", "] Renamed"))).unwrap();
    becomes(node, || event(node, "Second")["title"].take(), "Renamed");

    // The holder's copies name the room, and an edit of one does not store it.
    assert_eq!(outputs("LOCATION:Hall"), [true; 3]);
    calendar.edit("First.ics", |text| Some(text.replace("SUMMARY:First", "SUMMARY:Held"))).unwrap();
    becomes(node, || event(node, "First")["title"].take(), "Held");
    assert_eq!(event(node, "First")["locations"], json!(null));
}
