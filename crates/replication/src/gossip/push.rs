//! Pushes entries to neighbors as soon as they are durable, and receives pushes under a rate limit. Out-of-order
//! bundles wait in `pending`, and anti-entropy repairs losses.
//!
//! A bundle whose ancestors are missing shows a gap. Unless they arrive soon, this node compares its logs with the sender's and
//! fetches them, which is *anti-entropy*. The rate limit charges extra for each new history: a new log, or a fork of one.

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::time::{Instant, MILLISECOND, Now, SECOND};

use super::Gossip;
use crate::gossip::message::Message;
use crate::gossip::outgoing::Outgoing;
use crate::log::entry::{Bundle, Run};
use crate::replica::{Refused, Replica, RunCost, StateMachine};

/// How long an out-of-order bundle waits for its ancestors before the sender is asked. It exceeds the reordering within
/// a burst of pushes.
const GAP_PATIENCE: u64 = 100 * MILLISECOND;

/// The rate limit per peer, a token bucket. The burst fits an import of 60,000 events of 2 KB, and the rate exceeds
/// sustained use by people and programs. A member that writes more fills other nodes' disks no faster than this.
/// Newcomers are exempt: see `fetch`.
const BURST_BYTES: u64 = 128 << 20;
const BYTES_PER_SECOND: u64 = 256 << 10;
/// The cost of relayed entries is divided by this, because a returning node gets all offices' entries from one peer.
const RELAY_DISCOUNT: u64 = 16;
/// The cost of starting a history, which permanently adds a line to every node's frontier. A restart starts at most
/// one.
const BYTES_PER_HISTORY: u64 = 2 << 20;

/// A peer's use of its rate limit. `used` is in bytes times [`SECOND`], to avoid rounding.
#[derive(Clone, Debug, Default)]
pub(crate) struct Allowance {
    used: u64,
    at: Instant,
}

impl Allowance {
    /// Refills the bucket. If it is still exhausted, returns the time at which that ends.
    fn check(&mut self, now: Instant) -> Result<(), Instant> {
        let passed = now.0.saturating_sub(self.at.0);
        self.used = self.used.saturating_sub(passed.saturating_mul(BYTES_PER_SECOND));
        self.at = now;
        match self.used.saturating_sub(BURST_BYTES * SECOND) {
            0 => Ok(()),
            over => Err(now.after(over.div_ceil(BYTES_PER_SECOND))),
        }
    }

    fn charge(&mut self, bytes: u64) {
        self.used = self.used.saturating_add(bytes.saturating_mul(SECOND));
    }
}

impl Gossip {
    /// Whether a peer is within its rate limit. Otherwise its bundles are dropped unread, and fetched later.
    pub(super) fn is_within_rate_limit(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
    ) -> bool {
        let checked =
            self.allowances.get_mut(&from).map(|allowance| allowance.check(now.monotonic));
        let Some(Err(until)) = checked else { return true };
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.paused_until = peer.paused_until.max(until);
        }

