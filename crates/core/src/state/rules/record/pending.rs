//! A policy's pending changes, and the edits that no decision has reviewed.
//!
//! A *part* of a policy can be decided separately, such as `budget` or `2027-07-01/budget`. See [`selection`].
//! A *group* is all the parts of one amendment or list, or else a single part.
//!
//! A decision reviews the edits before it only if it contains or reverts them. Suppose that Dana changes the budget and
//! Maria changes the title. If only the title is approved, Dana's edit is *left over*: it precedes the approval, but is
//! still pending. A publisher token's approval and an undo can also leave edits over.
//!
//! Merging reveals such edits: the budget's edits up to the approval do not merge to the adopted budget.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_events::event::{self, Flat};
use fasti_policy::{carry, selection};
use fasti_replication::log::graph::{Graph, Index};

use super::{PolicyRecord, discards};
use crate::state::approvals::{Ignoring, What, substance};
use crate::state::calendars::documents::footprints::{Footprint, Footprints};
use crate::state::rules::adoption::{Scope, last_approval, proposals_in};
use crate::state::rules::history;

/// The limit on the edits of one part that are examined. Beyond it, all its authors remain authors.
const EXAMINED_MAX: usize = 64;

/// The changes that await a decision, and the entries that determine their authors.
#[derive(Default)]
pub(crate) struct Pending {
    /// The decisions that reviewed their ancestors, except `left_over`.
    pub(crate) reviews: Vec<Index>,
    /// The edits that a later decision left pending.
    pub(crate) left_over: BTreeSet<Index>,
    /// The discarded edits, and those that discarded them.
    pub(crate) discarded: BTreeSet<Index>,
    /// Sorted by key. Empty unless a version is adopted.
    pub(crate) changes: Vec<Change>,
}

/// A part in which the working copy differs from the adopted version.
pub(crate) struct Change {
    /// See [`selection`].
    pub(crate) key: String,
    pub(crate) name: String,
    pub(crate) label: String,
    /// The unreviewed edits that wrote it.
    pub(crate) edits: BTreeSet<Index>,
    /// Those of `edits` that wrote an earlier period, whose value this part only repeats.
    pub(crate) carried: BTreeSet<Index>,
    /// The names of the changes to earlier periods that its value can repeat.
    pub(crate) after: Vec<String>,
}

/// The proposals that were the first to include one of these edits.
///
/// If Dana proposes her edit and Maria later proposes another, both proposals include Dana's edit. Only Dana's is its
/// first proposal. Concurrent proposals can both be first.
pub(crate) fn first_proposals(record: &PolicyRecord<'_>, edits: &BTreeSet<Index>) -> Vec<Index> {
    let mut found = Vec::new();
    for proposal in proposals_in(&record.statements) {
        if edits.iter().any(|edit| is_first_to_include(record.scope, proposal, *edit, &found)) {
            found.push(proposal);
        }
    }
    found
}

impl Pending {
    pub(super) fn of(record: &PolicyRecord<'_>) -> Self {
        let reviews = reviews(record);
        let discarded = discards::edits(record, &reviews);

        let mut pending = Self { reviews, discarded, ..Self::default() };
        if record.scope.rules.has_selections {
            pending.find_changes(record);
        }
        pending
    }

    /// The `reviews`, or else the rejections of changes to a policy that was never approved.
    pub(super) fn last_decisions(&self, record: &PolicyRecord<'_>) -> Vec<Index> {
        if self.reviews.is_empty() {
            Vec::from_iter(record.statements.rejections.iter().copied())
        } else {
            self.reviews.clone()
        }
    }

    /// Fills in `changes` and `left_over`.
    fn find_changes(&mut self, record: &PolicyRecord<'_>) {
        let Some(adopted) = record.protected() else { return };
        let adopted = comparable_fields(adopted);
        let working = comparable_fields(record.working().event.object());

        let parts = unreviewed_parts(record, &adopted, &working);
        if parts.is_empty() {
            return;
        }

        let mut settled = self.last_decisions(record);
        settled.extend(&self.discarded);

        let footprints = record.scope.footprints(&record.uid);
        let mut merges = Merges::new();
        for (key, paths) in parts {
            let part = Part {
                record,
                footprints: &footprints,
                key: &key,
                paths: &paths,
                adopted: &adopted,
            };
            let later = part.edits_after(&settled);
            let left_over = part.left_over(&later, &mut merges);

            let mut edits = BTreeSet::from_iter(part.authored_edits(left_over));
            self.left_over.extend(&edits);
            edits.extend(part.authored_edits(later));

            self.changes.push(Change::new(key, &paths, edits));
        }

        self.find_order(record, &working);
        self.add_carried_edits(record, &working);
    }

