//! Hands the events that a step has just built to its deliveries, which would otherwise parse their stored rows.

use std::collections::BTreeMap;

use fasti_policy::parts;

use super::affected::Edited;
use crate::calendars::working_copy::WorkingCopy;
use crate::{CalendarState, State};

/// The working copies of a step's edited events, by UID. Use them only in that step.
#[derive(Default)]
pub struct EditedCopies(BTreeMap<String, WorkingCopy>);

impl EditedCopies {
    /// The copies share their content with `edited`. Policies and their parts are left out, because those are read
    /// with a record.
    pub(super) fn of(calendars: &CalendarState, edited: &[Edited]) -> Self {
        let mut copies = BTreeMap::new();
        for Edited { uid, versions, .. } in edited {
            if let Some((copy, _)) = versions
                && !calendars.needs_receipts(uid)
                && !parts::is_part(uid)
            {
                copies.insert(uid.clone(), copy.clone());
            }
        }
        Self(copies)
    }

    /// Takes out an event's copy. `None` if there is none, or if the event has changed again since it was stored.
    pub fn take(&mut self, state: State<'_>, uid: &str) -> Option<WorkingCopy> {
        let copy = self.0.remove(uid)?;
        let is_current = state.is_projected(uid);
        is_current.then_some(copy)
    }
}
