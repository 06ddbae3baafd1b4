//! The interface between the log and the state derived from it.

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

    fn apply(&mut self, graph: &Graph, roster: &Roster, update: Update<'_>);
}

/// A change to the log. A `cause` is the entry whose arrival led to it.
pub enum Update<'a> {
    /// An entry was stored. It has no statement if it is deferred or unreadable.
    Appended { at: Index, statement: Option<&'a Statement>, has_body: bool },
    /// A deferred entry became readable.
    Undeferred { at: Index, statement: &'a Statement },
    /// An entry belongs in a subject's index but does not edit the subject.
    Mentioned { at: Index, subject: About, counter: u32 },
    /// An entry is accepted, or rejected for a reason that can go away. Statements about membership
    /// are not reported. With `bulk`, many more follow, and expensive work should be postponed.
    Validated { at: Index, counter: u32, statement: Statement, bulk: bool },
    /// The missing body of a stored entry arrived.
    BodyArrived { at: Index, statement: Statement },
    /// An accepted entry is now rejected, or the reverse.
    VerdictChanged { at: Index, statement: Statement, cause: Index },
    /// An erasure belongs in these subjects' indexes.
    ErasureAppended { at: Index, subjects: &'a [About] },
    /// An erasure of a subject took effect or became void.
    ErasureChanged { subject: About, cause: Index },
    /// A removal or a demotion changed the roles or the predecessors of these keys.
    RolesChanged { offices: &'a BTreeSet<OfficeId>, cause: Index },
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
