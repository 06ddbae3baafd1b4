//! Decides when the keeper updates the Automerge documents from the database without being asked.
//!
//! Connected clients should see a change soon, so they get frequent updates. Without clients, updates are rare, and are
//! *postponed* while the change feed keeps growing, so that they do not compete with a burst of writes.

use std::time::{Duration, Instant};

/// The pause between updates while clients are connected.
pub(super) const LIVE_INTERVAL: Duration = Duration::from_millis(250);
/// The pause without clients.
pub(super) const IDLE_INTERVAL: Duration = Duration::from_secs(5);
/// A postponed update is considered again after this time.
const POSTPONEMENT: Duration = Duration::from_secs(1);
/// The longest time between updates that postponements can cause.
const BUSY_INTERVAL: Duration = Duration::from_secs(60);
/// A slow or failed update is followed by a pause this many times as long.
const PAUSE_FACTOR: u32 = 10;

pub(super) struct Timing {
    update_ended: Instant,
    update_duration: Duration,
    /// The time of the last postponement.
    postponed: Instant,
    /// The number of the change feed's last change at that time.
    seen_feed_end: u64,
}

impl Timing {
    pub(super) fn new() -> Self {
        let now = Instant::now();
        Self {
            update_ended: now,
            update_duration: Duration::ZERO,
            postponed: now,
            seen_feed_end: 0,
        }
    }

    /// Notes that the update which began at `start` has ended.
    pub(super) fn note_update(&mut self, start: Instant) {
        self.update_ended = Instant::now();
        self.update_duration = start.elapsed();
    }

    /// The time until the next update while clients are connected. `is_loaded` is false at first, and after a failure.
    pub(super) fn wait_with_clients(&self, is_loaded: bool) -> Duration {
        let pause = if is_loaded {
            self.backoff().clamp(LIVE_INTERVAL, IDLE_INTERVAL)
        } else {
            self.pause_after_failure()
        };
        pause.saturating_sub(self.update_ended.elapsed())
    }

    /// Like [`Self::wait_with_clients`], while none are connected.
    pub(super) fn wait_without_clients(&self, is_loaded: bool) -> Duration {
        let pause = if is_loaded { IDLE_INTERVAL } else { self.pause_after_failure() };
        let rest_of_pause = pause.saturating_sub(self.update_ended.elapsed());
        let rest_of_postponement = POSTPONEMENT.saturating_sub(self.postponed.elapsed());
        rest_of_pause.max(rest_of_postponement)
    }

    /// Whether a job may repeat a failed update yet.
    pub(super) fn may_retry(&self) -> bool {
        self.update_ended.elapsed() >= self.backoff()
    }

    pub(super) fn may_postpone(&self) -> bool {
        self.update_ended.elapsed() < BUSY_INTERVAL
    }

    /// Postpones the next update, because the change feed has grown to `feed_end`.
    pub(super) fn postpone(&mut self, feed_end: u64) {
        self.postponed = Instant::now();
        self.seen_feed_end = feed_end;
    }

    pub(super) fn seen_feed_end(&self) -> u64 {
        self.seen_feed_end
    }

    fn pause_after_failure(&self) -> Duration {
        self.backoff().max(IDLE_INTERVAL)
    }

    fn backoff(&self) -> Duration {
        self.update_duration * PAUSE_FACTOR
    }
}
