//! The network's Automerge document, which is the same at every office that has the same entries.
//!
//! One thread derives it from the log (see `network_keeper`). A [`NetworkDocument`] sends jobs to that thread.

mod comparison;
mod condition;
mod cost;
pub(crate) mod memory;
mod status;
mod store;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::Instant;

use automerge::Automerge;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use tokio::sync::{oneshot, watch};

use self::comparison::Comparison;
pub use self::comparison::HeadsReport;
pub(crate) use self::condition::{Condition, Refusal, SIZE_MAX, STEP_TIME_MAX};
pub(crate) use self::cost::Amount;
pub use self::status::{NetworkState, NetworkStatus};
pub use self::store::{MemoryNetworkStore, NetworkStore};
use crate::document::{SavedDocument, unavailable};

/// A handle to the network's Automerge document. Cheap to clone.
#[derive(Clone)]
pub struct NetworkDocument {
    jobs: mpsc::SyncSender<Job>,
    /// Sent when the document has new heads or a new ID. Each receiver counts as a connected client.
    updates: Arc<watch::Sender<()>>,
    status: watch::Receiver<NetworkStatus>,
    condition: watch::Sender<Condition>,
    is_stuck: watch::Receiver<bool>,
    comparison: Arc<Mutex<Comparison>>,
}

/// Why the node cannot provide the document now.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Unserved {
    /// The network is below feature level 2.
    #[error(transparent)]
    FeatureInactive(CommandError),
    /// The node is still deriving it from the log.
    #[error("it is being built: {done} of {total} entries are done; try again later")]
    Building {
        /// The number of entries that were read.
        done: u64,
        /// The number of entries in the log.
        total: u64,
    },
    /// A policy was erased, and the receipt that gives the document its new ID is not written yet.
    #[error(
        "a policy was erased, and the document gets its new ID with the next receipt; try again shortly"
    )]
    AwaitsErasureReceipt,
    /// Its history is too large to load.
    #[error(
        "it has more than {limit} operations, counting one for each character of a text and for every 32 bytes of a whole string; use the HTTP API instead"
    )]
    TooLarge {
        /// The maximum number of operations.
        limit: u64,
    },
    /// The process may not take the memory that the read needs.
    #[error(
        "this read needs about {} MiB of memory, and the node can spare {} MiB; give it more memory, or use another office",
        needed.div_ceil(1 << 20),
        available >> 20
    )]
    OutOfMemory {
        /// An estimate, in bytes.
        needed: u64,
        /// In bytes.
        available: u64,
    },
    /// The log or the document's storage cannot be read, or the node has stopped.
    #[error(transparent)]
    Unavailable(CommandError),
}

/// The loaded document. Never apply a client's changes to it: fork it.
pub(crate) struct Served<'a> {
    /// Without `automerge:`.
    pub(crate) id: &'a str,
    pub(crate) automerge: &'a mut Automerge,
    pub(crate) amount: Amount,
}

/// Which document the node has.
pub(crate) struct Identity {
    /// Without `automerge:`.
    pub(crate) id: String,
    /// A digest of the erasures among the causes of that ID.
    pub(crate) erasures: [u8; 32],
}

/// A request to the document's thread.
pub(crate) enum Job {
    Read(Read),
    /// A user has looked at the status, so the heads should soon be current.
    Refresh,
    Stop,
}

pub(crate) struct Read {
    pub(crate) work: Work,
    /// Whether the document must first catch up with the log.
    pub(crate) needs_update: bool,
    pub(crate) queued: Instant,
}

/// What a read asks for, with the way to reply.
pub(crate) enum Work {
    /// The document's ID, which needs no loaded document.
    Id(oneshot::Sender<Result<Identity, Unserved>>),
    /// The document in Automerge's binary format.
    Save(oneshot::Sender<Result<SavedDocument, Unserved>>),
    /// Runs a function on the loaded document.
    Run(Box<Task>),
}

