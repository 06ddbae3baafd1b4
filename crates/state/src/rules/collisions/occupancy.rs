//! Decides who has a room. Labels, warnings and the notes in agendas all follow this rule:
//!
//! **Every occurrence that calendars show in a room occupies it. The room is *taken* for an occurrence if those with a lower
//! [`Rank`] fill its capacity.**
//!
//! For example, a weekly meeting is booked 400 days ahead, and a gala books the same hour 14 months ahead. The gala's claim is
//! held and the meeting has none yet, so the room is taken for the meeting on that day.
//!
//! [`unclaimed`] finds the occurrences without a claim. A displaced claim occupies nothing. Neither does a private event's
//! location, which a label on another event would reveal.

use std::collections::BTreeSet;

use fasti_booking::{BookingState, Key, ResourceBookings, Span, booking_state};

use super::unclaimed;
use crate::State;
use crate::calendars::located::{Basis, Rank};

/// The claims around each of so many times are looked up separately. Later times need one lookup, as few claims are that far ahead.
const SEPARATE_LOOKUPS: usize = 64;

/// One occurrence in a room.
#[derive(Clone)]
pub(crate) struct Occupant {
    pub(crate) rank: Rank,
    pub(crate) claim: Option<Key>,
    span: Span,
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
    let gap = gap(room);
    let edges = occupants
        .iter()
        .filter(|other| other.rank.basis != Basis::NamedPrivately)
        .flat_map(|other| [(other.span.start.max(span.start), 1), (other.span.end + gap, -1)]);
    // At the same moment, ends sort before starts.
    let mut edges: Vec<(i64, i64)> = edges.collect();
    edges.sort_unstable();

    let capacity = i64::from(room.description().terms.capacity);
    let mut in_use = 0;
    edges.into_iter().any(|(_, change)| {
        in_use += change;
        in_use >= capacity
    })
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
            // The owner goes by the buffers that each holder got, which may have changed since.
            let is_held = !room.fits(own.span, |other| room.is_given_up(other));
            is_held || !blocking(room, own.span, &own.rank, rivals).is_empty()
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
    booking.counts.then(|| Occupant { rank, claim: Some(key), span: room.span(key) })
}

/// The seconds that the room's buffers keep free between two events.
fn gap(room: ResourceBookings<'_>) -> i64 {
    let terms = &room.description().terms;
    i64::from(terms.before) + i64::from(terms.after)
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
        let claims: BTreeSet<(Key, Span)> =
            ranges.flat_map(|range| self.room.overlapping(self.padded(range))).collect();

        for (key, span) in claims {
            let positions = self.colliding(span);
            if !positions.is_empty()
                && let Some(occupant) = claimant(self.room, key)
            {
                self.add(&positions, &occupant);
            }
        }
    }

    fn add_unclaimed(&mut self, state: State<'_>) {
        let Some(whole) = self.times.iter().copied().reduce(Span::hull) else { return };
        let room = self.room.id;
        for uid in state.calendars.located().near(room, self.padded(whole)) {
            let uses = unclaimed::of_event(state, uid).unwrap_or_default();
            let Some(used) = uses.iter().find(|used| used.room == room) else { continue };

            for time in &used.times {
                let positions = self.colliding(time.span);
                if !positions.is_empty() {
                    let rank = used.rank.clone();
                    self.add(&positions, &Occupant { rank, claim: None, span: time.span });
                }
            }
        }
    }

    fn add(&mut self, positions: &[usize], occupant: &Occupant) {
        for position in positions {
            self.found[*position].push(occupant.clone());
        }
    }

    /// The positions of the times that a span collides with.
    fn colliding(&self, span: Span) -> Vec<usize> {
        let span = self.padded(span);
        let first = self.times.partition_point(|time| time.start + self.longest <= span.start);
        let end = self.times.partition_point(|time| time.start < span.end);
        (first..end).filter(|position| self.times[*position].overlaps(span)).collect()
    }

    fn padded(&self, span: Span) -> Span {
        let gap = gap(self.room);
        Span { start: span.start.saturating_sub(gap), end: span.end.saturating_add(gap) }
    }
}
