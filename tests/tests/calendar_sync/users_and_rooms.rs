//! Rooms and free times, for users whose own calendars are synced.

use fasti_tests::mocks::CalendarServer;
use fasti_tests::{Cluster, Dav, Node, Service, fasti};
use jiff::Timestamp;
use serde_json::json;

use super::meetings::{calendars, organize, two_polls_pass, writes};
use super::originals::{connect, has, replace, with_event};
use super::sides::{Edit, Side, body};
use super::{OFTEN, becomes, delivers_all, event, hour, text_of};

const HALL: &str = "ATTENDEE;CUTYPE=ROOM:mailto:hall@fasti.invalid\n";
const LIZ: [&str; 2] = ["--option", "address=liz@example.org"];

for_both_services! {
    a_bookers_note_changes_nothing_else
}

fn office() -> Cluster {
    let cluster = Cluster::found(&fasti(), "London").unwrap();
    cluster.nodes[0].call(&["resource", "add", "Hall"]).unwrap();
    cluster
}

fn app(node: &Node, name: &str) -> Dav {
    let user =
        json!({ "name": name, "role": "editor", "addresses": [format!("{name}@example.org")] });
    let added = node.api().send("POST", "/v1/users", &user).unwrap();
    let base = format!("{}/dav/calendars/default/", node.api().address().0);
    Dav::new(&base, name, added["password"].as_str().unwrap())
}

fn basic(time: Timestamp) -> String {
    time.strftime("%Y%m%dT%H%M%SZ").to_string()
}

fn held(node: &Node, uid: &str) -> usize {
    let all = node.api().get("/v1/bookings?state=settled").unwrap();
    all["bookings"].as_array().unwrap().iter().filter(|booking| booking["uid"] == uid).count()
}

#[test]
fn a_user_is_busy_during_the_originals_in_their_calendar() {
    let (cluster, own) = (office(), with_event(""));
    let node = &cluster.nodes[0];
    let [_, tom] = ["liz", "tom"].map(|name| app(node, name));
    connect(node, "Liz", &own, &LIZ);
    tom.write("lunch.ics", &text_of("lunch", "Lunch", hour(0, 12), "")).unwrap();
    becomes(node, || has(&own, "Lunch"), true);
    let [start, end] = [hour(0, 0), hour(1, 0)].map(basic);
    let request = format!(
        "BEGIN:VCALENDAR\nMETHOD:REQUEST\nBEGIN:VFREEBUSY\nUID:ask\nDTSTART:{start}\nDTEND:{end}\n\
         ORGANIZER:mailto:tom@example.org\nATTENDEE:mailto:liz@example.org\nEND:VFREEBUSY\nEND:VCALENDAR\n"
    );
    let busy = tom.at("/dav/principals/tom/outbox/").request("POST", "", &[], &request).unwrap();
    assert_eq!(
        [9, 12].map(|time| busy.count(&(basic(hour(0, time)) + "/"))),
        [1, 0],
        "{}",
        busy.body
    );
}

#[test]
fn a_guest_who_adds_a_room_is_told() {
    let (cluster, own) = (office(), CalendarServer::start().unwrap());
    let node = &cluster.nodes[0];
    let [liz, tom] = ["liz", "tom"].map(|name| app(node, name));
    connect(node, "Liz", &own, &LIZ);
    let people = "ORGANIZER:mailto:tom@example.org\nATTENDEE:mailto:liz@example.org\n";
    tom.write("e.ics", &text_of("e", "Call", hour(0, 9), people)).unwrap();
    let with_room = format!("{HALL}END:VEVENT");
    let copy = liz.read("e.ics").unwrap().unwrap().1.replace("END:VEVENT", &with_room);
    assert_eq!(liz.request("PUT", "e.ics", &[], &copy).unwrap().status, 403);

    delivers_all(node);
    replace(&own, "END:VEVENT", &with_room);
    becomes(node, || has(&own, "CUTYPE=ROOM"), false);
    let copy = own.resources().concat().replace('\r', "").replace("\n ", "");
    assert!(copy.contains("was undone: only the organizer can add a room"), "{copy}");
    assert!(node.call(&["system", "show", "Liz"]).unwrap().contains("organizer"));
    assert_eq!(held(node, "e"), 0);
}

