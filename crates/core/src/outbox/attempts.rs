//! Starts the attempts that are due, and records their results.
//!
//! An *attempt* is one try to send a queued delivery ([`Owed`]). Its content is built when it starts, so it carries the event's
//! newest state. While it is under way, the subscription's queue ([`Line`]) keeps a [`Flight`] with the facts to record if the
//! system confirms. A failed delivery is retried with growing pauses until [`GIVE_UP_AFTER`], and is then *dead*.

use std::sync::Arc;

use fasti_base::disk::Table;
use fasti_base::mutation::{Mutation, is};
use fasti_base::person::Tag;
use fasti_base::time::{Instant, MILLISECOND, Now, Rng};
use fasti_policy::{PolicyKind, parts};
use fasti_replication::log::graph::Index;

use super::current::Current;
use super::desired::desired;
use super::line::{Flight, Line, Slot};
use super::mailer::{Mailers, Turn};
use super::origin::{self, Origin};
use super::plan::plan;
use super::row::Row;
use super::step_cache::StepCache;
use super::{Outbox, StepContext, bases, delivery, revision};
use crate::model::systems::owed::{GIVE_UP_AFTER, PROBLEM_BYTES_MAX, heeded, pause};
use crate::model::systems::{
    Agreed, Attempt, Confirmed, Delivery, DeliveryState, Format, Outcome, Owed, Pause,
    Subscription, SubscriptionId, Tried,
};
use crate::state::calendars::copies;
use crate::state::rules::{effective, history};

/// How often an invitation that waits for other offices' notices is checked.
const MAILER_PAUSE: u64 = 500 * MILLISECOND;

/// The content of a delivery's next attempt.
pub(super) struct Prepared {
    pub(super) delivery: Delivery,
    /// Set if it is a `policy_start` that a `policy_end` follows: the cursor after that start.
    after_start: Option<Index>,
    /// The record of the system's copy, if it must be stored before the attempt.
    changed_row: Option<Row>,
}

/// What all attempts of one subscription share in a step.
struct Recipient {
    subscription: Arc<Subscription>,
    /// For a calendar or mail: the network's subscriptions that mail attendees.
    mailers: Option<Mailers>,
    /// For a calendar or mail: the name under which its edits are recorded.
    editor: Option<Tag>,
}

impl Outbox {
    /// Gives up the expired deliveries of paused and failing subscriptions.
    pub(super) fn sweep(&mut self, now: Now) {
        // The node may have been down, so a target that may work gets a last attempt.
        for id in self.ids(|line| line.subscription.pause.is_some() || line.breaker.is_open()) {
            let mut expired = Vec::new();
            for (uid, Slot { owed, in_flight, .. }) in &self.lines[&id].slots {
                if owed.dead.is_none() && in_flight.is_none() && gives_up(owed, now) {
                    expired.push((uid.clone(), Owed { dead: Some(now.wall), ..owed.clone() }));
                }
            }

            for (uid, owed) in expired {
                self.enqueue(id, &uid, owed, now.monotonic);
            }
        }
    }

    /// Plans a queued delivery again, and builds its content.
    pub(super) fn prepare(&self, line: &Line, current: &mut Current<'_>, owed: &Owed) -> Prepared {
        let desired = desired(&line.subscription, current);
        let input = self.input(line, &desired);
        let planned = plan(&input);

        // A resend, and a delivery that an older release queued, can carry entries that no comparison recorded.
        let mut row = input.known.row;
        let has_unrecorded_entries = row.sent.history.map(|(last, _)| last) != desired.last_entry();
        let is_row_changed = has_unrecorded_entries && desired.note_sent(&mut row, &planned);

        current.is_recalled = planned.is_recall;
        let kind = match planned.after_start {
            Some(_) => Some(PolicyKind::Start.as_str()),
            None => planned.kind,
        };
        let mut delivery = delivery::build(current, &line.subscription, owed, kind);

        if delivery.state == DeliveryState::Cancelled {
            // `source` is a meeting or deadline only if it was removed and its policy is unknown, as after a restore. No
            // erasure could find it later, so it loses its text now.
            let source = row.sent.policy.as_ref().unwrap_or(&current.source);
            delivery.is_erased = parts::is_part(source)
                || history::was_erased(current.log, current.calendars, source);
        }
        Prepared {
            delivery,
            after_start: planned.after_start,
            changed_row: is_row_changed.then_some(row),
        }
    }

