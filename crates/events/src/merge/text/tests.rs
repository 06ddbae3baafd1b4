//! The specification's vectors, named cases and limits. The core's `text_merges` tests generate whole documents.

use fasti_base::level::Level;
use serde::Deserialize;
use serde_json::{Value, json};

use super::sentences::{ABBREVIATIONS, AFTER_ORDINAL, BEFORE_LETTER, BEFORE_ORDINAL};
use crate::merge::{BLOCKS_LEVEL, CONTEXTS_LEVEL, Shape, merge_at};

const SPECIFICATION: &str = include_str!("../../../../../docs/reference/text-merge.md");

#[derive(Deserialize)]
struct Case {
    name: String,
    base: String,
    newer: String,
    older: String,
    /// The result, or the values of the conflict.
    values: Vec<String>,
    /// The result with the sides swapped, if that changes the order of two insertions.
    swapped: Option<String>,
    /// Whether the sides clash whole from level 6 on.
    #[serde(default)]
    clashes_at_level_6: bool,
}

struct Vector {
    base: String,
    sides: Vec<String>,
    values: Vec<String>,
}

/// The values that users see, newest side first. Level 5 and the newest level must agree on them.
#[track_caller]
fn values(base: &str, sides: &[impl AsRef<str>]) -> Vec<String> {
    let values = values_at(Level::NEWEST, base, sides);
    assert_eq!(values, values_at(BLOCKS_LEVEL, base, sides));
    values
}

fn values_at(level: Level, base: &str, sides: &[impl AsRef<str>]) -> Vec<String> {
    let sides = Vec::from_iter(sides.iter().map(|side| json!(side.as_ref())));
    let merged = merge_at(level, Shape::Text, &json!(base), &Vec::from_iter(&sides));
    let mut values = merged.unwrap_or(sides);
    values.dedup();
    serde_json::from_value(Value::Array(values)).unwrap()
}

/// The vectors in the specification's code block with this tag.
fn vectors(tag: &str) -> Vec<Vector> {
    let (_, from_block) = SPECIFICATION.split_once(&format!("```{tag}\n")).unwrap();
    let (block, _) = from_block.split_once("```").unwrap();
    let parse = |texts: &str| serde_json::from_str::<Vec<String>>(&format!("[{texts}]")).unwrap();

    let mut vectors = Vec::new();
    for line in block.lines() {
        let (inputs, variants) = line.split_once(" => ").unwrap();
        let mut sides = parse(inputs);
        let base = sides.remove(0);
        let values = if variants == "sides" { sides.clone() } else { parse(variants) };
        vectors.push(Vector { base, sides, values });
    }
    vectors
}

#[test]
fn each_case_holds_in_both_orders() {
    let cases = include_str!("../../../../../tests/cases/text-merges.json");
    for case in serde_json::from_str::<Vec<Case>>(cases).unwrap() {
        let Case { name, base, newer, older, values, swapped, clashes_at_level_6 } = case;
        let reversed = values.iter().rev().cloned().collect();
        let swapped = swapped.map_or(reversed, |text| vec![text]);

        let orders = [([newer.clone(), older.clone()], values), ([older, newer], swapped)];
        for (sides, expected) in orders {
            assert_eq!(values_at(BLOCKS_LEVEL, &base, &sides), expected, "{name}");
            let expected = if clashes_at_level_6 { sides.to_vec() } else { expected };
            assert_eq!(values_at(CONTEXTS_LEVEL, &base, &sides), expected, "{name} at level 6");
        }
    }
}

#[test]
fn the_specifications_vectors_hold() {
    for vector in vectors("texts") {
        assert_eq!(values(&vector.base, &vector.sides), vector.values);
    }
}

#[test]
fn the_vectors_of_level_6_hold_and_differ_from_level_5() {
    for Vector { base, sides, values } in vectors("texts-6") {
        assert_eq!(values_at(CONTEXTS_LEVEL, &base, &sides), values);
        assert_ne!(values_at(BLOCKS_LEVEL, &base, &sides), values);
    }
}

#[test]
fn the_word_lists_are_as_specified() {
    for list in [ABBREVIATIONS, BEFORE_LETTER, BEFORE_ORDINAL, AFTER_ORDINAL] {
        assert!(SPECIFICATION.contains(&format!("| {} |", list.join(" "))), "{list:?}");
        assert!(list == AFTER_ORDINAL || list.is_sorted(), "{list:?}");
    }
}

