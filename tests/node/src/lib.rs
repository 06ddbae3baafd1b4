//! An in-memory node for tests of the API and its clients. It runs the real core, [`Handle`] and HTTP server on a free
//! port, without a disk or a peer network.
//!
//! A [`TestNode`] shares its `State` with the server. That stands in for the node's services, and runs one step of the core
//! for each command, so a write is complete when its reply arrives. Tests can inject failures there, and add concurrent edits
//! through [`Boston`].

mod paused_read;

use std::collections::VecDeque;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use fasti_api::internal::{MemoryNetworkStore, NetworkKeeper, QueuedCall};
use fasti_api::services::{
    AuditSink, BackupSource, ByteStream, Health, ServiceError, Services, Storage,
};
use fasti_api::testing::services;
use fasti_api::{Backups, DocumentInventory, Guard, Handle, Metric, MetricKind, Record, SignOn};
use fasti_base::disk::{Disk, DiskError, Each, Memory, Table, Write};
use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::{NetworkId, OfficeId, TicketId};
use fasti_base::level::Level;
use fasti_base::time::Now;
use fasti_core::{Config, Core, Effect, Input};
use fasti_model::Appended;
use fasti_model::command::{self, Call, Patch, Reply, Request as _};
use fasti_query::Reader;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::Signer;
use fasti_replication::statement::{Admit, Invite, Role};
use serde_json::Value;
use tokio::sync::{broadcast, mpsc, oneshot};

pub use self::paused_read::PausedRead;
use self::paused_read::{NextPause, PausingDisk};

/// A running test node. Dropping it stops it.
///
/// Its office is Denver, the network's founder. The other members are Boston (disconnected) and Austin (connected).
pub struct TestNode {
    /// Where it serves HTTP.
    pub address: SocketAddr,
    state: Arc<State>,
    stop: Option<oneshot::Sender<()>>,
    server: Option<JoinHandle<()>>,
}

struct State {
    network: NetworkId,
    disk: Arc<Memory>,
    /// The core's view of the disk.
    counted: Arc<CountingDisk>,
    /// A copy of the disk, until that changes.
    snapshot: Mutex<Option<Arc<Memory>>>,
    pause: NextPause,
    engine: Mutex<Engine>,
    audited: Mutex<Vec<Record>>,
    unready: AtomicBool,
    /// How far the cores' clocks are behind the machine's, in milliseconds.
    lag: AtomicI64,
    /// The chunks of the next backup.
    backup: Mutex<Vec<io::Result<Vec<u8>>>>,
}

struct Engine {
    core: Core,
    /// The injected error for each of the next commands. `None` lets one through to the core.
    failures: VecDeque<Option<CommandError>>,
    /// The same for the next commands that write.
    write_failures: VecDeque<Option<CommandError>>,
    /// Broadcasts committed changes to event streams.
    followers: Option<broadcast::Sender<Arc<[Appended]>>>,
    most_rows_read: u64,
}

/// A disk that counts the rows that are read from it.
struct CountingDisk {
    disk: Arc<dyn Disk>,
    rows: AtomicU64,
    /// See [`TestNode::take_rows_read`]. The core's disk and all snapshots share it.
    total: Arc<AtomicU64>,
    /// See [`TestNode::take_bytes_read`].
    bytes: AtomicU64,
}

impl Disk for CountingDisk {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        self.rows.fetch_add(1, Ordering::Relaxed);
        self.total.fetch_add(1, Ordering::Relaxed);
        let row = self.disk.get(table, key)?;
        self.bytes.fetch_add(row.as_ref().map_or(0, Vec::len) as u64, Ordering::Relaxed);
        Ok(row)
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        self.disk.range(table, from, &mut |key, value| {
            self.bytes.fetch_add(value.len() as u64, Ordering::Relaxed);
            self.rows.fetch_add(1, Ordering::Relaxed);
            self.total.fetch_add(u64::from(table != Table::Times), Ordering::Relaxed);
            each(key, value)
        })
    }
}

const DENVER: u8 = 0xaa;
const BOSTON: u8 = 0xbb;
const AUSTIN: u8 = 0xcc;

const DAY_MILLIS: i64 = 86_400_000;

fn signer(seed: u8) -> Signer {
    Signer::from_seed(&[seed; 32])
}

/// The time on a clock that is `lag` milliseconds behind.
fn now(lag: i64) -> Now {
    static START: std::sync::OnceLock<Instant> = std::sync::OnceLock::new();
    let passed = START.get_or_init(Instant::now).elapsed().as_micros() as u64;
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Now { monotonic: fasti_base::time::Instant(passed), wall: wall.as_millis() as i64 - lag }
}

fn locked<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
}

impl TestNode {
    /// The operator's token.
    pub const TOKEN: &'static str = "test-token";

