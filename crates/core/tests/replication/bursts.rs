//! A node that receives entries faster than it commits them takes a bounded number in each step, whatever their kind.
#![allow(clippy::unwrap_used)]

use std::collections::VecDeque;

use fasti_base::ids::EntryHash;
use fasti_events::event::flatten;
use fasti_replication::bodies::receipts::Receipt;
use fasti_replication::gossip::message::Message;
use fasti_replication::statement::{EventEdit, Statement};
use serde_json::json;

use crate::common::World;
use crate::common::mallory::Mallory;

/// The shape of a burst, and the bound on its steps. All numbers count entries.
struct Burst {
    total: usize,
    per_frame: usize,
    per_step_max: u64,
}

/// A step ends at 3,000 entries. Frames this small are merged on arrival, which buffers almost no rows.
const MANY: Burst = Burst { total: 3300, per_frame: 100, per_step_max: 3000 };

/// A step ends at 4 MiB, which the 42nd entry of 100 kB exceeds.
const LARGE: Burst = Burst { total: 50, per_frame: 1, per_step_max: 42 };

#[test]
fn a_step_takes_a_bounded_number_of_events() {
    assert_bounded(&MANY, |number, _| creation(format!("event-{number}"), "Budget"));
}

#[test]
fn a_step_takes_a_bounded_number_of_policies() {
    assert_bounded(&MANY, |number, _| creation(format!("policy-P{number}"), "Travel"));
}

#[test]
fn a_step_takes_a_bounded_number_of_receipts() {
    assert_bounded(&MANY, |_, version| {
        Statement::Receipt(Receipt { stored: vec![version], confirmed: Vec::new() })
    });
}

#[test]
fn a_step_takes_a_bounded_size_of_large_events() {
    let minutes = "Approved. ".repeat(10_000);
    assert_bounded(&LARGE, |number, _| creation(format!("event-{number}"), &minutes));
}

fn creation(uid: String, description: &str) -> Statement {
    let event = json!({
        "@type": "Event",
        "title": "Review",
        "start": "2024-04-01T09:00:00",
        "description": description,
    });
    let flat = flatten(event.as_object().unwrap()).unwrap();
    let fields = flat.into_iter().map(|(path, leaf)| (path, Some(leaf))).collect();
    Statement::Edit(EventEdit { uid, fields })
}

/// Sends a burst to an office. `statement` gets an entry's number in the burst, and an earlier version of a policy.
#[track_caller]
fn assert_bounded(burst: &Burst, statement: impl Fn(usize, EntryHash) -> Statement) {
    let (mut world, ids) = World::of(3);
    let receiver = ids[0];
    let version = world.publish(receiver, "A", "2024-04-01").entry;
    world.settle();

    // Signing the entries directly spares the sender's work.
    let mut sender = Mallory::in_world_of(&mut world, &ids);
    let statements: Vec<_> = (0..burst.total).map(|number| statement(number, version)).collect();
    let frames = statements.chunks(burst.per_frame).map(|chunk| next_push(&mut sender, chunk));
    let mut frames: VecDeque<_> = frames.collect();

    let entries = |world: &World| world.offices[&receiver].core.entries();
    let before_burst = entries(&world);
    while !frames.is_empty() {
        let before_step = entries(&world);
        world.receive_in_one_step(receiver, sender.id, &mut frames);
        let taken = entries(&world) - before_step;
        assert!((1..=burst.per_step_max).contains(&taken), "a step took {taken} entries");
    }

    assert_eq!(entries(&world) - before_burst, burst.total as u64);
    let status = world.status(receiver);
    assert_eq!((status.rejected, status.deferred), (0, 0));
}

/// A frame that continues the sender's log with these statements.
fn next_push(sender: &mut Mallory, statements: &[Statement]) -> Vec<u8> {
    let run = sender.run(statements.iter().map(|statement| sender.saying(statement)).collect());
    sender.seq = run.last() + 1;
    sender.prev = run.hashes().pop().unwrap();
    Message::Push(vec![run]).encode()
}
