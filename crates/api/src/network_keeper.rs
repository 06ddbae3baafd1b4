//! The thread that derives the network's Automerge document from the log, and runs clients' jobs on it.
//!
//! Each update reads the log up to its current end, in short rounds. Jobs are answered between rounds, so even a long
//! rebuild delays no write and no shutdown.
//!
//! The derivation stores Automerge changes, and releases them to clients. It delays some for a while: if Denver and Boston
//! edit a policy concurrently, clients would see Automerge's mix of both until a later entry merges them. An erasure can
//! give the document a new ID, under which it is *built* again from the start of the log.
//!
//! | Module | Job |
//! |---|---|
//! | `timing` | When an update begins |
//! | `derivation`, `round` | From the log to stored changes |
//! | `loaded`, `slabs` | From stored changes to an Automerge document |
//! | `log` | The adapters for `fasti_document::network` |
//! | `watchdog` | Notices when this thread is stuck |

mod derivation;
mod loaded;
mod log;
mod round;
mod slabs;
mod timing;
mod watchdog;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use fasti_document::network::{Position, Release};
use tokio::sync::watch;

use self::derivation::{Derivation, RoundOutcome};
use self::loaded::{LoadError, Loaded};
use self::timing::{Due, Timing, Update};
use self::watchdog::Heartbeat;
use crate::document::{self, SavedDocument};
use crate::handle::Handle;
use crate::network_document::{
    Amount, Condition, Job, NetworkDocument, NetworkState, NetworkStatus, NetworkStore, Read,
    Served, Unserved, Work, memory,
};

/// More than the server has connections.
const JOBS_MAX: usize = 1024;
/// How long a job waits for an update, before it is told the progress instead.
const JOB_WAIT_MAX: Duration = Duration::from_secs(20);
/// The pause between rounds while the engine is merging events.
const BLOCKED_PAUSE: Duration = Duration::from_millis(50);
/// How long the document stays in memory after its last use.
const LOADED_TIME: Duration = Duration::from_secs(60);

/// Owns the network's Automerge document, and keeps it up to date. Call [`Self::run`] on a thread of its own.
pub struct NetworkKeeper {
    derivation: Derivation,
    jobs: mpsc::Receiver<Job>,
    updates: Arc<watch::Sender<()>>,
    status: watch::Sender<NetworkStatus>,
    condition: watch::Sender<Condition>,
    heartbeat: Heartbeat,
    /// Whether it also updates the document while no client needs it.
    is_continuous: bool,
    timing: Timing,
    state: State,
    /// The update that has rounds left, if any.
    running: Option<RunningUpdate>,
    /// The jobs that wait for the next update.
    queued: Vec<Read>,
    /// The document in memory. It is loaded for the first job that reads it, and dropped when it is unused.
    loaded: Option<Loaded>,
    last_use: Instant,
}

enum State {
    /// No update has finished for the current ID.
    Building,
    Ready {
        /// Why clients do not get the newest changes yet, if that is so.
        held_back: Option<String>,
    },
    /// The last update or load failed. Jobs get this error.
    Failed(Unserved),
}

struct RunningUpdate {
    began: Instant,
    /// The log's length when it began.
    length: Position,
    /// The jobs that arrived before that.
    jobs: Vec<Read>,
    /// The time to wait before its next round.
    pause: Duration,
}

impl NetworkKeeper {
    /// Creates a keeper and the handle to its document.
    pub fn new(node: &Handle, store: impl NetworkStore) -> (Self, NetworkDocument) {
        let (sender, jobs) = mpsc::sync_channel(JOBS_MAX);
        let reason = "the node has just started".to_owned();
        let (stuck_sender, is_stuck) = watch::channel(false);
        let keeper = Self {
            derivation: Derivation::new(node.clone(), Box::new(store)),
            jobs,
            updates: Arc::new(watch::Sender::new(())),
            status: watch::Sender::new(NetworkStatus::new(NetworkState::Building, Some(reason))),
            condition: watch::Sender::default(),
            heartbeat: Heartbeat::start(stuck_sender),
            is_continuous: true,
            timing: Timing::new(),
            state: State::Building,
            running: None,
            queued: Vec::new(),
            loaded: None,
            last_use: Instant::now(),
        };
        let document = NetworkDocument::new(
            sender,
            Arc::clone(&keeper.updates),
            keeper.status.subscribe(),
            keeper.condition.clone(),
            is_stuck,
        );
        (keeper, document)
    }

    /// For tests and simulations: it reads the log only for clients.
    #[cfg(feature = "testing")]
    #[must_use]
    pub fn on_demand(self) -> Self {
        Self { is_continuous: false, ..self }
    }

    /// Blocks until [`NetworkDocument::stop`], or until the last [`NetworkDocument`] is dropped.
    pub fn run(mut self) {
        while self.receive_jobs() {
            self.heartbeat.beat();
            if self.running.is_none() && self.is_update_due() {
                self.begin_update();
            }
            if let Some(update) = self.running.take() {
                self.run_round(update);
            }
            self.answer_early();
            self.unload_if_unused();
        }
    }

