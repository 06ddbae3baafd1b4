//! Histories in which a system holds a copy that later changes outdate.

use serde_json::{Value, json};

use super::run::run;
use super::sample::{approve, bob, decide, publish, start, update};
use super::step::Office::{Boston, Core, Denver};
use super::step::{Actor, Filter, Format, Office, Step, User, Version, ZONE};

#[test]
fn a_filter_of_types_leaves_a_system_with_an_old_date() {
    let filter = Filter { types: vec!["policy_start", "policy_end"], ..Filter::default() };
    assert_passes(&[
        Step::Webhook(Boston, Version::Effective, Format::Plain),
        Step::FilteredWebhook(Boston, Version::Effective, Format::Plain, filter),
        start(),
        approve(),
        update(&json!({ "start_date": "2090-03-08" })),
        approve(),
        Step::Check,
        Step::Restart(Boston),
    ]);
}

#[test]
fn a_filter_of_offices_leaves_a_system_with_an_old_event() {
    let filter = Filter { offices: vec![Core], ..Filter::default() };
    assert_passes(&[
        Step::Webhook(Boston, Version::Working, Format::CloudEvents),
        Step::FilteredWebhook(Boston, Version::Working, Format::CloudEvents, filter.clone()),
        Step::MailingList(Boston, filter),
        create_lunch(),
        edit_lunch(Denver, &json!({ "start": "2090-04-04T12:00:00" })),
    ]);
}

#[test]
fn an_event_that_leaves_a_filters_calendars_is_removed() {
    let filter = Filter { calendars: vec!["default"], ..Filter::default() };
    assert_passes(&[
        Step::Webhook(Boston, Version::Effective, Format::CloudEvents),
        Step::FilteredWebhook(Boston, Version::Effective, Format::CloudEvents, filter),
        create_lunch(),
        edit_lunch(Denver, &json!({ "fasti:calendar": "policies" })),
    ]);
}

#[test]
fn a_canceled_policy_does_not_arrive_as_a_start() {
    let filter = Filter { types: vec!["policy_start"], ..Filter::default() };
    assert_passes(&[
        Step::Webhook(Boston, Version::Effective, Format::CloudEvents),
        Step::FilteredWebhook(Boston, Version::Effective, Format::CloudEvents, filter),
        Step::Outage(Boston),
        start(),
        publish("policy_cancel", &json!({})),
    ]);
}

#[test]
fn a_restore_hides_no_outdated_copy() {
    let filter = Filter { offices: vec![Core], ..Filter::default() };
    assert_passes(&[
        Step::Webhook(Boston, Version::Working, Format::CloudEvents),
        Step::FilteredWebhook(Boston, Version::Working, Format::CloudEvents, filter.clone()),
        Step::MailingList(Boston, filter),
        Step::BackUpNode(Boston),
        create_lunch(),
        edit_lunch(Denver, &json!({ "start": "2090-04-04T12:00:00" })),
        Step::RestoreNode(Boston),
    ]);
}

#[test]
fn guests_and_lists_follow_a_meeting() {
    let guest =
        json!({ "sendTo": { "imip": "mailto:guest@example.org" }, "roles": { "attendee": true } });
    assert_passes(&[
        Step::GuestMail(Boston),
        Step::MailingList(Boston, Filter::default()),
        create_lunch(),
        edit_lunch(Core, &json!({ "participants": { "1": guest } })),
        Step::Check,
        edit_lunch(Denver, &json!({ "start": "2090-04-04T12:00:00" })),
        Step::Check,
    ]);
}

#[test]
fn a_list_follows_an_event_that_another_system_begins_to_mail() {
    assert_passes(&[
        Step::MailingList(Boston, Filter::default()),
        create_lunch(),
        Step::Check,
        edit_lunch(Denver, &json!({ "start": "2090-04-05T12:00:00", "fasti:invite": false })),
    ]);
}

#[test]
fn a_list_is_mailed_each_change_of_a_running_policy() {
    assert_passes(&[
        Step::MailingList(Boston, Filter::default()),
        start(),
        Step::Check,
        update(&json!({ "limit": 2 })),
        Step::Check,
        approve(),
        decide(Actor(Denver, User::Ann), "revoke"),
    ]);
}

#[test]
fn a_list_is_mailed_an_end_that_has_passed() {
    assert_passes(&[
        Step::MailingList(Boston, Filter::default()),
        start(),
        publish("policy_end", &json!({ "end_date": "2090-03-10" })),
    ]);
}

#[test]
fn a_working_copy_says_when_a_successor_applies() {
    let fields = json!({ "start_date": "2090-03-23" }).as_object().unwrap().clone();
    let by = Actor(Denver, User::Ann);
    assert_passes(&[
        Step::Webhook(Boston, Version::Working, Format::Plain),
        start(),
        approve(),
        Step::Publish { by: bob(Core), policy: "B", kind: "policy_start", fields },
        Step::Decide { by, policy: "B", action: "approve", body: json!({ "supersedes": ["A"] }) },
        Step::Check,
        Step::Wait { days: 5 },
    ]);
}

fn create_lunch() -> Step {
    let event = json!({ "title": "Lunch", "start": "2090-04-03T12:00:00", "timeZone": ZONE, "duration": "PT1H" });
    Step::CreateEvent { by: bob(Core), uid: "lunch", event }
}

fn edit_lunch(office: Office, patch: &Value) -> Step {
    let patch = patch.as_object().unwrap().clone();
    Step::EditEvent { by: bob(office), uid: "lunch".into(), patch, is_whole: false }
}

#[track_caller]
fn assert_passes(steps: &[Step]) {
    let outcome = run(steps, None);
    assert_eq!(outcome.findings.found, []);
    let mut responses = outcome.responses.iter().flatten();
    assert!(responses.all(|(status, _)| *status < 300), "{:?}", outcome.responses);
}
