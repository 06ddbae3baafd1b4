//! Finds an older policy that would come back into force if its successor were erased.
//!
//! An approval can supersede other policies. Erasing the 2025 travel policy would also erase the approval that ended the 2024
//! policy, which would then bind again. So erasure and expiry ask here first.

use super::PolicyRecord;
use crate::State;
use crate::rules::adoption::Scope;
use crate::rules::history;

/// A predecessor that erasing this policy would put in force on some day, past or future.
pub fn superseded_by(state: State<'_>, uid: &str) -> Option<String> {
    let mut predecessors = state.calendars.approvals().all_predecessors(&[uid.to_owned()].into());
    predecessors.remove(uid);
    predecessors.into_iter().find(|predecessor| returns_without(state, predecessor, uid))
}

/// Whether a policy would bind on more days without its successor's entries.
fn returns_without(state: State<'_>, uid: &str, successor: &str) -> bool {
    let Some(before) = PolicyRecord::now(state, uid).existing() else { return false };

    let erased = history::entries(state.calendars, successor);
    let scope = Scope { includes: &|at| !erased.contains(&at), ..Scope::now(state) };
    let after = PolicyRecord::at(scope, uid, state.calendars.today());

    after.timeline().exceeds(before.timeline(), &state.log.roster().identities())
}
