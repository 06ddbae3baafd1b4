//! Keeps the events that one step has read, so that its attempts need not parse and derive them again.
//!
//! A new publication is compared with each subscription's row, and then sent to each system, all in one step. The log and the
//! calendars cannot change in between, because each [`Current`] borrows them. The step then leaves its policies in
//! [`RecentPolicies`].

use fasti_model::systems::DeliveryState;
use fasti_state::State;
use fasti_state::caching::is_caching;
use fasti_state::calendars::policy_cache;
use fasti_state::derive::copies::EditedCopies;
use fasti_state::rules::effective;

use crate::current::Current;
use crate::recent::RecentPolicies;

/// A step can change thousands of events. Those beyond this number are read again.
const EVENTS_MAX: usize = 16;

pub(crate) struct StepCache<'a> {
    state: State<'a>,
    events: Vec<Current<'a>>,
    recent: &'a mut RecentPolicies,
    copies: EditedCopies,
}

impl<'a> StepCache<'a> {
    pub(crate) fn new(
        state: State<'a>,
        recent: &'a mut RecentPolicies,
        copies: EditedCopies,
    ) -> Self {
        Self { state, events: Vec::new(), recent, copies }
    }

    /// Reads an event with this finality. Give it back with [`Self::keep`].
    pub(crate) fn read(&mut self, uid: &str, finality: DeliveryState) -> Current<'a> {
        let is_match = |current: &Current<'_>| current.uid == uid && current.finality == finality;
        if let Some(position) = self.events.iter().position(is_match) {
            return self.events.swap_remove(position);
        }

        if let Some(copy) = self.copies.take(self.state, uid) {
            return Current::of_copy(self.state, copy, finality);
        }

        self.release_record(uid);
        self.recent.read(self.state, uid, finality)
    }

    /// A policy shares its record with its meeting and deadlines. If one of them has it here, this makes it available for `uid`.
    fn release_record(&mut self, uid: &str) {
        let policy = effective::source(self.state.calendars, uid);
        if let Some(holder) = self.events.iter().position(|current| current.source == policy)
            && policy_cache::accepts(self.state.calendars, &policy)
        {
            self.recent.keep(self.events.swap_remove(holder));
        }
    }

    /// Keeps an event for any subscription.
    pub(crate) fn keep(&mut self, mut current: Current<'a>) {
        // A recall applies to one subscription only.
        current.is_recalled = false;

        if self.events.len() < EVENTS_MAX && is_caching() {
            self.events.push(current);
        } else {
            self.recent.keep(current);
        }
    }

    /// Leaves the step's policies for later steps.
    pub(crate) fn finish(self) {
        for current in self.events {
            self.recent.keep(current);
        }
    }
}
