//! Collects what a command reports besides its result: facts for its response, and messages for operators.
//!
//! The facts are dropped unless the command reports them, which the optional fields of [`Notes`](super::Notes) show.

use std::collections::BTreeSet;

use fasti_base::warning::Warning;
use fasti_events::parsed::Event;
use fasti_policy::effects::Named;
use fasti_policy::outcomes::{self, FieldOutcome, OutcomeKind};
use fasti_state::State;
use fasti_state::rules::collisions::warnings::Written;
use fasti_state::rules::removed_guests;

use super::Transaction;

impl Transaction<'_> {
    /// Adds outcomes to the command's answer, and their reasons to `warnings`. With `is_pending`, no change applies yet.
    pub(crate) fn report(
        &mut self,
        mut outcomes: Vec<FieldOutcome>,
        is_pending: bool,
        warnings: &mut Vec<Warning>,
    ) {
        warnings.extend(outcomes::warnings(&outcomes));
        for field in &mut outcomes {
            if is_pending && field.outcome == OutcomeKind::Applied {
                field.outcome = OutcomeKind::Pending;
            }
        }
        if let Some(watch) = &mut self.notes.watch {
            watch.outcomes.append(&mut outcomes);
        }
    }

    /// Tells a command that reports its effects which values a publisher's approval is about.
    pub(crate) fn note_adoption(&mut self, uid: &str, named: &Named) {
        if let Some(watch) = &mut self.notes.watch {
            let state = State::new(self.log, self.calendars);
            watch.before_adoption(state, uid, named);
        }
    }

    /// Adds a warning to a command that reports its effects.
    pub(crate) fn warn(&mut self, warning: Warning) {
        if let Some(watch) = &mut self.notes.watch {
            watch.warnings.push(warning);
        }
    }

    /// Lists changes that a confirmation would add, in case the command is refused for another effect.
    pub(crate) fn note_if_confirmed(&mut self, effects: Vec<Warning>) {
        if let Some(watch) = &mut self.notes.watch {
            watch.if_confirmed.extend(effects);
        }
    }

    /// Has the command report, when it ends, which other events this one collides with.
    pub(crate) fn check_collisions(&mut self, uid: &str, change: Written) {
        let Some(written) = &mut self.notes.written else { return };
        written.insert(uid.to_owned(), change);

        // Later commands of this step must see a policy's meetings as they are now.
        if fasti_policy::candidate_id(uid).is_some() {
            let policy = BTreeSet::from([uid.to_owned()]);
            for uid in self.calendars.approvals().all_predecessors(&policy).union(&policy) {
                self.calendars.required_mut().invalidate(uid);
            }
        }
    }

    /// Has the command report, when it ends, which of the guests that an event has lost are not told.
    pub(crate) fn note_removed_guests(&mut self, uid: &str, before: &Event, after: &Event) {
        if self.notes.written.is_none() {
            return;
        }
        let removed = removed_guests::between(self.calendars, before, after, self.time);
        if !removed.is_empty() {
            self.notes.removed_guests.entry(uid.to_owned()).or_default().extend(removed);
        }
    }

    /// Reports a problem that needs an operator's attention.
    pub fn alarm(&mut self, message: String) {
        self.notes.alarms.push(message);
    }

    /// Adds an audit record that lists these events, if there are any.
    pub(crate) fn audit(&mut self, action: &str, uids: &BTreeSet<String>) {
        if !uids.is_empty() {
            self.notes.audit_records.push(format!("{action}: {}", serde_json::json!(uids)));
        }
    }
}
