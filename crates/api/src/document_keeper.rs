//! The thread that keeps the Automerge document in line with the change feed.
//!
//! It polls, so a write neither wakes it nor waits for it. A change is durable before any client receives it. Otherwise a
//! crash would leave clients with changes that the node's document lacks.

mod host;

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use fasti_core::CommandError;
use fasti_core::command::{PLANNED_POLICIES_MAX, PolicyCalendarPlan};
use fasti_core::query::Reader;
use fasti_document::Owner;
use tokio::sync::watch;

use self::host::NodeHost;
use crate::document::content::{Checkpoint, Content};
use crate::document::store::MemoryStore;
use crate::document::{Context, DocumentStore, Job, PolicyDocument, unavailable};
use crate::handle::Handle;

/// The pause between updates while clients are connected.
const LIVE_INTERVAL: Duration = Duration::from_millis(250);
/// The pause without clients.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);
/// Without clients, an update waits for a pause this long in the change feed, so that it does not compete with a burst.
const QUIET: Duration = Duration::from_secs(1);
/// The longest time between updates that this can cause.
const BUSY_INTERVAL: Duration = Duration::from_secs(60);
/// A slow or failed update is followed by a pause this many times as long.
const PAUSE_FACTOR: u32 = 10;
/// How long a new document waits for the engine to merge its entries.
const MERGE_TIMEOUT: Duration = Duration::from_secs(2);
/// Raise it when the policies get a new member, so that a stored document reads them all again.
const CONTENT_VERSION: u32 = 3;
/// Jobs that start within this time are stored together.
const GROUP_TIME: Duration = Duration::from_millis(50);
/// More than the server has connections.
const JOBS_MAX: usize = 1024;

/// Owns the policy calendar's Automerge document, and keeps it up to date. Call [`Self::run`] on a thread of its own.
pub struct DocumentKeeper {
    host: NodeHost,
    is_durable: bool,
    /// Whether the store has a document, or a client has asked for one. Until then, none is built.
    is_in_use: bool,
    jobs: mpsc::Receiver<Job>,
    updates: Arc<watch::Sender<()>>,
    error: watch::Sender<Option<String>>,
    due: watch::Sender<BTreeMap<Owner, Option<Instant>>>,
    content: Result<Content, CommandError>,
    /// Whether the connections have yet to learn of a change.
    has_news: bool,
    /// The end and the duration of the last update.
    last_update: (Instant, Duration),
    /// When the end of the change feed was last seen to have moved, and to which position.
    last_change: (Instant, u64),
}

