//! Systems that publish the records that they were delivered.

mod delays;
mod forms;
mod lost;
mod publishers;
mod stale;
mod times;

use fasti_base::error::{CommandError, Written};
use fasti_base::warning::WarningList as _;
use fasti_model::command::{Erase, Resolve, SyncLoops};
use fasti_model::systems::Delivery;
use fasti_policy::{PolicyEvent, published_amendments, published_fields};
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use super::{Network, WEBHOOK, approve, publish, reject, revoke, supersede, update};
use crate::common::records::{heal, isolate, stores};

const TWO_WAY: &str = r#"{"format":"plain","effective":true,"two_way":true}"#;

/// A network with policy A, and its first delivery.
fn delivered(fields: Value) -> (Network, Delivery) {
    let mut network = Network::with(WEBHOOK, TWO_WAY, Filter::default());
    let delivery = network.run([publish("policy_start", fields)]).remove(0);
    (network, delivery)
}

impl Network {
    fn send(
        &mut self,
        kind: &str,
        base: &Delivery,
        changes: Value,
    ) -> Result<Written, CommandError> {
        let mut record = base.payload.clone().unwrap();
        record.extend(changes.as_object().unwrap().clone());
        let event = PolicyEvent::from_json(json!({"type": kind, "payload": record}))?;
        self.world.ask(self.branch, event)
    }

    fn write_back(&mut self, base: &Delivery, changes: Value) -> Written {
        self.send(&base.kind, base, changes).unwrap()
    }

    /// The working copy's original terms, amendments and status at the third office.
    fn stored(&mut self) -> Value {
        self.world.settle();
        let event = self.world.event(self.other, "policy-A").unwrap().event;
        let mut fields = json!(published_fields(&event));
        fields["amendments"] = published_amendments(&event).into();
        fields["status"] = event["status"].clone();
        fields
    }

    /// The values of each conflict at the third office.
    fn disputed(&mut self) -> Value {
        self.world.settle();
        let conflicts = self.world.conflicts(self.other).into_iter();
        conflicts
            .map(|one| Value::from_iter(one.values.into_iter().map(|side| side.value)))
            .collect()
    }

    fn keep(&mut self, keep: Value) {
        let conflict = self.world.conflicts(self.other).remove(0).id;
        self.world.ask(self.other, Resolve { conflict, keep }).unwrap();
        assert_eq!(self.disputed(), json!([]));
    }
}

#[test]
fn an_echo_of_any_delivery_writes_nothing() {
    let fields = json!({"budget": 12000, "note": null, "end_date": "", "limits": {"meals": [5.0]}});
    let (mut network, first) = delivered(fields);
    let mut all = vec![first];
    all.extend(network.run([publish("policy_cancel", json!({}))]));
    network.write_back(&all[0], json!({"budget": 12000.0, "end_date": null, "unused": null}));
    assert_eq!(network.stored()["status"], "cancelled");
    all.extend(network.run([publish("policy_start", json!({"budget": 1}))]));
    all.extend(network.run([update(json!({"fasti:offices": ["Core"]}))]));
    all.extend(network.run([update(json!({"fasti:offices": null}))]));
    all.extend(network.approve_all());
    all.extend(network.run([revoke()]));
    all.extend(network.approve_all());
    all.extend(network.run(supersede("2090-07-01")));
    network.world.settle();
    let entries = network.world.status(network.branch).entries;
    for delivery in all.iter().filter(|delivery| delivery.payload.is_some()) {
        assert_eq!(network.write_back(delivery, json!({})).warnings.texts(), [""; 0]);
    }
    assert_eq!(network.run([]), []);
    assert_eq!(network.world.status(network.branch).entries, entries);
}

