//! A few offices in one process: each a core with its rows in memory, linked by queues that deliver
//! at once. The simulator has the unkind world; here stories are told.
#![allow(dead_code, missing_docs, unreachable_pub, clippy::unwrap_used)]

pub mod history;
pub mod mallory;
pub mod planned;
pub mod prose;
pub mod records;
pub mod systems;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use fasti_base::disk::{Disk as _, DiskError, Memory, Table, Write};
use fasti_base::error::{CommandError, Condition, Written};
use fasti_base::ids::{NetworkId, OfficeId, TicketId};
use fasti_base::level::Level;
use fasti_base::time::{Instant, Now};
use fasti_core::{Config, Core, Effect, Input};
use fasti_model::command::{
    Call, Command, ConflictView, ConflictsQuery, Event, EventView, EventsQuery, Outcome, Patch,
    Put, Reply, Request, Status, StatusView, Task, Version, WriteOptions,
};
use fasti_model::systems::Attempt;
use fasti_policy::PolicyEvent;
use fasti_query::present;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Ed25519, RULES, Signer, Verifier};
use fasti_replication::log::row::Row;
use fasti_replication::log::{self, Entries};
use fasti_replication::notice::{Presence, SignedNotice};
use fasti_replication::statement::{Admit, Invite, Role};
use fasti_state::backup;
use serde_json::{Value, json};

/// An office's disk. A clone is a copy of it.
#[derive(Default)]
pub struct Disk(pub Arc<Memory>);

impl Clone for Disk {
    fn clone(&self) -> Self {
        Self(Arc::new(Memory::clone(&self.0)))
    }
}

impl Disk {
    /// The local log.
    pub fn rows(&self) -> Vec<Row> {
        let mut entries = Entries::new(&*self.0);
        (0..log::count(&*self.0).unwrap()).map(|at| entries.row(at).unwrap()).collect()
    }

    pub fn notices(&self) -> Vec<SignedNotice> {
        let mut notices = Vec::new();
        let mut each = |_: &[u8], row: &[u8]| {
            notices.push(SignedNotice::decode(row).unwrap());
            true
        };
        self.0.range(Table::Notices, &[], &mut each).unwrap();
        notices
    }

    /// The disk that restoring a backup of this one produces. Unlike a clone, it must catch up first.
    pub fn restored(&self) -> Self {
        let mut writes = vec![backup::require_catch_up()];
        for table in Table::ALL {
            let mut each = |key: &[u8], row: &[u8]| {
                let row = backup::row(table, key, row).unwrap();
                writes.extend(row.map(|row| Write { table, key: key.to_vec(), value: Some(row) }));
                true
            };
            self.0.range(table, &[], &mut each).unwrap();
        }
        let disk = Self::default();
        disk.0.commit(&writes);
        disk
    }

    /// Every event is to be folded anew from its entries.
    pub fn fold_anew(&self) {
        let mut writes = Vec::new();
        let mut each = |uid: &[u8], _: &[u8]| {
            // Because of the first entry, from the beginning; nobody has failed at it.
            let (table, key) = (Table::Refolds, uid.to_vec());
            writes.push(Write { table, key, value: Some(vec![0, 1, 0]) });
            true
        };
        self.0.range(Table::Views, &[], &mut each).unwrap();
        self.0.commit(&writes);
    }

    /// A value that the node keeps by this name is gone.
    pub fn forget(&self, name: &str) {
        self.0.commit(&[Write { table: Table::Meta, key: name.into(), value: None }]);
    }
}

/// Counts the bytes of entries' bodies that are read from a disk.
pub struct BodyMeter {
    disk: Arc<Memory>,
    bytes: AtomicUsize,
}

impl BodyMeter {
    /// The bytes since the last call.
    pub fn take(&self) -> usize {
        self.bytes.swap(0, Ordering::Relaxed)
    }
}

impl fasti_base::disk::Disk for BodyMeter {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        let row = self.disk.get(table, key)?;
        if let (Table::Young | Table::Bodies, Some(row)) = (table, &row) {
            self.bytes.fetch_add(row.len(), Ordering::Relaxed);
        }
        Ok(row)
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        each: &mut fasti_base::disk::Each<'_>,
    ) -> Result<(), DiskError> {
        self.disk.range(table, from, each)
    }
}

