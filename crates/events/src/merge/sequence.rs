//! Merges the hunks of a text or a list through an Automerge list.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use automerge::transaction::Transactable as _;
use automerge::{ActorId, AutoCommit, AutomergeError, ObjType, ROOT, ReadDoc as _, ScalarValue};

use super::hunks::{Hunks, Placed};
use super::spacing::{self, Spacing};
use super::tokens::Tokens;
use crate::document::caught;

/// Each side's variant. `None` if the sides clash whole.
pub(super) fn merge<'a>(base: Tokens<'a>, sides: Vec<Tokens<'a>>) -> Option<Vec<Tokens<'a>>> {
    let hunks = Hunks::new(base, sides)?;
    let mut least = vec![usize::MAX; hunks.id_count];
    let mut most = vec![0; hunks.id_count];
    for side in &hunks.sides {
        for (id, count) in counts(&hunks, side.version.ids.iter().copied()).into_iter().enumerate()
        {
            (least[id], most[id]) = (least[id].min(count), most[id].max(count));
        }
    }

    // Without clashes, all sides share one run of Automerge.
    let mut merges: BTreeMap<Vec<usize>, Vec<Placed>> = BTreeMap::new();
    let mut variants: Vec<Tokens<'a>> = Vec::new();
    for winner in 0..hunks.sides.len() {
        let accepted = hunks.accepted(winner);
        let applied = hunks.applied(&accepted);
        if !merges.contains_key(&applied) {
            merges.insert(applied.clone(), caught(|| apply(&hunks, &applied)).ok()?);
        }
        let placed = &merges[&applied];
        let counts = counts(&hunks, placed.iter().map(|token| token.id(&hunks)));
        // The sides deleted different copies of a token, and each may have meant to leave one.
        if counts.iter().zip(&least).any(|(count, least)| *count == 0 && *least > 0) {
            return None;
        }
        let surplus = counts.iter().zip(&most).map(|(count, most)| count.saturating_sub(*most));
        let duplicates = duplicates(&hunks, placed, &Vec::from_iter(surplus), winner);
        let variant = Spacing::new(&hunks, &accepted, &applied).join(placed, &duplicates);
        // Whitespace alone is no conflict.
        let same = variants.iter().find(|earlier| earlier.items == variant.items);
        variants.push(same.cloned().unwrap_or(variant));
    }
    Some(variants)
}

fn counts(hunks: &Hunks<'_>, ids: impl Iterator<Item = usize>) -> Vec<usize> {
    let mut counts = vec![0; hunks.id_count];
    ids.for_each(|id| counts[id] += 1);
    counts
}

/// Applies the hunks to forks of the base and merges the forks.
///
/// The list has one element for each run of base tokens between the ends of hunks, and one for each hunk's new tokens.
/// A run's value is its number, and a hunk's is its index after the runs.
fn apply(hunks: &Hunks<'_>, applied: &[usize]) -> Result<Vec<Placed>, AutomergeError> {
    let ends =
        applied.iter().flat_map(|hunk| [hunks.all[*hunk].old.start, hunks.all[*hunk].old.end]);
    let cuts = Vec::from_iter(BTreeSet::from_iter(ends.chain([0, hunks.base.ids.len()])));
    let runs = cuts.len() - 1;
    let run_at = |token: usize| cuts.partition_point(|cut| *cut < token);
    let element = |number: usize| ScalarValue::Uint(number as u64);

    let mut base = AutoCommit::new().with_actor(ActorId::from([0]));
    let list = base.put_object(ROOT, "tokens", ObjType::List)?;
    base.splice(&list, 0, 0, (0..runs).map(element))?;
    let mut merged = base.fork().with_actor(ActorId::from([1]));
    for (actor, batch) in (2..=u8::MAX).rev().zip(batches(hunks, applied)) {
        let mut fork = base.fork().with_actor(ActorId::from([actor]));
        // From the end, so that the positions of the remaining hunks stay valid.
        for index in batch.into_iter().rev() {
            let hunk = &hunks.all[index];
            let (mut start, end) = (run_at(hunk.old.start), run_at(hunk.old.end));
            if hunk.is_insertion() {
                fork.insert(&list, start, element(runs + index))?;
            } else if !hunk.is_deletion() {
                fork.put(&list, start, element(runs + index))?;
                start += 1;
            }
            (start..end).rev().try_for_each(|run| fork.delete(&list, run))?;
        }
        merged.merge(&mut fork)?;
    }

    let mut placed = Vec::new();
    for number in merged.values(&list).filter_map(|(value, _)| value.as_u64()) {
        let (number, hunk) = (number as usize, (number as usize).checked_sub(runs));
        let range =
            hunk.map_or_else(|| cuts[number]..cuts[number + 1], |hunk| hunks.all[hunk].new.clone());
        placed.extend(range.map(|index| Placed { hunk, index }));
    }
    Ok(placed)
}

/// The hunks of each fork, from the highest actor to the lowest.
///
/// Automerge orders insertions at one place by operation number and then actor, both descending. The n-th fork takes
/// the n-th insertion of every place. It thus has a subset of the previous fork's places, and never a higher operation
/// number at one of them. Each side's other hunks get a fork of their own.
fn batches(hunks: &Hunks<'_>, applied: &[usize]) -> impl Iterator<Item = Vec<usize>> {
    let mut insertions = vec![Vec::new(); hunks.sides.len()];
    let mut others = insertions.clone();
    let mut places: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for index in applied {
        match &hunks.all[*index] {
            hunk if hunk.is_insertion() => places.entry(hunk.old.start).or_default().push(*index),
            hunk => others[hunk.side].push(*index),
        }
    }
    for mut place in places.into_values() {
        // A sentence that continues the previous line stays on it, and so does one that begins the next line.
        place.sort_by_key(|index| {
            let hunk = &hunks.all[*index];
            let tokens = &hunks.sides[hunk.side].version.tokens;
            let [before, after] =
                [hunk.new.start, hunk.new.end].map(|at| spacing::strength(tokens.inner_gap(at)));
            (before, Reverse(after), hunk.side)
        });
        insertions.iter_mut().zip(place).for_each(|(batch, index)| batch.push(index));
    }
    insertions.into_iter().chain(others).filter(|batch| !batch.is_empty())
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
