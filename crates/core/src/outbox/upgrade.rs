//! Converts, once, the delivery state that older releases stored.
//!
//! - Up to store format 8, the fields of a [`Row`] were separate rows.
//! - Releases up to 0.3.0 left erased events' text in receipts.
//! - Releases 0.1 and 0.2 did not record which content a system accepted, and 0.1 wrote no receipts. A system gets a
//!   policy again only if those releases left it with the wrong status or text.

use std::collections::BTreeSet;

use super::desired::desired;
use super::row::{Holding, Row, key, split};
use super::{Current, DeliveryState, Outbox, StepContext, SubscriptionId};
use crate::base::disk::{Pages, Table, key_text};
use crate::base::time::Now;
use crate::model::systems::PROGRESS_ROWS;
use crate::policy::text;
use crate::replication::log::graph::Index;
use crate::state::rules::policies;

/// In [`Table::Meta`]: the last UID that was reviewed, or `None` after all.
const CURSOR: &[u8] = b"policies-reviewed";

/// The rows in which 0.2 tracked confirmations. They include skipped deliveries.
const OLD_ROWS: &[u8] = b"receipts/confirmed/";

/// In [`Table::Meta`]: the receipts that older releases left have been checked.
const SCANNED: &[u8] = b"erased-receipts-scanned";

const POLICIES_PER_STEP: usize = 32;

/// How far an author's clock may be ahead of this node's, in milliseconds.
const CLOCK_SKEW_MAX: i64 = 60_000;

pub(super) fn cursor(pages: &Pages) -> Option<String> {
    pages.read_as(Table::Meta, CURSOR).unwrap_or(Some(String::new()))
}

/// The receipts that erasure must check in the first step, because an older release may have left them whole.
pub(super) fn unchecked_receipts(pages: &mut Pages) -> BTreeSet<(SubscriptionId, String)> {
    if pages.read(Table::Meta, SCANNED).is_some() {
        return BTreeSet::new();
    }
    pages.put_as(Table::Meta, SCANNED, &true);
    pages.collect(Table::Agreed, &[], |key, _| split(key)).into_iter().collect()
}

/// Moves the rows under `"progress/" subscription (8) tag (1) uid` into each event's [`Row`].
pub(super) fn convert_rows(pages: &mut Pages) {
    for (id, name) in pages.collect(Table::Meta, PROGRESS_ROWS, |key, _| split(key)) {
        // Rows without a UID describe the whole subscription, and stay.
        let Some((tag, uid)) = name.split_at_checked(1).filter(|(_, uid)| !uid.is_empty()) else {
            continue;
        };
        let (table, old) = (Table::Meta, &[PROGRESS_ROWS, &key(id, &name)].concat());
        if tag != "h" {
            let mut row = Row::load(pages, id, uid);
            match tag {
                "c" => row.cursor = pages.read_as(table, old),
                "d" => row.sent.history = pages.read_as(table, old),
                "m" => row.mailing.receipt = pages.read_as(table, old),
                "p" => row.mailing.replay = pages.read_as(table, old),
                "r" => row.sent.revision = pages.read_as(table, old),
                _ => continue,
            }
            row.store(pages, id, uid);
        } else if let Some((policy, holding)) = pages.read_as::<(String, Holding)>(table, old) {
            // Its key has the prefix of the parts' UIDs instead of the policy's UID.
            let part = |suffix: &[u8], _: &[u8]| Some(uid.to_owned() + &key_text(suffix));
            for part in pages.collect(Table::Confirmed, &key(id, uid), part) {
                Row::update(pages, id, &part, |row| row.sent.policy = Some(policy.clone()));
            }
            Row::update(pages, id, &policy, |row| row.holding = Some(holding));
        }
        pages.remove(table, old);
    }
}

impl Outbox {
    /// Reviews the next policies. Returns their last edits and their approvals, which may lack a receipt.
    pub(crate) fn review(&mut self, cx: StepContext<'_>) -> Vec<(Index, String)> {
        let StepContext { log, calendars, now, .. } = cx;
        let Some(after) = &self.review_after else { return Vec::new() };
        let uids = policies::uids_after(log, calendars, after, POLICIES_PER_STEP);
        self.review_after = uids.last().filter(|_| uids.len() == POLICIES_PER_STEP).cloned();
        self.pages.put_as(Table::Meta, CURSOR, &self.review_after);
        if self.review_after.is_none() {
            self.pages.remove_all(Table::Meta, OLD_ROWS);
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

    fn review_delivery(&mut self, id: SubscriptionId, current: &Current<'_>, now: Now) {
        let (line, uid) = (&self.lines[&id], &current.uid);
        let mut row = Row::load(&self.pages, id, uid);
        let Some(last) = row.confirmed.clone() else { return };
        let (subscription, target) = (&*line.subscription, &line.subscription.target);
        // These were recorded as confirmed even if nothing was sent.
        if line.slots.contains_key(uid) || target.is_mail() || target.is_import_only() {
            return;
        }
        let interest = subscription.into();
        let terms = current.terms_for(interest).object();
        let is_canceled = current.state_for(interest) == DeliveryState::Cancelled;
        if (last.state == DeliveryState::Cancelled) != is_canceled
            || !target.is_calendar() && text::is_copy_outdated(terms)
        {
            if self.select(line, current, None).is_some() {
                self.owe(id, current, i64::MAX, now);
            }
            return;
        }
        let times =
            current.entries(interest).into_iter().map(|at| current.log.graph().node(at).time);
        if subscription.filter.matches(&current.facts(interest))
            && times.min().is_none_or(|written| written <= last.at.saturating_add(CLOCK_SKEW_MAX))
            && let Some(holding) = current.holding(interest, &last.kind)
        {
            row.sent.revision = desired(subscription, current).revision();
            row.hold(holding);
            row.store(&mut self.pages, id, uid);
            self.rechecks.insert(uid.clone());
        }
    }
}
