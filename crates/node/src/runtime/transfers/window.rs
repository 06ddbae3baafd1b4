//! Decides how many bytes of a document may be requested and not yet received.
//!
//! The window is the number of bytes that arrived in the last round trip plus a margin. On a link with spare capacity, that
//! grows with every round trip. On a full link, it keeps the queue in front of log entries about as long as the margin.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::message::{CHUNK_BYTES_MAX, REQUESTS_MAX};

const CHUNK_BYTES_MIN: u32 = 16 << 10;
const BYTES_MIN: u32 = 2 * CHUNK_BYTES_MIN;
const BYTES_MAX: u32 = REQUESTS_MAX as u32 * CHUNK_BYTES_MAX;
/// The margin is one round trip, and at least this.
const MARGIN_MIN: Duration = Duration::from_millis(100);
/// Chunks are a small part of the window, so that requests flow evenly and an outage loses little.
const CHUNKS: u8 = 8;

#[derive(Default)]
pub(super) struct Window {
    /// The shortest time from a request to its reply.
    round_trip: Option<Duration>,
    arrivals: VecDeque<(Instant, u32)>,
}

impl Window {
    pub(super) fn record(&mut self, requested: Instant, arrived: Instant, bytes: u32) {
        let latency = arrived - requested;
        let round_trip = self.round_trip.map_or(latency, |shortest| shortest.min(latency));
        self.round_trip = Some(round_trip);
        self.arrivals.push_back((arrived, bytes));
        self.arrivals.retain(|(time, _)| arrived - *time < round_trip + round_trip.max(MARGIN_MIN));
    }

    pub(super) fn is_measured(&self) -> bool {
        self.round_trip.is_some()
    }

    /// The length of the next request, if there is room for it beside the open ones.
    pub(super) fn next_length(&self, open_bytes: u32, requests_max: u8) -> Option<u32> {
        let arrived: u32 = self.arrivals.iter().map(|(_, bytes)| bytes).sum();
        let window = arrived.clamp(BYTES_MIN, BYTES_MAX);
        let length = window / u32::from(requests_max.clamp(1, CHUNKS));
        let length = length.clamp(CHUNK_BYTES_MIN, CHUNK_BYTES_MAX);
        (open_bytes + length <= window).then_some(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROUND_TRIP: Duration = Duration::from_millis(120);

    /// Models 25 MB over a link with an unlimited queue. Returns the total time, and the longest wait in that queue.
    fn transfer(bytes_per_second: u32) -> (Duration, Duration) {
        let (start, mut window) = (Instant::now(), Window::default());
        let (mut now, mut link_free, mut wait) = (start, start, Duration::ZERO);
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
                wait = wait.max(link_free - now);
                open.push_back((now, link_free + ROUND_TRIP, length));
                requested += length;
            }
        }
        (now - start, wait)
    }

    #[test]
    fn the_window_fills_a_link_of_any_speed_and_keeps_its_queue_short() {
        for rate in [125_000, 250_000, 1_000_000, 5_000_000, 25_000_000] {
            let (time, wait) = transfer(rate);
            let ideal = Duration::from_secs(25_000_000) / rate;
            // TCP's slow start also takes about a dozen round trips.
            assert!(time < ideal * 11 / 10 + 12 * ROUND_TRIP, "{rate}: {time:?}");
            assert!(wait < 5 * ROUND_TRIP / 2, "{rate}: {wait:?}");
        }
    }
}
