//! The command that applies an external system's copy of an event.
//!
//! [`home`] finds where the event has its original, and [`table`] says which kinds of changes this calendar may make to it.
//! The others are dropped, and Fasti writes the copy again.
//!
//! The event in the external system is called the *item* or the *copy*. `ImportEdit::event` is its new version, and
//! `ImportEdit::before` is the last version that both sides shared. To *restore* a copy is to overwrite it with Fasti's
//! version, usually with a *note* that tells its user why their change was undone.

mod changes;
mod echoes;
mod home;
mod partial;
mod redactions;
mod table;

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::{EntryHash, Incarnation, ResourceId};
use fasti_base::mutation::{Mutation, is};
use fasti_calendar::ical;
use fasti_events::edit_note::EditNote;
use fasti_events::meeting::Meeting;
use fasti_events::origin::{
    EXTERNAL, INVITE, ORGANIZER_CONNECTED, is_external_meeting, is_invited_elsewhere,
};
use fasti_events::parsed::Event;
use fasti_events::participant::Response;
use fasti_events::place::says_when;
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_events::{overrides, timing};
use fasti_policy::parts;
use fasti_replication::log::graph::Index;
use serde_json::json;

use self::changes::Permitted;
pub(crate) use self::echoes::skip_members_write;
pub(crate) use self::home::is_forgotten_copy;
pub(crate) use self::partial::keep_whole;
pub(crate) use self::redactions::keep_redactions;
pub(crate) use self::table::Role;
use self::table::{Home, Kind, Verdict, verdict};
use super::attachments;
use crate::model::{CopyOutcome, CopyOwner, ImportEdit, Observation, Provenance};
use crate::state::calendars::copies::{self, RecordedHome};
use crate::state::calendars::documents::edit_of;
use crate::state::calendars::recent::Half;
use crate::state::rules::invitations::Invited;
use crate::state::rules::{bookings, effective, history, policies};
use crate::write::handlers::adoption::submission;
use crate::write::handlers::events;
use crate::write::handlers::meetings::{app_splits, meeting_edits};
use crate::write::handlers::rooms::claims;
use crate::write::interpret::{Change, Interpretation, Responses};
use crate::write::transaction::Transaction;

const ADDED_ROOM: &str =
    "only the organizer can add a room; book it for this event in Fasti instead";

/// The circumstances of an import.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) observed: &'a Observation,
    pub(crate) role: Role,
    /// An unused log, in case the edit is concurrent.
    pub(crate) branch_log: Incarnation,
}

pub(crate) struct Imported {
    /// The latest edits of the event that the system knows afterward.
    pub(crate) heads: Vec<EntryHash>,
    pub(crate) outcome: CopyOutcome,
}

impl From<Vec<EntryHash>> for Imported {
    fn from(heads: Vec<EntryHash>) -> Self {
        Self { heads, outcome: CopyOutcome::Decided }
    }
}

