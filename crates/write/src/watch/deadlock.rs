//! Warns of an edit or a proposal that leaves a policy in a [`deadlock`], and names the way out.

use fasti_base::actor::Actor;
use fasti_base::warning::{Warning, WarningKind};
use fasti_state::rules::four_eyes::{deadlock, take_over};
use fasti_state::rules::permissions::is_approving_user;
use fasti_state::rules::record::PolicyRecord;

/// Only approvers, and users who can take the policy over, are warned. Another editor neither causes a deadlock nor can end one.
pub(super) fn warning(record: &PolicyRecord<'_>, actor: &Actor) -> Option<Warning> {
    let is_approver = is_approving_user(record.scope.state.log, actor);
    let can_take_over = !take_over::offered(record, actor).is_empty();
    let is_concerned = is_approver || can_take_over;
    if !is_concerned || !deadlock::exists(record) {
        return None;
    }

    let way_out = if can_take_over {
        "take over the others' edits, which `fasti policy show` lists, with `fasti policy propose --if-match ETAG`"
    } else {
        "send it back: reject it, and approve it once another author has proposed it again"
    };
    let id = &record.view().policy;
    Some(Warning::new(
        WarningKind::FourEyes,
        format!(
            "no approver can approve this version of {id:?}, because each one wrote or proposed part of it; {way_out}"
        ),
    ))
}
