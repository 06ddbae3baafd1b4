//! Records why a system may lack an event's current version, although no delivery of it is queued.
//!
//! For example, a payroll system subscribes only to `policy_start` and `policy_end`, and an update then moves a policy's first
//! day. The filter is its user's choice, so nothing is sent. The copy gets a [`Remark`] instead, which statuses show until the
//! next delivery of that policy. `status` announces remarks to other offices.
//!
//! ```text
//! Table::Meta   "progress/" subscription (8) "b" uid  ->  Remark
//! ```

use std::collections::BTreeMap;

use fasti_base::disk::{Disk, DiskError, Table, decoded, key_text, scan};
use fasti_policy::parts;
use serde::{Deserialize, Serialize};

use super::current::Current;
use super::desired::{Desired, desired};
use super::plan::Presence;
use super::row::{ConfirmedCopy, Row};
use super::{Outbox, StepContext, mailed_terms, progress, rows};
use crate::model::systems::{DeliveryState, Filter, Subscription, SubscriptionId, mailed};

const TAG: &str = "b";

/// Stored by position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Remark {
    /// The system keeps an earlier version of an ordinary event.
    OutdatedEvent,
    /// It keeps an earlier version of a policy, or of its meeting or a deadline.
    OutdatedPolicy,
    /// It confirmed a policy with a web page. That may have come from a login form or a proxy, and not from the receiver.
    WebPage,
}

impl Remark {
    pub(super) fn is_outdated(self) -> bool {
        self != Self::WebPage
    }
}

/// A subscription's remarks, by UID.
pub(super) fn load(
    disk: &dyn Disk,
    id: SubscriptionId,
) -> Result<BTreeMap<String, Remark>, DiskError> {
    let mut remarks = BTreeMap::new();
    scan(disk, Table::Meta, &progress::row(id, TAG), &[], |uid, row| {
        remarks.insert(key_text(uid), decoded(Table::Meta, row)?);
        Ok(true)
    })?;
    Ok(remarks)
}

/// Whether a system holds another version than it should. `None` if it never confirmed one.
pub(super) fn is_outdated(desired: &Desired<'_>, row: &Row) -> Option<bool> {
    let Desired { current, interest, .. } = desired;
    if desired.presence != Presence::Live {
        return Some(false);
    }
    let confirmed = row.confirmed.as_ref()?;

    let is_canceled = current.state_for(*interest) == DeliveryState::Cancelled;
    if is_canceled && row.confirmed_copy() == ConfirmedCopy::Canceled {
        return Some(false);
    }
    match (&row.holding, desired.digests()) {
        (Some(holding), Some(digests)) => return Some(holding.content != digests.content),
        (None, Some(digests)) if row.sent.revision == Some(digests.revision) => return Some(false),
        _ => {}
    }

    // An ordinary event has no digest, so any later entry counts.
    if let Some(((sent, _), last)) = row.sent.history.zip(desired.last_entry()) {
        return Some(sent != last);
    }
    // It is private, or was sent before the subscription had a filter.
    Some(current.author_time(*interest).is_some_and(|micros| micros / 1000 > confirmed.at))
}

impl Outbox {
    pub(super) fn set_remark(&mut self, id: SubscriptionId, uid: &str, remark: Option<Remark>) {
        let Some(queue) = self.queues.get_mut(&id) else { return };
        if queue.remarks.get(uid).copied() == remark {
            return;
        }

        let key = progress::row(id, &[TAG, uid].concat());
        if let Some(remark) = remark {
            queue.remarks.insert(uid.to_owned(), remark);
            self.pages.put_as(Table::Meta, &key, &remark);
        } else {
            queue.remarks.remove(uid);
            self.pages.remove(Table::Meta, &key);
        }
        self.status_changed = true;
    }

    /// Records whether a system's copy of an event is outdated.
    pub(super) fn set_outdated(
        &mut self,
        id: SubscriptionId,
        current: &Current<'_>,
        is_outdated: bool,
    ) {
        let uid = &current.uid;
        if is_outdated {
            let is_of_policy = current.has_versions() || parts::is_part(uid);
            let remark = if is_of_policy { Remark::OutdatedPolicy } else { Remark::OutdatedEvent };
            self.set_remark(id, uid, Some(remark));
        } else if self.queues[&id].has_outdated_copy(uid) {
            self.set_remark(id, uid, None);
        }
    }
}

/// Finds the copies that releases up to 0.7.0 left outdated, in one batch for each subscription. It sends nothing.
pub(super) fn find_outdated_by_older_releases(outbox: &mut Outbox, cx: StepContext<'_>) {
    for id in outbox.ids(|queue| queue.outdated_search_after.is_some()) {
        let queue = &outbox.queues[&id];
        let mut uids = match &queue.outdated_search_after {
            Some(after) if may_leave_out_changes(&queue.subscription) => {
                rows::sent_after(&outbox.pages, id, after)
            }
            _ => Vec::new(),
        };

        // A meeting or a deadline has its policy's entries, which do not show whether it has changed itself.
        for uid in uids.iter().filter(|uid| !parts::is_part(uid)) {
            let current = outbox.watch.current(cx.log, cx.calendars, uid);
            forget_untold_terms(outbox, id, &current);
            if was_left_outdated(outbox, id, &current, cx.now.wall) {
                outbox.set_outdated(id, &current, true);
            }
        }

        let next = uids.pop();
        progress::OUTDATED_SEARCH_AFTER.set(&mut outbox.pages, id, &next);
        if let Some(queue) = outbox.queues.get_mut(&id) {
            queue.outdated_search_after = next;
        }
    }
}

/// Corrects a mailing list's row if it has terms as confirmed that the list was never told. Its next delivery then mails them.
fn forget_untold_terms(outbox: &mut Outbox, id: SubscriptionId, current: &Current<'_>) {
    let subscription = &*outbox.queues[&id].subscription;
    let target = &subscription.target;
    if !target.is_mail() || target.mails_attendees() {
        return;
    }

    let mut row = Row::load(&outbox.pages, id, &current.uid);
    if row.confirmed_copy() == ConfirmedCopy::Live
        && let Some(holding) = &mut row.holding
        && mailed_terms::has_untold_change(current, subscription)
    {
        holding.forget_content();
        row.store(&mut outbox.pages, id, &current.uid);
    }
}

fn was_left_outdated(
    outbox: &Outbox,
    id: SubscriptionId,
    current: &Current<'_>,
    wall: i64,
) -> bool {
    let queue = &outbox.queues[&id];
    if queue.slots.contains_key(&current.uid) {
        return false;
    }
    let desired = desired(&queue.subscription, current);
    let row = Row::load(&outbox.pages, id, &current.uid);
    let is_outdated = is_outdated(&desired, &row);

    let target = &queue.subscription.target;
    if !target.is_mail() {
        return is_outdated == Some(true);
    }
    // Those releases took a policy without a last day for a past event, and did not even mail its start.
    let is_over = mailed::is_over(current.effective_terms().object(), wall / 1000);
    let is_live = current.state_for(desired.interest) != DeliveryState::Cancelled;
    let is_listed = current.is_policy() && !target.mails_attendees();
    is_listed && is_outdated.unwrap_or(is_live && !is_over)
}

fn may_leave_out_changes(subscription: &Subscription) -> bool {
    let Filter { types, offices, calendars, .. } = &subscription.filter;
    let has_filter = !types.is_empty() || !offices.is_empty() || !calendars.is_empty();
    has_filter || subscription.target.is_mail()
}
