//! Imports the disappearance of items from a remote calendar, which cancels their events unless they only moved.
//!
//! Many deletions at once look like an accident. The [`guard`] counts them, and beyond its limits they are *held* until an
//! operator decides. A *receipt* records an item as it was at its last sync.

use std::collections::BTreeSet;

use fasti_core::command::CopyOutcome;
use fasti_core::outbox::all_agreed;
use tokio::time::Instant;

use super::{Importer, Missing, unknown_etag};
use crate::error::{DeliveryError, ImportError};
use crate::import::Refusal;
use crate::mirror::guard::{self, Deletion};
use crate::mirror::{LastSync, Receipt, lock};

impl Importer {
    /// Applies, postpones or holds the deletions that a poll has found.
    pub(super) async fn import_deletions(
        &mut self,
        mut missing: Vec<Missing>,
    ) -> Result<(), DeliveryError> {
        let calendar_size = {
            // An item that has moved to another href, or was written again since, is not deleted.
            let known = self.mirror.known();
            missing.retain(|item| known.get(&item.href) == Some(&item.known));
            known.values().filter(|item| item.etag.is_some()).count()
        };

        // Clearing out canceled events loses nothing, so only the `active` ones count toward the limits.
        let mut active = BTreeSet::new();
        let mut canceled_invitations = BTreeSet::new();
        for Missing { href, known } in &missing {
            let receipt = self.mirror.last_receipt(self.subscription.id, &known.uid)?;
            if receipt.as_ref().is_some_and(Receipt::is_canceled) {
                continue;
            }
            let is_invitation = receipt.is_some_and(|receipt| receipt.owner.invitee().is_some());
            if is_invitation && self.is_canceled_here(&known.uid)? {
                canceled_invitations.insert(href.clone());
            } else {
                active.insert(href.clone());
            }
        }

        let now = guard::now();
        if !active.is_empty() {
            self.load_deletions()?;
            if guard::is_emptying(&self.deletions, active.len(), calendar_size, now) {
                self.holding.extend(missing.iter().map(|item| item.href.clone()));
            }
        }
        active.retain(|href| !self.holding.contains(href));
        let must_wait = self.burst.continues(active, self.quiet(), Instant::now());

        for Missing { href, known } in missing {
            let is_postponed = must_wait && self.burst.hrefs.contains(&href);
            if is_postponed || self.follow_survivor(&href, &known.uid).await? {
                continue;
            }
            let is_counted = !canceled_invitations.contains(&href);
            let deletion = is_counted.then_some(Deletion { at: now, size: calendar_size });
            let outcome = self.remove(&href, &known.uid, deletion).await;
            self.settle(href, outcome)?;
        }

        self.is_waiting =
            must_wait && self.pending.keys().all(|href| self.burst.hrefs.contains(href));
        Ok(())
    }

    /// Imports an item's disappearance. With a [`Deletion`], it counts toward the guard's limits and can be held.
    pub(super) async fn remove(
        &self,
        href: &str,
        uid: &str,
        deletion: Option<Deletion>,
    ) -> Result<CopyOutcome, Refusal> {
        let last_sync =
            self.mirror.last_sync(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        // Fasti wrote the item a moment ago, and the core has yet to store its receipt.
        let Some(LastSync { receipt, heads }) = last_sync else { return Ok(CopyOutcome::Deferred) };
        let before = (self.last_version(&receipt).map_err(Refusal::Permanent)?, heads);
        let receipt = Receipt { href: href.to_owned(), ..receipt };

        let has_moved = self.mirror.has_moved(&receipt).await.map_err(Refusal::Temporary)?;
        let is_late_write = lock(&self.mirror.unconfirmed).of(uid).any(|write| write.is_deletion);
        let receipt = if has_moved {
            receipt.moved()
        } else if is_late_write {
            // One of Fasti's own deletions had failed, and took effect after all. The event is delivered again.
            return self.keep(uid, before, receipt.deleted(), true).await;
        } else if receipt.is_canceled() {
            receipt.deleted()
        } else if deletion.is_some() && self.holding.contains(href) {
            return self.hold(uid, receipt.href, None, false).await;
        } else {
            let mut receipt = receipt.deleted();
            receipt.trail.deletion = deletion;
            receipt
        };

        let observed = self.mirror.observe(&receipt, uid);
        self.import(uid, None, Some(before), receipt, observed).await
    }

    /// Loads the deletions that count toward the limits: the recent ones since a hold last ended.
    pub(super) fn load_deletions(&mut self) -> Result<(), DeliveryError> {
        let mut deletions = Vec::new();
        let mut since = guard::now() - guard::LONGEST_WINDOW_MS;
        all_agreed(&*self.mirror.disk, self.subscription.id, |_, agreed| {
            if let Some(Receipt { trail, .. }) = self.mirror.receipt(&agreed.receipt) {
                deletions.extend(trail.deletion);
                since = since.max(trail.resolved_at.unwrap_or(since));
            }
        })?;
        deletions.retain(|deletion| deletion.at > since);
        self.deletions = deletions;
        Ok(())
    }

    /// Whether only a duplicate was deleted. If so, queues the remaining item for import.
    async fn follow_survivor(&mut self, href: &str, uid: &str) -> Result<bool, DeliveryError> {
        let receipt = self.mirror.last_receipt(self.subscription.id, uid)?;
        let has_creation_id = receipt.is_some_and(|receipt| receipt.creation.is_some());
        // A series' replacement is refused for as long as the series exists.
        let has_blocked_another =
            self.refused.values().any(|(_, error)| is_duplicate_of(error, href));
        if !has_creation_id && !has_blocked_another {
            return Ok(false);
        }

        let Some(survivor) = self.mirror.survivor(uid, href).await? else { return Ok(false) };
        let refusal = self.refused.get(&survivor);
        let is_unusable = refusal.is_some_and(|(_, error)| !is_duplicate_of(error, href))
            && !self.unread.contains(&survivor);
        if self.mirror.holds(&survivor, uid) {
            self.mirror.known().remove(href);
        } else if is_unusable {
            return Ok(false);
        }
        self.pending.insert(survivor, unknown_etag());
        Ok(true)
    }
}

/// Whether an item was refused because the one at `href` has the same UID.
fn is_duplicate_of(error: &DeliveryError, href: &str) -> bool {
    match error {
        DeliveryError::Import(ImportError::DuplicateUid { href: other, .. }) => other == href,
        _ => false,
    }
}
