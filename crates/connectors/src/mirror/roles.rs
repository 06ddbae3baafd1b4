//! Decides whether Fasti may write to a copy of a meeting, given the role of the calendar's owner.
//!
//! The owner is the meeting's organizer or an invitee. The role is `Shared` if the event has no guests, or the owner's part in
//! it is unknown. The copy's [`SyncRecord`] has no ETag once the copy is deleted.
//!
//! A delivery asks these questions before it writes. If the answer is no, [`Mirror::note_forbidden_write`] warns the operator
//! where that matters.

use std::collections::BTreeSet;

use fasti_calendar::{Object, ical};
use fasti_events::address;
use fasti_events::origin::{is_external_meeting, is_invited_elsewhere};
use fasti_events::participant::Participant;
use fasti_events::privacy::Privacy;
use fasti_events::scheduling::{awaits_occurrence_response, keep_personal};
use fasti_events::status::Status;
use fasti_model::command::{CopyOwner, Provenance};
use fasti_model::systems::{Delivery, DeliveryState};
use fasti_outbound::error::DeliveryError;
use fasti_query::Reader;
use serde_json::Value;

use super::partial::Outgoing;
use super::{Mirror, SyncRecord, lock};
use crate::remote::event_in;

// Warnings about a meeting. Each follows its UID.
const ONLY_INVITED: &str = "has another time or status in Fasti, but this calendar holds only an invitation: ask the organizer to change the meeting";
const OWNER_UNKNOWN: &str = "has another time or status in Fasti, which is not written here because this may be its organizer's calendar: set the `address` option";
const IN_CONFLICT: &str = "has a cancellation that is not sent to its organizer's calendar while a conflict is open: resolve the conflict";
pub(super) const MAY_BE_A_COPY: &str = "was changed or deleted in this calendar, which may have only a copy, so it is unchanged in Fasti: change the original, or resend the event to restore the copy. A meeting's organizer needs the `address` option";

impl Mirror {
    pub(super) fn may_write(&self, record: &SyncRecord, uid: &str, event: &Object) -> bool {
        self.observe(record, uid).may_write(&record.owner, event)
    }

    /// Whether an invitee deleted their copy, and has not been asked again since.
    pub(super) fn has_declined(&self, record: &SyncRecord, event: &Object) -> bool {
        let Some(invitee) = record.owner.invitee() else { return false };
        let is_deleted = record.etag.is_none() && !record.is_held();
        if !is_deleted {
            return false;
        }

        let is_asked_again =
            self.remote.scheduling().writes_invitation(event) && is_expected(event, invitee);
        !is_asked_again
    }

    /// Whether the calendar gets this meeting from its organizer, so that Fasti's copy would be a duplicate.
    pub(super) fn awaits_invitation(&self, event: &Object) -> bool {
        let is_owner = |participant: &Participant| {
            participant
                .email()
                .zip(self.remote.address())
                .is_some_and(|(one, other)| one.eq_ignore_ascii_case(other))
        };
        is_invited_elsewhere(event)
            && !self.remote.scheduling().writes_invitation(event)
            && Participant::all(event).iter().any(is_owner)
    }

    /// Whether the calendar has invitations to single occurrences of a series. Those that were imported before the series
    /// are now duplicates, so they are read again.
    pub(super) fn reread_occurrences(&self, uid: &str) -> bool {
        let all = lock(&self.occurrence_invitations);
        let hrefs = all.iter().filter(|(series, _)| series == uid).map(|(_, href)| href);
        lock(&self.rereads).extend(hrefs.clone().cloned());
        hrefs.count() > 0
    }

    /// Whether the calendar has its own item of a meeting, which the importer has yet to read. If so, requests that.
    ///
    /// For example, Bob's calendar brought in Ann's meeting, and Ann's is connected next. A write would take her original for
    /// Fasti's copy. The import delivers the event again.
    pub(super) async fn request_unread_original(
        &self,
        delivery: &Delivery,
    ) -> Result<bool, DeliveryError> {
        if !self.is_read() || !is_invited_elsewhere(&delivery.event) {
            return Ok(false);
        }
        let Some((href, item)) = self.remote.find(&delivery.uid).await? else { return Ok(false) };
        if self.new_record(&delivery.uid, &href, item).origin == Some(Provenance::Copy) {
            return Ok(false);
        }

        lock(&self.rereads).insert(href);
        self.wake_importer.notify_one();
        Ok(true)
    }

    /// Whether a missing copy went to another calendar. Only its owner can move an event.
    pub(super) async fn has_moved(&self, record: &SyncRecord) -> Result<bool, DeliveryError> {
        Ok(record.owner.invitee().is_none() && self.remote.has_moved(&record.href).await?)
    }

    /// Whether the delivery must wait for a conflict's resolution, which delivers the event again.
    /// Deleting the organizer's copy cancels the meeting for every guest, and cannot be undone.
    pub(super) fn defers_deletion(&self, record: &SyncRecord, delivery: &Delivery) -> bool {
        let must_wait = delivery.has_rival_edits
            && record.owner == CopyOwner::Organizer
            && record.etag.is_some()
            && event_in(&record.text).is_ok_and(|copy| cancels(&copy, &delivery.event));
        if must_wait {
            lock(&self.meeting_warnings).insert(delivery.uid.clone(), IN_CONFLICT);
        } else {
            lock(&self.meeting_warnings).remove(&delivery.uid);
        }
        must_wait
    }

