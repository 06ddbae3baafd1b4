//! Imports one event from a file.
//!
//! 1. [`Placement`] finds the stored event that it is, or chooses the UID of a new one.
//! 2. The file's version is merged with the stored one.
//! 3. The event is skipped if it belongs to another office or user, if the merge rejects it, or if it has expired.
//! 4. The result is written, and the row is recorded for the next import.
//!
//! This node records a [`SourceRow`] for each event of a source, under its row key, which can differ from the stored UID. A row is
//! *foreign* if it matched another office's or user's event.

use std::borrow::Cow;
use std::sync::Arc;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::merge::{self, Incoming, Note};
use fasti_calendar::reader::Remedy;
use fasti_events::parsed::Event;
use fasti_events::place::{CALENDAR, DEFAULT_CALENDAR, KNOWN_AS};
use fasti_events::privacy::Privacy;
use fasti_model::SourceOutcome;
use fasti_policy as policy;
use fasti_state::calendars::imports::SourceRow;
use fasti_state::rules::history;
use serde_json::{Value, json};

use super::notes::Notes;
use super::placement::{Destination, Placement};
use super::source::Source;
use super::{changed_ids, destroyed, missing_row, store};
use crate::interpret::booked_room;
use crate::transaction::Transaction;

const STAYS_PRIVATE: &str = "stays private, because the file does not say that it is public; to publish it, set Private to No or CLASS to PUBLIC";
const REVISION_NEEDS_OWNER: &str = "it may be a revision of a private event, which needs an owner; add --owner USER or --whole-office, or set Private to No";

pub(super) fn import(
    tx: &mut Transaction<'_>,
    placement: Placement<'_>,
    notes: &mut Notes,
) -> Result<SourceOutcome, CommandError> {
    let is_list_row = is_list_row(placement.incoming);
    let destination = if is_list_row {
        find_list_row(tx, &placement, notes)?
    } else {
        placement.find(tx, &mut notes.warnings)?
    };
    let Destination { uid, stored, known_as, inherited_privacy } = destination;
    let Placement { source, incoming, key, recorded, calendar, overwrite, .. } = placement;
    let mut incoming = as_stored(tx, incoming, &uid, known_as);

    let exists = stored.is_some();
    let stored = stored.and_then(|copy| store::view(tx, copy));
    let recorded = recorded.filter(|row| row.uid == uid);

    // A new event must not disclose the private event that it may duplicate.
    let is_privacy_omitted = !incoming.event.contains_key(Privacy::FIELD);
    if is_privacy_omitted && stored.is_none() && inherited_privacy != Privacy::Public {
        incoming
            .to_mut()
            .event_mut()
            .insert(Privacy::FIELD.into(), json!(inherited_privacy.as_str()));
    }

    // Merge it with the stored event. If that was canceled because its row had left the file, the row's return undoes this.
    let mut current = stored.as_ref().map(Cow::Borrowed);
    let has_returned = recorded.as_ref().is_some_and(|row| row.is_canceled);
    if has_returned && let Some(current) = &mut current {
        copy_status(&incoming.event, current.to_mut());
    }
    let merged = merge::merge(current.as_deref(), &incoming, overwrite);

    // Leave another owner's event alone, unless the file clearly means it.
    let may_be_foreign = stored.is_some() && recorded.is_none_or(|row| row.is_foreign);
    let other_owner = if may_be_foreign { source.other_owner(tx, &uid) } else { None };
    if let Some(owner) = &other_owner
        && merged.event.is_some()
        && !overwrite
        && !stored.as_ref().is_some_and(|stored| refers_to(&incoming, stored))
    {
        let cause = format!("skipped: the event with this UID belongs to {owner}");
        let options = "add --overwrite, or import into another --calendar";
        let reason = notes.advise(&cause, Remedy::Overwrite, options);
        return Ok(notes.skip(reason));
    }

    // A merge that changes nothing has no `event`. Its notes then explain a rejection, unless they report kept edits.
    notes.kept_edits = merged.notes.iter().any(|note| matches!(note, Note::Kept(_)));
    notes.warnings.extend(
        merged.notes.iter().map(|note| Warning::new(WarningKind::ValueKept, note.to_string())),
    );
    let is_rejected = merged.event.is_none() && !merged.notes.is_empty() && !notes.kept_edits;
    if is_rejected {
        return Ok(SourceOutcome::Skipped);
    }
    let Some(mut event) = merged.event.map(Cow::Owned).or(current) else {
        return Ok(SourceOutcome::Skipped);
    };

    // The calendar comes first, because its retention period decides whether the event has expired.
    if let Some(calendar) = calendar {
        set_calendar(source, stored.as_ref(), &mut event, calendar, &mut notes.warnings);
    }
    if !exists || history::has_expired(tx.state(), &uid) {
        let row = destroyed::Row { source, key, uid: &uid };
        let new = Event::new(event.into_owned());
        if let Some(reason) = destroyed::event_refusal(tx, row, &new, overwrite, notes)? {
            notes.warnings.clear();
            notes.kept_edits = false;
            return Ok(notes.skip(reason));
        }
        event = Cow::Owned(new.into_object());
    }

    let privacy = Privacy::of(&event);
    if is_privacy_omitted && is_whole_event(&incoming) && privacy != Privacy::Public {
        notes.warnings.push(Warning::new(WarningKind::StaysPrivate, STAYS_PRIVATE));
    }
    if let Some(stored) = &stored
        && Privacy::of(stored) > privacy
    {
        notes.warnings.extend(check_disclosure(tx, stored, &incoming, privacy)?);
    }

    // Write the event, and record its row.
    let changed = match event {
        Cow::Owned(event) if stored.as_ref() != Some(&event) => Some(event),
        _ => None,
    };
    let outcome = match changed {
        Some(event) => {
            notes.note_base(tx.state(), &uid);
            store::write_event(tx, source, &uid, event, stored, &mut notes.warnings)?
        }
        None => SourceOutcome::Unchanged,
    };

    let is_foreign = other_owner.is_some();
    if !is_foreign && let Some(owner) = &source.context.owner {
        tx.set_owner(&uid, owner);
    }
    if is_list_row {
        let baseline = SourceRow::match_hashes(&incoming.event);
        let row = SourceRow { uid, is_foreign, baseline, ..SourceRow::default() };
        source.record(tx, key, row);
    }
    Ok(outcome)
}

