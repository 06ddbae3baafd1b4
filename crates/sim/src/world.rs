//! The simulated state of a run: the virtual clock, the queue of scheduled events, the offices with their disks, the links
//! between them, and external systems. `life` handles the events, and `oracles` checks the invariants.
//!
//! Malicious members are called liars in the code. An office's `life` counts its starts and crashes, and a link's `epoch`
//! counts its connections. An event carries those numbers, so that it can be ignored after a crash or a reconnection.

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

use fasti_base::ids::{NetworkId, OfficeId};
use fasti_model::systems::Tried;
use serde::Serialize;

use crate::measure::Meter;
use crate::memo::Memo;
use crate::mutation::Mutation;
use crate::rng::Rng;
use crate::scenario::Scenario;
use crate::trace::Trace;
use crate::world::apart::Apart;
use crate::world::disk::EntryIndex;
use crate::world::links::{Frame, Link, Partition};
use crate::world::office::Office;
use crate::world::systems::{InFlight, Systems};

/// One second of simulated time.
pub(crate) const SECOND: u64 = 1_000_000;
/// One millisecond of simulated time.
pub(crate) const MILLISECOND: u64 = 1_000;

/// A scheduled event. Offices are identified by their indexes in `World::offices`.
pub(crate) enum Happening {
    /// A frame arrives over the link's connection with this number.
    FrameArrives { from: usize, to: usize, epoch: u32, frame: Rc<Frame> },
    /// The dialing office learns that its connection is established.
    Established { at: usize, peer: usize, epoch: u32 },
    /// One end times out, if the link is still cut.
    Timeout { at: usize, peer: usize, epoch: u32 },
    /// An end learns that the other one is gone.
    PeerGone { at: usize, peer: usize, epoch: u32 },
    /// An office tries to connect.
    Dial { from: usize, to: usize },
    /// A commit is durable, if the office still runs in this life.
    Durable { at: usize, life: u32 },
    /// A deadline of the core.
    Due { at: usize, life: u32 },
    /// An office comes back.
    Restart { at: usize },
    /// A user edits an event or publishes a policy.
    Edit,
    /// A user books a resource, or changes a booking or a resource.
    Book,
    /// A user proposes, approves, rejects or withdraws a policy.
    Decide,
    /// A user signs off a policy or saves a report.
    SignOff,
    /// An admin erases an event.
    Erase,
    /// An operator manages a subscription.
    Operate,
    /// A delivery attempt reaches its system.
    AttemptArrives(Box<InFlight>),
    /// An attempt's outcome reaches its office, if the same process still runs.
    OutcomeArrives { at: usize, process: u32, tried: Box<Tried> },
    /// An office crashes.
    Crash,
    /// A partition begins. The scenario sets the time of a `planned` one, and others are random.
    Partition { planned: bool },
    /// A partition ends.
    Heal { partition: u64 },
    /// A frame that no honest peer would send.
    Garbage,
    /// A member signs a second entry for one position in its log.
    Equivocate,
    /// A liar attacks.
    Lie,
    /// A liar keeps a fetch open with empty chunks.
    Drip { from: usize, to: usize, fetch: u32 },
    /// An office is removed, or leaves.
    Remove,
    /// An office's role or name changes.
    EditMember,
    /// An office draws a new key.
    Rotate,
    /// An admin replaces an office's key.
    ReplaceKey,
    /// The office restarts with the key that an admin gave it.
    UseReplacement { old: usize, new: usize },
    /// An office restarts with its rotated key, once another member knows that key.
    UseRotatedKey { old: usize, new: usize },
    /// A wall clock jumps.
    ClockJump,
    /// An admin invites a newcomer.
    Invite,
    /// A newcomer asks a member to be admitted, with its ticket.
    RequestAdmission { newcomer: usize },
    /// Some offices are compared.
    Compare,
}