    /// Starts a node with an empty calendar.
    ///
    /// # Panics
    /// If this machine has no free port or no memory.
    pub fn start() -> Self {
        Self::start_with(|_| ())
    }

    /// Like [`Self::start`], for a network that has not activated the levels above this one.
    ///
    /// # Panics
    /// If this machine has no free port or no memory.
    pub fn start_at_level(level: Level) -> Self {
        Self::launch(level, 0, |_| ())
    }

    /// Like [`Self::start`], but its writes are yesterday's until [`Self::begin_today`]. Policies then have a past.
    ///
    /// # Panics
    /// If this machine has no free port or no memory.
    pub fn start_yesterday() -> Self {
        Self::launch(Level::NEWEST, DAY_MILLIS, |_| ())
    }

    /// Sets its clock to the machine's.
    pub fn begin_today(&self) {
        self.state.lag.store(0, Ordering::Relaxed);
    }

    /// Like [`Self::start`], but `change` first adjusts the server's settings.
    ///
    /// # Panics
    /// If this machine has no free port or no memory.
    pub fn start_with(change: impl FnOnce(&mut Guard)) -> Self {
        Self::launch(Level::NEWEST, 0, change)
    }

    fn launch(level: Level, lag: i64, change: impl FnOnce(&mut Guard)) -> Self {
        let mut guard = Guard {
            token: Self::TOKEN.into(),
            tls: None,
            names: Vec::new(),
            behind_proxy: false,
            sign_on: SignOn::default(),
            zone: "UTC".into(),
        };
        change(&mut guard);
        let state = Arc::new(State::found_network(level, lag, &guard.zone));
        let handle = Arc::clone(&state).serve();

        let (keeper, network) = NetworkKeeper::new(&handle, MemoryNetworkStore::default());
        std::thread::spawn(|| keeper.on_demand().run());
        let handle = handle.with_network_document(network);

        let dir = tempfile::tempdir().unwrap();
        let inventory = DocumentInventory::open(dir.path().into()).unwrap();
        let handle = handle.with_inventory(Arc::new(inventory));

        let listener = TcpListener::bind(("127.0.0.1", 0)).unwrap();
        let address = listener.local_addr().unwrap();
        let (stop, stopped) = oneshot::channel();
        let server = std::thread::spawn(move || {
            let _dir = dir;
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let shutdown = async move { drop(stopped.await) };
            runtime
                .unwrap()
                .block_on(fasti_api::serve(listener, None, handle, guard, shutdown))
                .unwrap();
        });
        Self { address, state, stop: Some(stop), server: Some(server) }
    }

    /// This node's office.
    pub fn office(&self) -> OfficeId {
        signer(DENVER).office()
    }

    /// The network that it founded.
    pub fn network(&self) -> NetworkId {
        self.state.network
    }

    /// Sends a request directly to the core, without HTTP.
    ///
    /// # Errors
    /// The core's error.
    pub fn ask<R: command::Request>(&self, request: R) -> Result<R::Answer, CommandError> {
        self.state.ask(request)
    }

    /// Like [`Self::ask`], for a request with a user or options.
    ///
    /// # Errors
    /// The core's error.
    pub fn call(&self, call: Call) -> Reply {
        self.state.run(call)
    }