    /// Whether the delivery would replace a private item's details with "Busy".
    /// A new organizer's subscription may not be entitled to the details.
    pub(super) fn would_erase_details(&self, record: &SyncRecord, delivery: &Delivery) -> bool {
        let uid = &delivery.uid;
        if !self.lacks_details(uid, &delivery.event) {
            return false;
        }

        let is_original =
            record.owner == CopyOwner::Organizer || record.origin == Some(Provenance::Moved);
        if !is_original && !self.may_have_unknown_details(record, delivery) {
            return false;
        }
        let is_private =
            event_in(&record.text).is_ok_and(|copy| Privacy::of(&copy) != Privacy::Public);
        is_private && !self.is_stand_in(uid, record)
    }

    /// Whether an item may be another office's, with details that this office does not have.
    fn may_have_unknown_details(&self, record: &SyncRecord, delivery: &Delivery) -> bool {
        let uid = &delivery.uid;
        let (_, office) = delivery.source;
        let is_other_office = |writer: &str| !office.to_string().starts_with(writer);
        // An item of unknown origin may be the original that another office imports.
        let may_be_others =
            record.origin.is_none() || record.writer.as_deref().is_some_and(is_other_office);
        if !may_be_others {
            return false;
        }

        match Reader::office(&*self.disk).event(uid) {
            Ok(Some(here)) => self.lacks_details(uid, &here.event),
            Ok(None) => false,
            Err(_) => true,
        }
    }

    /// Warns or asks for an import, because a delivery may not be written. Returns the record if that ends a hold.
    pub(super) fn note_forbidden_write(
        &self,
        record: SyncRecord,
        delivery: &Delivery,
    ) -> Option<SyncRecord> {
        if record.owner == CopyOwner::Organizer {
            // Reading the organizer's copy again replaces the version that invitees' copies produced.
            if record.etag.is_some() {
                lock(&self.rereads).insert(record.href);
                self.wake_importer.notify_one();
            }
            return None;
        }

        // Warn if the calendar now shows the meeting at the wrong time.
        if record.owner == CopyOwner::Shared && differs_in_time(&record, delivery) {
            lock(&self.meeting_warnings).insert(delivery.uid.clone(), OWNER_UNKNOWN);
        } else if is_external_meeting(&delivery.event) && differs_in_time(&record, delivery) {
            lock(&self.meeting_warnings).insert(delivery.uid.clone(), ONLY_INVITED);
        } else {
            lock(&self.meeting_warnings).remove(&delivery.uid);
        }

        // Nothing restores this copy, so ending its hold would lose a decline, unless the meeting is canceled anyway.
        if Status::has_cancellation(&delivery.event) { record.released() } else { None }
    }

    /// The text that replaces a copy. It keeps the settings that belong to the calendar's owner.
    pub(super) fn written_over(&self, record: &SyncRecord, delivery: &Delivery) -> Outgoing {
        let mut delivery = delivery.clone();
        let Ok(copy) = event_in(&record.text) else { return self.outgoing(&delivery, None) };

        // A confidential meeting is only private in Fasti once it has a room, and that must not change the organizer's copy.
        if record.owner == CopyOwner::Organizer
            && Privacy::of(&delivery.event) == Privacy::Private
            && Privacy::of(&copy) == Privacy::Secret
        {
            delivery.event.insert("privacy".into(), Privacy::Secret.as_str().into());
        }

        // A guest's copy also keeps its own availability.
        let is_event_copy = record.owner == CopyOwner::Shared
            && record.origin == Some(Provenance::Copy)
            && delivery.policy.is_none();
        let is_guest_copy = record.owner.invitee().is_some() || is_event_copy;
        let is_meeting = delivery.event.contains_key("replyTo") && copy.contains_key("replyTo");
        if is_guest_copy && is_meeting {
            keep_personal(&mut delivery.event, copy);
        } else {
            record.local.keep(&mut delivery.event, copy);
        }
        self.outgoing(&delivery, Some(record))
    }
}

/// Whether a guest is invited and has not declined, or has yet to respond to an occurrence.
fn is_expected(event: &Object, guest: &str) -> bool {
    if awaits_occurrence_response(event, guest) {
        return true;
    }
    address::participants(event)
        .any(|(address, invitee)| address == guest && invitee["participationStatus"] != "declined")
}

/// Whether writing the event would cancel the copy or one of its occurrences.
fn cancels(copy: &Object, event: &Object) -> bool {
    if Status::has_cancellation(copy) {
        return false;
    }
    Status::has_cancellation(event)
        || !canceled_occurrences(event).is_subset(&canceled_occurrences(copy))
}

/// The recurrence IDs of the excluded and canceled occurrences.
fn canceled_occurrences(event: &Object) -> BTreeSet<String> {
    let overrides = event.get("recurrenceOverrides").and_then(Value::as_object);
    let canceled = overrides.into_iter().flatten().filter(|(_, patch)| {
        patch["excluded"] == true || patch.as_object().is_some_and(Status::has_cancellation)
    });
    canceled.map(|(id, _)| id.clone()).collect()
}

/// Whether Fasti's version was moved or canceled, and the copy was not.
fn differs_in_time(record: &SyncRecord, delivery: &Delivery) -> bool {
    let Ok(copy) = event_in(&record.text) else { return false };
    if record.etag.is_none() || Status::has_cancellation(&copy) {
        return false;
    }

    let ours = ical::as_read(&delivery.event);
    let is_canceled = delivery.state == DeliveryState::Cancelled && Status::has_cancellation(&ours);
    let is_moved = ["start", "duration"].iter().any(|name| ours.get(*name) != copy.get(*name));
    is_canceled || is_moved
}
