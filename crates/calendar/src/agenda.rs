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
    /// The most that an event may have, as far as is known.
    share: usize,
    events: Vec<(Arc<str>, Vec<Occurrence>)>,
    held: usize,
    is_partial: bool,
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
        self.events.push((uid.into(), found.occurrences));
        // Not each time, as all have to be looked at.
        if self.held > self.max.saturating_add(self.max / 4) {
            self.cut();
        }
        true
    }

    /// Leaves each event so many that all fit; of more events than there is room for, the first ones.
    fn cut(&mut self) {
        if self.held <= self.max {
            return;
        }
        let mut counts: Vec<usize> = self.events.iter().map(|it| it.1.len()).collect();
        counts.sort_unstable();
        let (mut room, mut left) = (self.max, counts.len());
        for count in counts {
            if count.saturating_mul(left) > room {
                break;
            }
            (room, left) = (room - count, left - 1);
        }
        self.share = (room / left.max(1)).max(1);
        self.is_partial = true;
        self.events.iter_mut().for_each(|it| it.1.truncate(self.share));
        if self.events.len() > self.max {
            let first = |it: &(Arc<str>, Vec<Occurrence>)| it.1.first().map(|it| it.starts_at);
            self.events.sort_by(|a, b| (first(a), &a.0).cmp(&(first(b), &b.0)));
            self.events.truncate(self.max);
            let last = self.events.last().and_then(first);
            let end = last.and_then(|last| last.checked_add(SignedDuration::from_secs(1)).ok());
            self.range.end = end.map_or(self.range.end, |end| end.min(self.range.end));
        }
        self.held = self.events.iter().map(|it| it.1.len()).sum();
    }

    /// Returns the collected occurrences, sorted and truncated to the limit.
    pub fn finish(mut self) -> Page {
        self.cut();
        let items = self.events.into_iter().flat_map(|(uid, occurrences)| {
            occurrences
                .into_iter()
                .map(move |occurrence| AgendaItem { uid: Arc::clone(&uid), occurrence })
        });
        let mut items: Vec<AgendaItem> = items.collect();
        let key = |it: &AgendaItem| (it.occurrence.starts_at, it.occurrence.recurrence_id);
        items.sort_by(|a, b| (key(a).0, &a.uid, key(a).1).cmp(&(key(b).0, &b.uid, key(b).1)));
        Page { items, is_partial: self.is_partial }
    }
}
