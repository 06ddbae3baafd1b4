//! Decides which of the concurrent changes to a text clash.
//!
//! The sides are numbered from the newest. In this file, an edit is a hunk that changes a single unit. Only hunks that
//! *touch*, with no unit between them, can clash. If one hunk of a side removes a sentence that another adds, the two form a
//! move (see `moves`).
//!
//! For example, one side deletes a list item, and another rewords it: they clash. If each adds a different item at the end of
//! the list, their hunks touch but both apply.
//!
//! "Clashes" in `docs/reference/text-merge.md` has these rules as a table. They are part of the protocol.
//!
//! Units nest like an outline. A unit's depth follows from its indentation and its kind, and it can have a label such as
//! `2.`.

use std::collections::BTreeSet;

use super::hunks::Hunk;
use super::moves;
use super::similarity::{LONG_WORDS, Overlaps, SIMILAR, Words};
use super::units::{Dictionary, Rank, Unit};
use crate::merge::groups::groups;

/// The similarity, in percent, from which even short additions are two wordings of one.
const NEARLY_EQUAL: usize = 75;

/// Two indexes into the list of all hunks.
type Pair = (usize, usize);

/// The clashes among all sides' hunks.
pub(super) struct Clashes<'a> {
    hunks: &'a [Hunk<'a>],
    /// Each hunk's group. Hunks that touch and the ends of a move share one, in which a side wins or loses as a whole.
    groups: Vec<usize>,
    /// Each clash is listed twice, once from each side.
    clashes: BTreeSet<Clash>,
}

/// Two sides that cannot both be accepted in a group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Clash {
    group: usize,
    side: usize,
    opponent: usize,
}

impl<'a> Clashes<'a> {
    /// Finds the clashes among hunks that are [sorted](super::hunks::sort). `merge_cleanly` tells whether two edits of one
    /// unit merge by sentence. `None` if a side changes too many sentences to search for moves.
    pub(super) fn new(
        dictionary: &Dictionary,
        base: &[Unit<'_>],
        hunks: &'a [Hunk<'a>],
        mut merge_cleanly: impl FnMut(&[Hunk<'a>]) -> bool,
    ) -> Option<Self> {
        let touching = touching(hunks);
        // A contact is a touch between different sides.
        let mut contacts = touching.clone();
        contacts.retain(|(a, b)| hunks[*a].side != hunks[*b].side);
        let moves = find_moves(dictionary, hunks, &contacts)?;
        let groups = groups(hunks.len(), touching.iter().chain(&moves).copied());
        let authors = Authors::new(hunks, &contacts, &moves);

        // The groups in which units are added or removed, and not only edited.
        let restructured = hunks.iter().zip(&groups).filter(|(hunk, _)| !hunk.is_edit());
        let restructured = BTreeSet::from_iter(restructured.map(|(_, group)| *group));

        let mut clashes = BTreeSet::new();
        for (a, b) in contacts {
            let first = hunks[a];
            let second = hunks[b];
            let group = groups[a];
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
                clashes.insert(Clash { group, side: first.side, opponent: second.side });
                clashes.insert(Clash { group, side: second.side, opponent: first.side });
            }
        }
        Some(Self { hunks, groups, clashes })
    }

    /// The hunks that remain if `winner` wins its clashes and the newer side wins the others.
    pub(super) fn accepted(&self, winner: usize) -> Vec<Hunk<'a>> {
        let mut by_priority = Vec::from_iter(self.clashes.iter().copied());
        by_priority.sort_by_key(|clash| (clash.side != winner, clash.side));

        // A side that has lost in a group excludes no other side there.
        let mut losers = BTreeSet::new();
        for Clash { group, side, opponent } in by_priority {
            if !losers.contains(&(group, side)) {
                losers.insert((group, opponent));
            }
        }

        let grouped = self.hunks.iter().zip(&self.groups);
        let accepted = grouped.filter(|(hunk, group)| !losers.contains(&(**group, hunk.side)));
        accepted.map(|(hunk, _)| *hunk).collect()
    }
}

/// The sides that made each change, with a bit for each side.
struct Authors<'a> {
    hunks: &'a [Hunk<'a>],
    /// For each hunk, its own side and those with an identical hunk.
    of_hunk: Vec<u32>,
    /// For each hunk, the sides that made both ends of all its moves. All bits are set if it is no end of a move.
    of_moves: Vec<u32>,
}

impl<'a> Authors<'a> {
    fn new(hunks: &'a [Hunk<'a>], contacts: &[Pair], moves: &[Pair]) -> Self {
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
        let also_made_move = self.of_moves[end] & (1 << hunk.side) != 0;
        if also_made_move {
            return false;
        }
        hunk.is_insertion() || hunk.overlaps(&self.hunks[end])
    }
}

