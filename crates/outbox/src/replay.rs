//! Replays events: sends them to an external system again, although they have not changed.
//!
//! An operator can replay one event, the failed deliveries of a period, or everything since a time. For example, a payroll
//! system is restored from Monday's backup, and needs all changes since then. An import also replays an event if the system's
//! copy differs from the result, and the node repeats a state that an open attempt may overwrite.
//!
//! A subscription's [`Queue`](crate::Queue) has one [`QueuedDelivery`] for each unconfirmed event, with its stored delivery
//! ([`Owed`]).

use std::ops::Range;
use std::sync::Arc;

use fasti_base::error::{CommandError, invalid};
use fasti_base::time::Now;
use fasti_model::systems::{DeliveryState, Owed, Subscription, SubscriptionId, Target};
use fasti_model::{Replay, Replayed};
use fasti_policy::{PolicyKind, parts};
use fasti_state::rules::history;
use fasti_state::rules::names::check_uid;

use crate::current::Current;
use crate::row::Row;
use crate::{BEGINNING, Outbox, QueuedDelivery, StepContext, origin};

impl Outbox {
    /// Sends events again. Returns the number of deliveries that are queued at once. Mail also goes to guests who are up
    /// to date.
    pub fn replay(&mut self, cx: StepContext<'_>, replay: Replay) -> Result<u64, CommandError> {
        let id = self.find(&replay.system)?;
        // The receiver may have been repaired, so one attempt need not wait for the pause after its failures.
        self.end_backoff(id);

        match replay.what {
            Replayed::Event(uid) => self.replay_one(cx, id, &uid).map(u64::from),
            Replayed::Dead { from, to } => Ok(self.replay_failed(id, from..to, cx.now)),
            Replayed::Since(since) => {
                self.begin_replay(id, since);
                Ok(0)
            }
        }
    }

    /// Makes one event due now. Returns false if the subscription may not have it.
    fn replay_one(
        &mut self,
        cx: StepContext<'_>,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<bool, CommandError> {
        let now = cx.now;
        if let Some(slot) = self.queues[&id].slots.get(uid) {
            self.enqueue(id, uid, revived(&slot.owed, now), now.monotonic);
        } else if !self.replay_event(cx, id, uid)? {
            return Ok(false);
        }

        if self.queues[&id].subscription.target.is_mail() {
            // An attempt in flight must not complete the replay.
            self.renew(id, uid, now);
            self.mark_mail_replay(id, uid);
        }
        Ok(true)
    }

    /// Retries the dead and the failed deliveries of the changes in a period. Returns their number.
    fn replay_failed(&mut self, id: SubscriptionId, period: Range<i64>, now: Now) -> u64 {
        let mut failed = Vec::new();
        for (uid, QueuedDelivery { owed, in_flight, .. }) in &self.queues[&id].slots {
            let awaits_retry = owed.attempts > 0 && in_flight.is_none();
            let has_failed = owed.dead.is_some() || awaits_retry;
            if has_failed && period.contains(&owed.made) {
                failed.push((uid.clone(), revived(owed, now)));
            }
        }

        let count = failed.len() as u64;
        for (uid, owed) in failed {
            self.enqueue(id, &uid, owed, now.monotonic);
            if let Some(queue) = self.queues.get_mut(&id) {
                queue.defer(&uid);
            }
        }
        count
    }

    /// Queues the [repeats](crate::repeats) that are due. A delivery that is queued already serves as one.
    pub(crate) fn queue_repeats(&mut self, cx: StepContext<'_>) {
        let now = cx.now;
        for id in self.ids(|queue| queue.repeats.next_due().is_some_and(|due| due <= now.monotonic))
        {
            let Some(queue) = self.queues.get_mut(&id) else { continue };
            let mut uids = queue.repeats.take_due(&mut self.pages, now);
            uids.retain(|uid| !queue.slots.contains_key(uid));

            for uid in uids {
                // A cancellation that commits late deletes the receiver's row, so a start is repeated as a start.
                let last = Row::load(&self.pages, id, &uid).confirmed;
                let was_start = last.is_some_and(|last| last.kind == PolicyKind::Start.as_str());
                let missed_since = if was_start { BEGINNING } else { i64::MAX };

                let current = self.watch.current(cx.state, &uid);
                self.queue_behind_changes(id, &current, missed_since, now);
            }
        }
    }

