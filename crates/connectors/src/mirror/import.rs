//! Polls a remote calendar for changes, and imports them. [`Importer::poll`] has the steps.
//!
//! An *item* is an event as the server stores it, and its *href* is the server's name for it. A *sync record* describes an item
//! as it was at its last sync. A change that looks like an accident, such as a restored backup, is *held* until an operator
//! decides.
//!
//! A poll lists the server's changes and queues them as *pending*. It then fetches the pending items ([`items`]), compares
//! each with its earlier version ([`versions`]), and sends both to the core ([`submit`]). Missing items come last
//! ([`deletions`]), because one may only have moved to another href.
//!
//! The core stores each edit and its record in one transaction. An interrupted import loses nothing, because all ETags are
//! compared after a start.

mod added_rooms;
mod deletions;
mod held;
mod items;
mod resume;
mod submit;
mod versions;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fasti_calendar::Object;
use fasti_core::EntryHash;
use fasti_core::command::CopyOutcome;
use fasti_core::domain::Status;
use fasti_core::outbox::{Subscription, all_agreed};
use fasti_core::query::Reader;
use fasti_core::scheduling::{remove_edit_notes, remove_room_labels};
use fasti_outbound::error::{DeliveryError, Retry};
use fasti_outbound::import::Refusal;
use fasti_outbound::report::Report;
use tokio::sync::mpsc;

use self::added_rooms::AddedRooms;
use super::guard::{self, Burst, Deletion};
use super::{KnownResource, Mirror, SyncRecord, lock, room, shorten};
use crate::remote::{Changes, LISTING_INTERVAL, Resource};

/// The most items that are fetched at once, and imported in one step of the core.
pub(super) const FETCHED_MAX: usize = 100;
/// The pause after a poll that left items pending, as when their delivery was in progress.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// The longest `Retry-After` that is honored.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);
/// Deletions wait until half the polling interval passes without new ones, or this long.
const QUIET_MAX: Duration = Duration::from_secs(30);

/// The latest news of a pending item.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    /// It is new, has changed, or must be fetched to find out.
    Modified,
    Deleted,
}

/// An item that cannot be imported until it changes again.
struct RefusedItem {
    change: Change,
    reason: DeliveryError,
}

/// The version that an item is compared with. Any difference counts as a user's edit.
struct Baseline {
    event: Object,
    /// The log entries behind that version, on which the edit is based.
    heads: Vec<EntryHash>,
}

/// The hrefs of one poll's items that are back at an earlier version.
#[derive(Default)]
struct Suspects {
    reverted: Vec<String>,
    /// These had been deleted or canceled.
    revived: Vec<String>,
}

/// An item that is marked as an office's copy of an event. This still applies if an app drops the mark before the import.
struct FoundCopy {
    uid: String,
    /// The start of that office's ID.
    writer: String,
    /// Whether the event has yet to reach this office.
    is_early: bool,
}

/// An item that Fasti knew, and that the server no longer has.
struct Missing {
    href: String,
    known: KnownResource,
}

/// Reads one calendar, until it is dropped.
pub struct Importer {
    mirror: Arc<Mirror>,
    subscription: Arc<Subscription>,
    reports: mpsc::UnboundedSender<Report>,
    /// Whether [`Self::load_known`] has read the stored records.
    is_loaded: bool,
    /// Whether the subscription began without records, and has yet to finish a poll.
    is_first_sync: bool,
    /// Where the last list of changes ended.
    token: Option<String>,
    /// The token in the store, or empty for none. `None` before the first listing.
    saved_token: Option<String>,
    /// Whether it imports held changes that an operator has accepted.
    is_resolving: bool,
    /// The items to import, by href.
    pending: BTreeMap<String, Change>,
    /// By href.
    refused: BTreeMap<String, RefusedItem>,
    /// The UIDs of events whose remote change awaits a decision.
    held: BTreeSet<String>,
    /// Recently imported deletions, as of the last check.
    deletions: Vec<Deletion>,
    /// Pending hrefs to hold. On a retry, each alone would look harmless.
    to_hold: BTreeSet<String>,
    /// The hrefs that the server failed to return. The next poll tries them again.
    failed_fetches: Vec<String>,
    /// Events that came in full with this poll's list.
    listed: BTreeMap<String, Resource>,
    /// Pending hrefs to import even if they are unchanged.
    rereads: BTreeSet<String>,
    /// Marked copies that are yet to be imported, by href.
    found_copies: BTreeMap<String, FoundCopy>,
    added_rooms: AddedRooms,
    /// Deletions that wait until no more follow.
    burst: Burst,
    /// Whether only the burst's deletions are pending.
    is_waiting: bool,
    /// The reason for an item that this poll had to leave pending.
    blocked: Option<DeliveryError>,
}

