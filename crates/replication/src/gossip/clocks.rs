//! Compares this node's wall clock with those of its peers. Every entry has a time, and reports depend on it, so a node
//! whose clock is far from the others refuses writes until it is corrected.
//!
//! A branch office has too few links to know which of two clocks is wrong, so its hub reports how many other peers
//! agree with each.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_base::time::{MILLISECOND, Now};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The largest tolerated difference between two clocks, in milliseconds, as in Kerberos. It is below any difference
/// between time zones, and above any link's latency.
pub const APART: i64 = 5 * 60 * 1000;

/// The number of peers that can outvote this node's clock. Fewer may be wrong themselves.
const OUTVOTING_PEERS: usize = 3;

/// The offsets of the linked peers' clocks, and their reports on this node's clock.
pub struct Clocks {
    now: Now,
    /// How far each peer's clock is ahead of this node's, as of its last `Hello`.
    ahead: BTreeMap<OfficeId, i64>,
    /// The reports from peers whose clocks differ from this node's, and the last ones sent to them.
    received: BTreeMap<OfficeId, Witnesses>,
    sent: BTreeMap<OfficeId, Witnesses>,
}

/// How many of a sender's other peers agree with each of two clocks that differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Witnesses {
    /// With the sender's clock.
    pub sender: u32,
    /// With the recipient's clock.
    pub recipient: u32,
}

impl Clocks {
    pub(crate) fn new(now: Now) -> Self {
        Self { now, ahead: BTreeMap::new(), received: BTreeMap::new(), sent: BTreeMap::new() }
    }

    /// Advances the time, and returns whether the wall clock was set since the last call. That discards all offsets
    /// until the peers send their times again.
    pub(crate) fn turn(&mut self, now: Now) -> bool {
        let passed = now.monotonic.0.saturating_sub(self.now.monotonic.0) / MILLISECOND;
        let jump = now.wall.saturating_sub(self.now.wall).saturating_sub_unsigned(passed);
        let was_set = jump.saturating_abs() > APART / 2;
        if was_set {
            *self = Self::new(now);
        }
        self.now = now;
        was_set
    }

    /// This node's wall clock.
    pub(crate) fn wall(&self) -> i64 {
        self.now.wall
    }

    /// Records a peer's time, and returns whether its clock was set since its previous one.
    pub(crate) fn heard(&mut self, office: OfficeId, time: i64) -> bool {
        let ahead = time.saturating_sub(self.now.wall);
        let before = self.ahead.insert(office, ahead);
        let was_set =
            before.is_some_and(|before| before.saturating_sub(ahead).saturating_abs() > APART / 2);
        if was_set {
            self.received.remove(&office);
        }
        // Repeats the report, in case it was lost.
        self.sent.remove(&office);
        was_set
    }

    /// How far a peer's clock is ahead of this node's, if they differ.
    pub fn difference(&self, office: &OfficeId) -> Option<i64> {
        self.ahead.get(office).copied().filter(|ahead| !agree(*ahead, 0))
    }

    /// Each peer whose clock differs from this node's, with its [`Self::difference`].
    pub fn differences(&self) -> impl Iterator<Item = (OfficeId, i64)> {
        self.ahead.keys().filter_map(|office| Some((*office, self.difference(office)?)))
    }

    /// Records a peer's report, if that peer's clock still differs.
    pub(crate) fn receive(&mut self, office: OfficeId, witnesses: Witnesses) {
        if self.difference(&office).is_some() {
            self.received.insert(office, witnesses);
        }
    }

    /// The new reports for peers whose clocks differ from this node's.
    pub(crate) fn take_reports(&mut self) -> Vec<(OfficeId, Witnesses)> {
        let mut reports = Vec::new();
        for (office, ahead) in self.differences() {
            let others = self.ahead.iter().filter(|(other, _)| **other != office);
            let count =
                |clock| others.clone().filter(|(_, other)| agree(**other, clock)).count() as u32;
            // Offsets are relative to this node's clock, so its own is 0.
            let witnesses = Witnesses { sender: count(0), recipient: count(ahead) };
            if self.sent.get(&office) != Some(&witnesses) {
                reports.push((office, witnesses));
            }
        }
        self.sent.extend(reports.iter().copied());
        reports
    }

    pub(crate) fn forget(&mut self, office: &OfficeId) {
        self.ahead.remove(office);
        self.received.remove(office);
        self.sent.remove(office);
    }

    /// This node's clock compared with the others. `None` without peers.
    pub fn view(&self) -> Option<ClockView> {
        let mut all: Vec<i64> = self.ahead.values().copied().collect();
        all.sort_unstable();
        // This node's own clock decides between two middle values.
        let middle = [all.get(all.len() / 2)?, all.get((all.len() - 1) / 2)?];
        let ahead = middle.into_iter().min_by_key(|ahead| ahead.unsigned_abs())?.saturating_neg();

        let off = !agree(ahead, 0);
        let stops = off && all.len() >= OUTVOTING_PEERS;
        let direct = ClockView { ahead, offices: all.len() as u64, off, stops };
        // With too few peers to tell which clock is wrong, a hub's report decides.
        if off && !stops {
            return Some(self.through_hub().unwrap_or(direct));
        }
        Some(direct)
    }