/// An event in the queue. Events at the same time run in the order in which they were scheduled.
struct Planned {
    at: u64,
    number: u64,
    happening: Happening,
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

/// A run's counters.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Stats {
    /// Simulated time in microseconds.
    pub simulated_us: u64,
    /// Events that were run.
    pub happenings: u64,
    /// Steps of cores.
    pub steps: u64,
    /// Transactions.
    pub commits: u64,
    /// Frames sent.
    pub frames: u64,
    /// Bytes in them.
    pub bytes: u64,
    /// Of those, the bytes of notices: presence, acknowledgments and the states of systems.
    pub notices: u64,
    /// Of those, the bytes of notices that had not been sent to their receiver before. Counted only in a measured run.
    pub first_notice_bytes: u64,
    /// Successful edits.
    pub edits: u64,
    /// Successful bookings.
    pub booked: u64,
    /// Successful proposals, approvals and withdrawals.
    pub decided: u64,
    /// Successful erasures.
    pub erased: u64,
    /// The most entries whose content one office has destroyed at the end.
    pub destroyed: u64,
    /// Booked slots that an office reported as settled.
    pub settled: u64,
    /// Checks that an office still holds such a slot.
    pub kept: u64,
    /// Settled slots that may be displaced, because they depend on a broken promise.
    pub excused: u64,
    /// Of those, the ones that were displaced.
    pub displaced: u64,
    /// Requests to subscribe an external system.
    pub systems: u64,
    /// Attempts to deliver.
    pub deliveries: u64,
    /// Those whose confirmation came back.
    pub confirmed: u64,
    /// Deliveries that were given up.
    pub dead: u64,
    /// Replays of deliveries, events and periods.
    pub replayed: u64,
    /// Edits that offices imported from systems.
    pub taken_over: u64,
    /// Deliveries that arrived after a newer version.
    pub stale: u64,
    /// Crashes.
    pub crashes: u64,
    /// Checks in which a fresh node received an office's entries in another order.
    pub witnesses: u64,
    /// Offices that joined during the run.
    pub joined: u64,
    /// Successful removals.
    pub removals: u64,
    /// Completed key rotations.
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
    /// Forged entries that count at the end, because their liar was not removed or others had built on them.
    pub stayed: u64,
    /// Entries in the log at the end.
    pub entries: u64,
    /// How long all needed to agree after the faults, in simulated microseconds.
    pub healed_us: u64,
    /// The time from the last system's confirmation until every office knew of it, in simulated microseconds.
    pub told_us: u64,
}

/// All simulated state.
pub(crate) struct World {
    pub(crate) scenario: Scenario,
    pub(crate) mutation: Mutation,
    /// Microseconds since the start.
    pub(crate) now: u64,
    queue: BinaryHeap<Reverse<Planned>>,
    /// The number of events that were ever scheduled.
    planned: u64,
    pub(crate) rng: Rng,
    pub(crate) trace: Trace,
    pub(crate) stats: Stats,
    pub(crate) network: NetworkId,
    pub(crate) memo: Arc<Memo>,
    pub(crate) entry_index: EntryIndex,
    pub(crate) offices: Vec<Office>,
    /// Each key's index in `offices`.
    pub(crate) index_by_key: BTreeMap<OfficeId, usize>,
    pub(crate) links: BTreeMap<(usize, usize), Link>,
    pub(crate) partitions: BTreeMap<u64, Partition>,
    pub(crate) apart: Apart,
    /// Whether faults and edits still happen. False in a run's final phases.
    pub(crate) injects_faults: bool,
    pub(crate) systems: Systems,
    pub(crate) meter: Option<Meter>,
    /// Frames from honest offices to honest ones.
    pub(crate) honest_frames: u64,
    /// The greetings that `Mutation::Chatter` keeps going.
    pub(crate) echoed: Vec<Rc<Frame>>,
    /// The number of entries that every office had at the start.
    pub(crate) initial_entries: usize,
    /// The number of forged edits. Each has its number as a marker in its title.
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
            entry_index: EntryIndex::default(),
            offices: Vec::new(),
            index_by_key: BTreeMap::new(),
            links: BTreeMap::new(),
            partitions: BTreeMap::new(),
            apart: Apart::default(),
            injects_faults: true,
            systems: Systems::default(),
            meter: None,
            honest_frames: 0,
            echoed: Vec::new(),
            initial_entries: 0,
            forged: 0,
        }
    }

    /// Schedules an event after a delay.
    pub(crate) fn after(&mut self, micros: u64, happening: Happening) {
        let at = self.now + micros;
        self.planned += 1;
        self.queue.push(Reverse(Planned { at, number: self.planned, happening }));
    }

    /// Records an event at an office in the trace. `text` is called only if lines are printed.
    pub(crate) fn note(
        &mut self,
        at: usize,
        kind: &str,
        bytes: &[u8],
        text: impl FnOnce() -> String,
    ) {
        self.trace.note(self.now, at, kind, bytes, text);
    }

    /// Advances the clock to the next event, and returns it. If none is due by `end`, advances the clock to `end`.
    pub(crate) fn next(&mut self, end: u64) -> Option<Happening> {
        let is_due = self.queue.peek().is_some_and(|Reverse(next)| next.at <= end);
        let next = if is_due { self.queue.pop() } else { None };
        let Some(Reverse(next)) = next else {
            self.now = end;
            self.stats.simulated_us = end;
            return None;
        };
        self.now = next.at;
        self.stats.happenings += 1;
        Some(next.happening)
    }

    /// Schedules an event after a random delay with this mean. Does nothing for a mean of 0, or once faults have ended.
    pub(crate) fn schedule_random(&mut self, mean: u64, happening: Happening) {
        if mean > 0 && self.injects_faults {
            // Uniform up to twice the mean: no logarithms, whose last bits differ between platforms.
            let delay = self.rng.within([1, 2 * mean]);
            self.after(delay, happening);
        }
    }
}
