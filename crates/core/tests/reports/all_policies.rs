//! A bundle of all policies discloses no ordinary event or booking, and cannot hide a part of a policy.
#![allow(clippy::unwrap_used)]

use fasti_base::disk::DiskError;
use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_model::command::{
    Approve, AsOf, BookRequest, Erase, EvidenceQuery, NewResource, SignOff,
};
use fasti_replication::bodies::resource::{Description, ResourceKind, Slot, Terms};
use fasti_replication::log::entry::{About, Erased, Link};
use fasti_replication::statement::{EDIT, RECEIPT};
use fasti_reports::proof::{self, Check, ProofError, Record, Verified};
use serde_json::{Value, json};

use crate::common::World;

const SECRET: &str = "SECRET";

/// Core and a branch, which both have the policy A.
fn network() -> (World, OfficeId, OfficeId) {
    let (mut world, ids) = World::of(2);
    world.publish(ids[0], "A", "2024-04-01");
    world.settle();
    (world, ids[0], ids[1])
}

fn event(title: &str) -> Value {
    json!({ "title": title, "start": "2030-01-01T09:00:00", "timeZone": "Etc/UTC" })
}

fn approve(world: &mut World, at: OfficeId, policy: &str) {
    let request =
        Approve { policy: policy.into(), supersedes: Vec::new(), condition: Condition::Always };
    world.ask(at, request).unwrap();
}

fn book_room(world: &mut World, at: OfficeId, room: &str, uid: &str, title: &str) {
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: room.into(), kind: ResourceKind::Room, terms };
    world.ask(at, NewResource { description, owner: None }).unwrap();

    // 09:00 to 10:00 on January 1, 2030.
    let slot = Slot { start: 1_893_488_400, end: 1_893_492_000, occurrence: String::new() };
    let request = BookRequest {
        resource: room.into(),
        uid: uid.into(),
        event: event(title).as_object().cloned(),
        slots: vec![slot],
        zone: None,
    };
    world.ask(at, request).unwrap();
}

/// The records of a bundle, before their compression.
fn bundle(world: &mut World, at: OfficeId, as_of: AsOf) -> Vec<Record> {
    let evidence = world.ask(at, EvidenceQuery { policy: None, as_of }).unwrap();
    let mut records = vec![Record::Question(evidence.question.clone(), evidence.signature)];
    let take = |record| {
        records.push(record);
        Ok::<_, DiskError>(())
    };
    proof::entries(&evidence, &*world.offices[&at].disk.0, take).unwrap();
    records.extend(evidence.notices.into_iter().map(Record::Notice));
    records
}

fn verify(records: &[Record]) -> Result<Verified, ProofError> {
    let mut check = Check::default();
    records.iter().try_for_each(|record| check.take(record.clone()))?;
    check.finish()
}

fn policies(records: &[Record]) -> Vec<String> {
    let report = verify(records).unwrap().report;
    report.policies.into_iter().map(|report| report.policy.policy).collect()
}

fn contains(records: &[Record], text: &str) -> bool {
    let bytes: Vec<u8> = records.iter().flat_map(Record::encode).collect();
    bytes.windows(text.len()).any(|window| window == text.as_bytes())
}

/// Replaces some bodies with their hashes, which keeps all signatures valid.
fn without_bodies(records: &[Record], mut drops: impl FnMut(&Link) -> bool) -> Vec<Record> {
    let mut tampered = records.to_vec();
    for record in &mut tampered {
        let Record::Entries(runs) = record else { continue };
        for link in runs.iter_mut().flat_map(|sealed| &mut sealed.run.links) {
            if let Ok(body) = &link.body
                && drops(link)
            {
                link.body = Err(Erased(body.commitment()));
            }
        }
    }
    assert_ne!(tampered, records);
    tampered
}

#[track_caller]
fn assert_refused(records: &[Record]) {
    let result = verify(records).map(|verified| verified.report);
    assert!(matches!(result, Err(ProofError::LeftOut(_))), "{result:?}");
}

