//! Reports held changes and other import problems, and applies an operator's decision on the held ones.
//!
//! A remote change is *held* if it looks like an accident, such as a restored backup or an emptied calendar. The hold is
//! noted in the event's *sync record*, which describes the remote item as it was at its last sync.

use std::sync::Arc;

use fasti_core::command::{CopyOutcome, CopyOwner};
use fasti_core::outbox::{Direction, edit_notes};
use fasti_core::query::Reader;
use fasti_outbound::error::{DeliveryError, ImportError};
use fasti_outbound::import::Refusal;

use super::submit::Redelivery;
use super::{Baseline, Importer, RefusedItem, uid_of};
use crate::mirror::guard;
use crate::mirror::identity::Claim;
use crate::mirror::{LastSync, SyncRecord, lock};
use crate::remote::{Resource, is_same};

/// How many events a warning names.
const EXAMPLES_MAX: usize = 5;

impl Importer {
    /// Accepts or rejects all held changes, or with `None` only lists them. Returns their UIDs. See
    /// `Deliverer::resolve_held`.
    pub async fn resolve_held(
        mut self,
        accept: Option<bool>,
    ) -> Result<Vec<String>, DeliveryError> {
        let mirror = Arc::clone(&self.mirror);
        mirror.open(self.subscription.id).await?;
        let _guard = mirror.sync_lock.write().await;
        self.load_known()?;
        self.is_resolving = true;

        let mut failure = None;
        if let Some(accept) = accept {
            for uid in &self.held {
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
            None => Ok(self.held.into_iter().collect()),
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
                return self.import_item(href, found, event, Claim::Original).await;
            }
        }

        // The event's item is gone. Another event may have taken its href, and must stay known there.
        let other = self.mirror.known().get(&href).filter(|known| known.uid != uid).cloned();
        let removed = self.import_deletion(&href, uid, None).await;
        self.mirror.known().extend(other.map(|known| (href, known)));
        removed
    }

    /// Forgets holds that have ended, and returns the records of the others.
    pub(super) fn refresh_held(&mut self) -> Vec<SyncRecord> {
        let mut records = Vec::new();
        self.held.retain(|uid| match self.mirror.last_record(self.subscription.id, uid) {
            Ok(Some(record)) if record.is_held() => {
                records.push(record);
                true
            }
            Ok(_) => false,
            Err(_) => true,
        });
        records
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

    /// The subscription's most important problem: held changes, or else refused items, or else minor warnings.
    pub(super) fn warning(&mut self) -> Option<String> {
        let held = self.refresh_held();
        if !held.is_empty() {
            return Some(self.held_warning(&held));
        }

        if let Some((href, RefusedItem { reason, .. })) = self.refused.first_key_value() {
            let more = match self.refused.len() - 1 {
                0 => String::new(),
                more => format!(" (and {more} more)"),
            };
            return Some(format!("cannot import {href}: {reason}{more}"));
        }

        let meetings = lock(&self.mirror.meeting_warnings);
        let meeting = meetings.first_key_value().map(|(uid, reason)| format!("{uid} {reason}"));
        let warnings = [meeting.or_else(|| self.undone_edits()), self.added_rooms.warning()];
        warnings.into_iter().flatten().reduce(|first, next| format!("{first}; {next}"))
    }

    /// Counts the held changes by kind, and says how to decide on them.
    fn held_warning(&self, held: &[SyncRecord]) -> String {
        let (policies, events): (Vec<_>, Vec<_>) =
            held.iter().partition(|record| record.trail.is_held_alone);
        let deleted = events.iter().filter(|record| record.etag.is_none()).count();
        let reverted = events.len() - deleted;
        let counts = [
            (policies.len(), "policies were deleted or canceled in the remote calendar"),
            (
                deleted,
                "events were deleted from the remote calendar within a short time or by a restore",
            ),
            (reverted, "events were reverted to an older version in the remote calendar"),
        ];
        let counts = counts.iter().filter(|(count, _)| *count > 0);
        let counts: Vec<_> = counts.map(|(count, kind)| format!("{count} {kind}")).collect();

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
        warning
    }

    /// Lists the edits that were undone in the last day.
    fn undone_edits(&self) -> Option<String> {
        let mut notes = edit_notes(&*self.mirror.disk, &self.subscription.name).ok()?;
        notes.retain(|note| note.is_undone && guard::now() - note.time < guard::DAY_MS);
        if notes.is_empty() || self.mirror.options.direction != Direction::Both {
            return None;
        }

        let examples = notes.iter().take(EXAMPLES_MAX);
        let mut lines: Vec<_> =
            examples.map(|note| format!("an edit of {} {}", note.uid, note.text)).collect();
        if notes.len() > EXAMPLES_MAX {
            let more = notes.len() - EXAMPLES_MAX;
            lines.push(format!("And {more} more"));
        }
        Some(lines.join(". "))
    }
}
