//! Lends the engine's decoded state for long histories to a reader.
//!
//! For a long read, the engine only makes a read plan, which a reader carries out. A reader starts from a snapshot of the disk,
//! with nothing in memory. Without this head start, each read of a policy with 3,000 edits would decode 3,000 entry headers, the
//! field paths that they set, and all sign-offs again.

use fasti_replication::log::graph::SharedBlocks;
use fasti_replication::replica::Replica;
use fasti_state::calendars::documents::listings::LentListings;
use fasti_state::{CalendarState, State};

pub(crate) struct HeadStart {
    /// The sorted entries and decoded sign-offs of the policies with long histories.
    listings: LentListings,
    /// The decoded blocks of entry headers.
    blocks: SharedBlocks,
    /// The number of rejected entries. If the snapshot has another number, an entry's validity has changed, and the
    /// rest is outdated.
    rejected: u64,
}

impl HeadStart {
    /// `None` unless the engine has recently read a long history.
    pub(crate) fn of(state: State<'_>) -> Option<Self> {
        let graph = state.log.graph();
        let listings = state.calendars.documents().lend_listings(graph)?;
        Some(Self { listings, blocks: graph.shared_blocks(), rejected: graph.rejected })
    }

    /// Gives it to a reader's state, unless it is outdated. The snapshot must have no statement that the plan does not know.
    pub(crate) fn apply(&self, log: &mut Replica, calendars: &mut CalendarState) {
        if log.graph().rejected == self.rejected {
            log.borrow_blocks(&self.blocks);
            calendars.documents_mut().borrow_listings(log.graph(), &self.listings);
        }
    }
}
