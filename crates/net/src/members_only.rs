//! Hides a libp2p behavior from ticket holders. Anyone who knows the network's ID has the ticket for introductions.

use std::collections::{BTreeMap, BTreeSet};
use std::task::{Context, Poll};

use libp2p::core::Endpoint;
use libp2p::core::transport::PortUse;
use libp2p::swarm::behaviour::toggle::Toggle;
use libp2p::swarm::{
    ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, THandler, THandlerInEvent,
    THandlerOutEvent, ToSwarm,
};
use libp2p::{Multiaddr, PeerId};

pub(crate) struct MembersOnly<B> {
    pub(crate) members: BTreeSet<PeerId>,
    /// Whether each peer was a member when it connected. The behavior must see all of a peer's connections or none.
    connected: BTreeMap<PeerId, bool>,
    enabled: Toggle<B>,
    disabled: Toggle<B>,
}

impl<B> MembersOnly<B> {
    pub(crate) fn new(inner: B) -> Self {
        Self {
            members: BTreeSet::new(),
            connected: BTreeMap::new(),
            enabled: Toggle::from(Some(inner)),
            disabled: Toggle::from(None),
        }
    }

    fn for_peer(&mut self, peer: PeerId) -> &mut Toggle<B> {
        let is_member = *self.connected.entry(peer).or_insert(self.members.contains(&peer));
        if is_member { &mut self.enabled } else { &mut self.disabled }
    }
}

impl<B: NetworkBehaviour> NetworkBehaviour for MembersOnly<B> {
    type ConnectionHandler = THandler<Toggle<B>>;
    type ToSwarm = B::ToSwarm;

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.for_peer(peer).handle_established_inbound_connection(id, peer, local, remote)
    }

    fn handle_established_outbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        address: &Multiaddr,
        role: Endpoint,
        port: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.for_peer(peer).handle_established_outbound_connection(id, peer, address, role, port)
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        match event {
            FromSwarm::ConnectionEstablished(opened) => {
                self.for_peer(opened.peer_id).on_swarm_event(event);
            }
            FromSwarm::AddressChange(change) => self.for_peer(change.peer_id).on_swarm_event(event),
            FromSwarm::ConnectionClosed(closed) => {
                self.for_peer(closed.peer_id).on_swarm_event(event);
                if closed.remaining_established == 0 {
                    self.connected.remove(&closed.peer_id);
                }
            }
            _ => self.enabled.on_swarm_event(event),
        }
    }

    fn on_connection_handler_event(
        &mut self,
        peer: PeerId,
        id: ConnectionId,
        event: THandlerOutEvent<Self>,
    ) {
        self.enabled.on_connection_handler_event(peer, id, event);
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<B::ToSwarm, THandlerInEvent<Self>>> {
        self.enabled.poll(cx)
    }
}
