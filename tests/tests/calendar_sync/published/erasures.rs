//! Erasure and expiry of a feed's events.

use fasti_tests::{Cluster, Node, fasti, has, wait_for};
use serde_json::json;

use super::{Server, titles};
use crate::compatibility::compat::Release;
use crate::compatibility::upgrade::upgrade_to_level_5;

fn follow(node: &Node, server: &Server) {
    node.call(&["system", "add", "clinic", &server.url, "--option", "look_every_s=1"]).unwrap();
}

#[track_caller]
fn wait_for_titles(node: &Node, expected: &[&str]) {
    let waited = wait_for("the feed's events", || Ok(titles(node) == expected));
    assert!(waited.is_ok(), "{:?}", titles(node));
}

fn count(node: &Node) -> usize {
    node.api().get("/v1/events?include_private=true").unwrap()["events"].as_array().unwrap().len()
}

fn uid(node: &Node, title: &str) -> String {
    let list = node.api().get("/v1/events?include_private=true").unwrap();
    let mut events = list["events"].as_array().unwrap().iter();
    events.find(|view| view["event"]["title"] == title).unwrap()["uid"].as_str().unwrap().into()
}

#[test]
fn erased_and_expired_events_leave_no_text_and_do_not_return() {
    let (server, cluster) = (Server::start(), Cluster::of(&fasti(), &["Core", "Denver"]).unwrap());
    let [core, denver] = &cluster.nodes[..] else { unreachable!() };
    let publish = |note: &str| {
        let event = |uid: &str, year: u16, title: &str| {
            format!(
                "BEGIN:VEVENT\n{uid}DTSTART:{year}0704T090000Z\nSUMMARY:{title}\nDESCRIPTION:{note}\nEND:VEVENT\n"
            )
        };
        let events = [
            event("UID:1\n", 2016, "Hip surgery"),
            event("", 2016, "Eye surgery"),
            event("UID:2\n", 2036, "Knee surgery"),
            event("UID:3\n", 2036, note),
        ];
        server.answer_with(format!("BEGIN:VCALENDAR\n{}END:VCALENDAR\n", events.concat()));
    };
    publish("Open");
    follow(denver, &server);
    wait_for("all events", || Ok(count(core) == 4)).unwrap();
    assert!(has(denver.dir(), "surgery"));
    core.call(&["event", "erase", &uid(core, "Knee surgery"), "--yes"]).unwrap();
    core.call(&["retention", "clinic", "1y", "--yes"]).unwrap();
    wait_for("the text to be gone", || Ok(!has(denver.dir(), "surgery"))).unwrap();
    for note in ["Closed", "Open again"] {
        publish(note);
        wait_for_titles(core, &[note]);
    }
    assert_eq!(count(denver), 1);
    assert!(!has(denver.dir(), "surgery"));
}

#[test]
fn an_event_follows_its_feed_after_its_history_is_erased() {
    let (server, cluster) = (Server::start(), Cluster::found(&fasti(), "Denver").unwrap());
    let node = &cluster.nodes[0];
    server.publish(&[("1", "Fair"), ("2", "Parade")]);
    follow(node, &server);
    wait_for_titles(node, &["Fair", "Parade"]);
    let (fair, parade) = (uid(node, "Fair"), uid(node, "Parade"));
    node.call(&["event", "erase", "--past", &fair, &parade, "--yes"]).unwrap();
    let path = format!("/v1/events/{fair}");
    node.api().send("PATCH", &path, &json!({ "description": "Stall 4" })).unwrap();
    server.publish(&[("1", "County fair")]);
    wait_for_titles(node, &["County fair"]);
    assert_eq!(node.api().get(&path).unwrap()["description"], "Stall 4");
    assert_eq!(node.api().get("/v1/conflicts").unwrap()["conflicts"], json!([]));
}

#[test]
fn an_erased_event_that_is_put_back_follows_its_feed_again() {
    let (server, cluster) = (Server::start(), Cluster::found(&fasti(), "Denver").unwrap());
    let node = &cluster.nodes[0];
    server.publish(&[("1", "Harvest fair")]);
    follow(node, &server);
    wait_for_titles(node, &["Harvest fair"]);
    let fair = uid(node, "Harvest fair");
    let path = format!("/v1/events/{fair}");
    let saved = node.api().get(&path).unwrap();
    node.call(&["event", "erase", &fair, "--yes"]).unwrap();
    wait_for("the text to be gone", || Ok(!has(node.dir(), "Harvest"))).unwrap();
    node.api().send("PUT", &path, &saved).unwrap();
    server.publish(&[("1", "County fair")]);
    wait_for_titles(node, &["County fair"]);
}

