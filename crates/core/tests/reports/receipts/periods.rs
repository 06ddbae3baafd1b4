//! The receipts for amendments and endings, as an outsider reads them from a bundle.

use fasti_model::command::{
    ConfirmationState, MissingSystems, PeriodConfirmation, PeriodSubject, Revoke,
};
use fasti_model::systems::mailed;
use fasti_outbox::subscriptions;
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

/// Policy A is in force. A mailing list at the office has handled its start and this change.
fn mailed_policy(types: &[&str], mut change: serde_json::Value) -> (World, OfficeId, OfficeId) {
    let (mut world, [core, office, _]) = network();
    let options = json!({ "to": "staff@example.org" }).to_string().into();
    let list = NewSubscription {
        name: "staff".into(),
        target: Target { url: "smtp://mail.example".into(), options },
        filter: Filter {
            types: types.iter().map(|&kind| kind.into()).collect(),
            ..Filter::default()
        },
        secret: Secret(vec![7; 32]),
        start: Start::Now,
    };
    world.ask(office, list).unwrap();

    let start = json!({ "policy_id": "A", "start_date": "2000-04-01", "end_date": "2090-12-31", "meals": 30 });
    change["policy_id"] = json!("A");
    for (kind, payload) in [("policy_start", start), ("policy_update", change)] {
        let publication = json!({ "type": kind, "payload": payload });
        world.ask(core, PolicyEvent::from_json(publication).unwrap()).unwrap();
        accept(&mut world, office);
    }
    (world, core, office)
}

/// Restarts an office as if release 0.7 had made all its deliveries, whose rows have the same form.
fn upgrade_from_0_7(world: &mut World, office: OfficeId) {
    let disk = &world.offices[&office].disk;
    for subscription in subscriptions(&*disk.0).unwrap() {
        let key = [b"progress/", &subscription.id.0.to_be_bytes()[..], b"a"].concat();
        disk.0.commit(&[fasti_base::disk::Write { table: Table::Meta, key, value: None }]);
    }
    disk.forget("periods-checked");
    world.restart(office);
    world.settle();
}

fn is_missing(world: &mut World, office: OfficeId) -> bool {
    !world.ask(office, MissingSystems { uid: UID.into() }).unwrap().is_empty()
}

#[test]
fn an_upgrade_names_a_list_only_for_a_change_that_its_mail_did_not_tell() {
    let today = Timestamp::from_millisecond(network().0.wall()).unwrap().in_tz("UTC").unwrap();
    let amendment = json!({ "meals": 40, "fasti:from": today.date().to_string() });
    let all: &[&str] = &[];
    let cases = [
        (all, json!({ "meals": 40 }), true),
        (all, json!({ "meals": 40, "title": "Trips" }), true),
        (all, json!({ "hotels": 90 }), true),
        (all, json!({ "meals": 40, "fasti:from": "2001-01-01" }), true),
        (&["policy_start", "policy_update"], amendment.clone(), true),
        (all, amendment, false),
        (all, json!({ "title": "Trips" }), false),
        (all, json!({ "end_date": "2080-12-31" }), false),
    ];
    for (types, change, is_untold) in cases {
        let (mut world, core, office) = mailed_policy(types, change.clone());
        upgrade_from_0_7(&mut world, office);

        assert!(sent(&mut world).is_empty(), "{change}");
        for asked in [office, core] {
            assert_eq!(is_missing(&mut world, asked), is_untold, "{change}");
        }
    }
}

#[test]
fn the_next_delivery_mails_a_change_that_release_0_7_did_not_tell() {
    let (mut world, core, office) = mailed_policy(&[], json!({ "meals": 40 }));
    upgrade_from_0_7(&mut world, office);

    approve(&mut world, core);
    world.settle();
    let attempts = confirm_all(&mut world, office);
    let event = &attempts[0].delivery.event;
    assert!(event[mailed::TERMS].as_str().unwrap().contains("meals: 40"));
    assert!(!event.contains_key(mailed::UNCHANGED));

    accept(&mut world, office);
    assert!(!is_missing(&mut world, office));
    assert_eq!(proven(&mut world, office), [(Terms, Confirmed)]);
}

#[test]
fn an_office_signs_for_no_period_while_a_skipped_change_leaves_a_copy_outdated() {
    let (mut world, core, office) = mailed_policy(&[], json!({ "title": "Trips" }));
    subscribe(&mut world, office, "payroll", "{}", Filter::default());

    world.patch(core, UID, json!({ "title": "Tours" }));
    // The second delivery says that the change has settled.
    for _ in 0..2 {
        world.settle();
        for attempt in sent(&mut world) {
            let is_list = attempt.subscription.name == "staff";
            let outcome = if is_list { Outcome::Skipped { receipt: Vec::new() } } else { taken() };
            answer(&mut world, office, &attempt, outcome);
        }
    }
    world.settle();
    assert!(is_missing(&mut world, office));
    assert_eq!(proven(&mut world, office), [(Terms, Unconfirmed)]);
}
