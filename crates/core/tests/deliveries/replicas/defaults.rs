//! A subscription without options is a copy of the adopted schedule, whenever it begins and however it is edited.

use fasti_model::command::{EditSubscription, MissingSystems, Reach};
use fasti_model::systems::SubscriptionEdit;

use super::*;

const SEED: &str = r#"{"format":"plain"}"#;

/// The policies of [`with_schedule`] that a new system needs, as it gets them.
const UNENDED: [&str; 4] = [
    "policy_start policy-A 1",
    "policy_start policy-IN-FORCE null",
    "policy_cancel policy-STAYED null",
    "policy_start policy-UPCOMING null",
];

/// Policy A has an approved budget of 1, and a pending one of 999.
fn with_schedule() -> Network {
    let mut network = Network::new();
    let stay =
        json!({"2021-01-01": {"fasti:suspended": true}, "2090-01-01": {"fasti:suspended": false}});
    network.write(
        [
            json!({"policy_id": "IN-FORCE"}),
            json!({"policy_id": "UPCOMING", "start_date": "2090-01-01"}),
            json!({"policy_id": "STAYED", "fasti:amendments": stay}),
            json!({"policy_id": "ENDED", "end_date": "2021-01-01"}),
            json!({"policy_id": "CANCELED"}),
            json!({"policy_id": "DRAFT", "fasti:review": "draft"}),
            json!({"policy_id": "PROPOSAL", "fasti:review": "proposal"}),
            json!({"policy_id": "ELSEWHERE", "fasti:offices": ["Core"]}),
        ]
        .map(|fields| publish("policy_start", fields)),
    );
    network.write([publish("policy_cancel", json!({"policy_id": "CANCELED"}))]);
    network.write([publish("policy_start", json!({"budget": 1})), approve()]);
    network.write([update(json!({"budget": 999}))]);
    network.world.settle_for(2);
    network
}

impl Network {
    fn subscribe_by_default(&mut self, url: &str, options: &str, filter: Filter) {
        let target = Target { url: url.into(), options: options.into() };
        let (start, secret) = (Start::default(), Secret(vec![7; 32]));
        let new = NewSubscription { name: "crm".into(), target, filter, start, secret };
        self.world.ask(self.branch, new).unwrap();
    }

    fn edit_crm(&mut self, edit: SubscriptionEdit) {
        self.world.ask(self.branch, EditSubscription { system: "crm".into(), edit }).unwrap();
    }

    /// The type, UID and budget of each delivery that the system then accepts, by UID.
    fn accepted(&mut self) -> Vec<String> {
        let mut deliveries = self.run([]);
        deliveries.sort_by(|a, b| a.uid.cmp(&b.uid));
        let describe = |delivery: Delivery| {
            format!("{} {} {}", delivery.kind, delivery.uid, json!(delivery.payload)["budget"])
        };
        deliveries.into_iter().map(describe).collect()
    }
}

fn target(url: &str, options: &str) -> Option<Target> {
    Some(Target { url: url.into(), options: options.into() })
}

fn in_calendar(name: &str) -> Filter {
    Filter { calendars: [name.to_owned()].into(), ..Filter::default() }
}

#[test]
fn a_new_system_gets_the_adopted_terms_of_all_that_has_not_ended() {
    let mut network = with_schedule();
    network.subscribe_by_default(WEBHOOK, SEED, Filter::default());
    assert_eq!(network.accepted(), UNENDED);

    network.world.settle();
    for office in [network.core, network.branch] {
        for (policy, systems) in [("IN-FORCE", 1), ("ENDED", 0), ("CANCELED", 0)] {
            let reach = network.world.ask(office, Reach { policy: policy.into() }).unwrap();
            assert_eq!((reach.confirmed_by, reach.systems), (systems, systems), "{policy}");
            let missing = MissingSystems { uid: reach.uid };
            assert_eq!(network.world.ask(office, missing).unwrap(), [], "{policy}");
        }
    }
}

#[test]
fn mail_starts_now() {
    let mut network = with_schedule();
    let list = r#"{"from":"a@example.org","to":"b@example.org"}"#;
    network.subscribe_by_default("smtp://mail.example", list, Filter::default());
    assert_eq!(network.accepted(), [""; 0]);
}

