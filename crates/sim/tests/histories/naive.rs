//! One short history for each thing that can happen to the naive user.

use serde_json::json;

use super::run::run;
use super::sample::{approve, publish, start, update};
use super::step::NaiveStep::{Become, Reject, RejectMany, Replace, Stall, Subscribe};
use super::step::Office::Boston;
use super::step::Step::Naive;
use super::step::{Condition, Format, Step, Symptom, policy_uid};

const SUBSCRIBE: Step = Naive(Subscribe(Boston, Format::Plain));

#[test]
fn a_pending_change_does_not_reach_her() {
    assert_passes(&[
        Naive(Subscribe(Boston, Format::CloudEvents)),
        start(),
        approve(),
        update(&json!({ "limit": 999 })),
    ]);
}

#[test]
fn a_first_proposal_does_not_reach_her() {
    assert_passes(&[SUBSCRIBE, Step::RequireApproval(true), start(), approve()]);
}

#[test]
fn a_late_subscriber_gets_the_schedule() {
    assert_passes(&[start(), approve(), SUBSCRIBE]);
}

#[test]
fn a_new_url_gets_the_schedule() {
    assert_passes(&[SUBSCRIBE, start(), Naive(Replace)]);
}

#[test]
fn a_listener_catches_up_after_a_week() {
    assert_passes(&[
        SUBSCRIBE,
        start(),
        Naive(Become(Condition::Down)),
        move_to("2090-03-08"),
        Step::Wait { days: 7 },
    ]);
}

#[test]
fn a_sign_in_page_confirms_nothing() {
    assert_passes(&[
        SUBSCRIBE,
        start(),
        Naive(Become(Condition::BehindSignIn)),
        move_to("2090-03-08"),
    ]);
}

#[test]
fn a_request_that_timed_out_does_not_undo_its_successor() {
    assert_passes(&[
        SUBSCRIBE,
        start(),
        Naive(Stall { seconds: 20, symptom: Symptom::Silence }),
        move_to("2090-03-08"),
        move_to("2090-03-15"),
    ]);
}

#[test]
fn a_request_that_got_504_does_not_undo_a_cancellation() {
    assert_passes(&[
        SUBSCRIBE,
        start(),
        Naive(Stall { seconds: 540, symptom: Symptom::GatewayTimeout }),
        move_to("2090-03-08"),
        publish("policy_cancel", &json!({})),
    ]);
}

#[test]
fn a_request_in_flight_at_a_restart_does_not_undo_its_successor() {
    assert_passes(&[
        SUBSCRIBE,
        start(),
        Naive(Stall { seconds: 200, symptom: Symptom::Silence }),
        move_to("2090-03-08"),
        Step::Restart(Boston),
        move_to("2090-03-15"),
        Step::Restart(Boston),
    ]);
}

#[test]
fn a_request_from_before_a_restore_does_not_undo_its_successor() {
    assert_passes(&[
        SUBSCRIBE,
        start(),
        Step::BackUpNode(Boston),
        Naive(Stall { seconds: 200, symptom: Symptom::GatewayTimeout }),
        move_to("2090-03-08"),
        move_to("2090-03-15"),
        Step::RestoreNode(Boston),
    ]);
}

#[test]
fn a_late_start_does_not_bring_back_an_erased_policy() {
    assert_passes(&[
        SUBSCRIBE,
        Naive(Stall { seconds: 200, symptom: Symptom::GatewayTimeout }),
        start(),
        Step::Erase { uid: policy_uid("A"), only_history: false },
    ]);
}

#[test]
fn rejected_policies_delay_no_other() {
    assert_passes(&[
        SUBSCRIBE,
        start(),
        Naive(Reject("A")),
        move_to("2090-03-08"),
        Naive(RejectMany(40)),
    ]);
}

fn move_to(first_day: &str) -> Step {
    update(&json!({ "start_date": first_day }))
}

#[track_caller]
fn assert_passes(steps: &[Step]) {
    let outcome = run(steps, None);
    assert_eq!(outcome.findings.found, []);
    let mut responses = outcome.responses.iter().flatten();
    assert!(responses.all(|(status, _)| *status < 300), "{:?}", outcome.responses);
}