pub struct Office {
    pub core: Core,
    pub disk: Disk,
    /// The core reads `disk` through it.
    pub meter: Arc<BodyMeter>,
    pub signer: Signer,
    /// Whom it lets connect.
    pub admits: BTreeSet<OfficeId>,
    seed: u8,
    alarms: Vec<String>,
    pub audits: Vec<String>,
}

pub struct World {
    pub network: NetworkId,
    /// The program version of the offices that start next. Empty for this release's.
    pub version: String,
    pub offices: BTreeMap<OfficeId, Office>,
    links: BTreeSet<(OfficeId, OfficeId)>,
    mail: VecDeque<(OfficeId, OfficeId, Vec<u8>)>,
    now: Now,
    requests: u64,
    replies: BTreeMap<u64, Reply>,
    /// Deliveries that were to be tried, by office.
    pub attempts: VecDeque<(OfficeId, Attempt)>,
    /// Bytes of frames by kind of message.
    pub bytes: BTreeMap<&'static str, usize>,
    /// How far some offices' wall clocks are ahead, in milliseconds.
    pub clock_offsets: BTreeMap<OfficeId, i64>,
    /// The offices whose steps could have waited for another input, once for each step.
    pub delayable: Vec<OfficeId>,
    /// Who checks signatures.
    pub verifier: Arc<dyn Verifier>,
    /// What offices understand that are started.
    pub rules: u8,
    /// The feature level that offices support from their next start.
    pub level: Level,
    /// The lowest level at which offices write from their next start.
    pub floor: Level,
    /// The level from which admins activate later ones by themselves, from their next start.
    pub automatic_from: Level,
    /// When the API tokens of each office expire, from its next start.
    pub token_expiries: BTreeMap<String, i64>,
}

pub fn signer(seed: u8) -> Signer {
    Signer::from_seed(&[seed; 32])
}

fn kind(message: &Message) -> &'static str {
    match message {
        Message::Hello { .. } => "hello",
        Message::Frontier { .. } => "frontier",
        Message::Push(_) => "push",
        Message::Want { .. } => "want",
        Message::Chunk { .. } => "chunk",
        Message::Notices { .. } => "notices",
        Message::Poll(_) => "poll",
        Message::Clocks(_) => "clocks",
        Message::Routes(_) => "routes",
        Message::Reply { .. } => "reply",
        Message::AskPresent { .. } | Message::Present { .. } => "present",
    }
}

impl World {
    /// A network founded by office 1.
    pub fn new() -> (Self, OfficeId) {
        Self::at_level(Level::NEWEST)
    }

    /// A network that an older release founded, and whose offices write at that level. It is only for tests of stored entries'
    /// results, of mixed levels and of activation.
    pub fn at_level(level: Level) -> (Self, OfficeId) {
        let now = Now { monotonic: Instant(0), wall: 1_700_000_000_000 };
        let founder = signer(1);
        let (network, writes) =
            fasti_write::found_at_level(&founder, "Core", [7; 16], now.wall, level).unwrap();
        let mut world = Self {
            version: String::new(),
            network,
            offices: BTreeMap::new(),
            links: BTreeSet::new(),
            mail: VecDeque::new(),
            now,
            requests: 0,
            replies: BTreeMap::new(),
            attempts: VecDeque::new(),
            bytes: BTreeMap::new(),
            clock_offsets: BTreeMap::new(),
            delayable: Vec::new(),
            verifier: Arc::new(Ed25519),
            rules: RULES,
            level: Level::NEWEST,
            floor: level.min(Level::FLOOR),
            // The network stays at its level until a test activates another.
            automatic_from: Level::NEWEST,
            token_expiries: BTreeMap::new(),
        };
        let disk = Disk::default();
        disk.0.commit(&writes);
        let id = world.open(1, disk, BTreeMap::new());
        (world, id)
    }

    /// A network of this many offices, all linked.
    pub fn of(count: u8) -> (Self, Vec<OfficeId>) {
        Self::of_at_level(count, Level::NEWEST)
    }

    /// Like [`Self::of`], founded like [`Self::at_level`].
    pub fn of_at_level(count: u8, level: Level) -> (Self, Vec<OfficeId>) {
        let (mut world, founder) = Self::at_level(level);
        let mut ids = vec![founder];
        for seed in 2..=count {
            let id = world.join(founder, seed, &format!("Office {seed}"));
            for other in &ids {
                world.link(*other, id);
            }
            world.settle();
            ids.push(id);
        }
        world.settle();
        (world, ids)
    }