    /// Returns Boston with a copy of the current calendar. It receives no later changes, so its edits can conflict with
    /// them.
    pub fn boston(&self) -> Boston<'_> {
        let disk = Arc::new(Memory::clone(&self.state.disk));
        // These rows identify Denver's database, so the copy must get its own.
        let own = ["incarnation", "numbering"];
        disk.commit(&own.map(|it| Write { table: Table::Meta, key: it.into(), value: None }));
        let mut core = open(self.state.network, BOSTON, "UTC", disk.clone(), self.state.now());
        core.handle(self.state.now(), Input::Connected(self.office()));
        Boston { node: self, core, disk }
    }

    /// Makes the next command fail with `error`.
    pub fn fail_next(&self, error: CommandError) {
        self.fail_after(0, error);
    }

    /// Lets `commands` commands through, and fails the next one. Snapshot reads bypass the core and do not count.
    pub fn fail_after(&self, commands: usize, error: CommandError) {
        let successes = std::iter::repeat_n(None, commands);
        locked(&self.state.engine).failures.extend(successes.chain([Some(error)]));
    }

    /// Like [`Self::fail_after`], but counts only the commands that write.
    pub fn fail_write_after(&self, writes: usize, error: CommandError) {
        let successes = std::iter::repeat_n(None, writes);
        locked(&self.state.engine).write_failures.extend(successes.chain([Some(error)]));
    }

    /// The most rows that the core has read for one command since the last call.
    pub fn take_most_rows_read(&self) -> u64 {
        std::mem::take(&mut locked(&self.state.engine).most_rows_read)
    }

    /// The rows that the core and the readers of snapshots have read since the last call. It omits the keys of the time index,
    /// which all calendars share.
    pub fn take_rows_read(&self) -> u64 {
        self.state.counted.total.swap(0, Ordering::Relaxed)
    }

    /// The bytes in the rows that the core has read since the last call.
    pub fn take_bytes_read(&self) -> u64 {
        self.state.counted.bytes.swap(0, Ordering::Relaxed)
    }

    /// Pauses the next request that reads an entry with this text from a snapshot.
    pub fn pause_read_of(&self, text: &str) -> PausedRead {
        self.state.pause.set(text)
    }

    /// Cancels the failures from [`Self::fail_next`], [`Self::fail_after`] and [`Self::fail_write_after`].
    pub fn mend(&self) {
        let mut engine = locked(&self.state.engine);
        engine.failures.clear();
        engine.write_failures.clear();
    }

    /// Sets the chunks of the next backup. Without any, a backup request fails.
    pub fn set_backup(&self, pieces: Vec<io::Result<Vec<u8>>>) {
        *locked(&self.state.backup) = pieces;
    }

    /// Takes the audit records that were written since the last call.
    pub fn audited(&self) -> Vec<Record> {
        std::mem::take(&mut *locked(&self.state.audited))
    }

    /// Sets the readiness that `/readyz` reports.
    pub fn set_ready(&self, ready: bool) {
        self.state.unready.store(!ready, Ordering::Relaxed);
    }

    /// Stops the server as `SIGTERM` stops a node, and waits for it.
    pub fn stop(&mut self) {
        drop(self.stop.take());
        if let Some(server) = self.server.take() {
            let _ = server.join();
        }
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        self.stop();
    }
}

/// See [`TestNode::boston`].
pub struct Boston<'a> {
    node: &'a TestNode,
    core: Core,
    disk: Arc<Memory>,
}

impl Boston<'_> {
    /// Edits an event with a JSON Merge Patch, and replicates the edit to Denver immediately.
    ///
    /// # Panics
    /// If the core refuses it.
    pub fn patch(&mut self, uid: &str, patch: &Value) {
        let patch = patch.as_object().cloned().unwrap_or_else(Object::new);
        let patch = Patch { uid: uid.into(), patch, condition: Condition::Always };
        self.core.handle(self.node.state.now(), Input::Call(0, Call::new(patch)));
        let boston = self.core.office();
        self.node.state.input(Input::Connected(boston));
        for effect in step(&mut self.core, &self.disk, self.node.state.now()) {
            match effect {
                Effect::Reply(_, reply) => drop(Patch::from_reply(reply).unwrap()),
                Effect::Push { frame, .. } => {
                    if let Ok(Message::Push(_)) = Message::decode(&frame) {
                        self.node.state.input(Input::Received(boston, frame));
                    }
                }
                _ => {}
            }
        }
        self.node.state.input(Input::Disconnected(boston));
    }
}

fn open(network: NetworkId, office: u8, zone: &str, disk: Arc<dyn Disk>, now: Now) -> Core {
    let mut config = Config::new(network, signer(office), [office; 32]);
    config.version = fasti_replication::notice::Presence::tag_zone(&config.version, zone);
    Core::open(config, disk, now).unwrap()
}

fn step(core: &mut Core, disk: &Memory, now: Now) -> Vec<Effect> {
    let commit = |writes: &[Write]| {
        disk.commit(writes);
        Ok::<_, DiskError>(())
    };
    core.step(now).persist(commit).unwrap()
}

impl State {
    fn found_network(level: Level, lag: i64, zone: &str) -> Self {
        let now = now(lag);
        let disk = Arc::new(Memory::default());
        let (network, rows) =
            fasti_write::found_at_level(&signer(DENVER), "Denver", [DENVER; 16], now.wall, level)
                .unwrap();
        disk.commit(&rows);
        let counted = Arc::new(CountingDisk {
            disk: disk.clone(),
            rows: AtomicU64::new(0),
            total: Arc::default(),
            bytes: AtomicU64::new(0),
        });
        let core = open(network, DENVER, zone, counted.clone(), now);
        let state = Self {
            network,
            disk,
            counted,
            snapshot: Mutex::default(),
            pause: NextPause::default(),
            engine: Mutex::new(Engine {
                core,
                failures: VecDeque::new(),
                write_failures: VecDeque::new(),
                followers: None,
                most_rows_read: 0,
            }),
            audited: Mutex::default(),
            unready: AtomicBool::new(false),
            lag: AtomicI64::new(lag),
            backup: Mutex::default(),
        };

        for (seed, name) in [(BOSTON, "Boston"), (AUSTIN, "Austin")] {
            // A ticket is a key too. Inverting the seed keeps it apart from the office's own.
            let ticket_key = signer(!seed);
            let ticket = TicketId(ticket_key.office().0);
            let roles = vec![Role::Office];
            let invite = Invite { ticket, name: name.into(), roles, expires: i64::MAX };
            state.ask(invite).unwrap();
            let admit = Admit::new(&network, signer(seed).office(), &ticket_key);
            state.ask(admit).unwrap();
        }
        state.input(Input::Connected(signer(AUSTIN).office()));
        state
    }

