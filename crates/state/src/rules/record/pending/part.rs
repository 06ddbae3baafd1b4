//! Finds the edits behind the pending change to one part of a policy.
//!
//! - A part has a key, such as `budget` or `2027-07-01/budget`.
//! - All the parts of one amendment or list form a group, and any other part is a group by itself. A group's edits are merged
//!   together.
//! - An edit that resolves a conflict by choosing one of its values makes no one an author.
//!
//! A decision reviews the edits before it only if it contains or reverts them. Suppose that Dana changes the budget and Maria
//! changes the title. If only the title is approved, Dana's edit is *left over*: it precedes the approval, but is still pending.
//! A publisher token's approval and an undo can also leave edits over.
//!
//! Merging reveals such edits: the budget's edits up to the approval do not merge to the adopted budget.
//!
//! The result names the change's authors, whom the four-eyes rule keeps from approving it. The caller takes three steps:
//!
//! 1. [`Part::edits_after`] finds the new edits, which follow the last decisions.
//! 2. [`Part::left_over`] finds the *old* edits that are still pending, such as Dana's.
//! 3. [`Part::authored_edits`] keeps those that wrote this part itself and have an author.
//!
//! An edit's [`Footprint`] lists the paths that it wrote. An edit counts if it is valid and in the record's `scope`.

use std::collections::BTreeMap;

use fasti_events::event::{self, Flat};
use fasti_policy::selection;
use fasti_replication::log::graph::Index;

use super::{comparable_fields, written_keys};
use crate::calendars::documents::footprints::{Footprint, Footprints};
use crate::rules::history;
use crate::rules::record::PolicyRecord;

/// The limit on the edits of one part that are examined. Beyond it, all its authors remain authors.
const EXAMINED_MAX: usize = 64;

/// A part with a pending change.
pub(super) struct Part<'a> {
    pub(super) record: &'a PolicyRecord<'a>,
    /// The field paths that each of the policy's edits wrote.
    pub(super) footprints: &'a Footprints,
    pub(super) key: &'a str,
    /// The paths in which the working copy differs from `adopted`.
    pub(super) paths: &'a [String],
    /// All fields of the adopted version.
    pub(super) adopted: &'a Flat,
}

/// The fields that a group's old edits merge to. The parts of one group need the same merges, so they share them.
pub(super) type MergeCache = BTreeMap<MergeKey, Flat>;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MergeKey {
    group: String,
    /// The number of last edits that the merge leaves out.
    omitted: usize,
}

impl Part<'_> {
    /// The group's *new* edits, sorted by index: those that need approval, apart from `entries` and their ancestors.
    pub(super) fn edits_after(&self, entries: &[Index]) -> Vec<Index> {
        let PolicyRecord { scope, uid, .. } = self.record;

        let mut edits = scope.edits_after(uid, entries, |edit| self.is_in_group(edit));
        edits.retain(|edit| self.record.lifecycle.needs_approval(*edit));
        edits.sort_unstable();
        edits
    }

    /// The group's *old* edits that are still pending. An edit is old if it is not in the sorted list `new_edits`.
    ///
    /// The adopted budget is 100. Dana sets it to 120, Maria sets it to 150, and then only the title is approved.
    /// The budget merges to 100 only without both edits, so both are left over.
    pub(super) fn left_over(&self, new_edits: &[Index], merges: &mut MergeCache) -> Vec<Index> {
        let group = self.footprints.matching(|edit| self.is_in_group(edit));
        let is_old =
            |at: Index| group.binary_search(&at).is_ok() && new_edits.binary_search(&at).is_err();

        // Most decisions leave nothing over, and showing that needs no list of the history.
        if self.is_adopted_without(&[], &is_old, merges) {
            return Vec::new();
        }

        let mut old_edits = self.record.scope.edits(&self.record.uid);
        old_edits.retain(|at| is_old(*at));

        // Omit one more edit from the end each time, until the rest merge to the adopted value.
        for kept_count in (1..old_edits.len()).rev().take(EXAMINED_MAX - 1) {
            if self.is_adopted_without(&old_edits[kept_count..], &is_old, merges) {
                return old_edits.split_off(kept_count);
            }
        }
        old_edits
    }

    /// Keeps the edits that make their users authors of this part's change.
    pub(super) fn authored_edits(&self, edits: Vec<Index>) -> impl Iterator<Item = Index> {
        edits
            .into_iter()
            .filter(|at| self.record.lifecycle.needs_approval(*at))
            .filter(|at| self.footprints.of(*at).is_some_and(|edit| self.is_written_by(edit)))
            .filter(|at| !self.record.scope.has_no_author(&self.record.uid, *at))
    }

    /// Whether the old edits merge to the adopted value without the last ones, which are `omitted`.
    fn is_adopted_without(
        &self,
        omitted: &[Index],
        is_old: &dyn Fn(Index) -> bool,
        merges: &mut MergeCache,
    ) -> bool {
        let PolicyRecord { scope, uid, .. } = self.record;
        let is_kept = |at: Index| is_old(at) && !omitted.contains(&at) && scope.counts(at);

        let key = MergeKey { group: group_of(self.key).to_owned(), omitted: omitted.len() };
        let merged = merges.entry(key).or_insert_with(|| self.merge(is_kept));
        if self.paths.iter().any(|path| merged.get(path) != self.adopted.get(path)) {
            return false;
        }

        // Denver adds to an amendment and then removes it, while Boston edits it. Boston's edit brings the amendment
        // back, so Denver's edits still matter, although they leave no trace when merged alone.
        let has_concurrent_edit =
            omitted.iter().flat_map(|edit| self.edits_unknown_to(*edit)).any(is_kept);
        if has_concurrent_edit {
            return false;
        }

        // Dana's budget loses a conflict to the adopted value, and a later choice keeps hers. The choice has no author,
        // so Dana must remain one.
        let omits_choice = omitted.iter().any(|edit| scope.is_choice(uid, *edit));
        if !omits_choice {
            return true;
        }
        let contested = history::contested_at(scope.state, uid, is_kept);
        self.paths.iter().all(|path| !contested.contains(path))
    }

    /// The comparable fields that the kept edits merge to.
    fn merge(&self, is_kept: impl Fn(Index) -> bool) -> Flat {
        let fields = self.record.scope.fields(&self.record.uid, is_kept).unwrap_or_default();
        comparable_fields(&event::unflatten(&fields))
    }

    /// The policy's edits that an edit's office had not received: the concurrent and the later ones.
    fn edits_unknown_to(&self, edit: Index) -> Vec<Index> {
        let PolicyRecord { scope, uid, .. } = self.record;
        scope.late_edits(uid, |other| !scope.precedes(other, edit))
    }

    fn is_written_by(&self, edit: &Footprint) -> bool {
        written_keys(edit).any(|key| selection::covers(&key, self.key))
    }

    fn is_in_group(&self, edit: &Footprint) -> bool {
        written_keys(edit).any(|key| group_of(&key) == group_of(self.key))
    }
}

/// A part's group, such as `2027-07-01` for `2027-07-01/budget`.
///
/// An amendment's fields are merged together, because any edit of one undoes its removal.
fn group_of(key: &str) -> &str {
    key.split_once('/').map_or(key, |(group, _)| group)
}