    /// The verdict of the peer with the most other peers, if it is clear.
    fn through_hub(&self) -> Option<ClockView> {
        let total =
            |witnesses: &Witnesses| u64::from(witnesses.sender) + u64::from(witnesses.recipient);
        let (hub, witnesses) =
            self.received.iter().max_by_key(|(_, witnesses)| total(witnesses))?;
        let offices = 1 + total(witnesses);
        if witnesses.recipient > witnesses.sender {
            return Some(ClockView { ahead: 0, offices, off: false, stops: false });
        }
        let ahead = self.difference(hub)?.saturating_neg();
        (witnesses.sender as usize >= OUTVOTING_PEERS).then_some(ClockView {
            ahead,
            offices,
            off: true,
            stops: true,
        })
    }
}

fn agree(one: i64, other: i64) -> bool {
    one.saturating_sub(other).saturating_abs() <= APART
}

/// A node's clock compared with its peers' clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Clock")]
pub struct ClockView {
    /// The offset from the peers' median in milliseconds. Negative if this clock is behind.
    pub ahead: i64,
    /// The number of offices compared, directly or through a hub.
    pub offices: u64,
    /// Whether the offset exceeds five minutes.
    pub off: bool,
    /// Whether writes are refused until the clock is corrected. This takes three peers, or a hub that agrees with three others.
    pub stops: bool,
}

impl ClockView {
    /// The offset in words, such as "3 hours ahead of".
    pub fn words(&self) -> String {
        fasti_base::error::apart(self.ahead)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fasti_base::time::{Instant, SECOND};

    const HOUR: i64 = 3_600_000;

    fn clocks(ahead: &[i64]) -> Clocks {
        let mut clocks = Clocks::new(Now { wall: 10 * HOUR, ..Now::default() });
        for (office, ahead) in (0..).zip(ahead) {
            clocks.heard(OfficeId([office; 32]), 10 * HOUR + ahead);
        }
        clocks
    }

    #[test]
    fn who_is_far_from_the_median_of_three_stops_and_of_fewer_is_told() {
        let found = |ahead: &[i64]| clocks(ahead).view().map(|it| (it.ahead, it.off, it.stops));
        assert_eq!(found(&[]), None);
        assert_eq!(found(&[HOUR]), Some((-HOUR, true, false)));
        assert_eq!(found(&[-HOUR, 1, 2]), Some((-1, false, false)), "one liar");
        assert_eq!(found(&[-HOUR, -HOUR, 2]), Some((HOUR, true, true)));
        assert_eq!(found(&[i64::MIN, i64::MIN, i64::MIN]), Some((i64::MAX, true, true)));
    }

    /// The view of the first branch, after the hub's report. All offsets are from the hub's clock.
    fn branch_view(branches: &[i64]) -> (bool, bool) {
        let mut branch = clocks(&[-branches[0]]);
        for (to, witnesses) in clocks(branches).take_reports() {
            if to.0[0] == 0 {
                branch.receive(OfficeId([0; 32]), witnesses);
            }
        }
        branch.view().map(|view| (view.off, view.stops)).unwrap()
    }

    #[test]
    fn a_branch_follows_the_clocks_that_its_hub_sees() {
        assert_eq!(branch_view(&[HOUR, 0, 1, 2]), (true, true));
        assert_eq!(branch_view(&[-HOUR, 0, 1, 2, HOUR]), (true, true));
        assert_eq!(branch_view(&[HOUR, 0, 1]), (true, false), "too few other peers");
        assert_eq!(branch_view(&[HOUR]), (true, false));
        assert_eq!(branch_view(&[HOUR, HOUR, HOUR]), (false, false), "the hub is wrong");
        assert_eq!(branch_view(&[0, HOUR, HOUR, HOUR]), (false, false));
    }

    #[test]
    fn one_wrong_clock_of_two_peers_is_not_taken_for_this_nodes() {
        for wrong in [HOUR, -HOUR] {
            assert!(clocks(&[0, wrong]).view().is_some_and(|view| !view.off));
        }
    }

    #[test]
    fn who_sets_the_clock_right_writes_at_once() {
        let mut clocks = clocks(&[HOUR, HOUR, HOUR]);
        let later = |seconds: u64, wall| Now { monotonic: Instant(seconds * SECOND), wall };
        clocks.turn(later(60, 10 * HOUR + 60_000));
        assert!(clocks.view().is_some_and(|it| it.stops));
        clocks.turn(later(61, 11 * HOUR + 61_000));
        assert_eq!(clocks.view(), None);
    }
}