    /// Starts all attempts that are due.
    pub(super) fn launch<'a>(
        &mut self,
        cx: StepContext<'a>,
        cache: &mut StepCache<'a>,
    ) -> Vec<Attempt> {
        let now = cx.now;
        let mut attempts = Vec::new();
        for id in self.ids(|line| line.next_due().is_some_and(|due| due <= now.monotonic)) {
            let subscription = Arc::clone(&self.lines[&id].subscription);
            let is_calendar = subscription.target.is_calendar();
            let recipient = Recipient {
                mailers: is_calendar.then(|| self.mailers(cx.log, cx.gossip)),
                editor: is_calendar.then(|| copies::editor_of(&subscription.name)),
                subscription,
            };

            while let Some((uid, owed)) = self.lines.get_mut(&id).and_then(|line| line.next(now)) {
                attempts.extend(self.launch_one(cx, &recipient, &uid, owed, cache));
            }
        }
        attempts
    }

    /// Starts the attempt of one delivery. `None` if the delivery is dropped or postponed instead.
    fn launch_one<'a>(
        &mut self,
        cx: StepContext<'a>,
        recipient: &Recipient,
        uid: &str,
        owed: Owed,
        cache: &mut StepCache<'a>,
    ) -> Option<Attempt> {
        let StepContext { log, calendars, gossip, now } = cx;
        let subscription = &recipient.subscription;
        let Subscription { id, filter, target, .. } = &**subscription;

        // Expiry leaves a copy that may be the original, or that is in a guest's mailbox.
        let survives_expiry =
            target.is_mail() || origin::of(&self.pages, *id, uid) == Some(Origin::Original);
        if survives_expiry && history::has_expired(log, calendars, uid) {
            Row::update(&mut self.pages, *id, uid, |row| row.mailing.complete(u64::MAX));
            self.dequeue(*id, uid);
            return None;
        }

        let cached = cache.take(uid, self.finality(uid));
        let mut current = cached.unwrap_or_else(|| self.current(log, calendars, uid));
        let Prepared { mut delivery, after_start, changed_row } =
            self.prepare(&self.lines[id], &mut current, &owed);
        if let Some(row) = changed_row {
            row.store(&mut self.pages, *id, uid);
        }

        // Only one subscription in the network mails a meeting's attendees.
        if let Some(mailers) = &recipient.mailers {
            delivery.is_mailed = mailers.covers(&current, &delivery);
            if target.mails_attendees() {
                let turn = mailers.turn(&current, gossip, now, subscription, &owed, &delivery);
                if turn == Turn::Wait {
                    self.lines.get_mut(id)?.put(uid, owed, now.monotonic.after(MAILER_PAUSE));
                    return None;
                }
                turn.apply(&mut delivery);
            }
        }

        if let Some((key, base)) = bases::issue(&current, subscription, &mut delivery)
            && self.pages.read(Table::Meta, &key).is_none()
        {
            self.pages.put(Table::Meta, &key, base);
        }
        if let Some(editor) = recipient.editor {
            add_copy_note(cx, editor, &mut delivery);
        }

        let number = self.rng.next();
        let flight = flight(number, subscription, &current, &delivery, after_start);
        if let Some(line) = self.lines.get_mut(id) {
            line.launch(uid, flight);
        }

        // An approved version can be older than the last edits, and its own heads are not recorded.
        let is_latest = !filter.approved || current.is_approved_as_is();
        let heads = if is_latest { history::heads(log, calendars, uid) } else { Vec::new() };
        cache.keep(current);
        Some(Attempt { number, subscription: Arc::clone(subscription), delivery, heads })
    }

    /// Records the result of an attempt, and completes or reschedules its delivery.
    pub(crate) fn tried(&mut self, now: Now, tried: Tried) {
        let Tried { number, subscription: id, uid, heads, mut outcome } = tried;
        let Some(line) = self.lines.get_mut(&id) else { return };
        let Some(slot) = line.slots.get_mut(&uid) else { return };
        // The result of an attempt from before the core was reopened is ignored. That delivery is attempted again.
        let Some(flight) = slot.in_flight.take_if(|flight| flight.number == number) else { return };
        line.in_flight -= 1;

        if let Some(reason) = outcome.behind(flight.version) {
            // The receiver reports an older version, but it is up, so this must not hold back other events.
            line.breaker.succeeded();
            outcome = Outcome::Failed { reason, retry_after: None };
        }
        if flight.holding.is_some() || parts::is_part(&uid) {
            self.rechecks.insert(uid.clone());
        }

        // This is newer than the attempt if the event has changed since.
        let mut owed = slot.owed.clone();
        let mut due = now.monotonic;
        let mut confirmed = None;
        if let Outcome::Confirmed { applied, .. } = &outcome {
            line.confirmed += 1;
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
                line.breaker.succeeded();
                line.problem.clear();

                let is_complete = owed.version == flight.covers;
                let end_follows = flight.end_follows;
                self.record_success(id, &uid, flight, confirmed);
                if !receipt.is_empty() {
                    self.agree(id, &uid, &Agreed { heads, receipt }, Origin::Copy);
                }

                if is_complete && end_follows {
                    owed = Owed::new(self.next_version(now), PolicyKind::End.as_str(), now.wall);
                } else if is_complete || is(Mutation::ConfirmOld) {
                    return self.dequeue(id, &uid);
                }
                owed.since = owed.made;
            }
            Outcome::Failed { reason, retry_after } => {
                line.failed += 1;
                line.problem = shortened(reason);
                back_off(line, retry_after, now, &mut self.rng);

                // A newer state has not been refused yet, so it is tried at once.
                if owed.version == flight.version {
                    owed.problem.clone_from(&line.problem);
                    due = schedule_retry(&mut owed, now, &mut self.rng);
                }
            }
            Outcome::Gone { reason } => {
                line.failed += 1;
                line.problem = shortened(reason);
                let pause = Some(Pause::Gone(line.problem.clone()));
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
        if self.lines.get(&id).is_some_and(|line| line.slots.contains_key(uid)) {
            Row::update(&mut self.pages, id, uid, |row| row.mailing.receipt = Some(receipt.into()));
        }
    }
}

