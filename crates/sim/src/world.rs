//! The world of a run: the virtual clock, the queue of what will happen, the offices with their disks, the links between
//! them, and external systems. Here stands what is, and what can be done with it; leaves what each happening means to
//! `life`, and what must hold to `oracles`.

pub(crate) mod apart;
pub(crate) mod disk;
pub(crate) mod lies;
pub(crate) mod links;
pub(crate) mod office;
pub(crate) mod reserved;
pub(crate) mod systems;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::rc::Rc;
use std::sync::Arc;

use fasti_core::outbox::Tried;
use fasti_core::{NetworkId, OfficeId};
use serde::Serialize;

use crate::measure::Meter;
use crate::memo::Memo;
use crate::mutation::Mutation;
use crate::rng::Rng;
use crate::scenario::Scenario;
use crate::trace::Trace;
use crate::world::apart::Apart;
use crate::world::disk::Shelf;
use crate::world::links::{Frame, Link, Partition};
use crate::world::office::Office;
use crate::world::systems::{Reach, Systems};

/// One second of simulated time.
pub(crate) const SECOND: u64 = 1_000_000;
/// One millisecond of simulated time.
pub(crate) const MILLISECOND: u64 = 1_000;

/// Something that will happen. Offices and link ends are numbers: their places in `World::offices`.
pub(crate) enum Happening {
    /// A frame arrives over the link's connection with this number.
    Arrive { from: usize, to: usize, epoch: u32, frame: Rc<Frame> },
    /// A dialler learns that its connection stands.
    Established { at: usize, peer: usize, epoch: u32 },
    /// An end notices, if it is still so, that it hears nothing any more.
    Silence { at: usize, peer: usize, epoch: u32 },
    /// An end learns that the other one is gone.
    Gone { at: usize, peer: usize, epoch: u32 },
    /// An office tries to connect.
    Dial { from: usize, to: usize },
    /// A commit is durable, if the office still runs in this life.
    Durable { at: usize, life: u32 },
    /// A deadline of the core.
    Due { at: usize, life: u32 },
    /// An office comes back.
    Restart { at: usize },
    /// Somebody edits.
    Edit,
    /// Somebody books, or changes what is booked.
    Book,
    /// Somebody decides about a policy.
    Decide,
    /// A user signs off a policy or saves a report.
    SignOff,
    /// Somebody erases an event.
    Erase,
    /// Somebody does something about external systems.
    Operate,
    /// An attempt to deliver gets to a system.
    Arrives(Box<Reach>),
    /// What came of it gets back, if the process still runs.
    Heard { at: usize, process: u32, tried: Box<Tried> },
    /// An office crashes.
    Crash,
    /// The network divides ...
    Divide { planned: bool },
    /// ... and heals.
    Heal { partition: u64 },
    /// A frame that no honest peer would send.
    Garbage,
    /// A member signs another entry for a place of its log.
    Equivocate,
    /// A liar lies.
    Lie,
    /// A liar keeps a fetch going and brings nothing.
    Drip { from: usize, to: usize, fetch: u32 },
    /// Somebody is removed.
    Remove,
    /// An office's role or name changes.
    EditMember,
    /// An office draws a new key.
    Rotate,
    /// An admin replaces an office's key.
    ReplaceKey,
    /// The office restarts with the key that an admin gave it.
    UseReplacement { old: usize, new: usize },
    /// It goes on under it, if others have heard of it.
    TakeOver { old: usize, new: usize },
    /// A wall clock jumps.
    Jump,
    /// Somebody is invited.
    Invite,
    /// A newcomer asks a member to be admitted, with its ticket.
    Knock { newcomer: usize },
    /// Some offices are compared.
    Compare,
}

struct Planned {
    at: u64,
    number: u64,
    what: Happening,
}

impl PartialEq for Planned {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Planned {}

impl PartialOrd for Planned {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Planned {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.number).cmp(&(other.at, other.number))
    }
}

