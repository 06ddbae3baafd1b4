//! A replay since a receiver's backup sends everything that the receiver got after it.

use std::collections::BTreeSet;

use fasti_model::command::{CountReplay, Erase, Replay, Replayed, Unsubscribe};
use fasti_model::systems::Delivery;
use fasti_replication::notice::systems::Filter;
use serde_json::json;

use super::{EFFECTIVE, Network, WEBHOOK, approve, only, publish, start, supersede, update};

/// Has policy A, and another policy that never changes.
fn network(options: &str, filter: Filter) -> Network {
    let mut network = Network::with(WEBHOOK, options, filter);
    network.run([start(), publish("policy_start", json!({"policy_id": "OLD"}))]);
    network
}

/// Takes a backup before `change`, and expects the replay to repeat exactly the later deliveries.
fn assert_replayed(mut network: Network, change: impl FnOnce(&mut Network)) {
    network.world.settle();
    let since = network.world.wall();
    change(&mut network);
    network.world.settle();
    let mut lost = network.run([]);
    // Only an event's last delivery counts.
    lost.reverse();
    lost.sort_by_key(|delivery| delivery.uid.clone());
    lost.dedup_by_key(|delivery| delivery.uid.clone());
    assert!(!lost.is_empty());

    let count = CountReplay { system: "crm".into(), since, after: String::new() };
    assert_eq!(network.world.ask(network.branch, count).unwrap().count, lost.len() as u64);
    let replay = Replay { system: "crm".into(), what: Replayed::Since(since) };
    network.world.ask(network.branch, replay).unwrap();
    assert_eq!(contents(&network.run([])), contents(&lost));
}

fn contents(deliveries: &[Delivery]) -> BTreeSet<String> {
    deliveries.iter().map(|sent| json!([sent.uid, sent.payload, sent.event]).to_string()).collect()
}

#[test]
fn an_approval_of_an_earlier_edit_is_replayed() {
    let mut network = network(EFFECTIVE, Filter::default());
    network.run([approve(), update(json!({"budget": 2}))]);
    assert_replayed(network, |network| network.write([approve()]));
}

#[test]
fn an_amendment_that_began_is_replayed() {
    for filter in [Filter::default(), only("policy_start")] {
        let mut network = network(EFFECTIVE, filter);
        network.run([update(json!({"fasti:from": "2023-11-17", "budget": 2}))]);
        assert_replayed(network, |network| network.world.sleep(4 * 86_400));
    }
}

#[test]
fn a_supersession_is_replayed() {
    let mut network = network(EFFECTIVE, Filter::default());
    network.run([approve()]);
    assert_replayed(network, |network| network.write(supersede("2021-01-01")));
}

#[test]
fn an_offline_offices_earlier_edit_is_replayed() {
    let mut network = network(EFFECTIVE, Filter::default());
    network.world.cut(network.core, network.branch);
    network.world.cut(network.core, network.other);
    assert_eq!(network.run([update(json!({"budget": 2}))]), []);
    assert_replayed(network, |network| network.world.link(network.core, network.branch));
}

#[test]
fn cancellations_without_content_are_replayed() {
    for change in [
        update(json!({"fasti:offices": ["Core"]})),
        update(json!({"fasti:deadlines": {"Report": null}})),
        Erase { uids: ["policy-A".into()].into(), keep: false }.into(),
    ] {
        let mut network = network("{}", Filter::default());
        network.run([update(json!({"fasti:deadlines": {"Report": "2030-01-01"}}))]);
        assert_replayed(network, |network| network.write([change]));
    }
}

#[test]
fn a_subscription_that_is_added_again_cancels_what_was_withdrawn_in_between() {
    let mut network = network(EFFECTIVE, Filter::default());
    network.world.ask(network.branch, Unsubscribe { system: "crm".into() }).unwrap();
    network.write([
        update(json!({"fasti:offices": ["Core"], "budget": 2})),
        publish("policy_start", json!({"policy_id": "NEVER-SENT", "fasti:offices": ["Core"]})),
        Erase { uids: ["policy-OLD".into()].into(), keep: false }.into(),
    ]);

    for name in ["crm", "unrelated"] {
        network.subscribe(name, WEBHOOK, EFFECTIVE, Filter::default());
        let replay = Replay { system: name.into(), what: Replayed::Since(i64::MIN) };
        network.world.ask(network.branch, replay).unwrap();
    }
    let calls = network.run([]);
    let kinds = Vec::from_iter(calls.iter().map(|call| [call.uid.as_str(), call.kind.as_str()]));
    assert_eq!(kinds, [["policy-A", "policy_cancel"], ["policy-OLD", "policy_cancel"]]);
    assert!(contents(&calls).iter().all(|content| !content.contains("Travel")), "{calls:?}");
}
