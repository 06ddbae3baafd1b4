//! Carries introductions between nodes that do not know each other's keys. The core writes and checks them.
//!
//! The transport refuses a key that is not a known member's. If Austin joined while Boston was offline, Boston would refuse Austin,
//! which may be the only peer that can tell it so. Austin therefore introduces itself with the signed entries that prove its
//! membership.
//!
//! Introductions use the join protocol, with a key that follows from the network's ID in place of a ticket's. The transport
//! therefore allows one request and response on such a connection, and still refuses all other strangers.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use fasti_api::Client;
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_model::command::{AcceptIntroduction, Introduce};
use fasti_net::{Key, Multiaddr};
use fasti_proxy::Proxy;
use fasti_replication::log::entry::Signer;
use sha2::{Digest as _, Sha256};
use tokio::sync::oneshot;

/// The minimum time between two requests to one peer. Redialing backs off further.
const PAUSE: Duration = Duration::from_secs(1);
/// The maximum number of requests in that time.
const RECENT_MAX: usize = 8;
/// The maximum number of inbound requests in that time. The core's thread checks them, and strangers can send them.
const INBOUND_MAX: usize = 16;

pub(crate) struct Introducer {
    seed: [u8; 32],
    client: Client,
    proxy: Proxy,
    runtime: tokio::runtime::Handle,
    /// When each outbound request of the last [`PAUSE`] started.
    recent: BTreeMap<Key, Instant>,
    /// When each inbound request of that time arrived.
    inbound: Vec<Instant>,
}

impl Introducer {
    pub(crate) fn new(network: NetworkId, client: Client, proxy: Proxy) -> Self {
        let runtime = tokio::runtime::Handle::current();
        Self {
            seed: seed(network),
            client,
            proxy,
            runtime,
            recent: BTreeMap::new(),
            inbound: Vec::new(),
        }
    }

    /// The key with which requesters connect.
    pub(crate) fn key(&self) -> Key {
        Key(Signer::from_seed(&self.seed).office().0)
    }

    /// Exchanges introductions with a peer in the background.
    pub(crate) fn request(&mut self, peer: Key, address: Multiaddr) {
        self.recent.retain(|_, started| started.elapsed() < PAUSE);
        if self.recent.len() >= RECENT_MAX || self.recent.contains_key(&peer) {
            return;
        }
        self.recent.insert(peer, Instant::now());
        let seed = self.seed;
        let client = self.client.clone();
        self.runtime.spawn(fasti_net::with_proxy(self.proxy.clone(), async move {
            introduce(seed, &client, peer, address).await;
        }));
    }

    /// Answers a peer's introduction in the background. Beyond the rate limit, the peer gets no response.
    pub(crate) fn respond(&mut self, message: Vec<u8>, reply: oneshot::Sender<Vec<u8>>) {
        self.inbound.retain(|arrived| arrived.elapsed() < PAUSE);
        if self.inbound.len() >= INBOUND_MAX {
            return;
        }
        self.inbound.push(Instant::now());
        let client = self.client.clone();
        self.runtime.spawn(async move {
            match client.ask(AcceptIntroduction { message, dialed: None }).await {
                Ok(response) => drop(reply.send(response)),
                Err(error) => tracing::debug!(%error, "refused an introduction"),
            }
        });
    }
}

/// The secret of the key with which requesters connect.
pub(super) fn seed(network: NetworkId) -> [u8; 32] {
    Sha256::new().chain_update(b"fasti/introduce/1\0").chain_update(network.0).finalize().into()
}

/// Exchanges introductions with the peer at an address that ends in its ID.
pub(super) async fn introduce(seed: [u8; 32], client: &Client, peer: Key, address: Multiaddr) {
    if let Err(error) = exchange(seed, client, peer, address).await {
        tracing::debug!(%peer, %error, "cannot exchange introductions");
    }
}

async fn exchange(
    seed: [u8; 32],
    client: &Client,
    peer: Key,
    address: Multiaddr,
) -> anyhow::Result<()> {
    let dialed = Some((OfficeId(peer.0), address.to_string()));
    let request = client.ask(Introduce { peer: OfficeId(peer.0) }).await?;
    let message = fasti_net::join(seed, &[address], request).await?;
    client.ask(AcceptIntroduction { message, dialed }).await?;
    Ok(())
}