#[test]
fn the_label_of_a_typed_room_comes_and_goes_in_its_own_calendar() {
    let (cluster, own) = (office(), with_event("LOCATION:Hall\n"));
    let node = &cluster.nodes[0];
    connect(node, "Liz", &own, &LIZ);
    let tom = app(node, "tom");
    tom.write("call.ics", &text_of("call", "Call", hour(0, 9), HALL)).unwrap();
    becomes(node, || has(&own, "[Room taken] Budget"), true);
    delivers_all(node);
    replace(&own, "Budget", "Plans");
    becomes(node, || event(node, "e")["title"].take(), "Plans");
    tom.delete("call.ics").unwrap();
    becomes(node, || has(&own, "SUMMARY:Plans"), true);
}

#[test]
fn a_later_booker_sees_a_note_about_a_typed_room() {
    let (cluster, own) = (office(), with_event(HALL));
    let node = &cluster.nodes[0];
    let tom = app(node, "tom");
    let typed = text_of("typed", "Class", hour(0, 9), "LOCATION:Hall\nRRULE:FREQ=DAILY;COUNT=3\n");
    tom.write("typed.ics", &typed).unwrap();
    let notes = |text: &str| {
        text.replace('\r', "").replace("\n ", "").matches("has Hall as its location").count()
    };
    connect(node, "Liz", &own, &LIZ);
    assert_eq!(notes(&own.resources().concat()), 0, "a first sync leaves no note");

    own.add("visit.ics", text_of("visit", "Visit", hour(1, 9), HALL));
    becomes(node, || notes(&own.resources().concat()), 1);
    tom.write("call.ics", &text_of("call", "Call", hour(2, 9), HALL)).unwrap();
    assert_eq!(
        ["call.ics", "visit.ics"].map(|name| notes(&tom.read(name).unwrap().unwrap().1)),
        [1, 0]
    );

    delivers_all(node);
    own.edit("visit.ics", |text| Some(text.replace("SUMMARY:Visit", "SUMMARY:Tour"))).unwrap();
    becomes(node, || event(node, "visit")["title"].take(), "Tour");
    delivers_all(node);
    assert_eq!(notes(&own.resources().concat()), 1);
    assert_eq!(event(node, "visit")["description"], json!(null));
}

fn a_bookers_note_changes_nothing_else(service: Service) {
    let (cluster, [liz]) = (office(), calendars(service, ["liz"]));
    let node = &cluster.nodes[0];
    let typed = text_of("typed", "Class", hour(0, 9), "LOCATION:Hall\n");
    app(node, "tom").write("typed.ics", &typed).unwrap();
    liz.add_to(node, &OFTEN).unwrap();
    two_polls_pass(node, &liz);

    let agenda = "<p><b>Read</b> the <a href=\"https://example.org/plan\">plan</a>.</p>\
                  <table><tr><td>Q&amp;A</td></tr></table>";
    let guests = ["hall@fasti.invalid", "cy@outside.example"];
    let mut visit = body(service, "Visit", hour(0, 9), false);
    if service == Service::Google {
        visit["description"] = json!(agenda);
        visit["attendees"] = json!(guests.map(|address| json!({ "email": address })));
    } else {
        let guest =
            |address: &str| json!({ "emailAddress": { "address": address }, "type": "required" });
        visit["body"] = json!({ "contentType": "html", "content": agenda });
        visit["attendees"] = json!(guests.map(guest));
    }
    let (id, uid) = organize(&liz, &visit);
    let settles = |notes: usize, patches: usize| {
        let html = || liz.html(&id).unwrap();
        becomes(node, || html().matches("has Hall as its location").count(), notes);
        two_polls_pass(node, &liz);
        assert!(html().contains(agenda), "{}", html());
        assert_eq!(writes(&liz).iter().filter(|request| request.ends_with(&id)).count(), patches);
        node.see(&uid).description
    };
    let while_noted = settles(1, 1);
    assert!(liz.edit(&id, &Edit::Move(hour(0, 14))));
    assert_eq!(settles(0, 2), while_noted);
    assert_eq!(liz.see(&id).description.replace('\r', ""), while_noted);
    if service == Service::Google {
        assert_eq!(liz.control(&json!(null)).unwrap()["mails"], 0);
    }
}

