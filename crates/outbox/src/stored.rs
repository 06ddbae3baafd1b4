//! Checks, once and in batches, the delivery state that older releases stored.
//!
//! - Up to store format 11, webhooks and brokers got unadopted terms and no existing policies. They are reconciled once.
//! - Up to store format 8, a revision covered less of a delivery. Only its digest changes, so nothing is sent again.
//! - Releases up to 0.3.0 left erased events' text in connectors' records of their copies.
//! - Releases 0.1 and 0.2 did not record which content a system accepted, and 0.1 wrote no receipts. A system gets a
//!   policy again only if those releases left it with the wrong status or text.
//!
//! A [`Row`] is the stored record of one external system's copy of an event. Its `revision` is a digest of the last state that was
//! queued, and its *holding* is the version that the system confirmed.

use fasti_base::disk::Table;
use fasti_base::time::Now;
use fasti_model::systems::subscription::Matches as _;
use fasti_model::systems::{DeliveryState, Pause, Start, Subscription, SubscriptionId};
use fasti_policy::text;
use fasti_replication::log::graph::Index;
use fasti_state::rules::policies;

use crate::current::Current;
use crate::desired::desired;
use crate::interest::Interest;
use crate::progress::{Extent, UPGRADED};
use crate::row::{Row, split};
use crate::{Outbox, StepContext, reconcile, revision};

/// In [`Table::Meta`]: the last UID that was reviewed, or `None` after all.
const CURSOR: &[u8] = b"policies-reviewed-9";

/// The same for [`check_earlier_holdings`].
const HOLDINGS_CURSOR: &[u8] = b"periods-checked";

/// The rows in which 0.2 tracked confirmations. They include skipped deliveries.
const OLD_ROWS: &[u8] = b"receipts/confirmed/";

/// In [`Table::Meta`]: the receipts that older releases left have been checked.
const SCANNED: &[u8] = b"erased-receipts-scanned";

const POLICIES_PER_STEP: usize = 32;

/// How far an author's clock may be ahead of this node's, in milliseconds.
const CLOCK_SKEW_MAX: i64 = 60_000;

/// How far the two passes over the policies have come. Each cursor is the last UID so far, or `None` once its pass is done.
#[derive(Clone, Default)]
pub(crate) struct Upgrade {
    /// The cursor of [`review`].
    review_after: Option<String>,
    /// The cursor of [`check_earlier_holdings`], which follows that review.
    holdings_after: Option<String>,
}

impl Upgrade {
    /// Whether rows may still have an older release's digests.
    pub(crate) fn is_reviewing(&self) -> bool {
        self.review_after.is_some()
    }

    pub(crate) fn is_done(&self) -> bool {
        self.review_after.is_none() && self.holdings_after.is_none()
    }
}

/// Resumes the review of older releases' state, or begins it.
pub(crate) fn resume(outbox: &mut Outbox, now: Now) {
    for id in
        outbox.ids(|queue| reconcile::gets_unended(&outbox.pages, queue.subscription.id).is_none())
    {
        adopt_defaults(outbox, id, now);
    }

    outbox.upgrade.review_after = match outbox.pages.read_as(Table::Meta, CURSOR) {
        Some(stored) => stored,
        // The first start of this release: an older one has served all existing subscriptions.
        None => {
            for id in outbox.queues.keys() {
                UPGRADED.begin(&mut outbox.pages, *id, &outbox.entries);
            }
            Some(String::new())
        }
    };

    // Erasure checks these in the first step.
    if outbox.pages.read(Table::Meta, SCANNED).is_none() {
        outbox.pages.put_as(Table::Meta, SCANNED, &true);
        outbox.exchanged.extend(outbox.pages.collect(Table::Agreed, &[], |key, _| split(key)));
    }

    let stored = outbox.pages.read_as(Table::Meta, HOLDINGS_CURSOR);
    outbox.upgrade.holdings_after = stored.unwrap_or_else(|| Some(String::new()));
}

/// Makes a subscription of store format 11 or earlier follow the adopted schedule.
fn adopt_defaults(outbox: &mut Outbox, id: SubscriptionId, now: Now) {
    let Subscription { target, pause, .. } = &*outbox.queues[&id].subscription;
    let is_program = !target.is_calendar() && Start::Unended.includes_unended(target);
    let needs_kind = target.is_unchecked() && pause.is_none();

    outbox.set_gets_unended(id, is_program);
    if is_program {
        outbox.renew_all(id, now);
        outbox.begin_reconciliation(id, Extent::Policies);
    }
    if needs_kind {
        outbox.change(id, |subscription| subscription.pause = Some(Pause::UnknownKind));
    }
}

