//! The engine: the thread that owns the core and writes to the database.
//!
//! Each step passes the pending requests, network events and deadlines to the core, commits the result, and then runs its
//! effects. Inputs that arrive during a commit share the next step. *Queries*, the requests that only read, are set aside for
//! a step of their own.
//!
//! If a step fails, as on a full disk, the engine reloads the core from the database, and answers only queries until the disk
//! takes writes again. See [`Engine::recover`].

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fasti_api::internal::QueuedCall;
use fasti_api::services::Health as _;
use fasti_base::error::CommandError;
use fasti_base::ids::{OfficeId, TicketId};
use fasti_base::time::{Instant, Now};
use fasti_core::{Core, Input, RequestId};
use fasti_delivery::Report;
use fasti_model::command::{Call, Reply};
use fasti_net as net;
use fasti_store::{CommitError, Store};
use tokio::sync::{mpsc, oneshot};

use super::effects::{Callers, EffectRunner};
use super::entry_log::{self, EntryLog};
use super::joins;
use super::requests::Requests;
use super::services::NodeServices;
use super::transfers::{Transfers, is_transfer};
use crate::folder::host;

/// The most inputs that share a step. This bounds how long the first of them waits for its response.
const INPUTS_PER_STEP: usize = 2048;

/// How long *evidence*, the results of deliveries and offices' receipts, waits for another input whose commit it can share. No
/// caller waits for evidence. See [`Core::may_delay_step`].
const EVIDENCE_DELAY: Duration = Duration::from_millis(50);

/// The pause between attempts to reopen a failed store, and then before network input resumes. If the disk is still full,
/// that input fails the next commit at once, so without the pause, readers would never find the store open.
const REOPEN_PAUSE: Duration = Duration::from_secs(1);

/// After a failed commit, writes resume once the disk has this much room beyond twice the commit's size.
const RESUME_HEADROOM: usize = 1 << 20;

/// Time for the core.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock(std::time::Instant);

impl Clock {
    pub(crate) fn start() -> Self {
        Self(std::time::Instant::now())
    }

    pub(crate) fn now(self) -> Now {
        let monotonic = Instant(self.0.elapsed().as_micros() as u64);
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Now { monotonic, wall: wall.as_millis() as i64 }
    }

    /// Converts the core's time to Tokio's.
    fn at(self, instant: Instant) -> tokio::time::Instant {
        tokio::time::Instant::from_std(self.0 + Duration::from_micros(instant.0))
    }
}

/// Opens the store and the core again, from what is on the disk.
pub(crate) type Reopen = Box<dyn FnMut(Now) -> anyhow::Result<Core> + Send>;

/// The engine's inputs and outputs, and the clock and the disk.
pub(crate) struct Io {
    pub(crate) clock: Clock,
    pub(crate) dir: PathBuf,
    pub(crate) store: Arc<Store>,
    pub(crate) services: Arc<NodeServices>,
    pub(crate) runtime: tokio::runtime::Handle,
    pub(crate) requests: Requests,
    pub(crate) events: mpsc::Receiver<net::Event>,
    /// The connectors' imports and delivery results. There are never more results than attempts in flight.
    pub(crate) reports: mpsc::UnboundedReceiver<Report>,
    pub(crate) effects: EffectRunner,
    pub(crate) transfers: Transfers,
    /// For answering newcomers.
    pub(crate) handle: fasti_api::Client,
    pub(crate) reopen: Reopen,
}

pub(crate) struct Engine {
    io: Io,
    core: Core,
    callers: Callers,
    /// The queries in the current step, which can still be answered if its commit fails.
    queries: Vec<(RequestId, Call)>,
    last_request: RequestId,
    /// False once the network's events have ended.
    is_running: bool,
    /// Rotates the queue that [`Self::try_next`] tries first.
    queue_rotation: usize,
    /// The connected peers and this node's addresses, which a reopened core must be told again.
    linked: BTreeSet<OfficeId>,
    addresses: Vec<String>,
    /// After a disk failure, the engine takes no network input until this time.
    quiet_until: Option<tokio::time::Instant>,
    /// The latest time for the next step, if the core holds evidence that is not committed.
    evidence_due: Option<tokio::time::Instant>,
}

/// Why a step failed.
#[derive(Debug, thiserror::Error)]
enum Failure {
    /// `bytes` is the size of the step's writes.
    #[error("{message}")]
    Commit { message: String, bytes: usize },
    #[error("internal error; please report this")]
    Panic,
}

