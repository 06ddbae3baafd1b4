//! Compares two lists or texts in bounded time, with Myers's algorithm, so that the node changes only the parts that differ.
//!
//! A position `x` in the old sequence and a position `y` in the new one form a point. A deletion advances `x`, and an
//! insertion advances `y`. Equal items advance both for free. The search tries paths of one such operation, then of two, and
//! so on, until one reaches the end of both sequences.

use std::ops::Range;

/// The limit on the comparisons of one search, which also bounds its memory.
const STEPS_MAX: usize = 1 << 20;

/// One step in turning an old list into a new one, with the positions of the items.
#[derive(Clone, Copy)]
pub(crate) enum DiffOperation {
    /// An old item stays, or is changed into the new one.
    Pair(usize, usize),
    Delete(usize),
    Insert(usize),
}

/// A range of the old sequence, and the range of the new one that replaces it.
pub(crate) type Hunk = (Range<usize>, Range<usize>);

/// The steps for all items, in order. Lists that differ too much are paired by position.
pub(crate) fn steps<T: PartialEq>(old: &[T], new: &[T]) -> Vec<DiffOperation> {
    let hunks = hunks(old, new).unwrap_or_else(|| vec![(0..old.len(), 0..new.len())]);
    // An empty last hunk covers the equal items at the end.
    let end = (old.len()..old.len(), new.len()..new.len());
    let mut steps = Vec::new();
    let mut old_start = 0;
    let mut new_start = 0;
    for (removed, added) in hunks.into_iter().chain([end]) {
        // These ranges have the equal items before the hunk, and the hunk itself.
        let old = old_start..removed.end;
        let new = new_start..added.end;
        let paired = old.len().min(new.len());
        steps.extend((0..paired).map(|at| DiffOperation::Pair(old.start + at, new.start + at)));
        steps.extend(old.skip(paired).map(DiffOperation::Delete));
        steps.extend(new.skip(paired).map(DiffOperation::Insert));
        old_start = removed.end;
        new_start = added.end;
    }
    steps
}

/// The runs of words that differ, as ranges of characters. Each space and punctuation mark is a word of its own.
pub(crate) fn words(old: &[char], new: &[char]) -> Vec<Hunk> {
    let old = split_words(old);
    let new = split_words(new);
    let whole = (0..old.len(), 0..new.len());
    let hunks = hunks(&old, &new).unwrap_or_else(|| vec![trim(&old, &new, whole)]);

    let from = offsets(&old);
    let to = offsets(&new);
    let changed = hunks.into_iter().filter(|(removed, added)| removed.len() + added.len() > 0);
    changed
        .map(|(removed, added)| {
            (from[removed.start]..from[removed.end], to[added.start]..to[added.end])
        })
        .collect()
}

fn split_words(text: &[char]) -> Vec<&[char]> {
    text.chunk_by(|a, b| a.is_alphanumeric() && b.is_alphanumeric()).collect()
}

/// The position of each word's first character, followed by the text's length.
fn offsets(words: &[&[char]]) -> Vec<usize> {
    let mut offsets = vec![0];
    let mut end = 0;
    for word in words {
        end += word.len();
        offsets.push(end);
    }
    offsets
}

/// Like [`words`], without the characters that stay at either end of each run.
pub(crate) fn splices(old: &[char], new: &[char]) -> Vec<Hunk> {
    words(old, new).into_iter().map(|hunk| trim(old, new, hunk)).collect()
}

/// The fewest deletions and insertions that turn `old` into `new`. `None` if they differ too much.
pub(crate) fn distance<T: PartialEq>(old: &[T], new: &[T]) -> Option<usize> {
    Some(hunks(old, new)?.iter().map(|(removed, added)| removed.len() + added.len()).sum())
}

pub(crate) fn common_prefix<T: PartialEq>(a: &[T], b: &[T]) -> usize {
    a.iter().zip(b).take_while(|(a, b)| a == b).count()
}

pub(crate) fn common_suffix<T: PartialEq>(a: &[T], b: &[T]) -> usize {
    a.iter().rev().zip(b.iter().rev()).take_while(|(a, b)| a == b).count()
}

/// Shrinks a hunk by the equal items at its start and end.
fn trim<T: PartialEq>(old: &[T], new: &[T], (removed, added): Hunk) -> Hunk {
    let old = &old[removed.clone()];
    let new = &new[added.clone()];
    let prefix = common_prefix(old, new);
    let suffix = common_suffix(&old[prefix..], &new[prefix..]);
    (removed.start + prefix..removed.end - suffix, added.start + prefix..added.end - suffix)
}

