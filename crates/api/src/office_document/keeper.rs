//! The thread that owns this office's Automerge documents: the shared one with the policy calendar, and a copy of it for
//! each user who edits. It runs the jobs that a [`PolicyDocument`] sends, and keeps the documents current.
//!
//! Each pass of its loop has three steps:
//!
//! 1. Update, if a job needs it or the time has come: copy the changed policies from the database to the shared document.
//! 2. Run the queued jobs, such as applying a client's sync message.
//! 3. Commit: store the changes of both steps, and only then reply to the jobs and wake the connections. Otherwise a crash
//!    would leave clients with changes that the node's document lacks.
//!
//! The thread polls the change feed, so a write neither wakes it nor waits for it. After an error it drops the documents
//! from memory, and the next update loads or rebuilds them.
//!
//! | Module | Job |
//! |---|---|
//! | `timing` | When an update begins |
//! | `update` | What an update does |
//! | `host` | Access to the node and the documents' storage |

mod host;
mod timing;
mod update;

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use fasti_core::CommandError;
use fasti_core::query::Reader;
use fasti_document::Owner;
use tokio::sync::watch;

use self::host::NodeHost;
use self::timing::{IDLE_INTERVAL, Timing};
use self::update::Updated;
use super::content::Content;
use super::store::{DocumentStore, MemoryStore};
use crate::document::unavailable;
use crate::handle::Handle;
use crate::office_jobs::{Context, Job, PolicyDocument};

/// Jobs that start within this time are stored together.
const GROUP_TIME: Duration = Duration::from_millis(50);
/// The capacity of the job queue, which is more than the server has connections.
const JOBS_MAX: usize = 1024;
/// Operators see and filter the keeper's log lines under one name.
const LOG_TARGET: &str = "fasti_api::document_keeper";

/// Owns the policy calendar's Automerge document, and keeps it up to date. Call [`Self::run`] on a thread of its own.
pub struct DocumentKeeper {
    host: NodeHost,
    /// Whether the node provided a store. Only then are the documents also updated while no client is connected.
    is_durable: bool,
    /// Whether the store has a document, or a client has asked for one. Until then, none is built.
    is_in_use: bool,
    jobs: mpsc::Receiver<Job>,
    /// Wakes the connections. Each receiver counts as a connected client.
    updates: Arc<watch::Sender<()>>,
    /// The message of the current failure, if any.
    error: watch::Sender<Option<String>>,
    /// Tells the task that writes clients' edits to the log when each user's are due. `None` means at once.
    due: watch::Sender<BTreeMap<Owner, Option<Instant>>>,
    /// The loaded documents, or the error that jobs get instead.
    content: Result<Content, CommandError>,
    /// Whether the connections have yet to learn of a change.
    has_news: bool,
    timing: Timing,
}

impl DocumentKeeper {
    /// Creates a keeper and the handle to its document, which is built on first use. Without a store, the document is in
    /// memory, and is updated only when clients need it.
    pub fn new(node: &Handle, store: Option<Box<dyn DocumentStore>>) -> (Self, PolicyDocument) {
        let (sender, jobs) = mpsc::sync_channel(JOBS_MAX);
        let is_durable = store.is_some();
        let host = NodeHost {
            node: node.clone(),
            store: store.unwrap_or_else(|| Box::<MemoryStore>::default()),
            clock: Box::new(Instant::now),
        };

        let keeper = Self {
            host,
            is_durable,
            is_in_use: false,
            jobs,
            updates: Arc::new(watch::Sender::new(())),
            error: watch::Sender::new(None),
            due: watch::Sender::default(),
            content: Err(not_loaded()),
            has_news: false,
            timing: Timing::new(),
        };
        let document = PolicyDocument {
            jobs: sender,
            updates: Arc::clone(&keeper.updates),
            error: keeper.error.subscribe(),
            due: keeper.due.subscribe(),
        };
        (keeper, document)
    }

