//! Checks that each passage of a merged text is whole, and under the headings that one of its authors saw. It applies from
//! level 6 on.
//!
//! Here a *passage* is a sentence, together with any that a doubtful period or colon ties to it. For example, "Pay $100 to
//! the Natl. Fund by May." merges as two sentences, but is one passage. Two sides' edits of its halves would combine into a
//! passage that no side has.

use std::collections::{BTreeMap, BTreeSet};

use super::headings::{self, Tree};
use super::prefixes::Symbol;
use super::sentences::{fragments, may_continue};
use super::spans::is_space;
use super::units::{Dictionary, Unit, Wording, count};

/// The passages of all sides, with their headings.
pub(super) struct Contexts<'a> {
    dictionary: &'a Dictionary,
    boundaries: Boundaries,
    written: BTreeMap<Headings, BTreeSet<Passage>>,
}

/// The names of the headings above a block, innermost first.
type Headings = Vec<Wording>;
/// The wordings of a passage's fragments.
type Passage = Vec<Wording>;

/// The fragments that are known to start or end a sentence.
struct Boundaries {
    /// Those that start a paragraph in some version.
    starts: BTreeSet<Wording>,
    /// Those that end a paragraph in some version, or end with a whole word.
    ends: BTreeSet<Wording>,
}

/// The text between two possible ends of sentences.
struct Fragment<'a> {
    text: &'a str,
    wording: Wording,
    /// The position of its unit.
    unit: usize,
    starts_paragraph: bool,
}

impl<'a> Contexts<'a> {
    pub(super) fn new(
        dictionary: &'a Dictionary,
        base: &[Unit<'_>],
        sides: &[Vec<Unit<'_>>],
    ) -> Self {
        let of_base = split(dictionary, base);
        let of_sides: Vec<_> = sides.iter().map(|side| split(dictionary, side)).collect();
        let boundaries = Boundaries::new(base, of_sides.iter().chain([&of_base]));

        let mut contexts = Self { dictionary, boundaries, written: BTreeMap::new() };
        for (units, fragments) in sides.iter().zip(&of_sides) {
            for (headings, passages) in contexts.passages(units, fragments) {
                contexts.written.entry(headings).or_default().extend(passages);
            }
        }
        contexts
    }

    /// Whether some side has each of a variant's passages under the same headings.
    pub(super) fn allows(&self, variant: &[Unit<'_>]) -> bool {
        let fragments = split(self.dictionary, variant);
        self.passages(variant, &fragments).iter().all(|(headings, passages)| {
            self.written.get(headings).is_some_and(|written| passages.is_subset(written))
        })
    }

    /// A version's passages, by the headings above their first fragments.
    fn passages(
        &self,
        units: &[Unit<'_>],
        fragments: &[Fragment<'_>],
    ) -> BTreeMap<Headings, BTreeSet<Passage>> {
        let mut by_unit: BTreeMap<usize, Vec<Passage>> = BTreeMap::new();
        for tied in fragments.chunk_by(|fragment, next| self.boundaries.are_tied(fragment, next)) {
            let passage = tied.iter().map(|fragment| fragment.wording).collect();
            by_unit.entry(tied[0].unit).or_default().push(passage);
        }

        let tree = Tree::new(units);
        let name = |(position, unit)| {
            tree.role(position).is_heading.then(|| headings::name(self.dictionary, unit))
        };
        let names: Vec<_> = units.iter().enumerate().map(name).collect();
        let mut by_headings: BTreeMap<Headings, BTreeSet<Passage>> = BTreeMap::new();
        for (unit, passages) in by_unit {
            let headings = tree.ancestors(unit).filter_map(|ancestor| names[ancestor]).collect();
            by_headings.entry(headings).or_default().extend(passages);
        }
        by_headings
    }
}

impl Boundaries {
    fn new<'a>(base: &[Unit<'_>], versions: impl Iterator<Item = &'a Vec<Fragment<'a>>>) -> Self {
        let whole_words = whole_words(base);
        let mut starts = BTreeSet::new();
        let mut ends = BTreeSet::new();
        for version in versions {
            for paragraph in version.chunk_by(|_, next| !next.starts_paragraph) {
                starts.extend(paragraph.first().map(|fragment| fragment.wording));
                ends.extend(paragraph.last().map(|fragment| fragment.wording));
            }
            for fragment in version {
                let last_word = fragment.text.rsplit(is_space).next().unwrap_or_default();
                if last_word.strip_suffix('.').is_some_and(|stem| whole_words.contains(stem)) {
                    ends.insert(fragment.wording);
                }
            }
        }
        Self { starts, ends }
    }

    /// Whether two neighbors may belong to one sentence.
    fn are_tied(&self, fragment: &Fragment<'_>, next: &Fragment<'_>) -> bool {
        let is_known_boundary =
            self.ends.contains(&fragment.wording) || self.starts.contains(&next.wording);
        !is_known_boundary && may_continue(fragment.text, next.text)
    }
}

/// The fragments of a version's units, in order.
fn split<'a>(dictionary: &Dictionary, units: &'a [Unit<'_>]) -> Vec<Fragment<'a>> {
    let mut found = Vec::new();
    for (position, unit) in units.iter().enumerate() {
        let previous = units[..position].last();
        let mut starts_paragraph = previous.is_none_or(|previous| !share_paragraph(previous, unit));
        for range in fragments(&unit.text) {
            let text = &unit.text[range];
            let wording = dictionary.wording(text);
            found.push(Fragment { text, wording, unit: position, starts_paragraph });
            starts_paragraph = false;
        }
    }
    found
}

/// The words that are no abbreviations, because a text repeats them, and more often without a period than with one.
fn whole_words<'a>(units: &'a [Unit<'_>]) -> BTreeSet<&'a str> {
    let counts = count(units.iter().flat_map(|unit| unit.text.split(is_space)));
    let with_period = |word: &str| counts.get(format!("{word}.").as_str()).copied().unwrap_or(0);
    let whole = counts.iter().filter(|(word, count)| **count > with_period(word).max(1));
    whole.map(|(word, _)| *word).collect()
}

/// Whether only a space or a line wrap may separate two neighbors.
pub(super) fn share_paragraph(unit: &Unit<'_>, next: &Unit<'_>) -> bool {
    let is_single_line = matches!(unit.prefix.symbol, Some(Symbol::Heading(_) | Symbol::TableRow));
    !is_single_line && next.prefix.is_plain() && !next.gap.has_blank_line()
}
