//! How entries and notices get around: pushing what is new (`push`), passing it on (`forward`), comparing frontiers (here),
//! fetching what is missing (`fetch`), saying what we hold (`notices`). It never decides what an entry counts for:
//! that is `replica`'s.
//!
//! The state for each linked peer is small: since when it has known as much as we do, which
//! notices it has seen, and with whom it is not linked. One fetch runs at a time.

pub mod catch_up;
pub mod clocks;
pub mod contacts;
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

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{LogId, OfficeId};
use fasti_base::time::{Instant, Now, Rng, SECOND};

use self::clocks::Clocks;
use self::contacts::Contacts;
use self::parts::Parts;
use self::polls::Polls;
use self::present::Present;
use self::push::Allowance;
use self::rounds::Rounds;
use crate::gossip::latest::LatestNotices;
use crate::gossip::message::{Message, Part};
use crate::gossip::outgoing::Outgoing;
use crate::gossip::overlay::{MESH_MAX, Overlay};
use crate::gossip::pending::Pending;
use crate::log::graph::{Index, Line};
use crate::notice::{SignedNotice, Topic};
use crate::replica::{Replica, StateMachine};

/// How often a node compares frontiers with one of its peers, in turn, when nothing calls for it. Ten
/// seconds: what a lost push costs at worst, for 72 bytes.
const HEARTBEAT: u64 = 10 * SECOND;

/// An acknowledgment crosses a network of 1,000 offices in about 90 seconds.
const ACKNOWLEDGMENT_MS_MAX: i64 = 180_000;

#[derive(Debug, Default)]
struct Peer {
    /// The number of its current start.
    boot: Option<u64>,
    /// It holds all our entries below this index.
    base: Index,
    /// It has seen all our notices up to this version.
    notices_seen: u64,
    /// Heartbeats in a row whose notices differed while ours stood still.
    notices_differ: (u32, u64),
    /// With which of its neighbours it is not linked, once it has said so.
    unlinked: Option<BTreeSet<OfficeId>>,
    /// What we last told it of that.
    told_unlinked: Option<BTreeSet<OfficeId>>,
    /// How many entries we held when we last sent it lines.
    told: Option<Index>,
    /// What it holds and we lacked when it said so.
    offers: Parts<Line>,
    /// The number of its entries when it said so.
    offered_at: u64,
    /// What it asks for, until all of it is here.
    wants: Parts<(LogId, u64)>,
    /// Logs of which its last fetch brought what doesn't follow what we hold.
    strays: BTreeSet<LogId>,
    /// Fetches that failed in a row.
    failures: u32,
    /// Things that it sent and that were refused.
    refusals: u64,
    /// Don't fetch from it before.
    pause: Instant,
    /// Wall clock of its last frame.
    last_seen: i64,
    /// It was told what takes place.
    knows_present: bool,
}

impl Peer {
    /// Whether something may be fetched from it.
    fn offers_some(&self) -> bool {
        self.offers.whole && !self.offers.list.is_empty()
    }
}

#[derive(Debug)]
struct Fetch {
    from: OfficeId,
    number: u32,
    /// It has to bring something by then.
    deadline: Instant,
    /// The latest that the deadline may become.
    end: Instant,
}

/// A deadline and why it is there.
type Due = (Instant, &'static str);

/// What a node keeps because of what peers said, apart from entries. See [`crate::Core::load`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// Bundles that wait for what they build upon.
    pub waiting: usize,
    /// Their size in bytes.
    pub waiting_bytes: usize,
    /// Lines that linked peers said they hold and we don't.
    pub offered: usize,
    /// Notices.
    pub notices: usize,
}

pub struct Gossip {
    office: OfficeId,
    pub latest: LatestNotices,
    pub overlay: Overlay,
    /// Whom to be linked with in place of neighbours: see `forward`.
    pub substitutes: BTreeSet<OfficeId>,
    peers: BTreeMap<OfficeId, Peer>,
    pub clocks: Clocks,
    last_seen: BTreeMap<OfficeId, i64>,
    pub contacts: Contacts,
    /// What was taken from members: see `push`.
    pub(crate) taken: BTreeMap<OfficeId, Allowance>,
    pending: Pending,
    fetch: Option<Fetch>,
    fetches: u32,
    present: Present,
    /// Somebody was seen to hold no entries of ours that we lack.
    heard_of_ourselves: bool,
    boot: u64,
    rng: Rng,
    heartbeat_due: Instant,
    heartbeat_last: Option<OfficeId>,
    /// Whom to ask for what is missing, and when.
    gaps: BTreeMap<OfficeId, Instant>,
    notices_due: Option<Instant>,
    notices_pause: Instant,
    rounds: Rounds,
    polls: Polls,
    /// We heard what we said before our disk was restored.
    pub heard_own: bool,
    save_due: Option<Instant>,
    /// How many entries we held when we last acknowledged.
    acknowledged: Option<Index>,
    addresses: Vec<String>,
    version: String,
    effects: Vec<Outgoing>,
    alarms: Vec<String>,
}

