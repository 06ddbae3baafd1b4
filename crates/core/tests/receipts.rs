//! Receipts, confirmations and sign-offs, and the report and short proof that are built from them.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeMap;

use fasti_core::command::{
    Act, Approve, AsOf, Condition, Erase, ErasePerson, EvidenceQuery, OfficeEvidence, Person,
    PersonRole, Policy, PolicyReport, Propose, ReceiptProofQuery, ReportQuery, ReportView,
    Reported, SignOff, SignOffView, VersionReport, Withdraw,
};
use fasti_core::level::Level;
use fasti_core::message::Message;
use fasti_core::outbox::{Filter, NewSubscription, Outcome, Secret, Start, Target};
use fasti_core::proof::{Check, ClaimKind, ReceiptProof, ReceiptProofError, Record};
use fasti_core::receipts::{self, Receipt};
use fasti_core::row::{Rejection, Verdict};
use fasti_core::statement::{RECEIPT, Remove, Role, Statement, Succeed};
use fasti_core::{
    Answer, Command, CommandError, Disk as _, DiskError, Input, OfficeId, Reader, Table,
};
use serde_json::json;

use crate::common::history::History;
use crate::common::records::{activate, heal, isolate, stores};
use crate::common::systems::{answer, confirm_all, sent, taken};
use crate::common::{World, signer};

const UID: &str = "policy-A";
const DAY: u64 = 86_400;

/// Core, Office 2 and Office 3 at the newest level.
fn network() -> (World, [OfficeId; 3]) {
    let (mut world, ids) = World::of(3);
    activate(&mut world, ids[0]);
    world.settle();
    (world, ids.try_into().unwrap())
}

fn approve(world: &mut World, at: OfficeId) -> String {
    let request =
        Approve { policy: "A".into(), supersedes: Vec::new(), condition: Condition::Always };
    world.ask(at, request).unwrap().version
}

fn publish_and_approve(world: &mut World, core: OfficeId) -> String {
    world.publish(core, "A", "2024-04-01");
    approve(world, core)
}

fn whole_report(world: &mut World, at: OfficeId, policy: Option<&str>, as_of: AsOf) -> ReportView {
    match world.ask(at, ReportQuery { policy: policy.map(Into::into), as_of, after: None }).unwrap()
    {
        Reported::Report(report) => report,
        Reported::Evidence(evidence) => evidence.report(world.offices[&at].disk.0.clone()).unwrap(),
    }
}

fn report(world: &mut World, at: OfficeId, as_of: AsOf) -> PolicyReport {
    whole_report(world, at, Some("A"), as_of).policies.remove(0)
}

fn current(world: &mut World, at: OfficeId) -> VersionReport {
    report(world, at, AsOf::Now).versions.into_iter().find(|version| version.current).unwrap()
}

fn row(version: &VersionReport, office: OfficeId) -> &OfficeEvidence {
    version.offices.iter().find(|row| row.office == office).unwrap()
}

/// The report that an outsider computes from a bundle.
fn from_bundle(world: &mut World, at: OfficeId, policy: Option<&str>, as_of: AsOf) -> ReportView {
    let evidence = world.ask(at, EvidenceQuery { policy: policy.map(Into::into), as_of }).unwrap();
    let mut check = Check::default();
    check.take(Record::Question(evidence.question.clone(), evidence.signature)).unwrap();
    let take = |record| {
        check.take(record).unwrap();
        Ok::<_, DiskError>(())
    };
    evidence.entries(&*world.offices[&at].disk.0, take).unwrap();
    for notice in &evidence.notices {
        check.take(Record::Notice(notice.clone())).unwrap();
    }
    if evidence.question.has_legacy_report() {
        return check.judge().unwrap().report.clone();
    }
    check.finish().unwrap().report
}

fn sign_off(
    world: &mut World,
    at: OfficeId,
    version: Option<&str>,
    note: &str,
) -> Result<SignOffView, CommandError> {
    world.ask(
        at,
        SignOff { policy: "A".into(), version: version.map(Into::into), note: note.into() },
    )
}

fn as_user(
    world: &mut World,
    at: OfficeId,
    role: PersonRole,
    command: impl Into<Command>,
) -> Result<Answer, CommandError> {
    let person = Person { name: "ann".into(), role };
    world.ask(at, Command::By { person, command: Box::new(command.into()) })
}

