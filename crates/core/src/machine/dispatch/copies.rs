//! Requests that import an edit of an event's copy in an external system.
//!
//! `write::handlers::external::import` decides what the edit changes. This module adds the steps that need the outbox.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::ids::Incarnation;
use fasti_base::person::Tag;
use fasti_events::privacy::is_redacted;
use fasti_policy::parts;

use super::Dispatcher;
use crate::model::command::{
    CopyOutcome, CopyOwner, Handled, Handler, ImportCopy, ImportEdit, Observation, Provenance,
};
use crate::outbox::{StepContext, SubscriptionId};
use crate::state::calendars::copies;
use crate::state::rules::{history, meetings};
use crate::write::handlers::ended_conflicts;
use crate::write::handlers::external::import::{self, Imported, Role};
use crate::write::handlers::meetings::app_splits;
use crate::write::handlers::rooms::booker_note::BookerNote;
use crate::write::interpret::booked_room;

impl Handler<ImportEdit> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: ImportEdit) -> Handled<ImportEdit> {
        let outcome = import_copy(self, request.into(), Role::Source)?;
        Ok(outcome != CopyOutcome::Deferred)
    }
}

impl Handler<ImportCopy> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: ImportCopy) -> Handled<ImportCopy> {
        // An item can have any member, but only the connector's facts count.
        let request = ImportCopy { observed: request.observed, ..request.edit.into() };
        import_copy(self, request, Role::Calendar)
    }
}

/// `default_role` applies unless the calendar is a room's or an invitee's.
fn import_copy(
    node: &mut Dispatcher<'_>,
    ImportCopy { mut edit, observed }: ImportCopy,
    default_role: Role,
) -> Result<CopyOutcome, CommandError> {
    let id = edit.subscription;
    let uid = &edit.uid.clone();
    let subscription = node.outbox.subscription(&id.to_string())?;
    booked_room::remove_from_copy(node.log, node.calendars, &mut edit, &observed);
    let is_stand_in = meetings::is_edit_of_stand_in(node.log, node.calendars, &subscription, &edit);

    // While a delivery is in flight, the system's copy may already be outdated.
    if node.recovery.is_catching_up() || node.outbox.is_in_flight(id, uid) {
        return Ok(CopyOutcome::Deferred);
    }

    let room = subscription.filter.room;
    let role = match (edit.owner.invitee(), room) {
        (Some(_), _) => Role::Invitee,
        (None, Some(_)) => Role::Room,
        (None, None) => default_role,
    };
    let branch_log = Incarnation(node.rng.next());
    let cx = import::Context { observed: &observed, role, branch_log };
    let existed = !history::heads(node.log, node.calendars, uid).is_empty();
    let is_source = !is_stand_in && is_original(&edit, &observed, existed);

    // A room's invitation books on behalf of the organizer.
    let organizer = match (room, role) {
        (Some(_), Role::Invitee) => node.outbox.source_calendar(node.calendars, uid),
        _ => None,
    };
    let booker = organizer.as_ref().unwrap_or(&subscription);
    let actor = Actor::system(&subscription.name);
    let tx = &mut node.transaction(&actor);
    tx.set_from_copy();
    let booker_note = if booker.target.is_calendar() {
        let editor = copies::editor_of(&booker.name);
        BookerNote::prepare_import(tx, (uid.as_str(), editor), &edit, &observed)
    } else {
        None
    };

    // Remove the differences that must not count as edits.
    if subscription.target.is_import_only() {
        import::keep_redactions(tx, &mut edit, !subscription.target.is_calendar())?;
    }
    let is_members_write = import::skip_members_write(tx, &mut edit, &observed);
    let undo_reason = if is_stand_in { None } else { import::keep_whole(tx, &mut edit, &observed) };

    // Another office's write may be of an edit that was just undone.
    let may_be_late = is_members_write && !observed.unwritten_since.is_empty();
    let redelivers = observed.needs_delivery
        || may_be_late
        || import::is_edited_invitation(tx, &edit, &observed);
    let is_forgotten = import::is_forgotten_copy(tx, &observed);
    let overrules_invitees = import::overrules_invitees(tx, &edit, &observed);

    let Imported { heads, outcome } = match &edit.before {
        // The system has only applied one of Fasti's own writes, perhaps of an event that is gone.
        Some((before, heads)) if redelivers && Some(before) == edit.event.as_ref() => {
            heads.clone().into()
        }
        _ if is_stand_in => import::ignore(tx, &edit, room, role)?,
        _ => app_splits::with_import(tx, &edit, |tx| match room {
            Some(room) => import::import_from_room(tx, &edit, cx, room),
            None => import::import(tx, &edit, cx),
        })?,
    };
    ended_conflicts::log(tx);
    if matches!(outcome, CopyOutcome::Held | CopyOutcome::Absorbed) {
        return Ok(outcome);
    }

    if let Some(reason) = undo_reason {
        import::restore(tx, uid, reason, role);
    }
    // Overruling is no user's edit, and a note on the organizer's copy reaches all guests.
    if role == Role::Calendar && !overrules_invitees {
        ended_conflicts::leave_note(tx, uid);
    }
    let has_new_note = booker_note.is_some_and(|note| note.leave(tx));

    // A confidential or erased event has no edit to replay.
    if redelivers && !existed {
        tx.resend(uid);
    }
    if is_source {
        record_source(node, &actor, uid);
    }

    // The system's copy can differ from the result even if nothing changed here.
    let is_rooms_edit = room.is_some() && edit.owner.invitee().is_none() && !is_members_write;
    let needs_delivery = edit.before.is_none()
        || is_rooms_edit
        || heads != history::heads(node.log, node.calendars, uid)
        || redelivers;
    // A policy's meetings and deadlines have no edits.
    let is_forgotten_part = is_forgotten && parts::is_part(uid);
    let is_known = existed || is_forgotten_part;

    node.outbox.imported(edit, heads);
    if is_known && needs_delivery {
        redeliver(node, id, uid, is_forgotten)?;
    }
    if existed && has_new_note {
        redeliver(node, booker.id, uid, false)?;
    }
    Ok(outcome)
}

