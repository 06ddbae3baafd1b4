//! The state machine of a Fasti node: inputs in, steps out.
//!
//! It owns [`Core`], which joins the log, the calendars, the outbox and gossip, and passes each request to its handler.
//! Production drives it over libp2p and redb, and the simulator drives a thousand under one seed. Such a *driver* repeats this:
//!
//! 1. Pass in one or more *inputs*, such as a request or a peer's frame, with [`Core::handle`]. Stop at [`Core::is_step_full`].
//! 2. Take a [`Step`] with [`Core::step`]. It has the rows to write, and the effects: replies, frames and deliveries.
//! 3. Commit the rows in one transaction with [`Step::persist`], which then returns the effects.
//! 4. Wait for the next input, or pass in [`Input::Tick`] at [`Core::next_due`].
//!
//! Inputs that arrive while the disk is busy share the next step, which makes it a group commit. The core's warnings for operators
//! are called *alarms*.
//!
//! # Invariants
//! - The same inputs in the same order give the same steps, to the byte. Time, randomness and identity are arguments. Neither
//!   this crate nor the six below it has async code, a clock, a socket, a file or a thread.
//! - No effect leaves a step before its rows are durable.
//!
//! # Crates
//! Each uses only those in later rows.
//!
//! | Crates | Content |
//! |---|---|
//! | [`fasti_write`], [`fasti_outbox`], [`fasti_reports`] | Command handlers; pending deliveries; reports and proofs |
//! | [`fasti_query`] | Views, lists and snapshot reads |
//! | [`fasti_state`] | The state that entries produce, and the rules that read it |
//! | [`fasti_model`] | Requests and responses |
//!
//! # Modules
//! This file has the path of an input and of a step.
//!
//! | Job | Modules |
//! |---|---|
//! | Start and drive a core | `config`, `opening`, `step`, `intake`, `deadlines`, `inspection` |
//! | Run a request | `dispatch`, `idempotency`, `write_gate`, `loops`, `publishing` |
//! | Write without a request | `own_entries`, `receipt_queue`, `revocations`, `activation`, `upkeep`, `following` |
//! | Serve systems and operators | `deliveries`, `audit_queue` |
//! | Talk to peers | `topology`, `introductions`, `disputes`, `announcer`, `polls`, `ack_keeper`, `directory`, `office_zones` |
//! | Recover | `recovery`, [`repair`] |

mod ack_keeper;
mod activation;
mod announcer;
mod audit_queue;
mod config;
mod deadlines;
mod deliveries;
mod directory;
mod dispatch;
mod disputes;
mod following;
mod idempotency;
mod inspection;
mod intake;
mod introductions;
mod loops;
mod office_zones;
mod opening;
mod own_entries;
mod polls;
mod publishing;
mod receipt_queue;
mod recovery;
pub mod repair;
mod revocations;
mod step;
mod topology;
mod upkeep;
mod write_gate;

use fasti_base::disk::{DiskError, Pages, Table, Write};
use fasti_base::ids::OfficeId;
use fasti_base::time::{Instant, Now, Rng};
use fasti_model::Appended;
pub use fasti_model::command;
use fasti_model::command::{Call, Reply};
use fasti_model::systems::Tried;
use fasti_outbox::Outbox;
use fasti_outbox::recent::RecentPolicies;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::RECEIPT;
use fasti_state::derive::{self, preview};
use fasti_state::{CalendarState, State};
use fasti_write::transaction::Notes;

use self::ack_keeper::AckKeeper;
use self::activation::Activation;
use self::announcer::Announcer;
use self::audit_queue::AuditQueue;
pub use self::config::Config;
use self::directory::DirectorySync;
use self::dispatch::Dispatcher;
use self::intake::Intake;
use self::loops::Loops;
use self::office_zones::OfficeZones;
use self::receipt_queue::ReceiptQueue;
use self::recovery::Recovery;
use self::revocations::RevocationLog;
pub use self::step::{Effect, RequestId, Step};
use self::topology::Topology;
use self::upkeep::Upkeep;
use self::write_gate::WriteGate;

/// What can happen to a node.
#[derive(Clone, Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "an input is moved once, and boxing would allocate for each request"
)]
pub enum Input {
    /// A request. Its response is an [`Effect::Reply`] with the same ID.
    Call(RequestId, Call),
    /// A peer connected.
    Connected(OfficeId),
    /// A peer disconnected.
    Disconnected(OfficeId),
    /// A frame arrived from a peer.
    Received(OfficeId, Vec<u8>),
    /// Pushed frames for this peer were dropped.
    Congested(OfficeId),
    /// All addresses at which this node can now be reached.
    Listening(Vec<String>),
    /// The result of a delivery attempt.
    Tried(Tried),
    /// A deadline may have passed; see [`Core::next_due`].
    Tick,
}

