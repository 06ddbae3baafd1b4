//! A restored node suspends deliveries, imports, grants and retention until it has caught up.

use fasti_base::disk::{Pages, Table};
use fasti_base::time::Instant;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::catch_up::CatchUp;
use fasti_state::State;
use fasti_state::backup::{CATCHING_UP, REBUILDING};

#[derive(Clone)]
pub(crate) enum Recovery {
    CatchingUp(CatchUp),
    /// Catching up has just ended, so the suspended work is due.
    Resumed,
    Normal,
}

impl Recovery {
    pub(crate) fn open(pages: &Pages) -> Self {
        match pages.read(Table::Meta, CATCHING_UP) {
            Some(_) => Self::CatchingUp(CatchUp::default()),
            None => Self::Normal,
        }
    }

    /// Whether the node was recovered from its key alone and has not caught up yet.
    pub(crate) fn is_rebuilding(pages: &Pages) -> bool {
        pages.read(Table::Meta, CATCHING_UP).is_some_and(|value| *value == REBUILDING)
    }

    pub(crate) fn is_catching_up(&self) -> bool {
        matches!(self, Self::CatchingUp(_))
    }

    /// Records progress, and returns whether catching up can end now.
    pub(crate) fn has_caught_up(
        &mut self,
        state: State<'_>,
        gossip: &Gossip,
        now: Instant,
    ) -> bool {
        let Self::CatchingUp(progress) = self else { return false };
        progress.advance(gossip, state.log, now) && !state.calendars.merge_queue().is_pending()
    }

    /// Ends catching up. Returns false if the node was not doing so.
    pub(crate) fn end(&mut self, pages: &mut Pages) -> bool {
        let was_catching_up = self.is_catching_up();
        if was_catching_up {
            pages.remove(Table::Meta, CATCHING_UP);
            *self = Self::Resumed;
        }
        was_catching_up
    }

    /// Whether background work may run. The caller then runs it.
    pub(crate) fn allows_upkeep(&mut self) -> bool {
        if matches!(self, Self::Resumed) {
            *self = Self::Normal;
        }
        !self.is_catching_up()
    }

    pub(crate) fn next_due(&self) -> Option<(Instant, &'static str)> {
        match self {
            Self::CatchingUp(progress) => {
                Some((progress.next_due()?, "stop waiting for more peers"))
            }
            Self::Resumed => Some((Instant::default(), "resume after catching up")),
            Self::Normal => None,
        }
    }
}
