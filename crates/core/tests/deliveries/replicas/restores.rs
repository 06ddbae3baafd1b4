//! Systems whose node is restored from a backup that predates a policy.

use fasti_model::command::{CancelUnknown, Command, Erase, Replay, Replayed};
use fasti_model::systems::{Delivery, DeliveryState};
use fasti_policy::PolicyEvent;
use fasti_replication::notice::systems::Filter;
use serde_json::json;

use super::{
    CALENDAR, EFFECTIVE, Network, PLAIN, WEBHOOK, approve, approved, only, publish, start, update,
};

/// Delivers policy A and `changes` after a backup, and restores it. The node cannot know which of them arrived.
fn restored<const N: usize>(filter: Filter, changes: [Command; N]) -> (Network, Delivery) {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, filter);
    let backup = network.world.offices[&network.branch].disk.restored();
    let delivery = network.run([start(), approve()]).remove(0);
    network.run(changes);
    network.world.settle();
    network.world.restore(network.branch, backup);
    network.world.settle();
    (network, delivery)
}

#[test]
fn a_policy_that_dropped_the_office_is_canceled_but_drafts_and_others_policies_are_not() {
    for filter in [Filter::default(), approved()] {
        let changes = [
            update(json!({"fasti:offices": ["Core"]})),
            approve(),
            publish("policy_start", json!({"policy_id": "B", "fasti:offices": ["Core"]})),
            publish("policy_start", json!({"policy_id": "C", "fasti:review": "draft"})),
            publish(
                "policy_update",
                json!({"policy_id": "B", "fasti:from": "2090-01-01", "fasti:offices": ["Core"]}),
            ),
        ];
        let (mut network, _) = restored(filter, changes);
        let calls = Vec::from_iter(network.run([]).into_iter().map(|call| [call.uid, call.kind]));
        assert_eq!(calls, [["policy-A", "policy_cancel"]]);
        assert_eq!(network.run([update(json!({"budget": 1})), approve()]), []);
    }
}

#[test]
fn an_erased_policy_is_reported_and_a_replay_or_write_back_cancels_it() {
    for writes_back in [false, true] {
        let erase = Erase { uids: ["policy-A".into()].into(), keep: false };
        let (mut network, delivery) = restored(Filter::default(), [erase.into()]);
        let alarms = network.world.alarms(network.branch).concat();
        assert!(alarms.contains("created and erased after the backup: 1."), "{alarms}");
        let record =
            json!({"type": "policy_update", "payload": delivery.payload, "base": delivery.base});
        let write_back = PolicyEvent::from_json(record).unwrap();
        if writes_back {
            network.world.ask(network.branch, write_back.clone()).unwrap_err();
        } else {
            let replay = Replay { system: "crm".into(), what: Replayed::Event("policy-A".into()) };
            network.world.ask(network.branch, replay).unwrap();
        }
        let calls = network.calls([]);
        assert_eq!([&calls[0][0], &calls[0][1]["policy_id"]], ["policy_cancel", "A"]);
        network.world.ask(network.branch, write_back).unwrap_err();
        assert_eq!(network.run([]), []);
    }
}

/// The restored node does not send the marker again, because its filter does not select the last edit.
#[test]
fn a_marker_that_was_delivered_before_a_restore_is_canceled_with_its_amendment() {
    let mut network = Network::new();
    let filter = Filter { offices: [network.core].into(), ..Filter::default() };
    network.subscribe("crm", WEBHOOK, "{}", filter);
    let calls = network.run([start(), update(json!({"fasti:from": "2090-01-01", "budget": 1}))]);
    let marker = calls.into_iter().find(|call| call.uid != "policy-A").unwrap().uid;
    network.world.patch(network.other, "policy-A", json!({"title": "Trips"}));
    network.run([]);
    let backup = network.world.offices[&network.branch].disk.restored();
    network.world.restore(network.branch, backup);
    assert!(network.run([]).iter().all(|call| call.uid != marker));
    let calls = network.run([update(json!({"fasti:amendments": {"2090-01-01": null}}))]);
    assert_eq!(calls.iter().rfind(|call| call.uid == marker).unwrap().kind, "event_cancel");
}

#[test]
fn a_system_never_learns_the_id_of_an_erased_draft_or_of_a_policy_outside_its_filter() {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, Filter::default());
    network.subscribe("events", WEBHOOK, "{}", only("event_update"));
    let own_edits = Filter { offices: [network.branch].into(), ..Filter::default() };
    network.subscribe("own edits", WEBHOOK, EFFECTIVE, own_edits);
    network.run([publish("policy_start", json!({"policy_id": "D", "fasti:review": "draft"}))]);
    let backup = network.world.offices[&network.branch].disk.restored();
    let replay = Replay { system: "crm".into(), what: Replayed::Event("policy-D".into()) };
    network.world.ask(network.branch, replay).unwrap();
    assert_eq!(network.run([Erase { uids: ["policy-D".into()].into(), keep: false }.into()]), []);
    network.run([start()]);
    assert_eq!(network.run([update(json!({"fasti:offices": ["Core"]}))]).len(), 1);
    network.world.restore(network.branch, backup);
    assert_eq!(Vec::from_iter(network.run([]).into_iter().map(|call| call.uid)), ["policy-A"]);
}

#[test]
fn an_unknown_policy_is_canceled_only_on_explicit_request() {
    let cancel = |system: &str, uid: &str| CancelUnknown { system: system.into(), uid: uid.into() };
    for (options, filter) in
        [("{}", Filter::default()), (PLAIN, approved()), (EFFECTIVE, only("policy_start"))]
    {
        let mut network = Network::with(WEBHOOK, options, filter);
        network.run([start()]);
        network.subscribe("calendar", CALENDAR, "{}", Filter::default());
        let replay = Replay { system: "crm".into(), what: Replayed::Event("policy-LOST".into()) };
        network.world.ask(network.branch, replay).unwrap_err();
        for (system, uid) in [("crm", "policy-A"), ("crm", ""), ("calendar", "policy-LOST")] {
            network.world.ask(network.branch, cancel(system, uid)).unwrap_err();
        }
        network.world.ask(network.branch, cancel("crm", "policy-LOST")).unwrap();
        let [call] = <[Delivery; 1]>::try_from(network.run([])).unwrap();
        assert_eq!((call.uid.as_str(), call.state), ("policy-LOST", DeliveryState::Cancelled));
        if options != "{}" {
            assert_eq!(call.kind, "policy_cancel");
            assert_eq!(json!(call.payload)["policy_id"], "LOST");
        }
    }
}
