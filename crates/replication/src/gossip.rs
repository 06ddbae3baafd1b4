//! Replication of entries and notices between peers.
//!
//! A *peer* is an office with which this node has a link. A node's frontier has one line for the last entry of each log, so
//! two nodes with equal frontiers hold the same entries. A small network is a full mesh: see [`overlay`].
//!
//! New entries are pushed (`push`) and relayed (`forward`). Anti-entropy repairs losses: peers compare frontiers (`dispatch`)
//! and fetch missing entries (`fetch`). Offices acknowledge entries in notices (`notices`). Gossip never
//! decides an entry's verdict; [`crate::replica`] does.
//!
//! The state per linked peer is small: the point up to which it holds this node's entries, the notices that it has
//! seen, and its missing links. One fetch runs at a time. This module defines that state, and tracks the links. `timers`
//! has everything that runs at a set time.

pub mod catch_up;
pub mod clocks;
pub mod contacts;
mod dispatch;
mod fetch;
mod forward;
pub mod known;
pub mod latest;
pub mod message;
mod notices;
pub mod outgoing;
pub mod overlay;
mod parts;
pub(crate) mod pending;
pub mod polls;
mod present;
mod push;
mod rounds;
mod routes;
mod stalls;
mod timers;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{LogId, OfficeId};
use fasti_base::time::{Instant, Now, Rng, SECOND};

use self::clocks::Clocks;
use self::contacts::Contacts;
use self::parts::PartialList;
use self::polls::Polls;
use self::present::Preview;
use self::push::Allowance;
use self::rounds::Rounds;
use self::stalls::Stalls;
use crate::gossip::latest::LatestNotices;
use crate::gossip::message::{Message, Route};
use crate::gossip::outgoing::Outgoing;
use crate::gossip::overlay::Overlay;
use crate::gossip::pending::BundleBuffer;
use crate::log::graph::{Index, Line};
use crate::replica::Replica;

/// The interval at which an idle node compares frontiers with one peer, in rotation. It is the worst-case delay after a
/// lost push, and costs 72 bytes.
const HEARTBEAT: u64 = 10 * SECOND;

/// An acknowledgment crosses a network of 1,000 offices in about 90 seconds.
const ACKNOWLEDGMENT_MS_MAX: i64 = 180_000;

/// The state of one link.
#[derive(Debug, Default)]
struct Peer {
    /// Its *boot number*: a random number that it draws at each start, so that a restart shows.
    boot: Option<u64>,
    /// It holds all of this node's entries below this index.
    synced_below: Index,
    /// It has seen this node's notices up to this version.
    notices_seen: u64,
    /// The number of consecutive heartbeats with a different notice digest.
    notice_mismatches: u32,
    /// The version of this node's notices during those heartbeats. The count restarts when it changes.
    mismatches_version: u64,
    /// Its neighbors without a link, once it has reported them.
    unlinked: Option<BTreeSet<OfficeId>>,
    /// The missing links that this node last reported to it.
    reported_unlinked: Option<BTreeSet<OfficeId>>,
    /// The offices that it reaches through others, each with those others.
    routes: BTreeMap<OfficeId, Vec<OfficeId>>,
    /// The routes that this node last reported to it.
    reported_routes: Vec<Route>,
    /// This node's entry count when it last sent its frontier to the peer.
    frontier_sent_at: Option<Index>,
    /// The lines of its frontier that this node lacked on receipt.
    offers: PartialList<Line>,
    /// Its entry count in that frontier.
    offered_entries: u64,
    /// The ranges that it requests, until the last part arrives.
    wants: PartialList<(LogId, u64)>,
    /// The logs for which its last fetch delivered entries that do not follow the stored ones.
    diverged_logs: BTreeSet<LogId>,
    /// The number of consecutive failed fetches.
    failures: u32,
    /// The number of its messages that were refused.
    refusals: u64,
    /// The earliest time for the next fetch from it.
    paused_until: Instant,
    /// The wall-clock time of its last frame.
    last_seen: i64,
    /// It has been sent a preview.
    has_preview: bool,
}

impl Peer {
    /// Whether it has sent a complete, nonempty offer.
    fn has_offer(&self) -> bool {
        self.offers.whole && !self.offers.list.is_empty()
    }

