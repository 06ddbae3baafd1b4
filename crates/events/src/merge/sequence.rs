//! Builds the results of merging a list, or a text at feature level 4.
//!
//! The sides are numbered from the newest. Each is a sequence of tokens, which are list items or sentences, and equal
//! tokens share an ID. Each side gets a [`Variant`]. No token may occur in it more often than in any side, so an item that
//! two sides add at different places appears once.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::hunks::{Hunks, Placed};
use super::tokens::strength;

/// The merge in which one side wins its clashes.
pub(super) struct Variant {
    /// For each hunk, whether it survives.
    pub(super) accepted: Vec<bool>,
    /// The accepted hunks that no other one includes.
    pub(super) applied: Vec<usize>,
    /// The merged tokens, in order.
    pub(super) placed: Vec<Placed>,
    /// The positions in `placed` to leave out.
    pub(super) duplicates: BTreeSet<usize>,
}

impl Variant {
    /// The merged tokens without the duplicates.
    pub(super) fn items<'a>(&self, hunks: &Hunks<'a>) -> Vec<&'a str> {
        let kept = self.placed.iter().enumerate().filter(|(at, _)| !self.duplicates.contains(at));
        kept.map(|(_, token)| token.source(hunks).tokens.items[token.index]).collect()
    }
}

/// Each side's variant. `None` if the sides clash whole.
pub(super) fn merge(hunks: &Hunks<'_>) -> Option<Vec<Variant>> {
    // For each ID, the fewest and the most copies in any side.
    let mut least = vec![usize::MAX; hunks.id_count];
    let mut most = vec![0; hunks.id_count];
    for side in &hunks.sides {
        for (id, count) in counts(hunks, side.version.ids.iter().copied()).into_iter().enumerate() {
            least[id] = least[id].min(count);
            most[id] = most[id].max(count);
        }
    }

    let mut variants = Vec::new();
    for winner in 0..hunks.sides.len() {
        let accepted = hunks.accepted(winner);
        let applied = hunks.applied(&accepted);
        let placed = apply(hunks, &applied);

        let counts = counts(hunks, placed.iter().map(|token| token.id(hunks)));
        // The sides deleted different copies of a token, and each may have meant to leave one. From `[a, b, a]`, one
        // made `[b, a]` and the other `[a, b]`. Both deletions together would leave no `a`.
        if counts.iter().zip(&least).any(|(count, least)| *count == 0 && *least > 0) {
            return None;
        }
        let surplus = counts.iter().zip(&most).map(|(count, most)| count.saturating_sub(*most));
        let duplicates = duplicates(hunks, &placed, &Vec::from_iter(surplus), winner);
        variants.push(Variant { accepted, applied, placed, duplicates });
    }
    Some(variants)
}

/// How often each ID occurs.
fn counts(hunks: &Hunks<'_>, ids: impl Iterator<Item = usize>) -> Vec<usize> {
    let mut counts = vec![0; hunks.id_count];
    for id in ids {
        counts[id] += 1;
    }
    counts
}

/// The base with the hunks applied. Only deletions can overlap.
fn apply(hunks: &Hunks<'_>, applied: &[usize]) -> Vec<Placed> {
    let mut ordered = applied.to_vec();
    ordered.sort_by_cached_key(|index| {
        let hunk = &hunks.all[*index];
        let tokens = &hunks.sides[hunk.side].version.tokens;
        // An inserted sentence that continues the previous line stays on it, and so does one that begins the next line.
        let break_before = strength(tokens.inner_gap(hunk.new.start));
        let break_after = strength(tokens.inner_gap(hunk.new.end));
        (hunk.old.start, hunk.old.end, break_before, Reverse(break_after), hunk.side)
    });

    let kept = |index| Placed { hunk: None, index };
    let mut placed = Vec::new();
    let mut position = 0;
    for number in ordered {
        let hunk = &hunks.all[number];
        placed.extend((position..hunk.old.start).map(kept));
        placed.extend(hunk.new.clone().map(|index| Placed { hunk: Some(number), index }));
        position = position.max(hunk.old.end);
    }
    placed.extend((position..hunks.base.ids.len()).map(kept));
    placed
}

/// One copy of a token that occurs too often.
struct AddedCopy {
    /// Its position among the merged tokens.
    position: usize,
    hunk: usize,
}

/// The positions of the added tokens to drop, given each token's number of surplus copies. The oldest side's go first.
///
/// A sentence that several sides added to different passages may be needed in each. The winner keeps its copy of such a
/// sentence, so that the variants differ and a person decides.
fn duplicates(
    hunks: &Hunks<'_>,
    placed: &[Placed],
    surplus: &[usize],
    winner: usize,
) -> BTreeSet<usize> {
    let mut copies_by_id: BTreeMap<usize, Vec<AddedCopy>> = BTreeMap::new();
    // The hunks that do more than insert surplus tokens.
    let mut passages = BTreeSet::new();
    for (position, token) in placed.iter().enumerate() {
        let Some(hunk) = token.hunk else { continue };
        let id = token.id(hunks);
        if surplus[id] > 0 {
            copies_by_id.entry(id).or_default().push(AddedCopy { position, hunk });
        }
        if surplus[id] == 0 || !hunks.all[hunk].is_insertion() {
            passages.insert(hunk);
        }
    }

    let mut duplicates = BTreeSet::new();
    for (id, mut copies) in copies_by_id {
        let is_contested = !hunks.base.tokens.is_list && are_apart(hunks, &copies);
        // The copies to drop sort first.
        copies.sort_by_key(|copy| {
            let side = hunks.all[copy.hunk].side;
            let is_protected = is_contested && side == winner && passages.contains(&copy.hunk);
            (is_protected, Reverse((side, copy.position)))
        });
        duplicates.extend(copies.iter().take(surplus[id]).map(|copy| copy.position));
    }
    duplicates
}

/// Whether a token of the base lies between the hunks of two copies.
fn are_apart(hunks: &Hunks<'_>, copies: &[AddedCopy]) -> bool {
    let ranges = || copies.iter().map(|copy| &hunks.all[copy.hunk].old);
    let last_start = ranges().map(|old| old.start).max();
    let first_end = ranges().map(|old| old.end).min();
    last_start > first_end
}