/// The state of a recovery from a failed step.
struct Outage<'a> {
    failure: &'a Failure,
    /// The failure's message, which refused callers get.
    error: String,
    /// Whether the core matches the disk, so that it can answer queries.
    is_core_loaded: bool,
}

/// The reason that the engine stops waiting.
#[allow(clippy::large_enum_variant, reason = "only one exists at a time, on the stack")]
enum Wakeup {
    Request(QueuedCall),
    Event(net::Event),
    Report(Report),
    /// A deadline of the core, or of the engine, has come.
    Due,
    Stop,
}

/// Whether the inputs that the core just took get their step now.
#[derive(PartialEq)]
enum Timing {
    Now,
    /// They share a later step.
    Later,
}

impl Engine {
    pub(crate) fn new(io: Io, core: Core) -> Self {
        Self {
            io,
            core,
            callers: Callers::new(),
            queries: Vec::new(),
            last_request: 0,
            is_running: true,
            queue_rotation: 0,
            linked: BTreeSet::new(),
            addresses: Vec::new(),
            quiet_until: None,
            evidence_due: None,
        }
    }

    /// Runs until the network's events end, which is how the node stops.
    pub(crate) fn run(mut self) {
        let runtime = self.io.runtime.clone();
        while self.is_running {
            let mut first = self.try_next();
            if first.is_none() && !self.io.requests.has_queries() {
                let due = self.io.clock.at(self.core.next_due().0);
                let due = self.evidence_due.map_or(due, |evidence| evidence.min(due));
                first = Some(runtime.block_on(self.next(due)));
            }
            let result = self.run_round(first);

            // This makes a starting node ready. Before its first step, the network would refuse every ticket.
            self.io.services.addresses.set_own(&self.addresses);
            if let Err(error) = result
                && !self.recover(&error)
            {
                return;
            }
        }
    }

    /// Runs a step for `first` and the inputs that wait behind it, and then one for the queries that were set aside.
    fn run_round(&mut self, first: Option<Wakeup>) -> Result<(), Failure> {
        let mut inputs = 1;
        if let Some(first) = first {
            self.guarded_step(|engine| {
                inputs = engine.take_all(first);
                if engine.is_running && engine.delays_step() { Timing::Later } else { Timing::Now }
            })?;
        }
        if !self.io.requests.has_queries() {
            return Ok(());
        }

        // Queries get their own step, so they delay no commit. One for each input keeps them moving under any load.
        let limit = if self.is_running { inputs } else { usize::MAX };
        let result = self.guarded_step(|engine| {
            engine.take_queries(limit);
            Timing::Now
        });
        // Otherwise a stream of queries keeps the processor from the thread that receives the next write.
        if self.io.requests.has_queries() {
            std::thread::yield_now();
        }
        result
    }

    /// Takes inputs and runs one step. A step that fails or panics has revealed nothing that is not on disk, so the core can be
    /// reopened from there. A bad input therefore affects only the callers in the same step.
    fn guarded_step(
        &mut self,
        take_inputs: impl FnOnce(&mut Self) -> Timing,
    ) -> Result<(), Failure> {
        let work = || {
            self.io.services.monitor.background.check_files();
            if take_inputs(self) == Timing::Later {
                return Ok(());
            }
            self.io.services.faults.panic_if_requested();
            self.step()
        };
        catch_unwind(AssertUnwindSafe(work)).unwrap_or(Err(Failure::Panic))
    }

    /// Whether the core has taken only evidence, which may wait. The first delay starts the [`EVIDENCE_DELAY`].
    fn delays_step(&mut self) -> bool {
        let now = tokio::time::Instant::now();
        self.core.may_delay_step(self.io.clock.now())
            && !self.core.is_step_full()
            && now < *self.evidence_due.get_or_insert(now + EVIDENCE_DELAY)
    }

    /// Takes an input and those that wait behind it, except queries. Returns their number.
    fn take_all(&mut self, first: Wakeup) -> usize {
        self.take(first);
        let mut inputs = 1;
        while self.is_running
            && inputs < INPUTS_PER_STEP
            && !self.core.is_step_full()
            && let Some(wakeup) = self.try_next()
        {
            self.take(wakeup);
            inputs += 1;
        }
        inputs
    }

