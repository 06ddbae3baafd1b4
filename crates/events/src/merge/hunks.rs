//! The sides' changes as hunks, and which of them clash.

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
    pub(super) fn source<'h, 'a>(self, hunks: &'h Hunks<'a>) -> &'h Numbered<'a> {
        self.hunk.map_or(&hunks.base, |hunk| &hunks.sides[hunks.all[hunk].side].version)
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
    /// The ID and index of each token that it adds, sorted.
    added: Vec<(usize, usize)>,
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
    /// `None` beyond a limit.
    pub(super) fn new(base: Tokens<'a>, versions: Vec<Tokens<'a>>) -> Option<Self> {
        let mut dictionary = BTreeMap::new();
        let base = Numbered::new(base, &mut dictionary);
        let (mut all, mut sides) = (Vec::new(), Vec::new());
        for (side, version) in versions.into_iter().enumerate() {
            let (version, first) = (Numbered::new(version, &mut dictionary), all.len());
            for (old, new) in diff::changes(&base, &version)? {
                if old.len() == new.len() {
                    all.extend(old.zip(new).map(|(i, j)| Hunk {
                        side,
                        old: i..i + 1,
                        new: j..j + 1,
                    }));
                } else {
                    all.push(Hunk { side, old, new });
                }
            }
            if all.len() > HUNKS_MAX {
                return None;
            }
            sides.push(Side::new(&base, version, &all, first..all.len()));
        }
        let (groups, none) = (groups(all.len(), moves(&all, &sides)), vec![Vec::new(); all.len()]);
        let (id_count, clashes, included_in) = (dictionary.len(), none.clone(), none);
        let mut hunks = Self { base, sides, all, id_count, groups, clashes, included_in };
        for (newer, older) in hunks.touching_pairs() {
            hunks.relate(newer, older);
        }
        Some(hunks)
    }

    /// For each hunk, whether it survives if `winner` wins its clashes and the newer side wins the others.
    pub(super) fn accepted(&self, winner: usize) -> Vec<bool> {
        let mut accepted = vec![false; self.all.len()];
        for hunk in self.sides[winner].hunks.clone().chain(0..self.all.len()) {
            accepted[hunk] = match self.groups[hunk] {
                group if group == hunk => !self.clashes[group].iter().any(|other| accepted[*other]),
                group => accepted[group],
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
        own.start + hunks.partition_point(|hunk| hunk.old.end < range.start)
            ..own.start + hunks.partition_point(|hunk| hunk.old.start <= range.end)
    }

    fn touching_pairs(&self) -> Vec<(usize, usize)> {
        let mut pairs = Vec::new();
        for (newer, hunk) in self.all.iter().enumerate() {
            for side in hunk.side + 1..self.sides.len() {
                pairs.extend(self.touching(side, &hunk.old).map(|older| (newer, older)));
            }
        }
        pairs
    }

    fn relate(&mut self, newer: usize, older: usize) {
        let (a, b) = (&self.all[newer], &self.all[older]);
        let is_compatible = if self.includes(a, b) {
            self.included_in[older].push(newer);
            true
        } else if self.includes(b, a) {
            self.included_in[newer].push(older);
            true
        } else {
            !a.intersects(b) || a.is_deletion() && b.is_deletion()
        };
        if !is_compatible || self.disagree_on_move(a, b) {
            let (a, b) = (self.groups[newer], self.groups[older]);
            self.clashes[a].push(b);
            self.clashes[b].push(a);
        }
    }

    /// Whether `outer` makes the whole change of `inner`, and possibly more.
    fn includes(&self, outer: &Hunk, inner: &Hunk) -> bool {
        let covers = outer.old.start <= inner.old.start && inner.old.end <= outer.old.end;
        // Additional tokens could be edits of those that `inner` deletes.
        let may_revive = inner.new.len() < inner.old.len() && inner.new.len() < outer.new.len();
        if !covers || may_revive {
            return false;
        }
        let added = &self.sides[outer.side].added;
        let mut ids = self.sides[inner.side].version.ids[inner.new.clone()].iter();
        let after_match = |from: usize, id: &usize| {
            let (found, index) = added.get(added.partition_point(|token| *token < (*id, from)))?;
            (found == id && *index < outer.new.end).then_some(index + 1)
        };
        ids.try_fold(outer.new.start, after_match).is_some()
    }

    /// Whether both remove a token, and only one side moves it, or they move it to different places.
    fn disagree_on_move(&self, a: &Hunk, b: &Hunk) -> bool {
        (a.old.start.max(b.old.start)..a.old.end.min(b.old.end)).any(|token| {
            match [a, b].map(|hunk| self.sides[hunk.side].moves.get(&token)) {
                [None, None] => false,
                [Some(one), Some(other)] => !self.all[*one].touches(&self.all[*other]),
                _ => true,
            }
        })
    }
}

impl<'a> Side<'a> {
    fn new(base: &Numbered<'_>, version: Numbered<'a>, all: &[Hunk], hunks: Range<usize>) -> Self {
        let mut removed: BTreeMap<usize, VecDeque<usize>> = BTreeMap::new();
        for token in all[hunks.clone()].iter().flat_map(|hunk| hunk.old.clone()) {
            removed.entry(base.ids[token]).or_default().push_back(token);
        }
        let (mut moves, mut added) = (BTreeMap::new(), Vec::new());
        for hunk in hunks.clone() {
            for index in all[hunk].new.clone() {
                let id = version.ids[index];
                added.push((id, index));
                let source = removed.get_mut(&id).and_then(VecDeque::pop_front);
                moves.extend(source.map(|token| (token, hunk)));
            }
        }
        added.sort_unstable();
        Self { version, hunks, moves, added }
    }
}

/// The hunks at the two ends of each move.
fn moves(all: &[Hunk], sides: &[Side<'_>]) -> impl Iterator<Item = (usize, usize)> {
    all.iter().enumerate().flat_map(|(source, hunk)| {
        sides[hunk.side].moves.range(hunk.old.clone()).map(move |(_, target)| (source, *target))
    })
}