#[test]
fn a_new_url_gets_the_schedule_unless_it_starts_now() {
    for (start, expected) in [(Start::default(), &UNENDED[..]), (Start::Now, &[])] {
        let mut network = with_schedule();
        network.subscribe_by_default(WEBHOOK, SEED, Filter::default());
        network.accepted();

        let target = target("https://erp.example", SEED);
        network.edit_crm(SubscriptionEdit { target, start, ..SubscriptionEdit::default() });
        assert_eq!(network.accepted(), expected);
    }
}

#[test]
fn a_wider_filter_gets_only_what_the_system_lacks() {
    let mut network = with_schedule();
    network.subscribe_by_default(WEBHOOK, SEED, only("policy_end"));
    assert_eq!(network.accepted(), [""; 0]);

    let filter = Some(Filter::default());
    network.edit_crm(SubscriptionEdit { filter, ..SubscriptionEdit::default() });
    assert_eq!(network.accepted(), UNENDED);

    let filter = Some(in_calendar("policies"));
    network.edit_crm(SubscriptionEdit { filter, ..SubscriptionEdit::default() });
    assert_eq!(network.accepted(), [""; 0]);
}

#[test]
fn a_system_that_leaves_the_working_copy_gets_only_corrections() {
    let mut network = with_schedule();
    network.subscribe_by_default(WEBHOOK, PLAIN, Filter::default());
    let working_copies = network.accepted();
    assert!(working_copies.contains(&"policy_start policy-A 999".into()), "{working_copies:?}");

    let target = target(WEBHOOK, SEED);
    network.edit_crm(SubscriptionEdit { target, ..SubscriptionEdit::default() });
    let corrections = [
        "policy_update policy-A 1",
        "policy_cancel policy-PROPOSAL null",
        "policy_cancel policy-STAYED null",
    ];
    assert_eq!(network.accepted(), corrections);
}

#[test]
fn an_event_that_leaves_the_calendars_is_removed_without_content() {
    for is_still_queued in [false, true] {
        let mut network = Network::new();
        network.subscribe_by_default(WEBHOOK, "{}", in_calendar("west"));
        let hearing =
            json!({"title": "Hearing", "start": "2090-03-01T09:00:00", "fasti:calendar": "west"});
        let edit = |network: &mut Network, patch| {
            network.world.patch(network.core, "hearing", patch);
            network.world.settle();
        };
        network.world.put(network.core, "hearing", hearing);
        network.world.settle();
        if !is_still_queued {
            network.run([]);
        }

        edit(&mut network, json!({"fasti:calendar": "east", "title": "Secret"}));
        let deliveries = network.run([]);
        assert_eq!(deliveries.last().unwrap().kind, "event_cancel");
        assert!(!format!("{deliveries:?}").contains("Secret"));

        edit(&mut network, json!({"description": "Closed session"}));
        assert_eq!(network.run([]), []);
        let unconfirmed = fasti_model::command::DeliveriesQuery { limit: 9, ..Default::default() };
        assert!(network.world.ask(network.branch, unconfirmed).unwrap().0.is_empty());

        edit(&mut network, json!({"fasti:calendar": "west"}));
        assert_eq!(network.run([]).pop().unwrap().event["description"], "Closed session");
    }
}

#[test]
fn a_subscription_that_a_restore_lost_hears_of_what_has_ended_since() {
    let mut network = Network::new();
    let backup = network.world.offices[&network.branch].disk.restored();
    network.subscribe_by_default(WEBHOOK, SEED, Filter::default());
    network.run(["CANCELED", "MOVED"].map(|id| publish("policy_start", json!({"policy_id": id}))));
    network.world.settle();

    crate::common::records::isolate(&mut network.world, network.branch);
    network.write([
        publish("policy_cancel", json!({"policy_id": "CANCELED"})),
        update(json!({"policy_id": "MOVED", "fasti:offices": ["Core"]})),
        publish("policy_start", json!({"policy_id": "ENDED", "end_date": "2021-01-01"})),
    ]);
    network.world.restore(network.branch, backup);
    crate::common::records::heal(&mut network.world);
    network.world.settle();

    network.subscribe_by_default(WEBHOOK, SEED, Filter::default());
    let cancellations = ["policy_cancel policy-CANCELED null", "policy_cancel policy-MOVED null"];
    assert_eq!(network.accepted(), cancellations);
}
