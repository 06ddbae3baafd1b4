//! Checks, once and in batches, the delivery state that older releases stored.
//!
//! - Up to store format 8, a revision covered less of a delivery. Only its digest changes, so nothing is sent again.
//! - Releases up to 0.3.0 left erased events' text in receipts.
//! - Releases 0.1 and 0.2 did not record which content a system accepted, and 0.1 wrote no receipts. A system gets a
//!   policy again only if those releases left it with the wrong status or text.
//!
//! A [`Row`] is the stored record of one external system's copy of an event. Its *revision* is a digest of the last state that was
//! queued, and its *holding* is the version that the system confirmed. A connector's *receipt* is its own record of that copy.

use fasti_base::disk::Table;
use fasti_base::time::Now;
use fasti_policy::text;
use fasti_replication::log::graph::Index;

use super::desired::desired;
use super::progress::UPGRADED;
use super::row::{Row, split};
use super::{Current, DeliveryState, Outbox, StepContext, Subscription, SubscriptionId, revision};
use crate::model::systems::subscription::Matches as _;
use crate::state::rules::policies;

/// In [`Table::Meta`]: the last UID that was reviewed, or `None` after all.
const CURSOR: &[u8] = b"policies-reviewed-9";

/// The rows in which 0.2 tracked confirmations. They include skipped deliveries.
const OLD_ROWS: &[u8] = b"receipts/confirmed/";

/// In [`Table::Meta`]: the receipts that older releases left have been checked.
const SCANNED: &[u8] = b"erased-receipts-scanned";

const POLICIES_PER_STEP: usize = 32;

/// How far an author's clock may be ahead of this node's, in milliseconds.
const CLOCK_SKEW_MAX: i64 = 60_000;

impl Outbox {
    /// Resumes the review of older releases' state, or begins it.
    pub(super) fn begin_review(&mut self) {
        self.review_after = match self.pages.read_as(Table::Meta, CURSOR) {
            Some(stored) => stored,
            // The first start of this release: an older one has served all existing subscriptions.
            None => {
                for id in self.queues.keys() {
                    UPGRADED.begin(&mut self.pages, *id, &self.entries);
                }
                Some(String::new())
            }
        };

        // Erasure checks these in the first step.
        if self.pages.read(Table::Meta, SCANNED).is_none() {
            self.pages.put_as(Table::Meta, SCANNED, &true);
            self.exchanged.extend(self.pages.collect(Table::Agreed, &[], |key, _| split(key)));
        }
    }

    /// Reviews the next policies. Returns their last edits and their approvals, which may lack this office's signed receipt.
    pub(crate) fn review(&mut self, cx: StepContext<'_>) -> Vec<(Index, String)> {
        let StepContext { log, calendars, now, .. } = cx;
        let Some(after) = &self.review_after else {
            self.check_earlier_holdings(cx);
            return Vec::new();
        };
        let uids = policies::uids_after(log, calendars, after, POLICIES_PER_STEP);
        let may_have_more = uids.len() == POLICIES_PER_STEP;
        self.review_after = if may_have_more { uids.last().cloned() } else { None };
        self.pages.put_as(Table::Meta, CURSOR, &self.review_after);
        if self.review_after.is_none() {
            self.pages.remove_all(Table::Meta, OLD_ROWS);
            self.check_earlier_holdings(cx);
        }

        let mut versions = Vec::new();
        for uid in uids {
            let current = self.current(log, calendars, &uid);
            for id in self.ids(|_| true) {
                self.review_delivery(id, &current, now);
            }

            let mut entries = calendars.documents().latest(log.graph(), &uid);
            let statements = calendars.approvals().policy(&uid);
            entries.extend(statements.into_iter().flat_map(|all| all.approvals()));
            versions.extend(entries.into_iter().map(|at| (at, uid.clone())));
        }
        versions
    }

    /// Updates the row about one system's copy of a policy, or sends the policy again.
    fn review_delivery(&mut self, id: SubscriptionId, current: &Current<'_>, now: Now) {
        let subscription = &*self.queues[&id].subscription;
        let mut row = Row::load(&self.pages, id, &current.uid);
        let old_revision = revision::in_format_8(current, subscription.into());
        if row.sent.revision == Some(old_revision) {
            row.sent.revision = desired(subscription, current).revision();
            row.store(&mut self.pages, id, &current.uid);
        }

        // Only releases 0.1 and 0.2 left a confirmation without its content.
        if row.holding.is_none() {
            self.review_confirmation(id, current, row, now);
        }
    }

    /// Infers which content a system accepted from release 0.1 or 0.2, or sends the policy again if that content is wrong.
    fn review_confirmation(
        &mut self,
        id: SubscriptionId,
        current: &Current<'_>,
        mut row: Row,
        now: Now,
    ) {
        let Some(last) = row.confirmed.clone() else { return };
        let queue = &self.queues[&id];
        let subscription = &*queue.subscription;
        let interest = subscription.into();
        let uid = &current.uid;

        // A queued delivery records its own content. Mail and import-only targets were recorded as confirmed even if
        // nothing was sent.
        let target = &subscription.target;
        if queue.slots.contains_key(uid) || target.is_mail() || target.is_import_only() {
            return;
        }

        if is_wrong_copy(subscription, current, last.state) {
            if self.select(queue, current, None).is_some() {
                self.force_delivery(id, current, i64::MAX, now);
            }
            return;
        }

        // The system is taken to have the current version if that was written before the confirmation.
        let entries = revision::entries(current, interest);
        let written = entries.into_iter().map(|at| current.log.graph().node(at).time).min();
        let predates_confirmation =
            written.is_none_or(|time| time <= last.at.saturating_add(CLOCK_SKEW_MAX));
        if subscription.filter.matches(&current.facts(interest))
            && predates_confirmation
            && let Some(holding) = revision::holding(current, interest, &last.kind)
        {
            row.sent.revision = desired(subscription, current).revision();
            row.hold(holding);
            row.store(&mut self.pages, id, uid);
            self.confirmations_to_check.insert(uid.clone());
        }
    }
}

/// Whether an older release left a system with the wrong status or text. `confirmed` is the state that it last accepted.
fn is_wrong_copy(
    subscription: &Subscription,
    current: &Current<'_>,
    confirmed: DeliveryState,
) -> bool {
    let interest = subscription.into();
    let terms = current.terms_for(interest).object();
    let is_canceled = current.state_for(interest) == DeliveryState::Cancelled;
    if is_canceled != (confirmed == DeliveryState::Cancelled) {
        return true;
    }
    !subscription.target.is_calendar() && text::is_copy_outdated(terms)
}
