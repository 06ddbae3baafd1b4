//! Detects a network that has split over a stolen admin key.
//!
//! An admin revokes a key, and a thief uses that key to remove the admin at an office that has not heard of it. The two sides
//! then refuse each other's connections, so their logs never merge. Introductions still pass, and list the sender's revocations.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::OfficeId;
use fasti_replication::gossip::Gossip;
use fasti_replication::replica::Replica;
use serde::{Deserialize, Serialize};

use crate::model::DisputeView;

/// The limit on the revocations in an introduction. That many take 64 KiB.
const REVOCATIONS_MAX: usize = 1024;

/// How long a dispute is reported after the peer's last introduction. A running peer repeats its introduction far more
/// often.
const LIFETIME_MS: u64 = 3_600_000;

/// A key that another office has revoked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Revocation {
    key: OfficeId,
    /// The revoking office's permanent ID. Its current key would not do, because a thief may rotate to keys that the other
    /// side does not know.
    by: OfficeId,
}

/// The disputes, by the peer's key.
#[derive(Clone, Default)]
pub(super) struct Disputes(BTreeMap<OfficeId, Dispute>);

#[derive(Clone)]
struct Dispute {
    /// The admin key that this node's log has revoked.
    revoked_key: OfficeId,
    /// The key that revoked it. The peer says that this key's office was revoked instead.
    rejected_key: OfficeId,
    time: i64,
}

impl Disputes {
    /// Compares a peer's revocations with this node's. Returns whether they contradict each other.
    pub(super) fn compare(
        &mut self,
        log: &Replica,
        peer: OfficeId,
        theirs: &BTreeSet<Revocation>,
        wall: i64,
    ) -> bool {
        let office = |key: &OfficeId| log.roster().identity(key).first_key();
        self.0.remove(&peer);
        // A full list may lack revocations that the peer has.
        if theirs.is_empty() || theirs.len() >= REVOCATIONS_MAX {
            return false;
        }

        let own = revocations(log);
        // The list is only a claim, and a key that was never an admin could not have removed anyone.
        let mut admins = revoked(log).filter(|(key, _)| log.roster().was_admin(key));
        // Here, Denver has revoked Boston's key. The peer lacks that, and says that Boston has revoked Denver's.
        let found = admins.find(|(key, admin)| {
            let victim = office(key);
            let revoker = office(admin);
            let is_reverse =
                |other: &Revocation| other.by == victim && office(&other.key) == revoker;
            !theirs.contains(&Revocation { key: *key, by: revoker })
                && theirs.difference(&own).any(is_reverse)
        });

        if let Some((revoked_key, rejected_key)) = found {
            self.0.insert(peer, Dispute { revoked_key, rejected_key, time: wall });
        }
        found.is_some()
    }

    /// Returns the open disputes. A link to the peer ends a dispute, because the logs then merge.
    pub(super) fn view(&self, log: &Replica, gossip: &Gossip, wall: i64) -> Vec<DisputeView> {
        let open = self.0.iter().filter(|(peer, dispute)| {
            dispute.time.abs_diff(wall) < LIFETIME_MS && !gossip.is_connected(peer)
        });
        open.map(|(peer, dispute)| DisputeView {
            office: *peer,
            name: log.name_of(peer),
            revoked_key: dispute.revoked_key,
            revoked_name: log.name_of(&dispute.revoked_key),
            rejected_key: dispute.rejected_key,
            rejected_name: log.name_of(&dispute.rejected_key),
        })
        .collect()
    }
}

/// The revocations for this node's introduction.
pub(super) fn revocations(log: &Replica) -> BTreeSet<Revocation> {
    let first = revoked(log).take(REVOCATIONS_MAX);
    first.map(|(key, by)| Revocation { key, by: log.roster().identity(&by).first_key() }).collect()
}

/// Each key that another office has revoked, with that office's key.
fn revoked(log: &Replica) -> impl Iterator<Item = (OfficeId, OfficeId)> {
    let removals =
        log.roster().removed().iter().flat_map(|(key, member)| {
            member.removals.values().map(move |removal| (*key, removal.by))
        });
    removals.filter(move |(key, by)| !log.roster().is_same_office(key, by))
}
