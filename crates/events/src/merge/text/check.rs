//! The last check of a merged text. Changes that are far apart can still combine into a structure that no author wrote.
//!
//! Units nest like an outline, which gives each its context, or place (see `outline`). Their wording is compared
//! without whitespace.
//!
//! For example, one side adds "- Phones" to the list under "Allowed:", and another starts a "Banned:" list just above
//! it. Combined, "Phones" has a parent that it has in no side, so the variant is refused.
//! "The last check" in `docs/reference/text-merge.md` lists the rules.

use std::collections::{BTreeMap, BTreeSet};

use super::outline::{Place, places};
use super::sections::Sections;
use super::sentences::has_stop;
use super::similarity::{LONG_WORDS, Words};
use super::units::{Dictionary, Id, Scale, Unit, Wording, count};

/// The places that the sides give to their units.
pub(super) struct Structure<'a> {
    dictionary: &'a Dictionary,
    scale: Scale,
    places: BTreeSet<Place<'a>>,
    /// The counts of each side.
    siblings: Vec<Siblings<'a>>,
    /// The neighbors between which a side starts a new paragraph.
    new_breaks: BTreeSet<(Id, Id)>,
    sections: Sections,
    /// Whether a side has no units.
    may_be_empty: bool,
}

/// How often the sides have each sentence.
pub(super) struct Repeats {
    base: BTreeSet<Wording>,
    sides: Vec<BTreeMap<Wording, usize>>,
}

/// How often each parent has each child. Two sides that add the same item to one list must not produce it twice.
type Siblings<'a> = BTreeMap<Child<'a>, usize>;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Child<'a> {
    parent: Option<Id>,
    label: Option<&'a str>,
    wording: Wording,
}

impl<'a> Structure<'a> {
    pub(super) fn new(
        dictionary: &'a Dictionary,
        scale: Scale,
        base: &[Unit<'a>],
        sides: &[Vec<Unit<'a>>],
    ) -> Self {
        let places = Vec::from_iter(sides.iter().map(|side| places(dictionary, side)));
        let siblings = sides.iter().zip(&places).map(|(side, own)| siblings(side, own)).collect();
        Self {
            dictionary,
            scale,
            places: places.into_iter().flatten().collect(),
            siblings,
            new_breaks: new_breaks(base, sides),
            sections: Sections::new(base, sides),
            may_be_empty: sides.iter().any(Vec::is_empty),
        }
    }

    /// Whether a variant has only structure that some side wrote.
    pub(super) fn allows(&self, variant: &[Unit<'a>]) -> bool {
        let Some((_, leading)) = variant.split_last() else { return self.may_be_empty };
        // A sentence without a stop would run into the next one.
        if self.scale == Scale::Sentences && !leading.iter().all(|unit| has_stop(&unit.text)) {
            return false;
        }

        let places = places(self.dictionary, variant);
        let has_known_places = places.iter().all(|place| self.places.contains(place));
        if !has_known_places || !self.sections.allows(variant) {
            return false;
        }

        let doubled_siblings = doubled(siblings(variant, &places), &self.siblings);
        if !doubled_siblings.is_empty() {
            return false;
        }

        // No other side may have inserted or removed a unit where a side starts a new paragraph.
        let neighbors = variant.windows(2).map(ids).collect();
        self.new_breaks.is_subset(&neighbors)
    }
}

impl Repeats {
    /// Takes the sentences of each version.
    pub(super) fn new(base: &[Unit<'_>], sides: &[Vec<Unit<'_>>]) -> Self {
        Self {
            base: wordings(base).collect(),
            sides: sides.iter().map(|side| count(wordings(side))).collect(),
        }
    }

    /// False if two sides add one long sentence at different places.
    pub(super) fn allows(&self, sentences: &[Unit<'_>]) -> bool {
        let doubled = doubled(count(wordings(sentences)), &self.sides);
        let added_twice = &doubled - &self.base;
        let mut copies = sentences.iter().filter(|unit| added_twice.contains(&unit.wording));
        copies.all(|sentence| Words::of(&sentence.text).len() < LONG_WORDS)
    }
}

/// The neighbors of equal depth that a side separates with a blank line, and the base does not.
fn new_breaks(base: &[Unit<'_>], sides: &[Vec<Unit<'_>>]) -> BTreeSet<(Id, Id)> {
    let joined = base.windows(2).filter(|pair| !pair[1].gap.has_blank_line());
    let joined = BTreeSet::from_iter(joined.map(ids));

    let is_break =
        |pair: &&[Unit<'_>]| pair[1].gap.has_blank_line() && pair[0].depth() == pair[1].depth();
    let breaks = sides.iter().flat_map(|side| side.windows(2)).filter(is_break).map(ids);
    breaks.filter(|pair| joined.contains(pair)).collect()
}

fn siblings<'a>(units: &[Unit<'_>], places: &[Place<'a>]) -> Siblings<'a> {
    let worded = units.iter().zip(places).filter(|(unit, _)| unit.has_words());
    count(worded.map(|(unit, place)| Child {
        parent: place.parent,
        label: place.label,
        wording: unit.wording,
    }))
}

/// The keys that a variant repeats more often than any side.
fn doubled<K: Ord>(mut variant: BTreeMap<K, usize>, sides: &[BTreeMap<K, usize>]) -> BTreeSet<K> {
    variant.retain(|key, count| {
        let exceeds = |side: &BTreeMap<K, usize>| side.get(key).is_none_or(|own| own < count);
        *count > 1 && sides.iter().all(exceeds)
    });
    variant.into_keys().collect()
}

fn wordings(units: &[Unit<'_>]) -> impl Iterator<Item = Wording> {
    units.iter().map(|unit| unit.wording)
}

fn ids(pair: &[Unit<'_>]) -> (Id, Id) {
    (pair[0].id, pair[1].id)
}
