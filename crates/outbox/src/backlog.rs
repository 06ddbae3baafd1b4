//! Selects and queues existing events, for a reconciliation, a subscription that starts in the past, or a replay since a time.
//!
//! The events that remain are the subscription's *backlog*. Each step takes one batch of them, in the order of their UIDs.
//!
//! A subscription gets the events that were edited or decided on since its start. A replay also gets every event that
//! the system confirmed since then, whatever caused that delivery. For example, an offline office's edit from Monday can
//! arrive on Wednesday, so a backup from Tuesday lacks it.

use std::collections::BTreeSet;

use fasti_base::disk::Pages;
use fasti_base::error::CommandError;
use fasti_base::time::Now;
use fasti_model::systems::{Backlog, DeliveryState, Subscription, SubscriptionId};
use fasti_model::{CountReplay, PartialCount};

use crate::current::Current;
use crate::desired::desired;
use crate::plan::plan;
use crate::queue::Queue;
use crate::row::Row;
use crate::{BACKLOG_STEP, BEGINNING, Outbox, StepContext, former, progress, reconcile, rows};

impl Outbox {
    /// Starts a replay since a time. [`Self::take_backlogs`] queues its events.
    pub(crate) fn begin_replay(&mut self, id: SubscriptionId, since: i64) {
        self.change(id, |subscription| {
            // An unfinished backlog can reach further back.
            let unfinished = subscription.backlog.as_ref().map_or(since, |backlog| backlog.since);
            subscription.backlog =
                Some(Backlog { after: String::new(), since: since.min(unfinished) });
            subscription.since = subscription.since.min(since);
        });

        progress::REPLAYED.set(&mut self.pages, id, &true);
        if let Some(before) = progress::COVERED_SINCE.get(&self.pages, id) {
            progress::COVERED_SINCE.set(&mut self.pages, id, &before.min(since));
        }
        if self.queues[&id].subscription.target.is_mail() {
            progress::MAIL_REPLAY.set(&mut self.pages, id, &self.version);
        }
    }

    /// Queues one batch of each subscription's backlog.
    pub(crate) fn take_backlogs(&mut self, cx: StepContext<'_>) {
        for id in self.ids(Queue::wants_backlog) {
            let Some(backlog) = self.queues[&id].subscription.backlog.clone() else { continue };
            let mut uids =
                next_batch(&self.pages, cx, &self.queues[&id].subscription, &backlog.after);
            self.queue_batch(cx, id, &uids, backlog.since);

            let rest = uids.pop_last().map(|after| Backlog { after, ..backlog });
            if rest.is_none() {
                progress::RECONCILING.remove(&mut self.pages, id);
            }
            self.change(id, |subscription| subscription.backlog = rest);
        }
    }

    /// Queues those of a backlog's events that the subscription wants.
    fn queue_batch(
        &mut self,
        cx: StepContext<'_>,
        id: SubscriptionId,
        uids: &BTreeSet<String>,
        since: i64,
    ) {
        let is_replay = progress::REPLAYED.get(&self.pages, id).is_some();
        let resends_mail = progress::MAIL_REPLAY.get(&self.pages, id).is_some();
        let extent = progress::RECONCILING.get(&self.pages, id);

        for current in self.watch.with_announced_finality(&mut self.pages, cx, uids) {
            let lacking =
                extent.and_then(|extent| reconcile::visit(self, cx, id, &current, extent));

            let queue = &self.queues[&id];
            let is_pending =
                queue.slots.get(&current.uid).is_some_and(|slot| slot.owed.dead.is_none());
            let resent = match is_replay {
                _ if is_pending && !resends_mail => None,
                true => replay_start(self, queue, &current, since),
                false => self.select(queue, &current, Some(since)).map(|_| since),
            };

            let Some(start) = lacking.into_iter().chain(resent).min() else { continue };
            self.queue_behind_changes(id, &current, start, cx.now);
            if resends_mail {
                self.mark_mail_replay(id, &current.uid);
            }
        }
    }

    /// Like [`Self::force_delivery`], but new changes overtake the delivery.
    pub(crate) fn queue_behind_changes(
        &mut self,
        id: SubscriptionId,
        current: &Current<'_>,
        since: i64,
        now: Now,
    ) {
        self.force_delivery(id, current, since, now);
        if let Some(queue) = self.queues.get_mut(&id) {
            queue.defer(&current.uid);
        }
    }
}

/// Counts the events that a replay sends, among the next batch.
pub fn count_replay(
    outbox: &Outbox,
    cx: StepContext<'_>,
    query: &CountReplay,
) -> Result<PartialCount, CommandError> {
    let id = outbox.find(&query.system)?;
    let mut uids = next_batch(&outbox.pages, cx, &outbox.queues[&id].subscription, &query.after);

    let replayed = uids.iter().filter(|uid| {
        let current = outbox.watch.current(cx.state, uid);
        replay_start(outbox, &outbox.queues[&id], &current, query.since).is_some()
    });
    Ok(PartialCount { count: replayed.count() as u64, next: uids.pop_last(), _non_exhaustive: () })
}

/// The next UIDs of events that exist or were sent to a system. A removed deadline or an erased event has only its row.
fn next_batch(
    pages: &Pages,
    cx: StepContext<'_>,
    subscription: &Subscription,
    after: &str,
) -> BTreeSet<String> {
    let mut uids = cx.state.calendars.projection().events_after(after, BACKLOG_STEP);
    // A replay does not mail guests about events that no longer exist.
    if subscription.target.is_mail() {
        return uids;
    }

    uids.extend(rows::sent_after(pages, subscription.id, after));
    uids.extend(former::uids_after(pages, subscription, after));
    uids.into_iter().take(BACKLOG_STEP).collect()
}

/// The time from which a replay repeats an event's changes. `None` if it leaves the event out.
fn replay_start(outbox: &Outbox, queue: &Queue, current: &Current<'_>, since: i64) -> Option<i64> {
    if queue.has_outdated_copy(&current.uid) && since == BEGINNING {
        return Some(BEGINNING);
    }
    if may_have_received(&outbox.pages, queue, current, since) {
        // Only the last delivery is recorded, so the system may have lost the earlier ones too.
        return wants_again(outbox, queue, current).then_some(BEGINNING);
    }
    outbox.select(queue, current, Some(since)).map(|_| since)
}

/// Whether a delivery of an event may have reached a system since a time.
fn may_have_received(pages: &Pages, queue: &Queue, current: &Current<'_>, since: i64) -> bool {
    // Even a failed attempt may have arrived.
    if queue.slots.contains_key(&current.uid) {
        return true;
    }

    match Row::load(pages, queue.subscription.id, &current.uid).confirmed {
        Some(last) => last.at >= since,
        // The record is gone if this node was restored, or the subscription was added again.
        None => {
            former::may_hold(pages, &queue.subscription, &current.uid)
                || current.may_have_changed_without_entry()
        }
    }
}

/// Whether a system that lost its deliveries of an event needs one, even if only a cancellation.
fn wants_again(outbox: &Outbox, queue: &Queue, current: &Current<'_>) -> bool {
    let desired = desired(&queue.subscription, current);
    let mut input = outbox.input(queue, &desired);
    // Plan as if none of the policy's starts and ends had been delivered.
    input.known.cursor = 0;

    // A backup from before a cancellation has a live copy.
    if let Some(last) = &mut input.known.row.confirmed
        && !input.system.is_mail
    {
        last.state = DeliveryState::Settled;
    }
    plan(&input).kind.is_some()
}
