//! An index of the events that use a room at times for which they have no claim, such as an event in which a user typed
//! "Boardroom", or a series that outlasts its bookings. It finds those events without a scan of all others.
//!
//! `rules::collisions::unclaimed` supplies its content. The times themselves are only cached, in memory.
//!
//! ```text
//! Table::Meta   "located/names"       -> the rooms that the index covers, each with its time zone
//!               "located/event/" UID  -> the IDs of the event's rooms, and the start and end of its span
//! ```

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::ResourceId;
use fasti_booking::Span;
use jiff::civil::Date;

/// Earlier releases described the rooms in other forms. Those never match, so the index is built again.
const ROOMS: &[u8] = b"located/names";
const EVENTS: &[u8] = b"located/event/";
/// The cache is emptied when it has more times than this, which take 24 bytes each.
const CACHED_TIMES_MAX: usize = 1_000_000;

/// An event's unclaimed use of one room.
pub(crate) struct RoomUse {
    pub(crate) room: ResourceId,
    pub(crate) rank: Rank,
    /// Sorted by start.
    pub(crate) times: Vec<UsedTime>,
}

#[derive(Clone, Copy)]
pub(crate) struct UsedTime {
    pub(crate) span: Span,
    /// The occurrence's local day, for the label.
    pub(crate) day: Date,
}

/// An event's place in the line for a room. Lower ranks come first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rank {
    pub(crate) basis: Basis,
    /// The Unix time in milliseconds at which it asked for the room.
    pub(crate) since: i64,
    pub(crate) uid: Arc<str>,
}

/// The reason that an occurrence is in a room, from the strongest to the weakest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Basis {
    /// It has a settled claim.
    Held,
    /// Its claim awaits the owner's answer.
    Requested,
    /// Its event books the room, but not yet for this time.
    Booked,
    /// The same, and the event's furthest claim is displaced.
    Waiting,
    /// It only has the room's name as its location.
    Named,
    /// The same for a private event, which no other event may notice.
    NamedPrivately,
}

/// A dry run's clone of the state shares the index and the cache.
#[derive(Clone, Default)]
pub(crate) struct LocatedEvents {
    /// Describes the rooms for which the index was built.
    rooms: BTreeSet<String>,
    events: Arc<BTreeMap<String, Located>>,
    cache: RefCell<Cache>,
    /// The events that this step's commands have written, which the index has yet to follow. Their uses are computed on demand.
    pub(crate) written: BTreeMap<String, OnceCell<Arc<[RoomUse]>>>,
    has_unsaved_rooms: bool,
    /// The UIDs whose rows the next `save` must write or remove.
    unsaved: BTreeSet<String>,
    /// Whether a room changed in a way that no single booking explains, as with a new name or capacity.
    pub(crate) has_changed_rooms: bool,
}

#[derive(Clone, PartialEq)]
struct Located {
    /// Their IDs, as text.
    rooms: BTreeSet<String>,
    /// Includes all of the event's times.
    span: Span,
}

#[derive(Clone, Default)]
struct Cache {
    uses: Arc<BTreeMap<String, Arc<[RoomUse]>>>,
    /// The number of times that were added since the cache was last emptied.
    times: usize,
}

impl LocatedEvents {
    pub(super) fn load(&mut self, pages: &Pages) {
        let events = pages.collect(Table::Meta, EVENTS, |uid, row| {
            let (rooms, start, end) = postcard::from_bytes(row).ok()?;
            let located = Located { rooms, span: Span { start, end } };
            Some((String::from_utf8(uid.to_vec()).ok()?, located))
        });
        self.events = Arc::new(BTreeMap::from_iter(events));
        self.rooms = pages.read_as(Table::Meta, ROOMS).unwrap_or_default();
    }

