//! The outbox: the deliveries that this node still has to make to external systems.
//!
//! A system can be a webhook, broker, synced calendar or mail server. Each subscription has a `Queue` with at most one delivery
//! ([`Owed`]) for each event. A newer state replaces a waiting one, so a system that is down for days then gets each event once.
//! Deliveries are stored in the transaction of the change that causes them, so a crash loses none. `fasti-delivery` does the
//! sending.
//!
//! It owns the subscriptions, their queues, and the rows about each system's copies. It reads the log and the calendars, but
//! changes neither, and cannot name a handler.
//!
//! # Invariants
//! - A change only selects events (`changed`). `compare` then checks the stored `row` about each system's copy against the
//!   `desired` state, without knowing why the event was selected.
//! - Each subscription has at most one attempt in flight for an event, so that no state overtakes another (`attempts`).
//! - The wait grows with each failure of a delivery. A target that fails every delivery backs off as a whole (`results`).
//! - A webhook's attempt without an answer may commit late, so `repeats` sends the newer state again.
//! - An event's `finality` can change without a new entry, so tentative events are under a `watch`.
//! - A copy that a filter leaves outdated gets one of the `remarks`, which statuses show.
//! - A `backlog` visits the existing events: for a replay, or to `reconcile` a new system, URL or filter with the schedule.
//!
//! # Modules
//! [`Outbox::advance`] runs at the end of each step. `Outbox`'s methods manage the subscriptions and their queues. Other jobs,
//! such as answering a query or signing a confirmation, are functions of their modules:
//!
//! | Job | Modules |
//! |---|---|
//! | Select events | `changed`, `backlog`, `reconcile`, `replay`, `repeats`, `rooms`, `watch`, `finality` |
//! | Read an event | `current`, `recent`, `step_cache`, `revision`, `transitions` |
//! | Decide what a system needs | `compare`, `desired`, `plan`, `interest`, `concern`, `mailer` |
//! | Build and send it | `queue`, `attempts`, `delivery`, `mailed_terms`, `results` |
//! | Remember each copy | `row`, `rows`, `receipts`, `origin`, `remarks`, `bases`, `write_backs` |
//! | Manage subscriptions | `subscribing`, `progress`, `failed_tests`, `refresh_tokens`, `token_expiry`, `former` |
//! | Inform other offices | `status`, `notice`, `flags`, `confirmations`, `held_periods` |
//! | Answer queries | `delivered`, `unconfirmed`, `missing`, `skipped`, `reach`, `readiness`, `preview` |
//! | Resume after a restore or an upgrade | `restored`, `stored` |

#![allow(rustdoc::private_intra_doc_links, reason = "only Fasti's own crates use this one")]

mod attempts;
pub mod backlog;
pub mod bases;
mod changed;
mod compare;
mod concern;
pub mod confirmations;
mod current;
mod delivered;
mod delivery;
mod desired;
mod failed_tests;
mod finality;
pub mod flags;
mod former;
mod held_periods;
mod interest;
mod lost_bases;
mod mailed_terms;
pub mod mailer;
mod missing;
mod notice;
mod origin;
mod plan;
pub mod preview;
mod progress;
mod queue;
pub mod reach;
pub mod readiness;
mod receipts;
pub mod recent;
mod reconcile;
pub mod refresh_tokens;
mod remarks;
mod repeats;
mod replay;
mod restored;
mod results;
mod revision;
mod rooms;
mod row;
mod rows;
pub mod skipped;
pub mod status;
mod step_cache;
pub mod stored;
mod subscribing;
mod token_expiry;
mod transitions;
pub mod unconfirmed;
mod watch;
pub mod write_backs;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError, Pages, Table, read};
use fasti_base::time::{Instant, MILLISECOND, Now, Rng, SECOND};
use fasti_model::Appended;
use fasti_model::systems::{Attempt, Owed, Subscription, SubscriptionId};
use fasti_replication::gossip::Gossip;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::derive::copies::EditedCopies;
use jiff::civil::Date;