#[test]
fn a_new_or_restored_subscription_undoes_no_erasure() {
    let server = Server::start();
    let publish = |note: &str, day: &str| {
        let events = [
            "UID:1\nDTSTART:20160704T090000Z\nSUMMARY:Hip surgery".to_owned(),
            format!("UID:2\nDTSTART:203607{day}T090000Z\nSUMMARY:Knee surgery"),
            format!(
                "UID:3\nDTSTART:203607{day}T090000Z\nSUMMARY:Review\nORGANIZER:mailto:host@example.org\n\
                 ATTENDEE;CN=Pat Roe:mailto:pat@example.org\nATTENDEE;CN=Al Poe:mailto:al@example.org"
            ),
            format!("UID:4\nDTSTART:20360720T090000Z\nSUMMARY:{note}"),
        ];
        let events = events.map(|lines| format!("BEGIN:VEVENT\n{lines}\nEND:VEVENT\n")).concat();
        server.answer_with(format!("BEGIN:VCALENDAR\n{events}END:VCALENDAR\n"));
    };
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &mut cluster.nodes[0];
    publish("Ward 01", "01");
    follow(node, &server);
    wait_for("all events", || Ok(count(node) == 4)).unwrap();

    let review = format!("/v1/events/{}", uid(node, "Review"));
    node.call(&["event", "erase", &uid(node, "Knee surgery"), "--yes"]).unwrap();
    node.call(&["event", "erase", "--person", "pat@example.org", "--yes"]).unwrap();
    node.call(&["retention", "clinic", "1y", "--yes"]).unwrap();
    wait_for("the erasure and the expiry", || Ok(count(node) == 2)).unwrap();
    // Otherwise the old event would only expire again.
    node.call(&["retention", "clinic", "100y", "--yes"]).unwrap();

    // The events move, and the review follows without the erased guest.
    let check = |node: &Node, day: &str| {
        let note = format!("Ward {day}");
        publish(&note, day);
        let start = format!("2036-07-{day}T09:00:00");
        wait_for("the move", || Ok(node.api().get(&review)?["start"] == start)).unwrap();
        wait_for_titles(node, &["Review", &note]);

        let text = node.api().get(&review).unwrap().to_string();
        assert!(text.contains("al@") && !text.contains("pat@"), "{text}");
        assert_eq!(node.api().get("/v1/conflicts").unwrap()["conflicts"], json!([]));
    };
    node.call(&["system", "remove", "clinic"]).unwrap();
    publish("Ward 02", "02");
    follow(node, &server);
    check(node, "02");
    check(node, "03");

    let backup = node.dir().with_extension("backup").display().to_string();
    node.call(&["backup", &backup]).unwrap();
    node.stop().unwrap();
    std::fs::remove_dir_all(node.dir()).unwrap();
    node.call(&["restore", &backup]).unwrap();
    publish("Ward 04", "04");
    node.start().unwrap();
    check(node, "04");
    check(node, "05");
    wait_for("the text to be gone", || Ok(!has(node.dir(), "surgery"))).unwrap();
}

#[test]
fn a_new_subscription_imports_a_later_event_with_an_expired_uid() {
    let server = Server::start();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    server.answer_with(
        "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:1\nDTSTART:20160704T090000Z\nSUMMARY:Fair\nEND:VEVENT\nEND:VCALENDAR\n",
    );
    follow(node, &server);
    wait_for("the import", || Ok(count(node) == 1)).unwrap();
    node.call(&["retention", "clinic", "1y", "--yes"]).unwrap();
    wait_for("the expiry", || Ok(count(node) == 0)).unwrap();

    node.call(&["system", "remove", "clinic"]).unwrap();
    server.publish(&[("1", "Parade")]);
    follow(node, &server);
    wait_for_titles(node, &["Parade"]);
}