#[test]
fn a_cleared_last_day_is_delivered_as_null_and_returns_as_no_edit() {
    let clears: [fn(&mut Network, &Delivery); 3] = [
        |network, _| network.write([update(json!({"end_date": ""}))]),
        |network, base| drop(network.write_back(base, json!({"end_date": ""}))),
        |network, base| drop(network.write_back(base, json!({"end_date": null}))),
    ];
    for clear in clears {
        let (mut network, base) = delivered(json!({"end_date": "2090-12-31"}));
        clear(&mut network, &base);
        let cleared = network.run([]).pop().unwrap();
        assert_eq!(cleared.payload.as_ref().unwrap().get("end_date"), Some(&Value::Null));
        assert_eq!(cleared.policy.as_ref().unwrap().get("end_date"), None);

        network.run([update(json!({"end_date": "2091-12-31"}))]);
        for spelling in [Value::Null, json!("")] {
            network.write_back(&cleared, json!({"end_date": spelling}));
            assert_eq!(network.stored()["end_date"], "2091-12-31");
        }
    }
}

#[test]
fn a_stale_record_changes_only_what_the_system_edited() {
    let (mut network, base) = delivered(json!({"budget": 1, "limits": {"meals": 5, "taxi": 5}}));
    network.run([update(json!({"budget": 2, "limits": {"meals": 6}}))]);
    network
        .write_back(&base, json!({"start_date": "2020-05-01", "limits": {"meals": 5, "taxi": 7}}));
    let stored = network.stored();
    assert_eq!(
        json!([stored["start_date"], stored["budget"], stored["limits"], stored["fasti:base"]]),
        json!(["2020-05-01", 2, {"meals": 6, "taxi": 7}, null])
    );
    assert_eq!(network.disputed(), json!([]));
    assert_eq!(network.run([]).len(), 1);
}

#[test]
fn a_collision_goes_to_the_write_back_and_every_office_keeps_the_other_value() {
    for (name, [old, theirs, ours]) in [
        ("budget", [json!(1), json!(2), json!(3)]),
        ("budget", [json!(1), json!(2), Value::Null]),
        ("description", ["Old", "Theirs", "Ours"].map(Value::from)),
        ("start_date", ["2020-04-01", "2020-05-01", "2020-06-01"].map(Value::from)),
        ("end_date", [json!("2090-01-01"), json!("2091-01-01"), Value::Null]),
    ] {
        for keep in [&theirs, &ours] {
            let (mut network, base) = delivered(json!({ name: old }));
            network.write([update(json!({ name: theirs }))]);
            // Its node's clock is behind.
            network.world.pass(-60_000);
            let written = network.write_back(&base, json!({ name: ours }));
            assert!(written.warnings.texts().concat().contains("conflict"), "{written:?}");
            assert_eq!(network.stored()[name], ours);
            network.world.offices[&network.other].disk.fold_anew();
            network.world.restart(network.other);
            assert_eq!(network.disputed(), json!([[ours, theirs]]));
            assert_eq!(network.world.conflicts(network.core)[0].values[1].office, network.core);
            network.keep(keep.clone());
            assert_eq!(network.stored()[name], *keep);
        }
    }
}

#[test]
fn crossed_days_go_to_the_write_back() {
    let (mut network, base) = delivered(json!({"end_date": "2090-12-31"}));
    network.write([update(json!({"end_date": "2090-04-01"}))]);
    network.write_back(&base, json!({"start_date": "2090-06-01"}));
    assert_eq!(network.stored()["start_date"], "2090-06-01");
    assert_eq!(network.disputed(), json!([["2090-12-31", "2090-04-01"]]));
}

#[test]
fn a_second_write_back_is_compared_with_the_first() {
    let (mut network, base) = delivered(json!({"budget": 1}));
    for budget in [2, 1, 3] {
        network.write_back(&base, json!({ "budget": budget }));
        assert_eq!(network.stored()["budget"], budget);
    }
    network.write([update(json!({"budget": 4}))]);
    let backup = network.world.offices[&network.branch].disk.restored();
    network.world.restore(network.branch, backup);
    network.world.settle();
    network.write_back(&base, json!({"budget": 3}));
    assert_eq!(json!([network.stored()["budget"], network.disputed()]), json!([4, []]));
    network.write_back(&base, json!({"budget": 5}));
    network.write_back(&base, json!({"budget": 6}));
    assert_eq!(network.disputed(), json!([[6, 5, 4]]));
}

