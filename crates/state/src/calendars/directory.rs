//! The calendar addresses of the network's users, and the time zones of its offices. It is rebuilt after each start.
//!
//! A *local* user belongs to this office, and a *remote* one to another. An address that both have counts as local.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::account::Account;
use fasti_base::ids::{OfficeId, OfficeIdentity};

/// All addresses of each user, by any of them.
type UsersByAddress = BTreeMap<String, Arc<[String]>>;

/// This office's users, and what other offices have announced about theirs.
#[derive(Clone, Default)]
pub struct Directory {
    /// This office's users. `None` until the node has provided them.
    accounts: Option<Vec<Account>>,
    /// Increases whenever `accounts` changes.
    version: u64,
    local: UsersByAddress,
    remote: UsersByAddress,
    /// The office of each remote user, by any of their addresses.
    offices: BTreeMap<String, OfficeIdentity>,
    /// The primary addresses of the users who may approve, by their office's current key.
    approvers: BTreeMap<OfficeId, Vec<String>>,
    /// The IANA time zones that members have announced, by each office's first key.
    zones: BTreeMap<OfficeId, String>,
    has_new_zones: bool,
}

impl Directory {
    /// This office's users. `None` until the node has provided them.
    pub fn accounts(&self) -> Option<&[Account]> {
        self.accounts.as_deref()
    }

    /// A counter that increases whenever the accounts change.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Replaces this office's users.
    pub fn set_accounts(&mut self, accounts: Vec<Account>) {
        if self.accounts.as_ref() != Some(&accounts) {
            self.accounts = Some(accounts);
            self.version += 1;
        }
    }

    /// Each item has one user's addresses, starting with the primary one.
    pub fn set_addresses(
        &mut self,
        local: Vec<Vec<String>>,
        remote: Vec<(OfficeIdentity, Vec<String>)>,
    ) {
        self.offices.clear();
        for (office, addresses) in &remote {
            self.offices.extend(addresses.iter().map(|address| (address.clone(), *office)));
        }
        self.local = index(local);
        self.remote = index(remote.into_iter().map(|(_, addresses)| addresses).collect());
    }

    /// Replaces the approvers that each office has announced.
    pub fn set_approvers(&mut self, approvers: BTreeMap<OfficeId, Vec<String>>) {
        self.approvers = approvers;
    }

    /// Empty if the office has none, or does not announce them.
    pub(crate) fn approvers_at(&self, office: &OfficeId) -> &[String] {
        self.approvers.get(office).map_or(&[], Vec::as_slice)
    }

    /// Replaces the offices' time zones, and notes whether any has changed.
    pub fn set_zones(&mut self, zones: BTreeMap<OfficeId, String>) {
        self.has_new_zones |= self.zones != zones;
        self.zones = zones;
    }

    /// Whether any office's zone has changed since the last call.
    pub(crate) fn take_new_zones(&mut self) -> bool {
        std::mem::take(&mut self.has_new_zones)
    }

    /// The name of the time zone that an office has announced.
    pub fn zone_of(&self, first_key: &OfficeId) -> Option<&str> {
        self.zones.get(first_key).map(String::as_str)
    }

    /// The primary addresses of other offices' users.
    pub fn remote_users(&self) -> BTreeSet<&String> {
        let primary = self.remote.values().filter_map(|addresses| addresses.first());
        primary.filter(|address| !self.is_local(address)).collect()
    }

    /// All addresses of the user with this one. Empty if there is no such user.
    pub fn addresses_of(&self, address: &str) -> &[String] {
        self.local.get(address).or_else(|| self.remote.get(address)).map_or(&[], |all| &all[..])
    }

    /// Whether a user of this office has the address.
    pub fn is_local(&self, address: &str) -> bool {
        self.local.contains_key(address)
    }

    /// Whether only a user of another office has the address.
    pub fn is_remote(&self, address: &str) -> bool {
        self.remote.contains_key(address) && !self.is_local(address)
    }

    /// The office of the remote user with this address.
    pub(crate) fn office_of(&self, address: &str) -> Option<OfficeIdentity> {
        self.offices.get(address).copied().filter(|_| !self.is_local(address))
    }

    /// Whether a user at any office has this address.
    pub fn knows(&self, address: &str) -> bool {
        !self.addresses_of(address).is_empty()
    }
}

/// A later user replaces an earlier one with the same address.
fn index(users: Vec<Vec<String>>) -> UsersByAddress {
    let mut index = UsersByAddress::new();
    for addresses in users.into_iter().map(Arc::<[String]>::from) {
        index.extend(addresses.iter().map(|address| (address.clone(), Arc::clone(&addresses))));
    }
    index
}
