//! Bundles: a report that proves itself to whoever holds nothing else.
#![allow(missing_docs, clippy::unwrap_used)]

use common::history::History;
use common::mallory::Mallory;
use common::{World, signer};
use fasti_base::disk::DiskError;
use fasti_base::error::Written;
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_core::Input;
use fasti_events::event::Leaf;
use fasti_model::command::{
    ActivateLevel, Answer, Approve, AsOf, Command, EvidenceQuery, PolicyState, ReportQuery,
    ReportView, Reported,
};
use fasti_model::evidence::Evidence;
use fasti_policy::PolicyEvent;
use fasti_replication::bodies::approval::FourEyes;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Erased, Link};
use fasti_replication::statement::{EventEdit, Remove, Statement};
use fasti_reports::proof::{self, Check, ProofError, Record, Sealed, Verified};
use serde_json::json;

use crate::common;

fn query(policy: Option<&str>, as_of: AsOf) -> ReportQuery {
    ReportQuery { policy: policy.map(str::to_owned), as_of, after: None }
}

fn evidence(world: &mut World, at: OfficeId, query: ReportQuery) -> Evidence {
    let ReportQuery { policy, as_of, .. } = query;
    *world.ask(at, EvidenceQuery { policy, as_of }).unwrap()
}

/// As a node makes one: with the checks that everybody makes who gets it.
fn bundle(world: &mut World, at: OfficeId, query: ReportQuery) -> Vec<Record> {
    let evidence = evidence(world, at, query);
    let mut records = vec![Record::Question(evidence.question.clone(), evidence.signature)];
    let entries = proof::entries(&evidence, &*world.offices[&at].disk.0, |record| {
        records.push(record);
        Ok::<_, DiskError>(())
    });
    entries.unwrap();
    records.extend(evidence.notices.iter().cloned().map(Record::Notice));
    let mut check = Check::default();
    records.iter().for_each(|record| check.take(record.clone()).unwrap());
    let pieces: Vec<Record> = check.judge().unwrap().pieces().collect();
    records.extend(pieces);
    records
}

fn verify(records: &[Record]) -> Result<Verified, ProofError> {
    let mut check = Check::default();
    for record in records {
        check.take(record.clone())?;
    }
    check.finish()
}

fn report(world: &mut World, at: OfficeId, query: ReportQuery) -> Option<ReportView> {
    match world.ask(at, query).unwrap() {
        Reported::Report(report) => Some(report),
        Reported::Evidence(_) => None,
    }
}

fn approve(world: &mut World, at: OfficeId, policy: &str) {
    let (policy, condition) = (policy.into(), world.reviewed(at, policy));
    world.ask(at, Approve { policy, supersedes: Vec::new(), condition }).unwrap();
}

/// Two offices, a policy that is approved and edited since; and when it was approved.
fn approved() -> (World, OfficeId, OfficeId, i64) {
    approved_at_level(Level::NEWEST)
}

fn approved_at_level(level: Level) -> (World, OfficeId, OfficeId, i64) {
    let (mut world, ids) = World::of_at_level(2, level);
    let [founder, second] = ids[..] else { unreachable!() };
    world.publish(second, "A", "2024-04-01");
    world.settle();
    approve(&mut world, founder, "A");
    world.settle();
    let then = world.wall();
    world.sleep(60);
    world.patch(second, "policy-A", json!({"title": "Moved"}));
    world.settle();
    (world, founder, second, then)
}

/// What the report says, without who made it and when.
fn said(report: &ReportView) -> serde_json::Value {
    json!({"policies": report.policies, "heads": report.heads})
}

#[track_caller]
fn assert_same(verified: &Verified, live: &ReportView) {
    assert_eq!(said(&verified.report), said(live));
}

