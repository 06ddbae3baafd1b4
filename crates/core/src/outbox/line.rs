//! One subscription's queue of deliveries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::mutation::{Mutation, is};
use fasti_base::time::{Instant, Now};
use fasti_replication::log::graph::Index;

use super::row::Holding;
use crate::model::systems::owed::Breaker;
use crate::model::systems::{DeliveryState, Owed, Subscription};

/// Attempts of a line that are under way at once: enough to keep a fast receiver busy while the disk syncs, and few
/// enough for a slow one.
const FLYING_MAX: usize = 32;
/// So many events of a backlog are owed at a time; the rest stays where it is, which needs no memory.
const BACKLOG_OWED_MAX: usize = 1000;

/// What is owed to a system of an event.
#[derive(Clone)]
pub(super) struct Slot {
    pub(super) owed: Owed,
    /// When it is to be tried, unless it is dead.
    pub(super) due: Instant,
    pub(super) flying: Option<Flight>,
}

/// A state that is on its way.
#[derive(Clone)]
pub(super) struct Flight {
    pub(super) number: u64,
    pub(super) version: u64,
    /// The newest version that needs no delivery once this one is confirmed.
    pub(super) covers: u64,
    pub(super) kind: String,
    pub(super) state: DeliveryState,
    /// Where a confirmation moves the event's cursor.
    pub(super) cursor: Option<Index>,
    /// Whether a `policy_end` is due once this start is confirmed.
    pub(super) end_follows: bool,
    /// `None` for events without versions.
    pub(super) holding: Option<Holding>,
}

/// A subscription with what is owed to it.
#[derive(Clone)]
pub(super) struct Line {
    pub(super) subscription: Arc<Subscription>,
    pub(super) slots: BTreeMap<String, Slot>,
    /// Those that are neither on their way nor dead, by when they are due.
    pub(super) ready: BTreeSet<(Instant, String)>,
    pub(super) flying: usize,
    pub(super) dead: u64,
    pub(super) breaker: Breaker,
    /// Nothing is tried before.
    pub(super) rests_until: Instant,
    /// What went wrong last, until something goes well.
    pub(super) problem: String,
    /// See [`super::progress::FAILED_TEST`].
    pub(super) failed_test: Option<String>,
    /// Since the node started: attempts that were confirmed, and that failed.
    pub(super) confirmed: u64,
    pub(super) failed: u64,
}

impl Line {
    pub(super) fn new(subscription: Subscription) -> Self {
        Self {
            subscription: Arc::new(subscription),
            slots: BTreeMap::new(),
            ready: BTreeSet::new(),
            flying: 0,
            dead: 0,
            breaker: Breaker::default(),
            rests_until: Instant::default(),
            problem: String::new(),
            failed_test: None,
            confirmed: 0,
            failed: 0,
        }
    }

    /// Keeps what is owed of an event, in place of what was.
    pub(super) fn put(&mut self, uid: &str, owed: Owed, due: Instant) {
        let flying = self.take(uid).and_then(|it| it.flying);
        match (owed.dead, &flying) {
            (Some(_), _) => self.dead += 1,
            (None, None) => drop(self.ready.insert((due, uid.to_owned()))),
            (None, Some(_)) if is(Mutation::Overtake) => {
                self.ready.insert((due, uid.to_owned()));
            }
            (None, Some(_)) => {}
        }
        self.flying += usize::from(flying.is_some());
        self.slots.insert(uid.to_owned(), Slot { owed, due, flying });
    }

    pub(super) fn take(&mut self, uid: &str) -> Option<Slot> {
        let (uid, slot) = self.slots.remove_entry(uid)?;
        self.dead -= u64::from(slot.owed.dead.is_some());
        self.flying -= usize::from(slot.flying.is_some());
        self.ready.remove(&(slot.due, uid));
        Some(slot)
    }

    /// What is to be tried next.
    pub(super) fn next(&mut self, now: Now) -> Option<(String, Owed)> {
        self.next_due().filter(|due| *due <= now.monotonic)?;
        let (_, uid) = self.ready.pop_first()?;
        let owed = self.slots.get(&uid)?.owed.clone();
        Some((uid, owed))
    }

    /// An event's state is on its way.
    pub(super) fn launch(&mut self, uid: &str, flight: Flight) {
        if let Some(slot) = self.slots.get_mut(uid) {
            slot.flying = Some(flight);
            self.flying += 1;
        }
    }

    /// Lets the attempt in flight complete a newer version.
    pub(super) fn cover(&mut self, uid: &str, version: u64) {
        if let Some(flight) = self.slots.get_mut(uid).and_then(|slot| slot.flying.as_mut()) {
            flight.covers = version;
        }
    }

    /// Makes the attempts in flight confirm nothing, so that each is repeated when it ends.
    pub(super) fn abandon_attempts(&mut self) {
        for flight in self.slots.values_mut().filter_map(|slot| slot.flying.as_mut()) {
            flight.covers = 0;
            flight.cursor = None;
            flight.holding = None;
        }
    }

    /// Forgets past failures, so that no delivery waits for its next attempt.
    pub(super) fn retry_now(&mut self, now: Now) {
        self.breaker.succeeded();
        self.rests_until = Instant::default();
        self.problem.clear();
        for (due, uid) in self.ready.clone() {
            self.put(&uid, self.slots[&uid].owed.clone(), due.min(now.monotonic));
        }
    }

    /// Whether a meeting or deadline with this UID prefix is pending or dead.
    pub(super) fn owes_parts(&self, family: &str) -> bool {
        self.slots.range(family.to_owned()..).next().is_some_and(|(uid, _)| uid.starts_with(family))
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        let most = if self.breaker.is_open() { 1 } else { FLYING_MAX };
        let idle = self.subscription.pause.is_none() && self.flying < most;
        self.ready.first().filter(|_| idle).map(|it| it.0.max(self.rests_until))
    }

    pub(super) fn wants_backlog(&self) -> bool {
        let Subscription { backlog, pause, .. } = &*self.subscription;
        backlog.is_some() && pause.is_none() && self.slots.len() < BACKLOG_OWED_MAX
    }
}
