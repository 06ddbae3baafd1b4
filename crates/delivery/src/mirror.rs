//! Two-way sync with a remote calendar. A [`Remote`] implements the server's protocol.
//!
//! - An *item* is an event as the server stores it, with all its occurrences. Its *href* is the server's name for it.
//! - A *delivery* asks for an event's current state to be written to the calendar.
//! - A [`Receipt`] records an item as it was at its last sync. The core stores one for each event and subscription.
//! - An event's *heads* are the latest log entries that changed it.
//! - A *held* change is a remote change that looks like an accident, and waits for an operator's decision.
//!
//! This file handles deliveries, starting at [`Mirror::deliver`]. A write is conditional on the last synced version, so it
//! never overwrites an unread edit. [`import`] reads remote edits, which become edits of this office.

mod check;
mod guard;
mod identity;
mod import;
mod legacy_seal;
mod loops;
mod note;
mod observation;
mod partial;
mod preview;
mod replay;
mod roles;
mod room;
mod seal;
mod shorten;
mod unconfirmed;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fasti_calendar::{Object, ical};
use fasti_core::attachments::restore_copy;
use fasti_core::command::{CopyOwner, Provenance};
use fasti_core::domain::Status;
use fasti_core::outbox::{
    self, Attempt, Delivery, DeliveryState, Direction, SplitReceipt, SubscriptionId, TargetKind,
};
use fasti_core::query::Reader;
use fasti_core::scheduling::LocalFields;
use fasti_core::{Disk, EntryHash};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::{Notify, OnceCell, RwLock};

use self::guard::Trail;
pub(crate) use self::import::Importer;
use self::loops::{Loops, Subject};
use self::partial::Outgoing;
use self::seal::SeenSeal;
use self::unconfirmed::{FailedWrite, Unconfirmed, Unwritten};
use crate::copy_mark::{CopyMark, FOLDING_LEVEL, Partial};
use crate::envelope;
use crate::error::{CalendarError, DeliveryError};
use crate::import::Obstacle;
use crate::outcome::Confirmation;
use crate::remote::{
    CreationId, Limits, Options, Remote, Resource, Write, Written, event_in, hashed, is_same,
};
use crate::resumed::Resumed;

/// One subscription's connection to its calendar, shared by its deliveries and its [`Importer`].
pub(crate) struct Mirror {
    remote: Box<dyn Remote>,
    options: Options,
    limits: Limits,
    disk: Arc<dyn Disk>,
    /// The calendar's name in receipts, once it is found.
    name: OnceCell<String>,
    /// The items that were written or read so far, by href.
    known: Mutex<BTreeMap<String, KnownResource>>,
    /// Deliveries share this lock. The importer holds it exclusively from fetching items until they are imported. Otherwise
    /// it could fetch one of Fasti's writes, see the receipt of a later write, and mistake the older one for a user's edit.
    turn: RwLock<()>,
    /// Wakes the importer, as when the server refuses a write because the item has changed.
    conflict: Notify,
    /// Hrefs to import even if they are unchanged.
    rereads: Mutex<BTreeSet<String>>,
    /// Meetings whose copies here do not follow a change in Fasti, each with its warning.
    unsent: Mutex<BTreeMap<String, &'static str>>,
    /// Detects events that keep coming back changed.
    loops: Mutex<Loops>,
    /// Failed writes that may still take effect.
    unconfirmed: Mutex<Unconfirmed>,
    /// Events whose recent edits needed no write.
    unwritten: Mutex<Unwritten>,
    /// Invitations to single occurrences, as the UID of the series and the href.
    occurrences: Mutex<BTreeSet<(String, String)>>,
    /// Why the calendar, or a part of it, cannot be imported.
    obstacle: Obstacle,
    resumed: Resumed,
}

/// The event and version that an href had when it was last read or written.
#[derive(Clone, Debug, PartialEq, Eq)]
struct KnownResource {
    uid: String,
    /// None once it was deleted.
    etag: Option<String>,
}

/// The last state of an event that this node and the calendar both had.
struct LastSync {
    receipt: Receipt,
    /// The event's heads at that time.
    heads: Vec<EntryHash>,
}

