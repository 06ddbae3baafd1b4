//! Checks that a merge does not combine one side's replacement of a text with another side's change to the old text. It
//! applies from level 6 on, to each scope (see `scopes`).
//!
//! For example, one side replaces "Staff must submit all claims." with "Staff must report all gifts.", while another adds
//! "Attach the ticket." The common words make the replacement look like an edit, but the addition belongs to the old rule.
//!
//! A new amount or date does not change a rule's subject, so numbers do not count as words in this file.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::AddAssign;

use super::headings;
use super::hunks::Hunk;
use super::losses::{Loss, Passages};
use super::scopes::{Scope, Scopes};
use super::similarity::Words;
use super::units::{Dictionary, Unit};

/// The scopes that each side replaces.
pub(super) struct Replacements<'a> {
    dictionary: &'a Dictionary,
    scopes: Scopes<'a>,
    /// In the order of the sides.
    replaced: Vec<BTreeMap<Scope, Extent>>,
}

/// How much of a scope a side replaces.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Extent {
    Half,
    /// More than half of its content, or its first unit or title.
    Most,
}

/// The number of words that hunks remove and add.
#[derive(Clone, Copy, Default)]
struct WordChanges {
    removed: usize,
    added: usize,
}

impl<'a> Replacements<'a> {
    /// `hunks` has the sorted hunks of all sides.
    pub(super) fn new(
        dictionary: &'a Dictionary,
        base: &'a [Unit<'a>],
        hunks: &[Hunk<'a>],
        side_count: usize,
    ) -> Self {
        let scopes = Scopes::new(base);
        let passages = Passages::new(dictionary, base);

        let mut by_side = vec![Vec::new(); side_count];
        for hunk in without_unanimous(hunks, side_count) {
            by_side[hunk.side].push(hunk);
        }
        let replaced =
            by_side.iter().map(|own| replaced_scopes(dictionary, &scopes, &passages, own));
        Self { dictionary, replaced: replaced.collect(), scopes }
    }

    /// False if a variant's hunks combine a side's replacement of a scope with another side's change in it.
    pub(super) fn allows(&self, accepted: &[Hunk<'a>]) -> bool {
        let mut by_scope: BTreeMap<Scope, Vec<Hunk<'a>>> = BTreeMap::new();
        for hunk in without_unanimous(accepted, self.replaced.len()) {
            for scope in self.scopes.of_hunk(&hunk) {
                by_scope.entry(scope).or_default().push(hunk);
            }
        }

        by_scope.into_iter().all(|(scope, hunks)| {
            let has_one_author = hunks.iter().all(|hunk| hunk.side == hunks[0].side);
            // Edits of one block are checked when they merge by sentence, and edits of one sentence never combine.
            let has_one_place =
                hunks.iter().all(|hunk| !hunk.is_insertion() && hunk.has_same_range(&hunks[0]));
            has_one_author || has_one_place || self.can_combine(scope, &hunks)
        })
    }

    /// Whether several sides' hunks in a scope may all apply.
    fn can_combine(&self, scope: Scope, hunks: &[Hunk<'_>]) -> bool {
        let count = |units: &[Unit<'_>]| self.dictionary.sentences(units).len();
        let adds_sentence = |hunk: &Hunk<'_>| count(hunk.new) > count(hunk.old);

        match hunks.iter().filter_map(|hunk| self.replaced[hunk.side].get(&scope)).max() {
            None => true,
            // Two sides may each rewrite one of two sentences. But a third sentence could belong to either.
            Some(Extent::Half) => !hunks.iter().any(adds_sentence),
            Some(Extent::Most) => false,
        }
    }
}

impl Extent {
    /// `None` if a side keeps more than it loses.
    fn of(loss: Loss) -> Option<Self> {
        match loss.lost.cmp(&loss.kept) {
            Ordering::Greater => Some(Self::Most),
            Ordering::Equal if loss.lost > 0 => Some(Self::Half),
            _ => None,
        }
    }
}

impl WordChanges {
    fn of(hunk: &Hunk<'_>) -> Self {
        let old = all_words(hunk.old);
        let new = all_words(hunk.new);
        Self { removed: old.without(&new).len(), added: new.without(&old).len() }
    }

    /// False for a deletion, and for the correction of a single word.
    fn is_rewrite(self) -> bool {
        self.removed > 1 && self.added > 0
    }
}

impl AddAssign for WordChanges {
    fn add_assign(&mut self, other: Self) {
        self.removed += other.removed;
        self.added += other.added;
    }
}

/// The scopes that one side's hunks replace: those whose first unit they replace, or whose content they rewrite.
fn replaced_scopes(
    dictionary: &Dictionary,
    scopes: &Scopes<'_>,
    passages: &Passages,
    hunks: &[Hunk<'_>],
) -> BTreeMap<Scope, Extent> {
    let losses = passages.losses(dictionary, hunks);

    let mut replaced = BTreeMap::new();
    let mut changes: BTreeMap<Scope, WordChanges> = BTreeMap::new();
    for hunk in hunks {
        if scopes.gets_title(hunk) {
            replaced.insert(Scope::WholeText, Extent::Most);
        }

        let change = WordChanges::of(hunk);
        for scope in scopes.of_hunk(hunk) {
            *changes.entry(scope).or_default() += change;
        }

        let new_names: BTreeSet<_> =
            hunk.new.iter().map(|unit| headings::name(dictionary, unit)).collect();
        for (position, unit) in (hunk.start..).zip(hunk.old) {
            let is_replaced = if scopes.is_heading(position) {
                // One word is enough to turn "Allowed" into "Not allowed".
                !new_names.contains(&headings::name(dictionary, unit))
            } else {
                Extent::of(losses[position]) == Some(Extent::Most) && change.is_rewrite()
            };
            if is_replaced {
                replaced.insert(Scope::Unit(position), Extent::Most);
            }
        }
    }

    changes.retain(|_, change| change.is_rewrite());
    for (scope, loss) in losses_by_scope(scopes, &losses) {
        if changes.contains_key(&scope)
            && let Some(extent) = Extent::of(loss)
        {
            replaced.entry(scope).or_insert(extent);
        }
    }
    replaced
}

/// Sums the losses of the base's units.
fn losses_by_scope(scopes: &Scopes<'_>, losses: &[Loss]) -> BTreeMap<Scope, Loss> {
    let mut sums: BTreeMap<Scope, Loss> = BTreeMap::new();
    for (position, loss) in losses.iter().enumerate() {
        for scope in scopes.of_content(position) {
            let sum = sums.entry(scope).or_default();
            sum.lost += loss.lost;
            sum.kept += loss.kept;
        }
    }
    sums
}

/// Sorted hunks, except for the changes that every side made.
fn without_unanimous<'a>(hunks: &[Hunk<'a>], side_count: usize) -> impl Iterator<Item = Hunk<'a>> {
    let is_unanimous = move |place: &[Hunk<'a>]| {
        place.len() == side_count && place.iter().all(|hunk| hunk.is_identical(&place[0]))
    };
    let places = hunks.chunk_by(Hunk::has_same_range);
    places.filter(move |place| !is_unanimous(place)).flatten().copied()
}

fn all_words(units: &[Unit<'_>]) -> Words {
    let texts: Vec<&str> = units.iter().map(|unit| &*unit.text).collect();
    Words::of(&texts.join(" ")).without_numbers()
}