/// The facts to record if the system confirms this delivery.
fn flight(
    number: u64,
    subscription: &Subscription,
    current: &Current<'_>,
    delivery: &Delivery,
    after_start: Option<Index>,
) -> Flight {
    // A CloudEvents receiver may wait for the settled state, so a tentative delivery leaves the cursor where it is.
    let is_last =
        delivery.state != DeliveryState::Tentative || subscription.target.format() == Format::Plain;
    let moves_cursor = is_last && current.tracks_history(&subscription.filter);

    Flight {
        number,
        version: delivery.version,
        covers: delivery.version,
        kind: delivery.kind.clone(),
        state: delivery.state,
        cursor: after_start.or_else(|| moves_cursor.then(|| current.log.graph().len())),
        end_follows: after_start.is_some(),
        holding: revision::holding(current, subscription.into(), &delivery.kind),
    }
}

/// Adds the note that a synced calendar has on its copy of the event, if there is one.
fn add_copy_note(cx: StepContext<'_>, editor: Tag, delivery: &mut Delivery) {
    let Some(note) = copies::note(cx.calendars.people().pages(), editor, &delivery.uid) else {
        return;
    };

    // A note belongs to one version of the event, and the busy placeholder of a private event hides that version's time.
    let hides_time = !delivery.event.contains_key("updated");
    if hides_time
        && let Some(whole) = effective::scheduled(cx.log, cx.calendars, &delivery.uid)
        && let Some(time) = whole.object().get("updated")
    {
        delivery.event.insert("updated".into(), time.clone());
    }
    note.add_to(&mut delivery.event);
    if hides_time {
        delivery.event.shift_remove("updated");
    }
}

/// After a failure, delays all of a subscription's attempts for as long as its breaker or the target asks.
fn back_off(line: &mut Line, retry_after: Option<u64>, now: Now, rng: &mut Rng) {
    // Attempts that were in flight when the target broke fail with it, so they do not count as further failures.
    let is_backing_off = line.backoff_until > now.monotonic;
    let breaker_delay = if is_backing_off { None } else { line.breaker.failed(rng) };

    let delay = breaker_delay.max(retry_after.map(heeded)).unwrap_or(0);
    line.backoff_until = line.backoff_until.max(now.monotonic.after(delay));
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
