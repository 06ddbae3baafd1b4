//! The stored form of bookings and their claims, with a cache for one step.
//!
//! The rows are in [`Table::Statements`], which each booking writes to anyway. Its own keys are entries' indexes, four
//! bytes long. Each key below begins with four zero bytes, so that a scan of recent statements never meets it. A resource is
//! named by the index of its definition, and a booking by that of its entry.
//!
//! ```text
//! "bS" | resource                                     its summary
//! "bB" | resource | booking                           a booking, with the state of its claims
//! "bO" | resource | entry                             any other statement about the resource
//! "bT" | resource | class | start | booking | slot    the end of each claim, whatever its state
//! "bH" | ...                                          the same for held claims, with buffers
//! "bW" | ...                                          the same for waiting claims, with buffers
//! "bD" | resource | relevant until | booking | slot   displaced claims
//! "bR" | resource | booking                           requests without a grant
//! "bN" | resource | name                              names given after the definition
//! "bX" | resource                                     present while it is retired
//! "bU" | UID tag | resource | booking                 each event's bookings
//! "bF" | UID                                          until when an event may need rebooking
//! ```

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::{Memory, Pages, Table, decoded};
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::person::Tag;
use fasti_replication::log::graph::Index;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::claim::Key;
use super::statement::Booked;

const TABLE: Table = Table::Statements;
const PREFIX: [u8; 5] = *b"\0\0\0\0b";

/// The limit on the claims and releases of cached bookings, at about 120 bytes each.
const CACHED_MAX: usize = 64 * 1024;

/// The kinds of rows.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[repr(u8)]
pub(super) enum Kind {
    Summary = b'S',
    Booking = b'B',
    Other = b'O',
    Time = b'T',
    Held = b'H',
    Waiting = b'W',
    Displaced = b'D',
    Request = b'R',
    Name = b'N',
    Uid = b'U',
    Rebook = b'F',
    Retired = b'X',
}

impl Kind {
    pub(super) fn key(self, parts: &[&[u8]]) -> Vec<u8> {
        let mut key = Vec::with_capacity(40);
        key.extend(PREFIX);
        key.push(self as u8);
        parts.iter().for_each(|part| key.extend_from_slice(part));
        key
    }

    /// The prefix of a resource's rows.
    pub(super) fn of(self, resource: Index) -> Vec<u8> {
        self.key(&[&resource.to_be_bytes()])
    }

    /// The key of the row for one entry about a resource.
    pub(super) fn at(self, resource: Index, entry: Index) -> Vec<u8> {
        self.key(&[&resource.to_be_bytes(), &entry.to_be_bytes()])
    }
}

/// A resource and one of its bookings.
type BookingId = (Index, Index);

/// Reads and writes the rows. A read error is recorded in `pages`, and fails the step when it ends.
#[derive(Clone)]
pub(super) struct Rows {
    pub(super) pages: Pages,
    /// The resources and events of the claims that were tried in this step and have to wait.
    pub(super) still_waiting: BTreeSet<(Index, String)>,
    cache: RefCell<Cache>,
    /// Outlives a step, because every status request needs these for all displaced bookings.
    origins: RefCell<BTreeMap<BookingId, Origin>>,
    /// The changed bookings. One operation can edit a series a thousand times, so they wait for
    /// [`Self::flush`].
    edited: BTreeMap<BookingId, BookingChange>,
}

/// The entry that made a booking, and the office that wrote it.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub(super) author: OfficeId,
    pub(super) entry: EntryHash,
}

/// A booking before and after this step's changes.
#[derive(Clone)]
struct BookingChange {
    stored: Arc<Booked>,
    edited: Arc<Booked>,
}

/// Rows that were read in this step.
#[derive(Clone, Default)]
struct Cache {
    bookings: BTreeMap<BookingId, Arc<Booked>>,
    /// The size of `bookings`, in the unit of [`CACHED_MAX`].
    weight: usize,
    /// The last UID that [`Rows::of_event`] got, and its result.
    last_event: Option<(String, Arc<[BookingId]>)>,
}

impl Rows {
    pub(super) fn new(pages: Pages) -> Self {
        Self {
            pages,
            still_waiting: BTreeSet::new(),
            cache: RefCell::default(),
            origins: RefCell::default(),
            edited: BTreeMap::new(),
        }
    }

    pub(super) fn in_memory() -> Self {
        Self::new(Pages::new(Arc::new(Memory::default())))
    }

    pub(super) fn clear_cache(&mut self) {
        self.cache.take();
    }

    pub(super) fn remove_all(&mut self) {
        self.pages.remove_all(TABLE, &PREFIX);
        self.origins.take();
        self.clear_cache();
    }

    pub(super) fn get<T: DeserializeOwned>(&self, key: &[u8]) -> Option<T> {
        self.pages.read_as(TABLE, key)
    }

    pub(super) fn put(&mut self, key: &[u8], value: &impl Serialize) {
        self.pages.put_as(TABLE, key, value);
    }

