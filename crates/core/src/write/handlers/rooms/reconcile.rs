//! Makes this office's claims on a resource equal to the times that it wants.
//!
//! A *claim* asks for one time [`Slot`], and a [`Key`] names it. It is *held* if the resource has capacity, and otherwise waits
//! for a release. One [`Book`] entry makes claims, releases earlier ones, or does both.
//!
//! Time that a change keeps is never offered to the waiting list, even if it passes to another event of the same call. For
//! example, a meeting moves from 9:00–10:00 to 9:30–10:30. Its old claim is *exchanged* for the new one in a single entry.

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::{EXCHANGE_LEVEL, Flag, Key, ResourceBookings, Span, State};
use fasti_events::parsed::Event;
use fasti_replication::bodies::resource::{Book, CLAIMS_MAX, ClaimId, Reservation, Slot};

use crate::state::rules::bookings::{self, Times};
use crate::state::rules::wanted::{self, Demand};
use crate::write::transaction::Transaction;

/// Leaves room for a flag.
const RELEASES_MAX: usize = CLAIMS_MAX - 1;

/// The difference between one event's claims and its wanted times.
struct Plan<'a> {
    uid: &'a str,
    /// The wanted times that are not held, each with its claim if it has one.
    missing: Vec<(Slot, Option<Key>)>,
    releases: BTreeSet<Key>,
}

/// Writes the entries that give each event its wanted times. With `is_request`, claims that were refused permanently are made
/// again.
pub(crate) fn reconcile(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    wanted: Vec<(&str, Times)>,
    is_request: bool,
) -> Result<(), CommandError> {
    tx.refresh_bookings();
    let office = tx.log().origin().first_key();
    let register = bookings::register(tx.calendars(), &resource)?;
    let plan = |(uid, times)| Plan::new(register, &office, uid, times, is_request);
    let mut plans: Vec<Plan<'_>> = wanted.into_iter().map(plan).collect();

    let can_exchange = tx.log().levels().active() >= EXCHANGE_LEVEL;
    let exchanged =
        if can_exchange { keep_time(register, &office, &mut plans) } else { BTreeSet::new() };

    let mut books: Vec<Book> =
        plans.into_iter().flat_map(|plan| plan.into_books(register, &exchanged)).collect();
    // The entries that only release come first.
    books.sort_by_key(|book| !book.claims.is_empty());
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
    let only_flag = (claims.is_empty() && flag.is_some()).then_some(&[][..]);
    let chunks = claims.chunks(RELEASES_MAX).chain(only_flag);
    append(tx, chunks.map(|chunk| entry(resource, uid, chunk, flag)).collect())
}

impl<'a> Plan<'a> {
    fn new(
        register: ResourceBookings<'_>,
        office: &OfficeId,
        uid: &'a str,
        times: Times,
        is_request: bool,
    ) -> Self {
        let (mut slots, from) = times.into_parts();
        let mut missing = Vec::new();
        let mut releases = BTreeSet::new();
        for key in register.live(uid, |author| author == office) {
            let slot = register.slot(key);
            let Ok(position) = slots.binary_search(&slot) else {
                // The time is no longer wanted. A claim that has ended stays.
                if slot.end > from {
                    releases.insert(key);
                }
                continue;
            };

            match register.state(key) {
                // The refused claim is released, and its time stays in `slots` to be claimed again.
                Some(State::Out(_)) if is_request => {
                    releases.insert(key);
                }
                Some(State::Held) => {
                    slots.remove(position);
                }
                _ => missing.push((slots.remove(position), Some(key))),
            }
        }

        missing.extend(slots.into_iter().map(|slot| (slot, None)));
        Self { uid, missing, releases }
    }

    /// One entry with the new claims and as many releases as fit, and further entries for the other releases.
    fn into_books(self, register: ResourceBookings<'_>, exchanged: &BTreeSet<Key>) -> Vec<Book> {
        let Self { uid, missing, releases } = self;
        let unclaimed = missing.into_iter().filter(|(_, claim)| claim.is_none());
        let claims: BTreeSet<Slot> = unclaimed.map(|(slot, _)| slot).take(CLAIMS_MAX).collect();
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

/// Pairs each missing time with the released claims that overlap it, and returns those. If the whole time is not free,
/// the event keeps the overlap and waits for the whole.
fn keep_time(
    register: ResourceBookings<'_>,
    office: &OfficeId,
    plans: &mut [Plan<'_>],
) -> BTreeSet<Key> {
    let released: BTreeSet<Key> = plans.iter().flat_map(|plan| &plan.releases).copied().collect();
    let fits = |slot: &Slot| {
        register.fits(Span::of(slot), |key| {
            let is_own_release = register.is_given_up(key) && register.author(key) == *office;
            released.contains(&key) || is_own_release
        })
    };
    // A claim without a state awaits its grant.
    let may_hold =
        released.iter().filter(|key| matches!(register.state(**key), None | Some(State::Held)));
    let mut unpaired: Vec<(Key, Span)> = may_hold.map(|key| (*key, register.span(*key))).collect();

    let mut exchanged = BTreeSet::new();
    for index in 0..plans.len() {
        let mut missing = std::mem::take(&mut plans[index].missing);
        let mut overlaps = Vec::new();
        for (slot, claim) in &mut missing {
            let wanted = Span::of(slot);
            for (key, old) in unpaired.extract_if(.., |(_, old)| old.overlaps(wanted)) {
                let overlap = Slot {
                    start: old.start.max(slot.start),
                    end: old.end.min(slot.end),
                    ..slot.clone()
                };
                if fits(slot) {
                    // The whole time is free. A claim that waits for it is made again, as part of the exchange.
                    plans[index].releases.extend(claim.take());
                } else if !fits(&overlap) {
                    continue;
                } else if register.slot(key) == overlap && plans[index].releases.contains(&key) {
                    // The event's own claim is exactly the overlap, so it stays.
                    plans[index].releases.remove(&key);
                    continue;
                } else {
                    overlaps.push((overlap, None));
                }

                // The event that gets the time releases the old claim, even if that was another event's.
                for plan in plans.iter_mut() {
                    plan.releases.remove(&key);
                }
                plans[index].releases.insert(key);
                exchanged.insert(key);
            }
        }
        plans[index].missing = [missing, overlaps].concat();
    }
    exchanged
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

/// An event's wanted times, as [`reconcile()`] takes them.
pub(crate) fn times<'a>(
    tx: &Transaction<'_>,
    resource: ResourceId,
    (uid, event): (&'a str, &Event),
    demand: Demand<'_>,
) -> Option<(&'a str, Times)> {
    let register = tx.calendars().bookings().register(&resource)?;
    let times = wanted::times(tx.log(), tx.calendars(), register, (uid, event), demand, tx.time())?;
    Some((uid, times))
}
