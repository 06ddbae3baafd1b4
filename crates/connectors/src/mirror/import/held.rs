//! Applies an operator's decision on held changes.
//!
//! Such a change looks like an accident, for example a restored backup or an emptied calendar. The hold is noted in the
//! event's sync record.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_model::command::{CopyOutcome, CopyOwner};
use fasti_outbound::error::{DeliveryError, ImportError};
use fasti_outbound::import::Refusal;
use fasti_query::Reader;

use super::submit::Redelivery;
use super::{Baseline, Importer, Phase, uid_of};
use crate::mirror::identity::UidRelation;
use crate::mirror::{LastSync, SyncRecord, guard};
use crate::remote::{Resource, is_same};

impl Importer {
    /// Accepts or rejects the held changes, or with `None` only lists them. Returns their UIDs. See
    /// `Deliverer::resolve_held`.
    pub async fn resolve_held(
        mut self,
        accept: Option<bool>,
        only: Option<BTreeSet<String>>,
    ) -> Result<Vec<String>, DeliveryError> {
        let mirror = Arc::clone(&self.mirror);
        mirror.open(self.subscription.id).await?;
        let _guard = mirror.sync_lock.write().await;
        self.load_known()?;
        self.phase = Phase::Resolving;

        let is_meant = |uid: &&String| only.as_ref().is_none_or(|only| only.contains(*uid));
        let uids: Vec<String> = self.holds.uids().filter(is_meant).cloned().collect();

        let mut failure = None;
        if let Some(accept) = accept {
            for uid in &uids {
                let outcome = if accept { self.accept(uid).await } else { self.reject(uid).await };
                let error = match outcome {
                    Ok(CopyOutcome::Deferred) => ImportError::DeliveryInProgress.into(),
                    Ok(_) => continue,
                    Err(Refusal::Permanent(error) | Refusal::Blocked(error)) => error,
                    Err(Refusal::Temporary(error)) => return Err(error),
                };
                failure = Some(ImportError::StillHeld { uid: uid.clone(), error: Box::new(error) });
            }
            mirror.wake_importer.notify_one();
        }
        match failure {
            Some(error) => Err(error.into()),
            None => Ok(uids),
        }
    }

    /// Ends the hold on a copy that Fasti does not write back. Other holds end with their delivery.
    async fn reject(&self, uid: &str) -> Result<CopyOutcome, Refusal> {
        let last_sync =
            self.mirror.last_sync(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        let Some(LastSync { record, heads }) = last_sync else { return Ok(CopyOutcome::Decided) };
        let here = Reader::office(&*self.mirror.disk)
            .event(uid)
            .map_err(|error| Refusal::Temporary(error.into()))?;
        let is_withheld = record.owner != CopyOwner::Organizer
            && here.is_some_and(|here| !self.mirror.may_write(&record, uid, &here.event));
        let event = self.last_version(&record).map_err(Refusal::Permanent)?;

        if !is_withheld {
            return Ok(CopyOutcome::Decided);
        }
        match record.released() {
            Some(record) => {
                self.store_record(uid, Baseline { event, heads }, record, Redelivery::NotNeeded)
                    .await
            }
            None => Ok(CopyOutcome::Decided),
        }
    }

    /// Imports the server's current state of a held event.
    async fn accept(&self, uid: &str) -> Result<CopyOutcome, Refusal> {
        let record =
            self.mirror.last_record(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        let Some(SyncRecord { href, .. }) = record else { return Ok(CopyOutcome::Decided) };
        let fetched = self.mirror.remote.fetch(std::slice::from_ref(&href)).await;
        let fetched = fetched.map_err(Refusal::Temporary)?.pop();
        let Some((_, found)) = fetched else { return Ok(CopyOutcome::Deferred) };
        if let Some(found) = found.map_err(Refusal::Permanent)? {
            let event = self.identified(&href, &found).map_err(Refusal::Permanent)?;
            if uid_of(&event) == uid {
                return self.import_item(href, found, event, UidRelation::Original).await;
            }
        }

        // The event's item is gone. Another event may have taken its href, and must stay known there.
        let other = self.mirror.known().get(&href).filter(|known| known.uid != uid).cloned();
        let removed = self.import_deletion(&href, uid, None).await;
        self.mirror.known().extend(other.map(|known| (href, known)));
        removed
    }

    /// The event's record, if this resource would take the event back to an earlier version.
    pub(super) fn reverted_by(
        &self,
        uid: &str,
        found: &Resource,
    ) -> Result<Option<SyncRecord>, DeliveryError> {
        let record = self.mirror.last_record(self.subscription.id, uid)?;
        Ok(record.filter(|record| {
            let is_earlier = record.trail.is_change_held || record.trail.contains(found);
            is_earlier
                && !is_same(&record.text, &found.text)
                && guard::differs_beyond_attendees(&record.text, &found.text)
        }))
    }
}