impl Gossip {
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
            taken: BTreeMap::new(),
            pending: Pending::default(),
            fetch: None,
            fetches: 0,
            present: Present::default(),
            heard_of_ourselves: false,
            boot,
            // Not before links are up, if they can be.
            heartbeat_due: now.monotonic.after(HEARTBEAT / 2 + rng.below(HEARTBEAT / 2)),
            heartbeat_last: None,
            rng,
            gaps: BTreeMap::new(),
            // Whoever is there to hear them makes them due.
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

    pub fn peers(&self) -> impl Iterator<Item = OfficeId> {
        self.peers.keys().copied()
    }

    /// For [`crate::Core::load`].
    pub fn load(&self) -> Load {
        let (waiting, waiting_bytes) = self.pending.load();
        let offered = self.peers.values().map(|peer| peer.offers.list.len()).sum();
        Load { waiting, waiting_bytes, offered, notices: self.latest.len() }
    }

    /// How many entries a peer brings that we don't hold yet, as far as it said.
    pub fn awaited(&self, replica: &Replica) -> u64 {
        let from = match (&self.fetch, self.present) {
            (Some(fetch), _) => fetch.from,
            (None, Present::Asked(at, _)) => at,
            _ => return 0,
        };
        let offered = self.peers.get(&from).map_or(0, |peer| peer.offered_at);
        offered.saturating_sub(u64::from(replica.graph().len()))
    }

    /// Whether somebody was seen to hold no entries of ours that we lack, and nobody else offers any.
    pub fn heard_of_ourselves(&self, replica: &Replica) -> bool {
        let own = replica.office();
        let mut offers = self.peers.values().flat_map(|peer| &peer.offers.list);
        self.heard_of_ourselves
            && !offers
                .any(|line| line.log.author == own && replica.graph().index(&line.hash).is_none())
    }

    /// It is later now.
    pub fn turn(&mut self, replica: &Replica, now: Now) {
        if self.clocks.turn(now) && !self.peers.is_empty() {
            self.hello(replica, self.peers.keys().copied().collect());
        }
    }

    pub fn is_connected(&self, office: &OfficeId) -> bool {
        self.peers.contains_key(office)
    }

    /// Whether we are linked with an office, or in a mesh with somebody who says that it is.
    pub fn is_in_touch(&self, office: &OfficeId) -> bool {
        let linked = |peer: &Peer| peer.unlinked.as_ref().is_some_and(|it| !it.contains(office));
        self.is_connected(office) || self.overlay.mesh && self.peers.values().any(linked)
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
        let lost_link = self.overlay.neighbours.contains(office)
            && self.last_seen.get(office).copied() >= self.latest.last_heard(office);
        !self.overlay.mesh && !self.peers.is_empty() && !lost_link && lag() < patience
    }

    pub fn take_alarms(&mut self) -> Vec<String> {
        std::mem::take(&mut self.alarms)
    }

    /// Whether this machine's clock is too far from those of its peers to date an entry.
    pub fn clock_stops_writes(&self) -> bool {
        self.clocks.view().is_some_and(|clock| clock.stops)
    }

    /// Tells each peer with a different clock how many other peers agree with either.
    pub fn report_clocks(&mut self) {
        let is_supported = |office: &OfficeId| {
            let presence =
                self.latest.about(office, Topic::Presence).and_then(SignedNotice::presence);
            presence.is_some_and(|presence| presence.supports_clocks())
        };
        for (to, witnesses) in self.clocks.take_reports(is_supported) {
            let frame = Message::Clocks(witnesses).encode();
            self.effects.push(Outgoing::Push { to: vec![to], frame });
        }
    }

    pub fn has_effects(&self) -> bool {
        !self.effects.is_empty()
    }

    pub fn take_effects(&mut self) -> Vec<Outgoing> {
        std::mem::take(&mut self.effects)
    }

    /// Sends what may be in parts: one alone as any other message, more of them as fast as the peer takes them.
    fn send_all(&mut self, to: OfficeId, parts: impl Iterator<Item = Message>) {
        let mut frames: Vec<_> = parts.map(|part| part.encode()).collect();
        self.effects.push(match frames.len() {
            1 => Outgoing::Push { to: vec![to], frame: frames.remove(0) },
            _ => Outgoing::Sync { to, frames },
        });
    }

    // ---- Links ----