    pub(super) fn remove(&mut self, key: &[u8]) {
        self.pages.remove(TABLE, key);
    }

    /// Visits the rows from one key up to another, until `each` returns false.
    pub(super) fn scan<T: DeserializeOwned>(
        &self,
        from: &[u8],
        to: &[u8],
        mut each: impl FnMut(&[u8], T) -> bool,
    ) {
        self.pages.each_between(TABLE, from, to, |key, row| {
            self.pages.noted(decoded(TABLE, row)).is_some_and(|value| each(key, value))
        });
    }

    /// Like [`Self::scan`] for the rows under a prefix. `each` gets the rest of the key.
    pub(super) fn scan_prefix<T: DeserializeOwned>(
        &self,
        prefix: &[u8],
        mut each: impl FnMut(&[u8], T) -> bool,
    ) {
        self.scan(prefix, &after(prefix), |key, value| each(&key[prefix.len()..], value));
    }

    /// The resources that have rows of a kind. It reads the first row of each.
    pub(super) fn resources_with(&self, kind: Kind) -> BTreeSet<Index> {
        let prefix = kind.key(&[]);
        let mut resources = BTreeSet::new();
        let mut next = Some(prefix.clone());
        while let Some(from) = next.take() {
            self.pages.each_between(TABLE, &from, &after(&prefix), |key, _| {
                let resource = key[prefix.len()..].first_chunk().copied().map(Index::from_be_bytes);
                resources.extend(resource);
                next = resource.map(|resource| kind.of(resource + 1));
                false
            });
        }
        resources
    }

    pub(super) fn values<T: DeserializeOwned>(&self, prefix: &[u8]) -> Vec<T> {
        let mut values = Vec::new();
        self.scan_prefix(prefix, |_, value| {
            values.push(value);
            true
        });
        values
    }

    /// Makes the rows under a prefix equal to those of `other`, and writes only the differences.
    pub(super) fn copy_from(&mut self, other: &Self, prefix: &[u8]) {
        let read = |rows: &Self| {
            let mut found = BTreeMap::new();
            rows.pages.each_between(TABLE, prefix, &after(prefix), |key, row| {
                found.insert(key.to_vec(), row.to_vec());
                true
            });
            found
        };
        let mut old = read(self);
        for (key, row) in read(other) {
            if old.remove(&key).as_ref() != Some(&row) {
                self.pages.put(TABLE, &key, row);
            }
        }
        old.keys().for_each(|key| self.remove(key));
    }

    // ---- Bookings ----

    pub(super) fn find(&self, resource: Index, book: Index) -> Option<Arc<Booked>> {
        let id = (resource, book);
        if let Some(BookingChange { edited, .. }) = self.edited.get(&id) {
            return Some(Arc::clone(edited));
        }
        if let Some(cached) = self.cache.borrow().bookings.get(&id) {
            return Some(Arc::clone(cached));
        }
        let booked = Arc::new(self.get(&Kind::Booking.at(resource, book))?);
        self.remember(id, &booked);
        Some(booked)
    }

    /// A booking that must exist. If it cannot be read, the step fails, and an empty one stands in until then.
    pub(super) fn booking(&self, resource: Index, book: Index) -> Arc<Booked> {
        let found = self.pages.sound(TABLE, self.find(resource, book));
        found.unwrap_or_else(|| Arc::new(Booked::empty(book)))
    }

    /// The author and the entry of a booking that must exist.
    pub(super) fn origin(&self, resource: Index, book: Index) -> Origin {
        let id = (resource, book);
        if let Some(BookingChange { edited, .. }) = self.edited.get(&id) {
            return Origin { author: edited.author, entry: edited.hash };
        }
        let origins = &mut *self.origins.borrow_mut();
        if origins.len() > CACHED_MAX {
            origins.clear();
        }
        *origins.entry(id).or_insert_with(|| {
            let booked = self.booking(resource, book);
            Origin { author: booked.author, entry: booked.hash }
        })
    }

    pub(super) fn insert(&mut self, resource: Index, booked: Booked) {
        let tag = Tag::of(&booked.uid);
        self.put(&Kind::Uid.key(&[&tag.0, &resource.to_be_bytes(), &booked.at.to_be_bytes()]), &());
        self.cache.get_mut().last_event = None;
        self.store(resource, &Arc::new(booked));
    }

    /// A booking to change in place. [`Self::flush`] stores it.
    pub(super) fn edit(&mut self, resource: Index, book: Index) -> &mut Booked {
        let stored = self.booking(resource, book);
        // The closure owns `stored`, so an edited booking is not shared, and is not copied again.
        let entry = self.edited.entry((resource, book));
        let edit = entry
            .or_insert_with(move || BookingChange { stored: Arc::clone(&stored), edited: stored });
        Arc::make_mut(&mut edit.edited)
    }

