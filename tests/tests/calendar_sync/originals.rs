//! Copies cannot destroy originals, even if an office does not know which is which.

use fasti_tests::mocks::CalendarServer;
use fasti_tests::{Cluster, Node, Service, fasti, fasti_with_faults};
use serde_json::{Value, json};

use super::meetings::{calendars, meeting, organize};
use super::sides::{Edit, Side, body};
use super::{OFTEN, becomes, conflicts, delivers_all, event, hour, text_of};
use crate::compatibility::compat::Release;
use crate::compatibility::upgrade::upgrade_to_level_5;

for_both_services! {
    slow_cloud_copies_wait_for_their_events
    slow_cloud_copies_cannot_end_or_take_over_a_series
}

const PEOPLE: &str = "ORGANIZER:mailto:ann@example.org\nATTENDEE:mailto:bob@example.org\n";
const ANN: [&str; 2] = ["--option", "address=ann@example.org"];
const EARLY: &str = "Denver wrote this copy";

/// A calendar with the event `e`.
pub(crate) fn with_event(lines: &str) -> CalendarServer {
    let server = CalendarServer::start().unwrap();
    server.add("e.ics", text_of("e", "Budget", hour(0, 9), lines));
    server
}

/// Returns after the first sync.
pub(crate) fn connect(node: &Node, name: &str, server: &CalendarServer, options: &[&str]) {
    node.call(&[&["system", "add", name, &server.url()][..], &OFTEN, options].concat()).unwrap();
    let polls = server.traffic().polls;
    becomes(node, || server.traffic().polls >= polls + 2, true);
    delivers_all(node);
}

pub(crate) fn has(server: &CalendarServer, part: &str) -> bool {
    server.resources().concat().contains(part)
}

pub(crate) fn is_live(server: &CalendarServer) -> bool {
    has(server, "Budget") && !has(server, "CANCELLED") && !has(server, "EXDATE")
}

pub(crate) fn replace(server: &CalendarServer, from: &str, to: &str) {
    assert!(has(server, from), "{:?}", server.resources());
    server.edit("e.ics", |text| Some(text.replace(from, to))).unwrap();
}

pub(crate) fn delete(server: &CalendarServer) {
    server.edit("e.ics", |_| None).unwrap();
}

#[track_caller]
pub(crate) fn warns(node: &Node, name: &str, part: &str, expected: bool) {
    becomes(node, || node.call(&["system", "show", name]).unwrap().contains(part), expected);
}

fn partitioned() -> Cluster {
    let cluster = Cluster::of(&fasti_with_faults(), &["Denver", "Boston"]).unwrap();
    cluster.divide(&[&[0], &[1]]).unwrap();
    cluster
}

fn heal(cluster: &Cluster) {
    cluster.divide(&[&[0, 1]]).unwrap();
    cluster.wait_until_equal().unwrap();
}