pub use self::delivered::confirmed_deliveries;
pub use self::failed_tests::has_failed_test;
use self::progress::Extent;
pub use self::progress::{receipts_since, sync_token};
use self::queue::{Queue, QueuedDelivery};
use self::recent::RecentPolicies;
pub use self::refresh_tokens::rotated_refresh_token;
pub use self::row::Mailing;
use self::row::{Row, key};
pub use self::rows::{agreed, all_agreed, confirmed, confirmed_after, owed, subscriptions};
use self::step_cache::StepCache;
use self::stored::Upgrade;
use self::token_expiry::TokenExpiries;
use self::watch::Watch;

/// The key in [`Table::Meta`] of the highest version that a delivery was given.
const VERSION: &[u8] = b"version";
/// A time before every change.
const BEGINNING: i64 = i64::MIN;
/// The number of a backlog's events that one step examines.
const BACKLOG_STEP: usize = 128;
/// The interval between searches for dead deliveries.
const SWEEP_EVERY: u64 = 3600 * SECOND;
/// The longest wait for a retry that is loaded from the disk, because the clock may have been set back.
const WAIT_MAX: u64 = 3600 * SECOND;

/// The state that the outbox reads in one step.
#[derive(Clone, Copy)]
pub struct StepContext<'a> {
    /// It includes the step's writes.
    pub state: State<'a>,
    /// It has the other offices' notices.
    pub gossip: &'a Gossip,
    /// The time of the step.
    pub now: Now,
}

/// The queues of all subscriptions.
#[derive(Clone)]
pub struct Outbox {
    /// The outbox's tables, with this step's uncommitted writes.
    pages: Pages,
    queues: BTreeMap<SubscriptionId, Queue>,
    /// The number of entries before this step.
    entries: Index,
    /// The highest version that a delivery was given.
    version: u64,
    watch: Watch,
    /// When dead deliveries are next searched for.
    sweep_due: Instant,
    rng: Rng,
    /// Warnings for the operator.
    alarms: Vec<String>,
    /// Whether the status that other offices get has changed since [`Outbox::take_status_changed`].
    status_changed: bool,
    /// Whether a subscription has changed since [`Outbox::take_subscriptions`].
    subscriptions_changed: bool,
    /// The policies, meetings and deadlines whose confirmations are checked at the end of this step.
    confirmations_to_check: BTreeSet<String>,
    upgrade: Upgrade,
    /// The events whose delivery or import ended in this step. Erasure checks the connectors' records of them.
    exchanged: BTreeSet<(SubscriptionId, String)>,
    /// The subscriptions that got another recipient in this step.
    redirected: BTreeSet<SubscriptionId>,
    /// The day on which [`rooms::follow`] last checked all meetings.
    rooms_checked_on: Option<Date>,
    token_expiries: TokenExpiries,
    /// The UIDs of the policies whose meetings this office cannot show, because it lacks their time zones.
    without_meeting: BTreeSet<String>,
}