    /// Starts an edit that replaces a stored booking.
    pub(super) fn replace(&mut self, resource: Index, stored: Booked, new: Booked) {
        self.edited.insert(
            (resource, stored.at),
            BookingChange { stored: Arc::new(stored), edited: Arc::new(new) },
        );
    }

    /// Takes over the edited bookings of a copy, and its failure if it had one.
    pub(super) fn adopt(&mut self, other: Self) {
        self.pages.noted(other.pages.failed().map_or(Ok(()), Err));
        self.edited.extend(other.edited);
    }

    /// Stores the edited bookings and their indexes. Adds the events with a changed claim to `changed`, and returns the
    /// change in the number of open requests.
    pub(super) fn flush(&mut self, changed: &mut BTreeSet<String>) -> i64 {
        let mut requests = 0;
        for ((resource, book), BookingChange { stored: old, edited: new }) in
            std::mem::take(&mut self.edited)
        {
            if old == new {
                continue;
            }
            if old.awaits_grant != new.awaits_grant {
                self.mark(&Kind::Request.at(resource, book), new.awaits_grant);
                requests += if new.awaits_grant { 1 } else { -1 };
            }
            if new.keys().any(|key| old.standing(key) != new.standing(key)) {
                changed.insert(new.uid.clone());
            }
            for key in new.keys().filter(|key| old.is_displaced(*key) != new.is_displaced(*key)) {
                let place = timed(new.relevant_until(key), key);
                let row = Kind::Displaced.key(&[&resource.to_be_bytes(), &place]);
                self.mark(&row, new.is_displaced(key));
            }
            self.store(resource, &new);
        }
        requests
    }

    /// An event's bookings, by resource and in order of arrival.
    pub(super) fn of_event(&self, uid: &str) -> Arc<[BookingId]> {
        if let Some((last, ids)) = &self.cache.borrow().last_event
            && last == uid
        {
            return Arc::clone(ids);
        }
        let mut ids = Vec::new();
        self.scan_prefix(&Kind::Uid.key(&[&Tag::of(uid).0]), |rest, ()| {
            ids.extend(self.parsed(index_pair(rest)));
            true
        });
        let ids: Arc<[BookingId]> = ids.into();
        self.cache.borrow_mut().last_event = Some((uid.to_owned(), Arc::clone(&ids)));
        ids
    }

    pub(super) fn is_retired(&self, resource: Index) -> bool {
        self.get::<()>(&Kind::Retired.of(resource)).is_some()
    }

    /// Fails the step if a key could not be parsed.
    pub(super) fn parsed<T>(&self, found: Option<T>) -> Option<T> {
        self.pages.sound(TABLE, found)
    }

    /// Adds or removes an index row, which has no value.
    pub(super) fn mark(&mut self, key: &[u8], is_set: bool) {
        if is_set { self.put(key, &()) } else { self.remove(key) }
    }

    fn store(&mut self, resource: Index, booked: &Arc<Booked>) {
        self.put(&Kind::Booking.at(resource, booked.at), &**booked);
        self.origins.get_mut().remove(&(resource, booked.at));
        self.remember((resource, booked.at), booked);
    }

    fn remember(&self, id: BookingId, booked: &Arc<Booked>) {
        let cache = &mut *self.cache.borrow_mut();
        if cache.weight > CACHED_MAX {
            *cache = Cache::default();
        }
        // A booking without claims takes as much memory as three claims.
        cache.weight += 3 + booked.claims.len() + booked.releases.len();
        cache.bookings.insert(id, Arc::clone(booked));
    }
}

/// A time and a claim, in a form that sorts by time.
pub(super) fn timed(time: i64, key: Key) -> [u8; 16] {
    let mut bytes = [0; 16];
    // Flipping the sign bit makes negative times sort first.
    bytes[..8].copy_from_slice(&(time ^ i64::MIN).to_be_bytes());
    bytes[8..12].copy_from_slice(&key.book.to_be_bytes());
    bytes[12..].copy_from_slice(&key.slot.to_be_bytes());
    bytes
}

/// Reads the result of [`timed`] from the end of a key.
pub(super) fn parse_timed(key: &[u8]) -> Option<(i64, Key)> {
    let (time, claim) = key.last_chunk::<16>()?.split_first_chunk()?;
    let (book, slot) = index_pair(claim)?;
    Some((i64::from_be_bytes(*time) ^ i64::MIN, Key { book, slot }))
}

/// The first key after all keys with this prefix.
pub(super) fn after(prefix: &[u8]) -> Vec<u8> {
    let mut key = prefix.to_vec();
    while key.pop_if(|byte| *byte == 0xff).is_some() {}
    if let Some(last) = key.last_mut() {
        *last += 1;
    }
    key
}

fn index_pair(bytes: &[u8]) -> Option<(u32, u32)> {
    let ([first, second], []) = bytes.as_chunks() else { return None };
    Some((u32::from_be_bytes(*first), u32::from_be_bytes(*second)))
}
