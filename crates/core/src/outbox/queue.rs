//! One subscription's queue of deliveries, in memory. The outbox stores each delivery as well, and rebuilds the queue at a start.
//!
//! A [`Queue`] has at most one delivery (a [`QueuedDelivery`]) for each event. A delivery waits for its next attempt, is *in
//! flight* during one, or is dead.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::mutation::{Mutation, is};
use fasti_base::time::{Instant, Now};
use fasti_replication::log::graph::Index;

use super::remarks::Remark;
use super::row::Holding;
use crate::model::systems::owed::Breaker;
use crate::model::systems::{DeliveryState, Owed, Subscription};

/// The maximum number of attempts in flight for one subscription. It keeps a fast receiver busy while the disk syncs, and
/// does not overload a slow one.
const IN_FLIGHT_MAX: usize = 32;
/// A backlog adds deliveries only to a queue that is shorter than this. Its other events need no memory while they wait.
const BACKLOG_OWED_MAX: usize = 1000;

/// The queued delivery of one event.
#[derive(Clone)]
pub(super) struct QueuedDelivery {
    /// The part that is stored: the delivery's version, type and failures.
    pub(super) owed: Owed,
    /// The time of the next attempt, unless the delivery is dead.
    pub(super) due: Instant,
    /// It can carry an older version than `owed`, if the event has changed since it started.
    pub(super) in_flight: Option<Flight>,
}

/// An attempt whose result has not arrived.
#[derive(Clone)]
pub(super) struct Flight {
    /// Identifies the attempt.
    pub(super) number: u64,
    /// The version that it carries.
    pub(super) version: u64,
    /// The newest version that needs no delivery once this one is confirmed.
    pub(super) covers: u64,
    pub(super) kind: String,
    pub(super) state: DeliveryState,
    /// Where a confirmation moves the event's [cursor](super::row::Row::cursor).
    pub(super) cursor: Option<Index>,
    /// Whether a `policy_end` is due once this start is confirmed.
    pub(super) end_follows: bool,
    /// The version of a policy that the system has once it confirms. `None` for an ordinary event without approvals.
    pub(super) holding: Option<Holding>,
}

/// A subscription with its unconfirmed deliveries.
#[derive(Clone)]
pub(super) struct Queue {
    pub(super) subscription: Arc<Subscription>,
    /// By the event's UID.
    pub(super) slots: BTreeMap<String, QueuedDelivery>,
    /// The due time and UID of each slot that is neither in flight nor dead.
    pub(super) ready: BTreeSet<(Instant, String)>,
    /// The number of slots in flight.
    pub(super) in_flight: usize,
    /// The number of dead slots.
    pub(super) dead: u64,
    /// Opens after many consecutive failures, which limits the queue to one attempt at a time.
    pub(super) breaker: Breaker,
    /// No attempt starts before this time.
    pub(super) backoff_until: Instant,
    /// The last error. A success clears it.
    pub(super) problem: String,
    /// See [`super::progress::FAILED_TEST`].
    pub(super) failed_test: Option<String>,
    /// The copies that may not be current although they have no slot, by the event's UID.
    pub(super) remarks: BTreeMap<String, Remark>,
    /// See [`super::progress::OUTDATED_SEARCH_AFTER`].
    pub(super) outdated_search_after: Option<String>,
    /// The number of confirmed attempts since the node started.
    pub(super) confirmed: u64,
    /// The number of failed attempts since the node started.
    pub(super) failed: u64,
}

impl Queue {
    pub(super) fn new(subscription: Subscription) -> Self {
        Self {
            subscription: Arc::new(subscription),
            slots: BTreeMap::new(),
            ready: BTreeSet::new(),
            in_flight: 0,
            dead: 0,
            breaker: Breaker::default(),
            backoff_until: Instant::default(),
            problem: String::new(),
            failed_test: None,
            remarks: BTreeMap::new(),
            outdated_search_after: None,
            confirmed: 0,
            failed: 0,
        }
    }

