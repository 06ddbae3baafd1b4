//! Decides how many bytes of a document may be requested and not yet received.
//!
//! The window is what the link recently delivered in a round trip plus a margin, so it grows with every round trip. Once the
//! rate stays at its peak and no reply is prompt, the link is full and a queue stands in front of log entries. Requests are
//! then paced below that rate for a while, which keeps the queue empty, before the window probes for more.
//!
//! For example, with a round trip of 50 ms and a margin of 100 ms, a link that delivers 1 MB/s gets a window of 150 kB. If that link
//! stays full for 500 ms, requests are paced at 0.75 MB/s for the next 15 s, and the window shrinks to one round trip, 50 kB.
//!
//! A download calls [`Window::record_request`] for each request, and [`Window::record`] for each reply.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::message::{CHUNK_BYTES_MAX, REQUESTS_MAX};

const CHUNK_BYTES_MIN: u32 = 4 << 10;
const BYTES_MIN: u32 = 32 << 10;
const BYTES_MAX: u32 = REQUESTS_MAX as u32 * CHUNK_BYTES_MAX;
/// The margin is one round trip, and at least this.
const MARGIN_MIN: Duration = Duration::from_millis(100);
/// A prompt reply takes at most this much longer than the shortest round trip.
const DELAY_MAX: Duration = Duration::from_millis(10);
/// A retransmission delays replies for fewer margins than this.
const STANDING_MARGINS: u32 = 5;
/// The share of the best rate that a transfer takes on a full link, and for how long.
const FULL_SHARE: f64 = 0.75;
const FULL_TIME: Duration = Duration::from_secs(15);
/// Chunks are a small part of the window, so that requests flow evenly and an outage loses little.
const CHUNKS: u32 = 16;

#[derive(Default)]
pub(super) struct Window {
    /// The shortest time from a request to its reply.
    round_trip: Option<Duration>,
    /// The time and size of each reply in the last round trip and margin.
    arrivals: VecDeque<(Instant, u32)>,
    /// The most bytes that have arrived in a round trip and a margin.
    peak: u32,
    /// The peak when it had last grown by a quarter.
    peak_at_growth: u32,
    /// The last sign of *slack*, which is spare capacity on the link. See [`Self::detect_full_link`].
    last_slack: Option<Instant>,
    /// The link counts as full until this time.
    full_until: Option<Instant>,
    /// The bytes per second that may be requested on a full link.
    pace: Option<f64>,
    next_request: Option<Instant>,
    /// The window's size, before it is clamped.
    bytes: u32,
}

impl Window {
    /// Updates the window's size and the pace after a reply to a request for `bytes`.
    pub(super) fn record(&mut self, requested: Instant, arrived: Instant, bytes: u32) {
        let latency = arrived - requested;
        let round_trip = self.round_trip.map_or(latency, |shortest| shortest.min(latency));
        self.round_trip = Some(round_trip);
        let margin = round_trip.max(MARGIN_MIN);
        let period = round_trip + margin;

        self.arrivals.push_back((arrived, bytes));
        self.arrivals.retain(|(time, _)| arrived - *time < period);
        let recent_bytes: u32 = self.arrivals.iter().map(|(_, bytes)| bytes).sum();
        self.peak = self.peak.max(recent_bytes);

        let excess_delay = latency - round_trip;
        self.detect_full_link(arrived, excess_delay, recent_bytes, margin);
        if self.full_until.is_some_and(|end| arrived < end) {
            let peak_rate = f64::from(self.peak) / period.as_secs_f64();
            let bytes_per_round_trip = peak_rate * round_trip.max(DELAY_MAX).as_secs_f64();
            self.pace = Some(peak_rate * FULL_SHARE);
            self.bytes = recent_bytes.min(bytes_per_round_trip as u32);
        } else {
            self.pace = None;
            self.bytes = recent_bytes;
        }
    }

    /// Marks the link as full if it has shown no slack for [`STANDING_MARGINS`] margins. `excess_delay` is how much longer the last
    /// reply took than the shortest round trip.
    fn detect_full_link(
        &mut self,
        now: Instant,
        excess_delay: Duration,
        recent_bytes: u32,
        margin: Duration,
    ) {
        let has_grown = self.peak > self.peak_at_growth + self.peak_at_growth / 4;
        if has_grown {
            self.peak_at_growth = self.peak;
        }
        let is_prompt = excess_delay <= DELAY_MAX;
        // Loss or other traffic causes this, and not this transfer's own queue.
        let is_below_peak = recent_bytes < self.peak / 5 * 4;

        if has_grown || is_prompt || is_below_peak {
            self.last_slack = Some(now);
        } else if self.last_slack.is_some_and(|time| now - time > margin * STANDING_MARGINS) {
            self.full_until = Some(now + FULL_TIME);
        }
    }

