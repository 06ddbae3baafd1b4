//! Merges the occurrences of many events in a time range. The caller indexes events by [`Span`], so that a query reads
//! only those that may overlap its range.

use std::ops::Range;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};

use crate::occurrences::{Occurrence, Series};
use crate::zone::Zone;

/// An index key for a period that covers all of an event's occurrences, in any time zone.
///
/// A recurring event has a single span, so an endless series takes no more index space than any other event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    /// The span lasts at most `2^length` seconds. The value is [`Span::ENDLESS`] if it has no end.
    pub length: u8,
    /// The start of the span, as Unix time in seconds.
    pub first: i64,
}

impl Span {
    /// The `length` of an endless series, which is greater than all other lengths.
    pub const ENDLESS: u8 = 64;

    /// Computes an event's span.
    pub fn of(series: &Series) -> Self {
        let (first, last) = series.envelope();
        let length = last.map_or(Self::ENDLESS, |last| ceil_log2(last.abs_diff(first)));
        Self { length, first }
    }

    /// The lowest and highest `first` with which a span of this `length` may overlap `range`.
    pub fn reaching(length: u8, range: &Range<Timestamp>) -> (i64, i64) {
        let longest = if length >= 62 { i64::MAX } else { 1_i64 << length };
        (range.start.as_second().saturating_sub(longest), range.end.as_second())
    }
}

fn ceil_log2(length: u64) -> u8 {
    (64 - length.saturating_sub(1).leading_zeros()) as u8
}

/// Collects a limited number of occurrences from many events in a time range.
///
/// If there are too many, each event gets a fair share, so an event that repeats every second cannot crowd out the
/// others. If there are more events than the limit, the earliest ones are kept.
#[derive(Debug)]
pub struct Agenda {
    range: Range<Timestamp>,
    zone: Zone,
    max: usize,
    /// The most occurrences that one event may contribute. It shrinks as the page fills.
    share: usize,
    events: Vec<EventOccurrences>,
    /// The number of occurrences in `events`.
    held: usize,
    is_partial: bool,
}

#[derive(Debug)]
struct EventOccurrences {
    uid: Arc<str>,
    occurrences: Vec<Occurrence>,
}

impl EventOccurrences {
    fn first_start(&self) -> Option<Timestamp> {
        self.occurrences.first().map(|occurrence| occurrence.starts_at)
    }
}

/// An occurrence with its event's UID.
#[derive(Clone, Debug)]
pub struct AgendaItem {
    /// The event's UID.
    pub uid: Arc<str>,
    /// One of its occurrences.
    pub occurrence: Occurrence,
}

/// The result of an [`Agenda`] query.
#[derive(Clone, Debug, Default)]
pub struct Page {
    /// The occurrences, sorted by start and then by UID.
    pub items: Vec<AgendaItem>,
    /// Whether the range may have more occurrences than are listed.
    pub is_partial: bool,
}

impl Agenda {
    /// Starts a query for at most `max` occurrences in `range`. `zone` applies to events without a known zone.
    pub fn new(range: Range<Timestamp>, zone: Zone, max: usize) -> Self {
        let events = Vec::new();
        Self { range, zone, max, share: max, events, held: 0, is_partial: false }
    }

    /// The end of the range that is still searched. It moves earlier once earlier events fill the page, so the caller
    /// can skip events that start after it.
    pub fn end(&self) -> Timestamp {
        self.range.end
    }

    /// Adds an event's occurrences, and returns whether any were found in the range.
    pub fn add(&mut self, uid: &str, series: &Series) -> bool {
        let found = series.occurrences(self.range.clone(), &self.zone, self.share);
        self.is_partial |= found.is_partial;
        if found.occurrences.is_empty() {
            return false;
        }
        self.held += found.occurrences.len();
        self.events.push(EventOccurrences { uid: uid.into(), occurrences: found.occurrences });

        // A cut visits every event, so it waits until the page is a quarter over its limit.
        if self.held > self.max.saturating_add(self.max / 4) {
            self.cut();
        }
        true
    }

    /// Truncates each event to its share. If there are more events than the limit, keeps the earliest.
    fn cut(&mut self) {
        if self.held <= self.max {
            return;
        }
        self.share = self.fair_share();
        self.is_partial = true;
        for event in &mut self.events {
            event.occurrences.truncate(self.share);
        }

        if self.events.len() > self.max {
            self.keep_earliest_events();
        }
        self.held = self.events.iter().map(|event| event.occurrences.len()).sum();
    }

    /// Small events keep all their occurrences, and the others divide the remaining room. With a limit of 10, events
    /// with 2, 20 and 30 occurrences have a share of 4.
    fn fair_share(&self) -> usize {
        let mut counts: Vec<usize> =
            self.events.iter().map(|event| event.occurrences.len()).collect();
        counts.sort_unstable();

        let mut room = self.max;
        let mut events_left = counts.len();
        for count in counts {
            if count.saturating_mul(events_left) > room {
                break;
            }
            room -= count;
            events_left -= 1;
        }
        (room / events_left.max(1)).max(1)
    }

    /// Keeps `max` events, and ends the searched range just after the start of the last one.
    fn keep_earliest_events(&mut self) {
        self.events.sort_by(|a, b| (a.first_start(), &a.uid).cmp(&(b.first_start(), &b.uid)));
        self.events.truncate(self.max);

        if let Some(last_start) = self.events.last().and_then(EventOccurrences::first_start)
            && let Ok(end) = last_start.checked_add(SignedDuration::from_secs(1))
        {
            self.range.end = end.min(self.range.end);
        }
    }

    /// Returns the collected occurrences, sorted and truncated to the limit.
    pub fn finish(mut self) -> Page {
        self.cut();
        let items = self.events.into_iter().flat_map(|EventOccurrences { uid, occurrences }| {
            occurrences
                .into_iter()
                .map(move |occurrence| AgendaItem { uid: Arc::clone(&uid), occurrence })
        });
        let mut items: Vec<AgendaItem> = items.collect();
        items.sort_by(|a, b| {
            (a.occurrence.starts_at.cmp(&b.occurrence.starts_at))
                .then_with(|| a.uid.cmp(&b.uid))
                .then_with(|| a.occurrence.recurrence_id.cmp(&b.occurrence.recurrence_id))
        });
        Page { items, is_partial: self.is_partial }
    }
}
