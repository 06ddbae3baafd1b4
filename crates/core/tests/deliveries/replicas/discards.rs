//! Systems that were sent a change that is later discarded.

use std::collections::BTreeSet;

use fasti_policy::PolicyEvent;
use fasti_replication::notice::systems::Filter;
use fasti_replication::statement::Remove;
use serde_json::json;

use super::{CALENDAR, EFFECTIVE, Network, PLAIN, WEBHOOK, only, start, update};
use crate::common::systems::confirm_all;

#[test]
fn a_discarded_change_is_corrected_although_no_remaining_change_matches_the_filter() {
    for (options, by_office) in [("{}", true), (PLAIN, true), (EFFECTIVE, true), (PLAIN, false)] {
        let mut network = Network::new();
        let Network { core, branch, other, .. } = network;
        network.run([start()]);
        network.world.put(core, "lunch", json!({"title": "Lunch", "start": "2030-01-01T12:00:00"}));
        network.world.settle();
        let offices = Filter { offices: [other].into(), ..Filter::default() };
        let filter = if by_office { offices } else { only("policy_update") };
        network.subscribe("crm", WEBHOOK, options, filter);
        network.world.cut(core, branch);
        network.world.cut(core, other);
        network.world.link(branch, other);
        let [reply] = network.world.ask_at_once(other, [update(json!({"title": "Forged"}))]);
        reply.unwrap();
        network.world.patch(other, "lunch", json!({"title": "Forged"}));
        let titles = |network: &mut Network| {
            let mut calls = network.run([]);
            calls.sort_by_key(|call| call.uid.clone());
            calls.dedup_by_key(|call| call.uid.clone());
            Vec::from_iter(calls.iter().map(|call| call.event["title"].clone()))
        };
        // Plain callbacks get only policies by default.
        let expected: &[&str] = if options == "{}" { &["Lunch", "Travel"] } else { &["Travel"] };
        assert_eq!(titles(&mut network), vec!["Forged"; expected.len()], "{options}");

        network.world.restart(branch);
        network.world.ask(core, Remove { office: other }).unwrap();
        network.world.link(core, branch);
        assert_eq!(titles(&mut network), expected, "{options}");
        // The filter applies again.
        network.world.patch(core, "lunch", json!({"title": "Dinner"}));
        assert_eq!(network.run([]), []);
    }
}

#[test]
fn an_event_is_canceled_if_its_move_into_the_calendars_is_discarded() {
    for (url, options, uid, kind) in [
        (WEBHOOK, "{}", "lunch", "event_cancel"),
        (CALENDAR, "{}", "lunch", "event_cancel"),
        (WEBHOOK, PLAIN, "policy-A", "policy_cancel"),
        (WEBHOOK, EFFECTIVE, "policy-A", "policy_cancel"),
    ] {
        let mut network = Network::new();
        let Network { core, branch, other, .. } = network;
        network.run([start()]);
        network.world.put(
            core,
            "lunch",
            json!({"title": "Travel", "start": "2030-01-01T12:00:00"}),
        );
        network.world.settle();
        let filter = Filter { calendars: ["public".to_owned()].into(), ..Filter::default() };
        network.subscribe("crm", url, options, filter);
        network.world.cut(core, branch);
        network.world.cut(core, other);
        network.world.link(branch, other);
        network.world.patch(other, uid, json!({"fasti:calendar": "public"}));
        assert_eq!(network.run([]).pop().unwrap().event["title"], "Travel");

        network.world.ask(core, Remove { office: other }).unwrap();
        network.world.link(core, branch);
        network.world.settle();
        // The restart repeats the unconfirmed attempt.
        network.world.restart(branch);
        network.world.link(core, branch);
        let calls = network.run([]);
        assert!(!calls.is_empty(), "{url} {options}");
        for call in calls {
            assert_eq!((call.uid.as_str(), call.kind.as_str()), (uid, kind));
            assert!(!json!([call.event, call.payload]).to_string().contains("Travel"));
        }
        network.world.patch(core, uid, json!({"title": "Dinner"}));
        assert_eq!(network.run([]), []);
        network.world.patch(core, uid, json!({"fasti:calendar": "public"}));
        assert_eq!(network.run([]).pop().unwrap().event["title"], "Dinner");
    }
}

#[test]
fn a_recall_from_one_system_cancels_nothing_in_the_others() {
    let mut network = Network::new();
    let Network { core, branch, other, .. } = network;
    network.run([start()]);

    // Systems are served in the order of their random IDs, so there are several of each kind.
    let public = Filter { calendars: ["public".to_owned()].into(), ..Filter::default() };
    for number in 0..3 {
        network.subscribe(&format!("public {number}"), WEBHOOK, "{}", public.clone());
        network.subscribe(&format!("all {number}"), WEBHOOK, "{}", Filter::default());
    }

    network.world.cut(core, branch);
    network.world.cut(core, other);
    network.world.link(branch, other);
    network.world.patch(other, "policy-A", json!({"fasti:calendar": "public"}));
    network.run([]);

    network.world.ask(core, Remove { office: other }).unwrap();
    network.world.link(core, branch);
    network.world.settle();

    let mut served = BTreeSet::new();
    for attempt in confirm_all(&mut network.world, branch) {
        let name = &attempt.subscription.name;
        let is_canceled = attempt.delivery.kind == "policy_cancel";
        assert_eq!(is_canceled, name.starts_with("public"), "{name}");
        served.insert(name.clone());
    }
    assert_eq!(served.len(), 6);
}

#[test]
fn a_discarded_change_is_corrected_if_only_the_answer_to_a_write_back_carried_it() {
    let mut network = Network::new();
    let Network { core, branch, other, .. } = network;
    network.subscribe(
        "crm",
        WEBHOOK,
        PLAIN,
        Filter { offices: [core].into(), ..Filter::default() },
    );
    let base = network.run([start()]).remove(0).base;
    network.world.cut(core, branch);
    network.world.cut(core, other);
    network.world.link(branch, other);
    network.world.ask(other, update(json!({"title": "Forged"}))).unwrap();
    assert_eq!(network.run([]), []);

    // A title cannot be cleared, so this writes no entry, and the system gets the policy again.
    let payload = json!({"policy_id": "A", "title": null});
    let record = json!({"type": "policy_update", "payload": payload, "base": base});
    network.world.ask(branch, PolicyEvent::from_json(record).unwrap()).unwrap();
    assert_eq!(network.run([]).pop().unwrap().event["title"], "Forged");

    network.world.ask(core, Remove { office: other }).unwrap();
    network.world.link(core, branch);
    assert_eq!(network.run([]).pop().unwrap().event["title"], "Travel");
}
