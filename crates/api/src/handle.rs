//! The API's connection to the node. Reads use database snapshots, commands go to the core's thread, changes come back
//! once they are durable, and [`Services`] provide the rest.

pub(crate) mod compat;
pub(crate) mod queue;

use std::any::TypeId;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use fasti_core::CommandError;
use fasti_core::command::{ReportView, Request};
use fasti_core::proof::Evidence;
use fasti_core::reader::{RecordsIndex, SearchIndex};
use fasti_core::step::Appended;
use tokio::sync::{Mutex, OwnedMutexGuard, broadcast, mpsc};

use self::compat::CoreEnd;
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
    pub calls: mpsc::Receiver<QueuedCall>,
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
    /// Creates a handle, and the [`EngineEnd`] on which Fasti's engine receives its requests.
    ///
    /// Internal: outside the compatibility promise.
    pub fn for_engine(services: Services) -> (Self, EngineEnd) {
        let (sender, calls) = mpsc::channel(REQUESTS_MAX);
        let (handle, appended) = Self::with_queue(services, Queue::Engine(sender));
        (handle, EngineEnd { calls, appended })
    }

    /// Creates a handle, and the [`CoreEnd`] on which a program that drives its own core receives its requests.
    pub fn with_services(services: Services) -> (Self, CoreEnd) {
        let (sender, requests) = mpsc::channel(REQUESTS_MAX);
        let (handle, appended) = Self::with_queue(services, Queue::Released(sender));
        (handle, CoreEnd { requests, appended })
    }

    fn with_queue(services: Services, queue: Queue) -> (Self, broadcast::Sender<Arc<[Appended]>>) {
        let services = Arc::new(services);
        let appended = broadcast::Sender::new(BATCHES_MAX);
        let handle = Self {
            queue,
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
        (handle, appended)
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
        R::from_response(self.queue.call_blocking(request.into_call())?)
    }

    /// Waits for the index that all searches share.
    pub(crate) async fn search_index(&self) -> OwnedMutexGuard<SearchIndex> {
        Arc::clone(&self.search_index).lock_owned().await
    }

    /// Waits for the index that all reports on a person share.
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
    use std::collections::BTreeSet;

    use fasti_core::command::Status;
    use fasti_core::{Disk, Memory, OfficeId};

    use super::*;
    use crate::{Metric, Node};

    struct Nobody;

    impl Node for Nobody {
        fn office(&self) -> OfficeId {
            OfficeId([0; 32])
        }

        fn addresses(&self) -> Vec<String> {
            Vec::new()
        }

        fn unready(&self) -> Option<String> {
            None
        }

        fn metrics(&self) -> Vec<Metric> {
            Vec::new()
        }

        fn panic_once(&self) -> bool {
            false
        }

        fn cut(&self, _: BTreeSet<OfficeId>) -> bool {
            false
        }

        fn log_end(&self) -> u64 {
            0
        }

        fn users(&self) -> io::Result<Option<Vec<u8>>> {
            Ok(None)
        }

        fn keep_users(&self, _: &[u8]) -> io::Result<()> {
            Ok(())
        }

        fn disk(&self) -> io::Result<Arc<dyn Disk>> {
            Ok(Arc::new(Memory::default()))
        }

        fn back_up(&self) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String> {
            Err("nobody has anything".into())
        }

        fn report(&self, _: &Evidence) -> io::Result<ReportView> {
            Err(io::Error::other("nobody has anything"))
        }

        fn bundle(&self, _: Box<Evidence>) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String> {
            Err("nobody has anything".into())
        }
    }

    #[test]
    fn a_combined_node_is_reachable_through_both_interfaces() {
        let (handle, _core) = Handle::new(Arc::new(Nobody));
        let (node, services) = (handle.node(), handle.services());
        assert_eq!([node.office(), services.network.office()], [OfficeId([0; 32]); 2]);
        assert_eq!(node.back_up().unwrap_err(), "nobody has anything");
        assert_eq!(services.backups.stream().unwrap_err().to_string(), "nobody has anything");
    }

    #[tokio::test]
    async fn a_caller_learns_that_the_core_is_gone() {
        let (handle, mut core) = Handle::new(Arc::new(Nobody));
        let mut follower = handle.follow().unwrap();
        let asking = tokio::spawn({
            let handle = handle.clone();
            async move { handle.ask(Status).await }
        });
        drop(core.requests.recv().await);
        let unanswered = asking.await.unwrap().unwrap_err();
        assert!(unanswered.to_string().contains("may or may not"), "{unanswered}");
        drop(core);
        let unasked = handle.ask(Status).await.unwrap_err();
        assert!(unasked.to_string().contains("nothing was changed"), "{unasked}");
        assert!(handle.follow().is_err());
        assert!(follower.recv().await.is_err());
    }
}
