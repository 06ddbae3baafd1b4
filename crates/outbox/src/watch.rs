//! Remembers the events that were queued before they were final, and when to check them again.
//!
//! For example, an edit in Denver is delivered at once as tentative, and again as settled when Boston acknowledges it. No
//! entry announces that acknowledgment, so nothing else would cause the second delivery.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Disk, DiskError, Pages, Table, key_text};
use fasti_base::ids::LogId;
use fasti_base::time::{Instant, MILLISECOND, Now};
use fasti_model::systems::DeliveryState;
use fasti_state::State;

use crate::current::Current;
use crate::finality::Finality;
use crate::{StepContext, rows};

/// The minimum time between two checks of the watched events. A check costs a walk over the entries.
const WATCH_PAUSE: u64 = 200 * MILLISECOND;

#[derive(Clone)]
pub(crate) struct Watch {
    /// The events that were queued as tentative or displaced, with that state.
    states: BTreeMap<String, DeliveryState>,
    /// For each log, the highest sequence number that all offices have held. Gossip keeps only their latest
    /// acknowledgments, which may show less.
    held: BTreeMap<LogId, u64>,
    /// When the watched events are checked next.
    due: Option<Instant>,
    /// The earliest time for that check.
    not_before: Instant,
}

impl Watch {
    pub(crate) fn load(disk: &dyn Disk, now: Now) -> Result<Self, DiskError> {
        Ok(Self {
            states: rows::all(disk, Table::Watched, |uid| Some(key_text(uid)))?,
            held: rows::all(disk, Table::Held, |log| postcard::from_bytes_exact(log).ok())?,
            due: Some(now.monotonic),
            not_before: now.monotonic,
        })
    }

    pub(crate) fn contains(&self, uid: &str) -> bool {
        self.states.contains_key(uid)
    }

    pub(crate) fn due(&self) -> Option<Instant> {
        self.due
    }

    pub(crate) fn schedule_check(&mut self, now: Now) {
        if !self.states.is_empty() {
            self.due.get_or_insert(now.monotonic.max(self.not_before));
        }
    }

    /// The present finality of each watched event. Empty unless a check is due.
    pub(crate) fn check(
        &mut self,
        pages: &mut Pages,
        cx: StepContext<'_>,
    ) -> BTreeMap<String, DeliveryState> {
        if self.due.is_none_or(|due| due > cx.now.monotonic) {
            return BTreeMap::new();
        }
        self.due = None;
        self.not_before = cx.now.monotonic.after(WATCH_PAUSE);

        let watched = self.states.keys().cloned().collect();
        self.assess(pages, cx, &watched)
    }

    /// How final an event was when it was last marked.
    pub(crate) fn finality(&self, uid: &str) -> DeliveryState {
        self.states.get(uid).copied().unwrap_or(DeliveryState::Settled)
    }

    /// An event's current state, with the finality that it had when it was last marked.
    pub(crate) fn current<'a>(&self, state: State<'a>, uid: &str) -> Current<'a> {
        Current::of(state, uid, self.finality(uid))
    }

    /// Updates the watch on an event. It begins only if a subscription wants the event, and ends once the event is final.
    pub(crate) fn update(
        &mut self,
        pages: &mut Pages,
        uid: &str,
        state: DeliveryState,
        is_wanted: bool,
    ) {
        let is_final = matches!(state, DeliveryState::Settled | DeliveryState::Cancelled);
        let before = self.states.get(uid).copied();
        let is_relevant = is_wanted || before.is_some();

        if is_final && before.is_some() {
            self.states.remove(uid);
            pages.remove(Table::Watched, uid.as_bytes());
        } else if !is_final && is_relevant && before != Some(state) {
            self.states.insert(uid.to_owned(), state);
            pages.put_as(Table::Watched, uid.as_bytes(), &state);
        }
    }

    /// Finds how final events are, and remembers which entries all offices hold.
    pub(crate) fn assess(
        &mut self,
        pages: &mut Pages,
        cx: StepContext<'_>,
        uids: &BTreeSet<String>,
    ) -> BTreeMap<String, DeliveryState> {
        if uids.is_empty() {
            return BTreeMap::new();
        }
        let finality = Finality::of_all(cx.state, cx.gossip, &self.held, uids);
        for (id, seq) in finality.advanced_logs(cx.state.log, &self.held) {
            self.held.insert(id, seq);
            pages.put_as(Table::Held, &postcard::to_vec(&id).unwrap_or_default(), &seq);
        }
        uids.iter().map(|uid| (uid.clone(), finality.of(cx.state, uid))).collect()
    }

    /// Reads events that only one subscription is about to get. A watched event keeps the finality that the other
    /// subscriptions got, until all of them are sent the new one.
    pub(crate) fn with_announced_finality<'a>(
        &mut self,
        pages: &mut Pages,
        cx: StepContext<'a>,
        uids: &BTreeSet<String>,
    ) -> impl Iterator<Item = Current<'a>> + use<'a> {
        let mut states = self.assess(pages, cx, uids);
        for uid in uids {
            if let Some(announced) = self.states.get(uid) {
                states.insert(uid.clone(), *announced);
            }
        }
        states.into_iter().map(move |(uid, finality)| Current::of(cx.state, &uid, finality))
    }
}
