//! Records the result of an attempt to deliver an event, and completes the delivery or schedules its retry.
//!
//! A subscription's [`Queue`] has one [`QueuedDelivery`] for each unconfirmed event. That has the stored delivery ([`Owed`]) and,
//! during an attempt, a [`Flight`] with the facts to record if the system confirms. The two can differ. For example, an event is
//! edited while version 7 is in flight. The delivery then has version 8, and stays queued when 7 is confirmed.
//!
//! A failed delivery is retried with growing pauses until it is confirmed. After [`DEAD_AFTER`], it is labeled as dead. After many
//! consecutive failures, the subscription's circuit *breaker* opens, which delays all its retries.

use fasti_base::ids::EntryHash;
use fasti_base::mutation::{Mutation, is};
use fasti_base::time::{Instant, Now, Rng};
use fasti_model::systems::owed::{DEAD_AFTER, PROBLEM_BYTES_MAX, heeded, pause};
use fasti_model::systems::{Agreed, Confirmed, Outcome, Owed, Pause, SubscriptionId, Tried};
use fasti_policy::{PolicyKind, parts};

use crate::origin::CopyOrigin;
use crate::queue::{Flight, Queue, QueuedDelivery};
use crate::row::Row;
use crate::{Outbox, progress, remarks, wall_time_after};

/// The problem of a delivery that waits for its first repeat.
const AWAITS_REPEAT: &str =
    "an earlier attempt got no answer and may still overwrite this state, so it is sent once more";

/// An attempt whose result has arrived.
struct Ended {
    id: SubscriptionId,
    uid: String,
    /// See [`Tried::heads`].
    heads: Vec<EntryHash>,
    flight: Flight,
    /// The queued delivery. It is newer than the attempt if the event has changed since.
    owed: Owed,
}

impl Outbox {
    /// Records the result of an attempt, and completes or reschedules its delivery.
    pub fn tried(&mut self, now: Now, tried: Tried) {
        let Tried { number, subscription: id, uid, heads, mut outcome } = tried;
        let Some(queue) = self.queues.get_mut(&id) else { return };
        let Some(slot) = queue.slots.get_mut(&uid) else { return };
        // The result of an attempt from before the core was reopened is ignored. That delivery is attempted again.
        let Some(flight) = slot.in_flight.take_if(|flight| flight.number == number) else { return };
        let mut owed = slot.owed.clone();
        queue.in_flight -= 1;
        if flight.is_webhook {
            queue.repeats.ended(&mut self.pages, &uid);
        }

        if owed.version == flight.version {
            owed.behind = outcome.older_version(flight.version);
        }
        if let Some(reason) = outcome.behind(flight.version) {
            // The receiver reports an older version, but it is up, so this must not hold back other events.
            queue.breaker.succeeded();
            outcome = Outcome::Failed { reason, retry_after: None };
        }
        // For a policy, or its meeting or deadline, the office may be able to sign a receipt afterward.
        if flight.holding.is_some() || parts::is_part(&uid) {
            self.confirmations_to_check.insert(uid.clone());
        }

        let attempt = Ended { id, uid, heads, flight, owed };
        match outcome {
            Outcome::Confirmed { applied, receipt } => {
                self.confirmed(attempt, applied, receipt, now);
            }
            Outcome::Skipped { receipt } => {
                self.note_target_works(&attempt, now);
                self.complete(attempt, None, receipt, now);
            }
            Outcome::Failed { reason, retry_after } => {
                self.failed(attempt, reason, retry_after, now);
            }
            Outcome::Open { reason, retry_after } => {
                queue.repeats.left_open(&mut self.pages, &attempt.uid, attempt.flight.version, now);
                self.failed(attempt, reason, retry_after, now);
            }
            // The target refuses all deliveries for good, so the delivery waits until an operator resumes the subscription.
            Outcome::Gone { reason } => {
                queue.failed += 1;
                queue.problem = shortened(reason);
                let pause = Some(Pause::Gone(queue.problem.clone()));
                self.change(id, |subscription| subscription.pause = pause);
                self.enqueue(id, &attempt.uid, attempt.owed, now.monotonic);
            }
        }
    }

    /// Completes a delivery that the system accepted, unless an open attempt may still overwrite it.
    fn confirmed(&mut self, attempt: Ended, applied: Option<String>, receipt: Vec<u8>, now: Now) {
        self.note_target_works(&attempt, now);
        self.set_failed_test(attempt.id, None);
        let Ended { id, uid, flight, owed, .. } = &attempt;
        let Some(queue) = self.queues.get_mut(id) else { return };
        queue.confirmed += 1;

        let compares_versions = applied.as_ref().is_some_and(|text| text.parse::<u64>().is_ok());
        if compares_versions {
            queue.repeats.forget(&mut self.pages, uid);
        } else if flight.is_webhook {
            queue.repeats.cover_unrecorded(&mut self.pages, uid, now);
        }
        // The end that follows a start is the state to repeat.
        if !flight.end_follows
            && let Some(due) = queue.repeats.confirmed(&mut self.pages, uid, flight.version, now)
        {
            return self.await_repeat(attempt, due, now);
        }

        let confirmed = Confirmed {
            version: flight.version,
            kind: flight.kind.clone(),
            state: flight.state,
            at: now.wall,
            attempts: owed.attempts + 1,
            applied: applied.map(shortened),
        };
        self.complete(attempt, Some(confirmed), receipt, now);
    }

