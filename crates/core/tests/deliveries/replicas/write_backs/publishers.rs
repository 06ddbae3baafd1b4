//! A publisher token's changes while another office's change is pending.

use fasti_base::error::{CommandError, Written};
use fasti_base::person::{Person, PersonRole};
use fasti_base::warning::WarningList as _;
use fasti_model::command::{Call, Command, Request as _};
use fasti_model::systems::Delivery;
use fasti_policy::PolicyEvent;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use super::{Network, TWO_WAY, WEBHOOK, approve, publish, update};

const DAY: &str = "2022-01-01";

pub(super) fn as_publisher(command: Command) -> Call {
    let person = Person::token("platform", PersonRole::Editor, true);
    Call::by(person, command)
}

/// The core's system holds an adopted policy with these amendments, and a change by another office is pending.
fn pending(amendments: Value, change: Command) -> (Network, Delivery) {
    let mut network = Network::new();
    network.branch = network.core;
    network.subscribe("platform", WEBHOOK, TWO_WAY, Filter::default());
    let fields = json!({"limit": 50, "cap": 1, "fasti:amendments": amendments});
    let base = network.deliveries_after([as_publisher(publish("policy_start", fields))]).remove(0);
    let [reply] = network.world.ask_at_once(network.other, [change]);
    reply.unwrap();
    network.run([]);
    (network, base)
}

#[test]
fn a_write_back_adopts_a_change_that_is_already_pending() {
    for amendments in [json!({}), json!({DAY: {"limit": 55}})] {
        for (kind, name, value) in [
            ("policy_update", "limit", json!(60)),
            ("policy_update", "start_date", json!("2020-05-01")),
            ("policy_cancel", "cap", json!(1)),
        ] {
            let (mut network, base) =
                pending(amendments.clone(), publish(kind, json!({ name: value })));
            let mut record = json!(base.payload);
            record[name] = value.clone();
            let calls = network.payloads_after([as_publisher(publish(kind, record))]);
            assert_eq!(calls[0][1][name], value);
            assert_eq!(calls[0][0] == "policy_cancel", kind == "policy_cancel");
            assert_eq!(network.disputed(), json!([]));
        }
    }
}

#[test]
fn a_correction_leaves_a_pending_amendment_alone() {
    let amend = update(json!({"fasti:amendments": {DAY: {"limit": 99}}}));
    let (mut network, _) = pending(json!({}), amend);
    assert_eq!(
        network.payloads_after([as_publisher(update(json!({"limit": 55})))])[0][1]["limit"],
        55
    );
    assert_eq!(network.calls([approve()])[0][1]["limit"], 99);
    assert_eq!(network.stored()["limit"], 55);
}

#[test]
fn a_correction_stays_in_an_amendment_whose_removal_is_pending() {
    let remove = update(json!({"fasti:amendments": {DAY: null}}));
    let (mut network, _) = pending(json!({DAY: {"limit": 75}}), remove);
    network.deliveries_after([as_publisher(update(json!({"limit": 75, "cap": 2})))]);
    let stored = network.stored();
    assert_eq!(json!([stored["limit"], stored["cap"], stored["amendments"]]), json!([50, 2, {}]));

    assert_eq!(
        network.payloads_after([as_publisher(update(json!({"limit": 80})))])[0][1]["limit"],
        80
    );
    let stored = network.stored();
    assert_eq!(json!([stored["limit"], stored["amendments"]]), json!([50, {DAY: {"limit": 80}}]));
}

fn send(network: &mut Network, fields: Value) -> Result<Written, CommandError> {
    let reply = network.world.call(network.core, as_publisher(update(fields)));
    PolicyEvent::from_reply(reply)
}

#[test]
fn responses_tell_pending_changes_from_adopted_ones() {
    let amend = |fields: Value| json!({"fasti:amendments": {"2090-01-01": fields}});
    let overrides =
        r#"the amendment from 2090-01-01 overrides this change to "limit" from that day on"#;
    let (mut network, _) = pending(json!({}), update(amend(json!({"limit": 99}))));
    let warnings = send(&mut network, json!({"limit": 55})).unwrap().warnings.texts();
    assert_eq!(warnings[0], format!("if the pending changes are approved, {overrides}"));

    let (mut network, _) =
        pending(json!({"2090-01-01": {"limit": 99}}), update(amend(Value::Null)));
    assert_eq!(send(&mut network, json!({"limit": 55})).unwrap().warnings.texts()[0], overrides);
    assert_eq!(send(&mut network, amend(Value::Null)).unwrap().warnings.texts(), [""; 0]);

    let (mut network, _) = pending(json!({}), update(json!({"end_date": "2030-01-01"})));
    let error = send(&mut network, json!({"start_date": "2031-01-01"})).unwrap_err();
    assert!(error.to_string().contains("pending change"), "{error}");
}

#[test]
fn a_retry_of_an_adopted_write_back_is_not_pending() {
    let (mut network, base) = pending(json!({}), update(json!({"cap": 2})));
    let mut record = json!(base.payload);
    record["limit"] = json!(60);
    for _ in 0..2 {
        assert!(!send(&mut network, record.clone()).unwrap().pending);
    }
}
