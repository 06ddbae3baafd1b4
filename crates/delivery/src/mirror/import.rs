//! Polls what was changed in a calendar elsewhere. The core takes it over, and keeps what was agreed in the same transaction. Where
//! an import was interrupted nothing is lost: after a start all etags are compared.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fasti_calendar::Object;
use fasti_core::command::ImportEdit;
use fasti_core::outbox::{Subscription, all_agreed};
use fasti_core::{EntryHash, Reader};
use futures::future::join_all;
use tokio::sync::mpsc;

use super::{KnownResource, Mirror, Receipt, check, disk_error, room};
use crate::import::{Refusal, import};
use crate::remote::{Changes, Failure, Resource, event_in};
use crate::{Report, envelope};

/// Resources that are asked for at a time, and taken over in one step of the core.
const FETCHED_MAX: usize = 100;
/// After events were left out that a delivery was under way for.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// A server that wants to be left alone for longer is asked all the same.
const REST_MAX: Duration = Duration::from_secs(600);
/// If so many events or more have gone, and they are more than half, somebody has lost them.
const LOSS_MIN: usize = 3;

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
    refused: BTreeMap<String, (Option<String>, String)>,
    /// What was lost there, and not put back.
    lost: BTreeSet<String>,
    /// What went with it, and had to wait: alone it would look deleted.
    losing: BTreeSet<String>,
    /// What the server didn't give, which it may the next time.
    unread: Vec<String>,
}

impl Importer {
    pub(crate) fn new(
        mirror: Arc<Mirror>,
        subscription: Arc<Subscription>,
        reports: mpsc::UnboundedSender<Report>,
    ) -> Self {
        let (pending, refused, lost) = (BTreeMap::new(), BTreeMap::new(), BTreeSet::new());
        Self {
            mirror,
            subscription,
            reports,
            is_loaded: false,
            token: None,
            pending,
            refused,
            lost,
            losing: BTreeSet::new(),
            unread: Vec::new(),
        }
    }

