//! Decides which sides' hunks exclude each other.

use std::collections::BTreeSet;

use super::hunks::Hunk;
use super::moves;
use super::similarity::{LONG_WORDS, Overlaps, SIMILAR, Words};
use super::units::{Dictionary, Rank, Unit};
use crate::merge::groups::groups;

/// The similarity, in percent, from which even short additions are two wordings of one.
const NEARLY_EQUAL: usize = 75;

/// The clashes among all sides' hunks.
pub(super) struct Clashes<'a> {
    hunks: &'a [Hunk<'a>],
    /// Each hunk's group. Hunks that touch and the ends of a move share one, in which a side wins or loses as a whole.
    groups: Vec<usize>,
    /// A group, and two sides that clash in it.
    pairs: BTreeSet<(usize, usize, usize)>,
}

impl<'a> Clashes<'a> {
    /// The hunks are [sorted](super::hunks::sort). `merge_cleanly` tries two edits of one unit.
    pub(super) fn new(
        dictionary: &Dictionary,
        base: &[Unit<'_>],
        hunks: &'a [Hunk<'a>],
        mut merge_cleanly: impl FnMut(&[Hunk<'a>]) -> bool,
    ) -> Option<Self> {
        let touching = touching(hunks);
        let mut contacts = touching.clone();
        contacts.retain(|(a, b)| hunks[*a].side != hunks[*b].side);
        let mut moves = Vec::new();
        let sides = contacts.iter().flat_map(|(a, b)| [hunks[*a].side, hunks[*b].side]);
        for side in BTreeSet::from_iter(sides) {
            moves.extend(moves::find(dictionary, hunks, side)?);
        }
        let groups = groups(hunks.len(), touching.iter().chain(&moves).copied());
        let authors = Authors::new(hunks, &contacts, &moves);
        let restructured = hunks.iter().zip(&groups).filter(|(hunk, _)| !hunk.is_edit());
        let restructured = BTreeSet::from_iter(restructured.map(|(_, group)| *group));

        let mut pairs = BTreeSet::new();
        for (a, b) in contacts {
            let (first, second, group) = (hunks[a], hunks[b], groups[a]);
            let is_compatible = if authors.disturbs_move(a, b) || authors.disturbs_move(b, a) {
                false
            } else if authors.also_made(a, b) || authors.also_made(b, a) {
                true
            } else if first.is_edit() && second.is_edit() {
                // Among edits alone, the clash stays within the unit.
                !restructured.contains(&group) || merge_cleanly(&[first, second])
            } else {
                are_compatible(dictionary, base, &first, &second)
            };
            if !is_compatible {
                pairs.extend([(group, first.side, second.side), (group, second.side, first.side)]);
            }
        }
        Some(Self { hunks, groups, pairs })
    }

    /// The hunks that remain if `winner` wins its clashes and the newer side wins the others.
    pub(super) fn accepted(&self, winner: usize) -> Vec<Hunk<'a>> {
        let mut pairs = Vec::from_iter(self.pairs.iter().copied());
        pairs.sort_by_key(|(_, side, _)| (*side != winner, *side));
        let mut losers = BTreeSet::new();
        for (group, side, other) in pairs {
            if !losers.contains(&(group, side)) {
                losers.insert((group, other));
            }
        }
        let all = self.hunks.iter().zip(&self.groups);
        all.filter(|(hunk, group)| !losers.contains(&(**group, hunk.side)))
            .map(|(hunk, _)| *hunk)
            .collect()
    }
}

/// The sides that made each change, with a bit for each side.
struct Authors<'a> {
    hunks: &'a [Hunk<'a>],
    of_hunk: Vec<u32>,
    /// For each hunk, the sides that made both ends of all its moves.
    of_moves: Vec<u32>,
}

impl<'a> Authors<'a> {
    fn new(hunks: &'a [Hunk<'a>], contacts: &[(usize, usize)], moves: &[(usize, usize)]) -> Self {
        let mut of_hunk = Vec::from_iter(hunks.iter().map(|hunk| 1 << hunk.side));
        for &(a, b) in contacts.iter().filter(|(a, b)| hunks[*a].is_identical(&hunks[*b])) {
            of_hunk[a] |= 1 << hunks[b].side;
            of_hunk[b] |= 1 << hunks[a].side;
        }
        let mut of_moves = vec![u32::MAX; hunks.len()];
        for &(from, to) in moves {
            let both = of_hunk[from] & of_hunk[to];
            of_moves[from] &= both;
            of_moves[to] &= both;
        }
        Self { hunks, of_hunk, of_moves }
    }

    /// Whether the side of `hunk` also made the other change.
    fn also_made(&self, hunk: usize, other: usize) -> bool {
        self.of_hunk[other] & (1 << self.hunks[hunk].side) != 0
    }

    /// Whether a hunk changes or extends a touching end of a move that its own side did not make.
    fn disturbs_move(&self, hunk: usize, end: usize) -> bool {
        let hunk = &self.hunks[hunk];
        self.of_moves[end] & (1 << hunk.side) == 0
            && (hunk.is_insertion() || hunk.overlaps(&self.hunks[end]))
    }
}