/// The file's event with its stored UID, and without the room that an export shows as its location.
fn as_stored<'a>(
    tx: &Transaction<'_>,
    incoming: &'a Incoming,
    uid: &str,
    known_as: Option<String>,
) -> Cow<'a, Incoming> {
    let mut incoming = Cow::Borrowed(incoming);
    if booked_room::may_remove(tx.state(), uid, &incoming.event) {
        let archive = booked_room::InputKind::Archive;
        booked_room::remove(tx.state(), uid, incoming.to_mut().event_mut(), archive);
    }
    if incoming.event.get("uid").and_then(Value::as_str) != Some(uid) {
        incoming.to_mut().event_mut().insert("uid".into(), json!(uid));
    }
    if let Some(known_as) = known_as {
        incoming.to_mut().event_mut().insert(KNOWN_AS.to_owned(), json!(known_as));
    }
    incoming
}

/// Invitations, replies and policies are not rows of a list of events.
fn is_list_row(incoming: &Incoming) -> bool {
    matches!(incoming.method.as_deref(), None | Some("PUBLISH"))
        && policy::published(&incoming.event).is_none()
}

/// Decides where a list's event is stored. A row that looks new may be an earlier one whose UID has changed.
fn find_list_row(
    tx: &Transaction<'_>,
    placement: &Placement<'_>,
    notes: &mut Notes,
) -> Result<Destination, CommandError> {
    let found = placement.find(tx, &mut notes.warnings)?;
    if found.stored.is_some() {
        return Ok(found);
    }

    let event = Event::shared(Arc::clone(&placement.incoming.event));
    if let Some(former) = changed_ids::of_event(tx, placement.source, &event, placement.calendar)? {
        notes.former_key = former.key_fingerprint;
        // The warnings so far were about adding a new event.
        notes.warnings.clear();
        let stored = tx.state().event(&former.uid);
        return Ok(Destination { uid: former.uid, stored, known_as: None, ..found });
    }

    if found.known_as.is_none() {
        notes.warnings.extend(placement.duplicate_warning(tx, &event));
    }

    let Some(privacy) = privacy_before_revision(tx, placement) else { return Ok(found) };
    if !placement.source.has_owner_for_private(tx) {
        return Err(invalid("owner", REVISION_NEEDS_OWNER));
    }
    Ok(Destination { inherited_privacy: found.inherited_privacy.max(privacy), ..found })
}

