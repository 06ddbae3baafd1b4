//! Imports an item from a room's calendar. Adding an event there books the room, and removing it releases the room.
//!
//! `ImportEdit::event` is the item's new version, or `None` if it was deleted, and `ImportEdit::before` is the last
//! version that both sides shared. A room's item is one of these:
//!
//! | Item | A change to it |
//! |---|---|
//! | An invitation to the room, from a calendar server | Books the occurrences that the room has not declined |
//! | Fasti's copy of an organizer's meeting, where the room is an attendee | Books or releases the room, and never edits the meeting |
//! | Any other event | Is also imported as an ordinary edit |

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::ResourceId;
use fasti_calendar::ical;
use fasti_events::origin::is_invited_elsewhere;
use fasti_events::parsed::Event;
use fasti_events::participant::Response;
use fasti_events::place::says_when;
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_events::{overrides, timing};
use fasti_model::{CopyOwner, ImportEdit};
use fasti_policy::parts;
use fasti_state::rules::bookings::Times;
use fasti_state::rules::invited::Invited;
use fasti_state::rules::{bookings, history, room_zones};
use serde_json::json;

use super::context::{Context, Imported};
use super::table::{Kind, verdict};
use super::{home, item, organizer};
use crate::handlers::events;
use crate::handlers::rooms::claims;
use crate::interpret::{Change, Responses};
use crate::transaction::Transaction;

/// No occurrence has the empty recurrence ID, so it selects the response to the whole series.
const WHOLE_SERIES: &str = "";

/// Imports an item from the synced calendar of a room.
pub fn import_from_room(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    cx: Context<'_>,
    room: ResourceId,
) -> Result<Imported, CommandError> {
    let uid = &edit.uid;
    // A policy's meetings and dates follow its terms.
    if parts::is_part(uid) {
        return item::import(tx, edit, cx);
    }
    tx.refresh_bookings();
    // This fails for an unknown room.
    bookings::register(tx.calendars(), &room)?;

    if edit.owner.is_former() {
        claims::release(tx, uid, &[room])?;
        return organizer::moved_away(tx, edit).map(Imported::from);
    }
    check_zone(tx, edit, room)?;
    match edit.owner.invitee() {
        Some(address) => import_invitation(tx, edit, cx, room, address),
        None => import_event(tx, edit, cx, room),
    }
}

/// Refuses an upcoming all-day or floating item if no zone gives its hours. Otherwise it would show in the calendar without a booking.
fn check_zone(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    room: ResourceId,
) -> Result<(), CommandError> {
    let Some(event) = edit.event.as_ref().filter(|event| !is_canceled(event)) else {
        return Ok(());
    };
    let room = bookings::register(tx.calendars(), &room)?;
    let event = Event::new(event.clone());
    if !room_zones::lacks_zone(tx.calendars(), room, &edit.uid, &event) {
        return Ok(());
    }

    let is_upcoming = Times::of(&event, tx.time()).is_ok_and(|times| !times.is_over(tx.time()));
    let has_stored_zone =
        tx.event(&edit.uid).is_ok_and(|stored| stored.event.schedule().booking_zone().is_some());
    if is_upcoming && !has_stored_zone {
        // The item is not invalid. The connector tries it again, and succeeds once the room's office has a zone.
        return Err(CommandError::NotAllowed(room_zones::missing_zone(room)));
    }
    Ok(())
}

/// Imports an item that is not an invitation.
fn import_event(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    cx: Context<'_>,
    room: ResourceId,
) -> Result<Imported, CommandError> {
    let uid = &edit.uid;
    let is_guest = is_guest(tx, edit);
    let home = home::of(tx, edit, cx.observed).home;
    let may_cancel = !is_guest && verdict(home, cx.role, Kind::Cancellation).is_written();
    let was_requested = was_requested(tx, uid, room);
    let is_ours = is_created_by_this_office(tx, uid);

    // A removed item cancels this office's event if that has no other room. Otherwise it only releases the room.
    if edit.event.as_ref().is_none_or(is_canceled) {
        if is_ours && may_cancel && is_only_room(tx, uid, room, was_requested) {
            return item::import(tx, edit, cx);
        }
        claims::release(tx, uid, &[room])?;
        let known_heads = edit.before.as_ref().map(|(_, heads)| heads.clone()).unwrap_or_default();
        return Ok(known_heads.into());
    }

    if !may_cancel {
        release_declined(tx, edit, room)?;
    }
    let imported =
        if is_guest { history::heads(tx.state(), uid).into() } else { item::import(tx, edit, cx)? };

    // The event moved here from another room's calendar, whose deletion was imported first and canceled it.
    if is_ours && !was_requested && edit.before.is_none() && tx.event(uid)?.event.is_canceled() {
        let confirm = Object::from_iter([("status".to_owned(), json!("confirmed"))]);
        events::write(tx, uid, Change::Patch(confirm), &Condition::Always)?;
    }

    // A released booking may still be in the room's calendar, which is not a new request.
    let is_added = edit.before.as_ref().is_none_or(|(before, _)| is_canceled(before));
    let is_request = is_added || !was_requested;
    if is_request && !tx.calendars().bookings().is_booked(&room, uid) {
        claims::request(tx, room, uid)?;
    }
    Ok(imported)
}

