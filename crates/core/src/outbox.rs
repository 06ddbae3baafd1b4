//! What is owed to external systems. Each subscription has a line: of every event that it wants the newest state, until
//! the system confirms that. Rows are written in the transaction of the change that makes them due, so that a crash
//! loses none; a newer state takes the place of an older one that waits, so that a system that is down for days is
//! owed each event once. Leaves how a system is reached to `fasti-delivery`.
//!
//! - One attempt for an event of a line is under way at a time, so that no state overtakes another.
//! - After a failure an event waits longer each time; a target that fails at everything is left alone as a whole.
//! - How final an event is may change without anybody writing: tentative ones are watched.

mod answers;
mod bases;
mod concern;
mod confirmations;
mod delivered;
mod delivery;
mod discarded;
mod erased;
mod finality;
mod holding;
mod keys;
mod line;
mod loops;
mod mailer;
mod mailing;
mod origin;
mod preview;
mod progress;
mod publications;
pub(crate) mod reach;
mod refresh_tokens;
mod repeats;
mod restored;
mod rows;
mod selection;
mod status;
mod transitions;
mod upgrade;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use self::confirmations::Confirmations;
pub use self::delivered::confirmed_deliveries;
use self::delivery::Current;
pub use self::erased::{ERASED, feed_identity};
use self::finality::Finality;
use self::line::{Flight, Line, Slot};
use self::mailer::Turn;
pub use self::mailing::Mailing;
use self::progress::Progress;
pub use self::progress::receipts_since;
pub use self::refresh_tokens::rotated_refresh_token;
use self::repeats::{is_repeat, note_revision};
pub(crate) use self::rows::{Row, Stored};
pub use self::rows::{agreed, all_agreed, confirmed, confirmed_after, owed, subscriptions};
use self::selection::Selector;
use crate::base::disk::{DiskError, Pages, Table, Write};
use crate::base::error::CommandError;
use crate::base::ids::{EntryHash, LogId, ResourceId};
use crate::base::mutation::{Mutation, is};
use crate::base::time::{Instant, MILLISECOND, Now, Rng, SECOND};
use crate::events::place::is_calendar;
pub use crate::model::systems::attempt::{AttemptRecord, AttemptStatus};
use crate::model::systems::owed::{GIVE_UP_AFTER, PROBLEM_BYTES_MAX, heeded, pause};
pub(crate) use crate::model::systems::status::name_of;
pub use crate::model::systems::{
    Agreed, Attempt, Backlog, Capabilities, CommonOptions, Confirmed, Delivery, DeliveryState,
    Direction, Filter, Format, NewSubscription, Outcome, Owed, Pause, RoomTaken, SUBSCRIPTIONS_MAX,
    Secret, Start, Subscription, SubscriptionEdit, SubscriptionId, System, SystemState, Systems,
    Target, TargetKind, Tried,
};
use crate::model::{Appended, ImportEdit};
use crate::policy::{PolicyKind, parts};
use crate::replication::gossip::Gossip;
use crate::replication::log::graph::Index;
use crate::replication::replica::Replica;
use crate::state::CalendarState;
use crate::state::present::tombstone;
use crate::state::rules::history;

/// Events of backlogs that are looked at in a step.
const BACKLOG_STEP: usize = 128;
/// After watched events were looked at they are left alone for so long: it costs a walk over the entries.
const WATCH_PAUSE: u64 = 200 * MILLISECOND;
/// How often an invitation that waits for other offices' notices is checked.
const MAILER_PAUSE: u64 = 500 * MILLISECOND;
/// How often it is looked for what to give up.
const SWEEP_EVERY: u64 = 3600 * SECOND;
/// The longest wait that is taken over from the disk: the clock may have been set back.
const WAIT_MAX: u64 = 3600 * SECOND;

/// The changes of one step.
#[derive(Clone, Copy)]
pub(crate) struct StepChanges<'a> {
    pub(crate) appended: &'a [Appended],
    /// The policies with a new decision.
    pub(crate) decided: &'a BTreeSet<String>,
    /// The policies that changed only in how this release shows them in calendars.
    pub(crate) redisplayed: &'a BTreeSet<String>,
}

