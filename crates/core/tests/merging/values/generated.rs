//! Random rounds of concurrent edits to a text and a list, exchanged in random orders.

use std::collections::{BTreeMap, BTreeSet};

use super::*;
use crate::common::mallory::Rng;

const SEEDS: u64 = 60;
const ROUNDS: usize = 3;

/// A text of distinct sentences, or a list of them.
#[derive(Clone, Copy)]
struct Field(&'static str);

impl Field {
    fn encode(self, tokens: &[String]) -> Value {
        if self.0 == "tags" {
            return json!(tokens);
        }
        // A sentence keeps its place in a line or a paragraph.
        let gap = |token: &String| {
            [" ", " ", "\n", "\n\n"][token.bytes().map(usize::from).sum::<usize>() % 4]
        };
        String::from_iter(tokens.iter().flat_map(|token| [gap(token), token])).trim().into()
    }

    fn decode(self, value: &Value) -> Vec<String> {
        match value.as_str() {
            Some(text) => text.split_whitespace().map(String::from).collect(),
            None => serde_json::from_value(value.clone()).unwrap(),
        }
    }
}

/// Replaces, inserts, deletes or moves one or two tokens.
fn edit(tokens: &[String], rng: &mut Rng, written: &mut BTreeSet<String>) -> Vec<String> {
    let mut edited = tokens.to_vec();
    while edited == tokens {
        for _ in 0..=rng.roll(2) {
            let (at, fresh) = (rng.roll(edited.len()), format!("Rule{}.", written.len()));
            match rng.roll(4) {
                0 => edited[at].clone_from(&fresh),
                1 if edited.len() > 3 => drop(edited.remove(at)),
                2 => {
                    let token = edited.remove(at);
                    edited.insert(rng.roll(edited.len() + 1), token);
                }
                _ => edited.insert(rng.roll(edited.len() + 1), fresh.clone()),
            }
            written.insert(fresh);
        }
    }
    edited
}

/// Returns the number of rounds that merged without a conflict.
fn check(level: u16, seed: u64) -> usize {
    let (mut rng, field) = (Rng(seed), Field(["description", "tags"][seed as usize % 2]));
    let mut base = Vec::from_iter((0..8 + rng.roll(8)).map(|n| format!("Rule{n}.")));
    let mut written = BTreeSet::from_iter(base.clone());
    let mut network = Network::at_level(level, json!({ field.0: field.encode(&base) }));
    let (mut clean, mut authors) = (0, BTreeMap::new());
    for round in 0..ROUNDS {
        network.partition();
        let writers = &network.all()[1..3 + rng.roll(2)];
        let sides = Vec::from_iter(writers.iter().map(|office| {
            let side = edit(&base, &mut rng, &mut written);
            let entry =
                network.update(*office, json!({ field.0: field.encode(&side) })).answer.entry;
            let added = side.iter().filter(|token| !base.contains(token));
            authors.extend(added.map(|token| (token.clone(), entry)));
            (*office, side)
        }));
        // Each office receives the edits in another order.
        for _ in 0..4 {
            let [one, other] = [(); 2].map(|()| network.all()[rng.roll(4)]);
            network.exchange(one, other);
        }
        let shown = field.decode(&network.terms()[field.0]);
        let conflict = network.conflicts_at(network.core).pop();
        let variant = |office: OfficeId| {
            let mut values = conflict.iter().flat_map(|conflict| &conflict.values);
            values
                .find(|value| value.office == office)
                .map_or(shown.clone(), |own| field.decode(&own.value))
        };
        let context = format!(
            "level {level}, seed {seed}, round {round}: {base:?} {sides:?} {conflict:?} {shown:?}"
        );
        for (office, side) in &sides {
            let variant = variant(*office);
            let distinct = BTreeSet::from_iter(variant.clone());
            assert_eq!(distinct.len(), variant.len(), "doubled in {context}");
            let is_in = |token: &String| sides.iter().any(|(_, side)| side.contains(token));
            assert!(variant.iter().all(is_in), "invented or revived in {context}");
            let mut added = side.iter().filter(|token| !base.contains(token));
            assert!(added.all(|token| variant.contains(token)), "lost an addition in {context}");
            let mut removed = base.iter().filter(|token| !side.contains(token));
            assert!(removed.all(|token| !variant.contains(token)), "lost a deletion in {context}");
            let mut kept =
                base.iter().filter(|token| sides.iter().all(|(_, side)| side.contains(token)));
            assert!(kept.all(|token| variant.contains(token)), "dropped in {context}");
        }
        assert_eq!(shown, variant(sides.last().unwrap().0), "the newest is not shown in {context}");
        // Some conflicts stay open until the next round's edits end them. From level 5, a text's conflict would outlast those.
        let would_last = level >= 5 && field.0 == "description";
        if conflict.is_some() && (rng.roll(2) == 0 || would_last) {
            network.resolve(network.core, field.encode(&variant(sides[0].0)));
        }
        clean += usize::from(conflict.is_none());
        base = field.decode(&network.terms()[field.0]);
        let reported = BTreeSet::from_iter(network.writers(field.0).iter().map(|by| by.entry));
        let expected = base.iter().filter_map(|token| authors.get(token).copied()).collect();
        assert!(reported.is_superset(&expected), "the report omits an author in {context}");
        // The others are the publication and the last edit.
        assert!(reported.len() <= expected.len() + 2, "the report adds an author in {context}");
    }
    clean
}

#[test]
fn no_order_of_arrival_invents_doubles_or_loses_a_sentence() {
    check_seeds(SEEDS / 3);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn sentences_survive_with_many_seeds() {
    check_seeds(SEEDS);
}

fn check_seeds(seeds: u64) {
    for level in [4, Level::NEWEST.0] {
        let clean: usize = (0..seeds).map(|seed| check(level, seed)).sum();
        // Keeping every side whole would satisfy the other assertions.
        assert!(clean * 3 > seeds as usize * ROUNDS, "only {clean} rounds merged at level {level}");
    }
}
