//! What is owed to external systems. Each subscription has a line: of every event that it wants the newest state, until
//! the system confirms that. Rows are written in the transaction of the change that makes them due, so that a crash
//! loses none; a newer state takes the place of an older one that waits, so that a system that is down for days is
//! owed each event once. Leaves how a system is reached to `fasti-delivery`.
//!
//! - A change only marks events (`marks`). `plan` compares each `row` with the `desired` state, without knowing why.
//! - One attempt for an event of a line is under way at a time, so that no state overtakes another.
//! - After a failure an event waits longer each time; a target that fails at everything is left alone as a whole.
//! - How final an event is may change without anybody writing: tentative ones are watched.

mod answers;
mod attempts;
mod backlog;
pub(crate) mod bases;
mod concern;
pub(crate) mod confirmations;
mod current;
mod delivered;
mod delivery;
mod desired;
mod failed_tests;
mod finality;
mod former;
mod interest;
mod line;
mod mailer;
mod marks;
mod missing;
mod origin;
mod plan;
mod preview;
mod progress;
pub(crate) mod reach;
pub(crate) mod readiness;
mod receipts;
mod refresh_tokens;
mod restored;
mod revision;
mod rooms;
mod row;
mod rows;
pub(crate) mod skipped;
mod status;
mod transitions;
mod upgrade;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::codec::exactly;
use fasti_base::disk::{Disk, DiskError, Pages, Table, key_text, read};
use fasti_base::ids::LogId;
use fasti_base::time::{Instant, MILLISECOND, Now, Rng, SECOND};
use fasti_replication::gossip::Gossip;
use fasti_replication::log::graph::Index;
pub(crate) use fasti_replication::notice::systems::name_of;
use fasti_replication::replica::Replica;
use jiff::civil::Date;

use self::current::Current;
pub use self::delivered::confirmed_deliveries;
pub use self::failed_tests::has_failed_test;
use self::line::{Line, Slot};
pub use self::progress::{receipts_since, sync_token};
pub use self::refresh_tokens::rotated_refresh_token;
pub use self::row::Mailing;
use self::row::{Row, key};
pub use self::rows::{agreed, all_agreed, confirmed, confirmed_after, owed, subscriptions};
use crate::model::Appended;
pub use crate::model::systems::attempt::{AttemptRecord, AttemptStatus};
pub use crate::model::systems::receipt::{ERASED, IDENTITY, SplitReceipt, feed_identity};
pub use crate::model::systems::{
    Agreed, Attempt, Backlog, Capabilities, CommonOptions, Confirmed, Delivery, DeliveryState,
    Direction, Filter, Format, NewSubscription, Outcome, Owed, Pause, RoomTaken, SUBSCRIPTIONS_MAX,
    Secret, Start, Subscription, SubscriptionEdit, SubscriptionId, System, SystemState, Systems,
    Target, TargetKind, Tried,
};
use crate::state::CalendarState;
pub use crate::state::calendars::copies::edit_notes;

/// The name in [`Table::Meta`] of the last version that a delivery was given.
const VERSION: &[u8] = b"version";
/// Events of backlogs that are looked at in a step.
const BACKLOG_STEP: usize = 128;
/// After watched events were looked at they are left alone for so long: it costs a walk over the entries.
const WATCH_PAUSE: u64 = 200 * MILLISECOND;
/// How often it is looked for what to give up.
const SWEEP_EVERY: u64 = 3600 * SECOND;
/// The longest wait that is taken over from the disk: the clock may have been set back.
const WAIT_MAX: u64 = 3600 * SECOND;

/// The state that the outbox reads in one step.
#[derive(Clone, Copy)]
pub(crate) struct StepContext<'a> {
    pub(crate) log: &'a Replica,
    pub(crate) calendars: &'a CalendarState,
    pub(crate) gossip: &'a Gossip,
    pub(crate) now: Now,
}

#[derive(Clone)]
pub(crate) struct Outbox {
    pages: Pages,
    lines: BTreeMap<SubscriptionId, Line>,
    /// The number of entries before this step.
    entries: Index,
    version: u64,
    /// Events that were told of and are not final, as they were told to be.
    watched: BTreeMap<String, DeliveryState>,
    /// How far all offices held each log once. What they say of it later may be less, as only the latest is kept.
    held: BTreeMap<LogId, u64>,
    watch_due: Option<Instant>,
    watch_pause: Instant,
    sweep_due: Instant,
    rng: Rng,
    alarms: Vec<String>,
    /// Whether there is something to be said of systems since it was said last.
    news: bool,
    /// Whether subscriptions are other than they were when they were last told.
    changed: bool,
    /// The policies and parts whose confirmations are checked at the end of this step.
    rechecks: BTreeSet<String>,
    /// Where [`Outbox::review`] continues. `None` once it is done.
    review_after: Option<String>,
    /// The events whose delivery or import ended in this step.
    exchanged: BTreeSet<(SubscriptionId, String)>,
    /// The subscriptions that got another recipient in this step.
    redirected: BTreeSet<SubscriptionId>,
    /// The day on which [`Outbox::follow_rooms`] last checked all meetings.
    rooms_checked_on: Option<Date>,
}

