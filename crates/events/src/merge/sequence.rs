//! Merges the hunks of a list, or of a text at level 4.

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
    pub(super) placed: Vec<Placed>,
    /// The positions in `placed` to leave out.
    pub(super) duplicates: BTreeSet<usize>,
}

impl Variant {
    pub(super) fn items<'a>(&self, hunks: &Hunks<'a>) -> Vec<&'a str> {
        let kept = self.placed.iter().enumerate().filter(|(at, _)| !self.duplicates.contains(at));
        kept.map(|(_, token)| token.source(hunks).tokens.items[token.index]).collect()
    }
}

/// Each side's variant. `None` if the sides clash whole.
pub(super) fn merge(hunks: &Hunks<'_>) -> Option<Vec<Variant>> {
    let mut least = vec![usize::MAX; hunks.id_count];
    let mut most = vec![0; hunks.id_count];
    for side in &hunks.sides {
        for (id, count) in counts(hunks, side.version.ids.iter().copied()).into_iter().enumerate() {
            (least[id], most[id]) = (least[id].min(count), most[id].max(count));
        }
    }

    let mut variants = Vec::new();
    for winner in 0..hunks.sides.len() {
        let accepted = hunks.accepted(winner);
        let applied = hunks.applied(&accepted);
        let placed = apply(hunks, &applied);
        let counts = counts(hunks, placed.iter().map(|token| token.id(hunks)));
        // The sides deleted different copies of a token, and each may have meant to leave one.
        if counts.iter().zip(&least).any(|(count, least)| *count == 0 && *least > 0) {
            return None;
        }
        let surplus = counts.iter().zip(&most).map(|(count, most)| count.saturating_sub(*most));
        let duplicates = duplicates(hunks, &placed, &Vec::from_iter(surplus), winner);
        variants.push(Variant { accepted, applied, placed, duplicates });
    }
    Some(variants)
}

fn counts(hunks: &Hunks<'_>, ids: impl Iterator<Item = usize>) -> Vec<usize> {
    let mut counts = vec![0; hunks.id_count];
    ids.for_each(|id| counts[id] += 1);
    counts
}

/// The base with the hunks applied. Only deletions can overlap.
fn apply(hunks: &Hunks<'_>, applied: &[usize]) -> Vec<Placed> {
    let mut ordered = applied.to_vec();
    ordered.sort_by_cached_key(|index| {
        let hunk = &hunks.all[*index];
        let tokens = &hunks.sides[hunk.side].version.tokens;
        // An inserted sentence that continues the previous line stays on it, and so does one that begins the next line.
        let [before, after] =
            [hunk.new.start, hunk.new.end].map(|at| strength(tokens.inner_gap(at)));
        (hunk.old.start, hunk.old.end, before, Reverse(after), hunk.side)
    });
    let kept = |index| Placed { hunk: None, index };
    let (mut placed, mut position) = (Vec::new(), 0);
    for number in ordered {
        let hunk = &hunks.all[number];
        placed.extend((position..hunk.old.start).map(kept));
        placed.extend(hunk.new.clone().map(|index| Placed { hunk: Some(number), index }));
        position = position.max(hunk.old.end);
    }
    placed.extend((position..hunks.base.ids.len()).map(kept));
    placed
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
    let mut copies: BTreeMap<usize, Vec<(usize, usize)>> = BTreeMap::new();
    let mut passages = BTreeSet::new();
    for (position, token) in placed.iter().enumerate() {
        let (Some(hunk), id) = (token.hunk, token.id(hunks)) else { continue };
        if surplus[id] > 0 {
            copies.entry(id).or_default().push((position, hunk));
        }
        if surplus[id] == 0 || !hunks.all[hunk].is_insertion() {
            passages.insert(hunk);
        }
    }
    let mut duplicates = BTreeSet::new();
    for (id, mut copies) in copies {
        let ranges = || copies.iter().map(|(_, hunk)| &hunks.all[*hunk].old);
        let are_apart = ranges().map(|old| old.start).max() > ranges().map(|old| old.end).min();
        let is_contested = are_apart && !hunks.base.tokens.is_list;
        copies.sort_by_key(|(position, hunk)| {
            let side = hunks.all[*hunk].side;
            (is_contested && side == winner && passages.contains(hunk), Reverse((side, *position)))
        });
        duplicates.extend(copies.iter().take(surplus[id]).map(|(position, _)| position));
    }
    duplicates
}
