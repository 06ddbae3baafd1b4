//! Determines which conflicts await a decision.
//!
//! The list of [`Conflict`]s follows from the log, and a decision is an ordinary entry, so all offices agree. A wider conflict
//! covers a narrower one, which is not listed until the wider one is decided. For example, a conflict about a series' whole
//! schedule covers one about its start.
//!
//! `detection` updates an event's hints after each change, this file turns hints into conflicts, and `listing` lists those. The
//! other submodules each describe one kind of conflict, or one aspect of deciding it.

pub mod choosing;
mod detection;
pub mod guests;
pub mod labels;
pub mod lasting;
mod listing;
pub mod moved;
pub mod nested;
pub mod outdated;
pub mod overruled;
pub mod private_details;
pub mod rejected;
pub mod schedules;
pub mod sides;
pub mod splits;
pub mod subject;
mod updates;
mod writes;

use fasti_events::event::{self, Flat};
use fasti_events::policy_terms::Policy;
use fasti_events::status::Status;
use fasti_events::time_fields::{self, OF_OCCURRENCE};
use fasti_events::{overrides, responses};
use fasti_model::Conflict;
use fasti_policy as policy;
use fasti_replication::log::graph::Index;

pub(crate) use self::detection::detect;
pub use self::listing::{
    about, displaced_claims, is_open, of_event, open, slice, unsettled, within,
};
use crate::calendars::conflicts::ConflictHint;
use crate::{CalendarState, State};

/// The decision that discards an orphaned override.
pub const DROP: &str = "drop";
/// The decision that adds an orphaned override to its series as an extra occurrence.
pub const ADD: &str = "add";
/// The decision that restores a dropped occurrence.
pub const TAKES_PLACE: &str = "confirmed";

/// In place of a recurrence ID, stands for an event's whole schedule.
const WHOLE_SERIES: &str = "";

/// Whether concurrent edits of an event await a decision.
pub fn has_conflicting_edits(state: State<'_>, uid: &str) -> bool {
    state.calendars.conflicts().hints_of(uid).any(|hint| from_hint(state, uid, hint).is_some())
}

/// Like [`has_conflicting_edits`], without the bookings that did not follow their event. Deciding those changes no edit.
pub fn has_rival_edits(state: State<'_>, uid: &str) -> bool {
    let hints = state.calendars.conflicts().hints_of(uid);
    let mut hints = hints.filter(|hint| !matches!(hint, ConflictHint::Moved { .. }));
    hints.any(|hint| from_hint(state, uid, hint).is_some())
}

/// Whether a series may have changed occurrences that it no longer includes.
pub fn has_orphans(state: State<'_>, uid: &str) -> bool {
    state.calendars.conflicts().hints_of(uid).any(|hint| matches!(hint, ConflictHint::Orphan(_)))
}

/// The fields of an orphaned override, under their full paths.
pub fn orphan_fields(state: State<'_>, uid: &str, id: &str) -> Flat {
    let prefix = overrides::prefix(id);
    let mut fields = state.calendars.local_fields(state.log.graph(), uid);
    fields.retain(|path, _| path.starts_with(&prefix));
    fields
}

/// The entries whose cancellation is the winning status.
pub fn cancellations(state: State<'_>, uid: &str) -> Vec<Index> {
    let cancels = |value: &event::Leaf| value.as_str() == Some(Status::CANCELED);
    let mut entries = Vec::new();
    for path in Status::FIELDS {
        let values = state.calendars.documents().values(state.log.graph(), uid, path);
        if values.last().is_some_and(|winner| cancels(&winner.leaf)) {
            let canceling = values.iter().filter(|value| cancels(&value.leaf));
            entries
                .extend(canceling.filter_map(|value| state.log.graph().index_by_prefix(&value.by)));
        }
    }
    entries
}

/// The conflict that a hint is listed as. `None` if it is covered, or needs no decision.
fn from_hint(state: State<'_>, uid: &str, hint: ConflictHint) -> Option<Conflict> {
    if is_covered(state.calendars, uid, &hint) {
        return None;
    }
    conflict_of(state, uid, hint)
}

