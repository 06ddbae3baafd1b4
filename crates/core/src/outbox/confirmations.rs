//! Decides when this office's systems have confirmed a policy version.
//!
//! A system has a version once it has accepted that content, and no meeting or deadline of the policy is outstanding.
//! A version is confirmed once one system has it, and no system without it has a delivery of that policy outstanding.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use super::delivery::Current;
use super::holding::Holding;
use super::line::Line;
use super::progress::Progress;
use crate::base::disk::Pages;
use crate::base::mutation::{Mutation, is};
use crate::model::systems::{DeliveryState, SubscriptionId};
use crate::policy::parts;
use crate::replication::log::graph::Index;
use crate::replication::replica::Replica;
use crate::state::CalendarState;

#[derive(Clone, Default)]
pub(super) struct Confirmations {
    /// The policies to check at the end of this step, by [`parts::family`].
    stale: BTreeSet<String>,
}

impl Confirmations {
    /// Checks a policy, or a part's policy, at the end of this step.
    pub(super) fn recheck(&mut self, uid: &str) {
        self.stale.insert(parts::family(uid));
    }

    /// Records that a system accepted a policy.
    pub(super) fn accept(&mut self, pages: &mut Pages, id: SubscriptionId, mut holding: Holding) {
        let family = parts::family(&holding.uid);
        if let Some(before) = Progress(id).holding(pages, &family)
            && before.content == holding.content
        {
            holding.kinds.extend(before.kinds);
        }
        Progress(id).set_holding(pages, &family, &holding);
        self.stale.insert(family);
    }

    /// The confirmed entries of the stale policies, with their UIDs. This step's changes must be queued.
    pub(super) fn take<'a>(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        pages: &Pages,
        lines: impl Iterator<Item = &'a Line> + Clone,
    ) -> Vec<(Index, String)> {
        let mut confirmed = Vec::new();
        for family in std::mem::take(&mut self.stale) {
            let read = |line: &Line| Progress(line.subscription.id).holding(pages, &family);
            let holdings: Vec<Option<Holding>> = lines.clone().map(read).collect();
            let Some(Holding { uid, .. }) = holdings.iter().flatten().next() else { continue };
            let current =
                LazyCell::new(|| Current::of(log, calendars, uid, DeliveryState::Settled));
            let mut systems = Vec::new();
            for (line, holding) in lines.clone().zip(&holdings) {
                let interest = line.subscription.as_ref().into();
                let is_owed = line.slots.contains_key(uid) || line.owes_parts(&family);
                let mut entries = Vec::new();
                if let Some(holding) = holding {
                    entries.clone_from(&holding.entries);
                    // A new entry needs no delivery if the system already has its content.
                    if !is_owed && holding.content == current.content(interest)
                        || is(Mutation::ConfirmUnsent)
                    {
                        entries.extend(current.entries(interest));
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
