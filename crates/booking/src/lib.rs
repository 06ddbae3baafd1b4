//! Decides which bookings of a shared resource (a room, vehicle or person) get their time, without consensus.
//!
//! Fasti's offices replicate signed log entries, which form a causal graph. Each resource has one *owner*, an office
//! whose log orders its bookings:
//!
//! 1. A `Book` entry makes claims on time slots for an event, releases earlier claims, or does both.
//! 2. The owner's entries take effect directly, as operations. Another office's `Book` is a *request*, which is
//!    tentative until the owner writes a `Grant` for it. [`Bookings::next_grant`] lists the requests to grant.
//! 3. The fold applies the operations in order of depth in the graph, then hash.
//! 4. A claim is held if the resource has capacity for all of its time. Otherwise it waits for a release.
//!
//! Invariants:
//!
//! - After [`Bookings::refresh`], claims' states depend only on the accepted entries, not on their order of arrival.
//! - A claim is held only if it fits within the capacity that applied at its turn.
//! - No later operation displaces a held claim. Only concurrent entries of the owner, a takeover that did not include
//!   the operation, or the rejection of an entry can.
//! - Bookings and their states are stored as rows. Memory holds one summary per resource, and bounded caches.
//!
//! The caller decides membership and which entries are accepted ([`People`]), writes the grants, and commits the rows
//! ([`Bookings::pages_mut`]). "Bookings" in `docs/protocol.md` specifies the rules. This crate is internal to Fasti:
//! only the items that a released crate re-exports keep their paths and signatures.
//!
//! | Module | Job |
//! |---|---|
//! | crate root | [`Bookings`]: applies entries, and tracks the events that need attention |
//! | `register` | [`ResourceBookings`]: queries about one resource |
//! | `summary` | One resource's state in memory, and the updates to its rows |
//! | `tenures` | Determines the owner as of each entry |
//! | `fold` | Orders and applies the operations |
//! | `held` | Allocates capacity, and retries waiting claims |
//! | `load` | Counts the places that some occurrences take |
//! | `claim`, `statement`, `flag` | Claims, stored statements, and the flags of a `Book` |
//! | `rows`, `times` | The storage layout, and its interval index |
//! | `small_worlds`, `measure` | The model checker and the benchmarks (tests only) |
//!
//! # Example
//!
//! A branch office requests a room that the head office owns, and then the head office books the same hour. The owner's
//! order decides, so the request waits until the owner releases its claim.
//!
//! ```
//! use std::sync::Arc;
//!
//! use fasti_base::disk::{Memory, Pages};
//! use fasti_base::ids::{EntryHash, Incarnation, LogId, OfficeId, ResourceId};
//! use fasti_base::level::Level;
//! use fasti_booking::BookingState::*;
//! use fasti_booking::{Bookings, People, booking_state};
//! use fasti_replication::bodies::resource::*;
//! use fasti_replication::log::graph::{Graph, Index};
//! use fasti_replication::log::row::{Header, Verdict};
//!
//! /// Every entry is accepted, no key is replaced, and no office is an admin.
//! struct Members;
//! impl People for Members {
//!     fn counts(&self, _: Index) -> bool { true }
//!     fn origin(&self, key: OfficeId, _: Index) -> OfficeId { key }
//!     fn is_admin(&self, _: Index) -> bool { false }
//! }
//!
//! let (head, branch) = (OfficeId([1; 32]), OfficeId([2; 32]));
//! let hash = |number: u8| EntryHash([number; 32]);
//! let resource = ResourceId(hash(1).0);
//! let mut graph = Graph::default();
//! let mut bookings = Bookings::open(Pages::new(Arc::new(Memory::default())));
//!
//! // Applies entry `number`, which is number `seq` in its author's log. Returns the states of the live claims.
//! let mut apply = |number, author, seq, parents: &[u8], body: Reservation| {
//!     let (log, verdict) = (LogId { author, incarnation: Incarnation(1) }, Verdict::Accepted);
//!     let header = Header { hash: hash(number), log, seq, time: 0, rules: 1, kind: 0, counter: 0, verdict };
//!     let parents = parents.iter().filter_map(|parent| graph.index(&hash(*parent))).collect();
//!     let at = graph.append(&header, parents);
//!     bookings.take(&graph, at, Level::NEWEST, &body, &Members);
//!     bookings.refresh(&graph);
//!     let room = bookings.register(&resource).expect("entry 1 defines the room");
//!     ["training", "board"].map(|uid| room.live(uid, |_| true).next().map(|key| booking_state(room, key)))
//! };
//! let book = |uid: &str, claims, releases| {
//!     Reservation::Book(Book { resource, uid: uid.into(), claims, releases })
//! };
//! let hour = || vec![Slot { start: 0, end: 3600, occurrence: String::new() }];
//!
//! let terms = Terms { capacity: 1, before: 0, after: 0 };
//! let description = Description { name: "Room 1".into(), kind: ResourceKind::Room, terms };
//! apply(1, head, 1, &[], Reservation::Define(Define { description, owner: head }));
//!
//! // The two bookings are concurrent: each has only the definition as its parent.
//! assert_eq!(apply(2, branch, 1, &[1], book("training", hour(), vec![])), [Some(Tentative), None]);
//! assert_eq!(apply(3, head, 2, &[1], book("board", hour(), vec![])), [Some(Tentative), Some(Settled)]);
//!
//! let grant = Reservation::Grant(Grant { resource, requests: vec![hash(2)] });
//! assert_eq!(apply(4, head, 3, &[3, 2], grant), [Some(Displaced), Some(Settled)]);
//!
//! let cancel = book("board", vec![], vec![ClaimId { entry: hash(3), slot: 0 }]);
//! assert_eq!(apply(5, head, 4, &[4], cancel), [Some(Settled), None]);
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod claim;
mod flag;
mod fold;
mod held;
mod load;
#[cfg(test)]
mod measure;
mod register;
mod resources;
mod rows;
#[cfg(test)]
mod small_worlds;
mod statement;
mod summary;
mod tenures;
#[cfg(test)]
mod tests;
mod times;

