//! The sender's time, and the outcome of each change.

use fasti_base::disk::{Disk as _, Table};
use fasti_base::error::Written;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{Erase, Outcome};
use fasti_model::systems::Delivery;
use fasti_policy::PolicyEvent;
use jiff::Timestamp;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::{Network, approve, delivered, publish, update};

pub(super) const HOUR: i64 = 3_600_000;

impl Network {
    pub(super) fn now(&self) -> i64 {
        self.world.wall()
    }

    /// Publishes at the branch, with a time in milliseconds.
    pub(super) fn send_at(
        &mut self,
        time: i64,
        kind: &str,
        mut payload: Value,
    ) -> Outcome<Written> {
        payload["policy_id"] = json!("A");
        let time = Timestamp::from_millisecond(time).unwrap().to_string();
        let event = PolicyEvent::from_json(json!({"type": kind, "payload": payload, "time": time}));
        self.world.write(self.branch, event.unwrap()).unwrap()
    }

    pub(super) fn write_back_at(
        &mut self,
        time: i64,
        base: &Delivery,
        changes: Value,
    ) -> Outcome<Written> {
        let mut record = base.payload.clone().unwrap();
        record.extend(changes.as_object().unwrap().clone());
        self.send_at(time, &base.kind, record.into())
    }
}

pub(super) fn outcomes(result: &Outcome<Written>) -> Value {
    result.outcomes.iter().map(|one| (one.field.clone(), json!(one.outcome))).collect()
}

/// The expected result is that of the same publications in order, without times.
#[test]
fn every_order_of_arrival_gives_the_result_of_the_senders_order() {
    let histories = [
        [
            ("policy_start", json!({"start_date": "2020-05-01", "budget": 2, "note": "a"})),
            ("policy_cancel", json!({})),
            ("policy_update", json!({"budget": 1, "title": "Trips"})),
        ],
        [
            ("policy_cancel", json!({"note": "a"})),
            ("policy_end", json!({"end_date": "2023-01-01", "limits": {"meals": 7, "taxi": 1}})),
            ("policy_start", json!({"start_date": "2020-06-01", "end_date": "", "limits": null})),
        ],
        [
            ("policy_update", json!({"budget": 5, "fasti:from": "2090-01-01"})),
            (
                "policy_update",
                json!({"fasti:amendments": {"2090-01-01": {"budget": 6}}, "note": "a"}),
            ),
            (
                "policy_update",
                json!({"note": null, "fasti:amendments": {"2091-01-01": {"cap": 1}}}),
            ),
        ],
    ];
    let first = json!({"budget": 1, "limits": {"meals": 5}});
    for history in histories {
        let (mut network, _) = delivered(first.clone());
        for (kind, mut payload) in history.clone() {
            payload["policy_id"] = json!("A");
            let event = PolicyEvent::from_json(json!({"type": kind, "payload": payload}));
            network.world.ask(network.branch, event.unwrap()).unwrap();
        }
        let expected = network.stored();
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            let (mut network, _) = delivered(first.clone());
            let start = network.now();
            network.world.pass(3 * HOUR);
            for index in order {
                let (kind, payload) = history[index].clone();
                let result = network.send_at(start + index as i64 * HOUR, kind, payload);
                let has_lost = outcomes(&result).to_string().contains("not_applied");
                assert_eq!(
                    result.answer.warnings.texts().concat().contains("later time"),
                    has_lost
                );
                network.world.restart(network.branch);
            }
            assert_eq!(network.stored(), expected, "{order:?} of {history:?}");
        }
    }
}

#[test]
fn a_late_publication_reaches_neither_an_amendment_nor_a_day_that_a_later_one_set() {
    let (mut network, _) = delivered(json!({"limit": 50}));
    let later = json!({"limit": 60, "fasti:from": "2022-01-01", "end_date": "2090-01-01"});
    let start = network.now();
    network.world.pass(2 * HOUR);
    network.send_at(start + HOUR, "policy_update", later);
    let (before, entries) = (network.stored(), network.world.status(network.branch).entries);
    let result =
        network.send_at(start, "policy_update", json!({"limit": 55, "start_date": "2091-01-01"}));
    assert_eq!(outcomes(&result), json!({"limit": "not_applied", "start_date": "not_applied"}));
    assert_eq!(network.world.status(network.branch).entries, entries);
    assert_eq!(network.stored(), before);
}

