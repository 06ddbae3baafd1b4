//! Polls a remote calendar for changes, and imports them. [`Importer::poll`] has the steps. A change that looks like an
//! accident, such as a restored backup, is held until an operator decides.
//!
//! A poll lists the server's changes and queues them in `pending`. It then fetches the pending items ([`items`]), compares each
//! with its earlier version ([`versions`]), and sends both to the core ([`submit`]). Missing items come last ([`deletions`]),
//! because one may only have moved to another href.
//!
//! The core stores each edit and its sync record in one transaction. An interrupted import loses nothing, because all ETags are
//! compared after a start.

mod added_rooms;
mod deletions;
mod held;
mod holds;
mod items;
mod queue;
mod resume;
mod submit;
mod versions;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use fasti_base::ids::EntryHash;
use fasti_calendar::Object;
use fasti_events::scheduling::{remove_edit_notes, remove_room_labels};
use fasti_events::status::Status;
use fasti_model::command::CopyOutcome;
use fasti_model::systems::Subscription;
use fasti_outbound::error::{DeliveryError, Retry};
use fasti_outbound::import::Refusal;
use fasti_outbound::report::Report;
use fasti_outbox::all_agreed;
use fasti_query::Reader;
use tokio::sync::mpsc;

use self::added_rooms::AddedRooms;
use self::deletions::Deletions;
use self::holds::HeldUids;
use self::queue::Queue;
use self::resume::SyncToken;
use super::{KnownResource, Mirror, SyncRecord, guard, room, shorten};
use crate::remote::LISTING_INTERVAL;

/// The most items that are fetched at once, and imported in one step of the core.
pub(super) const FETCHED_MAX: usize = 100;
/// The pause after a poll that left items pending, as when their delivery was in progress.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// The pause after a poll that shortened a series. An app saves "this and following" as a shorter series and a new one, and the core
/// waits three seconds for the new one before it releases the rooms.
const SPLIT_PAUSE: Duration = Duration::from_secs(1);
/// The longest `Retry-After` that is honored.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);
/// Deletions wait until half the polling interval passes without new ones, or this long.
const QUIET_MAX: Duration = Duration::from_secs(30);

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

/// An item that Fasti knew, and that the server no longer has.
struct Missing {
    href: String,
    known: KnownResource,
}

/// How far an importer has come.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// It has yet to read the stored records.
    Unloaded,
    /// The subscription began without records, and has yet to finish a poll.
    FirstSync,
    /// It polls a calendar that has been synced before.
    Following,
    /// It applies an operator's decision on held changes, and does not poll.
    Resolving,
}

/// Reads one calendar, until it is dropped.
///
/// Each part of its state is a type with private fields, so only that type's module can change it.
pub struct Importer {
    mirror: Arc<Mirror>,
    subscription: Arc<Subscription>,
    reports: mpsc::UnboundedSender<Report>,
    phase: Phase,
    token: SyncToken,
    queue: Queue,
    holds: HeldUids,
    deletions: Deletions,
    added_rooms: AddedRooms,
    /// Whether the current poll has found a series that ends earlier.
    has_shortened_series: AtomicBool,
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
            phase: Phase::Unloaded,
            token: SyncToken::default(),
            queue: Queue::default(),
            holds: HeldUids::default(),
            deletions: Deletions::default(),
            added_rooms: AddedRooms::default(),
            has_shortened_series: AtomicBool::new(false),
        }
    }

    /// Polls at intervals, and at once after a delivery's conflict.
    pub async fn run(mut self) {
        loop {
            let polled = self.poll().await;
            let blocked = self.queue.end_poll();
            let error = polled.err().or(blocked);

            let pause = self.pause_after(error.as_ref());
            let problem = match error {
                Some(error) => Some(error.to_string()),
                None => self.warning(),
            };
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

        let offices = Reader::office(&*self.mirror.disk).office_count().unwrap_or(1);
        let default = self.mirror.remote.interval(self.token.current(), offices);
        let mut interval = options.interval_or(default);
        if self.has_shortened_series.swap(false, Ordering::Relaxed) {
            interval = interval.min(SPLIT_PAUSE);
        }

        if self.queue.is_empty() {
            interval
        } else if self.deletions.is_waiting() {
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
                self.queue.request_reread(record.href.clone());
            }
            self.added_rooms.watch(uid, &record);

            // Another event may have taken a deleted one's href, so an existing item wins.
            let SyncRecord { href, etag, .. } = record;
            if etag.is_some() || !stored.contains_key(&href) {
                stored.insert(href, KnownResource { uid: uid.to_owned(), etag });
            }
        })?;

        if !held.is_empty() {
            self.deletions.load(&self.mirror, self.subscription.id)?;
        }
        self.holds = HeldUids::of(held);
        self.phase = if stored.is_empty() { Phase::FirstSync } else { Phase::Following };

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
        if self.phase == Phase::Unloaded {
            mirror.open(self.subscription.id).await?;
            self.load_known()?;
        }

        let mut changes = mirror.remote.changes(self.token.current()).await?;
        {
            let _guard = mirror.sync_lock.write().await;
            self.token.advance(changes.token.take());
            self.queue.add_changes(changes, &mirror.known());
        }
        // The first poll checks whether the server was restored while the node was down.
        if !self.token.is_resumed() {
            self.token.resume(&mirror, &self.subscription, &mut self.queue).await?;
        }
        self.queue.add_rereads(&mirror)?;

        let missing = self.import_pending().await?;
        {
            let _guard = mirror.sync_lock.write().await;
            self.import_deletions(missing).await?;
        }

        self.token.save(&self.subscription, &self.queue, &self.reports).await;
        self.phase = Phase::Following;
        self.added_rooms.review(&mirror, &self.subscription).await;
        Ok(())
    }

    /// Imports the pending items that exist, and returns the missing ones.
    ///
    /// Items that are back at an earlier version wait for a second pass, because only the whole poll shows whether they are
    /// a user's undo or a restored backup.
    async fn import_pending(&mut self) -> Result<Vec<Missing>, DeliveryError> {
        let mirror = Arc::clone(&self.mirror);
        // Items that were listed as deleted are fetched too, because a delivery may have written them since.
        let mut pending = self.queue.pending().map(|(href, _)| href.clone()).collect::<Vec<_>>();
        // Known items go first: a shortened series must reach the core before the new one that continues it.
        pending.sort_by_cached_key(|href| !mirror.known().contains_key(href));
        self.queue.forget_settled_holds();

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
        let mut held = self.holds.refresh(&self.mirror, self.subscription.id);
        held.retain(|record| !record.trail.is_held_alone);

        if is_rollback || !held.is_empty() {
            self.queue.hold(reverted.iter().cloned());
            self.queue.hold(missing.iter().map(|item| item.href.clone()));
        }
        // Refilling an emptied calendar needs no decision.
        if is_rollback || held.iter().any(|record| record.trail.is_change_held) {
            self.queue.hold(revived.iter().cloned());
        }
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
                    self.holds.add(&self.mirror, &href);
                }
                self.queue.finish(&href);
            }
            Err(Refusal::Permanent(reason)) => self.queue.refuse(href, reason),
            Err(Refusal::Blocked(reason)) => self.queue.block(reason),
            Err(Refusal::Temporary(reason)) => return Err(reason),
        }
        Ok(())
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
