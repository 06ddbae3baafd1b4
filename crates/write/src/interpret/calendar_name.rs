//! Replaces the calendar name in an edit with its ID, so that no input creates a duplicate of a calendar.
//!
//! For example, an event that is saved to "Team Events" goes to the existing calendar with that title, whatever its ID is.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::warning::Warning;
use fasti_events::event::{Flat, Leaf};
use fasti_events::place::{CALENDAR, is_name};
use fasti_state::State;
use fasti_state::rules::names;

use super::change::Change;
use super::target::Resolved;

/// How a change names a calendar.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Naming {
    /// A user or a program gave the name through the API, and gets warnings and errors.
    Typed,
    /// It settles a conflict, so it writes even the current value.
    Chosen,
    /// It comes from a subscription's settings, and an error would stop the whole sync.
    Configured,
    /// The name is an ID, or an import has warned about it once.
    Other,
}

impl Naming {
    pub(super) fn of(change: &Change<'_>) -> Self {
        match change {
            Change::Replace(_) | Change::Patch(_) => Self::Typed,
            Change::Choose { .. } => Self::Chosen,
            Change::Import { .. } => Self::Configured,
            _ => Self::Other,
        }
    }
}

/// Returns the warning for the writer. `fields` is the event before the edit.
pub(super) fn resolve(
    state: State<'_>,
    actor: &Actor,
    naming: Naming,
    fields: &Flat,
    resolved: &mut Resolved,
) -> Result<Option<Warning>, CommandError> {
    let (Resolved::Current(edits) | Resolved::Concurrent { edits, .. }) = &*resolved else {
        return Ok(None);
    };
    let name = edits.get(CALENDAR).and_then(|leaf| leaf.as_ref()?.as_str());
    let Some(name) = name.filter(|name| is_name(name)) else { return Ok(None) };

    let (id, warning) = match names::event_calendar(state, actor, name) {
        Ok(found) => found,
        Err(_) if naming == Naming::Configured => return Ok(None),
        Err(error) => return Err(error),
    };
    if id != name {
        set_id(resolved, fields, naming, id);
    }

    Ok(match naming {
        Naming::Typed | Naming::Chosen => warning,
        Naming::Configured | Naming::Other => None,
    })
}

fn set_id(resolved: &mut Resolved, fields: &Flat, naming: Naming, id: String) {
    match resolved {
        Resolved::Current(edits) => {
            let is_unchanged = fields.get(CALENDAR).and_then(Leaf::as_str) == Some(id.as_str());
            if is_unchanged && naming != Naming::Chosen {
                edits.remove(CALENDAR);
            } else {
                edits.insert(CALENDAR.into(), Some(Leaf::Text(id)));
            }
        }
        Resolved::Concurrent { edits, after, .. } => {
            after.insert(CALENDAR.into(), id.as_str().into());
            edits.insert(CALENDAR.into(), Some(Leaf::Text(id)));
        }
        _ => {}
    }
}
