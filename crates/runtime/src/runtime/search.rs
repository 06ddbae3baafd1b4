//! Finds out which office answers at addresses that belong to no member, so that a branch can reach a hub with an unknown key.
//!
//! Those are an operator's bare addresses, and the addresses of removed offices, which may have returned with a new key. An address
//! is *entered* if an operator gave it, as with `fasti member address hub.example.org:8378`.
//!
//! The search is a background task. It connects to each address, notes the key that answers, and exchanges proofs of membership
//! (see `introductions`) if that key is unknown. The address book, `services.peers`, then has the network dial the key there.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fasti_api::Client;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::command::{FormerAddresses, OfficeView, Offices};
use fasti_net::{JoinError, Key, Multiaddr};
use fasti_proxy::Proxy;
use tokio::task::JoinSet;

use super::introductions;
use super::services::NodeServices;

/// The pause between searches doubles, like the one between dials.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// The pause while there is no address to try.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Search {
    /// The seed of the key for introductions, which every member accepts.
    pub(super) seed: [u8; 32],
    pub(super) office: OfficeId,
    pub(super) services: Arc<NodeServices>,
    pub(super) client: Client,
    pub(super) net: fasti_net::Handle,
    pub(super) proxy: Proxy,
}

impl Search {
    /// Runs until the node stops.
    pub(super) async fn run(self) {
        let mut found = BTreeMap::new();
        let mut backoff = PAUSE_MIN;
        loop {
            let has_tried = self.search(&mut found).await.unwrap_or(false);
            let pause = if has_tried { backoff } else { IDLE_INTERVAL };
            // A change of the members or of the entered addresses ends the pause and the backoff.
            let is_woken = tokio::time::timeout(pause, self.services.peers.changed()).await.is_ok();
            backoff = if has_tried && !is_woken { (backoff * 2).min(PAUSE_MAX) } else { PAUSE_MIN };
        }
    }

    /// Updates the key that last answered at each address. Returns whether any address had no link.
    async fn search(&self, found: &mut BTreeMap<Multiaddr, Key>) -> Result<bool, CommandError> {
        let offices: Arc<[OfficeView]> = self.client.ask(Offices).await?.into();
        let former = self.client.ask(FormerAddresses).await?;

        // The candidates: the addresses that were entered for no current member, and those that removed offices announced.
        let is_former = |key: &OfficeId| {
            offices.iter().any(|office| office.has_key(key) && former.contains_key(&office.key))
        };
        let entered = self.services.peers.entered(|key| !is_known(&offices, key) || is_former(key));
        let mut addresses = entered.clone();
        addresses
            .extend(former.values().flatten().filter_map(|text| text.parse::<Multiaddr>().ok()));
        found.retain(|address, _| addresses.contains(address));

        // Skip the addresses that lead to a linked office or to this one.
        let mut reached = BTreeSet::from_iter(self.net.linked());
        reached.insert(Key(self.office.0));
        addresses.retain(|address| found.get(address).is_none_or(|key| !reached.contains(key)));
        let entered_and_unreached = &addresses & &entered;
        self.services.peers.retain_errors(&entered_and_unreached);

        let mut attempts = JoinSet::new();
        for address in addresses.clone() {
            let attempt = probe(self.seed, self.client.clone(), Arc::clone(&offices), address);
            attempts.spawn(fasti_net::with_proxy(self.proxy.clone(), attempt));
        }
        while let Some(attempt) = attempts.join_next().await {
            let Ok((address, result)) = attempt else { continue };
            if entered.contains(&address) {
                self.services.peers.set_error(&address, failure(&result, &offices));
            }
            found.extend(result.ok().map(|peer| (address, peer)));
            self.services.peers.set_found(found);
        }
        self.services.peers.set_found(found);
        Ok(!addresses.is_empty())
    }
}

/// Finds out which key answers at an address. If it is unknown, exchanges introductions with that node.
async fn probe(
    seed: [u8; 32],
    client: Client,
    offices: Arc<[OfficeView]>,
    address: Multiaddr,
) -> (Multiaddr, Result<Key, JoinError>) {
    let result = fasti_net::identify(seed, &address).await;
    if let Ok(peer) = result
        && !is_known(&offices, &OfficeId(peer.0))
        && let Ok(id) = fasti_net::peer_id(&peer)
        && let Ok(address) = address.clone().with_p2p(id)
    {
        introductions::introduce(seed, &client, peer, address).await;
    }
    (address, result)
}

/// Why an attempt leads to no link, if it does not.
fn failure(result: &Result<Key, JoinError>, offices: &[OfficeView]) -> Option<String> {
    match result {
        Ok(peer) if is_known(offices, &OfficeId(peer.0)) => None,
        Ok(_) => Some("the node there is not a known member".into()),
        Err(JoinError::Failed(failures)) => {
            let reasons = BTreeSet::from_iter(failures.iter().map(|(_, reason)| reason.as_str()));
            Some(Vec::from_iter(reasons).join("; "))
        }
        Err(error) => Some(error.to_string()),
    }
}

fn is_known(offices: &[OfficeView], key: &OfficeId) -> bool {
    offices.iter().any(|office| office.has_key(key))
}
