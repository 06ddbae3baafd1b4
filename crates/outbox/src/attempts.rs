//! Starts the attempts that are due. The outbox calls [`Outbox::launch`] at the end of each step.
//!
//! An attempt sends a queued delivery ([`Owed`]). Its content is built when it starts, so it carries the event's newest state.
//! While it is under way, the subscription's [`Queue`] keeps a [`Flight`] with the facts to record if the system confirms.
//! `results` records them.
//!
//! A [`Row`] is the stored record of a system's copy of an event. Its `cursor` limits which of a policy's starts and ends still
//! need a delivery. `plan` compares the row with the event, and chooses the delivery's type.

use std::sync::Arc;

use fasti_base::disk::Table;
use fasti_base::person::Tag;
use fasti_base::time::MILLISECOND;
use fasti_model::systems::{
    Attempt, Delivery, DeliveryState, Format, Owed, Subscription, TargetKind, mailed,
};
use fasti_policy::{PolicyKind, parts};
use fasti_replication::log::graph::Index;
use fasti_state::calendars::copies;
use fasti_state::rules::{effective, history};

use crate::current::Current;
use crate::desired::desired;
use crate::mailer::{self, Mailers, Turn};
use crate::origin::{self, CopyOrigin};
use crate::plan::plan;
use crate::queue::{Flight, Queue};
use crate::row::Row;
use crate::step_cache::StepCache;
use crate::{Outbox, StepContext, bases, delivery, mailed_terms, progress, revision};

/// How often an invitation that waits for other offices' notices is checked.
const MAILER_PAUSE: u64 = 500 * MILLISECOND;

/// The content of a delivery's next attempt.
pub(crate) struct Prepared {
    pub(crate) delivery: Delivery,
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
    /// Plans a queued delivery again, and builds its content.
    pub(crate) fn prepare(
        &self,
        queue: &Queue,
        current: &mut Current<'_>,
        owed: &Owed,
    ) -> Prepared {
        let desired = desired(&queue.subscription, current);
        let input = self.input(queue, &desired);
        let planned = plan(&input);

        // A resend, and a delivery that an older release queued, can carry entries that no comparison recorded.
        let mut row = input.known.row;
        let has_unrecorded_entries = row.sent.history.map(|(last, _)| last) != desired.last_entry();
        let is_row_changed = has_unrecorded_entries && desired.note_sent(&mut row);

        current.is_recalled = planned.is_recall;
        let kind = match planned.after_start {
            Some(_) => Some(PolicyKind::Start.as_str()),
            None => planned.kind,
        };
        let mut delivery = delivery::build(current, &queue.subscription, owed, kind);
        mailed_terms::add(&mut delivery, current, &queue.subscription, &row);

        if delivery.state == DeliveryState::Cancelled {
            // `source` is a meeting or deadline only if it was removed and its policy is unknown, as after a restore. No
            // erasure could find it later, so it loses its text now.
            let source = row.sent.policy.as_ref().unwrap_or(&current.source);
            delivery.is_erased =
                parts::is_part(source) || history::was_erased(current.state, source);
        }
        Prepared {
            delivery,
            after_start: planned.after_start,
            changed_row: is_row_changed.then_some(row),
        }
    }

