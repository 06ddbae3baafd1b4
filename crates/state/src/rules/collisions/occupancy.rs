//! Decides who has a room. Refusals, free times, labels, warnings and the notes in agendas all follow this rule:
//!
//! **Every occurrence that calendars show in a room occupies it. The room is *taken* for an occurrence if those with a lower
//! [`Rank`] fill its capacity.**
//!
//! For example, a user has typed "Hall" as the location of a gala, and a weekly meeting has booked the Hall for that hour. Its claim
//! ranks lower than a location, so the room is taken for the gala.
//!
//! [`unclaimed`] finds the occurrences without a claim. A displaced claim occupies nothing. Neither does a private event's
//! location, which a label on another event would reveal.

use std::collections::BTreeMap;

use fasti_booking::{BookingState, Key, Load, ResourceBookings, Span, Usage, booking_state};

use super::unclaimed;
use crate::State;
use crate::calendars::located::{Basis, Rank};

/// The claims around each of so many times are looked up separately. Later times need one lookup, as few claims are that far ahead.
const SEPARATE_LOOKUPS: usize = 64;
/// How far ahead to search for free times, in seconds. The short range is tried first, because a busy room has hundreds of
/// bookings in a quarter of a year.
const SEARCH_RANGES: [i64; 2] = [4 * 86_400, 92 * 86_400];

/// One occurrence in a room.
#[derive(Clone)]
pub(crate) struct Occupant {
    pub(crate) rank: Rank,
    pub(crate) claim: Option<Key>,
    pub(super) span: Span,
    /// Its time with the room's buffers.
    reach: Span,
}

/// The longest times within a span at which another event can have a resource.
pub fn free(state: State<'_>, room: ResourceBookings<'_>, within: Span) -> Vec<Span> {
    free_except(state, room, within, &|_| false)
}

/// Up to `count` next times at which a displaced claim fits. Empty if the claim only awaits a grant.
pub fn next_free(
    state: State<'_>,
    room: ResourceBookings<'_>,
    key: Key,
    count: usize,
) -> Vec<Span> {
    if room.state(key).is_none() {
        return Vec::new();
    }
    let wanted = room.span(key);
    let length = wanted.end - wanted.start;
    let gaps = next_gaps(state, room, wanted, count, &|_| false).into_iter();
    gaps.map(|gap| Span { start: gap.start, end: gap.start + length }).collect()
}

/// Up to `count` free times from the start of a span on that are at least as long. The events that `is_own` selects take no time.
pub(super) fn next_gaps(
    state: State<'_>,
    room: ResourceBookings<'_>,
    wanted: Span,
    count: usize,
    is_own: &dyn Fn(&str) -> bool,
) -> Vec<Span> {
    let mut gaps = Vec::new();
    for ahead in SEARCH_RANGES {
        gaps = free_except(state, room, Span { end: wanted.end + ahead, ..wanted }, is_own);
        gaps.retain(|gap| gap.end - gap.start >= wanted.end - wanted.start);
        if gaps.len() >= count {
            break;
        }
    }
    gaps.truncate(count);
    gaps
}

/// For each of these times, which are sorted by start, the occupants that it collides with. They include its own event.
pub(crate) fn during(
    state: State<'_>,
    room: ResourceBookings<'_>,
    times: &[Span],
) -> Vec<Vec<Occupant>> {
    let mut search = Search::new(room, times);
    search.add_claims();
    search.add_unclaimed(state);
    search.found
}

/// The occupants without a claim that collide with any of these times, which are sorted by start.
pub(super) fn unclaimed_during(
    state: State<'_>,
    room: ResourceBookings<'_>,
    times: &[Span],
) -> Vec<Occupant> {
    let mut search = Search::new(room, times);
    search.add_unclaimed(state);
    search.found.into_iter().flatten().collect()
}

/// The occupants that leave an event of this rank no room during a span. Empty if it fits.
pub(super) fn blocking<'o>(
    room: ResourceBookings<'_>,
    span: Span,
    rank: &Rank,
    rivals: impl IntoIterator<Item = &'o Occupant>,
) -> Vec<&'o Occupant> {
    let ahead: Vec<&Occupant> = rivals.into_iter().filter(|rival| rival.rank < *rank).collect();
    if is_full(room, span, &ahead) { ahead } else { Vec::new() }
}

/// Whether some occupants use the room's whole capacity at any moment of a span.
pub(super) fn is_full(room: ResourceBookings<'_>, span: Span, occupants: &[&Occupant]) -> bool {
    let terms = room.description().terms;
    load(occupants.iter().copied()).peak(span.with_buffers(terms)) >= terms.capacity
}

/// Whether the room is taken for the occurrence that has this claim. Only other claims can rank lower.
pub(crate) fn is_taken(room: ResourceBookings<'_>, key: Key) -> bool {
    match booking_state(room, key) {
        BookingState::Displaced => true,
        BookingState::Cancelled => false,
        BookingState::Settled => room.exceeds_capacity(key),
        BookingState::Tentative => {
            let Some(own) = claimant(room, key) else { return false };
            let times = [own.span];
            let mut search = Search::new(room, &times);
            search.add_claims();

            let rivals =
                search.found.iter().flatten().filter(|other| other.rank.uid != own.rank.uid);
            !blocking(room, own.span, &own.rank, rivals).is_empty()
        }
    }
}

