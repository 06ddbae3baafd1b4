//! One-way sync, and the preview of a first sync.

use fasti_tests::mocks::CalendarServer;
use fasti_tests::{Cluster, Node, Service, StandIn, fasti, refuses};
use serde_json::{Value, json};

use super::meetings::{meeting, organize, writes};
use super::sides::{Edit, Side, text};
use super::{OFTEN, becomes, day, delivers_all, hour, tmp, write};
use crate::compatibility::upgrade::does;

for_both_services! {
    a_preview_lists_the_writes_and_receiving_makes_none
    sending_imports_nothing_and_overwrites_remote_edits
}

fn titles(side: &dyn Side) -> Vec<String> {
    let mut titles: Vec<String> = side.titles().into_iter().map(|(_, title)| title).collect();
    titles.sort();
    titles
}

fn a_preview_lists_the_writes_and_receiving_makes_none(service: Service) {
    let there = StandIn::start(service, 3, tmp()).unwrap();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    node.add("Ours", hour(0, 9), true);
    there.add("Theirs", hour(0, 9), true);
    for (title, here, status) in [
        ("Same", "Same", "confirmed"),
        ("Renamed", "Other", "confirmed"),
        ("Off", "Off", "cancelled"),
    ] {
        let (_, uid) =
            organize(&there, &meeting(title, hour(0, 9), false, &[&there.calendar_of("bob")]));
        let start = format!("{}T09:00:00", day(0));
        let event = json!({ "title": here, "status": status, "start": start, "timeZone": "UTC", "duration": "PT1H" });
        write(node, "PUT", &uid, event);
    }
    let plan = |more: &[&str]| {
        let preview =
            there.add_with_output(node, &[&["--dry-run", "--json"], more].concat()).unwrap();
        let preview: Value = serde_json::from_str(&preview).unwrap();
        let line =
            |change: &Value| format!("{} {}", text(&change["action"]), text(&change["title"]));
        preview["changes"].as_array().unwrap().iter().map(line).collect::<Vec<_>>()
    };
    assert_eq!(plan(&[]), ["delete Off", "update Renamed", "create Ours", "import Theirs"]);
    assert_eq!(plan(&["--direction", "send"]), ["delete Off", "update Renamed", "create Ours"]);
    assert!(plan(&["--calendars", "policies"]).iter().all(|line| line.starts_with("import")));
    let printed = there.add_with_output(node, &["--dry-run"]).unwrap();
    assert!(
        printed.contains("attendees may be notified") && printed.contains("1 to create remotely"),
        "{printed}"
    );
    assert_eq!(node.api().get("/v1/subscriptions").unwrap()["subscriptions"], json!([]));
    assert_eq!(titles(node), ["Other", "Ours", "Same"]);
    refuses(
        node.dir(),
        &["system", "add", "Files", "file:///tmp", "--dry-run"],
        "only a synced calendar",
    );
    refuses(
        node.dir(),
        &["system", "add", "Files", "file:///tmp", "--direction", "send"],
        "only a synced calendar",
    );

    let added = there.add_with_output(node, &[OFTEN, ["--direction", "receive"]].concat()).unwrap();
    assert!(added.contains("imports events from"), "{added}");
    becomes(node, || node.find("Theirs").is_some(), true);
    assert!(node.edit(&node.find("Theirs").unwrap(), &Edit::Delete));
    node.call(&["system", "replay", &there.name, "--event", "Ours"]).unwrap();
    node.call(&["system", "check", &there.name]).unwrap();
    delivers_all(node);
    assert_eq!(writes(&there), [] as [String; 0]);
}

fn sending_imports_nothing_and_overwrites_remote_edits(service: Service) {
    let there = StandIn::start(service, 3, tmp()).unwrap();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    there.add("Theirs", hour(0, 9), false);
    there.add_to(node, &[OFTEN, ["--direction", "send"]].concat()).unwrap();
    node.add("Ours", hour(0, 9), false);
    for (edit, title) in [(Edit::Title("Ours there".into()), "Ours 2"), (Edit::Delete, "Ours 3")] {
        delivers_all(node);
        assert!(there.edit(&there.find("Ours").unwrap(), &edit));
        assert!(node.edit("Ours", &Edit::Title(title.into())));
        becomes(node, || titles(&there), [title, "Theirs"]);
    }
    assert_eq!(titles(node), ["Ours 3"]);

    node.call(&["system", "edit", &there.name, "--direction", "both"]).unwrap();
    becomes(node, || titles(node), ["Ours 3", "Theirs"]);
}