    pub(super) fn has_outdated_copy(&self, uid: &str) -> bool {
        self.remarks.get(uid).is_some_and(|remark| remark.is_outdated())
    }

    /// Replaces an event's delivery. An attempt in flight continues, and the new delivery waits for its result.
    pub(super) fn put(&mut self, uid: &str, owed: Owed, due: Instant) {
        let in_flight = self.take(uid).and_then(|slot| slot.in_flight);
        if owed.dead.is_some() {
            self.dead += 1;
        } else if in_flight.is_none() || is(Mutation::Overtake) {
            self.ready.insert((due, uid.to_owned()));
        }

        self.in_flight += usize::from(in_flight.is_some());
        self.slots.insert(uid.to_owned(), QueuedDelivery { owed, due, in_flight });
    }

    /// Removes an event's delivery.
    pub(super) fn take(&mut self, uid: &str) -> Option<QueuedDelivery> {
        let (uid, slot) = self.slots.remove_entry(uid)?;
        self.dead -= u64::from(slot.owed.dead.is_some());
        self.in_flight -= usize::from(slot.in_flight.is_some());
        self.ready.remove(&(slot.due, uid));
        Some(slot)
    }

    /// Takes the next due delivery out of `ready`. The caller must launch it, put it back or remove it.
    pub(super) fn next(&mut self, now: Now) -> Option<(String, Owed)> {
        if self.next_due()? > now.monotonic {
            return None;
        }
        let (_, uid) = self.ready.pop_first()?;
        let owed = self.slots.get(&uid)?.owed.clone();
        Some((uid, owed))
    }

    /// Records that an attempt has started.
    pub(super) fn launch(&mut self, uid: &str, flight: Flight) {
        if let Some(slot) = self.slots.get_mut(uid) {
            slot.in_flight = Some(flight);
            self.in_flight += 1;
        }
    }

    /// Lets the attempt in flight complete a newer version.
    pub(super) fn cover(&mut self, uid: &str, version: u64) {
        if let Some(flight) = self.slots.get_mut(uid).and_then(|slot| slot.in_flight.as_mut()) {
            flight.covers = version;
        }
    }

    /// Makes the attempts in flight confirm nothing, so that each is repeated when it ends.
    pub(super) fn abandon_attempts(&mut self) {
        for flight in self.slots.values_mut().filter_map(|slot| slot.in_flight.as_mut()) {
            flight.covers = 0;
            flight.cursor = None;
            flight.holding = None;
        }
    }

    /// Forgets past failures, so that no delivery waits for its next attempt.
    pub(super) fn retry_now(&mut self, now: Now) {
        self.breaker.succeeded();
        self.backoff_until = Instant::default();
        self.problem.clear();
        for (due, uid) in self.ready.clone() {
            self.put(&uid, self.slots[&uid].owed.clone(), due.min(now.monotonic));
        }
    }

    /// Whether a policy's meeting or deadline with this UID prefix is pending or dead.
    pub(super) fn owes_parts(&self, family: &str) -> bool {
        self.slots.range(family.to_owned()..).next().is_some_and(|(uid, _)| uid.starts_with(family))
    }

    /// When the next attempt can start. `None` if no delivery is ready, or the queue is paused or at its limit.
    pub(super) fn next_due(&self) -> Option<Instant> {
        let limit = if self.breaker.is_open() { 1 } else { IN_FLIGHT_MAX };
        if self.subscription.pause.is_some() || self.in_flight >= limit {
            return None;
        }
        let (due, _) = self.ready.first()?;
        Some(self.backoff_until.max(*due))
    }

    /// Whether the subscription has existing events left to queue, and can take more now.
    pub(super) fn wants_backlog(&self) -> bool {
        let Subscription { backlog, pause, .. } = &*self.subscription;
        backlog.is_some() && pause.is_none() && self.slots.len() < BACKLOG_OWED_MAX
    }
}