    pub(super) fn save(&mut self, pages: &mut Pages) {
        if std::mem::take(&mut self.has_unsaved_rooms) {
            pages.put_as(Table::Meta, ROOMS, &self.rooms);
        }
        for uid in std::mem::take(&mut self.unsaved) {
            let key = [EVENTS, uid.as_bytes()].concat();
            match self.events.get(&uid) {
                Some(Located { rooms, span }) => {
                    pages.put_as(Table::Meta, &key, &(rooms, span.start, span.end));
                }
                None => pages.remove(Table::Meta, &key),
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    pub(crate) fn is_built_for(&self, rooms: &BTreeSet<String>) -> bool {
        self.rooms == *rooms
    }

    /// The UIDs of the events that may use a room during a span.
    pub(crate) fn near(&self, room: ResourceId, span: Span) -> impl Iterator<Item = &String> {
        let room = room.to_string();
        self.events.iter().filter_map(move |(uid, located)| {
            (located.span.overlaps(span) && located.rooms.contains(&room)).then_some(uid)
        })
    }

    /// An event's uses, or `None` if it has none. `load` computes them if they are not cached.
    pub(crate) fn uses(
        &self,
        uid: &str,
        load: impl FnOnce() -> Vec<RoomUse>,
    ) -> Option<Arc<[RoomUse]>> {
        if !self.events.contains_key(uid) {
            return None;
        }
        let cached = self.cache.borrow().uses.get(uid).cloned();
        Some(cached.unwrap_or_else(|| {
            let uses = load();
            self.cache.borrow_mut().insert(uid, uses)
        }))
    }

    /// Spans that cover an event's times in each of its rooms. Unlike [`Self::uses`], this needs no stored version of the event.
    pub(crate) fn spans(&self, uid: &str) -> Vec<(ResourceId, Span)> {
        let Some(located) = self.events.get(uid) else { return Vec::new() };
        let cache = self.cache.borrow();
        let Some(uses) = cache.uses.get(uid) else {
            let rooms = located.rooms.iter().filter_map(|id| id.parse().ok());
            return rooms.map(|room| (room, located.span)).collect();
        };
        uses.iter().flat_map(|used| used.times.iter().map(|time| (used.room, time.span))).collect()
    }

    /// Replaces an event's uses. Without any, the event leaves the index.
    pub(crate) fn set(&mut self, uid: &str, uses: Vec<RoomUse>) {
        let spans = uses.iter().flat_map(|used| &used.times).map(|time| time.span);
        let located = spans.reduce(Span::hull).map(|span| Located {
            rooms: uses.iter().map(|used| used.room.to_string()).collect(),
            span,
        });

        let cache = self.cache.get_mut();
        if located.is_some() {
            cache.insert(uid, uses);
        } else if cache.uses.contains_key(uid) {
            Arc::make_mut(&mut cache.uses).remove(uid);
        }

        if self.events.get(uid) != located.as_ref() {
            self.unsaved.insert(uid.to_owned());
            let events = Arc::make_mut(&mut self.events);
            match located {
                Some(located) => events.insert(uid.to_owned(), located),
                None => events.remove(uid),
            };
        }
    }

    /// Empties the index, before it is built for these rooms. Returns the UIDs that it had.
    pub(crate) fn reset(&mut self, rooms: BTreeSet<String>) -> Vec<String> {
        self.has_unsaved_rooms |= self.rooms != rooms;
        self.rooms = rooms;
        self.drop_ended(i64::MAX)
    }

    /// Removes the events that have ended by `time`, in Unix seconds, and returns their UIDs.
    pub(crate) fn drop_ended(&mut self, time: i64) -> Vec<String> {
        let ended = self.events.iter().filter(|(_, located)| located.span.end <= time);
        let uids: Vec<String> = ended.map(|(uid, _)| uid.clone()).collect();
        for uid in &uids {
            self.set(uid, Vec::new());
        }
        uids
    }

    /// Call only before a step's changes are indexed. Their times cannot be loaded again until the step has stored them.
    pub(crate) fn trim_cache(&mut self) {
        let cache = self.cache.get_mut();
        if cache.times > CACHED_TIMES_MAX {
            *cache = Cache::default();
        }
    }
}

impl Cache {
    fn insert(&mut self, uid: &str, uses: Vec<RoomUse>) -> Arc<[RoomUse]> {
        self.times += uses.iter().map(|used| used.times.len()).sum::<usize>();
        let uses: Arc<[RoomUse]> = uses.into();
        Arc::make_mut(&mut self.uses).insert(uid.to_owned(), Arc::clone(&uses));
        uses
    }
}