#[test]
fn a_bundle_of_all_policies_has_no_ordinary_event_or_booking() {
    let (mut world, core, branch) = network();
    world.put(branch, "SECRET-uid", event("SECRET operation"));
    world.patch(branch, "SECRET-uid", json!({ "description": "SECRET details" }));
    book_room(&mut world, core, "SECRET room", "SECRET-booking", "SECRET interview");
    world.put(core, "board", event("Board meeting"));
    approve(&mut world, core, "board");
    world.publish(branch, "B", "2024-05-01");
    world.settle();

    for office in [core, branch] {
        let records = bundle(&mut world, office, AsOf::Now);
        assert!(!contains(&records, SECRET));
        assert!(contains(&records, "Board meeting") && contains(&records, "2024-05-01"));

        let verified = verify(&records).unwrap();
        let at_node = crate::common::planned::report(&mut world, office, None, &AsOf::Now);
        assert_eq!(verified.report.policies, at_node.policies);
        assert_eq!(
            (policies(&records), verified.rejected),
            (vec!["board".into(), "A".into(), "B".into()], 0)
        );
    }
}

#[test]
fn a_bundle_of_the_past_omits_events_that_were_approved_or_erased_later() {
    let (mut world, core, _) = network();
    world.put(core, "approved", event("SECRET plan"));
    world.put(core, "erased", event("SECRET visit"));
    world.settle();
    let then = AsOf::Time(world.wall());
    world.sleep(60);
    approve(&mut world, core, "approved");
    world.ask(core, Erase { uids: ["erased".into()].into(), keep: false }).unwrap();
    world.settle();

    let records = bundle(&mut world, core, then);
    assert!(!contains(&records, SECRET));
    assert_eq!(policies(&records), ["A"]);
    assert_eq!(policies(&bundle(&mut world, core, AsOf::Now)), ["approved", "A"]);
}

#[test]
fn a_bundle_cannot_hide_a_policy_that_another_office_received() {
    let (mut world, core, _) = network();
    let policy = About::event(&world.network, "policy-A");
    let records = bundle(&mut world, core, AsOf::Now);

    assert_refused(&without_bodies(&records, |link| link.about == policy));
    assert_refused(&without_bodies(&records, |link| link.about == policy || link.kind == RECEIPT));
}

#[test]
fn a_bundle_cannot_hide_an_edit_an_approval_or_a_sign_off_that_no_other_office_received() {
    let (mut world, core, branch) = network();
    world.cut(core, branch);
    for policy in ["EDITED", "APPROVED", "SIGNED"] {
        world.publish(core, policy, "2024-04-01");
    }
    world.patch(core, "policy-EDITED", json!({ "title": "Corrected" }));
    approve(&mut world, core, "APPROVED");
    let sign_off = SignOff { policy: "SIGNED".into(), version: None, note: String::new() };
    world.ask(core, sign_off).unwrap();
    let records = bundle(&mut world, core, AsOf::Now);
    assert_eq!(policies(&records), ["A", "APPROVED", "EDITED", "SIGNED"]);

    let edited = About::event(&world.network, "policy-EDITED");
    for dropped in [1, 2] {
        let mut edits = 0;
        assert_refused(&without_bodies(&records, |link| {
            edits += usize::from(link.about == edited);
            link.about == edited && edits == dropped
        }));
    }
    for uid in ["policy-APPROVED", "policy-SIGNED"] {
        let policy = About::event(&world.network, uid);
        assert_refused(&without_bodies(&records, |link| link.about == policy));
        assert_refused(&without_bodies(&records, |link| link.about == policy && link.kind == EDIT));
    }

    // This is the limit that the verifier states: nothing shows that these entries are a policy's.
    let hidden = without_bodies(&records, |link| link.about == edited);
    assert_eq!(policies(&hidden), ["A", "APPROVED", "SIGNED"]);
}
