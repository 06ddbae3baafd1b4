//! The thread that keeps the Automerge document in line with the change feed.
//!
//! It polls, so a write neither wakes it nor waits for it. A change is durable before any client receives it. Otherwise a
//! crash would leave clients with changes that the node's document lacks.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use fasti_core::command::{PLANNED_POLICIES_MAX, PlanPolicyCalendar, PolicyCalendarPlan};
use fasti_core::query::Reader;
use fasti_core::{CommandError, Disk};
use tokio::sync::watch;

use crate::document::content::Content;
use crate::document::{DocumentStore, Job, PolicyDocument, unavailable};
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
/// More than the server has connections.
const JOBS_MAX: usize = 1024;

/// Owns the document. Call [`Self::run`] on a thread of its own.
pub struct DocumentKeeper {
    node: Handle,
    store: Option<Box<dyn DocumentStore>>,
    jobs: mpsc::Receiver<Job>,
    updates: Arc<watch::Sender<Option<String>>>,
    error: watch::Sender<Option<String>>,
    content: Result<Content, CommandError>,
    /// The end and the duration of the last update.
    last_update: (Instant, Duration),
    /// When the end of the change feed was last seen to have moved, and to which position.
    last_change: (Instant, u64),
}

impl DocumentKeeper {
    /// Without a store, the document is in memory, and is updated only for clients.
    pub fn new(node: &Handle, store: Option<Box<dyn DocumentStore>>) -> (Self, PolicyDocument) {
        let (sender, jobs) = mpsc::sync_channel(JOBS_MAX);
        let updates = Arc::new(watch::Sender::new(None));
        let error = watch::Sender::new(None);
        let document = PolicyDocument {
            jobs: sender,
            updates: Arc::clone(&updates),
            error: error.subscribe(),
        };
        let (content, last_update) = (Err(not_loaded()), (Instant::now(), Duration::ZERO));
        let (node, last_change) = (node.clone(), (Instant::now(), 0));
        (Self { node, store, jobs, updates, error, content, last_update, last_change }, document)
    }

    /// Blocks until [`PolicyDocument::stop`], or until the last [`PolicyDocument`] is dropped.
    pub fn run(mut self) {
        loop {
            if self.time_to_update().is_zero() && !self.postpones() {
                self.update();
            }
            let work = match self.jobs.recv_timeout(self.time_to_update()) {
                Ok(Job::Current(work)) => {
                    let (end, duration) = self.last_update;
                    if self.content.is_ok() || end.elapsed() >= duration * PAUSE_FACTOR {
                        self.update();
                    }
                    work
                }
                Ok(Job::Immediate(work)) => work,
                Err(RecvTimeoutError::Timeout) => continue,
                Ok(Job::Stop) | Err(RecvTimeoutError::Disconnected) => return,
            };
            // Jobs only read the document, so it stays valid.
            let _ = catch_unwind(AssertUnwindSafe(|| {
                work(self.content.as_mut().map_err(|error| error.clone()));
            }));
        }
    }

    fn time_to_update(&self) -> Duration {
        let ((end, duration), has_clients) = (self.last_update, self.updates.receiver_count() > 0);
        let pause = match self.content {
            _ if self.store.is_none() && !has_clients => return IDLE_INTERVAL,
            Err(_) => (duration * PAUSE_FACTOR).max(IDLE_INTERVAL),
            Ok(_) if has_clients => (duration * PAUSE_FACTOR).clamp(LIVE_INTERVAL, IDLE_INTERVAL),
            Ok(_) => IDLE_INTERVAL,
        };
        let quiet = if has_clients { Duration::ZERO } else { QUIET };
        pause.saturating_sub(end.elapsed()).max(quiet.saturating_sub(self.last_change.0.elapsed()))
    }

    /// Whether a due update can wait, because the node is busy with changes. Clients and erasures never wait.
    fn postpones(&mut self) -> bool {
        let erasures = self.content.as_ref().map_or(0, |content| content.checkpoint.erasures);
        let end = || -> Result<Option<u64>, CommandError> {
            let end = Reader::office(&*self.snapshot()?).last_number()?;
            Ok((end != self.last_change.1 && self.plan(&[])?.erasures == erasures).then_some(end))
        };
        if self.updates.receiver_count() > 0 || self.last_update.0.elapsed() >= BUSY_INTERVAL {
            return false;
        }
        // The update reports any failure.
        let Ok(Ok(Some(end))) = catch_unwind(AssertUnwindSafe(end)) else { return false };
        self.last_change = (Instant::now(), end);
        true
    }

