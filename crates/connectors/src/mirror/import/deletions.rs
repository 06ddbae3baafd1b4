//! Imports the disappearance of items from a remote calendar, which cancels their events unless they only moved.
//!
//! Many deletions at once look like an accident. The [`guard`] counts them, and beyond its limits they are *held* until an
//! operator decides. To be counted together, deletions first wait until no more follow: they form a *burst*.
//!
//! An *item* is an event as the server stores it, and its *href* is the server's name for it. A *sync record* describes an item as it
//! was at its last sync.

use std::collections::BTreeSet;

use fasti_core::command::CopyOutcome;
use fasti_core::outbox::all_agreed;
use fasti_outbound::error::{DeliveryError, ImportError};
use fasti_outbound::import::Refusal;
use tokio::time::Instant;

use super::submit::{HoldScope, Redelivery};
use super::{Baseline, Change, Importer, Missing};
use crate::mirror::guard::{self, Deletion};
use crate::mirror::{LastSync, SyncRecord, lock};

/// The hrefs of missing items, by how much their loss matters. Items that were canceled at their last sync are in neither set.
#[derive(Default)]
struct Losses {
    /// Only these count toward the limits, because clearing out canceled events loses nothing.
    active: BTreeSet<String>,
    /// Invitations to meetings that are canceled in Fasti. Their deletion is never held.
    canceled_invitations: BTreeSet<String>,
}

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

        let Losses { mut active, canceled_invitations } = self.classify_losses(&missing)?;
        let now = guard::now();
        if !active.is_empty() {
            self.load_deletions()?;
            if guard::is_emptying(&self.deletions, active.len(), calendar_size, now) {
                self.to_hold.extend(missing.iter().map(|item| item.href.clone()));
            }
        }
        active.retain(|href| !self.to_hold.contains(href));
        let must_wait = self.burst.continues(active, self.quiet_period(), Instant::now());

        for Missing { href, known } in missing {
            let is_postponed = must_wait && self.burst.hrefs.contains(&href);
            if is_postponed || self.follow_survivor(&href, &known.uid).await? {
                continue;
            }
            let is_counted = !canceled_invitations.contains(&href);
            let deletion = is_counted.then_some(Deletion { at: now, size: calendar_size });
            let outcome = self.import_deletion(&href, &known.uid, deletion).await;
            self.record_outcome(href, outcome)?;
        }

        self.is_waiting =
            must_wait && self.pending.keys().all(|href| self.burst.hrefs.contains(href));
        Ok(())
    }

    fn classify_losses(&self, missing: &[Missing]) -> Result<Losses, DeliveryError> {
        let mut losses = Losses::default();
        for Missing { href, known } in missing {
            let record = self.mirror.last_record(self.subscription.id, &known.uid)?;
            if record.as_ref().is_some_and(SyncRecord::is_canceled) {
                continue;
            }

            let is_invitation = record.is_some_and(|record| record.owner.invitee().is_some());
            if is_invitation && self.is_canceled_here(&known.uid)? {
                losses.canceled_invitations.insert(href.clone());
            } else {
                losses.active.insert(href.clone());
            }
        }
        Ok(losses)
    }

    /// Imports an item's disappearance. With a [`Deletion`], it counts toward the guard's limits and can be held.
    pub(super) async fn import_deletion(
        &self,
        href: &str,
        uid: &str,
        deletion: Option<Deletion>,
    ) -> Result<CopyOutcome, Refusal> {
        let last_sync =
            self.mirror.last_sync(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        // Fasti wrote the item a moment ago, and the core has yet to store its record.
        let Some(LastSync { record, heads }) = last_sync else { return Ok(CopyOutcome::Deferred) };
        let event = self.last_version(&record).map_err(Refusal::Permanent)?;
        let before = Baseline { event, heads };
        let record = SyncRecord { href: href.to_owned(), ..record };

        let has_moved = self.mirror.has_moved(&record).await.map_err(Refusal::Temporary)?;
        let is_late_write = lock(&self.mirror.unconfirmed).of(uid).any(|write| write.is_deletion);
        let record = if has_moved {
            record.moved()
        } else if is_late_write {
            // One of Fasti's own deletions had failed, and took effect after all. The event is delivered again.
            return self.store_record(uid, before, record.deleted(), Redelivery::Needed).await;
        } else if record.is_canceled() {
            record.deleted()
        } else if deletion.is_some() && self.to_hold.contains(href) {
            return self.hold(uid, record.href, None, HoldScope::Calendar).await;
        } else {
            let mut record = record.deleted();
            record.trail.deletion = deletion;
            record
        };

        let observed = self.mirror.observe(&record, uid);
        self.import(uid, None, Some(before), record, observed).await
    }

    /// Loads the deletions that count toward the limits: the recent ones since a hold last ended.
    pub(super) fn load_deletions(&mut self) -> Result<(), DeliveryError> {
        let mut deletions = Vec::new();
        let mut since = guard::now() - guard::LONGEST_WINDOW_MS;
        all_agreed(&*self.mirror.disk, self.subscription.id, |_, agreed| {
            if let Some(SyncRecord { trail, .. }) = self.mirror.decode_record(&agreed.receipt) {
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
        let record = self.mirror.last_record(self.subscription.id, uid)?;
        let has_creation_id = record.is_some_and(|record| record.creation.is_some());
        // A series' replacement is refused for as long as the series exists.
        let has_blocked_another =
            self.refused.values().any(|item| is_duplicate_of(&item.reason, href));
        if !has_creation_id && !has_blocked_another {
            return Ok(false);
        }

        let Some(survivor) = self.mirror.survivor(uid, href).await? else { return Ok(false) };
        // An item that is refused for a reason of its own cannot stand in for the deleted one. A failed fetch is only retried.
        let refusal = self.refused.get(&survivor);
        let is_unusable = refusal.is_some_and(|item| !is_duplicate_of(&item.reason, href))
            && !self.failed_fetches.contains(&survivor);
        if self.mirror.has_event_at(&survivor, uid) {
            self.mirror.known().remove(href);
        } else if is_unusable {
            return Ok(false);
        }
        self.pending.insert(survivor, Change::Modified);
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