/// The pairs of hunks with no unit between them, except for edits of neighboring units.
fn touching(hunks: &[Hunk<'_>]) -> Vec<(usize, usize)> {
    let mut pairs = Vec::new();
    for (a, first) in hunks.iter().enumerate() {
        let near = (a + 1..hunks.len()).take_while(|b| hunks[*b].start <= first.end());
        let touches = |second: &Hunk<'_>| {
            second.start < first.end() || !(first.is_edit() && second.is_edit())
        };
        pairs.extend(near.filter(|b| touches(&hunks[*b])).map(|b| (a, b)));
    }
    pairs
}

/// Whether two touching hunks can both apply. They are in the order of the result, and not both edits.
fn are_compatible<'a>(
    dictionary: &Dictionary,
    base: &[Unit<'_>],
    first: &Hunk<'a>,
    second: &Hunk<'a>,
) -> bool {
    if first.includes(second) || second.includes(first) {
        return true;
    }
    let fit_together = match (first.is_insertion(), second.is_insertion()) {
        _ if first.overlaps(second) => false,
        (true, true) => is_self_contained(base, first) && is_self_contained(base, second),
        (true, false) => keeps_outline(second),
        (false, true) => first.is_edit() || can_follow(first, &second.new[0]),
        (false, false) => true,
    };
    fit_together
        && !add_same_sentence(dictionary, first, second)
        && (first.is_edit() || second.is_edit() || !are_rivals(dictionary, first, second))
}

/// Whether an insertion needs no place in a numbering, stays under its parent, and takes no following unit under it.
fn is_self_contained(base: &[Unit<'_>], insertion: &Hunk<'_>) -> bool {
    let (first, depth) = (&insertion.new[0], insertion.new[0].depth());
    first.mark.label.is_none()
        && insertion.new.iter().all(|unit| unit.depth() >= depth)
        && base.get(insertion.start).is_none_or(|next| next.depth() <= depth)
}

/// Whether a hunk only deletes, or replaces units one for one. Any other may hide an insertion.
fn keeps_outline(hunk: &Hunk<'_>) -> bool {
    [0, hunk.old.len()].contains(&hunk.new.len())
}

/// Whether an inserted unit is independent of the deleted or replaced units before it.
fn can_follow(replaced: &Hunk<'_>, inserted: &Unit<'_>) -> bool {
    let depth = inserted.depth();
    let is_peer = replaced.old.iter().chain(replaced.new).all(|unit| depth <= unit.depth());
    // Prose may refer to the unit before it. An item or a heading does not.
    let is_independent = match depth.rank {
        Rank::Prose => replaced.old.len() == replaced.new.len() && inserted.gap.line_breaks != 1,
        _ => keeps_outline(replaced),
    };
    is_peer && is_independent
}

fn add_same_sentence(dictionary: &Dictionary, first: &Hunk<'_>, second: &Hunk<'_>) -> bool {
    let [ours, theirs] = [first, second]
        .map(|hunk| &dictionary.sentence_set(hunk.new) - &dictionary.sentence_set(hunk.old));
    !ours.is_disjoint(&theirs)
}

/// Whether two hunks may add two wordings of one sentence: a similar one that is long, or differs little, or has
/// more words or other numbers.
fn are_rivals(dictionary: &Dictionary, first: &Hunk<'_>, second: &Hunk<'_>) -> bool {
    let words = [first, second].map(|hunk| {
        Vec::from_iter(dictionary.sentences(hunk.new).iter().map(|unit| Words::of(&unit.text)))
    });
    let numbers = words.each_ref().map(|all| Vec::from_iter(all.iter().map(Words::numbers)));
    let [Some(words), Some(numbers)] = [&words, &numbers].map(|[a, b]| Overlaps::new(a, b)) else {
        return true;
    };
    words.pairs().filter(|(i, j)| words.similarity(*i, *j) >= SIMILAR).any(|(i, j)| {
        let enough = if numbers.containment(i, j) < 100 { 2 } else { LONG_WORDS };
        words.containment(i, j) == 100
            || words.similarity(i, j) >= NEARLY_EQUAL
            || words.common(i, j) >= enough
    })
}
