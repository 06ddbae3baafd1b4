//! Peers' addresses from operators: stored through the API, or listed in the configuration.
//!
//! An address may name no office, or one that has left. The *search* (`runtime::search`) dials those, and reports which
//! key answered.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fasti_api::Client;
use fasti_api::services::{
    ANY_OFFICE, PeerAddressError, PeerAddresses, ServiceError, StaticAddresses,
};
use fasti_base::disk::DiskError;
use fasti_base::ids::OfficeId;
use fasti_model::command::{OfficeView, Offices};
use fasti_net::Multiaddr;
use fasti_store::Store;
use tokio::sync::Notify;

use crate::folder::settings;
use crate::runtime::config::PeerAddress;

/// How often configured names are looked up again, because offices can be renamed.
const REFRESH_INTERVAL: Duration = Duration::from_secs(10);

type ByOffice = BTreeMap<OfficeId, Vec<Multiaddr>>;

pub(crate) struct AddressBook {
    store: Arc<Store>,
    net: fasti_net::Handle,
    entries: Mutex<Entries>,
    /// Serializes writes, so that readers of `entries` never wait for the disk.
    writing: Mutex<()>,
    /// Wakes [`Self::follow`].
    members_changed: Notify,
    /// Wakes the search for offices at addresses that belong to no member.
    changed: Notify,
}

#[derive(Default)]
struct Entries {
    /// The addresses that were set through the API, and are in the database.
    stored: ByOffice,
    /// The configuration's addresses, under the offices that their names match.
    configured: ByOffice,
    /// The keys that the search has found.
    found: ByOffice,
    /// The addresses at which the search has failed.
    errors: BTreeMap<Multiaddr, String>,
    offices: Vec<OfficeView>,
}

impl Entries {
    /// An address belongs to an office, so it applies to all of that office's keys.
    fn keys_of(&self, key: &OfficeId) -> Vec<OfficeId> {
        let office = self.offices.iter().find(|office| office.has_key(key));
        office.map_or_else(
            || vec![*key],
            |office| office.keys.iter().map(|known| known.key).collect(),
        )
    }
}

impl AddressBook {
    pub(super) fn open(store: Arc<Store>, net: fasti_net::Handle) -> Result<Self, DiskError> {
        let stored = store.setting(settings::PEER_ADDRESSES)?.map_or(Ok(ByOffice::new()), decode);
        let stored = stored.unwrap_or_else(|error| {
            tracing::warn!(%error, "the stored peer addresses are damaged; set them again");
            ByOffice::new()
        });
        let book = Self {
            store,
            net,
            entries: Mutex::default(),
            writing: Mutex::default(),
            members_changed: Notify::new(),
            changed: Notify::new(),
        };
        book.update(|entries| entries.stored = stored);
        Ok(book)
    }

    /// Reports that the members may have changed, so that configured names are looked up again.
    pub(crate) fn refresh(&self) {
        self.members_changed.notify_one();
    }

    /// Waits until the members or the operator's addresses change.
    pub(crate) async fn changed(&self) {
        self.changed.notified().await;
    }

    /// The addresses that operators entered for the selected keys.
    pub(crate) fn entered(&self, select: impl Fn(&OfficeId) -> bool) -> BTreeSet<Multiaddr> {
        let entries = self.entries();
        let all = entries.stored.iter().chain(&entries.configured);
        all.filter(|(key, _)| select(key)).flat_map(|(_, list)| list).map(without_key).collect()
    }

    /// Dials these keys where they answered, while they are members.
    pub(crate) fn set_found(&self, keys: &BTreeMap<Multiaddr, fasti_net::Key>) {
        let mut found = ByOffice::new();
        for (address, key) in keys {
            found.entry(OfficeId(key.0)).or_default().push(address.clone());
        }
        if self.entries().found != found {
            self.update(|entries| entries.found = found);
        }
    }

    /// Records the result of the search at an entered address, and logs its first failure.
    pub(crate) fn set_error(&self, address: &Multiaddr, error: Option<String>) {
        let Some(error) = error else {
            self.entries().errors.remove(address);
            return;
        };
        let is_first = self.entries().errors.insert(address.clone(), error.clone()).is_none();
        if is_first {
            tracing::info!(%address, error, "cannot connect to an entered address; retrying");
        }
    }

    /// Forgets the errors of all addresses except those that the search still tries.
    pub(crate) fn retain_errors(&self, tried: &BTreeSet<Multiaddr>) {
        self.entries().errors.retain(|address, _| tried.contains(address));
    }

    /// Keeps the addresses matched to offices until the node stops.
    pub(crate) async fn follow(self: Arc<Self>, configured: Vec<PeerAddress>, handle: Client) {
        let mut warned = vec![false; configured.len()];
        loop {
            if let Ok(known) = handle.ask(Offices).await {
                let matched = match_offices(&configured, &known, &mut warned);
                let has_changed = {
                    let entries = self.entries();
                    entries.configured != matched || entries.offices != known
                };
                if has_changed {
                    self.update(|entries| {
                        entries.configured = matched;
                        entries.offices = known;
                    });
                    self.changed.notify_one();
                }
            }
            let _ = tokio::time::timeout(REFRESH_INTERVAL, self.members_changed.notified()).await;
        }
    }

