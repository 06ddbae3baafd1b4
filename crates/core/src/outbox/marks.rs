//! Queues deliveries for the events that a change, a new finality or a replay marks for comparison.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::{Table, key_text};
use fasti_base::time::Now;
use fasti_events::place::is_calendar;
use fasti_policy::parts;
use fasti_replication::log::graph::Index;

use super::concern::changed_or_decided_at;
use super::current::Current;
use super::desired::{Desired, desired};
use super::finality::{self, Finality};
use super::line::{Flight, Line};
use super::plan::{Input, Known, Presence, Queue, is_news, plan};
use super::row::{Row, key};
use super::{Outbox, StepContext, WATCH_PAUSE, former, origin, progress, restored, revision};
use crate::model::Appended;
use crate::model::systems::{DeliveryState, Format, Owed, Subscription, SubscriptionId};
use crate::state::rules::history;

impl Outbox {
    /// `first_new` is this step's first entry.
    pub(super) fn take_changes(
        &mut self,
        cx: StepContext<'_>,
        appended: &[Appended],
        redisplayed: &BTreeSet<String>,
        first_new: Index,
    ) {
        let StepContext { log, calendars, now, .. } = cx;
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
        let earlier = self.look_at(cx, &indirect);
        for uid in &uids {
            if redisplayed.contains(uid) {
                // It keeps its finality, because other subscriptions still have to hear when it settles.
                let state = match self.watched.get(uid) {
                    // A booking is unwatched, even if it is displaced, until a subscription wants it.
                    None if finality.is_booked(uid) => finality.of(log, calendars, uid),
                    _ => self.finality(uid),
                };
                let current = Current::of(log, calendars, uid, state);
                self.mark(&current, now, |subscription| subscription.target.is_calendar());
            } else {
                let state =
                    earlier.get(uid).copied().unwrap_or_else(|| finality.of(log, calendars, uid));
                self.mark(&Current::of(log, calendars, uid, state), now, |_| true);
            }
        }
    }

    /// Looks whether events that were not final have become so.
    pub(super) fn look_again(&mut self, cx: StepContext<'_>) {
        self.watch_due = None;
        self.watch_pause = cx.now.monotonic.after(WATCH_PAUSE);
        for (uid, state) in self.look_at(cx, &self.watched.keys().cloned().collect()) {
            if state != self.finality(&uid) {
                self.mark(&Current::of(cx.log, cx.calendars, &uid, state), cx.now, |_| true);
            }
        }
    }

    /// Finds how final events are, and remembers which entries all offices hold.
    fn look_at(
        &mut self,
        cx: StepContext<'_>,
        uids: &BTreeSet<String>,
    ) -> BTreeMap<String, DeliveryState> {
        if uids.is_empty() {
            return BTreeMap::new();
        }
        let finality = Finality::of_all(cx.log, cx.calendars, cx.gossip, &self.held, uids);
        for (id, seq) in finality.news(cx.log, &self.held) {
            self.held.insert(id, seq);
            self.pages.put_as(Table::Held, &postcard::to_stdvec(&id).unwrap_or_default(), &seq);
        }
        uids.iter().map(|uid| (uid.clone(), finality.of(cx.log, cx.calendars, uid))).collect()
    }

