//! Reinstates an external meeting that was canceled because its last copy seemed to be gone.
//!
//! Such a meeting is known only from its copies in attendees' or rooms' synced calendars. The event lists them under [`COPIES`],
//! as `true` while a copy exists. The office that sees the last one deleted cancels the meeting.
//!
//! For example, Denver's only attendee deletes their copy, so Denver cancels the meeting. At the same time, Boston imports its own
//! attendee's copy. When Boston learns of the cancellation, it undoes it.

use fasti_base::error::{CommandError, Condition, Object};
use fasti_events::event::Leaf;
use fasti_events::origin::{COPIES, is_external_meeting};
use fasti_state::rules::history;
use serde_json::Value;

use crate::handlers::events;
use crate::interpret::Change;
use crate::transaction::Transaction;

/// Undoes the cancellation if this office has a copy that the canceling office did not know of.
pub fn reinstate(tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    if has_overlooked_copy(tx, uid) {
        let patch = Object::from_iter([("status".into(), Value::Null)]);
        events::write(tx, uid, Change::Patch(patch), &Condition::Always)?;
    }
    Ok(())
}

fn has_overlooked_copy(tx: &Transaction<'_>, uid: &str) -> bool {
    let event = tx.event(uid).map(|copy| copy.event);
    if !event.is_ok_and(|event| event.is_canceled() && is_external_meeting(event.object())) {
        return false;
    }

    let state = tx.state();
    let log = state.log;
    let writer = |field: &str| history::last_writer(state, uid, |path| path == field);
    let Some(cancellation) = writer("status") else { return false };

    // The event as the canceling office knew it.
    let was_known = |at| log.graph().is_ancestor(at, &[cancellation]);
    let as_canceled = history::fields_at(state, uid, was_known).unwrap_or_default();
    let had_lost_all_copies = as_canceled.keys().any(|path| path.starts_with(COPIES))
        && !as_canceled.iter().any(|(path, leaf)| is_live_copy(path, leaf));
    if !had_lost_all_copies {
        return false;
    }

    // A copy that was imported after the cancellation has already been compared with it.
    let is_overlooked =
        |at| log.origin_of(at) == log.origin() && !log.graph().is_ancestor(cancellation, &[at]);
    let current = state.calendars.visible_fields(log.graph(), uid);
    current
        .iter()
        .any(|(path, leaf)| is_live_copy(path, leaf) && writer(path).is_some_and(is_overlooked))
}

fn is_live_copy(path: &str, leaf: &Leaf) -> bool {
    path.starts_with(COPIES) && *leaf == Leaf::Bool(true)
}
