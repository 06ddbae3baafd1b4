//! Queries about one resource. Each reads only the rows that its answer depends on.
//!
//! A booking is identified by its entry's index, `book`, and has a claim ([`Key`]) for each occurrence of its event. Unless the
//! resource's owner wrote it, it remains a request until the owner grants it. Each claim is then held or displaced. A later entry
//! can *release* a claim, which is also called giving it up.
//!
//! A displaced claim usually waits, and gets its time if the holder releases it. A claim's `occurrence` is the recurrence ID that
//! it was made for.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use fasti_replication::bodies::resource::{ClaimId, Description, GRANTS_MAX, Slot};
use fasti_replication::log::graph::{Graph, Index};

use super::claim::BookingState;
use super::claim::{ClaimState, Key, Span};
use super::flag::Flag;
use super::fold::GRANTED_CLAIMS_MAX;
use super::rows::{Kind, Rows, after, parse_timed, timed};
use super::statement::Booked;
use super::summary::Summary;

/// A resource with its bookings.
#[derive(Clone, Copy)]
pub struct ResourceBookings<'a> {
    /// The resource's ID.
    pub id: ResourceId,
    summary: &'a Summary,
    rows: &'a Rows,
}

impl<'a> ResourceBookings<'a> {
    pub(super) fn new(summary: &'a Summary, rows: &'a Rows) -> Self {
        Self { id: summary.id, summary, rows }
    }

