//! Records that return to an earlier value, although nobody edited it.

use fasti_base::person::{Person, PersonRole};
use fasti_base::warning::WarningList as _;
use fasti_model::command::Call;
use fasti_policy::PolicyEvent;
use serde_json::json;

use super::{approve, delivered, update};

#[test]
fn a_restored_system_reverts_nothing() {
    let (mut network, backup) = delivered(json!({"budget": 1}));
    network.write_back(&backup, json!({"start_date": "2020-04-20"}));
    let newer = network.run([update(json!({"note": "New"}))]).pop().unwrap();
    network.write_back(&newer, json!({"budget": 5}));
    let warnings =
        network.write_back(&backup, json!({"end_date": "2090-12-01"})).warnings.texts().concat();
    assert!(warnings.contains("start_date") && warnings.contains("older"), "{warnings}");
    let stored = network.stored();
    assert_eq!(
        json!([stored["start_date"], stored["budget"], stored["end_date"]]),
        json!(["2020-04-20", 5, "2090-12-01"])
    );
}

#[test]
fn an_undo_in_a_replaced_record_keeps_both_values() {
    let (mut network, base) = delivered(json!({"budget": 1}));
    network.write_back(&base, json!({"budget": 2}));
    network.run([update(json!({"note": "New"}))]);
    let warnings = network.write_back(&base, json!({})).warnings.texts().concat();
    assert!(warnings.contains("own earlier change"), "{warnings}");
    assert_eq!(network.disputed(), json!([[1, 2]]));
}

#[test]
fn a_respelled_meeting_is_no_edit() {
    let meeting = |time: &str, duration: &str, rule: &str| json!({"fasti:meeting": {"time": time, "timeZone": "Etc/UTC", "duration": duration, "rule": rule}});
    let rule = "FREQ=WEEKLY;BYDAY=MO,TH";
    let (mut network, base) = delivered(meeting("09:00", "PT1H", rule));
    network.run([update(meeting("14:00", "PT1H", rule))]);
    let stored = network.stored();
    for (duration, rule) in [("PT60M", rule), ("PT1H0M0S", "FREQ=WEEKLY;INTERVAL=1;BYDAY=TH,MO")] {
        assert_eq!(
            network.write_back(&base, meeting("09:00", duration, rule)).warnings.texts(),
            [""; 0]
        );
        assert_eq!(network.stored(), stored);
    }
    network.write_back(&base, meeting("09:00", "PT61M", rule));
    assert_ne!(network.stored(), stored);
}

#[test]
fn a_correction_of_a_systems_own_pending_value_is_no_conflict() {
    // The node's token has no name.
    for name in ["", "crm"] {
        let (mut network, _) = delivered(json!({}));
        let mut base = network.run([approve()]).pop().unwrap();
        for day in ["2020-06-06", "2020-06-07"] {
            let mut record = base.payload.unwrap();
            record.insert("start_date".into(), json!(day));
            let event = PolicyEvent::from_json(json!({"type": "policy_update", "payload": record}))
                .unwrap();
            let person = Person { name: name.into(), role: PersonRole::Operator };
            network.world.call(network.branch, Call::by(person, event)).unwrap();
            base = network.run([]).pop().unwrap();
        }
        assert_eq!(network.stored()["start_date"], "2020-06-07");
        network.approve_all();
        assert_eq!(network.disputed(), json!([]), "{name:?}");
    }
}
