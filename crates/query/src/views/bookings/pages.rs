//! Lists bookings page by page, by resource and then by time.
//!
//! A booking entry (a `book` in [`ResourceBookings`]) makes one claim for each occurrence, and a [`Key`] names a claim. Each claim
//! is one item of the list.
//!
//! A page is built in short batches, so that writes can run in between. A batch reads whole resources, and returns either the
//! request for the next batch or the end of the page.

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::ResourceId;
use fasti_booking::{BookingState, Key, ResourceBookings, Span, booking_state};
use fasti_model::lists::{Batch, ListBookings, Page};
use fasti_model::{BookingView, BookingsQuery};
use fasti_state::State;
use fasti_state::rules::collisions::meetings::booked_uids;
use fasti_state::rules::{bookings, room_status};

use super::{BOOKINGS_MAX, BookedEvents, booking, id};
use crate::viewer::Context;

/// The number of resources and bookings after which a step ends. Each takes about 10 µs.
const SLICE_SIZE: usize = 20;

/// One step of a page: reads a few resources.
pub fn list(
    cx: Context<'_>,
    ListBookings { query, from }: ListBookings,
) -> Result<Batch<ListBookings, BookingView>, CommandError> {
    let state = cx.state;
    let only =
        query.resource.as_ref().map(|name| bookings::find(state.calendars, name)).transpose()?;
    let uids = query.uid.as_ref().map(|uid| booked_uids(state, uid));

    // Later steps start at the resource `from`, and keep the cursor only in case the page ends there.
    let after = match (&query.after, from) {
        (Some(cursor), None) => Some(Position::of_cursor(state, cursor)?),
        _ => None,
    };
    let first = after.map(|after| after.resource).or(from);
    let registers = state.calendars.bookings().registers().filter(|register| {
        only.is_none_or(|only| only == register.id)
            && first.is_none_or(|first| first <= register.id)
    });

    let limit = query.limit.min(BOOKINGS_MAX);
    let cursor = |items: &[BookingView]| {
        items.last().map(BookingView::cursor).or_else(|| query.after.clone())
    };
    let mut items = Vec::new();
    let mut events = BookedEvents::new();
    for (resources_read, register) in registers.enumerate() {
        // One event's bookings are few, and must be consistent across resources.
        if query.uid.is_none() && resources_read + items.len() >= SLICE_SIZE {
            let query =
                BookingsQuery { limit: limit - items.len(), after: cursor(&items), ..query };
            return Ok(Batch::Partial(items, ListBookings { query, from: Some(register.id) }));
        }

        let last = after.filter(|after| after.resource == register.id).map(|after| after.claim);
        for key in matching(register, &query, uids.as_deref(), last) {
            let book = register.book(key.book);
            if query.here
                && room_status::is_for_other_offices(state, &book.uid, register.id, book.author)
            {
                continue;
            }
            if items.len() == limit {
                let next = Some(cursor(&items).unwrap_or_default());
                return Ok(Batch::Last(Page { items, next }));
            }
            items.push(booking(cx, register, key, &mut events));
        }
    }
    Ok(Batch::Last(Page { items, next: None }))
}

/// The claims on one resource that pass a query's filters and follow `last`, in order. Their bookings are read lazily.
fn matching(
    register: ResourceBookings<'_>,
    query: &BookingsQuery,
    uids: Option<&[String]>,
    last: Option<Key>,
) -> impl Iterator<Item = Key> {
    let wanted = Span { start: query.from.unwrap_or(i64::MIN), end: query.to.unwrap_or(i64::MAX) };
    // All later claims end after the start of the last one.
    let start = last.map_or(wanted.start, |last| register.span(last).start.max(wanted.start));

    let with_span = |key| (key, register.span(key));
    let claims: Vec<(Key, Span)> = match uids {
        Some(uids) => {
            let books = uids.iter().flat_map(|uid| register.books(uid));
            books.flat_map(|book| register.keys(book)).map(with_span).collect()
        }
        None if query.state == Some(BookingState::Displaced) => {
            register.displaced(start).into_iter().map(with_span).collect()
        }
        None => register.overlapping(Span { start, ..wanted }),
    };

    let mut by_span: BTreeMap<Span, Vec<Key>> = BTreeMap::new();
    for (key, span) in claims.into_iter().filter(|(_, span)| span.overlaps(wanted)) {
        by_span.entry(span).or_default().push(key);
    }

    // Claims with the same time are ordered by their occurrence and then their ID.
    let order = move |key: &Key| (register.slot(*key), register.id(*key));
    let last = last.as_ref().map(order);
    by_span.into_values().flat_map(move |mut keys| {
        keys.retain(|key| {
            register.book(key.book).counts
                && query.state.is_none_or(|wanted| wanted == booking_state(register, *key))
                && last.as_ref().is_none_or(|last| order(key) > *last)
        });
        keys.sort_by_cached_key(order);
        keys
    })
}

/// The last claim of the previous page.
#[derive(Clone, Copy)]
struct Position {
    resource: ResourceId,
    claim: Key,
}

impl Position {
    /// Reads a [`BookingView::cursor`]: the hash of a booking's entry, a period, and the claim's ID.
    fn of_cursor(state: State<'_>, cursor: &str) -> Result<Self, CommandError> {
        let find = || {
            let (entry, claim_id) = cursor.split_once('.')?;
            let entry = entry.parse().ok()?;
            state.calendars.bookings().registers().find_map(|register| {
                let mut keys = register.keys(register.book_in(state.log.graph(), &entry)?);
                let claim = keys.find(|key| id(register, *key) == claim_id)?;
                Some(Self { resource: register.id, claim })
            })
        };
        find()
            .ok_or_else(|| invalid("after", "expected the value of `next` from the previous page"))
    }
}