#[test]
fn a_caldav_calendar_keeps_its_direction_when_options_change() {
    let there = CalendarServer::start().unwrap();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let edit = |more: &[&str]| node.call(&[&["system", "edit", "Town"], more].concat()).unwrap();
    node.call(&["system", "add", "Town", &there.url(), "--direction", "receive"]).unwrap();
    assert!(edit(&OFTEN).contains("imports events from"));
    node.add("Early", hour(0, 9), false);
    assert!(edit(&["--direction", "send", "--from", "now"]).contains("sends events to"));
    node.add("Late", hour(0, 9), false);
    delivers_all(node);
    there.edit("Late.ics", |text| Some(text.replace("SUMMARY:Late", "SUMMARY:Theirs"))).unwrap();
    assert!(node.edit("Late", &Edit::Title("Later".into())));
    let is_later =
        || there.resources().iter().map(|text| text.contains("SUMMARY:Later")).collect::<Vec<_>>();
    becomes(node, is_later, [true]);
}

#[test]
fn a_filter_survives_a_change_of_direction() {
    let there = CalendarServer::start().unwrap();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    node.call(&["system", "add", "Town", &there.url(), "--types", "policy_start"]).unwrap();
    for direction in ["receive", "both"] {
        node.call(&["system", "edit", "Town", "--direction", direction]).unwrap();
        node.add(direction, hour(0, 9), false);
        node.api().publish(direction, "2090-04-01", "A policy").unwrap();
        delivers_all(node);
    }
    let sent = there.resources();
    // The calendar catches up on the policy that it missed, and gets neither ordinary event.
    let has = |uid: &str| sent.iter().any(|text| text.contains(&format!("UID:{uid}")));
    assert!(sent.len() == 2 && has("policy-receive") && has("policy-both"), "{sent:?}");
}

#[test]
fn a_calendar_that_becomes_receive_only_is_named_once_a_copy_is_outdated() {
    let there = CalendarServer::start().unwrap();
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [node, other] = &cluster.nodes[..] else { unreachable!() };
    node.call(&[&["system", "add", "Town", &there.url()][..], &OFTEN].concat()).unwrap();
    for uid in ["Edited", "Paused", "Theirs", "Unchanged"] {
        node.add(uid, hour(0, 9), false);
    }
    node.api().publish("P", "2090-04-01", "Fees").unwrap();
    becomes(node, || there.resources().len(), 5);
    delivers_all(node);

    // This change is still queued when the direction changes.
    does(node, "system pause Town");
    assert!(node.edit("Paused", &Edit::Title("Paused 2".into())));
    does(node, "system edit Town --direction receive");
    does(node, "system resume Town");

    there.edit("Theirs.ics", |text| Some(text.replace("SUMMARY:Theirs", "SUMMARY:Moved"))).unwrap();
    becomes(node, || node.find("Moved").is_some(), true);
    node.add("Later", hour(0, 9), false);
    assert!(node.edit("Edited", &Edit::Title("Edited 2".into())));
    does(node, "policy publish policy_update --policy P --start 2090-08-01");

    let outdated = ["Edited", "Paused", "policy-P"];
    becomes(node, || behind(node), outdated);
    for reader in [node, other] {
        let prints = |line: &str, words: &str| does(reader, line).contains(words);
        becomes(node, || prints("status --policy P", "missing: Town at Denver"), true);
        becomes(node, || prints("report --schedule", "needed for Town at Denver"), true);
    }

    // A replay writes nothing, so it must not change what is known of the copies.
    for uid in ["Edited", "Later", "Theirs", "Unchanged", "policy-P"] {
        does(node, &format!("system replay Town --event {uid}"));
    }
    delivers_all(node);
    assert_eq!(behind(node), outdated);

    does(node, "system edit Town --direction both");
    does(node, "system replay Town --since beginning");
    let has = |line: &str| there.resources().iter().any(|text| text.contains(line));
    becomes(node, || ["SUMMARY:Edited 2", "SUMMARY:Paused 2", "20900801"].map(has), [true; 3]);
    becomes(node, || behind(node).is_empty(), true);
}

/// The UIDs of the outdated copies.
fn behind(node: &Node) -> Vec<String> {
    let page = node.api().get("/v1/deliveries?status=behind").unwrap();
    let deliveries = page["deliveries"].as_array().unwrap().iter();
    deliveries.map(|delivery| text(&delivery["uid"])).collect()
}
