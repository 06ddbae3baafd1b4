//! Records why a system may lack an event's current version, although no delivery of it is queued.
//!
//! For example, a payroll system subscribes only to `policy_start` and `policy_end`, and an update then moves a policy's first
//! day. The filter is its user's choice, so nothing is sent. The copy gets a [`Remark`] instead, which statuses show until the
//! next delivery of that policy. `status` announces remarks to other offices.
//!
//! The same holds for the copies that a synced calendar got before it became receive-only.
//!
//! ```text
//! Table::Meta   "progress/" subscription (8) "b" uid  ->  Remark
//! ```

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Disk, DiskError, Pages, Table, decoded, key_text, scan};
use fasti_base::ids::EntryHash;
use fasti_model::systems::{Agreed, DeliveryState, Subscription, SubscriptionId, mailed};
use fasti_policy::parts;
use fasti_replication::notice::systems::Filter;
use fasti_state::rules::history;
use serde::{Deserialize, Serialize};

use crate::current::Current;
use crate::desired::{Desired, desired};
use crate::plan::Presence;
use crate::row::{ConfirmedCopy, Holding, Row, key};
use crate::{Outbox, StepContext, mailed_terms, progress, rows};

const TAG: &str = "b";

/// Stored by position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) enum Remark {
    /// The system keeps an earlier version of an ordinary event.
    OutdatedEvent,
    /// It keeps an earlier version of a policy, or of its meeting or a deadline.
    OutdatedPolicy,
}

/// A [`Remark`] of any store format.
#[derive(Deserialize)]
enum StoredRemark {
    OutdatedEvent,
    OutdatedPolicy,
    /// Up to format 11, a web page confirmed a policy. It may have come from a login form, and not from the receiver.
    WebPage,
}

impl Remark {
    fn outdated(uid: &str, has_versions: bool) -> Self {
        let is_of_policy = has_versions || parts::is_part(uid);
        if is_of_policy { Self::OutdatedPolicy } else { Self::OutdatedEvent }
    }
}

/// A subscription's remarks, by UID.
pub(crate) fn load(
    disk: &dyn Disk,
    id: SubscriptionId,
) -> Result<BTreeMap<String, Remark>, DiskError> {
    let mut remarks = BTreeMap::new();
    scan(disk, Table::Meta, &progress::row(id, TAG), &[], |uid, row| {
        let remark = match decoded(Table::Meta, row)? {
            StoredRemark::OutdatedEvent => Remark::OutdatedEvent,
            StoredRemark::OutdatedPolicy | StoredRemark::WebPage => Remark::OutdatedPolicy,
        };
        remarks.insert(key_text(uid), remark);
        Ok(true)
    })?;
    Ok(remarks)
}

/// Whether a system holds another version than it should. `None` if it is sent events, and never confirmed this one.
pub(crate) fn is_outdated(
    pages: &Pages,
    id: SubscriptionId,
    desired: &Desired<'_>,
    row: &Row,
) -> Option<bool> {
    let Desired { current, interest, .. } = desired;
    let is_former_recipient = desired.is_left_out_by_direction() && row.confirmed.is_some();
    if desired.presence != Presence::Live && !is_former_recipient {
        return Some(false);
    }
    let confirmed = row.confirmed.as_ref()?;

    let is_canceled = current.state_for(*interest) == DeliveryState::Cancelled;
    let needs_no_copy = is_canceled || desired.is_outside_calendars();
    if needs_no_copy && row.confirmed_copy() == ConfirmedCopy::Canceled {
        return Some(false);
    }
    match (&row.holding, desired.digests()) {
        (Some(holding), Some(digests)) => return Some(holding.content != digests.content),
        (None, Some(digests)) if row.sent.revision == Some(digests.revision) => return Some(false),
        _ => {}
    }

    // The change may have come from that calendar.
    if is_former_recipient && !parts::is_part(&current.uid) {
        let heads = history::heads(current.state, &current.uid);
        return Some(was_synced_at_other_heads(pages, id, &current.uid, &heads));
    }

    // An ordinary event has no digest, so any later entry counts.
    if let Some(((sent, _), last)) = row.sent.history.zip(desired.last_entry()) {
        return Some(sent != last);
    }
    // It is private, or was sent before the subscription had a filter.
    Some(current.author_time(*interest).is_some_and(|micros| micros / 1000 > confirmed.at))
}

/// The remark on a system's copy after its connector skipped a delivery with these `heads`.
pub(crate) fn after_skip(
    outbox: &Outbox,
    id: SubscriptionId,
    uid: &str,
    state: DeliveryState,
    holding: Option<&Holding>,
    heads: &[EntryHash],
) -> Option<Remark> {
    let row = Row::load(&outbox.pages, id, uid);
    let is_receive_only = outbox.queues[&id].subscription.target.is_receive_only_calendar();
    let skips_cancellation = state == DeliveryState::Cancelled;
    let has_canceled_copy = row.confirmed_copy() == ConfirmedCopy::Canceled;
    let has_other_terms =
        row.holding.as_ref().zip(holding).map(|(held, skipped)| held.content != skipped.content);

    let is_outdated = if is_receive_only {
        let needs_version = row.confirmed.is_some() && !(skips_cancellation && has_canceled_copy);
        let has_other_heads = || was_synced_at_other_heads(&outbox.pages, id, uid, heads);
        needs_version && has_other_terms.unwrap_or_else(has_other_heads)
    } else {
        // Any other connector skips a cancellation only if it finds nothing to cancel.
        !skips_cancellation && !has_canceled_copy && has_other_terms == Some(true)
    };
    is_outdated.then(|| Remark::outdated(uid, holding.is_some()))
}

/// Whether a calendar's copy was last written or read as another version than the one with these `heads`.
pub(crate) fn was_synced_at_other_heads(
    pages: &Pages,
    id: SubscriptionId,
    uid: &str,
    heads: &[EntryHash],
) -> bool {
    let Some(agreed) = pages.read_as::<Agreed>(Table::Agreed, &key(id, uid)) else { return false };
    agreed.heads.iter().collect::<BTreeSet<_>>() != heads.iter().collect::<BTreeSet<_>>()
}

impl Outbox {
    /// Records that an import found an ordinary event's current version in a calendar.
    pub fn found_current(&mut self, id: SubscriptionId, uid: &str) {
        let remark = self.queues.get(&id).and_then(|queue| queue.remarks.get(uid));
        if remark == Some(&Remark::OutdatedEvent) {
            self.set_remark(id, uid, None);
        }
    }

    pub(crate) fn set_remark(&mut self, id: SubscriptionId, uid: &str, remark: Option<Remark>) {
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
    pub(crate) fn set_outdated(
        &mut self,
        id: SubscriptionId,
        current: &Current<'_>,
        is_outdated: bool,
    ) {
        let uid = &current.uid;
        if is_outdated {
            self.set_remark(id, uid, Some(Remark::outdated(uid, current.has_versions())));
        } else if self.queues[&id].has_outdated_copy(uid) {
            self.set_remark(id, uid, None);
        }
    }
}

/// Finds the copies that releases up to 0.7.0 left outdated, in one batch for each subscription. It sends nothing.
pub(crate) fn find_outdated_by_older_releases(outbox: &mut Outbox, cx: StepContext<'_>) {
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
            let current = outbox.watch.current(cx.state, uid);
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
    let is_outdated = is_outdated(&outbox.pages, id, &desired, &row);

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
