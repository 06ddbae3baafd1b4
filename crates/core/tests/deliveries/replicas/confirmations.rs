//! The report and the delivery status count a system only for content that it accepted.

use fasti_base::field::{Leaf, canonical};
use fasti_model::command::{AsOf, EditSubscription, Reach, VersionReport};
use fasti_model::systems::{Attempt, Outcome, SubscriptionEdit};
use fasti_replication::statement::EventEdit;

use super::*;
use crate::common::mallory::Mallory;
use crate::common::planned;
use crate::common::records::{heal, isolate};
use crate::common::systems::{answer, sent, taken};

fn refused() -> Outcome {
    Outcome::Failed { reason: "500".into(), retry_after: None }
}

impl Network {
    fn versions(&mut self) -> Vec<VersionReport> {
        self.world.settle();
        planned::report(&mut self.world, self.core, Some("A"), &AsOf::Now)
            .policies
            .remove(0)
            .versions
    }

    /// The offices that confirmed the version in force, then the confirming and the listed systems.
    fn counts(&mut self) -> (u64, u64, u64) {
        let current = self.versions().into_iter().find(|version| version.current).unwrap();
        let reach = self.world.ask(self.core, Reach { policy: "A".into() }).unwrap();
        (current.totals.confirmed, reach.confirmed_by, reach.systems)
    }

    fn respond(&mut self, outcome: impl Fn(&Attempt) -> Outcome) {
        for _ in 0..4 {
            self.world.settle_for(1);
            for attempt in sent(&mut self.world) {
                answer(&mut self.world, self.branch, &attempt, outcome(&attempt));
            }
        }
    }
}

#[test]
fn the_loser_of_a_conflict_is_confirmed_only_if_it_was_sent() {
    for early in [None, Some(0), Some(1)] {
        let mut network = Network::with(WEBHOOK, PLAIN, Filter::default());
        let mut got = network.run([start()]);
        let (branch, editors) = (network.branch, [network.core, network.other]);
        isolate(&mut network.world, branch);
        network.world.cut(editors[0], editors[1]);
        for (editor, title) in editors.into_iter().zip(["East", "West"]) {
            network.world.ask(editor, update(json!({"title": title}))).unwrap();
        }
        if let Some(early) = early {
            network.world.link(branch, editors[early]);
            got.extend(network.run([]));
            network.world.settle();
        }
        network.world.link(editors[0], editors[1]);
        network.world.settle();
        heal(&mut network.world);
        got.extend(network.run([]));
        for is_replaced in [false, true] {
            if is_replaced {
                network.world.settle();
                got.extend(network.run([update(json!({"title": "Final"}))]));
            }
            for version in network.versions() {
                let was_sent = got.iter().any(|delivery| delivery.event["title"] == version.title);
                assert_eq!(version.totals.confirmed == 1, was_sent, "{}", version.title);
            }
        }
    }
}

#[test]
fn a_reapproval_needs_a_new_confirmation() {
    let mut network = Network::with(WEBHOOK, PLAIN, approved());
    network.run([start(), approve()]);
    assert_eq!(network.counts(), (1, 1, 1));
    network.run([revoke()]);
    network.write([approve()]);
    network.respond(|_| refused());
    assert_eq!(network.counts(), (0, 0, 1));
    network.run([]);
    assert_eq!(network.counts(), (1, 1, 1));
}

#[test]
fn a_cancellation_does_not_confirm_the_version_that_it_ends() {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, Filter::default());
    network.run([start(), propose(), reject()]);
    assert!(network.versions().iter().all(|version| version.totals.confirmed == 0));
}

#[test]
fn a_policy_is_unconfirmed_until_its_deadlines_arrive() {
    for subscribes_first in [true, false] {
        let mut network = Network::new();
        if subscribes_first {
            network.subscribe("crm", CALENDAR, "{}", Filter::default());
        }
        network
            .write([publish("policy_start", json!({"fasti:deadlines": {"File": "2090-01-01"}}))]);
        if !subscribes_first {
            network.subscribe("crm", CALENDAR, "{}", Filter::default());
            network.write([update(json!({"budget": 1}))]);
        }
        network.respond(
            |attempt| if attempt.delivery.uid == "policy-A" { taken() } else { refused() },
        );
        assert_eq!(network.counts(), (0, 0, 1));
        network.world.restart(network.branch);
        network.run([]);
        assert_eq!(network.counts(), (1, 1, 1));
    }
}