/// Why a node's stored data cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// A read failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The rows are inconsistent.
    #[error("the stored log is damaged: {0}; run `fasti repair`, or restore a backup")]
    Damaged(String),
}

/// One node's state. See the crate's documentation for how to drive it.
pub struct Core {
    /// The entries of all offices, and the membership that follows from them.
    log: Replica,
    /// The events, policies and bookings that the entries produce.
    calendars: CalendarState,
    /// The exchange of entries and notices with peers.
    gossip: Gossip,
    /// The pending deliveries to external systems.
    outbox: Outbox,
    /// A cache of the policies that changed last.
    recent: RecentPolicies,
    /// The node's own rows: notices, idempotency keys, and facts for readers.
    pages: Pages,
    rng: Rng,

    /// Delays the first write until the node knows which log to append to.
    gate: WriteGate,
    /// Whether the node was restored, and has yet to catch up with its peers.
    recovery: Recovery,
    /// Keeps a restore from bringing back revoked access.
    revocations: RevocationLog,
    /// Background writes, such as retention.
    upkeep: Upkeep,
    /// Raises the feature level once all members support a newer one.
    activation: Activation,
    /// The peers to admit and to connect to.
    topology: Topology,
    /// Reports the node's own condition.
    announcer: Announcer,
    /// The receipts that this office has yet to write.
    receipts: ReceiptQueue,
    /// Keeps other evidence for the offices that write no receipts.
    ack_keeper: AckKeeper,
    /// The audit records that a crash must not lose.
    audit: AuditQueue,
    /// Exchanges users' addresses with other offices.
    directory: DirectorySync,
    /// Tracks the offices' time zones.
    zones: OfficeZones,
    /// Detects systems that keep publishing the same changes.
    loops: Loops,

    /// The requests to write that wait for `gate` to open, in order of arrival.
    parked: Vec<(RequestId, Call)>,
    /// The responses that the next step releases.
    responses: Vec<(RequestId, Reply)>,
    /// The alarms and audit records that the next step releases.
    notes: Notes,
    /// The size of the inputs since the last step.
    intake: Intake,
    /// Whether any input since the last step was more than evidence. See [`Self::may_delay_step`].
    has_urgent_input: bool,
    /// The value of `Gossip::news_version` at the last step. `None` before the first.
    last_news_version: Option<u64>,
    /// See [`Config::name`].
    configured_name: String,
    /// When to delete expired idempotency keys.
    key_expiry_due: Instant,
}

impl Core {
    /// Takes an input. Its results are in the next step, which several inputs may share.
    pub fn handle(&mut self, now: Now, input: Input) {
        let first_new = self.begin_input(now);
        let urgency = Urgency::of(&input);

        let Self { log, gossip, .. } = self;
        match input {
            Input::Call(request, call) => self.accept(now, request, call),
            Input::Connected(peer) => {
                self.topology.introductions.connected();
                gossip.connected(log, now, peer);
            }
            Input::Disconnected(peer) => gossip.disconnected(log, now, peer),
            Input::Received(peer, frame) => self.receive(now, peer, &frame),
            Input::Congested(peer) => gossip.congested(log, peer),
            Input::Listening(addresses) => gossip.listening(log, now, addresses),
            Input::Tried(tried) => self.outbox.tried(now, tried),
            Input::Tick => {}
        }

        self.run_due_work(now);
        self.note_urgency(first_new, urgency);
        self.intake.entries += self.log.graph().len().saturating_sub(first_new);
    }

    /// Whether the driver must take a step before it passes in another input. That bounds a step's time and memory.
    pub fn is_step_full(&self) -> bool {
        let rows = self.log.graph().unstored() + self.all_pages().map(Pages::len).sum::<usize>();
        self.intake.fills_step(rows)
    }

    /// Whether the next step can wait briefly for further inputs. That is so if the inputs since the last step were only
    /// evidence, which are the results of deliveries and offices' receipts, and no reply, frame or delivery waits.
    pub fn may_delay_step(&self, now: Now) -> bool {
        !self.has_urgent_input
            && self.responses.is_empty()
            && !self.gossip.has_effects()
            && now.monotonic < self.next_due().0
    }

