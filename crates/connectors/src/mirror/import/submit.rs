//! Sends an import to the core, with the facts that only the connector knows (an [`Observation`]).
//!
//! The core compares a remote item's two versions, decides what the difference may change, and stores the item's new sync record.
//! For a held change, only the record is stored, and the event stays as it is.

use std::sync::atomic::Ordering;

use fasti_calendar::Object;
use fasti_events::status::Status;
use fasti_events::timing;
use fasti_model::command::{CopyOutcome, CopyOwner, ImportCopy, ImportEdit, Observation};
use fasti_outbound::import::{Refusal, ask};
use fasti_outbound::report::Report;

use super::{Baseline, Importer, Phase, added_rooms};
use crate::mirror::loops::LoopKey;
use crate::mirror::{LastSync, SyncRecord, guard, lock, roles};

/// Whether a hold casts doubt on other changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum HoldScope {
    /// The calendar looks restored or emptied, so further deletions and reversions are held too.
    Calendar,
    /// This change needs a decision by itself, as the deletion of a policy does.
    Item,
}

/// Whether the core must deliver the event to the calendar again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Redelivery {
    Needed,
    NotNeeded,
}

impl Importer {
    /// Imports an item's current `event`, or with `None` its disappearance.
    ///
    /// `before` is `None` for a new item.
    pub(super) async fn import(
        &self,
        uid: &str,
        event: Option<Object>,
        before: Option<Baseline>,
        mut record: SyncRecord,
        mut observed: Observation,
    ) -> Result<CopyOutcome, Refusal> {
        let mirror = &self.mirror;
        let subscription = self.subscription.id;
        lock(&mirror.loops).note_import(&LoopKey::of(uid, event.as_ref(), before.is_some()));

        observed.is_confirmed = self.phase == Phase::Resolving;
        observed.is_first_sync = self.phase == Phase::FirstSync;
        if before.is_some() {
            observed.unwritten_since = lock(&mirror.unwritten).since(uid).unwrap_or_default();
        } else {
            observed.writer = self.queue.writer_of(&record.href, uid).cloned();
        }
        // A new item removes nothing unless it is canceled, and a first sync has too many to look them all up.
        if before.is_some() || event.as_ref().is_some_and(Status::has_cancellation) {
            observed.has_rival = mirror.has_rival(subscription, uid).map_err(Refusal::Temporary)?;
        }

        if let Some(event) = &event {
            let before = before.as_ref().map(|before| &before.event);
            self.note_edits(uid, before, event, &mut record);
            if before.is_some_and(|before| timing::is_shortened(before, event)) {
                self.has_shortened_series.store(true, Ordering::Relaxed);
            }
        }

        let is_room_calendar = self.subscription.filter.room.is_some();
        let owner = match record.owner.clone() {
            // A room's calendar needs the event again if it books the room again.
            owner if is_room_calendar && owner.is_former() => {
                record = SyncRecord { owner: CopyOwner::Shared, ..record.deleted() };
                owner
            }
            // A room can be invited like a person.
            CopyOwner::Attendee(address) if is_room_calendar => CopyOwner::Room(address),
            owner => owner,
        };

        let edit = ImportEdit {
            owner,
            subscription,
            uid: uid.to_owned(),
            event,
            before: before.map(|before| (before.event, before.heads)),
            calendar: mirror.options.calendar.clone(),
            receipt: record.encode(),
        };
        let request = Box::new(ImportCopy { edit, observed });
        let outcome =
            ask::<ImportCopy>(&self.reports, |reply| Report::Observed(request, reply)).await?;

        match outcome {
            CopyOutcome::Deferred => {}
            CopyOutcome::Held => {
                return Box::pin(self.hold(uid, record.href, record.etag, HoldScope::Item)).await;
            }
            // The item became part of a policy's meeting, which has an item of its own.
            CopyOutcome::Absorbed => {
                self.delete_duplicate(&record.href).await.map_err(Refusal::Blocked)?;
            }
            _ => self.record_import(uid, &record, outcome),
        }
        Ok(outcome)
    }

    /// Notes in the record which local fields a user changed, and whether a guest added a room.
    fn note_edits(
        &self,
        uid: &str,
        before: Option<&Object>,
        event: &Object,
        record: &mut SyncRecord,
    ) {
        record.local.add_changed(before.unwrap_or(&Object::new()), event);

        let is_invitation = record.owner.invitee().is_some();
        // An item that a first sync finds may be old.
        let is_recent = before.is_some() || self.phase != Phase::FirstSync;
        if is_invitation && is_recent && added_rooms::is_added(&self.mirror, uid, before, event) {
            record.room_added_at = Some(guard::now());
        }
    }

    /// Updates the state in memory once the core has stored the record.
    fn record_import(&self, uid: &str, record: &SyncRecord, outcome: CopyOutcome) {
        self.mirror.set_known(&record.href, uid, record.etag.as_deref());
        self.mirror.note_change(uid, record.etag.is_some());
        self.added_rooms.watch(uid, record);

        let mut warnings = lock(&self.mirror.meeting_warnings);
        warnings.remove(uid);
        if outcome == CopyOutcome::Ignored {
            warnings.insert(uid.to_owned(), roles::MAY_BE_A_COPY);
        }
    }

    /// Stores a record without a change to its event, by importing a version that equals its baseline.
    pub(super) async fn store_record(
        &self,
        uid: &str,
        baseline: Baseline,
        record: SyncRecord,
        redelivery: Redelivery,
    ) -> Result<CopyOutcome, Refusal> {
        let mut observed = self.mirror.observe(&record, uid);
        observed.needs_delivery = redelivery == Redelivery::Needed;
        self.import(uid, Some(baseline.event.clone()), Some(baseline), record, observed).await
    }

    /// Holds an item's change for an operator's decision, or without an ETag its deletion. Only the ETag advances, so that a
    /// delivery can overwrite the item.
    pub(super) async fn hold(
        &self,
        uid: &str,
        href: String,
        etag: Option<String>,
        scope: HoldScope,
    ) -> Result<CopyOutcome, Refusal> {
        let last_sync =
            self.mirror.last_sync(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        let Some(LastSync { record: mut last, heads }) = last_sync else {
            return Ok(CopyOutcome::Deferred);
        };
        let event = self.last_version(&last).map_err(Refusal::Permanent)?;

        last.trail.is_change_held |= etag.is_some();
        last.trail.is_held_alone = scope == HoldScope::Item;
        let record = SyncRecord { href, etag, ..last };
        let outcome = self
            .store_record(uid, Baseline { event, heads }, record, Redelivery::NotNeeded)
            .await?;
        Ok(if outcome == CopyOutcome::Deferred { outcome } else { CopyOutcome::Held })
    }
}
