//! A platform at the branch that publishes its unchanged record again, after another office has changed the policy.

use fasti_base::disk::{Disk as _, Table, Write};
use fasti_base::error::CommandError;
use fasti_base::warning::WarningList as _;
use fasti_model::command::Erase;
use fasti_policy::{OutcomeKind, PolicyEvent, published_fields};
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::{CALENDAR, Network, WEBHOOK, only, payload, update};

const CALLBACK: &str = r#"{"format":"plain"}"#;

/// The platform has published a budget of 1, and the core has raised it to 2.
fn outdated(mut network: Network) -> Network {
    network.send_record(json!({"budget": 1}));
    network.run([]);
    network.run([update(json!({"budget": 2}))]);
    network
}

fn publication(kind: &str, payload: Value) -> PolicyEvent {
    PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap()
}

fn values_key() -> Vec<u8> {
    [b"sent/", &Sha256::digest("policy-A")[..12], b"/values"].concat()
}

impl Network {
    /// Returns the fields that were not applied.
    fn send_record(&mut self, fields: Value) -> Vec<String> {
        let record = publication("policy_start", payload(fields));
        let outcomes = self.world.write(self.branch, record).unwrap().outcomes.into_iter();
        self.world.settle();
        let dropped = outcomes.filter(|field| field.outcome == OutcomeKind::NotApplied);
        dropped.map(|field| field.field).collect()
    }

    /// Without a first day, only the record of the sender's values shows that this is a resend.
    #[track_caller]
    fn assert_lone_budget_is_refused(&mut self, budget: i64) {
        let update = publication("policy_update", json!({"policy_id": "A", "budget": budget}));
        match self.world.ask(self.branch, update) {
            Err(CommandError::NeedsConfirmation(effects)) => {
                assert_eq!(effects.codes(), ["resend"]);
            }
            other => panic!("{other:?}"),
        }
    }

    fn budget_elsewhere(&mut self) -> Value {
        self.world.settle();
        let event = self.world.event(self.other, "policy-A").unwrap().event;
        published_fields(&event).unwrap()["budget"].clone()
    }

    /// Restores the branch from a backup that lacks these acts.
    fn restore_after(&mut self, acts: impl FnOnce(&mut Self)) {
        let backup = self.world.offices[&self.branch].disk.restored();
        acts(self);
        self.world.settle();
        self.world.restore(self.branch, backup);
        self.world.settle_for(30);
    }

    fn stored_values(&self) -> Option<Vec<u8>> {
        self.world.offices[&self.branch].disk.0.get(Table::Meta, &values_key()).unwrap()
    }
}

#[test]
fn an_outdated_sender_gets_the_policy_again_even_if_it_is_refused() {
    let mut network = outdated(Network::with(WEBHOOK, CALLBACK, Filter::default()));
    let correction = payload(json!({"budget": 2}));

    assert_eq!(network.send_record(json!({"budget": 1})), ["budget"]);
    let deliveries = network.run([]);
    assert_eq!(
        json!(Vec::from_iter(deliveries.iter().map(|one| &one.payload))),
        json!([correction])
    );

    network.assert_lone_budget_is_refused(1);
    assert_eq!(network.run([]).len(), 1);
    assert_eq!(network.budget_elsewhere(), 2);

    assert_eq!(network.send_record(json!({"budget": 2})), [""; 0]);
    assert_eq!(network.run([]), []);
}

#[test]
fn a_resend_reaches_neither_a_calendar_nor_a_filter_that_omits_the_policy() {
    let mut network = Network::with(WEBHOOK, CALLBACK, only("policy_cancel"));
    network.subscribe("calendar", CALENDAR, "{}", Filter::default());
    let mut network = outdated(network);

    assert_eq!(network.send_record(json!({"budget": 1})), ["budget"]);
    assert_eq!(network.run([]), []);
}

#[test]
fn a_system_that_answers_each_delivery_with_its_outdated_record_does_not_loop() {
    let mut network = outdated(Network::with(WEBHOOK, CALLBACK, Filter::default()));
    let has_stopped = (0..10).any(|_| {
        network.send_record(json!({"budget": 1}));
        network.run([]).is_empty()
    });
    assert!(has_stopped);
    assert_eq!(network.budget_elsewhere(), 2);
}