    /// The current name, kind and terms.
    pub fn description(self) -> &'a Description {
        &self.summary.fold.description
    }

    /// Whether the present name or a former one passes a test.
    pub fn was_named(self, matches: impl Fn(&str) -> bool) -> bool {
        let (first, _) = &self.summary.first;
        let mut found = matches(&self.description().name) || matches(&first.name);
        if !found {
            self.rows.scan_prefix(&Kind::Name.of(self.summary.defined), |name, ()| {
                found = matches(&String::from_utf8_lossy(name));
                !found
            });
        }
        found
    }

    /// Whether its owner has taken it out of use, so that it grants no more time.
    pub fn is_retired(self) -> bool {
        self.rows.is_retired(self.summary.defined)
    }

    /// The held claims whose times with buffers overlap a span, in no particular order, and those times.
    pub fn holding(self, span: Span) -> Vec<(Key, Span)> {
        self.summary.fold.held.holding.overlapping(self.rows, span, usize::MAX)
    }

    /// A claim's time with buffers: those that it got at its turn, or else the present ones.
    pub fn reach(self, key: Key) -> Span {
        let booked = self.book(key.book);
        match booked.claimed(key) {
            Some(claimed) => claimed.span,
            None => booked.span(key).with_buffers(self.description().terms),
        }
    }

    /// The claims that hold the time that a claim wants, oldest first, with their buffers.
    pub fn holders(self, key: Key) -> Vec<(Key, Span)> {
        let held = &self.summary.fold.held;
        let Some(wanted) = held.claimed(self.rows, key) else { return Vec::new() };
        let holders = held.in_order(self.rows, &held.holding, wanted.span);
        holders.into_iter().map(|(key, claimed)| (key, claimed.span)).collect()
    }

    /// The first key of the current owner.
    pub fn owner(self) -> OfficeId {
        self.summary.fold.tenures.owner()
    }

    /// The entry that began the current owner's tenure.
    pub fn owned_since(self) -> EntryHash {
        self.summary.fold.tenures.present().hash
    }

    /// The requests that the owner may grant next.
    pub(crate) fn next_grant(self) -> Vec<EntryHash> {
        let mut open = Vec::new();
        self.rows.scan_prefix(&Kind::Request.of(self.summary.defined), |book, ()| {
            open.extend(self.rows.parsed(book.try_into().ok()).map(Index::from_be_bytes));
            open.len() < GRANTS_MAX
        });

        let mut claims = 0;
        let mut requests = Vec::new();
        for book in open {
            let booked = self.book(book);
            claims += booked.claims.len();
            if claims > GRANTED_CLAIMS_MAX {
                break;
            }
            requests.push(booked.hash);
        }
        requests
    }

    /// A claim's time and recurrence ID.
    pub fn slot(self, key: Key) -> Slot {
        let slot = self.book(key.book).claim(key).map(|claim| claim.slot.clone());
        slot.unwrap_or(Slot { start: 0, end: 0, occurrence: String::new() })
    }

    /// A claim's time, without buffers.
    pub fn span(self, key: Key) -> Span {
        self.book(key.book).span(key)
    }

    /// The booking in the entry with this index. If there is none, the step fails and the result is an empty booking.
    pub fn book(self, book: Index) -> Arc<Booked> {
        self.rows.booking(self.summary.defined, book)
    }

    /// An event's accepted bookings, in order of arrival.
    pub fn books(self, uid: &str) -> impl Iterator<Item = Index> + use<'a> {
        let of_event = self.rows.of_event(uid);
        let own = of_event.iter().filter(|(resource, _)| *resource == self.summary.defined);
        let books: Vec<Index> = own.map(|(_, book)| *book).collect();
        books.into_iter().filter(move |book| self.book(*book).counts)
    }

    /// All accepted bookings. Reads the resource's whole history.
    pub fn all_books(self) -> impl Iterator<Item = Booked> {
        let all: Vec<Booked> = self.rows.values(&Kind::Booking.of(self.summary.defined));
        all.into_iter().filter(|booked| booked.counts)
    }

    /// The claims whose slots overlap a span, in no particular order. Includes those of rejected entries.
    pub fn overlapping(self, span: Span) -> Vec<(Key, Span)> {
        self.summary.by_time.overlapping(self.rows, span, usize::MAX)
    }

    /// The booking in an entry.
    pub fn book_in(self, graph: &Graph, entry: &EntryHash) -> Option<Index> {
        Some(self.rows.find(self.summary.defined, graph.index(entry)?)?.at)
    }

    /// The claims of a booking.
    pub fn keys(self, book: Index) -> impl Iterator<Item = Key> + use<> {
        self.book(book).keys()
    }

    /// An event's unreleased claims by the offices that `is_wanted` selects. Includes tentative and displaced claims.
    pub fn live(
        self,
        uid: &str,
        is_wanted: impl Fn(&OfficeId) -> bool,
    ) -> impl Iterator<Item = Key> {
        let books = self.books(uid).map(move |book| self.book(book));
        let books = books.filter(move |booked| is_wanted(&booked.author));
        books.flat_map(|booked| booked.keys().filter(move |key| !booked.is_given_up(*key)))
    }

    /// The recurrence IDs of the claims in [`Self::live`].
    pub fn occurrences(self, uid: &str, is_wanted: impl Fn(&OfficeId) -> bool) -> BTreeSet<String> {
        self.live(uid, is_wanted).map(|key| self.slot(key).occurrence).collect()
    }

    /// A claim's network-wide ID. A [`Key`] is local to one node.
    pub fn id(self, key: Key) -> ClaimId {
        let entry = self.rows.origin(self.summary.defined, key.book).entry;
        ClaimId { entry, slot: key.slot }
    }

    /// The office that made a claim.
    pub fn author(self, key: Key) -> OfficeId {
        self.rows.origin(self.summary.defined, key.book).author
    }

    /// A claim's allocation, or `None` if no operation has applied or released it.
    pub fn state(self, key: Key) -> Option<ClaimState> {
        self.book(key.book).state(key)
    }

    /// Whether a claim is released, even if the release still awaits a grant.
    pub fn is_given_up(self, key: Key) -> bool {
        self.book(key.book).is_given_up(key)
    }

    /// Whether a former owner made or granted a booking without knowing of the new owner, and the new owner has not
    /// granted it.
    pub(crate) fn is_lapsed(self, book: Index) -> bool {
        self.book(book).is_lapsed()
    }

    /// The displaced claims that are not released, and that ended or were made at this Unix time or later.
    pub fn displaced(self, since: i64) -> Vec<Key> {
        let prefix = Kind::Displaced.of(self.summary.defined);
        let mut keys = Vec::new();
        let from = [&prefix[..], &timed(since, Key { book: 0, slot: 0 })].concat();
        self.rows.scan(&from, &after(&prefix), |row, ()| {
            keys.extend(self.rows.parsed(parse_timed(row)).map(|(_, key)| key));
            true
        });
        keys
    }

    /// Whether [`Self::displaced`] lists a claim.
    pub fn is_displaced(self, key: Key, since: i64) -> bool {
        let booked = self.rows.find(self.summary.defined, key.book);
        booked.is_some_and(|booked| booked.is_displaced(key) && booked.relevant_until(key) >= since)
    }

    /// Whether a new claim would be held if some others were released in exchange.
    pub fn fits(self, span: Span, is_released: impl Fn(Key) -> bool) -> bool {
        self.summary.fold.held.fits(self.rows, span, is_released)
    }

    /// Whether a claim was allocated when the capacity was higher than it is now.
    pub fn had_more_capacity(self, key: Key) -> bool {
        let claimed = self.book(key.book).claimed(key);
        claimed.is_some_and(|claimed| claimed.capacity > self.description().terms.capacity)
    }

    /// Whether a claim is held, although other holders fill the capacity since it was lowered.
    pub fn exceeds_capacity(self, key: Key) -> bool {
        self.state(key) == Some(ClaimState::Held)
            && self.summary.fold.held.exceeds_capacity(self.rows, key)
    }

    /// Whether a claim lies within another one that its office made for the same occurrence.
    pub fn is_part_of(self, key: Key, other: Key) -> bool {
        let (part, whole) = (self.slot(key), self.slot(other));
        part.occurrence == whole.occurrence
            && whole.start <= part.start
            && part.end <= whole.end
            && self.author(key) == self.author(other)
            && self.book(key.book).uid == self.book(other.book).uid
    }

    /// Whether an occurrence holds a part of its time and waits for all of it.
    pub(super) fn waits_for_itself(self, uid: &str) -> bool {
        let with = |state| -> BTreeSet<String> {
            let keys = self.live(uid, |_| true).filter(|key| self.state(*key) == Some(state));
            keys.map(|key| self.slot(key).occurrence).collect()
        };
        !with(ClaimState::Held).is_disjoint(&with(ClaimState::Waits))
    }

    /// The occurrences whose bookings by these offices a user canceled, and that were not booked again.
    pub fn given_up(self, uid: &str, is_wanted: impl Fn(&OfficeId) -> bool) -> BTreeSet<String> {
        let mut wanted_books = BTreeSet::new();
        let mut canceled = BTreeSet::new();
        let mut is_abandoned = false;
        for booked in self.books(uid).map(|book| self.book(book)) {
            // `Unused` marks a release that an edit of the event caused, as opposed to a user's cancellation.
            let is_cancellation = booked.claims.is_empty() && !booked.has(Flag::Unused);
            if is_cancellation {
                let released = booked.released().filter(|key| wanted_books.contains(&key.book));
                for key in released {
                    canceled.insert(self.slot(key).occurrence);
                    is_abandoned |= booked.has(Flag::Abandon);
                }
            } else if is_wanted(&booked.author) {
                // A booking after a full cancellation starts over.
                if !booked.is_extension() && std::mem::take(&mut is_abandoned) {
                    canceled.clear();
                }
                wanted_books.insert(booked.at);
                for claim in &booked.claims {
                    canceled.remove(&claim.slot.occurrence);
                }
            }
        }
        canceled
    }

    /// Whether an office's booking follows an event, even if the event uses no time at present.
    pub fn follows(self, uid: &str, office: &OfficeId) -> bool {
        // An extension that crossed the booking's cancellation does not revive it.
        let mut claims = self.live(uid, |author| author == office);
        claims.any(|key| !self.book(key.book).is_extension())
            || self.decisions(uid, office).last().is_some_and(|last| last.has(Flag::Unused))
    }

    /// Whether an office has chosen this resource for a policy's meetings.
    pub fn is_adopted(self, uid: &str, office: &OfficeId) -> bool {
        let mut is_adopted = false;
        for booked in self.decisions(uid, office) {
            if booked.has(Flag::Abandon) {
                is_adopted = false;
            } else if booked.has(Flag::Adopt) {
                is_adopted = true;
            }
        }
        is_adopted
    }

    /// Whether an entry only releases other offices' claims, as a resource's owner can.
    pub fn only_releases_others(self, booked: &Booked) -> bool {
        booked.claims.is_empty()
            && booked.released().next().is_some()
            && booked.released().all(|key| self.author(key) != booked.author)
    }

    /// Whether [`Self::is_adopted`] holds for any office.
    pub fn is_adopted_by_any(self, uid: &str) -> bool {
        let mut books = self.books(uid).map(|book| self.book(book));
        books.any(|booked| booked.has(Flag::Adopt) && self.is_adopted(uid, &booked.author))
    }

    /// An office's bookings for an event, and the owner's cancellations of them.
    fn decisions(self, uid: &str, office: &OfficeId) -> impl Iterator<Item = Arc<Booked>> {
        self.books(uid).map(move |book| self.book(book)).filter(move |booked| {
            let is_abandoned_by_owner = booked.author == self.owner() && booked.has(Flag::Abandon);
            let is_own = booked.author == *office && !booked.is_extension();
            is_own || is_abandoned_by_owner
        })
    }
}

/// A claim's state, as users see it.
pub fn booking_state(register: ResourceBookings<'_>, key: Key) -> BookingState {
    if register.is_given_up(key) {
        return BookingState::Cancelled;
    }
    match register.state(key) {
        Some(ClaimState::Held) => BookingState::Settled,
        Some(ClaimState::Waits | ClaimState::Out(_)) => BookingState::Displaced,
        Some(ClaimState::Released) => BookingState::Cancelled,
        None if register.is_lapsed(key.book) => BookingState::Displaced,
        None => BookingState::Tentative,
    }
}
