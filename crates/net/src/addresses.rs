//! Selects and orders the addresses to announce and to dial. `resolve` looks up host names, and `driver` dials.

use libp2p::multiaddr::Protocol;
use libp2p::{Multiaddr, PeerId};

/// The most addresses that are dialed or announced for one peer. A host has a few, but a hostile peer can claim millions.
pub(crate) const ADDRESSES_MAX: usize = 12;

/// Whether an address has a loopback, private or link-local IP address. Returns false for a host name, without
/// resolving it.
pub fn is_local(address: &Multiaddr) -> bool {
    match address.iter().next() {
        Some(Protocol::Ip4(ip)) => ip.is_loopback() || ip.is_private() || ip.is_link_local(),
        Some(Protocol::Ip6(ip)) => {
            ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local()
        }
        _ => false,
    }
}

/// Whether an address has a loopback IP address. Returns false for a host name, without resolving it.
pub fn is_loopback(address: &Multiaddr) -> bool {
    match address.iter().next() {
        Some(Protocol::Ip4(ip)) => ip.is_loopback(),
        Some(Protocol::Ip6(ip)) => ip.is_loopback(),
        _ => false,
    }
}

/// An address without the peer's id at its end.
pub(crate) fn without_peer(mut address: Multiaddr, peer: &PeerId) -> Multiaddr {
    if address.iter().last() == Some(Protocol::P2p(*peer)) {
        address.pop();
    }
    address
}

/// An address with the peer's id at its end, once.
pub(crate) fn with_peer(address: Multiaddr, peer: &PeerId) -> Multiaddr {
    without_peer(address, peer).with(Protocol::P2p(*peer))
}

/// This node's addresses to announce, each ending in its peer ID. Public ones come first, and loopback ones last.
pub(crate) fn to_announce(all: impl Iterator<Item = Multiaddr>, local: &PeerId) -> Vec<Multiaddr> {
    let mut all: Vec<_> = all.map(|address| without_peer(address, local)).collect();
    all.sort_by_cached_key(|address| {
        (is_loopback(address), is_local(address), address.to_string())
    });
    all.dedup();
    all.truncate(ADDRESSES_MAX);
    all.into_iter().map(|address| with_peer(address, local)).collect()
}

/// A peer's addresses to dial, without duplicates and those that name another peer.
pub(crate) fn to_dial(all: Vec<Multiaddr>, peer: &PeerId) -> Vec<Multiaddr> {
    let mut wanted: Vec<Multiaddr> = Vec::new();
    for address in all.into_iter().map(|address| without_peer(address, peer)) {
        let names_another = address.iter().any(|part| matches!(part, Protocol::P2p(_)));
        if !names_another && !wanted.contains(&address) && wanted.len() < ADDRESSES_MAX {
            wanted.push(address);
        }
    }
    wanted
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(seed: u8) -> PeerId {
        crate::identity::keypair([seed; 32]).unwrap().public().to_peer_id()
    }

    fn texts(addresses: &[Multiaddr]) -> Vec<String> {
        addresses.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn what_anybody_can_dial_is_told_first() {
        let local = peer(1);
        let listening = [
            "/ip4/127.0.0.1/tcp/1".to_owned(),
            "/ip4/192.168.1.2/tcp/1".to_owned(),
            format!("/ip4/198.51.100.9/tcp/1/p2p/{local}"),
            "/ip4/198.51.100.9/tcp/1".to_owned(),
        ];
        let told = to_announce(listening.iter().map(|it| it.parse().unwrap()), &local);
        let expected =
            ["/ip4/198.51.100.9/tcp/1", "/ip4/192.168.1.2/tcp/1", "/ip4/127.0.0.1/tcp/1"];
        assert_eq!(texts(&told), expected.map(|it| format!("{it}/p2p/{local}")));
    }

    #[test]
    fn a_liar_makes_us_dial_a_handful_and_nobody_else() {
        let (liar, other) = (peer(2), peer(3));
        let own = (1..1000).map(|port| format!("/ip4/10.0.0.1/tcp/{port}/p2p/{liar}"));
        let others = [
            format!("/ip4/10.0.0.2/tcp/1/p2p/{other}"),
            format!("/ip4/10.0.0.2/tcp/1/p2p/{other}/p2p-circuit/p2p/{liar}"),
        ];
        let said = others.into_iter().chain(own).map(|it| it.parse().unwrap()).collect();
        let dialled = texts(&to_dial(said, &liar));
        assert_eq!(dialled.len(), ADDRESSES_MAX);
        assert_eq!(dialled[0], "/ip4/10.0.0.1/tcp/1");
    }
}