    /// The writes and effects of all inputs since the last step.
    pub fn step(&mut self, now: Now) -> Step {
        self.has_urgent_input = false;
        self.intake = Intake::default();
        self.calendars.set_time(self.log.graph(), now.wall);

        // Sign the new entries, update what readers see, and send the entries to peers.
        let records = &mut self.recent.records;
        let finished = derive::finish_step(&mut self.log, &mut self.calendars, records);
        derive::sign_offs::update(&self.log, &mut self.calendars, records, now.wall);
        self.collect_alarms();
        self.notes.alarms.extend(finished.alarms);
        self.gossip.publish(finished.runs);

        self.end_catch_up_if_done(now);
        self.report_to_peers(now, &finished.appended);
        let frames = self.gossip.take_effects();

        let mut effects = Vec::new();
        self.deliver(now, finished.appended, &finished.redisplayed, finished.copies, &mut effects);
        self.collect_evidence(now);
        self.recent.drop_outdated(State::new(&self.log, &self.calendars));
        self.update_connections(now, &mut effects);
        effects.extend(self.notes.alarms.drain(..).map(Effect::Alarm));

        // Update the node's own rows.
        self.expire_idempotency_keys(now);
        let new_records = std::mem::take(&mut self.notes.audit_records);
        let audit_records = self.audit.step(&mut self.pages, new_records, now.wall);
        self.announcer.store_write_access(&self.log, &mut self.pages);
        self.save_gossip(now);

        // Audit records come first, so that each is on disk before its response is sent.
        let responses = self.responses.drain(..);
        let mut ordered: Vec<Effect> = audit_records.into_iter().map(Effect::Audit).collect();
        ordered.extend(frames.into_iter().map(Effect::send));
        ordered.extend(responses.map(|(id, reply)| Effect::Reply(id, reply)));
        ordered.extend(effects);
        Step { writes: self.take_writes(), effects: ordered }
    }

    /// Answers a [query](Call::is_query) without a step, for a node that cannot commit. `None` for other calls.
    ///
    /// Call this only between a step and the next input. Otherwise the answer may show data that is not durable.
    pub fn query(&mut self, now: Now, call: Call) -> Option<Reply> {
        call.is_query().then(|| self.dispatcher(now).execute(call))
    }

    /// Advances the components' clocks. Returns the position of the next entry.
    fn begin_input(&mut self, now: Now) -> Index {
        let Self { log, calendars, gossip, gate, .. } = self;
        gate.start(now.monotonic);
        gossip.turn(log, now);
        calendars.set_time(log.graph(), now.wall);
        log.graph().len()
    }

    /// Runs a request, or parks a write for [`Self::run_due_work`].
    fn accept(&mut self, now: Now, request: RequestId, call: Call) {
        if call.writes() {
            self.parked.push((request, call));
        } else {
            self.execute(now, request, call);
        }
    }