impl Importer {
    /// Creates the importer for a subscription's calendar. It passes changes to the core through `reports`.
    pub fn new(
        mirror: Arc<Mirror>,
        subscription: Arc<Subscription>,
        reports: mpsc::UnboundedSender<Report>,
    ) -> Self {
        Self {
            mirror,
            subscription,
            reports,
            is_loaded: false,
            is_first_sync: false,
            token: None,
            saved_token: None,
            is_resolving: false,
            pending: BTreeMap::new(),
            refused: BTreeMap::new(),
            held: BTreeSet::new(),
            deletions: Vec::new(),
            to_hold: BTreeSet::new(),
            failed_fetches: Vec::new(),
            listed: BTreeMap::new(),
            rereads: BTreeSet::new(),
            found_copies: BTreeMap::new(),
            added_rooms: AddedRooms::default(),
            burst: Burst::default(),
            is_waiting: false,
            blocked: None,
        }
    }

    /// Polls at intervals, and at once after a delivery's conflict.
    pub async fn run(mut self) {
        loop {
            let polled = self.poll().await;
            let blocked = self.blocked.take();
            let error = polled.err().or(blocked);

            let pause = self.pause_after(error.as_ref());
            let problem = match error {
                Some(error) => Some(error.to_string()),
                None => self.warning(),
            };
            self.listed.clear();
            self.mirror.import_problem.set(&self.subscription.name, problem);

            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                () = self.mirror.wake_importer.notified() => {}
            }
        }
    }

    /// The time until the next poll, given the last one's error.
    fn pause_after(&self, error: Option<&DeliveryError>) -> Duration {
        let options = &self.mirror.options;
        if let Some(error) = error {
            let interval = options.interval_or(LISTING_INTERVAL);
            return match error.retry() {
                Retry::After(delay) => interval.max(delay.min(RETRY_AFTER_MAX)),
                Retry::Backoff | Retry::Never => interval,
            };
        }

        let interval = options.interval_or(self.mirror.remote.interval(self.token.as_deref()));
        if self.pending.is_empty() {
            interval
        } else if self.is_waiting {
            self.quiet_period().min(interval)
        } else {
            RETRY_PAUSE
        }
    }

    /// How long deletions wait for further ones.
    fn quiet_period(&self) -> Duration {
        (self.mirror.options.interval_or(LISTING_INTERVAL) / 2).min(QUIET_MAX)
    }

    /// Loads the known items and the holds from the stored records.
    fn load_known(&mut self) -> Result<(), DeliveryError> {
        let mut stored = BTreeMap::new();
        let mut held = BTreeSet::new();
        all_agreed(&*self.mirror.disk, self.subscription.id, |uid, agreed| {
            let Some(record) = self.mirror.decode_record(&agreed.receipt) else { return };
            if record.is_held() {
                held.insert(uid.to_owned());
            } else if record.is_busy_policy(uid) {
                self.rereads.insert(record.href.clone());
            }
            self.added_rooms.watch(uid, &record);

            // Another event may have taken a deleted one's href, so an existing item wins.
            let SyncRecord { href, etag, .. } = record;
            if etag.is_some() || !stored.contains_key(&href) {
                stored.insert(href, KnownResource { uid: uid.to_owned(), etag });
            }
        })?;

        self.held = held;
        self.is_first_sync = stored.is_empty();
        if !self.held.is_empty() {
            self.load_deletions()?;
        }

        // An entry from a delivery in the meantime is newer.
        let mut known = self.mirror.known();
        for (href, item) in stored {
            known.entry(href).or_insert(item);
        }
        Ok(())
    }

    /// Lists the server's changes, and imports them. The lock keeps deliveries out while items are compared with records.
    async fn poll(&mut self) -> Result<(), DeliveryError> {
        let mirror = Arc::clone(&self.mirror);
        if !self.is_loaded {
            mirror.open(self.subscription.id).await?;
            self.load_known()?;
            self.is_loaded = true;
        }

        let changes = mirror.remote.changes(self.token.as_deref()).await?;
        {
            let _guard = mirror.sync_lock.write().await;
            self.queue_changes(changes);
        }
        // The first poll checks whether the server was restored while the node was down.
        if self.saved_token.is_none() {
            self.resume().await?;
        }
        self.queue_rereads()?;

        let missing = self.import_pending().await?;
        {
            let _guard = mirror.sync_lock.write().await;
            self.import_deletions(missing).await?;
        }

        self.save_token().await;
        self.is_first_sync = false;
        self.added_rooms.review(&mirror, &self.subscription).await;
        Ok(())
    }

    /// Queues unchanged items that need another import: copies whose event has now arrived, and requested rereads.
    fn queue_rereads(&mut self) -> Result<(), DeliveryError> {
        for (href, copy) in &mut self.found_copies {
            if copy.is_early && Reader::office(&*self.mirror.disk).event(&copy.uid)?.is_some() {
                copy.is_early = false;
                self.pending.entry(href.clone()).or_insert(Change::Modified);
            }
        }

        self.rereads.append(&mut lock(&self.mirror.rereads));
        for href in &self.rereads {
            self.pending.entry(href.clone()).or_insert(Change::Modified);
        }
        Ok(())
    }

    /// Imports the pending items that exist, and returns the missing ones.
    ///
    /// Items that are back at an earlier version wait for a second pass, because only the whole poll shows whether they are
    /// a user's undo or a restored backup.
    async fn import_pending(&mut self) -> Result<Vec<Missing>, DeliveryError> {
        let mirror = Arc::clone(&self.mirror);
        // Items that were listed as deleted are fetched too, because a delivery may have written them since.
        let mut pending = Vec::from_iter(self.pending.keys().cloned());
        // Known items go first: a shortened series must reach the core before the new one that continues it.
        pending.sort_by_cached_key(|href| !mirror.known().contains_key(href));
        self.to_hold.retain(|href| self.pending.contains_key(href));

        let mut missing = Vec::new();
        let mut suspects = Suspects::default();
        for hrefs in pending.chunks(FETCHED_MAX) {
            let _guard = mirror.sync_lock.write().await;
            missing.extend(self.import_batch(hrefs, Some(&mut suspects)).await?);
        }

        self.hold_rollback(&suspects, &missing);

        // Fetched again, because a delivery may have replaced them in the meantime.
        let suspects = [suspects.reverted, suspects.revived].concat();
        for hrefs in suspects.chunks(FETCHED_MAX) {
            let _guard = mirror.sync_lock.write().await;
            missing.extend(self.import_batch(hrefs, None).await?);
        }
        Ok(missing)
    }

    /// Marks this poll's suspicious changes for holding, if they look like a rollback or earlier ones are still held.
    fn hold_rollback(&mut self, suspects: &Suspects, missing: &[Missing]) {
        let Suspects { reverted, revived } = suspects;
        let is_rollback = guard::is_rollback(reverted.len(), revived.len() + missing.len());
        let mut held = self.refresh_held();
        held.retain(|record| !record.trail.is_held_alone);

        if is_rollback || !held.is_empty() {
            self.to_hold.extend(reverted.iter().cloned());
            self.to_hold.extend(missing.iter().map(|item| item.href.clone()));
        }
        // Refilling an emptied calendar needs no decision.
        if is_rollback || held.iter().any(|record| record.trail.is_change_held) {
            self.to_hold.extend(revived.iter().cloned());
        }
    }

    /// Queues the listed items whose ETags differ from the known ones.
    fn queue_changes(&mut self, changes: Changes) {
        let Changes { changed, mut deleted, token, is_full_list, may_be_restored, listed } =
            changes;
        self.listed = listed;
        let known = self.mirror.known();
        self.pending.extend(self.failed_fetches.drain(..).map(|href| (href, Change::Modified)));

        // A full list reports a deletion by omitting the item.
        if is_full_list {
            let live = known.iter().filter(|(_, item)| item.etag.is_some()).map(|(href, _)| href);
            let expected = live.chain(self.pending.keys()).chain(self.refused.keys());
            deleted.extend(expected.filter(|href| !changed.contains_key(*href)).cloned());
        }
        if !deleted.is_empty() {
            // An item may have been refused only because a deleted one had the same UID.
            let refused = std::mem::take(&mut self.refused).into_iter();
            self.pending.extend(refused.map(|(href, item)| (href, item.change)));
        }

        let changed = changed.into_iter().map(|(href, etag)| (href, Some(etag)));
        for (href, etag) in changed.chain(deleted.into_iter().map(|href| (href, None))) {
            if etag.is_none() {
                self.found_copies.remove(&href);
            }
            let known_etag = known.get(&href).and_then(|item| item.etag.as_ref());
            if known_etag == etag.as_ref() {
                self.pending.remove(&href);
            } else {
                let change = if etag.is_some() { Change::Modified } else { Change::Deleted };
                self.pending.insert(href, change);
            }
        }

        if may_be_restored {
            // Only missing items and earlier versions stay held.
            self.to_hold.extend(self.pending.keys().cloned());
        }
        self.token = token;
    }

    /// Whether Fasti's event is canceled or unknown.
    fn is_canceled_here(&self, uid: &str) -> Result<bool, DeliveryError> {
        let here = Reader::office(&*self.mirror.disk).event(uid)?;
        Ok(here.is_none_or(|here| Status::has_cancellation(&here.event)))
    }

    /// Records the outcome of an item's import. A deferred or blocked item stays pending.
    fn record_outcome(
        &mut self,
        href: String,
        outcome: Result<CopyOutcome, Refusal>,
    ) -> Result<(), DeliveryError> {
        match outcome {
            Ok(CopyOutcome::Deferred) => {}
            Ok(outcome) => {
                if outcome == CopyOutcome::Held {
                    self.held.extend(self.mirror.known().get(&href).map(|item| item.uid.clone()));
                }
                self.pending.remove(&href);
                self.refused.remove(&href);
                self.found_copies.remove(&href);
                self.to_hold.remove(&href);
                self.rereads.remove(&href);
            }
            Err(Refusal::Permanent(reason)) => {
                self.rereads.remove(&href);
                let change = self.pending.remove(&href).unwrap_or(Change::Deleted);
                self.refused.insert(href, RefusedItem { change, reason });
            }
            Err(Refusal::Blocked(reason)) => self.blocked = Some(reason),
            Err(Refusal::Temporary(reason)) => return Err(reason),
        }
        Ok(())
    }

    /// The office that marked a pending item as its copy of this event.
    fn writer_of(&self, href: &str, uid: &str) -> Option<&String> {
        self.found_copies.get(href).filter(|copy| copy.uid == uid).map(|copy| &copy.writer)
    }

    /// The version that both sides last had. Of an erased event, only its cancellation is known.
    fn last_version(&self, record: &SyncRecord) -> Result<Object, DeliveryError> {
        if !record.text.is_empty() {
            return self.event_in(&record.text);
        }
        let mut event = Object::new();
        Status::cancel(&mut event);
        Ok(event)
    }

    /// Parses an item, without the labels and notes that Fasti added to it.
    fn event_in(&self, text: &str) -> Result<Object, DeliveryError> {
        let mut event = self.mirror.remote.event_in(text)?;
        remove_room_labels(&mut event);
        shorten::remove_period_note(&mut event);
        remove_edit_notes(&mut event);
        if self.subscription.filter.room.is_some() {
            room::read(&mut event, self.mirror.options.zone.as_deref());
        }
        Ok(event)
    }
}

fn uid_of(event: &Object) -> &str {
    event.get("uid").and_then(|uid| uid.as_str()).unwrap_or_default()
}
