//! A policy's delivery has `conflict` while its meeting lacks its room.

use fasti_model::command::{Call, Command, NewResource};
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use fasti_replication::notice::systems::Filter;
use serde_json::json;

use super::{EFFECTIVE, Network, PLAIN, WEBHOOK, approve, approved, only, publish};

fn meet_on_mondays(policy: &str, until: &str) -> Command {
    let meeting = json!({"time": "09:00", "timeZone": "UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO", "room": "Hall"});
    publish(
        "policy_start",
        json!({"policy_id": policy, "start_date": "2023-11-15", "end_date": until, "fasti:meeting": meeting}),
    )
}

/// Policy B has the Hall on November 20, when policy A wants it too.
fn contested(options: &str, filter: Filter) -> Network {
    let mut network = Network::with(WEBHOOK, options, filter);
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    network.world.ask(network.other, NewResource { description, owner: None }).unwrap();
    network.world.settle();

    assert!(network.run([meet_on_mondays("B", "2023-11-21")]).iter().all(|sent| !sent.conflict));
    let waiting = Call::new(meet_on_mondays("A", "2023-12-31")).confirmed();
    let deliveries = network.deliveries_after([waiting, Call::new(approve())]);
    assert!(deliveries.iter().rfind(|sent| sent.uid == "policy-A").unwrap().conflict);
    network
}

/// The flag in policy A's last delivery, if these commands cause one.
fn last_conflict<const N: usize>(network: &mut Network, commands: [Command; N]) -> Option<bool> {
    network.run(commands).iter().rfind(|sent| sent.uid == "policy-A").map(|sent| sent.conflict)
}

#[test]
fn every_system_hears_that_a_meeting_lacks_its_room_and_that_it_got_it() {
    for (options, filter) in
        [(PLAIN, only("policy_start")), (EFFECTIVE, Filter::default()), ("{}", approved())]
    {
        let mut network = contested(options, filter);
        network.world.restart(network.branch);
        network.world.link(network.core, network.branch);
        assert_eq!(last_conflict(&mut network, []), None);

        let cancellation = publish("policy_cancel", json!({"policy_id": "B"}));
        assert_eq!(last_conflict(&mut network, [cancellation]), Some(false), "{options}");
    }
}

#[test]
fn the_conflict_ends_when_its_last_day_has_passed() {
    let mut network = contested(EFFECTIVE, Filter::default());
    network.world.sleep(7 * 86_400);
    assert_eq!(last_conflict(&mut network, []), Some(false));
}