type Task = dyn FnOnce(Result<Served<'_>, Unserved>) + Send;

impl NetworkDocument {
    pub(crate) fn new(
        jobs: mpsc::SyncSender<Job>,
        updates: Arc<watch::Sender<()>>,
        status: watch::Receiver<NetworkStatus>,
        condition: watch::Sender<Condition>,
        is_stuck: watch::Receiver<bool>,
    ) -> Self {
        Self { jobs, updates, status, condition, is_stuck, comparison: Arc::default() }
    }

    /// The document's ID and heads after its last update, or why it has none. It never waits.
    pub fn status(&self) -> NetworkStatus {
        if self.is_stuck() {
            return NetworkStatus::new(NetworkState::Unavailable, Some(stuck().to_string()));
        }
        self.status.borrow().clone()
    }

    /// The document, with every entry that was durable before the call, unless its change is held back.
    ///
    /// # Errors
    /// [`Unserved`]
    pub async fn save(&self) -> Result<SavedDocument, Unserved> {
        let (reply, result) = oneshot::channel();
        self.ask(Work::Save(reply), true, result).await
    }

    /// Ends the document's thread. May block.
    pub fn stop(&self) {
        let _ = self.jobs.send(Job::Stop);
    }

    /// Internal: records the document that this office has derived, for the comparison with its peers.
    #[doc(hidden)]
    pub fn note_own_heads(&self, report: HeadsReport) {
        self.comparison().note_own(report);
    }

    /// Internal: records the document that a peer has derived.
    #[doc(hidden)]
    pub fn note_peer_heads(&self, peer: OfficeId, report: HeadsReport) {
        self.comparison().note_peer(peer, report, Instant::now());
    }

    /// The peers that have derived another document from the same entries.
    pub(crate) fn differing_peers(&self) -> BTreeSet<OfficeId> {
        self.comparison().differing(Instant::now())
    }

    pub(crate) fn condition(&self) -> Condition {
        self.condition.borrow().clone()
    }

    /// Whether the document's thread has stopped making progress.
    pub(crate) fn is_stuck(&self) -> bool {
        *self.is_stuck.borrow()
    }

    /// Tells the operator of a read that was refused for lack of memory. Other reasons are ignored.
    pub(crate) fn note_refusal(&self, reason: &Unserved) {
        if let Unserved::OutOfMemory { .. } = reason {
            self.condition.send_modify(|condition| {
                condition.refused_reads += 1;
                condition.last_refusal =
                    Some(Refusal { at: Instant::now(), reason: reason.to_string() });
            });
        }
    }

    /// Like [`Self::status`], for a log with this many entries. If the document is behind, it catches up soon.
    pub(crate) fn status_at(&self, entries: u64) -> NetworkStatus {
        let mut status = self.status();
        if status.entries < entries {
            let _ = self.jobs.try_send(Job::Refresh);
            if status.state == NetworkState::Current {
                status.state = NetworkState::Updating;
            }
        }
        status
    }

    /// The current ID, without `automerge:`. It is known before the document is built.
    pub(crate) async fn id(&self) -> Result<String, Unserved> {
        Ok(self.identity().await?.id)
    }

    /// Like [`Self::id`], with the document's erasures.
    pub(crate) async fn identity(&self) -> Result<Identity, Unserved> {
        let (reply, result) = oneshot::channel();
        self.ask(Work::Id(reply), true, result).await
    }

    /// Runs work on the document's thread, after the document has caught up with the log.
    pub(crate) async fn current<T: Send + 'static>(
        &self,
        work: impl FnOnce(Served<'_>) -> T + Send + 'static,
    ) -> Result<T, Unserved> {
        self.run(work, true).await
    }

    /// Like [`Self::current`], on the document as it is.
    pub(crate) async fn immediate<T: Send + 'static>(
        &self,
        work: impl FnOnce(Served<'_>) -> T + Send + 'static,
    ) -> Result<T, Unserved> {
        self.run(work, false).await
    }

    /// Notifies of new heads or a new ID. The document stays loaded and current while a receiver exists.
    pub(crate) fn subscribe(&self) -> watch::Receiver<()> {
        self.updates.subscribe()
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(Served<'_>) -> T + Send + 'static,
        needs_update: bool,
    ) -> Result<T, Unserved> {
        let (reply, result) = oneshot::channel();
        let task: Box<Task> = Box::new(move |served| drop(reply.send(served.map(work))));
        self.ask(Work::Run(task), needs_update, result).await
    }

    /// Queues a read, and waits for its result for as long as the document's thread makes progress.
    async fn ask<T>(
        &self,
        work: Work,
        needs_update: bool,
        result: oneshot::Receiver<Result<T, Unserved>>,
    ) -> Result<T, Unserved> {
        // A full or closed queue drops the read with its reply channel, so the receiver reports that error too.
        let read = Read { work, needs_update, queued: Instant::now() };
        let _ = self.jobs.try_send(Job::Read(read));

        let mut is_stuck = self.is_stuck.clone();
        let result = tokio::select! {
            biased;
            result = result => result.unwrap_or_else(|_| Err(busy())),
            Ok(_) = is_stuck.wait_for(|is_stuck| *is_stuck) => Err(stuck()),
        };
        result.inspect_err(|reason| self.note_refusal(reason))
    }

    fn comparison(&self) -> MutexGuard<'_, Comparison> {
        self.comparison.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Work {
    pub(crate) fn refuse(self, reason: Unserved) {
        match self {
            Self::Id(reply) => drop(reply.send(Err(reason))),
            Self::Save(reply) => drop(reply.send(Err(reason))),
            Self::Run(task) => task(Err(reason)),
        }
    }
}

impl From<CommandError> for Unserved {
    fn from(error: CommandError) -> Self {
        match error {
            CommandError::FeatureInactive { .. } => Self::FeatureInactive(error),
            _ => Self::Unavailable(error),
        }
    }
}

impl From<Unserved> for CommandError {
    fn from(reason: Unserved) -> Self {
        match reason {
            Unserved::FeatureInactive(error) | Unserved::Unavailable(error) => error,
            _ => unavailable(reason),
        }
    }
}

fn stuck() -> Unserved {
    Unserved::Unavailable(unavailable("its thread does not respond; run `fasti doctor`"))
}

fn busy() -> Unserved {
    Unserved::Unavailable(unavailable("the node is busy or shutting down"))
}
