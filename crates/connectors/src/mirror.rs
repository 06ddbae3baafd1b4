//! Two-way sync with a remote calendar. A [`Remote`] implements the server's protocol.
//!
//! The core stores a [`SyncRecord`] for each event and subscription, as the opaque bytes in its `receipt` fields.
//!
//! A delivery starts at [`Mirror::deliver`]. [`put`] decides whether it needs a write, which [`mod@write`] then makes. [`import`]
//! reads remote edits, which become edits of this office. A *send-only* calendar is never imported, and a *receive-only* one is
//! never written. This file has the state that both directions share, and loads the records.

mod check;
mod guard;
mod identity;
mod import;
mod loops;
mod note;
mod observation;
mod partial;
mod preview;
mod put;
mod record;
mod replay;
mod roles;
mod room;
mod seal;
mod sealing;
mod shorten;
mod stored;
mod unconfirmed;
mod write;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fasti_base::disk::Disk;
use fasti_calendar::{Object, ical};
use fasti_events::scheduling::LocalFields;
use fasti_model::command::Provenance;
use fasti_model::systems::{Attempt, Delivery, Direction, SubscriptionId};
use fasti_outbound::envelope;
use fasti_outbound::error::{CalendarError, DeliveryError};
use fasti_outbound::import::ImportProblem;
use fasti_outbound::outcome::Confirmation;
use serde_json::Value;
use tokio::sync::{Notify, OnceCell, RwLock};

use self::guard::Trail;
pub use self::import::Importer;
use self::loops::Loops;
use self::record::{LastSync, SyncRecord};
use self::seal::SeenSeal;
use self::unconfirmed::{Unconfirmed, Unwritten};
use crate::remote::{Limits, Options, Remote, Resource};
use crate::resumed::RestartWarnings;

/// One subscription's connection to its calendar, shared by its deliveries and its [`Importer`].
pub struct Mirror {
    remote: Box<dyn Remote>,
    options: Options,
    limits: Limits,
    disk: Arc<dyn Disk>,
    /// The calendar's name in records, once it is found.
    name: OnceCell<String>,
    /// The items that were written or read so far, by href.
    known: Mutex<BTreeMap<String, KnownResource>>,
    /// Deliveries share this lock. The importer holds it exclusively from fetching items until they are imported. Otherwise
    /// it could fetch one of Fasti's writes, see the record of a later write, and mistake the older one for a user's edit.
    sync_lock: RwLock<()>,
    /// Wakes the importer, as when the server refuses a write because the item has changed.
    wake_importer: Notify,
    /// Hrefs to import even if they are unchanged.
    rereads: Mutex<BTreeSet<String>>,
    /// By UID: a warning for each meeting whose item does not follow a change in Fasti.
    meeting_warnings: Mutex<BTreeMap<String, &'static str>>,
    /// Detects events that keep coming back changed.
    loops: Mutex<Loops>,
    /// Failed writes that may still take effect.
    unconfirmed: Mutex<Unconfirmed>,
    /// Events whose recent edits needed no write.
    unwritten: Mutex<Unwritten>,
    /// Invitations to single occurrences, as the UID of the series and the href.
    occurrence_invitations: Mutex<BTreeSet<(String, String)>>,
    /// Why the calendar, or a part of it, cannot be imported.
    import_problem: ImportProblem,
    restart_warnings: RestartWarnings,
}

