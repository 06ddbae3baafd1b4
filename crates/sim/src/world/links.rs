//! Links between offices. Each of a link's two ends has its own view of whether it is up: after a crash or a partition, one
//! end may keep sending for seconds before a ping fails. Frames on one connection arrive once and in order, unless the
//! scenario is less reliable than TCP and QUIC.
//!
//! This file sends frames and schedules the events of links, and `life::connections` handles those events. Offices are
//! identified by their indexes, and a pair of `u64` is a range of microseconds from which a delay is drawn.

use std::collections::BTreeSet;
use std::rc::Rc;

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_core::Input;
use fasti_replication::gossip::message::Message;

use crate::world::{Happening, MILLISECOND, SECOND, World};

/// The place of each kind in [`Message`], which postcard writes as the first byte after the version.
pub(crate) const TAG_HELLO: u8 = 0;
const TAG_PUSH: u8 = 2;
pub(crate) const TAG_NOTICES: u8 = 5;

/// The time until an end notices silence: the interval of pings, plus their timeout.
const SILENCE_US: [u64; 2] = [2 * SECOND, 8 * SECOND];
/// The time until an end learns that the other has crashed. It is short if the machine still responds, and otherwise as
/// long as for a partition.
pub(crate) const GONE_US: [u64; 2] = [MILLISECOND, 8 * SECOND];
/// When a failed dial is tried again.
pub(crate) const REDIAL_US: [u64; 2] = [300 * MILLISECOND, 4 * SECOND];

/// Which lane a frame takes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lane {
    /// Sent at once, or dropped.
    Push,
    /// Waits for its turn.
    Sync,
}

/// A frame in transit.
pub(crate) struct Frame {
    pub(crate) bytes: Vec<u8>,
    /// The entries that it pushes. Empty unless the run is measured.
    pub(crate) pushed: Vec<EntryHash>,
}

impl Frame {
    pub(crate) fn tag(&self) -> Option<u8> {
        self.bytes.get(1).copied()
    }

    /// What kind of message it is, for the trace.
    pub(crate) fn kind(&self) -> &'static str {
        match self.tag() {
            Some(0) => "hello",
            Some(1) => "frontier",
            Some(2) => "push",
            Some(3) => "want",
            Some(4) => "chunk",
            Some(5) => "notices",
            Some(8) => "poll",
            Some(9) => "reply",
            Some(10) => "clocks",
            _ => "garbage",
        }
    }
}

/// A link, up or not. Its ends are the lower office (0) and the higher (1).
#[derive(Default)]
pub(crate) struct Link {
    /// Counts connections.
    pub(crate) epoch: u32,
    /// Whether each end considers it up.
    pub(crate) up: [bool; 2],
    /// Whether each end has a dial planned.
    pub(crate) dialing: [bool; 2],
    /// One way, in microseconds.
    pub(crate) latency: u64,
    /// For each end: when it has finished transmitting.
    pub(crate) line_free: [u64; 2],
    /// For each end: when its last frame arrives.
    pub(crate) last_arrival: [u64; 2],
}

pub(crate) fn key(a: usize, b: usize) -> (usize, usize) {
    (a.min(b), a.max(b))
}

/// Which end of its link with `peer` an office is.
pub(crate) fn end(office: usize, peer: usize) -> usize {
    usize::from(office > peer)
}

impl World {
    pub(crate) fn link(&mut self, a: usize, b: usize) -> &mut Link {
        let Self { links, rng, scenario, .. } = self;
        links.entry(key(a, b)).or_insert_with(|| {
            let [low, high] = scenario.network.latency_ms;
            let latency = rng.within([low * MILLISECOND, high * MILLISECOND]);
            Link { latency, ..Link::default() }
        })
    }

    /// Whether an office considers its link with a peer up.
    pub(crate) fn is_up(&self, at: usize, peer: usize) -> bool {
        self.links.get(&key(at, peer)).is_some_and(|link| link.up[end(at, peer)])
    }

