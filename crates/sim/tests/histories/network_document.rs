//! Fixed histories for the network's Automerge document, and proof that its oracle finds faults.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::client::Content;
use super::oracles::Findings;
use super::oracles::network_document::{self as oracle, Roaming, Served};
use super::run::run;
use super::step::Office::{self, Boston, Core, Denver};
use super::step::Step;
use super::world::{World, items};

#[test]
fn offices_agree_after_a_fork_and_with_a_latecomer() {
    // Only a history whose length is a multiple of three ends with a fork.
    let outcome = run(&[Step::Check, Step::Check, Step::Check], None);
    assert!(outcome.has_forked);
    assert_eq!(outcome.findings.found, []);
}

#[test]
fn concurrent_values_are_a_conflict_in_the_document() {
    let mut world = start();
    let sides = [
        json!({ "start_date": "2090-04-15", "limit": 2, "budget": 5000 }),
        json!({ "start_date": "2090-05-01", "limit": 3, "budget": { "amount": 100 } }),
    ];
    edit_apart(&mut world, sides);

    let served = Served::read(&mut world, Core).unwrap();
    let entry = Content::of(&served.document).json["policies"]["A"].take();
    assert_eq!(entry["terms"]["start_date"], "2090-05-01");
    assert_eq!(entry["terms"]["budget"], json!({ "amount": 100 }));

    let rivals = oracle::rivals(&served.document, "A");
    let expected = [("budget", "5000"), ("limit", "2"), ("start_date", "\"2090-04-15\"")];
    assert_eq!(rivals, expected.map(|(name, value)| (name.to_owned(), value.to_owned())).into());

    let policy = world.get(Core.operator(), "/v1/policies/A");
    let conflicts = world.get(Core.operator(), "/v1/conflicts");
    let faults = |entry: &Value, rivals: &BTreeSet<_>| {
        let mut findings = Findings::default();
        oracle::check_values(entry, &policy, &mut findings);
        oracle::check_rivals(rivals, &policy, items(&conflicts["conflicts"]), &mut findings);
        Vec::from_iter(findings.found.into_iter().map(|finding| finding.fault))
    };
    assert_eq!(faults(&entry, &rivals), []);

    let mut other_limit = entry.clone();
    other_limit["terms"]["limit"] = json!(2);
    assert_eq!(faults(&other_limit, &rivals), [oracle::VALUES]);
    for missing in &rivals {
        let fewer = &rivals - &BTreeSet::from([missing.clone()]);
        assert_eq!(faults(&entry, &fewer), [oracle::RIVALS], "without {missing:?}");
    }
}

#[test]
fn an_unchanged_save_keeps_a_conflict_between_a_number_and_an_object() {
    let mut world = start();
    edit_apart(&mut world, [json!({ "budget": 5000 }), json!({ "budget": { "amount": 100 } })]);
    let entries = world.network.entries();

    let event = world.get(Core.operator(), "/v1/events/policy-A");
    world.expect(Core.operator(), "PUT /v1/events/policy-A", &event);
    assert_eq!(world.network.entries(), entries);

    let mut without_budget = event;
    without_budget["fasti:policy"]["payload"].as_object_mut().unwrap().remove("budget");
    world.expect(Core.operator(), "PUT /v1/events/policy-A", &without_budget);
    let saved = world.get(Core.operator(), "/v1/events/policy-A");
    assert_eq!(saved["fasti:policy"]["payload"].get("budget"), None);
}

#[test]
fn heads_differ_during_a_partition() {
    let mut world = start();
    isolate(&mut world, Boston);
    publish(&mut world, Boston, "policy_update", json!({ "limit": 2 }));

    let mut findings = Findings::default();
    Roaming::default().check(&mut world, &Office::ALL, &mut findings);
    assert!(findings.get(oracle::HEADS).is_some());
}

