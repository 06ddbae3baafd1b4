//! The consumer's commands: admit peers, choose neighbors and send frames. Only `sync` and `shutdown` wait.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, PoisonError, RwLock};

use bytes::Bytes;
use libp2p::Multiaddr;
use tokio::sync::watch;

use crate::config::Limits;
use crate::counters::{Cells, Counters};
use crate::key::Key;
use crate::outbox::{Outbox, Pushed};
use crate::wire::Coded;

/// The settings that the consumer has made through its [`Handle`]. The driver watches only the latest state, so there is no
/// command queue that could fill.
#[derive(Clone, Default)]
pub(crate) struct DesiredState {
    pub(crate) members: BTreeSet<Key>,
    pub(crate) tickets: BTreeSet<Key>,
    pub(crate) neighbours: BTreeMap<Key, Vec<Multiaddr>>,
    pub(crate) static_addresses: BTreeMap<Key, Vec<Multiaddr>>,
    pub(crate) cut: BTreeSet<Key>,
    pub(crate) shutdown: bool,
}

/// The outboxes of all links that are up.
#[derive(Default)]
pub(crate) struct Outboxes(RwLock<BTreeMap<Key, Arc<Outbox>>>);

impl Outboxes {
    pub(crate) fn insert(&self, peer: Key, outbox: Arc<Outbox>) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).insert(peer, outbox);
    }

    pub(crate) fn remove(&self, peer: &Key) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).remove(peer);
    }

    fn find(&self, peer: &Key) -> Option<Arc<Outbox>> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).get(peer).cloned()
    }
}

/// The link to this peer does not exist or has closed.
#[derive(Debug, thiserror::Error)]
#[error("no link to office {0}")]
pub struct Gone(pub Key);

/// Why a sync frame was not queued.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    /// There is no link.
    #[error(transparent)]
    Gone(#[from] Gone),
    /// The frame exceeds a size limit, so the peer would close the connection.
    #[error("a frame of {len} bytes exceeds the limit of {max}; send it in smaller pieces")]
    TooLong {
        /// The frame's length in bytes, before or after compression, depending on the limit.
        len: usize,
        /// The limit that it exceeds.
        max: usize,
    },
}

/// Controls a running node's network. Clones are cheap, and the network stops when the last one is dropped.
#[derive(Clone)]
pub struct Handle {
    pub(crate) desired: Arc<watch::Sender<DesiredState>>,
    pub(crate) outboxes: Arc<Outboxes>,
    pub(crate) cells: Arc<Cells>,
    pub(crate) limits: Arc<Limits>,
}

impl Handle {
    /// Replaces the allow list. Members may exchange frames, and ticket holders may send one join request per
    /// connection.
    ///
    /// All other peers are refused. A peer that is removed from the list keeps its connection briefly, so that it can
    /// receive its join response or the notice of its removal.
    pub fn admit(&self, members: BTreeSet<Key>, tickets: BTreeSet<Key>) {
        self.desired.send_modify(|desired| {
            desired.members = members;
            desired.tickets = tickets;
        });
    }

    /// Replaces the set of neighbors and their last known addresses.
    ///
    /// Admitted neighbors are redialed indefinitely, also at addresses learned from mDNS or from the peers themselves.
    /// Removing a neighbor does not close its link, because the peer may still need it.
    pub fn neighbours(&self, peers: BTreeMap<Key, Vec<Multiaddr>>) {
        self.desired.send_modify(|desired| desired.neighbours = peers);
    }

    /// Replaces the addresses that an operator has entered. These members are dialed even if they are not neighbors, and a
    /// changed address is dialed at once. The addresses that they announce are still tried too.
    pub fn static_addresses(&self, peers: BTreeMap<Key, Vec<Multiaddr>>) {
        self.desired.send_modify(|desired| desired.static_addresses = peers);
    }

    /// Queues a frame on the push lane, without compression. Never blocks.
    ///
    /// Without a link, the frame is dropped. It is also dropped if it is too large or the queue is full, and
    /// [`crate::Event::Congested`] reports those two cases.
    pub fn push(&self, peer: Key, frame: Bytes) {
        let queued = match self.outboxes.find(&peer) {
            Some(outbox) if frame.len() <= self.limits.frame_bytes_max => outbox.push(frame),
            Some(outbox) => {
                tracing::warn!(%peer, len = frame.len(), "dropped a push frame that exceeds the size limit");
                outbox.mark_dropped();
                Pushed::Dropped
            }
            None => Pushed::Dropped,
        };
        if queued == Pushed::Dropped {
            Cells::increment(&self.cells.dropped_pushes);
        }
    }

    /// Queues a frame on the sync lane, waiting while the peer's queue is full. Large frames are compressed.
    ///
    /// `Ok` means only that the frame is queued. It is lost if the link goes down before it is sent.
    ///
    /// # Errors
    /// [`SendError::Gone`] without a link, or when it goes down while waiting;
    /// [`SendError::TooLong`] if the peer would refuse the frame.
    pub async fn sync(&self, peer: Key, frame: Bytes) -> Result<(), SendError> {
        let too_long = |len, max| {
            if len > max { Err(SendError::TooLong { len, max }) } else { Ok(()) }
        };
        too_long(frame.len(), self.limits.inflated_bytes_max)?;
        let outbox = self.outboxes.find(&peer).ok_or(Gone(peer))?;
        // Here, on the caller's task, so that a connection's task never stalls on it.
        let coded = if frame.len() >= self.limits.compress_bytes_min {
            Coded::compressed(frame)
        } else {
            Coded::raw(frame)
        };
        too_long(coded.payload.len(), self.limits.frame_bytes_max)?;
        if outbox.sync(coded).await { Ok(()) } else { Err(Gone(peer).into()) }
    }

    /// The peers whose links are up.
    pub fn linked(&self) -> Vec<Key> {
        self.outboxes.0.read().unwrap_or_else(PoisonError::into_inner).keys().copied().collect()
    }

    /// Simulates a partition from these offices by closing their links and refusing new ones. Each call replaces the
    /// previous set, so an empty set ends the partition.
    pub fn cut(&self, peers: BTreeSet<Key>) {
        self.desired.send_modify(|desired| desired.cut = peers);
    }

    /// The last dial error of each peer that has not connected since.
    pub fn dial_errors(&self) -> BTreeMap<Key, String> {
        self.cells.dial_errors().clone()
    }

    /// Returns the current counters. This costs one atomic load for each.
    pub fn counters(&self) -> Counters {
        self.cells.read()
    }

    /// Closes all connections gracefully, and waits for the network to stop.
    pub async fn shutdown(&self) {
        self.desired.send_modify(|desired| desired.shutdown = true);
        self.desired.closed().await;
    }
}

impl fmt::Debug for Handle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handle").field("counters", &self.counters()).finish_non_exhaustive()
    }
}