    /// Events for one subscription, as final as the others were told, until all are told that they are more final now.
    pub(super) fn as_told<'a>(
        &mut self,
        cx: StepContext<'a>,
        uids: &BTreeSet<String>,
    ) -> impl Iterator<Item = Current<'a>> + use<'a> {
        let mut states = self.look_at(cx, uids);
        states.extend(uids.iter().filter_map(|uid| Some((uid.clone(), *self.watched.get(uid)?))));
        states.into_iter().map(move |(uid, state)| Current::of(cx.log, cx.calendars, &uid, state))
    }

    /// Reads everything that a plan needs.
    pub(super) fn input<'a>(&self, line: &'a Line, desired: &Desired<'a>) -> Input<'a> {
        let (pages, id, uid) = (&self.pages, line.subscription.id, &desired.current.uid);
        let (row, is_live) = (Row::load(pages, id, uid), desired.presence == Presence::Live);
        // An ordinary edit needs no further reads.
        let has_cursor = desired.current.has_versions() || desired.current.is_policy();
        let start = || has_cursor.then(|| progress::START.get(pages, id))?;
        let may_hold = || {
            restored::may_hold(pages, &line.subscription, desired.current)
                || former::may_hold(pages, &line.subscription, uid)
        };
        let known = Known {
            cursor: row.cursor.or_else(start).unwrap_or(Index::MAX),
            queue: line.slots.get(uid).map_or(Queue::Absent, |slot| {
                Queue::Queued(slot.flying.as_ref().and_then(|flight| flight.holding.as_ref()))
            }),
            origin: (!is_live || desired.is_elsewhere())
                .then(|| origin::of(pages, id, uid))
                .flatten(),
            is_forgotten: !is_live && row.confirmed.is_none() && may_hold(),
            is_void: desired.voids(&row.sent),
            row,
        };
        Input { system: desired.system(), version: desired.version(&known.row.sent), known }
    }

    /// The type under which a subscription wants an event, even if it has it. `since` selects the changes from that time on.
    pub(super) fn select(
        &self,
        line: &Line,
        current: &Current<'_>,
        since: Option<i64>,
    ) -> Option<&'static str> {
        if since
            .is_some_and(|since| changed_or_decided_at(current, &line.subscription.filter) < since)
        {
            return None;
        }
        let desired = desired(&line.subscription, current);
        let mut input = self.input(line, &desired);
        if let Some(since) = since.filter(|_| current.tracks_history(&line.subscription.filter)) {
            input.known.cursor = current.cursor_at(since);
        }
        plan(&input).kind
    }

    /// Compares an event with the rows of these subscriptions.
    fn mark(&mut self, current: &Current<'_>, now: Now, marks: fn(&Subscription) -> bool) {
        let (version, mut is_wanted) = (self.next_version(now), false);
        for id in self.ids(|line| marks(&line.subscription)) {
            is_wanted |= self.compare(id, current, version, now);
        }
        self.watch(&current.uid, current.state, is_wanted);
        if current.has_versions() {
            self.rechecks.insert(current.uid.clone());
            self.mark_parts(current, now);
        }
    }

    /// Queues an event if a system's copy is outdated. Returns whether it did.
    pub(super) fn compare(
        &mut self,
        id: SubscriptionId,
        current: &Current<'_>,
        version: u64,
        now: Now,
    ) -> bool {
        let (line, uid) = (&self.lines[&id], &current.uid);
        let desired = desired(&line.subscription, current);
        let mut input = self.input(line, &desired);
        let (planned, slot) = (plan(&input), line.slots.get(uid));
        let before = slot.map(|slot| &slot.owed);
        // What made a queued delivery due still does, and its newest state is sent.
        let Some(kind) = planned.kind.or(before.map(|before| before.kind.as_str())) else {
            // A cancellation would call off the event, and an update would disclose another calendar.
            if desired.is_elsewhere()
                && !parts::is_part(uid)
                && input.known.row.is_live() == Some(true)
            {
                let name = &line.subscription.name;
                self.alarms.push(format!("event {uid:?} is no longer in the calendars of subscription {name:?}, which keeps an outdated copy"));
            }
            return false;
        };
        if !is_news(&input, desired.digests(), kind) {
            return false;
        }
        let mut owed = Owed::new(version, kind, now.wall);
        if let Some(before) = before {
            (owed.since, owed.dead) =
                (before.since, before.dead.filter(|_| planned.kind.is_none()));
        }
        // The call in flight may cover everything that a plain subscription wants. If it fails, the retry has
        // newer content, so it still needs the new version. A change that already waits behind it must still be sent.
        let is_covered = match slot.and_then(|slot| slot.flying.as_ref()) {
            Some(Flight { cursor: Some(cursor), holding: Some(holding), covers, .. }) => {
                input.known.cursor = *cursor;
                desired.interest.is_plain
                    && desired.presence == Presence::Live
                    && before.is_some_and(|before| before.version == *covers)
                    && holding.ruling == revision::ruling(current, desired.interest)
                    && plan(&input).kind.is_none()
            }
            _ => false,
        };
        if desired.note_sent(&mut input.known.row, &planned) {
            input.known.row.store(&mut self.pages, id, uid);
        }
        if is_covered && let Some(line) = self.lines.get_mut(&id) {
            line.cover(uid, version);
        }
        self.enqueue(id, uid, owed, now.monotonic);
        true
    }

    /// Compares the meetings and deadlines that no change names: those that a subscription lacks because it is newer
    /// than their policy, and removed ones that may have erased text.
    fn mark_parts(&mut self, policy: &Current<'_>, now: Now) {
        let Current { log, calendars, uid, .. } = policy;
        for part in calendars.projection().parts_of(uid) {
            let state = self.finality(&part);
            let current = LazyCell::new(|| Current::of(log, calendars, &part, state));
            for id in self.ids(|line| {
                line.slots.contains_key(uid)
                    && !line.slots.contains_key(&part)
                    && self.may_lack(line.subscription.id, &part)
                    && self.select(line, &current, None).is_some()
            }) {
                self.owe(id, &current, i64::MIN, now);
            }
        }
        let (family, was_erased) = (parts::family(uid), history::was_erased(log, calendars, uid));
        for id in self.ids(|_| was_erased) {
            let part = |suffix: &[u8], _: &[u8]| Some(family.clone() + &key_text(suffix));
            for part in self.pages.collect(Table::Confirmed, &key(id, &family), part) {
                let current = self.current(log, calendars, &part);
                if current.is_absent(self.lines[&id].subscription.as_ref().into()) {
                    self.compare(id, &current, self.next_version(now), now);
                }
            }
        }
    }

    /// Queues an event for one subscription, as if it had missed the changes since this time.
    pub(super) fn owe(&mut self, id: SubscriptionId, current: &Current<'_>, since: i64, now: Now) {
        let (line, uid) = (&self.lines[&id], &current.uid);
        let subscription = Arc::clone(&line.subscription);
        let desired = desired(&subscription, current);
        let mut input = self.input(line, &desired);
        let rewinds = current.tracks_history(&subscription.filter);
        if rewinds {
            input.known.cursor = current.cursor_at(since);
            input.known.row.cursor = Some(input.known.cursor);
        }
        let planned = plan(&input);
        if desired.note_sent(&mut input.known.row, &planned) || rewinds {
            input.known.row.store(&mut self.pages, id, uid);
        }
        let kind = planned.kind.unwrap_or(desired.kind);
        self.enqueue(id, uid, Owed::new(self.next_version(now), kind, now.wall), now.monotonic);
        let was_watched = self.watched.contains_key(uid);
        self.watch(uid, current.state, true);
        // To others it was to be told as final, which is another thing than what is known now.
        if !was_watched && self.watched.contains_key(uid) {
            let others = self.ids(|line| line.subscription.target.format() != Format::Plain);
            for other in others.into_iter().filter(|other| *other != id) {
                self.renew(other, uid, now);
            }
        }
    }
}