    pub(crate) async fn run(mut self) {
        let every = Duration::from_secs(self.mirror.options.look_every_s);
        loop {
            let (pause, problem) = match self.poll().await {
                Ok(()) => {
                    (if self.pending.is_empty() { every } else { RETRY_PAUSE }, self.refusals())
                }
                Err(Failure { reason, retry_after, .. }) => {
                    let rest = Duration::from_micros(retry_after.unwrap_or(0)).min(REST_MAX);
                    (every.max(rest), Some(reason))
                }
            };
            self.mirror.obstacle.set(&self.subscription.name, problem);
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                () = self.mirror.conflict.notified() => {}
            }
        }
    }

    fn refusals(&mut self) -> Option<String> {
        let there = self.mirror.known();
        self.lost.retain(|href| there.get(href).is_some_and(|it| it.etag.is_none()));
        drop(there);
        if !self.lost.is_empty() {
            return Some(format!(
                "{} events were gone there at once: they are not cancelled here; `fasti system replay NAME \
                 --since beginning` puts them back",
                self.lost.len()
            ));
        }
        let (href, (_, reason)) = self.refused.first_key_value()?;
        let more = match self.refused.len() - 1 {
            0 => String::new(),
            more => format!(" (and {more} more)"),
        };
        Some(format!("{href} can't be taken over: {reason}{more}"))
    }

    /// What is known to be there, from what was agreed.
    fn load_known(&mut self) -> Result<(), String> {
        let (mut known, mut lost) = (BTreeMap::new(), BTreeSet::new());
        all_agreed(&*self.mirror.disk, self.subscription.id, |uid, agreed| {
            if let Some(Receipt { href, etag, text, .. }) = self.mirror.receipt(&agreed.receipt) {
                // What was deleted there is kept as cancelled.
                if etag.is_none() && !event_in(&text).is_ok_and(|it| envelope::is_cancelled(&it)) {
                    lost.insert(href.clone());
                }
                // Another event may have come in the place of one that was deleted.
                if etag.is_some() || !known.contains_key(&href) {
                    known.insert(href, KnownResource { uid: uid.to_owned(), etag });
                }
            }
        })
        .map_err(disk_error)?;
        self.lost = lost;
        let mut there = self.mirror.known();
        // What was written meanwhile is newer.
        for (href, it) in known {
            there.entry(href).or_insert(it);
        }
        Ok(())
    }

    async fn poll(&mut self) -> Result<(), Failure> {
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
        // What is not in a list is asked for as well: it may have been written since.
        let (pending, mut gone) = (self.pending.keys().cloned().collect::<Vec<_>>(), Vec::new());
        for hrefs in pending.chunks(FETCHED_MAX) {
            let _turn = mirror.turn.write().await;
            gone.extend(self.take_changed(hrefs).await?);
        }
        let _turn = mirror.turn.write().await;
        Ok(self.take_gone(gone).await?)
    }

    /// Keeps in mind what of a list is news.
    fn note(&mut self, changes: Changes) {
        let Changes { changed, mut deleted, token, whole } = changes;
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
    async fn take_changed(
        &mut self,
        hrefs: &[String],
    ) -> Result<Vec<(String, KnownResource)>, Failure> {
        let (mut read, mut gone) = (BTreeMap::new(), Vec::new());
        for (href, found) in self.mirror.remote.fetch(hrefs).await? {
            let known = self.mirror.known().get(&href).filter(|it| it.etag.is_some()).cloned();
            let event = match (found, known) {
                (Ok(None), Some(known)) => {
                    self.pending.insert(href.clone(), None);
                    gone.push((href, known));
                    continue;
                }
                // It came and went unseen.
                (Ok(None), None) => Ok(None),
                (Ok(Some(it)), Some(known)) if known.etag.as_ref() == Some(&it.etag) => Ok(None),
                (Ok(Some(it)), _) => self.event_in(&it.text).map(|event| Some((it, event))),
                (Err(reason), _) => {
                    self.unread.push(href.clone());
                    Err(reason)
                }
            };
            match event {
                // A second one with the same UID stays pending, until the first is known.
                Ok(Some((found, event))) if !uid_of(&event).starts_with(check::UIDS) => {
                    read.entry(uid_of(&event).to_owned()).or_insert((href, found, event));
                }
                Ok(_) => self.settle(href, Ok(true))?,
                Err(reason) => self.settle(href, Err(Refusal::Permanent(reason)))?,
            }
        }
        let hrefs: Vec<String> = read.values().map(|it| it.0.clone()).collect();
        let taken: Vec<_> =
            read.into_values().map(|(href, found, event)| self.take(href, found, event)).collect();
        for (href, outcome) in hrefs.into_iter().zip(join_all(taken).await) {
            self.settle(href, outcome)?;
        }
        Ok(gone)
    }

    async fn take_gone(&mut self, mut gone: Vec<(String, KnownResource)>) -> Result<(), String> {
        let live = {
            // What was moved to another name, or written anew since, is not gone.
            let known = self.mirror.known();
            gone.retain(|(href, it)| known.get(href) == Some(it));
            known.values().filter(|it| it.etag.is_some()).count()
        };
        self.losing.retain(|href| self.pending.contains_key(href));
        if gone.len() >= LOSS_MIN && gone.len() * 2 > live {
            self.losing.extend(gone.iter().map(|it| it.0.clone()));
        }
        for (href, KnownResource { uid, .. }) in gone {
            let is_lost = self.losing.contains(&href);
            let outcome = self.remove(&href, &uid, is_lost).await;
            if is_lost && matches!(outcome, Ok(true)) {
                self.lost.insert(href.clone());
            }
            self.settle(href, outcome)?;
        }
        Ok(())
    }

    /// Keeps in mind what came of a resource: it stays pending if it has to wait.
    fn settle(&mut self, href: String, outcome: Result<bool, Refusal>) -> Result<(), String> {
        match outcome {
            Ok(false) => {}
            Ok(true) => {
                self.pending.remove(&href);
                self.refused.remove(&href);
            }
            Err(Refusal::Permanent(reason)) => {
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
    ) -> Result<bool, Refusal> {
        let (mirror, uid) = (&self.mirror, uid_of(&event).to_owned());
        let uid_at = |href: &str| {
            mirror.known().get(href).filter(|it| it.etag.is_some()).map(|it| it.uid.clone())
        };
        let agreed = mirror.agreed(self.subscription.id, &uid).map_err(Refusal::Temporary)?;
        let old = agreed.as_ref().map(|it| it.0.href.clone());
        let moved_from = old.filter(|old| *old != href && uid_at(old).as_ref() == Some(&uid));
        if let Some(old) = &moved_from
            && self.pending.get(old) != Some(&None)
        {
            return Err(Refusal::Permanent(format!("{old} has the same UID, {uid:?}")));
        }
        // It came in the place of another one.
        if let Some(other) = uid_at(&href).filter(|it| *it != uid)
            && !self.remove(&href, &other, false).await?
        {
            return Ok(false);
        }
        let mut before =
            agreed.and_then(|(it, heads)| Some((self.event_in(&it.text).ok()?, heads)));
        if let Some((before, _)) = &mut before
            && let Ok(Some(here)) = Reader(&*mirror.disk).event(&uid)
        {
            mirror.remote.align(&here.event, before, &mut event);
        }
        let is_taken =
            self.import(&uid, Some(event), before, mirror.new_receipt(&href, found)).await?;
        if let (true, Some(old)) = (is_taken, moved_from) {
            mirror.known().remove(&old);
        }
        Ok(is_taken)
    }

    /// Takes over that an event is there no more; false if that has to wait. A loss is nobody's wish, and cancels nothing.
    async fn remove(&self, href: &str, uid: &str, is_lost: bool) -> Result<bool, Refusal> {
        let agreed = self.mirror.agreed(self.subscription.id, uid).map_err(Refusal::Temporary)?;
        // We wrote it a moment ago, and the core has yet to keep that.
        let Some((receipt, heads)) = agreed else { return Ok(false) };
        let before = self.event_in(&receipt.text).map_err(Refusal::Permanent)?;
        let receipt = Receipt { href: href.to_owned(), etag: None, ..receipt };
        let (event, receipt) =
            if is_lost { (Some(before.clone()), receipt) } else { (None, receipt.deleted()) };
        self.import(uid, event, Some((before, heads)), receipt).await
    }

    async fn import(
        &self,
        uid: &str,
        event: Option<Object>,
        before: Option<(Object, Vec<EntryHash>)>,
        receipt: Receipt,
    ) -> Result<bool, Refusal> {
        let (subscription, calendar) = (self.subscription.id, self.mirror.options.calendar.clone());
        let said = ImportEdit {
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
        }
        Ok(is_taken)
    }

    fn event_in(&self, text: &str) -> Result<Object, String> {
        let mut event = self.mirror.remote.event_in(text)?;
        if self.subscription.filter.room.is_some() {
            room::read(&mut event, &self.mirror.options.zone());
        }
        Ok(event)
    }
}

fn uid_of(event: &Object) -> &str {
    event.get("uid").and_then(|it| it.as_str()).unwrap_or_default()
}
