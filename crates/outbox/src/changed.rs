//! Finds the events that may need a delivery in a step, and compares each with every subscription's copy.
//!
//! An event is compared when it changes, or when its *finality* does: whether it is tentative, settled, or displaced from a room.
//! The [`watch`](crate::watch) notices the latter.
//!
//! A policy's meetings and deadlines are delivered as events of their own.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use fasti_base::disk::{Table, key_text};
use fasti_base::time::Now;
use fasti_events::place::is_calendar;
use fasti_model::Appended;
use fasti_model::systems::Subscription;
use fasti_policy::parts;
use fasti_replication::log::graph::Index;
use fasti_state::rules::history;

use crate::current::Current;
use crate::finality::{self, Finality};
use crate::row::key;
use crate::step_cache::StepCache;
use crate::{BEGINNING, Outbox, StepContext, missing};

impl Outbox {
    /// Checks the events that a step changed. `first_new` is the step's first entry.
    ///
    /// `redisplayed` has the events that changed only in how this release shows them. Only calendars are sent those.
    pub(crate) fn take_changes<'a>(
        &mut self,
        cx: StepContext<'a>,
        appended: &[Appended],
        redisplayed: &BTreeSet<String>,
        first_new: Index,
        cache: &mut StepCache<'a>,
    ) {
        let StepContext { state, now, .. } = cx;
        if appended.is_empty() {
            return;
        }

        let changed = appended.iter().flat_map(|change| &change.uids);
        let uids: BTreeSet<String> = changed.filter(|uid| !is_calendar(uid)).cloned().collect();
        self.acknowledged(now);

        // No other office holds a new entry yet. An older one needs the costly check of their acknowledgments.
        let finality = Finality::of_new(state, &uids);
        let indirect = uids.iter().filter(|uid| is_indirect_change(cx, &finality, uid, first_new));
        let indirect_states = self.watch.assess(&mut self.pages, cx, &indirect.cloned().collect());

        for uid in &uids {
            if redisplayed.contains(uid) {
                self.check_redisplayed(cx, &finality, uid);
                continue;
            }

            let delivery_state = match indirect_states.get(uid) {
                Some(delivery_state) => *delivery_state,
                None => finality.of(state, uid),
            };
            let current = cache.read(uid, delivery_state);
            self.check_copies(&current, now, |_| true);
            cache.keep(current);
        }
    }

    /// Checks an event for calendars only. It keeps its finality, because other subscriptions still have to hear when it settles.
    fn check_redisplayed(&mut self, cx: StepContext<'_>, finality: &Finality, uid: &str) {
        let StepContext { state, now, .. } = cx;
        // A booking is unwatched, even if it is displaced, until a subscription wants it.
        let is_unwatched_booking = !self.watch.contains(uid) && finality.is_booked(uid);
        let delivery_state =
            if is_unwatched_booking { finality.of(state, uid) } else { self.watch.finality(uid) };
        let current = Current::of(state, uid, delivery_state);
        self.check_copies(&current, now, |subscription| subscription.target.is_calendar());
    }

    /// Checks the watched events whose finality has changed, if their check is due.
    pub(crate) fn check_watched<'a>(&mut self, cx: StepContext<'a>, cache: &mut StepCache<'a>) {
        for (uid, delivery_state) in self.watch.check(&mut self.pages, cx) {
            if delivery_state != self.watch.finality(&uid) {
                let current = cache.read(&uid, delivery_state);
                self.check_copies(&current, cx.now, |_| true);
                cache.keep(current);
            }
        }
    }

    /// Compares an event with the rows of the subscriptions that `applies_to` selects.
    fn check_copies(
        &mut self,
        current: &Current<'_>,
        now: Now,
        applies_to: fn(&Subscription) -> bool,
    ) {
        let version = self.next_version(now);
        let mut is_wanted = false;
        for id in self.ids(|queue| applies_to(&queue.subscription)) {
            is_wanted |= self.compare(id, current, version, now);
        }

        self.watch.update(&mut self.pages, &current.uid, current.delivery_state, is_wanted);
        if current.has_versions() {
            // The office may be able to sign a receipt even if no system needs a delivery.
            self.confirmations_to_check.insert(current.uid.clone());
            self.check_parts(current, now);
        }
    }

    /// Compares the meetings and deadlines of a policy that no change names.
    fn check_parts(&mut self, policy: &Current<'_>, now: Now) {
        self.queue_missing_parts(policy, now);
        if history::was_erased(policy.state, &policy.uid) {
            self.compare_removed_parts(policy, now);
        }
    }

    /// Sends parts along with their policy to the subscriptions that lack them, or whose filter left out their last change.
    fn queue_missing_parts(&mut self, policy: &Current<'_>, now: Now) {
        let state = policy.state;
        let uid = &policy.uid;
        for part in state.calendars.projection().parts_of(uid) {
            let delivery_state = self.watch.finality(&part);
            let current = LazyCell::new(|| Current::of(state, &part, delivery_state));
            let lacking = self.ids(|queue| {
                let sends_policy_alone =
                    queue.slots.contains_key(uid) && !queue.slots.contains_key(&part);
                if !sends_policy_alone {
                    return false;
                }
                let needs_part = queue.has_outdated_copy(&part)
                    || missing::may_lack(&self.pages, queue.subscription.id, &part);
                needs_part && self.select(queue, &current, None).is_some()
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
                let current = self.watch.current(policy.state, &part);
                if current.is_absent(self.queues[&id].subscription.as_ref().into()) {
                    self.compare(id, &current, self.next_version(now), now);
                }
            }
        }
    }
}

/// Whether an event changed or is sent again without an entry of its own in this step, which leaves it as final as it was.
/// That does not hold for an ordinary event with bookings, because it follows those.
fn is_indirect_change(
    cx: StepContext<'_>,
    finality: &Finality,
    uid: &str,
    first_new: Index,
) -> bool {
    let may_keep_finality =
        parts::is_part(uid) || cx.state.calendars.needs_receipts(uid) || !finality.is_booked(uid);
    may_keep_finality && finality::last(cx.state, uid).is_some_and(|at| at < first_new)
}