impl Outbox {
    pub(crate) fn open(
        disk: &Arc<dyn Disk>,
        entries: Index,
        seed: u64,
        now: Now,
    ) -> Result<Self, DiskError> {
        let (pages, disk) = (Pages::new(Arc::clone(disk)), &**disk);
        let mut outbox = Self {
            review_after: None,
            redirected: BTreeSet::new(),
            rooms_checked_on: None,
            exchanged: BTreeSet::new(),
            rechecks: BTreeSet::new(),
            pages,
            lines: subscriptions(disk)?.into_iter().map(|it| (it.id, Line::new(it))).collect(),
            entries,
            version: read(disk, Table::Meta, VERSION)?.unwrap_or_default(),
            watched: rows::all(disk, Table::Watched, |uid| Some(key_text(uid)))?,
            held: rows::all(disk, Table::Held, |log| exactly(log).ok())?,
            watch_due: Some(now.monotonic),
            watch_pause: now.monotonic,
            sweep_due: now.monotonic,
            rng: Rng(seed),
            alarms: Vec::new(),
            news: false,
            changed: true,
        };
        for ((subscription, uid), owed) in rows::all::<_, Owed>(disk, Table::Owed, row::split)? {
            let wait = u64::try_from(owed.next.saturating_sub(now.wall)).unwrap_or(0);
            let due = now.monotonic.after(wait.saturating_mul(MILLISECOND).min(WAIT_MAX));
            if let Some(line) = outbox.lines.get_mut(&subscription) {
                line.put(&uid, owed, due);
            }
        }
        for (id, line) in &mut outbox.lines {
            line.failed_test = read(disk, Table::Meta, &progress::FAILED_TEST.key(*id))?;
        }
        outbox.begin_review();
        Ok(outbox)
    }

    /// What others hold may be known better now.
    pub(crate) fn acknowledged(&mut self, now: Now) {
        if !self.watched.is_empty() && !self.lines.is_empty() {
            let due = now.monotonic.max(self.watch_pause);
            self.watch_due.get_or_insert(due);
        }
    }

    /// Takes a step's changes, and returns the attempts to start. Bookings must be refreshed.
    /// `redisplayed` has the events that changed only in how this release shows them in calendars.
    pub(crate) fn advance(
        &mut self,
        cx: StepContext<'_>,
        appended: &[Appended],
        redisplayed: &BTreeSet<String>,
        is_paused: bool,
    ) -> Vec<Attempt> {
        let StepContext { log, now, .. } = cx;
        self.track_catch_up(cx, is_paused);
        let entries = std::mem::replace(&mut self.entries, log.graph().len());
        if self.lines.is_empty() {
            return Vec::new();
        }
        if self.changed {
            for (id, line) in &self.lines {
                let backlog = line.subscription.backlog.as_ref();
                let wants_all = backlog.is_some_and(|backlog| backlog.since == i64::MIN);
                progress::START.begin(&mut self.pages, *id, &if wants_all { 0 } else { entries });
                if line.subscription.target.is_mail() {
                    progress::RECEIPTS_SINCE.begin(&mut self.pages, *id, &now.wall);
                }
            }
        }
        // What others hear of systems says how far it goes.
        self.news |= !appended.is_empty();
        self.take_changes(cx, appended, redisplayed, entries);
        self.follow_rooms(cx, appended);
        for id in std::mem::take(&mut self.redirected) {
            self.forget_recipient(cx, id);
        }
        if self.review_after.is_none() && self.watch_due.is_some_and(|due| due <= now.monotonic) {
            self.look_again(cx);
        }
        self.take_backlogs(cx);
        if is_paused {
            // Time spent waiting must not expire deliveries before their first attempt.
            self.sweep_due = now.monotonic.after(SWEEP_EVERY);
            return Vec::new();
        }
        if self.sweep_due <= now.monotonic {
            self.sweep_due = now.monotonic.after(SWEEP_EVERY);
            self.sweep(now);
        }
        self.launch(cx)
    }

    /// The subscriptions whose lines meet a condition.
    fn ids(&self, selects: impl Fn(&Line) -> bool) -> Vec<SubscriptionId> {
        self.lines.iter().filter(|(_, line)| selects(line)).map(|(id, _)| *id).collect()
    }

    /// How final an event was when it was last marked.
    fn finality(&self, uid: &str) -> DeliveryState {
        self.watched.get(uid).copied().unwrap_or(DeliveryState::Settled)
    }

