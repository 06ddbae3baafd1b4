//! Writers who read no warnings: each surprise needs a confirmation, and a nightly resend reverts nothing.

use serde_json::{Value, json};

use super::run::run;
use super::sample::{approve, bob, confirmed, decide, publish, start, update};
use super::step::Office::{Boston, Core, Denver};
use super::step::{Actor, Answer, Step, User, ZONE};

const NIGHT: Step = Step::Wait { days: 1 };

#[test]
fn a_surprise_waits_for_its_confirmation_except_on_the_day_of_adoption() {
    let meeting = json!({ "time": "13:00", "timeZone": ZONE, "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=TU" });
    let surprises = [
        update(&json!({ "fasti:offices": ["Core", "Denver"] })),
        update(&json!({ "fasti:meeting": meeting })),
        update(&json!({ "fasti:implement_by": "2090-08-01" })),
        decide(bob(Core), "propose"),
        // A new day names only its own effects.
        update(&json!({ "start_date": "2090-03-02", "fasti:meeting": meeting })),
        update(&json!({ "end_date": "2090-12-31", "fasti:implement_by": "2090-08-01" })),
    ];
    let overdue = [start(), update(&json!({ "fasti:implement_by": "2090-03-10" }))];

    for surprise in surprises {
        let at_once = statuses(&[&overdue[..], std::slice::from_ref(&surprise)].concat());
        assert!(at_once[2] < 300, "{surprise}: {at_once:?}");

        let next_day = [NIGHT, given_up(surprise.clone()), confirmed(surprise.clone())];
        let later = statuses(&[&overdue[..], &next_day].concat());
        assert!(later[2] == 409 && later[3] < 300, "{surprise}: {later:?}");
    }
}

#[test]
fn any_office_moves_a_running_policy_into_the_future_in_one_call() {
    let history = [
        start(),
        update(&json!({ "fasti:implement_by": "2090-03-10" })),
        NIGHT,
        at_boston("policy_update", &json!({ "start_date": "2090-05-01" })),
    ];
    let outcome = run(&history, None);
    assert_eq!(outcome.findings.found, []);
    assert_eq!(outcome.responses[3], Some((201, String::new())));
}

#[test]
fn nightly_resends_keep_another_offices_date_and_its_cancellation() {
    let record = |limit: u32| {
        let fields = json!({ "title": "Travel", "start_date": "2090-03-01", "end_date": null, "limit": limit });
        let fields = fields.as_object().unwrap().clone();
        Step::Publish { by: Actor(Core, User::Platform), policy: "A", kind: "policy_start", fields }
    };
    let history = [
        Step::AddPlatform(Core),
        record(50),
        NIGHT,
        record(50),
        at_boston(
            "policy_update",
            &json!({ "start_date": "2090-04-01", "end_date": "2090-06-30" }),
        ),
        NIGHT,
        record(50),
        record(60),
        at_boston("policy_cancel", &json!({})),
        NIGHT,
        record(60),
        record(50),
    ];
    assert_eq!(statuses(&history), [201; 8]);
}

#[test]
fn a_resend_to_a_revoked_policy_calls_no_pending_value_applied() {
    let record = json!({ "title": "Trips", "start_date": "2090-03-01", "limit": 1 });
    let history = [
        start(),
        approve(),
        decide(Actor(Denver, User::Ann), "revoke"),
        publish("policy_start", &record),
        at_boston("policy_update", &json!({ "limit": 2 })),
        publish("policy_start", &record),
    ];
    assert_eq!(statuses(&history), [201, 200, 200, 201, 201, 201]);
}

#[test]
fn a_writer_who_only_repeats_her_last_value_is_asked() {
    let revert = update(&json!({ "limit": 1 }));
    let history = [
        start(),
        at_boston("policy_update", &json!({ "limit": 2 })),
        given_up(revert.clone()),
        confirmed(revert),
    ];
    assert_eq!(statuses(&history), [201, 201, 409, 201]);
}

#[test]
fn null_clears_a_last_day_and_a_misspelled_one_is_refused() {
    let history = [
        start(),
        publish("policy_end", &json!({ "end_date": "2090-06-30" })),
        update(&json!({ "title": "Trips", "endDate": "2090-07-31" })),
        update(&json!({ "end_date": null })),
    ];
    assert_eq!(statuses(&history), [201, 201, 422, 201]);
}

fn given_up(step: Step) -> Step {
    Step::IfAsked(Answer::GiveUp, Box::new(step))
}

fn at_boston(kind: &'static str, fields: &Value) -> Step {
    let fields = fields.as_object().unwrap().clone();
    Step::Publish { by: bob(Boston), policy: "A", kind, fields }
}

/// Runs a history that must break no rule.
#[track_caller]
fn statuses(history: &[Step]) -> Vec<u16> {
    let outcome = run(history, None);
    assert_eq!(outcome.findings.found, []);
    outcome.statuses()
}
