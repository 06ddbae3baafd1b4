//! [`State`]: the log and the calendars, as one read-only value.

use fasti_replication::replica::Replica;

use super::CalendarState;
use super::working_copy::WorkingCopy;

/// A node's log, and the calendars that it derives from that log. Rules and queries read both through this value.
///
/// It only borrows them, so pass it by value. Code that changes either one takes the two as separate arguments.
#[derive(Clone, Copy)]
pub(crate) struct State<'a> {
    pub(crate) log: &'a Replica,
    pub(crate) calendars: &'a CalendarState,
}

impl<'a> State<'a> {
    pub(crate) fn new(log: &'a Replica, calendars: &'a CalendarState) -> Self {
        Self { log, calendars }
    }

    /// An event's working copy, including the writes of this step.
    pub(crate) fn event(self, uid: &str) -> Option<WorkingCopy> {
        let Self { log, calendars } = self;
        let is_changed = calendars.documents.is_changed(uid) || calendars.private.is_changed(uid);
        if is_changed || calendars.awaits_merge(log, uid) {
            calendars.build_event(log, uid)
        } else {
            calendars.projection.working_copy(uid)
        }
    }
}
