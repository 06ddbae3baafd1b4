//! A node's identity and settings.

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_base::ids::{NetworkId, OfficeId};
use fasti_base::level::Level;
use fasti_replication::log::entry::{Ed25519, RULES, Signer, Verifier};
use fasti_replication::notice::Presence;
use fasti_replication::replica::Limits;

/// A node's identity and settings. All its randomness comes from `seed`.
#[derive(Clone)]
pub struct Config {
    /// The network that it belongs to.
    pub network: NetworkId,
    /// The office's key.
    pub signer: Signer,
    /// The office's name, which its status shows while the log does not name it.
    pub name: String,
    /// Fresh random bytes at each start.
    pub seed: [u8; 32],
    /// The program's version, which other members see.
    pub version: String,
    /// The members and addresses from the ticket, which are used until the roster arrives.
    pub bootstrap: BTreeMap<OfficeId, Vec<String>>,
    /// When each named API token expires, in Unix milliseconds. An expired token's subscriptions get nothing.
    pub token_expiries: BTreeMap<String, i64>,
    /// How signatures are checked: [`Ed25519`].
    pub verifier: Arc<dyn Verifier>,
    /// The maximum number of entries cached in memory, at about 200 bytes each. Membership, approvals and a summary
    /// of each resource are always in memory.
    pub room: usize,
    /// The newest merge rules that it supports: [`RULES`], except in tests of older releases.
    pub rules: u8,
    /// The highest feature level that it supports: [`Level::NEWEST`], except in tests of older releases.
    pub level: Level,
    /// The lowest feature level at which users write: [`Level::FLOOR`], except in tests that need older entries.
    pub floor: Level,
    /// The lowest feature level from which an admin's node activates later ones by itself: [`Level::FLOOR`], except in tests.
    /// The step to that level changes the meaning of senders' times, so it is an operator's decision.
    pub automatic_from: Level,
}

impl Config {
    /// For this office in this network, with the real verifier and no bootstrap.
    pub fn new(network: NetworkId, signer: Signer, seed: [u8; 32]) -> Self {
        Self {
            network,
            signer,
            name: String::new(),
            seed,
            version: Presence::own_version(),
            bootstrap: BTreeMap::new(),
            token_expiries: BTreeMap::new(),
            verifier: Arc::new(Ed25519),
            room: Limits::default().cached_entries,
            rules: RULES,
            level: Level::NEWEST,
            floor: Level::FLOOR,
            automatic_from: Level::FLOOR,
        }
    }
}