/// The subscriptions that a change affects.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Affected {
    All,
    /// All but those to approved versions.
    Unapproved,
    Calendars,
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
    writes: Vec<Row>,
    alarms: Vec<String>,
    /// Whether there is something to be said of systems since it was said last.
    news: bool,
    /// Whether subscriptions are other than they were when they were last told.
    changed: bool,
    confirmations: Confirmations,
    /// The senders of this step's write-backs that need a policy again, with the delay in microseconds.
    corrections: BTreeMap<(SubscriptionId, String), u64>,
    loops: loops::Loops,
    /// Where [`Outbox::review`] continues. `None` once it is done.
    review_after: Option<String>,
    /// Where the search for erased events' receipts continues. `None` once it is done.
    receipt_scan: Option<Vec<u8>>,
    /// Whether this step removed a subscription whose state may name an erased person.
    has_dropped_text: bool,
}

impl Outbox {
    pub(crate) fn new(stored: Stored, pages: Pages, entries: Index, seed: u64, now: Now) -> Self {
        let line = |it: Subscription| (it.id, Line::new(it));
        let mut outbox = Self {
            review_after: upgrade::cursor(&pages),
            receipt_scan: erased::scan_start(&pages),
            has_dropped_text: false,
            confirmations: Confirmations::default(),
            corrections: BTreeMap::new(),
            loops: loops::Loops::default(),
            pages,
            lines: stored.subscriptions.into_iter().map(line).collect(),
            entries,
            version: stored.version,
            watched: stored.watched.into_iter().collect(),
            held: stored.held.into_iter().collect(),
            watch_due: Some(now.monotonic),
            watch_pause: now.monotonic,
            sweep_due: now.monotonic,
            rng: Rng(seed),
            writes: Vec::new(),
            alarms: Vec::new(),
            news: false,
            changed: true,
        };
        for (subscription, uid, owed) in stored.owed {
            let wait = u64::try_from(owed.next.saturating_sub(now.wall)).unwrap_or(0);
            let due = now.monotonic.after(wait.saturating_mul(MILLISECOND).min(WAIT_MAX));
            if let Some(line) = outbox.lines.get_mut(&subscription) {
                line.put(&uid, owed, due);
            }
        }
        outbox
    }

    /// What others hold may be known better now.
    pub(crate) fn acknowledged(&mut self, now: Now) {
        if !self.watched.is_empty() && !self.lines.is_empty() {
            let due = now.monotonic.max(self.watch_pause);
            self.watch_due.get_or_insert(due);
        }
    }

    /// Takes a step's changes and the policies decided in it, and returns the attempts to start. Bookings must be refreshed.
    pub(crate) fn advance(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        gossip: &Gossip,
        now: Now,
        changes: StepChanges<'_>,
        is_paused: bool,
    ) -> Vec<Attempt> {
        let entries = std::mem::replace(&mut self.entries, log.graph().len());
        if self.lines.is_empty() {
            return Vec::new();
        }
        if self.changed {
            for (id, line) in &self.lines {
                let backlog = line.subscription.backlog.as_ref();
                let wants_all = backlog.is_some_and(|backlog| backlog.since == i64::MIN);
                Progress(*id).begin(&mut self.pages, if wants_all { 0 } else { entries });
                if line.subscription.target.is_mail() {
                    Progress(*id).begin_receipts(&mut self.pages, now.wall);
                }
            }
        }
        // What others hear of systems says how far it goes.
        self.news |= !changes.appended.is_empty();
        self.take_changes(log, calendars, gossip, now, changes, entries);
        if self.review_after.is_none() && self.watch_due.is_some_and(|due| due <= now.monotonic) {
            self.look_again(log, calendars, gossip, now);
        }
        self.correct_senders(log, calendars, now);
        self.take_backlogs(log, calendars, gossip, now);
        if is_paused {
            // Time spent waiting must not expire deliveries before their first attempt.
            self.sweep_due = now.monotonic.after(SWEEP_EVERY);
            return Vec::new();
        }
        if self.sweep_due <= now.monotonic {
            self.sweep_due = now.monotonic.after(SWEEP_EVERY);
            self.sweep(now);
        }
        self.launch(log, calendars, gossip, now)
    }