    /// The peers whose links an office considers up.
    pub(crate) fn linked_with(&self, at: usize) -> Vec<usize> {
        (0..self.offices.len()).filter(|peer| *peer != at && self.is_up(at, *peer)).collect()
    }

    /// Whether frames from one to the other vanish now.
    pub(crate) fn is_cut(&self, from: usize, to: usize) -> bool {
        self.is_apart(from, to)
            || self.partitions.values().any(|partition| partition.cuts(from, to))
    }

    /// Sends a frame, if the sender considers the link up.
    pub(crate) fn send(&mut self, from: usize, to: usize, lane: Lane, frame: &Rc<Frame>) {
        if !self.is_up(from, to) {
            return;
        }
        self.count_frame(from, to, frame);
        self.overheard(from, frame);
        let now = self.now;
        self.note(from, "send", &frame.bytes, || {
            format!("{} of {} bytes to {to}", frame.kind(), frame.bytes.len())
        });

        let network = &self.scenario.network;
        let rate = |probability: f64| if self.injects_faults { probability } else { 0.0 };
        let loss = rate(network.loss);
        let congestion = rate(network.congestion);
        let duplicate = rate(network.duplicate);
        let reorder = rate(network.reorder);
        if lane == Lane::Push && self.rng.chance(congestion) {
            let peer = self.offices[to].id;
            self.offices[from].inbox.push(Input::Congested(peer));
            // The core handles it with its next input, or else with this tick.
            let life = self.offices[from].life;
            self.after(MILLISECOND, Happening::Due { at: from, life });
            return;
        }
        if self.is_cut(from, to) || self.rng.chance(loss) {
            return;
        }

        let overtaken = self.rng.chance(reorder);
        let copies = 1 + usize::from(self.rng.chance(duplicate));
        for _ in 0..copies {
            let late = if overtaken { self.rng.within([1, 300 * MILLISECOND]) } else { 0 };
            let (arrival, epoch) = self.arrival(from, to, frame.bytes.len() as u64, late);
            let frame = frame.clone();
            self.after(arrival - now, Happening::FrameArrives { from, to, epoch, frame });
        }
    }

    fn count_frame(&mut self, from: usize, to: usize, frame: &Frame) {
        self.stats.frames += 1;
        self.honest_frames += u64::from(self.is_honest(from) && self.is_honest(to));
        self.stats.bytes += frame.bytes.len() as u64;
        if frame.kind() == "notices" {
            self.stats.notices += frame.bytes.len() as u64;
            if let Some(meter) = &mut self.meter {
                self.stats.first_notice_bytes +=
                    meter.first_notice_bytes(self.offices[to].id, &frame.bytes);
            }
        }
    }

    /// When a frame that is sent now arrives, and the link's epoch. A frame with a `late` delay can be overtaken.
    fn arrival(&mut self, from: usize, to: usize, bytes: u64, late: u64) -> (u64, u32) {
        let jitter = self.scenario.network.jitter_ms * MILLISECOND;
        let jitter = if jitter > 0 { self.rng.below(jitter) } else { 0 };
        let bandwidth = self.scenario.network.bandwidth;
        let now = self.now;
        let end = end(from, to);
        let link = self.link(from, to);
        // A bandwidth of 0 means no limit.
        let transmission = (bytes * SECOND).checked_div(bandwidth).unwrap_or(0);
        link.line_free[end] = link.line_free[end].max(now) + transmission;
        let arrival = (link.line_free[end] + link.latency + jitter).max(link.last_arrival[end]);
        if late == 0 {
            link.last_arrival[end] = arrival;
        }
        (arrival + late, link.epoch)
    }

    /// Wraps bytes as a frame. In a measured run, it also lists the entries that they push.
    pub(crate) fn frame(&self, bytes: Vec<u8>) -> Rc<Frame> {
        let mut frame = Frame { bytes, pushed: Vec::new() };
        if self.meter.is_some()
            && frame.tag() == Some(TAG_PUSH)
            && let Ok(Message::Push(bundle)) = Message::decode(&frame.bytes)
        {
            frame.pushed = bundle.iter().flat_map(|run| run.hashes()).collect();
        }
        Rc::new(frame)
    }

