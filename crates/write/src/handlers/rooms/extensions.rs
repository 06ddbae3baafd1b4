//! Keeps a resource for the earlier booking, at times that it has not claimed yet.
//!
//! A series has claims only for the next 400 days, and a meeting that has moved has none until its booking follows. Before the
//! resource's owner grants such a time to a later request, it claims the occurrence for the earlier event. If another office booked
//! that event, the entry is an [`extension`] of its booking, so that office moves and releases the claim like its others.

use fasti_base::error::CommandError;
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::{EARLIER_BOOKING_LEVEL, ResourceBookings, Span, extension};
use fasti_replication::bodies::resource::{Book, CLAIMS_MAX, ClaimId, Reservation};
use fasti_state::rules::bookings;
use fasti_state::rules::collisions::earlier::{self, EarlierEvent};

use crate::transaction::Transaction;

/// Claims the earlier events' occurrences that an event's request for some times would take, if this office owns the resource.
///
/// `is_updated` selects the events whose claims the caller is about to write itself.
pub(super) fn claim_before(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    uid: &str,
    requested: &[Span],
    is_updated: impl Fn(&str) -> bool,
) -> Result<(), CommandError> {
    if requested.is_empty() || tx.log().levels().active() < EARLIER_BOOKING_LEVEL {
        return Ok(());
    }
    tx.refresh_bookings();
    let office = tx.log().origin().first_key();
    let register = bookings::register(tx.calendars(), &resource)?;
    if register.owner() != office || register.is_retired() {
        return Ok(());
    }

    let mut books = Vec::new();
    for EarlierEvent { uid, slots } in
        earlier::than(tx.state(), register, uid, requested, tx.time())
    {
        if is_updated(&uid) {
            continue;
        }
        let releases = Vec::from_iter(extension_mark(register, &uid, &office));
        books.extend(slots.chunks(CLAIMS_MAX).map(|claims| Book {
            resource,
            uid: uid.clone(),
            releases: releases.clone(),
            claims: claims.to_vec(),
        }));
    }

    for book in books {
        tx.append(Reservation::Book(book))?;
    }
    Ok(())
}

/// Names the booking of the office that books for an event. `None` if that is the owner, as for the room that a policy names.
fn extension_mark(register: ResourceBookings<'_>, uid: &str, owner: &OfficeId) -> Option<ClaimId> {
    // An office that has chosen the room for a policy's meeting may have no claim yet.
    let still_books = |office| register.follows(uid, office) || register.is_adopted(uid, office);
    let bookings: Vec<_> = register.books(uid).map(|book| register.book(book)).collect();
    let last =
        bookings.iter().rfind(|booked| !booked.is_extension() && still_books(&booked.author))?;
    (last.author != *owner).then(|| extension(last.hash))
}
