//! Moves a policy's meetings, or gives them another room at this office.
//!
//! The meeting is derived from the policy's terms, so `meeting_edits` turns the move into a publication. That carries the moved and
//! skipped dates along, and leaves the last day to the terms.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_events::overrides::OVERRIDES;
use fasti_events::time_fields::{DURATION, RULES, START};
use fasti_model::command::{EditEvent, EditScope, EditedEvent};
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::editor::Part;
use super::revision::{Place, Revision};
use super::{moving, rooms};
use crate::handlers::bookings;
use crate::handlers::meetings::{meeting_edits, split};
use crate::interpret::Change;
use crate::transaction::Transaction;

pub(super) fn edit(
    tx: &mut Transaction<'_>,
    seen: &Part,
    request: EditEvent,
) -> Result<EditedEvent, CommandError> {
    let EditEvent { uid, recurrence_id, scope, patch, book, release, .. } = request;
    let Some(patch) = patch else {
        return Err(invalid(
            "delete",
            "this meeting is set by a policy; edit the policy to skip or end it",
        ));
    };

    if let Some(old) = release {
        bookings::cancel(tx, &uid, Some(&old))?;
    }
    if let Some(new) = book {
        rooms::book(tx, &uid, new)?;
    }

    let mut pending = false;
    if !patch.is_empty() {
        let patch = match (recurrence_id, scope) {
            (None, _) => patch,
            (Some(id), EditScope::One) => as_override(id, patch),
            (Some(id), _) => of_series(&seen.event, id, scope, patch)?,
        };
        let written = meeting_edits::write(tx, &uid, Change::Patch(patch), &seen.condition)?;
        pending = written.pending;
        for warning in written.warnings {
            tx.warn(warning);
        }
    }
    Ok(EditedEvent {
        uid,
        recurrence_id: recurrence_id.map(|id| id.to_string()),
        pending,
        undo: None,
    })
}

/// The patch of the series that moves all its meetings, or those from one on.
fn of_series(
    seen: &Object,
    id: DateTime,
    scope: EditScope,
    mut patch: Object,
) -> Result<Object, CommandError> {
    let mut series = seen.clone();
    series.shift_remove(OVERRIDES);
    let splits = scope == EditScope::Following && id > moving::start_of(seen)?;
    if splits {
        series = fasti_calendar::split(&series, id, "").map_err(split::refusal)?.1;
        // No event is written here, so the parts have no UIDs to link.
        series.shift_remove("relatedTo");
    }

    let place = Place { has_chosen: true, is_last: true };
    let revised = Revision::new(seen, id, patch.clone())?.of_part(&series, place)?;
    let moved = revised.map_or(series, |revised| revised.event);
    for name in [START, DURATION] {
        patch.extend(moved.get(name).map(|value| (name.to_owned(), value.clone())));
    }
    if splits {
        patch.insert("fasti:range".into(), json!("thisAndFuture"));
        patch = as_override(id, patch);
    }

    let mut rules = moved.get(RULES).cloned().unwrap_or_default();
    let stored_end = seen.get(RULES).and_then(|rules| rules[0].get("until"));
    if let (Some(Value::Object(rule)), Some(until)) = (rules.get_mut(0), stored_end) {
        rule.insert("until".into(), until.clone());
    }
    patch.insert(RULES.into(), rules);
    Ok(patch)
}

fn as_override(id: DateTime, patch: Object) -> Object {
    let by_id = Object::from_iter([(id.to_string(), Value::Object(patch))]);
    Object::from_iter([(OVERRIDES.to_owned(), Value::Object(by_id))])
}
