//! Records the result of an attempt to deliver an event, and completes the delivery or schedules its retry.
//!
//! A subscription's [`Queue`] has one [`QueuedDelivery`] for each unconfirmed event. That has the stored delivery ([`Owed`]) and,
//! during an attempt, a [`Flight`] with the facts to record if the system confirms. The two can differ. For example, an event is
//! edited while version 7 is in flight. The delivery then has version 8, and stays queued when 7 is confirmed.
//!
//! A failed delivery is retried with growing pauses until [`GIVE_UP_AFTER`], and is then dead. After many consecutive failures, the
//! subscription's circuit *breaker* opens, which delays all its attempts.

use fasti_base::mutation::{Mutation, is};
use fasti_base::time::{Instant, MILLISECOND, Now, Rng};
use fasti_policy::{PolicyKind, parts};

use super::Outbox;
use super::origin::CopyOrigin;
use super::queue::{Flight, Queue, QueuedDelivery};
use super::remarks::{self, Remark};
use super::row::Row;
use crate::model::systems::owed::{GIVE_UP_AFTER, PROBLEM_BYTES_MAX, WEB_PAGE, heeded, pause};
use crate::model::systems::{Agreed, Confirmed, Outcome, Owed, Pause, SubscriptionId, Tried};

impl Outbox {
    /// Records the result of an attempt, and completes or reschedules its delivery.
    pub(crate) fn tried(&mut self, now: Now, tried: Tried) {
        let Tried { number, subscription: id, uid, heads, mut outcome } = tried;
        let Some(queue) = self.queues.get_mut(&id) else { return };
        let Some(slot) = queue.slots.get_mut(&uid) else { return };
        // The result of an attempt from before the core was reopened is ignored. That delivery is attempted again.
        let Some(flight) = slot.in_flight.take_if(|flight| flight.number == number) else { return };
        queue.in_flight -= 1;

        if let Some(reason) = outcome.behind(flight.version) {
            // The receiver reports an older version, but it is up, so this must not hold back other events.
            queue.breaker.succeeded();
            outcome = Outcome::Failed { reason, retry_after: None };
        }
        // For a policy, or its meeting or deadline, the office may be able to sign a receipt afterward.
        if flight.holding.is_some() || parts::is_part(&uid) {
            self.confirmations_to_check.insert(uid.clone());
        }

        // This is newer than the attempt if the event has changed since.
        let mut owed = slot.owed.clone();
        let mut due = now.monotonic;
        let mut confirmed = None;
        let mut remark = None;
        if let Outcome::Confirmed { applied, .. } = &mut outcome {
            let is_web_page = applied.take_if(|applied| *applied == WEB_PAGE).is_some();
            remark = (is_web_page && flight.holding.is_some()).then_some(Remark::WebPage);
            queue.confirmed += 1;
            confirmed = Some(Confirmed {
                version: flight.version,
                kind: flight.kind.clone(),
                state: flight.state,
                at: now.wall,
                attempts: owed.attempts + 1,
                applied: applied.clone().map(shortened),
            });
        }

        match outcome {
            Outcome::Confirmed { receipt, .. } | Outcome::Skipped { receipt } => {
                queue.breaker.succeeded();
                queue.problem.clear();

                let is_complete = owed.version == flight.covers;
                let end_follows = flight.end_follows;
                if confirmed.is_none() {
                    let holding = flight.holding.as_ref();
                    remark = remarks::after_skip(self, id, &uid, flight.state, holding, &heads);
                }
                self.record_success(id, &uid, flight, confirmed);
                self.set_remark(id, &uid, remark);
                if !receipt.is_empty() {
                    self.agree(id, &uid, &Agreed { heads, receipt }, CopyOrigin::Copy);
                }

                if is_complete && end_follows {
                    // The attempt was the start that a plain callback needs before this end.
                    owed = Owed::new(self.next_version(now), PolicyKind::End.as_str(), now.wall);
                } else if is_complete || is(Mutation::ConfirmOld) {
                    return self.dequeue(id, &uid);
                }
                // Only the newer state is still unconfirmed.
                owed.since = owed.made;
            }
            Outcome::Failed { reason, retry_after } | Outcome::Open { reason, retry_after } => {
                queue.failed += 1;
                queue.problem = shortened(reason);
                back_off(queue, retry_after, now, &mut self.rng);

                // A newer state has not been refused yet, so it is tried at once.
                if owed.version == flight.version {
                    owed.problem.clone_from(&queue.problem);
                    due = schedule_retry(&mut owed, now, &mut self.rng);
                }
            }
            // The target refuses all deliveries for good, so the delivery waits until an operator resumes the subscription.
            Outcome::Gone { reason } => {
                queue.failed += 1;
                queue.problem = shortened(reason);
                let pause = Some(Pause::Gone(queue.problem.clone()));
                self.change(id, |subscription| subscription.pause = pause);
            }
        }
        self.enqueue(id, &uid, owed, due);
    }

