//! Slow and throttling services, competing writers, and copies of other calendars' events.

use std::time::Duration;

use fasti_tests::{Cluster, Service, StandIn, fasti};
use serde_json::{Value, json};

use super::quirks::problem;
use crate::calendar_sync::meetings::{calendars, meeting, organize, two_polls_pass};
use crate::calendar_sync::sides::{Edit, Side, body};
use crate::calendar_sync::{OFTEN, becomes, conflicts, day, delivers_all, event, hour, tmp, write};

for_both_services! {
    deleting_a_copy_leaves_the_original
    an_interrupted_creation_is_no_conflict
    slow_lists_get_smaller_pages
    moving_an_event_back_is_no_rollback
    hidden_guests_and_non_events_are_not_imported
}

fn connected(calendars: &[&StandIn]) -> Cluster {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    for calendar in calendars {
        calendar.add_to(&cluster.nodes[0], &OFTEN).unwrap();
    }
    cluster
}

fn local(after: i64) -> String {
    format!("{}T09:00:00", day(after))
}

fn occurrences(calendar: &StandIn, title: &str) -> usize {
    calendar.find(title).map_or(0, |id| calendar.see(&id).starts.len())
}

fn deleting_a_copy_leaves_the_original(service: Service) {
    let [ann, bob] = calendars(service, ["ann", "bob"]);
    let cluster = connected(&[&ann, &bob]);
    let node = &cluster.nodes[0];
    let (id, _) = organize(&ann, &body(service, "Course", hour(0, 9), true));
    becomes(node, || occurrences(&bob, "Course"), 6);
    for edit in [Edit::Delete, Edit::Skip(hour(1, 9)), Edit::Location("Attic".into())] {
        delivers_all(node);
        assert!(bob.edit(&bob.find("Course").unwrap(), &edit));
        becomes(node, || occurrences(&bob, "Course"), 6);
    }
    becomes(node, || ann.see(&id).location, "Attic");
    assert!(ann.see(&id).starts.len() == 6 && ann.edit(&id, &Edit::Delete));
    becomes(node, || bob.titles().len(), 0);
}

fn an_interrupted_creation_is_no_conflict(service: Service) {
    let [ann] = calendars(service, ["ann"]);
    let cluster = connected(&[&ann]);
    let node = &cluster.nodes[0];
    ann.control(&json!({ "throttle_after_create": 1 })).unwrap();
    let series = json!({
        "title": "Course", "start": local(0), "timeZone": "Etc/UTC", "duration": "PT1H",
        "recurrenceRules": [{ "frequency": "weekly", "count": 6 }],
        "recurrenceOverrides": { local(7): { "start": local(15) }, local(14): { "excluded": true } },
    });
    write(node, "PUT", "course", series);
    becomes(
        node,
        || ann.find("Course").is_some_and(|id| ann.see(&id).starts.contains(&hour(15, 9))),
        true,
    );
    delivers_all(node);
    assert_eq!((occurrences(&ann, "Course"), conflicts(node)), (5, vec![]));

    // Outlook refuses the first of these.
    let changes = json!({ local(21): { "start": local(29) }, local(35): { "start": local(36) } });
    write(node, "PATCH", "course", json!({ "recurrenceOverrides": changes }));
    becomes(node, || ann.see(&ann.find("Course").unwrap()).starts.contains(&hour(36, 9)), true);
}

fn slow_lists_get_smaller_pages(service: Service) {
    let (there, cluster) = (StandIn::start(service, 1000, tmp()).unwrap(), connected(&[]));
    let node = &cluster.nodes[0];
    (0..60).for_each(|number| there.add(&format!("E{number}"), hour(number, 9), false));
    there.control(&json!({ "item_ms": 40 })).unwrap();
    there.add_to(node, &[OFTEN, ["--option", "timeout_s=2"]].concat()).unwrap();
    becomes(node, || node.titles().len(), 60);
    delivers_all(node);
    let requests = there.requests().unwrap();
    assert!(!requests.iter().any(|request| request.contains("/events/")), "{requests:?}");
}

fn moving_an_event_back_is_no_rollback(service: Service) {
    let [ann] = calendars(service, ["ann"]);
    let [(id, uid), (other, _)] =
        ["Moved", "Deleted"].map(|title| organize(&ann, &body(service, title, hour(0, 9), false)));
    let cluster = connected(&[&ann]);
    let node = &cluster.nodes[0];
    becomes(node, || node.titles().len(), 2);
    assert!(ann.edit(&id, &Edit::Move(hour(1, 9))));
    becomes(node, || event(node, &uid)["start"].take(), local(1));
    node.call(&["system", "pause", "ann"]).unwrap();
    assert!(ann.edit(&id, &Edit::Move(hour(0, 9))) && ann.edit(&other, &Edit::Delete));
    node.call(&["system", "resume", "ann"]).unwrap();
    becomes(
        node,
        || (event(node, &uid)["start"].take(), node.titles().len()),
        (json!(local(0)), 1),
    );
    assert_eq!(problem(node, &ann), "");
}