/// The occupant that a claim stands for. `None` unless the claim is settled or tentative.
pub(super) fn claimant(room: ResourceBookings<'_>, key: Key) -> Option<Occupant> {
    let basis = match booking_state(room, key) {
        BookingState::Settled => Basis::Held,
        BookingState::Tentative => Basis::Requested,
        BookingState::Displaced | BookingState::Cancelled => return None,
    };
    let booking = room.book(key.book);
    let rank = Rank { basis, since: booking.time, uid: booking.uid.as_str().into() };
    let span = room.span(key);
    booking.counts.then(|| Occupant { rank, claim: Some(key), span, reach: room.reach(key) })
}

fn free_except(
    state: State<'_>,
    room: ResourceBookings<'_>,
    within: Span,
    is_own: &dyn Fn(&str) -> bool,
) -> Vec<Span> {
    if room.is_retired() {
        return Vec::new();
    }
    let occupants = during(state, room, &[within]);
    let others = occupants.iter().flatten().filter(|occupant| !is_own(&occupant.rank.uid));
    load(others).free(within, room.description().terms)
}

fn load<'o>(occupants: impl Iterator<Item = &'o Occupant>) -> Load {
    let shown = occupants.filter(|occupant| occupant.rank.basis != Basis::NamedPrivately);
    Load::of(shown.map(|Occupant { rank, span, reach, .. }| Usage {
        uid: &rank.uid,
        span: *span,
        reach: *reach,
    }))
}

/// Collects the occupants that collide with each of some times.
struct Search<'a, 't> {
    room: ResourceBookings<'a>,
    /// Sorted by start.
    times: &'t [Span],
    /// The length of the longest of the `times`.
    longest: i64,
    found: Vec<Vec<Occupant>>,
}

impl<'a, 't> Search<'a, 't> {
    fn new(room: ResourceBookings<'a>, times: &'t [Span]) -> Self {
        let longest = times.iter().map(|time| time.end - time.start).max().unwrap_or(0);
        Self { room, times, longest, found: vec![Vec::new(); times.len()] }
    }

    fn add_claims(&mut self) {
        let (near, far) = self.times.split_at(self.times.len().min(SEPARATE_LOOKUPS));
        let ranges = near.iter().copied().chain(far.iter().copied().reduce(Span::hull));
        let terms = self.room.description().terms;
        let mut claims = BTreeMap::new();
        for range in ranges {
            let slots = self.room.overlapping(self.with_gap(range)).into_iter();
            claims.extend(slots.map(|(key, span)| (key, span.with_buffers(terms))));
            // A held claim keeps the buffers that it got, which may have changed since.
            claims.extend(self.room.holding(range.with_buffers(terms)));
        }

        for (key, reach) in claims {
            if !self.colliding(reach).is_empty()
                && let Some(occupant) = claimant(self.room, key)
            {
                self.add(&self.colliding(occupant.reach), &occupant);
            }
        }
    }

    fn add_unclaimed(&mut self, state: State<'_>) {
        let Some(whole) = self.times.iter().copied().reduce(Span::hull) else { return };
        let whole = self.with_gap(whole);
        let room = self.room.id;
        let terms = self.room.description().terms;

        let events = unclaimed::near(state, room, whole);
        for used in events.iter().flat_map(|uses| uses.iter()).filter(|used| used.room == room) {
            let spans = used.times.iter().map(|time| time.span);
            for span in spans.take_while(|span| span.start < whole.end) {
                let reach = span.with_buffers(terms);
                let positions = self.colliding(reach);
                if !positions.is_empty() {
                    let rank = used.rank.clone();
                    self.add(&positions, &Occupant { rank, claim: None, span, reach });
                }
            }
        }
    }

    fn add(&mut self, positions: &[usize], occupant: &Occupant) {
        for position in positions {
            self.found[*position].push(occupant.clone());
        }
    }

    /// The positions of the times whose buffers an occupant's `reach` overlaps.
    fn colliding(&self, reach: Span) -> Vec<usize> {
        let terms = self.room.description().terms;
        let span = Span {
            start: reach.start.saturating_sub(terms.after.into()),
            end: reach.end.saturating_add(terms.before.into()),
        };
        let first = self.times.partition_point(|time| time.start + self.longest <= span.start);
        let end = self.times.partition_point(|time| time.start < span.end);
        (first..end).filter(|position| self.times[*position].overlaps(span)).collect()
    }

    /// A span with the time that the room's buffers keep free between two events, on both sides.
    fn with_gap(&self, span: Span) -> Span {
        let terms = self.room.description().terms;
        let gap = i64::from(terms.before) + i64::from(terms.after);
        Span { start: span.start.saturating_sub(gap), end: span.end.saturating_add(gap) }
    }
}
