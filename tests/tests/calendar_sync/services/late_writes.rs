//! Writes that fail and take effect anyway, and copies that Fasti has lost track of.

use fasti_tests::{Cluster, Node, Service, StandIn, fasti};
use serde_json::json;

use super::quirks::problem;
use crate::calendar_sync::meetings::{calendars, organize};
use crate::calendar_sync::sides::{Edit, Side, body};
use crate::calendar_sync::{OFTEN, becomes, conflicts, day, delivers_all, event, hour, tmp, write};

for_both_services! {
    an_unstored_change_is_retried
    a_replay_repairs_an_unstored_deletion
    a_late_write_does_not_reverse_an_undo
    another_office_does_not_import_a_late_write
    a_move_before_the_first_sync_keeps_the_duration
    a_private_event_can_be_renamed_busy
    an_edit_on_top_of_a_late_write_counts_alone
    a_late_creation_does_not_outlive_its_event
    a_copy_of_unknown_origin_cannot_delete_the_original
    a_cancellation_reaches_a_copy_outside_the_filter
}

fn connected(service: Service, options: &[&str]) -> (Cluster, StandIn) {
    let there = StandIn::start(service, 100, tmp()).unwrap();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    there.add_to(&cluster.nodes[0], &[&OFTEN[..], options].concat()).unwrap();
    (cluster, there)
}

fn add(node: &Node, privacy: &str) {
    let start = format!("{}T09:00:00", day(0));
    write(
        node,
        "PUT",
        "e",
        json!({ "title": "Right", "privacy": privacy, "start": start, "timeZone": "Etc/UTC", "duration": "PT1H" }),
    );
}

/// The write for `first` takes effect after Fasti has handled `second`.
fn commit_late(node: &Node, there: &StandIn, first: impl Fn(), second: impl Fn()) {
    let has_error =
        |text: &str| node.call(&["system", "deliveries", "--json"]).unwrap().contains(text);
    delivers_all(node);
    there.control(&json!({ "delay_writes": true })).unwrap();
    first();
    becomes(node, || has_error("504 Gateway"), true);
    second();
    there.control(&json!({ "delay_writes": false })).unwrap();
    let is_idle = || node.api().get("/v1/status").unwrap()["deliveries"]["pending"] == 0;
    becomes(node, || is_idle() || has_error("an earlier write"), true);
    there.control(&json!({ "commit": true })).unwrap();
}

fn a_late_write_does_not_reverse_an_undo(service: Service) {
    for privacy in ["public", "private"] {
        let (cluster, there) = connected(service, &["--option", "private=true"]);
        let node = &cluster.nodes[0];
        add(node, privacy);
        for mistake in [json!({ "title": "Wrong" }), json!({ "status": "cancelled" })] {
            let undo = || write(node, "PATCH", "e", json!({ "title": "Right", "status": null }));
            commit_late(node, &there, || write(node, "PATCH", "e", mistake.clone()), undo);
            becomes(node, || there.find("Right").is_some(), true);
            assert!(node.find("Right").is_some() && conflicts(node).is_empty());
        }
    }
}

fn a_late_creation_does_not_outlive_its_event(service: Service) {
    for (direction, removal) in
        [("both", &["event", "erase", "e", "-y"][..]), ("send", &["event", "cancel", "e"])]
    {
        let (cluster, there) = connected(service, &["--direction", direction]);
        let node = &cluster.nodes[0];
        commit_late(node, &there, || add(node, "public"), || drop(node.call(removal).unwrap()));
        becomes(node, || there.titles().len(), 0);
        delivers_all(node);
        assert_eq!(node.titles(), []);
    }
}

fn a_copy_of_unknown_origin_cannot_delete_the_original(service: Service) {
    let [ann, bob] = calendars(service, ["ann", "bob"]);
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    bob.control(&json!({ "lose_answers": 1 })).unwrap();
    bob.add_to(node, &OFTEN).unwrap();
    ann.add_to(node, &OFTEN).unwrap();
    let (_, uid) = organize(&ann, &body(service, "Course", hour(0, 9), false));
    becomes(node, || bob.find("Course").is_some(), true);
    delivers_all(node);
    assert!(bob.edit(&bob.find("Course").unwrap(), &Edit::Delete));
    becomes(
        node,
        || bob.find("Course").is_some() || problem(node, &bob).contains("only a copy"),
        true,
    );
    assert!(event(node, &uid)["status"] != "cancelled" && ann.find("Course").is_some());
}

fn a_cancellation_reaches_a_copy_outside_the_filter(service: Service) {
    let (cluster, there) = connected(service, &["--calendars", "default"]);
    let node = &cluster.nodes[0];
    add(node, "public");
    becomes(node, || there.titles().len(), 1);
    delivers_all(node);
    write(node, "PATCH", "e", json!({ "fasti:calendar": "other" }));
    node.call(&["event", "cancel", "e"]).unwrap();
    becomes(node, || there.titles().len(), 0);
}

