//! Compares one side of a text merge with the base, and describes its changes as hunks.
//!
//! A unit's wording is compared without whitespace. First, [`identify`] finds the units that the side kept or reworded. Then
//! [`of_side`] makes a hunk of each reworded unit, and of each run of added and removed ones. "Hunks" in
//! `docs/reference/text-merge.md` specifies both steps.
//!
//! For example, the base is "Pay $50. Ask HR." and the side "Pay $60. Ask HR. Keep receipts." The first sentence is reworded,
//! which this file calls an edit. The second is kept, and the third is an insertion. In this file, `i` indexes old units and
//! `j` new ones.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::similarity::{Overlaps, SIMILAR, Words, can_compare};
use super::units::{Dictionary, Id, Unit, Wording, count};
use crate::merge::diff;

/// The percentage points by which an edit's similarity must exceed that of the next candidate.
const LEAD: usize = 20;

/// One side's replacement of consecutive units of the base.
#[derive(Clone, Copy)]
pub(super) struct Hunk<'a> {
    /// The side's index. The newest side is 0.
    pub(super) side: usize,
    /// The position of `old` in the base.
    pub(super) start: usize,
    pub(super) old: &'a [Unit<'a>],
    pub(super) new: &'a [Unit<'a>],
}

impl Hunk<'_> {
    pub(super) fn end(&self) -> usize {
        self.start + self.old.len()
    }

    pub(super) fn is_insertion(&self) -> bool {
        self.old.is_empty()
    }

    /// Whether it changes one unit, which keeps its identity.
    pub(super) fn is_edit(&self) -> bool {
        matches!(self.new, [unit] if !unit.is_new())
    }

    pub(super) fn has_same_range(&self, other: &Self) -> bool {
        (self.start, self.end()) == (other.start, other.end())
    }

    /// Also true for an insertion strictly inside the other's range.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.start < other.end() && other.start < self.end()
    }

    pub(super) fn is_identical(&self, other: &Self) -> bool {
        self.new.len() == other.new.len() && self.starts_with(other)
    }

    /// Whether it makes the other's change, or continues the other's insertion.
    pub(super) fn includes(&self, other: &Self) -> bool {
        if self.is_insertion() { self.starts_with(other) } else { self.is_identical(other) }
    }

    fn starts_with(&self, other: &Self) -> bool {
        self.has_same_range(other)
            && self.new.len() >= other.new.len()
            && self.new.iter().zip(other.new).all(|(own, other)| own.reads_like(other))
    }
}

/// Gives each unit that keeps or edits one of the base's that unit's ID. `None` beyond the diff's limit.
pub(super) fn identify(
    dictionary: &Dictionary,
    base: &[Unit<'_>],
    units: &mut [Unit<'_>],
) -> Option<()> {
    let counts = [count_wordings(base), count_wordings(units)];
    let old_keys = diff_keys(base, &counts);
    let new_keys = diff_keys(units, &counts);
    let changes = diff::compare(&old_keys, &new_keys)?;

    // An empty change at the end covers the kept units after the last real one.
    let end = (base.len()..base.len(), units.len()..units.len());
    let mut old_position = 0;
    let mut new_position = 0;
    for (old, new) in changes.into_iter().chain([end]) {
        let kept = (old_position..old.start).zip(new_position..new.start);
        for (i, j) in kept {
            units[j].id = Id::Base(i);
        }

        let edited = edits(dictionary, &base[old.clone()], &units[new.clone()]);
        for (i, j) in edited.unwrap_or_default() {
            units[new.start + j].id = Id::Base(old.start + i);
        }
        old_position = old.end;
        new_position = new.end;
    }
    Some(())
}

/// The hunks of a side whose units are [identified](identify), in the order of the base.
pub(super) fn of_side<'a>(
    side: usize,
    base: &'a [Unit<'a>],
    units: &'a [Unit<'a>],
) -> Vec<Hunk<'a>> {
    let matches = units.iter().enumerate().filter_map(|(j, unit)| match unit.id {
        Id::Base(i) => Some((i, j)),
        Id::New(_) => None,
    });
    // A match past both ends covers the changes after the last real one.
    let end = (base.len(), units.len());

    let mut hunks = Vec::new();
    let mut old_position = 0;
    let mut new_position = 0;
    for (i, j) in matches.chain([end]) {
        let removed = &base[old_position..i];
        let added = &units[new_position..j];
        if !removed.is_empty() || !added.is_empty() {
            hunks.push(Hunk { side, start: old_position, old: removed, new: added });
        }

        let is_edited = base.get(i).is_some_and(|old| !old.reads_like(&units[j]));
        if is_edited {
            hunks.push(Hunk { side, start: i, old: &base[i..=i], new: &units[j..=j] });
        }
        old_position = i + 1;
        new_position = j + 1;
    }
    hunks
}

