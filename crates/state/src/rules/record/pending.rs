//! A policy's pending changes, and the edits that make users their authors.
//!
//! The authors of a pending change matter because they may not approve it. Each part of a policy has a key, such as `budget`, or
//! `2027-07-01/budget` for the budget in the amendment of that day. The changes are found in four steps:
//!
//! 1. Find the *reviews*: the decisions that have dealt with the edits before them.
//! 2. Find the edits that users have [discarded](discards) since.
//! 3. For each part that differs, find the edits that wrote it. Most follow the reviews, but a review can leave some [over](part).
//! 4. Link the changes to the same field in different [periods].

mod part;
mod periods;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_events::event::Flat;
use fasti_model::decisions::StatementKind;
use fasti_model::report_rules::Ignoring;
use fasti_policy::selection;
use fasti_replication::log::graph::Index;

use self::part::{MergeCache, Part};
use super::{PolicyRecord, discards};
use crate::approvals::substance;
use crate::calendars::documents::footprints::Footprint;
use crate::rules::adoption::{Scope, last_approval, proposals_in};

/// The changes that await a decision, and the entries that determine their authors.
#[derive(Default)]
pub struct Pending {
    /// The decisions that reviewed their ancestors, except `left_over`.
    pub(crate) reviews: Vec<Index>,
    /// The edits that precede a decision but are still pending, because it covered only other parts.
    pub(crate) left_over: BTreeSet<Index>,
    /// The discarded edits, and those that discarded them.
    pub(crate) discarded: BTreeSet<Index>,
    /// Sorted by key. Empty unless a version is adopted.
    pub changes: Vec<Change>,
}

/// A part in which the working copy differs from the adopted version.
pub struct Change {
    /// The part's key, such as `2027-07-01/budget`.
    pub key: String,
    /// The name by which an approver selects it. That is its key, except `start_date` or `end_date` if only that day changes.
    pub name: String,
    /// Its description for users.
    pub label: String,
    /// The unreviewed edits that wrote it.
    pub edits: BTreeSet<Index>,
    /// Those of `edits` that wrote an earlier period, whose value this part only repeats.
    pub(crate) carried: BTreeSet<Index>,
    /// The names of the changes to earlier periods that its value can repeat.
    pub after: Vec<String>,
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

        // In a report bundle from before release 0.4, a decision always covers the whole policy, so there are no parts.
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
        let Some(adopted) = record.version_to_restore() else { return };
        let adopted = comparable_fields(adopted);
        let working = comparable_fields(record.working().event.object());

        let parts = unreviewed_parts(record, &adopted, &working);
        if parts.is_empty() {
            return;
        }

        let mut decided_or_discarded = self.last_decisions(record);
        decided_or_discarded.extend(&self.discarded);

        let footprints = record.scope.footprints(&record.uid);
        let mut merges = MergeCache::new();
        for (key, paths) in parts {
            let part = Part {
                record,
                footprints: &footprints,
                key: &key,
                paths: &paths,
                adopted: &adopted,
            };
            let new_edits = part.edits_after(&decided_or_discarded);
            let left_over = part.left_over(&new_edits, &mut merges);

            let mut edits = BTreeSet::from_iter(part.authored_edits(left_over));
            self.left_over.extend(&edits);
            edits.extend(part.authored_edits(new_edits));

            self.changes.push(Change::new(key, &paths, edits));
        }

        periods::find_order(&mut self.changes, record, &working);
        periods::add_carried_edits(&mut self.changes, record, &working);
    }
}

impl Change {
    fn new(key: String, paths: &[String], edits: BTreeSet<Index>) -> Self {
        let (name, label) = selection::describe(&key, paths);
        Self { key, name, label, edits, carried: BTreeSet::new(), after: Vec::new() }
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
            let StatementKind::Approved(content) = &statements.accepted[&approval].kind else {
                continue;
            };
            let approved = comparable_fields(&content.object(record.scope.state.log.graph()));
            let unapproved = selection::differences(&approved, working);
            parts.retain(|key, _| unapproved.contains_key(key));
        }
    }
    parts
}

/// Whether a proposal includes an edit, and none of the `others` that precede the proposal does.
fn is_first_to_include(scope: Scope<'_>, proposal: Index, edit: Index, others: &[Index]) -> bool {
    if !scope.precedes(edit, proposal) {
        return false;
    }

    let mut with_edit = others.iter().filter(|other| scope.precedes(edit, **other));
    !with_edit.any(|other| scope.precedes(*other, proposal))
}

/// The current approvals, and the rejections that restored an approved version.
fn reviews(record: &PolicyRecord<'_>) -> Vec<Index> {
    let log = record.scope.state.log;
    let statements = &*record.statements;
    let mut approvals = Vec::from_iter(statements.approvals());

    // A superseded policy keeps its last approved content, so that approval still counts as a review.
    let mut decisions = statements.decisions.iter().map(|at| &statements.accepted[at].kind);
    if decisions.all(|kind| matches!(kind, StatementKind::Superseded(_))) {
        approvals.extend(last_approval(log, statements).map(|(at, _)| at));
    }

    let entries = statements.accepted.keys().copied();
    let rejections = entries.filter(|at| restores_approval(record, *at, &approvals));
    approvals.iter().copied().chain(rejections).collect()
}

/// Whether a statement is a rejection that follows one of these approvals.
fn restores_approval(record: &PolicyRecord<'_>, at: Index, approvals: &[Index]) -> bool {
    let is_rejection =
        matches!(record.statements.accepted[&at].kind, StatementKind::Rejected { .. });
    is_rejection && approvals.iter().any(|approval| record.scope.precedes(*approval, at))
}

/// The fields by which two versions are compared.
pub(super) fn comparable_fields(event: &Object) -> Flat {
    substance(event, Ignoring::ResponsesAndForm).unwrap_or_default()
}

/// The keys of the parts that an edit wrote.
fn written_keys(edit: &Footprint) -> impl Iterator<Item = String> {
    edit.paths().filter_map(selection::key_of)
}