/// A user adds this line to a copy that Boston reads before its event arrives.
fn copy_waits_for_its_event(line: &str) {
    let cluster = partitioned();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    let (ann, shared) =
        (with_event("RRULE:FREQ=DAILY;COUNT=6\n"), CalendarServer::start().unwrap());
    connect(denver, "Shared", &shared, &[]);
    connect(denver, "Ann", &ann, &[]);
    denver.call(&["system", "pause", "Shared"]).unwrap();
    connect(boston, "Shared", &shared, &[]);
    assert_eq!(boston.titles(), []);
    warns(boston, "Shared", EARLY, true);
    // The user's app also drops the mark.
    replace(&shared, "X-FASTI-COPY", &format!("{line}\r\nX-OTHER"));
    heal(&cluster);
    becomes(boston, || is_live(&shared), true);
    warns(boston, "Shared", EARLY, false);
    delivers_all(boston);
    delete(&shared);
    becomes(boston, || is_live(&shared), true);
    delivers_all(boston);
    replace(&shared, "Budget", "Budget review");
    becomes(denver, || has(&ann, "Budget review"), true);
    assert!(is_live(&ann) && conflicts(denver).is_empty());
    let original = ann.resources().concat().replace("\r\n ", "");
    let mut marks = original.lines().filter(|line| line.starts_with("X-FASTI-COPY"));
    assert!(marks.all(|line| line.ends_with(":original")), "{original}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_copy_read_during_a_partition_cannot_cancel_its_original() {
    copy_waits_for_its_event("STATUS:CANCELLED");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_copy_read_during_a_partition_cannot_delete_an_occurrence() {
    copy_waits_for_its_event(&hour(1, 9).strftime("EXDATE:%Y%m%dT%H%M%SZ").to_string());
}

fn slow_cloud_copies_wait_for_their_events(service: Service) {
    let (cluster, [ann, shared, cy]) = (partitioned(), calendars(service, ["ann", "shared", "cy"]));
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    organize(&ann, &body(service, "Course", hour(0, 9), false));
    organize(&ann, &meeting("Budget", hour(1, 9), false, &[&cy]));
    shared.add_to(denver, &OFTEN).unwrap();
    ann.add_to(denver, &OFTEN).unwrap();
    becomes(denver, || shared.titles().len(), 2);
    delivers_all(denver);
    denver.call(&["system", "pause", "shared"]).unwrap();
    assert!(shared.edit(&shared.find("Budget").unwrap(), &Edit::Title("Mine".into())));
    shared.add_to(boston, &OFTEN).unwrap();
    warns(boston, "shared", EARLY, true);
    heal(&cluster);
    becomes(boston, || shared.find("Budget").is_some(), true);
    delivers_all(boston);
    assert!(shared.edit(&shared.find("Course").unwrap(), &Edit::Delete));
    becomes(boston, || shared.find("Course").is_some(), true);
    assert!(ann.find("Course").is_some() && ann.find("Budget").is_some());
    assert!(conflicts(boston).is_empty());
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_duplicates_and_other_networks_copies_are_imported() {
    let [first, second] = ["Denver", "Boston"].map(|name| Cluster::found(&fasti(), name).unwrap());
    let (denver, boston) = (&first.nodes[0], &second.nodes[0]);
    let shared = CalendarServer::start().unwrap();
    connect(denver, "Shared", &shared, &[]);
    denver.add("Budget", hour(0, 9), false);
    becomes(denver, || has(&shared, "X-FASTI-COPY"), true);
    shared.add("e.ics", shared.resources()[0].replace("UID:Budget", "UID:e"));
    becomes(denver, || denver.titles().len(), 2);
    delivers_all(denver);
    delete(&shared);
    becomes(denver, || denver.titles().len(), 1);
    connect(boston, "Shared", &shared, &[]);
    becomes(boston, || boston.titles().len(), 1);
    let stored = event(boston, "Budget").to_string().to_lowercase();
    assert!(!stored.contains("copy"), "{stored}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_copy_of_a_confidential_event_cannot_delete_it() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let (ann, bob) = (with_event("CLASS:CONFIDENTIAL\n"), CalendarServer::start().unwrap());
    connect(node, "Bob", &bob, &["--option", "private=true"]);
    connect(node, "Ann", &ann, &[]);
    delete(&bob);
    becomes(node, || is_live(&bob), true);
    assert!(is_live(&ann));
    delete(&ann);
    becomes(node, || is_live(&bob), false);
}

#[test]
#[ignore = "needs older releases; run .ci/compat data"]
fn imports_of_an_older_release_survive_the_deletion_of_their_copies() {
    let mut cluster = Cluster::of(&Release::first().binary(), &["Denver", "Boston"]).unwrap();
    let (ann, [bob, cy]) = (with_event(""), [(); 2].map(|()| CalendarServer::start().unwrap()));
    let copies = [(1, "Cy", &cy), (0, "Bob", &bob)];
    for (office, name, server) in copies.into_iter().chain([(0, "Ann", &ann)]) {
        connect(&cluster.nodes[office], name, server, &[]);
    }
    becomes(&cluster.nodes[1], || is_live(&bob) && is_live(&cy), true);
    cluster.nodes.iter().for_each(delivers_all);
    upgrade_to_level_5(&mut cluster);
    for (office, name, server) in copies {
        delete(server);
        warns(&cluster.nodes[office], name, "only a copy", true);
        assert!(is_live(&ann) && cluster.nodes[office].titles().len() == 1);
    }
    delete(&ann);
    becomes(&cluster.nodes[0], || cluster.nodes[0].titles().len(), 0);
}

#[test]
fn a_guest_cannot_change_the_organizers_meeting_if_neither_has_an_address() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, ann, bob) = (&cluster.nodes[0], with_event(PEOPLE), with_event(PEOPLE));
    connect(node, "Bob", &bob, &[]);
    connect(node, "Ann", &ann, &[]);
    delete(&bob);
    warns(node, "Ann", "set the `address` option", true);
    assert!(is_live(&ann));
    node.call(&[&["system", "edit", "Ann"][..], &ANN].concat()).unwrap();
    node.call(&["system", "replay", "Ann", "--event", "e"]).unwrap();
    becomes(node, || node.titles().len() == 1 && is_live(&bob), true);
    assert!(is_live(&ann) && conflicts(node).is_empty());
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_guest_without_an_address_cannot_cancel_across_a_partition() {
    for class in ["PUBLIC", "PRIVATE"] {
        let cluster = partitioned();
        let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
        let [ann, bob] = [(); 2].map(|()| with_event(&format!("CLASS:{class}\n{PEOPLE}")));
        connect(denver, "Ann", &ann, &ANN);
        connect(boston, "Bob", &bob, &[]);
        delete(&bob);
        becomes(boston, || boston.titles().len(), 0);
        heal(&cluster);
        becomes(denver, || boston.titles().len(), 1);
        delivers_all(denver);
        assert!(is_live(&ann) && conflicts(denver).is_empty(), "{class}");
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_first_sync_of_a_guests_edited_copy_changes_nothing() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, ann, bob) = (&cluster.nodes[0], with_event(PEOPLE), with_event(PEOPLE));
    replace(&bob, "Budget", "Mine");
    connect(node, "Ann", &ann, &ANN);
    connect(node, "Bob", &bob, &[]);
    assert!(is_live(&ann) && event(node, "e")["title"] == "Budget" && conflicts(node).is_empty());
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_only_calendar_of_a_meeting_syncs_both_ways_without_an_address() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, team, copy) =
        (&cluster.nodes[0], with_event(PEOPLE), CalendarServer::start().unwrap());
    connect(node, "Copy", &copy, &[]);
    connect(node, "Team", &team, &[]);
    replace(&team, "Budget", "Budget review");
    becomes(node, || has(&copy, "Budget review"), true);
    node.edit("e", &Edit::Location("Attic".into()));
    becomes(node, || has(&team, "Attic"), true);
    node.call(&[&["system", "edit", "Team"][..], &ANN].concat()).unwrap();
    node.edit("e", &Edit::Location("Cellar".into()));
    becomes(node, || has(&team, "Cellar"), true);
    delivers_all(node);
    delete(&team);
    becomes(node, || is_live(&copy), false);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_copy_cannot_hide_its_original() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let (node, ann, bob) = (&cluster.nodes[0], with_event(""), CalendarServer::start().unwrap());
    connect(node, "Bob", &bob, &[]);
    connect(&cluster.nodes[1], "Ann", &ann, &[]);
    becomes(node, || is_live(&bob), true);
    for class in ["PRIVATE", "CONFIDENTIAL"] {
        delivers_all(node);
        replace(&bob, "END:VEVENT", &format!("CLASS:{class}\nDESCRIPTION:Mine\nEND:VEVENT"));
        becomes(node, || has(&bob, class), false);
        assert_eq!(event(node, "e")["description"], Value::Null);
        assert!(is_live(&ann) && is_live(&bob));
    }
    replace(&ann, "END:VEVENT", "CLASS:PRIVATE\nEND:VEVENT");
    becomes(node, || has(&bob, "Busy"), true);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn an_unmarked_copy_cannot_hide_or_cancel_its_original() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, [cy, bob, ann]) = (&cluster.nodes[0], [""; 3].map(with_event));
    connect(node, "Cy", &cy, &[]);
    connect(node, "Bob", &bob, &[]);
    connect(node, "Ann", &ann, &ANN);
    replace(&bob, "END:VEVENT", "CLASS:PRIVATE\nEND:VEVENT");
    warns(node, "Bob", "only a copy", true);
    assert!(is_live(&cy) && event(node, "e")["privacy"].is_null());
    replace(&ann, "END:VEVENT", &format!("{PEOPLE}END:VEVENT"));
    becomes(node, || has(&cy, "ATTENDEE"), true);
    delivers_all(node);
    delete(&ann);
    becomes(node, || (is_live(&cy), has(&cy, "ORGANIZER")), (true, false));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_original_that_two_offices_sync_can_become_private() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    let shared = with_event("");
    connect(denver, "Shared", &shared, &[]);
    cluster.wait_until_equal().unwrap();
    connect(boston, "Shared", &shared, &[]);
    denver.call(&["system", "pause", "Shared"]).unwrap();
    replace(&shared, "END:VEVENT", "CLASS:PRIVATE\nEND:VEVENT");
    warns(boston, "Shared", "only a copy", true);
    denver.call(&["system", "resume", "Shared"]).unwrap();
    becomes(boston, || event(boston, "e")["privacy"].take(), json!("private"));
    delivers_all(boston);
    assert!(is_live(&shared) && has(&shared, "CLASS:PRIVATE"));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_copy_cannot_shorten_its_original() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let lines =
        hour(20, 9).strftime("RRULE:FREQ=DAILY;COUNT=6\nRDATE:%Y%m%dT%H%M%SZ\n").to_string();
    let (ann, bob) = (with_event(&lines), CalendarServer::start().unwrap());
    connect(node, "Bob", &bob, &[]);
    connect(node, "Ann", &ann, &[]);
    let until = hour(2, 8).strftime("UNTIL=%Y%m%dT%H%M%SZ").to_string();
    for (part, shorter) in [("COUNT=6", until.as_str()), ("RRULE", "X-OLD"), ("RDATE", "X-OLD")] {
        replace(&bob, part, shorter);
        becomes(node, || has(&bob, part), true);
        delivers_all(node);
        assert!(has(&ann, part), "{part}");
    }
    replace(&bob, "COUNT=6", "COUNT=8");
    becomes(node, || has(&ann, "COUNT=8"), true);
    delivers_all(node);
    replace(&ann, "COUNT=8", "COUNT=2");
    becomes(node, || has(&bob, "COUNT=2"), true);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn inviting_guests_to_a_copy_gives_no_right_to_cancel_its_original() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, cy, ann) = (&cluster.nodes[0], with_event(""), CalendarServer::start().unwrap());
    connect(node, "Ann", &ann, &ANN);
    connect(node, "Cy", &cy, &[]);
    replace(&ann, "END:VEVENT", &format!("{PEOPLE}END:VEVENT"));
    becomes(node, || has(&cy, "ATTENDEE"), true);
    delivers_all(node);
    delete(&ann);
    for server in [&ann, &cy] {
        let has_people = || has(server, "ATTENDEE") || has(server, "ORGANIZER");
        becomes(node, || (is_live(server), has_people()), (true, false));
    }
    delivers_all(node);
    delete(&cy);
    becomes(node, || is_live(&ann), false);
}

