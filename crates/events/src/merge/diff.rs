//! Finds the sentences or list items (`tokens`) in which two versions of a value differ.
//!
//! Everything outside a longest common subsequence counts as changed. There can be several, so the protocol defines
//! which one is used. Myers's algorithm ("An O(ND) Difference Algorithm and Its Variations") only computes it in bounded
//! time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::tokens::Tokens;

/// The limit on the deletions and insertions of one comparison, among the elements that both sequences contain.
/// A comparison takes time proportional to this limit times its length, and at most 8 MiB for the search.
const DISTANCE_MAX: usize = 2048;

/// A range of the old sequence, and the range of the new one that replaces it.
pub(super) type Change = (Range<usize>, Range<usize>);

/// Tokens with a number for each, so that comparisons take constant time.
pub(super) struct Numbered<'a> {
    pub(super) tokens: Tokens<'a>,
    pub(super) ids: Vec<usize>,
}

impl<'a> Numbered<'a> {
    /// Equal tokens get equal numbers in all versions that share the dictionary.
    pub(super) fn new(tokens: Tokens<'a>, dictionary: &mut BTreeMap<&'a str, usize>) -> Self {
        let number = |item: &&'a str| {
            let next = dictionary.len();
            *dictionary.entry(item).or_insert(next)
        };
        Self { ids: tokens.items.iter().map(number).collect(), tokens }
    }

    /// The token numbers of each line, given [`Tokens::line_starts`].
    fn lines(&self, starts: &[usize]) -> Vec<&[usize]> {
        starts.windows(2).map(|line| &self.ids[line[0]..line[1]]).collect()
    }
}

/// Compares lines, and then the tokens of changed lines. `None` beyond [`DISTANCE_MAX`].
pub(super) fn changes(old: &Numbered<'_>, new: &Numbered<'_>) -> Option<Vec<Change>> {
    let old_starts = old.tokens.line_starts();
    let new_starts = new.tokens.line_starts();
    let changed_lines = compare(&old.lines(&old_starts), &new.lines(&new_starts))?;

    let mut changes = Vec::new();
    for (old_lines, new_lines) in changed_lines {
        let old_offset = old_starts[old_lines.start];
        let new_offset = new_starts[new_lines.start];
        let old_ids = &old.ids[old_offset..old_starts[old_lines.end]];
        let new_ids = &new.ids[new_offset..new_starts[new_lines.end]];
        for (removed, added) in compare(old_ids, new_ids)? {
            changes.push((shift(removed, old_offset), shift(added, new_offset)));
        }
    }
    Some(changes)
}

/// The ranges between the matches of the protocol's longest common subsequence. `None` beyond [`DISTANCE_MAX`].
pub(super) fn compare<T: Ord>(old: &[T], new: &[T]) -> Option<Vec<Change>> {
    let prefix = old.iter().zip(new).take_while(|(a, b)| a == b).count();
    let from_end = old[prefix..].iter().rev().zip(new[prefix..].iter().rev());
    let suffix = from_end.take_while(|(a, b)| a == b).count();
    let old_end = old.len() - suffix;
    let new_end = new.len() - suffix;

    // Most edits write new sentences. Those cannot match, so they need not count toward the limit.
    let (old_indexes, old_shared) = shared(old, prefix..old_end, &new[prefix..new_end]);
    let (new_indexes, new_shared) = shared(new, prefix..new_end, &old[prefix..old_end]);
    let matches = common_subsequence(&old_shared, &new_shared)?;
    let matches = matches.into_iter().map(|(i, j)| (old_indexes[i], new_indexes[j]));

    // The start of the suffix counts as a last match.
    let mut changes = Vec::new();
    let mut old_position = prefix;
    let mut new_position = prefix;
    for (i, j) in matches.chain([(old_end, new_end)]) {
        if old_position != i || new_position != j {
            changes.push((old_position..i, new_position..j));
        }
        old_position = i + 1;
        new_position = j + 1;
    }
    Some(changes)
}

fn shift(range: Range<usize>, offset: usize) -> Range<usize> {
    offset + range.start..offset + range.end
}

/// The elements in a range that `other` contains, and their indexes.
fn shared<'a, T: Ord>(all: &'a [T], range: Range<usize>, other: &[T]) -> (Vec<usize>, Vec<&'a T>) {
    let other = BTreeSet::from_iter(other);
    range.map(|index| (index, &all[index])).filter(|(_, element)| other.contains(element)).unzip()
}