#[test]
fn a_write_backs_future_time_counts_as_now_and_no_time_always_applies() {
    let (mut network, base) = delivered(json!({}));
    let early = network.write_back_at(network.now() + 1000 * HOUR, &base, json!({"budget": 1}));
    assert_eq!(early.answer.warnings.codes(), ["sender_fault"]);
    assert_eq!(network.stored()["budget"], 1);
    network.world.pass(1000);
    network.send_at(network.now(), "policy_update", json!({"budget": 2}));
    assert_eq!(network.stored()["budget"], 2);
    let untimed = json!({"type": "policy_update", "payload": {"policy_id": "A", "budget": 3}});
    network.world.ask(network.branch, PolicyEvent::from_json(untimed).unwrap()).unwrap();
    assert_eq!(network.stored()["budget"], 3);
}

#[test]
fn the_newer_of_a_write_back_and_a_change_in_fasti_wins() {
    let listed = |limit: u32| json!({"2090-03-01": {"limit": limit}});
    for (name, path, [old, theirs, ours]) in [
        ("budget", "budget", [json!(1), json!(2), json!(3)]),
        ("budget", "budget", [json!(1), Value::Null, json!(3)]),
        ("limits", "limits/a", [1, 2, 3].map(|limit| json!({"a": limit}))),
        ("description", "description", ["Old", "Theirs", "Ours"].map(Value::from)),
        ("end_date", "end_date", ["2090-01-01", "2091-01-01", "2092-01-01"].map(Value::from)),
        ("fasti:amendments", "fasti:amendments/2090-03-01/limit", [1, 2, 3].map(listed)),
    ] {
        for (offset, outcome, winner) in
            [(-HOUR, "not_applied", &theirs), (HOUR, "conflict", &ours)]
        {
            let (mut network, base) = delivered(json!({ name: old }));
            network.world.pass(2 * HOUR);
            let edited = network.now() + offset;
            network.run([update(json!({ name: theirs }))]);
            network.world.pass(2 * HOUR);
            let result = network.write_back_at(edited, &base, json!({ name: ours, "note": "a" }));
            assert_eq!(outcomes(&result), json!({ path: outcome, "note": "applied" }));
            assert!(!result.answer.warnings.is_empty());
            assert_eq!(network.stored()[name.trim_start_matches("fasti:")], *winner, "{name}");
            // The record keeps its value until the next delivery, and that is no new edit.
            network.write_back_at(network.now(), &base, json!({ name: ours, "note": "b" }));
            assert_eq!(network.stored()[name.trim_start_matches("fasti:")], *winner, "{name}");
        }
    }
}

#[test]
fn a_losing_write_back_writes_nothing_and_gets_the_newer_version() {
    let (mut network, base) = delivered(json!({"end_date": "2090-12-31"}));
    network.world.pass(2 * HOUR);
    network.run([update(json!({"end_date": "2090-04-01"}))]);
    let (before, edited) = (network.stored(), network.now() - HOUR);
    // The system retries, because it lost the first response.
    for _ in 0..2 {
        let result = network.write_back_at(edited, &base, json!({"start_date": "2090-06-01"}));
        assert_eq!(outcomes(&result)["start_date"], "not_applied");
    }
    assert_eq!(json!(network.run([]).remove(0).payload)["end_date"], "2090-04-01");
    assert_eq!(json!([network.stored(), network.disputed()]), json!([before, []]));
}

#[test]
fn a_change_that_arrived_late_counts_from_its_senders_time() {
    let (mut network, base) = delivered(json!({"budget": 1}));
    network.world.pass(3 * HOUR);
    let now = network.now();
    network.send_at(now - 2 * HOUR, "policy_update", json!({"budget": 2}));
    let result = network.write_back_at(now - HOUR, &base, json!({"budget": 3}));
    assert_eq!(outcomes(&result), json!({"budget": "conflict"}));
    // An earlier state of the same record arrives last.
    let result = network.write_back_at(now - HOUR - 1, &base, json!({"budget": 4}));
    assert_eq!(outcomes(&result), json!({"budget": "not_applied"}));
    assert_eq!(network.stored()["budget"], 3);
}

#[test]
fn a_deliverys_own_time_counts_as_none() {
    let (mut network, base) = delivered(json!({"budget": 1}));
    network.world.pass(HOUR);
    network.run([update(json!({"budget": 2}))]);
    let result = network.write_back_at(base.made, &base, json!({"budget": 3}));
    assert_eq!(outcomes(&result), json!({"budget": "conflict"}));
}