/// Imports one changed item: applies the permitted changes, and has the copy restored if a visible change was dropped.
pub(crate) fn import(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    cx: Context<'_>,
) -> Result<Imported, CommandError> {
    if edit.owner.is_former() {
        return moved_away(tx, edit).map(Imported::from);
    }
    mark_earlier_import(tx, edit)?;
    home::check_arrived(tx, edit, cx.observed)?;

    let (home, may_be_original) = home::of(tx, edit, cx.observed);
    let mut edit = edit.clone();
    if verdict(home, cx.role, Kind::Personal) == Verdict::KeepLocal {
        changes::keep_local(tx, &mut edit);
    }
    if matches!(home, Home::Policy | Home::ApprovedPolicy) {
        changes::keep_label(&mut edit);
    }
    let edit = &edit;
    let uid = &edit.uid;

    if is_held(tx, edit, home, cx) {
        return Ok(Imported { heads: Vec::new(), outcome: CopyOutcome::Held });
    }
    if is(Mutation::IgnoreEditAfterNote)
        && copies::note(tx.calendars().people().pages(), tx.editor(), uid).is_some()
    {
        tx.resend(uid);
        return Ok(history::heads(tx.log(), tx.calendars(), uid).into());
    }
    if let Some(outcome) = change_meeting(tx, edit, home, cx)? {
        return Ok(Imported { heads: Vec::new(), outcome });
    }

    let claim = edit.event.as_ref().and_then(|copy| meeting_edits::Claim::of(tx, uid, copy));
    let detached = claim.as_ref().map(|claim| claim.detached(tx, edit));
    let Permitted { edit: permitted, dropped } =
        changes::permitted(tx, detached.as_ref().unwrap_or(edit), home, cx.role)?;
    let heads = match permitted {
        Some(permitted) if !parts::is_part(uid) => write(tx, &permitted, home, cx)?,
        _ => history::heads(tx.log(), tx.calendars(), uid),
    };

    if let Some(reason) = dropped {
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

    let before = edit.before.as_ref().map(|(before, _)| before);
    // A deleted copy may have been restored, with the same note, by another office that shares the calendar.
    let is_users_edit =
        before != edit.event.as_ref() && !before.is_some_and(Status::has_cancellation);
    if loses_added_room(tx, edit, cx) {
        restore(tx, uid, ADDED_ROOM, Role::Calendar);
    } else if is_users_edit {
        tx.set_note(uid, None);
    }
    if cx.role == Role::Calendar
        && let Some(claim) = claim
    {
        claim.leave_note(tx, uid, edit.before.is_none());
        tx.resend(uid);
    }
    Ok(heads.into())
}

/// Whether a guest has added a room to a copy that Fasti keeps current, and the event did not get it.
fn loses_added_room(tx: &Transaction<'_>, edit: &ImportEdit, cx: Context<'_>) -> bool {
    let (Some((before, _)), Some(after)) = (&edit.before, &edit.event) else { return false };
    let [old, new] = [before, after].map(Meeting::of);
    let added = &new.resources() - &old.resources();
    !added.is_empty()
        && matches!(cx.role, Role::Calendar | Role::Invitee)
        && tx.event(&edit.uid).is_ok_and(|copy| {
            let event = copy.event.object();
            cx.observed.may_write(&edit.owner, event)
                && !added.is_subset(&Meeting::of(event).resources())
        })
}

/// Whether the edit is a deletion that must wait for an operator.
fn is_held(tx: &Transaction<'_>, edit: &ImportEdit, home: Home, cx: Context<'_>) -> bool {
    verdict(home, cx.role, Kind::Deletion) == Verdict::Hold
        && !cx.observed.is_confirmed
        && edit.event.as_ref().is_none_or(Status::has_cancellation)
        && edit.before.as_ref().is_some_and(|(before, _)| !Status::has_cancellation(before))
        && changes::is_visible(tx, edit)
}

/// Applies an edit of a policy's meeting, or a new event that continues or copies it. Returns `None` if the item is
/// neither, or this calendar may not change the meeting. The ordinary import then continues.
fn change_meeting(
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

    let result = match (home, &edit.before) {
        (Home::PolicyMeeting, Some((before, _))) if before != after && tx.event(uid).is_ok() => {
            meeting_edits::edit(tx, uid, before, after, true).map(Some)
        }
        // The connector stopped before it deleted the item.
        (Home::Here, None) if home::recorded(tx, uid) == Some(RecordedHome::Meeting) => {
            return Ok(Some(CopyOutcome::Absorbed));
        }
        (Home::Here, None) => meeting_edits::absorb(tx, uid, after),
        _ => Ok(None),
    };
    let outcome = match result {
        Ok(Some(outcome)) => outcome,
        Err(CommandError::Invalid { problem, .. }) if home == Home::PolicyMeeting => {
            restore(tx, uid, &problem, cx.role);
            return Ok(Some(CopyOutcome::Decided));
        }
        other => return other.map(|_| None),
    };

    outcome.leave_note(tx);
    if let Some(uid) = outcome.outdated_copy() {
        tx.resend(uid);
    }
    if home == Home::PolicyMeeting {
        return Ok(Some(CopyOutcome::Decided));
    }
    Ok(Some(CopyOutcome::Absorbed))
}

/// Has the copy overwritten with Fasti's version, with a note that gives `reason`. Rooms' and attendees' calendars get no
/// note.
pub(crate) fn restore(tx: &mut Transaction<'_>, uid: &str, reason: &str, role: Role) {
    tx.resend(uid);
    if role != Role::Calendar {
        return tx.set_note(uid, None);
    }

    let note = effective::scheduled(tx.log(), tx.calendars(), uid).map(|event| {
        EditNote::new(uid, event.object(), format!("was undone: {reason}"), tx.time())
    });
    tx.set_note(uid, note.as_ref());
}

/// Applies the permitted part of an edit, and records what it shows about the event's origin. Returns the latest edits that
/// the system knows afterward.
fn write(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    home: Home,
    cx: Context<'_>,
) -> Result<Vec<EntryHash>, CommandError> {
    let uid = &edit.uid;
    let current = tx.working_copy(uid);
    let is_foreign =
        |event: &Event| event.policy().is_none() && is_invited_elsewhere(event.object());
    let reveals_organizer = edit.owner == CopyOwner::Organizer
        && edit.before.is_none()
        && current
            .as_ref()
            .is_some_and(|event| is_foreign(event) && !is_external_meeting(event.object()))
        && !home::is_inviter(tx, uid);

    // Only the meeting's home is a source of it. Counting another item would stop Fasti's writes to the home.
    let mut observed = cx.observed.clone();
    observed.has_organizer &=
        matches!(home, Home::Here | Home::Uncertain) && current.as_ref().is_none_or(is_foreign);
    let cx = Context { observed: &observed, ..cx };
    let heads = attachments::retry_copy_without(tx, edit, |tx, edit| apply_copy(tx, edit, cx))?;

    // The calendar that imported the meeting first stops counting as its organizer.
    if reveals_organizer {
        let mark = Object::from_iter([(ORGANIZER_CONNECTED.into(), json!(true))]);
        events::write(tx, uid, Change::Patch(mark), &Condition::Always)?;
    }

    let is_original = observed.calendar.is_some() && observed.provenance != Some(Provenance::Copy);
    if is_original && current.is_none() && tx.event(uid).is_ok() {
        tx.record_home(uid, RecordedHome::Calendar(edit.subscription));
    }
    if edit.owner == CopyOwner::Organizer
        && let Ok(copy) = tx.event(uid)
        && let Some(patch) = observed.leave_to_server(copy.event.object())
    {
        events::write(tx, uid, Change::Patch(patch), &Condition::Always)?;
    }
    Ok(heads)
}

/// Whether an invitee changed what only the organizer may. A delivery then restores the copy, or warns if it cannot.
pub(crate) fn is_edited_invitation(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    observed: &Observation,
) -> bool {
    if edit.owner.invitee().is_none() {
        return false;
    }
    let Some((before, _)) = &edit.before else { return false };
    let Some(after) = &edit.event else { return false };

    let is_reworded =
        ["title", "description"].iter().any(|name| before.get(*name) != after.get(*name));
    tx.event(&edit.uid).is_ok_and(|copy| match copy.event.object() {
        event if observed.may_write(&edit.owner, event) => {
            is_reworded || timing::is_moved(before, after)
        }
        event => is_external_meeting(event) && timing::is_moved(before, after),
    })
}

/// Whether the organizer's copy is about to replace a version that came from invitees' copies.
pub(crate) fn overrules_invitees(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    observed: &Observation,
) -> bool {
    edit.owner == CopyOwner::Organizer
        && tx
            .event(&edit.uid)
            .is_ok_and(|copy| !observed.may_write(&edit.owner, copy.event.object()))
}

/// Handles an item whose event continues in another calendar. Returns the edits that the system already knew.
///
/// If the item was the organizer's, the meeting is marked as external, so it follows its invitees' copies until the new
/// organizer's copy is imported. If that import has already happened, nothing changes.
fn moved_away(tx: &mut Transaction<'_>, edit: &ImportEdit) -> Result<Vec<EntryHash>, CommandError> {
    let Some((before, heads)) = &edit.before else { return Ok(Vec::new()) };
    let lost_organizer = tx.event(&edit.uid).is_ok_and(|copy| {
        let event = copy.event.object();
        copy.event.policy().is_none()
            && is_invited_elsewhere(event)
            && before
                .get("replyTo")
                .is_some_and(|organizer| event.get("replyTo") == Some(organizer))
    });
    if lost_organizer {
        let mark = Object::from_iter([(EXTERNAL.into(), json!(true))]);
        events::write(tx, &edit.uid, Change::Patch(mark), &Condition::Always)?;
    }
    Ok(heads.clone())
}

/// Interprets the copy and writes the resulting edit, if any. Returns the latest edits that the system knows afterward.
fn apply_copy(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    Context { observed, branch_log, role }: Context<'_>,
) -> Result<Vec<EntryHash>, CommandError> {
    let uid = &edit.uid;
    let change = Change::Import { edit, observed, branch_log };
    let interpretation = tx.interpret(uid, change, &Condition::Always)?;

    // The calendar repeated a pending change, and must show the approved version again.
    if policies::has_approvals(tx.calendars(), uid)
        && role != Role::Invitee
        && !matches!(interpretation, Interpretation::Edit(_))
        && changes::is_visible(tx, edit)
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
            submission::submit_if_required(tx, uid);
            return Ok(vec![entry]);
        }
        sequential @ Interpretation::Edit(_) => {
            let returns =
                history::was_erased(tx.log(), tx.calendars(), uid) && tx.event(uid).is_err();
            let written = events::apply(tx, uid, sequential)?;
            if returns {
                tx.alarm(format!("event {uid:?} was erased, and a new or restored subscription has imported it again"));
            }
            events::log_diagnostics(tx, &written);
        }
    }
    Ok(history::heads(tx.log(), tx.calendars(), uid))
}