fn slow_cloud_copies_cannot_end_or_take_over_a_series(service: Service) {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, [ann, bob, cy]) = (&cluster.nodes[0], calendars(service, ["ann", "bob", "cy"]));
    let (id, uid) = organize(&ann, &body(service, "Course", hour(0, 9), true));
    bob.add_to(node, &OFTEN).unwrap();
    ann.add_to(node, &OFTEN).unwrap();
    let whole_copy = || {
        becomes(node, || bob.find("Course").map(|id| bob.see(&id).starts.len()), Some(6));
        delivers_all(node);
        format!("/{}", bob.find("Course").unwrap())
    };
    let mut edited = meeting("Course", hour(0, 9), true, &[&cy]);
    match service {
        Service::Google => edited["recurrence"] = json!(["RRULE:FREQ=DAILY;COUNT=2"]),
        Service::Microsoft => edited["recurrence"]["range"]["numberOfOccurrences"] = json!(2),
    }
    for name in ["recurrence", "attendees"] {
        bob.ask("PATCH", &whole_copy(), &json!({ name: edited[name] })).unwrap();
    }
    becomes(node, || event(node, &uid)["participants"].is_object(), true);
    delivers_all(node);
    assert!(bob.edit(&bob.find("Course").unwrap(), &Edit::Delete));
    let restored = bob.ask("GET", &whole_copy(), &Value::Null).unwrap();
    assert!(restored["attendees"][0].is_null() && event(node, &uid)["participants"].is_null());
    assert!(ann.see(&id).starts.len() == 6 && ann.edit(&id, &Edit::Delete));
    becomes(node, || bob.titles().len(), 0);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_drag_of_an_outsiders_meeting_gives_a_warning() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let lines = format!("{PEOPLE}ATTENDEE:mailto:cy@example.org\nSEQUENCE:0\n");
    let (node, bob, cy) = (&cluster.nodes[0], with_event(&lines), with_event(&lines));
    connect(node, "Bob", &bob, &["--option", "address=bob@example.org"]);
    connect(node, "Cy", &cy, &["--option", "address=cy@example.org"]);
    let start = event(node, "e")["start"].take();
    replace(&bob, "T090000Z", "T080000Z");
    warns(node, "Bob", "ask the organizer", true);
    assert_eq!(event(node, "e")["start"], start);
}

