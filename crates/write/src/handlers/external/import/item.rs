//! Imports one changed item: applies the changes that its calendar may make, and undoes the others.
//!
//! - `ImportEdit::event` is the item's new version, or `None` if it was deleted. `ImportEdit::before` is the last version that both
//!   sides shared, or `None` if the item is new to Fasti.
//! - The event's [`Home`] is where it has its original. With the calendar's [`Role`], that gives a [`verdict`] on each kind of change.
//! - To *restore* an item is to overwrite it with Fasti's version, usually with an edit note that tells its user why.
//! - An import returns the heads that the system knows afterward.

use fasti_base::error::CommandError;
use fasti_base::ids::ResourceId;
use fasti_base::mutation::{Mutation, is};
use fasti_events::edit_note::EditNote;
use fasti_events::meeting::Meeting;
use fasti_events::status::Status;
use fasti_model::{CopyOutcome, ImportEdit};
use fasti_policy::parts;
use fasti_state::calendars::copies::{self, RecordedHome};
use fasti_state::calendars::recent::Half;
use fasti_state::rules::{effective, history};

use super::changes::{self, Permitted};
use super::context::{Context, Imported};
use super::home::{self, Finding};
use super::table::{Home, ImportAction, Kind, Role, verdict};
use super::{organizer, store};
use crate::handlers::meetings::{app_splits, meeting_edits};
use crate::handlers::rooms::claims;
use crate::transaction::Transaction;

const ADDED_ROOM: &str =
    "only the organizer can add a room; book it for this event in Fasti instead";

/// Imports an edit from a synced calendar, as far as the event's home and the calendar's role allow.
pub fn import(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    cx: Context<'_>,
) -> Result<Imported, CommandError> {
    if edit.owner.is_former() {
        return organizer::moved_away(tx, edit).map(Imported::from);
    }
    organizer::mark_earlier_import(tx, edit)?;
    home::check_arrived(tx, edit, cx.observed)?;

    let Finding { home, may_be_original } = home::of(tx, edit, cx.observed);
    let edit = &without_local_changes(tx, edit, home, cx.role);
    let uid = &edit.uid;

    if awaits_operator(tx, edit, home, cx) {
        return Ok(Imported { heads: Vec::new(), outcome: CopyOutcome::Held });
    }
    // A deliberate bug, which mutation tests switch on to show that they catch it.
    if is(Mutation::IgnoreEditAfterNote)
        && copies::note(tx.calendars().people().pages(), tx.editor(), uid).is_some()
    {
        tx.resend(uid);
        return Ok(history::heads(tx.state(), uid).into());
    }
    if let Some(outcome) = change_policy_meeting(tx, edit, home, cx)? {
        return Ok(Imported { heads: Vec::new(), outcome });
    }

    // An ordinary event may say that a policy requires it, as a duplicate of a policy's meeting does. That claim is not imported.
    let policy_claim =
        edit.event.as_ref().and_then(|item| meeting_edits::PolicyReference::of(tx, uid, item));
    let without_claim = policy_claim.as_ref().map(|claim| claim.detached(tx, edit));

    // Write the permitted changes. A policy's meetings and dates (its *parts*) are derived from its terms, and never written.
    let Permitted { edit: permitted, dropped } =
        changes::permitted(tx, without_claim.as_ref().unwrap_or(edit), home, cx.role)?;
    let heads = match permitted {
        Some(permitted) if !parts::is_part(uid) => store::write(tx, &permitted, home, cx)?,
        _ => history::heads(tx.state(), uid),
    };

    if let Some(reason) = dropped {
        // Apps split a series by shortening it and creating a new one. Remember a dropped first half, in case the second arrives.
        if home == Home::OtherOffice {
            app_splits::note_shortening(tx, edit, Half::Undone);
        } else if !may_be_original {
            app_splits::note_shortening(tx, edit, Half::Refused);
        }

        // Restoring the item could overwrite an original that another office imports.
        if may_be_original {
            return Ok(Imported { heads, outcome: CopyOutcome::Ignored });
        }
        restore(tx, uid, reason, cx.role);
        return Ok(heads.into());
    }

    // No visible change was dropped, so a user's edit ends the note about their previous one.
    if loses_added_room(tx, edit, cx) {
        restore(tx, uid, ADDED_ROOM, Role::Calendar);
    } else if is_users_edit(edit) {
        tx.set_note(uid, None);
    }
    if cx.role == Role::Calendar
        && let Some(claim) = policy_claim
    {
        claim.leave_note(tx, uid, edit.before.is_none());
        tx.resend(uid);
    }
    Ok(heads.into())
}

/// Drops a change to the *stand-in* for a user's private event, which a calendar gets in place of the event itself.
/// Removing the stand-in from a room's calendar still releases the room.
pub fn ignore(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    room: Option<ResourceId>,
    role: Role,
) -> Result<Imported, CommandError> {
    let heads = history::heads(tx.state(), &edit.uid);
    let is_removed = edit.event.as_ref().is_none_or(Status::has_cancellation);
    if is_removed && let Some(room) = room {
        tx.refresh_bookings();
        claims::release(tx, &edit.uid, &[room])?;
    } else if let ImportAction::Restore(reason) = verdict(Home::Private, role, Kind::Details)
        && changes::is_visible(tx, edit)
    {
        restore(tx, &edit.uid, reason, role);
    }
    Ok(heads.into())
}