#[test]
fn a_receipt_is_signed_for_a_merge_that_no_other_entry_yields() {
    let mut world = start();
    world.expect(Core.operator(), "PUT /v1/four-eyes", &json!({ "on": false }));
    world.expect(Core.operator(), "POST /v1/policies/A/propose", &json!({}));
    reconnect(&mut world);

    // Neither entry gets an ordinary receipt. The retraction brings the policy back, but the rejection prevails.
    isolate(&mut world, Denver);
    world.expect(Core.operator(), "POST /v1/policies/A/retract", &json!({}));
    world.expect(Denver.operator(), "POST /v1/policies/A/reject", &json!({ "reason": "No" }));
    world.reconnect();
    world.wait(12);
    let before = world.network.nodes[&Boston].core.entries();
    let report = |world: &mut World| world.get(Boston.operator(), "/v1/report")["policies"].take();
    let unjoined = report(&mut world);

    for office in Office::ALL {
        Served::read(&mut world, office);
    }
    let status = world.get(Boston.operator(), "/v1/status")["automerge"].take();
    assert_eq!(status["state"], "held_back", "{status}");

    reconnect(&mut world);
    assert_eq!(world.get(Boston.operator(), "/v1/status")["automerge"]["state"], "current");
    let served = Served::read(&mut world, Boston).unwrap();
    assert_eq!(Content::of(&served.document).json["policies"], json!({}));

    // All three offices asked for a receipt. The first one that was written made the others needless.
    assert_eq!(world.network.nodes[&Boston].core.entries(), before + 1);
    assert_eq!(report(&mut world)[0]["versions"], unjoined[0]["versions"]);
}

#[test]
fn erasing_a_policy_that_no_receipt_names_changes_the_id() {
    let mut world = start();
    isolate(&mut world, Core);
    let secret = json!({ "policy_id": "B", "start_date": "2090-04-01", "title": "zq1qz" });
    publish(&mut world, Core, "policy_start", secret);
    let before = Served::read(&mut world, Core).unwrap().url;

    let erase = json!({ "events": ["policy-B"] });
    world.expect(Core.operator(), "POST /v1/erasures", &erase);
    assert!(Served::read(&mut world, Core).is_none(), "it serves nothing before the receipt");
    let rows = world.network.nodes[&Core].storage.network_document.rows().clone();
    assert!(
        !String::from_utf8_lossy(&Vec::from_iter(rows.into_values()).concat()).contains("zq1qz")
    );

    world.wait(6);
    assert_ne!(Served::read(&mut world, Core).unwrap().url, before);
    reconnect(&mut world);
}

#[test]
fn erasing_an_ordinary_event_keeps_the_id() {
    let mut world = start();
    let event = json!({ "title": "Lunch", "start": "2090-04-01T12:00:00" });
    world.expect(Core.operator(), "PUT /v1/events/lunch", &event);
    world.settle();
    let before = Served::read(&mut world, Denver).unwrap().identity();

    world.expect(Core.operator(), "POST /v1/erasures", &json!({ "events": ["lunch"] }));
    reconnect(&mut world);
    assert_eq!(Served::read(&mut world, Denver).unwrap().identity(), before);
}

fn start() -> World {
    let mut world = World::new();
    publish(&mut world, Core, "policy_start", json!({ "start_date": "2090-04-01", "limit": 1 }));
    reconnect(&mut world);
    world
}

fn publish(world: &mut World, office: Office, kind: &str, mut payload: Value) {
    payload.as_object_mut().unwrap().entry("policy_id").or_insert(json!("A"));
    world.expect(
        office.operator(),
        "POST /v1/publish",
        &json!({ "type": kind, "payload": payload }),
    );
    world.settle();
}

fn isolate(world: &mut World, office: Office) {
    Office::ALL.into_iter().for_each(|other| world.network.cut(office, other));
}

/// Denver writes first, and Boston later.
fn edit_apart(world: &mut World, [denver, boston]: [Value; 2]) {
    isolate(world, Boston);
    publish(world, Denver, "policy_update", denver);
    publish(world, Boston, "policy_update", boston);
    reconnect(world);
}

fn reconnect(world: &mut World) {
    world.reconnect();
    world.wait(12);

    let mut findings = Findings::default();
    Roaming::default().check(world, &Office::ALL, &mut findings);
    assert_eq!(findings.found, []);
}