#[test]
fn erased_and_expired_events_leave_the_sync_state() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, ann) = (&cluster.nodes[0], with_event("DESCRIPTION:Knee surgery\n"));
    ann.add("old.ics", text_of("old", "Hip surgery", hour(-2000, 9), ""));
    connect(node, "Ann", &ann, &[]);
    let is_stored = || fasti_tests::has(node.dir(), "surgery");
    assert!(is_stored());
    node.call(&["event", "erase", "e", "--yes"]).unwrap();
    node.call(&["retention", "default", "1y", "--yes"]).unwrap();
    becomes(node, || has(&ann, "CANCELLED") && !is_stored(), true);

    // The remaining items stay erased when they change.
    let revived = |text: &str| text.replace("CANCELLED", "CONFIRMED").replace("Hip", "Eye");
    for name in ["e.ics", "old.ics"] {
        ann.edit(name, |text| Some(revived(text))).unwrap();
    }
    let polls = ann.traffic().polls;
    becomes(node, || ann.traffic().polls >= polls + 2 && !is_stored(), true);
    assert!(node.titles().is_empty() && has(&ann, "Eye surgery"));
    warns(node, "Ann", "cannot import", false);
}

#[test]
fn a_new_subscription_imports_no_erased_event_and_cancels_its_own_copy() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let ann = with_event("");
    let visit = json!({ "title": "Knee surgery", "start": "2090-05-01T09:00:00" });
    node.api().send("PUT", "/v1/events/visit", &visit).unwrap();
    connect(node, "Ann", &ann, &[]);
    becomes(node, || has(&ann, "Knee surgery"), true);

    node.call(&["system", "remove", "Ann"]).unwrap();
    node.call(&["event", "erase", "e", "visit", "--yes"]).unwrap();
    connect(node, "Ann", &ann, &[]);
    becomes(node, || has(&ann, "Knee surgery"), false);
    assert!(node.titles().is_empty());

    replace(&ann, "Budget", "Audit");
    let polls = ann.traffic().polls;
    becomes(node, || ann.traffic().polls >= polls + 2, true);
    assert!(node.titles().is_empty());
    warns(node, "Ann", "cannot import", false);
}

