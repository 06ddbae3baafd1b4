//! Lets a replay repair a write that was confirmed but not stored.

use fasti_core::command::{CopyOwner, Provenance};
use fasti_core::outbox::{self, Attempt};

use super::{Mirror, Receipt, cancelled};
use crate::error::DeliveryError;
use crate::remote::{Resource, is_same};

impl Mirror {
    /// The item to write over, if the attempt repeats a confirmed delivery and the calendar lacks its text.
    pub(super) async fn outdated_at_replay(
        &self,
        attempt: &Attempt,
        last: &Receipt,
        text: &str,
    ) -> Result<Option<Receipt>, DeliveryError> {
        let Attempt { subscription, delivery, .. } = attempt;
        let confirmed = outbox::confirmed(&*self.disk, subscription.id, &delivery.uid)?;
        if confirmed.is_none_or(|confirmed| confirmed.state != delivery.state) {
            return Ok(None);
        }
        if last.etag.is_some() {
            let stored = Resource::new(String::new(), last.text.clone());
            let differs =
                last.sent.is_some() && self.remote.differs(text, Some(&stored)) == Ok(true);
            return Ok(differs.then(|| last.clone()));
        }
        // Only Fasti's own, unedited copy is deleted again.
        if last.origin != Some(Provenance::Copy) || last.owner != CopyOwner::Shared {
            return Ok(None);
        }
        let found = self.remote.fetch(std::slice::from_ref(&last.href)).await?.pop();
        let found = found.map(|(_, found)| found).transpose()?.flatten();
        Ok(found
            .filter(|found| is_same(&cancelled(&found.text), &last.text))
            .map(|found| Receipt { etag: Some(found.etag), text: found.text, ..last.clone() }))
    }
}
