//! For any two concurrent edits of a text, both show, or the newer one shows and the other is on offer. Nothing is invented.
//!
//! The oracle knows each generated sentence and its subject, so it needs none of the merge's rules.

mod policies;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::level::Level;
use serde_json::{Value, json};

use self::policies::{Dice, Edit, Policy, Rule, TABLE_HEAD};
use crate::merge::{BLOCKS_LEVEL, Shape, merge_at};

const SEEDS: u64 = 4000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Damage {
    /// A value has words outside the sentences that the sides wrote.
    InventedSentence,
    /// A sentence is under a heading that none of its authors saw.
    UnseenHeading,
    /// A value has rules of two policies.
    MixedSubjects,
    /// The shown value lacks the newer edit, or the offered one lacks the older edit.
    LostEdit,
}

/// The results of many merges.
#[derive(Default)]
struct Sweep {
    /// The first example of each kind.
    damage: BTreeMap<Damage, String>,
    /// The number of merges in which both sides changed the text, and both edits show.
    clean: u64,
}

#[test]
fn both_edits_show_or_the_older_one_is_on_offer() {
    let Sweep { damage, clean } = sweep(Level::NEWEST);
    assert!(damage.is_empty(), "{damage:#?}");
    // A conflict between the whole sides is never damaged, so a share of the merges must be clean.
    assert!(clean > SEEDS / 10, "only {clean} merges are clean");
}

#[test]
fn level_5_invents_sentences_and_contexts() {
    let found: Vec<Damage> = sweep(BLOCKS_LEVEL).damage.into_keys().collect();
    assert_eq!(found, [Damage::InventedSentence, Damage::UnseenHeading, Damage::MixedSubjects]);
}

fn sweep(level: Level) -> Sweep {
    use Edit::*;
    let edits = [Replace, Retitle, ChangeAmount, ChangeAmount, ChangePayee, Add, Add, Delete];

    let mut sweep = Sweep::default();
    for seed in 0..SEEDS {
        let dice = &mut Dice(seed);
        let base = Policy::new(dice);
        let sides = [0, 1].map(|side| base.edited(dice.pick(&edits), side, dice));

        let old = json!(base.render());
        let [newer, older] = sides.each_ref().map(|side| json!(side.render()));
        let variants = merge_at(level, Shape::Text, &old, &[&newer, &older]);
        let values = variants.unwrap_or_else(|| vec![newer.clone(), older.clone()]);

        let are_both_changed = newer != old && older != old && newer != older;
        sweep.clean += u64::from(are_both_changed && values[0] == values[1]);
        for (side, value) in sides.iter().zip(&values) {
            if let Err(damage) = check(&base, &sides, side, value) {
                let example = format!("seed {seed}: {old} with {newer} and {older} gave {value}");
                sweep.damage.entry(damage).or_insert(example);
            }
        }
    }
    sweep
}

/// Checks the value in which the side `own` wins its clashes. If both sides' values are equal, it thus has both edits.
fn check(base: &Policy, sides: &[Policy; 2], own: &Policy, value: &Value) -> Result<(), Damage> {
    let (heading, rules) = read(value.as_str().unwrap(), sides).ok_or(Damage::InventedSentence)?;
    let found: BTreeSet<String> = rules.iter().map(|rule| rule.render()).collect();

    let with_heading = sides.iter().filter(|side| side.heading() == heading);
    if !found.is_subset(&with_heading.flat_map(sentences).collect()) {
        return Err(Damage::UnseenHeading);
    }

    let subjects: BTreeSet<usize> = rules.iter().filter_map(|rule| rule.subject).collect();
    if subjects.len() > 1 {
        return Err(Damage::MixedSubjects);
    }

    let added = &sentences(own) - &sentences(base);
    let removed = &sentences(base) - &sentences(own);
    let loses_heading = own.heading() != base.heading() && own.heading() != heading;
    if loses_heading || !added.is_subset(&found) || !removed.is_disjoint(&found) {
        return Err(Damage::LostEdit);
    }
    Ok(())
}

/// A value's heading and rules. `None` unless the sides wrote all of it.
fn read<'a>(value: &str, sides: &'a [Policy; 2]) -> Option<(String, Vec<&'a Rule>)> {
    // If each side deletes another rule, a heading can be all that remains.
    let value = format!("{value}\n\n");
    let headings = sides.iter().map(Policy::heading).filter(|heading| value.starts_with(heading));
    let heading = headings.max().unwrap_or_default();

    let mut rest = value[heading.len()..].replacen(TABLE_HEAD, "", 1);
    let mut rules = Vec::new();
    for rule in sides.iter().flat_map(Policy::rules) {
        let sentence = rule.render();
        let is_read = rules.iter().any(|known: &&Rule| known.render() == sentence);
        if !is_read && rest.contains(&sentence) {
            rest = rest.replacen(&sentence, "#", 1);
            rules.push(rule);
        }
    }
    (!rest.contains(char::is_alphanumeric)).then_some((heading, rules))
}

fn sentences(policy: &Policy) -> BTreeSet<String> {
    policy.rules().iter().map(Rule::render).collect()
}
