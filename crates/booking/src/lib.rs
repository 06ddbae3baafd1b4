//! Bookings of resources. `docs/protocol.md` has the rule.
//!
//! - Each resource has one owner at a time (`tenures`): what it writes are the *operations* on it. Who else books asks, and
//!   the owner's node grants it (`handlers::claims`).
//! - Operations have one order (`fold`). A claim is held if there is room beside those held before it (`held`), and then
//!   it is settled.
//!
//! All of it follows from the entries that are held and count, and not from their order of arrival. Leaves to `roster`
//! who is a member, and to `replica` which entries count.
//!
//! Bookings and their states are stored (`rows`). Memory holds one `summary` per resource.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod claim;
mod flag;
mod fold;
mod held;
#[cfg(test)]
mod measure;
mod register;
mod rows;
mod said;
#[cfg(test)]
mod small_worlds;
mod summary;
mod tenures;
mod times;

#[cfg(test)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fasti_base::disk::Pages;
use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use fasti_replication::bodies::resource::{Grant, Reservation};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Rejection;

pub use self::claim::BookingState;
pub use self::claim::{Key, Span, State, Why};
pub use self::flag::{EXCHANGE_LEVEL, Flag};
pub use self::held::OPEN_MAX;
pub use self::register::{ResourceBookings, state};
use self::rows::{Kind, Rows};
use self::summary::Summary;

/// Most resources that an office defines under one key.
const RESOURCES_MAX: usize = 1000;
/// How many changed policy meetings are remembered, for clashes between those that are not booked yet.
const RECENT_MEETINGS_MAX: usize = 32;

/// What removals may change of entries about resources.
pub trait People {
    /// Whether an entry counts.
    fn counts(&self, at: Index) -> bool;
    /// The office behind a key, as of an entry.
    fn origin(&self, key: OfficeId, at: Index) -> OfficeId;
    /// Whether the author of an entry was an admin there.
    fn is_admin(&self, at: Index) -> bool;
}

#[derive(Clone)]
pub struct Bookings {
    rows: Rows,
    summaries: BTreeMap<ResourceId, Summary>,
    /// Resources by the entries that define them.
    by_entry: BTreeMap<Index, ResourceId>,
    /// The entries by which each key defined a resource.
    defined: BTreeMap<OfficeId, Vec<Index>>,
    /// Resources with requests that wait for the owner.
    asked: BTreeSet<ResourceId>,
    /// Resources of which it has to be found anew what all comes to.
    stale: BTreeSet<ResourceId>,
    /// Events of whose bookings something else has become.
    changed: BTreeSet<String>,
    /// Events that were edited since their bookings were looked at.
    unfollowed: BTreeSet<String>,
    recent_meetings: VecDeque<String>,
}

#[cfg(test)]
impl Default for Bookings {
    fn default() -> Self {
        Self::open(Rows::in_memory().pages)
    }
}

impl Bookings {
    pub fn open(pages: Pages) -> Self {
        let mut bookings = Self {
            rows: Rows::new(pages),
            summaries: BTreeMap::new(),
            by_entry: BTreeMap::new(),
            defined: BTreeMap::new(),
            asked: BTreeSet::new(),
            stale: BTreeSet::new(),
            changed: BTreeSet::new(),
            unfollowed: BTreeSet::new(),
            recent_meetings: VecDeque::new(),
        };
        for summary in bookings.rows.values(&Kind::Summary.key(&[])) {
            bookings.add(summary);
        }
        bookings
    }

    /// Removes all rows, before the statements are applied again.
    pub fn clear(&mut self) {
        self.rows.remove_all();
        self.summaries.clear();
        self.by_entry.clear();
        self.defined.clear();
        self.asked.clear();
        self.stale.clear();
    }

    pub fn pages(&self) -> &Pages {
        &self.rows.pages
    }

    /// The write buffer, at the end of a step.
    pub fn pages_mut(&mut self) -> &mut Pages {
        self.rows.clear_cache();
        &mut self.rows.pages
    }

    /// Whether this may be said on top of these, whoever says it.
    pub fn judge(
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
        let summary = self.summaries.get(&resource);
        let known = summary.is_some_and(|summary| graph.is_ancestor(summary.defined, parents));
        known.then_some(()).ok_or(Rejection::NoEffect)
    }

    /// Takes the entry with this index.
    pub fn take(&mut self, graph: &Graph, at: Index, said: &Reservation, people: &dyn People) {
        if let Reservation::Define(define) = said {
            let mut summary = Summary::new(graph, at, define, people);
            summary.flush(&mut self.rows, &mut self.changed);
            self.add(summary);
        } else if let Some(id) = said.resource() {
            self.update(id, |summary, rows, changed| {
                summary.take((graph, people), rows, (at, said), changed);
            });
        }
    }

    /// Finds anew what all that was said of a resource comes to.
    pub fn fold_anew(&mut self, graph: &Graph, resource: ResourceId, people: &dyn People) {
        self.update(resource, |summary, rows, changed| {
            summary.judge((graph, people), rows, None, changed);
        });
    }

    /// Like [`Self::fold_anew`], after the verdict of one entry changed.
    pub fn reapply(&mut self, graph: &Graph, at: Index, said: &Reservation, people: &dyn People) {
        let resource = said.resource().unwrap_or_else(|| ResourceId(graph.node(at).hash.0));
        self.update(resource, |summary, rows, changed| {
            summary.judge((graph, people), rows, Some(at), changed);
        });
    }