#[cfg(test)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

use std::cell::OnceCell;
use std::collections::BTreeSet;

use fasti_base::disk::Pages;
use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use fasti_base::level::Level;
use fasti_replication::bodies::resource::{Grant, Reservation};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Rejection;

pub use self::claim::BookingState;
pub use self::claim::{ClaimState, Key, Span, Why};
pub use self::flag::{EARLIER_BOOKING_LEVEL, Flag, extension};
pub use self::held::OPEN_MAX;
pub use self::load::{Load, Usage};
pub use self::register::{ResourceBookings, booking_state};
use self::resources::Resources;
use self::rows::{Kind, Rows};
use self::summary::{NewStatement, Summary};

/// The maximum number of resources that an office can define under one key.
const RESOURCES_MAX: usize = 1000;

/// The facts about an entry that depend on membership. A later removal of an office can change them.
pub trait People {
    /// Whether an entry is accepted.
    fn counts(&self, at: Index) -> bool;
    /// The first key of the office that has `key`, as of an entry.
    fn origin(&self, key: OfficeId, at: Index) -> OfficeId;
    /// Whether an entry's author was an admin as of that entry.
    fn is_admin(&self, at: Index) -> bool;
}

/// The resources and bookings that one node knows.
///
/// A booking *follows* its event: when the event changes, the caller rebooks it. This type tracks the events for which
/// that is still due, which are *unfollowed*.
#[derive(Clone)]
pub struct Bookings {
    rows: Rows,
    /// Read on first use, because most readers of a snapshot need no resource.
    resources: OnceCell<Resources>,
    /// Events whose bookings changed state.
    changed: BTreeSet<String>,
    /// Events whose bookings may need to be updated, usually after an edit.
    unfollowed: BTreeSet<String>,
    /// Resources whose name, kind or terms changed.
    redescribed: BTreeSet<ResourceId>,
}

#[cfg(test)]
impl Default for Bookings {
    fn default() -> Self {
        Self::open(Rows::in_memory().pages)
    }
}

impl Bookings {
    /// Opens the stored resources. A read error is recorded in `pages`.
    pub fn open(pages: Pages) -> Self {
        Self {
            rows: Rows::new(pages),
            resources: OnceCell::new(),
            changed: BTreeSet::new(),
            unfollowed: BTreeSet::new(),
            redescribed: BTreeSet::new(),
        }
    }

    /// Reads the resources' summaries now, and not on first use.
    pub fn load(&self) {
        self.resources();
    }

    /// Removes all rows, before the statements are applied again.
    pub fn clear(&mut self) {
        self.rows.remove_all();
        self.resources = Resources::default().into();
    }

    /// The write buffer, with the rows that this step changed.
    pub fn pages(&self) -> &Pages {
        &self.rows.pages
    }

    /// The write buffer, at the end of a step.
    pub fn pages_mut(&mut self) -> &mut Pages {
        self.rows.clear_cache();
        &mut self.rows.pages
    }

