//! Chooses the whitespace between the sentences of a text that is merged at feature level 4. These rules never change.
//!
//! The sides are ordered from the newest. The tokens here are sentences, and the gaps are the whitespace between them.
//! A blank line is a *stronger* gap than a line break, which is stronger than a space.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fasti_base::mutation::{Mutation, is};

use crate::merge::hunks::{Hunk, Hunks, Placed};
use crate::merge::tokens::{Tokens, separates, strength};

/// The whitespace of one variant.
pub(super) struct Spacing<'h, 'a> {
    hunks: &'h Hunks<'a>,
    /// For each hunk, whether it survives in this variant.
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
        let line_break = self.line_break();
        let mut items: Vec<&str> = Vec::new();
        let mut gaps = Vec::new();
        // The strongest gap since the last kept token.
        let mut pending = None;
        for (position, token) in placed.iter().enumerate() {
            if position > 0 && !is(Mutation::JoinSentencesWithSpaces) {
                pending = strongest([pending, self.between(placed[position - 1], *token)]);
            }
            if dropped.contains(&position) {
                continue;
            }

            let preferred = pending.take();
            gaps.push(match items.last() {
                None => self.outer(|tokens| tokens.gaps[0]),
                Some(previous) => separating_gap(previous, preferred, line_break),
            });
            items.push(token.source(self.hunks).tokens.items[token.index]);
        }

        let trailing = if items.is_empty() {
            ""
        } else {
            self.outer(|tokens| tokens.gaps[tokens.items.len()])
        };
        gaps.push(trailing);
        Tokens { items, gaps, is_list: self.hunks.base.tokens.is_list }
    }

    /// CRLF if the base or a side has one, and LF otherwise.
    fn line_break(&self) -> &'static str {
        let versions = self.versions().chain([&self.hunks.base.tokens]);
        let has_crlf = versions.flat_map(|tokens| &tokens.gaps).any(|gap| gap.contains("\r\n"));
        if has_crlf { "\r\n" } else { "\n" }
    }

    /// Each side's tokens, newest first.
    fn versions(&self) -> impl Iterator<Item = &'h Tokens<'a>> {
        self.hunks.sides.iter().map(|side| &side.version.tokens)
    }

    /// The leading or trailing whitespace of the newest side that changed it.
    fn outer(&self, gap: impl Fn(&Tokens<'a>) -> &'a str) -> &'a str {
        let base = gap(&self.hunks.base.tokens);
        let mut gaps = self.versions().filter(|tokens| !tokens.items.is_empty()).map(gap);
        gaps.find(|gap| *gap != base).unwrap_or(base)
    }

    /// The gap between two neighbors in the variant. `None` if no version suggests one.
    fn between(&self, left: Placed, right: Placed) -> Option<&'a str> {
        let after_left = left.source(self.hunks).tokens.inner_gap(left.index + 1);
        let before_right = right.source(self.hunks).tokens.inner_gap(right.index);
        let are_in_one_hunk = left.hunk.is_some() && left.hunk == right.hunk;
        if are_in_one_hunk {
            return before_right;
        }

        let left = self.range(left);
        let right = self.range(right);
        let has_deletion_between = left.end < right.start;
        if has_deletion_between {
            // Prefer the gap that the deleting side left here. Otherwise keep the strongest, so that no paragraph break is lost.
            let left_by_deletion = self.deletions.get(&(left.end, right.start));
            if left_by_deletion.is_some() && !left.is_empty() && !right.is_empty() {
                return left_by_deletion.copied();
            }
            let inside = (left.end + 1..right.start).map(|at| self.hunks.base.tokens.inner_gap(at));
            return strongest([after_left].into_iter().chain(inside).chain([before_right]));
        }

        // An empty range is an insertion, which brings its own gap.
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
            let is_replacement = !hunk.is_insertion() && !hunk.is_deletion();
            is_replacement && [hunk.old.start, hunk.old.end].contains(&boundary)
        };
        let is_usable = |hunk: usize| self.accepted[hunk] && keeps_boundary(&self.hunks.all[hunk]);
        if !touching.clone().all(is_usable) {
            return None;
        }

        // In the side, the boundary has moved with the end of the last hunk before it.
        let side = &self.hunks.sides[side];
        let mut earlier = self.hunks.all[side.hunks.start..touching.end].iter();
        let index = match earlier.rfind(|hunk| hunk.old.end <= boundary) {
            Some(previous) => previous.new.end + boundary - previous.old.end,
            None => boundary,
        };
        side.version.tokens.inner_gap(index)
    }
}

/// The first gap that ends the previous sentence: the preferred one, a space, or a line break.
fn separating_gap<'a>(previous: &str, preferred: Option<&'a str>, line_break: &'a str) -> &'a str {
    let mut choices = preferred.into_iter().chain([" "]);
    choices.find(|gap| separates(previous, gap)).unwrap_or(line_break)
}

/// The last of the strongest gaps, because indentation belongs to the sentence after it.
fn strongest<'a>(gaps: impl IntoIterator<Item = Option<&'a str>>) -> Option<&'a str> {
    gaps.into_iter().flatten().max_by_key(|gap| strength(Some(gap)))
}
