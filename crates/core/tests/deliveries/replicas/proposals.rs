//! Subscriptions that get only adopted terms.

use fasti_model::command::{EditSubscription, Replay, Replayed};
use fasti_model::systems::SubscriptionEdit;

use super::*;

const BROKER: &str = "amqp://rabbit.example/";
const IN_FORCE: &str = r#"{"effective":true,"proposals":false}"#;
const PLAIN_IN_FORCE: &str = r#"{"format":"plain","effective":true,"proposals":false}"#;

fn replay(network: &mut Network, what: Replayed) -> Value {
    network.world.ask(network.branch, Replay { system: "crm".into(), what }).unwrap();
    network.calls([])
}

/// CloudEvents are repeated when they settle.
fn distinct(mut calls: Value) -> Value {
    calls.as_array_mut().unwrap().dedup();
    calls
}

#[test]
fn a_first_proposal_arrives_only_when_it_is_approved() {
    let terms = json!({"budget": 1, "fasti:deadlines": {"File": "2090-01-01"}});
    for (url, options) in [(WEBHOOK, PLAIN_IN_FORCE), (BROKER, IN_FORCE)] {
        for filter in [Filter::default(), only("policy_start")] {
            let has_parts = url == BROKER && filter.types.is_empty();
            let mut network = Network::with(url, options, filter);
            assert_eq!(network.run([start(), propose()]), []);
            assert_eq!(network.run([update(terms.clone())]), []);
            assert_eq!(replay(&mut network, Replayed::Event("policy-A".into())), json!([]));
            assert_eq!(replay(&mut network, Replayed::Since(i64::MIN)), json!([]));

            let all = network.approve_all();
            let (own, parts): (Vec<_>, Vec<_>) = all.iter().partition(|one| one.uid == "policy-A");
            assert_eq!(json!([[own[0].kind, own[0].payload]]), call("policy_start", terms.clone()));
            assert_eq!(!parts.is_empty(), has_parts, "{options}");
        }
    }
}

#[test]
fn a_rejected_first_proposal_never_arrives() {
    for (url, options) in [(WEBHOOK, PLAIN_IN_FORCE), (BROKER, IN_FORCE)] {
        let mut network = Network::with(url, options, Filter::default());
        assert_eq!(network.run([start(), propose()]), []);
        assert_eq!(network.run([reject()]), []);
        assert_eq!(replay(&mut network, Replayed::Since(i64::MIN)), json!([]));
    }
}

#[test]
fn a_broker_gets_published_policies_and_stays_but_no_pending_change() {
    let mut network = Network::with(BROKER, IN_FORCE, Filter::default());
    assert_eq!(distinct(network.calls([start()])), call("policy_start", json!({})));
    network.run([approve()]);
    let calls = network.run([update(json!({"fasti:suspended": true}))]);
    assert!(calls.iter().all(|call| json!(call.payload) == payload(json!({}))), "{calls:?}");
    let stay = network.run([approve()]).pop().unwrap();
    assert_eq!(
        json!([stay.kind, json!(stay.payload)["fasti:status"]]),
        json!(["policy_cancel", "suspended"])
    );
}

#[test]
fn turning_proposals_off_cancels_those_that_a_system_has() {
    let mut network = Network::with(WEBHOOK, EFFECTIVE, Filter::default());
    network.run([start(), propose()]);
    let target = Some(Target { url: WEBHOOK.into(), options: PLAIN_IN_FORCE.into() });
    let edit = SubscriptionEdit { target, ..SubscriptionEdit::default() };
    network.world.ask(network.branch, EditSubscription { system: "crm".into(), edit }).unwrap();
    assert_eq!(
        replay(&mut network, Replayed::Since(i64::MIN)),
        json!([["policy_cancel", {"policy_id": "A", "fasti:status": "not_applicable"}]])
    );
    assert_eq!(network.calls([approve()]), call("policy_start", json!({})));
}
