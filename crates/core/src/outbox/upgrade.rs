//! Reviews, once, the policies that releases 0.1 and 0.2 stored and delivered.
//!
//! They did not record which content a system accepted, and 0.1 wrote no receipts. A system gets a policy again only
//! if those releases left it with the wrong status or text.

use super::keys::key;
use super::{Confirmed, Current, DeliveryState, Outbox, Selector, SubscriptionId, note_revision};
use crate::base::disk::{Pages, Table};
use crate::base::time::Now;
use crate::policy::text;
use crate::replication::log::graph::Index;
use crate::replication::replica::Replica;
use crate::state::CalendarState;
use crate::state::rules::policies;

/// In [`Table::Meta`]: the last UID that was reviewed, or `None` after all.
const CURSOR: &[u8] = b"policies-reviewed";

/// The rows in which 0.2 tracked confirmations. They include skipped deliveries.
const OLD_ROWS: &[u8] = b"receipts/confirmed/";

const POLICIES_PER_STEP: usize = 32;

/// How far an author's clock may be ahead of this node's, in milliseconds.
const CLOCK_SKEW_MAX: i64 = 60_000;

pub(super) fn cursor(pages: &Pages) -> Option<String> {
    pages.read_as(Table::Meta, CURSOR).unwrap_or(Some(String::new()))
}

impl Outbox {
    /// Reviews the next policies. Returns their last edits and their approvals, which may lack a receipt.
    pub(crate) fn review(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        now: Now,
    ) -> Vec<(Index, String)> {
        let Some(after) = &self.review_after else { return Vec::new() };
        let uids = policies::uids_after(log, calendars, after, POLICIES_PER_STEP);
        self.review_after = uids.last().filter(|_| uids.len() == POLICIES_PER_STEP).cloned();
        self.pages.put_as(Table::Meta, CURSOR, &self.review_after);
        if self.review_after.is_none() {
            self.pages.remove_all(Table::Meta, OLD_ROWS);
        }
        let mut versions = Vec::new();
        for uid in uids {
            let state = self.watched.get(&uid).copied().unwrap_or(DeliveryState::Settled);
            let current = Current::of(log, calendars, &uid, state);
            for id in Vec::from_iter(self.lines.keys().copied()) {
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
        let Some(last) = self.pages.read_as::<Confirmed>(Table::Confirmed, &key(id, uid)) else {
            return;
        };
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
            if Selector::new(current, true).select(&self.pages, subscription).is_some() {
                self.owe(id, current, i64::MAX, now);
            }
            return;
        }
        let times =
            current.entries(interest).into_iter().map(|at| current.log.graph().node(at).time);
        if subscription.filter.matches(&current.facts(interest, true))
            && times.min().is_none_or(|written| written <= last.at.saturating_add(CLOCK_SKEW_MAX))
            && let Some(holding) = current.holding(interest, &last.kind)
        {
            note_revision(&mut self.pages, subscription, current);
            self.confirmations.accept(&mut self.pages, id, holding);
        }
    }
}