    pub fn connected(&mut self, replica: &mut Replica, now: Now, peer: OfficeId) {
        if replica.roster().removed().contains_key(&peer) {
            return;
        }
        let state = self.peers.entry(peer).or_default();
        state.last_seen = now.wall;
        self.contacts.note(peer, now.wall, now);
        // It may have what nobody else had.
        replica.retry_missing_bodies();
        self.hello(replica, vec![peer]);
        self.report_now(replica, now);
    }

    pub fn disconnected(&mut self, replica: &Replica, now: Now, peer: OfficeId) {
        self.clocks.forget(&peer);
        if let Some(state) = self.peers.remove(&peer) {
            self.last_seen.insert(peer, state.last_seen);
            // Others are told, and what it should have passed on to us may be missing.
            self.notices_soon(replica, now);
            self.compare_with_next(replica);
        }
        if matches!(self.present, Present::Asked(at, _) if at == peer) {
            self.present = Present::Unknown;
            self.fetch_next(replica, now);
        }
        if self.fetch.as_ref().is_some_and(|fetch| fetch.from == peer) {
            self.fetch = None;
            self.fetch_next(replica, now);
        }
    }

    /// These are no members any more: what they said is forgotten, and nothing more is heard of them.
    pub fn forget<'a>(&mut self, offices: impl Iterator<Item = &'a OfficeId>) {
        for office in offices {
            self.latest.forget(office);
            self.polls.forget(office);
            self.contacts.forget(office);
            self.taken.remove(office);
            self.peers.remove(office);
            self.clocks.forget(office);
            if self.fetch.as_ref().is_some_and(|fetch| fetch.from == *office) {
                self.fetch = None;
            }
        }
    }

    /// Frames to this peer were dropped: compare.
    pub fn congested(&mut self, replica: &Replica, peer: OfficeId) {
        if let Some(state) = self.peers.get_mut(&peer) {
            state.told = None;
            self.hello(replica, vec![peer]);
        }
    }

    fn hello(&mut self, replica: &Replica, to: Vec<OfficeId>) {
        let hello = Message::Hello {
            boot: self.boot,
            time: self.clocks.wall(),
            frontier: replica.graph().digest(),
            notices: self.latest.digest(),
        };
        self.effects.push(Outgoing::Push { to, frame: hello.encode() });
    }

    // ---- Messages ----

    /// Returns the events of a preview, as UID and JSON, if the message is one that was requested.
    pub fn received(
        &mut self,
        replica: &mut Replica,
        state: &mut dyn StateMachine,
        now: Now,
        from: OfficeId,
        message: Message,
    ) -> Option<Vec<(String, String)>> {
        let peer = self.peers.get_mut(&from)?;
        peer.last_seen = now.wall;
        self.contacts.note(from, now.wall, now);
        match message {
            Message::Hello { boot, time, frontier, notices } => {
                self.note_boot(from, boot);
                self.contacts.note_boot(from, boot, now.wall);
                self.note_contacts_through(&from, now);
                if replica.roster().member(&from).is_some() && self.clocks.heard(from, time) {
                    // It has forgotten what it knew of ours.
                    self.hello(replica, vec![from]);
                }
                self.compare(replica, from, frontier);
                self.compare_notices(replica, now, from, notices);
            }
            Message::Frontier { boot, ask, entries, part, lines } => {
                self.note_boot(from, boot);
                self.offered(replica, now, from, entries, part, lines);
                let told = self.peers.get(&from).and_then(|peer| peer.told);
                if ask && part.last && told != Some(replica.graph().len()) {
                    self.tell(replica, from, false);
                }
            }
            Message::Push(bundle) => {
                self.take(replica, state, now, from, bundle);
            }
            Message::Want { fetch, entries, part, from: ranges } => {
                let held = |(log, _): &(LogId, u64)| replica.graph().length(log) > 0;
                if peer.wants.add(part, ranges.into_iter().filter(held)) {
                    let ranges = std::mem::take(&mut peer.wants).list;
                    let end = Index::try_from(entries).unwrap_or(Index::MAX);
                    let wanted = replica.graph().wanted(&ranges, end);
                    self.effects.push(Outgoing::Serve { to: from, fetch, wanted });
                }
            }
            Message::Chunk { fetch, last, bundle } => {
                self.chunk(replica, state, now, from, (fetch, last), bundle);
                // An office that has caught up should stop showing as away.
                self.rounds.is_ack_due = true;
            }
            Message::Notices { unlinked, notices } => {
                peer.unlinked = Some(unlinked.into_iter().take(MESH_MAX).collect());
                self.note_contacts_through(&from, now);
                self.take_notices(replica, now, from, notices);
            }
            Message::Poll(notice) => self.take_poll(replica, now, from, notice),
            Message::Reply { author, notice, .. } if author == self.office => {
                self.take_reply(replica, now, from, notice);
            }
            Message::Reply { author, hops, notice } => self.route_reply(author, hops, notice),
            Message::Clocks(witnesses) => self.clocks.receive(from, witnesses),
            Message::AskPresent { from: since } => self.asked_for_present(from, since),
            Message::Present { last, events } => {
                return self.told_present(replica, now, from, last).then_some(events);
            }
        }
        None
    }

    fn note_boot(&mut self, from: OfficeId, boot: u64) {
        if let Some(peer) = self.peers.get_mut(&from)
            && peer.boot != Some(boot)
        {
            let Peer { last_seen, refusals, failures, pause, .. } = *peer;
            let boot = Some(boot);
            *peer = Peer { boot, last_seen, refusals, failures, pause, ..Peer::default() };
        }
    }

    fn compare(&mut self, replica: &Replica, from: OfficeId, frontier: fasti_base::ids::Digest) {
        if frontier == replica.graph().digest() {
            self.heard_of_ourselves = true;
            if let Some(peer) = self.peers.get_mut(&from) {
                peer.base = replica.graph().len();
                peer.offers = Parts::default();
            }
        } else {
            self.tell(replica, from, true);
        }
    }

    /// Sends what of our frontier the peer may not know.
    fn tell(&mut self, replica: &Replica, to: OfficeId, ask: bool) {
        let Some(peer) = self.peers.get_mut(&to) else { return };
        peer.told = Some(replica.graph().len());
        let lines = replica.graph().lines_since(peer.base);
        let entries = u64::from(replica.graph().len());
        let boot = self.boot;
        let parts = Part::cut(&lines).map(|(part, lines)| Message::Frontier {
            boot,
            ask,
            entries,
            part,
            lines,
        });
        self.send_all(to, parts);
    }

    // ---- Time ----

    /// The next moment at which something is due, and what.
    pub fn next_due(&self) -> Due {
        let due = [
            Some((self.heartbeat_due, "heartbeat")),
            self.gaps.values().min().map(|due| (*due, "a gap is not filling")),
            self.fetch.as_ref().map(|fetch| (fetch.deadline, "a fetch brings nothing")),
            self.fetch_pause(),
            self.present_due(),
            self.notices_due.map(|due| (due, "notices")),
            self.rounds.next().map(|due| (due, "a round of notices")),
            self.polls.next_due().map(|due| (due, "a poll")),
            self.save_due.filter(|_| self.latest.has_unsaved()).map(|due| (due, "store notices")),
        ];
        due.into_iter()
            .flatten()
            .min_by_key(|(due, _)| *due)
            .unwrap_or((self.heartbeat_due, "heartbeat"))
    }

    pub fn tick(&mut self, replica: &mut Replica, now: Now) {
        let is_due = |due: Option<Instant>| due.is_some_and(|due| due <= now.monotonic);
        if is_due(Some(self.heartbeat_due)) {
            self.heartbeat(replica, now);
        }
        let due = self.gaps.extract_if(.., |_, due| *due <= now.monotonic);
        for (from, _) in due.collect::<Vec<_>>() {
            if self.peers.contains_key(&from) {
                self.hello(replica, vec![from]);
            } else if self.gaps.is_empty() {
                self.pending.clear();
            }
        }
        if let Some(fetch) = &self.fetch
            && fetch.deadline <= now.monotonic
        {
            self.fetch_late(replica, now);
        }
        if is_due(self.present_due().map(|(due, _)| due)) {
            self.present = Present::Known;
            self.fetch_next(replica, now);
        }
        if is_due(self.fetch_pause().map(|(due, _)| due)) {
            self.fetch_next(replica, now);
        }
        self.forward_polls(now);
        if is_due(self.rounds.next()) {
            self.report_now(replica, now);
        }
        if is_due(self.notices_due) {
            self.notices_due = None;
            self.flush_notices(replica, now);
        }
    }

    fn heartbeat(&mut self, replica: &mut Replica, now: Now) {
        let jitter = self.rng.below(HEARTBEAT / 5);
        self.heartbeat_due = now.monotonic.after(HEARTBEAT - HEARTBEAT / 10 + jitter);
        self.seek_links(replica);
        self.polls.expire(replica.roster().members().len(), now.monotonic);
        self.compare_with_next(replica);
        self.ask_for_bodies(replica);
        // What nobody has is waited for no longer, and the rest is held.
        self.note_progress(replica, now);
    }

    /// Compares frontiers with one of the peers, in turn.
    fn compare_with_next(&mut self, replica: &Replica) {
        let after = self.heartbeat_last.and_then(|last| {
            self.peers.range((std::ops::Bound::Excluded(last), std::ops::Bound::Unbounded)).next()
        });
        let next = after.or_else(|| self.peers.iter().next()).map(|(office, _)| *office);
        self.heartbeat_last = next;
        if let Some(peer) = next {
            self.hello(replica, vec![peer]);
        }
    }
}
