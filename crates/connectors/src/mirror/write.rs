//! Writes an event to a remote calendar, once its delivery has found that a write is needed.
//!
//! Each write is conditional on the version in the item's [`SyncRecord`]. It adds a watermark, which lists the partial fields,
//! whose values are shortened or hidden. The watermark's seal keeps every office from importing the written values as a user's
//! edit.

use fasti_model::command::{CopyOwner, Provenance};
use fasti_model::systems::Attempt;
use fasti_outbound::digest::hashed;
use fasti_outbound::error::DeliveryError;
use fasti_outbound::outcome::Confirmation;

use super::loops::LoopKey;
use super::partial::Outgoing;
use super::record::{SyncRecord, blanked};
use super::unconfirmed::{self, FailedWrite};
use super::{Mirror, confirmed, lock, skipped};
use crate::remote::{Resource, Write, Written};
use crate::watermark::{Partial, Watermark};

impl Mirror {
    /// Writes the event over the item that `before` describes. In a send-only calendar, it also overwrites a remote edit.
    pub(super) async fn write(
        &self,
        attempt: &Attempt,
        outgoing: &Outgoing,
        before: Option<SyncRecord>,
    ) -> Result<Confirmation, DeliveryError> {
        let delivery = &attempt.delivery;
        let uid = &delivery.uid;
        let subject = LoopKey::of(uid, Some(&delivery.event), before.is_some());
        lock(&self.loops).check(subject, tokio::time::Instant::now())?;

        match self.write_once(attempt, outgoing, before.clone()).await {
            Err(DeliveryError::Conflict(_)) if !self.is_read() => {
                self.overwrite_remote_edit(attempt, outgoing, before).await
            }
            result => result.map(confirmed),
        }
    }

    /// Repeats a write that met a conflict in a send-only calendar, where no import would resolve it.
    async fn overwrite_remote_edit(
        &self,
        attempt: &Attempt,
        outgoing: &Outgoing,
        before: Option<SyncRecord>,
    ) -> Result<Confirmation, DeliveryError> {
        let delivery = &attempt.delivery;
        let uid = &delivery.uid;

        // An item that its owner moved to another calendar is not created here again.
        let found = self.locate(uid, before.as_ref()).await?;
        if let Some(before) = &before
            && found.as_ref().is_none_or(|(href, _)| *href != before.href)
            && self.has_moved(before).await?
        {
            return Ok(skipped(None));
        }

        let current = match found {
            Some((href, found)) => Some(self.new_record(uid, &href, found)),
            None => before.map(|before| SyncRecord { etag: None, ..before }),
        };
        if current.as_ref().is_some_and(|current| !self.may_write(current, uid, &delivery.event)) {
            return Ok(skipped(None));
        }
        self.write_once(attempt, outgoing, current).await.map(confirmed)
    }

    /// Makes one conditional write, and returns the new record.
    async fn write_once(
        &self,
        attempt: &Attempt,
        outgoing: &Outgoing,
        before: Option<SyncRecord>,
    ) -> Result<Option<SyncRecord>, DeliveryError> {
        let uid = attempt.delivery.uid.as_str();
        let text = outgoing.text.as_str();
        let href = before.as_ref().map(|before| before.href.as_str());
        let etag = before.as_ref().and_then(|before| before.etag.as_deref());
        let plan = self.plan_partial(uid, outgoing, before.as_ref());
        let watermark = self.new_watermark(attempt, text, before.as_ref(), plan.marked.as_ref());
        let write = Write {
            uid,
            text,
            href,
            etag,
            expected: before.as_ref().map(|before| (before.text.as_str(), &before.owner)),
            watermark: &watermark,
            is_mailed: attempt.delivery.is_mailed,
            is_taken: &|href: &str| self.known().get(href).is_some_and(|known| known.uid != uid),
        };

        let result = self.remote.write(write).await;
        if result.as_ref().is_err_and(unconfirmed::is_ambiguous) {
            self.note_failed_write(attempt, text);
        }
        let mut written = result?;
        let partial = match &mut written {
            Written::There(href, stored) => self.confirm_partial(write, href, stored, plan).await,
            Written::Absent => None,
        };

        match &written {
            // The server already had this version.
            Written::There(_, stored) if etag == Some(stored.etag.as_str()) => {
                self.check_no_late_write(uid)?;
            }
            Written::There(..) => self.note_change(uid, true),
            Written::Absent => self.note_change(uid, false),
        }
        if let Some(href) = href {
            self.known().remove(href);
        }

        Ok(match written {
            Written::There(href, stored) => {
                let record = self.record_write(attempt, text, href, stored, before);
                Some(SyncRecord { partial: partial.or(record.partial), ..record })
            }
            // The record must not keep an erased event's details.
            Written::Absent if attempt.delivery.is_erased => {
                before.map(|before| SyncRecord { text: blanked(&before.text), ..before }.deleted())
            }
            Written::Absent => before.map(SyncRecord::deleted),
        })
    }

    /// The watermark that tells other offices who wrote the item, and with which values. An item is Fasti's copy if Fasti created it.
    fn new_watermark(
        &self,
        attempt: &Attempt,
        text: &str,
        before: Option<&SyncRecord>,
        partial: Option<&Partial>,
    ) -> Watermark {
        let is_copy = before.is_none_or(|before| before.origin == Some(Provenance::Copy));
        let (_, office) = attempt.delivery.source;

        let watermark = Watermark::new(&attempt.delivery.uid, is_copy.then_some(office), partial);
        Watermark { seal: self.new_seal(attempt, text, before), ..watermark }
    }

    /// Remembers a write that may still take effect, so that its result is not imported as a user's edit.
    fn note_failed_write(&self, attempt: &Attempt, text: &str) {
        let write = FailedWrite {
            text: text.to_owned(),
            heads: attempt.heads.clone(),
            is_deletion: self.remote.differs(text, None) == Ok(false),
            at: Some(tokio::time::Instant::now()),
            is_outdated: false,
        };
        lock(&self.unconfirmed).note(&attempt.delivery.uid, write);
    }

    /// Notes that the server has `stored` the `text` at `href`, and returns the item's record.
    fn record_write(
        &self,
        attempt: &Attempt,
        text: &str,
        href: String,
        stored: Resource,
        before: Option<SyncRecord>,
    ) -> SyncRecord {
        let uid = &attempt.delivery.uid;
        self.set_known(&href, uid, Some(&stored.etag));
        let sent = (stored.text != text).then(|| hashed(text));
        let trail = before.as_ref().map(SyncRecord::next_trail).unwrap_or_default();
        let mut observed = self.observe_calendar();
        observed.invited = stored.identity.invited();
        let new = self.new_record(uid, &href, stored);

        // The server may have invited guests on this write. Only an import can record that in the event, so one is requested.
        if new.owner == CopyOwner::Organizer
            && observed.leave_to_server(&attempt.delivery.event).is_some()
        {
            lock(&self.rereads).insert(href);
        }

        let origin = before.as_ref().map_or(new.origin, |before| before.origin);
        let local = before.map(|before| before.local).unwrap_or_default();
        SyncRecord { sent, trail, origin, local, ..new }
    }
}
