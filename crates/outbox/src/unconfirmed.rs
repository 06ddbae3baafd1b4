//! Lists and counts, for operators, the deliveries that external systems have not confirmed.
//!
//! A subscription's [`Queue`] has one [`QueuedDelivery`] for each such event, with its stored delivery ([`Owed`]). Such a delivery
//! is *dead* once it has failed for five days. Until then, it is *behind* if the receiver reported that it holds an older version.
//! So is a copy that a filter has left outdated, although it has no queued delivery.

use std::ops::Bound;
use std::sync::Arc;

use fasti_base::error::CommandError;
use fasti_model::lists::Page;
use fasti_model::systems::{Delivery, Owed, Subscription, SubscriptionId};
use fasti_model::{Deliveries, DeliveriesQuery, DeliveryStatus, DeliveryView};
use fasti_query::viewer::Context;
use fasti_state::State;

use crate::{Outbox, Queue, QueuedDelivery, Row};

/// The maximum number of deliveries on one page.
const PAGE_MAX: usize = 1000;
const LEFT_OUT: &str = "this subscription left out a later change; replay the event to send it";
const RECEIVE_ONLY: &str = "this calendar is receive-only; to send the later change, edit its direction and replay the event";

/// A page of the unconfirmed deliveries, ordered by subscription and event.
pub fn deliveries(
    outbox: &Outbox,
    cx: Context<'_>,
    query: &DeliveriesQuery,
) -> Result<Page<DeliveryView, (SubscriptionId, String)>, CommandError> {
    let only = query.system.as_ref().map(|system| outbox.find(system)).transpose()?;
    let limit = query.limit.clamp(1, PAGE_MAX);
    let is_listable = cx.listable();

    let mut page = Vec::new();
    for (id, queue) in &outbox.queues {
        if only.is_some_and(|only| only != *id) {
            continue;
        }
        let after = match &query.after {
            Some((subscription, _)) if id < subscription => continue,
            Some((subscription, uid)) if id == subscription => Bound::Excluded(uid.as_str()),
            _ => Bound::Unbounded,
        };
        let range = match query.uid.as_deref() {
            None => (after, Bound::Unbounded),
            Some(uid) if matches!(after, Bound::Excluded(last) if uid <= last) => continue,
            Some(uid) => (Bound::Included(uid), Bound::Included(uid)),
        };
        let queued = queue.slots.range::<str, _>(range);
        let queued = queued.map(|(uid, slot)| delivery_view(outbox, queue, uid, slot));
        let outdated = queue.remarks.range::<str, _>(range);
        let outdated = outdated.map(|(uid, _)| outdated_view(outbox, queue, uid));

        // One item beyond the limit shows that there is a next page.
        let is_shown = |view: &DeliveryView| has_status(view, query) && is_listable(&view.uid);
        let mut views: Vec<DeliveryView> = queued.filter(is_shown).take(limit + 1).collect();
        if matches!(query.status, None | Some(DeliveryStatus::Behind)) {
            views.extend(outdated.filter(is_shown).take(limit + 1));
            views.sort_by(|a, b| a.uid.cmp(&b.uid));
        }

        page.extend(views);
        if page.len() > limit {
            page.truncate(limit + 1);
            break;
        }
    }
    Ok(Page::cut(page, limit, |last| (last.subscription, last.uid.clone())))
}

/// The content that an attempt of a queued delivery would have now.
pub fn as_tried(
    outbox: &Outbox,
    state: State<'_>,
    system: &str,
    uid: &str,
) -> Result<(Arc<Subscription>, Delivery), CommandError> {
    let queue = &outbox.queues[&outbox.find(system)?];
    let not_owed = || CommandError::NotOwed { system: system.to_owned(), uid: uid.to_owned() };
    let owed = &queue.slots.get(uid).ok_or_else(not_owed)?.owed;

    let mut current = outbox.watch.current(state, uid);
    let mut delivery = outbox.prepare(queue, &mut current, owed).delivery;
    crate::bases::issue(&current, &queue.subscription, &mut delivery);
    Ok((Arc::clone(&queue.subscription), delivery))
}

/// The numbers of pending and of dead deliveries.
pub fn count(outbox: &Outbox) -> Deliveries {
    let mut count = Deliveries::default();
    for queue in outbox.queues.values() {
        count.dead += queue.dead;
        count.pending += queue.slots.len() as u64 - queue.dead;
    }
    count
}

/// Describes the last version that a system confirmed of an event whose later change it was not sent.
fn outdated_view(outbox: &Outbox, queue: &Queue, uid: &str) -> DeliveryView {
    let id = queue.subscription.id;
    let last = Row::load(&outbox.pages, id, uid).confirmed;
    let is_receive_only = queue.subscription.target.is_receive_only_calendar();
    let problem = if is_receive_only { RECEIVE_ONLY } else { LEFT_OUT };
    DeliveryView {
        subscription: id,
        system: queue.subscription.name.clone(),
        uid: uid.to_owned(),
        version: last.as_ref().map_or(0, |last| last.version),
        kind: last.as_ref().map(|last| last.kind.clone()).unwrap_or_default(),
        status: DeliveryStatus::Behind,
        state: outbox.watch.finality(uid),
        attempts: 0,
        since: None,
        next: None,
        confirmed_at: last.map(|last| last.at),
        applied: None,
        problem: Some(problem.to_owned()),
    }
}

fn delivery_view(outbox: &Outbox, queue: &Queue, uid: &str, slot: &QueuedDelivery) -> DeliveryView {
    let Owed { version, kind, since, attempts, next, problem, dead, .. } = &slot.owed;
    let is_dead = dead.is_some();
    DeliveryView {
        subscription: queue.subscription.id,
        system: queue.subscription.name.clone(),
        uid: uid.to_owned(),
        version: *version,
        kind: kind.clone(),
        status: match slot.owed.behind {
            _ if is_dead => DeliveryStatus::Dead,
            Some(_) => DeliveryStatus::Behind,
            None => DeliveryStatus::Pending,
        },
        state: outbox.watch.finality(uid),
        attempts: *attempts,
        since: Some(*since),
        next: Some(*next),
        confirmed_at: None,
        applied: slot.owed.behind.map(|version| version.to_string()),
        problem: (!problem.is_empty()).then(|| problem.clone()),
    }
}

/// Whether a delivery has the query's status. `Pending` includes `Behind`.
fn has_status(view: &DeliveryView, query: &DeliveriesQuery) -> bool {
    match (query.status, view.status) {
        (None, _) | (Some(DeliveryStatus::Pending), DeliveryStatus::Behind) => true,
        (Some(wanted), status) => wanted == status,
    }
}