    fn take_queries(&mut self, limit: usize) {
        for _ in 0..limit {
            let Some(QueuedCall { call, reply, .. }) = self.io.requests.pop_query() else {
                return;
            };
            self.ask(call, reply);
        }
    }

    /// Waits for the next input, at most until `due`.
    async fn next(&mut self, due: tokio::time::Instant) -> Wakeup {
        let quiet = self.is_quiet();
        // The quiet period also delays ticks, because they make the core write.
        let due = self.quiet_until.unwrap_or(due);
        let Io { events, requests, reports, .. } = &mut self.io;
        tokio::select! {
            event = events.recv(), if !quiet => event.map_or(Wakeup::Stop, Wakeup::Event),
            Some(request) = requests.recv() => Wakeup::Request(request),
            Some(report) = reports.recv() => Wakeup::Report(report),
            () = tokio::time::sleep_until(due) => Wakeup::Due,
        }
    }

    /// Whether network input is still paused after a recovery.
    fn is_quiet(&mut self) -> bool {
        self.quiet_until = self.quiet_until.filter(|until| *until > tokio::time::Instant::now());
        self.quiet_until.is_some()
    }

    /// The next waiting input. The queues take turns, so that none starves. Queries are set aside.
    fn try_next(&mut self) -> Option<Wakeup> {
        let quiet = self.is_quiet();
        let Io { events, requests, reports, .. } = &mut self.io;
        self.queue_rotation += 1;
        (0..3).find_map(|offset| match (self.queue_rotation + offset) % 3 {
            0 if quiet => None,
            0 => events.try_recv().ok().map(Wakeup::Event),
            1 => requests.try_recv_write().map(Wakeup::Request),
            _ => reports.try_recv().ok().map(Wakeup::Report),
        })
    }

    /// Passes an input to the core, or to the service that it is for.
    fn take(&mut self, wakeup: Wakeup) {
        match wakeup {
            Wakeup::Request(QueuedCall { call, reply, .. }) => self.ask(call, reply),
            Wakeup::Event(net::Event::Frame { peer, bytes, .. }) if is_transfer(&bytes) => {
                self.io.transfers.receive(peer, &bytes);
            }
            Wakeup::Event(net::Event::Frame { peer, lane, bytes, room }) => {
                tracing::trace!(%peer, ?lane, bytes = bytes.len(), "frame");
                self.input(Input::Received(OfficeId(peer.0), bytes));
                // The frame counts against the network's limit on queued input until the core has taken it.
                drop(room);
            }
            Wakeup::Event(event) => {
                if let Some(input) = self.handle_event(event) {
                    self.input(input);
                }
            }
            Wakeup::Report(Report::Tried(tried)) => {
                self.io.effects.systems.tried(&tried, std::time::Instant::now());
                self.io.effects.entries.tried(&tried);
                self.input(Input::Tried(tried));
            }
            Wakeup::Report(Report::Read(edit, reply)) => self.ask(Call::new(edit), reply),
            Wakeup::Report(Report::Observed(copy, reply)) => self.ask(Call::new(*copy), reply),
            Wakeup::Report(Report::Synced(token, reply)) => self.ask(Call::new(token), reply),
            Wakeup::Report(Report::Rotated(token, reply)) => self.ask(Call::new(token), reply),
            Wakeup::Report(Report::Mailing(receipt, reply)) => self.ask(Call::new(receipt), reply),
            Wakeup::Report(Report::Replied(query, reply)) => self.ask(Call::new(query), reply),
            Wakeup::Due => self.input(Input::Tick),
            Wakeup::Stop => self.is_running = false,
        }
    }

    fn ask(&mut self, call: Call, caller: oneshot::Sender<Reply>) {
        if !call.is_query() && self.io.services.monitor.background.is_deleted() {
            let _ = caller.send(storage_error(&CommitError::Deleted.to_string()));
            return;
        }

        self.last_request += 1;
        let request = self.last_request;
        self.callers.insert(request, caller);
        if call.is_query() {
            self.queries.push((request, call.clone()));
        }
        self.input(Input::Call(request, call));
    }

    /// Gives the core an input, and logs the entries that it adds.
    fn input(&mut self, input: Input) {
        let peer = if let Input::Received(peer, _) = &input { Some(*peer) } else { None };
        let first_new = entry_log::is_enabled().then(|| self.core.entries());
        self.core.handle(self.io.clock.now(), input);
        if let Some(first) = first_new {
            self.io.effects.entries.added(&self.core, first, peer);
        }
    }

