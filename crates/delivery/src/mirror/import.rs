//! Polls what was changed in a calendar elsewhere. The core takes it over, and keeps what was agreed in the same transaction. Where
//! an import was interrupted nothing is lost: after a start all etags are compared.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fasti_calendar::{Object, ical};
use fasti_core::EntryHash;
use fasti_core::command::{CopyOwner, ImportEdit, Version};
use fasti_core::domain::{Privacy, Status, is_external_meeting, is_invited_elsewhere};
use fasti_core::outbox::{Direction, Subscription, all_agreed};
use fasti_core::query::Reader;
use fasti_core::scheduling::{
    KEEPS_RESPONSES, ONLY_A_COPY, REDELIVER, UNWRITTEN_SINCE, remove_room_labels,
};
use futures::future::join_all;
use serde_json::json;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::guard::{self, Burst, Deletion};
use super::identity::Claim;
use super::loops::Subject;
use super::{KnownResource, Mirror, Origin, Receipt, check, lock, roles, room};
use crate::Report;
use crate::error::{DeliveryError, ImportError, Retry};
use crate::import::{Refusal, import};
use crate::remote::{Changes, Fetched, Identity, LISTING_INTERVAL, Resource, is_same};

/// Resources that are asked for at a time, and taken over in one step of the core.
pub(super) const FETCHED_MAX: usize = 100;
/// After events were left out that a delivery was under way for.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// A server that wants to be left alone for longer is asked all the same.
const REST_MAX: Duration = Duration::from_secs(600);
/// Deletions wait until half the polling interval passes without new ones, or this long.
const QUIET_MAX: Duration = Duration::from_secs(30);
/// Held events that the warning names.
const EXAMPLES_MAX: usize = 5;

/// Events of one poll that are back at an earlier version, by href.
#[derive(Default)]
struct Suspects {
    reverted: Vec<String>,
    /// These had been deleted or canceled.
    revived: Vec<String>,
}

/// How to treat an event that is gone from the server.
#[derive(Clone, Copy)]
enum Removal {
    Hold,
    /// Cancel it. A [`Deletion`] counts toward the guard's limits.
    Cancel(Option<Deletion>),
}

