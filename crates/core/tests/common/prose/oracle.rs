//! Judges a merge by where each sentence was, and what its authors did to it. It computes no diff and no merge.

use std::collections::{BTreeMap, BTreeSet};

use super::{Block, Document, Kind, TABLE_HEAD, identity, read, render};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Damage {
    /// No side has this wording.
    Invented,
    /// A sentence is missing, or a side's rewording, deletion or indentation of it.
    Lost,
    Doubled,
    /// A sentence is under another heading or item, in another block, or out of order.
    Misplaced,
    /// A label, table head, indentation or line ending is wrong.
    Malformed,
}

/// The damage, and the sentence or line that shows it.
#[derive(Debug)]
pub struct Fault(pub Damage, pub String);

/// `values` has the merged text, or each value of the conflict. All must be sound, and each side's edits must be in one.
pub fn check(base: &Document, sides: &[Document], values: &[&str]) -> Result<(), Fault> {
    let truth = Truth { base: Index::of(base), sides: sides.iter().map(Index::of).collect() };
    let documents = Vec::from_iter(values.iter().copied().map(read));
    let results = Vec::from_iter(documents.iter().map(Index::of));
    for (document, result) in documents.iter().zip(&results) {
        truth.check_sentences(document, result)?;
        truth.check_boilerplate(result)?;
        truth.check_places(result)?;
        truth.check_order(document)?;
    }
    for side in &truth.sides {
        let verdicts = results.iter().map(|result| truth.check_edits(side, result));
        verdicts.reduce(Result::or).expect("a merge has a value")?;
    }
    values.iter().zip(&documents).try_for_each(|(text, document)| check_layout(text, document))
}

/// Whether the edits are so clearly independent that a conflict is a fault.
pub fn must_merge(base: &Document, sides: &[Document]) -> bool {
    let mut changed: Vec<&Document> = Vec::new();
    for side in sides {
        if side != base && !changed.contains(&side) {
            changed.push(side);
        }
    }
    let are_disjoint = |footprint: fn(&Document, &Document) -> Option<Vec<usize>>| {
        let all: Option<Vec<_>> = changed.iter().map(|side| footprint(base, side)).collect();
        all.map(|all| all.concat()).is_some_and(|all| BTreeSet::from_iter(&all).len() == all.len())
    };
    changed.len() < 2 || are_disjoint(reworded_sentence) || are_disjoint(edited_sections)
}

/// The position of the sentence that a side rewords, if that is its only edit. A reworded heading, such as "Banned" for
/// "Allowed", changes the meaning of other sentences, so it does not count.
fn reworded_sentence(base: &Document, side: &Document) -> Option<Vec<usize>> {
    fn outline(block: &Block) -> (Kind, &[usize], Vec<&str>) {
        (block.kind, &block.breaks, block.sentences.iter().map(|text| key(text)).collect())
    }
    let pairs = base.sentences().zip(side.sentences()).enumerate();
    let changed = Vec::from_iter(pairs.filter(|(_, (old, new))| old != new).map(|(at, _)| at));
    let keeps_outline = base.blocks.iter().map(outline).eq(side.blocks.iter().map(outline));
    let keeps_headings = base.headings().eq(side.headings());
    (keeps_outline && keeps_headings && changed.len() == 1).then_some(changed)
}

/// The positions of the sections that a side edits, if it keeps the headings and moves no sentence between them.
/// `None` also if it replaces the text.
fn edited_sections(base: &Document, side: &Document) -> Option<Vec<usize>> {
    let [old, new] = [base, side].map(|document| {
        Vec::from_iter(document.sections().into_iter().map(|range| &document.blocks[range]))
    });
    let keeps_headings = old.iter().map(|all| &all[0]).eq(new.iter().map(|all| &all[0]));
    let [before, after] = [base, side].map(|document| Index::of(document).places);
    let moves = before.iter().any(|(id, a)| after.get(id).is_some_and(|b| a.heading != b.heading));
    let is_local = keeps_headings && !moves && !replaces_text(base, side);
    is_local.then(|| (0..old.len()).filter(|at| old[*at] != new[*at]).collect())
}

/// Whether a side writes something new, and keeps at most half of the sentences under the headings.
fn replaces_text(base: &Document, side: &Document) -> bool {
    let [old, mut added] = [base, side].map(|document| {
        let body = document.blocks.iter().filter(|block| !block.is_heading());
        body.flat_map(|block| &block.sentences).collect::<Vec<_>>()
    });

    let mut kept = 0;
    for sentence in &old {
        if let Some(position) = added.iter().position(|other| other == sentence) {
            added.remove(position);
            kept += 1;
        }
    }
    !added.is_empty() && 2 * kept <= old.len()
}

/// A sentence in one version. Other sentences are named by their identities.
struct Place<'a> {
    wording: &'a str,
    position: usize,
    heading: Option<&'a str>,
    /// The sentences of its block, with itself.
    block: Vec<&'a str>,
    /// For a subitem, the sentences of its item.
    parent: Option<Vec<&'a str>>,
}