#[test]
fn no_abbreviation_or_wrap_lets_two_edits_of_a_sentence_mix() {
    let phrases = [
        "by Mar. 31",
        "on Sept. 5",
        "100 U.S. dollars",
        "the U.S. Treasury",
        "under 5 U.S.C. § 552",
        "form No. 4",
        "tools, e.g. Slack",
        "to Dr. Lee",
        "to J. Smith",
        "bis 15. März",
        "am 3. Werktag",
        "z. B. Hotels",
        "approx. $40",
        "in para. 7",
        "ten (10) days",
        "meals; Travel",
    ];
    for phrase in phrases {
        let sentence = format!("Staff at every office must send {phrase} each day.");
        let spaces = sentence.match_indices(' ').map(|(at, _)| at);
        let wrapped = spaces.map(|at| format!("{}\n{}", &sentence[..at], &sentence[at + 1..]));
        for base in wrapped.chain([sentence.clone()]) {
            let sides = [base.replace("Staff", "Interns"), base.replace("day.", "week.")];
            assert_eq!(values(&base, &sides), sides);
        }
    }
}

#[test]
fn a_lowercase_abbreviation_needs_no_article_to_keep_its_sentence_whole() {
    let merged = |word: &str| {
        let base = format!("Pay 5 for {word}. Badges cost 5.");
        let sides = [base.replace("Pay 5", "Pay 6"), base.replace("cost 5", "cost 7")];
        values_at(Level::NEWEST, &base, &sides)
    };

    for abbreviation in ["temp", "info", "apts", "avg", "req", "ext", "orig"] {
        assert_eq!(merged(abbreviation).len(), 2, "{abbreviation}");
    }
    for word in ["time", "duty", "tips", "food", "water", "parking"] {
        assert_eq!(merged(word), [format!("Pay 6 for {word}. Badges cost 7.")]);
    }
}

#[test]
fn a_text_with_too_many_sentences_clashes_whole() {
    for (count, expected) in [(8192, 1), (8193, 2)] {
        let base = String::from_iter((0..count).map(|n| format!("- Item {n}\n")));
        let sides = [" 10\n", " 20\n"].map(|end| base.replace(end, &format!(" no{end}")));
        assert_eq!(values(&base, &sides).len(), expected);
    }
}

#[test]
fn too_many_changes_to_search_for_moves_clash_whole() {
    for (count, expected) in [(256, 1), (257, 2)] {
        let base = String::from_iter((0..count).map(|n| format!("# Unit {n}\nPay {n} euros.\n")));
        let sides = [base.replace("euros", "euros each"), format!("{base}Ask HR.\n")];
        assert_eq!(values(&base, &sides).len(), expected);
    }
}

/// Peers choose the texts, so no input may panic.
#[test]
fn arbitrary_texts_merge_without_inventing_characters() {
    const PIECES: &[&str] = &[
        "\n", "\n", "\n\n", "\r\n", "\r", " ", " ", "\t", ". ", ". ", ":", "#", "- ", "|", "1. ",
        "(a) ", "§", "§ 2 ", "。", "」", "上", "é", "Pay", "Ask", "now.”", "U.S.", "•", "\u{a0}",
    ];
    let mut seed = 1_u64;
    let mut below = |bound: usize| {
        seed = seed * 48_271 % 2_147_483_647;
        seed as usize % bound
    };
    for run in 0..10_000 {
        let base = Vec::from_iter((0..below(30)).map(|_| PIECES[below(PIECES.len())]));
        let sides = Vec::from_iter((0..2 + run % 4).map(|_| {
            let (mut side, start) = (base.clone(), below(base.len() + 1));
            let removed = start..base.len().min(start + below(4));
            side.splice(removed, (0..below(4)).map(|_| PIECES[below(PIECES.len())]));
            side.concat()
        }));
        let (base, written) = (base.concat(), sides.concat());
        let level = if run / 4 % 2 == 0 { BLOCKS_LEVEL } else { Level::NEWEST };
        for value in values_at(level, &base, &sides) {
            let is_written = |letter: char| letter.is_whitespace() || written.contains(letter);
            assert!(value.chars().all(is_written), "{base:?} with {sides:?} gave {value:?}");
        }
    }
}