#[test]
fn the_proof_of_one_policy_hands_over_nobody_elses_calendar() {
    let (mut world, founder, second, _) = approved();
    world.put(
        second,
        "private",
        json!({"title": "Kim's operation", "start": "2024-06-01T09:00:00"}),
    );
    world.publish(founder, "B", "2024-05-01");
    approve(&mut world, founder, "B");
    world.settle();
    let has = |records: &[Record], text: &str| {
        let mut all = records.iter().map(Record::encode);
        all.any(|it| it.windows(text.len()).any(|it| it == text.as_bytes()))
    };
    let all = bundle(&mut world, second, query(None, AsOf::Now));
    assert!(!has(&all, "Kim's operation") && has(&all, "2024-05-01"));
    let narrow = bundle(&mut world, second, query(Some("A"), AsOf::Now));
    assert!(has(&narrow, "2024-04-01"));
    assert!(!has(&narrow, "Kim's operation") && !has(&narrow, "2024-05-01"));
    let verified = verify(&narrow).unwrap();
    assert_eq!((verified.rejected, verified.report.policies.len()), (0, 1));
    assert_eq!(verified.left_out, 3);

    // What is about it can't be left out.
    let other = {
        let mut records = bundle(&mut world, second, query(Some("B"), AsOf::Now));
        records[0] = narrow[0].clone();
        records
    };
    assert!(matches!(verify(&other), Err(ProofError::LeftOut(_))));
}

#[test]
fn whoever_is_no_member_finds_the_same_report_as_a_node() {
    let (mut world, founder, second, then) = approved();
    let heads = report(&mut world, second, query(None, AsOf::Time(then))).unwrap().heads;
    for as_of in [AsOf::Now, AsOf::Time(then), AsOf::Entries(heads)] {
        for at in [founder, second] {
            let asked = query(Some("A"), as_of.clone());
            let records = bundle(&mut world, at, asked.clone());
            let verified = verify(&records).unwrap();
            let shown = report(&mut world, at, asked).unwrap();
            assert_same(&verified, &shown);
            assert_eq!((verified.question.office, verified.report.office), (at, at));
            for record in records {
                assert_eq!(Record::decode(&record.encode()).unwrap(), record);
            }
        }
    }
    let now = verify(&bundle(&mut world, founder, query(None, AsOf::Now))).unwrap();
    let policy = &now.report.policies[0];
    assert_eq!((policy.policy.state, policy.policy.changed), (PolicyState::Approved, true));
    assert!(policy.holders.iter().all(|it| it.since.is_some()));
    assert_eq!(
        (now.entries as usize, now.rejected, now.deferred),
        (world.offices[&founder].disk.rows().len(), 0, 0)
    );
}

#[test]
fn there_is_nothing_to_prove_of_a_time_before_the_network() {
    let (mut world, founder, ..) = approved();
    let asked = world.ask(founder, EvidenceQuery { policy: None, as_of: AsOf::Time(0) });
    assert!(asked.unwrap_err().to_string().contains("did not exist at that time"));
    assert_eq!(report(&mut world, founder, query(None, AsOf::Time(0))).unwrap().policies, []);
}

#[test]
fn a_run_that_goes_on_beyond_the_heads_is_cut_and_still_proved() {
    let (mut world, founder) = World::new();
    let event = |id: &str| {
        let event = json!({"type": "policy_start", "payload": {"policy_id": id, "start_date": "2024-04-01"}});
        PolicyEvent::from_json(event).unwrap()
    };
    let written = world.ask_at_once(founder, ["A", "B", "C"].map(|id| Command::Publish(event(id))));
    let Ok(Answer::Written(Written { entry: middle, .. })) = written[1] else { unreachable!() };
    let records = bundle(&mut world, founder, query(None, AsOf::Entries(vec![middle])));
    let Record::Entries(sealed) = &records[1] else { panic!("{records:?}") };
    let [Sealed { run, beyond: 1 }] = &sealed[..] else { panic!("{sealed:?}") };
    // The founding, the activation of its level, and the three policies.
    assert_eq!(run.links.len(), 5);
    let verified = verify(&records).unwrap();
    assert_eq!((verified.entries, verified.report.policies.len()), (4, 2));
    // What is beyond can't be passed off as something under them.
    let mut all = records.clone();
    if let Record::Entries(sealed) = &mut all[1] {
        sealed[0].beyond = 0;
    }
    assert!(matches!(verify(&all), Err(ProofError::HeadMissing(_))), "{:?}", verify(&all));
}

