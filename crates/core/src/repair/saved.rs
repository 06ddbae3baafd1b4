//! Decides whether an erasure or a legal hold covers the data that a repair saved in files.

use fasti_base::names::Names;
use fasti_events::parsed::Event;
use fasti_events::people::Search;
use fasti_replication::bodies::retention::Kept;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::{history, holds};
use serde_json::Value;

use crate::Core;

impl Core {
    /// Whether any legal hold is in force.
    pub fn has_holds(&self) -> bool {
        !holds::rules(State::new(&self.log, &self.calendars)).holds.is_empty()
    }

    /// Whether a saved version, in JSCalendar, has content that was erased since the log had this many `entries`.
    pub fn has_erased(&self, saved: &Value, entries: u64) -> bool {
        let state = State::new(&self.log, &self.calendars);
        let uid = saved["uid"].as_str().unwrap_or_default();
        let is_later = |at: Index| u64::from(at) >= entries;

        let is_erased = history::erasures(state, uid).into_iter().any(is_later);
        let mut requests = self.calendars.retention().person_requests();
        let names_erased_person = requests.any(|(at, hashed)| {
            is_later(at)
                && self.log.is_accepted(at)
                && Search::new(&Names::from_hashes(hashed), saved).mentions(saved)
        });

        let is_covered = is_erased || names_erased_person || history::has_expired(state, uid);
        is_covered && !is_held(state, uid, saved)
    }
}

/// The saved version may be the only record of the event's calendar.
fn is_held(state: State<'_>, uid: &str, saved: &Value) -> bool {
    let rules = holds::rules(state);
    let event = Event::new(saved.as_object().cloned().unwrap_or_default());
    rules.holds.contains_key(&Kept::Calendar(event.calendar().to_owned()))
        || !holds::on_event(state, &rules, uid).is_empty()
}
