//! Imports the disappearance of items, unless they moved or the guard holds them.

use std::collections::BTreeSet;

use fasti_core::command::CopyOutcome;
use fasti_core::outbox::all_agreed;
use tokio::time::Instant;

use super::Importer;
use crate::error::{DeliveryError, ImportError};
use crate::import::Refusal;
use crate::mirror::guard::{self, Deletion};
use crate::mirror::{KnownResource, Receipt, lock};

impl Importer {
    pub(super) async fn take_gone(
        &mut self,
        mut gone: Vec<(String, KnownResource)>,
    ) -> Result<(), DeliveryError> {
        let live = {
            // What was moved to another name, or written anew since, is not gone.
            let known = self.mirror.known();
            gone.retain(|(href, it)| known.get(href) == Some(it));
            known.values().filter(|it| it.etag.is_some()).count()
        };
        let (mut active, mut called_off) = (BTreeSet::new(), BTreeSet::new());
        for (href, KnownResource { uid, .. }) in &gone {
            // Clearing out canceled events loses nothing.
            match self.mirror.agreed(self.subscription.id, uid)? {
                Some((receipt, _)) if receipt.is_canceled() => false,
                Some((receipt, _))
                    if receipt.owner.invitee().is_some() && self.is_canceled_here(uid)? =>
                {
                    called_off.insert(href.clone())
                }
                _ => active.insert(href.clone()),
            };
        }
        let at = guard::now();
        if !active.is_empty() {
            self.load_deletions()?;
            if guard::is_emptying(&self.deletions, active.len(), live, at) {
                self.holding.extend(gone.iter().map(|(href, _)| href.clone()));
            }
        }
        active.retain(|href| !self.holding.contains(href));
        let must_wait = self.burst.continues(active, self.quiet(), Instant::now());
        for (href, KnownResource { uid, .. }) in gone {
            if must_wait && self.burst.hrefs.contains(&href)
                || self.follow_survivor(&href, &uid).await?
            {
                continue;
            }
            let deletion = (!called_off.contains(&href)).then_some(Deletion { at, size: live });
            let outcome = self.remove(&href, &uid, deletion).await;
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
        let agreed = self.mirror.agreed(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        // We wrote it a moment ago, and the core has yet to keep that.
        let Some((receipt, heads)) = agreed else { return Ok(CopyOutcome::Deferred) };
        let before = (self.last_version(&receipt).map_err(Refusal::Permanent)?, heads);
        let receipt = Receipt { href: href.to_owned(), ..receipt };
        let has_moved = self.mirror.has_moved(&receipt).await.map_err(Refusal::Temporary)?;
        let is_late_write = lock(&self.mirror.unconfirmed).of(uid).any(|write| write.is_deletion);
        let receipt = match () {
            () if has_moved => receipt.moved(),
            () if is_late_write => return self.keep(uid, before, receipt.deleted(), true).await,
            () if receipt.is_canceled() => receipt.deleted(),
            () if deletion.is_some() && self.holding.contains(href) => {
                return self.hold(uid, receipt.href, None, false).await;
            }
            () => {
                let mut receipt = receipt.deleted();
                receipt.trail.deletion = deletion;
                receipt
            }
        };
        let observed = self.mirror.observe(&receipt, uid);
        self.import(uid, None, Some(before), receipt, observed).await
    }

    pub(super) fn load_deletions(&mut self) -> Result<(), DeliveryError> {
        let (mut deletions, mut since) = (Vec::new(), guard::now() - guard::LONGEST_WINDOW_MS);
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
        let agreed = self.mirror.agreed(self.subscription.id, uid)?;
        // A series' replacement is refused for as long as the series exists.
        let was_blocked = |(_, error): &(Option<String>, DeliveryError)| matches!(error, DeliveryError::Import(ImportError::DuplicateUid { href: other, .. }) if other == href);
        if agreed.is_none_or(|(receipt, _)| receipt.creation.is_none())
            && !self.refused.values().any(was_blocked)
        {
            return Ok(false);
        }
        let Some(survivor) = self.mirror.survivor(uid, href).await? else { return Ok(false) };
        if self.mirror.holds(&survivor, uid) {
            self.mirror.known().remove(href);
        } else if self.refused.get(&survivor).is_some_and(|refusal| !was_blocked(refusal))
            && !self.unread.contains(&survivor)
        {
            return Ok(false);
        }
        self.pending.insert(survivor, Some(String::new()));
        Ok(true)
    }
}
