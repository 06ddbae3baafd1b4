//! One subscription's queue of deliveries, in memory. The outbox stores each delivery as well, and rebuilds the queue at a start.
//!
//! A [`Queue`] has at most one delivery (a [`QueuedDelivery`]) for each event. A delivery waits in a [`Lane`] for its next attempt,
//! or is *in flight* during one. No delivery starves another:
//!
//! - A new change goes before any backlog or retry, and has some attempts in flight to itself.
//! - The breaker delays only retries, so every delivery gets a first attempt, however many others the target rejects.
//! - A delivery that fails while the target confirms others is *singled out*. It counts neither for the breaker nor against the
//!   backlog.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::mutation::{Mutation, is};
use fasti_base::time::{Instant, Now};
use fasti_model::systems::owed::Breaker;
use fasti_model::systems::{DeliveryState, Owed, Subscription};
use fasti_replication::log::graph::Index;

use crate::remarks::Remark;
use crate::repeats::Repeats;
use crate::row::Holding;

/// The maximum number of attempts in flight for one subscription. It keeps a fast receiver busy while the disk syncs, and
/// does not overload a slow one.
const IN_FLIGHT_MAX: usize = 32;
/// This many of those are only for new changes, because retries can each take a whole timeout.
const IN_FLIGHT_RESERVED: usize = 4;
/// A backlog adds deliveries only to a queue that is shorter than this. Its other events need no memory while they wait.
const BACKLOG_OWED_MAX: usize = 1000;

/// The reason that a delivery waits for an attempt.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    /// The event has changed.
    Change,
    /// It has not changed, but the system lacks it or gets it again.
    Backlog,
    /// An attempt has failed.
    Retry,
}

/// The queued delivery of one event.
#[derive(Clone)]
pub(crate) struct QueuedDelivery {
    /// The part that is stored: the delivery's version, type and failures.
    pub(crate) owed: Owed,
    /// The time of the next attempt.
    pub(crate) due: Instant,
    pub(crate) lane: Lane,
    /// It can carry an older version than `owed`, if the event has changed since it started.
    pub(crate) in_flight: Option<Flight>,
}

/// An attempt whose result has not arrived.
#[derive(Clone)]
pub(crate) struct Flight {
    /// Identifies the attempt.
    pub(crate) number: u64,
    /// The version that it carries.
    pub(crate) version: u64,
    /// The newest version that needs no delivery once this one is confirmed.
    pub(crate) covers: u64,
    pub(crate) kind: String,
    pub(crate) state: DeliveryState,
    /// Where a confirmation moves the event's [cursor](crate::row::Row::cursor).
    pub(crate) cursor: Option<Index>,
    /// Whether a `policy_end` is due once this start is confirmed.
    pub(crate) end_follows: bool,
    /// The version of a policy that the system has once it confirms. `None` for an ordinary event without approvals.
    pub(crate) holding: Option<Holding>,
    /// Whether it goes to a webhook, whose attempts can stay open.
    pub(crate) is_webhook: bool,
}

/// A subscription with its unconfirmed deliveries.
#[derive(Clone)]
pub(crate) struct Queue {
    pub(crate) subscription: Arc<Subscription>,
    /// By the event's UID.
    pub(crate) slots: BTreeMap<String, QueuedDelivery>,
    /// The lane, due time and UID of each slot that is not in flight.
    ready: BTreeSet<(Lane, Instant, String)>,
    /// The deliveries that have failed since the target last confirmed one.
    failed_lately: BTreeSet<String>,
    /// The deliveries that failed before that.
    singled_out: BTreeSet<String>,
    pub(crate) repeats: Repeats,
    /// Whether the system gets the unended events that predate its subscription.
    pub(crate) gets_unended: bool,
    /// The number of slots in flight.
    pub(crate) in_flight: usize,
    /// The number of dead slots.
    pub(crate) dead: u64,
    /// Opens after many consecutive failures, which limits the queue to one attempt at a time.
    pub(crate) breaker: Breaker,
    /// No retry starts before this time, which the breaker sets.
    pub(crate) backoff_until: Instant,
    /// No attempt at all starts before this time, which the target asked for.
    pub(crate) retry_after: Instant,
    /// The last error. A success clears it.
    pub(crate) problem: String,
    /// See [`crate::progress::FAILED_TEST`].
    pub(crate) failed_test: Option<String>,
    /// The copies that may not be current although they have no slot, by the event's UID.
    pub(crate) remarks: BTreeMap<String, Remark>,
    /// See [`crate::progress::OUTDATED_SEARCH_AFTER`].
    pub(crate) outdated_search_after: Option<String>,
    /// The number of confirmed attempts since the node started.
    pub(crate) confirmed: u64,
    /// The number of failed attempts since the node started.
    pub(crate) failed: u64,
}

