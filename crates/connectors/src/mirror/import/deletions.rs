//! Imports the disappearance of items from a remote calendar, which cancels their events unless they only moved.
//!
//! Many deletions at once look like an accident. The [`guard`] counts them, and beyond its limits they are held until an operator
//! decides. To be counted together, deletions first wait until no more follow: they form a *burst*.

use std::collections::BTreeSet;

use fasti_model::command::CopyOutcome;
use fasti_model::systems::SubscriptionId;
use fasti_outbound::error::{DeliveryError, ImportError};
use fasti_outbound::import::Refusal;
use fasti_outbox::all_agreed;
use tokio::time::Instant;

use super::queue::Change;
use super::submit::{HoldScope, Redelivery};
use super::{Baseline, Importer, Missing};
use crate::mirror::guard::{self, Burst, Deletion};
use crate::mirror::{LastSync, Mirror, SyncRecord, lock};

/// The hrefs of missing items, by how much their loss matters. Items that were canceled at their last sync are in neither set.
#[derive(Default)]
struct Losses {
    /// Only these count toward the limits, because clearing out canceled events loses nothing.
    active: BTreeSet<String>,
    /// Invitations to meetings that are canceled in Fasti. Their deletion is never held.
    canceled_invitations: BTreeSet<String>,
}

/// The state by which deletions are counted and postponed.
#[derive(Default)]
pub(super) struct Deletions {
    /// Recently imported deletions, as of the last [`Self::load`].
    recent: Vec<Deletion>,
    /// Deletions that wait until no more follow.
    burst: Burst,
    /// Whether only the burst's deletions are pending.
    is_waiting: bool,
}

impl Deletions {
    /// Loads the deletions that count toward the limits: the recent ones since a hold last ended.
    pub(super) fn load(
        &mut self,
        mirror: &Mirror,
        subscription: SubscriptionId,
    ) -> Result<(), DeliveryError> {
        let mut deletions = Vec::new();
        let mut since = guard::now() - guard::LONGEST_WINDOW_MS;
        all_agreed(&*mirror.disk, subscription, |_, agreed| {
            if let Some(SyncRecord { trail, .. }) = mirror.decode_record(&agreed.receipt) {
                deletions.extend(trail.deletion);
                since = since.max(trail.resolved_at.unwrap_or(since));
            }
        })?;
        deletions.retain(|deletion| deletion.at > since);
        self.recent = deletions;
        Ok(())
    }

    pub(super) fn recent_count(&self) -> usize {
        self.recent.len()
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.is_waiting
    }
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
            self.deletions.load(&self.mirror, self.subscription.id)?;
            if guard::is_emptying(&self.deletions.recent, active.len(), calendar_size, now) {
                self.queue.hold(missing.iter().map(|item| item.href.clone()));
            }
        }
        active.retain(|href| !self.queue.must_hold(href));
        let quiet_period = self.quiet_period();
        let must_wait = self.deletions.burst.continues(active, quiet_period, Instant::now());

        for Missing { href, known } in missing {
            let is_postponed = must_wait && self.deletions.burst.hrefs.contains(&href);
            if is_postponed || self.follow_survivor(&href, &known.uid).await? {
                continue;
            }
            let is_counted = !canceled_invitations.contains(&href);
            let deletion = is_counted.then_some(Deletion { at: now, size: calendar_size });
            let outcome = self.import_deletion(&href, &known.uid, deletion).await;
            self.record_outcome(href, outcome)?;
        }

        let burst = &self.deletions.burst.hrefs;
        let is_only_burst_pending = self.queue.pending().all(|(href, _)| burst.contains(href));
        self.deletions.is_waiting = must_wait && is_only_burst_pending;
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
        } else if deletion.is_some() && self.queue.must_hold(href) {
            return self.hold(uid, record.href, None, HoldScope::Calendar).await;
        } else {
            let mut record = record.deleted();
            record.trail.deletion = deletion;
            record
        };

        let observed = self.mirror.observe(&record, uid);
        self.import(uid, None, Some(before), record, observed).await
    }

    /// Whether only a duplicate was deleted. If so, queues the remaining item for import.
    async fn follow_survivor(&mut self, href: &str, uid: &str) -> Result<bool, DeliveryError> {
        let record = self.mirror.last_record(self.subscription.id, uid)?;
        let has_creation_id = record.is_some_and(|record| record.creation.is_some());
        // A series' replacement is refused for as long as the series exists.
        let has_blocked_another =
            self.queue.refusals().any(|(_, reason)| is_duplicate_of(reason, href));
        if !has_creation_id && !has_blocked_another {
            return Ok(false);
        }

        let Some(survivor) = self.mirror.survivor(uid, href).await? else { return Ok(false) };
        // An item that is refused for a reason of its own cannot stand in for the deleted one. A failed fetch is only retried.
        let refusal = self.queue.lasting_refusal(&survivor);
        let is_unusable = refusal.is_some_and(|reason| !is_duplicate_of(reason, href));
        if self.mirror.has_event_at(&survivor, uid) {
            self.mirror.known().remove(href);
        } else if is_unusable {
            return Ok(false);
        }
        self.queue.add(survivor, Change::Modified);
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
