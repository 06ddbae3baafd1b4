//! Queued write-backs whose node has no record of their delivery.

use fasti_base::error::CommandError;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{Approve, EditSubscription, Erase, Unsubscribe};
use fasti_model::systems::{Delivery, SubscriptionEdit, Target};
use fasti_policy::PolicyEvent;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::times::{HOUR, outcomes};
use super::{Network, TWO_WAY, WEBHOOK, delivered, publish, supersede, update};
use crate::common::Disk;
use crate::common::records::{heal, isolate, stores};

impl Network {
    fn backup(&self) -> Disk {
        self.world.offices[&self.branch].disk.restored()
    }

    fn restore(&mut self, backup: Disk) {
        self.world.settle();
        self.world.restore(self.branch, backup);
        self.world.settle();
    }
}

/// A policy with the budget 1 and the cap 1, and a backup. After it, the budget becomes 2, which is the returned delivery.
fn delivered_after_backup() -> (Network, Delivery, Disk) {
    let (mut network, _) = delivered(json!({"budget": 1, "cap": 1}));
    let backup = network.backup();
    let delivery = network.run([update(json!({"budget": 2}))]).remove(0);
    network.world.pass(HOUR);
    (network, delivery, backup)
}

/// The same delivery from release 0.8, whose bases began with a hash that says nothing about the record.
fn as_of_release_0_8(mut delivery: Delivery) -> Delivery {
    let mut token = hex::decode(delivery.base.unwrap()).unwrap();
    token.truncate(32);
    token[..16].fill(7);
    let checksum = Sha256::new().chain_update(&token).chain_update(&delivery.uid).finalize();
    token.extend(&checksum[..4]);

    delivery.base = Some(hex::encode(token));
    delivery.payload.as_mut().unwrap()["fasti:base"] = json!(delivery.base);
    delivery
}

const RELEASES: [fn(Delivery) -> Delivery; 2] = [std::convert::identity, as_of_release_0_8];

fn budget_and_cap(network: &mut Network) -> Value {
    let stored = network.stored();
    json!([stored["budget"], stored["cap"]])
}

#[test]
fn a_restored_node_defers_every_write_back_until_it_has_caught_up() {
    let (mut network, known) = delivered(json!({"budget": 1, "cap": 1}));
    let backup = network.backup();
    let lost = network.run([update(json!({"budget": 2}))]).remove(0);
    isolate(&mut network.world, network.branch);
    network.restore(backup);

    for base in [&known, &lost] {
        let result = network.send("policy_update", base, json!({"cap": 5}));
        assert_eq!(result, Err(CommandError::CatchingUp));
    }

    heal(&mut network.world);
    assert_eq!(network.write_back(&lost, json!({"cap": 5})).warnings.texts(), [""; 0]);
    assert_eq!(budget_and_cap(&mut network), json!([2, 5]));
}

#[test]
fn a_lost_base_neither_drops_the_edit_nor_reverts_a_later_change() {
    for release in RELEASES {
        let (mut network, base, backup) = delivered_after_backup();
        let base = release(base);
        network.write([update(json!({"budget": 3}))]);
        network.restore(backup);

        // The clerk's last edit undoes her first two.
        for cap in [5, 6, 1] {
            network.world.pass(1000);
            let result = network.write_back_at(network.now(), &base, json!({"cap": cap}));
            assert_eq!(outcomes(&result), json!({"cap": "applied"}));
            assert_eq!(budget_and_cap(&mut network), json!([3, cap]));
            network.run([]);
        }
        assert_eq!(network.disputed(), json!([]));
    }
}

#[test]
fn a_field_that_both_sides_changed_goes_by_time_or_becomes_a_conflict() {
    let cases = [
        (Some(-HOUR / 2), 3, json!([])),
        (Some(HOUR / 2), 9, json!([[9, 3]])),
        (None, 9, json!([[9, 3]])),
    ];
    for release in RELEASES {
        for (offset, budget, conflicts) in &cases {
            let (mut network, base, backup) = delivered_after_backup();
            let base = release(base);
            let changed_in_fasti = network.now();
            network.write([update(json!({"budget": 3}))]);
            network.world.pass(HOUR);
            network.restore(backup);

            let edit = json!({"budget": 9});
            match offset {
                Some(offset) => drop(network.write_back_at(changed_in_fasti + offset, &base, edit)),
                None => drop(network.write_back(&base, edit)),
            }
            assert_eq!(network.stored()["budget"], *budget);
            assert_eq!(network.disputed(), *conflicts);
        }
    }
}