    fn update(&mut self) {
        let start = Instant::now();
        let heads = |content: &Result<Content, CommandError>| {
            content
                .as_ref()
                .map(|content| content.document.get_heads())
                .map_err(ToString::to_string)
        };
        let before = heads(&self.content);
        let content = std::mem::replace(&mut self.content, Err(not_loaded())).ok();
        self.content =
            catch_unwind(AssertUnwindSafe(|| self.catch_up(content))).unwrap_or_else(|_| {
                self.destroy()?;
                Err(unavailable("internal error"))
            });
        self.last_update = (Instant::now(), start.elapsed());
        self.error.send_replace(self.content.as_ref().err().map(ToString::to_string));
        if heads(&self.content) == before {
            return;
        }
        self.updates
            .send_replace(self.content.as_ref().ok().map(|content| content.checkpoint.id.clone()));
        // An update also fails when the node stops.
        if let (Err(error), Ok(_)) = (&self.content, self.node.follow()) {
            tracing::warn!(%error, "cannot update the Automerge document; retrying");
        }
    }

    fn catch_up(&mut self, content: Option<Content>) -> Result<Content, CommandError> {
        let content = content.or_else(|| self.load());
        let plan = self.plan(&[])?;
        let (numbering, end) = {
            let disk = self.snapshot()?;
            (Reader::office(&*disk).numbering()?, Reader::office(&*disk).last_number()?)
        };
        let is_usable = |content: &Content| {
            let checkpoint = &content.checkpoint;
            (checkpoint.numbering, checkpoint.erasures) == (numbering, plan.erasures)
                && checkpoint.position <= end
                && !content.has_too_much_history()
        };
        let mut content = match content.filter(is_usable) {
            Some(content) => content,
            None => self.start_document(numbering)?,
        };
        // A new day changes standings without an entry in the feed.
        let read_for = format!("{} {} {}", plan.today, plan.time_zone, env!("CARGO_PKG_VERSION"));
        let ids = if content.checkpoint.read_for == read_for {
            Reader::office(&*self.snapshot()?).policy_ids_changed(content.checkpoint.position)?
        } else {
            content.apply(&plan, &[])?;
            let mut all = Reader::office(&*self.snapshot()?).policy_ids()?;
            all.extend(content.policy_ids());
            all
        };
        for batch in Vec::from_iter(ids).chunks(PLANNED_POLICIES_MAX) {
            let plan = self.plan(batch)?;
            let policies = plan.read(&self.snapshot()?)?;
            content.apply(&plan, &policies)?;
        }
        (content.checkpoint.position, content.checkpoint.read_for) = (end, read_for);
        if let Some(store) = &mut self.store {
            content.store(&mut **store)?;
        }
        Ok(content)
    }

    fn load(&mut self) -> Option<Content> {
        Content::load(&mut **self.store.as_mut()?).unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot load the Automerge document; rebuilding it");
            None
        })
    }

    /// Destroys the stored document. Returns an empty one, once snapshots no longer show erased events.
    fn start_document(&mut self, numbering: u64) -> Result<Content, CommandError> {
        self.destroy()?;
        let start = Instant::now();
        while start.elapsed() < MERGE_TIMEOUT {
            let plan = self.plan(&[])?;
            if plan.erasures == 0 || !plan.is_merging {
                return Content::new(numbering, plan.erasures);
            }
            std::thread::sleep(LIVE_INTERVAL);
        }
        Err(unavailable("the node is still merging entries"))
    }

    fn destroy(&mut self) -> Result<(), CommandError> {
        self.store.as_mut().map_or(Ok(()), |store| store.destroy()).map_err(unavailable)
    }

    fn plan(&self, ids: &[String]) -> Result<Box<PolicyCalendarPlan>, CommandError> {
        self.node.ask_blocking(PlanPolicyCalendar { ids: ids.to_vec() })
    }

    fn snapshot(&self) -> Result<Arc<dyn Disk>, CommandError> {
        crate::client::snapshot(&*self.node.services().storage)
    }
}

fn not_loaded() -> CommandError {
    unavailable("it is not loaded yet")
}
