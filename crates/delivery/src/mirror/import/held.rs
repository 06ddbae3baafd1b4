//! Reports the remote changes that the guard holds, and applies the decision on them.

use std::sync::Arc;

use fasti_core::command::{CopyOutcome, CopyOwner, Observation};
use fasti_core::query::Reader;

use super::{Importer, Removal, uid_of};
use crate::error::{DeliveryError, ImportError};
use crate::import::Refusal;
use crate::mirror::guard;
use crate::mirror::identity::Claim;
use crate::mirror::{Receipt, lock};
use crate::remote::{Resource, is_same};

/// Held events that the warning names.
const EXAMPLES_MAX: usize = 5;

impl Importer {
    /// See [`crate::Deliverer::resolve_held`].
    pub(crate) async fn resolve_held(
        mut self,
        accept: Option<bool>,
    ) -> Result<Vec<String>, DeliveryError> {
        let mirror = Arc::clone(&self.mirror);
        mirror.open(self.subscription.id).await?;
        let _turn = mirror.turn.write().await;
        self.load_known()?;
        let mut failure = None;
        if let Some(accept) = accept {
            for uid in &self.held {
                let outcome = if accept { self.accept(uid).await } else { self.reject(uid).await };
                let error = match outcome {
                    Ok(true) => continue,
                    Ok(false) => ImportError::DeliveryInProgress.into(),
                    Err(Refusal::Permanent(error) | Refusal::Blocked(error)) => error,
                    Err(Refusal::Temporary(error)) => return Err(error),
                };
                failure = Some(ImportError::StillHeld { uid: uid.clone(), error: Box::new(error) });
            }
            mirror.conflict.notify_one();
        }
        match failure {
            Some(error) => Err(error.into()),
            None => Ok(self.held.into_iter().collect()),
        }
    }

    /// Ends the hold on a copy that Fasti does not write back. Other holds end with their delivery.
    async fn reject(&self, uid: &str) -> Result<bool, Refusal> {
        let agreed = self.mirror.agreed(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        let Some((receipt, heads)) = agreed else { return Ok(true) };
        let here = Reader::office(&*self.mirror.disk)
            .event(uid)
            .map_err(|error| Refusal::Temporary(error.into()))?;
        let is_withheld = here.is_some_and(|here| match receipt.owner {
            CopyOwner::Shared => self.mirror.outranks(&receipt, uid, &here.event),
            _ => {
                receipt.owner.invitee().is_some()
                    && !self.mirror.may_write(&receipt.owner, &here.event)
            }
        });
        if !is_withheld {
            return Ok(true);
        }
        let event = self.last_version(&receipt).map_err(Refusal::Permanent)?;
        let Some(receipt) = receipt.released() else { return Ok(true) };
        let last = Some((event.clone(), heads));
        let outcome = self.import(uid, Some(event), last, receipt, Observation::default()).await?;
        Ok(outcome != CopyOutcome::Deferred)
    }

    /// Imports the server's current state of a held event.
    async fn accept(&self, uid: &str) -> Result<bool, Refusal> {
        let agreed = self.mirror.agreed(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        let Some((Receipt { href, .. }, _)) = agreed else { return Ok(true) };
        let fetched = self.mirror.remote.fetch(std::slice::from_ref(&href)).await;
        let fetched = fetched.map_err(Refusal::Temporary)?.pop();
        let Some((_, found)) = fetched else { return Ok(false) };
        if let Some(found) = found.map_err(Refusal::Permanent)? {
            let event = self.identified(&href, &found).map_err(Refusal::Permanent)?;
            if uid_of(&event) == uid {
                return self.take(href, found, event, Claim::Original).await;
            }
        }
        // Another event may have taken its href.
        let other = self.mirror.known().get(&href).filter(|known| known.uid != uid).cloned();
        let removed = self.remove(&href, uid, Removal::Accept).await;
        self.mirror.known().extend(other.map(|known| (href, known)));
        removed
    }

    /// Forgets holds that have ended, and returns the receipts of the others.
    pub(super) fn refresh_held(&mut self) -> Vec<Receipt> {
        let mut receipts = Vec::new();
        self.held.retain(|uid| match self.mirror.agreed(self.subscription.id, uid) {
            Ok(Some((receipt, _))) if receipt.is_held() => {
                receipts.push(receipt);
                true
            }
            other => other.is_err(),
        });
        receipts
    }

    /// The event's receipt, if this resource would take the event back to an earlier version.
    pub(super) fn reverted_by(
        &self,
        uid: &str,
        found: &Resource,
    ) -> Result<Option<Receipt>, DeliveryError> {
        let receipt = self.mirror.agreed(self.subscription.id, uid)?.map(|(receipt, _)| receipt);
        Ok(receipt.filter(|receipt| {
            (receipt.trail.reverted || receipt.trail.contains(found))
                && !is_same(&receipt.text, &found.text)
                && guard::differs_beyond_attendees(&receipt.text, &found.text)
        }))
    }

    pub(super) fn refusals(&mut self) -> Option<String> {
        let held = self.refresh_held();
        if !held.is_empty() {
            let gone = held.iter().filter(|receipt| receipt.etag.is_none()).count();
            let alone = held
                .iter()
                .filter(|receipt| receipt.etag.is_none() && receipt.trail.is_held_alone)
                .count();
            let counts = [
                (alone, "policies were deleted from the remote calendar"),
                (
                    gone - alone,
                    "events were deleted from the remote calendar within a short time or by a restore",
                ),
                (
                    held.len() - gone,
                    "events were reverted to an older version in the remote calendar",
                ),
            ];
            let counts = counts.iter().filter(|(count, _)| *count > 0);
            let counts: Vec<_> = counts.map(|(count, what)| format!("{count} {what}")).collect();
            let examples: Vec<_> = self.held.iter().take(EXAMPLES_MAX).cloned().collect();
            let name = &self.subscription.name;
            let mut warning = format!(
                "held for a decision: {} (such as {}). Run `fasti subscription resolve {name:?}` with `--keep fasti` or `--keep remote`",
                counts.join(", and "),
                examples.join(", ")
            );
            if !self.deletions.is_empty() {
                warning += &format!(
                    ". {} recent deletions were already applied; see `fasti undo --person \"system:{name}\"`",
                    self.deletions.len()
                );
            }
            return Some(warning);
        }
        let Some((href, (_, reason))) = self.refused.first_key_value() else {
            let unsent = lock(&self.mirror.unsent);
            let unsent = unsent.first_key_value().map(|(uid, reason)| format!("{uid} {reason}"));
            return unsent.or_else(|| lock(&self.mirror.notes).warning());
        };
        let more = match self.refused.len() - 1 {
            0 => String::new(),
            more => format!(" (and {more} more)"),
        };
        Some(format!("cannot import {href}: {reason}{more}"))
    }
}