        let problem = format!(
            "{} exceeded the replication rate limit, so its remaining entries will arrive gradually; an admin should investigate \
             unless it is importing a calendar",
            replica.label(&from)
        );
        self.complain(from, &problem);
        false
    }

    /// Charges a peer after its bundle is stored, because only then are the new entries known.
    pub(super) fn charge(&mut self, now: Now, from: OfficeId, taken: &[RunCost]) {
        let cost = |run: &RunCost| match run.author == from {
            true => run.bytes + run.histories * BYTES_PER_HISTORY,
            false => run.bytes / RELAY_DISCOUNT,
        };
        let allowance = self.allowances.entry(from).or_default();
        // Refills first, so that earlier idle time does not offset this charge.
        let _ = allowance.check(now.monotonic);
        allowance.charge(taken.iter().map(cost).sum());
    }

    /// Pushes this office's new entries.
    pub fn publish(&mut self, runs: Vec<Run>) {
        let to = if runs.is_empty() { Vec::new() } else { self.push_targets() };
        for run in runs {
            self.effects
                .push(Outgoing::Push { to: to.clone(), frame: Message::Push(vec![run]).encode() });
        }
    }

    /// Accepts a pushed bundle and those that waited for it, and forwards the new entries.
    pub(super) fn accept_bundle(
        &mut self,
        replica: &mut Replica,
        state: &mut dyn StateMachine,
        now: Now,
        from: OfficeId,
        bundle: Bundle,
    ) {
        if !self.is_within_rate_limit(replica, now, from) {
            return;
        }

        let mut refused_any = false;
        let mut ready = vec![(from, bundle)];
        while let Some((from, bundle)) = ready.pop() {
            let to = self.forwarding_targets(&from);
            // Stored entries were already forwarded, so note how much of each run is stored before accepting it.
            let stored: Vec<u64> = match to.is_empty() {
                true => Vec::new(),
                false => bundle.iter().map(|run| replica.stored_prefix(run)).collect(),
            };

            match replica.accept(state, &bundle) {
                Ok(taken) if taken.is_empty() => {}
                Ok(taken) => {
                    self.charge(now, from, &taken);
                    ready.extend(self.take_unblocked(&bundle));
                    if !to.is_empty() {
                        let new = bundle.into_iter().zip(stored);
                        let new = new.filter_map(|(run, stored)| run.after(stored)).collect();
                        self.effects
                            .push(Outgoing::Push { to, frame: Message::Push(new).encode() });
                    }
                }
                Err(refused) => {
                    refused_any = true;
                    self.handle_refusal(replica, now, from, bundle, refused);
                }
            }
        }

        if self.pending.is_empty() && !refused_any {
            self.gaps.clear();
        }
    }

    /// Takes the out-of-order bundles that waited for an entry of this one, with their senders.
    pub(super) fn take_unblocked(&mut self, bundle: &Bundle) -> Vec<(OfficeId, Bundle)> {
        if self.pending.is_empty() {
            return Vec::new();
        }
        let hashes: Vec<EntryHash> = bundle.iter().flat_map(Run::hashes).collect();
        hashes.iter().flat_map(|hash| self.pending.arrived(hash)).collect()
    }

    /// Keeps a refused bundle for later, schedules a comparison with its sender, or raises an alarm.
    pub(super) fn handle_refusal(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
        bundle: Bundle,
        why: Refused,
    ) {
        match why {
            Refused::Missing(hashes) => {
                let Some(hash) = hashes.first() else { return };
                // A full buffer drops it, and the scheduled comparison delivers it again.
                self.pending.wait(*hash, from, bundle);
                self.schedule_gap_check(now, from);
            }
            // The next comparison delivers it again.
            Refused::UnknownAuthor(_) => self.schedule_gap_check(now, from),
            Refused::Bad(problem) => {
                let problem = format!(
                    "entries that came from {} were refused: {problem}",
                    replica.label(&from)
                );
                self.complain(from, &problem);
            }
        }
    }

    /// Raises an alarm about a peer's message, with exponential backoff: the first, second, fourth time, and so on.
    pub fn complain(&mut self, from: OfficeId, problem: &str) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        peer.refusals += 1;
        if peer.refusals.is_power_of_two() {
            self.alarms.push(format!("{problem} ({} so far)", peer.refusals));
        }
    }

    /// Schedules a comparison of logs with a peer, unless the missing entries arrive first.
    pub(super) fn schedule_gap_check(&mut self, now: Now, from: OfficeId) {
        self.gaps.entry(from).or_insert(now.monotonic.after(GAP_PATIENCE));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_limit_allows_a_burst_and_then_a_steady_rate() {
        let mut allowance = Allowance::default();
        let start = Instant(1_000_000);
        for _ in 0..BURST_BYTES >> 20 {
            allowance.check(start).unwrap();
            allowance.charge(1 << 20);
        }
        allowance.check(start).unwrap();
        allowance.charge(1 << 20);
        let until = allowance.check(start).unwrap_err();
        assert_eq!(until, start.after(4 * SECOND));
        assert!(allowance.check(Instant(until.0 - 1)).is_err());
        allowance.check(until).unwrap();
        allowance.charge(1);
        assert!(allowance.check(until).is_err());
        // A long idle period refills the bucket, but not beyond its capacity.
        let later = until.after(3_000 * SECOND);
        allowance.check(later).unwrap();
        allowance.charge(BURST_BYTES + 1);
        assert!(allowance.check(later).is_err());
    }
}
