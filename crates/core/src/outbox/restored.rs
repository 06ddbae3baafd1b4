//! The policies that a system may hold after this node was restored. The node has no record of deliveries after its backup.

use std::collections::BTreeSet;

use fasti_base::disk::Pages;
use fasti_events::event::unflatten;
use fasti_policy::fields::{OFFICES, Term};
use fasti_policy::timeline::Timeline;
use fasti_policy::{self as policy, PolicyKind, parts};
use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;

use super::current::Current;
use super::interest::Interest;
use super::progress::CATCH_UP;
use super::{Outbox, StepContext};
use crate::model::systems::Subscription;
use crate::model::systems::subscription::Facts;
use crate::model::systems::subscription::Matches as _;
use crate::state::CalendarState;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::history;

impl Outbox {
    /// Records which entries arrive while the node catches up. At the end, warns of events that it cannot cancel.
    pub(super) fn track_catch_up(&mut self, cx: StepContext<'_>, is_catching_up: bool) {
        let mut first_fetched = Index::MAX;
        // `changed` stays set from the start until the node has caught up.
        for id in self.lines.keys().filter(|_| self.changed) {
            let range = match (CATCH_UP.get(&self.pages, *id), is_catching_up) {
                (None, true) => (self.entries, Index::MAX),
                (Some((first, Index::MAX)), false) => {
                    first_fetched = first_fetched.min(first);
                    (first, cx.log.graph().len())
                }
                _ => continue,
            };
            CATCH_UP.set(&mut self.pages, *id, &range);
        }
        let count = count_erased_since(cx.log, cx.calendars, first_fetched);
        self.alarms.extend((count > 0).then(|| format!(
            "events created and erased after the backup: {count}. This node no longer has their IDs, so its systems may still have them; \
             cancel each with `fasti subscription replay NAME --event UID`"
        )));
    }
}

/// Whether a system may have received, before a restore, a policy that was erased or no longer applies to this office.
pub(super) fn may_hold(pages: &Pages, subscription: &Subscription, current: &Current<'_>) -> bool {
    let Some((_, end)) = CATCH_UP.get(pages, subscription.id) else { return false };
    let (Current { log, calendars, .. }, filter) = (current, &subscription.filter);
    // Only a row links a removed meeting, deadline or marker to its policy, and a restore loses the rows.
    let family = parts::is_part(&current.source).then(|| parts::family(&current.source));
    let parent = family.and_then(|family| {
        calendars.projection().policy_uids().into_iter().find(|uid| parts::family(uid) == family)
    });
    let (uid, documents) = (parent.as_ref().unwrap_or(&current.source), calendars.documents());
    let (graph, entries) = (log.graph(), documents.past(&documents.about(uid)));
    if subscription.target.is_mail()
        || policy::candidate_id(uid).is_none()
        || entries.first().is_none_or(|first| *first >= end)
    {
        return false;
    }
    let facts = current.facts(Interest::anywhere(filter));
    let kinds = if *uid == current.uid {
        PolicyKind::ALL.map(PolicyKind::as_str).to_vec()
    } else {
        vec!["event_update"]
    };
    let calendar = if facts.calendar.is_empty() { policy::POLICIES } else { facts.calendar };
    let earlier = Facts { calendar, approved: facts.approved || facts.gone, gone: false, ..facts };
    let matches = |at: &Index| {
        kinds
            .iter()
            .any(|kind| filter.matches(&Facts { kind, office: graph.author(*at), ..earlier }))
    };
    if !entries.iter().any(matches) {
        return false;
    }
    if facts.gone {
        // Only this office's receipts still tell a delivered policy from a draft.
        let mut receipts =
            entries.iter().flat_map(|at| calendars.receipts().naming(*at, Claim::Confirmed));
        return receipts.any(|at| log.is_own_key(&graph.author(at)));
    }
    let sets_audience = |at: &&Index| {
        let mut fields = edit_of(graph, **at).into_iter().flat_map(|edit| edit.fields);
        **at == entries[0]
            || fields.any(|(path, _)| Term::at(&path).is_some_and(|term| term.name == OFFICES.name))
    };
    let covered = |version: &Index| {
        history::fields_at(log, calendars, uid, |at| graph.is_ancestor(at, &[*version]))
            .is_some_and(|fields| Timeline::of(&unflatten(&fields)).ever_covers(&log.origin()))
    };
    !calendars.projection().is_draft(uid) && entries.iter().filter(sets_audience).any(covered)
}

/// Counts the events whose entries all lie at or after `first`, and have lost their content.
fn count_erased_since(log: &Replica, calendars: &CalendarState, first: Index) -> usize {
    let mut subjects = BTreeSet::new();
    for at in log.erasures().all().range(first..).filter(|at| log.is_accepted(**at)) {
        if let Some(Statement::Erase(erase)) = log.statement(*at) {
            subjects.extend(erase.events);
        }
    }
    let is_lost = |at: Index| at >= first && log.graph().body(at).is_none();
    subjects
        .iter()
        .filter(|about| calendars.documents().past(about).into_iter().all(is_lost))
        .count()
}