    fn open(
        &mut self,
        seed: u8,
        disk: Disk,
        bootstrap: BTreeMap<OfficeId, Vec<String>>,
    ) -> OfficeId {
        let signer = signer(seed);
        let mut random = [0; 32];
        random[0] = seed;
        random[1..9].copy_from_slice(&self.requests.to_le_bytes());
        let mut config = Config::new(self.network, signer.clone(), random);
        config.bootstrap = bootstrap;
        config.version = match self.version.is_empty() {
            // The offices have chosen UTC, so their rooms take all-day and floating events.
            true => Presence::tag_zone(&config.version, "UTC"),
            false => self.version.clone(),
        };
        config.verifier = self.verifier.clone();
        config.rules = self.rules;
        config.level = self.level;
        config.floor = self.floor;
        config.automatic_from = self.automatic_from;
        config.token_expiries.clone_from(&self.token_expiries);
        // Nothing stays in memory that need not.
        config.room = 0;
        let meter = Arc::new(BodyMeter { disk: disk.0.clone(), bytes: AtomicUsize::new(0) });
        let core = Core::open(config, meter.clone(), self.now).unwrap();
        let id = core.office();
        let admits = BTreeSet::new();
        self.offices.insert(
            id,
            Office {
                core,
                disk,
                meter,
                signer,
                admits,
                seed,
                alarms: Vec::new(),
                audits: Vec::new(),
            },
        );
        self.step(id);
        id
    }

    /// Stops an office and starts it again from its disk.
    pub fn restart(&mut self, id: OfficeId) {
        let office = self.offices.remove(&id).unwrap();
        let links: Vec<_> =
            self.links.iter().copied().filter(|(a, b)| *a == id || *b == id).collect();
        for (a, b) in &links {
            let other = if *a == id { *b } else { *a };
            self.links.remove(&(*a, *b));
            self.input(other, Input::Disconnected(id));
        }
        self.requests += 1;
        self.open(office.seed, office.disk, BTreeMap::new());
        for (a, b) in links {
            self.link(a, b);
        }
    }

    /// Stops an office, puts another disk into it, and starts it again.
    pub fn restore(&mut self, id: OfficeId, disk: Disk) {
        self.offices.get_mut(&id).unwrap().disk = disk;
        self.restart(id);
    }

    /// Starts an office with only its key and one peer. It is not linked yet.
    pub fn recover(&mut self, seed: u8, peer: OfficeId) -> OfficeId {
        let disk = Disk::default();
        disk.0.commit(&[backup::require_rebuild()]);
        self.requests += 1;
        self.open(seed, disk, BTreeMap::from([(peer, Vec::new())]))
    }

    pub fn invite(
        &mut self,
        admin: OfficeId,
        ticket: &Signer,
        name: &str,
        expires: i64,
    ) -> Result<NetworkId, CommandError> {
        let invite = Invite {
            ticket: TicketId(ticket.office().0),
            name: name.into(),
            roles: vec![Role::Office],
            expires,
        };
        self.ask(admin, invite)
    }

    pub fn admit(
        &mut self,
        sponsor: OfficeId,
        ticket: &Signer,
        office: OfficeId,
    ) -> Result<(), CommandError> {
        let admit = Admit::new(&self.network, office, ticket);
        self.ask(sponsor, admit)
    }

    /// Invites, admits and starts an office, which knows only its sponsor.
    pub fn join(&mut self, sponsor: OfficeId, seed: u8, name: &str) -> OfficeId {
        let ticket = signer(seed.wrapping_add(100));
        self.invite(sponsor, &ticket, name, i64::MAX).unwrap();
        self.start_with(sponsor, seed, &ticket)
    }

    /// The same, with these roles.
    pub fn join_as(&mut self, sponsor: OfficeId, seed: u8, roles: &[Role]) -> OfficeId {
        let ticket = signer(seed.wrapping_add(100));
        let id = TicketId(ticket.office().0);
        let (name, expires) = (format!("Office {seed}"), i64::MAX);
        let invite = Invite { ticket: id, name, roles: roles.to_vec(), expires };
        self.ask(sponsor, invite).unwrap();
        self.start_with(sponsor, seed, &ticket)
    }