impl Queue {
    pub(crate) fn new(subscription: Subscription) -> Self {
        Self {
            repeats: Repeats::new(subscription.id),
            subscription: Arc::new(subscription),
            slots: BTreeMap::new(),
            ready: BTreeSet::new(),
            failed_lately: BTreeSet::new(),
            singled_out: BTreeSet::new(),
            gets_unended: false,
            in_flight: 0,
            dead: 0,
            breaker: Breaker::default(),
            backoff_until: Instant::default(),
            retry_after: Instant::default(),
            problem: String::new(),
            failed_test: None,
            remarks: BTreeMap::new(),
            outdated_search_after: None,
            confirmed: 0,
            failed: 0,
        }
    }

    pub(crate) fn has_outdated_copy(&self, uid: &str) -> bool {
        self.remarks.contains_key(uid)
    }

    /// Replaces an event's delivery. An attempt in flight continues, and the new delivery waits for its result.
    pub(crate) fn put(&mut self, uid: &str, owed: Owed, due: Instant) {
        if owed.attempts == 0 {
            self.forget_failures(uid);
            self.place(uid, owed, due, Lane::Change);
            return;
        }

        if !self.is_singled_out(uid) {
            self.failed_lately.insert(uid.to_owned());
        }
        self.place(uid, owed, due, Lane::Retry);
    }

    /// Lets new changes overtake a delivery that has had no attempt.
    pub(crate) fn defer(&mut self, uid: &str) {
        if let Some(QueuedDelivery { owed, due, lane: Lane::Change, .. }) = self.slots.get(uid) {
            self.place(uid, owed.clone(), *due, Lane::Backlog);
        }
    }

    /// Removes an event's delivery.
    pub(crate) fn remove(&mut self, uid: &str) {
        self.forget_failures(uid);
        self.take(uid);
    }

    fn place(&mut self, uid: &str, owed: Owed, due: Instant, lane: Lane) {
        let in_flight = self.take(uid).and_then(|slot| slot.in_flight);
        if in_flight.is_none() || is(Mutation::Overtake) {
            self.ready.insert((lane, due, uid.to_owned()));
        }

        self.dead += u64::from(owed.dead.is_some());
        self.in_flight += usize::from(in_flight.is_some());
        self.slots.insert(uid.to_owned(), QueuedDelivery { owed, due, lane, in_flight });
    }

    fn take(&mut self, uid: &str) -> Option<QueuedDelivery> {
        let (uid, slot) = self.slots.remove_entry(uid)?;
        self.dead -= u64::from(slot.owed.dead.is_some());
        self.in_flight -= usize::from(slot.in_flight.is_some());
        self.ready.remove(&(slot.lane, slot.due, uid));
        Some(slot)
    }

    fn forget_failures(&mut self, uid: &str) {
        self.failed_lately.remove(uid);
        self.singled_out.remove(uid);
    }

    /// Takes the next due delivery out of `ready`. The caller must launch it, put it back or remove it.
    pub(crate) fn next(&mut self, now: Now) -> Option<(String, Owed)> {
        let startable = self.first_in_lanes().filter(|(start, _)| *start <= now.monotonic);
        // After the changes, a backlog and retries take turns by their due times.
        let (_, first) =
            startable.min_by_key(|(_, (lane, due, _))| (*lane != Lane::Change, *due))?;

        let (_, _, uid) = self.ready.take(&first.clone())?;
        let owed = self.slots.get(&uid)?.owed.clone();
        Some((uid, owed))
    }

    /// Records that an attempt has started.
    pub(crate) fn launch(&mut self, uid: &str, flight: Flight) {
        if let Some(slot) = self.slots.get_mut(uid) {
            slot.in_flight = Some(flight);
            self.in_flight += 1;
        }
    }