#[test]
fn no_changed_byte_goes_unnoticed() {
    let (mut world, founder, ..) = approved();
    let records = bundle(&mut world, founder, query(None, AsOf::Now));
    let right = verify(&records).unwrap();
    let mut same = 0;
    for (place, record) in records.iter().enumerate() {
        let bytes = record.encode();
        // Each byte of the report costs a judging of all entries.
        let step = if matches!(record, Record::Report(_)) { 29 } else { 1 };
        for at in (0..bytes.len()).step_by(step) {
            let mut bytes = bytes.clone();
            bytes[at] ^= 1 << (at % 8);
            let Ok(changed) = Record::decode(&bytes) else { continue };
            let mut records = records.clone();
            records[place] = changed;
            if let Ok(found) = verify(&records) {
                assert_eq!(
                    (found.json(), &found.question),
                    (right.json(), &right.question),
                    "{place}, {at}"
                );
                same += 1;
            }
        }
    }
    // A number may be written in more than one way.
    assert!(same <= 2, "{same}");
    // The report follows from the other records, so a bundle needs no copy of it.
    let [evidence @ .., report @ Record::Report(_)] = &records[..] else { panic!("{records:?}") };
    assert_eq!(verify(evidence).unwrap().json(), right.json());
    assert!(verify(&[&records[..], std::slice::from_ref(report)].concat()).is_err(), "two reports");
    for place in 0..evidence.len() {
        let mut fewer = records.clone();
        fewer.remove(place);
        assert!(verify(&fewer).is_err(), "without {place}");
        assert!(verify(&fewer[..fewer.len() - 1]).is_err(), "without {place} and the report");
        assert!(verify(&records[..place]).is_err(), "up to {place}");
        let mut more = records.clone();
        more.insert(place, records[place].clone());
        assert!(verify(&more).is_err(), "{place} twice");
    }
}

#[test]
fn an_entry_that_is_left_out_is_missed() {
    let (mut world, founder, ..) = approved();
    let records = bundle(&mut world, founder, query(None, AsOf::Now));
    let Record::Entries(all) = &records[1] else { panic!("{records:?}") };
    let mut found = Vec::new();
    for place in 0..all.len() {
        for at in 0..all[place].run.links.len() {
            let mut sealed = all.clone();
            sealed[place].run.links.remove(at);
            if sealed[place].run.links.is_empty() {
                sealed.remove(place);
            }
            let mut records = records.clone();
            records[1] = Record::Entries(sealed);
            found.push(verify(&records).unwrap_err());
        }
    }
    assert!(found.iter().any(|it| matches!(it, ProofError::EntryNotSigned { .. })), "{found:?}");
    // A run whose end was left out, signature and all, is missed by what builds upon it, or by the heads.
    for place in 0..all.len() {
        let mut records = records.clone();
        let mut sealed = all.clone();
        sealed.remove(place);
        records[1] = Record::Entries(sealed);
        let error = verify(&records).unwrap_err();
        assert!(
            matches!(
                error,
                ProofError::Missing(_) | ProofError::NoFounding(_) | ProofError::Unsound { .. }
            ),
            "{error:?}"
        );
    }
}

#[test]
fn a_forged_report_is_told_from_what_follows() {
    let (mut world, founder, ..) = approved();
    let mut records = bundle(&mut world, founder, query(None, AsOf::Now));
    let Some(Record::Report(piece)) = records.last_mut() else { unreachable!() };
    let text = String::from_utf8(piece.clone()).unwrap();
    *piece = text.replacen("\"state\":\"approved\"", "\"state\":\"proposed\"", 1).into_bytes();
    let error = verify(&records).unwrap_err().to_string();
    assert!(error.contains("does not match") && error.contains("proposed"), "{error}");
}

