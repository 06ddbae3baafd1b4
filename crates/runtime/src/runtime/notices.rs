//! Mails duties, such as conflicts, sign-offs and failing integrations, to users and to the `notices` recipients of mail
//! subscriptions. Each one is sent once, also across restarts.
//!
//! An [`Assignee`] selects one recipient's duties, and a [`NoticeDuty`] is a duty in the words of the mail.
//!
//! A background task lists each recipient's duties every [`INTERVAL`], and mails those that the recipient's [`Sent`] record lacks.
//! The records are stored in the database.

mod wording;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_api::{Assignee, Duties, DutyKind, Handle};
use fasti_base::error::CommandError;
use fasti_calendar::Zone;
use fasti_delivery::{Deliverer, Notified};
use fasti_store::Store;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use self::wording::NoticeDuty;
use crate::folder::settings::NOTIFIED;

const INTERVAL: Duration = Duration::from_secs(10);
const RETRY_MAX: Duration = Duration::from_secs(3600);
/// An integration looks healthy after a restart and between intermittent failures. It counts as fixed after this time.
const RECOVERY: Duration = Duration::from_secs(3600);
const DAY_MS: i64 = 86_400_000;
const PAGE: usize = 200;
/// The size at which a list of duties ends: about 20,000 items.
const TEXT_BYTES_MAX: usize = 4 << 20;

/// Sends notices for as long as the node runs. `web_url` is the address of the web UI, if the node serves it.
pub(crate) fn start(
    handle: &Handle,
    deliverer: Deliverer,
    store: Arc<Store>,
    web_url: Option<String>,
    zone: Zone,
) {
    let stored = store.setting(NOTIFIED).ok().flatten();
    let mut notifier = Notifier {
        sent: stored.and_then(|row| serde_json::from_slice(&row).ok()).unwrap_or_default(),
        handle: handle.clone(),
        duties: Duties::default(),
        office_items: Vec::new(),
        deliverer,
        store,
        web_url,
        zone,
    };
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(INTERVAL).await;
            if let Err(error) = notifier.notify_all().await {
                tracing::debug!(%error, "cannot list duties; retrying");
            }
        }
    });
}

struct Notifier {
    handle: Handle,
    deliverer: Deliverer,
    store: Arc<Store>,
    web_url: Option<String>,
    /// The office's time zone, in which mail gives times.
    zone: Zone,
    duties: Duties,
    /// The office's duties in the last round. Users' lists are computed again only when these change.
    office_items: Vec<NoticeDuty>,
    /// By subscription ID or user ID.
    sent: BTreeMap<String, Sent>,
}

/// One destination of notices: a mail subscription's list, or a user.
struct Recipient {
    /// Its key in [`Notifier::sent`].
    id: String,
    assignee: Assignee,
    mailbox: Notified,
}

/// The items that anyone may see, by key.
type PublicItems = BTreeMap<String, Arc<NoticeDuty>>;

/// The open items that a recipient knows about.
#[derive(Default, Serialize, Deserialize)]
struct Sent {
    ids: BTreeSet<String>,
    /// The time of the last notice (Unix milliseconds).
    last: i64,
    /// The keys in `ids` that stand for failing integrations.
    #[serde(default)]
    repairs: BTreeSet<String>,
    /// When each of those integrations began to look healthy.
    #[serde(skip)]
    recovering: BTreeMap<String, Instant>,
    /// The recipient's items, and the role and settings for which they were computed.
    #[serde(skip)]
    cached: Option<(Assignee, Vec<Arc<NoticeDuty>>)>,
    /// Present if the last attempt to send failed.
    #[serde(skip)]
    retry: Option<Backoff>,
}

#[derive(Clone, Copy)]
struct Backoff {
    failed: Instant,
    wait: Duration,
}

impl Notifier {
    async fn notify_all(&mut self) -> Result<(), CommandError> {
        let recipients = self.recipients()?;
        if recipients.is_empty() {
            // Nothing would update these again, not even after an erasure.
            self.duties = Duties::default();
            self.office_items.clear();
            self.sent.values_mut().for_each(|sent| sent.cached = None);
            return Ok(());
        }
        let office_items = self.items(&Assignee::office()).await?;
        if office_items != self.office_items {
            self.office_items = office_items;
            self.sent.values_mut().for_each(|sent| sent.cached = None);
        }
        let mut public = None;
        for recipient in recipients {
            self.notify(recipient, &mut public).await?;
        }
        Ok(())
    }

    /// Mails one recipient's new items, and stores which ones it knows about.
    async fn notify(
        &mut self,
        Recipient { id, assignee, mailbox }: Recipient,
        public: &mut Option<PublicItems>,
    ) -> Result<(), CommandError> {
        let cached = self.sent.get_mut(&id).and_then(|sent| sent.cached.take());
        let items = match cached {
            Some((cached_for, items)) if cached_for == assignee => items,
            _ => self.redacted_items(&assignee, public).await?,
        };

        let sent = self.sent.entry(id).or_default();
        let before = sent.ids.clone();
        sent.forget_settled(&items);
        sent.send_new(&mailbox, &items, self.web_url.as_deref()).await;
        sent.cached = Some((assignee, items));

        if sent.ids != before {
            let row = serde_json::to_vec(&self.sent).unwrap_or_default();
            if let Err(error) = self.store.set(NOTIFIED, &row) {
                tracing::warn!(%error, "cannot record sent notifications; they may be repeated");
            }
        }
        Ok(())
    }