    /// Logs a change in whether members accept this office, and records it for readiness checks.
    fn note_membership(&mut self) {
        let why_not = self.core.not_admitted();
        match (self.io.services.monitor.not_admitted(), &why_not) {
            (before, now) if before == *now => return,
            (None, Some(why)) => tracing::error!("{why}"),
            (Some(_), None) => tracing::info!("members accept this office again"),
            _ => {}
        }
        self.io.services.monitor.set_not_admitted(why_not);
    }

    /// Handles a network event, and returns the core's input for it, if there is one.
    fn handle_event(&mut self, event: net::Event) -> Option<Input> {
        match event {
            net::Event::Listening { addresses } => {
                self.addresses = addresses.iter().map(ToString::to_string).collect();
                Some(Input::Listening(self.addresses.clone()))
            }
            net::Event::Connected { peer, address, dialled } => {
                let peer = OfficeId(peer.0);
                let office = self.core.called(&peer);
                tracing::info!(office, %address, "link up");
                self.linked.insert(peer);
                self.io.services.addresses.connected(peer, dialled.then_some(address));
                self.io.transfers.note_link(net::Key(peer.0));
                Some(Input::Connected(peer))
            }
            net::Event::Disconnected { peer, reason } => {
                let peer = OfficeId(peer.0);
                tracing::info!(office = self.core.called(&peer), %reason, "link down");
                self.linked.remove(&peer);
                self.io.services.addresses.disconnected(&peer);
                Some(Input::Disconnected(peer))
            }
            net::Event::Unrecognized { peer, address } => {
                self.io.effects.introducer.request(peer, address);
                None
            }
            // An introduction uses the join protocol, with a well-known key in place of a ticket's.
            net::Event::Join { ticket, request, reply }
                if ticket == self.io.effects.introducer.key() =>
            {
                self.io.effects.introducer.respond(request, reply);
                None
            }
            // A frame gets here only during recovery, and is dropped. A refusal alone may only mean that the peer is outdated.
            net::Event::Frame { .. } | net::Event::Refused { .. } => None,
            net::Event::Congested { peer } => {
                let peer = OfficeId(peer.0);
                tracing::debug!(office = self.core.called(&peer), "pushes were dropped");
                Some(Input::Congested(peer))
            }
            net::Event::Join { ticket, request, reply } => {
                self.answer_join(ticket, request, reply);
                None
            }
            net::Event::Discovered { peer, addresses } => {
                tracing::debug!(%peer, ?addresses, "discovered");
                None
            }
        }
    }

    /// Answers in a task, because admitting an office takes several requests to this engine.
    fn answer_join(&self, ticket: net::Key, request: Vec<u8>, reply: oneshot::Sender<Vec<u8>>) {
        let handle = self.io.handle.clone();
        self.io.runtime.spawn(joins::answer(handle, TicketId(ticket.0), request, reply));
    }

    /// Commits the results of the inputs so far, and then runs their effects.
    fn step(&mut self) -> Result<(), Failure> {
        let Io { clock, store, services, effects: runner, .. } = &mut self.io;
        self.evidence_due = None;

        let mut bytes = 0;
        let persisted = self.core.step(clock.now()).persist(|writes| {
            let started = std::time::Instant::now();
            store.commit(writes).inspect_err(|_| {
                bytes = writes.iter().filter_map(|write| write.value.as_ref()).map(Vec::len).sum();
            })?;
            services.monitor.record_commit(started.elapsed());
            Ok(())
        });

        let failure = |error: CommitError| Failure::Commit {
            message: format!("{:#}", anyhow::Error::from(error)),
            bytes,
        };
        // Reads fail after a flush has failed, and only its error has the cause.
        let effects = persisted.map_err(|error| match store.failure() {
            None | Some(CommitError::NotReopened) => failure(error),
            Some(cause) => failure(cause),
        })?;

        services.monitor.set_entries(self.core.entries());
        services
            .monitor
            .set_write_blocker(self.core.write_blocker().map(|error| error.to_string()));

        // Other threads save users and feeds, and flush the journal. A step without writes does not notice their failure.
        let error = store.failure();
        runner.run(&self.core, effects, &mut self.callers);
        self.queries.clear();
        self.note_membership();
        error.map_or(Ok(()), |error| Err(failure(error)))
    }