    /// Queues an event after an import from a system, if that system wants it. Returns whether it did.
    ///
    /// `is_forgotten` means that the system has a copy from this office of which no record is left, as after a restore. It
    /// must drop that copy if it may no longer have the event.
    pub fn redeliver(
        &mut self,
        cx: StepContext<'_>,
        id: SubscriptionId,
        uid: &str,
        is_forgotten: bool,
    ) -> Result<bool, CommandError> {
        let current = Current::of(cx.state, uid, DeliveryState::Tentative);
        let queue = &self.queues[&id];
        let must_drop = is_forgotten && current.is_absent(queue.subscription.as_ref().into());
        if queue.slots.contains_key(uid) {
            return Ok(false);
        }

        let is_wanted = must_drop || self.select(queue, &current, None).is_some();
        Ok(is_wanted && self.replay_event(cx, id, uid)?)
    }

    /// Queues a policy again for each webhook and broker that wants it, because one of their systems has published an outdated copy.
    /// Calendars and mail are read by people, who need no repetition.
    pub fn redeliver_to_systems(
        &mut self,
        cx: StepContext<'_>,
        uid: &str,
    ) -> Result<(), CommandError> {
        let is_system = |target: &Target| !target.is_calendar() && !target.is_import_only();
        let is_forgotten = false;
        for id in self.ids(|queue| is_system(&queue.subscription.target)) {
            self.redeliver(cx, id, uid, is_forgotten)?;
        }
        Ok(())
    }

    /// Queues an event that is not queued. Returns false if the subscription may not have it.
    fn replay_event(
        &mut self,
        cx: StepContext<'_>,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<bool, CommandError> {
        let StepContext { state, now, .. } = cx;
        // A policy's former meeting or marker has no history, so only a calendar's synced copy shows that it existed.
        if is_unknown(cx, uid)
            && !history::was_erased(state, uid)
            && !origin::is_synced(&self.pages, id, uid)
        {
            return Err(CommandError::UnknownEvent(uid.to_owned()));
        }

        let subscription = Arc::clone(&self.queues[&id].subscription);
        let is_synced =
            subscription.target.is_calendar() && origin::is_synced(&self.pages, id, uid);
        let allowed = self
            .watch
            .with_announced_finality(&mut self.pages, cx, &[uid.to_owned()].into())
            .find(|current| may_replay(&subscription, current, is_synced));
        let Some(current) = allowed else { return Ok(false) };

        self.force_delivery(id, &current, BEGINNING, now);
        self.acknowledged(now);
        Ok(true)
    }

    /// Queues the cancellation of an event that this node does not have. Returns the number of deliveries.
    pub fn cancel_unknown(
        &mut self,
        cx: StepContext<'_>,
        system: &str,
        uid: &str,
    ) -> Result<u64, CommandError> {
        let id = self.find(system)?;
        check_uid(uid)?;
        let target = &self.queues[&id].subscription.target;
        if target.is_calendar() || target.is_mail() {
            let problem =
                "calendars and mail need the lost event's details; cancel it there by hand";
            return Err(invalid("cancel_unknown", problem));
        }
        if !is_unknown(cx, uid) {
            return Err(invalid("uid", "this node has the event; replay or cancel it instead"));
        }

        let current = Current::of(cx.state, uid, DeliveryState::Cancelled);
        self.force_delivery(id, &current, BEGINNING, cx.now);
        Ok(1)
    }
}

/// Whether a subscription may get an event by a replay. `is_synced` means that it is a calendar with a copy of the event.
fn may_replay(subscription: &Subscription, current: &Current<'_>, is_synced: bool) -> bool {
    let interest = subscription.into();
    // A restored calendar can have an item that it must drop.
    if is_synced && current.is_absent(interest) {
        return true;
    }

    let facts = current.facts(interest);
    let lacks_approval = subscription.filter.approved && !facts.approved && !facts.gone;
    !lacks_approval
        && !current.state.calendars.projection().is_draft(&current.uid)
        && !parts::is_sign_off(&current.uid)
        && !current.is_unadopted(interest)
}

/// Whether this node has neither the event nor an edit of it.
fn is_unknown(cx: StepContext<'_>, uid: &str) -> bool {
    let state = cx.state;
    state.event(uid).is_none() && history::edits(state, uid).is_empty()
}

/// The same delivery, due at once and without its failures. A dead one loses that label for another five days.
fn revived(owed: &Owed, now: Now) -> Owed {
    let since = if owed.dead.is_some() { now.wall } else { owed.since };
    Owed { dead: None, attempts: 0, next: now.wall, since, ..owed.clone() }
}
