//! Two-way sync with a remote calendar. A [`Remote`] implements the server's protocol.
//!
//! A delivery's write is conditional on the last synced version, so it never overwrites an unread edit. [`import`]
//! reads remote edits, which become edits of this office.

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

pub(crate) struct Mirror {
    remote: Box<dyn Remote>,
    options: Options,
    limits: Limits,
    disk: Arc<dyn Disk>,
    /// The calendar's name in receipts, once it is found.
    name: OnceCell<String>,
    /// What is there, by its href, as far as it was written or read by us.
    known: Mutex<BTreeMap<String, KnownResource>>,
    /// Deliveries share it; the importer has it alone from fetching events until they are taken over. Else it could fetch what
    /// we wrote, find that we have written again since, and take the older state for somebody's edit.
    turn: RwLock<()>,
    /// A write was refused, as something else was there: it is read at once.
    conflict: Notify,
    /// Hrefs to import even if they are unchanged.
    rereads: Mutex<BTreeSet<String>>,
    /// Meetings whose copies here do not follow a change in Fasti, each with its warning.
    unsent: Mutex<BTreeMap<String, &'static str>>,
    loops: Mutex<Loops>,
    unconfirmed: Mutex<Unconfirmed>,
    unwritten: Mutex<Unwritten>,
    /// Invitations to single occurrences, as the UID of the series and the href.
    occurrences: Mutex<BTreeSet<(String, String)>>,
    /// Why it can't be read, or what of it.
    obstacle: Obstacle,
    resumed: Resumed,
}

/// What we know of a resource on the server.
#[derive(Clone, Debug, PartialEq, Eq)]
struct KnownResource {
    uid: String,
    /// None once it was deleted.
    etag: Option<String>,
}

/// What is kept of an event when both sides have it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Receipt {
    /// On which server, and in which calendar.
    calendar: String,
    href: String,
    /// None if it was deleted there.
    etag: Option<String>,
    /// As it was written or read there; cancelled if it was deleted. The core empties it when the event is erased.
    #[serde(skip)]
    text: String,
    /// Of what was sent, where the server made another text of it: whose changes nobody asked for, and that is not sent again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sent: Option<String>,
    #[serde(default, skip_serializing_if = "is_shared")]
    owner: CopyOwner,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    creation: Option<CreationId>,
    /// See [`crate::remote::Identity::revision`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    revision: Option<String>,
    /// `None` if the item does not show it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<Provenance>,
    /// The start of the ID of the office that marked the item as its copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    writer: Option<String>,
    #[serde(default, rename = "write", skip_serializing_if = "Option::is_none")]
    seal: Option<SeenSeal>,
    /// See [`legacy_seal`].
    #[serde(default, rename = "seal", skip_serializing_if = "Option::is_none")]
    legacy_seal: Option<String>,
    /// `None` if the item has never had a partial field, or an earlier release wrote it.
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
    #[serde(flatten)]
    trail: Trail,
}

