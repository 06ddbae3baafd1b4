//! Reads a text as an outline, and gives each of its units a *place*: the context on which its meaning depends.
//!
//! A unit has the same [`Id`] in all versions of the text, and its [`Wording`] is its text, ignoring whitespace. Its
//! `LinePrefix` has its indentation, its bullet, and a label such as `2.` or `(a)`. Its parent is the nearest preceding unit of
//! a lower [`Depth`].
//!
//! ```text
//! Allowed:
//! (a) Meals.
//! (b) Phones.     parent: "Allowed:"; label: (b); previous label: (a)
//! ```
//!
//! `check` refuses a merged text in which a unit has a place that it has in none of the merged versions.

use std::collections::BTreeMap;

use super::prefixes::{LinePrefix, Symbol};
use super::units::{Depth, Dictionary, Id, Rank, Unit, Wording};

/// The context that gives a unit its meaning.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place<'a> {
    id: Id,
    indent: usize,
    pub(super) parent: Option<Id>,
    /// For indented prose, the length of its parent's prefix, with which it may be aligned.
    margin: Option<usize>,
    /// The outermost item that contains it.
    outer_item: Option<OuterItem>,
    pub(super) label: Option<&'a str>,
    /// `None` if it has no label, or starts a numbering.
    previous_labels: Option<PreviousLabels<'a>>,
    /// For a new unit, its parent's last sentence if that ends with a colon.
    lead_in: Option<Wording>,
    /// For a new row, the first row of its table.
    header: Option<Wording>,
}

/// The last label with the same pattern before a unit's own, such as `2.` before `3.`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct PreviousLabels<'a> {
    in_text: Option<&'a str>,
    /// Only the siblings of the same rank count.
    among_siblings: Option<&'a str>,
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
    /// The length of its prefix (indentation, bullet and label), in bytes.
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

/// The place of each of a version's units.
pub(super) fn places<'a>(dictionary: &Dictionary, units: &[Unit<'a>]) -> Vec<Place<'a>> {
    let mut outline = Outline::default();
    units.iter().map(|unit| outline.visit(dictionary, unit)).collect()
}

impl<'a> Outline<'a> {
    /// Advances to the next unit, and returns its place.
    fn visit(&mut self, dictionary: &Dictionary, unit: &Unit<'a>) -> Place<'a> {
        let prefix = unit.prefix;
        let depth = unit.depth();
        let parent = self.enter(dictionary, unit, depth);
        let parent_id = parent.map(|parent| parent.id);
        let previous_labels = self.record_label(prefix, depth.rank, parent_id);
        self.record_row(unit);

        let mut place = Place {
            id: unit.id,
            indent: prefix.indent,
            parent: parent_id,
            margin: None,
            outer_item: parent.and_then(|parent| parent.outer_item),
            label: prefix.label,
            previous_labels: None,
            lead_in: None,
            header: None,
        };
        if prefix.is_plain() && prefix.indent > 0 {
            place.margin = parent.map(|parent| parent.margin);
        }
        if !prefix.starts_numbering() {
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
            margin: unit.prefix.text.len(),
            outer_item,
            lead_in: lead_in(dictionary, unit),
        });
        parent
    }

    /// Records a unit's label, and returns those before it. `None` if the prefix has no label.
    fn record_label(
        &mut self,
        prefix: LinePrefix<'a>,
        rank: Rank,
        parent: Option<Id>,
    ) -> Option<PreviousLabels<'a>> {
        let label = prefix.label?;
        let in_text = self.last_labels.insert((prefix.pattern(), LabelScope::WholeText), label);
        let siblings = LabelScope::Siblings { rank, parent };
        let among_siblings = self.last_labels.insert((prefix.pattern(), siblings), label);
        Some(PreviousLabels { in_text, among_siblings })
    }

    /// Tracks the current table. A blank line, or a unit that is no row, ends it.
    fn record_row(&mut self, unit: &Unit<'a>) {
        if unit.prefix.symbol != Some(Symbol::TableRow) {
            self.header = None;
        } else if self.header.is_none() || unit.gap.has_blank_line() {
            self.header = Some(unit.wording);
        }
    }
}

/// A unit's last sentence, if it ends with a colon.
fn lead_in(dictionary: &Dictionary, unit: &Unit<'_>) -> Option<Wording> {
    if !unit.text.ends_with(':') {
        return None;
    }
    let sentences = dictionary.sentences(std::slice::from_ref(unit));
    Some(sentences.last()?.wording)
}