#[test]
fn a_write_back_states_an_outcome_for_each_change_and_none_for_another_spelling() {
    let fields = json!({"text": "a\nb", "dos": "a\r\nb", "flag": true, "off": false, "sum": 12000, "cap": 1});
    let (mut network, _) = delivered(fields);
    let base = network.run([approve()]).remove(0);
    network.world.pass(HOUR);
    let mut record =
        json!({"text": "a\r\nb", "dos": "a\nb", "flag": 1, "off": 0, "sum": 12000.0, "unused": ""});
    let echo = network.write_back_at(network.now(), &base, record.clone());
    assert_eq!((outcomes(&echo), echo.answer.pending), (json!({}), false));
    (record["cap"], record["title"]) = (json!(2), Value::Null);
    let result = network.write_back_at(network.now(), &base, record);
    assert_eq!(outcomes(&result), json!({"cap": "pending", "title": "not_applied"}));
}

#[test]
fn an_edit_does_not_overtake_its_later_reversal() {
    let (mut network, base) = delivered(json!({"budget": 1}));
    network.world.pass(2 * HOUR);
    network.write_back_at(network.now(), &base, json!({"budget": 1}));
    let result = network.write_back_at(network.now() - HOUR, &base, json!({"budget": 2}));
    assert_eq!(outcomes(&result), json!({"budget": "not_applied"}));
    assert_eq!(network.stored()["budget"], 1);
}

#[test]
fn a_write_back_does_not_reinstate_a_policy_that_was_canceled_again_after_it() {
    let (mut network, _) = delivered(json!({}));
    let canceled = network.run([publish("policy_cancel", json!({}))]).remove(0);
    network.world.pass(2 * HOUR);
    for kind in ["policy_start", "policy_cancel"] {
        network.run([publish(kind, json!({}))]);
    }
    let result = network.send_at(network.now() - HOUR, "policy_start", json!(canceled.payload));
    assert_eq!(outcomes(&result), json!({"fasti:status": "not_applied"}));
    assert_eq!(network.stored()["status"], "cancelled");
}

#[test]
fn only_the_changed_fields_of_a_whole_record_are_pending() {
    let (mut network, _) = delivered(json!({"budget": 1, "cap": 1}));
    network.run([approve()]);
    let result = network.send_at(
        network.now(),
        "policy_start",
        json!({"start_date": "2020-04-01", "budget": 2, "cap": 1}),
    );
    let expected = json!({"budget": "pending", "cap": "applied", "start_date": "applied", "fasti:status": "applied"});
    assert_eq!(outcomes(&result), expected);
}

#[test]
fn erasing_a_policy_removes_its_times() {
    let (mut network, _) = delivered(json!({}));
    network.send_at(0, "policy_update", json!({"budget": 1}));
    let has_times = |network: &Network| {
        let disk = &network.world.offices[&network.branch].disk.0;
        disk.get(Table::Meta, &[b"sent/", &Sha256::digest("policy-A")[..12]].concat())
            .unwrap()
            .is_some()
    };
    assert!(has_times(&network));
    network.world.settle();
    network.run([Erase { uids: ["policy-A".into()].into(), keep: false }.into()]);
    network.world.settle_for(30);
    assert!(!has_times(&network));
}

#[test]
fn the_later_of_two_queued_edits_of_one_base_wins_without_a_conflict() {
    let texts = ["Pay 5. Ask HR.", "Pay 6. Ask HR.", "Pay 5. Ask IT."].map(Value::from);
    for (name, [old, first, second]) in [
        ("start_date", ["2020-04-01", "2020-05-01", "2020-04-01"].map(Value::from)),
        ("start_date", ["2020-04-01", "2020-05-01", "2020-06-01"].map(Value::from)),
        ("end_date", [Value::Null, json!("2090-01-01"), Value::Null]),
        ("description", texts),
    ] {
        for order in [[0, 1], [1, 0]] {
            let (mut network, base) = delivered(json!({ name: old }));
            network.world.pass(3 * HOUR);
            let edits = [(network.now() - 2 * HOUR, &first), (network.now() - HOUR, &second)];
            for (time, value) in order.map(|nth| edits[nth]) {
                network.write_back_at(time, &base, json!({ name: value }));
                // The system confirms the result before it sends the other edit.
                network.run([]);
            }
            assert_eq!(json!([network.stored()[name], network.disputed()]), json!([second, []]));
        }
    }
}

#[test]
fn a_clerks_second_edit_still_conflicts_with_a_colleagues() {
    let (mut network, base) = delivered(json!({"budget": 1}));
    network.world.pass(HOUR);
    network.write_back_at(network.now(), &base, json!({"budget": 2}));
    network.run([]);
    network.run([update(json!({"budget": 3}))]);
    network.write_back_at(network.now(), &base, json!({"budget": 1}));
    assert_eq!(network.disputed(), json!([[1, 3]]));
}
