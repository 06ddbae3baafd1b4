//! The units that a text merge compares.
//!
//! In `  2. Keep receipts.`, the unit's prefix is `  2. `, and its label is `2.`. Prefixes and punctuation give each unit
//! a [`Depth`], by which units nest like an outline.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use super::prefixes::{LinePrefix, Symbol};
use super::similarity::is_word_character;
use super::spans::{Gap, Span, collapse};
use super::{blocks, sentences};

/// The kind of unit. A text merges by block, and a block that several sides edit merges by sentence.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scale {
    Blocks,
    Sentences,
}

/// A block or a sentence.
#[derive(Clone)]
pub(super) struct Unit<'a> {
    /// The whitespace before its prefix.
    pub(super) gap: Gap<'a>,
    pub(super) prefix: LinePrefix<'a>,
    pub(super) text: Cow<'a, str>,
    pub(super) wording: Wording,
    pub(super) id: Id,
}

/// Equal for texts that differ only in the kind and amount of whitespace between words.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Wording(usize);

/// Identifies a unit across versions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Id {
    /// It keeps or edits the base's unit with this index.
    Base(usize),
    /// The base has no such unit.
    New(Wording),
}

/// A unit's parent is the nearest preceding unit of a lower depth.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Depth {
    indent: usize,
    pub(super) rank: Rank,
}

/// The order of units with equal indentation, outermost first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Heading(usize),
    /// Ends with a colon.
    LeadIn,
    /// A heading in plain text.
    Title,
    /// Has no symbol or label, and ends like a sentence.
    Prose,
    /// Its label starts with a digit or `§`.
    Numbered,
    /// Has any other label, such as `(a)` or `iv.`.
    Lettered,
    /// A bulleted item or a table row.
    Bullet,
}

/// Numbers the wordings of one merge, so that comparing two units takes constant time.
#[derive(Default)]
pub(super) struct Dictionary(RefCell<BTreeMap<String, Wording>>);

impl Unit<'_> {
    /// Whether two units differ at most in their gaps and wrapping.
    pub(super) fn reads_like(&self, other: &Self) -> bool {
        self.wording == other.wording && self.prefix == other.prefix
    }

    pub(super) fn is_new(&self) -> bool {
        matches!(self.id, Id::New(_))
    }

    /// False for a rule or a table's delimiter row, for example.
    pub(super) fn has_words(&self) -> bool {
        self.text.contains(is_word_character)
    }

    /// Where it nests in the outline. A Markdown heading ignores its indentation.
    pub(super) fn depth(&self) -> Depth {
        let is_number = |label: &str| label.starts_with(|first| matches!(first, '§' | '0'..='9'));
        let stands_alone = self.gap.has_blank_line() && self.text.ends_with(is_word_character);
        let rank = match (self.prefix.symbol, self.prefix.label) {
            (Some(Symbol::Heading(level)), _) => {
                return Depth { indent: 0, rank: Rank::Heading(level) };
            }
            (Some(_), _) => Rank::Bullet,
            (_, Some(label)) if !is_number(label) => Rank::Lettered,
            // A numbered heading, such as "2. Travel" after a blank line.
            (_, Some(_)) if stands_alone => Rank::Title,
            (_, Some(_)) => Rank::Numbered,
            _ if sentences::has_stop(&self.text) => Rank::Prose,
            _ if self.text.ends_with(':') => Rank::LeadIn,
            _ => Rank::Title,
        };
        Depth { indent: self.prefix.indent, rank }
    }
}

impl Dictionary {
    /// The number of a text's wording, which is assigned on first use.
    pub(super) fn wording(&self, text: &str) -> Wording {
        let text = collapse(text);
        let mut wordings = self.0.borrow_mut();
        if let Some(known) = wordings.get(&*text) {
            return *known;
        }
        let next = Wording(wordings.len());
        wordings.insert(text.into_owned(), next);
        next
    }

    /// The units of the base and of each side. A unit of the base stays separate from new text before it, even at a
    /// boundary that is *doubtful*, such as the period of an abbreviation or a line break that may be a wrap.
    pub(super) fn split<'a>(
        &self,
        scale: Scale,
        base: &'a str,
        sides: &[&'a str],
    ) -> (Vec<Unit<'a>>, Vec<Vec<Unit<'a>>>) {
        // The base is split twice: first to learn its units, and then by the same rule as the sides.
        let known = self.units(scale, base, &|_| false).into_iter().filter(Unit::has_words);
        let known = BTreeSet::from_iter(known.map(|unit| unit.wording));

        let is_known = |unit: &str| known.contains(&self.wording(unit));
        let split = |text| self.units(scale, text, &is_known);
        (split(base), sides.iter().copied().map(split).collect())
    }

    /// A text's units, all marked as new. A line or sentence that `is_known` starts a unit even at a doubtful boundary.
    pub(super) fn units<'a>(
        &self,
        scale: Scale,
        text: &'a str,
        is_known: &dyn Fn(&str) -> bool,
    ) -> Vec<Unit<'a>> {
        let spans = match scale {
            Scale::Blocks => blocks::split(text, is_known),
            Scale::Sentences => sentences::split(text, is_known),
        };
        let unit = |Span { gap, prefix, text }| {
            let wording = self.wording(text);
            Unit { gap: Gap::new(gap), prefix, text: text.into(), wording, id: Id::New(wording) }
        };
        spans.into_iter().map(unit).collect()
    }

    /// The sentences of some units, in order.
    pub(super) fn sentences<'u>(&self, units: &'u [Unit<'_>]) -> Vec<Unit<'u>> {
        units.iter().flat_map(|unit| self.units(Scale::Sentences, &unit.text, &|_| false)).collect()
    }

    /// The distinct wordings of some units' sentences.
    pub(super) fn sentence_set(&self, units: &[Unit<'_>]) -> BTreeSet<Wording> {
        self.sentences(units).iter().map(|sentence| sentence.wording).collect()
    }
}

/// How often each key occurs.
pub(super) fn count<K: Ord>(keys: impl IntoIterator<Item = K>) -> BTreeMap<K, usize> {
    let mut counts = BTreeMap::new();
    for key in keys {
        *counts.entry(key).or_default() += 1;
    }
    counts
}
