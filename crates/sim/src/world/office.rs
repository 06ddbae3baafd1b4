//! One simulated node: a core with its disk, its clocks and its queued inputs. `life::steps` drives it.
//!
//! Each office here has one key. After a key rotation, the old office is marked as retired, and a new one has its disk.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

use fasti_base::disk::Write;
use fasti_base::ids::{OfficeId, TicketId};
use fasti_base::time::{Instant, Now};
use fasti_core::{Core, Effect, Input};
use fasti_model::Appended;
use fasti_replication::log::entry::Signer;
use fasti_replication::log::row::Row;

use crate::mutation::Trust;
use crate::world::disk::Disk;
use crate::world::links::Frame;
use crate::world::{MILLISECOND, World};

/// The wall clock at the start: some day in November 2023, in milliseconds.
const WALL_START: i64 = 1_700_000_000_000;

/// Frames that a liar remembers.
const HEARD_MAX: usize = 64;

/// A step whose writes are on their way to the disk.
pub(crate) struct Commit {
    pub(crate) writes: Vec<Write>,
    pub(crate) effects: Vec<Effect>,
    /// The changes that it adds to the change feed.
    pub(crate) appended: Vec<Appended>,
}

/// The extra state of a liar, which is a malicious member.
#[derive(Default)]
pub(crate) struct Lies {
    /// Frames that it has sent or received, for replay attacks.
    pub(crate) heard: VecDeque<Rc<Frame>>,
    /// The entries that it has signed without its node, by the incarnation of their log.
    pub(crate) forged: BTreeMap<u64, Vec<Row>>,
    /// The highest operation counter that it has used for each event.
    pub(crate) numbers: BTreeMap<String, u32>,
    /// The fetch that it keeps open for each peer.
    pub(crate) drips: BTreeMap<usize, u32>,
    /// The counter of its last forged notice.
    pub(crate) counter: u64,
}

/// A node.
pub(crate) struct Office {
    pub(crate) id: OfficeId,
    pub(crate) signer: Signer,
    /// None while it is down.
    pub(crate) core: Option<Core>,
    /// Counts crashes, so that responses to an earlier process are dropped.
    pub(crate) process: u32,
    /// Counts starts and crashes, so that events that were scheduled before them are ignored.
    pub(crate) life: u32,
    pub(crate) disk: Disk,
    /// With `Mutation::LyingDisk`: the disk before the latest transaction.
    pub(crate) disk_before: Disk,
    /// An earlier copy of the disk, for a restore.
    pub(crate) backup: Disk,
    pub(crate) inbox: Vec<Input>,
    pub(crate) commit: Option<Commit>,
    /// When the next `Due` is planned for.
    pub(crate) due: Option<u64>,
    pub(crate) slow: bool,
    /// How far the wall clock is off, in milliseconds.
    pub(crate) clock_off: i64,
    /// The peers that it wants links with.
    pub(crate) wanted: BTreeSet<usize>,
    /// The offices that may connect to it.
    pub(crate) admits: BTreeSet<OfficeId>,
    pub(crate) tickets: BTreeSet<TicketId>,
    /// Whether the simulated users take it for an admin. It may have lost the role.
    pub(crate) admin: bool,
    /// `None` if it is honest.
    pub(crate) lies: Option<Lies>,
    /// For `Mutation::TrustLast`.
    pub(crate) trust: Trust,
    /// Whether it has moved to another key. It then never starts again.
    pub(crate) retired: bool,
    /// The members that a newcomer learned from its sponsor.
    pub(crate) bootstrap: BTreeSet<OfficeId>,
    /// It has been started once.
    pub(crate) started: bool,
}

impl Office {
    /// Whether it has been started, and still has this key.
    pub(crate) fn is_in_use(&self) -> bool {
        self.started && !self.retired
    }

    /// Whether it is running, and has processed and stored all of its inputs.
    pub(crate) fn is_idle(&self) -> bool {
        self.core.is_some()
            && self.commit.is_none()
            && self.inbox.is_empty()
            && !self.disk.has_pending_merges()
    }
}

impl World {
    /// Adds an office that is not started yet, and returns its index.
    pub(crate) fn add_office(&mut self, signer: Signer, disk: Disk) -> usize {
        let place = self.offices.len();
        let id = signer.office();
        let slow = self.rng.chance(self.scenario.disk.slow);
        let skew = self.scenario.clock.skew_seconds * 1000;
        let clock_off = self.rng.below(2 * skew + 1) as i64 - skew as i64;
        self.index_by_key.insert(id, place);
        self.offices.push(Office {
            id,
            signer,
            core: None,
            process: 0,
            life: 0,
            disk_before: Disk::default(),
            backup: Disk::default(),
            disk,
            inbox: Vec::new(),
            commit: None,
            due: None,
            slow,
            clock_off,
            wanted: BTreeSet::new(),
            admits: BTreeSet::new(),
            tickets: BTreeSet::new(),
            admin: false,
            lies: None,
            trust: Trust::default(),
            retired: false,
            bootstrap: BTreeSet::new(),
            started: false,
        });
        place
    }

    /// The two clocks of an office.
    pub(crate) fn clocks(&self, at: usize) -> Now {
        let wall = WALL_START + (self.now / MILLISECOND) as i64 + self.offices[at].clock_off;
        Now { monotonic: Instant(self.now), wall }
    }

    /// A random office, which may be down, retired or not started yet.
    pub(crate) fn some_office(&mut self) -> usize {
        self.rng.below(self.offices.len() as u64) as usize
    }

    pub(crate) fn some_running_office(&mut self) -> Option<usize> {
        let up: Vec<usize> =
            (0..self.offices.len()).filter(|at| self.offices[*at].core.is_some()).collect();
        self.rng.pick(&up).copied()
    }

    /// A random running office that the users take for an admin.
    pub(crate) fn some_admin(&mut self) -> Option<usize> {
        let is_admin = |at: &usize| self.offices[*at].admin && self.offices[*at].core.is_some();
        let admins: Vec<usize> = (0..self.offices.len()).filter(is_admin).collect();
        self.rng.pick(&admins).copied()
    }

    pub(crate) fn is_honest(&self, at: usize) -> bool {
        self.offices[at].lies.is_none()
    }

    /// Remembers a frame, if the office is a liar.
    pub(crate) fn overheard(&mut self, at: usize, frame: &Rc<Frame>) {
        if let Some(lies) = &mut self.offices[at].lies {
            if lies.heard.len() == HEARD_MAX {
                lies.heard.pop_front();
            }
            lies.heard.push_back(frame.clone());
        }
    }
}
