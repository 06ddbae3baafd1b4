//! The node's combined libp2p behavior: the allow list, connection limits, links, pings and address discovery.

#![expect(
    unreachable_code,
    reason = "the `NetworkBehaviour` derive forwards events that cannot exist"
)]

use libp2p::allow_block_list::{self, AllowedPeers};
use libp2p::connection_limits::{self, ConnectionLimits};
use libp2p::swarm::NetworkBehaviour;
use libp2p::swarm::behaviour::toggle::Toggle;
use libp2p::{PeerId, identify, mdns, ping};

use crate::config::Config;
use crate::links::Links;
use crate::members_only::MembersOnly;
use crate::pending::PendingConnections;

#[derive(NetworkBehaviour)]
pub(crate) struct Behaviour {
    /// First: strangers are refused before anything is spent on them.
    pub(crate) allowed: allow_block_list::Behaviour<AllowedPeers>,
    limits: connection_limits::Behaviour,
    pub(crate) pending: PendingConnections,
    pub(crate) links: Links,
    ping: ping::Behaviour,
    /// It discloses the version and the listen addresses.
    pub(crate) identify: MembersOnly<identify::Behaviour>,
    mdns: Toggle<mdns::tokio::Behaviour>,
}

impl Behaviour {
    pub(crate) fn new(config: &Config, keys: &libp2p::identity::Keypair, links: Links) -> Self {
        let local: PeerId = keys.public().to_peer_id();
        let limits = &config.limits;
        let ping = ping::Config::new()
            .with_interval(config.ping_interval)
            .with_timeout(config.unanswered_max());
        let identify = identify::Config::new("/fasti/1".into(), keys.public())
            .with_agent_version(agent_version())
            .with_push_listen_addr_updates(true)
            // `addresses` chooses the addresses to dial, so libp2p must not cache its own.
            .with_cache_size(0);
        let mdns = if config.mdns { start_mdns(local) } else { None };
        Self {
            allowed: allow_block_list::Behaviour::default(),
            limits: connection_limits::Behaviour::new(
                ConnectionLimits::default()
                    .with_max_pending_outgoing(Some(limits.pending_out))
                    .with_max_established_per_peer(Some(limits.per_peer))
                    .with_max_established(Some(limits.connections)),
            ),
            pending: PendingConnections::new(limits),
            links,
            ping: ping::Behaviour::new(ping),
            identify: MembersOnly::new(identify::Behaviour::new(identify)),
            mdns: mdns.into(),
        }
    }
}

fn start_mdns(local: PeerId) -> Option<mdns::tokio::Behaviour> {
    mdns::tokio::Behaviour::new(mdns::Config::default(), local)
        .inspect_err(|error| tracing::warn!(%error, "local network discovery is unavailable"))
        .ok()
}

/// The program's version, and a random ID for this run. A new ID tells a peer that this node has restarted, and has lost
/// any earlier connection.
fn agent_version() -> String {
    let start = getrandom::u64().unwrap_or(0);
    format!("fasti/{} {start:016x}", env!("CARGO_PKG_VERSION"))
}