    /// Whether it has reported that it has no link with an office.
    fn lacks_link_to(&self, office: &OfficeId) -> bool {
        self.unlinked.as_ref().is_some_and(|unlinked| unlinked.contains(office))
    }
}

/// The running request for missing entries.
#[derive(Debug)]
struct Fetch {
    from: OfficeId,
    /// The peer repeats it in each chunk, which tells those from the chunks of an abandoned fetch.
    number: u32,
    /// The fetch ends unless new entries arrive by this time.
    deadline: Instant,
    /// The limit for extending `deadline`.
    end: Instant,
}

/// A deadline and its reason.
type Due = (Instant, &'static str);

/// The amount of data from peers that a node keeps, apart from stored entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// The number of bundles that wait for missing ancestors.
    pub waiting: usize,
    /// Their size in bytes.
    pub waiting_bytes: usize,
    /// The number of frontier lines that linked peers offer and this node lacks.
    pub offered: usize,
    /// The number of notices.
    pub notices: usize,
}

/// One node's side of the gossip protocol.
///
/// The caller reports links, messages and time, and sends [`Self::take_effects`] once the step's writes are durable.
pub struct Gossip {
    office: OfficeId,
    /// Each office's latest notices.
    pub latest: LatestNotices,
    /// This office's position in the topology.
    pub overlay: Overlay,
    /// The offices to link with in place of unreachable neighbors: see `forward`.
    pub substitutes: BTreeSet<OfficeId>,
    peers: BTreeMap<OfficeId, Peer>,
    /// The offsets of the peers' clocks.
    pub clocks: Clocks,
    /// The wall-clock time of the last frame from each office whose link was lost.
    last_seen: BTreeMap<OfficeId, i64>,
    /// The last contact with each office.
    pub contacts: Contacts,
    stalls: Stalls,
    /// Each member's use of its rate limit: see `push`.
    pub(crate) allowances: BTreeMap<OfficeId, Allowance>,
    /// The bundles that arrived before their ancestors.
    pending: BundleBuffer,
    fetch: Option<Fetch>,
    /// The number of the last fetch.
    last_fetch_number: u32,
    /// The progress of a new node's preview of the events.
    preview: Preview,
    /// Some peer was seen to hold no entry of this office that this node lacks. After a restore, a peer may hold some.
    heard_of_ourselves: bool,
    /// A random number that identifies this run of the node.
    boot: u64,
    rng: Rng,
    heartbeat_due: Instant,
    /// The peer of the last heartbeat.
    heartbeat_last: Option<OfficeId>,
    /// The peers to ask for missing ancestors, and when.
    gaps: BTreeMap<OfficeId, Instant>,
    /// When the next batch of notices is sent.
    notices_due: Option<Instant>,
    /// The end of the pause after the last batch.
    notices_pause: Instant,
    /// In a large network, when routine notices are sent.
    rounds: Rounds,
    /// In a large network, the requests for early acknowledgments of an edit.
    polls: Polls,
    /// A peer returned a notice that this office signed before its disk was restored.
    pub heard_own: bool,
    /// When other offices' notices must be stored.
    save_due: Option<Instant>,
    /// The entry count at the last acknowledgment.
    acknowledged: Option<Index>,
    /// This node's addresses and program version, for its presence notice.
    addresses: Vec<String>,
    version: String,
    /// The results of [`Self::take_effects`] and [`Self::take_alarms`].
    effects: Vec<Outgoing>,
    alarms: Vec<String>,
}