#[test]
fn only_a_changed_type_cancels_or_reinstates() {
    let (mut network, _) = delivered(json!({}));
    let running = network.run([update(json!({"budget": 1}))]).remove(0);
    let canceled = network.run([publish("policy_cancel", json!({}))]).remove(0);
    for (kind, base, status) in [
        ("policy_start", &running, "cancelled"),
        ("policy_start", &canceled, "confirmed"),
        ("policy_cancel", &running, "cancelled"),
    ] {
        network.send(kind, base, json!({})).unwrap();
        assert_eq!(network.stored()["status"], status);
    }
}

#[test]
fn reinstating_a_revoked_policy_is_pending_and_redelivers_the_cancellation() {
    let (mut network, _) = delivered(json!({}));
    network.run([approve()]);
    let revoked = network.run([revoke()]).remove(0);
    assert!(network.send("policy_start", &revoked, json!({})).unwrap().pending);
    assert_eq!(network.run([]).remove(0).kind, "policy_cancel");
}

#[test]
fn a_difference_that_is_not_written_gets_a_warning_and_a_delivery() {
    for (kind, changes, expected) in [
        ("policy_update", json!({"start_date": null}), "cannot be cleared"),
        ("policy_update", json!({"title": null}), "cannot be cleared"),
        ("policy_update", json!({"limits": {}}), "omits"),
        ("policy_update", json!({"limits": {"meals": {"lunch": 1}}}), "omits"),
        ("policy_end", json!({}), "no end_date"),
    ] {
        let (mut network, base) =
            delivered(json!({"title": "Travel", "limits": {"meals": {"lunch": 1, "dinner": 2}}}));
        let before = network.stored();
        let warning = network.send(kind, &base, changes).unwrap().warnings.texts().concat();
        assert!(warning.contains(expected), "{expected}: {warning}");
        assert_eq!(network.run([]).len(), 1, "{expected}");
        assert_eq!(network.stored(), before);
    }
}

#[test]
fn clearing_a_successors_end_gets_a_warning() {
    let (mut network, _) = delivered(json!({}));
    network.run([approve()]);
    let all = network.run(supersede("2090-07-01"));
    let base = all.iter().rfind(|delivery| delivery.uid == "policy-A").unwrap();
    let warning = network.write_back(base, json!({"end_date": null})).warnings.texts().concat();
    assert!(warning.contains("successor"), "{warning}");
    assert_eq!(network.run([]).len(), 1);
}

#[test]
fn edited_amendments_beside_the_payload_get_a_warning_and_a_delivery() {
    let (mut network, _) = delivered(json!({"rate": 1}));
    let all = network.run([update(json!({"rate": 50, "fasti:from": "2090-01-01"}))]);
    let base = all.iter().find(|delivery| delivery.uid == "policy-A").unwrap();
    for (rate, expected) in [(50, 0), (60, 1)] {
        let body = json!({
            "type": base.kind, "payload": base.payload, "event": base.event,
            "amendments": {"2090-01-01": {"title": "Travel", "rate": rate}},
        });
        let request = PolicyEvent::from_json(body).unwrap();
        let written = network.world.ask(network.branch, request).unwrap();
        assert_eq!([written.warnings.len(), network.run([]).len()], [expected; 2]);
    }
}

#[test]
fn a_pending_change_gets_the_approved_version_back_without_looping() {
    let (mut network, _) = delivered(json!({"budget": 1}));
    let mut base = network.run([approve()]).remove(0);
    for _ in 0..5 {
        assert!(network.write_back(&base, json!({"budget": 2})).pending);
        assert_eq!(network.world.status(network.branch).deliveries.pending, 1);
        [base] = <[Delivery; 1]>::try_from(network.run([])).unwrap();
        assert_eq!(json!([base.kind, json!(base.payload)["budget"]]), json!(["policy_update", 1]));
        network.write_back(&base, json!({}));
        assert_eq!(network.stored()["budget"], 2);
    }
    assert!(
        network.write_back(&base, json!({"budget": 2})).warnings.texts().concat().contains("loop")
    );
    assert_eq!(network.run([]), []);
    assert_eq!(network.world.status(network.branch).deliveries.pending, 1);
    assert_eq!(network.world.ask(network.branch, SyncLoops).unwrap(), ["A"]);
    assert_eq!(network.calls([approve()])[0][1]["budget"], 2);
}

