//! The policies that this node's systems lack, although their filters select them.
//!
//! A subscription covers the changes since a time: its start, a new filter or a new recipient. If its user opted out of the
//! existing events, it misses older policies until they change or are replayed. Other offices know only that time, but this node has the record of each delivery.

use fasti_base::disk::Pages;
use fasti_model::SystemStatus;
use fasti_model::systems::SubscriptionId;

use crate::current::Current;
use crate::queue::Queue;
use crate::row::Row;
use crate::{BEGINNING, Outbox, StepContext, progress, revision, rows};

/// The state of a policy at one of this node's systems.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Possession {
    /// The system has its version, or a delivery is on its way.
    Sent(SystemStatus),
    /// Only a replay or a further change would send it.
    Missing,
    /// Even a replay would not send it.
    Unwanted,
}

/// Whether one of this node's systems, given by its name or ID, has a policy's present version.
pub(crate) fn possession(outbox: &Outbox, system: &str, policy: &Current<'_>) -> Possession {
    let Ok(id) = outbox.find(system) else { return Possession::Unwanted };
    let queue = &outbox.queues[&id];
    if queue.slots.contains_key(&policy.uid) || is_in_backlog(outbox, queue, policy) {
        return Possession::Sent(SystemStatus::Pending);
    }

    let content = revision::content(policy, queue.subscription.as_ref().into());
    let holding = Row::load(&outbox.pages, id, &policy.uid).holding;
    if holding.is_some_and(|holding| holding.content == content) {
        return Possession::Sent(SystemStatus::Confirmed);
    }

    match outbox.select(queue, policy, Some(BEGINNING)) {
        Some(_) => Possession::Missing,
        None => Possession::Unwanted,
    }
}

/// Whether one of this node's systems, given by its name or ID, keeps an outdated copy of an event.
pub(crate) fn has_outdated_copy(outbox: &Outbox, system: &str, uid: &str) -> bool {
    outbox.find(system).is_ok_and(|id| outbox.queues[&id].has_outdated_copy(uid))
}

/// Whether an event has no confirmation since the subscription got its present filter and recipient.
pub(crate) fn may_lack(pages: &Pages, id: SubscriptionId, uid: &str) -> bool {
    let Some(last) = Row::load(pages, id, uid).confirmed else { return true };
    progress::COVERED_SINCE.get(pages, id).is_some_and(|since| last.at < since)
}

fn is_in_backlog(outbox: &Outbox, queue: &Queue, policy: &Current<'_>) -> bool {
    let Some(backlog) = &queue.subscription.backlog else { return false };
    policy.uid > backlog.after && outbox.select(queue, policy, Some(backlog.since)).is_some()
}

/// Stops counting on the confirmations of a subscription's former recipient.
///
/// The subscription then covers only the changes after the last one that went there. So a corrected URL that never worked
/// misses nothing: all deliveries are still queued.
pub(crate) fn forget_recipient(outbox: &mut Outbox, cx: StepContext<'_>, id: SubscriptionId) {
    let Some(queue) = outbox.queues.get_mut(&id) else { return };
    queue.abandon_attempts();

    let mut covered_since = progress::COVERED_SINCE.get(&outbox.pages, id).unwrap_or(BEGINNING);
    let mut uids = rows::sent_after(&outbox.pages, id, "");
    while let Some(last) = uids.last() {
        for uid in &uids {
            if let Some(changed) = forget_copy(outbox, cx, id, uid) {
                covered_since = covered_since.max(changed.saturating_add(1));
            }
        }
        uids = rows::sent_after(&outbox.pages, id, last);
    }
    progress::COVERED_SINCE.set(&mut outbox.pages, id, &covered_since);
}

/// Forgets which content a system confirmed. Returns the time of the event's last change, if only the former recipient gets it.
fn forget_copy(
    outbox: &mut Outbox,
    cx: StepContext<'_>,
    id: SubscriptionId,
    uid: &str,
) -> Option<i64> {
    let mut row = Row::load(&outbox.pages, id, uid);
    let is_queued = outbox.queues[&id].slots.contains_key(uid);
    let mut changed = row.confirmed.as_ref()?.at;

    // The recorded status stays, because the same system at a new address must still hear of a revocation.
    if let Some(holding) = &mut row.holding {
        holding.forget_content();
        if !is_queued {
            row.sent.revision = None;
        }
        row.store(&mut outbox.pages, id, uid);
        changed = last_entry_time(cx, uid).unwrap_or(changed);
    }
    if is_queued { None } else { Some(changed) }
}

/// The time of a policy's last edit, proposal or decision, by its author's clock.
fn last_entry_time(cx: StepContext<'_>, uid: &str) -> Option<i64> {
    let graph = cx.state.log.graph();
    let mut entries = cx.state.calendars.documents().latest(graph, uid);
    entries.extend(cx.state.calendars.approvals().last(uid));
    entries.into_iter().map(|at| graph.node(at).time).max()
}