#[test]
fn a_senders_values_survive_a_restart_and_a_restore() {
    let mut network = outdated(Network::new());
    network.world.restart(network.branch);
    network.world.settle();
    network.assert_lone_budget_is_refused(1);

    let backup = network.world.offices[&network.branch].disk.restored();
    network.world.restore(network.branch, backup);
    network.world.settle_for(30);
    network.assert_lone_budget_is_refused(1);
}

#[test]
fn a_value_that_was_sent_after_the_backup_is_a_repeat_after_the_restore() {
    // If the core has set the budget first, the platform's record writes no entry.
    for is_set_by_core in [false, true] {
        for is_whole_record in [false, true] {
            let mut network = Network::new();
            network.send_record(json!({"budget": 1}));
            network.restore_after(|network| {
                if is_set_by_core {
                    network.run([update(json!({"budget": 3}))]);
                }
                network.send_record(json!({"budget": 3}));
                network.run([update(json!({"budget": 4}))]);
            });

            if is_whole_record {
                assert_eq!(network.send_record(json!({"budget": 3})), ["budget"]);
            } else {
                network.assert_lone_budget_is_refused(3);
            }
            assert_eq!(network.budget_elsewhere(), 4);
        }
    }
}

#[test]
fn a_resend_of_a_policy_that_the_backup_lacks_reverts_nothing() {
    let mut network = Network::new();
    network.restore_after(|network| {
        network.send_record(json!({"budget": 1}));
        network.run([update(json!({"budget": 2}))]);
    });

    assert_eq!(network.send_record(json!({"budget": 1})), ["budget"]);
    assert_eq!(network.budget_elsewhere(), 2);
}

#[test]
fn a_restored_node_applies_the_values_that_cannot_be_repeats() {
    // A new budget, and the one that the platform had replaced before the backup.
    for budget in [5, 1] {
        let mut network = Network::new();
        network.send_record(json!({"budget": 1}));
        network.send_record(json!({"budget": 2}));
        network.restore_after(|network| drop(network.run([update(json!({"budget": 3}))])));

        assert_eq!(network.send_record(json!({ "budget": budget })), [""; 0]);
        assert_eq!(network.budget_elsewhere(), budget);

        // The sender's last value is known again, so its return to an earlier one is an edit.
        assert_eq!(network.send_record(json!({"budget": 3})), [""; 0]);
        assert_eq!(network.budget_elsewhere(), 3);
    }
}

#[test]
fn the_first_resend_after_an_upgrade_reverts_nothing() {
    let mut network = outdated(Network::new());
    // Release 0.8 stored no values.
    let removal = Write { table: Table::Meta, key: values_key(), value: None };
    network.world.offices[&network.branch].disk.0.commit(&[removal]);
    network.world.restart(network.branch);
    network.world.settle();

    assert_eq!(network.send_record(json!({"budget": 1, "note": "New"})), ["budget"]);
    assert_eq!(network.budget_elsewhere(), 2);
    network.assert_lone_budget_is_refused(1);
}

#[test]
fn a_write_back_changes_its_senders_last_value() {
    let two_way = r#"{"format":"plain","two_way":true}"#;
    let mut network = Network::with(WEBHOOK, two_way, Filter::default());
    network.send_record(json!({"budget": 1}));
    let mut record = json!(network.run([]).remove(0).payload);
    record["budget"] = json!(3);
    network.world.ask(network.branch, publication("policy_update", record)).unwrap();
    network.world.settle();

    network.run([update(json!({"budget": 2}))]);
    network.assert_lone_budget_is_refused(3);
}

#[test]
fn an_erasure_removes_the_senders_values() {
    for keep in [false, true] {
        let mut network = outdated(Network::new());
        assert!(network.stored_values().is_some());

        network.run([Erase { uids: ["policy-A".into()].into(), keep }.into()]);
        network.world.settle_for(30);
        assert_eq!(network.stored_values(), None);
    }
}
