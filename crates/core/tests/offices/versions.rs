//! Offices of two versions in one network: what the older program doesn't understand it holds and passes
//! on, and its own work goes on; once upgraded, it reads again what it held.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeMap;

use common::mallory::{Mallory, shown};
use common::{World, signer};
use fasti_base::ids::OfficeId;
use fasti_query::{News, Reader};
use fasti_replication::log::entry::{Link, RULES};
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::{Admit, RECEIPT, Statement};
use serde_json::json;

use crate::common;

/// Three offices, of which the third is upgraded and begins to write what the others don't know.
fn world_with_a_newer_office() -> (World, Vec<OfficeId>, Mallory) {
    let (mut world, ids) = World::of(3);
    world.publish(ids[0], "A", "2024-04-01");
    world.settle();
    let newer = Mallory::in_world_of(&mut world, &ids);
    (world, ids, newer)
}

/// What the newer office writes: later rules, a new kind.
fn later(newer: &Mallory) -> [Link; 2] {
    [
        Link { rules: RULES + 1, ..newer.honest.clone() },
        Link { kind: 40, ..newer.with_body(vec![1; 10]) },
    ]
}

#[test]
fn what_a_later_version_writes_is_held_and_passed_on_and_not_applied() {
    for which in 0..2 {
        let (mut world, ids, mut newer) = world_with_a_newer_office();
        let before = shown(&mut world, ids[0])["events"].clone();
        let link = later(&newer)[which].clone();
        newer.write(&mut world, ids[0], link);
        // What comes after it in the same log is of this version, but builds upon it.
        let honest = newer.honest.clone();
        newer.write(&mut world, ids[0], honest);
        world.settle();
        for id in &ids[..2] {
            let status = world.status(*id);
            assert_eq!((status.deferred, status.rejected), (2, 0), "{which}");
            assert_eq!(shown(&mut world, *id)["events"], before);
        }
        assert_eq!(shown(&mut world, ids[0]), shown(&mut world, ids[1]));

        // The older offices go on, beside what they don't understand.
        world.patch(ids[0], "policy-A", json!({ "description": "goes on" }));
        world.publish(ids[1], "B", "2024-05-01");
        world.settle();
        let newcomer = world.join(ids[0], 9, "Newcomer");
        world.link(ids[1], newcomer);
        world.settle();
        for id in [ids[0], ids[1], newcomer] {
            assert_eq!(world.status(id).deferred, 2);
            assert!(world.event(id, "policy-B").is_some());
            let event = world.event(id, "policy-A").unwrap().event;
            assert_eq!(event["description"], "goes on");
            assert_eq!(event["title"], "A");
        }
        // And so they do after a restart.
        world.restart(ids[1]);
        world.patch(ids[1], "policy-B", json!({ "title": "again" }));
        world.settle();
        assert_eq!(shown(&mut world, ids[0]), shown(&mut world, ids[1]));
        assert_eq!(world.status(ids[0]).deferred, 2);
        assert_eq!(world.event(ids[0], "policy-B").unwrap().event["title"], "again");
    }
}

/// As a program leaves it to which something was new.
#[test]
fn an_upgraded_office_reads_again_what_it_held() {
    let (mut world, ids) = World::of(3);
    world.publish(ids[0], "A", "2024-04-01");
    world.settle();
    let older = world.offices[&ids[1]].disk.clone();
    let known = older.rows().len();
    world.patch(ids[2], "policy-A", json!({ "title": "first" }));
    world.patch(ids[2], "policy-A", json!({ "title": "second" }));
    world.publish(ids[2], "B", "2024-05-01");
    world.settle();
    let verdicts = |world: &World| {
        let rows = world.offices[&ids[1]].disk.rows().into_iter();
        rows.map(|row| (row.hash, row.verdict)).collect::<BTreeMap<_, _>>()
    };
    let (rows, expected) = (verdicts(&world), shown(&mut world, ids[1]));
    world.rules = 0;
    world.restore(ids[1], older);
    world.settle();
    // The three edits, and the receipts that follow them.
    let later = world.offices[&ids[1]].disk.rows().into_iter().skip(known).map(|row| row.verdict);
    assert_eq!(Vec::from_iter(later), vec![Verdict::Deferred; rows.len() - known]);
    world.rules = RULES;
    world.restart(ids[1]);
    // Whoever reads, and whoever follows, sees it as soon as it is there.
    for _ in 0..2 {
        world.settle_for(1);
        let actual = shown(&mut world, ids[1]);
        for member in ["events", "conflicts", "rejected", "deferred"] {
            assert_eq!(actual[member], expected[member], "{member}");
        }
        let mut held = verdicts(&world);
        let disk = &world.offices[&ids[1]].disk;
        // Its only new entry is a receipt for what it can now read.
        let receipt = disk.rows().pop().unwrap();
        assert_eq!((receipt.entry.log.author, receipt.entry.link.kind), (ids[1], RECEIPT));
        held.remove(&receipt.hash);
        assert_eq!(held, rows);
        let reader = Reader::office(&*disk.0);
        let (news, _) = reader.news("policies", 0, reader.last_number().unwrap(), 100).unwrap();
        let changed = |it: &(u64, News)| match &it.1 {
            News::Changed(head) => head.uid.clone(),
            News::Departed(name) => panic!("{name} is there"),
        };
        assert_eq!(news.iter().map(changed).collect::<Vec<_>>(), ["policy-A", "policy-B"]);
        world.restart(ids[1]);
    }
}

/// The third office admits another one in a way that this version can't read, and that one writes.
fn admitted_by(admission: impl FnOnce(&Mallory, Admit) -> Link) {
    let (mut world, ids, mut newer) = world_with_a_newer_office();
    let ticket = signer(120);
    world.invite(ids[0], &ticket, "Late", i64::MAX).unwrap();
    world.settle();
    let late = signer(121);
    let admit = Admit::new(&world.network, late.office(), &ticket);
    let link = admission(&newer, admit);
    let admission = newer.write(&mut world, ids[0], link);
    // Its entries come later, in a bundle of their own.
    let log = fasti_base::ids::LogId { author: late.office(), ..newer.log };
    let link = Link { parents: vec![admission], ..newer.honest.clone() };
    let prev = fasti_replication::log::entry::first_prev(Some(world.network));
    let signature = late.sign(&[0; 32]);
    let mut run =
        fasti_replication::log::entry::Run { log, first: 1, prev, links: vec![link], signature };
    run.signature = late.sign(&run.hashes()[0].0);
    newer.push(&mut world, ids[0], run);
    world.publish(ids[0], "B", "2024-05-01");
    world.settle();
    assert_eq!(world.status(ids[0]).deferred, 2);
    assert_eq!(shown(&mut world, ids[0]), shown(&mut world, ids[1]));
    assert!(world.event(ids[1], "policy-B").is_some());
}

#[test]
fn an_office_admitted_under_later_rules_is_heard() {
    admitted_by(|newer, admit| Link { rules: RULES + 1, ..newer.saying(&Statement::Admit(admit)) });
}

#[test]
fn an_office_admitted_in_a_way_that_is_new_is_heard() {
    admitted_by(|newer, admit| {
        let body = postcard::to_vec(&admit).unwrap();
        Link { kind: 41, ..newer.with_body(body) }
    });
}
