//! The characters of an Automerge text with their IDs, in Automerge's order (RGA: Roh et al., 2011).
//!
//! A deleted character stays as a tombstone, because a concurrent insertion may name it as its predecessor.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::operation::OpId;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Text {
    runs: Vec<CharacterRange>,
}

/// Adjacent characters with consecutive IDs.
#[derive(Clone, Serialize, Deserialize)]
struct CharacterRange {
    first: OpId,
    /// The number of Unicode scalar values in `characters`.
    length: u64,
    characters: String,
    is_deleted: bool,
}

impl Text {
    pub(super) fn string(&self) -> String {
        self.visible_runs().map(|run| run.characters.as_str()).collect()
    }

    /// The IDs of the characters at these positions of [`Self::string`].
    pub(super) fn ids(&self, positions: Range<usize>) -> Vec<OpId> {
        let mut ids = Vec::new();
        let mut run_start = 0;
        for run in self.visible_runs() {
            let run_end = run_start + run.length as usize;
            for position in positions.start.max(run_start)..positions.end.min(run_end) {
                ids.push(run.first.plus((position - run_start) as u64));
            }
            run_start = run_end;
        }
        ids
    }

    pub(super) fn insert(&mut self, after: Option<OpId>, first: OpId, characters: &str) {
        let mut position = match after {
            None => 0,
            Some(predecessor) => match self.split_after(predecessor) {
                Some(position) => position,
                None => return,
            },
        };

        // Of concurrent insertions at one place, the one with the higher ID comes first.
        while self.runs.get(position).is_some_and(|run| run.first > first) {
            position += 1;
        }

        let length = characters.chars().count() as u64;
        let run =
            CharacterRange { first, length, characters: characters.to_owned(), is_deleted: false };
        self.runs.insert(position, run);
    }

    pub(super) fn delete(&mut self, first: OpId, count: u64) {
        let last = first.plus(count - 1);
        let before_first = OpId { counter: first.counter - 1, ..first };
        self.split_after(before_first);
        self.split_after(last);

        // A concurrent insertion may have divided the range, so its runs need not be adjacent.
        for run in &mut self.runs {
            let is_in_range = (first.counter..=last.counter).contains(&run.first.counter);
            run.is_deleted |= run.first.actor == first.actor && is_in_range;
        }
    }

    /// Only for a state that all later operations have seen.
    pub(super) fn drop_tombstones(&mut self) {
        self.runs.retain(|run| !run.is_deleted);
    }

    fn visible_runs(&self) -> impl Iterator<Item = &CharacterRange> {
        self.runs.iter().filter(|run| !run.is_deleted)
    }

    /// Ends a run with this character, and returns the position of the next run.
    fn split_after(&mut self, character: OpId) -> Option<usize> {
        let position = self.runs.iter().position(|run| run.contains(character))?;
        let run = &mut self.runs[position];
        let kept = character.counter - run.first.counter + 1;

        if let Some((byte, _)) = run.characters.char_indices().nth(kept as usize) {
            let rest = CharacterRange {
                first: run.first.plus(kept),
                length: run.length - kept,
                characters: run.characters.split_off(byte),
                is_deleted: run.is_deleted,
            };
            run.length = kept;
            self.runs.insert(position + 1, rest);
        }
        Some(position + 1)
    }
}

impl CharacterRange {
    fn contains(&self, character: OpId) -> bool {
        let counters = self.first.counter..self.first.counter + self.length;
        counters.contains(&character.counter) && character.actor == self.first.actor
    }
}