    /// For a simulation: it updates the documents only for clients, and their pauses follow `clock`.
    #[cfg(feature = "testing")]
    pub fn simulated(
        node: &Handle,
        store: impl DocumentStore,
        clock: impl Fn() -> Instant + Send + 'static,
    ) -> (Self, PolicyDocument) {
        let (mut keeper, document) = Self::new(node, None);
        keeper.host.store = Box::new(store);
        keeper.host.clock = Box::new(clock);
        (keeper, document)
    }

    /// Blocks until [`PolicyDocument::stop`], or until the last [`PolicyDocument`] is dropped.
    pub fn run(mut self) {
        self.is_in_use = self.has_stored_document();

        let mut queue = VecDeque::new();
        loop {
            if queue.is_empty() {
                match self.jobs.recv_timeout(self.time_to_update()) {
                    Ok(job) => queue.push_back(job),
                    Err(RecvTimeoutError::Timeout) => {}
                    Err(RecvTimeoutError::Disconnected) => return,
                }
            }
            queue.extend(self.jobs.try_iter().take(JOBS_MAX - queue.len()));

            // Urgent jobs move to the front. The sort is stable, so the others keep their order.
            queue.make_contiguous().sort_by_key(|job| !matches!(job, Job::Urgent(_)));
            if matches!(queue.front(), Some(Job::Stop)) {
                return;
            }

            self.update_if_needed(&queue);
            self.run_jobs(&mut queue);
        }
    }

    /// Whether an earlier run stored a document. After any failure the answer is yes, so that the first update rebuilds the
    /// document or reports the error.
    fn has_stored_document(&mut self) -> bool {
        match catch_unwind(AssertUnwindSafe(|| self.host.store.load(&mut |_| {}))) {
            // Destroy anything else in the store, such as a copy of another node's file, because it would miss later erasures.
            Ok(Ok(None)) => self.host.destroy_documents().is_err(),
            _ => true,
        }
    }

    fn update_if_needed(&mut self, queue: &VecDeque<Job>) {
        if self.is_update_requested(queue) {
            self.is_in_use = true;
            self.update();
        } else if self.time_to_update().is_zero() && !self.postpone_if_busy() {
            self.update();
        }
    }

    /// Whether a job needs current documents. Shortly after a failed update, it gets that error without another attempt.
    fn is_update_requested(&self, queue: &VecDeque<Job>) -> bool {
        let needs_update = |job: &Job| matches!(job, Job::Current(_) | Job::Urgent(_));
        if !queue.iter().any(needs_update) {
            return false;
        }
        self.content.is_ok() || self.timing.may_retry()
    }

    /// The time until the next update that no job has requested.
    fn time_to_update(&self) -> Duration {
        let is_loaded = self.content.is_ok();
        if self.has_clients() {
            self.timing.wait_with_clients(is_loaded)
        } else if self.is_durable && self.is_in_use {
            self.timing.wait_without_clients(is_loaded)
        } else {
            // The documents are not needed, so this time never runs out.
            IDLE_INTERVAL
        }
    }

    /// Postpones a due update if the node is busy with changes, and returns whether it did. Clients and erasures never wait.
    fn postpone_if_busy(&mut self) -> bool {
        if self.has_clients() || !self.timing.may_postpone() {
            return false;
        }

        // The update reports any failure.
        let moved = catch_unwind(AssertUnwindSafe(|| self.new_feed_end()));
        let Ok(Ok(Some(feed_end))) = moved else { return false };
        self.timing.postpone(feed_end);
        true
    }

    /// The number of the change feed's last change, if it has moved since the last postponement and there is no new erasure.
    fn new_feed_end(&self) -> Result<Option<u64>, CommandError> {
        let feed_end = Reader::office(&*self.host.snapshot()?).last_number()?;
        if feed_end == self.timing.seen_feed_end() {
            return Ok(None);
        }

        let known_erasures = self.content.as_ref().map_or(0, |content| content.checkpoint.erasures);
        let has_new_erasure = self.host.plan(&[])?.erasures != known_erasures;
        Ok(if has_new_erasure { None } else { Some(feed_end) })
    }

