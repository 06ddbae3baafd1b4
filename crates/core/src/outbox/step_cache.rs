//! Keeps the events that one step has read, so that its attempts need not parse and derive them again.
//!
//! A new publication is compared with each subscription's row, and then sent to each system, all in one step. The log and the
//! calendars cannot change in between, because each [`Current`] borrows them.

use super::current::Current;
use crate::model::systems::DeliveryState;
use crate::state::caching::is_caching;

/// A step can change thousands of events. Those beyond this number are read again.
const EVENTS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct StepCache<'a> {
    events: Vec<Current<'a>>,
}

impl<'a> StepCache<'a> {
    /// Keeps an event for any subscription, if there is room.
    pub(super) fn keep(&mut self, mut current: Current<'a>) {
        // A recall applies to one subscription only.
        current.is_recalled = false;
        if self.events.len() < EVENTS_MAX && is_caching() {
            self.events.push(current);
        }
    }

    /// Removes and returns an event, if it was read with this finality.
    pub(super) fn take(&mut self, uid: &str, finality: DeliveryState) -> Option<Current<'a>> {
        let is_match = |current: &Current<'_>| current.uid == uid && current.finality == finality;
        let position = self.events.iter().position(is_match)?;
        Some(self.events.swap_remove(position))
    }
}
