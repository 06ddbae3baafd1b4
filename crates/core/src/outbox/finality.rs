//! How final events are: whether anything that is not known here can still stand beside what was said last.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::LogId;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::known::others;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use crate::model::BookingState;
use crate::model::systems::DeliveryState;
use crate::query::views;
use crate::state::CalendarState;
use crate::state::rules::effective;

/// What was found of some events.
pub(super) struct Finality {
    bookings: BTreeMap<String, BTreeSet<BookingState>>,
    /// Entries that changed an event last and that all offices hold.
    held: BTreeSet<Index>,
    /// There is nobody else who writes.
    alone: bool,
}

impl Finality {
    /// Of events that were changed just now: what changed them is not known to others yet.
    pub(super) fn of_new(
        log: &Replica,
        calendars: &CalendarState,
        uids: &BTreeSet<String>,
    ) -> Self {
        let states = views::bookings::states(calendars, uids.iter());
        let bookings = states.into_iter().map(|(uid, it)| (uid.to_owned(), it)).collect();
        let alone = others(log).next().is_none();
        Self { bookings, held: BTreeSet::new(), alone }
    }

    /// Of any events; what was held by all once, as far as these say, still is. O(entries) for each office.
    pub(super) fn of_all(
        log: &Replica,
        calendars: &CalendarState,
        gossip: &Gossip,
        before: &BTreeMap<LogId, u64>,
        uids: &BTreeSet<String>,
    ) -> Self {
        let entries: BTreeSet<Index> =
            uids.iter().filter_map(|uid| last(log, calendars, uid)).collect();
        let was_held = |at: &Index| {
            place(log, *at).is_some_and(|(log, seq)| before.get(&log).is_some_and(|it| *it >= seq))
        };
        let (graph, settlements) = (log.graph(), gossip.settlements(log));
        let is_announced = |at: Index| {
            settlements.get(&graph.author(at)).is_some_and(|entry| graph.is_ancestor(at, &[*entry]))
        };
        let (mut held, open): (BTreeSet<_>, BTreeSet<_>) =
            entries.into_iter().partition(|at| was_held(at) || is_announced(*at));
        held.extend(gossip.held_by_all(log, open));
        Self { held, ..Self::of_new(log, calendars, uids) }
    }

    /// How far logs are held by all, where that is more than before.
    pub(super) fn news(
        &self,
        log: &Replica,
        before: &BTreeMap<LogId, u64>,
    ) -> BTreeMap<LogId, u64> {
        let mut news = BTreeMap::new();
        for (log, seq) in self.held.iter().filter_map(|at| place(log, *at)) {
            let furthest = news.entry(log).or_insert(seq);
            *furthest = seq.max(*furthest);
        }
        news.retain(|log, seq| before.get(log).is_none_or(|it| it < seq));
        news
    }

    /// Whether it has bookings.
    pub(super) fn is_booked(&self, uid: &str) -> bool {
        self.bookings.contains_key(uid)
    }

    /// An event that is not cancelled.
    pub(super) fn of(&self, log: &Replica, calendars: &CalendarState, uid: &str) -> DeliveryState {
        // What it comes to has yet to be found.
        if calendars.awaits_merge(log, uid) {
            return DeliveryState::Tentative;
        }
        let settled = match self.bookings.get(uid) {
            Some(states) if states.contains(&BookingState::Displaced) => {
                return DeliveryState::Displaced;
            }
            Some(states) => !states.contains(&BookingState::Tentative),
            None => {
                self.alone || last(log, calendars, uid).is_some_and(|at| self.held.contains(&at))
            }
        };
        if settled { DeliveryState::Settled } else { DeliveryState::Tentative }
    }
}

/// Whether a booking of it is neither granted nor refused.
pub(super) fn awaits_booking(calendars: &CalendarState, uid: &str) -> bool {
    let uid = uid.to_owned();
    let states = views::bookings::states(calendars, std::iter::once(&uid));
    states.values().any(|it| it.contains(&BookingState::Tentative))
}

/// The last entry that changed an event, or decided on it.
pub(super) fn last(log: &Replica, calendars: &CalendarState, uid: &str) -> Option<Index> {
    let uid = &effective::source(calendars, uid);
    calendars.documents().latest(log.graph(), uid).pop().max(calendars.approvals().last(uid))
}

/// Where an entry stands in its log, if nothing else stands there: where a log forks, its histories have one beginning.
fn place(log: &Replica, at: Index) -> Option<(LogId, u64)> {
    let node = log.graph().node(at);
    let id = log.graph().log_of(&node);
    let is_one = log.graph().first_fork(&id).is_none_or(|fork| node.seq < fork);
    is_one.then_some((id, node.seq))
}