/// Has the item overwritten with Fasti's version, with a note that gives `reason`. Rooms' and attendees' calendars get no
/// note.
pub fn restore(tx: &mut Transaction<'_>, uid: &str, reason: &str, role: Role) {
    tx.resend(uid);
    if role != Role::Calendar {
        return tx.set_note(uid, None);
    }

    let note = effective::scheduled(tx.state(), uid).map(|event| {
        EditNote::new(uid, event.object(), format!("was undone: {reason}"), tx.time())
    });
    tx.set_note(uid, note.as_ref());
}

/// The edit without the differences that concern only this calendar: reminders, colors, and the label in a policy's title.
fn without_local_changes(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    home: Home,
    role: Role,
) -> ImportEdit {
    let mut edit = edit.clone();
    if verdict(home, role, Kind::Personal) == ImportAction::KeepLocal {
        changes::keep_local(tx, &mut edit);
    }
    if matches!(home, Home::Policy | Home::ApprovedPolicy) {
        changes::keep_label(&mut edit);
    }
    edit
}

/// Whether the edit is a deletion that an operator must first confirm.
fn awaits_operator(tx: &Transaction<'_>, edit: &ImportEdit, home: Home, cx: Context<'_>) -> bool {
    if verdict(home, cx.role, Kind::Deletion) != ImportAction::Hold || cx.observed.is_confirmed {
        return false;
    }
    let was_live =
        edit.before.as_ref().is_some_and(|(before, _)| !Status::has_cancellation(before));
    let is_deleted = edit.event.as_ref().is_none_or(Status::has_cancellation);
    was_live && is_deleted && changes::is_visible(tx, edit)
}

/// Applies an edit of a policy's meeting, or a new event that continues or copies it. Returns `None` if the item is
/// neither, or this calendar may not change the meeting. The ordinary import then continues.
///
/// Such a new event is *absorbed*: it becomes a change to the policy, and the connector deletes its item.
fn change_policy_meeting(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    home: Home,
    cx: Context<'_>,
) -> Result<Option<CopyOutcome>, CommandError> {
    if !verdict(Home::PolicyMeeting, cx.role, Kind::Time).is_written() {
        return Ok(None);
    }
    let Some(after) = &edit.event else { return Ok(None) };
    let uid = &edit.uid;

    match (home, &edit.before) {
        (Home::PolicyMeeting, Some((before, _))) if before != after && tx.event(uid).is_ok() => {
            match meeting_edits::edit(tx, uid, before, after, true) {
                Ok(outcome) => report(tx, &outcome),
                Err(CommandError::Invalid { problem, .. }) => restore(tx, uid, &problem, cx.role),
                Err(error) => return Err(error),
            }
            Ok(Some(CopyOutcome::Decided))
        }
        // The item was already absorbed, but the connector stopped before it deleted it.
        (Home::Here, None) if home::recorded(tx, uid) == Some(RecordedHome::Meeting) => {
            Ok(Some(CopyOutcome::Absorbed))
        }
        (Home::Here, None) => {
            let Some(outcome) = meeting_edits::absorb(tx, uid, after)? else { return Ok(None) };
            report(tx, &outcome);
            Ok(Some(CopyOutcome::Absorbed))
        }
        _ => Ok(None),
    }
}

/// Shows the user what became of their change to a policy's meeting.
fn report(tx: &mut Transaction<'_>, outcome: &meeting_edits::Outcome) {
    outcome.leave_note(tx);
    if let Some(uid) = outcome.outdated_copy() {
        tx.resend(uid);
    }
}

/// Whether a guest has added a room to an item that Fasti keeps current, and the event did not get it.
fn loses_added_room(tx: &Transaction<'_>, edit: &ImportEdit, cx: Context<'_>) -> bool {
    let Some((before, _)) = &edit.before else { return false };
    let Some(after) = &edit.event else { return false };
    let old_meeting = Meeting::of(before);
    let new_meeting = Meeting::of(after);
    let added = &new_meeting.resources() - &old_meeting.resources();
    if added.is_empty() || !matches!(cx.role, Role::Calendar | Role::Invitee) {
        return false;
    }

    let Ok(stored) = tx.event(&edit.uid) else { return false };
    let event = stored.event.object();
    cx.observed.may_write(&edit.owner, event) && !added.is_subset(&Meeting::of(event).resources())
}

/// A deleted item that returns does not count: another office that shares the calendar may have restored it, with the same note.
fn is_users_edit(edit: &ImportEdit) -> bool {
    let before = edit.before.as_ref().map(|(before, _)| before);
    before != edit.event.as_ref() && !before.is_some_and(Status::has_cancellation)
}
