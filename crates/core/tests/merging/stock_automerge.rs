//! Fasti derives Automerge changes from log entries, and bypasses Automerge while it catches up. Both must leave the live
//! values that stock Automerge gives for the same edits, with `fork` and `merge`.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeSet;

use automerge::transaction::Transactable as _;
use automerge::{AutoCommit, ROOT, ReadDoc as _};
use fasti_base::ids::OfficeId;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::mallory::Rng;
use crate::common::records::isolate;

const UID: &str = "meeting";
const FIELDS: [&str; 3] = ["example.com:a", "example.com:b", "example.com:c"];

#[test]
fn edits_that_arrive_one_at_a_time_merge_as_in_automerge() {
    let conflicts: usize = (0..4).map(|seed| compare(seed, 40, 1)).sum();
    assert!(conflicts > 0, "no seed gave concurrent values");
}

#[test]
fn edits_that_arrive_in_bulk_merge_as_in_automerge() {
    let conflicts: usize = (4..8).map(|seed| compare(seed, 8, 12)).sum();
    assert!(conflicts > 0, "no seed gave concurrent values");
}

/// In each round, one office makes `edits` edits, and two offices meet. Returns how often a field had several values.
fn compare(seed: u64, rounds: usize, edits: usize) -> usize {
    let (mut world, ids) = World::of(3);
    world.put(ids[0], UID, json!({ "title": "Meeting", "start": "2030-01-07T10:00:00" }));
    world.settle();
    for id in &ids {
        isolate(&mut world, *id);
    }
    let mut original = AutoCommit::new();
    let mut stock = [(); 3].map(|()| original.fork());
    let (mut rng, mut conflicts) = (Rng(seed), 0);
    for round in 0..rounds {
        let author = rng.roll(3);
        for edit in 0..edits {
            let field = FIELDS[rng.roll(FIELDS.len())];
            let value = (rng.roll(5) > 0).then_some((round * edits + edit) as i64);
            let shown = world.event(ids[author], UID).unwrap().event;
            world.patch(ids[author], UID, json!({ field: value }));
            match value {
                Some(value) => stock[author].put(ROOT, field, value).unwrap(),
                // A newer clear hides a live value, and clearing an absent field is no edit.
                None if !shown.contains_key(field) => {}
                None => stock[author].delete(ROOT, field).unwrap(),
            }
        }
        let one = rng.roll(3);
        let other = (one + 1) % 3;
        world.link(ids[one], ids[other]);
        world.settle();
        world.cut(ids[one], ids[other]);
        let [first, second] = stock.get_disjoint_mut([one, other]).unwrap();
        first.merge(second).unwrap();
        second.merge(first).unwrap();
        for (office, field) in (0..3).flat_map(|office| FIELDS.map(|field| (office, field))) {
            let all = stock[office].get_all(ROOT, field).unwrap().into_iter();
            let expected = BTreeSet::from_iter(all.map(|(value, _)| value.as_i64().unwrap()));
            let actual = live_values(&mut world, ids[office], field);
            assert_eq!(actual, expected, "seed {seed}, round {round}: {field} at office {office}");
            conflicts += usize::from(expected.len() > 1);
        }
    }
    conflicts
}

/// The value that an office shows, and those in its list of conflicts.
fn live_values(world: &mut World, office: OfficeId, field: &str) -> BTreeSet<i64> {
    let shown = world.event(office, UID).unwrap().event.get(field).cloned();
    let conflicts = world.conflicts(office).into_iter().filter(|conflict| conflict.path == field);
    let concurrent = conflicts.flat_map(|conflict| conflict.values).map(|side| side.value);
    shown.into_iter().chain(concurrent).filter_map(|value: Value| value.as_i64()).collect()
}