/// Whether this edit shows that the system has the event's original. `existed` says whether Fasti had the event before.
fn is_original(edit: &ImportEdit, observed: &Observation, existed: bool) -> bool {
    match (&edit.owner, &edit.before) {
        (CopyOwner::Organizer, _) => true,
        (owner, _) if owner.is_former() => false,
        (CopyOwner::Attendee(_) | CopyOwner::Room(_), _) => !existed,
        // A restored node finds the copies that it wrote. A stand-in is one even without its mark.
        (CopyOwner::Shared, None) => {
            let is_copy = observed.provenance == Some(Provenance::Copy)
                || edit.event.as_ref().is_some_and(is_redacted);
            !existed || !is_copy
        }
        // A meeting's only guest may have become its owner.
        (CopyOwner::Shared, Some((before, _))) => {
            before.contains_key("replyTo")
                && edit.event.as_ref().is_some_and(|after| !after.contains_key("replyTo"))
        }
    }
}

/// Records that a system has the original. Otherwise, making the event private would replace that with its stand-in.
fn record_source(node: &mut Dispatcher<'_>, system: &Actor, uid: &str) {
    let source = system.name().map(Tag::of);
    if source.is_some() && node.calendars.event(node.log, uid).is_some() {
        node.calendars.people_mut().update(uid, |people| people.sources.extend(source));
    }
}

/// Queues an event for only this subscription.
fn redeliver(
    node: &mut Dispatcher<'_>,
    id: SubscriptionId,
    uid: &str,
    is_forgotten: bool,
) -> Result<bool, CommandError> {
    node.refresh_bookings();
    let step = StepContext {
        log: node.log,
        calendars: node.calendars,
        gossip: node.gossip,
        now: node.now,
    };
    node.outbox.tell_again(step, id, uid, is_forgotten)
}