    /// Updates the record of a system's copy. `confirmed` is `None` if the connector skipped the event.
    fn record_success(
        &mut self,
        id: SubscriptionId,
        uid: &str,
        flight: Flight,
        confirmed: Option<Confirmed>,
    ) {
        if confirmed.is_some() {
            self.set_failed_test(id, None);
        }

        Row::update(&mut self.pages, id, uid, |row| {
            row.cursor = flight.cursor.or(row.cursor);
            row.mailing.complete(flight.version);
            if confirmed.is_some() {
                row.confirmed = confirmed;
                if let Some(holding) = flight.holding {
                    row.hold(holding);
                }
            }
        });
    }

    /// Stores the progress of an incomplete mail delivery for its next attempt.
    pub(crate) fn save_mail_receipt(&mut self, id: SubscriptionId, uid: &str, receipt: &[u8]) {
        if self.queues.get(&id).is_some_and(|queue| queue.slots.contains_key(uid)) {
            Row::update(&mut self.pages, id, uid, |row| row.mailing.receipt = Some(receipt.into()));
        }
    }

    /// Gives up the expired deliveries of paused and failing subscriptions.
    pub(super) fn sweep(&mut self, now: Now) {
        // The node may have been down, so a target that may work gets a last attempt.
        for id in self.ids(|queue| queue.subscription.pause.is_some() || queue.breaker.is_open()) {
            let mut expired = Vec::new();
            for (uid, QueuedDelivery { owed, in_flight, .. }) in &self.queues[&id].slots {
                if owed.dead.is_none() && in_flight.is_none() && gives_up(owed, now) {
                    expired.push((uid.clone(), Owed { dead: Some(now.wall), ..owed.clone() }));
                }
            }

            for (uid, owed) in expired {
                self.enqueue(id, &uid, owed, now.monotonic);
            }
        }
    }
}

/// After a failure, delays all of a subscription's attempts for as long as its breaker or the target asks.
fn back_off(queue: &mut Queue, retry_after: Option<u64>, now: Now, rng: &mut Rng) {
    // Attempts that were in flight when the target broke fail with it, so they do not count as further failures.
    let is_backing_off = queue.backoff_until > now.monotonic;
    let breaker_delay = if is_backing_off { None } else { queue.breaker.failed(rng) };

    let delay = breaker_delay.max(retry_after.map(heeded)).unwrap_or(0);
    queue.backoff_until = queue.backoff_until.max(now.monotonic.after(delay));
}

/// Counts a delivery's failure, and gives it up if it has expired. Returns the time of its next attempt.
fn schedule_retry(owed: &mut Owed, now: Now, rng: &mut Rng) -> Instant {
    owed.attempts = owed.attempts.saturating_add(1);
    owed.dead = gives_up(owed, now).then_some(now.wall);

    let pause = pause(owed.attempts, rng);
    owed.next = now.wall.saturating_add((pause / MILLISECOND) as i64);
    now.monotonic.after(pause)
}

fn gives_up(owed: &Owed, now: Now) -> bool {
    now.wall.saturating_sub(owed.since) >= GIVE_UP_AFTER
}

/// Cuts a target's text to the length that is stored.
pub(super) fn shortened(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(PROBLEM_BYTES_MAX));
    text
}