#[test]
fn an_edit_that_a_legal_hold_refuses_delays_no_other() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, ann) = (&cluster.nodes[0], with_event("CLASS:PRIVATE\n"));
    ann.add("other.ics", text_of("other", "Lunch", hour(20, 9), ""));
    connect(node, "Ann", &ann, &["--option", "private=true"]);
    node.call(&["retention", "--event", "e", "--hold", "case 2"]).unwrap();
    replace(&ann, "Budget", "Audit");
    warns(node, "Ann", "legal hold", true);
    ann.edit("other.ics", |_| None).unwrap();
    becomes(node, || event(node, "other")["status"] == "cancelled", true);
    assert_eq!(event(node, "e")["title"], "Budget");
    node.call(&["retention", "--event", "e", "--release", "--yes"]).unwrap();
    becomes(node, || event(node, "e")["title"] == "Audit", true);
    warns(node, "Ann", "legal hold", false);
}

#[test]
fn a_shared_calendar_gives_no_private_details_to_the_other_office() {
    for is_busy_first in [false, true] {
        let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
        let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
        let save = |title: &str, start: &str| {
            let private = json!({ "title": title, "start": start, "privacy": "private" });
            denver.api().send("PUT", "/v1/events/e", &private).unwrap();
            cluster.wait_until_equal().unwrap();
        };
        let titles = || [denver, boston].map(|node| event(node, "e")["title"].take());
        let shared = CalendarServer::start().unwrap();
        let check = |title: &str| {
            becomes(denver, || has(&shared, title), true);
            let polls = shared.traffic().polls;
            becomes(boston, || shared.traffic().polls >= polls + 6, true);
            cluster.nodes.iter().for_each(delivers_all);
            assert!(has(&shared, title), "{:?}", shared.resources());
        };
        let options = ["--option", "private=true", "--from", "beginning"];
        save("Budget", "2090-05-01T09:00:00");
        if is_busy_first {
            connect(boston, "Shared", &shared, &options);
            check("Busy");
        }
        for node in [denver, boston].into_iter().take(if is_busy_first { 1 } else { 2 }) {
            connect(node, "Shared", &shared, &options);
            check("Budget");
        }
        save("Layoffs", "2090-05-02T09:00:00");
        check("Layoffs");
        assert_eq!(titles(), ["Layoffs", "Busy"]);
    }
}