/// The number of receipts that an office stores, by author.
fn receipts(world: &World, at: OfficeId) -> BTreeMap<OfficeId, usize> {
    let mut counts = BTreeMap::new();
    for row in world.offices[&at].disk.rows().iter().filter(|row| row.entry.link.kind == RECEIPT) {
        *counts.entry(row.entry.log.author).or_default() += 1;
    }
    counts
}

fn subscribe(world: &mut World, at: OfficeId, name: &str, options: &str, filter: Filter) {
    let target = Target { url: format!("https://{name}.example/hook"), options: options.into() };
    let (name, secret) = (name.into(), Secret(vec![7; 32]));
    world.ask(at, NewSubscription { name, target, filter, secret, start: Start::Now }).unwrap();
}

fn lunch(world: &mut World, at: OfficeId) {
    let title = format!("Lunch {}", world.wall());
    world.put(at, "lunch", json!({ "title": title, "start": "2024-04-01T12:00:00" }));
    world.settle();
}

#[test]
fn a_past_report_survives_later_edits_and_restarts_at_both_levels() {
    for is_activated in [false, true] {
        let (mut world, ids) = World::of(3);
        if is_activated {
            activate(&mut world, ids[0]);
        }
        publish_and_approve(&mut world, ids[0]);
        world.settle();
        let then = AsOf::Time(world.wall());
        let before = report(&mut world, ids[0], then.clone());
        assert_eq!(before.holders.iter().filter(|holder| holder.since.is_some()).count(), 3);
        assert_eq!(before.versions[0].totals.received, 3);

        world.sleep(DAY);
        lunch(&mut world, ids[0]);
        world.publish(ids[0], "B", "2024-05-01");
        world.settle();
        world.restart(ids[0]);
        assert_eq!(report(&mut world, ids[0], then.clone()), before);
        let bundled = from_bundle(&mut world, ids[0], Some("A"), then).policies.remove(0);
        assert!(bundled.holders.iter().all(|holder| holder.since.is_some()));

        // An office's first own entry is newer than its receipt, and must not replace it.
        lunch(&mut world, ids[1]);
        let times = |report: &PolicyReport| {
            Vec::from_iter(report.holders.iter().map(|holder| holder.since))
        };
        assert_eq!(times(&report(&mut world, ids[0], AsOf::Now)), times(&before));
    }
}

#[test]
fn each_office_writes_one_receipt_within_five_seconds_and_then_stays_quiet() {
    let (mut world, [core, second, third]) = network();
    lunch(&mut world, core);
    assert_eq!(receipts(&world, core), BTreeMap::new(), "ordinary events need none");
    let start = world.wall();
    for number in 0..20 {
        world.publish(core, &format!("P{number}"), "2024-04-01");
    }
    publish_and_approve(&mut world, core);
    world.settle_for(5);
    let expected = BTreeMap::from([(second, 1), (third, 1)]);
    assert_eq!(receipts(&world, core), expected);
    let received = row(&current(&mut world, core), third).received.clone().unwrap();
    assert!((start..=start + 5000).contains(&received.time) && received.entry.is_some());

    world.settle();
    let notices = world.offices[&core].disk.notices();
    world.settle_for(600);
    assert_eq!(world.offices[&core].disk.notices(), notices);
    world.restart(second);
    world.settle();
    assert_eq!(receipts(&world, core), expected);
    world.assert_agreed();
}

#[test]
fn startup_does_not_read_receipts_or_sign_offs() {
    let (mut world, [core, second, _]) = network();
    let replayed = |world: &World| {
        let mut count = 0;
        let mut each = |_: &[u8], _: &[u8]| {
            count += 1;
            true
        };
        world.offices[&core].disk.0.range(Table::Statements, &[], &mut each).unwrap();
        count
    };
    let before = replayed(&world);
    world.publish(core, "A", "2024-04-01");
    world.settle();
    sign_off(&mut world, second, None, "").unwrap();
    world.settle();
    assert_eq!(replayed(&world), before);
}

