//! The command that gives an event, or some of its fields, the values that they had at an earlier time.
//!
//! A policy stores its first and last day twice: as terms, and as calendar fields. If only one form is restored, the other must
//! follow it. An [`Authority`] names the form that leads.

use fasti_base::error::{CommandError, Written};
use fasti_events::event::{self, FieldEdits};
use fasti_events::time_fields::{FIRST_DAY, LAST_DAY};
use fasti_model::command::Restore;
use fasti_policy::days::{self, Authority};
use fasti_state::rules::{history, staff};

use crate::handlers::events::write;
use crate::interpret::{Change, EditTarget};
use crate::transaction::Transaction;

/// Restores the fields that the request names or, if it names none, the whole event.
pub fn restore(tx: &mut Transaction<'_>, request: &Restore) -> Result<Written, CommandError> {
    let Restore { uid, as_of, fields, condition } = request;
    let state = tx.state();
    staff::check_target(state, tx.actor(), uid)?;
    let target = EditTarget::load(state, uid);
    target.existing(condition)?;
    if state.calendars.private().contains(uid) {
        return Err(CommandError::NotAllowed(format!(
            "event {uid:?} is private and has no history"
        )));
    }

    let (earlier, _) = history::fields_as_of(state, uid, as_of)?;
    let mut edits = event::replace(target.fields(), &earlier);
    // Preserved iCalendar lines are formatting, and stay as they are.
    edits.retain(|path, _| !event::is_kept(path));

    if !fields.is_empty() {
        edits.retain(|path, _| fields.iter().any(|field| is_inside(path, field)));
        let has_day = [FIRST_DAY, LAST_DAY].iter().any(|path| edits.contains_key(*path));
        let authority = if has_day { Authority::Terms } else { Authority::Calendar };
        align_days(&target, &mut edits, authority)?;
    }
    write(tx, uid, Change::Undo(edits), condition)
}

/// Keeps a policy's days and its calendar schedule the same when only some of their fields return to earlier values.
pub(super) fn align_days(
    target: &EditTarget<'_>,
    edits: &mut FieldEdits,
    authority: Authority,
) -> Result<(), CommandError> {
    let uid = target.uid();
    let before = target.fields();
    let after = event::edited(before.clone(), edits);
    // A difference that the policy already has is a conflict, and stays.
    let was_aligned = !days::disagree(uid, &event::unflatten(before));
    let is_aligned = !days::disagree(uid, &event::unflatten(&after));
    if was_aligned && !is_aligned {
        let aligned = days::repair(uid, &after, authority).ok_or_else(reversed_days)?;
        *edits = event::replace(before, &aligned);
    }
    Ok(())
}

/// The refusal of an undo or a restore that would put a policy's days out of order.
pub(super) fn reversed_days() -> CommandError {
    CommandError::NotAllowed("the policy would end before it starts".into())
}

/// Whether a path is a field or one of its members, as `locations/1/name` is of `locations`.
fn is_inside(path: &str, field: &str) -> bool {
    path.strip_prefix(field).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