fn another_office_does_not_import_a_late_write(service: Service) {
    for mistake in [json!({ "title": "Wrong" }), json!({ "status": "cancelled" })] {
        let (cluster, there) = connected(service, &[]);
        let (node, name) = (&cluster.nodes[0], format!("{service:?}"));
        add(node, "public");
        delivers_all(node);
        node.call(&["system", "pause", &name]).unwrap();
        write(node, "PATCH", "e", mistake.clone());
        write(node, "PATCH", "e", json!({ "title": "Right", "status": null }));
        node.call(&["system", "resume", &name]).unwrap();
        delivers_all(node);
        // This node never tried the write, so the test can make it in the other office's place.
        let late =
            mistake["title"].as_str().map_or(Edit::Delete, |title| Edit::Title(title.into()));
        assert!(there.edit(&there.find("Right").unwrap(), &late));
        becomes(node, || there.find("Right").is_some(), true);
        delivers_all(node);
        // A second time, it is a user's edit.
        assert!(there.edit(&there.find("Right").unwrap(), &late));
        becomes(node, || node.find("Right"), None);
    }
}

fn a_move_before_the_first_sync_keeps_the_duration(service: Service) {
    let (cluster, there) = connected(service, &[]);
    let node = &cluster.nodes[0];
    add(node, "public");
    delivers_all(node);
    node.api().send("DELETE", &format!("/v1/subscriptions/{service:?}"), &json!(null)).unwrap();
    assert!(there.edit(&there.find("Right").unwrap(), &Edit::Move(hour(0, 14))));
    there.add_to(node, &OFTEN).unwrap();
    becomes(node, || conflicts(node).is_empty(), false);
    let here = event(node, "e");
    assert!(here["duration"] == "PT1H" && here["timeZone"].is_string(), "{here}");
}

fn a_private_event_can_be_renamed_busy(service: Service) {
    let (cluster, there) = connected(service, &["--option", "private=true"]);
    let node = &cluster.nodes[0];
    add(node, "private");
    delivers_all(node);
    let id = there.find("Right").unwrap();
    assert!(there.edit(&id, &Edit::Title("Busy".into())));
    becomes(node, || node.see("e").title, "Busy");
    node.edit("e", &Edit::Move(hour(0, 14)));
    becomes(node, || there.see(&id).starts.contains(&hour(0, 14)), true);
    delivers_all(node);
    assert!(there.edit(&id, &Edit::Title("Dentist".into())));
    becomes(node, || node.see("e").title, "Dentist");
}

fn an_edit_on_top_of_a_late_write_counts_alone(service: Service) {
    let (cluster, there) = connected(service, &[]);
    let node = &cluster.nodes[0];
    add(node, "public");
    let move_to = |time| assert!(node.edit("e", &Edit::Move(hour(0, time))));
    let undo = || {
        move_to(9);
        delivers_all(node);
        there.control(&json!({ "over_quota": true })).unwrap();
    };
    commit_late(node, &there, || move_to(15), undo);
    let id = there.find("Right").unwrap();
    assert!(there.edit(&id, &Edit::Title("Renamed".into())));
    there.control(&json!({ "over_quota": false })).unwrap();
    becomes(node, || there.see(&id).starts.contains(&hour(0, 9)), true);
    assert_eq!(node.see("e").title, "Renamed");
}

fn an_unstored_change_is_retried(service: Service) {
    let (cluster, there) = connected(service, &[]);
    let node = &cluster.nodes[0];
    add(node, "public");
    delivers_all(node);
    for (change, exists) in
        [(json!({ "title": "New" }), true), (json!({ "status": "cancelled" }), false)]
    {
        there.control(&json!({ "swallow_writes": 200 })).unwrap();
        write(node, "PATCH", "e", change);
        becomes(
            node,
            || node.call(&["system", "deliveries", "--json"]).unwrap().contains("not stored"),
            true,
        );
        there.control(&json!({ "swallow_writes": 0 })).unwrap();
        delivers_all(node);
        assert_eq!(there.find("New").is_some(), exists);
    }
}

fn a_replay_repairs_an_unstored_deletion(service: Service) {
    let (cluster, there) = connected(service, &["--direction", "send"]);
    let node = &cluster.nodes[0];
    add(node, "public");
    delivers_all(node);
    there.control(&json!({ "swallow_writes": 204 })).unwrap();
    node.call(&["event", "cancel", "e"]).unwrap();
    delivers_all(node);
    assert!(there.find("Right").is_some());
    there.control(&json!({ "swallow_writes": 0 })).unwrap();
    node.call(&["system", "replay", &format!("{service:?}"), "--since", "beginning"]).unwrap();
    becomes(node, || there.titles().len(), 0);
}