    /// Validates a statement against the ancestors of its entry. Does not check roles or ownership.
    ///
    /// # Errors
    /// - [`Rejection::Malformed`] if the statement is not well-formed.
    /// - [`Rejection::NotAllowed`] if it defines a resource, and its author has defined 1,000 among the ancestors.
    /// - [`Rejection::NoEffect`] if the definition of its resource is not an ancestor.
    pub fn judge(
        &self,
        graph: &Graph,
        body: &Reservation,
        author: OfficeId,
        parents: &[Index],
    ) -> Result<(), Rejection> {
        if !body.is_sound() {
            return Err(Rejection::Malformed);
        }
        let Some(resource) = body.resource() else {
            // Only a definition names no resource. Only its ancestors count, so that every node gives the same verdict.
            let definitions = self.resources().defined.get(&author).into_iter().flatten();
            let earlier = definitions.filter(|at| graph.is_ancestor(**at, parents)).count();
            return if earlier >= RESOURCES_MAX { Err(Rejection::NotAllowed) } else { Ok(()) };
        };
        let summary = self.resources().summaries.get(&resource);
        let known = summary.is_some_and(|summary| graph.is_ancestor(summary.defined, parents));
        if known { Ok(()) } else { Err(Rejection::NoEffect) }
    }

    /// Applies the statement of entry `at`, which has this feature level. If that changes the owner or reorders operations, the resource is stale
    /// until [`Self::refresh`].
    pub fn take(
        &mut self,
        graph: &Graph,
        at: Index,
        level: Level,
        body: &Reservation,
        people: &dyn People,
    ) {
        if let Reservation::Define(define) = body {
            // Loading later would find the new row, and add the resource twice.
            let mut resources =
                self.resources.take().unwrap_or_else(|| Resources::read(&self.rows));
            let mut summary = Summary::new(graph, at, define, people);
            summary.flush(&mut self.rows, &mut self.changed);
            resources.add(summary);
            self.resources = resources.into();
        } else if let Some(id) = body.resource() {
            self.update(id, |summary, rows, changed| {
                summary.take(graph, people, rows, NewStatement { at, level, body }, changed);
            });
        }

        // The owner may have extended a booking whose event has changed since.
        if let Reservation::Book(book) = body
            && book.releases.iter().any(|release| *release == extension(release.entry))
        {
            self.unfollowed.insert(book.uid.clone());
        }
    }

    /// Reevaluates all entries about a resource against `people`. The next [`Self::refresh`] repeats its fold.
    pub fn fold_anew(&mut self, graph: &Graph, resource: ResourceId, people: &dyn People) {
        self.update(resource, |summary, rows, changed| {
            summary.reevaluate(graph, people, rows, None, changed);
        });
    }

    /// Like [`Self::fold_anew`], after the verdict of one entry changed.
    pub fn reapply(&mut self, graph: &Graph, at: Index, body: &Reservation, people: &dyn People) {
        let resource = body.resource().unwrap_or_else(|| ResourceId(graph.node(at).hash.0));
        self.update(resource, |summary, rows, changed| {
            summary.reevaluate(graph, people, rows, Some(at), changed);
        });
    }

    /// The resources that one of these keys wrote about or was assigned.
    pub fn involving(&self, keys: &BTreeSet<OfficeId>) -> Vec<ResourceId> {
        let involved =
            self.resources().summaries.values().filter(|summary| !summary.keys.is_disjoint(keys));
        involved.map(|summary| summary.id).collect()
    }

    /// The events that a grant's requests are for.
    pub fn events_of(&self, graph: &Graph, grant: &Grant) -> BTreeSet<String> {
        let Some(summary) = self.resources().summaries.get(&grant.resource) else {
            return BTreeSet::new();
        };
        let find = |hash| self.rows.find(summary.defined, graph.index(hash)?);
        grant.requests.iter().filter_map(find).map(|booked| booked.uid.clone()).collect()
    }

    /// Repeats the fold of every stale resource. Queries can return outdated results until then.
    pub fn refresh(&mut self, graph: &Graph) {
        self.load();
        while let Some(id) = self.resources.get_mut().and_then(|all| all.stale.pop_first()) {
            self.update(id, |summary, rows, changed| summary.refold(graph, rows, changed));
        }
    }

    /// Refreshes, and returns the UIDs of the events whose bookings changed since the last call, for any reason.
    pub fn take_changed(&mut self, graph: &Graph) -> BTreeSet<String> {
        self.refresh(graph);
        for (resource, uid) in std::mem::take(&mut self.rows.still_waiting) {
            let register =
                self.resources().by_entry.get(&resource).and_then(|id| self.register(id));
            // A meeting that was lengthened can wait for time that its own earlier claim holds, and needs rebooking.
            if register.is_some_and(|register| register.waits_for_itself(&uid)) {
                self.unfollowed.insert(uid);
            }
        }
        std::mem::take(&mut self.changed)
    }

    /// Returns the resources whose name, kind or terms changed since the last call.
    pub fn take_redescribed(&mut self) -> BTreeSet<ResourceId> {
        std::mem::take(&mut self.redescribed)
    }