/// Drops a change to the *stand-in* for a user's private event, which a calendar gets in place of the event itself.
/// Removing the stand-in from a room's calendar still releases the room.
pub(crate) fn ignore(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    room: Option<ResourceId>,
    role: Role,
) -> Result<Imported, CommandError> {
    let heads = history::heads(tx.log(), tx.calendars(), &edit.uid);
    let is_removed = edit.event.as_ref().is_none_or(Status::has_cancellation);
    if is_removed && let Some(room) = room {
        tx.refresh_bookings();
        claims::release(tx, &edit.uid, &[room])?;
    } else if let Verdict::Restore(reason) = verdict(Home::Private, role, Kind::Details)
        && changes::is_visible(tx, edit)
    {
        restore(tx, &edit.uid, reason, role);
    }
    Ok(heads.into())
}

/// Marks a meeting as external if this system created it before its copy was known to be an invitee's.
fn mark_earlier_import(tx: &mut Transaction<'_>, edit: &ImportEdit) -> Result<(), CommandError> {
    let uid = &edit.uid;
    if edit.owner.invitee().is_none() || !home::began_here(tx, uid) {
        return Ok(());
    }

    let edits = history::edits(tx.log(), tx.calendars(), uid);
    let writes = |at: &Index, field: &str| {
        edit_of(tx.log().graph(), *at)
            .is_some_and(|edit| edit.fields.iter().any(|(path, _)| path == field))
    };
    let Ok(copy) = tx.event(uid) else { return Ok(()) };

    // An organizer that was added later is a user of Fasti, or has a connected copy.
    let gained_organizer = copy.event.object().contains_key("replyTo")
        && !edits.first().is_some_and(|at| writes(at, "replyTo/imip"));
    if !gained_organizer
        && !is_external_meeting(copy.event.object())
        && !edits.iter().any(|at| writes(at, EXTERNAL))
    {
        let marks =
            Object::from_iter([(EXTERNAL.into(), json!(true)), (INVITE.into(), json!(false))]);
        events::write(tx, uid, Change::Patch(marks), &Condition::Always)?;
    }
    Ok(())
}

