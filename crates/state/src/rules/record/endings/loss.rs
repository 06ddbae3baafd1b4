//! Compares two states of a policy, and finds the open work that the later one has lost.
//!
//! *Open work* awaits a decision. It is one of these:
//!
//! - A pending change to one part of an adopted policy, such as its budget.
//! - A proposal, which asks approvers to decide.
//! - The whole content of a policy that was never adopted.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::status::Status;
use fasti_policy::{STATUS, selection};
use fasti_replication::log::graph::Index;

use crate::rules::record::PolicyRecord;
use crate::rules::record::pending::{Change, comparable_fields};

/// The open work that one state of a policy has, and a later one lacks.
#[derive(Default)]
pub struct Loss {
    /// The discarded parts by their key in [`selection`], each with its edits. A canceled draft has lost its status.
    pub parts: BTreeMap<String, BTreeSet<Index>>,
    /// The proposals that ended. For a policy that was never adopted, also its edits.
    pub(super) proposals: BTreeSet<Index>,
}

/// The severity of a loss, in ascending order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// All changes and proposals remain.
    Nothing,
    /// A proposal ended, but its edits remain.
    Proposal,
    /// Edits were discarded.
    Content,
}

impl Loss {
    /// The pending changes and proposals that the first record has, and the second has lost.
    pub fn between(before: &PolicyRecord<'_>, after: &PolicyRecord<'_>) -> Self {
        let mut parts = lost_changes(before, after);
        let mut proposals = lost_proposals(before, after);

        // A policy that was never adopted has no pending changes: the whole draft is the work.
        if !before.lifecycle.was_adopted() {
            if is_canceled(after) && !is_canceled(before) {
                parts.insert(STATUS.into(), draft_edits(before));
            }

            // If Dana writes a draft and Maria proposes it, a retraction ends the work of both.
            if !proposals.is_empty() {
                proposals.extend(draft_edits(before));
            }
        }

        Self { parts, proposals }
    }

    /// The most severe part of the loss.
    pub fn kind(&self) -> Kind {
        match (self.parts.is_empty(), self.proposals.is_empty()) {
            (true, true) => Kind::Nothing,
            (true, false) => Kind::Proposal,
            (false, _) => Kind::Content,
        }
    }

    /// The edits and proposals that make up the lost work.
    pub(super) fn entries(&self) -> Vec<Index> {
        let edits = self.parts.values().flatten();
        edits.chain(&self.proposals).copied().collect()
    }

    /// Keeps only the work that the other loss has too.
    pub(super) fn intersect(&mut self, other: &Self) {
        self.parts.retain(|key, _| other.parts.contains_key(key));
        self.proposals.retain(|at| other.proposals.contains(at));
    }
}

/// The pending changes whose values are gone, each with its edits.
fn lost_changes(
    before: &PolicyRecord<'_>,
    after: &PolicyRecord<'_>,
) -> BTreeMap<String, BTreeSet<Index>> {
    let changes = &before.pending().changes;
    if changes.is_empty() {
        return BTreeMap::new();
    }

    let fields_after = comparable_fields(after.working().event.object());
    let fields_before = comparable_fields(before.working().event.object());
    let differences = selection::differences(&fields_after, &fields_before);

    let open_changes = &after.pending().changes;
    changes
        .iter()
        .filter(|change| differences.contains_key(&change.key))
        .filter(|change| !is_continued(change, open_changes))
        .map(|change| (change.key.clone(), change.edits.clone()))
        .collect()
}

/// Whether a change is still open, perhaps with another value.
///
/// Dana raises the budget from 100 to 120, and Maria makes it 150. The change continues, and Dana remains an author.
fn is_continued(change: &Change, open_changes: &[Change]) -> bool {
    let mut same_part = open_changes.iter().filter(|open| open.key == change.key);
    same_part.any(|open| !open.edits.is_disjoint(&change.edits))
}

/// The proposals that ended. If Maria's proposal replaces Dana's, the policy still awaits a decision, so none is lost.
fn lost_proposals(before: &PolicyRecord<'_>, after: &PolicyRecord<'_>) -> BTreeSet<Index> {
    let proposals = open_proposals(before);
    let is_still_proposed = !proposals.is_empty() && !open_proposals(after).is_empty();
    if is_still_proposed { BTreeSet::new() } else { proposals }
}

/// The proposals that await a decision.
pub(super) fn open_proposals(record: &PolicyRecord<'_>) -> BTreeSet<Index> {
    if record.statements.proposals.is_empty() {
        return BTreeSet::new();
    }

    let graph = record.scope.state.log.graph();
    let signatures = record.view().proposed.iter().flat_map(|version| &version.by);
    signatures.filter_map(|signature| graph.index(&signature.entry)).collect()
}

/// The edits that wrote a draft. If Maria discards Dana's draft and restores it, neither of Maria's edits is included.
fn draft_edits(record: &PolicyRecord<'_>) -> BTreeSet<Index> {
    let footprints = record.scope.footprints(&record.uid);
    let status_edits =
        footprints.matching(|edit| edit.paths().any(|path| Status::FIELDS.contains(&path)));

    // The first edit creates the draft, so it counts even if it sets the status.
    let mut edits = record.scope.edits(&record.uid).into_iter();
    let creation = edits.next();
    let revisions = edits.filter(|edit| status_edits.binary_search(edit).is_err());
    creation.into_iter().chain(revisions).collect()
}

fn is_canceled(record: &PolicyRecord<'_>) -> bool {
    record.working().event.is_canceled()
}