#[test]
fn a_system_corrects_its_own_pending_value_without_a_conflict() {
    for (name, [old, first, second]) in [
        ("start_date", ["2020-04-01", "2020-05-01", "2020-06-01"].map(Value::from)),
        ("budget", [1, 2, 3].map(Value::from)),
        ("description", ["Pay 5.", "Pay 6.", "Pay 7."].map(Value::from)),
    ] {
        let (mut network, _) = delivered(json!({ name: old }));
        let base = network.run([approve()]).remove(0);
        network.write_back(&base, json!({ name: first }));
        let base = network.run([]).remove(0);
        let warnings = network.write_back(&base, json!({ name: second })).warnings.texts().concat();
        assert!(warnings.contains("same system") && !warnings.contains("conflict"), "{warnings}");
        assert_eq!(network.stored()[name], second);
        let base = network.approve_all().pop().unwrap();
        assert_eq!(network.disputed(), json!([]));

        // The same token's publication need not come from the system.
        network.world.ask_at_once(network.branch, [update(json!({ name: old }))])[0]
            .as_ref()
            .unwrap();
        let warnings = network.write_back(&base, json!({ name: first })).warnings.texts().concat();
        assert!(warnings.contains("conflict"), "{warnings}");
    }
}

/// The system lost the first response, and stores its record unless the second one has `pending`.
#[test]
fn a_retry_reports_a_pending_change_and_is_corrected_after_its_rejection() {
    let (mut network, _) = delivered(json!({"budget": 1}));
    let base = network.run([approve()]).remove(0);
    for _ in 0..2 {
        assert!(network.write_back(&base, json!({"budget": 2})).pending);
        let correction = network.run([]).remove(0);
        assert!(!network.write_back(&correction, json!({})).pending);
    }
    network.run([reject()]);
    assert!(!network.write_back(&base, json!({"budget": 2})).pending);
    assert_eq!(network.calls([])[0][1]["budget"], 1);
    assert_eq!(network.stored()["budget"], 1);
}

#[test]
fn an_amendment_after_the_last_day_warns_that_systems_receive_it() {
    let amend = json!({"fasti:amendments": {"2031-01-01": {"budget": 2}}});
    let end = json!({"end_date": "2030-12-31"});
    for [first, second] in [[&amend, &end], [&end, &amend]] {
        let (mut network, base) = delivered(first.clone());
        let warnings = network.write_back(&base, second.clone()).warnings.texts().concat();
        assert!(warnings.contains("from 2031-01-01 binds no office"), "{warnings}");
    }
}

#[test]
fn each_field_goes_to_the_period_that_supplied_it() {
    let amend = |all: Value| update(json!({ "fasti:amendments": all }));
    let (mut network, _) = delivered(json!({"rate": 1, "cap": 1}));
    // The world starts on November 14, 2023.
    let all = network.run([amend(json!({"2022-01-01": {"rate": 2}, "2023-11-16": {"rate": 3}}))]);
    let base = all.iter().find(|delivery| delivery.uid == "policy-A").unwrap();
    network.world.sleep(3 * 86_400);
    network.run([amend(json!({"2022-01-01": {"cap": 2}}))]);
    network.write_back(base, json!({"rate": 20, "cap": 10}));
    let stored = network.stored();
    assert_eq!(
        json!([stored["rate"], stored["cap"], stored["amendments"], network.disputed()]),
        json!([1, 10, {"2022-01-01": {"rate": 20, "cap": 2}, "2023-11-16": {"rate": 3}}, []])
    );

    network.write_back(base, json!({"rate": 20, "cap": 11, "fasti:from": "2090-01-01"}));
    assert_eq!(network.stored()["amendments"]["2090-01-01"], json!({"cap": 11}));
    network.write([amend(json!({"2022-01-01": {"rate": 21}}))]);
    network.write_back(base, json!({"rate": 22, "cap": 11}));
    assert_eq!(network.disputed(), json!([[22, 21]]));
    network.write([amend(json!({"2022-01-01": null}))]);
    assert_eq!(network.disputed(), json!([]));
    network.write_back(base, json!({"rate": 23, "cap": 11}));
    let stored = network.stored();
    assert_eq!([&stored["rate"], &stored["amendments"]["2022-01-01"]["rate"]], [1, 23]);
}