impl Outbox {
    /// Loads the subscriptions and their queues. `entries` is the length of the log.
    pub fn open(
        disk: &Arc<dyn Disk>,
        entries: Index,
        seed: u64,
        now: Now,
    ) -> Result<Self, DiskError> {
        let pages = Pages::new(Arc::clone(disk));
        let disk = &**disk;
        let queues = subscriptions(disk)?
            .into_iter()
            .map(|subscription| (subscription.id, Queue::new(subscription)))
            .collect();

        let mut outbox = Self {
            upgrade: Upgrade::default(),
            redirected: BTreeSet::new(),
            rooms_checked_on: None,
            token_expiries: TokenExpiries::default(),
            without_meeting: BTreeSet::new(),
            exchanged: BTreeSet::new(),
            confirmations_to_check: BTreeSet::new(),
            pages,
            queues,
            entries,
            version: read(disk, Table::Meta, VERSION)?.unwrap_or_default(),
            watch: Watch::load(disk, now)?,
            sweep_due: now.monotonic,
            rng: Rng(seed),
            alarms: Vec::new(),
            status_changed: false,
            subscriptions_changed: true,
        };

        for ((subscription, uid), owed) in rows::all_owed(disk)? {
            let due = due_after_restart(owed.next, now);
            if let Some(queue) = outbox.queues.get_mut(&subscription) {
                queue.put(&uid, owed, due);
                queue.defer(&uid);
            }
        }
        for (id, queue) in &mut outbox.queues {
            resume_retries(queue, &outbox.pages, now);
            queue.repeats.load(&mut outbox.pages, now);
            queue.gets_unended = reconcile::gets_unended(&outbox.pages, *id) == Some(true);
            queue.failed_test = read(disk, Table::Meta, &progress::FAILED_TEST.key(*id))?;
            queue.remarks = remarks::load(disk, *id)?;

            // Without a stored position, the search has not begun. It starts after the empty UID, which precedes all others.
            let stored = read(disk, Table::Meta, &progress::OUTDATED_SEARCH_AFTER.key(*id))?;
            queue.outdated_search_after = stored.unwrap_or_else(|| Some(String::new()));
        }

        stored::resume(&mut outbox, now);
        Ok(outbox)
    }

    /// Schedules a check of the watched events, because more may be known of which entries other offices hold.
    pub fn acknowledged(&mut self, now: Now) {
        if !self.queues.is_empty() {
            self.watch.schedule_check(now);
        }
    }

    /// Takes a step's changes, and returns the attempts to start. The caller must have refreshed the bookings
    /// (`bookings_mut().refresh`) since the step's last entry.
    ///
    /// `redisplayed` has the events that changed only in how this release shows them in calendars. With `is_paused`, as
    /// while a restored node catches up, deliveries are queued but not attempted.
    pub fn advance(
        &mut self,
        cx: StepContext<'_>,
        recent: &mut RecentPolicies,
        appended: &[Appended],
        redisplayed: &BTreeSet<String>,
        copies: EditedCopies,
        is_paused: bool,
    ) -> Vec<Attempt> {
        let StepContext { state, now, .. } = cx;
        for uid in appended.iter().flat_map(|change| &change.uids) {
            recent.note_change(uid);
        }

        restored::track_catch_up(self, cx, is_paused);
        let first_new = std::mem::replace(&mut self.entries, state.log.graph().len());
        if self.queues.is_empty() {
            return Vec::new();
        }

        self.follow_tokens(now);
        confirmations::follow_unknown_zones(self, state);
        if self.subscriptions_changed {
            self.begin_progress(first_new, now);
        }
        // The status names the entries that it covers, so any new entry outdates it.
        self.status_changed |= !appended.is_empty();

        // Queue deliveries for the events that this step changed.
        let mut cache = StepCache::new(state, recent, copies);
        self.take_changes(cx, appended, redisplayed, first_new, &mut cache);
        rooms::follow(self, cx, appended);

        // A subscription's new recipient lacks what the former one confirmed.
        for id in std::mem::take(&mut self.redirected) {
            missing::forget_recipient(self, cx, id);
        }

        // Continue the work that spans steps. It waits while rows may have an older release's digests.
        if !self.upgrade.is_reviewing() {
            self.check_watched(cx, &mut cache);
            self.take_backlogs(cx);
            remarks::find_outdated_by_older_releases(self, cx);
        }
        self.queue_repeats(cx);

        // This comes last, so that a delivery can start in the step that queued it.
        let attempts = self.start_attempts(cx, is_paused, &mut cache);
        cache.finish();
        attempts
    }