    /// Resources of which somebody said something under one of these keys, or that were given to one.
    pub fn involving(&self, keys: &BTreeSet<OfficeId>) -> Vec<ResourceId> {
        let involved = self.summaries.values().filter(|summary| !summary.keys.is_disjoint(keys));
        involved.map(|summary| summary.id).collect()
    }

    /// The events that a grant's requests are for.
    pub fn events_of(&self, graph: &Graph, grant: &Grant) -> BTreeSet<String> {
        let Some(summary) = self.summaries.get(&grant.resource) else { return BTreeSet::new() };
        let find = |hash| self.rows.find(summary.defined, graph.index(hash)?);
        grant.requests.iter().filter_map(find).map(|booked| booked.uid.clone()).collect()
    }

    /// Makes sure that all has come to what it comes to.
    pub fn refresh(&mut self, graph: &Graph) {
        while let Some(id) = self.stale.pop_first() {
            self.update(id, |summary, rows, changed| summary.fold_anew(graph, rows, changed));
        }
    }

    /// Events of whose bookings something else has become since this was asked last, whatever was said by which entry.
    pub fn take_changed(&mut self, graph: &Graph) -> BTreeSet<String> {
        self.refresh(graph);
        for (resource, uid) in std::mem::take(&mut self.rows.still_waiting) {
            let register = self.by_entry.get(&resource).and_then(|id| self.register(id));
            if register.is_some_and(|register| register.waits_for_itself(&uid)) {
                self.unfollowed.insert(uid);
            }
        }
        std::mem::take(&mut self.changed)
    }

    fn add(&mut self, summary: Summary) {
        let id = summary.id;
        self.by_entry.insert(summary.defined, id);
        self.defined.entry(summary.definer).or_default().push(summary.defined);
        self.summaries.insert(id, summary);
        self.update(id, |_, _, _| {});
    }

    /// Changes a resource, and notes whether it has requests or needs another fold.
    fn update(
        &mut self,
        id: ResourceId,
        change: impl FnOnce(&mut Summary, &mut Rows, &mut BTreeSet<String>),
    ) {
        let Some(summary) = self.summaries.get_mut(&id) else { return };
        change(summary, &mut self.rows, &mut self.changed);
        if summary.is_stale {
            self.stale.insert(id);
        }
        match summary.counts && summary.requests > 0 {
            true => self.asked.insert(id),
            false => self.asked.remove(&id),
        };
    }

    pub fn registers(&self) -> impl Iterator<Item = ResourceBookings<'_>> {
        let accepted = self.summaries.values().filter(|summary| summary.counts);
        accepted.map(|summary| ResourceBookings::new(summary, &self.rows))
    }

    pub fn register(&self, id: &ResourceId) -> Option<ResourceBookings<'_>> {
        let summary = self.summaries.get(id).filter(|summary| summary.counts)?;
        Some(ResourceBookings::new(summary, &self.rows))
    }

    /// An event was edited: what it has booked may have to follow.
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
            uids.extend((until >= now).then(|| String::from_utf8_lossy(uid).into_owned()));
            true
        });
        uids
    }

    /// Like [`Self::note_edited`], for an event that may need its first booking.
    pub fn request_following(&mut self, uid: &str) {
        self.unfollowed.insert(uid.to_owned());
        self.recent_meetings.retain(|other| other != uid);
        self.recent_meetings.push_front(uid.to_owned());
        self.recent_meetings.truncate(RECENT_MEETINGS_MAX);
    }

    /// The latest arguments of [`Self::request_following`].
    pub fn recent_meetings(&self) -> impl Iterator<Item = &String> {
        self.recent_meetings.iter()
    }

    pub fn has_unfollowed(&self) -> bool {
        !self.unfollowed.is_empty()
    }

    pub fn mark_followed(&mut self, uid: &str) {
        self.unfollowed.remove(uid);
    }

    /// The booked events that were edited since the last call.
    pub fn take_unfollowed(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.unfollowed)
    }

    /// On which resources an event has bookings.
    pub fn of_event(&self, uid: &str) -> impl Iterator<Item = ResourceId> + use<> {
        let mut resources = BTreeSet::<ResourceId>::new();
        if !self.summaries.is_empty() {
            let bookings = self.rows.of_event(uid);
            resources.extend(bookings.iter().filter_map(|(defined, _)| self.by_entry.get(defined)));
        }
        resources.into_iter()
    }

    /// Whether an event has a booking of a resource that was not given up, by whichever office.
    pub fn is_booked(&self, resource: &ResourceId, uid: &str) -> bool {
        self.register(resource).is_some_and(|it| it.live(uid, |_| true).next().is_some())
    }

    /// Whether there are requests that wait for somebody.
    pub fn is_asked(&self) -> bool {
        !self.asked.is_empty()
    }

    /// What an office may grant next, of one resource that it owns.
    pub fn next_grant(&self, office: &OfficeId) -> Option<(ResourceId, Vec<EntryHash>)> {
        let mut registers = self.asked.iter().filter_map(|id| self.register(id));
        let register = registers.find(|register| register.owner() == *office)?;
        Some((register.id, register.next_grant()))
    }
}
