//! Compares a side with the base, and describes its changes as hunks.

use std::cmp::Reverse;

use super::similarity::{Overlaps, SIMILAR, Words, can_compare};
use super::units::{Dictionary, Id, Unit, count};
use crate::merge::diff;

/// The percentage points by which an edit's similarity must exceed that of the next candidate.
const LEAD: usize = 20;

/// One side's replacement of consecutive units of the base.
#[derive(Clone, Copy)]
pub(super) struct Hunk<'a> {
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
    let counts = [base, &*units].map(|version| count(version.iter().map(|unit| unit.wording)));
    // A repeated unit is compared together with the last unique one, so that it matches only within its section.
    let [old_keys, new_keys] = [base, &*units].map(|version| {
        let mut anchor = None;
        Vec::from_iter(version.iter().map(|unit| {
            if counts.iter().all(|counts| counts.get(&unit.wording) <= Some(&1)) {
                anchor = Some(unit.wording);
            }
            (unit.wording, anchor)
        }))
    });
    let end = (base.len()..base.len(), units.len()..units.len());
    let mut from = (0, 0);
    for (old, new) in diff::compare(&old_keys, &new_keys)?.into_iter().chain([end]) {
        let kept = (from.0..old.start).zip(from.1..new.start);
        let edited = edits(dictionary, &base[old.clone()], &units[new.clone()]);
        let edited = edited.into_iter().flatten().map(|(i, j)| (old.start + i, new.start + j));
        kept.chain(edited).for_each(|(i, j)| units[j].id = Id::Base(i));
        from = (old.end, new.end);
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
    let (mut hunks, mut from) = (Vec::new(), (0, 0));
    for (i, j) in matches.chain([(base.len(), units.len())]) {
        if from != (i, j) {
            hunks.push(Hunk { side, start: from.0, old: &base[from.0..i], new: &units[from.1..j] });
        }
        if base.get(i).is_some_and(|old| !old.reads_like(&units[j])) {
            hunks.push(Hunk { side, start: i, old: &base[i..=i], new: &units[j..=j] });
        }
        from = (i + 1, j + 1);
    }
    hunks
}

/// Sorts hunks in the order of the result. Of insertions at one place, the deepest is first, so that it keeps its parent.
pub(super) fn sort(hunks: &mut [Hunk<'_>]) {
    hunks.sort_by_cached_key(|hunk| {
        let inserted = hunk.new.first().filter(|_| hunk.is_insertion());
        let nesting = inserted.map(|unit| (Reverse(unit.depth()), unit.gap.has_blank_line()));
        (hunk.start, hunk.end(), nesting, hunk.side)
    });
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
    let [rows, columns] =
        [old, new].map(|units| Vec::from_iter(units.iter().map(|unit| Words::of(&unit.text))));
    let overlaps = Overlaps::new(&rows, &columns)?;
    if let ([_], [_]) = (old, new) {
        let is_edit = overlaps.containment(0, 0) >= SIMILAR
            || !dictionary.sentence_set(old).is_disjoint(&dictionary.sentence_set(new));
        return is_edit.then(|| vec![(0, 0)]);
    }
    let best = (0..old.len())
        .filter_map(|i| Some((i, (0..new.len()).max_by_key(|j| overlaps.similarity(i, *j))?)));
    let is_clear = |&(i, j): &(usize, usize)| {
        let score = overlaps.similarity(i, j);
        // An unchanged position is evidence too.
        let lead = if (i, old.len()) == (j, new.len()) { 1 } else { LEAD };
        let trails = |row, column| {
            (row, column) == (i, j) || overlaps.similarity(row, column) + lead <= score
        };
        score >= SIMILAR
            && (0..new.len()).all(|column| trails(i, column))
            && (0..old.len()).all(|row| trails(row, j))
    };
    let pairs = Vec::from_iter(best.filter(is_clear));
    pairs.is_sorted_by_key(|(_, j)| *j).then_some(pairs)
}
