//! The input and the result of importing one item: an event in an external system.

use fasti_base::ids::{EntryHash, Incarnation};
use fasti_model::{CopyOutcome, Observation};

use super::table::Role;

/// The circumstances of an import.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// The facts that the connector found about the item and its calendar.
    pub observed: &'a Observation,
    /// What the calendar is to the event.
    pub role: Role,
    /// An unused log. The edit goes there if it is concurrent with edits that the system had not received.
    pub branch_log: Incarnation,
}

/// The result of importing one item.
pub struct Imported {
    /// The latest edits of the event that the system knows afterward.
    pub heads: Vec<EntryHash>,
    /// What became of the item's change.
    pub outcome: CopyOutcome,
}

impl From<Vec<EntryHash>> for Imported {
    fn from(heads: Vec<EntryHash>) -> Self {
        Self { heads, outcome: CopyOutcome::Decided }
    }
}