    fn resources(&self) -> &Resources {
        self.resources.get_or_init(|| Resources::read(&self.rows))
    }

    /// Changes a resource, and notes whether it has requests or needs another fold.
    fn update(
        &mut self,
        id: ResourceId,
        change: impl FnOnce(&mut Summary, &mut Rows, &mut BTreeSet<String>),
    ) {
        self.load();
        let Some(resources) = self.resources.get_mut() else { return };
        let Some(summary) = resources.summaries.get_mut(&id) else { return };
        let description = summary.fold.description.clone();
        change(summary, &mut self.rows, &mut self.changed);
        if summary.fold.description != description {
            self.redescribed.insert(id);
        }
        resources.note_state(id);
    }

    /// All resources whose definition is accepted, in order of ID.
    pub fn registers(&self) -> impl Iterator<Item = ResourceBookings<'_>> {
        let accepted = self.resources().summaries.values().filter(|summary| summary.counts);
        accepted.map(|summary| ResourceBookings::new(summary, &self.rows))
    }

    /// Those of the [registers](Self::registers) that may have displaced claims. The others cost no read.
    pub fn registers_with_displaced(&self) -> impl Iterator<Item = ResourceBookings<'_>> {
        let displaced = self.rows.resources_with(Kind::Displaced);
        let summaries = self.resources().summaries.values();
        let selected = summaries.filter(move |summary| displaced.contains(&summary.defined));
        selected.filter_map(|summary| self.register(&summary.id))
    }

    /// A resource, if its definition is known and accepted.
    pub fn register(&self, id: &ResourceId) -> Option<ResourceBookings<'_>> {
        let summary = self.resources().summaries.get(id).filter(|summary| summary.counts)?;
        Some(ResourceBookings::new(summary, &self.rows))
    }

    /// Marks an edited event as unfollowed, if it has bookings.
    pub fn note_edited(&mut self, uid: &str) {
        if self.of_event(uid).next().is_some() {
            self.unfollowed.insert(uid.to_owned());
        }
    }

    /// Records until which Unix time an event may need rebooking even without another edit.
    pub fn set_rebooking(&mut self, uid: &str, until: Option<i64>) {
        let key = Kind::Rebook.key(&[uid.as_bytes()]);
        match until {
            _ if self.rows.get(&key) == until => {}
            Some(until) => self.rows.put(&key, &until),
            None => self.rows.remove(&key),
        }
    }

    /// The events that may need rebooking at this Unix time.
    pub fn to_rebook(&self, now: i64) -> Vec<String> {
        let mut uids = Vec::new();
        self.rows.scan_prefix(&Kind::Rebook.key(&[]), |uid, until: i64| {
            if until >= now {
                uids.push(String::from_utf8_lossy(uid).into_owned());
            }
            true
        });
        uids
    }

    /// Like [`Self::note_edited`], for an event that may need its first booking.
    pub fn request_following(&mut self, uid: &str) {
        self.unfollowed.insert(uid.to_owned());
    }

    /// Whether [`Self::take_unfollowed`] would return any event.
    pub fn has_unfollowed(&self) -> bool {
        !self.unfollowed.is_empty()
    }

    /// Records that an event's bookings are up to date.
    pub fn mark_followed(&mut self, uid: &str) {
        self.unfollowed.remove(uid);
    }

    /// Removes and returns the UIDs of the unfollowed events.
    pub fn take_unfollowed(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.unfollowed)
    }

    /// The resources on which an event has bookings, in any state.
    pub fn of_event(&self, uid: &str) -> impl Iterator<Item = ResourceId> + use<> {
        let mut resources = BTreeSet::<ResourceId>::new();
        let may_have_any = self.resources.get().is_none_or(|all| !all.summaries.is_empty());
        if may_have_any {
            let bookings = self.rows.of_event(uid);
            resources.extend(
                bookings.iter().filter_map(|(defined, _)| self.resources().by_entry.get(defined)),
            );
        }
        resources.into_iter()
    }

    /// Whether an event has an unreleased claim on a resource, by any office.
    pub fn is_booked(&self, resource: &ResourceId, uid: &str) -> bool {
        self.register(resource)
            .is_some_and(|register| register.live(uid, |_| true).next().is_some())
    }

    /// Whether any resource has a request that awaits a grant.
    pub fn is_asked(&self) -> bool {
        !self.resources().requested.is_empty()
    }

    /// One of an office's resources that has open requests, and the requests for its next `Grant`.
    pub fn next_grant(&self, office: &OfficeId) -> Option<(ResourceId, Vec<EntryHash>)> {
        let mut registers = self.resources().requested.iter().filter_map(|id| self.register(id));
        let register = registers.find(|register| register.owner() == *office)?;
        Some((register.id, register.next_grant()))
    }
}