#[test]
fn a_receipt_that_is_due_at_a_crash_is_written_at_startup() {
    let (mut world, [core, second, _]) = network();
    publish_and_approve(&mut world, core);
    world.deliver();
    assert_eq!(receipts(&world, second), BTreeMap::new());
    world.restart(second);
    world.settle_for(5);
    assert_eq!(receipts(&world, core)[&second], 1);
}

#[test]
fn a_newcomer_needs_few_receipts_for_many_policies() {
    let (mut world, core) = World::new();
    activate(&mut world, core);
    for number in 0..1100 {
        world.publish(core, &format!("P{number}"), "2024-04-01");
    }
    let newcomer = world.join(core, 2, "Boston");
    heal(&mut world);
    assert_eq!(receipts(&world, core), BTreeMap::from([(newcomer, 2)]));
    let named = world.offices[&core].disk.rows().into_iter().map(|row| {
        match Statement::of(&row.entry.link) {
            Ok(Statement::Receipt(receipt)) => receipt.stored.len(),
            _ => 0,
        }
    });
    assert_eq!(named.sum::<usize>(), 1100);
}

#[test]
fn nodes_with_the_same_entries_and_outsiders_report_the_same() {
    let (mut world, [core, second, third]) = network();
    world.publish(second, "A", "2024-04-01");
    world.settle();
    isolate(&mut world, third);
    world.patch(second, UID, json!({ "title": "Youth sports" }));
    world.patch(third, UID, json!({ "description": "For all clubs" }));
    world.settle();
    let apart = current(&mut world, core);
    assert_eq!((apart.totals.received, row(&apart, third).received.is_some()), (2, false));
    let healed = world.wall();
    heal(&mut world);
    let merged = current(&mut world, core);
    assert_eq!(merged.version, world.ask(core, Policy { policy: "A".into() }).unwrap().version);
    assert!(merged.offices.iter().all(|row| row.received.as_ref().unwrap().time >= healed));
    sign_off(&mut world, third, None, "Done").unwrap();
    world.settle();
    world.patch(core, UID, json!({ "title": "Youth sports 2024" }));
    approve(&mut world, core);
    world.settle();
    let newcomer = world.join(core, 4, "Late");
    heal(&mut world);

    let expected = report(&mut world, core, AsOf::Now);
    let shape: Vec<_> = expected
        .versions
        .iter()
        .map(|version| (version.approved, version.current, version.totals.signed_off))
        .collect();
    let published = (false, false, 0);
    assert_eq!(shape, [published, published, published, (false, false, 1), (true, true, 0)]);
    for office in [second, third, newcomer] {
        assert_eq!(report(&mut world, office, AsOf::Now), expected);
        for policy in [None, Some("A")] {
            assert_eq!(from_bundle(&mut world, office, policy, AsOf::Now).policies[0], expected);
        }
    }
}

#[test]
fn returning_to_earlier_content_needs_new_evidence() {
    let (mut world, [core, second, third]) = network();
    let first = publish_and_approve(&mut world, core);
    world.settle();
    sign_off(&mut world, second, None, "").unwrap();
    world.patch(core, UID, json!({ "title": "B" }));
    approve(&mut world, core);
    world.settle();
    isolate(&mut world, third);
    world.patch(core, UID, json!({ "title": "A" }));
    assert_eq!(approve(&mut world, core), first);
    world.settle();
    let version = current(&mut world, core);
    assert_eq!((version.totals.received, version.totals.signed_off), (2, 0));
}

#[test]
fn a_long_history_keeps_signed_off_versions_and_counts_the_omitted_ones() {
    let (mut world, [core, second, _]) = network();
    world.publish(core, "A", "2024-04-01");
    world.settle();
    let signed = sign_off(&mut world, second, None, "").unwrap();
    for number in 0..30 {
        world.patch(core, UID, json!({ "title": format!("Draft {number}") }));
    }
    world.settle();
    let report = report(&mut world, core, AsOf::Now);
    assert_eq!((report.versions.len(), report.omitted_versions), (21, 10));
    assert_eq!(
        (&report.versions[0].version, report.versions[0].totals.signed_off),
        (&signed.version, 1)
    );
    assert!(report.versions.iter().all(|version| version.totals.received == 3));
}

