//! Offices' systems follow decisions about policies, and confirm only what they were sent.
#![allow(clippy::unwrap_used)]

mod confirmations;
mod dated;
mod defaults;
mod discards;
mod erasures;
mod formats;
mod holders;
mod marks;
mod missing;
mod parts;
mod proposals;
mod replays;
mod resends;
mod restores;
mod rooms;
mod states;
mod write_backs;

use fasti_base::disk::{Table, Write};
use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_model::command::{Approve, Call, Command, Propose, Reject, Revoke};
use fasti_model::systems::{Delivery, DeliveryState, NewSubscription, Secret, Start, Target};
use fasti_outbox::{confirmed_after, subscriptions};
use fasti_policy::PolicyEvent;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::systems::confirm_all;

const WEBHOOK: &str = "https://crm.example";
const CALENDAR: &str = "caldavs://calendar.example/office/";
/// The working copy as CloudEvents.
const WORKING: &str = r#"{"effective":false}"#;
/// The working copy in the plain format.
const PLAIN: &str = r#"{"format":"plain","effective":false}"#;
/// The effective version in the plain format, with first proposals.
const EFFECTIVE: &str = r#"{"format":"plain","proposals":true}"#;

/// Three offices. The core publishes and decides, and the branch has the systems.
struct Network {
    world: World,
    core: OfficeId,
    branch: OfficeId,
    other: OfficeId,
}

impl Network {
    fn new() -> Self {
        let (mut world, ids) = World::of(3);
        world.settle();
        Self { world, core: ids[0], branch: ids[1], other: ids[2] }
    }

    fn with(url: &str, options: &str, filter: Filter) -> Self {
        let mut network = Self::new();
        network.subscribe("crm", url, options, filter);
        network
    }

    fn subscribe(&mut self, name: &str, url: &str, options: &str, filter: Filter) {
        let target = Target { url: url.into(), options: options.into() };
        let (start, secret) = (Start::Now, Secret(vec![7; 32]));
        let new = NewSubscription { name: name.into(), target, filter, start, secret };
        self.world.ask(self.branch, new).unwrap();
        self.world.settle_for(2);
    }

    fn write<const N: usize>(&mut self, commands: [Command; N]) {
        self.write_calls(commands.map(Call::new));
    }

    fn write_calls<const N: usize>(&mut self, calls: [Call; N]) {
        for reply in self.world.call_at_once(self.core, calls) {
            reply.unwrap();
        }
        self.world.settle();
    }

    /// Runs commands at the core, and returns what the branch's systems then accept.
    fn run<const N: usize>(&mut self, commands: [Command; N]) -> Vec<Delivery> {
        self.deliveries_after(commands.map(Call::new))
    }

    /// Like [`Self::run`], for an approval of several writes, which its approver confirms.
    fn approve_all(&mut self) -> Vec<Delivery> {
        self.deliveries_after([Call::new(approve()).confirmed()])
    }

    /// Like [`Self::run`], for requests with a user.
    fn deliveries_after<const N: usize>(&mut self, calls: [Call; N]) -> Vec<Delivery> {
        self.write_calls(calls);
        let attempts = confirm_all(&mut self.world, self.branch);
        attempts.into_iter().map(|attempt| attempt.delivery).collect()
    }

    /// The type and payload of each delivery of policy A.
    fn calls<const N: usize>(&mut self, commands: [Command; N]) -> Value {
        self.payloads_after(commands.map(Call::new))
    }

    /// Like [`Self::calls`], for requests with a user.
    fn payloads_after<const N: usize>(&mut self, calls: [Call; N]) -> Value {
        let all =
            self.deliveries_after(calls).into_iter().filter(|delivery| delivery.uid == "policy-A");
        all.map(|delivery| json!([delivery.kind, delivery.payload])).collect()
    }
}

/// Policy A's payload with further fields.
fn payload(fields: Value) -> Value {
    let mut payload = json!({"policy_id": "A", "title": "Travel", "start_date": "2020-04-01"});
    payload.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    payload
}

fn publish(kind: &str, fields: Value) -> Command {
    PolicyEvent::from_json(json!({"type": kind, "payload": payload(fields)})).unwrap().into()
}

fn start() -> Command {
    publish("policy_start", json!({}))
}

fn update(fields: Value) -> Command {
    publish("policy_update", fields)
}