    /// Labels the dead deliveries, and starts those that are due.
    fn start_attempts<'a>(
        &mut self,
        cx: StepContext<'a>,
        is_paused: bool,
        cache: &mut StepCache<'a>,
    ) -> Vec<Attempt> {
        let now = cx.now;
        if is_paused {
            return Vec::new();
        }
        if self.sweep_due <= now.monotonic {
            self.sweep_due = now.monotonic.after(SWEEP_EVERY);
            self.sweep(now);
        }
        self.launch(cx, cache)
    }

    /// Records the first entry whose changes each new or restored subscription needs. Other subscriptions keep their values.
    fn begin_progress(&mut self, first_new: Index, now: Now) {
        for id in self.ids(|_| true) {
            let Queue { subscription, gets_unended, .. } = &self.queues[&id];
            if subscription.target.is_mail() {
                progress::RECEIPTS_SINCE.begin(&mut self.pages, id, &now.wall);
            }
            if progress::START.get(&self.pages, id).is_some() {
                continue;
            }

            let backlog = subscription.backlog.as_ref();
            let is_from_beginning = backlog.is_some_and(|backlog| backlog.since == BEGINNING);
            let start = if is_from_beginning || *gets_unended { 0 } else { first_new };
            progress::START.set(&mut self.pages, id, &start);

            // A new subscription has begun its reconciliation already. Backups omit that row too.
            let is_restored = progress::RECONCILING.get(&self.pages, id).is_none();
            if *gets_unended && is_restored {
                self.begin_reconciliation(id, Extent::Restored);
                if let Some(queue) = self.queues.get_mut(&id) {
                    queue.repeats.note_restore(now);
                }
            }
        }
    }

    /// The subscriptions whose queues meet a condition.
    fn ids(&self, selects: impl Fn(&Queue) -> bool) -> Vec<SubscriptionId> {
        self.queues.iter().filter(|(_, queue)| selects(queue)).map(|(id, _)| *id).collect()
    }

    /// A version above all earlier ones. It follows the clock, so it rises even if the stored counter was lost. The unit is
    /// the microsecond, because no node produces states faster than that.
    fn next_version(&self, now: Now) -> u64 {
        let wall = u64::try_from(now.wall).unwrap_or(0);
        (self.version + 1).max(wall.saturating_mul(1000))
    }

    /// Stores a delivery in place of the one that was queued.
    fn enqueue(&mut self, id: SubscriptionId, uid: &str, owed: Owed, due: Instant) {
        let Some(queue) = self.queues.get_mut(&id) else { return };
        if owed.version > self.version {
            self.version = owed.version;
            self.pages.put_as(Table::Meta, VERSION, &self.version);
        }
        self.pages.put_as(Table::Owed, &key(id, uid), &(&owed, owed.behind));
        queue.put(uid, owed, due);
        self.status_changed = true;
        self.set_remark(id, uid, None);
    }

    fn dequeue(&mut self, id: SubscriptionId, uid: &str) {
        if let Some(queue) = self.queues.get_mut(&id) {
            queue.remove(uid);
        }
        self.pages.remove(Table::Owed, &key(id, uid));
        self.exchanged.insert((id, uid.to_owned()));
        self.status_changed = true;
    }

    /// Gives a queued delivery a new version, because its content changed and the system may know the present one.
    fn renew(&mut self, id: SubscriptionId, uid: &str, now: Now) {
        if let Some(QueuedDelivery { owed, due, .. }) = self.queues[&id].slots.get(uid) {
            self.enqueue(id, uid, Owed { version: self.next_version(now), ..owed.clone() }, *due);
        }
    }

    /// Gives all of a subscription's queued deliveries new versions.
    fn renew_all(&mut self, id: SubscriptionId, now: Now) {
        let uids: Vec<String> = self.queues[&id].slots.keys().cloned().collect();
        for uid in uids {
            self.renew(id, &uid, now);
        }
    }

    /// Marks the version that was just queued as a replay.
    fn mark_mail_replay(&mut self, id: SubscriptionId, uid: &str) {
        let version = self.queues[&id].slots.get(uid).map(|slot| slot.owed.version);
        Row::update(&mut self.pages, id, uid, |row| row.mailing.replay = version);
    }

    /// Changes a subscription and stores it.
    fn change(&mut self, id: SubscriptionId, change: impl FnOnce(&mut Subscription)) {
        let Some(queue) = self.queues.get_mut(&id) else { return };
        change(Arc::make_mut(&mut queue.subscription));
        self.pages.put_as(Table::Subscriptions, &key(id, ""), &*queue.subscription);
        self.subscriptions_changed = true;
        self.status_changed = true;
    }

    /// Whether a state of an event is on its way to a system.
    pub fn is_in_flight(&self, id: SubscriptionId, uid: &str) -> bool {
        self.queues[&id].slots.get(uid).is_some_and(|slot| slot.in_flight.is_some())
    }

    /// All subscriptions, if one has changed since the last call.
    pub fn take_subscriptions(&mut self) -> Option<Vec<Arc<Subscription>>> {
        if !std::mem::take(&mut self.subscriptions_changed) {
            return None;
        }
        Some(self.queues.values().map(|queue| Arc::clone(&queue.subscription)).collect())
    }

    /// When [`Outbox::advance`] next has work, and a description of it. `Instant::default()` means at once.
    pub fn next_due(&self) -> Option<(Instant, &'static str)> {
        if !self.upgrade.is_done() {
            return Some((Instant::default(), "review older policies"));
        }
        if self.queues.is_empty() {
            return None;
        }

        if self.queues.values().any(|queue| queue.outdated_search_after.is_some()) {
            return Some((Instant::default(), "find outdated copies"));
        }

        let attempts = self.queues.values().filter_map(Queue::next_due);
        let repeats = self.queues.values().filter_map(|queue| queue.repeats.next_due());
        let backlogs = self.queues.values().filter(|queue| queue.wants_backlog());
        let deliveries = attempts.chain(repeats).chain(backlogs.map(|_| Instant::default()));

        let deliveries = deliveries.map(|due| (due, "a delivery is due"));
        let watch = self.watch.due().map(|due| (due, "look whether events are final"));
        let sweep = Some((self.sweep_due, "label dead deliveries"));
        deliveries.chain(watch).chain(sweep).min_by_key(|(due, _)| *due)
    }

    /// Whether the status that other offices get has changed since the last call.
    pub fn take_status_changed(&mut self) -> bool {
        std::mem::take(&mut self.status_changed)
    }

    /// The warnings for operators since the last call.
    pub fn take_alarms(&mut self) -> Vec<String> {
        std::mem::take(&mut self.alarms)
    }

    /// The outbox's rows, including the writes of this step.
    pub fn pages(&self) -> &Pages {
        &self.pages
    }

    /// The write buffer, which the node commits with the step.
    pub fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }
}