    /// The earliest time for the next request, if that is in the future.
    pub(super) fn pause_until(&self, now: Instant) -> Option<Instant> {
        self.next_request.filter(|time| now < *time)
    }

    /// On a full link, delays the next request by the time that these bytes take at the pace.
    pub(super) fn record_request(&mut self, now: Instant, bytes: u32) {
        // A late timer must not lower the rate.
        let start = self.next_request.filter(|time| now < *time + DELAY_MAX).unwrap_or(now);
        self.next_request =
            self.pace.map(|rate| start + Duration::from_secs_f64(f64::from(bytes) / rate.max(1.0)));
    }

    pub(super) fn is_measured(&self) -> bool {
        self.round_trip.is_some()
    }

    /// The length of the next request, if there is room for it beside the open ones.
    pub(super) fn next_length(&self, open_bytes: u32) -> Option<u32> {
        let window = self.bytes.clamp(BYTES_MIN, BYTES_MAX);
        let length = (window / CHUNKS).clamp(CHUNK_BYTES_MIN, CHUNK_BYTES_MAX);
        (open_bytes + length <= window).then_some(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROUND_TRIP: Duration = Duration::from_millis(120);

    /// Models 25 MB over a link with an unlimited queue. Returns the total time, and the queue's length after each request, sorted.
    /// After two seconds, other traffic adds `delay` to every round trip.
    fn transfer(bytes_per_second: u32, delay: Duration) -> (Duration, Vec<Duration>) {
        let (start, mut window) = (Instant::now(), Window::default());
        let (mut now, mut link_free, mut waits) = (start, start, Vec::new());
        let (mut open, mut requested) = (VecDeque::from([(start, start + ROUND_TRIP, 0)]), 0);
        while let Some((sent, arrival, bytes)) = open.pop_front() {
            now = arrival;
            window.record(sent, now, bytes);
            while requested < 25_000_000
                && let time = window.pause_until(now).unwrap_or(now)
                && open.front().is_none_or(|(_, next, _)| time < *next)
                && let Some(length) = window.next_length(open.iter().map(|(.., bytes)| bytes).sum())
            {
                now = time;
                window.record_request(now, length);
                link_free =
                    link_free.max(now) + Duration::from_secs(length.into()) / bytes_per_second;
                waits.push(link_free - now);
                let delay =
                    if now - start > Duration::from_secs(2) { delay } else { Duration::ZERO };
                open.push_back((now, link_free + ROUND_TRIP + delay, length));
                requested += length;
            }
        }
        waits.sort();
        (now - start, waits)
    }

    #[test]
    fn a_queue_of_other_traffic_leaves_over_half_of_the_speed() {
        for milliseconds in [30, 60, 100] {
            let (time, _) = transfer(1_000_000, Duration::from_millis(milliseconds));
            assert!(time < Duration::from_secs(50), "{milliseconds}: {time:?}");
        }
    }

    #[test]
    fn the_window_takes_most_of_a_link_of_any_speed_and_leaves_no_queue() {
        for rate in [125_000, 250_000, 1_000_000, 5_000_000, 25_000_000] {
            let (time, waits) = transfer(rate, Duration::ZERO);
            let (wait, median) = (waits[waits.len() - 1], waits[waits.len() / 2]);
            let ideal = Duration::from_secs(25_000_000) / rate;
            // TCP's slow start also takes about a dozen round trips.
            assert!(time < ideal * 3 / 2 + 12 * ROUND_TRIP, "{rate}: {time:?}");
            assert!(wait < 5 * ROUND_TRIP / 2, "{rate}: {wait:?}");
            // Each request waits for its own bytes. The fastest link is done before a queue stands.
            let chunk = Duration::from_secs(CHUNK_BYTES_MIN.into()) / rate;
            assert!(rate > 5_000_000 || median <= chunk + DELAY_MAX, "{rate}: {median:?}");
        }
    }
}
