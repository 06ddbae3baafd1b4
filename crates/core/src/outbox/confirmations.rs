//! Decides when this office's systems have confirmed a policy version.
//!
//! A system has a version once it has accepted that content, and no meeting or deadline of the policy is outstanding.
//! A version is confirmed once one system has it, and no system without it has a delivery of that policy outstanding.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use fasti_base::ids::EntryHash;
use fasti_base::mutation::{Mutation, is};
use fasti_policy::parts;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::Outbox;
use super::current::Current;
use super::revision;
use super::row::{Holding, Row};
use crate::model::systems::{Attempt, DeliveryState};
use crate::state::CalendarState;
use crate::state::rules::{effective, history, policies};

/// The edits and approvals whose content a new attempt carries. A meeting or a deadline carries its policy's.
pub(crate) fn carried_entries(
    log: &Replica,
    calendars: &CalendarState,
    attempt: &Attempt,
) -> Vec<EntryHash> {
    let uid = effective::source(calendars, &attempt.delivery.uid);
    let current = Current::of(log, calendars, &uid, attempt.delivery.state);
    let entries = revision::entries(&current, attempt.subscription.as_ref().into());
    let entries = BTreeSet::from_iter(entries.into_iter().map(|at| log.graph().node(at).hash));
    // A withdrawal has no content.
    if entries.is_empty() { history::heads(log, calendars, &uid) } else { Vec::from_iter(entries) }
}

impl Outbox {
    /// The confirmed entries of the policies that this step affected, with their UIDs. Its changes must be queued.
    pub(crate) fn take_confirmed(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
    ) -> Vec<(Index, String)> {
        let (uids, pages, lines) =
            (std::mem::take(&mut self.rechecks), &self.pages, self.lines.values());
        let mut confirmed = Vec::new();
        let rows = |uid: String| {
            lines.clone().map(move |line| Row::load(pages, line.subscription.id, &uid))
        };
        let policy = |uid: String| match effective::source(calendars, &uid) {
            // The part was removed.
            part if parts::is_part(&part) => rows(part).find_map(|row| row.sent.policy),
            policy => Some(policy),
        };
        for uid in &BTreeSet::from_iter(uids.into_iter().filter_map(policy)) {
            let holdings: Vec<Option<Holding>> = rows(uid.clone()).map(|row| row.holding).collect();
            if holdings.iter().all(Option::is_none) {
                continue;
            }
            let family = parts::family(uid);
            let current =
                LazyCell::new(|| Current::of(log, calendars, uid, DeliveryState::Settled));
            // Without approvals, a delivery of the last edits leaves no other entry to confirm.
            let edits = (!policies::has_approvals(calendars, uid))
                .then(|| calendars.documents().latest(log.graph(), uid));
            let mut systems = Vec::new();
            for (line, holding) in lines.clone().zip(&holdings) {
                let interest = line.subscription.as_ref().into();
                let is_owed = line.slots.contains_key(uid) || line.owes_parts(&family);
                let mut entries = Vec::new();
                if let Some(holding) = holding {
                    entries.clone_from(&holding.entries);
                    let has_all = edits.as_ref() == Some(&entries);
                    // A new entry needs no delivery if the system already has its content.
                    if !is_owed
                        && !has_all
                        && holding.content == revision::content(&current, interest)
                        || is(Mutation::ConfirmUnsent)
                    {
                        entries.extend(revision::entries(&current, interest));
                    }
                }
                systems.push((is_owed, entries));
            }
            let candidates: BTreeSet<Index> =
                systems.iter().flat_map(|(_, entries)| entries).copied().collect();
            let is_confirmed =
                |at: &Index| systems.iter().all(|(is_owed, has)| !is_owed || has.contains(at));
            confirmed
                .extend(candidates.into_iter().filter(is_confirmed).map(|at| (at, uid.clone())));
        }
        confirmed
    }
}