    /// Admits and starts an office that comes with a ticket.
    pub fn start_with(&mut self, sponsor: OfficeId, seed: u8, ticket: &Signer) -> OfficeId {
        self.admit(sponsor, ticket, signer(seed).office()).unwrap();
        self.open(seed, Disk::default(), BTreeMap::from([(sponsor, Vec::new())]))
    }

    /// Starts an office with another's disk, under its own key.
    pub fn start_again_as(&mut self, seed: u8, disk: Disk) -> OfficeId {
        disk.forget("incarnation");
        disk.forget("numbering");
        self.open(seed, disk, BTreeMap::new())
    }

    /// A world of one office with another's disk, and none of its memory.
    pub fn copy_of(&self, id: OfficeId, seed: u8) -> Self {
        let mut world = Self {
            version: String::new(),
            network: self.network,
            offices: BTreeMap::new(),
            links: BTreeSet::new(),
            mail: VecDeque::new(),
            now: self.now,
            requests: 0,
            replies: BTreeMap::new(),
            attempts: VecDeque::new(),
            bytes: BTreeMap::new(),
            clock_offsets: BTreeMap::new(),
            delayable: Vec::new(),
            verifier: self.verifier.clone(),
            rules: self.rules,
            level: self.level,
            floor: self.floor,
            automatic_from: self.automatic_from,
            token_expiries: self.token_expiries.clone(),
        };
        let disk = self.offices[&id].disk.clone();
        disk.forget("incarnation");
        world.open(seed, disk, BTreeMap::new());
        world
    }

    pub fn link(&mut self, a: OfficeId, b: OfficeId) {
        if a != b && self.links.insert((a.min(b), a.max(b))) {
            self.input(a, Input::Connected(b));
            self.input(b, Input::Connected(a));
        }
    }

    pub fn cut(&mut self, a: OfficeId, b: OfficeId) {
        if self.links.remove(&(a.min(b), a.max(b))) {
            self.mail.retain(|(from, to, _)| (*from, *to) != (a, b) && (*from, *to) != (b, a));
            self.input(a, Input::Disconnected(b));
            self.input(b, Input::Disconnected(a));
        }
    }

    fn now_at(&self, id: OfficeId) -> Now {
        Now { wall: self.now.wall + self.clock_offsets.get(&id).unwrap_or(&0), ..self.now }
    }

    pub fn input(&mut self, id: OfficeId, input: Input) {
        let now = self.now_at(id);
        if let Some(office) = self.offices.get_mut(&id) {
            office.core.handle(now, input);
            self.delayable.extend(office.core.may_delay_step(now).then_some(id));
            self.step(id);
        }
    }

    fn step(&mut self, id: OfficeId) {
        let now = self.now_at(id);
        let office = self.offices.get_mut(&id).unwrap();
        let disk = &mut office.disk;
        let step = office.core.step(now);
        let effects = step
            .persist(|writes| {
                disk.0.commit(writes);
                Ok::<_, DiskError>(())
            })
            .unwrap();
        for effect in effects {
            match effect {
                Effect::Reply(request, reply) => {
                    self.replies.insert(request, reply);
                }
                Effect::Push { to, frame } => {
                    for to in to {
                        self.mail.push_back((id, to, frame.clone()));
                    }
                }
                Effect::Sync { to, frames } => {
                    self.mail.extend(frames.into_iter().map(|frame| (id, to, frame)));
                }
                Effect::Serve { to, fetch, wanted } => {
                    let disk = &self.offices[&id].disk;
                    log::serve(&*disk.0, &wanted, |bundle, last| {
                        let chunk = Message::Chunk { fetch, last, bundle };
                        self.mail.push_back((id, to, chunk.encode()));
                        true
                    })
                    .unwrap();
                }
                Effect::Present { to, from } => {
                    let disk = &self.offices[&id].disk;
                    let tell = |message: Message| {
                        self.mail.push_back((id, to, message.encode()));
                        true
                    };
                    present(&*disk.0, from, tell).unwrap();
                }
                Effect::Deliver(attempts) => {
                    self.attempts.extend(attempts.into_iter().map(|attempt| (id, attempt)));
                }
                Effect::Audit(text) => self.offices.get_mut(&id).unwrap().audits.push(text),
                Effect::Alarm(text) => self.offices.get_mut(&id).unwrap().alarms.push(text),
                Effect::Admit { members, .. } => {
                    self.offices.get_mut(&id).unwrap().admits = members;
                }
                Effect::Neighbours(_) | Effect::Appended(_) | Effect::Subscriptions(_) => {}
            }
        }
    }