#[test]
fn an_unknown_or_erased_base_changes_nothing() {
    let (mut network, base) = delivered(json!({"contact": "Kim Lee"}));
    network.run([update(json!({"contact": "Front desk"}))]);
    let before = network.stored();
    network.run([Erase { uids: ["policy-A".into()].into(), keep: true }.into()]);
    for (changes, expected) in [
        (json!({"fasti:base": "abc"}), "unknown base"),
        (json!({"fasti:base": 7}), "expected the string"),
        (json!({"policy_id": "B"}), "unknown base"),
        (json!({"budget": 1}), "erased"),
    ] {
        let error = network.send("policy_start", &base, changes).unwrap_err().to_string();
        assert!(error.contains("fasti:base") && error.contains(expected), "{error}");
    }
    assert_eq!(network.stored(), before);
    assert!(!stores(&network.world, network.branch, "Kim Lee"));
    let fresh = network.run([]).remove(0);
    network.write_back(&fresh, json!({"budget": 1}));
    assert_eq!(network.stored()["budget"], 1);
}

#[test]
fn a_dated_write_back_names_the_values_that_it_did_not_amend() {
    let (mut network, base) = delivered(json!({"limit": 50, "cap": 1}));
    let raise = |day: &str| json!({"limit": 60, "fasti:from": day});
    for _ in 0..2 {
        assert_eq!(network.write_back(&base, raise("2090-02-01")).warnings.texts(), [""; 0]);
    }
    let warning = network.write_back(&base, raise("2090-01-01")).warnings.texts().concat();
    assert!(
        warning.contains("not amended from 2090-01-01") && warning.contains("limit"),
        "{warning}"
    );

    let base = network.run([]).into_iter().find(|call| call.uid == "policy-A").unwrap();
    let warning = network
        .write_back(&base, json!({"cap": 2, "fasti:from": "2090-06-01"}))
        .warnings
        .texts()
        .concat();
    assert!(warning.contains("limit") && !warning.contains("cap"), "{warning}");
    assert_eq!(
        network.stored()["amendments"],
        json!({"2090-02-01": {"limit": 60}, "2090-06-01": {"cap": 2}})
    );
}

#[test]
fn the_newer_of_a_cleared_and_a_set_term_wins_and_the_other_is_a_conflict() {
    let sides = [json!("2090-02-02"), Value::Null];
    for name in ["review_day", "description", "fasti:implement_by"] {
        for (older, newer, keep) in [(0, 1, 0), (0, 1, 1), (1, 0, 0), (1, 0, 1)] {
            let (mut network, base) = delivered(json!({ name: "2090-01-01" }));
            isolate(&mut network.world, network.branch);
            network.write([update(json!({ name: sides[older] }))]);
            network.world.settle_for(2);
            network.write_back(&base, json!({ name: sides[newer] }));
            heal(&mut network.world);
            assert_eq!(json!(network.run([]).pop().unwrap().payload)[name], sides[newer]);
            // The result outlasts other edits and a restart.
            for budget in [1, 2] {
                network.write([update(json!({ "budget": budget }))]);
            }
            network.world.restart(network.other);
            assert_eq!(network.stored()[name], sides[newer], "{name}");
            assert_eq!(network.disputed(), json!([[sides[newer], sides[older]]]), "{name}");
            assert_eq!(network.world.conflicts(network.branch).len(), 1);
            network.keep(sides[keep].clone());
            assert_eq!(network.stored()[name], sides[keep], "{name}");
        }
    }
}

