//! Polls a remote calendar for changes. The core stores each edit and its receipt in one transaction. An interrupted
//! import loses nothing, because all ETags are compared after a start.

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
use fasti_core::command::CopyOutcome;
use fasti_core::domain::Status;
use fasti_core::outbox::{Subscription, all_agreed};
use fasti_core::query::Reader;
use fasti_core::scheduling::{remove_edit_notes, remove_room_labels};
use tokio::sync::mpsc;

use self::added_rooms::AddedRooms;
use super::guard::{self, Burst, Deletion};
use super::{KnownResource, Mirror, Receipt, lock, room, shorten};
use crate::Report;
use crate::error::{DeliveryError, Retry};
use crate::import::Refusal;
use crate::remote::{Changes, LISTING_INTERVAL, Resource};

/// Resources that are asked for at a time, and taken over in one step of the core.
pub(super) const FETCHED_MAX: usize = 100;
/// After events were left out that a delivery was under way for.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// A server that wants to be left alone for longer is asked all the same.
const REST_MAX: Duration = Duration::from_secs(600);
/// Deletions wait until half the polling interval passes without new ones, or this long.
const QUIET_MAX: Duration = Duration::from_secs(30);

/// Events of one poll that are back at an earlier version, by href.
#[derive(Default)]
struct Suspects {
    reverted: Vec<String>,
    /// These had been deleted or canceled.
    revived: Vec<String>,
}

/// The mark on an item, which still applies if an app drops it before the import.
struct FoundCopy {
    uid: String,
    writer: String,
    /// Whether the event has yet to reach this office.
    is_early: bool,
}

/// Reads one calendar, until it is dropped.
pub(crate) struct Importer {
    mirror: Arc<Mirror>,
    subscription: Arc<Subscription>,
    reports: mpsc::UnboundedSender<Report>,
    is_loaded: bool,
    /// Whether the subscription began without receipts, and has yet to finish a poll.
    is_first_sync: bool,
    /// Where the last list of changes ended.
    token: Option<String>,
    /// The token in the store, or empty for none. `None` before the first listing.
    saved_token: Option<String>,
    /// Whether it imports held changes that an operator has accepted.
    is_resolving: bool,
    /// What is to be taken over: the etag that was seen last, none if it was deleted.
    pending: BTreeMap<String, Option<String>>,
    /// What can't be, and why, until it is changed again.
    refused: BTreeMap<String, (Option<String>, DeliveryError)>,
    /// The UIDs of events whose remote change awaits a decision.
    held: BTreeSet<String>,
    /// Recently imported deletions, as of the last check.
    deletions: Vec<Deletion>,
    /// Pending hrefs to hold. On a retry, each alone would look harmless.
    holding: BTreeSet<String>,
    /// What the server didn't give, which it may the next time.
    unread: Vec<String>,
    /// Events that came in full with this poll's list.
    listed: BTreeMap<String, Resource>,
    /// Pending hrefs to import even if they are unchanged.
    rereads: BTreeSet<String>,
    /// Marked copies that are yet to be imported, by href.
    found_copies: BTreeMap<String, FoundCopy>,
    added_rooms: AddedRooms,
    burst: Burst,
    /// Whether only the burst's deletions are pending.
    is_waiting: bool,
    /// The reason for an item that this poll had to leave pending.
    blocked: Option<DeliveryError>,
}

impl Importer {
    pub(crate) fn new(
        mirror: Arc<Mirror>,
        subscription: Arc<Subscription>,
        reports: mpsc::UnboundedSender<Report>,
    ) -> Self {
        let (pending, refused, held) = (BTreeMap::new(), BTreeMap::new(), BTreeSet::new());
        Self {
            mirror,
            subscription,
            reports,
            is_loaded: false,
            is_first_sync: false,
            token: None,
            saved_token: None,
            is_resolving: false,
            pending,
            refused,
            held,
            deletions: Vec::new(),
            holding: BTreeSet::new(),
            unread: Vec::new(),
            listed: BTreeMap::new(),
            rereads: BTreeSet::new(),
            found_copies: BTreeMap::new(),
            added_rooms: AddedRooms::default(),
            burst: Burst::default(),
            is_waiting: false,
            blocked: None,
        }
    }

