//! Stores a CalDAV server's sync token, which shows at the next start whether the server was restored in between.

use fasti_core::command::SaveSyncToken;
use fasti_core::outbox::{TargetKind, sync_token};

use super::Importer;
use crate::Report;
use crate::error::DeliveryError;
use crate::import::ask;

impl Importer {
    /// Call after the first listing. Holds the missing items whose deletion the server does not report. It must report
    /// them even if they were created after the token (RFC 6578, section 3.5.2).
    pub(super) async fn resume(&mut self) -> Result<(), DeliveryError> {
        let token = sync_token(&*self.mirror.disk, self.subscription.id)?.unwrap_or_default();
        self.saved_token = Some(token.clone());
        if token.is_empty() {
            return Ok(());
        }
        let since = self.mirror.remote.changes(Some(&token)).await;
        let deleted = since.ok().filter(|since| !since.whole).map(|since| since.deleted);
        let unexplained = self.pending.iter().filter(|(href, etag)| {
            deleted.as_ref().is_none_or(|deleted| etag.is_none() && !deleted.contains(*href))
        });
        self.holding.extend(unexplained.map(|(href, _)| href.clone()));
        Ok(())
    }

    /// Google and Microsoft expire their tokens routinely, so those show nothing.
    pub(super) async fn save_token(&mut self) {
        let token = self.token.clone().unwrap_or_default();
        // Only the older token explains the deletions and holds that are still pending.
        if self.subscription.target.kind() == Some(TargetKind::CalDav)
            && self.holding.is_empty()
            && self.pending.values().all(Option::is_some)
            && self.saved_token.as_ref() != Some(&token)
        {
            let request =
                SaveSyncToken { subscription: self.subscription.id, token: token.clone() };
            if ask::<SaveSyncToken>(&self.reports, |reply| Report::Synced(request, reply))
                .await
                .is_ok()
            {
                self.saved_token = Some(token);
            }
        }
    }
}
