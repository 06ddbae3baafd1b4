//! Stores a CalDAV server's sync token, which shows at the next start whether the server was restored in between.
//!
//! A server that was restored from a backup rejects a newer token, or lacks items without reporting their deletion. Such
//! changes are held for an operator's decision.

use fasti_model::command::SaveSyncToken;
use fasti_model::systems::{Subscription, TargetKind};
use fasti_outbound::error::DeliveryError;
use fasti_outbound::import::ask;
use fasti_outbound::report::Report;
use fasti_outbox::sync_token;
use tokio::sync::mpsc;

use super::queue::{Change, Queue};
use crate::mirror::Mirror;

#[derive(Default)]
pub(super) struct SyncToken {
    /// Where the last list of changes ended.
    current: Option<String>,
    /// The token in the store, or empty for none. `None` until [`Self::resume`] has read it.
    saved: Option<String>,
}

impl SyncToken {
    pub(super) fn current(&self) -> Option<&str> {
        self.current.as_deref()
    }

    /// Call with the token of each list of changes.
    pub(super) fn advance(&mut self, token: Option<String>) {
        self.current = token;
    }

    pub(super) fn is_resumed(&self) -> bool {
        self.saved.is_some()
    }

    /// Call after the first listing. Holds the missing items whose deletion the server does not report. It must report
    /// them even if they were created after the token (RFC 6578, section 3.5.2).
    pub(super) async fn resume(
        &mut self,
        mirror: &Mirror,
        subscription: &Subscription,
        queue: &mut Queue,
    ) -> Result<(), DeliveryError> {
        let token = sync_token(&*mirror.disk, subscription.id)?.unwrap_or_default();
        self.saved = Some(token.clone());
        if token.is_empty() {
            return Ok(());
        }

        // `None` if the server no longer accepts the token. Every pending change is then suspect.
        let reported = match mirror.remote.changes(Some(&token)).await {
            Ok(changes) if !changes.is_full_list => Some(changes.deleted),
            _ => None,
        };
        let unexplained = queue.pending().filter(|(href, change)| match &reported {
            Some(deleted) => *change == Change::Deleted && !deleted.contains(*href),
            None => true,
        });
        let unexplained: Vec<String> = unexplained.map(|(href, _)| href.clone()).collect();
        queue.hold(unexplained);
        Ok(())
    }

    /// Stores the current token. Google and Microsoft expire their tokens routinely, so those show nothing and are not stored.
    pub(super) async fn save(
        &mut self,
        subscription: &Subscription,
        queue: &Queue,
        reports: &mpsc::UnboundedSender<Report>,
    ) {
        let token = self.current.clone().unwrap_or_default();
        let is_caldav = subscription.target.kind() == Some(TargetKind::CalDav);
        if !is_caldav || self.saved.as_ref() == Some(&token) {
            return;
        }
        // Only the older token explains the deletions and holds that are still pending.
        if queue.has_holds_or_deletions() {
            return;
        }

        let request = SaveSyncToken { subscription: subscription.id, token: token.clone() };
        let saved = ask::<SaveSyncToken>(reports, |reply| Report::Synced(request, reply)).await;
        if saved.is_ok() {
            self.saved = Some(token);
        }
    }
}
