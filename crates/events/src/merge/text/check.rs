//! The last check of a variant. Hunks that are far apart can still combine into a structure that no side wrote.

use std::collections::{BTreeMap, BTreeSet};

use super::marks::Symbol;
use super::sections::Sections;
use super::sentences::has_stop;
use super::similarity::{LONG_WORDS, Words};
use super::units::{Depth, Dictionary, Id, Rank, Scale, Unit, Wording, count};

/// The places that the sides give to their units.
pub(super) struct Structure<'a> {
    dictionary: &'a Dictionary,
    scale: Scale,
    places: BTreeSet<Place<'a>>,
    /// Those of each side.
    siblings: Vec<Siblings<'a>>,
    /// The neighbors between which a side starts a new paragraph.
    new_breaks: BTreeSet<(Id, Id)>,
    sections: Sections,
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
    /// The parent of the outermost item that contains it, and that item.
    outer_item: Option<(Option<Id>, Id)>,
    label: Option<&'a str>,
    /// The previous label of its pattern, in the whole text and among its siblings of the same rank.
    previous_labels: Option<[Option<&'a str>; 2]>,
    /// For a new unit, its parent's last sentence if that ends with a colon.
    lead_in: Option<Wording>,
    /// For a new row, the first row of its table.
    header: Option<Wording>,
}

#[derive(Clone, Copy)]
struct Parent {
    id: Id,
    depth: Depth,
    margin: usize,
    outer_item: Option<(Option<Id>, Id)>,
    lead_in: Option<Wording>,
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
        let joined = base.windows(2).filter(|pair| !pair[1].gap.has_blank_line());
        let joined = BTreeSet::from_iter(joined.map(ids));
        let is_break =
            |pair: &&[Unit<'_>]| pair[1].gap.has_blank_line() && pair[0].depth() == pair[1].depth();
        let breaks = sides.iter().flat_map(|side| side.windows(2)).filter(is_break).map(ids);
        Self {
            dictionary,
            scale,
            places: places.into_iter().flatten().collect(),
            siblings,
            new_breaks: breaks.filter(|pair| joined.contains(pair)).collect(),
            sections: Sections::new(base, sides),
            may_be_empty: sides.iter().any(Vec::is_empty),
        }
    }

    pub(super) fn allows(&self, variant: &[Unit<'a>]) -> bool {
        let Some((_, leading)) = variant.split_last() else { return self.may_be_empty };
        // A sentence without a stop would run into the next one.
        if self.scale == Scale::Sentences && !leading.iter().all(|unit| has_stop(&unit.text)) {
            return false;
        }
        let places = places(self.dictionary, variant);
        places.iter().all(|place| self.places.contains(place))
            && self.sections.allows(variant)
            && doubled(siblings(variant, &places), &self.siblings).is_empty()
            && self.new_breaks.is_subset(&variant.windows(2).map(ids).collect())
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
        let doubled = &doubled(count(wordings(sentences)), &self.sides) - &self.base;
        let mut copies = sentences.iter().filter(|sentence| doubled.contains(&sentence.wording));
        copies.all(|sentence| Words::of(&sentence.text).len() < LONG_WORDS)
    }
}

fn places<'a>(dictionary: &Dictionary, units: &[Unit<'a>]) -> Vec<Place<'a>> {
    let mut ancestors: Vec<Parent> = Vec::new();
    let (mut last_labels, mut header) = (BTreeMap::new(), None);
    let place = |unit: &Unit<'a>| {
        let (id, mark, depth) = (unit.id, unit.mark, unit.depth());
        while ancestors.pop_if(|last| last.depth >= depth).is_some() {}
        let parent = ancestors.last().copied();
        let parent_id = parent.map(|parent| parent.id);
        let outer_item = parent.and_then(|parent| parent.outer_item);
        let own_item = (depth.rank > Rank::Prose).then_some((parent_id, id));
        ancestors.push(Parent {
            id,
            depth,
            margin: mark.text.len(),
            outer_item: outer_item.or(own_item),
            lead_in: lead_in(dictionary, unit),
        });
        let previous_labels = mark.label.map(|label| {
            let scopes = [None, Some((depth.rank, parent_id))];
            scopes.map(|scope| last_labels.insert((mark.pattern(), scope), label))
        });
        let continued = header.filter(|_| !unit.gap.has_blank_line());
        header = (mark.symbol == Some(Symbol::TableRow)).then(|| continued.unwrap_or(unit.wording));
        Place {
            id,
            indent: mark.indent,
            parent: parent_id,
            margin: parent
                .map(|parent| parent.margin)
                .filter(|_| mark.is_plain() && mark.indent > 0),
            outer_item,
            label: mark.label,
            previous_labels: previous_labels.filter(|_| !mark.starts_numbering()),
            lead_in: parent.and_then(|parent| parent.lead_in).filter(|_| unit.is_new()),
            header: header.filter(|_| unit.is_new()),
        }
    };
    units.iter().map(place).collect()
}

fn lead_in(dictionary: &Dictionary, unit: &Unit<'_>) -> Option<Wording> {
    let unit = Some(unit).filter(|unit| unit.text.ends_with(':'))?;
    Some(dictionary.sentences(std::slice::from_ref(unit)).last()?.wording)
}

fn siblings<'a>(units: &[Unit<'_>], places: &[Place<'a>]) -> Siblings<'a> {
    let worded = units.iter().zip(places).filter(|(unit, _)| unit.has_words());
    count(worded.map(|(unit, place)| (place.parent, place.label, unit.wording)))
}

/// The keys that a variant repeats more often than any side.
fn doubled<K: Ord>(mut variant: BTreeMap<K, usize>, sides: &[BTreeMap<K, usize>]) -> BTreeSet<K> {
    variant.retain(|key, count| *count > 1 && sides.iter().all(|side| side.get(key) < Some(count)));
    variant.into_keys().collect()
}

fn wordings(units: &[Unit<'_>]) -> impl Iterator<Item = Wording> {
    units.iter().map(|unit| unit.wording)
}

fn ids(pair: &[Unit<'_>]) -> (Id, Id) {
    (pair[0].id, pair[1].id)
}