/// An item as it was last written or read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Receipt {
    /// Identifies the server and the calendar.
    calendar: String,
    href: String,
    /// None if it was deleted there.
    etag: Option<String>,
    /// The item in iCalendar, with a canceled status if it was deleted. The core empties it when the event is erased.
    #[serde(skip)]
    text: String,
    /// The hash of the text that Fasti sent, if the server stored a different one. It keeps Fasti from sending that text again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sent: Option<String>,
    /// The role of the calendar's owner in the meeting, such as organizer or attendee.
    #[serde(default, skip_serializing_if = "is_shared")]
    owner: CopyOwner,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    creation: Option<CreationId>,
    /// See [`crate::remote::Identity::revision`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    revision: Option<String>,
    /// How the item came into the calendar. `None` if the item does not show it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<Provenance>,
    /// The start of the ID of the office that marked the item as its copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    writer: Option<String>,
    /// Identifies Fasti's last write to the item. See [`seal`].
    #[serde(default, rename = "write", skip_serializing_if = "Option::is_none")]
    seal: Option<SeenSeal>,
    /// See [`legacy_seal`].
    #[serde(default, rename = "seal", skip_serializing_if = "Option::is_none")]
    legacy_seal: Option<String>,
    /// The fields that the item has only in part. `None` if it never had one, or an earlier release wrote it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    partial: Option<Partial>,
    #[serde(default, skip_serializing_if = "LocalFields::is_empty")]
    local: LocalFields,
    /// When an invitation last gained a room that its meeting lacked, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    room_added_at: Option<i64>,
    /// See [`crate::remote::Identity::has_rooms`]. Absent up to 0.5, which did not read all rooms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_rooms: bool,
    /// The item's earlier versions and holds. See [`guard`].
    #[serde(flatten)]
    trail: Trail,
}

impl Receipt {
    /// The receipt after the item's deletion.
    fn deleted(self) -> Self {
        Self {
            etag: None,
            text: cancelled(&self.text),
            sent: None,
            trail: self.next_trail(),
            ..self
        }
    }

    /// The event continues in another calendar.
    fn moved(self) -> Self {
        Self { etag: None, owner: CopyOwner::former(), trail: self.next_trail(), ..self }
    }

    /// Whether a remote change to the event awaits a decision.
    fn is_held(&self) -> bool {
        if self.trail.reverted {
            return true;
        }
        // Applying a deletion cancels the receipt's text, and a move changes its owner. Any other missing item is held.
        self.etag.is_none() && !self.owner.is_former() && !self.is_canceled()
    }

    /// Ends a hold in Fasti's favor without restoring the remote copy. `None` if nothing is held.
    fn released(self) -> Option<Self> {
        match (self.is_held(), &self.etag) {
            (false, _) => None,
            (true, None) => Some(self.deleted()),
            (true, Some(_)) => Some(Self { trail: self.next_trail(), ..self }),
        }
    }

    /// Whether the item has this text, or is the server's rewritten form of it.
    fn has(&self, text: &str) -> bool {
        self.sent == Some(hashed(text)) || is_same(&self.text, text)
    }

    fn is_canceled(&self) -> bool {
        self.text.is_empty()
            || event_in(&self.text).is_ok_and(|event| Status::has_cancellation(&event))
    }

    /// Whether the item may be a policy that an earlier release wrote as busy time. It is read and written again at a start.
    fn is_busy_policy(&self, uid: &str) -> bool {
        uid.starts_with("policy-")
            && self.etag.is_some()
            && !self.text.contains("TRANSP:TRANSPARENT")
            && !self.is_canceled()
    }

    /// The trail for the receipt that replaces this one.
    fn next_trail(&self) -> Trail {
        let prints =
            guard::fingerprints(&self.text, self.etag.as_deref(), self.revision.as_deref());
        self.trail.after(prints, self.is_held())
    }

    fn encode(&self) -> Vec<u8> {
        SplitReceipt { state: self, content: Some(&self.text).filter(|text| !text.is_empty()) }
            .encode()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let SplitReceipt { state, content } = SplitReceipt::decode(TargetKind::CalDav, bytes)?;
        Some(Self { text: content.unwrap_or_default(), ..state })
    }
}

impl Mirror {
    pub(crate) fn new(remote: Box<dyn Remote>, options: Options, disk: Arc<dyn Disk>) -> Self {
        Self {
            limits: options.limits_or(remote.limits()),
            remote,
            options,
            disk,
            name: OnceCell::new(),
            known: Mutex::default(),
            turn: RwLock::default(),
            conflict: Notify::new(),
            rereads: Mutex::default(),
            unsent: Mutex::default(),
            loops: Mutex::default(),
            unconfirmed: Mutex::default(),
            unwritten: Mutex::default(),
            occurrences: Mutex::default(),
            obstacle: Obstacle::default(),
            resumed: Resumed::new(),
        }
    }