    /// Fills in [`Change::after`].
    ///
    /// Unlike `carried`, the order also counts an edit that wrote both periods, and an amendment's edits that have no
    /// author. If one edit amends the text from February and from March, March comes after February but carries no edit.
    fn find_order(&mut self, record: &PolicyRecord<'_>, working: &Flat) {
        let graph = record.scope.log.graph();
        let present_keys =
            BTreeSet::from_iter(working.keys().filter_map(|path| selection::key_of(path)));

        for field in fields_with_parts(working) {
            let original = self.changes.iter().filter(|change| change.key == field);
            let mut earlier = Vec::from_iter(original.map(EarlierChange::of));

            // An amendment's keys start with its day, so these changes are in date order.
            for change in self.changes.iter_mut().filter(|change| change.amends(&field)) {
                let own_edits = edits_of_present_part(record, &change.key, &present_keys);
                let seen = earlier.iter().filter(|other| other.was_seen_by(graph, &own_edits));
                change.after = seen.map(|other| other.name.clone()).collect();

                earlier.push(EarlierChange::of(change));
            }
        }
    }

    /// Fills in [`Change::carried`].
    ///
    /// An amendment stores its values whole, so it repeats the pending changes to earlier periods that its author saw.
    /// Dana raises meals in the text from February, and Maria then raises mileage from March. The March text has both
    /// raises, so Dana is one of its authors.
    fn add_carried_edits(&mut self, record: &PolicyRecord<'_>, working: &Flat) {
        let graph = record.scope.log.graph();
        let rules = record.scope.calendars.documents().rules(graph);

        for field in fields_with_parts(working).iter().map(String::as_str) {
            let original = self.changes.iter().filter(|change| change.key == field);
            let mut earlier = BTreeSet::from_iter(original.flat_map(|change| change.edits.clone()));

            for change in self.changes.iter_mut().filter(|change| change.amends(field)) {
                let own_edits = Vec::from_iter(change.edits.iter().copied());
                let carried = earlier
                    .difference(&change.edits)
                    .filter(|edit| carry::FIELDS.contains(&field) || rules.is_level_4(**edit))
                    .filter(|edit| graph.is_ancestor(**edit, &own_edits));
                change.carried.extend(carried);
                change.edits.extend(&change.carried);

                earlier.extend(own_edits);
            }
        }
    }
}

impl Change {
    fn new(key: String, paths: &[String], edits: BTreeSet<Index>) -> Self {
        let (name, label) = selection::describe(&key, paths);
        Self { key, name, label, edits, carried: BTreeSet::new(), after: Vec::new() }
    }

    /// Whether this changes the field in an amendment, as `2027-07-01/budget` does for `budget`.
    fn amends(&self, field: &str) -> bool {
        self.key.split_once('/').is_some_and(|(_, name)| name == field)
    }
}

/// A pending change to the same field in an earlier period.
struct EarlierChange {
    name: String,
    edits: BTreeSet<Index>,
}

impl EarlierChange {
    fn of(change: &Change) -> Self {
        Self { name: change.name.clone(), edits: change.edits.clone() }
    }

    fn was_seen_by(&self, graph: &Graph, later_edits: &[Index]) -> bool {
        self.edits.iter().any(|edit| graph.is_ancestor(*edit, later_edits))
    }
}

/// A part with a pending change.
struct Part<'a> {
    record: &'a PolicyRecord<'a>,
    footprints: &'a Footprints,
    key: &'a str,
    /// The paths in which the working copy differs from `adopted`.
    paths: &'a [String],
    adopted: &'a Flat,
}

