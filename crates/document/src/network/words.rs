//! Compares two texts word by word, with the greedy algorithm of E. Myers, "An O(ND) Difference Algorithm", 1986.
//!
//! The result decides the hashes of changes. So this is no library's diff, whose choice among equally short results could
//! change with an upgrade.

use std::ops::Range;

/// The limit on the deleted and inserted tokens. It bounds time and memory.
const DISTANCE_MAX: usize = 600;

/// Replaces a range of the old text, counted in Unicode scalar values.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Splice {
    pub(super) range: Range<usize>,
    pub(super) inserted: String,
}

/// Replaces a range of the old tokens with a range of the new ones.
struct Hunk {
    old: Range<usize>,
    new: Range<usize>,
}

/// For one number of edits, how many old tokens the best path on each diagonal has consumed.
/// The index is that path's number of deletions.
type Row = Vec<usize>;

/// The splices that turn one text into another, in order. `None` if the texts differ too much.
pub(super) fn splices(old: &str, new: &str) -> Option<Vec<Splice>> {
    let old_tokens = tokens(old);
    let new_tokens = tokens(new);
    let hunks = hunks(&old_tokens, &new_tokens)?;

    let mut offsets = vec![0];
    let mut offset = 0;
    for token in &old_tokens {
        offset += token.chars().count();
        offsets.push(offset);
    }

    let splice = |hunk: Hunk| Splice {
        range: offsets[hunk.old.start]..offsets[hunk.old.end],
        inserted: new_tokens[hunk.new].concat(),
    };
    Some(hunks.into_iter().map(splice).collect())
}

/// Words, and the runs of whitespace between them. Only ASCII counts as whitespace, because Unicode's tables change.
fn tokens(text: &str) -> Vec<&str> {
    let is_space = |byte: &u8| matches!(byte, b' ' | b'\t' | b'\r' | b'\n');

    let mut tokens = Vec::new();
    let mut start = 0;
    for run in text.as_bytes().chunk_by(|left, right| is_space(left) == is_space(right)) {
        tokens.push(&text[start..start + run.len()]);
        start += run.len();
    }
    tokens
}

fn hunks(old: &[&str], new: &[&str]) -> Option<Vec<Hunk>> {
    let mut rows: Vec<Row> = Vec::new();
    for distance in 0..=DISTANCE_MAX {
        let mut row = Row::new();
        for deletions in 0..=distance {
            let mut old_at = match rows.last() {
                None => 0,
                Some(previous) if ends_with_insertion(previous, deletions) => previous[deletions],
                Some(previous) => previous[deletions - 1] + 1,
            };
            let mut new_at = new_position(old_at, distance, deletions);
            while old_at < old.len() && new.get(new_at) == Some(&old[old_at]) {
                old_at += 1;
                new_at += 1;
            }

            if old_at >= old.len() && new_at >= new.len() {
                return Some(trace_back(&rows, deletions));
            }
            row.push(old_at);
        }
        rows.push(row);
    }
    None
}

/// Follows the shortest path from its end, and joins adjacent edits.
fn trace_back(rows: &[Row], mut deletions: usize) -> Vec<Hunk> {
    let mut hunks: Vec<Hunk> = Vec::new();
    for (distance, row) in rows.iter().enumerate().rev() {
        let is_insertion = ends_with_insertion(row, deletions);
        if !is_insertion {
            deletions -= 1;
        }

        let old_start = row[deletions];
        let new_start = new_position(old_start, distance, deletions);
        let mut hunk = Hunk {
            old: old_start..old_start + usize::from(!is_insertion),
            new: new_start..new_start + usize::from(is_insertion),
        };

        if let Some(next) = hunks.pop_if(|next| next.old.start == hunk.old.end) {
            hunk.old.end = next.old.end;
            hunk.new.end = next.new.end;
        }
        hunks.push(hunk);
    }
    hunks.reverse();
    hunks
}

/// Whether the best path with one more edit than `previous` adds an insertion. A deletion wins a tie.
fn ends_with_insertion(previous: &Row, deletions: usize) -> bool {
    if deletions == 0 {
        return true;
    }
    previous.get(deletions).is_some_and(|reach| previous[deletions - 1] < *reach)
}

/// How many new tokens a path has consumed.
fn new_position(old_position: usize, distance: usize, deletions: usize) -> usize {
    let insertions = distance - deletions;
    old_position + insertions - deletions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_number_is_replaced_whole() {
        let found = splices("Café: pay 100 dollars.", "Café: pay 120 dollars.");
        assert_eq!(found, Some(vec![Splice { range: 10..13, inserted: "120".into() }]));
    }

    #[test]
    fn splices_turn_any_short_text_into_any_other() {
        let text = |number: u32| -> String {
            let digits = std::iter::successors(Some(number), |rest| Some(rest / 3));
            let digits = digits.take_while(|rest| *rest > 0).map(|rest| rest as usize % 3);
            digits.map(|digit| ['a', 'é', ' '][digit]).collect()
        };

        for old in (0..200).map(text) {
            for new in (0..200).map(text) {
                let mut result = Vec::from_iter(old.chars());
                for splice in splices(&old, &new).into_iter().flatten().rev() {
                    result.splice(splice.range, splice.inserted.chars());
                }
                assert_eq!(String::from_iter(result), new, "from {old:?}");
            }
        }
    }
}
