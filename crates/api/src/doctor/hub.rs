//! Notes when several offices depend on one reachable node, the *hub*. That can be intended, so it raises no alert.
//!
//! A node knows only its own links and those that its direct peers report.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::OfficeId;
use fasti_model::command::{OfficeLinks, StatusView};

use super::{Check, list};

const ID: &str = "single_hub";
const ADVICE: &str =
    "they cannot sync while it is down. To avoid that, make a second office reachable";

/// Fewer offices get no note.
const DEPENDENTS_MIN: usize = 3;

/// The peers of this office, and of each peer that has reported its own.
type Links<'a> = BTreeMap<OfficeId, &'a [OfficeId]>;

pub(super) fn single_hub(status: &StatusView, links: &[OfficeLinks]) -> Check {
    let links: Links<'_> = links.iter().map(|links| (links.office, &links.peers[..])).collect();
    let names = |offices: &BTreeSet<OfficeId>| {
        let members = status.members.iter().filter(|member| offices.contains(&member.office));
        list(BTreeSet::from_iter(members.map(|member| &member.name)))
    };
    let Some((hub, dependents)) = find_hub(&links, status.office) else {
        return Check::ok(ID, "No three offices are known to depend on one node.");
    };

    let hub = names(&BTreeSet::from([hub]));
    let dependents = names(&dependents);
    Check::ok(ID, format!("Note: {dependents} depend on the node of {hub}, and {ADVICE}."))
}

/// This office or a peer, with the offices that its failure would cut off.
fn find_hub(links: &Links<'_>, own: OfficeId) -> Option<(OfficeId, BTreeSet<OfficeId>)> {
    links.iter().find_map(|(hub, peers)| {
        let is_cut_off = |office| is_cut_off(links, office, *hub, peers.len());
        let dependents: BTreeSet<_> = if *hub == own {
            peers.iter().copied().filter(|peer| is_cut_off(*peer)).collect()
        } else if is_cut_off(own) {
            // A branch does not see the others' links, but it would link with any of them that it could reach.
            peers.iter().copied().collect()
        } else {
            return None;
        };
        (dependents.len() >= DEPENDENTS_MIN).then_some((*hub, dependents))
    })
}

/// Whether an office is known to reach at most half of the hub's peers without the hub. So if two of a hub's four branches
/// share a LAN, they still count as depending on it.
fn is_cut_off(links: &Links<'_>, office: OfficeId, hub: OfficeId, hub_peers: usize) -> bool {
    let mut reached = BTreeSet::from([office]);
    let mut queue = vec![office];
    while let Some(next) = queue.pop() {
        // An office whose links are unknown may reach any other.
        let Some(peers) = links.get(&next) else { return false };
        if 2 * reached.len() > hub_peers {
            return false;
        }

        for &peer in *peers {
            if peer != hub && reached.insert(peer) {
                queue.push(peer);
            }
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The hub and the number of its dependents, as seen by office `own`, which knows only its own and its peers' links.
    fn seen(own: u8, pairs: &[(u8, u8)]) -> Option<(u8, usize)> {
        let id = |number| OfficeId([number; 32]);
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for &(first, second) in pairs {
            all.entry(id(first)).or_default().push(id(second));
            all.entry(id(second)).or_default().push(id(first));
        }
        let known =
            all.iter().filter(|(office, peers)| **office == id(own) || peers.contains(&id(own)));
        let links = known.map(|(office, peers)| (*office, &peers[..])).collect();
        find_hub(&links, id(own)).map(|(hub, dependents)| (hub.0[0], dependents.len()))
    }

    #[test]
    fn only_a_node_without_a_substitute_is_a_hub() {
        let star = |hub: u8, last: u8| Vec::from_iter((hub + 1..=last).map(|branch| (hub, branch)));
        for own in [0, 2] {
            assert_eq!(seen(own, &star(0, 2)), None);
            assert_eq!(seen(own, &star(0, 3)), Some((0, 3)));
            assert_eq!(seen(own, &star(0, 200)), Some((0, 200)));
            assert_eq!(seen(own, &[star(0, 9), star(1, 9)].concat()), None);
        }
        // Two branches share a LAN.
        assert_eq!(seen(0, &[star(0, 4), vec![(1, 2)]].concat()), Some((0, 4)));
        // In a large network, a node does not see the links that join its peers.
        assert_eq!(
            seen(0, &[(0, 1), (0, 2), (0, 3), (1, 4), (2, 5), (3, 6), (4, 5), (5, 6)]),
            None
        );
    }
}