    /// Changes the entries and passes them to the network.
    fn update(&self, change: impl FnOnce(&mut Entries)) {
        let mut entries = self.entries();
        change(&mut entries);
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for (office, addresses) in
            entries.stored.iter().chain(&entries.configured).chain(&entries.found)
        {
            for key in entries.keys_of(office) {
                all.entry(fasti_net::Key(key.0))
                    .or_default()
                    .extend(addresses.iter().map(without_key));
            }
        }
        self.net.static_addresses(all);
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl PeerAddresses for AddressBook {
    fn get(&self, office: &OfficeId) -> StaticAddresses {
        let entries = self.entries();
        let keys = entries.keys_of(office);
        let of = |all: &ByOffice| -> Vec<String> {
            keys.iter().filter_map(|key| all.get(key)).flat_map(|found| texts(found)).collect()
        };
        StaticAddresses { stored: of(&entries.stored), configured: of(&entries.configured) }
    }

    fn set(
        &self,
        office: OfficeId,
        addresses: &[String],
    ) -> Result<StaticAddresses, PeerAddressError> {
        let keys = self.entries().keys_of(&office);
        let addresses: Result<Vec<_>, _> =
            addresses.iter().map(|text| parse(text, &keys)).collect();
        let addresses = addresses.map_err(PeerAddressError::Invalid)?;
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let mut stored = self.entries().stored.clone();
        stored.retain(|key, _| !keys.contains(key));
        stored.insert(office, addresses);
        stored.retain(|_, addresses| !addresses.is_empty());
        let saved = self.store.set(settings::PEER_ADDRESSES, &encode(&stored));
        saved.map_err(|error| PeerAddressError::Storage(error.into()))?;
        self.update(|entries| entries.stored = stored);
        self.changed.notify_one();
        Ok(self.get(&office))
    }

    fn errors(&self) -> BTreeMap<String, String> {
        let entries = self.entries();
        entries.errors.iter().map(|(address, error)| (address.to_string(), error.clone())).collect()
    }
}

/// Files each configured address under the offices that it names. `warned` has a flag for each address, so that an unknown name is
/// logged once.
fn match_offices(
    configured: &[PeerAddress],
    known: &[OfficeView],
    warned: &mut [bool],
) -> ByOffice {
    let mut matched = ByOffice::new();
    for (PeerAddress { office, address }, warned) in configured.iter().zip(warned) {
        let offices = find(known, office);
        if offices.is_empty() && !*warned {
            *warned = true;
            tracing::warn!(
                office,
                "peer-address names no known member; use a name or the full ID from `fasti member list`"
            );
        }
        for office in offices {
            matched.entry(office).or_default().push(address.clone());
        }
    }
    matched
}

/// The offices with this name or ID. Dialing the wrong one of two namesakes is harmless, because links are authenticated.
fn find(offices: &[OfficeView], name_or_id: &str) -> Vec<OfficeId> {
    if name_or_id.is_empty() {
        return vec![ANY_OFFICE];
    }
    // A node that has just joined knows no names yet.
    if let Ok(office) = name_or_id.parse() {
        return vec![office];
    }
    fasti_state::rules::names::offices(
        offices.iter().filter(|office| office.member).map(|office| (office.key, &*office.name)),
        name_or_id,
    )
}

fn without_key(address: &Multiaddr) -> Multiaddr {
    address.iter().filter(|part| part.tag() != "p2p").collect()
}

/// Parses an address for the office with these keys. If it ends in `/p2p/ID`, that must be one of them.
fn parse(text: &str, keys: &[OfficeId]) -> Result<Multiaddr, ServiceError> {
    let address = fasti_net::parse_address(text)?;
    let named = text.rsplit_once("/p2p/").and_then(|(_, peer)| peer.parse().ok());
    let is_own_key = |key: fasti_net::Key| keys.contains(&OfficeId(key.0));
    let names_other_key =
        named.is_some_and(|peer| !fasti_net::key_of(&peer).is_some_and(is_own_key));
    if names_other_key && keys != [ANY_OFFICE] {
        return Err(format!("{address} ends in the ID of another office").into());
    }
    Ok(address)
}

fn texts(addresses: &[Multiaddr]) -> Vec<String> {
    addresses.iter().map(ToString::to_string).collect()
}

/// A JSON object from office IDs to lists of multiaddresses.
fn encode(stored: &ByOffice) -> Vec<u8> {
    let entries = stored.iter().map(|(office, addresses)| (office.to_string(), texts(addresses)));
    serde_json::Value::from_iter(entries).to_string().into_bytes()
}

fn decode(bytes: Vec<u8>) -> Result<ByOffice, ServiceError> {
    let mut stored = ByOffice::new();
    for (office, texts) in serde_json::from_slice::<BTreeMap<OfficeId, Vec<String>>>(&bytes)? {
        stored.insert(office, texts.iter().map(|text| text.parse()).collect::<Result<_, _>>()?);
    }
    Ok(stored)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_format_is_stable() {
        let fixture = format!(r#"{{"{}":["/dns/hub.example.org/tcp/8378"]}}"#, "ab".repeat(32));
        let address = "/dns/hub.example.org/tcp/8378".parse().unwrap();
        let stored = ByOffice::from([(OfficeId([0xab; 32]), vec![address])]);
        assert_eq!(encode(&stored), fixture.as_bytes());
        assert_eq!(decode(fixture.into_bytes()).unwrap(), stored);
    }
}
