//! Reports and statuses after a policy is canceled, superseded or stayed.
#![allow(clippy::unwrap_used)]

use fasti_tests::mocks::WebhookSink;
use fasti_tests::{Cluster, Dav, Node, fasti, wait_for};
use serde_json::{Value, json};

use crate::compatibility::upgrade::does;
use crate::subscriptions::missing::shows;

#[test]
fn a_system_that_dropped_a_policy_needs_no_later_terms_to_be_counted() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    does(
        core,
        &format!("subscription add CRM {} --kind webhook --types policy_start", system.url()),
    );

    // The delayed start has the current state, which is canceled.
    does(core, "subscription pause CRM");
    publish(core, "policy_start", "P", json!({"start_date": "2090-04-01", "limit": 50}));
    publish(core, "policy_cancel", "P", json!({}));
    does(core, "subscription resume CRM");
    shows(core, "report --schedule", "1 of 1 1 of 1");

    // The filter leaves out this change.
    publish(core, "policy_update", "P", json!({"limit": 60}));
    shows(core, "report --schedule", "1 of 1 1 of 1");
}

#[test]
fn a_system_that_gets_only_the_revocation_of_a_canceled_policy_is_counted() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    does(core, "policy four-eyes off");
    publish(core, "policy_start", "P", json!({"start_date": "2020-01-01"}));
    publish(core, "policy_cancel", "P", json!({}));
    does(core, "policy approve P --yes");
    does(core, "policy revoke P");

    let system = WebhookSink::start().unwrap();
    let settings = json!({
        "name": "CRM", "callback_url": system.url(), "format": "plain", "start": "beginning", "options": {"effective": true},
    });
    core.api().send("POST", "/v1/subscriptions", &settings).unwrap();
    shows(core, "report --schedule", "1 of 1 1 of 1");
}

#[test]
fn a_deadline_that_a_successor_cancels_is_behind_where_a_filter_leaves_that_out() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = WebhookSink::start().unwrap();
    does(core, "policy four-eyes off");
    does(
        core,
        &format!("subscription add CRM {} --kind webhook --types event_update", system.url()),
    );
    let terms = json!({"start_date": "2090-01-01", "fasti:deadlines": {"Report": "2090-09-01"}});
    publish(core, "policy_start", "Old", terms);
    shows(core, "subscription deliveries --status confirmed", "CRM fasti-part-");
    shows(core, "subscription deliveries", "all deliveries are confirmed");

    publish(core, "policy_start", "New", json!({"start_date": "2090-07-01"}));
    does(core, "policy approve New --supersedes Old --yes");
    shows(core, "subscription deliveries", "behind");
}

#[test]
fn an_office_that_is_stayed_for_every_meeting_knows_that_others_attend() {
    let cluster = Cluster::of(&fasti(), &["Core", "Boston"]).unwrap();
    let [core, boston] = &cluster.nodes[..] else { unreachable!() };
    Dav::of(core, "sue").unwrap();
    publish(core, "policy_start", "P", json!({"start_date": "2090-01-01"}));
    let stay = json!({"fasti:from": "2090-03-01", "fasti:suspended": ["Boston"]});
    publish(core, "policy_update", "P", stay);
    let meeting =
        json!({"rule": "FREQ=DAILY", "time": "09:00", "timeZone": "UTC", "duration": "PT1H"});
    publish(
        core,
        "policy_update",
        "P",
        json!({"fasti:from": "2090-04-01", "fasti:meeting": meeting}),
    );
    cluster.wait_until_equal().unwrap();

    let range = "from=2090-04-03T00:00:00Z&to=2090-04-04T00:00:00Z";
    let path = format!("/v1/people/busy?addresses=sue@core.fasti.invalid&{range}");
    let busy = || boston.api().get(&path).unwrap()["people"][0]["busy"].take();
    let expected = json!([{"start": "2090-04-03T09:00:00Z", "end": "2090-04-03T10:00:00Z", "tentative": false}]);
    let found = wait_for("the meeting", || Ok(busy() == expected));
    assert!(found.is_ok(), "expected {expected}, but found {}", busy());
}

fn publish(node: &Node, kind: &str, policy: &str, mut payload: Value) {
    payload["policy_id"] = json!(policy);
    node.api().send("POST", "/v1/publish", &json!({"type": kind, "payload": payload})).unwrap();
}