/// Reviews the next policies. Returns their last edits and their approvals, which may lack this office's signed receipt.
pub fn review(outbox: &mut Outbox, cx: StepContext<'_>) -> Vec<(Index, String)> {
    let StepContext { state, now, .. } = cx;
    let Some(after) = &outbox.upgrade.review_after else {
        check_earlier_holdings(outbox, cx);
        return Vec::new();
    };
    let uids = policies::uids_after(state, after, POLICIES_PER_STEP);
    let may_have_more = uids.len() == POLICIES_PER_STEP;
    outbox.upgrade.review_after = if may_have_more { uids.last().cloned() } else { None };
    outbox.pages.put_as(Table::Meta, CURSOR, &outbox.upgrade.review_after);
    if outbox.upgrade.review_after.is_none() {
        outbox.pages.remove_all(Table::Meta, OLD_ROWS);
        check_earlier_holdings(outbox, cx);
    }

    let mut versions = Vec::new();
    for uid in uids {
        let current = outbox.watch.current(state, &uid);
        for id in outbox.ids(|_| true) {
            review_delivery(outbox, id, &current, now);
        }

        let mut entries = state.calendars.documents().latest(state.log.graph(), &uid);
        let statements = state.calendars.approvals().policy(&uid);
        entries.extend(statements.into_iter().flat_map(|all| all.approvals()));
        versions.extend(entries.into_iter().map(|at| (at, uid.clone())));
    }
    versions
}

/// Updates the row about one system's copy of a policy, or sends the policy again.
fn review_delivery(outbox: &mut Outbox, id: SubscriptionId, current: &Current<'_>, now: Now) {
    let subscription = &*outbox.queues[&id].subscription;
    let mut row = Row::load(&outbox.pages, id, &current.uid);
    let old_revision = revision::in_format_8(current, subscription.into());
    if row.sent.revision == Some(old_revision) {
        row.sent.revision = desired(subscription, current).revision();
        row.store(&mut outbox.pages, id, &current.uid);
    }

    // Only releases 0.1 and 0.2 left a confirmation without its content.
    if row.holding.is_none() {
        review_confirmation(outbox, id, current, row, now);
    }
}

/// Infers which content a system accepted from release 0.1 or 0.2, or sends the policy again if that content is wrong.
fn review_confirmation(
    outbox: &mut Outbox,
    id: SubscriptionId,
    current: &Current<'_>,
    mut row: Row,
    now: Now,
) {
    let Some(last) = row.confirmed.clone() else { return };
    let queue = &outbox.queues[&id];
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
        if outbox.select(queue, current, None).is_some() {
            outbox.force_delivery(id, current, i64::MAX, now);
        }
        return;
    }

    // The system is taken to have the current version if that was written before the confirmation.
    let entries = revision::entries(current, interest);
    let written = entries.into_iter().map(|at| current.state.log.graph().node(at).time).min();
    let predates_confirmation =
        written.is_none_or(|time| time <= last.at.saturating_add(CLOCK_SKEW_MAX));
    let as_sent = Interest { shows_effective: target.showed_effective_in_format_11(), ..interest };
    let had_same_terms =
        revision::content(current, as_sent) == revision::content(current, interest);
    if subscription.filter.matches(&current.facts(interest))
        && predates_confirmation
        && had_same_terms
        && let Some(holding) = revision::holding(current, interest, &last.kind)
    {
        row.sent.revision = desired(subscription, current).revision();
        row.hold(holding);
        row.store(&mut outbox.pages, id, uid);
        outbox.confirmations_to_check.insert(uid.clone());
    }
}

/// Has the next policies' confirmations checked. After an upgrade, the office thus signs once for what its systems hold.
fn check_earlier_holdings(outbox: &mut Outbox, cx: StepContext<'_>) {
    // A row can still claim terms that its system lacks.
    if outbox.queues.values().any(|queue| queue.outdated_search_after.is_some()) {
        return;
    }

    let Some(after) = outbox.upgrade.holdings_after.take() else { return };
    if !outbox.queues.is_empty() {
        let uids = policies::uids_after(cx.state, &after, POLICIES_PER_STEP);
        if uids.len() == POLICIES_PER_STEP {
            outbox.upgrade.holdings_after = uids.last().cloned();
        }
        outbox.confirmations_to_check.extend(uids);
    }
    outbox.pages.put_as(Table::Meta, HOLDINGS_CURSOR, &outbox.upgrade.holdings_after);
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
