//! A policy's status names the systems that should have it and do not, because they start now or have a filter.

use fasti_model::command::{
    EditSubscription, MissingSystems, Reach, Replay, Replayed, SkippedSystems,
};
use fasti_model::systems::{Start, SubscriptionEdit, Target};
use fasti_replication::notice::systems::Filter;
use serde_json::json;

use super::{EFFECTIVE, Network, WEBHOOK, approve, approved, only, publish, start, update};

impl Network {
    /// What the publisher and the system's own office say of the one system.
    fn verdicts(&mut self) -> [&'static str; 2] {
        self.run([]);
        self.world.settle();
        [self.core, self.branch].map(|office| {
            let missing =
                self.world.ask(office, MissingSystems { uid: "policy-A".into() }).unwrap();
            let reach = self.world.ask(office, Reach { policy: "A".into() }).unwrap();
            match (missing.len(), reach.confirmed_by, reach.systems) {
                (1, 0, 0) => "missing",
                (0, 1, 1) => "confirmed",
                (0, 0, 0) => "unlisted",
                counts => panic!("{counts:?}"),
            }
        })
    }

    fn move_system(&mut self, url: &str) {
        let target = Some(Target { url: url.into(), options: EFFECTIVE.into() });
        let edit = SubscriptionEdit { target, start: Start::Now, ..SubscriptionEdit::default() };
        self.world.ask(self.branch, EditSubscription { system: "crm".into(), edit }).unwrap();
    }

    fn request_replay(&mut self, what: Replayed) {
        self.world.ask(self.branch, Replay { system: "crm".into(), what }).unwrap();
    }
}

fn latecomer(filter: Filter) -> Network {
    let mut network = Network::new();
    network.write([start(), approve()]);
    network.subscribe("crm", WEBHOOK, EFFECTIVE, filter);
    network
}

#[test]
fn a_late_system_is_missing_until_a_replay() {
    for filter in [Filter::default(), approved(), only("policy_start")] {
        let mut network = latecomer(filter);
        assert_eq!(network.verdicts(), ["missing"; 2]);
        network.request_replay(Replayed::Since(i64::MIN));
        assert_eq!(network.verdicts(), ["confirmed"; 2]);
    }
    assert_eq!(latecomer(only("policy_end")).verdicts(), ["unlisted"; 2]);
}

#[test]
fn a_system_is_missing_while_its_filter_leaves_it_outdated() {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, only("policy_start"));
    network.run([publish("policy_start", json!({"budget": 1}))]);
    assert_eq!(network.run([update(json!({"budget": 2}))]), []);
    assert_eq!(network.verdicts(), ["missing"; 2]);

    network.world.restart(network.branch);
    network.world.link(network.core, network.branch);
    assert_eq!(network.verdicts(), ["missing"; 2]);

    // The system's copy is right again.
    assert_eq!(network.run([update(json!({"budget": 1}))]), []);
    assert_eq!(network.verdicts(), ["confirmed"; 2]);

    for replay in [Replayed::Event("policy-A".into()), Replayed::Since(i64::MIN)] {
        network.run([update(json!({"budget": format!("{replay:?}")}))]);
        assert_eq!(network.verdicts(), ["missing"; 2]);
        network.request_replay(replay);
        assert_eq!(network.verdicts(), ["confirmed"; 2]);
    }
}

#[test]
fn a_pending_change_outdates_no_adopted_copy() {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, only("policy_start"));
    network.run([start(), approve()]);
    network.run([update(json!({"budget": 2}))]);
    assert_eq!(network.verdicts(), ["confirmed"; 2]);

    network.run([approve()]);
    assert_eq!(network.verdicts(), ["missing"; 2]);
}

#[test]
fn only_its_own_office_knows_of_a_single_replay() {
    let mut network = latecomer(Filter::default());
    network.request_replay(Replayed::Event("policy-A".into()));
    assert_eq!(network.verdicts(), ["missing", "confirmed"]);
}

#[test]
fn an_approval_reaches_a_late_system_but_a_pending_change_does_not() {
    let mut network = latecomer(approved());
    assert_eq!(network.run([update(json!({"budget": 1}))]), []);
    assert_eq!(network.verdicts(), ["missing"; 2]);

    let mut network = Network::new();
    network.write([start()]);
    network.subscribe("crm", WEBHOOK, EFFECTIVE, Filter::default());
    assert_eq!(network.run([approve()]).len(), 1);
    assert_eq!(network.verdicts(), ["confirmed"; 2]);
}

#[test]
fn a_new_url_misses_what_the_old_one_confirmed() {
    let mut network = Network::with("https://ann:old@crm.example", EFFECTIVE, Filter::default());
    network.run([start(), approve()]);
    network.move_system("https://ann:new@crm.example");
    assert_eq!(network.verdicts(), ["confirmed"; 2]);

    network.move_system("https://erp.example");
    network.world.restart(network.branch);
    network.world.link(network.core, network.branch);
    assert_eq!(network.verdicts(), ["missing"; 2]);

    // The old URL would not have got this call, because the approved terms are the same.
    assert_eq!(network.run([update(json!({"budget": 1}))]).len(), 1);
    assert_eq!(network.verdicts(), ["confirmed"; 2]);
}

#[test]
fn a_new_url_gets_a_changed_policy_with_its_deadlines() {
    let mut network = Network::with(
        WEBHOOK,
        EFFECTIVE,
        Filter {
            types: ["policy_start", "policy_update", "event_update"].map(String::from).into(),
            ..Filter::default()
        },
    );
    network.run([publish("policy_start", json!({"fasti:deadlines": {"Report": "2030-01-01"}}))]);
    network.move_system("https://erp.example");
    assert_eq!(network.run([update(json!({"budget": 1}))]).len(), 2);
}

#[test]
fn a_delivery_in_flight_follows_a_new_url() {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, Filter::default());
    network.write([start()]);
    network.move_system("https://erp.example");
    assert_eq!(network.run([]).len(), 2);
    assert_eq!(network.verdicts(), ["confirmed"; 2]);
}

#[test]
fn a_system_is_skipped_only_once_it_has_confirmed_the_cancellation() {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, Filter::default());
    let listed_and_skipped = |network: &mut Network| {
        network.world.settle();
        let reach = network.world.ask(network.core, Reach { policy: "A".into() }).unwrap();
        let query = SkippedSystems { uid: "policy-A".into() };
        (reach.systems, network.world.ask(network.core, query).unwrap().len())
    };
    network.run([start()]);

    network.write([update(json!({"fasti:offices": ["Core"]}))]);
    assert_eq!(listed_and_skipped(&mut network), (1, 0));
    network.run([]);
    assert_eq!(listed_and_skipped(&mut network), (0, 1));
}