fn propose() -> Command {
    Propose { policy: "A".into(), condition: Condition::Always }.into()
}

fn approve() -> Command {
    Approve { policy: "A".into(), supersedes: Vec::new(), condition: Condition::Always }.into()
}

fn reject() -> Command {
    Reject { policy: "A".into(), reason: "No".into(), condition: Condition::Always }.into()
}

fn revoke() -> Command {
    Revoke { policy: "A".into() }.into()
}

fn supersede(day: &str) -> [Command; 2] {
    let (policy, supersedes) = ("B".into(), vec!["A".into()]);
    [
        publish("policy_start", json!({"policy_id": "B", "start_date": day})),
        Approve { policy, supersedes, condition: Condition::Always }.into(),
    ]
}

fn only(kind: &str) -> Filter {
    Filter { types: [kind.to_owned()].into(), ..Filter::default() }
}

fn approved() -> Filter {
    Filter { approved: true, ..Filter::default() }
}

fn call(kind: &str, fields: Value) -> Value {
    json!([[kind, payload(fields)]])
}

#[test]
fn every_plain_callback_hears_of_a_withdrawal_and_a_reapproval() {
    let starts = only("policy_start");
    let approved_starts = Filter { approved: true, ..starts.clone() };
    for options in [PLAIN, EFFECTIVE] {
        for filter in [Filter::default(), approved(), starts.clone(), approved_starts.clone()] {
            let mut network = Network::with(WEBHOOK, options, filter);
            network.run([start(), update(json!({"budget": 1})), approve()]);
            network.world.restart(network.branch);
            assert_eq!(
                network.calls([revoke()]),
                call("policy_cancel", json!({"budget": 1, "fasti:status": "cancelled"}))
            );
            assert_eq!(network.calls([approve()]), call("policy_start", json!({"budget": 1})));
        }
    }
}

#[test]
fn a_withdrawal_follows_a_start_that_is_still_in_flight() {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, only("policy_start"));
    network.write([start(), approve()]);
    let calls = network.calls([revoke()]);
    assert_eq!((&calls[0][0], &calls[1][0]), (&json!("policy_start"), &json!("policy_cancel")));
}

#[test]
fn an_unapproved_edit_does_not_drop_an_approval_that_waits_behind_a_call() {
    for (options, filter) in [(PLAIN, approved()), (EFFECTIVE, Filter::default())] {
        let mut network = Network::with(WEBHOOK, options, filter);
        network.write([start(), approve()]);
        network.write([update(json!({"budget": 1})), approve()]);
        let calls = network.calls([update(json!({"budget": 2}))]);
        assert_eq!(calls[1], json!(["policy_update", payload(json!({"budget": 1}))]), "{calls}");
    }
}

#[test]
fn the_working_copy_gets_a_call_for_each_decision() {
    for options in [PLAIN, WORKING] {
        for filter in [Filter::default(), only("policy_start")] {
            let mut network = Network::with(WEBHOOK, options, filter);
            network.run([start(), update(json!({"budget": 1})), approve()]);
            network.run([publish("policy_start", json!({"budget": 2}))]);
            let restored = network.run([reject()]).pop().unwrap();
            assert_eq!(json!(restored.payload)["budget"], 1);
            let calls = network.run(supersede("2021-01-01"));
            let last = calls.iter().rfind(|delivery| delivery.uid == "policy-A").unwrap();
            assert_eq!(json!(last.approval)["state"], "superseded");
        }
    }
}

#[test]
fn a_proposal_has_a_status_and_no_label_until_it_is_decided() {
    let text = json!({"description": "Meals", "form": "https://example.org/form"});
    let with_status = |status| {
        let mut fields = text.clone();
        fields["fasti:status"] = json!(status);
        fields
    };
    for (decision, expected) in [
        (reject(), call("policy_cancel", with_status("cancelled"))),
        (approve(), call("policy_update", text.clone())),
    ] {
        let mut network = Network::with(WEBHOOK, EFFECTIVE, Filter::default());
        let calls = network.calls([publish("policy_start", text.clone()), propose()]);
        assert_eq!(calls, call("policy_start", with_status("proposed")));
        assert_eq!(network.calls([decision]), expected);
    }
}

