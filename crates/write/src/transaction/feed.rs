//! Tells this node's clients about an event, although the log has no new entry for it.
//!
//! The change feed numbers each change of an event. Streams and subscriptions follow only the changes that name a log entry.
//! Calendar apps sync through the projection. It has a change number for each event, and the highest number for each calendar:
//! its *sync token*. An app's sync lists the events that changed after the app's token.
//!
//! | Method | Streams and subscriptions | Calendar apps |
//! |---|---|---|
//! | `resend` | Get the event again | Fetch the event again |
//! | `list_again` | Get nothing | Fetch the event again |
//! | `list_as_deleted` | Get nothing | Delete the event at one place |
//! | `set_personal` | Get nothing | See a new sync token. The event's number changes only for the one user. |

use fasti_events::personal::Personal;
use fasti_events::place::Place;
use fasti_state::rules::meetings;

use super::Transaction;

impl Transaction<'_> {
    /// Announces an event again, to a calendar that kept a change which it must not show.
    pub fn resend(&mut self, uid: &str) {
        let last_entry = self.log.graph().len().saturating_sub(1);
        self.calendars.changes_mut().add(last_entry, vec![uid.to_owned()]);
        self.calendars.projection_mut().relist_after_step(uid);
    }

    /// Lists an unchanged event in apps' next sync.
    pub(crate) fn list_again(&mut self, uid: &str) {
        let number = self.add_change_for_apps(uid);
        self.calendars.projection_mut().relist(uid, number);
    }

    /// Lists an upload that was not stored as deleted in apps' next sync.
    pub(crate) fn list_as_deleted(&mut self, uid: &str, place: &Place) {
        let number = self.add_change_for_apps(uid);
        self.calendars.projection_mut().note_departure(uid, place, number);
    }

    /// Stores the actor's own values for an event, such as reminders.
    pub(crate) fn set_personal(&mut self, uid: &str, personal: &Personal) {
        let Some(user) = meetings::user(self.log, &self.actor) else { return };
        let number = self.add_change_for_apps(uid);
        self.calendars.people_mut().set_personal(uid, &user, personal, number);
        self.calendars.projection_mut().advance_sync_token(uid, number);
    }

    /// Adds a change that names no entry, so that it reaches neither streams nor subscriptions. Returns its number.
    fn add_change_for_apps(&mut self, uid: &str) -> u64 {
        self.calendars.changes_mut().store_without_entry(vec![uid.to_owned()])
    }
}
