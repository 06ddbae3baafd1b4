//! Compares one event with one external system's copy of it, and queues a delivery if that copy is outdated.
//!
//! A comparison has three steps:
//!
//! 1. [`desired`] reads the state that the system should hold.
//! 2. [`Outbox::input`] adds the node's knowledge of the system's copy, mainly from its stored [`Row`].
//! 3. [`plan`] chooses the type of the delivery, if any, and [`is_news`] rules out one that repeats the last.
//!
//! Without a delivery, a copy that stays outdated gets one of the [`remarks`].
//!
//! A delivery ([`Owed`]) replaces the event's waiting one in the subscription's [`Queue`].

use std::sync::Arc;

use fasti_base::disk::Pages;
use fasti_base::time::Now;
use fasti_model::systems::{DeliveryState, Format, Owed, Subscription, SubscriptionId};
use fasti_replication::log::graph::Index;

use crate::current::Current;
use crate::desired::{Desired, desired};
use crate::plan::{Input, Known, Presence, QueueState, is_news, plan};
use crate::queue::{Flight, Queue, QueuedDelivery};
use crate::row::Row;
use crate::{Outbox, former, origin, progress, remarks, restored, revision};

impl Outbox {
    /// Queues an event under `version` if a system's copy is outdated. Returns whether it did.
    pub(crate) fn compare(
        &mut self,
        id: SubscriptionId,
        current: &Current<'_>,
        version: u64,
        now: Now,
    ) -> bool {
        let queue = &self.queues[&id];
        let uid = &current.uid;
        let desired = desired(&queue.subscription, current);
        let mut input = self.input(queue, &desired);
        let planned = plan(&input);
        let slot = queue.slots.get(uid);
        let queued = slot.map(|slot| &slot.owed);

        // The reason for a queued delivery still holds, even if the filter does not select this change.
        let kind = planned.kind.or(queued.map(|queued| queued.kind.as_str()));
        let is_due = |kind: &&str| {
            is_news(&input, desired.digests(), kind)
                && !was_left_unmailed(queue, &desired, &input.known.row)
        };
        let Some(kind) = kind.filter(is_due) else {
            let has_unrecorded_copy = || {
                restored::may_hold_earlier(&self.pages, &queue.subscription, current)
                    .then_some(true)
            };
            if slot.is_none()
                && let Some(is_outdated) =
                    remarks::is_outdated(&self.pages, id, &desired, &input.known.row)
                        .or_else(has_unrecorded_copy)
            {
                self.set_outdated(id, current, is_outdated);
            }
            return false;
        };

        let mut owed = Owed::new(version, kind, now.wall);
        if let Some(queued) = queued {
            owed.since = queued.since;
        }
        // Even if the attempt in flight suffices, the change needs the new version: if that attempt fails, its retry has
        // newer content.
        let is_covered = slot.is_some_and(|slot| is_covered_by_flight(slot, &desired, &mut input));

        if desired.note_sent(&mut input.known.row) {
            input.known.row.store(&mut self.pages, id, uid);
        }
        if is_covered && let Some(queue) = self.queues.get_mut(&id) {
            queue.cover(uid, version);
        }
        self.enqueue(id, uid, owed, now.monotonic);
        true
    }

    /// Queues an event for one subscription even if it is up to date, as if it had missed the changes since this time.
    pub(crate) fn force_delivery(
        &mut self,
        id: SubscriptionId,
        current: &Current<'_>,
        since: i64,
        now: Now,
    ) {
        let queue = &self.queues[&id];
        let uid = &current.uid;
        let subscription = Arc::clone(&queue.subscription);
        let desired = desired(&subscription, current);
        let mut input = self.input(queue, &desired);

        // Moving the cursor back makes the policy's starts and ends since that time count as undelivered.
        let rewinds = current.tracks_history(&subscription.filter);
        if rewinds {
            input.known.cursor = current.cursor_at(since);
            input.known.row.cursor = Some(input.known.cursor);
        }
        let planned = plan(&input);
        if desired.note_sent(&mut input.known.row) || rewinds {
            input.known.row.store(&mut self.pages, id, uid);
        }

        let kind = planned.kind.unwrap_or(desired.kind);
        self.enqueue(id, uid, Owed::new(self.next_version(now), kind, now.wall), now.monotonic);

        let was_watched = self.watch.contains(uid);
        self.watch.update(&mut self.pages, uid, current.delivery_state, true);
        if !was_watched && self.watch.contains(uid) {
            self.renew_for_others(id, uid, now);
        }
    }