    /// Lets the attempt in flight complete a newer version.
    pub(crate) fn cover(&mut self, uid: &str, version: u64) {
        if let Some(flight) = self.slots.get_mut(uid).and_then(|slot| slot.in_flight.as_mut()) {
            flight.covers = version;
        }
    }

    /// Makes the attempts in flight confirm nothing, so that each is repeated when it ends.
    pub(crate) fn abandon_attempts(&mut self) {
        for flight in self.slots.values_mut().filter_map(|slot| slot.in_flight.as_mut()) {
            flight.covers = 0;
            flight.cursor = None;
            flight.holding = None;
        }
    }

    /// Forgets past failures, so that no delivery waits for its next attempt.
    pub(crate) fn retry_now(&mut self, now: Now) {
        self.close_breaker();
        self.failed_lately.append(&mut self.singled_out);
        let waiting: Vec<String> = self.ready.iter().map(|(_, _, uid)| uid.clone()).collect();
        for uid in waiting {
            self.make_due(&uid, now);
        }
    }

    /// Records that the target has taken a delivery. Returns whether that singles out others.
    ///
    /// Those that failed since its last success may have met an outage, so they are retried at once. If they fail again, the
    /// target rejects them.
    pub(crate) fn target_works(&mut self, uid: &str, now: Now) -> bool {
        self.forget_failures(uid);
        if self.breaker.is_open() {
            self.failed_lately.append(&mut self.singled_out);
        }
        self.close_breaker();

        let failed = std::mem::take(&mut self.failed_lately);
        let has_failed = !failed.is_empty();
        for uid in failed {
            self.make_due(&uid, now);
            self.single_out(&uid);
        }
        has_failed
    }

    pub(crate) fn single_out(&mut self, uid: &str) {
        self.failed_lately.remove(uid);
        self.singled_out.insert(uid.to_owned());
    }

    pub(crate) fn is_singled_out(&self, uid: &str) -> bool {
        self.singled_out.contains(uid)
    }

    fn close_breaker(&mut self) {
        self.breaker.succeeded();
        self.backoff_until = Instant::default();
        self.problem.clear();
    }

    fn make_due(&mut self, uid: &str, now: Now) {
        if let Some(QueuedDelivery { owed, due, lane, .. }) = self.slots.get(uid) {
            self.place(uid, owed.clone(), now.monotonic.min(*due), *lane);
        }
    }

    /// Whether a policy's meeting or deadline with this UID prefix is queued.
    pub(crate) fn owes_parts(&self, family: &str) -> bool {
        self.slots.range(family.to_owned()..).next().is_some_and(|(uid, _)| uid.starts_with(family))
    }

    /// When the next attempt can start. `None` if no delivery is ready, or the queue is paused or at its limit.
    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.first_in_lanes().map(|(start, _)| start).min()
    }

    /// The first delivery of each lane that may start another attempt, with the time at which it can.
    fn first_in_lanes(&self) -> impl Iterator<Item = (Instant, &(Lane, Instant, String))> {
        [Lane::Change, Lane::Backlog, Lane::Retry].into_iter().filter_map(|lane| {
            if self.subscription.pause.is_some() || self.in_flight >= self.in_flight_max(lane) {
                return None;
            }
            let mut from_lane = self.ready.range((lane, Instant::default(), String::new())..);
            let first @ (_, due, _) = from_lane.next().filter(|(found, ..)| *found == lane)?;

            let start = self.retry_after.max(*due);
            Some((if lane == Lane::Retry { start.max(self.backoff_until) } else { start }, first))
        })
    }

    fn in_flight_max(&self, lane: Lane) -> usize {
        match lane {
            _ if self.breaker.is_open() => 1,
            Lane::Change => IN_FLIGHT_MAX,
            Lane::Backlog | Lane::Retry => IN_FLIGHT_MAX - IN_FLIGHT_RESERVED,
        }
    }

    /// Whether the subscription has existing events left to queue, and can take more now.
    pub(crate) fn wants_backlog(&self) -> bool {
        let Subscription { backlog, pause, .. } = &*self.subscription;
        let counted = self.slots.len() - self.singled_out.len();
        backlog.is_some() && pause.is_none() && counted < BACKLOG_OWED_MAX
    }
}