/// The pairs of hunks with no unit between them, except for edits of neighboring units.
fn touching(hunks: &[Hunk<'_>]) -> Vec<Pair> {
    let mut pairs = Vec::new();
    for (a, first) in hunks.iter().enumerate() {
        for (b, second) in hunks.iter().enumerate().skip(a + 1) {
            // The hunks are sorted by their start.
            if second.start > first.end() {
                break;
            }
            let are_neighboring_edits =
                second.start == first.end() && first.is_edit() && second.is_edit();
            if !are_neighboring_edits {
                pairs.push((a, b));
            }
        }
    }
    pairs
}

/// The moves of the sides that have a contact. `None` if a side changes too many sentences to compare them.
fn find_moves(dictionary: &Dictionary, hunks: &[Hunk<'_>], contacts: &[Pair]) -> Option<Vec<Pair>> {
    let sides = contacts.iter().flat_map(|(a, b)| [hunks[*a].side, hunks[*b].side]);
    let mut found = Vec::new();
    for side in BTreeSet::from_iter(sides) {
        found.extend(moves::find(dictionary, hunks, side)?);
    }
    Some(found)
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
    if first.overlaps(second) {
        return false;
    }

    let fit_together = match (first.is_insertion(), second.is_insertion()) {
        // Two insertions at one place.
        (true, true) => is_self_contained(base, first) && is_self_contained(base, second),
        // An insertion before changed units.
        (true, false) => keeps_outline(second),
        // An insertion after changed units.
        (false, true) => first.is_edit() || can_follow(first, &second.new[0]),
        (false, false) => true,
    };
    if !fit_together || add_same_sentence(dictionary, first, second) {
        return false;
    }

    first.is_edit() || second.is_edit() || !are_rivals(dictionary, first, second)
}

/// Whether an insertion needs no place in a numbering, stays under its parent, and takes no following unit under it.
fn is_self_contained(base: &[Unit<'_>], insertion: &Hunk<'_>) -> bool {
    let first = &insertion.new[0];
    let depth = first.depth();
    let is_numbered = first.prefix.label.is_some();
    let leaves_parent = insertion.new.iter().any(|unit| unit.depth() < depth);
    let adopts_next = base.get(insertion.start).is_some_and(|next| next.depth() > depth);
    !is_numbered && !leaves_parent && !adopts_next
}

/// Whether a hunk only deletes, or replaces units one for one. Any other may hide an insertion.
fn keeps_outline(hunk: &Hunk<'_>) -> bool {
    hunk.new.is_empty() || hunk.new.len() == hunk.old.len()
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

/// Whether both hunks add a sentence with the same wording, which the result would then have twice.
fn add_same_sentence(dictionary: &Dictionary, first: &Hunk<'_>, second: &Hunk<'_>) -> bool {
    let added =
        |hunk: &Hunk<'_>| &dictionary.sentence_set(hunk.new) - &dictionary.sentence_set(hunk.old);
    !added(first).is_disjoint(&added(second))
}

/// Whether two hunks may add two wordings of one sentence, such as "Pay 100 dollars." and "Pay 200 dollars."
///
/// True if they have too many sentences to compare them.
fn are_rivals(dictionary: &Dictionary, first: &Hunk<'_>, second: &Hunk<'_>) -> bool {
    let first_words = words_by_sentence(dictionary, first);
    let second_words = words_by_sentence(dictionary, second);
    let Some(words) = Overlaps::new(&first_words, &second_words) else { return true };

    let first_numbers = Vec::from_iter(first_words.iter().map(Words::numbers));
    let second_numbers = Vec::from_iter(second_words.iter().map(Words::numbers));
    let Some(numbers) = Overlaps::new(&first_numbers, &second_numbers) else { return true };

    let mut similar = words.pairs().filter(|(i, j)| words.similarity(*i, *j) >= SIMILAR);
    similar.any(|(i, j)| {
        let one_extends_other = words.containment(i, j) == 100;
        let are_nearly_equal = words.similarity(i, j) >= NEARLY_EQUAL;
        let numbers_differ = numbers.containment(i, j) < 100;
        let enough_words = if numbers_differ { 2 } else { LONG_WORDS };
        one_extends_other || are_nearly_equal || words.common(i, j) >= enough_words
    })
}

/// The words of each sentence in a hunk's new units.
fn words_by_sentence(dictionary: &Dictionary, hunk: &Hunk<'_>) -> Vec<Words> {
    dictionary.sentences(hunk.new).iter().map(|sentence| Words::of(&sentence.text)).collect()
}
