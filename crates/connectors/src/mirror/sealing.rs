//! Makes the [seal](super::seal) for a delivery's write, and reads an item's seal for an import.
//!
//! A seal has a separate digest for each part of an item, such as its title or its time. An import can then tell Fasti's
//! writes from users' edits. A [`SyncRecord`] has the version of the item that this office last saw. In Microsoft 365 and
//! Google ("the services"), one write can take several requests.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use fasti_model::command::{Observation, Scheduling};
use fasti_model::systems::{Attempt, SubscriptionId};
use serde_json::json;

use super::record::SyncRecord;
use super::seal::{Seal, digest, digests, join_occurrences};
use super::{Mirror, guard};

/// Google cuts a property at 1,024 characters. With more parts, all occurrences count as one.
const PARTS_MAX: usize = 96;
/// An omitted head can cause a needless conflict, but hides none.
const HEADS_MAX: usize = 4;

impl Mirror {
    /// The seal for a write of `text` over an item's `last` version.
    pub(super) fn new_seal(
        &self,
        attempt: &Attempt,
        text: &str,
        last: Option<&SyncRecord>,
    ) -> Option<String> {
        let Attempt { subscription, delivery, heads, .. } = attempt;
        let mut parts = self.remote.parts(text)?;
        if parts.len() > PARTS_MAX {
            join_occurrences(&mut parts);
        }

        let next = last.and_then(|last| last.seal.as_ref()).map_or(0, |seen| seen.order + 1);
        // The clock covers seals that this office never read. Outlook needs each retry of a creation to be identical.
        let exists = last.is_some_and(|last| last.etag.is_some());
        let order = if exists { next.max(guard::now().unsigned_abs()) } else { next };

        let (_, office) = delivery.source;
        let heads = heads.iter().filter_map(|head| head.0.first_chunk().copied());
        let seal = Seal {
            order,
            office: *office.0.first_chunk()?,
            subscription: digest(&json!(subscription.id.0)),
            write: digest(&json!([delivery.version, last.map(|last| (&last.etag, &last.seal))])),
            heads: heads.take(HEADS_MAX).collect(),
            parts: digests(&parts),
        };
        (parts.len() <= PARTS_MAX).then(|| seal.encode(&delivery.uid))
    }

    /// Tells the core which members of an item Fasti has written since its `last` version, and completes the record.
    /// `None` if the item's seal explains no change.
    pub(super) fn observe_seal(
        &self,
        subscription: SubscriptionId,
        record: &mut SyncRecord,
        last: &SyncRecord,
        observed: &mut Observation,
    ) -> Option<()> {
        let is_service = observed.scheduling == Scheduling::Service;
        let seen = record.seal.as_mut()?;
        let seal = seen.seal.take()?;
        // Fasti writes no values to an invitation in a service, so a seal there is not about this item.
        if is_service && record.owner.invitee().is_some() {
            return None;
        }

        // Deleting the occurrence with the latest seal uncovers an earlier one.
        let is_same_item = last.etag.is_some() && last.href == record.href;
        if let Some(latest) = &last.seal
            && is_service
            && is_same_item
            && latest.order > seen.order
        {
            seen.clone_from(latest);
            return None;
        }

        // If the last sync saw the same seal, it explains only the parts that were still unwritten then.
        let awaited = last.seal.as_ref().filter(|old| old.id == seen.id).map(|old| &old.unwritten);
        if awaited.is_some_and(BTreeSet::is_empty) {
            observed.sealed_heads = seal.heads;
            return None;
        }

        let old = self.remote.parts(&last.text)?;
        let new = self.remote.parts(&record.text)?;
        let unwritten = seal.explain_changes(old, new, awaited, observed);
        if unwritten.is_empty() {
            observed.sealed_heads.clone_from(&seal.heads);
        }
        seen.unwritten = unwritten;
        observed.sealed_by = Some(HEXLOWER.encode(&seal.office));
        // This subscription's write was not confirmed, so the event may have changed again.
        observed.needs_delivery |= seal.subscription == digest(&json!(subscription.0));
        Some(())
    }
}