/// The event and version that an href had when it was last read or written.
#[derive(Clone, Debug, PartialEq, Eq)]
struct KnownResource {
    uid: String,
    /// None once it was deleted.
    etag: Option<String>,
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
            sync_lock: RwLock::default(),
            wake_importer: Notify::new(),
            rereads: Mutex::default(),
            meeting_warnings: Mutex::default(),
            loops: Mutex::default(),
            unconfirmed: Mutex::default(),
            unwritten: Mutex::default(),
            occurrence_invitations: Mutex::default(),
            import_problem: ImportProblem::default(),
            restart_warnings: RestartWarnings::new(),
        }
    }

    /// The subscription's options, without secrets.
    pub fn shown(&self) -> Value {
        self.options.shown()
    }

    /// Whether changes in the calendar are imported.
    pub fn is_read(&self) -> bool {
        self.options.direction != Direction::Send
    }

    /// Why the calendar, or a part of it, cannot be imported.
    pub fn problem(&self) -> Option<String> {
        self.import_problem.get()
    }

    /// Checks that the calendar exists and is readable, and describes it.
    pub async fn test(&self, id: SubscriptionId) -> Result<String, DeliveryError> {
        self.open(id).await?;
        self.remote.test().await
    }

    /// Brings the event's item up to date. After a conflict, the importer reads the remote edit at once.
    pub async fn deliver(&self, attempt: &Attempt) -> Result<Confirmation, DeliveryError> {
        self.restart_warnings
            .warn(attempt, "check the event if its server drops seals or the write was a deletion");
        let result = self.put(attempt).await;
        if let Err(DeliveryError::Conflict(_)) = result {
            self.wake_importer.notify_one();
        }
        result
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
        last: Option<&SyncRecord>,
    ) -> Result<Option<(String, Resource)>, DeliveryError> {
        if let Some(SyncRecord { href, .. }) = last
            && let Some((href, found)) = self.remote.fetch(std::slice::from_ref(href)).await?.pop()
            && let Some(found) = found?
        {
            return Ok(Some((href, found)));
        }
        self.remote.find(uid).await
    }

    /// Finds the calendar on the first call. If the server has several, it prefers the one that the records name.
    async fn open(&self, id: SubscriptionId) -> Result<(), DeliveryError> {
        let find = || async {
            let mut first: Option<SyncRecord> = None;
            fasti_outbox::all_agreed(&*self.disk, id, |_, agreed| {
                if first.is_none() {
                    first = SyncRecord::decode(&agreed.receipt);
                }
            })?;
            self.remote.open(first.as_ref().map(|record| record.calendar.as_str())).await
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
        let Some(agreed) = fasti_outbox::agreed(&*self.disk, id, uid)? else { return Ok(None) };
        let Some(mut record) = self.decode_record(&agreed.receipt) else { return Ok(None) };
        // The owner's address may have been configured since.
        record.owner = self.remote.owner_in(&record.text).unwrap_or(record.owner);
        Ok(Some(LastSync { record, heads: agreed.heads }))
    }

    /// The record of [`Self::last_sync`].
    fn last_record(
        &self,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<Option<SyncRecord>, DeliveryError> {
        Ok(self.last_sync(id, uid)?.map(|sync| sync.record))
    }

    /// Decodes a stored record. `None` if it is from another calendar, to which the subscription pointed earlier.
    fn decode_record(&self, bytes: &[u8]) -> Option<SyncRecord> {
        let record = SyncRecord::decode(bytes)?;
        (Some(&record.calendar) == self.name.get()).then_some(record)
    }

    /// The record of an item that has no history yet.
    fn new_record(
        &self,
        uid: &str,
        href: &str,
        Resource { etag, text, owner, identity }: Resource,
    ) -> SyncRecord {
        let calendar = self.name.get().cloned().unwrap_or_default();
        let writer = identity.writer(uid).map(str::to_owned);
        let is_copy = identity.is_new || writer.is_some();
        SyncRecord {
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
            seal: identity.watermark.seal.as_ref().and_then(|seal| SeenSeal::read(seal, uid)),
            legacy_seal: identity.watermark.legacy_seal.clone(),
            partial: identity.watermark.partial(uid),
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

/// The text for a server without limits.
pub fn written(delivery: &Delivery) -> String {
    ical::write(&[for_calendars(delivery)])
}

/// The event for calendar apps, without the `fasti:` properties that they cannot store and could lose.
fn for_calendars(delivery: &Delivery) -> Object {
    let mut event = envelope::for_calendars(delivery);
    if let Some(taken) = &delivery.room_taken {
        room::label(&mut event, taken);
    }
    event.retain(|name, _| !name.starts_with("fasti:") || name == ical::KEPT);
    event
}

/// The calendar has the delivered state. Without a record, the stored one stays.
fn confirmed(record: Option<SyncRecord>) -> Confirmation {
    let receipt = record.map(|record| record.encode()).unwrap_or_default();
    Confirmation { receipt, ..Confirmation::default() }
}

/// The delivery is finished, but its state was not written.
fn skipped(record: Option<SyncRecord>) -> Confirmation {
    Confirmation { is_skipped: true, ..confirmed(record) }
}
