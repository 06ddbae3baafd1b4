//! The interface between the log and the state derived from it, such as calendars and bookings. `fasti-state` implements it.
//!
//! The log stores each entry with a verdict. It reports every change as an [`Update`]. A typical edit causes `Appended` and
//! then `Validated`. If a concurrent removal of its author arrives later, `VerdictChanged` follows, and the state must take the
//! edit back.
//!
//! An admin's erasure rejects the earlier entries about some events. A [`Proposal`] is a statement with its author and parents.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;

use crate::log::entry::About;
use crate::log::graph::{Graph, Index};
use crate::log::row::Rejection;
use crate::membership::roster::{Proposal, Roster};
use crate::statement::Statement;

/// State derived from the log. It can read the graph and the roster, but cannot change them.
///
/// A *subject* is the opaque hash in an entry's header. The state machine keeps the index of
/// subjects, so that one row can hold both a subject's index and its derived value.
pub trait StateMachine {
    /// The highest operation counter among a subject's edits that are these entries or their ancestors.
    fn highest_counter(&mut self, graph: &Graph, subject: &About, parents: &[Index]) -> u32;

    /// The erasable entries about a subject, with any verdict, in order of arrival.
    fn entries_about(&self, subject: &About) -> Vec<Index>;

    /// The erasures that name a subject, with any verdict.
    fn erasures_of(&self, subject: &About) -> Vec<Index>;

    /// Validates an entry whose author has the required role. The result must depend only on the
    /// entry's ancestors.
    fn validate(
        &self,
        graph: &Graph,
        roster: &Roster,
        proposal: &Proposal<'_>,
    ) -> Result<(), Rejection>;

    /// Applies a change that the log has already made to the graph and the roster.
    fn apply(&mut self, graph: &Graph, roster: &Roster, update: Update<'_>);
}

/// A change to the log. A `cause` is the entry whose arrival led to it.
pub enum Update<'a> {
    /// An entry was stored. It has no statement if it is deferred or unreadable.
    Appended {
        /// The entry.
        at: Index,
        /// Its statement.
        statement: Option<&'a Statement>,
        /// Whether its body was stored.
        has_body: bool,
    },
    /// A deferred entry became readable.
    Undeferred {
        /// The entry.
        at: Index,
        /// Its statement.
        statement: &'a Statement,
    },
    /// An entry belongs in a subject's index but does not edit the subject.
    Mentioned {
        /// The entry.
        at: Index,
        /// Its subject.
        subject: About,
        /// Its operation counter, or 0 if that is invalid.
        counter: u32,
    },
    /// An entry is accepted, or rejected for a reason that can go away. Statements about membership
    /// are not reported. With `bulk`, many more follow or the subject was just erased, and expensive work should be postponed.
    Validated {
        /// The entry.
        at: Index,
        /// Its operation counter, which is 0 except in an edit.
        counter: u32,
        /// Its statement.
        statement: Statement,
        /// Whether it is part of a large batch.
        bulk: bool,
    },
    /// The missing body of a stored entry arrived.
    BodyArrived {
        /// The entry.
        at: Index,
        /// Its statement.
        statement: Statement,
    },
    /// An accepted entry is now rejected, or the reverse.
    VerdictChanged {
        /// The entry.
        at: Index,
        /// Its statement.
        statement: Statement,
        /// The entry whose arrival led to the change.
        cause: Index,
    },
    /// An erasure belongs in these subjects' indexes.
    ErasureAppended {
        /// The entry.
        at: Index,
        /// The subjects that it erases.
        subjects: &'a [About],
    },
    /// An erasure of a subject took effect or became void.
    ErasureChanged {
        /// The subject.
        subject: About,
        /// The entry whose arrival led to the change.
        cause: Index,
    },
    /// A removal or a demotion changed the roles or the predecessors of these keys.
    RolesChanged {
        /// The affected keys.
        offices: &'a BTreeSet<OfficeId>,
        /// The entry whose arrival led to the change.
        cause: Index,
    },
    /// An older release wrote to the log. The stored results of reservations are void, and all are replayed next.
    Reindexing,
    /// The stored statements have been replayed at startup.
    Loaded,
}

impl Update<'_> {
    /// The entry that just got a verdict for its statement. A replay at startup does not count.
    pub fn new_verdict(&self) -> Option<(Index, &Statement)> {
        match self {
            Self::Appended { at, statement: Some(statement), .. }
            | Self::Undeferred { at, statement } => Some((*at, statement)),
            Self::BodyArrived { at, statement } | Self::VerdictChanged { at, statement, .. } => {
                Some((*at, statement))
            }
            _ => None,
        }
    }
}
