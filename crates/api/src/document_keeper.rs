//! The thread that keeps the Automerge document in line with the change feed.
//!
//! It polls, so a write neither wakes it nor waits for it. A change is durable before any client receives it. Otherwise a
//! crash would leave clients with changes that the node's document lacks.

use std::collections::{BTreeMap, BTreeSet};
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
/// Raise it when the policies get a new member, so that a stored document reads them all again.
const CONTENT_VERSION: u32 = 2;
/// More than the server has connections.
const JOBS_MAX: usize = 1024;

/// Owns the document. Call [`Self::run`] on a thread of its own.
pub struct DocumentKeeper {
    node: Handle,
    store: Option<Box<dyn DocumentStore>>,
    jobs: mpsc::Receiver<Job>,
    updates: Arc<watch::Sender<Option<String>>>,
    error: watch::Sender<Option<String>>,
    due: watch::Sender<BTreeMap<String, Instant>>,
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
        let (error, due) = (watch::Sender::new(None), watch::Sender::default());
        let document = PolicyDocument {
            jobs: sender,
            updates: Arc::clone(&updates),
            error: error.subscribe(),
            due: due.subscribe(),
        };
        let (content, last_update) = (Err(not_loaded()), (Instant::now(), Duration::ZERO));
        let (node, last_change) = (node.clone(), (Instant::now(), 0));
        (
            Self { node, store, jobs, updates, error, due, content, last_update, last_change },
            document,
        )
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
            let content = self.content.as_mut().map_err(|error| error.clone());
            let reply = catch_unwind(AssertUnwindSafe(|| work(content)));
            let stored = self.complete();
            reply.into_iter().for_each(|reply| reply(stored.clone()));
        }
    }

    /// Stores what a job has changed. Fails if that is lost.
    fn complete(&mut self) -> Result<(), CommandError> {
        let Ok(content) = &mut self.content else { return Ok(()) };
        if content.is_broken {
            self.content = Err(not_loaded());
            self.update();
            return Err(unavailable("internal error"));
        }
        if content.document.has_unstored() {
            // The update must know of new changes, or it would replace a document that they have filled.
            content.schedule_answers();
            self.update();
        }
        self.content.as_ref().map(drop).map_err(Clone::clone)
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
        let before = self.content.as_ref().map(Content::version).map_err(ToString::to_string);
        let content = std::mem::replace(&mut self.content, Err(not_loaded())).ok();
        self.content =
            catch_unwind(AssertUnwindSafe(|| self.catch_up(content))).unwrap_or_else(|_| {
                self.destroy()?;
                Err(unavailable("internal error"))
            });
        self.last_update = (Instant::now(), start.elapsed());
        self.error.send_replace(self.content.as_ref().err().map(ToString::to_string));
        let due = self.content.as_mut().map(Content::schedule_answers).unwrap_or_default();
        self.due.send_if_modified(|old| std::mem::replace(old, due) != *old);
        if self.content.as_ref().map(Content::version).map_err(ToString::to_string) == before {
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
        let mut usable = None;
        if let Some(content) = content.filter(|content| {
            let checkpoint = &content.checkpoint;
            checkpoint.numbering == numbering
                && checkpoint.position <= end
                && !content.has_expired()
        }) {
            usable = self.without_erased(content, &plan)?;
        }
        let mut content = usable.map_or_else(|| self.start_document(numbering), Ok)?;
        // A new day changes standings without an entry in the feed.
        let read_for = format!(
            "{} {} {} {CONTENT_VERSION}",
            plan.today,
            plan.time_zone,
            env!("CARGO_PKG_VERSION")
        );
        let disk = self.snapshot()?;
        let is_complete = content.checkpoint.read_for == read_for;
        let ids = match is_complete {
            true => Reader::office(&*disk).policy_ids_changed(content.checkpoint.position)?,
            false => {
                &Reader::office(&*disk).policy_ids()?
                    | &BTreeSet::from_iter(content.document.policy_ids())
            }
        };
        if content.policy_ids.is_none() {
            content.policy_ids = Some(Reader::office(&*disk).policy_ids()?);
        }
        drop(disk);
        content.policy_ids.get_or_insert_default().extend(ids.iter().cloned());
        if ids.is_empty() && !is_complete {
            content.apply(&plan, &[])?;
        }
        for batch in Vec::from_iter(ids).chunks(PLANNED_POLICIES_MAX) {
            let plan = self.plan(batch)?;
            let policies = plan.read(&self.snapshot()?)?;
            content.apply(&plan, &policies)?;
        }
        (content.checkpoint.position, content.checkpoint.read_for) = (end, read_for);
        content.store(self.store.as_mut().map(|store| &mut **store as _))?;
        Ok(content)
    }

    /// The document, unless a new erasure may concern a text in it. A branch has refused values that no policy has, so
    /// the erasure of any person concerns it.
    fn without_erased(
        &self,
        mut content: Content,
        plan: &PolicyCalendarPlan,
    ) -> Result<Option<Content>, CommandError> {
        let checkpoint = &mut content.checkpoint;
        let erases_policy = match &content.policy_ids {
            _ if checkpoint.erasures == plan.erasures => false,
            Some(ids) => plan.erases_any(&self.snapshot()?, checkpoint.erasures, ids)?,
            None => true,
        };
        let erases_person =
            checkpoint.person_erasures != plan.person_erasures && content.document.has_branches();
        (checkpoint.erasures, checkpoint.person_erasures) = (plan.erasures, plan.person_erasures);
        Ok((!erases_policy && !erases_person).then_some(content))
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
                return Content::new(numbering, &plan);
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
