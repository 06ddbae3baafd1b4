//! Decides what a delivery does to a remote calendar: it writes the event, confirms that the calendar already has it, or
//! skips the write and finishes.
//!
//! The item's [`SyncRecord`] has no ETag if the item is gone. A *late write* is one that failed, as by a timeout, but may
//! still take effect.
//!
//! Invariants:
//!
//! - Only [`Mirror::write`] changes the item. It is conditional on the record's ETag, so it overwrites no unread edit, except
//!   in a send-only calendar, which is never imported.
//! - The record here is a copy. The core stores it only if it is returned in the [`Confirmation`], so an error leaves the
//!   stored one as it was.
//! - A skip stores a record only to end a hold.
//!
//! An event that was synced before takes these steps, and each can end the delivery:
//!
//! | Step | Question | Function |
//! |---|---|---|
//! | 1 | May Fasti write to this item, and now? | [`Mirror::put_existing`] |
//! | 2 | Which text should the item have? | The same, or [`Mirror::put_stub`] |
//! | 3 | Does the record already show that text? If not, write. | [`Mirror::write_if_needed`] |
//! | 4 | Is the record still true? If so, confirm. | The same |

use std::collections::BTreeSet;

use fasti_calendar::Object;
use fasti_events::attachments::restore_copy;
use fasti_model::systems::{Attempt, Delivery, DeliveryState, Direction};
use fasti_outbound::error::DeliveryError;
use fasti_outbound::outcome::Confirmation;

use super::guard::Trail;
use super::partial::Outgoing;
use super::record::{LastSync, SyncRecord, blanked, cancelled};
use super::{Mirror, confirmed, lock, skipped};
use crate::remote::Resource;

impl Mirror {
    /// Makes one attempt to deliver an event.
    pub(super) async fn put(&self, attempt: &Attempt) -> Result<Confirmation, DeliveryError> {
        let id = attempt.subscription.id;
        let uid = &attempt.delivery.uid;
        self.open(id).await?;
        if self.options.direction == Direction::Receive {
            // Nothing is written, but the delivery ends a hold in Fasti's favor.
            let released = self.last_record(id, uid)?.and_then(SyncRecord::released);
            return Ok(skipped(released));
        }

        let _guard = self.sync_lock.read().await;
        let last_sync = self.last_sync(id, uid)?;
        match self.with_late_write(uid, last_sync).await? {
            Some(last_sync) => self.put_existing(attempt, last_sync).await,
            None => self.put_new(attempt).await,
        }
    }

    /// Delivers an event that was never synced with this calendar.
    async fn put_new(&self, attempt: &Attempt) -> Result<Confirmation, DeliveryError> {
        let delivery = &attempt.delivery;
        if delivery.state == DeliveryState::Cancelled {
            self.check_no_late_write(&delivery.uid)?;
            return Ok(confirmed(None));
        }
        // A copy would duplicate the organizer's invitation.
        if self.awaits_invitation(&delivery.event) || self.reread_occurrences(&delivery.uid) {
            return Ok(skipped(None));
        }
        if self.request_unread_original(delivery).await? {
            return Ok(skipped(None));
        }
        self.write(attempt, &self.outgoing(delivery, None), None).await
    }

    /// Delivers an event that has been synced with this calendar before.
    async fn put_existing(
        &self,
        attempt: &Attempt,
        LastSync { record, heads }: LastSync,
    ) -> Result<Confirmation, DeliveryError> {
        let delivery = &attempt.delivery;
        let uid = &delivery.uid;
        // This comes first, because every step asks the ETag whether the item exists.
        let record = self.with_latest_etag(record, uid);

        // The owner's role in a meeting can forbid the write, as when the item is an invitation from another system.
        let is_forbidden = self.has_declined(&record, &delivery.event)
            || !self.may_write(&record, uid, &delivery.event);
        if is_forbidden {
            let released = self.note_forbidden_write(record, delivery);
            return Ok(skipped(released));
        }
        // Deleting the organizer's copy cancels the meeting for every guest, so that waits while the event has a conflict.
        if self.defers_deletion(&record, delivery) {
            return Ok(skipped(None));
        }
        // "Busy" must not replace a private item's details.
        if self.would_erase_details(&record, delivery) {
            return Ok(skipped(None));
        }

        if is_stub(&delivery.event) {
            return self.put_stub(attempt, LastSync { record, heads }).await;
        }
        let record = without_erased_details(record, delivery);
        let outgoing = self.replacement_text(&record, delivery);
        self.write_if_needed(attempt, &outgoing, LastSync { record, heads }).await
    }

    /// Delivers an event that has no content to write, by canceling the item's last text.
    async fn put_stub(
        &self,
        attempt: &Attempt,
        LastSync { mut record, heads }: LastSync,
    ) -> Result<Confirmation, DeliveryError> {
        let delivery = &attempt.delivery;

        // An erasure empties the record's text, which leaves nothing to cancel. But a held change can mean that a restored
        // server has the erased event again. Then the server's text is canceled.
        if record.text.is_empty() {
            let restored = if record.trail.is_change_held {
                self.locate(&delivery.uid, Some(&record)).await?
            } else {
                None
            };
            let Some((_, item)) = restored else { return Ok(skipped(record.released())) };
            record.text = blanked(&item.text);
        }

        let record = without_erased_details(record, delivery);
        let outgoing = canceled_last_version(&record, delivery);
        self.write_if_needed(attempt, &outgoing, LastSync { record, heads }).await
    }

