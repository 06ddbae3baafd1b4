//! Keeps the pending parts of a term that a publication changes in part, and at once.
//!
//! For example, a published policy has `rules.pdf`, and Ana's `annex.pdf` awaits approval. Bo adds `form.pdf`. His edit stores the list
//! without the annex, which must not take effect. A second edit then proposes all three, so that Ana's change is not lost.

use std::collections::BTreeSet;

use fasti_events::event::{self, FieldEdits};
use fasti_policy::fields::{REVIEW, Term};
use fasti_policy::{PolicyEvent, dating, marks};
use fasti_state::State;
use fasti_state::rules::record::PolicyRecord;

use super::change::Change;
use super::later_amendments::Carrier;
use super::partial::{self, Parts};
use super::publication;
use super::target::EditTarget;

/// The publication as a proposal, which changes the working copy's values instead of the adopted ones.
pub(super) struct AsProposal(PolicyEvent);

impl AsProposal {
    /// `None` unless the change gives a term in part, and applies at once while another one is pending.
    pub(super) fn of(
        state: State<'_>,
        target: &EditTarget<'_>,
        change: &Change<'_>,
    ) -> Option<Self> {
        let Change::Publish(publication) = change else { return None };
        let is_partial = Parts::of(publication).is_some();
        if !is_partial || target.current().is_none() || dating::asks_for_review(publication) {
            return None;
        }
        let record = PolicyRecord::now(state, target.uid());
        if !record.applies_edits_at_once() || !record.is_edited() {
            return None;
        }

        let mut proposal = (*publication).clone();
        proposal.terms.insert(REVIEW.member.into(), marks::PROPOSAL.into());
        Some(Self(proposal))
    }

    /// Gives the `second` edit each value in which the proposal would differ from the `first`.
    pub(super) fn keep_pending(
        &self,
        state: State<'_>,
        target: &EditTarget<'_>,
        first: &FieldEdits,
        second: &mut FieldEdits,
    ) {
        // The change may not fit a pending value, as a skipped day that the pending rule lacks. That value then stays as it is.
        let proposed =
            self.edits(state, target).unwrap_or_else(|| without_pending(state, target, first));
        let all = first.keys().chain(second.keys()).chain(proposed.keys());
        let paths: BTreeSet<String> =
            all.filter(|path| is_of_partial_term(path)).cloned().collect();

        for path in paths {
            let value_after = |edits: &FieldEdits| match edits.get(&path) {
                Some(edited) => edited.clone(),
                None => target.fields().get(&path).cloned(),
            };
            let pending = value_after(&proposed);
            if pending == value_after(first) {
                second.remove(&path);
            } else {
                second.insert(path, pending);
            }
        }
    }

    /// `None` if the proposal would be refused.
    fn edits(&self, state: State<'_>, target: &EditTarget<'_>) -> Option<FieldEdits> {
        let mut edits = publication::edits(state, target, &self.0).ok()?;
        Carrier::of(&Change::Publish(&self.0))?.carry(state, target, &mut edits).ok()?;
        Some(edits)
    }
}

/// The edits of the fields that have no pending value.
fn without_pending(state: State<'_>, target: &EditTarget<'_>, edits: &FieldEdits) -> FieldEdits {
    let record = PolicyRecord::now(state, target.uid());
    let adopted = record.version_to_restore().and_then(|version| event::flatten(version).ok());
    let adopted = adopted.unwrap_or_default();

    let mut edits = edits.clone();
    edits.retain(|path, _| adopted.get(path) == target.fields().get(path));
    edits
}

fn is_of_partial_term(path: &str) -> bool {
    Term::at(path)
        .is_some_and(|term| partial::TERMS.iter().any(|partial| partial.name == term.name))
}
