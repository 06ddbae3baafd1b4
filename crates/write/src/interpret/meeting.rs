//! Reads a user's or a program's write to a policy's meeting.
//!
//! A policy can call a recurring meeting. Calendars show it as a series that is derived from the policy, so it has no edits of
//! its own. This module finds the series before and after a write, and a handler turns the difference into a change to the
//! policy.

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Condition, Object};
use fasti_calendar::ical;
use fasti_events::edit_note::remove_edit_notes;
use fasti_events::personal::Personal;
use fasti_events::place::content;
use fasti_events::room_label::remove_room_labels;
use fasti_events::{event, schedule_input};
use fasti_policy::parts;
use fasti_state::State;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::{meetings, room_status, staff};

use super::change::Change;
use super::layers::{self, Layers, Replicated};
use super::target::{EditTarget, check_condition};

/// The shared fields of a series, as its editor saw them and wants them.
pub(crate) struct MeetingInput {
    pub(crate) before: Object,
    pub(crate) after: Object,
    /// The user's new personal data, if it changes.
    pub(crate) personal: Option<Personal>,
}

impl MeetingInput {
    /// `None` unless the change edits the shared fields of a policy's meeting.
    pub(crate) fn of(
        state: State<'_>,
        actor: &Actor,
        uid: &str,
        change: &Change<'_>,
        condition: &Condition,
    ) -> Result<Option<Self>, CommandError> {
        if !parts::is_meeting(uid) {
            return Ok(None);
        }
        let target = EditTarget::load(state, uid);
        let Some(current) = target.current() else { return Ok(None) };

        let change = match change {
            Change::Replace(event) => Change::Replace(without_additions(event)),
            Change::Patch(patch) => Change::Patch(without_additions(patch)),
            Change::Upload { event, place, .. }
                if state.calendars.projection().uid_at(place).as_deref() == Some(uid) =>
            {
                let event = without_additions(event);
                Change::Upload { event, place: place.clone(), merges_responses: false }
            }
            _ => return Ok(None),
        };

        let user = meetings::user(state.log, actor);
        let Layers { replicated, personal } =
            layers::divide(state, &target, user.as_ref(), change, condition)?;
        let Replicated::Shared(change, condition) = replicated else { return Ok(None) };
        staff::check_target(state, actor, uid)?;
        check_condition(&condition, Some(current))?;

        let stored = current.event.object();
        let (before, after) = match change {
            Change::Upload { event, .. } => (as_in_calendars(state, current), event),
            Change::Replace(event) => (stored.clone(), replaced(stored, &event)?),
            Change::Patch(patch) => (stored.clone(), patched(stored, &patch)?),
            _ => return Ok(None),
        };
        Ok(Some(Self { before, after, personal }))
    }
}

/// A series as this office's calendars have it.
pub(crate) fn as_in_calendars(state: State<'_>, series: &WorkingCopy) -> Object {
    let mut shown = content(series.event.object());
    room_status::notes(state, &series.uid, &series.event, None).set_location(&mut shown);
    ical::as_read(&shown)
}

/// Applies a merge patch, and validates the result.
pub(crate) fn patched(series: &Object, patch: &Object) -> Result<Object, CommandError> {
    let fields = event::flatten(series)?;
    let edits = event::merge_patch(&fields, patch)?;
    replaced(series, &event::unflatten(&event::edited(fields, &edits)))
}

/// Normalizes and validates `wanted` as the new version of a series.
fn replaced(series: &Object, wanted: &Object) -> Result<Object, CommandError> {
    let fields = event::flatten(series)?;
    let mut edits = event::replace(&fields, &event::flatten(wanted)?);
    schedule_input::normalize(&fields, &mut edits)?;
    let mut after = event::unflatten(&event::edited(fields, &edits));
    after.entry("@type").or_insert("Event".into());
    event::validate(&after, Some(series))?;
    Ok(after)
}

/// An input without the labels and notes that outputs add.
pub(crate) fn without_additions(event: &Object) -> Object {
    let mut event = event.clone();
    remove_room_labels(&mut event);
    remove_edit_notes(&mut event);
    event
}