    /// `first_new` is this step's first entry.
    fn take_changes(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        gossip: &Gossip,
        now: Now,
        StepChanges { appended, decided, redisplayed }: StepChanges<'_>,
        first_new: Index,
    ) {
        if appended.is_empty() {
            return;
        }
        let uids = appended.iter().flat_map(|it| &it.uids).filter(|uid| !is_calendar(uid));
        let uids: BTreeSet<String> = uids.cloned().collect();
        self.acknowledged(now);
        let finality = Finality::of_new(log, calendars, &uids);
        // An event can change or be sent again without an entry of its own, which leaves it as final as it was.
        let is_indirect = |uid: &&String| {
            (parts::is_part(uid) || calendars.needs_receipts(uid) || !finality.is_booked(uid))
                && finality::last(log, calendars, uid).is_some_and(|at| at < first_new)
        };
        let indirect: BTreeSet<String> = uids.iter().filter(is_indirect).cloned().collect();
        let earlier =
            (!indirect.is_empty()).then(|| self.look_at(log, calendars, gossip, &indirect));
        for uid in &uids {
            let finality = earlier.as_ref().filter(|_| indirect.contains(uid)).unwrap_or(&finality);
            let state = finality.of(log, calendars, uid);
            // What becomes of bookings concerns those as well who want nothing but what is approved.
            let before = self.watched.get(uid).copied().unwrap_or(DeliveryState::Settled);
            let decided = decided.contains(uid) || finality.is_booked(uid) && state != before;
            let affected = match decided {
                _ if redisplayed.contains(uid) => Affected::Calendars,
                true => Affected::All,
                false => Affected::Unapproved,
            };
            // Other subscriptions still have to hear when it settles.
            let state = if affected == Affected::Calendars { before } else { state };
            self.tell(log, calendars, now, uid, state, affected);
        }
    }

    /// Looks whether events that were not final have become so.
    fn look_again(&mut self, log: &Replica, calendars: &CalendarState, gossip: &Gossip, now: Now) {
        self.watch_due = None;
        self.watch_pause = now.monotonic.after(WATCH_PAUSE);
        let uids: BTreeSet<String> = self.watched.keys().cloned().collect();
        let finality = self.look_at(log, calendars, gossip, &uids);
        for (uid, before) in self.watched.clone() {
            let state = finality.of(log, calendars, &uid);
            if state != before {
                self.tell(log, calendars, now, &uid, state, Affected::All);
            }
        }
    }

    /// Finds how final events are, and remembers it.
    fn look_at(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        gossip: &Gossip,
        uids: &BTreeSet<String>,
    ) -> Finality {
        let finality = Finality::of_all(log, calendars, gossip, &self.held, uids);
        for (id, seq) in finality.news(log, &self.held) {
            self.held.insert(id, seq);
            self.writes.push(Row::Held(id, seq));
        }
        finality
    }

    /// An event has a new state: it is owed to all who want it.
    fn tell(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        now: Now,
        uid: &str,
        state: DeliveryState,
        affected: Affected,
    ) {
        let current = Current::of(log, calendars, uid, state);
        let selector = Selector::new(&current, affected != Affected::Unapproved);
        let version = self.next_version(now);
        let mut wanted = false;
        for (id, line) in &mut self.lines {
            if affected == Affected::Calendars && !line.subscription.target.is_calendar() {
                continue;
            }
            let before = line.slots.get(uid).map(|slot| &slot.owed);
            let mut owed = match (selector.select(&self.pages, &line.subscription), before) {
                (Some(kind), _) => Owed::new(version, kind, now.wall),
                // What made it due still does, and its newest state is told.
                (None, Some(before)) => {
                    Owed { dead: before.dead, ..Owed::new(version, &before.kind, now.wall) }
                }
                (None, None) => {
                    self.alarms
                        .extend(selector.stale_copy_warning(&self.pages, &line.subscription));
                    continue;
                }
            };
            owed.since = before.map_or(owed.since, |before| before.since);
            if !note_revision(&mut self.pages, &line.subscription, &current)
                && is_repeat(&self.pages, line, &current, &owed.kind)
            {
                continue;
            }
            // The call in flight may cover everything that a plain subscription wants. If it fails, the retry has
            // newer content, so it still needs the new version. A change that already waits behind it must still be sent.
            let queued = line.slots.get(uid).map(|slot| slot.owed.version);
            let interest = line.subscription.as_ref().into();
            if let Some(Flight { cursor: Some(cursor), holding: Some(holding), covers, .. }) =
                line.slots.get_mut(uid).and_then(|slot| slot.flying.as_mut())
                && line.subscription.target.format() == Format::Plain
                && queued == Some(*covers)
                && holding.ruling == current.ruling(interest)
                && !current.is_absent(interest)
                && selector.select_from(&self.pages, &line.subscription, || *cursor).is_none()
            {
                *covers = version;
            }
            wanted = true;
            self.writes.push(Row::Owed(*id, uid.to_owned(), Some(owed.clone())));
            line.put(uid, owed, now.monotonic);
        }
        if wanted {
            self.version = version;
            self.writes.push(Row::Version(version));
        }
        self.watch(uid, current.state, wanted);
        if current.has_versions() {
            self.confirmations.recheck(uid);
            self.owe_missing_parts(&current, now);
        }
    }

