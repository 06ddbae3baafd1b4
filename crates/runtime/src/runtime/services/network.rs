//! The addresses at which this node and its connected peers can be reached.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use fasti_api::services::Network;
use fasti_base::ids::OfficeId;
use fasti_net as net;
use tokio::sync::watch;

/// Other members that a ticket names. One may be down, and each adds 100 characters.
const OTHERS_IN_TICKET: usize = 2;

pub(crate) struct Addresses {
    office: OfficeId,
    own: watch::Sender<Vec<String>>,
    /// The connected peers that this node dialed.
    dialed: Mutex<BTreeMap<OfficeId, net::Multiaddr>>,
}

impl Addresses {
    pub(super) fn new(office: OfficeId) -> Self {
        Self { office, own: watch::Sender::default(), dialed: Mutex::default() }
    }

    pub(crate) fn own(&self) -> Vec<String> {
        self.own.borrow().clone()
    }

    pub(crate) fn set_own(&self, addresses: &[String]) {
        if *self.own.borrow() != addresses {
            self.own.send_replace(addresses.to_vec());
        }
    }

    pub(crate) async fn wait_until_listening(&self) {
        let _ = self.own.subscribe().wait_for(|addresses| !addresses.is_empty()).await;
    }

    /// Records a connection, with the peer's address if this node dialed it.
    pub(crate) fn connected(&self, peer: OfficeId, dialed: Option<net::Multiaddr>) {
        self.dialed().extend(dialed.map(|address| (peer, address)));
    }

    pub(crate) fn disconnected(&self, peer: &OfficeId) {
        self.dialed().remove(peer);
    }

    fn dialed(&self) -> MutexGuard<'_, BTreeMap<OfficeId, net::Multiaddr>> {
        self.dialed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Network for Addresses {
    fn office(&self) -> OfficeId {
        self.office
    }

    /// A node behind NAT is unreachable from outside, but the peers that it dialed may be reachable.
    fn ticket_addresses(&self) -> Vec<String> {
        let mut all = self.own();
        let is_public = |text: &String| text.parse().is_ok_and(|address| !net::is_local(&address));
        if !all.iter().any(is_public) {
            let dialed = self.dialed();
            let mut others: Vec<_> =
                dialed.values().filter(|address| !net::is_loopback(address)).collect();
            others.sort_by_key(|address| net::is_local(address));
            all.extend(others.into_iter().take(OTHERS_IN_TICKET).map(ToString::to_string));
        }
        all
    }
}
