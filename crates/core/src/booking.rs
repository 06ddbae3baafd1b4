//! Bookings of resources. `docs/protocol.md` has the rule.
//!
//! - Each resource has one owner at a time (`tenures`): what it writes are the *operations* on it. Who else books asks, and
//!   the owner's node grants it (`handlers::claims`).
//! - Operations have one order (`fold`). A claim is held if there is room beside those held before it (`held`), and then
//!   it is settled.
//!
//! All of it follows from the entries that are held and count, and not from their order of arrival. Leaves to `roster`
//! who is a member, and to `replica` which entries count.

mod fold;
mod held;
#[cfg(test)]
mod measure;
mod register;
pub mod resource;
mod said;
#[cfg(test)]
mod small_worlds;
mod tenures;
mod times;

#[cfg(test)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use self::held::{OPEN_MAX, State, Why};
pub(crate) use self::register::ResourceBookings;
use self::said::What;
pub(crate) use self::times::{Key, Span};
use crate::booking::resource::Reservation;
use crate::ids::{EntryHash, OfficeId, ResourceId};
use crate::log::graph::{Graph, Index};
use crate::log::row::Rejection;

/// Most resources that an office defines under one key.
const RESOURCES_MAX: usize = 1000;

/// What removals may change of entries about resources.
pub(crate) trait People {
    /// Whether an entry counts.
    fn counts(&self, at: Index) -> bool;
    /// The office behind a key, as of an entry.
    fn origin(&self, key: OfficeId, at: Index) -> OfficeId;
    /// Whether the author of an entry was an admin there.
    fn is_admin(&self, at: Index) -> bool;
}

#[derive(Default)]
pub(crate) struct Bookings {
    registers: BTreeMap<ResourceId, ResourceBookings>,
    /// The entries by which each key defined a resource.
    defined: BTreeMap<OfficeId, Vec<Index>>,
    /// Where an event has bookings.
    by_uid: BTreeMap<String, BTreeSet<ResourceId>>,
    /// Resources with requests that wait for the owner.
    asked: BTreeSet<ResourceId>,
    /// Resources of which it has to be found anew what all comes to.
    stale: BTreeSet<ResourceId>,
    /// Events of whose bookings something else has become.
    changed: BTreeSet<String>,
    /// Events that were edited since their bookings were looked at.
    unfollowed: BTreeSet<String>,
}

impl Bookings {
    /// Whether this may be said on top of these, whoever says it.
    pub(crate) fn judge(
        &self,
        graph: &Graph,
        said: &Reservation,
        author: OfficeId,
        parents: &[Index],
    ) -> Result<(), Rejection> {
        if !said.is_sound() {
            return Err(Rejection::Malformed);
        }
        let Some(resource) = said.resource() else {
            let defined = self.defined.get(&author).into_iter().flatten();
            let below = defined.filter(|at| graph.is_ancestor(**at, parents));
            let full = below.count() >= RESOURCES_MAX;
            return if full { Err(Rejection::NotAllowed) } else { Ok(()) };
        };
        let register = self.registers.get(&resource);
        let known = register.is_some_and(|register| graph.is_ancestor(register.defined, parents));
        known.then_some(()).ok_or(Rejection::NoEffect)
    }

    /// Takes the entry with this index.
    pub(crate) fn take(
        &mut self,
        graph: &Graph,
        at: Index,
        said: &Reservation,
        people: &dyn People,
    ) {
        let (node, key) = (graph.node(at), graph.author(at));
        let author = people.origin(key, at);
        if let Reservation::Define(define) = said {
            let id = ResourceId(node.hash.0);
            self.registers.insert(id, ResourceBookings::new(id, at, define, people));
            self.defined.entry(key).or_default().push(at);
        }
        let Some(id) = said.resource() else { return };
        let Some(register) = self.registers.get_mut(&id) else { return };
        let what = match said {
            Reservation::Define(_) => return,
            Reservation::Describe(it) => What::Describe(Box::new(it.description.clone())),
            Reservation::Book(it) => {
                self.by_uid.entry(it.uid.clone()).or_default().insert(id);
                What::Book(register.note(graph, at, author, it))
            }
            Reservation::Grant(it) => What::Grant(register.named(graph, at, &it.requests)),
            Reservation::Assign(it) => {
                let (key, after) = (it.owner, it.after);
                let (owner, is_admin) = (people.origin(key, at), people.is_admin(at));
                What::Assign { key, owner, after, is_admin }
            }
        };
        let folds = !self.stale.contains(&id);
        if register.take(graph, at, author, what, folds) {
            self.stale.insert(id);
        }
        // `append` would rebuild the whole set, which makes startup quadratic.
        self.changed.extend(std::mem::take(&mut register.changed));
        self.note_asked(id);
    }