impl Gossip {
    /// Starts without peers. `seed` determines the boot number and all jitter, and `version` is announced in the
    /// presence notice.
    pub fn new(office: OfficeId, seed: u64, version: String, now: Now) -> Self {
        let mut rng = Rng(seed);
        let boot = rng.next();
        Self {
            office,
            latest: LatestNotices::default(),
            overlay: Overlay::default(),
            substitutes: BTreeSet::new(),
            peers: BTreeMap::new(),
            clocks: Clocks::new(now),
            last_seen: BTreeMap::new(),
            contacts: Contacts::default(),
            stalls: Stalls::default(),
            allowances: BTreeMap::new(),
            pending: BundleBuffer::default(),
            fetch: None,
            last_fetch_number: 0,
            preview: Preview::default(),
            heard_of_ourselves: false,
            boot,
            // Not before links are up, if they can be.
            heartbeat_due: now.monotonic.after(HEARTBEAT / 2 + rng.below(HEARTBEAT / 2)),
            heartbeat_last: None,
            rng,
            gaps: BTreeMap::new(),
            // The first link schedules them.
            notices_due: None,
            notices_pause: now.monotonic,
            rounds: Rounds::new(),
            polls: Polls::default(),
            heard_own: false,
            save_due: None,
            acknowledged: None,
            addresses: Vec::new(),
            version,
            effects: Vec::new(),
            alarms: Vec::new(),
        }
    }

    /// The linked peers.
    pub fn peers(&self) -> impl Iterator<Item = OfficeId> {
        self.peers.keys().copied()
    }

    /// The current sizes of the buffers that peers can fill.
    pub fn load(&self) -> Load {
        let (waiting, waiting_bytes) = self.pending.load();
        let offered = self.peers.values().map(|peer| peer.offers.list.len()).sum();
        Load { waiting, waiting_bytes, offered, notices: self.latest.len() }
    }

    /// An estimate of the entries still to fetch, from the count that the serving peer reported.
    pub fn awaited(&self, replica: &Replica) -> u64 {
        let from = match (&self.fetch, self.preview) {
            (Some(fetch), _) => fetch.from,
            (None, Preview::Requested { source, .. }) => source,
            _ => return 0,
        };
        let offered = self.peers.get(&from).map_or(0, |peer| peer.offered_entries);
        offered.saturating_sub(u64::from(replica.graph().len()))
    }

    /// Whether some peer was seen to hold no entry of this office that this node lacks, and no peer offers one.
    pub fn heard_of_ourselves(&self, replica: &Replica) -> bool {
        let own = replica.office();
        let mut offers = self.peers.values().flat_map(|peer| &peer.offers.list);
        self.heard_of_ourselves
            && !offers
                .any(|line| line.log.author == own && replica.graph().index(&line.hash).is_none())
    }

    /// Advances the time. If the wall clock was set, greets all peers to compare clocks again.
    pub fn turn(&mut self, replica: &Replica, now: Now) {
        self.stalls.turn(now.monotonic);
        if self.clocks.turn(now) && !self.peers.is_empty() {
            self.send_hello(replica, self.peers.keys().copied().collect());
        }
    }

    /// Whether this node has a direct link with an office.
    pub fn is_connected(&self, office: &OfficeId) -> bool {
        self.peers.contains_key(office)
    }

    /// Whether the direct link with an office keeps breaking. It may be up at the moment.
    pub fn is_stalled(&self, office: &OfficeId) -> bool {
        self.stalls.is_stalled(office)
    }

    /// The offices for which [`Self::is_stalled`] is true.
    pub fn stalled_peers(&self) -> impl Iterator<Item = OfficeId> {
        self.stalls.stalled()
    }

    /// Whether a linked office offers entries that this node lacks.
    pub fn has_offer_from(&self, replica: &Replica, office: &OfficeId) -> bool {
        let mut offers = self.peers.get(office).into_iter().flat_map(|peer| &peer.offers.list);
        offers.any(|line| replica.graph().index(&line.hash).is_none())
    }

    /// In a large network, most offices have no link with each other and an idle one sends nothing. It counts as reachable
    /// until it misses the round in which it should acknowledge an entry. `lag` is the age of the oldest such entry.
    pub fn seems_reachable(
        &self,
        replica: &Replica,
        office: &OfficeId,
        lag: impl FnOnce() -> i64,
    ) -> bool {
        let patience =
            rounds::interval_ms(replica.roster().members().len()) + ACKNOWLEDGMENT_MS_MAX;
        // A lost link counts unless a notice from that office has arrived by another route since.
        let lost_link = self.overlay.neighbours.contains(office)
            && self.last_seen.get(office).copied() >= self.latest.last_heard(office);
        !self.overlay.mesh && !self.peers.is_empty() && !lost_link && lag() < patience
    }

    /// The warnings for operators since the last call.
    pub fn take_alarms(&mut self) -> Vec<String> {
        std::mem::take(&mut self.alarms)
    }

