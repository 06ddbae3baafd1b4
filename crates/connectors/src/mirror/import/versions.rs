//! Chooses the earlier version that a remote item is compared with, so that only users' edits are imported.
//!
//! That version, `baseline`, is usually the one in the item's sync record. Fasti's own writes are the exceptions:
//!
//! - The item may echo a write that seemed to fail, but took effect.
//! - The item's seal may show that this or another office wrote its values.
//! - The item may be the stand-in for a private event.
//!
//! For example, Fasti moves a meeting to 10:00, and the request times out but takes effect. The next poll finds 10:00 where the
//! record says 9:00. Importing that as an edit could undo a later move to 11:00, so the item becomes its own baseline.
//!
//! In this file, "the service" is Microsoft 365 or Google.

use std::collections::BTreeSet;

use fasti_base::ids::EntryHash;
use fasti_calendar::{Object, ical};
use fasti_events::scheduling::remove_room_labels;
use fasti_events::status::Status;
use fasti_model::command::{
    CopyField, CopyOutcome, CopyOwner, Observation, Provenance, Scheduling, Version,
};
use fasti_model::systems::Direction;
use fasti_outbound::error::ImportError;
use fasti_outbound::import::Refusal;
use fasti_query::Reader;

use super::submit::HoldScope;
use super::{Baseline, Importer, Phase, uid_of};
use crate::mirror::identity::UidRelation;
use crate::mirror::stored::legacy_seal::{self, VersionWriter};
use crate::mirror::{LastSync, SyncRecord, lock, shorten};
use crate::remote::{Limits, Resource, is_same, occurrence_people};

impl Importer {
    /// Imports an item's current version.
    pub(super) async fn import_item(
        &self,
        href: String,
        found: Resource,
        event: Object,
        claim: UidRelation,
    ) -> Result<CopyOutcome, Refusal> {
        let mirror = &self.mirror;
        let uid = uid_of(&event).to_owned();
        let mut last_sync =
            mirror.last_sync(self.subscription.id, &uid).map_err(Refusal::Temporary)?;
        let last = last_sync.as_ref().map(|sync| &sync.record);

        // The event may have had another href. Unless that item is listed as deleted, the event now has two.
        let last_href = last.map(|last| last.href.clone());
        let moved_from = last_href.filter(|old| *old != href && mirror.has_event_at(old, &uid));
        let duplicate = moved_from.clone().filter(|old| !self.queue.is_deleted(old));
        if let Some(old) = &duplicate
            && claim != UidRelation::Supersedes
            && !self.invitation_replaces_copy(&found, last)
        {
            let error = ImportError::DuplicateUid { href: old.clone(), uid };
            return Err(Refusal::Permanent(error.into()));
        }

        // The item may have taken the href of another event, which is then deleted.
        if let Some(other) = self.uid_at(&href)
            && other != uid
            && self.import_deletion(&href, &other, None).await? == CopyOutcome::Deferred
        {
            return Ok(CopyOutcome::Deferred);
        }

        let is_replacement =
            last.is_some_and(|last| self.is_replaced_by_service(&href, &found, last));
        let echo = self.echoed_heads(&uid, &href, &found, last);
        let is_marked = self.queue.writer_of(&href, &uid).is_some();
        let origin = match last {
            None if is_marked => Some(Provenance::Copy),
            None => origin_of_new_item(&uid, &found),
            Some(_) if is_replacement && is_marked => Some(Provenance::Copy),
            // The original has moved here from another calendar.
            Some(_) if is_replacement && echo.is_none() => Some(Provenance::Moved),
            Some(last) => last.origin,
        };

        // An item that has no version in common with the record is imported as a new one.
        if let Some(last) = last {
            let is_duplicate =
                moved_from.as_ref().is_some_and(|old| is_separate_creation(&found, last, old));
            // A private event that moved here is not an edit of its stand-in.
            let is_other_item = is_replacement || moved_from.is_some();
            let replaces_stand_in = is_other_item && mirror.is_stand_in(&uid, last);
            let is_unrelated = is_duplicate || replaces_stand_in;
            if is_unrelated && !is_same(&last.text, &found.text) {
                last_sync = None;
            }
        }

        let outcome = if self.queue.must_hold(&href) && last_sync.is_some() {
            self.hold(&uid, href, Some(found.etag), HoldScope::Calendar).await?
        } else {
            let invited = found.identity.invited();
            let record = SyncRecord { origin, ..mirror.new_record(&uid, &href, found) };
            self.compare(event, record, last_sync, echo, invited).await?
        };

        if outcome != CopyOutcome::Deferred {
            if let Some(old) = moved_from {
                mirror.known().remove(&old);
            }
            if let Some(old) = duplicate {
                self.delete_duplicate(&old).await.map_err(Refusal::Temporary)?;
            }
        }
        Ok(outcome)
    }

