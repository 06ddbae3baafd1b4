//! The API's connection to the node. Reads use database snapshots, commands go to the core's thread, changes come back
//! once they are durable, and [`Services`] provide the rest.

pub(crate) mod queue;

use std::any::TypeId;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use fasti_base::error::CommandError;
use fasti_model::Appended;
use fasti_model::command::{Call, ReportView, Request};
use fasti_model::evidence::Evidence;
use fasti_query::{RecordsIndex, SearchIndex};
use tokio::sync::{Mutex, OwnedMutexGuard, broadcast, mpsc};

use self::queue::{Queue, QueuedCall};
use crate::document;
use crate::inventory::DocumentInventory;
use crate::network_document::NetworkDocument;
use crate::readers::{Pool, ReaderThreads};
use crate::services::Services;

/// The capacity of the core's queue, beyond which callers wait. It fills a group commit many times over, and the last command
/// still waits for less than a second.
const REQUESTS_MAX: usize = 1024;

/// The number of batches by which a follower may lag before it must read changes from the disk: a few seconds under load.
const BATCHES_MAX: usize = 1024;

/// The engine's end of a [`Handle`]. When it is dropped, callers are told that the node is unavailable, and event streams
/// end.
#[derive(Debug)]
pub struct EngineEnd {
    /// The queue of requests, in order of arrival.
    pub commands: mpsc::Receiver<QueuedCall>,
    /// The channel on which to broadcast changes, in order, as soon as they are durable.
    pub appended: broadcast::Sender<Arc<[Appended]>>,
}

/// The API's connection to a node. Cheap to clone. Reads and commands need a [`Client`](crate::Client).
#[derive(Clone)]
pub struct Handle {
    pub(crate) queue: Queue,
    appended: broadcast::WeakSender<Arc<[Appended]>>,
    pub(crate) short_reads: Pool,
    pub(crate) long_reads: Pool,
    pub(crate) report_reads: Pool,
    list_turns: Arc<Mutex<BTreeMap<TypeId, Arc<Mutex<()>>>>>,
    search_index: Arc<Mutex<SearchIndex>>,
    records_index: Arc<Mutex<RecordsIndex>>,
    services: Arc<Services>,
    network_document: Option<NetworkDocument>,
    inventory: Option<Arc<DocumentInventory>>,
}

impl Handle {
    /// Creates a handle, and the [`EngineEnd`] on which the engine receives its commands.
    pub fn new(services: Services) -> (Self, EngineEnd) {
        let (sender, commands) = mpsc::channel(REQUESTS_MAX);
        let services = Arc::new(services);
        let appended = broadcast::Sender::new(BATCHES_MAX);
        let handle = Self {
            queue: Queue(sender),
            appended: appended.downgrade(),
            short_reads: Pool::short(None),
            long_reads: Pool::long(None),
            report_reads: Pool::reports(None),
            list_turns: Arc::default(),
            search_index: Arc::default(),
            records_index: Arc::default(),
            services,
            network_document: None,
            inventory: None,
        };
        (handle, EngineEnd { commands, appended })
    }

    /// Reads on these threads instead of the blocking pool of the caller's runtime.
    #[must_use]
    pub fn with_reader_threads(self, threads: &ReaderThreads) -> Self {
        Self {
            short_reads: Pool::short(Some(threads)),
            long_reads: Pool::long(Some(threads)),
            report_reads: Pool::reports(Some(threads)),
            ..self
        }
    }

    /// Serves the network's Automerge document.
    #[must_use]
    pub fn with_network_document(self, document: NetworkDocument) -> Self {
        Self { network_document: Some(document), ..self }
    }

    /// Stores policies' documents in this inventory.
    #[must_use]
    pub fn with_inventory(self, inventory: Arc<DocumentInventory>) -> Self {
        Self { inventory: Some(inventory), ..self }
    }

    pub(crate) fn inventory(&self) -> Result<Arc<DocumentInventory>, CommandError> {
        self.inventory
            .clone()
            .ok_or_else(|| CommandError::Unavailable("it has no directory for documents".into()))
    }

    /// The Automerge document that all offices share.
    ///
    /// # Errors
    /// [`CommandError::Unavailable`] if the node keeps none.
    pub fn network_document(&self) -> Result<&NetworkDocument, CommandError> {
        self.network_document
            .as_ref()
            .ok_or_else(|| document::unavailable("it is disabled (--no-automerge)"))
    }

    /// Sends a request as the office, from a thread outside the runtime.
    pub(crate) fn ask_blocking<R: Request>(&self, request: R) -> Result<R::Answer, CommandError> {
        R::from_reply(self.queue.ask_blocking(Call::new(request)))
    }

    /// Waits for the index that all searches share.
    pub(crate) async fn search_index(&self) -> OwnedMutexGuard<SearchIndex> {
        Arc::clone(&self.search_index).lock_owned().await
    }

    /// Waits for the index that all reports on a person and erasures of one share.
    pub(crate) async fn records_index(&self) -> OwnedMutexGuard<RecordsIndex> {
        Arc::clone(&self.records_index).lock_owned().await
    }

    /// Runs slow work, such as serializing a long response, on a reader thread.
    pub(crate) async fn aside<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, CommandError> {
        self.short_reads.turn().await.run(work).await
    }

    /// Waits until no other page of this list is being collected, which bounds the memory of unfinished responses.
    pub(crate) async fn list_turn<L: 'static>(&self) -> OwnedMutexGuard<()> {
        let turn = Arc::clone(self.list_turns.lock().await.entry(TypeId::of::<L>()).or_default());
        turn.lock_owned().await
    }

    /// Subscribes to later changes, which arrive in batches once they are durable. A receiver that lags loses batches,
    /// and must read them from a snapshot.
    ///
    /// # Errors
    /// [`CommandError::Unavailable`] if the core is gone.
    pub fn follow(&self) -> Result<broadcast::Receiver<Arc<[Appended]>>, CommandError> {
        match self.appended.upgrade() {
            Some(appended) => Ok(appended.subscribe()),
            None => Err(CommandError::Unavailable("it is shutting down".into())),
        }
    }

    /// Builds a report on a blocking thread.
    ///
    /// # Errors
    /// See [`Reports::report`](crate::services::Reports::report).
    pub async fn report(&self, evidence: Box<Evidence>) -> io::Result<ReportView> {
        let reports = Arc::clone(&self.services.reports);
        tokio::task::spawn_blocking(move || reports.report(&evidence)).await?
    }

    /// The node's services.
    pub fn services(&self) -> &Services {
        &self.services
    }
}

#[cfg(test)]
mod tests {
    use fasti_base::ids::OfficeId;
    use fasti_model::command::Status;
    use fasti_query::Viewer;

    use super::*;
    use crate::{Client, testing};

    #[tokio::test]
    async fn a_caller_learns_that_the_core_is_gone() {
        let (handle, mut core) = Handle::new(testing::services(OfficeId([0; 32]), Arc::default()));
        let client = Client::new(&handle, Viewer::Office);
        let mut follower = handle.follow().unwrap();
        let asking = tokio::spawn({
            let client = client.clone();
            async move { client.ask(Status).await }
        });
        drop(core.commands.recv().await);
        let unanswered = asking.await.unwrap().unwrap_err();
        assert!(unanswered.to_string().contains("may or may not"), "{unanswered}");
        drop(core);
        let unasked = client.ask(Status).await.unwrap_err();
        assert!(unasked.to_string().contains("nothing was changed"), "{unasked}");
        assert!(handle.follow().is_err());
        assert!(follower.recv().await.is_err());
    }
}
