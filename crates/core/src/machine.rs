//! The state machine of a node: inputs in, steps out.

mod ack_keeper;
mod announcer;
mod audit_queue;
pub mod backup;
mod config;
mod directory;
pub(crate) mod dispatch;
mod disputes;
mod following;
pub(crate) mod idempotency;
mod introductions;
mod loops;
mod office_zones;
mod publishing;
mod receipt_queue;
mod recovery;
pub mod repair;
mod revocations;
pub mod step;
mod topology;
mod upkeep;
mod write_gate;

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::actor::Actor;
use fasti_base::disk::{Disk, DiskError, Pages, Table, Write};
use fasti_base::ids::{Digest, EntryHash, OfficeId};
use fasti_base::time::{Instant, Now, Rng};
use fasti_replication::bodies::receipts::{Claim, Receipt};
use fasti_replication::gossip::contacts::Contacts;
use fasti_replication::gossip::message::Message;
use fasti_replication::gossip::{Gossip, Load};
use fasti_replication::notice::SignedNotice;
use fasti_replication::replica::{Limits, Replica};
use fasti_replication::statement::{RECEIPT, Statement};

use self::ack_keeper::AckKeeper;
use self::announcer::Announcer;
use self::audit_queue::AuditQueue;
pub use self::config::Config;
use self::directory::DirectorySync;
use self::dispatch::Dispatcher;
use self::loops::Loops;
use self::office_zones::OfficeZones;
use self::receipt_queue::ReceiptQueue;
use self::recovery::Recovery;
use self::revocations::RevocationLog;
use self::topology::Topology;
use self::upkeep::Upkeep;
use self::write_gate::WriteGate;
use crate::machine::step::{Effect, Output, RequestId, Step};
use crate::model::command::call::{Call, Response};
use crate::model::command::{CommandError, Request as _, compat};
use crate::model::systems::{Attempt, Tried};
use crate::model::{Appended, PrivateVisibility};
use crate::outbox::{Outbox, StepContext, confirmations};
use crate::query::views;
use crate::state::CalendarState;
use crate::state::calendars::rows::NUMBERING;
use crate::state::derive::{self, preview};
use crate::state::rules::history;
use crate::write::transaction::Notes;

/// What can happen to a node.
#[derive(Clone, Debug)]
pub enum Input {
    /// A request. Its response is an [`Effect::Reply`] with the same ID.
    Command(RequestId, compat::Command),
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
    log: Replica,
    calendars: CalendarState,
    gossip: Gossip,
    outbox: Outbox,
    loops: Loops,
    /// The node's own rows: notices, idempotency keys, and facts for readers.
    pages: Pages,
    gate: WriteGate,
    recovery: Recovery,
    revocations: RevocationLog,
    upkeep: Upkeep,
    topology: Topology,
    announcer: Announcer,
    receipts: ReceiptQueue,
    ack_keeper: AckKeeper,
    audit: AuditQueue,
    directory: DirectorySync,
    zones: OfficeZones,
    /// Writes that wait for the gate to open.
    parked: Vec<(RequestId, Call)>,
    responses: Vec<(RequestId, Response)>,
    notes: Notes,
    /// Whether an input since the last step was anything but evidence.
    has_urgent_input: bool,
    /// The version of the latest notices at the last step.
    notices_seen: Option<u64>,
    /// When to delete expired idempotency keys.
    keys_expire: Instant,
    rng: Rng,
}