    /// Sets the peers that an office wants links with. Dials them, and closes the links that neither end wants any more.
    pub(crate) fn want(&mut self, at: usize, wanted: Vec<OfficeId>) {
        let wanted = wanted.iter().filter_map(|id| self.index_by_key.get(id).copied()).collect();
        let before = std::mem::replace(&mut self.offices[at].wanted, wanted);
        for peer in self.offices[at].wanted.clone() {
            self.plan_dial(at, peer, [MILLISECOND, 50 * MILLISECOND]);
        }
        for peer in before {
            let is_wanted =
                self.offices[at].wanted.contains(&peer) || self.offices[peer].wanted.contains(&at);
            if !is_wanted {
                let epoch = self.link(at, peer).epoch;
                self.after(0, Happening::PeerGone { at, peer, epoch });
                self.after(0, Happening::PeerGone { at: peer, peer: at, epoch });
            }
        }
    }

    /// Whether an office lets another connect. Liars admit every office.
    pub(crate) fn admits(&self, at: usize, peer: usize) -> bool {
        !self.is_honest(at) || self.offices[at].admits.contains(&self.offices[peer].id)
    }

    /// Sets the offices that may connect to one, and closes its links with all others at once.
    pub(crate) fn admit(&mut self, at: usize, members: BTreeSet<OfficeId>) {
        self.offices[at].admits = members;
        for peer in self.linked_with(at) {
            if !self.admits(at, peer) {
                let epoch = self.link(at, peer).epoch;
                self.after(0, Happening::PeerGone { at, peer, epoch });
            }
        }
    }

    pub(crate) fn plan_dial(&mut self, from: usize, to: usize, within: [u64; 2]) {
        let side = end(from, to);
        let link = self.link(from, to);
        if !link.up[side] && !link.dialing[side] {
            link.dialing[side] = true;
            let delay = self.rng.within(within);
            self.after(delay, Happening::Dial { from, to });
        }
    }

    /// Schedules a timeout at both ends of each link that is cut.
    pub(crate) fn schedule_timeouts(&mut self) {
        let cut: Vec<_> = self
            .links
            .iter()
            .filter(|(_, link)| link.up != [false; 2])
            .map(|((a, b), link)| (*a, *b, link.epoch))
            .filter(|(a, b, _)| self.is_cut(*a, *b) || self.is_cut(*b, *a))
            .collect();
        for (a, b, epoch) in cut {
            for (at, peer) in [(a, b), (b, a)] {
                let delay = self.rng.within(SILENCE_US);
                self.after(delay, Happening::Timeout { at, peer, epoch });
            }
        }
    }

    /// Takes a crashed office's ends down, and schedules the moments at which its peers notice.
    pub(crate) fn drop_links(&mut self, crashed: usize) {
        let peers: Vec<usize> = self
            .links
            .keys()
            .filter(|(a, b)| *a == crashed || *b == crashed)
            .map(|(a, b)| if *a == crashed { *b } else { *a })
            .collect();
        for peer in peers {
            let side = end(crashed, peer);
            let link = self.link(crashed, peer);
            link.up[side] = false;
            let epoch = link.epoch;
            let delay = self.rng.within(GONE_US);
            self.after(delay, Happening::PeerGone { at: peer, peer: crashed, epoch });
        }
    }

    /// Whether two offices let each other connect.
    pub(crate) fn admit_each_other(&self, a: usize, b: usize) -> bool {
        self.admits(a, b) && self.admits(b, a)
    }
}

/// Separates some offices from the rest.
pub(crate) struct Partition {
    pub(crate) one_side: BTreeSet<usize>,
    /// Frames still get through from the rest to the one side.
    pub(crate) one_way: bool,
}

impl Partition {
    pub(crate) fn cuts(&self, from: usize, to: usize) -> bool {
        match (self.one_side.contains(&from), self.one_side.contains(&to)) {
            (true, false) => true,
            (false, true) => !self.one_way,
            _ => false,
        }
    }
}