    /// The subscription's options, without secrets.
    pub(crate) fn shown(&self) -> Value {
        self.options.shown()
    }

    /// Whether changes in the calendar are imported.
    pub(crate) fn is_read(&self) -> bool {
        self.options.direction != Direction::Send
    }

    /// Why the calendar, or a part of it, cannot be imported.
    pub(crate) fn problem(&self) -> Option<String> {
        self.obstacle.get()
    }

    /// Checks that the calendar exists and is readable, and describes it.
    pub(crate) async fn test(&self, id: SubscriptionId) -> Result<String, DeliveryError> {
        self.open(id).await?;
        self.remote.test().await
    }

    /// Brings the event's item up to date. After a conflict, the importer reads the remote edit at once.
    pub(crate) async fn deliver(&self, attempt: &Attempt) -> Result<Confirmation, DeliveryError> {
        self.resumed
            .warn(attempt, "check the event if its server drops seals or the write was a deletion");
        let result = self.put(attempt).await;
        if let Err(DeliveryError::Conflict(_)) = result {
            self.conflict.notify_one();
        }
        result
    }

    async fn put(&self, attempt: &Attempt) -> Result<Confirmation, DeliveryError> {
        let id = attempt.subscription.id;
        let uid = &attempt.delivery.uid;
        self.open(id).await?;
        if self.options.direction == Direction::Receive {
            let released = self.last_receipt(id, uid)?.and_then(Receipt::released);
            return Ok(skipped(released));
        }

        let _turn = self.turn.read().await;
        let last_sync = self.last_sync(id, uid)?;
        match self.with_late_write(uid, last_sync).await? {
            Some(last_sync) => self.put_existing(attempt, last_sync).await,
            None => self.put_new(attempt).await,
        }
    }

