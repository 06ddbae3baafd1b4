//! Decides when a restored node has caught up with its peers.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_base::time::{Instant, SECOND};

use super::Gossip;
use crate::replica::Replica;

/// How long to wait for the remaining neighbors, because the first peer may be behind too.
const GRACE: u64 = 5 * SECOND;
/// A peer that keeps offering entries without sending them must not block the node.
const FAILURES_MAX: u32 = 3;

/// Progress since the node started.
#[derive(Clone, Default)]
pub struct CatchUp {
    /// Peers whose entries were all here at some point. Later writes do not move the goal.
    synced: BTreeSet<OfficeId>,
    grace_ends: Option<Instant>,
}

impl CatchUp {
    /// Records progress and returns whether the node has caught up.
    pub fn advance(&mut self, gossip: &Gossip, replica: &Replica, now: Instant) -> bool {
        if replica.is_member() && !replica.is_rebuilding() && replica.roster().members().len() == 1
        {
            return true;
        }
        let mut is_fetching = false;
        for (office, peer) in &gossip.peers {
            if peer.offers.list.iter().any(|line| replica.graph().index(&line.hash).is_none()) {
                is_fetching |= !self.synced.contains(office) && peer.failures < FAILURES_MAX;
            } else if peer.offers.whole || peer.base > 0 {
                if self.synced.is_empty() {
                    self.grace_ends = Some(now.after(GRACE));
                }
                self.synced.insert(*office);
            }
        }
        self.grace_ends.take_if(|end| *end <= now);
        let has_waited =
            self.grace_ends.is_none() || gossip.overlay.neighbours.is_subset(&self.synced);
        !self.synced.is_empty() && has_waited && !is_fetching
    }

    /// When the wait for the remaining neighbors ends.
    pub fn next_due(&self) -> Option<Instant> {
        self.grace_ends
    }
}
