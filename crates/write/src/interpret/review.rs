//! The cases in which an edit of a policy must await approval, although its author did not ask for one.
//!
//! A policy that was published and never approved normally adopts an edit at once. An edit with the field `marks::REVIEW_PATH` is
//! a proposal instead, and is held back until an approver decides. Each `keep_*` function adds that field where an edit would
//! otherwise bypass an approver.

use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_policy::{amendments, marks};
use fasti_state::State;
use fasti_state::rules::conflicts::sides;
use fasti_state::rules::record::PolicyRecord;

/// Makes the edits a proposal.
pub(super) fn propose(edits: &mut FieldEdits) {
    edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
}

/// Makes a conflict's resolution await approval if the conflict involves an edit that does, and the chosen value differs
/// from the adopted one. Choosing that value would otherwise publish a proposal without an approval.
///
/// This applies only to a policy that was published and never approved.
pub(super) fn hold_back_choice_if_needed(
    state: State<'_>,
    uid: &str,
    path: &str,
    edits: &mut FieldEdits,
) {
    let record = PolicyRecord::now(state, uid);
    let Some(adopted) = record.adopted() else { return };
    if record.lifecycle.was_approved() || record.lifecycle.held_back().is_empty() {
        return;
    }

    let chosen = edits.get(path).and_then(Option::as_ref);
    let offered = sides::of(record.scope, uid, path);
    let is_offered = offered.iter().any(|(_, leaf)| leaf.as_ref() == chosen);

    let offering_edits = offered.iter().map(|(at, _)| *at);
    let mut involved_edits = offering_edits.chain(sides::writers(record.scope, uid, path));
    if is_offered
        && involved_edits.any(|at| record.lifecycle.holds_back(at))
        && event::flatten(adopted.content()).is_ok_and(|adopted| adopted.get(path) != chosen)
    {
        propose(edits);
    }
}

/// Makes an edit on a branch await approval where an edit of the current version would. A *branch* holds an edit of an
/// earlier version, such as the one that a synced calendar had.
///
/// Adoption reads only an edit's ancestors, and a branch's ancestors may not include the setting that requires approval, or
/// the policy's revocation. Without a common version, they do not even include the draft or the first proposal.
pub(super) fn hold_back_branch_if_needed(state: State<'_>, uid: &str, edits: &mut FieldEdits) {
    let record = PolicyRecord::now(state, uid);
    let is_unpublished = record.scope.edits(uid).iter().all(|at| record.lifecycle.holds_back(*at));
    if is_unpublished || state.calendars.settings().requires_approval(state.log.graph(), &|_| true)
    {
        propose(edits);
    } else {
        hold_back_if_revoked(state, uid, edits);
    }
}

/// Makes edits of a revoked policy await approval. If it was never approved, they would otherwise change its past terms.
pub(super) fn hold_back_if_revoked(state: State<'_>, uid: &str, edits: &mut FieldEdits) {
    if state.calendars.approvals().knows(uid)
        && edits.keys().any(|path| amendments::is_substantive(path))
        && is_revoked_publication(&PolicyRecord::now(state, uid))
    {
        propose(edits);
    }
}

/// Makes edits await approval if a change to the first or last day of a never-approved policy is already pending.
///
/// The caller uses this when it derives a last day that the user did not set. That day follows from the pending days, and
/// would otherwise take effect at once.
pub(super) fn hold_back_if_days_pending(state: State<'_>, uid: &str, edits: &mut FieldEdits) {
    let record = PolicyRecord::now(state, uid);
    let [adopted_days, working_days] =
        [record.timeline(), record.working_timeline()].map(|days| (days.first, days.last));
    if record.lifecycle.was_only_published() && adopted_days != working_days {
        propose(edits);
    }
}

/// Whether the policy was adopted without an approval, and an approver has since revoked or rejected it.
fn is_revoked_publication(record: &PolicyRecord<'_>) -> bool {
    record.lifecycle.was_only_published() && record.lifecycle.is_refused()
}
