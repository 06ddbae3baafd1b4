//! Selects the policies that one plan reads from a range.
//!
//! A list of policies is read in *batches*, in the order of their UIDs, with a new plan for each. A batch is limited by the
//! number of its policies, by their size, and by the policies whose proposals and decisions the plan has.

use std::collections::BTreeSet;
use std::ops::Bound;

use fasti_model::read_plan::{PolicyRange, ReadPlan, full_batch};
use fasti_state::State;
use fasti_state::rules::policies;

use super::StoredPolicies;

pub(crate) struct Batch {
    /// Sorted. The caller still checks that each is a policy which the viewer may see.
    pub(crate) uids: Vec<String>,
    /// The UID after which the next batch starts. `None` for the last batch.
    pub(crate) next: Option<String>,
}

/// `extra` are further candidates, which the stored events do not show.
pub(crate) fn select_batch(
    plan: &ReadPlan,
    state: State<'_>,
    stored: StoredPolicies<'_>,
    range: &PolicyRange,
    extra: &BTreeSet<String>,
) -> Batch {
    let mut candidates = candidates(plan, state, stored, range);
    let in_range = (Bound::Excluded(range.after.as_str()), Bound::Unbounded);
    candidates.extend(extra.range::<str, _>(in_range).cloned());

    // If the plan reached its limit, it lacks the statements about the policies after its last one.
    let last_planned = plan.uids.get(range.limit);
    let is_planned = |uid: &String| last_planned.is_none_or(|last| uid <= last);
    let mut uids = Vec::from_iter(candidates.into_iter().take_while(is_planned));

    let sizes = uids.iter().map(|uid| stored.row_bytes(uid));
    let limit_by_size = full_batch(sizes).unwrap_or(usize::MAX);
    let limit = range.limit.min(limit_by_size);
    if uids.len() <= limit {
        return Batch { uids, next: last_planned.cloned() };
    }

    uids.truncate(limit);
    Batch { next: uids.last().cloned(), uids }
}

/// The first UIDs in the range. One more than the limit shows that the list continues.
fn candidates(
    plan: &ReadPlan,
    state: State<'_>,
    stored: StoredPolicies<'_>,
    range: &PolicyRange,
) -> BTreeSet<String> {
    if !range.is_filtered() {
        let limit = range.limit + 1;
        let stored_after = |from: &str| stored.after(from, limit);
        return policies::uids_among(state, &range.after, limit, stored_after);
    }

    // Only a policy with a proposal or an approval passes a filter, and the plan lists those.
    let passes_filter = |uid: &&String| {
        state.calendars.approvals().policy(uid).is_some_and(|policy| range.matches(policy))
    };
    plan.uids.iter().filter(passes_filter).cloned().collect()
}
