//! Frees the copies of policies that earlier releases wrote as busy time.

use fasti_calendar::ical;
use fasti_core::command::CopyOutcome;
use fasti_core::query::Reader;

use super::Importer;
use crate::error::DeliveryError;
use crate::import::Refusal;
use crate::mirror::Receipt;

/// A quick test that may also be true for other events.
pub(super) fn may_be_busy_policy(uid: &str, receipt: &Receipt) -> bool {
    uid.starts_with("policy-")
        && receipt.etag.is_some()
        && !receipt.text.contains("TRANSP:TRANSPARENT")
        && !receipt.is_canceled()
}

impl Importer {
    /// Asks for their delivery. One with a remote change waits, because a delivery would end its hold.
    pub(super) async fn free_policies(&mut self) -> Result<(), DeliveryError> {
        for uid in self.busy_policies.clone() {
            let here = Reader::office(&*self.mirror.disk).event(&uid)?;
            if here.is_some_and(|here| ical::is_always_free(&here.event))
                && let Some((receipt, heads)) = self.mirror.agreed(self.subscription.id, &uid)?
                && may_be_busy_policy(&uid, &receipt)
                && let Ok(copy) = self.last_version(&receipt)
            {
                if receipt.is_held() || self.pending.contains_key(&receipt.href) {
                    continue;
                }
                let outcome = self.keep(&uid, (copy, heads), receipt, true).await;
                if matches!(outcome, Ok(CopyOutcome::Deferred) | Err(Refusal::Temporary(_))) {
                    continue;
                }
            }
            self.busy_policies.remove(&uid);
        }
        Ok(())
    }
}