    /// Whether this machine's clock is too far from those of its peers to date an entry.
    pub fn clock_stops_writes(&self) -> bool {
        self.clocks.view().is_some_and(|clock| clock.stops)
    }

    /// Tells each peer with a different clock how many other peers agree with either.
    pub fn report_clocks(&mut self) {
        for (to, witnesses) in self.clocks.take_reports() {
            let frame = Message::Clocks(witnesses).encode();
            self.effects.push(Outgoing::Push { to: vec![to], frame });
        }
    }

    /// Whether messages wait to be sent.
    pub fn has_effects(&self) -> bool {
        !self.effects.is_empty()
    }

    /// The messages to send since the last call.
    pub fn take_effects(&mut self) -> Vec<Outgoing> {
        std::mem::take(&mut self.effects)
    }

    /// Sends a list: a single part on the push lane, and several on the sync lane, as fast as the peer reads them.
    fn send_parts(&mut self, to: OfficeId, parts: impl Iterator<Item = Message>) {
        let mut frames: Vec<_> = parts.map(|part| part.encode()).collect();
        self.effects.push(match frames.len() {
            1 => Outgoing::Push { to: vec![to], frame: frames.remove(0) },
            _ => Outgoing::Sync { to, frames },
        });
    }

    // ---- Links ----

    /// Records a new link and starts a frontier comparison. Ignores a removed office.
    pub fn connected(&mut self, replica: &mut Replica, now: Now, peer: OfficeId) {
        if replica.roster().removed().contains_key(&peer) {
            return;
        }
        let state = self.peers.entry(peer).or_default();
        state.last_seen = now.wall;
        self.contacts.note(peer, now.wall, now);
        self.stalls.connected(peer, now.monotonic);
        // It may have bodies that no other peer had.
        replica.retry_missing_bodies();
        self.send_hello(replica, vec![peer]);
        self.report_now(replica, now);
    }

    /// Records a lost link, and moves a fetch that used it to another peer.
    pub fn disconnected(&mut self, replica: &Replica, now: Now, peer: OfficeId) {
        self.clocks.forget(&peer);
        if let Some(state) = self.peers.remove(&peer) {
            self.last_seen.insert(peer, state.last_seen);
            self.contacts.note_lost_link();
            self.stalls.disconnected(&peer, now.monotonic);
            // Other peers must learn of the lost link, and entries that it should have forwarded may be missing.
            self.schedule_notices(replica, now);
            self.report_routes();
            self.compare_with_next(replica);
        }
        if matches!(self.preview, Preview::Requested { source, .. } if source == peer) {
            self.preview = Preview::NotRequested;
            self.fetch_next(replica, now);
        }
        if self.fetch.as_ref().is_some_and(|fetch| fetch.from == peer) {
            self.fetch = None;
            self.fetch_next(replica, now);
        }
    }

    /// Drops the links and notices of removed offices. Their later messages are ignored.
    pub fn forget<'a>(&mut self, offices: impl Iterator<Item = &'a OfficeId>) {
        for office in offices {
            self.latest.forget(office);
            self.polls.forget(office);
            self.contacts.forget(office);
            self.stalls.forget(office);
            self.allowances.remove(office);
            self.peers.remove(office);
            self.clocks.forget(office);
            if self.fetch.as_ref().is_some_and(|fetch| fetch.from == *office) {
                self.fetch = None;
            }
        }
    }

    /// Starts a frontier comparison, because frames to this peer were dropped.
    pub fn congested(&mut self, replica: &Replica, peer: OfficeId) {
        if let Some(state) = self.peers.get_mut(&peer) {
            state.frontier_sent_at = None;
            self.send_hello(replica, vec![peer]);
            self.repeat_routes(peer);
        }
    }

    /// Sends the digests of this node's frontier and notices, which starts a comparison.
    fn send_hello(&mut self, replica: &Replica, to: Vec<OfficeId>) {
        let hello = Message::Hello {
            boot: self.boot,
            time: self.clocks.wall(),
            frontier: replica.graph().digest(),
            notices: self.latest.digest(),
        };
        self.effects.push(Outgoing::Push { to, frame: hello.encode() });
    }
}
