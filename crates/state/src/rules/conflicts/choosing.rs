//! Tells choosing an offered value from writing one. Only writing makes a user an author under the four-eyes rule.
//!
//! An approver who only picks one of a conflict's sides has written nothing, and so may still approve the result.

use fasti_model::Conflict;
use fasti_policy::candidate_id;
use serde_json::Value;

use super::outdated;
use super::subject::ConflictTopic;
use crate::rules::adoption::{Scope, decisions_in};
use crate::rules::policies;
use crate::rules::record::PolicyRecord;

/// Whether a user can keep one of a conflict's offered values without becoming its author.
///
/// After a decision or a discard, the sides' writers no longer count as authors. A writer could then choose their own
/// losing value, and approve it alone.
pub fn is_free(scope: Scope<'_>, conflict: &Conflict, subject: &ConflictTopic) -> bool {
    let uid = match conflict {
        // The amendment may still have passages of a withdrawn change, whose writer is no longer an author.
        Conflict::Field { uid, path }
            if outdated::listed(scope, uid, path).is_some_and(|found| found.is_stored()) =>
        {
            return false;
        }
        Conflict::Field { uid, .. } | Conflict::Time { uid, .. } => uid,
        _ => return false,
    };
    if subject.sides.is_empty() {
        return false;
    }

    let record = PolicyRecord::now(scope.state, uid);
    subject.sides.iter().all(|side| {
        let is_decided =
            decisions_in(&record.statements).any(|decision| scope.precedes(*side, decision));
        !is_decided && !record.pending().discarded.contains(side)
    })
}

/// Whether a resolution edits an event that approvers decide on. `keep` is the user's choice.
pub fn edits_policy(scope: Scope<'_>, conflict: &Conflict, keep: &Value) -> bool {
    let writes_edit = match conflict {
        // These two write a decision, or release a booking.
        Conflict::Policy { .. } => false,
        Conflict::Moved { .. } => keep != "cancel",
        _ => true,
    };
    writes_edit && conflict.event().is_some_and(|uid| can_need_approval(scope, uid))
}

/// Whether an event is a policy, or has been proposed like one.
pub fn can_need_approval(scope: Scope<'_>, uid: &str) -> bool {
    candidate_id(uid).is_some() || policies::has_approvals(scope.state.calendars, uid)
}
