//! Removes erased events' text from the sync state of remote calendars.
//!
//! The rest of the state stays, so that an item that remains in the calendar is not imported again.

use serde_json::json;

use super::Outbox;
use super::keys::key;
use super::rows::Row;
use crate::base::disk::Table;
use crate::base::error::Object;
use crate::model::systems::Agreed;
use crate::replication::replica::Replica;
use crate::state::CalendarState;
use crate::state::rules::history;

/// See [`Agreed::receipt`].
const TEXT: &str = "text";

impl Outbox {
    /// Checks the events whose delivery or import ended in this step. Returns whether any text was removed.
    pub(crate) fn forget_erased(&mut self, log: &Replica, calendars: &CalendarState) -> bool {
        // The last row about an event wins, and one that is yet to be saved is newer than the stored one.
        let stored = self.writes.iter().filter_map(|row| match row {
            Row::Owed(id, uid, None) => Some((*id, uid, None)),
            _ => None,
        });
        let unsaved = self.writes.iter().filter_map(|row| match row {
            Row::Agreed(id, uid, agreed) => Some((*id, uid, Some(agreed))),
            _ => None,
        });
        let mut redacted = Vec::new();
        for (id, uid, unsaved) in stored.chain(unsaved) {
            // A cancellation that is still queued needs the text.
            let is_idle = self.lines.get(&id).is_some_and(|line| {
                line.subscription.target.is_calendar() && !line.slots.contains_key(uid)
            });
            if is_idle
                && (history::was_erased(log, calendars, uid)
                    || history::has_expired(log, calendars, uid))
                && calendars.event(log, uid).is_none()
            {
                let agreed =
                    unsaved.cloned().or_else(|| self.pages.read_as(Table::Agreed, &key(id, uid)));
                redacted.extend(
                    agreed.and_then(without_text).map(|row| Row::Agreed(id, uid.clone(), row)),
                );
            }
        }
        let has_removed = !redacted.is_empty();
        self.writes.extend(redacted);
        has_removed
    }
}

/// `None` if there is no text.
fn without_text(agreed: Agreed) -> Option<Agreed> {
    let mut receipt: Object = serde_json::from_slice(&agreed.receipt).ok()?;
    receipt.insert(TEXT.into(), json!("")).filter(|text| *text != "")?;
    Some(Agreed { receipt: serde_json::to_vec(&receipt).ok()?, ..agreed })
}
