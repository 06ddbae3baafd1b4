//! Queues deliveries for the events that a change, a new finality or a replay *marks* for comparison.
//!
//! For each subscription, `desired` reads the state that its system should hold, the [`Row`] records what it was sent, and
//! `plan` compares the two. An event's *finality* is whether it is tentative, settled or displaced. A *part* is a policy's
//! meeting or deadline, which is delivered as an event of its own.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::{Table, key_text};
use fasti_base::time::Now;
use fasti_events::place::is_calendar;
use fasti_policy::parts;
use fasti_replication::log::graph::Index;

use super::backlog::BEGINNING;
use super::concern::changed_or_decided_at;
use super::current::Current;
use super::desired::{Desired, desired};
use super::finality::{self, Finality};
use super::line::{Flight, Line, Slot};
use super::plan::{Input, Known, Presence, Queue, is_news, plan};
use super::row::{Row, key};
use super::step_cache::StepCache;
use super::{Outbox, StepContext, WATCH_PAUSE, former, origin, progress, restored, revision};
use crate::model::Appended;
use crate::model::systems::{DeliveryState, Format, Owed, Subscription, SubscriptionId};
use crate::state::rules::history;

impl Outbox {
    /// Marks the events that a step changed. `first_new` is the step's first entry.
    pub(super) fn take_changes<'a>(
        &mut self,
        cx: StepContext<'a>,
        appended: &[Appended],
        redisplayed: &BTreeSet<String>,
        first_new: Index,
        cache: &mut StepCache<'a>,
    ) {
        let StepContext { log, calendars, now, .. } = cx;
        if appended.is_empty() {
            return;
        }
        let changed = appended.iter().flat_map(|change| &change.uids);
        let uids: BTreeSet<String> = changed.filter(|uid| !is_calendar(uid)).cloned().collect();
        self.acknowledged(now);
        let finality = Finality::of_new(log, calendars, &uids);

        // An event can change or be sent again without an entry of its own, which leaves it as final as it was.
        let is_indirect = |uid: &&String| {
            let may_keep_finality =
                parts::is_part(uid) || calendars.needs_receipts(uid) || !finality.is_booked(uid);
            may_keep_finality
                && finality::last(log, calendars, uid).is_some_and(|at| at < first_new)
        };
        let indirect: BTreeSet<String> = uids.iter().filter(is_indirect).cloned().collect();
        let indirect_states = self.assess_finality(cx, &indirect);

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
                let state = match indirect_states.get(uid) {
                    Some(state) => *state,
                    None => finality.of(log, calendars, uid),
                };
                let current = Current::of(log, calendars, uid, state);
                self.mark(&current, now, |_| true);
                cache.keep(current);
            }
        }
    }

    /// Marks the watched events whose finality has changed.
    pub(super) fn check_watched<'a>(&mut self, cx: StepContext<'a>, cache: &mut StepCache<'a>) {
        self.watch_due = None;
        self.watch_pause = cx.now.monotonic.after(WATCH_PAUSE);

        let watched = self.watched.keys().cloned().collect();
        for (uid, state) in self.assess_finality(cx, &watched) {
            if state != self.finality(&uid) {
                let current = Current::of(cx.log, cx.calendars, &uid, state);
                self.mark(&current, cx.now, |_| true);
                cache.keep(current);
            }
        }
    }

    /// Finds how final events are, and remembers which entries all offices hold.
    fn assess_finality(
        &mut self,
        cx: StepContext<'_>,
        uids: &BTreeSet<String>,
    ) -> BTreeMap<String, DeliveryState> {
        if uids.is_empty() {
            return BTreeMap::new();
        }
        let finality = Finality::of_all(cx.log, cx.calendars, cx.gossip, &self.held, uids);
        for (id, seq) in finality.advanced_logs(cx.log, &self.held) {
            self.held.insert(id, seq);
            self.pages.put_as(Table::Held, &postcard::to_stdvec(&id).unwrap_or_default(), &seq);
        }
        uids.iter().map(|uid| (uid.clone(), finality.of(cx.log, cx.calendars, uid))).collect()
    }

    /// Reads events that only one subscription is about to get. A watched event keeps the finality that the other
    /// subscriptions got, until all of them are sent the new one.
    pub(super) fn with_announced_finality<'a>(
        &mut self,
        cx: StepContext<'a>,
        uids: &BTreeSet<String>,
    ) -> impl Iterator<Item = Current<'a>> + use<'a> {
        let mut states = self.assess_finality(cx, uids);
        for uid in uids {
            if let Some(announced) = self.watched.get(uid) {
                states.insert(uid.clone(), *announced);
            }
        }
        states.into_iter().map(move |(uid, state)| Current::of(cx.log, cx.calendars, &uid, state))
    }

    /// Reads everything that a plan needs.
    pub(super) fn input<'a>(&self, line: &'a Line, desired: &Desired<'a>) -> Input<'a> {
        let pages = &self.pages;
        let subscription = &line.subscription;
        let current = desired.current;
        let row = Row::load(pages, subscription.id, &current.uid);
        let queue = match line.slots.get(&current.uid) {
            Some(slot) => {
                Queue::Queued(slot.in_flight.as_ref().and_then(|flight| flight.holding.as_ref()))
            }
            None => Queue::Absent,
        };

        // The other rows are read only if they can matter, so an ordinary edit needs none.
        let has_cursor = current.has_versions() || current.is_policy();
        let cursor = match row.cursor {
            None if has_cursor => progress::START.get(pages, subscription.id),
            own => own,
        };
        let is_live = desired.presence == Presence::Live;
        let needs_origin = !is_live || desired.is_elsewhere();
        let origin =
            if needs_origin { origin::of(pages, subscription.id, &current.uid) } else { None };
        let is_forgotten = match (is_live, &row.confirmed) {
            (false, None) => {
                restored::may_hold(pages, subscription, current)
                    || former::may_hold(pages, subscription, &current.uid)
            }
            _ => false,
        };

        let known = Known {
            cursor: cursor.unwrap_or(Index::MAX),
            queue,
            origin,
            is_forgotten,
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
        let filter = &line.subscription.filter;
        if since.is_some_and(|since| changed_or_decided_at(current, filter) < since) {
            return None;
        }

        let desired = desired(&line.subscription, current);
        let mut input = self.input(line, &desired);
        if let Some(since) = since
            && current.tracks_history(filter)
        {
            input.known.cursor = current.cursor_at(since);
        }
        plan(&input).kind
    }

    /// Compares an event with the rows of the subscriptions that `marks` selects.
    fn mark(&mut self, current: &Current<'_>, now: Now, marks: fn(&Subscription) -> bool) {
        let version = self.next_version(now);
        let mut is_wanted = false;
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
        let line = &self.lines[&id];
        let uid = &current.uid;
        let desired = desired(&line.subscription, current);
        let mut input = self.input(line, &desired);
        let planned = plan(&input);
        let slot = line.slots.get(uid);
        let queued = slot.map(|slot| &slot.owed);

        // The reason for a queued delivery still holds, even if the filter does not select this change.
        let Some(kind) = planned.kind.or(queued.map(|queued| queued.kind.as_str())) else {
            // An event left the filter's calendars. A cancellation would call it off, and an update would disclose another
            // calendar, so the system gets neither.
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
        if let Some(queued) = queued {
            owed.since = queued.since;
            // Only a change that the filter selects revives a dead delivery.
            if planned.kind.is_none() {
                owed.dead = queued.dead;
            }
        }
        // A covered change still needs the new version: if the attempt in flight fails, its retry has newer content.
        let is_covered = slot.is_some_and(|slot| is_covered_by_flight(slot, &desired, &mut input));

        if desired.note_sent(&mut input.known.row, &planned) {
            input.known.row.store(&mut self.pages, id, uid);
        }
        if is_covered && let Some(line) = self.lines.get_mut(&id) {
            line.cover(uid, version);
        }
        self.enqueue(id, uid, owed, now.monotonic);
        true
    }

    /// Compares the meetings and deadlines of a policy that no change names.
    fn mark_parts(&mut self, policy: &Current<'_>, now: Now) {
        self.queue_missing_parts(policy, now);
        if history::was_erased(policy.log, policy.calendars, &policy.uid) {
            self.compare_removed_parts(policy, now);
        }
    }

    /// Sends parts along with their policy to the subscriptions that lack them, because they are newer than that policy.
    fn queue_missing_parts(&mut self, policy: &Current<'_>, now: Now) {
        let Current { log, calendars, uid, .. } = policy;
        for part in calendars.projection().parts_of(uid) {
            let state = self.finality(&part);
            let current = LazyCell::new(|| Current::of(log, calendars, &part, state));
            let lacking = self.ids(|line| {
                line.slots.contains_key(uid)
                    && !line.slots.contains_key(&part)
                    && self.may_lack(line.subscription.id, &part)
                    && self.select(line, &current, None).is_some()
            });

            for id in lacking {
                self.force_delivery(id, &current, BEGINNING, now);
            }
        }
    }

    /// Compares the removed parts that systems were sent, because their copies may have text that was erased since.
    fn compare_removed_parts(&mut self, policy: &Current<'_>, now: Now) {
        let family = parts::family(&policy.uid);
        for id in self.ids(|_| true) {
            let part_uid = |suffix: &[u8], _: &[u8]| Some(family.clone() + &key_text(suffix));
            for part in self.pages.collect(Table::Confirmed, &key(id, &family), part_uid) {
                let current = self.current(policy.log, policy.calendars, &part);
                if current.is_absent(self.lines[&id].subscription.as_ref().into()) {
                    self.compare(id, &current, self.next_version(now), now);
                }
            }
        }
    }

    /// Queues an event for one subscription even if it is up to date, as if it had missed the changes since this time.
    pub(super) fn force_delivery(
        &mut self,
        id: SubscriptionId,
        current: &Current<'_>,
        since: i64,
        now: Now,
    ) {
        let line = &self.lines[&id];
        let uid = &current.uid;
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
        // Other subscriptions have it queued as settled. It no longer is, so those that get the state need a new version.
        if !was_watched && self.watched.contains_key(uid) {
            let others = self.ids(|line| line.subscription.target.format() != Format::Plain);
            for other in others.into_iter().filter(|other| *other != id) {
                self.renew(other, uid, now);
            }
        }
    }
}

/// Whether a plain subscription needs no further delivery once its attempt in flight is confirmed. Moves the cursor in
/// `input` to where that attempt leaves it.
fn is_covered_by_flight(slot: &Slot, desired: &Desired<'_>, input: &mut Input<'_>) -> bool {
    let Some(Flight { cursor: Some(cursor), holding: Some(holding), covers, .. }) = &slot.in_flight
    else {
        return false;
    };
    input.known.cursor = *cursor;

    // A change that already waits behind the attempt must still be sent.
    let has_waiting_change = slot.owed.version != *covers;
    desired.interest.is_plain
        && desired.presence == Presence::Live
        && !has_waiting_change
        && holding.ruling == revision::ruling(desired.current, desired.interest)
        && plan(input).kind.is_none()
}