#[derive(Default)]
struct Index<'a> {
    places: BTreeMap<&'a str, Place<'a>>,
    /// The number of copies, by heading and wording.
    boilerplate: BTreeMap<(Option<&'a str>, &'a str), usize>,
}

impl<'a> Index<'a> {
    fn of(document: &'a Document) -> Self {
        let (mut index, mut heading, mut item) = (Self::default(), None, Vec::new());
        for block in &document.blocks {
            let ids = Vec::from_iter(block.sentences.iter().map(|sentence| key(sentence)));
            let parent = matches!(block.kind, Kind::Subitem(_)).then(|| item.clone());
            if parent.is_none() {
                item.clone_from(&ids);
            }
            if block.is_heading() {
                heading = Some(ids[0]);
            }
            if block.is_boilerplate() {
                *index.boilerplate.entry((heading, ids[0])).or_default() += 1;
                continue;
            }
            for wording in &block.sentences {
                let (position, block, parent) = (index.places.len(), ids.clone(), parent.clone());
                let place = Place { wording, position, heading, block, parent };
                index.places.insert(key(wording), place);
            }
        }
        index
    }

    fn wording(&self, id: &str) -> Option<&'a str> {
        self.places.get(id).map(|place| place.wording)
    }

    fn copies(&self, key: (Option<&'a str>, &'a str)) -> usize {
        self.boilerplate.get(&key).copied().unwrap_or(0)
    }
}

struct Truth<'a> {
    base: Index<'a>,
    sides: Vec<Index<'a>>,
}

impl<'a> Truth<'a> {
    /// Each sentence is there once, as a side has it. Only one that a side lacks may be missing.
    fn check_sentences(&self, document: &Document, result: &Index<'a>) -> Result<(), Fault> {
        let mut seen = BTreeSet::new();
        for sentence in document.sentences() {
            let is_written = self.places(key(sentence)).any(|place| place.wording == sentence);
            require(is_written, Damage::Invented, sentence)?;
            require(seen.insert(key(sentence)), Damage::Doubled, sentence)?;
        }
        self.sides[0].places.iter().try_for_each(|(id, place)| {
            let is_optional = self.places(id).count() < self.sides.len();
            require(is_optional || result.places.contains_key(id), Damage::Lost, place.wording)
        })
    }

    /// A section gains or loses no more copies than the sides added or deleted there.
    fn check_boilerplate(&self, result: &Index<'a>) -> Result<(), Fault> {
        for &key in self.base.boilerplate.keys().chain(result.boilerplate.keys()) {
            let (old, new) = (self.base.copies(key), result.copies(key));
            let counts = || self.sides.iter().map(|side| side.copies(key));
            let added: usize = counts().map(|count| count.saturating_sub(old)).sum();
            let deleted: usize = counts().map(|count| old.saturating_sub(count)).sum();
            require(new <= old + added, Damage::Doubled, key.1)?;
            require(new + deleted >= old, Damage::Lost, key.1)?;
        }
        Ok(())
    }

    /// A side has each block under its heading and item, and each sentence with another one of its block.
    fn check_places(&self, result: &Index<'a>) -> Result<(), Fault> {
        for (id, place) in &result.places {
            // A sentence follows its block if another side indents that, or puts a heading above it or its item.
            let written = || place.block.iter().flat_map(|id| self.places(id));
            let item = place.parent.iter().flatten().flat_map(|id| self.places(id));
            let has_heading = written().chain(item).any(|own| {
                own.heading == place.heading || self.is_retyped(own.heading, place.heading, result)
            });
            let has_parent = written().any(|own| match (&own.parent, &place.parent) {
                (Some(own), Some(found)) => own.iter().any(|id| self.belongs_with(id, found)),
                (own, found) => own == found,
            });
            let (before, rest) = place.block.split_at(offset(&place.block, id));
            let is_glued =
                !before.is_empty() && !rest.iter().any(|id| self.belongs_with(id, before));
            let is_placed = has_heading && has_parent && !is_glued && !self.is_stranded(id, place);
            require(is_placed, Damage::Misplaced, place.wording)?;
        }
        Ok(())
    }

    /// Whether a new heading replaces one of the base, and differs only in its marker. To a reader, they are one heading.
    fn is_retyped(&self, old: Option<&str>, new: Option<&str>, result: &Index<'a>) -> bool {
        let Some((old, new)) = old.zip(new) else { return false };
        let is_replaced = result.wording(old).is_none() && self.base.wording(new).is_none();
        let wordings = self.base.wording(old).zip(result.wording(new));
        is_replaced && wordings.is_some_and(|(before, after)| before.replace(old, new) == after)
    }