    /// A recipient's items without private details. `public` caches the items that anyone may see, by key, and is reloaded if
    /// it lacks one of them.
    async fn redacted_items(
        &self,
        assignee: &Assignee,
        public: &mut Option<PublicItems>,
    ) -> Result<Vec<Arc<NoticeDuty>>, CommandError> {
        let own = self.items(assignee).await?;
        let is_cached =
            |item: &NoticeDuty| public.as_ref().is_some_and(|all| all.contains_key(&item.key));
        if !own.iter().all(is_cached) {
            let items = self.items(&Assignee::public()).await?.into_iter();
            *public = Some(items.map(|item| (item.key.clone(), Arc::new(item))).collect());
        }
        Ok(own.into_iter().map(|item| redact(item, public.as_ref())).collect())
    }

    fn recipients(&self) -> Result<Vec<Recipient>, CommandError> {
        let mut all = Vec::new();
        for list in self.deliverer.notified() {
            let id = list.system.to_string();
            all.push(Recipient { id, assignee: Assignee::public(), mailbox: list });
        }
        if let Some(sender) = self.deliverer.user_notices() {
            let users = fasti_api::mail_recipients(&self.handle)
                .map_err(|error| CommandError::Unavailable(error.to_string()))?;
            for user in users {
                all.push(Recipient {
                    id: format!("user {}", user.id),
                    assignee: user.assignee,
                    mailbox: sender.to(user.address),
                });
            }
        }
        Ok(all)
    }

    async fn items(&self, assignee: &Assignee) -> Result<Vec<NoticeDuty>, CommandError> {
        let mut items: Vec<NoticeDuty> = Vec::new();
        let mut next = Some(String::new());
        while let Some(after) = next {
            if items.iter().map(|item| item.text.len()).sum::<usize>() > TEXT_BYTES_MAX {
                tracing::warn!(listed = items.len(), "too many duties; notices omit the rest");
                break;
            }
            let page = self.duties.page(&self.handle, assignee, &after, PAGE).await?;
            items.extend(page.items.into_iter().map(|duty| NoticeDuty::of(duty, &self.zone)));
            next = page.next;
        }
        Ok(items)
    }
}

/// Mail never has the details of a private event, even for its owner.
fn redact(item: NoticeDuty, public: Option<&PublicItems>) -> Arc<NoticeDuty> {
    match public.and_then(|all| all.get(&item.key)) {
        Some(public) => Arc::clone(public),
        None if item.kind == DutyKind::Resolve => Arc::new(item.without_details()),
        None => Arc::new(item),
    }
}

impl Sent {
    /// An item that is settled and comes back is mailed again.
    fn forget_settled(&mut self, items: &[Arc<NoticeDuty>]) {
        let open: BTreeSet<&String> = items.iter().map(|item| &item.key).collect();
        // An integration that fails again loses the time that it has looked healthy.
        self.recovering.retain(|key, _| self.repairs.contains(key) && !open.contains(key));
        // It is forgotten only after `RECOVERY`, so one that fails every few minutes causes one mail.
        self.repairs.retain(|key| {
            if open.contains(key) {
                return true;
            }
            let healthy_since = self.recovering.entry(key.clone()).or_insert_with(Instant::now);
            healthy_since.elapsed() < RECOVERY
        });
        self.ids.retain(|key| open.contains(key) || self.repairs.contains(key));
    }

    async fn send_new(
        &mut self,
        recipient: &Notified,
        items: &[Arc<NoticeDuty>],
        web_url: Option<&str>,
    ) {
        let now = Timestamp::now().as_millisecond();
        let new: Vec<&NoticeDuty> =
            items.iter().map(Arc::as_ref).filter(|item| !self.ids.contains(&item.key)).collect();
        let has_had_daily_notice = recipient.is_daily() && now - self.last < DAY_MS;
        let is_backing_off = self.retry.is_some_and(|retry| retry.failed.elapsed() < retry.wait);
        if new.is_empty() || has_had_daily_notice || is_backing_off {
            return;
        }
        let (subject, body) = wording::message(&new, web_url);
        if let Err(error) = recipient.send(&subject, body).await {
            let wait = self.retry.map_or(INTERVAL, |retry| (retry.wait * 2).min(RETRY_MAX));
            self.retry = Some(Backoff { failed: Instant::now(), wait });
            tracing::warn!(system = %recipient.system, problem = %error, "cannot send a notice about duties");
            return;
        }

        self.last = now;
        self.retry = None;
        for item in new {
            self.ids.insert(item.key.clone());
            if item.kind == DutyKind::Repair {
                self.repairs.insert(item.key.clone());
            }
        }
    }
}