#[test]
fn a_private_calendar_stays_private_in_a_calendar_that_another_office_syncs() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    let api = denver.api();
    api.send("PATCH", "/v1/calendars/hr", &json!({ "privacy": "private" })).unwrap();
    let meeting =
        json!({ "title": "Layoffs", "start": "2090-05-01T09:00:00", "fasti:calendar": "hr" });
    api.send("PUT", "/v1/events/e", &meeting).unwrap();
    cluster.wait_until_equal().unwrap();

    let shared = CalendarServer::start().unwrap();
    connect(denver, "Shared", &shared, &["--option", "private=true"]);
    becomes(denver, || has(&shared, "Layoffs"), true);
    connect(boston, "Shared", &shared, &[]);

    // An app that drops Fasti's marks saves a duplicate, which only the standard property protects.
    let copy = shared.resources().concat().replace("\r\n ", "").replace("UID:e", "UID:twin");
    let lines = copy.split_inclusive('\n').filter(|line| !line.starts_with("X-FASTI"));
    denver.call(&["system", "pause", "Shared"]).unwrap();
    shared.add("twin.ics", lines.collect::<String>());
    becomes(boston, || boston.titles().len(), 2);
    cluster.wait_until_equal().unwrap();

    let public = boston.api().text("/v1/events").unwrap();
    assert!(!public.contains("Layoffs"), "{public}");
    assert_eq!(event(denver, "twin")["title"], "Busy");
    assert_eq!(event(denver, "e")["title"], "Layoffs");
}
