//! Makes a system's copy of the schedule equal to the node's, without an operator.
//!
//! Changes keep a copy equal, but none announces a new system, URL, filter or version, a restore or an upgrade. Each of those
//! starts a *reconciliation*: the subscription's [`backlog`](crate::backlog) visits every event, corrects the copies that differ,
//! and adds the events that the system lacks and that have not ended.
//!
//! ```text
//! Table::Meta   "unended/" subscription (8)  ->  whether it gets the unended events that predate it
//! ```
//!
//! That row is in backups. Up to store format 11 there was none, which tells `upgrade` that a subscription is older.

use fasti_base::disk::{Pages, Table};
use fasti_model::systems::{Backlog, DeliveryState, SubscriptionId, mailed};
use fasti_state::rules::history;

use crate::current::Current;
use crate::desired::{Desired, desired};
use crate::origin::{self, CopyOrigin};
use crate::plan::{Presence, plan};
use crate::progress::{self, Extent};
use crate::queue::Queue;
use crate::row::{ConfirmedCopy, NotBinding, Row, key};
use crate::{BEGINNING, Outbox, StepContext, former, missing, remarks, restored, revision};

const ROWS: &[u8] = b"unended/";

/// Whether a subscription gets the unended events that predate it. `None` if an older release stored it.
pub(crate) fn gets_unended(pages: &Pages, id: SubscriptionId) -> Option<bool> {
    pages.read_as(Table::Meta, &row(id))
}

pub(crate) fn delete(pages: &mut Pages, id: SubscriptionId) {
    pages.remove(Table::Meta, &row(id));
}

fn row(id: SubscriptionId) -> Vec<u8> {
    [ROWS, &key(id, "")].concat()
}

impl Outbox {
    pub(crate) fn set_gets_unended(&mut self, id: SubscriptionId, gets_unended: bool) {
        let Some(queue) = self.queues.get_mut(&id) else { return };
        queue.gets_unended = gets_unended;
        self.pages.put_as(Table::Meta, &row(id), &gets_unended);
    }

    /// Starts a reconciliation, or starts an unfinished one again.
    pub(crate) fn begin_reconciliation(&mut self, id: SubscriptionId, extent: Extent) {
        let unfinished = progress::RECONCILING.get(&self.pages, id).unwrap_or(extent);
        progress::RECONCILING.set(&mut self.pages, id, &extent.max(unfinished));

        let since = match &self.queues[&id].subscription.backlog {
            Some(backlog) => backlog.since,
            None => {
                // This backlog resends nothing, whichever replay came before it.
                progress::REPLAYED.remove(&mut self.pages, id);
                i64::MAX
            }
        };
        let backlog = Backlog { after: String::new(), since };
        self.change(id, |subscription| subscription.backlog = Some(backlog));
    }
}

/// Reconciles one event. Returns the time from which the system must be sent its changes, or `None` if it needs no delivery.
pub(crate) fn visit(
    outbox: &mut Outbox,
    cx: StepContext<'_>,
    id: SubscriptionId,
    current: &Current<'_>,
    extent: Extent,
) -> Option<i64> {
    let queue = &outbox.queues[&id];
    let missed_since = missed_since(outbox, queue, current, extent, cx.now.wall);
    if missed_since.is_none() && !queue.slots.contains_key(&current.uid) {
        keep_equal_copy(outbox, id, current);
    }
    missed_since
}

/// The time from which a system lacks an event's changes. `None` if it lacks none that its filter selects.
pub(crate) fn missed_since(
    outbox: &Outbox,
    queue: &Queue,
    current: &Current<'_>,
    extent: Extent,
    wall: i64,
) -> Option<i64> {
    let desired = desired(&queue.subscription, current);
    let input = outbox.input(queue, &desired);
    let planned = plan(&input);
    let row = &input.known.row;
    let is_queued = queue.slots.contains_key(&current.uid);

    // The plan knows whether the system may hold an event that it must drop.
    if planned.is_recall || desired.presence != Presence::Live {
        let has_dropped = row.confirmed_copy() == ConfirmedCopy::Canceled;
        let must_drop = planned.kind.is_some() && !has_dropped && !is_queued;
        return must_drop.then_some(i64::MAX);
    }

    let is_needed = match copy_state(outbox, queue, &desired, row) {
        // An attempt carries the newest state.
        CopyState::Absent | CopyState::Different if is_queued => false,
        CopyState::Equal => false,
        // The system has the policy's start, so the newest change suffices.
        CopyState::Different if planned.kind.is_some() => return Some(i64::MAX),
        CopyState::Different | CopyState::Unreliable => true,
        CopyState::Unknown => is_in_extent(&desired, extent, wall),
        // Without a record, it may still hold a copy from before the event ended.
        CopyState::Absent => {
            is_in_extent(&desired, extent, wall)
                || former::may_hold(&outbox.pages, &queue.subscription, &current.uid)
                || restored::was_confirmed(&outbox.pages, &queue.subscription, current)
        }
    };
    let is_selected = is_needed && outbox.select(queue, current, Some(BEGINNING)).is_some();
    is_selected.then_some(BEGINNING)
}