/// The hunks of a shortest diff, in order. `None` if the search exceeds [`STEPS_MAX`].
fn hunks<T: PartialEq>(old: &[T], new: &[T]) -> Option<Vec<Hunk>> {
    let start = common_prefix(old, new);
    let suffix = common_suffix(&old[start..], &new[start..]);
    let old = &old[..old.len() - suffix];
    let new = &new[..new.len() - suffix];
    let only_inserts_or_deletes = start == old.len().min(new.len());
    if only_inserts_or_deletes {
        return Some(vec![(start..old.len(), start..new.len())]);
    }

    // `rows[edits][deletions]` is the furthest position in `old` that so many edits reach.
    let mut rows = vec![vec![start]];
    let mut budget = STEPS_MAX;
    loop {
        let edits = rows.len();
        let mut row = Vec::new();
        for deletions in 0..=edits {
            let insertions = edits - deletions;
            let x = last_edit(&rows[edits - 1], deletions).x;
            let y = x + insertions - deletions;

            // Follow the equal items. A path can lie beyond the end of either sequence.
            let same = match (old.get(x..), new.get(y..)) {
                (Some(old_rest), Some(new_rest)) => common_prefix(old_rest, new_rest),
                _ => 0,
            };
            if x + same == old.len() && y + same == new.len() {
                return Some(trace_back(&rows, deletions));
            }

            budget = budget.checked_sub(1 + same)?;
            row.push(x + same);
        }
        rows.push(row);
    }
}

struct LastEdit {
    is_deletion: bool,
    /// The position in the old sequence after it.
    x: usize,
}

/// How the best path with so many deletions ends. `previous` is the row with one edit less. An insertion wins a tie.
fn last_edit(previous: &[usize], deletions: usize) -> LastEdit {
    // Each is `None` if the path has no edit of that kind, and `None` is less than any position.
    let by_deleting = deletions.checked_sub(1).map(|column| previous[column] + 1);
    let by_inserting = previous.get(deletions).copied();
    LastEdit {
        is_deletion: by_deleting > by_inserting,
        x: by_deleting.max(by_inserting).unwrap_or(0),
    }
}

/// Follows the path that reached the end back to its start, and joins adjacent edits into hunks.
fn trace_back(rows: &[Vec<usize>], mut deletions: usize) -> Vec<Hunk> {
    let mut hunks = Vec::<Hunk>::new();
    for (earlier_edits, row) in rows.iter().enumerate().rev() {
        let LastEdit { is_deletion, x } = last_edit(row, deletions);
        let insertions = earlier_edits + 1 - deletions;
        let y = x + insertions - deletions;
        let x_before = if is_deletion { x - 1 } else { x };
        let y_before = if is_deletion { y } else { y - 1 };

        match hunks.last_mut() {
            Some((removed, added)) if removed.start == x && added.start == y => {
                removed.start = x_before;
                added.start = y_before;
            }
            _ => hunks.push((x_before..x, y_before..y)),
        }
        deletions -= usize::from(is_deletion);
    }
    hunks.reverse();
    hunks
}

#[cfg(test)]
mod tests {
    use super::*;

    fn longest_common(old: &[u32], new: &[u32]) -> usize {
        match (old, new) {
            ([a, old @ ..], [b, new @ ..]) if a == b => 1 + longest_common(old, new),
            ([_, a @ ..], [_, b @ ..]) => longest_common(a, new).max(longest_common(old, b)),
            _ => 0,
        }
    }

    #[test]
    fn the_steps_cover_both_lists_and_keep_a_longest_common_subsequence() {
        let digits = |n: u32, length| Vec::from_iter((0..length).map(|at| n / 3_u32.pow(at) % 3));
        let of_length = |length| (0..3_u32.pow(length)).map(move |n| digits(n, length));
        let all = Vec::from_iter((0..=4).flat_map(of_length));
        for (old, new) in all.iter().flat_map(|old| all.iter().map(move |new| (old, new))) {
            let (mut read, mut written, mut kept) = (Vec::new(), Vec::new(), 0);
            for step in steps(old, new) {
                match step {
                    DiffOperation::Pair(from, to) => {
                        read.push(old[from]);
                        written.push(new[to]);
                        kept += usize::from(old[from] == new[to]);
                    }
                    DiffOperation::Delete(from) => read.push(old[from]),
                    DiffOperation::Insert(to) => written.push(new[to]),
                }
            }
            assert_eq!((&read, &written, kept), (old, new, longest_common(old, new)));
            assert_eq!(distance(old, new), Some(old.len() + new.len() - 2 * kept));
        }
    }

    #[test]
    fn a_search_ends_at_its_limit() {
        assert_eq!(distance(&[0; 5000], &[1; 5000]), None);
        assert_eq!(steps(&[0; 5000], &[1; 5001]).len(), 5001);
    }
}