#[test]
fn a_clerk_restores_an_earlier_value_on_a_lost_base() {
    let (mut network, base, backup) = delivered_after_backup();
    network.write([update(json!({"cap": 2}))]);
    network.restore(backup);

    network.write_back(&base, json!({"budget": 1}));
    assert_eq!(budget_and_cap(&mut network), json!([1, 2]));
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn a_record_that_was_delivered_in_a_partition_reverts_nothing() {
    for release in RELEASES {
        let (mut network, _) = delivered(json!({"budget": 1, "cap": 1}));
        let backup = network.backup();
        isolate(&mut network.world, network.branch);
        network.write([update(json!({"budget": 2}))]);
        network.world.ask(network.branch, update(json!({"note": "Local"}))).unwrap();
        let base = release(network.run([]).remove(0));
        heal(&mut network.world);
        network.restore(backup);

        network.write_back_at(network.now(), &base, json!({"cap": 5}));
        assert_eq!(budget_and_cap(&mut network), json!([2, 5]));
        assert_eq!(network.disputed(), json!([]));
    }
}

#[test]
fn a_value_that_may_be_a_repeat_or_an_edit_is_reported_and_corrected() {
    let (mut network, base, backup) = delivered_after_backup();
    network.restore(backup);
    network.run([]);

    let base = as_of_release_0_8(base);
    let result = network.write_back_at(network.now(), &base, json!({"budget": 1, "cap": 5}));
    assert_eq!(outcomes(&result), json!({"budget": "not_applied", "cap": "applied"}));
    assert_eq!(network.calls([])[0][1]["budget"], 2);
}

#[test]
fn an_echo_of_any_lost_delivery_writes_nothing() {
    for release in RELEASES {
        let (mut network, _) = delivered(json!({"budget": 1}));
        let backup = network.backup();
        let mut all = network.run([update(json!({"budget": 2, "fasti:from": "2022-01-01"}))]);
        all.extend(network.run([publish("policy_cancel", json!({}))]));
        all.extend(network.run([publish("policy_start", json!({"end_date": ""}))]));
        let condition = network.world.reviewed(network.core, "A");
        let approval = Approve { policy: "A".into(), supersedes: Vec::new(), condition };
        all.extend(network.run([approval.into()]));
        all.extend(network.run([update(json!({"budget": 3}))]));
        all.extend(network.run(supersede("2090-07-01")));
        network.restore(backup);

        let before = network.stored();
        for delivery in all.into_iter().filter(|delivery| delivery.uid == "policy-A") {
            assert_eq!(network.write_back(&release(delivery), json!({})).warnings.texts(), [""; 0]);
            assert_eq!(network.stored(), before);
        }
    }
}

#[test]
fn a_lost_base_brings_no_erased_value_back() {
    let (mut network, _) = delivered(json!({}));
    let backup = network.backup();
    let base = network.run([update(json!({"contact": "Kim Lee"}))]).remove(0);
    network.run([update(json!({"contact": "Front desk"}))]);
    network.run([Erase { uids: ["policy-A".into()].into(), keep: true }.into()]);
    network.restore(backup);

    let error = network.send("policy_update", &base, json!({"cap": 5})).unwrap_err().to_string();
    assert!(error.contains("erased"), "{error}");
    assert!(!stores(&network.world, network.branch, "Kim Lee"));
}

#[test]
fn another_node_accepts_a_write_back() {
    let (mut network, base, _) = delivered_after_backup();
    network.write([update(json!({"budget": 3}))]);

    let mut record = base.payload.unwrap();
    record["cap"] = json!(5);
    let request = PolicyEvent::from_json(json!({"type": "policy_update", "payload": record}));
    network.world.ask(network.other, request.unwrap()).unwrap();
    assert_eq!(budget_and_cap(&mut network), json!([3, 5]));
}

#[test]
fn a_base_outlasts_its_subscription_its_url_and_a_year() {
    let (mut network, base, _) = delivered_after_backup();
    network.write([update(json!({"budget": 3}))]);

    let target = Target { url: "https://new.example".into(), options: TWO_WAY.into() };
    let edit = SubscriptionEdit { target: Some(target), ..Default::default() };
    network.world.ask(network.branch, EditSubscription { system: "crm".into(), edit }).unwrap();
    network.write_back(&base, json!({"cap": 5}));
    assert_eq!(budget_and_cap(&mut network), json!([3, 5]));

    network.world.ask(network.branch, Unsubscribe { system: "crm".into() }).unwrap();
    network.subscribe("crm", WEBHOOK, TWO_WAY, Filter::default());
    network.world.sleep(366 * 86_400);
    network.write_back(&base, json!({"cap": 6}));
    assert_eq!(budget_and_cap(&mut network), json!([3, 6]));
}

#[test]
fn a_system_hears_that_its_undo_of_a_forgotten_write_back_was_not_applied() {
    let (mut network, base) = delivered(json!({"budget": 1, "cap": 1, "rate": 1}));
    let backup = network.backup();
    network.write_back(&base, json!({"budget": 2}));
    network.run([update(json!({"rate": 3}))]);
    network.restore(backup);
    network.run([]);

    let undo = network.write_back_at(network.now() + HOUR / 60, &base, json!({"cap": 5}));

    assert_eq!(outcomes(&undo), json!({"cap": "applied", "budget": "not_applied"}));
    let correction = network.run([]).pop().unwrap();
    network.write_back(&correction, json!({"budget": 1}));
    assert_eq!(budget_and_cap(&mut network), json!([1, 5]));
    assert_eq!(network.disputed(), json!([]));
}
