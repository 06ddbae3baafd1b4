//! Warns when a calendar delivery is retried after a restart.
//!
//! A write that timed out may still take effect. The connector remembers such writes only in memory, so a restart, or an edit
//! of the subscription, forgets them. The late write could then be imported as a user's edit.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use fasti_model::systems::Attempt;
use jiff::Timestamp;

/// Further events get no warning.
const EVENTS_MAX: usize = 1000;

pub(crate) struct RestartWarnings {
    /// When the connector was created, in Unix milliseconds.
    started: i64,
    /// The UIDs of older deliveries that were attempted since then.
    seen: Mutex<BTreeSet<String>>,
}

impl RestartWarnings {
    pub(crate) fn new() -> Self {
        Self { started: Timestamp::now().as_millisecond(), seen: Mutex::default() }
    }

    /// Warns once for each event. `risk` ends the message.
    pub(crate) fn warn(&self, Attempt { subscription, delivery, .. }: &Attempt, risk: &str) {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        if delivery.made >= self.started || seen.len() >= EVENTS_MAX {
            return;
        }

        let is_first_since_start = seen.insert(delivery.uid.clone());
        if is_first_since_start && delivery.attempt > 1 {
            let system = &subscription.name;
            let event = &delivery.uid;
            tracing::warn!(system, event, "a delivery failed before a restart or edit, so {risk}");
        }
    }
}
