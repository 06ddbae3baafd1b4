//! Finds the tokens that a side changed.
//!
//! The protocol defines which longest common subsequence is used. Myers's algorithm only computes it in bounded time.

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

    fn lines(&self, starts: &[usize]) -> Vec<&[usize]> {
        starts.windows(2).map(|line| &self.ids[line[0]..line[1]]).collect()
    }
}

/// Compares lines, and then the tokens of changed lines. `None` beyond [`DISTANCE_MAX`].
pub(super) fn changes(old: &Numbered<'_>, new: &Numbered<'_>) -> Option<Vec<Change>> {
    let (old_starts, new_starts) = (old.tokens.line_starts(), new.tokens.line_starts());
    let mut changes = Vec::new();
    for (old_lines, new_lines) in compare(&old.lines(&old_starts), &new.lines(&new_starts))? {
        let (i, j) = (old_starts[old_lines.start], new_starts[new_lines.start]);
        let removed = &old.ids[i..old_starts[old_lines.end]];
        let added = &new.ids[j..new_starts[new_lines.end]];
        let found = compare(removed, added)?.into_iter();
        changes.extend(found.map(|(a, b)| (i + a.start..i + a.end, j + b.start..j + b.end)));
    }
    Some(changes)
}

/// The ranges between the matches of the protocol's longest common subsequence. `None` beyond [`DISTANCE_MAX`].
pub(super) fn compare<T: Ord>(old: &[T], new: &[T]) -> Option<Vec<Change>> {
    let prefix = old.iter().zip(new).take_while(|(a, b)| a == b).count();
    let from_end = old[prefix..].iter().rev().zip(new[prefix..].iter().rev());
    let suffix = from_end.take_while(|(a, b)| a == b).count();
    let end = (old.len() - suffix, new.len() - suffix);

    // Most edits write new sentences. Those cannot match, so they need not count toward the limit.
    let (old_indexes, old_shared) = shared(old, prefix..end.0, &new[prefix..end.1]);
    let (new_indexes, new_shared) = shared(new, prefix..end.1, &old[prefix..end.0]);
    let matches = common_subsequence(&old_shared, &new_shared)?;
    let matches = matches.into_iter().map(|(i, j)| (old_indexes[i], new_indexes[j]));

    let (mut changes, mut from) = (Vec::new(), (prefix, prefix));
    for (i, j) in matches.chain([end]) {
        if from != (i, j) {
            changes.push((from.0..i, from.1..j));
        }
        from = (i + 1, j + 1);
    }
    Some(changes)
}

/// The elements in a range that `other` contains, and their indexes.
fn shared<'a, T: Ord>(all: &'a [T], range: Range<usize>, other: &[T]) -> (Vec<usize>, Vec<&'a T>) {
    let other = BTreeSet::from_iter(other);
    range.map(|index| (index, &all[index])).filter(|(_, element)| other.contains(element)).unzip()
}

/// Walks forward and matches equal elements. Otherwise it deletes if the result can still be longest, or else inserts.
fn common_subsequence<T: Eq>(old: &[T], new: &[T]) -> Option<Vec<(usize, usize)>> {
    let mut reach = reach_from_end(old, new)?;
    let (mut matches, mut i, mut j) = (Vec::new(), 0, 0);
    while i < old.len() && j < new.len() {
        if old[i] == new[j] {
            matches.push((i, j));
            (i, j) = (i + 1, j + 1);
            continue;
        }
        // The remaining edits, after this one, must cover the rest of both sequences.
        let row = reach.pop()?;
        let (old_rest, new_rest) = (old.len() - i - 1, new.len() - j);
        let column = (old_rest + reach.len()).checked_sub(new_rest).map(|twice| twice / 2);
        match column.and_then(|column| row.get(column)) {
            Some(covered) if *covered as usize >= old_rest => i += 1,
            _ => j += 1,
        }
    }
    Some(matches)
}

/// Myers's greedy search, from the end. Row `d`, column `c` is the length of the longest suffix of `old` that `c` deletions
/// and `d - c` insertions turn into a suffix of `new`. The number of rows is the edit distance.
fn reach_from_end<T: Eq>(old: &[T], new: &[T]) -> Option<Vec<Vec<u32>>> {
    let mut rows: Vec<Vec<u32>> = Vec::new();
    for distance in 0..=DISTANCE_MAX {
        let previous = rows.last().map_or(&[][..], Vec::as_slice);
        let mut row = Vec::with_capacity(distance + 1);
        for deletions in 0..=distance {
            let deleting = deletions.checked_sub(1).map(|column| previous[column] + 1);
            let mut x = deleting.max(previous.get(deletions).copied()).unwrap_or(0) as usize;
            let mut y = x + distance - 2 * deletions;
            while x < old.len() && y < new.len() && old[old.len() - 1 - x] == new[new.len() - 1 - y]
            {
                (x, y) = (x + 1, y + 1);
            }
            if x >= old.len() && y >= new.len() {
                return Some(rows);
            }
            row.push(u32::try_from(x).ok()?);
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
