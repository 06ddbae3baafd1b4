//! Decides when a restored node has caught up with its peers.
//!
//! A peer offers entries if its frontier has some that this node lacks. The node has caught up once it has all entries of
//! one peer, its other neighbors have had a few seconds to connect, and none of them still offers entries.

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
        let is_only_member = replica.is_member() && replica.roster().members().len() == 1;
        if is_only_member && !replica.is_rebuilding() {
            return true;
        }

        let mut is_fetching = false;
        for (office, peer) in &gossip.peers {
            let offers_more =
                peer.offers.list.iter().any(|line| replica.graph().index(&line.hash).is_none());
            let has_compared = peer.offers.whole || peer.synced_below > 0;
            if offers_more {
                is_fetching |= !self.synced.contains(office) && peer.failures < FAILURES_MAX;
            } else if has_compared {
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