impl DocumentKeeper {
    /// Creates a keeper and the handle to its document, which is built on first use. Without a store, the document is in
    /// memory, and is updated only when clients need it.
    pub fn new(node: &Handle, store: Option<Box<dyn DocumentStore>>) -> (Self, PolicyDocument) {
        let (sender, jobs) = mpsc::sync_channel(JOBS_MAX);
        let updates = Arc::new(watch::Sender::new(()));
        let (error, due) = (watch::Sender::new(None), watch::Sender::default());
        let document = PolicyDocument {
            jobs: sender,
            updates: Arc::clone(&updates),
            error: error.subscribe(),
            due: due.subscribe(),
        };
        let content = Err(not_loaded());
        let last_update = (Instant::now(), Duration::ZERO);
        let last_change = (Instant::now(), 0);
        let is_durable = store.is_some();
        let host = NodeHost {
            node: node.clone(),
            store: store.unwrap_or_else(|| Box::<MemoryStore>::default()),
            clock: Box::new(Instant::now),
        };
        (
            Self {
                host,
                is_durable,
                is_in_use: false,
                jobs,
                updates,
                error,
                due,
                content,
                has_news: false,
                last_update,
                last_change,
            },
            document,
        )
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
            queue.make_contiguous().sort_by_key(|job| !matches!(job, Job::Urgent(_)));
            if matches!(queue.front(), Some(Job::Stop)) {
                return;
            }
            self.run_jobs(&mut queue);
        }
    }

    /// Destroys anything else in the store, such as a copy of another node's file, because it would miss later erasures.
    fn has_stored_document(&mut self) -> bool {
        let stored = catch_unwind(AssertUnwindSafe(|| self.host.store.load(&mut |_| {})));
        // After any failure, the first update rebuilds the document or reports the error.
        !matches!(stored, Ok(Ok(None))) || self.destroy().is_err()
    }

    /// Runs some jobs after one update, and stores their changes in one write.
    fn run_jobs(&mut self, queue: &mut VecDeque<Job>) {
        let (end, duration) = self.last_update;
        let is_asked = queue.iter().any(|job| matches!(job, Job::Current(_) | Job::Urgent(_)))
            && (self.content.is_ok() || end.elapsed() >= duration * PAUSE_FACTOR);
        self.is_in_use |= is_asked;
        if is_asked || self.time_to_update().is_zero() && !self.postpones() {
            self.update();
        }
        let start = Instant::now();
        let mut replies = Vec::new();
        while let Some(Job::Current(work) | Job::Urgent(work) | Job::Immediate(work)) =
            queue.pop_front_if(|job| !matches!(job, Job::Stop) && start.elapsed() < GROUP_TIME)
        {
            let content = self.content.as_mut().map_err(|error| error.clone());
            let context = content.map(|content| Context { content, host: &mut self.host });
            replies.extend(catch_unwind(AssertUnwindSafe(|| work(context))));
        }
        let stored = self.commit();
        replies.into_iter().for_each(|reply| reply(stored.clone()));
    }

    /// Stores the changes, and tells the connections and the writing task. Fails if they are lost.
    fn commit(&mut self) -> Result<(), CommandError> {
        if self.content.is_ok() {
            self.attempt(|keeper, content| {
                let mut content = content.ok_or_else(not_loaded)?;
                keeper.has_news |= content.store(&mut *keeper.host.store)?;
                Ok(content)
            });
            if self.content.is_ok() {
                self.error.send_if_modified(|error| error.take().is_some());
            }
        }

        let due = self.content.as_ref().map(|content| content.library.due()).unwrap_or_default();
        self.due.send_if_modified(|current| {
            let previous = std::mem::replace(current, due);
            previous != *current
        });
        self.updates.send_if_modified(|()| std::mem::take(&mut self.has_news));
        self.content.as_ref().map(drop).map_err(Clone::clone)
    }

    fn time_to_update(&self) -> Duration {
        let ((end, duration), has_clients) = (self.last_update, self.updates.receiver_count() > 0);
        let is_maintained = self.is_durable && self.is_in_use;
        let pause = match self.content {
            _ if !is_maintained && !has_clients => return IDLE_INTERVAL,
            Err(_) => (duration * PAUSE_FACTOR).max(IDLE_INTERVAL),
            Ok(_) if has_clients => (duration * PAUSE_FACTOR).clamp(LIVE_INTERVAL, IDLE_INTERVAL),
            Ok(_) => IDLE_INTERVAL,
        };
        let quiet = if has_clients { Duration::ZERO } else { QUIET };
        pause.saturating_sub(end.elapsed()).max(quiet.saturating_sub(self.last_change.0.elapsed()))
    }

    /// Whether a due update can wait, because the node is busy with changes. Clients and erasures never wait.
    fn postpones(&mut self) -> bool {
        if self.updates.receiver_count() > 0 || self.last_update.0.elapsed() >= BUSY_INTERVAL {
            return false;
        }
        // The update reports any failure.
        let moved = catch_unwind(AssertUnwindSafe(|| self.moved_end()));
        let Ok(Ok(Some(end))) = moved else { return false };
        self.last_change = (Instant::now(), end);
        true
    }

    /// The end of the change feed, if it has moved since it was last seen and there is no new erasure.
    fn moved_end(&self) -> Result<Option<u64>, CommandError> {
        let end = Reader::office(&*self.host.snapshot()?).last_number()?;
        if end == self.last_change.1 {
            return Ok(None);
        }
        let erasures = self.content.as_ref().map_or(0, |content| content.checkpoint.erasures);
        Ok((self.host.plan(&[])?.erasures == erasures).then_some(end))
    }

    fn update(&mut self) {
        let start = Instant::now();
        self.attempt(Self::catch_up);
        self.last_update = (Instant::now(), start.elapsed());
    }

    /// Replaces the content with the result of a step, and reports a new error.
    fn attempt(&mut self, step: fn(&mut Self, Option<Content>) -> Result<Content, CommandError>) {
        let content = std::mem::replace(&mut self.content, Err(not_loaded())).ok();
        self.content =
            catch_unwind(AssertUnwindSafe(|| step(self, content))).unwrap_or_else(|_| {
                self.destroy()?;
                Err(unavailable("internal error"))
            });
        let Err(error) = &self.content else { return };
        let is_new = self.error.send_replace(Some(error.to_string())) != Some(error.to_string());
        self.has_news = true;
        // An update also fails when the node stops.
        if is_new && self.host.node.follow().is_ok() {
            tracing::warn!(%error, "cannot update the Automerge document; retrying");
        }
    }

    /// Loads or rebuilds the documents if necessary, and writes the policies that have changed to the shared one.
    fn catch_up(&mut self, content: Option<Content>) -> Result<Content, CommandError> {
        let content = content.or_else(|| self.load());
        let plan = self.host.plan(&[])?;
        let (numbering, end) = {
            let disk = self.host.snapshot()?;
            (Reader::office(&*disk).numbering()?, Reader::office(&*disk).last_number()?)
        };

        // After a restore, the stored position means nothing in the change feed.
        let usable = match content {
            Some(content)
                if content.checkpoint.numbering == numbering
                    && content.checkpoint.position <= end =>
            {
                self.without_erased(content, &plan)?
            }
            _ => None,
        };
        let mut content = match usable {
            Some(content) => content,
            None => self.start_document(numbering)?,
        };

        // A new day changes standings without an entry in the feed.
        let read_for = format!(
            "{} {} {} {CONTENT_VERSION}",
            plan.today,
            plan.time_zone,
            env!("CARGO_PKG_VERSION")
        );
        let disk = self.host.snapshot()?;
        let is_complete = content.checkpoint.read_for == read_for;
        let ids = if is_complete {
            Reader::office(&*disk).policy_ids_changed(content.checkpoint.position)?
        } else {
            // The document's own IDs include the policies that must be removed from it.
            let mut all = Reader::office(&*disk).policy_ids()?;
            all.extend(content.library.shared.policy_ids());
            all
        };
        if content.policy_ids.is_none() {
            content.policy_ids = Some(Reader::office(&*disk).policy_ids()?);
        }
        drop(disk);
        content.policy_ids.get_or_insert_default().extend(ids.iter().cloned());

        if ids.is_empty() && !is_complete {
            content.apply(&plan, Vec::new())?;
        }
        for batch in Vec::from_iter(ids).chunks(PLANNED_POLICIES_MAX) {
            let plan = self.host.plan(batch)?;
            let policies = plan.read(&self.host.snapshot()?)?;
            content.apply(&plan, policies)?;
            // A decision can change a user's pending values and nothing else.
            self.has_news = true;
        }
        content.checkpoint.position = end;
        content.checkpoint.read_for = read_for;

        let (has_resumed, replaced) =
            content.library.maintain(&mut self.host).map_err(unavailable)?;
        self.has_news |= has_resumed;
        for Owner { user, .. } in replaced {
            tracing::info!(
                user,
                "replaced a user's Automerge document; their clients must carry over unsent edits"
            );
        }
        Ok(content)
    }

    /// The content, unless a new erasure may concern a text in it. An editor's document has refused values that no policy
    /// has, so the erasure of any person concerns it.
    fn without_erased(
        &self,
        mut content: Content,
        plan: &PolicyCalendarPlan,
    ) -> Result<Option<Content>, CommandError> {
        let checkpoint = &mut content.checkpoint;
        let erases_policy = match &content.policy_ids {
            _ if checkpoint.erasures == plan.erasures => false,
            Some(ids) => plan.erases_any(&self.host.snapshot()?, checkpoint.erasures, ids)?,
            None => true,
        };
        let erases_person =
            checkpoint.person_erasures != plan.person_erasures && content.library.has_edits();
        checkpoint.erasures = plan.erasures;
        checkpoint.person_erasures = plan.person_erasures;
        if erases_policy || erases_person { Ok(None) } else { Ok(Some(content)) }
    }

    fn load(&mut self) -> Option<Content> {
        let checkpoint = Checkpoint::load(&mut *self.host.store).transpose()?;
        match checkpoint.and_then(|checkpoint| Content::load(checkpoint, &mut self.host)) {
            Ok(content) => Some(content),
            Err(error) => {
                tracing::warn!(%error, "cannot load the Automerge document; rebuilding it");
                None
            }
        }
    }

    /// Destroys the stored document. Returns an empty one, once snapshots no longer show erased events.
    fn start_document(&mut self, numbering: u64) -> Result<Content, CommandError> {
        self.destroy()?;
        let start = Instant::now();
        while start.elapsed() < MERGE_TIMEOUT {
            let plan = self.host.plan(&[])?;
            if plan.erasures == 0 || !plan.is_merging {
                return Content::new(numbering, &plan, &mut self.host);
            }
            std::thread::sleep(LIVE_INTERVAL);
        }
        Err(unavailable("the node is still merging entries"))
    }

    fn destroy(&mut self) -> Result<(), CommandError> {
        self.host.store.destroy().map_err(unavailable)
    }
}

fn not_loaded() -> CommandError {
    unavailable("it is not loaded yet")
}
