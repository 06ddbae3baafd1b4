//! Four offices edit one text concurrently, round after round, so that each base is itself a merge.

use std::ops::Range;

use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_model::command::ConflictKind;
use fasti_policy::{PolicyEvent, published_fields};
use serde_json::{Value, json};

use super::tally::{Merge, Tally, seeds};
use crate::common::World;
use crate::common::prose::oracle::Damage;
use crate::common::prose::{Author, Document, Operation, read, render};
use crate::common::records::{heal, isolate};

const OFFICES: u8 = 4;
/// After this many concurrent rounds, the base is nested too deeply to be known.
const MERGED_ROUNDS: usize = 5;

/// Edits a document for the office with this index.
type Habit = fn(usize, &mut Document, &mut Author);

#[test]
fn edits_anywhere_survive_six_rounds() {
    let [first_five, sixth] = sweep(Level::NEWEST, edit_anywhere, seeds(4));
    first_five.assert_sound(30);
    sixth.assert_sound(0);
}

#[test]
fn edits_of_separate_sections_merge_for_five_rounds_and_survive_a_sixth() {
    let [first_five, sixth] = sweep(Level::NEWEST, edit_own_section, seeds(1));
    first_five.assert_sound(85);
    sixth.assert_sound(0);
}

#[test]
fn level_4_damages_a_text_within_five_rounds() {
    let [first_five, _] = sweep(Level(4), edit_anywhere, 0..8);
    assert!(first_five.silent_damage.contains(&Damage::Misplaced));
}

#[test]
fn level_4_loses_an_edit_in_the_sixth_round() {
    let [_, sixth] = sweep(Level(4), negate_own_section, 0..2);
    assert!(sixth.silent_damage.contains(&Damage::Lost));
}

#[test]
fn an_edit_that_restores_an_earlier_wording_survives_the_sixth_round() {
    let [first_five, sixth] = sweep(Level::NEWEST, negate_own_section, seeds(2));
    first_five.assert_sound(100);
    sixth.assert_sound(0);
}

fn edit_anywhere(_: usize, document: &mut Document, author: &mut Author) {
    Operation::any(author).apply(document, author);
}

fn edit_own_section(office: usize, document: &mut Document, author: &mut Author) {
    author.pick(Operation::ORDINARY).apply_in_section(office, document, author);
}

/// With a wrong base, a wording that returns looks like no edit.
fn negate_own_section(office: usize, document: &mut Document, author: &mut Author) {
    Operation::Negate.apply_in_section(office, document, author);
}

/// The verdicts on the first five rounds, and on the sixth. Conflicts stay open, because a resolution would be a new base.
fn sweep(level: Level, habit: Habit, seeds: Range<u64>) -> [Tally; 2] {
    let mut tallies = [Tally::default(), Tally::default()];
    for seed in seeds {
        let author = &mut Author::new(seed, 0);
        let mut base = author.document(6);
        let mut network = Network::new(level, &base);
        for round in 0..=MERGED_ROUNDS {
            let mut sides = vec![base.clone(); OFFICES.into()];
            sides.iter_mut().enumerate().for_each(|(office, side)| habit(office, side, author));
            let values = network.merge(&sides, author);
            let merge = Merge { seed, base, sides, values };
            if !tallies[round / MERGED_ROUNDS].check(&merge) {
                break;
            }
            base = read(&merge.values[0]);
        }
    }
    tallies
}

struct Network {
    world: World,
    offices: Vec<OfficeId>,
    /// The sides of earlier rounds' conflicts. They can stay listed, and are no result of a later merge.
    earlier: Vec<String>,
}

impl Network {
    fn new(level: Level, document: &Document) -> Self {
        let (mut world, offices) = World::of_at_level(OFFICES, level);
        let payload = json!({"start_date": "2023-11-01", "description": render(document)});
        world.ask(offices[0], publication("policy_start", payload)).unwrap();
        world.settle_for(2);
        Self { world, offices, earlier: Vec::new() }
    }

    /// Each office publishes its side while isolated. Returns the values on which all agree after reconnecting.
    fn merge(&mut self, sides: &[Document], author: &mut Author) -> Vec<String> {
        let Self { world, offices, earlier } = self;
        offices.iter().for_each(|office| isolate(world, *office));
        for (office, side) in offices.iter().zip(sides).rev() {
            let payload = json!({"description": render(side)});
            world.pass(1000);
            world.ask(*office, publication("policy_update", payload)).unwrap();
        }
        // The edits arrive in different orders.
        world.link(author.pick(offices), author.pick(offices));
        world.settle_for(2);
        heal(world);
        let values = values_at(world, offices[0]);
        offices[1..].iter().for_each(|office| assert_eq!(values_at(world, *office), values));
        let (entries, texts): (Vec<_>, _) = values
            .into_iter()
            .filter(|(entry, _)| !entry.as_ref().is_some_and(|entry| earlier.contains(entry)))
            .unzip();
        earlier.extend(entries.into_iter().flatten());
        texts
    }
}

/// The text that an office shows, and then those that its conflicts list, with their entries.
fn values_at(world: &mut World, office: OfficeId) -> Vec<(Option<String>, String)> {
    let terms = published_fields(&world.event(office, "policy-A").unwrap().event).unwrap();
    let mut conflicts = world.conflicts(office);
    conflicts.retain(|conflict| conflict.kind != ConflictKind::Approval);
    let listed = conflicts
        .iter()
        .flat_map(|conflict| &conflict.values)
        .map(|side| (Some(side.entry.to_string()), &side.value));
    let values = [(None, &terms["description"])].into_iter().chain(listed);
    values.map(|(entry, value)| (entry, value.as_str().unwrap().to_owned())).collect()
}

fn publication(kind: &str, mut payload: Value) -> PolicyEvent {
    payload["policy_id"] = json!("A");
    PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap()
}
