//! Stores a CalDAV server's sync token, which shows at the next start whether the server was restored in between.
//!
//! A server that was restored from a backup rejects a newer token, or lacks items without reporting their deletion. Such
//! changes are *held*: they wait for an operator's decision.

use fasti_core::command::SaveSyncToken;
use fasti_core::outbox::{TargetKind, sync_token};
use fasti_outbound::error::DeliveryError;
use fasti_outbound::import::ask;
use fasti_outbound::report::Report;

use super::{Change, Importer};

impl Importer {
    /// Call after the first listing. Holds the missing items whose deletion the server does not report. It must report
    /// them even if they were created after the token (RFC 6578, section 3.5.2).
    pub(super) async fn resume(&mut self) -> Result<(), DeliveryError> {
        let token = sync_token(&*self.mirror.disk, self.subscription.id)?.unwrap_or_default();
        self.saved_token = Some(token.clone());
        if token.is_empty() {
            return Ok(());
        }

        // `None` if the server no longer accepts the token. Every pending change is then suspect.
        let reported = match self.mirror.remote.changes(Some(&token)).await {
            Ok(changes) if !changes.is_full_list => Some(changes.deleted),
            _ => None,
        };
        let unexplained = self.pending.iter().filter(|(href, change)| match &reported {
            Some(deleted) => **change == Change::Deleted && !deleted.contains(*href),
            None => true,
        });
        self.to_hold.extend(unexplained.map(|(href, _)| href.clone()));
        Ok(())
    }

    /// Stores the current token. Google and Microsoft expire their tokens routinely, so those show nothing and are not stored.
    pub(super) async fn save_token(&mut self) {
        let token = self.token.clone().unwrap_or_default();
        let is_caldav = self.subscription.target.kind() == Some(TargetKind::CalDav);
        if !is_caldav || self.saved_token.as_ref() == Some(&token) {
            return;
        }
        // Only the older token explains the deletions and holds that are still pending.
        if !self.to_hold.is_empty()
            || self.pending.values().any(|change| *change == Change::Deleted)
        {
            return;
        }

        let request = SaveSyncToken { subscription: self.subscription.id, token: token.clone() };
        let saved =
            ask::<SaveSyncToken>(&self.reports, |reply| Report::Synced(request, reply)).await;
        if saved.is_ok() {
            self.saved_token = Some(token);
        }
    }
}
