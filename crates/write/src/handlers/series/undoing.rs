//! Takes back one request: its fields, the responses that it reset, its author's reminders and its rooms.
//!
//! Other changes since then stay. If one of them touches what the request wrote, nothing is undone. A guest's response is the
//! exception: one to a moved meeting gives way to the guest's earlier response, because the meeting returns to that time.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, invalid};
use fasti_base::ids::ResourceId;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::place::{REMOVED, says_when};
use fasti_events::responses::is_response;
use fasti_events::status::Status;
use fasti_events::time_fields;
use fasti_model::command::EditedEvent;
use fasti_state::calendars::undoable::{ChangedEvent, EventSnapshot};
use fasti_state::rules::bookings::Times;
use fasti_state::rules::collisions::warnings::Written;
use fasti_state::rules::effective;
use fasti_state::rules::wanted::Demand;

use super::editor::snapshot;
use super::rooms::check_may_change;
use crate::handlers::events;
use crate::handlers::rooms::claims;
use crate::handlers::rooms::reconcile::{Refused, Wanted, reconcile, times};
use crate::interpret::Change;
use crate::transaction::Transaction;

/// Undoes one of the actor's recent edits. Returns the occurrence that it named.
pub fn undo(tx: &mut Transaction<'_>, id: &str) -> Result<EditedEvent, CommandError> {
    let author = tx.actor().name().unwrap_or_default();
    let Some(edit) = tx.calendars().undoable().get(id, author, tx.time()) else {
        return Err(invalid("id", "you have no such edit, or it is too old to undo"));
    };
    for changed in &edit.events {
        if !is_as_left(changed, &snapshot(tx, &changed.uid)) {
            let now = tx.event(&changed.uid).ok().map(|copy| copy.etag);
            return Err(CommandError::Precondition { now });
        }
    }

    let (created, existing): (Vec<&ChangedEvent>, Vec<&ChangedEvent>) =
        edit.events.iter().partition(|changed| changed.before.fields.is_empty());
    let mut pending = false;
    for changed in existing {
        let rooms = rooms_to_book(changed, &snapshot(tx, &changed.uid));
        release_added_rooms(tx, changed)?;
        pending |= restore(tx, changed)?;
        for room in rooms {
            book_again(tx, &changed.uid, room, &created)?;
        }
    }
    for changed in created {
        remove(tx, &changed.uid)?;
    }
    Ok(EditedEvent {
        uid: edit.uid.clone(),
        recurrence_id: edit.recurrence_id.clone(),
        pending,
        undo: None,
    })
}

/// Whether an undo would take back only the edit's own work.
fn is_as_left(changed: &ChangedEvent, now: &EventSnapshot) -> bool {
    let ChangedEvent { before, after, .. } = changed;
    if now.erasures != after.erasures {
        return false;
    }
    if before.fields.is_empty() {
        return now.fields == after.fields && now.rooms == after.rooms;
    }
    if before.rooms != after.rooms && now.rooms != after.rooms {
        return false;
    }

    let written = changed_paths(&before.fields, &after.fields);
    let since = changed_paths(&after.fields, &now.fields);
    // The series' schedule gives its overrides and its end their meaning.
    let is_rescheduled = since.iter().any(|path| time_fields::is_of_series(path));
    if is_rescheduled && written.iter().any(|path| says_when(path)) {
        return false;
    }
    written.is_disjoint(&since)
}

/// The fields in which two versions differ, apart from responses.
fn changed_paths(old: &Flat, new: &Flat) -> BTreeSet<String> {
    event::replace(old, new).into_keys().filter(|path| !is_response(path)).collect()
}

/// Writes an event's earlier values. Returns whether that awaits approval.
fn restore(tx: &mut Transaction<'_>, changed: &ChangedEvent) -> Result<bool, CommandError> {
    let ChangedEvent { uid, before, after } = changed;
    let now = snapshot(tx, uid).fields;
    let inverse = event::replace(&after.fields, &before.fields);

    // A response that the edit left alone, and that has changed since, is not the undo's to decide.
    let mut answered = event::replace(&after.fields, &now);
    answered.retain(|path, _| !inverse.contains_key(path));

    let mut is_pending = false;
    if !inverse.is_empty() {
        is_pending = write(tx, uid, event::carried_over(&now, &inverse))?;

        // That write resets responses as any move does, so they take a second one.
        let mut responses = event::replace(&snapshot(tx, uid).fields, &before.fields);
        responses.retain(|path, _| is_response(path) && !answered.contains_key(path));
        if !responses.is_empty() {
            write(tx, uid, responses)?;
        }
    }

    if before.personal != after.personal {
        tx.set_personal(uid, &before.personal);
    }
    Ok(is_pending)
}

/// The rooms that the edit released, and those whose times it may have changed. One that was released since stays free.
fn rooms_to_book(changed: &ChangedEvent, now: &EventSnapshot) -> BTreeSet<ResourceId> {
    let ChangedEvent { before, after, .. } = changed;
    let mut rooms = &before.rooms - &after.rooms;
    if before.fields != after.fields {
        rooms.extend(before.rooms.intersection(&now.rooms));
    }
    rooms
}

fn release_added_rooms(
    tx: &mut Transaction<'_>,
    changed: &ChangedEvent,
) -> Result<(), CommandError> {
    let ChangedEvent { uid, before, after } = changed;
    if before.rooms == after.rooms {
        return Ok(());
    }
    check_may_change(tx, uid)?;
    let added: Vec<ResourceId> = after.rooms.difference(&before.rooms).copied().collect();
    claims::release(tx, uid, &added)
}

/// Books a room at an event's restored times. It takes them straight from the `created` events, so no waiting booking gets them.
fn book_again(
    tx: &mut Transaction<'_>,
    uid: &str,
    room: ResourceId,
    created: &[&ChangedEvent],
) -> Result<(), CommandError> {
    tx.refresh_bookings();
    let Some(event) = effective::scheduled(tx.state(), uid) else { return Ok(()) };
    let demand = if claims::followed(tx, uid).contains(&room) {
        Demand::Follow
    } else if tx.calendars().bookings().is_booked(&room, uid) {
        // Another office has booked it, and moves the booking.
        return Ok(());
    } else {
        claims::check_caught_up(tx, &room)?;
        Demand::Request
    };

    let mut wanted = Vec::new();
    for changed in created {
        wanted.push(Wanted { uid: &changed.uid, times: Times::none_after(tx.time()) });
    }
    wanted.extend(times(tx, room, uid, &event, demand));
    reconcile(tx, room, wanted, Refused::Retry)?;
    tx.check_collisions(uid, Written::Applied);
    Ok(())
}

/// Cancels an event that the edit created, and takes it out of its calendar.
fn remove(tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    let mut patch = Status::cancellation(tx.event(uid)?.event.kind());
    patch.insert(REMOVED.into(), true.into());
    let edits = event::merge_patch(&snapshot(tx, uid).fields, &patch)?;
    write(tx, uid, edits).map(drop)
}

/// Returns whether the edits await approval.
fn write(tx: &mut Transaction<'_>, uid: &str, edits: FieldEdits) -> Result<bool, CommandError> {
    Ok(events::write(tx, uid, Change::Undo(edits), &Condition::Always)?.pending)
}