    /// Whether a sentence was added to a block, and is now without any of that block's sentences.
    fn is_stranded(&self, id: &str, found: &Place<'a>) -> bool {
        let is_old = |id: &&str| self.base.places.contains_key(id);
        let has_left = |own: &Place<'a>| {
            let clause = Vec::from_iter(own.block.iter().copied().filter(is_old));
            !clause.is_empty() && !clause.iter().any(|id| found.block.contains(id))
        };
        !is_old(&id) && self.places(id).all(has_left)
    }

    /// Neighboring sentences, blocks and sections are in an order that a side has, if any has both.
    fn check_order(&self, document: &Document) -> Result<(), Fault> {
        let check = |earlier: &[String], later: &[String]| {
            let orders = Vec::from_iter(self.sides.iter().filter_map(|side| {
                let position = |text: &String| Some(side.places.get(key(text))?.position);
                let first = earlier.iter().filter_map(position).min()?;
                Some(first < later.iter().filter_map(position).max()?)
            }));
            // A move can pass the place of an addition, so those two have no fixed order.
            let ids = || earlier.iter().chain(later).map(|text| key(text));
            let is_free = || {
                ids().any(|id| !self.base.places.contains_key(id))
                    && ids().any(|id| self.sides.iter().any(|side| self.is_reordered(side, id)))
            };
            let is_ordered = orders.is_empty() || orders.contains(&true);
            require(is_ordered || is_free(), Damage::Misplaced, &later[0])
        };
        let blocks = &document.blocks;
        for pair in blocks.iter().flat_map(|block| block.sentences.windows(2)) {
            check(&pair[..1], &pair[1..])?;
        }
        for pair in blocks.windows(2).filter(|pair| !pair[1].is_heading()) {
            check(&pair[0].sentences, &pair[1].sentences)?;
        }
        let headings = Vec::from_iter(blocks.iter().filter(|block| block.is_heading()));
        headings.windows(2).try_for_each(|pair| check(&pair[0].sentences, &pair[1].sentences))
    }

    /// The result has the side's additions, rewordings, deletions, indentations and moves to other sections.
    fn check_edits(&self, side: &Index<'a>, result: &Index<'a>) -> Result<(), Fault> {
        for (id, place) in side.places.iter().chain(&self.base.places) {
            let [old, own, found] = [&self.base, side, result].map(|index| index.wording(id));
            require(own == old || found == own, Damage::Lost, place.wording)?;
            let places = [&self.base, side, result].map(|index| index.places.get(id));
            let [Some(old), Some(own), Some(found)] = places else { continue };
            let is_moved_back = own.heading != old.heading && found.heading == old.heading;
            require(
                !is_moved_back || self.escapes_heading(id, own),
                Damage::Misplaced,
                place.wording,
            )?;
            let [old, own, found] = [old, own, found].map(|place| place.parent.is_some());
            require(own == old || found == own, Damage::Lost, place.wording)?;
        }
        side.boilerplate.iter().try_for_each(|(&key, &own)| {
            require(result.copies(key) + self.base.copies(key) >= own, Damage::Lost, key.1)
        })
    }

    /// Whether one side put a new heading above a sentence, and another moved the sentence up within its old section.
    fn escapes_heading(&self, id: &str, own: &Place<'a>) -> bool {
        let old = &self.base.places[id];
        let moves_up = |side: &Index<'a>| {
            self.is_reordered(side, id) && side.places[id].heading == old.heading
        };
        let is_new = own.heading.is_some_and(|heading| !self.base.places.contains_key(heading));
        is_new && self.sides.iter().any(moves_up)
    }

    /// Whether a side swaps the order of this sentence and any other.
    fn is_reordered(&self, side: &Index<'a>, id: &str) -> bool {
        let positions =
            |id: &str| Some([self.base.places.get(id)?.position, side.places.get(id)?.position]);
        let mut others = self.base.places.keys().copied().filter_map(positions);
        positions(id).is_some_and(|[old, new]| others.any(|[a, b]| (old < a) != (new < b)))
    }

    /// Whether a sentence is one of these, or shares a block with one in some version.
    fn belongs_with(&self, id: &str, others: &[&str]) -> bool {
        let versions = self.places(id).chain(self.base.places.get(id));
        let mut companions = versions.flat_map(|place| &place.block);
        others.contains(&id) || companions.any(|id| others.contains(id))
    }

    /// A sentence's place on each side that has it.
    fn places(&self, id: &str) -> impl Iterator<Item = &Place<'a>> {
        self.sides.iter().filter_map(move |side| side.places.get(id))
    }
}

/// The text is written as its structure requires.
fn check_layout(text: &str, document: &Document) -> Result<(), Fault> {
    // A table's head remains if each side deletes some of its rows, and none is left.
    let gap = if document.has_crlf { "\r\n\r\n" } else { "\n\n" };
    let parts = text.split(gap).filter(|part| !part.lines().eq(TABLE_HEAD));
    let (text, expected) = (Vec::from_iter(parts).join(gap), render(document));
    let mut lines = text.split('\n').zip(expected.split('\n'));
    let wrong = lines.find(|(found, expected)| found != expected);
    require(text == expected, Damage::Malformed, wrong.map_or("the end", |(found, _)| found))
}

/// A sentence without a marker is known by its wording.
fn key(sentence: &str) -> &str {
    identity(sentence).unwrap_or(sentence)
}

fn offset(block: &[&str], id: &str) -> usize {
    block.iter().take_while(|other| **other != id).count()
}

fn require(holds: bool, damage: Damage, evidence: &str) -> Result<(), Fault> {
    if holds { Ok(()) } else { Err(Fault(damage, evidence.into())) }
}