#[test]
fn a_filtered_version_is_confirmed_only_after_the_filter_is_removed_and_it_is_sent() {
    let mut network = Network::with(WEBHOOK, PLAIN, only("policy_start"));
    network.run([start()]);
    assert_eq!(network.counts(), (1, 1, 1));
    assert_eq!(network.run([update(json!({"budget": 1}))]), []);
    assert_eq!(network.counts(), (0, 0, 0));
    let edit = SubscriptionEdit { filter: Some(Filter::default()), ..SubscriptionEdit::default() };
    network.world.ask(network.branch, EditSubscription { system: "crm".into(), edit }).unwrap();
    assert_eq!(network.counts(), (0, 0, 1));
    assert_eq!(network.run([]).len(), 1);
    assert_eq!(network.counts(), (1, 1, 1));
}

#[test]
fn a_skipped_delivery_confirms_nothing_and_blocks_nothing() {
    for (url, options) in [
        ("smtp://mail.example", r#"{"notices":["kim@example.org"]}"#),
        // Mail is not sent for a policy that has ended.
        ("smtp://mail.example", r#"{"to":["kim@example.org"]}"#),
        (CALENDAR, r#"{"direction":"receive"}"#),
        ("webcal://calendar.example/holidays.ics", "{}"),
    ] {
        let outcome = |attempt: &Attempt| match attempt.subscription.name.as_str() {
            "crm" => Outcome::Skipped { receipt: Vec::new() },
            _ => taken(),
        };
        let mut network = Network::with(url, options, Filter::default());
        network.write([publish("policy_start", json!({"end_date": "2020-12-31"}))]);
        network.respond(outcome);
        assert_eq!(network.counts(), (0, 0, 0), "{url} {options}");
        network.subscribe("payroll", WEBHOOK, PLAIN, Filter::default());
        network.write([update(json!({"budget": 1}))]);
        network.respond(outcome);
        assert_eq!(network.counts(), (1, 1, 1), "{url} {options}");
    }
}

#[test]
fn an_offline_office_is_unconfirmed_after_a_decision_on_a_successor() {
    let mut network = Network::with(WEBHOOK, PLAIN, approved());
    network.run([start(), approve()]);
    network.run(supersede("2021-01-01"));
    let confirmed = |network: &mut Network| {
        network.world.settle();
        network.world.ask(network.core, Reach { policy: "A".into() }).unwrap().confirmed_by
    };
    // The last decision changes nothing for A.
    for (stay, limit) in [(true, 1), (false, 1), (false, 2)] {
        isolate(&mut network.world, network.branch);
        network.write([update(json!({"policy_id": "B", "start_date": "2021-01-01", "fasti:suspended": stay, "limit": limit}))]);
        let (policy, supersedes) = ("B".into(), Vec::new());
        network.write([Approve { policy, supersedes, condition: Condition::Always }.into()]);
        assert_eq!(confirmed(&mut network), 0);
        heal(&mut network.world);
        network.run([]);
        assert_eq!(confirmed(&mut network), 1);
    }
}

#[test]
fn an_office_that_lacks_one_of_two_concurrent_edits_is_unconfirmed() {
    let mut network = Network::with(WEBHOOK, PLAIN, Filter::default());
    network.run([start()]);
    isolate(&mut network.world, network.core);
    network.world.ask(network.other, update(json!({"limit": 1}))).unwrap();
    network.run([update(json!({"budget": 1}))]);
    network.world.settle();
    isolate(&mut network.world, network.branch);
    network.world.link(network.core, network.other);
    assert_eq!(network.counts(), (0, 0, 1));
}

#[test]
fn an_office_names_a_meeting_whose_zone_it_lacks_and_does_not_confirm_it() {
    let mut network = Network::with(WEBHOOK, "{}", Filter::default());
    network.run([start()]);
    assert_eq!(network.counts(), (1, 1, 1));
    let Network { core, branch, other, .. } = network;
    let meeting = |zone: &str| json!({ "time": "09:00", "timeZone": zone, "duration": "PT1H", "rule": "FREQ=WEEKLY" });

    // The third office runs a later release, whose database has a new zone.
    let mut later = Mallory::in_world_of(&mut network.world, &[core, branch, other]);
    let meetings = Leaf::Json(canonical(&json!([meeting("America/Newtown")])));
    let fields = vec![("fasti:policy/meetings".into(), Some(meetings))];
    let link = later.editing(EventEdit { fields, ..later.edit() });
    later.write(&mut network.world, core, link);
    network.run([]);

    for _ in 0..2 {
        let [unknown] = &network.world.status(branch).unknown_zones[..] else { panic!() };
        assert_eq!((unknown.policy.as_deref(), &*unknown.zone), (Some("A"), "America/Newtown"));
        assert_eq!(network.counts(), (0, 0, 1));
        network.world.restart(branch);
        network.run([]);
    }

    network.run([update(json!({ "fasti:meeting": meeting("America/Denver") }))]);
    assert!(network.world.status(branch).unknown_zones.is_empty());
    assert_eq!(network.counts(), (1, 1, 1));
}
