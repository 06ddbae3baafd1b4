//! The bytes that can follow a statement from level 4 on.

use fasti_replication::log::row::{Rejection, Verdict};

use super::*;
use crate::common::mallory::Mallory;

const PROTOCOL: &str = include_str!("../../../../../docs/protocol.md");

/// The protocol's vectors: the level from which each is accepted, if any, and its bytes.
fn vectors() -> Vec<(Option<u16>, Vec<u8>)> {
    let block = PROTOCOL.split_once("```annotations\n").unwrap().1.split_once("```").unwrap().0;
    let vector = |line: &str| {
        let [verdict, bytes, ..] = Vec::from_iter(line.split_whitespace())[..] else {
            panic!("{line}")
        };
        let level = match verdict {
            "accepted" => Some(4),
            "level-5" => Some(5),
            _ => None,
        };
        (level, hex::decode(bytes).unwrap())
    };
    block.lines().map(vector).collect()
}

#[test]
fn only_a_well_formed_annotation_at_its_level_is_accepted() {
    for level in [3, 4, 5] {
        let (mut world, ids) = World::of_at_level(3, Level(level));
        world.publish(ids[0], "A", "2030-04-01");
        world.settle();
        let mut mallory = Mallory::in_world_of(&mut world, &ids);
        for (least, bytes) in vectors() {
            let statement = &mallory.honest.body.as_ref().unwrap().statement;
            let link = mallory.with_body([statement, &bytes[..]].concat());
            let hash = mallory.write(&mut world, ids[0], link);
            let row = world.offices[&ids[0]].disk.rows().into_iter().find(|row| row.hash == hash);
            let expected = match least.is_some_and(|least| level >= least) {
                true => Verdict::Accepted,
                false => Verdict::Rejected(Rejection::Malformed),
            };
            assert_eq!(row.unwrap().verdict, expected, "{} at level {level}", hex::encode(bytes));
        }
    }
}

#[test]
fn a_timed_publication_has_the_first_vector() {
    let mut network = Network::new(json!({}));
    network.update_at(network.core, 1_700_000_060_000, json!({"limit": 1}));
    let rows = network.world.offices[&network.core].disk.rows();
    let edit = rows.into_iter().rfind(|row| row.entry.link.kind == 3).unwrap();
    assert!(edit.entry.link.body.unwrap().statement.ends_with(&vectors()[0].1));
}