/// Restores what a queue had learned of its target: the pause that it asked for, and the deliveries that it singled out.
fn resume_retries(queue: &mut Queue, pages: &Pages, now: Now) {
    let id = queue.subscription.id;
    if let Some(until) = progress::RETRY_AFTER.get(pages, id) {
        queue.retry_after = due_after_restart(until, now);
    }

    let Some(singled_out_at) = progress::SINGLED_OUT_AT.get(pages, id) else { return };
    let had_failed =
        |slot: &QueuedDelivery| slot.owed.attempts > 0 && slot.owed.made <= singled_out_at;
    let failed = queue.slots.iter().filter(|(_, slot)| had_failed(slot));
    let uids: Vec<String> = failed.map(|(uid, _)| uid.clone()).collect();
    for uid in uids {
        queue.single_out(&uid);
    }
}

/// The time to store for the end of a wait in microseconds (Unix milliseconds).
fn wall_time_after(wait: u64, now: Now) -> i64 {
    now.wall.saturating_add((wait / MILLISECOND) as i64)
}

/// Converts a stored time from the wall clock to the monotonic one.
fn due_after_restart(wall: i64, now: Now) -> Instant {
    let wait_millis = u64::try_from(wall.saturating_sub(now.wall)).unwrap_or(0);
    let wait = wait_millis.saturating_mul(MILLISECOND).min(WAIT_MAX);
    now.monotonic.after(wait)
}