/// Reads one calendar, until it is dropped.
pub(crate) struct Importer {
    mirror: Arc<Mirror>,
    subscription: Arc<Subscription>,
    reports: mpsc::UnboundedSender<Report>,
    is_loaded: bool,
    /// Where the last list of changes ended.
    token: Option<String>,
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
    burst: Burst,
    /// Whether only the burst's deletions are pending.
    is_waiting: bool,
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
            token: None,
            pending,
            refused,
            held,
            deletions: Vec::new(),
            holding: BTreeSet::new(),
            unread: Vec::new(),
            listed: BTreeMap::new(),
            rereads: BTreeSet::new(),
            burst: Burst::default(),
            is_waiting: false,
        }
    }

    pub(crate) async fn run(mut self) {
        loop {
            let result = self.poll().await;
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

    /// See [`crate::Deliverer::resolve_held`].
    pub(crate) async fn resolve_held(
        mut self,
        accept: Option<bool>,
    ) -> Result<Vec<String>, DeliveryError> {
        let mirror = Arc::clone(&self.mirror);
        mirror.open(self.subscription.id).await?;
        let _turn = mirror.turn.write().await;
        self.load_known()?;
        let mut failure = None;
        if let Some(accept) = accept {
            for uid in &self.held {
                let outcome = if accept { self.accept(uid).await } else { self.reject(uid).await };
                let error = match outcome {
                    Ok(true) => continue,
                    Ok(false) => ImportError::DeliveryInProgress.into(),
                    Err(Refusal::Permanent(error)) => error,
                    Err(Refusal::Temporary(error)) => return Err(error),
                };
                failure = Some(ImportError::StillHeld { uid: uid.clone(), error: Box::new(error) });
            }
            mirror.conflict.notify_one();
        }
        match failure {
            Some(error) => Err(error.into()),
            None => Ok(self.held.into_iter().collect()),
        }
    }

    /// Ends the hold on a copy that Fasti does not write back. Other holds end with their delivery.
    async fn reject(&self, uid: &str) -> Result<bool, Refusal> {
        let agreed = self.mirror.agreed(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        let Some((receipt, heads)) = agreed else { return Ok(true) };
        let here = Reader::office(&*self.mirror.disk)
            .event(uid)
            .map_err(|error| Refusal::Temporary(error.into()))?;
        let is_writable =
            here.is_none_or(|here| self.mirror.may_write(&receipt.owner, &here.event));
        if is_writable || receipt.owner.invitee().is_none() {
            return Ok(true);
        }
        let event = self.event_in(&receipt.text).map_err(Refusal::Permanent)?;
        let Some(receipt) = receipt.released() else { return Ok(true) };
        self.import(uid, Some(event.clone()), Some((event, heads)), receipt).await
    }

    /// Imports the server's current state of a held event.
    async fn accept(&self, uid: &str) -> Result<bool, Refusal> {
        let agreed = self.mirror.agreed(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        let Some((Receipt { href, .. }, _)) = agreed else { return Ok(true) };
        let fetched = self.mirror.remote.fetch(std::slice::from_ref(&href)).await;
        let fetched = fetched.map_err(Refusal::Temporary)?.pop();
        let Some((_, found)) = fetched else { return Ok(false) };
        if let Some(found) = found.map_err(Refusal::Permanent)? {
            let event = self.identified(&href, &found).map_err(Refusal::Permanent)?;
            if uid_of(&event) == uid {
                return self.take(href, found, event, Claim::Original).await;
            }
        }
        // Another event may have taken its href.
        let other = self.mirror.known().get(&href).filter(|known| known.uid != uid).cloned();
        let removed = self.remove(&href, uid, Removal::Cancel(None)).await;
        self.mirror.known().extend(other.map(|known| (href, known)));
        removed
    }

    /// Forgets holds that have ended, and returns the receipts of the others.
    fn refresh_held(&mut self) -> Vec<Receipt> {
        let mut receipts = Vec::new();
        self.held.retain(|uid| match self.mirror.agreed(self.subscription.id, uid) {
            Ok(Some((receipt, _))) if receipt.is_held() => {
                receipts.push(receipt);
                true
            }
            other => other.is_err(),
        });
        receipts
    }

    fn load_deletions(&mut self) -> Result<(), DeliveryError> {
        let (mut deletions, mut since) = (Vec::new(), guard::now() - guard::LONGEST_WINDOW_MS);
        all_agreed(&*self.mirror.disk, self.subscription.id, |_, agreed| {
            if let Some(Receipt { trail, .. }) = self.mirror.receipt(&agreed.receipt) {
                deletions.extend(trail.deletion);
                since = since.max(trail.resolved_at.unwrap_or(since));
            }
        })?;
        deletions.retain(|deletion| deletion.at > since);
        self.deletions = deletions;
        Ok(())
    }

    /// The event's receipt, if this resource would take the event back to an earlier version.
    fn reverted_by(&self, uid: &str, found: &Resource) -> Result<Option<Receipt>, DeliveryError> {
        let receipt = self.mirror.agreed(self.subscription.id, uid)?.map(|(receipt, _)| receipt);
        Ok(receipt.filter(|receipt| {
            (receipt.trail.reverted || receipt.trail.contains(found))
                && !is_same(&receipt.text, &found.text)
                && guard::differs_beyond_attendees(&receipt.text, &found.text)
        }))
    }

    fn refusals(&mut self) -> Option<String> {
        let held = self.refresh_held();
        if !held.is_empty() {
            let gone = held.iter().filter(|receipt| receipt.etag.is_none()).count();
            let counts = [
                (gone, "were deleted from the remote calendar within a short time"),
                (held.len() - gone, "were reverted to an older version in the remote calendar"),
            ];
            let counts = counts.iter().filter(|(count, _)| *count > 0);
            let counts: Vec<_> =
                counts.map(|(count, what)| format!("{count} events {what}")).collect();
            let examples: Vec<_> = self.held.iter().take(EXAMPLES_MAX).cloned().collect();
            let name = &self.subscription.name;
            let mut warning = format!(
                "held for a decision: {} (such as {}). Run `fasti system resolve {name:?}` with `--keep fasti` or `--keep remote`",
                counts.join(", and "),
                examples.join(", ")
            );
            if !self.deletions.is_empty() {
                warning += &format!(
                    ". {} recent deletions were already applied; see `fasti undo --person \"system:{name}\"`",
                    self.deletions.len()
                );
            }
            return Some(warning);
        }
        let Some((href, (_, reason))) = self.refused.first_key_value() else {
            let unsent = lock(&self.mirror.unsent);
            return unsent.first_key_value().map(|(uid, reason)| format!("{uid} {reason}"));
        };
        let more = match self.refused.len() - 1 {
            0 => String::new(),
            more => format!(" (and {more} more)"),
        };
        Some(format!("cannot import {href}: {reason}{more}"))
    }

    /// What is known to be there, from what was agreed.
    fn load_known(&mut self) -> Result<(), DeliveryError> {
        let (mut known, mut held) = (BTreeMap::new(), BTreeSet::new());
        all_agreed(&*self.mirror.disk, self.subscription.id, |uid, agreed| {
            if let Some(receipt) = self.mirror.receipt(&agreed.receipt) {
                if receipt.is_held() {
                    held.insert(uid.to_owned());
                }
                let Receipt { href, etag, .. } = receipt;
                // Another event may have come in the place of one that was deleted.
                if etag.is_some() || !known.contains_key(&href) {
                    known.insert(href, KnownResource { uid: uid.to_owned(), etag });
                }
            }
        })?;
        self.held = held;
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
        self.rereads.append(&mut lock(&mirror.rereads));
        for href in &self.rereads {
            self.pending.entry(href.clone()).or_insert_with(|| Some(String::new()));
        }
        // What is not in a list is asked for as well: it may have been written since.
        let (pending, mut gone) = (self.pending.keys().cloned().collect::<Vec<_>>(), Vec::new());
        self.holding.retain(|href| self.pending.contains_key(href));
        let mut suspects = Suspects::default();
        for hrefs in pending.chunks(FETCHED_MAX) {
            let _turn = mirror.turn.write().await;
            gone.extend(self.take_changed(hrefs, Some(&mut suspects)).await?);
        }
        let Suspects { reverted, revived } = suspects;
        let is_rollback = guard::is_rollback(reverted.len(), revived.len() + gone.len());
        let held = self.refresh_held();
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
        let _turn = mirror.turn.write().await;
        self.take_gone(gone).await
    }

    /// Keeps in mind what of a list is news.
    fn note(&mut self, changes: Changes) {
        let Changes { changed, mut deleted, token, whole, listed } = changes;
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
            match etag_of(&href) == etag.as_ref() {
                true => self.pending.remove(&href),
                false => self.pending.insert(href, etag),
            };
        }
        self.token = token;
    }

    /// Takes over what is there of these; gives those that are gone, and what they were.
    /// With `suspects`, older versions are only listed there.
    async fn take_changed(
        &mut self,
        hrefs: &[String],
        mut suspects: Option<&mut Suspects>,
    ) -> Result<Vec<(String, KnownResource)>, DeliveryError> {
        let (mut read, mut gone) = (BTreeMap::new(), Vec::new());
        for (href, found) in self.fetch(hrefs).await? {
            let known = self.mirror.known().get(&href).filter(|it| it.etag.is_some()).cloned();
            let event = match (found, known) {
                (Ok(None), Some(known)) => {
                    self.pending.insert(href.clone(), None);
                    gone.push((href, known));
                    continue;
                }
                // It came and went unseen.
                (Ok(None), None) => Ok(None),
                (Ok(Some(it)), Some(known))
                    if known.etag.as_ref() == Some(&it.etag) && !self.rereads.contains(&href) =>
                {
                    Ok(None)
                }
                (Ok(Some(found)), _) => self.resolve_item(&href, found).await,
                (Err(reason), _) => Err(reason),
            };
            // An event that is not understood stays so until it changes.
            if !matches!(event, Ok(_) | Err(DeliveryError::Event(_) | DeliveryError::Import(_))) {
                self.unread.push(href.clone());
            }
            match event {
                // A second one with the same UID stays pending, until the first is known.
                Ok(Some((found, event, claim))) if !uid_of(&event).starts_with(check::UIDS) => {
                    match (self.reverted_by(uid_of(&event), &found)?, suspects.as_deref_mut()) {
                        (Some(receipt), Some(suspects)) => {
                            match receipt.is_canceled() {
                                true => suspects.revived.push(href),
                                false => suspects.reverted.push(href),
                            }
                            continue;
                        }
                        (Some(_), None) if self.holding.contains(&href) => {
                            self.held.insert(uid_of(&event).to_owned());
                        }
                        _ => {
                            self.holding.remove(&href);
                        }
                    }
                    read.entry(uid_of(&event).to_owned()).or_insert((href, found, event, claim));
                }
                Ok(_) => self.settle(href, Ok(true))?,
                Err(reason) => self.settle(href, Err(Refusal::Permanent(reason)))?,
            }
        }
        let hrefs: Vec<String> = read.values().map(|it| it.0.clone()).collect();
        let taken: Vec<_> = read
            .into_values()
            .map(|(href, found, event, claim)| self.take(href, found, event, claim))
            .collect();
        for (href, outcome) in hrefs.into_iter().zip(join_all(taken).await) {
            self.settle(href, outcome)?;
        }
        Ok(gone)
    }

    /// Fetches what the list did not have. A listed event is current unless Fasti has ever written it.
    async fn fetch(&mut self, hrefs: &[String]) -> Result<Vec<Fetched>, DeliveryError> {
        let (mut fetched, mut rest) = (Vec::new(), Vec::new());
        for href in hrefs {
            if let Some(found) = self.listed.remove(href)
                && !self.mirror.known().contains_key(href)
                && let Ok(event) = self.identified(href, &found)
                && self.mirror.agreed(self.subscription.id, uid_of(&event))?.is_none()
            {
                fetched.push((href.clone(), Ok(Some(found))));
            } else {
                rest.push(href.clone());
            }
        }
        if !rest.is_empty() {
            fetched.extend(self.mirror.remote.fetch(&rest).await?);
        }
        Ok(fetched)
    }

    /// The resource's event, with the UID that Fasti has or will have for it.
    fn identified(&self, href: &str, found: &Resource) -> Result<Object, DeliveryError> {
        let mut event = self.event_in(&found.text)?;
        let established = self.mirror.established_uid(href, &found.identity)?;
        let uid = established.unwrap_or_else(|| uid_of(&event).to_owned());
        event.insert("uid".into(), json!(uid));
        Ok(event)
    }

    /// The event to import from an item. Fasti's own duplicates are deleted instead.
    async fn resolve_item(
        &self,
        href: &str,
        found: Resource,
    ) -> Result<Option<(Resource, Object, Claim)>, DeliveryError> {
        if found.identity.is_ignored {
            return Ok(None);
        }
        let mut event = self.identified(href, &found)?;
        let uid = uid_of(&event).to_owned();
        // A room's invitation must stay an event, so that it books the room.
        if let Some(series) =
            found.identity.series.as_ref().filter(|_| self.subscription.filter.room.is_none())
        {
            lock(&self.mirror.occurrences).insert((series.clone(), href.to_owned()));
            if !self.is_canceled_here(series)? {
                if self.is_canceled_here(&uid)? {
                    return Ok(None);
                }
                Status::cancel(&mut event);
            }
        }
        let claim = self.mirror.claim(&uid, href, &found).await?;
        match &claim {
            Claim::Original | Claim::Supersedes => {}
            Claim::Copy(own) => event["uid"] = json!(own),
            Claim::Duplicate => return self.delete_duplicate(href).await.map(|()| None),
            Claim::Ambiguous(other) => {
                return Err(ImportError::DuplicateUid { href: other.clone(), uid }.into());
            }
        }
        Ok(Some((found, event, claim)))
    }

    async fn delete_duplicate(&self, href: &str) -> Result<(), DeliveryError> {
        if self.mirror.options.direction == Direction::Both {
            self.mirror.remote.delete(href).await?;
        }
        Ok(())
    }

    /// Whether only a duplicate was deleted. If so, queues the remaining item for import.
    async fn follow_survivor(&mut self, href: &str, uid: &str) -> Result<bool, DeliveryError> {
        let agreed = self.mirror.agreed(self.subscription.id, uid)?;
        // A series' replacement is refused for as long as the series exists.
        let was_blocked = |(_, error): &(Option<String>, DeliveryError)| matches!(error, DeliveryError::Import(ImportError::DuplicateUid { href: other, .. }) if other == href);
        if agreed.is_none_or(|(receipt, _)| receipt.creation.is_none())
            && !self.refused.values().any(was_blocked)
        {
            return Ok(false);
        }
        let Some(survivor) = self.mirror.survivor(uid, href).await? else { return Ok(false) };
        if self.mirror.holds(&survivor, uid) {
            self.mirror.known().remove(href);
        } else if self.refused.get(&survivor).is_some_and(|refusal| !was_blocked(refusal))
            && !self.unread.contains(&survivor)
        {
            return Ok(false);
        }
        self.pending.insert(survivor, Some(String::new()));
        Ok(true)
    }

    async fn take_gone(
        &mut self,
        mut gone: Vec<(String, KnownResource)>,
    ) -> Result<(), DeliveryError> {
        let live = {
            // What was moved to another name, or written anew since, is not gone.
            let known = self.mirror.known();
            gone.retain(|(href, it)| known.get(href) == Some(it));
            known.values().filter(|it| it.etag.is_some()).count()
        };
        let (mut active, mut called_off) = (BTreeSet::new(), BTreeSet::new());
        for (href, KnownResource { uid, .. }) in &gone {
            // Clearing out canceled events loses nothing.
            match self.mirror.agreed(self.subscription.id, uid)? {
                Some((receipt, _)) if receipt.is_canceled() => false,
                Some((receipt, _))
                    if receipt.owner.invitee().is_some() && self.is_canceled_here(uid)? =>
                {
                    called_off.insert(href.clone())
                }
                _ => active.insert(href.clone()),
            };
        }
        let at = guard::now();
        if !active.is_empty() {
            self.load_deletions()?;
            if guard::is_emptying(&self.deletions, active.len(), live, at) {
                self.holding.extend(gone.iter().map(|(href, _)| href.clone()));
            }
        }
        active.retain(|href| !self.holding.contains(href));
        let must_wait = self.burst.continues(active, self.quiet(), Instant::now());
        for (href, KnownResource { uid, .. }) in gone {
            let removal = if must_wait && self.burst.hrefs.contains(&href)
                || self.follow_survivor(&href, &uid).await?
            {
                continue;
            } else if called_off.contains(&href) {
                Removal::Cancel(None)
            } else if self.holding.contains(&href) {
                self.held.insert(uid.clone());
                Removal::Hold
            } else {
                Removal::Cancel(Some(Deletion { at, size: live }))
            };
            let outcome = self.remove(&href, &uid, removal).await;
            self.settle(href, outcome)?;
        }
        self.is_waiting =
            must_wait && self.pending.keys().all(|href| self.burst.hrefs.contains(href));
        Ok(())
    }

    fn is_canceled_here(&self, uid: &str) -> Result<bool, DeliveryError> {
        let here = Reader::office(&*self.mirror.disk).event(uid)?;
        Ok(here.is_none_or(|here| Status::has_cancellation(&here.event)))
    }

    /// Keeps in mind what came of a resource: it stays pending if it has to wait.
    fn settle(
        &mut self,
        href: String,
        outcome: Result<bool, Refusal>,
    ) -> Result<(), DeliveryError> {
        match outcome {
            Ok(false) => {}
            Ok(true) => {
                self.pending.remove(&href);
                self.refused.remove(&href);
                self.holding.remove(&href);
                self.rereads.remove(&href);
            }
            Err(Refusal::Permanent(reason)) => {
                self.rereads.remove(&href);
                let etag = self.pending.remove(&href).flatten();
                self.refused.insert(href, (etag, reason));
            }
            Err(Refusal::Temporary(reason)) => return Err(reason),
        }
        Ok(())
    }

    /// Takes over an event as it is there now; false if that has to wait.
    async fn take(
        &self,
        href: String,
        found: Resource,
        mut event: Object,
        claim: Claim,
    ) -> Result<bool, Refusal> {
        let (mirror, uid) = (&self.mirror, uid_of(&event).to_owned());
        let uid_at = |href: &str| {
            mirror.known().get(href).filter(|it| it.etag.is_some()).map(|it| it.uid.clone())
        };
        let agreed = mirror.agreed(self.subscription.id, &uid).map_err(Refusal::Temporary)?;
        let old = agreed.as_ref().map(|it| it.0.href.clone());
        let moved_from = old.filter(|old| *old != href && uid_at(old).as_ref() == Some(&uid));
        let duplicate = moved_from.as_ref().filter(|old| self.pending.get(*old) != Some(&None));
        // An invitation has arrived beside the copy that Fasti created, and takes its place.
        let supersedes = found.owner.invitee().is_some()
            && mirror.options.direction == Direction::Both
            && agreed.as_ref().is_some_and(|(last, _)| last.owner == CopyOwner::Shared);
        if let Some(old) = duplicate.filter(|_| !supersedes && claim != Claim::Supersedes) {
            return Err(Refusal::Permanent(
                ImportError::DuplicateUid { href: old.clone(), uid }.into(),
            ));
        }
        let superseded = duplicate.cloned();
        // It came in the place of another one.
        if let Some(other) = uid_at(&href).filter(|it| *it != uid)
            && !self.remove(&href, &other, Removal::Cancel(None)).await?
        {
            return Ok(false);
        }
        let has_arrived = !mirror.remote.takes_invitations()
            && found.identity.if_copied.is_none()
            && agreed.as_ref().is_some_and(|(last, _)| last.href != href);
        let echo = lock(&mirror.unconfirmed)
            .of(&uid)
            .find(|write| mirror.remote.differs(&write.text, Some(&found)) == Ok(false))
            .map(|write| write.heads.clone());
        let echo = echo.filter(|_| match &agreed {
            Some((last, _)) => {
                (last.href == href || last.etag.is_none())
                    && (mirror.remote.takes_invitations() || last.owner == found.owner)
            }
            None => found.owner == CopyOwner::Shared,
        });
        let origin = match &agreed {
            _ if has_arrived && echo.is_none() => Some(Origin::Moved),
            Some((last, _)) => last.origin,
            None => self.origin_of(&uid, &found.identity).map_err(Refusal::Temporary)?,
        };
        // Duplicates have no common version: the remaining one may be outdated rather than edited.
        let agreed = agreed.filter(|(last, _)| {
            let is_duplicate = moved_from.is_some()
                && found.identity.creation.is_some()
                && found.identity.creation != last.creation
                && found.identity.replaces != moved_from;
            // Nor does a private event that moved here have one with its placeholder.
            let replaces_placeholder = (has_arrived || moved_from.is_some())
                && self.event_in(&last.text).is_ok_and(|last| roles::is_placeholder(&last));
            !(is_duplicate || replaces_placeholder) || is_same(&last.text, &found.text)
        });
        let mut receipt = Receipt { origin, ..mirror.new_receipt(&href, found) };
        let is_held = self.holding.contains(&href);
        match &agreed {
            // Only the ETag advances, so that a delivery can overwrite the older version.
            Some((last, _)) if is_held => {
                event = self.event_in(&last.text).map_err(Refusal::Permanent)?;
                receipt = Receipt { href: receipt.href, etag: receipt.etag, ..last.clone() };
                receipt.trail.reverted = true;
            }
            Some((last, _)) => receipt.trail = last.next_trail(),
            None => {}
        }
        let became_organizer = receipt.owner == CopyOwner::Organizer
            && agreed
                .as_ref()
                .is_some_and(|(last, _)| last.owner.is_former() || last.owner.invitee().is_some());
        let mut before =
            agreed.and_then(|(it, heads)| Some((self.event_in(&it.text).ok()?, heads)));
        // Another office that shares the calendar has written its placeholder over this office's details.
        let echo = echo.or_else(|| {
            let (last, heads) = before
                .as_ref()
                .filter(|_| receipt.owner == CopyOwner::Shared && roles::is_placeholder(&event))?;
            let here = Reader::office(&*mirror.disk).event(&uid).ok()??.event;
            (Privacy::of(&here) != Privacy::Public
                && !roles::is_placeholder(&here)
                && !roles::is_placeholder(last))
            .then(|| heads.clone())
        });
        if let Some(heads) = echo.filter(|_| !is_held) {
            let mut written = event.clone();
            // Fasti does not write these services' attendees, so their changes still count.
            if let Some((last, _)) = before.filter(|_| !mirror.remote.takes_invitations()) {
                written.extend(last.into_iter().filter(|(name, _)| name == "participants"));
            }
            written.insert(REDELIVER.into(), json!(true));
            before = Some((written, heads));
        } else if let Some((before, _)) = before.as_mut().filter(|_| became_organizer) {
            // Another calendar has organized the meeting since that version, so this copy replaces it as a whole.
            before.insert("fasti:external".into(), json!(true));
            before.shift_remove("replyTo");
        } else if !is_held
            && receipt.owner.invitee().is_none()
            && let Ok(Some(mut here)) = Reader::office(&*mirror.disk).event_in(&uid, Version::Effective)
            // The organizer's copy replaces such a meeting as a whole.
            && !(receipt.owner == CopyOwner::Organizer && is_external_meeting(&here.event))
        {
            remove_room_labels(&mut here.event);
            if let Some((before, _)) = &mut before {
                mirror.remote.align(&here.event, before, &mut event);
            } else if receipt.owner == CopyOwner::Shared
                && mirror.remote.is_unfinished(&here.event, &event)
            {
                // An interrupted write is not a user's edit. The next delivery completes it.
                event = ical::as_read(&here.event);
            }
        }
        let is_taken = self.import(&uid, Some(event), before, receipt).await?;
        if let (true, Some(old)) = (is_taken, moved_from) {
            mirror.known().remove(&old);
        }
        if let (true, Some(old)) = (is_taken, superseded) {
            self.delete_duplicate(&old).await.map_err(Refusal::Temporary)?;
        }
        Ok(is_taken)
    }

    /// The origin of an item that this subscription sees for the first time.
    fn origin_of(&self, uid: &str, identity: &Identity) -> Result<Option<Origin>, DeliveryError> {
        // Only Outlook's items tell whether Fasti created them.
        Ok(match &identity.if_copied {
            Some(own) if own != uid => identity.replaces.is_none().then_some(Origin::Copy),
            _ if identity.is_original => Some(Origin::Original),
            _ => {
                Reader::office(&*self.mirror.disk).event(uid)?.is_none().then_some(Origin::Original)
            }
        })
    }

    /// Takes over that an event is there no more; false if that has to wait. A loss is nobody's wish, and cancels nothing.
    async fn remove(&self, href: &str, uid: &str, removal: Removal) -> Result<bool, Refusal> {
        let agreed = self.mirror.agreed(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        // We wrote it a moment ago, and the core has yet to keep that.
        let Some((receipt, heads)) = agreed else { return Ok(false) };
        let before = self.event_in(&receipt.text).map_err(Refusal::Permanent)?;
        let receipt = Receipt { href: href.to_owned(), ..receipt };
        if self.mirror.has_moved(&receipt).await.map_err(Refusal::Temporary)? {
            return self.import(uid, None, Some((before, heads)), receipt.moved()).await;
        }
        if lock(&self.mirror.unconfirmed).of(uid).any(|write| write.is_deletion) {
            let mut written = before.clone();
            written.insert(REDELIVER.into(), json!(true));
            return self.import(uid, Some(before), Some((written, heads)), receipt.deleted()).await;
        }
        let (event, receipt) = match removal {
            _ if receipt.is_canceled() => (None, receipt.deleted()),
            Removal::Hold => (Some(before.clone()), Receipt { etag: None, ..receipt }),
            Removal::Cancel(deletion) => {
                let mut receipt = receipt.deleted();
                receipt.trail.deletion = deletion;
                (None, receipt)
            }
        };
        self.import(uid, event, Some((before, heads)), receipt).await
    }

    async fn import(
        &self,
        uid: &str,
        mut event: Option<Object>,
        mut before: Option<(Object, Vec<EntryHash>)>,
        mut receipt: Receipt,
    ) -> Result<bool, Refusal> {
        lock(&self.mirror.loops).note_import(&Subject::of(uid, event.as_ref(), before.is_some()));
        let here = || {
            let found = Reader::office(&*self.mirror.disk).event(uid);
            found
                .map(|found| found.map(|here| here.event))
                .map_err(|error| Refusal::Temporary(error.into()))
        };
        // Fasti's version, if this import should change it but may lack the right to.
        let mut unchanged = None;
        if let Some((before, _)) = &mut before
            && let Some(here) = here()?
        {
            let is_moved_from =
                |other: &Object| event.as_ref().is_some_and(|event| roles::is_moved(other, event));
            let is_moved = is_moved_from(before) && is_moved_from(&ical::as_read(&here));
            let is_copy = self.mirror.has_only_a_copy(&receipt, &here);
            before.extend(is_copy.map(|is_sure| (ONLY_A_COPY.to_owned(), json!(is_sure))));
            let is_reworded = event.as_ref().is_some_and(|event| {
                ["title", "description"].iter().any(|name| before.get(*name) != event.get(*name))
            });
            if (is_moved || is_reworded)
                && receipt.owner.invitee().is_some()
                && self.mirror.may_write(&receipt.owner, &here)
            {
                before.insert(REDELIVER.into(), json!(true));
            }
            let is_deleted = event
                .as_ref()
                .is_none_or(|event| roles::cancels(before, event) && roles::cancels(&here, event))
                && !Status::has_cancellation(&here);
            let keeps_responses =
                self.mirror.remote.takes_invitations() && is_invited_elsewhere(&here);
            let unwritten = lock(&self.mirror.unwritten).since(uid);
            for version in event.iter_mut().chain([before]) {
                version.extend(keeps_responses.then(|| (KEEPS_RESPONSES.to_owned(), json!(true))));
                version.extend(
                    unwritten.as_ref().map(|heads| (UNWRITTEN_SINCE.to_owned(), json!(heads))),
                );
            }
            unchanged = (is_copy == Some(false) && (is_moved || is_deleted)).then_some(here);
        }
        let (subscription, calendar) = (self.subscription.id, self.mirror.options.calendar.clone());
        let owner = match receipt.owner.clone() {
            // A room's calendar needs the event again if it books the room again.
            owner if owner.is_former() && self.subscription.filter.room.is_some() => {
                receipt = Receipt { owner: CopyOwner::Shared, ..receipt.deleted() };
                owner
            }
            // A room can be invited like a person.
            CopyOwner::Attendee(address) if self.subscription.filter.room.is_some() => {
                CopyOwner::Room(address)
            }
            owner => owner,
        };
        let said = ImportEdit {
            owner,
            subscription,
            uid: uid.to_owned(),
            event,
            before,
            calendar,
            receipt: receipt.encode(),
        };
        let is_taken = import(&self.reports, said).await?;
        if is_taken {
            self.mirror.set_known(&receipt.href, uid, receipt.etag.as_deref());
            self.mirror.note_change(uid, receipt.etag.is_some());
            lock(&self.mirror.unsent).remove(uid);
            if unchanged.is_some() && unchanged == here()? {
                lock(&self.mirror.unsent).insert(uid.to_owned(), roles::MAY_BE_A_COPY);
            }
        }
        Ok(is_taken)
    }

    fn event_in(&self, text: &str) -> Result<Object, DeliveryError> {
        let mut event = self.mirror.remote.event_in(text)?;
        remove_room_labels(&mut event);
        if self.subscription.filter.room.is_some() {
            room::read(&mut event, &self.mirror.options.zone());
        }
        Ok(event)
    }
}

fn uid_of(event: &Object) -> &str {
    event.get("uid").and_then(|it| it.as_str()).unwrap_or_default()
}
