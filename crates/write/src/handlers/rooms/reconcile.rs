//! Makes this office's claims on a resource equal to the times that it wants.
//!
//! - A [`Key`] names a claim, which asks for one [`Slot`]. A claim that the resource has no capacity for waits for a release. Held
//!   or waiting, it is `live` until it is released.
//! - One [`Book`] entry makes claims, releases earlier ones, or does both. A [`Flag`] on it says why.
//!
//! [`reconcile()`] makes a [`ClaimDifference`] for each event, pairs new claims with released ones, and writes the entries.
//!
//! The pairing keeps time from the waiting list, even if it passes to another event of the same call. For example, a meeting moves
//! from 9:00–10:00 to 9:30–10:30. Its old claim is *exchanged* for the new one in a single entry, so that no waiting booking gets
//! 9:30–10:00 in between.

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::{ClaimState, Flag, Key, ResourceBookings, Span};
use fasti_events::parsed::Event;
use fasti_replication::bodies::resource::{Book, CLAIMS_MAX, ClaimId, Reservation, Slot};
use fasti_state::rules::bookings::{self, Times};
use fasti_state::rules::wanted::{self, Demand};

use super::extensions;
use crate::transaction::Transaction;

/// Leaves room for a flag.
const RELEASES_MAX: usize = CLAIMS_MAX - 1;

/// The times for which this office wants a resource for one event.
pub(crate) struct Wanted<'a> {
    pub(crate) uid: &'a str,
    pub(crate) times: Times,
}

/// How to treat a claim for a wanted time that was refused permanently.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Refused {
    /// Release it and claim the time again, because a user has asked for the resource.
    Retry,
    /// Leave it, because the booking only follows its event.
    Leave,
}

/// Writes the entries that give each event its wanted times.
pub(crate) fn reconcile(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    wanted: Vec<Wanted<'_>>,
    refused: Refused,
) -> Result<(), CommandError> {
    tx.refresh_bookings();
    let office = tx.log().origin().first_key();
    let register = bookings::register(tx.calendars(), &resource)?;
    let uids: Vec<&str> = wanted.iter().map(|wanted| wanted.uid).collect();
    let plan = |wanted| ClaimDifference::new(register, &office, wanted, refused);
    let mut plans: Vec<ClaimDifference<'_>> = wanted.into_iter().map(plan).collect();

    let exchanged = exchange(register, &office, &mut plans);

    let mut books: Vec<Book> =
        plans.into_iter().flat_map(|plan| plan.into_books(register, &exchanged)).collect();
    // The entries that only release come first.
    books.sort_by_key(|book| !book.claims.is_empty());

    for book in &books {
        let times: Vec<Span> = book.claims.iter().map(Span::of).collect();
        extensions::claim_before(tx, resource, &book.uid, &times, |uid| uids.contains(&uid))?;
    }
    append(tx, books)
}

/// Releases claims. With a flag, it writes an entry even if there are none.
pub(crate) fn release(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    uid: &str,
    keys: &[Key],
    flag: Option<Flag>,
) -> Result<(), CommandError> {
    let register = bookings::register(tx.calendars(), &resource)?;
    let claims: Vec<ClaimId> = keys.iter().map(|key| register.id(*key)).collect();
    let mut books =
        Vec::from_iter(claims.chunks(RELEASES_MAX).map(|chunk| entry(resource, uid, chunk, flag)));
    if books.is_empty() && flag.is_some() {
        books.push(entry(resource, uid, &[], flag));
    }
    append(tx, books)
}

/// The times that this office wants for an event. `None` leaves its claims as they are.
pub(crate) fn times<'a>(
    tx: &Transaction<'_>,
    resource: ResourceId,
    uid: &'a str,
    event: &Event,
    demand: Demand<'_>,
) -> Option<Wanted<'a>> {
    let register = tx.calendars().bookings().register(&resource)?;
    let times = wanted::times(tx.state(), register, uid, event, demand, tx.time())?;
    Some(Wanted { uid, times })
}

/// The difference between one event's claims and its wanted times.
struct ClaimDifference<'a> {
    uid: &'a str,
    missing: Vec<Missing>,
    releases: BTreeSet<Key>,
}

/// A wanted time that is not held.
struct Missing {
    slot: Slot,
    /// The claim that already asks for it. Without one, the plan makes a claim.
    claim: Option<Key>,
}

impl<'a> ClaimDifference<'a> {
    fn new(
        register: ResourceBookings<'_>,
        office: &OfficeId,
        Wanted { uid, times }: Wanted<'a>,
        refused: Refused,
    ) -> Self {
        // Each claim takes its time out of `slots`, which leaves the times without a claim.
        let (mut slots, past_until) = times.into_parts();
        let mut missing = Vec::new();
        let mut releases = BTreeSet::new();
        for key in register.live(uid, |author| author == office) {
            let slot = register.slot(key);
            let Ok(position) = slots.binary_search(&slot) else {
                // The time is no longer wanted. A claim that has ended stays.
                if slot.end > past_until {
                    releases.insert(key);
                }
                continue;
            };

            match register.state(key) {
                // The refused claim is released, and its time stays in `slots` to be claimed again.
                Some(ClaimState::Out(_)) if refused == Refused::Retry => {
                    releases.insert(key);
                }
                Some(ClaimState::Held) => {
                    slots.remove(position);
                }
                _ => missing.push(Missing { slot: slots.remove(position), claim: Some(key) }),
            }
        }

        missing.extend(slots.into_iter().map(|slot| Missing { slot, claim: None }));
        Self { uid, missing, releases }
    }