    /// Starts all attempts that are due.
    pub(crate) fn launch<'a>(
        &mut self,
        cx: StepContext<'a>,
        cache: &mut StepCache<'a>,
    ) -> Vec<Attempt> {
        let now = cx.now;
        let mut attempts = Vec::new();
        for id in self.ids(|queue| queue.next_due().is_some_and(|due| due <= now.monotonic)) {
            let subscription = Arc::clone(&self.queues[&id].subscription);
            let is_calendar = subscription.target.is_calendar();
            let recipient = Recipient {
                mailers: is_calendar.then(|| mailer::mailers(self, cx.state.log, cx.gossip)),
                editor: is_calendar.then(|| copies::editor_of(&subscription.name)),
                subscription,
            };

            while let Some((uid, owed)) = self.queues.get_mut(&id).and_then(|queue| queue.next(now))
            {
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
        let StepContext { state, gossip, now } = cx;
        let subscription = &recipient.subscription;
        let Subscription { id, filter, target, .. } = &**subscription;

        if self.survives_expiry(subscription, uid) && history::has_expired(state, uid) {
            Row::update(&mut self.pages, *id, uid, |row| row.mailing.complete(u64::MAX));
            self.dequeue(*id, uid);
            return None;
        }

        let mut current = cache.read(uid, self.watch.finality(uid));
        let Prepared { mut delivery, after_start, changed_row } =
            self.prepare(&self.queues[id], &mut current, &owed);
        if let Some(row) = changed_row {
            row.store(&mut self.pages, *id, uid);
        }

        // Only one subscription in the network mails a meeting's attendees.
        if let Some(mailers) = &recipient.mailers {
            delivery.is_mailed = mailers.covers(&current, &delivery);
            if target.mails_attendees() {
                let turn = mailers.turn(&current, gossip, now, subscription, &owed, &delivery);
                if turn == Turn::Wait {
                    self.queues.get_mut(id)?.put(uid, owed, now.monotonic.after(MAILER_PAUSE));
                    return None;
                }
                turn.apply(&mut delivery);

                let start = progress::START.get(&self.pages, *id).unwrap_or(0);
                if let Some(former) = mailers.former_version(&current, subscription, start) {
                    delivery.event.insert(mailed::FORMER.into(), former.into());
                }
            }
        }

        // A system that edits this policy and writes it back is compared with the record that it gets here.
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
        if let Some(queue) = self.queues.get_mut(id) {
            if flight.is_webhook {
                queue.repeats.started(&mut self.pages, uid, flight.version, now);
            }
            queue.launch(uid, flight);
        }

        // An approved version can be older than the last edits, and its own heads are not recorded.
        let is_latest = !filter.approved || current.is_approved_as_is();
        let heads = if is_latest { history::heads(state, uid) } else { Vec::new() };
        cache.keep(current);
        Some(Attempt { number, subscription: Arc::clone(subscription), delivery, heads })
    }

    /// Whether a system keeps its copy when an event's retention period ends. It does if that copy is in a guest's mailbox, or
    /// may be the original.
    fn survives_expiry(&self, subscription: &Subscription, uid: &str) -> bool {
        subscription.target.is_mail()
            || origin::of(&self.pages, subscription.id, uid) == Some(CopyOrigin::Original)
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
    let is_last = delivery.state != DeliveryState::Tentative
        || subscription.target.options.format() == Format::Plain;
    let moves_cursor = is_last && current.tracks_history(&subscription.filter);

    Flight {
        number,
        version: delivery.version,
        covers: delivery.version,
        kind: delivery.kind.clone(),
        state: delivery.state,
        cursor: after_start.or_else(|| moves_cursor.then(|| current.state.log.graph().len())),
        end_follows: after_start.is_some(),
        holding: revision::holding(current, subscription.into(), &delivery.kind),
        is_webhook: subscription.target.kind() == Some(TargetKind::Webhook),
    }
}

/// Adds the note that a synced calendar has on its copy of the event, if there is one.
fn add_copy_note(cx: StepContext<'_>, editor: Tag, delivery: &mut Delivery) {
    let Some(note) = copies::note(cx.state.calendars.people().pages(), editor, &delivery.uid)
    else {
        return;
    };

    // A note belongs to one version of the event, and the busy placeholder of a private event hides that version's time.
    let hides_time = !delivery.event.contains_key("updated");
    if hides_time
        && let Some(whole) = effective::scheduled(cx.state, &delivery.uid)
        && let Some(time) = whole.object().get("updated")
    {
        delivery.event.insert("updated".into(), time.clone());
    }
    note.add_to(&mut delivery.event);
    if hides_time {
        delivery.event.shift_remove("updated");
    }
}
