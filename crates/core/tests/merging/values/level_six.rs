//! Level 6: a clear or a whole value wins if it is newer, and making an event private hides concurrent details.

use fasti_model::PrivateVisibility;
use fasti_model::command::{ConflictsQuery, Patch, Put, SetPrivateVisibility};

use super::*;

const PROTOCOL: &str = include_str!("../../../../../docs/protocol.md");
const SECOND: &str = "2030-01-14T09:00:00";

impl Network {
    /// Core creates the weekly event `e` with these further members. Then all offices are cut off.
    fn with_event(level: u16, members: &Value) -> Self {
        let mut network = Self::at_level(level, json!({}));
        let mut event = json!({
            "title": "Review", "start": "2030-01-07T09:00:00", "duration": "PT1H", "timeZone": "UTC",
            "recurrenceRules": [{"frequency": "weekly", "count": 4}],
        });
        event.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
        network.world.put(network.core, "e", event);
        network.partition();
        network
    }

    /// Erie and then Waco patch `e`, and all offices reconnect.
    fn patch_apart(&mut self, patches: [&Value; 2]) {
        for (office, patch) in [self.erie, self.waco].into_iter().zip(patches) {
            self.world.pass(1000);
            self.world.patch(office, "e", patch.clone());
        }
        self.heal();
    }
}

fn hall() -> Value {
    json!({"locations": {"1": {"name": "Hall", "description": "East"}}})
}

/// The members that a vector's event has besides those of [`Network::with_event`].
fn further_members(mut event: Value) -> Value {
    let usual = "@type uid created updated title start duration timeZone recurrenceRules";
    event.as_object_mut().unwrap().retain(|name, _| usual.split(' ').all(|usual| usual != name));
    event
}

/// The network is at level 5, and activates level 6 during the partition. An edit's office has the activation, or lacks it.
#[test]
fn the_protocols_vectors_hold() {
    let block = PROTOCOL.split_once("```forms\n").unwrap().1.split_once("```").unwrap().0;
    let parse = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    for line in block.lines() {
        let (inputs, result) = line.split_once("=>").unwrap();
        let [base, older, newer] = inputs.split('|').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let (shown, offered) = result.split_once('|').unwrap();

        let mut network = Network::with_event(5, &parse(base));
        network.activate(6);
        let patches = [(network.erie, older), (network.waco, newer)].map(|(office, edit)| {
            let (level, patch) = edit.trim().split_once(':').unwrap();
            if level == "6" {
                network.exchange(network.core, office);
            }
            parse(patch)
        });
        network.patch_apart(patches.each_ref());

        // Reno merges its whole log again. An author may have private details.
        network.world.offices[&network.reno].disk.fold_anew();
        network.world.restart(network.reno);
        network.world.settle();
        for office in [network.core, network.reno] {
            assert_eq!(further_members(network.event_at(office, "e")), parse(shown), "{line}");
            assert_eq!(network.disputed_at(office), parse(offered), "{line}");
        }
    }
}

#[test]
fn an_activation_changes_no_earlier_merge() {
    let mut base = hall();
    base["description"] = json!("Dial 111.");
    let mut network = Network::with_event(5, &base);
    let edit = json!({"description": "Dial 222.", "locations": {"1": {"description": "West"}}, "example.com:fee": {"net": 1}});
    network.patch_apart([
        &edit,
        &json!({"description": null, "locations": null, "example.com:fee": 5}),
    ]);
    let merged = network.event_at(network.core, "e");
    assert_eq!(further_members(merged), edit);
    let disputed = network.disputed();

    network.activate(6);
    network.world.patch(network.core, "e", json!({"title": "Audit"}));
    assert_eq!(network.disputed(), disputed);
    assert_eq!(further_members(network.event_at(network.reno, "e")), edit);
}

#[test]
fn a_clear_competes_once_the_value_that_beat_it_is_edited_at_level_6() {
    let mut network = Network::with_event(5, &json!({"color": "red"}));
    let Network { core, erie, waco, reno, .. } = network;
    network.activate(6);
    network.exchange(core, waco);
    network.world.patch(erie, "e", json!({"color": "blue"}));
    network.exchange(core, erie);
    network.exchange(erie, reno);
    network.world.patch(erie, "e", json!({"color": "green"}));
    network.world.pass(1000);
    network.world.patch(waco, "e", json!({"color": null}));

    network.exchange(waco, reno);
    assert_eq!(network.event_at(reno, "e")["color"], "blue");
    network.exchange(erie, reno);
    assert_eq!(network.event_at(reno, "e").get("color"), None);
    assert_eq!(network.disputed(), json!([[null, "green"]]));
}

#[test]
fn a_later_edit_of_a_location_that_was_kept_keeps_all_of_it() {
    let west = json!({"locations": {"1": {"description": "West"}}});
    for is_from_copy in [false, true] {
        let mut network = Network::with_event(6, &hall());
        network.patch_apart([&json!({"locations": null}), &west]);

        let etag = network.world.event(network.core, "e").unwrap().etag;
        let condition =
            if is_from_copy { Condition::Matches(vec![etag]) } else { Condition::Always };
        let patch =
            json!({"locations": {"1": {"description": "North"}}}).as_object().unwrap().clone();
        let written = network.world.ask(network.core, Patch { uid: "e".into(), patch, condition });
        let warnings = written.unwrap().warnings.texts().concat();

        let location = json!({"name": "Hall", "description": "North"});
        let disputed = network.disputed();
        assert_eq!(network.event_at(network.reno, "e")["locations"]["1"], location);
        if is_from_copy {
            assert!(warnings.contains("stays open"), "{warnings}");
            assert_eq!(disputed, json!([[location, null]]));
            network.resolve(network.waco, Value::Null);
            assert_eq!(network.disputed(), json!([]));
            assert_eq!(network.event_at(network.reno, "e").get("locations"), None);
        } else {
            assert!(warnings.contains("ends the open conflict"), "{warnings}");
            assert_eq!(disputed, json!([]));
        }
    }
}

