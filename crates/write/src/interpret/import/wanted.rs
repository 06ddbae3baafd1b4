//! Finds the changes in an external system's copy of an event that count as its user's edits.
//!
//! [`difference`] compares the copy with the last version that the system and this office shared, and returns the `wanted` edits.
//! The other functions drop those that no user made, or that cannot be stored.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::ids::EntryHash;
use fasti_calendar::ical;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::meeting::Meeting;
use fasti_events::parsed::Event;
use fasti_events::participant::Participant;
use fasti_events::privacy::Privacy;
use fasti_events::responses::{Slot, is_response};
use fasti_events::status::Status;
use fasti_model::ImportEdit;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;

use crate::interpret::target::EditTarget;

/// What the system changed. Without a common version, that is everything that differs. A deletion cancels the event.
pub(super) fn difference(current: &Event, import: &ImportEdit) -> Result<FieldEdits, CommandError> {
    let Some(copy) = &import.event else {
        return event::merge_patch(&Flat::new(), &Status::cancellation(current.kind()));
    };
    if let Some((before, _)) = &import.before {
        return event::replace_members(&ical::changed(before, copy), before, copy);
    }

    let before = ical::as_read(current.object());
    let mut changed = ical::changed(&before, copy);
    // Different formatting is not an edit when neither side is known to be the original.
    changed.remove(ical::KEPT);
    event::replace_members(&changed, &before, copy)
}

/// Drops the responses of rooms and other resources from `wanted`. A resource's response follows from its bookings, and
/// another office may have written it to this calendar.
pub(super) fn drop_resource_responses(shown: &Object, wanted: &mut FieldEdits) {
    let meeting = Meeting::of(shown);
    let is_of_resource = |slot: Slot| {
        let participant = meeting.get(slot.occurrence.as_deref(), &slot.participant);
        participant.is_some_and(Participant::is_resource)
    };
    wanted.retain(|path, leaf| leaf.is_none() || !Slot::parse(path).is_some_and(is_of_resource));
}

/// Drops the changes that came from one of Fasti's own writes, which took effect after its edits were undone. Returns true
/// if it finds that the copy has no other changes.
///
/// For example, a title changes from A to B and back to A, so this office has nothing to write. Another office that shares
/// the calendar has meanwhile tried to write B. If the calendar applies that late, B is not a user's edit.
///
/// `heads` are the latest edits from before the undone ones. If they are empty, nothing is dropped.
pub(super) fn drop_late_write(
    state: State<'_>,
    target: &EditTarget<'_>,
    heads: &[EntryHash],
    wanted: &mut FieldEdits,
) -> bool {
    let graph = state.log.graph();
    let written: Vec<Index> = heads.iter().filter_map(|hash| graph.index(hash)).collect();
    let mut changes = wanted.clone();
    changes
        .retain(|path, leaf| !event::is_kept(path) && target.fields().get(path) != leaf.as_ref());
    if written.is_empty() || changes.keys().all(|path| is_response(path)) {
        return false;
    }

    let unwritten = history::edits(state, target.uid())
        .into_iter()
        .filter(|at| !graph.is_ancestor(*at, &written));
    for (path, leaf) in unwritten.filter_map(|at| edit_of(graph, at)).flat_map(|edit| edit.fields) {
        if changes.get(&path) == Some(&leaf) {
            changes.remove(&path);
            wanted.remove(&path);
        }
    }
    changes.is_empty()
}

/// Limits `wanted` to new fields, for a private event without a common version. Private details have no history, so they
/// cannot hold two concurrent values. Fails if this office has the details and the copy has another title or description.
pub(super) fn keep_private_details(
    state: State<'_>,
    target: &EditTarget<'_>,
    wanted: &mut FieldEdits,
) -> Result<(), CommandError> {
    wanted.retain(|path, leaf| leaf.is_some() && path != Privacy::FIELD);
    if !state.calendars.private().contains(target.uid()) {
        return Ok(());
    }

    let differs = |path: &&str| wanted.contains_key(*path) && target.fields().contains_key(*path);
    if let Some(path) = ["title", "description"].into_iter().find(differs) {
        let problem = "this private event has different details here; make the same change in the synced calendar, or delete it there";
        return Err(invalid(path, problem));
    }
    wanted.retain(|path, _| !target.fields().contains_key(path));
    Ok(())
}