/// A cache of the fields that a group's earlier edits merge to.
type Merges = BTreeMap<MergeKey, Flat>;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct MergeKey {
    group: String,
    /// The number of last edits that the merge leaves out.
    omitted: usize,
}

impl Part<'_> {
    /// The group's edits that need approval and precede no `settled` entry, sorted by index.
    fn edits_after(&self, settled: &[Index]) -> Vec<Index> {
        let PolicyRecord { scope, uid, .. } = self.record;

        let mut edits = scope.edits_after(uid, settled, |edit| self.is_in_group(edit));
        edits.retain(|edit| self.record.lifecycle.needs_approval(*edit));
        edits.sort_unstable();
        edits
    }

    /// The group's earlier edits that are still pending. An edit is *earlier* if it is not in the sorted list `later`.
    ///
    /// The adopted budget is 100. Dana sets it to 120, Maria sets it to 150, and then only the title is approved.
    /// The budget merges to 100 only without both edits, so both are left over.
    fn left_over(&self, later: &[Index], merges: &mut Merges) -> Vec<Index> {
        let group = self.footprints.matching(|edit| self.is_in_group(edit));
        let is_earlier =
            |at: Index| group.binary_search(&at).is_ok() && later.binary_search(&at).is_err();

        // Most decisions leave nothing over, and showing that needs no list of the history.
        if self.is_adopted_without(&[], &is_earlier, merges) {
            return Vec::new();
        }

        let mut earlier = self.record.scope.edits(&self.record.uid);
        earlier.retain(|at| is_earlier(*at));

        // Omit one more edit from the end each time, until the rest merge to the adopted value.
        let reviewed_count = (1..earlier.len())
            .rev()
            .take(EXAMINED_MAX - 1)
            .find(|count| self.is_adopted_without(&earlier[*count..], &is_earlier, merges));
        earlier.split_off(reviewed_count.unwrap_or_default())
    }

    /// Whether the earlier edits merge to the adopted value without the last ones, which are `omitted`.
    fn is_adopted_without(
        &self,
        omitted: &[Index],
        is_earlier: &dyn Fn(Index) -> bool,
        merges: &mut Merges,
    ) -> bool {
        let PolicyRecord { scope, uid, .. } = self.record;
        let is_kept = |at: Index| is_earlier(at) && !omitted.contains(&at) && scope.counts(at);

        let key = MergeKey { group: group_of(self.key).to_owned(), omitted: omitted.len() };
        let merged = merges.entry(key).or_insert_with(|| self.merge(is_kept));
        if self.paths.iter().any(|path| merged.get(path) != self.adopted.get(path)) {
            return false;
        }

        // Denver adds to an amendment and then removes it, while Boston edits it. Boston's edit brings the amendment
        // back, so Denver's edits still matter, although they leave no trace when merged alone.
        let has_concurrent_edit =
            omitted.iter().flat_map(|edit| self.edits_unseen_by(*edit)).any(is_kept);
        if has_concurrent_edit {
            return false;
        }

        // Dana's budget loses a conflict to the adopted value, and a later choice keeps hers. The choice has no author,
        // so Dana must remain one.
        let omits_choice = omitted.iter().any(|edit| scope.is_choice(uid, *edit));
        if !omits_choice {
            return true;
        }
        let contested = history::contested_at(scope.log, scope.calendars, uid, is_kept);
        self.paths.iter().all(|path| !contested.contains(path))
    }

    /// The comparable fields that the kept edits merge to.
    fn merge(&self, is_kept: impl Fn(Index) -> bool) -> Flat {
        let fields = self.record.scope.fields(&self.record.uid, is_kept).unwrap_or_default();
        comparable_fields(&event::unflatten(&fields))
    }

    fn edits_unseen_by(&self, edit: Index) -> Vec<Index> {
        let PolicyRecord { scope, uid, .. } = self.record;
        scope.late_edits(uid, |other| !scope.precedes(other, edit))
    }

    /// Keeps the edits that make their users authors of this part's change.
    fn authored_edits(&self, edits: Vec<Index>) -> impl Iterator<Item = Index> {
        edits
            .into_iter()
            .filter(|at| self.record.lifecycle.needs_approval(*at))
            .filter(|at| self.footprints.of(*at).is_some_and(|edit| self.is_written_by(edit)))
            .filter(|at| !self.record.scope.has_no_author(&self.record.uid, *at))
    }

    fn is_written_by(&self, edit: &Footprint) -> bool {
        keys(edit).any(|key| selection::covers(&key, self.key))
    }

    fn is_in_group(&self, edit: &Footprint) -> bool {
        keys(edit).any(|key| group_of(&key) == group_of(self.key))
    }
}