    fn now(&self) -> Now {
        now(self.lag.load(Ordering::Relaxed))
    }

    /// Answers the commands of a new handle on a thread.
    fn serve(self: Arc<Self>) -> Handle {
        let (handle, mut end) = Handle::new(Services {
            health: self.clone(),
            storage: self.clone(),
            audit: self.clone(),
            backups: self.clone(),
            ..services(signer(DENVER).office(), Arc::clone(&self.disk))
        });
        locked(&self.engine).followers = Some(end.appended);
        std::thread::spawn(move || {
            while let Some(QueuedCall { call, reply, .. }) = end.commands.blocking_recv() {
                let _ = reply.send(self.run(call));
            }
        });
        handle
    }

    fn ask<R: command::Request>(&self, request: R) -> Result<R::Answer, CommandError> {
        R::from_reply(self.run(Call::new(request)))
    }

    fn run(&self, call: Call) -> Reply {
        // The server checks revocations in the background, which must not use up a failure that is meant for a request.
        let is_background =
            || ["CheckAccess", "SetAccess"].iter().any(|name| format!("{call:?}").contains(name));
        if let Some(Some(error)) = locked(&self.engine).failures.pop_front_if(|_| !is_background())
        {
            return Err(error);
        }
        if call.writes()
            && let Some(Some(error)) = locked(&self.engine).write_failures.pop_front()
        {
            return Err(error);
        }

        // Without a peer network, a command that the core does not answer in one step never completes.
        let unanswered = || Err(CommandError::Unavailable("it waits for others".into()));
        self.input(Input::Call(0, call)).unwrap_or_else(unanswered)
    }

    /// Gives the core an input, commits its step and tells followers. Returns the step's response, and drops other effects.
    fn input(&self, input: Input) -> Option<Reply> {
        let mut engine = locked(&self.engine);
        engine.core.handle(self.now(), input);
        let effects = step(&mut engine.core, &self.disk, self.now());

        let rows = self.counted.rows.swap(0, Ordering::Relaxed);
        engine.most_rows_read = engine.most_rows_read.max(rows);
        *locked(&self.snapshot) = None;

        let mut answer = None;
        for effect in effects {
            match effect {
                Effect::Reply(_, reply) => answer = Some(reply),
                Effect::Appended(changes) => {
                    if let Some(followers) = &engine.followers {
                        let _ = followers.send(changes.into());
                    }
                }
                _ => {}
            }
        }
        answer
    }
}

impl Health for State {
    fn unready(&self) -> Option<String> {
        self.unready.load(Ordering::Relaxed).then(|| "the log is being read; wait a moment".into())
    }

    fn not_admitted(&self) -> Option<String> {
        None
    }

    fn metrics(&self) -> Vec<Metric> {
        vec![Metric {
            name: "fasti_entries",
            help: "Entries in the log.",
            kind: MetricKind::Gauge,
            labels: Vec::new(),
            value: locked(&self.engine).core.entries() as f64,
        }]
    }
}

impl Storage for State {
    fn snapshot(&self) -> io::Result<Arc<dyn Disk>> {
        let mut snapshot = locked(&self.snapshot);
        let snapshot = snapshot.get_or_insert_with(|| Arc::new(Memory::clone(&self.disk))).clone();
        let disk = Arc::new(PausingDisk { snapshot, pause: self.pause.clone() });
        let total = Arc::clone(&self.counted.total);
        Ok(Arc::new(CountingDisk {
            disk,
            rows: AtomicU64::new(0),
            total,
            bytes: AtomicU64::new(0),
        }))
    }

    fn last_change(&self) -> u64 {
        Reader::office(&*self.disk).last_number().unwrap_or_default()
    }
}

impl AuditSink for State {
    fn append(&self, record: &Record) -> io::Result<()> {
        locked(&self.audited).push(record.clone());
        Ok(())
    }
}

impl BackupSource for State {
    fn stream(&self) -> Result<ByteStream, ServiceError> {
        let pieces = std::mem::take(&mut *locked(&self.backup));
        let (sender, receiver) = mpsc::channel(pieces.len().max(1));
        pieces.into_iter().try_for_each(|piece| sender.try_send(piece)).map_err(|_| "full")?;
        Ok(receiver)
    }

    fn schedule(&self) -> Option<Backups> {
        Some(Backups { every_s: 86_400, ..Backups::default() })
    }
}
