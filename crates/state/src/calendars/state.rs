//! [`State`]: the log and the calendars, as one read-only value.

use fasti_replication::replica::Replica;

use super::CalendarState;
use super::working_copy::WorkingCopy;

/// A node's log, and the calendars that it derives from that log. Rules and queries read both through this value.
///
/// It only borrows them, so pass it by value. Code that changes either one takes the two as separate arguments.
#[derive(Clone, Copy)]
pub struct State<'a> {
    /// The entries of all offices, and the membership that follows from them.
    pub log: &'a Replica,
    /// The events, policies and bookings that the entries produce.
    pub calendars: &'a CalendarState,
}

impl<'a> State<'a> {
    /// Pairs a log with the calendars that were derived from it.
    pub fn new(log: &'a Replica, calendars: &'a CalendarState) -> Self {
        Self { log, calendars }
    }

    /// An event's working copy, including the writes of this step.
    pub fn event(self, uid: &str) -> Option<WorkingCopy> {
        if self.is_projected(uid) {
            self.calendars.projection.working_copy(uid)
        } else {
            self.calendars.build_event(self.log, uid)
        }
    }

    /// Whether [`Self::event`] finds an event. This does not parse a stored one.
    pub fn has_event(self, uid: &str) -> bool {
        if self.is_projected(uid) {
            self.calendars.projection.contains(uid)
        } else {
            self.calendars.build_event(self.log, uid).is_some()
        }
    }

    /// Whether the projection is current for this UID.
    pub(crate) fn is_projected(self, uid: &str) -> bool {
        let Self { log, calendars } = self;
        let is_changed = calendars.documents.is_changed(uid) || calendars.private.is_changed(uid);
        !is_changed && !calendars.awaits_merge(log, uid)
    }
}