    /// Keeps an accepted delivery queued until `due`. A newer state does not wait.
    fn await_repeat(&mut self, attempt: Ended, due: Instant, now: Now) {
        let Ended { id, uid, flight, owed, .. } = attempt;
        if owed.version != flight.covers {
            return self.enqueue(id, &uid, owed, now.monotonic);
        }

        // A receiver that skips known delivery IDs would ignore the same version.
        let repeat = Owed {
            since: owed.since,
            next: wall_time_after(due.0.saturating_sub(now.monotonic.0), now),
            problem: AWAITS_REPEAT.to_owned(),
            ..Owed::new(self.next_version(now), &owed.kind, now.wall)
        };
        self.enqueue(id, &uid, repeat, due);
    }

    /// Ends a delivery, or queues the one that follows it. `confirmed` is `None` if the connector skipped the event.
    fn complete(
        &mut self,
        attempt: Ended,
        confirmed: Option<Confirmed>,
        receipt: Vec<u8>,
        now: Now,
    ) {
        let Ended { id, uid, heads, flight, mut owed } = attempt;
        let is_complete = owed.version == flight.covers;
        let end_follows = flight.end_follows;
        let remark = match confirmed {
            Some(_) => None,
            None => {
                remarks::after_skip(self, id, &uid, flight.state, flight.holding.as_ref(), &heads)
            }
        };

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
        self.enqueue(id, &uid, owed, now.monotonic);
    }

    fn note_target_works(&mut self, Ended { id, uid, .. }: &Ended, now: Now) {
        let Some(queue) = self.queues.get_mut(id) else { return };
        if queue.target_works(uid, now) {
            progress::SINGLED_OUT_AT.set(&mut self.pages, *id, &now.wall);
        }
    }

    /// Schedules a delivery's retry. `retry_after` is the delay that the target asked for.
    fn failed(&mut self, attempt: Ended, reason: String, retry_after: Option<u64>, now: Now) {
        let Ended { id, uid, flight, mut owed, .. } = attempt;
        let Some(queue) = self.queues.get_mut(&id) else { return };
        queue.failed += 1;
        queue.problem = shortened(reason);

        if !queue.is_singled_out(&uid) {
            count_for_breaker(queue, now, &mut self.rng);
        }
        if let Some(delay) = retry_after.map(heeded)
            && now.monotonic.after(delay) > queue.retry_after
        {
            queue.retry_after = now.monotonic.after(delay);
            progress::RETRY_AFTER.set(&mut self.pages, id, &wall_time_after(delay, now));
        }

        // A newer state has not been refused yet, so it is tried at once.
        let mut due = now.monotonic;
        if owed.version == flight.version {
            owed.problem.clone_from(&queue.problem);
            due = schedule_retry(&mut owed, now, &mut self.rng);
        }
        self.enqueue(id, &uid, owed, due);
    }

    /// Ends a target's pause, whether its breaker set it or the target asked for it.
    pub(crate) fn end_backoff(&mut self, id: SubscriptionId) {
        let Some(queue) = self.queues.get_mut(&id) else { return };
        queue.backoff_until = Instant::default();
        queue.retry_after = Instant::default();
        progress::RETRY_AFTER.remove(&mut self.pages, id);
    }

    /// Updates the record of a system's copy. `confirmed` is `None` if the connector skipped the event.
    fn record_success(
        &mut self,
        id: SubscriptionId,
        uid: &str,
        flight: Flight,
        confirmed: Option<Confirmed>,
    ) {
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
    pub fn save_mail_receipt(&mut self, id: SubscriptionId, uid: &str, receipt: &[u8]) {
        if self.queues.get(&id).is_some_and(|queue| queue.slots.contains_key(uid)) {
            Row::update(&mut self.pages, id, uid, |row| row.mailing.receipt = Some(receipt.into()));
        }
    }

    /// Labels the dead deliveries of the targets that fail everything, because few of those get an attempt.
    pub(crate) fn sweep(&mut self, now: Now) {
        let is_gone = |queue: &Queue| matches!(queue.subscription.pause, Some(Pause::Gone(_)));
        for id in self.ids(|queue| is_gone(queue) || queue.breaker.is_open()) {
            let mut dead = Vec::new();
            for (uid, QueuedDelivery { owed, due, .. }) in &self.queues[&id].slots {
                if owed.dead.is_none() && is_dead(owed, now) {
                    dead.push((uid.clone(), Owed { dead: Some(now.wall), ..owed.clone() }, *due));
                }
            }

            for (uid, owed, due) in dead {
                self.enqueue(id, &uid, owed, due);
            }
        }
    }
}

/// Counts a failure, and delays all of a subscription's retries if its breaker is open.
fn count_for_breaker(queue: &mut Queue, now: Now, rng: &mut Rng) {
    // Attempts that fail during a pause belong to the same outage, so they do not lengthen it.
    let is_backing_off = queue.backoff_until.max(queue.retry_after) > now.monotonic;
    if !is_backing_off && let Some(delay) = queue.breaker.failed(rng) {
        queue.backoff_until = now.monotonic.after(delay);
    }
}

/// Counts a delivery's failure. Returns the time of its next attempt.
fn schedule_retry(owed: &mut Owed, now: Now, rng: &mut Rng) -> Instant {
    owed.attempts = owed.attempts.saturating_add(1);
    if is_dead(owed, now) {
        owed.dead.get_or_insert(now.wall);
    }

    let pause = pause(owed.attempts, rng);
    owed.next = wall_time_after(pause, now);
    now.monotonic.after(pause)
}

fn is_dead(owed: &Owed, now: Now) -> bool {
    now.wall.saturating_sub(owed.since) >= DEAD_AFTER
}

/// Cuts a target's text to the length that is stored.
pub(crate) fn shortened(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(PROBLEM_BYTES_MAX));
    text
}
