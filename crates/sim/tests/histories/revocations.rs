//! Revoked and canceled policies in every output.

use serde_json::json;

use super::run::run;
use super::sample::{approve, confirmed, decide, publish, start, update};
use super::step::Office::{Boston, Core, Denver};
use super::step::{Actor, Format, Step, User, Version};

#[test]
fn a_revoked_policy_keeps_its_adopted_terms_in_every_output() {
    let propose = |title: &str| {
        update(
            &json!({ "title": title, "start_date": "2090-03-10", "fasti:offices": ["Denver"], "fasti:review": "proposal" }),
        )
    };
    for is_approved in [false, true] {
        let mut history = Vec::new();
        history.extend(
            [Version::Working, Version::Effective, Version::Approved]
                .map(|version| Step::Webhook(Core, version, Format::Plain)),
        );
        history.extend([start(), update(&json!({ "limit": 2 }))]);
        history.extend(is_approved.then(approve));
        let revoke = decide(Actor(Denver, User::Ann), "revoke");
        history.extend([
            propose("Cuts"),
            Step::Isolate(Boston),
            revoke,
            Step::Check,
            propose("Revival"),
        ]);
        assert_eq!(run(&history, None).findings.found, [], "approved: {is_approved}");
    }
}

#[test]
fn an_effective_webhook_follows_calendars_for_a_policy_that_was_canceled_on_all_its_days() {
    let terms = json!({ "title": "Travel", "start_date": "2090-03-25", "end_date": "2090-03-29", "limit": 1 });
    let history = [
        Step::Webhook(Core, Version::Effective, Format::Plain),
        publish("policy_start", &terms),
        update(&json!({ "limit": 2, "fasti:from": "2090-03-27" })),
        publish("policy_cancel", &json!({})),
        Step::Wait { days: 14 },
        confirmed(publish("policy_start", &json!({ "start_date": "2090-03-25" }))),
    ];
    assert_eq!(run(&history, None).findings.found, []);
}

#[test]
fn an_act_that_leaves_neither_or_both_of_a_succession_in_force_breaks_no_rule() {
    let by = Actor(Denver, User::Ann);
    let fields = json!({ "title": "Trips", "start_date": "2090-03-10" });
    let fields = fields.as_object().unwrap().clone();
    let succession = [
        start(),
        update(&json!({ "fasti:deadlines": { "Due report": "2090-04-20" } })),
        Step::Publish { by: Actor(Core, User::Bob), policy: "B", kind: "policy_start", fields },
        Step::Check,
        approve(),
        // This cancels A's deadline.
        confirmed(Step::Decide {
            by,
            policy: "B",
            action: "approve",
            body: json!({ "supersedes": ["A"] }),
        }),
    ];
    let revoke = Step::Decide { by, policy: "B", action: "revoke", body: json!({}) };
    for act in [confirmed(revoke), confirmed(approve())] {
        let history = [&succession[..], &[act]].concat();
        assert_eq!(run(&history, None).findings.found, []);
    }
}
