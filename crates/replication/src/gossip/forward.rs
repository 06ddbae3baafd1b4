//! Forwarding: who passes on to whom what others say, so that offices that can't be linked hear each other through those
//! that are linked with both. Each tells its peers with which neighbours it is not linked, and from that all of them find
//! the same one to do it: nothing travels twice, and where all are linked nobody passes on anything.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;

use super::{Gossip, Peer};
use crate::gossip::overlay::{Overlay, RINGS, distance};
use crate::replica::Replica;

/// In large networks an office that lacks so many of its neighbours may lack all who push to it.
const UNLINKED_MAX: usize = RINGS as usize;

/// With fewer links than that, what is new might not get on: one of them may be about to go.
const LINKS_MIN: usize = 2;

impl Gossip {
    /// The neighbours with whom we are not linked: they are down, or can't be reached from here.
    pub(super) fn unlinked(&self) -> BTreeSet<OfficeId> {
        let neighbours = self.overlay.neighbours.iter();
        neighbours.filter(|it| !self.peers.contains_key(it)).copied().collect()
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

    /// Whether a peer on the rings gets what is new from us: a successor does, and whoever lacks neighbours, or has not
    /// said yet whether it does.
    fn supplies(&self, office: &OfficeId) -> bool {
        let lacks = |peer: &Peer| peer.unlinked.as_ref().is_none_or(|it| it.len() >= UNLINKED_MAX);
        self.overlay.successors.contains(office) || self.peers.get(office).is_some_and(lacks)
    }

    /// To whom to push what is ours: everybody in a mesh; on rings whom we supply, or all peers if these are so few that it
    /// would hardly get on.
    pub(super) fn audience(&self) -> Vec<OfficeId> {
        let all: Vec<OfficeId> = self.peers().collect();
        if self.overlay.mesh {
            return all;
        }
        let supplied: Vec<_> = all.iter().copied().filter(|it| self.supplies(it)).collect();
        if supplied.len() < LINKS_MIN { all } else { supplied }
    }

    /// To whom to pass on what came from a peer.
    pub(super) fn onward(&self, from: &OfficeId) -> Vec<OfficeId> {
        self.peers().filter(|to| from != to && self.forwards(from, to)).collect()
    }

    /// Whether what came from the one is passed on to the other. On rings to all whom we supply. In a mesh only where these
    /// two are not linked, and by the first who is linked with both, counted from the receiver on: whoever leaves it to
    /// another one has one that comes earlier in that order and gets the same, so that somebody does it.
    pub(super) fn forwards(&self, from: &OfficeId, to: &OfficeId) -> bool {
        if !self.overlay.mesh {
            return self.supplies(to);
        }
        let denies = |a: &OfficeId, b: &OfficeId| {
            let said = self.peers.get(a).and_then(|peer| peer.unlinked.as_ref());
            said.is_some_and(|it| it.contains(b))
        };
        let linked = |a: &OfficeId, b: &OfficeId| a == b || !denies(a, b) && !denies(b, a);
        let own = distance(&to.0, &self.office.0);
        let does_it = |it: &OfficeId| {
            let is_earlier = it != from && it != to && distance(&to.0, &it.0) < own;
            is_earlier && linked(it, from) && linked(it, to)
        };
        !linked(from, to) && !self.peers.keys().any(does_it)
    }

    /// In a large network, an office that can't be linked with its neighbours looks for others: those who let it in, as it
    /// could reach them once, and while these are few, some by lot.
    pub(super) fn seek_links(&mut self, replica: &Replica) {
        let mut found = BTreeSet::new();
        if !self.overlay.mesh && self.unlinked().len() >= UNLINKED_MAX {
            let known = |it: &OfficeId| self.is_connected(it) || self.last_seen.contains_key(it);
            found.extend(self.substitutes.iter().copied().filter(known));
            found
                .extend(sponsors(replica).iter().flat_map(|key| replica.roster().office_keys(key)));
            let members: Vec<OfficeId> = replica.roster().members().keys().copied().collect();
            if self.peers.len() < LINKS_MIN {
                let lots = (0..UNLINKED_MAX).map(|_| self.rng.below(members.len() as u64));
                found.extend(lots.filter_map(|lot| members.get(lot as usize)));
            }
            let is_other = |it: &OfficeId| *it != self.office && members.contains(it);
            found.retain(is_other);
        }
        self.substitutes = found;
    }
}

/// Who let this office in, who let that one in, and so on to the founder.
fn sponsors(replica: &Replica) -> BTreeSet<OfficeId> {
    let mut found = BTreeSet::new();
    let mut office = replica.office();
    while let Some(at) = replica.roster().known(&office).and_then(|it| it.admissions().next()) {
        office = replica.graph().author(at);
        if !found.insert(office) {
            break;
        }
    }
    found
}
