//! The command that applies an external system's copy of an event.

use fasti_calendar::ical;
use serde_json::json;

use super::claims::{self, Reason};
use super::events;
use crate::error::{CommandError, Condition, Object};
use crate::events::place::says_when;
use crate::events::policy::parts;
use crate::events::status::Status;
use crate::ids::{EntryHash, Incarnation, ResourceId};
use crate::interpret::{Change, Interpretation};
use crate::model::ImportEdit;
use crate::rules::bookings::{self, Times};
use crate::rules::{history, policies};
use crate::transaction::Transaction;

/// Returns the latest edits of the event that the system knows afterward. `branch_log` is an unused log.
pub(crate) fn import(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    branch_log: Incarnation,
) -> Result<Vec<EntryHash>, CommandError> {
    let uid = &edit.uid;
    let interpretation =
        tx.interpret(uid, Change::Import { edit, branch_log }, &Condition::Always)?;
    let is_protected = parts::is_part(uid) || policies::has_approvals(tx.calendars(), uid);
    if is_protected
        && !matches!(interpretation, Interpretation::Edit(_))
        && is_moved_or_renamed(edit)
    {
        tx.resend(uid);
    }
    match interpretation {
        Interpretation::Outdated(heads) => return Ok(heads),
        Interpretation::Unchanged(_) => {}
        Interpretation::Edit(edit) if edit.is_concurrent() => {
            let (entry, effect) = tx.commit(*edit)?;
            // Only the merge shows which values won.
            if let Ok(merged) = tx.event(uid) {
                claims::follow_edit(tx, uid, effect.before.as_ref(), &merged.event)?;
            }
            return Ok(vec![entry]);
        }
        sequential @ Interpretation::Edit(_) => drop(events::apply(tx, uid, sequential)?),
    }
    Ok(history::heads(tx.log(), tx.calendars(), uid))
}

/// Whether a user's change makes the system show something else. Other differences may be the
/// server's own, and writing over those would never end.
fn is_moved_or_renamed(edit: &ImportEdit) -> bool {
    let Some((before, _)) = &edit.before else { return false };
    edit.event.as_ref().is_none_or(|after| {
        let mut changed = ical::changed(before, after).into_iter();
        changed.any(|name| name == "title" || name != "status" && says_when(name))
            || Status::has_cancellation(before) != Status::has_cancellation(after)
    })
}

/// Like [`import`], for a room's calendar. Adding an event books the room, and removing it releases the room.
pub(crate) fn import_from_room(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    branch_log: Incarnation,
    room: ResourceId,
) -> Result<Vec<EntryHash>, CommandError> {
    let uid = &edit.uid;
    if parts::is_part(uid) {
        return import(tx, edit, branch_log);
    }
    tx.refresh_bookings();
    bookings::register(tx.calendars(), &room)?;
    let (log, all_bookings) = (tx.log(), tx.calendars().bookings());
    let was_booked = all_bookings.of_event(uid).any(|resource| resource == room);
    let creator = tx.event(uid).ok().and_then(|copy| copy.creator);
    let is_ours = creator.is_some_and(|key| log.roster().keys(&log.origin()).contains(&key));
    let is_canceled = |event: &Object| Status::of(event) == Status::Canceled;
    if edit.event.as_ref().is_none_or(is_canceled) {
        // A room's calendar cannot cancel another office's event, or one that has another room.
        let rooms: Vec<_> =
            all_bookings.of_event(uid).filter(|id| all_bookings.is_booked(id, uid)).collect();
        if is_ours && (rooms == [room] || rooms.is_empty() && !was_booked) {
            return import(tx, edit, branch_log);
        }
        claims::release(tx, uid, &[room])?;
        return Ok(edit.before.as_ref().map(|(_, heads)| heads.clone()).unwrap_or_default());
    }
    let heads = import(tx, edit, branch_log)?;
    // The event moved here from another room's calendar, whose deletion was imported first.
    if is_ours && !was_booked && edit.before.is_none() && tx.event(uid)?.event.is_canceled() {
        let confirm = Object::from_iter([("status".to_owned(), json!("confirmed"))]);
        events::write(tx, uid, Change::Patch(confirm), &Condition::Always)?;
    }
    // A released booking may still be in the room's calendar, which is not a new request.
    let is_added = edit.before.as_ref().is_none_or(|(before, _)| is_canceled(before));
    if (is_added || !was_booked)
        && !tx.calendars().bookings().is_booked(&room, uid)
        && let Some(copy) = tx.event(uid).ok().filter(|copy| !copy.event.is_canceled())
        && let Ok(times) = Times::of(&copy.event, tx.time())
        && !times.is_over(tx.time())
    {
        claims::claim(tx, room, uid, times, Reason::Requested)?;
    }
    Ok(heads)
}
