//! The last check of a merged text. Changes that are far apart can still combine into a structure that no author wrote.
//!
//! The *sides* are concurrent versions of the *base*, and a *variant* is one result of merging them. All consist of
//! *units*: blocks, such as paragraphs and list items, or the sentences of one block. Units nest like an outline, and a
//! unit's *place* is its context there. Its *wording* is its text, ignoring whitespace.
//!
//! For example, one side adds "- Phones" to the list under "Allowed:", and another starts a "Banned:" list just above
//! it. Combined, "Phones" has a parent that it has in no side, so the variant is refused.
//! "The last check" in `docs/reference/text-merge.md` lists the rules.

use std::collections::{BTreeMap, BTreeSet};

use super::marks::{Mark, Symbol};
use super::sections::Sections;
use super::sentences::has_stop;
use super::similarity::{LONG_WORDS, Words};
use super::units::{Depth, Dictionary, Id, Rank, Scale, Unit, Wording, count};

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

/// How often each parent has each label and wording.
type Siblings<'a> = BTreeMap<(Option<Id>, Option<&'a str>, Wording), usize>;

/// The context that gives a unit its meaning.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Place<'a> {
    id: Id,
    indent: usize,
    parent: Option<Id>,
    /// For indented prose, the length of its parent's mark, with which it may be aligned.
    margin: Option<usize>,
    /// The outermost item that contains it.
    outer_item: Option<OuterItem>,
    label: Option<&'a str>,
    /// The previous label of its pattern, in the whole text and among its siblings of the same rank.
    previous_labels: Option<[Option<&'a str>; 2]>,
    /// For a new unit, its parent's last sentence if that ends with a colon.
    lead_in: Option<Wording>,
    /// For a new row, the first row of its table.
    header: Option<Wording>,
}

/// A list item that no other item contains.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct OuterItem {
    parent: Option<Id>,
    id: Id,
}

/// The facts that a unit passes to the places of its children.
#[derive(Clone, Copy)]
struct Parent {
    id: Id,
    depth: Depth,
    /// The length of its mark (indentation, bullet and label), in bytes.
    margin: usize,
    /// The outermost item that contains it, or that it is.
    outer_item: Option<OuterItem>,
    /// Its last sentence, if that ends with a colon.
    lead_in: Option<Wording>,
}

/// The state of a walk through one version's units.
#[derive(Default)]
struct Outline<'a> {
    /// The previous unit and its ancestors, outermost first.
    ancestors: Vec<Parent>,
    /// The last label of each pattern, such as `0.` or `(a)`, in each scope.
    last_labels: BTreeMap<(String, LabelScope), &'a str>,
    /// The first row of the table that the previous unit belongs to.
    header: Option<Wording>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum LabelScope {
    WholeText,
    Siblings { rank: Rank, parent: Option<Id> },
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

impl<'a> Outline<'a> {
    /// Advances to the next unit, and returns its place.
    fn visit(&mut self, dictionary: &Dictionary, unit: &Unit<'a>) -> Place<'a> {
        let mark = unit.mark;
        let depth = unit.depth();
        let parent = self.enter(dictionary, unit, depth);
        let parent_id = parent.map(|parent| parent.id);
        let previous_labels = self.record_label(mark, depth.rank, parent_id);
        self.record_row(unit);

        let mut place = Place {
            id: unit.id,
            indent: mark.indent,
            parent: parent_id,
            margin: None,
            outer_item: parent.and_then(|parent| parent.outer_item),
            label: mark.label,
            previous_labels: None,
            lead_in: None,
            header: None,
        };
        if mark.is_plain() && mark.indent > 0 {
            place.margin = parent.map(|parent| parent.margin);
        }
        if !mark.starts_numbering() {
            place.previous_labels = previous_labels;
        }
        if unit.is_new() {
            place.lead_in = parent.and_then(|parent| parent.lead_in);
            place.header = self.header;
        }
        place
    }

    /// Makes a unit the innermost ancestor. Returns its parent: the nearest preceding unit of a lower depth.
    fn enter(&mut self, dictionary: &Dictionary, unit: &Unit<'a>, depth: Depth) -> Option<Parent> {
        while self.ancestors.pop_if(|last| last.depth >= depth).is_some() {}
        let parent = self.ancestors.last().copied();

        let mut outer_item = parent.and_then(|parent| parent.outer_item);
        let is_item = depth.rank > Rank::Prose;
        if is_item && outer_item.is_none() {
            outer_item = Some(OuterItem { parent: parent.map(|parent| parent.id), id: unit.id });
        }
        self.ancestors.push(Parent {
            id: unit.id,
            depth,
            margin: unit.mark.text.len(),
            outer_item,
            lead_in: lead_in(dictionary, unit),
        });
        parent
    }

    /// Returns the value for [`Place::previous_labels`]. `None` if the mark has no label.
    fn record_label(
        &mut self,
        mark: Mark<'a>,
        rank: Rank,
        parent: Option<Id>,
    ) -> Option<[Option<&'a str>; 2]> {
        let label = mark.label?;
        let in_text = self.last_labels.insert((mark.pattern(), LabelScope::WholeText), label);
        let siblings = LabelScope::Siblings { rank, parent };
        let among_siblings = self.last_labels.insert((mark.pattern(), siblings), label);
        Some([in_text, among_siblings])
    }

    /// Tracks the current table. A blank line, or a unit that is no row, ends it.
    fn record_row(&mut self, unit: &Unit<'a>) {
        if unit.mark.symbol != Some(Symbol::TableRow) {
            self.header = None;
        } else if self.header.is_none() || unit.gap.has_blank_line() {
            self.header = Some(unit.wording);
        }
    }
}

fn places<'a>(dictionary: &Dictionary, units: &[Unit<'a>]) -> Vec<Place<'a>> {
    let mut outline = Outline::default();
    units.iter().map(|unit| outline.visit(dictionary, unit)).collect()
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

/// A unit's last sentence, if it ends with a colon.
fn lead_in(dictionary: &Dictionary, unit: &Unit<'_>) -> Option<Wording> {
    if !unit.text.ends_with(':') {
        return None;
    }
    let sentences = dictionary.sentences(std::slice::from_ref(unit));
    Some(sentences.last()?.wording)
}

fn siblings<'a>(units: &[Unit<'_>], places: &[Place<'a>]) -> Siblings<'a> {
    let worded = units.iter().zip(places).filter(|(unit, _)| unit.has_words());
    count(worded.map(|(unit, place)| (place.parent, place.label, unit.wording)))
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