#[test]
fn nobody_else_vouches_for_it_and_no_other_networks_entries_are_taken() {
    let (mut world, founder, second, _) = approved();
    let records = bundle(&mut world, founder, query(None, AsOf::Now));
    let Record::Question(question, signature) = records[0].clone() else { unreachable!() };
    let with = |question| {
        let mut records = records.clone();
        records[0] = Record::Question(question, signature);
        verify(&records)
    };
    for changed in [
        fasti_model::evidence::Question { made: question.made + 1, ..question.clone() },
        fasti_model::evidence::Question { office: second, ..question.clone() },
        fasti_model::evidence::Question { as_of: AsOf::Time(i64::MAX), ..question.clone() },
        fasti_model::evidence::Question { heads: question.heads[..0].to_vec(), ..question.clone() },
    ] {
        assert!(matches!(with(changed), Err(ProofError::NotSigned { .. })));
    }
    // Another network, founded by the same key.
    let (other, writes) = fasti_write::found(&signer(1), "Core", [8; 16], world.wall()).unwrap();
    let disk = common::Disk::default();
    disk.0.commit(&writes);
    assert_ne!(other, world.network);
    let mut world = world.copy_of(founder, 9);
    world.network = other;
    let id = world.start_again_as(1, disk);
    let foreign = bundle(&mut world, id, query(None, AsOf::Now));
    let mut mixed = foreign;
    mixed[1] = records[1].clone();
    assert!(matches!(verify(&mixed), Err(ProofError::Unsound { .. })), "{:?}", verify(&mixed));
}

#[test]
fn what_a_removal_cuts_off_later_still_counts_as_of_before() {
    let (mut world, ids) = World::of(3);
    let [founder, second, third] = ids[..] else { unreachable!() };
    world.publish(founder, "A", "2024-04-01");
    world.settle();
    // The third office changes it, and only the second hears of that.
    world.cut(founder, second);
    world.cut(founder, third);
    world.patch(third, "policy-A", json!({"title": "By the third"}));
    world.settle();
    let then = world.wall();
    world.sleep(60);
    world.ask(founder, Remove { office: third }).unwrap();
    world.link(founder, second);
    world.settle();
    world.settle_for(600);
    let title = |verified: &Verified| verified.report.policies[0].policy.title.clone();
    for at in [founder, second] {
        let now = bundle(&mut world, at, query(None, AsOf::Now));
        let now = verify(&now).unwrap();
        assert_eq!((title(&now).as_str(), now.rejected), ("A", 1));
        let asked = query(None, AsOf::Time(then));
        // A node that judges by all that it holds can't say; it makes it of those entries alone.
        assert_eq!(report(&mut world, at, asked.clone()), None);
        let before = verify(&bundle(&mut world, at, asked)).unwrap();
        assert_eq!((title(&before).as_str(), before.rejected), ("By the third", 0));
    }
}

#[test]
fn a_fork_that_came_later_changes_nothing_as_of_before() {
    let (mut world, ids) = World::of(3);
    let [founder, second, third] = ids[..] else { unreachable!() };
    world.publish(founder, "A", "2024-04-01");
    world.settle();
    // Two offices edit one field at once.
    world.cut(second, founder);
    world.cut(second, third);
    world.patch(second, "policy-A", json!({"title": "second"}));
    world.patch(third, "policy-A", json!({"title": "third"}));
    world.link(second, founder);
    world.link(second, third);
    world.settle();
    approve(&mut world, founder, "A");
    world.settle();
    let then = world.wall();
    world.sleep(60);
    let asked = query(None, AsOf::Time(then));
    let before = verify(&bundle(&mut world, founder, asked.clone())).unwrap();
    let shown = report(&mut world, founder, asked.clone()).unwrap();
    // The third office signs another history, from before that edit on.
    let mut mallory = Mallory::in_world_of(&mut world, &ids);
    let rows = world.offices[&third].disk.rows().into_iter();
    let first = rows.map(|row| row.entry).find(|it| it.log.author == third).unwrap();
    (mallory.log, mallory.seq, mallory.prev) = (first.log, first.seq, first.prev);
    let link = Link { parents: first.link.parents, ..mallory.honest.clone() };
    mallory.write(&mut world, founder, link);
    world.settle_for(600);
    assert_eq!(world.status(founder).forks, 1);
    // Who holds the fork answers at once, as before.
    let again = report(&mut world, founder, asked.clone()).unwrap();
    assert_eq!(again.policies[0].policy, shown.policies[0].policy);
    let after = verify(&bundle(&mut world, founder, asked)).unwrap();
    let [after, before] = [&after, &before].map(|it| &it.report.policies[0]);
    assert_eq!(after, before);
    // And as of now it is the same for whoever holds it.
    let now = verify(&bundle(&mut world, founder, query(None, AsOf::Now))).unwrap();
    let elsewhere = verify(&bundle(&mut world, second, query(None, AsOf::Now))).unwrap();
    assert_eq!(said(&now.report), said(&elsewhere.report));
    let shown = report(&mut world, founder, query(None, AsOf::Now)).unwrap();
    assert_same(&now, &shown);
}