fn hidden_guests_and_non_events_are_not_imported(service: Service) {
    let [ann, bob] = calendars(service, ["ann", "bob"]);
    let mut hidden = meeting("Hearing", hour(0, 9), false, &[&bob]);
    let mut ignored = body(service, "Ignored", hour(1, 9), false);
    if service == Service::Google {
        (hidden["guestsCanSeeOtherGuests"], ignored["eventType"]) =
            (json!(false), json!("workingLocation"));
        hidden["attendees"].as_array_mut().unwrap().push(json!({ "email": "cy@outside.example" }));
    } else {
        (hidden["hideAttendees"], ignored["isDraft"]) = (json!(true), json!(true));
    }
    let [(_, uid), _] = [hidden, ignored].map(|event| organize(&ann, &event));
    let cluster = connected(&[&ann]);
    let node = &cluster.nodes[0];
    becomes(node, || event(node, &uid)["title"].take(), "Hearing");
    node.edit(&uid, &Edit::Move(hour(2, 9)));
    becomes(node, || ann.control(&Value::Null).unwrap()["mails"].take(), 1);
    assert!(node.titles().len() == 1 && !event(node, &uid).to_string().contains(&bob.address));
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn slow_arrival_of_a_series_replaces_an_invitation_to_one_occurrence() {
    let [ann, bob, cy] = calendars(Service::Microsoft, ["ann", "bob", "cy"]);
    let (_, uid) = organize(&ann, &meeting("Series", hour(0, 9), true, &[&cy]));
    let date = format!("{:04X}{:02X}{:02X}", day(1).year(), day(1).month(), day(1).day());
    let of_occurrence = format!("{}{date}{}", &uid[..32], &uid[40..]);
    bob.invite(&ann.address, &of_occurrence, &meeting("Series", hour(1, 9), false, &[&bob]))
        .unwrap();
    let cluster = connected(&[&bob]);
    let node = &cluster.nodes[0];
    becomes(node, || node.titles().len(), 1);
    ann.add_to(node, &OFTEN).unwrap();
    becomes(node, || node.titles(), [(uid, "Series".to_owned())]);
    delivers_all(node);
    assert_eq!([ann.titles().len(), bob.titles().len()], [1, 1]);
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn slow_fight_with_another_writer_ends() {
    let [ann, bob] = calendars(Service::Google, ["ann", "bob"]);
    let cluster = connected(&[&ann, &bob]);
    let node = &cluster.nodes[0];
    let (_, uid) = organize(&ann, &meeting("Budget", hour(0, 9), false, &[&ann.calendar_of("cy")]));
    let has_stopped =
        || node.call(&["system", "deliveries", "--json"]).unwrap().contains("keeps coming back");
    let stopped = (0..30).any(|_| {
        becomes(node, || bob.find("Budget").is_some() || has_stopped(), true);
        bob.find("Budget").is_none_or(|id| !bob.edit(&id, &Edit::Title("Mine".into())))
    });
    assert!(stopped && has_stopped() && event(node, &uid)["title"] == "Budget");
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn slow_move_of_a_private_event_keeps_its_details() {
    let [ann, bob] = calendars(Service::Google, ["ann", "bob"]);
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    ann.add_to(denver, &OFTEN).unwrap();
    bob.add_to(boston, &OFTEN).unwrap();
    let mut private = body(Service::Google, "Doctor", hour(0, 9), false);
    private["visibility"] = json!("private");
    let (id, uid) = organize(&ann, &private);
    becomes(boston, || bob.find("Busy").is_some(), true);
    delivers_all(boston);
    ann.ask("POST", &format!("/{id}/move?destination={}", bob.address), &Value::Null).unwrap();
    for after in [1, 2] {
        two_polls_pass(boston, &bob);
        denver.edit(&uid, &Edit::Move(hour(after, 9)));
        cluster.wait_until_equal().unwrap();
        delivers_all(boston);
        assert_eq!(bob.see(&id).title, "Doctor");
    }
}

#[test]
#[ignore = "benchmark"]
fn measure_time_from_a_remote_edit_to_another_office() {
    for service in [Service::Google, Service::Microsoft] {
        let [ann] = calendars(service, ["ann"]);
        let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
        let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
        ann.add_to(denver, &[]).unwrap();
        let (id, uid) = organize(&ann, &body(service, "Course", hour(0, 9), false));
        becomes(denver, || boston.titles().len(), 1);
        // Each edit just misses a poll.
        for title in ["One", "Two", "Three"] {
            assert!(ann.edit(&id, &Edit::Title(title.into())));
            let start = std::time::Instant::now();
            becomes(denver, || event(boston, &uid)["title"].take(), title);
            assert!(start.elapsed() < Duration::from_secs(3), "{service:?}: {:?}", start.elapsed());
        }
    }
}