    /// Delivers an event that has no receipt in this calendar.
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
        self.write(attempt, &self.outgoing(delivery, None), None).await
    }

    /// Delivers an event that has been synced with this calendar before.
    async fn put_existing(
        &self,
        attempt: &Attempt,
        last_sync: LastSync,
    ) -> Result<Confirmation, DeliveryError> {
        let LastSync { receipt: mut before, heads } = last_sync;
        let delivery = &attempt.delivery;
        let uid = &delivery.uid;
        self.refresh_etag(&mut before, uid);

        if self.has_declined(&before, &delivery.event)
            || !self.may_write(&before, uid, &delivery.event)
        {
            return Ok(skipped(self.withhold(before, delivery)));
        }
        if self.defers_deletion(&before, delivery) || self.would_erase_details(&before, delivery) {
            return Ok(skipped(None));
        }

        let is_gone = has_no_content(&delivery.event);
        if is_gone && before.text.is_empty() {
            // A restored server can have an erased event again.
            let found =
                if before.trail.reverted { self.locate(uid, Some(&before)).await? } else { None };
            let Some((_, found)) = found else { return Ok(skipped(before.released())) };
            before.text = blanked(&found.text);
        }
        if delivery.is_erased && before.etag.is_none() {
            before.text = blanked(&before.text);
        }
        let outgoing = if is_gone {
            remnant(&before, delivery)
        } else {
            self.with_hold_note(&before, delivery)
        };

        let text = &outgoing.text;
        let is_up_to_date = match before.etag {
            Some(_) if before.trail.reverted => false,
            Some(_) => before.has(text) || self.echoes_first_import(&before, text),
            None => delivery.state == DeliveryState::Cancelled,
        };
        let has_new_edits = heads != attempt.heads;
        if has_new_edits && before.etag.is_some() {
            lock(&self.unwritten).note(uid, heads);
        }
        if !is_up_to_date {
            return self.write(attempt, &outgoing, Some(before)).await;
        }

        // The receipt shows nothing to write, but it can be out of date.
        self.check_no_late_write(uid)?;
        if has_new_edits {
            self.check_unchanged(&before).await?;
        } else if let Some(outdated) = self.outdated_at_replay(attempt, &before, text).await? {
            return self.write(attempt, &outgoing, Some(outdated)).await;
        }

        if before.etag.is_none() {
            // The event is canceled and its item is gone, so the two sides agree and any hold ends.
            self.known().remove(&before.href);
            before.text = cancelled(&before.text);
            before.trail.reverted = false;
        }
        Ok(confirmed(Some(before)))
    }

    /// Updates a stored receipt with the latest ETag that was seen at its href.
    fn refresh_etag(&self, receipt: &mut Receipt, uid: &str) {
        match self.known().get(&receipt.href) {
            Some(known) if known.uid == uid => receipt.etag.clone_from(&known.etag),
            // Another event has taken the href.
            Some(_) => receipt.etag = None,
            None => {}
        }
    }

    /// Edits that cancel each other need no write. Confirming them would make an unread remote edit look newer than they are.
    async fn check_unchanged(&self, receipt: &Receipt) -> Result<(), DeliveryError> {
        if self.is_read()
            && let Some(etag) = &receipt.etag
            && let Some((_, Ok(Some(found)))) =
                self.remote.fetch(std::slice::from_ref(&receipt.href)).await?.pop()
            && found.etag != *etag
            && self.remote.differs(&receipt.text, Some(&found)) == Ok(true)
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

        let last = last_sync.as_ref().map(|sync| &sync.receipt);
        let current = match (self.locate(uid, last).await?, last) {
            (Some((href, found)), _) => self.new_receipt(uid, &href, found),
            (None, Some(last)) => last.clone().deleted(),
            (None, None) => return Ok(last_sync),
        };
        if last.is_some_and(|last| last.etag == current.etag) {
            return Ok(last_sync);
        }

        self.set_known(&current.href, uid, current.etag.as_deref());
        lock(&self.unconfirmed).note_applied(uid);
        Ok(Some(LastSync { receipt: current, heads: Vec::new() }))
    }

    /// Call when the event's item has changed, or no longer `exists`.
    fn note_change(&self, uid: &str, exists: bool) {
        lock(&self.unconfirmed).outdate(uid, exists);
        lock(&self.unwritten).forget(uid);
    }

    /// Fails, so that the delivery is retried, while a failed write to a send-only calendar may still take effect.
    fn check_no_late_write(&self, uid: &str) -> Result<(), DeliveryError> {
        if !self.is_read() && lock(&self.unconfirmed).is_pending(uid) {
            return Err(CalendarError::UnconfirmedWrite.into());
        }
        Ok(())
    }

    /// The event's item, at its last href or elsewhere.
    async fn locate(
        &self,
        uid: &str,
        last: Option<&Receipt>,
    ) -> Result<Option<(String, Resource)>, DeliveryError> {
        if let Some(Receipt { href, .. }) = last
            && let Some((href, found)) = self.remote.fetch(std::slice::from_ref(href)).await?.pop()
            && let Some(found) = found?
        {
            return Ok(Some((href, found)));
        }
        self.remote.find(uid).await
    }

    /// Whether a text only repeats a newly imported event. Checking that remotely would cost a request per event.
    fn echoes_first_import(&self, receipt: &Receipt, text: &str) -> bool {
        let there = Resource::new(String::new(), receipt.text.clone());
        receipt.sent.is_none()
            && receipt.trail == Trail::default()
            && self.remote.differs(text, Some(&there)).is_ok_and(|differs| !differs)
    }

    /// Writes the event over the item that `before` describes. In a send-only calendar, it also overwrites a remote edit.
    async fn write(
        &self,
        attempt: &Attempt,
        outgoing: &Outgoing,
        before: Option<Receipt>,
    ) -> Result<Confirmation, DeliveryError> {
        let delivery = &attempt.delivery;
        let uid = &delivery.uid;
        let subject = Subject::of(uid, Some(&delivery.event), before.is_some());
        lock(&self.loops).check(subject, tokio::time::Instant::now())?;

        let result = self.write_once(attempt, outgoing, before.clone()).await;
        let is_conflict = matches!(result, Err(DeliveryError::Conflict(_)));
        if self.is_read() || !is_conflict {
            return result.map(confirmed);
        }

        // Nothing imports the remote change, so it is overwritten.
        let found = self.locate(uid, before.as_ref()).await?;
        if let Some(before) = &before
            && found.as_ref().is_none_or(|(href, _)| *href != before.href)
            && self.has_moved(before).await?
        {
            return Ok(skipped(None));
        }
        let current = match found {
            Some((href, found)) => Some(self.new_receipt(uid, &href, found)),
            None => before.map(|before| Receipt { etag: None, ..before }),
        };
        if current.as_ref().is_some_and(|current| !self.may_write(current, uid, &delivery.event)) {
            return Ok(skipped(None));
        }
        self.write_once(attempt, outgoing, current).await.map(confirmed)
    }

    /// Makes one conditional write, and returns the new receipt.
    async fn write_once(
        &self,
        attempt: &Attempt,
        outgoing: &Outgoing,
        before: Option<Receipt>,
    ) -> Result<Option<Receipt>, DeliveryError> {
        let uid = attempt.delivery.uid.as_str();
        let text = outgoing.text.as_str();
        let href = before.as_ref().map(|before| before.href.as_str());
        let etag = before.as_ref().and_then(|before| before.etag.as_deref());
        let plan = self.plan_partial(uid, outgoing, before.as_ref());
        let mark = self.new_mark(attempt, text, before.as_ref(), plan.marked.as_ref());
        let may_fold_mark =
            Reader::office(&*self.disk).level().is_ok_and(|level| level >= FOLDING_LEVEL);
        let write = Write {
            uid,
            text,
            href,
            etag,
            expected: before.as_ref().map(|before| (before.text.as_str(), &before.owner)),
            mark: &mark,
            may_fold_mark,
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
                let receipt = self.record_write(attempt, text, href, stored, before);
                Some(Receipt { partial: partial.or(receipt.partial), ..receipt })
            }
            Written::Absent if attempt.delivery.is_erased => {
                before.map(|before| Receipt { text: blanked(&before.text), ..before }.deleted())
            }
            Written::Absent => before.map(Receipt::deleted),
        })
    }

    /// The mark that tells other offices who wrote the item, and with which values. An item is Fasti's copy if Fasti created it.
    fn new_mark(
        &self,
        attempt: &Attempt,
        text: &str,
        before: Option<&Receipt>,
        partial: Option<&Partial>,
    ) -> CopyMark {
        let is_copy = before.is_none_or(|before| before.origin == Some(Provenance::Copy));
        let (_, office) = attempt.delivery.source;

        let mut mark = CopyMark::new(&attempt.delivery.uid, is_copy.then_some(office), partial);
        mark.seal = self.new_seal(attempt, text, before);
        if is_copy {
            mark.legacy_seal = legacy_seal::new(attempt.subscription.id, before, text, partial);
        }
        mark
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

    /// Records that the server has `stored` the `text` at `href`, and returns the item's receipt.
    fn record_write(
        &self,
        attempt: &Attempt,
        text: &str,
        href: String,
        stored: Resource,
        before: Option<Receipt>,
    ) -> Receipt {
        let uid = &attempt.delivery.uid;
        self.set_known(&href, uid, Some(&stored.etag));
        let sent = (stored.text != text).then(|| hashed(text));
        let trail = before.as_ref().map(Receipt::next_trail).unwrap_or_default();
        let mut observed = self.observe_calendar();
        observed.invited = stored.identity.invited();
        let new = self.new_receipt(uid, &href, stored);

        // An import records whom the server has invited.
        if new.owner == CopyOwner::Organizer
            && observed.leave_to_server(&attempt.delivery.event).is_some()
        {
            lock(&self.rereads).insert(href);
        }

        let origin = before.as_ref().map_or(new.origin, |before| before.origin);
        let local = before.map(|before| before.local).unwrap_or_default();
        Receipt { sent, trail, origin, local, ..new }
    }

    /// Finds the calendar on the first call. If the server has several, it prefers the one that the receipts name.
    async fn open(&self, id: SubscriptionId) -> Result<(), DeliveryError> {
        let find = || async {
            let mut first: Option<Receipt> = None;
            outbox::all_agreed(&*self.disk, id, |_, agreed| {
                if first.is_none() {
                    first = Receipt::decode(&agreed.receipt);
                }
            })?;
            self.remote.open(first.as_ref().map(|receipt| receipt.calendar.as_str())).await
        };
        self.name.get_or_try_init(find).await.map(drop)
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<String, KnownResource>> {
        lock(&self.known)
    }

    fn set_known(&self, href: &str, uid: &str, etag: Option<&str>) {
        let there = KnownResource { uid: uid.to_owned(), etag: etag.map(str::to_owned) };
        self.known().insert(href.to_owned(), there);
    }

    /// `None` if the event was never synced with this calendar.
    fn last_sync(&self, id: SubscriptionId, uid: &str) -> Result<Option<LastSync>, DeliveryError> {
        let Some(agreed) = outbox::agreed(&*self.disk, id, uid)? else { return Ok(None) };
        let Some(mut receipt) = self.receipt(&agreed.receipt) else { return Ok(None) };
        // The owner's address may have been configured since.
        receipt.owner = self.remote.owner_in(&receipt.text).unwrap_or(receipt.owner);
        Ok(Some(LastSync { receipt, heads: agreed.heads }))
    }

    /// The receipt of [`Self::last_sync`].
    fn last_receipt(
        &self,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<Option<Receipt>, DeliveryError> {
        Ok(self.last_sync(id, uid)?.map(|sync| sync.receipt))
    }

    /// Decodes a stored receipt. `None` if it is from another calendar, to which the subscription pointed earlier.
    fn receipt(&self, bytes: &[u8]) -> Option<Receipt> {
        let receipt = Receipt::decode(bytes)?;
        (Some(&receipt.calendar) == self.name.get()).then_some(receipt)
    }

    /// The receipt of an item that has no history yet.
    fn new_receipt(
        &self,
        uid: &str,
        href: &str,
        Resource { etag, text, owner, identity }: Resource,
    ) -> Receipt {
        let calendar = self.name.get().cloned().unwrap_or_default();
        let writer = identity.writer(uid).map(str::to_owned);
        let is_copy = identity.is_new || writer.is_some();
        Receipt {
            calendar,
            href: href.to_owned(),
            etag: Some(etag),
            owner: self.remote.owner_in(&text).unwrap_or(owner),
            text,
            sent: None,
            creation: identity.creation,
            revision: identity.revision,
            origin: is_copy.then_some(Provenance::Copy),
            writer,
            seal: identity.mark.seal.as_ref().and_then(|seal| SeenSeal::read(seal, uid)),
            legacy_seal: identity.mark.legacy_seal.clone(),
            partial: identity.mark.partial(uid),
            local: LocalFields::default(),
            room_added_at: None,
            has_rooms: identity.has_rooms,
            trail: Trail::default(),
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn is_shared(owner: &CopyOwner) -> bool {
    *owner == CopyOwner::Shared
}

/// The text for a server without limits.
pub(crate) fn written(delivery: &Delivery) -> String {
    ical::write(&[for_calendars(delivery)])
}

/// The event for calendar apps, without the `fasti:` properties that they cannot store and could lose.
fn for_calendars(delivery: &Delivery) -> Object {
    let mut event = envelope::for_calendars(delivery);
    if let Some(taken) = &delivery.room_taken {
        room::mark(&mut event, taken);
    }
    event.retain(|name, _| !name.starts_with("fasti:") || name == ical::KEPT);
    event
}

/// Whether an event is only a stub, as after an erasure or when its authors' entries no longer count.
fn has_no_content(event: &Object) -> bool {
    event.keys().all(|name| ["@type", "uid", "status"].contains(&name.as_str()))
}

/// The text for an event without content: its last synced version, canceled. An erasure also removes the details.
fn remnant(before: &Receipt, delivery: &Delivery) -> Outgoing {
    let text = if delivery.is_erased {
        cancelled(&blanked(&before.text))
    } else {
        cancelled(&before.text)
    };
    Outgoing { text: restore_copy(text, &before.text), lacking: BTreeSet::new(), room: None }
}

/// The same event, canceled.
fn cancelled(text: &str) -> String {
    let Ok(mut event) = event_in(text) else { return text.to_owned() };
    Status::cancel(&mut event);
    ical::write(&[event])
}

/// The same event with only its times and status.
fn blanked(text: &str) -> String {
    const KEPT: [&str; 10] = [
        "@type",
        "uid",
        "status",
        "sequence",
        "start",
        "due",
        "duration",
        "timeZone",
        "showWithoutTime",
        "recurrenceRules",
    ];
    let Ok(mut event) = event_in(text) else { return String::new() };
    event.retain(|name, _| KEPT.contains(&name.as_str()));
    ical::write(&[event])
}

/// The calendar has the delivered state. Without a receipt, the stored one stays.
fn confirmed(receipt: Option<Receipt>) -> Confirmation {
    let receipt = receipt.map(|receipt| receipt.encode()).unwrap_or_default();
    Confirmation { receipt, ..Confirmation::default() }
}

/// The delivery is finished, but its state was not written.
fn skipped(receipt: Option<Receipt>) -> Confirmation {
    Confirmation { is_skipped: true, ..confirmed(receipt) }
}
