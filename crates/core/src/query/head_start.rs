//! The engine's decoded state for long histories, which a plan lends to its reader.
//!
//! A reader starts from a snapshot, with nothing in memory. Without this, each read of a policy with 3,000 edits would
//! decode 3,000 headers, their footprints and all sign-offs again.

use fasti_replication::log::graph::SharedBlocks;
use fasti_replication::replica::Replica;

use crate::state::CalendarState;
use crate::state::calendars::documents::listings::LentListings;

pub(super) struct HeadStart {
    listings: LentListings,
    blocks: SharedBlocks,
    /// The number of rejected entries. Another number in the snapshot means that a verdict has changed.
    rejected: u64,
}

impl HeadStart {
    /// `None` unless the engine has recently read a long history.
    pub(super) fn of(log: &Replica, calendars: &CalendarState) -> Option<Self> {
        let graph = log.graph();
        let listings = calendars.documents().lend_listings(graph)?;
        Some(Self { listings, blocks: graph.shared_blocks(), rejected: graph.rejected })
    }

    /// The snapshot must have no statement that the plan does not know.
    pub(super) fn apply(&self, log: &mut Replica, calendars: &mut CalendarState) {
        if log.graph().rejected == self.rejected {
            log.borrow_blocks(&self.blocks);
            calendars.documents_mut().borrow_listings(log.graph(), &self.listings);
        }
    }
}
