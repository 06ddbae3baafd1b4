//! Decides how many bytes of a document may be requested and not yet received.
//!
//! The window is what the link recently delivered in a round trip plus a margin. On a link with spare capacity, that
//! grows with every round trip. On a full link, the queue in front of log entries is about as long as the margin, so the
//! margin is short while a queue stands. As in CoDel (RFC 8289), a queue stands if no reply has been prompt for a while.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::message::{CHUNK_BYTES_MAX, REQUESTS_MAX};

const CHUNK_BYTES_MIN: u32 = 4 << 10;
const BYTES_MIN: u32 = 32 << 10;
const BYTES_MAX: u32 = REQUESTS_MAX as u32 * CHUNK_BYTES_MAX;
/// Without a standing queue, the margin is one round trip, and at least this.
const MARGIN_MIN: Duration = Duration::from_millis(100);
/// The margin while a queue stands.
const MARGIN_FULL: Duration = Duration::from_millis(20);
/// A prompt reply takes at most this much longer than the shortest round trip.
const DELAY_MAX: Duration = Duration::from_millis(10);
/// A retransmission delays replies for fewer round trips than this.
const STANDING_ROUND_TRIPS: u32 = 6;
/// Chunks are a small part of the window, so that requests flow evenly and an outage loses little.
const CHUNKS: u8 = 16;

#[derive(Default)]
pub(super) struct Window {
    /// The shortest time from a request to its reply.
    round_trip: Option<Duration>,
    last_prompt: Option<Instant>,
    arrivals: VecDeque<(Instant, u32)>,
    /// The most bytes that have arrived in a round trip and a margin.
    peak: u32,
    bytes: u32,
}

impl Window {
    pub(super) fn record(&mut self, requested: Instant, arrived: Instant, bytes: u32) {
        let latency = arrived - requested;
        let round_trip = self.round_trip.map_or(latency, |shortest| shortest.min(latency));
        self.round_trip = Some(round_trip);
        self.arrivals.push_back((arrived, bytes));
        if latency <= round_trip + DELAY_MAX {
            self.last_prompt = Some(arrived);
        }
        let margin = round_trip.max(MARGIN_MIN);
        let is_full =
            self.last_prompt.is_some_and(|time| arrived - time > margin * STANDING_ROUND_TRIPS);
        let span = round_trip + margin;
        self.arrivals.retain(|(time, _)| arrived - *time < span);
        let total: u32 = self.arrivals.iter().map(|(_, bytes)| bytes).sum();
        self.peak = self.peak.max(total);
        // The best rate counts, or a queue of other traffic would shrink the window with every round trip.
        let limit = f64::from(self.peak) * (round_trip + MARGIN_FULL).div_duration_f64(span);
        self.bytes = if is_full { total.min(limit as u32) } else { total };
    }

    pub(super) fn is_measured(&self) -> bool {
        self.round_trip.is_some()
    }

    /// The length of the next request, if there is room for it beside the open ones.
    pub(super) fn next_length(&self, open_bytes: u32, requests_max: u8) -> Option<u32> {
        let window = self.bytes.clamp(BYTES_MIN, BYTES_MAX);
        let length = window / u32::from(requests_max.clamp(1, CHUNKS));
        let length = length.clamp(CHUNK_BYTES_MIN, CHUNK_BYTES_MAX);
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
                && let Some(length) =
                    window.next_length(open.iter().map(|(.., bytes)| bytes).sum(), REQUESTS_MAX)
            {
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
    fn the_window_fills_a_link_of_any_speed_and_keeps_its_queue_short() {
        for rate in [125_000, 250_000, 1_000_000, 5_000_000, 25_000_000] {
            let (time, waits) = transfer(rate, Duration::ZERO);
            let (wait, median) = (waits[waits.len() - 1], waits[waits.len() / 2]);
            let ideal = Duration::from_secs(25_000_000) / rate;
            // TCP's slow start also takes about a dozen round trips.
            assert!(time < ideal * 11 / 10 + 12 * ROUND_TRIP, "{rate}: {time:?}");
            assert!(wait < 5 * ROUND_TRIP / 2, "{rate}: {wait:?}");
            // The smallest window overfills the slowest link, and the fastest one is done before a queue stands.
            if (250_000..=5_000_000).contains(&rate) {
                assert!(median < ROUND_TRIP / 4, "{rate}: {median:?}");
            }
        }
    }
}
