//! Forwarding: offices that cannot link directly exchange entries and notices through a common peer. Each office
//! reports its unlinked neighbors to its peers, and all derive the same forwarder from those reports. Nothing is sent
//! twice, and a complete mesh forwards nothing.
//!
//! The topology wants a link with each neighbor, but only the offices that are actually linked count as peers. A network
//! that is too large for a mesh places its offices on *rings*, where each pushes to the next ones.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;

use super::{Gossip, Peer};
use crate::gossip::overlay::{Overlay, RINGS, distance};
use crate::replica::Replica;

/// In a large network, an office with this many unlinked neighbors may lack all of its predecessors.
const UNLINKED_MAX: usize = RINGS as usize;

/// With fewer links, new entries might not spread, because a link may be about to fail.
const LINKS_MIN: usize = 2;

impl Gossip {
    /// The neighbors without a link. They are down or unreachable from here.
    pub(super) fn unlinked(&self) -> BTreeSet<OfficeId> {
        let neighbours = self.overlay.neighbours.iter();
        neighbours.filter(|office| !self.peers.contains_key(office)).copied().collect()
    }

    /// This office's peers, and then the peers of each peer that has reported its missing links.
    ///
    /// A peer reports only on its neighbors, so its substitute links with other offices are absent.
    pub fn known_links(&self, replica: &Replica) -> Vec<(OfficeId, Vec<OfficeId>)> {
        let members = replica.roster().places();
        let reported = self.peers.iter().filter_map(|(office, peer)| {
            let unlinked = peer.unlinked.as_ref()?;
            let mut linked = Overlay::new(members.iter(), office).neighbours;
            linked.retain(|neighbor| !unlinked.contains(neighbor));
            linked.insert(self.office);
            Some((*office, linked.into_iter().collect()))
        });
        std::iter::once((self.office, self.peers().collect())).chain(reported).collect()
    }

    /// Whether this node *supplies* a peer on the rings, by pushing to it: a successor, or a peer that lacks many neighbors
    /// or has not reported its links yet.
    fn pushes_on_rings_to(&self, office: &OfficeId) -> bool {
        let lacks_links = |peer: &Peer| {
            peer.unlinked.as_ref().is_none_or(|unlinked| unlinked.len() >= UNLINKED_MAX)
        };
        self.overlay.successors.contains(office) || self.peers.get(office).is_some_and(lacks_links)
    }

    /// The recipients of this office's own data. In a mesh, those are all peers. On rings, they are the supplied peers,
    /// or all peers if too few are supplied.
    pub(super) fn push_targets(&self) -> Vec<OfficeId> {
        let all: Vec<OfficeId> = self.peers().collect();
        if self.overlay.mesh {
            return all;
        }
        let supplied: Vec<_> =
            all.iter().copied().filter(|peer| self.pushes_on_rings_to(peer)).collect();
        if supplied.len() < LINKS_MIN { all } else { supplied }
    }

    /// The peers to which data from this peer is forwarded.
    pub(super) fn forwarding_targets(&self, from: &OfficeId) -> Vec<OfficeId> {
        self.peers().filter(|to| from != to && self.forwards(from, to)).collect()
    }

    /// Whether this node forwards data from one peer to another. On rings, it forwards to every supplied peer.
    ///
    /// In a mesh, it forwards only if the two are not linked and it is the first office after the receiver that is
    /// linked with both. A node defers only to an earlier office that gets the same data, so some office always
    /// forwards it.
    pub(super) fn forwards(&self, from: &OfficeId, to: &OfficeId) -> bool {
        if !self.overlay.mesh {
            return self.pushes_on_rings_to(to);
        }
        if self.seem_linked(from, to) {
            return false;
        }

        let own_distance = distance(&to.0, &self.office.0);
        let forwards_instead = |other: &OfficeId| {
            let is_third_office = other != from && other != to;
            let is_earlier = distance(&to.0, &other.0) < own_distance;
            is_third_office
                && is_earlier
                && self.seem_linked(other, from)
                && self.seem_linked(other, to)
        };
        !self.peers.keys().any(forwards_instead)
    }

    /// Two offices count as linked unless one of them has reported otherwise.
    fn seem_linked(&self, one: &OfficeId, other: &OfficeId) -> bool {
        if one == other {
            return true;
        }
        let reports_no_link = |reporter: &OfficeId, office: &OfficeId| {
            self.peers.get(reporter).is_some_and(|peer| peer.lacks_link_to(office))
        };
        !reports_no_link(one, other) && !reports_no_link(other, one)
    }

    /// Chooses substitutes for unreachable neighbors in a large network: this office's sponsors, which were once
    /// reachable, and random members while it has too few links.
    pub(super) fn seek_links(&mut self, replica: &Replica) {
        if self.overlay.mesh || self.unlinked().len() < UNLINKED_MAX {
            self.substitutes.clear();
            return;
        }

        let was_reached =
            |office: &OfficeId| self.is_connected(office) || self.last_seen.contains_key(office);
        let mut found = BTreeSet::from_iter(self.substitutes.iter().copied().filter(was_reached));
        found.extend(sponsors(replica).iter().flat_map(|key| replica.roster().office_keys(key)));

        let members: Vec<OfficeId> = replica.roster().members().keys().copied().collect();
        if self.peers.len() < LINKS_MIN {
            let draws = (0..UNLINKED_MAX).map(|_| self.rng.below(members.len() as u64));
            found.extend(draws.filter_map(|index| members.get(index as usize)));
        }
        found.retain(|office| *office != self.office && members.contains(office));
        self.substitutes = found;
    }
}

/// The office that admitted this one (its *sponsor*), that office's sponsor, and so on up to the founder.
fn sponsors(replica: &Replica) -> BTreeSet<OfficeId> {
    let mut found = BTreeSet::new();
    let mut office = replica.office();
    while let Some(at) =
        replica.roster().known(&office).and_then(|member| member.admissions().next())
    {
        office = replica.graph().author(at);
        if !found.insert(office) {
            break;
        }
    }
    found
}