#[test]
#[ignore = "needs older releases; run .ci/compat data"]
fn an_upgrade_removes_the_text_that_an_older_release_left() {
    for release in [Release::first(), Release("9dd289c2".into())] {
        let mut cluster = Cluster::found(&release.binary(), "Denver").unwrap();
        let (server, old) = (Server::start(), &mut cluster.nodes[0]);
        let uids = Vec::from_iter((0..300).map(|number| number.to_string()));
        let mut events = Vec::from_iter(uids.iter().map(|uid| (uid.as_str(), "Hip surgery")));
        server.publish(&events);
        follow(old, &server);
        let stored = || {
            let list = old.api().get("/v1/events?limit=1000").unwrap();
            Vec::from_iter(
                list["events"].as_array().unwrap().iter().map(|view| view["uid"].clone()),
            )
        };
        wait_for("all events", || Ok(stored().len() == events.len())).unwrap();
        for batch in stored().chunks(256) {
            old.api().send("POST", "/v1/erasures", &json!({ "events": batch })).unwrap();
        }
        wait_for("the queue", || Ok(old.api().get("/v1/status")?["deliveries"]["pending"] == 0))
            .unwrap();
        old.stop().unwrap();
        events.push(("new", "Fair"));
        server.publish(&events);
        old.upgrade_to(&fasti());
        old.start().unwrap();
        upgrade_to_level_5(&mut cluster);
        let node = &cluster.nodes[0];
        wait_for_titles(node, &["Fair"]);
        wait_for("the text to be gone", || Ok(!has(node.dir(), "surgery"))).unwrap();
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_change_in_the_feed_does_not_bring_back_an_erased_person() {
    for (class, follower) in [("PUBLIC", 1), ("PRIVATE", 0), ("CONFIDENTIAL", 0)] {
        check_erased_person(class, follower);
    }
}

fn check_erased_person(class: &str, follower: usize) {
    let (server, cluster) = (Server::start(), Cluster::of(&fasti(), &["Core", "Denver"]).unwrap());
    let (core, follower) = (&cluster.nodes[0], &cluster.nodes[follower]);
    let publish = |status: &str| {
        server.answer_with(format!(
            "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:1\nDTSTART:20360704T090000Z\nSUMMARY:{status}\n\
             CLASS:{class}\nDESCRIPTION:Pat Roe has {status}\nORGANIZER:mailto:host@example.org\n\
             ATTENDEE;CN=Pat Roe;PARTSTAT={status}:mailto:pat@example.org\n\
             ATTENDEE;CN=Al Poe;PARTSTAT={status}:mailto:al@example.org\nEND:VEVENT\nEND:VCALENDAR\n"
        ));
    };
    publish("TENTATIVE");
    follow(follower, &server);
    wait_for_titles(core, &["TENTATIVE"]);
    let path = format!("/v1/events/{}", uid(core, "TENTATIVE"));
    core.api().send("PATCH", &path, &json!({ "description": "Redacted" })).unwrap();
    core.call(&["event", "erase", "--person", "pat@example.org", "--yes"]).unwrap();
    cluster.wait_until_equal().unwrap();
    for status in ["DECLINED", "ACCEPTED"] {
        publish(status);
        wait_for_titles(core, &[status]);
        let event = core.api().get(&path).unwrap();
        let text = event.to_string();
        assert!(!text.contains("pat@") && !text.contains("Pat Roe"), "{text}");
        let guests = event["participants"].as_object().unwrap().values();
        let responded =
            guests.filter(|guest| guest["participationStatus"] == status.to_lowercase());
        assert_eq!(Vec::from_iter(responded.map(|guest| &guest["name"])), ["Al Poe"]);
    }
    assert!(std::fs::read_to_string(follower.log()).unwrap().contains("may have erased text"));
}

#[test]
fn a_held_private_event_delays_no_other() {
    let (server, cluster) = (Server::start(), Cluster::found(&fasti(), "Denver").unwrap());
    let node = &cluster.nodes[0];
    server.publish(&[("1", "Fair"), ("2", "Parade"), ("3", "Race")]);
    let options = ["--option", "look_every_s=1", "--option", "busy=true"];
    node.call(&[&["system", "add", "clinic", &server.url][..], &options].concat()).unwrap();
    wait_for_titles(node, &["Fair", "Parade", "Race"]);
    let fair = uid(node, "Fair");
    node.call(&["retention", "--event", &fair, "--hold", "case 2"]).unwrap();
    server.publish(&[("1", "County fair"), ("2", "March")]);
    wait_for_titles(node, &["Fair", "March"]);
    wait_for("the warning", || {
        Ok(node.call(&["system", "show", "clinic"])?.contains("legal hold"))
    })
    .unwrap();
    node.call(&["retention", "--event", &fair, "--release", "--yes"]).unwrap();
    wait_for_titles(node, &["County fair", "March"]);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn an_erased_guest_of_one_occurrence_stays_erased_and_leaves_the_disk_with_the_feed() {
    for class in ["PUBLIC", "PRIVATE"] {
        let (server, cluster) = (Server::start(), Cluster::found(&fasti(), "Denver").unwrap());
        let node = &cluster.nodes[0];
        let publish = |title: &str, status: &str| {
            let shared = format!(
                "BEGIN:VEVENT\nUID:1\nCLASS:{class}\nSUMMARY:{title}\n\
                 ATTENDEE;CN=Al Poe{status}:mailto:al@example.org"
            );
            server.answer_with(format!(
                "BEGIN:VCALENDAR\n{shared}\nDTSTART:20360704T090000Z\nRRULE:FREQ=DAILY;COUNT=5\nEND:VEVENT\n\
                 {shared}\nDTSTART:20360705T090000Z\nRECURRENCE-ID:20360705T090000Z\n\
                 ATTENDEE;CN=Pat Roe{status}:mailto:pat@example.org\nEND:VEVENT\nEND:VCALENDAR\n"
            ));
        };
        publish("Clinic", "");
        follow(node, &server);
        wait_for_titles(node, &["Clinic"]);
        node.call(&["event", "erase", "--person", "pat@example.org", "--yes"]).unwrap();
        publish("Ward", ";PARTSTAT=DECLINED");
        wait_for_titles(node, &["Ward"]);
        let event = node.api().get(&format!("/v1/events/{}", uid(node, "Ward"))).unwrap();
        let text = event.to_string();
        assert!(!text.contains("pat@") && !text.contains("Pat Roe"), "{text}");
        assert_eq!(text.matches("\"declined\"").count(), 1, "{text}");

        assert!(has(node.dir(), "pat@example"));
        node.call(&["subscription", "remove", "clinic"]).unwrap();
        wait_for("the address to be gone", || Ok(!has(node.dir(), "pat@example"))).unwrap();
    }
}
