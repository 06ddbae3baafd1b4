//! Pairs each occurrence of an event with its claim on one resource.
//!
//! A resource's register has its bookings (`books`), and a [`Key`] names one of their claims. Occurrences are matched by time, so
//! one that has moved has no claim until it is booked again.

use std::collections::BTreeMap;
use std::ops::Range;

use fasti_booking::{BookingState, Key, ResourceBookings, Span, booking_state};
use fasti_calendar::{Occurrence, Zone};
use fasti_events::parsed::Event;
use fasti_replication::bodies::resource::CLAIMS_MAX;
use jiff::Timestamp;

use crate::rules::bookings::{HORIZON, is_live, timestamp};

/// An occurrence that takes place.
pub(crate) struct Claimed {
    pub(crate) occurrence: Occurrence,
    /// The best claim for exactly its time. It may be displaced or canceled.
    pub(crate) claim: Option<Key>,
}

/// The occurrences that take place, with their claims. For a series, only those in the [`booked_range`].
pub(crate) fn claimed_occurrences(
    register: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
) -> Vec<Claimed> {
    let Ok(series) = event.series() else { return Vec::new() };

    // Sort the worst claims first. Of several for one time, the map then keeps the best.
    let mut keys: Vec<Key> = register.books(uid).flat_map(|book| register.keys(book)).collect();
    keys.sort_by_key(|key| match booking_state(register, *key) {
        BookingState::Cancelled => 0,
        BookingState::Displaced => 1,
        BookingState::Tentative => 2,
        BookingState::Settled => 3,
    });
    let claims: BTreeMap<Span, Key> = keys.iter().map(|key| (register.span(*key), *key)).collect();

    let range = if series.is_recurring() {
        booked_range(register, uid, &claims)
    } else {
        Timestamp::MIN..Timestamp::MAX
    };
    let zone = event.schedule().zone().unwrap_or_else(Zone::utc);

    let mut claimed = Vec::new();
    for occurrence in series.occurrences(range, &zone, CLAIMS_MAX).occurrences {
        if is_live(series, &occurrence) {
            let span = Span {
                start: occurrence.starts_at.as_second(),
                end: occurrence.ends_at.as_second(),
            };
            claimed.push(Claimed { occurrence, claim: claims.get(&span).copied() });
        }
    }

    // A series has no claims between its regular ones and one that was made ahead of a later request.
    if series.is_recurring() && keys.iter().any(|key| is_ahead(register, *key)) {
        let regular = keys.iter().filter(|key| !is_ahead(register, **key));
        let booked_until = regular.map(|key| register.span(*key).end).max().unwrap_or(i64::MIN);
        claimed.retain(|one| {
            one.claim.is_some() || one.occurrence.starts_at.as_second() < booked_until
        });
    }

    separate_shared_claims(register, &keys, &mut claimed);
    claimed
}

/// Whether the owner made a claim for its office, or it lay beyond the horizon when it was made.
pub(crate) fn is_ahead(register: ResourceBookings<'_>, key: Key) -> bool {
    let booking = register.book(key.book);
    booking.is_extension() || register.span(key).start >= booking.time.div_euclid(1000) + HORIZON
}

/// From the moment when a series was last booked to the end of its last claim. Unlike "from now on", this needs no clock.
fn booked_range(
    register: ResourceBookings<'_>,
    uid: &str,
    claims: &BTreeMap<Span, Key>,
) -> Range<Timestamp> {
    let bookings = register.books(uid).map(|book| register.book(book));
    let times_in_ms = bookings.filter(|book| !book.claims.is_empty()).map(|book| book.time);
    let last_booked = times_in_ms.max().unwrap_or_default().div_euclid(1000);

    // If even the last claim had ended by then, the range still has its last second.
    let until = claims.keys().map(|span| span.end).max().unwrap_or(last_booked);
    timestamp(last_booked.min(until - 1))..timestamp(until)
}

/// Two occurrences at the same time cannot share a claim, so each gets the last of `keys` that was made for it.
fn separate_shared_claims(register: ResourceBookings<'_>, keys: &[Key], claimed: &mut [Claimed]) {
    let groups = claimed.chunk_by_mut(|a, b| a.claim.is_some() && a.claim == b.claim);
    for Claimed { occurrence, claim } in groups.filter(|group| group.len() > 1).flatten() {
        let id = occurrence.recurrence_id.to_string();
        let span = claim.map(|key| register.span(key));
        let is_own =
            |key: &Key| Some(register.span(*key)) == span && register.slot(*key).occurrence == id;
        *claim = keys.iter().copied().rfind(is_own);
    }
}