#[test]
fn the_rest_of_a_refused_split_has_a_note_and_no_room() {
    let cluster = office();
    let (node, copy) = (&cluster.nodes[0], CalendarServer::start().unwrap());
    let original = with_event(&format!("RRULE:FREQ=DAILY;COUNT=6\n{HALL}"));
    connect(node, "Copy", &copy, &[]);
    connect(node, "Original", &original, &[]);
    becomes(node, || held(node, "e"), 6);
    delivers_all(node);
    replace(&copy, "COUNT=6", &format!("UNTIL={}", basic(hour(2, 8))));
    let lines = format!("RRULE:FREQ=DAILY;COUNT=4\n{HALL}");
    copy.add("rest.ics", text_of("rest", "Budget", hour(2, 11), &lines));
    becomes(node, || [&original, &copy].map(|side| has(side, "[Fasti] This series")), [true; 2]);
    delivers_all(node);
    assert_eq!([held(node, "e"), held(node, "rest")], [6, 0]);
}

#[test]
fn the_rest_of_a_split_does_not_wait_for_the_next_regular_poll() {
    let cluster = office();
    let node = &cluster.nodes[0];
    let calendar = with_event("RRULE:FREQ=DAILY;COUNT=6\n");
    connect(node, "Team", &calendar, &[]);
    node.call(&["booking", "add", "Hall", "--event", "e"]).unwrap();
    becomes(node, || held(node, "e"), 6);
    delivers_all(node);
    node.call(&["subscription", "edit", "Team", "--option", "look_every_s=3600"]).unwrap();
    node.call(&["subscription", "pause", "Team"]).unwrap();

    replace(&calendar, "COUNT=6", "COUNT=2");
    let rest = text_of("rest", "Budget", hour(2, 9), "RRULE:FREQ=DAILY;COUNT=4\n");
    calendar.add_after_poll("rest.ics", rest);
    node.call(&["subscription", "resume", "Team"]).unwrap();
    becomes(node, || [held(node, "e"), held(node, "rest")], [2, 4]);
}

#[test]
fn a_moved_stand_in_returns_with_a_note_and_no_details() {
    let (cluster, copy) = (office(), CalendarServer::start().unwrap());
    let node = &cluster.nodes[0];
    let tom = app(node, "tom");
    connect(node, "Copy", &copy, &[]);
    let private = |start| text_of("e", "Dentist", start, "CLASS:PRIVATE\nDESCRIPTION:Toothache\n");
    tom.write("e.ics", &private(hour(0, 9))).unwrap();
    becomes(node, || has(&copy, "SUMMARY:Busy"), true);
    delivers_all(node);

    replace(&copy, &basic(hour(0, 9)), &basic(hour(0, 8)));
    let unfolded = || copy.resources().concat().replace('\r', "").replace("\n ", "");
    becomes(node, || unfolded().contains("in Fasti or in their own calendar"), true);
    let text = unfolded();
    assert!(text.contains(&basic(hour(0, 9))), "{text}");
    assert!(!text.contains("Dentist") && !text.contains("Toothache"), "{text}");

    delivers_all(node);
    tom.write("e.ics", &private(hour(0, 14))).unwrap();
    becomes(node, || (has(&copy, &basic(hour(0, 14))), has(&copy, "[Fasti]")), (true, false));
}
