//! Finds the events that may need a delivery in a step, and *marks* them: compares each with every subscription's copy.
//!
//! An event is marked when it changes, or when its *finality* does. That is *tentative* until all offices hold the event and its
//! bookings are decided, and then *settled*, or *displaced* if it lost a room. For example, an edit in Denver is delivered at once
//! as tentative, and again as settled when Boston acknowledges it. No entry announces that, so the outbox *watches* the
//! events that it queued as tentative or displaced.
//!
//! A *part* is a policy's meeting or deadline, which is delivered as an event of its own.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Table, key_text};
use fasti_base::time::Now;
use fasti_events::place::is_calendar;
use fasti_policy::parts;
use fasti_replication::log::graph::Index;

use super::backlog::BEGINNING;
use super::current::Current;
use super::finality::{self, Finality};
use super::row::key;
use super::step_cache::StepCache;
use super::{Outbox, StepContext, WATCH_PAUSE};
use crate::model::Appended;
use crate::model::systems::{DeliveryState, Subscription};
use crate::state::rules::history;

impl Outbox {
    /// Marks the events that a step changed. `first_new` is the step's first entry.
    ///
    /// `redisplayed` has the events that changed only in how this release shows them. Only calendars are sent those.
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

        // No other office holds a new entry yet. An older one needs the costly check of their acknowledgments.
        let finality = Finality::of_new(log, calendars, &uids);
        let indirect = uids.iter().filter(|uid| is_indirect_change(cx, &finality, uid, first_new));
        let indirect_states = self.assess_finality(cx, &indirect.cloned().collect());

        for uid in &uids {
            if redisplayed.contains(uid) {
                self.mark_redisplayed(cx, &finality, uid);
                continue;
            }

            let state = match indirect_states.get(uid) {
                Some(state) => *state,
                None => finality.of(log, calendars, uid),
            };
            let current = cache.read(uid, state);
            self.mark(&current, now, |_| true);
            cache.keep(current);
        }
    }

    /// Marks an event for calendars only. It keeps its finality, because other subscriptions still have to hear when it settles.
    fn mark_redisplayed(&mut self, cx: StepContext<'_>, finality: &Finality, uid: &str) {
        let StepContext { log, calendars, now, .. } = cx;
        let state = match self.watched.get(uid) {
            // A booking is unwatched, even if it is displaced, until a subscription wants it.
            None if finality.is_booked(uid) => finality.of(log, calendars, uid),
            _ => self.finality(uid),
        };
        let current = Current::of(log, calendars, uid, state);
        self.mark(&current, now, |subscription| subscription.target.is_calendar());
    }

    /// Marks the watched events whose finality has changed.
    pub(super) fn check_watched<'a>(&mut self, cx: StepContext<'a>, cache: &mut StepCache<'a>) {
        self.watch_due = None;
        self.watch_pause = cx.now.monotonic.after(WATCH_PAUSE);

        let watched = self.watched.keys().cloned().collect();
        for (uid, state) in self.assess_finality(cx, &watched) {
            if state != self.finality(&uid) {
                let current = cache.read(&uid, state);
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

    /// Compares an event with the rows of the subscriptions that `applies_to` selects.
    fn mark(&mut self, current: &Current<'_>, now: Now, applies_to: fn(&Subscription) -> bool) {
        let version = self.next_version(now);
        let mut is_wanted = false;
        for id in self.ids(|queue| applies_to(&queue.subscription)) {
            is_wanted |= self.compare(id, current, version, now);
        }

        self.watch(&current.uid, current.state, is_wanted);
        if current.has_versions() {
            // The office may be able to sign a receipt even if no system needs a delivery.
            self.confirmations_to_check.insert(current.uid.clone());
            self.mark_parts(current, now);
        }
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
            let lacking = self.ids(|queue| {
                queue.slots.contains_key(uid)
                    && !queue.slots.contains_key(&part)
                    && self.may_lack(queue.subscription.id, &part)
                    && self.select(queue, &current, None).is_some()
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
        parts::is_part(uid) || cx.calendars.needs_receipts(uid) || !finality.is_booked(uid);
    may_keep_finality && finality::last(cx.log, cx.calendars, uid).is_some_and(|at| at < first_new)
}