fn has_organizer(event: &Object) -> bool {
    event.contains_key("replyTo") || is_invited_elsewhere(event)
}

/// Like [`import`], for a room's calendar. Adding an event books the room, and removing it releases the room.
pub(crate) fn import_from_room(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    cx: Context<'_>,
    room: ResourceId,
) -> Result<Imported, CommandError> {
    let uid = &edit.uid;
    if parts::is_part(uid) {
        return import(tx, edit, cx);
    }
    tx.refresh_bookings();
    bookings::register(tx.calendars(), &room)?;
    if edit.owner.is_former() {
        claims::release(tx, uid, &[room])?;
        return moved_away(tx, edit).map(Imported::from);
    }
    if let Some(address) = edit.owner.invitee() {
        return import_invitation(tx, edit, cx, room, address);
    }

    // The copy that Fasti keeps in a room's calendar cannot change an organizer's meeting either.
    let is_guest = edit.owner == CopyOwner::Shared
        && tx.event(uid).is_ok_and(|copy| has_organizer(copy.event.object()))
        && !home::began_here(tx, uid);
    let (home, _) = home::of(tx, edit, cx.observed);
    let may_cancel = verdict(home, cx.role, Kind::Cancellation).is_written();
    let log = tx.log();
    let all_bookings = tx.calendars().bookings();
    let was_booked = all_bookings.of_event(uid).any(|resource| resource == room);
    let creator = tx.event(uid).ok().and_then(|copy| copy.creator);
    let is_ours = creator.is_some_and(|key| log.roster().keys(&log.origin()).contains(&key));

    let is_canceled = |event: &Object| Status::of(event) == Status::Canceled;
    if edit.event.as_ref().is_none_or(is_canceled) {
        // A room's calendar cannot cancel another office's event, or one that has another room.
        let rooms: Vec<_> =
            all_bookings.of_event(uid).filter(|id| all_bookings.is_booked(id, uid)).collect();
        let is_only_room = if rooms.is_empty() { !was_booked } else { rooms == [room] };
        if is_ours && !is_guest && may_cancel && is_only_room {
            return import(tx, edit, cx);
        }
        claims::release(tx, uid, &[room])?;
        return Ok(edit.before.as_ref().map(|(_, heads)| heads.clone()).unwrap_or_default().into());
    }

    if is_guest || !may_cancel {
        release_declined(tx, edit, room)?;
    }
    let imported = if is_guest {
        history::heads(tx.log(), tx.calendars(), uid).into()
    } else {
        import(tx, edit, cx)?
    };

    // The event moved here from another room's calendar, whose deletion was imported first.
    if is_ours && !was_booked && edit.before.is_none() && tx.event(uid)?.event.is_canceled() {
        let confirm = Object::from_iter([("status".to_owned(), json!("confirmed"))]);
        events::write(tx, uid, Change::Patch(confirm), &Condition::Always)?;
    }

    // A released booking may still be in the room's calendar, which is not a new request.
    let is_added = edit.before.as_ref().is_none_or(|(before, _)| is_canceled(before));
    let is_request = is_added || !was_booked;
    if is_request && !tx.calendars().bookings().is_booked(&room, uid) {
        claims::request(tx, room, uid)?;
    }
    Ok(imported)
}

