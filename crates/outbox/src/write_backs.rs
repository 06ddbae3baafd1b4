//! The outbox's part in a write-back.
//!
//! The node compares a write-back with its base, the record that the system was delivered, to find the edited fields. If the
//! system's record needs a correction afterward, the policy is sent to it again.

use std::ops::Range;

use fasti_base::time::{MILLISECOND, Now};
use fasti_model::systems::{DeliveryState, Owed, SubscriptionId};
use fasti_policy::PolicyKind;
use fasti_policy::write_back::{Base, Salt};
use fasti_replication::log::graph::Index;
use fasti_state::State;

use crate::current::Current;
use crate::progress::CATCH_UP;
use crate::row::Row;
use crate::{Outbox, delivery, restored};

/// Whether a system ever confirmed an event.
pub fn has_confirmed(outbox: &Outbox, id: SubscriptionId, uid: &str) -> bool {
    Row::load(&outbox.pages, id, uid).confirmed.is_some()
}

/// The entries that this node fetched after its last restore. Empty if it was never restored.
pub fn fetched_after_restore(outbox: &Outbox) -> Range<Index> {
    let (first, end) = CATCH_UP.get(&outbox.pages, restored::NODE).unwrap_or_default();
    first..end
}

/// The record that a system would have after a delivery of a policy now. Its write-backs are compared with that record.
pub fn expected_record(
    outbox: &Outbox,
    state: State<'_>,
    id: SubscriptionId,
    uid: &str,
    salt: Salt,
) -> Option<Base> {
    let interest = outbox.queues.get(&id)?.subscription.as_ref().into();
    let current = Current::of(state, uid, DeliveryState::Settled);
    Some(Base::new(salt, delivery::delivered(&current, interest, "")))
}

/// Sends a policy again after `delay` microseconds, whatever the filter. A new version gives the delivery a new base.
pub fn resend(
    outbox: &mut Outbox,
    state: State<'_>,
    id: SubscriptionId,
    uid: &str,
    delay: u64,
    now: Now,
) {
    let queue = &outbox.queues[&id];
    let current = outbox.watch.current(state, uid);
    let queued = queue.slots.get(uid).filter(|slot| slot.in_flight.is_none());
    let kind = match current.kind_for(queue.subscription.as_ref().into()) {
        kind if kind == PolicyKind::Cancel.as_str() => kind,
        _ => queued.map_or(PolicyKind::Update.as_str(), |slot| &slot.owed.kind),
    };

    let is_already_due = queued.is_some_and(|slot| slot.due <= now.monotonic);
    let delay = if is_already_due { 0 } else { delay };
    let next = now.wall.saturating_add((delay / MILLISECOND) as i64);
    let owed = Owed { next, ..Owed::new(outbox.next_version(now), kind, now.wall) };
    outbox.enqueue(id, uid, owed, now.monotonic.after(delay));
}