    /// Delivers everything that is under way.
    pub fn deliver(&mut self) {
        while self.deliver_one() {}
    }

    /// Delivers what was sent first; false if nothing is under way.
    pub fn deliver_one(&mut self) -> bool {
        let Some((from, to, frame)) = self.mail.pop_front() else { return false };
        if self.links.contains(&(from.min(to), from.max(to))) {
            *self.bytes.entry(kind(&Message::decode(&frame).unwrap())).or_default() += frame.len();
            self.input(to, Input::Received(from, frame));
        }
        true
    }

    /// Forgets what is under way.
    pub fn lose_mail(&mut self) {
        self.mail.clear();
    }

    /// Lets half a minute pass, with everything that is due in it.
    pub fn settle(&mut self) {
        self.settle_for(30);
    }

    /// Lets so many seconds pass, with everything that is due in them.
    pub fn settle_for(&mut self, seconds: u64) {
        let end = self.now.monotonic.after(seconds * 1_000_000);
        loop {
            self.deliver();
            let due = self.offices.iter().map(|(id, office)| (office.core.next_due().0, *id)).min();
            match due {
                Some((at, id)) if at <= end => {
                    self.elapse_to(at);
                    self.input(id, Input::Tick);
                }
                _ => break,
            }
        }
        self.elapse_to(end);
    }

    fn elapse_to(&mut self, at: Instant) {
        let passed = at.0.saturating_sub(self.now.monotonic.0);
        self.now.monotonic = self.now.monotonic.after(passed);
        self.now.wall += (passed / 1000) as i64;
    }

    /// As if all slept for so long.
    pub fn sleep(&mut self, seconds: u64) {
        self.elapse_to(self.now.monotonic.after(seconds * 1_000_000));
    }

    /// On the wall clock alone.
    pub fn pass(&mut self, millis: i64) {
        self.now.wall += millis;
    }

    pub fn wall(&self) -> i64 {
        self.now.wall
    }

    pub fn ask<R: Request>(&mut self, id: OfficeId, request: R) -> Result<R::Answer, CommandError> {
        R::from_reply(self.call(id, Call::new(request)))
    }

    /// Like [`Self::ask`], for a surprising act that the test means.
    pub fn confirm<R: Request>(
        &mut self,
        id: OfficeId,
        request: R,
    ) -> Result<R::Answer, CommandError> {
        R::from_reply(self.call(id, Call::new(request).confirmed()))
    }

    /// The condition of an approver who reads a policy now. There is none if the office lacks the policy.
    pub fn reviewed(&mut self, id: OfficeId, policy: &str) -> Condition {
        match self.ask(id, fasti_model::command::Policy { policy: policy.into() }) {
            Ok(view) => Condition::Matches(vec![view.etag]),
            Err(_) => Condition::Always,
        }
    }

    /// A write that reports its effects.
    pub fn write<R: Request>(
        &mut self,
        id: OfficeId,
        request: R,
    ) -> Result<Outcome<R::Answer>, CommandError> {
        Outcome::from_reply::<R>(self.call(id, Call::write(request, WriteOptions::default())))
    }

    /// A dry run of a write that reports its effects.
    pub fn predict<R: Request>(
        &mut self,
        id: OfficeId,
        request: R,
        options: WriteOptions,
    ) -> Result<Outcome<R::Answer>, CommandError> {
        let call =
            Call { reports_effects: true, ..Call::dry_run(vec![Task::new(request, options)]) };
        Outcome::from_reply::<R>(self.call(id, call)?.into_predictions()?.remove(0))
    }

    pub fn call(&mut self, id: OfficeId, call: Call) -> Reply {
        let [reply] = self.call_at_once(id, [call]);
        reply
    }

    /// Several commands that share a step.
    pub fn ask_at_once<const N: usize>(
        &mut self,
        id: OfficeId,
        commands: [Command; N],
    ) -> [Reply; N] {
        self.call_at_once(id, commands.map(Call::new))
    }

    /// Several calls that share a step.
    pub fn call_at_once<const N: usize>(&mut self, id: OfficeId, calls: [Call; N]) -> [Reply; N] {
        let now = self.now_at(id);
        let office = self.offices.get_mut(&id).unwrap();
        let requests = calls.map(|call| {
            self.requests += 1;
            office.core.handle(now, Input::Call(self.requests, call));
            self.requests
        });
        self.step(id);
        requests.map(|request| self.reply(id, request))
    }