    /// Finds anew what all that was said of a resource comes to.
    pub(crate) fn fold_anew(&mut self, graph: &Graph, resource: ResourceId, people: &dyn People) {
        let Some(register) = self.registers.get_mut(&resource) else { return };
        register.judge(graph, people);
        self.stale.insert(resource);
    }

    /// Resources of which somebody said something under one of these keys, or that were given to one.
    pub(crate) fn involving(&self, graph: &Graph, keys: &BTreeSet<OfficeId>) -> Vec<ResourceId> {
        let registers = self.registers.values().filter(|register| register.involves(graph, keys));
        registers.map(|register| register.id).collect()
    }

    /// The events that these requests are for.
    pub(crate) fn events_of(&self, requests: &[EntryHash]) -> BTreeSet<String> {
        let registers = || self.registers.values();
        let event = |hash| registers().find_map(|register| register.event_of(hash));
        requests.iter().filter_map(event).map(str::to_owned).collect()
    }

    /// Makes sure that all has come to what it comes to.
    pub(crate) fn refresh(&mut self, graph: &Graph) {
        while let Some(id) = self.stale.pop_first() {
            if let Some(register) = self.registers.get_mut(&id) {
                register.fold_anew(graph);
                self.changed.extend(std::mem::take(&mut register.changed));
            }
            self.note_asked(id);
        }
    }

    /// Events of whose bookings something else has become since this was asked last, whatever was said by which entry.
    pub(crate) fn take_changed(&mut self, graph: &Graph) -> BTreeSet<String> {
        self.refresh(graph);
        std::mem::take(&mut self.changed)
    }

    fn note_asked(&mut self, id: ResourceId) {
        match self.register(&id).is_some_and(ResourceBookings::is_asked) {
            true => self.asked.insert(id),
            false => self.asked.remove(&id),
        };
    }

    pub(crate) fn registers(&self) -> impl Iterator<Item = &ResourceBookings> {
        self.registers.values().filter(|register| register.counts)
    }

    pub(crate) fn register(&self, id: &ResourceId) -> Option<&ResourceBookings> {
        self.registers.get(id).filter(|register| register.counts)
    }

    /// An event was edited: what it has booked may have to follow.
    pub(crate) fn note_edited(&mut self, uid: &str) {
        if self.by_uid.contains_key(uid) {
            self.unfollowed.insert(uid.to_owned());
        }
    }

    /// Like [`Self::note_edited`], for an event that may need its first booking.
    pub(crate) fn request_following(&mut self, uid: &str) {
        self.unfollowed.insert(uid.to_owned());
    }

    pub(crate) fn has_unfollowed(&self) -> bool {
        !self.unfollowed.is_empty()
    }

    pub(crate) fn mark_followed(&mut self, uid: &str) {
        self.unfollowed.remove(uid);
    }

    /// The booked events that were edited since the last call.
    pub(crate) fn take_unfollowed(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.unfollowed)
    }

    /// On which resources an event has bookings.
    pub(crate) fn of_event(&self, uid: &str) -> impl Iterator<Item = ResourceId> {
        self.by_uid.get(uid).into_iter().flatten().copied()
    }

    /// Whether an event has a booking of a resource that was not given up, by whichever office.
    pub(crate) fn is_booked(&self, resource: &ResourceId, uid: &str) -> bool {
        self.register(resource).is_some_and(|it| it.live(uid, |_| true).next().is_some())
    }

    /// Whether there are requests that wait for somebody.
    pub(crate) fn is_asked(&self) -> bool {
        !self.asked.is_empty()
    }

    /// What an office may grant next, of one resource that it owns.
    pub(crate) fn next_grant(&self, office: &OfficeId) -> Option<(ResourceId, Vec<EntryHash>)> {
        let mut registers = self.asked.iter().filter_map(|id| self.register(id));
        let register = registers.find(|register| register.owner() == *office)?;
        Some((register.id, register.next_grant()))
    }
}
