//! Rebuilds a data directory from the office's key and the address of one peer.
//!
//! The node needs only the network's ID, which is read from the peer's log with the ordinary sync messages.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use fasti_base::ids::{Digest, NetworkId, OfficeId};
use fasti_net::{Event, Key, Multiaddr};
use fasti_replication::gossip::message::{Message, Part};
use fasti_replication::log::entry::Signer;
use fasti_state::backup;
use fasti_store::{CreateError, Meta, Store};
use jiff::Timestamp;
use tokio::sync::mpsc;
use zeroize::Zeroizing;

use super::setup::blocking;
use crate::folder::{self, DirectoryError, keys, settings};

/// How long the peer has to send its first entries.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A peer that has just started, or has just lost a connection to this key, may refuse once or twice.
const REFUSALS_MAX: usize = 3;

/// The result of [`recover`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Recovered {
    /// The recovered office.
    pub office: OfficeId,
    /// The network, according to the peer.
    pub network: NetworkId,
    /// The office from which the node first fetches the log.
    pub peer: OfficeId,
}

/// The office was not recovered. The directory has no node, so the call can be repeated.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RecoverError {
    /// The data directory or the key in it cannot be used.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The directory has no key.
    #[error("{} has no office.key; copy the saved key there first", .0.display())]
    NoKey(std::path::PathBuf),
    /// No node completed a handshake at the address.
    #[error(
        "cannot reach a node there; use another office's peer port (8378 by default), not its HTTP port. If the other \
         offices can only dial out, use --wait-for"
    )]
    Unreachable(#[from] fasti_net::JoinError),
    /// The peer does not admit the key.
    #[error(
        "the office at {0} does not admit this key: it is in another network, this office was removed, or the key \
         was rotated after this copy was saved"
    )]
    Refused(Multiaddr),
    /// The peer sent no entries in time.
    #[error(
        "the office at {0} sent no entries; check its node with `fasti doctor`, or try another office"
    )]
    NoResponse(Multiaddr),
    /// The peer is in a different network than the caller expects.
    #[error("the office at that address is in network {found}, not {expected}")]
    WrongNetwork {
        /// The caller's value.
        expected: NetworkId,
        /// The peer's value.
        found: NetworkId,
    },
    /// The database cannot be created.
    #[error(transparent)]
    Database(#[from] CreateError),
    /// The `peer` passed to [`recover_inbound`] is this office's own ID.
    #[error("that ID belongs to the saved key; use the ID of another office")]
    OwnKey,
}

/// Recreates the node of the office whose `office.key` is in `dir`, through any other member.
///
/// After it starts, the node fetches the shared log, refuses writes until it has caught up, and then writes to a new
/// log of its own. Data that only this office stored is not recovered. The peer is trusted to name the network unless
/// `network` is given or `address` ends in `/p2p/<peer>`.
///
/// # Errors
/// See [`RecoverError`].
pub async fn recover(
    dir: impl AsRef<Path>,
    address: &Multiaddr,
    network: Option<NetworkId>,
) -> Result<Recovered, RecoverError> {
    let dir = dir.as_ref().to_owned();
    let key_dir = dir.clone();
    let seed = blocking(move || saved_key(&key_dir)).await?;
    let (peer, link, mut events) = fasti_net::contact(*seed, address).await?;

    let found =
        tokio::time::timeout(TIMEOUT, read_network(&link, &mut events, peer, address)).await;
    drop(events);
    link.shutdown().await;
    let response = found.map_err(|_| RecoverError::NoResponse(address.clone()))?;
    let found = response?;
    if let Some(expected) = network.filter(|expected| *expected != found) {
        return Err(RecoverError::WrongNetwork { expected, found });
    }

    let office = Signer::from_seed(&seed).office();
    let recovered = Recovered { office, network: found, peer: OfficeId(peer.0) };
    let addresses = vec![address.to_string()];
    blocking(move || create(&dir, recovered, addresses)).await
}

/// Like [`recover`], for use when no other office accepts connections. The recovered node admits `peer`, and waits for
/// it to dial in.
///
/// This call contacts no office, so it cannot check the key or the IDs. The node accepts only the log of `network`.
///
/// # Errors
/// See [`RecoverError`].
pub async fn recover_inbound(
    dir: impl AsRef<Path>,
    peer: OfficeId,
    network: NetworkId,
) -> Result<Recovered, RecoverError> {
    let dir = dir.as_ref().to_owned();
    blocking(move || {
        let seed = saved_key(&dir)?;
        let office = Signer::from_seed(&seed).office();
        if office == peer {
            return Err(RecoverError::OwnKey);
        }
        create(&dir, Recovered { office, network, peer }, Vec::new())
    })
    .await
}

fn saved_key(dir: &Path) -> Result<Zeroizing<[u8; 32]>, RecoverError> {
    folder::refuse_if_taken(dir)?;
    if !keys::exists(dir) {
        return Err(RecoverError::NoKey(dir.to_owned()));
    }
    folder::keep_private(dir)?;
    Ok(keys::read(dir)?)
}

/// Creates an empty database, whose node trusts the peer until it has the member list.
fn create(
    dir: &Path,
    recovered: Recovered,
    addresses: Vec<String>,
) -> Result<Recovered, RecoverError> {
    let Recovered { office, network, peer } = recovered;
    let peers = postcard::to_vec(&BTreeMap::from([(peer, addresses)])).unwrap_or_default();
    let meta = Meta { network, office, name: folder::UNKNOWN_NAME.into() };
    Store::create(dir, &meta, &[(settings::BOOTSTRAP, &peers[..])], &[backup::require_rebuild()])?;
    Ok(recovered)
}

/// Requests the peer's log and returns the hash of the founding entry, which comes first. That hash is the network's ID.
///
/// ```text
/// → Hello      a frontier (a digest of the sender's entries) that cannot match
/// ← Frontier   the peer's logs
/// → Want       each of them from its first entry on
/// ← Chunk      runs of consecutive entries
/// ```
async fn read_network(
    link: &fasti_net::Handle,
    events: &mut mpsc::Receiver<Event>,
    peer: Key,
    address: &Multiaddr,
) -> Result<NetworkId, RecoverError> {
    let send = |message: Message| link.push(peer, message.encode().into());
    let mut refusals = 0;
    while let Some(event) = events.recv().await {
        match event {
            // A frontier that differs from the peer's makes it list its logs.
            Event::Connected { .. } => {
                let time = Timestamp::now().as_millisecond();
                let boot = time.unsigned_abs();
                let frontier = Digest([0; 32]);
                send(Message::Hello { boot, time, frontier, notices: [0; 16] });
            }
            Event::Refused { .. } => {
                refusals += 1;
                if refusals == REFUSALS_MAX {
                    return Err(RecoverError::Refused(address.clone()));
                }
            }
            Event::Frame { bytes, .. } => match Message::decode(&bytes) {
                Ok(Message::Frontier { entries, lines, .. }) => {
                    let from = lines.iter().map(|line| (line.log, 1)).collect();
                    send(Message::Want { fetch: 1, entries, part: Part::WHOLE, from });
                }
                Ok(Message::Chunk { bundle, .. }) => {
                    // Only the founding entry is first in its log and has no predecessor.
                    let founding =
                        bundle.iter().find(|run| run.first == 1 && run.prev.0 == [0; 32]);
                    if let Some(hash) = founding.and_then(|run| run.hashes().first().copied()) {
                        return Ok(NetworkId(hash.0));
                    }
                }
                _ => {}
            },
            _ => {}
        }
    }
    Err(RecoverError::NoResponse(address.clone()))
}
