//! Checks the preconditions of a CalDAV request (RFC 4791, section 5.3.2.1), and builds their errors.
//!
//! A *schedule tag* is like an ETag, but does not change when an attendee responds (RFC 6638, section 3.2.10).

use fasti_base::error::{CollectionError, CommandError, Object};
use fasti_calendar::Kind;
use fasti_events::place::{COMPONENTS, Place};
use fasti_events::scheduling::schedule_tag;
use fasti_model::EventView;
use fasti_state::rules::{effective, room_status};
use serde_json::Value;

use crate::transaction::Transaction;

/// Refuses a kind of component, such as a task, that the calendar with these properties does not accept.
pub(super) fn check_component(calendar: &Object, event: &Object) -> Result<(), CollectionError> {
    let component = Kind::of(event).component();
    match calendar.get(COMPONENTS).and_then(Value::as_array) {
        Some(supported) if !supported.iter().any(|name| name == component) => {
            Err(CollectionError::UnsupportedComponent(component))
        }
        _ => Ok(()),
    }
}

/// `expected` is the request's `If-Schedule-Tag-Match`, if it has one.
pub(super) fn check_schedule_tag(
    tx: &Transaction<'_>,
    expected: Option<&str>,
    existing: Option<&EventView>,
) -> Result<(), CommandError> {
    let Some(expected) = expected else { return Ok(()) };
    match existing {
        Some(view) if has_schedule_tag(tx, view, expected) => Ok(()),
        _ => Err(precondition_failed(tx, existing)),
    }
}

/// The error for an outdated ETag or schedule tag, with the current ETag.
pub(super) fn precondition_failed(
    tx: &Transaction<'_>,
    existing: Option<&EventView>,
) -> CommandError {
    CommandError::Precondition { now: existing.map(|view| item_etag(tx, view)) }
}

/// Gives a failed precondition the ETag that calendar apps see. Other errors pass through.
pub(super) fn with_item_etag(
    tx: &Transaction<'_>,
    existing: Option<EventView>,
    error: CommandError,
) -> CommandError {
    match error {
        CommandError::Precondition { .. } => precondition_failed(tx, existing.as_ref()),
        other => other,
    }
}

/// The error for a UID that the event at this place already has.
pub(super) fn uid_conflict(Place { calendar, name }: Place) -> CommandError {
    CollectionError::UidConflict { calendar, name }.into()
}

/// Apps see the booked room as the location. That is not an edit, so a tag from before the booking matches too.
fn has_schedule_tag(tx: &Transaction<'_>, view: &EventView, expected: &str) -> bool {
    let mut with_room = view.event.clone();
    // The guest of a part of a private series sees the room, but no label about it.
    let mut without_label = view.event.clone();
    if let Some(event) = effective::scheduled(tx.state(), &view.uid) {
        let notes = room_status::notes(tx.state(), &view.uid, &event, None);
        notes.apply(&mut with_room);
        notes.without_label().apply(&mut without_label);
    }
    let versions = [&with_room, &without_label, &view.event];
    versions.iter().any(|event| schedule_tag(event).as_deref() == Some(expected))
}

/// The ETag that calendar apps see: the event's own, and after a hyphen one for the responses of its resources.
fn item_etag(tx: &Transaction<'_>, view: &EventView) -> String {
    let stored = tx.calendars().projection().item_etag(&view.uid);
    match stored.as_ref().and_then(|etag| etag.split_once('-')) {
        Some((shared, responses)) if view.etag.starts_with(shared) => {
            format!("{}-{responses}", view.etag)
        }
        _ => view.etag.clone(),
    }
}
