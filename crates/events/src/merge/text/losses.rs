//! Counts how many of the base's passages a side keeps, for `replacements`.
//!
//! A passage is a sentence, with any that a doubtful period ties to it. A side keeps a sentence that it only moves, extends
//! or gives other numbers.

use std::collections::BTreeSet;
use std::slice;

use super::contexts::share_paragraph;
use super::hunks::Hunk;
use super::sentences::may_continue;
use super::similarity::{Overlaps, Words};
use super::units::{Dictionary, Unit};

/// The percentage of a sentence's words that a new version needs to keep it.
const KEPT_PERCENT: usize = 90;

/// The base's sentences that have words, in order.
pub(super) struct Passages {
    sentences: Vec<Sentence>,
    unit_count: usize,
}

/// The number of passages that a side loses and keeps.
#[derive(Clone, Copy, Default)]
pub(super) struct Loss {
    pub(super) lost: usize,
    pub(super) kept: usize,
}

struct Sentence {
    /// The position of its unit.
    unit: usize,
    continues_passage: bool,
}

impl Passages {
    pub(super) fn new(dictionary: &Dictionary, base: &[Unit<'_>]) -> Self {
        let mut sentences = Vec::new();
        // The last sentence of the current paragraph.
        let mut previous: Option<Unit<'_>> = None;
        for (position, unit) in base.iter().enumerate() {
            if base[..position].last().is_some_and(|before| !share_paragraph(before, unit)) {
                previous = None;
            }
            for (sentence, _) in with_words(dictionary, slice::from_ref(unit)) {
                let continues_passage =
                    previous.is_some_and(|previous| may_continue(&previous.text, &sentence.text));
                sentences.push(Sentence { unit: position, continues_passage });
                previous = Some(sentence);
            }
        }
        Self { sentences, unit_count: base.len() }
    }

    /// For each of the base's units, the effect of one side's hunks on the passages that end in it.
    pub(super) fn losses(&self, dictionary: &Dictionary, hunks: &[Hunk<'_>]) -> Vec<Loss> {
        let written = hunks.iter().flat_map(|hunk| sentence_words(dictionary, hunk.new)).collect();

        let mut are_lost = vec![false; self.sentences.len()];
        for hunk in hunks {
            let first = self.sentences.partition_point(|sentence| sentence.unit < hunk.start);
            let in_hunk = lost_sentences(dictionary, hunk, &written);
            are_lost[first..first + in_hunk.len()].copy_from_slice(&in_hunk);
        }

        let mut losses = vec![Loss::default(); self.unit_count];
        let mut are_lost = are_lost.as_slice();
        for passage in self.sentences.chunk_by(|_, next| next.continues_passage) {
            let (own, rest) = are_lost.split_at(passage.len());
            are_lost = rest;

            let loss = &mut losses[passage[passage.len() - 1].unit];
            if own.contains(&true) {
                loss.lost += 1;
            } else {
                loss.kept += 1;
            }
        }
        losses
    }
}

/// For each of a hunk's old sentences, whether its side lacks it. `written` has the new sentences of all that side's hunks.
fn lost_sentences(
    dictionary: &Dictionary,
    hunk: &Hunk<'_>,
    written: &BTreeSet<Words>,
) -> Vec<bool> {
    let old = sentence_words(dictionary, hunk.old);
    let new = sentence_words(dictionary, hunk.new);
    let mut are_lost: Vec<bool> = old.iter().map(|words| !written.contains(words)).collect();

    let Some(overlaps) = Overlaps::new(&old, &new) else { return are_lost };
    for (i, j) in overlaps.pairs() {
        if 100 * overlaps.common(i, j) >= KEPT_PERCENT * old[i].len() {
            are_lost[i] = false;
        }
    }
    are_lost
}

fn sentence_words(dictionary: &Dictionary, units: &[Unit<'_>]) -> Vec<Words> {
    with_words(dictionary, units).map(|(_, words)| words).collect()
}

/// Each sentence that has words other than numbers, with those words.
fn with_words<'u>(
    dictionary: &Dictionary,
    units: &'u [Unit<'_>],
) -> impl Iterator<Item = (Unit<'u>, Words)> {
    dictionary.sentences(units).into_iter().filter_map(|sentence| {
        let words = Words::of(&sentence.text).without_numbers();
        (words.len() > 0).then_some((sentence, words))
    })
}