    /// The UID of the event that an href had when it was last read or written.
    fn uid_at(&self, href: &str) -> Option<String> {
        let known = self.mirror.known();
        known.get(href).filter(|item| item.etag.is_some()).map(|item| item.uid.clone())
    }

    /// Whether a service has put an item that Fasti did not create in place of the event's earlier one.
    fn is_replaced_by_service(&self, href: &str, found: &Resource, last: &SyncRecord) -> bool {
        let is_service = self.mirror.remote.scheduling() == Scheduling::Service;
        let is_created_by_fasti = found.identity.uid_if_copied.is_some();
        is_service && !is_created_by_fasti && last.href != href
    }

    /// Whether an invitation has arrived beside the copy that Fasti created, and takes its place.
    fn invitation_replaces_copy(&self, found: &Resource, last: Option<&SyncRecord>) -> bool {
        found.owner.invitee().is_some()
            && self.mirror.options.direction == Direction::Both
            && last.is_some_and(|last| last.owner == CopyOwner::Shared)
    }

    /// The heads of the failed write that the item repeats, if it is an echo.
    fn echoed_heads(
        &self,
        uid: &str,
        href: &str,
        found: &Resource,
        last: Option<&SyncRecord>,
    ) -> Option<Vec<EntryHash>> {
        let remote = &self.mirror.remote;
        let could_be_written = match last {
            Some(last) => {
                let is_expected_href = last.href == href || last.etag.is_none();
                let is_expected_owner =
                    remote.scheduling() != Scheduling::Service || last.owner == found.owner;
                is_expected_href && is_expected_owner
            }
            None => found.owner == CopyOwner::Shared,
        };
        if !could_be_written {
            return None;
        }

        lock(&self.mirror.unconfirmed)
            .of(uid)
            .find(|write| remote.differs(&write.text, Some(found)) == Ok(false))
            .map(|write| write.heads.clone())
    }

    /// Chooses the baseline, and submits both versions.
    ///
    /// `record` describes the item as it is now. `echo` has the heads of a failed write that the item repeats. `invited` has the
    /// guests that the server reports as invited.
    async fn compare(
        &self,
        mut event: Object,
        mut record: SyncRecord,
        last_sync: Option<LastSync>,
        mut echo: Option<Vec<EntryHash>>,
        invited: BTreeSet<String>,
    ) -> Result<CopyOutcome, Refusal> {
        let mirror = &self.mirror;
        let uid = uid_of(&event).to_owned();
        let last = last_sync.as_ref().map(|sync| &sync.record);
        if let Some(last) = last {
            record.trail = last.next_trail();
            record.local = last.local.clone();
            record.room_added_at = last.room_added_at;
        }

        let mut observed = mirror.observe(&record, &uid);
        observed.invited = invited;
        observed.needs_delivery = self.queue.is_reread(&record.href) && record.is_busy_policy(&uid);
        mirror.observe_partial(&uid, &mut record, last, &mut observed);
        let source = self.read_seals(&mut record, last, &mut observed);
        observed.is_sealed = source == VersionWriter::Writer;

        let is_service = observed.scheduling == Scheduling::Service;
        let had_other_role =
            last.is_some_and(|last| last.owner.is_former() || last.owner.invitee().is_some());
        let became_organizer = record.owner == CopyOwner::Organizer && had_other_role;
        let became_stand_in = observed.partial.contains(&CopyField::Details)
            && last.is_some_and(|last| !mirror.is_stand_in(&uid, last));

        let mut before = last_sync.and_then(|sync| self.baseline(sync, &event));
        if let Some(before) = &before
            && is_service
        {
            // A seal does not cover an occurrence's rooms.
            let edited = occurrence_people::changed(&before.event, &event);
            observed.sealed.retain(|path| !edited.contains(path));
        }

        // Another office that shares the calendar has written its stand-in over this office's details.
        if echo.is_none()
            && became_stand_in
            && record.owner == CopyOwner::Shared
            && let Some(Baseline { heads, .. }) = &before
            && Reader::office(&*mirror.disk).has_private_details(&uid).unwrap_or_default()
        {
            echo = Some(heads.clone());
        }

        match (echo, &mut before) {
            // The item is its own baseline, so it has no edits.
            (Some(heads), _) => {
                let mut written = event.clone();
                // Fasti does not write these services' attendees, so their changes still count.
                if let Some(Baseline { event: last, .. }) = before
                    && is_service
                {
                    occurrence_people::replace(&mut written, &last);
                    written.extend(last.into_iter().filter(|(name, _)| name == "participants"));
                }
                observed.needs_delivery = true;
                before = Some(Baseline { event: written, heads });
            }
            // The legacy seal shows a write of this subscription whose record was lost, as in a crash.
            (None, Some(before)) if source == VersionWriter::Unconfirmed => {
                observed.needs_delivery = true;
                before.event = legacy_seal::as_written(&event, &before.event);
            }
            // Another calendar has organized the meeting since that version, so this copy replaces it as a whole.
            (None, Some(before)) if became_organizer => {
                observed.became_organizer = true;
                before.event.shift_remove("replyTo");
            }
            // The usual case: the baseline is the last sync, if there was one.
            (None, before) => {
                let before = before.as_mut().map(|before| &mut before.event);
                self.align(&uid, &record.owner, &observed, before, &mut event);
            }
        }
        self.import(&uid, Some(event), before, record, observed).await
    }