#[test]
fn an_auditor_writes_receipts_and_nothing_else_and_delays_no_erasure() {
    let (mut world, [core, ..]) = network();
    let auditor = world.join_as(core, 4, &[Role::Auditor]);
    heal(&mut world);
    world.publish(core, "A", "2020-04-01");
    world.patch(core, UID, json!({ "fasti:policy": { "implementBy": "2020-05-01" } }));
    world.settle();
    let version = current(&mut world, core);
    let evidence = row(&version, auditor);
    assert!(evidence.auditor && evidence.received.is_some() && !evidence.overdue);
    assert_eq!((version.totals.overdue, world.status(core).rejected), (3, 0));
    assert!(matches!(sign_off(&mut world, auditor, None, ""), Err(CommandError::NotAllowed(_))));

    let mut history = History::of(&world, core);
    let forged =
        receipts::SignOff { uid: UID.into(), entries: vec![version.by.entry], note: String::new() };
    let run = history.write(&signer(4), &Statement::SignOff(forged), history.all(), world.wall());
    world.input(core, Input::Received(auditor, Message::Push(vec![run]).encode()));
    let verdict = world.offices[&core].disk.rows().pop().unwrap().verdict;
    assert_eq!(verdict, Verdict::Rejected(Rejection::NotAllowed));
    assert_eq!(current(&mut world, core).totals.signed_off, 0);

    isolate(&mut world, auditor);
    world.ask(core, Erase { uids: [UID.into()].into(), keep: false }).unwrap();
    world.settle();
    let rows = world.offices[&core].disk.rows();
    let edit = rows.iter().find(|row| row.hash == version.by.entry).unwrap();
    assert!(edit.entry.link.body.is_err());
}

#[test]
fn a_receipt_counts_only_for_its_ancestors() {
    let (mut world, [core, second, third]) = network();
    isolate(&mut world, third);
    let mut history = History::of(&world, core);
    let entry = world.publish(core, "A", "2024-04-01").entry;
    world.settle();
    let receipt = Statement::Receipt(Receipt { stored: vec![entry], confirmed: vec![entry] });
    let run = history.write(&signer(3), &receipt, history.all(), world.wall());
    world.input(core, Input::Received(second, Message::Push(vec![run]).encode()));
    assert_eq!(receipts(&world, core)[&third], 1);
    let version = current(&mut world, core);
    assert_eq!((&row(&version, third).received, &row(&version, third).confirmed), (&None, &None));
}

#[test]
fn evidence_that_a_removal_cuts_off_stays_listed_and_past_reports_do_not_change() {
    let (mut world, [core, second, third]) = network();
    publish_and_approve(&mut world, core);
    world.deliver();
    isolate(&mut world, core);
    world.settle();
    sign_off(&mut world, third, None, "Posted").unwrap();
    world.publish(third, "B", "2024-05-01");
    world.patch(third, UID, json!({ "title": "By the third" }));
    world.settle();
    let then = AsOf::Time(world.wall());
    let before = whole_report(&mut world, second, None, then.clone()).policies;
    assert_eq!((before.len(), before[0].policy.changed), (2, true));
    world.sleep(60);
    world.ask(core, Remove { office: third }).unwrap();
    world.link(core, second);
    world.settle();

    for office in [core, second] {
        let version = current(&mut world, office);
        let evidence = row(&version, third);
        let cut_off =
            [&evidence.received, &evidence.signed_off].map(|found| found.as_ref().unwrap().cut_off);
        assert_eq!((evidence.removed, cut_off), (true, [true, true]));
        assert_eq!((version.totals.offices, version.totals.signed_off), (2, 0));
        assert_eq!(whole_report(&mut world, office, None, then.clone()).policies, before);
        assert_eq!(report(&mut world, office, then.clone()), before[0]);
        assert_eq!(from_bundle(&mut world, office, None, then.clone()).policies, before);
        assert_eq!(from_bundle(&mut world, office, Some("A"), then.clone()).policies[0], before[0]);
        let now = report(&mut world, office, AsOf::Now);
        assert!(!now.policy.changed, "building a past report must not change verdicts");
        assert_eq!(from_bundle(&mut world, office, Some("A"), AsOf::Now).policies[0], now);
    }
}