/// Sorts hunks in the order of the result. Of insertions at one place, the deepest is first, so that it keeps its parent.
pub(super) fn sort(hunks: &mut [Hunk<'_>]) {
    hunks.sort_by_cached_key(|hunk| {
        let inserted = if hunk.is_insertion() { hunk.new.first() } else { None };
        let nesting = inserted.map(|unit| (Reverse(unit.depth()), unit.gap.has_blank_line()));
        (hunk.start, hunk.end(), nesting, hunk.side)
    });
}

fn count_wordings(units: &[Unit<'_>]) -> BTreeMap<Wording, usize> {
    count(units.iter().map(|unit| unit.wording))
}

/// The values by which the diff compares units: each one's wording, and the last wording that neither version repeats.
///
/// A repeated unit, such as "None." under several headings, therefore matches only within its section.
fn diff_keys(
    units: &[Unit<'_>],
    counts: &[BTreeMap<Wording, usize>; 2],
) -> Vec<(Wording, Option<Wording>)> {
    let mut keys = Vec::with_capacity(units.len());
    let mut last_unique = None;
    for unit in units {
        let is_unique = counts.iter().all(|version| version.get(&unit.wording) <= Some(&1));
        if is_unique {
            last_unique = Some(unit.wording);
        }
        keys.push((unit.wording, last_unique));
    }
    keys
}

/// Pairs an old and a new unit if each is clearly the other's most similar one. `None` if pairs cross or are too many to try.
fn edits(
    dictionary: &Dictionary,
    old: &[Unit<'_>],
    new: &[Unit<'_>],
) -> Option<Vec<(usize, usize)>> {
    if old.is_empty() || new.is_empty() || !can_compare(old.len(), new.len()) {
        return None;
    }
    let old_words = Vec::from_iter(old.iter().map(|unit| Words::of(&unit.text)));
    let new_words = Vec::from_iter(new.iter().map(|unit| Words::of(&unit.text)));
    let overlaps = Overlaps::new(&old_words, &new_words)?;

    // With one unit on each side, half of the shorter one's words or one common sentence is enough.
    if let ([_], [_]) = (old, new) {
        let is_edit = overlaps.containment(0, 0) >= SIMILAR
            || !dictionary.sentence_set(old).is_disjoint(&dictionary.sentence_set(new));
        return is_edit.then(|| vec![(0, 0)]);
    }

    let mut pairs = Vec::new();
    for i in 0..old.len() {
        let best = (0..new.len()).max_by_key(|j| overlaps.similarity(i, *j))?;
        if is_clear_pair(&overlaps, i, best, old.len(), new.len()) {
            pairs.push((i, best));
        }
    }
    let pairs_cross = !pairs.is_sorted_by_key(|(_, j)| *j);
    if pairs_cross { None } else { Some(pairs) }
}

/// Whether old unit `i` and new unit `j` are similar, and lead every other pair that has one of them.
fn is_clear_pair(
    overlaps: &Overlaps<'_>,
    i: usize,
    j: usize,
    old_count: usize,
    new_count: usize,
) -> bool {
    let score = overlaps.similarity(i, j);
    if score < SIMILAR {
        return false;
    }

    // An unchanged position is evidence too.
    let keeps_position = i == j && old_count == new_count;
    let lead = if keeps_position { 1 } else { LEAD };
    let leads = |old, new| overlaps.similarity(old, new) + lead <= score;
    let leads_other_new = (0..new_count).all(|other| other == j || leads(i, other));
    leads_other_new && (0..old_count).all(|other| other == i || leads(other, j))
}