    /// Waits for a job or for the next poll. Returns false when the thread must end.
    fn receive_jobs(&mut self) -> bool {
        let timeout = match &self.running {
            Some(update) => update.pause,
            None if self.queued.is_empty() => self.timing.poll_interval(self.has_clients()),
            None => Duration::ZERO,
        };
        let first = match self.jobs.recv_timeout(timeout) {
            Ok(job) => job,
            Err(RecvTimeoutError::Timeout) => return true,
            Err(RecvTimeoutError::Disconnected) => return false,
        };

        for job in std::iter::once(first).chain(self.jobs.try_iter().take(JOBS_MAX)) {
            match job {
                Job::Read(read) if self.queued.len() < JOBS_MAX => self.queued.push(read),
                // Its caller learns that the node is busy.
                Job::Read(_) => {}
                Job::Refresh => self.timing.note_watcher(),
                Job::Stop => return false,
            }
        }
        true
    }

    fn is_update_due(&mut self) -> bool {
        let is_ready = self.is_ready();
        if self.queued.iter().any(|job| job.needs_update || !is_ready) {
            return true;
        }

        let has_clients = self.has_clients();
        if !self.is_continuous && !has_clients {
            return false;
        }
        let Ok(length) = self.derivation.log_length() else { return false };
        match self.timing.poll(length, has_clients) {
            Due::No => false,
            Due::Yes => true,
            Due::OnlyForErasure => self.derivation.has_new_erasure(),
        }
    }

    fn begin_update(&mut self) {
        self.derivation.begin_update();
        self.running = Some(RunningUpdate {
            began: Instant::now(),
            length: self.derivation.log_length().unwrap_or_default(),
            jobs: std::mem::take(&mut self.queued),
            pause: Duration::ZERO,
        });
    }

    fn run_round(&mut self, mut update: RunningUpdate) {
        let step = catch_unwind(AssertUnwindSafe(|| self.derivation.run_round()))
            .unwrap_or_else(|_| Err(self.derivation.discard("internal error")));

        match step {
            Ok(RoundOutcome::Done { held_back }) => {
                return self.finish_update(update, State::Ready { held_back });
            }
            Err(reason) => return self.finish_update(update, State::Failed(reason)),
            Ok(RoundOutcome::Restarted) => self.set_state(State::Building),
            Ok(RoundOutcome::Advanced) => update.pause = Duration::ZERO,
            Ok(RoundOutcome::Blocked) => update.pause = BLOCKED_PAUSE,
        }

        // Publish the progress of a build. A ready document stays available during an update.
        if !self.is_ready() {
            self.set_state(State::Building);
        }
        self.running = Some(update);
    }

    fn finish_update(&mut self, update: RunningUpdate, state: State) {
        let needs_retry = match &state {
            State::Ready { held_back } => held_back.is_some(),
            // The other reasons end only with a new entry.
            State::Failed(reason) => matches!(reason, Unserved::Unavailable(_)),
            State::Building => true,
        };
        self.set_state(state);
        self.timing.note_update(Update {
            began: update.began,
            ended: Instant::now(),
            length: update.length,
            needs_retry,
        });

        for job in update.jobs {
            self.answer(job.work);
        }
    }

    /// Answers the jobs that need not wait for an update to end, or that have waited too long.
    fn answer_early(&mut self) {
        let is_ready = self.is_ready();
        // The ID is known after an update's first round, long before a build ends.
        let has_id = self.running.is_some() && self.derivation.document().is_some();
        let needs_only_id = |job: &mut Read| has_id && matches!(job.work, Work::Id(_));
        let accepts_current_state = |job: &mut Read| is_ready && !job.needs_update;

        let mut answerable = Vec::from_iter(self.queued.extract_if(.., accepts_current_state));
        let mut overdue = Vec::from_iter(self.queued.extract_if(.., |job| is_overdue(job)));
        if let Some(update) = &mut self.running {
            answerable.extend(update.jobs.extract_if(.., needs_only_id));
            answerable.extend(update.jobs.extract_if(.., accepts_current_state));
            overdue.extend(update.jobs.extract_if(.., |job| is_overdue(job)));
        }

        // During a rebuild, the ID is as current as the last round, so even later jobs need not wait for it.
        if !is_ready {
            answerable.extend(self.queued.extract_if(.., needs_only_id));
        }

        for job in answerable {
            self.answer(job.work);
        }
        for job in overdue {
            job.work.refuse(self.building());
        }
    }