#[test]
fn a_write_back_removes_an_amendment_or_clears_a_field_in_it() {
    let (mut network, base) = delivered(json!({"limit": 50}));
    network.run([update(json!({"limit": 75, "fasti:from": "2090-03-01"}))]);
    let cleared = json!({"2090-03-01": {"limit": null}});
    network.write_back(&base, json!({"fasti:amendments": cleared}));
    assert_eq!(network.stored()["amendments"]["2090-03-01"].get("limit"), Some(&Value::Null));
    network.write_back(&base, json!({"fasti:amendments": {"2090-03-01": null}}));
    assert_eq!(network.stored()["amendments"].get("2090-03-01"), None);
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn an_undated_write_back_after_a_dated_one_warns_that_the_amendment_stays() {
    for limit in [50, 7] {
        let (mut network, base) = delivered(json!({"limit": 50}));
        network.write_back(&base, json!({"limit": 7, "fasti:from": "2090-03-01"}));
        let warning = network.write_back(&base, json!({"limit": limit})).warnings.texts().concat();
        assert!(warning.contains("amendment from 2090-03-01. It stays"), "{warning}");
        for changes in [json!({"fasti:amendments": {"2090-03-01": null}}), json!({})] {
            assert_eq!(network.write_back(&base, changes).warnings.texts(), [""; 0]);
        }
        let stored = network.stored();
        assert_eq!((&stored["limit"], stored["amendments"].get("2090-03-01")), (&json!(50), None));
    }
}

/// A network whose policy has the limit 50, and 60 from this day, and the delivery of that version.
fn amended(day: &str) -> (Network, Delivery) {
    let (mut network, _) = delivered(json!({"limit": 50}));
    let all = network.run([update(json!({"fasti:amendments": {day: {"limit": 60, "cap": null}}}))]);
    (network, all.into_iter().find(|delivery| delivery.uid == "policy-A").unwrap())
}

fn listed(fields: &Value) -> Value {
    json!({"fasti:amendments": {"2090-03-01": fields}})
}

#[test]
fn stale_amendments_change_only_what_the_system_edited() {
    let (mut network, base) = amended("2090-03-01");
    network.run([update(listed(&json!({"limit": 70, "cap": 1})))]);
    network.write_back(&base, json!({"fasti:amendments": published_amendments(&base.event)}));
    for note in ["a", "b"] {
        let fields = json!({"limit": 60, "cap": null, "note": note});
        assert_eq!(network.write_back(&base, listed(&fields)).warnings.texts(), [""; 0]);
        network.world.restart(network.branch);
    }
    let expected = json!({"limit": 70, "cap": 1, "note": "b"});
    assert_eq!(network.stored()["amendments"]["2090-03-01"], expected);
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn a_collision_in_an_amendment_is_a_conflict() {
    for changes in [listed(&json!({"limit": 80})), json!({"limit": 80, "fasti:from": "2090-03-01"})]
    {
        let (mut network, base) = amended("2090-03-01");
        network.run([update(listed(&json!({"limit": 70})))]);
        assert!(network.write_back(&base, changes).warnings.texts().concat().contains("conflict"));
        assert_eq!(network.disputed(), json!([[80, 70]]));
        network.keep(json!(70));
        assert_eq!(network.stored()["amendments"]["2090-03-01"]["limit"], 70);
    }
}

#[test]
fn removing_an_amendment_warns_only_if_it_changed_since_the_base() {
    for limit in [60, 70] {
        let (mut network, base) = amended("2090-03-01");
        network.run([update(json!({"fasti:amendments": {"2090-03-01": {"limit": limit}}}))]);
        let warnings = network.write_back(&base, listed(&Value::Null)).warnings.texts().concat();
        assert_eq!(warnings.contains("lacked"), limit == 70, "{warnings}");
        assert_eq!(network.stored()["amendments"], json!({}));
    }
}

#[test]
fn an_edit_of_a_removed_amendment_conflicts_with_the_removal() {
    for (choice, expected) in
        [("remove", json!({})), ("keep", json!({"2022-01-01": {"limit": 90}}))]
    {
        let (mut network, base) = amended("2022-01-01");
        network.run([update(json!({"fasti:amendments": {"2022-01-01": null}}))]);
        for limit in [80, 90] {
            let written = network.write_back(&base, json!({"limit": limit}));
            assert!(written.warnings.texts().concat().contains("conflict"), "{written:?}");
        }
        network.world.settle();
        let conflicts = network.world.conflicts(network.other);
        let offices = Vec::from_iter(conflicts[0].values.iter().map(|side| side.office));
        assert!(offices.contains(&network.core) && offices.contains(&network.branch));
        network.keep(json!(choice));
        assert_eq!(network.stored()["amendments"], expected);
    }
}

#[test]
fn another_day_for_a_written_change_gets_a_warning_and_a_delivery() {
    for first in [json!({"limit": 7}), json!({"limit": 7, "fasti:from": "2090-03-01"})] {
        let (mut network, base) = delivered(json!({"limit": 50}));
        network.write_back(&base, first);
        network.run([]);
        let written = network.write_back(&base, json!({"limit": 7, "fasti:from": "2090-04-01"}));
        assert!(
            written.warnings.texts().concat().contains("not amended from 2090-04-01"),
            "{written:?}"
        );
        assert_eq!(network.run([]).len(), 1);
    }
}

#[test]
fn a_retried_change_to_an_amendment_writes_nothing() {
    let mut dated = listed(&json!({"limit": 60, "cap": null}));
    (dated["fasti:from"], dated["limit"]) = (json!("2090-03-01"), json!(90));
    for changes in [dated, listed(&json!({"limit": 90, "cap": null})), listed(&Value::Null)] {
        let (mut network, base) = amended("2090-03-01");
        network.write_back(&base, changes.clone());
        let written = network.stored();
        assert_eq!(network.write_back(&base, changes.clone()).warnings.texts(), [""; 0]);
        assert_eq!(network.stored(), written);
        network.run([update(listed(&json!({"limit": 88})))]);
        assert!(!network.write_back(&base, changes).warnings.texts().concat().contains("removed"));
        assert_eq!(network.stored()["amendments"]["2090-03-01"]["limit"], 88);
    }
}

#[test]
fn an_omitted_amendment_or_field_stays_with_a_warning_and_a_delivery() {
    let day = |day: &str| json!({day: {"limit": 60}});
    for list in [Value::Null, json!({}), day("2090-03-01"), day("2090-04-01")] {
        let (mut network, base) = amended("2090-03-01");
        let written = network.write_back(&base, json!({"fasti:amendments": list}));
        assert!(written.warnings.texts().concat().contains("omits"), "{list}: {written:?}");
        assert!(network.run([]).iter().any(|delivery| delivery.uid == "policy-A"));
        assert_eq!(network.stored()["amendments"]["2090-03-01"], json!({"limit": 60, "cap": null}));
    }
}

#[test]
fn a_correction_outlasts_the_removal_of_the_amendment_in_force() {
    let removal = json!({"fasti:amendments": {"2022-01-01": null}});
    let both = json!({"limit": 65, "fasti:amendments": {"2022-01-01": null}});
    for write_backs in [&[][..], &[&both], &[&removal, &both]] {
        let (mut network, base) = amended("2022-01-01");
        if write_backs.is_empty() {
            network.write([update(both.clone())]);
        }
        for changes in write_backs {
            network.write_back(&base, (*changes).clone());
        }
        let stored = network.stored();
        assert_eq!(
            json!([stored["limit"], stored["amendments"], network.disputed()]),
            json!([65, {}, []])
        );
    }
}

#[test]
fn two_values_for_one_period_are_refused() {
    let (mut network, base) = amended("2022-01-01");
    let changes = json!({"limit": 65, "fasti:amendments": {"2022-01-01": {"limit": 80}}});
    let error = network.send("policy_update", &base, changes).unwrap_err().to_string();
    assert!(error.contains("limit") && error.contains("2022-01-01"), "{error}");
}

#[test]
fn another_day_and_a_removal_move_an_amendment() {
    let (mut network, base) = delivered(json!({"limit": 50}));
    network.write_back(&base, json!({"limit": 90, "fasti:from": "2090-03-01"}));
    let moved =
        json!({"limit": 90, "fasti:from": "2090-10-01", "fasti:amendments": {"2090-03-01": null}});
    for _ in 0..2 {
        assert!(
            !network
                .write_back(&base, moved.clone())
                .warnings
                .texts()
                .concat()
                .contains("not amended")
        );
        assert_eq!(network.stored()["amendments"], json!({"2090-10-01": {"limit": 90}}));
    }
}