impl Receipt {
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
        self.trail.reverted || self.etag.is_none() && !self.owner.is_former() && !self.is_canceled()
    }

    /// Ends a hold in Fasti's favor without restoring the remote copy. `None` if nothing is held.
    fn released(self) -> Option<Self> {
        match (self.is_held(), &self.etag) {
            (false, _) => None,
            (true, None) => Some(self.deleted()),
            (true, Some(_)) => Some(Self { trail: self.next_trail(), ..self }),
        }
    }

    /// Whether the item has this text, or is what the server made of it.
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

    pub(crate) fn shown(&self) -> Value {
        self.options.shown()
    }

    /// Whether changes in the calendar are imported.
    pub(crate) fn is_read(&self) -> bool {
        self.options.direction != Direction::Send
    }

    /// Why it can't be read, or what of it.
    pub(crate) fn problem(&self) -> Option<String> {
        self.obstacle.get()
    }

    /// Whether it is a calendar that we may read.
    pub(crate) async fn test(&self, id: SubscriptionId) -> Result<String, DeliveryError> {
        self.open(id).await?;
        self.remote.test().await
    }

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
        let (id, delivery) = (attempt.subscription.id, &attempt.delivery);
        self.open(id).await?;
        if self.options.direction == Direction::Receive {
            return Ok(skipped(
                self.agreed(id, &delivery.uid)?.and_then(|(receipt, _)| receipt.released()),
            ));
        }
        let _turn = self.turn.read().await;
        let (uid, is_cancelled) = (&delivery.uid, delivery.state == DeliveryState::Cancelled);
        let agreed = self.agreed(id, uid)?;
        let Some((mut before, heads)) = self.with_late_write(uid, agreed).await? else {
            return match is_cancelled
                || self.awaits_invitation(&delivery.event)
                || self.reread_occurrences(uid)
            {
                true if is_cancelled => self.check_no_late_write(uid).map(|()| confirmed(None)),
                true => Ok(skipped(None)),
                false => self.write(attempt, &self.outgoing(delivery, None), None).await,
            };
        };
        match self.known().get(&before.href) {
            Some(there) if there.uid == delivery.uid => before.etag.clone_from(&there.etag),
            // Another event is there now.
            Some(_) => before.etag = None,
            None => {}
        }
        if self.has_declined(&before, &delivery.event)
            || !self.may_write(&before, uid, &delivery.event)
        {
            return Ok(skipped(self.withhold(before, delivery)));
        }
        if self.defers_deletion(&before, delivery) || self.would_erase_details(&before, delivery) {
            return Ok(skipped(None));
        }
        // Where those who wrote it don't count any more, its contents are not known.
        let is_gone = delivery.event.keys().all(|it| ["@type", "uid", "status"].contains(&&**it));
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
        let remnant = |text: &str| Outgoing {
            text: restore_copy(cancelled(text), &before.text),
            lacking: BTreeSet::new(),
            room: None,
        };
        let outgoing = match is_gone {
            true if delivery.is_erased => remnant(&blanked(&before.text)),
            true => remnant(&before.text),
            false => self.with_hold_note(&before, delivery),
        };
        let text = &outgoing.text;
        let nothing_to_do = match before.etag {
            Some(_) if before.trail.reverted => false,
            Some(_) => before.has(text) || self.echoes_first_import(&before, text),
            None => is_cancelled,
        };
        let has_new_edits = heads != attempt.heads;
        if has_new_edits && before.etag.is_some() {
            lock(&self.unwritten).note(uid, heads);
        }
        if nothing_to_do {
            self.check_no_late_write(uid)?;
            if has_new_edits {
                self.check_unchanged(&before).await?;
            } else if let Some(outdated) = self.outdated_at_replay(attempt, &before, text).await? {
                return self.write(attempt, &outgoing, Some(outdated)).await;
            }
            if before.etag.is_none() {
                // Neither side has it: whatever became of it there, that is as it should be.
                self.known().remove(&before.href);
                before.text = cancelled(&before.text);
                before.trail.reverted = false;
            }
            return Ok(confirmed(Some(before)));
        }
        self.write(attempt, &outgoing, Some(before)).await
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

    /// Nothing polls a send-only calendar, so a delivery looks for the result of a failed write itself.
    async fn with_late_write(
        &self,
        uid: &str,
        agreed: Option<(Receipt, Vec<EntryHash>)>,
    ) -> Result<Option<(Receipt, Vec<EntryHash>)>, DeliveryError> {
        if self.is_read() || lock(&self.unconfirmed).of(uid).next().is_none() {
            return Ok(agreed);
        }
        let last = agreed.as_ref().map(|(last, _)| last);
        let current = match self.locate(uid, last).await? {
            Some((href, found)) => Some(self.new_receipt(uid, &href, found)),
            None => last.cloned().map(Receipt::deleted),
        };
        let Some(current) =
            current.filter(|current| last.is_none_or(|last| last.etag != current.etag))
        else {
            return Ok(agreed);
        };
        self.set_known(&current.href, uid, current.etag.as_deref());
        lock(&self.unconfirmed).note_applied(uid);
        Ok(Some((current, Vec::new())))
    }

    fn note_change(&self, uid: &str, exists: bool) {
        lock(&self.unconfirmed).outdate(uid, exists);
        lock(&self.unwritten).forget(uid);
    }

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

    async fn write(
        &self,
        attempt: &Attempt,
        outgoing: &Outgoing,
        before: Option<Receipt>,
    ) -> Result<Confirmation, DeliveryError> {
        let (delivery, uid) = (&attempt.delivery, &attempt.delivery.uid);
        let subject = Subject::of(uid, Some(&delivery.event), before.is_some());
        lock(&self.loops).check(subject, tokio::time::Instant::now())?;
        let result = self.write_on(attempt, outgoing, before.clone()).await;
        if self.is_read() || !matches!(result, Err(DeliveryError::Conflict(_))) {
            return result.map(confirmed);
        }
        // Nothing imports the remote change, so it is overwritten.
        let there = self.locate(uid, before.as_ref()).await?;
        if let Some(before) = &before
            && there.as_ref().is_none_or(|(href, _)| *href != before.href)
            && self.has_moved(before).await?
        {
            return Ok(skipped(None));
        }
        let current = match there {
            Some((href, found)) => Some(self.new_receipt(uid, &href, found)),
            None => before.map(|before| Receipt { etag: None, ..before }),
        };
        if current.as_ref().is_some_and(|current| !self.may_write(current, uid, &delivery.event)) {
            return Ok(skipped(None));
        }
        self.write_on(attempt, outgoing, current).await.map(confirmed)
    }

    async fn write_on(
        &self,
        attempt: &Attempt,
        outgoing: &Outgoing,
        before: Option<Receipt>,
    ) -> Result<Option<Receipt>, DeliveryError> {
        let (uid, text) = (attempt.delivery.uid.as_str(), outgoing.text.as_str());
        let href = before.as_ref().map(|it| it.href.as_str());
        let etag = before.as_ref().and_then(|it| it.etag.as_deref());
        let expected = before.as_ref().map(|before| (before.text.as_str(), &before.owner));
        let is_taken = &|href: &str| self.known().get(href).is_some_and(|known| known.uid != uid);
        let is_copy = before.as_ref().is_none_or(|before| before.origin == Some(Provenance::Copy));
        let (certain, planned) = self.plan_partial(uid, outgoing, before.as_ref());
        let mut mark =
            CopyMark::new(uid, is_copy.then_some(attempt.delivery.source.1), planned.as_ref());
        mark.seal = self.new_seal(attempt, text, before.as_ref());
        if is_copy {
            mark.legacy_seal =
                legacy_seal::new(attempt.subscription.id, before.as_ref(), text, planned.as_ref());
        }
        let (mark, is_mailed) = (&mark, attempt.delivery.is_mailed);
        let may_fold_mark =
            Reader::office(&*self.disk).level().is_ok_and(|level| level >= FOLDING_LEVEL);
        let write =
            Write { uid, text, href, etag, expected, mark, may_fold_mark, is_mailed, is_taken };
        let written = self.remote.write(write).await;
        if written.as_ref().is_err_and(unconfirmed::is_ambiguous) {
            let write = FailedWrite {
                text: text.to_owned(),
                heads: attempt.heads.clone(),
                is_deletion: self.remote.differs(text, None) == Ok(false),
                at: Some(tokio::time::Instant::now()),
                is_outdated: false,
            };
            lock(&self.unconfirmed).note(uid, write);
        }
        let mut written = written?;
        let partial = match &mut written {
            Written::There(href, there) => {
                self.confirm_partial(write, (href.as_str(), there), (certain, planned)).await
            }
            Written::Absent => None,
        };
        match &written {
            Written::There(_, there) if etag == Some(there.etag.as_str()) => {
                self.check_no_late_write(uid)?;
            }
            _ => self.note_change(uid, matches!(written, Written::There(..))),
        }
        if let Some(href) = href {
            self.known().remove(href);
        }
        Ok(match written {
            Written::There(href, there) => {
                self.set_known(&href, uid, Some(&there.etag));
                let sent = (there.text != text).then(|| hashed(text));
                let trail = before.as_ref().map(Receipt::next_trail).unwrap_or_default();
                let mut observed = self.observe_calendar();
                observed.invited = there.identity.invited();
                let new = self.new_receipt(uid, &href, there);
                // An import records whom the server has invited.
                if new.owner == CopyOwner::Organizer
                    && observed.leave_to_server(&attempt.delivery.event).is_some()
                {
                    lock(&self.rereads).insert(href);
                }
                let origin = before.as_ref().map_or(new.origin, |before| before.origin);
                let local = before.map(|before| before.local).unwrap_or_default();
                let partial = partial.or_else(|| new.partial.clone());
                Some(Receipt { sent, trail, origin, local, partial, ..new })
            }
            Written::Absent if attempt.delivery.is_erased => {
                before.map(|before| Receipt { text: blanked(&before.text), ..before }.deleted())
            }
            Written::Absent => before.map(Receipt::deleted),
        })
    }

    async fn open(&self, id: SubscriptionId) -> Result<(), DeliveryError> {
        let find = || async {
            let mut before: Option<Receipt> = None;
            outbox::all_agreed(&*self.disk, id, |_, it| {
                before = before.take().or_else(|| Receipt::decode(&it.receipt));
            })?;
            self.remote.open(before.as_ref().map(|it| it.calendar.as_str())).await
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

    /// How this calendar and the node had an event both, last, and what had changed it here by then.
    fn agreed(
        &self,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<Option<(Receipt, Vec<EntryHash>)>, DeliveryError> {
        let agreed = outbox::agreed(&*self.disk, id, uid)?;
        Ok(agreed.and_then(|agreed| {
            let mut receipt = self.receipt(&agreed.receipt)?;
            // The owner's address may have been configured since.
            receipt.owner = self.remote.owner_in(&receipt.text).unwrap_or(receipt.owner);
            Some((receipt, agreed.heads))
        }))
    }

    /// Unless it is of another calendar, where the subscription led before.
    fn receipt(&self, bytes: &[u8]) -> Option<Receipt> {
        let receipt = Receipt::decode(bytes)?;
        (Some(&receipt.calendar) == self.name.get()).then_some(receipt)
    }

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

/// An event for calendar programs: without what they have no place for, and could lose.
fn for_calendars(delivery: &Delivery) -> Object {
    let mut event = envelope::for_calendars(delivery);
    if let Some(taken) = &delivery.room_taken {
        room::mark(&mut event, taken);
    }
    event.retain(|name, _| !name.starts_with("fasti:") || name == ical::KEPT);
    event
}

/// The same event, cancelled.
fn cancelled(text: &str) -> String {
    match event_in(text) {
        Ok(mut event) => {
            Status::cancel(&mut event);
            ical::write(&[event])
        }
        Err(_) => text.to_owned(),
    }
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

fn skipped(receipt: Option<Receipt>) -> Confirmation {
    Confirmation { is_skipped: true, ..confirmed(receipt) }
}