impl Core {
    /// Opens a node from its disk. The first step says which peers to admit and to connect to.
    ///
    /// # Errors
    /// [`OpenError`]
    pub fn open(config: Config, disk: Arc<dyn Disk>, now: Now) -> Result<Self, OpenError> {
        let Config { network, signer, seed, version, bootstrap, verifier, room, rules, level } =
            config;
        let mut rng = Rng(fold_seed(&seed));
        // A separate stream, so that deliveries do not change the rest of a simulated run.
        let outbox_seed = !rng.0;

        let limits = Limits { rules, cached_entries: room, level, ..Limits::default() };
        let mut log = Replica::new(network, signer, verifier, Arc::clone(&disk), seed, limits);
        let mut calendars = CalendarState::open(network, &disk);
        log.load(&mut calendars, now.wall).map_err(OpenError::Damaged)?;
        calendars.set_time(log.graph(), now.wall);
        calendars.projection_mut().begin_following_creators(log.graph().len());
        if log.graph().len() == 0 && !calendars.private().has_unprojected() {
            // A joining node is new, like a founder's.
            calendars.people_mut().set_visibility(PrivateVisibility::User);
        }

        let mut pages = Pages::new(Arc::clone(&disk));
        if pages.read(Table::Meta, NUMBERING.as_bytes()).is_none() {
            pages.put_as(Table::Meta, NUMBERING.as_bytes(), &Rng(rng.0.rotate_left(32)).next());
            // Only a joining node has never numbered a change.
            if calendars.changes().last() > 0 || Recovery::is_rebuilding(&pages) {
                calendars.changes_mut().skip_used_numbers(now.wall);
            }
        }
        log.set_rebuilding(Recovery::is_rebuilding(&pages));

        let zones = OfficeZones::new(&version);
        let mut gossip = Gossip::new(log.office(), rng.next(), version, now);
        gossip.contacts = Contacts::load(&pages);
        for notice in pages.collect(Table::Notices, &[], |_, row| SignedNotice::decode(row).ok()) {
            if !log.roster().removed().contains_key(&notice.office) {
                gossip.latest.reload(notice);
            }
        }

        let mut core = Self {
            outbox: Outbox::open(&disk, log.graph().len(), outbox_seed, now)?,
            loops: Loops::default(),
            recovery: Recovery::open(&pages),
            revocations: RevocationLog::open(&pages),
            receipts: ReceiptQueue::open(&pages, outbox_seed.rotate_left(16), now.monotonic),
            audit: AuditQueue::open(&pages),
            directory: DirectorySync::default(),
            zones,
            ack_keeper: AckKeeper::open(log.graph(), &pages),
            log,
            calendars,
            gossip,
            pages,
            gate: WriteGate::default(),
            upkeep: Upkeep::default(),
            topology: Topology::new(bootstrap),
            announcer: Announcer::new(now.monotonic),
            parked: Vec::new(),
            responses: Vec::new(),
            notes: Notes::default(),
            has_urgent_input: true,
            notices_seen: None,
            keys_expire: now.monotonic.after(idempotency::EXPIRE_EVERY),
            rng,
        };
        core.zones.update(&core.log, &core.gossip, core.calendars.directory_mut());
        core.read_revocations(now);
        let failure = core.all_pages().find_map(Pages::failed);
        failure.map_or(Ok(core), |error| Err(error.into()))
    }