/// The strictest privacy of the events that a new row may have been before its title or start changed.
fn privacy_before_revision(tx: &Transaction<'_>, placement: &Placement<'_>) -> Option<Privacy> {
    let privacy_of = |uid: &String| {
        let stored = tx.working_copy(uid)?.into_object();
        if is_earlier_meeting(tx, &stored, &placement.incoming.event) {
            return None;
        }
        Some(tx.calendars().private().get(uid)?.privacy())
    };
    placement.source.context.may_revise.iter().filter_map(privacy_of).max()
}

/// Whether a stored event is over, and a row only has its title or its location again.
///
/// For example, a rolling list drops last month's closed "Board meeting" and adds next year's, which is another meeting.
fn is_earlier_meeting(tx: &Transaction<'_>, stored: &Object, row: &Object) -> bool {
    if stored.get("start") == row.get("start") || !missing_row::is_over(tx, stored) {
        return false;
    }
    let repeats = |member: &str| row.contains_key(member) && merge::repeats(stored, row, member);
    let has_title_or_location = stored.get("title") == row.get("title") || repeats("locations");
    has_title_or_location && !repeats("description")
}

/// Whether the file's item is a scheduling message about the stored event, or an export of it.
fn refers_to(incoming: &Incoming, stored: &Object) -> bool {
    merge::is_addressed_to(stored, incoming) || merge::is_export_of(stored, incoming)
}

fn copy_status(from: &Object, to: &mut Object) {
    for name in ["status", "progress"] {
        to.shift_remove(name);
        to.extend(from.get(name).map(|value| (name.to_owned(), value.clone())));
    }
}

/// Puts an event into the calendar that the import names. A stored event moves only on request.
fn set_calendar(
    source: &Source<'_>,
    stored: Option<&Object>,
    event: &mut Cow<'_, Object>,
    calendar: &str,
    warnings: &mut Vec<Warning>,
) {
    let current = stored
        .map(|stored| stored.get(CALENDAR).and_then(Value::as_str).unwrap_or(DEFAULT_CALENDAR));
    if let Some(current) = current
        && current != calendar
        && !source.context.moves
    {
        warnings.push(Warning::new(
            WarningKind::ValueKept,
            format!("stays in the calendar {current:?}, because no move was requested"),
        ));
    } else if event.get(CALENDAR).is_none_or(|named| named != calendar) {
        event.to_mut().insert(CALENDAR.into(), json!(calendar));
    }
}

/// Whether an item is a complete event, and not one occurrence, a reply or a cancellation.
fn is_whole_event(incoming: &Incoming) -> bool {
    !incoming.event.contains_key("recurrenceId")
        && matches!(incoming.method.as_deref(), None | Some("PUBLISH" | "REQUEST"))
}

/// Checks an import that makes a stored event less private. That needs a confirmation, unless the file's author has changed its privacy.
///
/// For example, Ana makes an imported event private. A later `--overwrite` of the same file is meant to restore its times.
fn check_disclosure(
    tx: &Transaction<'_>,
    stored: &Object,
    incoming: &Incoming,
    new: Privacy,
) -> Result<Option<Warning>, CommandError> {
    let text =
        format!("the file changes it from {} to {}", Privacy::of(stored).as_str(), new.as_str());
    let without_overwriting = merge::merge(Some(stored), incoming, false).event;
    if without_overwriting.is_some_and(|event| Privacy::of(&event) == new) {
        return Ok(Some(Warning::new(WarningKind::Overwritten, text)));
    }

    tx.require_confirmation(vec![Warning::new(WarningKind::Disclosed, text)])?;
    Ok(None)
}