/// The parts in which the working copy has an unapproved value, each with the paths that differ.
fn unreviewed_parts(
    record: &PolicyRecord<'_>,
    adopted: &Flat,
    working: &Flat,
) -> BTreeMap<String, Vec<String>> {
    let statements = &record.statements;
    let mut parts = selection::differences(adopted, working);

    // Denver approves a new budget while Boston approves a new title. Only one version applies during the dispute,
    // but both changes have been reviewed.
    let has_several_decisions = statements.decisions.len() > 1;
    if has_several_decisions {
        for approval in statements.approvals() {
            let What::Approved(content) = &statements.said[&approval].what else { continue };
            let approved = comparable_fields(&content.object(record.scope.log.graph()));
            let unapproved = selection::differences(&approved, working);
            parts.retain(|key, _| unapproved.contains_key(key));
        }
    }
    parts
}

/// All edits of a part, or none if the working copy lacks it. A removed part repeats no earlier change.
fn edits_of_present_part(
    record: &PolicyRecord<'_>,
    key: &str,
    present_keys: &BTreeSet<String>,
) -> Vec<Index> {
    record.scope.edits_after(&record.uid, &[], |edit| {
        present_keys.contains(key) && keys(edit).any(|written| written == key)
    })
}

/// Whether a proposal includes an edit, and none of the `others` that precede the proposal does.
fn is_first_to_include(scope: Scope<'_>, proposal: Index, edit: Index, others: &[Index]) -> bool {
    if !scope.precedes(edit, proposal) {
        return false;
    }

    let mut with_edit = others.iter().filter(|other| scope.precedes(edit, **other));
    !with_edit.any(|other| scope.precedes(*other, proposal))
}

/// The approvals, and the rejections that restored one.
fn reviews(record: &PolicyRecord<'_>) -> Vec<Index> {
    let log = record.scope.log;
    let statements = &*record.statements;
    let mut approvals = Vec::from_iter(statements.approvals());

    // A superseded policy keeps its last approved content, so that approval still counts as a review.
    let mut decisions = statements.decisions.iter().map(|at| &statements.said[at].what);
    if decisions.all(|what| matches!(what, What::Superseded(_))) {
        approvals.extend(last_approval(log, statements).map(|(at, _)| at));
    }

    let entries = statements.said.keys().copied();
    let rejections = entries.filter(|at| restores_approval(record, *at, &approvals));
    approvals.iter().copied().chain(rejections).collect()
}

/// Whether a statement is a rejection that follows one of these approvals.
fn restores_approval(record: &PolicyRecord<'_>, at: Index, approvals: &[Index]) -> bool {
    let is_rejection = matches!(record.statements.said[&at].what, What::Rejected { .. });
    is_rejection && approvals.iter().any(|approval| record.scope.precedes(*approval, at))
}

/// The fields by which two versions are compared.
pub(super) fn comparable_fields(event: &Object) -> Flat {
    substance(event, Ignoring::ResponsesAndForm).unwrap_or_default()
}

/// The payload fields in which an amendment can repeat a part of an earlier period's value.
fn fields_with_parts(working: &Flat) -> BTreeSet<String> {
    let parts = carry::with_parts(working);
    let names = parts.keys().filter_map(|name| name.split('/').next());
    names.chain(carry::FIELDS).map(str::to_owned).collect()
}

/// The keys of the parts that an edit wrote.
fn keys(edit: &Footprint) -> impl Iterator<Item = String> {
    edit.paths().filter_map(selection::key_of)
}

/// A part's group, such as `2027-07-01` for `2027-07-01/budget`.
///
/// An amendment's fields are merged together, because any edit of one undoes its removal.
fn group_of(key: &str) -> &str {
    key.split_once('/').map_or(key, |(group, _)| group)
}