/// The matched indexes of the protocol's longest common subsequence.
///
/// Walks forward and matches equal elements. Otherwise it deletes if the result can still be longest, or else inserts.
fn common_subsequence<T: Eq>(old: &[T], new: &[T]) -> Option<Vec<(usize, usize)>> {
    let mut reach = reach_from_end(old, new)?;
    let mut matches = Vec::new();
    let mut i = 0;
    let mut j = 0;
    while i < old.len() && j < new.len() {
        if old[i] == new[j] {
            matches.push((i, j));
            i += 1;
            j += 1;
            continue;
        }

        // Each deletion or insertion uses up one row.
        let row = reach.pop()?;
        let edits_left = reach.len();
        let can_delete = covers(&row, edits_left, old.len() - i - 1, new.len() - j);
        if can_delete {
            i += 1;
        } else {
            j += 1;
        }
    }
    Some(matches)
}

/// Whether `edits` deletions and insertions turn the last `old_rest` old elements into the last `new_rest` new ones.
/// `row` is the row of [`reach_from_end`] for that many edits.
fn covers(row: &[u32], edits: usize, old_rest: usize, new_rest: usize) -> bool {
    // deletions + insertions = edits, and deletions - insertions = old_rest - new_rest.
    let Some(twice_deletions) = (old_rest + edits).checked_sub(new_rest) else { return false };
    row.get(twice_deletions / 2).is_some_and(|covered| *covered as usize >= old_rest)
}

/// Myers's greedy search, from the end. Row `d`, column `c` is the length of the longest suffix of `old` that `c` deletions
/// and `d - c` insertions turn into a suffix of `new`. The number of rows is the edit distance.
fn reach_from_end<T: Eq>(old: &[T], new: &[T]) -> Option<Vec<Vec<u32>>> {
    let mut rows: Vec<Vec<u32>> = Vec::new();
    for distance in 0..=DISTANCE_MAX {
        let previous = rows.last().map_or(&[][..], Vec::as_slice);
        let mut row = Vec::with_capacity(distance + 1);
        for deletions in 0..=distance {
            // Extend the previous row by one deletion or one insertion, whichever reaches further.
            let by_deleting = deletions.checked_sub(1).map(|column| previous[column] + 1);
            let by_inserting = previous.get(deletions).copied();
            let mut old_covered = by_deleting.max(by_inserting).unwrap_or(0) as usize;
            let mut new_covered = old_covered + distance - 2 * deletions;

            // Equal elements cost no edit.
            while old_covered < old.len()
                && new_covered < new.len()
                && old[old.len() - 1 - old_covered] == new[new.len() - 1 - new_covered]
            {
                old_covered += 1;
                new_covered += 1;
            }
            if old_covered >= old.len() && new_covered >= new.len() {
                return Some(rows);
            }
            row.push(u32::try_from(old_covered).ok()?);
        }
        rows.push(row);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::common_subsequence;

    /// The protocol's walk, with the lengths from their recursive definition.
    fn specified(old: &[u32], new: &[u32]) -> Vec<(usize, usize)> {
        fn longest(old: &[u32], new: &[u32]) -> usize {
            match (old, new) {
                ([a, old @ ..], [b, new @ ..]) if a == b => 1 + longest(old, new),
                ([_, a @ ..], [_, b @ ..]) => longest(a, new).max(longest(old, b)),
                _ => 0,
            }
        }
        let (mut matches, mut i, mut j) = (Vec::new(), 0, 0);
        while i < old.len() && j < new.len() {
            if old[i] == new[j] {
                matches.push((i, j));
                (i, j) = (i + 1, j + 1);
            } else if longest(&old[i + 1..], &new[j..]) == longest(&old[i..], &new[j..]) {
                i += 1;
            } else {
                j += 1;
            }
        }
        matches
    }

    #[test]
    fn the_search_finds_the_specified_subsequence() {
        let of_length = |length: u32| {
            let digits = move |n: u32| Vec::from_iter((0..length).map(|at| n / 3_u32.pow(at) % 3));
            (0..3_u32.pow(length)).map(digits)
        };
        let all = Vec::from_iter((0..=5).flat_map(of_length));
        for old in &all {
            for new in &all {
                assert_eq!(
                    common_subsequence(old, new),
                    Some(specified(old, new)),
                    "{old:?} {new:?}"
                );
            }
        }
    }
}
