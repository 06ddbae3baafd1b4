//! Decides how final an event is: whether an entry that this node lacks can still be concurrent with its last change.
//!
//! An event with bookings takes their state: it is displaced if one is, tentative while one is, and otherwise settled. Any other
//! event is settled once all offices hold its last entry.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::LogId;
use fasti_booking::BookingState;
use fasti_model::systems::DeliveryState;
use fasti_query::views;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::known::others;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::rules::effective;

/// The facts that decide the finality of a set of events.
pub(crate) struct Finality {
    /// The states of each event's bookings, by UID.
    bookings: BTreeMap<String, BTreeSet<BookingState>>,
    /// The events' last entries that all offices hold.
    held: BTreeSet<Index>,
    /// Whether no other office can write.
    is_alone: bool,
}

impl Finality {
    /// For events that have just changed, so that no other office holds their last entry yet.
    pub(crate) fn of_new(state: State<'_>, uids: &BTreeSet<String>) -> Self {
        let states = views::bookings::states(state, uids.iter());
        let bookings = states.into_iter().map(|(uid, states)| (uid.to_owned(), states)).collect();
        let is_alone = others(state.log).next().is_none();
        Self { bookings, held: BTreeSet::new(), is_alone }
    }

    /// For any events. `before` has the sequence number up to which all offices held each log earlier, which stays true.
    /// Takes O(entries) for each office.
    pub(crate) fn of_all(
        state: State<'_>,
        gossip: &Gossip,
        before: &BTreeMap<LogId, u64>,
        uids: &BTreeSet<String>,
    ) -> Self {
        let log = state.log;
        let entries: BTreeSet<Index> = uids.iter().filter_map(|uid| last(state, uid)).collect();

        let was_held = |at: Index| {
            let Some((id, seq)) = position(log, at) else { return false };
            before.get(&id).is_some_and(|held_up_to| *held_up_to >= seq)
        };
        // An entry's author can announce that all offices hold it.
        let graph = log.graph();
        let settlements = gossip.settlements(log);
        let is_announced = |at: Index| {
            settlements.get(&graph.author(at)).is_some_and(|entry| graph.is_ancestor(at, &[*entry]))
        };

        let (mut held, open): (BTreeSet<_>, BTreeSet<_>) =
            entries.into_iter().partition(|at| was_held(*at) || is_announced(*at));
        held.extend(gossip.held_by_all(log, open));
        Self { held, ..Self::of_new(state, uids) }
    }

    /// The logs that all offices now hold further than `before` says, with the new sequence number.
    pub(crate) fn advanced_logs(
        &self,
        log: &Replica,
        before: &BTreeMap<LogId, u64>,
    ) -> BTreeMap<LogId, u64> {
        let mut advanced = BTreeMap::new();
        for (id, seq) in self.held.iter().filter_map(|at| position(log, *at)) {
            let furthest = advanced.entry(id).or_insert(seq);
            *furthest = seq.max(*furthest);
        }
        advanced.retain(|id, seq| before.get(id).is_none_or(|earlier| earlier < seq));
        advanced
    }

    /// Whether an event has bookings.
    pub(crate) fn is_booked(&self, uid: &str) -> bool {
        self.bookings.contains_key(uid)
    }

    /// The state of an event, unless it is canceled.
    pub(crate) fn of(&self, state: State<'_>, uid: &str) -> DeliveryState {
        // Its stored edits have not been merged yet.
        if state.calendars.awaits_merge(state.log, uid) {
            return DeliveryState::Tentative;
        }

        match self.bookings.get(uid) {
            Some(states) if states.contains(&BookingState::Displaced) => DeliveryState::Displaced,
            Some(states) if states.contains(&BookingState::Tentative) => DeliveryState::Tentative,
            Some(_) => DeliveryState::Settled,
            None if self.is_held_by_all(state, uid) => DeliveryState::Settled,
            None => DeliveryState::Tentative,
        }
    }

    fn is_held_by_all(&self, state: State<'_>, uid: &str) -> bool {
        self.is_alone || last(state, uid).is_some_and(|at| self.held.contains(&at))
    }
}

/// Whether one of an event's bookings is neither granted nor refused.
pub(crate) fn awaits_booking(state: State<'_>, uid: &str) -> bool {
    let uid = uid.to_owned();
    let states = views::bookings::states(state, std::iter::once(&uid));
    states.values().any(|states| states.contains(&BookingState::Tentative))
}

/// The last entry that changed an event, or decided on it.
pub(crate) fn last(state: State<'_>, uid: &str) -> Option<Index> {
    // A policy's meeting or deadline has no entries of its own.
    let source = effective::source(state.calendars, uid);
    let last_edit = state.calendars.documents().latest(state.log.graph(), &source).pop();
    let last_decision = state.calendars.approvals().last(&source);
    last_edit.max(last_decision)
}

/// An entry's log and sequence number. `None` from a fork on, where several entries share a number.
fn position(log: &Replica, at: Index) -> Option<(LogId, u64)> {
    let node = log.graph().node(at);
    let id = log.graph().log_of(&node);
    let is_unique = log.graph().first_fork(&id).is_none_or(|fork| node.seq < fork);
    is_unique.then_some((id, node.seq))
}
