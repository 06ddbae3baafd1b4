//! Single merges of random edits to generated documents.

use std::ops::Range;

use fasti_base::level::Level;
use fasti_events::merge::{Shape, merge_at};
use serde_json::Value;

use super::tally::{Merge, Tally, seeds};
use crate::common::prose::oracle::Damage;
use crate::common::prose::{Author, Document, Operation, read, render};

#[test]
fn two_sides_merge_without_damage() {
    sweep(Level::NEWEST, 2, seeds(1500)).assert_sound(60);
}

#[test]
fn three_sides_merge_without_damage() {
    sweep(Level::NEWEST, 3, seeds(500)).assert_sound(35);
}

#[test]
fn the_oracle_finds_every_kind_of_damage_at_level_4() {
    use Damage::*;
    let found = Vec::from_iter(sweep(Level(4), 2, 0..1000).silent_damage);
    assert_eq!(found, [Invented, Lost, Doubled, Misplaced, Malformed]);
}

#[test]
fn the_reader_recovers_the_generated_structure() {
    for side in seeds(300).flat_map(|seed| versions(seed, 2).1) {
        let text = render(&side);
        // A single line does not show its line ending.
        assert!(read(&text) == side || text.lines().count() == 1, "{side:?}");
    }
}

fn sweep(level: Level, side_count: usize, seeds: Range<u64>) -> Tally {
    let mut tally = Tally::default();
    for seed in seeds {
        let (base, sides) = versions(seed, side_count);
        let texts = Vec::from_iter(sides.iter().map(render).map(Value::from));
        let variants = merge_at(level, Shape::Text, &render(&base).into(), &Vec::from_iter(&texts));
        let values = serde_json::from_value(variants.unwrap_or(texts).into()).unwrap();
        let merge = Merge { seed, base, sides, values };
        tally.check(&merge);
        tally.check_conflict_is_needed(&merge);
    }
    tally
}

/// A base and its sides. Documents are short, so that edits often meet.
fn versions(seed: u64, side_count: usize) -> (Document, Vec<Document>) {
    use Operation::{DeleteBlock, InsertBlock, InsertSentence, Negate};
    let author = &mut Author::new(seed, 0);
    let sections = 1 + author.below(4);
    let mut base = author.document(sections);
    for _ in 0..author.pick(&[0, 0, 0, 2]) {
        Operation::InsertBoilerplate.apply(&mut base, author);
    }
    // Sides can have an edit in common, as when both paste the same correction. They then move and reword
    // nothing, because a new "Taxis" and its rewording "Hotels" are two additions to any reader.
    let mut start = base.clone();
    if seed.is_multiple_of(8) {
        Operation::any(author).apply(&mut start, author);
    }
    let (mut sides, common) = (vec![start; side_count], Operation::any(author));
    for side in &mut sides {
        let operations = match seed % 8 {
            0 => vec![author.pick(&[Negate, InsertSentence, InsertBlock, DeleteBlock])],
            1 => vec![author.pick(Operation::ORDINARY)],
            2 | 3 => vec![common],
            _ => (0..=author.below(3)).map(|_| Operation::any(author)).collect(),
        };
        operations.into_iter().for_each(|operation| operation.apply(side, author));
    }
    (base, sides)
}
