//! Compares the order of merged tokens with that of release 0.5, which applied the hunks to an Automerge list.

use automerge::transaction::Transactable as _;
use automerge::{ActorId, AutoCommit, AutomergeError, ObjType, ROOT, ReadDoc as _, ScalarValue};

use super::*;
use crate::merge::tests::{Author, render};
use crate::merge::tokens::Tokens;

#[test]
fn hunks_apply_as_in_an_automerge_list() {
    let mut author = Author::new();
    for run in 0..1500 {
        let draft = Vec::from_iter((0..7).map(|_| author.sentence()));
        let draft = author.edit(draft, true);
        let sides =
            Vec::from_iter((0..2 + run % 7).map(|_| render(&author.edit(draft.clone(), true))));
        let base = render(&draft);
        let tokens = sides.iter().map(|side| Tokens::of_text(side.as_str().unwrap())).collect();
        let hunks = Hunks::new(Tokens::of_text(base.as_str().unwrap()), tokens).unwrap();
        let applied = hunks.applied(&hunks.accepted(run % 2));
        let [found, expected] = [apply(&hunks, &applied), in_automerge(&hunks, &applied).unwrap()]
            .map(|all| Vec::from_iter(all.iter().map(|token| (token.hunk, token.index))));
        assert_eq!(found, expected, "{base} with {sides:?}");
    }
}

/// Applies the hunks to forks of the base and merges the forks.
///
/// The list has one element for each run of base tokens between the ends of hunks, and one for each hunk's new tokens.
/// A run's value is its number, and a hunk's is its index after the runs.
fn in_automerge(hunks: &Hunks<'_>, applied: &[usize]) -> Result<Vec<Placed>, AutomergeError> {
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
                [hunk.new.start, hunk.new.end].map(|at| strength(tokens.inner_gap(at)));
            (before, Reverse(after), hunk.side)
        });
        insertions.iter_mut().zip(place).for_each(|(batch, index)| batch.push(index));
    }
    insertions.into_iter().chain(others).filter(|batch| !batch.is_empty())
}