    /// A command that shares its step with the frames that are on their way to the office.
    pub fn ask_before_mail(&mut self, id: OfficeId, command: Command) -> Reply {
        self.requests += 1;
        let core = &mut self.offices.get_mut(&id).unwrap().core;
        core.handle(self.now, Input::Call(self.requests, Call::new(command)));
        for (from, _, frame) in self.mail.iter().filter(|(_, to, _)| *to == id) {
            core.handle(self.now, Input::Received(*from, frame.clone()));
        }
        self.mail.retain(|(_, to, _)| *to != id);
        self.step(id);
        self.reply(id, self.requests)
    }

    /// Passes in a peer's frames until the step is full, as a busy node does, and then takes the step.
    pub fn receive_in_one_step(
        &mut self,
        id: OfficeId,
        from: OfficeId,
        frames: &mut VecDeque<Vec<u8>>,
    ) {
        let now = self.now_at(id);
        let core = &mut self.offices.get_mut(&id).unwrap().core;
        while !core.is_step_full()
            && let Some(frame) = frames.pop_front()
        {
            core.handle(now, Input::Received(from, frame));
        }
        self.step(id);
    }

    fn reply(&mut self, id: OfficeId, request: u64) -> Reply {
        // A write may wait until it is known which log to write it to.
        while !self.replies.contains_key(&request) {
            self.deliver();
            if self.replies.contains_key(&request) {
                break;
            }
            let due = self.offices[&id].core.next_due().0;
            self.elapse_to(due);
            self.input(id, Input::Tick);
        }
        self.replies.remove(&request).unwrap()
    }

    pub fn publish(&mut self, id: OfficeId, policy: &str, day: &str) -> Written {
        let event = json!({"type": "policy_start", "payload": {"policy_id": policy, "start_date": day, "title": policy}});
        self.ask(id, PolicyEvent::from_json(event).unwrap()).unwrap()
    }

    pub fn try_patch(
        &mut self,
        id: OfficeId,
        uid: &str,
        patch: Value,
    ) -> Result<Written, CommandError> {
        let patch = patch.as_object().unwrap().clone();
        self.ask(id, Patch { uid: uid.into(), patch, condition: Default::default() })
    }

    pub fn patch(&mut self, id: OfficeId, uid: &str, patch: Value) -> Written {
        self.try_patch(id, uid, patch).unwrap()
    }

    pub fn put(&mut self, id: OfficeId, uid: &str, event: Value) -> Written {
        let event = event.as_object().unwrap().clone();
        self.ask(id, Put { uid: uid.into(), event, condition: Default::default() }).unwrap()
    }

    pub fn event(&mut self, id: OfficeId, uid: &str) -> Option<EventView> {
        match self.ask(id, Event { uid: uid.into() }) {
            Ok(view) => Some(view),
            Err(CommandError::UnknownEvent(_)) => None,
            other => panic!("{other:?}"),
        }
    }

    pub fn conflicts(&mut self, id: OfficeId) -> Vec<ConflictView> {
        self.ask(id, ConflictsQuery::default()).unwrap()
    }

    pub fn status(&mut self, id: OfficeId) -> StatusView {
        self.ask(id, Status).unwrap()
    }

    pub fn alarms(&self, id: OfficeId) -> &[String] {
        &self.offices[&id].alarms
    }

    /// Asserts that all offices hold and show the same, and know it of each other.
    pub fn assert_agreed(&mut self) {
        let ids: Vec<_> = self.offices.keys().copied().collect();
        let first = self.status(ids[0]);
        for id in &ids {
            let status = self.status(*id);
            assert_eq!(
                status.frontier, first.frontier,
                "{id:?} holds something else than {:?}",
                ids[0]
            );
            assert_eq!(self.conflicts(*id), self.conflicts(ids[0]));
            let all = |world: &mut Self, id| {
                world
                    .ask(
                        id,
                        EventsQuery {
                            limit: 1000,
                            version: Version::Working,
                            ..Default::default()
                        },
                    )
                    .unwrap()
                    .0
            };
            assert_eq!(all(self, *id), all(self, ids[0]));
            for member in status.members {
                assert!(member.acknowledged, "{id:?} doesn't know that {} holds all", member.name);
            }
            assert_eq!(self.alarms(*id), &[] as &[String]);
        }
    }
}
