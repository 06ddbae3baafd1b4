//! Collects the facts that only the connector knows about a remote item.
//!
//! The core gets them as an [`Observation`] with each import, and decides what the item may change. For example, deleting an
//! original cancels its event, and deleting a copy may not. A delivery uses the same facts to ask whether it may write.

use fasti_model::command::{Invitees, Observation, Provenance};
use fasti_model::systems::SubscriptionId;
use fasti_outbound::digest::hashed;
use fasti_outbound::error::DeliveryError;

use super::{Mirror, SyncRecord};
use crate::remote::event_in;

impl Mirror {
    /// The facts about the calendar.
    pub(super) fn observe_calendar(&self) -> Observation {
        let mut observed = Observation::default();
        observed.address = self.remote.address().map(str::to_owned);
        observed.scheduling = self.remote.scheduling();
        observed
    }

    /// The facts about the calendar, and about the item that the record describes.
    pub(super) fn observe(&self, record: &SyncRecord, uid: &str) -> Observation {
        let mut observed = self.observe_calendar();
        // The UID keeps the hash from linking one owner's private meetings.
        observed.calendar = Some(hashed(&format!("{} {uid}", record.calendar)));
        observed.provenance = record.origin;
        observed.last_writer.clone_from(&record.writer);
        // The first check spares most events the parsing.
        if record.text.contains("ORGANIZER")
            && let Ok(event) = event_in(&record.text)
        {
            observed.has_organizer = event.contains_key("replyTo");
            observed.invitees = Invitees::of(&event);
        }
        observed
    }

    /// Whether another subscription's calendar has an item with this UID that is not Fasti's copy.
    pub(super) fn has_rival(&self, id: SubscriptionId, uid: &str) -> Result<bool, DeliveryError> {
        for other in fasti_outbox::subscriptions(&*self.disk)? {
            if other.id == id {
                continue;
            }
            let Some(agreed) = fasti_outbox::agreed(&*self.disk, other.id, uid)? else { continue };
            let Some(record) = SyncRecord::decode(&agreed.receipt) else { continue };

            // A held deletion has not been accepted, so its item still counts.
            let exists = record.etag.is_some() || record.is_held();
            if exists && record.origin != Some(Provenance::Copy) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
