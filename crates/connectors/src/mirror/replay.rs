//! Lets a replay repair a write that was confirmed but not stored. The event's sync record then shows nothing to write, so the
//! remote item needs a closer look.

use fasti_model::command::{CopyOwner, Provenance};
use fasti_model::systems::Attempt;
use fasti_outbound::error::DeliveryError;

use super::record::cancelled;
use super::{Mirror, SyncRecord};
use crate::remote::{Resource, is_same};

impl Mirror {
    /// The item to write over, if the attempt repeats a confirmed delivery and the calendar lacks its text.
    pub(super) async fn outdated_at_replay(
        &self,
        attempt: &Attempt,
        last: &SyncRecord,
        text: &str,
    ) -> Result<Option<SyncRecord>, DeliveryError> {
        let Attempt { subscription, delivery, .. } = attempt;
        let confirmed = fasti_outbox::confirmed(&*self.disk, subscription.id, &delivery.uid)?;
        if confirmed.is_none_or(|confirmed| confirmed.state != delivery.state) {
            return Ok(None);
        }

        // The item exists. It needs a write only if the server stored something other than the text that was sent.
        if last.etag.is_some() {
            let stored = Resource::new(String::new(), last.text.clone());
            let differs =
                last.sent.is_some() && self.remote.differs(text, Some(&stored)) == Ok(true);
            return Ok(differs.then(|| last.clone()));
        }

        // The item should be gone. Only Fasti's own, unedited copy is deleted again.
        if last.origin != Some(Provenance::Copy) || last.owner != CopyOwner::Shared {
            return Ok(None);
        }
        let Some((_, fetched)) = self.remote.fetch(std::slice::from_ref(&last.href)).await?.pop()
        else {
            return Ok(None);
        };
        let Some(found) = fetched? else { return Ok(None) };
        let is_unedited = is_same(&cancelled(&found.text), &last.text);
        Ok(is_unedited.then(|| SyncRecord {
            etag: Some(found.etag),
            text: found.text,
            ..last.clone()
        }))
    }
}