    /// Pairs each missing time with the released claims that overlap it. Returns the claims to exchange.
    ///
    /// Suppose that a meeting moves from 9:00–10:00 to 9:30–10:30, and another event holds the room from 10:00. The meeting then
    /// claims the overlap, 9:30–10:00, and also waits for the whole time.
    fn take_over(&mut self, released: &mut Released<'_>) -> Vec<Key> {
        let mut taken = Vec::new();
        let mut overlaps = Vec::new();
        for Missing { slot, claim } in &mut self.missing {
            for (key, old) in released.take_overlapping(Span::of(slot)) {
                if released.leaves_room_for(self.uid, slot) {
                    // A claim that waits for the whole time is made again, as part of the exchange.
                    self.releases.extend(claim.take());
                    taken.push(key);
                    continue;
                }

                let start = old.start.max(slot.start);
                let end = old.end.min(slot.end);
                let overlap = Slot { start, end, ..slot.clone() };
                if !released.leaves_room_for(self.uid, &overlap) {
                    continue;
                }

                if released.register.slot(key) == overlap && self.releases.contains(&key) {
                    // The event's own claim is exactly the overlap, so it stays.
                    self.releases.remove(&key);
                } else {
                    overlaps.push(Missing { slot: overlap, claim: None });
                    taken.push(key);
                }
            }
        }

        self.missing.extend(overlaps);
        taken
    }

    /// One entry with the new claims and as many releases as fit, and further entries for the other releases.
    fn into_books(self, register: ResourceBookings<'_>, exchanged: &BTreeSet<Key>) -> Vec<Book> {
        let Self { uid, missing, releases } = self;
        let unclaimed = missing.into_iter().filter(|missing| missing.claim.is_none());
        let claims: BTreeSet<Slot> =
            unclaimed.map(|missing| missing.slot).take(CLAIMS_MAX).collect();
        let flag = (!releases.is_disjoint(exchanged)).then_some(Flag::Exchange);

        // Exchanged claims come first, so that they share the entry with the new ones.
        let mut releases = Vec::from_iter(releases);
        releases.sort_by_key(|key| !exchanged.contains(key));
        let releases: Vec<ClaimId> = releases.into_iter().map(|key| register.id(key)).collect();
        let mut chunks = releases.chunks(RELEASES_MAX);

        let mut books = Vec::new();
        if !claims.is_empty() {
            let book = entry(register.id, uid, chunks.next().unwrap_or_default(), flag);
            books.push(Book { claims: claims.into_iter().collect(), ..book });
        }
        books.extend(chunks.map(|chunk| entry(register.id, uid, chunk, Some(Flag::Unused))));
        books
    }
}

/// Changes the plans so that released time goes to the events that want it. Returns the claims that are exchanged.
fn exchange(
    register: ResourceBookings<'_>,
    office: &OfficeId,
    plans: &mut [ClaimDifference<'_>],
) -> BTreeSet<Key> {
    let mut released = Released::by(register, *office, plans);

    let mut exchanged = BTreeSet::new();
    for taker in 0..plans.len() {
        for key in plans[taker].take_over(&mut released) {
            // The event that gets the time releases the old claim, even if that was another event's.
            for plan in plans.iter_mut() {
                plan.releases.remove(&key);
            }
            plans[taker].releases.insert(key);
            exchanged.insert(key);
        }
    }
    exchanged
}

/// The claims that the plans release.
struct Released<'a> {
    register: ResourceBookings<'a>,
    office: OfficeId,
    all: BTreeSet<Key>,
    /// Those that may hold their time, and that no missing time has been paired with.
    unpaired: Vec<(Key, Span)>,
}

impl<'a> Released<'a> {
    fn by(register: ResourceBookings<'a>, office: OfficeId, plans: &[ClaimDifference<'_>]) -> Self {
        let all: BTreeSet<Key> = plans.iter().flat_map(|plan| &plan.releases).copied().collect();
        // A claim without a state awaits its grant from the resource's owner.
        let may_hold = |key: &Key| matches!(register.state(*key), None | Some(ClaimState::Held));
        let unpaired =
            all.iter().copied().filter(may_hold).map(|key| (key, register.span(key))).collect();
        Self { register, office, all, unpaired }
    }

    fn take_overlapping(&mut self, wanted: Span) -> Vec<(Key, Span)> {
        self.unpaired.extract_if(.., |(_, old)| old.overlaps(wanted)).collect()
    }

    /// Whether a new claim would be held after these releases, and after this office's earlier ones that await a grant.
    fn leaves_room_for(&self, uid: &str, slot: &Slot) -> bool {
        let register = self.register;
        let span = Span::of(slot);
        register.fits(span, |key| {
            let is_own_release = register.is_given_up(key) && register.author(key) == self.office;
            // Only their buffers overlap, which do not separate an event's occurrences.
            let is_neighbor =
                register.book(key.book).uid == uid && !register.span(key).overlaps(span);
            self.all.contains(&key) || is_own_release || is_neighbor
        })
    }
}

/// An entry without claims. A flag is stored as a reserved ID among the releases.
fn entry(resource: ResourceId, uid: &str, releases: &[ClaimId], flag: Option<Flag>) -> Book {
    let mut releases: Vec<ClaimId> = releases.iter().copied().chain(flag.map(Flag::id)).collect();
    releases.sort();
    Book { resource, uid: uid.to_owned(), releases, claims: Vec::new() }
}

fn append(tx: &mut Transaction<'_>, books: Vec<Book>) -> Result<(), CommandError> {
    for book in books {
        tx.append(Reservation::Book(book))?;
    }
    tx.refresh_bookings();
    Ok(())
}
