//! Builds the variants of a text merge.
//!
//! The sides are ordered from the newest. In this file, an edit is a hunk that changes a single unit. A side's variant
//! applies all hunks to the base, except those that lose a clash if that side wins its own.
//!
//! The merge is recursive. If several sides edit one block, [`merge`] runs again on that block's sentences.
//! "Variants" in `docs/reference/text-merge.md` specifies the rules.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::level::Level;

use super::check::Structure;
use super::clashes::Clashes;
use super::contexts::Contexts;
use super::hunks::{self, Hunk};
use super::prefixes::LinePrefix;
use super::replacements::Replacements;
use super::spans::{Gap, collapse};
use super::units::{Dictionary, Id, Scale, Unit};
use super::whitespace::{self, Gaps};
use crate::merge::{BLOCKS_LEVEL, CONTEXTS_LEVEL};

/// Each side's variant, without trailing whitespace. `None` if the sides cannot be combined.
pub(super) fn merge<'a>(
    level: Level,
    dictionary: &Dictionary,
    scale: Scale,
    mut base: Vec<Unit<'a>>,
    mut sides: Vec<Vec<Unit<'a>>>,
) -> Option<Vec<String>> {
    // Give each unit one ID across all versions, so that each side's changes can be described as hunks.
    for (index, unit) in base.iter_mut().enumerate() {
        unit.id = Id::Base(index);
    }
    for units in &mut sides {
        hunks::identify(dictionary, &base, units)?;
    }

    let mut hunks = Vec::new();
    for (side, units) in sides.iter().enumerate() {
        hunks.extend(hunks::of_side(side, &base, units));
    }
    hunks::sort(&mut hunks);

    let mut edits = EditMerger::new(level, dictionary, scale, &hunks);
    let clashes = Clashes::new(dictionary, &base, &hunks, |pair| edits.merge_cleanly(pair))?;
    let structure = Structure::new(dictionary, scale, &base, &sides);
    let reformatted = whitespace::reformat(&base, &sides);
    let gaps = Gaps::new(&base, &sides);

    let level_6_checks = (level >= CONTEXTS_LEVEL).then(|| {
        let contexts = Contexts::new(dictionary, &base, &sides);
        (contexts, Replacements::new(dictionary, &base, &hunks, sides.len()))
    });

    // A variant with a structure that no side wrote fails the whole merge.
    let mut variants = Vec::with_capacity(sides.len());
    for winner in 0..sides.len() {
        let accepted = clashes.accepted(winner);
        let mut units = apply(&reformatted, &accepted, winner, &mut edits)?;
        if scale == Scale::Blocks {
            respace_blocks(dictionary, &mut units, &base, &reformatted);
        }

        if !structure.allows(&units) {
            return None;
        }
        variants.push(gaps.join(&units)?);

        if let Some((contexts, replacements)) = &level_6_checks {
            let keeps_contexts = contexts.allows(&gaps.apply(units));
            if !keeps_contexts || !replacements.allows(&accepted) {
                return None;
            }
        }
    }
    Some(variants)
}

/// The base with the accepted hunks, which are sorted. `None` if the ranges of two overlap without being equal.
fn apply<'a>(
    base: &[Unit<'a>],
    accepted: &[Hunk<'a>],
    winner: usize,
    edits: &mut EditMerger<'a>,
) -> Option<Vec<Unit<'a>>> {
    let mut units = Vec::new();
    let mut position = 0;
    for place in accepted.chunk_by(Hunk::has_same_range) {
        let first = &place[0];
        units.extend_from_slice(base.get(position..first.start)?);
        position = first.end();

        if first.is_insertion() || place.iter().all(|other| first.is_identical(other)) {
            let distinct = place.iter().filter(|hunk| !is_redundant(hunk, place));
            units.extend(distinct.flat_map(|hunk| hunk.new).cloned());
        } else {
            // Different edits of one unit. If the winner has none here, the newest side's variant applies.
            let own = place.iter().position(|hunk| hunk.side == winner).unwrap_or(0);
            units.push(edits.variants(place).get(own)?.clone());
        }
    }
    units.extend_from_slice(&base[position..]);
    Some(units)
}

