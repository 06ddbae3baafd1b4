//! Finds the changes to a list, or to a text at feature level 4, and decides which of them exclude each other.
//!
//! The sides are numbered from the newest. Each is a sequence of tokens, which are list items or sentences. Equal tokens have
//! the same *ID*. A side's changes are hunks, and two of them clash if they cannot both apply. A token has moved if one hunk
//! of a side removes it and one adds it.
//!
//! For example, the base is `[a, b, c]`. One side has `[a, x, c]`, and another `[a, y, c, d]`. The two hunks that replace `b`
//! clash, and the one that inserts `d` applies whichever wins.
//!
//! "Lists, and texts at level 4" in `docs/protocol.md` specifies these rules.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use super::diff::{self, Numbered};
use super::groups::groups;
use super::tokens::Tokens;

/// The limit on the hunks of all sides together.
const HUNKS_MAX: usize = 16_384;

/// One side's replacement of a range of the base.
pub(super) struct Hunk {
    pub(super) side: usize,
    /// A range of the base's tokens.
    pub(super) old: Range<usize>,
    /// A range of the side's tokens.
    pub(super) new: Range<usize>,
}

impl Hunk {
    pub(super) fn is_insertion(&self) -> bool {
        self.old.is_empty()
    }

    pub(super) fn is_deletion(&self) -> bool {
        self.new.is_empty()
    }

    /// Whether their ranges in the base intersect or border on each other.
    fn touches(&self, other: &Self) -> bool {
        self.old.start <= other.old.end && other.old.start <= self.old.end
    }

    /// Also true for an insertion strictly inside the other's range.
    fn intersects(&self, other: &Self) -> bool {
        self.old.start < other.old.end && other.old.start < self.old.end
    }
}

/// A token of a merged value.
#[derive(Clone, Copy)]
pub(super) struct Placed {
    /// The hunk that adds it. `None` for a token of the base.
    pub(super) hunk: Option<usize>,
    /// Its index in the hunk's side, or in the base.
    pub(super) index: usize,
}

impl Placed {
    /// The version that the token comes from.
    pub(super) fn source<'h, 'a>(self, hunks: &'h Hunks<'a>) -> &'h Numbered<'a> {
        match self.hunk {
            Some(hunk) => &hunks.sides[hunks.all[hunk].side].version,
            None => &hunks.base,
        }
    }

    pub(super) fn id(self, hunks: &Hunks<'_>) -> usize {
        self.source(hunks).ids[self.index]
    }
}

/// One of the concurrent versions.
pub(super) struct Side<'a> {
    pub(super) version: Numbered<'a>,
    /// Its part of [`Hunks::all`], which is in the order of the base.
    pub(super) hunks: Range<usize>,
    /// For each base token that it moves, the hunk that inserts the token again.
    moves: BTreeMap<usize, usize>,
    /// The tokens that it adds, sorted.
    added: Vec<AddedToken>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct AddedToken {
    id: usize,
    /// Its index in the side.
    index: usize,
}

/// All sides' hunks. Other members refer to a hunk by its index in `all`.
pub(super) struct Hunks<'a> {
    pub(super) base: Numbered<'a>,
    pub(super) sides: Vec<Side<'a>>,
    pub(super) all: Vec<Hunk>,
    /// The number of distinct tokens.
    pub(super) id_count: usize,
    /// Each hunk's group, named by its first hunk. The two ends of a move are in one group, and win or lose together.
    groups: Vec<usize>,
    /// For each group, the groups that it clashes with.
    clashes: Vec<Vec<usize>>,
    /// For each hunk, the hunks that make it redundant.
    included_in: Vec<Vec<usize>>,
}

impl<'a> Hunks<'a> {
    /// Compares each version with the base, and relates the hunks of different sides. `None` beyond a limit.
    pub(super) fn new(base: Tokens<'a>, versions: Vec<Tokens<'a>>) -> Option<Self> {
        let mut dictionary = BTreeMap::new();
        let base = Numbered::new(base, &mut dictionary);

        let mut all = Vec::new();
        let mut sides = Vec::new();
        for (side, version) in versions.into_iter().enumerate() {
            let version = Numbered::new(version, &mut dictionary);
            let first_hunk = all.len();
            for change in diff::changes(&base, &version)? {
                push_hunks(&mut all, side, change);
            }
            if all.len() > HUNKS_MAX {
                return None;
            }
            sides.push(Side::new(&base, version, &all, first_hunk..all.len()));
        }

        let mut hunks = Self {
            id_count: dictionary.len(),
            groups: groups(all.len(), moves(&all, &sides)),
            clashes: vec![Vec::new(); all.len()],
            included_in: vec![Vec::new(); all.len()],
            base,
            sides,
            all,
        };
        for (newer, older) in hunks.touching_pairs() {
            hunks.relate(newer, older);
        }
        Some(hunks)
    }

    /// For each hunk, whether it survives if `winner` wins its clashes and the newer side wins the others.
    pub(super) fn accepted(&self, winner: usize) -> Vec<bool> {
        let mut accepted = vec![false; self.all.len()];
        let winner_first = self.sides[winner].hunks.clone().chain(0..self.all.len());
        for hunk in winner_first {
            // A group's first hunk decides for the whole group.
            let group = self.groups[hunk];
            accepted[hunk] = if hunk == group {
                !self.clashes[group].iter().any(|other| accepted[*other])
            } else {
                accepted[group]
            };
        }
        accepted
    }

