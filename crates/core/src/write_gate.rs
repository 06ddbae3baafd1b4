//! Delays a node's first write until it knows which log to append to.
//!
//! The disk may be a copy or a restored backup. Peers then have later entries of this node's log,
//! and continuing the log would fork it. A node that reaches no peer starts a new log instead.

use fasti_base::time::{Instant, Now, SECOND};
use fasti_replication::gossip::Gossip;
use fasti_replication::replica::Replica;

/// How long to wait for a peer. A connected one answers within a round trip.
const TIMEOUT: u64 = SECOND;

#[derive(Default)]
pub(crate) struct WriteGate {
    /// The time of the first input.
    started: Option<Instant>,
    is_open: bool,
}

impl WriteGate {
    pub(crate) fn start(&mut self, now: Instant) {
        self.started.get_or_insert(now);
    }

    pub(crate) fn is_open(&self) -> bool {
        self.is_open
    }

    pub(crate) fn deadline(&self) -> Instant {
        self.started.unwrap_or_default().after(TIMEOUT)
    }

    /// Returns whether the node may write now. If the wait for a peer has timed out, this abandons the current log, so call
    /// it only with something to write.
    pub(crate) fn try_open(&mut self, log: &mut Replica, gossip: &Gossip, now: Now) -> bool {
        if self.is_open {
            return true;
        }

        // There is no log to continue, no peer that could have more of it, or a peer has confirmed that it has no more.
        let cannot_fork = log.writer().own.is_none()
            || log.roster().members().len() <= 1
            || gossip.heard_of_ourselves(log);
        if cannot_fork {
            self.is_open = true;
        } else if self.deadline() <= now.monotonic {
            log.abandon_local_log();
            self.is_open = true;
        }
        self.is_open
    }
}
