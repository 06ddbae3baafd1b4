//! Reports on a person that share an index, while the log and private events change.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};

use fasti_base::disk::{Disk, DiskError, Each, Table};
use fasti_base::ids::OfficeId;
use fasti_core::Input;
use fasti_model::command::Erase;
use fasti_query::{Reader, RecordsIndex, Subject};
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Erased, Run};
use serde_json::{Value, json};

use crate::common::World;

fn event(title: &str) -> Value {
    json!({"title": title, "start": "2024-04-01T09:00:00"})
}

fn with_guest(mut event: Value, name: &str, email: &str) -> Value {
    event["participants"] = json!({"1": {"name": name, "email": email}});
    event
}

/// Writes more entries than one filter covers.
fn pad(world: &mut World, at: OfficeId, entries: usize) {
    for number in 0..entries {
        world.put(at, "other", event(&format!("Other {number}")));
    }
    world.settle();
}

fn report(disk: &dyn Disk, index: &mut RecordsIndex, person: &str) -> Value {
    json!(
        Reader::office(disk)
            .records(index, &Subject::named(person), &(0..=i64::MAX), 0, 100)
            .unwrap()
            .items
    )
}

fn uids(world: &World, at: OfficeId, index: &mut RecordsIndex, person: &str) -> Vec<String> {
    let records = report(&*world.offices[&at].disk.0, index, person);
    let uid = |record: &Value| record["event"].as_str().unwrap().to_owned();
    records.as_array().unwrap().iter().map(uid).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Counts the rows that are read.
struct Counting<'a>(&'a dyn Disk, AtomicUsize);

impl Disk for Counting<'_> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        self.1.fetch_add(1, Ordering::Relaxed);
        self.0.get(table, key)
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        self.0.range(table, from, &mut |key, row| {
            self.1.fetch_add(1, Ordering::Relaxed);
            each(key, row)
        })
    }
}

#[test]
fn a_second_report_reads_no_more_rows_with_ten_times_the_history() {
    let rows_read = |history: usize| {
        let (mut world, at) = World::new();
        world.put(at, "talk", event("Talk with Kim Lee"));
        pad(&mut world, at, history);
        for number in 0..history / 10 {
            let secret =
                json!({"title": "Dentist", "start": "2024-04-01T09:00:00", "privacy": "secret"});
            world.put(at, &format!("secret-{number}"), secret);
        }
        let mut index = RecordsIndex::default();
        assert_eq!(uids(&world, at, &mut index, "Kim Lee"), ["talk"]);
        let disk = Counting(&*world.offices[&at].disk.0, AtomicUsize::new(0));
        assert_eq!(report(&disk, &mut index, "Kim Lee")[0]["event"], "talk");
        disk.1.into_inner()
    };
    let (small, large) = (rows_read(130), rows_read(1300));
    assert!(large <= small + 4, "{small} rows, then {large}");
}

#[test]
fn new_entries_and_private_events_are_found_and_redacted() {
    let (mut world, ids) = World::of(2);
    let (denver, boston, mut index) = (ids[0], ids[1], RecordsIndex::default());
    world.put(denver, "a", event("Kim Lee and Ann Ortega"));
    assert_eq!(uids(&world, denver, &mut index, "Kim Lee"), ["a"]);

    world.put(boston, "b", with_guest(event("Budget"), "Kim Lee", "kim@example.org"));
    pad(&mut world, denver, 70);
    world.put(denver, "c", event("Write to kim@example.org"));
    let mut secret = with_guest(event("Review of Kim Lee"), "Ann Ortega", "ann@example.org");
    secret["privacy"] = json!("secret");
    world.put(denver, "d", secret);
    assert_eq!(uids(&world, denver, &mut index, "Kim Lee"), ["a", "b", "c", "d"]);
    let text = report(&*world.offices[&denver].disk.0, &mut index, "Kim Lee").to_string();
    assert!(!text.contains("Ortega"), "{text}");

    world.patch(denver, "d", json!({"title": "Review of Jo Park"}));
    assert_eq!(uids(&world, denver, &mut index, "Kim Lee"), ["a", "b", "c"]);
    assert_eq!(uids(&world, denver, &mut index, "Jo Park"), ["d"]);
}

#[test]
fn an_erased_event_no_longer_links_a_name_to_an_address() {
    let (mut world, ids) = World::of(2);
    let (at, mut index) = (ids[0], RecordsIndex::default());
    world.put(at, "link", with_guest(event("Budget"), "Kim Lee", "k1@example.org"));
    world.put(at, "address", event("Write to k1@example.org"));
    pad(&mut world, at, 70);
    assert_eq!(uids(&world, at, &mut index, "Kim Lee"), ["address", "link"]);

    world.ask(at, Erase { uids: ["link".to_owned()].into(), keep: false }).unwrap();
    world.settle();
    assert_eq!(uids(&world, at, &mut index, "Kim Lee"), [""; 0]);
    assert_eq!(uids(&world, at, &mut index, "k1@example.org"), ["address"]);
}

#[test]
fn a_body_that_arrives_late_is_found() {
    let (mut world, ids) = World::of(3);
    let (author, reader, relay) = (ids[0], ids[1], ids[2]);
    world.cut(reader, author);
    world.cut(reader, relay);
    world.put(author, "late", event("Talk with Kim Lee"));
    let row = world.offices[&author].disk.rows().pop().unwrap();
    let mut link = row.entry.link.clone();
    link.body = Err(Erased(link.body.unwrap().commitment()));
    let (log, first, prev) = (row.entry.log, row.entry.seq, row.entry.prev);
    let run = Run { log, first, prev, links: vec![link], signature: row.signature.unwrap() };
    world.link(reader, relay);
    world.lose_mail();
    world.input(reader, Input::Received(relay, Message::Push(vec![run]).encode()));
    for number in 0..70 {
        world.put(reader, "other", event(&format!("Other {number}")));
    }
    let mut index = RecordsIndex::default();
    assert_eq!(uids(&world, reader, &mut index, "Kim Lee"), [""; 0]);

    world.settle();
    world.link(author, reader);
    world.settle();
    assert_eq!(uids(&world, reader, &mut index, "Kim Lee"), ["late"]);
}

#[test]
fn a_period_selects_records_by_when_they_were_written() {
    let (mut world, at) = World::new();
    let mut times = Vec::new();
    for uid in ["a", "b", "c"] {
        world.sleep(86_400);
        times.push(world.wall());
        world.put(at, uid, event("Talk with Kim Lee"));
        pad(&mut world, at, 70);
    }
    let reader = Reader::office(&*world.offices[&at].disk.0);
    let subject = Subject::named("Kim Lee");
    let period = times[1]..=times[2] - 1;
    let records =
        reader.records(&mut RecordsIndex::default(), &subject, &period, 0, 100).unwrap().items;
    let found: Vec<_> = records.iter().map(|record| record.event.as_deref()).collect();
    assert_eq!(found, [Some("b")]);
}
