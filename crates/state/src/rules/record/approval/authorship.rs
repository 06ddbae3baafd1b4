//! Whose work a decision concerns: the edits that await one, that an approval adopted, or that a rejection refused.
//!
//! A policy has one pending change for each part that differs, such as the budget or the title. A decision can cover only some
//! parts. The edits of the other parts then remain pending.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_model::SignatureView;
use fasti_model::decisions::StatementKind;
use fasti_policy::selection;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use crate::approvals;
use crate::rules::adoption::{Scope, matching, proposals_in};
use crate::rules::history::{self, signature};
use crate::rules::record::{PolicyRecord, pending};

/// The changes that a rejection refused.
#[derive(Default)]
pub struct Refused {
    /// Their authors and proposers. Empty if it refused the whole policy.
    pub authors: Vec<SignatureView>,
    /// Whether it left other changes pending.
    pub is_partial: bool,
}

/// Finds the changes that a rejection refused, by comparing its content with the version that was adopted then.
pub fn refused(record: &PolicyRecord<'_>, rejection: Index) -> Refused {
    let scope = record.scope;
    let StatementKind::Rejected { content, .. } = &record.statements.accepted[&rejection].kind
    else {
        return Refused::default();
    };

    // The policy as the approver saw it, without the edit that reverted the rejected changes.
    let includes = |at| {
        at != rejection && scope.precedes(at, rejection) && !scope.is_written_with(at, rejection)
    };
    let before =
        PolicyRecord::at(Scope { includes: &includes, ..scope }, &record.uid, record.today);
    let Some(adopted) = before.version_to_restore() else { return Refused::default() };

    let fields_of =
        |version: &Object| approvals::substance(version, scope.rules.ignoring).unwrap_or_default();
    let rejected = content.object(scope.state.log.graph());
    let rejected_parts = selection::differences(&fields_of(adopted), &fields_of(&rejected));

    let mut edits = BTreeSet::new();
    let mut is_partial = false;
    for change in &before.pending().changes {
        if rejected_parts.contains_key(&change.key) {
            // A carried edit wrote an earlier period, whose value this part only repeats.
            edits.extend(&change.edits - &change.carried);
        } else {
            is_partial = true;
        }
    }

    let entries = pending::first_proposals(&before, &edits).into_iter().chain(edits);
    Refused { authors: authors(scope.state.log, entries), is_partial }
}

/// The edits that an approval adopted, given the records just before it and with it.
pub fn adopted_edits(before: &PolicyRecord<'_>, after: &PolicyRecord<'_>) -> Vec<Index> {
    let remaining = after.pending();
    let stays_pending = |key: &str| remaining.changes.iter().any(|change| change.key == key);

    // One edit can write the budget and the title. If only the title is approved, the edit is both adopted and left over.
    let is_adopted_in_part = |edit: &Index| {
        let mut changes = before.pending().changes.iter();
        changes.any(|change| change.edits.contains(edit) && !stays_pending(&change.key))
    };

    let mut edits = pending_edits(before);
    edits.retain(|edit| !remaining.left_over.contains(edit) || is_adopted_in_part(edit));
    edits
}

/// The retraction that ended the request for a change which is still pending. A later proposal, or another edit by the same
/// user, is a new request.
pub fn retraction(record: &PolicyRecord<'_>) -> Option<SignatureView> {
    let scope = record.scope;
    let retractions = matching(&record.statements, |kind| matches!(kind, StatementKind::Retracted));
    let retraction = retractions.max_by_key(|at| scope.rank(*at))?;
    if !record.view().changed || !record.view().proposed.is_empty() {
        return None;
    }

    let by = signature(scope.state.log, retraction);
    let edits = pending_edits(record);
    let is_own_later_edit = |edit: &Index| {
        let author = signature(scope.state.log, *edit);
        scope.precedes(retraction, *edit)
            && author.office == by.office
            && author.person == by.person
    };
    let is_proposed_again =
        proposals_in(&record.statements).any(|proposal| scope.precedes(retraction, proposal));
    let is_renewed = is_proposed_again || edits.iter().any(is_own_later_edit);
    let has_retracted_edit = edits.iter().any(|edit| scope.precedes(*edit, retraction));
    (has_retracted_edit && !is_renewed).then_some(by)
}

/// The last of these entries by each user, oldest first.
pub fn authors(log: &Replica, entries: impl Iterator<Item = Index>) -> Vec<SignatureView> {
    let mut authors: Vec<SignatureView> = entries.map(|at| signature(log, at)).collect();
    authors.sort_by_key(|author| Reverse((author.time, author.entry)));

    let mut users = BTreeSet::new();
    authors.retain(|author| users.insert((author.office, author.person.clone())));

    authors.reverse();
    authors
}

/// The authors of the edits that await a decision.
pub(super) fn pending_authors(record: &PolicyRecord<'_>) -> Vec<SignatureView> {
    authors(record.scope.state.log, pending_edits(record).into_iter())
}

/// The edits that await a decision: those after the last decisions, and those that were left over.
fn pending_edits(record: &PolicyRecord<'_>) -> Vec<Index> {
    let scope = record.scope;
    let pending = record.pending();
    let decisions = pending.last_decisions(record);

    let mut edits =
        scope.late_edits(&record.uid, |at| !scope.state.log.graph().is_ancestor(at, &decisions));
    edits.retain(|at| record.lifecycle.needs_approval(*at));
    edits.retain(|at| !scope.has_no_author(&record.uid, *at));

    // A report bundle of release 0.2 or earlier also lists the users whose edits were discarded or changed no term.
    if scope.rules.has_timelines {
        edits.retain(|at| !pending.discarded.contains(at));
        edits.retain(|at| !history::only_sets_type(scope.state.log, *at));
    }

    edits.extend(&pending.left_over);
    edits
}