    pub(crate) async fn run(mut self) {
        loop {
            let result = self.poll().await.and(self.blocked.take().map_or(Ok(()), Err));
            let default = if result.is_ok() {
                self.mirror.remote.interval(self.token.as_deref())
            } else {
                LISTING_INTERVAL
            };
            let every = self.mirror.options.interval_or(default);
            let (pause, problem) = match result {
                Ok(()) if self.pending.is_empty() => (every, self.refusals()),
                Ok(()) if self.is_waiting => (self.quiet().min(every), self.refusals()),
                Ok(()) => (RETRY_PAUSE, self.refusals()),
                Err(error) => {
                    let pause = match error.retry() {
                        Retry::After(delay) => every.max(delay.min(REST_MAX)),
                        Retry::Backoff | Retry::Never => every,
                    };
                    (pause, Some(error.to_string()))
                }
            };
            self.listed.clear();
            self.mirror.obstacle.set(&self.subscription.name, problem);
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                () = self.mirror.conflict.notified() => {}
            }
        }
    }

    fn quiet(&self) -> Duration {
        (self.mirror.options.interval_or(LISTING_INTERVAL) / 2).min(QUIET_MAX)
    }

    /// What is known to be there, from what was agreed.
    fn load_known(&mut self) -> Result<(), DeliveryError> {
        let (mut known, mut held) = (BTreeMap::new(), BTreeSet::new());
        all_agreed(&*self.mirror.disk, self.subscription.id, |uid, agreed| {
            if let Some(receipt) = self.mirror.receipt(&agreed.receipt) {
                if receipt.is_held() {
                    held.insert(uid.to_owned());
                }
                if receipt.is_busy_policy(uid) && !receipt.is_held() {
                    self.rereads.insert(receipt.href.clone());
                }
                self.added_rooms.watch(uid, &receipt);
                let Receipt { href, etag, .. } = receipt;
                // Another event may have come in the place of one that was deleted.
                if etag.is_some() || !known.contains_key(&href) {
                    known.insert(href, KnownResource { uid: uid.to_owned(), etag });
                }
            }
        })?;
        self.held = held;
        self.is_first_sync = known.is_empty();
        if !self.held.is_empty() {
            self.load_deletions()?;
        }
        let mut there = self.mirror.known();
        // What was written meanwhile is newer.
        for (href, it) in known {
            there.entry(href).or_insert(it);
        }
        Ok(())
    }

    async fn poll(&mut self) -> Result<(), DeliveryError> {
        let mirror = Arc::clone(&self.mirror);
        if !self.is_loaded {
            mirror.open(self.subscription.id).await?;
            self.load_known()?;
            self.is_loaded = true;
        }
        let changes = mirror.remote.changes(self.token.as_deref()).await?;
        {
            let _turn = mirror.turn.write().await;
            self.note(changes);
        }
        if self.saved_token.is_none() {
            self.resume().await?;
        }
        for (href, copy) in &mut self.found_copies {
            if copy.is_early && Reader::office(&*mirror.disk).event(&copy.uid)?.is_some() {
                copy.is_early = false;
                self.pending.entry(href.clone()).or_insert_with(|| Some(String::new()));
            }
        }
        self.rereads.append(&mut lock(&mirror.rereads));
        for href in &self.rereads {
            self.pending.entry(href.clone()).or_insert_with(|| Some(String::new()));
        }
        // What is not in a list is asked for as well: it may have been written since.
        let (mut pending, mut gone) = (Vec::from_iter(self.pending.keys().cloned()), Vec::new());
        // A shortened series must reach the core before the new one that continues it.
        pending.sort_by_cached_key(|href| !mirror.known().contains_key(href));
        self.holding.retain(|href| self.pending.contains_key(href));
        let mut suspects = Suspects::default();
        for hrefs in pending.chunks(FETCHED_MAX) {
            let _turn = mirror.turn.write().await;
            gone.extend(self.take_changed(hrefs, Some(&mut suspects)).await?);
        }
        let Suspects { reverted, revived } = suspects;
        let is_rollback = guard::is_rollback(reverted.len(), revived.len() + gone.len());
        let mut held = self.refresh_held();
        held.retain(|receipt| !receipt.trail.is_held_alone);
        if is_rollback || !held.is_empty() {
            self.holding.extend(reverted.iter().chain(gone.iter().map(|(href, _)| href)).cloned());
        }
        // Refilling an emptied calendar needs no decision.
        if is_rollback || held.iter().any(|receipt| receipt.trail.reverted) {
            self.holding.extend(revived.iter().cloned());
        }
        let suspects = [reverted, revived].concat();
        // Fetched again, because a delivery may have replaced them in the meantime.
        for hrefs in suspects.chunks(FETCHED_MAX) {
            let _turn = mirror.turn.write().await;
            gone.extend(self.take_changed(hrefs, None).await?);
        }
        let turn = mirror.turn.write().await;
        self.take_gone(gone).await?;
        drop(turn);
        self.save_token().await;
        self.is_first_sync = false;
        self.added_rooms.review(&mirror, &self.subscription).await;
        Ok(())
    }

    /// Keeps in mind what of a list is news.
    fn note(&mut self, changes: Changes) {
        let Changes { changed, mut deleted, token, whole, may_be_restored, listed } = changes;
        self.listed = listed;
        let known = self.mirror.known();
        let etag_of = |href: &String| known.get(href).and_then(|it| it.etag.as_ref());
        self.pending.extend(self.unread.drain(..).map(|href| (href, Some(String::new()))));
        if whole {
            let live = known.iter().filter(|it| it.1.etag.is_some()).map(|it| it.0);
            let all = live.chain(self.pending.keys()).chain(self.refused.keys());
            deleted.extend(all.filter(|it| !changed.contains_key(*it)).cloned());
        }
        if !deleted.is_empty() {
            // One may have had the UID of another.
            let refused = std::mem::take(&mut self.refused).into_iter();
            self.pending.extend(refused.map(|(href, (etag, _))| (href, etag)));
        }
        let changed = changed.into_iter().map(|(href, etag)| (href, Some(etag)));
        for (href, etag) in changed.chain(deleted.into_iter().map(|href| (href, None))) {
            if etag.is_none() {
                self.found_copies.remove(&href);
            }
            match etag_of(&href) == etag.as_ref() {
                true => self.pending.remove(&href),
                false => self.pending.insert(href, etag),
            };
        }
        if may_be_restored {
            // Only missing items and earlier versions stay held.
            self.holding.extend(self.pending.keys().cloned());
        }
        self.token = token;
    }

    fn is_canceled_here(&self, uid: &str) -> Result<bool, DeliveryError> {
        let here = Reader::office(&*self.mirror.disk).event(uid)?;
        Ok(here.is_none_or(|here| Status::has_cancellation(&here.event)))
    }

    /// Keeps in mind what came of a resource: it stays pending if it has to wait.
    fn settle(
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
                self.holding.remove(&href);
                self.rereads.remove(&href);
            }
            Err(Refusal::Permanent(reason)) => {
                self.rereads.remove(&href);
                let etag = self.pending.remove(&href).flatten();
                self.refused.insert(href, (etag, reason));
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
    fn last_version(&self, receipt: &Receipt) -> Result<Object, DeliveryError> {
        if !receipt.text.is_empty() {
            return self.event_in(&receipt.text);
        }
        let mut event = Object::new();
        Status::cancel(&mut event);
        Ok(event)
    }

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
    event.get("uid").and_then(|it| it.as_str()).unwrap_or_default()
}
