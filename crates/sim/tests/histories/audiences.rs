//! Rare combinations of first days, stays and audiences, which generated histories seldom have.

use serde_json::json;

use super::run::run;
use super::sample::{approve, bob, decide, start, update, webhook};
use super::step::Office::{Boston, Denver};
use super::step::{Actor, Format, Step, User, Version};

#[test]
fn a_stay_or_a_revocation_before_the_first_day_leaves_earlier_deadlines_alone() {
    let deadlines =
        json!({ "Due first": "2090-03-05", "Due second": "2090-03-15", "Due third": "2090-04-01" });
    let history = [
        start(),
        update(&json!({ "fasti:deadlines": deadlines })),
        update(&json!({ "fasti:from": "2090-03-10", "fasti:suspended": ["Boston"] })),
        update(&json!({ "fasti:from": "2090-04-15", "limit": 2 })),
        update(&json!({ "start_date": "2090-04-10" })),
        update(&json!({ "start_date": "2090-04-20", "title": "Trips" })),
        Step::Check,
        decide(Actor(Denver, User::Ann), "revoke"),
    ];
    assert_eq!(run(&history, None).findings.found, []);
}

#[test]
fn a_regional_policy_skips_other_systems_and_outlasts_its_office() {
    let history = [
        webhook(),
        Step::Webhook(Denver, Version::Effective, Format::Plain),
        Step::Webhook(Boston, Version::Approved, Format::Plain),
        start(),
        update(&json!({ "fasti:offices": ["Boston"], "fasti:implement_by": "2090-03-10" })),
        approve(),
        decide(bob(Boston), "sign-off"),
        update(&json!({ "fasti:offices": ["Denver"] })),
        Step::Wait { days: 3 },
        Step::RenameOffice(Boston),
        Step::CloseOffice(Boston),
    ];
    assert_eq!(run(&history, None).findings.found, []);
}

#[test]
fn a_first_proposal_keeps_an_office_that_closes_before_it_joins_the_audience() {
    let proposal = json!({ "title": "Travel", "start_date": "2090-03-01", "fasti:offices": ["Core", "Denver"], "fasti:review": "proposal" });
    let fields = proposal.as_object().unwrap().clone();
    let history = [
        Step::Publish { by: bob(Denver), policy: "A", kind: "policy_start", fields },
        // The check of this step adds Boston to the audience from next year on.
        Step::RenameOffice(Boston),
        Step::CloseOffice(Boston),
    ];
    assert_eq!(run(&history, None).findings.found, []);
}