    /// Adds the findings of the item's seal to `observed`. If it has none, returns the source that the legacy seal shows.
    fn read_seals(
        &self,
        record: &mut SyncRecord,
        last: Option<&SyncRecord>,
        observed: &mut Observation,
    ) -> VersionWriter {
        let Some(last) = last else { return VersionWriter::User };
        // A rollback that an operator accepts returns to older seals.
        if self.phase == Phase::Resolving {
            return VersionWriter::User;
        }

        let id = self.subscription.id;
        match self.mirror.observe_seal(id, record, last, observed) {
            Some(()) => VersionWriter::User,
            None => legacy_seal::source(id, record, last),
        }
    }

    /// The item's version at its last sync, with its heads. `None` if that text is unreadable.
    fn baseline(&self, last_sync: LastSync, event: &Object) -> Option<Baseline> {
        let LastSync { record, heads } = last_sync;
        // An erased event's item is unchanged while it is canceled, even if another event now has the UID.
        let is_remnant = record.text.is_empty() && Status::has_cancellation(event);
        let version = if is_remnant { event.clone() } else { self.last_version(&record).ok()? };
        Some(Baseline { event: version, heads })
    }

    /// Adjusts the two versions to Fasti's event, so that the server's own form and unfinished writes are not taken for edits.
    fn align(
        &self,
        uid: &str,
        owner: &CopyOwner,
        observed: &Observation,
        before: Option<&mut Object>,
        event: &mut Object,
    ) {
        let mirror = &self.mirror;
        if owner.invitee().is_some() {
            return;
        }
        let Ok(Some(mut here)) = Reader::office(&*mirror.disk).event_in(uid, Version::Effective)
        else {
            return;
        };
        // The organizer's copy replaces such a meeting as a whole.
        if *owner == CopyOwner::Organizer && !observed.may_write(owner, &here.event) {
            return;
        }

        remove_room_labels(&mut here.event);
        shorten::shorten(&mut here.event, Limits { days: None, ..mirror.limits }, Some(event));
        if let Some(before) = before {
            mirror.remote.align(&here.event, before, event);
        } else if *owner == CopyOwner::Shared && mirror.remote.is_unfinished(&here.event, event) {
            // An interrupted write is not a user's edit. The next delivery completes it.
            *event = ical::as_read(&here.event);
        }
    }
}

/// Whether Fasti created `found` with another request than the `last` item at `old_href`, and not to replace it. Such
/// duplicates have no common version: the remaining one may be outdated rather than edited.
fn is_separate_creation(found: &Resource, last: &SyncRecord, old_href: &str) -> bool {
    let identity = &found.identity;
    identity.creation.is_some()
        && identity.creation != last.creation
        && identity.replaces.as_deref() != Some(old_href)
}

/// How an unmarked item without a record came into the calendar. Only Outlook's items tell whether Fasti created them.
fn origin_of_new_item(uid: &str, found: &Resource) -> Option<Provenance> {
    let identity = &found.identity;
    let is_created_by_fasti = identity.uid_if_copied.as_ref().is_some_and(|own| own != uid);
    if is_created_by_fasti {
        // A series that Fasti created as a replacement may stand for an original.
        identity.replaces.is_none().then_some(Provenance::Copy)
    } else {
        identity.is_original.then_some(Provenance::Original)
    }
}