    /// Other subscriptions have queued as settled an event that no longer is. Those whose format shows the state need a new
    /// version.
    fn renew_for_others(&mut self, id: SubscriptionId, uid: &str, now: Now) {
        let others = self.ids(|queue| queue.subscription.target.options.format() != Format::Plain);
        for other in others.into_iter().filter(|other| *other != id) {
            self.renew(other, uid, now);
        }
    }

    /// The type under which a subscription wants an event, even if it has it. `since` selects the changes from that time on.
    pub(crate) fn select(
        &self,
        queue: &Queue,
        current: &Current<'_>,
        since: Option<i64>,
    ) -> Option<&'static str> {
        let filter = &queue.subscription.filter;
        if since.is_some_and(|since| current.changed_or_decided_at(filter) < since) {
            return None;
        }

        let desired = desired(&queue.subscription, current);
        let mut input = self.input(queue, &desired);
        if let Some(since) = since
            && current.tracks_history(filter)
        {
            input.known.cursor = current.cursor_at(since);
        }
        plan(&input).kind
    }

    /// Reads everything that a plan needs.
    pub(crate) fn input<'a>(&self, queue: &'a Queue, desired: &Desired<'a>) -> Input<'a> {
        let pages = &self.pages;
        let subscription = &queue.subscription;
        let current = desired.current;
        let row = Row::load(pages, subscription.id, &current.uid);
        let queue_state = match queue.slots.get(&current.uid) {
            Some(slot) => QueueState::Queued(
                slot.in_flight.as_ref().and_then(|flight| flight.holding.as_ref()),
            ),
            None => QueueState::Absent,
        };

        // The other rows are read only if they can matter, so an ordinary edit needs none.
        let has_cursor = current.has_versions() || current.is_policy();
        let cursor = match row.cursor {
            None if has_cursor => progress::START.get(pages, subscription.id),
            own => own,
        };
        let version = desired.version(&row.sent);
        let is_elsewhere = version.selection.is_outside_calendars;
        let needs_origin = version.presence != Presence::Live || is_elsewhere;
        let origin =
            if needs_origin { origin::of(pages, subscription.id, &current.uid) } else { None };

        let may_need_cancellation = needs_origin || version.state == DeliveryState::Cancelled;
        let is_forgotten = may_need_cancellation
            && row.confirmed.is_none()
            && may_hold_unrecorded(pages, subscription, current, is_elsewhere);

        let known = Known {
            cursor: cursor.unwrap_or(Index::MAX),
            queue_state,
            origin,
            is_forgotten,
            is_history_changed: desired.has_other_history_than(&row.sent),
            row,
        };
        Input { system: desired.system(), version, known }
    }
}

/// Whether a system may hold an event from before a restore, or from a removed subscription.
fn may_hold_unrecorded(
    pages: &Pages,
    subscription: &Subscription,
    current: &Current<'_>,
    is_outside_calendars: bool,
) -> bool {
    let is_from_before_restore = match is_outside_calendars {
        true => restored::was_in_calendars(pages, subscription, current),
        false => restored::may_hold(pages, subscription, current),
    };
    is_from_before_restore || former::may_hold(pages, subscription, &current.uid)
}

/// Whether an older release chose not to mail this state. Only a later change or a replay mails it, so that an upgrade does not.
fn was_left_unmailed(queue: &Queue, desired: &Desired<'_>, row: &Row) -> bool {
    let uid = &desired.current.uid;
    let may_be_outdated = queue.has_outdated_copy(uid) || queue.outdated_search_after.is_some();
    may_be_outdated
        && queue.subscription.target.is_mail()
        && !queue.slots.contains_key(uid)
        && row.sent.revision.is_some_and(|sent| Some(sent) == desired.revision())
        && row.holding.as_ref().map(|holding| holding.content)
            != desired.digests().map(|digests| digests.content)
}

/// Whether a plain subscription needs no further delivery once its attempt in flight is confirmed. Moves the cursor in
/// `input` to where that attempt leaves it.
fn is_covered_by_flight(
    slot: &QueuedDelivery,
    desired: &Desired<'_>,
    input: &mut Input<'_>,
) -> bool {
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