    fn answer(&mut self, work: Work) {
        self.heartbeat.beat();
        if let State::Failed(reason) = &self.state {
            return work.refuse(reason.clone());
        }
        let document = self.derivation.identity().zip(self.derivation.document());
        let Some((identity, (_, release))) = document else {
            return work.refuse(self.building());
        };
        let release = release.clone();

        // The ID alone is not worth loading the document.
        let work = match work {
            Work::Id(reply) => return drop(reply.send(Ok(identity))),
            other => other,
        };
        if let Err(reason) = memory::require(self.cost(&work, &release)) {
            return work.refuse(reason);
        }
        let mut loaded = match self.take_loaded(&release) {
            Ok(loaded) => loaded,
            // Smaller reads, and the derivation, still work.
            Err(reason @ Unserved::OutOfMemory { .. }) => return work.refuse(reason),
            Err(reason) => {
                self.set_state(State::Failed(reason.clone()));
                // Forgetting the last update makes the next one due at once.
                self.timing = Timing::new();
                return work.refuse(reason);
            }
        };

        self.heartbeat.beat_before_work(&release);
        let run = || match work {
            Work::Id(reply) => drop(reply.send(Ok(identity))),
            Work::Save(reply) => {
                let saved =
                    SavedDocument { url: document::url(&identity.id), bytes: loaded.save() };
                let _ = reply.send(Ok(saved));
            }
            Work::Run(task) => {
                task(Ok(Served {
                    id: &identity.id,
                    automerge: &mut loaded.automerge,
                    amount: loaded.amount,
                }));
            }
        };
        // A panic may have left the document inconsistent, so the next job loads it again.
        if catch_unwind(AssertUnwindSafe(run)).is_ok() {
            self.loaded = Some(loaded);
        }
        self.last_use = Instant::now();
    }

    /// The further memory that the document takes for this work. A task checks the cost of its own steps.
    fn cost(&self, work: &Work, release: &Release) -> u64 {
        let amount = Amount::of(release);
        let held = self.loaded.as_ref().map_or(0, |loaded| loaded.amount.cost_to_hold());
        let growth = amount.cost_to_hold().saturating_sub(held);

        let is_saved = self.loaded.as_ref().is_some_and(|loaded| loaded.has_saved(release));
        match work {
            Work::Save(_) if !is_saved => growth + amount.cost_to_save(),
            _ => growth,
        }
    }

    /// Takes the document from `self.loaded`, or loads it, with all released changes. Damage destroys the stored ones.
    fn take_loaded(&mut self, release: &Release) -> Result<Loaded, Unserved> {
        let mut loaded = self.loaded.take().unwrap_or_default();
        let load = || loaded.advance(&mut self.derivation.rows, release, &self.heartbeat);

        match catch_unwind(AssertUnwindSafe(load)) {
            Ok(Ok(())) => Ok(loaded),
            Ok(Err(LoadError::Refused(reason))) => Err(reason),
            Ok(Err(LoadError::Rows(error))) => Err(self.derivation.recover(error)),
            Err(_) => Err(self.derivation.discard("internal error")),
        }
    }

    fn unload_if_unused(&mut self) {
        if self.has_clients() {
            self.last_use = Instant::now();
        }
        if self.last_use.elapsed() >= LOADED_TIME {
            self.loaded = None;
        }
    }

    /// Publishes a state, and tells the clients if it concerns them.
    fn set_state(&mut self, state: State) {
        self.state = state;
        if !self.is_ready() {
            self.loaded = None;
        }

        self.publish_condition();
        let new = self.describe();
        let old = self.status.send_replace(new.clone());
        if old.document != new.document || old.heads != new.heads {
            self.updates.send_replace(());
        }

        // An update also fails when the node stops.
        if let State::Failed(Unserved::Unavailable(error)) = &self.state
            && old.reason != new.reason
            && self.derivation.has_engine()
        {
            tracing::warn!(%error, "cannot update the network's Automerge document; retrying");
        }
    }

    fn publish_condition(&self) {
        self.condition.send_modify(|condition| {
            condition.rebuilds = self.derivation.rebuilds;
            condition.size = self.derivation.size().unwrap_or(condition.size);
            match &self.state {
                State::Failed(Unserved::Unavailable(error)) => {
                    condition.failure = Some(error.to_string());
                }
                // A retry has yet to show that the failure is over.
                State::Building => {}
                State::Ready { .. } | State::Failed(_) => condition.failure = None,
            }
        });
    }

    fn describe(&self) -> NetworkStatus {
        let mut status = match &self.state {
            State::Ready { held_back: None } => NetworkStatus::new(NetworkState::Current, None),
            State::Ready { held_back } => {
                NetworkStatus::new(NetworkState::HeldBack, held_back.clone())
            }
            State::Building => {
                let done = self.derivation.position();
                let progress = format!("{done} of {} entries are done", self.derivation.target());
                NetworkStatus::new(NetworkState::Building, Some(progress))
            }
            State::Failed(reason) => {
                return NetworkStatus::new(NetworkState::Unavailable, Some(reason.to_string()));
            }
        };

        status.entries = self.derivation.position().into();
        if let Some((id, release)) = self.derivation.document() {
            status.document = Some(document::url(id));
            if status.state != NetworkState::Building {
                status.heads = release.heads.iter().map(hex::encode).collect();
            }
        }
        status
    }

    /// The error that reports the progress of an unfinished update.
    fn building(&self) -> Unserved {
        Unserved::Building {
            done: self.derivation.position().into(),
            total: self.derivation.target().into(),
        }
    }

    fn is_ready(&self) -> bool {
        matches!(self.state, State::Ready { .. })
    }

    fn has_clients(&self) -> bool {
        self.updates.receiver_count() > 0
    }
}

fn is_overdue(job: &Read) -> bool {
    job.queued.elapsed() >= JOB_WAIT_MAX
}
