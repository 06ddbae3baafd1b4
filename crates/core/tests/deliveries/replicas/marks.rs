//! A delivery follows from the difference between what a system has and what it should have, not from the cause.

use super::*;

#[test]
fn a_pending_change_sends_nothing_to_an_approved_subscription_even_when_it_settles() {
    for (options, subscribes_first) in [("{}", true), ("{}", false), (PLAIN, true), (PLAIN, false)]
    {
        let mut network = Network::with(WEBHOOK, "{}", Filter::default());
        if subscribes_first {
            network.subscribe("ledger", WEBHOOK, options, approved());
        }
        network.run([start(), approve()]);
        if !subscribes_first {
            network.subscribe("ledger", WEBHOOK, options, approved());
        }
        let mut is_sent = |command| {
            network.write([command]);
            let attempts = confirm_all(&mut network.world, network.branch);
            attempts.iter().any(|attempt| attempt.subscription.name == "ledger")
        };
        assert!(!is_sent(update(json!({"budget": 1}))), "{options} {subscribes_first}");
        assert!(!is_sent(reject()), "{options} {subscribes_first}");
        assert!(!is_sent(update(json!({"budget": 2}))), "{options} {subscribes_first}");
        assert!(!is_sent(propose()), "{options} {subscribes_first}");
        assert!(is_sent(approve()), "{options} {subscribes_first}");
    }
}

#[test]
fn a_plain_event_has_no_note_that_could_become_outdated() {
    let mut network = Network::new();
    network.run([publish("policy_start", json!({"description": "Meals"})), approve()]);
    network.run([update(json!({"budget": 1}))]);
    for (name, options) in [("plain", EFFECTIVE), ("events", r#"{"effective":true}"#)] {
        network.subscribe(name, WEBHOOK, options, Filter::default());
        let what = fasti_model::command::Replayed::Event("policy-A".into());
        let replay = fasti_model::command::Replay { system: name.into(), what };
        network.world.ask(network.branch, replay).unwrap();
        let text = network.run([])[0].event["description"].to_string();
        assert!(text.contains("Meals"), "{text}");
        assert_eq!(text.contains("pending approval"), name == "events", "{text}");
    }
}

#[test]
fn a_removed_deadline_holds_back_a_confirmation_until_it_is_canceled() {
    use fasti_model::command::AsOf;

    use crate::common::planned::report;
    use crate::common::systems::{answer, sent, taken};

    let mut network = Network::with(WEBHOOK, "{}", Filter::default());
    network.run([publish(
        "policy_start",
        json!({"fasti:deadlines": {"File": "2090-01-01", "Pay": "2090-02-01"}}),
    )]);
    network.write([update(json!({"fasti:deadlines": {"File": null}}))]);
    let mut held_back = Vec::new();
    for _ in 0..4 {
        network.world.settle_for(1);
        for attempt in sent(&mut network.world) {
            match attempt.delivery.state != DeliveryState::Cancelled {
                true => answer(&mut network.world, network.branch, &attempt, taken()),
                false => held_back.push(attempt),
            }
        }
    }
    let confirmed = |network: &mut Network| {
        network.world.settle();
        let mut report = report(&mut network.world, network.core, Some("A"), &AsOf::Now);
        let versions = report.policies.remove(0).versions;
        versions.iter().find(|version| version.current).unwrap().totals.confirmed
    };
    assert_eq!((held_back.len(), confirmed(&mut network)), (1, 0));
    answer(&mut network.world, network.branch, &held_back[0], taken());
    network.run([]);
    assert_eq!(confirmed(&mut network), 1);
}

#[test]
fn an_office_filter_for_approved_versions_ignores_pending_and_rejected_edits() {
    for options in ["{}", PLAIN] {
        let mut network = Network::new();
        let other = network.other;
        let filter = Filter { offices: [other].into(), ..approved() };
        network.subscribe("crm", WEBHOOK, options, filter);
        assert_eq!(network.run([start(), approve()]), []);
        let edit = |network: &mut Network, budget: u32| {
            network.world.ask(other, update(json!({"budget": budget}))).unwrap();
            network.run([])
        };
        assert_eq!(edit(&mut network, 1), [], "{options}");
        assert_eq!(network.run([reject()]), [], "{options}");
        assert_eq!(edit(&mut network, 2), [], "{options}");
        let approved = network.run([approve()]).pop().unwrap();
        assert_eq!(json!(approved.payload)["budget"], 2);
    }
}

#[test]
fn a_mail_replay_marks_its_own_version_although_it_renews_other_deliveries() {
    use fasti_model::command::{Replay, Replayed};
    use fasti_outbox::Mailing;

    use crate::common::systems::{answer, sent, taken};

    let (mut world, office) = World::new();
    for (name, url) in [("crm", WEBHOOK), ("mail", "smtp://mail.example")] {
        let target = Target { url: url.into(), options: "{}".into() };
        let (filter, start, secret) = (Filter::default(), Start::Now, Secret(vec![7; 32]));
        world
            .ask(office, NewSubscription { name: name.into(), target, filter, start, secret })
            .unwrap();
    }
    world.put(office, "e", json!({"start": "2090-01-01T09:00:00"}));
    world.settle();
    let mail = |world: &mut World| {
        sent(world).into_iter().find(|attempt| attempt.subscription.name == "mail").unwrap()
    };
    let first = mail(&mut world);
    answer(&mut world, office, &first, taken());
    // The new office lacks the event, which is then tentative, also in the webhook's open delivery.
    world.join(office, 2, "Boston");
    world.ask(office, Replay { system: "mail".into(), what: Replayed::Since(0) }).unwrap();
    world.settle();
    let (again, disk) = (mail(&mut world), &*world.offices[&office].disk.0);
    let crm = subscriptions(disk).unwrap().into_iter().find(|found| found.name == "crm").unwrap();
    let renewed = fasti_outbox::owed(disk, crm.id, "e").unwrap().unwrap();
    assert!(renewed.version > again.delivery.version);
    let replay = Mailing::read(disk, again.subscription.id, "e").unwrap().replay;
    assert_eq!(replay, Some(again.delivery.version));
}