    /// Recovers from a failed step, which left the core ahead of the disk. Returns false if it is time to stop.
    ///
    /// The core is reloaded from the disk. Until the disk takes writes again, it gets no input and only answers queries,
    /// so it has nothing to commit. Frames and delivery results are dropped; anti-entropy and retries make up for them.
    fn recover(&mut self, failure: &Failure) -> bool {
        let error = failure.to_string();
        tracing::error!(
            error,
            "a database transaction failed; no acknowledged write is lost; retrying"
        );
        self.io.services.monitor.record_failure(&error);
        self.io.effects.entries = EntryLog::default();

        let mut outage = Outage { failure, error, is_core_loaded: self.reload() };
        self.answer_failed_step(&mut outage);
        if !self.serve_queries_until_writable(&mut outage) {
            return false;
        }

        // The reloaded core knows nothing about the network.
        self.input(Input::Listening(self.addresses.clone()));
        for peer in self.linked.clone() {
            self.input(Input::Connected(peer));
        }
        self.io.services.monitor.record_recovery();
        tracing::warn!("the node has recovered");
        self.quiet_until = Some(tokio::time::Instant::now() + REOPEN_PAUSE);
        true
    }

    /// Answers the failed step's queries from the reloaded core, and gives its other callers the error.
    fn answer_failed_step(&mut self, outage: &mut Outage<'_>) {
        let mut queries = std::mem::take(&mut self.queries);
        if matches!(outage.failure, Failure::Panic) {
            // One of them may have caused it.
            queries.clear();
        }
        for (request, call) in queries {
            if let Some(caller) = self.callers.remove(&request) {
                let _ = caller.send(self.answer_read_only(outage, call));
            }
        }
        for (_, caller) in std::mem::take(&mut self.callers) {
            let _ = caller.send(storage_error(&outage.error));
        }
    }

    /// Blocks until the core is loaded and the disk has room. Returns false if the node stops first.
    fn serve_queries_until_writable(&mut self, outage: &mut Outage<'_>) -> bool {
        let runtime = self.io.runtime.clone();
        self.quiet_until = None;
        let mut retry = tokio::time::Instant::now() + REOPEN_PAUSE;
        let mut can_resume = outage.is_core_loaded && self.has_room(outage.failure);
        while !can_resume {
            match runtime.block_on(self.next(retry)) {
                Wakeup::Request(QueuedCall { call, reply, .. }) => {
                    let _ = reply.send(self.answer_read_only(outage, call));
                }
                Wakeup::Report(_) => {}
                Wakeup::Event(event) => {
                    // This keeps the links and addresses current. The core's input is dropped.
                    self.handle_event(event);
                    self.io.services.addresses.set_own(&self.addresses);
                }
                Wakeup::Stop => return false,
                Wakeup::Due => {
                    if !outage.is_core_loaded || self.io.store.has_failed() {
                        outage.is_core_loaded = self.reload();
                    }
                    can_resume = outage.is_core_loaded && self.has_room(outage.failure);
                    retry = tokio::time::Instant::now() + REOPEN_PAUSE;
                }
            }
        }
        true
    }

    /// Reopens the store and the core. Returns whether that worked.
    fn reload(&mut self) -> bool {
        match (self.io.reopen)(self.io.clock.now()) {
            Ok(core) => {
                self.core = core;
                true
            }
            Err(error) => {
                tracing::error!(error = format!("{error:#}"), "cannot reopen the database yet");
                false
            }
        }
    }

    /// Tests the disk with a scratch file, because a failed commit would close the database for readers again.
    fn has_room(&self, failure: &Failure) -> bool {
        let Failure::Commit { bytes, .. } = failure else { return true };
        host::probe_space(&self.io.dir, RESUME_HEADROOM + 2 * bytes).is_ok()
    }

    /// Answers a query, and refuses any other command with the outage's error.
    fn answer_read_only(&mut self, outage: &mut Outage<'_>, call: Call) -> Reply {
        let error = &outage.error;
        if !outage.is_core_loaded {
            return storage_error(error);
        }

        let query = || self.core.query(self.io.clock.now(), call);
        match catch_unwind(AssertUnwindSafe(query)) {
            Ok(response) => response.unwrap_or_else(|| storage_error(error)),
            Err(_panic) => {
                outage.is_core_loaded = false;
                storage_error(error)
            }
        }
    }
}

fn storage_error(message: &str) -> Reply {
    Err(CommandError::Storage(message.to_owned()))
}