/// Applies [`respaced`] to each block that comes from the base. `reformatted` is the base with the sides' whitespace.
fn respace_blocks(
    dictionary: &Dictionary,
    blocks: &mut [Unit<'_>],
    base: &[Unit<'_>],
    reformatted: &[Unit<'_>],
) {
    for block in blocks {
        let Id::Base(index) = block.id else { continue };
        if let Some(text) = respaced(dictionary, block, &base[index], &reformatted[index].text) {
            block.text = text.into();
        }
    }
}

/// An edited block with another side's changes to the blanks in its other sentences. A space that a user has just typed
/// is such a change. `None` if there are none, or if that side has rewrapped the block.
fn respaced(
    dictionary: &Dictionary,
    edited: &Unit<'_>,
    old: &Unit<'_>,
    spaced: &str,
) -> Option<String> {
    let is_reworded = edited.wording != old.wording && edited.prefix == old.prefix;
    if !is_reworded || spaced == old.text {
        return None;
    }
    let keeps_lines = spaced.lines().map(collapse).eq(old.text.lines().map(collapse));
    if !keeps_lines {
        return None;
    }

    let (base, sides) = dictionary.split(Scale::Sentences, &old.text, &[&edited.text, spaced]);
    // Only one side changes words, so no passage can leave its context.
    let text = merge(BLOCKS_LEVEL, dictionary, Scale::Sentences, base, sides)?.swap_remove(0);
    (dictionary.wording(&text) == edited.wording).then_some(text)
}

/// Whether a longer or newer hunk includes this one.
fn is_redundant<'a>(hunk: &Hunk<'a>, others: &[Hunk<'a>]) -> bool {
    let priority = |hunk: &Hunk<'_>| (hunk.new.len(), Reverse(hunk.side));
    others.iter().any(|other| priority(other) > priority(hunk) && other.includes(hunk))
}

/// Merges several sides' edits of one unit.
struct EditMerger<'a> {
    level: Level,
    dictionary: &'a Dictionary,
    scale: Scale,
    /// The sides that add or remove a block with a label such as `2.`, and so have a reason to change other labels. In any
    /// other side, a changed label may be a number that belongs to the sentence.
    renumbering: BTreeSet<usize>,
    /// The results of [`Self::variants`].
    cache: BTreeMap<EditsKey, Vec<Unit<'a>>>,
}

/// Identifies some sides' edits of one unit.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct EditsKey {
    /// The unit's position in the base.
    position: usize,
    sides: Vec<usize>,
}

impl<'a> EditMerger<'a> {
    fn new(level: Level, dictionary: &'a Dictionary, scale: Scale, hunks: &[Hunk<'a>]) -> Self {
        let renumbers = |hunk: &&Hunk<'a>| {
            !hunk.is_edit()
                && hunk.old.iter().chain(hunk.new).any(|unit| unit.prefix.label.is_some())
        };
        let renumbering = hunks.iter().filter(renumbers).map(|hunk| hunk.side).collect();
        Self { level, dictionary, scale, renumbering, cache: BTreeMap::new() }
    }

    /// Whether all edits give the same variant of their unit.
    fn merge_cleanly(&mut self, edits: &[Hunk<'a>]) -> bool {
        self.variants(edits).windows(2).all(|pair| pair[0].reads_like(&pair[1]))
    }

    /// One variant of the unit for each edit. Edits that do not merge stay as they are.
    fn variants(&mut self, edits: &[Hunk<'a>]) -> &[Unit<'a>] {
        let key = EditsKey {
            position: edits[0].start,
            sides: edits.iter().map(|edit| edit.side).collect(),
        };
        if !self.cache.contains_key(&key) {
            let merged = match self.scale {
                Scale::Blocks => self.merge_block(edits),
                Scale::Sentences => None,
            };
            let unmerged = || edits.iter().flat_map(|edit| edit.new).cloned().collect();
            self.cache.insert(key.clone(), merged.unwrap_or_else(unmerged));
        }
        &self.cache[&key]
    }

    /// Merges edits of one block by sentence. `None` if their prefixes or their sentences cannot be combined.
    fn merge_block(&self, edits: &[Hunk<'a>]) -> Option<Vec<Unit<'a>>> {
        let old = &edits[0].old[0];
        let blocks = || edits.iter().flat_map(|edit| edit.new);
        let prefix = self.merge_prefix(edits)?;
        let gap = Gap::choose(old.gap, blocks().map(|block| block.gap));

        let texts = Vec::from_iter(blocks().map(|block| &*block.text));
        let (base, sides) = self.dictionary.split(Scale::Sentences, &old.text, &texts);
        let variants = merge(self.level, self.dictionary, Scale::Sentences, base, sides)?;

        let to_block = |text: String| {
            let wording = self.dictionary.wording(&text);
            Unit { gap, prefix, text: text.into(), wording, id: old.id }
        };
        Some(variants.into_iter().map(to_block).collect())
    }

    /// The merged block's indentation, bullet and label: the changed ones, if an edit changes them. `None` if a change
    /// may alter a sentence's meaning, if wrapped lines would no longer align, or if two edits change them differently.
    fn merge_prefix(&self, edits: &[Hunk<'a>]) -> Option<LinePrefix<'a>> {
        let old = edits[0].old[0].prefix;
        let blocks = || edits.iter().flat_map(|edit| edit.new);
        let mut prefixes = blocks().map(|block| block.prefix);
        let merged = prefixes.find(|prefix| *prefix != old).unwrap_or(old);

        for (edit, block) in edits.iter().zip(blocks()) {
            let changes_number =
                block.prefix.label != old.label && !self.renumbering.contains(&edit.side);
            let misaligns_wraps =
                block.prefix.text.len() != merged.text.len() && block.text.contains('\n');
            let has_third_prefix = block.prefix != old && block.prefix != merged;
            if changes_number || misaligns_wraps || has_third_prefix {
                return None;
            }
        }
        Some(merged)
    }
}
