//! The deliveries that a subscription would start with, computed without adding it.

use fasti_base::error::CommandError;
use fasti_model::systems::subscription::check;
use fasti_model::systems::{Delivery, DeliveryState, NewSubscription, Owed, SubscriptionId};

use crate::current::Current;
use crate::progress::Extent;
use crate::{BACKLOG_STEP, Outbox, Queue, StepContext, delivery, reconcile};

/// Real IDs have 48 bits, so no stored row belongs to this one.
const UNUSED_ID: SubscriptionId = SubscriptionId(u64::MAX);

/// The deliveries for the next events after a UID, and the UID at which to continue.
pub fn first_deliveries(
    outbox: &Outbox,
    cx: StepContext<'_>,
    new: NewSubscription,
    after: &str,
) -> Result<(Vec<Delivery>, Option<String>), CommandError> {
    check(&new.name, &new.filter)?;
    let gets_unended = new.start.includes_unended(&new.target);
    let since = new.start.since();
    if since.is_none() && !gets_unended {
        return Ok((Vec::new(), None));
    }
    let queue = Queue::new(new.into_subscription(UNUSED_ID, cx.now.wall));

    let uids = cx.state.calendars.projection().events_after(after, BACKLOG_STEP);
    let deliveries = uids.iter().filter_map(|uid| {
        let current = Current::of(cx.state, uid, DeliveryState::Settled);
        let lacking =
            || reconcile::missed_since(outbox, &queue, &current, Extent::Events, cx.now.wall);
        let kind = outbox.select(&queue, &current, Some(since.or_else(lacking)?))?;
        let owed = Owed::new(0, kind, cx.now.wall);
        Some(delivery::build(&current, &queue.subscription, &owed, Some(kind)))
    });
    Ok((deliveries.collect(), uids.last().cloned()))
}