#[test]
fn an_effective_subscription_gets_a_change_only_when_it_is_approved() {
    let end = json!({"end_date": "2030-12-31"});
    let gone = json!([["policy_cancel", {"policy_id": "A", "fasti:status": "not_applicable"}]]);
    for (change, expected) in [
        (update(json!({"budget": 2})), call("policy_update", json!({"budget": 2}))),
        (publish("policy_end", end.clone()), call("policy_end", end)),
        (
            publish("policy_cancel", json!({})),
            call("policy_cancel", json!({"fasti:status": "cancelled"})),
        ),
        (update(json!({"fasti:offices": ["Core"]})), gone),
    ] {
        let mut network = Network::with(WEBHOOK, EFFECTIVE, Filter::default());
        network.run([start(), approve()]);
        assert_eq!(network.calls([change.clone()]), json!([]));
        assert_eq!(network.calls([reject()]), json!([]));

        let mut network = Network::with(WEBHOOK, EFFECTIVE, Filter::default());
        network.run([start(), approve()]);
        assert_eq!(network.calls([change]), json!([]));
        assert_eq!(network.calls([approve()]), expected);
    }
}

#[test]
fn a_pending_end_does_not_reach_an_effective_type_filter() {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, only("policy_end"));
    let end = json!({"end_date": "2030-12-31"});
    assert_eq!(network.calls([start(), approve(), publish("policy_end", end.clone())]), json!([]));
    assert_eq!(network.calls([approve()]), call("policy_end", end));
}

#[test]
fn a_future_successor_sets_the_end_and_a_running_one_cancels() {
    for (options, filter) in [(EFFECTIVE, Filter::default()), (PLAIN, approved())] {
        let mut network = Network::with(WEBHOOK, options, filter);
        network.run([start(), approve()]);
        for (first, last) in [("2090-07-01", "2090-06-30"), ("2091-01-01", "2090-12-31")] {
            let expected = call("policy_update", json!({"end_date": last}));
            assert_eq!(network.calls(supersede(first)), expected);
        }
        assert_eq!(
            network.calls(supersede("2021-01-01")),
            call("policy_cancel", json!({"end_date": "2020-12-31", "fasti:status": "superseded"}))
        );
    }
}

#[test]
fn a_policy_that_an_earlier_release_canceled_returns_as_a_start() {
    let mut network = Network::with(WEBHOOK, PLAIN, approved());
    network.run([start(), approve()]);
    network.run(supersede("2021-01-01"));
    // Earlier releases did not record which version a system holds.
    let disk = &network.world.offices[&network.branch].disk.0;
    let id = subscriptions(&**disk).unwrap()[0].id;
    let rows = confirmed_after(&**disk, id, "", 10).unwrap();
    let writes = Vec::from_iter(rows.into_iter().map(|(uid, confirmed)| Write {
        table: Table::Confirmed,
        key: [&id.0.to_be_bytes(), uid.as_bytes()].concat(),
        value: postcard::to_vec(&confirmed).ok(),
    }));
    assert_eq!(writes.len(), 2);
    disk.commit(&writes);
    network.world.restart(network.branch);
    let expected = call("policy_start", json!({"end_date": "2090-06-30"}));
    assert_eq!(network.calls(supersede("2090-07-01")), expected);
}

#[test]
fn a_calendar_keeps_the_past_of_a_superseded_policy() {
    for filter in [Filter::default(), approved()] {
        let mut network = Network::with(CALENDAR, "{}", filter);
        network.run([start(), approve()]);
        let calls = network.run(supersede("2021-01-01"));
        let last = calls.iter().rfind(|delivery| delivery.uid == "policy-A").unwrap();
        // April 1 to December 31.
        assert_eq!(
            (last.state, &last.event["duration"]),
            (DeliveryState::Settled, &json!("P275D"))
        );
    }
}

#[test]
fn a_publication_without_changes_reaches_only_a_filter_that_lacks_its_type() {
    let both = Filter {
        types: ["policy_start", "policy_update"].map(Into::into).into(),
        ..Filter::default()
    };
    for options in [PLAIN, EFFECTIVE, WORKING, "{}"] {
        for (filter, is_sent) in [(Filter::default(), false), (both.clone(), true)] {
            let mut network = Network::with(WEBHOOK, options, filter);
            network.run([start()]);
            assert_eq!(!network.run([update(json!({}))]).is_empty(), is_sent, "{options}");
            assert_eq!(network.run([start()]), []);
            assert_eq!(network.run([update(json!({}))]), []);
        }
    }
}
