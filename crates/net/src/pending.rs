//! Limits inbound connections that have not finished their handshake, and whose peers are therefore unidentified.
//!
//! There is a total limit and one per address, so an attacker cannot block other peers with idle connections. A quarter
//! of the total is reserved for members' known addresses, so an attack from many networks blocks only unknown
//! addresses.

use std::collections::{HashMap, HashSet};
use std::convert::Infallible;
use std::net::{IpAddr, Ipv6Addr};
use std::task::{Context, Poll};

use libp2p::core::Endpoint;
use libp2p::core::transport::PortUse;
use libp2p::multiaddr::Protocol;
use libp2p::swarm::{
    ConnectionDenied, ConnectionId, FromSwarm, ListenFailure, NetworkBehaviour, THandler,
    THandlerInEvent, THandlerOutEvent, ToSwarm, dummy,
};
use libp2p::{Multiaddr, PeerId};

use crate::config::Limits;

/// Most addresses that are remembered: far more than an office has neighbours.
const KNOWN_MAX: usize = 4096;

pub(crate) struct PendingConnections {
    most: usize,
    most_of_each: usize,
    all: HashMap<ConnectionId, Option<IpAddr>>,
    /// The addresses of members' past connections.
    known: HashSet<IpAddr>,
}

#[derive(Debug, thiserror::Error)]
#[error("too many unauthenticated connections, from this address or in total")]
struct TooMany;

impl PendingConnections {
    pub(crate) fn new(limits: &Limits) -> Self {
        Self {
            most: limits.pending_in as usize,
            most_of_each: limits.pending_in_each as usize,
            all: HashMap::new(),
            known: HashSet::new(),
        }
    }

    /// Lets a member's address use the reserved handshakes.
    pub(crate) fn remember(&mut self, address: &Multiaddr) {
        if self.known.len() < KNOWN_MAX {
            self.known.extend(source(address));
        }
    }

    /// Whether another handshake from this address may begin.
    fn has_room(&self, source: Option<IpAddr>) -> bool {
        let of_source = self.all.values().filter(|other| **other == source).count();
        let is_known = source.is_some_and(|ip| self.known.contains(&ip));
        let most = if is_known { self.most } else { self.most - self.most / 4 };
        self.all.len() < most && of_source < self.most_of_each
    }
}

/// The IP address. For IPv6 it is the /64 network, because one subscriber has a whole one.
fn source(address: &Multiaddr) -> Option<IpAddr> {
    address.iter().find_map(|part| match part {
        Protocol::Ip4(ip) => Some(ip.into()),
        Protocol::Ip6(ip) => Some(Ipv6Addr::from_bits(ip.to_bits() >> 64 << 64).into()),
        _ => None,
    })
}

impl NetworkBehaviour for PendingConnections {
    type ConnectionHandler = dummy::ConnectionHandler;
    type ToSwarm = Infallible;

    fn handle_pending_inbound_connection(
        &mut self,
        id: ConnectionId,
        _: &Multiaddr,
        from: &Multiaddr,
    ) -> Result<(), ConnectionDenied> {
        let source = source(from);
        if !self.has_room(source) {
            return Err(ConnectionDenied::new(TooMany));
        }
        self.all.insert(id, source);
        Ok(())
    }

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        _: PeerId,
        _: &Multiaddr,
        _: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.all.remove(&id);
        Ok(dummy::ConnectionHandler)
    }

    fn handle_established_outbound_connection(
        &mut self,
        _: ConnectionId,
        _: PeerId,
        _: &Multiaddr,
        _: Endpoint,
        _: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        Ok(dummy::ConnectionHandler)
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        if let FromSwarm::ListenFailure(ListenFailure { connection_id, .. }) = event {
            self.all.remove(&connection_id);
        }
    }

    fn on_connection_handler_event(
        &mut self,
        _: PeerId,
        _: ConnectionId,
        event: THandlerOutEvent<Self>,
    ) {
        match event {}
    }

    fn poll(&mut self, _: &mut Context<'_>) -> Poll<ToSwarm<Infallible, THandlerInEvent<Self>>> {
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strangers_from_anywhere_leave_room_for_members() {
        let mut pending = PendingConnections::new(&Limits::default());
        let address = |at: u32| Some(IpAddr::from(at.to_be_bytes()));
        pending.known.extend(address(1));
        let strangers = (2..).take_while(|at| {
            let has_room = pending.has_room(address(*at));
            if has_room {
                pending.all.insert(ConnectionId::new_unchecked(*at as usize), address(*at));
            }
            has_room
        });
        assert_eq!(strangers.count(), 192);
        assert!(pending.has_room(address(1)));
    }
}