#[test]
fn evidence_and_audience_follow_an_office_to_its_new_key() {
    let (mut world, [core, second, _]) = network();
    world.publish(core, "A", "2024-04-01");
    let offices = json!([{ "office": second, "name": "Office 2" }]);
    world.patch(core, UID, json!({ "fasti:policy": { "offices": offices } }));
    world.settle();
    let before = row(&current(&mut world, core), second).received.clone();
    let succeed = Succeed::new(&world.network, &second, &signer(60));
    world.ask(second, succeed).unwrap();
    world.settle();
    isolate(&mut world, second);
    let disk = world.offices.remove(&second).unwrap().disk;
    let renewed = world.start_again_as(60, disk);
    heal(&mut world);
    world.ask(renewed, Remove { office: second }).unwrap();
    sign_off(&mut world, renewed, None, "").unwrap();
    world.settle();
    let version = current(&mut world, core);
    let [evidence] = &version.offices[..] else { panic!("{version:?}") };
    assert_eq!((evidence.office, evidence.removed, &evidence.received), (renewed, false, &before));
    assert!(evidence.signed_off.is_some());
}

#[test]
fn acknowledgments_stand_in_for_receipts_until_an_office_upgrades() {
    let (mut world, ids) = World::of(3);
    let [core, second, outdated] = ids[..] else { unreachable!() };
    world.level = Level::BASE;
    world.restart(outdated);
    world.level = Level::NEWEST;
    publish_and_approve(&mut world, core);
    world.settle();
    assert_eq!(receipts(&world, core), BTreeMap::new());
    let refused = sign_off(&mut world, second, None, "").unwrap_err();
    assert!(matches!(refused, CommandError::FeatureInactive { .. }), "{refused}");
    let before = current(&mut world, core);
    assert!(row(&before, second).received.as_ref().unwrap().entry.is_none());

    activate(&mut world, core);
    world.patch(core, UID, json!({ "title": "B" }));
    approve(&mut world, core);
    world.settle();
    let after = current(&mut world, core);
    assert_eq!(after.totals.received, 3);
    let has_entry = |office| row(&after, office).received.as_ref().unwrap().entry.is_some();
    assert_eq!((has_entry(second), has_entry(outdated)), (true, false));
    world.sleep(DAY);
    lunch(&mut world, core);
    world.restart(outdated);
    world.settle();
    assert_eq!(receipts(&world, core)[&outdated], 1);
    let last = report(&mut world, core, AsOf::Now);
    assert_eq!((&last.versions[0].offices, &last.versions[1]), (&before.offices, &after));
    assert_eq!(from_bundle(&mut world, core, Some("A"), AsOf::Now).policies[0], last);
    assert_eq!(from_bundle(&mut world, core, None, AsOf::Now).policies[0], last);
}

#[test]
fn a_version_is_confirmed_when_every_system_that_was_sent_it_has_confirmed() {
    let (mut world, [core, second, third]) = network();
    subscribe(&mut world, second, "payroll", "{}", Filter::default());
    subscribe(&mut world, second, "intranet", "{}", Filter { approved: true, ..Filter::default() });
    world.publish(core, "A", "2024-04-01");
    world.settle();
    assert_eq!(current(&mut world, core).totals.confirmed, 0);
    confirm_all(&mut world, second);
    world.settle();
    assert!(row(&current(&mut world, core), second).confirmed.is_some());

    approve(&mut world, core);
    for _ in 0..10 {
        world.settle_for(1);
        for attempt in sent(&mut world) {
            let down = Outcome::Failed { reason: "503".into(), retry_after: None };
            let outcome = if attempt.subscription.name == "payroll" { taken() } else { down };
            answer(&mut world, second, &attempt, outcome);
        }
    }
    assert_eq!(row(&current(&mut world, core), second).confirmed, None);
    world.restart(second);
    world.settle_for(120);
    let recovered = world.wall();
    confirm_all(&mut world, second);
    world.settle();
    let version = current(&mut world, third);
    assert!(row(&version, second).confirmed.as_ref().unwrap().time >= recovered);
    assert_eq!(version.totals.confirmed, 1);

    // The evidence outlives the subscriptions, and neither it nor a sign-off is delivered.
    sign_off(&mut world, third, None, "").unwrap();
    world.settle_for(600);
    assert!(sent(&mut world).is_empty());
    for system in ["payroll", "intranet"] {
        world.ask(second, fasti_core::command::Unsubscribe { system: system.into() }).unwrap();
    }
    world.settle();
    assert_eq!(row(&current(&mut world, third), second), row(&version, second));
}