    fn current<'a>(
        &self,
        log: &'a Replica,
        calendars: &'a CalendarState,
        uid: &str,
    ) -> Current<'a> {
        Current::of(log, calendars, uid, self.finality(uid))
    }

    /// Rises over all that were given before, whatever became of the disk that they were kept on, as it follows the
    /// clock: in microseconds, as no node tells more states than there are.
    fn next_version(&self, now: Now) -> u64 {
        let wall = u64::try_from(now.wall).unwrap_or(0);
        (self.version + 1).max(wall.saturating_mul(1000))
    }

    fn watch(&mut self, uid: &str, state: DeliveryState, wanted: bool) {
        let is_final = matches!(state, DeliveryState::Settled | DeliveryState::Cancelled);
        let before = self.watched.get(uid).copied();
        if is_final && before.is_some() {
            self.watched.remove(uid);
            self.pages.remove(Table::Watched, uid.as_bytes());
        } else if !is_final && before != Some(state) && (wanted || before.is_some()) {
            self.watched.insert(uid.to_owned(), state);
            self.pages.put_as(Table::Watched, uid.as_bytes(), &state);
        }
    }

    /// Stores a delivery in place of the one that was queued.
    fn enqueue(&mut self, id: SubscriptionId, uid: &str, owed: Owed, due: Instant) {
        let Some(line) = self.lines.get_mut(&id) else { return };
        if owed.version > self.version {
            self.version = owed.version;
            self.pages.put_as(Table::Meta, VERSION, &self.version);
        }
        self.pages.put_as(Table::Owed, &key(id, uid), &owed);
        line.put(uid, owed, due);
        self.news = true;
    }

    fn dequeue(&mut self, id: SubscriptionId, uid: &str) {
        self.lines.get_mut(&id).and_then(|line| line.take(uid));
        self.pages.remove(Table::Owed, &key(id, uid));
        self.exchanged.insert((id, uid.to_owned()));
        self.news = true;
    }

    /// Gives a queued delivery a new version, because its content changed and the system may know the present one.
    fn renew(&mut self, id: SubscriptionId, uid: &str, now: Now) {
        if let Some(Slot { owed, due, .. }) = self.lines[&id].slots.get(uid) {
            self.enqueue(id, uid, Owed { version: self.next_version(now), ..owed.clone() }, *due);
        }
    }

    /// Marks the version that was just queued as a replay.
    fn mark_mail_replay(&mut self, id: SubscriptionId, uid: &str) {
        let version = self.lines[&id].slots.get(uid).map(|slot| slot.owed.version);
        Row::update(&mut self.pages, id, uid, |row| row.mailing.replay = version);
    }

    /// Changes a subscription and stores it.
    fn change(&mut self, id: SubscriptionId, change: impl FnOnce(&mut Subscription)) {
        let Some(line) = self.lines.get_mut(&id) else { return };
        change(Arc::make_mut(&mut line.subscription));
        self.pages.put_as(Table::Subscriptions, &key(id, ""), &*line.subscription);
        (self.changed, self.news) = (true, true);
    }

    /// Whether a state of an event is on its way to a system.
    pub(crate) fn is_in_flight(&self, id: SubscriptionId, uid: &str) -> bool {
        self.lines[&id].slots.get(uid).is_some_and(|slot| slot.flying.is_some())
    }

    /// All subscriptions, if one has changed since that was asked last.
    pub(crate) fn take_subscriptions(&mut self) -> Option<Vec<Arc<Subscription>>> {
        let all = || self.lines.values().map(|line| Arc::clone(&line.subscription)).collect();
        std::mem::take(&mut self.changed).then(all)
    }

    /// When [`Outbox::advance`] has something to do.
    pub(crate) fn next_due(&self) -> Option<(Instant, &'static str)> {
        if self.review_after.is_some() {
            return Some((Instant::default(), "review older policies"));
        }
        if self.lines.is_empty() {
            return None;
        }
        let attempts = self.lines.values().filter_map(Line::next_due);
        let backlogs = self.lines.values().filter(|it| it.wants_backlog());
        let attempts = attempts.chain(backlogs.map(|_| Instant::default()));
        let due = attempts.map(|due| (due, "a delivery is due"));
        let watch = self.watch_due.map(|due| (due, "look whether events are final"));
        let sweep = Some((self.sweep_due, "give up deliveries"));
        due.chain(watch).chain(sweep).min_by_key(|it| it.0)
    }

    /// Whether there is something to be said of systems since that was asked last.
    pub(crate) fn take_news(&mut self) -> bool {
        std::mem::take(&mut self.news)
    }

    pub(crate) fn take_alarms(&mut self) -> Vec<String> {
        std::mem::take(&mut self.alarms)
    }

    pub(crate) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(crate) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }
}