#[test]
fn a_new_location_inherits_nothing_from_a_removed_one() {
    let mut network = Network::with_event(6, &hall());
    network.patch_apart([
        &json!({"locations": {"1": {"description": "West"}}}),
        &json!({"locations": null}),
    ]);
    network.world.patch(network.core, "e", json!({"locations": {"1": {"name": "Gym"}}}));
    assert_eq!(network.disputed(), json!([]));
    assert_eq!(network.event_at(network.reno, "e")["locations"], json!({"1": {"name": "Gym"}}));
}

/// Edits of an event's details. Those of the first four replace values that making it private removes.
fn details() -> [Value; 6] {
    [
        json!({"title": "Surgery"}),
        json!({"description": "Surgery"}),
        json!({"locations": {"1": {"description": "Surgery"}}}),
        json!({"recurrenceOverrides": {SECOND: {"title": "Surgery"}}}),
        json!({"locations": {"2": {"name": "Surgery"}}}),
        json!({"color": "Surgery", "privacy": "public"}),
    ]
}

fn detailed_event() -> Value {
    let mut event = hall();
    event["description"] = json!("Checkup");
    event["recurrenceOverrides"] = json!({SECOND: {"title": "Checkup"}});
    event
}

/// One of Erie and Waco makes `e` private, while the other edits it. Returns the first of those.
fn made_private(detail: &Value, is_newer: bool) -> (Network, OfficeId) {
    let mut network = Network::with_event(6, &detailed_event());
    let private = json!({"privacy": "private"});
    network.patch_apart(if is_newer { [detail, &private] } else { [&private, detail] });
    let owner = if is_newer { network.waco } else { network.erie };
    (network, owner)
}

#[track_caller]
fn assert_only_busy(network: &mut Network, owner: OfficeId) {
    network.heal();
    for office in network.all().into_iter().filter(|office| *office != owner) {
        let event = network.event_at(office, "e");
        assert_eq!(event["title"], "Busy");
        assert_eq!(further_members(event), json!({"privacy": "private"}));
        assert_eq!(network.conflicts_at(office), []);
    }
}

#[test]
fn making_an_event_private_hides_concurrent_details_and_offers_them_to_its_owner() {
    for detail in details() {
        for is_newer in [false, true] {
            for keeps_detail in [false, true] {
                println!("{detail}, {is_newer}, {keeps_detail}");
                let (mut network, owner) = made_private(&detail, is_newer);
                assert_only_busy(&mut network, owner);
                let own = network.event_at(owner, "e").to_string();
                assert!(own.contains("Checkup") && !own.contains("Surgery"), "{own}");

                let [conflict] = &network.conflicts_at(owner)[..] else {
                    panic!("not one conflict")
                };
                let keep = conflict.choices[usize::from(keeps_detail)].keep.clone();
                network.resolve(owner, keep);
                assert_only_busy(&mut network, owner);
                assert_eq!(network.conflicts_at(owner), []);
                let own = network.event_at(owner, "e").to_string();
                assert_eq!(own.contains("Surgery"), keeps_detail, "{own}");
            }
        }
    }
}

#[test]
fn the_owners_colleagues_are_not_offered_the_details_of_her_private_event() {
    let mut network = Network::new(json!({}));
    let Network { erie, waco, .. } = network;
    network.world.ask(erie, SetPrivateVisibility { visibility: PrivateVisibility::User }).unwrap();
    let object = |value: Value| value.as_object().unwrap().clone();
    let event = object(json!({"title": "Checkup", "start": "2030-01-07T09:00:00"}));
    network
        .ask_as(erie, "ann", Put { uid: "e".into(), event, condition: Condition::Always })
        .unwrap();
    network.partition();

    let patch = object(json!({"privacy": "private"}));
    network
        .ask_as(erie, "ann", Patch { uid: "e".into(), patch, condition: Condition::Always })
        .unwrap();
    network.world.patch(waco, "e", json!({"description": "Surgery"}));
    network.heal();
    for (office, user, count) in [(erie, "ann", 1), (erie, "bob", 0), (waco, "cy", 0)] {
        let conflicts = network.ask_as(office, user, ConflictsQuery::default()).unwrap();
        assert_eq!(conflicts.len(), count, "{user}");
    }
}

#[test]
fn an_event_that_becomes_public_again_has_only_its_owners_details() {
    for detail in details() {
        let (mut network, owner) = made_private(&detail, false);
        let written = network.world.patch(owner, "e", json!({"privacy": null}));
        assert!(
            written.warnings.texts().concat().contains("ends the open conflict"),
            "{written:?}"
        );

        assert_eq!(network.disputed(), json!([]), "{detail}");
        let event = network.event_at(network.reno, "e");
        assert_eq!(event["title"], "Review");
        assert_eq!(further_members(event), detailed_event(), "{detail}");
    }
}

#[test]
fn a_clear_of_a_private_events_shared_field_can_be_chosen() {
    let mut network =
        Network::with_event(6, &json!({"privacy": "private", "freeBusyStatus": "busy"}));
    network.patch_apart([&json!({"freeBusyStatus": "free"}), &json!({"freeBusyStatus": null})]);
    assert_eq!(network.disputed_at(network.core), json!([[null, "free"]]));
    network.resolve(network.core, Value::Null);
    network.heal();
    assert_eq!(network.disputed_at(network.reno), json!([]));
}
