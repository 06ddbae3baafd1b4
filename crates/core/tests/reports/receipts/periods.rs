//! The receipts for amendments and endings, as an outsider reads them from a bundle.

use fasti_core::command::{ConfirmationState, PeriodConfirmation, PeriodSubject, Revoke};
use jiff::{Timestamp, ToSpan as _};

use super::*;

use ConfirmationState::{Confirmed, Unconfirmed};
use PeriodSubject::{Cancellation, Terms};

/// An office's periods in a verified bundle.
fn proven_periods(world: &mut World, office: OfficeId) -> Vec<PeriodConfirmation> {
    let evidence = world.ask(office, EvidenceQuery { policy: Some("A".into()), as_of: AsOf::Now });
    let report = verified(world, office, &evidence.unwrap()).dated_report();
    let periods = report.compliance[0].iter().flat_map(|compliance| &compliance.confirmations);
    periods.filter(|period| period.office == office).cloned().collect()
}

fn proven(world: &mut World, office: OfficeId) -> Vec<(PeriodSubject, ConfirmationState)> {
    proven_periods(world, office).iter().map(|period| (period.subject, period.state)).collect()
}

fn amend(world: &mut World, core: OfficeId, days: i32) {
    let now = Timestamp::from_millisecond(world.wall()).unwrap();
    let from = now.in_tz("UTC").unwrap().date() + days.days();
    let payload = json!({ "policy_id": "A", "limit": from.day(), "fasti:from": from.to_string() });
    let update = json!({ "type": "policy_update", "payload": payload });
    world.ask(core, PolicyEvent::from_json(update).unwrap()).unwrap();
    approve(world, core);
}

/// Lets the office's systems accept everything, including the deliveries that say that it has settled.
fn accept(world: &mut World, office: OfficeId) {
    for _ in 0..2 {
        world.settle();
        confirm_all(world, office);
    }
    world.settle();
}

/// Policy A has an amendment from the day after tomorrow, and the office's system has its original terms.
fn amended_policy() -> (World, OfficeId, OfficeId) {
    let (mut world, [core, office, _]) = network();
    subscribe(&mut world, office, "payroll", "{}", Filter { approved: true, ..Filter::default() });
    world.publish(core, "A", "2000-04-01");
    amend(&mut world, core, 2);
    accept(&mut world, office);
    (world, core, office)
}

#[test]
fn a_bundle_proves_an_amendment_and_a_revocation_only_once_systems_took_them() {
    let (mut world, core, office) = amended_policy();
    assert_eq!(proven(&mut world, office), [(Terms, Confirmed)]);

    world.sleep(2 * DAY);
    world.settle();
    assert_eq!(proven(&mut world, office), [(Terms, Confirmed), (Terms, Unconfirmed)]);
    accept(&mut world, office);
    assert_eq!(proven(&mut world, office), [(Terms, Confirmed), (Terms, Confirmed)]);

    world.sleep(DAY);
    world.ask(core, Revoke { policy: "A".into() }).unwrap();
    world.settle();
    assert_eq!(proven(&mut world, office)[2], (Cancellation, Unconfirmed));
    accept(&mut world, office);
    assert_eq!(proven(&mut world, office)[2], (Cancellation, Confirmed));

    let signed = receipts(&world, core);
    world.restart(office);
    accept(&mut world, office);
    assert_eq!(receipts(&world, core), signed, "an office signs for each period once");
}

#[test]
fn a_later_version_keeps_the_receipts_of_the_periods_that_it_does_not_change() {
    let (mut world, core, office) = amended_policy();
    world.sleep(2 * DAY);
    accept(&mut world, office);

    world.sleep(2 * DAY);
    amend(&mut world, core, 0);
    world.settle();
    let expected = [(Terms, Confirmed), (Terms, Confirmed), (Terms, Unconfirmed)];
    assert_eq!(proven(&mut world, office), expected);
}

#[test]
fn a_later_version_keeps_the_times_of_unchanged_periods() {
    let receipts = |world: &mut World, office| {
        let periods = proven_periods(world, office).into_iter();
        periods
            .map(|period| (period.evidence.map(|found| found.time), period.late))
            .collect::<Vec<_>>()
    };
    let (mut world, core, office) = amended_policy();

    // The system takes the amendment a day late.
    world.sleep(3 * DAY);
    accept(&mut world, office);
    let before = receipts(&mut world, office);
    assert!(matches!(before[..], [(Some(_), false), (Some(_), true)]), "{before:?}");

    world.sleep(2 * DAY);
    amend(&mut world, core, 9);
    accept(&mut world, office);
    assert_eq!(receipts(&mut world, office), before);
}

#[test]
fn a_claim_for_a_period_that_is_due_at_a_crash_is_signed_at_startup() {
    let (mut world, core, office) = amended_policy();
    world.ask(core, Revoke { policy: "A".into() }).unwrap();
    world.settle();
    for attempt in sent(&mut world) {
        answer(&mut world, office, &attempt, taken());
    }
    assert_eq!(proven(&mut world, office)[1], (Cancellation, Unconfirmed));

    world.restart(office);
    world.settle();
    assert_eq!(proven(&mut world, office)[1], (Cancellation, Confirmed));
}