    /// Takes an input. Its results are in the next step, which several inputs may share.
    pub fn handle(&mut self, now: Now, input: Input) {
        let first_new = self.begin_input(now);
        // A result with a receipt cannot wait, because its connector reads the receipt from the disk before its next import.
        let is_plain_result = matches!(&input, Input::Tried(tried) if !tried.outcome.has_receipt());

        let Self { log, gossip, .. } = self;
        match input {
            Input::Command(request, command) => self.accept(now, request, command.into_call()),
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
        self.note_urgency(first_new, is_plain_result);
    }

    /// Takes a request as an input. Its response is an [`Output::Response`] with the same ID.
    ///
    /// Internal: outside the compatibility promise.
    pub fn call(&mut self, now: Now, request: RequestId, call: Call) {
        let first_new = self.begin_input(now);
        self.accept(now, request, call);
        self.run_due_work(now);
        self.note_urgency(first_new, false);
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
        self.calendars.set_time(self.log.graph(), now.wall);

        let finished = derive::finish_step(&mut self.log, &mut self.calendars);
        derive::sign_offs::update(&self.log, &mut self.calendars, now.wall);
        self.collect_alarms();
        self.notes.alarms.extend(finished.alarms);
        self.gossip.publish(finished.runs);

        if self.recovery.has_caught_up(&self.log, &self.calendars, &self.gossip, now.monotonic)
            && !self.revocations.awaits_server()
        {
            self.dispatcher(now).end_catch_up();
        }

        self.report_to_peers(now, &finished.appended);
        let frames = self.gossip.take_effects();

        let mut effects = Vec::new();
        self.deliver(now, finished.appended, &finished.redisplayed, &mut effects);
        self.collect_evidence(now);

        let Self { log, gossip, pages, notes, .. } = self;
        self.topology.update(log, gossip, pages, now, &mut effects, &mut notes.alarms);
        self.announcer.warn_of_clock(log, gossip, &mut notes.alarms);
        self.announcer.warn_of_time_zones(log, gossip, &mut notes.alarms);
        effects.extend(notes.alarms.drain(..).map(Effect::Alarm));

        if self.keys_expire <= now.monotonic && !gossip.clock_stops_writes() {
            self.keys_expire = idempotency::expire(pages, now);
        }
        let records = self.audit.step(pages, std::mem::take(&mut notes.audit_records), now.wall);
        self.announcer.store_write_access(log, pages);
        self.save_gossip(now);

        // Audit records come first, so that each is on disk before its response is sent.
        let mut outputs = Vec::new();
        outputs.extend(records.into_iter().map(Effect::Audit).map(Output::Effect));
        outputs.extend(frames.into_iter().map(Effect::send).map(Output::Effect));
        outputs
            .extend(self.responses.drain(..).map(|(id, response)| Output::Response(id, response)));
        outputs.extend(effects.into_iter().map(Output::Effect));
        Step { writes: self.take_writes(), outputs }
    }

    /// Like [`Self::query`], for a [`Call`].
    ///
    /// Internal: outside the compatibility promise.
    pub fn call_read_only(&mut self, now: Now, call: Call) -> Option<Response> {
        call.is_query().then(|| self.answer(now, call))
    }

    /// The error that all writes get for now, because the log is being rebuilt, the admission has not arrived, or the clock is wrong.
    pub fn write_blocker(&self) -> Option<CommandError> {
        dispatch::write_blocker(&self.log, &self.gossip, self.topology.sponsor())
    }

    /// When to give [`Input::Tick`] at the latest, and why.
    pub fn next_due(&self) -> (Instant, &'static str) {
        let is_active = !self.recovery.is_catching_up();
        let may_write = self.gate.is_open() && !self.gossip.clock_stops_writes();
        let has_parked_grants = !self.gate.is_open()
            && is_active
            && self.upkeep.has_requests(&self.log, &self.calendars);
        let awaits_gate = !self.parked.is_empty() || has_parked_grants;
        let may_recover = is_active || !self.revocations.awaits_server();

        let at_once = Instant::default();
        let first_write = if self.gate.is_open() { at_once } else { self.gate.deadline() };
        let calendars = &self.calendars;
        let deadlines = [
            awaits_gate.then(|| (self.gate.deadline(), "nobody knows of our log")),
            if may_recover { self.recovery.next_due() } else { None },
            self.are_revocations_due().then_some((first_write, "log revocations")),
            if is_active { self.outbox.next_due() } else { None },
            self.announcer.next_due(),
            self.audit.next_due(),
            self.receipt_due().map(|due| (due.max(first_write), "write a receipt")),
            calendars.merge_queue().is_pending().then_some((at_once, "merge events anew")),
            calendars.people().backfill().map(|_| (at_once, "index older events")),
            calendars.imports().is_indexing().then_some((at_once, "index older imports")),
            self.has_unprojected().then_some((at_once, "project salvaged private events")),
            self.upkeep.next_due(calendars, is_active, may_write),
        ];
        deadlines.into_iter().flatten().fold(self.gossip.next_due(), Ord::min)
    }

    /// This office.
    pub fn office(&self) -> OfficeId {
        self.log.office()
    }

    /// An office's name and the first digits of its key.
    pub fn called(&self, office: &OfficeId) -> String {
        self.log.label(office)
    }

    /// A description of this office's removal, if the log has one.
    pub fn removal(&self) -> Option<String> {
        views::own_removal(&self.log)
    }

    /// Why other offices do not accept this node's key: it was revoked, or awaits an admin's replacement.
    pub fn not_admitted(&self) -> Option<String> {
        self.removal().or_else(|| self.topology.introductions.refusal(&self.log))
    }

    /// The number of stored entries.
    pub fn entries(&self) -> u64 {
        u64::from(self.log.graph().len())
    }

    /// The hash and author of a stored entry. Positions count from 0, in the order of arrival.
    pub fn entry_at(&self, position: u64) -> Option<(EntryHash, OfficeId)> {
        let graph = self.log.graph();
        let at = u32::try_from(position).ok().filter(|at| *at < graph.len())?;
        Some((graph.node(at).hash, graph.author(at)))
    }

    /// The entry at a position, if it is a valid receipt.
    pub fn receipt_at(&self, position: u64) -> Option<Receipt> {
        let at = u32::try_from(position).ok().filter(|at| *at < self.log.graph().len())?;
        if self.log.graph().node(at).kind != RECEIPT || !self.log.is_accepted(at) {
            return None;
        }
        match self.log.statement(at)? {
            Statement::Receipt(receipt) => Some(receipt),
            _ => None,
        }
    }

    /// The entries whose content an attempt of the last step delivers.
    pub fn delivered_entries(&self, attempt: &Attempt) -> Vec<EntryHash> {
        confirmations::carried_entries(&self.log, &self.calendars, attempt)
    }

    /// The name and current key of each member office.
    pub fn member_names(&self) -> Vec<(String, OfficeId)> {
        let members = views::offices::all(&self.log).into_iter().filter(|office| office.member);
        members.map(|office| (office.name, office.key)).collect()
    }

    /// The digest of its frontier.
    pub fn frontier(&mut self) -> Digest {
        self.log.graph().digest()
    }

    /// The number of rows that wait for the next step. The caller decides how large a step may get.
    pub fn unstored(&self) -> usize {
        self.log.graph().unstored() + self.all_pages().map(Pages::len).sum::<usize>()
    }

    /// The bounded state that it keeps for its peers.
    pub fn load(&self) -> Load {
        self.gossip.load()
    }

    /// Advances the components' clocks. Returns the position of the next entry.
    fn begin_input(&mut self, now: Now) -> u32 {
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

    fn receive(&mut self, now: Now, peer: OfficeId, frame: &[u8]) {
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
        self.directory.update(&self.log, self.calendars.directory_mut(), &mut self.gossip, now);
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
    }

    /// Records whether an input was more than evidence. See [`Self::may_delay_step`].
    fn note_urgency(&mut self, first_new: u32, is_plain_result: bool) {
        let graph = self.log.graph();
        let mut new_entries = first_new..graph.len();
        let is_evidence = if new_entries.is_empty() {
            is_plain_result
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
            introductions: &mut self.topology.introductions,
            now,
        }
    }

    fn answer(&mut self, now: Now, Call(command): Call) -> Response {
        Response(self.dispatcher(now).execute(&Actor::NODE, command))
    }

    fn execute(&mut self, now: Now, request: RequestId, call: Call) {
        let response = self.answer(now, call);
        self.responses.push((request, response));
    }

    /// Tells peers how much of the log this node has stored, and reports on their clocks.
    fn report_to_peers(&mut self, now: Now, appended: &[Appended]) {
        let is_routine = |change| announcer::is_routine(&self.log, &self.calendars, change);
        if !self.gossip.overlay.mesh && !appended.iter().all(is_routine) {
            self.gossip.report_now(&self.log, now);
        } else if !appended.is_empty() {
            self.gossip.note_progress(&self.log, now);
        }
        self.gossip.report_clocks();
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

    /// Finishes settled erasures, then starts the deliveries that are due.
    fn deliver(
        &mut self,
        now: Now,
        appended: Vec<Appended>,
        redisplayed: &BTreeSet<String>,
        effects: &mut Vec<Effect>,
    ) {
        let Self { log, calendars, gossip, outbox, .. } = self;
        let version = Some(gossip.news_version());
        let has_new_notices = std::mem::replace(&mut self.notices_seen, version) != version;
        if has_new_notices {
            outbox.acknowledged(now);
        }
        let has_news = has_new_notices || !appended.is_empty();
        self.upkeep.destroy_erased(log, calendars, gossip, now, has_news);

        let is_paused = self.recovery.is_catching_up();
        let cx = StepContext { log, calendars, gossip, now };
        let attempts = outbox.advance(cx, &appended, redisplayed, is_paused);
        if !is_paused {
            for (at, uid) in outbox.review(cx) {
                let stored = (Claim::Stored, uid.as_str(), at);
                self.receipts.push(log, calendars, &mut self.pages, stored, now.monotonic);
            }
        }
        if outbox.erase_content(|uid| history::is_destroyed(log, calendars, uid)) {
            calendars.cleanup_mut().note_destroyed();
        }

        self.notes.alarms.extend(outbox.take_alarms());
        // This effect starts imports and mailed notices.
        if !is_paused {
            effects.extend(outbox.take_subscriptions().map(Effect::Subscriptions));
        }
        if !attempts.is_empty() {
            effects.push(Effect::Deliver(attempts));
        }

        self.announcer.announce_systems(log, gossip, outbox, now);
        let edit = announcer::edit_to_poll(log, calendars, gossip, &appended);
        gossip.poll(log, now, edit, has_news);
        // Only now does the outbox cover this step's entries.
        announcer::reply_to_polls(log, gossip, outbox, now);
        effects.extend(gossip.take_effects().into_iter().map(Effect::send));
        if !appended.is_empty() {
            effects.push(Effect::Appended(appended));
        }
    }

    /// Queues the receipts that this step makes due, and keeps the acknowledgments that stand in for receipts.
    fn collect_evidence(&mut self, now: Now) {
        let Self { log, calendars, outbox, pages, receipts, ack_keeper, .. } = self;
        for (at, uid) in calendars.receipts_mut().take_new_versions() {
            ack_keeper.note_version(log, at);
            receipts.push(log, calendars, pages, (Claim::Stored, &uid, at), now.monotonic);
        }
        for (at, uid) in outbox.take_confirmed(log, calendars) {
            receipts.push(log, calendars, pages, (Claim::Confirmed, &uid, at), now.monotonic);
        }
        for uid in calendars.receipts_mut().take_erased_policies() {
            receipts.push_erased(log, calendars, pages, &uid, now.monotonic);
        }
        if let Some(join) = calendars.receipts_mut().take_join() {
            receipts.push_join(log, join, now.monotonic);
        }
        ack_keeper.update(log.graph(), &self.gossip.latest, calendars.acknowledgments_mut(), pages);
    }

    fn has_unprojected(&self) -> bool {
        self.calendars.private().has_unprojected() && self.log.graph().len() > 0
    }

    fn receipt_due(&self) -> Option<Instant> {
        let due = self.receipts.next_due(&self.log)?;
        (!self.recovery.is_catching_up() && !self.gossip.clock_stops_writes()).then_some(due)
    }

    fn write_receipt(&mut self, now: Now) {
        if self.receipt_due().is_none_or(|due| due > now.monotonic) {
            return;
        }
        let Self { log, calendars, gossip, pages, gate, receipts, notes, .. } = self;
        let batch = receipts.peek(log, calendars, pages);
        if !batch.receipt.is_empty() && !gate.try_open(log, gossip, now) {
            return;
        }
        if let Err(error) = receipts.write(log, calendars, pages, batch, now) {
            notes.alarms.push(format!("could not write a receipt: {error}"));
        }
    }

    fn read_revocations(&mut self, now: Now) {
        let Self { log, calendars, pages, outbox, revocations, notes, .. } = self;
        notes.alarms.extend(revocations.read_entries((log, calendars), pages, outbox, now));
    }

    fn are_revocations_due(&self) -> bool {
        self.revocations.is_entry_due(&self.log)
            && !self.recovery.is_catching_up()
            && !self.gossip.clock_stops_writes()
    }

    fn write_revocations(&mut self, now: Now) {
        if self.are_revocations_due()
            && self.gate.try_open(&mut self.log, &self.gossip, now)
            && let Err(error) =
                self.revocations.write_entry(&mut self.log, &mut self.calendars, now)
        {
            self.notes.alarms.push(format!("could not log a revocation: {error}"));
        }
    }

    fn collect_alarms(&mut self) {
        self.notes.alarms.extend(self.log.take_alarms());
        self.notes.alarms.extend(self.gossip.take_alarms());
    }

    fn all_pages(&self) -> impl Iterator<Item = &Pages> {
        [&self.pages, self.log.pages(), self.outbox.pages()]
            .into_iter()
            .chain(self.calendars.pages())
    }

    fn take_writes(&mut self) -> Result<Vec<Write>, DiskError> {
        let mut writes = self.log.take_writes()?;
        writes.extend(self.calendars.take_writes()?);
        writes.extend(self.outbox.pages_mut().take()?);
        writes.extend(self.pages.take()?);
        writes.sort_by_key(|write| write.table);
        Ok(writes)
    }
}

/// Reduces a seed to 64 bits.
fn fold_seed(seed: &[u8; 32]) -> u64 {
    let (words, _) = seed.as_chunks();
    words.iter().fold(0, |sum, word| sum ^ u64::from_le_bytes(*word))
}