/// Who was admitted meanwhile, and wrote without having heard of it.
#[test]
fn what_a_stranger_wrote_is_void_and_keeps_nothing_from_being_proved() {
    let (mut world, founder, second, _) = approved();
    let mut history = History::of(&world, founder);
    let (ticket, stranger) = (signer(150), signer(50));
    world.invite(founder, &ticket, "Late", i64::MAX).unwrap();
    world.admit(founder, &ticket, stranger.office()).unwrap();
    let fields = vec![("title".into(), Some(Leaf::Text("Strange".into())))];
    let edit = Statement::Edit(EventEdit { uid: "policy-A".into(), fields });
    let run = history.write(&stranger, &edit, history.all(), world.wall());
    let head = run.hashes()[0];
    world.input(founder, Input::Received(second, Message::Push(vec![run]).encode()));
    let asked = query(None, AsOf::Entries(vec![head]));
    let verified = verify(&bundle(&mut world, founder, asked)).unwrap();
    assert_eq!((verified.rejected, &*verified.report.policies[0].policy.title), (1, "Moved"));
}

#[test]
fn a_bundle_is_verified_at_the_feature_level_of_its_author() {
    let (mut world, founder, outdated, _) = approved_at_level(Level(2));
    world.level = Level(2);
    world.restart(outdated);
    world.ask(founder, ActivateLevel { level: Level(3), force: true }).unwrap();
    approve(&mut world, founder, "A");
    world.settle();
    for policy in [None, Some("A")] {
        // The activation and the approval.
        for (office, deferred) in [(founder, 0), (outdated, 2)] {
            let verified = verify(&bundle(&mut world, office, query(policy, AsOf::Now))).unwrap();
            let live = report(&mut world, office, query(policy, AsOf::Now)).unwrap();
            assert_same(&verified, &live);
            assert_eq!(verified.deferred, deferred);
        }
    }

    // Omitting the activation's body must not turn the bundle into a proof of the earlier state.
    let mut records = bundle(&mut world, founder, query(Some("A"), AsOf::Now));
    for record in &mut records {
        let Record::Entries(runs) = record else { continue };
        let links = runs.iter_mut().flat_map(|sealed| &mut sealed.run.links);
        for link in links.filter(|link| link.kind == 18) {
            link.body = Err(fasti_replication::log::entry::Erased(
                link.body.as_ref().unwrap().commitment(),
            ));
        }
    }
    assert!(matches!(verify(&records), Err(ProofError::Missing(_))));
}

#[test]
fn a_bundle_shows_which_approvals_lacked_four_eyes_and_cannot_hide_the_setting() {
    let (mut world, founder) = World::new();
    let steps = [("BEFORE", true), ("DURING", false), ("AFTER", true)];
    for (policy, on) in steps {
        world.ask(founder, FourEyes { on }).unwrap();
        world.publish(founder, policy, "2030-04-01");
        approve(&mut world, founder, policy);
    }
    for (policy, on) in steps {
        let mut records = bundle(&mut world, founder, query(Some(policy), AsOf::Now));
        let compliance = verify(&records).unwrap().dated_report().compliance.remove(0).unwrap();
        assert_eq!(compliance.without_four_eyes.len(), usize::from(!on), "{policy}");

        let Record::Entries(all) = &mut records[1] else { unreachable!() };
        let links = all.iter_mut().flat_map(|sealed| &mut sealed.run.links);
        for link in links.filter(|link| matches!(Statement::of(link), Ok(Statement::FourEyes(_)))) {
            link.body = Err(Erased(link.body.as_ref().unwrap().commitment()));
        }
        assert!(matches!(verify(&records), Err(ProofError::Missing(_))));
    }
}
