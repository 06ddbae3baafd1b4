//! Rounds: in a large network, offices report routine progress together, and rarely.
//!
//! Every notice reaches every office, so one acknowledgment from each costs the square of the network's size. The interval between
//! rounds grows with that size, which keeps the traffic per office constant. Policies, membership and erasures are not routine.

use fasti_base::time::{Instant, MILLISECOND, Now};

const INTERVAL_MS_PER_MEMBER: i64 = 15_000;
const INTERVAL_MS_MAX: i64 = 90 * 60_000;

/// The time between rounds, in milliseconds.
pub(super) fn interval_ms(members: usize) -> i64 {
    (INTERVAL_MS_PER_MEMBER * members.max(1) as i64).min(INTERVAL_MS_MAX)
}

#[derive(Debug)]
pub(super) struct Rounds {
    /// The next round, if a notice waits for it.
    next: Option<Instant>,
    /// The acknowledgment must not wait for a round.
    pub(super) is_ack_due: bool,
    /// The same for the status of subscriptions.
    pub(super) is_status_due: bool,
}

impl Rounds {
    pub(super) fn new() -> Self {
        Self { next: None, is_ack_due: true, is_status_due: true }
    }

    pub(super) fn next(&self) -> Option<Instant> {
        self.next
    }

    /// Rounds follow the wall clock, so that the notices of all offices share frames.
    pub(super) fn schedule(&mut self, members: usize, now: Now) {
        let interval = interval_ms(members);
        let wait = (interval - now.wall.rem_euclid(interval)).unsigned_abs();
        self.next.get_or_insert(now.monotonic.after(wait * MILLISECOND));
    }

    /// Makes all notices due.
    pub(super) fn start(&mut self) {
        *self = Self::new();
    }
}
