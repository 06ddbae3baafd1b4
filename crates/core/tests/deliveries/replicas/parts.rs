//! A policy's markers, deadlines and meetings change only when something that they show changes.

use std::collections::BTreeMap;

use fasti_model::Version;
use fasti_model::command::EventsQuery;
use fasti_model::systems::Delivery;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use super::{Network, WEBHOOK, approve, approved, start, update};

/// A policy with two amendments, a deadline and a meeting, and a CloudEvents receiver that has them.
fn network(filter: Filter) -> Network {
    let mut network = Network::with(WEBHOOK, "{}", filter);
    network.run([start(), update(parts())]);
    network
}

fn parts() -> Value {
    json!({
        "fasti:amendments": {"2090-01-01": {"limit": 1}, "2091-01-01": {"limit": 2}},
        "fasti:deadlines": {"Report": "2090-06-01"},
        "fasti:meeting": {"time": "09:00", "timeZone": "Etc/UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO"},
    })
}

fn raise_limit() -> Value {
    json!({"fasti:amendments": {"2091-01-01": {"limit": 3}}})
}

/// The ETag and `updated` of each generated event at the branch.
fn stamps(network: &mut Network) -> BTreeMap<String, (String, String)> {
    let query = EventsQuery { limit: 100, version: Version::Working, ..Default::default() };
    let (events, _) = network.world.ask(network.branch, query).unwrap();
    let parts = events.into_iter().map(|view| view.read()).filter(|view| view.uid != "policy-A");
    parts.map(|view| (view.uid, (view.etag, view.event["updated"].to_string()))).collect()
}

fn delivered_parts(deliveries: Vec<Delivery>) -> Vec<String> {
    let mut uids: Vec<_> = deliveries.into_iter().map(|delivery| delivery.uid).collect();
    uids.retain(|uid| uid != "policy-A");
    uids.sort();
    uids.dedup();
    uids
}

#[test]
fn an_edit_changes_and_delivers_only_the_parts_that_show_it() {
    for needs_approval in [false, true] {
        let mut network = network(Filter::default());
        if needs_approval {
            network.run([approve()]);
        }

        for (edit, expected) in [
            (json!({"owner": "Finance"}), &[][..]),
            (json!({"description": "Meals are covered."}), &[]),
            (raise_limit(), &["from-20910101"]),
            (json!({"end_date": "2095-12-31"}), &["meeting"]),
        ] {
            let before = stamps(&mut network);
            assert_eq!(before.len(), 4);
            let mut deliveries = network.run([update(edit.clone())]);
            if needs_approval {
                deliveries.extend(network.run([approve()]));
            }

            let mut changed = stamps(&mut network);
            changed.retain(|uid, stamps| before[uid] != *stamps);
            let names: Vec<_> =
                changed.keys().map(|uid| uid.splitn(4, '-').last().unwrap()).collect();
            assert_eq!(names, expected, "{edit}");
            for (uid, (etag, updated)) in &changed {
                assert!(*etag != before[uid].0 && *updated > before[uid].1, "{uid}");
            }
            assert_eq!(delivered_parts(deliveries), Vec::from_iter(changed.into_keys()), "{edit}");
        }
    }
}

#[test]
fn a_first_approval_delivers_the_unchanged_parts_to_a_subscriber_of_approved_policies() {
    let mut network = network(approved());
    assert_eq!(delivered_parts(network.run([approve()])).len(), 4);
}

#[test]
fn a_change_that_an_office_filter_left_out_follows_with_the_policy() {
    let mut network = Network::new();
    let filter = Filter { offices: [network.core].into(), ..Filter::default() };
    network.subscribe("crm", WEBHOOK, "{}", filter);
    network.run([start(), update(parts())]);
    network.world.ask(network.other, update(raise_limit())).unwrap();
    assert_eq!(network.run([]), []);

    let sent = delivered_parts(network.run([update(json!({"owner": "Finance"}))]));
    assert!(matches!(&sent[..], [uid] if uid.ends_with("-20910101")), "{sent:?}");
}
