//! Detects a network that has split over a stolen admin key.
//!
//! For example, a thief has Boston's admin key, and Denver revokes it. The thief uses that key to remove Denver at Austin,
//! which has not heard of the revocation. Denver and Austin then refuse each other's connections, so their logs never merge.
//!
//! Refused peers still exchange introductions, which list the sender's revocations. A *dispute* is a peer whose list has the
//! reverse of one of this node's revocations. The node reports it to operators in its status.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::OfficeId;
use fasti_model::DisputeView;
use fasti_replication::gossip::Gossip;
use fasti_replication::replica::Replica;
use serde::{Deserialize, Serialize};

/// The limit on the revocations in an introduction. That many take 64 KiB.
const REVOCATIONS_MAX: usize = 1024;

/// How long a dispute is reported after the peer's last introduction. A running peer repeats its introduction far more
/// often.
const LIFETIME_MS: u64 = 3_600_000;

/// A key that another office has revoked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Revocation {
    key: OfficeId,
    /// The revoking office's permanent ID. Its current key would not do, because a thief may rotate to keys that the other
    /// side does not know.
    by: OfficeId,
}

/// The disputes, by the peer's key.
#[derive(Clone, Default)]
pub(crate) struct Disputes(BTreeMap<OfficeId, Dispute>);

#[derive(Clone)]
struct Dispute {
    /// The admin key that this node's log has revoked.
    revoked_key: OfficeId,
    /// The key that revoked it. The peer says that this key's office was revoked instead.
    rejected_key: OfficeId,
    /// When the peer last introduced itself, in Unix milliseconds.
    time: i64,
}

impl Disputes {
    /// Compares a peer's revocations with this node's. Returns whether they contradict each other.
    pub(crate) fn compare(
        &mut self,
        log: &Replica,
        peer: OfficeId,
        theirs: &BTreeSet<Revocation>,
        wall: i64,
    ) -> bool {
        self.0.remove(&peer);
        // A full list may lack revocations that the peer has.
        if theirs.is_empty() || theirs.len() >= REVOCATIONS_MAX {
            return false;
        }

        let own = revocations(log);
        for Removal { key, by_key } in removals(log) {
            // The peer's list proves nothing, and a key that was never an admin could not have removed anyone.
            if !log.roster().was_admin(&key) {
                continue;
            }

            // Here, Denver has revoked Boston's key. The peer lacks that, and says that Boston has revoked Denver's.
            let revoked_office = office_of(log, &key);
            let revoking_office = office_of(log, &by_key);
            let is_reverse = |other: &Revocation| {
                other.by == revoked_office && office_of(log, &other.key) == revoking_office
            };
            let peer_has_it = theirs.contains(&Revocation { key, by: revoking_office });
            if !peer_has_it && theirs.difference(&own).any(is_reverse) {
                self.0.insert(peer, Dispute { revoked_key: key, rejected_key: by_key, time: wall });
                return true;
            }
        }
        false
    }

    /// Returns the open disputes. A link to the peer ends a dispute, because the logs then merge.
    pub(crate) fn view(&self, log: &Replica, gossip: &Gossip, wall: i64) -> Vec<DisputeView> {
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
            _non_exhaustive: (),
        })
        .collect()
    }
}

/// The revocations for this node's introduction.
pub(crate) fn revocations(log: &Replica) -> BTreeSet<Revocation> {
    let first = removals(log).take(REVOCATIONS_MAX);
    first.map(|Removal { key, by_key }| Revocation { key, by: office_of(log, &by_key) }).collect()
}

/// A revocation as the log has it.
struct Removal {
    key: OfficeId,
    /// The key that signed the removal.
    by_key: OfficeId,
}

/// Each removal of a key by another office.
fn removals(log: &Replica) -> impl Iterator<Item = Removal> {
    let all = log.roster().removed().iter().flat_map(|(key, member)| {
        member.removals.values().map(move |removal| Removal { key: *key, by_key: removal.by })
    });
    all.filter(move |removal| !log.roster().is_same_office(&removal.key, &removal.by_key))
}

/// The permanent ID of a key's office, which is its first key.
fn office_of(log: &Replica, key: &OfficeId) -> OfficeId {
    log.roster().identity(key).first_key()
}