    /// Writes `outgoing`, or confirms that the item already has it.
    async fn write_if_needed(
        &self,
        attempt: &Attempt,
        outgoing: &Outgoing,
        LastSync { record, heads }: LastSync,
    ) -> Result<Confirmation, DeliveryError> {
        let uid = &attempt.delivery.uid;
        let is_up_to_date = self.is_up_to_date(&record, &outgoing.text, &attempt.delivery);
        let has_new_edits = heads != attempt.heads;
        if has_new_edits && record.etag.is_some() {
            // Until the item changes, it reflects only the earlier heads. An import needs them if another office that shares
            // the calendar writes one of the new edits late. A write that changes the item drops this note.
            lock(&self.unwritten).note(uid, heads);
        }
        if !is_up_to_date {
            return self.write(attempt, outgoing, Some(record)).await;
        }

        // The record can be out of date in three ways: a late write is on its way, a user has edited the item, or an operator
        // replays a delivery that the server did not store.
        self.check_no_late_write(uid)?;
        if has_new_edits {
            self.check_unchanged(&record).await?;
        } else if let Some(item) = self.outdated_at_replay(attempt, &record, &outgoing.text).await?
        {
            return self.write(attempt, outgoing, Some(item)).await;
        }

        let is_gone = record.etag.is_none();
        Ok(confirmed(Some(if is_gone { self.settle_deletion(record) } else { record })))
    }

    /// The event is canceled and its item is gone, so the two sides agree. Frees the href, and ends any hold.
    fn settle_deletion(&self, mut record: SyncRecord) -> SyncRecord {
        self.known().remove(&record.href);
        // A missing item counts as a held deletion until the record's text is canceled.
        record.text = cancelled(&record.text);
        record.trail.is_change_held = false;
        record
    }

    /// Whether the record shows that the item needs no write of `text`.
    fn is_up_to_date(&self, record: &SyncRecord, text: &str, delivery: &Delivery) -> bool {
        match record.etag {
            // A change is held, so the server has another version than the record's text.
            Some(_) if record.trail.is_change_held => false,
            Some(_) => record.has(text) || self.echoes_first_import(record, text),
            None => delivery.state == DeliveryState::Cancelled,
        }
    }

    /// Whether a text only repeats a newly imported event. Checking that remotely would cost a request per event.
    fn echoes_first_import(&self, record: &SyncRecord, text: &str) -> bool {
        let there = Resource::new(String::new(), record.text.clone());
        record.sent.is_none()
            && record.trail == Trail::default()
            && self.remote.differs(text, Some(&there)).is_ok_and(|differs| !differs)
    }

    /// A stored record, with the latest ETag that was seen at its href.
    fn with_latest_etag(&self, mut record: SyncRecord, uid: &str) -> SyncRecord {
        match self.known().get(&record.href) {
            Some(known) if known.uid == uid => record.etag.clone_from(&known.etag),
            // Another event has taken the href.
            Some(_) => record.etag = None,
            None => {}
        }
        record
    }

    /// Fails with a conflict if the item has a remote edit that is not imported yet.
    ///
    /// Suppose that a meeting moves from 9:00 to 10:00 and back in Fasti, which needs no write, after a user has moved its item
    /// to 11:00. Confirming Fasti's edits would make the user's edit look newer than they are.
    async fn check_unchanged(&self, record: &SyncRecord) -> Result<(), DeliveryError> {
        if self.is_read()
            && let Some(etag) = &record.etag
            && let Some((_, Ok(Some(found)))) =
                self.remote.fetch(std::slice::from_ref(&record.href)).await?.pop()
            && found.etag != *etag
            && self.remote.differs(&record.text, Some(&found)) == Ok(true)
        {
            return Err(DeliveryError::Conflict(hyper::StatusCode::PRECONDITION_FAILED));
        }
        Ok(())
    }

    /// Updates the last sync if a failed write has taken effect after all. Nothing polls a send-only calendar, so the
    /// delivery has to look itself.
    async fn with_late_write(
        &self,
        uid: &str,
        last_sync: Option<LastSync>,
    ) -> Result<Option<LastSync>, DeliveryError> {
        if self.is_read() || lock(&self.unconfirmed).of(uid).next().is_none() {
            return Ok(last_sync);
        }

        let last = last_sync.as_ref().map(|sync| &sync.record);
        let current = match (self.locate(uid, last).await?, last) {
            (Some((href, found)), _) => self.new_record(uid, &href, found),
            (None, Some(last)) => last.clone().deleted(),
            (None, None) => return Ok(last_sync),
        };
        if last.is_some_and(|last| last.etag == current.etag) {
            return Ok(last_sync);
        }

        self.set_known(&current.href, uid, current.etag.as_deref());
        lock(&self.unconfirmed).note_applied(uid);
        Ok(Some(LastSync { record: current, heads: Vec::new() }))
    }
}

/// Reduces the record of an erased event to its times and status, if its item is gone.
fn without_erased_details(mut record: SyncRecord, delivery: &Delivery) -> SyncRecord {
    if delivery.is_erased && record.etag.is_none() {
        record.text = blanked(&record.text);
    }
    record
}

/// Whether an event is only a stub, as after an erasure or when its authors' entries no longer count.
fn is_stub(event: &Object) -> bool {
    event.keys().all(|name| ["@type", "uid", "status"].contains(&name.as_str()))
}

/// The text for a stub: its last synced version, canceled. An erasure also removes the details.
fn canceled_last_version(record: &SyncRecord, delivery: &Delivery) -> Outgoing {
    let text = if delivery.is_erased {
        cancelled(&blanked(&record.text))
    } else {
        cancelled(&record.text)
    };
    Outgoing { text: restore_copy(text, &record.text), lacking: BTreeSet::new(), room: None }
}