    fn state(&self) -> State<'_> {
        State::new(&self.log, &self.calendars)
    }

    /// Handles a peer's frame. A joining node may get a preview of events in it, which it shows until it has their entries.
    fn receive(&mut self, now: Now, peer: OfficeId, frame: &[u8]) {
        self.intake.frame_bytes += frame.len();

        let Self { log, calendars, gossip, .. } = self;
        match Message::decode(frame) {
            Ok(message) => {
                if let Some(events) = gossip.received(log, calendars, now, peer, message) {
                    preview::show(calendars, events);
                }
            }
            Err(error) => {
                let problem = format!("a frame from {} was ignored: {error}", log.label(&peer));
                gossip.complain(peer, &problem);
            }
        }
    }

    /// Runs the work that any input may have made due: timers, parked writes, merges and the node's own entries.
    fn run_due_work(&mut self, now: Now) {
        self.gossip.tick(&mut self.log, now);
        self.zones.update(&self.log, &self.gossip, self.calendars.directory_mut());
        self.directory.update(&self.log, &mut self.calendars, &mut self.gossip, now);
        self.collect_alarms();

        if !self.parked.is_empty() && self.gate.try_open(&mut self.log, &self.gossip, now) {
            for (request, call) in std::mem::take(&mut self.parked) {
                self.execute(now, request, call);
            }
        }

        let Self { log, calendars, gossip, gate, notes, .. } = self;
        derive::merge_queued(log, calendars);
        preview::drop_unconfirmed(log, calendars);
        calendars.bookings_mut().refresh(log.graph());

        if self.recovery.allows_upkeep() {
            self.upkeep.run(log, calendars, notes, gossip, gate, now);
        }
        self.write_receipt(now);
        self.read_revocations(now);
        self.write_revocations(now);
        self.activate_level(now);
    }

    /// Records whether an input was more than evidence. See [`Self::may_delay_step`].
    ///
    /// If the input added entries, which begin at `first_new`, then they decide instead of `of_input`.
    fn note_urgency(&mut self, first_new: Index, of_input: Urgency) {
        let graph = self.log.graph();
        let mut new_entries = first_new..graph.len();
        let is_evidence = if new_entries.is_empty() {
            of_input == Urgency::CanWait
        } else {
            new_entries.all(|at| graph.node(at).kind == RECEIPT)
        };
        self.has_urgent_input |= !is_evidence;
    }

    fn dispatcher(&mut self, now: Now) -> Dispatcher<'_> {
        Dispatcher {
            log: &mut self.log,
            calendars: &mut self.calendars,
            gossip: &self.gossip,
            outbox: &mut self.outbox,
            loops: &mut self.loops,
            pages: &mut self.pages,
            recovery: &mut self.recovery,
            revocations: &mut self.revocations,
            upkeep: &self.upkeep,
            notes: &mut self.notes,
            rng: &mut self.rng,
            sponsor: self.topology.sponsor(),
            configured_name: &self.configured_name,
            introductions: &mut self.topology.introductions,
            now,
        }
    }

    /// Runs a request, and keeps its response for the next step.
    fn execute(&mut self, now: Now, request: RequestId, call: Call) {
        let response = self.dispatcher(now).execute(call);
        self.responses.push((request, response));
    }

    /// Ends a restored node's catch-up once it has the log, and the API server has suspended all access that the log revokes.
    fn end_catch_up_if_done(&mut self, now: Now) {
        let Self { log, calendars, gossip, recovery, .. } = self;
        let has_caught_up =
            recovery.has_caught_up(State::new(log, calendars), gossip, now.monotonic);
        if has_caught_up && !self.revocations.awaits_server() {
            self.dispatcher(now).end_catch_up();
        }
    }

    /// Tells peers how much of the log this node has stored, and reports on their clocks.
    fn report_to_peers(&mut self, now: Now, appended: &[Appended]) {
        // Without a full mesh, offices report only at long intervals. That is too late for a change such as a new policy.
        let is_routine = |change| polls::is_routine(self.state(), change);
        if !self.gossip.overlay.mesh && !appended.iter().all(is_routine) {
            self.gossip.report_now(&self.log, now);
        } else if !appended.is_empty() {
            self.gossip.note_progress(&self.log, now);
        }
        self.gossip.report_clocks();
    }

    /// Tells the transport which peers to admit and to dial, and warns of peers with other clocks or time zone data.
    fn update_connections(&mut self, now: Now, effects: &mut Vec<Effect>) {
        let Self { log, gossip, pages, notes, .. } = self;
        self.topology.update(log, gossip, pages, now, effects, &mut notes.alarms);
        self.announcer.warn_of_clock(log, gossip, &mut notes.alarms);
        self.announcer.warn_of_time_zones(log, gossip, &mut notes.alarms);
    }

    fn expire_idempotency_keys(&mut self, now: Now) {
        // A wrong clock would expire keys too early.
        if self.key_expiry_due <= now.monotonic && !self.gossip.clock_stops_writes() {
            self.key_expiry_due = idempotency::expire(&mut self.pages, now);
        }
    }

    fn save_gossip(&mut self, now: Now) {
        self.gossip.contacts.save(&mut self.pages, now.monotonic);

        // Notices are not worth a commit of their own until they are due.
        let has_writes = self.all_pages().any(|pages| pages.len() > 0);
        for notice in self.gossip.take_unsaved(now, has_writes) {
            let key = [&notice.office.0[..], &[notice.topic as u8]].concat();
            self.pages.put(Table::Notices, &key, notice.encode());
        }
    }

    /// Whether a repair has salvaged private events that readers cannot see yet. That work waits until the log has entries.
    fn has_unprojected(&self) -> bool {
        self.calendars.private().has_unprojected() && self.log.graph().len() > 0
    }

    fn collect_alarms(&mut self) {
        self.notes.alarms.extend(self.log.take_alarms());
        self.notes.alarms.extend(self.gossip.take_alarms());
    }

    /// The write buffers of all components.
    fn all_pages(&self) -> impl Iterator<Item = &Pages> {
        [&self.pages, self.log.pages(), self.outbox.pages()]
            .into_iter()
            .chain(self.calendars.pages())
    }

    fn take_writes(&mut self) -> Result<Vec<Write>, DiskError> {
        let mut writes = self.log.take_writes()?;
        writes.extend(self.calendars.take_writes()?);
        self.calendars.note_writes(&self.log, &writes);
        writes.extend(self.outbox.pages_mut().take()?);
        writes.extend(self.pages.take()?);
        writes.sort_by_key(|write| write.table);
        Ok(writes)
    }
}

/// Whether an input needs its step at once, or can share a later commit.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Urgency {
    Urgent,
    CanWait,
}

impl Urgency {
    fn of(input: &Input) -> Self {
        match input {
            // A calendar's connector attaches its record of the event, and reads it from the disk before its next import.
            Input::Tried(tried) if tried.outcome.has_receipt() => Self::Urgent,
            Input::Tried(_) => Self::CanWait,
            _ => Self::Urgent,
        }
    }
}