#[test]
fn confirming_other_content_does_not_confirm_the_approved_version() {
    let (mut world, [core, second, _]) = network();
    subscribe(&mut world, second, "payroll", "{}", Filter::default());
    isolate(&mut world, second);
    publish_and_approve(&mut world, core);
    world.patch(core, UID, json!({ "title": "Pending" }));
    heal(&mut world);
    let delivered = confirm_all(&mut world, second);
    assert!(delivered.iter().all(|attempt| attempt.delivery.event["title"] == "Pending"));
    world.settle();
    assert_eq!(current(&mut world, core).totals.confirmed, 0);
}

#[test]
fn a_receiver_that_reports_an_older_version_has_not_confirmed() {
    let (mut world, [core, second, _]) = network();
    subscribe(&mut world, second, "payroll", "{}", Filter::default());
    world.publish(core, "A", "2024-04-01");
    world.deliver();
    let behind = Outcome::Confirmed { applied: Some("1".into()), receipt: Vec::new() };
    let attempt = sent(&mut world).pop().unwrap();
    answer(&mut world, second, &attempt, behind);
    world.settle();
    assert_eq!(current(&mut world, core).totals.confirmed, 0);
}

#[test]
fn a_plain_callback_that_has_the_content_confirms_its_approval() {
    let (mut world, [core, second, _]) = network();
    subscribe(&mut world, second, "legacy", r#"{"format":"plain"}"#, Filter::default());
    world.publish(core, "A", "2024-04-01");
    assert_eq!(confirm_all(&mut world, second).len(), 1);
    approve(&mut world, core);
    world.settle();
    assert!(sent(&mut world).is_empty());
    let version = current(&mut world, core);
    assert!(version.approved && row(&version, second).confirmed.is_some());
}

#[test]
fn only_the_audience_is_counted_and_is_overdue_after_the_due_day() {
    let (mut world, [core, second, third]) = network();
    world.publish(core, "A", "2023-12-01");
    let offices = [second, third].map(|office| json!({ "office": office, "name": "" }));
    let terms = json!({ "offices": offices, "implementBy": "2023-11-20" });
    world.patch(core, UID, json!({ "fasti:policy": terms }));
    let version = approve(&mut world, core);
    world.settle();
    let may_sign_off = |world: &mut World, at, role| {
        let Ok(Answer::Policy(policy)) = as_user(world, at, role, Policy { policy: "A".into() })
        else {
            panic!()
        };
        policy.may.unwrap().contains(&Act::SignOff)
    };
    assert!(may_sign_off(&mut world, second, PersonRole::Editor));
    assert!(!may_sign_off(&mut world, second, PersonRole::Reader));
    assert!(!may_sign_off(&mut world, core, PersonRole::Editor));
    assert!(
        sign_off(&mut world, core, None, "").unwrap_err().to_string().contains("does not apply")
    );
    let request = SignOff { policy: "A".into(), version: Some(version), note: " Posted ".into() };
    assert!(as_user(&mut world, second, PersonRole::Reader, request.clone()).is_err());
    as_user(&mut world, second, PersonRole::Editor, request).unwrap();
    world.settle();
    world.sleep(30 * DAY);
    sign_off(&mut world, third, None, "").unwrap();
    world.settle();

    // 2023-11-21T00:00:00Z
    let midnight = 1_700_524_800_000;
    for (as_of, signed_off, overdue) in
        [(AsOf::Time(midnight - 1), 1, 0), (AsOf::Time(midnight), 1, 1), (AsOf::Now, 2, 0)]
    {
        let mut report = report(&mut world, core, as_of);
        let version = report.versions.pop().unwrap();
        let totals = version.totals;
        assert_eq!((report.holders.len(), totals.offices, totals.received), (2, 2, 2));
        assert_eq!((totals.signed_off, totals.overdue), (signed_off, overdue));
        let evidence = row(&version, second).signed_off.clone().unwrap();
        assert_eq!(
            (evidence.person.as_deref(), evidence.note.as_deref()),
            (Some("ann"), Some("Posted"))
        );
        assert_eq!(
            report.versions[0].totals.offices, 3,
            "the first version applied to all offices"
        );
    }
}

#[test]
fn a_sign_off_is_for_one_version_and_the_first_one_stands() {
    let (mut world, [core, second, third]) = network();
    world.publish(core, "A", "2024-04-01");
    world.settle();
    let first = sign_off(&mut world, second, None, "First").unwrap();
    world.settle();
    assert_eq!(approve(&mut world, core), first.version);
    world.settle();
    let again = sign_off(&mut world, second, None, "Second").unwrap();
    assert_eq!(again, SignOffView { repeated: true, ..first.clone() });

    let pending = {
        world.patch(core, UID, json!({ "title": "B" }));
        world.settle();
        world.ask(core, Policy { policy: "A".into() }).unwrap().version
    };
    for (version, note) in [(&*pending, ""), ("nonsense", ""), (&first.version, &"x".repeat(2001))]
    {
        let refused = sign_off(&mut world, third, Some(version), note).unwrap_err();
        assert!(matches!(refused, CommandError::Invalid { .. }), "{refused}");
    }
    approve(&mut world, core);
    world.settle();
    sign_off(&mut world, third, Some(&first.version), "").unwrap();
    world.settle();
    let versions = report(&mut world, core, AsOf::Now).versions;
    assert_eq!(Vec::from_iter(versions.iter().map(|version| version.totals.signed_off)), [2, 0]);

    world.ask(core, Withdraw { policy: "A".into() }).unwrap();
    assert!(
        sign_off(&mut world, core, None, "")
            .unwrap_err()
            .to_string()
            .contains("no version in force")
    );
    assert!(report(&mut world, core, AsOf::Now).versions.iter().all(|version| !version.current));
}

#[test]
fn proposals_and_ordinary_events_cannot_be_signed_off() {
    let (mut world, [core, ..]) = network();
    world.publish(core, "A", "2024-04-01");
    world.ask(core, Propose { policy: "A".into(), condition: Condition::Always }).unwrap();
    assert!(
        sign_off(&mut world, core, None, "")
            .unwrap_err()
            .to_string()
            .contains("no version in force")
    );
    lunch(&mut world, core);
    let request = SignOff { policy: "lunch".into(), version: None, note: String::new() };
    assert_eq!(world.ask(core, request), Err(CommandError::UnknownPolicy("lunch".into())));
}

#[test]
fn erasing_a_policy_destroys_the_notes_and_refuses_bundles_from_before() {
    let (mut world, [core, second, _]) = network();
    publish_and_approve(&mut world, core);
    world.settle();
    let entry = sign_off(&mut world, second, None, "Ask Kim Lee").unwrap().by.entry;
    world.settle();
    let then = AsOf::Time(world.wall());
    world.sleep(60);
    world.ask(core, Erase { uids: [UID.into()].into(), keep: false }).unwrap();
    world.settle();
    for office in world.offices.values() {
        let rows = office.disk.rows();
        assert!(rows.iter().find(|row| row.hash == entry).unwrap().entry.link.body.is_err());
    }
    let refused = world.ask(core, EvidenceQuery { policy: None, as_of: then }).unwrap_err();
    assert!(refused.to_string().contains("erased after that point"), "{refused}");
    assert_eq!(from_bundle(&mut world, core, None, AsOf::Now).policies, []);
}

#[test]
fn erasing_a_person_reaches_sign_off_notes() {
    let (mut world, [core, second, _]) = network();
    world.publish(core, "A", "2024-04-01");
    world.settle();
    sign_off(&mut world, second, None, "Ask Kim Lee").unwrap();
    world.settle();
    let found = Reader(&*world.offices[&core].disk.0).find_person("Kim Lee").unwrap();
    let request = ErasePerson {
        names: found.names,
        uids: found.uids,
        void_approvals: Default::default(),
        dry_run: false,
    };
    world.ask(core, request).unwrap();
    world.settle();
    assert!(!stores(&world, second, "Kim Lee"));
    assert!(world.event(second, UID).is_some());
}

fn short_proof(world: &mut World, at: OfficeId) -> Vec<u8> {
    world.ask(at, ReceiptProofQuery { policy: "A".into(), as_of: AsOf::Now }).unwrap().encode()
}

#[test]
fn a_short_proof_names_each_office_and_does_not_grow_with_the_log() {
    let (mut world, [core, second, third]) = network();
    subscribe(&mut world, second, "payroll", "{}", Filter::default());
    let version = publish_and_approve(&mut world, core);
    confirm_all(&mut world, second);
    world.settle();
    sign_off(&mut world, third, None, "Posted").unwrap();
    world.settle();
    let mut sizes = Vec::new();
    for _ in 0..2 {
        for number in 0..300 {
            let event = json!({ "title": "Surgery", "start": "2024-04-01T12:00:00", "priority": number % 9 });
            world.put([core, second, third][number % 3], "other", event);
            world.deliver();
        }
        sizes.push(short_proof(&mut world, second).len());
    }
    assert_eq!(sizes[0], sizes[1]);
    world.ask(core, Remove { office: third }).unwrap();
    let bytes = short_proof(&mut world, core);
    assert!(!bytes.windows(7).any(|window| window == b"Surgery"));

    let proven = ReceiptProof::decode(&bytes).unwrap().verify().unwrap();
    let [approval] = &proven.entries[..] else { panic!("{proven:?}") };
    assert_eq!((proven.network, &*approval.by.name), (world.network, "Core"));
    assert_eq!(
        (approval.approved_version.as_ref(), &approval.content["title"]),
        (Some(&version), &json!("A"))
    );
    let claims_of = |name: &str| {
        let claims = approval.claims.iter().filter(|claim| claim.by.name == name);
        Vec::from_iter(claims.map(|claim| (claim.claim, claim.note.as_deref(), claim.removed)))
    };
    assert_eq!(
        claims_of("Office 2"),
        [(ClaimKind::Received, None, false), (ClaimKind::Confirmed, None, false)]
    );
    assert_eq!(
        claims_of("Office 3"),
        [(ClaimKind::Received, None, true), (ClaimKind::SignedOff, Some("Posted"), true)]
    );
}

#[test]
fn a_short_proof_cannot_be_altered_or_signed_by_a_stranger() {
    let (mut world, [core, ..]) = network();
    publish_and_approve(&mut world, core);
    world.settle();
    let bytes = short_proof(&mut world, core);
    let proof = ReceiptProof::decode(&bytes).unwrap();
    let proven = proof.verify().unwrap();
    for at in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[at] ^= 1 << (at % 8);
        let result = ReceiptProof::decode(&changed).and_then(|proof| proof.verify());
        assert!(result.is_err(), "byte {at}");
        assert!(ReceiptProof::decode(&bytes[..at]).is_err(), "truncated at {at}");
    }

    let mut history = History::of(&world, core);
    let receipt = Receipt { stored: vec![proven.entries[0].by.entry], confirmed: Vec::new() };
    let mut forged = proof;
    forged.runs.push(history.write(&signer(50), &Statement::Receipt(receipt), history.all(), 0));
    assert_eq!(forged.verify(), Err(ReceiptProofError::NotAdmitted(signer(50).office())));
}

#[test]
fn an_approved_cancellation_leaves_no_version_to_sign_off() {
    let (mut world, [core, denver, _]) = network();
    publish_and_approve(&mut world, core);
    world.patch(core, UID, json!({ "status": "cancelled" }));
    world.settle();
    sign_off(&mut world, denver, None, "").unwrap();
    approve(&mut world, core);
    world.settle();
    assert!(report(&mut world, denver, AsOf::Now).versions.iter().all(|version| !version.current));
    let refusal = sign_off(&mut world, denver, None, "").unwrap_err().to_string();
    assert!(refusal.contains("no version in force"), "{refusal}");
}

#[test]
fn a_late_concurrent_edit_takes_no_sign_off_from_the_approved_version() {
    let (mut world, [core, denver, boston]) = network();
    world.publish(denver, "A", "2024-04-01");
    world.settle();
    isolate(&mut world, boston);
    world.patch(boston, UID, json!({ "title": "Elsewhere" }));
    sign_off(&mut world, denver, None, "").unwrap();
    world.settle();
    approve(&mut world, core);
    heal(&mut world);
    let versions = report(&mut world, core, AsOf::Now).versions;
    assert_eq!(versions.iter().find(|version| version.current).unwrap().totals.signed_off, 1);
}