/// What a run amounted to.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Stats {
    /// Simulated time in microseconds.
    pub simulated_us: u64,
    /// How many things happened.
    pub happenings: u64,
    /// Steps of cores.
    pub steps: u64,
    /// Transactions.
    pub commits: u64,
    /// Frames sent.
    pub frames: u64,
    /// Bytes in them.
    pub bytes: u64,
    /// Bytes of notices among them: presence, what is held, how systems fare.
    pub notices: u64,
    /// Of those, the bytes of notices that had not been sent to their receiver before. Counted only in a measured run.
    pub first_notice_bytes: u64,
    /// Edits that were answered as written.
    pub edits: u64,
    /// Bookings that were answered as written.
    pub booked: u64,
    /// Proposals, approvals and withdrawals that were answered as written.
    pub decided: u64,
    /// Erasures that were answered as written.
    pub erased: u64,
    /// Entries of which an office has destroyed at the end what they said.
    pub destroyed: u64,
    /// Claims that somebody called settled.
    pub settled: u64,
    /// How often such a claim was looked for where it has to be held.
    pub kept: u64,
    /// Settled claims that may be displaced, as somebody broke a promise on which they hang.
    pub excused: u64,
    /// Those that were.
    pub displaced: u64,
    /// Subscriptions of external systems that were asked for.
    pub systems: u64,
    /// Attempts to deliver.
    pub deliveries: u64,
    /// Those whose confirmation came back.
    pub confirmed: u64,
    /// Deliveries that were given up.
    pub dead: u64,
    /// Deliveries, events and times that were asked for again.
    pub replayed: u64,
    /// What systems said of events and offices took over.
    pub taken_over: u64,
    /// Deliveries that came later than what is newer.
    pub stale: u64,
    /// Crashes.
    pub crashes: u64,
    /// How often somebody was told all that an office holds in another order.
    pub witnesses: u64,
    /// Offices that came in the course of the run.
    pub joined: u64,
    /// Removals that were answered as done.
    pub removals: u64,
    /// Offices that went on under a new key.
    pub rotated: u64,
    /// Key replacements that are effective at the end.
    pub replaced: u64,
    /// Key replacements that lost to a concurrent entry.
    pub replacements_lost: u64,
    /// Successful requests to activate a feature level.
    pub activations: u64,
    /// Checked fields whose concurrent values were written below level 3, at mixed levels, and from level 3 on.
    pub winners_checked: [u64; 3],
    /// Successful requests to change an office's role or name.
    pub member_edits: u64,
    /// The most entries that one office rejected because their authors lacked a role.
    pub lacked_role: u64,
    /// New sign-offs.
    pub signed_off: u64,
    /// Receipts in reports that were compared with what happened.
    pub receipts_checked: u64,
    /// Lies told.
    pub lies: u64,
    /// Entries that a removal cuts off at the end.
    pub cut: u64,
    /// Forged entries that count at the end: of liars who were not removed, or as others had built upon them.
    pub stayed: u64,
    /// Entries in the log at the end.
    pub entries: u64,
    /// How long all needed to agree after the faults, in simulated microseconds.
    pub healed_us: u64,
    /// How long it took from when all systems had confirmed all until every office knew that, in simulated microseconds.
    pub told_us: u64,
}

/// All that there is.
pub(crate) struct World {
    pub(crate) scenario: Scenario,
    pub(crate) mutation: Mutation,
    /// Microseconds since the start.
    pub(crate) now: u64,
    queue: BinaryHeap<Reverse<Planned>>,
    planned: u64,
    pub(crate) rng: Rng,
    pub(crate) trace: Trace,
    pub(crate) stats: Stats,
    pub(crate) network: NetworkId,
    pub(crate) memo: Arc<Memo>,
    pub(crate) shelf: Shelf,
    pub(crate) offices: Vec<Office>,
    pub(crate) places: BTreeMap<OfficeId, usize>,
    pub(crate) links: BTreeMap<(usize, usize), Link>,
    pub(crate) partitions: BTreeMap<u64, Partition>,
    pub(crate) apart: Apart,
    /// Whether faults and edits still happen.
    pub(crate) unkind: bool,
    pub(crate) systems: Systems,
    pub(crate) meter: Option<Meter>,
    /// Frames from honest offices to honest ones.
    pub(crate) honest_frames: u64,
    /// The greetings that `Mutation::Chatter` keeps going.
    pub(crate) echoed: Vec<Rc<Frame>>,
    /// How many entries all had at the start.
    pub(crate) base: usize,
    /// Counts what liars write, each with a mark of its own.
    pub(crate) forged: u64,
}

impl World {
    pub(crate) fn new(scenario: &Scenario, seed: u64, mutation: Mutation) -> Self {
        Self {
            scenario: scenario.clone(),
            mutation,
            now: 0,
            queue: BinaryHeap::new(),
            planned: 0,
            rng: Rng::new(seed),
            trace: Trace::default(),
            stats: Stats::default(),
            network: NetworkId([0; 32]),
            memo: Arc::new(Memo::default()),
            shelf: Shelf::default(),
            offices: Vec::new(),
            places: BTreeMap::new(),
            links: BTreeMap::new(),
            partitions: BTreeMap::new(),
            apart: Apart::default(),
            unkind: true,
            systems: Systems::default(),
            meter: None,
            honest_frames: 0,
            echoed: Vec::new(),
            base: 0,
            forged: 0,
        }
    }

    /// Plans something for so much later.
    pub(crate) fn after(&mut self, micros: u64, what: Happening) {
        let at = self.now + micros;
        self.planned += 1;
        self.queue.push(Reverse(Planned { at, number: self.planned, what }));
    }

    /// Notes for the trace what happens at an office. `text` is asked for only if lines are printed.
    pub(crate) fn note(
        &mut self,
        at: usize,
        kind: &str,
        bytes: &[u8],
        text: impl FnOnce() -> String,
    ) {
        self.trace.note(self.now, at, kind, bytes, text);
    }

    /// Goes on to what happens next, up to (and at) this moment; or to this moment, if nothing does.
    pub(crate) fn next(&mut self, end: u64) -> Option<Happening> {
        let is_due = self.queue.peek().is_some_and(|Reverse(next)| next.at <= end);
        let Some(Reverse(next)) = is_due.then(|| self.queue.pop()).flatten() else {
            self.now = end;
            self.stats.simulated_us = end;
            return None;
        };
        self.now = next.at;
        self.stats.happenings += 1;
        Some(next.what)
    }

    /// Plans the next of something that happens at random moments with this mean interval (0: never).
    pub(crate) fn some_time(&mut self, mean: u64, what: Happening) {
        if mean > 0 && self.unkind {
            // Uniform up to twice the mean: no logarithms, whose last bits differ between platforms.
            let delay = self.rng.within([1, 2 * mean]);
            self.after(delay, what);
        }
    }
}
