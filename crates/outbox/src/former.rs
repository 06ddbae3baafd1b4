//! The policies that a removed subscription left in its system, in case it is added again under the same name.
//!
//! For example, a policy is erased in between. The log then no longer has its UID, but the system needs the cancellation.
//!
//! ```text
//! Table::Meta   "progress/" REMOVED (8) name 0 uid  ->  true
//! ```

use fasti_base::disk::{Pages, Table, key_text};
use fasti_model::systems::{Subscription, SubscriptionId};
use fasti_policy::{self as policy, parts};

use crate::queue::Queue;
use crate::row::{ConfirmedCopy, Row, key};
use crate::{progress, rows};

/// Real IDs have 48 bits. As progress rows, these UIDs stay out of backups.
const REMOVED: SubscriptionId = SubscriptionId(1 << 48);

/// Records the policies, meetings and deadlines that may be live in a webhook's or broker's system.
pub(crate) fn remember(pages: &mut Pages, queue: &Queue) {
    let subscription = &queue.subscription;
    if subscription.target.is_calendar() {
        return;
    }

    let uids = pages.collect(Table::Confirmed, &key(subscription.id, ""), |uid, _| {
        Some(key_text(uid)).filter(|uid| policy::candidate_id(uid).is_some() || parts::is_part(uid))
    });
    for uid in uids {
        let is_canceled =
            Row::load(pages, subscription.id, &uid).confirmed_copy() == ConfirmedCopy::Canceled;
        if is_canceled && !queue.slots.contains_key(&uid) {
            pages.remove(Table::Meta, &row(subscription, &uid));
        } else {
            pages.put_as(Table::Meta, &row(subscription, &uid), &true);
        }
    }
}

/// Whether a removed subscription with this one's name left an event that this one can cancel.
pub(crate) fn may_hold(pages: &Pages, subscription: &Subscription, uid: &str) -> bool {
    let is_unwanted_part = parts::is_part(uid) && !subscription.filter.accepts("event_cancel");
    if is_unwanted_part || subscription.target.is_calendar() {
        return false;
    }
    pages.read(Table::Meta, &row(subscription, uid)).is_some()
}

/// The next UIDs that a removed subscription with this one's name left.
pub(crate) fn uids_after(pages: &Pages, subscription: &Subscription, after: &str) -> Vec<String> {
    rows::uids_after(pages, Table::Meta, &row(subscription, ""), after)
}

fn row(subscription: &Subscription, uid: &str) -> Vec<u8> {
    progress::row(REMOVED, &format!("{}\0{uid}", subscription.name))
}