    /// A subscription that is newer than a policy gets its meeting and deadlines with its first delivery of the policy.
    fn owe_missing_parts(&mut self, policy: &Current<'_>, now: Now) {
        let Current { log, calendars, uid, .. } = policy;
        for part in calendars.projection().parts_of(uid) {
            let state = self.watched.get(&part).copied().unwrap_or(DeliveryState::Settled);
            let current = LazyCell::new(|| Current::of(log, calendars, &part, state));
            let lacks = |(id, line): &(&SubscriptionId, &Line)| {
                line.slots.contains_key(uid)
                    && !line.slots.contains_key(&part)
                    && self.pages.read(Table::Confirmed, &keys::key(**id, &part)).is_none()
                    && Selector::new(&current, true)
                        .select(&self.pages, &line.subscription)
                        .is_some()
            };
            for id in Vec::from_iter(self.lines.iter().filter(lacks).map(|(id, _)| *id)) {
                self.owe(id, &current, i64::MIN, now);
            }
        }
    }

    /// The policy entries that this office's systems have confirmed, among those that this step affected.
    pub(crate) fn take_confirmed(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
    ) -> Vec<(Index, String)> {
        self.confirmations.take(log, calendars, &self.pages, self.lines.values())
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
            self.writes.push(Row::Watched(uid.to_owned(), None));
        } else if !is_final && before != Some(state) && (wanted || before.is_some()) {
            self.watched.insert(uid.to_owned(), state);
            self.writes.push(Row::Watched(uid.to_owned(), Some(state)));
        }
    }

    /// Makes some more of the events that were there before the subscription owed.
    fn take_backlogs(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        gossip: &Gossip,
        now: Now,
    ) {
        let ids: Vec<SubscriptionId> =
            self.lines.iter().filter(|it| it.1.wants_backlog()).map(|it| *it.0).collect();
        for id in ids {
            let Some(line) = self.lines.get_mut(&id) else { continue };
            let Some(backlog) = line.subscription.backlog.clone() else { continue };
            let resends = self.backlog_replays_mail(id);
            let uids: BTreeSet<String> =
                calendars.projection().events_after(&backlog.after, BACKLOG_STEP);
            let finality = self.look_at(log, calendars, gossip, &uids);
            for uid in &uids {
                // As others were told, until all are told that it is more final now.
                let watched = self.watched.get(uid).copied();
                let state = watched.unwrap_or_else(|| finality.of(log, calendars, uid));
                let current = Current::of(log, calendars, uid, state);
                let line = &self.lines[&id];
                if current.changed_at(&line.subscription.filter) < backlog.since
                    || line.slots.contains_key(uid) && !resends
                {
                    continue;
                }
                let cursor = || current.cursor_at(backlog.since);
                if Selector::new(&current, true)
                    .select_from(&self.pages, &line.subscription, cursor)
                    .is_some()
                {
                    self.owe(id, &current, backlog.since, now);
                    if resends {
                        self.mark_mail_replay(id, uid);
                    }
                }
            }
            let Some(line) = self.lines.get_mut(&id) else { continue };
            let subscription = Arc::make_mut(&mut line.subscription);
            let last = uids.into_iter().next_back();
            subscription.backlog = last.map(|after| Backlog { after, ..backlog });
            self.writes.push(Row::Subscription(Box::new(subscription.clone())));
        }
    }

    /// Queues an event for one subscription, as if it had missed the changes since this time.
    fn owe(&mut self, id: SubscriptionId, current: &Current<'_>, since: i64, now: Now) {
        let Some(Line { subscription, .. }) = self.lines.get(&id) else { return };
        let uid = current.uid.as_str();
        if current.tracks_history(&subscription.filter) {
            let cursor = current.cursor_at(since);
            Progress(id).set_cursor(&mut self.pages, uid, cursor);
        }
        note_revision(&mut self.pages, subscription, current);
        let selected = Selector::new(current, true).select(&self.pages, subscription);
        let kind = selected.unwrap_or_else(|| current.kind_for(subscription.as_ref().into()));
        self.version = self.next_version(now);
        let owed = Owed::new(self.version, kind, now.wall);
        self.writes.push(Row::Version(self.version));
        self.writes.push(Row::Owed(id, uid.to_owned(), Some(owed.clone())));
        if let Some(line) = self.lines.get_mut(&id) {
            line.put(uid, owed, now.monotonic);
        }
        let is_new = !self.watched.contains_key(uid);
        self.watch(uid, current.state, true);
        // To others it was to be told as final, which is another thing than what is known now.
        if is_new && self.watched.contains_key(uid) {
            let version = self.version;
            for (other, line) in self.lines.iter_mut().filter(|it| *it.0 != id) {
                let Some(slot) = line.slots.get(uid) else { continue };
                if line.subscription.target.format() == Format::Plain {
                    continue;
                }
                let (owed, due) = (Owed { version, ..slot.owed.clone() }, slot.due);
                self.writes.push(Row::Owed(*other, uid.to_owned(), Some(owed.clone())));
                line.put(uid, owed, due);
            }
        }
    }

    /// Gives up what could not be delivered for so long.
    fn sweep(&mut self, now: Now) {
        for (id, line) in &mut self.lines {
            // The node may have been down, so a target that may work gets a last attempt.
            if line.subscription.pause.is_none() && !line.breaker.is_open() {
                continue;
            }
            let is_old = |slot: &Slot| {
                let owed = &slot.owed;
                owed.dead.is_none() && slot.flying.is_none() && gives_up(owed, now)
            };
            let old = line.slots.iter().filter(|it| is_old(it.1));
            let old: Vec<String> = old.map(|it| it.0.clone()).collect();
            for uid in old {
                let Some(mut owed) = line.slots.get(&uid).map(|slot| slot.owed.clone()) else {
                    continue;
                };
                owed.dead = Some(now.wall);
                self.writes.push(Row::Owed(*id, uid.clone(), Some(owed.clone())));
                line.put(&uid, owed, now.monotonic);
            }
        }
    }

    fn launch(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        gossip: &Gossip,
        now: Now,
    ) -> Vec<Attempt> {
        let mut attempts = Vec::new();
        let has_calendar_due = self.lines.values().any(|line| {
            line.next_due().is_some_and(|due| due <= now.monotonic)
                && line.subscription.target.is_calendar()
        });
        let mailers = has_calendar_due.then(|| self.mailers(log, gossip));
        for line in self.lines.values_mut() {
            while let Some(uid) = line.next(now) {
                if origin::must_keep_copy(log, calendars, &self.pages, &line.subscription, &uid) {
                    mailing::complete(&mut self.pages, line.subscription.id, &uid, u64::MAX);
                    line.take(&uid);
                    self.writes.push(Row::Owed(line.subscription.id, uid, None));
                    continue;
                }
                let state = self.watched.get(&uid).copied().unwrap_or(DeliveryState::Settled);
                let subscription = Arc::clone(&line.subscription);
                let Some(slot) = line.slots.get(&uid) else { continue };
                let mut current = Current::of(log, calendars, &uid, state);
                current.is_recalled = discarded::needs_recall(&self.pages, &subscription, &current);
                let (selected, resume) =
                    Selector::new(&current, true).next(&self.pages, &subscription);
                let mut delivery = current.delivery(&subscription, &slot.owed, selected);
                if Selector::new(&current, true).cancels_stray_copy(&self.pages, &subscription) {
                    delivery.event = tombstone(&uid);
                }
                delivery.is_mailed =
                    mailers.as_ref().is_some_and(|all| all.covers(&current, &delivery));
                let mailers = mailers.as_ref().filter(|_| subscription.target.mails_attendees());
                let queued = (&*subscription, &slot.owed);
                match mailers.map(|all| all.turn(&current, gossip, now, queued, &delivery)) {
                    None | Some(Turn::Send) => {}
                    Some(Turn::Cancel) => mailer::expect_cancellation(&mut delivery),
                    Some(turn @ (Turn::Skip | Turn::Unmailed)) => {
                        mailer::silence(&mut delivery, turn);
                    }
                    Some(Turn::Wait) => {
                        let owed = slot.owed.clone();
                        line.put(&uid, owed, now.monotonic.after(MAILER_PAUSE));
                        continue;
                    }
                }
                if let Some(base) = bases::issue(&current, &subscription, &mut delivery) {
                    base.store(&mut self.pages);
                }
                discarded::note_attempt(&mut self.pages, &subscription, &current);
                let number = self.rng.next();
                // A CloudEvents receiver may wait for the settled state, so the transition stays open.
                let is_last = delivery.state != DeliveryState::Tentative
                    || subscription.target.format() == Format::Plain;
                let advances = is_last && current.tracks_history(&subscription.filter);
                line.launch(
                    number,
                    &delivery,
                    resume.or_else(|| advances.then(|| log.graph().len())),
                    resume.is_some(),
                    current.holding(subscription.as_ref().into(), &delivery.kind),
                );
                // What was approved is not what was said last, and nobody keeps what was known then.
                let is_latest = !subscription.filter.approved || current.is_approved_as_is();
                let heads =
                    if is_latest { history::heads(log, calendars, &uid) } else { Vec::new() };
                attempts.push(Attempt { number, subscription, delivery, heads });
            }
        }
        attempts
    }

    /// Takes what came of an attempt.
    pub(crate) fn tried(&mut self, now: Now, tried: Tried) {
        let Tried { number, subscription: id, uid, heads, outcome } = tried;
        let next_version = self.next_version(now);
        let Some(line) = self.lines.get_mut(&id) else { return };
        let Some(slot) = line.slots.get_mut(&uid) else { return };
        // Whatever came of attempts from before the core was opened again, the same is tried again.
        let Some(flight) = slot.flying.take_if(|it| it.number == number) else { return };
        line.flying -= 1;
        let Flight { version, covers, kind, state, cursor, end_follows, holding, .. } = flight;
        let outcome = outcome.behind(version).map_or(outcome, |reason| {
            // The receiver is up, so this must not hold back other events.
            line.breaker.succeeded();
            Outcome::Failed { reason, retry_after: None }
        });
        let (mut owed, is_newest) = (slot.owed.clone(), slot.owed.version == version);
        let mut due = now.monotonic;
        if holding.is_some() || parts::is_part(&uid) {
            self.confirmations.recheck(&uid);
        }
        if let Outcome::Confirmed { applied, .. } = &outcome {
            line.confirmed += 1;
            let attempts = owed.attempts + 1;
            let applied = applied.clone().map(|it| shortened(it, PROBLEM_BYTES_MAX));
            let row = Confirmed { version, kind, state, at: now.wall, attempts, applied };
            self.writes.push(Row::Confirmed(id, uid.clone(), row));
            if let Some(holding) = holding {
                self.confirmations.accept(&mut self.pages, id, holding);
            }
        }
        match outcome {
            Outcome::Confirmed { receipt, .. } | Outcome::Skipped { receipt } => {
                line.breaker.succeeded();
                line.problem.clear();
                if let Some(cursor) = cursor {
                    Progress(id).set_cursor(&mut self.pages, &uid, cursor);
                }
                if line.subscription.target.is_mail() {
                    mailing::complete(&mut self.pages, id, &uid, version);
                }
                if !receipt.is_empty() {
                    origin::record(&mut self.pages, id, &uid, true);
                    let agreed = Agreed { heads, receipt };
                    self.writes.push(Row::Agreed(id, uid.clone(), agreed));
                }
                if owed.version == covers && end_follows {
                    self.version = next_version;
                    self.writes.push(Row::Version(next_version));
                    owed = Owed::new(next_version, PolicyKind::End.as_str(), now.wall);
                } else if owed.version == covers || is(Mutation::ConfirmOld) {
                    line.take(&uid);
                    self.writes.push(Row::Owed(id, uid, None));
                    return;
                }
                owed.since = owed.made;
            }
            Outcome::Failed { reason, retry_after } => {
                line.failed += 1;
                line.problem = shortened(reason, PROBLEM_BYTES_MAX);
                // What was under way when it broke fails with it, and says nothing new.
                let is_known = line.rests_until > now.monotonic;
                let rest = (!is_known).then(|| line.breaker.failed(&mut self.rng)).flatten();
                let rest = rest.max(retry_after.map(heeded));
                line.rests_until = line.rests_until.max(now.monotonic.after(rest.unwrap_or(0)));
                // A newer state is tried at once, as nobody knows that it is refused.
                if is_newest {
                    owed.attempts = owed.attempts.saturating_add(1);
                    owed.problem.clone_from(&line.problem);
                    let pause = pause(owed.attempts, &mut self.rng);
                    owed.next = now.wall.saturating_add((pause / MILLISECOND) as i64);
                    due = now.monotonic.after(pause);
                    owed.dead = gives_up(&owed, now).then_some(now.wall);
                }
            }
            Outcome::Gone { reason } => {
                line.failed += 1;
                line.problem = shortened(reason, PROBLEM_BYTES_MAX);
                let subscription = Arc::make_mut(&mut line.subscription);
                subscription.pause = Some(Pause::Gone(line.problem.clone()));
                self.writes.push(Row::Subscription(Box::new(subscription.clone())));
            }
        }
        self.writes.push(Row::Owed(id, uid.clone(), Some(owed.clone())));
        line.put(&uid, owed, due);
    }

    /// Whether what a system says of an event can be taken over: not while a state of it is on its way there.
    pub(crate) fn may_take_over(
        &self,
        subscription: SubscriptionId,
        uid: &str,
    ) -> Result<bool, CommandError> {
        let line = self.lines.get(&subscription);
        let line = line.ok_or_else(|| CommandError::UnknownSystem(subscription.to_string()))?;
        Ok(line.slots.get(uid).is_none_or(|slot| slot.flying.is_none()))
    }

    /// The resource whose calendar a system is.
    pub(crate) fn room(&self, subscription: SubscriptionId) -> Option<ResourceId> {
        self.lines.get(&subscription)?.subscription.filter.room
    }

    pub(crate) fn imported(&mut self, it: ImportEdit, heads: Vec<EntryHash>) {
        origin::record(&mut self.pages, it.subscription, &it.uid, false);
        let agreed = Agreed { heads, receipt: it.receipt };
        self.writes.push(Row::Agreed(it.subscription, it.uid, agreed));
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
        if self.receipt_scan.is_some() {
            return Some((Instant::default(), "check older receipts"));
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

    /// Stores what has changed.
    pub(crate) fn save(&mut self) {
        self.news |= !self.writes.is_empty();
        let of_them = |it: &Row| matches!(it, Row::Subscription(_) | Row::Unsubscribed(_));
        self.changed |= self.writes.iter().any(of_them);
        std::mem::take(&mut self.writes).into_iter().for_each(|row| row.put(&mut self.pages));
    }

    pub(crate) fn pages(&self) -> &Pages {
        &self.pages
    }

    /// The rows to commit.
    pub(crate) fn take_writes(&mut self) -> Result<Vec<Write>, DiskError> {
        self.pages.take()
    }
}

fn gives_up(owed: &Owed, now: Now) -> bool {
    now.wall.saturating_sub(owed.since) >= GIVE_UP_AFTER
}

fn shortened(mut text: String, bytes: usize) -> String {
    text.truncate(text.floor_char_boundary(bytes));
    text
}
