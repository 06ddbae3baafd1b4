//! The network's Automerge document, which is the same at every office that has the same entries.
//!
//! One thread derives it from the log (see `network_keeper`). A [`NetworkDocument`] sends jobs to that thread.

mod status;
mod store;

use std::sync::{Arc, mpsc};
use std::time::Instant;

use automerge::Automerge;
use fasti_core::CommandError;
use tokio::sync::{oneshot, watch};

pub use self::status::{NetworkState, NetworkStatus};
pub use self::store::{MemoryNetworkStore, NetworkStore};
use crate::document::{SavedDocument, unavailable};

/// A handle to the network's Automerge document. Cheap to clone.
#[derive(Clone)]
pub struct NetworkDocument {
    pub(crate) jobs: mpsc::SyncSender<Job>,
    /// Sent when the document has new heads or a new ID. Each receiver counts as a connected client.
    pub(crate) updates: Arc<watch::Sender<()>>,
    pub(crate) status: watch::Receiver<NetworkStatus>,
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
    /// The log or the document's storage cannot be read, or the node has stopped.
    #[error(transparent)]
    Unavailable(CommandError),
}

/// The loaded document. Never apply a client's changes to it: fork it.
pub(crate) struct Served<'a> {
    /// Without `automerge:`.
    pub(crate) id: &'a str,
    pub(crate) automerge: &'a mut Automerge,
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
    Id(oneshot::Sender<Result<String, Unserved>>),
    /// The document in Automerge's binary format.
    Save(oneshot::Sender<Result<SavedDocument, Unserved>>),
    /// Runs a function on the loaded document.
    Run(Box<Task>),
}

type Task = dyn FnOnce(Result<Served<'_>, Unserved>) + Send;

impl NetworkDocument {
    /// The document's ID and heads after its last update, or why it has none. It never waits.
    pub fn status(&self) -> NetworkStatus {
        self.status.borrow().clone()
    }

    /// The document, with every entry that was durable before the call, unless its change is held back.
    ///
    /// # Errors
    /// [`Unserved`]
    pub async fn save(&self) -> Result<SavedDocument, Unserved> {
        let (reply, result) = oneshot::channel();
        self.send(Work::Save(reply), true);
        result.await.map_err(|_| busy())?
    }

    /// Ends the document's thread. May block.
    pub fn stop(&self) {
        let _ = self.jobs.send(Job::Stop);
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
        let (reply, result) = oneshot::channel();
        self.send(Work::Id(reply), true);
        result.await.map_err(|_| busy())?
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
        self.send(Work::Run(task), needs_update);
        result.await.map_err(|_| busy())?
    }

    /// Queues a read. A full or closed queue drops it with its reply channel, so the receiver reports that error too.
    fn send(&self, work: Work, needs_update: bool) {
        let read = Read { work, needs_update, queued: Instant::now() };
        let _ = self.jobs.try_send(Job::Read(read));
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

fn busy() -> Unserved {
    Unserved::Unavailable(unavailable("the node is busy or shutting down"))
}