/// Frees the occurrences that were deleted or declined in the room's copy of another calendar's event.
fn release_declined(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    room: ResourceId,
) -> Result<(), CommandError> {
    let (Some((before, _)), Some(after)) = (&edit.before, &edit.event) else { return Ok(()) };
    let uid = &edit.uid;
    let invited = Invited::of(tx.calendars(), uid, &tx.event(uid)?.event);
    let responses = invited
        .address_of(room)
        .map(|address| [before, after].map(|copy| Responses::of(Some(copy), address)));
    let declines = |id: &str| {
        responses.as_ref().is_some_and(|[old, new]| new.declines(id) && !old.declines(id))
    };

    // No occurrence has the empty ID, so this is the response to the series.
    if declines("") {
        return claims::release(tx, uid, &[room]);
    }
    let dropped = &overrides::dropped(after) - &overrides::dropped(before);
    release_occurrences(tx, room, uid, |id| {
        declines(id) || dropped.iter().any(|other| *other == id)
    })
}

/// Releases the room's bookings for the occurrences that have not ended and that `is_declined` selects by recurrence ID.
fn release_occurrences(
    tx: &mut Transaction<'_>,
    room: ResourceId,
    uid: &str,
    is_declined: impl Fn(&str) -> bool,
) -> Result<(), CommandError> {
    let register = bookings::register(tx.calendars(), &room)?;
    let now = tx.time().div_euclid(1000);
    let declined = register.live(uid, |_| true).filter(|key| {
        let slot = register.slot(*key);
        slot.end > now && is_declined(&slot.occurrence)
    });
    let declined = declined.collect();
    claims::release_claims(tx, room, uid, declined)
}

/// Imports a room's own copy of a meeting, which books the occurrences that the room has not declined.
fn import_invitation(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    cx: Context<'_>,
    room: ResourceId,
    address: &str,
) -> Result<Imported, CommandError> {
    let uid = &edit.uid;
    let imported = import(tx, edit, cx)?;

    let before = edit.before.as_ref().map(|(before, _)| before);
    let responses = Responses::of(edit.event.as_ref(), address);
    tx.refresh_bookings();
    if responses.series == Response::Declined {
        claims::release(tx, uid, &[room])?;
        return Ok(imported);
    }

    // Another change to the copy is no new request for a booking that the owner released.
    let is_request = !tx.calendars().bookings().of_event(uid).any(|resource| resource == room)
        || Responses::of(before, address) != responses
        || before
            .zip(edit.event.as_ref())
            .is_some_and(|(before, after)| ical::changed(before, after).into_iter().any(says_when));
    if !is_request {
        return Ok(imported);
    }

    // All offices see a booking, so a secret meeting becomes a private one.
    if tx.event(uid).is_ok_and(|copy| copy.event.privacy() == Privacy::Secret) {
        let private =
            Object::from_iter([(Privacy::FIELD.into(), json!(Privacy::Private.as_str()))]);
        events::write(tx, uid, Change::Patch(private), &Condition::Always)?;
    }
    // Only a released occurrence stays free when the booking later follows the series.
    claims::request(tx, room, uid)?;
    release_occurrences(tx, room, uid, |id| responses.declines(id))?;
    Ok(imported)
}