/// How a system's copy of an event compares with the version that it should hold.
#[derive(PartialEq)]
enum CopyState {
    /// It has never confirmed the event.
    Absent,
    /// The confirmation came from an earlier recipient or, for an ordinary event, under earlier settings.
    Unknown,
    /// It has a remark, so even the policy's start may be missing.
    Unreliable,
    Different,
    Equal,
}

fn copy_state(outbox: &Outbox, queue: &Queue, desired: &Desired<'_>, row: &Row) -> CopyState {
    let Desired { current, interest, .. } = desired;
    if is_unchanged_original(&outbox.pages, queue.subscription.id, current) {
        return CopyState::Equal;
    }
    if row.confirmed.is_none() {
        return CopyState::Absent;
    }
    if queue.has_outdated_copy(&current.uid) {
        return CopyState::Unreliable;
    }

    if !current.has_versions() {
        let may_lack = missing::may_lack(&outbox.pages, queue.subscription.id, &current.uid);
        return if may_lack { CopyState::Unknown } else { CopyState::Equal };
    }
    let Some(holding) = row.holding.as_ref().filter(|holding| holding.has_content()) else {
        return CopyState::Unknown;
    };

    let is_canceled = current.state_for(*interest) == DeliveryState::Cancelled;
    let has_same_terms = holding.content == revision::content(current, *interest);
    let has_same_status = holding.ruling.status == current.standing(*interest);
    // Release 0.8 delivered a cleared last day as an empty string. Only the revision tells such a copy from one with null.
    let has_blank_end = fasti_policy::has_blank_end(current.terms_for(*interest).object())
        && !interest.is_calendar
        && row.sent.revision != desired.revision();
    let is_equal = match row.confirmed_copy() {
        ConfirmedCopy::Canceled => is_canceled,
        _ => has_same_terms && has_same_status && !has_blank_end,
    };
    if is_equal { CopyState::Equal } else { CopyState::Different }
}

/// Whether an event came from this synced calendar, and has not changed since. If that calendar moves to another server, its
/// user moves the original, and a delivery would add a copy.
fn is_unchanged_original(pages: &Pages, id: SubscriptionId, current: &Current<'_>) -> bool {
    if origin::of(pages, id, &current.uid) != Some(CopyOrigin::Original) {
        return false;
    }
    let heads = history::heads(current.state, &current.uid);
    !remarks::was_synced_at_other_heads(pages, id, &current.uid, &heads)
}

/// Whether a reconciliation adds an event that the system may lack.
fn is_in_extent(desired: &Desired<'_>, extent: Extent, wall: i64) -> bool {
    let current = desired.current;
    let is_unended = || !has_ended(desired, wall);
    match extent {
        Extent::Corrections => false,
        Extent::Policies => current.record.is_some() && is_unended(),
        Extent::Events => is_unended(),
        Extent::Restored => is_unended() || current.may_have_changed_without_entry(),
    }
}

/// Whether an event is over or canceled at this office. A stay interrupts a policy, and does not end it.
fn has_ended(Desired { current, interest, .. }: &Desired<'_>, wall: i64) -> bool {
    let is_suspended = current.standing(*interest) == Some(NotBinding::Suspended);
    let is_canceled = current.state_for(*interest) == DeliveryState::Cancelled && !is_suspended;
    is_canceled || mailed::is_over(current.terms_for(*interest).object(), wall / 1000)
}

/// Records that a policy's copy needs no correction, although it was sent under other settings.
///
/// For example, a working copy and an effective version have the same terms, but only the first tells of a rejection. Without
/// this, the office would wait for a delivery that never comes before it signs for the policy's present period.
fn keep_equal_copy(outbox: &mut Outbox, id: SubscriptionId, current: &Current<'_>) {
    let queue = &outbox.queues[&id];
    let desired = desired(&queue.subscription, current);
    if desired.presence != Presence::Live || desired.is_outside_calendars() {
        return;
    }

    let Some(digests) = desired.digests() else { return };
    let ruling = revision::ruling(current, desired.interest);
    Row::update(&mut outbox.pages, id, &current.uid, |row| {
        let has_dropped = row.confirmed_copy() == ConfirmedCopy::Canceled;
        let Some(holding) = row.holding.as_mut().filter(|holding| holding.has_content()) else {
            return;
        };

        // The terms of a policy that the system has dropped do not matter.
        let is_rightly_dropped = has_dropped && ruling.status == Some(NotBinding::Cancelled);
        let has_terms = is_rightly_dropped || holding.content == digests.content;
        if has_terms && holding.ruling.status == ruling.status {
            holding.content = digests.content;
            holding.ruling = ruling;
            row.sent.revision = Some(digests.revision);
        }
    });
}
