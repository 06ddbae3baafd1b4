//! Finds the version of a policy that a write corrects, and the amendments that its new first day passes there.

use fasti_base::error::Object;
use fasti_events::policy_terms::Policy;
use fasti_policy::delay::Delay;
use fasti_state::State;
use fasti_state::rules::record::PolicyRecord;
use jiff::civil::Date;

/// The adopted version if the write applies at once, because it must not put another user's pending value in force. Otherwise the
/// `working` copy.
pub(super) fn version_to_change(
    state: State<'_>,
    uid: &str,
    working: &Object,
    is_proposal: bool,
) -> Object {
    let record = PolicyRecord::now(state, uid);
    match record.version_to_restore() {
        Some(adopted) if !is_proposal && record.applies_edits_at_once() => adopted.clone(),
        _ => working.clone(),
    }
}

/// `None` unless a write that gives the `working` copy this `first` day delays it past an amendment.
pub(super) fn delay(
    state: State<'_>,
    uid: &str,
    working: &Object,
    first: Date,
    is_proposal: bool,
) -> Option<Delay> {
    let today = state.calendars.today();
    // These quick tests spare most publications from reading the policy's history.
    let is_unchanged = Policy::of(working)?.start() == Some(first);
    if is_unchanged || first <= today {
        return None;
    }
    Delay::of(&version_to_change(state, uid, working, is_proposal), first, today)
}
