//! Receipts, confirmations and sign-offs, and the report and short proof that are built from them.
#![allow(missing_docs, clippy::unwrap_used)]

mod periods;
mod proofs;
mod sign_offs;

use std::collections::BTreeMap;

use fasti_base::disk::{Disk as _, DiskError, Table};
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_base::person::{Person, PersonRole};
use fasti_core::Input;
use fasti_model::command::{
    Act, Answer, Approve, AsOf, Call, Command, Erase, ErasePerson, EvidenceQuery, OfficeEvidence,
    Policy, PolicyReport, Propose, ReceiptProofQuery, ReportQuery, ReportView, Reported, Revoke,
    SignOff, SignOffView, VersionReport,
};
use fasti_model::evidence::Evidence;
use fasti_model::receipt_proof::{ClaimKind, ReceiptProof, ReceiptProofError};
use fasti_model::systems::{NewSubscription, Outcome, Secret, Start, Target};
use fasti_policy::PolicyEvent;
use fasti_query::{Reader, RecordsIndex, Subject};
use fasti_replication::bodies::receipts::{self, Receipt};
use fasti_replication::gossip::message::Message;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::notice::systems::Filter;
use fasti_replication::statement::{RECEIPT, Remove, Role, Statement, Succeed};
use fasti_reports::past;
use fasti_reports::proof::{self, Check, Record, Verified};
use serde_json::json;

use crate::common::history::History;
use crate::common::records::{activate, heal, isolate, stores};
use crate::common::systems::{answer, confirm_all, sent, taken};
use crate::common::{World, signer};

const UID: &str = "policy-A";
const DAY: u64 = 86_400;

/// Core, Office 2 and Office 3.
fn network() -> (World, [OfficeId; 3]) {
    let (world, ids) = World::of(3);
    (world, ids.try_into().unwrap())
}

fn approve(world: &mut World, at: OfficeId) -> String {
    let request =
        Approve { policy: "A".into(), supersedes: Vec::new(), condition: world.reviewed(at, "A") };
    world.ask(at, request).unwrap().version
}

fn publish_and_approve(world: &mut World, core: OfficeId) -> String {
    world.publish(core, "A", "2024-04-01");
    approve(world, core)
}

fn whole_report(world: &mut World, at: OfficeId, policy: Option<&str>, as_of: AsOf) -> ReportView {
    let from_snapshot = crate::common::planned::report(world, at, policy, &as_of);
    let query = ReportQuery { policy: policy.map(Into::into), as_of, after: None };
    let report = match world.ask(at, query).unwrap() {
        Reported::Report(report) => report,
        Reported::Evidence(evidence) => {
            past::report(&evidence, world.offices[&at].disk.0.clone()).unwrap()
        }
    };
    assert_eq!(from_snapshot, report);
    report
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
    verified(world, at, &evidence).report
}

fn verified(world: &World, at: OfficeId, evidence: &Evidence) -> Verified {
    let mut check = Check::default();
    check.take(Record::Question(evidence.question.clone(), evidence.signature)).unwrap();
    let take = |record| {
        check.take(record).unwrap();
        Ok::<_, DiskError>(())
    };
    proof::entries(evidence, &*world.offices[&at].disk.0, take).unwrap();
    for notice in &evidence.notices {
        check.take(Record::Notice(notice.clone())).unwrap();
    }
    check.finish().unwrap()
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
    world.call(at, Call::by(person, command))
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
    // Level 1 has no receipts.
    for level in [Level::BASE, Level::NEWEST] {
        let (mut world, ids) = World::of_at_level(3, level);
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
        activate(&mut world, ids[0]);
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
fn only_evidence_may_wait_for_a_later_commit() {
    let (mut world, [core, second, third]) = network();
    subscribe(&mut world, second, "crm", r#"{"format":"plain"}"#, Filter::default());
    world.settle();
    world.delayable.clear();

    world.publish(core, "A", "2024-04-01");
    world.deliver();
    world.publish(core, "A", "2024-05-01");
    world.deliver();
    let [first] = &sent(&mut world)[..] else { panic!("not one delivery") };
    answer(&mut world, second, first, taken());
    assert_eq!(world.delayable, [], "publications, and a result that the next delivery waits for");

    let [last] = &sent(&mut world)[..] else { panic!("not one delivery") };
    answer(&mut world, second, last, taken());
    assert_eq!(std::mem::take(&mut world.delayable), [second]);

    world.settle();
    assert_eq!(receipts(&world, core), BTreeMap::from([(second, 1), (third, 1)]));
    let steps = |id| world.delayable.iter().filter(|office| **office == id).count();
    assert_eq!([core, second, third].map(steps), [2, 2, 2], "one for each receipt");

    world.publish(core, "B", "2024-04-01");
    world.deliver();
    world.delayable.clear();
    let [synced] = &sent(&mut world)[..] else { panic!("not one delivery") };
    answer(&mut world, second, synced, Outcome::Confirmed { applied: None, receipt: vec![1] });
    assert_eq!(world.delayable, [], "a connector's receipt");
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
    let (mut world, ids) = World::of_at_level(3, Level::BASE);
    let [core, second, outdated] = ids[..] else { unreachable!() };
    world.level = Level::BASE;
    world.restart(outdated);
    world.level = Level::NEWEST;
    publish_and_approve(&mut world, core);
    world.settle();
    assert_eq!(receipts(&world, core), BTreeMap::new());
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
        world.ask(second, fasti_model::command::Unsubscribe { system: system.into() }).unwrap();
    }
    world.settle();
    assert_eq!(row(&current(&mut world, third), second), row(&version, second));
}

#[test]
fn confirming_other_content_does_not_confirm_the_approved_version() {
    let (mut world, [core, second, _]) = network();
    subscribe(&mut world, second, "payroll", r#"{"effective":false}"#, Filter::default());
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
    subscribe(
        &mut world,
        second,
        "legacy",
        r#"{"format":"plain"}"#,
        Filter { types: ["policy_start".into()].into(), ..Filter::default() },
    );
    world.publish(core, "A", "2024-04-01");
    assert_eq!(confirm_all(&mut world, second).len(), 1);
    approve(&mut world, core);
    world.settle();
    assert!(sent(&mut world).is_empty());
    let version = current(&mut world, core);
    assert!(version.approved && row(&version, second).confirmed.is_some());
}

#[test]
fn a_repeat_during_a_partition_confirms_the_version_that_it_repeats() {
    let (mut world, [core, second, _]) = network();
    world.publish(core, "A", "2024-04-01");
    world.settle();
    isolate(&mut world, second);
    world.patch(core, UID, json!({ "title": "Changed" }));
    // These entries make the repeat sort after the change.
    for number in 0..3 {
        world.publish(second, &format!("P{number}"), "2024-04-01");
    }
    let repeat = json!({ "type": "policy_update", "payload": { "policy_id": "A", "title": "A" } });
    world.ask(second, PolicyEvent::from_json(repeat).unwrap()).unwrap();
    let target = Target { url: "https://crm.example/hook".into(), options: "{}".into() };
    let (name, filter, secret) = ("crm".into(), Filter::default(), Secret(vec![7; 32]));
    world
        .ask(second, NewSubscription { name, target, filter, secret, start: Start::Beginning })
        .unwrap();
    confirm_all(&mut world, second);
    heal(&mut world);
    let versions = report(&mut world, core, AsOf::Now).versions;
    assert_eq!(Vec::from_iter(versions.iter().map(|version| &version.title)), ["A", "Changed"]);
    assert!(row(&versions[0], second).confirmed.is_some());
}