    fn update(&mut self) {
        let start = Instant::now();
        self.attempt(update::catch_up);
        self.timing.note_update(start);
    }

    /// Runs jobs for up to [`GROUP_TIME`], stores their changes in one write, and then sends their replies.
    fn run_jobs(&mut self, queue: &mut VecDeque<Job>) {
        let start = Instant::now();
        let joins_group = |job: &mut Job| !matches!(job, Job::Stop) && start.elapsed() < GROUP_TIME;

        let mut replies = Vec::new();
        while let Some(Job::Current(work) | Job::Urgent(work) | Job::Immediate(work)) =
            queue.pop_front_if(joins_group)
        {
            let context = match &mut self.content {
                Ok(Content { library, checkpoint, .. }) => {
                    let erasures = checkpoint.erasures + checkpoint.person_erasures;
                    Ok(Context { library, erasures, host: &mut self.host })
                }
                Err(error) => Err(error.clone()),
            };
            // A job that panics drops its reply channel, so its caller gets an error.
            if let Ok(reply) = catch_unwind(AssertUnwindSafe(|| work(context))) {
                replies.push(reply);
            }
        }

        let stored = self.commit();
        for reply in replies {
            reply(stored.clone());
        }
    }

    /// Stores the changes, and notifies the connections and the task that writes edits. Fails if the changes are lost.
    fn commit(&mut self) -> Result<(), CommandError> {
        if self.content.is_ok() {
            self.attempt(store_changes);
        }
        // A successful write ends any reported failure.
        if self.content.is_ok() {
            self.error.send_if_modified(|error| error.take().is_some());
        }

        let due = self.content.as_ref().map(|content| content.library.due()).unwrap_or_default();
        self.due.send_if_modified(|current| {
            let previous = std::mem::replace(current, due);
            previous != *current
        });
        self.updates.send_if_modified(|()| std::mem::take(&mut self.has_news));

        match &self.content {
            Ok(_) => Ok(()),
            Err(error) => Err(error.clone()),
        }
    }

    /// Runs a step that takes the loaded documents, if any, and returns them. After an error, they are no longer loaded.
    /// After a panic, the stored ones are destroyed too, so that the next update rebuilds them.
    fn attempt(
        &mut self,
        step: fn(&mut NodeHost, Option<Content>) -> Result<Updated, CommandError>,
    ) {
        let loaded = std::mem::replace(&mut self.content, Err(not_loaded())).ok();
        let result = catch_unwind(AssertUnwindSafe(|| step(&mut self.host, loaded)));
        let result = result.unwrap_or_else(|_panic| {
            self.host.destroy_documents()?;
            Err(unavailable("internal error"))
        });

        match result {
            Ok(Updated { content, has_news }) => {
                self.content = Ok(content);
                self.has_news |= has_news;
            }
            Err(error) => {
                self.report(&error);
                self.content = Err(error);
                self.has_news = true;
            }
        }
    }

    /// Publishes a failure, and logs it unless it repeats the current one.
    fn report(&self, error: &CommandError) {
        let previous = self.error.send_replace(Some(error.to_string()));
        let is_new = previous != Some(error.to_string());
        // An update also fails when the node stops, which needs no warning.
        if is_new && self.host.node.follow().is_ok() {
            tracing::warn!(target: LOG_TARGET, %error, "cannot update the Automerge document; retrying");
        }
    }

    fn has_clients(&self) -> bool {
        self.updates.receiver_count() > 0
    }
}

fn store_changes(host: &mut NodeHost, loaded: Option<Content>) -> Result<Updated, CommandError> {
    let mut content = loaded.ok_or_else(not_loaded)?;
    let has_news = content.store(&mut *host.store)?;
    Ok(Updated { content, has_news })
}

fn not_loaded() -> CommandError {
    unavailable("it is not loaded yet")
}
