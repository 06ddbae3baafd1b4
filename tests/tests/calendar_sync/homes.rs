//! An edit of a copy reaches the event's home, and a deletion of one stays in its office.

use fasti_tests::mocks::CalendarServer;
use fasti_tests::{Cluster, Dav, Node, fasti};

use super::originals::{connect, delete, has, is_live, replace, warns, with_event};
use super::sides::Side;
use super::{becomes, conflicts, delivers_all, event, hour, text_of};

const ORGANIZER: &str = "ORGANIZER:mailto:ann@example.org\n";
const HALL: &str = "ATTENDEE;CUTYPE=ROOM:mailto:hall@fasti.invalid\n";

fn date(after: i64) -> String {
    hour(after, 9).strftime("%Y%m%dT").to_string()
}

/// Neither calendar has an `address`.
fn a_move_reaches_the_home(lines: &str) {
    let cluster = Cluster::of(&fasti(), &["London", "Phoenix"]).unwrap();
    let [london, phoenix] = &cluster.nodes[..] else { unreachable!() };
    london.call(&["resource", "add", "Hall"]).unwrap();
    let (home, copy) = (with_event(lines), CalendarServer::start().unwrap());
    connect(phoenix, "Team", &copy, &[]);
    connect(london, "Team", &home, &[]);
    becomes(phoenix, || is_live(&copy), true);
    for (day, edited, other) in [(0, &copy, &home), (7, &home, &copy), (14, &copy, &home)] {
        for server in [&home, &copy] {
            becomes(london, || has(server, "ACCEPTED"), lines.contains(HALL));
        }
        cluster.wait_until_equal().unwrap();
        cluster.nodes.iter().for_each(delivers_all);
        replace(edited, &date(day), &date(day + 7));
        becomes(london, || has(other, &format!("DTSTART:{}", date(day + 7))), true);
    }
    warns(london, "Team", "`address` option", false);
    assert!(conflicts(london).is_empty());
}

#[test]
fn a_moved_copy_of_an_event_with_only_a_room_moves_its_original() {
    a_move_reaches_the_home(&format!("{ORGANIZER}{HALL}"));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_moved_copy_of_an_event_with_only_an_organizer_moves_its_original() {
    a_move_reaches_the_home(ORGANIZER);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_rooms_invitation_does_not_move_the_organizers_event() {
    let cluster = Cluster::found(&fasti(), "London").unwrap();
    let node = &cluster.nodes[0];
    let [ann, hall] = [(); 2].map(|()| with_event(&format!("{ORGANIZER}{HALL}")));
    connect(node, "Ann", &ann, &[]);
    connect(node, "Hall", &hall, &[]);
    replace(&hall, &date(0), &date(7));
    warns(node, "Hall", "only a copy", true);
    assert!(node.see("e").starts.contains(&hour(0, 9)) && !has(&ann, &date(7)));
}

#[test]
fn deleting_a_copy_cancels_no_other_offices_appointment() {
    let cluster = Cluster::of(&fasti(), &["London", "Phoenix"]).unwrap();
    let [london, phoenix] = &cluster.nodes[..] else { unreachable!() };
    let [far, near] = [(); 2].map(|()| CalendarServer::start().unwrap());
    connect(london, "Team", &far, &[]);
    connect(phoenix, "Team", &near, &[]);
    let text = text_of("e", "Budget", hour(0, 9), "RRULE:FREQ=DAILY;COUNT=6\n");
    Dav::of(phoenix, "sam@example.org").unwrap().write("e.ics", &text).unwrap();
    becomes(london, || is_live(&far) && is_live(&near), true);

    delivers_all(london);
    replace(&far, "END:VEVENT", &format!("EXDATE:{}090000Z\r\nEND:VEVENT", date(1)));
    becomes(london, || is_live(&far), true);
    delivers_all(london);
    delete(&far);
    becomes(london, || is_live(&far), true);
    warns(london, "Team", "another office created this event", true);
    cluster.wait_until_equal().unwrap();
    assert!(phoenix.titles().len() == 1 && phoenix.see("e").starts.len() == 6);

    delete(&near);
    becomes(london, || event(london, "e")["status"].take(), "cancelled");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_calendar_of_two_offices_can_cancel_either_ones_appointment() {
    let cluster = Cluster::of(&fasti(), &["London", "Phoenix"]).unwrap();
    let [london, phoenix] = &cluster.nodes[..] else { unreachable!() };
    let shared = CalendarServer::start().unwrap();
    connect(phoenix, "Team", &shared, &[]);
    phoenix.add("e", hour(0, 9), false);
    delivers_all(phoenix);
    cluster.wait_until_equal().unwrap();
    connect(london, "Team", &shared, &[]);
    phoenix.call(&["system", "pause", "Team"]).unwrap();
    delete(&shared);
    becomes(london, || phoenix.titles().len(), 0);
}

#[test]
fn this_and_following_splits_another_offices_series_in_either_order() {
    let cluster = Cluster::of(&fasti(), &["London", "Phoenix"]).unwrap();
    let [london, phoenix] = &cluster.nodes[..] else { unreachable!() };
    let server = CalendarServer::start().unwrap();
    connect(london, "Team", &server, &[]);
    let sam = Dav::of(phoenix, "sam@example.org").unwrap();
    for (uid, at, is_ended_first) in [("a", 9, true), ("b", 13, false)] {
        let (name, next) = (format!("{uid}.ics"), format!("{uid}-next"));
        sam.write(&name, &text_of(uid, uid, hour(0, at), "RRULE:FREQ=DAILY;COUNT=6\n")).unwrap();
        becomes(london, || has(&server, &format!("UID:{uid}\r")), true);
        delivers_all(london);
        let count = |node: &Node| event(node, uid)["recurrenceRules"][0]["count"].take();
        let end = || {
            server.edit(&name, |text| Some(text.replace("COUNT=6", "COUNT=2"))).unwrap();
        };
        if is_ended_first {
            end();
            becomes(london, || has(&server, "COUNT=6"), true);
            assert_eq!(count(london), 6, "the end alone is undone");
        }
        let following = text_of(&next, uid, hour(2, at + 1), "RRULE:FREQ=DAILY;COUNT=4\n");
        server.add(&format!("{next}.ics"), following);
        becomes(london, || phoenix.api().get(&format!("/v1/events/{next}")).is_ok(), true);
        if !is_ended_first {
            end();
        }
        becomes(london, || count(phoenix), 2);
        becomes(london, || has(&server, "COUNT=6") || has(&server, "undone"), false);
    }
}