    /// The accepted hunks that no other accepted hunk includes.
    pub(super) fn applied(&self, accepted: &[bool]) -> Vec<usize> {
        let is_redundant =
            |hunk: usize| self.included_in[hunk].iter().any(|other| accepted[*other]);
        (0..self.all.len()).filter(|hunk| accepted[*hunk] && !is_redundant(*hunk)).collect()
    }

    /// A side's hunks whose ranges intersect or border on a range of the base.
    pub(super) fn touching(&self, side: usize, range: &Range<usize>) -> Range<usize> {
        let own = &self.sides[side].hunks;
        let hunks = &self.all[own.clone()];
        let first = hunks.partition_point(|hunk| hunk.old.end < range.start);
        let end = hunks.partition_point(|hunk| hunk.old.start <= range.end);
        own.start + first..own.start + end
    }

    /// Each hunk, with each hunk of an older side that touches it.
    fn touching_pairs(&self) -> Vec<(usize, usize)> {
        let mut pairs = Vec::new();
        for (newer, hunk) in self.all.iter().enumerate() {
            for side in hunk.side + 1..self.sides.len() {
                pairs.extend(self.touching(side, &hunk.old).map(|older| (newer, older)));
            }
        }
        pairs
    }

    /// Records whether one of two touching hunks includes the other, and whether they clash.
    fn relate(&mut self, newer: usize, older: usize) {
        let a = &self.all[newer];
        let b = &self.all[older];
        let is_compatible = if self.includes(a, b) {
            self.included_in[older].push(newer);
            true
        } else if self.includes(b, a) {
            self.included_in[newer].push(older);
            true
        } else {
            let both_delete = a.is_deletion() && b.is_deletion();
            both_delete || !a.intersects(b)
        };

        if !is_compatible || self.disagree_on_move(a, b) {
            let newer_group = self.groups[newer];
            let older_group = self.groups[older];
            self.clashes[newer_group].push(older_group);
            self.clashes[older_group].push(newer_group);
        }
    }

    /// Whether `outer` makes the whole change of `inner`, and possibly more.
    fn includes(&self, outer: &Hunk, inner: &Hunk) -> bool {
        let covers = outer.old.start <= inner.old.start && inner.old.end <= outer.old.end;
        // Additional tokens could be edits of those that `inner` deletes. If `inner` turns `[a, b]` into `[x]` and `outer`
        // into `[x, y]`, then `y` may be a new wording of `b`.
        let may_revive = inner.new.len() < inner.old.len() && inner.new.len() < outer.new.len();
        if !covers || may_revive {
            return false;
        }

        // The tokens that `inner` adds must be a subsequence of those that `outer` adds.
        let mut from = outer.new.start;
        for &id in &self.sides[inner.side].version.ids[inner.new.clone()] {
            match self.sides[outer.side].next_added(id, from) {
                Some(index) if index < outer.new.end => from = index + 1,
                _ => return false,
            }
        }
        true
    }

    /// Whether both remove a token, and only one side moves it, or they move it to different places.
    fn disagree_on_move(&self, a: &Hunk, b: &Hunk) -> bool {
        let mut removed_by_both = a.old.start.max(b.old.start)..a.old.end.min(b.old.end);
        removed_by_both.any(|token| {
            let a_target = self.sides[a.side].moves.get(&token);
            let b_target = self.sides[b.side].moves.get(&token);
            match (a_target, b_target) {
                (None, None) => false,
                (Some(one), Some(other)) => !self.all[*one].touches(&self.all[*other]),
                _ => true,
            }
        })
    }
}

impl<'a> Side<'a> {
    fn new(base: &Numbered<'_>, version: Numbered<'a>, all: &[Hunk], hunks: Range<usize>) -> Self {
        // The base positions of the removed tokens, by ID.
        let mut removed: BTreeMap<usize, VecDeque<usize>> = BTreeMap::new();
        for token in all[hunks.clone()].iter().flat_map(|hunk| hunk.old.clone()) {
            removed.entry(base.ids[token]).or_default().push_back(token);
        }

        // Each added token is the move of the first equal removed one that is left.
        let mut moves = BTreeMap::new();
        let mut added = Vec::new();
        for hunk in hunks.clone() {
            for index in all[hunk].new.clone() {
                let id = version.ids[index];
                added.push(AddedToken { id, index });
                if let Some(source) = removed.get_mut(&id).and_then(VecDeque::pop_front) {
                    moves.insert(source, hunk);
                }
            }
        }
        added.sort_unstable();
        Self { version, hunks, moves, added }
    }

    /// The first index, from `from` on, at which the side adds a token with this ID.
    fn next_added(&self, id: usize, from: usize) -> Option<usize> {
        let position = self.added.partition_point(|token| *token < AddedToken { id, index: from });
        let found = self.added.get(position)?;
        (found.id == id).then_some(found.index)
    }
}

/// Adds a change as one hunk, or as a hunk for each token if it replaces tokens one for one.
fn push_hunks(all: &mut Vec<Hunk>, side: usize, (old, new): diff::Change) {
    if old.len() == new.len() {
        all.extend(old.zip(new).map(|(i, j)| Hunk { side, old: i..i + 1, new: j..j + 1 }));
    } else {
        all.push(Hunk { side, old, new });
    }
}

/// The hunks at the two ends of each move.
fn moves(all: &[Hunk], sides: &[Side<'_>]) -> impl Iterator<Item = (usize, usize)> {
    all.iter().enumerate().flat_map(|(source, hunk)| {
        sides[hunk.side].moves.range(hunk.old.clone()).map(move |(_, target)| (source, *target))
    })
}
