//! Chooses the whitespace between the sentences of a merged text.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::merge::hunks::{Hunk, Hunks, Placed};
use crate::merge::tokens::{Tokens, separates, strength};

/// The whitespace of one variant.
pub(super) struct Spacing<'h, 'a> {
    hunks: &'h Hunks<'a>,
    accepted: &'h [bool],
    /// The gap that each deletion leaves in its side, by the start and end of its range.
    deletions: BTreeMap<(usize, usize), &'a str>,
}

impl<'h, 'a> Spacing<'h, 'a> {
    pub(super) fn new(hunks: &'h Hunks<'a>, accepted: &'h [bool], applied: &[usize]) -> Self {
        let deletions =
            applied.iter().map(|hunk| &hunks.all[*hunk]).filter(|hunk| hunk.is_deletion());
        let deletions = deletions.filter_map(|hunk| {
            let gap = hunks.sides[hunk.side].version.tokens.inner_gap(hunk.new.start)?;
            Some(((hunk.old.start, hunk.old.end), gap))
        });
        Self { hunks, accepted, deletions: deletions.collect() }
    }

    /// The tokens with their whitespace, except those at the dropped positions.
    pub(super) fn join(&self, placed: &[Placed], dropped: &BTreeSet<usize>) -> Tokens<'a> {
        let base = &self.hunks.base.tokens;
        let has_crlf = self
            .versions()
            .chain([base])
            .flat_map(|tokens| &tokens.gaps)
            .any(|gap| gap.contains("\r\n"));
        let line_break = if has_crlf { "\r\n" } else { "\n" };
        let (mut items, mut gaps) = (Vec::<&str>::new(), Vec::new());
        let mut pending = None;
        for (position, token) in placed.iter().enumerate() {
            let gap =
                position.checked_sub(1).and_then(|previous| self.between(placed[previous], *token));
            pending = strongest([pending, gap]);
            if dropped.contains(&position) {
                continue;
            }
            gaps.push(match (items.last(), pending.take()) {
                (None, _) => self.outer(|tokens| tokens.gaps[0]),
                (Some(previous), gap) => {
                    let mut choices = gap.into_iter().chain([" "]);
                    choices.find(|gap| separates(previous, gap)).unwrap_or(line_break)
                }
            });
            items.push(token.source(self.hunks).tokens.items[token.index]);
        }
        gaps.push(if items.is_empty() {
            ""
        } else {
            self.outer(|tokens| tokens.gaps[tokens.items.len()])
        });
        Tokens { items, gaps, is_list: base.is_list }
    }

    fn versions(&self) -> impl Iterator<Item = &'h Tokens<'a>> {
        self.hunks.sides.iter().map(|side| &side.version.tokens)
    }

    /// The leading or trailing whitespace of the newest side that changed it.
    fn outer(&self, gap: impl Fn(&Tokens<'a>) -> &'a str) -> &'a str {
        let base = gap(&self.hunks.base.tokens);
        let mut gaps = self.versions().filter(|tokens| !tokens.items.is_empty()).map(gap);
        gaps.find(|gap| *gap != base).unwrap_or(base)
    }

    fn between(&self, left: Placed, right: Placed) -> Option<&'a str> {
        let after_left = left.source(self.hunks).tokens.inner_gap(left.index + 1);
        let before_right = right.source(self.hunks).tokens.inner_gap(right.index);
        if left.hunk.is_some() && left.hunk == right.hunk {
            return before_right;
        }
        let (left, right) = (self.range(left), self.range(right));
        if left.end < right.start {
            let exact = self.deletions.get(&(left.end, right.start));
            if exact.is_some() && !left.is_empty() && !right.is_empty() {
                return exact.copied();
            }
            let inside = (left.end + 1..right.start).map(|at| self.hunks.base.tokens.inner_gap(at));
            return strongest([after_left].into_iter().chain(inside).chain([before_right]));
        }
        match (left.is_empty(), right.is_empty()) {
            // Each of two insertions has a copy of the gap that they split, and one copy is enough.
            (true, true) => {
                [before_right, after_left].into_iter().min_by_key(|gap| strength(*gap))?
            }
            (true, false) => after_left,
            (false, true) => before_right,
            (false, false) => self.at_boundary(right.start),
        }
    }

    /// The part of the base that a token stands for, which is empty for an insertion.
    fn range(&self, token: Placed) -> Range<usize> {
        token.hunk.map_or(token.index..token.index + 1, |hunk| self.hunks.all[hunk].old.clone())
    }

    /// The gap before a base token, from the newest side that changed it.
    fn at_boundary(&self, boundary: usize) -> Option<&'a str> {
        let base = self.hunks.base.tokens.inner_gap(boundary)?;
        let mut gaps = (0..self.hunks.sides.len()).filter_map(|side| self.in_side(side, boundary));
        Some(gaps.find(|gap| *gap != base).unwrap_or(base))
    }

    /// A side's gap at a boundary of the base. `None` if the gap belongs to an insertion, a deletion or a hunk that lost.
    fn in_side(&self, side: usize, boundary: usize) -> Option<&'a str> {
        let touching = self.hunks.touching(side, &(boundary..boundary));
        let keeps_boundary = |hunk: &Hunk| {
            !hunk.is_insertion()
                && !hunk.is_deletion()
                && [hunk.old.start, hunk.old.end].contains(&boundary)
        };
        if !touching
            .clone()
            .all(|hunk| self.accepted[hunk] && keeps_boundary(&self.hunks.all[hunk]))
        {
            return None;
        }
        let side = &self.hunks.sides[side];
        let mut earlier = self.hunks.all[side.hunks.start..touching.end].iter();
        let previous = earlier.rfind(|hunk| hunk.old.end <= boundary);
        side.version
            .tokens
            .inner_gap(previous.map_or(boundary, |hunk| hunk.new.end + boundary - hunk.old.end))
    }
}

/// The last of the strongest gaps, because indentation belongs to the sentence after it.
fn strongest<'a>(gaps: impl IntoIterator<Item = Option<&'a str>>) -> Option<&'a str> {
    gaps.into_iter().flatten().max_by_key(|gap| strength(Some(gap)))
}