/// Like [`from_hint`], even if the hint waits for a wider conflict.
fn conflict_of(state: State<'_>, uid: &str, hint: ConflictHint) -> Option<Conflict> {
    let uid = uid.to_owned();
    match hint {
        ConflictHint::Canceled => Some(Conflict::Canceled { uid }),
        ConflictHint::Orphan(id) => Some(Conflict::Orphan { uid, id }),
        ConflictHint::Time(id) => Some(Conflict::Time { uid, id }),
        ConflictHint::Dropped(id) => Some(Conflict::Dropped { uid, id }),
        ConflictHint::Split => Some(Conflict::Split { uid }),
        ConflictHint::Guest(path) => Some(Conflict::Guest { uid, path }),
        // The type only describes the last publication, whose effects are in other fields.
        ConflictHint::Field(path) if path == Policy::KIND_PATH => None,
        ConflictHint::Field(path) if policy::marks::is_bookkeeping(&path) => None,
        // An attendee replaces a response by responding again.
        ConflictHint::Field(path) if responses::is_response(&path) => None,
        ConflictHint::Field(path)
        | ConflictHint::Overwritten(path)
        | ConflictHint::Outdated(path)
        | ConflictHint::Nested(path) => Some(Conflict::Field { uid, path }),
        // The hint ignores who owns the resource. A move by its owner needs no decision.
        ConflictHint::Moved { resource, office } => {
            let register = state.calendars.bookings().register(&resource)?;
            moved::by_third_party(state, register, &uid, &office)?;
            Some(Conflict::Moved { uid, resource, office })
        }
    }
}

/// Whether a hint waits for the decision on a wider conflict, which may settle it too.
fn is_covered(calendars: &CalendarState, uid: &str, hint: &ConflictHint) -> bool {
    let hints = EventHints { calendars, uid };
    match hint {
        ConflictHint::Field(path)
        | ConflictHint::Overwritten(path)
        | ConflictHint::Outdated(path)
        | ConflictHint::Guest(path)
            if is_in_nested(calendars, uid, path) =>
        {
            true
        }
        ConflictHint::Field(path) => hints.covers_field(path),
        // The next two are also listed as a `Conflict::Field`, and a path is listed only once.
        ConflictHint::Overwritten(path) => {
            !hints.covers_field(path) && hints.has(ConflictHint::Field(path.clone()))
        }
        ConflictHint::Outdated(path) => {
            hints.has(ConflictHint::Field(path.clone()))
                || hints.has(ConflictHint::Overwritten(path.clone()))
        }
        ConflictHint::Canceled => hints.has(ConflictHint::Split),
        ConflictHint::Time(id) if id == WHOLE_SERIES => hints.has(ConflictHint::Split),
        ConflictHint::Time(id) => hints.has_series_conflict() || hints.has_existence_conflict(id),
        ConflictHint::Dropped(_) | ConflictHint::Orphan(_) => hints.has_series_conflict(),
        ConflictHint::Nested(_)
        | ConflictHint::Split
        | ConflictHint::Guest(_)
        | ConflictHint::Moved { .. } => false,
    }
}

/// One event's stored hints.
struct EventHints<'a> {
    calendars: &'a CalendarState,
    uid: &'a str,
}

impl EventHints<'_> {
    fn has(&self, hint: ConflictHint) -> bool {
        self.calendars.conflicts().has(self.uid, &hint)
    }

    /// Whether there is a conflict about the whole series: its split or its schedule.
    fn has_series_conflict(&self) -> bool {
        self.has(ConflictHint::Split) || self.has(ConflictHint::Time(WHOLE_SERIES.to_owned()))
    }

    /// Whether there is a conflict about whether an occurrence takes place at all.
    fn has_existence_conflict(&self, id: &str) -> bool {
        self.has(ConflictHint::Orphan(id.to_owned()))
            || self.has(ConflictHint::Dropped(id.to_owned()))
            || self.has(ConflictHint::Nested(format!("{}/{id}", overrides::OVERRIDES)))
    }

    /// Whether a wider conflict covers the concurrent values of one field.
    fn covers_field(&self, path: &str) -> bool {
        // This field repeats a policy's text, so it follows the decision about that text.
        if path == policy::text::COPY_PATH {
            return self.has(ConflictHint::Field(policy::text::FIELD.into()));
        }
        let Some(id) = overrides::recurrence_id(path) else {
            return time_fields::is_of_series(path) && self.has_series_conflict();
        };

        let is_time = overrides::field_of(path).is_some_and(|name| OF_OCCURRENCE.contains(&name));
        let has_time_conflict = is_time && self.has(ConflictHint::Time(id.to_owned()));
        has_time_conflict || self.has_existence_conflict(id)
    }
}

/// Whether a path is, or is a member of, a value whose versions conflict whole.
fn is_in_nested(calendars: &CalendarState, uid: &str, path: &str) -> bool {
    let parents = path.match_indices('/').map(|(end, _)| &path[..end]);
    parents.chain([path]).any(|outer| nested::is_listed(calendars, uid, outer))
}