/// Imports the invitation to the room with this mail `address`.
fn import_invitation(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    cx: Context<'_>,
    room: ResourceId,
    address: &str,
) -> Result<Imported, CommandError> {
    let uid = &edit.uid;
    let imported = item::import(tx, edit, cx)?;

    let responses = Responses::of(edit.event.as_ref(), address);
    tx.refresh_bookings();
    if responses.series == Response::Declined {
        claims::release(tx, uid, &[room])?;
        return Ok(imported);
    }

    // Only a new response or a new time asks again for a booking that the room's owner may have released.
    let before = edit.before.as_ref().map(|(before, _)| before);
    let is_request = !was_requested(tx, uid, room)
        || Responses::of(before, address) != responses
        || is_rescheduled(edit);
    if !is_request {
        return Ok(imported);
    }

    // All offices see a booking, so a secret meeting becomes a private one.
    if tx.event(uid).is_ok_and(|stored| stored.event.privacy() == Privacy::Secret) {
        let private =
            Object::from_iter([(Privacy::FIELD.into(), json!(Privacy::Private.as_str()))]);
        events::write(tx, uid, Change::Patch(private), &Condition::Always)?;
    }

    // A shorter series may be half of "this and following". Its booking follows after a pause, in which the other half can arrive.
    let may_be_split = is_shortened(edit) && tx.calendars().bookings().is_booked(&room, uid);
    // Book the whole series first: only a released occurrence stays free when the booking later follows the series.
    if !may_be_split {
        claims::request(tx, room, uid)?;
    }
    release_occurrences(tx, room, uid, |id| responses.declines(id))?;
    Ok(imported)
}

/// Frees the occurrences that were deleted or declined in the room's copy of another calendar's event.
fn release_declined(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    room: ResourceId,
) -> Result<(), CommandError> {
    let Some((before, _)) = &edit.before else { return Ok(()) };
    let Some(after) = &edit.event else { return Ok(()) };
    let uid = &edit.uid;

    // The room has responses only if the event lists it as a participant.
    let invited = Invited::of(tx.calendars(), uid, &tx.event(uid)?.event);
    let address = invited.address_of(room);
    let responses =
        address.map(|address| [before, after].map(|item| Responses::of(Some(item), address)));
    let is_newly_declined = |id: &str| {
        responses.as_ref().is_some_and(|[old, new]| new.declines(id) && !old.declines(id))
    };
    if is_newly_declined(WHOLE_SERIES) {
        return claims::release(tx, uid, &[room]);
    }

    let deleted = &overrides::dropped(after) - &overrides::dropped(before);
    release_occurrences(tx, room, uid, |id| {
        is_newly_declined(id) || deleted.iter().any(|other| *other == id)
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

/// Whether the item is Fasti's copy of a meeting that has an organizer, and that this calendar did not create.
fn is_guest(tx: &Transaction<'_>, edit: &ImportEdit) -> bool {
    edit.owner == CopyOwner::Shared
        && tx.event(&edit.uid).is_ok_and(|stored| has_organizer(stored.event.object()))
        && !home::began_here(tx, &edit.uid)
}

fn has_organizer(event: &Object) -> bool {
    event.contains_key("replyTo") || is_invited_elsewhere(event)
}

/// Whether the event has asked for this room, even if the booking has since been released.
fn was_requested(tx: &Transaction<'_>, uid: &str, room: ResourceId) -> bool {
    tx.calendars().bookings().of_event(uid).any(|resource| resource == room)
}

/// Whether the event takes place in this room alone. An event without bookings does, unless it has lost its booking of this room.
fn is_only_room(tx: &Transaction<'_>, uid: &str, room: ResourceId, was_requested: bool) -> bool {
    let bookings = tx.calendars().bookings();
    let booked = Vec::from_iter(bookings.of_event(uid).filter(|id| bookings.is_booked(id, uid)));
    if booked.is_empty() { !was_requested } else { booked == [room] }
}

fn is_created_by_this_office(tx: &Transaction<'_>, uid: &str) -> bool {
    let log = tx.log();
    let creator = tx.event(uid).ok().and_then(|stored| stored.creator);
    creator.is_some_and(|key| log.roster().keys(&log.origin()).contains(&key))
}

fn is_rescheduled(edit: &ImportEdit) -> bool {
    let Some((before, _)) = &edit.before else { return false };
    let Some(after) = &edit.event else { return false };
    ical::changed(before, after).into_iter().any(says_when)
}

fn is_shortened(edit: &ImportEdit) -> bool {
    let Some((before, _)) = &edit.before else { return false };
    edit.event.as_ref().is_some_and(|after| timing::is_shortened(before, after))
}

fn is_canceled(item: &Object) -> bool {
    Status::of(item) == Status::Canceled
}
